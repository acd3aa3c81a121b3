//! The dashboard of a real cluster must enforce access control, show events and execute commands.
//! An open dashboard must never block shutdown.

use std::io::{BufRead as _, BufReader, Read as _, Write as _};
use std::net::{SocketAddr, TcpStream};
use std::process::{Child, Command, Stdio};
use std::time::Instant;

use nix::sys::signal::Signal;
use raft_console::numbers::HumanMicros;
use serde_json::Value;
use test_support::{
    Cluster, Permit, TIME_LIMIT, built, chromium, finish, installed, signal, text, wait_for,
};

use super::browser::Browser;
use super::support::{CHAOS_CTL, chaos_ctl_in, events, of_kind, paced};

/// The address of a dashboard, and its token.
pub(super) struct Page {
    address: SocketAddr,
    token: String,
}

impl Page {
    /// Reads the address from the process's output. A background thread prints any failures in the
    /// remaining output.
    pub(super) fn of(child: &mut Child) -> Self {
        let mut lines = BufReader::new(child.stdout.take().unwrap()).lines();
        let url = lines
            .find_map(|line| Some(line.unwrap().strip_prefix("dashboard  http://")?.to_owned()));
        let Some(url) = url else {
            panic!("no address: {:?}", child.stderr.take().map(std::io::read_to_string));
        };
        let bad = |line: &str| {
            ["INCONCLUSIVE", "FAIL", "HARNESS"].iter().any(|verdict| line.contains(verdict))
        };
        std::thread::spawn(move || {
            for line in lines.map_while(Result::ok).filter(|line| bad(line)) {
                eprintln!("run output: {line}");
            }
        });
        let (address, token) = url.split_once("/?token=").unwrap();
        Self { address: address.parse().unwrap(), token: token.to_owned() }
    }

    fn send(&self, head: &str, host: &str, body: &str) -> TcpStream {
        let mut stream = TcpStream::connect(self.address).unwrap();
        stream.set_read_timeout(Some(TIME_LIMIT)).unwrap();
        let length = body.len();
        write!(stream, "{head}\r\nHost: {host}\r\nContent-Length: {length}\r\n\r\n{body}").unwrap();
        stream
    }

    /// The status code and the whole response.
    fn request(&self, head: &str, host: &str, body: &str) -> (u16, String) {
        let mut response = String::new();
        self.send(head, host, body).read_to_string(&mut response).unwrap();
        (response.split(' ').nth(1).unwrap().parse().unwrap(), response)
    }

    fn get(&self, path: &str) -> (u16, String) {
        self.request(&format!("GET {path} HTTP/1.1"), &self.address.to_string(), "")
    }

    fn command(&self, act: &str, target: &str, more: &str) -> (u16, String) {
        let body = format!("{{\"do\":\"{act}\",\"target\":\"{target}\"}}");
        self.post("/do", more, &body)
    }

    fn post(&self, path: &str, more: &str, body: &str) -> (u16, String) {
        let path = format!("POST {path}?token={} HTTP/1.1", self.token);
        let head = format!("{path}\r\nContent-Type: application/json{more}");
        self.request(&head, &self.address.to_string(), body)
    }

    pub(super) fn url(&self) -> String {
        format!("http://{}/?token={}", self.address, self.token)
    }

    pub(super) fn events(&self) -> BufReader<TcpStream> {
        let head = format!("GET /events?token={} HTTP/1.1", self.token);
        BufReader::new(self.send(&head, &self.address.to_string(), ""))
    }
}

/// The next event that matches the predicate.
pub(super) fn next(feed: &mut BufReader<TcpStream>, is: impl Fn(&Value) -> bool) -> Value {
    let mut line = String::new();
    let start = Instant::now();
    loop {
        // The stream is never idle, so its read timeout is not enough.
        assert!(start.elapsed() < 2 * TIME_LIMIT, "timed out waiting for an event");
        line.clear();
        assert_ne!(feed.read_line(&mut line).unwrap(), 0, "the stream closed early");
        let data = line.strip_prefix("data: ").map(|data| serde_json::from_str(data).unwrap());
        if let Some(found) = data.filter(|event| is(event)) {
            return found;
        }
    }
}

