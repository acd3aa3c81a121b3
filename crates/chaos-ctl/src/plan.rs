//! Scenarios, and the deterministic fault schedules that they produce from a seed.
//!
//! The same scenario and seed give the same plan on every machine. The leader is only known at run
//! time, however, so each fault carries a random number that selects its target at injection.

mod builtin;
mod check;
mod custom;
mod draw;
mod fault;
mod percent;
mod scenario;
#[cfg(test)]
mod schema;
pub(crate) mod spec;
mod step;
mod target;
mod timing;

pub(crate) use builtin::{BUILTINS, builtin};
pub(crate) use custom::{Custom, FaultDefinition};
pub(crate) use draw::{Draw, Plan, RandomFaults};
pub(crate) use fault::{Fault, FaultType, Requirement};
pub(crate) use percent::Percent;
pub(crate) use scenario::{Expect, LoadPlan, MaxDown, NO_SNAPSHOTS, Scenario, default_snapshot};
pub(crate) use spec::{
    DataFile, Flip, Kill, Links, LinksOf, LossMode, MembershipChange, Mode, Pause, Shape,
};
pub(crate) use step::{Condition, Step, Trigger};
pub(crate) use target::{Choice, Target, down_max};
pub(crate) use timing::Timing;
