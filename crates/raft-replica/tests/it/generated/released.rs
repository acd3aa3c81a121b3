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

use raft_replica::Answer as _;
const _: () = { fn check(it: &raft_replica::Answer) { let raft_replica::Answer { token: f0, outcome: f1 } = it; let _: *const raft_core::Token = &raw const *f0; let _: *const raft_replica::Outcome = &raw const *f1; } };
const _: () = { fn check(it: raft_replica::Answer) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_replica::Backup as _;
const _: () = { fn check(it: &raft_replica::Backup) { let raft_replica::Backup { .. } = it; } };
const _: () = { fn check(a0: &raft_replica::Backup) { let _: bool = <raft_replica::Backup>::is_up_to_date(a0); } };
const _: () = { fn check(a0: raft_replica::Backup) { let _: std::option::Option<std::result::Result<raft_replica::BackupFile, raft_replica::StorageError>> = <raft_replica::Backup>::into_file(a0); } };
const _: () = { fn check(it: raft_replica::Backup) -> impl std::clone::Clone + std::default::Default + std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_replica::BackupError as _;
const _: () = { fn check(it: &raft_replica::BackupError) { use raft_replica::BackupError::{NotABackup as _, SameCluster as _, Storage as _, NewCluster as _}; match it {
    raft_replica::BackupError::NotABackup { path: f0 } => { let _: *const std::path::PathBuf = &raw const *f0; }
    raft_replica::BackupError::SameCluster { path: f0, name: f1 } => { let _: *const std::path::PathBuf = &raw const *f0; let _: *const std::string::String = &raw const *f1; }
    raft_replica::BackupError::Storage(f0) => { let _: *const raft_replica::StorageError = &raw const *f0; }
    raft_replica::BackupError::NewCluster(f0) => { let _: *const raft_replica::ForceNewClusterError = &raw const *f0; }
    _ => {}
} } };
const _: () = { fn check(it: raft_replica::BackupError) -> impl std::convert::From<raft_replica::StorageError> { it } };
const _: () = { fn check(it: raft_replica::BackupError) -> impl std::convert::From<raft_replica::ForceNewClusterError> { it } };
const _: () = { fn check(it: raft_replica::BackupError) -> impl std::error::Error + std::fmt::Debug + std::fmt::Display + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_replica::BackupFile as _;
const _: () = { fn check(it: &raft_replica::BackupFile) { let raft_replica::BackupFile { .. } = it; } };
const _: () = { fn check(a0: &raft_replica::BackupFile) { let _: u64 = <raft_replica::BackupFile>::bytes(a0); } };
const _: () = { fn check(a0: &raft_replica::BackupFile) { let _: raft_core::Index = <raft_replica::BackupFile>::last(a0); } };
const _: () = { fn check(a0: &raft_replica::BackupFile) { let _: u32 = <raft_replica::BackupFile>::checksum(a0); } };
const _: () = { fn check(a0: &mut raft_replica::BackupFile, a1: usize) { let _: std::result::Result<bytes::Bytes, raft_replica::StorageError> = <raft_replica::BackupFile>::read(a0, a1); } };
const _: () = { fn check(it: raft_replica::BackupFile) -> impl std::fmt::Debug + std::marker::Send + std::marker::Unpin { it } };

use raft_replica::BackupInspection as _;
const _: () = { fn check(it: &raft_replica::BackupInspection) { let raft_replica::BackupInspection { meta: f0, cluster_id: f1, level: f2, state_hash: f3, items: f4, sessions: f5, .. } = it; let _: *const raft_core::SnapshotMeta = &raw const *f0; let _: *const u64 = &raw const *f1; let _: *const u32 = &raw const *f2; let _: *const u64 = &raw const *f3; let _: *const u64 = &raw const *f4; let _: *const u64 = &raw const *f5; } };
const _: () = { fn check(it: raft_replica::BackupInspection) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_replica::Consistency as _;
const _: () = { fn check(it: &raft_replica::Consistency) { use raft_replica::Consistency::{Linearizable as _, Stale as _}; match it {
    raft_replica::Consistency::Linearizable => { }
    raft_replica::Consistency::Stale => { }
} } };
const _: () = { fn check(it: raft_replica::Consistency) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::fmt::Debug + std::marker::Copy + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_replica::Cut as _;
const _: () = { fn check(it: &raft_replica::Cut) { let raft_replica::Cut { path: f0, offset: f1, torn: f2 } = it; let _: *const std::path::PathBuf = &raw const *f0; let _: *const u64 = &raw const *f1; let _: *const bool = &raw const *f2; } };
const _: () = { fn check(it: raft_replica::Cut) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_replica::Damage as _;
const _: () = { fn check(it: &raft_replica::Damage) { let raft_replica::Damage { path: f0, offset: f1, what: f2, last_good: f3 } = it; let _: *const std::path::PathBuf = &raw const *f0; let _: *const std::option::Option<u64> = &raw const *f1; let _: *const std::string::String = &raw const *f2; let _: *const std::option::Option<raft_core::LogId> = &raw const *f3; } };
const _: () = { fn check(it: raft_replica::Damage) -> impl std::error::Error + std::fmt::Debug + std::fmt::Display + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_replica::Disk as _;
use raft_replica::disk::Disk as _;
const _: () = { struct Outside<T>(T); impl<This: raft_replica::Disk> raft_replica::Disk for Outside<This> where Self: std::marker::Send + std::marker::Sync {
    fn create_dir(self: &Self, _: &std::path::Path) -> std::io::Result<()> { any() }
    fn list(self: &Self, _: &std::path::Path) -> std::io::Result<std::vec::Vec<std::string::String>> { any() }
    fn create_new(self: &Self, _: &std::path::Path) -> std::io::Result<std::boxed::Box<dyn raft_replica::DiskFile>> { any() }
    fn open(self: &Self, _: &std::path::Path) -> std::io::Result<std::boxed::Box<dyn raft_replica::DiskFile>> { any() }
    fn rename(self: &Self, _: &std::path::Path, _: &std::path::Path) -> std::io::Result<()> { any() }
    fn remove(self: &Self, _: &std::path::Path) -> std::io::Result<()> { any() }
    fn sync_dir(self: &Self, _: &std::path::Path) -> std::io::Result<()> { any() }
    fn lock(self: &Self, _: &std::path::Path) -> std::result::Result<std::boxed::Box<dyn raft_replica::disk::DirLock>, raft_replica::LockError> { any() }
} };
const _: () = { fn check<This: raft_replica::Disk>(a0: &This, a1: &std::path::Path) { let _: std::io::Result<()> = <This as raft_replica::Disk>::create_dir(a0, a1); } };
const _: () = { fn check<This: raft_replica::Disk>(a0: &This, a1: &std::path::Path) { let _: std::io::Result<std::vec::Vec<std::string::String>> = <This as raft_replica::Disk>::list(a0, a1); } };
const _: () = { fn check<This: raft_replica::Disk>(a0: &This, a1: &std::path::Path) { let _: std::io::Result<std::boxed::Box<dyn raft_replica::DiskFile>> = <This as raft_replica::Disk>::create_new(a0, a1); } };
const _: () = { fn check<This: raft_replica::Disk>(a0: &This, a1: &std::path::Path) { let _: std::io::Result<std::boxed::Box<dyn raft_replica::DiskFile>> = <This as raft_replica::Disk>::open(a0, a1); } };
const _: () = { fn check<This: raft_replica::Disk>(a0: &This, a1: &std::path::Path, a2: &std::path::Path) { let _: std::io::Result<()> = <This as raft_replica::Disk>::rename(a0, a1, a2); } };
const _: () = { fn check<This: raft_replica::Disk>(a0: &This, a1: &std::path::Path) { let _: std::io::Result<()> = <This as raft_replica::Disk>::remove(a0, a1); } };
const _: () = { fn check<This: raft_replica::Disk>(a0: &This, a1: &std::path::Path) { let _: std::io::Result<()> = <This as raft_replica::Disk>::sync_dir(a0, a1); } };
const _: () = { fn check<This: raft_replica::Disk>(a0: &This, a1: &[std::path::PathBuf], a2: &mut (dyn std::ops::FnMut())) { let _: std::io::Result<()> = <This as raft_replica::Disk>::sync_dirs_beside(a0, a1, a2); } };
const _: () = { fn check<This: raft_replica::Disk>(a0: &This, a1: &mut [&mut (dyn raft_replica::DiskFile)]) { let _: std::result::Result<(), (usize, std::io::Error)> = <This as raft_replica::Disk>::sync_files(a0, a1); } };
const _: () = { fn check<This: raft_replica::Disk>(a0: &This, a1: &std::path::Path) { let _: std::result::Result<std::boxed::Box<dyn raft_replica::disk::DirLock>, raft_replica::LockError> = <This as raft_replica::Disk>::lock(a0, a1); } };
const _: () = { fn check(_: &dyn raft_replica::Disk) {  } };

use raft_replica::DiskError as _;
const _: () = { fn check(it: &raft_replica::DiskError) { let raft_replica::DiskError { op: f0, path: f1, source: f2 } = it; let _: *const &'static str = &raw const *f0; let _: *const std::path::PathBuf = &raw const *f1; let _: *const std::io::Error = &raw const *f2; } };
const _: () = { fn check(a0: &'static str, a1: impl std::convert::Into<std::path::PathBuf>, a2: std::io::Error) { let _: raft_replica::DiskError = <raft_replica::DiskError>::new(a0, a1, a2); } };
const _: () = { fn check(a0: &raft_replica::DiskError) { let _: bool = <raft_replica::DiskError>::is_full(a0); } };
const _: () = { fn check(a0: &raft_replica::DiskError) { let _: bool = <raft_replica::DiskError>::is_failure(a0); } };
const _: () = { fn check(a0: &raft_replica::DiskError) { let _: raft_replica::DiskError = <raft_replica::DiskError>::again(a0); } };
const _: () = { fn check(it: raft_replica::LockError) -> impl std::convert::From<raft_replica::DiskError> { it } };
const _: () = { fn check(it: raft_replica::StorageError) -> impl std::convert::From<raft_replica::DiskError> { it } };
const _: () = { fn check(it: raft_replica::DiskError) -> impl std::error::Error + std::fmt::Debug + std::fmt::Display + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_replica::DiskFile as _;
use raft_replica::disk::DiskFile as _;
const _: () = { struct Outside<T>(T); impl<This: raft_replica::DiskFile> raft_replica::DiskFile for Outside<This> where Self: std::marker::Send {
    fn read_at(self: &Self, _: u64, _: &mut [u8]) -> std::io::Result<usize> { any() }
    fn write_at(self: &mut Self, _: u64, _: &[u8]) -> std::io::Result<()> { any() }
    fn sync_data(self: &mut Self) -> std::io::Result<()> { any() }
    fn len(self: &Self) -> std::io::Result<u64> { any() }
    fn set_len(self: &mut Self, _: u64) -> std::io::Result<()> { any() }
} };
const _: () = { fn check<This: raft_replica::DiskFile>(a0: &This, a1: u64, a2: &mut [u8]) { let _: std::io::Result<usize> = <This as raft_replica::DiskFile>::read_at(a0, a1, a2); } };
const _: () = { fn check<This: raft_replica::DiskFile>(a0: &mut This, a1: u64, a2: &[u8]) { let _: std::io::Result<()> = <This as raft_replica::DiskFile>::write_at(a0, a1, a2); } };
const _: () = { fn check<This: raft_replica::DiskFile>(a0: &mut This) { let _: std::io::Result<()> = <This as raft_replica::DiskFile>::sync_data(a0); } };
const _: () = { fn check<This: raft_replica::DiskFile>(a0: &This) { let _: std::io::Result<u64> = <This as raft_replica::DiskFile>::len(a0); } };
const _: () = { fn check<This: raft_replica::DiskFile>(a0: &This) { let _: std::io::Result<bool> = <This as raft_replica::DiskFile>::is_empty(a0); } };
const _: () = { fn check<This: raft_replica::DiskFile>(a0: &mut This, a1: u64) { let _: std::io::Result<()> = <This as raft_replica::DiskFile>::set_len(a0, a1); } };
const _: () = { fn check<This: raft_replica::DiskFile>(a0: &mut This, a1: u64) { let _: std::io::Result<()> = <This as raft_replica::DiskFile>::reserve(a0, a1); } };
const _: () = { fn check<This: raft_replica::DiskFile>(a0: &This) { let _: () = <This as raft_replica::DiskFile>::drop_cache(a0); } };
const _: () = { fn check(_: &dyn raft_replica::DiskFile) {  } };

use raft_replica::Divergence as _;
const _: () = { fn check(it: &raft_replica::Divergence) { let raft_replica::Divergence { index: f0, own: f1, theirs: f2, by: f3 } = it; let _: *const raft_core::Index = &raw const *f0; let _: *const u64 = &raw const *f1; let _: *const u64 = &raw const *f2; let _: *const raft_core::NodeId = &raw const *f3; } };
const _: () = { fn check(a0: &raft_replica::Divergence, a1: raft_core::NodeId) { let _: std::string::String = <raft_replica::Divergence>::hint(a0, a1); } };
const _: () = { fn check(it: raft_replica::Divergence) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::error::Error + std::fmt::Debug + std::fmt::Display + std::marker::Copy + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_replica::Durable as _;
const _: () = { fn check(it: &raft_replica::Durable) { let raft_replica::Durable { seq: f0, then_send: f1 } = it; let _: *const u64 = &raw const *f0; let _: *const std::vec::Vec<raft_core::Message> = &raw const *f1; } };
const _: () = { fn check(it: raft_replica::Durable) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_replica::EntryContent as _;
const _: () = { fn check(it: &raft_replica::EntryContent) { use raft_replica::EntryContent::{Noop as _, Config as _, Command as _, OpenSession as _, Check as _, Unknown as _}; match it {
    raft_replica::EntryContent::Noop => { }
    raft_replica::EntryContent::Config(f0) => { let _: *const raft_core::Membership = &raw const *f0; }
    raft_replica::EntryContent::Command { session: f0, command: f1 } => { let _: *const std::option::Option<raft_replica::SessionHeader> = &raw const *f0; let _: *const bytes::Bytes = &raw const *f1; }
    raft_replica::EntryContent::OpenSession { ttl_ms: f0 } => { let _: *const u64 = &raw const *f0; }
    raft_replica::EntryContent::Check { index: f0, hash: f1, by: f2 } => { let _: *const raft_core::Index = &raw const *f0; let _: *const u64 = &raw const *f1; let _: *const raft_core::NodeId = &raw const *f2; }
    raft_replica::EntryContent::Unknown => { }
} } };
const _: () = { fn check(it: raft_replica::EntryContent) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_replica::EntryInspection as _;
use raft_replica::EntrySurvey as _;
const _: () = { fn check(it: &raft_replica::EntryInspection) { let raft_replica::EntryInspection { id: f0, hash: f1, clock_ms: f2, content: f3 } = it; let _: *const raft_core::LogId = &raw const *f0; let _: *const u64 = &raw const *f1; let _: *const std::option::Option<u64> = &raw const *f2; let _: *const raft_replica::EntryContent = &raw const *f3; } };
const _: () = { fn check(it: &raft_replica::EntrySurvey) { let raft_replica::EntrySurvey { id: f0, hash: f1, clock_ms: f2, content: f3 } = it; let _: *const raft_core::LogId = &raw const *f0; let _: *const u64 = &raw const *f1; let _: *const std::option::Option<u64> = &raw const *f2; let _: *const raft_replica::EntryContent = &raw const *f3; } };
const _: () = { fn check(it: raft_replica::EntrySurvey) { let _: raft_replica::EntryInspection = it; } };
const _: () = { fn check(a0: &raft_core::Entry) { let _: raft_replica::EntryInspection = <raft_replica::EntryInspection>::of(a0); } };
const _: () = { fn check(a0: &raft_core::Entry) { let _: std::option::Option<u64> = <raft_replica::EntryInspection>::session(a0); } };
const _: () = { fn check(a0: &raft_core::Entry) { let _: std::option::Option<(u64, u64)> = <raft_replica::EntryInspection>::upgrade(a0); } };
const _: () = { fn check(it: raft_replica::EntryInspection) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_replica::ForceNewClusterError as _;
use raft_replica::RefoundError as _;
const _: () = { fn check(it: &raft_replica::ForceNewClusterError) { use raft_replica::ForceNewClusterError::{Storage as _, Nothing as _, SameCluster as _, Exists as _}; match it {
    raft_replica::ForceNewClusterError::Storage(f0) => { let _: *const raft_replica::StorageError = &raw const *f0; }
    raft_replica::ForceNewClusterError::Nothing { dir: f0 } => { let _: *const std::path::PathBuf = &raw const *f0; }
    raft_replica::ForceNewClusterError::SameCluster { dir: f0, name: f1 } => { let _: *const std::path::PathBuf = &raw const *f0; let _: *const std::string::String = &raw const *f1; }
    raft_replica::ForceNewClusterError::Exists { dir: f0 } => { let _: *const std::path::PathBuf = &raw const *f0; }
} } };
const _: () = { fn check(it: &raft_replica::RefoundError) { use raft_replica::RefoundError::{Storage as _, Nothing as _, SameCluster as _, Exists as _}; match it {
    raft_replica::RefoundError::Storage(f0) => { let _: *const raft_replica::StorageError = &raw const *f0; }
    raft_replica::RefoundError::Nothing { dir: f0 } => { let _: *const std::path::PathBuf = &raw const *f0; }
    raft_replica::RefoundError::SameCluster { dir: f0, name: f1 } => { let _: *const std::path::PathBuf = &raw const *f0; let _: *const std::string::String = &raw const *f1; }
    raft_replica::RefoundError::Exists { dir: f0 } => { let _: *const std::path::PathBuf = &raw const *f0; }
} } };
const _: () = { fn check(it: raft_replica::RefoundError) { let _: raft_replica::ForceNewClusterError = it; } };
const _: () = { fn check(it: raft_replica::ForceNewClusterError) -> impl std::convert::From<raft_replica::StorageError> { it } };
const _: () = { fn check(it: raft_replica::BackupError) -> impl std::convert::From<raft_replica::ForceNewClusterError> { it } };
const _: () = { fn check(it: raft_replica::ForceNewClusterError) -> impl std::error::Error + std::fmt::Debug + std::fmt::Display + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_replica::ForcedNewCluster as _;
use raft_replica::Refounded as _;
const _: () = { fn check(it: &raft_replica::ForcedNewCluster) { let raft_replica::ForcedNewCluster { node: f0, last: f1, state_hash: f2, items: f3, sessions: f4, membership: f5 } = it; let _: *const raft_core::NodeId = &raw const *f0; let _: *const raft_core::LogId = &raw const *f1; let _: *const u64 = &raw const *f2; let _: *const u64 = &raw const *f3; let _: *const u64 = &raw const *f4; let _: *const raft_core::Membership = &raw const *f5; } };
const _: () = { fn check(it: &raft_replica::Refounded) { let raft_replica::Refounded { node: f0, last: f1, state_hash: f2, items: f3, sessions: f4, membership: f5 } = it; let _: *const raft_core::NodeId = &raw const *f0; let _: *const raft_core::LogId = &raw const *f1; let _: *const u64 = &raw const *f2; let _: *const u64 = &raw const *f3; let _: *const u64 = &raw const *f4; let _: *const raft_core::Membership = &raw const *f5; } };
const _: () = { fn check(it: raft_replica::Refounded) { let _: raft_replica::ForcedNewCluster = it; } };
const _: () = { fn check(it: raft_replica::ForcedNewCluster) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_replica::Identity as _;
const _: () = { fn check(it: &raft_replica::Identity) { let raft_replica::Identity { cluster_name: f0, cluster: f1, node: f2, incarnation: f3, bootstrap: f4 } = it; let _: *const std::string::String = &raw const *f0; let _: *const raft_core::ClusterId = &raw const *f1; let _: *const raft_core::NodeId = &raw const *f2; let _: *const raft_core::Incarnation = &raw const *f3; let _: *const raft_core::Membership = &raw const *f4; } };
const _: () = { fn check(a0: &(dyn raft_replica::Disk), a1: &std::path::Path) { let _: std::result::Result<std::option::Option<raft_replica::Identity>, raft_replica::StorageError> = <raft_replica::Identity>::load(a0, a1); } };
const _: () = { fn check(a0: &raft_replica::Identity, a1: &(dyn raft_replica::Disk), a2: &std::path::Path, a3: u64) { let _: std::result::Result<(), raft_replica::StorageError> = <raft_replica::Identity>::create(a0, a1, a2, a3); } };
const _: () = { fn check(a0: &raft_replica::Identity, a1: u64) { let _: raft_replica::WalOptions = <raft_replica::Identity>::wal_options(a0, a1); } };
const _: () = { fn check(it: raft_replica::Identity) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_replica::Image as _;
const _: () = { struct Outside<T>(T); impl<This: raft_replica::Image> raft_replica::Image for Outside<This> where Self: std::marker::Send + 'static {
    fn write_to(self: &Self, _: &mut (dyn std::io::Write)) -> std::io::Result<()> { any() }
} };
const _: () = { fn check<This: raft_replica::Image>(a0: &This, a1: &mut (dyn std::io::Write)) { let _: std::io::Result<()> = <This as raft_replica::Image>::write_to(a0, a1); } };
const _: () = { fn check(_: &dyn raft_replica::Image) {  } };

use raft_replica::Inspection as _;
use raft_replica::Survey as _;
const _: () = { fn check(it: &raft_replica::Inspection) { let raft_replica::Inspection { identity: f0, log: f1, snapshots: f2, arriving: f3, leftovers: f4, problems: f5, flaws: f6 } = it; let _: *const std::option::Option<raft_replica::Identity> = &raw const *f0; let _: *const raft_replica::LogInspection = &raw const *f1; let _: *const std::vec::Vec<raft_replica::SnapshotInspection> = &raw const *f2; let _: *const std::option::Option<(raft_core::SnapshotMeta, u64)> = &raw const *f3; let _: *const std::vec::Vec<std::path::PathBuf> = &raw const *f4; let _: *const std::vec::Vec<raft_replica::StorageError> = &raw const *f5; let _: *const std::vec::Vec<raft_replica::StorageError> = &raw const *f6; } };
const _: () = { fn check(it: &raft_replica::Survey) { let raft_replica::Survey { identity: f0, log: f1, snapshots: f2, arriving: f3, leftovers: f4, problems: f5, flaws: f6 } = it; let _: *const std::option::Option<raft_replica::Identity> = &raw const *f0; let _: *const raft_replica::LogInspection = &raw const *f1; let _: *const std::vec::Vec<raft_replica::SnapshotInspection> = &raw const *f2; let _: *const std::option::Option<(raft_core::SnapshotMeta, u64)> = &raw const *f3; let _: *const std::vec::Vec<std::path::PathBuf> = &raw const *f4; let _: *const std::vec::Vec<raft_replica::StorageError> = &raw const *f5; let _: *const std::vec::Vec<raft_replica::StorageError> = &raw const *f6; } };
const _: () = { fn check(it: raft_replica::Survey) { let _: raft_replica::Inspection = it; } };
const _: () = { fn check(a0: &raft_replica::Inspection) { let _: std::option::Option<&raft_core::Membership> = <raft_replica::Inspection>::membership(a0); } };
const _: () = { fn check(a0: &raft_replica::Inspection) { let _: std::option::Option<raft_core::LogId> = <raft_replica::Inspection>::safe_up_to(a0); } };
const _: () = { fn check(a0: &raft_replica::Inspection, a1: &std::sync::Arc<dyn raft_replica::Disk>, a2: &std::path::Path) { let _: std::option::Option<u64> = <raft_replica::Inspection>::cluster_id(a0, a1, a2); } };
const _: () = { fn check(a0: &raft_replica::Inspection) { let _: bool = <raft_replica::Inspection>::is_empty(a0); } };
const _: () = { fn check(it: raft_replica::Inspection) -> impl std::default::Default + std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_replica::Invalid as _;
const _: () = { fn check(it: &raft_replica::Invalid) { let raft_replica::Invalid(f0) = it; let _: *const std::string::String = &raw const *f0; } };
const _: () = { fn check(a0: impl std::convert::Into<std::string::String>) { let _: raft_replica::Invalid = <raft_replica::Invalid>::new(a0); } };
const _: () = { fn check(it: raft_replica::Invalid) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::error::Error + std::fmt::Debug + std::fmt::Display + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_replica::KvImage as _;
const _: () = { fn check(it: &raft_replica::KvImage) { let raft_replica::KvImage { .. } = it; } };
const _: () = { fn check(it: raft_replica::KvImage) -> impl raft_replica::Image + std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_replica::KvStore as _;
const _: () = { fn check(it: &raft_replica::KvStore) { let raft_replica::KvStore { .. } = it; } };
const _: () = { fn check(it: raft_replica::KvStore) -> impl raft_replica::StateMachine<Image = raft_replica::KvImage> { it } };
const _: () = { fn check(it: raft_replica::KvStore) -> impl std::default::Default + std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_replica::LEVEL_MAX as _;
const _: () = { fn check() { let _: u32 = raft_replica::LEVEL_MAX; } };

use raft_replica::LockError as _;
const _: () = { fn check(it: &raft_replica::LockError) { use raft_replica::LockError::{Held as _, Disk as _}; match it {
    raft_replica::LockError::Held { dir: f0, pid: f1 } => { let _: *const std::path::PathBuf = &raw const *f0; let _: *const std::option::Option<u32> = &raw const *f1; }
    raft_replica::LockError::Disk(f0) => { let _: *const raft_replica::DiskError = &raw const *f0; }
} } };
const _: () = { fn check(it: raft_replica::LockError) -> impl std::convert::From<raft_replica::DiskError> { it } };
const _: () = { fn check(it: raft_replica::OpenError) -> impl std::convert::From<raft_replica::LockError> { it } };
const _: () = { fn check(it: raft_replica::LockError) -> impl std::error::Error + std::fmt::Debug + std::fmt::Display + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_replica::LogInspection as _;
use raft_replica::LogSurvey as _;
const _: () = { fn check(it: &raft_replica::LogInspection) { let raft_replica::LogInspection { segments: f0, frames: f1, hard_state: f2, snapshot: f3, base: f4, entries: f5, cut: f6, broken: f7, unread: f8, spares: f9 } = it; let _: *const std::vec::Vec<raft_replica::SegmentInspection> = &raw const *f0; let _: *const u64 = &raw const *f1; let _: *const raft_core::HardState = &raw const *f2; let _: *const std::option::Option<raft_core::SnapshotMeta> = &raw const *f3; let _: *const raft_core::LogId = &raw const *f4; let _: *const std::vec::Vec<raft_core::Entry> = &raw const *f5; let _: *const std::option::Option<raft_replica::Cut> = &raw const *f6; let _: *const bool = &raw const *f7; let _: *const std::vec::Vec<std::path::PathBuf> = &raw const *f8; let _: *const std::vec::Vec<std::path::PathBuf> = &raw const *f9; } };
const _: () = { fn check(it: &raft_replica::LogSurvey) { let raft_replica::LogSurvey { segments: f0, frames: f1, hard_state: f2, snapshot: f3, base: f4, entries: f5, cut: f6, broken: f7, unread: f8, spares: f9 } = it; let _: *const std::vec::Vec<raft_replica::SegmentInspection> = &raw const *f0; let _: *const u64 = &raw const *f1; let _: *const raft_core::HardState = &raw const *f2; let _: *const std::option::Option<raft_core::SnapshotMeta> = &raw const *f3; let _: *const raft_core::LogId = &raw const *f4; let _: *const std::vec::Vec<raft_core::Entry> = &raw const *f5; let _: *const std::option::Option<raft_replica::Cut> = &raw const *f6; let _: *const bool = &raw const *f7; let _: *const std::vec::Vec<std::path::PathBuf> = &raw const *f8; let _: *const std::vec::Vec<std::path::PathBuf> = &raw const *f9; } };
const _: () = { fn check(it: raft_replica::LogSurvey) { let _: raft_replica::LogInspection = it; } };
const _: () = { fn check(a0: &raft_replica::LogInspection) { let _: raft_core::LogId = <raft_replica::LogInspection>::last(a0); } };
const _: () = { fn check(it: raft_replica::LogInspection) -> impl std::default::Default + std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_replica::MemoryUse as _;
const _: () = { fn check(it: &raft_replica::MemoryUse) { let raft_replica::MemoryUse { data: f0, state: f1, log: f2, snapshot: f3, .. } = it; let _: *const u64 = &raw const *f0; let _: *const u64 = &raw const *f1; let _: *const u64 = &raw const *f2; let _: *const u64 = &raw const *f3; } };
const _: () = { fn check(a0: &raft_replica::MemoryUse) { let _: u64 = <raft_replica::MemoryUse>::total(a0); } };
const _: () = { fn check(it: raft_replica::MemoryUse) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::default::Default + std::fmt::Debug + std::marker::Copy + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_replica::NewCluster as _;
const _: () = { fn check(it: &raft_replica::NewCluster) { let raft_replica::NewCluster { cluster: f0, name: f1, contact: f2, incarnation: f3, segment_bytes: f4 } = it; let _: *const raft_core::ClusterId = &raw const *f0; let _: *const std::string::String = &raw const *f1; let _: *const bytes::Bytes = &raw const *f2; let _: *const raft_core::Incarnation = &raw const *f3; let _: *const u64 = &raw const *f4; } };
const _: () = { fn check(it: raft_replica::NewCluster) -> impl std::clone::Clone + std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_replica::OpenError as _;
const _: () = { fn check(it: &raft_replica::OpenError) { use raft_replica::OpenError::{Lock as _, WrongNode as _, WrongCluster as _, Storage as _, Inconsistent as _}; match it {
    raft_replica::OpenError::Lock(f0) => { let _: *const raft_replica::LockError = &raw const *f0; }
    raft_replica::OpenError::WrongNode { dir: f0, found: f1, expected: f2 } => { let _: *const std::path::PathBuf = &raw const *f0; let _: *const u64 = &raw const *f1; let _: *const u64 = &raw const *f2; }
    raft_replica::OpenError::WrongCluster { dir: f0, found: f1, expected: f2 } => { let _: *const std::path::PathBuf = &raw const *f0; let _: *const std::string::String = &raw const *f1; let _: *const std::string::String = &raw const *f2; }
    raft_replica::OpenError::Storage(f0) => { let _: *const raft_replica::StorageError = &raw const *f0; }
    raft_replica::OpenError::Inconsistent { dir: f0, error: f1 } => { let _: *const std::path::PathBuf = &raw const *f0; let _: *const raft_core::RestoreError = &raw const *f1; }
} } };
const _: () = { fn check(a0: &raft_replica::OpenError) { let _: std::option::Option<&'static str> = <raft_replica::OpenError>::hint(a0); } };
const _: () = { fn check(it: raft_replica::OpenError) -> impl std::convert::From<raft_replica::LockError> { it } };
const _: () = { fn check(it: raft_replica::OpenError) -> impl std::convert::From<raft_replica::StorageError> { it } };
const _: () = { fn check(it: raft_replica::OpenError) -> impl std::error::Error + std::fmt::Debug + std::fmt::Display + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_replica::OpenReport as _;
const _: () = { fn check(it: &raft_replica::OpenReport) { let raft_replica::OpenReport { created: f0, incarnation: f1, last: f2, snapshot: f3, log: f4 } = it; let _: *const bool = &raw const *f0; let _: *const raft_core::Incarnation = &raw const *f1; let _: *const raft_core::Index = &raw const *f2; let _: *const raft_core::Index = &raw const *f3; let _: *const raft_replica::RecoveryReport = &raw const *f4; } };
const _: () = { fn check(it: raft_replica::OpenReport) -> impl std::clone::Clone + std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_replica::Opened as _;
const _: () = { fn check<S: raft_replica::StateMachine>(it: &raft_replica::Opened<S>) { let raft_replica::Opened { replica: f0, wal: f1, snapshots: f2, lock: f3, report: f4 } = it; let _: *const raft_replica::Replica<S> = &raw const *f0; let _: *const raft_replica::Wal = &raw const *f1; let _: *const raft_replica::SnapshotStore = &raw const *f2; let _: *const std::boxed::Box<dyn raft_replica::disk::DirLock> = &raw const *f3; let _: *const raft_replica::OpenReport = &raw const *f4; } };
const _: () = { fn check<S: raft_replica::StateMachine>(it: raft_replica::Opened<S>) -> impl std::marker::Send { it } };
const _: () = { fn check<S: raft_replica::StateMachine>(it: raft_replica::Opened<S>) -> impl std::marker::Unpin where S: std::marker::Unpin { it } };

use raft_replica::Options as _;
const _: () = { fn check(it: &raft_replica::Options) { let raft_replica::Options { cluster: f0, cluster_name: f1, id: f2, bootstrap: f3, fresh_incarnation: f4, core: f5, segment_bytes: f6, snapshot_entries: f7, snapshot_bytes: f8, session_ttl_ms: f9, check_entries: f10, distrust: f11, record: f12 } = it; let _: *const raft_core::ClusterId = &raw const *f0; let _: *const std::string::String = &raw const *f1; let _: *const raft_core::NodeId = &raw const *f2; let _: *const raft_core::Membership = &raw const *f3; let _: *const raft_core::Incarnation = &raw const *f4; let _: *const raft_core::Config = &raw const *f5; let _: *const u64 = &raw const *f6; let _: *const u64 = &raw const *f7; let _: *const u64 = &raw const *f8; let _: *const u64 = &raw const *f9; let _: *const u64 = &raw const *f10; let _: *const std::collections::BTreeSet<raft_core::NodeId> = &raw const *f11; let _: *const std::option::Option<raft_replica::RecordSink> = &raw const *f12; } };
const _: () = { fn check(it: raft_replica::Options) -> impl std::clone::Clone + std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_replica::Outcome as _;
const _: () = { fn check(it: &raft_replica::Outcome) { use raft_replica::Outcome::{Applied as _, SessionOpened as _, Read as _, Done as _, Refused as _}; match it {
    raft_replica::Outcome::Applied { id: f0, result: f1, duplicate: f2 } => { let _: *const raft_core::LogId = &raw const *f0; let _: *const bytes::Bytes = &raw const *f1; let _: *const bool = &raw const *f2; }
    raft_replica::Outcome::SessionOpened { id: f0, session: f1 } => { let _: *const raft_core::LogId = &raw const *f0; let _: *const u64 = &raw const *f1; }
    raft_replica::Outcome::Read { applied: f0, result: f1 } => { let _: *const raft_core::Index = &raw const *f0; let _: *const bytes::Bytes = &raw const *f1; }
    raft_replica::Outcome::Done => { }
    raft_replica::Outcome::Refused(f0) => { let _: *const raft_replica::Refused = &raw const *f0; }
} } };
const _: () = { fn check(it: raft_replica::Outcome) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_replica::PeerStatus as _;
const _: () = { fn check(it: &raft_replica::PeerStatus) { let raft_replica::PeerStatus { id: f0, matched: f1, next: f2, state: f3, heard_ms: f4 } = it; let _: *const raft_core::NodeId = &raw const *f0; let _: *const raft_core::Index = &raw const *f1; let _: *const raft_core::Index = &raw const *f2; let _: *const &'static str = &raw const *f3; let _: *const u64 = &raw const *f4; } };
const _: () = { fn check(it: raft_replica::PeerStatus) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_replica::PrepareJob as _;
const _: () = { fn check(it: &raft_replica::PrepareJob) { let raft_replica::PrepareJob { .. } = it; } };
const _: () = { fn check(a0: raft_replica::PrepareJob) { let _: std::result::Result<raft_replica::Prepared, raft_replica::DiskError> = <raft_replica::PrepareJob>::run(a0); } };
const _: () = { fn check(a0: raft_replica::PrepareJob, a1: impl std::ops::FnMut()) { let _: std::result::Result<raft_replica::Prepared, raft_replica::DiskError> = <raft_replica::PrepareJob>::run_slowly(a0, a1); } };
const _: () = { fn check(it: raft_replica::PrepareJob) -> impl std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_replica::Prepared as _;
const _: () = { fn check(it: &raft_replica::Prepared) { let raft_replica::Prepared { .. } = it; } };
const _: () = { fn check(a0: &raft_replica::Prepared) { let _: std::option::Option<&raft_replica::DiskError> = <raft_replica::Prepared>::full(a0); } };
const _: () = { fn check(it: raft_replica::Prepared) -> impl std::marker::Send + std::marker::Unpin { it } };

use raft_replica::ReadOnlyDisk as _;
use raft_replica::disk::ReadOnlyDisk as _;
const _: () = { fn check(it: &raft_replica::ReadOnlyDisk) { let raft_replica::ReadOnlyDisk = it; } };
const _: () = { fn check(it: &raft_replica::disk::ReadOnlyDisk) { let raft_replica::disk::ReadOnlyDisk = it; } };
const _: () = { fn check(it: raft_replica::disk::ReadOnlyDisk) { let _: raft_replica::ReadOnlyDisk = it; } };
const _: () = { fn check(a0: &std::path::Path) { let _: std::result::Result<std::boxed::Box<dyn raft_replica::disk::DirLock>, raft_replica::LockError> = <raft_replica::ReadOnlyDisk>::hold(a0); } };
const _: () = { fn check(a0: &std::path::Path) { let _: std::result::Result<std::option::Option<raft_replica::disk::DirUser>, raft_replica::DiskError> = <raft_replica::ReadOnlyDisk>::user(a0); } };
const _: () = { fn check(it: raft_replica::ReadOnlyDisk) -> impl raft_replica::Disk + std::clone::Clone + std::default::Default + std::fmt::Debug + std::marker::Copy + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_replica::RealDisk as _;
use raft_replica::disk::RealDisk as _;
const _: () = { fn check(it: &raft_replica::RealDisk) { let raft_replica::RealDisk = it; } };
const _: () = { fn check(it: &raft_replica::disk::RealDisk) { let raft_replica::disk::RealDisk = it; } };
const _: () = { fn check(it: raft_replica::disk::RealDisk) { let _: raft_replica::RealDisk = it; } };
const _: () = { fn check(it: raft_replica::RealDisk) -> impl raft_replica::Disk + std::clone::Clone + std::default::Default + std::fmt::Debug + std::marker::Copy + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_replica::RecordSink as _;
const _: () = { fn check(it: &raft_replica::RecordSink) { let raft_replica::RecordSink { .. } = it; } };
const _: () = { fn check(a0: impl raft_core::record::Sink + std::marker::Send + std::marker::Sync + 'static) { let _: raft_replica::RecordSink = <raft_replica::RecordSink>::new(a0); } };
const _: () = { fn check(it: raft_replica::RecordSink) -> impl raft_core::record::Sink + std::clone::Clone + std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_replica::Recovered as _;
const _: () = { fn check(it: &raft_replica::Recovered) { let raft_replica::Recovered { hard_state: f0, snapshot: f1, base: f2, entries: f3 } = it; let _: *const raft_core::HardState = &raw const *f0; let _: *const std::option::Option<raft_core::SnapshotMeta> = &raw const *f1; let _: *const raft_core::LogId = &raw const *f2; let _: *const std::vec::Vec<raft_core::Entry> = &raw const *f3; } };
const _: () = { fn check(it: raft_replica::Recovered) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::default::Default + std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_replica::RecoveryReport as _;
const _: () = { fn check(it: &raft_replica::RecoveryReport) { let raft_replica::RecoveryReport { segments: f0, frames: f1, cut: f2 } = it; let _: *const u64 = &raw const *f0; let _: *const u64 = &raw const *f1; let _: *const std::option::Option<raft_replica::Cut> = &raw const *f2; } };
const _: () = { fn check(it: raft_replica::RecoveryReport) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::default::Default + std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_replica::Refused as _;
const _: () = { fn check(it: &raft_replica::Refused) { use raft_replica::Refused::{NotLeader as _, Overloaded as _, DiskFull as _, OutcomeUnknown as _, SessionUnknown as _, SessionStale as _, Invalid as _, Transferring as _, Membership as _, Transfer as _}; match it {
    raft_replica::Refused::NotLeader { leader: f0 } => { let _: *const std::option::Option<raft_core::NodeId> = &raw const *f0; }
    raft_replica::Refused::Overloaded => { }
    raft_replica::Refused::DiskFull => { }
    raft_replica::Refused::OutcomeUnknown => { }
    raft_replica::Refused::SessionUnknown => { }
    raft_replica::Refused::SessionStale => { }
    raft_replica::Refused::Invalid(f0) => { let _: *const std::string::String = &raw const *f0; }
    raft_replica::Refused::Transferring { to: f0 } => { let _: *const raft_core::NodeId = &raw const *f0; }
    raft_replica::Refused::Membership(f0) => { let _: *const raft_core::MembershipRefusal = &raw const *f0; }
    raft_replica::Refused::Transfer(f0) => { let _: *const raft_core::TransferRefusal = &raw const *f0; }
} } };
const _: () = { fn check(it: raft_replica::Refused) -> impl std::convert::From<raft_core::Refusal> { it } };
const _: () = { fn check(it: raft_replica::Refused) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_replica::Replica as _;
const _: () = { fn check<S: raft_replica::StateMachine>(it: &raft_replica::Replica<S>) { let raft_replica::Replica { .. } = it; } };
const _: () = { fn check<S: raft_replica::StateMachine>(a0: &mut raft_replica::Replica<S>, a1: raft_core::Instant, a2: raft_core::Token, a3: &raft_replica::Backup) { let _: () = <raft_replica::Replica<S>>::back_up(a0, a1, a2, a3); } };
const _: () = { fn check<S: raft_replica::StateMachine>(a0: &mut raft_replica::Replica<S>, a1: impl std::ops::FnMut() -> u64 + std::marker::Send + 'static) { let _: () = <raft_replica::Replica<S>>::set_random(a0, a1); } };
const _: () = { fn check<S: raft_replica::StateMachine>(a0: &raft_replica::Replica<S>) { let _: u32 = <raft_replica::Replica<S>>::level(a0); } };
const _: () = { fn check<S: raft_replica::StateMachine>(a0: &raft_replica::Replica<S>) { let _: u32 = <raft_replica::Replica<S>>::rules(a0); } };
const _: () = { fn check<S: raft_replica::StateMachine>(a0: &raft_replica::Replica<S>) { let _: u64 = <raft_replica::Replica<S>>::cluster_id(a0); } };
const _: () = { fn check<S: raft_replica::StateMachine>(a0: &raft_replica::Replica<S>) { let _: u64 = <raft_replica::Replica<S>>::cluster_id_in_log(a0); } };
const _: () = { fn check<S: raft_replica::StateMachine>(a0: &mut raft_replica::Replica<S>, a1: raft_core::Instant, a2: raft_core::Token, a3: u32) { let _: () = <raft_replica::Replica<S>>::upgrade(a0, a1, a2, a3); } };
const _: () = { fn check<S: raft_replica::StateMachine>(a0: &mut raft_replica::Replica<S>, a1: u64) { let _: () = <raft_replica::Replica<S>>::set_memory_budget(a0, a1); } };
const _: () = { fn check<S: raft_replica::StateMachine>(a0: &mut raft_replica::Replica<S>, a1: u64) { let _: () = <raft_replica::Replica<S>>::set_quota(a0, a1); } };
const _: () = { fn check<S: raft_replica::StateMachine>(a0: &raft_replica::Replica<S>) { let _: raft_replica::MemoryUse = <raft_replica::Replica<S>>::memory_use(a0); } };
const _: () = { fn check<S: raft_replica::StateMachine>(a0: &raft_replica::Replica<S>) { let _: bool = <raft_replica::Replica<S>>::has_more_results(a0); } };
const _: () = { fn check<S: raft_replica::StateMachine>(a0: &mut raft_replica::Replica<S>, a1: usize) { let _: () = <raft_replica::Replica<S>>::limit_results(a0, a1); } };
const _: () = { fn check<S: raft_replica::StateMachine>(a0: &mut raft_replica::Replica<S>, a1: bool) { let _: () = <raft_replica::Replica<S>>::set_short_of_space(a0, a1); } };
const _: () = { fn check<S: raft_replica::StateMachine>(a0: &mut raft_replica::Replica<S>, a1: raft_core::Instant, a2: raft_core::Message) { let _: () = <raft_replica::Replica<S>>::receive(a0, a1, a2); } };
const _: () = { fn check<S: raft_replica::StateMachine>(a0: &mut raft_replica::Replica<S>, a1: raft_core::Instant) { let _: () = <raft_replica::Replica<S>>::tick(a0, a1); } };
const _: () = { fn check<S: raft_replica::StateMachine>(a0: &mut raft_replica::Replica<S>, a1: raft_core::Instant, a2: u64, a3: std::vec::Vec<raft_replica::Request>) { let _: () = <raft_replica::Replica<S>>::propose(a0, a1, a2, a3); } };
const _: () = { fn check<S: raft_replica::StateMachine>(a0: &mut raft_replica::Replica<S>, a1: raft_core::Instant, a2: raft_core::Token, a3: bytes::Bytes, a4: raft_replica::Consistency) { let _: () = <raft_replica::Replica<S>>::query(a0, a1, a2, a3, a4); } };
const _: () = { fn check<S: raft_replica::StateMachine>(a0: &mut raft_replica::Replica<S>, a1: raft_core::Instant, a2: raft_core::MembershipChange) { let _: () = <raft_replica::Replica<S>>::change_membership(a0, a1, a2); } };
const _: () = { fn check<S: raft_replica::StateMachine>(a0: &mut raft_replica::Replica<S>, a1: raft_core::Instant, a2: raft_core::Token, a3: std::option::Option<raft_core::NodeId>) { let _: () = <raft_replica::Replica<S>>::transfer(a0, a1, a2, a3); } };
const _: () = { fn check<S: raft_replica::StateMachine>(a0: &mut raft_replica::Replica<S>, a1: raft_core::Instant, a2: raft_core::NodeId) { let _: () = <raft_replica::Replica<S>>::peer_down(a0, a1, a2); } };
const _: () = { fn check<S: raft_replica::StateMachine>(a0: &mut raft_replica::Replica<S>, a1: raft_core::Instant, a2: u64) { let _: () = <raft_replica::Replica<S>>::persisted(a0, a1, a2); } };
const _: () = { fn check<S: raft_replica::StateMachine>(a0: &mut raft_replica::Replica<S>, a1: raft_core::Instant) { let _: () = <raft_replica::Replica<S>>::persist_failed(a0, a1); } };
const _: () = { fn check<S: raft_replica::StateMachine>(a0: &mut raft_replica::Replica<S>, a1: raft_core::Instant, a2: raft_replica::SnapshotDone<S>) { let _: () = <raft_replica::Replica<S>>::snapshot_done(a0, a1, a2); } };
const _: () = { fn check<S: raft_replica::StateMachine>(a0: &mut raft_replica::Replica<S>) { let _: raft_replica::Turn<S> = <raft_replica::Replica<S>>::take(a0); } };
const _: () = { fn check<S: raft_replica::StateMachine>(a0: &raft_replica::Replica<S>) { let _: std::option::Option<&raft_replica::Divergence> = <raft_replica::Replica<S>>::divergence(a0); } };
const _: () = { fn check<S: raft_replica::StateMachine>(a0: &raft_replica::Replica<S>) { let _: raft_core::Index = <raft_replica::Replica<S>>::checked(a0); } };
const _: () = { fn check<S: raft_replica::StateMachine>(a0: &raft_replica::Replica<S>) { let _: raft_core::Instant = <raft_replica::Replica<S>>::next_deadline(a0); } };
const _: () = { fn check<S: raft_replica::StateMachine>(a0: &raft_replica::Replica<S>) { let _: raft_core::Index = <raft_replica::Replica<S>>::applied(a0); } };
const _: () = { fn check<S: raft_replica::StateMachine>(a0: &raft_replica::Replica<S>, a1: raft_core::Instant) { let _: raft_replica::Status = <raft_replica::Replica<S>>::status(a0, a1); } };
const _: () = { fn check<S: raft_replica::StateMachine>(a0: &raft_replica::Replica<S>) { let _: &raft_core::Node = <raft_replica::Replica<S>>::node(a0); } };
const _: () = { fn check<S: raft_replica::StateMachine>(a0: &raft_replica::Replica<S>) { let _: &S = <raft_replica::Replica<S>>::machine(a0); } };
const _: () = { fn check<S: raft_replica::StateMachine>(it: raft_replica::Replica<S>) -> impl std::marker::Send { it } };
const _: () = { fn check<S: raft_replica::StateMachine>(it: raft_replica::Replica<S>) -> impl std::marker::Sync where S: std::marker::Sync, <S as raft_replica::StateMachine>::Image: std::marker::Sync { it } };
const _: () = { fn check<S: raft_replica::StateMachine>(it: raft_replica::Replica<S>) -> impl std::marker::Unpin where S: std::marker::Unpin { it } };
const _: () = { fn check<S: std::fmt::Debug + raft_replica::StateMachine>(it: raft_replica::Replica<S>) -> impl std::fmt::Debug { it } };

use raft_replica::Request as _;
const _: () = { fn check(it: &raft_replica::Request) { let raft_replica::Request { token: f0, kind: f1 } = it; let _: *const raft_core::Token = &raw const *f0; let _: *const raft_replica::RequestKind = &raw const *f1; } };
const _: () = { fn check(it: raft_replica::Request) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_replica::RequestKind as _;
const _: () = { fn check(it: &raft_replica::RequestKind) { use raft_replica::RequestKind::{Command as _, OpenSession as _}; match it {
    raft_replica::RequestKind::Command { session: f0, command: f1 } => { let _: *const std::option::Option<raft_replica::SessionHeader> = &raw const *f0; let _: *const bytes::Bytes = &raw const *f1; }
    raft_replica::RequestKind::OpenSession => { }
} } };
const _: () = { fn check(it: raft_replica::RequestKind) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_replica::SegmentInspection as _;
use raft_replica::SegmentSurvey as _;
const _: () = { fn check(it: &raft_replica::SegmentInspection) { let raft_replica::SegmentInspection { path: f0, number: f1, bytes: f2, used: f3, entries: f4 } = it; let _: *const std::path::PathBuf = &raw const *f0; let _: *const u64 = &raw const *f1; let _: *const u64 = &raw const *f2; let _: *const u64 = &raw const *f3; let _: *const std::option::Option<(raft_core::LogId, raft_core::LogId)> = &raw const *f4; } };
const _: () = { fn check(it: &raft_replica::SegmentSurvey) { let raft_replica::SegmentSurvey { path: f0, number: f1, bytes: f2, used: f3, entries: f4 } = it; let _: *const std::path::PathBuf = &raw const *f0; let _: *const u64 = &raw const *f1; let _: *const u64 = &raw const *f2; let _: *const u64 = &raw const *f3; let _: *const std::option::Option<(raft_core::LogId, raft_core::LogId)> = &raw const *f4; } };
const _: () = { fn check(it: raft_replica::SegmentSurvey) { let _: raft_replica::SegmentInspection = it; } };
const _: () = { fn check(it: raft_replica::SegmentInspection) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_replica::SessionHeader as _;
const _: () = { fn check(it: &raft_replica::SessionHeader) { let raft_replica::SessionHeader { id: f0, sequence: f1, first_outstanding: f2 } = it; let _: *const u64 = &raw const *f0; let _: *const u64 = &raw const *f1; let _: *const u64 = &raw const *f2; } };
const _: () = { fn check(it: raft_replica::SessionHeader) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::fmt::Debug + std::marker::Copy + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_replica::SnapshotDone as _;
const _: () = { fn check<S: raft_replica::StateMachine>(it: &raft_replica::SnapshotDone<S>) { let raft_replica::SnapshotDone { .. } = it; } };
const _: () = { fn check<S: raft_replica::StateMachine>(a0: &raft_replica::SnapshotDone<S>) { let _: std::option::Option<&raft_core::SnapshotMeta> = <raft_replica::SnapshotDone<S>>::built(a0); } };
const _: () = { fn check<S: raft_replica::StateMachine>(a0: &raft_replica::SnapshotDone<S>) { let _: std::option::Option<&raft_replica::DiskError> = <raft_replica::SnapshotDone<S>>::full(a0); } };
const _: () = { fn check<S: raft_replica::StateMachine>(it: raft_replica::SnapshotDone<S>) -> impl std::fmt::Debug + std::marker::Send + std::marker::Unpin { it } };
const _: () = { fn check<S: raft_replica::StateMachine>(it: raft_replica::SnapshotDone<S>) -> impl std::marker::Sync where S: std::marker::Sync { it } };

use raft_replica::SnapshotInspection as _;
use raft_replica::SnapshotSurvey as _;
const _: () = { fn check(it: &raft_replica::SnapshotInspection) { let raft_replica::SnapshotInspection { path: f0, meta: f1, bytes: f2, named: f3, state_hash: f4 } = it; let _: *const std::path::PathBuf = &raw const *f0; let _: *const raft_core::SnapshotMeta = &raw const *f1; let _: *const u64 = &raw const *f2; let _: *const std::option::Option<bool> = &raw const *f3; let _: *const std::option::Option<u64> = &raw const *f4; } };
const _: () = { fn check(it: &raft_replica::SnapshotSurvey) { let raft_replica::SnapshotSurvey { path: f0, meta: f1, bytes: f2, named: f3, state_hash: f4 } = it; let _: *const std::path::PathBuf = &raw const *f0; let _: *const raft_core::SnapshotMeta = &raw const *f1; let _: *const u64 = &raw const *f2; let _: *const std::option::Option<bool> = &raw const *f3; let _: *const std::option::Option<u64> = &raw const *f4; } };
const _: () = { fn check(it: raft_replica::SnapshotSurvey) { let _: raft_replica::SnapshotInspection = it; } };
const _: () = { fn check(it: raft_replica::SnapshotInspection) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_replica::SnapshotJob as _;
const _: () = { fn check<S: raft_replica::StateMachine>(it: &raft_replica::SnapshotJob<S>) { let raft_replica::SnapshotJob { .. } = it; } };
const _: () = { fn check<S: raft_replica::StateMachine>(a0: &raft_replica::SnapshotJob<S>) { let _: bool = <raft_replica::SnapshotJob<S>>::is_for_a_peer(a0); } };
const _: () = { fn check<S: raft_replica::StateMachine>(a0: &raft_replica::SnapshotJob<S>) { let _: bool = <raft_replica::SnapshotJob<S>>::is_build(a0); } };
const _: () = { fn check<S: raft_replica::StateMachine>(a0: &raft_replica::SnapshotJob<S>) { let _: usize = <raft_replica::SnapshotJob<S>>::received_bytes(a0); } };
const _: () = { fn check<S: raft_replica::StateMachine>(it: raft_replica::SnapshotJob<S>) -> impl std::fmt::Debug + std::marker::Send + std::marker::Unpin { it } };
const _: () = { fn check<S: raft_replica::StateMachine>(it: raft_replica::SnapshotJob<S>) -> impl std::marker::Sync where <S as raft_replica::StateMachine>::Image: std::marker::Sync, S: std::marker::Sync { it } };

use raft_replica::SnapshotReader as _;
const _: () = { fn check(it: &raft_replica::SnapshotReader) { let raft_replica::SnapshotReader { .. } = it; } };
const _: () = { fn check(it: raft_replica::SnapshotReader) -> impl std::io::Read + std::marker::Send + std::marker::Unpin { it } };

use raft_replica::SnapshotStore as _;
const _: () = { fn check(it: &raft_replica::SnapshotStore) { let raft_replica::SnapshotStore { .. } = it; } };
const _: () = { fn check<S: raft_replica::StateMachine>(a0: &mut raft_replica::SnapshotStore, a1: raft_replica::SnapshotJob<S>) { let _: std::result::Result<raft_replica::SnapshotDone<S>, raft_replica::StorageError> = <raft_replica::SnapshotStore>::run::<S>(a0, a1); } };
const _: () = { fn check(a0: std::sync::Arc<dyn raft_replica::Disk>, a1: &std::path::Path, a2: raft_core::ClusterId) { let _: std::result::Result<raft_replica::SnapshotStore, raft_replica::StorageError> = <raft_replica::SnapshotStore>::open(a0, a1, a2); } };
const _: () = { fn check(a0: &mut raft_replica::SnapshotStore, a1: impl std::ops::FnMut() + std::marker::Send + 'static) { let _: () = <raft_replica::SnapshotStore>::set_pace(a0, a1); } };
const _: () = { fn check(a0: &mut raft_replica::SnapshotStore, a1: raft_core::LogId, a2: &raft_core::Membership, a3: impl std::ops::FnOnce(&mut (dyn std::io::Write)) -> std::io::Result<()>) { let _: std::result::Result<raft_core::SnapshotMeta, raft_replica::StorageError> = <raft_replica::SnapshotStore>::write(a0, a1, a2, a3); } };
const _: () = { fn check(a0: &mut raft_replica::SnapshotStore, a1: std::option::Option<raft_core::LogId>, a2: raft_core::LogId, a3: &raft_core::Membership, a4: impl std::ops::FnOnce(&mut (dyn std::io::Write)) -> std::io::Result<()>) { let _: std::result::Result<raft_core::SnapshotMeta, raft_replica::StorageError> = <raft_replica::SnapshotStore>::write_over(a0, a1, a2, a3, a4); } };
const _: () = { fn check(a0: &mut raft_replica::SnapshotStore, a1: &raft_core::SnapshotMeta, a2: u64, a3: usize) { let _: std::result::Result<bytes::Bytes, raft_replica::StorageError> = <raft_replica::SnapshotStore>::read(a0, a1, a2, a3); } };
const _: () = { fn check(a0: &mut raft_replica::SnapshotStore, a1: &raft_core::SnapshotMeta, a2: u64, a3: &[u8], a4: u32) { let _: std::result::Result<raft_replica::Staged, raft_replica::StorageError> = <raft_replica::SnapshotStore>::stage(a0, a1, a2, a3, a4); } };
const _: () = { fn check(a0: &raft_replica::SnapshotStore, a1: &raft_core::SnapshotMeta) { let _: std::result::Result<raft_replica::SnapshotReader, raft_replica::StorageError> = <raft_replica::SnapshotStore>::reader(a0, a1); } };
const _: () = { fn check(a0: &mut raft_replica::SnapshotStore, a1: &raft_core::SnapshotMeta, a2: &[raft_core::LogId]) { let _: std::result::Result<(), raft_replica::StorageError> = <raft_replica::SnapshotStore>::keep_only(a0, a1, a2); } };
const _: () = { fn check(a0: &raft_replica::SnapshotStore) { let _: std::option::Option<(&raft_core::SnapshotMeta, u64)> = <raft_replica::SnapshotStore>::arriving(a0); } };
const _: () = { fn check(a0: &raft_replica::SnapshotStore) { let _: u64 = <raft_replica::SnapshotStore>::resumed_bytes(a0); } };
const _: () = { fn check(a0: &raft_replica::SnapshotStore, a1: impl std::ops::Fn(&raft_core::SnapshotMeta) -> bool) { let _: std::result::Result<std::option::Option<raft_core::SnapshotMeta>, raft_replica::StorageError> = <raft_replica::SnapshotStore>::newest_matching(a0, a1); } };
const _: () = { fn check(it: raft_replica::SnapshotStore) -> impl std::clone::Clone + std::marker::Send + std::marker::Unpin { it } };

use raft_replica::Staged as _;
const _: () = { fn check(it: &raft_replica::Staged) { let raft_replica::Staged { next_offset: f0, complete: f1 } = it; let _: *const u64 = &raw const *f0; let _: *const bool = &raw const *f1; } };
const _: () = { fn check(it: raft_replica::Staged) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::fmt::Debug + std::marker::Copy + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_replica::StateMachine as _;
const _: () = { struct Outside<T>(T); impl<This: raft_replica::StateMachine> raft_replica::StateMachine for Outside<This> where Self: std::marker::Sized + std::marker::Send + 'static {
    type Image = This::Image;
    fn apply(self: &mut Self, _: &bytes::Bytes) -> bytes::Bytes { any() }
    fn query(self: &Self, _: &[u8]) -> std::result::Result<bytes::Bytes, raft_replica::Invalid> { any() }
    fn image(self: &Self) -> Self::Image { any() }
    fn restore(_: &mut (dyn std::io::Read)) -> std::io::Result<Self> { any() }
    fn len(self: &Self) -> u64 { any() }
} };
const _: () = { fn check<This: raft_replica::StateMachine>(a0: &mut This, a1: &bytes::Bytes) { let _: bytes::Bytes = <This as raft_replica::StateMachine>::apply(a0, a1); } };
const _: () = { fn check<This: raft_replica::StateMachine>(a0: &This) { let _: u32 = <This as raft_replica::StateMachine>::version(a0); } };
const _: () = { fn check<This: raft_replica::StateMachine>(a0: &mut This, a1: u32) { let _: () = <This as raft_replica::StateMachine>::use_version(a0, a1); } };
const _: () = { fn check<This: raft_replica::StateMachine>(a0: &This, a1: &[u8]) { let _: std::result::Result<(), raft_replica::Invalid> = <This as raft_replica::StateMachine>::validate(a0, a1); } };
const _: () = { fn check<This: raft_replica::StateMachine>(a0: &This, a1: &[u8]) { let _: std::result::Result<bytes::Bytes, raft_replica::Invalid> = <This as raft_replica::StateMachine>::query(a0, a1); } };
const _: () = { fn check<This: raft_replica::StateMachine>(a0: &This) { let _: This::Image = <This as raft_replica::StateMachine>::image(a0); } };
const _: () = { fn check<This: raft_replica::StateMachine>(a0: &mut (dyn std::io::Read)) { let _: std::io::Result<This> = <This as raft_replica::StateMachine>::restore(a0); } };
const _: () = { fn check<This: raft_replica::StateMachine>(a0: &This) { let _: std::option::Option<u64> = <This as raft_replica::StateMachine>::digest(a0); } };
const _: () = { fn check<This: raft_replica::StateMachine>(a0: &This) { let _: u64 = <This as raft_replica::StateMachine>::len(a0); } };
const _: () = { fn check<This: raft_replica::StateMachine>(a0: &This) { let _: bool = <This as raft_replica::StateMachine>::is_empty(a0); } };
const _: () = { fn check<This: raft_replica::StateMachine>(a0: &This) { let _: u64 = <This as raft_replica::StateMachine>::bytes(a0); } };
const _: () = { fn check<This: raft_replica::StateMachine>(a0: &This, a1: &[u8]) { let _: u64 = <This as raft_replica::StateMachine>::growth(a0, a1); } };

use raft_replica::Status as _;
const _: () = { fn check(it: &raft_replica::Status) { let raft_replica::Status { id: f0, incarnation: f1, role: f2, is_learner: f3, term: f4, leader: f5, first: f6, last: f7, durable: f8, commit: f9, applied: f10, snapshot: f11, state_hash: f12, checked: f13, peers: f14, sessions: f15, duplicates: f16, items: f17, membership: f18, removed: f19, disk_slow: f20 } = it; let _: *const raft_core::NodeId = &raw const *f0; let _: *const raft_core::Incarnation = &raw const *f1; let _: *const raft_core::RoleName = &raw const *f2; let _: *const bool = &raw const *f3; let _: *const raft_core::Term = &raw const *f4; let _: *const std::option::Option<raft_core::NodeId> = &raw const *f5; let _: *const raft_core::Index = &raw const *f6; let _: *const raft_core::Index = &raw const *f7; let _: *const raft_core::Index = &raw const *f8; let _: *const raft_core::Index = &raw const *f9; let _: *const raft_core::Index = &raw const *f10; let _: *const raft_core::Index = &raw const *f11; let _: *const u64 = &raw const *f12; let _: *const raft_core::Index = &raw const *f13; let _: *const std::vec::Vec<raft_replica::PeerStatus> = &raw const *f14; let _: *const u64 = &raw const *f15; let _: *const u64 = &raw const *f16; let _: *const u64 = &raw const *f17; let _: *const raft_core::Membership = &raw const *f18; let _: *const bool = &raw const *f19; let _: *const bool = &raw const *f20; } };
const _: () = { fn check(it: raft_replica::Status) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_replica::StorageError as _;
const _: () = { fn check(it: &raft_replica::StorageError) { use raft_replica::StorageError::{Disk as _, Damaged as _, Version as _, Foreign as _, NotOurs as _}; match it {
    raft_replica::StorageError::Disk(f0) => { let _: *const raft_replica::DiskError = &raw const *f0; }
    raft_replica::StorageError::Damaged(f0) => { let _: *const std::boxed::Box<raft_replica::Damage> = &raw const *f0; }
    raft_replica::StorageError::Version { path: f0, offset: f1, what: f2 } => { let _: *const std::path::PathBuf = &raw const *f0; let _: *const u64 = &raw const *f1; let _: *const std::string::String = &raw const *f2; }
    raft_replica::StorageError::Foreign { path: f0, found: f1, expected: f2 } => { let _: *const std::path::PathBuf = &raw const *f0; let _: *const std::string::String = &raw const *f1; let _: *const std::string::String = &raw const *f2; }
    raft_replica::StorageError::NotOurs { dir: f0, found: f1 } => { let _: *const std::path::PathBuf = &raw const *f0; let _: *const std::string::String = &raw const *f1; }
} } };
const _: () = { fn check(a0: &raft_replica::StorageError) { let _: std::option::Option<&'static str> = <raft_replica::StorageError>::hint(a0); } };
const _: () = { fn check(it: raft_replica::StorageError) -> impl std::convert::From<raft_replica::DiskError> { it } };
const _: () = { fn check(it: raft_replica::ForceNewClusterError) -> impl std::convert::From<raft_replica::StorageError> { it } };
const _: () = { fn check(it: raft_replica::OpenError) -> impl std::convert::From<raft_replica::StorageError> { it } };
const _: () = { fn check(it: raft_replica::BackupError) -> impl std::convert::From<raft_replica::StorageError> { it } };
const _: () = { fn check(it: raft_replica::StorageError) -> impl std::error::Error + std::fmt::Debug + std::fmt::Display + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_replica::Turn as _;
const _: () = { fn check<S: raft_replica::StateMachine>(it: &raft_replica::Turn<S>) { let raft_replica::Turn { send: f0, persist: f1, answers: f2, snapshots: f3, events: f4 } = it; let _: *const std::vec::Vec<raft_core::Message> = &raw const *f0; let _: *const std::option::Option<raft_core::Persist> = &raw const *f1; let _: *const std::vec::Vec<raft_replica::Answer> = &raw const *f2; let _: *const std::vec::Vec<raft_replica::SnapshotJob<S>> = &raw const *f3; let _: *const std::vec::Vec<raft_core::Event> = &raw const *f4; } };
const _: () = { fn check<S: raft_replica::StateMachine>(it: raft_replica::Turn<S>) -> impl std::default::Default + std::marker::Send + std::marker::Unpin { it } };
const _: () = { fn check<S: raft_replica::StateMachine>(it: raft_replica::Turn<S>) -> impl std::marker::Sync where <S as raft_replica::StateMachine>::Image: std::marker::Sync, S: std::marker::Sync { it } };
const _: () = { fn check<S: std::fmt::Debug + raft_replica::StateMachine>(it: raft_replica::Turn<S>) -> impl std::fmt::Debug { it } };

use raft_replica::Wal as _;
const _: () = { fn check(it: &raft_replica::Wal) { let raft_replica::Wal { .. } = it; } };
const _: () = { fn check(a0: &mut raft_replica::Wal, a1: &[raft_core::Persist]) { let _: std::result::Result<(), raft_replica::DiskError> = <raft_replica::Wal>::make_room(a0, a1); } };
const _: () = { fn check(a0: &raft_replica::Wal, a1: &[raft_core::Persist]) { let _: bool = <raft_replica::Wal>::has_room(a0, a1); } };
const _: () = { fn check(a0: &raft_replica::Wal) { let _: bool = <raft_replica::Wal>::is_short_of_space(a0); } };
const _: () = { fn check(a0: &raft_replica::Wal) { let _: bool = <raft_replica::Wal>::is_full(a0); } };
const _: () = { fn check(a0: &mut raft_replica::Wal) { let _: () = <raft_replica::Wal>::try_again(a0); } };
const _: () = { fn check(a0: &(dyn raft_replica::Disk), a1: &std::path::Path, a2: &raft_replica::WalOptions) { let _: std::result::Result<(), raft_replica::DiskError> = <raft_replica::Wal>::create(a0, a1, a2); } };
const _: () = { fn check(a0: std::sync::Arc<dyn raft_replica::Disk>, a1: &std::path::Path, a2: &raft_replica::WalOptions) { let _: std::result::Result<(raft_replica::Wal, raft_replica::Recovered, raft_replica::RecoveryReport), raft_replica::StorageError> = <raft_replica::Wal>::open(a0, a1, a2); } };
const _: () = { fn check(a0: &mut raft_replica::Wal, a1: std::vec::Vec<raft_core::Persist>) { let _: std::result::Result<raft_replica::Durable, raft_replica::DiskError> = <raft_replica::Wal>::run(a0, a1); } };
const _: () = { fn check(a0: &mut raft_replica::Wal, a1: std::vec::Vec<raft_core::Persist>, a2: &mut (dyn std::ops::FnMut())) { let _: std::result::Result<raft_replica::Durable, raft_replica::DiskError> = <raft_replica::Wal>::run_watched(a0, a1, a2); } };
const _: () = { fn check(a0: &mut raft_replica::Wal) { let _: std::option::Option<raft_replica::PrepareJob> = <raft_replica::Wal>::prepare(a0); } };
const _: () = { fn check(a0: &mut raft_replica::Wal, a1: raft_replica::Prepared) { let _: () = <raft_replica::Wal>::prepared(a0, a1); } };
const _: () = { fn check(a0: &raft_replica::Wal) { let _: raft_replica::WalStats = <raft_replica::Wal>::stats(a0); } };
const _: () = { fn check(it: raft_replica::Wal) -> impl std::marker::Send + std::marker::Unpin { it } };

use raft_replica::WalOptions as _;
const _: () = { fn check(it: &raft_replica::WalOptions) { let raft_replica::WalOptions { cluster: f0, node: f1, incarnation: f2, segment_bytes: f3 } = it; let _: *const raft_core::ClusterId = &raw const *f0; let _: *const raft_core::NodeId = &raw const *f1; let _: *const raft_core::Incarnation = &raw const *f2; let _: *const u64 = &raw const *f3; } };
const _: () = { fn check(it: raft_replica::WalOptions) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::fmt::Debug + std::marker::Copy + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_replica::WalStats as _;
const _: () = { fn check(it: &raft_replica::WalStats) { let raft_replica::WalStats { entries: f0, syncs: f1, bytes: f2, rolls: f3, rolls_inline: f4 } = it; let _: *const u64 = &raw const *f0; let _: *const u64 = &raw const *f1; let _: *const u64 = &raw const *f2; let _: *const u64 = &raw const *f3; let _: *const u64 = &raw const *f4; } };
const _: () = { fn check(it: raft_replica::WalStats) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::default::Default + std::fmt::Debug + std::marker::Copy + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_replica::check_snapshot as _;
const _: () = { fn check(a0: &raft_replica::Recovered, a1: &raft_replica::SnapshotStore) { let _: std::result::Result<(), raft_replica::StorageError> = raft_replica::check_snapshot(a0, a1); } };

use raft_replica::disk as _;

use raft_replica::disk::DirLock as _;
const _: () = { struct Outside<T>(T); impl<This: raft_replica::disk::DirLock> raft_replica::disk::DirLock for Outside<This> where Self: std::marker::Send {
} };
const _: () = { fn check(_: &dyn raft_replica::disk::DirLock) {  } };

use raft_replica::disk::DirUser as _;
const _: () = { fn check(it: &raft_replica::disk::DirUser) { let raft_replica::disk::DirUser { pid: f0 } = it; let _: *const std::option::Option<u32> = &raw const *f0; } };
const _: () = { fn check(it: raft_replica::disk::DirUser) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::fmt::Debug + std::marker::Copy + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_replica::disk::FaultInjector as _;
use raft_replica::disk::Trouble as _;
const _: () = { struct Outside<T>(T); impl<This: raft_replica::disk::FaultInjector> raft_replica::disk::FaultInjector for Outside<This> where Self: std::marker::Send + std::marker::Sync {
} };
const _: () = { fn check<This: raft_replica::disk::FaultInjector>(a0: &This) { let _: raft_replica::disk::SyncFate = <This as raft_replica::disk::FaultInjector>::sync(a0); } };
const _: () = { fn check<This: raft_replica::disk::FaultInjector>(a0: &This) { let _: () = <This as raft_replica::disk::FaultInjector>::synced(a0); } };
const _: () = { fn check<This: raft_replica::disk::FaultInjector>(a0: &This) { let _: bool = <This as raft_replica::disk::FaultInjector>::has_room(a0); } };
const _: () = { fn check<This: raft_replica::disk::FaultInjector>(a0: &This) { let _: bool = <This as raft_replica::disk::FaultInjector>::writes_back(a0); } };
const _: () = { fn check<This: raft_replica::disk::FaultInjector>(a0: &This, a1: u64) { let _: u64 = <This as raft_replica::disk::FaultInjector>::draw(a0, a1); } };
const _: () = { fn check<This: raft_replica::disk::FaultInjector>(a0: &This, a1: &std::path::Path, a2: u64, a3: &mut [u8]) { let _: () = <This as raft_replica::disk::FaultInjector>::read(a0, a1, a2, a3); } };
const _: () = { fn check<This: raft_replica::disk::FaultInjector>(a0: &This, a1: raft_replica::disk::Unsynced) { let _: () = <This as raft_replica::disk::FaultInjector>::told(a0, a1); } };
const _: () = { fn check(_: &dyn raft_replica::disk::FaultInjector) {  } };

use raft_replica::disk::LOCK_FILE as _;
const _: () = { fn check() { let _: &str = raft_replica::disk::LOCK_FILE; } };

use raft_replica::disk::SyncFate as _;
const _: () = { fn check(it: &raft_replica::disk::SyncFate) { use raft_replica::disk::SyncFate::{Done as _, Fails as _, Lies as _}; match it {
    raft_replica::disk::SyncFate::Done => { }
    raft_replica::disk::SyncFate::Fails => { }
    raft_replica::disk::SyncFate::Lies => { }
} } };
const _: () = { fn check(it: raft_replica::disk::SyncFate) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::fmt::Debug + std::marker::Copy + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_replica::disk::UNFINISHED_RECOVERY as _;
const _: () = { fn check() { let _: &str = raft_replica::disk::UNFINISHED_RECOVERY; } };

use raft_replica::disk::Unsynced as _;
const _: () = { fn check(it: &raft_replica::disk::Unsynced) { let raft_replica::disk::Unsynced { bytes: f0, names: f1 } = it; let _: *const u64 = &raw const *f0; let _: *const u64 = &raw const *f1; } };
const _: () = { fn check(it: raft_replica::disk::Unsynced) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::default::Default + std::fmt::Debug + std::marker::Copy + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_replica::disk::VolatileDisk as _;
const _: () = { fn check(it: &raft_replica::disk::VolatileDisk) { let raft_replica::disk::VolatileDisk { .. } = it; } };
const _: () = { fn check(a0: std::sync::Arc<dyn raft_replica::Disk>, a1: &std::path::Path, a2: std::sync::Arc<dyn raft_replica::disk::FaultInjector>) { let _: raft_replica::disk::VolatileDisk = <raft_replica::disk::VolatileDisk>::new(a0, a1, a2); } };
const _: () = { fn check(a0: &raft_replica::disk::VolatileDisk) { let _: raft_replica::disk::Unsynced = <raft_replica::disk::VolatileDisk>::unsynced(a0); } };
const _: () = { fn check(it: raft_replica::disk::VolatileDisk) -> impl raft_replica::Disk + std::clone::Clone + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_replica::disk::create_dir_all as _;
const _: () = { fn check(a0: &(dyn raft_replica::Disk), a1: &std::path::Path) { let _: std::result::Result<(), raft_replica::DiskError> = raft_replica::disk::create_dir_all(a0, a1); } };

use raft_replica::force_new_cluster as _;
use raft_replica::refound as _;
const _: () = { fn check<S: raft_replica::StateMachine>(a0: (&std::sync::Arc<dyn raft_replica::Disk>, &std::path::Path), a1: (&std::sync::Arc<dyn raft_replica::Disk>, &std::path::Path), a2: raft_replica::NewCluster, a3: impl std::ops::FnOnce() -> S) { let _: std::result::Result<raft_replica::ForcedNewCluster, raft_replica::ForceNewClusterError> = raft_replica::force_new_cluster::<S>(a0, a1, a2, a3); } };
const _: () = { fn check<S: raft_replica::StateMachine>(a0: (&std::sync::Arc<dyn raft_replica::Disk>, &std::path::Path), a1: (&std::sync::Arc<dyn raft_replica::Disk>, &std::path::Path), a2: raft_replica::NewCluster, a3: impl std::ops::FnOnce() -> S) { let _: std::result::Result<raft_replica::ForcedNewCluster, raft_replica::ForceNewClusterError> = raft_replica::refound::<S>(a0, a1, a2, a3); } };

use raft_replica::inspect as _;
use raft_replica::survey as _;
const _: () = { fn check(a0: &std::sync::Arc<dyn raft_replica::Disk>, a1: &std::path::Path) { let _: std::result::Result<raft_replica::Inspection, raft_replica::StorageError> = raft_replica::inspect(a0, a1); } };
const _: () = { fn check(a0: &std::sync::Arc<dyn raft_replica::Disk>, a1: &std::path::Path) { let _: std::result::Result<raft_replica::Inspection, raft_replica::StorageError> = raft_replica::survey(a0, a1); } };

use raft_replica::inspect_backup as _;
const _: () = { fn check<S: raft_replica::StateMachine>(a0: &(dyn raft_replica::Disk), a1: &std::path::Path) { let _: std::result::Result<raft_replica::BackupInspection, raft_replica::BackupError> = raft_replica::inspect_backup::<S>(a0, a1); } };

use raft_replica::open as _;
const _: () = { fn check<S: raft_replica::StateMachine>(a0: &std::sync::Arc<dyn raft_replica::Disk>, a1: &std::path::Path, a2: raft_replica::Options, a3: impl std::ops::FnOnce() -> S, a4: raft_core::Instant) { let _: std::result::Result<raft_replica::Opened<S>, raft_replica::OpenError> = raft_replica::open::<S>(a0, a1, a2, a3, a4); } };

use raft_replica::restore_backup as _;
const _: () = { fn check<S: raft_replica::StateMachine>(a0: (&(dyn raft_replica::Disk), &std::path::Path), a1: (&std::sync::Arc<dyn raft_replica::Disk>, &std::path::Path), a2: (raft_core::NodeId, raft_replica::NewCluster)) { let _: std::result::Result<raft_replica::ForcedNewCluster, raft_replica::BackupError> = raft_replica::restore_backup::<S>(a0, a1, a2); } };

// raft_replica of release fadb1e0
const _: () = { fn check(it: &raft_replica::BackupInspection) { let raft_replica::BackupInspection { meta: f0, cluster_id: f1, level: f2, rules: f3, state_hash: f4, items: f5, sessions: f6, .. } = it; let _: *const raft_core::SnapshotMeta = &raw const *f0; let _: *const u64 = &raw const *f1; let _: *const u32 = &raw const *f2; let _: *const u32 = &raw const *f3; let _: *const u64 = &raw const *f4; let _: *const u64 = &raw const *f5; let _: *const u64 = &raw const *f6; } };
const _: () = { fn check<This: raft_replica::DiskFile>(a0: &This) { let _: std::io::Result<bool> = <This as raft_replica::DiskFile>::has_other_names(a0); } };
const _: () = { fn check(it: &raft_replica::MemoryUse) { let raft_replica::MemoryUse { data: f0, state: f1, history: f2, log: f3, snapshot: f4, .. } = it; let _: *const u64 = &raw const *f0; let _: *const u64 = &raw const *f1; let _: *const u64 = &raw const *f2; let _: *const u64 = &raw const *f3; let _: *const u64 = &raw const *f4; } };
const _: () = { fn check<S: raft_replica::StateMachine>(it: raft_replica::SnapshotJob<S>) -> impl std::marker::Sync where S: std::marker::Sync, <S as raft_replica::StateMachine>::Image: std::marker::Sync { it } };
const _: () = { fn check<This: raft_replica::StateMachine>(a0: &This) { let _: u64 = <This as raft_replica::StateMachine>::item_overhead(a0); } };
const _: () = { fn check<S: raft_replica::StateMachine>(it: raft_replica::Turn<S>) -> impl std::marker::Sync where S: std::marker::Sync, <S as raft_replica::StateMachine>::Image: std::marker::Sync { it } };
