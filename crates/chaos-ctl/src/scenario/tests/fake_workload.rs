//! Stands in for the two benchmarks of a run. It reports progress, records a history and reads its
//! keys back, as they do.

use std::time::Duration;

use chaos_files::load_report::{GapSummary, LoadReport, OpReport, Verification, VerifyResult};
use chaos_files::outage::Window;
use chaos_files::progress::BenchProgress;
use chaos_protocol::{Answer, Reply, Request};
use futures_util::future::LocalBoxFuture;
use lin_check::{History, Input, Output, Process};
use tokio::sync::watch;
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep};

use super::fake_cluster::FakeCluster;
use crate::events::cost::{CostTracker, PauseSource, SourceKind};
use crate::events::monotonic_us;
use crate::exit::Failure;
use crate::scenario::clients::ClientSetup;
use crate::scenario::workload::Workload;
use crate::verdict::findings::ClientResults;

/// The interval between two rounds of operations.
const INTERVAL: Duration = Duration::from_millis(50);
const SHARED_KEY: &str = "shared";
const LIST_PID: i32 = 2;

#[derive(Debug)]
pub(super) struct FakeWorkload {
    is_finishing: watch::Sender<bool>,
    task: JoinSet<[LoadReport; 2]>,
    reports: Option<[LoadReport; 2]>,
}

impl FakeWorkload {
    pub(super) fn start(cluster: FakeCluster, costs: &CostTracker, setup: ClientSetup) -> Self {
        let (is_finishing, finish) = watch::channel(false);
        let bench = |pid| FakeBench {
            source: costs.add_source(SourceKind::Bench { pid: Some(pid) }),
            acknowledged_us: monotonic_us(),
            pauses: Vec::new(),
        };
        let clients = FakeClients {
            cluster,
            setup,
            registers: bench(1),
            lists: bench(LIST_PID),
            started_us: monotonic_us(),
            history: History::new(),
            keys: 0,
        };
        let mut task = JoinSet::new();
        task.spawn(clients.run(finish));
        Self { is_finishing, task, reports: None }
    }
}

impl Workload for FakeWorkload {
    fn benches(&self) -> usize {
        2
    }

    fn list_pid(&self) -> Option<i32> {
        Some(LIST_PID)
    }

    fn failure(&mut self) -> Option<Failure> {
        None
    }

    fn finish(&mut self) {
        self.is_finishing.send_replace(true);
    }

    fn wait(&mut self) -> LocalBoxFuture<'_, ()> {
        Box::pin(async {
            if let Some(reports) = self.task.join_next().await {
                self.reports = Some(reports.unwrap());
            }
        })
    }

    fn kill(&mut self) -> LocalBoxFuture<'_, ()> {
        Box::pin(self.task.shutdown())
    }

    fn results(&self) -> (ClientResults, Option<Failure>) {
        let [registers, lists] = self.reports.clone().map_or([None, None], |both| both.map(Some));
        (ClientResults { registers, lists, ..ClientResults::default() }, None)
    }
}

struct FakeBench {
    source: PauseSource,
    acknowledged_us: u64,
    pauses: Vec<Window>,
}

impl FakeBench {
    fn report(&mut self, is_acknowledged: bool) {
        let mono_us = monotonic_us();
        if is_acknowledged {
            self.pauses.push(Window { from_us: self.acknowledged_us, to_us: mono_us });
            self.acknowledged_us = mono_us;
        }
        self.source.record(&BenchProgress {
            mono_us,
            writes: is_acknowledged.into(),
            gap_end_us: self.acknowledged_us,
            waiting_us: mono_us - self.acknowledged_us,
            ..BenchProgress::default()
        });
    }
}

struct FakeClients {
    cluster: FakeCluster,
    setup: ClientSetup,
    registers: FakeBench,
    lists: FakeBench,
    started_us: u64,
    history: History,
    /// The number of keys that the list client has written.
    keys: u64,
}

impl FakeClients {
    async fn run(mut self, finish: watch::Receiver<bool>) -> [LoadReport; 2] {
        while !*finish.borrow() {
            let value = monotonic_us().to_string();
            let is_acknowledged = self.record(Input::put(&value));
            self.registers.report(is_acknowledged);
            self.record(Input::Get);
            let is_acknowledged = self.send(&Request::Put { key: self.keys.to_string(), value });
            self.lists.report(is_acknowledged.is_some());
            self.keys += u64::from(is_acknowledged.is_some());
            sleep(INTERVAL).await;
        }

        let verify = self.read_back().await;
        sleep(INTERVAL).await;
        self.record(Input::Get);
        std::fs::create_dir_all(&self.setup.dir).unwrap();
        self.history.save(self.setup.dir.join("history.jsonl")).unwrap();
        let ops = ["put", "get"].map(|op| OpReport { op: op.into(), ok: 1, ..OpReport::default() });
        let report = LoadReport { started_mono_us: self.started_us, ..LoadReport::default() };
        let gaps = self.lists.pauses.iter().map(|pause| GapSummary {
            at: Duration::from_micros(pause.from_us - self.started_us),
            length: Duration::from_micros(pause.length_us()),
            ..GapSummary::default()
        });
        let registers = LoadReport { ops: ops.into(), ..report.clone() };
        [registers, LoadReport { verify, gaps: gaps.collect(), ..report }]
    }

    async fn read_back(&self) -> Option<Verification> {
        let deadline = Instant::now() + self.setup.read_timeout;
        while self.send(&Request::Get { key: "0".to_owned() }).is_none() {
            if deadline <= Instant::now() {
                return Some(Verification::Undone("a key could not be read".to_owned()));
            }
            sleep(INTERVAL).await;
        }
        Some(Verification::Done(VerifyResult { checked: self.keys, ..VerifyResult::default() }))
    }

    /// Sends a request to each node in turn, until one succeeds.
    fn send(&self, request: &Request) -> Option<Reply> {
        let mut model = self.cluster.model();
        (1..=model.nodes.len() as u64).find_map(|id| match model.respond(id, request) {
            Answer::Ok(reply) => Some(reply),
            Answer::Fail(_) | Answer::Unknown(_) => None,
        })
    }

    /// Executes an operation on the shared key. Returns whether it succeeded.
    fn record(&mut self, input: Input) -> bool {
        let key = SHARED_KEY.to_owned();
        let request = match &input {
            Input::Put { value } => Request::Put { key, value: value.clone() },
            _ => Request::Get { key },
        };
        // The clock stands still during a round, so a read starts a nanosecond after the write.
        let at_ns = (monotonic_us() - self.started_us) * 1000 + u64::from(input.is_read());
        let op = self.history.invoke(Process(1), SHARED_KEY, input, at_ns);
        let reply = self.send(&request);
        match &reply {
            Some(Reply::Value(value)) => self.history.ok(op, Output::Value(value.clone()), at_ns),
            Some(_) => self.history.ok(op, Output::Done, at_ns),
            None => self.history.fail(op),
        }
        reply.is_some()
    }
}
