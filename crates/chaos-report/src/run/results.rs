//! Reads the fields of `results.json` that the page shows. The page leaves out fields that are
//! missing, and the reader ignores fields that it does not know.

use std::collections::BTreeMap;
use std::path::Path;

use serde::Deserialize;
use serde_json::Value;

use crate::text::count;

use crate::ReportError;

/// The schema that this reader understands.
pub(crate) const SCHEMA: &str = "raft-chaos/1";

/// The results of a run.
#[derive(Debug, Deserialize)]
pub(crate) struct Results {
    pub(crate) scenario: String,
    pub(crate) verdict: String,
    pub(crate) why: String,
    /// The exit code of the run, which tells the reasons of a failure apart.
    #[serde(default)]
    pub(crate) code: Option<u64>,
    #[serde(default)]
    pub(crate) shows: String,
    #[serde(default)]
    pub(crate) system: String,
    #[serde(default)]
    pub(crate) seed: Option<u64>,
    #[serde(default)]
    pub(crate) command: String,
    #[serde(default)]
    pub(crate) ended: String,
    #[serde(default)]
    pub(crate) begun_mono_us: u64,
    #[serde(default)]
    pub(crate) ended_mono_us: u64,
    #[serde(default)]
    pub(crate) program: String,
    #[serde(default)]
    pub(crate) debug_build: bool,
    #[serde(default)]
    pub(crate) nodes: Vec<u64>,
    #[serde(default)]
    pub(crate) claims: Vec<Claim>,
    #[serde(default)]
    pub(crate) faults: Vec<Fault>,
    #[serde(default)]
    pub(crate) judgement: Option<Judgement>,
    #[serde(default)]
    pub(crate) registers: Option<Clients>,
    #[serde(default)]
    pub(crate) lists: Option<Clients>,
    #[serde(default)]
    pub(crate) coverage: Coverage,
    #[serde(default)]
    pub(crate) hashes: String,
    #[serde(default)]
    pub(crate) summary: String,
    #[serde(default)]
    pub(crate) environment: BTreeMap<String, Value>,
    /// The numbers of lines in some files of the run.
    #[serde(default)]
    pub(crate) lines: BTreeMap<String, u64>,
    #[serde(default)]
    writes_lost: Option<u64>,
    /// The results of the same load without faults, if the run was compared with them.
    #[serde(default)]
    pub(crate) calm: Option<Box<Results>>,
}

/// A check of the run, and its result.
#[derive(Debug, Deserialize)]
pub(crate) struct Claim {
    #[serde(rename = "claim")]
    pub(crate) words: String,
    /// `pass`, `fail` or `unknown`.
    pub(crate) verdict: String,
    #[serde(default)]
    pub(crate) how: String,
    #[serde(default)]
    pub(crate) evidence: String,
}

/// A fault, and how the cluster reacted to it.
#[derive(Debug, Deserialize)]
pub(crate) struct Fault {
    #[serde(default)]
    pub(crate) number: u64,
    pub(crate) kind: String,
    #[serde(default)]
    pub(crate) what: String,
    #[serde(default)]
    pub(crate) nodes: Vec<u64>,
    pub(crate) at_mono_us: u64,
    #[serde(default)]
    pub(crate) until_mono_us: Option<u64>,
    #[serde(default)]
    pub(crate) leader_hit: bool,
    #[serde(default)]
    pub(crate) leader_before: Option<u64>,
    #[serde(default)]
    pub(crate) term_before: Option<u64>,
    #[serde(default)]
    pub(crate) leader_after: Option<u64>,
    #[serde(default)]
    pub(crate) term_after: Option<u64>,
    #[serde(default)]
    pub(crate) election: String,
    /// The longest write outage during the fault. `None` if there was none, or if it was not measured.
    #[serde(default)]
    pub(crate) gap_us: Option<u64>,
    /// The longest time without an acknowledged write during the fault, even if it was no outage.
    #[serde(default)]
    pub(crate) pause_us: Option<u64>,
    /// The number of an earlier fault, if the same outage already counts for that fault.
    #[serde(default)]
    pub(crate) same_outage_as: Option<u64>,
    #[serde(default)]
    pub(crate) later_gap_us: Option<u64>,
    #[serde(default)]
    pub(crate) whole_us: Option<u64>,
    #[serde(default)]
    pub(crate) overtaken: bool,
    /// `installed`, `skipped` or `indeterminate`.
    #[serde(default)]
    pub(crate) outcome: String,
    #[serde(default)]
    pub(crate) reason: String,
    #[serde(default)]
    pub(crate) evidence: BTreeMap<String, Value>,
}

