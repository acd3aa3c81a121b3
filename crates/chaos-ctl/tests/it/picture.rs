//! The diagram of nodes and messages, in slow-motion mode and in a report's replay.

use std::collections::BTreeSet;
use std::path::Path;
use std::process::{Child, Command, Stdio};

use nix::sys::signal::Signal;
use serde_json::Value;
use test_support::{Cluster, built, chromium, finish, signal, wait_for};

use super::browser::{Browser, Tab};
use super::dashboard::{Page, next};
use super::support::{CHAOS_CTL, events, of_kind};

fn chaos_ctl(cluster: &Cluster, args: &[&str]) -> Child {
    let mut command = Command::new(CHAOS_CTL);
    command.args(args).arg("--bin").arg(built("raft-server"));
    command.current_dir(cluster.path("")).stdin(Stdio::null()).stdout(Stdio::piped());
    command.spawn().unwrap()
}

/// Drags the slider from the end to the start, and collects every value of `attribute` on the
/// matching elements.
fn seen_while_rewinding(
    browser: &mut Browser,
    tab: &Tab,
    elements: &str,
    attribute: &str,
) -> BTreeSet<String> {
    let expression = format!(
        "(slider => {{
            const seen = new Set();
            for (let at = Number(slider.max); at >= Number(slider.min); at -= 100000) {{
                slider.value = at;
                slider.dispatchEvent(new Event('input'));
                for (const node of document.querySelectorAll('{elements}')) seen.add(node.getAttribute('{attribute}'));
            }}
            return [...seen];
        }})(document.querySelector('.player input'))"
    );
    serde_json::from_value(browser.value(tab, &expression)).unwrap()
}

fn is_vote_response(kind: &str) -> bool {
    ["pre_vote", "pre_vote_refused", "vote", "vote_refused"].contains(&kind)
}

/// The PreVote and RequestVote responses in the diagram, each as type, sender, recipient and term.
fn drawn_votes(browser: &mut Browser, tab: &Tab) -> BTreeSet<String> {
    let mut messages = seen_while_rewinding(browser, tab, ".message", "data-message");
    messages.retain(|message| is_vote_response(message.split(' ').next().unwrap()));
    messages
}

/// The steps reported by the nodes, in chronological order.
fn steps(events_file: &Path) -> Vec<Value> {
    let all = events(events_file);
    let mut steps: Vec<Value> =
        of_kind(&all, "step").iter().map(|event| event["step"].clone()).collect();
    steps.sort_by_key(|step| step["mono_us"].as_u64());
    steps
}

fn votes_in(steps: &[Value]) -> BTreeSet<String> {
    let vote = |step: &Value| {
        let kind = step["kind"].as_str().filter(|kind| is_vote_response(kind))?;
        Some(format!("{kind} {} {} {}", step["node"], step["peer"], step["term"]))
    };
    steps.iter().filter_map(vote).collect()
}

/// Makes the page keep up with the cluster. The `chaos-report` tests cover its normal pace.
fn skip_reading_time(browser: &mut Browser, tab: &Tab) {
    browser.text(tab, ".slow-motion #cost", |text| !text.is_empty());
    browser.value(tab, "void (readingMs = () => 0)");
}

/// Waits until an element contains `part`. Split votes may cause several elections, but the page's
/// clock keeps running.
fn await_text(browser: &mut Browser, tab: &Tab, element: &str, part: &str) {
    let mut seen = String::new();
    let appears = (0..3000).any(|_| {
        seen = browser.text(tab, "main", |now| now != seen);
        browser.text(tab, element, |_| true).contains(part)
    });
    assert!(appears, "{part}: {seen}");
}

