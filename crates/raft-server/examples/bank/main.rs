//! A replicated bank server.

mod bank;
#[cfg(test)]
mod previous;
#[cfg(test)]
mod tests;

raft_server::main!(bank::Bank);
