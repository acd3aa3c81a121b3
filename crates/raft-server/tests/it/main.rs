//! Starts the real program and connects to it through real sockets.

#[cfg(test)]
mod api_page;
#[cfg(test)]
mod cluster;
#[cfg(test)]
mod copies;
#[cfg(test)]
mod counter;
#[cfg(test)]
mod deployment;
#[cfg(test)]
mod dial;
#[cfg(test)]
mod disk_faults;
#[cfg(test)]
mod diverged;
#[cfg(test)]
mod empty_nodes;
#[cfg(test)]
mod environment;
#[cfg(test)]
mod etcd_json;
#[cfg(test)]
mod etcd_kv;
#[cfg(test)]
mod etcd_watch;
#[cfg(test)]
mod exits;
#[cfg(test)]
mod exports;
#[cfg(test)]
mod fault_injection;
#[cfg(test)]
mod followers;
#[cfg(test)]
mod guide;
#[cfg(test)]
mod hanging_disk;
#[cfg(test)]
mod hostile;
#[cfg(test)]
mod http;
#[cfg(test)]
mod idle;
#[cfg(test)]
mod inspect;
#[cfg(test)]
mod kv_handle;
#[cfg(test)]
mod leases;
#[cfg(test)]
mod like_etcd;
#[cfg(test)]
mod listen;
#[cfg(test)]
mod log_output;
mod membership;
mod memory;
mod memory_gauge;
#[cfg(test)]
mod metrics;
#[cfg(test)]
mod monitoring_files;
#[cfg(test)]
mod mutants;
#[cfg(test)]
mod owners;
#[cfg(test)]
mod panics;
#[cfg(test)]
mod power_loss;
#[cfg(test)]
mod probe;
#[cfg(test)]
mod recording;
#[cfg(test)]
mod recover;
#[cfg(test)]
mod rejoin;
#[cfg(test)]
#[path = "generated/released.rs"]
mod released;
#[cfg(test)]
mod requests;
#[cfg(test)]
mod rights;
#[cfg(test)]
mod scrape;
#[cfg(test)]
mod single;
#[cfg(test)]
mod slow_disk;
#[cfg(test)]
mod snapshot;
#[cfg(test)]
mod stages;
#[cfg(test)]
mod start;
#[cfg(test)]
mod stream;
#[cfg(test)]
mod support;
#[cfg(test)]
mod tls;
#[cfg(test)]
mod trace;
#[cfg(test)]
mod typed;
#[cfg(test)]
mod unread;
#[cfg(test)]
mod upgrade;