/// The result of the linearizability checker.
#[derive(Debug, Deserialize)]
pub(crate) struct Judgement {
    /// `linearizable`, `violation` or `undecided`.
    pub(crate) verdict: String,
    #[serde(default)]
    pub(crate) method: String,
    #[serde(default)]
    pub(crate) operations: u64,
    #[serde(default)]
    pub(crate) keys: u64,
    #[serde(default)]
    pub(crate) answered: u64,
    #[serde(default)]
    pub(crate) failed: u64,
    #[serde(default)]
    pub(crate) unknown_writes: u64,
    #[serde(default)]
    pub(crate) took_effect: Option<u64>,
    #[serde(default)]
    pub(crate) words: String,
    #[serde(default)]
    pub(crate) wrong_hint: Option<String>,
}

/// The report of one type of clients.
#[derive(Debug, Deserialize)]
pub(crate) struct Clients {
    #[serde(default)]
    pub(crate) ok: u64,
    #[serde(default)]
    pub(crate) failed: u64,
    #[serde(default)]
    pub(crate) unknown: u64,
    #[serde(default)]
    pub(crate) retries: u64,
    /// Answered operations per second.
    #[serde(default)]
    pub(crate) ops_per_s: f64,
    #[serde(default)]
    pub(crate) longest_gap_us: u64,
    #[serde(default)]
    pub(crate) latency_us: BTreeMap<String, Option<u64>>,
    /// How long operations were due before a client sent them.
    #[serde(default)]
    pub(crate) schedule_lag_us: Option<BTreeMap<String, Option<u64>>>,
    #[serde(default)]
    pub(crate) client_debug_build: bool,
    #[serde(default)]
    pub(crate) errors: BTreeMap<String, u64>,
    #[serde(default)]
    pub(crate) verify: Option<Value>,
    #[serde(default)]
    pub(crate) started_mono_us: Option<u64>,
}

/// The faults that the run covered, and the planned faults that it did not.
#[derive(Debug, Default, Deserialize)]
pub(crate) struct Coverage {
    #[serde(default)]
    pub(crate) kinds: BTreeMap<String, KindCounts>,
    #[serde(default)]
    pub(crate) not_exercised: Vec<String>,
}

/// The outcomes of the faults of one kind.
#[derive(Debug, Deserialize)]
pub(crate) struct KindCounts {
    #[serde(default)]
    pub(crate) installed: u64,
    #[serde(default)]
    pub(crate) skipped: u64,
    #[serde(default)]
    pub(crate) indeterminate: u64,
}

/// If half of the operations were sent this much too late, the clients could not keep their rate.
/// Shorter delays also follow from outages.
pub const LAG_US_MIN: u64 = 100_000;

impl Clients {
    /// The median wait before an operation was sent, if the clients could not keep their rate.
    pub(crate) fn notable_lag_us(&self) -> Option<u64> {
        self.schedule_lag_us.as_ref()?.get("p50")?.filter(|lag_us| *lag_us >= LAG_US_MIN)
    }
}

/// A smaller share of the processor time does not make a machine busy.
const BUSY_PERCENT_MIN: u32 = 15;

/// Whether other programs, which used `others` percent of the processor time, left too few
/// processors for the processes of a run: each node and each of the two clients can use one.
pub fn is_busy(others: u32, cores: usize, nodes: usize) -> bool {
    let free = cores.saturating_mul(100_usize.saturating_sub(others as usize));
    others >= BUSY_PERCENT_MIN && free < (nodes + 2) * 100
}

