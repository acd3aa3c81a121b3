//! Tests of the cluster file.

#![cfg(test)]

mod access;
mod cluster;
mod etcd;
mod units;
