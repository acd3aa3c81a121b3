//! Tests of the public interface.

#![cfg(test)]

mod access;
mod cluster;
mod convert;
mod etcd;
mod growable;
#[path = "generated/released.rs"]
mod released;
mod units;
