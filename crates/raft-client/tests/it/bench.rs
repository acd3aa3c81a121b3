//! Runs the benchmark against real servers and compares its results with independent counts.

use std::fs::File;
use std::io::{BufRead as _, BufReader, PipeReader, PipeWriter, Write as _, pipe};
use std::path::Path;
use std::process::{Child, Command, Output, Stdio};
use std::time::Duration;

use nix::fcntl::{FcntlArg, OFlag, fcntl};
use nix::sys::signal::Signal;
use raft_api::pb;
use raft_api::pb::management_rpc_client::ManagementRpcClient;
use serde_json::{Value, json};
use test_support::{Cluster, Permit, signal, until, wait_for};

use crate::schema;

/// Runs a benchmark and returns its JSON output.
fn bench(real: &Cluster, arguments: &[&str]) -> Value {
    let all = [&["bench", "--wait", "1m", "-o", "json"][..], arguments].concat();
    let output = real.run_client(&all);
    let printed = String::from_utf8_lossy(&output.stderr);
    assert!(output.status.success(), "{:?}: {printed}", output.status);
    serde_json::from_slice(&output.stdout).unwrap()
}

/// The leader's status, once it has applied its whole log.
#[tokio::main(flavor = "current_thread")]
async fn leader(real: &Cluster) -> pb::StatusResponse {
    let status = real.run_client(&["get-leader"]);
    let printed = String::from_utf8(status.stdout).unwrap();
    let addr = printed.split_whitespace().find(|word| word.contains(':')).unwrap();
    let mut api = ManagementRpcClient::connect(format!("http://{addr}")).await.unwrap();
    until("the leader to apply its log", async || {
        let status = api.status(pb::StatusRequest::default()).await.unwrap().into_inner();
        (status.applied_index == status.last_index).then_some(status)
    })
    .await
}

/// Whether a line on standard error reports progress. With `-o json`, all lines there are JSON
/// objects.
fn is_progress(line: &str) -> bool {
    let object: Value = serde_json::from_str(line).unwrap();
    object["level"] == "progress"
}

fn number(json: &Value, path: &str) -> u64 {
    json.pointer(path).and_then(Value::as_u64).unwrap_or_else(|| panic!("{path} in {json}"))
}

/// Each write, new session and new leader adds a log entry. Without timeouts, only an election
/// causes retries, which may add entries too.
#[test]
#[ignore = "long: scripts/check runs it"]
fn write_count_matches_the_applied_entries() {
    let real = Cluster::started(3);
    let _permit = Permit::load();
    bench(&real, &["-n", "1", "--no-files"]);
    for pipeline in ["1", "20"] {
        let before = leader(&real);
        let workload = ["-c", "7", "--pipeline", pipeline, "-n", "2000", "--mix", "put=3,cas=1"];
        let options = ["-t", "1m", "--op-deadline", "1m", "--keep-keys"];
        let report = bench(&real, &[&workload[..], &options].concat());
        let after = leader(&real);
        assert_eq!(number(&report, "/ok"), 2000);
        let sessions = after.sessions - before.sessions;
        let applied = after.applied_index - before.applied_index - sessions;
        let elections = after.term - before.term;
        let extra_max = if elections == 0 { 0 } else { elections + number(&report, "/retries") };
        assert!((2000..=2000 + extra_max).contains(&applied), "{applied} applied");
        assert_eq!(number(&report, "/load/pipeline").to_string(), pipeline);
    }
}

