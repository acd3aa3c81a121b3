//! Clients that can reach a follower or a load balancer, but not the leader directly.

use std::time::Duration;

use raft_sdk::internal::commands;
use raft_sdk::{Client, ClientError, Consistency, FailedKind, Options};
use test_support::{SHORT_TIMEOUT, TIME_LIMIT, connect};
use tokio::net::{TcpListener, TcpStream};
use tokio::task::JoinSet;
use tonic::body::Body;
use tonic::codegen::http::Request;
use tonic::transport::Server;
use tonic::transport::server::TcpIncoming;
use tower::{ServiceExt as _, service_fn};

use crate::fake::{Act, Fakes, mute, nobody};
use crate::library::long_timeouts;

fn options(endpoint: String) -> Options {
    Options { operation_timeout: TIME_LIMIT, ..Options::new([endpoint]) }
}

/// Makes the nodes advertise this address for a node. Returns its real address.
pub(crate) fn hide(fakes: &Fakes, id: u64, announced: &str) -> String {
    let mut world = fakes.world();
    announced.clone_into(&mut world.members.get_mut(&id).unwrap().client_addr);
    world.addrs.insert(id, announced.to_owned()).unwrap()
}

fn forwarding(count: u64) -> Fakes {
    let fakes = Fakes::start(count);
    fakes.world().followers_serve = true;
    fakes
}

/// Starts a round-robin TCP load balancer.
async fn balancer(targets: Vec<String>) -> (JoinSet<()>, String) {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let addr = listener.local_addr().unwrap().to_string();
    let mut work = JoinSet::new();
    work.spawn(async move {
        let mut pairs = JoinSet::new();
        for target in targets.iter().cycle() {
            let (mut near, _) = listener.accept().await.unwrap();
            let mut far = TcpStream::connect(target).await.unwrap();
            pairs.spawn(async move { tokio::io::copy_bidirectional(&mut near, &mut far).await });
        }
    });
    (work, addr)
}

#[tokio::test]
async fn a_follower_serves_if_the_leaders_address_does_not() {
    let (_nobody, refusing) = nobody();
    let (_mute, silent) = mute();
    for (announced, pipelined) in [(refusing, true), (silent, false)] {
        let fakes = forwarding(2);
        hide(&fakes, 1, &announced);
        let attempt_timeout = Duration::from_millis(300);
        let client = Client::new(Options { attempt_timeout, pipelined, ..options(fakes.addr(2)) });
        assert_eq!(client.ready(TIME_LIMIT).await.unwrap().addr, announced);
        // The first response is lost, and the retry is deduplicated.
        fakes.script(1, [Act::ApplyInDoubt]);
        let receipt = commands::put(&client, "k".into(), "v".into()).await.unwrap().receipt;
        assert_eq!((receipt.node, receipt.leader, receipt.duplicate), (2, 1, true));
        assert_eq!(fakes.world().applied, 1);
        for consistency in [Consistency::Linearizable, Consistency::Stale] {
            assert_eq!(
                commands::get(&client, "k".into(), consistency).await.unwrap().value,
                Some("v".into())
            );
        }
    }
}

/// The client uses a relay only as long as it must.
#[tokio::test]
async fn the_client_returns_to_a_leader_that_it_reaches() {
    let fakes = forwarding(3);
    let (_nobody, refusing) = nobody();
    hide(&fakes, 1, &refusing);
    let client = Client::new(options(fakes.addr(2)));
    let put = async || commands::put(&client, "k".into(), "v".into()).await.unwrap().receipt.node;
    assert_ne!(put().await, 1);
    let next = 5 - put().await;
    fakes.elect(next);
    let returned = async { while put().await != next {} };
    tokio::time::timeout(TIME_LIMIT, returned).await.unwrap();
    assert_eq!(put().await, next);
}

/// After a leader crash, the followers briefly keep reporting the old leader. The client waits for
/// the next one, and sends them nothing.
#[tokio::test]
async fn a_failover_uses_no_relay() {
    let mut fakes = forwarding(2);
    let client = Client::new(long_timeouts([fakes.addr(1)]));
    client.kv().put("k", "1").await.unwrap();
    fakes.kill(1);
    let command = raft_kv::Command::Delete { key: "k".into() }.encode();
    client.propose_within(command, Duration::from_millis(200)).await.unwrap_err();
    assert_eq!(fakes.world().writes.len(), 1);
}