#[test]
fn dashboard_checks_access_shows_events_and_executes_commands() {
    let cluster = Cluster::supervised();
    let server = built("raft-server");
    let args = ["up", "--dashboard", "--bin", server.to_str().unwrap()];
    let mut child = cluster.chaos_ctl(&args).spawn().unwrap();
    let page = Page::of(&mut child);

    let host = page.address.to_string();
    let own = format!("/?token={}", page.token);
    let (status, whole) = page.get(&own);
    assert_eq!(status, 200, "{whole}");
    assert!(whole.contains("content-security-policy: frame-ancestors 'none'"), "{whole}");
    assert!(whole.contains("<title>Cluster dashboard</title>"), "{whole}");
    let by_name = format!("localhost:{}", page.address.port());
    assert_eq!(page.request(&format!("GET {own} HTTP/1.1"), &by_name, "").0, 200);
    for path in ["/", "/?token=", "/?token=0", "/events", "/events?token=00", "/other"] {
        assert_eq!(page.get(path).0, 403, "{path}");
    }
    let through_tunnel = page.request(&format!("GET {own} HTTP/1.1"), "localhost:8080", "");
    assert_eq!(through_tunnel.0, 200);
    for other in ["evil.example", "localhost.evil.example:8080"] {
        let (status, why) = page.request(&format!("GET {own} HTTP/1.1"), other, "");
        assert_eq!(status, 403, "{other}: {why}");
    }
    assert_eq!(page.get(&format!("/other?token={}", page.token)).0, 404);
    assert_eq!(page.get(&format!("/do?token={}", page.token)).0, 405);

    let mut feed = page.events();
    next(&mut feed, |event| event["kind"] == "ready");
    let leads = next(&mut feed, |event| event["state"] == "up" && event["role"] == "leader");
    assert!(leads["term"].as_u64() > Some(0), "{leads}");
    let evil = "\r\nOrigin: http://evil.example";
    assert_eq!(page.command("pause", "n2", evil).0, 403);
    assert_eq!(page.command("dance", "n2", "").0, 400);
    let kill = "{\"do\":\"kill\",\"target\":\"n1\"}";
    let json = "HTTP/1.1\r\nContent-Type: application/json";
    for path in ["/do", "/do?token=", "/do?token=0"] {
        assert_eq!(page.request(&format!("POST {path} {json}"), &host, kill).0, 403, "{path}");
    }
    let known = format!("/do?token={}", page.token);
    assert_eq!(page.request(&format!("POST {known} {json}"), "evil.example", kill).0, 403);
    assert_eq!(page.request(&format!("GET {known} {json}"), &host, kill).0, 405);
    let plain = format!("POST {known} HTTP/1.1");
    assert_eq!(page.request(&plain, &host, kill).0, 415);
    let (status, why) = page.command("partition", "leader", "");
    assert!(status == 409 && why.contains("add --lab"), "{why}");

    let (status, done) = page.command("pause", "n2", &format!("\r\nOrigin: http://{host}"));
    assert!(status == 200 && done.contains("seen stopped"), "{done}");
    assert_eq!(next(&mut feed, |event| event["kind"] == "pause")["node"], 2);
    next(&mut feed, |event| event["node"] == 2 && event["state"] == "paused");
    assert_eq!(page.command("heal", "n2", "").0, 200);
    assert_eq!(next(&mut feed, |event| event["kind"] == "resume")["node"], 2);
    assert_eq!(page.command("kill", "n3", "").0, 200);
    assert_eq!(next(&mut feed, |event| event["kind"] == "kill")["node"], 3);
    next(&mut feed, |event| event["node"] == 3 && event["state"] == "down");
    // A new subscriber also receives past events. The number of subscribers is limited.
    let mut open: Vec<_> = (0..3).map(|_| page.events()).collect();
    for stream in &mut open {
        next(stream, |event| event["kind"] == "kill");
    }
    assert_eq!(page.get(&format!("/events?token={}", page.token)).0, 503, "subscriber limit");
    signal(&child, Signal::SIGINT);
    let output = finish(child);
    assert!(output.status.code().is_some(), "killed by a signal: {output:?}");
    next(&mut feed, |event| event["kind"] == "stopped");
    let seen = events(&cluster.path(".raft/test/events.jsonl"));
    let commands: Vec<&Value> =
        of_kind(&seen, "order").iter().map(|event| &event["what"]).collect();
    assert_eq!(commands, ["partition leader", "pause n2", "resume n2", "kill n3"]);
    let kept = std::fs::read_to_string(cluster.path(".raft/test/events.jsonl")).unwrap();
    assert!(!kept.contains(&page.token), "the token leaked into the event log");
}

