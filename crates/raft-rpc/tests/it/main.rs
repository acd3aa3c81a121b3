//! Tests of the client and the server.

#[cfg(test)]
mod call_stream;
#[cfg(test)]
mod calls;
#[cfg(test)]
mod foreign;
#[cfg(test)]
mod limits;
#[cfg(test)]
#[path = "generated/released.rs"]
mod released;
#[cfg(test)]
mod stream;
#[cfg(test)]
mod support;
