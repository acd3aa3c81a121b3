//! `set-config --reconcile` with its variants, and `health --can-stop`, against real servers.
//! Unless a test says otherwise, they run with `--join`.

use std::collections::BTreeSet;
use std::fs::{self, File};
use std::net::TcpListener;
use std::process::{Command, Output, Stdio};

use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use raft_api::pb::FoundRequest;
use raft_sdk::{Client, FaultKind, MemberRole};
use serde_json::{Value, json};
use test_support::{Cluster, KillOnDrop, finish, output, server, until};

use crate::library::long_timeouts;

/// The exit code for a timeout.
const TIMED_OUT: i32 = 124;

/// Up to five nodes. The file `N.yaml` lists the first N of them.
pub(crate) struct Joiners {
    pub(crate) cluster: Cluster,
}

impl Joiners {
    pub(crate) fn start(ids: &[u64]) -> Self {
        let cluster = Cluster::new(5);
        // The commands must find their nodes without the default cluster file.
        fs::remove_file(cluster.config()).unwrap();
        for count in [1, 3, 5] {
            let yaml = cluster.yaml_of_first(count, "joiners", "");
            fs::write(cluster.path(&format!("{count}.yaml")), yaml).unwrap();
        }
        let mut joiners = Self { cluster };
        for &id in ids {
            joiners.start_node(id);
        }
        joiners
    }

    /// A three-node cluster that stores one key.
    fn bootstrapped() -> Self {
        let joiners = Self::start(&[1, 2, 3]);
        joiners.succeeds("set-config --file 3.yaml --bootstrap");
        joiners.succeeds("-f 3.yaml put key value");
        joiners.succeeds("set-config --file 3.yaml --reconcile --wait");
        joiners
    }

    fn start_node(&mut self, id: u64) {
        self.start_with(id, if id <= 3 { "3.yaml" } else { "5.yaml" }, &["--join"]);
    }

    pub(crate) fn start_with(&mut self, id: u64, file: &str, options: &[&str]) {
        let mut server = server(&self.cluster.path(file), id);
        server.args(options);
        self.cluster.clear_log(id);
        self.cluster.run(id, server);
    }

    pub(crate) fn kill(&mut self, ids: &[u64]) {
        for &id in ids {
            self.cluster.kill(id);
        }
    }

    /// Kills the node and deletes its data directory.
    pub(crate) fn wipe(&mut self, id: u64) {
        self.cluster.kill(id);
        fs::remove_dir_all(self.cluster.data_dir(id)).unwrap();
    }

    fn command(&self, line: &str) -> Command {
        let mut client = Command::new(assert_cmd::cargo::cargo_bin!("raft-client"));
        client
            .current_dir(&self.cluster.dir)
            .args(line.split(' '))
            .env_clear()
            .env("RAFT_TIMEOUT", "60s");
        client.stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::piped());
        client
    }

    pub(crate) fn succeeds(&self, line: &str) -> String {
        let output = output(&mut self.command(line));
        assert!(output.status.success(), "{line}: {output:?}");
        String::from_utf8(output.stdout).unwrap()
    }

    /// Runs the commands concurrently.
    pub(crate) fn run_concurrently<const N: usize>(&self, lines: [&str; N]) -> [Output; N] {
        let children = lines.map(|line| self.command(line).spawn().unwrap());
        children.map(finish)
    }

    /// Starts a command, with standard error redirected to `messages`.
    fn spawn(&self, line: &str) -> KillOnDrop {
        let log = File::create(self.cluster.path("messages")).unwrap();
        KillOnDrop(self.command(line).stderr(log).spawn().unwrap())
    }

    fn messages(&self) -> String {
        fs::read_to_string(self.cluster.path("messages")).unwrap()
    }

    /// Starts a command and returns once it reports that it is waiting because of `reason`.
    pub(crate) async fn waiting(&self, line: &str, reason: &str) -> KillOnDrop {
        let mut command = self.spawn(line);
        until(reason, async || {
            assert_eq!(command.0.try_wait().unwrap(), None, "{}", self.messages());
            self.messages().contains(reason)
        })
        .await;
        command
    }

    fn addr(&self, id: u64) -> String {
        self.cluster.client_address(id)
    }

    pub(crate) fn client(&self) -> Client {
        Client::new(long_timeouts(self.cluster.running().map(|id| self.addr(id))))
    }

    pub(crate) async fn voters(&self) -> Vec<u64> {
        let members =
            self.client().configuration().await.into_iter().flat_map(|config| config.members);
        members.filter(|member| member.role == MemberRole::Voter).map(|member| member.id).collect()
    }

    async fn identity(&self, id: u64) -> raft_sdk::internal::NodeIdentity {
        until("a response", async || self.client().identity(&self.addr(id)).await).await
    }
}