/// A workload that is killed, or that outlives the nodes, leaves its keys in the user's store.
#[test]
#[ignore = "long: scripts/check runs it"]
fn the_workload_removes_its_keys_before_the_cluster_stops() {
    let _permit = Permit::load();
    let cluster = Cluster::supervised();
    let server = built("raft-server");
    let args = ["up", "--dashboard", "--bin", server.to_str().unwrap()];
    let mut child = chaos_ctl_in(&cluster.dir, &args).spawn().unwrap();
    let page = Page::of(&mut child);
    next(&mut page.events(), |event| event["kind"] == "ready");
    assert_eq!(page.post("/load/start", "", "").0, 200);
    let client = built("raft-client");
    let keys = || {
        let mut count = Command::new(&client);
        count.args(["range", "--count"]).current_dir(&cluster.dir);
        text(&test_support::output(&mut count).stdout).trim().parse::<u64>().ok()
    };
    wait_for("the first key", || keys() > Some(0));
    signal(&child, Signal::SIGINT);
    finish(child);

    let child = chaos_ctl_in(&cluster.dir, &args).spawn().unwrap();
    assert_eq!(wait_for("the cluster to restart", keys), 0);
    signal(&child, Signal::SIGINT);
    finish(child);
}

/// A leader kill under load, as a user sees it on a wide screen and on a phone.
#[test]
#[ignore = "long: scripts/check runs it"]
fn dashboard_shows_the_cost_of_a_fault() {
    let Some(binary) = chromium() else { return };
    let _permit = Permit::load();
    let cluster = Cluster::supervised();
    built("raft-client");
    let server = built("raft-server");
    let args = ["up", "--dashboard", "--bin", server.to_str().unwrap()];
    let mut child = cluster.chaos_ctl(&args).spawn().unwrap();
    let page = Page::of(&mut child);
    let url = page.url();
    let mut browser = Browser::start(&binary, &cluster.path("browser"));
    // On a laptop screen that is 768 pixels high, the viewport is about 650.
    let tabs = [[1366, 650], [390, 900]].map(|size| browser.open(&url, size));
    let [wide, narrow] = &tabs;

    browser.text(wide, "button", |first| first == "start workload");
    browser.click(wide, "#load");
    browser.text(narrow, "#rate", |text| text.parse::<u64>().is_ok_and(|rate| rate > 0));
    browser.text(wide, "#load", |text| text == "stop workload");
    browser.text(narrow, "#state", |text| text.contains(" leads (term "));
    browser.click(narrow, "[data-do=kill][data-target=leader]");
    let is_complete =
        |text: &str| text.contains(" killed; writes stopped for ") && text.ends_with(" leads");
    let cost = browser.text(wide, "#cost", is_complete);
    let killed = cost.split(' ').next().unwrap();
    browser.text(narrow, "#cost", is_complete);
    let leader = browser.text(wide, "#state b", |text| text.contains(" leads (term "));
    assert!(!leader.starts_with(killed), "{cost}, but {leader}");
    browser.text(wide, "#state.degraded b", |text| text.ends_with("; 2 of 3 nodes up"));
    browser.text(wide, "header.degraded #verdict", |text| text == "DEGRADED");
    wait_for("the chart to fit in the viewport", || {
        let fits = "document.querySelector('#live .fault') && \
            document.querySelector('#live').getBoundingClientRect().bottom <= innerHeight";
        browser.value(wide, fits) == true
    });

    // Both tabs report the loss of quorum. A node that is down can only be started.
    browser.click(wide, "[data-do=kill][data-target=leader]");
    for tab in &tabs {
        browser.text(tab, "#state b", |text| text.ends_with(": 1 of 3 nodes up, 2 needed"));
        browser.text(tab, "#cost", |text| {
            text.contains(" killed; writes have been stopped for ") && text.ends_with("; no quorum")
        });
        browser.text(tab, "#verdict", |text| text == "NO LEADER");
        let kill = browser.value(tab, "document.querySelector('[data-do=kill]').ariaDisabled");
        assert_eq!(kill, "true", "there is no leader to kill");
    }
    browser.click(narrow, &format!("[data-do=start][data-target={killed}]"));
    browser.text(wide, "#cost", |text| text.contains("; writes stopped for "));
    browser.click(wide, "[data-do=heal][data-target=all]");
    browser.text(narrow, "#nodes", |text| !text.contains("down") && text.contains("leader"));
    browser.text(wide, "header.pass #verdict", |text| text == "LIVE");
    browser.click(narrow, "#load");
    browser.text(wide, "#load", |text| text == "start workload");
    for tab in &tabs {
        let overflow = "document.documentElement.scrollWidth - innerWidth";
        assert!(browser.value(tab, overflow).as_i64() <= Some(0), "the page scrolls sideways");
    }

    signal(&child, Signal::SIGINT);
    assert!(finish(child).status.code().is_some());
    for tab in &tabs {
        browser.text(tab, "#verdict", |text| text == "STOPPED");
    }
    assert!(browser.console.is_empty(), "{:#?}", browser.console);
    assert!(!cluster.path(".raft/test/load.sock").exists());
}