/// Computes exact percentiles from the history by sorting, without histograms. Latencies exclude
/// any time during which the benchmark itself was stalled.
fn history_percentiles(path: &Path, kind: &str, stalls: &[Value]) -> (Vec<u64>, [u64; 7]) {
    let latency = |entry: Value| {
        let called = number(&entry, "/called_ns");
        let returned = number(&entry, "/returned_ns");
        let overlaps = stalls.iter().map(|stall| {
            let at = 1000 * number(stall, "/at_us");
            let length = 1000 * number(stall, "/length_us");
            returned.min(at + length).saturating_sub(called.max(at))
        });
        returned - called - overlaps.sum::<u64>()
    };
    let text = std::fs::read_to_string(path).unwrap();
    let mut nanos: Vec<u64> = text
        .lines()
        .map(|line| serde_json::from_str::<Value>(line).unwrap())
        .filter(|entry| entry.to_string().contains(&format!("\"{kind}\"")))
        .map(latency)
        .collect();
    nanos.sort_unstable();
    let at = |per_10_000: usize| nanos[(nanos.len() * per_10_000).div_ceil(10_000).max(1) - 1];
    let mean = nanos.iter().sum::<u64>() / nanos.len() as u64;
    let all = [5_000, 9_000, 9_900, 9_990, 9_999].map(at);
    let [p50, p90, p99, p99_9, p99_99] = all;
    let seven = [p50, p90, p99, p99_9, p99_99, *nanos.last().unwrap(), mean];
    (nanos, seven)
}

/// The latencies in the report and the files match the history, up to the histograms' three
/// significant digits and rounding to microseconds.
#[test]
#[ignore = "long: scripts/check runs it"]
fn percentiles_match_the_history() {
    let real = Cluster::started(3);
    let _permit = Permit::load();
    let out = ["--out", "run", "--history", "history.jsonl"];
    let report =
        bench(&real, &[&["-c", "5", "-n", "3000", "--mix", "put=2,get=1"], &out[..]].concat());
    let history = real.path("history.jsonl");
    let ops = report["ops"].as_array().unwrap();
    assert_eq!(ops.len(), 2);
    for op in ops {
        let kind = op["op"].as_str().unwrap();
        let (nanos, theirs) =
            history_percentiles(&history, kind, report["stalls"].as_array().unwrap());
        assert_eq!(nanos.len() as u64, number(op, "/ok"), "{kind}");
        let names = ["p50", "p90", "p99", "p99_9", "p99_99", "max", "mean"];
        for (name, theirs) in names.iter().zip(theirs) {
            let ours = number(op, &format!("/latency_us/{name}"));
            let bound = theirs / 1000 / 1000 + 1;
            assert!(ours.abs_diff(theirs / 1000) <= bound, "{kind} {name}: {ours} us, {theirs} ns");
        }
        let hgrm = real.path("run").join(format!("{kind}.hgrm"));
        let hgrm = std::fs::read_to_string(hgrm).unwrap();
        let count = hgrm.lines().find_map(|line| line.split("Total count    =").nth(1)).unwrap();
        assert_eq!(count.trim().trim_end_matches(']'), nanos.len().to_string());
    }
    let csv = std::fs::read_to_string(real.path("run/intervals.csv")).unwrap();
    let done: u64 = csv
        .lines()
        .skip(1)
        .map(|row| row.split(',').nth(3).unwrap())
        .map(|cell| cell.parse::<u64>().unwrap())
        .sum();
    assert_eq!(done, number(&report, "/ok"));
}

/// The leader is killed while many writes are in flight on streams. The run continues and reports
/// the failover, and every acknowledged write was applied exactly once.
#[test]
#[ignore = "long: scripts/check runs it"]
fn a_pipelined_run_survives_its_leader() {
    let mut real = Cluster::started(3);
    let _permit = Permit::load();
    bench(&real, &["-n", "1", "--no-files"]);
    let leader = leader(&real).node_id;
    let workload = ["-c", "2", "--pipeline", "20", "--until-faults", "1", "-z", "1m", "--verify"];
    let mut command =
        real.client(&[&["bench", "-o", "json", "--no-files"][..], &workload].concat());
    let mut child = command.stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap();
    let mut progress = BufReader::new(child.stderr.take().unwrap()).lines().map(Result::unwrap);
    assert!(progress.any(|line| is_progress(&line)), "the run makes progress");
    real.kill(leader);
    assert!(progress.count() > 0, "the run continues");
    let output = child.wait_with_output().unwrap();
    assert_eq!(output.status.code(), Some(0), "{}", String::from_utf8_lossy(&output.stdout));
    let report: Value = serde_json::from_slice(&output.stdout).unwrap();
    assert_eq!(number(&report, "/failovers/0/leader_before"), leader);
    let phases = report["phases"].as_array().unwrap();
    let names: Vec<_> =
        phases.iter().map(|row| &row["phase"]).filter(|name| *name != "outage").collect();
    assert_eq!(names, ["before", "failover", "after"]);
    assert_eq!(phases.iter().map(|row| number(row, "/ok")).sum::<u64>(), number(&report, "/ok"));
    assert_eq!((number(&report, "/failed"), number(&report, "/unknown")), (0, 0));
    assert_eq!((number(&report, "/verify/lost"), number(&report, "/verify/applied_twice")), (0, 0));
    assert!(number(&report, "/ok") <= number(&report, "/verify/checked"));
}

