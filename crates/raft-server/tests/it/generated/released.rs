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

// raft_server of release fadb1e0
use raft_server::Bytes as _;
use raft_server::client::Bytes as _;
use raft_server::CancellationToken as _;
use raft_server::NodeId as _;
const _: () = { fn check(it: &raft_server::NodeId) { let raft_server::NodeId(f0) = it; let _: *const u64 = &raw const *f0; } };
const _: () = { fn check(it: raft_server::NodeId) { let _: raft_core::NodeId = it; } };
const _: () = { fn check(it: &raft_server::Options) { let raft_server::Options { config: f0, id: f1, join: f2, record: f3, distrust: f4, dial: f5, debug_faults: f6 } = it; let _: *const raft_api::ClusterConfig = &raw const *f0; let _: *const raft_server::NodeId = &raw const *f1; let _: *const std::option::Option<std::option::Option<std::string::String>> = &raw const *f2; let _: *const std::option::Option<std::path::PathBuf> = &raw const *f3; let _: *const std::collections::BTreeSet<raft_server::NodeId> = &raw const *f4; let _: *const std::collections::BTreeMap<raft_server::NodeId, std::string::String> = &raw const *f5; let _: *const std::option::Option<std::path::PathBuf> = &raw const *f6; } };
use raft_server::Recovered as _;
const _: () = { fn check(it: &raft_server::Recovered) { let raft_server::Recovered { state: f0, data_dir: f1, backup: f2 } = it; let _: *const raft_server::data::ForcedNewCluster = &raw const *f0; let _: *const std::path::PathBuf = &raw const *f1; let _: *const std::path::PathBuf = &raw const *f2; } };
const _: () = { fn check(it: &raft_server::Rescued) { let raft_server::Rescued { state: f0, data_dir: f1, backup: f2 } = it; let _: *const raft_server::data::ForcedNewCluster = &raw const *f0; let _: *const std::path::PathBuf = &raw const *f1; let _: *const std::path::PathBuf = &raw const *f2; } };
const _: () = { fn check(it: raft_server::Rescued) { let _: raft_server::Recovered = it; } };
const _: () = { fn check(it: raft_server::Recovered) -> impl std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };
use raft_server::RecoveryError as _;
const _: () = { fn check(it: &raft_server::RecoveryError) { use raft_server::RecoveryError::{Lock as _, Refound as _, Nodes as _}; match it {
    raft_server::RecoveryError::Lock(f0) => { let _: *const raft_server::data::LockError = &raw const *f0; }
    raft_server::RecoveryError::Refound(f0) => { let _: *const raft_server::data::ForceNewClusterError = &raw const *f0; }
    raft_server::RecoveryError::Nodes { file: f0, named: f1, node: f2 } => { let _: *const std::string::String = &raw const *f0; let _: *const std::string::String = &raw const *f1; let _: *const u64 = &raw const *f2; }
} } };
const _: () = { fn check(it: &raft_server::RescueError) { use raft_server::RescueError::{Lock as _, Refound as _, Nodes as _}; match it {
    raft_server::RescueError::Lock(f0) => { let _: *const raft_server::data::LockError = &raw const *f0; }
    raft_server::RescueError::Refound(f0) => { let _: *const raft_server::data::ForceNewClusterError = &raw const *f0; }
    raft_server::RescueError::Nodes { file: f0, named: f1, node: f2 } => { let _: *const std::string::String = &raw const *f0; let _: *const std::string::String = &raw const *f1; let _: *const u64 = &raw const *f2; }
} } };
const _: () = { fn check(it: raft_server::RescueError) { let _: raft_server::RecoveryError = it; } };
const _: () = { fn check(a0: &raft_server::RecoveryError) { let _: std::option::Option<std::string::String> = <raft_server::RecoveryError>::hint(a0); } };
const _: () = { fn check(it: raft_server::ServerError) -> impl std::convert::From<raft_server::RecoveryError> { it } };
const _: () = { fn check(it: raft_server::RecoveryError) -> impl std::convert::From<raft_server::data::LockError> { it } };
const _: () = { fn check(it: raft_server::RecoveryError) -> impl std::convert::From<raft_server::data::ForceNewClusterError> { it } };
const _: () = { fn check(it: raft_server::RecoveryError) -> impl std::error::Error + std::fmt::Debug + std::fmt::Display + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };
use raft_server::ServerBuilder as _;
const _: () = { fn check(it: &raft_server::ServerBuilder) { let raft_server::ServerBuilder { .. } = it; } };
const _: () = { fn check(a0: raft_server::config::ClusterSpec, a1: raft_server::NodeId) { let _: raft_server::ServerBuilder = <raft_server::ServerBuilder>::new(a0, a1); } };
const _: () = { fn check(a0: raft_server::ServerBuilder, a1: raft_server::config::TlsFiles) { let _: raft_server::ServerBuilder = <raft_server::ServerBuilder>::tls(a0, a1); } };
const _: () = { fn check(a0: raft_server::ServerBuilder, a1: raft_server::config::AccessRules) { let _: raft_server::ServerBuilder = <raft_server::ServerBuilder>::access(a0, a1); } };
const _: () = { fn check(a0: raft_server::ServerBuilder, a1: u64) { let _: raft_server::ServerBuilder = <raft_server::ServerBuilder>::memory(a0, a1); } };
const _: () = { fn check(a0: raft_server::ServerBuilder, a1: u64) { let _: raft_server::ServerBuilder = <raft_server::ServerBuilder>::quota(a0, a1); } };
const _: () = { fn check(a0: raft_server::ServerBuilder, a1: std::option::Option<std::string::String>) { let _: raft_server::ServerBuilder = <raft_server::ServerBuilder>::join(a0, a1); } };
const _: () = { fn check(a0: raft_server::ServerBuilder, a1: impl std::convert::Into<std::path::PathBuf>) { let _: raft_server::ServerBuilder = <raft_server::ServerBuilder>::record(a0, a1); } };
const _: () = { fn check(a0: raft_server::ServerBuilder, a1: raft_server::NodeId) { let _: raft_server::ServerBuilder = <raft_server::ServerBuilder>::distrust(a0, a1); } };
const _: () = { fn check(a0: raft_server::ServerBuilder, a1: raft_server::NodeId, a2: impl std::convert::Into<std::string::String>) { let _: raft_server::ServerBuilder = <raft_server::ServerBuilder>::dial(a0, a1, a2); } };
const _: () = { fn check(a0: raft_server::ServerBuilder, a1: impl std::convert::Into<std::path::PathBuf>) { let _: raft_server::ServerBuilder = <raft_server::ServerBuilder>::debug_faults(a0, a1); } };
const _: () = { async fn check<S: raft_server::StateMachine + std::default::Default>(a0: raft_server::ServerBuilder, a1: raft_server::CancellationToken) { let _: std::result::Result<(), raft_server::ServerError> = <raft_server::ServerBuilder>::run::<S>(a0, a1).await; } };
const _: () = { fn check(it: raft_server::ServerBuilder) -> impl std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };
use raft_server::ServerError as _;
const _: () = { fn check(it: &raft_server::ServerError) { use raft_server::ServerError::{Settings as _, Tls as _, Preflight as _, UnknownNode as _, Newcomer as _, Unplaced as _, Open as _, Lost as _, Listen as _, Record as _, FaultInjection as _, Thread as _, Panic as _, Recovery as _}; match it {
    raft_server::ServerError::Settings { reason: f0, hint: f1 } => { let _: *const std::string::String = &raw const *f0; let _: *const std::string::String = &raw const *f1; }
    raft_server::ServerError::Tls { reason: f0, hint: f1 } => { let _: *const std::string::String = &raw const *f0; let _: *const std::string::String = &raw const *f1; }
    raft_server::ServerError::Preflight { address: f0, reason: f1, hint: f2 } => { let _: *const std::string::String = &raw const *f0; let _: *const std::string::String = &raw const *f1; let _: *const std::string::String = &raw const *f2; }
    raft_server::ServerError::UnknownNode { id: f0, file: f1, known: f2 } => { let _: *const u64 = &raw const *f0; let _: *const std::string::String = &raw const *f1; let _: *const std::string::String = &raw const *f2; }
    raft_server::ServerError::Newcomer { id: f0, addr: f1, error: f2 } => { let _: *const raft_server::NodeId = &raw const *f0; let _: *const std::string::String = &raw const *f1; let _: *const std::boxed::Box<raft_server::config::ConfigError> = &raw const *f2; }
    raft_server::ServerError::Unplaced { id: f0, file: f1, error: f2 } => { let _: *const raft_server::NodeId = &raw const *f0; let _: *const std::path::PathBuf = &raw const *f1; let _: *const std::boxed::Box<raft_server::config::ConfigError> = &raw const *f2; }
    raft_server::ServerError::Open(f0) => { let _: *const raft_server::data::OpenError = &raw const *f0; }
    raft_server::ServerError::Lost { error: f0, rejoin_commands: f1 } => { let _: *const raft_server::data::OpenError = &raw const *f0; let _: *const std::string::String = &raw const *f1; }
    raft_server::ServerError::Listen { whom: f0, address: f1, error: f2 } => { let _: *const &'static str = &raw const *f0; let _: *const std::string::String = &raw const *f1; let _: *const std::io::Error = &raw const *f2; }
    raft_server::ServerError::Record { dir: f0, error: f1 } => { let _: *const std::path::PathBuf = &raw const *f0; let _: *const std::io::Error = &raw const *f1; }
    raft_server::ServerError::FaultInjection { dir: f0, what: f1 } => { let _: *const std::path::PathBuf = &raw const *f0; let _: *const std::string::String = &raw const *f1; }
    raft_server::ServerError::Thread(f0) => { let _: *const std::io::Error = &raw const *f0; }
    raft_server::ServerError::Panic { entry: f0, message: f1 } => { let _: *const std::option::Option<raft_server::data::Index> = &raw const *f0; let _: *const std::string::String = &raw const *f1; }
    raft_server::ServerError::Recovery(f0) => { let _: *const raft_server::RecoveryError = &raw const *f0; }
    _ => {}
} } };
const _: () = { fn check(a0: &raft_server::ServerError) { let _: std::option::Option<std::string::String> = <raft_server::ServerError>::hint(a0); } };
// Not covered: a use of raft_server::ServerError that needs raft_console::exit::Failure.
const _: () = { fn check(it: raft_server::ServerError) -> impl std::convert::From<raft_server::data::OpenError> { it } };
const _: () = { fn check(it: raft_server::ServerError) -> impl std::convert::From<raft_server::RecoveryError> { it } };
const _: () = { fn check(it: raft_server::ServerError) -> impl std::error::Error + std::fmt::Debug + std::fmt::Display + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };
const _: () = { fn check(it: &raft_server::StartError) { use raft_server::StartError::{UnknownNode as _, Newcomer as _, Unplaced as _, Open as _, Lost as _, Listen as _, Record as _, Laboratory as _, Thread as _}; match it {
    raft_server::StartError::UnknownNode { id: f0, file: f1, known: f2 } => { let _: *const u64 = &raw const *f0; let _: *const std::string::String = &raw const *f1; let _: *const std::string::String = &raw const *f2; }
    raft_server::StartError::Newcomer { id: f0, addr: f1, error: f2 } => { let _: *const raft_server::NodeId = &raw const *f0; let _: *const std::string::String = &raw const *f1; let _: *const std::boxed::Box<raft_server::config::ConfigError> = &raw const *f2; }
    raft_server::StartError::Unplaced { id: f0, file: f1, error: f2 } => { let _: *const raft_server::NodeId = &raw const *f0; let _: *const std::path::PathBuf = &raw const *f1; let _: *const std::boxed::Box<raft_server::config::ConfigError> = &raw const *f2; }
    raft_server::StartError::Open(f0) => { let _: *const raft_server::data::OpenError = &raw const *f0; }
    raft_server::StartError::Lost { error: f0, way_back: f1 } => { let _: *const raft_server::data::OpenError = &raw const *f0; let _: *const std::string::String = &raw const *f1; }
    raft_server::StartError::Listen { whom: f0, address: f1, error: f2 } => { let _: *const &'static str = &raw const *f0; let _: *const std::string::String = &raw const *f1; let _: *const std::io::Error = &raw const *f2; }
    raft_server::StartError::Record { dir: f0, error: f1 } => { let _: *const std::path::PathBuf = &raw const *f0; let _: *const std::io::Error = &raw const *f1; }
    raft_server::StartError::Laboratory { dir: f0, what: f1 } => { let _: *const std::path::PathBuf = &raw const *f0; let _: *const std::string::String = &raw const *f1; }
    raft_server::StartError::Thread(f0) => { let _: *const std::io::Error = &raw const *f0; }
} } };
const _: () = { fn check(it: raft_server::StartError) -> impl std::convert::From<raft_server::data::OpenError> { it } };
use raft_server::Typed as _;
use raft_server::client::Typed as _;
use raft_server::client as _;
use raft_server::client::Applied as _;
const _: () = { fn check(it: &raft_server::client::Applied) { let raft_server::client::Applied { result: f0, receipt: f1 } = it; let _: *const raft_server::Bytes = &raw const *f0; let _: *const raft_server::client::Receipt = &raw const *f1; } };
const _: () = { fn check(it: raft_server::client::Applied) { let _: raft_sdk::Applied = it; } };
use raft_server::client::Attempt as _;
const _: () = { fn check<'a>(it: &raft_server::client::Attempt<'a>) { let raft_server::client::Attempt { addr: f0, write: f1, took: f2, fault: f3, term: f4, leader: f5 } = it; let _: *const &'a str = &raw const *f0; let _: *const bool = &raw const *f1; let _: *const std::time::Duration = &raw const *f2; let _: *const std::option::Option<&'a raft_server::client::Fault> = &raw const *f3; let _: *const u64 = &raw const *f4; let _: *const u64 = &raw const *f5; } };
const _: () = { fn check<'a>(it: raft_server::client::Attempt<'a>) { let _: raft_sdk::Attempt<'a> = it; } };
use raft_server::client::BackupStream as _;
const _: () = { fn check(it: &raft_server::client::BackupStream) { let raft_server::client::BackupStream { .. } = it; } };
const _: () = { fn check(it: raft_server::client::BackupStream) { let _: raft_sdk::BackupStream = it; } };
use raft_server::client::Call as _;
const _: () = { fn check<'a, T, E>(it: &raft_server::client::Call<'a, T, E>) { let raft_server::client::Call { .. } = it; } };
const _: () = { fn check<'a, T, E>(it: raft_server::client::Call<'a, T, E>) { let _: raft_sdk::Call<'a, T, E> = it; } };
use raft_server::client::CasOutcome as _;
const _: () = { fn check(it: &raft_server::client::CasOutcome) { use raft_server::client::CasOutcome::{Swapped as _, Mismatch as _}; match it {
    raft_server::client::CasOutcome::Swapped => { }
    raft_server::client::CasOutcome::Mismatch(f0) => { let _: *const std::option::Option<raft_server::Bytes> = &raw const *f0; }
} } };
const _: () = { fn check(it: raft_server::client::CasOutcome) { let _: raft_sdk::CasOutcome = it; } };
use raft_server::client::CertificateError as _;
const _: () = { fn check(it: &raft_server::client::CertificateError) { use raft_server::client::CertificateError::{Unreadable as _, Invalid as _, NoClient as _}; match it {
    raft_server::client::CertificateError::Unreadable { path: f0, error: f1 } => { let _: *const std::path::PathBuf = &raw const *f0; let _: *const std::io::Error = &raw const *f1; }
    raft_server::client::CertificateError::Invalid(f0) => { let _: *const raft_rpc::tls::CredentialsError = &raw const *f0; }
    raft_server::client::CertificateError::NoClient(f0) => { let _: *const std::string::String = &raw const *f0; }
    _ => {}
} } };
const _: () = { fn check(it: raft_server::client::CertificateError) { let _: raft_sdk::CertificateError = it; } };
use raft_server::client::ChangeError as _;
const _: () = { fn check(it: &raft_server::client::ChangeError) { use raft_server::client::ChangeError::{Refused as _, Interfered as _, Unfinished as _, Client as _}; match it {
    raft_server::client::ChangeError::Refused { why: f0, message: f1 } => { let _: *const raft_server::client::Refused = &raw const *f0; let _: *const std::string::String = &raw const *f1; }
    raft_server::client::ChangeError::Interfered { found: f0 } => { let _: *const std::boxed::Box<raft_server::client::Configuration> = &raw const *f0; }
    raft_server::client::ChangeError::Unfinished { after: f0, found: f1, obstacles: f2 } => { let _: *const std::time::Duration = &raw const *f0; let _: *const std::boxed::Box<raft_server::client::Configuration> = &raw const *f1; let _: *const raft_server::client::Reasons = &raw const *f2; }
    raft_server::client::ChangeError::Client(f0) => { let _: *const raft_server::client::ClientError = &raw const *f0; }
} } };
const _: () = { fn check(it: raft_server::client::ChangeError) { let _: raft_sdk::ChangeError = it; } };
use raft_server::client::Changed as _;
const _: () = { fn check(it: &raft_server::client::Changed) { let raft_server::client::Changed { configuration: f0, took: f1, attempts: f2 } = it; let _: *const raft_server::client::Configuration = &raw const *f0; let _: *const std::time::Duration = &raw const *f1; let _: *const u32 = &raw const *f2; } };
const _: () = { fn check(it: raft_server::client::Changed) { let _: raft_sdk::Changed = it; } };
use raft_server::client::Client as _;
const _: () = { fn check(it: &raft_server::client::Client) { let raft_server::client::Client { .. } = it; } };
const _: () = { fn check(it: raft_server::client::Client) { let _: raft_sdk::Client = it; } };
use raft_server::client::ClientCertificate as _;
const _: () = { fn check(it: &raft_server::client::ClientCertificate) { let raft_server::client::ClientCertificate { .. } = it; } };
const _: () = { fn check(it: raft_server::client::ClientCertificate) { let _: raft_sdk::ClientCertificate = it; } };
use raft_server::client::ClientError as _;
const _: () = { fn check(it: &raft_server::client::ClientError) { use raft_server::client::ClientError::{Failed as _, Unknown as _}; match it {
    raft_server::client::ClientError::Failed(f0) => { let _: *const raft_server::client::Failed = &raw const *f0; }
    raft_server::client::ClientError::Unknown(f0) => { let _: *const raft_server::client::Unknown = &raw const *f0; }
} } };
const _: () = { fn check(it: raft_server::client::ClientError) { let _: raft_sdk::ClientError = it; } };
use raft_server::client::Condition as _;
const _: () = { fn check(it: &raft_server::client::Condition) { let raft_server::client::Condition { .. } = it; } };
const _: () = { fn check(it: raft_server::client::Condition) { let _: raft_sdk::Condition = it; } };
use raft_server::client::Configuration as _;
const _: () = { fn check(it: &raft_server::client::Configuration) { let raft_server::client::Configuration { cluster: f0, members: f1, is_joint: f2, leader: f3, term: f4 } = it; let _: *const std::string::String = &raw const *f0; let _: *const std::vec::Vec<raft_server::client::Member> = &raw const *f1; let _: *const bool = &raw const *f2; let _: *const u64 = &raw const *f3; let _: *const u64 = &raw const *f4; } };
const _: () = { fn check(it: raft_server::client::Configuration) { let _: raft_sdk::Configuration = it; } };
use raft_server::client::Consistency as _;
const _: () = { fn check(it: &raft_server::client::Consistency) { use raft_server::client::Consistency::{Linearizable as _, Stale as _}; match it {
    raft_server::client::Consistency::Linearizable => { }
    raft_server::client::Consistency::Stale => { }
} } };
const _: () = { fn check(it: raft_server::client::Consistency) { let _: raft_sdk::Consistency = it; } };
use raft_server::client::Counters as _;
const _: () = { fn check(it: &raft_server::client::Counters) { let raft_server::client::Counters { retries: f0, duplicates: f1, faults: f2 } = it; let _: *const u64 = &raw const *f0; let _: *const u64 = &raw const *f1; let _: *const std::vec::Vec<(raft_server::client::FaultKind, u64)> = &raw const *f2; } };
const _: () = { fn check(it: raft_server::client::Counters) { let _: raft_sdk::Counters = it; } };
use raft_server::client::Difference as _;
const _: () = { fn check(it: &raft_server::client::Difference) { use raft_server::client::Difference::{Same as _, Added as _, Removed as _, Altered as _}; match it {
    raft_server::client::Difference::Same(f0) => { let _: *const raft_server::client::Member = &raw const *f0; }
    raft_server::client::Difference::Added(f0) => { let _: *const raft_server::client::Member = &raw const *f0; }
    raft_server::client::Difference::Removed(f0) => { let _: *const raft_server::client::Member = &raw const *f0; }
    raft_server::client::Difference::Altered { before: f0, after: f1 } => { let _: *const raft_server::client::Member = &raw const *f0; let _: *const raft_server::client::Member = &raw const *f1; }
} } };
const _: () = { fn check(it: raft_server::client::Difference) { let _: raft_sdk::Difference = it; } };
use raft_server::client::Edit as _;
const _: () = { fn check(it: &raft_server::client::Edit) { use raft_server::client::Edit::{Add as _, Remove as _, Promote as _, Demote as _}; match it {
    raft_server::client::Edit::Add(f0) => { let _: *const raft_server::client::Member = &raw const *f0; }
    raft_server::client::Edit::Remove(f0) => { let _: *const u64 = &raw const *f0; }
    raft_server::client::Edit::Promote(f0) => { let _: *const u64 = &raw const *f0; }
    raft_server::client::Edit::Demote(f0) => { let _: *const u64 = &raw const *f0; }
} } };
const _: () = { fn check(it: raft_server::client::Edit) { let _: raft_sdk::Edit = it; } };
use raft_server::client::Event as _;
const _: () = { fn check(it: &raft_server::client::Event) { use raft_server::client::Event::{Put as _, Delete as _}; match it {
    raft_server::client::Event::Put(f0) => { let _: *const raft_server::client::KeyValue = &raw const *f0; }
    raft_server::client::Event::Delete { key: f0, revision: f1, .. } => { let _: *const raft_server::Bytes = &raw const *f0; let _: *const i64 = &raw const *f1; }
    _ => {}
} } };
const _: () = { fn check(it: raft_server::client::Event) { let _: raft_sdk::Event = it; } };
use raft_server::client::Failed as _;
const _: () = { fn check(it: &raft_server::client::Failed) { let raft_server::client::Failed { kind: f0, after: f1, reasons: f2 } = it; let _: *const raft_server::client::FailedKind = &raw const *f0; let _: *const std::time::Duration = &raw const *f1; let _: *const raft_server::client::Reasons = &raw const *f2; } };
const _: () = { fn check(it: raft_server::client::Failed) { let _: raft_sdk::Failed = it; } };
use raft_server::client::FailedKind as _;
const _: () = { fn check(it: &raft_server::client::FailedKind) { use raft_server::client::FailedKind::{NoCluster as _, NoLeader as _, Unserved as _, TooLarge as _, Invalid as _, Rejected as _, OutOfBounds as _}; match it {
    raft_server::client::FailedKind::NoCluster => { }
    raft_server::client::FailedKind::NoLeader => { }
    raft_server::client::FailedKind::Unserved => { }
    raft_server::client::FailedKind::TooLarge => { }
    raft_server::client::FailedKind::Invalid => { }
    raft_server::client::FailedKind::Rejected => { }
    raft_server::client::FailedKind::OutOfBounds => { }
} } };
const _: () = { fn check(it: raft_server::client::FailedKind) { let _: raft_sdk::FailedKind = it; } };
use raft_server::client::Fault as _;
const _: () = { fn check(it: &raft_server::client::Fault) { let raft_server::client::Fault { kind: f0, detail: f1 } = it; let _: *const raft_server::client::FaultKind = &raw const *f0; let _: *const std::string::String = &raw const *f1; } };
const _: () = { fn check(it: raft_server::client::Fault) { let _: raft_sdk::Fault = it; } };
use raft_server::client::FaultCause as _;
const _: () = { fn check(it: &raft_server::client::FaultCause) { use raft_server::client::FaultCause::{OverQuota as _, Denied as _, PeerPort as _, Certificate as _, UntrustedNode as _, OtherName as _, FailedLeader as _, OtherStateMachine as _}; match it {
    raft_server::client::FaultCause::OverQuota => { }
    raft_server::client::FaultCause::Denied => { }
    raft_server::client::FaultCause::PeerPort => { }
    raft_server::client::FaultCause::Certificate => { }
    raft_server::client::FaultCause::UntrustedNode => { }
    raft_server::client::FaultCause::OtherName => { }
    raft_server::client::FaultCause::FailedLeader => { }
    raft_server::client::FaultCause::OtherStateMachine => { }
    _ => {}
} } };
const _: () = { fn check(it: raft_server::client::FaultCause) { let _: raft_sdk::FaultCause = it; } };
use raft_server::client::FaultKind as _;
const _: () = { fn check(it: &raft_server::client::FaultKind) { use raft_server::client::FaultKind::{ConnectRefused as _, Unreachable as _, ConnectionClosed as _, ConnectionLost as _, TimedOut as _, Superseded as _, NotLeader as _, Removed as _, OtherCluster as _, Overloaded as _, Stopping as _, DiskFull as _, Transferring as _, Reconfiguration as _, Behind as _, NotTakenUp as _, OutcomeUnknown as _, SessionUnknown as _, SessionStale as _, TooLarge as _, Invalid as _, Rejected as _, OtherService as _}; match it {
    raft_server::client::FaultKind::ConnectRefused => { }
    raft_server::client::FaultKind::Unreachable => { }
    raft_server::client::FaultKind::ConnectionClosed => { }
    raft_server::client::FaultKind::ConnectionLost => { }
    raft_server::client::FaultKind::TimedOut => { }
    raft_server::client::FaultKind::Superseded => { }
    raft_server::client::FaultKind::NotLeader => { }
    raft_server::client::FaultKind::Removed => { }
    raft_server::client::FaultKind::OtherCluster => { }
    raft_server::client::FaultKind::Overloaded => { }
    raft_server::client::FaultKind::Stopping => { }
    raft_server::client::FaultKind::DiskFull => { }
    raft_server::client::FaultKind::Transferring => { }
    raft_server::client::FaultKind::Reconfiguration => { }
    raft_server::client::FaultKind::Behind => { }
    raft_server::client::FaultKind::NotTakenUp => { }
    raft_server::client::FaultKind::OutcomeUnknown => { }
    raft_server::client::FaultKind::SessionUnknown => { }
    raft_server::client::FaultKind::SessionStale => { }
    raft_server::client::FaultKind::TooLarge => { }
    raft_server::client::FaultKind::Invalid => { }
    raft_server::client::FaultKind::Rejected => { }
    raft_server::client::FaultKind::OtherService => { }
} } };
const _: () = { fn check(it: raft_server::client::FaultKind) { let _: raft_sdk::FaultKind = it; } };
use raft_server::client::Found as _;
const _: () = { fn check<T>(it: &raft_server::client::Found<T>) { let raft_server::client::Found { value: f0, receipt: f1 } = it; let _: *const T = &raw const *f0; let _: *const raft_server::client::Receipt = &raw const *f1; } };
const _: () = { fn check<T>(it: raft_server::client::Found<T>) { let _: raft_sdk::Found<T> = it; } };
use raft_server::client::KeepAlive as _;
const _: () = { fn check(it: &raft_server::client::KeepAlive) { let raft_server::client::KeepAlive { .. } = it; } };
const _: () = { fn check(it: raft_server::client::KeepAlive) { let _: raft_sdk::KeepAlive = it; } };
use raft_server::client::KeyValue as _;
const _: () = { fn check(it: &raft_server::client::KeyValue) { let raft_server::client::KeyValue { key: f0, value: f1, create_revision: f2, mod_revision: f3, version: f4, lease: f5, .. } = it; let _: *const raft_server::Bytes = &raw const *f0; let _: *const raft_server::Bytes = &raw const *f1; let _: *const i64 = &raw const *f2; let _: *const i64 = &raw const *f3; let _: *const i64 = &raw const *f4; let _: *const std::option::Option<raft_server::client::LeaseId> = &raw const *f5; } };
const _: () = { fn check(it: raft_server::client::KeyValue) { let _: raft_sdk::KeyValue = it; } };
use raft_server::client::Keys as _;
const _: () = { fn check(it: &raft_server::client::Keys) { let raft_server::client::Keys { .. } = it; } };
const _: () = { fn check(it: raft_server::client::Keys) { let _: raft_sdk::Keys = it; } };
use raft_server::client::Kv as _;
const _: () = { fn check(it: &raft_server::client::Kv) { let raft_server::client::Kv { .. } = it; } };
const _: () = { fn check(it: raft_server::client::Kv) { let _: raft_sdk::Kv = it; } };
use raft_server::client::Lagging as _;
const _: () = { fn check(it: &raft_server::client::Lagging) { let raft_server::client::Lagging { goal: f0, reasons: f1 } = it; let _: *const u64 = &raw const *f0; let _: *const raft_server::client::Reasons = &raw const *f1; } };
const _: () = { fn check(it: raft_server::client::Lagging) { let _: raft_sdk::Lagging = it; } };
use raft_server::client::LeaderInfo as _;
const _: () = { fn check(it: &raft_server::client::LeaderInfo) { let raft_server::client::LeaderInfo { node: f0, addr: f1, term: f2 } = it; let _: *const u64 = &raw const *f0; let _: *const std::string::String = &raw const *f1; let _: *const u64 = &raw const *f2; } };
const _: () = { fn check(it: raft_server::client::LeaderInfo) { let _: raft_sdk::LeaderInfo = it; } };
use raft_server::client::Lease as _;
const _: () = { fn check(it: &raft_server::client::Lease) { let raft_server::client::Lease { id: f0, ttl: f1, .. } = it; let _: *const raft_server::client::LeaseId = &raw const *f0; let _: *const std::time::Duration = &raw const *f1; } };
const _: () = { fn check(it: raft_server::client::Lease) { let _: raft_sdk::Lease = it; } };
use raft_server::client::LeaseId as _;
const _: () = { fn check(it: &raft_server::client::LeaseId) { let raft_server::client::LeaseId(f0) = it; let _: *const std::num::NonZeroI64 = &raw const *f0; } };
const _: () = { fn check(it: raft_server::client::LeaseId) { let _: raft_sdk::LeaseId = it; } };
use raft_server::client::LeaseStatus as _;
const _: () = { fn check(it: &raft_server::client::LeaseStatus) { let raft_server::client::LeaseStatus { ttl: f0, remaining: f1, keys: f2, .. } = it; let _: *const std::time::Duration = &raw const *f0; let _: *const std::time::Duration = &raw const *f1; let _: *const std::vec::Vec<raft_server::Bytes> = &raw const *f2; } };
const _: () = { fn check(it: raft_server::client::LeaseStatus) { let _: raft_sdk::LeaseStatus = it; } };
use raft_server::client::Listing as _;
const _: () = { fn check(it: &raft_server::client::Listing) { let raft_server::client::Listing { revision: f0, pairs: f1, count: f2, .. } = it; let _: *const i64 = &raw const *f0; let _: *const std::vec::Vec<raft_server::client::KeyValue> = &raw const *f1; let _: *const u64 = &raw const *f2; } };
const _: () = { fn check(it: raft_server::client::Listing) { let _: raft_sdk::Listing = it; } };
use raft_server::client::Lock as _;
const _: () = { fn check(it: &raft_server::client::Lock) { let raft_server::client::Lock { .. } = it; } };
const _: () = { fn check(it: raft_server::client::Lock) { let _: raft_sdk::Lock = it; } };
use raft_server::client::Member as _;
const _: () = { fn check(it: &raft_server::client::Member) { let raft_server::client::Member { id: f0, role: f1, peer: f2, client: f3, http: f4 } = it; let _: *const u64 = &raw const *f0; let _: *const raft_server::client::MemberRole = &raw const *f1; let _: *const std::string::String = &raw const *f2; let _: *const std::string::String = &raw const *f3; let _: *const std::string::String = &raw const *f4; } };
const _: () = { fn check(it: raft_server::client::Member) { let _: raft_sdk::Member = it; } };
use raft_server::client::MemberRole as _;
const _: () = { fn check(it: &raft_server::client::MemberRole) { use raft_server::client::MemberRole::{Voter as _, Learner as _, Outgoing as _}; match it {
    raft_server::client::MemberRole::Voter => { }
    raft_server::client::MemberRole::Learner => { }
    raft_server::client::MemberRole::Outgoing => { }
} } };
const _: () = { fn check(it: raft_server::client::MemberRole) { let _: raft_sdk::MemberRole = it; } };
use raft_server::client::MembershipChange as _;
const _: () = { fn check(it: &raft_server::client::MembershipChange) { let raft_server::client::MembershipChange { .. } = it; } };
const _: () = { fn check(it: raft_server::client::MembershipChange) { let _: raft_sdk::MembershipChange = it; } };
use raft_server::client::Mirror as _;
const _: () = { fn check(it: &raft_server::client::Mirror) { let raft_server::client::Mirror { .. } = it; } };
const _: () = { fn check(it: raft_server::client::Mirror) { let _: raft_sdk::Mirror = it; } };
use raft_server::client::NodeIdentity as _;
const _: () = { fn check(it: &raft_server::client::NodeIdentity) { let raft_server::client::NodeIdentity { cluster: f0, cluster_id: f1, node: f2, incarnation: f3, process: f4, members: f5, clock_ahead_ms: f6, unmet_members: f7, runs_on_copy: f8, is_open: f9, rights_checksum: f10, reload_error: f11, certificate_days_left: f12, level: f13, level_max: f14, rules: f15, rules_max: f16, expiring_file: f17, state_machine: f18, .. } = it; let _: *const std::string::String = &raw const *f0; let _: *const u64 = &raw const *f1; let _: *const u64 = &raw const *f2; let _: *const u64 = &raw const *f3; let _: *const u64 = &raw const *f4; let _: *const std::collections::BTreeMap<u64, std::string::String> = &raw const *f5; let _: *const std::option::Option<i64> = &raw const *f6; let _: *const std::collections::BTreeSet<u64> = &raw const *f7; let _: *const bool = &raw const *f8; let _: *const bool = &raw const *f9; let _: *const std::option::Option<u32> = &raw const *f10; let _: *const std::option::Option<std::string::String> = &raw const *f11; let _: *const std::option::Option<i64> = &raw const *f12; let _: *const u32 = &raw const *f13; let _: *const u32 = &raw const *f14; let _: *const u32 = &raw const *f15; let _: *const u32 = &raw const *f16; let _: *const std::option::Option<std::string::String> = &raw const *f17; let _: *const std::option::Option<std::string::String> = &raw const *f18; } };
const _: () = { fn check(it: raft_server::client::NodeIdentity) { let _: raft_sdk::NodeIdentity = it; } };
use raft_server::client::NodeMemory as _;
const _: () = { fn check(it: &raft_server::client::NodeMemory) { let raft_server::client::NodeMemory { process: f0, state: f1, history: f2, log: f3, snapshot: f4, requests: f5, budget: f6, data: f7, quota: f8, snapshot_needs_space: f9, .. } = it; let _: *const u64 = &raw const *f0; let _: *const u64 = &raw const *f1; let _: *const u64 = &raw const *f2; let _: *const u64 = &raw const *f3; let _: *const u64 = &raw const *f4; let _: *const u64 = &raw const *f5; let _: *const u64 = &raw const *f6; let _: *const u64 = &raw const *f7; let _: *const u64 = &raw const *f8; let _: *const bool = &raw const *f9; } };
const _: () = { fn check(it: raft_server::client::NodeMemory) { let _: raft_sdk::NodeMemory = it; } };
use raft_server::client::NodeStatus as _;
const _: () = { fn check(it: &raft_server::client::NodeStatus) { let raft_server::client::NodeStatus { addr: f0, status: f1, round_trip: f2 } = it; let _: *const std::string::String = &raw const *f0; let _: *const std::result::Result<raft_server::client::pb::StatusResponse, raft_server::client::Fault> = &raw const *f1; let _: *const std::time::Duration = &raw const *f2; } };
const _: () = { fn check(it: raft_server::client::NodeStatus) { let _: raft_sdk::NodeStatus = it; } };
use raft_server::client::Observer as _;
const _: () = { fn check(it: &raft_server::client::Observer) { let raft_server::client::Observer { .. } = it; } };
const _: () = { fn check(it: raft_server::client::Observer) { let _: raft_sdk::Observer = it; } };
use raft_server::client::Op as _;
const _: () = { fn check(it: &raft_server::client::Op) { let raft_server::client::Op { .. } = it; } };
const _: () = { fn check(it: raft_server::client::Op) { let _: raft_sdk::Op = it; } };
use raft_server::client::OpResult as _;
const _: () = { fn check(it: &raft_server::client::OpResult) { use raft_server::client::OpResult::{Put as _, Deleted as _, Read as _}; match it {
    raft_server::client::OpResult::Put => { }
    raft_server::client::OpResult::Deleted(f0) => { let _: *const u64 = &raw const *f0; }
    raft_server::client::OpResult::Read(f0) => { let _: *const std::vec::Vec<raft_server::client::KeyValue> = &raw const *f0; }
    _ => {}
} } };
const _: () = { fn check(it: raft_server::client::OpResult) { let _: raft_sdk::OpResult = it; } };
use raft_server::client::Options as _;
const _: () = { fn check(it: &raft_server::client::Options) { let raft_server::client::Options { endpoints: f0, cluster: f1, connections: f2, attempt_timeout: f3, operation_timeout: f4, connect_timeout: f5, backoff_min: f6, backoff_max: f7, pipelined: f8, observer: f9, tracer: f10 } = it; let _: *const std::vec::Vec<std::string::String> = &raw const *f0; let _: *const std::option::Option<std::string::String> = &raw const *f1; let _: *const usize = &raw const *f2; let _: *const std::time::Duration = &raw const *f3; let _: *const std::time::Duration = &raw const *f4; let _: *const std::time::Duration = &raw const *f5; let _: *const std::time::Duration = &raw const *f6; let _: *const std::time::Duration = &raw const *f7; let _: *const bool = &raw const *f8; let _: *const std::option::Option<raft_server::client::Observer> = &raw const *f9; let _: *const std::option::Option<raft_server::client::Tracer> = &raw const *f10; } };
const _: () = { fn check(it: raft_server::client::Options) { let _: raft_sdk::Options = it; } };
use raft_server::client::Outcome as _;
const _: () = { fn check<'a>(it: &raft_server::client::Outcome<'a>) { use raft_server::client::Outcome::{Answered as _, Failed as _, GivenUp as _}; match it {
    raft_server::client::Outcome::Answered(f0) => { let _: *const std::string::String = &raw const *f0; }
    raft_server::client::Outcome::Failed(f0) => { let _: *const &'a raft_server::client::Fault = &raw const *f0; }
    raft_server::client::Outcome::GivenUp => { }
} } };
const _: () = { fn check<'a>(it: raft_server::client::Outcome<'a>) { let _: raft_sdk::Outcome<'a> = it; } };
use raft_server::client::Page as _;
const _: () = { fn check(it: &raft_server::client::Page) { let raft_server::client::Page { pairs: f0, more: f1 } = it; let _: *const std::vec::Vec<(raft_server::Bytes, raft_server::Bytes)> = &raw const *f0; let _: *const bool = &raw const *f1; } };
const _: () = { fn check(it: raft_server::client::Page) { let _: raft_sdk::Page = it; } };
use raft_server::client::Pages as _;
const _: () = { fn check(it: &raft_server::client::Pages) { let raft_server::client::Pages { .. } = it; } };
const _: () = { fn check(it: raft_server::client::Pages) { let _: raft_sdk::Pages = it; } };
use raft_server::client::PlanError as _;
const _: () = { fn check(it: &raft_server::client::PlanError) { use raft_server::client::PlanError::{NoId as _, Twice as _, NotAMember as _, AlreadyThat as _, UnderWay as _, NoVoter as _, TooMany as _, BadAddress as _, SharedAddress as _}; match it {
    raft_server::client::PlanError::NoId => { }
    raft_server::client::PlanError::Twice(f0) => { let _: *const u64 = &raw const *f0; }
    raft_server::client::PlanError::NotAMember(f0) => { let _: *const u64 = &raw const *f0; }
    raft_server::client::PlanError::AlreadyThat { id: f0, role: f1 } => { let _: *const u64 = &raw const *f0; let _: *const raft_server::client::MemberRole = &raw const *f1; }
    raft_server::client::PlanError::UnderWay => { }
    raft_server::client::PlanError::NoVoter => { }
    raft_server::client::PlanError::TooMany { count: f0 } => { let _: *const usize = &raw const *f0; }
    raft_server::client::PlanError::BadAddress { id: f0, why: f1 } => { let _: *const u64 = &raw const *f0; let _: *const std::string::String = &raw const *f1; }
    raft_server::client::PlanError::SharedAddress { first: f0, second: f1, addr: f2 } => { let _: *const u64 = &raw const *f0; let _: *const u64 = &raw const *f1; let _: *const std::string::String = &raw const *f2; }
} } };
const _: () = { fn check(it: raft_server::client::PlanError) { let _: raft_sdk::PlanError = it; } };
use raft_server::client::Read as _;
const _: () = { fn check(it: &raft_server::client::Read) { let raft_server::client::Read { .. } = it; } };
const _: () = { fn check(it: raft_server::client::Read) { let _: raft_sdk::Read = it; } };
use raft_server::client::ReadCall as _;
const _: () = { fn check<'a, T, E>(it: &raft_server::client::ReadCall<'a, T, E>) { let raft_server::client::ReadCall { .. } = it; } };
const _: () = { fn check<'a, T, E>(it: raft_server::client::ReadCall<'a, T, E>) { let _: raft_sdk::ReadCall<'a, T, E> = it; } };
use raft_server::client::ReadFrom as _;
const _: () = { fn check(it: &raft_server::client::ReadFrom) { use raft_server::client::ReadFrom::{Leader as _, Followers as _, Any as _}; match it {
    raft_server::client::ReadFrom::Leader => { }
    raft_server::client::ReadFrom::Followers => { }
    raft_server::client::ReadFrom::Any => { }
} } };
const _: () = { fn check(it: raft_server::client::ReadFrom) { let _: raft_sdk::ReadFrom = it; } };
use raft_server::client::Reasons as _;
const _: () = { fn check(it: &raft_server::client::Reasons) { let raft_server::client::Reasons { .. } = it; } };
const _: () = { fn check(it: raft_server::client::Reasons) { let _: raft_sdk::Reasons = it; } };
use raft_server::client::Receipt as _;
const _: () = { fn check(it: &raft_server::client::Receipt) { let raft_server::client::Receipt { term: f0, index: f1, node: f2, leader: f3, duplicate: f4, attempts: f5, members_as_of: f6 } = it; let _: *const u64 = &raw const *f0; let _: *const u64 = &raw const *f1; let _: *const u64 = &raw const *f2; let _: *const u64 = &raw const *f3; let _: *const bool = &raw const *f4; let _: *const u32 = &raw const *f5; let _: *const u64 = &raw const *f6; } };
const _: () = { fn check(it: raft_server::client::Receipt) { let _: raft_sdk::Receipt = it; } };
use raft_server::client::Refused as _;
const _: () = { fn check(it: &raft_server::client::Refused) { use raft_server::client::Refused::{Senseless as _, TooMany as _, Unreachable as _, Behind as _}; match it {
    raft_server::client::Refused::Senseless => { }
    raft_server::client::Refused::TooMany => { }
    raft_server::client::Refused::Unreachable => { }
    raft_server::client::Refused::Behind => { }
} } };
const _: () = { fn check(it: raft_server::client::Refused) { let _: raft_sdk::Refused = it; } };
use raft_server::client::Relation as _;
const _: () = { fn check(it: &raft_server::client::Relation) { use raft_server::client::Relation::{Equal as _, NotEqual as _, Less as _, Greater as _}; match it {
    raft_server::client::Relation::Equal => { }
    raft_server::client::Relation::NotEqual => { }
    raft_server::client::Relation::Less => { }
    raft_server::client::Relation::Greater => { }
    _ => {}
} } };
const _: () = { fn check(it: raft_server::client::Relation) { let _: raft_sdk::Relation = it; } };
use raft_server::client::Safeguards as _;
const _: () = { fn check(it: &raft_server::client::Safeguards) { use raft_server::client::Safeguards::{Kept as _, Waived as _}; match it {
    raft_server::client::Safeguards::Kept => { }
    raft_server::client::Safeguards::Waived => { }
} } };
const _: () = { fn check(it: raft_server::client::Safeguards) { let _: raft_sdk::Safeguards = it; } };
use raft_server::client::Scan as _;
const _: () = { fn check(it: &raft_server::client::Scan) { let raft_server::client::Scan { .. } = it; } };
const _: () = { fn check(it: raft_server::client::Scan) { let _: raft_sdk::Scan = it; } };
use raft_server::client::SessionState as _;
const _: () = { fn check(it: &raft_server::client::SessionState) { let raft_server::client::SessionState { id: f0, next: f1 } = it; let _: *const u64 = &raw const *f0; let _: *const u64 = &raw const *f1; } };
const _: () = { fn check(it: raft_server::client::SessionState) { let _: raft_sdk::SessionState = it; } };
use raft_server::client::Step as _;
const _: () = { fn check<'a>(it: &raft_server::client::Step<'a>) { use raft_server::client::Step::{Asked as _, Pause as _, Follow as _}; match it {
    raft_server::client::Step::Asked { addr: f0, what: f1, took: f2, outcome: f3 } => { let _: *const &'a str = &raw const *f0; let _: *const &'static str = &raw const *f1; let _: *const std::time::Duration = &raw const *f2; let _: *const raft_server::client::Outcome<'a> = &raw const *f3; }
    raft_server::client::Step::Pause(f0) => { let _: *const std::time::Duration = &raw const *f0; }
    raft_server::client::Step::Follow { node: f0, addr: f1 } => { let _: *const u64 = &raw const *f0; let _: *const &'a str = &raw const *f1; }
} } };
const _: () = { fn check<'a>(it: raft_server::client::Step<'a>) { let _: raft_sdk::Step<'a> = it; } };
use raft_server::client::StoreError as _;
const _: () = { fn check(it: &raft_server::client::StoreError) { use raft_server::client::StoreError::{Failed as _, Unknown as _, NotUpgraded as _, Compacted as _, FutureRevision as _, LeaseNotFound as _, LeaseLost as _, LockTimeout as _, Invalid as _}; match it {
    raft_server::client::StoreError::Failed(f0) => { let _: *const raft_server::client::Failed = &raw const *f0; }
    raft_server::client::StoreError::Unknown(f0) => { let _: *const raft_server::client::Unknown = &raw const *f0; }
    raft_server::client::StoreError::NotUpgraded => { }
    raft_server::client::StoreError::Compacted { oldest: f0, .. } => { let _: *const std::option::Option<i64> = &raw const *f0; }
    raft_server::client::StoreError::FutureRevision => { }
    raft_server::client::StoreError::LeaseNotFound => { }
    raft_server::client::StoreError::LeaseLost => { }
    raft_server::client::StoreError::LockTimeout => { }
    raft_server::client::StoreError::Invalid(f0) => { let _: *const std::string::String = &raw const *f0; }
    _ => {}
} } };
const _: () = { fn check(it: raft_server::client::StoreError) { let _: raft_sdk::StoreError = it; } };
use raft_server::client::Tracer as _;
const _: () = { fn check(it: &raft_server::client::Tracer) { let raft_server::client::Tracer { .. } = it; } };
const _: () = { fn check(it: raft_server::client::Tracer) { let _: raft_sdk::Tracer = it; } };
use raft_server::client::TransferError as _;
const _: () = { fn check(it: &raft_server::client::TransferError) { use raft_server::client::TransferError::{Refused as _, Elsewhere as _, Client as _}; match it {
    raft_server::client::TransferError::Refused { by: f0, message: f1 } => { let _: *const raft_server::client::LeaderInfo = &raw const *f0; let _: *const std::string::String = &raw const *f1; }
    raft_server::client::TransferError::Elsewhere { leader: f0 } => { let _: *const raft_server::client::LeaderInfo = &raw const *f0; }
    raft_server::client::TransferError::Client(f0) => { let _: *const raft_server::client::ClientError = &raw const *f0; }
} } };
const _: () = { fn check(it: raft_server::client::TransferError) { let _: raft_sdk::TransferError = it; } };
use raft_server::client::Transferred as _;
const _: () = { fn check(it: &raft_server::client::Transferred) { let raft_server::client::Transferred { from: f0, to: f1, took: f2 } = it; let _: *const raft_server::client::LeaderInfo = &raw const *f0; let _: *const raft_server::client::LeaderInfo = &raw const *f1; let _: *const std::time::Duration = &raw const *f2; } };
const _: () = { fn check(it: raft_server::client::Transferred) { let _: raft_sdk::Transferred = it; } };
use raft_server::client::Txn as _;
const _: () = { fn check(it: &raft_server::client::Txn) { let raft_server::client::Txn { .. } = it; } };
const _: () = { fn check(it: raft_server::client::Txn) { let _: raft_sdk::Txn = it; } };
use raft_server::client::TxnResult as _;
const _: () = { fn check(it: &raft_server::client::TxnResult) { let raft_server::client::TxnResult { succeeded: f0, revision: f1, results: f2, .. } = it; let _: *const bool = &raw const *f0; let _: *const i64 = &raw const *f1; let _: *const std::vec::Vec<raft_server::client::OpResult> = &raw const *f2; } };
const _: () = { fn check(it: raft_server::client::TxnResult) { let _: raft_sdk::TxnResult = it; } };
use raft_server::client::TypedClient as _;
const _: () = { fn check<T>(it: &raft_server::client::TypedClient<T>) { let raft_server::client::TypedClient { .. } = it; } };
const _: () = { fn check<T>(it: raft_server::client::TypedClient<T>) { let _: raft_sdk::TypedClient<T> = it; } };
use raft_server::client::Unknown as _;
const _: () = { fn check(it: &raft_server::client::Unknown) { let raft_server::client::Unknown { after: f0, session_lost: f1, reasons: f2 } = it; let _: *const std::time::Duration = &raw const *f0; let _: *const bool = &raw const *f1; let _: *const raft_server::client::Reasons = &raw const *f2; } };
const _: () = { fn check(it: raft_server::client::Unknown) { let _: raft_sdk::Unknown = it; } };
use raft_server::client::UpgradeError as _;
const _: () = { fn check(it: &raft_server::client::UpgradeError) { use raft_server::client::UpgradeError::{Refused as _, OldLeader as _, Client as _}; match it {
    raft_server::client::UpgradeError::Refused { message: f0 } => { let _: *const std::string::String = &raw const *f0; }
    raft_server::client::UpgradeError::OldLeader { addr: f0 } => { let _: *const std::string::String = &raw const *f0; }
    raft_server::client::UpgradeError::Client(f0) => { let _: *const raft_server::client::ClientError = &raw const *f0; }
    _ => {}
} } };
const _: () = { fn check(it: raft_server::client::UpgradeError) { let _: raft_sdk::UpgradeError = it; } };
use raft_server::client::Upgraded as _;
const _: () = { fn check(it: &raft_server::client::Upgraded) { let raft_server::client::Upgraded { level: f0, level_before: f1, rules: f2, rules_before: f3, .. } = it; let _: *const u32 = &raw const *f0; let _: *const u32 = &raw const *f1; let _: *const u32 = &raw const *f2; let _: *const u32 = &raw const *f3; } };
const _: () = { fn check(it: raft_server::client::Upgraded) { let _: raft_sdk::Upgraded = it; } };
use raft_server::client::Watch as _;
const _: () = { fn check(it: &raft_server::client::Watch) { let raft_server::client::Watch { .. } = it; } };
const _: () = { fn check(it: raft_server::client::Watch) { let _: raft_sdk::Watch = it; } };
use raft_server::client::by_cluster as _;
const _: () = { fn check(a0: &[&raft_server::client::NodeIdentity]) { let _: std::vec::Vec<std::vec::Vec<usize>> = raft_server::client::by_cluster(a0); } };
use raft_server::client::connect as _;
const _: () = { async fn check(a0: impl std::iter::IntoIterator<Item = impl std::convert::Into<std::string::String>>) { let _: std::result::Result<raft_server::client::Client, raft_server::client::ClientError> = raft_server::client::connect(a0).await; } };
use raft_server::client::differences as _;
const _: () = { fn check(a0: &[raft_server::client::Member], a1: &[raft_server::client::Member]) { let _: std::vec::Vec<raft_server::client::Difference> = raft_server::client::differences(a0, a1); } };
use raft_server::client::edited as _;
const _: () = { fn check(a0: &raft_server::client::Configuration, a1: &[raft_server::client::Edit]) { let _: std::result::Result<std::vec::Vec<raft_server::client::Member>, raft_server::client::PlanError> = raft_server::client::edited(a0, a1); } };
use raft_server::client::health as _;
use raft_server::client::health::Cause as _;
const _: () = { fn check(it: &raft_server::client::health::Cause) { use raft_server::client::health::Cause::{Unknown as _, DirectoryReplaced as _, DirectoryRefused as _, NoConnection as _, ReceivesSnapshot as _}; match it {
    raft_server::client::health::Cause::Unknown => { }
    raft_server::client::health::Cause::DirectoryReplaced => { }
    raft_server::client::health::Cause::DirectoryRefused => { }
    raft_server::client::health::Cause::NoConnection => { }
    raft_server::client::health::Cause::ReceivesSnapshot => { }
    _ => {}
} } };
const _: () = { fn check(it: raft_server::client::health::Cause) { let _: raft_sdk::health::Cause = it; } };
use raft_server::client::health::Divergence as _;
const _: () = { fn check(it: &raft_server::client::health::Divergence) { let raft_server::client::health::Divergence { index: f0, one: f1, other: f2 } = it; let _: *const u64 = &raw const *f0; let _: *const (u64, u64) = &raw const *f1; let _: *const (u64, u64) = &raw const *f2; } };
const _: () = { fn check(it: raft_server::client::health::Divergence) { let _: raft_sdk::health::Divergence = it; } };
use raft_server::client::health::Problem as _;
const _: () = { fn check(it: &raft_server::client::health::Problem) { use raft_server::client::health::Problem::{NoLeader as _, NothingCommitted as _, NewDirectories as _, LostEntries as _, Unheard as _, Stuck as _, Behind as _}; match it {
    raft_server::client::health::Problem::NoLeader => { }
    raft_server::client::health::Problem::NothingCommitted { leader: f0 } => { let _: *const u64 = &raw const *f0; }
    raft_server::client::health::Problem::NewDirectories { new: f0, old: f1, last_index: f2 } => { let _: *const std::vec::Vec<u64> = &raw const *f0; let _: *const std::vec::Vec<u64> = &raw const *f1; let _: *const u64 = &raw const *f2; }
    raft_server::client::health::Problem::LostEntries { node: f0, last_index: f1, acknowledged: f2 } => { let _: *const u64 = &raw const *f0; let _: *const u64 = &raw const *f1; let _: *const u64 = &raw const *f2; }
    raft_server::client::health::Problem::Unheard { node: f0, leader: f1, silence: f2, cause: f3 } => { let _: *const u64 = &raw const *f0; let _: *const u64 = &raw const *f1; let _: *const std::time::Duration = &raw const *f2; let _: *const raft_server::client::health::Cause = &raw const *f3; }
    raft_server::client::health::Problem::Stuck { node: f0, applied: f1, committed: f2, cause: f3 } => { let _: *const u64 = &raw const *f0; let _: *const u64 = &raw const *f1; let _: *const u64 = &raw const *f2; let _: *const raft_server::client::health::Cause = &raw const *f3; }
    raft_server::client::health::Problem::Behind { node: f0, applied: f1, goal: f2, cause: f3 } => { let _: *const u64 = &raw const *f0; let _: *const u64 = &raw const *f1; let _: *const u64 = &raw const *f2; let _: *const raft_server::client::health::Cause = &raw const *f3; }
    _ => {}
} } };
const _: () = { fn check(it: raft_server::client::health::Problem) { let _: raft_sdk::health::Problem = it; } };
use raft_server::client::health::SILENCE_MAX as _;
const _: () = { fn check() { let _: std::time::Duration = raft_server::client::health::SILENCE_MAX; } };
use raft_server::client::health::StateHashes as _;
const _: () = { fn check(it: &raft_server::client::health::StateHashes) { let raft_server::client::health::StateHashes { .. } = it; } };
const _: () = { fn check(it: raft_server::client::health::StateHashes) { let _: raft_sdk::health::StateHashes = it; } };
use raft_server::client::health::behind as _;
const _: () = { fn check(a0: &raft_server::client::pb::StatusResponse, a1: u64) { let _: std::option::Option<raft_server::client::health::Problem> = raft_server::client::health::behind(a0, a1); } };
use raft_server::client::health::is_uneven as _;
const _: () = { fn check(a0: &[&raft_server::client::pb::StatusResponse]) { let _: bool = raft_server::client::health::is_uneven(a0); } };
use raft_server::client::health::leader as _;
const _: () = { fn check<'a>(a0: &[&'a raft_server::client::pb::StatusResponse]) { let _: std::option::Option<&'a raft_server::client::pb::StatusResponse> = raft_server::client::health::leader(a0); } };
use raft_server::client::health::replication_problems as _;
const _: () = { fn check(a0: &[&raft_server::client::pb::StatusResponse], a1: &[&raft_server::client::pb::StatusResponse]) { let _: std::vec::Vec<raft_server::client::health::Problem> = raft_server::client::health::replication_problems(a0, a1); } };
use raft_server::client::health::why_no_leader as _;
const _: () = { fn check(a0: &[(&raft_server::client::pb::StatusResponse, std::option::Option<&raft_server::client::NodeIdentity>)], a1: bool) { let _: std::option::Option<raft_server::client::health::Problem> = raft_server::client::health::why_no_leader(a0, a1); } };
use raft_server::client::pb as _;
use raft_server::client::pb::Acquaintance as _;
const _: () = { fn check(it: &raft_server::client::pb::Acquaintance) { let raft_server::client::pb::Acquaintance { id: f0, incarnation: f1, since: f2 } = it; let _: *const u64 = &raw const *f0; let _: *const u64 = &raw const *f1; let _: *const std::option::Option<raft_server::client::pb::LogId> = &raw const *f2; } };
const _: () = { fn check(it: raft_server::client::pb::Acquaintance) { let _: raft_api::pb::Acquaintance = it; } };
use raft_server::client::pb::Append as _;
const _: () = { fn check(it: &raft_server::client::pb::Append) { let raft_server::client::pb::Append { prev: f0, entries: f1, commit: f2, met: f3 } = it; let _: *const std::option::Option<raft_server::client::pb::LogId> = &raw const *f0; let _: *const raft_server::Bytes = &raw const *f1; let _: *const u64 = &raw const *f2; let _: *const std::vec::Vec<raft_server::client::pb::Acquaintance> = &raw const *f3; } };
const _: () = { fn check(it: raft_server::client::pb::Append) { let _: raft_api::pb::Append = it; } };
use raft_server::client::pb::AppendConflict as _;
const _: () = { fn check(it: &raft_server::client::pb::AppendConflict) { let raft_server::client::pb::AppendConflict { rejected: f0, hint: f1 } = it; let _: *const std::option::Option<raft_server::client::pb::LogId> = &raw const *f0; let _: *const std::option::Option<raft_server::client::pb::LogId> = &raw const *f1; } };
const _: () = { fn check(it: raft_server::client::pb::AppendConflict) { let _: raft_api::pb::AppendConflict = it; } };
use raft_server::client::pb::AppendMatched as _;
const _: () = { fn check(it: &raft_server::client::pb::AppendMatched) { let raft_server::client::pb::AppendMatched { index: f0 } = it; let _: *const u64 = &raw const *f0; } };
const _: () = { fn check(it: raft_server::client::pb::AppendMatched) { let _: raft_api::pb::AppendMatched = it; } };
use raft_server::client::pb::BackupRequest as _;
const _: () = { fn check(it: &raft_server::client::pb::BackupRequest) { let raft_server::client::pb::BackupRequest {  } = it; } };
const _: () = { fn check(it: raft_server::client::pb::BackupRequest) { let _: raft_api::pb::BackupRequest = it; } };
use raft_server::client::pb::BackupResponse as _;
const _: () = { fn check(it: &raft_server::client::pb::BackupResponse) { let raft_server::client::pb::BackupResponse { header: f0, size: f1, data: f2, checksum: f3 } = it; let _: *const std::option::Option<raft_server::client::pb::Header> = &raw const *f0; let _: *const u64 = &raw const *f1; let _: *const raft_server::Bytes = &raw const *f2; let _: *const std::option::Option<u32> = &raw const *f3; } };
const _: () = { fn check(it: raft_server::client::pb::BackupResponse) { let _: raft_api::pb::BackupResponse = it; } };
use raft_server::client::pb::CasRequest as _;
const _: () = { fn check(it: &raft_server::client::pb::CasRequest) { let raft_server::client::pb::CasRequest { key: f0, expected: f1, value: f2, session: f3 } = it; let _: *const raft_server::Bytes = &raw const *f0; let _: *const std::option::Option<raft_server::Bytes> = &raw const *f1; let _: *const std::option::Option<raft_server::Bytes> = &raw const *f2; let _: *const std::option::Option<raft_server::client::pb::Session> = &raw const *f3; } };
const _: () = { fn check(it: raft_server::client::pb::CasRequest) { let _: raft_api::pb::CasRequest = it; } };
use raft_server::client::pb::CasResponse as _;
const _: () = { fn check(it: &raft_server::client::pb::CasResponse) { let raft_server::client::pb::CasResponse { header: f0, swapped: f1, actual: f2 } = it; let _: *const std::option::Option<raft_server::client::pb::Header> = &raw const *f0; let _: *const bool = &raw const *f1; let _: *const std::option::Option<raft_server::Bytes> = &raw const *f2; } };
const _: () = { fn check(it: raft_server::client::pb::CasResponse) { let _: raft_api::pb::CasResponse = it; } };
use raft_server::client::pb::Consistency as _;
const _: () = { fn check(it: &raft_server::client::pb::Consistency) { use raft_server::client::pb::Consistency::{Linearizable as _, Stale as _}; match it {
    raft_server::client::pb::Consistency::Linearizable => { }
    raft_server::client::pb::Consistency::Stale => { }
} } };
const _: () = { fn check(it: raft_server::client::pb::Consistency) { let _: raft_api::pb::Consistency = it; } };
use raft_server::client::pb::Contact as _;
const _: () = { fn check(it: &raft_server::client::pb::Contact) { let raft_server::client::pb::Contact { peer: f0, client: f1, http: f2 } = it; let _: *const std::string::String = &raw const *f0; let _: *const std::string::String = &raw const *f1; let _: *const std::string::String = &raw const *f2; } };
const _: () = { fn check(it: raft_server::client::pb::Contact) { let _: raft_api::pb::Contact = it; } };
use raft_server::client::pb::DeleteRequest as _;
const _: () = { fn check(it: &raft_server::client::pb::DeleteRequest) { let raft_server::client::pb::DeleteRequest { key: f0, session: f1 } = it; let _: *const raft_server::Bytes = &raw const *f0; let _: *const std::option::Option<raft_server::client::pb::Session> = &raw const *f1; } };
const _: () = { fn check(it: raft_server::client::pb::DeleteRequest) { let _: raft_api::pb::DeleteRequest = it; } };
use raft_server::client::pb::DeleteResponse as _;
const _: () = { fn check(it: &raft_server::client::pb::DeleteResponse) { let raft_server::client::pb::DeleteResponse { header: f0, existed: f1 } = it; let _: *const std::option::Option<raft_server::client::pb::Header> = &raw const *f0; let _: *const bool = &raw const *f1; } };
const _: () = { fn check(it: raft_server::client::pb::DeleteResponse) { let _: raft_api::pb::DeleteResponse = it; } };
use raft_server::client::pb::DiskSpace as _;
const _: () = { fn check(it: &raft_server::client::pb::DiskSpace) { use raft_server::client::pb::DiskSpace::{Enough as _, Short as _, Out as _}; match it {
    raft_server::client::pb::DiskSpace::Enough => { }
    raft_server::client::pb::DiskSpace::Short => { }
    raft_server::client::pb::DiskSpace::Out => { }
} } };
const _: () = { fn check(it: raft_server::client::pb::DiskSpace) { let _: raft_api::pb::DiskSpace = it; } };
use raft_server::client::pb::FILE_DESCRIPTOR_SET as _;
const _: () = { fn check() { let _: &[u8] = raft_server::client::pb::FILE_DESCRIPTOR_SET; } };
use raft_server::client::pb::FoundRequest as _;
const _: () = { fn check(it: &raft_server::client::pb::FoundRequest) { let raft_server::client::pb::FoundRequest { incarnation: f0, empty_nodes: f1 } = it; let _: *const u64 = &raw const *f0; let _: *const std::vec::Vec<u64> = &raw const *f1; } };
const _: () = { fn check(it: raft_server::client::pb::FoundRequest) { let _: raft_api::pb::FoundRequest = it; } };
use raft_server::client::pb::FoundResponse as _;
const _: () = { fn check(it: &raft_server::client::pb::FoundResponse) { let raft_server::client::pb::FoundResponse {  } = it; } };
const _: () = { fn check(it: raft_server::client::pb::FoundResponse) { let _: raft_api::pb::FoundResponse = it; } };
use raft_server::client::pb::GetConfigurationRequest as _;
const _: () = { fn check(it: &raft_server::client::pb::GetConfigurationRequest) { let raft_server::client::pb::GetConfigurationRequest {  } = it; } };
const _: () = { fn check(it: raft_server::client::pb::GetConfigurationRequest) { let _: raft_api::pb::GetConfigurationRequest = it; } };
use raft_server::client::pb::GetConfigurationResponse as _;
const _: () = { fn check(it: &raft_server::client::pb::GetConfigurationResponse) { let raft_server::client::pb::GetConfigurationResponse { cluster: f0, members: f1, joint: f2, leader_id: f3, term: f4, node_id: f5, removed: f6 } = it; let _: *const std::string::String = &raw const *f0; let _: *const std::vec::Vec<raft_server::client::pb::Member> = &raw const *f1; let _: *const bool = &raw const *f2; let _: *const u64 = &raw const *f3; let _: *const u64 = &raw const *f4; let _: *const u64 = &raw const *f5; let _: *const bool = &raw const *f6; } };
const _: () = { fn check(it: raft_server::client::pb::GetConfigurationResponse) { let _: raft_api::pb::GetConfigurationResponse = it; } };
use raft_server::client::pb::GetDigestRequest as _;
const _: () = { fn check(it: &raft_server::client::pb::GetDigestRequest) { let raft_server::client::pb::GetDigestRequest {  } = it; } };
const _: () = { fn check(it: raft_server::client::pb::GetDigestRequest) { let _: raft_api::pb::GetDigestRequest = it; } };
use raft_server::client::pb::GetDigestResponse as _;
const _: () = { fn check(it: &raft_server::client::pb::GetDigestResponse) { let raft_server::client::pb::GetDigestResponse { applied_index: f0, state_hash: f1, digest: f2 } = it; let _: *const u64 = &raw const *f0; let _: *const u64 = &raw const *f1; let _: *const std::option::Option<u64> = &raw const *f2; } };
const _: () = { fn check(it: raft_server::client::pb::GetDigestResponse) { let _: raft_api::pb::GetDigestResponse = it; } };
use raft_server::client::pb::GetIdentityRequest as _;
const _: () = { fn check(it: &raft_server::client::pb::GetIdentityRequest) { let raft_server::client::pb::GetIdentityRequest {  } = it; } };
const _: () = { fn check(it: raft_server::client::pb::GetIdentityRequest) { let _: raft_api::pb::GetIdentityRequest = it; } };
use raft_server::client::pb::GetIdentityResponse as _;
const _: () = { fn check(it: &raft_server::client::pb::GetIdentityResponse) { let raft_server::client::pb::GetIdentityResponse { cluster: f0, cluster_id: f1, node_id: f2, incarnation: f3, process: f4, level: f5, level_max: f6, members: f7, clock_ms: f8, unmet_members: f9, runs_on_copy: f10, rules: f11, rules_max: f12, is_open: f13, rights_checksum: f14, reload_error: f15, certificate_days_left: f16 } = it; let _: *const std::string::String = &raw const *f0; let _: *const u64 = &raw const *f1; let _: *const u64 = &raw const *f2; let _: *const u64 = &raw const *f3; let _: *const u64 = &raw const *f4; let _: *const u32 = &raw const *f5; let _: *const u32 = &raw const *f6; let _: *const std::vec::Vec<raft_server::client::pb::Member> = &raw const *f7; let _: *const u64 = &raw const *f8; let _: *const std::vec::Vec<u64> = &raw const *f9; let _: *const bool = &raw const *f10; let _: *const u32 = &raw const *f11; let _: *const u32 = &raw const *f12; let _: *const bool = &raw const *f13; let _: *const std::option::Option<u32> = &raw const *f14; let _: *const std::string::String = &raw const *f15; let _: *const std::option::Option<i64> = &raw const *f16; } };
const _: () = { fn check(it: raft_server::client::pb::GetIdentityResponse) { let _: raft_api::pb::GetIdentityResponse = it; } };
use raft_server::client::pb::GetLeaderRequest as _;
const _: () = { fn check(it: &raft_server::client::pb::GetLeaderRequest) { let raft_server::client::pb::GetLeaderRequest {  } = it; } };
const _: () = { fn check(it: raft_server::client::pb::GetLeaderRequest) { let _: raft_api::pb::GetLeaderRequest = it; } };
use raft_server::client::pb::GetLeaderResponse as _;
const _: () = { fn check(it: &raft_server::client::pb::GetLeaderResponse) { let raft_server::client::pb::GetLeaderResponse { leader_id: f0, leader_addr: f1, term: f2, node_id: f3, removed: f4, member_addrs: f5, cluster: f6 } = it; let _: *const u64 = &raw const *f0; let _: *const std::string::String = &raw const *f1; let _: *const u64 = &raw const *f2; let _: *const u64 = &raw const *f3; let _: *const bool = &raw const *f4; let _: *const std::vec::Vec<std::string::String> = &raw const *f5; let _: *const std::string::String = &raw const *f6; } };
const _: () = { fn check(it: raft_server::client::pb::GetLeaderResponse) { let _: raft_api::pb::GetLeaderResponse = it; } };
use raft_server::client::pb::GetMemoryRequest as _;
const _: () = { fn check(it: &raft_server::client::pb::GetMemoryRequest) { let raft_server::client::pb::GetMemoryRequest {  } = it; } };
const _: () = { fn check(it: raft_server::client::pb::GetMemoryRequest) { let _: raft_api::pb::GetMemoryRequest = it; } };
use raft_server::client::pb::GetMemoryResponse as _;
const _: () = { fn check(it: &raft_server::client::pb::GetMemoryResponse) { let raft_server::client::pb::GetMemoryResponse { process_bytes: f0, state_bytes: f1, log_bytes: f2, snapshot_bytes: f3, request_bytes: f4, budget_bytes: f5, data_bytes: f6, quota_bytes: f7, snapshot_needs_space: f8 } = it; let _: *const u64 = &raw const *f0; let _: *const u64 = &raw const *f1; let _: *const u64 = &raw const *f2; let _: *const u64 = &raw const *f3; let _: *const u64 = &raw const *f4; let _: *const u64 = &raw const *f5; let _: *const u64 = &raw const *f6; let _: *const u64 = &raw const *f7; let _: *const bool = &raw const *f8; } };
const _: () = { fn check(it: raft_server::client::pb::GetMemoryResponse) { let _: raft_api::pb::GetMemoryResponse = it; } };
use raft_server::client::pb::GetRequest as _;
const _: () = { fn check(it: &raft_server::client::pb::GetRequest) { let raft_server::client::pb::GetRequest { key: f0, consistency: f1 } = it; let _: *const raft_server::Bytes = &raw const *f0; let _: *const i32 = &raw const *f1; } };
const _: () = { fn check(it: raft_server::client::pb::GetRequest) { let _: raft_api::pb::GetRequest = it; } };
use raft_server::client::pb::GetResponse as _;
const _: () = { fn check(it: &raft_server::client::pb::GetResponse) { let raft_server::client::pb::GetResponse { header: f0, value: f1 } = it; let _: *const std::option::Option<raft_server::client::pb::Header> = &raw const *f0; let _: *const std::option::Option<raft_server::Bytes> = &raw const *f1; } };
const _: () = { fn check(it: raft_server::client::pb::GetResponse) { let _: raft_api::pb::GetResponse = it; } };
use raft_server::client::pb::GetStopNoticeRequest as _;
const _: () = { fn check(it: &raft_server::client::pb::GetStopNoticeRequest) { let raft_server::client::pb::GetStopNoticeRequest {  } = it; } };
const _: () = { fn check(it: raft_server::client::pb::GetStopNoticeRequest) { let _: raft_api::pb::GetStopNoticeRequest = it; } };
use raft_server::client::pb::GetStopNoticeResponse as _;
const _: () = { fn check(it: &raft_server::client::pb::GetStopNoticeResponse) { let raft_server::client::pb::GetStopNoticeResponse { is_announced: f0 } = it; let _: *const bool = &raw const *f0; } };
const _: () = { fn check(it: raft_server::client::pb::GetStopNoticeResponse) { let _: raft_api::pb::GetStopNoticeResponse = it; } };
use raft_server::client::pb::Header as _;
const _: () = { fn check(it: &raft_server::client::pb::Header) { let raft_server::client::pb::Header { success: f0, refusal: f1, message: f2, leader_id: f3, leader_addr: f4, term: f5, index: f6, node_id: f7, members_as_of: f8 } = it; let _: *const bool = &raw const *f0; let _: *const i32 = &raw const *f1; let _: *const std::string::String = &raw const *f2; let _: *const u64 = &raw const *f3; let _: *const std::string::String = &raw const *f4; let _: *const u64 = &raw const *f5; let _: *const u64 = &raw const *f6; let _: *const u64 = &raw const *f7; let _: *const u64 = &raw const *f8; } };
const _: () = { fn check(it: raft_server::client::pb::Header) { let _: raft_api::pb::Header = it; } };
use raft_server::client::pb::Heartbeat as _;
const _: () = { fn check(it: &raft_server::client::pb::Heartbeat) { let raft_server::client::pb::Heartbeat { round: f0, commit: f1, met: f2 } = it; let _: *const u64 = &raw const *f0; let _: *const u64 = &raw const *f1; let _: *const std::vec::Vec<raft_server::client::pb::Acquaintance> = &raw const *f2; } };
const _: () = { fn check(it: raft_server::client::pb::Heartbeat) { let _: raft_api::pb::Heartbeat = it; } };
use raft_server::client::pb::HeartbeatReply as _;
const _: () = { fn check(it: &raft_server::client::pb::HeartbeatReply) { let raft_server::client::pb::HeartbeatReply { round: f0, received: f1, matched: f2, slow: f3, founder: f4 } = it; let _: *const u64 = &raw const *f0; let _: *const u64 = &raw const *f1; let _: *const u64 = &raw const *f2; let _: *const bool = &raw const *f3; let _: *const bool = &raw const *f4; } };
const _: () = { fn check(it: raft_server::client::pb::HeartbeatReply) { let _: raft_api::pb::HeartbeatReply = it; } };
use raft_server::client::pb::KeyValue as _;
const _: () = { fn check(it: &raft_server::client::pb::KeyValue) { let raft_server::client::pb::KeyValue { key: f0, value: f1 } = it; let _: *const raft_server::Bytes = &raw const *f0; let _: *const raft_server::Bytes = &raw const *f1; } };
const _: () = { fn check(it: raft_server::client::pb::KeyValue) { let _: raft_api::pb::KeyValue = it; } };
use raft_server::client::pb::LogId as _;
const _: () = { fn check(it: &raft_server::client::pb::LogId) { let raft_server::client::pb::LogId { term: f0, index: f1 } = it; let _: *const u64 = &raw const *f0; let _: *const u64 = &raw const *f1; } };
const _: () = { fn check(it: raft_server::client::pb::LogId) { let _: raft_api::pb::LogId = it; } };
use raft_server::client::pb::Member as _;
const _: () = { fn check(it: &raft_server::client::pb::Member) { let raft_server::client::pb::Member { id: f0, peer_addr: f1, client_addr: f2, role: f3, http_addr: f4 } = it; let _: *const u64 = &raw const *f0; let _: *const std::string::String = &raw const *f1; let _: *const std::string::String = &raw const *f2; let _: *const i32 = &raw const *f3; let _: *const std::string::String = &raw const *f4; } };
const _: () = { fn check(it: raft_server::client::pb::Member) { let _: raft_api::pb::Member = it; } };
use raft_server::client::pb::MemberRole as _;
const _: () = { fn check(it: &raft_server::client::pb::MemberRole) { use raft_server::client::pb::MemberRole::{Voter as _, Learner as _, Outgoing as _}; match it {
    raft_server::client::pb::MemberRole::Voter => { }
    raft_server::client::pb::MemberRole::Learner => { }
    raft_server::client::pb::MemberRole::Outgoing => { }
} } };
const _: () = { fn check(it: raft_server::client::pb::MemberRole) { let _: raft_api::pb::MemberRole = it; } };
use raft_server::client::pb::OpenSessionRequest as _;
const _: () = { fn check(it: &raft_server::client::pb::OpenSessionRequest) { let raft_server::client::pb::OpenSessionRequest {  } = it; } };
const _: () = { fn check(it: raft_server::client::pb::OpenSessionRequest) { let _: raft_api::pb::OpenSessionRequest = it; } };
use raft_server::client::pb::OpenSessionResponse as _;
const _: () = { fn check(it: &raft_server::client::pb::OpenSessionResponse) { let raft_server::client::pb::OpenSessionResponse { header: f0, session_id: f1 } = it; let _: *const std::option::Option<raft_server::client::pb::Header> = &raw const *f0; let _: *const u64 = &raw const *f1; } };
const _: () = { fn check(it: raft_server::client::pb::OpenSessionResponse) { let _: raft_api::pb::OpenSessionResponse = it; } };
use raft_server::client::pb::PeerFrame as _;
const _: () = { fn check(it: &raft_server::client::pb::PeerFrame) { let raft_server::client::pb::PeerFrame { cluster: f0, from: f1, to: f2, incarnation: f3, messages: f4, contact: f5 } = it; let _: *const u64 = &raw const *f0; let _: *const u64 = &raw const *f1; let _: *const u64 = &raw const *f2; let _: *const u64 = &raw const *f3; let _: *const std::vec::Vec<raft_server::client::pb::PeerMessage> = &raw const *f4; let _: *const std::option::Option<raft_server::client::pb::Contact> = &raw const *f5; } };
const _: () = { fn check(it: raft_server::client::pb::PeerFrame) { let _: raft_api::pb::PeerFrame = it; } };
use raft_server::client::pb::PeerMessage as _;
const _: () = { fn check(it: &raft_server::client::pb::PeerMessage) { let raft_server::client::pb::PeerMessage { term: f0, body: f1 } = it; let _: *const u64 = &raw const *f0; let _: *const std::option::Option<raft_server::client::pb::peer_message::Body> = &raw const *f1; } };
const _: () = { fn check(it: raft_server::client::pb::PeerMessage) { let _: raft_api::pb::PeerMessage = it; } };
use raft_server::client::pb::PeerNotice as _;
const _: () = { fn check(it: &raft_server::client::pb::PeerNotice) { let raft_server::client::pb::PeerNotice { cluster: f0, node_id: f1, incarnation: f2, refusal: f3 } = it; let _: *const u64 = &raw const *f0; let _: *const u64 = &raw const *f1; let _: *const u64 = &raw const *f2; let _: *const std::string::String = &raw const *f3; } };
const _: () = { fn check(it: raft_server::client::pb::PeerNotice) { let _: raft_api::pb::PeerNotice = it; } };
use raft_server::client::pb::PeerProcess as _;
const _: () = { fn check(it: &raft_server::client::pb::PeerProcess) { let raft_server::client::pb::PeerProcess { process: f0, level: f1, cluster_id: f2, in_use_at: f3, rules: f4 } = it; let _: *const u64 = &raw const *f0; let _: *const u32 = &raw const *f1; let _: *const u64 = &raw const *f2; let _: *const std::string::String = &raw const *f3; let _: *const u32 = &raw const *f4; } };
const _: () = { fn check(it: raft_server::client::pb::PeerProcess) { let _: raft_api::pb::PeerProcess = it; } };
use raft_server::client::pb::PeerStatus as _;
const _: () = { fn check(it: &raft_server::client::pb::PeerStatus) { let raft_server::client::pb::PeerStatus { id: f0, match_index: f1, next_index: f2, state: f3, heard_ms: f4 } = it; let _: *const u64 = &raw const *f0; let _: *const u64 = &raw const *f1; let _: *const u64 = &raw const *f2; let _: *const std::string::String = &raw const *f3; let _: *const u64 = &raw const *f4; } };
const _: () = { fn check(it: raft_server::client::pb::PeerStatus) { let _: raft_api::pb::PeerStatus = it; } };
use raft_server::client::pb::PreVote as _;
const _: () = { fn check(it: &raft_server::client::pb::PreVote) { let raft_server::client::pb::PreVote { last: f0, since: f1, yours: f2 } = it; let _: *const std::option::Option<raft_server::client::pb::LogId> = &raw const *f0; let _: *const std::option::Option<raft_server::client::pb::LogId> = &raw const *f1; let _: *const std::option::Option<raft_server::client::pb::LogId> = &raw const *f2; } };
const _: () = { fn check(it: raft_server::client::pb::PreVote) { let _: raft_api::pb::PreVote = it; } };
use raft_server::client::pb::ProposeRequest as _;
const _: () = { fn check(it: &raft_server::client::pb::ProposeRequest) { let raft_server::client::pb::ProposeRequest { data: f0, session: f1 } = it; let _: *const raft_server::Bytes = &raw const *f0; let _: *const std::option::Option<raft_server::client::pb::Session> = &raw const *f1; } };
const _: () = { fn check(it: raft_server::client::pb::ProposeRequest) { let _: raft_api::pb::ProposeRequest = it; } };
use raft_server::client::pb::ProposeResponse as _;
const _: () = { fn check(it: &raft_server::client::pb::ProposeResponse) { let raft_server::client::pb::ProposeResponse { success: f0, leader_id: f1, leader_addr: f2, term: f3, index: f4, result: f5, refusal: f6, message: f7, duplicate: f8, node_id: f9, members_as_of: f10 } = it; let _: *const bool = &raw const *f0; let _: *const u64 = &raw const *f1; let _: *const std::string::String = &raw const *f2; let _: *const u64 = &raw const *f3; let _: *const u64 = &raw const *f4; let _: *const raft_server::Bytes = &raw const *f5; let _: *const i32 = &raw const *f6; let _: *const std::string::String = &raw const *f7; let _: *const bool = &raw const *f8; let _: *const u64 = &raw const *f9; let _: *const u64 = &raw const *f10; } };
const _: () = { fn check(it: raft_server::client::pb::ProposeResponse) { let _: raft_api::pb::ProposeResponse = it; } };
use raft_server::client::pb::PutRequest as _;
const _: () = { fn check(it: &raft_server::client::pb::PutRequest) { let raft_server::client::pb::PutRequest { key: f0, value: f1, session: f2 } = it; let _: *const raft_server::Bytes = &raw const *f0; let _: *const raft_server::Bytes = &raw const *f1; let _: *const std::option::Option<raft_server::client::pb::Session> = &raw const *f2; } };
const _: () = { fn check(it: raft_server::client::pb::PutRequest) { let _: raft_api::pb::PutRequest = it; } };
use raft_server::client::pb::PutResponse as _;
const _: () = { fn check(it: &raft_server::client::pb::PutResponse) { let raft_server::client::pb::PutResponse { header: f0, replaced: f1 } = it; let _: *const std::option::Option<raft_server::client::pb::Header> = &raw const *f0; let _: *const bool = &raw const *f1; } };
const _: () = { fn check(it: raft_server::client::pb::PutResponse) { let _: raft_api::pb::PutResponse = it; } };
use raft_server::client::pb::QueryRequest as _;
const _: () = { fn check(it: &raft_server::client::pb::QueryRequest) { let raft_server::client::pb::QueryRequest { data: f0, consistency: f1 } = it; let _: *const raft_server::Bytes = &raw const *f0; let _: *const i32 = &raw const *f1; } };
const _: () = { fn check(it: raft_server::client::pb::QueryRequest) { let _: raft_api::pb::QueryRequest = it; } };
use raft_server::client::pb::QueryResponse as _;
const _: () = { fn check(it: &raft_server::client::pb::QueryResponse) { let raft_server::client::pb::QueryResponse { header: f0, result: f1 } = it; let _: *const std::option::Option<raft_server::client::pb::Header> = &raw const *f0; let _: *const raft_server::Bytes = &raw const *f1; } };
const _: () = { fn check(it: raft_server::client::pb::QueryResponse) { let _: raft_api::pb::QueryResponse = it; } };
use raft_server::client::pb::RangeRequest as _;
const _: () = { fn check(it: &raft_server::client::pb::RangeRequest) { let raft_server::client::pb::RangeRequest { start: f0, end: f1, limit: f2, consistency: f3 } = it; let _: *const raft_server::Bytes = &raw const *f0; let _: *const raft_server::Bytes = &raw const *f1; let _: *const u32 = &raw const *f2; let _: *const i32 = &raw const *f3; } };
const _: () = { fn check(it: raft_server::client::pb::RangeRequest) { let _: raft_api::pb::RangeRequest = it; } };
use raft_server::client::pb::RangeResponse as _;
const _: () = { fn check(it: &raft_server::client::pb::RangeResponse) { let raft_server::client::pb::RangeResponse { header: f0, pairs: f1, more: f2 } = it; let _: *const std::option::Option<raft_server::client::pb::Header> = &raw const *f0; let _: *const std::vec::Vec<raft_server::client::pb::KeyValue> = &raw const *f1; let _: *const bool = &raw const *f2; } };
const _: () = { fn check(it: raft_server::client::pb::RangeResponse) { let _: raft_api::pb::RangeResponse = it; } };
use raft_server::client::pb::ReadId as _;
const _: () = { fn check(it: &raft_server::client::pb::ReadId) { let raft_server::client::pb::ReadId { start: f0, number: f1 } = it; let _: *const u64 = &raw const *f0; let _: *const u64 = &raw const *f1; } };
const _: () = { fn check(it: raft_server::client::pb::ReadId) { let _: raft_api::pb::ReadId = it; } };
use raft_server::client::pb::ReadIndex as _;
const _: () = { fn check(it: &raft_server::client::pb::ReadIndex) { let raft_server::client::pb::ReadIndex { id: f0 } = it; let _: *const std::option::Option<raft_server::client::pb::ReadId> = &raw const *f0; } };
const _: () = { fn check(it: raft_server::client::pb::ReadIndex) { let _: raft_api::pb::ReadIndex = it; } };
use raft_server::client::pb::ReadIndexReply as _;
const _: () = { fn check(it: &raft_server::client::pb::ReadIndexReply) { let raft_server::client::pb::ReadIndexReply { id: f0, index: f1 } = it; let _: *const std::option::Option<raft_server::client::pb::ReadId> = &raw const *f0; let _: *const u64 = &raw const *f1; } };
const _: () = { fn check(it: raft_server::client::pb::ReadIndexReply) { let _: raft_api::pb::ReadIndexReply = it; } };
use raft_server::client::pb::Refusal as _;
const _: () = { fn check(it: &raft_server::client::pb::Refusal) { use raft_server::client::pb::Refusal::{None as _, NotLeader as _, Overloaded as _, OutcomeUnknown as _, SessionUnknown as _, SessionStale as _, TooLarge as _, Invalid as _, Stopping as _, DiskFull as _, Transferring as _, MembershipSenseless as _, MembershipTooEarly as _, MembershipInProgress as _, MembershipChanged as _, MembershipUnreachable as _, MembershipBehind as _, Transfer as _, MembershipTooMany as _, Removed as _}; match it {
    raft_server::client::pb::Refusal::None => { }
    raft_server::client::pb::Refusal::NotLeader => { }
    raft_server::client::pb::Refusal::Overloaded => { }
    raft_server::client::pb::Refusal::OutcomeUnknown => { }
    raft_server::client::pb::Refusal::SessionUnknown => { }
    raft_server::client::pb::Refusal::SessionStale => { }
    raft_server::client::pb::Refusal::TooLarge => { }
    raft_server::client::pb::Refusal::Invalid => { }
    raft_server::client::pb::Refusal::Stopping => { }
    raft_server::client::pb::Refusal::DiskFull => { }
    raft_server::client::pb::Refusal::Transferring => { }
    raft_server::client::pb::Refusal::MembershipSenseless => { }
    raft_server::client::pb::Refusal::MembershipTooEarly => { }
    raft_server::client::pb::Refusal::MembershipInProgress => { }
    raft_server::client::pb::Refusal::MembershipChanged => { }
    raft_server::client::pb::Refusal::MembershipUnreachable => { }
    raft_server::client::pb::Refusal::MembershipBehind => { }
    raft_server::client::pb::Refusal::Transfer => { }
    raft_server::client::pb::Refusal::MembershipTooMany => { }
    raft_server::client::pb::Refusal::Removed => { }
} } };
const _: () = { fn check(it: raft_server::client::pb::Refusal) { let _: raft_api::pb::Refusal = it; } };
use raft_server::client::pb::Removed as _;
const _: () = { fn check(it: &raft_server::client::pb::Removed) { let raft_server::client::pb::Removed { as_of: f0 } = it; let _: *const std::option::Option<raft_server::client::pb::LogId> = &raw const *f0; } };
const _: () = { fn check(it: raft_server::client::pb::Removed) { let _: raft_api::pb::Removed = it; } };
use raft_server::client::pb::Role as _;
const _: () = { fn check(it: &raft_server::client::pb::Role) { use raft_server::client::pb::Role::{Follower as _, PreCandidate as _, Candidate as _, Leader as _, Learner as _}; match it {
    raft_server::client::pb::Role::Follower => { }
    raft_server::client::pb::Role::PreCandidate => { }
    raft_server::client::pb::Role::Candidate => { }
    raft_server::client::pb::Role::Leader => { }
    raft_server::client::pb::Role::Learner => { }
} } };
const _: () = { fn check(it: raft_server::client::pb::Role) { let _: raft_api::pb::Role = it; } };
use raft_server::client::pb::Session as _;
const _: () = { fn check(it: &raft_server::client::pb::Session) { let raft_server::client::pb::Session { id: f0, sequence: f1, first_outstanding: f2 } = it; let _: *const u64 = &raw const *f0; let _: *const u64 = &raw const *f1; let _: *const u64 = &raw const *f2; } };
const _: () = { fn check(it: raft_server::client::pb::Session) { let _: raft_api::pb::Session = it; } };
use raft_server::client::pb::SetConfigurationRequest as _;
const _: () = { fn check(it: &raft_server::client::pb::SetConfigurationRequest) { let raft_server::client::pb::SetConfigurationRequest { members: f0, expected: f1, force: f2 } = it; let _: *const std::vec::Vec<raft_server::client::pb::Member> = &raw const *f0; let _: *const std::vec::Vec<raft_server::client::pb::Member> = &raw const *f1; let _: *const bool = &raw const *f2; } };
const _: () = { fn check(it: raft_server::client::pb::SetConfigurationRequest) { let _: raft_api::pb::SetConfigurationRequest = it; } };
use raft_server::client::pb::SetConfigurationResponse as _;
const _: () = { fn check(it: &raft_server::client::pb::SetConfigurationResponse) { let raft_server::client::pb::SetConfigurationResponse { header: f0, members: f1, joint: f2 } = it; let _: *const std::option::Option<raft_server::client::pb::Header> = &raw const *f0; let _: *const std::vec::Vec<raft_server::client::pb::Member> = &raw const *f1; let _: *const bool = &raw const *f2; } };
const _: () = { fn check(it: raft_server::client::pb::SetConfigurationResponse) { let _: raft_api::pb::SetConfigurationResponse = it; } };
use raft_server::client::pb::SetStopNoticeRequest as _;
const _: () = { fn check(it: &raft_server::client::pb::SetStopNoticeRequest) { let raft_server::client::pb::SetStopNoticeRequest { is_announced: f0 } = it; let _: *const bool = &raw const *f0; } };
const _: () = { fn check(it: raft_server::client::pb::SetStopNoticeRequest) { let _: raft_api::pb::SetStopNoticeRequest = it; } };
use raft_server::client::pb::SetStopNoticeResponse as _;
const _: () = { fn check(it: &raft_server::client::pb::SetStopNoticeResponse) { let raft_server::client::pb::SetStopNoticeResponse {  } = it; } };
const _: () = { fn check(it: raft_server::client::pb::SetStopNoticeResponse) { let _: raft_api::pb::SetStopNoticeResponse = it; } };
use raft_server::client::pb::SnapshotChunk as _;
const _: () = { fn check(it: &raft_server::client::pb::SnapshotChunk) { let raft_server::client::pb::SnapshotChunk { meta: f0, offset: f1, data: f2, checksum: f3, met: f4 } = it; let _: *const std::option::Option<raft_server::client::pb::SnapshotMeta> = &raw const *f0; let _: *const u64 = &raw const *f1; let _: *const raft_server::Bytes = &raw const *f2; let _: *const u32 = &raw const *f3; let _: *const std::vec::Vec<raft_server::client::pb::Acquaintance> = &raw const *f4; } };
const _: () = { fn check(it: raft_server::client::pb::SnapshotChunk) { let _: raft_api::pb::SnapshotChunk = it; } };
use raft_server::client::pb::SnapshotMeta as _;
const _: () = { fn check(it: &raft_server::client::pb::SnapshotMeta) { let raft_server::client::pb::SnapshotMeta { last: f0, membership: f1, size: f2, checksum: f3 } = it; let _: *const std::option::Option<raft_server::client::pb::LogId> = &raw const *f0; let _: *const raft_server::Bytes = &raw const *f1; let _: *const u64 = &raw const *f2; let _: *const u32 = &raw const *f3; } };
const _: () = { fn check(it: raft_server::client::pb::SnapshotMeta) { let _: raft_api::pb::SnapshotMeta = it; } };
use raft_server::client::pb::SnapshotReply as _;
const _: () = { fn check(it: &raft_server::client::pb::SnapshotReply) { let raft_server::client::pb::SnapshotReply { last: f0, next_offset: f1, installed: f2 } = it; let _: *const std::option::Option<raft_server::client::pb::LogId> = &raw const *f0; let _: *const u64 = &raw const *f1; let _: *const bool = &raw const *f2; } };
const _: () = { fn check(it: raft_server::client::pb::SnapshotReply) { let _: raft_api::pb::SnapshotReply = it; } };
use raft_server::client::pb::Stage as _;
const _: () = { fn check(it: &raft_server::client::pb::Stage) { let raft_server::client::pb::Stage { name: f0, count: f1, histogram: f2 } = it; let _: *const std::string::String = &raw const *f0; let _: *const u64 = &raw const *f1; let _: *const raft_server::Bytes = &raw const *f2; } };
const _: () = { fn check(it: raft_server::client::pb::Stage) { let _: raft_api::pb::Stage = it; } };
use raft_server::client::pb::StatusRequest as _;
const _: () = { fn check(it: &raft_server::client::pb::StatusRequest) { let raft_server::client::pb::StatusRequest { stages: f0 } = it; let _: *const bool = &raw const *f0; } };
const _: () = { fn check(it: raft_server::client::pb::StatusRequest) { let _: raft_api::pb::StatusRequest = it; } };
use raft_server::client::pb::StatusResponse as _;
const _: () = { fn check(it: &raft_server::client::pb::StatusResponse) { let raft_server::client::pb::StatusResponse { node_id: f0, cluster: f1, role: f2, term: f3, leader_id: f4, leader_addr: f5, first_index: f6, last_index: f7, durable_index: f8, commit_index: f9, applied_index: f10, snapshot_index: f11, state_hash: f12, peers: f13, sessions: f14, duplicates: f15, pid: f16, uptime_ms: f17, version: f18, debug_build: f19, incarnation: f20, data_dir: f21, entries_persisted: f22, syncs: f23, keys: f24, campaigns_timeout: f25, campaigns_leader_lost: f26, campaigns_transfer: f27, messages_dropped: f28, removed: f29, disk_slow: f30, snapshot_bytes_received: f31, disk_space: f32, stages: f33 } = it; let _: *const u64 = &raw const *f0; let _: *const std::string::String = &raw const *f1; let _: *const i32 = &raw const *f2; let _: *const u64 = &raw const *f3; let _: *const u64 = &raw const *f4; let _: *const std::string::String = &raw const *f5; let _: *const u64 = &raw const *f6; let _: *const u64 = &raw const *f7; let _: *const u64 = &raw const *f8; let _: *const u64 = &raw const *f9; let _: *const u64 = &raw const *f10; let _: *const u64 = &raw const *f11; let _: *const u64 = &raw const *f12; let _: *const std::vec::Vec<raft_server::client::pb::PeerStatus> = &raw const *f13; let _: *const u64 = &raw const *f14; let _: *const u64 = &raw const *f15; let _: *const u64 = &raw const *f16; let _: *const u64 = &raw const *f17; let _: *const std::string::String = &raw const *f18; let _: *const bool = &raw const *f19; let _: *const u64 = &raw const *f20; let _: *const std::string::String = &raw const *f21; let _: *const u64 = &raw const *f22; let _: *const u64 = &raw const *f23; let _: *const u64 = &raw const *f24; let _: *const u64 = &raw const *f25; let _: *const u64 = &raw const *f26; let _: *const u64 = &raw const *f27; let _: *const u64 = &raw const *f28; let _: *const bool = &raw const *f29; let _: *const bool = &raw const *f30; let _: *const u64 = &raw const *f31; let _: *const i32 = &raw const *f32; let _: *const std::vec::Vec<raft_server::client::pb::Stage> = &raw const *f33; } };
const _: () = { fn check(it: raft_server::client::pb::StatusResponse) { let _: raft_api::pb::StatusResponse = it; } };
use raft_server::client::pb::Stranger as _;
const _: () = { fn check(it: &raft_server::client::pb::Stranger) { let raft_server::client::pb::Stranger { known: f0 } = it; let _: *const u64 = &raw const *f0; } };
const _: () = { fn check(it: raft_server::client::pb::Stranger) { let _: raft_api::pb::Stranger = it; } };
use raft_server::client::pb::TimeoutNow as _;
const _: () = { fn check(it: &raft_server::client::pb::TimeoutNow) { let raft_server::client::pb::TimeoutNow {  } = it; } };
const _: () = { fn check(it: raft_server::client::pb::TimeoutNow) { let _: raft_api::pb::TimeoutNow = it; } };
use raft_server::client::pb::TransferLeadershipRequest as _;
const _: () = { fn check(it: &raft_server::client::pb::TransferLeadershipRequest) { let raft_server::client::pb::TransferLeadershipRequest { to: f0 } = it; let _: *const u64 = &raw const *f0; } };
const _: () = { fn check(it: raft_server::client::pb::TransferLeadershipRequest) { let _: raft_api::pb::TransferLeadershipRequest = it; } };
use raft_server::client::pb::TransferLeadershipResponse as _;
const _: () = { fn check(it: &raft_server::client::pb::TransferLeadershipResponse) { let raft_server::client::pb::TransferLeadershipResponse { header: f0 } = it; let _: *const std::option::Option<raft_server::client::pb::Header> = &raw const *f0; } };
const _: () = { fn check(it: raft_server::client::pb::TransferLeadershipResponse) { let _: raft_api::pb::TransferLeadershipResponse = it; } };
use raft_server::client::pb::UpgradeRequest as _;
const _: () = { fn check(it: &raft_server::client::pb::UpgradeRequest) { let raft_server::client::pb::UpgradeRequest {  } = it; } };
const _: () = { fn check(it: raft_server::client::pb::UpgradeRequest) { let _: raft_api::pb::UpgradeRequest = it; } };
use raft_server::client::pb::UpgradeResponse as _;
const _: () = { fn check(it: &raft_server::client::pb::UpgradeResponse) { let raft_server::client::pb::UpgradeResponse { header: f0, level: f1, level_before: f2, rules: f3, rules_before: f4 } = it; let _: *const std::option::Option<raft_server::client::pb::Header> = &raw const *f0; let _: *const u32 = &raw const *f1; let _: *const u32 = &raw const *f2; let _: *const u32 = &raw const *f3; let _: *const u32 = &raw const *f4; } };
const _: () = { fn check(it: raft_server::client::pb::UpgradeResponse) { let _: raft_api::pb::UpgradeResponse = it; } };
use raft_server::client::pb::Vote as _;
const _: () = { fn check(it: &raft_server::client::pb::Vote) { let raft_server::client::pb::Vote { last: f0, handed_over: f1, since: f2, yours: f3 } = it; let _: *const std::option::Option<raft_server::client::pb::LogId> = &raw const *f0; let _: *const bool = &raw const *f1; let _: *const std::option::Option<raft_server::client::pb::LogId> = &raw const *f2; let _: *const std::option::Option<raft_server::client::pb::LogId> = &raw const *f3; } };
const _: () = { fn check(it: raft_server::client::pb::Vote) { let _: raft_api::pb::Vote = it; } };
use raft_server::client::pb::VoteReply as _;
const _: () = { fn check(it: &raft_server::client::pb::VoteReply) { let raft_server::client::pb::VoteReply { granted: f0, asked: f1 } = it; let _: *const bool = &raw const *f0; let _: *const u64 = &raw const *f1; } };
const _: () = { fn check(it: raft_server::client::pb::VoteReply) { let _: raft_api::pb::VoteReply = it; } };
use raft_server::client::pb::cluster_rpc_client as _;
use raft_server::client::pb::cluster_rpc_client::ClusterRpcClient as _;
const _: () = { fn check<T>(it: &raft_server::client::pb::cluster_rpc_client::ClusterRpcClient<T>) { let raft_server::client::pb::cluster_rpc_client::ClusterRpcClient { .. } = it; } };
const _: () = { fn check<T>(it: raft_server::client::pb::cluster_rpc_client::ClusterRpcClient<T>) { let _: raft_api::pb::cluster_rpc_client::ClusterRpcClient<T> = it; } };
use raft_server::client::pb::cluster_rpc_server as _;
use raft_server::client::pb::cluster_rpc_server::ClusterRpc as _;
use raft_server::client::pb::cluster_rpc_server::ClusterRpcServer as _;
const _: () = { fn check<T>(it: &raft_server::client::pb::cluster_rpc_server::ClusterRpcServer<T>) { let raft_server::client::pb::cluster_rpc_server::ClusterRpcServer { .. } = it; } };
const _: () = { fn check<T>(it: raft_server::client::pb::cluster_rpc_server::ClusterRpcServer<T>) { let _: raft_api::pb::cluster_rpc_server::ClusterRpcServer<T> = it; } };
use raft_server::client::pb::cluster_rpc_server::SERVICE_NAME as _;
const _: () = { fn check() { let _: &str = raft_server::client::pb::cluster_rpc_server::SERVICE_NAME; } };
use raft_server::client::pb::etcd as _;
use raft_server::client::pb::etcd::Compare as _;
const _: () = { fn check(it: &raft_server::client::pb::etcd::Compare) { let raft_server::client::pb::etcd::Compare { result: f0, target: f1, key: f2, target_union: f3 } = it; let _: *const i32 = &raw const *f0; let _: *const i32 = &raw const *f1; let _: *const raft_server::Bytes = &raw const *f2; let _: *const std::option::Option<raft_server::client::pb::etcd::compare::TargetUnion> = &raw const *f3; } };
const _: () = { fn check(it: raft_server::client::pb::etcd::Compare) { let _: raft_api::pb::etcd::Compare = it; } };
use raft_server::client::pb::etcd::HashKvRequest as _;
const _: () = { fn check(it: &raft_server::client::pb::etcd::HashKvRequest) { let raft_server::client::pb::etcd::HashKvRequest { revision: f0 } = it; let _: *const i64 = &raw const *f0; } };
const _: () = { fn check(it: raft_server::client::pb::etcd::HashKvRequest) { let _: raft_api::pb::etcd::HashKvRequest = it; } };
use raft_server::client::pb::etcd::HashKvResponse as _;
const _: () = { fn check(it: &raft_server::client::pb::etcd::HashKvResponse) { let raft_server::client::pb::etcd::HashKvResponse { header: f0, hash: f1, compact_revision: f2 } = it; let _: *const std::option::Option<raft_server::client::pb::etcd::ResponseHeader> = &raw const *f0; let _: *const u32 = &raw const *f1; let _: *const i64 = &raw const *f2; } };
const _: () = { fn check(it: raft_server::client::pb::etcd::HashKvResponse) { let _: raft_api::pb::etcd::HashKvResponse = it; } };
use raft_server::client::pb::etcd::KeyValue as _;
const _: () = { fn check(it: &raft_server::client::pb::etcd::KeyValue) { let raft_server::client::pb::etcd::KeyValue { key: f0, value: f1 } = it; let _: *const raft_server::Bytes = &raw const *f0; let _: *const raft_server::Bytes = &raw const *f1; } };
const _: () = { fn check(it: raft_server::client::pb::etcd::KeyValue) { let _: raft_api::pb::etcd::KeyValue = it; } };
use raft_server::client::pb::etcd::Member as _;
const _: () = { fn check(it: &raft_server::client::pb::etcd::Member) { let raft_server::client::pb::etcd::Member { id: f0, name: f1 } = it; let _: *const u64 = &raw const *f0; let _: *const std::string::String = &raw const *f1; } };
const _: () = { fn check(it: raft_server::client::pb::etcd::Member) { let _: raft_api::pb::etcd::Member = it; } };
use raft_server::client::pb::etcd::MemberListRequest as _;
const _: () = { fn check(it: &raft_server::client::pb::etcd::MemberListRequest) { let raft_server::client::pb::etcd::MemberListRequest {  } = it; } };
const _: () = { fn check(it: raft_server::client::pb::etcd::MemberListRequest) { let _: raft_api::pb::etcd::MemberListRequest = it; } };
use raft_server::client::pb::etcd::MemberListResponse as _;
const _: () = { fn check(it: &raft_server::client::pb::etcd::MemberListResponse) { let raft_server::client::pb::etcd::MemberListResponse { members: f0 } = it; let _: *const std::vec::Vec<raft_server::client::pb::etcd::Member> = &raw const *f0; } };
const _: () = { fn check(it: raft_server::client::pb::etcd::MemberListResponse) { let _: raft_api::pb::etcd::MemberListResponse = it; } };
use raft_server::client::pb::etcd::PutRequest as _;
const _: () = { fn check(it: &raft_server::client::pb::etcd::PutRequest) { let raft_server::client::pb::etcd::PutRequest { key: f0, value: f1 } = it; let _: *const raft_server::Bytes = &raw const *f0; let _: *const raft_server::Bytes = &raw const *f1; } };
const _: () = { fn check(it: raft_server::client::pb::etcd::PutRequest) { let _: raft_api::pb::etcd::PutRequest = it; } };
use raft_server::client::pb::etcd::PutResponse as _;
const _: () = { fn check(it: &raft_server::client::pb::etcd::PutResponse) { let raft_server::client::pb::etcd::PutResponse { header: f0 } = it; let _: *const std::option::Option<raft_server::client::pb::etcd::ResponseHeader> = &raw const *f0; } };
const _: () = { fn check(it: raft_server::client::pb::etcd::PutResponse) { let _: raft_api::pb::etcd::PutResponse = it; } };
use raft_server::client::pb::etcd::RangeRequest as _;
const _: () = { fn check(it: &raft_server::client::pb::etcd::RangeRequest) { let raft_server::client::pb::etcd::RangeRequest { key: f0, serializable: f1 } = it; let _: *const raft_server::Bytes = &raw const *f0; let _: *const bool = &raw const *f1; } };
const _: () = { fn check(it: raft_server::client::pb::etcd::RangeRequest) { let _: raft_api::pb::etcd::RangeRequest = it; } };
use raft_server::client::pb::etcd::RangeResponse as _;
const _: () = { fn check(it: &raft_server::client::pb::etcd::RangeResponse) { let raft_server::client::pb::etcd::RangeResponse { header: f0, kvs: f1 } = it; let _: *const std::option::Option<raft_server::client::pb::etcd::ResponseHeader> = &raw const *f0; let _: *const std::vec::Vec<raft_server::client::pb::etcd::KeyValue> = &raw const *f1; } };
const _: () = { fn check(it: raft_server::client::pb::etcd::RangeResponse) { let _: raft_api::pb::etcd::RangeResponse = it; } };
use raft_server::client::pb::etcd::RequestOp as _;
const _: () = { fn check(it: &raft_server::client::pb::etcd::RequestOp) { let raft_server::client::pb::etcd::RequestOp { request: f0 } = it; let _: *const std::option::Option<raft_server::client::pb::etcd::request_op::Request> = &raw const *f0; } };
const _: () = { fn check(it: raft_server::client::pb::etcd::RequestOp) { let _: raft_api::pb::etcd::RequestOp = it; } };
use raft_server::client::pb::etcd::ResponseHeader as _;
const _: () = { fn check(it: &raft_server::client::pb::etcd::ResponseHeader) { let raft_server::client::pb::etcd::ResponseHeader { cluster_id: f0, member_id: f1, revision: f2, raft_term: f3 } = it; let _: *const u64 = &raw const *f0; let _: *const u64 = &raw const *f1; let _: *const i64 = &raw const *f2; let _: *const u64 = &raw const *f3; } };
const _: () = { fn check(it: raft_server::client::pb::etcd::ResponseHeader) { let _: raft_api::pb::etcd::ResponseHeader = it; } };
use raft_server::client::pb::etcd::ResponseOp as _;
const _: () = { fn check(it: &raft_server::client::pb::etcd::ResponseOp) { let raft_server::client::pb::etcd::ResponseOp { response: f0 } = it; let _: *const std::option::Option<raft_server::client::pb::etcd::response_op::Response> = &raw const *f0; } };
const _: () = { fn check(it: raft_server::client::pb::etcd::ResponseOp) { let _: raft_api::pb::etcd::ResponseOp = it; } };
use raft_server::client::pb::etcd::StatusRequest as _;
const _: () = { fn check(it: &raft_server::client::pb::etcd::StatusRequest) { let raft_server::client::pb::etcd::StatusRequest {  } = it; } };
const _: () = { fn check(it: raft_server::client::pb::etcd::StatusRequest) { let _: raft_api::pb::etcd::StatusRequest = it; } };
use raft_server::client::pb::etcd::StatusResponse as _;
const _: () = { fn check(it: &raft_server::client::pb::etcd::StatusResponse) { let raft_server::client::pb::etcd::StatusResponse { header: f0, version: f1, leader: f2, raft_index: f3, raft_term: f4, raft_applied_index: f5 } = it; let _: *const std::option::Option<raft_server::client::pb::etcd::ResponseHeader> = &raw const *f0; let _: *const std::string::String = &raw const *f1; let _: *const u64 = &raw const *f2; let _: *const u64 = &raw const *f3; let _: *const u64 = &raw const *f4; let _: *const u64 = &raw const *f5; } };
const _: () = { fn check(it: raft_server::client::pb::etcd::StatusResponse) { let _: raft_api::pb::etcd::StatusResponse = it; } };
use raft_server::client::pb::etcd::TxnRequest as _;
const _: () = { fn check(it: &raft_server::client::pb::etcd::TxnRequest) { let raft_server::client::pb::etcd::TxnRequest { compare: f0, success: f1, failure: f2 } = it; let _: *const std::vec::Vec<raft_server::client::pb::etcd::Compare> = &raw const *f0; let _: *const std::vec::Vec<raft_server::client::pb::etcd::RequestOp> = &raw const *f1; let _: *const std::vec::Vec<raft_server::client::pb::etcd::RequestOp> = &raw const *f2; } };
const _: () = { fn check(it: raft_server::client::pb::etcd::TxnRequest) { let _: raft_api::pb::etcd::TxnRequest = it; } };
use raft_server::client::pb::etcd::TxnResponse as _;
const _: () = { fn check(it: &raft_server::client::pb::etcd::TxnResponse) { let raft_server::client::pb::etcd::TxnResponse { header: f0, succeeded: f1, responses: f2 } = it; let _: *const std::option::Option<raft_server::client::pb::etcd::ResponseHeader> = &raw const *f0; let _: *const bool = &raw const *f1; let _: *const std::vec::Vec<raft_server::client::pb::etcd::ResponseOp> = &raw const *f2; } };
const _: () = { fn check(it: raft_server::client::pb::etcd::TxnResponse) { let _: raft_api::pb::etcd::TxnResponse = it; } };
use raft_server::client::pb::etcd::cluster_client as _;
use raft_server::client::pb::etcd::cluster_client::ClusterClient as _;
const _: () = { fn check<T>(it: &raft_server::client::pb::etcd::cluster_client::ClusterClient<T>) { let raft_server::client::pb::etcd::cluster_client::ClusterClient { .. } = it; } };
const _: () = { fn check<T>(it: raft_server::client::pb::etcd::cluster_client::ClusterClient<T>) { let _: raft_api::pb::etcd::cluster_client::ClusterClient<T> = it; } };
use raft_server::client::pb::etcd::cluster_server as _;
use raft_server::client::pb::etcd::cluster_server::Cluster as _;
use raft_server::client::pb::etcd::cluster_server::ClusterServer as _;
const _: () = { fn check<T>(it: &raft_server::client::pb::etcd::cluster_server::ClusterServer<T>) { let raft_server::client::pb::etcd::cluster_server::ClusterServer { .. } = it; } };
const _: () = { fn check<T>(it: raft_server::client::pb::etcd::cluster_server::ClusterServer<T>) { let _: raft_api::pb::etcd::cluster_server::ClusterServer<T> = it; } };
use raft_server::client::pb::etcd::cluster_server::SERVICE_NAME as _;
const _: () = { fn check() { let _: &str = raft_server::client::pb::etcd::cluster_server::SERVICE_NAME; } };
use raft_server::client::pb::etcd::compare as _;
use raft_server::client::pb::etcd::compare::CompareResult as _;
const _: () = { fn check(it: &raft_server::client::pb::etcd::compare::CompareResult) { use raft_server::client::pb::etcd::compare::CompareResult::{Equal as _, Greater as _, Less as _, NotEqual as _}; match it {
    raft_server::client::pb::etcd::compare::CompareResult::Equal => { }
    raft_server::client::pb::etcd::compare::CompareResult::Greater => { }
    raft_server::client::pb::etcd::compare::CompareResult::Less => { }
    raft_server::client::pb::etcd::compare::CompareResult::NotEqual => { }
} } };
const _: () = { fn check(it: raft_server::client::pb::etcd::compare::CompareResult) { let _: raft_api::pb::etcd::compare::CompareResult = it; } };
use raft_server::client::pb::etcd::compare::CompareTarget as _;
const _: () = { fn check(it: &raft_server::client::pb::etcd::compare::CompareTarget) { use raft_server::client::pb::etcd::compare::CompareTarget::{Version as _, Create as _, Mod as _, Value as _}; match it {
    raft_server::client::pb::etcd::compare::CompareTarget::Version => { }
    raft_server::client::pb::etcd::compare::CompareTarget::Create => { }
    raft_server::client::pb::etcd::compare::CompareTarget::Mod => { }
    raft_server::client::pb::etcd::compare::CompareTarget::Value => { }
} } };
const _: () = { fn check(it: raft_server::client::pb::etcd::compare::CompareTarget) { let _: raft_api::pb::etcd::compare::CompareTarget = it; } };
use raft_server::client::pb::etcd::compare::TargetUnion as _;
const _: () = { fn check(it: &raft_server::client::pb::etcd::compare::TargetUnion) { use raft_server::client::pb::etcd::compare::TargetUnion::{Version as _, Value as _}; match it {
    raft_server::client::pb::etcd::compare::TargetUnion::Version(f0) => { let _: *const i64 = &raw const *f0; }
    raft_server::client::pb::etcd::compare::TargetUnion::Value(f0) => { let _: *const raft_server::Bytes = &raw const *f0; }
} } };
const _: () = { fn check(it: raft_server::client::pb::etcd::compare::TargetUnion) { let _: raft_api::pb::etcd::compare::TargetUnion = it; } };
use raft_server::client::pb::etcd::kv_client as _;
use raft_server::client::pb::etcd::kv_client::KvClient as _;
const _: () = { fn check<T>(it: &raft_server::client::pb::etcd::kv_client::KvClient<T>) { let raft_server::client::pb::etcd::kv_client::KvClient { .. } = it; } };
const _: () = { fn check<T>(it: raft_server::client::pb::etcd::kv_client::KvClient<T>) { let _: raft_api::pb::etcd::kv_client::KvClient<T> = it; } };
use raft_server::client::pb::etcd::kv_server as _;
use raft_server::client::pb::etcd::kv_server::Kv as _;
use raft_server::client::pb::etcd::kv_server::KvServer as _;
const _: () = { fn check<T>(it: &raft_server::client::pb::etcd::kv_server::KvServer<T>) { let raft_server::client::pb::etcd::kv_server::KvServer { .. } = it; } };
const _: () = { fn check<T>(it: raft_server::client::pb::etcd::kv_server::KvServer<T>) { let _: raft_api::pb::etcd::kv_server::KvServer<T> = it; } };
use raft_server::client::pb::etcd::kv_server::SERVICE_NAME as _;
const _: () = { fn check() { let _: &str = raft_server::client::pb::etcd::kv_server::SERVICE_NAME; } };
use raft_server::client::pb::etcd::maintenance_client as _;
use raft_server::client::pb::etcd::maintenance_client::MaintenanceClient as _;
const _: () = { fn check<T>(it: &raft_server::client::pb::etcd::maintenance_client::MaintenanceClient<T>) { let raft_server::client::pb::etcd::maintenance_client::MaintenanceClient { .. } = it; } };
const _: () = { fn check<T>(it: raft_server::client::pb::etcd::maintenance_client::MaintenanceClient<T>) { let _: raft_api::pb::etcd::maintenance_client::MaintenanceClient<T> = it; } };
use raft_server::client::pb::etcd::maintenance_server as _;
use raft_server::client::pb::etcd::maintenance_server::Maintenance as _;
use raft_server::client::pb::etcd::maintenance_server::MaintenanceServer as _;
const _: () = { fn check<T>(it: &raft_server::client::pb::etcd::maintenance_server::MaintenanceServer<T>) { let raft_server::client::pb::etcd::maintenance_server::MaintenanceServer { .. } = it; } };
const _: () = { fn check<T>(it: raft_server::client::pb::etcd::maintenance_server::MaintenanceServer<T>) { let _: raft_api::pb::etcd::maintenance_server::MaintenanceServer<T> = it; } };
use raft_server::client::pb::etcd::maintenance_server::SERVICE_NAME as _;
const _: () = { fn check() { let _: &str = raft_server::client::pb::etcd::maintenance_server::SERVICE_NAME; } };
use raft_server::client::pb::etcd::request_op as _;
use raft_server::client::pb::etcd::request_op::Request as _;
const _: () = { fn check(it: &raft_server::client::pb::etcd::request_op::Request) { use raft_server::client::pb::etcd::request_op::Request::{RequestRange as _, RequestPut as _}; match it {
    raft_server::client::pb::etcd::request_op::Request::RequestRange(f0) => { let _: *const raft_server::client::pb::etcd::RangeRequest = &raw const *f0; }
    raft_server::client::pb::etcd::request_op::Request::RequestPut(f0) => { let _: *const raft_server::client::pb::etcd::PutRequest = &raw const *f0; }
} } };
const _: () = { fn check(it: raft_server::client::pb::etcd::request_op::Request) { let _: raft_api::pb::etcd::request_op::Request = it; } };
use raft_server::client::pb::etcd::response_op as _;
use raft_server::client::pb::etcd::response_op::Response as _;
const _: () = { fn check(it: &raft_server::client::pb::etcd::response_op::Response) { use raft_server::client::pb::etcd::response_op::Response::{ResponseRange as _, ResponsePut as _}; match it {
    raft_server::client::pb::etcd::response_op::Response::ResponseRange(f0) => { let _: *const raft_server::client::pb::etcd::RangeResponse = &raw const *f0; }
    raft_server::client::pb::etcd::response_op::Response::ResponsePut(f0) => { let _: *const raft_server::client::pb::etcd::PutResponse = &raw const *f0; }
} } };
const _: () = { fn check(it: raft_server::client::pb::etcd::response_op::Response) { let _: raft_api::pb::etcd::response_op::Response = it; } };
use raft_server::client::pb::kv_client as _;
use raft_server::client::pb::kv_client::KvClient as _;
const _: () = { fn check<T>(it: &raft_server::client::pb::kv_client::KvClient<T>) { let raft_server::client::pb::kv_client::KvClient { .. } = it; } };
const _: () = { fn check<T>(it: raft_server::client::pb::kv_client::KvClient<T>) { let _: raft_api::pb::kv_client::KvClient<T> = it; } };
use raft_server::client::pb::kv_server as _;
use raft_server::client::pb::kv_server::Kv as _;
use raft_server::client::pb::kv_server::KvServer as _;
const _: () = { fn check<T>(it: &raft_server::client::pb::kv_server::KvServer<T>) { let raft_server::client::pb::kv_server::KvServer { .. } = it; } };
const _: () = { fn check<T>(it: raft_server::client::pb::kv_server::KvServer<T>) { let _: raft_api::pb::kv_server::KvServer<T> = it; } };
use raft_server::client::pb::kv_server::SERVICE_NAME as _;
const _: () = { fn check() { let _: &str = raft_server::client::pb::kv_server::SERVICE_NAME; } };
use raft_server::client::pb::management_rpc_client as _;
use raft_server::client::pb::management_rpc_client::ManagementRpcClient as _;
const _: () = { fn check<T>(it: &raft_server::client::pb::management_rpc_client::ManagementRpcClient<T>) { let raft_server::client::pb::management_rpc_client::ManagementRpcClient { .. } = it; } };
const _: () = { fn check<T>(it: raft_server::client::pb::management_rpc_client::ManagementRpcClient<T>) { let _: raft_api::pb::management_rpc_client::ManagementRpcClient<T> = it; } };
use raft_server::client::pb::management_rpc_server as _;
use raft_server::client::pb::management_rpc_server::ManagementRpc as _;
use raft_server::client::pb::management_rpc_server::ManagementRpcServer as _;
const _: () = { fn check<T>(it: &raft_server::client::pb::management_rpc_server::ManagementRpcServer<T>) { let raft_server::client::pb::management_rpc_server::ManagementRpcServer { .. } = it; } };
const _: () = { fn check<T>(it: raft_server::client::pb::management_rpc_server::ManagementRpcServer<T>) { let _: raft_api::pb::management_rpc_server::ManagementRpcServer<T> = it; } };
use raft_server::client::pb::management_rpc_server::SERVICE_NAME as _;
const _: () = { fn check() { let _: &str = raft_server::client::pb::management_rpc_server::SERVICE_NAME; } };
use raft_server::client::pb::peer_message as _;
use raft_server::client::pb::peer_message::Body as _;
const _: () = { fn check(it: &raft_server::client::pb::peer_message::Body) { use raft_server::client::pb::peer_message::Body::{PreVote as _, PreVoteReply as _, Vote as _, VoteReply as _, Append as _, AppendMatched as _, AppendConflict as _, Heartbeat as _, HeartbeatReply as _, SnapshotChunk as _, SnapshotReply as _, Stranger as _, TimeoutNow as _, ReadIndex as _, ReadIndexReply as _, Removed as _}; match it {
    raft_server::client::pb::peer_message::Body::PreVote(f0) => { let _: *const raft_server::client::pb::PreVote = &raw const *f0; }
    raft_server::client::pb::peer_message::Body::PreVoteReply(f0) => { let _: *const raft_server::client::pb::VoteReply = &raw const *f0; }
    raft_server::client::pb::peer_message::Body::Vote(f0) => { let _: *const raft_server::client::pb::Vote = &raw const *f0; }
    raft_server::client::pb::peer_message::Body::VoteReply(f0) => { let _: *const raft_server::client::pb::VoteReply = &raw const *f0; }
    raft_server::client::pb::peer_message::Body::Append(f0) => { let _: *const raft_server::client::pb::Append = &raw const *f0; }
    raft_server::client::pb::peer_message::Body::AppendMatched(f0) => { let _: *const raft_server::client::pb::AppendMatched = &raw const *f0; }
    raft_server::client::pb::peer_message::Body::AppendConflict(f0) => { let _: *const raft_server::client::pb::AppendConflict = &raw const *f0; }
    raft_server::client::pb::peer_message::Body::Heartbeat(f0) => { let _: *const raft_server::client::pb::Heartbeat = &raw const *f0; }
    raft_server::client::pb::peer_message::Body::HeartbeatReply(f0) => { let _: *const raft_server::client::pb::HeartbeatReply = &raw const *f0; }
    raft_server::client::pb::peer_message::Body::SnapshotChunk(f0) => { let _: *const raft_server::client::pb::SnapshotChunk = &raw const *f0; }
    raft_server::client::pb::peer_message::Body::SnapshotReply(f0) => { let _: *const raft_server::client::pb::SnapshotReply = &raw const *f0; }
    raft_server::client::pb::peer_message::Body::Stranger(f0) => { let _: *const raft_server::client::pb::Stranger = &raw const *f0; }
    raft_server::client::pb::peer_message::Body::TimeoutNow(f0) => { let _: *const raft_server::client::pb::TimeoutNow = &raw const *f0; }
    raft_server::client::pb::peer_message::Body::ReadIndex(f0) => { let _: *const raft_server::client::pb::ReadIndex = &raw const *f0; }
    raft_server::client::pb::peer_message::Body::ReadIndexReply(f0) => { let _: *const raft_server::client::pb::ReadIndexReply = &raw const *f0; }
    raft_server::client::pb::peer_message::Body::Removed(f0) => { let _: *const raft_server::client::pb::Removed = &raw const *f0; }
} } };
const _: () = { fn check(it: raft_server::client::pb::peer_message::Body) { let _: raft_api::pb::peer_message::Body = it; } };
use raft_server::client::pb::peer_rpc_client as _;
use raft_server::client::pb::peer_rpc_client::PeerRpcClient as _;
const _: () = { fn check<T>(it: &raft_server::client::pb::peer_rpc_client::PeerRpcClient<T>) { let raft_server::client::pb::peer_rpc_client::PeerRpcClient { .. } = it; } };
const _: () = { fn check<T>(it: raft_server::client::pb::peer_rpc_client::PeerRpcClient<T>) { let _: raft_api::pb::peer_rpc_client::PeerRpcClient<T> = it; } };
use raft_server::client::pb::peer_rpc_server as _;
use raft_server::client::pb::peer_rpc_server::PeerRpc as _;
use raft_server::client::pb::peer_rpc_server::PeerRpcServer as _;
const _: () = { fn check<T>(it: &raft_server::client::pb::peer_rpc_server::PeerRpcServer<T>) { let raft_server::client::pb::peer_rpc_server::PeerRpcServer { .. } = it; } };
const _: () = { fn check<T>(it: raft_server::client::pb::peer_rpc_server::PeerRpcServer<T>) { let _: raft_api::pb::peer_rpc_server::PeerRpcServer<T> = it; } };
use raft_server::client::pb::peer_rpc_server::SERVICE_NAME as _;
const _: () = { fn check() { let _: &str = raft_server::client::pb::peer_rpc_server::SERVICE_NAME; } };
use raft_server::config as _;
use raft_server::config::AccessRules as _;
const _: () = { fn check(it: raft_server::config::AccessRules) { let _: std::collections::BTreeMap<std::string::String, raft_server::config::ClientRights> = it; } };
use raft_server::config::ClientRights as _;
const _: () = { fn check(it: &raft_server::config::ClientRights) { use raft_server::config::ClientRights::{All as _, Limited as _}; match it {
    raft_server::config::ClientRights::All => { }
    raft_server::config::ClientRights::Limited { read: f0, write: f1 } => { let _: *const std::vec::Vec<std::string::String> = &raw const *f0; let _: *const std::vec::Vec<std::string::String> = &raw const *f1; }
    _ => {}
} } };
const _: () = { fn check(it: raft_server::config::ClientRights) { let _: raft_api::cluster::ClientRights = it; } };
use raft_server::config::ClusterId as _;
const _: () = { fn check(it: &raft_server::config::ClusterId) { let raft_server::config::ClusterId(f0) = it; let _: *const u64 = &raw const *f0; } };
const _: () = { fn check(it: raft_server::config::ClusterId) { let _: raft_core::ClusterId = it; } };
use raft_server::config::ClusterSpec as _;
const _: () = { fn check(it: &raft_server::config::ClusterSpec) { let raft_server::config::ClusterSpec { path: f0, name: f1, nodes: f2, raft: f3, storage: f4, runner: f5, tls: f6, access: f7, memory_limits: f8, listen_host: f9, history: f10, etcd: f11, .. } = it; let _: *const std::path::PathBuf = &raw const *f0; let _: *const std::string::String = &raw const *f1; let _: *const std::vec::Vec<raft_server::config::NodeConfig> = &raw const *f2; let _: *const raft_server::config::RaftConfig = &raw const *f3; let _: *const raft_server::config::StorageConfig = &raw const *f4; let _: *const raft_server::config::RunnerConfig = &raw const *f5; let _: *const raft_server::config::TlsMode = &raw const *f6; let _: *const std::option::Option<raft_server::config::AccessRules> = &raw const *f7; let _: *const raft_server::config::MemoryLimits = &raw const *f8; let _: *const std::option::Option<std::string::String> = &raw const *f9; let _: *const raft_server::config::HistoryLimits = &raw const *f10; let _: *const raft_server::config::EtcdConfig = &raw const *f11; } };
const _: () = { fn check(it: raft_server::config::ClusterSpec) { let _: raft_api::ClusterSpec = it; } };
use raft_server::config::ConfigError as _;
const _: () = { fn check(it: &raft_server::config::ConfigError) { let raft_server::config::ConfigError { .. } = it; } };
const _: () = { fn check(a0: raft_server::config::ConfigError, a1: impl std::convert::Into<std::string::String>) { let _: raft_server::config::ConfigError = <raft_server::config::ConfigError>::with_hint(a0, a1); } };
const _: () = { fn check(a0: &raft_server::config::ConfigError) { let _: &str = <raft_server::config::ConfigError>::reason(a0); } };
const _: () = { fn check(a0: &raft_server::config::ConfigError) { let _: std::option::Option<&str> = <raft_server::config::ConfigError>::hint(a0); } };
const _: () = { fn check(a0: &raft_server::config::ConfigError) { let _: bool = <raft_server::config::ConfigError>::is_not_found(a0); } };
const _: () = { fn check(a0: &raft_server::config::ConfigError) { let _: std::option::Option<(usize, usize)> = <raft_server::config::ConfigError>::position(a0); } };
// Not covered: a use of raft_server::config::ConfigError that needs raft_console::exit::Failure.
const _: () = { fn check(it: raft_server::config::ConfigError) -> impl std::error::Error + std::fmt::Debug + std::fmt::Display + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };
use raft_server::config::DurationRange as _;
const _: () = { fn check(it: &raft_server::config::DurationRange) { let raft_server::config::DurationRange { .. } = it; } };
const _: () = { fn check(a0: std::time::Duration, a1: std::time::Duration) { let _: std::option::Option<raft_server::config::DurationRange> = <raft_server::config::DurationRange>::new(a0, a1); } };
const _: () = { fn check(a0: std::time::Duration) { let _: raft_server::config::DurationRange = <raft_server::config::DurationRange>::exactly(a0); } };
const _: () = { fn check(a0: raft_server::config::DurationRange) { let _: std::time::Duration = <raft_server::config::DurationRange>::min(a0); } };
const _: () = { fn check(a0: raft_server::config::DurationRange) { let _: std::time::Duration = <raft_server::config::DurationRange>::max(a0); } };
const _: () = { fn check(a0: raft_server::config::DurationRange) { let _: std::time::Duration = <raft_server::config::DurationRange>::width(a0); } };
const _: () = { fn check<'de>(it: raft_server::config::DurationRange) -> impl serde::Deserialize<'de> { it } };
const _: () = { fn check(it: raft_server::config::DurationRange) -> impl serde::Serialize + std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::default::Default + std::fmt::Debug + std::fmt::Display + std::hash::Hash + std::marker::Copy + std::marker::Send + std::marker::Sync + std::marker::Unpin + std::str::FromStr { it } };
use raft_server::config::EtcdConfig as _;
const _: () = { fn check(it: &raft_server::config::EtcdConfig) { let raft_server::config::EtcdConfig { request_bytes_max: f0, operations_max: f1, progress_interval: f2, retention: f3, .. } = it; let _: *const std::option::Option<u64> = &raw const *f0; let _: *const u64 = &raw const *f1; let _: *const std::time::Duration = &raw const *f2; let _: *const std::option::Option<raft_server::config::Retention> = &raw const *f3; } };
const _: () = { fn check(it: raft_server::config::EtcdConfig) { let _: raft_api::cluster::EtcdConfig = it; } };
use raft_server::config::HistoryLimits as _;
const _: () = { fn check(it: &raft_server::config::HistoryLimits) { let raft_server::config::HistoryLimits { bytes_max: f0, saved_bytes_max: f1, .. } = it; let _: *const u64 = &raw const *f0; let _: *const u64 = &raw const *f1; } };
const _: () = { fn check(it: raft_server::config::HistoryLimits) { let _: raft_api::cluster::HistoryLimits = it; } };
use raft_server::config::MemoryLimits as _;
const _: () = { fn check(it: &raft_server::config::MemoryLimits) { let raft_server::config::MemoryLimits { memory: f0, quota: f1, .. } = it; let _: *const std::option::Option<u64> = &raw const *f0; let _: *const std::option::Option<u64> = &raw const *f1; } };
const _: () = { fn check(it: raft_server::config::MemoryLimits) { let _: raft_api::cluster::MemoryLimits = it; } };
use raft_server::config::NodeAddresses as _;
const _: () = { fn check(it: &raft_server::config::NodeAddresses) { let raft_server::config::NodeAddresses { peer: f0, client: f1, http: f2 } = it; let _: *const std::string::String = &raw const *f0; let _: *const std::string::String = &raw const *f1; let _: *const std::string::String = &raw const *f2; } };
const _: () = { fn check(it: raft_server::config::NodeAddresses) { let _: raft_api::NodeAddresses = it; } };
use raft_server::config::NodeConfig as _;
const _: () = { fn check(it: &raft_server::config::NodeConfig) { let raft_server::config::NodeConfig { id: f0, peer: f1, client: f2, http: f3, env: f4, args: f5, data_dir: f6 } = it; let _: *const raft_server::NodeId = &raw const *f0; let _: *const std::string::String = &raw const *f1; let _: *const std::string::String = &raw const *f2; let _: *const std::string::String = &raw const *f3; let _: *const std::collections::BTreeMap<std::string::String, std::string::String> = &raw const *f4; let _: *const std::vec::Vec<std::string::String> = &raw const *f5; let _: *const std::path::PathBuf = &raw const *f6; } };
const _: () = { fn check(it: raft_server::config::NodeConfig) { let _: raft_api::cluster::NodeConfig = it; } };
use raft_server::config::RaftConfig as _;
const _: () = { fn check(it: &raft_server::config::RaftConfig) { let raft_server::config::RaftConfig { heartbeat: f0, election_timeout: f1, fast_failover: f2, snapshot_entries: f3, snapshot_bytes: f4, trailing_entries: f5, command_bytes_max: f6 } = it; let _: *const std::time::Duration = &raw const *f0; let _: *const raft_server::config::DurationRange = &raw const *f1; let _: *const bool = &raw const *f2; let _: *const u64 = &raw const *f3; let _: *const u64 = &raw const *f4; let _: *const u64 = &raw const *f5; let _: *const u64 = &raw const *f6; } };
const _: () = { fn check(it: raft_server::config::RaftConfig) { let _: raft_api::cluster::RaftConfig = it; } };
use raft_server::config::Retention as _;
const _: () = { fn check(it: &raft_server::config::Retention) { use raft_server::config::Retention::{Age as _, Revisions as _}; match it {
    raft_server::config::Retention::Age(f0) => { let _: *const std::time::Duration = &raw const *f0; }
    raft_server::config::Retention::Revisions(f0) => { let _: *const u64 = &raw const *f0; }
    _ => {}
} } };
const _: () = { fn check(it: raft_server::config::Retention) { let _: raft_api::cluster::Retention = it; } };
use raft_server::config::RunnerConfig as _;
const _: () = { fn check(it: &raft_server::config::RunnerConfig) { let raft_server::config::RunnerConfig { bin: f0, ready_timeout: f1, stop_grace: f2, logs_dir: f3 } = it; let _: *const std::option::Option<std::path::PathBuf> = &raw const *f0; let _: *const std::time::Duration = &raw const *f1; let _: *const std::time::Duration = &raw const *f2; let _: *const std::path::PathBuf = &raw const *f3; } };
const _: () = { fn check(it: raft_server::config::RunnerConfig) { let _: raft_api::cluster::RunnerConfig = it; } };
use raft_server::config::StorageConfig as _;
const _: () = { fn check(it: &raft_server::config::StorageConfig) { let raft_server::config::StorageConfig { segment_bytes: f0 } = it; let _: *const u64 = &raw const *f0; } };
const _: () = { fn check(it: raft_server::config::StorageConfig) { let _: raft_api::cluster::StorageConfig = it; } };
use raft_server::config::TlsFiles as _;
const _: () = { fn check(it: &raft_server::config::TlsFiles) { let raft_server::config::TlsFiles { dir: f0, name: f1, optional: f2, overlap: f3, .. } = it; let _: *const std::path::PathBuf = &raw const *f0; let _: *const std::string::String = &raw const *f1; let _: *const bool = &raw const *f2; let _: *const std::time::Duration = &raw const *f3; } };
const _: () = { fn check(it: raft_server::config::TlsFiles) { let _: raft_api::cluster::TlsFiles = it; } };
use raft_server::config::TlsMode as _;
const _: () = { fn check(it: &raft_server::config::TlsMode) { use raft_server::config::TlsMode::{Unset as _, Off as _, On as _}; match it {
    raft_server::config::TlsMode::Unset => { }
    raft_server::config::TlsMode::Off => { }
    raft_server::config::TlsMode::On(f0) => { let _: *const raft_server::config::TlsFiles = &raw const *f0; }
    _ => {}
} } };
const _: () = { fn check(it: raft_server::config::TlsMode) { let _: raft_api::cluster::TlsMode = it; } };
use raft_server::data as _;
use raft_server::data::Damage as _;
const _: () = { fn check(it: &raft_server::data::Damage) { let raft_server::data::Damage { path: f0, offset: f1, what: f2, last_good: f3 } = it; let _: *const std::path::PathBuf = &raw const *f0; let _: *const std::option::Option<u64> = &raw const *f1; let _: *const std::string::String = &raw const *f2; let _: *const std::option::Option<raft_server::data::LogId> = &raw const *f3; } };
const _: () = { fn check(it: raft_server::data::Damage) { let _: raft_replica::Damage = it; } };
use raft_server::data::DiskError as _;
const _: () = { fn check(it: &raft_server::data::DiskError) { let raft_server::data::DiskError { op: f0, path: f1, source: f2 } = it; let _: *const &'static str = &raw const *f0; let _: *const std::path::PathBuf = &raw const *f1; let _: *const std::io::Error = &raw const *f2; } };
const _: () = { fn check(it: raft_server::data::DiskError) { let _: raft_replica::DiskError = it; } };
use raft_server::data::ForceNewClusterError as _;
const _: () = { fn check(it: &raft_server::data::ForceNewClusterError) { use raft_server::data::ForceNewClusterError::{Storage as _, Nothing as _, SameCluster as _, Exists as _}; match it {
    raft_server::data::ForceNewClusterError::Storage(f0) => { let _: *const raft_server::data::StorageError = &raw const *f0; }
    raft_server::data::ForceNewClusterError::Nothing { dir: f0 } => { let _: *const std::path::PathBuf = &raw const *f0; }
    raft_server::data::ForceNewClusterError::SameCluster { dir: f0, name: f1 } => { let _: *const std::path::PathBuf = &raw const *f0; let _: *const std::string::String = &raw const *f1; }
    raft_server::data::ForceNewClusterError::Exists { dir: f0 } => { let _: *const std::path::PathBuf = &raw const *f0; }
} } };
const _: () = { fn check(it: raft_server::data::ForceNewClusterError) { let _: raft_replica::ForceNewClusterError = it; } };
use raft_server::data::ForcedNewCluster as _;
const _: () = { fn check(it: &raft_server::data::ForcedNewCluster) { let raft_server::data::ForcedNewCluster { node: f0, last: f1, state_hash: f2, items: f3, sessions: f4, membership: f5 } = it; let _: *const raft_server::NodeId = &raw const *f0; let _: *const raft_server::data::LogId = &raw const *f1; let _: *const u64 = &raw const *f2; let _: *const u64 = &raw const *f3; let _: *const u64 = &raw const *f4; let _: *const raft_server::data::Membership = &raw const *f5; } };
const _: () = { fn check(it: raft_server::data::ForcedNewCluster) { let _: raft_replica::ForcedNewCluster = it; } };
use raft_server::data::Index as _;
const _: () = { fn check(it: &raft_server::data::Index) { let raft_server::data::Index(f0) = it; let _: *const u64 = &raw const *f0; } };
const _: () = { fn check(it: raft_server::data::Index) { let _: raft_core::Index = it; } };
use raft_server::data::LockError as _;
const _: () = { fn check(it: &raft_server::data::LockError) { use raft_server::data::LockError::{Held as _, Disk as _}; match it {
    raft_server::data::LockError::Held { dir: f0, pid: f1 } => { let _: *const std::path::PathBuf = &raw const *f0; let _: *const std::option::Option<u32> = &raw const *f1; }
    raft_server::data::LockError::Disk(f0) => { let _: *const raft_server::data::DiskError = &raw const *f0; }
} } };
const _: () = { fn check(it: raft_server::data::LockError) { let _: raft_replica::LockError = it; } };
use raft_server::data::LogId as _;
const _: () = { fn check(it: &raft_server::data::LogId) { let raft_server::data::LogId { term: f0, index: f1 } = it; let _: *const raft_server::data::Term = &raw const *f0; let _: *const raft_server::data::Index = &raw const *f1; } };
const _: () = { fn check(it: raft_server::data::LogId) { let _: raft_core::LogId = it; } };
use raft_server::data::Member as _;
const _: () = { fn check(it: &raft_server::data::Member) { let raft_server::data::Member { since: f0, contact: f1 } = it; let _: *const raft_server::data::LogId = &raw const *f0; let _: *const raft_server::Bytes = &raw const *f1; } };
const _: () = { fn check(it: raft_server::data::Member) { let _: raft_core::Member = it; } };
use raft_server::data::MemberId as _;
const _: () = { fn check(it: &raft_server::data::MemberId) { let raft_server::data::MemberId { node: f0, since: f1 } = it; let _: *const raft_server::NodeId = &raw const *f0; let _: *const raft_server::data::LogId = &raw const *f1; } };
const _: () = { fn check(it: raft_server::data::MemberId) { let _: raft_core::MemberId = it; } };
use raft_server::data::Membership as _;
const _: () = { fn check(it: &raft_server::data::Membership) { let raft_server::data::Membership { voters: f0, outgoing: f1, learners: f2, seats: f3 } = it; let _: *const std::collections::BTreeSet<raft_server::NodeId> = &raw const *f0; let _: *const std::collections::BTreeSet<raft_server::NodeId> = &raw const *f1; let _: *const std::collections::BTreeSet<raft_server::NodeId> = &raw const *f2; let _: *const std::collections::BTreeMap<raft_server::NodeId, raft_server::data::Member> = &raw const *f3; } };
const _: () = { fn check(it: raft_server::data::Membership) { let _: raft_core::Membership = it; } };
use raft_server::data::OpenError as _;
const _: () = { fn check(it: &raft_server::data::OpenError) { use raft_server::data::OpenError::{Lock as _, WrongNode as _, WrongCluster as _, Storage as _, Inconsistent as _}; match it {
    raft_server::data::OpenError::Lock(f0) => { let _: *const raft_server::data::LockError = &raw const *f0; }
    raft_server::data::OpenError::WrongNode { dir: f0, found: f1, expected: f2 } => { let _: *const std::path::PathBuf = &raw const *f0; let _: *const u64 = &raw const *f1; let _: *const u64 = &raw const *f2; }
    raft_server::data::OpenError::WrongCluster { dir: f0, found: f1, expected: f2 } => { let _: *const std::path::PathBuf = &raw const *f0; let _: *const std::string::String = &raw const *f1; let _: *const std::string::String = &raw const *f2; }
    raft_server::data::OpenError::Storage(f0) => { let _: *const raft_server::data::StorageError = &raw const *f0; }
    raft_server::data::OpenError::Inconsistent { dir: f0, error: f1 } => { let _: *const std::path::PathBuf = &raw const *f0; let _: *const raft_server::data::RestoreError = &raw const *f1; }
} } };
const _: () = { fn check(it: raft_server::data::OpenError) { let _: raft_replica::OpenError = it; } };
use raft_server::data::RestoreError as _;
const _: () = { fn check(it: &raft_server::data::RestoreError) { use raft_server::data::RestoreError::{Disorder as _, Gap as _, TermBehind as _}; match it {
    raft_server::data::RestoreError::Disorder { after: f0, found: f1 } => { let _: *const raft_server::data::LogId = &raw const *f0; let _: *const raft_server::data::LogId = &raw const *f1; }
    raft_server::data::RestoreError::Gap { base: f0, snapshot: f1 } => { let _: *const raft_server::data::LogId = &raw const *f0; let _: *const std::option::Option<raft_server::data::LogId> = &raw const *f1; }
    raft_server::data::RestoreError::TermBehind { term: f0, last: f1 } => { let _: *const raft_server::data::Term = &raw const *f0; let _: *const raft_server::data::LogId = &raw const *f1; }
    _ => {}
} } };
const _: () = { fn check(it: raft_server::data::RestoreError) { let _: raft_core::RestoreError = it; } };
use raft_server::data::StorageError as _;
const _: () = { fn check(it: &raft_server::data::StorageError) { use raft_server::data::StorageError::{Disk as _, Damaged as _, Version as _, Foreign as _, NotOurs as _}; match it {
    raft_server::data::StorageError::Disk(f0) => { let _: *const raft_server::data::DiskError = &raw const *f0; }
    raft_server::data::StorageError::Damaged(f0) => { let _: *const std::boxed::Box<raft_server::data::Damage> = &raw const *f0; }
    raft_server::data::StorageError::Version { path: f0, offset: f1, what: f2 } => { let _: *const std::path::PathBuf = &raw const *f0; let _: *const u64 = &raw const *f1; let _: *const std::string::String = &raw const *f2; }
    raft_server::data::StorageError::Foreign { path: f0, found: f1, expected: f2 } => { let _: *const std::path::PathBuf = &raw const *f0; let _: *const std::string::String = &raw const *f1; let _: *const std::string::String = &raw const *f2; }
    raft_server::data::StorageError::NotOurs { dir: f0, found: f1 } => { let _: *const std::path::PathBuf = &raw const *f0; let _: *const std::string::String = &raw const *f1; }
} } };
const _: () = { fn check(it: raft_server::data::StorageError) { let _: raft_replica::StorageError = it; } };
use raft_server::data::Term as _;
const _: () = { fn check(it: &raft_server::data::Term) { let raft_server::data::Term(f0) = it; let _: *const u64 = &raw const *f0; } };
const _: () = { fn check(it: raft_server::data::Term) { let _: raft_core::Term = it; } };
use raft_server::recover as _;
const _: () = { fn check<S: raft_server::StateMachine + std::default::Default>(a0: &std::path::Path, a1: &raft_server::config::ClusterSpec) { let _: std::result::Result<raft_server::Recovered, raft_server::ServerError> = raft_server::recover::<S>(a0, a1); } };
const _: () = { fn check<S: raft_server::StateMachine + std::default::Default>(a0: &std::path::Path, a1: &raft_api::ClusterConfig) { let _: std::result::Result<raft_server::Recovered, raft_server::RecoveryError> = raft_server::rescue::<S>(a0, a1); } };
const _: () = { async fn check<S: raft_server::StateMachine + std::default::Default>(a0: raft_server::Options, a1: raft_server::CancellationToken) { let _: std::result::Result<(), raft_server::StartError> = raft_server::run::<S>(a0, a1).await; } };
use raft_server::testing as _;
use raft_server::testing::Cluster as _;
const _: () = { fn check<S>(it: &raft_server::testing::Cluster<S>) { let raft_server::testing::Cluster { .. } = it; } };
const _: () = { async fn check<S: raft_server::StateMachine + std::default::Default>(a0: u64) { let _: std::result::Result<raft_server::testing::Cluster<S>, raft_server::testing::ClusterError> = <raft_server::testing::Cluster<S>>::start(a0).await; } };
const _: () = { fn check<S: raft_server::StateMachine + std::default::Default>(a0: &raft_server::testing::Cluster<S>) { let _: raft_server::client::Client = <raft_server::testing::Cluster<S>>::raw_client(a0); } };
const _: () = { async fn check<S: raft_server::StateMachine + std::default::Default>(a0: &raft_server::testing::Cluster<S>) { let _: u64 = <raft_server::testing::Cluster<S>>::leader(a0).await; } };
const _: () = { async fn check<S: raft_server::StateMachine + std::default::Default>(a0: &raft_server::testing::Cluster<S>, a1: u64) { let _: () = <raft_server::testing::Cluster<S>>::kill(a0, a1).await; } };
const _: () = { async fn check<S: raft_server::StateMachine + std::default::Default>(a0: &raft_server::testing::Cluster<S>) { let _: u64 = <raft_server::testing::Cluster<S>>::kill_leader(a0).await; } };
const _: () = { async fn check<S: raft_server::StateMachine + std::default::Default>(a0: &raft_server::testing::Cluster<S>, a1: u64) { let _: std::result::Result<(), raft_server::testing::ClusterError> = <raft_server::testing::Cluster<S>>::restart(a0, a1).await; } };
const _: () = { async fn check<S: raft_server::StateMachine + std::default::Default, New: raft_server::StateMachine + std::default::Default>(a0: raft_server::testing::Cluster<S>) { let _: std::result::Result<raft_server::testing::Cluster<New>, raft_server::testing::ClusterError> = <raft_server::testing::Cluster<S>>::rolling_update::<New>(a0).await; } };
const _: () = { async fn check<S: raft_server::StateMachine + std::default::Default>(a0: &raft_server::testing::Cluster<S>) { let _: std::result::Result<(), raft_server::testing::ClusterError> = <raft_server::testing::Cluster<S>>::upgrade(a0).await; } };
const _: () = { async fn check<S: raft_server::StateMachine + std::default::Default>(a0: &raft_server::testing::Cluster<S>) { let _: () = <raft_server::testing::Cluster<S>>::assert_equal_states(a0).await; } };
const _: () = { fn check<T: raft_server::Typed>(a0: &raft_server::testing::Cluster<T>) { let _: raft_server::client::TypedClient<T> = <raft_server::testing::Cluster<T>>::client(a0); } };
const _: () = { fn check(a0: &raft_server::testing::Cluster<raft_server::KvStore>) { let _: raft_server::client::Kv = <raft_server::testing::Cluster<raft_server::KvStore>>::kv(a0); } };
const _: () = { fn check<S>(it: raft_server::testing::Cluster<S>) -> impl std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };
const _: () = { fn check<S: std::fmt::Debug>(it: raft_server::testing::Cluster<S>) -> impl std::fmt::Debug { it } };
use raft_server::testing::ClusterError as _;
const _: () = { fn check(it: &raft_server::testing::ClusterError) { let raft_server::testing::ClusterError { .. } = it; } };
const _: () = { fn check(it: raft_server::testing::ClusterError) -> impl std::error::Error + std::fmt::Debug + std::fmt::Display + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };
use raft_server::testing::assert_deterministic as _;
const _: () = { fn check<T: raft_server::Typed>(a0: impl std::iter::IntoIterator<Item = T::Command>, a1: impl std::iter::IntoIterator<Item = T::Query>) { let _: () = raft_server::testing::assert_deterministic::<T>(a0, a1); } };
use raft_server::testing::assert_deterministic_raw as _;
const _: () = { fn check<S: raft_server::StateMachine + std::default::Default>(a0: impl std::iter::IntoIterator<Item = impl std::convert::AsRef<[u8]>>, a1: impl std::iter::IntoIterator<Item = impl std::convert::AsRef<[u8]>>) { let _: () = raft_server::testing::assert_deterministic_raw::<S>(a0, a1); } };

// raft_server of release 31fa00e
const _: () = { fn check(it: &raft_server::client::FaultCause) { use raft_server::client::FaultCause::{OverQuota as _, Denied as _, PeerPort as _, Certificate as _, UntrustedNode as _, OtherName as _, FailedLeader as _, OtherStateMachine as _, Credentials as _}; match it {
    raft_server::client::FaultCause::OverQuota => { }
    raft_server::client::FaultCause::Denied => { }
    raft_server::client::FaultCause::PeerPort => { }
    raft_server::client::FaultCause::Certificate => { }
    raft_server::client::FaultCause::UntrustedNode => { }
    raft_server::client::FaultCause::OtherName => { }
    raft_server::client::FaultCause::FailedLeader => { }
    raft_server::client::FaultCause::OtherStateMachine => { }
    raft_server::client::FaultCause::Credentials => { }
    _ => {}
} } };
use raft_server::client::Login as _;
const _: () = { fn check(it: &raft_server::client::Login) { let raft_server::client::Login { .. } = it; } };
const _: () = { fn check(it: raft_server::client::Login) { let _: raft_sdk::Login = it; } };
use raft_server::client::LoginError as _;
const _: () = { fn check(it: &raft_server::client::LoginError) { let raft_server::client::LoginError { .. } = it; } };
const _: () = { fn check(it: raft_server::client::LoginError) { let _: raft_sdk::LoginError = it; } };
use raft_server::client::pb::GetTraceRequest as _;
const _: () = { fn check(it: &raft_server::client::pb::GetTraceRequest) { let raft_server::client::pb::GetTraceRequest {  } = it; } };
const _: () = { fn check(it: raft_server::client::pb::GetTraceRequest) { let _: raft_api::pb::GetTraceRequest = it; } };
use raft_server::client::pb::GetTraceResponse as _;
const _: () = { fn check(it: &raft_server::client::pb::GetTraceResponse) { let raft_server::client::pb::GetTraceResponse { steps: f0, entries: f1, commit_index: f2, election_in_ms: f3 } = it; let _: *const std::vec::Vec<raft_server::client::pb::TraceStep> = &raw const *f0; let _: *const std::vec::Vec<raft_server::client::pb::TraceEntry> = &raw const *f1; let _: *const u64 = &raw const *f2; let _: *const std::option::Option<u64> = &raw const *f3; } };
const _: () = { fn check(it: raft_server::client::pb::GetTraceResponse) { let _: raft_api::pb::GetTraceResponse = it; } };
use raft_server::client::pb::TraceEntry as _;
const _: () = { fn check(it: &raft_server::client::pb::TraceEntry) { let raft_server::client::pb::TraceEntry { index: f0, term: f1, is_command: f2 } = it; let _: *const u64 = &raw const *f0; let _: *const u64 = &raw const *f1; let _: *const bool = &raw const *f2; } };
const _: () = { fn check(it: raft_server::client::pb::TraceEntry) { let _: raft_api::pb::TraceEntry = it; } };
use raft_server::client::pb::TraceStep as _;
const _: () = { fn check(it: &raft_server::client::pb::TraceStep) { let raft_server::client::pb::TraceStep { mono_us: f0, kind: f1, term: f2, peer: f3, index: f4 } = it; let _: *const u64 = &raw const *f0; let _: *const std::string::String = &raw const *f1; let _: *const u64 = &raw const *f2; let _: *const u64 = &raw const *f3; let _: *const u64 = &raw const *f4; } };
const _: () = { fn check(it: raft_server::client::pb::TraceStep) { let _: raft_api::pb::TraceStep = it; } };
const _: () = { fn check(it: &raft_server::config::TlsFiles) { let raft_server::config::TlsFiles { dir: f0, name: f1, optional: f2, overlap: f3, hosts: f4, .. } = it; let _: *const std::path::PathBuf = &raw const *f0; let _: *const std::string::String = &raw const *f1; let _: *const bool = &raw const *f2; let _: *const std::time::Duration = &raw const *f3; let _: *const std::vec::Vec<std::string::String> = &raw const *f4; } };
const _: () = { async fn check<S: raft_server::StateMachine + std::default::Default>(a0: &raft_server::testing::Cluster<S>, a1: std::time::Duration) { let _: () = <raft_server::testing::Cluster<S>>::advance_time(a0, a1).await; } };

// raft_server of release 6050980
const _: () = { fn check(it: &raft_server::client::health::Problem) { use raft_server::client::health::Problem::{NoLeader as _, NothingCommitted as _, NewDirectories as _, LostEntries as _, Unheard as _, Stuck as _, DiskStalled as _, Behind as _}; match it {
    raft_server::client::health::Problem::NoLeader => { }
    raft_server::client::health::Problem::NothingCommitted { leader: f0 } => { let _: *const u64 = &raw const *f0; }
    raft_server::client::health::Problem::NewDirectories { new: f0, old: f1, last_index: f2 } => { let _: *const std::vec::Vec<u64> = &raw const *f0; let _: *const std::vec::Vec<u64> = &raw const *f1; let _: *const u64 = &raw const *f2; }
    raft_server::client::health::Problem::LostEntries { node: f0, last_index: f1, acknowledged: f2 } => { let _: *const u64 = &raw const *f0; let _: *const u64 = &raw const *f1; let _: *const u64 = &raw const *f2; }
    raft_server::client::health::Problem::Unheard { node: f0, leader: f1, silence: f2, cause: f3 } => { let _: *const u64 = &raw const *f0; let _: *const u64 = &raw const *f1; let _: *const std::time::Duration = &raw const *f2; let _: *const raft_server::client::health::Cause = &raw const *f3; }
    raft_server::client::health::Problem::Stuck { node: f0, applied: f1, committed: f2, cause: f3 } => { let _: *const u64 = &raw const *f0; let _: *const u64 = &raw const *f1; let _: *const u64 = &raw const *f2; let _: *const raft_server::client::health::Cause = &raw const *f3; }
    raft_server::client::health::Problem::DiskStalled { node: f0 } => { let _: *const u64 = &raw const *f0; }
    raft_server::client::health::Problem::Behind { node: f0, applied: f1, goal: f2, cause: f3 } => { let _: *const u64 = &raw const *f0; let _: *const u64 = &raw const *f1; let _: *const u64 = &raw const *f2; let _: *const raft_server::client::health::Cause = &raw const *f3; }
    _ => {}
} } };
use raft_server::client::pb::GetMessageTraceRequest as _;
const _: () = { fn check(it: &raft_server::client::pb::GetMessageTraceRequest) { let raft_server::client::pb::GetMessageTraceRequest { all: f0, .. } = it; let _: *const bool = &raw const *f0; } };
const _: () = { fn check(it: raft_server::client::pb::GetMessageTraceRequest) { let _: raft_api::pb::GetMessageTraceRequest = it; } };
use raft_server::client::pb::GetMessageTraceResponse as _;
const _: () = { fn check(it: &raft_server::client::pb::GetMessageTraceResponse) { let raft_server::client::pb::GetMessageTraceResponse { trace: f0, messages: f1, .. } = it; let _: *const std::option::Option<raft_server::client::pb::GetTraceResponse> = &raw const *f0; let _: *const std::vec::Vec<raft_server::client::pb::TraceMessage> = &raw const *f1; } };
const _: () = { fn check(it: raft_server::client::pb::GetMessageTraceResponse) { let _: raft_api::pb::GetMessageTraceResponse = it; } };
use raft_server::client::pb::TraceMessage as _;
const _: () = { fn check(it: &raft_server::client::pb::TraceMessage) { let raft_server::client::pb::TraceMessage { mono_us: f0, kind: f1, from: f2, to: f3, term: f4, index: f5, refusal: f6, .. } = it; let _: *const u64 = &raw const *f0; let _: *const std::string::String = &raw const *f1; let _: *const u64 = &raw const *f2; let _: *const u64 = &raw const *f3; let _: *const u64 = &raw const *f4; let _: *const u64 = &raw const *f5; let _: *const std::string::String = &raw const *f6; } };
const _: () = { fn check(it: raft_server::client::pb::TraceMessage) { let _: raft_api::pb::TraceMessage = it; } };

// raft_server of release 861a748
use raft_server::NodeState as _;
const _: () = { fn check(it: &raft_server::NodeState) { let raft_server::NodeState { is_leader: f0, leader: f1, term: f2, applied_index: f3, .. } = it; let _: *const bool = &raw const *f0; let _: *const std::option::Option<raft_server::NodeId> = &raw const *f1; let _: *const u64 = &raw const *f2; let _: *const u64 = &raw const *f3; } };
const _: () = { fn check(it: raft_server::NodeState) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::default::Default + std::fmt::Debug + std::marker::Copy + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };
use raft_server::NodeWatch as _;
const _: () = { fn check(it: &raft_server::NodeWatch) { let raft_server::NodeWatch { .. } = it; } };
const _: () = { fn check(a0: &raft_server::NodeWatch) { let _: std::option::Option<raft_server::NodeState> = <raft_server::NodeWatch>::current(a0); } };
const _: () = { async fn check(a0: &mut raft_server::NodeWatch) { let _: std::option::Option<raft_server::NodeState> = <raft_server::NodeWatch>::changed(a0).await; } };
const _: () = { async fn check(a0: &mut raft_server::NodeWatch, a1: impl std::ops::FnMut(raft_server::NodeState) -> bool) { let _: std::option::Option<raft_server::NodeState> = <raft_server::NodeWatch>::wait_for(a0, a1).await; } };
const _: () = { fn check(it: raft_server::NodeWatch) -> impl std::clone::Clone + std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };
const _: () = { fn check(a0: &raft_server::ServerBuilder) { let _: raft_server::NodeWatch = <raft_server::ServerBuilder>::watch(a0); } };
const _: () = { fn check(it: &raft_server::client::FaultCause) { use raft_server::client::FaultCause::{OverQuota as _, Denied as _, PeerPort as _, Certificate as _, UntrustedNode as _, OtherName as _, FailedLeader as _, OtherStateMachine as _, Credentials as _, OtherId as _}; match it {
    raft_server::client::FaultCause::OverQuota => { }
    raft_server::client::FaultCause::Denied => { }
    raft_server::client::FaultCause::PeerPort => { }
    raft_server::client::FaultCause::Certificate => { }
    raft_server::client::FaultCause::UntrustedNode => { }
    raft_server::client::FaultCause::OtherName => { }
    raft_server::client::FaultCause::FailedLeader => { }
    raft_server::client::FaultCause::OtherStateMachine => { }
    raft_server::client::FaultCause::Credentials => { }
    raft_server::client::FaultCause::OtherId => { }
    _ => {}
} } };
const _: () = { fn check(it: &raft_server::client::StoreError) { use raft_server::client::StoreError::{Failed as _, Unknown as _, NotUpgraded as _, Compacted as _, FutureRevision as _, LeaseNotFound as _, LeaseLost as _, LockTimeout as _, Invalid as _, LockRevoked as _}; match it {
    raft_server::client::StoreError::Failed(f0) => { let _: *const raft_server::client::Failed = &raw const *f0; }
    raft_server::client::StoreError::Unknown(f0) => { let _: *const raft_server::client::Unknown = &raw const *f0; }
    raft_server::client::StoreError::NotUpgraded => { }
    raft_server::client::StoreError::Compacted { oldest: f0, .. } => { let _: *const std::option::Option<i64> = &raw const *f0; }
    raft_server::client::StoreError::FutureRevision => { }
    raft_server::client::StoreError::LeaseNotFound => { }
    raft_server::client::StoreError::LeaseLost => { }
    raft_server::client::StoreError::LockTimeout => { }
    raft_server::client::StoreError::Invalid(f0) => { let _: *const std::string::String = &raw const *f0; }
    raft_server::client::StoreError::LockRevoked => { }
    _ => {}
} } };
const _: () = { fn check(it: &raft_server::config::EtcdConfig) { let raft_server::config::EtcdConfig { request_bytes_max: f0, operations_max: f1, progress_interval: f2, keepalive_interval: f3, keepalive_timeout: f4, retention: f5, .. } = it; let _: *const std::option::Option<u64> = &raw const *f0; let _: *const u64 = &raw const *f1; let _: *const std::time::Duration = &raw const *f2; let _: *const std::time::Duration = &raw const *f3; let _: *const std::time::Duration = &raw const *f4; let _: *const std::option::Option<raft_server::config::Retention> = &raw const *f5; } };
