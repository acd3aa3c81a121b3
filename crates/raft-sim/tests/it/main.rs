//! Integration tests.

#![cfg(test)]

mod conditions;
mod disk;
mod drills;
mod explore;
mod opening;
mod plan;
mod regressions;
#[path = "generated/released.rs"]
mod released;
mod sabotage;
mod seeds;
