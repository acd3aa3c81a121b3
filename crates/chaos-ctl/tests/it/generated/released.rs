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

use chaos_ctl::NodeId as _;
const _: () = { fn check(it: &chaos_ctl::NodeId) { let chaos_ctl::NodeId(f0) = it; let _: *const u64 = &raw const *f0; } };

use chaos_ctl::cli as _;

use chaos_ctl::cli::main as _;
const _: () = { fn check() { let _: std::process::ExitCode = chaos_ctl::cli::main(); } };

use chaos_ctl::process as _;

use chaos_ctl::process::node_process as _;

use chaos_ctl::process::node_process::Exit as _;
const _: () = { fn check(it: &chaos_ctl::process::node_process::Exit) { let chaos_ctl::process::node_process::Exit { id: f0, identity: f1, status: f2, ending: f3, uptime: f4, ends_by_signal: f5, tail: f6 } = it; let _: *const chaos_ctl::NodeId = &raw const *f0; let _: *const chaos_ctl::process::procfs::ProcessIdentity = &raw const *f1; let _: *const std::process::ExitStatus = &raw const *f2; let _: *const std::option::Option<nix::sys::signal::Signal> = &raw const *f3; let _: *const std::time::Duration = &raw const *f4; let _: *const bool = &raw const *f5; let _: *const std::vec::Vec<std::string::String> = &raw const *f6; } };
const _: () = { fn check(a0: &chaos_ctl::process::node_process::Exit) { let _: bool = <chaos_ctl::process::node_process::Exit>::is_expected(a0); } };
const _: () = { fn check(a0: &chaos_ctl::process::node_process::Exit) { let _: std::string::String = <chaos_ctl::process::node_process::Exit>::cause(a0); } };
const _: () = { fn check(it: chaos_ctl::process::node_process::Exit) -> impl std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use chaos_ctl::process::node_process::Process as _;
const _: () = { fn check(it: &chaos_ctl::process::node_process::Process) { let chaos_ctl::process::node_process::Process { .. } = it; } };
const _: () = { fn check(a0: chaos_ctl::NodeId, a1: chaos_ctl::process::node_process::Recipe) { let _: chaos_ctl::process::node_process::Process = <chaos_ctl::process::node_process::Process>::new(a0, a1); } };
const _: () = { fn check(a0: &chaos_ctl::process::node_process::Process) { let _: chaos_ctl::NodeId = <chaos_ctl::process::node_process::Process>::id(a0); } };
const _: () = { fn check(a0: &chaos_ctl::process::node_process::Process) { let _: &std::path::Path = <chaos_ctl::process::node_process::Process>::log(a0); } };
const _: () = { fn check(a0: &chaos_ctl::process::node_process::Process) { let _: std::option::Option<&chaos_ctl::process::procfs::ProcessIdentity> = <chaos_ctl::process::node_process::Process>::identity(a0); } };
const _: () = { fn check(a0: &chaos_ctl::process::node_process::Process) { let _: bool = <chaos_ctl::process::node_process::Process>::is_running(a0); } };
const _: () = { async fn check(a0: &mut chaos_ctl::process::node_process::Process, a1: &chaos_ctl::process::spawner::Spawner) { let _: std::io::Result<()> = <chaos_ctl::process::node_process::Process>::start(a0, a1).await; } };
const _: () = { fn check(a0: &mut chaos_ctl::process::node_process::Process, a1: nix::sys::signal::Signal) { let _: () = <chaos_ctl::process::node_process::Process>::signal(a0, a1); } };
const _: () = { fn check(a0: &chaos_ctl::process::node_process::Process, a1: bool) { let _: std::option::Option<u64> = <chaos_ctl::process::node_process::Process>::block_log(a0, a1); } };
const _: () = { async fn check(a0: &mut chaos_ctl::process::node_process::Process) { let _: std::io::Result<chaos_ctl::process::node_process::Exit> = <chaos_ctl::process::node_process::Process>::exit(a0).await; } };
const _: () = { fn check(a0: &chaos_ctl::process::node_process::Process) { let _: std::vec::Vec<std::string::String> = <chaos_ctl::process::node_process::Process>::tail(a0); } };
const _: () = { fn check(it: chaos_ctl::process::node_process::Process) -> impl std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use chaos_ctl::process::node_process::Recipe as _;
const _: () = { fn check(it: &chaos_ctl::process::node_process::Recipe) { let chaos_ctl::process::node_process::Recipe { program: f0, args: f1, env: f2, log: f3, piped: f4, ends_by_signal: f5 } = it; let _: *const std::path::PathBuf = &raw const *f0; let _: *const std::vec::Vec<std::ffi::OsString> = &raw const *f1; let _: *const std::vec::Vec<(std::string::String, std::string::String)> = &raw const *f2; let _: *const std::path::PathBuf = &raw const *f3; let _: *const bool = &raw const *f4; let _: *const bool = &raw const *f5; } };
const _: () = { fn check(it: chaos_ctl::process::node_process::Recipe) -> impl std::clone::Clone + std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use chaos_ctl::process::node_process::end_groups as _;
const _: () = { async fn check(a0: &[chaos_ctl::process::procfs::ProcessIdentity]) { let _: std::vec::Vec<i32> = chaos_ctl::process::node_process::end_groups(a0).await; } };

use chaos_ctl::process::procfs as _;

use chaos_ctl::process::procfs::ProcessIdentity as _;
const _: () = { fn check(it: &chaos_ctl::process::procfs::ProcessIdentity) { let chaos_ctl::process::procfs::ProcessIdentity { pid: f0, start_ticks: f1, boot: f2 } = it; let _: *const i32 = &raw const *f0; let _: *const u64 = &raw const *f1; let _: *const std::string::String = &raw const *f2; } };
const _: () = { fn check(a0: i32) { let _: std::option::Option<chaos_ctl::process::procfs::ProcessIdentity> = <chaos_ctl::process::procfs::ProcessIdentity>::of(a0); } };
const _: () = { fn check(a0: &chaos_ctl::process::procfs::ProcessIdentity) { let _: bool = <chaos_ctl::process::procfs::ProcessIdentity>::is_alive(a0); } };
const _: () = { fn check(a0: &chaos_ctl::process::procfs::ProcessIdentity) { let _: std::vec::Vec<i32> = <chaos_ctl::process::procfs::ProcessIdentity>::group_members(a0); } };
const _: () = { fn check<'de>(it: chaos_ctl::process::procfs::ProcessIdentity) -> impl serde::Deserialize<'de> { it } };
const _: () = { fn check(it: chaos_ctl::process::procfs::ProcessIdentity) -> impl serde::Serialize + std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use chaos_ctl::process::procfs::Stat as _;
const _: () = { fn check(it: &chaos_ctl::process::procfs::Stat) { let chaos_ctl::process::procfs::Stat { pid: f0, name: f1, state: f2, group: f3, start_ticks: f4 } = it; let _: *const i32 = &raw const *f0; let _: *const std::string::String = &raw const *f1; let _: *const char = &raw const *f2; let _: *const i32 = &raw const *f3; let _: *const u64 = &raw const *f4; } };
const _: () = { fn check(a0: i32) { let _: std::option::Option<chaos_ctl::process::procfs::Stat> = <chaos_ctl::process::procfs::Stat>::of(a0); } };
const _: () = { fn check(a0: &chaos_ctl::process::procfs::Stat) { let _: bool = <chaos_ctl::process::procfs::Stat>::is_alive(a0); } };
const _: () = { fn check(it: chaos_ctl::process::procfs::Stat) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use chaos_ctl::process::procfs::file_limit as _;
const _: () = { fn check(a0: i32) { let _: std::option::Option<(u64, u64)> = chaos_ctl::process::procfs::file_limit(a0); } };

use chaos_ctl::process::procfs::holds_socket as _;
const _: () = { fn check(a0: i32, a1: &str) { let _: bool = chaos_ctl::process::procfs::holds_socket(a0, a1); } };

use chaos_ctl::process::procfs::inode_of as _;
const _: () = { fn check(a0: std::net::SocketAddr) { let _: std::option::Option<std::string::String> = chaos_ctl::process::procfs::inode_of(a0); } };

use chaos_ctl::process::procfs::limit_files as _;
const _: () = { fn check(a0: i32, a1: u64) { let _: std::option::Option<(u64, u64)> = chaos_ctl::process::procfs::limit_files(a0, a1); } };

use chaos_ctl::process::procfs::listener_on as _;
const _: () = { fn check(a0: u16) { let _: std::option::Option<chaos_ctl::process::procfs::Stat> = chaos_ctl::process::procfs::listener_on(a0); } };

use chaos_ctl::process::procfs::open_files as _;
const _: () = { fn check(a0: i32) { let _: u64 = chaos_ctl::process::procfs::open_files(a0); } };

use chaos_ctl::process::procfs::read as _;
const _: () = { fn check(a0: &str) { let _: std::option::Option<std::string::String> = chaos_ctl::process::procfs::read(a0); } };

use chaos_ctl::process::procfs::set_file_limit as _;
const _: () = { fn check(a0: i32, a1: (u64, u64)) { let _: std::option::Option<(u64, u64)> = chaos_ctl::process::procfs::set_file_limit(a0, a1); } };

use chaos_ctl::process::spawner as _;

use chaos_ctl::process::spawner::Launch as _;
const _: () = { fn check(it: &chaos_ctl::process::spawner::Launch) { let chaos_ctl::process::spawner::Launch { program: f0, args: f1, env: f2, stdout: f3, stderr: f4 } = it; let _: *const std::path::PathBuf = &raw const *f0; let _: *const std::vec::Vec<std::ffi::OsString> = &raw const *f1; let _: *const std::vec::Vec<(std::string::String, std::string::String)> = &raw const *f2; let _: *const std::process::Stdio = &raw const *f3; let _: *const std::process::Stdio = &raw const *f4; } };
const _: () = { fn check(a0: std::path::PathBuf, a1: std::vec::Vec<std::ffi::OsString>, a2: std::fs::File) { let _: std::io::Result<chaos_ctl::process::spawner::Launch> = <chaos_ctl::process::spawner::Launch>::logging_to(a0, a1, a2); } };
const _: () = { fn check(it: chaos_ctl::process::spawner::Launch) -> impl std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use chaos_ctl::process::spawner::Spawner as _;
const _: () = { fn check(it: &chaos_ctl::process::spawner::Spawner) { let chaos_ctl::process::spawner::Spawner { .. } = it; } };
const _: () = { fn check(a0: tokio::runtime::Handle) { let _: std::io::Result<chaos_ctl::process::spawner::Spawner> = <chaos_ctl::process::spawner::Spawner>::start(a0); } };
const _: () = { async fn check(a0: &chaos_ctl::process::spawner::Spawner, a1: chaos_ctl::process::spawner::Launch) { let _: std::io::Result<tokio::process::Child> = <chaos_ctl::process::spawner::Spawner>::spawn(a0, a1).await; } };
const _: () = { fn check(it: chaos_ctl::process::spawner::Spawner) -> impl std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use chaos_ctl::process::spawner::leave_session as _;
const _: () = { fn check(a0: &mut std::process::Command) { let _: () = chaos_ctl::process::spawner::leave_session(a0); } };

// chaos_ctl of release fadb1e0
use chaos_ctl::process::node_process::LaunchSpec as _;
const _: () = { fn check(it: &chaos_ctl::process::node_process::LaunchSpec) { let chaos_ctl::process::node_process::LaunchSpec { program: f0, args: f1, env: f2, log: f3, piped: f4, ends_by_signal: f5 } = it; let _: *const std::path::PathBuf = &raw const *f0; let _: *const std::vec::Vec<std::ffi::OsString> = &raw const *f1; let _: *const std::vec::Vec<(std::string::String, std::string::String)> = &raw const *f2; let _: *const std::path::PathBuf = &raw const *f3; let _: *const bool = &raw const *f4; let _: *const bool = &raw const *f5; } };
const _: () = { fn check(it: chaos_ctl::process::node_process::LaunchSpec) -> impl std::clone::Clone + std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };
const _: () = { fn check(a0: chaos_ctl::NodeId, a1: chaos_ctl::process::node_process::LaunchSpec) { let _: chaos_ctl::process::node_process::Process = <chaos_ctl::process::node_process::Process>::new(a0, a1); } };
