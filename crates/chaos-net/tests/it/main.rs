//! Tests with real sockets and real links.

#![cfg(test)]

mod bounds;
mod cuts;
mod mirror;
mod no_idle;
mod partitions;
mod prefix;
mod process;
mod shapes;
mod support;
