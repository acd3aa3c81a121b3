//! Integration tests.

#![cfg(test)]

mod certificate;
mod completion;
mod exhaustive;
mod golden;
mod judgement;
mod lists;
mod metamorphic;
mod random;
mod ranges;
mod recording;
mod search;
mod standalone;
mod store;
mod support;
mod tampering;
mod unindexed;
