//! Limits the verdict to what a system promises, and to what its client can prove.

use chaos_files::check::{Check, CheckId, CheckResult};

use crate::exit::ProgramExit;
use crate::system::{Promise, System};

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
