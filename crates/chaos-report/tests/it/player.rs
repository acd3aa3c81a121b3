//! Stepping, pausing and pacing in the report's replay and in slow motion. Needs Chromium.

use std::path::Path;

use serde_json::json;
use test_support::chromium;

use crate::devtools::{Browser, Tab};
use crate::elections::KILL_US;
use crate::support::{copy, report};

/// Replaces the server and the clock of a page. `pass` advances the clock.
const MOCKS: &str = "<head><script>
    let clockMs = 0, onTick = null, feed = null, requests = 0;
    performance.now = () => clockMs;
    setInterval = callback => { onTick = callback; };
    clearInterval = () => { onTick = null; };
    EventSource = function () { feed = this; };
    fetch = () => new Promise(() => requests++);
    function pass(ms) { clockMs += ms; onTick?.(); }
</script>";

/// Sends three headlines within 0.4 s, and measures for how many milliseconds each one is shown.
const PLAY_HEADLINES: &str = "
    const headlines = ['Start.', 'Short.', 'A longer sentence. '.repeat(6), 'End.'];
    const shownMs = headlines.map(() => 0);
    for (let tick = 0; tick < 150; tick++) {
        const news = headlines[Math.min(Math.max(tick - 20, 0), 3)];
        const slow = { news, can_write: true, nodes: [], writes: [] };
        const status = { cluster: { tone: 'good' }, nodes: [], acts: [], own_load: null, slow };
        feed.onmessage({ data: JSON.stringify({ mono_us: 1e6 + clockMs * 1e3, status }) });
        pass(200);
        shownMs[headlines.indexOf(document.querySelector('#cost').textContent)] += 200;
    }
    shownMs";

pub(crate) fn open(dir: &Path, page: &str) -> Option<(Browser, Tab)> {
    let mut browser = Browser::start(&chromium()?, &dir.join("profile"));
    let path = dir.join("mocked.html");
    std::fs::write(&path, page.replace("<head>", MOCKS)).unwrap();
    let tab = browser.open(&format!("file://{}", path.display()), [1280, 800]);
    Some((browser, tab))
}

fn expect_space_to_toggle_playback(browser: &mut Browser, tab: &Tab) {
    let scroll_position = browser.value(tab, "scrollY");
    for label in ["pause", "play"] {
        browser.press(tab, " ");
        assert_eq!(browser.text(tab, ".player button", |_| true), label);
    }
    assert_eq!(browser.value(tab, "scrollY"), scroll_position);
}

#[test]
#[ignore = "long: scripts/check runs it"]
fn keys_and_buttons_step_through_the_replay() {
    let dir = copy();
    let path = dir.path().join("events.jsonl");
    let mut events = std::fs::read_to_string(&path).unwrap();
    for (after_us, kind) in [(9_000, "leader"), (12_000, "first_commit")] {
        let step = json!({"mono_us": KILL_US + after_us, "node": 2, "kind": kind, "term": 2});
        events += &json!({"mono_ns": KILL_US * 1000, "kind": "step", "step": step}).to_string();
        events.push('\n');
    }
    std::fs::write(path, events).unwrap();
    let vote = json!({"mono_us": KILL_US + 500, "node": 3, "from": 3, "to": 2, "kind": "vote"});
    std::fs::write(dir.path().join("messages.jsonl"), format!("{vote}\n")).unwrap();
    let Some((mut browser, tab)) = open(dir.path(), &report(dir.path())) else { return };

    browser.value(&tab, "scrollTo(0, document.body.scrollHeight)");
    browser.press(&tab, "ArrowRight");
    assert_eq!(browser.text(&tab, "output", |_| true), "before", "the replay is off screen");
    browser.value(&tab, "document.querySelector('#replay input').focus()");
    let steps = [("ArrowRight", "+0 µs"), ("ArrowRight", "+9.00 ms"), ("ArrowLeft", "+0 µs")];
    for (key, time) in steps {
        browser.press(&tab, key);
        assert_eq!(browser.text(&tab, ".present td", |_| true), time);
    }
    browser.click(&tab, "[aria-label='next event']");
    assert_eq!(browser.text(&tab, ".present td", |_| true), "+9.00 ms");
    expect_space_to_toggle_playback(&mut browser, &tab);
    assert!(browser.console.is_empty(), "{:?}", browser.console);
}

#[test]
#[ignore = "long: scripts/check runs it"]
fn the_slow_motion_waits_for_its_reader() {
    let dir = tempfile::tempdir().unwrap();
    let page = chaos_report::dashboard_page("token");
    let Some((mut browser, tab)) = open(dir.path(), &page) else { return };

    let shown_ms: [u64; 4] = serde_json::from_value(browser.value(&tab, PLAY_HEADLINES)).unwrap();
    assert!(shown_ms[1] >= 2_000 && shown_ms[2] >= 6_000, "{shown_ms:?}");
    assert_eq!(browser.text(&tab, "output", |_| true), "live", "the playback has caught up");

    for (key, start) in [("ArrowLeft", "End"), ("ArrowLeft", "A longer"), ("ArrowRight", "End")] {
        browser.press(&tab, key);
        browser.value(&tab, "pass(60000)");
        let headline = browser.text(&tab, "#cost", |_| true);
        assert!(headline.starts_with(start), "{headline}");
    }
    expect_space_to_toggle_playback(&mut browser, &tab);

    // While its request is pending, a button keeps the focus but sends nothing.
    browser.value(&tab, "document.querySelector('#write').focus()");
    browser.press(&tab, "Enter");
    browser.press(&tab, "Enter");
    let state = "[document.querySelector(':focus:enabled')?.id, requests]";
    assert_eq!(browser.value(&tab, state), json!(["write", 1]));
    assert!(browser.console.is_empty(), "{:?}", browser.console);
}