#[tokio::test]
async fn bootstrap_requires_all_nodes_and_happens_once() {
    const BOOTSTRAP: &str = "set-config --file 3.yaml --bootstrap --wait";
    let mut joiners = Joiners::start(&[1, 2]);
    drop(
        joiners
            .waiting(BOOTSTRAP, "bootstrapping requires all nodes, but n3 is not responding")
            .await,
    );
    assert!(joiners.identity(1).await.members.is_empty());
    joiners.start_node(3);
    for output in joiners.run_concurrently([BOOTSTRAP; 3]) {
        assert!(output.status.success(), "{output:?}");
    }
    let mut clusters = BTreeSet::new();
    for id in 1..=3 {
        let identity = joiners.identity(id).await;
        assert_eq!(
            (identity.format_version, identity.machine_version),
            (identity.format_version_max, identity.machine_version_max)
        );
        clusters.insert(identity.cluster_id);
    }
    assert!(clusters.len() == 1 && !clusters.contains(&0), "{clusters:?}");
    assert_eq!(joiners.voters().await, [1, 2, 3]);
    assert_eq!(joiners.succeeds(BOOTSTRAP), "nothing to do\n");
    let log = fs::read_to_string(joiners.cluster.path("n1.log")).unwrap();
    assert!(!log.contains("is a copy"), "{log}");
}

/// The nodes run without `--join`. The port of n3 accepts connections, as no node on loopback waits
/// for a peer that refuses them.
#[tokio::test]
async fn bootstrap_overrides_the_wait_for_all_initial_members() {
    const BOOTSTRAP: &str = "set-config --file 3.yaml --bootstrap";
    let mut joiners = Joiners::start(&[]);
    let silent = [2, 3].map(|id| TcpListener::bind(joiners.cluster.peer_address(id)).unwrap());
    let [second, third] = silent;
    joiners.start_with(1, "3.yaml", &[]);
    drop(joiners.waiting(BOOTSTRAP, "bootstrapping requires a majority").await);
    let incarnation = joiners.identity(1).await.incarnation;
    for empty_nodes in [vec![1], vec![2, 3], vec![1, 4]] {
        let request = FoundRequest { incarnation, empty_nodes };
        let fault = joiners.client().found(&joiners.addr(1), request).await.unwrap_err();
        assert_eq!(fault.kind, FaultKind::Rejected, "{fault}");
    }

    drop(second);
    joiners.start_with(2, "3.yaml", &[]);
    let status = until("n1 to wait only for n3", async || {
        let [status] = joiners.run_concurrently(["-f 3.yaml status -o json"]);
        let status: Value = serde_json::from_slice(&status.stdout).unwrap();
        (status["nodes"][0]["waiting_for"] == json!([3])).then_some(status)
    })
    .await;
    assert_eq!(status["nodes"][0]["in_doubt"], true, "{status}");
    assert!(status["problems"].to_string().contains("--bootstrap"), "{status}");

    let [bootstrap] = joiners.run_concurrently([BOOTSTRAP]);
    assert!(bootstrap.status.success(), "{bootstrap:?}");
    let notes = String::from_utf8(bootstrap.stderr).unwrap();
    assert!(notes.contains("bootstrapping the cluster without n3"), "{notes}");
    joiners.succeeds("-f 3.yaml put key value");
    drop(third);
    joiners.start_with(3, "3.yaml", &[]);
    joiners.succeeds("set-config --file 3.yaml --reconcile --wait");
}

/// Simulates bootstrap requests from a client that was paused, or has a different cluster file.
#[tokio::test]
async fn node_rejects_a_bootstrap_that_may_have_missed_a_cluster() {
    let joiners = Joiners::start(&[1, 2]);
    let first = joiners.identity(1).await.incarnation;
    let second = joiners.identity(2).await.incarnation;
    let found = async |id, incarnation, nodes: &[u64]| {
        let request = FoundRequest { incarnation, empty_nodes: nodes.to_vec() };
        let client = Client::new(long_timeouts([joiners.addr(id)]));
        client.found(&joiners.addr(id), request).await.map_err(|fault| fault.detail)
    };
    for (id, incarnation, nodes, reason) in [
        (1, first ^ 1, &[1, 2, 3][..], "n1 now has a different data directory"),
        (1, first, &[1], "the cluster file of n1 lists different nodes"),
        (2, second, &[1, 2, 3], "n2 is not the voter with the lowest ID in its cluster file"),
    ] {
        assert_eq!(found(id, incarnation, nodes).await, Err(reason.to_owned()));
    }
    found(1, first, &[1, 2, 3]).await.unwrap();
    joiners.succeeds("-f 1.yaml put key value");
    assert_eq!(
        found(1, first, &[1, 2, 3]).await,
        Err("n1 already belongs to a cluster".to_owned())
    );
    assert_eq!(joiners.succeeds("-f 1.yaml get key -o raw").trim(), "value");
}

