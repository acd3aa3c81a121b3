//! Runs a node with etcd's flags.

mod recovery;

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::process::ExitCode;
use std::sync::Arc;

use crate::flags::{self, Environment, FirstStart, Flags, Invocation, StoredMember};
use raft_api::NodeAddresses;
use raft_config::TlsMode;
use raft_console::exit::Failure;
use raft_replica::disk::DirUser;
use raft_replica::set_aside::is_damage;
use raft_replica::{Identity, LockError, OpenError, ReadOnlyDisk};

use super::{NodeProcess, emit};
use crate::certificates::ports::write_self_signed;
use crate::logging::{LogFormat, LogLevel};
use crate::process::file_owner::adopt_file_owner;
use crate::server::{NodeOptions, Server};

/// Returns `None` unless the command line is etcd-style.
pub(super) fn run(server: &dyn Server) -> Option<Result<ExitCode, Failure>> {
    let arguments: Vec<_> = std::env::args_os().collect();
    let environment: Environment = std::env::vars_os().collect();
    if !server.has_kv_store() || !flags::is_selected(&arguments, &environment) {
        return None;
    }
    Some(flags::parse(&arguments[1..], &environment).and_then(|invocation| match invocation {
        Invocation::Print(text) => emit(&text).map(|()| ExitCode::SUCCESS),
        Invocation::Start(flags) => serve(server, flags),
    }))
}

/// A node with a cluster file ignores etcd's environment variables, so they do not secure its
/// ports.
pub(super) fn warn_about_tls_variables(tls: &TlsMode) {
    let environment: Environment = std::env::vars_os().collect();
    let names = flags::tls_variables(&environment).join(", ");
    if !names.is_empty() && [tls.client_scheme(), tls.peer_scheme()].contains(&"http") {
        tracing::warn!(
            "the cluster file leaves a port without TLS, and these variables have no effect: {names}"
        );
    }
}

fn serve(server: &dyn Server, mut flags: Flags) -> Result<ExitCode, Failure> {
    let level = flags.log_level().map(|level| match level {
        "debug" => LogLevel::Debug,
        "info" => LogLevel::Info,
        "warn" => LogLevel::Warn,
        _ => LogLevel::Error,
    });
    let format = if flags.logs_json() { LogFormat::Json } else { LogFormat::Text };
    let process = NodeProcess::new();
    process.init(level, format)?;
    if !flags.ignored().is_empty() {
        tracing::info!("these etcd settings have no effect: {}", flags.ignored().join(", "));
    }
    for warning in flags.warnings() {
        tracing::warn!("{warning}");
    }

    adopt_file_owner(&flags.node_dir());
    // Bail out if a member is running in this directory, to avoid overwriting its cluster file.
    // Other lock errors are reported during startup.
    if let Ok(Some(DirUser { pid })) = ReadOnlyDisk::user(&flags.node_dir()) {
        return Err(Failure::usage(LockError::Held { dir: flags.node_dir(), pid }));
    }
    flags.refuse_misplaced_data()?;
    for (path, hosts) in flags.automatic_certificates() {
        let write_error =
            |error| Failure::usage(format!("could not write {}: {error}", path.display()));
        write_self_signed(&path, hosts).map_err(write_error)?;
    }
    if let Some(takeover) = flags.take_over()? {
        recovery::take_over(server, &flags, takeover)?;
    } else if flags.forces_new_cluster() && load_identity(&flags.node_dir())?.is_some() {
        recovery::force_new_cluster(server, &flags)?;
    }

    // Only an initial member with a new directory takes its membership from the file.
    let (stored, joins) = match find_member(&flags)? {
        Some(mut member) => {
            flags.update_peers(&mut member, &|config, peers| {
                Ok(server.query_members(config, peers)?)
            })?;
            (Some(member), true)
        }
        None => match server.first_start(&flags)? {
            FirstStart::Found => (None, false),
            FirstStart::Late(member) => (Some(member), false),
            FirstStart::Join(member) => (Some(member), true),
        },
    };
    let (config, id) = flags.write_cluster_file(stored)?;
    flags.note_forced_start()?;
    let options = NodeOptions {
        config,
        id,
        joins,
        join_address: None,
        record: None,
        dial: BTreeMap::new(),
        debug_faults: None,
        etcd_flags: Some(Arc::new(flags)),
        connection_threads: None,
    };
    process.serve(server, options, Failure::from)
}

/// The node directory, if `dir` is the `--data-dir` of a member started with etcd's flags.
pub(super) fn nested_node_dir(dir: &Path) -> Option<PathBuf> {
    let inner = dir.join("raft");
    (inner.join("IDENTITY").exists() && !dir.join("IDENTITY").exists()).then_some(inner)
}

pub(super) fn load_identity(dir: &Path) -> Result<Option<Identity>, Failure> {
    Identity::load(&ReadOnlyDisk, dir)
        .map_err(|error| Failure::usage(&error).maybe_hint(error.hint()))
}

/// The member that owns the data directory, unless that is new. If `IDENTITY` is lost, the cluster
/// file names the member. Startup checks this against the WAL before it sets anything aside.
fn find_member(flags: &Flags) -> Result<Option<StoredMember>, Failure> {
    let error = match Identity::load(&ReadOnlyDisk, &flags.node_dir()) {
        Ok(identity) => return Ok(identity.map(stored_member)),
        Err(error) => OpenError::from(error),
    };
    match flags.member_in_file() {
        Some(member) if is_damage(&error) => Ok(Some(member)),
        _ => Err(Failure::usage(&error).maybe_hint(error.hint())),
    }
}

fn stored_member(identity: Identity) -> StoredMember {
    let Identity { cluster_name, node, bootstrap, .. } = identity;
    let peer = |id| (id, NodeAddresses::decode(&bootstrap.contact(id)).peer);
    let peers = bootstrap.members().into_iter().map(peer).collect();
    StoredMember { cluster: cluster_name, id: node, peers }
}
