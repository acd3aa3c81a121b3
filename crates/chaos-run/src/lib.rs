//! The files of a run, the rule for outages, and the statistics that compare runs.
//!
//! The load generator, the laboratory and the report share these definitions. This crate is internal to
//! the project.
