//! Uses the public items of all releases as an outside program would. It only has to compile.
//!
//! `scripts/release/public-items CHECKOUT` adds the items of a release. Nothing else changes this file. An
//! error here means that programs written for a release no longer compile.

#![cfg_attr(rustfmt, rustfmt::skip)]
#![allow(
    deprecated, elided_lifetimes_in_paths, let_underscore_drop, unused, unused_lifetimes,
    unused_qualifications, clippy::all, clippy::pedantic, clippy::let_underscore_must_use,
    clippy::rc_buffer, clippy::rc_mutex, clippy::rest_pat_in_fully_bound_structs,
    reason = "generated code that never runs"
)]

use std::mem::ManuallyDrop;

const fn any<T>() -> T { panic!() }

use lin_check::Answer as _;
const _: () = { fn check<O>(it: &lin_check::Answer<O>) { let lin_check::Answer { output: f0, returned_ns: f1 } = it; let _: *const O = &raw const *f0; let _: *const u64 = &raw const *f1; } };
const _: () = { fn check<O>(it: lin_check::Answer<O>) -> impl std::marker::Send where O: std::marker::Send { it } };
const _: () = { fn check<O>(it: lin_check::Answer<O>) -> impl std::marker::Sync where O: std::marker::Sync { it } };
const _: () = { fn check<O>(it: lin_check::Answer<O>) -> impl std::marker::Unpin where O: std::marker::Unpin { it } };
const _: () = { fn check<O: std::clone::Clone>(it: lin_check::Answer<O>) -> impl std::clone::Clone { it } };
const _: () = { fn check<O: std::fmt::Debug>(it: lin_check::Answer<O>) -> impl std::fmt::Debug { it } };

