//! Reads `events.jsonl`, the record of what `chaos-ctl` did and observed.

use std::path::Path;

use serde::Deserialize;
use serde_json::{Map, Value};

use super::Part;
use super::lines;
use super::results::words;
use super::span::Span;

/// Maximum number of events on the page.
const EVENTS_MAX: usize = 300;

/// Maximum length of an event on the page, in characters.
const WORDS_MAX: usize = 240;

pub(crate) struct Event {
    /// Time since the start of the run.
    pub(crate) at_us: u64,
    pub(crate) kind: String,
    pub(crate) words: String,
}

/// The first events of a run, and the number of all events.
pub(crate) struct Events {
    pub(crate) shown: Vec<Event>,
    pub(crate) count: u64,
}

#[derive(Deserialize)]
struct EventLine {
    mono_ns: u64,
    kind: String,
    #[serde(flatten)]
    more: Map<String, Value>,
}

/// Fields that the page leaves out, because every event has them or because they do not help a
/// reader. The `number` of a fault counts from 0, unlike the numbers on the page.
const PLAIN: [&str; 5] = ["wall", "src", "pid", "config", "number"];

pub(crate) fn read(path: &Path, span: Span) -> Part<Events> {
    let mut events = Events { shown: Vec::new(), count: 0 };
    lines::each(path, |line: EventLine| {
        events.count += 1;
        if events.shown.len() < EVENTS_MAX {
            events.shown.push(line.event(span));
        }
    })?;
    if events.count == 0 {
        return Err("events.jsonl contains no readable lines".to_owned());
    }
    Ok(events)
}

impl EventLine {
    fn event(self, span: Span) -> Event {
        let more = self.more.iter().filter(|(name, value)| {
            !PLAIN.contains(&name.as_str()) && !value.is_null() && value.as_str() != Some("")
        });
        let said = |(name, value): (&String, &Value)| match (name.as_str(), value) {
            ("node", Value::Number(node)) => format!("n{node}"),
            ("what" | "text" | "reason" | "evidence", Value::String(text)) => text.clone(),
            (name, Value::Number(us)) if name.ends_with("_us") => {
                let name = name.trim_end_matches("_us").replace('_', " ");
                format!("{name} {}", crate::text::micros(us.as_u64().unwrap_or_default()))
            }
            _ => format!("{} {}", name.replace('_', " "), words(value)),
        };
        let words = more.map(said).collect::<Vec<_>>().join(", ");
        let words = words.chars().take(WORDS_MAX).collect();
        Event { at_us: span.offset(self.mono_ns / 1_000), kind: self.kind, words }
    }
}