#[test]
#[ignore = "long: scripts/check runs it"]
fn dashboard_without_its_supervisor_is_disconnected() {
    let Some(binary) = chromium() else { return };
    let cluster = Cluster::supervised();
    let server = built("raft-server");
    let up = |dashboard: &str| {
        let args = ["up", "--lab", dashboard, "--bin", server.to_str().unwrap()];
        cluster.chaos_ctl(&args).spawn().unwrap()
    };
    let mut child = up("--dashboard");
    let page = Page::of(&mut child);
    let mut browser = Browser::start(&binary, &cluster.path("browser"));
    let tabs = [(); 4].map(|()| browser.open(&page.url(), [1280, 800]));
    for tab in &tabs {
        browser.text(tab, "header.pass h1", |text| text == "LIVE test");
    }
    let rejected = browser.open(&page.url(), [1280, 800]);
    browser.text(&rejected, "header.fail #why", |text| text.contains("too many dashboards"));

    let [tab, ..] = &tabs;
    browser.click(tab, "[data-do=power_loss]");
    browser.text(tab, "#cost", |text| text.contains(" lost power"));
    browser.click(tab, "[data-do=heal][data-target=all]");
    browser.text(tab, "header.pass #verdict", |text| text == "LIVE");

    signal(&child, Signal::SIGKILL);
    child.wait().unwrap();
    browser.text(tab, "header.fail #verdict", |text| text == "DISCONNECTED");
    browser.text(tab, "#state b", |text| text == "unknown");
    let enabled = "document.querySelectorAll('main button[aria-disabled=false]').length";
    assert_eq!(browser.value(tab, enabled), 0);

    // The nodes die with their supervisor, but hold their ports and locks until they have exited.
    let has_exited = |id| TcpStream::connect(cluster.http_address(id)).is_err();
    wait_for("the nodes to exit", || cluster.ids().all(has_exited));
    let mut child = up(&format!("--dashboard={}", page.address));
    Page::of(&mut child);
    browser.text(tab, "header.fail #why", |text| text.starts_with("Another run now uses"));
    signal(&child, Signal::SIGINT);
    finish(child);
}

#[test]
fn dashboard_needs_an_address_and_a_terminal() {
    let cluster = Cluster::supervised();
    let output = cluster.run_chaos_ctl(&["up", "--dashboard=x"]);
    assert_eq!(output.status.code(), Some(2), "{output:?}");
    assert!(text(&output.stderr).contains("expected a port such as 8080"), "{output:?}");
    let output = cluster.run_chaos_ctl(&["up", "--detach", "--dashboard"]);
    assert_eq!(output.status.code(), Some(2), "{output:?}");
}

