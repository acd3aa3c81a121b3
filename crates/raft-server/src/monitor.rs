//! Health checks and metrics, over HTTP.

pub(crate) mod http;
pub(crate) mod metrics;
