//! Integration tests.

#![cfg(test)]

mod conditions;
mod disk;
mod drills;
mod explore;
mod opening;
mod plan;
mod regressions;
mod sabotage;
mod seeds;
