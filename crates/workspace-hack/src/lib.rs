//! Feature unification.
//!
//! This crate has no code. Its manifest makes cargo compile each dependency of `raft-server`,
//! `raft-client` and `chaos-ctl` with the same features, whether it builds one of these binaries or
//! all three.

#![no_std]
