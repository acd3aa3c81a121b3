//! `chaos-ctl` removes and overwrites only what it created. The commands run among the user's files
//! and symbolic links, which must stay as they are.

use std::fs;
use std::os::unix::fs::symlink;
use std::path::{Path, PathBuf};

use raft_config::discovery::MARKER_FILE;
use test_support::{Cluster, Permit, built, has_python, output, text};

use super::support::{chaos_ctl_in, code, path_with_python};

/// Names that `chaos-ctl` uses in its own directories.
const TEMPTING_NAMES: [&str; 12] = [
    "clocks/n1",
    "disks/n1/photo.jpg",
    "events.jsonl",
    "history.jsonl",
    "load/lists.json",
    "lock",
    "logs/faults.log",
    "report.html",
    "results.json",
    "runner.log",
    "scenario.yaml",
    "state.json",
];

/// Runs a cluster until it is ready.
const UP: &str = "up --duration 1ms";

/// A project with a cluster file, and the files that the user has put there.
struct Project {
    cluster: Cluster,
    /// Each path, with its content or the target of its link.
    files: Vec<(PathBuf, Vec<u8>)>,
}

impl Project {
    /// A project whose cluster keeps its logs in `logs`, next to the cluster file.
    fn new() -> Self {
        built("raft-server");
        built("raft-client");
        let mut project = Self { cluster: Cluster::supervised(), files: Vec::new() };
        project.configure("runner: {", "runner: {logs: {dir: logs}, ");
        for name in TEMPTING_NAMES.iter().chain(&[".git/HEAD", "photos/one.jpg"]) {
            project.add_file(name);
        }
        project
    }

    fn configure(&self, old: &str, new: &str) {
        let yaml = fs::read_to_string(self.cluster.config()).unwrap();
        assert!(yaml.contains(old), "{yaml}");
        fs::write(self.cluster.config(), yaml.replace(old, new)).unwrap();
    }

    fn add_file(&mut self, name: &str) {
        let path = self.new_path(name);
        fs::write(&path, format!("the only copy of {name}")).unwrap();
        self.protect(&path);
    }

    fn add_link(&mut self, name: &str, target: &str) {
        let path = self.new_path(name);
        symlink(self.cluster.path(target), &path).unwrap();
        self.protect(&path);
    }

    /// Adds files and links to a directory of `chaos-ctl`.
    fn add_notes(&mut self, dir: &str) {
        self.add_file(&format!("{dir}/notes.txt"));
        self.add_file(&format!("{dir}/logs/saved.log"));
        self.add_file(&format!("{dir}/baselines/notes.json"));
        self.add_link(&format!("{dir}/photos"), "photos");
    }

    fn new_path(&self, name: &str) -> PathBuf {
        let path = self.cluster.path(name);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        path
    }

    /// Requires everything at this path to stay as it is.
    fn protect(&mut self, path: &Path) {
        if let Some(content) = content(path) {
            self.files.push((path.to_owned(), content));
            return;
        }
        for entry in fs::read_dir(path).unwrap() {
            self.protect(&entry.unwrap().path());
        }
    }

    fn discard(&mut self, name: &str) {
        let path = self.cluster.path(name);
        self.files.retain(|(file, _)| *file != path);
        fs::remove_file(path).unwrap();
    }

    /// Runs `chaos-ctl`, checks its exit code and the user's files, and returns its output.
    #[track_caller]
    fn expect(&self, codes: &[i32], command: &str) -> String {
        let args: Vec<&str> = command.split(' ').collect();
        let mut chaos_ctl = chaos_ctl_in(&self.cluster.dir, &args);
        if command.contains("mine.yaml") {
            chaos_ctl.env("PATH", path_with_python());
        }
        let output = output(&mut chaos_ctl);
        let printed = text(&output.stdout) + &text(&output.stderr);
        for (path, expected) in &self.files {
            let is_intact = content(path).as_ref() == Some(expected);
            assert!(is_intact, "`{command}` changed {}:\n{printed}", path.display());
        }
        assert!(codes.contains(&code(&output)), "{command}: {}\n{printed}", output.status);
        printed
    }

    fn has(&self, name: &str) -> bool {
        self.cluster.path(name).exists()
    }

    fn identity(&self, dir: &str) -> Vec<u8> {
        fs::read(self.cluster.path(dir).join("IDENTITY")).unwrap()
    }
}

/// The content of a file, or the target of a link.
fn content(path: &Path) -> Option<Vec<u8>> {
    match fs::read_link(path) {
        Ok(target) => Some(target.into_os_string().into_encoded_bytes()),
        Err(_) => fs::read(path).ok(),
    }
}

