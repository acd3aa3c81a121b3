//! Connects the command line in `raft-admin` to a state machine and to the node.

use std::any::Any;
use std::marker::PhantomData;
use std::path::Path;
use std::process::ExitCode;
use std::sync::Arc;

use raft_admin::certificates::node::CertificatesError;
use raft_admin::flags::{FirstStart, Flags};
use raft_admin::{NodeOptions, Recovered, Server};
use raft_api::pb::ClusterMembers;
use raft_config::ClusterSpec;
use raft_console::exit::Failure;
use raft_core::{Entry, LogId, NodeId};
use raft_replica::{
    BackupError, BackupInspection, Disk, ForceNewClusterError, ForcedNewCluster, Inspection,
    NewCluster, StateMachine,
};
use tokio::runtime::Runtime;
use tokio_util::sync::CancellationToken;

use crate::entries;
use crate::error::ServerError;
use crate::service::Services;
use crate::start::{self, ServerBuilder};
use crate::transport::security::Security;

/// The entry point of a server binary for the given state machine.
///
/// Parses the command line, runs a node or a `raft-server` subcommand, and returns the exit code. A
/// panic terminates the process.
///
/// Most applications use the [`main!`](crate::main!) macro instead. This function leaves allocator
/// setup to the caller, and the binary reports the name and version of `raft-server`.
pub fn main<S: StateMachine + Default>() -> ExitCode {
    raft_admin::main(&Binary::<S>(PhantomData))
}

/// Creates a new single-member cluster from the node data in `data_dir`.
///
/// `config` describes the new cluster, and must list this node first. `S` is the state machine
/// type. If the old and the new node use the same data directory, the old directory is renamed.
pub fn recover<S: StateMachine + Default>(
    data_dir: &Path,
    config: &ClusterSpec,
) -> Result<Recovered, ServerError> {
    raft_admin::recover(&Binary::<S>(PhantomData), data_dir, config)
}

/// A server binary with the state machine `S`.
struct Binary<S>(PhantomData<S>);

impl<S: StateMachine + Default> Server for Binary<S> {
    fn has_kv_store(&self) -> bool {
        Services::for_state_machine::<S>() == Services::WithKv
    }

    fn machine_version(&self) -> u32 {
        S::default().version()
    }

    fn run(
        &self,
        runtime: &Runtime,
        options: NodeOptions,
        stop: CancellationToken,
        serving: CancellationToken,
    ) -> Result<(), ServerError> {
        let builder = ServerBuilder {
            joins: options.joins,
            join_address: options.join_address,
            record: options.record,
            dial: options.dial,
            debug_faults: options.debug_faults,
            etcd_flags: options.etcd_flags,
            connection_threads: options.connection_threads,
            owns_process: true,
            ..ServerBuilder::new(options.config, options.id)
        };
        runtime.block_on(start::run::<S>(builder, stop, serving))
    }

    fn first_start(&self, flags: &Flags) -> Result<FirstStart, Failure> {
        start::first_start(flags)
    }

    fn query_members(
        &self,
        config: &ClusterSpec,
        addresses: &[String],
    ) -> Result<Option<ClusterMembers>, ServerError> {
        start::query_members(config, addresses)
    }

    fn check_certificates(
        &self,
        config: &ClusterSpec,
        id: NodeId,
    ) -> Result<bool, CertificatesError> {
        let security = Security::new(config, id)?;
        Ok(config.node(id).is_none_or(|node| security.covers_address(&node.peer)))
    }

    fn check_state(&self, inspection: &mut Inspection, disk: &Arc<dyn Disk>, dir: &Path) {
        inspection.check_state::<S>(disk, dir);
    }

    fn describe_entries(&self, entries: &[Entry]) -> String {
        entries::render(entries, Services::for_state_machine::<S>())
    }

    fn read_final_state(
        &self,
        disk: &Arc<dyn Disk>,
        dir: &Path,
    ) -> Result<(Box<dyn Any>, LogId), ForceNewClusterError> {
        let (machine, last) = raft_replica::read_final_state::<S>(disk, dir)?;
        Ok((Box::new(machine), last))
    }

    fn force_new_cluster(
        &self,
        from: (&Arc<dyn Disk>, &Path),
        into: (&Arc<dyn Disk>, &Path),
        new: NewCluster,
    ) -> Result<ForcedNewCluster, ForceNewClusterError> {
        raft_replica::force_new_cluster(from, into, new, S::default)
    }

    fn inspect_backup(
        &self,
        disk: &dyn Disk,
        path: &Path,
    ) -> Result<BackupInspection, BackupError> {
        raft_replica::inspect_backup::<S>(disk, path)
    }

    fn restore_backup(
        &self,
        from: (&dyn Disk, &Path),
        into: (&Arc<dyn Disk>, &Path),
        node: (NodeId, NewCluster),
    ) -> Result<ForcedNewCluster, BackupError> {
        raft_replica::restore_backup::<S>(from, into, node)
    }
}
