//! Disaster recovery at member startup, as etcd runbooks expect.

use std::sync::Arc;

use crate::flags::{Flags, Takeover};
use crate::server::Server;
use prost::Message as _;
use raft_api::pb::MemberRecord;
use raft_console::exit::Failure;
use raft_core::NodeId;
use raft_replica::{Disk, ReadOnlyDisk, RevisionBump, inspect};

use crate::recover::{RestoreError, RestoreOptions, recover, restore};

/// Creates a new single-member cluster, unless the existing cluster does not need recovery.
pub(super) fn force_new_cluster(server: &dyn Server, flags: &Flags) -> Result<(), Failure> {
    let disk: Arc<dyn Disk> = Arc::new(ReadOnlyDisk);
    let dir = flags.node_dir();
    let inspection =
        inspect(&disk, &dir).map_err(|error| Failure::usage(&error).maybe_hint(error.hint()))?;
    // An unreadable directory is reported during startup.
    let Some(identity) = &inspection.identity else { return Ok(()) };
    let Some(membership) = inspection.membership() else { return Ok(()) };
    let others = membership.members().into_iter().filter(|id| *id != identity.node);
    let addresses: Vec<_> = others.map(|id| MemberRecord::of(membership, id).peer).collect();
    if addresses.is_empty() {
        tracing::info!("--force-new-cluster has no effect, because this member is the only one");
        return Ok(());
    }

    let config = flags.recovered_cluster(identity.node)?;
    let response = server.query_members(&config, &addresses)?;
    if response
        .is_some_and(|members| members.is_current && members.cluster == identity.cluster_name)
    {
        tracing::warn!(
            "--force-new-cluster has no effect, because the other members have a leader"
        );
        return Ok(());
    }

    drop(inspection);
    let recovered = recover(server, &dir, &config)?;
    tracing::warn!(
        last_index = %recovered.state.last.index,
        former_dir = %recovered.backup.display(),
        "forced a new cluster with only this member. Writes that it had not received are lost. Add the other \
         members with `etcdctl member add`, and start them with empty data directories"
    );
    Ok(())
}

/// Bootstraps a cluster from the database written by `etcdutl snapshot restore`.
pub(super) fn take_over(
    server: &dyn Server,
    flags: &Flags,
    takeover: Takeover,
) -> Result<(), Failure> {
    let Takeover { dir, others } = takeover;
    let database = dir.database();
    let id = NodeId(1);
    let config = flags.recovered_cluster(id)?;
    let addresses: Vec<_> = others.iter().map(|member| member.peer.clone()).collect();
    if server.query_members(&config, &addresses)?.is_some() {
        let error =
            "the data directory was restored, but another of its members is running in a cluster";
        return Err(Failure::usage(error).hint(
            "stop all members, and restore each of them. To replace one member, use `etcdctl member add`",
        ));
    }

    let contacts = others.iter().map(|member| member.encode_to_vec().into());
    let learners = (2..).map(NodeId).zip(contacts).collect();
    let options = RestoreOptions {
        revision_bump: RevisionBump::to_now(),
        skips_checksum: false,
        drops_auth: false,
        has_etcd_flags: true,
        learners,
        etcd_dir: Some(dir.clone()),
    };
    let restored = restore(server, dir.path(), id, &config, options).map_err(|error| {
        if !matches!(error, RestoreError::Etcd(..)) {
            return error.into();
        }
        let source = dir.path().to_string_lossy();
        let source = shell_words::quote(&source);
        let command = format!("`raft-server restore {source} --data-dir NEW_DIR`");
        Failure::usage(&error)
            .maybe_hint(error.hint().map(|hint| format!("with {command}: {hint}")))
    })?;
    flags.set_restored_aside().map_err(|error| {
        Failure::usage(format!(
            "could not move aside the directory containing {}: {error}",
            database.display()
        ))
    })?;
    tracing::info!(keys = restored.state.items, "imported the data restored by etcdutl");
    Ok(())
}