#[test]
fn cluster_commands_keep_the_users_files() {
    let mut project = Project::new();
    project.protect(&project.cluster.config());
    project.expect(&[0], &format!("{UP} --lab"));
    project.add_notes(".raft/test");
    project.add_link(".raft/linked", "photos");
    project.add_file(".raft/album/results.json");
    let first = project.identity(".raft/test/n1");
    // The user's copy of a data directory has the cluster's identity too.
    fs::write(project.new_path(".raft/test/n1-copy/IDENTITY"), &first).unwrap();
    project.protect(&project.cluster.path(".raft/test/n1-copy"));
    // Outside `.raft`, a directory that is named after its cluster may hold a real deployment.
    fs::write(project.new_path("srv/test/n1/IDENTITY"), &first).unwrap();
    project.protect(&project.cluster.path("srv"));
    project.expect(&[0], "clean --dir srv --yes");

    project.expect(&[0], "up --fresh --lab --detach --wait");
    project.expect(&[0], "down");
    assert_ne!(project.identity(".raft/test/n1"), first);
    for command in ["clean -f cluster.yaml --yes", "clean --yes", "clean --dir . --yes"] {
        project.expect(&[0], command);
    }
    assert!(!project.has(".raft/test/n1") && !project.has(".raft/test/events.jsonl"));
}

#[test]
fn no_command_writes_through_a_link_or_to_an_unmarked_directory() {
    let mut project = Project::new();
    let run = "run kill-leader --dir .raft/test";
    for name in ["lock", "disks/n1/photo.jpg", "events.jsonl"] {
        let name = format!(".raft/test/{name}");
        project.add_file(&name);
        for command in ["up --lab", "up --detach", run] {
            project.expect(&[2], command);
        }
        project.expect(&[0], "clean --yes");
        project.discard(&name);
        fs::remove_dir_all(project.cluster.path(".raft/test")).unwrap();
    }
    for command in ["run kill-leader --dir .", "search --dir .", "run kill-leader --dir disks"] {
        project.expect(&[2], command);
    }

    fs::write(project.new_path(&format!(".raft/test/{MARKER_FILE}")), "").unwrap();
    let links = TEMPTING_NAMES.iter().filter(|name| !name.starts_with("disks"));
    let links = links.map(|name| (*name, "photos/one.jpg"));
    for (name, target) in [("disks", "photos"), ("logs", "logs")].into_iter().chain(links) {
        let name = format!(".raft/test/{name}");
        project.add_link(&name, target);
        for command in ["up --lab", "up --detach", run] {
            let printed = project.expect(&[2], command);
            assert!(printed.contains("is a symbolic link"), "{printed}");
        }
        project.discard(&name);
    }
}

#[test]
fn fresh_wipes_only_the_stopped_nodes_of_this_cluster() {
    let mut project = Project::new();
    project.configure("storage: {", "storage: {dir: 'data/n{id}', ");
    let fresh = format!("{UP} --fresh");
    project.add_file("data/n3/wal/photo.jpg");
    project.expect(&[2], &fresh);
    project.discard("data/n3/wal/photo.jpg");
    project.expect(&[0], UP);
    let first = project.identity("data/n1");

    for name in ["notes.txt", "snapshots/before-upgrade.backup", "wal/notes.log"] {
        let name = format!("data/n3/{name}");
        project.add_file(&name);
        let printed = project.expect(&[2], &fresh);
        assert!(printed.contains(name.trim_start_matches("data/n3/")), "{printed}");
        project.discard(&name);
    }

    let node = fs::File::open(project.cluster.path("data/n3")).unwrap();
    node.lock().unwrap();
    project.expect(&[2], &fresh);
    node.unlock().unwrap();

    project.configure("name: test", "name: other");
    project.expect(&[2], &fresh);
    project.configure("name: other", "name: test");
    assert_eq!(project.identity("data/n1"), first, "a rejected command wipes no node");

    // A data directory may be a link to another disk.
    fs::rename(project.cluster.path("data/n1"), project.cluster.path("disk")).unwrap();
    project.add_link("data/n1", "disk");
    project.expect(&[0], &fresh);
    assert_ne!(project.identity("disk"), first);
}

