//! Tells the user if `chaos-ctl` injects random faults, but the run had no failover. The figures of
//! such a run look like those of a cluster that faults do not harm.

use std::path::Path;

use raft_bench::{Plan, Summary};
use raft_console::numbers::rounded;

/// The remark for a run that missed the failovers. `None` if it had one, or if no fault is planned. `config` is the
/// cluster file, if the user has named it.
pub(super) fn remark(plan: &Plan, summary: &Summary, config: Option<&Path>) -> Option<String> {
    let has_missed = summary.failovers.is_empty() && plan.faults.is_none();
    let home = plan.events.as_ref().filter(|_| has_missed)?.parent()?;
    let will_kill_leader = raft_api::discovery::will_kill_leader(home)?;
    let what = if summary.events.is_empty() {
        "no fault fell into this run, although chaos-ctl injects random faults"
    } else {
        "the faults of this run caused no failover"
    };
    let hint = if will_kill_leader {
        "this command runs until chaos-ctl has killed a leader"
    } else {
        "start this command, and then `chaos-ctl kill leader` in another terminal"
    };
    Some(format!("{what}\nhint: {hint}:\n  {}\n", command(plan, config)))
}

fn command(plan: &Plan, config: Option<&Path>) -> String {
    let program = std::env::args_os().next().unwrap_or_else(|| "raft-client".into());
    let config = config.map(|path| format!(" --config {}", path.display())).unwrap_or_default();
    let load = match plan.pace {
        Some(pace) => format!("--rate {}", rounded(pace.rate)),
        None => format!("-c {}", plan.concurrency),
    };
    format!("{}{config} bench {load} --until-faults 1", program.display())
}
