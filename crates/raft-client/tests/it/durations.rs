//! No duration makes a public function of the libraries panic.

use std::cell::Cell;
use std::panic;
use std::sync::Once;
use std::time::Duration;

use chaos_files::load_report::LoadReport;
use futures_util::FutureExt as _;
use futures_util::future::join_all;
use raft_bench::{ArrivalRate, Arrivals, Bench, Kind, Mix, Plan, Shape, System};
use raft_sdk::internal::commands;
use raft_sdk::{Client, Consistency, Keys, MembershipChange, Options, ReadFrom, edited};
use test_support::{Cluster, Permit};
use tokio::time::timeout;

use crate::fake::nobody;

/// The third can be added to the clock, but its double cannot.
const EXTREMES: [Duration; 4] =
    [Duration::ZERO, Duration::from_nanos(1), Duration::from_secs(1 << 62), Duration::MAX];

const LONG: Duration = Duration::from_mins(1);

/// How long calls may run. Many would wait forever, as they are asked to.
const OBSERVATION: Duration = Duration::from_millis(500);

type Setter<T> = fn(&mut T, Duration);

const OPTIONS: [Setter<Options>; 6] = [
    |options, time| options.attempt_timeout = time,
    |options, time| options.operation_timeout = time,
    |options, time| options.connect_timeout = time,
    |options, time| options.backoff_min = time,
    |options, time| options.backoff_max = time,
    |options, time| (options.backoff_min, options.backoff_max) = (time, time),
];

const PLAN: [Setter<Plan>; 8] = [
    |plan, time| plan.duration = Some(time),
    |plan, time| plan.warmup = time,
    |plan, time| plan.calibration = time,
    |plan, time| plan.operation_timeout = time,
    |plan, time| plan.give_up = time,
    |plan, time| plan.gap_min = time,
    |plan, time| plan.interval = time,
    |plan, time| plan.verify = Some(time),
];

/// The settings as they are, and with each setter applied.
fn variants<T: Clone>(base: &T, setters: &[Setter<T>], time: Duration) -> Vec<T> {
    let mut variants = vec![base.clone(); setters.len() + 1];
    for (variant, set) in variants.iter_mut().zip(setters) {
        set(variant, time);
    }
    variants
}

/// Runs calls concurrently. Also fails on a panic in a background task, which tokio would catch.
async fn assert_no_panic(calls: Vec<impl Future<Output = ()>>) {
    thread_local!(static HAS_PANICKED: Cell<bool> = const { Cell::new(false) });
    static HOOK: Once = Once::new();
    HOOK.call_once(|| {
        let previous = panic::take_hook();
        panic::set_hook(Box::new(move |info| {
            HAS_PANICKED.set(true);
            previous(info);
        }));
    });
    drop(timeout(OBSERVATION, join_all(calls)).await);
    assert!(!HAS_PANICKED.get());
}

/// Calls each method that takes a duration or reads one from the options.
async fn call_everything(options: Options, change: &MembershipChange, time: Duration) {
    macro_rules! join_calls {
        ($($call:expr,)+) => { join_all([$(async { drop($call.await) }.boxed_local()),+]) };
    }
    let addr = &options.endpoints[0];
    let client = Client::new(options.clone());
    let kv = client.kv();
    let query = |consistency, from| client.query_from("x".into(), consistency, from, time);
    let calls = join_calls![
        client.clone().connect(),
        client.ready(time),
        client.session_state(),
        commands::put(&client, "k".into(), "v".into()),
        commands::get(&client, "k".into(), Consistency::Linearizable),
        client.propose_within("x".into(), time),
        query(Consistency::Linearizable, ReadFrom::Leader),
        query(Consistency::Stale, ReadFrom::Any),
        client.get_configuration(),
        client.get_configuration_within(time),
        client.configuration(),
        client.settled_configuration(time),
        client.wait_until_applied(&[], time),
        client.change_membership(change, time),
        client.transfer_leadership(None, time),
        client.upgrade(time),
        client.backup(time),
        client.status(addr),
        client.status_with_stages(addr),
        client.status_all(),
        client.identity(addr),
        client.knock(addr),
        client.memory(addr),
        kv.put("k", "v").within(time),
        kv.get("k").within(time),
        kv.update("k", |_| Some("w")),
        kv.update("k", |_| Some("w")).within(time),
        kv.scan("k").within(time).next(),
        kv.read_pages(Keys::all()).next(),
        kv.watch(Keys::one("k")).within(time),
        kv.mirror(Keys::one("k")),
        kv.grant(time),
        kv.lease(time),
        kv.lock("lock", time),
        kv.lock("lock", LONG).within(time),
        kv.campaign("election", "v", time),
    ];
    calls.await;
}

/// A client without any timeout, which must work like any other.
fn unlimited(cluster: &Cluster) -> Options {
    Options {
        attempt_timeout: Duration::MAX,
        operation_timeout: Duration::MAX,
        connect_timeout: Duration::MAX,
        ..Options::new([cluster.client_address(1)])
    }
}

#[tokio::test]
async fn client_accepts_any_duration() {
    let _permit = Permit::many_sockets();
    let cluster = Cluster::started(1);
    let client = Client::new(unlimited(&cluster));
    let base = timeout(LONG, client.configuration()).await.unwrap().unwrap();
    let change = MembershipChange::new(base.clone(), edited(&base, &[]).unwrap()).unwrap();
    let (_nobody, closed) = nobody();
    for time in EXTREMES {
        let mut calls = Vec::new();
        for addr in [&*cluster.client_address(1), &*closed] {
            for options in variants(&Options::new([addr]), &OPTIONS, time) {
                calls.push(call_everything(options, &change, time));
            }
        }
        assert_no_panic(calls).await;
    }
}

fn plan() -> Plan {
    let plan = crate::bench_command::short_plan();
    let shape = Shape { mix: Mix::only(Kind::Put), ..plan.shape };
    Plan { concurrency: 1, requests: Some(2), shape, gap_min: Duration::ZERO, verify: None, ..plan }
}

async fn run_bench(options: Options, plan: Plan, wait: Duration) {
    if let Ok(mut bench) = Bench::prepare(options, plan, wait).await {
        bench.measure().await;
        bench.read_back(&mut LoadReport::default()).await.unwrap();
    }
}

#[tokio::test]
async fn benchmark_accepts_any_duration() {
    let _permit = Permit::many_sockets();
    let cluster = Cluster::started(1);
    let preparing = Bench::prepare(unlimited(&cluster), plan(), Duration::MAX);
    let mut bench = timeout(LONG, preparing).await.unwrap().unwrap();
    bench.measure().await;
    assert_eq!(bench.watch()().ok, 2);

    let options = Options::new([cluster.client_address(1)]);
    let pace = Some(ArrivalRate { rate: 1000.0, arrivals: Arrivals::Constant });
    for time in EXTREMES {
        let mut calls = Vec::new();
        for base in [plan(), Plan { pace, ..plan() }, Plan { system: System::Etcd, ..plan() }] {
            calls.push(run_bench(options.clone(), base.clone(), time));
            for plan in variants(&base, &PLAN, time) {
                calls.push(run_bench(options.clone(), plan, LONG));
            }
            for options in variants(&options, &OPTIONS, time) {
                calls.push(run_bench(options, base.clone(), LONG));
            }
        }
        assert_no_panic(calls).await;
    }
}