/// No supervisor reports the cluster's health here, so the benchmark must query the nodes.
#[test]
#[ignore = "long: scripts/check runs it"]
fn a_lost_quorum_is_not_reported_as_a_failover() {
    let mut real = Cluster::started(3);
    bench(&real, &["-n", "1", "--no-files"]);
    let leader = leader(&real).node_id;
    let workload =
        ["bench", "--no-files", "-c", "2", "-r", "20", "--until-faults", "1", "-z", "1m"];
    let mut command = real.client(&workload);
    let mut child = command.stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap();
    let mut progress = BufReader::new(child.stderr.take().unwrap()).lines().map(Result::unwrap);
    assert!(progress.any(|line| line.starts_with("after ")), "the run makes progress");
    let majority = [leader, leader % 3 + 1];
    for id in majority {
        real.kill(id);
    }
    let without_quorum = progress.by_ref().filter(|line| line.ends_with("nodes up, 2 needed"));
    assert_eq!(without_quorum.take(3).count(), 3);
    for id in majority {
        real.start(id);
    }
    progress.for_each(drop);
    let report = String::from_utf8(child.wait_with_output().unwrap().stdout).unwrap();
    assert!(report.contains("\nquorum lost          once, for "), "{report}");
    assert!(report.contains("\nno quorum "), "{report}");
    assert!(!report.contains("failover") && !report.contains("leader change"), "{report}");
}

/// A paused benchmark must not be reported as a cluster outage.
#[test]
fn paused_benchmark_reports_a_stall() {
    let real = Cluster::started(3);
    let _permit = Permit::load();
    let workload = ["bench", "--wait", "1m", "-z", "5s", "-w", "0s", "--no-files"];
    let options = ["-t", "1m", "--op-deadline", "1m", "--history", "history.jsonl", "-o", "json"];
    let mut command = real.client(&[&workload[..], &options].concat());
    let mut child = command.stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap();
    let mut progress = BufReader::new(child.stderr.take().unwrap()).lines().map(Result::unwrap);
    assert!(progress.any(|line| is_progress(&line)), "the run makes progress");
    signal(&child, Signal::SIGSTOP);
    let (_kept, pause) = std::sync::mpsc::channel::<()>();
    pause.recv_timeout(Duration::from_millis(1500)).unwrap_err();
    signal(&child, Signal::SIGCONT);
    progress.for_each(drop);
    let output = child.wait_with_output().unwrap();
    let report: Value = serde_json::from_slice(&output.stdout).unwrap();
    let stalls = report["stalls"].as_array().unwrap();
    let longest = stalls.iter().map(|stall| number(stall, "/length_us")).max().unwrap_or(0);
    assert!(longest > 1_400_000, "{report}");

    let slowest_us = |stalls: &[Value]| {
        let (nanos, _) = history_percentiles(&real.path("history.jsonl"), "put", stalls);
        nanos.last().unwrap() / 1000
    };
    assert!(slowest_us(&[]) > 1_400_000, "a write was in flight during the pause");
    let expected = slowest_us(stalls);
    // Histograms have three significant digits, and stalls are rounded to microseconds.
    let precision = expected / 1000 + 2 * stalls.len() as u64 + 1;
    assert!(number(&report, "/latency_us/max").abs_diff(expected) <= precision, "{report}");
    // Some write is pending for the whole of a gap.
    assert!(number(&report, "/longest_gap_us") <= expected + precision, "{report}");
}

