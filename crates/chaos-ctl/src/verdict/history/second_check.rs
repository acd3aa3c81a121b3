//! Rechecks a history, treating every failed write as unknown. A client that returns `fail` after a
//! timeout would otherwise make a correct server look unsafe.

use lin_check::{History, Judgement, OpId, Operation, Outcome, Verdict, Violation};

/// The finding if a history only looks wrong because of a `fail` response.
pub(in crate::verdict) const FAIL_TOOK_EFFECT: &str =
    "the history is linearizable only if a write that the client reported as `fail` took effect";

/// The finding if the second check is undecided.
const FAIL_IN_DOUBT: &str = "the history is not linearizable, unless a write that the client \
                             reported as `fail` took effect, and the search could not rule that out";

/// Maximum number of characters that a hint quotes from the client.
const QUOTE_CHARS_MAX: usize = 200;

/// The result of the second check.
pub(super) struct SecondCheck {
    pub(super) checked: Judgement,
    /// The finding and the hint, if no violation remains.
    pub(super) doubt: Option<(&'static str, String)>,
}

impl SecondCheck {
    /// Checks the history with `evaluate`. `None` if the first check found no violation, or if no
    /// write failed.
    pub(super) fn run(
        history: &History,
        first: &Judgement,
        evaluate: impl Fn(&History) -> Judgement,
    ) -> Option<Self> {
        let Verdict::Violation(violation) = &first.verdict else { return None };
        if !history.operations().iter().any(is_failed_write) {
            return None;
        }
        let mut relaxed = History::new();
        for mut operation in history.operations().iter().cloned() {
            if is_failed_write(&operation) {
                operation.outcome = Outcome::Unknown;
            }
            relaxed.push(operation).expect("an unknown outcome is valid for every operation");
        }
        let checked = evaluate(&relaxed);
        let finding = match checked.verdict {
            Verdict::Violation(_) => None,
            Verdict::Linearizable => Some(FAIL_TOOK_EFFECT),
            Verdict::Undecided { .. } => Some(FAIL_IN_DOUBT),
        };
        let error = suspect(history, violation, &checked).and_then(|op| history.error(op));
        Some(Self { doubt: finding.map(|finding| (finding, hint(error))), checked })
    }
}

fn is_failed_write(operation: &Operation) -> bool {
    operation.outcome == Outcome::Fail && !operation.input.is_read()
}

/// A failed write whose value a client observed, or else one that the second check's linearization
/// needs.
fn suspect(history: &History, violation: &Violation, second: &Judgement) -> Option<OpId> {
    let seen = violation.failed.iter().map(|(op, _)| op);
    let placed = second.certificate.iter().flat_map(|certificate| &certificate.order);
    seen.chain(placed)
        .copied()
        .find(|op| history.operations().get(op.0).is_some_and(is_failed_write))
}

/// Tells the client's author what to change. `error` is the client's error message for the write.
pub(in crate::verdict) fn hint(error: Option<&str>) -> String {
    let advice = "after a timeout, return `unknown`";
    match error.filter(|error| !error.is_empty()) {
        Some(error) => {
            let quote: String = error.chars().take(QUOTE_CHARS_MAX).collect();
            format!("the client reported {quote:?}; {advice}")
        }
        None => advice.to_owned(),
    }
}
