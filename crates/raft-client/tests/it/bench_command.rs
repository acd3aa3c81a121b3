//! The `bench` command against fake servers: verification, reporting and termination.

use std::assert_matches;
use std::io::{BufRead as _, BufReader};
use std::process::{Command, Output};
use std::time::Duration;

use chaos_files::load_report::LoadReport;
use nix::sys::signal::Signal;
use raft_api::pb::Refusal;
use raft_bench::{Bench, Kind, Mix, Plan, Reads, Shape, Sizes, System};
use raft_sdk::Options;
use test_support::{built, output};

use crate::command_line::{run, stderr, stdout};
use crate::fake::{Act, Fakes};

/// Runs a benchmark of 200 writes. Node 1 reacts to the first write with `act`.
fn verified(act: Option<Act>) -> Output {
    let fakes = Fakes::start(3);
    fakes.script(1, act);
    let addrs = fakes.addrs().join(",");
    // A retry after a timeout would apply a lost write.
    run(&["--endpoints", &addrs, "bench", "-c", "3", "-n", "200", "-t", "1m", "--verify"])
}

#[test]
fn a_verified_bench_finds_nothing_wrong() {
    for act in [None, Some(Act::ApplyInDoubt), Some(Act::Refuse(Refusal::Overloaded))] {
        let output = verified(act);
        assert_eq!(output.status.code(), Some(0), "{}", stderr(&output));
        let report = stdout(&output);
        assert!(
            report.contains("\nverify 200 acknowledged writes: 0 lost, 0 applied twice\n"),
            "{report}"
        );
        assert!(report.lines().all(|line| line.chars().count() <= 80), "{report}");
    }
}

#[test]
fn verification_detects_lost_and_duplicated_writes() {
    let table = [
        (Act::Lose, "\nverify 200 acknowledged writes: 1 lost, 0 applied twice\n"),
        (Act::ApplyTwice, "\nverify 200 acknowledged writes: 0 lost, 1 applied twice\n"),
    ];
    for (act, expected) in table {
        let output = verified(Some(act));
        assert_eq!(output.status.code(), Some(5), "{act:?}: {}", stderr(&output));
        assert!(stdout(&output).contains(expected), "{act:?}: {}", stdout(&output));
    }
}

#[test]
fn two_numbers_are_the_concurrency_and_the_requests() {
    let fakes = Fakes::start(1);
    let output = run(&["--endpoints", &fakes.addr(1), "bench", "3", "200"]);
    let report = stdout(&output);
    assert!(report.starts_with("3 clients send") && report.contains("  200 of 200\n"), "{report}");
}

/// The brief and the detailed report both end with the headline results.
#[test]
fn details_are_opt_in() {
    let fakes = Fakes::start(1);
    for more in [None, Some("--details")] {
        let addr = fakes.addr(1);
        let bench = ["--endpoints", &*addr, "bench", "-n", "200"];
        let output = run(&[&bench[..], more.as_slice()].concat());
        let report = stdout(&output);
        assert_eq!(report.contains("\nlatency ms "), more.is_some(), "{report}");
        let has_counts = report.contains("\n  ok 200   failed 0   unknown 0   retried ");
        assert_eq!(has_counts, more.is_some(), "{report}");
        let headline = report.rsplit("\n\n").next().unwrap();
        let names: Vec<_> = headline.lines().filter_map(|line| line.split("  ").next()).collect();
        let expected = [
            "successful requests",
            "requests per second",
            "average latency",
            "p99 latency",
            "percentiles, ms",
            "outages",
        ];
        assert!(names.starts_with(&expected), "{report}");
    }
}