/// A full pipe, as when a log collector hangs.
fn full_pipe() -> (PipeReader, PipeWriter) {
    let (reader, mut writer) = pipe().unwrap();
    fcntl(&writer, FcntlArg::F_SETFL(OFlag::O_NONBLOCK)).unwrap();
    while writer.write(b"\n").is_ok() {}
    fcntl(&writer, FcntlArg::F_SETFL(OFlag::empty())).unwrap();
    (reader, writer)
}

/// A blocked standard error does not stall the workload. A signal interrupts a blocked write of the
/// report.
#[test]
fn blocked_output_does_not_stall_the_workload() {
    let real = Cluster::started(3);
    let (_reader, writer) = full_pipe();
    let workload = ["bench", "--wait", "1m", "-n", "50", "--no-files"];
    let output = real.client(&workload).stderr(writer).output().unwrap();
    let printed = String::from_utf8(output.stdout).unwrap();
    assert_eq!(output.status.code(), Some(0), "{printed}");
    assert!(printed.contains("  50 of 50\n"), "{printed}");

    let (_reader, writer) = full_pipe();
    let workload = ["bench", "--wait", "1m", "-n", "50", "--out", "files"];
    let mut child = real.client(&workload).stdout(writer).stderr(Stdio::null()).spawn().unwrap();
    // The benchmark saves the report before printing it.
    wait_for("the report", || real.path("files/bench.json").exists());
    signal(&child, Signal::SIGTERM);
    assert_eq!(child.wait().unwrap().code(), Some(130));
}

/// The output conforms to the published schema, including all optional fields. The schema rejects
/// invalid output.
#[test]
#[ignore = "long: scripts/check runs it"]
fn report_conforms_to_its_schema() {
    let real = Cluster::started(3);
    let _permit = Permit::load();
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../docs/bench.schema.json");
    let schema: Value = serde_json::from_str(&std::fs::read_to_string(path).unwrap()).unwrap();
    let wrong = |json: &Value| schema::faults(&schema, json);
    let workloads: [&[&str]; 3] = [
        &["--mix", "put=3,get=1,cas=1", "--verify", "--calibrate", "20ms"],
        &["--mix", "append", "-r", "2000", "--arrivals", "poisson", "--interval", "10ms"],
        &["--propose", "--pipeline", "5"],
    ];
    for workload in workloads {
        let printed = bench(&real, &[&["-c", "3", "-n", "300", "--out", "run"], workload].concat());
        assert_eq!(wrong(&printed), [""; 0]);
        assert!(!workload.contains(&"--interval") || printed["variation"]["op/s"].is_array());
        let file = std::fs::read_to_string(real.path("run/bench.json")).unwrap();
        assert_eq!(serde_json::from_str::<Value>(&file).unwrap(), printed);
    }
    let printed = bench(&real, &["-n", "10", "--no-files"]);
    for (path, value) in [
        ("/ok", json!("10")),
        ("/failed", json!(-1)),
        ("/schema", json!("raft-bench/2")),
        ("/writes/available", json!(1.5)),
        ("/ops/0/op", json!("del")),
        ("/ops/0/latency_us", json!({})),
        ("/errors", json!({"timed_out": "many"})),
        ("/cluster", json!({"foreign": 1})),
    ] {
        let mut invalid = printed.clone();
        *invalid.pointer_mut(path).unwrap() = value;
        assert_ne!(wrong(&invalid), [""; 0], "{path}");
    }
}

/// The command fails before it contacts a server.
#[test]
fn a_screen_needs_a_terminal() {
    let mut client = Command::new(assert_cmd::cargo::cargo_bin!("raft-client"));
    let output = client.args(["--endpoints", "127.0.0.1:1", "bench", "--tui"]).output().unwrap();
    assert_eq!(output.status.code(), Some(2));
    let printed = String::from_utf8_lossy(&output.stderr);
    assert!(printed.starts_with("error: --tui requires a terminal on standard error"), "{printed}");
}

/// Runs a benchmark, and returns its exit code, its report and its standard error.
fn report(real: &Cluster, arguments: &[&str]) -> (Option<i32>, String, String) {
    let output = real.run_client(&[&["bench", "--wait", "1m"][..], arguments].concat());
    let text = |bytes| String::from_utf8(bytes).unwrap();
    (output.status.code(), text(output.stdout), text(output.stderr))
}