/// Starts a short scenario with a dashboard.
fn scenario(cluster: &Cluster, args: &[&str]) -> (Child, Page) {
    built("raft-client");
    let mut command = Command::new(CHAOS_CTL);
    // An etcd failover may outlast the workload that follows the last fault.
    let rounds = if args.contains(&"etcd") { "2" } else { "1" };
    command.arg("run").args(args).args([
        "--dashboard",
        "--rounds",
        rounds,
        "--seed",
        "7",
        "-c",
        "4",
    ]);
    command.arg("--dir").arg(cluster.path("run"));
    if !args.contains(&"etcd") {
        command.arg("--bin").arg(built("raft-server"));
    }
    command.stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::piped());
    let mut child = command.spawn().unwrap();
    let page = Page::of(&mut child);
    (child, page)
}

fn results(cluster: &Cluster) -> Value {
    let results = std::fs::read(cluster.path("run/results.json")).unwrap();
    serde_json::from_slice(&results).unwrap()
}

/// Waits for the dashboard to report the cost of a fault, and returns that clause.
fn cost_on_page(stream: &mut BufReader<TcpStream>) -> String {
    let cost = |line: &Value| cost_in(line["status"]["fault"]["text"].as_str()?);
    cost(&next(stream, |line| cost(line).is_some())).unwrap()
}

fn cost_in(sentence: &str) -> Option<String> {
    let cost = sentence.split("; ").find(|part| part.starts_with("writes stopped for "))?;
    // A busy machine may stall the benchmark.
    Some(cost.trim_end_matches(" or longer").to_owned())
}

/// The failover time after a kill, according to a benchmark report.
fn failover_us(report: &[u8]) -> u64 {
    let report: Value = serde_json::from_slice(report).unwrap();
    let kill =
        report["failovers"].as_array().unwrap().iter().find(|failover| failover["fault"] == "kill");
    kill.unwrap_or_else(|| panic!("{report:#}"))["outage_us"].as_u64().unwrap()
}

#[test]
fn command_dashboard_and_benchmark_agree_on_failover_time() {
    let _permit = Permit::load();
    let cluster = Cluster::supervised();
    let mut bench = Command::new(built("raft-client"));
    let server = built("raft-server");
    let args = ["up", "--dashboard", "--duration", "2m", "--bin", server.to_str().unwrap()];
    let mut supervisor = cluster.chaos_ctl(&args).spawn().unwrap();
    let mut stream = Page::of(&mut supervisor).events();
    next(&mut stream, |event| event["kind"] == "ready");
    bench.arg("-f").arg(cluster.config());
    bench.args(["bench", "-c", "4", "-z", "2m", "--no-files", "--json"]);
    bench.args(["--wait", "1m", "--op-deadline", "1m"]);
    let bench = bench.stdout(Stdio::piped()).stderr(Stdio::null()).spawn().unwrap();
    next(&mut stream, |event| event["ok"].as_u64() > Some(0));

    let mut response = text(&cluster.run_chaos_ctl(&["kill", "leader"]).stdout);
    let on_page = cost_on_page(&mut stream);
    // The command does not wait for a very slow failover. Its cost then follows in the event log.
    if response.contains("; writes have been stopped for ") {
        response = wait_for("the final cost", || {
            let seen = events(&cluster.path(".raft/test/events.jsonl"));
            let mut notes = seen.iter().filter_map(|event| event["text"].as_str());
            notes.find(|note| cost_in(note).is_some()).map(str::to_owned)
        });
    }
    signal(&bench, Signal::SIGINT);
    let report = finish(bench).stdout;
    signal(&supervisor, Signal::SIGINT);
    finish(supervisor);
    let expected = format!("writes stopped for {}", HumanMicros(failover_us(&report)));
    assert_eq!(cost_in(response.lines().last().unwrap()).as_ref(), Some(&expected), "{response}");
    assert_eq!(on_page, expected);
}

