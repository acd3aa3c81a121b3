//! Makes a new cluster at the start of a member, as etcd's runbooks expect.

use std::sync::Arc;

use prost::Message as _;
use raft_api::contact::MemberRecord;
use raft_console::exit::Failure;
use raft_core::NodeId;
use raft_etcd::flags::{Flags, Takeover};
use raft_replica::{Disk, ReadOnlyDisk, StateMachine, inspect};

use crate::admin::recover::{RestoreError, RestoreOptions, recover, restore};
use crate::start::ask_members;

/// Makes this member the only one of a new cluster, unless its cluster needs no recovery.
pub(super) fn force_new_cluster<S: StateMachine + Default>(flags: &Flags) -> Result<(), Failure> {
    let disk: Arc<dyn Disk> = Arc::new(ReadOnlyDisk);
    let dir = flags.node_dir();
    let inspection =
        inspect(&disk, &dir).map_err(|error| Failure::usage(&error).maybe_hint(error.hint()))?;
    // The start reports a directory that cannot be read.
    let Some(identity) = &inspection.identity else { return Ok(()) };
    let Some(membership) = inspection.membership() else { return Ok(()) };
    let others = membership.members().into_iter().filter(|id| *id != identity.node);
    let addresses: Vec<_> = others.map(|id| MemberRecord::of(membership, id).peer).collect();
    if addresses.is_empty() {
        tracing::info!("--force-new-cluster has no effect, because this member is the only one");
        return Ok(());
    }

    let config = flags.recovered_cluster(identity.node)?;
    let answer = ask_members(&config, &addresses)?;
    if answer.is_some_and(|it| it.is_current && it.cluster == identity.cluster_name) {
        tracing::warn!(
            "--force-new-cluster has no effect, because the other members have a leader"
        );
        return Ok(());
    }

    drop(inspection);
    let recovered = recover::<S>(&dir, &config)?;
    tracing::warn!(
        last_index = %recovered.state.last.index,
        former_dir = %recovered.backup.display(),
        "forced a new cluster with only this member. Writes that it had not received are lost. Add the other \
         members with `etcdctl member add`, and start them with empty data directories"
    );
    Ok(())
}

/// Founds a cluster with the database that `etcdutl snapshot restore` has written.
pub(super) fn take_over<S: StateMachine>(flags: &Flags, takeover: Takeover) -> Result<(), Failure> {
    let Takeover { database, others } = takeover;
    let id = NodeId(1);
    let config = flags.recovered_cluster(id)?;
    let addresses: Vec<_> = others.iter().map(|member| member.peer.clone()).collect();
    if ask_members(&config, &addresses)?.is_some() {
        let error = "the data directory is restored, but another of its members runs in a cluster";
        return Err(Failure::usage(error).hint(
            "stop all members, and restore each of them. To replace one member, use `etcdctl member add`",
        ));
    }

    let contacts = others.iter().map(|member| member.encode_to_vec().into());
    let learners = (2..).map(NodeId).zip(contacts).collect();
    // `etcdutl` has checked the checksum, and removed it.
    let options =
        RestoreOptions { skips_checksum: true, drops_auth: false, has_etcd_flags: true, learners };
    let restored = restore::<S>(&database, id, &config, options).map_err(|error| {
        if !matches!(error, RestoreError::Etcd(..)) {
            return error.into();
        }
        let file = database.display();
        let command = format!("`raft-server restore {file} --skip-hash-check --data-dir NEW_DIR`");
        Failure::usage(&error)
            .maybe_hint(error.hint().map(|hint| format!("with {command}: {hint}")))
    })?;
    flags.set_restored_aside().map_err(|error| {
        Failure::usage(format!(
            "could not move the directory of {} away: {error}",
            database.display()
        ))
    })?;
    tracing::info!(keys = restored.state.items, "took over the data that etcdutl has restored");
    Ok(())
}
