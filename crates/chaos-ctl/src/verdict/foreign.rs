//! The checks for a system that is not managed. Each check needs evidence from the client. Without
//! it, the check is not exercised.

use chaos_files::check::{Check, CheckId, CheckResult};
use chaos_files::outage::Spread;

use super::checks;
use super::findings::Evidence;
use crate::events::{HumanMicros, counted};
use crate::exit::ProgramExit;
use crate::supervisor::HashComparison;
use crate::system::{EtcdClient, Promise, System, logs_of};

fn not_exercised(id: CheckId, why: &str) -> Check {
    Check::new(id, CheckResult::NotExercised, "not checked", why.to_owned())
}

/// Describes the method of a check that all systems have, without indexes and logs.
pub(super) fn describe_method(check: &mut Check) {
    let how = match check.id {
        CheckId::Linearizable => {
            "searches for an order of all operations on shared keys that explains every answer and its time"
        }
        CheckId::NoCrash => {
            "a process may exit only because of a fault, and must exit if a restart sends SIGTERM"
        }
        CheckId::Recovered => {
            "after each fault, or after the last one, all nodes must run and answer, and writes must succeed"
        }
        _ => return,
    };
    how.clone_into(&mut check.how);
}

/// The check for lost writes, from the client that writes each key once.
pub(super) fn nothing_lost(evidence: &Evidence<'_>) -> Check {
    let how = "writes keys once each; after the last fault, a key whose write was acknowledged is lost \
               if three reads miss it";
    let verify = evidence.findings.clients.lists.as_ref().and_then(|it| it.verify.as_ref());
    Check { how: how.to_owned(), ..checks::lost_of(verify) }
}

pub(super) fn nothing_twice() -> Check {
    not_exercised(CheckId::NoWriteTwice, "clients do not repeat writes with an unknown outcome")
}

/// The check for one leader per term.
pub(super) fn one_leader(evidence: &Evidence<'_>) -> Check {
    let (run, id) = (&evidence.findings.run, CheckId::OneLeader);
    if !run.has_terms {
        return not_exercised(id, "the client reports no `term`");
    }
    if run.system.has_client_script() {
        return checks::one_leader(evidence.dir);
    }
    let logs = run.config.nodes.iter().flat_map(|node| {
        let [renamed, log] = logs_of(&run.config, node.id);
        renamed.is_file().then_some(renamed).into_iter().chain([log]).map(|log| (node.id.0, log))
    });
    let (verdict, evidence) = match EtcdClient::leaders(&logs.collect::<Vec<_>>()) {
        Err(why) => (CheckResult::Unknown, why),
        Ok(leaders) if leaders.is_empty() => {
            (CheckResult::Unknown, "the logs contain no won election".to_owned())
        }
        Ok(leaders) => {
            let terms = counted(leaders.len(), "term");
            let passed = format!("{terms} with one leader each, according to the logs");
            checks::two_leaders(&leaders).unwrap_or((CheckResult::Pass, passed))
        }
    };
    Check::new(id, verdict, "reads all won elections from the logs of the nodes", evidence)
}

/// The check for equal states, from the hashes of the nodes.
pub(super) fn equal_states(evidence: &Evidence<'_>) -> Check {
    let (findings, id) = (evidence.findings, CheckId::EqualStates);
    let verdict = match findings.hashes {
        _ if findings.cluster == ProgramExit::Unsafe => CheckResult::Fail,
        HashComparison::NotReported => {
            return not_exercised(id, "the client reports no `applied` and `hash`");
        }
        HashComparison::Equal { .. } => CheckResult::Pass,
        HashComparison::Different | HashComparison::NotCompared => CheckResult::Unknown,
    };
    let how = "compares the hashes of the nodes' states at the same position";
    Check::new(id, verdict, how, findings.hashes.to_string())
}

pub(super) fn logs_agree() -> Check {
    not_exercised(CheckId::LogsAgree, "the format of the system's log is unknown")
}

/// The times that a scenario expects apply to `raft-server` only. Here they are only measured.
pub(super) fn not_expected(id: CheckId, gaps: Option<Spread>) -> Check {
    let words = gaps.map_or_else(String::new, |gaps| {
        format!("; median {}, longest {}", HumanMicros(gaps.median_us), HumanMicros(gaps.max_us))
    });
    not_exercised(id, &format!("the limits for these times apply only to raft-server{words}"))
}

/// Marks the failed checks that the system does not promise.
pub(super) fn apply_promises(system: &System, checks: &mut [Check]) {
    for check in checks.iter_mut().filter(|check| check.verdict == CheckResult::Fail) {
        let promise = match check.id {
            CheckId::NoWriteLost => Promise::Durable,
            CheckId::Linearizable => Promise::Linearizable,
            _ => continue,
        };
        if !system.file.promises.contains(&promise) {
            check.verdict = CheckResult::NotPromised;
        }
    }
}

/// Withdraws the failed checks that rest on the answers of a wrong client.
pub(super) fn distrust_client(checks: &mut [Check]) {
    for check in checks.iter_mut().filter(|it| it.code == ProgramExit::Unsafe && it.has_failed()) {
        check.verdict = CheckResult::Unknown;
        check.evidence = format!("{}; but the client is wrong", check.evidence);
    }
}
