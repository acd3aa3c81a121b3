//! Limits the verdict to what a system promises, and to what its client can prove.

use chaos_files::check::{Check, CheckResult};

use crate::exit::ProgramExit;
use crate::system::{Promise, System};

/// Marks the failed checks that the system does not promise.
pub(super) fn apply_promises(system: &System, checks: &mut [Check]) {
    let all = [Promise::Durable, Promise::Linearizable].into_iter();
    for promise in all.filter(|it| !system.file.promises.contains(it)) {
        for check in checks
            .iter_mut()
            .filter(|it| it.id == promise.check() && it.verdict == CheckResult::Fail)
        {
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
