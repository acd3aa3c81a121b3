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

use raft_client::Applied as _;
const _: () = { fn check(it: &raft_client::Applied) { let raft_client::Applied { result: f0, receipt: f1 } = it; let _: *const bytes::Bytes = &raw const *f0; let _: *const raft_client::Receipt = &raw const *f1; } };
const _: () = { fn check(it: raft_client::Applied) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_client::Attempt as _;
const _: () = { fn check<'a>(it: &raft_client::Attempt<'a>) { let raft_client::Attempt { addr: f0, write: f1, took: f2, fault: f3, term: f4, leader: f5 } = it; let _: *const &'a str = &raw const *f0; let _: *const bool = &raw const *f1; let _: *const std::time::Duration = &raw const *f2; let _: *const std::option::Option<&'a raft_client::Fault> = &raw const *f3; let _: *const u64 = &raw const *f4; let _: *const u64 = &raw const *f5; } };
const _: () = { fn check<'a>(it: raft_client::Attempt<'a>) -> impl std::clone::Clone + std::fmt::Debug + std::marker::Copy + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_client::BackupStream as _;
const _: () = { fn check(it: &raft_client::BackupStream) { let raft_client::BackupStream { .. } = it; } };
const _: () = { fn check(a0: &raft_client::BackupStream) { let _: &str = <raft_client::BackupStream>::cluster(a0); } };
const _: () = { fn check(a0: &raft_client::BackupStream) { let _: u64 = <raft_client::BackupStream>::cluster_id(a0); } };
const _: () = { fn check(a0: &raft_client::BackupStream) { let _: u64 = <raft_client::BackupStream>::node(a0); } };
const _: () = { fn check(a0: &raft_client::BackupStream) { let _: u64 = <raft_client::BackupStream>::index(a0); } };
const _: () = { fn check(a0: &raft_client::BackupStream) { let _: u64 = <raft_client::BackupStream>::bytes(a0); } };
const _: () = { async fn check(a0: &mut raft_client::BackupStream) { let _: std::result::Result<std::option::Option<bytes::Bytes>, raft_client::Fault> = <raft_client::BackupStream>::next(a0).await; } };
const _: () = { fn check(it: raft_client::BackupStream) -> impl std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_client::CasOutcome as _;
const _: () = { fn check(it: &raft_client::CasOutcome) { use raft_client::CasOutcome::{Swapped as _, Mismatch as _}; match it {
    raft_client::CasOutcome::Swapped => { }
    raft_client::CasOutcome::Mismatch(f0) => { let _: *const std::option::Option<bytes::Bytes> = &raw const *f0; }
} } };
const _: () = { fn check(it: raft_client::CasOutcome) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_client::CertificateError as _;
const _: () = { fn check(it: &raft_client::CertificateError) { use raft_client::CertificateError::{Unreadable as _, Invalid as _, NoClient as _}; match it {
    raft_client::CertificateError::Unreadable { path: f0, error: f1 } => { let _: *const std::path::PathBuf = &raw const *f0; let _: *const std::io::Error = &raw const *f1; }
    raft_client::CertificateError::Invalid(f0) => { let _: *const raft_rpc::tls::CredentialsError = &raw const *f0; }
    raft_client::CertificateError::NoClient(f0) => { let _: *const std::string::String = &raw const *f0; }
    _ => {}
} } };
const _: () = { fn check(it: raft_client::CertificateError) -> impl std::convert::From<raft_rpc::tls::CredentialsError> { it } };
const _: () = { fn check(it: raft_client::CertificateError) -> impl std::error::Error + std::fmt::Debug + std::fmt::Display + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_client::ChangeError as _;
const _: () = { fn check(it: &raft_client::ChangeError) { use raft_client::ChangeError::{Refused as _, Interfered as _, Unfinished as _, Client as _}; match it {
    raft_client::ChangeError::Refused { why: f0, message: f1 } => { let _: *const raft_client::Refused = &raw const *f0; let _: *const std::string::String = &raw const *f1; }
    raft_client::ChangeError::Interfered { found: f0 } => { let _: *const std::boxed::Box<raft_client::Configuration> = &raw const *f0; }
    raft_client::ChangeError::Unfinished { after: f0, found: f1, obstacles: f2 } => { let _: *const std::time::Duration = &raw const *f0; let _: *const std::boxed::Box<raft_client::Configuration> = &raw const *f1; let _: *const raft_client::Reasons = &raw const *f2; }
    raft_client::ChangeError::Client(f0) => { let _: *const raft_client::ClientError = &raw const *f0; }
} } };
const _: () = { fn check(it: raft_client::ChangeError) -> impl std::convert::From<raft_client::ClientError> { it } };
const _: () = { fn check(it: raft_client::ChangeError) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::error::Error + std::fmt::Debug + std::fmt::Display + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_client::Changed as _;
const _: () = { fn check(it: &raft_client::Changed) { let raft_client::Changed { configuration: f0, took: f1, attempts: f2 } = it; let _: *const raft_client::Configuration = &raw const *f0; let _: *const std::time::Duration = &raw const *f1; let _: *const u32 = &raw const *f2; } };
const _: () = { fn check(it: raft_client::Changed) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_client::Client as _;
const _: () = { fn check(it: &raft_client::Client) { let raft_client::Client { .. } = it; } };
const _: () = { async fn check(a0: &raft_client::Client, a1: std::time::Duration) { let _: std::result::Result<raft_client::BackupStream, raft_client::ClientError> = <raft_client::Client>::backup(a0, a1).await; } };
const _: () = { async fn check(a0: &raft_client::Client, a1: &str) { let _: std::result::Result<raft_client::NodeMemory, raft_client::Fault> = <raft_client::Client>::memory(a0, a1).await; } };
const _: () = { async fn check(a0: &raft_client::Client) { let _: std::result::Result<raft_client::LeaderInfo, raft_client::ClientError> = <raft_client::Client>::get_leader(a0).await; } };
const _: () = { async fn check(a0: &raft_client::Client) { let _: std::result::Result<raft_api::pb::GetConfigurationResponse, raft_client::ClientError> = <raft_client::Client>::get_configuration(a0).await; } };
const _: () = { async fn check(a0: &raft_client::Client, a1: std::time::Duration) { let _: std::result::Result<raft_api::pb::GetConfigurationResponse, raft_client::ClientError> = <raft_client::Client>::get_configuration_within(a0, a1).await; } };
const _: () = { fn check(a0: &raft_client::Client) { let _: std::vec::Vec<std::string::String> = <raft_client::Client>::strange_endpoints(a0); } };
const _: () = { fn check(a0: &raft_client::Client) { let _: std::vec::Vec<std::string::String> = <raft_client::Client>::removed_endpoints(a0); } };
const _: () = { async fn check(a0: &raft_client::Client, a1: &str) { let _: raft_client::NodeStatus = <raft_client::Client>::status(a0, a1).await; } };
const _: () = { async fn check(a0: &raft_client::Client, a1: &str) { let _: raft_client::NodeStatus = <raft_client::Client>::status_with_stages(a0, a1).await; } };
const _: () = { async fn check(a0: &raft_client::Client, a1: &str) { let _: std::result::Result<raft_client::NodeIdentity, raft_client::Fault> = <raft_client::Client>::identity(a0, a1).await; } };
const _: () = { async fn check(a0: &raft_client::Client, a1: &str) { let _: std::result::Result<std::time::Duration, raft_client::Fault> = <raft_client::Client>::knock(a0, a1).await; } };
const _: () = { async fn check(a0: &raft_client::Client) { let _: std::vec::Vec<raft_client::NodeStatus> = <raft_client::Client>::status_all(a0).await; } };
const _: () = { async fn check(a0: &raft_client::Client, a1: std::time::Duration) { let _: std::result::Result<raft_client::Upgraded, raft_client::UpgradeError> = <raft_client::Client>::upgrade(a0, a1).await; } };
const _: () = { fn check(a0: raft_client::Options) { let _: raft_client::Client = <raft_client::Client>::new(a0); } };
const _: () = { fn check(a0: raft_client::Options, a1: std::option::Option<raft_client::ClientCertificate>) { let _: raft_client::Client = <raft_client::Client>::with_certificate(a0, a1); } };
const _: () = { fn check(a0: &raft_client::Client) { let _: &raft_client::Options = <raft_client::Client>::options(a0); } };
const _: () = { fn check(a0: &raft_client::Client) { let _: raft_client::Counters = <raft_client::Client>::counters(a0); } };
const _: () = { async fn check(a0: &raft_client::Client, a1: std::time::Duration) { let _: std::result::Result<raft_client::LeaderInfo, raft_client::ClientError> = <raft_client::Client>::ready(a0, a1).await; } };
const _: () = { async fn check(a0: &raft_client::Client) { let _: std::result::Result<raft_client::SessionState, raft_client::ClientError> = <raft_client::Client>::session_state(a0).await; } };
const _: () = { fn check(a0: &raft_client::Client, a1: raft_client::SessionState) { let _: () = <raft_client::Client>::resume(a0, a1); } };
const _: () = { async fn check(a0: &raft_client::Client, a1: bytes::Bytes) { let _: std::result::Result<raft_client::Applied, raft_client::ClientError> = <raft_client::Client>::propose(a0, a1).await; } };
const _: () = { async fn check(a0: &raft_client::Client, a1: bytes::Bytes, a2: std::time::Duration) { let _: std::result::Result<raft_client::Applied, raft_client::ClientError> = <raft_client::Client>::propose_within(a0, a1, a2).await; } };
const _: () = { async fn check(a0: &raft_client::Client, a1: bytes::Bytes, a2: raft_client::Consistency) { let _: std::result::Result<raft_client::Found<bytes::Bytes>, raft_client::ClientError> = <raft_client::Client>::query(a0, a1, a2).await; } };
const _: () = { async fn check(a0: &raft_client::Client, a1: bytes::Bytes, a2: raft_client::Consistency, a3: raft_client::ReadFrom, a4: std::time::Duration) { let _: std::result::Result<raft_client::Found<bytes::Bytes>, raft_client::ClientError> = <raft_client::Client>::query_from(a0, a1, a2, a3, a4).await; } };
const _: () = { async fn check(a0: &raft_client::Client, a1: &raft_client::MembershipChange, a2: std::time::Duration) { let _: std::result::Result<raft_client::Changed, raft_client::ChangeError> = <raft_client::Client>::change_membership(a0, a1, a2).await; } };
const _: () = { async fn check(a0: &raft_client::Client) { let _: std::result::Result<raft_client::Configuration, raft_client::ClientError> = <raft_client::Client>::configuration(a0).await; } };
const _: () = { async fn check(a0: &raft_client::Client, a1: std::time::Duration) { let _: std::result::Result<raft_client::Configuration, raft_client::ClientError> = <raft_client::Client>::settled_configuration(a0, a1).await; } };
const _: () = { async fn check(a0: &raft_client::Client, a1: &[raft_client::Member], a2: std::time::Duration) { let _: std::result::Result<u64, raft_client::Lagging> = <raft_client::Client>::wait_until_applied(a0, a1, a2).await; } };
const _: () = { async fn check(a0: &raft_client::Client, a1: bytes::Bytes, a2: bytes::Bytes) { let _: std::result::Result<raft_client::Found<bool>, raft_client::ClientError> = <raft_client::Client>::put(a0, a1, a2).await; } };
const _: () = { async fn check(a0: &raft_client::Client, a1: bytes::Bytes) { let _: std::result::Result<raft_client::Found<bool>, raft_client::ClientError> = <raft_client::Client>::delete(a0, a1).await; } };
const _: () = { async fn check(a0: &raft_client::Client, a1: bytes::Bytes, a2: std::option::Option<bytes::Bytes>, a3: std::option::Option<bytes::Bytes>) { let _: std::result::Result<raft_client::Found<raft_client::CasOutcome>, raft_client::ClientError> = <raft_client::Client>::cas(a0, a1, a2, a3).await; } };
const _: () = { async fn check(a0: &raft_client::Client, a1: bytes::Bytes, a2: bytes::Bytes) { let _: std::result::Result<raft_client::Found<u64>, raft_client::ClientError> = <raft_client::Client>::append(a0, a1, a2).await; } };
const _: () = { async fn check(a0: &raft_client::Client, a1: bytes::Bytes) { let _: std::result::Result<raft_client::Found<u64>, raft_client::ClientError> = <raft_client::Client>::propose_data(a0, a1).await; } };
const _: () = { async fn check(a0: &raft_client::Client, a1: bytes::Bytes, a2: raft_client::Consistency) { let _: std::result::Result<raft_client::Found<std::option::Option<bytes::Bytes>>, raft_client::ClientError> = <raft_client::Client>::get(a0, a1, a2).await; } };
const _: () = { async fn check(a0: &raft_client::Client, a1: bytes::Bytes, a2: bytes::Bytes, a3: u32, a4: raft_client::Consistency) { let _: std::result::Result<raft_client::Found<raft_client::Page>, raft_client::ClientError> = <raft_client::Client>::range(a0, a1, a2, a3, a4).await; } };
const _: () = { async fn check(a0: &raft_client::Client, a1: std::option::Option<u64>, a2: std::time::Duration) { let _: std::result::Result<raft_client::Transferred, raft_client::TransferError> = <raft_client::Client>::transfer_leadership(a0, a1, a2).await; } };
const _: () = { fn check(it: raft_client::Client) -> impl std::clone::Clone + std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_client::ClientCertificate as _;
const _: () = { fn check(it: &raft_client::ClientCertificate) { let raft_client::ClientCertificate { .. } = it; } };
const _: () = { fn check(a0: &std::path::Path) { let _: std::result::Result<raft_client::ClientCertificate, raft_client::CertificateError> = <raft_client::ClientCertificate>::read(a0); } };
const _: () = { fn check(a0: &[u8]) { let _: std::result::Result<raft_client::ClientCertificate, raft_client::CertificateError> = <raft_client::ClientCertificate>::from_pem(a0); } };
const _: () = { async fn check<T>(a0: &raft_client::ClientCertificate, a1: T) where T: tokio::io::AsyncRead + tokio::io::AsyncWrite + std::marker::Unpin { let _: std::io::Result<raft_rpc::tls::TlsStream<T>> = <raft_client::ClientCertificate>::connect::<T>(a0, a1).await; } };
const _: () = { fn check(a0: raft_client::ClientCertificate) { let _: raft_client::ClientCertificate = <raft_client::ClientCertificate>::or_without_tls(a0); } };
const _: () = { fn check(it: raft_client::ClientCertificate) -> impl std::clone::Clone + std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_client::ClientError as _;
const _: () = { fn check(it: &raft_client::ClientError) { use raft_client::ClientError::{Failed as _, Unknown as _}; match it {
    raft_client::ClientError::Failed(f0) => { let _: *const raft_client::Failed = &raw const *f0; }
    raft_client::ClientError::Unknown(f0) => { let _: *const raft_client::Unknown = &raw const *f0; }
} } };
const _: () = { fn check(it: raft_client::UpgradeError) -> impl std::convert::From<raft_client::ClientError> { it } };
const _: () = { fn check(it: raft_client::ClientError) -> impl std::convert::From<raft_client::Failed> { it } };
const _: () = { fn check(it: raft_client::ClientError) -> impl std::convert::From<raft_client::Unknown> { it } };
const _: () = { fn check(it: raft_client::ChangeError) -> impl std::convert::From<raft_client::ClientError> { it } };
const _: () = { fn check(it: raft_client::TransferError) -> impl std::convert::From<raft_client::ClientError> { it } };
const _: () = { fn check(it: raft_client::ClientError) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::error::Error + std::fmt::Debug + std::fmt::Display + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_client::Configuration as _;
const _: () = { fn check(it: &raft_client::Configuration) { let raft_client::Configuration { cluster: f0, members: f1, is_joint: f2, leader: f3, term: f4 } = it; let _: *const std::string::String = &raw const *f0; let _: *const std::vec::Vec<raft_client::Member> = &raw const *f1; let _: *const bool = &raw const *f2; let _: *const u64 = &raw const *f3; let _: *const u64 = &raw const *f4; } };
const _: () = { fn check(a0: &raft_client::Configuration, a1: u64) { let _: std::option::Option<&raft_client::Member> = <raft_client::Configuration>::member(a0, a1); } };
const _: () = { fn check(it: raft_client::Configuration) -> impl std::convert::From<raft_api::pb::GetConfigurationResponse> { it } };
const _: () = { fn check(it: raft_client::Configuration) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_client::Consistency as _;
const _: () = { fn check(it: &raft_client::Consistency) { use raft_client::Consistency::{Linearizable as _, Stale as _}; match it {
    raft_client::Consistency::Linearizable => { }
    raft_client::Consistency::Stale => { }
} } };
const _: () = { fn check(it: raft_client::Consistency) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::default::Default + std::fmt::Debug + std::marker::Copy + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_client::Counters as _;
const _: () = { fn check(it: &raft_client::Counters) { let raft_client::Counters { retries: f0, duplicates: f1, faults: f2 } = it; let _: *const u64 = &raw const *f0; let _: *const u64 = &raw const *f1; let _: *const std::vec::Vec<(raft_client::FaultKind, u64)> = &raw const *f2; } };
const _: () = { fn check(it: raft_client::Counters) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::default::Default + std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_client::Difference as _;
const _: () = { fn check(it: &raft_client::Difference) { use raft_client::Difference::{Same as _, Added as _, Removed as _, Altered as _}; match it {
    raft_client::Difference::Same(f0) => { let _: *const raft_client::Member = &raw const *f0; }
    raft_client::Difference::Added(f0) => { let _: *const raft_client::Member = &raw const *f0; }
    raft_client::Difference::Removed(f0) => { let _: *const raft_client::Member = &raw const *f0; }
    raft_client::Difference::Altered { before: f0, after: f1 } => { let _: *const raft_client::Member = &raw const *f0; let _: *const raft_client::Member = &raw const *f1; }
} } };
const _: () = { fn check(a0: &raft_client::Difference) { let _: bool = <raft_client::Difference>::is_change(a0); } };
const _: () = { fn check(it: raft_client::Difference) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_client::Edit as _;
const _: () = { fn check(it: &raft_client::Edit) { use raft_client::Edit::{Add as _, Remove as _, Promote as _, Demote as _}; match it {
    raft_client::Edit::Add(f0) => { let _: *const raft_client::Member = &raw const *f0; }
    raft_client::Edit::Remove(f0) => { let _: *const u64 = &raw const *f0; }
    raft_client::Edit::Promote(f0) => { let _: *const u64 = &raw const *f0; }
    raft_client::Edit::Demote(f0) => { let _: *const u64 = &raw const *f0; }
} } };
const _: () = { fn check(it: raft_client::Edit) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_client::Failed as _;
const _: () = { fn check(it: &raft_client::Failed) { let raft_client::Failed { kind: f0, after: f1, reasons: f2 } = it; let _: *const raft_client::FailedKind = &raw const *f0; let _: *const std::time::Duration = &raw const *f1; let _: *const raft_client::Reasons = &raw const *f2; } };
const _: () = { fn check(it: raft_client::ClientError) -> impl std::convert::From<raft_client::Failed> { it } };
const _: () = { fn check(it: raft_client::Failed) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::error::Error + std::fmt::Debug + std::fmt::Display + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_client::FailedKind as _;
const _: () = { fn check(it: &raft_client::FailedKind) { use raft_client::FailedKind::{NoCluster as _, NoLeader as _, Unserved as _, TooLarge as _, Invalid as _, Rejected as _, OutOfBounds as _}; match it {
    raft_client::FailedKind::NoCluster => { }
    raft_client::FailedKind::NoLeader => { }
    raft_client::FailedKind::Unserved => { }
    raft_client::FailedKind::TooLarge => { }
    raft_client::FailedKind::Invalid => { }
    raft_client::FailedKind::Rejected => { }
    raft_client::FailedKind::OutOfBounds => { }
} } };
const _: () = { fn check(a0: raft_client::FailedKind) { let _: &'static str = <raft_client::FailedKind>::name(a0); } };
const _: () = { fn check(a0: raft_client::FailedKind) { let _: bool = <raft_client::FailedKind>::is_refusal(a0); } };
const _: () = { fn check(it: raft_client::FailedKind) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::fmt::Debug + std::marker::Copy + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_client::Fault as _;
const _: () = { fn check(it: &raft_client::Fault) { let raft_client::Fault { kind: f0, detail: f1 } = it; let _: *const raft_client::FaultKind = &raw const *f0; let _: *const std::string::String = &raw const *f1; } };
const _: () = { fn check(a0: &raft_client::Fault) { let _: bool = <raft_client::Fault>::is_of_other_name(a0); } };
const _: () = { fn check(a0: &raft_client::Fault) { let _: bool = <raft_client::Fault>::names_failed_leader(a0); } };
const _: () = { fn check(it: raft_client::Fault) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::fmt::Debug + std::fmt::Display + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_client::FaultKind as _;
const _: () = { fn check(it: &raft_client::FaultKind) { use raft_client::FaultKind::{ConnectRefused as _, Unreachable as _, ConnectionClosed as _, ConnectionLost as _, TimedOut as _, Superseded as _, NotLeader as _, Removed as _, OtherCluster as _, Overloaded as _, Stopping as _, DiskFull as _, Transferring as _, Reconfiguration as _, Behind as _, NotTakenUp as _, OutcomeUnknown as _, SessionUnknown as _, SessionStale as _, TooLarge as _, Invalid as _, Rejected as _, OtherService as _}; match it {
    raft_client::FaultKind::ConnectRefused => { }
    raft_client::FaultKind::Unreachable => { }
    raft_client::FaultKind::ConnectionClosed => { }
    raft_client::FaultKind::ConnectionLost => { }
    raft_client::FaultKind::TimedOut => { }
    raft_client::FaultKind::Superseded => { }
    raft_client::FaultKind::NotLeader => { }
    raft_client::FaultKind::Removed => { }
    raft_client::FaultKind::OtherCluster => { }
    raft_client::FaultKind::Overloaded => { }
    raft_client::FaultKind::Stopping => { }
    raft_client::FaultKind::DiskFull => { }
    raft_client::FaultKind::Transferring => { }
    raft_client::FaultKind::Reconfiguration => { }
    raft_client::FaultKind::Behind => { }
    raft_client::FaultKind::NotTakenUp => { }
    raft_client::FaultKind::OutcomeUnknown => { }
    raft_client::FaultKind::SessionUnknown => { }
    raft_client::FaultKind::SessionStale => { }
    raft_client::FaultKind::TooLarge => { }
    raft_client::FaultKind::Invalid => { }
    raft_client::FaultKind::Rejected => { }
    raft_client::FaultKind::OtherService => { }
} } };
const _: () = { fn check() { let _: &[raft_client::FaultKind] = <raft_client::FaultKind>::ALL; } };
const _: () = { fn check(a0: raft_client::FaultKind) { let _: &'static str = <raft_client::FaultKind>::name(a0); } };
const _: () = { fn check(a0: raft_client::FaultKind) { let _: bool = <raft_client::FaultKind>::may_have_happened(a0); } };
const _: () = { fn check(a0: raft_client::FaultKind) { let _: bool = <raft_client::FaultKind>::is_answer(a0); } };
const _: () = { fn check(it: raft_client::FaultKind) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::Ord + std::cmp::PartialEq + std::cmp::PartialOrd + std::fmt::Debug + std::fmt::Display + std::marker::Copy + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_client::Found as _;
const _: () = { fn check<T>(it: &raft_client::Found<T>) { let raft_client::Found { value: f0, receipt: f1 } = it; let _: *const T = &raw const *f0; let _: *const raft_client::Receipt = &raw const *f1; } };
const _: () = { fn check<T>(it: raft_client::Found<T>) -> impl std::marker::Send where T: std::marker::Send { it } };
const _: () = { fn check<T>(it: raft_client::Found<T>) -> impl std::marker::Sync where T: std::marker::Sync { it } };
const _: () = { fn check<T>(it: raft_client::Found<T>) -> impl std::marker::Unpin where T: std::marker::Unpin { it } };
const _: () = { fn check<T: std::clone::Clone>(it: raft_client::Found<T>) -> impl std::clone::Clone { it } };
const _: () = { fn check<T: std::fmt::Debug>(it: raft_client::Found<T>) -> impl std::fmt::Debug { it } };
const _: () = { fn check<T: std::cmp::PartialEq>(it: raft_client::Found<T>) -> impl std::cmp::PartialEq { it } };
const _: () = { fn check<T: std::cmp::Eq>(it: raft_client::Found<T>) -> impl std::cmp::Eq { it } };

use raft_client::Lagging as _;
const _: () = { fn check(it: &raft_client::Lagging) { let raft_client::Lagging { goal: f0, reasons: f1 } = it; let _: *const u64 = &raw const *f0; let _: *const raft_client::Reasons = &raw const *f1; } };
const _: () = { fn check(it: raft_client::Lagging) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::error::Error + std::fmt::Debug + std::fmt::Display + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_client::LeaderInfo as _;
const _: () = { fn check(it: &raft_client::LeaderInfo) { let raft_client::LeaderInfo { node: f0, addr: f1, term: f2 } = it; let _: *const u64 = &raw const *f0; let _: *const std::string::String = &raw const *f1; let _: *const u64 = &raw const *f2; } };
const _: () = { fn check(it: raft_client::LeaderInfo) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_client::Member as _;
const _: () = { fn check(it: &raft_client::Member) { let raft_client::Member { id: f0, role: f1, peer: f2, client: f3, http: f4 } = it; let _: *const u64 = &raw const *f0; let _: *const raft_client::MemberRole = &raw const *f1; let _: *const std::string::String = &raw const *f2; let _: *const std::string::String = &raw const *f3; let _: *const std::string::String = &raw const *f4; } };
const _: () = { fn check(a0: &raft_client::Member) { let _: [&str; 3] = <raft_client::Member>::addresses(a0); } };
const _: () = { fn check(it: raft_client::Member) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_client::MemberRole as _;
const _: () = { fn check(it: &raft_client::MemberRole) { use raft_client::MemberRole::{Voter as _, Learner as _, Outgoing as _}; match it {
    raft_client::MemberRole::Voter => { }
    raft_client::MemberRole::Learner => { }
    raft_client::MemberRole::Outgoing => { }
} } };
const _: () = { fn check(it: raft_client::MemberRole) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::Ord + std::cmp::PartialEq + std::cmp::PartialOrd + std::fmt::Debug + std::fmt::Display + std::marker::Copy + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_client::MembershipChange as _;
const _: () = { fn check(it: &raft_client::MembershipChange) { let raft_client::MembershipChange { .. } = it; } };
const _: () = { fn check(a0: raft_client::Configuration, a1: std::vec::Vec<raft_client::Member>) { let _: std::result::Result<raft_client::MembershipChange, raft_client::PlanError> = <raft_client::MembershipChange>::new(a0, a1); } };
const _: () = { fn check(a0: raft_client::MembershipChange, a1: raft_client::Safeguards) { let _: raft_client::MembershipChange = <raft_client::MembershipChange>::with_safeguards(a0, a1); } };
const _: () = { fn check(a0: &raft_client::MembershipChange) { let _: std::vec::Vec<raft_client::Difference> = <raft_client::MembershipChange>::differences(a0); } };
const _: () = { fn check(a0: &raft_client::MembershipChange) { let _: bool = <raft_client::MembershipChange>::is_nothing(a0); } };
const _: () = { fn check(it: raft_client::MembershipChange) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_client::NodeIdentity as _;
const _: () = { fn check(it: &raft_client::NodeIdentity) { let raft_client::NodeIdentity { cluster: f0, cluster_id: f1, node: f2, incarnation: f3, process: f4, members: f5, clock_ahead_ms: f6, unmet_members: f7, runs_on_copy: f8, is_open: f9, rights_checksum: f10, reload_error: f11, certificate_days_left: f12, .. } = it; let _: *const std::string::String = &raw const *f0; let _: *const u64 = &raw const *f1; let _: *const u64 = &raw const *f2; let _: *const u64 = &raw const *f3; let _: *const u64 = &raw const *f4; let _: *const std::collections::BTreeMap<u64, std::string::String> = &raw const *f5; let _: *const std::option::Option<i64> = &raw const *f6; let _: *const std::collections::BTreeSet<u64> = &raw const *f7; let _: *const bool = &raw const *f8; let _: *const bool = &raw const *f9; let _: *const std::option::Option<u32> = &raw const *f10; let _: *const std::option::Option<std::string::String> = &raw const *f11; let _: *const std::option::Option<i64> = &raw const *f12; } };
const _: () = { fn check(a0: &raft_client::NodeIdentity, a1: &raft_client::NodeIdentity) { let _: bool = <raft_client::NodeIdentity>::shares_cluster_with(a0, a1); } };
const _: () = { fn check(it: raft_client::NodeIdentity) -> impl std::convert::From<raft_api::pb::GetIdentityResponse> { it } };
const _: () = { fn check(it: raft_client::NodeIdentity) -> impl std::convert::From<raft_api::pb::GetConfigurationResponse> { it } };
const _: () = { fn check(it: raft_client::NodeIdentity) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::default::Default + std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_client::NodeMemory as _;
const _: () = { fn check(it: &raft_client::NodeMemory) { let raft_client::NodeMemory { process: f0, state: f1, log: f2, snapshot: f3, requests: f4, budget: f5, data: f6, quota: f7, snapshot_needs_space: f8, .. } = it; let _: *const u64 = &raw const *f0; let _: *const u64 = &raw const *f1; let _: *const u64 = &raw const *f2; let _: *const u64 = &raw const *f3; let _: *const u64 = &raw const *f4; let _: *const u64 = &raw const *f5; let _: *const u64 = &raw const *f6; let _: *const u64 = &raw const *f7; let _: *const bool = &raw const *f8; } };
const _: () = { fn check(it: raft_client::NodeMemory) -> impl std::convert::From<raft_api::pb::GetMemoryResponse> { it } };
const _: () = { fn check(it: raft_client::NodeMemory) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::default::Default + std::fmt::Debug + std::marker::Copy + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_client::NodeStatus as _;
const _: () = { fn check(it: &raft_client::NodeStatus) { let raft_client::NodeStatus { addr: f0, status: f1, round_trip: f2 } = it; let _: *const std::string::String = &raw const *f0; let _: *const std::result::Result<raft_api::pb::StatusResponse, raft_client::Fault> = &raw const *f1; let _: *const std::time::Duration = &raw const *f2; } };
const _: () = { fn check(it: raft_client::NodeStatus) -> impl std::clone::Clone + std::cmp::PartialEq + std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_client::Observer as _;
const _: () = { fn check(it: &raft_client::Observer) { let raft_client::Observer { .. } = it; } };
const _: () = { fn check(a0: impl std::ops::Fn(&raft_client::Attempt<'_>) + std::marker::Send + std::marker::Sync + 'static) { let _: raft_client::Observer = <raft_client::Observer>::new(a0); } };
const _: () = { fn check(it: raft_client::Observer) -> impl std::clone::Clone + std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_client::Options as _;
const _: () = { fn check(it: &raft_client::Options) { let raft_client::Options { endpoints: f0, cluster: f1, connections: f2, attempt_timeout: f3, operation_timeout: f4, connect_timeout: f5, backoff_min: f6, backoff_max: f7, pipelined: f8, observer: f9, tracer: f10 } = it; let _: *const std::vec::Vec<std::string::String> = &raw const *f0; let _: *const std::option::Option<std::string::String> = &raw const *f1; let _: *const usize = &raw const *f2; let _: *const std::time::Duration = &raw const *f3; let _: *const std::time::Duration = &raw const *f4; let _: *const std::time::Duration = &raw const *f5; let _: *const std::time::Duration = &raw const *f6; let _: *const std::time::Duration = &raw const *f7; let _: *const bool = &raw const *f8; let _: *const std::option::Option<raft_client::Observer> = &raw const *f9; let _: *const std::option::Option<raft_client::Tracer> = &raw const *f10; } };
const _: () = { fn check(a0: impl std::iter::IntoIterator<Item = impl std::convert::Into<std::string::String>>) { let _: raft_client::Options = <raft_client::Options>::new(a0); } };
const _: () = { fn check(it: raft_client::Options) -> impl std::clone::Clone + std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_client::Outcome as _;
const _: () = { fn check<'a>(it: &raft_client::Outcome<'a>) { use raft_client::Outcome::{Answered as _, Failed as _, GivenUp as _}; match it {
    raft_client::Outcome::Answered(f0) => { let _: *const std::string::String = &raw const *f0; }
    raft_client::Outcome::Failed(f0) => { let _: *const &'a raft_client::Fault = &raw const *f0; }
    raft_client::Outcome::GivenUp => { }
} } };
const _: () = { fn check<'a>(it: raft_client::Outcome<'a>) -> impl std::clone::Clone + std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_client::Page as _;
const _: () = { fn check(it: &raft_client::Page) { let raft_client::Page { pairs: f0, more: f1 } = it; let _: *const std::vec::Vec<(bytes::Bytes, bytes::Bytes)> = &raw const *f0; let _: *const bool = &raw const *f1; } };
const _: () = { fn check(it: raft_client::Page) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_client::PlanError as _;
const _: () = { fn check(it: &raft_client::PlanError) { use raft_client::PlanError::{NoId as _, Twice as _, NotAMember as _, AlreadyThat as _, UnderWay as _, NoVoter as _, TooMany as _, BadAddress as _, SharedAddress as _}; match it {
    raft_client::PlanError::NoId => { }
    raft_client::PlanError::Twice(f0) => { let _: *const u64 = &raw const *f0; }
    raft_client::PlanError::NotAMember(f0) => { let _: *const u64 = &raw const *f0; }
    raft_client::PlanError::AlreadyThat { id: f0, role: f1 } => { let _: *const u64 = &raw const *f0; let _: *const raft_client::MemberRole = &raw const *f1; }
    raft_client::PlanError::UnderWay => { }
    raft_client::PlanError::NoVoter => { }
    raft_client::PlanError::TooMany { count: f0 } => { let _: *const usize = &raw const *f0; }
    raft_client::PlanError::BadAddress { id: f0, why: f1 } => { let _: *const u64 = &raw const *f0; let _: *const std::string::String = &raw const *f1; }
    raft_client::PlanError::SharedAddress { first: f0, second: f1, addr: f2 } => { let _: *const u64 = &raw const *f0; let _: *const u64 = &raw const *f1; let _: *const std::string::String = &raw const *f2; }
} } };
const _: () = { fn check(it: raft_client::PlanError) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::error::Error + std::fmt::Debug + std::fmt::Display + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_client::ReadFrom as _;
const _: () = { fn check(it: &raft_client::ReadFrom) { use raft_client::ReadFrom::{Leader as _, Followers as _, Any as _}; match it {
    raft_client::ReadFrom::Leader => { }
    raft_client::ReadFrom::Followers => { }
    raft_client::ReadFrom::Any => { }
} } };
const _: () = { fn check(it: raft_client::ReadFrom) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::default::Default + std::fmt::Debug + std::marker::Copy + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_client::Reasons as _;
const _: () = { fn check(it: &raft_client::Reasons) { let raft_client::Reasons { .. } = it; } };
const _: () = { fn check(a0: &raft_client::Reasons) { let _: _ = <raft_client::Reasons>::iter(a0); } };
const _: () = { fn check(a0: &raft_client::Reasons) { let _: std::option::Option<&str> = <raft_client::Reasons>::conflict(a0); } };
const _: () = { fn check(it: raft_client::Reasons) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::default::Default + std::fmt::Debug + std::fmt::Display + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_client::Receipt as _;
const _: () = { fn check(it: &raft_client::Receipt) { let raft_client::Receipt { term: f0, index: f1, node: f2, leader: f3, duplicate: f4, attempts: f5, members_as_of: f6 } = it; let _: *const u64 = &raw const *f0; let _: *const u64 = &raw const *f1; let _: *const u64 = &raw const *f2; let _: *const u64 = &raw const *f3; let _: *const bool = &raw const *f4; let _: *const u32 = &raw const *f5; let _: *const u64 = &raw const *f6; } };
const _: () = { fn check(it: raft_client::Receipt) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::fmt::Debug + std::marker::Copy + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_client::Refused as _;
const _: () = { fn check(it: &raft_client::Refused) { use raft_client::Refused::{Senseless as _, TooMany as _, Unreachable as _, Behind as _}; match it {
    raft_client::Refused::Senseless => { }
    raft_client::Refused::TooMany => { }
    raft_client::Refused::Unreachable => { }
    raft_client::Refused::Behind => { }
} } };
const _: () = { fn check(it: raft_client::Refused) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::fmt::Debug + std::marker::Copy + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_client::Safeguards as _;
const _: () = { fn check(it: &raft_client::Safeguards) { use raft_client::Safeguards::{Kept as _, Waived as _}; match it {
    raft_client::Safeguards::Kept => { }
    raft_client::Safeguards::Waived => { }
} } };
const _: () = { fn check(it: raft_client::Safeguards) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::default::Default + std::fmt::Debug + std::marker::Copy + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_client::SessionState as _;
const _: () = { fn check(it: &raft_client::SessionState) { let raft_client::SessionState { id: f0, next: f1 } = it; let _: *const u64 = &raw const *f0; let _: *const u64 = &raw const *f1; } };
const _: () = { fn check(it: raft_client::SessionState) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::fmt::Debug + std::marker::Copy + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_client::Step as _;
const _: () = { fn check<'a>(it: &raft_client::Step<'a>) { use raft_client::Step::{Asked as _, Pause as _, Follow as _}; match it {
    raft_client::Step::Asked { addr: f0, what: f1, took: f2, outcome: f3 } => { let _: *const &'a str = &raw const *f0; let _: *const &'static str = &raw const *f1; let _: *const std::time::Duration = &raw const *f2; let _: *const raft_client::Outcome<'a> = &raw const *f3; }
    raft_client::Step::Pause(f0) => { let _: *const std::time::Duration = &raw const *f0; }
    raft_client::Step::Follow { node: f0, addr: f1 } => { let _: *const u64 = &raw const *f0; let _: *const &'a str = &raw const *f1; }
} } };
const _: () = { fn check<'a>(it: raft_client::Step<'a>) -> impl std::clone::Clone + std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_client::Tracer as _;
const _: () = { fn check(it: &raft_client::Tracer) { let raft_client::Tracer { .. } = it; } };
const _: () = { fn check(a0: impl std::ops::Fn(&raft_client::Step<'_>) + std::marker::Send + std::marker::Sync + 'static) { let _: raft_client::Tracer = <raft_client::Tracer>::new(a0); } };
const _: () = { fn check(it: raft_client::Tracer) -> impl std::clone::Clone + std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_client::TransferError as _;
const _: () = { fn check(it: &raft_client::TransferError) { use raft_client::TransferError::{Refused as _, Elsewhere as _, Client as _}; match it {
    raft_client::TransferError::Refused { by: f0, message: f1 } => { let _: *const raft_client::LeaderInfo = &raw const *f0; let _: *const std::string::String = &raw const *f1; }
    raft_client::TransferError::Elsewhere { leader: f0 } => { let _: *const raft_client::LeaderInfo = &raw const *f0; }
    raft_client::TransferError::Client(f0) => { let _: *const raft_client::ClientError = &raw const *f0; }
} } };
const _: () = { fn check(it: raft_client::TransferError) -> impl std::convert::From<raft_client::ClientError> { it } };
const _: () = { fn check(it: raft_client::TransferError) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::error::Error + std::fmt::Debug + std::fmt::Display + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_client::Transferred as _;
const _: () = { fn check(it: &raft_client::Transferred) { let raft_client::Transferred { from: f0, to: f1, took: f2 } = it; let _: *const raft_client::LeaderInfo = &raw const *f0; let _: *const raft_client::LeaderInfo = &raw const *f1; let _: *const std::time::Duration = &raw const *f2; } };
const _: () = { fn check(a0: &raft_client::Transferred) { let _: bool = <raft_client::Transferred>::led_already(a0); } };
const _: () = { fn check(it: raft_client::Transferred) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_client::Unknown as _;
const _: () = { fn check(it: &raft_client::Unknown) { let raft_client::Unknown { after: f0, session_lost: f1, reasons: f2 } = it; let _: *const std::time::Duration = &raw const *f0; let _: *const bool = &raw const *f1; let _: *const raft_client::Reasons = &raw const *f2; } };
const _: () = { fn check(it: raft_client::ClientError) -> impl std::convert::From<raft_client::Unknown> { it } };
const _: () = { fn check(it: raft_client::Unknown) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::error::Error + std::fmt::Debug + std::fmt::Display + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_client::UpgradeError as _;
const _: () = { fn check(it: &raft_client::UpgradeError) { use raft_client::UpgradeError::{Refused as _, OldLeader as _, Client as _}; match it {
    raft_client::UpgradeError::Refused { message: f0 } => { let _: *const std::string::String = &raw const *f0; }
    raft_client::UpgradeError::OldLeader { addr: f0 } => { let _: *const std::string::String = &raw const *f0; }
    raft_client::UpgradeError::Client(f0) => { let _: *const raft_client::ClientError = &raw const *f0; }
    _ => {}
} } };
const _: () = { fn check(it: raft_client::UpgradeError) -> impl std::convert::From<raft_client::ClientError> { it } };
const _: () = { fn check(it: raft_client::UpgradeError) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::error::Error + std::fmt::Debug + std::fmt::Display + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_client::Upgraded as _;
const _: () = { fn check(it: &raft_client::Upgraded) { let raft_client::Upgraded { level: f0, level_before: f1, rules: f2, rules_before: f3, .. } = it; let _: *const u32 = &raw const *f0; let _: *const u32 = &raw const *f1; let _: *const u32 = &raw const *f2; let _: *const u32 = &raw const *f3; } };
const _: () = { fn check(it: raft_client::Upgraded) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::default::Default + std::fmt::Debug + std::marker::Copy + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_client::bench as _;

use raft_client::bench::ArrivalRate as _;
const _: () = { fn check(it: &raft_client::bench::ArrivalRate) { let raft_client::bench::ArrivalRate { rate: f0, arrivals: f1 } = it; let _: *const f64 = &raw const *f0; let _: *const raft_client::bench::Arrivals = &raw const *f1; } };
const _: () = { fn check(it: raft_client::bench::ArrivalRate) -> impl std::clone::Clone + std::cmp::PartialEq + std::fmt::Debug + std::marker::Copy + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_client::bench::Arrivals as _;
const _: () = { fn check(it: &raft_client::bench::Arrivals) { use raft_client::bench::Arrivals::{Constant as _, Poisson as _}; match it {
    raft_client::bench::Arrivals::Constant => { }
    raft_client::bench::Arrivals::Poisson => { }
} } };
const _: () = { fn check(it: raft_client::bench::Arrivals) -> impl clap::ValueEnum + std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::default::Default + std::fmt::Debug + std::fmt::Display + std::marker::Copy + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_client::bench::Bench as _;
const _: () = { fn check(it: &raft_client::bench::Bench) { let raft_client::bench::Bench { .. } = it; } };
const _: () = { async fn check(a0: raft_client::Options, a1: raft_client::bench::Plan, a2: std::time::Duration) { let _: std::result::Result<raft_client::bench::Bench, raft_client::ClientError> = <raft_client::bench::Bench>::prepare(a0, a1, a2).await; } };
const _: () = { async fn check(a0: raft_client::Options, a1: std::option::Option<raft_client::ClientCertificate>, a2: raft_client::bench::Plan, a3: std::time::Duration) { let _: std::result::Result<raft_client::bench::Bench, raft_client::ClientError> = <raft_client::bench::Bench>::prepare_with(a0, a1, a2, a3).await; } };
const _: () = { fn check(a0: &mut raft_client::bench::Bench) { let _: std::io::Result<()> = <raft_client::bench::Bench>::open_history(a0); } };
const _: () = { fn check(a0: &raft_client::bench::Bench) { let _: std::option::Option<(std::time::Duration, std::time::Duration)> = <raft_client::bench::Bench>::overrun(a0); } };
const _: () = { fn check(a0: &raft_client::bench::Bench) { let _: std::vec::Vec<std::string::String> = <raft_client::bench::Bench>::strange_endpoints(a0); } };
const _: () = { fn check(a0: &raft_client::bench::Bench) { let _: std::option::Option<&raft_client::Client> = <raft_client::bench::Bench>::client(a0); } };
const _: () = { fn check(a0: &raft_client::bench::Bench) { let _: _ = <raft_client::bench::Bench>::watch_faults(a0); } };
const _: () = { fn check(a0: &raft_client::bench::Bench) { let _: &raft_client::bench::Cluster = <raft_client::bench::Bench>::cluster(a0); } };
const _: () = { fn check(a0: &raft_client::bench::Bench) { let _: raft_client::bench::StopHandle = <raft_client::bench::Bench>::stop_handle(a0); } };
const _: () = { fn check(a0: &raft_client::bench::Bench) { let _: raft_client::bench::StopHandle = <raft_client::bench::Bench>::brake(a0); } };
const _: () = { fn check(a0: &raft_client::bench::Bench) { let _: _ = <raft_client::bench::Bench>::watch(a0); } };
const _: () = { async fn check(a0: raft_client::bench::Bench) { let _: raft_client::bench::Summary = <raft_client::bench::Bench>::run(a0).await; } };
const _: () = { fn check(it: raft_client::bench::Bench) -> impl std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_client::bench::Bin as _;
const _: () = { fn check(it: &raft_client::bench::Bin) { let raft_client::bench::Bin { from_us: f0, to_us: f1, count: f2 } = it; let _: *const u64 = &raw const *f0; let _: *const u64 = &raw const *f1; let _: *const u64 = &raw const *f2; } };
const _: () = { fn check(it: raft_client::bench::Bin) -> impl serde::Serialize + std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::fmt::Debug + std::marker::Copy + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_client::bench::Brake as _;
const _: () = { fn check(it: raft_client::bench::Brake) { let _: raft_client::bench::StopHandle = it; } };

use raft_client::bench::Cluster as _;
const _: () = { fn check(it: &raft_client::bench::Cluster) { let raft_client::bench::Cluster { name: f0, nodes: f1, up: f2, leader: f3, term: f4, debug_build: f5 } = it; let _: *const std::string::String = &raw const *f0; let _: *const usize = &raw const *f1; let _: *const usize = &raw const *f2; let _: *const u64 = &raw const *f3; let _: *const u64 = &raw const *f4; let _: *const bool = &raw const *f5; } };
const _: () = { fn check(it: raft_client::bench::Cluster) -> impl serde::Serialize + std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::default::Default + std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_client::bench::CompareError as _;
const _: () = { fn check(it: &raft_client::bench::CompareError) { use raft_client::bench::CompareError::{Unreadable as _, Unlike as _}; match it {
    raft_client::bench::CompareError::Unreadable(f0, f1) => { let _: *const std::path::PathBuf = &raw const *f0; let _: *const std::string::String = &raw const *f1; }
    raft_client::bench::CompareError::Unlike(f0) => { let _: *const std::string::String = &raw const *f0; }
} } };
const _: () = { fn check(it: raft_client::bench::CompareError) -> impl std::error::Error + std::fmt::Debug + std::fmt::Display + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_client::bench::Comparison as _;
const _: () = { fn check(it: &raft_client::bench::Comparison) { let raft_client::bench::Comparison { .. } = it; } };
const _: () = { fn check(a0: &raft_client::bench::Run, a1: &raft_client::bench::Run, a2: f64) { let _: std::result::Result<raft_client::bench::Comparison, raft_client::bench::CompareError> = <raft_client::bench::Comparison>::of(a0, a1, a2); } };
const _: () = { fn check(a0: &raft_client::bench::Comparison) { let _: raft_client::bench::Ending = <raft_client::bench::Comparison>::ending(a0); } };
const _: () = { fn check(a0: &raft_client::bench::Comparison) { let _: std::string::String = <raft_client::bench::Comparison>::text(a0); } };
const _: () = { fn check(it: raft_client::bench::Comparison) -> impl serde::Serialize + std::clone::Clone + std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_client::bench::Cpu as _;
const _: () = { fn check(it: &raft_client::bench::Cpu) { let raft_client::bench::Cpu { client: f0, nodes: f1 } = it; let _: *const std::time::Duration = &raw const *f0; let _: *const std::vec::Vec<raft_client::bench::NodeCpu> = &raw const *f1; } };
const _: () = { fn check(it: raft_client::bench::Cpu) -> impl serde::Serialize + std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::default::Default + std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_client::bench::Ending as _;
const _: () = { fn check(it: &raft_client::bench::Ending) { use raft_client::bench::Ending::{NoWorse as _, Worse as _, Inconclusive as _, Unsafe as _}; match it {
    raft_client::bench::Ending::NoWorse => { }
    raft_client::bench::Ending::Worse => { }
    raft_client::bench::Ending::Inconclusive => { }
    raft_client::bench::Ending::Unsafe => { }
} } };
const _: () = { fn check(it: raft_client::bench::Ending) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::fmt::Debug + std::marker::Copy + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_client::bench::Expectation as _;
const _: () = { fn check(it: &raft_client::bench::Expectation) { let raft_client::bench::Expectation { .. } = it; } };
const _: () = { fn check(a0: &raft_client::bench::Expectation, a1: &raft_client::bench::Kept) { let _: raft_client::bench::Judged = <raft_client::bench::Expectation>::judged(a0, a1); } };
const _: () = { fn check(a0: &raft_client::bench::Expectation) { let _: bool = <raft_client::bench::Expectation>::needs_verification(a0); } };
const _: () = { fn check(a0: &raft_client::bench::Expectation, a1: &raft_client::bench::Summary) { let _: raft_client::bench::Kept = <raft_client::bench::Expectation>::judge(a0, a1); } };
const _: () = { fn check(it: raft_client::bench::Expectation) -> impl std::str::FromStr<Err = std::string::String> { it } };
const _: () = { fn check(it: raft_client::bench::Expectation) -> impl std::clone::Clone + std::cmp::PartialEq + std::fmt::Debug + std::fmt::Display + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_client::bench::Failover as _;
const _: () = { fn check(it: &raft_client::bench::Failover) { let raft_client::bench::Failover { at: f0, fault: f1, leader_before: f2, term_before: f3, leader_after: f4, term_after: f5, detect_us: f6, elect_us: f7, redirect_us: f8, outage: f9, retries: f10 } = it; let _: *const std::time::Duration = &raw const *f0; let _: *const std::option::Option<std::string::String> = &raw const *f1; let _: *const u64 = &raw const *f2; let _: *const u64 = &raw const *f3; let _: *const u64 = &raw const *f4; let _: *const u64 = &raw const *f5; let _: *const std::option::Option<u64> = &raw const *f6; let _: *const u64 = &raw const *f7; let _: *const u64 = &raw const *f8; let _: *const std::time::Duration = &raw const *f9; let _: *const u64 = &raw const *f10; } };
const _: () = { fn check(it: raft_client::bench::Failover) -> impl serde::Serialize + std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_client::bench::FaultEvent as _;
const _: () = { fn check(it: &raft_client::bench::FaultEvent) { let raft_client::bench::FaultEvent { at: f0, kind: f1, node: f2, role: f3 } = it; let _: *const std::time::Duration = &raw const *f0; let _: *const std::string::String = &raw const *f1; let _: *const u64 = &raw const *f2; let _: *const std::string::String = &raw const *f3; } };
const _: () = { fn check(a0: &raft_client::bench::FaultEvent) { let _: std::string::String = <raft_client::bench::FaultEvent>::label(a0); } };
const _: () = { fn check(it: raft_client::bench::FaultEvent) -> impl serde::Serialize + std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_client::bench::GRACE as _;
const _: () = { fn check() { let _: std::time::Duration = raft_client::bench::GRACE; } };

use raft_client::bench::GapSummary as _;
const _: () = { fn check(it: &raft_client::bench::GapSummary) { let raft_client::bench::GapSummary { at: f0, length: f1, leader_before: f2, term_before: f3, leader_after: f4, term_after: f5 } = it; let _: *const std::time::Duration = &raw const *f0; let _: *const std::time::Duration = &raw const *f1; let _: *const u64 = &raw const *f2; let _: *const u64 = &raw const *f3; let _: *const u64 = &raw const *f4; let _: *const u64 = &raw const *f5; } };
const _: () = { fn check(it: raft_client::bench::GapSummary) -> impl serde::Serialize + std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::fmt::Debug + std::marker::Copy + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_client::bench::InvalidPlan as _;
const _: () = { fn check(it: &raft_client::bench::InvalidPlan) { use raft_client::bench::InvalidPlan::{ProposalsVerified as _, ListsAndKeys as _, ValuesTooShort as _, NotOfEtcd as _, EtcdVerified as _, NoHistory as _, HistoryAfterWarmup as _}; match it {
    raft_client::bench::InvalidPlan::ProposalsVerified => { }
    raft_client::bench::InvalidPlan::ListsAndKeys => { }
    raft_client::bench::InvalidPlan::ValuesTooShort => { }
    raft_client::bench::InvalidPlan::NotOfEtcd(f0) => { let _: *const &'static str = &raw const *f0; }
    raft_client::bench::InvalidPlan::EtcdVerified => { }
    raft_client::bench::InvalidPlan::NoHistory => { }
    raft_client::bench::InvalidPlan::HistoryAfterWarmup => { }
} } };
const _: () = { fn check(it: raft_client::bench::InvalidPlan) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::error::Error + std::fmt::Debug + std::fmt::Display + std::marker::Copy + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_client::bench::Judged as _;
const _: () = { fn check(it: &raft_client::bench::Judged) { let raft_client::bench::Judged { what: f0, kept: f1, measured: f2 } = it; let _: *const std::string::String = &raw const *f0; let _: *const bool = &raw const *f1; let _: *const std::string::String = &raw const *f2; } };
const _: () = { fn check(it: raft_client::bench::Judged) -> impl serde::Serialize + std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_client::bench::Kept as _;
const _: () = { fn check(it: &raft_client::bench::Kept) { use raft_client::bench::Kept::{Yes as _, No as _, Untold as _}; match it {
    raft_client::bench::Kept::Yes(f0) => { let _: *const std::string::String = &raw const *f0; }
    raft_client::bench::Kept::No(f0) => { let _: *const std::string::String = &raw const *f0; }
    raft_client::bench::Kept::Untold(f0) => { let _: *const std::string::String = &raw const *f0; }
} } };
const _: () = { fn check(it: raft_client::bench::Kept) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_client::bench::KeyChoice as _;
const _: () = { fn check(it: &raft_client::bench::KeyChoice) { use raft_client::bench::KeyChoice::{Uniform as _, Zipf as _, Sequential as _}; match it {
    raft_client::bench::KeyChoice::Uniform => { }
    raft_client::bench::KeyChoice::Zipf(f0) => { let _: *const f64 = &raw const *f0; }
    raft_client::bench::KeyChoice::Sequential => { }
} } };
const _: () = { fn check(it: raft_client::bench::KeyChoice) -> impl std::str::FromStr<Err = std::string::String> { it } };
const _: () = { fn check(it: raft_client::bench::KeyChoice) -> impl std::clone::Clone + std::cmp::PartialEq + std::fmt::Debug + std::fmt::Display + std::marker::Copy + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_client::bench::Kind as _;
const _: () = { fn check(it: &raft_client::bench::Kind) { use raft_client::bench::Kind::{Put as _, Get as _, Cas as _, Append as _, Propose as _}; match it {
    raft_client::bench::Kind::Put => { }
    raft_client::bench::Kind::Get => { }
    raft_client::bench::Kind::Cas => { }
    raft_client::bench::Kind::Append => { }
    raft_client::bench::Kind::Propose => { }
} } };
const _: () = { fn check() { let _: [raft_client::bench::Kind; 5] = <raft_client::bench::Kind>::ALL; } };
const _: () = { fn check(a0: raft_client::bench::Kind) { let _: &'static str = <raft_client::bench::Kind>::name(a0); } };
const _: () = { fn check(a0: raft_client::bench::Kind) { let _: bool = <raft_client::bench::Kind>::is_read(a0); } };
const _: () = { fn check(it: raft_client::bench::Kind) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::Ord + std::cmp::PartialEq + std::cmp::PartialOrd + std::fmt::Debug + std::hash::Hash + std::marker::Copy + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_client::bench::Latency as _;
const _: () = { fn check(it: &raft_client::bench::Latency) { let raft_client::bench::Latency { count: f0, p50: f1, p90: f2, p99: f3, p99_9: f4, p99_99: f5, max: f6, mean: f7 } = it; let _: *const u64 = &raw const *f0; let _: *const u64 = &raw const *f1; let _: *const u64 = &raw const *f2; let _: *const u64 = &raw const *f3; let _: *const u64 = &raw const *f4; let _: *const u64 = &raw const *f5; let _: *const u64 = &raw const *f6; let _: *const u64 = &raw const *f7; } };
const _: () = { fn check<'de>(it: raft_client::bench::Latency) -> impl serde::Deserialize<'de> { it } };
const _: () = { fn check(it: raft_client::bench::Latency) -> impl serde::Serialize + std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::default::Default + std::fmt::Debug + std::marker::Copy + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_client::bench::Load as _;
const _: () = { fn check(it: &raft_client::bench::Load) { let raft_client::bench::Load { system: f0, mix: f1, concurrency: f2, pipeline: f3, connections: f4, value_bytes_min: f5, value_bytes_max: f6, key_bytes: f7, keys: f8, key_choice: f9, rate_per_s: f10, arrivals: f11, consistency: f12, read_from: f13, warmup: f14, seed: f15 } = it; let _: *const raft_client::bench::System = &raw const *f0; let _: *const std::string::String = &raw const *f1; let _: *const usize = &raw const *f2; let _: *const usize = &raw const *f3; let _: *const usize = &raw const *f4; let _: *const usize = &raw const *f5; let _: *const usize = &raw const *f6; let _: *const usize = &raw const *f7; let _: *const u64 = &raw const *f8; let _: *const std::string::String = &raw const *f9; let _: *const std::option::Option<f64> = &raw const *f10; let _: *const std::option::Option<std::string::String> = &raw const *f11; let _: *const &'static str = &raw const *f12; let _: *const &'static str = &raw const *f13; let _: *const std::time::Duration = &raw const *f14; let _: *const u64 = &raw const *f15; } };
const _: () = { fn check(it: raft_client::bench::Load) -> impl serde::Serialize + std::clone::Clone + std::cmp::PartialEq + std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_client::bench::Mix as _;
const _: () = { fn check(it: &raft_client::bench::Mix) { let raft_client::bench::Mix { .. } = it; } };
const _: () = { fn check(a0: raft_client::bench::Kind) { let _: raft_client::bench::Mix = <raft_client::bench::Mix>::only(a0); } };
const _: () = { fn check(a0: &raft_client::bench::Mix) { let _: _ = <raft_client::bench::Mix>::kinds(a0); } };
const _: () = { fn check(a0: &raft_client::bench::Mix, a1: raft_client::bench::Kind) { let _: bool = <raft_client::bench::Mix>::has(a0, a1); } };
const _: () = { fn check(it: raft_client::bench::Mix) -> impl std::str::FromStr<Err = raft_client::bench::MixError> { it } };
const _: () = { fn check(it: raft_client::bench::Mix) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::fmt::Debug + std::fmt::Display + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_client::bench::MixError as _;
const _: () = { fn check(it: &raft_client::bench::MixError) { use raft_client::bench::MixError::{Kind as _, Weight as _, Twice as _}; match it {
    raft_client::bench::MixError::Kind(f0) => { let _: *const std::string::String = &raw const *f0; }
    raft_client::bench::MixError::Weight(f0) => { let _: *const std::string::String = &raw const *f0; }
    raft_client::bench::MixError::Twice(f0) => { let _: *const &'static str = &raw const *f0; }
} } };
const _: () = { fn check(it: raft_client::bench::MixError) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::error::Error + std::fmt::Debug + std::fmt::Display + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_client::bench::NodeCpu as _;
const _: () = { fn check(it: &raft_client::bench::NodeCpu) { let raft_client::bench::NodeCpu { node: f0, leads: f1, cpu: f2 } = it; let _: *const u64 = &raw const *f0; let _: *const bool = &raw const *f1; let _: *const std::time::Duration = &raw const *f2; } };
const _: () = { fn check(it: raft_client::bench::NodeCpu) -> impl serde::Serialize + std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_client::bench::OpSummary as _;
const _: () = { fn check(it: &raft_client::bench::OpSummary) { let raft_client::bench::OpSummary { op: f0, ok: f1, failed: f2, unknown: f3, in_vain: f4, latency_us: f5, corrected_us: f6, steady_us: f7, service_us: f8 } = it; let _: *const &'static str = &raw const *f0; let _: *const u64 = &raw const *f1; let _: *const u64 = &raw const *f2; let _: *const u64 = &raw const *f3; let _: *const u64 = &raw const *f4; let _: *const raft_client::bench::Latency = &raw const *f5; let _: *const std::option::Option<raft_client::bench::Latency> = &raw const *f6; let _: *const std::option::Option<raft_client::bench::Latency> = &raw const *f7; let _: *const std::option::Option<raft_client::bench::Latency> = &raw const *f8; } };
const _: () = { fn check(it: raft_client::bench::OpSummary) -> impl serde::Serialize + std::clone::Clone + std::cmp::PartialEq + std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_client::bench::Pace as _;
const _: () = { fn check(it: raft_client::bench::Pace) { let _: raft_client::bench::ArrivalRate = it; } };

use raft_client::bench::Plan as _;
const _: () = { fn check(it: &raft_client::bench::Plan) { let raft_client::bench::Plan { system: f0, concurrency: f1, pipeline: f2, requests: f3, duration: f4, shape: f5, reads: f6, pace: f7, warmup: f8, calibration: f9, operation_timeout: f10, give_up: f11, faults: f12, gap_min: f13, interval: f14, verify: f15, history: f16, final_reads: f17, events: f18 } = it; let _: *const raft_client::bench::System = &raw const *f0; let _: *const usize = &raw const *f1; let _: *const usize = &raw const *f2; let _: *const std::option::Option<u64> = &raw const *f3; let _: *const std::option::Option<std::time::Duration> = &raw const *f4; let _: *const raft_client::bench::Shape = &raw const *f5; let _: *const raft_client::bench::Reads = &raw const *f6; let _: *const std::option::Option<raft_client::bench::ArrivalRate> = &raw const *f7; let _: *const std::time::Duration = &raw const *f8; let _: *const std::time::Duration = &raw const *f9; let _: *const std::time::Duration = &raw const *f10; let _: *const std::time::Duration = &raw const *f11; let _: *const std::option::Option<u64> = &raw const *f12; let _: *const std::time::Duration = &raw const *f13; let _: *const std::time::Duration = &raw const *f14; let _: *const std::option::Option<std::time::Duration> = &raw const *f15; let _: *const std::option::Option<std::path::PathBuf> = &raw const *f16; let _: *const bool = &raw const *f17; let _: *const std::option::Option<std::path::PathBuf> = &raw const *f18; } };
const _: () = { fn check(a0: &raft_client::bench::Plan) { let _: std::result::Result<(), raft_client::bench::InvalidPlan> = <raft_client::bench::Plan>::check(a0); } };
const _: () = { fn check(it: raft_client::bench::Plan) -> impl std::clone::Clone + std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_client::bench::PlanError as _;
const _: () = { fn check(it: raft_client::bench::PlanError) { let _: raft_client::bench::InvalidPlan = it; } };

use raft_client::bench::Progress as _;
const _: () = { fn check(it: &raft_client::bench::Progress) { let raft_client::bench::Progress { elapsed: f0, ok: f1, failed: f2, unknown: f3, dropped: f4, retries: f5, in_flight: f6, leader: f7, silence: f8, recent: f9, slots: f10, ending: f11, reading_back: f12 } = it; let _: *const std::time::Duration = &raw const *f0; let _: *const u64 = &raw const *f1; let _: *const u64 = &raw const *f2; let _: *const u64 = &raw const *f3; let _: *const u64 = &raw const *f4; let _: *const u64 = &raw const *f5; let _: *const u64 = &raw const *f6; let _: *const std::option::Option<(u64, u64)> = &raw const *f7; let _: *const std::time::Duration = &raw const *f8; let _: *const std::option::Option<[u64; 3]> = &raw const *f9; let _: *const std::vec::Vec<u32> = &raw const *f10; let _: *const bool = &raw const *f11; let _: *const bool = &raw const *f12; } };
const _: () = { fn check(it: raft_client::bench::Progress) -> impl std::clone::Clone + std::cmp::PartialEq + std::default::Default + std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_client::bench::Reads as _;
const _: () = { fn check(it: &raft_client::bench::Reads) { let raft_client::bench::Reads { consistency: f0, from: f1 } = it; let _: *const raft_client::Consistency = &raw const *f0; let _: *const raft_client::ReadFrom = &raw const *f1; } };
const _: () = { fn check(it: raft_client::bench::Reads) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::default::Default + std::fmt::Debug + std::marker::Copy + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_client::bench::Run as _;
const _: () = { fn check(it: &raft_client::bench::Run) { let raft_client::bench::Run { .. } = it; } };
const _: () = { fn check(a0: &std::path::Path) { let _: std::result::Result<raft_client::bench::Run, raft_client::bench::CompareError> = <raft_client::bench::Run>::load(a0); } };
const _: () = { fn check(a0: &raft_client::bench::Run, a1: &raft_client::bench::Plan, a2: usize) { let _: std::result::Result<(), raft_client::bench::CompareError> = <raft_client::bench::Run>::check(a0, a1, a2); } };
const _: () = { fn check<'de>(it: raft_client::bench::Run) -> impl serde::Deserialize<'de> { it } };
const _: () = { fn check(it: raft_client::bench::Run) -> impl std::clone::Clone + std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_client::bench::Service as _;
const _: () = { fn check(it: &raft_client::bench::Service) { let raft_client::bench::Service { available: f0, outages: f1, outage_min: f2, longest: f3, total: f4, longest_gap: f5, unasked: f6, longest_unasked: f7 } = it; let _: *const std::option::Option<f64> = &raw const *f0; let _: *const u64 = &raw const *f1; let _: *const std::time::Duration = &raw const *f2; let _: *const std::time::Duration = &raw const *f3; let _: *const std::time::Duration = &raw const *f4; let _: *const std::time::Duration = &raw const *f5; let _: *const std::time::Duration = &raw const *f6; let _: *const std::time::Duration = &raw const *f7; } };
const _: () = { fn check(it: raft_client::bench::Service) -> impl serde::Serialize + std::clone::Clone + std::cmp::PartialEq + std::fmt::Debug + std::marker::Copy + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_client::bench::Shape as _;
const _: () = { fn check(it: &raft_client::bench::Shape) { let raft_client::bench::Shape { mix: f0, sizes: f1, keys: f2, choice: f3, key_size: f4, seed: f5 } = it; let _: *const raft_client::bench::Mix = &raw const *f0; let _: *const raft_client::bench::Sizes = &raw const *f1; let _: *const u64 = &raw const *f2; let _: *const raft_client::bench::KeyChoice = &raw const *f3; let _: *const usize = &raw const *f4; let _: *const u64 = &raw const *f5; } };
const _: () = { fn check(it: raft_client::bench::Shape) -> impl std::clone::Clone + std::cmp::PartialEq + std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_client::bench::Sizes as _;
const _: () = { fn check(it: &raft_client::bench::Sizes) { let raft_client::bench::Sizes { min: f0, max: f1 } = it; let _: *const usize = &raw const *f0; let _: *const usize = &raw const *f1; } };
const _: () = { fn check(it: raft_client::bench::Sizes) -> impl std::str::FromStr<Err = std::string::String> { it } };
const _: () = { fn check(it: raft_client::bench::Sizes) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::fmt::Debug + std::fmt::Display + std::marker::Copy + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_client::bench::Stall as _;
const _: () = { fn check(it: &raft_client::bench::Stall) { let raft_client::bench::Stall { at: f0, length: f1, asleep: f2 } = it; let _: *const std::time::Duration = &raw const *f0; let _: *const std::time::Duration = &raw const *f1; let _: *const bool = &raw const *f2; } };
const _: () = { fn check(it: raft_client::bench::Stall) -> impl serde::Serialize + std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::fmt::Debug + std::marker::Copy + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_client::bench::StopHandle as _;
const _: () = { fn check(it: &raft_client::bench::StopHandle) { let raft_client::bench::StopHandle { .. } = it; } };
const _: () = { fn check(a0: &raft_client::bench::StopHandle) { let _: () = <raft_client::bench::StopHandle>::stop(a0); } };
const _: () = { fn check(a0: &raft_client::bench::StopHandle) { let _: bool = <raft_client::bench::StopHandle>::is_reading_back(a0); } };
const _: () = { fn check(a0: &raft_client::bench::StopHandle) { let _: () = <raft_client::bench::StopHandle>::leave(a0); } };
const _: () = { fn check(a0: &raft_client::bench::StopHandle) { let _: () = <raft_client::bench::StopHandle>::abort(a0); } };
const _: () = { fn check(it: raft_client::bench::StopHandle) -> impl std::clone::Clone + std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_client::bench::Summary as _;
const _: () = { fn check(it: &raft_client::bench::Summary) { let raft_client::bench::Summary { schema: f0, load: f1, cluster: f2, client_debug_build: f3, interrupted: f4, gave_up: f5, ok: f6, failed: f7, unknown: f8, dropped: f9, retries: f10, duplicates: f11, started_mono_us: f12, elapsed: f13, ops_per_s: f14, latency_us: f15, ops: f16, histogram: f17, empty_trip_us: f18, cpu: f19, schedule_lag_us: f20, writes: f21, reads: f22, longest_gap: f23, gap_min: f24, gaps: f25, gaps_left_out: f26, read_gaps: f27, read_gaps_left_out: f28, leader_changes: f29, failovers: f30, stalls: f31, events: f32, errors: f33, messages: f34, forgotten: f35, verify: f36, warmup_writes: f37, history_error: f38, expectations: f39, .. } = it; let _: *const &'static str = &raw const *f0; let _: *const raft_client::bench::Load = &raw const *f1; let _: *const raft_client::bench::Cluster = &raw const *f2; let _: *const bool = &raw const *f3; let _: *const bool = &raw const *f4; let _: *const bool = &raw const *f5; let _: *const u64 = &raw const *f6; let _: *const u64 = &raw const *f7; let _: *const u64 = &raw const *f8; let _: *const u64 = &raw const *f9; let _: *const u64 = &raw const *f10; let _: *const u64 = &raw const *f11; let _: *const u64 = &raw const *f12; let _: *const std::time::Duration = &raw const *f13; let _: *const f64 = &raw const *f14; let _: *const raft_client::bench::Latency = &raw const *f15; let _: *const std::vec::Vec<raft_client::bench::OpSummary> = &raw const *f16; let _: *const std::vec::Vec<raft_client::bench::Bin> = &raw const *f17; let _: *const std::option::Option<raft_client::bench::Latency> = &raw const *f18; let _: *const raft_client::bench::Cpu = &raw const *f19; let _: *const std::option::Option<raft_client::bench::Latency> = &raw const *f20; let _: *const std::option::Option<raft_client::bench::Service> = &raw const *f21; let _: *const std::option::Option<raft_client::bench::Service> = &raw const *f22; let _: *const std::time::Duration = &raw const *f23; let _: *const std::time::Duration = &raw const *f24; let _: *const std::vec::Vec<raft_client::bench::GapSummary> = &raw const *f25; let _: *const u64 = &raw const *f26; let _: *const std::vec::Vec<raft_client::bench::GapSummary> = &raw const *f27; let _: *const u64 = &raw const *f28; let _: *const u64 = &raw const *f29; let _: *const std::vec::Vec<raft_client::bench::Failover> = &raw const *f30; let _: *const std::vec::Vec<raft_client::bench::Stall> = &raw const *f31; let _: *const std::vec::Vec<raft_client::bench::FaultEvent> = &raw const *f32; let _: *const std::collections::BTreeMap<&'static str, u64> = &raw const *f33; let _: *const std::vec::Vec<std::string::String> = &raw const *f34; let _: *const std::vec::Vec<std::string::String> = &raw const *f35; let _: *const std::option::Option<raft_client::bench::Verification> = &raw const *f36; let _: *const u64 = &raw const *f37; let _: *const std::option::Option<std::string::String> = &raw const *f38; let _: *const std::vec::Vec<raft_client::bench::Judged> = &raw const *f39; } };
const _: () = { fn check(a0: &std::path::Path) { let _: std::result::Result<(), std::string::String> = <raft_client::bench::Summary>::check_place(a0); } };
const _: () = { fn check(a0: &raft_client::bench::Summary, a1: &std::path::Path) { let _: std::io::Result<()> = <raft_client::bench::Summary>::write_files(a0, a1); } };
const _: () = { fn check(a0: &raft_client::bench::Summary) { let _: raft_api::Verdict = <raft_client::bench::Summary>::verdict(a0); } };
const _: () = { fn check(it: raft_client::bench::Summary) -> impl serde::Serialize + std::clone::Clone + std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_client::bench::System as _;
const _: () = { fn check(it: &raft_client::bench::System) { use raft_client::bench::System::{Raft as _, Etcd as _}; match it {
    raft_client::bench::System::Raft => { }
    raft_client::bench::System::Etcd => { }
} } };
const _: () = { fn check(it: raft_client::bench::System) -> impl clap::ValueEnum + serde::Serialize + std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::default::Default + std::fmt::Debug + std::marker::Copy + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_client::bench::Verdict as _;
const _: () = { fn check(it: raft_client::bench::Verdict) { let _: raft_client::bench::VerifyResult = it; } };

use raft_client::bench::Verification as _;
const _: () = { fn check(it: &raft_client::bench::Verification) { use raft_client::bench::Verification::{Done as _, Undone as _}; match it {
    raft_client::bench::Verification::Done(f0) => { let _: *const raft_client::bench::VerifyResult = &raw const *f0; }
    raft_client::bench::Verification::Undone(f0) => { let _: *const std::string::String = &raw const *f0; }
} } };
const _: () = { fn check(it: raft_client::bench::Verification) -> impl serde::Serialize + std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_client::bench::VerifyResult as _;
const _: () = { fn check(it: &raft_client::bench::VerifyResult) { let raft_client::bench::VerifyResult { checked: f0, lost: f1, applied_twice: f2, unexpected: f3, unknown_applied: f4, reads: f5, wrong_reads: f6, findings: f7 } = it; let _: *const u64 = &raw const *f0; let _: *const u64 = &raw const *f1; let _: *const u64 = &raw const *f2; let _: *const u64 = &raw const *f3; let _: *const u64 = &raw const *f4; let _: *const u64 = &raw const *f5; let _: *const u64 = &raw const *f6; let _: *const std::vec::Vec<std::string::String> = &raw const *f7; } };
const _: () = { fn check(a0: &raft_client::bench::VerifyResult) { let _: bool = <raft_client::bench::VerifyResult>::is_clean(a0); } };
const _: () = { fn check(it: raft_client::bench::VerifyResult) -> impl serde::Serialize + std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::default::Default + std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_client::bench::sparkline as _;
const _: () = { fn check(a0: &[u64]) { let _: std::string::String = raft_client::bench::sparkline(a0); } };

use raft_client::bench::text as _;
const _: () = { fn check(a0: &raft_client::bench::Summary) { let _: std::string::String = raft_client::bench::text(a0); } };

use raft_client::bench::write_whole as _;
const _: () = { fn check(a0: &std::path::Path, a1: &[u8]) { let _: std::io::Result<()> = raft_client::bench::write_whole(a0, a1); } };

use raft_client::by_cluster as _;
const _: () = { fn check(a0: &[&raft_client::NodeIdentity]) { let _: std::vec::Vec<std::vec::Vec<usize>> = raft_client::by_cluster(a0); } };

use raft_client::differences as _;
const _: () = { fn check(a0: &[raft_client::Member], a1: &[raft_client::Member]) { let _: std::vec::Vec<raft_client::Difference> = raft_client::differences(a0, a1); } };

use raft_client::edited as _;
const _: () = { fn check(a0: &raft_client::Configuration, a1: &[raft_client::Edit]) { let _: std::result::Result<std::vec::Vec<raft_client::Member>, raft_client::PlanError> = raft_client::edited(a0, a1); } };

use raft_client::health as _;

use raft_client::health::Cause as _;
const _: () = { fn check(it: &raft_client::health::Cause) { use raft_client::health::Cause::{Unknown as _, DirectoryReplaced as _, DirectoryRefused as _, NoConnection as _, ReceivesSnapshot as _}; match it {
    raft_client::health::Cause::Unknown => { }
    raft_client::health::Cause::DirectoryReplaced => { }
    raft_client::health::Cause::DirectoryRefused => { }
    raft_client::health::Cause::NoConnection => { }
    raft_client::health::Cause::ReceivesSnapshot => { }
    _ => {}
} } };
const _: () = { fn check(it: raft_client::health::Cause) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::fmt::Debug + std::fmt::Display + std::marker::Copy + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_client::health::Divergence as _;
const _: () = { fn check(it: &raft_client::health::Divergence) { let raft_client::health::Divergence { index: f0, one: f1, other: f2 } = it; let _: *const u64 = &raw const *f0; let _: *const (u64, u64) = &raw const *f1; let _: *const (u64, u64) = &raw const *f2; } };
const _: () = { fn check(it: raft_client::health::Divergence) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::fmt::Debug + std::marker::Copy + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_client::health::Problem as _;
const _: () = { fn check(it: &raft_client::health::Problem) { use raft_client::health::Problem::{NoLeader as _, NothingCommitted as _, NewDirectories as _, LostEntries as _, Unheard as _, Stuck as _, Behind as _}; match it {
    raft_client::health::Problem::NoLeader => { }
    raft_client::health::Problem::NothingCommitted { leader: f0 } => { let _: *const u64 = &raw const *f0; }
    raft_client::health::Problem::NewDirectories { new: f0, old: f1, last_index: f2 } => { let _: *const std::vec::Vec<u64> = &raw const *f0; let _: *const std::vec::Vec<u64> = &raw const *f1; let _: *const u64 = &raw const *f2; }
    raft_client::health::Problem::LostEntries { node: f0, last_index: f1, acknowledged: f2 } => { let _: *const u64 = &raw const *f0; let _: *const u64 = &raw const *f1; let _: *const u64 = &raw const *f2; }
    raft_client::health::Problem::Unheard { node: f0, leader: f1, silence: f2, cause: f3 } => { let _: *const u64 = &raw const *f0; let _: *const u64 = &raw const *f1; let _: *const std::time::Duration = &raw const *f2; let _: *const raft_client::health::Cause = &raw const *f3; }
    raft_client::health::Problem::Stuck { node: f0, applied: f1, committed: f2, cause: f3 } => { let _: *const u64 = &raw const *f0; let _: *const u64 = &raw const *f1; let _: *const u64 = &raw const *f2; let _: *const raft_client::health::Cause = &raw const *f3; }
    raft_client::health::Problem::Behind { node: f0, applied: f1, goal: f2, cause: f3 } => { let _: *const u64 = &raw const *f0; let _: *const u64 = &raw const *f1; let _: *const u64 = &raw const *f2; let _: *const raft_client::health::Cause = &raw const *f3; }
    _ => {}
} } };
const _: () = { fn check(a0: &raft_client::health::Problem) { let _: std::option::Option<u64> = <raft_client::health::Problem>::node(a0); } };
const _: () = { fn check(it: raft_client::health::Problem) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::fmt::Debug + std::fmt::Display + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_client::health::SILENCE_MAX as _;
const _: () = { fn check() { let _: std::time::Duration = raft_client::health::SILENCE_MAX; } };

use raft_client::health::StateHashes as _;
const _: () = { fn check(it: &raft_client::health::StateHashes) { let raft_client::health::StateHashes { .. } = it; } };
const _: () = { fn check() { let _: usize = <raft_client::health::StateHashes>::INDEXES_MAX; } };
const _: () = { fn check(a0: &mut raft_client::health::StateHashes, a1: &raft_api::pb::StatusResponse) { let _: std::option::Option<raft_client::health::Divergence> = <raft_client::health::StateHashes>::record(a0, a1); } };
const _: () = { fn check(a0: &raft_client::health::StateHashes, a1: u64) { let _: _ = <raft_client::health::StateHashes>::at(a0, a1); } };
const _: () = { fn check(a0: &raft_client::health::StateHashes) { let _: _ = <raft_client::health::StateHashes>::indexes(a0); } };
const _: () = { fn check(a0: &raft_client::health::StateHashes, a1: usize, a2: u64) { let _: std::option::Option<u64> = <raft_client::health::StateHashes>::compared(a0, a1, a2); } };
const _: () = { fn check(it: raft_client::health::StateHashes) -> impl std::clone::Clone + std::default::Default + std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_client::health::behind as _;
const _: () = { fn check(a0: &raft_api::pb::StatusResponse, a1: u64) { let _: std::option::Option<raft_client::health::Problem> = raft_client::health::behind(a0, a1); } };

use raft_client::health::is_uneven as _;
const _: () = { fn check(a0: &[&raft_api::pb::StatusResponse]) { let _: bool = raft_client::health::is_uneven(a0); } };

use raft_client::health::leader as _;
const _: () = { fn check<'a>(a0: &[&'a raft_api::pb::StatusResponse]) { let _: std::option::Option<&'a raft_api::pb::StatusResponse> = raft_client::health::leader(a0); } };

use raft_client::health::replication_problems as _;
const _: () = { fn check(a0: &[&raft_api::pb::StatusResponse], a1: &[&raft_api::pb::StatusResponse]) { let _: std::vec::Vec<raft_client::health::Problem> = raft_client::health::replication_problems(a0, a1); } };

use raft_client::health::why_no_leader as _;
const _: () = { fn check(a0: &[(&raft_api::pb::StatusResponse, std::option::Option<&raft_client::NodeIdentity>)], a1: bool) { let _: std::option::Option<raft_client::health::Problem> = raft_client::health::why_no_leader(a0, a1); } };

use raft_client::numbers as _;

use raft_client::numbers::as_float as _;
const _: () = { fn check(a0: u64) { let _: f64 = raft_client::numbers::as_float(a0); } };

use raft_client::numbers::binary_size as _;
const _: () = { fn check(a0: u64) { let _: std::string::String = raft_client::numbers::binary_size(a0); } };

use raft_client::numbers::grouped as _;
const _: () = { fn check(a0: u64) { let _: std::string::String = raft_client::numbers::grouped(a0); } };

use raft_client::numbers::micros as _;
const _: () = { fn check(a0: std::time::Duration) { let _: u64 = raft_client::numbers::micros(a0); } };

use raft_client::numbers::milliseconds as _;
const _: () = { fn check(a0: std::time::Duration) { let _: std::string::String = raft_client::numbers::milliseconds(a0); } };

use raft_client::numbers::rounded as _;
const _: () = { fn check(a0: f64) { let _: u64 = raft_client::numbers::rounded(a0); } };

use raft_client::numbers::seconds as _;
const _: () = { fn check(a0: std::time::Duration) { let _: std::string::String = raft_client::numbers::seconds(a0); } };

use raft_client::numbers::short_millis as _;
const _: () = { fn check(a0: u64) { let _: std::string::String = raft_client::numbers::short_millis(a0); } };

use raft_client::numbers::span as _;
const _: () = { fn check(a0: std::time::Duration) { let _: std::string::String = raft_client::numbers::span(a0); } };

use raft_client::numbers::tenths_of_micros as _;
const _: () = { fn check(a0: u64) { let _: std::string::String = raft_client::numbers::tenths_of_micros(a0); } };

use raft_client::numbers::tenths_of_millis as _;
const _: () = { fn check(a0: std::time::Duration) { let _: std::string::String = raft_client::numbers::tenths_of_millis(a0); } };

use raft_client::numbers::three_digits as _;
const _: () = { fn check(a0: u64) { let _: std::string::String = raft_client::numbers::three_digits(a0); } };
