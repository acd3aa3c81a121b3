//! Rights never go back. If a node restarts with older users than it had applied before, its log
//! must contain an unapplied change of rights, so that the node knows its users to be outdated.

use std::collections::BTreeMap;

use raft_core::{Incarnation, NodeId};
use raft_replica::OpenReport;

use super::{Invariant, Ledger, View};

/// The revision of the users, and whether authentication is enabled. Enabling it keeps the revision.
type Users = (u64, bool);

#[derive(Default)]
pub(super) struct Rights {
    /// The newest users that each node has applied, for each of its disks.
    applied: BTreeMap<(NodeId, Incarnation), Users>,
}

impl Rights {
    fn applied(&mut self, view: &View<'_>) -> &mut Users {
        self.applied.entry((view.id, view.node().incarnation())).or_default()
    }
}

impl Invariant for Rights {
    fn name(&self) -> &'static str {
        "rights never go back"
    }

    fn on_turn(&mut self, _: &Ledger, view: &View<'_>) -> Result<(), String> {
        let applied = self.applied(view);
        *applied = users_of(view).max(*applied);
        Ok(())
    }

    fn on_start(&mut self, _: &mut Ledger, view: &View<'_>, _: &OpenReport) -> Result<(), String> {
        let before = *self.applied(view);
        let now = users_of(view);
        if now < before && !view.replica.has_unapplied_rights() {
            return Err(format!(
                "{} would decide by the users {now:?}, but had applied {before:?}",
                view.id
            ));
        }
        Ok(())
    }
}

/// The users of the second store. A missing store counts as one with the first revision of the
/// users, because any write creates such a store, even without a change of the users.
fn users_of(view: &View<'_>) -> Users {
    view.replica.machine().auth().map_or((1, false), |auth| (auth.revision(), auth.is_enabled()))
}
