//! A plan describes a run: the scenario, the schedule of faults and operator actions, and the
//! recovery.
//!
//! The simulator first generates a plan from the seed, and then executes only the plan. It can
//! therefore shrink a plan to the parts that a failure needs. All other random decisions come from
//! separate streams, so that removing one part disturbs the rest as little as possible.

mod act;
mod draw;
mod text;

use crate::scenario::Scenario;
use crate::word::{Salt, Span};
pub use act::{Act, ChangeKind, Who};

/// The description of a run.
#[derive(Clone, Debug)]
pub struct Plan {
    /// The settings of the simulated world.
    pub scenario: Scenario,
    /// The faults and operator actions, sorted by time.
    pub acts: Vec<Planned>,
    /// How the faults are healed.
    pub recovery: Recovery,
}

/// A planned action.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Planned {
    /// The time of the action.
    pub at: Span,
    /// The action.
    pub act: Act,
}

/// How a run's faults are healed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Recovery {
    /// All faults heal simultaneously.
    All,
    /// The simulator first restores a quorum of every membership that may be active. The other
    /// nodes stay stopped or partitioned until this quorum has made progress.
    Majority {
        /// Selects the nodes in the quorum.
        salt: Salt,
        /// Whether the other nodes are stopped rather than just partitioned.
        down: bool,
    },
}
