//! The parallel runs of a search cause no finding, and leave no process behind.

use std::fs::{self, File};

use chaos_files::progress::PROGRESS_FILE;
use nix::sys::signal::Signal;
use test_support::{KillOnDrop, Permit, finish, free_ports, processes_in, signal, text, wait_for};

use super::{Lab, assert_output};
use crate::support::CHAOS_CTL;

const ONE_NODE: (&str, &str) = ("ports:", "nodes: 1\nports:");

/// A search whose first run is `kill-all`.
const SEARCH: [&str; 6] = [
    "search",
    "--system=star.yaml",
    "--dir=run",
    "--jobs=2",
    "--seed=7",
    "--skip=power_loss,slow_disk,disk_error,pause",
];

impl Lab {
    /// Searches until a condition holds, and then sends a signal. Returns the exit code.
    fn search_until(&self, stop: Signal, condition: impl Fn() -> bool) -> Option<i32> {
        let _permit = Permit::load();
        let output = File::create(self.cluster.path("output")).unwrap();
        let mut command = self.command(CHAOS_CTL, &SEARCH);
        command.stdout(output.try_clone().unwrap()).stderr(output);
        let mut search = KillOnDrop(command.spawn().unwrap());
        wait_for("the search to make progress", || {
            assert_eq!(search.0.try_wait().unwrap(), None, "{}", self.read("output"));
            condition()
        });
        signal(&search.0, stop);
        let status = wait_for("the search to exit", || search.0.try_wait().unwrap());
        wait_for("all processes to exit", || processes_in(self.cluster.dir.path()).is_empty());
        status.code()
    }

    fn is_ready(&self, job: u64) -> bool {
        self.cluster.path(&format!("run/.jobs/{job}/{PROGRESS_FILE}")).exists()
    }
}

#[test]
#[ignore = "long: scripts/check runs it"]
fn signals_stop_all_runs_and_the_directory_can_be_reused() {
    let Some(lab) = Lab::new(&[ONE_NODE]) else { return };
    let are_both_ready = || lab.is_ready(1) && lab.is_ready(2);
    assert_eq!(lab.search_until(Signal::SIGKILL, are_both_ready), None);
    let is_running_again = || lab.read("output").contains("searching") && are_both_ready();
    assert_eq!(lab.search_until(Signal::SIGINT, is_running_again), Some(130));
    assert!(!lab.cluster.path("run/.jobs").exists());
    assert_eq!(lab.results("run")["seed"], 7, "the oldest run is saved");
}

#[test]
#[ignore = "long: scripts/check runs it"]
fn clusters_that_share_ports_or_files_run_one_at_a_time() {
    let (ports, _reservations) = free_ports(1);
    let declared = format!("{{CLIENT: {}, PEER: any}}", ports[0]);
    let undeclared = format!("settings: {{PORT: '{}', ", ports[0]);
    let uses_port = ("exec python3", "CLIENT=$PORT exec  python3");
    for (changes, reason, next_job) in [
        (vec![("[CLIENT, PEER]", &*declared)], "fixed ports", 1),
        (vec![("settings: {", &*undeclared), uses_port, uses_port], "the same port", 3),
        (vec![("start: ", "start: exec 3>>\"$HERE/shared\"; ")], "all clusters write", 3),
        (vec![("start: ", "start: DATA=$HERE ")], "nothing in $DATA", 2),
    ] {
        let Some(lab) = Lab::new(&[&changes[..], &[ONE_NODE]].concat()) else { return };
        assert_eq!(lab.search_until(Signal::SIGINT, || lab.is_ready(next_job)), Some(130));
        assert_output(&lab.read("output"), &["one scenario at a time", reason], &[]);
    }
}

#[test]
fn bad_input_is_not_retried() {
    let printed = Lab::empty().expect(2, &["search", "--bin=missing"]);
    assert_output(&printed, &["missing from --bin is not a file"], &["retrying"]);
}

