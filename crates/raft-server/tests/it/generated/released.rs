//! Uses the public items of release 931546b as an outside program would. It only has to compile.
//!
//! Made by `scripts/public_items.py CHECKOUT`, with a checkout of that release. Only a new release
//! changes this file. An error here means that programs written for the release no longer compile.

#![cfg_attr(rustfmt, rustfmt::skip)]
#![allow(
    deprecated, elided_lifetimes_in_paths, let_underscore_drop, unused, unused_lifetimes,
    unused_qualifications, clippy::all, clippy::pedantic, clippy::let_underscore_must_use,
    clippy::rc_buffer, clippy::rc_mutex, clippy::rest_pat_in_fully_bound_structs,
    reason = "generated code that never runs"
)]

use std::mem::ManuallyDrop;

const fn any<T>() -> T { panic!() }

use raft_server::Image as _;

use raft_server::Invalid as _;
const _: () = { fn check(it: &raft_server::Invalid) { let raft_server::Invalid(f0) = it; let _: *const std::string::String = &raw const *f0; } };
const _: () = { fn check(it: raft_server::Invalid) { let _: raft_replica::Invalid = it; } };

use raft_server::KvImage as _;
const _: () = { fn check(it: &raft_server::KvImage) { let raft_server::KvImage { .. } = it; } };
const _: () = { fn check(it: raft_server::KvImage) { let _: raft_replica::KvImage = it; } };

use raft_server::KvStore as _;
const _: () = { fn check(it: &raft_server::KvStore) { let raft_server::KvStore { .. } = it; } };
const _: () = { fn check(it: raft_server::KvStore) { let _: raft_replica::KvStore = it; } };

