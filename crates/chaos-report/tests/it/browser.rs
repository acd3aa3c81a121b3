//! Opens the page in a browser. It must load without an error, send no request, and show everything
//! without JavaScript. The tests need Chromium.

use std::path::Path;
use std::process::Command;

use test_support::{TIME_LIMIT, chromium, chromium_flags, output, text};

use crate::support::{copy, report, results, set_results};

/// The results of opening a page in the browser.
pub(crate) struct BrowserOutput {
    pub(crate) dom: String,
    /// Standard error of the browser, which includes the console messages and errors of the page.
    pub(crate) stderr: String,
    /// The network log of the browser.
    net: String,
}

pub(crate) fn open(browser: &Path, dir: &Path, page: &str) -> BrowserOutput {
    let path = dir.join("opened.html");
    std::fs::write(&path, page).unwrap();
    visit(browser, dir, &format!("file://{}", path.display()))
}

/// Opens an address and waits until the page has loaded completely.
pub(crate) fn visit(browser: &Path, dir: &Path, address: &str) -> BrowserOutput {
    let log = dir.join("net.json");
    let mut command = Command::new(browser);
    command.args(chromium_flags(&dir.join("profile")));
    command.args(["--enable-logging=stderr", "--v=0", "--window-size=1280,1000"]);
    command.arg(format!("--timeout={}", TIME_LIMIT.as_millis()));
    command.arg(format!("--log-net-log={}", log.display()));
    let output = output(command.arg("--dump-dom").arg(address));
    assert!(output.status.success(), "{}", text(&output.stderr));
    let net = text(&std::fs::read(&log).unwrap());
    BrowserOutput { dom: text(&output.stdout), stderr: text(&output.stderr), net }
}

/// The `http` and `ws` addresses that the page requested. The browser's own background requests
/// have no origin, so they do not count.
fn requested_urls(net: &str) -> Vec<&str> {
    let requests = net.lines().filter(|line| {
        line.contains("\"initiator\":\"") && !line.contains("\"initiator\":\"not an origin\"")
    });
    let urls = requests.filter_map(|line| line.split("\"url\":\"").nth(1)?.split('"').next());
    urls.filter(|url| url.starts_with("http") || url.starts_with("ws")).collect()
}

#[test]
#[ignore = "long: scripts/check runs it"]
fn report_opens_in_a_browser() {
    let Some(browser) = chromium() else { return };
    let dir = copy();
    let page = report(dir.path());
    let seen = open(&browser, dir.path(), &page);
    assert!(!seen.stderr.contains("CONSOLE"), "{}", seen.stderr);
    assert!(requested_urls(&seen.net).is_empty(), "{:?}", requested_urls(&seen.net));
    assert!(seen.dom.contains("<html lang=\"en\" class=\"script\">"), "the script has run");

    // A click on a fault in the table zooms to the fault, and Escape shows the whole run again.
    let act = "<script>document.querySelector('.faults tbody tr td').click();\
        document.body.dataset.near = document.querySelector('svg.z').getAttribute('viewBox');\
        dispatchEvent(new KeyboardEvent('keydown', { key: 'Escape' }));\
        document.body.dataset.all = document.querySelector('svg.z').getAttribute('viewBox');</script></body>";
    let seen = open(&browser, dir.path(), &page.replace("</body>", act));
    assert!(!seen.stderr.contains("CONSOLE"), "{}", seen.stderr);
    // The fault lasted from 1 s to 1.5 s.
    assert!(seen.dom.contains("data-near=\"600 0 1300 "), "{:?}", seen.dom.find("data-near"));
    assert!(seen.dom.contains("data-all=\"0 0 3000 "));

    // A link to a fault zooms to it as well. Each link is keyboard-accessible.
    let act = "<script>document.querySelector('#fault-1 a').click();\
        document.body.dataset.near = document.querySelector('svg.z').getAttribute('viewBox');\
        document.body.dataset.focus = document.activeElement.hash + ' ' + location.hash;</script></body>";
    let seen = open(&browser, dir.path(), &page.replace("</body>", act));
    assert!(seen.dom.contains("data-near=\"600 0 1300 "), "{:?}", seen.dom.find("data-near"));
    assert!(seen.dom.contains("data-focus=\"#fault-1 #fault-1\""));

    // Checks the test itself: it must notice a page that sends a request and throws an error.
    let bad = page.replace(
        "</body>",
        "<script>fetch('http://127.0.0.1:9/x'); nothing.at.all;</script></body>",
    );
    let seen = open(&browser, dir.path(), &bad);
    assert!(seen.stderr.contains("CONSOLE"), "the error went undetected:\n{}", seen.stderr);
    assert!(
        seen.stderr.contains("Content Security Policy"),
        "the policy did not block the request:\n{}",
        seen.stderr
    );
    assert!(requested_urls(&seen.net).is_empty(), "the request must not reach the network");
    let loose = bad.replace("http-equiv=\"Content-Security-Policy\"", "name=\"none\"");
    let seen = open(&browser, dir.path(), &loose);
    assert!(
        requested_urls(&seen.net).contains(&"http://127.0.0.1:9/x"),
        "the request went undetected"
    );
}

