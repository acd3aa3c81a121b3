//! Commands that do not run a cluster: they print example files and schemas, inspect the machine,
//! and remove old files. Also covers clusters without a cluster file.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use serde_json::{Value, json};
use test_support::{Cluster, admit, built, finish, output, text, wait_for};

use super::control::by_name;
use super::schema;
use super::support::{CHAOS_CTL, chaos_ctl_in, code, intercepts_disks, intercepts_links, run_in};

/// The output of a command that must succeed without a warning.
pub(super) fn succeed(dir: &Path, args: &[&str]) -> String {
    let output = run_in(dir, args);
    assert_eq!((code(&output), text(&output.stderr).as_str()), (0, ""), "{args:?}: {output:?}");
    text(&output.stdout)
}

pub(super) fn rejected(dir: &Path, args: &[&str], exit_code: i32) -> String {
    let output = run_in(dir, args);
    assert_eq!(
        (code(&output), text(&output.stdout).as_str()),
        (exit_code, ""),
        "{args:?}: {output:?}"
    );
    by_name(&text(&output.stderr))
}

fn files(dir: &str) -> Vec<PathBuf> {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("../..");
    let entries = fs::read_dir(root.join(dir)).unwrap().flatten().map(|entry| entry.path());
    let files: Vec<_> = entries
        .filter(|path| path.extension().is_some_and(|extension| extension == "yaml"))
        .collect();
    assert!(!files.is_empty());
    files
}

fn parsed(yaml: &str) -> Value {
    serde_yaml::from_str(yaml).unwrap()
}

/// If the output goes to a file on a full disk, the command must fail.
#[test]
fn output_to_a_full_disk_fails() {
    for args in [&["schema", "cluster"][..], &["list"], &["plan", "kill-leader"]] {
        let full = fs::File::options().write(true).open("/dev/full").unwrap();
        let mut command = Command::new(CHAOS_CTL);
        command.args(args).stdin(Stdio::null()).stdout(full).stderr(Stdio::piped());
        let output = finish(command.spawn().unwrap());
        assert_eq!(code(&output), 1, "{args:?}");
        let stderr = text(&output.stderr);
        assert!(stderr.starts_with("error: could not write to standard output: "), "{stderr}");
    }
}

#[test]
fn shipped_files_match_their_schemas() {
    let dir = tempfile::tempdir().unwrap();
    let load = |of: &str| -> Value {
        serde_json::from_str(&succeed(dir.path(), &["schema", of])).unwrap()
    };
    let folders =
        [("cluster", "configs"), ("scenario", "configs/scenarios"), ("system", "configs/systems")];
    for (of, folder) in folders {
        let schema = load(of);
        for file in files(folder) {
            let faults = schema::faults(&schema, &parsed(&fs::read_to_string(&file).unwrap()));
            assert_eq!(faults, Vec::<String>::new(), "{}", file.display());
        }
    }
    let cluster = load("cluster");
    let init = parsed(&succeed(dir.path(), &["init", "-n", "5"]));
    assert_eq!(schema::faults(&cluster, &init), Vec::<String>::new());
    let system = load("system");
    let mut file = json!({"version": 1, "name": "a", "ports": ["A"], "start": "b", "client": "c"});
    assert_eq!(schema::faults(&system, &file), Vec::<String>::new());
    file["client"] = json!({"builtin": "redis"});
    let bank = parsed(include_str!("../../../raft-server/examples/bank/bank.yaml"));
    assert_eq!(schema::faults(&system, &bank), Vec::<String>::new());
    let scenario = load("scenario");
    let plan =
        |fault: Value| json!({"version": 1, "name": "a", "shows": "b.", "schedule": [fault]});
    let right = plan(json!({"at": "1s", "pause": {"for": "1s"}}));
    assert_eq!(schema::faults(&scenario, &right), Vec::<String>::new());
    for (schema, wrong) in [
        (&system, file),
        (&system, json!({"version": 1, "name": "a", "client": "c"})),
        (&cluster, json!({})),
        (&cluster, json!({"nodes": [{"id": 0}]})),
        (&cluster, json!({"nodes": [{"id": 1}], "raft": {"hartbeat": "50ms"}})),
        (&scenario, plan(json!({"pause": {"for": "1s"}}))),
        (&scenario, plan(json!({"at": "1s", "pause": {}}))),
        (&scenario, plan(json!({"at": "1s"}))),
        (&scenario, plan(json!({"at": "1s", "partition": {"shape": "star", "for": "1s"}}))),
    ] {
        assert!(!schema::faults(schema, &wrong).is_empty(), "{wrong}");
    }
}

