//! Tests the client against test servers that follow a script, and against real servers.

#[cfg(test)]
mod advice;
#[cfg(test)]
mod applications;
#[cfg(test)]
mod backup;
#[cfg(test)]
mod backup_pipes;
#[cfg(test)]
mod bench;
#[cfg(test)]
mod bench_client;
#[cfg(test)]
mod bench_command;
#[cfg(test)]
mod command_line;
#[cfg(test)]
mod deadlines;
#[cfg(test)]
mod discovery;
#[cfg(test)]
mod etcd;
#[cfg(test)]
mod fake;
#[cfg(test)]
mod golden;
#[cfg(test)]
mod health;
#[cfg(test)]
mod hosts;
#[cfg(test)]
mod http_status;
#[cfg(test)]
mod identity;
#[cfg(test)]
mod locks;
#[cfg(test)]
mod membership;
#[cfg(test)]
mod pages;
#[cfg(test)]
mod pipe;
#[cfg(test)]
mod real;
#[cfg(test)]
mod reconcile;
#[cfg(test)]
mod relay;
#[cfg(test)]
#[path = "generated/released.rs"]
mod released;
#[cfg(test)]
mod retries;
#[cfg(test)]
mod schema;
#[cfg(test)]
mod screen;
#[cfg(test)]
mod set_config;
#[cfg(test)]
mod shell;
#[cfg(test)]
mod stages;
#[cfg(test)]
mod state_machine;
#[cfg(test)]
mod status;
#[cfg(test)]
mod store;
#[cfg(test)]
mod tls;
#[cfg(test)]
mod transfer;

test_each_file::test_each_path! { in "crates/raft-client/tests/scripts" as scripts => golden::run }
