//! `--trace`: prints a line for each step of an operation.

use std::time::Duration;

use raft_console::numbers::{micros, tenths_of_millis};
use raft_output::{escape_controls, json_text};
use raft_sdk::internal::{Outcome, Step, Tracer};
use serde_json::json;
use tokio::time::Instant;

use super::format::Format;
use super::print_stderr;

/// Prints every step to standard error.
pub(crate) fn tracer(format: Format) -> Tracer {
    let started_at = Instant::now();
    Tracer::new(move |step| {
        let elapsed = started_at.elapsed();
        print_stderr(&match format {
            Format::Json => json(step, elapsed),
            Format::Text | Format::Table | Format::Raw => {
                escape_controls(text(step, elapsed).as_bytes())
            }
        });
    })
}

/// The client already had another response, or ran out of time.
const CANCELLED: &str = "cancelled before a response arrived";

fn text(step: &Step<'_>, elapsed: Duration) -> String {
    let description = match step {
        Step::Asked { addr, what, took, outcome } => {
            let result = match outcome {
                Outcome::Answered(summary) => summary.clone(),
                Outcome::Failed(fault) => fault.to_string(),
                Outcome::GivenUp => CANCELLED.to_owned(),
            };
            format!("{addr:<21}  {what}: {result} ({})", tenths_of_millis(*took))
        }
        Step::Pause(time) => {
            format!("{:<21}  backing off for {}", "", tenths_of_millis(*time))
        }
        Step::Follow { node, addr } => format!("{:<21}  trying n{node} at {addr} next", ""),
    };
    format!("trace {:>10}  {description}", tenths_of_millis(elapsed))
}

fn json(step: &Step<'_>, elapsed: Duration) -> String {
    let step = match step {
        Step::Asked { addr, what, took, outcome } => {
            let (response, error) = match outcome {
                Outcome::Answered(summary) => (Some(summary.clone()), None),
                Outcome::Failed(fault) => (None, Some((fault.kind.name(), fault.to_string()))),
                Outcome::GivenUp => (None, Some(("given_up", CANCELLED.to_owned()))),
            };
            let error = error.map(|(kind, message)| json!({ "kind": kind, "message": message }));
            json!({
                "asked": addr, "what": what, "took_us": micros(*took), "answer": response, "error": error,
            })
        }
        Step::Pause(time) => json!({ "pause_us": micros(*time) }),
        Step::Follow { node, addr } => json!({ "follows": node, "addr": addr }),
    };
    let mut line = json!({ "level": "trace", "at_us": micros(elapsed) });
    if let Some(line) = line.as_object_mut()
        && let serde_json::Value::Object(step) = step
    {
        line.extend(step);
    }
    json_text(&line)
}
