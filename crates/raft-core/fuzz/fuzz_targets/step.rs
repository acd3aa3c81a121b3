//! Fuzzes `Node::step`. `tests/it/fuzz.rs` describes how the bytes map to inputs.
#![no_main]

#[path = "../../tests/it"]
mod it {
    pub(super) mod fuzz;
}

libfuzzer_sys::fuzz_target!(|bytes: &[u8]| it::fuzz::run(bytes));
