//! Chaos testing of a system defined by a system file. The system is `systems/star.py`, which has
//! selectable bugs.

mod compare;
mod custom;
mod errors;
mod parallel;
mod processes;
mod templates;
mod up;
mod verdicts;

use std::fs;
use std::process::{Command, Stdio};

use serde_json::Value;
use test_support::{Cluster, Permit, built, finish, has_python, text};

use super::support::{CHAOS_CTL, intercepts_disks, intercepts_links, path_with_python};

const SYSTEM: &str = r#"version: 1
name: star
ports: [CLIENT, PEER]
settings: {SYNC: "yes", BUG: ""}
start: exec python3 -S "$HERE/star.py" server
client: exec python3 -S "$HERE/star.py" client
operations: [put, get, status]
"#;

/// The arguments that run the scenario written by [`Lab::scenario`].
const RUN: [&str; 8] =
    ["run", "short.yaml", "--system", "star.yaml", "--dir", "run", "--seed", "7"];

/// A directory with the files of a system.
struct Lab {
    cluster: Cluster,
    /// Replaces `PATH`.
    path: Option<&'static str>,
}

impl Lab {
    fn empty() -> Self {
        built("raft-client");
        Self { cluster: Cluster::supervised(), path: None }
    }

    /// Each change replaces a substring of [`SYSTEM`]. Returns `None` if the test must be skipped.
    fn new(changes: &[(&str, &str)]) -> Option<Self> {
        let path = has_python().then(path_with_python)?;
        let lab = Self { path: Some(path), ..Self::empty() };
        fs::write(lab.cluster.path("star.py"), include_str!("systems/star.py")).unwrap();
        lab.system(changes);
        Some(lab)
    }

    fn with_disk_faults(changes: &[(&str, &str)]) -> Option<Self> {
        Self::new(changes).filter(|_| intercepts_disks())
    }

    fn with_link_faults(changes: &[(&str, &str)]) -> Option<Self> {
        Self::new(changes).filter(|_| intercepts_links())
    }

    fn system(&self, changes: &[(&str, &str)]) {
        let mut yaml = SYSTEM.to_owned();
        for (old, new) in changes {
            assert!(yaml.contains(old), "{old}");
            yaml = yaml.replacen(old, new, 1);
        }
        fs::write(self.cluster.path("star.yaml"), yaml).unwrap();
    }

    /// Writes a scenario with a single fault.
    fn scenario(&self, nodes: u16, fault: &str) {
        let yaml = format!(
            "version: 1\nname: short\nshows: Little.\nnodes: {nodes}\nwarmup: 200ms\n\
             load: {{concurrency: 4}}\nguards: {{max_down: all}}\nschedule: [{{at: 0s, {fault}}}]\n"
        );
        fs::write(self.cluster.path("short.yaml"), yaml).unwrap();
    }

    fn command(&self, binary: &str, args: &[&str]) -> Command {
        let mut command = Command::new(binary);
        command.args(args).current_dir(self.cluster.path(""));
        command.envs(self.path.map(|path| ("PATH", path)));
        command.stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::piped());
        command
    }

    /// Returns the exit code, and the output with whitespace collapsed.
    fn execute(&self, binary: &str, args: &[&str]) -> (Option<i32>, String) {
        let _permit = args.iter().find_map(|arg| match *arg {
            "search" => Some(Permit::load()),
            "short.yaml" | "replay" => Some(Permit::brief_load()),
            _ => None,
        });
        let output = finish(self.command(binary, args).spawn().unwrap());
        let printed = text(&output.stdout) + &text(&output.stderr);
        (output.status.code(), printed.split_whitespace().collect::<Vec<_>>().join(" "))
    }

    /// Waits for the expected exit code, and returns the output.
    fn expect_command(&self, expected: i32, binary: &str, args: &[&str]) -> String {
        let (code, printed) = self.execute(binary, args);
        assert_eq!(code, Some(expected), "{printed}");
        printed
    }

    fn expect(&self, code: i32, args: &[&str]) -> String {
        self.expect_command(code, CHAOS_CTL, args)
    }

    fn run(&self, code: i32, more: &[&str]) -> String {
        self.expect(code, &[&RUN, more].concat())
    }

    fn read(&self, file: &str) -> String {
        fs::read_to_string(self.cluster.path(file)).unwrap()
    }

    fn results(&self, dir: &str) -> Value {
        serde_json::from_str(&self.read(&format!("{dir}/results.json"))).unwrap()
    }

    /// The verdict of one of the run's checks.
    fn check(&self, claim: &str) -> Value {
        let results = self.results("run");
        let check =
            results["claims"].as_array().unwrap().iter().find(|check| check["claim"] == claim);
        check.unwrap_or_else(|| panic!("{results:#}"))["verdict"].clone()
    }
}

#[track_caller]
fn assert_output(printed: &str, present: &[&str], absent: &[&str]) {
    for phrase in present {
        assert!(printed.contains(phrase), "`{phrase}` not found in: {printed}");
    }
    for phrase in absent {
        assert!(!printed.contains(phrase), "unexpected `{phrase}` in: {printed}");
    }
}
