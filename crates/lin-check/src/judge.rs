//! The result of checking a history, with the method and the number of operations.

use std::fmt;

use serde::Serialize;

use crate::certificate::{Certificate, Refusal, certify_with_budget};
use crate::check::{Verdict, check, check_with_certificate};
use crate::complete_exact::STEPS_MAX;
use crate::history::{History, Outcome};
use crate::replay::KeyNumbers;
use crate::search::Budget;

/// How the checker found the verdict.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum Method {
    /// The log order was verified, without a search.
    Certificate,
    /// The checker searched for an order, key by key, because the log order failed verification.
    Search,
    /// The log order was verified, and the search found an order as well.
    Both,
}

/// Operation and key counts.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize)]
pub struct Counts {
    /// All operations.
    pub operations: usize,
    /// Keys that occur in an operation or in a response.
    pub keys: usize,
    /// Operations that completed successfully.
    pub answered: usize,
    /// Operations that definitely never took effect.
    pub failed: usize,
    /// Writes of unknown outcome.
    pub unknown_writes: usize,
    /// Writes of unknown outcome that are part of the certificate, because a response or the log
    /// shows their effect. No response shows an effect of the other unknown writes. `None` without
    /// a certificate.
    pub took_effect: Option<usize>,
    /// Reads without a response. They carry no information.
    pub unknown_reads: usize,
}

/// The verdict on a history, and how the checker found it.
#[derive(Clone, Debug, PartialEq, Eq)]
#[must_use]
pub struct Judgement {
    /// The verdict.
    pub verdict: Verdict,
    /// How the checker found the verdict.
    pub method: Method,
    /// Operation and key counts.
    pub counts: Counts,
    /// The verified proof that the history is linearizable: the log order, or the order that the
    /// search found.
    pub certificate: Option<Certificate>,
    /// Why the log order failed verification. Also `None` if the order may be correct, but the
    /// checker could not place the pending writes in it.
    pub refusal: Option<Refusal>,
}

/// Checks a history by verifying the server-reported log order, and falls back to a search if that
/// fails. The budget applies to each key.
pub fn judge(history: &History, budget: Budget) -> Judgement {
    judge_within(history, budget, STEPS_MAX)
}

/// Like [`judge`], but `steps_max` limits the search that inserts pending writes into the log
/// order.
pub fn judge_within(history: &History, budget: Budget, steps_max: u64) -> Judgement {
    match certify_with_budget(history, steps_max) {
        Ok(certificate) => Judgement {
            verdict: Verdict::Linearizable,
            method: Method::Certificate,
            counts: count(history, Some(&certificate)),
            certificate: Some(certificate),
            refusal: None,
        },
        Err(unproven) => {
            let refusal = unproven.is_certain.then_some(unproven.refusal);
            let (verdict, certificate) = check_with_certificate(history, budget);
            let counts = count(history, certificate.as_ref());
            Judgement { verdict, method: Method::Search, counts, certificate, refusal }
        }
    }
}

/// Cross-checks the two methods: runs the search even if the log order already proves the history
/// linearizable. If the search runs out of budget, the method stays [`Method::Certificate`].
///
/// Panics if the two results contradict each other, because one of them must be wrong.
pub fn judge_twice(history: &History, budget: Budget) -> Judgement {
    let mut judgement = judge(history, budget);
    if judgement.method == Method::Certificate {
        match check(history, budget) {
            Verdict::Linearizable => judgement.method = Method::Both,
            Verdict::Undecided { .. } => (),
            Verdict::Violation(violation) => {
                panic!("the search contradicts a verified certificate: {violation}")
            }
        }
    }
    judgement
}

impl Judgement {
    /// The error in the servers' log indexes, if the history is linearizable although its indexes
    /// are wrong. `None` if the history has no indexes.
    pub fn wrong_hint(&self) -> Option<&Refusal> {
        if !self.verdict.is_pass() {
            return None;
        }
        self.refusal.as_ref().filter(|refusal| !matches!(refusal, Refusal::NoIndex(_)))
    }

    /// What was checked and how, without the verdict.
    pub fn details(&self) -> String {
        let Counts { operations, keys, unknown_writes, .. } = self.counts;
        let proof = self.verdict.is_pass().then(|| format!(", proven by {}", self.method));
        let mut parts =
            vec![format!("{operations} operations on {keys} keys{}", proof.unwrap_or_default())];
        if let Some(took_effect) = self.counts.took_effect
            && unknown_writes > 0
        {
            let others = unknown_writes - took_effect;
            let writes = if unknown_writes == 1 { "write" } else { "writes" };
            parts.push(format!(
                "{unknown_writes} {writes} with unknown outcome: {took_effect} took effect, \
                 {others} had no visible effect"
            ));
        }
        if let Some(refusal) = self.wrong_hint() {
            parts.push(format!("but the log indexes in the responses are wrong: {refusal}"));
        }
        parts.join("; ")
    }
}

impl fmt::Display for Judgement {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.verdict {
            Verdict::Violation(violation) => f.write_str(&violation.in_words()),
            verdict => write!(f, "{verdict}: {}", self.details()),
        }
    }
}

impl fmt::Display for Method {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Method::Certificate => "certificate",
            Method::Search => "search",
            Method::Both => "certificate and search",
        })
    }
}

fn count(history: &History, certificate: Option<&Certificate>) -> Counts {
    let operations = history.operations();
    let mut counts = Counts {
        operations: operations.len(),
        keys: KeyNumbers::new(operations).len(),
        ..Counts::default()
    };
    for operation in operations {
        let counter = match &operation.outcome {
            Outcome::Ok(_) => &mut counts.answered,
            Outcome::Fail => &mut counts.failed,
            Outcome::Unknown if operation.input.is_read() => &mut counts.unknown_reads,
            Outcome::Unknown => &mut counts.unknown_writes,
        };
        *counter += 1;
    }
    counts.took_effect = certificate.map(|certificate| {
        let unknown = |op: &&crate::OpId| {
            let operation = &operations[op.0];
            operation.outcome == Outcome::Unknown && !operation.input.is_read()
        };
        certificate.order.iter().filter(unknown).count()
    });
    counts
}