#[test]
fn init_prints_a_cluster_file() {
    let dir = tempfile::tempdir().unwrap();
    let yaml = succeed(dir.path(), &["init", "--base-port", "9000", "--name", "mine"]);
    assert!(yaml.starts_with("# yaml-language-server: $schema=cluster.schema.json\n"), "{yaml}");
    fs::write(dir.path().join("cluster.yaml"), &yaml).unwrap();
    let status = run_in(dir.path(), &["status"]);
    assert_eq!(code(&status), 3, "the file must be valid: {status:?}");
    assert!(text(&status.stdout).contains("cluster mine,") && yaml.contains("9001 for peers"));
    for wrong in
        [&["init", "-n", "0"][..], &["init", "--base-port", "70000"], &["init", "--name", "a b"]]
    {
        assert!(rejected(dir.path(), wrong, 2).starts_with("error: "), "{wrong:?}");
    }
    assert!(rejected(dir.path(), &["schema", "house"], 2).contains("scenario"));
}

#[test]
fn completions_and_manual_pages() {
    let dir = tempfile::tempdir().unwrap();
    for shell in ["bash", "zsh", "fish"] {
        let script = succeed(dir.path(), &["completions", shell]);
        assert!(script.contains("power-loss") && script.contains("restart-after"), "{shell}");
    }
    succeed(dir.path(), &["man", "pages"]);
    for page in ["chaos-ctl.1", "chaos-ctl-up.1", "chaos-ctl-partition.1"] {
        assert!(dir.path().join("pages").join(page).is_file(), "{page}");
    }
    fs::write(dir.path().join("file"), "").unwrap();
    let hint = rejected(dir.path(), &["man", "file"], 2);
    assert!(hint.contains("hint: choose a writable directory"), "{hint}");
    assert!(rejected(dir.path(), &["completions", "cobol"], 2).starts_with("error: "));
}

#[test]
fn doctor_and_list_faults_describe_the_machine() {
    let dir = tempfile::tempdir().unwrap();
    let listed = succeed(dir.path(), &["list-faults"]);
    assert_eq!(listed.lines().count(), 18, "{listed}");
    let faults: Value =
        serde_json::from_str(&succeed(dir.path(), &["list-faults", "--json"])).unwrap();
    let clock = faults.as_array().unwrap().iter().find(|entry| entry["fault"] == "clock").unwrap();
    assert!(clock["how"].as_str().unwrap().contains("libfaketime"), "{clock}");

    let cluster = Cluster::supervised();
    built("raft-server");
    built("raft-client");
    let findings = |cluster: &Cluster| -> (i32, Value) {
        let output = cluster.run_chaos_ctl(&["doctor", "--json"]);
        (code(&output), serde_json::from_slice(&output.stdout).unwrap())
    };
    let about = |found: &Value, what: &str| {
        let all = found.as_array().unwrap();
        all.iter().find(|finding| finding["about"] == what).unwrap().clone()
    };
    let (_, found) = findings(&cluster);
    assert_eq!(about(&found, "ports")["text"], "all 9 ports of cluster test are free");
    assert_eq!(about(&found, "programs")["verdict"], "good", "{found}");
    assert!(
        found.as_array().unwrap().iter().all(|finding| finding["about"] != "browser"),
        "{found}"
    );
    let port = cluster.client_address(1);
    let _holder = std::net::TcpListener::bind(&port).unwrap();
    let (code, found) = findings(&cluster);
    let ports = about(&found, "ports");
    assert_eq!((code, &ports["verdict"]), (8, &json!("bad")), "{found}");
    let own = format!("n1's client address {port} is in use by process {}", std::process::id());
    assert!(ports["text"].as_str().unwrap().starts_with(&own), "{ports}");
}

/// A node's ports are consecutive, so an offset of 1 moves its peer port onto its client port.
#[test]
fn doctor_checks_shifted_ports_before_the_first_start() {
    let cluster = Cluster::supervised();
    // Concurrent tests take ports too, so these two need not be adjacent.
    let port = |address: String| address.parse::<std::net::SocketAddr>().unwrap().port();
    let mut ports =
        [(port(cluster.peer_address(1)), "peer"), (port(cluster.client_address(1)), "client")];
    ports.sort_unstable();
    let [(lower, kind), (higher, _)] = ports;
    let _holder = std::net::TcpListener::bind(("127.0.0.1", higher)).unwrap();
    let offset = (higher - lower).to_string();
    let output = cluster.run_chaos_ctl(&["doctor", "--port-offset", &offset, "--json"]);
    assert_eq!(code(&output), 8, "{output:?}");
    let expected = format!("n1's {kind} address 127.0.0.1:{higher} is in use");
    assert!(text(&output.stdout).contains(&expected), "{output:?}");
    assert!(!cluster.path(&format!(".raft/test-p{offset}")).exists());
}

