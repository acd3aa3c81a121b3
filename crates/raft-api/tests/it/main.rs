//! Tests of the public interface.

#[cfg(test)]
mod access;
#[cfg(test)]
mod cluster;
#[cfg(test)]
mod convert;
#[cfg(test)]
mod etcd;
#[cfg(test)]
mod generated;
#[cfg(test)]
#[path = "generated/released.rs"]
mod released;
#[cfg(test)]
mod units;
