//! Records latency, throughput and outages.

pub(crate) mod intervals;
pub(crate) mod latency;
pub(crate) mod omission;
pub(crate) mod outages;
pub(crate) mod phases;
pub(crate) mod recent;
pub(crate) mod recorder;
pub(crate) mod reported_leader;
pub(crate) mod series;
pub(crate) mod stall;