/// Under a launcher with a seccomp filter, the kernel rejects a second filter.
#[test]
fn doctor_says_whether_the_machine_forbids_the_filter() {
    if !intercepts_links() || !intercepts_disks() {
        return;
    }
    let dir = tempfile::tempdir().unwrap();
    let seccomp = |launcher: chaos_intercept::Launcher| {
        let args = launcher.args(&[CHAOS_CTL, "doctor", "--json"].map(Into::into));
        let output = output(chaos_ctl_in(&dir, &[]).args(args));
        let found: Vec<Value> = serde_json::from_slice(&output.stdout).unwrap();
        found.into_iter().find(|finding| finding["about"] == "seccomp").unwrap()
    };
    assert_eq!(seccomp(chaos_intercept::Launcher::default())["verdict"], "good");
    let redirects = [(1, "127.0.0.1:1".parse().unwrap())].into();
    let forbidden =
        seccomp(chaos_intercept::Launcher { redirects, ..chaos_intercept::Launcher::default() });
    assert_eq!(forbidden["verdict"], "less");
    let text = forbidden["text"].as_str().unwrap();
    assert!(text.contains("WSL 2") && text.contains("no partition"), "{text}");
}

#[test]
fn clean_lists_before_it_removes() {
    let dir = tempfile::tempdir().unwrap();
    assert_eq!(succeed(dir.path(), &["clean"]), "nothing in .raft\n");
    let make = |name: &str, files: &[&str]| {
        for file in files {
            let path = dir.path().join(".raft").join(name).join(file);
            fs::create_dir_all(path.parent().unwrap()).unwrap();
            fs::write(path, "12345").unwrap();
        }
    };
    make("run-old", &["results.json", "lock", "load/lists.json"]);
    make("demo", &["lock", "n1/LOCK"]);
    make("by-hand", &["lock", "n2/LOCK"]);
    make("photos", &["me.jpg"]);
    let here = |name: &str| dir.path().join(".raft").join(name);
    std::os::unix::fs::symlink(here("photos"), here("linked")).unwrap();
    // A running server holds this lock, even if no supervisor has started it.
    let held = fs::File::open(here("by-hand/n2")).unwrap();
    held.lock().unwrap();
    let listed = succeed(dir.path(), &["clean"]);
    let expected = "     10 B      2 files  by-hand                  kept: locked by another \
                    process\n     10 B      2 files  demo                     a cluster and its \
                    data\n      5 B       1 file  photos                   kept: not created by \
                    this project\n     15 B      3 files  run-old                  a run\n\nremovable \
                    2, 25 B; --yes removes them\n";
    assert_eq!(listed, expected);
    assert!(
        rejected(dir.path(), &["clean", "nothing"], 2).starts_with("error: nothing not found in")
    );
    let one = succeed(dir.path(), &["clean", "run-old", "--yes"]);
    assert!(one.ends_with("\nremoved 1, 15 B\n"), "{one}");
    let all = succeed(dir.path(), &["clean", "--yes"]);
    assert!(all.ends_with("\nremoved 1, 10 B\n"), "{all}");
    for (name, stays) in
        [("run-old", false), ("demo", false), ("by-hand", true), ("photos", true), ("linked", true)]
    {
        assert_eq!(here(name).exists(), stays, "{name}");
    }
}

/// The name becomes part of a path. An invalid name must be rejected before anything is created.
#[test]
fn a_cluster_with_an_invalid_name_creates_no_directory() {
    let dir = tempfile::tempdir().unwrap();
    for name in ["../yy", "a b", ".hidden", ""] {
        let hint = rejected(dir.path(), &["up", "--nodes", "3", "--name", name], 2);
        assert!(hint.contains("use 1 to 64 letters, digits"), "{name}: {hint}");
    }
    assert_eq!(fs::read_dir(dir.path()).unwrap().count(), 0);
}

