//! Under every shape, the receiver gets a prefix of the sent bytes, unchanged and in order. It gets
//! all bytes unless the connection was reset.
//!
//! Clients and the target exchange streams in which each byte is a function of its offset, while
//! the link changes shape at random. Each connection starts by sending its number. Both ends record
//! their byte counts under that number, and the test compares them afterwards.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::num::NonZeroU64;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use chaos_net::{Cut, Shape, Side, Stall};
use rand::rngs::ChaCha8Rng;
use rand::{RngExt, SeedableRng};
use test_support::within;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::tcp::{OwnedReadHalf, OwnedWriteHalf};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::watch;
use tokio::task::JoinSet;
use tokio::time::sleep;

use crate::support::Fixture;

/// The bytes that one end of a connection sent and received.
#[derive(Clone, Copy, Debug)]
struct End {
    sent: u64,
    received: u64,
    /// Whether the other end closed its stream after it had sent everything.
    closed: bool,
}

/// The client and target ends of each connection, keyed by connection number.
type Ends = Arc<Mutex<BTreeMap<u64, [Option<End>; 2]>>>;

const CLIENT: usize = 0;
const TARGET: usize = 1;

/// The byte that `end` sends at offset `at`.
fn byte(number: u64, end: usize, at: u64) -> u8 {
    let mixed = (at + 1).wrapping_mul(0x9e37_79b9_7f4a_7c15) ^ (number << 1 | end as u64);
    (mixed >> 17 ^ mixed).to_le_bytes()[2]
}

async fn send_stream(
    mut to: OwnedWriteHalf,
    seed: u64,
    number: u64,
    end: usize,
    stop: Stop,
) -> (u64, bool) {
    let mut rng = ChaCha8Rng::seed_from_u64(seed);
    let mut sent = 0;
    while !*stop.borrow() {
        let size: u64 = if rng.random_bool(0.2) { 60_000 } else { 200 };
        let count = rng.random_range(1..=size);
        let bytes: Vec<u8> = (sent..sent + count).map(|at| byte(number, end, at)).collect();
        // Counts all bytes before the write, because a failed write may have sent some of them.
        sent += count;
        if to.write_all(&bytes).await.is_err() {
            return (sent, false);
        }
        sleep(Duration::from_millis(rng.random_range(0..3))).await;
    }
    let closed = to.shutdown().await.is_ok();
    (sent, closed)
}

type Stop = watch::Receiver<bool>;

async fn receive_stream(mut from: OwnedReadHalf, number: u64, end: usize) -> (u64, bool) {
    let mut received = 0;
    let mut scratch = vec![0; 30_000];
    loop {
        match from.read(&mut scratch).await {
            Ok(0) => return (received, true),
            Ok(count) => {
                for got in &scratch[..count] {
                    assert_eq!(*got, byte(number, end, received), "{number}: byte {received}");
                    received += 1;
                }
            }
            Err(_) => return (received, false),
        }
    }
}

/// Sends and receives until both directions are closed, and records the result.
async fn exchange(stream: TcpStream, seed: u64, number: u64, end: usize, stop: Stop, ends: Ends) {
    let (from, to) = stream.into_split();
    let ((sent, unbroken), (received, closed)) = tokio::join!(
        send_stream(to, seed, number, end, stop),
        receive_stream(from, number, 1 - end)
    );
    // The kernel reports a reset only once. If the write half sees it, the read half sees a
    // graceful close.
    let end_of = End { sent, received, closed: closed && unbroken };
    ends.lock().unwrap().entry(number).or_default()[end] = Some(end_of);
}

async fn client(proxy: SocketAddr, first: u64, seed: u64, stop: Stop, ends: Ends) {
    let mut number = first;
    while !*stop.borrow() {
        number += 1;
        let Ok(mut stream) = TcpStream::connect(proxy).await else {
            sleep(Duration::from_millis(1)).await;
            continue;
        };
        if stream.write_all(&number.to_le_bytes()).await.is_ok() {
            exchange(stream, seed ^ number, number, CLIENT, stop.clone(), Arc::clone(&ends)).await;
        }
    }
}

