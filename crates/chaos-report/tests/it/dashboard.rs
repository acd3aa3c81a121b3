//! Serves the dashboard as `chaos-ctl` does. It must draw the events that it receives, and its
//! buttons must send the right commands. Skipped without Chromium.

use std::io::{BufRead as _, BufReader, Read as _, Write as _};
use std::net::{TcpListener, TcpStream};
use std::sync::OnceLock;
use std::thread::{self, ScopedJoinHandle};

use chaos_report::dashboard_page;
use test_support::{TIME_LIMIT, chromium, wait_for};

use crate::browser::{BrowserOutput, open, visit};

#[test]
fn a_token_is_not_markup() {
    let page = dashboard_page("\"><script>alert(1)</script>");
    assert_eq!(page.matches("<script").count(), 1);
    assert!(page.contains("data-token=\"&quot;&gt;&lt;script&gt;alert(1)&lt;/script&gt;\""));
    assert!(page.contains("connect-src 'self'") && !page.contains("http:"));
}

/// The events for the page: a leader, a fault with its cost, and one second of load.
const LINES: [&str; 7] = [
    r#"{"mono_ns":9000000000,"kind":"begin","cluster":"<b>three","nodes":3,"words":"it begins"}"#,
    r#"{"mono_us":9100000,"node":1,"state":"up","role":"leader","term":3,"commit":7,"applied":7}"#,
    r#"{"mono_us":9100000,"node":2,"state":"paused","role":"","term":0,"commit":0,"applied":0}"#,
    r#"{"mono_us":10000000,"length_us":1000000,"ok":1234,"failed":1,"unknown":2,"p50_us":900,"p99_us":4200,"max_us":90000}"#,
    r#"{"mono_ns":10100000000,"kind":"pause","node":2,"role":"follower","words":"n2 <i>paused"}"#,
    r#"{"mono_us":10200000,"status":{"cluster":{"tone":"good","text":"n1 leads (term 3)"},"fault":{"tone":"neutral","text":"n2 paused; writes did not stop"},"nodes":[{"node":1,"text":"leader","acts":["kill","pause"]},{"node":2,"text":"paused","acts":["resume"]}],"acts":["kill leader"],"own_load":false,"name":"<b>three"}}"#,
    "not JSON",
];

/// A script in the page. It presses a button as soon as the page has drawn the first leader.
const PRESS: &str = "<script>const look = setInterval(function () {\
    if (!document.querySelector('#live .leader') || !document.querySelector('#nodes button')) return;\
    clearInterval(look); document.querySelector('#nodes button').click(); }, 20);</script>\
    <img src=\"/late\" alt=\"\"></body>";

/// State shared by the server threads.
struct Server {
    page: String,
    /// The body of the command that the page has sent.
    pressed: OnceLock<String>,
}

impl Server {
    /// Serves until the browser's thread has returned or panicked.
    fn run(&self, listener: &TcpListener, browser: &ScopedJoinHandle<'_, BrowserOutput>) {
        listener.set_nonblocking(true).unwrap();
        thread::scope(|scope| {
            wait_for("the browser to exit", || {
                while let Ok((stream, _)) = listener.accept() {
                    scope.spawn(move || self.respond(stream));
                }
                browser.is_finished()
            });
        });
    }

    /// Handles one request. `/late` blocks until the page has sent its command, because the browser
    /// exits as soon as the page has finished loading.
    fn respond(&self, mut stream: TcpStream) {
        stream.set_read_timeout(Some(TIME_LIMIT)).unwrap();
        let Some((path, body)) = request(&stream) else { return };
        let (kind, reply) = match path.as_str() {
            "POST /do?token=a%26b" => {
                self.pressed.set(body).unwrap();
                ("text/plain", "done".to_owned())
            }
            "GET /events?token=a%26b" => {
                let lines = LINES.map(|line| format!("data: {line}\n\n"));
                ("text/event-stream", lines.concat())
            }
            "GET /late" => {
                wait_for("the page's command", || self.pressed.get());
                ("text/plain", String::new())
            }
            "GET /" => ("text/html", self.page.clone()),
            _ => ("text/plain", String::new()),
        };
        let head = format!("HTTP/1.1 200 OK\r\nContent-Type: {kind}\r\nConnection: close\r\n\r\n");
        // The browser may already have closed the connection.
        drop(stream.write_all(format!("{head}{reply}").as_bytes()));
        if kind == "text/event-stream" {
            // The page disables its buttons when the stream ends. This read ends with the browser.
            drop(stream.read(&mut [0]));
        }
    }
}

