//! Tests of the client and the server.

#![cfg(test)]

mod call_stream;
mod calls;
mod foreign;
mod limits;
#[path = "generated/released.rs"]
mod released;
mod stream;
mod support;