/// The JSON report works with fewer writes than workers, and with empty values.
#[test]
fn a_bench_reports_json() {
    let fakes = Fakes::start(1);
    let addr = fakes.addr(1);
    let output = run(&[
        "--endpoints",
        &addr,
        "bench",
        "-c",
        "50",
        "-n",
        "7",
        "--value-size",
        "0",
        "--seed",
        "9",
        "--verify",
        "-o",
        "json",
    ]);
    assert_eq!(output.status.code(), Some(0), "{}", stderr(&output));
    let report: serde_json::Value = serde_json::from_str(stdout(&output)).unwrap();
    assert_eq!(report["schema"], "raft-bench/1");
    assert_eq!(
        (&report["ok"], &report["failed"], &report["unknown"]),
        (&7.into(), &0.into(), &0.into())
    );
    assert_eq!((&report["load"]["seed"], &report["verify"]["checked"]), (&9.into(), &7.into()));
    for time in ["p50", "p90", "p99", "p99_9", "max", "mean"] {
        assert!(report["latency_us"][time].is_u64(), "{time}");
    }
    for field in ["elapsed_us", "longest_gap_us"] {
        assert!(report[field].is_u64(), "{field}");
    }
}

/// A plan with 50 writes to 10 keys, which are read back.
pub(crate) fn short_plan() -> Plan {
    let minute = Duration::from_mins(1);
    let shape = Shape {
        mix: Mix::only(Kind::Append),
        sizes: Sizes { min: 16, max: 16 },
        keys: 10,
        choice: "uniform".parse().unwrap(),
        key_size: 16,
        seed: 1,
    };
    Plan {
        system: System::Raft,
        concurrency: 2,
        pipeline: 1,
        requests: Some(50),
        duration: None,
        shape,
        reads: Reads::default(),
        pace: None,
        warmup: Duration::ZERO,
        calibration: Duration::ZERO,
        operation_timeout: minute,
        give_up: minute,
        faults: None,
        gap_min: minute,
        interval: minute,
        verify: Some(minute),
        history: None,
        final_reads: false,
        events: None,
        clients: Vec::new(),
        cluster_name: None,
        is_write_only: false,
        client_log: None,
        workers_min: None,
        readers: 0,
        write_once: false,
        has_deletions: false,
        has_rests: false,
        written: None,
        key_set: None,
        login: None,
        certificate: None,
    }
}

/// A stopped run soon aborts its pending operations. This must not cancel the final reads.
#[tokio::test]
async fn final_reads_survive_an_aborted_workload() {
    let fakes = Fakes::start(1);
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("history.jsonl");
    let plan =
        Plan { verify: None, history: Some(path.clone()), final_reads: true, ..short_plan() };
    let plan = Plan { shape: Shape { mix: Mix::only(Kind::Put), ..plan.shape }, ..plan };
    let options = Options::new([fakes.addr(1)]);
    let mut bench = Bench::prepare(options, plan, Duration::from_mins(1)).await.unwrap();
    bench.open_history().unwrap();
    bench.stop_handle().abort();
    bench.measure().await;
    bench.read_back(&mut LoadReport::default()).await.unwrap();
    let history = std::fs::read_to_string(path).unwrap();
    let lines =
        history.lines().map(|line| serde_json::from_str::<serde_json::Value>(line).unwrap());
    assert_eq!(lines.filter(|entry| entry["outcome"]["ok"].is_object()).count(), 10, "{history}");
}

/// The live views still show the operations during verification.
#[tokio::test]
async fn progress_retains_operations_during_verification() {
    let fakes = Fakes::start(1);
    let plan = short_plan();
    let minute = Duration::from_mins(1);
    let mut bench = Bench::prepare(Options::new([fakes.addr(1)]), plan, minute).await.unwrap();
    let watch = bench.watch();
    bench.measure().await;
    bench.read_back(&mut LoadReport::default()).await.unwrap();
    let now = watch();
    assert!(now.reading_back);
    assert_eq!(now.ok, 50);
    assert_eq!(now.slots.iter().sum::<u32>(), 50);
}

