//! Reads `events.jsonl`, the record of what `chaos-ctl` did and observed.

use std::path::Path;

use chaos_files::events::EventLine;
use chaos_files::lines;
use chaos_files::results::value_text;
use chaos_files::states::{NodeState, Role, StateLine};
use chaos_files::step::{ElectionStep, StepKind};
use serde::Deserialize;
use serde_json::{Map, Value};

use super::Loaded;
use super::span::Span;

/// Maximum number of events on the page.
const EVENTS_MAX: usize = 300;

/// Maximum number of election steps kept. State changes and cuts have the same limit.
const STEPS_MAX: usize = 100_000;

/// Maximum length of an event on the page, in characters.
const CHARS_MAX: usize = 240;

pub(crate) struct Event {
    /// Time since the start of the run.
    pub(crate) at_us: u64,
    pub(crate) kind: String,
    pub(crate) description: String,
}

/// The first events of a run, and the total count. Election steps and cut links are kept
/// separately, and are not counted.
#[derive(Default)]
pub(crate) struct Events {
    pub(crate) shown: Vec<Event>,
    pub(crate) count: u64,
    pub(crate) line_counts: lines::LineCounts,
    /// The election steps, in chronological order.
    pub(crate) steps: Vec<ElectionStep>,
    /// A node's state after each kill, pause or role change, sorted by exact time.
    pub(crate) changes: Vec<StateLine>,
    /// The cut links after each change, in chronological order.
    pub(crate) cuts: Vec<Cuts>,
}

/// The links that are cut from a time on, as sender and recipient.
pub(crate) struct Cuts {
    pub(crate) mono_us: u64,
    pub(crate) links: Vec<(u64, u64)>,
}

impl Events {
    /// The links that are cut at this time.
    pub(crate) fn cuts_at(&self, mono_us: u64) -> &[(u64, u64)] {
        let earlier = &self.cuts[..self.cuts.partition_point(|cuts| cuts.mono_us <= mono_us)];
        earlier.last().map_or(&[], |cuts| &cuts.links)
    }
}

/// An event of any type, even from a later version.
#[derive(Deserialize)]
struct AnyEvent {
    kind: String,
    #[serde(flatten)]
    fields: Map<String, Value>,
}

/// Fields that the page omits, because they do not help a reader. The `number` of a fault counts
/// from 0, unlike the numbers on the page.
const OMITTED_FIELDS: [&str; 3] = ["pid", "config", "number"];

/// Fields that are 0 if the system does not report them.
const OPTIONAL_FIELDS: [&str; 3] = ["node", "term", "entries"];

pub(crate) fn read(path: &Path, span: Span) -> Loaded<Events> {
    let mut events = Events::default();
    events.line_counts = lines::each(path, |line: EventLine<AnyEvent>| {
        if let Some(links) = line.event.cut_links() {
            if events.cuts.len() < STEPS_MAX {
                events.cuts.push(Cuts { mono_us: line.mono_ns / 1_000, links });
            }
            return;
        }
        let step =
            line.event.fields.get("step").and_then(|value| ElectionStep::deserialize(value).ok());
        let change = match step {
            Some(step) => role_after(step),
            None => line.event.state_after(line.mono_ns / 1_000),
        };
        if events.changes.len() < STEPS_MAX {
            events.changes.extend(change);
        }
        if let Some(step) = step {
            if events.steps.len() < STEPS_MAX {
                events.steps.push(step);
            }
            return;
        }
        events.count += 1;
        if events.shown.len() < EVENTS_MAX {
            events.shown.push(line.event.into_event(span.offset(line.mono_ns / 1_000)));
        }
    })?;
    if events.count == 0 {
        return Err("events.jsonl contains no readable lines".to_owned());
    }
    events.steps.sort_by_key(|step| step.mono_us);
    events.changes.sort_by_key(|state| state.mono_us);
    events.cuts.sort_by_key(|cuts| cuts.mono_us);
    Ok(events)
}

/// The state of a node after a step that changes its role.
fn role_after(ElectionStep { mono_us, node, kind, term, .. }: ElectionStep) -> Option<StateLine> {
    // A PreVote carries the next term.
    let term = if kind == StepKind::PreVoteRequest { term.saturating_sub(1) } else { term };
    let role = match kind {
        StepKind::PreVoteRequest | StepKind::VoteRequest => Role::Candidate,
        StepKind::Leader => Role::Leader,
        StepKind::Vote | StepKind::QuorumLost => Role::Follower,
        _ => return None,
    };
    Some(StateLine { mono_us, node, state: NodeState::Up, role, term, ..StateLine::default() })
}

impl AnyEvent {
    fn cut_links(&self) -> Option<Vec<(u64, u64)>> {
        let links = self.fields.get("links").filter(|_| self.kind == "cuts")?;
        Vec::deserialize(links).ok()
    }

    /// The state of a node after this event, if the event kills or pauses it.
    fn state_after(&self, mono_us: u64) -> Option<StateLine> {
        let state = match &*self.kind {
            "kill" => NodeState::Down,
            "pause" => NodeState::Paused,
            _ => return None,
        };
        let node = self.fields.get("node")?.as_u64()?;
        Some(StateLine { mono_us, node, state, ..StateLine::default() })
    }

    fn into_event(mut self, at_us: u64) -> Event {
        // The supervisor records a power loss as a kind of kill.
        if self.fields.remove("power_loss") == Some(Value::Bool(true)) {
            "power loss".clone_into(&mut self.kind);
            self.fields.remove("signal");
        }
        let fields = self.fields.iter().filter(|(name, value)| {
            let is_unreported =
                OPTIONAL_FIELDS.contains(&name.as_str()) && value.as_u64() == Some(0);
            let is_empty = value.is_null() || value.as_str() == Some("");
            !OMITTED_FIELDS.contains(&name.as_str()) && !is_empty && !is_unreported
        });
        let field_text = |(name, value): (&String, &Value)| match (name.as_str(), value) {
            ("node", Value::Number(node)) => format!("n{node}"),
            ("what" | "text" | "reason" | "evidence", Value::String(text)) => text.clone(),
            (name, Value::Number(us)) if name.ends_with("_us") => {
                let name = name.trim_end_matches("_us").replace('_', " ");
                format!("{name} {}", crate::text::micros(us.as_u64().unwrap_or_default()))
            }
            _ => format!("{} {}", name.replace('_', " "), value_text(value)),
        };
        let description = fields.map(field_text).collect::<Vec<_>>().join(", ");
        let description = description.chars().take(CHARS_MAX).collect();
        Event { at_us, kind: self.kind, description }
    }
}