#[tokio::test]
async fn quorum_loss_triggers_neither_replacement_nor_bootstrap() {
    let mut joiners = Joiners::bootstrapped();
    for id in [1, 2] {
        joiners.wipe(id);
        joiners.start_node(id);
    }
    drop(joiners.waiting("set-config --file 3.yaml --bootstrap", "n1 is empty; n2 is empty").await);
    assert!(joiners.identity(1).await.members.is_empty());
    assert_eq!(joiners.identity(3).await.members.len(), 3);
    assert_eq!(joiners.succeeds("set-config --file 3.yaml --shrink"), "nothing to do\n");

    joiners.kill(&[1, 2, 3]);
    for id in 1..=3 {
        joiners.wipe(id);
        joiners.start_node(id);
    }
    drop(joiners.waiting("set-config --file 3.yaml --watch", "all nodes are empty").await);
    assert!(joiners.identity(1).await.members.is_empty());
}

#[tokio::test]
#[ignore = "long: scripts/check runs it"]
async fn members_grow_and_shrink_with_old_data_directories() {
    let mut joiners = Joiners::bootstrapped();
    assert_eq!(joiners.succeeds("set-config --file 5.yaml --shrink"), "nothing to do\n");
    joiners.start_node(4);
    joiners.start_node(5);
    let grow = "set-config --file 5.yaml --reconcile --wait";
    assert_eq!(joiners.succeeds(grow), "the members are n1, n2, n3, n4, n5\n");
    joiners.kill(&[4, 5]);
    assert_eq!(
        joiners.succeeds("set-config --file 3.yaml --shrink"),
        "the members are n1, n2, n3\n"
    );
    joiners.succeeds("-f 3.yaml transfer-leader 3");
    assert_eq!(joiners.succeeds("set-config --file 1.yaml --shrink"), "the members are n1\n");
    joiners.start_node(4);
    joiners.start_node(5);
    for output in joiners.run_concurrently([grow; 2]) {
        assert!(output.status.success(), "{output:?}");
    }
    assert_eq!(joiners.voters().await, [1, 2, 3, 4, 5]);
    joiners.kill(&[1, 2]);
    assert_eq!(joiners.succeeds("-f 5.yaml get key -o raw").trim(), "value");
}

/// The new nodes are the majority in the file, but they have no data.
#[tokio::test]
async fn single_node_grows_to_three_without_join() {
    let mut joiners = Joiners::start(&[]);
    joiners.start_with(1, "1.yaml", &[]);
    joiners.succeeds("-f 1.yaml put key value");
    for id in [2, 3] {
        joiners.start_with(id, "3.yaml", &[]);
        joiners.cluster.identity(id).await;
    }
    assert_eq!(joiners.succeeds("-f 3.yaml get key -o raw").trim(), "value");
    let grown = joiners.succeeds("set-config --file 3.yaml --reconcile --wait");
    assert_eq!(grown, "the members are n1, n2, n3\n");
    joiners.kill(&[1]);
    assert_eq!(joiners.succeeds("-f 3.yaml get key -o raw").trim(), "value");
}

#[tokio::test]
async fn watch_waits_for_a_readmission_and_undoes_no_removal() {
    let mut joiners = Joiners::bootstrapped();
    fs::copy(joiners.cluster.path("3.yaml"), joiners.cluster.path("watched.yaml")).unwrap();
    joiners.wipe(2);
    let mut watch = joiners.spawn("set-config --file watched.yaml --watch");
    joiners.start_node(2);
    joiners.succeeds("set-config --file 3.yaml --reconcile --wait");
    assert_eq!(joiners.voters().await, [1, 2, 3]);
    assert_eq!(joiners.succeeds("-f 3.yaml get key -o raw").trim(), "value");
    let status = until("a healthy cluster", async || {
        let [status] = joiners.run_concurrently(["-f 3.yaml status"]);
        status.status.success().then(|| String::from_utf8(status.stdout).unwrap())
    })
    .await;
    assert!(status.contains(" has led 1 readmission "), "{status}");

    joiners.succeeds("set-config --file 1.yaml --shrink");
    until("a note", async || joiners.messages().contains("another client has changed")).await;
    assert_eq!(joiners.voters().await, [1]);
    kill(Pid::from_raw(watch.0.id().try_into().unwrap()), Signal::SIGTERM).unwrap();
    assert!(watch.0.wait().unwrap().success());
}