/// The rate limit also applies during the warm-up, whose writes the report counts.
#[test]
fn warm_up_is_rate_limited() {
    let fakes = Fakes::start(1);
    let load = ["-c", "5", "-n", "5", "-r", "20", "-w", "500ms", "--verify", "-o", "json"];
    let output = run(&[&["--endpoints", &fakes.addr(1), "bench"][..], &load].concat());
    assert_eq!(output.status.code(), Some(0), "{}", stderr(&output));
    let report: serde_json::Value = serde_json::from_str(stdout(&output)).unwrap();
    let warmup = report["warmup_writes"].as_u64().unwrap();
    assert!(warmup <= 10, "{report}");
    assert_eq!(report["verify"]["checked"], 5 + warmup, "{report}");
}

/// The time after the last operation counts towards the run.
#[test]
fn a_run_with_a_rate_lasts_as_long_as_its_duration() {
    let fakes = Fakes::start(1);
    let load = ["-r", "1", "-z", "1s", "-w", "0s", "-o", "json"];
    let output = run(&[&["--endpoints", &fakes.addr(1), "bench"][..], &load].concat());
    assert_eq!(output.status.code(), Some(0), "{}", stderr(&output));
    let report: serde_json::Value = serde_json::from_str(stdout(&output)).unwrap();
    assert!(report["elapsed_us"].as_u64().unwrap() >= 1_000_000, "{report}");
    assert_eq!(report["ok"], 1, "{report}");
}

/// If the cluster does not recover, the run gives up long before it has tried all writes.
#[test]
fn benchmark_gives_up_on_a_permanent_outage() {
    let fakes = Fakes::start(1);
    let addr = fakes.addr(1);
    fakes.script(1, [Act::Hang; 1000]);
    // The run does not wait for a write to time out or to be retried.
    let bench = ["bench", "-c", "2", "-t", "10m", "--op-deadline", "10m", "--give-up", "300ms"];
    let output =
        run(&[&["--endpoints", &*addr][..], &bench, &["--details", "--keep-keys"]].concat());
    assert_eq!(output.status.code(), Some(4), "{}", stderr(&output));
    assert!(stdout(&output).contains("the run ended early"), "{}", stdout(&output));
    assert!(stdout(&output).contains("ok 0   failed 0   unknown 2"), "{}", stdout(&output));
    assert!(stdout(&output).contains("n1 > none"), "{}", stdout(&output));
}

/// If a write does not succeed, the exit code is 4, and the report contains the reason.
#[test]
fn a_bench_with_failures_exits_4() {
    let fakes = Fakes::start(1);
    let addr = fakes.addr(1);
    fakes.script(1, [Act::Refuse(Refusal::TooLarge)]);
    let output =
        run(&["--endpoints", &addr, "bench", "-c", "1", "-n", "5", "-t", "1m", "--propose"]);
    assert_eq!(output.status.code(), Some(4), "{}", stderr(&output));
    assert!(stdout(&output).contains("4 of 5 (1 failed)"), "{}", stdout(&output));
    assert!(stdout(&output).contains("the command is too large"), "{}", stdout(&output));
}

/// The run ends on time, even if the pending writes have longer timeouts.
#[test]
fn benchmark_stops_on_time_without_responses() {
    let fakes = Fakes::start(1);
    let addr = fakes.addr(1);
    fakes.script(1, [Act::Hang; 1000]);
    let long_timeouts = ["-t", "10m", "--op-deadline", "10m", "--give-up", "10m", "--keep-keys"];
    let bench = ["--endpoints", &*addr, "bench", "-c", "3", "-z", "100ms", "-o", "json"];
    let output = run(&[&bench[..], &long_timeouts].concat());
    assert_eq!(output.status.code(), Some(4), "{}", stderr(&output));
    let report: serde_json::Value = serde_json::from_str(stdout(&output)).unwrap();
    for (field, count) in [("ok", 0), ("failed", 0), ("unknown", 3), ("dropped", 0)] {
        assert_eq!(report[field], count, "{field}: {report}");
    }
    assert_eq!(report["gave_up"], false, "{report}");
}

