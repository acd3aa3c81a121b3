//! Limits the verdict to the guarantees that a system claims (`promises` in its system file), and
//! to what its client can prove.

use chaos_files::check::{Check, CheckId, CheckResult};

use crate::exit::ProgramExit;
use crate::system::{Promise, System};

/// The checks that need a client that can read.
pub(super) const READ_CHECKS: [CheckId; 3] =
    [CheckId::Linearizable, CheckId::NoWriteLost, CheckId::NoWriteTwice];

/// Replaces the checks that a write-only client cannot decide. A promise that was not checked keeps
/// the run from passing.
pub(super) fn skip_read_checks(system: &System, checks: &mut [Check]) {
    if !system.file.is_write_only() {
        return;
    }
    for check in checks.iter_mut().filter(|check| READ_CHECKS.contains(&check.id)) {
        let is_promised = system.file.promises.iter().any(|promise| promise.check() == check.id);
        let result = if is_promised { CheckResult::Unknown } else { CheckResult::NotExercised };
        *check = Check::new(check.id, result, "not checked", "the client is write-only".to_owned());
    }
}

/// Marks the failed checks that the system does not promise.
pub(super) fn apply_promises(system: &System, checks: &mut [Check]) {
    let all = [Promise::Durable, Promise::Linearizable].into_iter();
    for promise in all.filter(|promise| !system.file.promises.contains(promise)) {
        for check in checks
            .iter_mut()
            .filter(|check| check.id == promise.check() && check.verdict == CheckResult::Fail)
        {
            check.verdict = CheckResult::NotPromised;
        }
    }
}

/// Downgrades to unknown the failed checks that rely on a faulty client's responses.
pub(super) fn distrust_client(checks: &mut [Check]) {
    for check in
        checks.iter_mut().filter(|check| check.code == ProgramExit::Unsafe && check.has_failed())
    {
        check.verdict = CheckResult::Unknown;
        check.evidence = format!("{}; but the client is faulty", check.evidence);
    }
}