/// n3 has bootstrapped a separate cluster. Adding n3 would overwrite that cluster's data.
#[tokio::test]
async fn node_of_another_cluster_is_not_added() {
    let mut joiners = Joiners::start(&[]);
    let three = fs::read_to_string(joiners.cluster.path("3.yaml")).unwrap();
    let without = |ids: &[u64]| {
        let is_kept = |line: &&str| !ids.iter().any(|id| line.contains(&format!("{{id: {id},")));
        three.lines().filter(is_kept).collect::<Vec<_>>().join("\n")
    };
    for (file, others, ids) in [("two.yaml", &[3][..], &[1, 2][..]), ("own.yaml", &[1, 2], &[3])] {
        fs::write(joiners.cluster.path(file), without(others)).unwrap();
        for &id in ids {
            joiners.start_with(id, file, &[]);
        }
        joiners.succeeds(&format!("-f {file} put key {file}"));
    }
    drop(
        joiners
            .waiting("set-config --file 3.yaml --bootstrap", "n3 belongs to a different cluster")
            .await,
    );
    assert_eq!(joiners.identity(1).await.members.len(), 2);
    assert_eq!(joiners.succeeds("-f own.yaml get key -o raw").trim(), "own.yaml");
}

#[tokio::test]
async fn can_stop_waits_for_quorum_and_admits_one_of_two_nodes() {
    let mut joiners = Joiners::bootstrapped();
    joiners.cluster.kill(3);
    assert!(joiners.succeeds("-f 3.yaml health --can-stop 3").starts_with("n3 can stop"));
    let [mistyped] = joiners.run_concurrently(["-f 3.yaml health --can-stop 67"]);
    assert_eq!(mistyped.status.code(), Some(2), "{mistyped:?}");
    let reason = "down, behind or about to stop: n3";
    let mut commands = [
        KillOnDrop(
            joiners.command("-f 3.yaml health --can-stop").env("RAFT_ID", "1").spawn().unwrap(),
        ),
        joiners.waiting("-f 3.yaml health --can-stop 2", reason).await,
    ];
    assert_eq!(commands[0].0.try_wait().unwrap(), None);
    joiners.start_node(3);
    let mut exits = || {
        commands.each_mut().map(|child| child.0.try_wait().unwrap().map(|status| status.success()))
    };
    until("one command to exit", async || exits() != [None, None]).await;
    let [third] = joiners.run_concurrently(["-f 3.yaml health --can-stop 3 --timeout 700ms"]);
    assert_eq!(third.status.code(), Some(TIMED_OUT), "{third:?}");
    assert!([[Some(true), None], [None, Some(true)]].contains(&exits()), "{:?}", exits());
}

#[tokio::test]
async fn can_stop_requires_a_response_and_a_hook_survives_errors() {
    let mut joiners = Joiners::bootstrapped();
    let file = joiners.cluster.path("3.yaml");
    let copy = joiners.cluster.path("copy.yaml");
    let settings = fs::read_to_string(file).unwrap();
    fs::write(&copy, settings.clone() + "etcd: {operation_max: 200}\n").unwrap();
    let line = "-f copy.yaml health --can-stop 1 --allow-shutdown";
    let mut hook = joiners.waiting(line, "operation_max").await;
    fs::write(&copy, settings).unwrap();
    until("the hook to exit", async || hook.0.try_wait().unwrap().is_some()).await;
    assert!(hook.0.wait().unwrap().success(), "{}", joiners.messages());

    // The command cannot tell whether n1 and n2 are down, or form a quorum that it cannot reach.
    joiners.kill(&[1, 2]);
    let [silent, leaderless] = joiners.run_concurrently([
        "-f 3.yaml health --can-stop 2 --allow-shutdown --timeout 8s",
        "-f 3.yaml health --can-stop 3",
    ]);
    assert_eq!(silent.status.code(), Some(TIMED_OUT), "{silent:?}");
    assert!(leaderless.status.success(), "{leaderless:?}");
}
