//! The replay of each failover: its steps, its messages, and the node states. `replay.js` draws
//! them.

use chaos_files::messages::MessageLine;
use chaos_files::step::ElectionStep;
use serde_json::{Value, json};

use crate::costs::fault_name;
use crate::run::Run;
use crate::run::elections::{self, Election};
use crate::run::events::Events;
use crate::run::states::{StateInterval, States};
use crate::text::{self, Escaped, put};

const SCRIPTS: [&str; 3] =
    [include_str!("raft-picture.js"), include_str!("time-player.js"), include_str!("replay.js")];

/// The controls of `time-player.js`.
pub(crate) const PLAYER: &str = "<button type=\"button\">play</button>\
    <button type=\"button\" aria-label=\"previous event\">‹ back</button>\
    <button type=\"button\" aria-label=\"next event\">next ›</button>\
    <input type=\"range\" aria-label=\"time\"><output aria-live=\"off\"></output>\
    <button type=\"button\" hidden>now</button>\
    <small><kbd>←</kbd> <kbd>→</kbd> step between events, <kbd>space</kbd> plays and pauses</small>";

/// The size budget for a page's replays. Earlier failovers take precedence.
const BYTES_MAX: usize = 250_000;

/// After split votes, a replay keeps only the last steps.
const STEPS_MAX: usize = 30;
const MESSAGES_MAX: usize = 200;
const FRAMES_MAX: usize = 100;
const NODES_MAX: usize = 9;

/// A message is shown as delivered if its recipient reports it within this time after the failover.
const ARRIVAL_US_MAX: u64 = 1_000_000;

/// The first frame precedes the fault by this long.
const LEAD_IN_US: u64 = 2_000;

/// Writes the replay with its data and its scripts, if the run has a failover with messages.
pub(super) fn write(out: &mut String, run: &Run) {
    let Ok(events) = &run.events else { return };
    let Ok(states) = &run.states else { return };
    if !run.messages.line_counts.is_intact() {
        super::write_note(out, "messages.jsonl is corrupt, so no failover is replayed");
        return;
    }
    let mut failovers = elections::all(run);
    failovers.retain(|failover| !failover.messages(&run.messages.lines, events).is_empty());

    let mut options = String::new();
    let mut replays = Vec::new();
    let mut bytes = 0;
    for failover in &failovers {
        // No string may close the enclosing script element.
        let replay = failover.json(run, events, states).to_string().replace('<', "\\u003c");
        bytes += replay.len();
        if bytes > BYTES_MAX {
            break;
        }
        put!(options, "<option>{}</option>", Escaped(failover.title(run)));
        replays.push(replay);
    }
    if replays.is_empty() {
        return;
    }

    let count = if replays.len() < failovers.len() {
        format!(" The list shows the first {} of {} failovers.", replays.len(), failovers.len())
    } else {
        String::new()
    };
    put!(
        out,
        "<div id=\"replay\" class=\"only-script\"><h3>Replay a failover</h3>\n\
         <p><select aria-label=\"failover\">{options}</select> <span class=\"caption\"></span></p>\n\
         <p class=\"lead\">The nodes actually sent these messages. The replay stretches the time \
         between them, and its clock shows the real time. It omits heartbeats, and all but the \
         first AppendEntries of a term. A dashed link is cut. A cross marks a message that such a \
         link holds back, or whose arrival no node has reported. A node may report nothing just \
         after it starts or before it exits.{count}</p>\n\
         <div class=\"pair\"><div><p class=\"player\">{PLAYER}</p><svg class=\"raft\" \
         role=\"img\" aria-label=\"the nodes and their messages\"></svg></div><table \
         class=\"events steps\"><tbody></tbody></table></div></div>\n\
         <script type=\"application/json\" id=\"replays\">[{}]</script>\n\
         <script>\n\
         {}</script>\n",
        replays.join(","),
        SCRIPTS.concat()
    );
}

