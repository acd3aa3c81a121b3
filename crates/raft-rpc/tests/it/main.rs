//! Tests of the client and the server.

#![cfg(test)]

mod call_stream;
mod calls;
mod foreign;
mod limits;
mod stream;
mod support;
