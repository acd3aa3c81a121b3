//! A query that panics or blocks its node runs only once, and does not take down the cluster.

use std::process::{Command, Stdio};
use std::time::Duration;

use raft_server::client::{Client, ClientError, Consistency, FailedKind, Options, ReadFrom};
use raft_server::config::ClusterSpec;
use raft_server::logging::LogFormat;
use raft_server::{CancellationToken, NodeId, ServerBuilder, Typed};
use serde::{Deserialize, Serialize};
use test_support::{Cluster, TIME_LIMIT, until};

/// Longer than the election timeout, and than the client's attempt and keepalive timeouts.
const SLOW: Request = Request::Sleep { ms: 2500 };

/// Each execution of a faulty request prints this line.
const STARTED: &str = "a faulty request has started";

#[derive(Clone, Default, Serialize, Deserialize)]
struct Faulty;

#[derive(Clone, Copy, Serialize, Deserialize)]
enum Request {
    Succeed,
    Panic,
    PanicInValidate,
    Sleep { ms: u64 },
}

impl Typed for Faulty {
    const NAME: &str = "faulty";
    type Command = Request;
    type Reply = ();
    type Query = Request;
    type Answer = ();

    fn validate(command: &Request, _version: u32) -> Result<(), String> {
        assert!(!matches!(command, Request::PanicInValidate), "no such job");
        Ok(())
    }

    fn apply(&mut self, command: Request, _version: u32) {
        self.query(command);
    }

    #[expect(clippy::disallowed_methods, reason = "simulates a long computation")]
    fn query(&self, query: Request) {
        if matches!(query, Request::Succeed) {
            return;
        }
        eprintln!("{STARTED}");
        let Request::Sleep { ms } = query else { panic!("no such job") };
        std::thread::sleep(Duration::from_millis(ms));
    }
}

/// The entry point of the other tests' nodes. The panic hook and the logs need their own process.
#[tokio::test]
async fn node() {
    let Some(path) = std::env::var_os("FAULTY_NODE_CONFIG") else { return };
    let id = NodeId(std::env::var("FAULTY_NODE_ID").unwrap().parse().unwrap());
    raft_admin::process::fatal::abort_on_panic();
    raft_server::logging::init(None, LogFormat::Text).unwrap();
    let server = ServerBuilder::new(ClusterSpec::load(path.as_ref()).unwrap(), id);
    Box::pin(server.run::<Faulty>(CancellationToken::new())).await.unwrap();
}

async fn start(size: usize) -> (Cluster, Client) {
    let mut cluster = Cluster::with(size, "raft: {election_timeout: 600-1200ms}\n");
    for id in cluster.ids() {
        let mut command = Command::new(std::env::current_exe().unwrap());
        command.args(["--exact", "faulty_queries::node", "--nocapture"]).stdout(Stdio::null());
        command.env("FAULTY_NODE_CONFIG", cluster.config()).env("FAULTY_NODE_ID", id.to_string());
        command.env_remove("RUST_LOG");
        cluster.run(id, command);
    }
    let options = Options::new(cluster.ids().map(|id| cluster.client_address(id)));
    let client = Client::new(Options { operation_timeout: TIME_LIMIT, ..options });
    // After these requests, linearizable reads use the stream.
    client.typed::<Faulty>().propose(Request::Succeed).await.unwrap();
    client.typed::<Faulty>().query(Request::Succeed).await.unwrap();
    (cluster, client)
}

fn count_in_logs(cluster: &Cluster, text: &str) -> usize {
    cluster.ids().map(|id| cluster.log(id).matches(text).count()).sum()
}

fn assert_reports_the_panic(error: &ClientError) {
    let ClientError::Failed(failed) = error else { panic!("{error}") };
    assert_eq!(failed.kind, FailedKind::Invalid);
    assert!(error.to_string().contains("no such job"), "{error}");
}

#[tokio::test]
async fn a_panic_fails_only_its_request() {
    let (mut cluster, client) = start(3).await;
    for from in [ReadFrom::Leader, ReadFrom::Followers, ReadFrom::Any] {
        for consistency in [Consistency::Linearizable, Consistency::Stale] {
            let read = client.query_from(r#""Panic""#.into(), consistency, from, TIME_LIMIT);
            assert_reports_the_panic(&read.await.unwrap_err());
        }
    }
    assert_eq!(count_in_logs(&cluster, STARTED), 6);
    until("the panic locations", async || count_in_logs(&cluster, file!()) == 6).await;

    let client = client.typed::<Faulty>();
    assert_reports_the_panic(&client.propose(Request::PanicInValidate).await.unwrap_err());
    client.propose(Request::Succeed).await.unwrap();
    for id in cluster.ids() {
        assert_eq!(cluster.has_ended(id), None);
    }
}

#[tokio::test]
async fn a_slow_query_runs_once() {
    let check = async |consistency, from| {
        let (cluster, client) = start(3).await;
        let query = serde_json::to_vec(&SLOW).unwrap();
        client.query_from(query.into(), consistency, from, TIME_LIMIT).await.unwrap();
        client.typed::<Faulty>().propose(Request::Succeed).await.unwrap();
        until("the warning", async || count_in_logs(&cluster, "`query` (Sleep)") > 0).await;
        assert_eq!(count_in_logs(&cluster, STARTED), 1, "{consistency:?} from {from:?}");
    };
    // The stream, a unary call to the leader, and one to a follower.
    tokio::join!(
        Box::pin(check(Consistency::Linearizable, ReadFrom::Leader)),
        Box::pin(check(Consistency::Stale, ReadFrom::Leader)),
        Box::pin(check(Consistency::Linearizable, ReadFrom::Followers)),
    );
}

#[tokio::test]
async fn a_query_that_times_out_blocks_only_one_node() {
    let (cluster, client) = start(3).await;
    let client = client.typed::<Faulty>();
    let query = client.query(Request::Sleep { ms: u64::MAX }).stale();
    query.within(Duration::from_millis(500)).await.unwrap_err();
    client.propose(Request::Succeed).await.unwrap();
    assert!(count_in_logs(&cluster, STARTED) <= 1);
}

#[tokio::test]
async fn a_query_is_retried_if_its_node_crashes() {
    let (mut cluster, client) = start(3).await;
    let crash = async {
        until("the query to start", async || count_in_logs(&cluster, STARTED) > 0).await;
        let id = cluster.ids().find(|&id| cluster.log(id).contains(STARTED)).unwrap();
        cluster.kill(id);
    };
    let query = client.typed::<Faulty>().query(Request::Sleep { ms: 500 });
    let (result, ()) = tokio::join!(query, crash);
    result.unwrap();
}

#[tokio::test]
async fn the_log_names_a_slow_entry() {
    let (cluster, client) = start(1).await;
    let command = serde_json::to_vec(&Request::Sleep { ms: 250 }).unwrap();
    let index = client.propose(command.into()).await.unwrap().receipt.index;
    cluster.wait_for_log(1, &format!("`apply` (log entry {index})"));
}
