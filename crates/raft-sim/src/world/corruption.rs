//! Storage faults: corrupts files, and checks that running nodes repair them.
//!
//! A node that starts on a corrupt file may refuse to. As a server does, it starts empty once a
//! quorum of the others has a leader. If the cluster cannot do without that disk, the file is
//! restored instead.

use raft_core::NodeId;

use super::World;
use crate::agenda::{Event, Party};
use crate::host::{End, Host};
use crate::invariants::Violation;
use crate::rng::Rng;
use crate::scenario::{CONVERGENCE_TIMEOUT_US, Fault};
use crate::sometimes::Mark;

/// How often to check whether the repairs are complete.
const REPAIR_POLL_US: u64 = 200_000;

impl World {
    /// Corrupts a file while its node is running, or after a crash or a graceful shutdown.
    pub(super) fn rot(&mut self, id: NodeId, salt: u64) -> Result<(), Violation> {
        let mut rng = Rng::stream(salt, "moment of rot");
        self.try_on_host(id, |host, env| {
            match rng.below(4) {
                0 => host.end(env, End::Power),
                1 => host.shut_down(env)?,
                _ => {
                    host.corrupt_any_file(env, &mut rng);
                    return Ok(());
                }
            }
            host.rot(env, salt).map(drop)
        })
    }

    /// Advances each node's scrub. Only a run with corruption has scrubs.
    pub(super) fn scrub(&mut self) -> Result<(), Violation> {
        if self.env.scenario.has(Fault::Rot) {
            for at in self.hosts.keys().copied().collect::<Vec<_>>() {
                self.try_on_host(at, Host::scrub)?;
            }
        }
        Ok(())
    }

    /// Checks that all members soon have files that they could start from. Other nodes cannot
    /// compact their logs, so their files are restored.
    pub(super) fn check_repairs(&mut self) -> Result<(), Violation> {
        let deadline_us = self.env.now_us + CONVERGENCE_TIMEOUT_US;
        for id in self.env.witness.ledger.membership().members() {
            while let Some(host) = self.hosts.get(&id).filter(|host| host.disk().was_corrupted())
                && let Some(problem) = host.find_corruption()
            {
                if deadline_us < self.env.now_us {
                    let description = format!("{id}: {problem}; {}", self.describe_nodes());
                    return Err(Violation::named("running nodes repair their files")(description));
                }
                self.run_until(self.env.now_us + REPAIR_POLL_US, |_| false)?;
            }
        }
        self.hosts.values().for_each(|host| host.disk().restore());
        Ok(())
    }

    /// Starts the nodes that refused to: empty, or with their files restored.
    pub(super) fn attend_to_corrupt_disks(&mut self) {
        let refusing = self.hosts.values().filter(|host| host.refuses_to_start());
        let refusing: Vec<(NodeId, Party)> = refusing.map(|host| (host.at, host.party)).collect();
        for (id, party) in refusing {
            let is_dispensable = self.env.faulty && party == Party::Cluster && self.can_be_lost(id);
            if !is_dispensable {
                self.on_host(id, |host, _| host.disk().restore());
            } else if self.leader().is_some() {
                self.env.witness.sometimes.hit(Mark::SetAside);
                self.wipe_member(id);
            } else {
                continue;
            }
            self.env.after(0, Event::Start(id));
        }
    }
}