#[test]
fn run_that_cannot_be_saved_or_compared_is_rejected() {
    let real = Cluster::started(3);
    let dir = tempfile::tempdir().unwrap();
    let out = |name: &str| dir.path().join(name).display().to_string();
    // A file occupies the directory's path.
    std::fs::write(dir.path().join("taken"), "").unwrap();
    for arguments in [
        ["--out", &out("taken/run")],
        ["--history", &out("taken")],
        ["--history", &out("taken/ops.jsonl")],
        ["--save", &"x".repeat(300)],
    ] {
        std::fs::write(dir.path().join("taken"), "a thesis").unwrap();
        let (code, stdout_text, printed) = report(&real, &[&["-n", "50"], &arguments[..]].concat());
        assert_eq!((code, &*stdout_text), (Some(2), ""), "{arguments:?}: {printed}");
    }

    let (code, _, printed) = report(&real, &["-n", "50", "--out", &out("first")]);
    assert_eq!(code, Some(0), "{printed}");
    let against = ["-n", "50", "-c", "3", "--verify", "--no-files", "--against", &out("first")];
    let (code, stdout_text, printed) = report(&real, &against);
    assert_eq!(code, Some(2), "{printed}");
    assert!(
        printed.contains(
            "the runs cannot be compared, because these values differ: concurrency 10 and 3"
        ),
        "{printed}"
    );
    assert_eq!(stdout_text, "", "nothing was sent");
}

#[test]
fn dropped_operations_fail_the_run() {
    let real = Cluster::started(3);
    let workload = ["-c", "1", "-z", "1s", "-r", "200k", "--op-deadline", "20ms", "--no-files"];
    let expecting = [&workload[..], &["--expect", "errors<0.1%"]].concat();
    let (code, stdout_text, printed) = report(&real, &expecting);
    // The line wraps if it also counts operations that timed out.
    let unwrapped = stdout_text.split_whitespace().collect::<Vec<_>>().join(" ");
    assert!(unwrapped.contains(" never sent)"), "{stdout_text}{printed}");
    assert_eq!(code, Some(6), "{stdout_text}{printed}");
    assert_eq!(report(&real, &workload).0, Some(4));
}

/// At a target rate of ten million operations per second, the cluster completes as many as it can.
/// The run accounts for all others exactly, and stops on time or on a signal.
#[test]
#[ignore = "long: scripts/check runs it"]
fn unreachable_rate_saturates_the_cluster() {
    let real = Cluster::started(3);
    let _permit = Permit::load();
    let workload = ["bench", "--wait", "1m", "-c", "4", "-w", "0s", "-r", "10m", "--no-files"];
    for arrivals in ["constant", "poisson"] {
        let more = ["-o", "json", "-z", "2s", "--arrivals", arrivals];
        let output = real.run_client(&[&workload[..], &more].concat());
        assert_eq!(output.status.code(), Some(4), "{}", String::from_utf8_lossy(&output.stderr));
        let report: Value = serde_json::from_slice(&output.stdout).unwrap();
        assert!(number(&report, "/ok") > 50, "{report}");
        let all = ["/ok", "/failed", "/unknown", "/dropped"].map(|path| number(&report, path));
        let wrong = all.iter().sum::<u64>().abs_diff(20_000_000);
        assert!(wrong <= if arrivals == "constant" { 0 } else { 50_000 }, "{all:?}");
    }
    for name in [Signal::SIGINT, Signal::SIGTERM] {
        let mut command = real.client(&[&workload[..], &["-z", "1h"]].concat());
        let mut child = command.stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap();
        let mut progress = BufReader::new(child.stderr.take().unwrap()).lines().map(Result::unwrap);
        assert!(progress.any(|line| line.starts_with("after ")), "the run makes progress");
        signal(&child, name);
        progress.for_each(drop);
        assert_eq!(child.wait().unwrap().code(), Some(130), "{name}");
    }
}

