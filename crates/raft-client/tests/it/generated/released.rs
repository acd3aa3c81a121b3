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

// raft_sdk of release fadb1e0
use raft_sdk::Applied as _;
const _: () = { fn check(it: &raft_sdk::Applied) { let raft_sdk::Applied { result: f0, receipt: f1 } = it; let _: *const raft_sdk::Bytes = &raw const *f0; let _: *const raft_sdk::Receipt = &raw const *f1; } };
const _: () = { fn check(it: raft_sdk::Applied) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };
use raft_sdk::Attempt as _;
const _: () = { fn check<'a>(it: &raft_sdk::Attempt<'a>) { let raft_sdk::Attempt { addr: f0, write: f1, took: f2, fault: f3, term: f4, leader: f5 } = it; let _: *const &'a str = &raw const *f0; let _: *const bool = &raw const *f1; let _: *const std::time::Duration = &raw const *f2; let _: *const std::option::Option<&'a raft_sdk::Fault> = &raw const *f3; let _: *const u64 = &raw const *f4; let _: *const u64 = &raw const *f5; } };
const _: () = { fn check<'a>(it: raft_sdk::Attempt<'a>) -> impl std::clone::Clone + std::fmt::Debug + std::marker::Copy + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };
use raft_sdk::BackupStream as _;
const _: () = { fn check(it: &raft_sdk::BackupStream) { let raft_sdk::BackupStream { .. } = it; } };
const _: () = { fn check(a0: &raft_sdk::BackupStream) { let _: &str = <raft_sdk::BackupStream>::cluster(a0); } };
const _: () = { fn check(a0: &raft_sdk::BackupStream) { let _: u64 = <raft_sdk::BackupStream>::cluster_id(a0); } };
const _: () = { fn check(a0: &raft_sdk::BackupStream) { let _: u64 = <raft_sdk::BackupStream>::node(a0); } };
const _: () = { fn check(a0: &raft_sdk::BackupStream) { let _: u64 = <raft_sdk::BackupStream>::index(a0); } };
const _: () = { fn check(a0: &raft_sdk::BackupStream) { let _: u64 = <raft_sdk::BackupStream>::bytes(a0); } };
const _: () = { async fn check(a0: &mut raft_sdk::BackupStream) { let _: std::result::Result<std::option::Option<raft_sdk::Bytes>, raft_sdk::Fault> = <raft_sdk::BackupStream>::next(a0).await; } };
const _: () = { fn check(it: raft_sdk::BackupStream) -> impl std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };
use raft_sdk::Bytes as _;
use raft_sdk::Call as _;
const _: () = { fn check<'a, T, E>(it: &raft_sdk::Call<'a, T, E>) { let raft_sdk::Call { .. } = it; } };
const _: () = { fn check<'a, T, E>(a0: raft_sdk::Call<'a, T, E>, a1: std::time::Duration) { let _: raft_sdk::Call<'a, T, E> = <raft_sdk::Call<'a, T, E>>::within(a0, a1); } };
const _: () = { fn check<T, E>(it: raft_sdk::Call<'_, T, E>) -> impl std::future::Future<Output = std::result::Result<T, E>> { it } };
const _: () = { fn check<'a, T, E>(it: raft_sdk::Call<'a, T, E>) -> impl std::marker::Send + std::marker::Unpin { it } };
const _: () = { fn check<T, E>(it: raft_sdk::Call<'_, T, E>) -> impl std::fmt::Debug { it } };
use raft_sdk::CasOutcome as _;
const _: () = { fn check(it: &raft_sdk::CasOutcome) { use raft_sdk::CasOutcome::{Swapped as _, Mismatch as _}; match it {
    raft_sdk::CasOutcome::Swapped => { }
    raft_sdk::CasOutcome::Mismatch(f0) => { let _: *const std::option::Option<raft_sdk::Bytes> = &raw const *f0; }
} } };
const _: () = { fn check(it: raft_sdk::CasOutcome) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };
use raft_sdk::CertificateError as _;
const _: () = { fn check(it: &raft_sdk::CertificateError) { use raft_sdk::CertificateError::{Unreadable as _, Invalid as _, NoClient as _}; match it {
    raft_sdk::CertificateError::Unreadable { path: f0, error: f1 } => { let _: *const std::path::PathBuf = &raw const *f0; let _: *const std::io::Error = &raw const *f1; }
    raft_sdk::CertificateError::Invalid(f0) => { let _: *const raft_rpc::tls::CredentialsError = &raw const *f0; }
    raft_sdk::CertificateError::NoClient(f0) => { let _: *const std::string::String = &raw const *f0; }
    _ => {}
} } };
const _: () = { fn check(it: raft_sdk::CertificateError) -> impl std::convert::From<raft_rpc::tls::CredentialsError> { it } };
const _: () = { fn check(it: raft_sdk::CertificateError) -> impl std::error::Error + std::fmt::Debug + std::fmt::Display + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };
use raft_sdk::ChangeError as _;
const _: () = { fn check(it: &raft_sdk::ChangeError) { use raft_sdk::ChangeError::{Refused as _, Interfered as _, Unfinished as _, Client as _}; match it {
    raft_sdk::ChangeError::Refused { why: f0, message: f1 } => { let _: *const raft_sdk::Refused = &raw const *f0; let _: *const std::string::String = &raw const *f1; }
    raft_sdk::ChangeError::Interfered { found: f0 } => { let _: *const std::boxed::Box<raft_sdk::Configuration> = &raw const *f0; }
    raft_sdk::ChangeError::Unfinished { after: f0, found: f1, obstacles: f2 } => { let _: *const std::time::Duration = &raw const *f0; let _: *const std::boxed::Box<raft_sdk::Configuration> = &raw const *f1; let _: *const raft_sdk::Reasons = &raw const *f2; }
    raft_sdk::ChangeError::Client(f0) => { let _: *const raft_sdk::ClientError = &raw const *f0; }
} } };
const _: () = { fn check(it: raft_sdk::ChangeError) -> impl std::convert::From<raft_sdk::ClientError> { it } };
const _: () = { fn check(it: raft_sdk::ChangeError) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::error::Error + std::fmt::Debug + std::fmt::Display + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };
use raft_sdk::Changed as _;
const _: () = { fn check(it: &raft_sdk::Changed) { let raft_sdk::Changed { configuration: f0, took: f1, attempts: f2 } = it; let _: *const raft_sdk::Configuration = &raw const *f0; let _: *const std::time::Duration = &raw const *f1; let _: *const u32 = &raw const *f2; } };
const _: () = { fn check(it: raft_sdk::Changed) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };
use raft_sdk::Client as _;
const _: () = { fn check(it: &raft_sdk::Client) { let raft_sdk::Client { .. } = it; } };
const _: () = { async fn check(a0: &raft_sdk::Client, a1: std::time::Duration) { let _: std::result::Result<raft_sdk::BackupStream, raft_sdk::ClientError> = <raft_sdk::Client>::backup(a0, a1).await; } };
const _: () = { async fn check(a0: &raft_sdk::Client, a1: &str) { let _: std::result::Result<raft_sdk::NodeMemory, raft_sdk::Fault> = <raft_sdk::Client>::memory(a0, a1).await; } };
const _: () = { async fn check(a0: &raft_sdk::Client) { let _: std::result::Result<raft_sdk::LeaderInfo, raft_sdk::ClientError> = <raft_sdk::Client>::get_leader(a0).await; } };
const _: () = { async fn check(a0: &raft_sdk::Client) { let _: std::result::Result<raft_sdk::pb::GetConfigurationResponse, raft_sdk::ClientError> = <raft_sdk::Client>::get_configuration(a0).await; } };
const _: () = { async fn check(a0: &raft_sdk::Client, a1: std::time::Duration) { let _: std::result::Result<raft_sdk::pb::GetConfigurationResponse, raft_sdk::ClientError> = <raft_sdk::Client>::get_configuration_within(a0, a1).await; } };
const _: () = { fn check(a0: &raft_sdk::Client) { let _: std::vec::Vec<std::string::String> = <raft_sdk::Client>::strange_endpoints(a0); } };
const _: () = { fn check(a0: &raft_sdk::Client) { let _: std::vec::Vec<std::string::String> = <raft_sdk::Client>::removed_endpoints(a0); } };
const _: () = { async fn check(a0: &raft_sdk::Client, a1: &str) { let _: raft_sdk::NodeStatus = <raft_sdk::Client>::status(a0, a1).await; } };
const _: () = { async fn check(a0: &raft_sdk::Client, a1: &str) { let _: raft_sdk::NodeStatus = <raft_sdk::Client>::status_with_stages(a0, a1).await; } };
const _: () = { async fn check(a0: &raft_sdk::Client, a1: &str) { let _: std::result::Result<raft_sdk::NodeIdentity, raft_sdk::Fault> = <raft_sdk::Client>::identity(a0, a1).await; } };
const _: () = { async fn check(a0: &raft_sdk::Client, a1: &str) { let _: std::result::Result<std::time::Duration, raft_sdk::Fault> = <raft_sdk::Client>::knock(a0, a1).await; } };
const _: () = { async fn check(a0: &raft_sdk::Client) { let _: std::vec::Vec<raft_sdk::NodeStatus> = <raft_sdk::Client>::status_all(a0).await; } };
const _: () = { async fn check(a0: &raft_sdk::Client, a1: std::time::Duration) { let _: std::result::Result<raft_sdk::Upgraded, raft_sdk::UpgradeError> = <raft_sdk::Client>::upgrade(a0, a1).await; } };
const _: () = { fn check(a0: raft_sdk::Options) { let _: raft_sdk::Client = <raft_sdk::Client>::new(a0); } };
const _: () = { fn check(a0: raft_sdk::Options, a1: std::option::Option<raft_sdk::ClientCertificate>) { let _: raft_sdk::Client = <raft_sdk::Client>::with_certificate(a0, a1); } };
const _: () = { async fn check(a0: raft_sdk::Client) { let _: std::result::Result<raft_sdk::Client, raft_sdk::ClientError> = <raft_sdk::Client>::connect(a0).await; } };
const _: () = { fn check(a0: &raft_sdk::Client) { let _: &raft_sdk::Options = <raft_sdk::Client>::options(a0); } };
const _: () = { fn check(a0: &raft_sdk::Client) { let _: raft_sdk::Counters = <raft_sdk::Client>::counters(a0); } };
const _: () = { async fn check(a0: &raft_sdk::Client, a1: std::time::Duration) { let _: std::result::Result<raft_sdk::LeaderInfo, raft_sdk::ClientError> = <raft_sdk::Client>::ready(a0, a1).await; } };
const _: () = { async fn check(a0: &raft_sdk::Client) { let _: std::result::Result<raft_sdk::SessionState, raft_sdk::ClientError> = <raft_sdk::Client>::session_state(a0).await; } };
const _: () = { fn check(a0: &raft_sdk::Client, a1: raft_sdk::SessionState) { let _: () = <raft_sdk::Client>::resume(a0, a1); } };
const _: () = { async fn check(a0: &raft_sdk::Client, a1: raft_sdk::Bytes) { let _: std::result::Result<raft_sdk::Applied, raft_sdk::ClientError> = <raft_sdk::Client>::propose(a0, a1).await; } };
const _: () = { async fn check(a0: &raft_sdk::Client, a1: raft_sdk::Bytes, a2: std::time::Duration) { let _: std::result::Result<raft_sdk::Applied, raft_sdk::ClientError> = <raft_sdk::Client>::propose_within(a0, a1, a2).await; } };
const _: () = { async fn check(a0: &raft_sdk::Client, a1: raft_sdk::Bytes, a2: raft_sdk::Consistency) { let _: std::result::Result<raft_sdk::Found<raft_sdk::Bytes>, raft_sdk::ClientError> = <raft_sdk::Client>::query(a0, a1, a2).await; } };
const _: () = { async fn check(a0: &raft_sdk::Client, a1: raft_sdk::Bytes, a2: raft_sdk::Consistency, a3: raft_sdk::ReadFrom, a4: std::time::Duration) { let _: std::result::Result<raft_sdk::Found<raft_sdk::Bytes>, raft_sdk::ClientError> = <raft_sdk::Client>::query_from(a0, a1, a2, a3, a4).await; } };
const _: () = { fn check(a0: &raft_sdk::Client) { let _: raft_sdk::Kv = <raft_sdk::Client>::kv(a0); } };
const _: () = { async fn check(a0: &raft_sdk::Client, a1: &raft_sdk::MembershipChange, a2: std::time::Duration) { let _: std::result::Result<raft_sdk::Changed, raft_sdk::ChangeError> = <raft_sdk::Client>::change_membership(a0, a1, a2).await; } };
const _: () = { async fn check(a0: &raft_sdk::Client) { let _: std::result::Result<raft_sdk::Configuration, raft_sdk::ClientError> = <raft_sdk::Client>::configuration(a0).await; } };
const _: () = { async fn check(a0: &raft_sdk::Client, a1: std::time::Duration) { let _: std::result::Result<raft_sdk::Configuration, raft_sdk::ClientError> = <raft_sdk::Client>::settled_configuration(a0, a1).await; } };
const _: () = { async fn check(a0: &raft_sdk::Client, a1: &[raft_sdk::Member], a2: std::time::Duration) { let _: std::result::Result<u64, raft_sdk::Lagging> = <raft_sdk::Client>::wait_until_applied(a0, a1, a2).await; } };
const _: () = { async fn check(a0: &raft_sdk::Client, a1: std::time::Duration) { let _: std::result::Result<raft_sdk::Lease, raft_sdk::StoreError> = <raft_sdk::Client>::grant_lease(a0, a1).await; } };
const _: () = { async fn check(a0: &raft_sdk::Client, a1: raft_sdk::LeaseId) { let _: std::result::Result<raft_sdk::Lease, raft_sdk::StoreError> = <raft_sdk::Client>::renew_lease(a0, a1).await; } };
const _: () = { async fn check(a0: &raft_sdk::Client, a1: raft_sdk::LeaseId) { let _: std::result::Result<(), raft_sdk::StoreError> = <raft_sdk::Client>::revoke_lease(a0, a1).await; } };
const _: () = { async fn check(a0: &raft_sdk::Client, a1: raft_sdk::LeaseId) { let _: std::result::Result<raft_sdk::LeaseStatus, raft_sdk::StoreError> = <raft_sdk::Client>::lease_status(a0, a1).await; } };
const _: () = { async fn check(a0: &raft_sdk::Client) { let _: std::result::Result<std::vec::Vec<raft_sdk::LeaseId>, raft_sdk::StoreError> = <raft_sdk::Client>::leases(a0).await; } };
const _: () = { async fn check(a0: &raft_sdk::Client, a1: raft_sdk::LeaseId) { let _: std::result::Result<raft_sdk::KeepAlive, raft_sdk::StoreError> = <raft_sdk::Client>::keep_alive(a0, a1).await; } };
const _: () = { async fn check(a0: &raft_sdk::Client, a1: impl std::convert::Into<raft_sdk::Bytes>, a2: std::time::Duration) { let _: std::result::Result<raft_sdk::Lock, raft_sdk::StoreError> = <raft_sdk::Client>::lock(a0, a1, a2).await; } };
const _: () = { async fn check(a0: &raft_sdk::Client, a1: impl std::convert::Into<raft_sdk::Bytes>, a2: impl std::convert::Into<raft_sdk::Bytes>, a3: std::time::Duration) { let _: std::result::Result<raft_sdk::Lock, raft_sdk::StoreError> = <raft_sdk::Client>::campaign(a0, a1, a2, a3).await; } };
const _: () = { async fn check(a0: &raft_sdk::Client, a1: impl std::convert::Into<raft_sdk::Bytes>) { let _: std::result::Result<std::option::Option<raft_sdk::KeyValue>, raft_sdk::StoreError> = <raft_sdk::Client>::elected(a0, a1).await; } };
const _: () = { async fn check(a0: &raft_sdk::Client, a1: impl std::convert::Into<raft_sdk::Read>) { let _: std::result::Result<raft_sdk::Listing, raft_sdk::StoreError> = <raft_sdk::Client>::read(a0, a1).await; } };
const _: () = { fn check(a0: &raft_sdk::Client, a1: impl std::convert::Into<raft_sdk::Read>) { let _: raft_sdk::Pages = <raft_sdk::Client>::read_pages(a0, a1); } };
const _: () = { async fn check(a0: &raft_sdk::Client, a1: raft_sdk::Keys) { let _: std::result::Result<u64, raft_sdk::StoreError> = <raft_sdk::Client>::count(a0, a1).await; } };
const _: () = { async fn check(a0: &raft_sdk::Client, a1: raft_sdk::Txn) { let _: std::result::Result<raft_sdk::Found<raft_sdk::TxnResult>, raft_sdk::StoreError> = <raft_sdk::Client>::txn(a0, a1).await; } };
const _: () = { async fn check(a0: &raft_sdk::Client, a1: impl std::convert::AsRef<[u8]>, a2: impl std::convert::AsRef<[u8]>, a3: raft_sdk::LeaseId) { let _: std::result::Result<raft_sdk::Found<i64>, raft_sdk::StoreError> = <raft_sdk::Client>::put_with_lease(a0, a1, a2, a3).await; } };
const _: () = { async fn check(a0: &raft_sdk::Client, a1: raft_sdk::Keys) { let _: std::result::Result<raft_sdk::Found<u64>, raft_sdk::StoreError> = <raft_sdk::Client>::delete_keys(a0, a1).await; } };
const _: () = { async fn check(a0: &raft_sdk::Client, a1: raft_sdk::Keys) { let _: std::result::Result<raft_sdk::Watch, raft_sdk::StoreError> = <raft_sdk::Client>::watch(a0, a1).await; } };
const _: () = { async fn check(a0: &raft_sdk::Client, a1: raft_sdk::Keys, a2: i64) { let _: std::result::Result<raft_sdk::Watch, raft_sdk::StoreError> = <raft_sdk::Client>::watch_from(a0, a1, a2).await; } };
const _: () = { async fn check(a0: &raft_sdk::Client, a1: raft_sdk::Bytes, a2: raft_sdk::Bytes) { let _: std::result::Result<raft_sdk::Found<bool>, raft_sdk::ClientError> = <raft_sdk::Client>::put(a0, a1, a2).await; } };
const _: () = { async fn check(a0: &raft_sdk::Client, a1: raft_sdk::Bytes) { let _: std::result::Result<raft_sdk::Found<bool>, raft_sdk::ClientError> = <raft_sdk::Client>::delete(a0, a1).await; } };
const _: () = { async fn check(a0: &raft_sdk::Client, a1: raft_sdk::Bytes, a2: std::option::Option<raft_sdk::Bytes>, a3: std::option::Option<raft_sdk::Bytes>) { let _: std::result::Result<raft_sdk::Found<raft_sdk::CasOutcome>, raft_sdk::ClientError> = <raft_sdk::Client>::cas(a0, a1, a2, a3).await; } };
const _: () = { async fn check(a0: &raft_sdk::Client, a1: raft_sdk::Bytes, a2: raft_sdk::Bytes) { let _: std::result::Result<raft_sdk::Found<u64>, raft_sdk::ClientError> = <raft_sdk::Client>::append(a0, a1, a2).await; } };
const _: () = { async fn check(a0: &raft_sdk::Client, a1: raft_sdk::Bytes) { let _: std::result::Result<raft_sdk::Found<u64>, raft_sdk::ClientError> = <raft_sdk::Client>::propose_data(a0, a1).await; } };
const _: () = { async fn check(a0: &raft_sdk::Client, a1: raft_sdk::Bytes, a2: raft_sdk::Consistency) { let _: std::result::Result<raft_sdk::Found<std::option::Option<raft_sdk::Bytes>>, raft_sdk::ClientError> = <raft_sdk::Client>::get(a0, a1, a2).await; } };
const _: () = { async fn check(a0: &raft_sdk::Client, a1: raft_sdk::Bytes, a2: raft_sdk::Bytes, a3: u32, a4: raft_sdk::Consistency) { let _: std::result::Result<raft_sdk::Found<raft_sdk::Page>, raft_sdk::ClientError> = <raft_sdk::Client>::range(a0, a1, a2, a3, a4).await; } };
const _: () = { async fn check(a0: &raft_sdk::Client, a1: std::option::Option<u64>, a2: std::time::Duration) { let _: std::result::Result<raft_sdk::Transferred, raft_sdk::TransferError> = <raft_sdk::Client>::transfer_leadership(a0, a1, a2).await; } };
const _: () = { fn check<T: raft_sdk::Typed>(a0: &raft_sdk::Client) { let _: raft_sdk::TypedClient<T> = <raft_sdk::Client>::typed::<T>(a0); } };
const _: () = { fn check(it: raft_sdk::Client) -> impl std::clone::Clone + std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };
use raft_sdk::ClientCertificate as _;
const _: () = { fn check(it: &raft_sdk::ClientCertificate) { let raft_sdk::ClientCertificate { .. } = it; } };
const _: () = { fn check(a0: &std::path::Path) { let _: std::result::Result<raft_sdk::ClientCertificate, raft_sdk::CertificateError> = <raft_sdk::ClientCertificate>::read(a0); } };
const _: () = { fn check(a0: &[u8]) { let _: std::result::Result<raft_sdk::ClientCertificate, raft_sdk::CertificateError> = <raft_sdk::ClientCertificate>::from_pem(a0); } };
const _: () = { async fn check<T>(a0: &raft_sdk::ClientCertificate, a1: T) where T: tokio::io::AsyncRead + tokio::io::AsyncWrite + std::marker::Unpin { let _: std::io::Result<raft_rpc::tls::TlsStream<T>> = <raft_sdk::ClientCertificate>::connect::<T>(a0, a1).await; } };
const _: () = { fn check(a0: raft_sdk::ClientCertificate) { let _: raft_sdk::ClientCertificate = <raft_sdk::ClientCertificate>::or_without_tls(a0); } };
const _: () = { fn check(it: raft_sdk::ClientCertificate) -> impl std::clone::Clone + std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };
use raft_sdk::ClientError as _;
const _: () = { fn check(it: &raft_sdk::ClientError) { use raft_sdk::ClientError::{Failed as _, Unknown as _}; match it {
    raft_sdk::ClientError::Failed(f0) => { let _: *const raft_sdk::Failed = &raw const *f0; }
    raft_sdk::ClientError::Unknown(f0) => { let _: *const raft_sdk::Unknown = &raw const *f0; }
} } };
const _: () = { fn check(it: raft_sdk::UpgradeError) -> impl std::convert::From<raft_sdk::ClientError> { it } };
const _: () = { fn check(it: raft_sdk::ClientError) -> impl std::convert::From<raft_sdk::Failed> { it } };
const _: () = { fn check(it: raft_sdk::ClientError) -> impl std::convert::From<raft_sdk::Unknown> { it } };
const _: () = { fn check(it: raft_sdk::ChangeError) -> impl std::convert::From<raft_sdk::ClientError> { it } };
const _: () = { fn check(it: raft_sdk::StoreError) -> impl std::convert::From<raft_sdk::ClientError> { it } };
const _: () = { fn check(it: raft_sdk::TransferError) -> impl std::convert::From<raft_sdk::ClientError> { it } };
const _: () = { fn check(it: raft_sdk::ClientError) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::error::Error + std::fmt::Debug + std::fmt::Display + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };
use raft_sdk::Condition as _;
const _: () = { fn check(it: &raft_sdk::Condition) { let raft_sdk::Condition { .. } = it; } };
const _: () = { fn check(a0: impl std::convert::AsRef<[u8]>) { let _: raft_sdk::Condition = <raft_sdk::Condition>::exists(a0); } };
const _: () = { fn check(a0: impl std::convert::AsRef<[u8]>) { let _: raft_sdk::Condition = <raft_sdk::Condition>::missing(a0); } };
const _: () = { fn check(a0: impl std::convert::AsRef<[u8]>, a1: raft_sdk::Relation, a2: impl std::convert::AsRef<[u8]>) { let _: raft_sdk::Condition = <raft_sdk::Condition>::value(a0, a1, a2); } };
const _: () = { fn check(a0: impl std::convert::AsRef<[u8]>, a1: raft_sdk::Relation, a2: i64) { let _: raft_sdk::Condition = <raft_sdk::Condition>::version(a0, a1, a2); } };
const _: () = { fn check(a0: impl std::convert::AsRef<[u8]>, a1: raft_sdk::Relation, a2: i64) { let _: raft_sdk::Condition = <raft_sdk::Condition>::create_revision(a0, a1, a2); } };
const _: () = { fn check(a0: impl std::convert::AsRef<[u8]>, a1: raft_sdk::Relation, a2: i64) { let _: raft_sdk::Condition = <raft_sdk::Condition>::mod_revision(a0, a1, a2); } };
const _: () = { fn check(it: raft_sdk::Condition) -> impl std::clone::Clone + std::cmp::PartialEq + std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };
use raft_sdk::Configuration as _;
const _: () = { fn check(it: &raft_sdk::Configuration) { let raft_sdk::Configuration { cluster: f0, members: f1, is_joint: f2, leader: f3, term: f4 } = it; let _: *const std::string::String = &raw const *f0; let _: *const std::vec::Vec<raft_sdk::Member> = &raw const *f1; let _: *const bool = &raw const *f2; let _: *const u64 = &raw const *f3; let _: *const u64 = &raw const *f4; } };
const _: () = { fn check(a0: &raft_sdk::Configuration, a1: u64) { let _: std::option::Option<&raft_sdk::Member> = <raft_sdk::Configuration>::member(a0, a1); } };
const _: () = { fn check(it: raft_sdk::Configuration) -> impl std::convert::From<raft_sdk::pb::GetConfigurationResponse> { it } };
const _: () = { fn check(it: raft_sdk::Configuration) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };
use raft_sdk::Consistency as _;
const _: () = { fn check(it: &raft_sdk::Consistency) { use raft_sdk::Consistency::{Linearizable as _, Stale as _}; match it {
    raft_sdk::Consistency::Linearizable => { }
    raft_sdk::Consistency::Stale => { }
} } };
const _: () = { fn check(it: raft_sdk::Consistency) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::default::Default + std::fmt::Debug + std::marker::Copy + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };
use raft_sdk::Counters as _;
const _: () = { fn check(it: &raft_sdk::Counters) { let raft_sdk::Counters { retries: f0, duplicates: f1, faults: f2 } = it; let _: *const u64 = &raw const *f0; let _: *const u64 = &raw const *f1; let _: *const std::vec::Vec<(raft_sdk::FaultKind, u64)> = &raw const *f2; } };
const _: () = { fn check(it: raft_sdk::Counters) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::default::Default + std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };
use raft_sdk::Difference as _;
const _: () = { fn check(it: &raft_sdk::Difference) { use raft_sdk::Difference::{Same as _, Added as _, Removed as _, Altered as _}; match it {
    raft_sdk::Difference::Same(f0) => { let _: *const raft_sdk::Member = &raw const *f0; }
    raft_sdk::Difference::Added(f0) => { let _: *const raft_sdk::Member = &raw const *f0; }
    raft_sdk::Difference::Removed(f0) => { let _: *const raft_sdk::Member = &raw const *f0; }
    raft_sdk::Difference::Altered { before: f0, after: f1 } => { let _: *const raft_sdk::Member = &raw const *f0; let _: *const raft_sdk::Member = &raw const *f1; }
} } };
const _: () = { fn check(a0: &raft_sdk::Difference) { let _: bool = <raft_sdk::Difference>::is_change(a0); } };
const _: () = { fn check(it: raft_sdk::Difference) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };
use raft_sdk::Edit as _;
const _: () = { fn check(it: &raft_sdk::Edit) { use raft_sdk::Edit::{Add as _, Remove as _, Promote as _, Demote as _}; match it {
    raft_sdk::Edit::Add(f0) => { let _: *const raft_sdk::Member = &raw const *f0; }
    raft_sdk::Edit::Remove(f0) => { let _: *const u64 = &raw const *f0; }
    raft_sdk::Edit::Promote(f0) => { let _: *const u64 = &raw const *f0; }
    raft_sdk::Edit::Demote(f0) => { let _: *const u64 = &raw const *f0; }
} } };
const _: () = { fn check(it: raft_sdk::Edit) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };
use raft_sdk::Event as _;
const _: () = { fn check(it: &raft_sdk::Event) { use raft_sdk::Event::{Put as _, Delete as _}; match it {
    raft_sdk::Event::Put(f0) => { let _: *const raft_sdk::KeyValue = &raw const *f0; }
    raft_sdk::Event::Delete { key: f0, revision: f1, .. } => { let _: *const raft_sdk::Bytes = &raw const *f0; let _: *const i64 = &raw const *f1; }
    _ => {}
} } };
const _: () = { fn check(a0: &raft_sdk::Event) { let _: &raft_sdk::Bytes = <raft_sdk::Event>::key(a0); } };
const _: () = { fn check(a0: &raft_sdk::Event) { let _: i64 = <raft_sdk::Event>::revision(a0); } };
const _: () = { fn check(it: raft_sdk::Event) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };
use raft_sdk::Failed as _;
const _: () = { fn check(it: &raft_sdk::Failed) { let raft_sdk::Failed { kind: f0, after: f1, reasons: f2 } = it; let _: *const raft_sdk::FailedKind = &raw const *f0; let _: *const std::time::Duration = &raw const *f1; let _: *const raft_sdk::Reasons = &raw const *f2; } };
const _: () = { fn check(it: raft_sdk::ClientError) -> impl std::convert::From<raft_sdk::Failed> { it } };
const _: () = { fn check(it: raft_sdk::Failed) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::error::Error + std::fmt::Debug + std::fmt::Display + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };
use raft_sdk::FailedKind as _;
const _: () = { fn check(it: &raft_sdk::FailedKind) { use raft_sdk::FailedKind::{NoCluster as _, NoLeader as _, Unserved as _, TooLarge as _, Invalid as _, Rejected as _, OutOfBounds as _}; match it {
    raft_sdk::FailedKind::NoCluster => { }
    raft_sdk::FailedKind::NoLeader => { }
    raft_sdk::FailedKind::Unserved => { }
    raft_sdk::FailedKind::TooLarge => { }
    raft_sdk::FailedKind::Invalid => { }
    raft_sdk::FailedKind::Rejected => { }
    raft_sdk::FailedKind::OutOfBounds => { }
} } };
const _: () = { fn check(a0: raft_sdk::FailedKind) { let _: &'static str = <raft_sdk::FailedKind>::name(a0); } };
const _: () = { fn check(a0: raft_sdk::FailedKind) { let _: bool = <raft_sdk::FailedKind>::is_refusal(a0); } };
const _: () = { fn check(it: raft_sdk::FailedKind) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::fmt::Debug + std::marker::Copy + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };
use raft_sdk::Fault as _;
const _: () = { fn check(it: &raft_sdk::Fault) { let raft_sdk::Fault { kind: f0, detail: f1 } = it; let _: *const raft_sdk::FaultKind = &raw const *f0; let _: *const std::string::String = &raw const *f1; } };
const _: () = { fn check(a0: &raft_sdk::Fault) { let _: bool = <raft_sdk::Fault>::is_of_other_name(a0); } };
const _: () = { fn check(a0: &raft_sdk::Fault) { let _: bool = <raft_sdk::Fault>::names_failed_leader(a0); } };
// Not covered: a use of raft_sdk::Fault that needs raft_sdk::cause::NodeFault.
const _: () = { fn check(it: raft_sdk::Fault) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::fmt::Debug + std::fmt::Display + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };
use raft_sdk::FaultCause as _;
const _: () = { fn check(it: &raft_sdk::FaultCause) { use raft_sdk::FaultCause::{OverQuota as _, Denied as _, PeerPort as _, Certificate as _, UntrustedNode as _, OtherName as _, FailedLeader as _, OtherStateMachine as _}; match it {
    raft_sdk::FaultCause::OverQuota => { }
    raft_sdk::FaultCause::Denied => { }
    raft_sdk::FaultCause::PeerPort => { }
    raft_sdk::FaultCause::Certificate => { }
    raft_sdk::FaultCause::UntrustedNode => { }
    raft_sdk::FaultCause::OtherName => { }
    raft_sdk::FaultCause::FailedLeader => { }
    raft_sdk::FaultCause::OtherStateMachine => { }
    _ => {}
} } };
const _: () = { fn check(it: raft_sdk::FaultCause) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::fmt::Debug + std::marker::Copy + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };
use raft_sdk::FaultKind as _;
const _: () = { fn check(it: &raft_sdk::FaultKind) { use raft_sdk::FaultKind::{ConnectRefused as _, Unreachable as _, ConnectionClosed as _, ConnectionLost as _, TimedOut as _, Superseded as _, NotLeader as _, Removed as _, OtherCluster as _, Overloaded as _, Stopping as _, DiskFull as _, Transferring as _, Reconfiguration as _, Behind as _, NotTakenUp as _, OutcomeUnknown as _, SessionUnknown as _, SessionStale as _, TooLarge as _, Invalid as _, Rejected as _, OtherService as _}; match it {
    raft_sdk::FaultKind::ConnectRefused => { }
    raft_sdk::FaultKind::Unreachable => { }
    raft_sdk::FaultKind::ConnectionClosed => { }
    raft_sdk::FaultKind::ConnectionLost => { }
    raft_sdk::FaultKind::TimedOut => { }
    raft_sdk::FaultKind::Superseded => { }
    raft_sdk::FaultKind::NotLeader => { }
    raft_sdk::FaultKind::Removed => { }
    raft_sdk::FaultKind::OtherCluster => { }
    raft_sdk::FaultKind::Overloaded => { }
    raft_sdk::FaultKind::Stopping => { }
    raft_sdk::FaultKind::DiskFull => { }
    raft_sdk::FaultKind::Transferring => { }
    raft_sdk::FaultKind::Reconfiguration => { }
    raft_sdk::FaultKind::Behind => { }
    raft_sdk::FaultKind::NotTakenUp => { }
    raft_sdk::FaultKind::OutcomeUnknown => { }
    raft_sdk::FaultKind::SessionUnknown => { }
    raft_sdk::FaultKind::SessionStale => { }
    raft_sdk::FaultKind::TooLarge => { }
    raft_sdk::FaultKind::Invalid => { }
    raft_sdk::FaultKind::Rejected => { }
    raft_sdk::FaultKind::OtherService => { }
} } };
const _: () = { fn check() { let _: &[raft_sdk::FaultKind] = <raft_sdk::FaultKind>::ALL; } };
const _: () = { fn check(a0: raft_sdk::FaultKind) { let _: &'static str = <raft_sdk::FaultKind>::name(a0); } };
const _: () = { fn check(a0: raft_sdk::FaultKind) { let _: bool = <raft_sdk::FaultKind>::may_have_happened(a0); } };
const _: () = { fn check(a0: raft_sdk::FaultKind) { let _: bool = <raft_sdk::FaultKind>::is_answer(a0); } };
const _: () = { fn check(it: raft_sdk::FaultKind) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::Ord + std::cmp::PartialEq + std::cmp::PartialOrd + std::fmt::Debug + std::fmt::Display + std::marker::Copy + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };
use raft_sdk::Found as _;
const _: () = { fn check<T>(it: &raft_sdk::Found<T>) { let raft_sdk::Found { value: f0, receipt: f1 } = it; let _: *const T = &raw const *f0; let _: *const raft_sdk::Receipt = &raw const *f1; } };
const _: () = { fn check<T>(it: raft_sdk::Found<T>) -> impl std::marker::Send where T: std::marker::Send { it } };
const _: () = { fn check<T>(it: raft_sdk::Found<T>) -> impl std::marker::Sync where T: std::marker::Sync { it } };
const _: () = { fn check<T>(it: raft_sdk::Found<T>) -> impl std::marker::Unpin where T: std::marker::Unpin { it } };
const _: () = { fn check<T: std::clone::Clone>(it: raft_sdk::Found<T>) -> impl std::clone::Clone { it } };
const _: () = { fn check<T: std::fmt::Debug>(it: raft_sdk::Found<T>) -> impl std::fmt::Debug { it } };
const _: () = { fn check<T: std::cmp::PartialEq>(it: raft_sdk::Found<T>) -> impl std::cmp::PartialEq { it } };
const _: () = { fn check<T: std::cmp::Eq>(it: raft_sdk::Found<T>) -> impl std::cmp::Eq { it } };
use raft_sdk::KeepAlive as _;
const _: () = { fn check(it: &raft_sdk::KeepAlive) { let raft_sdk::KeepAlive { .. } = it; } };
const _: () = { fn check(a0: &raft_sdk::KeepAlive) { let _: raft_sdk::LeaseId = <raft_sdk::KeepAlive>::id(a0); } };
const _: () = { fn check(a0: &raft_sdk::KeepAlive) { let _: bool = <raft_sdk::KeepAlive>::is_lost(a0); } };
const _: () = { async fn check(a0: &raft_sdk::KeepAlive) { let _: () = <raft_sdk::KeepAlive>::lost(a0).await; } };
const _: () = { fn check(a0: &raft_sdk::KeepAlive) { let _: std::time::Instant = <raft_sdk::KeepAlive>::expires_at(a0); } };
const _: () = { fn check(it: raft_sdk::KeepAlive) -> impl std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };
use raft_sdk::KeyValue as _;
const _: () = { fn check(it: &raft_sdk::KeyValue) { let raft_sdk::KeyValue { key: f0, value: f1, create_revision: f2, mod_revision: f3, version: f4, lease: f5, .. } = it; let _: *const raft_sdk::Bytes = &raw const *f0; let _: *const raft_sdk::Bytes = &raw const *f1; let _: *const i64 = &raw const *f2; let _: *const i64 = &raw const *f3; let _: *const i64 = &raw const *f4; let _: *const std::option::Option<raft_sdk::LeaseId> = &raw const *f5; } };
const _: () = { fn check(it: raft_sdk::KeyValue) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };
use raft_sdk::Keys as _;
const _: () = { fn check(it: &raft_sdk::Keys) { let raft_sdk::Keys { .. } = it; } };
const _: () = { fn check(a0: impl std::convert::AsRef<[u8]>) { let _: raft_sdk::Keys = <raft_sdk::Keys>::one(a0); } };
const _: () = { fn check(a0: impl std::convert::AsRef<[u8]>) { let _: raft_sdk::Keys = <raft_sdk::Keys>::prefix(a0); } };
const _: () = { fn check(a0: impl std::convert::AsRef<[u8]>, a1: impl std::convert::AsRef<[u8]>) { let _: raft_sdk::Keys = <raft_sdk::Keys>::range(a0, a1); } };
const _: () = { fn check() { let _: raft_sdk::Keys = <raft_sdk::Keys>::all(); } };
const _: () = { fn check(it: raft_sdk::Read) -> impl std::convert::From<raft_sdk::Keys> { it } };
const _: () = { fn check(it: raft_sdk::Keys) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };
use raft_sdk::Kv as _;
const _: () = { fn check(it: &raft_sdk::Kv) { let raft_sdk::Kv { .. } = it; } };
const _: () = { fn check(a0: &raft_sdk::Kv) { let _: &raft_sdk::Client = <raft_sdk::Kv>::client(a0); } };
const _: () = { fn check(a0: &raft_sdk::Kv, a1: impl std::convert::AsRef<[u8]>) { let _: raft_sdk::ReadCall<'static, std::option::Option<raft_sdk::Bytes>> = <raft_sdk::Kv>::get(a0, a1); } };
const _: () = { fn check(a0: &raft_sdk::Kv, a1: impl std::convert::Into<raft_sdk::Read>) { let _: raft_sdk::ReadCall<'static, raft_sdk::Listing> = <raft_sdk::Kv>::read(a0, a1); } };
const _: () = { fn check(a0: &raft_sdk::Kv, a1: impl std::convert::AsRef<[u8]>) { let _: raft_sdk::Scan = <raft_sdk::Kv>::scan(a0, a1); } };
const _: () = { fn check(a0: &raft_sdk::Kv, a1: impl std::convert::AsRef<[u8]>, a2: impl std::convert::AsRef<[u8]>) { let _: raft_sdk::Call<'static, ()> = <raft_sdk::Kv>::put(a0, a1, a2); } };
const _: () = { fn check(a0: &raft_sdk::Kv, a1: impl std::convert::AsRef<[u8]>) { let _: raft_sdk::Call<'static, bool> = <raft_sdk::Kv>::delete(a0, a1); } };
const _: () = { fn check<'a, V: std::convert::AsRef<[u8]>>(a0: &raft_sdk::Kv, a1: impl std::convert::AsRef<[u8]>, a2: impl std::ops::FnMut(std::option::Option<&[u8]>) -> std::option::Option<V> + std::marker::Send + 'a) { let _: raft_sdk::Call<'a, std::option::Option<raft_sdk::Bytes>> = <raft_sdk::Kv>::update::<V>(a0, a1, a2); } };
const _: () = { fn check(a0: &raft_sdk::Kv, a1: raft_sdk::Txn) { let _: raft_sdk::Call<'static, raft_sdk::TxnResult> = <raft_sdk::Kv>::txn(a0, a1); } };
const _: () = { fn check(a0: &raft_sdk::Kv, a1: raft_sdk::Keys) { let _: raft_sdk::Call<'static, raft_sdk::Watch> = <raft_sdk::Kv>::watch(a0, a1); } };
const _: () = { fn check(a0: &raft_sdk::Kv, a1: raft_sdk::Keys, a2: i64) { let _: raft_sdk::Call<'static, raft_sdk::Watch> = <raft_sdk::Kv>::watch_from(a0, a1, a2); } };
const _: () = { fn check(a0: &raft_sdk::Kv, a1: raft_sdk::Keys) { let _: raft_sdk::Call<'static, raft_sdk::Mirror> = <raft_sdk::Kv>::mirror(a0, a1); } };
const _: () = { fn check(a0: &raft_sdk::Kv, a1: std::time::Duration) { let _: raft_sdk::Call<'static, raft_sdk::KeepAlive> = <raft_sdk::Kv>::lease(a0, a1); } };
const _: () = { fn check(a0: &raft_sdk::Kv, a1: impl std::convert::AsRef<[u8]>, a2: impl std::convert::AsRef<[u8]>, a3: raft_sdk::LeaseId) { let _: raft_sdk::Call<'static, ()> = <raft_sdk::Kv>::put_with_lease(a0, a1, a2, a3); } };
const _: () = { fn check(a0: &raft_sdk::Kv, a1: raft_sdk::LeaseId) { let _: raft_sdk::Call<'static, ()> = <raft_sdk::Kv>::revoke(a0, a1); } };
const _: () = { fn check(a0: &raft_sdk::Kv, a1: impl std::convert::AsRef<[u8]>, a2: std::time::Duration) { let _: raft_sdk::Call<'static, raft_sdk::Lock> = <raft_sdk::Kv>::lock(a0, a1, a2); } };
const _: () = { fn check(a0: &raft_sdk::Kv, a1: impl std::convert::AsRef<[u8]>, a2: impl std::convert::AsRef<[u8]>, a3: std::time::Duration) { let _: raft_sdk::Call<'static, raft_sdk::Lock> = <raft_sdk::Kv>::campaign(a0, a1, a2, a3); } };
const _: () = { fn check(a0: &raft_sdk::Kv, a1: impl std::convert::AsRef<[u8]>) { let _: raft_sdk::Call<'static, std::option::Option<raft_sdk::KeyValue>> = <raft_sdk::Kv>::elected(a0, a1); } };
const _: () = { fn check(it: raft_sdk::Kv) -> impl std::clone::Clone + std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };
use raft_sdk::Lagging as _;
const _: () = { fn check(it: &raft_sdk::Lagging) { let raft_sdk::Lagging { goal: f0, reasons: f1 } = it; let _: *const u64 = &raw const *f0; let _: *const raft_sdk::Reasons = &raw const *f1; } };
const _: () = { fn check(it: raft_sdk::Lagging) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::error::Error + std::fmt::Debug + std::fmt::Display + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };
use raft_sdk::LeaderInfo as _;
const _: () = { fn check(it: &raft_sdk::LeaderInfo) { let raft_sdk::LeaderInfo { node: f0, addr: f1, term: f2 } = it; let _: *const u64 = &raw const *f0; let _: *const std::string::String = &raw const *f1; let _: *const u64 = &raw const *f2; } };
const _: () = { fn check(it: raft_sdk::LeaderInfo) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };
use raft_sdk::Lease as _;
const _: () = { fn check(it: &raft_sdk::Lease) { let raft_sdk::Lease { id: f0, ttl: f1, .. } = it; let _: *const raft_sdk::LeaseId = &raw const *f0; let _: *const std::time::Duration = &raw const *f1; } };
const _: () = { fn check(it: raft_sdk::Lease) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::fmt::Debug + std::marker::Copy + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };
use raft_sdk::LeaseId as _;
const _: () = { fn check(it: &raft_sdk::LeaseId) { let raft_sdk::LeaseId(f0) = it; let _: *const std::num::NonZeroI64 = &raw const *f0; } };
const _: () = { fn check(it: raft_sdk::LeaseId) -> impl std::str::FromStr<Err = std::num::ParseIntError> { it } };
const _: () = { fn check(it: raft_sdk::LeaseId) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::Ord + std::cmp::PartialEq + std::cmp::PartialOrd + std::fmt::Debug + std::fmt::Display + std::hash::Hash + std::marker::Copy + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };
use raft_sdk::LeaseStatus as _;
const _: () = { fn check(it: &raft_sdk::LeaseStatus) { let raft_sdk::LeaseStatus { ttl: f0, remaining: f1, keys: f2, .. } = it; let _: *const std::time::Duration = &raw const *f0; let _: *const std::time::Duration = &raw const *f1; let _: *const std::vec::Vec<raft_sdk::Bytes> = &raw const *f2; } };
const _: () = { fn check(it: raft_sdk::LeaseStatus) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };
use raft_sdk::Listing as _;
const _: () = { fn check(it: &raft_sdk::Listing) { let raft_sdk::Listing { revision: f0, pairs: f1, count: f2, .. } = it; let _: *const i64 = &raw const *f0; let _: *const std::vec::Vec<raft_sdk::KeyValue> = &raw const *f1; let _: *const u64 = &raw const *f2; } };
const _: () = { fn check(it: raft_sdk::Listing) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::default::Default + std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };
use raft_sdk::Lock as _;
const _: () = { fn check(it: &raft_sdk::Lock) { let raft_sdk::Lock { .. } = it; } };
const _: () = { fn check(a0: &raft_sdk::Lock) { let _: i64 = <raft_sdk::Lock>::token(a0); } };
const _: () = { fn check(a0: &raft_sdk::Lock) { let _: &raft_sdk::Bytes = <raft_sdk::Lock>::key(a0); } };
const _: () = { fn check(a0: &raft_sdk::Lock) { let _: raft_sdk::Condition = <raft_sdk::Lock>::held(a0); } };
const _: () = { fn check(a0: &raft_sdk::Lock) { let _: &raft_sdk::KeepAlive = <raft_sdk::Lock>::keep_alive(a0); } };
const _: () = { async fn check(a0: &raft_sdk::Lock) { let _: () = <raft_sdk::Lock>::lost(a0).await; } };
const _: () = { async fn check(a0: raft_sdk::Lock) { let _: std::result::Result<(), raft_sdk::StoreError> = <raft_sdk::Lock>::unlock(a0).await; } };
const _: () = { fn check(it: raft_sdk::Lock) -> impl std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };
use raft_sdk::Member as _;
const _: () = { fn check(it: &raft_sdk::Member) { let raft_sdk::Member { id: f0, role: f1, peer: f2, client: f3, http: f4 } = it; let _: *const u64 = &raw const *f0; let _: *const raft_sdk::MemberRole = &raw const *f1; let _: *const std::string::String = &raw const *f2; let _: *const std::string::String = &raw const *f3; let _: *const std::string::String = &raw const *f4; } };
const _: () = { fn check(a0: &raft_sdk::Member) { let _: [&str; 3] = <raft_sdk::Member>::addresses(a0); } };
const _: () = { fn check(it: raft_sdk::Member) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };
use raft_sdk::MemberRole as _;
const _: () = { fn check(it: &raft_sdk::MemberRole) { use raft_sdk::MemberRole::{Voter as _, Learner as _, Outgoing as _}; match it {
    raft_sdk::MemberRole::Voter => { }
    raft_sdk::MemberRole::Learner => { }
    raft_sdk::MemberRole::Outgoing => { }
} } };
const _: () = { fn check(it: raft_sdk::MemberRole) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::Ord + std::cmp::PartialEq + std::cmp::PartialOrd + std::fmt::Debug + std::fmt::Display + std::marker::Copy + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };
use raft_sdk::MembershipChange as _;
const _: () = { fn check(it: &raft_sdk::MembershipChange) { let raft_sdk::MembershipChange { .. } = it; } };
const _: () = { fn check(a0: raft_sdk::Configuration, a1: std::vec::Vec<raft_sdk::Member>) { let _: std::result::Result<raft_sdk::MembershipChange, raft_sdk::PlanError> = <raft_sdk::MembershipChange>::new(a0, a1); } };
const _: () = { fn check(a0: raft_sdk::MembershipChange, a1: raft_sdk::Safeguards) { let _: raft_sdk::MembershipChange = <raft_sdk::MembershipChange>::with_safeguards(a0, a1); } };
const _: () = { fn check(a0: &raft_sdk::MembershipChange) { let _: std::vec::Vec<raft_sdk::Difference> = <raft_sdk::MembershipChange>::differences(a0); } };
const _: () = { fn check(a0: &raft_sdk::MembershipChange) { let _: bool = <raft_sdk::MembershipChange>::is_nothing(a0); } };
const _: () = { fn check(it: raft_sdk::MembershipChange) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };
use raft_sdk::Mirror as _;
const _: () = { fn check(it: &raft_sdk::Mirror) { let raft_sdk::Mirror { .. } = it; } };
const _: () = { fn check(a0: &raft_sdk::Mirror, a1: impl std::convert::AsRef<[u8]>) { let _: std::option::Option<&raft_sdk::Bytes> = <raft_sdk::Mirror>::get(a0, a1); } };
const _: () = { fn check(a0: &raft_sdk::Mirror) { let _: _ = <raft_sdk::Mirror>::iter(a0); } };
const _: () = { async fn check(a0: &mut raft_sdk::Mirror) { let _: std::result::Result<(), raft_sdk::StoreError> = <raft_sdk::Mirror>::changed(a0).await; } };
const _: () = { fn check(it: raft_sdk::Mirror) -> impl std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };
use raft_sdk::NodeIdentity as _;
const _: () = { fn check(it: &raft_sdk::NodeIdentity) { let raft_sdk::NodeIdentity { cluster: f0, cluster_id: f1, node: f2, incarnation: f3, process: f4, members: f5, clock_ahead_ms: f6, unmet_members: f7, runs_on_copy: f8, is_open: f9, rights_checksum: f10, reload_error: f11, certificate_days_left: f12, level: f13, level_max: f14, rules: f15, rules_max: f16, expiring_file: f17, state_machine: f18, .. } = it; let _: *const std::string::String = &raw const *f0; let _: *const u64 = &raw const *f1; let _: *const u64 = &raw const *f2; let _: *const u64 = &raw const *f3; let _: *const u64 = &raw const *f4; let _: *const std::collections::BTreeMap<u64, std::string::String> = &raw const *f5; let _: *const std::option::Option<i64> = &raw const *f6; let _: *const std::collections::BTreeSet<u64> = &raw const *f7; let _: *const bool = &raw const *f8; let _: *const bool = &raw const *f9; let _: *const std::option::Option<u32> = &raw const *f10; let _: *const std::option::Option<std::string::String> = &raw const *f11; let _: *const std::option::Option<i64> = &raw const *f12; let _: *const u32 = &raw const *f13; let _: *const u32 = &raw const *f14; let _: *const u32 = &raw const *f15; let _: *const u32 = &raw const *f16; let _: *const std::option::Option<std::string::String> = &raw const *f17; let _: *const std::option::Option<std::string::String> = &raw const *f18; } };
const _: () = { fn check(a0: &raft_sdk::NodeIdentity, a1: &raft_sdk::NodeIdentity) { let _: bool = <raft_sdk::NodeIdentity>::shares_cluster_with(a0, a1); } };
const _: () = { fn check(it: raft_sdk::NodeIdentity) -> impl std::convert::From<raft_sdk::pb::GetIdentityResponse> { it } };
const _: () = { fn check(it: raft_sdk::NodeIdentity) -> impl std::convert::From<raft_sdk::pb::GetConfigurationResponse> { it } };
const _: () = { fn check(it: raft_sdk::NodeIdentity) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::default::Default + std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };
use raft_sdk::NodeMemory as _;
const _: () = { fn check(it: &raft_sdk::NodeMemory) { let raft_sdk::NodeMemory { process: f0, state: f1, history: f2, log: f3, snapshot: f4, requests: f5, budget: f6, data: f7, quota: f8, snapshot_needs_space: f9, .. } = it; let _: *const u64 = &raw const *f0; let _: *const u64 = &raw const *f1; let _: *const u64 = &raw const *f2; let _: *const u64 = &raw const *f3; let _: *const u64 = &raw const *f4; let _: *const u64 = &raw const *f5; let _: *const u64 = &raw const *f6; let _: *const u64 = &raw const *f7; let _: *const u64 = &raw const *f8; let _: *const bool = &raw const *f9; } };
const _: () = { fn check(it: raft_sdk::NodeMemory) -> impl std::convert::From<raft_sdk::pb::GetMemoryResponse> { it } };
const _: () = { fn check(it: raft_sdk::NodeMemory) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::default::Default + std::fmt::Debug + std::marker::Copy + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };
use raft_sdk::NodeStatus as _;
const _: () = { fn check(it: &raft_sdk::NodeStatus) { let raft_sdk::NodeStatus { addr: f0, status: f1, round_trip: f2 } = it; let _: *const std::string::String = &raw const *f0; let _: *const std::result::Result<raft_sdk::pb::StatusResponse, raft_sdk::Fault> = &raw const *f1; let _: *const std::time::Duration = &raw const *f2; } };
const _: () = { fn check(it: raft_sdk::NodeStatus) -> impl std::clone::Clone + std::cmp::PartialEq + std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };
use raft_sdk::Observer as _;
const _: () = { fn check(it: &raft_sdk::Observer) { let raft_sdk::Observer { .. } = it; } };
const _: () = { fn check(a0: impl std::ops::Fn(&raft_sdk::Attempt<'_>) + std::marker::Send + std::marker::Sync + 'static) { let _: raft_sdk::Observer = <raft_sdk::Observer>::new(a0); } };
const _: () = { fn check(it: raft_sdk::Observer) -> impl std::clone::Clone + std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };
use raft_sdk::Op as _;
const _: () = { fn check(it: &raft_sdk::Op) { let raft_sdk::Op { .. } = it; } };
const _: () = { fn check(a0: impl std::convert::AsRef<[u8]>, a1: impl std::convert::AsRef<[u8]>) { let _: raft_sdk::Op = <raft_sdk::Op>::put(a0, a1); } };
const _: () = { fn check(a0: impl std::convert::AsRef<[u8]>, a1: impl std::convert::AsRef<[u8]>, a2: raft_sdk::LeaseId) { let _: raft_sdk::Op = <raft_sdk::Op>::put_with_lease(a0, a1, a2); } };
const _: () = { fn check(a0: raft_sdk::Keys) { let _: raft_sdk::Op = <raft_sdk::Op>::delete(a0); } };
const _: () = { fn check(a0: raft_sdk::Keys) { let _: raft_sdk::Op = <raft_sdk::Op>::get(a0); } };
const _: () = { fn check(it: raft_sdk::Op) -> impl std::clone::Clone + std::cmp::PartialEq + std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };
use raft_sdk::OpResult as _;
const _: () = { fn check(it: &raft_sdk::OpResult) { use raft_sdk::OpResult::{Put as _, Deleted as _, Read as _}; match it {
    raft_sdk::OpResult::Put => { }
    raft_sdk::OpResult::Deleted(f0) => { let _: *const u64 = &raw const *f0; }
    raft_sdk::OpResult::Read(f0) => { let _: *const std::vec::Vec<raft_sdk::KeyValue> = &raw const *f0; }
    _ => {}
} } };
const _: () = { fn check(it: raft_sdk::OpResult) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };
use raft_sdk::Options as _;
const _: () = { fn check(it: &raft_sdk::Options) { let raft_sdk::Options { endpoints: f0, cluster: f1, connections: f2, attempt_timeout: f3, operation_timeout: f4, connect_timeout: f5, backoff_min: f6, backoff_max: f7, pipelined: f8, observer: f9, tracer: f10 } = it; let _: *const std::vec::Vec<std::string::String> = &raw const *f0; let _: *const std::option::Option<std::string::String> = &raw const *f1; let _: *const usize = &raw const *f2; let _: *const std::time::Duration = &raw const *f3; let _: *const std::time::Duration = &raw const *f4; let _: *const std::time::Duration = &raw const *f5; let _: *const std::time::Duration = &raw const *f6; let _: *const std::time::Duration = &raw const *f7; let _: *const bool = &raw const *f8; let _: *const std::option::Option<raft_sdk::Observer> = &raw const *f9; let _: *const std::option::Option<raft_sdk::Tracer> = &raw const *f10; } };
const _: () = { fn check(a0: impl std::iter::IntoIterator<Item = impl std::convert::Into<std::string::String>>) { let _: raft_sdk::Options = <raft_sdk::Options>::new(a0); } };
const _: () = { fn check(it: raft_sdk::Options) -> impl std::clone::Clone + std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };
use raft_sdk::Outcome as _;
const _: () = { fn check<'a>(it: &raft_sdk::Outcome<'a>) { use raft_sdk::Outcome::{Answered as _, Failed as _, GivenUp as _}; match it {
    raft_sdk::Outcome::Answered(f0) => { let _: *const std::string::String = &raw const *f0; }
    raft_sdk::Outcome::Failed(f0) => { let _: *const &'a raft_sdk::Fault = &raw const *f0; }
    raft_sdk::Outcome::GivenUp => { }
} } };
const _: () = { fn check<'a>(it: raft_sdk::Outcome<'a>) -> impl std::clone::Clone + std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };
use raft_sdk::Page as _;
const _: () = { fn check(it: &raft_sdk::Page) { let raft_sdk::Page { pairs: f0, more: f1 } = it; let _: *const std::vec::Vec<(raft_sdk::Bytes, raft_sdk::Bytes)> = &raw const *f0; let _: *const bool = &raw const *f1; } };
const _: () = { fn check(it: raft_sdk::Page) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };
use raft_sdk::Pages as _;
const _: () = { fn check(it: &raft_sdk::Pages) { let raft_sdk::Pages { .. } = it; } };
const _: () = { async fn check(a0: &mut raft_sdk::Pages) { let _: std::result::Result<std::option::Option<raft_sdk::Listing>, raft_sdk::StoreError> = <raft_sdk::Pages>::next(a0).await; } };
const _: () = { fn check(it: raft_sdk::Pages) -> impl std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };
use raft_sdk::PlanError as _;
const _: () = { fn check(it: &raft_sdk::PlanError) { use raft_sdk::PlanError::{NoId as _, Twice as _, NotAMember as _, AlreadyThat as _, UnderWay as _, NoVoter as _, TooMany as _, BadAddress as _, SharedAddress as _}; match it {
    raft_sdk::PlanError::NoId => { }
    raft_sdk::PlanError::Twice(f0) => { let _: *const u64 = &raw const *f0; }
    raft_sdk::PlanError::NotAMember(f0) => { let _: *const u64 = &raw const *f0; }
    raft_sdk::PlanError::AlreadyThat { id: f0, role: f1 } => { let _: *const u64 = &raw const *f0; let _: *const raft_sdk::MemberRole = &raw const *f1; }
    raft_sdk::PlanError::UnderWay => { }
    raft_sdk::PlanError::NoVoter => { }
    raft_sdk::PlanError::TooMany { count: f0 } => { let _: *const usize = &raw const *f0; }
    raft_sdk::PlanError::BadAddress { id: f0, why: f1 } => { let _: *const u64 = &raw const *f0; let _: *const std::string::String = &raw const *f1; }
    raft_sdk::PlanError::SharedAddress { first: f0, second: f1, addr: f2 } => { let _: *const u64 = &raw const *f0; let _: *const u64 = &raw const *f1; let _: *const std::string::String = &raw const *f2; }
} } };
const _: () = { fn check(it: raft_sdk::PlanError) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::error::Error + std::fmt::Debug + std::fmt::Display + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };
use raft_sdk::Read as _;
const _: () = { fn check(it: &raft_sdk::Read) { let raft_sdk::Read { .. } = it; } };
const _: () = { fn check(a0: raft_sdk::Keys) { let _: raft_sdk::Read = <raft_sdk::Read>::new(a0); } };
const _: () = { fn check(a0: raft_sdk::Read, a1: i64) { let _: raft_sdk::Read = <raft_sdk::Read>::at(a0, a1); } };
const _: () = { fn check(a0: raft_sdk::Read, a1: u64) { let _: raft_sdk::Read = <raft_sdk::Read>::limit(a0, a1); } };
const _: () = { fn check(a0: raft_sdk::Read) { let _: raft_sdk::Read = <raft_sdk::Read>::keys_only(a0); } };
const _: () = { fn check(a0: raft_sdk::Read) { let _: raft_sdk::Read = <raft_sdk::Read>::stale(a0); } };
const _: () = { fn check(it: raft_sdk::Read) -> impl std::convert::From<raft_sdk::Keys> { it } };
const _: () = { fn check(it: raft_sdk::Read) -> impl std::clone::Clone + std::cmp::PartialEq + std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };
use raft_sdk::ReadCall as _;
const _: () = { fn check<'a, T, E>(it: &raft_sdk::ReadCall<'a, T, E>) { let raft_sdk::ReadCall { .. } = it; } };
const _: () = { fn check<'a, T, E>(a0: raft_sdk::ReadCall<'a, T, E>, a1: std::time::Duration) { let _: raft_sdk::ReadCall<'a, T, E> = <raft_sdk::ReadCall<'a, T, E>>::within(a0, a1); } };
const _: () = { fn check<'a, T, E>(a0: raft_sdk::ReadCall<'a, T, E>) { let _: raft_sdk::ReadCall<'a, T, E> = <raft_sdk::ReadCall<'a, T, E>>::stale(a0); } };
const _: () = { fn check<T, E>(it: raft_sdk::ReadCall<'_, T, E>) -> impl std::future::Future<Output = std::result::Result<T, E>> { it } };
const _: () = { fn check<'a, T, E>(it: raft_sdk::ReadCall<'a, T, E>) -> impl std::marker::Send + std::marker::Unpin { it } };
const _: () = { fn check<'a, T: std::fmt::Debug, E: std::fmt::Debug>(it: raft_sdk::ReadCall<'a, T, E>) -> impl std::fmt::Debug { it } };
use raft_sdk::ReadFrom as _;
const _: () = { fn check(it: &raft_sdk::ReadFrom) { use raft_sdk::ReadFrom::{Leader as _, Followers as _, Any as _}; match it {
    raft_sdk::ReadFrom::Leader => { }
    raft_sdk::ReadFrom::Followers => { }
    raft_sdk::ReadFrom::Any => { }
} } };
const _: () = { fn check(it: raft_sdk::ReadFrom) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::default::Default + std::fmt::Debug + std::marker::Copy + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };
use raft_sdk::Reasons as _;
const _: () = { fn check(it: &raft_sdk::Reasons) { let raft_sdk::Reasons { .. } = it; } };
const _: () = { fn check(a0: &raft_sdk::Reasons) { let _: _ = <raft_sdk::Reasons>::iter(a0); } };
const _: () = { fn check(a0: &raft_sdk::Reasons, a1: &str) { let _: std::option::Option<raft_sdk::FaultCause> = <raft_sdk::Reasons>::cause(a0, a1); } };
const _: () = { fn check(a0: &raft_sdk::Reasons) { let _: std::option::Option<&str> = <raft_sdk::Reasons>::conflict(a0); } };
const _: () = { fn check(it: raft_sdk::Reasons) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::default::Default + std::fmt::Debug + std::fmt::Display + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };
use raft_sdk::Receipt as _;
const _: () = { fn check(it: &raft_sdk::Receipt) { let raft_sdk::Receipt { term: f0, index: f1, node: f2, leader: f3, duplicate: f4, attempts: f5, members_as_of: f6 } = it; let _: *const u64 = &raw const *f0; let _: *const u64 = &raw const *f1; let _: *const u64 = &raw const *f2; let _: *const u64 = &raw const *f3; let _: *const bool = &raw const *f4; let _: *const u32 = &raw const *f5; let _: *const u64 = &raw const *f6; } };
const _: () = { fn check(it: raft_sdk::Receipt) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::fmt::Debug + std::marker::Copy + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };
use raft_sdk::Refused as _;
const _: () = { fn check(it: &raft_sdk::Refused) { use raft_sdk::Refused::{Senseless as _, TooMany as _, Unreachable as _, Behind as _}; match it {
    raft_sdk::Refused::Senseless => { }
    raft_sdk::Refused::TooMany => { }
    raft_sdk::Refused::Unreachable => { }
    raft_sdk::Refused::Behind => { }
} } };
const _: () = { fn check(it: raft_sdk::Refused) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::fmt::Debug + std::marker::Copy + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };
use raft_sdk::Relation as _;
const _: () = { fn check(it: &raft_sdk::Relation) { use raft_sdk::Relation::{Equal as _, NotEqual as _, Less as _, Greater as _}; match it {
    raft_sdk::Relation::Equal => { }
    raft_sdk::Relation::NotEqual => { }
    raft_sdk::Relation::Less => { }
    raft_sdk::Relation::Greater => { }
    _ => {}
} } };
const _: () = { fn check(it: raft_sdk::Relation) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::fmt::Debug + std::marker::Copy + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };
use raft_sdk::Safeguards as _;
const _: () = { fn check(it: &raft_sdk::Safeguards) { use raft_sdk::Safeguards::{Kept as _, Waived as _}; match it {
    raft_sdk::Safeguards::Kept => { }
    raft_sdk::Safeguards::Waived => { }
} } };
const _: () = { fn check(it: raft_sdk::Safeguards) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::default::Default + std::fmt::Debug + std::marker::Copy + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };
use raft_sdk::Scan as _;
const _: () = { fn check(it: &raft_sdk::Scan) { let raft_sdk::Scan { .. } = it; } };
const _: () = { fn check(a0: raft_sdk::Scan, a1: std::time::Duration) { let _: raft_sdk::Scan = <raft_sdk::Scan>::within(a0, a1); } };
const _: () = { fn check(a0: raft_sdk::Scan) { let _: raft_sdk::Scan = <raft_sdk::Scan>::stale(a0); } };
const _: () = { async fn check(a0: &mut raft_sdk::Scan) { let _: std::result::Result<std::option::Option<raft_sdk::KeyValue>, raft_sdk::StoreError> = <raft_sdk::Scan>::next(a0).await; } };
const _: () = { fn check(it: raft_sdk::Scan) -> impl futures_util::Stream<Item = std::result::Result<raft_sdk::KeyValue, raft_sdk::StoreError>> { it } };
const _: () = { fn check(it: raft_sdk::Scan) -> impl std::fmt::Debug + std::marker::Send + std::marker::Unpin { it } };
use raft_sdk::SessionState as _;
const _: () = { fn check(it: &raft_sdk::SessionState) { let raft_sdk::SessionState { id: f0, next: f1 } = it; let _: *const u64 = &raw const *f0; let _: *const u64 = &raw const *f1; } };
const _: () = { fn check(it: raft_sdk::SessionState) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::fmt::Debug + std::marker::Copy + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };
use raft_sdk::Step as _;
const _: () = { fn check<'a>(it: &raft_sdk::Step<'a>) { use raft_sdk::Step::{Asked as _, Pause as _, Follow as _}; match it {
    raft_sdk::Step::Asked { addr: f0, what: f1, took: f2, outcome: f3 } => { let _: *const &'a str = &raw const *f0; let _: *const &'static str = &raw const *f1; let _: *const std::time::Duration = &raw const *f2; let _: *const raft_sdk::Outcome<'a> = &raw const *f3; }
    raft_sdk::Step::Pause(f0) => { let _: *const std::time::Duration = &raw const *f0; }
    raft_sdk::Step::Follow { node: f0, addr: f1 } => { let _: *const u64 = &raw const *f0; let _: *const &'a str = &raw const *f1; }
} } };
const _: () = { fn check<'a>(it: raft_sdk::Step<'a>) -> impl std::clone::Clone + std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };
use raft_sdk::StoreError as _;
const _: () = { fn check(it: &raft_sdk::StoreError) { use raft_sdk::StoreError::{Failed as _, Unknown as _, NotUpgraded as _, Compacted as _, FutureRevision as _, LeaseNotFound as _, LeaseLost as _, LockTimeout as _, Invalid as _}; match it {
    raft_sdk::StoreError::Failed(f0) => { let _: *const raft_sdk::Failed = &raw const *f0; }
    raft_sdk::StoreError::Unknown(f0) => { let _: *const raft_sdk::Unknown = &raw const *f0; }
    raft_sdk::StoreError::NotUpgraded => { }
    raft_sdk::StoreError::Compacted { oldest: f0, .. } => { let _: *const std::option::Option<i64> = &raw const *f0; }
    raft_sdk::StoreError::FutureRevision => { }
    raft_sdk::StoreError::LeaseNotFound => { }
    raft_sdk::StoreError::LeaseLost => { }
    raft_sdk::StoreError::LockTimeout => { }
    raft_sdk::StoreError::Invalid(f0) => { let _: *const std::string::String = &raw const *f0; }
    _ => {}
} } };
const _: () = { fn check(a0: &raft_sdk::StoreError) { let _: bool = <raft_sdk::StoreError>::is_transient(a0); } };
const _: () = { fn check(it: raft_sdk::StoreError) -> impl std::convert::From<raft_sdk::ClientError> { it } };
const _: () = { fn check(it: raft_sdk::StoreError) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::error::Error + std::fmt::Debug + std::fmt::Display + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };
use raft_sdk::Tracer as _;
const _: () = { fn check(it: &raft_sdk::Tracer) { let raft_sdk::Tracer { .. } = it; } };
const _: () = { fn check(a0: impl std::ops::Fn(&raft_sdk::Step<'_>) + std::marker::Send + std::marker::Sync + 'static) { let _: raft_sdk::Tracer = <raft_sdk::Tracer>::new(a0); } };
const _: () = { fn check(it: raft_sdk::Tracer) -> impl std::clone::Clone + std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };
use raft_sdk::TransferError as _;
const _: () = { fn check(it: &raft_sdk::TransferError) { use raft_sdk::TransferError::{Refused as _, Elsewhere as _, Client as _}; match it {
    raft_sdk::TransferError::Refused { by: f0, message: f1 } => { let _: *const raft_sdk::LeaderInfo = &raw const *f0; let _: *const std::string::String = &raw const *f1; }
    raft_sdk::TransferError::Elsewhere { leader: f0 } => { let _: *const raft_sdk::LeaderInfo = &raw const *f0; }
    raft_sdk::TransferError::Client(f0) => { let _: *const raft_sdk::ClientError = &raw const *f0; }
} } };
const _: () = { fn check(it: raft_sdk::TransferError) -> impl std::convert::From<raft_sdk::ClientError> { it } };
const _: () = { fn check(it: raft_sdk::TransferError) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::error::Error + std::fmt::Debug + std::fmt::Display + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };
use raft_sdk::Transferred as _;
const _: () = { fn check(it: &raft_sdk::Transferred) { let raft_sdk::Transferred { from: f0, to: f1, took: f2 } = it; let _: *const raft_sdk::LeaderInfo = &raw const *f0; let _: *const raft_sdk::LeaderInfo = &raw const *f1; let _: *const std::time::Duration = &raw const *f2; } };
const _: () = { fn check(a0: &raft_sdk::Transferred) { let _: bool = <raft_sdk::Transferred>::led_already(a0); } };
const _: () = { fn check(it: raft_sdk::Transferred) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };
use raft_sdk::Txn as _;
const _: () = { fn check(it: &raft_sdk::Txn) { let raft_sdk::Txn { .. } = it; } };
const _: () = { fn check() { let _: raft_sdk::Txn = <raft_sdk::Txn>::new(); } };
const _: () = { fn check(a0: raft_sdk::Txn, a1: raft_sdk::Condition) { let _: raft_sdk::Txn = <raft_sdk::Txn>::when(a0, a1); } };
const _: () = { fn check(a0: raft_sdk::Txn, a1: raft_sdk::Op) { let _: raft_sdk::Txn = <raft_sdk::Txn>::then(a0, a1); } };
const _: () = { fn check(a0: raft_sdk::Txn, a1: raft_sdk::Op) { let _: raft_sdk::Txn = <raft_sdk::Txn>::otherwise(a0, a1); } };
const _: () = { fn check(it: raft_sdk::Txn) -> impl std::clone::Clone + std::cmp::PartialEq + std::default::Default + std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };
use raft_sdk::TxnResult as _;
const _: () = { fn check(it: &raft_sdk::TxnResult) { let raft_sdk::TxnResult { succeeded: f0, revision: f1, results: f2, .. } = it; let _: *const bool = &raw const *f0; let _: *const i64 = &raw const *f1; let _: *const std::vec::Vec<raft_sdk::OpResult> = &raw const *f2; } };
const _: () = { fn check(it: raft_sdk::TxnResult) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };
use raft_sdk::Typed as _;
use raft_sdk::TypedClient as _;
const _: () = { fn check<T>(it: &raft_sdk::TypedClient<T>) { let raft_sdk::TypedClient { .. } = it; } };
const _: () = { fn check<T: raft_sdk::Typed>(a0: &raft_sdk::TypedClient<T>) { let _: &raft_sdk::Client = <raft_sdk::TypedClient<T>>::client(a0); } };
const _: () = { fn check<T: raft_sdk::Typed>(a0: &raft_sdk::TypedClient<T>, a1: T::Command) { let _: raft_sdk::Call<'static, T::Reply, raft_sdk::ClientError> = <raft_sdk::TypedClient<T>>::propose(a0, a1); } };
const _: () = { fn check<T: raft_sdk::Typed>(a0: &raft_sdk::TypedClient<T>, a1: T::Query) { let _: raft_sdk::ReadCall<'static, T::Answer, raft_sdk::ClientError> = <raft_sdk::TypedClient<T>>::query(a0, a1); } };
const _: () = { fn check<T>(it: raft_sdk::TypedClient<T>) -> impl std::clone::Clone + std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };
use raft_sdk::Unknown as _;
const _: () = { fn check(it: &raft_sdk::Unknown) { let raft_sdk::Unknown { after: f0, session_lost: f1, reasons: f2 } = it; let _: *const std::time::Duration = &raw const *f0; let _: *const bool = &raw const *f1; let _: *const raft_sdk::Reasons = &raw const *f2; } };
const _: () = { fn check(it: raft_sdk::ClientError) -> impl std::convert::From<raft_sdk::Unknown> { it } };
const _: () = { fn check(it: raft_sdk::Unknown) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::error::Error + std::fmt::Debug + std::fmt::Display + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };
use raft_sdk::UpgradeError as _;
const _: () = { fn check(it: &raft_sdk::UpgradeError) { use raft_sdk::UpgradeError::{Refused as _, OldLeader as _, Client as _}; match it {
    raft_sdk::UpgradeError::Refused { message: f0 } => { let _: *const std::string::String = &raw const *f0; }
    raft_sdk::UpgradeError::OldLeader { addr: f0 } => { let _: *const std::string::String = &raw const *f0; }
    raft_sdk::UpgradeError::Client(f0) => { let _: *const raft_sdk::ClientError = &raw const *f0; }
    _ => {}
} } };
const _: () = { fn check(it: raft_sdk::UpgradeError) -> impl std::convert::From<raft_sdk::ClientError> { it } };
const _: () = { fn check(it: raft_sdk::UpgradeError) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::error::Error + std::fmt::Debug + std::fmt::Display + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };
use raft_sdk::Upgraded as _;
const _: () = { fn check(it: &raft_sdk::Upgraded) { let raft_sdk::Upgraded { level: f0, level_before: f1, rules: f2, rules_before: f3, .. } = it; let _: *const u32 = &raw const *f0; let _: *const u32 = &raw const *f1; let _: *const u32 = &raw const *f2; let _: *const u32 = &raw const *f3; } };
const _: () = { fn check(it: raft_sdk::Upgraded) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::default::Default + std::fmt::Debug + std::marker::Copy + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };
use raft_sdk::Watch as _;
const _: () = { fn check(it: &raft_sdk::Watch) { let raft_sdk::Watch { .. } = it; } };
const _: () = { async fn check(a0: &mut raft_sdk::Watch) { let _: std::result::Result<std::vec::Vec<raft_sdk::Event>, raft_sdk::StoreError> = <raft_sdk::Watch>::next(a0).await; } };
const _: () = { fn check(a0: &raft_sdk::Watch) { let _: i64 = <raft_sdk::Watch>::revision(a0); } };
const _: () = { fn check(it: raft_sdk::Watch) -> impl std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };
use raft_sdk::by_cluster as _;
const _: () = { fn check(a0: &[&raft_sdk::NodeIdentity]) { let _: std::vec::Vec<std::vec::Vec<usize>> = raft_sdk::by_cluster(a0); } };
use raft_sdk::connect as _;
const _: () = { async fn check(a0: impl std::iter::IntoIterator<Item = impl std::convert::Into<std::string::String>>) { let _: std::result::Result<raft_sdk::Client, raft_sdk::ClientError> = raft_sdk::connect(a0).await; } };
use raft_sdk::differences as _;
const _: () = { fn check(a0: &[raft_sdk::Member], a1: &[raft_sdk::Member]) { let _: std::vec::Vec<raft_sdk::Difference> = raft_sdk::differences(a0, a1); } };
use raft_sdk::edited as _;
const _: () = { fn check(a0: &raft_sdk::Configuration, a1: &[raft_sdk::Edit]) { let _: std::result::Result<std::vec::Vec<raft_sdk::Member>, raft_sdk::PlanError> = raft_sdk::edited(a0, a1); } };
use raft_sdk::health as _;
use raft_sdk::health::Cause as _;
const _: () = { fn check(it: &raft_sdk::health::Cause) { use raft_sdk::health::Cause::{Unknown as _, DirectoryReplaced as _, DirectoryRefused as _, NoConnection as _, ReceivesSnapshot as _}; match it {
    raft_sdk::health::Cause::Unknown => { }
    raft_sdk::health::Cause::DirectoryReplaced => { }
    raft_sdk::health::Cause::DirectoryRefused => { }
    raft_sdk::health::Cause::NoConnection => { }
    raft_sdk::health::Cause::ReceivesSnapshot => { }
    _ => {}
} } };
const _: () = { fn check(it: raft_sdk::health::Cause) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::fmt::Debug + std::fmt::Display + std::marker::Copy + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };
use raft_sdk::health::Divergence as _;
const _: () = { fn check(it: &raft_sdk::health::Divergence) { let raft_sdk::health::Divergence { index: f0, one: f1, other: f2 } = it; let _: *const u64 = &raw const *f0; let _: *const (u64, u64) = &raw const *f1; let _: *const (u64, u64) = &raw const *f2; } };
const _: () = { fn check(it: raft_sdk::health::Divergence) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::fmt::Debug + std::marker::Copy + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };
use raft_sdk::health::Problem as _;
const _: () = { fn check(it: &raft_sdk::health::Problem) { use raft_sdk::health::Problem::{NoLeader as _, NothingCommitted as _, NewDirectories as _, LostEntries as _, Unheard as _, Stuck as _, Behind as _}; match it {
    raft_sdk::health::Problem::NoLeader => { }
    raft_sdk::health::Problem::NothingCommitted { leader: f0 } => { let _: *const u64 = &raw const *f0; }
    raft_sdk::health::Problem::NewDirectories { new: f0, old: f1, last_index: f2 } => { let _: *const std::vec::Vec<u64> = &raw const *f0; let _: *const std::vec::Vec<u64> = &raw const *f1; let _: *const u64 = &raw const *f2; }
    raft_sdk::health::Problem::LostEntries { node: f0, last_index: f1, acknowledged: f2 } => { let _: *const u64 = &raw const *f0; let _: *const u64 = &raw const *f1; let _: *const u64 = &raw const *f2; }
    raft_sdk::health::Problem::Unheard { node: f0, leader: f1, silence: f2, cause: f3 } => { let _: *const u64 = &raw const *f0; let _: *const u64 = &raw const *f1; let _: *const std::time::Duration = &raw const *f2; let _: *const raft_sdk::health::Cause = &raw const *f3; }
    raft_sdk::health::Problem::Stuck { node: f0, applied: f1, committed: f2, cause: f3 } => { let _: *const u64 = &raw const *f0; let _: *const u64 = &raw const *f1; let _: *const u64 = &raw const *f2; let _: *const raft_sdk::health::Cause = &raw const *f3; }
    raft_sdk::health::Problem::Behind { node: f0, applied: f1, goal: f2, cause: f3 } => { let _: *const u64 = &raw const *f0; let _: *const u64 = &raw const *f1; let _: *const u64 = &raw const *f2; let _: *const raft_sdk::health::Cause = &raw const *f3; }
    _ => {}
} } };
const _: () = { fn check(a0: &raft_sdk::health::Problem) { let _: std::option::Option<u64> = <raft_sdk::health::Problem>::node(a0); } };
const _: () = { fn check(it: raft_sdk::health::Problem) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::fmt::Debug + std::fmt::Display + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };
use raft_sdk::health::SILENCE_MAX as _;
const _: () = { fn check() { let _: std::time::Duration = raft_sdk::health::SILENCE_MAX; } };
use raft_sdk::health::StateHashes as _;
const _: () = { fn check(it: &raft_sdk::health::StateHashes) { let raft_sdk::health::StateHashes { .. } = it; } };
const _: () = { fn check() { let _: usize = <raft_sdk::health::StateHashes>::INDEXES_MAX; } };
const _: () = { fn check(a0: &mut raft_sdk::health::StateHashes, a1: &raft_sdk::pb::StatusResponse) { let _: std::option::Option<raft_sdk::health::Divergence> = <raft_sdk::health::StateHashes>::record(a0, a1); } };
const _: () = { fn check(a0: &raft_sdk::health::StateHashes, a1: u64) { let _: _ = <raft_sdk::health::StateHashes>::at(a0, a1); } };
const _: () = { fn check(a0: &raft_sdk::health::StateHashes) { let _: _ = <raft_sdk::health::StateHashes>::indexes(a0); } };
const _: () = { fn check(a0: &raft_sdk::health::StateHashes, a1: usize, a2: u64) { let _: std::option::Option<u64> = <raft_sdk::health::StateHashes>::compared(a0, a1, a2); } };
const _: () = { fn check(it: raft_sdk::health::StateHashes) -> impl std::clone::Clone + std::default::Default + std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };
use raft_sdk::health::behind as _;
const _: () = { fn check(a0: &raft_sdk::pb::StatusResponse, a1: u64) { let _: std::option::Option<raft_sdk::health::Problem> = raft_sdk::health::behind(a0, a1); } };
use raft_sdk::health::is_uneven as _;
const _: () = { fn check(a0: &[&raft_sdk::pb::StatusResponse]) { let _: bool = raft_sdk::health::is_uneven(a0); } };
use raft_sdk::health::leader as _;
const _: () = { fn check<'a>(a0: &[&'a raft_sdk::pb::StatusResponse]) { let _: std::option::Option<&'a raft_sdk::pb::StatusResponse> = raft_sdk::health::leader(a0); } };
use raft_sdk::health::replication_problems as _;
const _: () = { fn check(a0: &[&raft_sdk::pb::StatusResponse], a1: &[&raft_sdk::pb::StatusResponse]) { let _: std::vec::Vec<raft_sdk::health::Problem> = raft_sdk::health::replication_problems(a0, a1); } };
use raft_sdk::health::why_no_leader as _;
const _: () = { fn check(a0: &[(&raft_sdk::pb::StatusResponse, std::option::Option<&raft_sdk::NodeIdentity>)], a1: bool) { let _: std::option::Option<raft_sdk::health::Problem> = raft_sdk::health::why_no_leader(a0, a1); } };
use raft_sdk::pb as _;
use raft_sdk::pb::Acquaintance as _;
const _: () = { fn check(it: &raft_sdk::pb::Acquaintance) { let raft_sdk::pb::Acquaintance { id: f0, incarnation: f1, since: f2 } = it; let _: *const u64 = &raw const *f0; let _: *const u64 = &raw const *f1; let _: *const std::option::Option<raft_sdk::pb::LogId> = &raw const *f2; } };
const _: () = { fn check(it: raft_sdk::pb::Acquaintance) { let _: raft_api::pb::Acquaintance = it; } };
use raft_sdk::pb::Append as _;
const _: () = { fn check(it: &raft_sdk::pb::Append) { let raft_sdk::pb::Append { prev: f0, entries: f1, commit: f2, met: f3 } = it; let _: *const std::option::Option<raft_sdk::pb::LogId> = &raw const *f0; let _: *const raft_sdk::Bytes = &raw const *f1; let _: *const u64 = &raw const *f2; let _: *const std::vec::Vec<raft_sdk::pb::Acquaintance> = &raw const *f3; } };
const _: () = { fn check(it: raft_sdk::pb::Append) { let _: raft_api::pb::Append = it; } };
use raft_sdk::pb::AppendConflict as _;
const _: () = { fn check(it: &raft_sdk::pb::AppendConflict) { let raft_sdk::pb::AppendConflict { rejected: f0, hint: f1 } = it; let _: *const std::option::Option<raft_sdk::pb::LogId> = &raw const *f0; let _: *const std::option::Option<raft_sdk::pb::LogId> = &raw const *f1; } };
const _: () = { fn check(it: raft_sdk::pb::AppendConflict) { let _: raft_api::pb::AppendConflict = it; } };
use raft_sdk::pb::AppendMatched as _;
const _: () = { fn check(it: &raft_sdk::pb::AppendMatched) { let raft_sdk::pb::AppendMatched { index: f0 } = it; let _: *const u64 = &raw const *f0; } };
const _: () = { fn check(it: raft_sdk::pb::AppendMatched) { let _: raft_api::pb::AppendMatched = it; } };
use raft_sdk::pb::BackupRequest as _;
const _: () = { fn check(it: &raft_sdk::pb::BackupRequest) { let raft_sdk::pb::BackupRequest {  } = it; } };
const _: () = { fn check(it: raft_sdk::pb::BackupRequest) { let _: raft_api::pb::BackupRequest = it; } };
use raft_sdk::pb::BackupResponse as _;
const _: () = { fn check(it: &raft_sdk::pb::BackupResponse) { let raft_sdk::pb::BackupResponse { header: f0, size: f1, data: f2, checksum: f3 } = it; let _: *const std::option::Option<raft_sdk::pb::Header> = &raw const *f0; let _: *const u64 = &raw const *f1; let _: *const raft_sdk::Bytes = &raw const *f2; let _: *const std::option::Option<u32> = &raw const *f3; } };
const _: () = { fn check(it: raft_sdk::pb::BackupResponse) { let _: raft_api::pb::BackupResponse = it; } };
use raft_sdk::pb::CasRequest as _;
const _: () = { fn check(it: &raft_sdk::pb::CasRequest) { let raft_sdk::pb::CasRequest { key: f0, expected: f1, value: f2, session: f3 } = it; let _: *const raft_sdk::Bytes = &raw const *f0; let _: *const std::option::Option<raft_sdk::Bytes> = &raw const *f1; let _: *const std::option::Option<raft_sdk::Bytes> = &raw const *f2; let _: *const std::option::Option<raft_sdk::pb::Session> = &raw const *f3; } };
const _: () = { fn check(it: raft_sdk::pb::CasRequest) { let _: raft_api::pb::CasRequest = it; } };
use raft_sdk::pb::CasResponse as _;
const _: () = { fn check(it: &raft_sdk::pb::CasResponse) { let raft_sdk::pb::CasResponse { header: f0, swapped: f1, actual: f2 } = it; let _: *const std::option::Option<raft_sdk::pb::Header> = &raw const *f0; let _: *const bool = &raw const *f1; let _: *const std::option::Option<raft_sdk::Bytes> = &raw const *f2; } };
const _: () = { fn check(it: raft_sdk::pb::CasResponse) { let _: raft_api::pb::CasResponse = it; } };
use raft_sdk::pb::Consistency as _;
const _: () = { fn check(it: &raft_sdk::pb::Consistency) { use raft_sdk::pb::Consistency::{Linearizable as _, Stale as _}; match it {
    raft_sdk::pb::Consistency::Linearizable => { }
    raft_sdk::pb::Consistency::Stale => { }
} } };
const _: () = { fn check(it: raft_sdk::pb::Consistency) { let _: raft_api::pb::Consistency = it; } };
use raft_sdk::pb::Contact as _;
const _: () = { fn check(it: &raft_sdk::pb::Contact) { let raft_sdk::pb::Contact { peer: f0, client: f1, http: f2 } = it; let _: *const std::string::String = &raw const *f0; let _: *const std::string::String = &raw const *f1; let _: *const std::string::String = &raw const *f2; } };
const _: () = { fn check(it: raft_sdk::pb::Contact) { let _: raft_api::pb::Contact = it; } };
use raft_sdk::pb::DeleteRequest as _;
const _: () = { fn check(it: &raft_sdk::pb::DeleteRequest) { let raft_sdk::pb::DeleteRequest { key: f0, session: f1 } = it; let _: *const raft_sdk::Bytes = &raw const *f0; let _: *const std::option::Option<raft_sdk::pb::Session> = &raw const *f1; } };
const _: () = { fn check(it: raft_sdk::pb::DeleteRequest) { let _: raft_api::pb::DeleteRequest = it; } };
use raft_sdk::pb::DeleteResponse as _;
const _: () = { fn check(it: &raft_sdk::pb::DeleteResponse) { let raft_sdk::pb::DeleteResponse { header: f0, existed: f1 } = it; let _: *const std::option::Option<raft_sdk::pb::Header> = &raw const *f0; let _: *const bool = &raw const *f1; } };
const _: () = { fn check(it: raft_sdk::pb::DeleteResponse) { let _: raft_api::pb::DeleteResponse = it; } };
use raft_sdk::pb::DiskSpace as _;
const _: () = { fn check(it: &raft_sdk::pb::DiskSpace) { use raft_sdk::pb::DiskSpace::{Enough as _, Short as _, Out as _}; match it {
    raft_sdk::pb::DiskSpace::Enough => { }
    raft_sdk::pb::DiskSpace::Short => { }
    raft_sdk::pb::DiskSpace::Out => { }
} } };
const _: () = { fn check(it: raft_sdk::pb::DiskSpace) { let _: raft_api::pb::DiskSpace = it; } };
use raft_sdk::pb::FILE_DESCRIPTOR_SET as _;
const _: () = { fn check() { let _: &[u8] = raft_sdk::pb::FILE_DESCRIPTOR_SET; } };
use raft_sdk::pb::FoundRequest as _;
const _: () = { fn check(it: &raft_sdk::pb::FoundRequest) { let raft_sdk::pb::FoundRequest { incarnation: f0, empty_nodes: f1 } = it; let _: *const u64 = &raw const *f0; let _: *const std::vec::Vec<u64> = &raw const *f1; } };
const _: () = { fn check(it: raft_sdk::pb::FoundRequest) { let _: raft_api::pb::FoundRequest = it; } };
use raft_sdk::pb::FoundResponse as _;
const _: () = { fn check(it: &raft_sdk::pb::FoundResponse) { let raft_sdk::pb::FoundResponse {  } = it; } };
const _: () = { fn check(it: raft_sdk::pb::FoundResponse) { let _: raft_api::pb::FoundResponse = it; } };
use raft_sdk::pb::GetConfigurationRequest as _;
const _: () = { fn check(it: &raft_sdk::pb::GetConfigurationRequest) { let raft_sdk::pb::GetConfigurationRequest {  } = it; } };
const _: () = { fn check(it: raft_sdk::pb::GetConfigurationRequest) { let _: raft_api::pb::GetConfigurationRequest = it; } };
use raft_sdk::pb::GetConfigurationResponse as _;
const _: () = { fn check(it: &raft_sdk::pb::GetConfigurationResponse) { let raft_sdk::pb::GetConfigurationResponse { cluster: f0, members: f1, joint: f2, leader_id: f3, term: f4, node_id: f5, removed: f6 } = it; let _: *const std::string::String = &raw const *f0; let _: *const std::vec::Vec<raft_sdk::pb::Member> = &raw const *f1; let _: *const bool = &raw const *f2; let _: *const u64 = &raw const *f3; let _: *const u64 = &raw const *f4; let _: *const u64 = &raw const *f5; let _: *const bool = &raw const *f6; } };
const _: () = { fn check(it: raft_sdk::pb::GetConfigurationResponse) { let _: raft_api::pb::GetConfigurationResponse = it; } };
use raft_sdk::pb::GetDigestRequest as _;
const _: () = { fn check(it: &raft_sdk::pb::GetDigestRequest) { let raft_sdk::pb::GetDigestRequest {  } = it; } };
const _: () = { fn check(it: raft_sdk::pb::GetDigestRequest) { let _: raft_api::pb::GetDigestRequest = it; } };
use raft_sdk::pb::GetDigestResponse as _;
const _: () = { fn check(it: &raft_sdk::pb::GetDigestResponse) { let raft_sdk::pb::GetDigestResponse { applied_index: f0, state_hash: f1, digest: f2 } = it; let _: *const u64 = &raw const *f0; let _: *const u64 = &raw const *f1; let _: *const std::option::Option<u64> = &raw const *f2; } };
const _: () = { fn check(it: raft_sdk::pb::GetDigestResponse) { let _: raft_api::pb::GetDigestResponse = it; } };
use raft_sdk::pb::GetIdentityRequest as _;
const _: () = { fn check(it: &raft_sdk::pb::GetIdentityRequest) { let raft_sdk::pb::GetIdentityRequest {  } = it; } };
const _: () = { fn check(it: raft_sdk::pb::GetIdentityRequest) { let _: raft_api::pb::GetIdentityRequest = it; } };
use raft_sdk::pb::GetIdentityResponse as _;
const _: () = { fn check(it: &raft_sdk::pb::GetIdentityResponse) { let raft_sdk::pb::GetIdentityResponse { cluster: f0, cluster_id: f1, node_id: f2, incarnation: f3, process: f4, level: f5, level_max: f6, members: f7, clock_ms: f8, unmet_members: f9, runs_on_copy: f10, rules: f11, rules_max: f12, is_open: f13, rights_checksum: f14, reload_error: f15, certificate_days_left: f16 } = it; let _: *const std::string::String = &raw const *f0; let _: *const u64 = &raw const *f1; let _: *const u64 = &raw const *f2; let _: *const u64 = &raw const *f3; let _: *const u64 = &raw const *f4; let _: *const u32 = &raw const *f5; let _: *const u32 = &raw const *f6; let _: *const std::vec::Vec<raft_sdk::pb::Member> = &raw const *f7; let _: *const u64 = &raw const *f8; let _: *const std::vec::Vec<u64> = &raw const *f9; let _: *const bool = &raw const *f10; let _: *const u32 = &raw const *f11; let _: *const u32 = &raw const *f12; let _: *const bool = &raw const *f13; let _: *const std::option::Option<u32> = &raw const *f14; let _: *const std::string::String = &raw const *f15; let _: *const std::option::Option<i64> = &raw const *f16; } };
const _: () = { fn check(it: raft_sdk::pb::GetIdentityResponse) { let _: raft_api::pb::GetIdentityResponse = it; } };
use raft_sdk::pb::GetLeaderRequest as _;
const _: () = { fn check(it: &raft_sdk::pb::GetLeaderRequest) { let raft_sdk::pb::GetLeaderRequest {  } = it; } };
const _: () = { fn check(it: raft_sdk::pb::GetLeaderRequest) { let _: raft_api::pb::GetLeaderRequest = it; } };
use raft_sdk::pb::GetLeaderResponse as _;
const _: () = { fn check(it: &raft_sdk::pb::GetLeaderResponse) { let raft_sdk::pb::GetLeaderResponse { leader_id: f0, leader_addr: f1, term: f2, node_id: f3, removed: f4, member_addrs: f5, cluster: f6 } = it; let _: *const u64 = &raw const *f0; let _: *const std::string::String = &raw const *f1; let _: *const u64 = &raw const *f2; let _: *const u64 = &raw const *f3; let _: *const bool = &raw const *f4; let _: *const std::vec::Vec<std::string::String> = &raw const *f5; let _: *const std::string::String = &raw const *f6; } };
const _: () = { fn check(it: raft_sdk::pb::GetLeaderResponse) { let _: raft_api::pb::GetLeaderResponse = it; } };
use raft_sdk::pb::GetMemoryRequest as _;
const _: () = { fn check(it: &raft_sdk::pb::GetMemoryRequest) { let raft_sdk::pb::GetMemoryRequest {  } = it; } };
const _: () = { fn check(it: raft_sdk::pb::GetMemoryRequest) { let _: raft_api::pb::GetMemoryRequest = it; } };
use raft_sdk::pb::GetMemoryResponse as _;
const _: () = { fn check(it: &raft_sdk::pb::GetMemoryResponse) { let raft_sdk::pb::GetMemoryResponse { process_bytes: f0, state_bytes: f1, log_bytes: f2, snapshot_bytes: f3, request_bytes: f4, budget_bytes: f5, data_bytes: f6, quota_bytes: f7, snapshot_needs_space: f8 } = it; let _: *const u64 = &raw const *f0; let _: *const u64 = &raw const *f1; let _: *const u64 = &raw const *f2; let _: *const u64 = &raw const *f3; let _: *const u64 = &raw const *f4; let _: *const u64 = &raw const *f5; let _: *const u64 = &raw const *f6; let _: *const u64 = &raw const *f7; let _: *const bool = &raw const *f8; } };
const _: () = { fn check(it: raft_sdk::pb::GetMemoryResponse) { let _: raft_api::pb::GetMemoryResponse = it; } };
use raft_sdk::pb::GetRequest as _;
const _: () = { fn check(it: &raft_sdk::pb::GetRequest) { let raft_sdk::pb::GetRequest { key: f0, consistency: f1 } = it; let _: *const raft_sdk::Bytes = &raw const *f0; let _: *const i32 = &raw const *f1; } };
const _: () = { fn check(it: raft_sdk::pb::GetRequest) { let _: raft_api::pb::GetRequest = it; } };
use raft_sdk::pb::GetResponse as _;
const _: () = { fn check(it: &raft_sdk::pb::GetResponse) { let raft_sdk::pb::GetResponse { header: f0, value: f1 } = it; let _: *const std::option::Option<raft_sdk::pb::Header> = &raw const *f0; let _: *const std::option::Option<raft_sdk::Bytes> = &raw const *f1; } };
const _: () = { fn check(it: raft_sdk::pb::GetResponse) { let _: raft_api::pb::GetResponse = it; } };
use raft_sdk::pb::GetStopNoticeRequest as _;
const _: () = { fn check(it: &raft_sdk::pb::GetStopNoticeRequest) { let raft_sdk::pb::GetStopNoticeRequest {  } = it; } };
const _: () = { fn check(it: raft_sdk::pb::GetStopNoticeRequest) { let _: raft_api::pb::GetStopNoticeRequest = it; } };
use raft_sdk::pb::GetStopNoticeResponse as _;
const _: () = { fn check(it: &raft_sdk::pb::GetStopNoticeResponse) { let raft_sdk::pb::GetStopNoticeResponse { is_announced: f0 } = it; let _: *const bool = &raw const *f0; } };
const _: () = { fn check(it: raft_sdk::pb::GetStopNoticeResponse) { let _: raft_api::pb::GetStopNoticeResponse = it; } };
use raft_sdk::pb::Header as _;
const _: () = { fn check(it: &raft_sdk::pb::Header) { let raft_sdk::pb::Header { success: f0, refusal: f1, message: f2, leader_id: f3, leader_addr: f4, term: f5, index: f6, node_id: f7, members_as_of: f8 } = it; let _: *const bool = &raw const *f0; let _: *const i32 = &raw const *f1; let _: *const std::string::String = &raw const *f2; let _: *const u64 = &raw const *f3; let _: *const std::string::String = &raw const *f4; let _: *const u64 = &raw const *f5; let _: *const u64 = &raw const *f6; let _: *const u64 = &raw const *f7; let _: *const u64 = &raw const *f8; } };
const _: () = { fn check(it: raft_sdk::pb::Header) { let _: raft_api::pb::Header = it; } };
use raft_sdk::pb::Heartbeat as _;
const _: () = { fn check(it: &raft_sdk::pb::Heartbeat) { let raft_sdk::pb::Heartbeat { round: f0, commit: f1, met: f2 } = it; let _: *const u64 = &raw const *f0; let _: *const u64 = &raw const *f1; let _: *const std::vec::Vec<raft_sdk::pb::Acquaintance> = &raw const *f2; } };
const _: () = { fn check(it: raft_sdk::pb::Heartbeat) { let _: raft_api::pb::Heartbeat = it; } };
use raft_sdk::pb::HeartbeatReply as _;
const _: () = { fn check(it: &raft_sdk::pb::HeartbeatReply) { let raft_sdk::pb::HeartbeatReply { round: f0, received: f1, matched: f2, slow: f3, founder: f4 } = it; let _: *const u64 = &raw const *f0; let _: *const u64 = &raw const *f1; let _: *const u64 = &raw const *f2; let _: *const bool = &raw const *f3; let _: *const bool = &raw const *f4; } };
const _: () = { fn check(it: raft_sdk::pb::HeartbeatReply) { let _: raft_api::pb::HeartbeatReply = it; } };
use raft_sdk::pb::KeyValue as _;
const _: () = { fn check(it: &raft_sdk::pb::KeyValue) { let raft_sdk::pb::KeyValue { key: f0, value: f1 } = it; let _: *const raft_sdk::Bytes = &raw const *f0; let _: *const raft_sdk::Bytes = &raw const *f1; } };
const _: () = { fn check(it: raft_sdk::pb::KeyValue) { let _: raft_api::pb::KeyValue = it; } };
use raft_sdk::pb::LogId as _;
const _: () = { fn check(it: &raft_sdk::pb::LogId) { let raft_sdk::pb::LogId { term: f0, index: f1 } = it; let _: *const u64 = &raw const *f0; let _: *const u64 = &raw const *f1; } };
const _: () = { fn check(it: raft_sdk::pb::LogId) { let _: raft_api::pb::LogId = it; } };
use raft_sdk::pb::Member as _;
const _: () = { fn check(it: &raft_sdk::pb::Member) { let raft_sdk::pb::Member { id: f0, peer_addr: f1, client_addr: f2, role: f3, http_addr: f4 } = it; let _: *const u64 = &raw const *f0; let _: *const std::string::String = &raw const *f1; let _: *const std::string::String = &raw const *f2; let _: *const i32 = &raw const *f3; let _: *const std::string::String = &raw const *f4; } };
const _: () = { fn check(it: raft_sdk::pb::Member) { let _: raft_api::pb::Member = it; } };
use raft_sdk::pb::MemberRole as _;
const _: () = { fn check(it: &raft_sdk::pb::MemberRole) { use raft_sdk::pb::MemberRole::{Voter as _, Learner as _, Outgoing as _}; match it {
    raft_sdk::pb::MemberRole::Voter => { }
    raft_sdk::pb::MemberRole::Learner => { }
    raft_sdk::pb::MemberRole::Outgoing => { }
} } };
const _: () = { fn check(it: raft_sdk::pb::MemberRole) { let _: raft_api::pb::MemberRole = it; } };
use raft_sdk::pb::OpenSessionRequest as _;
const _: () = { fn check(it: &raft_sdk::pb::OpenSessionRequest) { let raft_sdk::pb::OpenSessionRequest {  } = it; } };
const _: () = { fn check(it: raft_sdk::pb::OpenSessionRequest) { let _: raft_api::pb::OpenSessionRequest = it; } };
use raft_sdk::pb::OpenSessionResponse as _;
const _: () = { fn check(it: &raft_sdk::pb::OpenSessionResponse) { let raft_sdk::pb::OpenSessionResponse { header: f0, session_id: f1 } = it; let _: *const std::option::Option<raft_sdk::pb::Header> = &raw const *f0; let _: *const u64 = &raw const *f1; } };
const _: () = { fn check(it: raft_sdk::pb::OpenSessionResponse) { let _: raft_api::pb::OpenSessionResponse = it; } };
use raft_sdk::pb::PeerFrame as _;
const _: () = { fn check(it: &raft_sdk::pb::PeerFrame) { let raft_sdk::pb::PeerFrame { cluster: f0, from: f1, to: f2, incarnation: f3, messages: f4, contact: f5 } = it; let _: *const u64 = &raw const *f0; let _: *const u64 = &raw const *f1; let _: *const u64 = &raw const *f2; let _: *const u64 = &raw const *f3; let _: *const std::vec::Vec<raft_sdk::pb::PeerMessage> = &raw const *f4; let _: *const std::option::Option<raft_sdk::pb::Contact> = &raw const *f5; } };
const _: () = { fn check(it: raft_sdk::pb::PeerFrame) { let _: raft_api::pb::PeerFrame = it; } };
use raft_sdk::pb::PeerMessage as _;
const _: () = { fn check(it: &raft_sdk::pb::PeerMessage) { let raft_sdk::pb::PeerMessage { term: f0, body: f1 } = it; let _: *const u64 = &raw const *f0; let _: *const std::option::Option<raft_sdk::pb::peer_message::Body> = &raw const *f1; } };
const _: () = { fn check(it: raft_sdk::pb::PeerMessage) { let _: raft_api::pb::PeerMessage = it; } };
use raft_sdk::pb::PeerNotice as _;
const _: () = { fn check(it: &raft_sdk::pb::PeerNotice) { let raft_sdk::pb::PeerNotice { cluster: f0, node_id: f1, incarnation: f2, refusal: f3 } = it; let _: *const u64 = &raw const *f0; let _: *const u64 = &raw const *f1; let _: *const u64 = &raw const *f2; let _: *const std::string::String = &raw const *f3; } };
const _: () = { fn check(it: raft_sdk::pb::PeerNotice) { let _: raft_api::pb::PeerNotice = it; } };
use raft_sdk::pb::PeerProcess as _;
const _: () = { fn check(it: &raft_sdk::pb::PeerProcess) { let raft_sdk::pb::PeerProcess { process: f0, level: f1, cluster_id: f2, in_use_at: f3, rules: f4 } = it; let _: *const u64 = &raw const *f0; let _: *const u32 = &raw const *f1; let _: *const u64 = &raw const *f2; let _: *const std::string::String = &raw const *f3; let _: *const u32 = &raw const *f4; } };
const _: () = { fn check(it: raft_sdk::pb::PeerProcess) { let _: raft_api::pb::PeerProcess = it; } };
use raft_sdk::pb::PeerStatus as _;
const _: () = { fn check(it: &raft_sdk::pb::PeerStatus) { let raft_sdk::pb::PeerStatus { id: f0, match_index: f1, next_index: f2, state: f3, heard_ms: f4 } = it; let _: *const u64 = &raw const *f0; let _: *const u64 = &raw const *f1; let _: *const u64 = &raw const *f2; let _: *const std::string::String = &raw const *f3; let _: *const u64 = &raw const *f4; } };
const _: () = { fn check(it: raft_sdk::pb::PeerStatus) { let _: raft_api::pb::PeerStatus = it; } };
use raft_sdk::pb::PreVote as _;
const _: () = { fn check(it: &raft_sdk::pb::PreVote) { let raft_sdk::pb::PreVote { last: f0, since: f1, yours: f2 } = it; let _: *const std::option::Option<raft_sdk::pb::LogId> = &raw const *f0; let _: *const std::option::Option<raft_sdk::pb::LogId> = &raw const *f1; let _: *const std::option::Option<raft_sdk::pb::LogId> = &raw const *f2; } };
const _: () = { fn check(it: raft_sdk::pb::PreVote) { let _: raft_api::pb::PreVote = it; } };
use raft_sdk::pb::ProposeRequest as _;
const _: () = { fn check(it: &raft_sdk::pb::ProposeRequest) { let raft_sdk::pb::ProposeRequest { data: f0, session: f1 } = it; let _: *const raft_sdk::Bytes = &raw const *f0; let _: *const std::option::Option<raft_sdk::pb::Session> = &raw const *f1; } };
const _: () = { fn check(it: raft_sdk::pb::ProposeRequest) { let _: raft_api::pb::ProposeRequest = it; } };
use raft_sdk::pb::ProposeResponse as _;
const _: () = { fn check(it: &raft_sdk::pb::ProposeResponse) { let raft_sdk::pb::ProposeResponse { success: f0, leader_id: f1, leader_addr: f2, term: f3, index: f4, result: f5, refusal: f6, message: f7, duplicate: f8, node_id: f9, members_as_of: f10 } = it; let _: *const bool = &raw const *f0; let _: *const u64 = &raw const *f1; let _: *const std::string::String = &raw const *f2; let _: *const u64 = &raw const *f3; let _: *const u64 = &raw const *f4; let _: *const raft_sdk::Bytes = &raw const *f5; let _: *const i32 = &raw const *f6; let _: *const std::string::String = &raw const *f7; let _: *const bool = &raw const *f8; let _: *const u64 = &raw const *f9; let _: *const u64 = &raw const *f10; } };
const _: () = { fn check(it: raft_sdk::pb::ProposeResponse) { let _: raft_api::pb::ProposeResponse = it; } };
use raft_sdk::pb::PutRequest as _;
const _: () = { fn check(it: &raft_sdk::pb::PutRequest) { let raft_sdk::pb::PutRequest { key: f0, value: f1, session: f2 } = it; let _: *const raft_sdk::Bytes = &raw const *f0; let _: *const raft_sdk::Bytes = &raw const *f1; let _: *const std::option::Option<raft_sdk::pb::Session> = &raw const *f2; } };
const _: () = { fn check(it: raft_sdk::pb::PutRequest) { let _: raft_api::pb::PutRequest = it; } };
use raft_sdk::pb::PutResponse as _;
const _: () = { fn check(it: &raft_sdk::pb::PutResponse) { let raft_sdk::pb::PutResponse { header: f0, replaced: f1 } = it; let _: *const std::option::Option<raft_sdk::pb::Header> = &raw const *f0; let _: *const bool = &raw const *f1; } };
const _: () = { fn check(it: raft_sdk::pb::PutResponse) { let _: raft_api::pb::PutResponse = it; } };
use raft_sdk::pb::QueryRequest as _;
const _: () = { fn check(it: &raft_sdk::pb::QueryRequest) { let raft_sdk::pb::QueryRequest { data: f0, consistency: f1 } = it; let _: *const raft_sdk::Bytes = &raw const *f0; let _: *const i32 = &raw const *f1; } };
const _: () = { fn check(it: raft_sdk::pb::QueryRequest) { let _: raft_api::pb::QueryRequest = it; } };
use raft_sdk::pb::QueryResponse as _;
const _: () = { fn check(it: &raft_sdk::pb::QueryResponse) { let raft_sdk::pb::QueryResponse { header: f0, result: f1 } = it; let _: *const std::option::Option<raft_sdk::pb::Header> = &raw const *f0; let _: *const raft_sdk::Bytes = &raw const *f1; } };
const _: () = { fn check(it: raft_sdk::pb::QueryResponse) { let _: raft_api::pb::QueryResponse = it; } };
use raft_sdk::pb::RangeRequest as _;
const _: () = { fn check(it: &raft_sdk::pb::RangeRequest) { let raft_sdk::pb::RangeRequest { start: f0, end: f1, limit: f2, consistency: f3 } = it; let _: *const raft_sdk::Bytes = &raw const *f0; let _: *const raft_sdk::Bytes = &raw const *f1; let _: *const u32 = &raw const *f2; let _: *const i32 = &raw const *f3; } };
const _: () = { fn check(it: raft_sdk::pb::RangeRequest) { let _: raft_api::pb::RangeRequest = it; } };
use raft_sdk::pb::RangeResponse as _;
const _: () = { fn check(it: &raft_sdk::pb::RangeResponse) { let raft_sdk::pb::RangeResponse { header: f0, pairs: f1, more: f2 } = it; let _: *const std::option::Option<raft_sdk::pb::Header> = &raw const *f0; let _: *const std::vec::Vec<raft_sdk::pb::KeyValue> = &raw const *f1; let _: *const bool = &raw const *f2; } };
const _: () = { fn check(it: raft_sdk::pb::RangeResponse) { let _: raft_api::pb::RangeResponse = it; } };
use raft_sdk::pb::ReadId as _;
const _: () = { fn check(it: &raft_sdk::pb::ReadId) { let raft_sdk::pb::ReadId { start: f0, number: f1 } = it; let _: *const u64 = &raw const *f0; let _: *const u64 = &raw const *f1; } };
const _: () = { fn check(it: raft_sdk::pb::ReadId) { let _: raft_api::pb::ReadId = it; } };
use raft_sdk::pb::ReadIndex as _;
const _: () = { fn check(it: &raft_sdk::pb::ReadIndex) { let raft_sdk::pb::ReadIndex { id: f0 } = it; let _: *const std::option::Option<raft_sdk::pb::ReadId> = &raw const *f0; } };
const _: () = { fn check(it: raft_sdk::pb::ReadIndex) { let _: raft_api::pb::ReadIndex = it; } };
use raft_sdk::pb::ReadIndexReply as _;
const _: () = { fn check(it: &raft_sdk::pb::ReadIndexReply) { let raft_sdk::pb::ReadIndexReply { id: f0, index: f1 } = it; let _: *const std::option::Option<raft_sdk::pb::ReadId> = &raw const *f0; let _: *const u64 = &raw const *f1; } };
const _: () = { fn check(it: raft_sdk::pb::ReadIndexReply) { let _: raft_api::pb::ReadIndexReply = it; } };
use raft_sdk::pb::Refusal as _;
const _: () = { fn check(it: &raft_sdk::pb::Refusal) { use raft_sdk::pb::Refusal::{None as _, NotLeader as _, Overloaded as _, OutcomeUnknown as _, SessionUnknown as _, SessionStale as _, TooLarge as _, Invalid as _, Stopping as _, DiskFull as _, Transferring as _, MembershipSenseless as _, MembershipTooEarly as _, MembershipInProgress as _, MembershipChanged as _, MembershipUnreachable as _, MembershipBehind as _, Transfer as _, MembershipTooMany as _, Removed as _}; match it {
    raft_sdk::pb::Refusal::None => { }
    raft_sdk::pb::Refusal::NotLeader => { }
    raft_sdk::pb::Refusal::Overloaded => { }
    raft_sdk::pb::Refusal::OutcomeUnknown => { }
    raft_sdk::pb::Refusal::SessionUnknown => { }
    raft_sdk::pb::Refusal::SessionStale => { }
    raft_sdk::pb::Refusal::TooLarge => { }
    raft_sdk::pb::Refusal::Invalid => { }
    raft_sdk::pb::Refusal::Stopping => { }
    raft_sdk::pb::Refusal::DiskFull => { }
    raft_sdk::pb::Refusal::Transferring => { }
    raft_sdk::pb::Refusal::MembershipSenseless => { }
    raft_sdk::pb::Refusal::MembershipTooEarly => { }
    raft_sdk::pb::Refusal::MembershipInProgress => { }
    raft_sdk::pb::Refusal::MembershipChanged => { }
    raft_sdk::pb::Refusal::MembershipUnreachable => { }
    raft_sdk::pb::Refusal::MembershipBehind => { }
    raft_sdk::pb::Refusal::Transfer => { }
    raft_sdk::pb::Refusal::MembershipTooMany => { }
    raft_sdk::pb::Refusal::Removed => { }
} } };
const _: () = { fn check(it: raft_sdk::pb::Refusal) { let _: raft_api::pb::Refusal = it; } };
use raft_sdk::pb::Removed as _;
const _: () = { fn check(it: &raft_sdk::pb::Removed) { let raft_sdk::pb::Removed { as_of: f0 } = it; let _: *const std::option::Option<raft_sdk::pb::LogId> = &raw const *f0; } };
const _: () = { fn check(it: raft_sdk::pb::Removed) { let _: raft_api::pb::Removed = it; } };
use raft_sdk::pb::Role as _;
const _: () = { fn check(it: &raft_sdk::pb::Role) { use raft_sdk::pb::Role::{Follower as _, PreCandidate as _, Candidate as _, Leader as _, Learner as _}; match it {
    raft_sdk::pb::Role::Follower => { }
    raft_sdk::pb::Role::PreCandidate => { }
    raft_sdk::pb::Role::Candidate => { }
    raft_sdk::pb::Role::Leader => { }
    raft_sdk::pb::Role::Learner => { }
} } };
const _: () = { fn check(it: raft_sdk::pb::Role) { let _: raft_api::pb::Role = it; } };
use raft_sdk::pb::Session as _;
const _: () = { fn check(it: &raft_sdk::pb::Session) { let raft_sdk::pb::Session { id: f0, sequence: f1, first_outstanding: f2 } = it; let _: *const u64 = &raw const *f0; let _: *const u64 = &raw const *f1; let _: *const u64 = &raw const *f2; } };
const _: () = { fn check(it: raft_sdk::pb::Session) { let _: raft_api::pb::Session = it; } };
use raft_sdk::pb::SetConfigurationRequest as _;
const _: () = { fn check(it: &raft_sdk::pb::SetConfigurationRequest) { let raft_sdk::pb::SetConfigurationRequest { members: f0, expected: f1, force: f2 } = it; let _: *const std::vec::Vec<raft_sdk::pb::Member> = &raw const *f0; let _: *const std::vec::Vec<raft_sdk::pb::Member> = &raw const *f1; let _: *const bool = &raw const *f2; } };
const _: () = { fn check(it: raft_sdk::pb::SetConfigurationRequest) { let _: raft_api::pb::SetConfigurationRequest = it; } };
use raft_sdk::pb::SetConfigurationResponse as _;
const _: () = { fn check(it: &raft_sdk::pb::SetConfigurationResponse) { let raft_sdk::pb::SetConfigurationResponse { header: f0, members: f1, joint: f2 } = it; let _: *const std::option::Option<raft_sdk::pb::Header> = &raw const *f0; let _: *const std::vec::Vec<raft_sdk::pb::Member> = &raw const *f1; let _: *const bool = &raw const *f2; } };
const _: () = { fn check(it: raft_sdk::pb::SetConfigurationResponse) { let _: raft_api::pb::SetConfigurationResponse = it; } };
use raft_sdk::pb::SetStopNoticeRequest as _;
const _: () = { fn check(it: &raft_sdk::pb::SetStopNoticeRequest) { let raft_sdk::pb::SetStopNoticeRequest { is_announced: f0 } = it; let _: *const bool = &raw const *f0; } };
const _: () = { fn check(it: raft_sdk::pb::SetStopNoticeRequest) { let _: raft_api::pb::SetStopNoticeRequest = it; } };
use raft_sdk::pb::SetStopNoticeResponse as _;
const _: () = { fn check(it: &raft_sdk::pb::SetStopNoticeResponse) { let raft_sdk::pb::SetStopNoticeResponse {  } = it; } };
const _: () = { fn check(it: raft_sdk::pb::SetStopNoticeResponse) { let _: raft_api::pb::SetStopNoticeResponse = it; } };
use raft_sdk::pb::SnapshotChunk as _;
const _: () = { fn check(it: &raft_sdk::pb::SnapshotChunk) { let raft_sdk::pb::SnapshotChunk { meta: f0, offset: f1, data: f2, checksum: f3, met: f4 } = it; let _: *const std::option::Option<raft_sdk::pb::SnapshotMeta> = &raw const *f0; let _: *const u64 = &raw const *f1; let _: *const raft_sdk::Bytes = &raw const *f2; let _: *const u32 = &raw const *f3; let _: *const std::vec::Vec<raft_sdk::pb::Acquaintance> = &raw const *f4; } };
const _: () = { fn check(it: raft_sdk::pb::SnapshotChunk) { let _: raft_api::pb::SnapshotChunk = it; } };
use raft_sdk::pb::SnapshotMeta as _;
const _: () = { fn check(it: &raft_sdk::pb::SnapshotMeta) { let raft_sdk::pb::SnapshotMeta { last: f0, membership: f1, size: f2, checksum: f3 } = it; let _: *const std::option::Option<raft_sdk::pb::LogId> = &raw const *f0; let _: *const raft_sdk::Bytes = &raw const *f1; let _: *const u64 = &raw const *f2; let _: *const u32 = &raw const *f3; } };
const _: () = { fn check(it: raft_sdk::pb::SnapshotMeta) { let _: raft_api::pb::SnapshotMeta = it; } };
use raft_sdk::pb::SnapshotReply as _;
const _: () = { fn check(it: &raft_sdk::pb::SnapshotReply) { let raft_sdk::pb::SnapshotReply { last: f0, next_offset: f1, installed: f2 } = it; let _: *const std::option::Option<raft_sdk::pb::LogId> = &raw const *f0; let _: *const u64 = &raw const *f1; let _: *const bool = &raw const *f2; } };
const _: () = { fn check(it: raft_sdk::pb::SnapshotReply) { let _: raft_api::pb::SnapshotReply = it; } };
use raft_sdk::pb::Stage as _;
const _: () = { fn check(it: &raft_sdk::pb::Stage) { let raft_sdk::pb::Stage { name: f0, count: f1, histogram: f2 } = it; let _: *const std::string::String = &raw const *f0; let _: *const u64 = &raw const *f1; let _: *const raft_sdk::Bytes = &raw const *f2; } };
const _: () = { fn check(it: raft_sdk::pb::Stage) { let _: raft_api::pb::Stage = it; } };
use raft_sdk::pb::StatusRequest as _;
const _: () = { fn check(it: &raft_sdk::pb::StatusRequest) { let raft_sdk::pb::StatusRequest { stages: f0 } = it; let _: *const bool = &raw const *f0; } };
const _: () = { fn check(it: raft_sdk::pb::StatusRequest) { let _: raft_api::pb::StatusRequest = it; } };
use raft_sdk::pb::StatusResponse as _;
const _: () = { fn check(it: &raft_sdk::pb::StatusResponse) { let raft_sdk::pb::StatusResponse { node_id: f0, cluster: f1, role: f2, term: f3, leader_id: f4, leader_addr: f5, first_index: f6, last_index: f7, durable_index: f8, commit_index: f9, applied_index: f10, snapshot_index: f11, state_hash: f12, peers: f13, sessions: f14, duplicates: f15, pid: f16, uptime_ms: f17, version: f18, debug_build: f19, incarnation: f20, data_dir: f21, entries_persisted: f22, syncs: f23, keys: f24, campaigns_timeout: f25, campaigns_leader_lost: f26, campaigns_transfer: f27, messages_dropped: f28, removed: f29, disk_slow: f30, snapshot_bytes_received: f31, disk_space: f32, stages: f33 } = it; let _: *const u64 = &raw const *f0; let _: *const std::string::String = &raw const *f1; let _: *const i32 = &raw const *f2; let _: *const u64 = &raw const *f3; let _: *const u64 = &raw const *f4; let _: *const std::string::String = &raw const *f5; let _: *const u64 = &raw const *f6; let _: *const u64 = &raw const *f7; let _: *const u64 = &raw const *f8; let _: *const u64 = &raw const *f9; let _: *const u64 = &raw const *f10; let _: *const u64 = &raw const *f11; let _: *const u64 = &raw const *f12; let _: *const std::vec::Vec<raft_sdk::pb::PeerStatus> = &raw const *f13; let _: *const u64 = &raw const *f14; let _: *const u64 = &raw const *f15; let _: *const u64 = &raw const *f16; let _: *const u64 = &raw const *f17; let _: *const std::string::String = &raw const *f18; let _: *const bool = &raw const *f19; let _: *const u64 = &raw const *f20; let _: *const std::string::String = &raw const *f21; let _: *const u64 = &raw const *f22; let _: *const u64 = &raw const *f23; let _: *const u64 = &raw const *f24; let _: *const u64 = &raw const *f25; let _: *const u64 = &raw const *f26; let _: *const u64 = &raw const *f27; let _: *const u64 = &raw const *f28; let _: *const bool = &raw const *f29; let _: *const bool = &raw const *f30; let _: *const u64 = &raw const *f31; let _: *const i32 = &raw const *f32; let _: *const std::vec::Vec<raft_sdk::pb::Stage> = &raw const *f33; } };
const _: () = { fn check(it: raft_sdk::pb::StatusResponse) { let _: raft_api::pb::StatusResponse = it; } };
use raft_sdk::pb::Stranger as _;
const _: () = { fn check(it: &raft_sdk::pb::Stranger) { let raft_sdk::pb::Stranger { known: f0 } = it; let _: *const u64 = &raw const *f0; } };
const _: () = { fn check(it: raft_sdk::pb::Stranger) { let _: raft_api::pb::Stranger = it; } };
use raft_sdk::pb::TimeoutNow as _;
const _: () = { fn check(it: &raft_sdk::pb::TimeoutNow) { let raft_sdk::pb::TimeoutNow {  } = it; } };
const _: () = { fn check(it: raft_sdk::pb::TimeoutNow) { let _: raft_api::pb::TimeoutNow = it; } };
use raft_sdk::pb::TransferLeadershipRequest as _;
const _: () = { fn check(it: &raft_sdk::pb::TransferLeadershipRequest) { let raft_sdk::pb::TransferLeadershipRequest { to: f0 } = it; let _: *const u64 = &raw const *f0; } };
const _: () = { fn check(it: raft_sdk::pb::TransferLeadershipRequest) { let _: raft_api::pb::TransferLeadershipRequest = it; } };
use raft_sdk::pb::TransferLeadershipResponse as _;
const _: () = { fn check(it: &raft_sdk::pb::TransferLeadershipResponse) { let raft_sdk::pb::TransferLeadershipResponse { header: f0 } = it; let _: *const std::option::Option<raft_sdk::pb::Header> = &raw const *f0; } };
const _: () = { fn check(it: raft_sdk::pb::TransferLeadershipResponse) { let _: raft_api::pb::TransferLeadershipResponse = it; } };
use raft_sdk::pb::UpgradeRequest as _;
const _: () = { fn check(it: &raft_sdk::pb::UpgradeRequest) { let raft_sdk::pb::UpgradeRequest {  } = it; } };
const _: () = { fn check(it: raft_sdk::pb::UpgradeRequest) { let _: raft_api::pb::UpgradeRequest = it; } };
use raft_sdk::pb::UpgradeResponse as _;
const _: () = { fn check(it: &raft_sdk::pb::UpgradeResponse) { let raft_sdk::pb::UpgradeResponse { header: f0, level: f1, level_before: f2, rules: f3, rules_before: f4 } = it; let _: *const std::option::Option<raft_sdk::pb::Header> = &raw const *f0; let _: *const u32 = &raw const *f1; let _: *const u32 = &raw const *f2; let _: *const u32 = &raw const *f3; let _: *const u32 = &raw const *f4; } };
const _: () = { fn check(it: raft_sdk::pb::UpgradeResponse) { let _: raft_api::pb::UpgradeResponse = it; } };
use raft_sdk::pb::Vote as _;
const _: () = { fn check(it: &raft_sdk::pb::Vote) { let raft_sdk::pb::Vote { last: f0, handed_over: f1, since: f2, yours: f3 } = it; let _: *const std::option::Option<raft_sdk::pb::LogId> = &raw const *f0; let _: *const bool = &raw const *f1; let _: *const std::option::Option<raft_sdk::pb::LogId> = &raw const *f2; let _: *const std::option::Option<raft_sdk::pb::LogId> = &raw const *f3; } };
const _: () = { fn check(it: raft_sdk::pb::Vote) { let _: raft_api::pb::Vote = it; } };
use raft_sdk::pb::VoteReply as _;
const _: () = { fn check(it: &raft_sdk::pb::VoteReply) { let raft_sdk::pb::VoteReply { granted: f0, asked: f1 } = it; let _: *const bool = &raw const *f0; let _: *const u64 = &raw const *f1; } };
const _: () = { fn check(it: raft_sdk::pb::VoteReply) { let _: raft_api::pb::VoteReply = it; } };
use raft_sdk::pb::cluster_rpc_client as _;
use raft_sdk::pb::cluster_rpc_client::ClusterRpcClient as _;
const _: () = { fn check<T>(it: &raft_sdk::pb::cluster_rpc_client::ClusterRpcClient<T>) { let raft_sdk::pb::cluster_rpc_client::ClusterRpcClient { .. } = it; } };
const _: () = { fn check<T>(it: raft_sdk::pb::cluster_rpc_client::ClusterRpcClient<T>) { let _: raft_api::pb::cluster_rpc_client::ClusterRpcClient<T> = it; } };
use raft_sdk::pb::cluster_rpc_server as _;
use raft_sdk::pb::cluster_rpc_server::ClusterRpc as _;
use raft_sdk::pb::cluster_rpc_server::ClusterRpcServer as _;
const _: () = { fn check<T>(it: &raft_sdk::pb::cluster_rpc_server::ClusterRpcServer<T>) { let raft_sdk::pb::cluster_rpc_server::ClusterRpcServer { .. } = it; } };
const _: () = { fn check<T>(it: raft_sdk::pb::cluster_rpc_server::ClusterRpcServer<T>) { let _: raft_api::pb::cluster_rpc_server::ClusterRpcServer<T> = it; } };
use raft_sdk::pb::cluster_rpc_server::SERVICE_NAME as _;
const _: () = { fn check() { let _: &str = raft_sdk::pb::cluster_rpc_server::SERVICE_NAME; } };
use raft_sdk::pb::etcd as _;
use raft_sdk::pb::etcd::Compare as _;
const _: () = { fn check(it: &raft_sdk::pb::etcd::Compare) { let raft_sdk::pb::etcd::Compare { result: f0, target: f1, key: f2, target_union: f3 } = it; let _: *const i32 = &raw const *f0; let _: *const i32 = &raw const *f1; let _: *const raft_sdk::Bytes = &raw const *f2; let _: *const std::option::Option<raft_sdk::pb::etcd::compare::TargetUnion> = &raw const *f3; } };
const _: () = { fn check(it: raft_sdk::pb::etcd::Compare) { let _: raft_api::pb::etcd::Compare = it; } };
use raft_sdk::pb::etcd::HashKvRequest as _;
const _: () = { fn check(it: &raft_sdk::pb::etcd::HashKvRequest) { let raft_sdk::pb::etcd::HashKvRequest { revision: f0 } = it; let _: *const i64 = &raw const *f0; } };
const _: () = { fn check(it: raft_sdk::pb::etcd::HashKvRequest) { let _: raft_api::pb::etcd::HashKvRequest = it; } };
use raft_sdk::pb::etcd::HashKvResponse as _;
const _: () = { fn check(it: &raft_sdk::pb::etcd::HashKvResponse) { let raft_sdk::pb::etcd::HashKvResponse { header: f0, hash: f1, compact_revision: f2 } = it; let _: *const std::option::Option<raft_sdk::pb::etcd::ResponseHeader> = &raw const *f0; let _: *const u32 = &raw const *f1; let _: *const i64 = &raw const *f2; } };
const _: () = { fn check(it: raft_sdk::pb::etcd::HashKvResponse) { let _: raft_api::pb::etcd::HashKvResponse = it; } };
use raft_sdk::pb::etcd::KeyValue as _;
const _: () = { fn check(it: &raft_sdk::pb::etcd::KeyValue) { let raft_sdk::pb::etcd::KeyValue { key: f0, value: f1 } = it; let _: *const raft_sdk::Bytes = &raw const *f0; let _: *const raft_sdk::Bytes = &raw const *f1; } };
const _: () = { fn check(it: raft_sdk::pb::etcd::KeyValue) { let _: raft_api::pb::etcd::KeyValue = it; } };
use raft_sdk::pb::etcd::Member as _;
const _: () = { fn check(it: &raft_sdk::pb::etcd::Member) { let raft_sdk::pb::etcd::Member { id: f0, name: f1 } = it; let _: *const u64 = &raw const *f0; let _: *const std::string::String = &raw const *f1; } };
const _: () = { fn check(it: raft_sdk::pb::etcd::Member) { let _: raft_api::pb::etcd::Member = it; } };
use raft_sdk::pb::etcd::MemberListRequest as _;
const _: () = { fn check(it: &raft_sdk::pb::etcd::MemberListRequest) { let raft_sdk::pb::etcd::MemberListRequest {  } = it; } };
const _: () = { fn check(it: raft_sdk::pb::etcd::MemberListRequest) { let _: raft_api::pb::etcd::MemberListRequest = it; } };
use raft_sdk::pb::etcd::MemberListResponse as _;
const _: () = { fn check(it: &raft_sdk::pb::etcd::MemberListResponse) { let raft_sdk::pb::etcd::MemberListResponse { members: f0 } = it; let _: *const std::vec::Vec<raft_sdk::pb::etcd::Member> = &raw const *f0; } };
const _: () = { fn check(it: raft_sdk::pb::etcd::MemberListResponse) { let _: raft_api::pb::etcd::MemberListResponse = it; } };
use raft_sdk::pb::etcd::PutRequest as _;
const _: () = { fn check(it: &raft_sdk::pb::etcd::PutRequest) { let raft_sdk::pb::etcd::PutRequest { key: f0, value: f1 } = it; let _: *const raft_sdk::Bytes = &raw const *f0; let _: *const raft_sdk::Bytes = &raw const *f1; } };
const _: () = { fn check(it: raft_sdk::pb::etcd::PutRequest) { let _: raft_api::pb::etcd::PutRequest = it; } };
use raft_sdk::pb::etcd::PutResponse as _;
const _: () = { fn check(it: &raft_sdk::pb::etcd::PutResponse) { let raft_sdk::pb::etcd::PutResponse { header: f0 } = it; let _: *const std::option::Option<raft_sdk::pb::etcd::ResponseHeader> = &raw const *f0; } };
const _: () = { fn check(it: raft_sdk::pb::etcd::PutResponse) { let _: raft_api::pb::etcd::PutResponse = it; } };
use raft_sdk::pb::etcd::RangeRequest as _;
const _: () = { fn check(it: &raft_sdk::pb::etcd::RangeRequest) { let raft_sdk::pb::etcd::RangeRequest { key: f0, serializable: f1 } = it; let _: *const raft_sdk::Bytes = &raw const *f0; let _: *const bool = &raw const *f1; } };
const _: () = { fn check(it: raft_sdk::pb::etcd::RangeRequest) { let _: raft_api::pb::etcd::RangeRequest = it; } };
use raft_sdk::pb::etcd::RangeResponse as _;
const _: () = { fn check(it: &raft_sdk::pb::etcd::RangeResponse) { let raft_sdk::pb::etcd::RangeResponse { header: f0, kvs: f1 } = it; let _: *const std::option::Option<raft_sdk::pb::etcd::ResponseHeader> = &raw const *f0; let _: *const std::vec::Vec<raft_sdk::pb::etcd::KeyValue> = &raw const *f1; } };
const _: () = { fn check(it: raft_sdk::pb::etcd::RangeResponse) { let _: raft_api::pb::etcd::RangeResponse = it; } };
use raft_sdk::pb::etcd::RequestOp as _;
const _: () = { fn check(it: &raft_sdk::pb::etcd::RequestOp) { let raft_sdk::pb::etcd::RequestOp { request: f0 } = it; let _: *const std::option::Option<raft_sdk::pb::etcd::request_op::Request> = &raw const *f0; } };
const _: () = { fn check(it: raft_sdk::pb::etcd::RequestOp) { let _: raft_api::pb::etcd::RequestOp = it; } };
use raft_sdk::pb::etcd::ResponseHeader as _;
const _: () = { fn check(it: &raft_sdk::pb::etcd::ResponseHeader) { let raft_sdk::pb::etcd::ResponseHeader { cluster_id: f0, member_id: f1, revision: f2, raft_term: f3 } = it; let _: *const u64 = &raw const *f0; let _: *const u64 = &raw const *f1; let _: *const i64 = &raw const *f2; let _: *const u64 = &raw const *f3; } };
const _: () = { fn check(it: raft_sdk::pb::etcd::ResponseHeader) { let _: raft_api::pb::etcd::ResponseHeader = it; } };
use raft_sdk::pb::etcd::ResponseOp as _;
const _: () = { fn check(it: &raft_sdk::pb::etcd::ResponseOp) { let raft_sdk::pb::etcd::ResponseOp { response: f0 } = it; let _: *const std::option::Option<raft_sdk::pb::etcd::response_op::Response> = &raw const *f0; } };
const _: () = { fn check(it: raft_sdk::pb::etcd::ResponseOp) { let _: raft_api::pb::etcd::ResponseOp = it; } };
use raft_sdk::pb::etcd::StatusRequest as _;
const _: () = { fn check(it: &raft_sdk::pb::etcd::StatusRequest) { let raft_sdk::pb::etcd::StatusRequest {  } = it; } };
const _: () = { fn check(it: raft_sdk::pb::etcd::StatusRequest) { let _: raft_api::pb::etcd::StatusRequest = it; } };
use raft_sdk::pb::etcd::StatusResponse as _;
const _: () = { fn check(it: &raft_sdk::pb::etcd::StatusResponse) { let raft_sdk::pb::etcd::StatusResponse { header: f0, version: f1, leader: f2, raft_index: f3, raft_term: f4, raft_applied_index: f5 } = it; let _: *const std::option::Option<raft_sdk::pb::etcd::ResponseHeader> = &raw const *f0; let _: *const std::string::String = &raw const *f1; let _: *const u64 = &raw const *f2; let _: *const u64 = &raw const *f3; let _: *const u64 = &raw const *f4; let _: *const u64 = &raw const *f5; } };
const _: () = { fn check(it: raft_sdk::pb::etcd::StatusResponse) { let _: raft_api::pb::etcd::StatusResponse = it; } };
use raft_sdk::pb::etcd::TxnRequest as _;
const _: () = { fn check(it: &raft_sdk::pb::etcd::TxnRequest) { let raft_sdk::pb::etcd::TxnRequest { compare: f0, success: f1, failure: f2 } = it; let _: *const std::vec::Vec<raft_sdk::pb::etcd::Compare> = &raw const *f0; let _: *const std::vec::Vec<raft_sdk::pb::etcd::RequestOp> = &raw const *f1; let _: *const std::vec::Vec<raft_sdk::pb::etcd::RequestOp> = &raw const *f2; } };
const _: () = { fn check(it: raft_sdk::pb::etcd::TxnRequest) { let _: raft_api::pb::etcd::TxnRequest = it; } };
use raft_sdk::pb::etcd::TxnResponse as _;
const _: () = { fn check(it: &raft_sdk::pb::etcd::TxnResponse) { let raft_sdk::pb::etcd::TxnResponse { header: f0, succeeded: f1, responses: f2 } = it; let _: *const std::option::Option<raft_sdk::pb::etcd::ResponseHeader> = &raw const *f0; let _: *const bool = &raw const *f1; let _: *const std::vec::Vec<raft_sdk::pb::etcd::ResponseOp> = &raw const *f2; } };
const _: () = { fn check(it: raft_sdk::pb::etcd::TxnResponse) { let _: raft_api::pb::etcd::TxnResponse = it; } };
use raft_sdk::pb::etcd::cluster_client as _;
use raft_sdk::pb::etcd::cluster_client::ClusterClient as _;
const _: () = { fn check<T>(it: &raft_sdk::pb::etcd::cluster_client::ClusterClient<T>) { let raft_sdk::pb::etcd::cluster_client::ClusterClient { .. } = it; } };
const _: () = { fn check<T>(it: raft_sdk::pb::etcd::cluster_client::ClusterClient<T>) { let _: raft_api::pb::etcd::cluster_client::ClusterClient<T> = it; } };
use raft_sdk::pb::etcd::cluster_server as _;
use raft_sdk::pb::etcd::cluster_server::Cluster as _;
use raft_sdk::pb::etcd::cluster_server::ClusterServer as _;
const _: () = { fn check<T>(it: &raft_sdk::pb::etcd::cluster_server::ClusterServer<T>) { let raft_sdk::pb::etcd::cluster_server::ClusterServer { .. } = it; } };
const _: () = { fn check<T>(it: raft_sdk::pb::etcd::cluster_server::ClusterServer<T>) { let _: raft_api::pb::etcd::cluster_server::ClusterServer<T> = it; } };
use raft_sdk::pb::etcd::cluster_server::SERVICE_NAME as _;
const _: () = { fn check() { let _: &str = raft_sdk::pb::etcd::cluster_server::SERVICE_NAME; } };
use raft_sdk::pb::etcd::compare as _;
use raft_sdk::pb::etcd::compare::CompareResult as _;
const _: () = { fn check(it: &raft_sdk::pb::etcd::compare::CompareResult) { use raft_sdk::pb::etcd::compare::CompareResult::{Equal as _, Greater as _, Less as _, NotEqual as _}; match it {
    raft_sdk::pb::etcd::compare::CompareResult::Equal => { }
    raft_sdk::pb::etcd::compare::CompareResult::Greater => { }
    raft_sdk::pb::etcd::compare::CompareResult::Less => { }
    raft_sdk::pb::etcd::compare::CompareResult::NotEqual => { }
} } };
const _: () = { fn check(it: raft_sdk::pb::etcd::compare::CompareResult) { let _: raft_api::pb::etcd::compare::CompareResult = it; } };
use raft_sdk::pb::etcd::compare::CompareTarget as _;
const _: () = { fn check(it: &raft_sdk::pb::etcd::compare::CompareTarget) { use raft_sdk::pb::etcd::compare::CompareTarget::{Version as _, Create as _, Mod as _, Value as _}; match it {
    raft_sdk::pb::etcd::compare::CompareTarget::Version => { }
    raft_sdk::pb::etcd::compare::CompareTarget::Create => { }
    raft_sdk::pb::etcd::compare::CompareTarget::Mod => { }
    raft_sdk::pb::etcd::compare::CompareTarget::Value => { }
} } };
const _: () = { fn check(it: raft_sdk::pb::etcd::compare::CompareTarget) { let _: raft_api::pb::etcd::compare::CompareTarget = it; } };
use raft_sdk::pb::etcd::compare::TargetUnion as _;
const _: () = { fn check(it: &raft_sdk::pb::etcd::compare::TargetUnion) { use raft_sdk::pb::etcd::compare::TargetUnion::{Version as _, Value as _}; match it {
    raft_sdk::pb::etcd::compare::TargetUnion::Version(f0) => { let _: *const i64 = &raw const *f0; }
    raft_sdk::pb::etcd::compare::TargetUnion::Value(f0) => { let _: *const raft_sdk::Bytes = &raw const *f0; }
} } };
const _: () = { fn check(it: raft_sdk::pb::etcd::compare::TargetUnion) { let _: raft_api::pb::etcd::compare::TargetUnion = it; } };
use raft_sdk::pb::etcd::kv_client as _;
use raft_sdk::pb::etcd::kv_client::KvClient as _;
const _: () = { fn check<T>(it: &raft_sdk::pb::etcd::kv_client::KvClient<T>) { let raft_sdk::pb::etcd::kv_client::KvClient { .. } = it; } };
const _: () = { fn check<T>(it: raft_sdk::pb::etcd::kv_client::KvClient<T>) { let _: raft_api::pb::etcd::kv_client::KvClient<T> = it; } };
use raft_sdk::pb::etcd::kv_server as _;
use raft_sdk::pb::etcd::kv_server::Kv as _;
use raft_sdk::pb::etcd::kv_server::KvServer as _;
const _: () = { fn check<T>(it: &raft_sdk::pb::etcd::kv_server::KvServer<T>) { let raft_sdk::pb::etcd::kv_server::KvServer { .. } = it; } };
const _: () = { fn check<T>(it: raft_sdk::pb::etcd::kv_server::KvServer<T>) { let _: raft_api::pb::etcd::kv_server::KvServer<T> = it; } };
use raft_sdk::pb::etcd::kv_server::SERVICE_NAME as _;
const _: () = { fn check() { let _: &str = raft_sdk::pb::etcd::kv_server::SERVICE_NAME; } };
use raft_sdk::pb::etcd::maintenance_client as _;
use raft_sdk::pb::etcd::maintenance_client::MaintenanceClient as _;
const _: () = { fn check<T>(it: &raft_sdk::pb::etcd::maintenance_client::MaintenanceClient<T>) { let raft_sdk::pb::etcd::maintenance_client::MaintenanceClient { .. } = it; } };
const _: () = { fn check<T>(it: raft_sdk::pb::etcd::maintenance_client::MaintenanceClient<T>) { let _: raft_api::pb::etcd::maintenance_client::MaintenanceClient<T> = it; } };
use raft_sdk::pb::etcd::maintenance_server as _;
use raft_sdk::pb::etcd::maintenance_server::Maintenance as _;
use raft_sdk::pb::etcd::maintenance_server::MaintenanceServer as _;
const _: () = { fn check<T>(it: &raft_sdk::pb::etcd::maintenance_server::MaintenanceServer<T>) { let raft_sdk::pb::etcd::maintenance_server::MaintenanceServer { .. } = it; } };
const _: () = { fn check<T>(it: raft_sdk::pb::etcd::maintenance_server::MaintenanceServer<T>) { let _: raft_api::pb::etcd::maintenance_server::MaintenanceServer<T> = it; } };
use raft_sdk::pb::etcd::maintenance_server::SERVICE_NAME as _;
const _: () = { fn check() { let _: &str = raft_sdk::pb::etcd::maintenance_server::SERVICE_NAME; } };
use raft_sdk::pb::etcd::request_op as _;
use raft_sdk::pb::etcd::request_op::Request as _;
const _: () = { fn check(it: &raft_sdk::pb::etcd::request_op::Request) { use raft_sdk::pb::etcd::request_op::Request::{RequestRange as _, RequestPut as _}; match it {
    raft_sdk::pb::etcd::request_op::Request::RequestRange(f0) => { let _: *const raft_sdk::pb::etcd::RangeRequest = &raw const *f0; }
    raft_sdk::pb::etcd::request_op::Request::RequestPut(f0) => { let _: *const raft_sdk::pb::etcd::PutRequest = &raw const *f0; }
} } };
const _: () = { fn check(it: raft_sdk::pb::etcd::request_op::Request) { let _: raft_api::pb::etcd::request_op::Request = it; } };
use raft_sdk::pb::etcd::response_op as _;
use raft_sdk::pb::etcd::response_op::Response as _;
const _: () = { fn check(it: &raft_sdk::pb::etcd::response_op::Response) { use raft_sdk::pb::etcd::response_op::Response::{ResponseRange as _, ResponsePut as _}; match it {
    raft_sdk::pb::etcd::response_op::Response::ResponseRange(f0) => { let _: *const raft_sdk::pb::etcd::RangeResponse = &raw const *f0; }
    raft_sdk::pb::etcd::response_op::Response::ResponsePut(f0) => { let _: *const raft_sdk::pb::etcd::PutResponse = &raw const *f0; }
} } };
const _: () = { fn check(it: raft_sdk::pb::etcd::response_op::Response) { let _: raft_api::pb::etcd::response_op::Response = it; } };
use raft_sdk::pb::kv_client as _;
use raft_sdk::pb::kv_client::KvClient as _;
const _: () = { fn check<T>(it: &raft_sdk::pb::kv_client::KvClient<T>) { let raft_sdk::pb::kv_client::KvClient { .. } = it; } };
const _: () = { fn check<T>(it: raft_sdk::pb::kv_client::KvClient<T>) { let _: raft_api::pb::kv_client::KvClient<T> = it; } };
use raft_sdk::pb::kv_server as _;
use raft_sdk::pb::kv_server::Kv as _;
use raft_sdk::pb::kv_server::KvServer as _;
const _: () = { fn check<T>(it: &raft_sdk::pb::kv_server::KvServer<T>) { let raft_sdk::pb::kv_server::KvServer { .. } = it; } };
const _: () = { fn check<T>(it: raft_sdk::pb::kv_server::KvServer<T>) { let _: raft_api::pb::kv_server::KvServer<T> = it; } };
use raft_sdk::pb::kv_server::SERVICE_NAME as _;
const _: () = { fn check() { let _: &str = raft_sdk::pb::kv_server::SERVICE_NAME; } };
use raft_sdk::pb::management_rpc_client as _;
use raft_sdk::pb::management_rpc_client::ManagementRpcClient as _;
const _: () = { fn check<T>(it: &raft_sdk::pb::management_rpc_client::ManagementRpcClient<T>) { let raft_sdk::pb::management_rpc_client::ManagementRpcClient { .. } = it; } };
const _: () = { fn check<T>(it: raft_sdk::pb::management_rpc_client::ManagementRpcClient<T>) { let _: raft_api::pb::management_rpc_client::ManagementRpcClient<T> = it; } };
use raft_sdk::pb::management_rpc_server as _;
use raft_sdk::pb::management_rpc_server::ManagementRpc as _;
use raft_sdk::pb::management_rpc_server::ManagementRpcServer as _;
const _: () = { fn check<T>(it: &raft_sdk::pb::management_rpc_server::ManagementRpcServer<T>) { let raft_sdk::pb::management_rpc_server::ManagementRpcServer { .. } = it; } };
const _: () = { fn check<T>(it: raft_sdk::pb::management_rpc_server::ManagementRpcServer<T>) { let _: raft_api::pb::management_rpc_server::ManagementRpcServer<T> = it; } };
use raft_sdk::pb::management_rpc_server::SERVICE_NAME as _;
const _: () = { fn check() { let _: &str = raft_sdk::pb::management_rpc_server::SERVICE_NAME; } };
use raft_sdk::pb::peer_message as _;
use raft_sdk::pb::peer_message::Body as _;
const _: () = { fn check(it: &raft_sdk::pb::peer_message::Body) { use raft_sdk::pb::peer_message::Body::{PreVote as _, PreVoteReply as _, Vote as _, VoteReply as _, Append as _, AppendMatched as _, AppendConflict as _, Heartbeat as _, HeartbeatReply as _, SnapshotChunk as _, SnapshotReply as _, Stranger as _, TimeoutNow as _, ReadIndex as _, ReadIndexReply as _, Removed as _}; match it {
    raft_sdk::pb::peer_message::Body::PreVote(f0) => { let _: *const raft_sdk::pb::PreVote = &raw const *f0; }
    raft_sdk::pb::peer_message::Body::PreVoteReply(f0) => { let _: *const raft_sdk::pb::VoteReply = &raw const *f0; }
    raft_sdk::pb::peer_message::Body::Vote(f0) => { let _: *const raft_sdk::pb::Vote = &raw const *f0; }
    raft_sdk::pb::peer_message::Body::VoteReply(f0) => { let _: *const raft_sdk::pb::VoteReply = &raw const *f0; }
    raft_sdk::pb::peer_message::Body::Append(f0) => { let _: *const raft_sdk::pb::Append = &raw const *f0; }
    raft_sdk::pb::peer_message::Body::AppendMatched(f0) => { let _: *const raft_sdk::pb::AppendMatched = &raw const *f0; }
    raft_sdk::pb::peer_message::Body::AppendConflict(f0) => { let _: *const raft_sdk::pb::AppendConflict = &raw const *f0; }
    raft_sdk::pb::peer_message::Body::Heartbeat(f0) => { let _: *const raft_sdk::pb::Heartbeat = &raw const *f0; }
    raft_sdk::pb::peer_message::Body::HeartbeatReply(f0) => { let _: *const raft_sdk::pb::HeartbeatReply = &raw const *f0; }
    raft_sdk::pb::peer_message::Body::SnapshotChunk(f0) => { let _: *const raft_sdk::pb::SnapshotChunk = &raw const *f0; }
    raft_sdk::pb::peer_message::Body::SnapshotReply(f0) => { let _: *const raft_sdk::pb::SnapshotReply = &raw const *f0; }
    raft_sdk::pb::peer_message::Body::Stranger(f0) => { let _: *const raft_sdk::pb::Stranger = &raw const *f0; }
    raft_sdk::pb::peer_message::Body::TimeoutNow(f0) => { let _: *const raft_sdk::pb::TimeoutNow = &raw const *f0; }
    raft_sdk::pb::peer_message::Body::ReadIndex(f0) => { let _: *const raft_sdk::pb::ReadIndex = &raw const *f0; }
    raft_sdk::pb::peer_message::Body::ReadIndexReply(f0) => { let _: *const raft_sdk::pb::ReadIndexReply = &raw const *f0; }
    raft_sdk::pb::peer_message::Body::Removed(f0) => { let _: *const raft_sdk::pb::Removed = &raw const *f0; }
} } };
const _: () = { fn check(it: raft_sdk::pb::peer_message::Body) { let _: raft_api::pb::peer_message::Body = it; } };
use raft_sdk::pb::peer_rpc_client as _;
use raft_sdk::pb::peer_rpc_client::PeerRpcClient as _;
const _: () = { fn check<T>(it: &raft_sdk::pb::peer_rpc_client::PeerRpcClient<T>) { let raft_sdk::pb::peer_rpc_client::PeerRpcClient { .. } = it; } };
const _: () = { fn check<T>(it: raft_sdk::pb::peer_rpc_client::PeerRpcClient<T>) { let _: raft_api::pb::peer_rpc_client::PeerRpcClient<T> = it; } };
use raft_sdk::pb::peer_rpc_server as _;
use raft_sdk::pb::peer_rpc_server::PeerRpc as _;
use raft_sdk::pb::peer_rpc_server::PeerRpcServer as _;
const _: () = { fn check<T>(it: &raft_sdk::pb::peer_rpc_server::PeerRpcServer<T>) { let raft_sdk::pb::peer_rpc_server::PeerRpcServer { .. } = it; } };
const _: () = { fn check<T>(it: raft_sdk::pb::peer_rpc_server::PeerRpcServer<T>) { let _: raft_api::pb::peer_rpc_server::PeerRpcServer<T> = it; } };
use raft_sdk::pb::peer_rpc_server::SERVICE_NAME as _;
const _: () = { fn check() { let _: &str = raft_sdk::pb::peer_rpc_server::SERVICE_NAME; } };

// raft_typed of release fadb1e0
use raft_typed::Typed as _;
const _: () = { struct Outside<T>(T); impl<This: raft_typed::Typed> raft_typed::Typed for Outside<This> where Self: std::clone::Clone + std::default::Default + serde::Serialize + serde::de::DeserializeOwned + std::marker::Send + 'static {
    const NAME: &'static str = This::NAME;
    type Command = This::Command;
    type Reply = This::Reply;
    type Query = This::Query;
    type Answer = This::Answer;
    fn apply(self: &mut Self, _: Self::Command, _: u32) -> Self::Reply { any() }
    fn query(self: &Self, _: Self::Query) -> Self::Answer { any() }
} };
const _: () = { fn check<This: raft_typed::Typed>(a0: &mut This, a1: This::Command, a2: u32) { let _: This::Reply = <This as raft_typed::Typed>::apply(a0, a1, a2); } };
const _: () = { fn check<This: raft_typed::Typed>(a0: &This, a1: This::Query) { let _: This::Answer = <This as raft_typed::Typed>::query(a0, a1); } };
const _: () = { fn check<This: raft_typed::Typed>(a0: &This::Command, a1: u32) { let _: std::result::Result<(), std::string::String> = <This as raft_typed::Typed>::validate(a0, a1); } };
const _: () = { fn check<This: raft_typed::Typed>(a0: &This) { let _: std::option::Option<u64> = <This as raft_typed::Typed>::digest(a0); } };

// raft_client of release fadb1e0
const _: () = { fn check(it: &raft_client::Applied) { let raft_client::Applied { result: f0, receipt: f1 } = it; let _: *const raft_client::Bytes = &raw const *f0; let _: *const raft_client::Receipt = &raw const *f1; } };
const _: () = { fn check(it: raft_client::Applied) { let _: raft_sdk::Applied = it; } };
const _: () = { fn check<'a>(it: raft_client::Attempt<'a>) { let _: raft_sdk::Attempt<'a> = it; } };
const _: () = { fn check(it: raft_client::BackupStream) { let _: raft_sdk::BackupStream = it; } };
use raft_client::Bytes as _;
use raft_client::Call as _;
const _: () = { fn check<'a, T, E>(it: &raft_client::Call<'a, T, E>) { let raft_client::Call { .. } = it; } };
const _: () = { fn check<'a, T, E>(it: raft_client::Call<'a, T, E>) { let _: raft_sdk::Call<'a, T, E> = it; } };
const _: () = { fn check(it: &raft_client::CasOutcome) { use raft_client::CasOutcome::{Swapped as _, Mismatch as _}; match it {
    raft_client::CasOutcome::Swapped => { }
    raft_client::CasOutcome::Mismatch(f0) => { let _: *const std::option::Option<raft_client::Bytes> = &raw const *f0; }
} } };
const _: () = { fn check(it: raft_client::CasOutcome) { let _: raft_sdk::CasOutcome = it; } };
const _: () = { fn check(it: raft_client::CertificateError) { let _: raft_sdk::CertificateError = it; } };
const _: () = { fn check(it: raft_client::ChangeError) { let _: raft_sdk::ChangeError = it; } };
const _: () = { fn check(it: raft_client::Changed) { let _: raft_sdk::Changed = it; } };
const _: () = { fn check(it: raft_client::Client) { let _: raft_sdk::Client = it; } };
const _: () = { fn check(it: raft_client::ClientCertificate) { let _: raft_sdk::ClientCertificate = it; } };
const _: () = { fn check(it: raft_client::ClientError) { let _: raft_sdk::ClientError = it; } };
use raft_client::Condition as _;
const _: () = { fn check(it: &raft_client::Condition) { let raft_client::Condition { .. } = it; } };
const _: () = { fn check(it: raft_client::Condition) { let _: raft_sdk::Condition = it; } };
const _: () = { fn check(it: raft_client::Configuration) { let _: raft_sdk::Configuration = it; } };
const _: () = { fn check(it: raft_client::Consistency) { let _: raft_sdk::Consistency = it; } };
const _: () = { fn check(it: raft_client::Counters) { let _: raft_sdk::Counters = it; } };
const _: () = { fn check(it: raft_client::Difference) { let _: raft_sdk::Difference = it; } };
const _: () = { fn check(it: raft_client::Edit) { let _: raft_sdk::Edit = it; } };
use raft_client::Event as _;
const _: () = { fn check(it: &raft_client::Event) { use raft_client::Event::{Put as _, Delete as _}; match it {
    raft_client::Event::Put(f0) => { let _: *const raft_client::KeyValue = &raw const *f0; }
    raft_client::Event::Delete { key: f0, revision: f1, .. } => { let _: *const raft_client::Bytes = &raw const *f0; let _: *const i64 = &raw const *f1; }
    _ => {}
} } };
const _: () = { fn check(it: raft_client::Event) { let _: raft_sdk::Event = it; } };
const _: () = { fn check(it: raft_client::Failed) { let _: raft_sdk::Failed = it; } };
const _: () = { fn check(it: raft_client::FailedKind) { let _: raft_sdk::FailedKind = it; } };
const _: () = { fn check(it: raft_client::Fault) { let _: raft_sdk::Fault = it; } };
use raft_client::FaultCause as _;
const _: () = { fn check(it: &raft_client::FaultCause) { use raft_client::FaultCause::{OverQuota as _, Denied as _, PeerPort as _, Certificate as _, UntrustedNode as _, OtherName as _, FailedLeader as _, OtherStateMachine as _}; match it {
    raft_client::FaultCause::OverQuota => { }
    raft_client::FaultCause::Denied => { }
    raft_client::FaultCause::PeerPort => { }
    raft_client::FaultCause::Certificate => { }
    raft_client::FaultCause::UntrustedNode => { }
    raft_client::FaultCause::OtherName => { }
    raft_client::FaultCause::FailedLeader => { }
    raft_client::FaultCause::OtherStateMachine => { }
    _ => {}
} } };
const _: () = { fn check(it: raft_client::FaultCause) { let _: raft_sdk::FaultCause = it; } };
const _: () = { fn check(it: raft_client::FaultKind) { let _: raft_sdk::FaultKind = it; } };
const _: () = { fn check<T>(it: raft_client::Found<T>) { let _: raft_sdk::Found<T> = it; } };
use raft_client::KeepAlive as _;
const _: () = { fn check(it: &raft_client::KeepAlive) { let raft_client::KeepAlive { .. } = it; } };
const _: () = { fn check(it: raft_client::KeepAlive) { let _: raft_sdk::KeepAlive = it; } };
use raft_client::KeyValue as _;
const _: () = { fn check(it: &raft_client::KeyValue) { let raft_client::KeyValue { key: f0, value: f1, create_revision: f2, mod_revision: f3, version: f4, lease: f5, .. } = it; let _: *const raft_client::Bytes = &raw const *f0; let _: *const raft_client::Bytes = &raw const *f1; let _: *const i64 = &raw const *f2; let _: *const i64 = &raw const *f3; let _: *const i64 = &raw const *f4; let _: *const std::option::Option<raft_client::LeaseId> = &raw const *f5; } };
const _: () = { fn check(it: raft_client::KeyValue) { let _: raft_sdk::KeyValue = it; } };
use raft_client::Keys as _;
const _: () = { fn check(it: &raft_client::Keys) { let raft_client::Keys { .. } = it; } };
const _: () = { fn check(it: raft_client::Keys) { let _: raft_sdk::Keys = it; } };
use raft_client::Kv as _;
const _: () = { fn check(it: &raft_client::Kv) { let raft_client::Kv { .. } = it; } };
const _: () = { fn check(it: raft_client::Kv) { let _: raft_sdk::Kv = it; } };
const _: () = { fn check(it: raft_client::Lagging) { let _: raft_sdk::Lagging = it; } };
const _: () = { fn check(it: raft_client::LeaderInfo) { let _: raft_sdk::LeaderInfo = it; } };
use raft_client::Lease as _;
const _: () = { fn check(it: &raft_client::Lease) { let raft_client::Lease { id: f0, ttl: f1, .. } = it; let _: *const raft_client::LeaseId = &raw const *f0; let _: *const std::time::Duration = &raw const *f1; } };
const _: () = { fn check(it: raft_client::Lease) { let _: raft_sdk::Lease = it; } };
use raft_client::LeaseId as _;
const _: () = { fn check(it: &raft_client::LeaseId) { let raft_client::LeaseId(f0) = it; let _: *const std::num::NonZeroI64 = &raw const *f0; } };
const _: () = { fn check(it: raft_client::LeaseId) { let _: raft_sdk::LeaseId = it; } };
use raft_client::LeaseStatus as _;
const _: () = { fn check(it: &raft_client::LeaseStatus) { let raft_client::LeaseStatus { ttl: f0, remaining: f1, keys: f2, .. } = it; let _: *const std::time::Duration = &raw const *f0; let _: *const std::time::Duration = &raw const *f1; let _: *const std::vec::Vec<raft_client::Bytes> = &raw const *f2; } };
const _: () = { fn check(it: raft_client::LeaseStatus) { let _: raft_sdk::LeaseStatus = it; } };
use raft_client::Listing as _;
const _: () = { fn check(it: &raft_client::Listing) { let raft_client::Listing { revision: f0, pairs: f1, count: f2, .. } = it; let _: *const i64 = &raw const *f0; let _: *const std::vec::Vec<raft_client::KeyValue> = &raw const *f1; let _: *const u64 = &raw const *f2; } };
const _: () = { fn check(it: raft_client::Listing) { let _: raft_sdk::Listing = it; } };
use raft_client::Lock as _;
const _: () = { fn check(it: &raft_client::Lock) { let raft_client::Lock { .. } = it; } };
const _: () = { fn check(it: raft_client::Lock) { let _: raft_sdk::Lock = it; } };
const _: () = { fn check(it: raft_client::Member) { let _: raft_sdk::Member = it; } };
const _: () = { fn check(it: raft_client::MemberRole) { let _: raft_sdk::MemberRole = it; } };
const _: () = { fn check(it: raft_client::MembershipChange) { let _: raft_sdk::MembershipChange = it; } };
use raft_client::Mirror as _;
const _: () = { fn check(it: &raft_client::Mirror) { let raft_client::Mirror { .. } = it; } };
const _: () = { fn check(it: raft_client::Mirror) { let _: raft_sdk::Mirror = it; } };
const _: () = { fn check(it: &raft_client::NodeIdentity) { let raft_client::NodeIdentity { cluster: f0, cluster_id: f1, node: f2, incarnation: f3, process: f4, members: f5, clock_ahead_ms: f6, unmet_members: f7, runs_on_copy: f8, is_open: f9, rights_checksum: f10, reload_error: f11, certificate_days_left: f12, level: f13, level_max: f14, rules: f15, rules_max: f16, expiring_file: f17, state_machine: f18, .. } = it; let _: *const std::string::String = &raw const *f0; let _: *const u64 = &raw const *f1; let _: *const u64 = &raw const *f2; let _: *const u64 = &raw const *f3; let _: *const u64 = &raw const *f4; let _: *const std::collections::BTreeMap<u64, std::string::String> = &raw const *f5; let _: *const std::option::Option<i64> = &raw const *f6; let _: *const std::collections::BTreeSet<u64> = &raw const *f7; let _: *const bool = &raw const *f8; let _: *const bool = &raw const *f9; let _: *const std::option::Option<u32> = &raw const *f10; let _: *const std::option::Option<std::string::String> = &raw const *f11; let _: *const std::option::Option<i64> = &raw const *f12; let _: *const u32 = &raw const *f13; let _: *const u32 = &raw const *f14; let _: *const u32 = &raw const *f15; let _: *const u32 = &raw const *f16; let _: *const std::option::Option<std::string::String> = &raw const *f17; let _: *const std::option::Option<std::string::String> = &raw const *f18; } };
const _: () = { fn check(it: raft_client::NodeIdentity) { let _: raft_sdk::NodeIdentity = it; } };
const _: () = { fn check(it: &raft_client::NodeMemory) { let raft_client::NodeMemory { process: f0, state: f1, history: f2, log: f3, snapshot: f4, requests: f5, budget: f6, data: f7, quota: f8, snapshot_needs_space: f9, .. } = it; let _: *const u64 = &raw const *f0; let _: *const u64 = &raw const *f1; let _: *const u64 = &raw const *f2; let _: *const u64 = &raw const *f3; let _: *const u64 = &raw const *f4; let _: *const u64 = &raw const *f5; let _: *const u64 = &raw const *f6; let _: *const u64 = &raw const *f7; let _: *const u64 = &raw const *f8; let _: *const bool = &raw const *f9; } };
const _: () = { fn check(it: raft_client::NodeMemory) { let _: raft_sdk::NodeMemory = it; } };
const _: () = { fn check(it: &raft_client::NodeStatus) { let raft_client::NodeStatus { addr: f0, status: f1, round_trip: f2 } = it; let _: *const std::string::String = &raw const *f0; let _: *const std::result::Result<raft_client::pb::StatusResponse, raft_client::Fault> = &raw const *f1; let _: *const std::time::Duration = &raw const *f2; } };
const _: () = { fn check(it: raft_client::NodeStatus) { let _: raft_sdk::NodeStatus = it; } };
const _: () = { fn check(it: raft_client::Observer) { let _: raft_sdk::Observer = it; } };
use raft_client::Op as _;
const _: () = { fn check(it: &raft_client::Op) { let raft_client::Op { .. } = it; } };
const _: () = { fn check(it: raft_client::Op) { let _: raft_sdk::Op = it; } };
use raft_client::OpResult as _;
const _: () = { fn check(it: &raft_client::OpResult) { use raft_client::OpResult::{Put as _, Deleted as _, Read as _}; match it {
    raft_client::OpResult::Put => { }
    raft_client::OpResult::Deleted(f0) => { let _: *const u64 = &raw const *f0; }
    raft_client::OpResult::Read(f0) => { let _: *const std::vec::Vec<raft_client::KeyValue> = &raw const *f0; }
    _ => {}
} } };
const _: () = { fn check(it: raft_client::OpResult) { let _: raft_sdk::OpResult = it; } };
const _: () = { fn check(it: raft_client::Options) { let _: raft_sdk::Options = it; } };
const _: () = { fn check<'a>(it: raft_client::Outcome<'a>) { let _: raft_sdk::Outcome<'a> = it; } };
const _: () = { fn check(it: &raft_client::Page) { let raft_client::Page { pairs: f0, more: f1 } = it; let _: *const std::vec::Vec<(raft_client::Bytes, raft_client::Bytes)> = &raw const *f0; let _: *const bool = &raw const *f1; } };
const _: () = { fn check(it: raft_client::Page) { let _: raft_sdk::Page = it; } };
use raft_client::Pages as _;
const _: () = { fn check(it: &raft_client::Pages) { let raft_client::Pages { .. } = it; } };
const _: () = { fn check(it: raft_client::Pages) { let _: raft_sdk::Pages = it; } };
const _: () = { fn check(it: raft_client::PlanError) { let _: raft_sdk::PlanError = it; } };
use raft_client::Read as _;
const _: () = { fn check(it: &raft_client::Read) { let raft_client::Read { .. } = it; } };
const _: () = { fn check(it: raft_client::Read) { let _: raft_sdk::Read = it; } };
use raft_client::ReadCall as _;
const _: () = { fn check<'a, T, E>(it: &raft_client::ReadCall<'a, T, E>) { let raft_client::ReadCall { .. } = it; } };
const _: () = { fn check<'a, T, E>(it: raft_client::ReadCall<'a, T, E>) { let _: raft_sdk::ReadCall<'a, T, E> = it; } };
const _: () = { fn check(it: raft_client::ReadFrom) { let _: raft_sdk::ReadFrom = it; } };
const _: () = { fn check(it: raft_client::Reasons) { let _: raft_sdk::Reasons = it; } };
const _: () = { fn check(it: raft_client::Receipt) { let _: raft_sdk::Receipt = it; } };
const _: () = { fn check(it: raft_client::Refused) { let _: raft_sdk::Refused = it; } };
use raft_client::Relation as _;
const _: () = { fn check(it: &raft_client::Relation) { use raft_client::Relation::{Equal as _, NotEqual as _, Less as _, Greater as _}; match it {
    raft_client::Relation::Equal => { }
    raft_client::Relation::NotEqual => { }
    raft_client::Relation::Less => { }
    raft_client::Relation::Greater => { }
    _ => {}
} } };
const _: () = { fn check(it: raft_client::Relation) { let _: raft_sdk::Relation = it; } };
const _: () = { fn check(it: raft_client::Safeguards) { let _: raft_sdk::Safeguards = it; } };
use raft_client::Scan as _;
const _: () = { fn check(it: &raft_client::Scan) { let raft_client::Scan { .. } = it; } };
const _: () = { fn check(it: raft_client::Scan) { let _: raft_sdk::Scan = it; } };
const _: () = { fn check(it: raft_client::SessionState) { let _: raft_sdk::SessionState = it; } };
const _: () = { fn check<'a>(it: raft_client::Step<'a>) { let _: raft_sdk::Step<'a> = it; } };
use raft_client::StoreError as _;
const _: () = { fn check(it: &raft_client::StoreError) { use raft_client::StoreError::{Failed as _, Unknown as _, NotUpgraded as _, Compacted as _, FutureRevision as _, LeaseNotFound as _, LeaseLost as _, LockTimeout as _, Invalid as _}; match it {
    raft_client::StoreError::Failed(f0) => { let _: *const raft_client::Failed = &raw const *f0; }
    raft_client::StoreError::Unknown(f0) => { let _: *const raft_client::Unknown = &raw const *f0; }
    raft_client::StoreError::NotUpgraded => { }
    raft_client::StoreError::Compacted { oldest: f0, .. } => { let _: *const std::option::Option<i64> = &raw const *f0; }
    raft_client::StoreError::FutureRevision => { }
    raft_client::StoreError::LeaseNotFound => { }
    raft_client::StoreError::LeaseLost => { }
    raft_client::StoreError::LockTimeout => { }
    raft_client::StoreError::Invalid(f0) => { let _: *const std::string::String = &raw const *f0; }
    _ => {}
} } };
const _: () = { fn check(it: raft_client::StoreError) { let _: raft_sdk::StoreError = it; } };
const _: () = { fn check(it: raft_client::Tracer) { let _: raft_sdk::Tracer = it; } };
const _: () = { fn check(it: raft_client::TransferError) { let _: raft_sdk::TransferError = it; } };
const _: () = { fn check(it: raft_client::Transferred) { let _: raft_sdk::Transferred = it; } };
use raft_client::Txn as _;
const _: () = { fn check(it: &raft_client::Txn) { let raft_client::Txn { .. } = it; } };
const _: () = { fn check(it: raft_client::Txn) { let _: raft_sdk::Txn = it; } };
use raft_client::TxnResult as _;
const _: () = { fn check(it: &raft_client::TxnResult) { let raft_client::TxnResult { succeeded: f0, revision: f1, results: f2, .. } = it; let _: *const bool = &raw const *f0; let _: *const i64 = &raw const *f1; let _: *const std::vec::Vec<raft_client::OpResult> = &raw const *f2; } };
const _: () = { fn check(it: raft_client::TxnResult) { let _: raft_sdk::TxnResult = it; } };
use raft_client::Typed as _;
use raft_client::TypedClient as _;
const _: () = { fn check<T>(it: &raft_client::TypedClient<T>) { let raft_client::TypedClient { .. } = it; } };
const _: () = { fn check<T>(it: raft_client::TypedClient<T>) { let _: raft_sdk::TypedClient<T> = it; } };
const _: () = { fn check(it: raft_client::Unknown) { let _: raft_sdk::Unknown = it; } };
const _: () = { fn check(it: raft_client::UpgradeError) { let _: raft_sdk::UpgradeError = it; } };
const _: () = { fn check(it: raft_client::Upgraded) { let _: raft_sdk::Upgraded = it; } };
use raft_client::Watch as _;
const _: () = { fn check(it: &raft_client::Watch) { let raft_client::Watch { .. } = it; } };
const _: () = { fn check(it: raft_client::Watch) { let _: raft_sdk::Watch = it; } };
const _: () = { fn check(it: raft_client::bench::ArrivalRate) { let _: raft_bench::ArrivalRate = it; } };
const _: () = { fn check(it: raft_client::bench::Arrivals) { let _: raft_bench::Arrivals = it; } };
const _: () = { fn check(it: raft_client::bench::Bench) { let _: raft_bench::Bench = it; } };
const _: () = { fn check(it: raft_client::bench::Bin) { let _: raft_bench::Bin = it; } };
const _: () = { fn check<'de>(it: raft_client::bench::Cluster) -> impl serde::Deserialize<'de> where raft_client::bench::Cluster: std::default::Default { it } };
const _: () = { fn check(it: raft_client::bench::CompareError) { let _: raft_bench::CompareError = it; } };
const _: () = { fn check(it: raft_client::bench::Comparison) { let _: raft_bench::Comparison = it; } };
const _: () = { fn check(it: raft_client::bench::Cpu) { let _: raft_bench::Cpu = it; } };
const _: () = { fn check(it: raft_client::bench::Ending) { let _: raft_bench::Ending = it; } };
const _: () = { fn check(it: raft_client::bench::Expectation) { let _: raft_bench::Expectation = it; } };
const _: () = { fn check(it: raft_client::bench::Failover) { let _: raft_bench::Failover = it; } };
const _: () = { fn check(it: raft_client::bench::FaultEvent) { let _: raft_bench::FaultEvent = it; } };
const _: () = { fn check<'de>(it: raft_client::bench::GapSummary) -> impl serde::Deserialize<'de> where raft_client::bench::GapSummary: std::default::Default { it } };
const _: () = { fn check(it: raft_client::bench::GapSummary) -> impl serde::Serialize + std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::default::Default + std::fmt::Debug + std::marker::Copy + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };
const _: () = { fn check(it: raft_client::bench::InvalidPlan) { let _: raft_bench::InvalidPlan = it; } };
const _: () = { fn check(it: raft_client::bench::Judged) { let _: raft_bench::Judged = it; } };
const _: () = { fn check(it: raft_client::bench::Kept) { let _: raft_bench::Kept = it; } };
const _: () = { fn check(it: raft_client::bench::KeyChoice) { let _: raft_bench::KeyChoice = it; } };
const _: () = { fn check(it: raft_client::bench::Kind) { let _: raft_bench::Kind = it; } };
const _: () = { fn check<'de>(it: raft_client::bench::Latency) -> impl serde::Deserialize<'de> where raft_client::bench::Latency: std::default::Default { it } };
const _: () = { fn check(it: raft_client::bench::Load) { let _: raft_bench::Load = it; } };
const _: () = { fn check(it: raft_client::bench::Mix) { let _: raft_bench::Mix = it; } };
const _: () = { fn check(it: raft_client::bench::MixError) { let _: raft_bench::MixError = it; } };
const _: () = { fn check(it: raft_client::bench::NodeCpu) { let _: raft_bench::NodeCpu = it; } };
const _: () = { fn check(it: raft_client::bench::OpSummary) { let _: raft_bench::OpSummary = it; } };
const _: () = { fn check(it: raft_client::bench::Plan) { let _: raft_bench::Plan = it; } };
const _: () = { fn check(it: raft_client::bench::Progress) { let _: raft_bench::Progress = it; } };
const _: () = { fn check(it: raft_client::bench::Reads) { let _: raft_bench::Reads = it; } };
const _: () = { fn check(it: raft_client::bench::Run) { let _: raft_bench::Run = it; } };
const _: () = { fn check<'de>(it: raft_client::bench::Service) -> impl serde::Deserialize<'de> where raft_client::bench::Service: std::default::Default { it } };
const _: () = { fn check(it: raft_client::bench::Service) -> impl serde::Serialize + std::clone::Clone + std::cmp::PartialEq + std::default::Default + std::fmt::Debug + std::marker::Copy + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };
const _: () = { fn check(it: raft_client::bench::Shape) { let _: raft_bench::Shape = it; } };
const _: () = { fn check(it: raft_client::bench::Sizes) { let _: raft_bench::Sizes = it; } };
const _: () = { fn check<'de>(it: raft_client::bench::Stall) -> impl serde::Deserialize<'de> where raft_client::bench::Stall: std::default::Default { it } };
const _: () = { fn check(it: raft_client::bench::Stall) -> impl serde::Serialize + std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::default::Default + std::fmt::Debug + std::marker::Copy + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };
const _: () = { fn check(it: raft_client::bench::StopHandle) { let _: raft_bench::StopHandle = it; } };
const _: () = { fn check(it: raft_client::bench::Summary) { let _: raft_bench::Summary = it; } };
const _: () = { fn check(it: raft_client::bench::System) { let _: raft_bench::System = it; } };
const _: () = { fn check<'de>(it: raft_client::bench::Verification) -> impl serde::Deserialize<'de> { it } };
const _: () = { fn check<'de>(it: raft_client::bench::VerifyResult) -> impl serde::Deserialize<'de> { it } };
use raft_client::connect as _;
const _: () = { async fn check(a0: impl std::iter::IntoIterator<Item = impl std::convert::Into<std::string::String>>) { let _: std::result::Result<raft_client::Client, raft_client::ClientError> = raft_client::connect(a0).await; } };
const _: () = { fn check(it: raft_client::health::Cause) { let _: raft_sdk::health::Cause = it; } };
const _: () = { fn check(it: raft_client::health::Divergence) { let _: raft_sdk::health::Divergence = it; } };
const _: () = { fn check(it: raft_client::health::Problem) { let _: raft_sdk::health::Problem = it; } };
const _: () = { fn check(it: raft_client::health::StateHashes) { let _: raft_sdk::health::StateHashes = it; } };
const _: () = { fn check(a0: &raft_client::pb::StatusResponse, a1: u64) { let _: std::option::Option<raft_client::health::Problem> = raft_client::health::behind(a0, a1); } };
const _: () = { fn check(a0: &[&raft_client::pb::StatusResponse]) { let _: bool = raft_client::health::is_uneven(a0); } };
const _: () = { fn check<'a>(a0: &[&'a raft_client::pb::StatusResponse]) { let _: std::option::Option<&'a raft_client::pb::StatusResponse> = raft_client::health::leader(a0); } };
const _: () = { fn check(a0: &[&raft_client::pb::StatusResponse], a1: &[&raft_client::pb::StatusResponse]) { let _: std::vec::Vec<raft_client::health::Problem> = raft_client::health::replication_problems(a0, a1); } };
const _: () = { fn check(a0: &[(&raft_client::pb::StatusResponse, std::option::Option<&raft_client::NodeIdentity>)], a1: bool) { let _: std::option::Option<raft_client::health::Problem> = raft_client::health::why_no_leader(a0, a1); } };
use raft_client::pb as _;
use raft_client::pb::Acquaintance as _;
const _: () = { fn check(it: &raft_client::pb::Acquaintance) { let raft_client::pb::Acquaintance { id: f0, incarnation: f1, since: f2 } = it; let _: *const u64 = &raw const *f0; let _: *const u64 = &raw const *f1; let _: *const std::option::Option<raft_client::pb::LogId> = &raw const *f2; } };
const _: () = { fn check(it: raft_client::pb::Acquaintance) { let _: raft_api::pb::Acquaintance = it; } };
use raft_client::pb::Append as _;
const _: () = { fn check(it: &raft_client::pb::Append) { let raft_client::pb::Append { prev: f0, entries: f1, commit: f2, met: f3 } = it; let _: *const std::option::Option<raft_client::pb::LogId> = &raw const *f0; let _: *const raft_client::Bytes = &raw const *f1; let _: *const u64 = &raw const *f2; let _: *const std::vec::Vec<raft_client::pb::Acquaintance> = &raw const *f3; } };
const _: () = { fn check(it: raft_client::pb::Append) { let _: raft_api::pb::Append = it; } };
use raft_client::pb::AppendConflict as _;
const _: () = { fn check(it: &raft_client::pb::AppendConflict) { let raft_client::pb::AppendConflict { rejected: f0, hint: f1 } = it; let _: *const std::option::Option<raft_client::pb::LogId> = &raw const *f0; let _: *const std::option::Option<raft_client::pb::LogId> = &raw const *f1; } };
const _: () = { fn check(it: raft_client::pb::AppendConflict) { let _: raft_api::pb::AppendConflict = it; } };
use raft_client::pb::AppendMatched as _;
const _: () = { fn check(it: &raft_client::pb::AppendMatched) { let raft_client::pb::AppendMatched { index: f0 } = it; let _: *const u64 = &raw const *f0; } };
const _: () = { fn check(it: raft_client::pb::AppendMatched) { let _: raft_api::pb::AppendMatched = it; } };
use raft_client::pb::BackupRequest as _;
const _: () = { fn check(it: &raft_client::pb::BackupRequest) { let raft_client::pb::BackupRequest {  } = it; } };
const _: () = { fn check(it: raft_client::pb::BackupRequest) { let _: raft_api::pb::BackupRequest = it; } };
use raft_client::pb::BackupResponse as _;
const _: () = { fn check(it: &raft_client::pb::BackupResponse) { let raft_client::pb::BackupResponse { header: f0, size: f1, data: f2, checksum: f3 } = it; let _: *const std::option::Option<raft_client::pb::Header> = &raw const *f0; let _: *const u64 = &raw const *f1; let _: *const raft_client::Bytes = &raw const *f2; let _: *const std::option::Option<u32> = &raw const *f3; } };
const _: () = { fn check(it: raft_client::pb::BackupResponse) { let _: raft_api::pb::BackupResponse = it; } };
use raft_client::pb::CasRequest as _;
const _: () = { fn check(it: &raft_client::pb::CasRequest) { let raft_client::pb::CasRequest { key: f0, expected: f1, value: f2, session: f3 } = it; let _: *const raft_client::Bytes = &raw const *f0; let _: *const std::option::Option<raft_client::Bytes> = &raw const *f1; let _: *const std::option::Option<raft_client::Bytes> = &raw const *f2; let _: *const std::option::Option<raft_client::pb::Session> = &raw const *f3; } };
const _: () = { fn check(it: raft_client::pb::CasRequest) { let _: raft_api::pb::CasRequest = it; } };
use raft_client::pb::CasResponse as _;
const _: () = { fn check(it: &raft_client::pb::CasResponse) { let raft_client::pb::CasResponse { header: f0, swapped: f1, actual: f2 } = it; let _: *const std::option::Option<raft_client::pb::Header> = &raw const *f0; let _: *const bool = &raw const *f1; let _: *const std::option::Option<raft_client::Bytes> = &raw const *f2; } };
const _: () = { fn check(it: raft_client::pb::CasResponse) { let _: raft_api::pb::CasResponse = it; } };
use raft_client::pb::Consistency as _;
const _: () = { fn check(it: &raft_client::pb::Consistency) { use raft_client::pb::Consistency::{Linearizable as _, Stale as _}; match it {
    raft_client::pb::Consistency::Linearizable => { }
    raft_client::pb::Consistency::Stale => { }
} } };
const _: () = { fn check(it: raft_client::pb::Consistency) { let _: raft_api::pb::Consistency = it; } };
use raft_client::pb::Contact as _;
const _: () = { fn check(it: &raft_client::pb::Contact) { let raft_client::pb::Contact { peer: f0, client: f1, http: f2 } = it; let _: *const std::string::String = &raw const *f0; let _: *const std::string::String = &raw const *f1; let _: *const std::string::String = &raw const *f2; } };
const _: () = { fn check(it: raft_client::pb::Contact) { let _: raft_api::pb::Contact = it; } };
use raft_client::pb::DeleteRequest as _;
const _: () = { fn check(it: &raft_client::pb::DeleteRequest) { let raft_client::pb::DeleteRequest { key: f0, session: f1 } = it; let _: *const raft_client::Bytes = &raw const *f0; let _: *const std::option::Option<raft_client::pb::Session> = &raw const *f1; } };
const _: () = { fn check(it: raft_client::pb::DeleteRequest) { let _: raft_api::pb::DeleteRequest = it; } };
use raft_client::pb::DeleteResponse as _;
const _: () = { fn check(it: &raft_client::pb::DeleteResponse) { let raft_client::pb::DeleteResponse { header: f0, existed: f1 } = it; let _: *const std::option::Option<raft_client::pb::Header> = &raw const *f0; let _: *const bool = &raw const *f1; } };
const _: () = { fn check(it: raft_client::pb::DeleteResponse) { let _: raft_api::pb::DeleteResponse = it; } };
use raft_client::pb::DiskSpace as _;
const _: () = { fn check(it: &raft_client::pb::DiskSpace) { use raft_client::pb::DiskSpace::{Enough as _, Short as _, Out as _}; match it {
    raft_client::pb::DiskSpace::Enough => { }
    raft_client::pb::DiskSpace::Short => { }
    raft_client::pb::DiskSpace::Out => { }
} } };
const _: () = { fn check(it: raft_client::pb::DiskSpace) { let _: raft_api::pb::DiskSpace = it; } };
use raft_client::pb::FILE_DESCRIPTOR_SET as _;
const _: () = { fn check() { let _: &[u8] = raft_client::pb::FILE_DESCRIPTOR_SET; } };
use raft_client::pb::FoundRequest as _;
const _: () = { fn check(it: &raft_client::pb::FoundRequest) { let raft_client::pb::FoundRequest { incarnation: f0, empty_nodes: f1 } = it; let _: *const u64 = &raw const *f0; let _: *const std::vec::Vec<u64> = &raw const *f1; } };
const _: () = { fn check(it: raft_client::pb::FoundRequest) { let _: raft_api::pb::FoundRequest = it; } };
use raft_client::pb::FoundResponse as _;
const _: () = { fn check(it: &raft_client::pb::FoundResponse) { let raft_client::pb::FoundResponse {  } = it; } };
const _: () = { fn check(it: raft_client::pb::FoundResponse) { let _: raft_api::pb::FoundResponse = it; } };
use raft_client::pb::GetConfigurationRequest as _;
const _: () = { fn check(it: &raft_client::pb::GetConfigurationRequest) { let raft_client::pb::GetConfigurationRequest {  } = it; } };
const _: () = { fn check(it: raft_client::pb::GetConfigurationRequest) { let _: raft_api::pb::GetConfigurationRequest = it; } };
use raft_client::pb::GetConfigurationResponse as _;
const _: () = { fn check(it: &raft_client::pb::GetConfigurationResponse) { let raft_client::pb::GetConfigurationResponse { cluster: f0, members: f1, joint: f2, leader_id: f3, term: f4, node_id: f5, removed: f6 } = it; let _: *const std::string::String = &raw const *f0; let _: *const std::vec::Vec<raft_client::pb::Member> = &raw const *f1; let _: *const bool = &raw const *f2; let _: *const u64 = &raw const *f3; let _: *const u64 = &raw const *f4; let _: *const u64 = &raw const *f5; let _: *const bool = &raw const *f6; } };
const _: () = { fn check(it: raft_client::pb::GetConfigurationResponse) { let _: raft_api::pb::GetConfigurationResponse = it; } };
use raft_client::pb::GetDigestRequest as _;
const _: () = { fn check(it: &raft_client::pb::GetDigestRequest) { let raft_client::pb::GetDigestRequest {  } = it; } };
const _: () = { fn check(it: raft_client::pb::GetDigestRequest) { let _: raft_api::pb::GetDigestRequest = it; } };
use raft_client::pb::GetDigestResponse as _;
const _: () = { fn check(it: &raft_client::pb::GetDigestResponse) { let raft_client::pb::GetDigestResponse { applied_index: f0, state_hash: f1, digest: f2 } = it; let _: *const u64 = &raw const *f0; let _: *const u64 = &raw const *f1; let _: *const std::option::Option<u64> = &raw const *f2; } };
const _: () = { fn check(it: raft_client::pb::GetDigestResponse) { let _: raft_api::pb::GetDigestResponse = it; } };
use raft_client::pb::GetIdentityRequest as _;
const _: () = { fn check(it: &raft_client::pb::GetIdentityRequest) { let raft_client::pb::GetIdentityRequest {  } = it; } };
const _: () = { fn check(it: raft_client::pb::GetIdentityRequest) { let _: raft_api::pb::GetIdentityRequest = it; } };
use raft_client::pb::GetIdentityResponse as _;
const _: () = { fn check(it: &raft_client::pb::GetIdentityResponse) { let raft_client::pb::GetIdentityResponse { cluster: f0, cluster_id: f1, node_id: f2, incarnation: f3, process: f4, level: f5, level_max: f6, members: f7, clock_ms: f8, unmet_members: f9, runs_on_copy: f10, rules: f11, rules_max: f12, is_open: f13, rights_checksum: f14, reload_error: f15, certificate_days_left: f16 } = it; let _: *const std::string::String = &raw const *f0; let _: *const u64 = &raw const *f1; let _: *const u64 = &raw const *f2; let _: *const u64 = &raw const *f3; let _: *const u64 = &raw const *f4; let _: *const u32 = &raw const *f5; let _: *const u32 = &raw const *f6; let _: *const std::vec::Vec<raft_client::pb::Member> = &raw const *f7; let _: *const u64 = &raw const *f8; let _: *const std::vec::Vec<u64> = &raw const *f9; let _: *const bool = &raw const *f10; let _: *const u32 = &raw const *f11; let _: *const u32 = &raw const *f12; let _: *const bool = &raw const *f13; let _: *const std::option::Option<u32> = &raw const *f14; let _: *const std::string::String = &raw const *f15; let _: *const std::option::Option<i64> = &raw const *f16; } };
const _: () = { fn check(it: raft_client::pb::GetIdentityResponse) { let _: raft_api::pb::GetIdentityResponse = it; } };
use raft_client::pb::GetLeaderRequest as _;
const _: () = { fn check(it: &raft_client::pb::GetLeaderRequest) { let raft_client::pb::GetLeaderRequest {  } = it; } };
const _: () = { fn check(it: raft_client::pb::GetLeaderRequest) { let _: raft_api::pb::GetLeaderRequest = it; } };
use raft_client::pb::GetLeaderResponse as _;
const _: () = { fn check(it: &raft_client::pb::GetLeaderResponse) { let raft_client::pb::GetLeaderResponse { leader_id: f0, leader_addr: f1, term: f2, node_id: f3, removed: f4, member_addrs: f5, cluster: f6 } = it; let _: *const u64 = &raw const *f0; let _: *const std::string::String = &raw const *f1; let _: *const u64 = &raw const *f2; let _: *const u64 = &raw const *f3; let _: *const bool = &raw const *f4; let _: *const std::vec::Vec<std::string::String> = &raw const *f5; let _: *const std::string::String = &raw const *f6; } };
const _: () = { fn check(it: raft_client::pb::GetLeaderResponse) { let _: raft_api::pb::GetLeaderResponse = it; } };
use raft_client::pb::GetMemoryRequest as _;
const _: () = { fn check(it: &raft_client::pb::GetMemoryRequest) { let raft_client::pb::GetMemoryRequest {  } = it; } };
const _: () = { fn check(it: raft_client::pb::GetMemoryRequest) { let _: raft_api::pb::GetMemoryRequest = it; } };
use raft_client::pb::GetMemoryResponse as _;
const _: () = { fn check(it: &raft_client::pb::GetMemoryResponse) { let raft_client::pb::GetMemoryResponse { process_bytes: f0, state_bytes: f1, log_bytes: f2, snapshot_bytes: f3, request_bytes: f4, budget_bytes: f5, data_bytes: f6, quota_bytes: f7, snapshot_needs_space: f8 } = it; let _: *const u64 = &raw const *f0; let _: *const u64 = &raw const *f1; let _: *const u64 = &raw const *f2; let _: *const u64 = &raw const *f3; let _: *const u64 = &raw const *f4; let _: *const u64 = &raw const *f5; let _: *const u64 = &raw const *f6; let _: *const u64 = &raw const *f7; let _: *const bool = &raw const *f8; } };
const _: () = { fn check(it: raft_client::pb::GetMemoryResponse) { let _: raft_api::pb::GetMemoryResponse = it; } };
use raft_client::pb::GetRequest as _;
const _: () = { fn check(it: &raft_client::pb::GetRequest) { let raft_client::pb::GetRequest { key: f0, consistency: f1 } = it; let _: *const raft_client::Bytes = &raw const *f0; let _: *const i32 = &raw const *f1; } };
const _: () = { fn check(it: raft_client::pb::GetRequest) { let _: raft_api::pb::GetRequest = it; } };
use raft_client::pb::GetResponse as _;
const _: () = { fn check(it: &raft_client::pb::GetResponse) { let raft_client::pb::GetResponse { header: f0, value: f1 } = it; let _: *const std::option::Option<raft_client::pb::Header> = &raw const *f0; let _: *const std::option::Option<raft_client::Bytes> = &raw const *f1; } };
const _: () = { fn check(it: raft_client::pb::GetResponse) { let _: raft_api::pb::GetResponse = it; } };
use raft_client::pb::GetStopNoticeRequest as _;
const _: () = { fn check(it: &raft_client::pb::GetStopNoticeRequest) { let raft_client::pb::GetStopNoticeRequest {  } = it; } };
const _: () = { fn check(it: raft_client::pb::GetStopNoticeRequest) { let _: raft_api::pb::GetStopNoticeRequest = it; } };
use raft_client::pb::GetStopNoticeResponse as _;
const _: () = { fn check(it: &raft_client::pb::GetStopNoticeResponse) { let raft_client::pb::GetStopNoticeResponse { is_announced: f0 } = it; let _: *const bool = &raw const *f0; } };
const _: () = { fn check(it: raft_client::pb::GetStopNoticeResponse) { let _: raft_api::pb::GetStopNoticeResponse = it; } };
use raft_client::pb::Header as _;
const _: () = { fn check(it: &raft_client::pb::Header) { let raft_client::pb::Header { success: f0, refusal: f1, message: f2, leader_id: f3, leader_addr: f4, term: f5, index: f6, node_id: f7, members_as_of: f8 } = it; let _: *const bool = &raw const *f0; let _: *const i32 = &raw const *f1; let _: *const std::string::String = &raw const *f2; let _: *const u64 = &raw const *f3; let _: *const std::string::String = &raw const *f4; let _: *const u64 = &raw const *f5; let _: *const u64 = &raw const *f6; let _: *const u64 = &raw const *f7; let _: *const u64 = &raw const *f8; } };
const _: () = { fn check(it: raft_client::pb::Header) { let _: raft_api::pb::Header = it; } };
use raft_client::pb::Heartbeat as _;
const _: () = { fn check(it: &raft_client::pb::Heartbeat) { let raft_client::pb::Heartbeat { round: f0, commit: f1, met: f2 } = it; let _: *const u64 = &raw const *f0; let _: *const u64 = &raw const *f1; let _: *const std::vec::Vec<raft_client::pb::Acquaintance> = &raw const *f2; } };
const _: () = { fn check(it: raft_client::pb::Heartbeat) { let _: raft_api::pb::Heartbeat = it; } };
use raft_client::pb::HeartbeatReply as _;
const _: () = { fn check(it: &raft_client::pb::HeartbeatReply) { let raft_client::pb::HeartbeatReply { round: f0, received: f1, matched: f2, slow: f3, founder: f4 } = it; let _: *const u64 = &raw const *f0; let _: *const u64 = &raw const *f1; let _: *const u64 = &raw const *f2; let _: *const bool = &raw const *f3; let _: *const bool = &raw const *f4; } };
const _: () = { fn check(it: raft_client::pb::HeartbeatReply) { let _: raft_api::pb::HeartbeatReply = it; } };
use raft_client::pb::KeyValue as _;
const _: () = { fn check(it: &raft_client::pb::KeyValue) { let raft_client::pb::KeyValue { key: f0, value: f1 } = it; let _: *const raft_client::Bytes = &raw const *f0; let _: *const raft_client::Bytes = &raw const *f1; } };
const _: () = { fn check(it: raft_client::pb::KeyValue) { let _: raft_api::pb::KeyValue = it; } };
use raft_client::pb::LogId as _;
const _: () = { fn check(it: &raft_client::pb::LogId) { let raft_client::pb::LogId { term: f0, index: f1 } = it; let _: *const u64 = &raw const *f0; let _: *const u64 = &raw const *f1; } };
const _: () = { fn check(it: raft_client::pb::LogId) { let _: raft_api::pb::LogId = it; } };
use raft_client::pb::Member as _;
const _: () = { fn check(it: &raft_client::pb::Member) { let raft_client::pb::Member { id: f0, peer_addr: f1, client_addr: f2, role: f3, http_addr: f4 } = it; let _: *const u64 = &raw const *f0; let _: *const std::string::String = &raw const *f1; let _: *const std::string::String = &raw const *f2; let _: *const i32 = &raw const *f3; let _: *const std::string::String = &raw const *f4; } };
const _: () = { fn check(it: raft_client::pb::Member) { let _: raft_api::pb::Member = it; } };
use raft_client::pb::MemberRole as _;
const _: () = { fn check(it: &raft_client::pb::MemberRole) { use raft_client::pb::MemberRole::{Voter as _, Learner as _, Outgoing as _}; match it {
    raft_client::pb::MemberRole::Voter => { }
    raft_client::pb::MemberRole::Learner => { }
    raft_client::pb::MemberRole::Outgoing => { }
} } };
const _: () = { fn check(it: raft_client::pb::MemberRole) { let _: raft_api::pb::MemberRole = it; } };
use raft_client::pb::OpenSessionRequest as _;
const _: () = { fn check(it: &raft_client::pb::OpenSessionRequest) { let raft_client::pb::OpenSessionRequest {  } = it; } };
const _: () = { fn check(it: raft_client::pb::OpenSessionRequest) { let _: raft_api::pb::OpenSessionRequest = it; } };
use raft_client::pb::OpenSessionResponse as _;
const _: () = { fn check(it: &raft_client::pb::OpenSessionResponse) { let raft_client::pb::OpenSessionResponse { header: f0, session_id: f1 } = it; let _: *const std::option::Option<raft_client::pb::Header> = &raw const *f0; let _: *const u64 = &raw const *f1; } };
const _: () = { fn check(it: raft_client::pb::OpenSessionResponse) { let _: raft_api::pb::OpenSessionResponse = it; } };
use raft_client::pb::PeerFrame as _;
const _: () = { fn check(it: &raft_client::pb::PeerFrame) { let raft_client::pb::PeerFrame { cluster: f0, from: f1, to: f2, incarnation: f3, messages: f4, contact: f5 } = it; let _: *const u64 = &raw const *f0; let _: *const u64 = &raw const *f1; let _: *const u64 = &raw const *f2; let _: *const u64 = &raw const *f3; let _: *const std::vec::Vec<raft_client::pb::PeerMessage> = &raw const *f4; let _: *const std::option::Option<raft_client::pb::Contact> = &raw const *f5; } };
const _: () = { fn check(it: raft_client::pb::PeerFrame) { let _: raft_api::pb::PeerFrame = it; } };
use raft_client::pb::PeerMessage as _;
const _: () = { fn check(it: &raft_client::pb::PeerMessage) { let raft_client::pb::PeerMessage { term: f0, body: f1 } = it; let _: *const u64 = &raw const *f0; let _: *const std::option::Option<raft_client::pb::peer_message::Body> = &raw const *f1; } };
const _: () = { fn check(it: raft_client::pb::PeerMessage) { let _: raft_api::pb::PeerMessage = it; } };
use raft_client::pb::PeerNotice as _;
const _: () = { fn check(it: &raft_client::pb::PeerNotice) { let raft_client::pb::PeerNotice { cluster: f0, node_id: f1, incarnation: f2, refusal: f3 } = it; let _: *const u64 = &raw const *f0; let _: *const u64 = &raw const *f1; let _: *const u64 = &raw const *f2; let _: *const std::string::String = &raw const *f3; } };
const _: () = { fn check(it: raft_client::pb::PeerNotice) { let _: raft_api::pb::PeerNotice = it; } };
use raft_client::pb::PeerProcess as _;
const _: () = { fn check(it: &raft_client::pb::PeerProcess) { let raft_client::pb::PeerProcess { process: f0, level: f1, cluster_id: f2, in_use_at: f3, rules: f4 } = it; let _: *const u64 = &raw const *f0; let _: *const u32 = &raw const *f1; let _: *const u64 = &raw const *f2; let _: *const std::string::String = &raw const *f3; let _: *const u32 = &raw const *f4; } };
const _: () = { fn check(it: raft_client::pb::PeerProcess) { let _: raft_api::pb::PeerProcess = it; } };
use raft_client::pb::PeerStatus as _;
const _: () = { fn check(it: &raft_client::pb::PeerStatus) { let raft_client::pb::PeerStatus { id: f0, match_index: f1, next_index: f2, state: f3, heard_ms: f4 } = it; let _: *const u64 = &raw const *f0; let _: *const u64 = &raw const *f1; let _: *const u64 = &raw const *f2; let _: *const std::string::String = &raw const *f3; let _: *const u64 = &raw const *f4; } };
const _: () = { fn check(it: raft_client::pb::PeerStatus) { let _: raft_api::pb::PeerStatus = it; } };
use raft_client::pb::PreVote as _;
const _: () = { fn check(it: &raft_client::pb::PreVote) { let raft_client::pb::PreVote { last: f0, since: f1, yours: f2 } = it; let _: *const std::option::Option<raft_client::pb::LogId> = &raw const *f0; let _: *const std::option::Option<raft_client::pb::LogId> = &raw const *f1; let _: *const std::option::Option<raft_client::pb::LogId> = &raw const *f2; } };
const _: () = { fn check(it: raft_client::pb::PreVote) { let _: raft_api::pb::PreVote = it; } };
use raft_client::pb::ProposeRequest as _;
const _: () = { fn check(it: &raft_client::pb::ProposeRequest) { let raft_client::pb::ProposeRequest { data: f0, session: f1 } = it; let _: *const raft_client::Bytes = &raw const *f0; let _: *const std::option::Option<raft_client::pb::Session> = &raw const *f1; } };
const _: () = { fn check(it: raft_client::pb::ProposeRequest) { let _: raft_api::pb::ProposeRequest = it; } };
use raft_client::pb::ProposeResponse as _;
const _: () = { fn check(it: &raft_client::pb::ProposeResponse) { let raft_client::pb::ProposeResponse { success: f0, leader_id: f1, leader_addr: f2, term: f3, index: f4, result: f5, refusal: f6, message: f7, duplicate: f8, node_id: f9, members_as_of: f10 } = it; let _: *const bool = &raw const *f0; let _: *const u64 = &raw const *f1; let _: *const std::string::String = &raw const *f2; let _: *const u64 = &raw const *f3; let _: *const u64 = &raw const *f4; let _: *const raft_client::Bytes = &raw const *f5; let _: *const i32 = &raw const *f6; let _: *const std::string::String = &raw const *f7; let _: *const bool = &raw const *f8; let _: *const u64 = &raw const *f9; let _: *const u64 = &raw const *f10; } };
const _: () = { fn check(it: raft_client::pb::ProposeResponse) { let _: raft_api::pb::ProposeResponse = it; } };
use raft_client::pb::PutRequest as _;
const _: () = { fn check(it: &raft_client::pb::PutRequest) { let raft_client::pb::PutRequest { key: f0, value: f1, session: f2 } = it; let _: *const raft_client::Bytes = &raw const *f0; let _: *const raft_client::Bytes = &raw const *f1; let _: *const std::option::Option<raft_client::pb::Session> = &raw const *f2; } };
const _: () = { fn check(it: raft_client::pb::PutRequest) { let _: raft_api::pb::PutRequest = it; } };
use raft_client::pb::PutResponse as _;
const _: () = { fn check(it: &raft_client::pb::PutResponse) { let raft_client::pb::PutResponse { header: f0, replaced: f1 } = it; let _: *const std::option::Option<raft_client::pb::Header> = &raw const *f0; let _: *const bool = &raw const *f1; } };
const _: () = { fn check(it: raft_client::pb::PutResponse) { let _: raft_api::pb::PutResponse = it; } };
use raft_client::pb::QueryRequest as _;
const _: () = { fn check(it: &raft_client::pb::QueryRequest) { let raft_client::pb::QueryRequest { data: f0, consistency: f1 } = it; let _: *const raft_client::Bytes = &raw const *f0; let _: *const i32 = &raw const *f1; } };
const _: () = { fn check(it: raft_client::pb::QueryRequest) { let _: raft_api::pb::QueryRequest = it; } };
use raft_client::pb::QueryResponse as _;
const _: () = { fn check(it: &raft_client::pb::QueryResponse) { let raft_client::pb::QueryResponse { header: f0, result: f1 } = it; let _: *const std::option::Option<raft_client::pb::Header> = &raw const *f0; let _: *const raft_client::Bytes = &raw const *f1; } };
const _: () = { fn check(it: raft_client::pb::QueryResponse) { let _: raft_api::pb::QueryResponse = it; } };
use raft_client::pb::RangeRequest as _;
const _: () = { fn check(it: &raft_client::pb::RangeRequest) { let raft_client::pb::RangeRequest { start: f0, end: f1, limit: f2, consistency: f3 } = it; let _: *const raft_client::Bytes = &raw const *f0; let _: *const raft_client::Bytes = &raw const *f1; let _: *const u32 = &raw const *f2; let _: *const i32 = &raw const *f3; } };
const _: () = { fn check(it: raft_client::pb::RangeRequest) { let _: raft_api::pb::RangeRequest = it; } };
use raft_client::pb::RangeResponse as _;
const _: () = { fn check(it: &raft_client::pb::RangeResponse) { let raft_client::pb::RangeResponse { header: f0, pairs: f1, more: f2 } = it; let _: *const std::option::Option<raft_client::pb::Header> = &raw const *f0; let _: *const std::vec::Vec<raft_client::pb::KeyValue> = &raw const *f1; let _: *const bool = &raw const *f2; } };
const _: () = { fn check(it: raft_client::pb::RangeResponse) { let _: raft_api::pb::RangeResponse = it; } };
use raft_client::pb::ReadId as _;
const _: () = { fn check(it: &raft_client::pb::ReadId) { let raft_client::pb::ReadId { start: f0, number: f1 } = it; let _: *const u64 = &raw const *f0; let _: *const u64 = &raw const *f1; } };
const _: () = { fn check(it: raft_client::pb::ReadId) { let _: raft_api::pb::ReadId = it; } };
use raft_client::pb::ReadIndex as _;
const _: () = { fn check(it: &raft_client::pb::ReadIndex) { let raft_client::pb::ReadIndex { id: f0 } = it; let _: *const std::option::Option<raft_client::pb::ReadId> = &raw const *f0; } };
const _: () = { fn check(it: raft_client::pb::ReadIndex) { let _: raft_api::pb::ReadIndex = it; } };
use raft_client::pb::ReadIndexReply as _;
const _: () = { fn check(it: &raft_client::pb::ReadIndexReply) { let raft_client::pb::ReadIndexReply { id: f0, index: f1 } = it; let _: *const std::option::Option<raft_client::pb::ReadId> = &raw const *f0; let _: *const u64 = &raw const *f1; } };
const _: () = { fn check(it: raft_client::pb::ReadIndexReply) { let _: raft_api::pb::ReadIndexReply = it; } };
use raft_client::pb::Refusal as _;
const _: () = { fn check(it: &raft_client::pb::Refusal) { use raft_client::pb::Refusal::{None as _, NotLeader as _, Overloaded as _, OutcomeUnknown as _, SessionUnknown as _, SessionStale as _, TooLarge as _, Invalid as _, Stopping as _, DiskFull as _, Transferring as _, MembershipSenseless as _, MembershipTooEarly as _, MembershipInProgress as _, MembershipChanged as _, MembershipUnreachable as _, MembershipBehind as _, Transfer as _, MembershipTooMany as _, Removed as _}; match it {
    raft_client::pb::Refusal::None => { }
    raft_client::pb::Refusal::NotLeader => { }
    raft_client::pb::Refusal::Overloaded => { }
    raft_client::pb::Refusal::OutcomeUnknown => { }
    raft_client::pb::Refusal::SessionUnknown => { }
    raft_client::pb::Refusal::SessionStale => { }
    raft_client::pb::Refusal::TooLarge => { }
    raft_client::pb::Refusal::Invalid => { }
    raft_client::pb::Refusal::Stopping => { }
    raft_client::pb::Refusal::DiskFull => { }
    raft_client::pb::Refusal::Transferring => { }
    raft_client::pb::Refusal::MembershipSenseless => { }
    raft_client::pb::Refusal::MembershipTooEarly => { }
    raft_client::pb::Refusal::MembershipInProgress => { }
    raft_client::pb::Refusal::MembershipChanged => { }
    raft_client::pb::Refusal::MembershipUnreachable => { }
    raft_client::pb::Refusal::MembershipBehind => { }
    raft_client::pb::Refusal::Transfer => { }
    raft_client::pb::Refusal::MembershipTooMany => { }
    raft_client::pb::Refusal::Removed => { }
} } };
const _: () = { fn check(it: raft_client::pb::Refusal) { let _: raft_api::pb::Refusal = it; } };
use raft_client::pb::Removed as _;
const _: () = { fn check(it: &raft_client::pb::Removed) { let raft_client::pb::Removed { as_of: f0 } = it; let _: *const std::option::Option<raft_client::pb::LogId> = &raw const *f0; } };
const _: () = { fn check(it: raft_client::pb::Removed) { let _: raft_api::pb::Removed = it; } };
use raft_client::pb::Role as _;
const _: () = { fn check(it: &raft_client::pb::Role) { use raft_client::pb::Role::{Follower as _, PreCandidate as _, Candidate as _, Leader as _, Learner as _}; match it {
    raft_client::pb::Role::Follower => { }
    raft_client::pb::Role::PreCandidate => { }
    raft_client::pb::Role::Candidate => { }
    raft_client::pb::Role::Leader => { }
    raft_client::pb::Role::Learner => { }
} } };
const _: () = { fn check(it: raft_client::pb::Role) { let _: raft_api::pb::Role = it; } };
use raft_client::pb::Session as _;
const _: () = { fn check(it: &raft_client::pb::Session) { let raft_client::pb::Session { id: f0, sequence: f1, first_outstanding: f2 } = it; let _: *const u64 = &raw const *f0; let _: *const u64 = &raw const *f1; let _: *const u64 = &raw const *f2; } };
const _: () = { fn check(it: raft_client::pb::Session) { let _: raft_api::pb::Session = it; } };
use raft_client::pb::SetConfigurationRequest as _;
const _: () = { fn check(it: &raft_client::pb::SetConfigurationRequest) { let raft_client::pb::SetConfigurationRequest { members: f0, expected: f1, force: f2 } = it; let _: *const std::vec::Vec<raft_client::pb::Member> = &raw const *f0; let _: *const std::vec::Vec<raft_client::pb::Member> = &raw const *f1; let _: *const bool = &raw const *f2; } };
const _: () = { fn check(it: raft_client::pb::SetConfigurationRequest) { let _: raft_api::pb::SetConfigurationRequest = it; } };
use raft_client::pb::SetConfigurationResponse as _;
const _: () = { fn check(it: &raft_client::pb::SetConfigurationResponse) { let raft_client::pb::SetConfigurationResponse { header: f0, members: f1, joint: f2 } = it; let _: *const std::option::Option<raft_client::pb::Header> = &raw const *f0; let _: *const std::vec::Vec<raft_client::pb::Member> = &raw const *f1; let _: *const bool = &raw const *f2; } };
const _: () = { fn check(it: raft_client::pb::SetConfigurationResponse) { let _: raft_api::pb::SetConfigurationResponse = it; } };
use raft_client::pb::SetStopNoticeRequest as _;
const _: () = { fn check(it: &raft_client::pb::SetStopNoticeRequest) { let raft_client::pb::SetStopNoticeRequest { is_announced: f0 } = it; let _: *const bool = &raw const *f0; } };
const _: () = { fn check(it: raft_client::pb::SetStopNoticeRequest) { let _: raft_api::pb::SetStopNoticeRequest = it; } };
use raft_client::pb::SetStopNoticeResponse as _;
const _: () = { fn check(it: &raft_client::pb::SetStopNoticeResponse) { let raft_client::pb::SetStopNoticeResponse {  } = it; } };
const _: () = { fn check(it: raft_client::pb::SetStopNoticeResponse) { let _: raft_api::pb::SetStopNoticeResponse = it; } };
use raft_client::pb::SnapshotChunk as _;
const _: () = { fn check(it: &raft_client::pb::SnapshotChunk) { let raft_client::pb::SnapshotChunk { meta: f0, offset: f1, data: f2, checksum: f3, met: f4 } = it; let _: *const std::option::Option<raft_client::pb::SnapshotMeta> = &raw const *f0; let _: *const u64 = &raw const *f1; let _: *const raft_client::Bytes = &raw const *f2; let _: *const u32 = &raw const *f3; let _: *const std::vec::Vec<raft_client::pb::Acquaintance> = &raw const *f4; } };
const _: () = { fn check(it: raft_client::pb::SnapshotChunk) { let _: raft_api::pb::SnapshotChunk = it; } };
use raft_client::pb::SnapshotMeta as _;
const _: () = { fn check(it: &raft_client::pb::SnapshotMeta) { let raft_client::pb::SnapshotMeta { last: f0, membership: f1, size: f2, checksum: f3 } = it; let _: *const std::option::Option<raft_client::pb::LogId> = &raw const *f0; let _: *const raft_client::Bytes = &raw const *f1; let _: *const u64 = &raw const *f2; let _: *const u32 = &raw const *f3; } };
const _: () = { fn check(it: raft_client::pb::SnapshotMeta) { let _: raft_api::pb::SnapshotMeta = it; } };
use raft_client::pb::SnapshotReply as _;
const _: () = { fn check(it: &raft_client::pb::SnapshotReply) { let raft_client::pb::SnapshotReply { last: f0, next_offset: f1, installed: f2 } = it; let _: *const std::option::Option<raft_client::pb::LogId> = &raw const *f0; let _: *const u64 = &raw const *f1; let _: *const bool = &raw const *f2; } };
const _: () = { fn check(it: raft_client::pb::SnapshotReply) { let _: raft_api::pb::SnapshotReply = it; } };
use raft_client::pb::Stage as _;
const _: () = { fn check(it: &raft_client::pb::Stage) { let raft_client::pb::Stage { name: f0, count: f1, histogram: f2 } = it; let _: *const std::string::String = &raw const *f0; let _: *const u64 = &raw const *f1; let _: *const raft_client::Bytes = &raw const *f2; } };
const _: () = { fn check(it: raft_client::pb::Stage) { let _: raft_api::pb::Stage = it; } };
use raft_client::pb::StatusRequest as _;
const _: () = { fn check(it: &raft_client::pb::StatusRequest) { let raft_client::pb::StatusRequest { stages: f0 } = it; let _: *const bool = &raw const *f0; } };
const _: () = { fn check(it: raft_client::pb::StatusRequest) { let _: raft_api::pb::StatusRequest = it; } };
use raft_client::pb::StatusResponse as _;
const _: () = { fn check(it: &raft_client::pb::StatusResponse) { let raft_client::pb::StatusResponse { node_id: f0, cluster: f1, role: f2, term: f3, leader_id: f4, leader_addr: f5, first_index: f6, last_index: f7, durable_index: f8, commit_index: f9, applied_index: f10, snapshot_index: f11, state_hash: f12, peers: f13, sessions: f14, duplicates: f15, pid: f16, uptime_ms: f17, version: f18, debug_build: f19, incarnation: f20, data_dir: f21, entries_persisted: f22, syncs: f23, keys: f24, campaigns_timeout: f25, campaigns_leader_lost: f26, campaigns_transfer: f27, messages_dropped: f28, removed: f29, disk_slow: f30, snapshot_bytes_received: f31, disk_space: f32, stages: f33 } = it; let _: *const u64 = &raw const *f0; let _: *const std::string::String = &raw const *f1; let _: *const i32 = &raw const *f2; let _: *const u64 = &raw const *f3; let _: *const u64 = &raw const *f4; let _: *const std::string::String = &raw const *f5; let _: *const u64 = &raw const *f6; let _: *const u64 = &raw const *f7; let _: *const u64 = &raw const *f8; let _: *const u64 = &raw const *f9; let _: *const u64 = &raw const *f10; let _: *const u64 = &raw const *f11; let _: *const u64 = &raw const *f12; let _: *const std::vec::Vec<raft_client::pb::PeerStatus> = &raw const *f13; let _: *const u64 = &raw const *f14; let _: *const u64 = &raw const *f15; let _: *const u64 = &raw const *f16; let _: *const u64 = &raw const *f17; let _: *const std::string::String = &raw const *f18; let _: *const bool = &raw const *f19; let _: *const u64 = &raw const *f20; let _: *const std::string::String = &raw const *f21; let _: *const u64 = &raw const *f22; let _: *const u64 = &raw const *f23; let _: *const u64 = &raw const *f24; let _: *const u64 = &raw const *f25; let _: *const u64 = &raw const *f26; let _: *const u64 = &raw const *f27; let _: *const u64 = &raw const *f28; let _: *const bool = &raw const *f29; let _: *const bool = &raw const *f30; let _: *const u64 = &raw const *f31; let _: *const i32 = &raw const *f32; let _: *const std::vec::Vec<raft_client::pb::Stage> = &raw const *f33; } };
const _: () = { fn check(it: raft_client::pb::StatusResponse) { let _: raft_api::pb::StatusResponse = it; } };
use raft_client::pb::Stranger as _;
const _: () = { fn check(it: &raft_client::pb::Stranger) { let raft_client::pb::Stranger { known: f0 } = it; let _: *const u64 = &raw const *f0; } };
const _: () = { fn check(it: raft_client::pb::Stranger) { let _: raft_api::pb::Stranger = it; } };
use raft_client::pb::TimeoutNow as _;
const _: () = { fn check(it: &raft_client::pb::TimeoutNow) { let raft_client::pb::TimeoutNow {  } = it; } };
const _: () = { fn check(it: raft_client::pb::TimeoutNow) { let _: raft_api::pb::TimeoutNow = it; } };
use raft_client::pb::TransferLeadershipRequest as _;
const _: () = { fn check(it: &raft_client::pb::TransferLeadershipRequest) { let raft_client::pb::TransferLeadershipRequest { to: f0 } = it; let _: *const u64 = &raw const *f0; } };
const _: () = { fn check(it: raft_client::pb::TransferLeadershipRequest) { let _: raft_api::pb::TransferLeadershipRequest = it; } };
use raft_client::pb::TransferLeadershipResponse as _;
const _: () = { fn check(it: &raft_client::pb::TransferLeadershipResponse) { let raft_client::pb::TransferLeadershipResponse { header: f0 } = it; let _: *const std::option::Option<raft_client::pb::Header> = &raw const *f0; } };
const _: () = { fn check(it: raft_client::pb::TransferLeadershipResponse) { let _: raft_api::pb::TransferLeadershipResponse = it; } };
use raft_client::pb::UpgradeRequest as _;
const _: () = { fn check(it: &raft_client::pb::UpgradeRequest) { let raft_client::pb::UpgradeRequest {  } = it; } };
const _: () = { fn check(it: raft_client::pb::UpgradeRequest) { let _: raft_api::pb::UpgradeRequest = it; } };
use raft_client::pb::UpgradeResponse as _;
const _: () = { fn check(it: &raft_client::pb::UpgradeResponse) { let raft_client::pb::UpgradeResponse { header: f0, level: f1, level_before: f2, rules: f3, rules_before: f4 } = it; let _: *const std::option::Option<raft_client::pb::Header> = &raw const *f0; let _: *const u32 = &raw const *f1; let _: *const u32 = &raw const *f2; let _: *const u32 = &raw const *f3; let _: *const u32 = &raw const *f4; } };
const _: () = { fn check(it: raft_client::pb::UpgradeResponse) { let _: raft_api::pb::UpgradeResponse = it; } };
use raft_client::pb::Vote as _;
const _: () = { fn check(it: &raft_client::pb::Vote) { let raft_client::pb::Vote { last: f0, handed_over: f1, since: f2, yours: f3 } = it; let _: *const std::option::Option<raft_client::pb::LogId> = &raw const *f0; let _: *const bool = &raw const *f1; let _: *const std::option::Option<raft_client::pb::LogId> = &raw const *f2; let _: *const std::option::Option<raft_client::pb::LogId> = &raw const *f3; } };
const _: () = { fn check(it: raft_client::pb::Vote) { let _: raft_api::pb::Vote = it; } };
use raft_client::pb::VoteReply as _;
const _: () = { fn check(it: &raft_client::pb::VoteReply) { let raft_client::pb::VoteReply { granted: f0, asked: f1 } = it; let _: *const bool = &raw const *f0; let _: *const u64 = &raw const *f1; } };
const _: () = { fn check(it: raft_client::pb::VoteReply) { let _: raft_api::pb::VoteReply = it; } };
use raft_client::pb::cluster_rpc_client as _;
use raft_client::pb::cluster_rpc_client::ClusterRpcClient as _;
const _: () = { fn check<T>(it: &raft_client::pb::cluster_rpc_client::ClusterRpcClient<T>) { let raft_client::pb::cluster_rpc_client::ClusterRpcClient { .. } = it; } };
const _: () = { fn check<T>(it: raft_client::pb::cluster_rpc_client::ClusterRpcClient<T>) { let _: raft_api::pb::cluster_rpc_client::ClusterRpcClient<T> = it; } };
use raft_client::pb::cluster_rpc_server as _;
use raft_client::pb::cluster_rpc_server::ClusterRpc as _;
use raft_client::pb::cluster_rpc_server::ClusterRpcServer as _;
const _: () = { fn check<T>(it: &raft_client::pb::cluster_rpc_server::ClusterRpcServer<T>) { let raft_client::pb::cluster_rpc_server::ClusterRpcServer { .. } = it; } };
const _: () = { fn check<T>(it: raft_client::pb::cluster_rpc_server::ClusterRpcServer<T>) { let _: raft_api::pb::cluster_rpc_server::ClusterRpcServer<T> = it; } };
use raft_client::pb::cluster_rpc_server::SERVICE_NAME as _;
const _: () = { fn check() { let _: &str = raft_client::pb::cluster_rpc_server::SERVICE_NAME; } };
use raft_client::pb::etcd as _;
use raft_client::pb::etcd::Compare as _;
const _: () = { fn check(it: &raft_client::pb::etcd::Compare) { let raft_client::pb::etcd::Compare { result: f0, target: f1, key: f2, target_union: f3 } = it; let _: *const i32 = &raw const *f0; let _: *const i32 = &raw const *f1; let _: *const raft_client::Bytes = &raw const *f2; let _: *const std::option::Option<raft_client::pb::etcd::compare::TargetUnion> = &raw const *f3; } };
const _: () = { fn check(it: raft_client::pb::etcd::Compare) { let _: raft_api::pb::etcd::Compare = it; } };
use raft_client::pb::etcd::HashKvRequest as _;
const _: () = { fn check(it: &raft_client::pb::etcd::HashKvRequest) { let raft_client::pb::etcd::HashKvRequest { revision: f0 } = it; let _: *const i64 = &raw const *f0; } };
const _: () = { fn check(it: raft_client::pb::etcd::HashKvRequest) { let _: raft_api::pb::etcd::HashKvRequest = it; } };
use raft_client::pb::etcd::HashKvResponse as _;
const _: () = { fn check(it: &raft_client::pb::etcd::HashKvResponse) { let raft_client::pb::etcd::HashKvResponse { header: f0, hash: f1, compact_revision: f2 } = it; let _: *const std::option::Option<raft_client::pb::etcd::ResponseHeader> = &raw const *f0; let _: *const u32 = &raw const *f1; let _: *const i64 = &raw const *f2; } };
const _: () = { fn check(it: raft_client::pb::etcd::HashKvResponse) { let _: raft_api::pb::etcd::HashKvResponse = it; } };
use raft_client::pb::etcd::KeyValue as _;
const _: () = { fn check(it: &raft_client::pb::etcd::KeyValue) { let raft_client::pb::etcd::KeyValue { key: f0, value: f1 } = it; let _: *const raft_client::Bytes = &raw const *f0; let _: *const raft_client::Bytes = &raw const *f1; } };
const _: () = { fn check(it: raft_client::pb::etcd::KeyValue) { let _: raft_api::pb::etcd::KeyValue = it; } };
use raft_client::pb::etcd::Member as _;
const _: () = { fn check(it: &raft_client::pb::etcd::Member) { let raft_client::pb::etcd::Member { id: f0, name: f1 } = it; let _: *const u64 = &raw const *f0; let _: *const std::string::String = &raw const *f1; } };
const _: () = { fn check(it: raft_client::pb::etcd::Member) { let _: raft_api::pb::etcd::Member = it; } };
use raft_client::pb::etcd::MemberListRequest as _;
const _: () = { fn check(it: &raft_client::pb::etcd::MemberListRequest) { let raft_client::pb::etcd::MemberListRequest {  } = it; } };
const _: () = { fn check(it: raft_client::pb::etcd::MemberListRequest) { let _: raft_api::pb::etcd::MemberListRequest = it; } };
use raft_client::pb::etcd::MemberListResponse as _;
const _: () = { fn check(it: &raft_client::pb::etcd::MemberListResponse) { let raft_client::pb::etcd::MemberListResponse { members: f0 } = it; let _: *const std::vec::Vec<raft_client::pb::etcd::Member> = &raw const *f0; } };
const _: () = { fn check(it: raft_client::pb::etcd::MemberListResponse) { let _: raft_api::pb::etcd::MemberListResponse = it; } };
use raft_client::pb::etcd::PutRequest as _;
const _: () = { fn check(it: &raft_client::pb::etcd::PutRequest) { let raft_client::pb::etcd::PutRequest { key: f0, value: f1 } = it; let _: *const raft_client::Bytes = &raw const *f0; let _: *const raft_client::Bytes = &raw const *f1; } };
const _: () = { fn check(it: raft_client::pb::etcd::PutRequest) { let _: raft_api::pb::etcd::PutRequest = it; } };
use raft_client::pb::etcd::PutResponse as _;
const _: () = { fn check(it: &raft_client::pb::etcd::PutResponse) { let raft_client::pb::etcd::PutResponse { header: f0 } = it; let _: *const std::option::Option<raft_client::pb::etcd::ResponseHeader> = &raw const *f0; } };
const _: () = { fn check(it: raft_client::pb::etcd::PutResponse) { let _: raft_api::pb::etcd::PutResponse = it; } };
use raft_client::pb::etcd::RangeRequest as _;
const _: () = { fn check(it: &raft_client::pb::etcd::RangeRequest) { let raft_client::pb::etcd::RangeRequest { key: f0, serializable: f1 } = it; let _: *const raft_client::Bytes = &raw const *f0; let _: *const bool = &raw const *f1; } };
const _: () = { fn check(it: raft_client::pb::etcd::RangeRequest) { let _: raft_api::pb::etcd::RangeRequest = it; } };
use raft_client::pb::etcd::RangeResponse as _;
const _: () = { fn check(it: &raft_client::pb::etcd::RangeResponse) { let raft_client::pb::etcd::RangeResponse { header: f0, kvs: f1 } = it; let _: *const std::option::Option<raft_client::pb::etcd::ResponseHeader> = &raw const *f0; let _: *const std::vec::Vec<raft_client::pb::etcd::KeyValue> = &raw const *f1; } };
const _: () = { fn check(it: raft_client::pb::etcd::RangeResponse) { let _: raft_api::pb::etcd::RangeResponse = it; } };
use raft_client::pb::etcd::RequestOp as _;
const _: () = { fn check(it: &raft_client::pb::etcd::RequestOp) { let raft_client::pb::etcd::RequestOp { request: f0 } = it; let _: *const std::option::Option<raft_client::pb::etcd::request_op::Request> = &raw const *f0; } };
const _: () = { fn check(it: raft_client::pb::etcd::RequestOp) { let _: raft_api::pb::etcd::RequestOp = it; } };
use raft_client::pb::etcd::ResponseHeader as _;
const _: () = { fn check(it: &raft_client::pb::etcd::ResponseHeader) { let raft_client::pb::etcd::ResponseHeader { cluster_id: f0, member_id: f1, revision: f2, raft_term: f3 } = it; let _: *const u64 = &raw const *f0; let _: *const u64 = &raw const *f1; let _: *const i64 = &raw const *f2; let _: *const u64 = &raw const *f3; } };
const _: () = { fn check(it: raft_client::pb::etcd::ResponseHeader) { let _: raft_api::pb::etcd::ResponseHeader = it; } };
use raft_client::pb::etcd::ResponseOp as _;
const _: () = { fn check(it: &raft_client::pb::etcd::ResponseOp) { let raft_client::pb::etcd::ResponseOp { response: f0 } = it; let _: *const std::option::Option<raft_client::pb::etcd::response_op::Response> = &raw const *f0; } };
const _: () = { fn check(it: raft_client::pb::etcd::ResponseOp) { let _: raft_api::pb::etcd::ResponseOp = it; } };
use raft_client::pb::etcd::StatusRequest as _;
const _: () = { fn check(it: &raft_client::pb::etcd::StatusRequest) { let raft_client::pb::etcd::StatusRequest {  } = it; } };
const _: () = { fn check(it: raft_client::pb::etcd::StatusRequest) { let _: raft_api::pb::etcd::StatusRequest = it; } };
use raft_client::pb::etcd::StatusResponse as _;
const _: () = { fn check(it: &raft_client::pb::etcd::StatusResponse) { let raft_client::pb::etcd::StatusResponse { header: f0, version: f1, leader: f2, raft_index: f3, raft_term: f4, raft_applied_index: f5 } = it; let _: *const std::option::Option<raft_client::pb::etcd::ResponseHeader> = &raw const *f0; let _: *const std::string::String = &raw const *f1; let _: *const u64 = &raw const *f2; let _: *const u64 = &raw const *f3; let _: *const u64 = &raw const *f4; let _: *const u64 = &raw const *f5; } };
const _: () = { fn check(it: raft_client::pb::etcd::StatusResponse) { let _: raft_api::pb::etcd::StatusResponse = it; } };
use raft_client::pb::etcd::TxnRequest as _;
const _: () = { fn check(it: &raft_client::pb::etcd::TxnRequest) { let raft_client::pb::etcd::TxnRequest { compare: f0, success: f1, failure: f2 } = it; let _: *const std::vec::Vec<raft_client::pb::etcd::Compare> = &raw const *f0; let _: *const std::vec::Vec<raft_client::pb::etcd::RequestOp> = &raw const *f1; let _: *const std::vec::Vec<raft_client::pb::etcd::RequestOp> = &raw const *f2; } };
const _: () = { fn check(it: raft_client::pb::etcd::TxnRequest) { let _: raft_api::pb::etcd::TxnRequest = it; } };
use raft_client::pb::etcd::TxnResponse as _;
const _: () = { fn check(it: &raft_client::pb::etcd::TxnResponse) { let raft_client::pb::etcd::TxnResponse { header: f0, succeeded: f1, responses: f2 } = it; let _: *const std::option::Option<raft_client::pb::etcd::ResponseHeader> = &raw const *f0; let _: *const bool = &raw const *f1; let _: *const std::vec::Vec<raft_client::pb::etcd::ResponseOp> = &raw const *f2; } };
const _: () = { fn check(it: raft_client::pb::etcd::TxnResponse) { let _: raft_api::pb::etcd::TxnResponse = it; } };
use raft_client::pb::etcd::cluster_client as _;
use raft_client::pb::etcd::cluster_client::ClusterClient as _;
const _: () = { fn check<T>(it: &raft_client::pb::etcd::cluster_client::ClusterClient<T>) { let raft_client::pb::etcd::cluster_client::ClusterClient { .. } = it; } };
const _: () = { fn check<T>(it: raft_client::pb::etcd::cluster_client::ClusterClient<T>) { let _: raft_api::pb::etcd::cluster_client::ClusterClient<T> = it; } };
use raft_client::pb::etcd::cluster_server as _;
use raft_client::pb::etcd::cluster_server::Cluster as _;
use raft_client::pb::etcd::cluster_server::ClusterServer as _;
const _: () = { fn check<T>(it: &raft_client::pb::etcd::cluster_server::ClusterServer<T>) { let raft_client::pb::etcd::cluster_server::ClusterServer { .. } = it; } };
const _: () = { fn check<T>(it: raft_client::pb::etcd::cluster_server::ClusterServer<T>) { let _: raft_api::pb::etcd::cluster_server::ClusterServer<T> = it; } };
use raft_client::pb::etcd::cluster_server::SERVICE_NAME as _;
const _: () = { fn check() { let _: &str = raft_client::pb::etcd::cluster_server::SERVICE_NAME; } };
use raft_client::pb::etcd::compare as _;
use raft_client::pb::etcd::compare::CompareResult as _;
const _: () = { fn check(it: &raft_client::pb::etcd::compare::CompareResult) { use raft_client::pb::etcd::compare::CompareResult::{Equal as _, Greater as _, Less as _, NotEqual as _}; match it {
    raft_client::pb::etcd::compare::CompareResult::Equal => { }
    raft_client::pb::etcd::compare::CompareResult::Greater => { }
    raft_client::pb::etcd::compare::CompareResult::Less => { }
    raft_client::pb::etcd::compare::CompareResult::NotEqual => { }
} } };
const _: () = { fn check(it: raft_client::pb::etcd::compare::CompareResult) { let _: raft_api::pb::etcd::compare::CompareResult = it; } };
use raft_client::pb::etcd::compare::CompareTarget as _;
const _: () = { fn check(it: &raft_client::pb::etcd::compare::CompareTarget) { use raft_client::pb::etcd::compare::CompareTarget::{Version as _, Create as _, Mod as _, Value as _}; match it {
    raft_client::pb::etcd::compare::CompareTarget::Version => { }
    raft_client::pb::etcd::compare::CompareTarget::Create => { }
    raft_client::pb::etcd::compare::CompareTarget::Mod => { }
    raft_client::pb::etcd::compare::CompareTarget::Value => { }
} } };
const _: () = { fn check(it: raft_client::pb::etcd::compare::CompareTarget) { let _: raft_api::pb::etcd::compare::CompareTarget = it; } };
use raft_client::pb::etcd::compare::TargetUnion as _;
const _: () = { fn check(it: &raft_client::pb::etcd::compare::TargetUnion) { use raft_client::pb::etcd::compare::TargetUnion::{Version as _, Value as _}; match it {
    raft_client::pb::etcd::compare::TargetUnion::Version(f0) => { let _: *const i64 = &raw const *f0; }
    raft_client::pb::etcd::compare::TargetUnion::Value(f0) => { let _: *const raft_client::Bytes = &raw const *f0; }
} } };
const _: () = { fn check(it: raft_client::pb::etcd::compare::TargetUnion) { let _: raft_api::pb::etcd::compare::TargetUnion = it; } };
use raft_client::pb::etcd::kv_client as _;
use raft_client::pb::etcd::kv_client::KvClient as _;
const _: () = { fn check<T>(it: &raft_client::pb::etcd::kv_client::KvClient<T>) { let raft_client::pb::etcd::kv_client::KvClient { .. } = it; } };
const _: () = { fn check<T>(it: raft_client::pb::etcd::kv_client::KvClient<T>) { let _: raft_api::pb::etcd::kv_client::KvClient<T> = it; } };
use raft_client::pb::etcd::kv_server as _;
use raft_client::pb::etcd::kv_server::Kv as _;
use raft_client::pb::etcd::kv_server::KvServer as _;
const _: () = { fn check<T>(it: &raft_client::pb::etcd::kv_server::KvServer<T>) { let raft_client::pb::etcd::kv_server::KvServer { .. } = it; } };
const _: () = { fn check<T>(it: raft_client::pb::etcd::kv_server::KvServer<T>) { let _: raft_api::pb::etcd::kv_server::KvServer<T> = it; } };
use raft_client::pb::etcd::kv_server::SERVICE_NAME as _;
const _: () = { fn check() { let _: &str = raft_client::pb::etcd::kv_server::SERVICE_NAME; } };
use raft_client::pb::etcd::maintenance_client as _;
use raft_client::pb::etcd::maintenance_client::MaintenanceClient as _;
const _: () = { fn check<T>(it: &raft_client::pb::etcd::maintenance_client::MaintenanceClient<T>) { let raft_client::pb::etcd::maintenance_client::MaintenanceClient { .. } = it; } };
const _: () = { fn check<T>(it: raft_client::pb::etcd::maintenance_client::MaintenanceClient<T>) { let _: raft_api::pb::etcd::maintenance_client::MaintenanceClient<T> = it; } };
use raft_client::pb::etcd::maintenance_server as _;
use raft_client::pb::etcd::maintenance_server::Maintenance as _;
use raft_client::pb::etcd::maintenance_server::MaintenanceServer as _;
const _: () = { fn check<T>(it: &raft_client::pb::etcd::maintenance_server::MaintenanceServer<T>) { let raft_client::pb::etcd::maintenance_server::MaintenanceServer { .. } = it; } };
const _: () = { fn check<T>(it: raft_client::pb::etcd::maintenance_server::MaintenanceServer<T>) { let _: raft_api::pb::etcd::maintenance_server::MaintenanceServer<T> = it; } };
use raft_client::pb::etcd::maintenance_server::SERVICE_NAME as _;
const _: () = { fn check() { let _: &str = raft_client::pb::etcd::maintenance_server::SERVICE_NAME; } };
use raft_client::pb::etcd::request_op as _;
use raft_client::pb::etcd::request_op::Request as _;
const _: () = { fn check(it: &raft_client::pb::etcd::request_op::Request) { use raft_client::pb::etcd::request_op::Request::{RequestRange as _, RequestPut as _}; match it {
    raft_client::pb::etcd::request_op::Request::RequestRange(f0) => { let _: *const raft_client::pb::etcd::RangeRequest = &raw const *f0; }
    raft_client::pb::etcd::request_op::Request::RequestPut(f0) => { let _: *const raft_client::pb::etcd::PutRequest = &raw const *f0; }
} } };
const _: () = { fn check(it: raft_client::pb::etcd::request_op::Request) { let _: raft_api::pb::etcd::request_op::Request = it; } };
use raft_client::pb::etcd::response_op as _;
use raft_client::pb::etcd::response_op::Response as _;
const _: () = { fn check(it: &raft_client::pb::etcd::response_op::Response) { use raft_client::pb::etcd::response_op::Response::{ResponseRange as _, ResponsePut as _}; match it {
    raft_client::pb::etcd::response_op::Response::ResponseRange(f0) => { let _: *const raft_client::pb::etcd::RangeResponse = &raw const *f0; }
    raft_client::pb::etcd::response_op::Response::ResponsePut(f0) => { let _: *const raft_client::pb::etcd::PutResponse = &raw const *f0; }
} } };
const _: () = { fn check(it: raft_client::pb::etcd::response_op::Response) { let _: raft_api::pb::etcd::response_op::Response = it; } };
use raft_client::pb::kv_client as _;
use raft_client::pb::kv_client::KvClient as _;
const _: () = { fn check<T>(it: &raft_client::pb::kv_client::KvClient<T>) { let raft_client::pb::kv_client::KvClient { .. } = it; } };
const _: () = { fn check<T>(it: raft_client::pb::kv_client::KvClient<T>) { let _: raft_api::pb::kv_client::KvClient<T> = it; } };
use raft_client::pb::kv_server as _;
use raft_client::pb::kv_server::Kv as _;
use raft_client::pb::kv_server::KvServer as _;
const _: () = { fn check<T>(it: &raft_client::pb::kv_server::KvServer<T>) { let raft_client::pb::kv_server::KvServer { .. } = it; } };
const _: () = { fn check<T>(it: raft_client::pb::kv_server::KvServer<T>) { let _: raft_api::pb::kv_server::KvServer<T> = it; } };
use raft_client::pb::kv_server::SERVICE_NAME as _;
const _: () = { fn check() { let _: &str = raft_client::pb::kv_server::SERVICE_NAME; } };
use raft_client::pb::management_rpc_client as _;
use raft_client::pb::management_rpc_client::ManagementRpcClient as _;
const _: () = { fn check<T>(it: &raft_client::pb::management_rpc_client::ManagementRpcClient<T>) { let raft_client::pb::management_rpc_client::ManagementRpcClient { .. } = it; } };
const _: () = { fn check<T>(it: raft_client::pb::management_rpc_client::ManagementRpcClient<T>) { let _: raft_api::pb::management_rpc_client::ManagementRpcClient<T> = it; } };
use raft_client::pb::management_rpc_server as _;
use raft_client::pb::management_rpc_server::ManagementRpc as _;
use raft_client::pb::management_rpc_server::ManagementRpcServer as _;
const _: () = { fn check<T>(it: &raft_client::pb::management_rpc_server::ManagementRpcServer<T>) { let raft_client::pb::management_rpc_server::ManagementRpcServer { .. } = it; } };
const _: () = { fn check<T>(it: raft_client::pb::management_rpc_server::ManagementRpcServer<T>) { let _: raft_api::pb::management_rpc_server::ManagementRpcServer<T> = it; } };
use raft_client::pb::management_rpc_server::SERVICE_NAME as _;
const _: () = { fn check() { let _: &str = raft_client::pb::management_rpc_server::SERVICE_NAME; } };
use raft_client::pb::peer_message as _;
use raft_client::pb::peer_message::Body as _;
const _: () = { fn check(it: &raft_client::pb::peer_message::Body) { use raft_client::pb::peer_message::Body::{PreVote as _, PreVoteReply as _, Vote as _, VoteReply as _, Append as _, AppendMatched as _, AppendConflict as _, Heartbeat as _, HeartbeatReply as _, SnapshotChunk as _, SnapshotReply as _, Stranger as _, TimeoutNow as _, ReadIndex as _, ReadIndexReply as _, Removed as _}; match it {
    raft_client::pb::peer_message::Body::PreVote(f0) => { let _: *const raft_client::pb::PreVote = &raw const *f0; }
    raft_client::pb::peer_message::Body::PreVoteReply(f0) => { let _: *const raft_client::pb::VoteReply = &raw const *f0; }
    raft_client::pb::peer_message::Body::Vote(f0) => { let _: *const raft_client::pb::Vote = &raw const *f0; }
    raft_client::pb::peer_message::Body::VoteReply(f0) => { let _: *const raft_client::pb::VoteReply = &raw const *f0; }
    raft_client::pb::peer_message::Body::Append(f0) => { let _: *const raft_client::pb::Append = &raw const *f0; }
    raft_client::pb::peer_message::Body::AppendMatched(f0) => { let _: *const raft_client::pb::AppendMatched = &raw const *f0; }
    raft_client::pb::peer_message::Body::AppendConflict(f0) => { let _: *const raft_client::pb::AppendConflict = &raw const *f0; }
    raft_client::pb::peer_message::Body::Heartbeat(f0) => { let _: *const raft_client::pb::Heartbeat = &raw const *f0; }
    raft_client::pb::peer_message::Body::HeartbeatReply(f0) => { let _: *const raft_client::pb::HeartbeatReply = &raw const *f0; }
    raft_client::pb::peer_message::Body::SnapshotChunk(f0) => { let _: *const raft_client::pb::SnapshotChunk = &raw const *f0; }
    raft_client::pb::peer_message::Body::SnapshotReply(f0) => { let _: *const raft_client::pb::SnapshotReply = &raw const *f0; }
    raft_client::pb::peer_message::Body::Stranger(f0) => { let _: *const raft_client::pb::Stranger = &raw const *f0; }
    raft_client::pb::peer_message::Body::TimeoutNow(f0) => { let _: *const raft_client::pb::TimeoutNow = &raw const *f0; }
    raft_client::pb::peer_message::Body::ReadIndex(f0) => { let _: *const raft_client::pb::ReadIndex = &raw const *f0; }
    raft_client::pb::peer_message::Body::ReadIndexReply(f0) => { let _: *const raft_client::pb::ReadIndexReply = &raw const *f0; }
    raft_client::pb::peer_message::Body::Removed(f0) => { let _: *const raft_client::pb::Removed = &raw const *f0; }
} } };
const _: () = { fn check(it: raft_client::pb::peer_message::Body) { let _: raft_api::pb::peer_message::Body = it; } };
use raft_client::pb::peer_rpc_client as _;
use raft_client::pb::peer_rpc_client::PeerRpcClient as _;
const _: () = { fn check<T>(it: &raft_client::pb::peer_rpc_client::PeerRpcClient<T>) { let raft_client::pb::peer_rpc_client::PeerRpcClient { .. } = it; } };
const _: () = { fn check<T>(it: raft_client::pb::peer_rpc_client::PeerRpcClient<T>) { let _: raft_api::pb::peer_rpc_client::PeerRpcClient<T> = it; } };
use raft_client::pb::peer_rpc_server as _;
use raft_client::pb::peer_rpc_server::PeerRpc as _;
use raft_client::pb::peer_rpc_server::PeerRpcServer as _;
const _: () = { fn check<T>(it: &raft_client::pb::peer_rpc_server::PeerRpcServer<T>) { let raft_client::pb::peer_rpc_server::PeerRpcServer { .. } = it; } };
const _: () = { fn check<T>(it: raft_client::pb::peer_rpc_server::PeerRpcServer<T>) { let _: raft_api::pb::peer_rpc_server::PeerRpcServer<T> = it; } };
use raft_client::pb::peer_rpc_server::SERVICE_NAME as _;
const _: () = { fn check() { let _: &str = raft_client::pb::peer_rpc_server::SERVICE_NAME; } };

// raft_bench of release fadb1e0
use raft_bench::ArrivalRate as _;
const _: () = { fn check(it: &raft_bench::ArrivalRate) { let raft_bench::ArrivalRate { rate: f0, arrivals: f1 } = it; let _: *const f64 = &raw const *f0; let _: *const raft_bench::Arrivals = &raw const *f1; } };
const _: () = { fn check(it: raft_bench::ArrivalRate) -> impl std::clone::Clone + std::cmp::PartialEq + std::fmt::Debug + std::marker::Copy + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };
use raft_bench::Arrivals as _;
const _: () = { fn check(it: &raft_bench::Arrivals) { use raft_bench::Arrivals::{Constant as _, Poisson as _}; match it {
    raft_bench::Arrivals::Constant => { }
    raft_bench::Arrivals::Poisson => { }
} } };
const _: () = { fn check(it: raft_bench::Arrivals) -> impl clap::ValueEnum + std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::default::Default + std::fmt::Debug + std::fmt::Display + std::marker::Copy + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };
use raft_bench::Bench as _;
const _: () = { fn check(it: &raft_bench::Bench) { let raft_bench::Bench { .. } = it; } };
const _: () = { fn check(a0: &mut raft_bench::Bench) { let _: std::io::Result<()> = <raft_bench::Bench>::open_history(a0); } };
const _: () = { fn check(a0: &raft_bench::Bench) { let _: std::option::Option<(std::time::Duration, std::time::Duration)> = <raft_bench::Bench>::overrun(a0); } };
const _: () = { fn check(a0: &raft_bench::Bench) { let _: std::vec::Vec<std::string::String> = <raft_bench::Bench>::strange_endpoints(a0); } };
const _: () = { fn check(a0: &raft_bench::Bench) { let _: std::option::Option<&raft_sdk::Client> = <raft_bench::Bench>::client(a0); } };
const _: () = { fn check(a0: &raft_bench::Bench) { let _: _ = <raft_bench::Bench>::watch_faults(a0); } };
const _: () = { fn check(a0: &raft_bench::Bench) { let _: &raft_bench::Cluster = <raft_bench::Bench>::cluster(a0); } };
const _: () = { fn check(a0: &raft_bench::Bench) { let _: raft_bench::StopHandle = <raft_bench::Bench>::stop_handle(a0); } };
const _: () = { fn check(a0: &raft_bench::Bench) { let _: raft_bench::StopHandle = <raft_bench::Bench>::brake(a0); } };
const _: () = { fn check(a0: &raft_bench::Bench) { let _: _ = <raft_bench::Bench>::watch(a0); } };
const _: () = { async fn check(a0: raft_bench::Bench) { let _: raft_bench::Summary = <raft_bench::Bench>::run(a0).await; } };
const _: () = { fn check(it: raft_bench::Bench) -> impl std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };
use raft_bench::Bin as _;
const _: () = { fn check(it: &raft_bench::Bin) { let raft_bench::Bin { from_us: f0, to_us: f1, count: f2 } = it; let _: *const u64 = &raw const *f0; let _: *const u64 = &raw const *f1; let _: *const u64 = &raw const *f2; } };
const _: () = { fn check(it: raft_bench::Bin) -> impl serde::Serialize + std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::fmt::Debug + std::marker::Copy + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };
use raft_bench::Brake as _;
const _: () = { fn check(it: raft_bench::Brake) { let _: raft_bench::StopHandle = it; } };
use raft_bench::Cluster as _;
const _: () = { fn check(it: &raft_bench::Cluster) { let raft_bench::Cluster { name: f0, nodes: f1, up: f2, leader: f3, term: f4, debug_build: f5 } = it; let _: *const std::string::String = &raw const *f0; let _: *const usize = &raw const *f1; let _: *const usize = &raw const *f2; let _: *const u64 = &raw const *f3; let _: *const u64 = &raw const *f4; let _: *const bool = &raw const *f5; } };
const _: () = { fn check<'de>(it: raft_bench::Cluster) -> impl serde::Deserialize<'de> where raft_bench::Cluster: std::default::Default { it } };
const _: () = { fn check(it: raft_bench::Cluster) -> impl serde::Serialize + std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::default::Default + std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };
use raft_bench::CompareError as _;
const _: () = { fn check(it: &raft_bench::CompareError) { use raft_bench::CompareError::{Unreadable as _, Unlike as _}; match it {
    raft_bench::CompareError::Unreadable(f0, f1) => { let _: *const std::path::PathBuf = &raw const *f0; let _: *const std::string::String = &raw const *f1; }
    raft_bench::CompareError::Unlike(f0) => { let _: *const std::string::String = &raw const *f0; }
} } };
const _: () = { fn check(it: raft_bench::CompareError) -> impl std::error::Error + std::fmt::Debug + std::fmt::Display + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };
use raft_bench::Comparison as _;
const _: () = { fn check(it: &raft_bench::Comparison) { let raft_bench::Comparison { .. } = it; } };
const _: () = { fn check(a0: &raft_bench::Run, a1: &raft_bench::Run, a2: f64) { let _: std::result::Result<raft_bench::Comparison, raft_bench::CompareError> = <raft_bench::Comparison>::of(a0, a1, a2); } };
const _: () = { fn check(a0: &raft_bench::Comparison) { let _: raft_bench::Ending = <raft_bench::Comparison>::ending(a0); } };
const _: () = { fn check(a0: &raft_bench::Comparison) { let _: std::string::String = <raft_bench::Comparison>::text(a0); } };
const _: () = { fn check(it: raft_bench::Comparison) -> impl serde::Serialize + std::clone::Clone + std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };
use raft_bench::Cpu as _;
const _: () = { fn check(it: &raft_bench::Cpu) { let raft_bench::Cpu { client: f0, nodes: f1 } = it; let _: *const std::time::Duration = &raw const *f0; let _: *const std::vec::Vec<raft_bench::NodeCpu> = &raw const *f1; } };
const _: () = { fn check(it: raft_bench::Cpu) -> impl serde::Serialize + std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::default::Default + std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };
use raft_bench::Ending as _;
const _: () = { fn check(it: &raft_bench::Ending) { use raft_bench::Ending::{NoWorse as _, Worse as _, Inconclusive as _, Unsafe as _}; match it {
    raft_bench::Ending::NoWorse => { }
    raft_bench::Ending::Worse => { }
    raft_bench::Ending::Inconclusive => { }
    raft_bench::Ending::Unsafe => { }
} } };
const _: () = { fn check(it: raft_bench::Ending) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::fmt::Debug + std::marker::Copy + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };
use raft_bench::Expectation as _;
const _: () = { fn check(it: &raft_bench::Expectation) { let raft_bench::Expectation { .. } = it; } };
const _: () = { fn check(a0: &raft_bench::Expectation, a1: &raft_bench::Kept) { let _: raft_bench::Judged = <raft_bench::Expectation>::judged(a0, a1); } };
const _: () = { fn check(a0: &raft_bench::Expectation) { let _: bool = <raft_bench::Expectation>::needs_verification(a0); } };
const _: () = { fn check(a0: &raft_bench::Expectation, a1: &raft_bench::Summary) { let _: raft_bench::Kept = <raft_bench::Expectation>::judge(a0, a1); } };
const _: () = { fn check(it: raft_bench::Expectation) -> impl std::str::FromStr<Err = std::string::String> { it } };
const _: () = { fn check(it: raft_bench::Expectation) -> impl std::clone::Clone + std::cmp::PartialEq + std::fmt::Debug + std::fmt::Display + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };
use raft_bench::Failover as _;
const _: () = { fn check(it: &raft_bench::Failover) { let raft_bench::Failover { at: f0, fault: f1, leader_before: f2, term_before: f3, leader_after: f4, term_after: f5, detect_us: f6, elect_us: f7, redirect_us: f8, outage: f9, retries: f10 } = it; let _: *const std::time::Duration = &raw const *f0; let _: *const std::option::Option<std::string::String> = &raw const *f1; let _: *const u64 = &raw const *f2; let _: *const u64 = &raw const *f3; let _: *const u64 = &raw const *f4; let _: *const u64 = &raw const *f5; let _: *const std::option::Option<u64> = &raw const *f6; let _: *const u64 = &raw const *f7; let _: *const u64 = &raw const *f8; let _: *const std::time::Duration = &raw const *f9; let _: *const u64 = &raw const *f10; } };
const _: () = { fn check(it: raft_bench::Failover) -> impl serde::Serialize + std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };
use raft_bench::FaultEvent as _;
const _: () = { fn check(it: &raft_bench::FaultEvent) { let raft_bench::FaultEvent { at: f0, kind: f1, node: f2, role: f3 } = it; let _: *const std::time::Duration = &raw const *f0; let _: *const std::string::String = &raw const *f1; let _: *const u64 = &raw const *f2; let _: *const std::string::String = &raw const *f3; } };
const _: () = { fn check(a0: &raft_bench::FaultEvent) { let _: std::string::String = <raft_bench::FaultEvent>::label(a0); } };
const _: () = { fn check(it: raft_bench::FaultEvent) -> impl serde::Serialize + std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };
use raft_bench::GRACE as _;
const _: () = { fn check() { let _: std::time::Duration = raft_bench::GRACE; } };
use raft_bench::GapSummary as _;
const _: () = { fn check(it: &raft_bench::GapSummary) { let raft_bench::GapSummary { at: f0, length: f1, leader_before: f2, term_before: f3, leader_after: f4, term_after: f5 } = it; let _: *const std::time::Duration = &raw const *f0; let _: *const std::time::Duration = &raw const *f1; let _: *const u64 = &raw const *f2; let _: *const u64 = &raw const *f3; let _: *const u64 = &raw const *f4; let _: *const u64 = &raw const *f5; } };
const _: () = { fn check<'de>(it: raft_bench::GapSummary) -> impl serde::Deserialize<'de> where raft_bench::GapSummary: std::default::Default { it } };
const _: () = { fn check(it: raft_bench::GapSummary) -> impl serde::Serialize + std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::default::Default + std::fmt::Debug + std::marker::Copy + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };
use raft_bench::InvalidPlan as _;
const _: () = { fn check(it: &raft_bench::InvalidPlan) { use raft_bench::InvalidPlan::{ProposalsVerified as _, ListsAndKeys as _, ValuesTooShort as _, NotOfEtcd as _, EtcdVerified as _, NoHistory as _, HistoryAfterWarmup as _}; match it {
    raft_bench::InvalidPlan::ProposalsVerified => { }
    raft_bench::InvalidPlan::ListsAndKeys => { }
    raft_bench::InvalidPlan::ValuesTooShort => { }
    raft_bench::InvalidPlan::NotOfEtcd(f0) => { let _: *const &'static str = &raw const *f0; }
    raft_bench::InvalidPlan::EtcdVerified => { }
    raft_bench::InvalidPlan::NoHistory => { }
    raft_bench::InvalidPlan::HistoryAfterWarmup => { }
} } };
const _: () = { fn check(it: raft_bench::InvalidPlan) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::error::Error + std::fmt::Debug + std::fmt::Display + std::marker::Copy + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };
use raft_bench::Judged as _;
const _: () = { fn check(it: &raft_bench::Judged) { let raft_bench::Judged { what: f0, kept: f1, measured: f2 } = it; let _: *const std::string::String = &raw const *f0; let _: *const bool = &raw const *f1; let _: *const std::string::String = &raw const *f2; } };
const _: () = { fn check(it: raft_bench::Judged) -> impl serde::Serialize + std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };
use raft_bench::Kept as _;
const _: () = { fn check(it: &raft_bench::Kept) { use raft_bench::Kept::{Yes as _, No as _, Untold as _}; match it {
    raft_bench::Kept::Yes(f0) => { let _: *const std::string::String = &raw const *f0; }
    raft_bench::Kept::No(f0) => { let _: *const std::string::String = &raw const *f0; }
    raft_bench::Kept::Untold(f0) => { let _: *const std::string::String = &raw const *f0; }
} } };
const _: () = { fn check(it: raft_bench::Kept) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };
use raft_bench::KeyChoice as _;
const _: () = { fn check(it: &raft_bench::KeyChoice) { use raft_bench::KeyChoice::{Uniform as _, Zipf as _, Sequential as _}; match it {
    raft_bench::KeyChoice::Uniform => { }
    raft_bench::KeyChoice::Zipf(f0) => { let _: *const f64 = &raw const *f0; }
    raft_bench::KeyChoice::Sequential => { }
} } };
const _: () = { fn check(it: raft_bench::KeyChoice) -> impl std::str::FromStr<Err = std::string::String> { it } };
const _: () = { fn check(it: raft_bench::KeyChoice) -> impl std::clone::Clone + std::cmp::PartialEq + std::fmt::Debug + std::fmt::Display + std::marker::Copy + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };
use raft_bench::Kind as _;
const _: () = { fn check(it: &raft_bench::Kind) { use raft_bench::Kind::{Put as _, Get as _, Cas as _, Append as _, Propose as _}; match it {
    raft_bench::Kind::Put => { }
    raft_bench::Kind::Get => { }
    raft_bench::Kind::Cas => { }
    raft_bench::Kind::Append => { }
    raft_bench::Kind::Propose => { }
} } };
const _: () = { fn check() { let _: [raft_bench::Kind; 5] = <raft_bench::Kind>::ALL; } };
const _: () = { fn check(a0: raft_bench::Kind) { let _: &'static str = <raft_bench::Kind>::name(a0); } };
const _: () = { fn check(a0: raft_bench::Kind) { let _: bool = <raft_bench::Kind>::is_read(a0); } };
const _: () = { fn check(it: raft_bench::Kind) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::Ord + std::cmp::PartialEq + std::cmp::PartialOrd + std::fmt::Debug + std::hash::Hash + std::marker::Copy + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };
use raft_bench::Latency as _;
const _: () = { fn check(it: &raft_bench::Latency) { let raft_bench::Latency { count: f0, p50: f1, p90: f2, p99: f3, p99_9: f4, p99_99: f5, max: f6, mean: f7 } = it; let _: *const u64 = &raw const *f0; let _: *const u64 = &raw const *f1; let _: *const u64 = &raw const *f2; let _: *const u64 = &raw const *f3; let _: *const u64 = &raw const *f4; let _: *const u64 = &raw const *f5; let _: *const u64 = &raw const *f6; let _: *const u64 = &raw const *f7; } };
const _: () = { fn check<'de>(it: raft_bench::Latency) -> impl serde::Deserialize<'de> where raft_bench::Latency: std::default::Default { it } };
const _: () = { fn check(it: raft_bench::Latency) -> impl serde::Serialize + std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::default::Default + std::fmt::Debug + std::marker::Copy + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };
use raft_bench::Load as _;
const _: () = { fn check(it: &raft_bench::Load) { let raft_bench::Load { system: f0, mix: f1, concurrency: f2, pipeline: f3, connections: f4, value_bytes_min: f5, value_bytes_max: f6, key_bytes: f7, keys: f8, key_choice: f9, rate_per_s: f10, arrivals: f11, consistency: f12, read_from: f13, warmup: f14, seed: f15 } = it; let _: *const raft_bench::System = &raw const *f0; let _: *const std::string::String = &raw const *f1; let _: *const usize = &raw const *f2; let _: *const usize = &raw const *f3; let _: *const usize = &raw const *f4; let _: *const usize = &raw const *f5; let _: *const usize = &raw const *f6; let _: *const usize = &raw const *f7; let _: *const u64 = &raw const *f8; let _: *const std::string::String = &raw const *f9; let _: *const std::option::Option<f64> = &raw const *f10; let _: *const std::option::Option<std::string::String> = &raw const *f11; let _: *const &'static str = &raw const *f12; let _: *const &'static str = &raw const *f13; let _: *const std::time::Duration = &raw const *f14; let _: *const u64 = &raw const *f15; } };
const _: () = { fn check(it: raft_bench::Load) -> impl serde::Serialize + std::clone::Clone + std::cmp::PartialEq + std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };
use raft_bench::Mix as _;
const _: () = { fn check(it: &raft_bench::Mix) { let raft_bench::Mix { .. } = it; } };
const _: () = { fn check(a0: raft_bench::Kind) { let _: raft_bench::Mix = <raft_bench::Mix>::only(a0); } };
const _: () = { fn check(a0: &raft_bench::Mix) { let _: _ = <raft_bench::Mix>::kinds(a0); } };
const _: () = { fn check(a0: &raft_bench::Mix, a1: raft_bench::Kind) { let _: bool = <raft_bench::Mix>::has(a0, a1); } };
const _: () = { fn check(it: raft_bench::Mix) -> impl std::str::FromStr<Err = raft_bench::MixError> { it } };
const _: () = { fn check(it: raft_bench::Mix) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::fmt::Debug + std::fmt::Display + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };
use raft_bench::MixError as _;
const _: () = { fn check(it: &raft_bench::MixError) { use raft_bench::MixError::{Kind as _, Weight as _, Twice as _}; match it {
    raft_bench::MixError::Kind(f0) => { let _: *const std::string::String = &raw const *f0; }
    raft_bench::MixError::Weight(f0) => { let _: *const std::string::String = &raw const *f0; }
    raft_bench::MixError::Twice(f0) => { let _: *const &'static str = &raw const *f0; }
} } };
const _: () = { fn check(it: raft_bench::MixError) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::error::Error + std::fmt::Debug + std::fmt::Display + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };
use raft_bench::NodeCpu as _;
const _: () = { fn check(it: &raft_bench::NodeCpu) { let raft_bench::NodeCpu { node: f0, leads: f1, cpu: f2 } = it; let _: *const u64 = &raw const *f0; let _: *const bool = &raw const *f1; let _: *const std::time::Duration = &raw const *f2; } };
const _: () = { fn check(it: raft_bench::NodeCpu) -> impl serde::Serialize + std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };
use raft_bench::OpSummary as _;
const _: () = { fn check(it: &raft_bench::OpSummary) { let raft_bench::OpSummary { op: f0, ok: f1, failed: f2, unknown: f3, in_vain: f4, latency_us: f5, corrected_us: f6, steady_us: f7, service_us: f8 } = it; let _: *const &'static str = &raw const *f0; let _: *const u64 = &raw const *f1; let _: *const u64 = &raw const *f2; let _: *const u64 = &raw const *f3; let _: *const u64 = &raw const *f4; let _: *const raft_bench::Latency = &raw const *f5; let _: *const std::option::Option<raft_bench::Latency> = &raw const *f6; let _: *const std::option::Option<raft_bench::Latency> = &raw const *f7; let _: *const std::option::Option<raft_bench::Latency> = &raw const *f8; } };
const _: () = { fn check(it: raft_bench::OpSummary) -> impl serde::Serialize + std::clone::Clone + std::cmp::PartialEq + std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };
use raft_bench::Pace as _;
const _: () = { fn check(it: raft_bench::Pace) { let _: raft_bench::ArrivalRate = it; } };
use raft_bench::Plan as _;
const _: () = { fn check(it: &raft_bench::Plan) { let raft_bench::Plan { system: f0, concurrency: f1, pipeline: f2, requests: f3, duration: f4, shape: f5, reads: f6, pace: f7, warmup: f8, calibration: f9, operation_timeout: f10, give_up: f11, faults: f12, gap_min: f13, interval: f14, verify: f15, history: f16, final_reads: f17, events: f18 } = it; let _: *const raft_bench::System = &raw const *f0; let _: *const usize = &raw const *f1; let _: *const usize = &raw const *f2; let _: *const std::option::Option<u64> = &raw const *f3; let _: *const std::option::Option<std::time::Duration> = &raw const *f4; let _: *const raft_bench::Shape = &raw const *f5; let _: *const raft_bench::Reads = &raw const *f6; let _: *const std::option::Option<raft_bench::ArrivalRate> = &raw const *f7; let _: *const std::time::Duration = &raw const *f8; let _: *const std::time::Duration = &raw const *f9; let _: *const std::time::Duration = &raw const *f10; let _: *const std::time::Duration = &raw const *f11; let _: *const std::option::Option<u64> = &raw const *f12; let _: *const std::time::Duration = &raw const *f13; let _: *const std::time::Duration = &raw const *f14; let _: *const std::option::Option<std::time::Duration> = &raw const *f15; let _: *const std::option::Option<std::path::PathBuf> = &raw const *f16; let _: *const bool = &raw const *f17; let _: *const std::option::Option<std::path::PathBuf> = &raw const *f18; } };
const _: () = { fn check(a0: &raft_bench::Plan) { let _: std::result::Result<(), raft_bench::InvalidPlan> = <raft_bench::Plan>::check(a0); } };
const _: () = { fn check(it: raft_bench::Plan) -> impl std::clone::Clone + std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };
use raft_bench::PlanError as _;
const _: () = { fn check(it: raft_bench::PlanError) { let _: raft_bench::InvalidPlan = it; } };
use raft_bench::Progress as _;
const _: () = { fn check(it: &raft_bench::Progress) { let raft_bench::Progress { elapsed: f0, ok: f1, failed: f2, unknown: f3, dropped: f4, retries: f5, in_flight: f6, leader: f7, silence: f8, recent: f9, slots: f10, ending: f11, reading_back: f12 } = it; let _: *const std::time::Duration = &raw const *f0; let _: *const u64 = &raw const *f1; let _: *const u64 = &raw const *f2; let _: *const u64 = &raw const *f3; let _: *const u64 = &raw const *f4; let _: *const u64 = &raw const *f5; let _: *const u64 = &raw const *f6; let _: *const std::option::Option<(u64, u64)> = &raw const *f7; let _: *const std::time::Duration = &raw const *f8; let _: *const std::option::Option<[u64; 3]> = &raw const *f9; let _: *const std::vec::Vec<u32> = &raw const *f10; let _: *const bool = &raw const *f11; let _: *const bool = &raw const *f12; } };
const _: () = { fn check(it: raft_bench::Progress) -> impl std::clone::Clone + std::cmp::PartialEq + std::default::Default + std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };
use raft_bench::Reads as _;
const _: () = { fn check(it: &raft_bench::Reads) { let raft_bench::Reads { consistency: f0, from: f1 } = it; let _: *const raft_sdk::Consistency = &raw const *f0; let _: *const raft_sdk::ReadFrom = &raw const *f1; } };
const _: () = { fn check(it: raft_bench::Reads) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::default::Default + std::fmt::Debug + std::marker::Copy + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };
use raft_bench::Run as _;
const _: () = { fn check(it: &raft_bench::Run) { let raft_bench::Run { .. } = it; } };
const _: () = { fn check(a0: &std::path::Path) { let _: std::result::Result<raft_bench::Run, raft_bench::CompareError> = <raft_bench::Run>::load(a0); } };
const _: () = { fn check(a0: &raft_bench::Run, a1: &raft_bench::Plan, a2: usize) { let _: std::result::Result<(), raft_bench::CompareError> = <raft_bench::Run>::check(a0, a1, a2); } };
const _: () = { fn check<'de>(it: raft_bench::Run) -> impl serde::Deserialize<'de> { it } };
const _: () = { fn check(it: raft_bench::Run) -> impl std::clone::Clone + std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };
use raft_bench::Service as _;
const _: () = { fn check(it: &raft_bench::Service) { let raft_bench::Service { available: f0, outages: f1, outage_min: f2, longest: f3, total: f4, longest_gap: f5, unasked: f6, longest_unasked: f7 } = it; let _: *const std::option::Option<f64> = &raw const *f0; let _: *const u64 = &raw const *f1; let _: *const std::time::Duration = &raw const *f2; let _: *const std::time::Duration = &raw const *f3; let _: *const std::time::Duration = &raw const *f4; let _: *const std::time::Duration = &raw const *f5; let _: *const std::time::Duration = &raw const *f6; let _: *const std::time::Duration = &raw const *f7; } };
const _: () = { fn check<'de>(it: raft_bench::Service) -> impl serde::Deserialize<'de> where raft_bench::Service: std::default::Default { it } };
const _: () = { fn check(it: raft_bench::Service) -> impl serde::Serialize + std::clone::Clone + std::cmp::PartialEq + std::default::Default + std::fmt::Debug + std::marker::Copy + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };
use raft_bench::Shape as _;
const _: () = { fn check(it: &raft_bench::Shape) { let raft_bench::Shape { mix: f0, sizes: f1, keys: f2, choice: f3, key_size: f4, seed: f5 } = it; let _: *const raft_bench::Mix = &raw const *f0; let _: *const raft_bench::Sizes = &raw const *f1; let _: *const u64 = &raw const *f2; let _: *const raft_bench::KeyChoice = &raw const *f3; let _: *const usize = &raw const *f4; let _: *const u64 = &raw const *f5; } };
const _: () = { fn check(it: raft_bench::Shape) -> impl std::clone::Clone + std::cmp::PartialEq + std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };
use raft_bench::Sizes as _;
const _: () = { fn check(it: &raft_bench::Sizes) { let raft_bench::Sizes { min: f0, max: f1 } = it; let _: *const usize = &raw const *f0; let _: *const usize = &raw const *f1; } };
const _: () = { fn check(it: raft_bench::Sizes) -> impl std::str::FromStr<Err = std::string::String> { it } };
const _: () = { fn check(it: raft_bench::Sizes) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::fmt::Debug + std::fmt::Display + std::marker::Copy + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };
use raft_bench::Stall as _;
const _: () = { fn check(it: &raft_bench::Stall) { let raft_bench::Stall { at: f0, length: f1, asleep: f2 } = it; let _: *const std::time::Duration = &raw const *f0; let _: *const std::time::Duration = &raw const *f1; let _: *const bool = &raw const *f2; } };
const _: () = { fn check<'de>(it: raft_bench::Stall) -> impl serde::Deserialize<'de> where raft_bench::Stall: std::default::Default { it } };
const _: () = { fn check(it: raft_bench::Stall) -> impl serde::Serialize + std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::default::Default + std::fmt::Debug + std::marker::Copy + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };
use raft_bench::StopHandle as _;
const _: () = { fn check(it: &raft_bench::StopHandle) { let raft_bench::StopHandle { .. } = it; } };
const _: () = { fn check(a0: &raft_bench::StopHandle) { let _: () = <raft_bench::StopHandle>::stop(a0); } };
const _: () = { fn check(a0: &raft_bench::StopHandle) { let _: bool = <raft_bench::StopHandle>::is_reading_back(a0); } };
const _: () = { fn check(a0: &raft_bench::StopHandle) { let _: () = <raft_bench::StopHandle>::leave(a0); } };
const _: () = { fn check(a0: &raft_bench::StopHandle) { let _: () = <raft_bench::StopHandle>::abort(a0); } };
const _: () = { fn check(it: raft_bench::StopHandle) -> impl std::clone::Clone + std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };
use raft_bench::Summary as _;
const _: () = { fn check(it: &raft_bench::Summary) { let raft_bench::Summary { schema: f0, load: f1, cluster: f2, client_debug_build: f3, interrupted: f4, gave_up: f5, ok: f6, failed: f7, unknown: f8, dropped: f9, retries: f10, duplicates: f11, started_mono_us: f12, elapsed: f13, ops_per_s: f14, latency_us: f15, ops: f16, histogram: f17, empty_trip_us: f18, cpu: f19, schedule_lag_us: f20, writes: f21, reads: f22, longest_gap: f23, gap_min: f24, gaps: f25, gaps_left_out: f26, read_gaps: f27, read_gaps_left_out: f28, leader_changes: f29, failovers: f30, stalls: f31, events: f32, errors: f33, messages: f34, forgotten: f35, verify: f36, warmup_writes: f37, history_error: f38, expectations: f39, .. } = it; let _: *const &'static str = &raw const *f0; let _: *const raft_bench::Load = &raw const *f1; let _: *const raft_bench::Cluster = &raw const *f2; let _: *const bool = &raw const *f3; let _: *const bool = &raw const *f4; let _: *const bool = &raw const *f5; let _: *const u64 = &raw const *f6; let _: *const u64 = &raw const *f7; let _: *const u64 = &raw const *f8; let _: *const u64 = &raw const *f9; let _: *const u64 = &raw const *f10; let _: *const u64 = &raw const *f11; let _: *const u64 = &raw const *f12; let _: *const std::time::Duration = &raw const *f13; let _: *const f64 = &raw const *f14; let _: *const raft_bench::Latency = &raw const *f15; let _: *const std::vec::Vec<raft_bench::OpSummary> = &raw const *f16; let _: *const std::vec::Vec<raft_bench::Bin> = &raw const *f17; let _: *const std::option::Option<raft_bench::Latency> = &raw const *f18; let _: *const raft_bench::Cpu = &raw const *f19; let _: *const std::option::Option<raft_bench::Latency> = &raw const *f20; let _: *const std::option::Option<raft_bench::Service> = &raw const *f21; let _: *const std::option::Option<raft_bench::Service> = &raw const *f22; let _: *const std::time::Duration = &raw const *f23; let _: *const std::time::Duration = &raw const *f24; let _: *const std::vec::Vec<raft_bench::GapSummary> = &raw const *f25; let _: *const u64 = &raw const *f26; let _: *const std::vec::Vec<raft_bench::GapSummary> = &raw const *f27; let _: *const u64 = &raw const *f28; let _: *const u64 = &raw const *f29; let _: *const std::vec::Vec<raft_bench::Failover> = &raw const *f30; let _: *const std::vec::Vec<raft_bench::Stall> = &raw const *f31; let _: *const std::vec::Vec<raft_bench::FaultEvent> = &raw const *f32; let _: *const std::collections::BTreeMap<&'static str, u64> = &raw const *f33; let _: *const std::vec::Vec<std::string::String> = &raw const *f34; let _: *const std::vec::Vec<std::string::String> = &raw const *f35; let _: *const std::option::Option<raft_bench::Verification> = &raw const *f36; let _: *const u64 = &raw const *f37; let _: *const std::option::Option<std::string::String> = &raw const *f38; let _: *const std::vec::Vec<raft_bench::Judged> = &raw const *f39; } };
const _: () = { fn check(a0: &std::path::Path) { let _: std::result::Result<(), std::string::String> = <raft_bench::Summary>::check_place(a0); } };
const _: () = { fn check(a0: &raft_bench::Summary, a1: &std::path::Path) { let _: std::io::Result<()> = <raft_bench::Summary>::write_files(a0, a1); } };
const _: () = { fn check(a0: &raft_bench::Summary) { let _: _ = <raft_bench::Summary>::verdict(a0); } };
const _: () = { fn check(it: raft_bench::Summary) -> impl serde::Serialize + std::clone::Clone + std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };
use raft_bench::System as _;
const _: () = { fn check(it: &raft_bench::System) { use raft_bench::System::{Raft as _, Etcd as _}; match it {
    raft_bench::System::Raft => { }
    raft_bench::System::Etcd => { }
} } };
const _: () = { fn check(it: raft_bench::System) -> impl clap::ValueEnum + serde::Serialize + std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::default::Default + std::fmt::Debug + std::marker::Copy + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };
use raft_bench::Verdict as _;
const _: () = { fn check(it: raft_bench::Verdict) { let _: raft_bench::VerifyResult = it; } };
use raft_bench::Verification as _;
const _: () = { fn check(it: &raft_bench::Verification) { use raft_bench::Verification::{Done as _, Undone as _}; match it {
    raft_bench::Verification::Done(f0) => { let _: *const raft_bench::VerifyResult = &raw const *f0; }
    raft_bench::Verification::Undone(f0) => { let _: *const std::string::String = &raw const *f0; }
} } };
const _: () = { fn check<'de>(it: raft_bench::Verification) -> impl serde::Deserialize<'de> { it } };
const _: () = { fn check(it: raft_bench::Verification) -> impl serde::Serialize + std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };
use raft_bench::VerifyResult as _;
const _: () = { fn check(it: &raft_bench::VerifyResult) { let raft_bench::VerifyResult { checked: f0, lost: f1, applied_twice: f2, unexpected: f3, unknown_applied: f4, reads: f5, wrong_reads: f6, findings: f7 } = it; let _: *const u64 = &raw const *f0; let _: *const u64 = &raw const *f1; let _: *const u64 = &raw const *f2; let _: *const u64 = &raw const *f3; let _: *const u64 = &raw const *f4; let _: *const u64 = &raw const *f5; let _: *const u64 = &raw const *f6; let _: *const std::vec::Vec<std::string::String> = &raw const *f7; } };
const _: () = { fn check(a0: &raft_bench::VerifyResult) { let _: bool = <raft_bench::VerifyResult>::is_clean(a0); } };
const _: () = { fn check<'de>(it: raft_bench::VerifyResult) -> impl serde::Deserialize<'de> { it } };
const _: () = { fn check(it: raft_bench::VerifyResult) -> impl serde::Serialize + std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::default::Default + std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };
use raft_bench::sparkline as _;
const _: () = { fn check(a0: &[u64]) { let _: std::string::String = raft_bench::sparkline(a0); } };
use raft_bench::text as _;
const _: () = { fn check(a0: &raft_bench::Summary) { let _: std::string::String = raft_bench::text(a0); } };
use raft_bench::write_whole as _;
const _: () = { fn check(a0: &std::path::Path, a1: &[u8]) { let _: std::io::Result<()> = raft_bench::write_whole(a0, a1); } };

// raft_sdk of release 31fa00e
const _: () = { fn check(a0: raft_sdk::Client, a1: impl std::convert::Into<std::option::Option<raft_sdk::Login>>) { let _: raft_sdk::Client = <raft_sdk::Client>::with_login(a0, a1); } };
const _: () = { fn check(it: &raft_sdk::FaultCause) { use raft_sdk::FaultCause::{OverQuota as _, Denied as _, PeerPort as _, Certificate as _, UntrustedNode as _, OtherName as _, FailedLeader as _, OtherStateMachine as _, Credentials as _}; match it {
    raft_sdk::FaultCause::OverQuota => { }
    raft_sdk::FaultCause::Denied => { }
    raft_sdk::FaultCause::PeerPort => { }
    raft_sdk::FaultCause::Certificate => { }
    raft_sdk::FaultCause::UntrustedNode => { }
    raft_sdk::FaultCause::OtherName => { }
    raft_sdk::FaultCause::FailedLeader => { }
    raft_sdk::FaultCause::OtherStateMachine => { }
    raft_sdk::FaultCause::Credentials => { }
    _ => {}
} } };
const _: () = { fn check(a0: &raft_sdk::Kv, a1: impl std::convert::Into<raft_sdk::Read>) { let _: raft_sdk::Pages = <raft_sdk::Kv>::read_pages(a0, a1); } };
const _: () = { fn check(a0: &raft_sdk::Kv, a1: raft_sdk::Keys) { let _: raft_sdk::Call<'static, u64> = <raft_sdk::Kv>::count(a0, a1); } };
const _: () = { fn check(a0: &raft_sdk::Kv, a1: raft_sdk::Keys) { let _: raft_sdk::Call<'static, u64> = <raft_sdk::Kv>::delete_keys(a0, a1); } };
const _: () = { fn check(a0: &raft_sdk::Kv, a1: impl std::convert::AsRef<[u8]>, a2: impl std::convert::AsRef<[u8]>) { let _: raft_sdk::Call<'static, u64> = <raft_sdk::Kv>::append(a0, a1, a2); } };
const _: () = { fn check(a0: &raft_sdk::Kv, a1: std::time::Duration) { let _: raft_sdk::Call<'static, raft_sdk::Lease> = <raft_sdk::Kv>::grant(a0, a1); } };
const _: () = { fn check(a0: &raft_sdk::Kv, a1: raft_sdk::LeaseId) { let _: raft_sdk::Call<'static, raft_sdk::Lease> = <raft_sdk::Kv>::renew(a0, a1); } };
const _: () = { fn check(a0: &raft_sdk::Kv, a1: raft_sdk::LeaseId) { let _: raft_sdk::Call<'static, raft_sdk::KeepAlive> = <raft_sdk::Kv>::keep_alive(a0, a1); } };
const _: () = { fn check(a0: &raft_sdk::Kv, a1: raft_sdk::LeaseId) { let _: raft_sdk::Call<'static, raft_sdk::LeaseStatus> = <raft_sdk::Kv>::lease_status(a0, a1); } };
const _: () = { fn check(a0: &raft_sdk::Kv) { let _: raft_sdk::Call<'static, std::vec::Vec<raft_sdk::LeaseId>> = <raft_sdk::Kv>::leases(a0); } };
use raft_sdk::Login as _;
const _: () = { fn check(it: &raft_sdk::Login) { let raft_sdk::Login { .. } = it; } };
const _: () = { fn check(a0: impl std::convert::Into<std::string::String>, a1: impl std::convert::Into<std::string::String>) { let _: raft_sdk::Login = <raft_sdk::Login>::new(a0, a1); } };
const _: () = { fn check(a0: impl std::convert::Into<std::string::String>, a1: impl std::convert::AsRef<std::path::Path>) { let _: std::result::Result<raft_sdk::Login, raft_sdk::LoginError> = <raft_sdk::Login>::from_file(a0, a1); } };
const _: () = { fn check() { let _: std::result::Result<std::option::Option<raft_sdk::Login>, raft_sdk::LoginError> = <raft_sdk::Login>::from_env(); } };
const _: () = { fn check(it: raft_sdk::Login) -> impl std::clone::Clone + std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };
use raft_sdk::LoginError as _;
const _: () = { fn check(it: &raft_sdk::LoginError) { let raft_sdk::LoginError { .. } = it; } };
const _: () = { fn check(it: raft_sdk::LoginError) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::error::Error + std::fmt::Debug + std::fmt::Display + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };
const _: () = { async fn check(a0: &mut raft_sdk::Scan) { let _: std::result::Result<i64, raft_sdk::StoreError> = <raft_sdk::Scan>::revision(a0).await; } };
use raft_sdk::pb::GetTraceRequest as _;
const _: () = { fn check(it: &raft_sdk::pb::GetTraceRequest) { let raft_sdk::pb::GetTraceRequest {  } = it; } };
const _: () = { fn check(it: raft_sdk::pb::GetTraceRequest) { let _: raft_api::pb::GetTraceRequest = it; } };
use raft_sdk::pb::GetTraceResponse as _;
const _: () = { fn check(it: &raft_sdk::pb::GetTraceResponse) { let raft_sdk::pb::GetTraceResponse { steps: f0, entries: f1, commit_index: f2, election_in_ms: f3 } = it; let _: *const std::vec::Vec<raft_sdk::pb::TraceStep> = &raw const *f0; let _: *const std::vec::Vec<raft_sdk::pb::TraceEntry> = &raw const *f1; let _: *const u64 = &raw const *f2; let _: *const std::option::Option<u64> = &raw const *f3; } };
const _: () = { fn check(it: raft_sdk::pb::GetTraceResponse) { let _: raft_api::pb::GetTraceResponse = it; } };
use raft_sdk::pb::TraceEntry as _;
const _: () = { fn check(it: &raft_sdk::pb::TraceEntry) { let raft_sdk::pb::TraceEntry { index: f0, term: f1, is_command: f2 } = it; let _: *const u64 = &raw const *f0; let _: *const u64 = &raw const *f1; let _: *const bool = &raw const *f2; } };
const _: () = { fn check(it: raft_sdk::pb::TraceEntry) { let _: raft_api::pb::TraceEntry = it; } };
use raft_sdk::pb::TraceStep as _;
const _: () = { fn check(it: &raft_sdk::pb::TraceStep) { let raft_sdk::pb::TraceStep { mono_us: f0, kind: f1, term: f2, peer: f3, index: f4 } = it; let _: *const u64 = &raw const *f0; let _: *const std::string::String = &raw const *f1; let _: *const u64 = &raw const *f2; let _: *const u64 = &raw const *f3; let _: *const u64 = &raw const *f4; } };
const _: () = { fn check(it: raft_sdk::pb::TraceStep) { let _: raft_api::pb::TraceStep = it; } };

// raft_typed of release 31fa00e
const _: () = { fn check<This: raft_typed::Typed>(a0: &mut This, a1: std::time::SystemTime, a2: u32) { let _: () = <This as raft_typed::Typed>::set_time(a0, a1, a2); } };

// raft_client of release 31fa00e
const _: () = { fn check(it: &raft_client::FaultCause) { use raft_client::FaultCause::{OverQuota as _, Denied as _, PeerPort as _, Certificate as _, UntrustedNode as _, OtherName as _, FailedLeader as _, OtherStateMachine as _, Credentials as _}; match it {
    raft_client::FaultCause::OverQuota => { }
    raft_client::FaultCause::Denied => { }
    raft_client::FaultCause::PeerPort => { }
    raft_client::FaultCause::Certificate => { }
    raft_client::FaultCause::UntrustedNode => { }
    raft_client::FaultCause::OtherName => { }
    raft_client::FaultCause::FailedLeader => { }
    raft_client::FaultCause::OtherStateMachine => { }
    raft_client::FaultCause::Credentials => { }
    _ => {}
} } };
use raft_client::Login as _;
const _: () = { fn check(it: &raft_client::Login) { let raft_client::Login { .. } = it; } };
const _: () = { fn check(it: raft_client::Login) { let _: raft_sdk::Login = it; } };
use raft_client::LoginError as _;
const _: () = { fn check(it: &raft_client::LoginError) { let raft_client::LoginError { .. } = it; } };
const _: () = { fn check(it: raft_client::LoginError) { let _: raft_sdk::LoginError = it; } };
use raft_client::pb::GetTraceRequest as _;
const _: () = { fn check(it: &raft_client::pb::GetTraceRequest) { let raft_client::pb::GetTraceRequest {  } = it; } };
const _: () = { fn check(it: raft_client::pb::GetTraceRequest) { let _: raft_api::pb::GetTraceRequest = it; } };
use raft_client::pb::GetTraceResponse as _;
const _: () = { fn check(it: &raft_client::pb::GetTraceResponse) { let raft_client::pb::GetTraceResponse { steps: f0, entries: f1, commit_index: f2, election_in_ms: f3 } = it; let _: *const std::vec::Vec<raft_client::pb::TraceStep> = &raw const *f0; let _: *const std::vec::Vec<raft_client::pb::TraceEntry> = &raw const *f1; let _: *const u64 = &raw const *f2; let _: *const std::option::Option<u64> = &raw const *f3; } };
const _: () = { fn check(it: raft_client::pb::GetTraceResponse) { let _: raft_api::pb::GetTraceResponse = it; } };
use raft_client::pb::TraceEntry as _;
const _: () = { fn check(it: &raft_client::pb::TraceEntry) { let raft_client::pb::TraceEntry { index: f0, term: f1, is_command: f2 } = it; let _: *const u64 = &raw const *f0; let _: *const u64 = &raw const *f1; let _: *const bool = &raw const *f2; } };
const _: () = { fn check(it: raft_client::pb::TraceEntry) { let _: raft_api::pb::TraceEntry = it; } };
use raft_client::pb::TraceStep as _;
const _: () = { fn check(it: &raft_client::pb::TraceStep) { let raft_client::pb::TraceStep { mono_us: f0, kind: f1, term: f2, peer: f3, index: f4 } = it; let _: *const u64 = &raw const *f0; let _: *const std::string::String = &raw const *f1; let _: *const u64 = &raw const *f2; let _: *const u64 = &raw const *f3; let _: *const u64 = &raw const *f4; } };
const _: () = { fn check(it: raft_client::pb::TraceStep) { let _: raft_api::pb::TraceStep = it; } };

// raft_bench of release 31fa00e
const _: () = { fn check(a0: raft_bench::Bench) { let _: _ = <raft_bench::Bench>::run(a0); } };

// raft_sdk of release 6050980
const _: () = { fn check(it: &raft_sdk::health::Problem) { use raft_sdk::health::Problem::{NoLeader as _, NothingCommitted as _, NewDirectories as _, LostEntries as _, Unheard as _, Stuck as _, DiskStalled as _, Behind as _}; match it {
    raft_sdk::health::Problem::NoLeader => { }
    raft_sdk::health::Problem::NothingCommitted { leader: f0 } => { let _: *const u64 = &raw const *f0; }
    raft_sdk::health::Problem::NewDirectories { new: f0, old: f1, last_index: f2 } => { let _: *const std::vec::Vec<u64> = &raw const *f0; let _: *const std::vec::Vec<u64> = &raw const *f1; let _: *const u64 = &raw const *f2; }
    raft_sdk::health::Problem::LostEntries { node: f0, last_index: f1, acknowledged: f2 } => { let _: *const u64 = &raw const *f0; let _: *const u64 = &raw const *f1; let _: *const u64 = &raw const *f2; }
    raft_sdk::health::Problem::Unheard { node: f0, leader: f1, silence: f2, cause: f3 } => { let _: *const u64 = &raw const *f0; let _: *const u64 = &raw const *f1; let _: *const std::time::Duration = &raw const *f2; let _: *const raft_sdk::health::Cause = &raw const *f3; }
    raft_sdk::health::Problem::Stuck { node: f0, applied: f1, committed: f2, cause: f3 } => { let _: *const u64 = &raw const *f0; let _: *const u64 = &raw const *f1; let _: *const u64 = &raw const *f2; let _: *const raft_sdk::health::Cause = &raw const *f3; }
    raft_sdk::health::Problem::DiskStalled { node: f0 } => { let _: *const u64 = &raw const *f0; }
    raft_sdk::health::Problem::Behind { node: f0, applied: f1, goal: f2, cause: f3 } => { let _: *const u64 = &raw const *f0; let _: *const u64 = &raw const *f1; let _: *const u64 = &raw const *f2; let _: *const raft_sdk::health::Cause = &raw const *f3; }
    _ => {}
} } };
use raft_sdk::pb::GetMessageTraceRequest as _;
const _: () = { fn check(it: &raft_sdk::pb::GetMessageTraceRequest) { let raft_sdk::pb::GetMessageTraceRequest { all: f0, .. } = it; let _: *const bool = &raw const *f0; } };
const _: () = { fn check(it: raft_sdk::pb::GetMessageTraceRequest) { let _: raft_api::pb::GetMessageTraceRequest = it; } };
use raft_sdk::pb::GetMessageTraceResponse as _;
const _: () = { fn check(it: &raft_sdk::pb::GetMessageTraceResponse) { let raft_sdk::pb::GetMessageTraceResponse { trace: f0, messages: f1, .. } = it; let _: *const std::option::Option<raft_sdk::pb::GetTraceResponse> = &raw const *f0; let _: *const std::vec::Vec<raft_sdk::pb::TraceMessage> = &raw const *f1; } };
const _: () = { fn check(it: raft_sdk::pb::GetMessageTraceResponse) { let _: raft_api::pb::GetMessageTraceResponse = it; } };
use raft_sdk::pb::TraceMessage as _;
const _: () = { fn check(it: &raft_sdk::pb::TraceMessage) { let raft_sdk::pb::TraceMessage { mono_us: f0, kind: f1, from: f2, to: f3, term: f4, index: f5, refusal: f6, .. } = it; let _: *const u64 = &raw const *f0; let _: *const std::string::String = &raw const *f1; let _: *const u64 = &raw const *f2; let _: *const u64 = &raw const *f3; let _: *const u64 = &raw const *f4; let _: *const u64 = &raw const *f5; let _: *const std::string::String = &raw const *f6; } };
const _: () = { fn check(it: raft_sdk::pb::TraceMessage) { let _: raft_api::pb::TraceMessage = it; } };

// raft_client of release 6050980
const _: () = { fn check(it: &raft_client::health::Problem) { use raft_client::health::Problem::{NoLeader as _, NothingCommitted as _, NewDirectories as _, LostEntries as _, Unheard as _, Stuck as _, DiskStalled as _, Behind as _}; match it {
    raft_client::health::Problem::NoLeader => { }
    raft_client::health::Problem::NothingCommitted { leader: f0 } => { let _: *const u64 = &raw const *f0; }
    raft_client::health::Problem::NewDirectories { new: f0, old: f1, last_index: f2 } => { let _: *const std::vec::Vec<u64> = &raw const *f0; let _: *const std::vec::Vec<u64> = &raw const *f1; let _: *const u64 = &raw const *f2; }
    raft_client::health::Problem::LostEntries { node: f0, last_index: f1, acknowledged: f2 } => { let _: *const u64 = &raw const *f0; let _: *const u64 = &raw const *f1; let _: *const u64 = &raw const *f2; }
    raft_client::health::Problem::Unheard { node: f0, leader: f1, silence: f2, cause: f3 } => { let _: *const u64 = &raw const *f0; let _: *const u64 = &raw const *f1; let _: *const std::time::Duration = &raw const *f2; let _: *const raft_client::health::Cause = &raw const *f3; }
    raft_client::health::Problem::Stuck { node: f0, applied: f1, committed: f2, cause: f3 } => { let _: *const u64 = &raw const *f0; let _: *const u64 = &raw const *f1; let _: *const u64 = &raw const *f2; let _: *const raft_client::health::Cause = &raw const *f3; }
    raft_client::health::Problem::DiskStalled { node: f0 } => { let _: *const u64 = &raw const *f0; }
    raft_client::health::Problem::Behind { node: f0, applied: f1, goal: f2, cause: f3 } => { let _: *const u64 = &raw const *f0; let _: *const u64 = &raw const *f1; let _: *const u64 = &raw const *f2; let _: *const raft_client::health::Cause = &raw const *f3; }
    _ => {}
} } };
use raft_client::pb::GetMessageTraceRequest as _;
const _: () = { fn check(it: &raft_client::pb::GetMessageTraceRequest) { let raft_client::pb::GetMessageTraceRequest { all: f0, .. } = it; let _: *const bool = &raw const *f0; } };
const _: () = { fn check(it: raft_client::pb::GetMessageTraceRequest) { let _: raft_api::pb::GetMessageTraceRequest = it; } };
use raft_client::pb::GetMessageTraceResponse as _;
const _: () = { fn check(it: &raft_client::pb::GetMessageTraceResponse) { let raft_client::pb::GetMessageTraceResponse { trace: f0, messages: f1, .. } = it; let _: *const std::option::Option<raft_client::pb::GetTraceResponse> = &raw const *f0; let _: *const std::vec::Vec<raft_client::pb::TraceMessage> = &raw const *f1; } };
const _: () = { fn check(it: raft_client::pb::GetMessageTraceResponse) { let _: raft_api::pb::GetMessageTraceResponse = it; } };
use raft_client::pb::TraceMessage as _;
const _: () = { fn check(it: &raft_client::pb::TraceMessage) { let raft_client::pb::TraceMessage { mono_us: f0, kind: f1, from: f2, to: f3, term: f4, index: f5, refusal: f6, .. } = it; let _: *const u64 = &raw const *f0; let _: *const std::string::String = &raw const *f1; let _: *const u64 = &raw const *f2; let _: *const u64 = &raw const *f3; let _: *const u64 = &raw const *f4; let _: *const u64 = &raw const *f5; let _: *const std::string::String = &raw const *f6; } };
const _: () = { fn check(it: raft_client::pb::TraceMessage) { let _: raft_api::pb::TraceMessage = it; } };

// raft_sdk of release 861a748
const _: () = { fn check(it: &raft_sdk::FaultCause) { use raft_sdk::FaultCause::{OverQuota as _, Denied as _, PeerPort as _, Certificate as _, UntrustedNode as _, OtherName as _, FailedLeader as _, OtherStateMachine as _, Credentials as _, OtherId as _}; match it {
    raft_sdk::FaultCause::OverQuota => { }
    raft_sdk::FaultCause::Denied => { }
    raft_sdk::FaultCause::PeerPort => { }
    raft_sdk::FaultCause::Certificate => { }
    raft_sdk::FaultCause::UntrustedNode => { }
    raft_sdk::FaultCause::OtherName => { }
    raft_sdk::FaultCause::FailedLeader => { }
    raft_sdk::FaultCause::OtherStateMachine => { }
    raft_sdk::FaultCause::Credentials => { }
    raft_sdk::FaultCause::OtherId => { }
    _ => {}
} } };
const _: () = { async fn check(a0: &raft_sdk::KeepAlive) { let _: raft_sdk::StoreError = <raft_sdk::KeepAlive>::loss(a0).await; } };
const _: () = { async fn check(a0: &raft_sdk::KeepAlive) { let _: raft_sdk::StoreError = <raft_sdk::KeepAlive>::ended(a0).await; } };
const _: () = { fn check(a0: &raft_sdk::Lock, a1: impl std::convert::AsRef<[u8]>) { let _: raft_sdk::Call<'static, ()> = <raft_sdk::Lock>::proclaim(a0, a1); } };
const _: () = { fn check(a0: impl std::convert::AsRef<[u8]>, a1: impl std::convert::AsRef<[u8]>) { let _: raft_sdk::Op = <raft_sdk::Op>::put_keeping_lease(a0, a1); } };
const _: () = { fn check(it: &raft_sdk::StoreError) { use raft_sdk::StoreError::{Failed as _, Unknown as _, NotUpgraded as _, Compacted as _, FutureRevision as _, LeaseNotFound as _, LeaseLost as _, LockTimeout as _, Invalid as _, LockRevoked as _}; match it {
    raft_sdk::StoreError::Failed(f0) => { let _: *const raft_sdk::Failed = &raw const *f0; }
    raft_sdk::StoreError::Unknown(f0) => { let _: *const raft_sdk::Unknown = &raw const *f0; }
    raft_sdk::StoreError::NotUpgraded => { }
    raft_sdk::StoreError::Compacted { oldest: f0, .. } => { let _: *const std::option::Option<i64> = &raw const *f0; }
    raft_sdk::StoreError::FutureRevision => { }
    raft_sdk::StoreError::LeaseNotFound => { }
    raft_sdk::StoreError::LeaseLost => { }
    raft_sdk::StoreError::LockTimeout => { }
    raft_sdk::StoreError::Invalid(f0) => { let _: *const std::string::String = &raw const *f0; }
    raft_sdk::StoreError::LockRevoked => { }
    _ => {}
} } };

// raft_client of release 861a748
const _: () = { fn check(it: &raft_client::FaultCause) { use raft_client::FaultCause::{OverQuota as _, Denied as _, PeerPort as _, Certificate as _, UntrustedNode as _, OtherName as _, FailedLeader as _, OtherStateMachine as _, Credentials as _, OtherId as _}; match it {
    raft_client::FaultCause::OverQuota => { }
    raft_client::FaultCause::Denied => { }
    raft_client::FaultCause::PeerPort => { }
    raft_client::FaultCause::Certificate => { }
    raft_client::FaultCause::UntrustedNode => { }
    raft_client::FaultCause::OtherName => { }
    raft_client::FaultCause::FailedLeader => { }
    raft_client::FaultCause::OtherStateMachine => { }
    raft_client::FaultCause::Credentials => { }
    raft_client::FaultCause::OtherId => { }
    _ => {}
} } };
const _: () = { fn check(it: &raft_client::StoreError) { use raft_client::StoreError::{Failed as _, Unknown as _, NotUpgraded as _, Compacted as _, FutureRevision as _, LeaseNotFound as _, LeaseLost as _, LockTimeout as _, Invalid as _, LockRevoked as _}; match it {
    raft_client::StoreError::Failed(f0) => { let _: *const raft_client::Failed = &raw const *f0; }
    raft_client::StoreError::Unknown(f0) => { let _: *const raft_client::Unknown = &raw const *f0; }
    raft_client::StoreError::NotUpgraded => { }
    raft_client::StoreError::Compacted { oldest: f0, .. } => { let _: *const std::option::Option<i64> = &raw const *f0; }
    raft_client::StoreError::FutureRevision => { }
    raft_client::StoreError::LeaseNotFound => { }
    raft_client::StoreError::LeaseLost => { }
    raft_client::StoreError::LockTimeout => { }
    raft_client::StoreError::Invalid(f0) => { let _: *const std::string::String = &raw const *f0; }
    raft_client::StoreError::LockRevoked => { }
    _ => {}
} } };