/// During an outage, the progress line reports the unresponsive node instead of calling it the
/// leader.
#[test]
fn progress_explains_an_outage() {
    let mut fakes = Fakes::start(3);
    let mut bench = Command::new(assert_cmd::cargo::cargo_bin!("raft-client"))
        .args([
            "--endpoints",
            &fakes.addrs().join(","),
            "bench",
            "-c",
            "1",
            "-z",
            "10m",
            "-w",
            "0s",
        ])
        .stdout(std::process::Stdio::null())
        .stderr(std::process::Stdio::piped())
        .spawn()
        .unwrap();
    let progress = BufReader::new(bench.stderr.take().unwrap());
    let mut progress =
        progress.lines().map(Result::unwrap).filter(|line| line.starts_with("after "));
    assert!(progress.any(|line| line.contains("median latency")), "the run makes progress");
    fakes.kill(1);
    fakes.kill(2);
    let reason = " from n1, leader of term 1: 1 of 3 nodes up";
    let during = progress.find(|line| line.contains(reason));
    bench.kill().unwrap();
    bench.wait().unwrap();
    let during = during.expect("the benchmark reports the reason before it gives up");
    assert!(
        during.contains("; no response for ") && !during.contains("n1 is the leader"),
        "{during}"
    );
}

/// A cluster that rejects writes is still available.
#[test]
fn rejections_are_not_an_outage() {
    let fakes = Fakes::start(1);
    let addr = fakes.addr(1);
    fakes.script(1, [Act::Refuse(Refusal::TooLarge); 1000]);
    // A retry after a timeout would use up one of the scripted rejections.
    let bench = ["bench", "-c", "1", "-n", "1000", "-t", "1m", "--op-deadline", "1m", "--details"];
    let output = run(&[&["--endpoints", &*addr][..], &bench].concat());
    assert_eq!(output.status.code(), Some(4), "{}", stderr(&output));
    let report = stdout(&output);
    assert!(report.contains("ok 0   failed 1 000   unknown 0"), "{report}");
    assert!(report.contains("unknown: no write succeeded\n"), "{report}");
    assert!(!report.contains("without a failover"), "{report}");
}

/// Very short timeouts apply only to the writes. The client still finds the cluster and reads the
/// writes back.
#[test]
fn tiny_deadlines_are_for_writes_only() {
    let fakes = Fakes::start(3);
    let addr = fakes.addr(2);
    let tiny = ["-c", "2", "-n", "20", "-t", "1ms", "--op-deadline", "1ms", "--verify"];
    let output = run(&[&["--endpoints", &*addr, "bench"][..], &tiny].concat());
    let report = stdout(&output);
    // On a busy machine, every write may time out, which makes the result inconclusive.
    assert_matches!(output.status.code(), Some(0 | 4 | 10), "{}: {report}", output.status);
    assert!(report.contains("has 3 nodes; at the start, node n1 was the leader"), "{report}");
    assert!(report.contains(": 0 lost, 0 applied twice"), "{report}");
}

/// Closing the terminal stops the run with a report, like Ctrl-C.
#[test]
fn signals_stop_the_benchmark_with_a_report() {
    for signal in [Signal::SIGHUP, Signal::SIGINT, Signal::SIGTERM] {
        let fakes = Fakes::start(1);
        // Under `nohup`, the client would otherwise ignore SIGHUP.
        let bench = Command::new("env")
            .arg("--default-signal")
            .arg(assert_cmd::cargo::cargo_bin("raft-client"))
            .args(["--endpoints", &fakes.addr(1), "bench", "-c", "1", "-z", "10m", "-w", "0s"])
            .arg("--no-files")
            .stdout(std::process::Stdio::piped())
            .stderr(std::process::Stdio::piped())
            .spawn()
            .unwrap();
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
        runtime.block_on(fakes.wait_for_writes(3));
        test_support::signal(&bench, signal);
        let output = bench.wait_with_output().unwrap();
        assert_eq!(output.status.code(), Some(130), "{signal}: {}", stderr(&output));
        assert!(stdout(&output).contains("the run was interrupted"), "{signal}");
    }
}

