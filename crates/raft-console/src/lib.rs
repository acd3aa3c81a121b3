//! User-facing input and output: YAML files, units, numbers, command lines, exit codes and signals.
//!
//! This crate is independent of Raft and the store.

#[cfg(feature = "command-line")]
pub mod command_line;
pub mod exit;
pub mod file_system;
#[cfg(feature = "files")]
pub mod files;
#[cfg(feature = "fold")]
pub mod fold;
pub mod numbers;
pub mod owners;
#[cfg(feature = "command-line")]
pub mod pages;
pub mod password;
pub mod process_stat;
pub mod queued_writer;
#[cfg(feature = "schema")]
pub mod schema;
pub mod signals;
pub mod static_nss;
#[cfg(feature = "command-line")]
pub mod table;
pub mod text;
#[cfg(feature = "config")]
pub mod units;
#[cfg(feature = "command-line")]
pub mod width;
#[cfg(feature = "config")]
pub mod yaml;
