//! The JSON Lines protocol between the chaos tools and a client of the system under test.
//!
//! A client is a process that reads one line of JSON per request, and responds with one line of
//! JSON:
//!
//! ```text
//! > {"id":7,"op":"put","key":"k1","value":"3-17"}
//! < {"id":7,"result":"ok"}
//! ```

mod client;
mod process;
mod protocol;

#[cfg(test)]
use test_support as _;

pub use client::{ANSWER_TIMEOUT, Client};
pub use protocol::{Answer, ClientError, Reply, Request, Status};