/// A node that binds a fixed port late may exit after it has become ready.
#[test]
#[ignore = "long: scripts/check runs it"]
fn a_crash_before_any_fault_must_repeat_alone_and_an_error_keeps_the_json_result() {
    // The workload of the second cluster kills its node once. No later cluster starts.
    let start = "start: case $DIR in */[12]/n1) echo $$ >pid;; *) exit 7;; esac;";
    let client = "client: case $DIR in */2/n1) \
                  test -e ../states.jsonl && mkdir killed && kill -9 $(cat pid);; esac;";
    let Some(lab) = Lab::new(&[ONE_NODE, ("start:", start), ("client:", client)]) else { return };
    let printed = lab.expect(2, &[&SEARCH[..], &["--json"]].concat());
    assert_output(&printed, &[r#""findings":[]"#, r#""inconclusive":1"#, "error:"], &[]);
}

/// A node that hangs after a restart makes `kill-all` fail.
#[test]
#[ignore = "long: scripts/check runs it"]
fn an_outage_becomes_a_finding_when_it_repeats_alone() {
    let hang = "timeout: 5s\nstart: test -e started && sleep 300; touch started;";
    let Some(lab) = Lab::new(&[ONE_NODE, ("start:", hang)]) else { return };
    let (code, printed) = lab.execute(CHAOS_CTL, &[&SEARCH[..], &["--for=1ms"]].concat());
    // Other tests may overload the machine. The search must not pass even then.
    let verdict = match code {
        Some(6) => "FAIL kill-all",
        Some(10) => "kill-all timed out on an overloaded machine",
        _ => panic!("{code:?}: {printed}"),
    };
    let lines = ["INCONCLUSIVE kill-all: will be repeated alone", verdict];
    assert_output(&printed, &lines, &[".jobs"]);
}

/// Only the first cluster starts in time.
#[test]
#[ignore = "long: scripts/check runs it"]
fn search_stops_its_runs_when_the_time_is_up_and_reports_progress_beside_json() {
    let hang = "timeout: 1h\nstart: case $DIR in */1/n1) ;; *) sleep 3000;; esac;";
    let Some(lab) = Lab::new(&[ONE_NODE, ("start:", hang)]) else { return };
    let _permit = Permit::load();
    let args = [&SEARCH[..], &["--for=5s", "--json"]].concat();
    let output = finish(lab.command(CHAOS_CTL, &args).spawn().unwrap());
    let result: serde_json::Value = serde_json::from_slice(&output.stdout).unwrap();
    assert_eq!(result["scenarios"].as_array().unwrap().len(), 1, "{result:#}");
    assert_output(&text(&output.stderr), &["searching star for 5s", "kill-all"], &[]);
    wait_for("all processes to exit", || processes_in(lab.cluster.dir.path()).is_empty());
}

#[test]
#[ignore = "long: scripts/check runs it"]
fn the_first_violation_stops_the_other_runs() {
    // Only the second cluster diverges, at its first restart.
    let bug = "start: case $DIR in */2/n1) BUG=diverge;; esac;";
    let Some(lab) = Lab::new(&[ONE_NODE, ("start:", bug)]) else { return };
    let printed = lab.expect(5, &SEARCH);
    assert_output(&printed, &["run/report.html", "run run/scenario.yaml"], &[".jobs"]);
    assert_eq!(lab.results("run")["seed"], 8);
    wait_for("all processes to exit", || processes_in(lab.cluster.dir.path()).is_empty());
}

#[test]
#[ignore = "long: scripts/check runs it"]
fn an_interrupt_keeps_a_crash_and_edits_of_the_system_file_are_ignored() {
    // Only the second cluster crashes, at its first restart.
    let crash = "start: rm -f \"$HERE/star.yaml\"; echo >>starts; \
                 case $DIR-$(wc -l <starts) in */2/n1-2) exit 7;; esac;";
    let Some(lab) = Lab::new(&[ONE_NODE, ("start:", crash)]) else { return };
    let has_restarted_again =
        || fs::read(lab.cluster.path("run/.jobs/2/n1/starts")).is_ok_and(|starts| starts.len() > 2);
    assert_eq!(lab.search_until(Signal::SIGINT, has_restarted_again), Some(9));
}