/// Reads a request and its body. Returns `None` if the browser opened the connection without a
/// request.
fn request(stream: &TcpStream) -> Option<(String, String)> {
    let mut reader = BufReader::new(stream);
    let mut lines = Vec::new();
    let mut line = String::new();
    while reader.read_line(&mut line).ok()? > 0 && !line.trim().is_empty() {
        lines.push(std::mem::take(&mut line).to_ascii_lowercase());
    }
    let length = lines.iter().find_map(|line| line.strip_prefix("content-length:"));
    let mut body = vec![0; length.map_or(0, |value| value.trim().parse().unwrap())];
    reader.read_exact(&mut body).ok()?;
    let mut words = lines.first()?.split(' ');
    let verb = words.next()?.to_ascii_uppercase();
    let path = words.next()?.to_owned();
    Some((format!("{verb} {path}"), String::from_utf8(body).unwrap()))
}

#[test]
#[ignore = "long: scripts/check runs it"]
fn page_draws_its_feed_and_sends_commands() {
    let Some(browser) = chromium() else { return };
    let page = dashboard_page("a&b").replace("</body>", PRESS);
    let page = page.replace("img-src data:", "img-src data: 'self'");
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let address = listener.local_addr().unwrap();
    let server = Server { page, pressed: OnceLock::new() };
    let dir = tempfile::tempdir().unwrap();
    let seen = thread::scope(|scope| {
        let browser = scope.spawn(|| visit(&browser, dir.path(), &format!("http://{address}/")));
        server.run(&listener, &browser);
        browser.join().unwrap()
    });
    assert_eq!(
        server.pressed.get().expect("a button was pressed"),
        "{\"do\":\"kill\",\"target\":\"n1\"}"
    );
    assert!(!seen.stderr.contains("CONSOLE"), "{}", seen.stderr);
    for part in [
        "L t3",
        "n1 leader in term 3",
        "url(#c-paused)",
        "n2 &lt;i&gt;paused",
        ">1234</b>",
        "1 failed, 2 unknown",
        "&lt;b&gt;three",
        "n1 leads (term 3)",
        "n2 paused; writes did not stop",
        "data-do=\"resume\" data-target=\"n2\"",
        "start workload",
        "<strong id=\"verdict\">LIVE</strong>",
    ] {
        assert!(seen.dom.contains(part), "{part} is missing in {}", seen.dom);
    }
}

#[test]
fn node_buttons_are_above_the_chart() {
    let page = dashboard_page("a");
    let place = |part| page.find(part).unwrap();
    assert!(place("id=\"nodes\"") < place("id=\"live\""));
}

/// Draws a chart with an old sample on a narrow screen and then on a wide one.
const RESIZE: &str = "<script>const box = document.createElement('div');\
    box.innerHTML = '<svg class=\"chart\"></svg>'; document.body.append(box);\
    const svg = box.firstChild, chart = liveChart(svg), seen = [];\
    chart.tick(1e6); chart.sample({ mono_us: 2e6, length_us: 1e6, ok: 1, failed: 7, unknown: 0 });\
    chart.event({ mono_ns: 9e10, kind: 'fault', fault: 'partition', number: 1 }); chart.tick(1e8);\
    for (const width of [350, 1000]) { box.style.width = width + 'px'; chart.draw();\
    const isCut = Array.from(svg.querySelectorAll('text')).some((text) => text.getBBox().x < 0);\
    seen.push(svg.textContent.includes('7 failed') + (isCut ? ' cut' : ' whole')); }\
    document.title = 'seen: ' + seen;</script></body>";

#[test]
#[ignore = "long: scripts/check runs it"]
fn a_wider_screen_shows_more_time_and_no_label_is_cut() {
    let Some(browser) = chromium() else { return };
    let dir = tempfile::tempdir().unwrap();
    let page = dashboard_page("a").replace("</body>", RESIZE);
    let seen = open(&browser, dir.path(), &page);
    assert!(seen.dom.contains("<title>seen: false whole,true whole</title>"), "{}", seen.stderr);
}
