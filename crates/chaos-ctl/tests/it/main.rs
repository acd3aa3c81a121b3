//! Integration tests with scripts in place of servers, and with real clusters that run for a few
//! seconds.

#![cfg(test)]

mod benchmarks;
#[path = "../../../chaos-report/tests/it/devtools.rs"]
mod browser;
mod calm;
mod client;
mod cluster;
mod control;
mod dashboard;
mod data_wiped;
mod etcd;
mod help;
mod init;
mod machines;
mod manual;
mod no_file;
mod ownership;
mod phases;
mod picture;
mod process;
mod readme;
mod released_run;
mod replaced;
mod reports;
mod rules;
mod scenario;
#[path = "../../../raft-client/tests/it/schema.rs"]
mod schema;
mod script;
mod script_environment;
mod supervisor;
mod support;
mod systems;
mod tools;