/// Concurrent runs write to separate directories. If no directory can be created, the run sends
/// nothing.
#[test]
fn every_run_is_saved_or_never_starts() {
    let real = Cluster::started(3);
    std::fs::create_dir_all(real.path(".raft/test/logs")).unwrap();
    let runs = real.path(".raft/test/bench");
    let workload = ["bench", "--wait", "1m", "-n", "20", "-c", "2"];
    let start =
        |_| real.client(&workload).stdout(Stdio::null()).stderr(Stdio::null()).spawn().unwrap();
    let benches: Vec<Child> = (0..4).map(start).collect();
    for mut bench in benches {
        assert_eq!(bench.wait().unwrap().code(), Some(0));
    }
    let kept = std::fs::read_dir(&runs).unwrap().map(|run| run.unwrap().path().join("bench.json"));
    assert_eq!(kept.filter(|report| report.is_file()).count(), 4);

    std::fs::remove_dir_all(&runs).unwrap();
    std::fs::write(&runs, "").unwrap();
    let (code, stdout_text, printed) = report(&real, &["-n", "20"]);
    assert_eq!((code, &*stdout_text), (Some(2), ""), "{printed}");
    assert!(printed.starts_with("error: could not write files in "), "{printed}");
    assert!(
        printed.contains("\nhint: choose another directory with --out, or pass --no-files"),
        "{printed}"
    );
    assert_eq!(report(&real, &["-n", "20", "--no-files"]).0, Some(0));
}

/// HdrHistogram's log processor ignores tagged lines unless the user selects the tag.
#[test]
fn histogram_log_has_no_tags() {
    let real = Cluster::started(3);
    assert_eq!(report(&real, &["-n", "20", "--out", "run"]).0, Some(0));
    let log = std::fs::read_to_string(real.path("run/put.hlog")).unwrap();
    let lines: Vec<&str> = log.lines().filter(|line| !line.starts_with(['#', '"'])).collect();
    let starts_with_a_time = |line: &&str| line.starts_with(|first: char| first.is_ascii_digit());
    assert!(!lines.is_empty() && lines.iter().all(starts_with_a_time), "{log}");
}

#[test]
fn history_records_every_operation() {
    let real = Cluster::started(3);
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("ops.jsonl");
    let file = path.display().to_string();
    let workload =
        ["-c", "4", "-z", "1s", "--mix", "put=1,get=1,cas=1", "--keys", "20", "--no-files"];
    let (code, _, printed) = report(&real, &[&workload[..], &["--history", &file]].concat());
    assert_eq!(code, Some(0), "{printed}");
    let lines = BufReader::new(File::open(path).unwrap());
    let history = lin_check::History::read(lines).unwrap();
    let judgement = lin_check::judge(&history, lin_check::Budget::default());
    assert_eq!(judgement.verdict, lin_check::Verdict::Linearizable);
    assert_eq!(judgement.refusal, None);
    let warmed = [&workload[..], &["--history", &file, "--warmup", "200ms"]].concat();
    let (code, _, printed) = report(&real, &warmed);
    assert_eq!(code, Some(2));
    assert!(printed.contains("--history needs a run without --warmup"), "{printed}");
}

/// The output format is selected in the same ways as for other commands.
#[test]
fn report_format_is_selected_as_for_other_commands() {
    let real = Cluster::started(3);
    let workload = ["bench", "--wait", "1m", "-n", "5", "--no-files"];
    let is_json = |output: Output| {
        assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
        serde_json::from_slice::<Value>(&output.stdout).is_ok()
    };
    assert!(is_json(real.run_client(&[&["-o", "json"], &workload[..]].concat())));
    assert!(is_json(real.run_client(&[&workload[..], &["-o", "json"]].concat())));
    assert!(is_json(real.client(&workload).env("RAFT_OUTPUT", "json").output().unwrap()));
    assert!(!is_json(real.client(&workload).env("RAFT_OUTPUT", "table").output().unwrap()));
}