#[test]
fn runs_without_a_cluster_file_are_saved_if_the_directory_is_writable() {
    let fakes = Fakes::start(1);
    let dir = tempfile::tempdir().unwrap();
    let client = |args: &[&str]| {
        output(Command::new(built("raft-client")).args(args).current_dir(dir.path()))
    };
    let bench = || {
        let output = client(&["--endpoints", &fakes.addr(1), "bench", "-n", "20"]);
        assert!(output.status.success(), "{output:?}");
        stdout(&output).to_owned()
    };
    let obstacle = dir.path().join(".raft");
    std::fs::write(&obstacle, "").unwrap();
    assert!(bench().contains("NOT SAVED"));
    std::fs::remove_file(obstacle).unwrap();

    bench();
    bench();
    let compare = || {
        let output = client(&["--json", "bench", "compare"]);
        assert!(stdout(&output).contains("raft-bench-compare/1"), "{output:?}");
    };
    compare();
    // With a cluster file in the directory, `compare` finds another run directory first.
    std::fs::write(dir.path().join("cluster.yaml"), "nodes: [{id: 1}]\n").unwrap();
    compare();
}

/// The shortest and the longest times that the options accept still produce every output.
#[test]
fn extreme_times_are_reported() {
    let fakes = Fakes::start(1);
    let addr = fakes.addr(1);
    for time in ["1ms", "365d"] {
        let bench = ["--endpoints", &*addr, "bench", "-n", "5", "--details", "--expect", "ops>0"];
        let output = run(&[&bench[..], &["--outages-from", time, "--interval", time]].concat());
        assert_eq!(output.status.code(), Some(0), "{}", stderr(&output));
        assert!(stdout(&output).contains("  5 of 5\n"), "{}", stdout(&output));
    }
}

/// `raft-client` 0.1.5 saved this benchmark. Earlier versions did not write `rtt_us` and `misses`,
/// but only their old names.
#[test]
fn saved_benchmark_of_a_release_opens_and_compares() {
    let golden = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/golden/bench-0.1.5.json");
    let output = run(&["--json", "bench", "compare", golden, golden]);
    assert_eq!(output.status.code(), Some(0), "{}", stderr(&output));
    let comparison: serde_json::Value = serde_json::from_str(stdout(&output)).unwrap();
    let mut saved: serde_json::Value =
        serde_json::from_slice(&std::fs::read(golden).unwrap()).unwrap();
    assert_eq!(comparison["rows"][0]["before"], saved["ops_per_s"]);

    let fakes = Fakes::start(1);
    let addr = fakes.addr(1);
    let load = ["-c", "2", "-n", "200", "--mix", "put=1,get=1", "--keys", "10", "--no-files"];
    let bench = |more: &[&str]| run(&[&["--endpoints", &*addr, "bench"][..], &load, more].concat());
    // Only equal builds are comparable.
    let current = LoadReport::parse(stdout(&bench(&["--json"]))).unwrap();
    saved["client_debug_build"] = current.client_debug_build.into();
    saved["cluster"]["debug_build"] = current.cluster.debug_build.into();
    saved.as_object_mut().unwrap().remove("rtt_us").unwrap();
    for op in saved["ops"].as_array_mut().unwrap() {
        op.as_object_mut().unwrap().remove("misses").unwrap();
    }
    let file = tempfile::NamedTempFile::new().unwrap();
    serde_json::to_writer(&file, &saved).unwrap();

    // The verdict depends on the speed of this machine.
    let output = bench(&["--against", file.path().to_str().unwrap()]);
    assert_matches!(output.status.code(), Some(0 | 6 | 10), "{}", stderr(&output));
    for row in ["\nput average ", "\nget average "] {
        assert!(stdout(&output).contains(row), "{}", stdout(&output));
    }
}
