//! System files, which say how to start a system under test and how to talk to it, and the built-in
//! clients of the laboratory.
//!
//! This crate is internal to the project.

#![doc(hidden)]

pub mod channel;
mod etcd;
mod file;
pub mod store_load;
mod system;
mod variables;

pub use etcd::EtcdClient;
pub use file::{Builtin, ClientKind, Operation, Promise, Templates, check_name};
pub use system::{BUILTIN, SystemFile};
pub use variables::Place;
