//! Simulates bit rot by flipping a bit in a node's files. A stopped `raft-server` must detect the
//! corruption at startup, and a running one must repair it. `any_system.rs` covers other systems.

mod any_system;
mod files;
mod opaque_files;
mod running;

use std::time::Duration;

use chaos_files::fault::FaultOutcome;

pub(super) use self::any_system::FlippedBits;
use self::files::FlippedBit;
pub(super) use self::running::CorruptFiles;
use super::FaultInjector;
use super::active::Undo;
use super::processes::with_roles;
use super::record::FaultRecord;
use crate::NodeId;
use crate::exit::{Failure, ProgramExit};
use crate::observe::View;
use crate::plan::{DataFile, Flip, MembershipChange};
use crate::process::exit_report::ExitKind;
use crate::process::node_process::Exit;
use crate::supervisor::{ExitCause, ExpectedExit, Shutdown, Supervisor};
use crate::system::node_config;

/// How long a node may take to detect the corruption, or to become healthy without detecting it.
const DETECTION_TIMEOUT: Duration = Duration::from_secs(20);

impl FaultInjector {
    /// Kills a node, flips a bit in its files, and restarts it. The node must detect the corruption
    /// and exit. A new member then replaces it.
    pub(super) async fn flip_while_stopped(
        &mut self,
        record: &mut FaultRecord,
        flip: &Flip,
        random_bits: u64,
        view: &View,
    ) -> Result<Option<Undo>, Failure> {
        let Some(&id) = record.nodes.first() else { return Ok(None) };
        record.title = title(record, flip, view);
        self.announce(record);
        let killed =
            self.supervisor.terminate_nodes(&record.nodes, Shutdown::kill(None), view).await?;
        if killed.first().is_none_or(|node| node.cause == ExitCause::Crash) {
            return Err(Failure::new(ProgramExit::Crashed, format!("{id} exited unexpectedly")));
        }
        let Some(bit) = self.flip_bit(id, flip, random_bits)? else {
            self.supervisor.start_now(id).await?;
            record.is_blocked = true;
            self.skip(record, "the node had no files to corrupt".to_owned());
            return Ok(None);
        };
        record.title = format!("{} ({bit})", record.title);
        record.count("bits flipped", 1);
        let report = self.supervisor.cluster().process(id).exit_report();
        let reports_corruption = move |exit: &Exit| report.confirms(exit, ExitKind::CORRUPT);
        let endless_downtime = Duration::MAX;
        let exit = ExpectedExit::new(endless_downtime, reports_corruption);
        self.supervisor.expected_exits(id).insert(record.kind, exit);
        self.supervisor.start_now(id).await?;
        let exited = |supervisor: &Supervisor| !supervisor.cluster().process(id).is_running();
        let either = |supervisor: &Supervisor| exited(supervisor) || supervisor.is_healthy();
        self.supervisor.wait_until(DETECTION_TIMEOUT, either).await?;
        self.supervisor.expected_exits(id).remove(record.kind);
        if self.supervisor.take_signal() {
            return Err(Failure::new(ProgramExit::Interrupted, "interrupted"));
        }
        if !exited(&self.supervisor) {
            record.evidence.clear();
            record.outcome = FaultOutcome::Indeterminate;
            "the node started without detecting the corruption".clone_into(&mut record.reason);
            self.report_end(record);
            return Ok(None);
        }
        record.count("damage found at the start", 1);
        self.start_change(record, MembershipChange::Replace).await.map(Some)
    }

    /// Flips a bit in a node's data directory. Returns `None` if there is no suitable file.
    fn flip_bit(
        &self,
        id: NodeId,
        flip: &Flip,
        random_bits: u64,
    ) -> Result<Option<FlippedBit>, Failure> {
        let dir = node_config(self.supervisor.cluster().config(), id)?.data_dir;
        files::flip_in(&dir, flip, random_bits).map_err(|error| {
            Failure::usage(format!("could not flip a bit in {}: {error}", dir.display()))
        })
    }
}

fn title(record: &FaultRecord, flip: &Flip, view: &View) -> String {
    let file = match flip.file {
        DataFile::Wal => "WAL",
        DataFile::Snapshot => "snapshot",
    };
    format!("bit flipped in the {file} of {}", with_roles(&record.nodes, view))
}