use raft_server::Options as _;
const _: () = { fn check(it: &raft_server::Options) { let raft_server::Options { config: f0, id: f1, join: f2, record: f3, distrust: f4, dial: f5, debug_faults: f6 } = it; let _: *const raft_api::ClusterConfig = &raw const *f0; let _: *const raft_core::NodeId = &raw const *f1; let _: *const std::option::Option<std::option::Option<std::string::String>> = &raw const *f2; let _: *const std::option::Option<std::path::PathBuf> = &raw const *f3; let _: *const std::collections::BTreeSet<raft_core::NodeId> = &raw const *f4; let _: *const std::collections::BTreeMap<raft_core::NodeId, std::string::String> = &raw const *f5; let _: *const std::option::Option<std::path::PathBuf> = &raw const *f6; } };
const _: () = { fn check(it: raft_server::Options) -> impl std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_server::RescueError as _;
const _: () = { fn check(it: &raft_server::RescueError) { use raft_server::RescueError::{Lock as _, Refound as _, Nodes as _}; match it {
    raft_server::RescueError::Lock(f0) => { let _: *const raft_replica::LockError = &raw const *f0; }
    raft_server::RescueError::Refound(f0) => { let _: *const raft_replica::ForceNewClusterError = &raw const *f0; }
    raft_server::RescueError::Nodes { file: f0, named: f1, node: f2 } => { let _: *const std::string::String = &raw const *f0; let _: *const std::string::String = &raw const *f1; let _: *const u64 = &raw const *f2; }
} } };
const _: () = { fn check(a0: &raft_server::RescueError) { let _: std::option::Option<std::string::String> = <raft_server::RescueError>::hint(a0); } };
const _: () = { fn check(it: raft_server::RescueError) -> impl std::convert::From<raft_replica::LockError> { it } };
const _: () = { fn check(it: raft_server::RescueError) -> impl std::convert::From<raft_replica::ForceNewClusterError> { it } };
const _: () = { fn check(it: raft_server::RescueError) -> impl std::error::Error + std::fmt::Debug + std::fmt::Display + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_server::Rescued as _;
const _: () = { fn check(it: &raft_server::Rescued) { let raft_server::Rescued { state: f0, data_dir: f1, backup: f2 } = it; let _: *const raft_replica::ForcedNewCluster = &raw const *f0; let _: *const std::path::PathBuf = &raw const *f1; let _: *const std::path::PathBuf = &raw const *f2; } };
const _: () = { fn check(it: raft_server::Rescued) -> impl std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_server::StartError as _;
const _: () = { fn check(it: &raft_server::StartError) { use raft_server::StartError::{UnknownNode as _, Newcomer as _, Unplaced as _, Open as _, Lost as _, Listen as _, Record as _, Laboratory as _, Thread as _}; match it {
    raft_server::StartError::UnknownNode { id: f0, file: f1, known: f2 } => { let _: *const u64 = &raw const *f0; let _: *const std::string::String = &raw const *f1; let _: *const std::string::String = &raw const *f2; }
    raft_server::StartError::Newcomer { id: f0, addr: f1, error: f2 } => { let _: *const raft_core::NodeId = &raw const *f0; let _: *const std::string::String = &raw const *f1; let _: *const std::boxed::Box<raft_api::ConfigError> = &raw const *f2; }
    raft_server::StartError::Unplaced { id: f0, file: f1, error: f2 } => { let _: *const raft_core::NodeId = &raw const *f0; let _: *const std::path::PathBuf = &raw const *f1; let _: *const std::boxed::Box<raft_api::ConfigError> = &raw const *f2; }
    raft_server::StartError::Open(f0) => { let _: *const raft_replica::OpenError = &raw const *f0; }
    raft_server::StartError::Lost { error: f0, way_back: f1 } => { let _: *const raft_replica::OpenError = &raw const *f0; let _: *const std::string::String = &raw const *f1; }
    raft_server::StartError::Listen { whom: f0, address: f1, error: f2 } => { let _: *const &'static str = &raw const *f0; let _: *const std::string::String = &raw const *f1; let _: *const std::io::Error = &raw const *f2; }
    raft_server::StartError::Record { dir: f0, error: f1 } => { let _: *const std::path::PathBuf = &raw const *f0; let _: *const std::io::Error = &raw const *f1; }
    raft_server::StartError::Laboratory { dir: f0, what: f1 } => { let _: *const std::path::PathBuf = &raw const *f0; let _: *const std::string::String = &raw const *f1; }
    raft_server::StartError::Thread(f0) => { let _: *const std::io::Error = &raw const *f0; }
} } };
const _: () = { fn check(a0: &raft_server::StartError) { let _: std::option::Option<std::string::String> = <raft_server::StartError>::hint(a0); } };
const _: () = { fn check(it: raft_server::StartError) -> impl std::convert::From<raft_replica::OpenError> { it } };
const _: () = { fn check(it: raft_server::StartError) -> impl std::error::Error + std::fmt::Debug + std::fmt::Display + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_server::StateMachine as _;

use raft_server::abort_on_panic as _;
const _: () = { fn check() { let _: () = raft_server::abort_on_panic(); } };

use raft_server::logging as _;

use raft_server::logging::LogFormat as _;
const _: () = { fn check(it: &raft_server::logging::LogFormat) { use raft_server::logging::LogFormat::{Text as _, Json as _}; match it {
    raft_server::logging::LogFormat::Text => { }
    raft_server::logging::LogFormat::Json => { }
} } };
const _: () = { fn check(it: raft_server::logging::LogFormat) -> impl clap::ValueEnum + std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::default::Default + std::fmt::Debug + std::marker::Copy + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_server::logging::LogLevel as _;
const _: () = { fn check(it: &raft_server::logging::LogLevel) { use raft_server::logging::LogLevel::{Error as _, Warn as _, Info as _, Debug as _, Trace as _}; match it {
    raft_server::logging::LogLevel::Error => { }
    raft_server::logging::LogLevel::Warn => { }
    raft_server::logging::LogLevel::Info => { }
    raft_server::logging::LogLevel::Debug => { }
    raft_server::logging::LogLevel::Trace => { }
} } };
const _: () = { fn check(it: raft_server::logging::LogLevel) -> impl clap::ValueEnum + std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::default::Default + std::fmt::Debug + std::marker::Copy + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_server::logging::init as _;
const _: () = { fn check(a0: std::option::Option<raft_server::logging::LogLevel>, a1: raft_server::logging::LogFormat) { let _: std::result::Result<(), std::string::String> = raft_server::logging::init(a0, a1); } };

use raft_server::main as _;
const _: () = { fn check<S: raft_server::StateMachine + std::default::Default>() { let _: std::process::ExitCode = raft_server::main::<S>(); } };

use raft_server::rescue as _;
const _: () = { fn check<S: raft_server::StateMachine + std::default::Default>(a0: &std::path::Path, a1: &raft_api::ClusterConfig) { let _: std::result::Result<raft_server::Rescued, raft_server::RescueError> = raft_server::rescue::<S>(a0, a1); } };

use raft_server::run as _;
const _: () = { async fn check<S: raft_server::StateMachine + std::default::Default>(a0: raft_server::Options, a1: tokio_util::sync::CancellationToken) { let _: std::result::Result<(), raft_server::StartError> = raft_server::run::<S>(a0, a1).await; } };
