//! Integration tests.

#![cfg(test)]

mod backup;
mod bootstrap;
mod check;
mod data_dir;
#[cfg(feature = "kv")]
mod driver;
mod force_new_cluster;
mod full_disk;
mod golden;
mod identity;
#[cfg(feature = "kv")]
mod kv;
mod machine;
mod mem_disk;
mod memory;
mod names;
mod pipeline;
mod reads;
mod rebuild;
mod repair;
mod replicas;
mod results;
mod retries;
mod set_aside;
mod slow_follower;
mod slow_start;
mod snapshot;
mod support;
mod transfer;
mod upgrade;
mod volatile_disk;
mod wal;
mod wal_corruption;
mod wal_crash;
mod wal_restart;
mod wal_space;
mod wal_trailer;