impl Election<'_> {
    fn title(&self, run: &Run) -> String {
        match self.fault {
            Some(fault) => fault_name(&run.results, fault),
            None => format!("election at {}", text::timestamp(run.span.offset(self.from_us))),
        }
    }

    fn caption(&self) -> String {
        match self.fault {
            Some(fault) => fault.sentence(),
            None => format!("n{} leads", self.commit.node),
        }
    }

    fn last_steps(&self) -> &[ElectionStep] {
        &self.steps[self.steps.len().saturating_sub(STEPS_MAX)..]
    }

    /// The send and receive records of the messages sent during [`Self::last_steps`].
    fn messages<'m>(&self, all: &'m [MessageLine], events: &Events) -> Vec<&'m MessageLine> {
        let is_complete = self.steps.len() <= STEPS_MAX;
        let from_us = if is_complete { self.from_us } else { self.last_steps()[0].mono_us };
        let end_us = self.commit.mono_us;
        let later = &all[all.partition_point(|line| line.mono_us < from_us)..];
        let candidates =
            later.iter().take_while(|line| line.mono_us <= end_us.saturating_add(ARRIVAL_US_MAX));
        let mut lines: Vec<&MessageLine> = Vec::new();
        for line in candidates.take(MESSAGES_MAX) {
            let is_sent = line.node == line.from && line.mono_us <= end_us;
            let is_delivery_of = |sent: &&MessageLine| {
                let id =
                    |message: &MessageLine| (message.from, message.to, message.term, message.index);
                line.node == line.to && sent.kind == line.kind && id(sent) == id(line)
            };
            // A link that is still cut at the end delivers its messages only after the replay.
            let is_held_back =
                end_us < line.mono_us && events.cuts_at(end_us).contains(&(line.from, line.to));
            if is_sent || (!is_held_back && lines.iter().any(is_delivery_of)) {
                lines.push(line);
            }
        }
        lines
    }

    /// Timestamps are relative to the start of the failover.
    fn json(&self, run: &Run, events: &Events, states: &States) -> Value {
        let offset_us =
            |mono_us: u64| mono_us.cast_signed().wrapping_sub(self.from_us.cast_signed());
        let cause = self.fault.map(|fault| json!({"at": 0, "words": fault.cause().to_string()}));
        let omitted = self.steps.len() - self.last_steps().len();
        let gap =
            (omitted > 0).then(|| json!({"at": 0, "words": format!("({omitted} steps omitted)")}));
        let steps = self.last_steps().iter();
        let steps =
            steps.map(|step| json!({"at": offset_us(step.mono_us), "words": step.sentence()}));
        let messages = self.messages(&run.messages.lines, events).into_iter().map(|line| {
            let mut json = json!(line);
            json["mono_us"] = offset_us(line.mono_us).into();
            if let Some(refusal) = line.refusal {
                json["words"] = refusal.reason(line.node).into();
            }
            json
        });
        let window = [self.from_us.saturating_sub(LEAD_IN_US), self.commit.mono_us];
        let cuts = events.cuts.iter().map(|cuts| run.span.offset(cuts.mono_us));
        let times = frame_times(states, cuts, window.map(|mono_us| run.span.offset(mono_us)));
        let frames = times.into_iter().map(|at_us| {
            let mono_us = run.span.from_us + at_us;
            let nodes = nodes_at(states, at_us);
            json!({"at": offset_us(mono_us), "nodes": nodes, "cuts": events.cuts_at(mono_us)})
        });
        json!({
            "caption": self.caption(),
            "steps": cause.into_iter().chain(gap).chain(steps).collect::<Vec<_>>(),
            "messages": messages.collect::<Vec<_>>(),
            "frames": frames.collect::<Vec<_>>(),
        })
    }
}

/// The start of a window, and each time in it at which a node or a link changes. Times are relative
/// to the start of the run.
fn frame_times(
    states: &States,
    link_changes: impl Iterator<Item = u64>,
    [from_us, to_us]: [u64; 2],
) -> Vec<u64> {
    let intervals = states.nodes.values().take(NODES_MAX).flatten();
    let changes = intervals.map(|interval| interval.from_us).chain(link_changes);
    let mut times: Vec<u64> = changes.filter(|at_us| from_us < *at_us && *at_us <= to_us).collect();
    times.sort_unstable();
    times.dedup();
    times.splice(..times.len().saturating_sub(FRAMES_MAX), [from_us]);
    times
}

/// The node states at a time since the start of the run.
fn nodes_at(states: &States, at_us: u64) -> Vec<Value> {
    let state = |(node, intervals): (&u64, &Vec<StateInterval>)| {
        let interval = intervals
            .iter()
            .rfind(|interval| interval.from_us <= at_us)
            .filter(|interval| at_us <= interval.to_us)?;
        Some(json!({"node": node, "mode": interval.mode.name(), "term": interval.term}))
    };
    states.nodes.iter().take(NODES_MAX).filter_map(state).collect()
}
