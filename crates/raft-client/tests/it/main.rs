//! Tests the client against scripted fake servers, and against real ones.

#![cfg(test)]

mod advice;
mod applications;
mod backup;
mod backup_pipes;
mod bench;
mod bench_client;
mod bench_command;
mod bench_keys;
mod bench_load;
mod bench_outage;
mod command_line;
mod deadlines;
mod discovery;
mod distance;
mod durations;
mod etcd;
mod etcd_access;
mod fake;
mod golden;
mod health;
mod hosts;
mod http_status;
mod identity;
mod library;
mod locks;
mod membership;
mod pages;
mod pipe;
mod range;
mod reconcile;
mod relay;
mod retries;
mod schema;
mod screen;
mod set_config;
mod shell;
mod stages;
mod state_machine;
mod status;
mod store;
mod tls;
mod transfer;
mod users;
mod values;
