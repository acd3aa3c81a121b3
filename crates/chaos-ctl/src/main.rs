//! The `chaos-ctl` binary. See the library for documentation.

use std::process::ExitCode;

fn main() -> ExitCode {
    chaos_ctl::cli::main()
}