#[test]
#[ignore = "long: scripts/check runs it"]
fn dashboard_benchmark_results_and_report_agree_on_failover_time() {
    let _permit = Permit::load();
    for system in ["raft", "etcd"] {
        if system == "etcd" && installed("etcd").is_none() {
            continue;
        }
        let cluster = Cluster::supervised();
        let (child, page) = scenario(&cluster, &["kill-leader", "--system", system]);
        let on_page = cost_on_page(&mut page.events());
        finish(child);
        let cost_us = failover_us(&std::fs::read(cluster.path("run/load/lists.json")).unwrap());
        assert_eq!(on_page, format!("writes stopped for {}", HumanMicros(cost_us)), "{system}");
        assert_eq!(results(&cluster)["faults"][0]["first_gap_us"], cost_us, "{system}");
        let report = std::fs::read_to_string(cluster.path("run/report.html")).unwrap();
        let (_, cell) = report.split_once("number gap").unwrap();
        let (_, content) = cell.split_once('>').unwrap();
        assert!(content.starts_with(&HumanMicros(cost_us).to_string()), "{cost_us}: {content:.80}");
    }
}

/// The results must mention that the user injected faults manually.
#[test]
#[ignore = "long: scripts/check runs it"]
fn scenario_verdict_mentions_manual_commands() {
    let _permit = Permit::load();
    let cluster = Cluster::supervised();
    let (child, page) = scenario(&cluster, &[&paced(&cluster, "kill-random")]);
    let mut feed = page.events();
    next(&mut feed, |event| event["kind"] == "ready");
    wait_for("a command to be accepted", || page.command("heal", "all", "").0 == 200);
    let (status, why) = page.command("partition", "leader", "");
    assert!(status == 409 && why.contains("no link proxies (a scenario has"), "{why}");
    // Dashboards receive the client measurements, even if they connect late.
    let has_responses = |event: &Value| event["ok"].as_u64() > Some(0);
    let seen = next(&mut feed, has_responses);
    assert_eq!(next(&mut page.events(), has_responses), seen);
    let verdict = next(&mut feed, |event| event["kind"] == "verdict");
    let output = finish(child);
    let results = results(&cluster);
    assert!(results["orders_by_hand"].as_u64() > Some(0), "{results:#}");
    let why = results["why"].as_str().unwrap();
    assert!(why.contains("were issued manually"), "{why}");
    assert_eq!((&verdict["verdict"], &verdict["why"]), (&results["verdict"], &results["why"]));
    assert!(output.status.code().is_some(), "{output:?}");
}

/// Manually cut links stay cut regardless of the scenario's link faults. They are healed at the
/// end.
#[test]
#[ignore = "long: scripts/check runs it"]
fn manual_partition_coexists_with_scenario_faults() {
    let _permit = Permit::load();
    let cluster = Cluster::supervised();
    let (child, page) = scenario(&cluster, &["minority-partition"]);
    let mut feed = page.events();
    let own = next(&mut feed, |event| event["kind"] == "fault");
    assert!(own["number"].as_u64() < Some(1000), "{own}");
    let (status, done) = page.command("partition", "n1", "");
    assert_eq!(status, 200, "{done}");
    assert!(done.contains("n1 cut off from all others") && done.contains("8 links"), "{done}");
    let manual = next(&mut feed, |event| event["kind"] == "fault");
    assert!(manual["number"].as_u64() > Some(1000), "{manual}");
    let over = next(&mut feed, |event| event["kind"] == "over");
    assert_eq!((&over["number"], &over["outcome"]), (&own["number"], &"installed".into()));
    // If the scenario has already finished, it rejects commands and heals the links itself.
    let (status, why) = page.command("heal", "all", "");
    assert!(status == 200 || status == 409, "{why}");
    let over = next(&mut feed, |event| event["kind"] == "over");
    assert_eq!((&over["number"], &over["outcome"]), (&manual["number"], &"installed".into()));
    next(&mut feed, |event| event["kind"] == "verdict");
    let output = finish(child);
    assert!(output.status.code().is_some(), "{output:?}");
    let results = results(&cluster);
    assert!(results["orders_by_hand"].as_u64() > Some(0), "{results:#}");
    assert_eq!(results["faults"][0]["outcome"], "installed", "{results:#}");
}
