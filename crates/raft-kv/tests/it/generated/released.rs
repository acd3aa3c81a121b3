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

use raft_kv::Answer as _;
const _: () = { fn check(it: &raft_kv::Answer) { use raft_kv::Answer::{Value as _, Pairs as _}; match it {
    raft_kv::Answer::Value(f0) => { let _: *const std::option::Option<bytes::Bytes> = &raw const *f0; }
    raft_kv::Answer::Pairs { pairs: f0, more: f1 } => { let _: *const std::vec::Vec<(bytes::Bytes, bytes::Bytes)> = &raw const *f0; let _: *const bool = &raw const *f1; }
} } };
const _: () = { fn check(a0: &raft_kv::Answer) { let _: bytes::Bytes = <raft_kv::Answer>::encode(a0); } };
const _: () = { fn check(a0: &bytes::Bytes) { let _: std::result::Result<raft_kv::Answer, raft_kv::DecodeError> = <raft_kv::Answer>::decode(a0); } };
const _: () = { fn check(it: raft_kv::Answer) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_kv::Command as _;
const _: () = { fn check(it: &raft_kv::Command) { use raft_kv::Command::{Put as _, Delete as _, Cas as _, Append as _, Propose as _}; match it {
    raft_kv::Command::Put { key: f0, value: f1 } => { let _: *const bytes::Bytes = &raw const *f0; let _: *const bytes::Bytes = &raw const *f1; }
    raft_kv::Command::Delete { key: f0 } => { let _: *const bytes::Bytes = &raw const *f0; }
    raft_kv::Command::Cas { key: f0, expected: f1, value: f2 } => { let _: *const bytes::Bytes = &raw const *f0; let _: *const std::option::Option<bytes::Bytes> = &raw const *f1; let _: *const std::option::Option<bytes::Bytes> = &raw const *f2; }
    raft_kv::Command::Append { key: f0, data: f1 } => { let _: *const bytes::Bytes = &raw const *f0; let _: *const bytes::Bytes = &raw const *f1; }
    raft_kv::Command::Propose { data: f0 } => { let _: *const bytes::Bytes = &raw const *f0; }
} } };
const _: () = { fn check(a0: &raft_kv::Command) { let _: bytes::Bytes = <raft_kv::Command>::encode(a0); } };
const _: () = { fn check(a0: &bytes::Bytes) { let _: std::result::Result<raft_kv::Command, raft_kv::DecodeError> = <raft_kv::Command>::decode(a0); } };
const _: () = { fn check(it: raft_kv::Command) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_kv::DecodeError as _;
const _: () = { fn check(it: &raft_kv::DecodeError) { use raft_kv::DecodeError::{Truncated as _, Trailing as _, UnknownTag as _, NotAFlag as _, NotUtf8 as _}; match it {
    raft_kv::DecodeError::Truncated => { }
    raft_kv::DecodeError::Trailing(f0) => { let _: *const usize = &raw const *f0; }
    raft_kv::DecodeError::UnknownTag(f0) => { let _: *const u8 = &raw const *f0; }
    raft_kv::DecodeError::NotAFlag(f0) => { let _: *const u8 = &raw const *f0; }
    raft_kv::DecodeError::NotUtf8 => { }
} } };
const _: () = { fn check(it: raft_kv::InvalidCommand) -> impl std::convert::From<raft_kv::DecodeError> { it } };
const _: () = { fn check(it: raft_kv::DecodeError) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::error::Error + std::fmt::Debug + std::fmt::Display + std::marker::Copy + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_kv::InvalidCommand as _;
const _: () = { fn check(it: &raft_kv::InvalidCommand) { use raft_kv::InvalidCommand::{Unreadable as _, KeyEmpty as _, KeyTooLong as _, ValueTooLong as _}; match it {
    raft_kv::InvalidCommand::Unreadable(f0) => { let _: *const raft_kv::DecodeError = &raw const *f0; }
    raft_kv::InvalidCommand::KeyEmpty => { }
    raft_kv::InvalidCommand::KeyTooLong(f0) => { let _: *const usize = &raw const *f0; }
    raft_kv::InvalidCommand::ValueTooLong(f0) => { let _: *const usize = &raw const *f0; }
} } };
const _: () = { fn check(it: raft_kv::InvalidCommand) -> impl std::convert::From<raft_kv::DecodeError> { it } };
const _: () = { fn check(it: raft_kv::InvalidCommand) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::error::Error + std::fmt::Debug + std::fmt::Display + std::marker::Copy + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_kv::KEY_BYTES_MAX as _;
const _: () = { fn check() { let _: usize = raft_kv::KEY_BYTES_MAX; } };

use raft_kv::Query as _;
const _: () = { fn check(it: &raft_kv::Query) { use raft_kv::Query::{Get as _, Range as _}; match it {
    raft_kv::Query::Get { key: f0 } => { let _: *const bytes::Bytes = &raw const *f0; }
    raft_kv::Query::Range { start: f0, end: f1, limit: f2 } => { let _: *const bytes::Bytes = &raw const *f0; let _: *const bytes::Bytes = &raw const *f1; let _: *const u32 = &raw const *f2; }
} } };
const _: () = { fn check(a0: &raft_kv::Query) { let _: bytes::Bytes = <raft_kv::Query>::encode(a0); } };
const _: () = { fn check(a0: &bytes::Bytes) { let _: std::result::Result<raft_kv::Query, raft_kv::DecodeError> = <raft_kv::Query>::decode(a0); } };
const _: () = { fn check(it: raft_kv::Query) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_kv::RANGE_BYTES_MAX as _;
const _: () = { fn check() { let _: usize = raft_kv::RANGE_BYTES_MAX; } };

use raft_kv::RANGE_PAIRS_MAX as _;
const _: () = { fn check() { let _: usize = raft_kv::RANGE_PAIRS_MAX; } };

use raft_kv::Reply as _;
const _: () = { fn check(it: &raft_kv::Reply) { use raft_kv::Reply::{Put as _, Deleted as _, Cas as _, Appended as _, Proposed as _, Invalid as _}; match it {
    raft_kv::Reply::Put { replaced: f0 } => { let _: *const bool = &raw const *f0; }
    raft_kv::Reply::Deleted { existed: f0 } => { let _: *const bool = &raw const *f0; }
    raft_kv::Reply::Cas { swapped: f0, actual: f1 } => { let _: *const bool = &raw const *f0; let _: *const std::option::Option<bytes::Bytes> = &raw const *f1; }
    raft_kv::Reply::Appended { len: f0 } => { let _: *const u64 = &raw const *f0; }
    raft_kv::Reply::Proposed { count: f0 } => { let _: *const u64 = &raw const *f0; }
    raft_kv::Reply::Invalid(f0) => { let _: *const std::string::String = &raw const *f0; }
} } };
const _: () = { fn check(a0: &raft_kv::Reply) { let _: bytes::Bytes = <raft_kv::Reply>::encode(a0); } };
const _: () = { fn check(a0: &bytes::Bytes) { let _: std::result::Result<raft_kv::Reply, raft_kv::DecodeError> = <raft_kv::Reply>::decode(a0); } };
const _: () = { fn check(it: raft_kv::Reply) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_kv::Store as _;
const _: () = { fn check(it: &raft_kv::Store) { let raft_kv::Store { .. } = it; } };
const _: () = { fn check() { let _: raft_kv::Store = <raft_kv::Store>::new(); } };
const _: () = { fn check(a0: &mut raft_kv::Store, a1: &raft_kv::Command) { let _: raft_kv::Reply = <raft_kv::Store>::apply(a0, a1); } };
const _: () = { fn check(a0: &mut raft_kv::Store, a1: &bytes::Bytes) { let _: bytes::Bytes = <raft_kv::Store>::apply_bytes(a0, a1); } };
const _: () = { fn check(a0: &mut raft_kv::Store, a1: &bytes::Bytes) { let _: bytes::Bytes = <raft_kv::Store>::apply_and_keep(a0, a1); } };
const _: () = { fn check(a0: &raft_kv::Store, a1: &[u8]) { let _: u64 = <raft_kv::Store>::growth(a0, a1); } };
const _: () = { fn check(a0: &raft_kv::Store, a1: &raft_kv::Query) { let _: raft_kv::Answer = <raft_kv::Store>::query(a0, a1); } };
const _: () = { fn check(a0: &raft_kv::Store, a1: &[u8]) { let _: std::result::Result<bytes::Bytes, std::string::String> = <raft_kv::Store>::query_bytes(a0, a1); } };
const _: () = { fn check(a0: &raft_kv::Store, a1: &[u8]) { let _: std::option::Option<&bytes::Bytes> = <raft_kv::Store>::get(a0, a1); } };
const _: () = { fn check(a0: &raft_kv::Store) { let _: usize = <raft_kv::Store>::len(a0); } };
const _: () = { fn check(a0: &raft_kv::Store) { let _: bool = <raft_kv::Store>::is_empty(a0); } };
const _: () = { fn check(a0: &raft_kv::Store) { let _: u64 = <raft_kv::Store>::bytes(a0); } };
const _: () = { fn check(a0: &raft_kv::Store) { let _: u64 = <raft_kv::Store>::proposals(a0); } };
const _: () = { fn check(a0: &raft_kv::Store) { let _: _ = <raft_kv::Store>::iter(a0); } };
const _: () = { fn check(a0: &raft_kv::Store) { let _: raft_kv::StoreImage = <raft_kv::Store>::image(a0); } };
const _: () = { fn check(a0: &mut (dyn std::io::Read)) { let _: std::io::Result<raft_kv::Store> = <raft_kv::Store>::restore(a0); } };
const _: () = { fn check(it: raft_kv::Store) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::default::Default + std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_kv::StoreImage as _;
const _: () = { fn check(it: &raft_kv::StoreImage) { let raft_kv::StoreImage { .. } = it; } };
const _: () = { fn check(a0: &raft_kv::StoreImage, a1: &mut (dyn std::io::Write)) { let _: std::io::Result<()> = <raft_kv::StoreImage>::write_to(a0, a1); } };
const _: () = { fn check(a0: &raft_kv::StoreImage) { let _: usize = <raft_kv::StoreImage>::len(a0); } };
const _: () = { fn check(a0: &raft_kv::StoreImage) { let _: bool = <raft_kv::StoreImage>::is_empty(a0); } };
const _: () = { fn check(it: raft_kv::StoreImage) -> impl std::clone::Clone + std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_kv::VALUE_BYTES_MAX as _;
const _: () = { fn check() { let _: usize = raft_kv::VALUE_BYTES_MAX; } };

use raft_kv::validate as _;
const _: () = { fn check(a0: &[u8]) { let _: std::result::Result<(), std::string::String> = raft_kv::validate(a0); } };