/// A run can both be verified and record a history. Histories do not support appends, so such a run
/// uses puts.
#[test]
fn verified_run_can_record_a_history() {
    let real = Cluster::started(3);
    let _permit = Permit::load();
    let both = ["-n", "300", "-c", "3", "--verify", "--history", "ops.jsonl", "--no-files"];
    for mix in [&[][..], &["--mix", "put=1,get=2,cas=1"]] {
        let report = bench(&real, &[&both[..], mix].concat());
        assert_eq!((number(&report, "/ok"), number(&report, "/verify/lost")), (300, 0));
        assert!(number(&report, "/verify/checked") > 0);
        let lines = File::open(real.path("ops.jsonl")).unwrap();
        let history = lin_check::History::read(BufReader::new(lines)).unwrap();
        assert_eq!(history.operations().len(), 300);
        let judgement = lin_check::judge(&history, lin_check::Budget::default());
        assert_eq!(judgement.refusal, None);
    }
    let (code, _, printed) = report(&real, &[&both[..], &["--append"]].concat());
    assert_eq!(code, Some(2), "{printed}");
    assert!(printed.contains("--history supports only put, get and cas"), "{printed}");
}

/// A run replaces the files of an older run in the same directory, and keeps all other files.
#[test]
fn a_directory_holds_one_run() {
    let real = Cluster::started(3);
    let out = real.path("out");
    let workload = ["-n", "20", "--out", "out"];
    assert_eq!(report(&real, &[&workload[..], &["--mix", "put,get"]].concat()).0, Some(0));
    std::fs::write(out.join("notes"), "mine").unwrap();
    assert_eq!(report(&real, &[&workload[..], &["--append"]].concat()).0, Some(0));
    let mut names: Vec<_> =
        std::fs::read_dir(&out).unwrap().map(|entry| entry.unwrap().file_name()).collect();
    names.sort();
    let expected =
        ["append.hgrm", "append.hlog", "bench.json", "events.jsonl", "intervals.csv", "notes"];
    assert_eq!(names, expected);
    std::fs::remove_file(out.join("bench.json")).unwrap();
    let (code, stdout_text, printed) = report(&real, &workload);
    assert_eq!((code, &*stdout_text), (Some(2), ""), "{printed}");
    assert!(printed.starts_with("error: --out out: it contains `"), "{printed}");
    let (code, _, printed) = report(&real, &["-n", "20", "--out", "cluster.yaml"]);
    assert_eq!(code, Some(2));
    assert!(printed.starts_with("error: --out cluster.yaml: it is not a directory"), "{printed}");
}

/// Runs are found by their directory or by their saved name. The error for an unknown name lists
/// the saved runs.
#[test]
fn runs_are_found_by_their_names() {
    let real = Cluster::started(3);
    let (code, _, printed) = report(&real, &["-n", "5", "--against", "nothere"]);
    assert_eq!(code, Some(2));
    let nothing =
        "error: run `nothere` not found\nhint: there are no saved runs yet: use --save NAME";
    assert!(printed.starts_with(nothing), "{printed}");
    for name in ["new", "old"] {
        let (code, _, printed) = report(&real, &["-n", "50", "--save", name, "--out", name]);
        assert_eq!(code, Some(0), "{printed}");
    }
    std::fs::rename(real.path("old"), real.path("moved")).unwrap();
    let (code, _, printed) = report(&real, &["-n", "5", "--against", "nothere"]);
    assert_eq!(code, Some(2));
    assert!(printed.ends_with("hint: the saved runs are: new, old\n"), "{printed}");
    // Each pair is the same run, so the exit code does not depend on the machine's speed.
    for runs in [["new", "new"], ["moved", "old"]] {
        let compared =
            real.run_client(&[&["bench", "compare", "--noise", "900%"], &runs[..]].concat());
        assert_eq!(compared.status.code(), Some(0));
        assert!(compared.stdout.starts_with(b"  "), "a table");
        let compared = [&["-o", "json", "bench", "compare"], &runs[..]].concat();
        let found: Value = serde_json::from_slice(&real.run_client(&compared).stdout).unwrap();
        assert_eq!(found["schema"], "raft-bench-compare/1");
        assert_eq!(found["rows"][0]["name"], "op/s");
        assert_eq!(found["noise"], chaos_files::statistics::NOISE);
    }
}

