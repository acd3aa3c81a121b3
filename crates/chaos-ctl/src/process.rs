//! Process management: spawns children that die with this process, reads `/proc`, and maintains a
//! cluster's run directory.

pub(crate) mod bench;
pub(crate) mod binaries;
pub(crate) mod exit_report;
pub(crate) mod lock;
mod log_pipe;
pub(crate) mod new_files;
pub mod node_process;
pub(crate) mod ownership;
pub mod procfs;
pub(crate) mod run_dir;
pub(crate) mod scratch_cluster;
pub(crate) mod shell;
pub(crate) mod signals;
pub(crate) mod sockets;
pub mod spawner;
pub(crate) mod usage;
