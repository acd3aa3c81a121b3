//! Internal. This crate has no code: its manifest makes cargo compile each dependency of
//! `raft-server`, `raft-client` and `chaos-ctl` with the same features, whether it builds one of
//! these programs or all three.

#![no_std]