/// Without a cluster file, one is generated. Every command must find the cluster, its data must be
/// kept, and `--fresh` must start from scratch.
#[test]
fn cluster_file_is_optional() {
    admit();
    let dir = tempfile::tempdir().unwrap();
    let binary = built("raft-server");
    let server = binary.to_str().unwrap();
    assert!(rejected(dir.path(), &["status"], 2).contains("`chaos-ctl up` works without one"));
    let up = succeed(dir.path(), &["up", "--nodes", "3", "-d", "--wait", "--bin", server]);
    assert!(up.contains("cluster local, 3 nodes"), "{up}");
    let outcome = std::panic::catch_unwind(|| {
        // With the default election timeout, a busy machine can depose the leader at any time.
        let status = wait_for("a healthy cluster", || {
            let status = run_in(dir.path(), &["status"]);
            if status.status.success() { Ok(status) } else { Err(status) }
        });
        assert!(text(&status.stdout).contains(" leads (term "), "{status:?}");
        assert_eq!(text(&status.stderr), "");
        let live = succeed(dir.path(), &["clean", "--yes"]);
        assert!(
            live.contains("kept: in use by process ") && live.ends_with("removed 0, 0 B\n"),
            "{live}"
        );
        assert!(succeed(dir.path(), &["stop", "n3"]).contains("SIGTERM"));
        assert!(succeed(dir.path(), &["heal"]).contains("n3 started"));
        assert!(!succeed(dir.path(), &["logs", "n1", "-n", "1"]).is_empty());
    });
    // The command finds the cluster only through the current directory.
    assert!(succeed(dir.path(), &["down"]).contains("all processes exited"));
    outcome.unwrap();
    let hint = rejected(dir.path(), &["up", "--nodes", "5"], 2);
    assert!(hint.contains("contains a cluster of 3 nodes"), "{hint}");
    assert!(dir.path().join(".raft/local/n1").is_dir(), "the data is kept");
}

/// Two clusters from the same file must run side by side, and commands must find each of them.
#[test]
fn port_offset_gives_a_second_cluster_separate_ports_and_data() {
    let cluster = Cluster::supervised();
    let binary = built("raft-server");
    let server = binary.to_str().unwrap();
    let started = |args: &[&str]| {
        let output = cluster.run_chaos_ctl(&[args, &["-d", "--wait", "--bin", server]].concat());
        assert_eq!(code(&output), 0, "{output:?}");
    };
    let lost = cluster.run_chaos_ctl(&["down", "--port-offset", "2000"]);
    assert_eq!(code(&lost), 3, "{lost:?}");
    let hint = by_name(&text(&lost.stderr));
    assert!(hint.contains("hint: `chaos-ctl up --port-offset 2000` starts it"), "{hint}");
    started(&["up"]);
    started(&["up", "--port-offset", "2000"]);
    let status = |args: &[&str]| -> Value {
        let output = cluster.run_chaos_ctl(&[&["status", "--json"], args].concat());
        serde_json::from_slice(&output.stdout).unwrap()
    };
    let await_healthy = |args: &[&str]| {
        wait_for("a healthy cluster", || {
            status(args)["healthy"].as_bool().filter(|healthy| *healthy)
        })
    };
    await_healthy(&[]);
    await_healthy(&["--port-offset", "2000"]);
    let first = status(&[]);
    let second = status(&["--port-offset", "2000"]);
    assert_eq!((&first["cluster"], &second["cluster"]), (&json!("test"), &json!("test-p2000")));
    assert_ne!(first["nodes"][0]["pid"], second["nodes"][0]["pid"]);
    for args in [&["down"][..], &["down", "--port-offset", "2000"]] {
        let down = cluster.run_chaos_ctl(args);
        assert_eq!(code(&down), 0, "{down:?}");
        assert!(text(&down.stdout).contains("all processes exited"), "{down:?}");
    }
}

#[test]
fn status_watch_exits_when_its_output_is_closed() {
    use std::io::{BufRead as _, BufReader};
    let cluster = Cluster::supervised();
    let mut child = cluster.chaos_ctl(&["status", "--watch", "--json"]).spawn().unwrap();
    let mut lines = BufReader::new(child.stdout.take().unwrap()).lines();
    for _ in 0..2 {
        let line = lines.next().unwrap().unwrap();
        let report: Value = serde_json::from_str(&line).unwrap();
        assert_eq!(report["cluster"], "test");
    }
    drop(lines);
    let output = finish(child);
    assert_eq!(code(&output), 3, "it exits once its output is closed: {output:?}");
}
