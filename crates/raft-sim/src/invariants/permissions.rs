//! Permissions never regress. If a node restarts with older auth state than it had applied, its log
//! must contain an unapplied permission change, so that it knows that the state is stale.

use std::collections::BTreeMap;

use raft_core::{Incarnation, NodeId};
use raft_replica::OpenReport;

use super::{Invariant, Ledger, View};

/// The auth revision, and whether authentication is enabled. Enabling it does not change the
/// revision.
type AuthState = (u64, bool);

#[derive(Default)]
pub(super) struct Permissions {
    /// The latest auth state that each node has applied, per incarnation.
    applied: BTreeMap<(NodeId, Incarnation), AuthState>,
}

impl Permissions {
    fn applied(&mut self, view: &View<'_>) -> &mut AuthState {
        self.applied.entry((view.id, view.node().incarnation())).or_default()
    }
}

impl Invariant for Permissions {
    fn name(&self) -> &'static str {
        "rights never go back"
    }

    fn on_turn(&mut self, _: &Ledger, view: &View<'_>) -> Result<(), String> {
        let applied = self.applied(view);
        *applied = auth_state(view).max(*applied);
        Ok(())
    }

    fn on_state_loss(&mut self, id: NodeId) {
        self.applied.retain(|(node, _), _| *node != id);
    }

    fn on_start(&mut self, _: &mut Ledger, view: &View<'_>, _: &OpenReport) -> Result<(), String> {
        let before = *self.applied(view);
        let now = auth_state(view);
        if now < before && !view.replica.has_unapplied_permissions() {
            return Err(format!(
                "{} would use auth state {now:?}, but had applied {before:?}",
                view.id
            ));
        }
        Ok(())
    }
}

/// The auth state of the store that the RBAC application uses. A missing store is treated as being
/// at auth revision 1, because any write creates such a store, even without an auth change.
fn auth_state(view: &View<'_>) -> AuthState {
    view.replica.machine().auth().map_or((1, false), |auth| (auth.revision(), auth.is_enabled()))
}
