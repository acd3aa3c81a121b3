//! Runs real `sh` and Python scripts under a launcher.

#![cfg(test)]

mod connect;
mod interrupted;
mod machine;
mod node;
mod power_loss;
mod processes;
mod sync_faults;
mod torn;