async fn target(listener: TcpListener, seed: u64, stop: Stop, ends: Ends) {
    let mut connections = JoinSet::new();
    loop {
        let (mut stream, _) = listener.accept().await.unwrap();
        let stop = stop.clone();
        let ends = Arc::clone(&ends);
        connections.spawn(async move {
            let mut number = [0; 8];
            // The link's idle connection never sends anything.
            if stream.read_exact(&mut number).await.is_ok() {
                let number = u64::from_le_bytes(number);
                exchange(stream, seed ^ !number, number, TARGET, stop, ends).await;
            }
        });
        while let Some(ended) = connections.try_join_next() {
            ended.unwrap();
        }
    }
}

fn random_shape(rng: &mut ChaCha8Rng) -> Shape {
    let ms = |rng: &mut ChaCha8Rng| Duration::from_millis(rng.random_range(0..20));
    let mut shape = Shape::default();
    for _ in 0..rng.random_range(0..4) {
        match rng.random_range(0..9) {
            0 => shape.cut = Cut::Hang,
            1 => shape.cut = Cut::Refuse,
            2 => shape.delay = ms(rng),
            3 => shape.jitter = ms(rng),
            4 => shape.loss = 0.05,
            5 => shape.rate = NonZeroU64::new(rng.random_range(100..5_000_000)),
            6 => shape.resets_per_second = 2.0,
            7 => shape.stall = Some(Stall { length: ms(rng), per_second: 20.0 }),
            _ => shape.side = if rng.random() { Side::Towards } else { Side::Back },
        }
    }
    shape
}

/// Runs the test once, and returns the number of connections and the bytes received.
async fn run(seed: u64) -> (usize, u64) {
    let mut fixture = Fixture::new().await;
    let listener = fixture.listener.take().unwrap();
    let ends = Ends::default();
    let (stop_sender, stop) = watch::channel(false);
    let mut tasks = JoinSet::new();
    let served = tasks.spawn(target(listener, seed, stop.clone(), Arc::clone(&ends)));
    for who in 1..=3 {
        tasks.spawn(client(fixture.proxy, who << 32, seed, stop.clone(), Arc::clone(&ends)));
    }
    let mut rng = ChaCha8Rng::seed_from_u64(seed);
    for _ in 0..30 {
        fixture.shape(random_shape(&mut rng)).await;
        sleep(Duration::from_millis(rng.random_range(0..40))).await;
    }
    fixture.net.heal().await.unwrap();
    sleep(Duration::from_millis(20)).await;
    stop_sender.send_replace(true);
    for _ in 1..=3 {
        within(tasks.join_next()).await.unwrap().unwrap();
    }
    // The target side of a reset connection closes slightly later.
    within(async {
        while fixture.counters().connections_now != 0 {
            sleep(Duration::from_millis(1)).await;
        }
    })
    .await;
    served.abort();
    let counters = fixture.counters();
    let moved = counters.bytes_towards + counters.bytes_back;
    assert_eq!(counters.bytes_held_now, 0);
    assert_eq!(counters.bytes_read, moved + counters.bytes_discarded, "{counters:?}");
    let ends = ends.lock().unwrap();
    let mut received = 0;
    for (number, pair) in ends.iter() {
        let [Some(client), Some(target)] = pair else { continue };
        for (end, other) in [(client, target), (target, client)] {
            assert!(end.received <= other.sent, "{seed}, {number}: {end:?} of {other:?}");
            assert!(
                !end.closed || end.received == other.sent,
                "{seed}, {number}: {end:?} {other:?}"
            );
            received += end.received;
        }
    }
    (ends.len(), received)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn received_bytes_are_a_prefix_of_sent_bytes() {
    let mut connections = 0;
    let mut received = 0;
    // A run has a fixed duration, so a slow machine needs more runs for the same traffic.
    for seed in 0..100 {
        let (more, bytes) = run(seed).await;
        connections += more;
        received += bytes;
        if seed >= 7 && connections > 50 && received > 1_000_000 {
            return;
        }
    }
    panic!("only {connections} connections and {received} bytes");
}
