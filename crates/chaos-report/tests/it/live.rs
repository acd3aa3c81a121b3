//! How the dashboard reacts to its event stream, with a mocked server. Needs Chromium.

use serde_json::{Value, json};
use tempfile::TempDir;

use crate::devtools::{Browser, Tab};
use crate::player::open;

struct Dashboard {
    browser: Browser,
    tab: Tab,
    _dir: TempDir,
}

impl Dashboard {
    fn open() -> Option<Self> {
        let dir = tempfile::tempdir().unwrap();
        let (browser, tab) = open(dir.path(), &chaos_report::dashboard_page("token"))?;
        Some(Self { browser, tab, _dir: dir })
    }

    fn value(&mut self, expression: &str) -> Value {
        self.browser.value(&self.tab, expression)
    }

    fn send(&mut self, line: &Value) {
        self.value(&format!("feed.onmessage({{ data: JSON.stringify({line}) }})"));
    }

    fn await_text(&mut self, element: &str, part: &str) {
        self.browser.text(&self.tab, element, |text| text.contains(part));
    }
}

/// The status of a healthy cluster, in which n1 has these actions.
fn status(acts: &[&str], headline: &str) -> Value {
    let status = json!({
        "name": "demo", "cluster": {"tone": "good", "text": headline},
        "fault": {"tone": "neutral", "text": headline}, "acts": ["kill leader"], "own_load": null,
        "nodes": [{"node": 1, "text": "leader", "acts": acts}],
    });
    json!({"mono_us": 1_000_000, "status": status})
}

fn slow_status(at_s: u64, news: &str, lesson: Option<&str>) -> Value {
    let mut line = status(&[], "");
    line["mono_us"] = (at_s * 1_000_000).into();
    line["status"]["slow"] = json!({
        "news": news, "lesson": lesson, "allows_lesson": lesson.is_none(), "writes": [],
        "nodes": [{"node": 1, "mode": "leader", "is_apart": lesson.is_some(), "entries": []}],
    });
    line
}

#[test]
#[ignore = "long: scripts/check runs it"]
fn silent_supervisor_is_disconnected_until_it_responds() {
    let Some(mut page) = Dashboard::open() else { return };
    page.send(&status(&["kill"], "n1 leads"));
    page.await_text("header.fail #verdict", "DISCONNECTED");
    assert_eq!(page.value("document.querySelector('[data-do][aria-disabled=false]')"), Value::Null);
    page.send(&status(&["kill"], "n1 leads"));
    page.await_text("header.pass #verdict", "LIVE");
}

#[test]
#[ignore = "long: scripts/check runs it"]
fn focus_never_moves_to_an_unrelated_fault() {
    let Some(mut page) = Dashboard::open() else { return };
    page.send(&status(&["kill", "pause", "partition"], ""));
    page.value("document.querySelector('#nodes [data-do=partition]').focus()");
    let table: [(&[&str], Value); 3] = [
        (&["kill", "pause", "heal"], json!("heal")),
        (&["start"], Value::Null),
        (&["kill", "pause", "heal"], Value::Null),
    ];
    for (acts, focused) in table {
        page.send(&status(acts, ""));
        assert_eq!(page.value("document.activeElement.dataset.do"), focused, "{acts:?}");
    }
}

#[test]
#[ignore = "long: scripts/check runs it"]
fn buttons_stay_in_place_when_a_headline_wraps() {
    let Some(mut page) = Dashboard::open() else { return };
    let tops = "[...document.querySelectorAll('[data-do]')].map(button => button.getBoundingClientRect().top)";
    page.send(&status(&["kill"], "short"));
    page.await_text("#errors + span", "failed / unknown in ");
    let before = page.value(tops);
    page.send(&status(&["kill"], &"a long headline ".repeat(20)));
    assert_eq!(page.value(tops), before);
}

#[test]
#[ignore = "long: scripts/check runs it"]
fn power_loss_has_its_lane_and_unsafe_is_a_failure() {
    let Some(mut page) = Dashboard::open() else { return };
    page.send(&json!({"mono_ns": 1e9, "kind": "kill", "node": 1, "power_loss": true}));
    page.await_text("#history", "power loss");
    page.send(&json!({"mono_ns": 2e9, "kind": "verdict", "verdict": "UNSAFE", "why": ""}));
    page.await_text("header.fail #verdict", "UNSAFE");
}

#[test]
#[ignore = "long: scripts/check runs it"]
fn slow_motion_opens_live_after_a_lesson_and_offers_none_during_one() {
    let Some(mut page) = Dashboard::open() else { return };
    page.send(&slow_status(1, "First.", None));
    page.send(&slow_status(30, "Second.", Some("1 of 3")));
    page.send(&slow_status(60, "Latest.", None));
    page.send(&json!({"mono_us": 90_000_000, "is_present": true}));
    assert_eq!(page.value("document.querySelector('#cost').textContent"), "Latest.");

    for _ in 0..2 {
        page.browser.press(&page.tab, "ArrowLeft");
    }
    page.await_text("#lesson", "1 of 3");
    page.send(&slow_status(91, "Latest.", None));
    assert_eq!(page.value("document.querySelector('[data-lesson]').ariaDisabled"), "true");
}