use lin_check::Budget as _;
const _: () = { fn check(it: &lin_check::Budget) { let lin_check::Budget { .. } = it; } };
const _: () = { fn check(a0: u64) { let _: lin_check::Budget = <lin_check::Budget>::steps(a0); } };
const _: () = { fn check(it: lin_check::Budget) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::default::Default + std::fmt::Debug + std::marker::Copy + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use lin_check::Call as _;
const _: () = { fn check<I, O>(it: &lin_check::Call<I, O>) { let lin_check::Call { input: f0, called_ns: f1, answer: f2 } = it; let _: *const I = &raw const *f0; let _: *const u64 = &raw const *f1; let _: *const std::option::Option<lin_check::Answer<O>> = &raw const *f2; } };
const _: () = { fn check<I, O>(it: lin_check::Call<I, O>) -> impl std::marker::Send where I: std::marker::Send, O: std::marker::Send { it } };
const _: () = { fn check<I, O>(it: lin_check::Call<I, O>) -> impl std::marker::Sync where I: std::marker::Sync, O: std::marker::Sync { it } };
const _: () = { fn check<I, O>(it: lin_check::Call<I, O>) -> impl std::marker::Unpin where I: std::marker::Unpin, O: std::marker::Unpin { it } };
const _: () = { fn check<I: std::clone::Clone, O: std::clone::Clone>(it: lin_check::Call<I, O>) -> impl std::clone::Clone { it } };
const _: () = { fn check<I: std::fmt::Debug, O: std::fmt::Debug>(it: lin_check::Call<I, O>) -> impl std::fmt::Debug { it } };

use lin_check::Certificate as _;
const _: () = { fn check(it: &lin_check::Certificate) { let lin_check::Certificate { order: f0 } = it; let _: *const std::vec::Vec<lin_check::OpId> = &raw const *f0; } };
const _: () = { fn check(a0: &lin_check::Certificate, a1: &lin_check::History) { let _: std::result::Result<(), lin_check::Refusal> = <lin_check::Certificate>::verify(a0, a1); } };
const _: () = { fn check(a0: impl std::convert::AsRef<std::path::Path>) { let _: std::result::Result<lin_check::Certificate, lin_check::FileError> = <lin_check::Certificate>::load(a0); } };
const _: () = { fn check(a0: &lin_check::Certificate, a1: impl std::convert::AsRef<std::path::Path>) { let _: std::result::Result<(), lin_check::FileError> = <lin_check::Certificate>::save(a0, a1); } };
const _: () = { fn check<'de>(it: lin_check::Certificate) -> impl serde::Deserialize<'de> { it } };
const _: () = { fn check(it: lin_check::Certificate) -> impl serde::Serialize + std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use lin_check::Counts as _;
const _: () = { fn check(it: &lin_check::Counts) { let lin_check::Counts { operations: f0, keys: f1, answered: f2, failed: f3, unknown_writes: f4, took_effect: f5, unknown_reads: f6 } = it; let _: *const usize = &raw const *f0; let _: *const usize = &raw const *f1; let _: *const usize = &raw const *f2; let _: *const usize = &raw const *f3; let _: *const usize = &raw const *f4; let _: *const std::option::Option<usize> = &raw const *f5; let _: *const usize = &raw const *f6; } };
const _: () = { fn check(it: lin_check::Counts) -> impl serde::Serialize + std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::default::Default + std::fmt::Debug + std::marker::Copy + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use lin_check::FileError as _;
const _: () = { fn check(it: &lin_check::FileError) { use lin_check::FileError::{Io as _, History as _, Certificate as _}; match it {
    lin_check::FileError::Io { path: f0, why: f1 } => { let _: *const std::path::PathBuf = &raw const *f0; let _: *const std::io::Error = &raw const *f1; }
    lin_check::FileError::History { path: f0, why: f1 } => { let _: *const std::path::PathBuf = &raw const *f0; let _: *const lin_check::ReadError = &raw const *f1; }
    lin_check::FileError::Certificate { path: f0, why: f1 } => { let _: *const std::path::PathBuf = &raw const *f0; let _: *const serde_json::Error = &raw const *f1; }
} } };
const _: () = { fn check(it: lin_check::FileError) -> impl std::error::Error + std::fmt::Debug + std::fmt::Display + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use lin_check::Found as _;
const _: () = { fn check(it: &lin_check::Found) { use lin_check::Found::{Linearization as _, Nothing as _, GaveUp as _}; match it {
    lin_check::Found::Linearization(f0) => { let _: *const std::vec::Vec<usize> = &raw const *f0; }
    lin_check::Found::Nothing { blocked: f0 } => { let _: *const usize = &raw const *f0; }
    lin_check::Found::GaveUp => { }
} } };
const _: () = { fn check(it: lin_check::Found) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use lin_check::History as _;
const _: () = { fn check(it: &lin_check::History) { let lin_check::History { .. } = it; } };
const _: () = { fn check() { let _: lin_check::History = <lin_check::History>::new(); } };
const _: () = { fn check(a0: &mut lin_check::History, a1: lin_check::Process, a2: impl std::convert::Into<std::string::String>, a3: lin_check::Input, a4: u64) { let _: lin_check::OpId = <lin_check::History>::invoke(a0, a1, a2, a3, a4); } };
const _: () = { fn check(a0: &mut lin_check::History, a1: lin_check::OpId, a2: lin_check::Output, a3: u64) { let _: () = <lin_check::History>::ok(a0, a1, a2, a3); } };
const _: () = { fn check(a0: &mut lin_check::History, a1: lin_check::OpId) { let _: () = <lin_check::History>::fail(a0, a1); } };
const _: () = { fn check(a0: &mut lin_check::History, a1: lin_check::OpId) { let _: () = <lin_check::History>::unknown(a0, a1); } };
const _: () = { fn check(a0: &mut lin_check::History, a1: lin_check::OpId, a2: u64) { let _: () = <lin_check::History>::place(a0, a1, a2); } };
const _: () = { fn check(a0: &mut lin_check::History, a1: lin_check::OpId, a2: u64, a3: u64) { let _: () = <lin_check::History>::answered_by(a0, a1, a2, a3); } };
const _: () = { fn check(a0: &mut lin_check::History, a1: lin_check::Operation) { let _: std::result::Result<lin_check::OpId, lin_check::Malformed> = <lin_check::History>::push(a0, a1); } };
const _: () = { fn check(a0: &lin_check::History) { let _: &[lin_check::Operation] = <lin_check::History>::operations(a0); } };
const _: () = { fn check(a0: impl std::convert::AsRef<std::path::Path>) { let _: std::result::Result<lin_check::History, lin_check::FileError> = <lin_check::History>::load(a0); } };
const _: () = { fn check(a0: &lin_check::History, a1: impl std::convert::AsRef<std::path::Path>) { let _: std::result::Result<(), lin_check::FileError> = <lin_check::History>::save(a0, a1); } };
const _: () = { fn check(a0: impl std::io::BufRead) { let _: std::result::Result<lin_check::History, lin_check::ReadError> = <lin_check::History>::read(a0); } };
const _: () = { fn check(a0: &lin_check::History, a1: impl std::io::Write) { let _: std::io::Result<()> = <lin_check::History>::write(a0, a1); } };
const _: () = { fn check(it: lin_check::History) -> impl std::clone::Clone + std::default::Default + std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use lin_check::Input as _;
const _: () = { fn check(it: &lin_check::Input) { use lin_check::Input::{Get as _, Put as _, Delete as _, Cas as _, Range as _}; match it {
    lin_check::Input::Get => { }
    lin_check::Input::Put { value: f0 } => { let _: *const std::string::String = &raw const *f0; }
    lin_check::Input::Delete => { }
    lin_check::Input::Cas { expected: f0, value: f1 } => { let _: *const std::option::Option<std::string::String> = &raw const *f0; let _: *const std::option::Option<std::string::String> = &raw const *f1; }
    lin_check::Input::Range { end: f0, limit: f1 } => { let _: *const std::option::Option<std::string::String> = &raw const *f0; let _: *const std::option::Option<u32> = &raw const *f1; }
} } };
const _: () = { fn check(a0: impl std::convert::Into<std::string::String>) { let _: lin_check::Input = <lin_check::Input>::put(a0); } };
const _: () = { fn check(a0: std::option::Option<&str>, a1: std::option::Option<&str>) { let _: lin_check::Input = <lin_check::Input>::cas(a0, a1); } };
const _: () = { fn check(a0: &lin_check::Input) { let _: bool = <lin_check::Input>::is_read(a0); } };
const _: () = { fn check(a0: &lin_check::Input, a1: &lin_check::Output) { let _: bool = <lin_check::Input>::is_answered_by(a0, a1); } };
const _: () = { fn check<'de>(it: lin_check::Input) -> impl serde::Deserialize<'de> { it } };
const _: () = { fn check(it: lin_check::Input) -> impl serde::Serialize + std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::fmt::Debug + std::fmt::Display + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use lin_check::Judgement as _;
const _: () = { fn check(it: &lin_check::Judgement) { let lin_check::Judgement { verdict: f0, method: f1, counts: f2, certificate: f3, refusal: f4 } = it; let _: *const lin_check::Verdict = &raw const *f0; let _: *const lin_check::Method = &raw const *f1; let _: *const lin_check::Counts = &raw const *f2; let _: *const std::option::Option<lin_check::Certificate> = &raw const *f3; let _: *const std::option::Option<lin_check::Refusal> = &raw const *f4; } };
const _: () = { fn check(a0: &lin_check::Judgement) { let _: std::option::Option<&lin_check::Refusal> = <lin_check::Judgement>::wrong_hint(a0); } };
const _: () = { fn check(it: lin_check::Judgement) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::fmt::Debug + std::fmt::Display + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use lin_check::Malformed as _;
const _: () = { fn check(it: &lin_check::Malformed) { use lin_check::Malformed::{NoReturn as _, ReturnsBeforeCall as _, WrongAnswer as _}; match it {
    lin_check::Malformed::NoReturn => { }
    lin_check::Malformed::ReturnsBeforeCall { called_ns: f0, returned_ns: f1 } => { let _: *const u64 = &raw const *f0; let _: *const u64 = &raw const *f1; }
    lin_check::Malformed::WrongAnswer => { }
} } };
const _: () = { fn check(it: lin_check::Malformed) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::error::Error + std::fmt::Debug + std::fmt::Display + std::marker::Copy + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use lin_check::Method as _;
const _: () = { fn check(it: &lin_check::Method) { use lin_check::Method::{Certificate as _, Search as _, Both as _}; match it {
    lin_check::Method::Certificate => { }
    lin_check::Method::Search => { }
    lin_check::Method::Both => { }
} } };
const _: () = { fn check(it: lin_check::Method) -> impl serde::Serialize + std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::fmt::Debug + std::fmt::Display + std::marker::Copy + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use lin_check::Model as _;
const _: () = { struct Outside<T>(T); impl<This: lin_check::Model> lin_check::Model for Outside<This> {
    type State = This::State;
    type Input = This::Input;
    type Output = This::Output;
    fn initial() -> Self::State { any() }
    fn step(_: &Self::State, _: &Self::Input, _: std::option::Option<&Self::Output>) -> std::option::Option<Self::State> { any() }
    fn is_read(_: &Self::Input) -> bool { any() }
} };
const _: () = { fn check<This: lin_check::Model>() { let _: This::State = <This as lin_check::Model>::initial(); } };
const _: () = { fn check<This: lin_check::Model>(a0: &This::State, a1: &This::Input, a2: std::option::Option<&This::Output>) { let _: std::option::Option<This::State> = <This as lin_check::Model>::step(a0, a1, a2); } };
const _: () = { fn check<This: lin_check::Model>(a0: &This::Input) { let _: bool = <This as lin_check::Model>::is_read(a0); } };
const _: () = { fn check<This: lin_check::Model>(a0: &This::Output) { let _: std::option::Option<This::Output> = <This as lin_check::Model>::vaguer(a0); } };
const _: () = { fn check<This: lin_check::Model>(a0: &[(This::Input, This::Output)], a1: &[This::Input]) { let _: std::vec::Vec<bool> = <This as lin_check::Model>::helpful(a0, a1); } };

use lin_check::OpId as _;
const _: () = { fn check(it: &lin_check::OpId) { let lin_check::OpId(f0) = it; let _: *const usize = &raw const *f0; } };
const _: () = { fn check<'de>(it: lin_check::OpId) -> impl serde::Deserialize<'de> { it } };
const _: () = { fn check(it: lin_check::OpId) -> impl serde::Serialize + std::clone::Clone + std::cmp::Eq + std::cmp::Ord + std::cmp::PartialEq + std::cmp::PartialOrd + std::fmt::Debug + std::hash::Hash + std::marker::Copy + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use lin_check::Operation as _;
const _: () = { fn check(it: &lin_check::Operation) { let lin_check::Operation { process: f0, key: f1, input: f2, called_ns: f3, returned_ns: f4, outcome: f5, index: f6, node: f7, term: f8 } = it; let _: *const lin_check::Process = &raw const *f0; let _: *const std::string::String = &raw const *f1; let _: *const lin_check::Input = &raw const *f2; let _: *const u64 = &raw const *f3; let _: *const std::option::Option<u64> = &raw const *f4; let _: *const lin_check::Outcome = &raw const *f5; let _: *const std::option::Option<u64> = &raw const *f6; let _: *const std::option::Option<u64> = &raw const *f7; let _: *const std::option::Option<u64> = &raw const *f8; } };
const _: () = { fn check(a0: &lin_check::Operation) { let _: std::result::Result<(), lin_check::Malformed> = <lin_check::Operation>::validate(a0); } };
const _: () = { fn check<'de>(it: lin_check::Operation) -> impl serde::Deserialize<'de> { it } };
const _: () = { fn check(it: lin_check::Operation) -> impl serde::Serialize + std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::fmt::Debug + std::fmt::Display + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use lin_check::Outcome as _;
const _: () = { fn check(it: &lin_check::Outcome) { use lin_check::Outcome::{Ok as _, Fail as _, Unknown as _}; match it {
    lin_check::Outcome::Ok(f0) => { let _: *const lin_check::Output = &raw const *f0; }
    lin_check::Outcome::Fail => { }
    lin_check::Outcome::Unknown => { }
} } };
const _: () = { fn check<'de>(it: lin_check::Outcome) -> impl serde::Deserialize<'de> { it } };
const _: () = { fn check(it: lin_check::Outcome) -> impl serde::Serialize + std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use lin_check::Output as _;
const _: () = { fn check(it: &lin_check::Output) { use lin_check::Output::{Done as _, Put as _, Deleted as _, Swapped as _, Differs as _, DiffersFrom as _, Value as _, Pairs as _}; match it {
    lin_check::Output::Done => { }
    lin_check::Output::Put { replaced: f0 } => { let _: *const bool = &raw const *f0; }
    lin_check::Output::Deleted { existed: f0 } => { let _: *const bool = &raw const *f0; }
    lin_check::Output::Swapped => { }
    lin_check::Output::Differs => { }
    lin_check::Output::DiffersFrom(f0) => { let _: *const std::option::Option<std::string::String> = &raw const *f0; }
    lin_check::Output::Value(f0) => { let _: *const std::option::Option<std::string::String> = &raw const *f0; }
    lin_check::Output::Pairs { found: f0, complete: f1 } => { let _: *const std::vec::Vec<(std::string::String, std::string::String)> = &raw const *f0; let _: *const bool = &raw const *f1; }
} } };
const _: () = { fn check<'de>(it: lin_check::Output) -> impl serde::Deserialize<'de> { it } };
const _: () = { fn check(it: lin_check::Output) -> impl serde::Serialize + std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::fmt::Debug + std::fmt::Display + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use lin_check::Process as _;
const _: () = { fn check(it: &lin_check::Process) { let lin_check::Process(f0) = it; let _: *const u64 = &raw const *f0; } };
const _: () = { fn check<'de>(it: lin_check::Process) -> impl serde::Deserialize<'de> { it } };
const _: () = { fn check(it: lin_check::Process) -> impl serde::Serialize + std::clone::Clone + std::cmp::Eq + std::cmp::Ord + std::cmp::PartialEq + std::cmp::PartialOrd + std::fmt::Debug + std::hash::Hash + std::marker::Copy + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use lin_check::ReadError as _;
const _: () = { fn check(it: &lin_check::ReadError) { use lin_check::ReadError::{Io as _, Syntax as _, Malformed as _}; match it {
    lin_check::ReadError::Io { line: f0, source: f1 } => { let _: *const usize = &raw const *f0; let _: *const std::io::Error = &raw const *f1; }
    lin_check::ReadError::Syntax { line: f0, source: f1 } => { let _: *const usize = &raw const *f0; let _: *const serde_json::Error = &raw const *f1; }
    lin_check::ReadError::Malformed { line: f0, source: f1 } => { let _: *const usize = &raw const *f0; let _: *const lin_check::Malformed = &raw const *f1; }
} } };
const _: () = { fn check(it: lin_check::ReadError) -> impl std::error::Error + std::fmt::Debug + std::fmt::Display + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use lin_check::Refusal as _;
const _: () = { fn check(it: &lin_check::Refusal) { use lin_check::Refusal::{NoIndex as _, SharedIndex as _, Misplaced as _, Missing as _, WrongAnswer as _, AgainstTime as _}; match it {
    lin_check::Refusal::NoIndex(f0) => { let _: *const lin_check::OpId = &raw const *f0; }
    lin_check::Refusal::SharedIndex { first: f0, second: f1, index: f2 } => { let _: *const lin_check::OpId = &raw const *f0; let _: *const lin_check::OpId = &raw const *f1; let _: *const u64 = &raw const *f2; }
    lin_check::Refusal::Misplaced(f0) => { let _: *const lin_check::OpId = &raw const *f0; }
    lin_check::Refusal::Missing(f0) => { let _: *const lin_check::OpId = &raw const *f0; }
    lin_check::Refusal::WrongAnswer(f0) => { let _: *const lin_check::OpId = &raw const *f0; }
    lin_check::Refusal::AgainstTime { first: f0, second: f1 } => { let _: *const lin_check::OpId = &raw const *f0; let _: *const lin_check::OpId = &raw const *f1; }
} } };
const _: () = { fn check(it: lin_check::Refusal) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::error::Error + std::fmt::Debug + std::fmt::Display + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use lin_check::Register as _;
const _: () = { fn check<'a>(it: &lin_check::Register<'a>) { let lin_check::Register { .. } = it; } };
const _: () = { fn check<'a>(it: lin_check::Register<'a>) -> impl lin_check::Model<State = std::option::Option<&'a str>, Input = &'a lin_check::Input, Output = &'a lin_check::Output> { it } };
const _: () = { fn check<'a>(it: lin_check::Register<'a>) -> impl std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use lin_check::Verdict as _;
const _: () = { fn check(it: &lin_check::Verdict) { use lin_check::Verdict::{Linearizable as _, Violation as _, Undecided as _}; match it {
    lin_check::Verdict::Linearizable => { }
    lin_check::Verdict::Violation(f0) => { let _: *const lin_check::Violation = &raw const *f0; }
    lin_check::Verdict::Undecided { keys: f0, across: f1 } => { let _: *const std::vec::Vec<std::string::String> = &raw const *f0; let _: *const usize = &raw const *f1; }
} } };
const _: () = { fn check(a0: &lin_check::Verdict) { let _: bool = <lin_check::Verdict>::is_pass(a0); } };
const _: () = { fn check(it: lin_check::Verdict) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::fmt::Debug + std::fmt::Display + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use lin_check::Violation as _;
const _: () = { fn check(it: &lin_check::Violation) { let lin_check::Violation { key: f0, conflict: f1, sources: f2, failed: f3 } = it; let _: *const std::string::String = &raw const *f0; let _: *const std::vec::Vec<(lin_check::OpId, lin_check::Operation)> = &raw const *f1; let _: *const std::vec::Vec<(lin_check::OpId, lin_check::Operation)> = &raw const *f2; let _: *const std::vec::Vec<(lin_check::OpId, lin_check::Operation)> = &raw const *f3; } };
const _: () = { fn check(a0: &lin_check::Violation) { let _: std::string::String = <lin_check::Violation>::in_words(a0); } };
const _: () = { fn check(it: lin_check::Violation) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::fmt::Debug + std::fmt::Display + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use lin_check::certify as _;
const _: () = { fn check(a0: &lin_check::History) { let _: std::result::Result<lin_check::Certificate, lin_check::Refusal> = lin_check::certify(a0); } };

use lin_check::check as _;
const _: () = { fn check(a0: &lin_check::History, a1: lin_check::Budget) { let _: lin_check::Verdict = lin_check::check(a0, a1); } };

use lin_check::judge as _;
const _: () = { fn check(a0: &lin_check::History, a1: lin_check::Budget) { let _: lin_check::Judgement = lin_check::judge(a0, a1); } };

use lin_check::judge_twice as _;
const _: () = { fn check(a0: &lin_check::History, a1: lin_check::Budget) { let _: lin_check::Judgement = lin_check::judge_twice(a0, a1); } };

use lin_check::search as _;
const _: () = { fn check<M: lin_check::Model>(a0: &[lin_check::Call<M::Input, M::Output>], a1: &mut lin_check::Budget) { let _: lin_check::Found = lin_check::search::<M>(a0, a1); } };
