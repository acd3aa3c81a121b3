//! Data under `/dev/shm`, which older versions stored in their working directory instead.

use std::fs;
use std::path::Path;
use std::process::Command;

use tempfile::{TempDir, tempdir, tempdir_in};
use test_support::{Cluster, TIME_LIMIT, server};

/// A cluster of one node, the directory below `/dev/shm`, and the command that starts the node.
struct Setup {
    cluster: Cluster,
    shared: TempDir,
    command: fn(&Cluster, &Path) -> Command,
}

impl Setup {
    fn new(command: fn(&Cluster, &Path) -> Command) -> Self {
        Self { cluster: Cluster::new(1), shared: tempdir_in("/dev/shm").unwrap(), command }
    }

    fn command_in(&self, working: &Path) -> Command {
        let mut command = (self.command)(&self.cluster, self.shared.path());
        command.current_dir(working);
        command
    }

    fn start_in(&mut self, working: &Path) {
        self.cluster.run(1, self.command_in(working));
    }

    fn error_in(&self, working: &Path) -> String {
        let mut command = assert_cmd::Command::from_std(self.command_in(working));
        let output = command.timeout(TIME_LIMIT).output().unwrap();
        assert_eq!(output.status.code(), Some(2), "{output:?}");
        String::from_utf8(output.stderr).unwrap()
    }

    /// Checks the node whose data directory has this name, and leaves it stopped.
    async fn check(&mut self, name: &str) {
        let first = tempdir().unwrap();
        let second = tempdir_in("/dev/shm").unwrap();
        self.start_in(first.path());
        self.cluster.put("key", b"value").await;
        self.cluster.kill(1);
        assert_eq!(fs::read_dir(first.path()).unwrap().count(), 0);

        let own = self.shared.path().join(name);
        let former = second.path().join(name);
        fs::rename(&own, &former).unwrap();
        let error = self.error_in(second.path());
        for part in [former.display().to_string(), format!(" to {}", own.display())] {
            assert!(error.contains(&part), "{error}");
        }
        assert!(!own.exists());

        fs::rename(&former, &own).unwrap();
        self.start_in(second.path());
        assert_eq!(self.cluster.get("key").await.unwrap(), b"value");
        self.cluster.kill(1);
    }
}

fn with_flags(cluster: &Cluster, dir: &Path) -> Command {
    let mut command = Command::new(env!("CARGO_BIN_EXE_raft-server"));
    command.env_clear().arg("--data-dir").arg(dir);
    command.arg(format!("--listen-peer-urls=http://{}", cluster.peer_address(1)));
    command.arg(format!("--listen-client-urls=http://{}", cluster.client_address(1)));
    command.args(["--heartbeat-interval=20", "--election-timeout=200"]);
    command
}

fn with_file(cluster: &Cluster, dir: &Path) -> Command {
    let file = dir.join("cluster.yaml");
    fs::write(&file, cluster.yaml("test", "").replace("data/n{id}", "n{id}")).unwrap();
    server(&file, 1)
}

#[tokio::test]
async fn node_with_a_cluster_file_never_starts_empty_next_to_its_data() {
    Setup::new(with_file).check("n1").await;
}

#[tokio::test]
async fn member_with_flags_never_starts_empty_next_to_its_data() {
    let mut setup = Setup::new(with_flags);
    setup.check("raft").await;

    // In another working directory, only the cluster file shows that an older version has run.
    let file = setup.shared.path().join("cluster.yaml");
    let text = fs::read_to_string(&file).unwrap();
    let older: Vec<_> = text.lines().filter(|line| !line.starts_with("# Relative")).collect();
    fs::write(&file, older.join("\n")).unwrap();
    fs::remove_dir_all(setup.shared.path().join("raft")).unwrap();
    let error = setup.error_in(setup.cluster.dir.path());
    assert!(error.contains("`raft` in its working directory"), "{error}");
}
