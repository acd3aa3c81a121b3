//! The protocol between the laboratory and the client of any system. This crate is internal: its
//! items may change in any version.
//!
//! A client is a program that reads a line of JSON for each request, and writes a line of JSON as
//! the answer:
//!
//! ```text
//! > {"id":7,"op":"put","key":"k1","value":"3-17"}
//! < {"id":7,"result":"ok"}
//! ```

#![doc(hidden)]

mod client;
mod process;
mod protocol;

#[cfg(test)]
use test_support as _;

pub use client::{ANSWER_TIMEOUT, Client};
pub use protocol::{Answer, ClientError, Reply, Request, Status};
