//! The Integrity section, with the checker's and the clients' counts.

use chaos_files::load_report::{LoadReport, Verification};
use chaos_files::results::HistoryResult;
use raft_console::numbers::HumanMicros;

use super::{close_section, open_section};
use crate::run::Run;
use crate::run::clients::{self, client_groups};
use crate::run::history::History;
use crate::text::{Escaped, count, micros, put};

pub(super) fn section(out: &mut String, run: &Run) {
    open_section(out, "integrity", "Integrity");
    let results = &run.results;
    out.push_str("<div class=\"cards\">\n");
    match &results.judgement {
        Some(judgement) => card(out, "Linearizability check", &checker_lines(judgement)),
        None => super::write_note(out, "the history was not checked"),
    }
    for (name, clients) in client_groups(results) {
        let name = format!("{}{} clients", name[..1].to_uppercase(), &name[1..]);
        match clients {
            Some(clients) => card(out, &name, &client_lines(clients, results.is_foreign())),
            None => super::write_note(out, &format!("{name}: no report")),
        }
    }
    if !results.hashes.is_empty() {
        card(out, "Node state", &[("state hashes", results.hashes.clone())]);
    }
    out.push_str("</div>\n");
    cross_check_counts(out, run);
    close_section(out);
}

/// Writes a card with a list of names and values.
fn card(out: &mut String, title: &str, lines: &[(&str, String)]) {
    put!(out, "<div class=\"card\"><h3>{title}</h3><dl>\n");
    for (name, value) in lines.iter().filter(|(_, value)| !value.is_empty()) {
        put!(out, "<dt>{}</dt><dd>{}</dd>\n", Escaped(name), Escaped(value));
    }
    out.push_str("</dl></div>\n");
}

fn checker_lines(judgement: &HistoryResult) -> Vec<(&'static str, String)> {
    let applied = judgement.took_effect.map_or_else(|| "unknown".to_owned(), count);
    vec![
        ("verdict", judgement.verdict.to_string()),
        ("method", judgement.method.clone()),
        ("operations", count(judgement.operations)),
        ("keys", count(judgement.keys)),
        ("successful", count(judgement.answered)),
        ("failed", count(judgement.failed)),
        ("writes with unknown outcome", count(judgement.unknown_writes)),
        ("of these, applied", applied),
    ]
}

fn client_lines(clients: &LoadReport, is_foreign: bool) -> Vec<(&'static str, String)> {
    let mut lines = vec![
        ("acknowledged", count(clients.ok)),
        ("failed", count(clients.failed)),
        ("unknown outcome", count(clients.unknown)),
        ("retries", count(clients.retries)),
        ("longest time without a write", HumanMicros(clients.longest_gap_us).to_string()),
        ("p50 latency", micros(clients.latency_us.p50)),
        ("p99 latency", micros(clients.latency_us.p99)),
    ];
    if let Some(lag_us) = clients.notable_lag_us() {
        let text = format!(
            "the clients could not sustain the target rate: half of the operations waited {} or \
             longer to be sent",
            micros(lag_us)
        );
        lines.push(("sent late", text));
    }
    let errors: Vec<String> = clients
        .errors
        .iter()
        .map(|(kind, number)| format!("{}: {}", error_title(kind), count(*number)))
        .collect();
    lines.push(("errors", errors.join("\n")));
    if let Some(Verification::Done(verified)) = &clients.verify {
        lines.extend([
            ("checked writes", count(verified.checked)),
            ("lost writes", count(verified.lost)),
            ("applied twice", count(verified.applied_twice)),
            ("unexpected values", count(verified.unexpected)),
        ]);
    }
    // A zero is meaningless for a third-party system: its clients never retry a write, and its keys
    // do not show whether a write was applied twice.
    if is_foreign {
        lines.retain(|(name, value)| {
            !matches!((*name, value.as_str()), ("retries" | "applied twice", "0"))
        });
    }
    lines
}

/// The clients' name for an error, in standard terms.
fn error_title(kind: &str) -> String {
    match kind {
        "connect_refused" => "connection refused".to_owned(),
        "not_taken_up" => "stream closed before the write was accepted".to_owned(),
        "superseded" => "leader changed during the request".to_owned(),
        "behind" => "node not up to date".to_owned(),
        _ => kind.replace('_', " "),
    }
}

/// Cross-checks the operations in `history.jsonl` against the counts that the clients reported.
fn cross_check_counts(out: &mut String, run: &Run) {
    if let Some((at_us, length_us)) = run.history.as_ref().ok().and_then(History::longest_gap) {
        put!(
            out,
            "<p class=\"hint\">The longest period in which the {} clients received no response, \
             not even to a read, was {}. It started at {}, and includes any stall of the clients \
             themselves.</p>\n",
            clients::recorded(&run.results).name,
            micros(length_us),
            crate::text::timestamp(at_us)
        );
    }

    let Ok(history) = &run.history else { return };
    let Some(clients) = &run.results.registers else { return };
    let recorded = history.total;
    let ok = count(recorded.ok);
    let failed = count(recorded.failed);
    let unknown = count(recorded.unknown);
    let keys = run.results.judgement.as_ref().map_or(0, |judgement| judgement.keys);
    let has_final_reads = keys > 0 && recorded.ok.checked_sub(clients.ok) == Some(keys);
    let errors_agree = recorded.failed == clients.failed && recorded.unknown == clients.unknown;
    if errors_agree && has_final_reads {
        put!(
            out,
            "<p class=\"hint\">history.jsonl has {ok} successful operations, {failed} failed, and \
             {unknown} with unknown outcome. This matches the clients' counts, plus {} final \
             reads of all keys.</p>\n",
            count(keys)
        );
    } else if errors_agree && recorded.ok == clients.ok {
        put!(
            out,
            "<p class=\"hint\">history.jsonl has {ok} successful operations, {failed} failed, and \
             {unknown} with unknown outcome, as the clients report.</p>\n"
        );
    } else {
        let reported_ok = count(clients.ok);
        let reported_failed = count(clients.failed);
        let reported_unknown = count(clients.unknown);
        super::write_note(
            out,
            &format!(
                "history.jsonl has {ok} successful operations, {failed} failed, and {unknown} \
                 with unknown outcome, but the clients report {reported_ok}, {reported_failed} and \
                 {reported_unknown}"
            ),
        );
    }
}
