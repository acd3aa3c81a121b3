//! Scenarios, and the faults that follow from a scenario and a seed.
//!
//! The same scenario and the same seed give the same plan on every machine. Only the cluster
//! decides which node is the leader at the moment of a fault. So each fault carries a random number
//! that selects its target at that moment.

mod builtin;
mod check;
mod draw;
mod fault;
mod scenario;
#[cfg(test)]
mod schema;
mod step;
mod target;

pub(crate) use builtin::{BUILTINS, builtin};
pub(crate) use draw::{Draw, Plan, RandomFaults};
pub(crate) use fault::{
    Clock, Fault, Kill, Links, LinksOf, MembershipChange, Mode, Partition, Pause, Percent,
    Requirement, Shape,
};
pub(crate) use scenario::{Expect, LoadPlan, MaxDown, Scenario, default_snapshot};
pub(crate) use step::{Condition, Step, Trigger};
pub(crate) use target::{Choice, Target, down_max};