/// An interrupted run cannot serve as a baseline.
#[test]
fn an_interrupted_run_is_not_saved() {
    let real = Cluster::started(3);
    let workload =
        ["bench", "--wait", "1m", "-z", "1m", "-w", "0s", "--no-files", "--save", "half"];
    let mut command = real.client(&workload);
    let mut child = command.stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap();
    let mut progress = BufReader::new(child.stderr.take().unwrap()).lines().map(Result::unwrap);
    assert!(progress.any(|line| line.starts_with("after ")), "the run makes progress");
    signal(&child, Signal::SIGINT);
    progress.for_each(drop);
    let output = child.wait_with_output().unwrap();
    assert_eq!(output.status.code(), Some(130));
    let stdout_text = String::from_utf8(output.stdout).unwrap();
    assert!(stdout_text.contains("\nNOT SAVED as half: the run ended early"), "{stdout_text}");
    let (_, _, printed) = report(&real, &["-n", "5", "--against", "half"]);
    assert!(printed.starts_with("error: run `half` not found"), "{printed}");
}

/// A file size limit simulates a full disk.
#[test]
fn a_full_disk_is_found_before_the_run() {
    let dir = tempfile::tempdir().unwrap();
    let mut command = Command::new("env");
    command.args(["--ignore-signal=XFSZ", "prlimit", "--fsize=100"]);
    command.arg(assert_cmd::cargo::cargo_bin!("raft-client")).current_dir(dir.path());
    // No node has this address.
    command.args(["--endpoints", "127.0.0.1:1", "bench", "-n", "5", "--out", "run"]);
    let output = command.output().unwrap();
    let printed = String::from_utf8(output.stderr).unwrap();
    assert_eq!(output.status.code(), Some(2), "{printed}");
    assert!(printed.starts_with("error: --out run: in .: File too large"), "{printed}");
    assert_eq!(std::fs::read_dir(dir.path()).unwrap().count(), 0, "nothing is left behind");
}

/// The exit code must not imply that nothing was sent.
#[test]
fn failure_to_save_after_the_run_exits_1() {
    let real = Cluster::started(3);
    let workload = ["bench", "--wait", "1m", "-z", "3s", "-w", "0s", "--out", "run"];
    let mut command = real.client(&workload);
    let mut child = command.stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap();
    let mut progress = BufReader::new(child.stderr.take().unwrap()).lines().map(Result::unwrap);
    assert!(progress.any(|line| line.starts_with("after ")), "the run makes progress");
    std::fs::write(real.path("run"), "a file is in the way").unwrap();
    progress.for_each(drop);
    let output = child.wait_with_output().unwrap();
    let stdout_text = String::from_utf8(output.stdout).unwrap();
    assert!(stdout_text.contains("\nNOT SAVED: could not write run: "), "{stdout_text}");
    assert_eq!(output.status.code(), Some(1), "{stdout_text}");
}

#[test]
fn truncated_range_is_marked_incomplete() {
    let real = Cluster::started(3);
    for key in ["a", "b"] {
        assert!(real.run_client(&["put", key, "1"]).status.success());
    }
    let complete = |limit: &str| {
        let found = real.run_client(&["-o", "json", "range", "--limit", limit]);
        let found: Value = serde_json::from_slice(&found.stdout).unwrap();
        found["complete"].as_bool().unwrap()
    };
    assert!(!complete("1"));
    assert!(complete("2"));
}

/// The JSON output lists every expectation, and whether it was met.
#[test]
fn unmet_expectation_is_reported_in_json() {
    let real = Cluster::started(3);
    let expect = ["--expect", "ops>1000000000", "--expect", "unavail<1h"];
    let workload = ["bench", "-o", "json", "--wait", "1m", "-n", "50", "--no-files"];
    let output = real.run_client(&[&workload[..], &expect].concat());
    assert_eq!(output.status.code(), Some(6));
    let report: Value = serde_json::from_slice(&output.stdout).unwrap();
    let kept: Vec<_> = [0, 1].map(|index| report["expectations"][index]["kept"].clone()).into();
    assert_eq!(kept, [json!(false), json!(true)], "{report}");
    let printed = String::from_utf8(output.stderr).unwrap();
    let objects: Vec<Value> =
        printed.lines().map(|line| serde_json::from_str(line).unwrap()).collect();
    let error = objects.iter().find(|object| object["level"] == "error").unwrap();
    assert_eq!((&error["exit"], &error["kind"]), (&json!(6), &json!("not_kept")), "{error}");
}
