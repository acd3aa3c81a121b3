//! Evaluates a run's evidence and files: the checks, their results, and the verdict.
//!
//! `findings.rs` holds the evidence. `checks.rs` turns the evidence into checks, and `conclude.rs`
//! takes the most serious result as the verdict. A check with an unknown result keeps the run from
//! passing. `recheck.rs` repeats the checks from the files of a saved run.

pub(crate) mod baseline;
pub(crate) mod check_text;
mod checks;
pub(crate) mod comparison_table;
mod conclude;
mod coverage;
mod fault_results;
pub(crate) mod fault_text;
pub(crate) mod file_lengths;
mod final_reads;
pub(crate) mod findings;
pub(crate) mod history;
mod lists;
mod load;
pub(crate) mod logs;
mod partial_history;
mod promises;
pub(crate) mod recheck;
pub(crate) mod reporter;
pub(crate) mod results;
mod served;
pub(crate) mod store;
pub(crate) mod suspects;
pub(crate) mod text;
