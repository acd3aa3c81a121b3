//! `bench` generates the requested workload, and warns about misleading results.

use std::collections::BTreeSet;
use std::fs;
use std::process::Command;

use serde_json::Value;
use test_support::{Cluster, built, has_python, output};

use crate::command_line::{run, stdout};
use crate::fake::{Act, Fakes};
use crate::tls::run_certs;
use crate::tls::text;

fn report(fakes: &Fakes, arguments: &str) -> Value {
    let addr = fakes.addr(1);
    let bench = ["--endpoints", &addr, "bench", "--json", "--keep-keys"];
    let output = run(&[&bench[..], &arguments.split(' ').collect::<Vec<_>>()].concat());
    serde_json::from_slice(&output.stdout).unwrap_or_else(|_| panic!("{}", text(&output)))
}

/// Each connection has its own session, so counting sessions counts connections.
#[test]
fn the_report_counts_the_connections_that_carried_requests() {
    for (load, connections) in [
        ("-c 12 -n 200", 1),
        ("-c 12 -n 200 --connections 4", 4),
        ("-c 3 -n 200 --connections 8 --pipeline 2", 3),
        ("-c 12 -n 2 --connections 4", 2),
    ] {
        let fakes = Fakes::start(1);
        let report = report(&fakes, load);
        let sessions: BTreeSet<u64> =
            fakes.world().writes.iter().map(|(_, session)| session.id).collect();
        assert_eq!(sessions.len(), connections, "{load}");
        assert_eq!(report["connections_used"], connections, "{load}");
    }
}

/// The node never responds to writes, so each of the 50 scheduled writes needs its own client.
#[test]
fn a_rate_gets_as_many_clients_as_it_needs() {
    let fakes = Fakes::start(1);
    fakes.script(1, [Act::Hang; 1000]);
    let report = report(&fakes, "--rate 250 -z 200ms -w 0s -t 1m");
    assert_eq!((&report["unknown"], &report["dropped"]), (&50.into(), &0.into()), "{report}");
}

/// The node ignores the first write, and the client retries it only after the run's duration has
/// elapsed.
#[test]
fn a_pause_at_the_end_drops_no_request() {
    let fakes = Fakes::start(1);
    fakes.script(1, [Act::Hang]);
    let report = report(&fakes, "-c 1 --rate 100 -z 100ms -w 0s -t 150ms");
    assert_eq!((&report["ok"], &report["dropped"]), (&10.into(), &0.into()), "{report}");
}

#[test]
fn permission_denied_fails_expectations_and_reports_the_prefix() {
    let mut real = Cluster::new(3);
    run_certs(&real, &["web"]);
    let file = real.config();
    let rules = "access: {admin: all, web: {write: [web/]}}\n";
    fs::write(&file, fs::read_to_string(&file).unwrap() + rules).unwrap();
    real.start_all();
    let load = ["-z", "1h", "-w", "0s", "--rate", "50", "--wait", "1m", "--expect", "unavail<1h"];
    let output = real.run_client(&[&["--cert", "certs/web.pem", "bench"][..], &load].concat());
    let report = text(&output);
    assert_eq!(output.status.code(), Some(6), "{report}");
    for part in ["permission denied for the key prefix", "NOT MET: no write succeeded"] {
        assert!(report.contains(part), "{report}");
    }

    let output = real.run_client(&["--cert", "certs/web.pem", "bench", "--mix", "get"]);
    let report = text(&output);
    assert_eq!(output.status.code(), Some(4), "{report}");
    assert!(report.contains("could not write the keys") && !report.contains("delete"), "{report}");
}

/// An unpacked histogram takes 0.3 MiB, so 300 short intervals show how much memory an hours-long
/// run would need.
#[test]
#[ignore = "long: scripts/check runs it"]
fn saving_a_run_does_not_unpack_all_its_intervals_at_once() {
    const PRINT_PEAK_KIB: &str = "import resource, subprocess, sys
subprocess.run(sys.argv[1:], stdout=subprocess.DEVNULL, check=True)
print(resource.getrusage(resource.RUSAGE_CHILDREN).ru_maxrss)";
    if !has_python() {
        return;
    }
    let fakes = Fakes::start(1);
    let dir = tempfile::tempdir().unwrap();
    let peak_mib = |interval: &str| {
        let mut command = Command::new("python3");
        command.args(["-c", PRINT_PEAK_KIB]).arg(built("raft-client"));
        command.args(["--endpoints", &fakes.addr(1), "bench", "-c", "2", "-z", "3s"]);
        command.args(["--interval", interval, "--out"]).arg(dir.path());
        let output = output(&mut command);
        assert!(output.status.success(), "{}", text(&output));
        stdout(&output).trim().parse::<u64>().unwrap() >> 10
    };
    let few = peak_mib("1s");
    let many = peak_mib("10ms");
    assert!(many < few + 20, "{few} MiB for 3 intervals, and {many} MiB for 300");
}
