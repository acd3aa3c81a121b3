//! Integration tests.

#[cfg(test)]
mod backup;
#[cfg(test)]
mod check;
#[cfg(test)]
mod data_dir;
#[cfg(test)]
mod force_new_cluster;
#[cfg(test)]
mod founding;
#[cfg(test)]
mod full_disk;
#[cfg(test)]
mod golden;
#[cfg(test)]
mod identity;
#[cfg(test)]
#[cfg(feature = "kv")]
mod kv;
#[cfg(test)]
mod machine;
#[cfg(test)]
mod mem_disk;
#[cfg(test)]
mod memory;
#[cfg(test)]
mod names;
#[cfg(test)]
mod reads;
#[cfg(test)]
#[path = "generated/released.rs"]
mod released;
#[cfg(test)]
mod repetitions;
#[cfg(test)]
mod replicas;
mod results;
#[cfg(test)]
mod slow_follower;
#[cfg(test)]
mod slow_start;
#[cfg(test)]
mod snapshot;
#[cfg(test)]
mod support;
#[cfg(test)]
mod transfer;
#[cfg(test)]
mod upgrade;
#[cfg(test)]
mod volatile_disk;
#[cfg(test)]
mod wal;
#[cfg(test)]
mod wal_crash;
#[cfg(test)]
mod wal_damage;
#[cfg(test)]
mod wal_space;