/// A kill or a full disk can stop a node before it has an identity.
#[test]
fn the_files_of_an_interrupted_start_can_be_removed() {
    let project = Project::new();
    let dir = project.cluster.path(".raft/test");
    for command in [&format!("{UP} --fresh"), "clean --yes"] {
        for name in [MARKER_FILE, ".raft-a1B2c3.part"] {
            fs::write(project.new_path(&format!(".raft/test/{name}")), "").unwrap();
        }
        drop(fs::remove_dir_all(dir.join("n1")));
        for name in ["LOCK", "IDENTITY.tmp", "wal/spare-0.tmp"] {
            fs::write(project.new_path(&format!(".raft/test/n1/{name}")), "").unwrap();
        }
        project.expect(&[0], command);
    }
    assert!(!dir.exists());
}

/// Version 0.1.5 wrote no marker, and put its lock next to any `logs` directory.
#[test]
fn directories_without_a_marker_are_recognised() {
    let mut project = Project::new();
    project.expect(&[0], UP);
    let marker = project.cluster.path(".raft/test").join(MARKER_FILE);
    fs::remove_file(&marker).unwrap();
    let first = project.identity(".raft/test/n1");
    project.expect(&[0], UP);
    assert_eq!(project.identity(".raft/test/n1"), first);

    fs::remove_file(&marker).unwrap();
    project.expect(&[0], "clean --yes");
    assert!(!project.has(".raft/test"));

    for name in ["cluster.yaml", "scenario.yaml", "events.jsonl"] {
        project.add_file(&format!("shop/{name}"));
    }
    fs::write(project.cluster.path("shop/lock"), "1234\n").unwrap();
    project.expect(&[0], "clean --dir . --yes");
    project.expect(&[2], "run kill-leader --dir shop");
}

/// A short run may be inconclusive.
const FINISHED: [i32; 2] = [0, 10];

#[test]
#[ignore = "long: scripts/check runs it"]
fn runs_keep_the_users_files_and_cluster() {
    let _permit = Permit::load();
    let mut project = Project::new();
    project.expect(&[0], UP);
    project.protect(&project.cluster.config());
    project.protect(&project.cluster.path(".raft/test"));
    let scenario = "version: 1\nname: short\nshows: Little.\nwarmup: 0s\nload: {rate: 200}\n\
                    schedule: [{at: 0s, power_loss: {target: follower, downtime: 100ms}}]\n";
    fs::write(project.cluster.path("short.yaml"), scenario).unwrap();

    let dir = ".raft/run-short";
    project.expect(&FINISHED, "run short.yaml -f cluster.yaml --baseline");
    project.add_notes(dir);
    project.add_notes(&format!("{dir}/calm"));
    // Version 0.1.5 wrote no marker.
    fs::remove_file(project.cluster.path(dir).join(MARKER_FILE)).unwrap();
    project.expect(&FINISHED, "run short.yaml");
    assert!(!project.has(&format!("{dir}/calm/results.json")));
    project.expect(&FINISHED, &format!("replay {dir} --dir {dir}"));
    project.expect(&FINISHED, &format!("search --for 1ms --jobs 1 --dir {dir}"));

    let report = project.cluster.path(dir).join("report.html");
    fs::remove_file(&report).unwrap();
    symlink(project.cluster.path("report.html"), report).unwrap();
    project.expect(&[0], &format!("report {dir}"));

    project.expect(&[0], "clean run-short --yes");
    let left = fs::read_dir(project.cluster.path(dir)).unwrap();
    let mut left: Vec<_> = left.map(|entry| entry.unwrap().file_name()).collect();
    left.sort();
    assert_eq!(left, [MARKER_FILE, "baselines", "calm", "logs", "notes.txt", "photos"]);
}

/// A third-party node takes no lock, and the user may start one by hand.
#[test]
#[ignore = "long: scripts/check runs it"]
fn the_data_of_another_system_is_wiped_only_if_it_is_unused() {
    if !has_python() {
        return;
    }
    let _permit = Permit::load();
    let mut project = Project::new();
    project.expect(&[0], "init --system mine");
    let check = "check-system mine.yaml --dir run";
    project.expect(&[0], check);
    project.add_notes("run");

    project.add_file("run/n1/data/open");
    let file = fs::File::options().append(true).open(project.cluster.path("run/n1/data/open"));
    project.expect(&[2], check);
    project.expect(&[2], "search --system mine.yaml --dir run");
    project.expect(&[0], "clean --dir . --yes");
    drop(file.unwrap());
    project.discard("run/n1/data/open");

    fs::remove_dir_all(project.cluster.path("run/n1")).unwrap();
    project.add_link("run/n1", "photos");
    project.expect(&[2], check);
    project.expect(&[0], "clean --dir . --yes");
    assert!(!project.has("run/n2"));
}
