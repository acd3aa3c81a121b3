//! Integration tests.

#![cfg(test)]

mod browser;
mod compare;
mod corruption;
mod dashboard;
mod devtools;
mod elections;
mod foreign;
mod golden;
mod hostile;
mod live;
mod long;
mod numbers;
mod outages;
mod overview;
mod picture;
mod player;
mod sections;
mod support;
