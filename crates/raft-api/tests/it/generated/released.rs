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

use raft_api::ClusterConfig as _;
use raft_api::cluster::ClusterConfig as _;
const _: () = { fn check(it: &raft_api::ClusterConfig) { let raft_api::ClusterConfig { path: f0, name: f1, nodes: f2, raft: f3, storage: f4, runner: f5 } = it; let _: *const std::path::PathBuf = &raw const *f0; let _: *const std::string::String = &raw const *f1; let _: *const std::vec::Vec<raft_api::cluster::NodeConfig> = &raw const *f2; let _: *const raft_api::cluster::RaftConfig = &raw const *f3; let _: *const raft_api::cluster::StorageConfig = &raw const *f4; let _: *const raft_api::cluster::RunnerConfig = &raw const *f5; } };
const _: () = { fn check(it: &raft_api::cluster::ClusterConfig) { let raft_api::cluster::ClusterConfig { path: f0, name: f1, nodes: f2, raft: f3, storage: f4, runner: f5 } = it; let _: *const std::path::PathBuf = &raw const *f0; let _: *const std::string::String = &raw const *f1; let _: *const std::vec::Vec<raft_api::cluster::NodeConfig> = &raw const *f2; let _: *const raft_api::cluster::RaftConfig = &raw const *f3; let _: *const raft_api::cluster::StorageConfig = &raw const *f4; let _: *const raft_api::cluster::RunnerConfig = &raw const *f5; } };
const _: () = { fn check(it: raft_api::cluster::ClusterConfig) { let _: raft_api::ClusterConfig = it; } };
const _: () = { fn check(a0: &std::path::Path) { let _: std::result::Result<raft_api::ClusterConfig, raft_api::ConfigError> = <raft_api::ClusterConfig>::load(a0); } };
const _: () = { fn check(a0: std::option::Option<&std::path::Path>) { let _: std::result::Result<std::option::Option<std::path::PathBuf>, raft_api::ConfigError> = <raft_api::ClusterConfig>::locate(a0); } };
const _: () = { fn check(a0: &raft_api::ClusterConfig, a1: raft_api::NodeId) { let _: std::option::Option<&raft_api::cluster::NodeConfig> = <raft_api::ClusterConfig>::node(a0, a1); } };
const _: () = { fn check(a0: &raft_api::ClusterConfig) { let _: raft_core::ClusterId = <raft_api::ClusterConfig>::cluster_id(a0); } };
const _: () = { fn check(a0: &raft_api::ClusterConfig) { let _: raft_core::Membership = <raft_api::ClusterConfig>::membership(a0); } };
const _: () = { fn check(a0: &raft_api::ClusterConfig, a1: raft_api::NodeId, a2: std::option::Option<&str>) { let _: std::result::Result<raft_api::cluster::NodeConfig, raft_api::ConfigError> = <raft_api::ClusterConfig>::newcomer(a0, a1, a2); } };
const _: () = { fn check(a0: &raft_api::ClusterConfig) { let _: std::vec::Vec<std::string::String> = <raft_api::ClusterConfig>::client_endpoints(a0); } };
const _: () = { fn check(a0: &raft_api::ClusterConfig) { let _: std::result::Result<std::option::Option<std::string::String>, raft_api::ConfigError> = <raft_api::ClusterConfig>::listen_host(a0); } };
const _: () = { fn check(a0: &raft_api::ClusterConfig) { let _: std::result::Result<raft_api::cluster::MemoryLimits, raft_api::ConfigError> = <raft_api::ClusterConfig>::memory_limits(a0); } };
const _: () = { fn check(a0: &raft_api::ClusterConfig) { let _: std::result::Result<raft_api::cluster::TlsMode, raft_api::ConfigError> = <raft_api::ClusterConfig>::tls(a0); } };
const _: () = { fn check(a0: &raft_api::ClusterConfig) { let _: std::result::Result<std::option::Option<raft_api::cluster::AccessRules>, raft_api::ConfigError> = <raft_api::ClusterConfig>::access(a0); } };
const _: () = { fn check(a0: &raft_api::ClusterConfig) { let _: std::result::Result<(), raft_api::ConfigError> = <raft_api::ClusterConfig>::check_data_dirs(a0); } };
const _: () = { fn check(a0: &raft_api::ClusterConfig) { let _: std::result::Result<(), raft_api::ConfigError> = <raft_api::ClusterConfig>::check_logs_dir(a0); } };
const _: () = { fn check(a0: &raft_api::ClusterConfig) { let _: std::vec::Vec<std::string::String> = <raft_api::ClusterConfig>::warnings(a0); } };
const _: () = { fn check(it: raft_api::ClusterConfig) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_api::ConfigError as _;
use raft_api::cluster::ConfigError as _;
use raft_api::yaml::ConfigError as _;
const _: () = { fn check(it: &raft_api::ConfigError) { let raft_api::ConfigError { .. } = it; } };
const _: () = { fn check(it: &raft_api::cluster::ConfigError) { let raft_api::cluster::ConfigError { .. } = it; } };
const _: () = { fn check(it: raft_api::cluster::ConfigError) { let _: raft_api::ConfigError = it; } };
const _: () = { fn check(it: &raft_api::yaml::ConfigError) { let raft_api::yaml::ConfigError { .. } = it; } };
const _: () = { fn check(it: raft_api::yaml::ConfigError) { let _: raft_api::ConfigError = it; } };
const _: () = { fn check(a0: raft_api::ConfigError, a1: impl std::convert::Into<std::string::String>) { let _: raft_api::ConfigError = <raft_api::ConfigError>::with_hint(a0, a1); } };
const _: () = { fn check(a0: &raft_api::ConfigError) { let _: &str = <raft_api::ConfigError>::reason(a0); } };
const _: () = { fn check(a0: &raft_api::ConfigError) { let _: std::option::Option<&str> = <raft_api::ConfigError>::hint(a0); } };
const _: () = { fn check(a0: &raft_api::ConfigError) { let _: bool = <raft_api::ConfigError>::is_not_found(a0); } };
const _: () = { fn check(a0: &raft_api::ConfigError) { let _: std::option::Option<(usize, usize)> = <raft_api::ConfigError>::position(a0); } };
const _: () = { fn check(it: raft_api::ConfigError) -> impl std::error::Error + std::fmt::Debug + std::fmt::Display + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_api::Contact as _;
use raft_api::NodeAddresses as _;
use raft_api::contact::Contact as _;
use raft_api::contact::NodeAddresses as _;
const _: () = { fn check(it: &raft_api::Contact) { let raft_api::Contact { peer: f0, client: f1, http: f2 } = it; let _: *const std::string::String = &raw const *f0; let _: *const std::string::String = &raw const *f1; let _: *const std::string::String = &raw const *f2; } };
const _: () = { fn check(it: &raft_api::NodeAddresses) { let raft_api::NodeAddresses { peer: f0, client: f1, http: f2 } = it; let _: *const std::string::String = &raw const *f0; let _: *const std::string::String = &raw const *f1; let _: *const std::string::String = &raw const *f2; } };
const _: () = { fn check(it: raft_api::NodeAddresses) { let _: raft_api::Contact = it; } };
const _: () = { fn check(it: &raft_api::contact::Contact) { let raft_api::contact::Contact { peer: f0, client: f1, http: f2 } = it; let _: *const std::string::String = &raw const *f0; let _: *const std::string::String = &raw const *f1; let _: *const std::string::String = &raw const *f2; } };
const _: () = { fn check(it: raft_api::contact::Contact) { let _: raft_api::Contact = it; } };
const _: () = { fn check(it: &raft_api::contact::NodeAddresses) { let raft_api::contact::NodeAddresses { peer: f0, client: f1, http: f2 } = it; let _: *const std::string::String = &raw const *f0; let _: *const std::string::String = &raw const *f1; let _: *const std::string::String = &raw const *f2; } };
const _: () = { fn check(it: raft_api::contact::NodeAddresses) { let _: raft_api::Contact = it; } };
const _: () = { fn check(a0: &raft_api::Contact) { let _: bytes::Bytes = <raft_api::Contact>::encode(a0); } };
const _: () = { fn check(a0: &raft_api::Contact) { let _: std::result::Result<(), std::string::String> = <raft_api::Contact>::check(a0); } };
const _: () = { fn check(a0: &bytes::Bytes) { let _: raft_api::Contact = <raft_api::Contact>::decode(a0); } };
const _: () = { fn check(it: raft_api::Contact) -> impl std::convert::From<raft_api::pb::Contact> { it } };
const _: () = { fn check(it: raft_api::pb::Contact) -> impl std::convert::From<raft_api::Contact> { it } };
const _: () = { fn check(it: raft_api::Contact) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::default::Default + std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_api::MEMBERS_MAX as _;
const _: () = { fn check() { let _: usize = raft_api::MEMBERS_MAX; } };

use raft_api::NodeId as _;
const _: () = { fn check(it: &raft_api::NodeId) { let raft_api::NodeId(f0) = it; let _: *const u64 = &raw const *f0; } };
const _: () = { fn check(it: raft_api::NodeId) { let _: raft_core::NodeId = it; } };

use raft_api::Verdict as _;
use raft_api::verdict::Verdict as _;
const _: () = { fn check(it: &raft_api::Verdict) { use raft_api::Verdict::{Done as _, NotAllDone as _, Degraded as _, TooSlow as _, Inconclusive as _, Damaged as _, Interrupted as _, NotReady as _, Usage as _, Internal as _, NotRecovered as _, Crashed as _, Unsafe as _}; match it {
    raft_api::Verdict::Done => { }
    raft_api::Verdict::NotAllDone => { }
    raft_api::Verdict::Degraded => { }
    raft_api::Verdict::TooSlow => { }
    raft_api::Verdict::Inconclusive => { }
    raft_api::Verdict::Damaged => { }
    raft_api::Verdict::Interrupted => { }
    raft_api::Verdict::NotReady => { }
    raft_api::Verdict::Usage => { }
    raft_api::Verdict::Internal => { }
    raft_api::Verdict::NotRecovered => { }
    raft_api::Verdict::Crashed => { }
    raft_api::Verdict::Unsafe => { }
    _ => {}
} } };
const _: () = { fn check(it: &raft_api::verdict::Verdict) { use raft_api::verdict::Verdict::{Done as _, NotAllDone as _, Degraded as _, TooSlow as _, Inconclusive as _, Damaged as _, Interrupted as _, NotReady as _, Usage as _, Internal as _, NotRecovered as _, Crashed as _, Unsafe as _}; match it {
    raft_api::verdict::Verdict::Done => { }
    raft_api::verdict::Verdict::NotAllDone => { }
    raft_api::verdict::Verdict::Degraded => { }
    raft_api::verdict::Verdict::TooSlow => { }
    raft_api::verdict::Verdict::Inconclusive => { }
    raft_api::verdict::Verdict::Damaged => { }
    raft_api::verdict::Verdict::Interrupted => { }
    raft_api::verdict::Verdict::NotReady => { }
    raft_api::verdict::Verdict::Usage => { }
    raft_api::verdict::Verdict::Internal => { }
    raft_api::verdict::Verdict::NotRecovered => { }
    raft_api::verdict::Verdict::Crashed => { }
    raft_api::verdict::Verdict::Unsafe => { }
    _ => {}
} } };
const _: () = { fn check(it: raft_api::verdict::Verdict) { let _: raft_api::Verdict = it; } };
const _: () = { fn check(a0: raft_api::Verdict) { let _: u8 = <raft_api::Verdict>::exit_code(a0); } };
const _: () = { fn check(a0: raft_api::Verdict) { let _: &'static str = <raft_api::Verdict>::word(a0); } };
const _: () = { fn check<T>(a0: impl std::iter::IntoIterator<Item = (raft_api::Verdict, T)>) { let _: std::option::Option<(raft_api::Verdict, T)> = <raft_api::Verdict>::gravest::<T>(a0); } };
const _: () = { fn check(it: std::process::ExitCode) -> impl std::convert::From<raft_api::Verdict> { it } };
const _: () = { fn check(it: raft_api::Verdict) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::Ord + std::cmp::PartialEq + std::cmp::PartialOrd + std::default::Default + std::fmt::Debug + std::hash::Hash + std::marker::Copy + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_api::address as _;

use raft_api::address::check as _;
const _: () = { fn check(a0: &str) { let _: std::result::Result<(), std::string::String> = raft_api::address::check(a0); } };

use raft_api::certificate_names as _;

use raft_api::certificate_names::client_and_cluster as _;
const _: () = { fn check(a0: &str) { let _: std::option::Option<(&str, &str)> = raft_api::certificate_names::client_and_cluster(a0); } };

use raft_api::certificate_names::is_usable_client as _;
const _: () = { fn check(a0: &str) { let _: bool = raft_api::certificate_names::is_usable_client(a0); } };

use raft_api::certificate_names::is_usable_cluster as _;
const _: () = { fn check(a0: &str) { let _: bool = raft_api::certificate_names::is_usable_cluster(a0); } };

use raft_api::certificate_names::of_any_node as _;
const _: () = { fn check(a0: &str) { let _: std::string::String = raft_api::certificate_names::of_any_node(a0); } };

use raft_api::certificate_names::of_client as _;
const _: () = { fn check(a0: &str, a1: &str) { let _: std::string::String = raft_api::certificate_names::of_client(a0, a1); } };

use raft_api::certificate_names::of_node as _;
const _: () = { fn check(a0: &str, a1: u64) { let _: std::string::String = raft_api::certificate_names::of_node(a0, a1); } };

use raft_api::cluster as _;

use raft_api::cluster::AccessRules as _;
const _: () = { fn check(it: raft_api::cluster::AccessRules) { let _: std::collections::BTreeMap<std::string::String, raft_api::cluster::ClientRights> = it; } };

use raft_api::cluster::ClientRights as _;
const _: () = { fn check(it: &raft_api::cluster::ClientRights) { use raft_api::cluster::ClientRights::{All as _, Limited as _}; match it {
    raft_api::cluster::ClientRights::All => { }
    raft_api::cluster::ClientRights::Limited { read: f0, write: f1 } => { let _: *const std::vec::Vec<std::string::String> = &raw const *f0; let _: *const std::vec::Vec<std::string::String> = &raw const *f1; }
    _ => {}
} } };
const _: () = { fn check(it: raft_api::cluster::ClientRights) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_api::cluster::MemoryLimits as _;
const _: () = { fn check(it: &raft_api::cluster::MemoryLimits) { let raft_api::cluster::MemoryLimits { memory: f0, quota: f1, .. } = it; let _: *const std::option::Option<u64> = &raw const *f0; let _: *const std::option::Option<u64> = &raw const *f1; } };
const _: () = { fn check(it: raft_api::cluster::MemoryLimits) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::default::Default + std::fmt::Debug + std::marker::Copy + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_api::cluster::NodeConfig as _;
const _: () = { fn check(it: &raft_api::cluster::NodeConfig) { let raft_api::cluster::NodeConfig { id: f0, peer: f1, client: f2, http: f3, env: f4, args: f5, data_dir: f6 } = it; let _: *const raft_api::NodeId = &raw const *f0; let _: *const std::string::String = &raw const *f1; let _: *const std::string::String = &raw const *f2; let _: *const std::string::String = &raw const *f3; let _: *const std::collections::BTreeMap<std::string::String, std::string::String> = &raw const *f4; let _: *const std::vec::Vec<std::string::String> = &raw const *f5; let _: *const std::path::PathBuf = &raw const *f6; } };
const _: () = { fn check(a0: &raft_api::cluster::NodeConfig) { let _: raft_api::Contact = <raft_api::cluster::NodeConfig>::contact(a0); } };
const _: () = { fn check(it: raft_api::cluster::NodeConfig) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_api::cluster::RaftConfig as _;
const _: () = { fn check(it: &raft_api::cluster::RaftConfig) { let raft_api::cluster::RaftConfig { heartbeat: f0, election_timeout: f1, fast_failover: f2, snapshot_entries: f3, snapshot_bytes: f4, trailing_entries: f5, command_bytes_max: f6 } = it; let _: *const std::time::Duration = &raw const *f0; let _: *const raft_api::units::DurationRange = &raw const *f1; let _: *const bool = &raw const *f2; let _: *const u64 = &raw const *f3; let _: *const u64 = &raw const *f4; let _: *const u64 = &raw const *f5; let _: *const u64 = &raw const *f6; } };
const _: () = { fn check(it: raft_api::cluster::RaftConfig) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_api::cluster::RunnerConfig as _;
const _: () = { fn check(it: &raft_api::cluster::RunnerConfig) { let raft_api::cluster::RunnerConfig { bin: f0, ready_timeout: f1, stop_grace: f2, logs_dir: f3 } = it; let _: *const std::option::Option<std::path::PathBuf> = &raw const *f0; let _: *const std::time::Duration = &raw const *f1; let _: *const std::time::Duration = &raw const *f2; let _: *const std::path::PathBuf = &raw const *f3; } };
const _: () = { fn check(it: raft_api::cluster::RunnerConfig) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_api::cluster::StorageConfig as _;
const _: () = { fn check(it: &raft_api::cluster::StorageConfig) { let raft_api::cluster::StorageConfig { segment_bytes: f0 } = it; let _: *const u64 = &raw const *f0; } };
const _: () = { fn check(it: raft_api::cluster::StorageConfig) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_api::cluster::TlsFiles as _;
const _: () = { fn check(it: &raft_api::cluster::TlsFiles) { let raft_api::cluster::TlsFiles { dir: f0, name: f1, optional: f2, .. } = it; let _: *const std::path::PathBuf = &raw const *f0; let _: *const std::string::String = &raw const *f1; let _: *const bool = &raw const *f2; } };
const _: () = { fn check(it: raft_api::cluster::TlsFiles) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_api::cluster::TlsMode as _;
const _: () = { fn check(it: &raft_api::cluster::TlsMode) { use raft_api::cluster::TlsMode::{Unset as _, Off as _, On as _}; match it {
    raft_api::cluster::TlsMode::Unset => { }
    raft_api::cluster::TlsMode::Off => { }
    raft_api::cluster::TlsMode::On(f0) => { let _: *const raft_api::cluster::TlsFiles = &raw const *f0; }
    _ => {}
} } };
const _: () = { fn check(it: raft_api::cluster::TlsMode) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::default::Default + std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_api::contact as _;

use raft_api::contact::MembersError as _;
const _: () = { fn check(it: &raft_api::contact::MembersError) { use raft_api::contact::MembersError::{NoId as _, Twice as _, Role as _, Address as _}; match it {
    raft_api::contact::MembersError::NoId => { }
    raft_api::contact::MembersError::Twice(f0) => { let _: *const u64 = &raw const *f0; }
    raft_api::contact::MembersError::Role(f0) => { let _: *const u64 = &raw const *f0; }
    raft_api::contact::MembersError::Address { id: f0, why: f1 } => { let _: *const u64 = &raw const *f0; let _: *const std::string::String = &raw const *f1; }
} } };
const _: () = { fn check(it: raft_api::contact::MembersError) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::error::Error + std::fmt::Debug + std::fmt::Display + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_api::contact::members_from_wire as _;
const _: () = { fn check(a0: std::vec::Vec<raft_api::pb::Member>) { let _: std::result::Result<raft_core::Membership, raft_api::contact::MembersError> = raft_api::contact::members_from_wire(a0); } };

use raft_api::contact::members_to_wire as _;
const _: () = { fn check(a0: &raft_core::Membership) { let _: std::vec::Vec<raft_api::pb::Member> = raft_api::contact::members_to_wire(a0); } };

use raft_api::contact::roles_from_wire as _;
const _: () = { fn check(a0: std::vec::Vec<raft_api::pb::Member>) { let _: std::result::Result<raft_core::Membership, raft_api::contact::MembersError> = raft_api::contact::roles_from_wire(a0); } };

use raft_api::convert as _;

use raft_api::convert::OutgoingFrame as _;
const _: () = { fn check(it: &raft_api::convert::OutgoingFrame) { let raft_api::convert::OutgoingFrame { .. } = it; } };
const _: () = { fn check(a0: std::vec::Vec<raft_core::Message>) { let _: raft_api::convert::OutgoingFrame = <raft_api::convert::OutgoingFrame>::new(a0); } };
const _: () = { fn check(a0: &raft_api::convert::OutgoingFrame) { let _: usize = <raft_api::convert::OutgoingFrame>::encoded_len(a0); } };
const _: () = { fn check(a0: &raft_api::convert::OutgoingFrame, a1: &mut (impl bytes::BufMut)) { let _: () = <raft_api::convert::OutgoingFrame>::encode(a0, a1); } };
const _: () = { fn check(it: raft_api::convert::OutgoingFrame) -> impl std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_api::convert::WireError as _;
const _: () = { fn check(it: &raft_api::convert::WireError) { use raft_api::convert::WireError::{UnknownBody as _, Missing as _, DamagedEntries as _, DamagedMembership as _}; match it {
    raft_api::convert::WireError::UnknownBody => { }
    raft_api::convert::WireError::Missing(f0) => { let _: *const &'static str = &raw const *f0; }
    raft_api::convert::WireError::DamagedEntries => { }
    raft_api::convert::WireError::DamagedMembership => { }
} } };
const _: () = { fn check(it: raft_api::convert::WireError) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::error::Error + std::fmt::Debug + std::fmt::Display + std::marker::Copy + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_api::convert::from_frame as _;
const _: () = { fn check(a0: raft_api::pb::PeerFrame, a1: &mut raft_core::pack::BytesArena) { let _: std::result::Result<std::vec::Vec<raft_core::Message>, raft_api::convert::WireError> = raft_api::convert::from_frame(a0, a1); } };

use raft_api::convert::to_frame as _;
const _: () = { fn check(a0: std::vec::Vec<raft_core::Message>) { let _: raft_api::pb::PeerFrame = raft_api::convert::to_frame(a0); } };

#[cfg(feature = "fold")]
use raft_api::fold as _;

#[cfg(feature = "fold")]
use raft_api::fold::fold as _;
#[cfg(feature = "fold")]
const _: () = { fn check(a0: &str, a1: usize, a2: usize) { let _: std::string::String = raft_api::fold::fold(a0, a1, a2); } };

use raft_api::host_names as _;

use raft_api::host_names::resolve_without_plugins as _;
const _: () = { fn check() { let _: () = raft_api::host_names::resolve_without_plugins(); } };

use raft_api::leaderless as _;

use raft_api::leaderless::VoterCount as _;
const _: () = { fn check(it: &raft_api::leaderless::VoterCount) { let raft_api::leaderless::VoterCount { up: f0, all: f1 } = it; let _: *const usize = &raw const *f0; let _: *const usize = &raw const *f1; } };
const _: () = { fn check(a0: raft_api::leaderless::VoterCount) { let _: usize = <raft_api::leaderless::VoterCount>::needed(a0); } };
const _: () = { fn check(a0: raft_api::leaderless::VoterCount, a1: std::option::Option<&str>) { let _: std::string::String = <raft_api::leaderless::VoterCount>::why_leaderless(a0, a1); } };
const _: () = { fn check(it: raft_api::leaderless::VoterCount) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::fmt::Debug + std::marker::Copy + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_api::local as _;

use raft_api::local::Found as _;
const _: () = { fn check(it: &raft_api::local::Found) { use raft_api::local::Found::{Nothing as _, One as _, Several as _}; match it {
    raft_api::local::Found::Nothing => { }
    raft_api::local::Found::One(f0) => { let _: *const std::boxed::Box<raft_api::ClusterConfig> = &raw const *f0; }
    raft_api::local::Found::Several(f0) => { let _: *const std::vec::Vec<raft_api::ClusterConfig> = &raw const *f0; }
} } };
const _: () = { fn check(it: raft_api::local::Found) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_api::local::MADE as _;
const _: () = { fn check() { let _: &str = raft_api::local::MADE; } };

use raft_api::local::find as _;
const _: () = { fn check(a0: std::option::Option<&std::path::Path>) { let _: std::result::Result<raft_api::local::Found, raft_api::ConfigError> = raft_api::local::find(a0); } };

use raft_api::local::home as _;
const _: () = { fn check(a0: &raft_api::ClusterConfig) { let _: std::path::PathBuf = raft_api::local::home(a0); } };

use raft_api::local::is_made as _;
const _: () = { fn check(a0: &std::path::Path) { let _: bool = raft_api::local::is_made(a0); } };

use raft_api::local::is_run as _;
const _: () = { fn check(a0: &raft_api::ClusterConfig) { let _: bool = raft_api::local::is_run(a0); } };

use raft_api::outlet as _;

use raft_api::outlet::Outlet as _;
const _: () = { fn check(it: &raft_api::outlet::Outlet) { let raft_api::outlet::Outlet { .. } = it; } };
const _: () = { fn check(a0: impl std::io::Write + std::marker::Send + 'static, a1: impl std::ops::FnMut(u64) + std::marker::Send + 'static) { let _: std::io::Result<raft_api::outlet::Outlet> = <raft_api::outlet::Outlet>::start(a0, a1); } };
const _: () = { fn check(a0: &raft_api::outlet::Outlet, a1: &[u8]) { let _: () = <raft_api::outlet::Outlet>::push(a0, a1); } };
const _: () = { fn check(a0: &raft_api::outlet::Outlet) { let _: bool = <raft_api::outlet::Outlet>::is_idle(a0); } };
const _: () = { fn check(a0: &raft_api::outlet::Outlet, a1: std::time::Duration) { let _: bool = <raft_api::outlet::Outlet>::flush(a0, a1); } };
const _: () = { fn check(it: raft_api::outlet::Outlet) -> impl std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_api::pb as _;

use raft_api::pb::Acquaintance as _;
const _: () = { fn check(it: &raft_api::pb::Acquaintance) { let raft_api::pb::Acquaintance { id: f0, incarnation: f1, since: f2 } = it; let _: *const u64 = &raw const *f0; let _: *const u64 = &raw const *f1; let _: *const std::option::Option<raft_api::pb::LogId> = &raw const *f2; } };
const _: () = { fn check(it: raft_api::pb::Acquaintance) -> impl prost::Message + std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::default::Default + std::fmt::Debug + std::hash::Hash + std::marker::Copy + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_api::pb::Append as _;
const _: () = { fn check(it: &raft_api::pb::Append) { let raft_api::pb::Append { prev: f0, entries: f1, commit: f2, met: f3 } = it; let _: *const std::option::Option<raft_api::pb::LogId> = &raw const *f0; let _: *const bytes::Bytes = &raw const *f1; let _: *const u64 = &raw const *f2; let _: *const std::vec::Vec<raft_api::pb::Acquaintance> = &raw const *f3; } };
const _: () = { fn check(it: raft_api::pb::Append) -> impl prost::Message + std::clone::Clone + std::cmp::PartialEq + std::default::Default + std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_api::pb::AppendConflict as _;
const _: () = { fn check(it: &raft_api::pb::AppendConflict) { let raft_api::pb::AppendConflict { rejected: f0, hint: f1 } = it; let _: *const std::option::Option<raft_api::pb::LogId> = &raw const *f0; let _: *const std::option::Option<raft_api::pb::LogId> = &raw const *f1; } };
const _: () = { fn check(it: raft_api::pb::AppendConflict) -> impl prost::Message + std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::default::Default + std::fmt::Debug + std::hash::Hash + std::marker::Copy + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_api::pb::AppendMatched as _;
const _: () = { fn check(it: &raft_api::pb::AppendMatched) { let raft_api::pb::AppendMatched { index: f0 } = it; let _: *const u64 = &raw const *f0; } };
const _: () = { fn check(it: raft_api::pb::AppendMatched) -> impl prost::Message + std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::default::Default + std::fmt::Debug + std::hash::Hash + std::marker::Copy + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_api::pb::BackupRequest as _;
const _: () = { fn check(it: &raft_api::pb::BackupRequest) { let raft_api::pb::BackupRequest {  } = it; } };
const _: () = { fn check(it: raft_api::pb::BackupRequest) -> impl prost::Message + std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::default::Default + std::fmt::Debug + std::hash::Hash + std::marker::Copy + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_api::pb::BackupResponse as _;
const _: () = { fn check(it: &raft_api::pb::BackupResponse) { let raft_api::pb::BackupResponse { header: f0, size: f1, data: f2, checksum: f3 } = it; let _: *const std::option::Option<raft_api::pb::Header> = &raw const *f0; let _: *const u64 = &raw const *f1; let _: *const bytes::Bytes = &raw const *f2; let _: *const std::option::Option<u32> = &raw const *f3; } };
const _: () = { fn check(a0: &raft_api::pb::BackupResponse) { let _: u32 = <raft_api::pb::BackupResponse>::checksum(a0); } };
const _: () = { fn check(it: raft_api::pb::BackupResponse) -> impl prost::Message + std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::default::Default + std::fmt::Debug + std::hash::Hash + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_api::pb::CasRequest as _;
const _: () = { fn check(it: &raft_api::pb::CasRequest) { let raft_api::pb::CasRequest { key: f0, expected: f1, value: f2, session: f3 } = it; let _: *const bytes::Bytes = &raw const *f0; let _: *const std::option::Option<bytes::Bytes> = &raw const *f1; let _: *const std::option::Option<bytes::Bytes> = &raw const *f2; let _: *const std::option::Option<raft_api::pb::Session> = &raw const *f3; } };
const _: () = { fn check(a0: &raft_api::pb::CasRequest) { let _: &[u8] = <raft_api::pb::CasRequest>::expected(a0); } };
const _: () = { fn check(a0: &raft_api::pb::CasRequest) { let _: &[u8] = <raft_api::pb::CasRequest>::value(a0); } };
const _: () = { fn check(it: raft_api::pb::CasRequest) -> impl prost::Message + std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::default::Default + std::fmt::Debug + std::hash::Hash + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_api::pb::CasResponse as _;
const _: () = { fn check(it: &raft_api::pb::CasResponse) { let raft_api::pb::CasResponse { header: f0, swapped: f1, actual: f2 } = it; let _: *const std::option::Option<raft_api::pb::Header> = &raw const *f0; let _: *const bool = &raw const *f1; let _: *const std::option::Option<bytes::Bytes> = &raw const *f2; } };
const _: () = { fn check(a0: &raft_api::pb::CasResponse) { let _: &[u8] = <raft_api::pb::CasResponse>::actual(a0); } };
const _: () = { fn check(it: raft_api::pb::CasResponse) -> impl prost::Message + std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::default::Default + std::fmt::Debug + std::hash::Hash + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_api::pb::Consistency as _;
const _: () = { fn check(it: &raft_api::pb::Consistency) { use raft_api::pb::Consistency::{Linearizable as _, Stale as _}; match it {
    raft_api::pb::Consistency::Linearizable => { }
    raft_api::pb::Consistency::Stale => { }
} } };
const _: () = { const fn check() { let _: ManuallyDrop<bool> = ManuallyDrop::new(<raft_api::pb::Consistency>::is_valid(any::<i32>())); } };
const _: () = { fn check(a0: i32) { let _: std::option::Option<raft_api::pb::Consistency> = <raft_api::pb::Consistency>::from_i32(a0); } };
const _: () = { fn check(a0: &raft_api::pb::Consistency) { let _: &'static str = <raft_api::pb::Consistency>::as_str_name(a0); } };
const _: () = { fn check(a0: &str) { let _: std::option::Option<raft_api::pb::Consistency> = <raft_api::pb::Consistency>::from_str_name(a0); } };
const _: () = { fn check(it: i32) -> impl std::convert::From<raft_api::pb::Consistency> { it } };
const _: () = { fn check(it: raft_api::pb::Consistency) -> impl std::convert::TryFrom<i32, Error = prost::UnknownEnumValue> { it } };
const _: () = { fn check(it: raft_api::pb::Consistency) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::Ord + std::cmp::PartialEq + std::cmp::PartialOrd + std::default::Default + std::fmt::Debug + std::hash::Hash + std::marker::Copy + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_api::pb::Contact as _;
const _: () = { fn check(it: &raft_api::pb::Contact) { let raft_api::pb::Contact { peer: f0, client: f1, http: f2 } = it; let _: *const std::string::String = &raw const *f0; let _: *const std::string::String = &raw const *f1; let _: *const std::string::String = &raw const *f2; } };
const _: () = { fn check(it: raft_api::Contact) -> impl std::convert::From<raft_api::pb::Contact> { it } };
const _: () = { fn check(it: raft_api::pb::Contact) -> impl std::convert::From<raft_api::Contact> { it } };
const _: () = { fn check(it: raft_api::pb::Contact) -> impl prost::Message + std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::default::Default + std::fmt::Debug + std::hash::Hash + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_api::pb::DeleteRequest as _;
const _: () = { fn check(it: &raft_api::pb::DeleteRequest) { let raft_api::pb::DeleteRequest { key: f0, session: f1 } = it; let _: *const bytes::Bytes = &raw const *f0; let _: *const std::option::Option<raft_api::pb::Session> = &raw const *f1; } };
const _: () = { fn check(it: raft_api::pb::DeleteRequest) -> impl prost::Message + std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::default::Default + std::fmt::Debug + std::hash::Hash + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_api::pb::DeleteResponse as _;
const _: () = { fn check(it: &raft_api::pb::DeleteResponse) { let raft_api::pb::DeleteResponse { header: f0, existed: f1 } = it; let _: *const std::option::Option<raft_api::pb::Header> = &raw const *f0; let _: *const bool = &raw const *f1; } };
const _: () = { fn check(it: raft_api::pb::DeleteResponse) -> impl prost::Message + std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::default::Default + std::fmt::Debug + std::hash::Hash + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_api::pb::DiskSpace as _;
const _: () = { fn check(it: &raft_api::pb::DiskSpace) { use raft_api::pb::DiskSpace::{Enough as _, Short as _, Out as _}; match it {
    raft_api::pb::DiskSpace::Enough => { }
    raft_api::pb::DiskSpace::Short => { }
    raft_api::pb::DiskSpace::Out => { }
} } };
const _: () = { const fn check() { let _: ManuallyDrop<bool> = ManuallyDrop::new(<raft_api::pb::DiskSpace>::is_valid(any::<i32>())); } };
const _: () = { fn check(a0: i32) { let _: std::option::Option<raft_api::pb::DiskSpace> = <raft_api::pb::DiskSpace>::from_i32(a0); } };
const _: () = { fn check(a0: &raft_api::pb::DiskSpace) { let _: &'static str = <raft_api::pb::DiskSpace>::as_str_name(a0); } };
const _: () = { fn check(a0: &str) { let _: std::option::Option<raft_api::pb::DiskSpace> = <raft_api::pb::DiskSpace>::from_str_name(a0); } };
const _: () = { fn check(it: i32) -> impl std::convert::From<raft_api::pb::DiskSpace> { it } };
const _: () = { fn check(it: raft_api::pb::DiskSpace) -> impl std::convert::TryFrom<i32, Error = prost::UnknownEnumValue> { it } };
const _: () = { fn check(it: raft_api::pb::DiskSpace) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::Ord + std::cmp::PartialEq + std::cmp::PartialOrd + std::default::Default + std::fmt::Debug + std::hash::Hash + std::marker::Copy + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_api::pb::FILE_DESCRIPTOR_SET as _;
const _: () = { fn check() { let _: &[u8] = raft_api::pb::FILE_DESCRIPTOR_SET; } };

use raft_api::pb::GetConfigurationRequest as _;
const _: () = { fn check(it: &raft_api::pb::GetConfigurationRequest) { let raft_api::pb::GetConfigurationRequest {  } = it; } };
const _: () = { fn check(it: raft_api::pb::GetConfigurationRequest) -> impl prost::Message + std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::default::Default + std::fmt::Debug + std::hash::Hash + std::marker::Copy + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_api::pb::GetConfigurationResponse as _;
const _: () = { fn check(it: &raft_api::pb::GetConfigurationResponse) { let raft_api::pb::GetConfigurationResponse { cluster: f0, members: f1, joint: f2, leader_id: f3, term: f4, node_id: f5, removed: f6 } = it; let _: *const std::string::String = &raw const *f0; let _: *const std::vec::Vec<raft_api::pb::Member> = &raw const *f1; let _: *const bool = &raw const *f2; let _: *const u64 = &raw const *f3; let _: *const u64 = &raw const *f4; let _: *const u64 = &raw const *f5; let _: *const bool = &raw const *f6; } };
const _: () = { fn check(it: raft_api::pb::GetConfigurationResponse) -> impl prost::Message + std::clone::Clone + std::cmp::PartialEq + std::default::Default + std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_api::pb::GetIdentityRequest as _;
const _: () = { fn check(it: &raft_api::pb::GetIdentityRequest) { let raft_api::pb::GetIdentityRequest {  } = it; } };
const _: () = { fn check(it: raft_api::pb::GetIdentityRequest) -> impl prost::Message + std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::default::Default + std::fmt::Debug + std::hash::Hash + std::marker::Copy + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_api::pb::GetIdentityResponse as _;
const _: () = { fn check(it: &raft_api::pb::GetIdentityResponse) { let raft_api::pb::GetIdentityResponse { cluster: f0, cluster_id: f1, node_id: f2, incarnation: f3, process: f4, level: f5, level_max: f6, members: f7, clock_ms: f8, unmet_members: f9, runs_on_copy: f10, rules: f11, rules_max: f12, is_open: f13, rights_checksum: f14, reload_error: f15, certificate_days_left: f16 } = it; let _: *const std::string::String = &raw const *f0; let _: *const u64 = &raw const *f1; let _: *const u64 = &raw const *f2; let _: *const u64 = &raw const *f3; let _: *const u64 = &raw const *f4; let _: *const u32 = &raw const *f5; let _: *const u32 = &raw const *f6; let _: *const std::vec::Vec<raft_api::pb::Member> = &raw const *f7; let _: *const u64 = &raw const *f8; let _: *const std::vec::Vec<u64> = &raw const *f9; let _: *const bool = &raw const *f10; let _: *const u32 = &raw const *f11; let _: *const u32 = &raw const *f12; let _: *const bool = &raw const *f13; let _: *const std::option::Option<u32> = &raw const *f14; let _: *const std::string::String = &raw const *f15; let _: *const std::option::Option<i64> = &raw const *f16; } };
const _: () = { fn check(a0: &raft_api::pb::GetIdentityResponse) { let _: u32 = <raft_api::pb::GetIdentityResponse>::rights_checksum(a0); } };
const _: () = { fn check(a0: &raft_api::pb::GetIdentityResponse) { let _: i64 = <raft_api::pb::GetIdentityResponse>::certificate_days_left(a0); } };
const _: () = { fn check(it: raft_api::pb::GetIdentityResponse) -> impl prost::Message + std::clone::Clone + std::cmp::PartialEq + std::default::Default + std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_api::pb::GetLeaderRequest as _;
const _: () = { fn check(it: &raft_api::pb::GetLeaderRequest) { let raft_api::pb::GetLeaderRequest {  } = it; } };
const _: () = { fn check(it: raft_api::pb::GetLeaderRequest) -> impl prost::Message + std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::default::Default + std::fmt::Debug + std::hash::Hash + std::marker::Copy + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_api::pb::GetLeaderResponse as _;
const _: () = { fn check(it: &raft_api::pb::GetLeaderResponse) { let raft_api::pb::GetLeaderResponse { leader_id: f0, leader_addr: f1, term: f2, node_id: f3, removed: f4, member_addrs: f5, cluster: f6 } = it; let _: *const u64 = &raw const *f0; let _: *const std::string::String = &raw const *f1; let _: *const u64 = &raw const *f2; let _: *const u64 = &raw const *f3; let _: *const bool = &raw const *f4; let _: *const std::vec::Vec<std::string::String> = &raw const *f5; let _: *const std::string::String = &raw const *f6; } };
const _: () = { fn check(it: raft_api::pb::GetLeaderResponse) -> impl prost::Message + std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::default::Default + std::fmt::Debug + std::hash::Hash + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_api::pb::GetMemoryRequest as _;
const _: () = { fn check(it: &raft_api::pb::GetMemoryRequest) { let raft_api::pb::GetMemoryRequest {  } = it; } };
const _: () = { fn check(it: raft_api::pb::GetMemoryRequest) -> impl prost::Message + std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::default::Default + std::fmt::Debug + std::hash::Hash + std::marker::Copy + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_api::pb::GetMemoryResponse as _;
const _: () = { fn check(it: &raft_api::pb::GetMemoryResponse) { let raft_api::pb::GetMemoryResponse { process_bytes: f0, state_bytes: f1, log_bytes: f2, snapshot_bytes: f3, request_bytes: f4, budget_bytes: f5, data_bytes: f6, quota_bytes: f7, snapshot_needs_space: f8 } = it; let _: *const u64 = &raw const *f0; let _: *const u64 = &raw const *f1; let _: *const u64 = &raw const *f2; let _: *const u64 = &raw const *f3; let _: *const u64 = &raw const *f4; let _: *const u64 = &raw const *f5; let _: *const u64 = &raw const *f6; let _: *const u64 = &raw const *f7; let _: *const bool = &raw const *f8; } };
const _: () = { fn check(it: raft_api::pb::GetMemoryResponse) -> impl prost::Message + std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::default::Default + std::fmt::Debug + std::hash::Hash + std::marker::Copy + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_api::pb::GetRequest as _;
const _: () = { fn check(it: &raft_api::pb::GetRequest) { let raft_api::pb::GetRequest { key: f0, consistency: f1 } = it; let _: *const bytes::Bytes = &raw const *f0; let _: *const i32 = &raw const *f1; } };
const _: () = { fn check(a0: &raft_api::pb::GetRequest) { let _: raft_api::pb::Consistency = <raft_api::pb::GetRequest>::consistency(a0); } };
const _: () = { fn check(a0: &mut raft_api::pb::GetRequest, a1: raft_api::pb::Consistency) { let _: () = <raft_api::pb::GetRequest>::set_consistency(a0, a1); } };
const _: () = { fn check(it: raft_api::pb::GetRequest) -> impl prost::Message + std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::default::Default + std::fmt::Debug + std::hash::Hash + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_api::pb::GetResponse as _;
const _: () = { fn check(it: &raft_api::pb::GetResponse) { let raft_api::pb::GetResponse { header: f0, value: f1 } = it; let _: *const std::option::Option<raft_api::pb::Header> = &raw const *f0; let _: *const std::option::Option<bytes::Bytes> = &raw const *f1; } };
const _: () = { fn check(a0: &raft_api::pb::GetResponse) { let _: &[u8] = <raft_api::pb::GetResponse>::value(a0); } };
const _: () = { fn check(it: raft_api::pb::GetResponse) -> impl prost::Message + std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::default::Default + std::fmt::Debug + std::hash::Hash + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_api::pb::Header as _;
const _: () = { fn check(it: &raft_api::pb::Header) { let raft_api::pb::Header { success: f0, refusal: f1, message: f2, leader_id: f3, leader_addr: f4, term: f5, index: f6, node_id: f7, members_as_of: f8 } = it; let _: *const bool = &raw const *f0; let _: *const i32 = &raw const *f1; let _: *const std::string::String = &raw const *f2; let _: *const u64 = &raw const *f3; let _: *const std::string::String = &raw const *f4; let _: *const u64 = &raw const *f5; let _: *const u64 = &raw const *f6; let _: *const u64 = &raw const *f7; let _: *const u64 = &raw const *f8; } };
const _: () = { fn check(a0: &raft_api::pb::Header) { let _: raft_api::pb::Refusal = <raft_api::pb::Header>::refusal(a0); } };
const _: () = { fn check(a0: &mut raft_api::pb::Header, a1: raft_api::pb::Refusal) { let _: () = <raft_api::pb::Header>::set_refusal(a0, a1); } };
const _: () = { fn check(it: raft_api::pb::Header) -> impl prost::Message + std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::default::Default + std::fmt::Debug + std::hash::Hash + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_api::pb::Heartbeat as _;
const _: () = { fn check(it: &raft_api::pb::Heartbeat) { let raft_api::pb::Heartbeat { round: f0, commit: f1, met: f2 } = it; let _: *const u64 = &raw const *f0; let _: *const u64 = &raw const *f1; let _: *const std::vec::Vec<raft_api::pb::Acquaintance> = &raw const *f2; } };
const _: () = { fn check(it: raft_api::pb::Heartbeat) -> impl prost::Message + std::clone::Clone + std::cmp::PartialEq + std::default::Default + std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_api::pb::HeartbeatReply as _;
const _: () = { fn check(it: &raft_api::pb::HeartbeatReply) { let raft_api::pb::HeartbeatReply { round: f0, received: f1, matched: f2, slow: f3, founder: f4 } = it; let _: *const u64 = &raw const *f0; let _: *const u64 = &raw const *f1; let _: *const u64 = &raw const *f2; let _: *const bool = &raw const *f3; let _: *const bool = &raw const *f4; } };
const _: () = { fn check(it: raft_api::pb::HeartbeatReply) -> impl prost::Message + std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::default::Default + std::fmt::Debug + std::hash::Hash + std::marker::Copy + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_api::pb::KeyValue as _;
const _: () = { fn check(it: &raft_api::pb::KeyValue) { let raft_api::pb::KeyValue { key: f0, value: f1 } = it; let _: *const bytes::Bytes = &raw const *f0; let _: *const bytes::Bytes = &raw const *f1; } };
const _: () = { fn check(it: raft_api::pb::KeyValue) -> impl prost::Message + std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::default::Default + std::fmt::Debug + std::hash::Hash + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_api::pb::LogId as _;
const _: () = { fn check(it: &raft_api::pb::LogId) { let raft_api::pb::LogId { term: f0, index: f1 } = it; let _: *const u64 = &raw const *f0; let _: *const u64 = &raw const *f1; } };
const _: () = { fn check(it: raft_api::pb::LogId) -> impl std::convert::From<raft_core::LogId> { it } };
const _: () = { fn check(it: raft_core::LogId) -> impl std::convert::From<raft_api::pb::LogId> { it } };
const _: () = { fn check(it: raft_api::pb::LogId) -> impl prost::Message + std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::default::Default + std::fmt::Debug + std::hash::Hash + std::marker::Copy + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_api::pb::Member as _;
const _: () = { fn check(it: &raft_api::pb::Member) { let raft_api::pb::Member { id: f0, peer_addr: f1, client_addr: f2, role: f3, http_addr: f4 } = it; let _: *const u64 = &raw const *f0; let _: *const std::string::String = &raw const *f1; let _: *const std::string::String = &raw const *f2; let _: *const i32 = &raw const *f3; let _: *const std::string::String = &raw const *f4; } };
const _: () = { fn check(a0: &raft_api::pb::Member) { let _: raft_api::pb::MemberRole = <raft_api::pb::Member>::role(a0); } };
const _: () = { fn check(a0: &mut raft_api::pb::Member, a1: raft_api::pb::MemberRole) { let _: () = <raft_api::pb::Member>::set_role(a0, a1); } };
const _: () = { fn check(it: raft_api::pb::Member) -> impl prost::Message + std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::default::Default + std::fmt::Debug + std::hash::Hash + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_api::pb::MemberRole as _;
const _: () = { fn check(it: &raft_api::pb::MemberRole) { use raft_api::pb::MemberRole::{Voter as _, Learner as _, Outgoing as _}; match it {
    raft_api::pb::MemberRole::Voter => { }
    raft_api::pb::MemberRole::Learner => { }
    raft_api::pb::MemberRole::Outgoing => { }
} } };
const _: () = { const fn check() { let _: ManuallyDrop<bool> = ManuallyDrop::new(<raft_api::pb::MemberRole>::is_valid(any::<i32>())); } };
const _: () = { fn check(a0: i32) { let _: std::option::Option<raft_api::pb::MemberRole> = <raft_api::pb::MemberRole>::from_i32(a0); } };
const _: () = { fn check(a0: &raft_api::pb::MemberRole) { let _: &'static str = <raft_api::pb::MemberRole>::as_str_name(a0); } };
const _: () = { fn check(a0: &str) { let _: std::option::Option<raft_api::pb::MemberRole> = <raft_api::pb::MemberRole>::from_str_name(a0); } };
const _: () = { fn check(it: i32) -> impl std::convert::From<raft_api::pb::MemberRole> { it } };
const _: () = { fn check(it: raft_api::pb::MemberRole) -> impl std::convert::TryFrom<i32, Error = prost::UnknownEnumValue> { it } };
const _: () = { fn check(it: raft_api::pb::MemberRole) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::Ord + std::cmp::PartialEq + std::cmp::PartialOrd + std::default::Default + std::fmt::Debug + std::hash::Hash + std::marker::Copy + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_api::pb::OpenSessionRequest as _;
const _: () = { fn check(it: &raft_api::pb::OpenSessionRequest) { let raft_api::pb::OpenSessionRequest {  } = it; } };
const _: () = { fn check(it: raft_api::pb::OpenSessionRequest) -> impl prost::Message + std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::default::Default + std::fmt::Debug + std::hash::Hash + std::marker::Copy + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_api::pb::OpenSessionResponse as _;
const _: () = { fn check(it: &raft_api::pb::OpenSessionResponse) { let raft_api::pb::OpenSessionResponse { header: f0, session_id: f1 } = it; let _: *const std::option::Option<raft_api::pb::Header> = &raw const *f0; let _: *const u64 = &raw const *f1; } };
const _: () = { fn check(it: raft_api::pb::OpenSessionResponse) -> impl prost::Message + std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::default::Default + std::fmt::Debug + std::hash::Hash + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_api::pb::PeerFrame as _;
const _: () = { fn check(it: &raft_api::pb::PeerFrame) { let raft_api::pb::PeerFrame { cluster: f0, from: f1, to: f2, incarnation: f3, messages: f4, contact: f5 } = it; let _: *const u64 = &raw const *f0; let _: *const u64 = &raw const *f1; let _: *const u64 = &raw const *f2; let _: *const u64 = &raw const *f3; let _: *const std::vec::Vec<raft_api::pb::PeerMessage> = &raw const *f4; let _: *const std::option::Option<raft_api::pb::Contact> = &raw const *f5; } };
const _: () = { fn check(it: raft_api::pb::PeerFrame) -> impl prost::Message + std::clone::Clone + std::cmp::PartialEq + std::default::Default + std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_api::pb::PeerMessage as _;
const _: () = { fn check(it: &raft_api::pb::PeerMessage) { let raft_api::pb::PeerMessage { term: f0, body: f1 } = it; let _: *const u64 = &raw const *f0; let _: *const std::option::Option<raft_api::pb::peer_message::Body> = &raw const *f1; } };
const _: () = { fn check(it: raft_api::pb::PeerMessage) -> impl prost::Message + std::clone::Clone + std::cmp::PartialEq + std::default::Default + std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_api::pb::PeerNotice as _;
const _: () = { fn check(it: &raft_api::pb::PeerNotice) { let raft_api::pb::PeerNotice { cluster: f0, node_id: f1, incarnation: f2, refusal: f3 } = it; let _: *const u64 = &raw const *f0; let _: *const u64 = &raw const *f1; let _: *const u64 = &raw const *f2; let _: *const std::string::String = &raw const *f3; } };
const _: () = { fn check(it: raft_api::pb::PeerNotice) -> impl prost::Message + std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::default::Default + std::fmt::Debug + std::hash::Hash + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_api::pb::PeerProcess as _;
const _: () = { fn check(it: &raft_api::pb::PeerProcess) { let raft_api::pb::PeerProcess { process: f0, level: f1, cluster_id: f2, in_use_at: f3, rules: f4 } = it; let _: *const u64 = &raw const *f0; let _: *const u32 = &raw const *f1; let _: *const u64 = &raw const *f2; let _: *const std::string::String = &raw const *f3; let _: *const u32 = &raw const *f4; } };
const _: () = { fn check(it: raft_api::pb::PeerProcess) -> impl prost::Message + std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::default::Default + std::fmt::Debug + std::hash::Hash + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_api::pb::PeerStatus as _;
const _: () = { fn check(it: &raft_api::pb::PeerStatus) { let raft_api::pb::PeerStatus { id: f0, match_index: f1, next_index: f2, state: f3, heard_ms: f4 } = it; let _: *const u64 = &raw const *f0; let _: *const u64 = &raw const *f1; let _: *const u64 = &raw const *f2; let _: *const std::string::String = &raw const *f3; let _: *const u64 = &raw const *f4; } };
const _: () = { fn check(it: raft_api::pb::PeerStatus) -> impl prost::Message + std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::default::Default + std::fmt::Debug + std::hash::Hash + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_api::pb::PreVote as _;
const _: () = { fn check(it: &raft_api::pb::PreVote) { let raft_api::pb::PreVote { last: f0, since: f1, yours: f2 } = it; let _: *const std::option::Option<raft_api::pb::LogId> = &raw const *f0; let _: *const std::option::Option<raft_api::pb::LogId> = &raw const *f1; let _: *const std::option::Option<raft_api::pb::LogId> = &raw const *f2; } };
const _: () = { fn check(it: raft_api::pb::PreVote) -> impl prost::Message + std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::default::Default + std::fmt::Debug + std::hash::Hash + std::marker::Copy + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_api::pb::ProposeRequest as _;
const _: () = { fn check(it: &raft_api::pb::ProposeRequest) { let raft_api::pb::ProposeRequest { data: f0, session: f1 } = it; let _: *const bytes::Bytes = &raw const *f0; let _: *const std::option::Option<raft_api::pb::Session> = &raw const *f1; } };
const _: () = { fn check(it: raft_api::pb::ProposeRequest) -> impl prost::Message + std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::default::Default + std::fmt::Debug + std::hash::Hash + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_api::pb::ProposeResponse as _;
const _: () = { fn check(it: &raft_api::pb::ProposeResponse) { let raft_api::pb::ProposeResponse { success: f0, leader_id: f1, leader_addr: f2, term: f3, index: f4, result: f5, refusal: f6, message: f7, duplicate: f8, node_id: f9, members_as_of: f10 } = it; let _: *const bool = &raw const *f0; let _: *const u64 = &raw const *f1; let _: *const std::string::String = &raw const *f2; let _: *const u64 = &raw const *f3; let _: *const u64 = &raw const *f4; let _: *const bytes::Bytes = &raw const *f5; let _: *const i32 = &raw const *f6; let _: *const std::string::String = &raw const *f7; let _: *const bool = &raw const *f8; let _: *const u64 = &raw const *f9; let _: *const u64 = &raw const *f10; } };
const _: () = { fn check(a0: &raft_api::pb::ProposeResponse) { let _: raft_api::pb::Refusal = <raft_api::pb::ProposeResponse>::refusal(a0); } };
const _: () = { fn check(a0: &mut raft_api::pb::ProposeResponse, a1: raft_api::pb::Refusal) { let _: () = <raft_api::pb::ProposeResponse>::set_refusal(a0, a1); } };
const _: () = { fn check(it: raft_api::pb::ProposeResponse) -> impl prost::Message + std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::default::Default + std::fmt::Debug + std::hash::Hash + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_api::pb::PutRequest as _;
const _: () = { fn check(it: &raft_api::pb::PutRequest) { let raft_api::pb::PutRequest { key: f0, value: f1, session: f2 } = it; let _: *const bytes::Bytes = &raw const *f0; let _: *const bytes::Bytes = &raw const *f1; let _: *const std::option::Option<raft_api::pb::Session> = &raw const *f2; } };
const _: () = { fn check(it: raft_api::pb::PutRequest) -> impl prost::Message + std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::default::Default + std::fmt::Debug + std::hash::Hash + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_api::pb::PutResponse as _;
const _: () = { fn check(it: &raft_api::pb::PutResponse) { let raft_api::pb::PutResponse { header: f0, replaced: f1 } = it; let _: *const std::option::Option<raft_api::pb::Header> = &raw const *f0; let _: *const bool = &raw const *f1; } };
const _: () = { fn check(it: raft_api::pb::PutResponse) -> impl prost::Message + std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::default::Default + std::fmt::Debug + std::hash::Hash + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_api::pb::QueryRequest as _;
const _: () = { fn check(it: &raft_api::pb::QueryRequest) { let raft_api::pb::QueryRequest { data: f0, consistency: f1 } = it; let _: *const bytes::Bytes = &raw const *f0; let _: *const i32 = &raw const *f1; } };
const _: () = { fn check(a0: &raft_api::pb::QueryRequest) { let _: raft_api::pb::Consistency = <raft_api::pb::QueryRequest>::consistency(a0); } };
const _: () = { fn check(a0: &mut raft_api::pb::QueryRequest, a1: raft_api::pb::Consistency) { let _: () = <raft_api::pb::QueryRequest>::set_consistency(a0, a1); } };
const _: () = { fn check(it: raft_api::pb::QueryRequest) -> impl prost::Message + std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::default::Default + std::fmt::Debug + std::hash::Hash + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_api::pb::QueryResponse as _;
const _: () = { fn check(it: &raft_api::pb::QueryResponse) { let raft_api::pb::QueryResponse { header: f0, result: f1 } = it; let _: *const std::option::Option<raft_api::pb::Header> = &raw const *f0; let _: *const bytes::Bytes = &raw const *f1; } };
const _: () = { fn check(it: raft_api::pb::QueryResponse) -> impl prost::Message + std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::default::Default + std::fmt::Debug + std::hash::Hash + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_api::pb::RangeRequest as _;
const _: () = { fn check(it: &raft_api::pb::RangeRequest) { let raft_api::pb::RangeRequest { start: f0, end: f1, limit: f2, consistency: f3 } = it; let _: *const bytes::Bytes = &raw const *f0; let _: *const bytes::Bytes = &raw const *f1; let _: *const u32 = &raw const *f2; let _: *const i32 = &raw const *f3; } };
const _: () = { fn check(a0: &raft_api::pb::RangeRequest) { let _: raft_api::pb::Consistency = <raft_api::pb::RangeRequest>::consistency(a0); } };
const _: () = { fn check(a0: &mut raft_api::pb::RangeRequest, a1: raft_api::pb::Consistency) { let _: () = <raft_api::pb::RangeRequest>::set_consistency(a0, a1); } };
const _: () = { fn check(it: raft_api::pb::RangeRequest) -> impl prost::Message + std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::default::Default + std::fmt::Debug + std::hash::Hash + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_api::pb::RangeResponse as _;
const _: () = { fn check(it: &raft_api::pb::RangeResponse) { let raft_api::pb::RangeResponse { header: f0, pairs: f1, more: f2 } = it; let _: *const std::option::Option<raft_api::pb::Header> = &raw const *f0; let _: *const std::vec::Vec<raft_api::pb::KeyValue> = &raw const *f1; let _: *const bool = &raw const *f2; } };
const _: () = { fn check(it: raft_api::pb::RangeResponse) -> impl prost::Message + std::clone::Clone + std::cmp::PartialEq + std::default::Default + std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_api::pb::ReadId as _;
const _: () = { fn check(it: &raft_api::pb::ReadId) { let raft_api::pb::ReadId { start: f0, number: f1 } = it; let _: *const u64 = &raw const *f0; let _: *const u64 = &raw const *f1; } };
const _: () = { fn check(it: raft_api::pb::ReadId) -> impl std::convert::From<raft_core::ReadId> { it } };
const _: () = { fn check(it: raft_api::pb::ReadId) -> impl prost::Message + std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::default::Default + std::fmt::Debug + std::hash::Hash + std::marker::Copy + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_api::pb::ReadIndex as _;
const _: () = { fn check(it: &raft_api::pb::ReadIndex) { let raft_api::pb::ReadIndex { id: f0 } = it; let _: *const std::option::Option<raft_api::pb::ReadId> = &raw const *f0; } };
const _: () = { fn check(it: raft_api::pb::ReadIndex) -> impl prost::Message + std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::default::Default + std::fmt::Debug + std::hash::Hash + std::marker::Copy + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_api::pb::ReadIndexReply as _;
const _: () = { fn check(it: &raft_api::pb::ReadIndexReply) { let raft_api::pb::ReadIndexReply { id: f0, index: f1 } = it; let _: *const std::option::Option<raft_api::pb::ReadId> = &raw const *f0; let _: *const u64 = &raw const *f1; } };
const _: () = { fn check(it: raft_api::pb::ReadIndexReply) -> impl prost::Message + std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::default::Default + std::fmt::Debug + std::hash::Hash + std::marker::Copy + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_api::pb::Refusal as _;
const _: () = { fn check(it: &raft_api::pb::Refusal) { use raft_api::pb::Refusal::{None as _, NotLeader as _, Overloaded as _, OutcomeUnknown as _, SessionUnknown as _, SessionStale as _, TooLarge as _, Invalid as _, Stopping as _, DiskFull as _, Transferring as _, MembershipSenseless as _, MembershipTooEarly as _, MembershipInProgress as _, MembershipChanged as _, MembershipUnreachable as _, MembershipBehind as _, Transfer as _, MembershipTooMany as _, Removed as _}; match it {
    raft_api::pb::Refusal::None => { }
    raft_api::pb::Refusal::NotLeader => { }
    raft_api::pb::Refusal::Overloaded => { }
    raft_api::pb::Refusal::OutcomeUnknown => { }
    raft_api::pb::Refusal::SessionUnknown => { }
    raft_api::pb::Refusal::SessionStale => { }
    raft_api::pb::Refusal::TooLarge => { }
    raft_api::pb::Refusal::Invalid => { }
    raft_api::pb::Refusal::Stopping => { }
    raft_api::pb::Refusal::DiskFull => { }
    raft_api::pb::Refusal::Transferring => { }
    raft_api::pb::Refusal::MembershipSenseless => { }
    raft_api::pb::Refusal::MembershipTooEarly => { }
    raft_api::pb::Refusal::MembershipInProgress => { }
    raft_api::pb::Refusal::MembershipChanged => { }
    raft_api::pb::Refusal::MembershipUnreachable => { }
    raft_api::pb::Refusal::MembershipBehind => { }
    raft_api::pb::Refusal::Transfer => { }
    raft_api::pb::Refusal::MembershipTooMany => { }
    raft_api::pb::Refusal::Removed => { }
} } };
const _: () = { const fn check() { let _: ManuallyDrop<bool> = ManuallyDrop::new(<raft_api::pb::Refusal>::is_valid(any::<i32>())); } };
const _: () = { fn check(a0: i32) { let _: std::option::Option<raft_api::pb::Refusal> = <raft_api::pb::Refusal>::from_i32(a0); } };
const _: () = { fn check(a0: &raft_api::pb::Refusal) { let _: &'static str = <raft_api::pb::Refusal>::as_str_name(a0); } };
const _: () = { fn check(a0: &str) { let _: std::option::Option<raft_api::pb::Refusal> = <raft_api::pb::Refusal>::from_str_name(a0); } };
const _: () = { fn check(it: i32) -> impl std::convert::From<raft_api::pb::Refusal> { it } };
const _: () = { fn check(it: raft_api::pb::Refusal) -> impl std::convert::TryFrom<i32, Error = prost::UnknownEnumValue> { it } };
const _: () = { fn check(it: raft_api::pb::Refusal) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::Ord + std::cmp::PartialEq + std::cmp::PartialOrd + std::default::Default + std::fmt::Debug + std::hash::Hash + std::marker::Copy + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_api::pb::Removed as _;
const _: () = { fn check(it: &raft_api::pb::Removed) { let raft_api::pb::Removed { as_of: f0 } = it; let _: *const std::option::Option<raft_api::pb::LogId> = &raw const *f0; } };
const _: () = { fn check(it: raft_api::pb::Removed) -> impl prost::Message + std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::default::Default + std::fmt::Debug + std::hash::Hash + std::marker::Copy + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_api::pb::Role as _;
const _: () = { fn check(it: &raft_api::pb::Role) { use raft_api::pb::Role::{Follower as _, PreCandidate as _, Candidate as _, Leader as _, Learner as _}; match it {
    raft_api::pb::Role::Follower => { }
    raft_api::pb::Role::PreCandidate => { }
    raft_api::pb::Role::Candidate => { }
    raft_api::pb::Role::Leader => { }
    raft_api::pb::Role::Learner => { }
} } };
const _: () = { const fn check() { let _: ManuallyDrop<bool> = ManuallyDrop::new(<raft_api::pb::Role>::is_valid(any::<i32>())); } };
const _: () = { fn check(a0: i32) { let _: std::option::Option<raft_api::pb::Role> = <raft_api::pb::Role>::from_i32(a0); } };
const _: () = { fn check(a0: &raft_api::pb::Role) { let _: &'static str = <raft_api::pb::Role>::as_str_name(a0); } };
const _: () = { fn check(a0: &str) { let _: std::option::Option<raft_api::pb::Role> = <raft_api::pb::Role>::from_str_name(a0); } };
const _: () = { fn check(it: i32) -> impl std::convert::From<raft_api::pb::Role> { it } };
const _: () = { fn check(it: raft_api::pb::Role) -> impl std::convert::TryFrom<i32, Error = prost::UnknownEnumValue> { it } };
const _: () = { fn check(it: raft_api::pb::Role) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::Ord + std::cmp::PartialEq + std::cmp::PartialOrd + std::default::Default + std::fmt::Debug + std::hash::Hash + std::marker::Copy + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_api::pb::Session as _;
const _: () = { fn check(it: &raft_api::pb::Session) { let raft_api::pb::Session { id: f0, sequence: f1, first_outstanding: f2 } = it; let _: *const u64 = &raw const *f0; let _: *const u64 = &raw const *f1; let _: *const u64 = &raw const *f2; } };
const _: () = { fn check(it: raft_api::pb::Session) -> impl prost::Message + std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::default::Default + std::fmt::Debug + std::hash::Hash + std::marker::Copy + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_api::pb::SetConfigurationRequest as _;
const _: () = { fn check(it: &raft_api::pb::SetConfigurationRequest) { let raft_api::pb::SetConfigurationRequest { members: f0, expected: f1, force: f2 } = it; let _: *const std::vec::Vec<raft_api::pb::Member> = &raw const *f0; let _: *const std::vec::Vec<raft_api::pb::Member> = &raw const *f1; let _: *const bool = &raw const *f2; } };
const _: () = { fn check(it: raft_api::pb::SetConfigurationRequest) -> impl prost::Message + std::clone::Clone + std::cmp::PartialEq + std::default::Default + std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_api::pb::SetConfigurationResponse as _;
const _: () = { fn check(it: &raft_api::pb::SetConfigurationResponse) { let raft_api::pb::SetConfigurationResponse { header: f0, members: f1, joint: f2 } = it; let _: *const std::option::Option<raft_api::pb::Header> = &raw const *f0; let _: *const std::vec::Vec<raft_api::pb::Member> = &raw const *f1; let _: *const bool = &raw const *f2; } };
const _: () = { fn check(it: raft_api::pb::SetConfigurationResponse) -> impl prost::Message + std::clone::Clone + std::cmp::PartialEq + std::default::Default + std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_api::pb::SnapshotChunk as _;
const _: () = { fn check(it: &raft_api::pb::SnapshotChunk) { let raft_api::pb::SnapshotChunk { meta: f0, offset: f1, data: f2, checksum: f3, met: f4 } = it; let _: *const std::option::Option<raft_api::pb::SnapshotMeta> = &raw const *f0; let _: *const u64 = &raw const *f1; let _: *const bytes::Bytes = &raw const *f2; let _: *const u32 = &raw const *f3; let _: *const std::vec::Vec<raft_api::pb::Acquaintance> = &raw const *f4; } };
const _: () = { fn check(it: raft_api::pb::SnapshotChunk) -> impl prost::Message + std::clone::Clone + std::cmp::PartialEq + std::default::Default + std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_api::pb::SnapshotMeta as _;
const _: () = { fn check(it: &raft_api::pb::SnapshotMeta) { let raft_api::pb::SnapshotMeta { last: f0, membership: f1, size: f2, checksum: f3 } = it; let _: *const std::option::Option<raft_api::pb::LogId> = &raw const *f0; let _: *const bytes::Bytes = &raw const *f1; let _: *const u64 = &raw const *f2; let _: *const u32 = &raw const *f3; } };
const _: () = { fn check(it: raft_api::pb::SnapshotMeta) -> impl std::convert::From<raft_core::SnapshotMeta> { it } };
const _: () = { fn check(it: raft_core::SnapshotMeta) -> impl std::convert::TryFrom<raft_api::pb::SnapshotMeta, Error = raft_api::convert::WireError> { it } };
const _: () = { fn check(it: raft_api::pb::SnapshotMeta) -> impl prost::Message + std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::default::Default + std::fmt::Debug + std::hash::Hash + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_api::pb::SnapshotReply as _;
const _: () = { fn check(it: &raft_api::pb::SnapshotReply) { let raft_api::pb::SnapshotReply { last: f0, next_offset: f1, installed: f2 } = it; let _: *const std::option::Option<raft_api::pb::LogId> = &raw const *f0; let _: *const u64 = &raw const *f1; let _: *const bool = &raw const *f2; } };
const _: () = { fn check(it: raft_api::pb::SnapshotReply) -> impl prost::Message + std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::default::Default + std::fmt::Debug + std::hash::Hash + std::marker::Copy + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_api::pb::Stage as _;
const _: () = { fn check(it: &raft_api::pb::Stage) { let raft_api::pb::Stage { name: f0, count: f1, histogram: f2 } = it; let _: *const std::string::String = &raw const *f0; let _: *const u64 = &raw const *f1; let _: *const bytes::Bytes = &raw const *f2; } };
const _: () = { fn check(it: raft_api::pb::Stage) -> impl prost::Message + std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::default::Default + std::fmt::Debug + std::hash::Hash + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_api::pb::StatusRequest as _;
const _: () = { fn check(it: &raft_api::pb::StatusRequest) { let raft_api::pb::StatusRequest { stages: f0 } = it; let _: *const bool = &raw const *f0; } };
const _: () = { fn check(it: raft_api::pb::StatusRequest) -> impl prost::Message + std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::default::Default + std::fmt::Debug + std::hash::Hash + std::marker::Copy + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_api::pb::StatusResponse as _;
const _: () = { fn check(it: &raft_api::pb::StatusResponse) { let raft_api::pb::StatusResponse { node_id: f0, cluster: f1, role: f2, term: f3, leader_id: f4, leader_addr: f5, first_index: f6, last_index: f7, durable_index: f8, commit_index: f9, applied_index: f10, snapshot_index: f11, state_hash: f12, peers: f13, sessions: f14, duplicates: f15, pid: f16, uptime_ms: f17, version: f18, debug_build: f19, incarnation: f20, data_dir: f21, entries_persisted: f22, syncs: f23, keys: f24, campaigns_timeout: f25, campaigns_leader_lost: f26, campaigns_transfer: f27, messages_dropped: f28, removed: f29, disk_slow: f30, snapshot_bytes_received: f31, disk_space: f32, stages: f33 } = it; let _: *const u64 = &raw const *f0; let _: *const std::string::String = &raw const *f1; let _: *const i32 = &raw const *f2; let _: *const u64 = &raw const *f3; let _: *const u64 = &raw const *f4; let _: *const std::string::String = &raw const *f5; let _: *const u64 = &raw const *f6; let _: *const u64 = &raw const *f7; let _: *const u64 = &raw const *f8; let _: *const u64 = &raw const *f9; let _: *const u64 = &raw const *f10; let _: *const u64 = &raw const *f11; let _: *const u64 = &raw const *f12; let _: *const std::vec::Vec<raft_api::pb::PeerStatus> = &raw const *f13; let _: *const u64 = &raw const *f14; let _: *const u64 = &raw const *f15; let _: *const u64 = &raw const *f16; let _: *const u64 = &raw const *f17; let _: *const std::string::String = &raw const *f18; let _: *const bool = &raw const *f19; let _: *const u64 = &raw const *f20; let _: *const std::string::String = &raw const *f21; let _: *const u64 = &raw const *f22; let _: *const u64 = &raw const *f23; let _: *const u64 = &raw const *f24; let _: *const u64 = &raw const *f25; let _: *const u64 = &raw const *f26; let _: *const u64 = &raw const *f27; let _: *const u64 = &raw const *f28; let _: *const bool = &raw const *f29; let _: *const bool = &raw const *f30; let _: *const u64 = &raw const *f31; let _: *const i32 = &raw const *f32; let _: *const std::vec::Vec<raft_api::pb::Stage> = &raw const *f33; } };
const _: () = { fn check(a0: &raft_api::pb::StatusResponse) { let _: raft_api::pb::Role = <raft_api::pb::StatusResponse>::role(a0); } };
const _: () = { fn check(a0: &mut raft_api::pb::StatusResponse, a1: raft_api::pb::Role) { let _: () = <raft_api::pb::StatusResponse>::set_role(a0, a1); } };
const _: () = { fn check(a0: &raft_api::pb::StatusResponse) { let _: raft_api::pb::DiskSpace = <raft_api::pb::StatusResponse>::disk_space(a0); } };
const _: () = { fn check(a0: &mut raft_api::pb::StatusResponse, a1: raft_api::pb::DiskSpace) { let _: () = <raft_api::pb::StatusResponse>::set_disk_space(a0, a1); } };
const _: () = { fn check(it: raft_api::pb::StatusResponse) -> impl prost::Message + std::clone::Clone + std::cmp::PartialEq + std::default::Default + std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_api::pb::Stranger as _;
const _: () = { fn check(it: &raft_api::pb::Stranger) { let raft_api::pb::Stranger { known: f0 } = it; let _: *const u64 = &raw const *f0; } };
const _: () = { fn check(it: raft_api::pb::Stranger) -> impl prost::Message + std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::default::Default + std::fmt::Debug + std::hash::Hash + std::marker::Copy + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_api::pb::TimeoutNow as _;
const _: () = { fn check(it: &raft_api::pb::TimeoutNow) { let raft_api::pb::TimeoutNow {  } = it; } };
const _: () = { fn check(it: raft_api::pb::TimeoutNow) -> impl prost::Message + std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::default::Default + std::fmt::Debug + std::hash::Hash + std::marker::Copy + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_api::pb::TransferLeadershipRequest as _;
const _: () = { fn check(it: &raft_api::pb::TransferLeadershipRequest) { let raft_api::pb::TransferLeadershipRequest { to: f0 } = it; let _: *const u64 = &raw const *f0; } };
const _: () = { fn check(it: raft_api::pb::TransferLeadershipRequest) -> impl prost::Message + std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::default::Default + std::fmt::Debug + std::hash::Hash + std::marker::Copy + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_api::pb::TransferLeadershipResponse as _;
const _: () = { fn check(it: &raft_api::pb::TransferLeadershipResponse) { let raft_api::pb::TransferLeadershipResponse { header: f0 } = it; let _: *const std::option::Option<raft_api::pb::Header> = &raw const *f0; } };
const _: () = { fn check(it: raft_api::pb::TransferLeadershipResponse) -> impl prost::Message + std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::default::Default + std::fmt::Debug + std::hash::Hash + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_api::pb::UpgradeRequest as _;
const _: () = { fn check(it: &raft_api::pb::UpgradeRequest) { let raft_api::pb::UpgradeRequest {  } = it; } };
const _: () = { fn check(it: raft_api::pb::UpgradeRequest) -> impl prost::Message + std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::default::Default + std::fmt::Debug + std::hash::Hash + std::marker::Copy + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_api::pb::UpgradeResponse as _;
const _: () = { fn check(it: &raft_api::pb::UpgradeResponse) { let raft_api::pb::UpgradeResponse { header: f0, level: f1, level_before: f2, rules: f3, rules_before: f4 } = it; let _: *const std::option::Option<raft_api::pb::Header> = &raw const *f0; let _: *const u32 = &raw const *f1; let _: *const u32 = &raw const *f2; let _: *const u32 = &raw const *f3; let _: *const u32 = &raw const *f4; } };
const _: () = { fn check(it: raft_api::pb::UpgradeResponse) -> impl prost::Message + std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::default::Default + std::fmt::Debug + std::hash::Hash + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_api::pb::Vote as _;
const _: () = { fn check(it: &raft_api::pb::Vote) { let raft_api::pb::Vote { last: f0, handed_over: f1, since: f2, yours: f3 } = it; let _: *const std::option::Option<raft_api::pb::LogId> = &raw const *f0; let _: *const bool = &raw const *f1; let _: *const std::option::Option<raft_api::pb::LogId> = &raw const *f2; let _: *const std::option::Option<raft_api::pb::LogId> = &raw const *f3; } };
const _: () = { fn check(it: raft_api::pb::Vote) -> impl prost::Message + std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::default::Default + std::fmt::Debug + std::hash::Hash + std::marker::Copy + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_api::pb::VoteReply as _;
const _: () = { fn check(it: &raft_api::pb::VoteReply) { let raft_api::pb::VoteReply { granted: f0, asked: f1 } = it; let _: *const bool = &raw const *f0; let _: *const u64 = &raw const *f1; } };
const _: () = { fn check(it: raft_api::pb::VoteReply) -> impl prost::Message + std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::default::Default + std::fmt::Debug + std::hash::Hash + std::marker::Copy + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_api::pb::cluster_rpc_client as _;

use raft_api::pb::cluster_rpc_client::ClusterRpcClient as _;
const _: () = { fn check<T>(it: &raft_api::pb::cluster_rpc_client::ClusterRpcClient<T>) { let raft_api::pb::cluster_rpc_client::ClusterRpcClient { .. } = it; } };
const _: () = { async fn check<D>(a0: D) where D: std::convert::TryInto<tonic::transport::Endpoint>, <D as std::convert::TryInto<tonic::transport::Endpoint>>::Error: std::convert::Into<tonic::codegen::StdError> { let _: std::result::Result<raft_api::pb::cluster_rpc_client::ClusterRpcClient<tonic::transport::Channel>, tonic::transport::Error> = <raft_api::pb::cluster_rpc_client::ClusterRpcClient<tonic::transport::Channel>>::connect::<D>(a0).await; } };
const _: () = { fn check<T>(a0: T) where T: tonic::client::GrpcService<tonic::body::Body>, <T as tonic::client::GrpcService<tonic::body::Body>>::Error: std::convert::Into<tonic::codegen::StdError>, <T as tonic::client::GrpcService<tonic::body::Body>>::ResponseBody: tonic::codegen::Body<Data = bytes::Bytes> + std::marker::Send + 'static, <<T as tonic::client::GrpcService<tonic::body::Body>>::ResponseBody as tonic::codegen::Body>::Error: std::convert::Into<tonic::codegen::StdError> + std::marker::Send { let _: raft_api::pb::cluster_rpc_client::ClusterRpcClient<T> = <raft_api::pb::cluster_rpc_client::ClusterRpcClient<T>>::new(a0); } };
const _: () = { fn check<T>(a0: T, a1: tonic::codegen::http::Uri) where T: tonic::client::GrpcService<tonic::body::Body>, <T as tonic::client::GrpcService<tonic::body::Body>>::Error: std::convert::Into<tonic::codegen::StdError>, <T as tonic::client::GrpcService<tonic::body::Body>>::ResponseBody: tonic::codegen::Body<Data = bytes::Bytes> + std::marker::Send + 'static, <<T as tonic::client::GrpcService<tonic::body::Body>>::ResponseBody as tonic::codegen::Body>::Error: std::convert::Into<tonic::codegen::StdError> + std::marker::Send { let _: raft_api::pb::cluster_rpc_client::ClusterRpcClient<T> = <raft_api::pb::cluster_rpc_client::ClusterRpcClient<T>>::with_origin(a0, a1); } };
const _: () = { fn check<T, F>(a0: T, a1: F) where T: tonic::client::GrpcService<tonic::body::Body>, <T as tonic::client::GrpcService<tonic::body::Body>>::Error: std::convert::Into<tonic::codegen::StdError>, <T as tonic::client::GrpcService<tonic::body::Body>>::ResponseBody: tonic::codegen::Body<Data = bytes::Bytes> + std::marker::Send + 'static, <<T as tonic::client::GrpcService<tonic::body::Body>>::ResponseBody as tonic::codegen::Body>::Error: std::convert::Into<tonic::codegen::StdError> + std::marker::Send, F: tonic::service::Interceptor, <T as tonic::client::GrpcService<tonic::body::Body>>::ResponseBody: std::default::Default, T: tonic::codegen::Service<tonic::codegen::http::Request<tonic::body::Body>, Response = tonic::codegen::http::Response<<T as tonic::client::GrpcService<tonic::body::Body>>::ResponseBody>>, <T as tonic::codegen::Service<tonic::codegen::http::Request<tonic::body::Body>>>::Error: std::convert::Into<tonic::codegen::StdError> + std::marker::Send + std::marker::Sync { let _: raft_api::pb::cluster_rpc_client::ClusterRpcClient<tonic::codegen::InterceptedService<T, F>> = <raft_api::pb::cluster_rpc_client::ClusterRpcClient<T>>::with_interceptor::<F>(a0, a1); } };
const _: () = { fn check<T>(a0: raft_api::pb::cluster_rpc_client::ClusterRpcClient<T>, a1: tonic::codec::CompressionEncoding) where T: tonic::client::GrpcService<tonic::body::Body>, <T as tonic::client::GrpcService<tonic::body::Body>>::Error: std::convert::Into<tonic::codegen::StdError>, <T as tonic::client::GrpcService<tonic::body::Body>>::ResponseBody: tonic::codegen::Body<Data = bytes::Bytes> + std::marker::Send + 'static, <<T as tonic::client::GrpcService<tonic::body::Body>>::ResponseBody as tonic::codegen::Body>::Error: std::convert::Into<tonic::codegen::StdError> + std::marker::Send { let _: raft_api::pb::cluster_rpc_client::ClusterRpcClient<T> = <raft_api::pb::cluster_rpc_client::ClusterRpcClient<T>>::send_compressed(a0, a1); } };
const _: () = { fn check<T>(a0: raft_api::pb::cluster_rpc_client::ClusterRpcClient<T>, a1: tonic::codec::CompressionEncoding) where T: tonic::client::GrpcService<tonic::body::Body>, <T as tonic::client::GrpcService<tonic::body::Body>>::Error: std::convert::Into<tonic::codegen::StdError>, <T as tonic::client::GrpcService<tonic::body::Body>>::ResponseBody: tonic::codegen::Body<Data = bytes::Bytes> + std::marker::Send + 'static, <<T as tonic::client::GrpcService<tonic::body::Body>>::ResponseBody as tonic::codegen::Body>::Error: std::convert::Into<tonic::codegen::StdError> + std::marker::Send { let _: raft_api::pb::cluster_rpc_client::ClusterRpcClient<T> = <raft_api::pb::cluster_rpc_client::ClusterRpcClient<T>>::accept_compressed(a0, a1); } };
const _: () = { fn check<T>(a0: raft_api::pb::cluster_rpc_client::ClusterRpcClient<T>, a1: usize) where T: tonic::client::GrpcService<tonic::body::Body>, <T as tonic::client::GrpcService<tonic::body::Body>>::Error: std::convert::Into<tonic::codegen::StdError>, <T as tonic::client::GrpcService<tonic::body::Body>>::ResponseBody: tonic::codegen::Body<Data = bytes::Bytes> + std::marker::Send + 'static, <<T as tonic::client::GrpcService<tonic::body::Body>>::ResponseBody as tonic::codegen::Body>::Error: std::convert::Into<tonic::codegen::StdError> + std::marker::Send { let _: raft_api::pb::cluster_rpc_client::ClusterRpcClient<T> = <raft_api::pb::cluster_rpc_client::ClusterRpcClient<T>>::max_decoding_message_size(a0, a1); } };
const _: () = { fn check<T>(a0: raft_api::pb::cluster_rpc_client::ClusterRpcClient<T>, a1: usize) where T: tonic::client::GrpcService<tonic::body::Body>, <T as tonic::client::GrpcService<tonic::body::Body>>::Error: std::convert::Into<tonic::codegen::StdError>, <T as tonic::client::GrpcService<tonic::body::Body>>::ResponseBody: tonic::codegen::Body<Data = bytes::Bytes> + std::marker::Send + 'static, <<T as tonic::client::GrpcService<tonic::body::Body>>::ResponseBody as tonic::codegen::Body>::Error: std::convert::Into<tonic::codegen::StdError> + std::marker::Send { let _: raft_api::pb::cluster_rpc_client::ClusterRpcClient<T> = <raft_api::pb::cluster_rpc_client::ClusterRpcClient<T>>::max_encoding_message_size(a0, a1); } };
const _: () = { async fn check<T>(a0: &mut raft_api::pb::cluster_rpc_client::ClusterRpcClient<T>, a1: impl tonic::IntoRequest<raft_api::pb::GetIdentityRequest>) where T: tonic::client::GrpcService<tonic::body::Body>, <T as tonic::client::GrpcService<tonic::body::Body>>::Error: std::convert::Into<tonic::codegen::StdError>, <T as tonic::client::GrpcService<tonic::body::Body>>::ResponseBody: tonic::codegen::Body<Data = bytes::Bytes> + std::marker::Send + 'static, <<T as tonic::client::GrpcService<tonic::body::Body>>::ResponseBody as tonic::codegen::Body>::Error: std::convert::Into<tonic::codegen::StdError> + std::marker::Send { let _: std::result::Result<tonic::Response<raft_api::pb::GetIdentityResponse>, tonic::Status> = <raft_api::pb::cluster_rpc_client::ClusterRpcClient<T>>::get_identity(a0, a1).await; } };
const _: () = { async fn check<T>(a0: &mut raft_api::pb::cluster_rpc_client::ClusterRpcClient<T>, a1: impl tonic::IntoRequest<raft_api::pb::UpgradeRequest>) where T: tonic::client::GrpcService<tonic::body::Body>, <T as tonic::client::GrpcService<tonic::body::Body>>::Error: std::convert::Into<tonic::codegen::StdError>, <T as tonic::client::GrpcService<tonic::body::Body>>::ResponseBody: tonic::codegen::Body<Data = bytes::Bytes> + std::marker::Send + 'static, <<T as tonic::client::GrpcService<tonic::body::Body>>::ResponseBody as tonic::codegen::Body>::Error: std::convert::Into<tonic::codegen::StdError> + std::marker::Send { let _: std::result::Result<tonic::Response<raft_api::pb::UpgradeResponse>, tonic::Status> = <raft_api::pb::cluster_rpc_client::ClusterRpcClient<T>>::upgrade(a0, a1).await; } };
const _: () = { async fn check<T>(a0: &mut raft_api::pb::cluster_rpc_client::ClusterRpcClient<T>, a1: impl tonic::IntoRequest<raft_api::pb::GetMemoryRequest>) where T: tonic::client::GrpcService<tonic::body::Body>, <T as tonic::client::GrpcService<tonic::body::Body>>::Error: std::convert::Into<tonic::codegen::StdError>, <T as tonic::client::GrpcService<tonic::body::Body>>::ResponseBody: tonic::codegen::Body<Data = bytes::Bytes> + std::marker::Send + 'static, <<T as tonic::client::GrpcService<tonic::body::Body>>::ResponseBody as tonic::codegen::Body>::Error: std::convert::Into<tonic::codegen::StdError> + std::marker::Send { let _: std::result::Result<tonic::Response<raft_api::pb::GetMemoryResponse>, tonic::Status> = <raft_api::pb::cluster_rpc_client::ClusterRpcClient<T>>::get_memory(a0, a1).await; } };
const _: () = { async fn check<T>(a0: &mut raft_api::pb::cluster_rpc_client::ClusterRpcClient<T>, a1: impl tonic::IntoRequest<raft_api::pb::BackupRequest>) where T: tonic::client::GrpcService<tonic::body::Body>, <T as tonic::client::GrpcService<tonic::body::Body>>::Error: std::convert::Into<tonic::codegen::StdError>, <T as tonic::client::GrpcService<tonic::body::Body>>::ResponseBody: tonic::codegen::Body<Data = bytes::Bytes> + std::marker::Send + 'static, <<T as tonic::client::GrpcService<tonic::body::Body>>::ResponseBody as tonic::codegen::Body>::Error: std::convert::Into<tonic::codegen::StdError> + std::marker::Send { let _: std::result::Result<tonic::Response<tonic::codec::Streaming<raft_api::pb::BackupResponse>>, tonic::Status> = <raft_api::pb::cluster_rpc_client::ClusterRpcClient<T>>::backup(a0, a1).await; } };
const _: () = { fn check<T>(it: raft_api::pb::cluster_rpc_client::ClusterRpcClient<T>) -> impl std::marker::Send where T: std::marker::Send { it } };
const _: () = { fn check<T>(it: raft_api::pb::cluster_rpc_client::ClusterRpcClient<T>) -> impl std::marker::Sync where T: std::marker::Sync { it } };
const _: () = { fn check<T>(it: raft_api::pb::cluster_rpc_client::ClusterRpcClient<T>) -> impl std::marker::Unpin where T: std::marker::Unpin { it } };
const _: () = { fn check<T: std::fmt::Debug>(it: raft_api::pb::cluster_rpc_client::ClusterRpcClient<T>) -> impl std::fmt::Debug { it } };
const _: () = { fn check<T: std::clone::Clone>(it: raft_api::pb::cluster_rpc_client::ClusterRpcClient<T>) -> impl std::clone::Clone { it } };

use raft_api::pb::cluster_rpc_server as _;

use raft_api::pb::cluster_rpc_server::ClusterRpc as _;
const _: () = { struct Outside<T>(T); impl<This: raft_api::pb::cluster_rpc_server::ClusterRpc> raft_api::pb::cluster_rpc_server::ClusterRpc for Outside<This> where Self: std::marker::Send + std::marker::Sync + 'static {
} };
const _: () = { fn check<'life0, 'async_trait, This: raft_api::pb::cluster_rpc_server::ClusterRpc>(a0: &'life0 This, a1: tonic::Request<raft_api::pb::GetIdentityRequest>) where This: 'async_trait, 'life0: 'async_trait { let _: std::pin::Pin<std::boxed::Box<dyn std::future::Future<Output = std::result::Result<tonic::Response<raft_api::pb::GetIdentityResponse>, tonic::Status>> + std::marker::Send + 'async_trait>> = <This as raft_api::pb::cluster_rpc_server::ClusterRpc>::get_identity(a0, a1); } };
const _: () = { fn check<'life0, 'async_trait, This: raft_api::pb::cluster_rpc_server::ClusterRpc>(a0: &'life0 This, a1: tonic::Request<raft_api::pb::UpgradeRequest>) where This: 'async_trait, 'life0: 'async_trait { let _: std::pin::Pin<std::boxed::Box<dyn std::future::Future<Output = std::result::Result<tonic::Response<raft_api::pb::UpgradeResponse>, tonic::Status>> + std::marker::Send + 'async_trait>> = <This as raft_api::pb::cluster_rpc_server::ClusterRpc>::upgrade(a0, a1); } };
const _: () = { fn check<'life0, 'async_trait, This: raft_api::pb::cluster_rpc_server::ClusterRpc>(a0: &'life0 This, a1: tonic::Request<raft_api::pb::GetMemoryRequest>) where This: 'async_trait, 'life0: 'async_trait { let _: std::pin::Pin<std::boxed::Box<dyn std::future::Future<Output = std::result::Result<tonic::Response<raft_api::pb::GetMemoryResponse>, tonic::Status>> + std::marker::Send + 'async_trait>> = <This as raft_api::pb::cluster_rpc_server::ClusterRpc>::get_memory(a0, a1); } };
const _: () = { fn check<'life0, 'async_trait, This: raft_api::pb::cluster_rpc_server::ClusterRpc>(a0: &'life0 This, a1: tonic::Request<raft_api::pb::BackupRequest>) where This: 'async_trait, 'life0: 'async_trait { let _: std::pin::Pin<std::boxed::Box<dyn std::future::Future<Output = std::result::Result<tonic::Response<tonic::codegen::BoxStream<raft_api::pb::BackupResponse>>, tonic::Status>> + std::marker::Send + 'async_trait>> = <This as raft_api::pb::cluster_rpc_server::ClusterRpc>::backup(a0, a1); } };
const _: () = { fn check(_: &dyn raft_api::pb::cluster_rpc_server::ClusterRpc) {  } };

use raft_api::pb::cluster_rpc_server::ClusterRpcServer as _;
const _: () = { fn check<T>(it: &raft_api::pb::cluster_rpc_server::ClusterRpcServer<T>) { let raft_api::pb::cluster_rpc_server::ClusterRpcServer { .. } = it; } };
const _: () = { fn check<T>(a0: T) { let _: raft_api::pb::cluster_rpc_server::ClusterRpcServer<T> = <raft_api::pb::cluster_rpc_server::ClusterRpcServer<T>>::new(a0); } };
const _: () = { fn check<T>(a0: std::sync::Arc<T>) { let _: raft_api::pb::cluster_rpc_server::ClusterRpcServer<T> = <raft_api::pb::cluster_rpc_server::ClusterRpcServer<T>>::from_arc(a0); } };
const _: () = { fn check<T, F>(a0: T, a1: F) where F: tonic::service::Interceptor { let _: tonic::codegen::InterceptedService<raft_api::pb::cluster_rpc_server::ClusterRpcServer<T>, F> = <raft_api::pb::cluster_rpc_server::ClusterRpcServer<T>>::with_interceptor::<F>(a0, a1); } };
const _: () = { fn check<T>(a0: raft_api::pb::cluster_rpc_server::ClusterRpcServer<T>, a1: tonic::codec::CompressionEncoding) { let _: raft_api::pb::cluster_rpc_server::ClusterRpcServer<T> = <raft_api::pb::cluster_rpc_server::ClusterRpcServer<T>>::accept_compressed(a0, a1); } };
const _: () = { fn check<T>(a0: raft_api::pb::cluster_rpc_server::ClusterRpcServer<T>, a1: tonic::codec::CompressionEncoding) { let _: raft_api::pb::cluster_rpc_server::ClusterRpcServer<T> = <raft_api::pb::cluster_rpc_server::ClusterRpcServer<T>>::send_compressed(a0, a1); } };
const _: () = { fn check<T>(a0: raft_api::pb::cluster_rpc_server::ClusterRpcServer<T>, a1: usize) { let _: raft_api::pb::cluster_rpc_server::ClusterRpcServer<T> = <raft_api::pb::cluster_rpc_server::ClusterRpcServer<T>>::max_decoding_message_size(a0, a1); } };
const _: () = { fn check<T>(a0: raft_api::pb::cluster_rpc_server::ClusterRpcServer<T>, a1: usize) { let _: raft_api::pb::cluster_rpc_server::ClusterRpcServer<T> = <raft_api::pb::cluster_rpc_server::ClusterRpcServer<T>>::max_encoding_message_size(a0, a1); } };
const _: () = { fn check<T, B>(it: raft_api::pb::cluster_rpc_server::ClusterRpcServer<T>) -> impl tonic::codegen::Service<tonic::codegen::http::Request<B>, Response = tonic::codegen::http::Response<tonic::body::Body>, Error = std::convert::Infallible, Future = std::pin::Pin<std::boxed::Box<dyn std::future::Future<Output = std::result::Result<<raft_api::pb::cluster_rpc_server::ClusterRpcServer<T> as tonic::codegen::Service<tonic::codegen::http::Request<B>>>::Response, <raft_api::pb::cluster_rpc_server::ClusterRpcServer<T> as tonic::codegen::Service<tonic::codegen::http::Request<B>>>::Error>> + std::marker::Send>>> where T: raft_api::pb::cluster_rpc_server::ClusterRpc, B: tonic::codegen::Body + std::marker::Send + 'static, B::Error: std::convert::Into<tonic::codegen::StdError> + std::marker::Send + 'static { it } };
const _: () = { fn check<T>(it: raft_api::pb::cluster_rpc_server::ClusterRpcServer<T>) -> impl std::marker::Send + std::marker::Sync where T: std::marker::Sync + std::marker::Send { it } };
const _: () = { fn check<T>(it: raft_api::pb::cluster_rpc_server::ClusterRpcServer<T>) -> impl std::clone::Clone + std::marker::Unpin + tonic::server::NamedService { it } };
const _: () = { fn check<T: std::fmt::Debug>(it: raft_api::pb::cluster_rpc_server::ClusterRpcServer<T>) -> impl std::fmt::Debug { it } };

use raft_api::pb::cluster_rpc_server::SERVICE_NAME as _;
const _: () = { fn check() { let _: &str = raft_api::pb::cluster_rpc_server::SERVICE_NAME; } };

#[cfg(feature = "etcd")]
use raft_api::pb::etcd as _;

#[cfg(feature = "etcd")]
use raft_api::pb::etcd::Compare as _;
#[cfg(feature = "etcd")]
const _: () = { fn check(it: &raft_api::pb::etcd::Compare) { let raft_api::pb::etcd::Compare { result: f0, target: f1, key: f2, target_union: f3 } = it; let _: *const i32 = &raw const *f0; let _: *const i32 = &raw const *f1; let _: *const bytes::Bytes = &raw const *f2; let _: *const std::option::Option<raft_api::pb::etcd::compare::TargetUnion> = &raw const *f3; } };
#[cfg(feature = "etcd")]
const _: () = { fn check(a0: &raft_api::pb::etcd::Compare) { let _: raft_api::pb::etcd::compare::CompareResult = <raft_api::pb::etcd::Compare>::result(a0); } };
#[cfg(feature = "etcd")]
const _: () = { fn check(a0: &mut raft_api::pb::etcd::Compare, a1: raft_api::pb::etcd::compare::CompareResult) { let _: () = <raft_api::pb::etcd::Compare>::set_result(a0, a1); } };
#[cfg(feature = "etcd")]
const _: () = { fn check(a0: &raft_api::pb::etcd::Compare) { let _: raft_api::pb::etcd::compare::CompareTarget = <raft_api::pb::etcd::Compare>::target(a0); } };
#[cfg(feature = "etcd")]
const _: () = { fn check(a0: &mut raft_api::pb::etcd::Compare, a1: raft_api::pb::etcd::compare::CompareTarget) { let _: () = <raft_api::pb::etcd::Compare>::set_target(a0, a1); } };
#[cfg(feature = "etcd")]
const _: () = { fn check(it: raft_api::pb::etcd::Compare) -> impl prost::Message + std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::default::Default + std::fmt::Debug + std::hash::Hash + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

#[cfg(feature = "etcd")]
use raft_api::pb::etcd::HashKvRequest as _;
#[cfg(feature = "etcd")]
const _: () = { fn check(it: &raft_api::pb::etcd::HashKvRequest) { let raft_api::pb::etcd::HashKvRequest { revision: f0 } = it; let _: *const i64 = &raw const *f0; } };
#[cfg(feature = "etcd")]
const _: () = { fn check(it: raft_api::pb::etcd::HashKvRequest) -> impl prost::Message + std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::default::Default + std::fmt::Debug + std::hash::Hash + std::marker::Copy + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

#[cfg(feature = "etcd")]
use raft_api::pb::etcd::HashKvResponse as _;
#[cfg(feature = "etcd")]
const _: () = { fn check(it: &raft_api::pb::etcd::HashKvResponse) { let raft_api::pb::etcd::HashKvResponse { header: f0, hash: f1, compact_revision: f2 } = it; let _: *const std::option::Option<raft_api::pb::etcd::ResponseHeader> = &raw const *f0; let _: *const u32 = &raw const *f1; let _: *const i64 = &raw const *f2; } };
#[cfg(feature = "etcd")]
const _: () = { fn check(it: raft_api::pb::etcd::HashKvResponse) -> impl prost::Message + std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::default::Default + std::fmt::Debug + std::hash::Hash + std::marker::Copy + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

#[cfg(feature = "etcd")]
use raft_api::pb::etcd::KeyValue as _;
#[cfg(feature = "etcd")]
const _: () = { fn check(it: &raft_api::pb::etcd::KeyValue) { let raft_api::pb::etcd::KeyValue { key: f0, value: f1 } = it; let _: *const bytes::Bytes = &raw const *f0; let _: *const bytes::Bytes = &raw const *f1; } };
#[cfg(feature = "etcd")]
const _: () = { fn check(it: raft_api::pb::etcd::KeyValue) -> impl prost::Message + std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::default::Default + std::fmt::Debug + std::hash::Hash + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

#[cfg(feature = "etcd")]
use raft_api::pb::etcd::Member as _;
#[cfg(feature = "etcd")]
const _: () = { fn check(it: &raft_api::pb::etcd::Member) { let raft_api::pb::etcd::Member { id: f0, name: f1 } = it; let _: *const u64 = &raw const *f0; let _: *const std::string::String = &raw const *f1; } };
#[cfg(feature = "etcd")]
const _: () = { fn check(it: raft_api::pb::etcd::Member) -> impl prost::Message + std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::default::Default + std::fmt::Debug + std::hash::Hash + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

#[cfg(feature = "etcd")]
use raft_api::pb::etcd::MemberListRequest as _;
#[cfg(feature = "etcd")]
const _: () = { fn check(it: &raft_api::pb::etcd::MemberListRequest) { let raft_api::pb::etcd::MemberListRequest {  } = it; } };
#[cfg(feature = "etcd")]
const _: () = { fn check(it: raft_api::pb::etcd::MemberListRequest) -> impl prost::Message + std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::default::Default + std::fmt::Debug + std::hash::Hash + std::marker::Copy + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

#[cfg(feature = "etcd")]
use raft_api::pb::etcd::MemberListResponse as _;
#[cfg(feature = "etcd")]
const _: () = { fn check(it: &raft_api::pb::etcd::MemberListResponse) { let raft_api::pb::etcd::MemberListResponse { members: f0 } = it; let _: *const std::vec::Vec<raft_api::pb::etcd::Member> = &raw const *f0; } };
#[cfg(feature = "etcd")]
const _: () = { fn check(it: raft_api::pb::etcd::MemberListResponse) -> impl prost::Message + std::clone::Clone + std::cmp::PartialEq + std::default::Default + std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

#[cfg(feature = "etcd")]
use raft_api::pb::etcd::PutRequest as _;
#[cfg(feature = "etcd")]
const _: () = { fn check(it: &raft_api::pb::etcd::PutRequest) { let raft_api::pb::etcd::PutRequest { key: f0, value: f1 } = it; let _: *const bytes::Bytes = &raw const *f0; let _: *const bytes::Bytes = &raw const *f1; } };
#[cfg(feature = "etcd")]
const _: () = { fn check(it: raft_api::pb::etcd::PutRequest) -> impl prost::Message + std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::default::Default + std::fmt::Debug + std::hash::Hash + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

#[cfg(feature = "etcd")]
use raft_api::pb::etcd::PutResponse as _;
#[cfg(feature = "etcd")]
const _: () = { fn check(it: &raft_api::pb::etcd::PutResponse) { let raft_api::pb::etcd::PutResponse { header: f0 } = it; let _: *const std::option::Option<raft_api::pb::etcd::ResponseHeader> = &raw const *f0; } };
#[cfg(feature = "etcd")]
const _: () = { fn check(it: raft_api::pb::etcd::PutResponse) -> impl prost::Message + std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::default::Default + std::fmt::Debug + std::hash::Hash + std::marker::Copy + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

#[cfg(feature = "etcd")]
use raft_api::pb::etcd::RangeRequest as _;
#[cfg(feature = "etcd")]
const _: () = { fn check(it: &raft_api::pb::etcd::RangeRequest) { let raft_api::pb::etcd::RangeRequest { key: f0, serializable: f1 } = it; let _: *const bytes::Bytes = &raw const *f0; let _: *const bool = &raw const *f1; } };
#[cfg(feature = "etcd")]
const _: () = { fn check(it: raft_api::pb::etcd::RangeRequest) -> impl prost::Message + std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::default::Default + std::fmt::Debug + std::hash::Hash + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

#[cfg(feature = "etcd")]
use raft_api::pb::etcd::RangeResponse as _;
#[cfg(feature = "etcd")]
const _: () = { fn check(it: &raft_api::pb::etcd::RangeResponse) { let raft_api::pb::etcd::RangeResponse { header: f0, kvs: f1 } = it; let _: *const std::option::Option<raft_api::pb::etcd::ResponseHeader> = &raw const *f0; let _: *const std::vec::Vec<raft_api::pb::etcd::KeyValue> = &raw const *f1; } };
#[cfg(feature = "etcd")]
const _: () = { fn check(it: raft_api::pb::etcd::RangeResponse) -> impl prost::Message + std::clone::Clone + std::cmp::PartialEq + std::default::Default + std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

#[cfg(feature = "etcd")]
use raft_api::pb::etcd::RequestOp as _;
#[cfg(feature = "etcd")]
const _: () = { fn check(it: &raft_api::pb::etcd::RequestOp) { let raft_api::pb::etcd::RequestOp { request: f0 } = it; let _: *const std::option::Option<raft_api::pb::etcd::request_op::Request> = &raw const *f0; } };
#[cfg(feature = "etcd")]
const _: () = { fn check(it: raft_api::pb::etcd::RequestOp) -> impl prost::Message + std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::default::Default + std::fmt::Debug + std::hash::Hash + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

#[cfg(feature = "etcd")]
use raft_api::pb::etcd::ResponseHeader as _;
#[cfg(feature = "etcd")]
const _: () = { fn check(it: &raft_api::pb::etcd::ResponseHeader) { let raft_api::pb::etcd::ResponseHeader { cluster_id: f0, member_id: f1, revision: f2, raft_term: f3 } = it; let _: *const u64 = &raw const *f0; let _: *const u64 = &raw const *f1; let _: *const i64 = &raw const *f2; let _: *const u64 = &raw const *f3; } };
#[cfg(feature = "etcd")]
const _: () = { fn check(it: raft_api::pb::etcd::ResponseHeader) -> impl prost::Message + std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::default::Default + std::fmt::Debug + std::hash::Hash + std::marker::Copy + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

#[cfg(feature = "etcd")]
use raft_api::pb::etcd::ResponseOp as _;
#[cfg(feature = "etcd")]
const _: () = { fn check(it: &raft_api::pb::etcd::ResponseOp) { let raft_api::pb::etcd::ResponseOp { response: f0 } = it; let _: *const std::option::Option<raft_api::pb::etcd::response_op::Response> = &raw const *f0; } };
#[cfg(feature = "etcd")]
const _: () = { fn check(it: raft_api::pb::etcd::ResponseOp) -> impl prost::Message + std::clone::Clone + std::cmp::PartialEq + std::default::Default + std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

#[cfg(feature = "etcd")]
use raft_api::pb::etcd::StatusRequest as _;
#[cfg(feature = "etcd")]
const _: () = { fn check(it: &raft_api::pb::etcd::StatusRequest) { let raft_api::pb::etcd::StatusRequest {  } = it; } };
#[cfg(feature = "etcd")]
const _: () = { fn check(it: raft_api::pb::etcd::StatusRequest) -> impl prost::Message + std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::default::Default + std::fmt::Debug + std::hash::Hash + std::marker::Copy + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

#[cfg(feature = "etcd")]
use raft_api::pb::etcd::StatusResponse as _;
#[cfg(feature = "etcd")]
const _: () = { fn check(it: &raft_api::pb::etcd::StatusResponse) { let raft_api::pb::etcd::StatusResponse { header: f0, version: f1, leader: f2, raft_index: f3, raft_term: f4, raft_applied_index: f5 } = it; let _: *const std::option::Option<raft_api::pb::etcd::ResponseHeader> = &raw const *f0; let _: *const std::string::String = &raw const *f1; let _: *const u64 = &raw const *f2; let _: *const u64 = &raw const *f3; let _: *const u64 = &raw const *f4; let _: *const u64 = &raw const *f5; } };
#[cfg(feature = "etcd")]
const _: () = { fn check(it: raft_api::pb::etcd::StatusResponse) -> impl prost::Message + std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::default::Default + std::fmt::Debug + std::hash::Hash + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

#[cfg(feature = "etcd")]
use raft_api::pb::etcd::TxnRequest as _;
#[cfg(feature = "etcd")]
const _: () = { fn check(it: &raft_api::pb::etcd::TxnRequest) { let raft_api::pb::etcd::TxnRequest { compare: f0, success: f1, failure: f2 } = it; let _: *const std::vec::Vec<raft_api::pb::etcd::Compare> = &raw const *f0; let _: *const std::vec::Vec<raft_api::pb::etcd::RequestOp> = &raw const *f1; let _: *const std::vec::Vec<raft_api::pb::etcd::RequestOp> = &raw const *f2; } };
#[cfg(feature = "etcd")]
const _: () = { fn check(it: raft_api::pb::etcd::TxnRequest) -> impl prost::Message + std::clone::Clone + std::cmp::PartialEq + std::default::Default + std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

#[cfg(feature = "etcd")]
use raft_api::pb::etcd::TxnResponse as _;
#[cfg(feature = "etcd")]
const _: () = { fn check(it: &raft_api::pb::etcd::TxnResponse) { let raft_api::pb::etcd::TxnResponse { header: f0, succeeded: f1, responses: f2 } = it; let _: *const std::option::Option<raft_api::pb::etcd::ResponseHeader> = &raw const *f0; let _: *const bool = &raw const *f1; let _: *const std::vec::Vec<raft_api::pb::etcd::ResponseOp> = &raw const *f2; } };
#[cfg(feature = "etcd")]
const _: () = { fn check(it: raft_api::pb::etcd::TxnResponse) -> impl prost::Message + std::clone::Clone + std::cmp::PartialEq + std::default::Default + std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

#[cfg(feature = "etcd")]
use raft_api::pb::etcd::cluster_client as _;

#[cfg(feature = "etcd")]
use raft_api::pb::etcd::cluster_client::ClusterClient as _;
#[cfg(feature = "etcd")]
const _: () = { fn check<T>(it: &raft_api::pb::etcd::cluster_client::ClusterClient<T>) { let raft_api::pb::etcd::cluster_client::ClusterClient { .. } = it; } };
#[cfg(feature = "etcd")]
const _: () = { async fn check<D>(a0: D) where D: std::convert::TryInto<tonic::transport::Endpoint>, <D as std::convert::TryInto<tonic::transport::Endpoint>>::Error: std::convert::Into<tonic::codegen::StdError> { let _: std::result::Result<raft_api::pb::etcd::cluster_client::ClusterClient<tonic::transport::Channel>, tonic::transport::Error> = <raft_api::pb::etcd::cluster_client::ClusterClient<tonic::transport::Channel>>::connect::<D>(a0).await; } };
#[cfg(feature = "etcd")]
const _: () = { fn check<T>(a0: T) where T: tonic::client::GrpcService<tonic::body::Body>, <T as tonic::client::GrpcService<tonic::body::Body>>::Error: std::convert::Into<tonic::codegen::StdError>, <T as tonic::client::GrpcService<tonic::body::Body>>::ResponseBody: tonic::codegen::Body<Data = bytes::Bytes> + std::marker::Send + 'static, <<T as tonic::client::GrpcService<tonic::body::Body>>::ResponseBody as tonic::codegen::Body>::Error: std::convert::Into<tonic::codegen::StdError> + std::marker::Send { let _: raft_api::pb::etcd::cluster_client::ClusterClient<T> = <raft_api::pb::etcd::cluster_client::ClusterClient<T>>::new(a0); } };
#[cfg(feature = "etcd")]
const _: () = { fn check<T>(a0: T, a1: tonic::codegen::http::Uri) where T: tonic::client::GrpcService<tonic::body::Body>, <T as tonic::client::GrpcService<tonic::body::Body>>::Error: std::convert::Into<tonic::codegen::StdError>, <T as tonic::client::GrpcService<tonic::body::Body>>::ResponseBody: tonic::codegen::Body<Data = bytes::Bytes> + std::marker::Send + 'static, <<T as tonic::client::GrpcService<tonic::body::Body>>::ResponseBody as tonic::codegen::Body>::Error: std::convert::Into<tonic::codegen::StdError> + std::marker::Send { let _: raft_api::pb::etcd::cluster_client::ClusterClient<T> = <raft_api::pb::etcd::cluster_client::ClusterClient<T>>::with_origin(a0, a1); } };
#[cfg(feature = "etcd")]
const _: () = { fn check<T, F>(a0: T, a1: F) where T: tonic::client::GrpcService<tonic::body::Body>, <T as tonic::client::GrpcService<tonic::body::Body>>::Error: std::convert::Into<tonic::codegen::StdError>, <T as tonic::client::GrpcService<tonic::body::Body>>::ResponseBody: tonic::codegen::Body<Data = bytes::Bytes> + std::marker::Send + 'static, <<T as tonic::client::GrpcService<tonic::body::Body>>::ResponseBody as tonic::codegen::Body>::Error: std::convert::Into<tonic::codegen::StdError> + std::marker::Send, F: tonic::service::Interceptor, <T as tonic::client::GrpcService<tonic::body::Body>>::ResponseBody: std::default::Default, T: tonic::codegen::Service<tonic::codegen::http::Request<tonic::body::Body>, Response = tonic::codegen::http::Response<<T as tonic::client::GrpcService<tonic::body::Body>>::ResponseBody>>, <T as tonic::codegen::Service<tonic::codegen::http::Request<tonic::body::Body>>>::Error: std::convert::Into<tonic::codegen::StdError> + std::marker::Send + std::marker::Sync { let _: raft_api::pb::etcd::cluster_client::ClusterClient<tonic::codegen::InterceptedService<T, F>> = <raft_api::pb::etcd::cluster_client::ClusterClient<T>>::with_interceptor::<F>(a0, a1); } };
#[cfg(feature = "etcd")]
const _: () = { fn check<T>(a0: raft_api::pb::etcd::cluster_client::ClusterClient<T>, a1: tonic::codec::CompressionEncoding) where T: tonic::client::GrpcService<tonic::body::Body>, <T as tonic::client::GrpcService<tonic::body::Body>>::Error: std::convert::Into<tonic::codegen::StdError>, <T as tonic::client::GrpcService<tonic::body::Body>>::ResponseBody: tonic::codegen::Body<Data = bytes::Bytes> + std::marker::Send + 'static, <<T as tonic::client::GrpcService<tonic::body::Body>>::ResponseBody as tonic::codegen::Body>::Error: std::convert::Into<tonic::codegen::StdError> + std::marker::Send { let _: raft_api::pb::etcd::cluster_client::ClusterClient<T> = <raft_api::pb::etcd::cluster_client::ClusterClient<T>>::send_compressed(a0, a1); } };
#[cfg(feature = "etcd")]
const _: () = { fn check<T>(a0: raft_api::pb::etcd::cluster_client::ClusterClient<T>, a1: tonic::codec::CompressionEncoding) where T: tonic::client::GrpcService<tonic::body::Body>, <T as tonic::client::GrpcService<tonic::body::Body>>::Error: std::convert::Into<tonic::codegen::StdError>, <T as tonic::client::GrpcService<tonic::body::Body>>::ResponseBody: tonic::codegen::Body<Data = bytes::Bytes> + std::marker::Send + 'static, <<T as tonic::client::GrpcService<tonic::body::Body>>::ResponseBody as tonic::codegen::Body>::Error: std::convert::Into<tonic::codegen::StdError> + std::marker::Send { let _: raft_api::pb::etcd::cluster_client::ClusterClient<T> = <raft_api::pb::etcd::cluster_client::ClusterClient<T>>::accept_compressed(a0, a1); } };
#[cfg(feature = "etcd")]
const _: () = { fn check<T>(a0: raft_api::pb::etcd::cluster_client::ClusterClient<T>, a1: usize) where T: tonic::client::GrpcService<tonic::body::Body>, <T as tonic::client::GrpcService<tonic::body::Body>>::Error: std::convert::Into<tonic::codegen::StdError>, <T as tonic::client::GrpcService<tonic::body::Body>>::ResponseBody: tonic::codegen::Body<Data = bytes::Bytes> + std::marker::Send + 'static, <<T as tonic::client::GrpcService<tonic::body::Body>>::ResponseBody as tonic::codegen::Body>::Error: std::convert::Into<tonic::codegen::StdError> + std::marker::Send { let _: raft_api::pb::etcd::cluster_client::ClusterClient<T> = <raft_api::pb::etcd::cluster_client::ClusterClient<T>>::max_decoding_message_size(a0, a1); } };
#[cfg(feature = "etcd")]
const _: () = { fn check<T>(a0: raft_api::pb::etcd::cluster_client::ClusterClient<T>, a1: usize) where T: tonic::client::GrpcService<tonic::body::Body>, <T as tonic::client::GrpcService<tonic::body::Body>>::Error: std::convert::Into<tonic::codegen::StdError>, <T as tonic::client::GrpcService<tonic::body::Body>>::ResponseBody: tonic::codegen::Body<Data = bytes::Bytes> + std::marker::Send + 'static, <<T as tonic::client::GrpcService<tonic::body::Body>>::ResponseBody as tonic::codegen::Body>::Error: std::convert::Into<tonic::codegen::StdError> + std::marker::Send { let _: raft_api::pb::etcd::cluster_client::ClusterClient<T> = <raft_api::pb::etcd::cluster_client::ClusterClient<T>>::max_encoding_message_size(a0, a1); } };
#[cfg(feature = "etcd")]
const _: () = { async fn check<T>(a0: &mut raft_api::pb::etcd::cluster_client::ClusterClient<T>, a1: impl tonic::IntoRequest<raft_api::pb::etcd::MemberListRequest>) where T: tonic::client::GrpcService<tonic::body::Body>, <T as tonic::client::GrpcService<tonic::body::Body>>::Error: std::convert::Into<tonic::codegen::StdError>, <T as tonic::client::GrpcService<tonic::body::Body>>::ResponseBody: tonic::codegen::Body<Data = bytes::Bytes> + std::marker::Send + 'static, <<T as tonic::client::GrpcService<tonic::body::Body>>::ResponseBody as tonic::codegen::Body>::Error: std::convert::Into<tonic::codegen::StdError> + std::marker::Send { let _: std::result::Result<tonic::Response<raft_api::pb::etcd::MemberListResponse>, tonic::Status> = <raft_api::pb::etcd::cluster_client::ClusterClient<T>>::member_list(a0, a1).await; } };
#[cfg(feature = "etcd")]
const _: () = { fn check<T>(it: raft_api::pb::etcd::cluster_client::ClusterClient<T>) -> impl std::marker::Send where T: std::marker::Send { it } };
#[cfg(feature = "etcd")]
const _: () = { fn check<T>(it: raft_api::pb::etcd::cluster_client::ClusterClient<T>) -> impl std::marker::Sync where T: std::marker::Sync { it } };
#[cfg(feature = "etcd")]
const _: () = { fn check<T>(it: raft_api::pb::etcd::cluster_client::ClusterClient<T>) -> impl std::marker::Unpin where T: std::marker::Unpin { it } };
#[cfg(feature = "etcd")]
const _: () = { fn check<T: std::fmt::Debug>(it: raft_api::pb::etcd::cluster_client::ClusterClient<T>) -> impl std::fmt::Debug { it } };
#[cfg(feature = "etcd")]
const _: () = { fn check<T: std::clone::Clone>(it: raft_api::pb::etcd::cluster_client::ClusterClient<T>) -> impl std::clone::Clone { it } };

#[cfg(feature = "etcd")]
use raft_api::pb::etcd::cluster_server as _;

#[cfg(feature = "etcd")]
use raft_api::pb::etcd::cluster_server::Cluster as _;
#[cfg(feature = "etcd")]
const _: () = { struct Outside<T>(T); impl<This: raft_api::pb::etcd::cluster_server::Cluster> raft_api::pb::etcd::cluster_server::Cluster for Outside<This> where Self: std::marker::Send + std::marker::Sync + 'static {
    fn member_list<'life0, 'async_trait>(self: &'life0 Self, _: tonic::Request<raft_api::pb::etcd::MemberListRequest>) -> std::pin::Pin<std::boxed::Box<dyn std::future::Future<Output = std::result::Result<tonic::Response<raft_api::pb::etcd::MemberListResponse>, tonic::Status>> + std::marker::Send + 'async_trait>> where Self: 'async_trait, 'life0: 'async_trait { any() }
} };
#[cfg(feature = "etcd")]
const _: () = { fn check<'life0, 'async_trait, This: raft_api::pb::etcd::cluster_server::Cluster>(a0: &'life0 This, a1: tonic::Request<raft_api::pb::etcd::MemberListRequest>) where This: 'async_trait, 'life0: 'async_trait { let _: std::pin::Pin<std::boxed::Box<dyn std::future::Future<Output = std::result::Result<tonic::Response<raft_api::pb::etcd::MemberListResponse>, tonic::Status>> + std::marker::Send + 'async_trait>> = <This as raft_api::pb::etcd::cluster_server::Cluster>::member_list(a0, a1); } };
#[cfg(feature = "etcd")]
const _: () = { fn check(_: &dyn raft_api::pb::etcd::cluster_server::Cluster) {  } };

#[cfg(feature = "etcd")]
use raft_api::pb::etcd::cluster_server::ClusterServer as _;
#[cfg(feature = "etcd")]
const _: () = { fn check<T>(it: &raft_api::pb::etcd::cluster_server::ClusterServer<T>) { let raft_api::pb::etcd::cluster_server::ClusterServer { .. } = it; } };
#[cfg(feature = "etcd")]
const _: () = { fn check<T>(a0: T) { let _: raft_api::pb::etcd::cluster_server::ClusterServer<T> = <raft_api::pb::etcd::cluster_server::ClusterServer<T>>::new(a0); } };
#[cfg(feature = "etcd")]
const _: () = { fn check<T>(a0: std::sync::Arc<T>) { let _: raft_api::pb::etcd::cluster_server::ClusterServer<T> = <raft_api::pb::etcd::cluster_server::ClusterServer<T>>::from_arc(a0); } };
#[cfg(feature = "etcd")]
const _: () = { fn check<T, F>(a0: T, a1: F) where F: tonic::service::Interceptor { let _: tonic::codegen::InterceptedService<raft_api::pb::etcd::cluster_server::ClusterServer<T>, F> = <raft_api::pb::etcd::cluster_server::ClusterServer<T>>::with_interceptor::<F>(a0, a1); } };
#[cfg(feature = "etcd")]
const _: () = { fn check<T>(a0: raft_api::pb::etcd::cluster_server::ClusterServer<T>, a1: tonic::codec::CompressionEncoding) { let _: raft_api::pb::etcd::cluster_server::ClusterServer<T> = <raft_api::pb::etcd::cluster_server::ClusterServer<T>>::accept_compressed(a0, a1); } };
#[cfg(feature = "etcd")]
const _: () = { fn check<T>(a0: raft_api::pb::etcd::cluster_server::ClusterServer<T>, a1: tonic::codec::CompressionEncoding) { let _: raft_api::pb::etcd::cluster_server::ClusterServer<T> = <raft_api::pb::etcd::cluster_server::ClusterServer<T>>::send_compressed(a0, a1); } };
#[cfg(feature = "etcd")]
const _: () = { fn check<T>(a0: raft_api::pb::etcd::cluster_server::ClusterServer<T>, a1: usize) { let _: raft_api::pb::etcd::cluster_server::ClusterServer<T> = <raft_api::pb::etcd::cluster_server::ClusterServer<T>>::max_decoding_message_size(a0, a1); } };
#[cfg(feature = "etcd")]
const _: () = { fn check<T>(a0: raft_api::pb::etcd::cluster_server::ClusterServer<T>, a1: usize) { let _: raft_api::pb::etcd::cluster_server::ClusterServer<T> = <raft_api::pb::etcd::cluster_server::ClusterServer<T>>::max_encoding_message_size(a0, a1); } };
#[cfg(feature = "etcd")]
const _: () = { fn check<T, B>(it: raft_api::pb::etcd::cluster_server::ClusterServer<T>) -> impl tonic::codegen::Service<tonic::codegen::http::Request<B>, Response = tonic::codegen::http::Response<tonic::body::Body>, Error = std::convert::Infallible, Future = std::pin::Pin<std::boxed::Box<dyn std::future::Future<Output = std::result::Result<<raft_api::pb::etcd::cluster_server::ClusterServer<T> as tonic::codegen::Service<tonic::codegen::http::Request<B>>>::Response, <raft_api::pb::etcd::cluster_server::ClusterServer<T> as tonic::codegen::Service<tonic::codegen::http::Request<B>>>::Error>> + std::marker::Send>>> where T: raft_api::pb::etcd::cluster_server::Cluster, B: tonic::codegen::Body + std::marker::Send + 'static, B::Error: std::convert::Into<tonic::codegen::StdError> + std::marker::Send + 'static { it } };
#[cfg(feature = "etcd")]
const _: () = { fn check<T>(it: raft_api::pb::etcd::cluster_server::ClusterServer<T>) -> impl std::marker::Send + std::marker::Sync where T: std::marker::Sync + std::marker::Send { it } };
#[cfg(feature = "etcd")]
const _: () = { fn check<T>(it: raft_api::pb::etcd::cluster_server::ClusterServer<T>) -> impl std::clone::Clone + std::marker::Unpin + tonic::server::NamedService { it } };
#[cfg(feature = "etcd")]
const _: () = { fn check<T: std::fmt::Debug>(it: raft_api::pb::etcd::cluster_server::ClusterServer<T>) -> impl std::fmt::Debug { it } };

#[cfg(feature = "etcd")]
use raft_api::pb::etcd::cluster_server::SERVICE_NAME as _;
#[cfg(feature = "etcd")]
const _: () = { fn check() { let _: &str = raft_api::pb::etcd::cluster_server::SERVICE_NAME; } };

#[cfg(feature = "etcd")]
use raft_api::pb::etcd::compare as _;

#[cfg(feature = "etcd")]
use raft_api::pb::etcd::compare::CompareResult as _;
#[cfg(feature = "etcd")]
const _: () = { fn check(it: &raft_api::pb::etcd::compare::CompareResult) { use raft_api::pb::etcd::compare::CompareResult::{Equal as _, Greater as _, Less as _, NotEqual as _}; match it {
    raft_api::pb::etcd::compare::CompareResult::Equal => { }
    raft_api::pb::etcd::compare::CompareResult::Greater => { }
    raft_api::pb::etcd::compare::CompareResult::Less => { }
    raft_api::pb::etcd::compare::CompareResult::NotEqual => { }
} } };
#[cfg(feature = "etcd")]
const _: () = { const fn check() { let _: ManuallyDrop<bool> = ManuallyDrop::new(<raft_api::pb::etcd::compare::CompareResult>::is_valid(any::<i32>())); } };
#[cfg(feature = "etcd")]
const _: () = { fn check(a0: i32) { let _: std::option::Option<raft_api::pb::etcd::compare::CompareResult> = <raft_api::pb::etcd::compare::CompareResult>::from_i32(a0); } };
#[cfg(feature = "etcd")]
const _: () = { fn check(a0: &raft_api::pb::etcd::compare::CompareResult) { let _: &'static str = <raft_api::pb::etcd::compare::CompareResult>::as_str_name(a0); } };
#[cfg(feature = "etcd")]
const _: () = { fn check(a0: &str) { let _: std::option::Option<raft_api::pb::etcd::compare::CompareResult> = <raft_api::pb::etcd::compare::CompareResult>::from_str_name(a0); } };
#[cfg(feature = "etcd")]
const _: () = { fn check(it: i32) -> impl std::convert::From<raft_api::pb::etcd::compare::CompareResult> { it } };
#[cfg(feature = "etcd")]
const _: () = { fn check(it: raft_api::pb::etcd::compare::CompareResult) -> impl std::convert::TryFrom<i32, Error = prost::UnknownEnumValue> { it } };
#[cfg(feature = "etcd")]
const _: () = { fn check(it: raft_api::pb::etcd::compare::CompareResult) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::Ord + std::cmp::PartialEq + std::cmp::PartialOrd + std::default::Default + std::fmt::Debug + std::hash::Hash + std::marker::Copy + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

#[cfg(feature = "etcd")]
use raft_api::pb::etcd::compare::CompareTarget as _;
#[cfg(feature = "etcd")]
const _: () = { fn check(it: &raft_api::pb::etcd::compare::CompareTarget) { use raft_api::pb::etcd::compare::CompareTarget::{Version as _, Create as _, Mod as _, Value as _}; match it {
    raft_api::pb::etcd::compare::CompareTarget::Version => { }
    raft_api::pb::etcd::compare::CompareTarget::Create => { }
    raft_api::pb::etcd::compare::CompareTarget::Mod => { }
    raft_api::pb::etcd::compare::CompareTarget::Value => { }
} } };
#[cfg(feature = "etcd")]
const _: () = { const fn check() { let _: ManuallyDrop<bool> = ManuallyDrop::new(<raft_api::pb::etcd::compare::CompareTarget>::is_valid(any::<i32>())); } };
#[cfg(feature = "etcd")]
const _: () = { fn check(a0: i32) { let _: std::option::Option<raft_api::pb::etcd::compare::CompareTarget> = <raft_api::pb::etcd::compare::CompareTarget>::from_i32(a0); } };
#[cfg(feature = "etcd")]
const _: () = { fn check(a0: &raft_api::pb::etcd::compare::CompareTarget) { let _: &'static str = <raft_api::pb::etcd::compare::CompareTarget>::as_str_name(a0); } };
#[cfg(feature = "etcd")]
const _: () = { fn check(a0: &str) { let _: std::option::Option<raft_api::pb::etcd::compare::CompareTarget> = <raft_api::pb::etcd::compare::CompareTarget>::from_str_name(a0); } };
#[cfg(feature = "etcd")]
const _: () = { fn check(it: i32) -> impl std::convert::From<raft_api::pb::etcd::compare::CompareTarget> { it } };
#[cfg(feature = "etcd")]
const _: () = { fn check(it: raft_api::pb::etcd::compare::CompareTarget) -> impl std::convert::TryFrom<i32, Error = prost::UnknownEnumValue> { it } };
#[cfg(feature = "etcd")]
const _: () = { fn check(it: raft_api::pb::etcd::compare::CompareTarget) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::Ord + std::cmp::PartialEq + std::cmp::PartialOrd + std::default::Default + std::fmt::Debug + std::hash::Hash + std::marker::Copy + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

#[cfg(feature = "etcd")]
use raft_api::pb::etcd::compare::TargetUnion as _;
#[cfg(feature = "etcd")]
const _: () = { fn check(it: &raft_api::pb::etcd::compare::TargetUnion) { use raft_api::pb::etcd::compare::TargetUnion::{Version as _, Value as _}; match it {
    raft_api::pb::etcd::compare::TargetUnion::Version(f0) => { let _: *const i64 = &raw const *f0; }
    raft_api::pb::etcd::compare::TargetUnion::Value(f0) => { let _: *const bytes::Bytes = &raw const *f0; }
} } };
#[cfg(feature = "etcd")]
const _: () = { fn check(a0: &raft_api::pb::etcd::compare::TargetUnion, a1: &mut (impl bytes::BufMut)) { let _: () = <raft_api::pb::etcd::compare::TargetUnion>::encode(a0, a1); } };
#[cfg(feature = "etcd")]
const _: () = { fn check(a0: &mut std::option::Option<raft_api::pb::etcd::compare::TargetUnion>, a1: u32, a2: prost::encoding::WireType, a3: &mut (impl bytes::Buf), a4: prost::encoding::DecodeContext) { let _: std::result::Result<(), prost::DecodeError> = <raft_api::pb::etcd::compare::TargetUnion>::merge(a0, a1, a2, a3, a4); } };
#[cfg(feature = "etcd")]
const _: () = { fn check(a0: &raft_api::pb::etcd::compare::TargetUnion) { let _: usize = <raft_api::pb::etcd::compare::TargetUnion>::encoded_len(a0); } };
#[cfg(feature = "etcd")]
const _: () = { fn check(it: raft_api::pb::etcd::compare::TargetUnion) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::fmt::Debug + std::hash::Hash + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

#[cfg(feature = "etcd")]
use raft_api::pb::etcd::kv_client as _;

#[cfg(feature = "etcd")]
use raft_api::pb::etcd::kv_client::KvClient as _;
#[cfg(feature = "etcd")]
const _: () = { fn check<T>(it: &raft_api::pb::etcd::kv_client::KvClient<T>) { let raft_api::pb::etcd::kv_client::KvClient { .. } = it; } };
#[cfg(feature = "etcd")]
const _: () = { async fn check<D>(a0: D) where D: std::convert::TryInto<tonic::transport::Endpoint>, <D as std::convert::TryInto<tonic::transport::Endpoint>>::Error: std::convert::Into<tonic::codegen::StdError> { let _: std::result::Result<raft_api::pb::etcd::kv_client::KvClient<tonic::transport::Channel>, tonic::transport::Error> = <raft_api::pb::etcd::kv_client::KvClient<tonic::transport::Channel>>::connect::<D>(a0).await; } };
#[cfg(feature = "etcd")]
const _: () = { fn check<T>(a0: T) where T: tonic::client::GrpcService<tonic::body::Body>, <T as tonic::client::GrpcService<tonic::body::Body>>::Error: std::convert::Into<tonic::codegen::StdError>, <T as tonic::client::GrpcService<tonic::body::Body>>::ResponseBody: tonic::codegen::Body<Data = bytes::Bytes> + std::marker::Send + 'static, <<T as tonic::client::GrpcService<tonic::body::Body>>::ResponseBody as tonic::codegen::Body>::Error: std::convert::Into<tonic::codegen::StdError> + std::marker::Send { let _: raft_api::pb::etcd::kv_client::KvClient<T> = <raft_api::pb::etcd::kv_client::KvClient<T>>::new(a0); } };
#[cfg(feature = "etcd")]
const _: () = { fn check<T>(a0: T, a1: tonic::codegen::http::Uri) where T: tonic::client::GrpcService<tonic::body::Body>, <T as tonic::client::GrpcService<tonic::body::Body>>::Error: std::convert::Into<tonic::codegen::StdError>, <T as tonic::client::GrpcService<tonic::body::Body>>::ResponseBody: tonic::codegen::Body<Data = bytes::Bytes> + std::marker::Send + 'static, <<T as tonic::client::GrpcService<tonic::body::Body>>::ResponseBody as tonic::codegen::Body>::Error: std::convert::Into<tonic::codegen::StdError> + std::marker::Send { let _: raft_api::pb::etcd::kv_client::KvClient<T> = <raft_api::pb::etcd::kv_client::KvClient<T>>::with_origin(a0, a1); } };
#[cfg(feature = "etcd")]
const _: () = { fn check<T, F>(a0: T, a1: F) where T: tonic::client::GrpcService<tonic::body::Body>, <T as tonic::client::GrpcService<tonic::body::Body>>::Error: std::convert::Into<tonic::codegen::StdError>, <T as tonic::client::GrpcService<tonic::body::Body>>::ResponseBody: tonic::codegen::Body<Data = bytes::Bytes> + std::marker::Send + 'static, <<T as tonic::client::GrpcService<tonic::body::Body>>::ResponseBody as tonic::codegen::Body>::Error: std::convert::Into<tonic::codegen::StdError> + std::marker::Send, F: tonic::service::Interceptor, <T as tonic::client::GrpcService<tonic::body::Body>>::ResponseBody: std::default::Default, T: tonic::codegen::Service<tonic::codegen::http::Request<tonic::body::Body>, Response = tonic::codegen::http::Response<<T as tonic::client::GrpcService<tonic::body::Body>>::ResponseBody>>, <T as tonic::codegen::Service<tonic::codegen::http::Request<tonic::body::Body>>>::Error: std::convert::Into<tonic::codegen::StdError> + std::marker::Send + std::marker::Sync { let _: raft_api::pb::etcd::kv_client::KvClient<tonic::codegen::InterceptedService<T, F>> = <raft_api::pb::etcd::kv_client::KvClient<T>>::with_interceptor::<F>(a0, a1); } };
#[cfg(feature = "etcd")]
const _: () = { fn check<T>(a0: raft_api::pb::etcd::kv_client::KvClient<T>, a1: tonic::codec::CompressionEncoding) where T: tonic::client::GrpcService<tonic::body::Body>, <T as tonic::client::GrpcService<tonic::body::Body>>::Error: std::convert::Into<tonic::codegen::StdError>, <T as tonic::client::GrpcService<tonic::body::Body>>::ResponseBody: tonic::codegen::Body<Data = bytes::Bytes> + std::marker::Send + 'static, <<T as tonic::client::GrpcService<tonic::body::Body>>::ResponseBody as tonic::codegen::Body>::Error: std::convert::Into<tonic::codegen::StdError> + std::marker::Send { let _: raft_api::pb::etcd::kv_client::KvClient<T> = <raft_api::pb::etcd::kv_client::KvClient<T>>::send_compressed(a0, a1); } };
#[cfg(feature = "etcd")]
const _: () = { fn check<T>(a0: raft_api::pb::etcd::kv_client::KvClient<T>, a1: tonic::codec::CompressionEncoding) where T: tonic::client::GrpcService<tonic::body::Body>, <T as tonic::client::GrpcService<tonic::body::Body>>::Error: std::convert::Into<tonic::codegen::StdError>, <T as tonic::client::GrpcService<tonic::body::Body>>::ResponseBody: tonic::codegen::Body<Data = bytes::Bytes> + std::marker::Send + 'static, <<T as tonic::client::GrpcService<tonic::body::Body>>::ResponseBody as tonic::codegen::Body>::Error: std::convert::Into<tonic::codegen::StdError> + std::marker::Send { let _: raft_api::pb::etcd::kv_client::KvClient<T> = <raft_api::pb::etcd::kv_client::KvClient<T>>::accept_compressed(a0, a1); } };
#[cfg(feature = "etcd")]
const _: () = { fn check<T>(a0: raft_api::pb::etcd::kv_client::KvClient<T>, a1: usize) where T: tonic::client::GrpcService<tonic::body::Body>, <T as tonic::client::GrpcService<tonic::body::Body>>::Error: std::convert::Into<tonic::codegen::StdError>, <T as tonic::client::GrpcService<tonic::body::Body>>::ResponseBody: tonic::codegen::Body<Data = bytes::Bytes> + std::marker::Send + 'static, <<T as tonic::client::GrpcService<tonic::body::Body>>::ResponseBody as tonic::codegen::Body>::Error: std::convert::Into<tonic::codegen::StdError> + std::marker::Send { let _: raft_api::pb::etcd::kv_client::KvClient<T> = <raft_api::pb::etcd::kv_client::KvClient<T>>::max_decoding_message_size(a0, a1); } };
#[cfg(feature = "etcd")]
const _: () = { fn check<T>(a0: raft_api::pb::etcd::kv_client::KvClient<T>, a1: usize) where T: tonic::client::GrpcService<tonic::body::Body>, <T as tonic::client::GrpcService<tonic::body::Body>>::Error: std::convert::Into<tonic::codegen::StdError>, <T as tonic::client::GrpcService<tonic::body::Body>>::ResponseBody: tonic::codegen::Body<Data = bytes::Bytes> + std::marker::Send + 'static, <<T as tonic::client::GrpcService<tonic::body::Body>>::ResponseBody as tonic::codegen::Body>::Error: std::convert::Into<tonic::codegen::StdError> + std::marker::Send { let _: raft_api::pb::etcd::kv_client::KvClient<T> = <raft_api::pb::etcd::kv_client::KvClient<T>>::max_encoding_message_size(a0, a1); } };
#[cfg(feature = "etcd")]
const _: () = { async fn check<T>(a0: &mut raft_api::pb::etcd::kv_client::KvClient<T>, a1: impl tonic::IntoRequest<raft_api::pb::etcd::RangeRequest>) where T: tonic::client::GrpcService<tonic::body::Body>, <T as tonic::client::GrpcService<tonic::body::Body>>::Error: std::convert::Into<tonic::codegen::StdError>, <T as tonic::client::GrpcService<tonic::body::Body>>::ResponseBody: tonic::codegen::Body<Data = bytes::Bytes> + std::marker::Send + 'static, <<T as tonic::client::GrpcService<tonic::body::Body>>::ResponseBody as tonic::codegen::Body>::Error: std::convert::Into<tonic::codegen::StdError> + std::marker::Send { let _: std::result::Result<tonic::Response<raft_api::pb::etcd::RangeResponse>, tonic::Status> = <raft_api::pb::etcd::kv_client::KvClient<T>>::range(a0, a1).await; } };
#[cfg(feature = "etcd")]
const _: () = { async fn check<T>(a0: &mut raft_api::pb::etcd::kv_client::KvClient<T>, a1: impl tonic::IntoRequest<raft_api::pb::etcd::PutRequest>) where T: tonic::client::GrpcService<tonic::body::Body>, <T as tonic::client::GrpcService<tonic::body::Body>>::Error: std::convert::Into<tonic::codegen::StdError>, <T as tonic::client::GrpcService<tonic::body::Body>>::ResponseBody: tonic::codegen::Body<Data = bytes::Bytes> + std::marker::Send + 'static, <<T as tonic::client::GrpcService<tonic::body::Body>>::ResponseBody as tonic::codegen::Body>::Error: std::convert::Into<tonic::codegen::StdError> + std::marker::Send { let _: std::result::Result<tonic::Response<raft_api::pb::etcd::PutResponse>, tonic::Status> = <raft_api::pb::etcd::kv_client::KvClient<T>>::put(a0, a1).await; } };
#[cfg(feature = "etcd")]
const _: () = { async fn check<T>(a0: &mut raft_api::pb::etcd::kv_client::KvClient<T>, a1: impl tonic::IntoRequest<raft_api::pb::etcd::TxnRequest>) where T: tonic::client::GrpcService<tonic::body::Body>, <T as tonic::client::GrpcService<tonic::body::Body>>::Error: std::convert::Into<tonic::codegen::StdError>, <T as tonic::client::GrpcService<tonic::body::Body>>::ResponseBody: tonic::codegen::Body<Data = bytes::Bytes> + std::marker::Send + 'static, <<T as tonic::client::GrpcService<tonic::body::Body>>::ResponseBody as tonic::codegen::Body>::Error: std::convert::Into<tonic::codegen::StdError> + std::marker::Send { let _: std::result::Result<tonic::Response<raft_api::pb::etcd::TxnResponse>, tonic::Status> = <raft_api::pb::etcd::kv_client::KvClient<T>>::txn(a0, a1).await; } };
#[cfg(feature = "etcd")]
const _: () = { fn check<T>(it: raft_api::pb::etcd::kv_client::KvClient<T>) -> impl std::marker::Send where T: std::marker::Send { it } };
#[cfg(feature = "etcd")]
const _: () = { fn check<T>(it: raft_api::pb::etcd::kv_client::KvClient<T>) -> impl std::marker::Sync where T: std::marker::Sync { it } };
#[cfg(feature = "etcd")]
const _: () = { fn check<T>(it: raft_api::pb::etcd::kv_client::KvClient<T>) -> impl std::marker::Unpin where T: std::marker::Unpin { it } };
#[cfg(feature = "etcd")]
const _: () = { fn check<T: std::fmt::Debug>(it: raft_api::pb::etcd::kv_client::KvClient<T>) -> impl std::fmt::Debug { it } };
#[cfg(feature = "etcd")]
const _: () = { fn check<T: std::clone::Clone>(it: raft_api::pb::etcd::kv_client::KvClient<T>) -> impl std::clone::Clone { it } };

#[cfg(feature = "etcd")]
use raft_api::pb::etcd::kv_server as _;

#[cfg(feature = "etcd")]
use raft_api::pb::etcd::kv_server::Kv as _;
#[cfg(feature = "etcd")]
const _: () = { struct Outside<T>(T); impl<This: raft_api::pb::etcd::kv_server::Kv> raft_api::pb::etcd::kv_server::Kv for Outside<This> where Self: std::marker::Send + std::marker::Sync + 'static {
    fn range<'life0, 'async_trait>(self: &'life0 Self, _: tonic::Request<raft_api::pb::etcd::RangeRequest>) -> std::pin::Pin<std::boxed::Box<dyn std::future::Future<Output = std::result::Result<tonic::Response<raft_api::pb::etcd::RangeResponse>, tonic::Status>> + std::marker::Send + 'async_trait>> where Self: 'async_trait, 'life0: 'async_trait { any() }
    fn put<'life0, 'async_trait>(self: &'life0 Self, _: tonic::Request<raft_api::pb::etcd::PutRequest>) -> std::pin::Pin<std::boxed::Box<dyn std::future::Future<Output = std::result::Result<tonic::Response<raft_api::pb::etcd::PutResponse>, tonic::Status>> + std::marker::Send + 'async_trait>> where Self: 'async_trait, 'life0: 'async_trait { any() }
    fn txn<'life0, 'async_trait>(self: &'life0 Self, _: tonic::Request<raft_api::pb::etcd::TxnRequest>) -> std::pin::Pin<std::boxed::Box<dyn std::future::Future<Output = std::result::Result<tonic::Response<raft_api::pb::etcd::TxnResponse>, tonic::Status>> + std::marker::Send + 'async_trait>> where Self: 'async_trait, 'life0: 'async_trait { any() }
} };
#[cfg(feature = "etcd")]
const _: () = { fn check<'life0, 'async_trait, This: raft_api::pb::etcd::kv_server::Kv>(a0: &'life0 This, a1: tonic::Request<raft_api::pb::etcd::RangeRequest>) where This: 'async_trait, 'life0: 'async_trait { let _: std::pin::Pin<std::boxed::Box<dyn std::future::Future<Output = std::result::Result<tonic::Response<raft_api::pb::etcd::RangeResponse>, tonic::Status>> + std::marker::Send + 'async_trait>> = <This as raft_api::pb::etcd::kv_server::Kv>::range(a0, a1); } };
#[cfg(feature = "etcd")]
const _: () = { fn check<'life0, 'async_trait, This: raft_api::pb::etcd::kv_server::Kv>(a0: &'life0 This, a1: tonic::Request<raft_api::pb::etcd::PutRequest>) where This: 'async_trait, 'life0: 'async_trait { let _: std::pin::Pin<std::boxed::Box<dyn std::future::Future<Output = std::result::Result<tonic::Response<raft_api::pb::etcd::PutResponse>, tonic::Status>> + std::marker::Send + 'async_trait>> = <This as raft_api::pb::etcd::kv_server::Kv>::put(a0, a1); } };
#[cfg(feature = "etcd")]
const _: () = { fn check<'life0, 'async_trait, This: raft_api::pb::etcd::kv_server::Kv>(a0: &'life0 This, a1: tonic::Request<raft_api::pb::etcd::TxnRequest>) where This: 'async_trait, 'life0: 'async_trait { let _: std::pin::Pin<std::boxed::Box<dyn std::future::Future<Output = std::result::Result<tonic::Response<raft_api::pb::etcd::TxnResponse>, tonic::Status>> + std::marker::Send + 'async_trait>> = <This as raft_api::pb::etcd::kv_server::Kv>::txn(a0, a1); } };
#[cfg(feature = "etcd")]
const _: () = { fn check(_: &dyn raft_api::pb::etcd::kv_server::Kv) {  } };

#[cfg(feature = "etcd")]
use raft_api::pb::etcd::kv_server::KvServer as _;
#[cfg(feature = "etcd")]
const _: () = { fn check<T>(it: &raft_api::pb::etcd::kv_server::KvServer<T>) { let raft_api::pb::etcd::kv_server::KvServer { .. } = it; } };
#[cfg(feature = "etcd")]
const _: () = { fn check<T>(a0: T) { let _: raft_api::pb::etcd::kv_server::KvServer<T> = <raft_api::pb::etcd::kv_server::KvServer<T>>::new(a0); } };
#[cfg(feature = "etcd")]
const _: () = { fn check<T>(a0: std::sync::Arc<T>) { let _: raft_api::pb::etcd::kv_server::KvServer<T> = <raft_api::pb::etcd::kv_server::KvServer<T>>::from_arc(a0); } };
#[cfg(feature = "etcd")]
const _: () = { fn check<T, F>(a0: T, a1: F) where F: tonic::service::Interceptor { let _: tonic::codegen::InterceptedService<raft_api::pb::etcd::kv_server::KvServer<T>, F> = <raft_api::pb::etcd::kv_server::KvServer<T>>::with_interceptor::<F>(a0, a1); } };
#[cfg(feature = "etcd")]
const _: () = { fn check<T>(a0: raft_api::pb::etcd::kv_server::KvServer<T>, a1: tonic::codec::CompressionEncoding) { let _: raft_api::pb::etcd::kv_server::KvServer<T> = <raft_api::pb::etcd::kv_server::KvServer<T>>::accept_compressed(a0, a1); } };
#[cfg(feature = "etcd")]
const _: () = { fn check<T>(a0: raft_api::pb::etcd::kv_server::KvServer<T>, a1: tonic::codec::CompressionEncoding) { let _: raft_api::pb::etcd::kv_server::KvServer<T> = <raft_api::pb::etcd::kv_server::KvServer<T>>::send_compressed(a0, a1); } };
#[cfg(feature = "etcd")]
const _: () = { fn check<T>(a0: raft_api::pb::etcd::kv_server::KvServer<T>, a1: usize) { let _: raft_api::pb::etcd::kv_server::KvServer<T> = <raft_api::pb::etcd::kv_server::KvServer<T>>::max_decoding_message_size(a0, a1); } };
#[cfg(feature = "etcd")]
const _: () = { fn check<T>(a0: raft_api::pb::etcd::kv_server::KvServer<T>, a1: usize) { let _: raft_api::pb::etcd::kv_server::KvServer<T> = <raft_api::pb::etcd::kv_server::KvServer<T>>::max_encoding_message_size(a0, a1); } };
#[cfg(feature = "etcd")]
const _: () = { fn check<T, B>(it: raft_api::pb::etcd::kv_server::KvServer<T>) -> impl tonic::codegen::Service<tonic::codegen::http::Request<B>, Response = tonic::codegen::http::Response<tonic::body::Body>, Error = std::convert::Infallible, Future = std::pin::Pin<std::boxed::Box<dyn std::future::Future<Output = std::result::Result<<raft_api::pb::etcd::kv_server::KvServer<T> as tonic::codegen::Service<tonic::codegen::http::Request<B>>>::Response, <raft_api::pb::etcd::kv_server::KvServer<T> as tonic::codegen::Service<tonic::codegen::http::Request<B>>>::Error>> + std::marker::Send>>> where T: raft_api::pb::etcd::kv_server::Kv, B: tonic::codegen::Body + std::marker::Send + 'static, B::Error: std::convert::Into<tonic::codegen::StdError> + std::marker::Send + 'static { it } };
#[cfg(feature = "etcd")]
const _: () = { fn check<T>(it: raft_api::pb::etcd::kv_server::KvServer<T>) -> impl std::marker::Send + std::marker::Sync where T: std::marker::Sync + std::marker::Send { it } };
#[cfg(feature = "etcd")]
const _: () = { fn check<T>(it: raft_api::pb::etcd::kv_server::KvServer<T>) -> impl std::clone::Clone + std::marker::Unpin + tonic::server::NamedService { it } };
#[cfg(feature = "etcd")]
const _: () = { fn check<T: std::fmt::Debug>(it: raft_api::pb::etcd::kv_server::KvServer<T>) -> impl std::fmt::Debug { it } };

#[cfg(feature = "etcd")]
use raft_api::pb::etcd::kv_server::SERVICE_NAME as _;
#[cfg(feature = "etcd")]
const _: () = { fn check() { let _: &str = raft_api::pb::etcd::kv_server::SERVICE_NAME; } };

#[cfg(feature = "etcd")]
use raft_api::pb::etcd::maintenance_client as _;

#[cfg(feature = "etcd")]
use raft_api::pb::etcd::maintenance_client::MaintenanceClient as _;
#[cfg(feature = "etcd")]
const _: () = { fn check<T>(it: &raft_api::pb::etcd::maintenance_client::MaintenanceClient<T>) { let raft_api::pb::etcd::maintenance_client::MaintenanceClient { .. } = it; } };
#[cfg(feature = "etcd")]
const _: () = { async fn check<D>(a0: D) where D: std::convert::TryInto<tonic::transport::Endpoint>, <D as std::convert::TryInto<tonic::transport::Endpoint>>::Error: std::convert::Into<tonic::codegen::StdError> { let _: std::result::Result<raft_api::pb::etcd::maintenance_client::MaintenanceClient<tonic::transport::Channel>, tonic::transport::Error> = <raft_api::pb::etcd::maintenance_client::MaintenanceClient<tonic::transport::Channel>>::connect::<D>(a0).await; } };
#[cfg(feature = "etcd")]
const _: () = { fn check<T>(a0: T) where T: tonic::client::GrpcService<tonic::body::Body>, <T as tonic::client::GrpcService<tonic::body::Body>>::Error: std::convert::Into<tonic::codegen::StdError>, <T as tonic::client::GrpcService<tonic::body::Body>>::ResponseBody: tonic::codegen::Body<Data = bytes::Bytes> + std::marker::Send + 'static, <<T as tonic::client::GrpcService<tonic::body::Body>>::ResponseBody as tonic::codegen::Body>::Error: std::convert::Into<tonic::codegen::StdError> + std::marker::Send { let _: raft_api::pb::etcd::maintenance_client::MaintenanceClient<T> = <raft_api::pb::etcd::maintenance_client::MaintenanceClient<T>>::new(a0); } };
#[cfg(feature = "etcd")]
const _: () = { fn check<T>(a0: T, a1: tonic::codegen::http::Uri) where T: tonic::client::GrpcService<tonic::body::Body>, <T as tonic::client::GrpcService<tonic::body::Body>>::Error: std::convert::Into<tonic::codegen::StdError>, <T as tonic::client::GrpcService<tonic::body::Body>>::ResponseBody: tonic::codegen::Body<Data = bytes::Bytes> + std::marker::Send + 'static, <<T as tonic::client::GrpcService<tonic::body::Body>>::ResponseBody as tonic::codegen::Body>::Error: std::convert::Into<tonic::codegen::StdError> + std::marker::Send { let _: raft_api::pb::etcd::maintenance_client::MaintenanceClient<T> = <raft_api::pb::etcd::maintenance_client::MaintenanceClient<T>>::with_origin(a0, a1); } };
#[cfg(feature = "etcd")]
const _: () = { fn check<T, F>(a0: T, a1: F) where T: tonic::client::GrpcService<tonic::body::Body>, <T as tonic::client::GrpcService<tonic::body::Body>>::Error: std::convert::Into<tonic::codegen::StdError>, <T as tonic::client::GrpcService<tonic::body::Body>>::ResponseBody: tonic::codegen::Body<Data = bytes::Bytes> + std::marker::Send + 'static, <<T as tonic::client::GrpcService<tonic::body::Body>>::ResponseBody as tonic::codegen::Body>::Error: std::convert::Into<tonic::codegen::StdError> + std::marker::Send, F: tonic::service::Interceptor, <T as tonic::client::GrpcService<tonic::body::Body>>::ResponseBody: std::default::Default, T: tonic::codegen::Service<tonic::codegen::http::Request<tonic::body::Body>, Response = tonic::codegen::http::Response<<T as tonic::client::GrpcService<tonic::body::Body>>::ResponseBody>>, <T as tonic::codegen::Service<tonic::codegen::http::Request<tonic::body::Body>>>::Error: std::convert::Into<tonic::codegen::StdError> + std::marker::Send + std::marker::Sync { let _: raft_api::pb::etcd::maintenance_client::MaintenanceClient<tonic::codegen::InterceptedService<T, F>> = <raft_api::pb::etcd::maintenance_client::MaintenanceClient<T>>::with_interceptor::<F>(a0, a1); } };
#[cfg(feature = "etcd")]
const _: () = { fn check<T>(a0: raft_api::pb::etcd::maintenance_client::MaintenanceClient<T>, a1: tonic::codec::CompressionEncoding) where T: tonic::client::GrpcService<tonic::body::Body>, <T as tonic::client::GrpcService<tonic::body::Body>>::Error: std::convert::Into<tonic::codegen::StdError>, <T as tonic::client::GrpcService<tonic::body::Body>>::ResponseBody: tonic::codegen::Body<Data = bytes::Bytes> + std::marker::Send + 'static, <<T as tonic::client::GrpcService<tonic::body::Body>>::ResponseBody as tonic::codegen::Body>::Error: std::convert::Into<tonic::codegen::StdError> + std::marker::Send { let _: raft_api::pb::etcd::maintenance_client::MaintenanceClient<T> = <raft_api::pb::etcd::maintenance_client::MaintenanceClient<T>>::send_compressed(a0, a1); } };
#[cfg(feature = "etcd")]
const _: () = { fn check<T>(a0: raft_api::pb::etcd::maintenance_client::MaintenanceClient<T>, a1: tonic::codec::CompressionEncoding) where T: tonic::client::GrpcService<tonic::body::Body>, <T as tonic::client::GrpcService<tonic::body::Body>>::Error: std::convert::Into<tonic::codegen::StdError>, <T as tonic::client::GrpcService<tonic::body::Body>>::ResponseBody: tonic::codegen::Body<Data = bytes::Bytes> + std::marker::Send + 'static, <<T as tonic::client::GrpcService<tonic::body::Body>>::ResponseBody as tonic::codegen::Body>::Error: std::convert::Into<tonic::codegen::StdError> + std::marker::Send { let _: raft_api::pb::etcd::maintenance_client::MaintenanceClient<T> = <raft_api::pb::etcd::maintenance_client::MaintenanceClient<T>>::accept_compressed(a0, a1); } };
#[cfg(feature = "etcd")]
const _: () = { fn check<T>(a0: raft_api::pb::etcd::maintenance_client::MaintenanceClient<T>, a1: usize) where T: tonic::client::GrpcService<tonic::body::Body>, <T as tonic::client::GrpcService<tonic::body::Body>>::Error: std::convert::Into<tonic::codegen::StdError>, <T as tonic::client::GrpcService<tonic::body::Body>>::ResponseBody: tonic::codegen::Body<Data = bytes::Bytes> + std::marker::Send + 'static, <<T as tonic::client::GrpcService<tonic::body::Body>>::ResponseBody as tonic::codegen::Body>::Error: std::convert::Into<tonic::codegen::StdError> + std::marker::Send { let _: raft_api::pb::etcd::maintenance_client::MaintenanceClient<T> = <raft_api::pb::etcd::maintenance_client::MaintenanceClient<T>>::max_decoding_message_size(a0, a1); } };
#[cfg(feature = "etcd")]
const _: () = { fn check<T>(a0: raft_api::pb::etcd::maintenance_client::MaintenanceClient<T>, a1: usize) where T: tonic::client::GrpcService<tonic::body::Body>, <T as tonic::client::GrpcService<tonic::body::Body>>::Error: std::convert::Into<tonic::codegen::StdError>, <T as tonic::client::GrpcService<tonic::body::Body>>::ResponseBody: tonic::codegen::Body<Data = bytes::Bytes> + std::marker::Send + 'static, <<T as tonic::client::GrpcService<tonic::body::Body>>::ResponseBody as tonic::codegen::Body>::Error: std::convert::Into<tonic::codegen::StdError> + std::marker::Send { let _: raft_api::pb::etcd::maintenance_client::MaintenanceClient<T> = <raft_api::pb::etcd::maintenance_client::MaintenanceClient<T>>::max_encoding_message_size(a0, a1); } };
#[cfg(feature = "etcd")]
const _: () = { async fn check<T>(a0: &mut raft_api::pb::etcd::maintenance_client::MaintenanceClient<T>, a1: impl tonic::IntoRequest<raft_api::pb::etcd::StatusRequest>) where T: tonic::client::GrpcService<tonic::body::Body>, <T as tonic::client::GrpcService<tonic::body::Body>>::Error: std::convert::Into<tonic::codegen::StdError>, <T as tonic::client::GrpcService<tonic::body::Body>>::ResponseBody: tonic::codegen::Body<Data = bytes::Bytes> + std::marker::Send + 'static, <<T as tonic::client::GrpcService<tonic::body::Body>>::ResponseBody as tonic::codegen::Body>::Error: std::convert::Into<tonic::codegen::StdError> + std::marker::Send { let _: std::result::Result<tonic::Response<raft_api::pb::etcd::StatusResponse>, tonic::Status> = <raft_api::pb::etcd::maintenance_client::MaintenanceClient<T>>::status(a0, a1).await; } };
#[cfg(feature = "etcd")]
const _: () = { async fn check<T>(a0: &mut raft_api::pb::etcd::maintenance_client::MaintenanceClient<T>, a1: impl tonic::IntoRequest<raft_api::pb::etcd::HashKvRequest>) where T: tonic::client::GrpcService<tonic::body::Body>, <T as tonic::client::GrpcService<tonic::body::Body>>::Error: std::convert::Into<tonic::codegen::StdError>, <T as tonic::client::GrpcService<tonic::body::Body>>::ResponseBody: tonic::codegen::Body<Data = bytes::Bytes> + std::marker::Send + 'static, <<T as tonic::client::GrpcService<tonic::body::Body>>::ResponseBody as tonic::codegen::Body>::Error: std::convert::Into<tonic::codegen::StdError> + std::marker::Send { let _: std::result::Result<tonic::Response<raft_api::pb::etcd::HashKvResponse>, tonic::Status> = <raft_api::pb::etcd::maintenance_client::MaintenanceClient<T>>::hash_kv(a0, a1).await; } };
#[cfg(feature = "etcd")]
const _: () = { fn check<T>(it: raft_api::pb::etcd::maintenance_client::MaintenanceClient<T>) -> impl std::marker::Send where T: std::marker::Send { it } };
#[cfg(feature = "etcd")]
const _: () = { fn check<T>(it: raft_api::pb::etcd::maintenance_client::MaintenanceClient<T>) -> impl std::marker::Sync where T: std::marker::Sync { it } };
#[cfg(feature = "etcd")]
const _: () = { fn check<T>(it: raft_api::pb::etcd::maintenance_client::MaintenanceClient<T>) -> impl std::marker::Unpin where T: std::marker::Unpin { it } };
#[cfg(feature = "etcd")]
const _: () = { fn check<T: std::fmt::Debug>(it: raft_api::pb::etcd::maintenance_client::MaintenanceClient<T>) -> impl std::fmt::Debug { it } };
#[cfg(feature = "etcd")]
const _: () = { fn check<T: std::clone::Clone>(it: raft_api::pb::etcd::maintenance_client::MaintenanceClient<T>) -> impl std::clone::Clone { it } };

#[cfg(feature = "etcd")]
use raft_api::pb::etcd::maintenance_server as _;

#[cfg(feature = "etcd")]
use raft_api::pb::etcd::maintenance_server::Maintenance as _;
#[cfg(feature = "etcd")]
const _: () = { struct Outside<T>(T); impl<This: raft_api::pb::etcd::maintenance_server::Maintenance> raft_api::pb::etcd::maintenance_server::Maintenance for Outside<This> where Self: std::marker::Send + std::marker::Sync + 'static {
    fn status<'life0, 'async_trait>(self: &'life0 Self, _: tonic::Request<raft_api::pb::etcd::StatusRequest>) -> std::pin::Pin<std::boxed::Box<dyn std::future::Future<Output = std::result::Result<tonic::Response<raft_api::pb::etcd::StatusResponse>, tonic::Status>> + std::marker::Send + 'async_trait>> where Self: 'async_trait, 'life0: 'async_trait { any() }
    fn hash_kv<'life0, 'async_trait>(self: &'life0 Self, _: tonic::Request<raft_api::pb::etcd::HashKvRequest>) -> std::pin::Pin<std::boxed::Box<dyn std::future::Future<Output = std::result::Result<tonic::Response<raft_api::pb::etcd::HashKvResponse>, tonic::Status>> + std::marker::Send + 'async_trait>> where Self: 'async_trait, 'life0: 'async_trait { any() }
} };
#[cfg(feature = "etcd")]
const _: () = { fn check<'life0, 'async_trait, This: raft_api::pb::etcd::maintenance_server::Maintenance>(a0: &'life0 This, a1: tonic::Request<raft_api::pb::etcd::StatusRequest>) where This: 'async_trait, 'life0: 'async_trait { let _: std::pin::Pin<std::boxed::Box<dyn std::future::Future<Output = std::result::Result<tonic::Response<raft_api::pb::etcd::StatusResponse>, tonic::Status>> + std::marker::Send + 'async_trait>> = <This as raft_api::pb::etcd::maintenance_server::Maintenance>::status(a0, a1); } };
#[cfg(feature = "etcd")]
const _: () = { fn check<'life0, 'async_trait, This: raft_api::pb::etcd::maintenance_server::Maintenance>(a0: &'life0 This, a1: tonic::Request<raft_api::pb::etcd::HashKvRequest>) where This: 'async_trait, 'life0: 'async_trait { let _: std::pin::Pin<std::boxed::Box<dyn std::future::Future<Output = std::result::Result<tonic::Response<raft_api::pb::etcd::HashKvResponse>, tonic::Status>> + std::marker::Send + 'async_trait>> = <This as raft_api::pb::etcd::maintenance_server::Maintenance>::hash_kv(a0, a1); } };
#[cfg(feature = "etcd")]
const _: () = { fn check(_: &dyn raft_api::pb::etcd::maintenance_server::Maintenance) {  } };

#[cfg(feature = "etcd")]
use raft_api::pb::etcd::maintenance_server::MaintenanceServer as _;
#[cfg(feature = "etcd")]
const _: () = { fn check<T>(it: &raft_api::pb::etcd::maintenance_server::MaintenanceServer<T>) { let raft_api::pb::etcd::maintenance_server::MaintenanceServer { .. } = it; } };
#[cfg(feature = "etcd")]
const _: () = { fn check<T>(a0: T) { let _: raft_api::pb::etcd::maintenance_server::MaintenanceServer<T> = <raft_api::pb::etcd::maintenance_server::MaintenanceServer<T>>::new(a0); } };
#[cfg(feature = "etcd")]
const _: () = { fn check<T>(a0: std::sync::Arc<T>) { let _: raft_api::pb::etcd::maintenance_server::MaintenanceServer<T> = <raft_api::pb::etcd::maintenance_server::MaintenanceServer<T>>::from_arc(a0); } };
#[cfg(feature = "etcd")]
const _: () = { fn check<T, F>(a0: T, a1: F) where F: tonic::service::Interceptor { let _: tonic::codegen::InterceptedService<raft_api::pb::etcd::maintenance_server::MaintenanceServer<T>, F> = <raft_api::pb::etcd::maintenance_server::MaintenanceServer<T>>::with_interceptor::<F>(a0, a1); } };
#[cfg(feature = "etcd")]
const _: () = { fn check<T>(a0: raft_api::pb::etcd::maintenance_server::MaintenanceServer<T>, a1: tonic::codec::CompressionEncoding) { let _: raft_api::pb::etcd::maintenance_server::MaintenanceServer<T> = <raft_api::pb::etcd::maintenance_server::MaintenanceServer<T>>::accept_compressed(a0, a1); } };
#[cfg(feature = "etcd")]
const _: () = { fn check<T>(a0: raft_api::pb::etcd::maintenance_server::MaintenanceServer<T>, a1: tonic::codec::CompressionEncoding) { let _: raft_api::pb::etcd::maintenance_server::MaintenanceServer<T> = <raft_api::pb::etcd::maintenance_server::MaintenanceServer<T>>::send_compressed(a0, a1); } };
#[cfg(feature = "etcd")]
const _: () = { fn check<T>(a0: raft_api::pb::etcd::maintenance_server::MaintenanceServer<T>, a1: usize) { let _: raft_api::pb::etcd::maintenance_server::MaintenanceServer<T> = <raft_api::pb::etcd::maintenance_server::MaintenanceServer<T>>::max_decoding_message_size(a0, a1); } };
#[cfg(feature = "etcd")]
const _: () = { fn check<T>(a0: raft_api::pb::etcd::maintenance_server::MaintenanceServer<T>, a1: usize) { let _: raft_api::pb::etcd::maintenance_server::MaintenanceServer<T> = <raft_api::pb::etcd::maintenance_server::MaintenanceServer<T>>::max_encoding_message_size(a0, a1); } };
#[cfg(feature = "etcd")]
const _: () = { fn check<T, B>(it: raft_api::pb::etcd::maintenance_server::MaintenanceServer<T>) -> impl tonic::codegen::Service<tonic::codegen::http::Request<B>, Response = tonic::codegen::http::Response<tonic::body::Body>, Error = std::convert::Infallible, Future = std::pin::Pin<std::boxed::Box<dyn std::future::Future<Output = std::result::Result<<raft_api::pb::etcd::maintenance_server::MaintenanceServer<T> as tonic::codegen::Service<tonic::codegen::http::Request<B>>>::Response, <raft_api::pb::etcd::maintenance_server::MaintenanceServer<T> as tonic::codegen::Service<tonic::codegen::http::Request<B>>>::Error>> + std::marker::Send>>> where T: raft_api::pb::etcd::maintenance_server::Maintenance, B: tonic::codegen::Body + std::marker::Send + 'static, B::Error: std::convert::Into<tonic::codegen::StdError> + std::marker::Send + 'static { it } };
#[cfg(feature = "etcd")]
const _: () = { fn check<T>(it: raft_api::pb::etcd::maintenance_server::MaintenanceServer<T>) -> impl std::marker::Send + std::marker::Sync where T: std::marker::Sync + std::marker::Send { it } };
#[cfg(feature = "etcd")]
const _: () = { fn check<T>(it: raft_api::pb::etcd::maintenance_server::MaintenanceServer<T>) -> impl std::clone::Clone + std::marker::Unpin + tonic::server::NamedService { it } };
#[cfg(feature = "etcd")]
const _: () = { fn check<T: std::fmt::Debug>(it: raft_api::pb::etcd::maintenance_server::MaintenanceServer<T>) -> impl std::fmt::Debug { it } };

#[cfg(feature = "etcd")]
use raft_api::pb::etcd::maintenance_server::SERVICE_NAME as _;
#[cfg(feature = "etcd")]
const _: () = { fn check() { let _: &str = raft_api::pb::etcd::maintenance_server::SERVICE_NAME; } };

#[cfg(feature = "etcd")]
use raft_api::pb::etcd::request_op as _;

#[cfg(feature = "etcd")]
use raft_api::pb::etcd::request_op::Request as _;
#[cfg(feature = "etcd")]
const _: () = { fn check(it: &raft_api::pb::etcd::request_op::Request) { use raft_api::pb::etcd::request_op::Request::{RequestRange as _, RequestPut as _}; match it {
    raft_api::pb::etcd::request_op::Request::RequestRange(f0) => { let _: *const raft_api::pb::etcd::RangeRequest = &raw const *f0; }
    raft_api::pb::etcd::request_op::Request::RequestPut(f0) => { let _: *const raft_api::pb::etcd::PutRequest = &raw const *f0; }
} } };
#[cfg(feature = "etcd")]
const _: () = { fn check(a0: &raft_api::pb::etcd::request_op::Request, a1: &mut (impl bytes::BufMut)) { let _: () = <raft_api::pb::etcd::request_op::Request>::encode(a0, a1); } };
#[cfg(feature = "etcd")]
const _: () = { fn check(a0: &mut std::option::Option<raft_api::pb::etcd::request_op::Request>, a1: u32, a2: prost::encoding::WireType, a3: &mut (impl bytes::Buf), a4: prost::encoding::DecodeContext) { let _: std::result::Result<(), prost::DecodeError> = <raft_api::pb::etcd::request_op::Request>::merge(a0, a1, a2, a3, a4); } };
#[cfg(feature = "etcd")]
const _: () = { fn check(a0: &raft_api::pb::etcd::request_op::Request) { let _: usize = <raft_api::pb::etcd::request_op::Request>::encoded_len(a0); } };
#[cfg(feature = "etcd")]
const _: () = { fn check(it: raft_api::pb::etcd::request_op::Request) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::fmt::Debug + std::hash::Hash + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

#[cfg(feature = "etcd")]
use raft_api::pb::etcd::response_op as _;

#[cfg(feature = "etcd")]
use raft_api::pb::etcd::response_op::Response as _;
#[cfg(feature = "etcd")]
const _: () = { fn check(it: &raft_api::pb::etcd::response_op::Response) { use raft_api::pb::etcd::response_op::Response::{ResponseRange as _, ResponsePut as _}; match it {
    raft_api::pb::etcd::response_op::Response::ResponseRange(f0) => { let _: *const raft_api::pb::etcd::RangeResponse = &raw const *f0; }
    raft_api::pb::etcd::response_op::Response::ResponsePut(f0) => { let _: *const raft_api::pb::etcd::PutResponse = &raw const *f0; }
} } };
#[cfg(feature = "etcd")]
const _: () = { fn check(a0: &raft_api::pb::etcd::response_op::Response, a1: &mut (impl bytes::BufMut)) { let _: () = <raft_api::pb::etcd::response_op::Response>::encode(a0, a1); } };
#[cfg(feature = "etcd")]
const _: () = { fn check(a0: &mut std::option::Option<raft_api::pb::etcd::response_op::Response>, a1: u32, a2: prost::encoding::WireType, a3: &mut (impl bytes::Buf), a4: prost::encoding::DecodeContext) { let _: std::result::Result<(), prost::DecodeError> = <raft_api::pb::etcd::response_op::Response>::merge(a0, a1, a2, a3, a4); } };
#[cfg(feature = "etcd")]
const _: () = { fn check(a0: &raft_api::pb::etcd::response_op::Response) { let _: usize = <raft_api::pb::etcd::response_op::Response>::encoded_len(a0); } };
#[cfg(feature = "etcd")]
const _: () = { fn check(it: raft_api::pb::etcd::response_op::Response) -> impl std::clone::Clone + std::cmp::PartialEq + std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_api::pb::kv_client as _;

use raft_api::pb::kv_client::KvClient as _;
const _: () = { fn check<T>(it: &raft_api::pb::kv_client::KvClient<T>) { let raft_api::pb::kv_client::KvClient { .. } = it; } };
const _: () = { async fn check<D>(a0: D) where D: std::convert::TryInto<tonic::transport::Endpoint>, <D as std::convert::TryInto<tonic::transport::Endpoint>>::Error: std::convert::Into<tonic::codegen::StdError> { let _: std::result::Result<raft_api::pb::kv_client::KvClient<tonic::transport::Channel>, tonic::transport::Error> = <raft_api::pb::kv_client::KvClient<tonic::transport::Channel>>::connect::<D>(a0).await; } };
const _: () = { fn check<T>(a0: T) where T: tonic::client::GrpcService<tonic::body::Body>, <T as tonic::client::GrpcService<tonic::body::Body>>::Error: std::convert::Into<tonic::codegen::StdError>, <T as tonic::client::GrpcService<tonic::body::Body>>::ResponseBody: tonic::codegen::Body<Data = bytes::Bytes> + std::marker::Send + 'static, <<T as tonic::client::GrpcService<tonic::body::Body>>::ResponseBody as tonic::codegen::Body>::Error: std::convert::Into<tonic::codegen::StdError> + std::marker::Send { let _: raft_api::pb::kv_client::KvClient<T> = <raft_api::pb::kv_client::KvClient<T>>::new(a0); } };
const _: () = { fn check<T>(a0: T, a1: tonic::codegen::http::Uri) where T: tonic::client::GrpcService<tonic::body::Body>, <T as tonic::client::GrpcService<tonic::body::Body>>::Error: std::convert::Into<tonic::codegen::StdError>, <T as tonic::client::GrpcService<tonic::body::Body>>::ResponseBody: tonic::codegen::Body<Data = bytes::Bytes> + std::marker::Send + 'static, <<T as tonic::client::GrpcService<tonic::body::Body>>::ResponseBody as tonic::codegen::Body>::Error: std::convert::Into<tonic::codegen::StdError> + std::marker::Send { let _: raft_api::pb::kv_client::KvClient<T> = <raft_api::pb::kv_client::KvClient<T>>::with_origin(a0, a1); } };
const _: () = { fn check<T, F>(a0: T, a1: F) where T: tonic::client::GrpcService<tonic::body::Body>, <T as tonic::client::GrpcService<tonic::body::Body>>::Error: std::convert::Into<tonic::codegen::StdError>, <T as tonic::client::GrpcService<tonic::body::Body>>::ResponseBody: tonic::codegen::Body<Data = bytes::Bytes> + std::marker::Send + 'static, <<T as tonic::client::GrpcService<tonic::body::Body>>::ResponseBody as tonic::codegen::Body>::Error: std::convert::Into<tonic::codegen::StdError> + std::marker::Send, F: tonic::service::Interceptor, <T as tonic::client::GrpcService<tonic::body::Body>>::ResponseBody: std::default::Default, T: tonic::codegen::Service<tonic::codegen::http::Request<tonic::body::Body>, Response = tonic::codegen::http::Response<<T as tonic::client::GrpcService<tonic::body::Body>>::ResponseBody>>, <T as tonic::codegen::Service<tonic::codegen::http::Request<tonic::body::Body>>>::Error: std::convert::Into<tonic::codegen::StdError> + std::marker::Send + std::marker::Sync { let _: raft_api::pb::kv_client::KvClient<tonic::codegen::InterceptedService<T, F>> = <raft_api::pb::kv_client::KvClient<T>>::with_interceptor::<F>(a0, a1); } };
const _: () = { fn check<T>(a0: raft_api::pb::kv_client::KvClient<T>, a1: tonic::codec::CompressionEncoding) where T: tonic::client::GrpcService<tonic::body::Body>, <T as tonic::client::GrpcService<tonic::body::Body>>::Error: std::convert::Into<tonic::codegen::StdError>, <T as tonic::client::GrpcService<tonic::body::Body>>::ResponseBody: tonic::codegen::Body<Data = bytes::Bytes> + std::marker::Send + 'static, <<T as tonic::client::GrpcService<tonic::body::Body>>::ResponseBody as tonic::codegen::Body>::Error: std::convert::Into<tonic::codegen::StdError> + std::marker::Send { let _: raft_api::pb::kv_client::KvClient<T> = <raft_api::pb::kv_client::KvClient<T>>::send_compressed(a0, a1); } };
const _: () = { fn check<T>(a0: raft_api::pb::kv_client::KvClient<T>, a1: tonic::codec::CompressionEncoding) where T: tonic::client::GrpcService<tonic::body::Body>, <T as tonic::client::GrpcService<tonic::body::Body>>::Error: std::convert::Into<tonic::codegen::StdError>, <T as tonic::client::GrpcService<tonic::body::Body>>::ResponseBody: tonic::codegen::Body<Data = bytes::Bytes> + std::marker::Send + 'static, <<T as tonic::client::GrpcService<tonic::body::Body>>::ResponseBody as tonic::codegen::Body>::Error: std::convert::Into<tonic::codegen::StdError> + std::marker::Send { let _: raft_api::pb::kv_client::KvClient<T> = <raft_api::pb::kv_client::KvClient<T>>::accept_compressed(a0, a1); } };
const _: () = { fn check<T>(a0: raft_api::pb::kv_client::KvClient<T>, a1: usize) where T: tonic::client::GrpcService<tonic::body::Body>, <T as tonic::client::GrpcService<tonic::body::Body>>::Error: std::convert::Into<tonic::codegen::StdError>, <T as tonic::client::GrpcService<tonic::body::Body>>::ResponseBody: tonic::codegen::Body<Data = bytes::Bytes> + std::marker::Send + 'static, <<T as tonic::client::GrpcService<tonic::body::Body>>::ResponseBody as tonic::codegen::Body>::Error: std::convert::Into<tonic::codegen::StdError> + std::marker::Send { let _: raft_api::pb::kv_client::KvClient<T> = <raft_api::pb::kv_client::KvClient<T>>::max_decoding_message_size(a0, a1); } };
const _: () = { fn check<T>(a0: raft_api::pb::kv_client::KvClient<T>, a1: usize) where T: tonic::client::GrpcService<tonic::body::Body>, <T as tonic::client::GrpcService<tonic::body::Body>>::Error: std::convert::Into<tonic::codegen::StdError>, <T as tonic::client::GrpcService<tonic::body::Body>>::ResponseBody: tonic::codegen::Body<Data = bytes::Bytes> + std::marker::Send + 'static, <<T as tonic::client::GrpcService<tonic::body::Body>>::ResponseBody as tonic::codegen::Body>::Error: std::convert::Into<tonic::codegen::StdError> + std::marker::Send { let _: raft_api::pb::kv_client::KvClient<T> = <raft_api::pb::kv_client::KvClient<T>>::max_encoding_message_size(a0, a1); } };
const _: () = { async fn check<T>(a0: &mut raft_api::pb::kv_client::KvClient<T>, a1: impl tonic::IntoRequest<raft_api::pb::OpenSessionRequest>) where T: tonic::client::GrpcService<tonic::body::Body>, <T as tonic::client::GrpcService<tonic::body::Body>>::Error: std::convert::Into<tonic::codegen::StdError>, <T as tonic::client::GrpcService<tonic::body::Body>>::ResponseBody: tonic::codegen::Body<Data = bytes::Bytes> + std::marker::Send + 'static, <<T as tonic::client::GrpcService<tonic::body::Body>>::ResponseBody as tonic::codegen::Body>::Error: std::convert::Into<tonic::codegen::StdError> + std::marker::Send { let _: std::result::Result<tonic::Response<raft_api::pb::OpenSessionResponse>, tonic::Status> = <raft_api::pb::kv_client::KvClient<T>>::open_session(a0, a1).await; } };
const _: () = { async fn check<T>(a0: &mut raft_api::pb::kv_client::KvClient<T>, a1: impl tonic::IntoRequest<raft_api::pb::PutRequest>) where T: tonic::client::GrpcService<tonic::body::Body>, <T as tonic::client::GrpcService<tonic::body::Body>>::Error: std::convert::Into<tonic::codegen::StdError>, <T as tonic::client::GrpcService<tonic::body::Body>>::ResponseBody: tonic::codegen::Body<Data = bytes::Bytes> + std::marker::Send + 'static, <<T as tonic::client::GrpcService<tonic::body::Body>>::ResponseBody as tonic::codegen::Body>::Error: std::convert::Into<tonic::codegen::StdError> + std::marker::Send { let _: std::result::Result<tonic::Response<raft_api::pb::PutResponse>, tonic::Status> = <raft_api::pb::kv_client::KvClient<T>>::put(a0, a1).await; } };
const _: () = { async fn check<T>(a0: &mut raft_api::pb::kv_client::KvClient<T>, a1: impl tonic::IntoRequest<raft_api::pb::GetRequest>) where T: tonic::client::GrpcService<tonic::body::Body>, <T as tonic::client::GrpcService<tonic::body::Body>>::Error: std::convert::Into<tonic::codegen::StdError>, <T as tonic::client::GrpcService<tonic::body::Body>>::ResponseBody: tonic::codegen::Body<Data = bytes::Bytes> + std::marker::Send + 'static, <<T as tonic::client::GrpcService<tonic::body::Body>>::ResponseBody as tonic::codegen::Body>::Error: std::convert::Into<tonic::codegen::StdError> + std::marker::Send { let _: std::result::Result<tonic::Response<raft_api::pb::GetResponse>, tonic::Status> = <raft_api::pb::kv_client::KvClient<T>>::get(a0, a1).await; } };
const _: () = { async fn check<T>(a0: &mut raft_api::pb::kv_client::KvClient<T>, a1: impl tonic::IntoRequest<raft_api::pb::DeleteRequest>) where T: tonic::client::GrpcService<tonic::body::Body>, <T as tonic::client::GrpcService<tonic::body::Body>>::Error: std::convert::Into<tonic::codegen::StdError>, <T as tonic::client::GrpcService<tonic::body::Body>>::ResponseBody: tonic::codegen::Body<Data = bytes::Bytes> + std::marker::Send + 'static, <<T as tonic::client::GrpcService<tonic::body::Body>>::ResponseBody as tonic::codegen::Body>::Error: std::convert::Into<tonic::codegen::StdError> + std::marker::Send { let _: std::result::Result<tonic::Response<raft_api::pb::DeleteResponse>, tonic::Status> = <raft_api::pb::kv_client::KvClient<T>>::delete(a0, a1).await; } };
const _: () = { async fn check<T>(a0: &mut raft_api::pb::kv_client::KvClient<T>, a1: impl tonic::IntoRequest<raft_api::pb::CasRequest>) where T: tonic::client::GrpcService<tonic::body::Body>, <T as tonic::client::GrpcService<tonic::body::Body>>::Error: std::convert::Into<tonic::codegen::StdError>, <T as tonic::client::GrpcService<tonic::body::Body>>::ResponseBody: tonic::codegen::Body<Data = bytes::Bytes> + std::marker::Send + 'static, <<T as tonic::client::GrpcService<tonic::body::Body>>::ResponseBody as tonic::codegen::Body>::Error: std::convert::Into<tonic::codegen::StdError> + std::marker::Send { let _: std::result::Result<tonic::Response<raft_api::pb::CasResponse>, tonic::Status> = <raft_api::pb::kv_client::KvClient<T>>::cas(a0, a1).await; } };
const _: () = { async fn check<T>(a0: &mut raft_api::pb::kv_client::KvClient<T>, a1: impl tonic::IntoRequest<raft_api::pb::RangeRequest>) where T: tonic::client::GrpcService<tonic::body::Body>, <T as tonic::client::GrpcService<tonic::body::Body>>::Error: std::convert::Into<tonic::codegen::StdError>, <T as tonic::client::GrpcService<tonic::body::Body>>::ResponseBody: tonic::codegen::Body<Data = bytes::Bytes> + std::marker::Send + 'static, <<T as tonic::client::GrpcService<tonic::body::Body>>::ResponseBody as tonic::codegen::Body>::Error: std::convert::Into<tonic::codegen::StdError> + std::marker::Send { let _: std::result::Result<tonic::Response<raft_api::pb::RangeResponse>, tonic::Status> = <raft_api::pb::kv_client::KvClient<T>>::range(a0, a1).await; } };
const _: () = { fn check<T>(it: raft_api::pb::kv_client::KvClient<T>) -> impl std::marker::Send where T: std::marker::Send { it } };
const _: () = { fn check<T>(it: raft_api::pb::kv_client::KvClient<T>) -> impl std::marker::Sync where T: std::marker::Sync { it } };
const _: () = { fn check<T>(it: raft_api::pb::kv_client::KvClient<T>) -> impl std::marker::Unpin where T: std::marker::Unpin { it } };
const _: () = { fn check<T: std::fmt::Debug>(it: raft_api::pb::kv_client::KvClient<T>) -> impl std::fmt::Debug { it } };
const _: () = { fn check<T: std::clone::Clone>(it: raft_api::pb::kv_client::KvClient<T>) -> impl std::clone::Clone { it } };

use raft_api::pb::kv_server as _;

use raft_api::pb::kv_server::Kv as _;
const _: () = { struct Outside<T>(T); impl<This: raft_api::pb::kv_server::Kv> raft_api::pb::kv_server::Kv for Outside<This> where Self: std::marker::Send + std::marker::Sync + 'static {
} };
const _: () = { fn check<'life0, 'async_trait, This: raft_api::pb::kv_server::Kv>(a0: &'life0 This, a1: tonic::Request<raft_api::pb::OpenSessionRequest>) where This: 'async_trait, 'life0: 'async_trait { let _: std::pin::Pin<std::boxed::Box<dyn std::future::Future<Output = std::result::Result<tonic::Response<raft_api::pb::OpenSessionResponse>, tonic::Status>> + std::marker::Send + 'async_trait>> = <This as raft_api::pb::kv_server::Kv>::open_session(a0, a1); } };
const _: () = { fn check<'life0, 'async_trait, This: raft_api::pb::kv_server::Kv>(a0: &'life0 This, a1: tonic::Request<raft_api::pb::PutRequest>) where This: 'async_trait, 'life0: 'async_trait { let _: std::pin::Pin<std::boxed::Box<dyn std::future::Future<Output = std::result::Result<tonic::Response<raft_api::pb::PutResponse>, tonic::Status>> + std::marker::Send + 'async_trait>> = <This as raft_api::pb::kv_server::Kv>::put(a0, a1); } };
const _: () = { fn check<'life0, 'async_trait, This: raft_api::pb::kv_server::Kv>(a0: &'life0 This, a1: tonic::Request<raft_api::pb::GetRequest>) where This: 'async_trait, 'life0: 'async_trait { let _: std::pin::Pin<std::boxed::Box<dyn std::future::Future<Output = std::result::Result<tonic::Response<raft_api::pb::GetResponse>, tonic::Status>> + std::marker::Send + 'async_trait>> = <This as raft_api::pb::kv_server::Kv>::get(a0, a1); } };
const _: () = { fn check<'life0, 'async_trait, This: raft_api::pb::kv_server::Kv>(a0: &'life0 This, a1: tonic::Request<raft_api::pb::DeleteRequest>) where This: 'async_trait, 'life0: 'async_trait { let _: std::pin::Pin<std::boxed::Box<dyn std::future::Future<Output = std::result::Result<tonic::Response<raft_api::pb::DeleteResponse>, tonic::Status>> + std::marker::Send + 'async_trait>> = <This as raft_api::pb::kv_server::Kv>::delete(a0, a1); } };
const _: () = { fn check<'life0, 'async_trait, This: raft_api::pb::kv_server::Kv>(a0: &'life0 This, a1: tonic::Request<raft_api::pb::CasRequest>) where This: 'async_trait, 'life0: 'async_trait { let _: std::pin::Pin<std::boxed::Box<dyn std::future::Future<Output = std::result::Result<tonic::Response<raft_api::pb::CasResponse>, tonic::Status>> + std::marker::Send + 'async_trait>> = <This as raft_api::pb::kv_server::Kv>::cas(a0, a1); } };
const _: () = { fn check<'life0, 'async_trait, This: raft_api::pb::kv_server::Kv>(a0: &'life0 This, a1: tonic::Request<raft_api::pb::RangeRequest>) where This: 'async_trait, 'life0: 'async_trait { let _: std::pin::Pin<std::boxed::Box<dyn std::future::Future<Output = std::result::Result<tonic::Response<raft_api::pb::RangeResponse>, tonic::Status>> + std::marker::Send + 'async_trait>> = <This as raft_api::pb::kv_server::Kv>::range(a0, a1); } };
const _: () = { fn check(_: &dyn raft_api::pb::kv_server::Kv) {  } };

use raft_api::pb::kv_server::KvServer as _;
const _: () = { fn check<T>(it: &raft_api::pb::kv_server::KvServer<T>) { let raft_api::pb::kv_server::KvServer { .. } = it; } };
const _: () = { fn check<T>(a0: T) { let _: raft_api::pb::kv_server::KvServer<T> = <raft_api::pb::kv_server::KvServer<T>>::new(a0); } };
const _: () = { fn check<T>(a0: std::sync::Arc<T>) { let _: raft_api::pb::kv_server::KvServer<T> = <raft_api::pb::kv_server::KvServer<T>>::from_arc(a0); } };
const _: () = { fn check<T, F>(a0: T, a1: F) where F: tonic::service::Interceptor { let _: tonic::codegen::InterceptedService<raft_api::pb::kv_server::KvServer<T>, F> = <raft_api::pb::kv_server::KvServer<T>>::with_interceptor::<F>(a0, a1); } };
const _: () = { fn check<T>(a0: raft_api::pb::kv_server::KvServer<T>, a1: tonic::codec::CompressionEncoding) { let _: raft_api::pb::kv_server::KvServer<T> = <raft_api::pb::kv_server::KvServer<T>>::accept_compressed(a0, a1); } };
const _: () = { fn check<T>(a0: raft_api::pb::kv_server::KvServer<T>, a1: tonic::codec::CompressionEncoding) { let _: raft_api::pb::kv_server::KvServer<T> = <raft_api::pb::kv_server::KvServer<T>>::send_compressed(a0, a1); } };
const _: () = { fn check<T>(a0: raft_api::pb::kv_server::KvServer<T>, a1: usize) { let _: raft_api::pb::kv_server::KvServer<T> = <raft_api::pb::kv_server::KvServer<T>>::max_decoding_message_size(a0, a1); } };
const _: () = { fn check<T>(a0: raft_api::pb::kv_server::KvServer<T>, a1: usize) { let _: raft_api::pb::kv_server::KvServer<T> = <raft_api::pb::kv_server::KvServer<T>>::max_encoding_message_size(a0, a1); } };
const _: () = { fn check<T, B>(it: raft_api::pb::kv_server::KvServer<T>) -> impl tonic::codegen::Service<tonic::codegen::http::Request<B>, Response = tonic::codegen::http::Response<tonic::body::Body>, Error = std::convert::Infallible, Future = std::pin::Pin<std::boxed::Box<dyn std::future::Future<Output = std::result::Result<<raft_api::pb::kv_server::KvServer<T> as tonic::codegen::Service<tonic::codegen::http::Request<B>>>::Response, <raft_api::pb::kv_server::KvServer<T> as tonic::codegen::Service<tonic::codegen::http::Request<B>>>::Error>> + std::marker::Send>>> where T: raft_api::pb::kv_server::Kv, B: tonic::codegen::Body + std::marker::Send + 'static, B::Error: std::convert::Into<tonic::codegen::StdError> + std::marker::Send + 'static { it } };
const _: () = { fn check<T>(it: raft_api::pb::kv_server::KvServer<T>) -> impl std::marker::Send + std::marker::Sync where T: std::marker::Sync + std::marker::Send { it } };
const _: () = { fn check<T>(it: raft_api::pb::kv_server::KvServer<T>) -> impl std::clone::Clone + std::marker::Unpin + tonic::server::NamedService { it } };
const _: () = { fn check<T: std::fmt::Debug>(it: raft_api::pb::kv_server::KvServer<T>) -> impl std::fmt::Debug { it } };

use raft_api::pb::kv_server::SERVICE_NAME as _;
const _: () = { fn check() { let _: &str = raft_api::pb::kv_server::SERVICE_NAME; } };

use raft_api::pb::management_rpc_client as _;

use raft_api::pb::management_rpc_client::ManagementRpcClient as _;
const _: () = { fn check<T>(it: &raft_api::pb::management_rpc_client::ManagementRpcClient<T>) { let raft_api::pb::management_rpc_client::ManagementRpcClient { .. } = it; } };
const _: () = { async fn check<D>(a0: D) where D: std::convert::TryInto<tonic::transport::Endpoint>, <D as std::convert::TryInto<tonic::transport::Endpoint>>::Error: std::convert::Into<tonic::codegen::StdError> { let _: std::result::Result<raft_api::pb::management_rpc_client::ManagementRpcClient<tonic::transport::Channel>, tonic::transport::Error> = <raft_api::pb::management_rpc_client::ManagementRpcClient<tonic::transport::Channel>>::connect::<D>(a0).await; } };
const _: () = { fn check<T>(a0: T) where T: tonic::client::GrpcService<tonic::body::Body>, <T as tonic::client::GrpcService<tonic::body::Body>>::Error: std::convert::Into<tonic::codegen::StdError>, <T as tonic::client::GrpcService<tonic::body::Body>>::ResponseBody: tonic::codegen::Body<Data = bytes::Bytes> + std::marker::Send + 'static, <<T as tonic::client::GrpcService<tonic::body::Body>>::ResponseBody as tonic::codegen::Body>::Error: std::convert::Into<tonic::codegen::StdError> + std::marker::Send { let _: raft_api::pb::management_rpc_client::ManagementRpcClient<T> = <raft_api::pb::management_rpc_client::ManagementRpcClient<T>>::new(a0); } };
const _: () = { fn check<T>(a0: T, a1: tonic::codegen::http::Uri) where T: tonic::client::GrpcService<tonic::body::Body>, <T as tonic::client::GrpcService<tonic::body::Body>>::Error: std::convert::Into<tonic::codegen::StdError>, <T as tonic::client::GrpcService<tonic::body::Body>>::ResponseBody: tonic::codegen::Body<Data = bytes::Bytes> + std::marker::Send + 'static, <<T as tonic::client::GrpcService<tonic::body::Body>>::ResponseBody as tonic::codegen::Body>::Error: std::convert::Into<tonic::codegen::StdError> + std::marker::Send { let _: raft_api::pb::management_rpc_client::ManagementRpcClient<T> = <raft_api::pb::management_rpc_client::ManagementRpcClient<T>>::with_origin(a0, a1); } };
const _: () = { fn check<T, F>(a0: T, a1: F) where T: tonic::client::GrpcService<tonic::body::Body>, <T as tonic::client::GrpcService<tonic::body::Body>>::Error: std::convert::Into<tonic::codegen::StdError>, <T as tonic::client::GrpcService<tonic::body::Body>>::ResponseBody: tonic::codegen::Body<Data = bytes::Bytes> + std::marker::Send + 'static, <<T as tonic::client::GrpcService<tonic::body::Body>>::ResponseBody as tonic::codegen::Body>::Error: std::convert::Into<tonic::codegen::StdError> + std::marker::Send, F: tonic::service::Interceptor, <T as tonic::client::GrpcService<tonic::body::Body>>::ResponseBody: std::default::Default, T: tonic::codegen::Service<tonic::codegen::http::Request<tonic::body::Body>, Response = tonic::codegen::http::Response<<T as tonic::client::GrpcService<tonic::body::Body>>::ResponseBody>>, <T as tonic::codegen::Service<tonic::codegen::http::Request<tonic::body::Body>>>::Error: std::convert::Into<tonic::codegen::StdError> + std::marker::Send + std::marker::Sync { let _: raft_api::pb::management_rpc_client::ManagementRpcClient<tonic::codegen::InterceptedService<T, F>> = <raft_api::pb::management_rpc_client::ManagementRpcClient<T>>::with_interceptor::<F>(a0, a1); } };
const _: () = { fn check<T>(a0: raft_api::pb::management_rpc_client::ManagementRpcClient<T>, a1: tonic::codec::CompressionEncoding) where T: tonic::client::GrpcService<tonic::body::Body>, <T as tonic::client::GrpcService<tonic::body::Body>>::Error: std::convert::Into<tonic::codegen::StdError>, <T as tonic::client::GrpcService<tonic::body::Body>>::ResponseBody: tonic::codegen::Body<Data = bytes::Bytes> + std::marker::Send + 'static, <<T as tonic::client::GrpcService<tonic::body::Body>>::ResponseBody as tonic::codegen::Body>::Error: std::convert::Into<tonic::codegen::StdError> + std::marker::Send { let _: raft_api::pb::management_rpc_client::ManagementRpcClient<T> = <raft_api::pb::management_rpc_client::ManagementRpcClient<T>>::send_compressed(a0, a1); } };
const _: () = { fn check<T>(a0: raft_api::pb::management_rpc_client::ManagementRpcClient<T>, a1: tonic::codec::CompressionEncoding) where T: tonic::client::GrpcService<tonic::body::Body>, <T as tonic::client::GrpcService<tonic::body::Body>>::Error: std::convert::Into<tonic::codegen::StdError>, <T as tonic::client::GrpcService<tonic::body::Body>>::ResponseBody: tonic::codegen::Body<Data = bytes::Bytes> + std::marker::Send + 'static, <<T as tonic::client::GrpcService<tonic::body::Body>>::ResponseBody as tonic::codegen::Body>::Error: std::convert::Into<tonic::codegen::StdError> + std::marker::Send { let _: raft_api::pb::management_rpc_client::ManagementRpcClient<T> = <raft_api::pb::management_rpc_client::ManagementRpcClient<T>>::accept_compressed(a0, a1); } };
const _: () = { fn check<T>(a0: raft_api::pb::management_rpc_client::ManagementRpcClient<T>, a1: usize) where T: tonic::client::GrpcService<tonic::body::Body>, <T as tonic::client::GrpcService<tonic::body::Body>>::Error: std::convert::Into<tonic::codegen::StdError>, <T as tonic::client::GrpcService<tonic::body::Body>>::ResponseBody: tonic::codegen::Body<Data = bytes::Bytes> + std::marker::Send + 'static, <<T as tonic::client::GrpcService<tonic::body::Body>>::ResponseBody as tonic::codegen::Body>::Error: std::convert::Into<tonic::codegen::StdError> + std::marker::Send { let _: raft_api::pb::management_rpc_client::ManagementRpcClient<T> = <raft_api::pb::management_rpc_client::ManagementRpcClient<T>>::max_decoding_message_size(a0, a1); } };
const _: () = { fn check<T>(a0: raft_api::pb::management_rpc_client::ManagementRpcClient<T>, a1: usize) where T: tonic::client::GrpcService<tonic::body::Body>, <T as tonic::client::GrpcService<tonic::body::Body>>::Error: std::convert::Into<tonic::codegen::StdError>, <T as tonic::client::GrpcService<tonic::body::Body>>::ResponseBody: tonic::codegen::Body<Data = bytes::Bytes> + std::marker::Send + 'static, <<T as tonic::client::GrpcService<tonic::body::Body>>::ResponseBody as tonic::codegen::Body>::Error: std::convert::Into<tonic::codegen::StdError> + std::marker::Send { let _: raft_api::pb::management_rpc_client::ManagementRpcClient<T> = <raft_api::pb::management_rpc_client::ManagementRpcClient<T>>::max_encoding_message_size(a0, a1); } };
const _: () = { async fn check<T>(a0: &mut raft_api::pb::management_rpc_client::ManagementRpcClient<T>, a1: impl tonic::IntoRequest<raft_api::pb::GetLeaderRequest>) where T: tonic::client::GrpcService<tonic::body::Body>, <T as tonic::client::GrpcService<tonic::body::Body>>::Error: std::convert::Into<tonic::codegen::StdError>, <T as tonic::client::GrpcService<tonic::body::Body>>::ResponseBody: tonic::codegen::Body<Data = bytes::Bytes> + std::marker::Send + 'static, <<T as tonic::client::GrpcService<tonic::body::Body>>::ResponseBody as tonic::codegen::Body>::Error: std::convert::Into<tonic::codegen::StdError> + std::marker::Send { let _: std::result::Result<tonic::Response<raft_api::pb::GetLeaderResponse>, tonic::Status> = <raft_api::pb::management_rpc_client::ManagementRpcClient<T>>::get_leader(a0, a1).await; } };
const _: () = { async fn check<T>(a0: &mut raft_api::pb::management_rpc_client::ManagementRpcClient<T>, a1: impl tonic::IntoRequest<raft_api::pb::GetConfigurationRequest>) where T: tonic::client::GrpcService<tonic::body::Body>, <T as tonic::client::GrpcService<tonic::body::Body>>::Error: std::convert::Into<tonic::codegen::StdError>, <T as tonic::client::GrpcService<tonic::body::Body>>::ResponseBody: tonic::codegen::Body<Data = bytes::Bytes> + std::marker::Send + 'static, <<T as tonic::client::GrpcService<tonic::body::Body>>::ResponseBody as tonic::codegen::Body>::Error: std::convert::Into<tonic::codegen::StdError> + std::marker::Send { let _: std::result::Result<tonic::Response<raft_api::pb::GetConfigurationResponse>, tonic::Status> = <raft_api::pb::management_rpc_client::ManagementRpcClient<T>>::get_configuration(a0, a1).await; } };
const _: () = { async fn check<T>(a0: &mut raft_api::pb::management_rpc_client::ManagementRpcClient<T>, a1: impl tonic::IntoRequest<raft_api::pb::SetConfigurationRequest>) where T: tonic::client::GrpcService<tonic::body::Body>, <T as tonic::client::GrpcService<tonic::body::Body>>::Error: std::convert::Into<tonic::codegen::StdError>, <T as tonic::client::GrpcService<tonic::body::Body>>::ResponseBody: tonic::codegen::Body<Data = bytes::Bytes> + std::marker::Send + 'static, <<T as tonic::client::GrpcService<tonic::body::Body>>::ResponseBody as tonic::codegen::Body>::Error: std::convert::Into<tonic::codegen::StdError> + std::marker::Send { let _: std::result::Result<tonic::Response<raft_api::pb::SetConfigurationResponse>, tonic::Status> = <raft_api::pb::management_rpc_client::ManagementRpcClient<T>>::set_configuration(a0, a1).await; } };
const _: () = { async fn check<T>(a0: &mut raft_api::pb::management_rpc_client::ManagementRpcClient<T>, a1: impl tonic::IntoRequest<raft_api::pb::TransferLeadershipRequest>) where T: tonic::client::GrpcService<tonic::body::Body>, <T as tonic::client::GrpcService<tonic::body::Body>>::Error: std::convert::Into<tonic::codegen::StdError>, <T as tonic::client::GrpcService<tonic::body::Body>>::ResponseBody: tonic::codegen::Body<Data = bytes::Bytes> + std::marker::Send + 'static, <<T as tonic::client::GrpcService<tonic::body::Body>>::ResponseBody as tonic::codegen::Body>::Error: std::convert::Into<tonic::codegen::StdError> + std::marker::Send { let _: std::result::Result<tonic::Response<raft_api::pb::TransferLeadershipResponse>, tonic::Status> = <raft_api::pb::management_rpc_client::ManagementRpcClient<T>>::transfer_leadership(a0, a1).await; } };
const _: () = { async fn check<T>(a0: &mut raft_api::pb::management_rpc_client::ManagementRpcClient<T>, a1: impl tonic::IntoRequest<raft_api::pb::OpenSessionRequest>) where T: tonic::client::GrpcService<tonic::body::Body>, <T as tonic::client::GrpcService<tonic::body::Body>>::Error: std::convert::Into<tonic::codegen::StdError>, <T as tonic::client::GrpcService<tonic::body::Body>>::ResponseBody: tonic::codegen::Body<Data = bytes::Bytes> + std::marker::Send + 'static, <<T as tonic::client::GrpcService<tonic::body::Body>>::ResponseBody as tonic::codegen::Body>::Error: std::convert::Into<tonic::codegen::StdError> + std::marker::Send { let _: std::result::Result<tonic::Response<raft_api::pb::OpenSessionResponse>, tonic::Status> = <raft_api::pb::management_rpc_client::ManagementRpcClient<T>>::open_session(a0, a1).await; } };
const _: () = { async fn check<T>(a0: &mut raft_api::pb::management_rpc_client::ManagementRpcClient<T>, a1: impl tonic::IntoRequest<raft_api::pb::ProposeRequest>) where T: tonic::client::GrpcService<tonic::body::Body>, <T as tonic::client::GrpcService<tonic::body::Body>>::Error: std::convert::Into<tonic::codegen::StdError>, <T as tonic::client::GrpcService<tonic::body::Body>>::ResponseBody: tonic::codegen::Body<Data = bytes::Bytes> + std::marker::Send + 'static, <<T as tonic::client::GrpcService<tonic::body::Body>>::ResponseBody as tonic::codegen::Body>::Error: std::convert::Into<tonic::codegen::StdError> + std::marker::Send { let _: std::result::Result<tonic::Response<raft_api::pb::ProposeResponse>, tonic::Status> = <raft_api::pb::management_rpc_client::ManagementRpcClient<T>>::propose(a0, a1).await; } };
const _: () = { async fn check<T>(a0: &mut raft_api::pb::management_rpc_client::ManagementRpcClient<T>, a1: impl tonic::IntoStreamingRequest<Message = raft_api::pb::ProposeRequest>) where T: tonic::client::GrpcService<tonic::body::Body>, <T as tonic::client::GrpcService<tonic::body::Body>>::Error: std::convert::Into<tonic::codegen::StdError>, <T as tonic::client::GrpcService<tonic::body::Body>>::ResponseBody: tonic::codegen::Body<Data = bytes::Bytes> + std::marker::Send + 'static, <<T as tonic::client::GrpcService<tonic::body::Body>>::ResponseBody as tonic::codegen::Body>::Error: std::convert::Into<tonic::codegen::StdError> + std::marker::Send { let _: std::result::Result<tonic::Response<tonic::codec::Streaming<raft_api::pb::ProposeResponse>>, tonic::Status> = <raft_api::pb::management_rpc_client::ManagementRpcClient<T>>::propose_stream(a0, a1).await; } };
const _: () = { async fn check<T>(a0: &mut raft_api::pb::management_rpc_client::ManagementRpcClient<T>, a1: impl tonic::IntoRequest<raft_api::pb::QueryRequest>) where T: tonic::client::GrpcService<tonic::body::Body>, <T as tonic::client::GrpcService<tonic::body::Body>>::Error: std::convert::Into<tonic::codegen::StdError>, <T as tonic::client::GrpcService<tonic::body::Body>>::ResponseBody: tonic::codegen::Body<Data = bytes::Bytes> + std::marker::Send + 'static, <<T as tonic::client::GrpcService<tonic::body::Body>>::ResponseBody as tonic::codegen::Body>::Error: std::convert::Into<tonic::codegen::StdError> + std::marker::Send { let _: std::result::Result<tonic::Response<raft_api::pb::QueryResponse>, tonic::Status> = <raft_api::pb::management_rpc_client::ManagementRpcClient<T>>::query(a0, a1).await; } };
const _: () = { async fn check<T>(a0: &mut raft_api::pb::management_rpc_client::ManagementRpcClient<T>, a1: impl tonic::IntoRequest<raft_api::pb::StatusRequest>) where T: tonic::client::GrpcService<tonic::body::Body>, <T as tonic::client::GrpcService<tonic::body::Body>>::Error: std::convert::Into<tonic::codegen::StdError>, <T as tonic::client::GrpcService<tonic::body::Body>>::ResponseBody: tonic::codegen::Body<Data = bytes::Bytes> + std::marker::Send + 'static, <<T as tonic::client::GrpcService<tonic::body::Body>>::ResponseBody as tonic::codegen::Body>::Error: std::convert::Into<tonic::codegen::StdError> + std::marker::Send { let _: std::result::Result<tonic::Response<raft_api::pb::StatusResponse>, tonic::Status> = <raft_api::pb::management_rpc_client::ManagementRpcClient<T>>::status(a0, a1).await; } };
const _: () = { fn check<T>(it: raft_api::pb::management_rpc_client::ManagementRpcClient<T>) -> impl std::marker::Send where T: std::marker::Send { it } };
const _: () = { fn check<T>(it: raft_api::pb::management_rpc_client::ManagementRpcClient<T>) -> impl std::marker::Sync where T: std::marker::Sync { it } };
const _: () = { fn check<T>(it: raft_api::pb::management_rpc_client::ManagementRpcClient<T>) -> impl std::marker::Unpin where T: std::marker::Unpin { it } };
const _: () = { fn check<T: std::fmt::Debug>(it: raft_api::pb::management_rpc_client::ManagementRpcClient<T>) -> impl std::fmt::Debug { it } };
const _: () = { fn check<T: std::clone::Clone>(it: raft_api::pb::management_rpc_client::ManagementRpcClient<T>) -> impl std::clone::Clone { it } };

use raft_api::pb::management_rpc_server as _;

use raft_api::pb::management_rpc_server::ManagementRpc as _;
const _: () = { struct Outside<T>(T); impl<This: raft_api::pb::management_rpc_server::ManagementRpc> raft_api::pb::management_rpc_server::ManagementRpc for Outside<This> where Self: std::marker::Send + std::marker::Sync + 'static {
    fn get_leader<'life0, 'async_trait>(self: &'life0 Self, _: tonic::Request<raft_api::pb::GetLeaderRequest>) -> std::pin::Pin<std::boxed::Box<dyn std::future::Future<Output = std::result::Result<tonic::Response<raft_api::pb::GetLeaderResponse>, tonic::Status>> + std::marker::Send + 'async_trait>> where Self: 'async_trait, 'life0: 'async_trait { any() }
    fn get_configuration<'life0, 'async_trait>(self: &'life0 Self, _: tonic::Request<raft_api::pb::GetConfigurationRequest>) -> std::pin::Pin<std::boxed::Box<dyn std::future::Future<Output = std::result::Result<tonic::Response<raft_api::pb::GetConfigurationResponse>, tonic::Status>> + std::marker::Send + 'async_trait>> where Self: 'async_trait, 'life0: 'async_trait { any() }
    fn set_configuration<'life0, 'async_trait>(self: &'life0 Self, _: tonic::Request<raft_api::pb::SetConfigurationRequest>) -> std::pin::Pin<std::boxed::Box<dyn std::future::Future<Output = std::result::Result<tonic::Response<raft_api::pb::SetConfigurationResponse>, tonic::Status>> + std::marker::Send + 'async_trait>> where Self: 'async_trait, 'life0: 'async_trait { any() }
    fn transfer_leadership<'life0, 'async_trait>(self: &'life0 Self, _: tonic::Request<raft_api::pb::TransferLeadershipRequest>) -> std::pin::Pin<std::boxed::Box<dyn std::future::Future<Output = std::result::Result<tonic::Response<raft_api::pb::TransferLeadershipResponse>, tonic::Status>> + std::marker::Send + 'async_trait>> where Self: 'async_trait, 'life0: 'async_trait { any() }
    fn open_session<'life0, 'async_trait>(self: &'life0 Self, _: tonic::Request<raft_api::pb::OpenSessionRequest>) -> std::pin::Pin<std::boxed::Box<dyn std::future::Future<Output = std::result::Result<tonic::Response<raft_api::pb::OpenSessionResponse>, tonic::Status>> + std::marker::Send + 'async_trait>> where Self: 'async_trait, 'life0: 'async_trait { any() }
    fn propose<'life0, 'async_trait>(self: &'life0 Self, _: tonic::Request<raft_api::pb::ProposeRequest>) -> std::pin::Pin<std::boxed::Box<dyn std::future::Future<Output = std::result::Result<tonic::Response<raft_api::pb::ProposeResponse>, tonic::Status>> + std::marker::Send + 'async_trait>> where Self: 'async_trait, 'life0: 'async_trait { any() }
    type ProposeStreamStream = This::ProposeStreamStream;
    fn propose_stream<'life0, 'async_trait>(self: &'life0 Self, _: tonic::Request<tonic::codec::Streaming<raft_api::pb::ProposeRequest>>) -> std::pin::Pin<std::boxed::Box<dyn std::future::Future<Output = std::result::Result<tonic::Response<Self::ProposeStreamStream>, tonic::Status>> + std::marker::Send + 'async_trait>> where Self: 'async_trait, 'life0: 'async_trait { any() }
    fn query<'life0, 'async_trait>(self: &'life0 Self, _: tonic::Request<raft_api::pb::QueryRequest>) -> std::pin::Pin<std::boxed::Box<dyn std::future::Future<Output = std::result::Result<tonic::Response<raft_api::pb::QueryResponse>, tonic::Status>> + std::marker::Send + 'async_trait>> where Self: 'async_trait, 'life0: 'async_trait { any() }
    fn status<'life0, 'async_trait>(self: &'life0 Self, _: tonic::Request<raft_api::pb::StatusRequest>) -> std::pin::Pin<std::boxed::Box<dyn std::future::Future<Output = std::result::Result<tonic::Response<raft_api::pb::StatusResponse>, tonic::Status>> + std::marker::Send + 'async_trait>> where Self: 'async_trait, 'life0: 'async_trait { any() }
} };
const _: () = { fn check<'life0, 'async_trait, This: raft_api::pb::management_rpc_server::ManagementRpc>(a0: &'life0 This, a1: tonic::Request<raft_api::pb::GetLeaderRequest>) where This: 'async_trait, 'life0: 'async_trait { let _: std::pin::Pin<std::boxed::Box<dyn std::future::Future<Output = std::result::Result<tonic::Response<raft_api::pb::GetLeaderResponse>, tonic::Status>> + std::marker::Send + 'async_trait>> = <This as raft_api::pb::management_rpc_server::ManagementRpc>::get_leader(a0, a1); } };
const _: () = { fn check<'life0, 'async_trait, This: raft_api::pb::management_rpc_server::ManagementRpc>(a0: &'life0 This, a1: tonic::Request<raft_api::pb::GetConfigurationRequest>) where This: 'async_trait, 'life0: 'async_trait { let _: std::pin::Pin<std::boxed::Box<dyn std::future::Future<Output = std::result::Result<tonic::Response<raft_api::pb::GetConfigurationResponse>, tonic::Status>> + std::marker::Send + 'async_trait>> = <This as raft_api::pb::management_rpc_server::ManagementRpc>::get_configuration(a0, a1); } };
const _: () = { fn check<'life0, 'async_trait, This: raft_api::pb::management_rpc_server::ManagementRpc>(a0: &'life0 This, a1: tonic::Request<raft_api::pb::SetConfigurationRequest>) where This: 'async_trait, 'life0: 'async_trait { let _: std::pin::Pin<std::boxed::Box<dyn std::future::Future<Output = std::result::Result<tonic::Response<raft_api::pb::SetConfigurationResponse>, tonic::Status>> + std::marker::Send + 'async_trait>> = <This as raft_api::pb::management_rpc_server::ManagementRpc>::set_configuration(a0, a1); } };
const _: () = { fn check<'life0, 'async_trait, This: raft_api::pb::management_rpc_server::ManagementRpc>(a0: &'life0 This, a1: tonic::Request<raft_api::pb::TransferLeadershipRequest>) where This: 'async_trait, 'life0: 'async_trait { let _: std::pin::Pin<std::boxed::Box<dyn std::future::Future<Output = std::result::Result<tonic::Response<raft_api::pb::TransferLeadershipResponse>, tonic::Status>> + std::marker::Send + 'async_trait>> = <This as raft_api::pb::management_rpc_server::ManagementRpc>::transfer_leadership(a0, a1); } };
const _: () = { fn check<'life0, 'async_trait, This: raft_api::pb::management_rpc_server::ManagementRpc>(a0: &'life0 This, a1: tonic::Request<raft_api::pb::OpenSessionRequest>) where This: 'async_trait, 'life0: 'async_trait { let _: std::pin::Pin<std::boxed::Box<dyn std::future::Future<Output = std::result::Result<tonic::Response<raft_api::pb::OpenSessionResponse>, tonic::Status>> + std::marker::Send + 'async_trait>> = <This as raft_api::pb::management_rpc_server::ManagementRpc>::open_session(a0, a1); } };
const _: () = { fn check<'life0, 'async_trait, This: raft_api::pb::management_rpc_server::ManagementRpc>(a0: &'life0 This, a1: tonic::Request<raft_api::pb::ProposeRequest>) where This: 'async_trait, 'life0: 'async_trait { let _: std::pin::Pin<std::boxed::Box<dyn std::future::Future<Output = std::result::Result<tonic::Response<raft_api::pb::ProposeResponse>, tonic::Status>> + std::marker::Send + 'async_trait>> = <This as raft_api::pb::management_rpc_server::ManagementRpc>::propose(a0, a1); } };
const _: () = { fn check<'life0, 'async_trait, This: raft_api::pb::management_rpc_server::ManagementRpc>(a0: &'life0 This, a1: tonic::Request<tonic::codec::Streaming<raft_api::pb::ProposeRequest>>) where This: 'async_trait, 'life0: 'async_trait { let _: std::pin::Pin<std::boxed::Box<dyn std::future::Future<Output = std::result::Result<tonic::Response<This::ProposeStreamStream>, tonic::Status>> + std::marker::Send + 'async_trait>> = <This as raft_api::pb::management_rpc_server::ManagementRpc>::propose_stream(a0, a1); } };
const _: () = { fn check<'life0, 'async_trait, This: raft_api::pb::management_rpc_server::ManagementRpc>(a0: &'life0 This, a1: tonic::Request<raft_api::pb::QueryRequest>) where This: 'async_trait, 'life0: 'async_trait { let _: std::pin::Pin<std::boxed::Box<dyn std::future::Future<Output = std::result::Result<tonic::Response<raft_api::pb::QueryResponse>, tonic::Status>> + std::marker::Send + 'async_trait>> = <This as raft_api::pb::management_rpc_server::ManagementRpc>::query(a0, a1); } };
const _: () = { fn check<'life0, 'async_trait, This: raft_api::pb::management_rpc_server::ManagementRpc>(a0: &'life0 This, a1: tonic::Request<raft_api::pb::StatusRequest>) where This: 'async_trait, 'life0: 'async_trait { let _: std::pin::Pin<std::boxed::Box<dyn std::future::Future<Output = std::result::Result<tonic::Response<raft_api::pb::StatusResponse>, tonic::Status>> + std::marker::Send + 'async_trait>> = <This as raft_api::pb::management_rpc_server::ManagementRpc>::status(a0, a1); } };

use raft_api::pb::management_rpc_server::ManagementRpcServer as _;
const _: () = { fn check<T>(it: &raft_api::pb::management_rpc_server::ManagementRpcServer<T>) { let raft_api::pb::management_rpc_server::ManagementRpcServer { .. } = it; } };
const _: () = { fn check<T>(a0: T) { let _: raft_api::pb::management_rpc_server::ManagementRpcServer<T> = <raft_api::pb::management_rpc_server::ManagementRpcServer<T>>::new(a0); } };
const _: () = { fn check<T>(a0: std::sync::Arc<T>) { let _: raft_api::pb::management_rpc_server::ManagementRpcServer<T> = <raft_api::pb::management_rpc_server::ManagementRpcServer<T>>::from_arc(a0); } };
const _: () = { fn check<T, F>(a0: T, a1: F) where F: tonic::service::Interceptor { let _: tonic::codegen::InterceptedService<raft_api::pb::management_rpc_server::ManagementRpcServer<T>, F> = <raft_api::pb::management_rpc_server::ManagementRpcServer<T>>::with_interceptor::<F>(a0, a1); } };
const _: () = { fn check<T>(a0: raft_api::pb::management_rpc_server::ManagementRpcServer<T>, a1: tonic::codec::CompressionEncoding) { let _: raft_api::pb::management_rpc_server::ManagementRpcServer<T> = <raft_api::pb::management_rpc_server::ManagementRpcServer<T>>::accept_compressed(a0, a1); } };
const _: () = { fn check<T>(a0: raft_api::pb::management_rpc_server::ManagementRpcServer<T>, a1: tonic::codec::CompressionEncoding) { let _: raft_api::pb::management_rpc_server::ManagementRpcServer<T> = <raft_api::pb::management_rpc_server::ManagementRpcServer<T>>::send_compressed(a0, a1); } };
const _: () = { fn check<T>(a0: raft_api::pb::management_rpc_server::ManagementRpcServer<T>, a1: usize) { let _: raft_api::pb::management_rpc_server::ManagementRpcServer<T> = <raft_api::pb::management_rpc_server::ManagementRpcServer<T>>::max_decoding_message_size(a0, a1); } };
const _: () = { fn check<T>(a0: raft_api::pb::management_rpc_server::ManagementRpcServer<T>, a1: usize) { let _: raft_api::pb::management_rpc_server::ManagementRpcServer<T> = <raft_api::pb::management_rpc_server::ManagementRpcServer<T>>::max_encoding_message_size(a0, a1); } };
const _: () = { fn check<T, B>(it: raft_api::pb::management_rpc_server::ManagementRpcServer<T>) -> impl tonic::codegen::Service<tonic::codegen::http::Request<B>, Response = tonic::codegen::http::Response<tonic::body::Body>, Error = std::convert::Infallible, Future = std::pin::Pin<std::boxed::Box<dyn std::future::Future<Output = std::result::Result<<raft_api::pb::management_rpc_server::ManagementRpcServer<T> as tonic::codegen::Service<tonic::codegen::http::Request<B>>>::Response, <raft_api::pb::management_rpc_server::ManagementRpcServer<T> as tonic::codegen::Service<tonic::codegen::http::Request<B>>>::Error>> + std::marker::Send>>> where T: raft_api::pb::management_rpc_server::ManagementRpc, B: tonic::codegen::Body + std::marker::Send + 'static, B::Error: std::convert::Into<tonic::codegen::StdError> + std::marker::Send + 'static { it } };
const _: () = { fn check<T>(it: raft_api::pb::management_rpc_server::ManagementRpcServer<T>) -> impl std::marker::Send + std::marker::Sync where T: std::marker::Sync + std::marker::Send { it } };
const _: () = { fn check<T>(it: raft_api::pb::management_rpc_server::ManagementRpcServer<T>) -> impl std::clone::Clone + std::marker::Unpin + tonic::server::NamedService { it } };
const _: () = { fn check<T: std::fmt::Debug>(it: raft_api::pb::management_rpc_server::ManagementRpcServer<T>) -> impl std::fmt::Debug { it } };

use raft_api::pb::management_rpc_server::SERVICE_NAME as _;
const _: () = { fn check() { let _: &str = raft_api::pb::management_rpc_server::SERVICE_NAME; } };

use raft_api::pb::peer_message as _;

use raft_api::pb::peer_message::Body as _;
const _: () = { fn check(it: &raft_api::pb::peer_message::Body) { use raft_api::pb::peer_message::Body::{PreVote as _, PreVoteReply as _, Vote as _, VoteReply as _, Append as _, AppendMatched as _, AppendConflict as _, Heartbeat as _, HeartbeatReply as _, SnapshotChunk as _, SnapshotReply as _, Stranger as _, TimeoutNow as _, ReadIndex as _, ReadIndexReply as _, Removed as _}; match it {
    raft_api::pb::peer_message::Body::PreVote(f0) => { let _: *const raft_api::pb::PreVote = &raw const *f0; }
    raft_api::pb::peer_message::Body::PreVoteReply(f0) => { let _: *const raft_api::pb::VoteReply = &raw const *f0; }
    raft_api::pb::peer_message::Body::Vote(f0) => { let _: *const raft_api::pb::Vote = &raw const *f0; }
    raft_api::pb::peer_message::Body::VoteReply(f0) => { let _: *const raft_api::pb::VoteReply = &raw const *f0; }
    raft_api::pb::peer_message::Body::Append(f0) => { let _: *const raft_api::pb::Append = &raw const *f0; }
    raft_api::pb::peer_message::Body::AppendMatched(f0) => { let _: *const raft_api::pb::AppendMatched = &raw const *f0; }
    raft_api::pb::peer_message::Body::AppendConflict(f0) => { let _: *const raft_api::pb::AppendConflict = &raw const *f0; }
    raft_api::pb::peer_message::Body::Heartbeat(f0) => { let _: *const raft_api::pb::Heartbeat = &raw const *f0; }
    raft_api::pb::peer_message::Body::HeartbeatReply(f0) => { let _: *const raft_api::pb::HeartbeatReply = &raw const *f0; }
    raft_api::pb::peer_message::Body::SnapshotChunk(f0) => { let _: *const raft_api::pb::SnapshotChunk = &raw const *f0; }
    raft_api::pb::peer_message::Body::SnapshotReply(f0) => { let _: *const raft_api::pb::SnapshotReply = &raw const *f0; }
    raft_api::pb::peer_message::Body::Stranger(f0) => { let _: *const raft_api::pb::Stranger = &raw const *f0; }
    raft_api::pb::peer_message::Body::TimeoutNow(f0) => { let _: *const raft_api::pb::TimeoutNow = &raw const *f0; }
    raft_api::pb::peer_message::Body::ReadIndex(f0) => { let _: *const raft_api::pb::ReadIndex = &raw const *f0; }
    raft_api::pb::peer_message::Body::ReadIndexReply(f0) => { let _: *const raft_api::pb::ReadIndexReply = &raw const *f0; }
    raft_api::pb::peer_message::Body::Removed(f0) => { let _: *const raft_api::pb::Removed = &raw const *f0; }
} } };
const _: () = { fn check(a0: &raft_api::pb::peer_message::Body, a1: &mut (impl bytes::BufMut)) { let _: () = <raft_api::pb::peer_message::Body>::encode(a0, a1); } };
const _: () = { fn check(a0: &mut std::option::Option<raft_api::pb::peer_message::Body>, a1: u32, a2: prost::encoding::WireType, a3: &mut (impl bytes::Buf), a4: prost::encoding::DecodeContext) { let _: std::result::Result<(), prost::DecodeError> = <raft_api::pb::peer_message::Body>::merge(a0, a1, a2, a3, a4); } };
const _: () = { fn check(a0: &raft_api::pb::peer_message::Body) { let _: usize = <raft_api::pb::peer_message::Body>::encoded_len(a0); } };
const _: () = { fn check(it: raft_api::pb::peer_message::Body) -> impl std::clone::Clone + std::cmp::PartialEq + std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_api::pb::peer_rpc_client as _;

use raft_api::pb::peer_rpc_client::PeerRpcClient as _;
const _: () = { fn check<T>(it: &raft_api::pb::peer_rpc_client::PeerRpcClient<T>) { let raft_api::pb::peer_rpc_client::PeerRpcClient { .. } = it; } };
const _: () = { async fn check<D>(a0: D) where D: std::convert::TryInto<tonic::transport::Endpoint>, <D as std::convert::TryInto<tonic::transport::Endpoint>>::Error: std::convert::Into<tonic::codegen::StdError> { let _: std::result::Result<raft_api::pb::peer_rpc_client::PeerRpcClient<tonic::transport::Channel>, tonic::transport::Error> = <raft_api::pb::peer_rpc_client::PeerRpcClient<tonic::transport::Channel>>::connect::<D>(a0).await; } };
const _: () = { fn check<T>(a0: T) where T: tonic::client::GrpcService<tonic::body::Body>, <T as tonic::client::GrpcService<tonic::body::Body>>::Error: std::convert::Into<tonic::codegen::StdError>, <T as tonic::client::GrpcService<tonic::body::Body>>::ResponseBody: tonic::codegen::Body<Data = bytes::Bytes> + std::marker::Send + 'static, <<T as tonic::client::GrpcService<tonic::body::Body>>::ResponseBody as tonic::codegen::Body>::Error: std::convert::Into<tonic::codegen::StdError> + std::marker::Send { let _: raft_api::pb::peer_rpc_client::PeerRpcClient<T> = <raft_api::pb::peer_rpc_client::PeerRpcClient<T>>::new(a0); } };
const _: () = { fn check<T>(a0: T, a1: tonic::codegen::http::Uri) where T: tonic::client::GrpcService<tonic::body::Body>, <T as tonic::client::GrpcService<tonic::body::Body>>::Error: std::convert::Into<tonic::codegen::StdError>, <T as tonic::client::GrpcService<tonic::body::Body>>::ResponseBody: tonic::codegen::Body<Data = bytes::Bytes> + std::marker::Send + 'static, <<T as tonic::client::GrpcService<tonic::body::Body>>::ResponseBody as tonic::codegen::Body>::Error: std::convert::Into<tonic::codegen::StdError> + std::marker::Send { let _: raft_api::pb::peer_rpc_client::PeerRpcClient<T> = <raft_api::pb::peer_rpc_client::PeerRpcClient<T>>::with_origin(a0, a1); } };
const _: () = { fn check<T, F>(a0: T, a1: F) where T: tonic::client::GrpcService<tonic::body::Body>, <T as tonic::client::GrpcService<tonic::body::Body>>::Error: std::convert::Into<tonic::codegen::StdError>, <T as tonic::client::GrpcService<tonic::body::Body>>::ResponseBody: tonic::codegen::Body<Data = bytes::Bytes> + std::marker::Send + 'static, <<T as tonic::client::GrpcService<tonic::body::Body>>::ResponseBody as tonic::codegen::Body>::Error: std::convert::Into<tonic::codegen::StdError> + std::marker::Send, F: tonic::service::Interceptor, <T as tonic::client::GrpcService<tonic::body::Body>>::ResponseBody: std::default::Default, T: tonic::codegen::Service<tonic::codegen::http::Request<tonic::body::Body>, Response = tonic::codegen::http::Response<<T as tonic::client::GrpcService<tonic::body::Body>>::ResponseBody>>, <T as tonic::codegen::Service<tonic::codegen::http::Request<tonic::body::Body>>>::Error: std::convert::Into<tonic::codegen::StdError> + std::marker::Send + std::marker::Sync { let _: raft_api::pb::peer_rpc_client::PeerRpcClient<tonic::codegen::InterceptedService<T, F>> = <raft_api::pb::peer_rpc_client::PeerRpcClient<T>>::with_interceptor::<F>(a0, a1); } };
const _: () = { fn check<T>(a0: raft_api::pb::peer_rpc_client::PeerRpcClient<T>, a1: tonic::codec::CompressionEncoding) where T: tonic::client::GrpcService<tonic::body::Body>, <T as tonic::client::GrpcService<tonic::body::Body>>::Error: std::convert::Into<tonic::codegen::StdError>, <T as tonic::client::GrpcService<tonic::body::Body>>::ResponseBody: tonic::codegen::Body<Data = bytes::Bytes> + std::marker::Send + 'static, <<T as tonic::client::GrpcService<tonic::body::Body>>::ResponseBody as tonic::codegen::Body>::Error: std::convert::Into<tonic::codegen::StdError> + std::marker::Send { let _: raft_api::pb::peer_rpc_client::PeerRpcClient<T> = <raft_api::pb::peer_rpc_client::PeerRpcClient<T>>::send_compressed(a0, a1); } };
const _: () = { fn check<T>(a0: raft_api::pb::peer_rpc_client::PeerRpcClient<T>, a1: tonic::codec::CompressionEncoding) where T: tonic::client::GrpcService<tonic::body::Body>, <T as tonic::client::GrpcService<tonic::body::Body>>::Error: std::convert::Into<tonic::codegen::StdError>, <T as tonic::client::GrpcService<tonic::body::Body>>::ResponseBody: tonic::codegen::Body<Data = bytes::Bytes> + std::marker::Send + 'static, <<T as tonic::client::GrpcService<tonic::body::Body>>::ResponseBody as tonic::codegen::Body>::Error: std::convert::Into<tonic::codegen::StdError> + std::marker::Send { let _: raft_api::pb::peer_rpc_client::PeerRpcClient<T> = <raft_api::pb::peer_rpc_client::PeerRpcClient<T>>::accept_compressed(a0, a1); } };
const _: () = { fn check<T>(a0: raft_api::pb::peer_rpc_client::PeerRpcClient<T>, a1: usize) where T: tonic::client::GrpcService<tonic::body::Body>, <T as tonic::client::GrpcService<tonic::body::Body>>::Error: std::convert::Into<tonic::codegen::StdError>, <T as tonic::client::GrpcService<tonic::body::Body>>::ResponseBody: tonic::codegen::Body<Data = bytes::Bytes> + std::marker::Send + 'static, <<T as tonic::client::GrpcService<tonic::body::Body>>::ResponseBody as tonic::codegen::Body>::Error: std::convert::Into<tonic::codegen::StdError> + std::marker::Send { let _: raft_api::pb::peer_rpc_client::PeerRpcClient<T> = <raft_api::pb::peer_rpc_client::PeerRpcClient<T>>::max_decoding_message_size(a0, a1); } };
const _: () = { fn check<T>(a0: raft_api::pb::peer_rpc_client::PeerRpcClient<T>, a1: usize) where T: tonic::client::GrpcService<tonic::body::Body>, <T as tonic::client::GrpcService<tonic::body::Body>>::Error: std::convert::Into<tonic::codegen::StdError>, <T as tonic::client::GrpcService<tonic::body::Body>>::ResponseBody: tonic::codegen::Body<Data = bytes::Bytes> + std::marker::Send + 'static, <<T as tonic::client::GrpcService<tonic::body::Body>>::ResponseBody as tonic::codegen::Body>::Error: std::convert::Into<tonic::codegen::StdError> + std::marker::Send { let _: raft_api::pb::peer_rpc_client::PeerRpcClient<T> = <raft_api::pb::peer_rpc_client::PeerRpcClient<T>>::max_encoding_message_size(a0, a1); } };
const _: () = { async fn check<T>(a0: &mut raft_api::pb::peer_rpc_client::PeerRpcClient<T>, a1: impl tonic::IntoStreamingRequest<Message = raft_api::pb::PeerFrame>) where T: tonic::client::GrpcService<tonic::body::Body>, <T as tonic::client::GrpcService<tonic::body::Body>>::Error: std::convert::Into<tonic::codegen::StdError>, <T as tonic::client::GrpcService<tonic::body::Body>>::ResponseBody: tonic::codegen::Body<Data = bytes::Bytes> + std::marker::Send + 'static, <<T as tonic::client::GrpcService<tonic::body::Body>>::ResponseBody as tonic::codegen::Body>::Error: std::convert::Into<tonic::codegen::StdError> + std::marker::Send { let _: std::result::Result<tonic::Response<tonic::codec::Streaming<raft_api::pb::PeerNotice>>, tonic::Status> = <raft_api::pb::peer_rpc_client::PeerRpcClient<T>>::stream(a0, a1).await; } };
const _: () = { fn check<T>(it: raft_api::pb::peer_rpc_client::PeerRpcClient<T>) -> impl std::marker::Send where T: std::marker::Send { it } };
const _: () = { fn check<T>(it: raft_api::pb::peer_rpc_client::PeerRpcClient<T>) -> impl std::marker::Sync where T: std::marker::Sync { it } };
const _: () = { fn check<T>(it: raft_api::pb::peer_rpc_client::PeerRpcClient<T>) -> impl std::marker::Unpin where T: std::marker::Unpin { it } };
const _: () = { fn check<T: std::fmt::Debug>(it: raft_api::pb::peer_rpc_client::PeerRpcClient<T>) -> impl std::fmt::Debug { it } };
const _: () = { fn check<T: std::clone::Clone>(it: raft_api::pb::peer_rpc_client::PeerRpcClient<T>) -> impl std::clone::Clone { it } };

use raft_api::pb::peer_rpc_server as _;

use raft_api::pb::peer_rpc_server::PeerRpc as _;
const _: () = { struct Outside<T>(T); impl<This: raft_api::pb::peer_rpc_server::PeerRpc> raft_api::pb::peer_rpc_server::PeerRpc for Outside<This> where Self: std::marker::Send + std::marker::Sync + 'static {
    type StreamStream = This::StreamStream;
    fn stream<'life0, 'async_trait>(self: &'life0 Self, _: tonic::Request<tonic::codec::Streaming<raft_api::pb::PeerFrame>>) -> std::pin::Pin<std::boxed::Box<dyn std::future::Future<Output = std::result::Result<tonic::Response<Self::StreamStream>, tonic::Status>> + std::marker::Send + 'async_trait>> where Self: 'async_trait, 'life0: 'async_trait { any() }
} };
const _: () = { fn check<'life0, 'async_trait, This: raft_api::pb::peer_rpc_server::PeerRpc>(a0: &'life0 This, a1: tonic::Request<tonic::codec::Streaming<raft_api::pb::PeerFrame>>) where This: 'async_trait, 'life0: 'async_trait { let _: std::pin::Pin<std::boxed::Box<dyn std::future::Future<Output = std::result::Result<tonic::Response<This::StreamStream>, tonic::Status>> + std::marker::Send + 'async_trait>> = <This as raft_api::pb::peer_rpc_server::PeerRpc>::stream(a0, a1); } };

use raft_api::pb::peer_rpc_server::PeerRpcServer as _;
const _: () = { fn check<T>(it: &raft_api::pb::peer_rpc_server::PeerRpcServer<T>) { let raft_api::pb::peer_rpc_server::PeerRpcServer { .. } = it; } };
const _: () = { fn check<T>(a0: T) { let _: raft_api::pb::peer_rpc_server::PeerRpcServer<T> = <raft_api::pb::peer_rpc_server::PeerRpcServer<T>>::new(a0); } };
const _: () = { fn check<T>(a0: std::sync::Arc<T>) { let _: raft_api::pb::peer_rpc_server::PeerRpcServer<T> = <raft_api::pb::peer_rpc_server::PeerRpcServer<T>>::from_arc(a0); } };
const _: () = { fn check<T, F>(a0: T, a1: F) where F: tonic::service::Interceptor { let _: tonic::codegen::InterceptedService<raft_api::pb::peer_rpc_server::PeerRpcServer<T>, F> = <raft_api::pb::peer_rpc_server::PeerRpcServer<T>>::with_interceptor::<F>(a0, a1); } };
const _: () = { fn check<T>(a0: raft_api::pb::peer_rpc_server::PeerRpcServer<T>, a1: tonic::codec::CompressionEncoding) { let _: raft_api::pb::peer_rpc_server::PeerRpcServer<T> = <raft_api::pb::peer_rpc_server::PeerRpcServer<T>>::accept_compressed(a0, a1); } };
const _: () = { fn check<T>(a0: raft_api::pb::peer_rpc_server::PeerRpcServer<T>, a1: tonic::codec::CompressionEncoding) { let _: raft_api::pb::peer_rpc_server::PeerRpcServer<T> = <raft_api::pb::peer_rpc_server::PeerRpcServer<T>>::send_compressed(a0, a1); } };
const _: () = { fn check<T>(a0: raft_api::pb::peer_rpc_server::PeerRpcServer<T>, a1: usize) { let _: raft_api::pb::peer_rpc_server::PeerRpcServer<T> = <raft_api::pb::peer_rpc_server::PeerRpcServer<T>>::max_decoding_message_size(a0, a1); } };
const _: () = { fn check<T>(a0: raft_api::pb::peer_rpc_server::PeerRpcServer<T>, a1: usize) { let _: raft_api::pb::peer_rpc_server::PeerRpcServer<T> = <raft_api::pb::peer_rpc_server::PeerRpcServer<T>>::max_encoding_message_size(a0, a1); } };
const _: () = { fn check<T, B>(it: raft_api::pb::peer_rpc_server::PeerRpcServer<T>) -> impl tonic::codegen::Service<tonic::codegen::http::Request<B>, Response = tonic::codegen::http::Response<tonic::body::Body>, Error = std::convert::Infallible, Future = std::pin::Pin<std::boxed::Box<dyn std::future::Future<Output = std::result::Result<<raft_api::pb::peer_rpc_server::PeerRpcServer<T> as tonic::codegen::Service<tonic::codegen::http::Request<B>>>::Response, <raft_api::pb::peer_rpc_server::PeerRpcServer<T> as tonic::codegen::Service<tonic::codegen::http::Request<B>>>::Error>> + std::marker::Send>>> where T: raft_api::pb::peer_rpc_server::PeerRpc, B: tonic::codegen::Body + std::marker::Send + 'static, B::Error: std::convert::Into<tonic::codegen::StdError> + std::marker::Send + 'static { it } };
const _: () = { fn check<T>(it: raft_api::pb::peer_rpc_server::PeerRpcServer<T>) -> impl std::marker::Send + std::marker::Sync where T: std::marker::Sync + std::marker::Send { it } };
const _: () = { fn check<T>(it: raft_api::pb::peer_rpc_server::PeerRpcServer<T>) -> impl std::clone::Clone + std::marker::Unpin + tonic::server::NamedService { it } };
const _: () = { fn check<T: std::fmt::Debug>(it: raft_api::pb::peer_rpc_server::PeerRpcServer<T>) -> impl std::fmt::Debug { it } };

use raft_api::pb::peer_rpc_server::SERVICE_NAME as _;
const _: () = { fn check() { let _: &str = raft_api::pb::peer_rpc_server::SERVICE_NAME; } };

use raft_api::signals as _;

use raft_api::signals::StopRequests as _;
const _: () = { fn check<T>(it: &raft_api::signals::StopRequests<T>) { let raft_api::signals::StopRequests { .. } = it; } };
const _: () = { fn check<T: std::cmp::PartialEq>(a0: &mut raft_api::signals::StopRequests<T>, a1: T) { let _: bool = <raft_api::signals::StopRequests<T>>::is_new(a0, a1); } };
const _: () = { fn check<T>(it: raft_api::signals::StopRequests<T>) -> impl std::marker::Send where T: std::marker::Send { it } };
const _: () = { fn check<T>(it: raft_api::signals::StopRequests<T>) -> impl std::marker::Sync where T: std::marker::Sync { it } };
const _: () = { fn check<T>(it: raft_api::signals::StopRequests<T>) -> impl std::marker::Unpin where T: std::marker::Unpin { it } };
const _: () = { fn check<T: std::clone::Clone>(it: raft_api::signals::StopRequests<T>) -> impl std::clone::Clone { it } };
const _: () = { fn check<T: std::marker::Copy>(it: raft_api::signals::StopRequests<T>) -> impl std::marker::Copy { it } };
const _: () = { fn check<T: std::fmt::Debug>(it: raft_api::signals::StopRequests<T>) -> impl std::fmt::Debug { it } };
const _: () = { fn check<T>(it: raft_api::signals::StopRequests<T>) -> impl std::default::Default { it } };

use raft_api::signals::ignores_hangup as _;
const _: () = { fn check() { let _: bool = raft_api::signals::ignores_hangup(); } };

use raft_api::trouble as _;

use raft_api::trouble::DENIED as _;
const _: () = { fn check() { let _: &str = raft_api::trouble::DENIED; } };

use raft_api::trouble::OVER_QUOTA as _;
const _: () = { fn check() { let _: &str = raft_api::trouble::OVER_QUOTA; } };

use raft_api::trouble::PEER_PORT as _;
const _: () = { fn check() { let _: &str = raft_api::trouble::PEER_PORT; } };

use raft_api::trouble::REQUIRE_TLS as _;
const _: () = { fn check() { let _: &str = raft_api::trouble::REQUIRE_TLS; } };

use raft_api::trouble::USE_TLS as _;
const _: () = { fn check() { let _: &str = raft_api::trouble::USE_TLS; } };

use raft_api::trouble::full_disk as _;
const _: () = { fn check(a0: &raft_api::pb::StatusResponse) { let _: std::option::Option<std::string::String> = raft_api::trouble::full_disk(a0); } };

use raft_api::units as _;

use raft_api::units::ByteSize as _;
const _: () = { fn check(it: &raft_api::units::ByteSize) { let raft_api::units::ByteSize(f0) = it; let _: *const u64 = &raw const *f0; } };
const _: () = { fn check(it: raft_api::units::ByteSize) -> impl std::str::FromStr<Err = raft_api::units::UnitError> { it } };
const _: () = { fn check(it: u64) -> impl std::convert::From<raft_api::units::ByteSize> { it } };
const _: () = { fn check<'de>(it: raft_api::units::ByteSize) -> impl serde::Deserialize<'de> { it } };
const _: () = { fn check(it: raft_api::units::ByteSize) -> impl serde::Serialize + std::clone::Clone + std::cmp::Eq + std::cmp::Ord + std::cmp::PartialEq + std::cmp::PartialOrd + std::default::Default + std::fmt::Debug + std::fmt::Display + std::hash::Hash + std::marker::Copy + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_api::units::Count as _;
const _: () = { fn check(it: &raft_api::units::Count) { let raft_api::units::Count(f0) = it; let _: *const u64 = &raw const *f0; } };
const _: () = { fn check(it: raft_api::units::Count) -> impl std::str::FromStr<Err = raft_api::units::UnitError> { it } };
const _: () = { fn check(it: u64) -> impl std::convert::From<raft_api::units::Count> { it } };
const _: () = { fn check<'de>(it: raft_api::units::Count) -> impl serde::Deserialize<'de> { it } };
const _: () = { fn check(it: raft_api::units::Count) -> impl serde::Serialize + std::clone::Clone + std::cmp::Eq + std::cmp::Ord + std::cmp::PartialEq + std::cmp::PartialOrd + std::default::Default + std::fmt::Debug + std::fmt::Display + std::hash::Hash + std::marker::Copy + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_api::units::DurationRange as _;
const _: () = { fn check(it: &raft_api::units::DurationRange) { let raft_api::units::DurationRange { .. } = it; } };
const _: () = { fn check(a0: std::time::Duration, a1: std::time::Duration) { let _: std::option::Option<raft_api::units::DurationRange> = <raft_api::units::DurationRange>::new(a0, a1); } };
const _: () = { fn check(a0: std::time::Duration) { let _: raft_api::units::DurationRange = <raft_api::units::DurationRange>::exactly(a0); } };
const _: () = { fn check(a0: raft_api::units::DurationRange) { let _: std::time::Duration = <raft_api::units::DurationRange>::min(a0); } };
const _: () = { fn check(a0: raft_api::units::DurationRange) { let _: std::time::Duration = <raft_api::units::DurationRange>::max(a0); } };
const _: () = { fn check(a0: raft_api::units::DurationRange) { let _: std::time::Duration = <raft_api::units::DurationRange>::width(a0); } };
const _: () = { fn check(it: raft_api::units::DurationRange) -> impl std::str::FromStr<Err = raft_api::units::UnitError> { it } };
const _: () = { fn check<'de>(it: raft_api::units::DurationRange) -> impl serde::Deserialize<'de> { it } };
const _: () = { fn check(it: raft_api::units::DurationRange) -> impl serde::Serialize + std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::default::Default + std::fmt::Debug + std::fmt::Display + std::hash::Hash + std::marker::Copy + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_api::units::HumanDuration as _;
const _: () = { fn check(it: &raft_api::units::HumanDuration) { let raft_api::units::HumanDuration(f0) = it; let _: *const std::time::Duration = &raw const *f0; } };
const _: () = { fn check(it: raft_api::units::HumanDuration) -> impl std::str::FromStr<Err = raft_api::units::UnitError> { it } };
const _: () = { fn check(it: std::time::Duration) -> impl std::convert::From<raft_api::units::HumanDuration> { it } };
const _: () = { fn check<'de>(it: raft_api::units::HumanDuration) -> impl serde::Deserialize<'de> { it } };
const _: () = { fn check(it: raft_api::units::HumanDuration) -> impl serde::Serialize + std::clone::Clone + std::cmp::Eq + std::cmp::Ord + std::cmp::PartialEq + std::cmp::PartialOrd + std::default::Default + std::fmt::Debug + std::fmt::Display + std::hash::Hash + std::marker::Copy + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_api::units::UnitError as _;
const _: () = { fn check(it: &raft_api::units::UnitError) { let raft_api::units::UnitError { .. } = it; } };
const _: () = { fn check(it: raft_api::units::UnitError) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::error::Error + std::fmt::Debug + std::fmt::Display + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_api::units::parse_duration as _;
const _: () = { fn check(a0: &str) { let _: std::result::Result<std::time::Duration, raft_api::units::UnitError> = raft_api::units::parse_duration(a0); } };

use raft_api::verdict as _;

use raft_api::yaml as _;

use raft_api::yaml::Source as _;
const _: () = { fn check(it: &raft_api::yaml::Source) { let raft_api::yaml::Source { .. } = it; } };
const _: () = { fn check(a0: &std::path::Path) { let _: std::result::Result<raft_api::yaml::Source, raft_api::ConfigError> = <raft_api::yaml::Source>::read(a0); } };
const _: () = { fn check(a0: &std::path::Path, a1: &[u8]) { let _: std::result::Result<raft_api::yaml::Source, raft_api::ConfigError> = <raft_api::yaml::Source>::of_bytes(a0, a1); } };
const _: () = { fn check<T: serde::de::DeserializeOwned>(a0: &raft_api::yaml::Source) { let _: std::result::Result<T, raft_api::ConfigError> = <raft_api::yaml::Source>::parse::<T>(a0); } };
const _: () = { fn check(a0: &raft_api::yaml::Source, a1: &[raft_api::yaml::Step], a2: impl std::convert::Into<std::string::String>) { let _: raft_api::ConfigError = <raft_api::yaml::Source>::error(a0, a1, a2); } };
const _: () = { fn check(a0: &raft_api::yaml::Source, a1: &[raft_api::yaml::Step]) { let _: std::option::Option<usize> = <raft_api::yaml::Source>::line(a0, a1); } };
const _: () = { fn check(it: raft_api::yaml::Source) -> impl std::clone::Clone + std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_api::yaml::Step as _;
const _: () = { fn check(it: &raft_api::yaml::Step) { use raft_api::yaml::Step::{Key as _, Item as _}; match it {
    raft_api::yaml::Step::Key(f0) => { let _: *const &'static str = &raw const *f0; }
    raft_api::yaml::Step::Item(f0) => { let _: *const usize = &raw const *f0; }
} } };
const _: () = { fn check(it: raft_api::yaml::Step) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::fmt::Debug + std::marker::Copy + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

// raft_api of release fadb1e0
const _: () = { fn check(a0: &raft_api::ClusterConfig) { let _: std::result::Result<raft_api::ClusterSpec, raft_api::ConfigError> = <raft_api::ClusterConfig>::to_spec(a0); } };
use raft_api::ClusterSpec as _;
use raft_api::cluster::ClusterSpec as _;
const _: () = { fn check(it: &raft_api::ClusterSpec) { let raft_api::ClusterSpec { path: f0, name: f1, nodes: f2, raft: f3, storage: f4, runner: f5, tls: f6, access: f7, memory_limits: f8, listen_host: f9, history: f10, etcd: f11, .. } = it; let _: *const std::path::PathBuf = &raw const *f0; let _: *const std::string::String = &raw const *f1; let _: *const std::vec::Vec<raft_api::cluster::NodeConfig> = &raw const *f2; let _: *const raft_api::cluster::RaftConfig = &raw const *f3; let _: *const raft_api::cluster::StorageConfig = &raw const *f4; let _: *const raft_api::cluster::RunnerConfig = &raw const *f5; let _: *const raft_api::cluster::TlsMode = &raw const *f6; let _: *const std::option::Option<raft_api::cluster::AccessRules> = &raw const *f7; let _: *const raft_api::cluster::MemoryLimits = &raw const *f8; let _: *const std::option::Option<std::string::String> = &raw const *f9; let _: *const raft_api::cluster::HistoryLimits = &raw const *f10; let _: *const raft_api::cluster::EtcdConfig = &raw const *f11; } };
const _: () = { fn check(it: &raft_api::cluster::ClusterSpec) { let raft_api::cluster::ClusterSpec { path: f0, name: f1, nodes: f2, raft: f3, storage: f4, runner: f5, tls: f6, access: f7, memory_limits: f8, listen_host: f9, history: f10, etcd: f11, .. } = it; let _: *const std::path::PathBuf = &raw const *f0; let _: *const std::string::String = &raw const *f1; let _: *const std::vec::Vec<raft_api::cluster::NodeConfig> = &raw const *f2; let _: *const raft_api::cluster::RaftConfig = &raw const *f3; let _: *const raft_api::cluster::StorageConfig = &raw const *f4; let _: *const raft_api::cluster::RunnerConfig = &raw const *f5; let _: *const raft_api::cluster::TlsMode = &raw const *f6; let _: *const std::option::Option<raft_api::cluster::AccessRules> = &raw const *f7; let _: *const raft_api::cluster::MemoryLimits = &raw const *f8; let _: *const std::option::Option<std::string::String> = &raw const *f9; let _: *const raft_api::cluster::HistoryLimits = &raw const *f10; let _: *const raft_api::cluster::EtcdConfig = &raw const *f11; } };
const _: () = { fn check(it: raft_api::cluster::ClusterSpec) { let _: raft_api::ClusterSpec = it; } };
const _: () = { fn check(a0: &std::path::Path) { let _: std::result::Result<raft_api::ClusterSpec, raft_api::ConfigError> = <raft_api::ClusterSpec>::load(a0); } };
const _: () = { fn check(a0: &str, a1: &[(raft_api::NodeId, &str)], a2: &std::path::Path) { let _: std::result::Result<raft_api::ClusterSpec, raft_api::ConfigError> = <raft_api::ClusterSpec>::new(a0, a1, a2); } };
const _: () = { fn check(a0: std::option::Option<&std::path::Path>) { let _: std::result::Result<std::option::Option<std::path::PathBuf>, raft_api::ConfigError> = <raft_api::ClusterSpec>::locate(a0); } };
const _: () = { fn check(a0: &raft_api::ClusterSpec, a1: raft_api::NodeId) { let _: std::option::Option<&raft_api::cluster::NodeConfig> = <raft_api::ClusterSpec>::node(a0, a1); } };
const _: () = { fn check(a0: &raft_api::ClusterSpec, a1: raft_api::NodeId) { let _: std::string::String = <raft_api::ClusterSpec>::node_name(a0, a1); } };
const _: () = { fn check(a0: &raft_api::ClusterSpec) { let _: raft_core::ClusterId = <raft_api::ClusterSpec>::cluster_id(a0); } };
const _: () = { fn check(a0: &raft_api::ClusterSpec) { let _: raft_core::Membership = <raft_api::ClusterSpec>::membership(a0); } };
const _: () = { fn check(a0: &raft_api::ClusterSpec, a1: raft_api::NodeId, a2: std::option::Option<&str>) { let _: std::result::Result<raft_api::cluster::NodeConfig, raft_api::ConfigError> = <raft_api::ClusterSpec>::newcomer(a0, a1, a2); } };
const _: () = { fn check(a0: &raft_api::ClusterSpec) { let _: std::vec::Vec<std::string::String> = <raft_api::ClusterSpec>::client_endpoints(a0); } };
const _: () = { fn check(a0: &raft_api::ClusterSpec) { let _: std::result::Result<(), raft_api::ConfigError> = <raft_api::ClusterSpec>::check_data_dirs(a0); } };
const _: () = { fn check(a0: &raft_api::ClusterSpec) { let _: std::result::Result<(), raft_api::ConfigError> = <raft_api::ClusterSpec>::check_logs_dir(a0); } };
const _: () = { fn check(a0: &raft_api::ClusterSpec) { let _: std::vec::Vec<std::string::String> = <raft_api::ClusterSpec>::warnings(a0); } };
const _: () = { fn check(it: raft_api::ClusterSpec) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };
// Not covered: a use of raft_api::ConfigError that needs raft_console::exit::Failure.
const _: () = { fn check(it: raft_api::contact::NodeAddresses) { let _: raft_api::NodeAddresses = it; } };
const _: () = { fn check(a0: &raft_api::NodeAddresses) { let _: bytes::Bytes = <raft_api::NodeAddresses>::encode(a0); } };
const _: () = { fn check(a0: &raft_api::NodeAddresses) { let _: std::result::Result<(), std::string::String> = <raft_api::NodeAddresses>::check(a0); } };
const _: () = { fn check(a0: &bytes::Bytes) { let _: raft_api::NodeAddresses = <raft_api::NodeAddresses>::decode(a0); } };
const _: () = { fn check(it: raft_api::NodeAddresses) -> impl std::convert::From<raft_api::pb::Contact> { it } };
const _: () = { fn check(it: raft_api::pb::Contact) -> impl std::convert::From<raft_api::NodeAddresses> { it } };
const _: () = { fn check(it: raft_api::NodeAddresses) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::default::Default + std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };
use raft_api::cluster::EtcdConfig as _;
const _: () = { fn check(it: &raft_api::cluster::EtcdConfig) { let raft_api::cluster::EtcdConfig { request_bytes_max: f0, operations_max: f1, progress_interval: f2, retention: f3, .. } = it; let _: *const std::option::Option<u64> = &raw const *f0; let _: *const u64 = &raw const *f1; let _: *const std::time::Duration = &raw const *f2; let _: *const std::option::Option<raft_api::cluster::Retention> = &raw const *f3; } };
const _: () = { fn check(it: raft_api::cluster::EtcdConfig) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::fmt::Debug + std::marker::Copy + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };
use raft_api::cluster::HistoryLimits as _;
const _: () = { fn check(it: &raft_api::cluster::HistoryLimits) { let raft_api::cluster::HistoryLimits { bytes_max: f0, saved_bytes_max: f1, .. } = it; let _: *const u64 = &raw const *f0; let _: *const u64 = &raw const *f1; } };
const _: () = { fn check(it: raft_api::cluster::HistoryLimits) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::fmt::Debug + std::marker::Copy + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };
const _: () = { fn check() { let _: u64 = <raft_api::cluster::MemoryLimits>::MEMORY_MIN; } };
const _: () = { fn check(a0: &raft_api::cluster::NodeConfig) { let _: raft_api::NodeAddresses = <raft_api::cluster::NodeConfig>::contact(a0); } };
const _: () = { fn check(it: &raft_api::cluster::RaftConfig) { let raft_api::cluster::RaftConfig { heartbeat: f0, election_timeout: f1, fast_failover: f2, snapshot_entries: f3, snapshot_bytes: f4, trailing_entries: f5, command_bytes_max: f6 } = it; let _: *const std::time::Duration = &raw const *f0; let _: *const _ = &raw const *f1; let _: *const bool = &raw const *f2; let _: *const u64 = &raw const *f3; let _: *const u64 = &raw const *f4; let _: *const u64 = &raw const *f5; let _: *const u64 = &raw const *f6; } };
use raft_api::cluster::Retention as _;
const _: () = { fn check(it: &raft_api::cluster::Retention) { use raft_api::cluster::Retention::{Age as _, Revisions as _}; match it {
    raft_api::cluster::Retention::Age(f0) => { let _: *const std::time::Duration = &raw const *f0; }
    raft_api::cluster::Retention::Revisions(f0) => { let _: *const u64 = &raw const *f0; }
    _ => {}
} } };
const _: () = { fn check(it: raft_api::cluster::Retention) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::fmt::Debug + std::marker::Copy + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };
const _: () = { fn check(it: &raft_api::cluster::TlsFiles) { let raft_api::cluster::TlsFiles { dir: f0, name: f1, optional: f2, overlap: f3, .. } = it; let _: *const std::path::PathBuf = &raw const *f0; let _: *const std::string::String = &raw const *f1; let _: *const bool = &raw const *f2; let _: *const std::time::Duration = &raw const *f3; } };
const _: () = { fn check(a0: impl std::convert::Into<std::path::PathBuf>, a1: impl std::convert::Into<std::string::String>) { let _: raft_api::cluster::TlsFiles = <raft_api::cluster::TlsFiles>::new(a0, a1); } };
const _: () = { fn check(it: raft_api::NodeAddresses) -> impl std::convert::From<raft_api::pb::Contact> { it } };
const _: () = { fn check(it: raft_api::pb::Contact) -> impl std::convert::From<raft_api::NodeAddresses> { it } };
use raft_api::pb::FoundRequest as _;
const _: () = { fn check(it: &raft_api::pb::FoundRequest) { let raft_api::pb::FoundRequest { incarnation: f0, empty_nodes: f1 } = it; let _: *const u64 = &raw const *f0; let _: *const std::vec::Vec<u64> = &raw const *f1; } };
const _: () = { fn check(it: raft_api::pb::FoundRequest) -> impl prost::Message + std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::default::Default + std::fmt::Debug + std::hash::Hash + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };
use raft_api::pb::FoundResponse as _;
const _: () = { fn check(it: &raft_api::pb::FoundResponse) { let raft_api::pb::FoundResponse {  } = it; } };
const _: () = { fn check(it: raft_api::pb::FoundResponse) -> impl prost::Message + std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::default::Default + std::fmt::Debug + std::hash::Hash + std::marker::Copy + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };
use raft_api::pb::GetDigestRequest as _;
const _: () = { fn check(it: &raft_api::pb::GetDigestRequest) { let raft_api::pb::GetDigestRequest {  } = it; } };
const _: () = { fn check(it: raft_api::pb::GetDigestRequest) -> impl prost::Message + std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::default::Default + std::fmt::Debug + std::hash::Hash + std::marker::Copy + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };
use raft_api::pb::GetDigestResponse as _;
const _: () = { fn check(it: &raft_api::pb::GetDigestResponse) { let raft_api::pb::GetDigestResponse { applied_index: f0, state_hash: f1, digest: f2 } = it; let _: *const u64 = &raw const *f0; let _: *const u64 = &raw const *f1; let _: *const std::option::Option<u64> = &raw const *f2; } };
const _: () = { fn check(a0: &raft_api::pb::GetDigestResponse) { let _: u64 = <raft_api::pb::GetDigestResponse>::digest(a0); } };
const _: () = { fn check(it: raft_api::pb::GetDigestResponse) -> impl prost::Message + std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::default::Default + std::fmt::Debug + std::hash::Hash + std::marker::Copy + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };
use raft_api::pb::GetStopNoticeRequest as _;
const _: () = { fn check(it: &raft_api::pb::GetStopNoticeRequest) { let raft_api::pb::GetStopNoticeRequest {  } = it; } };
const _: () = { fn check(it: raft_api::pb::GetStopNoticeRequest) -> impl prost::Message + std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::default::Default + std::fmt::Debug + std::hash::Hash + std::marker::Copy + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };
use raft_api::pb::GetStopNoticeResponse as _;
const _: () = { fn check(it: &raft_api::pb::GetStopNoticeResponse) { let raft_api::pb::GetStopNoticeResponse { is_announced: f0 } = it; let _: *const bool = &raw const *f0; } };
const _: () = { fn check(it: raft_api::pb::GetStopNoticeResponse) -> impl prost::Message + std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::default::Default + std::fmt::Debug + std::hash::Hash + std::marker::Copy + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };
use raft_api::pb::SetStopNoticeRequest as _;
const _: () = { fn check(it: &raft_api::pb::SetStopNoticeRequest) { let raft_api::pb::SetStopNoticeRequest { is_announced: f0 } = it; let _: *const bool = &raw const *f0; } };
const _: () = { fn check(it: raft_api::pb::SetStopNoticeRequest) -> impl prost::Message + std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::default::Default + std::fmt::Debug + std::hash::Hash + std::marker::Copy + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };
use raft_api::pb::SetStopNoticeResponse as _;
const _: () = { fn check(it: &raft_api::pb::SetStopNoticeResponse) { let raft_api::pb::SetStopNoticeResponse {  } = it; } };
const _: () = { fn check(it: raft_api::pb::SetStopNoticeResponse) -> impl prost::Message + std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::default::Default + std::fmt::Debug + std::hash::Hash + std::marker::Copy + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };
const _: () = { async fn check<T>(a0: &mut raft_api::pb::cluster_rpc_client::ClusterRpcClient<T>, a1: impl tonic::IntoRequest<raft_api::pb::GetDigestRequest>) where T: tonic::client::GrpcService<tonic::body::Body>, <T as tonic::client::GrpcService<tonic::body::Body>>::Error: std::convert::Into<tonic::codegen::StdError>, <T as tonic::client::GrpcService<tonic::body::Body>>::ResponseBody: tonic::codegen::Body<Data = bytes::Bytes> + std::marker::Send + 'static, <<T as tonic::client::GrpcService<tonic::body::Body>>::ResponseBody as tonic::codegen::Body>::Error: std::convert::Into<tonic::codegen::StdError> + std::marker::Send { let _: std::result::Result<tonic::Response<raft_api::pb::GetDigestResponse>, tonic::Status> = <raft_api::pb::cluster_rpc_client::ClusterRpcClient<T>>::get_digest(a0, a1).await; } };
const _: () = { async fn check<T>(a0: &mut raft_api::pb::cluster_rpc_client::ClusterRpcClient<T>, a1: impl tonic::IntoRequest<raft_api::pb::FoundRequest>) where T: tonic::client::GrpcService<tonic::body::Body>, <T as tonic::client::GrpcService<tonic::body::Body>>::Error: std::convert::Into<tonic::codegen::StdError>, <T as tonic::client::GrpcService<tonic::body::Body>>::ResponseBody: tonic::codegen::Body<Data = bytes::Bytes> + std::marker::Send + 'static, <<T as tonic::client::GrpcService<tonic::body::Body>>::ResponseBody as tonic::codegen::Body>::Error: std::convert::Into<tonic::codegen::StdError> + std::marker::Send { let _: std::result::Result<tonic::Response<raft_api::pb::FoundResponse>, tonic::Status> = <raft_api::pb::cluster_rpc_client::ClusterRpcClient<T>>::found(a0, a1).await; } };
const _: () = { async fn check<T>(a0: &mut raft_api::pb::cluster_rpc_client::ClusterRpcClient<T>, a1: impl tonic::IntoRequest<raft_api::pb::SetStopNoticeRequest>) where T: tonic::client::GrpcService<tonic::body::Body>, <T as tonic::client::GrpcService<tonic::body::Body>>::Error: std::convert::Into<tonic::codegen::StdError>, <T as tonic::client::GrpcService<tonic::body::Body>>::ResponseBody: tonic::codegen::Body<Data = bytes::Bytes> + std::marker::Send + 'static, <<T as tonic::client::GrpcService<tonic::body::Body>>::ResponseBody as tonic::codegen::Body>::Error: std::convert::Into<tonic::codegen::StdError> + std::marker::Send { let _: std::result::Result<tonic::Response<raft_api::pb::SetStopNoticeResponse>, tonic::Status> = <raft_api::pb::cluster_rpc_client::ClusterRpcClient<T>>::set_stop_notice(a0, a1).await; } };
const _: () = { async fn check<T>(a0: &mut raft_api::pb::cluster_rpc_client::ClusterRpcClient<T>, a1: impl tonic::IntoRequest<raft_api::pb::GetStopNoticeRequest>) where T: tonic::client::GrpcService<tonic::body::Body>, <T as tonic::client::GrpcService<tonic::body::Body>>::Error: std::convert::Into<tonic::codegen::StdError>, <T as tonic::client::GrpcService<tonic::body::Body>>::ResponseBody: tonic::codegen::Body<Data = bytes::Bytes> + std::marker::Send + 'static, <<T as tonic::client::GrpcService<tonic::body::Body>>::ResponseBody as tonic::codegen::Body>::Error: std::convert::Into<tonic::codegen::StdError> + std::marker::Send { let _: std::result::Result<tonic::Response<raft_api::pb::GetStopNoticeResponse>, tonic::Status> = <raft_api::pb::cluster_rpc_client::ClusterRpcClient<T>>::get_stop_notice(a0, a1).await; } };
const _: () = { fn check<'life0, 'async_trait, This: raft_api::pb::cluster_rpc_server::ClusterRpc>(a0: &'life0 This, a1: tonic::Request<raft_api::pb::GetDigestRequest>) where This: 'async_trait, 'life0: 'async_trait { let _: std::pin::Pin<std::boxed::Box<dyn std::future::Future<Output = std::result::Result<tonic::Response<raft_api::pb::GetDigestResponse>, tonic::Status>> + std::marker::Send + 'async_trait>> = <This as raft_api::pb::cluster_rpc_server::ClusterRpc>::get_digest(a0, a1); } };
const _: () = { fn check<'life0, 'async_trait, This: raft_api::pb::cluster_rpc_server::ClusterRpc>(a0: &'life0 This, a1: tonic::Request<raft_api::pb::FoundRequest>) where This: 'async_trait, 'life0: 'async_trait { let _: std::pin::Pin<std::boxed::Box<dyn std::future::Future<Output = std::result::Result<tonic::Response<raft_api::pb::FoundResponse>, tonic::Status>> + std::marker::Send + 'async_trait>> = <This as raft_api::pb::cluster_rpc_server::ClusterRpc>::found(a0, a1); } };
const _: () = { fn check<'life0, 'async_trait, This: raft_api::pb::cluster_rpc_server::ClusterRpc>(a0: &'life0 This, a1: tonic::Request<raft_api::pb::SetStopNoticeRequest>) where This: 'async_trait, 'life0: 'async_trait { let _: std::pin::Pin<std::boxed::Box<dyn std::future::Future<Output = std::result::Result<tonic::Response<raft_api::pb::SetStopNoticeResponse>, tonic::Status>> + std::marker::Send + 'async_trait>> = <This as raft_api::pb::cluster_rpc_server::ClusterRpc>::set_stop_notice(a0, a1); } };
const _: () = { fn check<'life0, 'async_trait, This: raft_api::pb::cluster_rpc_server::ClusterRpc>(a0: &'life0 This, a1: tonic::Request<raft_api::pb::GetStopNoticeRequest>) where This: 'async_trait, 'life0: 'async_trait { let _: std::pin::Pin<std::boxed::Box<dyn std::future::Future<Output = std::result::Result<tonic::Response<raft_api::pb::GetStopNoticeResponse>, tonic::Status>> + std::marker::Send + 'async_trait>> = <This as raft_api::pb::cluster_rpc_server::ClusterRpc>::get_stop_notice(a0, a1); } };
use raft_api::status_warnings as _;
use raft_api::status_warnings::DENIED as _;
const _: () = { fn check() { let _: &str = raft_api::status_warnings::DENIED; } };
use raft_api::status_warnings::OVER_QUOTA as _;
const _: () = { fn check() { let _: &str = raft_api::status_warnings::OVER_QUOTA; } };
use raft_api::status_warnings::PEER_PORT as _;
const _: () = { fn check() { let _: &str = raft_api::status_warnings::PEER_PORT; } };
use raft_api::status_warnings::REQUIRE_TLS as _;
const _: () = { fn check() { let _: &str = raft_api::status_warnings::REQUIRE_TLS; } };
use raft_api::status_warnings::USE_TLS as _;
const _: () = { fn check() { let _: &str = raft_api::status_warnings::USE_TLS; } };
use raft_api::status_warnings::full_disk as _;
const _: () = { fn check(a0: &raft_api::pb::StatusResponse) { let _: std::option::Option<std::string::String> = raft_api::status_warnings::full_disk(a0); } };

// raft_api of release 31fa00e
const _: () = { fn check(it: &raft_api::cluster::TlsFiles) { let raft_api::cluster::TlsFiles { dir: f0, name: f1, optional: f2, overlap: f3, hosts: f4, .. } = it; let _: *const std::path::PathBuf = &raw const *f0; let _: *const std::string::String = &raw const *f1; let _: *const bool = &raw const *f2; let _: *const std::time::Duration = &raw const *f3; let _: *const std::vec::Vec<std::string::String> = &raw const *f4; } };
use raft_api::pb::GetTraceRequest as _;
const _: () = { fn check(it: &raft_api::pb::GetTraceRequest) { let raft_api::pb::GetTraceRequest {  } = it; } };
const _: () = { fn check(it: raft_api::pb::GetTraceRequest) -> impl prost::Message + std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::default::Default + std::fmt::Debug + std::hash::Hash + std::marker::Copy + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };
use raft_api::pb::GetTraceResponse as _;
const _: () = { fn check(it: &raft_api::pb::GetTraceResponse) { let raft_api::pb::GetTraceResponse { steps: f0, entries: f1, commit_index: f2, election_in_ms: f3 } = it; let _: *const std::vec::Vec<raft_api::pb::TraceStep> = &raw const *f0; let _: *const std::vec::Vec<raft_api::pb::TraceEntry> = &raw const *f1; let _: *const u64 = &raw const *f2; let _: *const std::option::Option<u64> = &raw const *f3; } };
const _: () = { fn check(a0: &raft_api::pb::GetTraceResponse) { let _: u64 = <raft_api::pb::GetTraceResponse>::election_in_ms(a0); } };
const _: () = { fn check(it: raft_api::pb::GetTraceResponse) -> impl prost::Message + std::clone::Clone + std::cmp::PartialEq + std::default::Default + std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };
use raft_api::pb::TraceEntry as _;
const _: () = { fn check(it: &raft_api::pb::TraceEntry) { let raft_api::pb::TraceEntry { index: f0, term: f1, is_command: f2 } = it; let _: *const u64 = &raw const *f0; let _: *const u64 = &raw const *f1; let _: *const bool = &raw const *f2; } };
const _: () = { fn check(it: raft_api::pb::TraceEntry) -> impl prost::Message + std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::default::Default + std::fmt::Debug + std::hash::Hash + std::marker::Copy + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };
use raft_api::pb::TraceStep as _;
const _: () = { fn check(it: &raft_api::pb::TraceStep) { let raft_api::pb::TraceStep { mono_us: f0, kind: f1, term: f2, peer: f3, index: f4 } = it; let _: *const u64 = &raw const *f0; let _: *const std::string::String = &raw const *f1; let _: *const u64 = &raw const *f2; let _: *const u64 = &raw const *f3; let _: *const u64 = &raw const *f4; } };
const _: () = { fn check(it: raft_api::pb::TraceStep) -> impl prost::Message + std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::default::Default + std::fmt::Debug + std::hash::Hash + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };
const _: () = { async fn check<T>(a0: &mut raft_api::pb::cluster_rpc_client::ClusterRpcClient<T>, a1: impl tonic::IntoRequest<raft_api::pb::GetTraceRequest>) where T: tonic::client::GrpcService<tonic::body::Body>, <T as tonic::client::GrpcService<tonic::body::Body>>::Error: std::convert::Into<tonic::codegen::StdError>, <T as tonic::client::GrpcService<tonic::body::Body>>::ResponseBody: tonic::codegen::Body<Data = bytes::Bytes> + std::marker::Send + 'static, <<T as tonic::client::GrpcService<tonic::body::Body>>::ResponseBody as tonic::codegen::Body>::Error: std::convert::Into<tonic::codegen::StdError> + std::marker::Send { let _: std::result::Result<tonic::Response<raft_api::pb::GetTraceResponse>, tonic::Status> = <raft_api::pb::cluster_rpc_client::ClusterRpcClient<T>>::get_trace(a0, a1).await; } };
const _: () = { fn check<'life0, 'async_trait, This: raft_api::pb::cluster_rpc_server::ClusterRpc>(a0: &'life0 This, a1: tonic::Request<raft_api::pb::GetTraceRequest>) where This: 'async_trait, 'life0: 'async_trait { let _: std::pin::Pin<std::boxed::Box<dyn std::future::Future<Output = std::result::Result<tonic::Response<raft_api::pb::GetTraceResponse>, tonic::Status>> + std::marker::Send + 'async_trait>> = <This as raft_api::pb::cluster_rpc_server::ClusterRpc>::get_trace(a0, a1); } };

// raft_api of release 6050980
use raft_api::pb::GetMessageTraceRequest as _;
const _: () = { fn check(it: &raft_api::pb::GetMessageTraceRequest) { let raft_api::pb::GetMessageTraceRequest { all: f0, .. } = it; let _: *const bool = &raw const *f0; } };
const _: () = { fn check(it: raft_api::pb::GetMessageTraceRequest) -> impl prost::Message + std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::default::Default + std::fmt::Debug + std::hash::Hash + std::marker::Copy + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };
use raft_api::pb::GetMessageTraceResponse as _;
const _: () = { fn check(it: &raft_api::pb::GetMessageTraceResponse) { let raft_api::pb::GetMessageTraceResponse { trace: f0, messages: f1, .. } = it; let _: *const std::option::Option<raft_api::pb::GetTraceResponse> = &raw const *f0; let _: *const std::vec::Vec<raft_api::pb::TraceMessage> = &raw const *f1; } };
const _: () = { fn check(it: raft_api::pb::GetMessageTraceResponse) -> impl prost::Message + std::clone::Clone + std::cmp::PartialEq + std::default::Default + std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };
use raft_api::pb::TraceMessage as _;
const _: () = { fn check(it: &raft_api::pb::TraceMessage) { let raft_api::pb::TraceMessage { mono_us: f0, kind: f1, from: f2, to: f3, term: f4, index: f5, refusal: f6, .. } = it; let _: *const u64 = &raw const *f0; let _: *const std::string::String = &raw const *f1; let _: *const u64 = &raw const *f2; let _: *const u64 = &raw const *f3; let _: *const u64 = &raw const *f4; let _: *const u64 = &raw const *f5; let _: *const std::string::String = &raw const *f6; } };
const _: () = { fn check(it: raft_api::pb::TraceMessage) -> impl prost::Message + std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::default::Default + std::fmt::Debug + std::hash::Hash + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };
const _: () = { async fn check<T>(a0: &mut raft_api::pb::cluster_rpc_client::ClusterRpcClient<T>, a1: impl tonic::IntoRequest<raft_api::pb::GetMessageTraceRequest>) where T: tonic::client::GrpcService<tonic::body::Body>, <T as tonic::client::GrpcService<tonic::body::Body>>::Error: std::convert::Into<tonic::codegen::StdError>, <T as tonic::client::GrpcService<tonic::body::Body>>::ResponseBody: tonic::codegen::Body<Data = bytes::Bytes> + std::marker::Send + 'static, <<T as tonic::client::GrpcService<tonic::body::Body>>::ResponseBody as tonic::codegen::Body>::Error: std::convert::Into<tonic::codegen::StdError> + std::marker::Send { let _: std::result::Result<tonic::Response<raft_api::pb::GetMessageTraceResponse>, tonic::Status> = <raft_api::pb::cluster_rpc_client::ClusterRpcClient<T>>::get_message_trace(a0, a1).await; } };
const _: () = { fn check<'life0, 'async_trait, This: raft_api::pb::cluster_rpc_server::ClusterRpc>(a0: &'life0 This, a1: tonic::Request<raft_api::pb::GetMessageTraceRequest>) where This: 'async_trait, 'life0: 'async_trait { let _: std::pin::Pin<std::boxed::Box<dyn std::future::Future<Output = std::result::Result<tonic::Response<raft_api::pb::GetMessageTraceResponse>, tonic::Status>> + std::marker::Send + 'async_trait>> = <This as raft_api::pb::cluster_rpc_server::ClusterRpc>::get_message_trace(a0, a1); } };

// raft_api of release 861a748
const _: () = { fn check(it: &raft_api::cluster::EtcdConfig) { let raft_api::cluster::EtcdConfig { request_bytes_max: f0, operations_max: f1, progress_interval: f2, keepalive_interval: f3, keepalive_timeout: f4, retention: f5, .. } = it; let _: *const std::option::Option<u64> = &raw const *f0; let _: *const u64 = &raw const *f1; let _: *const std::time::Duration = &raw const *f2; let _: *const std::time::Duration = &raw const *f3; let _: *const std::time::Duration = &raw const *f4; let _: *const std::option::Option<raft_api::cluster::Retention> = &raw const *f5; } };