#[test]
#[ignore = "long: scripts/check runs it"]
fn lesson_overwrites_an_uncommitted_entry_and_can_be_rewound() {
    let Some(binary) = chromium() else { return };
    let cluster = Cluster::supervised();
    let mut child = chaos_ctl(&cluster, &["up", "--slow"]);
    let page = Page::of(&mut child);
    let mut browser = Browser::start(&binary, &cluster.path("browser"));
    let tab = browser.open(&page.url(), [1280, 800]);
    let await_boxes = |browser: &mut Browser, class: &str, name: &str, count: u64| {
        let boxes = format!("[...document.querySelectorAll('{class} b')]");
        let boxes = format!("{boxes}.filter(box => box.textContent === '{name}').length");
        wait_for(&format!("{count} × {class} {name}"), || browser.value(&tab, &boxes) == count);
    };

    skip_reading_time(&mut browser, &tab);
    await_text(&mut browser, &tab, "#election", "commits the first entry");
    browser.click(&tab, "[data-lesson=leader]");
    await_boxes(&mut browser, ".apart .entry:not(.committed)", "x=1", 1);
    let why = "was cut off, so only 1 of 3 nodes stored it, but a commit needs 2.";
    await_text(&mut browser, &tab, "main", &format!("{why} The client must retry."));
    await_boxes(&mut browser, ".entry", "x=1", 0);

    browser.click(&tab, "#write");
    await_boxes(&mut browser, ".entry.committed", "x=2", 3);
    browser.text(&tab, "main", |text| text.contains("has acknowledged it"));

    let drawn = drawn_votes(&mut browser, &tab);
    assert_eq!(drawn, votes_in(&steps(&cluster.path(".raft/slow-motion/events.jsonl"))));
    assert!(drawn.iter().filter(|message| message.starts_with("vote ")).count() >= 2, "{drawn:?}");
    let shown = browser.text(&tab, "main", |_| true);
    assert!(shown.contains("There is no leader yet") && !shown.contains("x=1"), "{shown}");
    let dropped = seen_while_rewinding(&mut browser, &tab, ".dropped", "data-message");
    assert!(dropped.iter().any(|message| message.starts_with("append ")), "{dropped:?}");

    assert!(browser.console.is_empty(), "{:?}", browser.console);
    signal(&child, Signal::SIGINT);
    finish(child);
}

#[test]
#[ignore = "long: scripts/check runs it"]
fn late_dashboard_replays_the_first_election_and_explains_a_rejected_vote() {
    let Some(binary) = chromium() else { return };
    let cluster = Cluster::supervised();
    let mut child = chaos_ctl(&cluster, &["up", "--slow"]);
    let page = Page::of(&mut child);
    next(&mut page.events(), |line| line["status"]["slow"]["allows_lesson"] == true);
    let mut browser = Browser::start(&binary, &cluster.path("browser"));
    let tab = browser.open(&page.url(), [390, 800]);
    browser.text(&tab, "#lesson", |text| text.contains("recording of the first election"));

    skip_reading_time(&mut browser, &tab);
    browser.click(&tab, "[data-lesson=vote]");
    let reason = "document.querySelector('#raft .reason')?.textContent ?? ''";
    let is_shown = |text: Value| text.as_str().unwrap().ends_with(" has a newer log");
    wait_for("the reason", || is_shown(browser.value(&tab, reason)));
    assert_eq!(browser.value(&tab, "document.documentElement.scrollWidth"), 390);

    assert!(browser.console.is_empty(), "{:?}", browser.console);
    signal(&child, Signal::SIGINT);
    finish(child);
}

/// Opens the report of a run in which a leader was killed.
pub(super) fn expect_votes_replayed(cluster: &Cluster) {
    let Some(binary) = chromium() else { return };
    let mut browser = Browser::start(&binary, &cluster.path("browser"));
    let url = format!("file://{}", cluster.path("run/report.html").display());
    let tab = browser.open(&url, [1280, 800]);
    browser.text(&tab, "#replay tbody", |text| text.contains("commits the first entry"));

    let drawn = drawn_votes(&mut browser, &tab);
    let reported = votes_in(&steps(&cluster.path("run/events.jsonl")));
    assert!(drawn.iter().any(|message| message.starts_with("vote ")), "{drawn:?}");
    assert!(drawn.is_subset(&reported), "{drawn:?} {reported:?}");
    let modes = seen_while_rewinding(&mut browser, &tab, ".node", "class");
    assert!(modes.contains("node is-candidate") && modes.contains("node is-leader"), "{modes:?}");

    browser.value(&tab, "document.querySelector('#replay').scrollIntoView()");
    browser.press(&tab, " ");
    browser.text(&tab, "#replay output", |text| text.ends_with(" ms"));
    assert!(browser.console.is_empty(), "{:?}", browser.console);
}
