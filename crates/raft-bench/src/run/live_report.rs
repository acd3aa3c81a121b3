//! The connection to the supervisor: the `chaos-ctl` process that runs the cluster.
//!
//! The benchmark reports its progress, which feeds the dashboard and the cost of each fault. The
//! supervisor reports the cluster's health, which determines the benchmark's phases.
//!
//! The supervisor listens on a socket next to its event log. The benchmark sends one line of JSON
//! every tenth of a second. The workload never blocks on the supervisor: if the socket is full, the
//! results are coalesced into the next line.

use std::io;
use std::path::Path;
use std::time::Duration;

use chaos_files::progress::{BenchProgress, HEARTBEAT, HealthUpdate, LINE_BYTES_MAX, SOCKET};
use chaos_files::socket::{SocketAddresses, check_supervisor};
use tokio::io::{AsyncBufReadExt as _, AsyncReadExt as _, AsyncWriteExt as _, BufReader};
use tokio::net::UnixStream;
use tokio::net::unix::{ReadHalf, WriteHalf};
use tokio::time::{Instant, MissedTickBehavior, interval, sleep, timeout};

use crate::measure::outages::LeaderTerm;
use crate::measure::recent::RecentLoad;
use crate::run::RunState;
use raft_console::numbers::micros;

/// Interval between progress updates.
const PROGRESS_INTERVAL: Duration = Duration::from_millis(100);

/// Interval between attempts to connect to a supervisor.
const RECONNECT_INTERVAL: Duration = Duration::from_secs(1);

/// After this many consecutive missed heartbeats, the health is unknown. Counting them, instead of
/// measuring time, keeps a stall of this process from looking like an unresponsive supervisor.
const MISSED_HEARTBEATS_MAX: u64 = 6;

/// Reports progress whenever a supervisor is listening, for as long as this future is polled.
pub(crate) async fn send(run: &RunState) -> ! {
    let Some(run_dir) = run.plan.events.as_deref().and_then(Path::parent) else {
        std::future::pending::<!>().await;
    };
    let offset = |mono_us: u64| Duration::from_micros(mono_us.saturating_sub(run.started_mono_us));
    let set_health = |update: Option<HealthUpdate>| {
        let mut recorder = run.recorder();
        let since = offset(update.map_or(0, |update| update.since_us));
        recorder.set_health(Instant::now(), update.map(|update| update.health), since);
        if let Some(seen) = update.and_then(|update| update.leader)
            && run.target.scripts().is_some()
        {
            let leader = LeaderTerm { leader: seen.node, term: seen.term };
            recorder.set_leader(leader, offset(seen.vacant_since_us));
        }
    };
    loop {
        if let Ok(mut supervisor) = connect(run_dir).await {
            run.recorder().recent = Some(RecentLoad::new(Instant::now()));
            let (reader, writer) = supervisor.split();
            let result = tokio::select! {
                result = report(run, writer) => result,
                result = receive_health(reader, set_health) => result,
            };
            set_health(None);
            run.recorder().recent = None;
            tracing::debug!(?result, "supervisor connection closed");
        }
        sleep(RECONNECT_INTERVAL).await;
    }
}

/// Connects to the supervisor without waiting for it.
async fn connect(run_dir: &Path) -> io::Result<UnixStream> {
    let addresses = SocketAddresses::of(&run_dir.join(SOCKET))?;
    let stream = match UnixStream::connect(&addresses.file).await {
        Ok(stream) => stream,
        Err(_) => UnixStream::connect(&addresses.abstract_name).await?,
    };
    check_supervisor(stream.peer_cred()?.uid())?;
    Ok(stream)
}

/// Forwards the cluster's health until the connection closes: `None` if the supervisor is
/// unresponsive.
async fn receive_health(
    supervisor: ReadHalf<'_>,
    mut set_health: impl FnMut(Option<HealthUpdate>),
) -> io::Result<()> {
    let mut supervisor = BufReader::new(supervisor).take(LINE_BYTES_MAX as u64);
    let mut line = Vec::new();
    let mut missed = 0;
    loop {
        let Ok(read) = timeout(HEARTBEAT, supervisor.read_until(b'\n', &mut line)).await else {
            missed += 1;
            if missed == MISSED_HEARTBEATS_MAX {
                set_health(None);
            }
            continue;
        };
        if read? == 0 {
            return Ok(());
        }
        set_health(Some(serde_json::from_slice(&line)?));
        missed = 0;
        line.clear();
        supervisor.set_limit(LINE_BYTES_MAX as u64);
    }
}

/// Sends a line for each interval, until the connection fails.
async fn report(run: &RunState, mut supervisor: WriteHalf<'_>) -> io::Result<()> {
    let mut ticks = interval(PROGRESS_INTERVAL);
    ticks.set_missed_tick_behavior(MissedTickBehavior::Skip);
    ticks.tick().await;
    loop {
        ticks.tick().await;
        let mut line = serde_json::to_vec(&take_progress(run))?;
        line.push(b'\n');
        supervisor.write_all(&line).await?;
    }
}

/// The results since the previous call.
fn take_progress(run: &RunState) -> Option<BenchProgress> {
    let mono_us =
        |at: Instant| run.started_mono_us + micros(at.saturating_duration_since(run.started));
    let now = Instant::now();
    let mut recorder = run.recorder();
    recorder.tick(now);
    let recent = recorder.recent.replace(RecentLoad::new(now))?;
    Some(recent.progress(now, &recorder.writes, mono_us))
}

#[cfg(test)]
mod tests {
    use tokio::net::UnixListener;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn health_is_unknown_while_the_supervisor_is_silent() {
        let (mut supervisor, mut bench) = UnixStream::pair().unwrap();
        supervisor.write_all(b"{\"health\":\"healthy\",\"since_us\":0}\n").await.unwrap();
        let mut supervisor = Some(supervisor);
        let mut updates = Vec::new();
        let close_when_unknown = |update: Option<HealthUpdate>| {
            updates.push(update);
            supervisor.take_if(|_| update.is_none());
        };
        receive_health(bench.split().0, close_when_unknown).await.unwrap();
        assert_eq!(updates, [Some(HealthUpdate::default()), None]);
    }

    #[tokio::test]
    async fn supervisor_is_found_at_either_address() {
        for has_file in [true, false] {
            let run_dir = tempfile::tempdir().unwrap();
            connect(run_dir.path()).await.unwrap_err();
            let addresses = SocketAddresses::of(&run_dir.path().join(SOCKET)).unwrap();
            let address = if has_file { &addresses.file } else { &addresses.abstract_name };
            let _listener = UnixListener::bind(address).unwrap();
            connect(run_dir.path()).await.unwrap();
        }
    }
}
