//! Runs real programs below a launcher. They are written in `sh` and Python.

#![cfg(test)]

mod connect;
mod interrupted;
mod machine;
mod node;
mod power_loss;
mod processes;
mod sync_faults;
mod torn;