/// The follower cannot forward requests either. The error reports that the write failed.
#[tokio::test]
async fn a_follower_without_a_leader_cannot_help() {
    let fakes = Fakes::start(2);
    let (_nobody, refusing) = nobody();
    hide(&fakes, 1, &refusing);
    let operation_timeout = Duration::from_millis(500);
    let client = Client::new(Options { operation_timeout, ..options(fakes.addr(2)) });
    let error = commands::put(&client, "k".into(), "v".into()).await.unwrap_err();
    let ClientError::Failed(failed) = error else { panic!("{error}") };
    assert!(!failed.kind.is_refusal() && fakes.world().writes.is_empty(), "{failed}");
}

/// The error is the same wherever the deadline falls: in a search, in a backoff, or in an attempt
/// at a relay.
#[tokio::test]
async fn a_dead_leader_is_reported_as_no_leader() {
    let mut fakes = Fakes::start(2);
    fakes.kill(1);
    let operation_timeout = SHORT_TIMEOUT;
    let in_search = Options { operation_timeout, ..options(fakes.addr(2)) };
    let in_backoff = Options {
        backoff_min: SHORT_TIMEOUT * 3 / 4,
        backoff_max: TIME_LIMIT,
        ..in_search.clone()
    };
    let in_attempt = Options { attempt_timeout: TIME_LIMIT, ..in_search.clone() };
    let cases =
        [(in_search, Duration::ZERO), (in_backoff, Duration::ZERO), (in_attempt, TIME_LIMIT)];
    for (options, read_delay) in cases {
        fakes.world().read_delay = read_delay;
        let read =
            commands::get(&Client::new(options), "k".into(), Consistency::Linearizable).await;
        let Err(ClientError::Failed(failed)) = read else { panic!("{read:?}") };
        assert_eq!(failed.kind, FailedKind::NoLeader, "{failed}");
    }
}

/// If no node forwards requests, the client reconnects through the load balancer until it reaches
/// the leader. Large writes use a second connection, which goes to a different node.
#[tokio::test]
async fn a_load_balancer_serves_all_requests() {
    for forwards in [true, false] {
        let fakes = Fakes::start(3);
        let hidden = [nobody(), nobody(), nobody()];
        fakes.world().followers_serve = forwards;
        let targets = (1..).zip(&hidden).map(|(id, (_, refusing))| hide(&fakes, id, refusing));
        let (_balancer, addr) = balancer(targets.collect()).await;
        let client = Client::new(Options { connections: 2, ..long_timeouts([addr]) });
        for leader in [3, 2, 1] {
            let transferred = client.transfer_leadership(Some(leader), TIME_LIMIT).await.unwrap();
            assert_eq!(transferred.to.node, leader);
            for value in [vec![1], vec![2; 100_000]] {
                client.kv().put("k", &value).await.unwrap();
                let found = commands::get(&client, "k".into(), Consistency::Stale).await.unwrap();
                assert_eq!(found.value, Some(value.into()));
            }
        }
        assert_eq!(fakes.world().applied, 6);
        let nodes = client.status_all().await;
        assert_eq!((nodes.len(), nodes.iter().filter(|node| node.status.is_ok()).count()), (3, 1));
        assert_eq!(client.strange_endpoints(), [] as [&str; 0]);
    }
}

/// An HTTP/2 proxy routes each call on its own. In the worst case, the leader identifies itself,
/// and a follower gets every write.
#[tokio::test]
async fn a_balancer_that_routes_each_call_serves_writes() {
    let fakes = forwarding(2);
    let (_nobody, refusing) = nobody();
    let leader = connect(&hide(&fakes, 1, &refusing)).await;
    let follower = connect(&fakes.addr(2)).await;
    let proxy = service_fn(move |request: Request<Body>| {
        let node = if request.uri().path().contains("/Get") { &leader } else { &follower };
        node.clone().oneshot(request)
    });
    let incoming = TcpIncoming::bind(([127, 0, 0, 1], 0).into()).unwrap();
    let client = Client::new(options(incoming.local_addr().unwrap().to_string()));
    let _proxy = JoinSet::from_iter([Server::builder().serve_with_incoming(proxy, incoming)]);

    for _ in 0..2 {
        let receipt = commands::put(&client, "k".into(), "v".into()).await.unwrap().receipt;
        assert_eq!((receipt.node, receipt.leader), (2, 1));
    }
    assert_eq!(fakes.world().applied, 2);
}