impl Results {
    pub(crate) fn read(path: &Path) -> Result<Self, ReportError> {
        let damaged = |source| ReportError::Damaged { path: path.to_owned(), source };
        let text = std::fs::read(path)
            .map_err(|source| ReportError::NoResults { path: path.to_owned(), source })?;
        let value: Value = serde_json::from_slice(&text).map_err(damaged)?;
        let schema = value.get("schema").and_then(Value::as_str).unwrap_or_default();
        if schema != SCHEMA {
            return Err(ReportError::Schema { path: path.to_owned(), found: schema.to_owned() });
        }
        let mut results: Self = serde_json::from_value(value).map_err(damaged)?;
        results.faults.sort_by_key(|fault| (fault.at_mono_us, fault.number));
        Ok(results)
    }

    /// The lengths of all outages, sorted.
    pub(crate) fn outages(&self) -> Vec<u64> {
        let mut outages: Vec<u64> = self.faults.iter().filter_map(Fault::outage_us).collect();
        outages.sort_unstable();
        outages
    }

    /// The number of lost writes. Earlier versions have it only in the report of the list client.
    pub(crate) fn writes_lost(&self) -> Option<u64> {
        self.writes_lost.or_else(|| self.lists.as_ref()?.verify.as_ref()?.get("lost")?.as_u64())
    }

    /// The faults of this kind that have an outage of their own.
    pub(crate) fn with_outage(&self, kind: &str) -> Vec<&Fault> {
        self.faults.iter().filter(|it| it.kind == kind && it.outage_us().is_some()).collect()
    }

    /// The reports of both types of clients, as far as there are any.
    pub(crate) fn clients(&self) -> Vec<&Clients> {
        [&self.registers, &self.lists].into_iter().flatten().collect()
    }

    /// The share of the processor time that other programs used, in percent, if they left too few
    /// processors for the run.
    pub(crate) fn busy_percent(&self) -> Option<u32> {
        let number = |name: &str| {
            let text = words(self.environment.get(name)?);
            text.split(' ').next()?.parse::<u32>().ok()
        };
        let (others, cores) = (number("other_programs")?, number("cores")?);
        is_busy(others, usize::try_from(cores).ok()?, self.nodes.len()).then_some(others)
    }

    /// The kinds of the faults, without repetition, in the order of their first fault.
    pub(crate) fn kinds(&self) -> Vec<&str> {
        let mut kinds: Vec<&str> = Vec::new();
        for fault in &self.faults {
            if !kinds.contains(&fault.kind.as_str()) {
                kinds.push(&fault.kind);
            }
        }
        kinds
    }
}

/// The number of a fault for readers, who count from 1. The files of a run count from 0.
pub(crate) fn ordinal(number: u64) -> u64 {
    number.saturating_add(1)
}

impl Fault {
    /// Whether evidence shows that the fault took effect. Only then does its gap mean anything.
    pub(crate) fn is_confirmed(&self) -> bool {
        self.outcome == "installed"
    }

    /// The longest write outage during the fault. `None` if there was none, if the fault did not take
    /// effect, or if the outage counts for an earlier fault.
    pub(crate) fn outage_us(&self) -> Option<u64> {
        self.gap_us.filter(|_| self.is_confirmed() && self.same_outage_as.is_none())
    }

    /// The outcome for readers.
    pub(crate) fn outcome_words(&self) -> &str {
        match self.outcome.as_str() {
            "installed" => "confirmed",
            "indeterminate" => "not confirmed",
            other => other,
        }
    }

    /// The evidence that the fault took effect, as text.
    pub(crate) fn shown(&self) -> String {
        let one = |(what, number): (&String, &Value)| match number {
            Value::Number(number) if number.is_u64() => {
                format!("{what} {}", count(number.as_u64().unwrap_or_default()))
            }
            other => format!("{what} {}", words(other)),
        };
        self.evidence.iter().map(one).collect::<Vec<_>>().join(", ")
    }
}

/// Formats a value as text. A string loses its quotes.
pub(crate) fn words(value: &Value) -> String {
    match value {
        Value::String(text) => text.clone(),
        other => other.to_string(),
    }
}