#[test]
#[ignore = "long: scripts/check runs it"]
fn report_is_complete_without_javascript() {
    let Some(browser) = chromium() else { return };
    let dir = copy();
    let page = report(dir.path());
    let without = page.replace("script-src 'unsafe-inline'", "script-src 'none'");
    let seen = open(&browser, dir.path(), &without);
    assert!(seen.dom.contains("<html lang=\"en\">"), "the script has run");
    for part in [
        "PASS",
        "no acknowledged write lost",
        "id=\"timeline\"",
        "#1 leader process killed",
        "hash n1=n2=n3",
    ] {
        assert!(seen.dom.contains(part), "{part}");
    }
}

/// Opens a fault's permalink directly, as if it had been shared.
#[test]
#[ignore = "long: scripts/check runs it"]
fn fault_link_zooms_to_the_fault() {
    let Some(browser) = chromium() else { return };
    let dir = copy();
    let path = dir.path().join("report.html");
    report(dir.path());
    let seen = visit(&browser, dir.path(), &format!("file://{}#fault-1", path.display()));
    assert!(seen.dom.contains("viewBox=\"600 0 1300 "), "the timeline shows 0.6 s to 1.9 s");
    assert!(!seen.stderr.contains("CONSOLE"), "{}", seen.stderr);
}

/// Loads the page in frames of several widths, because a browser window has a minimum width. An
/// injected script measures the page and logs to the console.
pub(crate) fn widths(browser: &Path, dir: &Path, page: &str) {
    let measure = "<script>const all = document.documentElement;\
        console.log('width', innerWidth, all.scrollWidth <= innerWidth ? 'fits' : 'scrolls sideways');</script></body>";
    std::fs::write(dir.join("measured.html"), page.replace("</body>", measure)).unwrap();
    let widths = [1400, 800, 390];
    let frame =
        |width| format!("<iframe src=\"measured.html\" width=\"{width}\" height=\"900\"></iframe>");
    let frames = widths.map(frame).concat();
    let frames = format!("<!DOCTYPE html><style>iframe{{border:0}}</style>{frames}");
    let seen = open(browser, dir, &frames);
    for width in widths {
        let fits = format!("width {width} fits");
        assert!(seen.stderr.contains(&fits), "{fits}: {}", seen.stderr);
    }
}

#[test]
#[ignore = "long: scripts/check runs it"]
fn no_page_scrolls_sideways() {
    let Some(browser) = chromium() else { return };
    let dir = copy();
    widths(&browser, dir.path(), &report(dir.path()));
}

/// The table of faults has the most columns.
#[test]
#[ignore = "long: scripts/check runs it"]
fn all_columns_fit_a_wide_window() {
    let Some(browser) = chromium() else { return };
    let dir = copy();
    let mut results = results(dir.path());
    let fault = &mut results["faults"][1];
    fault["leader_before"] = serde_json::Value::Null;
    fault["same_outage_as"] = 0.into();
    fault["overtaken"] = true.into();
    fault["election"] = "leadership transfer".into();
    results["faults"][3]["outcome"] = "indeterminate".into();
    set_results(dir.path(), &results);
    let measure = "<script>const table = document.querySelector('.faults');\
        console.log('columns', table.offsetWidth <= table.parentElement.clientWidth ? 'fit' : 'are cut off');</script></body>";
    let page = report(dir.path()).replace("</body>", measure);
    let seen = open(&browser, dir.path(), &page);
    assert!(seen.stderr.contains("columns fit"), "{}", seen.stderr);
}
