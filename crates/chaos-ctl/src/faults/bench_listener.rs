//! Receives progress reports from every `raft-client bench` running against the cluster. Each
//! benchmark connects to a socket in the run directory, and sends a line of JSON every 100 ms. In
//! return, it receives the cluster's health.

use std::io;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use chaos_files::progress::{BenchProgress, HEARTBEAT, HealthUpdate, LINE_BYTES_MAX};
use tokio::io::{AsyncBufReadExt as _, AsyncReadExt as _, AsyncWriteExt as _, BufReader};
use tokio::net::UnixStream;
use tokio::net::unix::{ReadHalf, WriteHalf};
use tokio::sync::watch;
use tokio::task::JoinSet;
use tokio::time::{sleep, timeout};

use crate::control::private_socket::{PrivateListener, SocketGuard};
use crate::events::EventSink;
use crate::events::cost::{CostTracker, PauseSource, SourceKind};

/// The maximum number of connections. Additional load generators have to wait, and are not
/// measured.
const BENCHES_MAX: usize = 16;

/// The socket. Dropping it removes its file.
#[derive(Debug)]
pub(super) struct BenchListener {
    _guard: SocketGuard,
    _task: JoinSet<()>,
}

impl BenchListener {
    /// Starts forwarding progress reports to `costs`, and to the dashboard if there is one.
    pub(super) fn start(
        path: &Path,
        costs: CostTracker,
        health: watch::Receiver<HealthUpdate>,
        sink: Option<Arc<dyn EventSink>>,
    ) -> io::Result<Self> {
        let (listener, guard) = PrivateListener::bind(path)?;
        let mut task = JoinSet::new();
        task.spawn(serve(listener, costs, health, sink));
        Ok(Self { _guard: guard, _task: task })
    }
}

async fn serve(
    listener: PrivateListener,
    costs: CostTracker,
    health: watch::Receiver<HealthUpdate>,
    sink: Option<Arc<dyn EventSink>>,
) {
    let mut benches = JoinSet::new();
    loop {
        let has_capacity = benches.len() < BENCHES_MAX;
        tokio::select! {
            accepted = listener.accept(), if has_capacity => match accepted {
                Ok(stream) => {
                    let pid = stream.peer_cred().ok().and_then(|peer| peer.pid());
                    let source = costs.add_source(SourceKind::Bench { pid });
                    benches.spawn(follow_bench(stream, source, health.clone(), sink.clone()));
                }
                Err(error) => {
                    tracing::warn!(%error, "could not accept a connection");
                    sleep(Duration::from_millis(100)).await;
                }
            },
            Some(_ended) = benches.join_next(), if !benches.is_empty() => (),
        }
    }
}

async fn follow_bench(
    mut stream: UnixStream,
    source: PauseSource,
    health: watch::Receiver<HealthUpdate>,
    sink: Option<Arc<dyn EventSink>>,
) {
    let (reader, writer) = stream.split();
    let received = tokio::select! {
        received = receive(reader, &source, sink.as_deref()) => received,
        never = send_health(writer, health) => never,
    };
    if let Err(error) = received {
        tracing::debug!(%error, "a benchmark was disconnected");
    }
    let bench = source.id;
    drop(source);
    if let Some(sink) = sink {
        sink.bench_exited(bench);
    }
}

/// Streams health updates. A benchmark that does not read them blocks only this future.
async fn send_health(mut writer: WriteHalf<'_>, mut health: watch::Receiver<HealthUpdate>) -> ! {
    loop {
        let update = *health.borrow_and_update();
        let line = serde_json::to_string(&update).expect("plain data serializes to JSON") + "\n";
        if writer.write_all(line.as_bytes()).await.is_err()
            || matches!(timeout(HEARTBEAT, health.changed()).await, Ok(Err(_)))
        {
            // The benchmark's last lines may still be unread.
            std::future::pending::<!>().await;
        }
    }
}

/// Reads lines until the benchmark closes the connection or sends an invalid line.
async fn receive(
    stream: ReadHalf<'_>,
    source: &PauseSource,
    sink: Option<&dyn EventSink>,
) -> io::Result<()> {
    let mut stream = BufReader::new(stream);
    let mut line = Vec::new();
    loop {
        line.clear();
        (&mut stream).take(LINE_BYTES_MAX as u64).read_until(b'\n', &mut line).await?;
        if line.is_empty() {
            return Ok(());
        }
        let progress: BenchProgress = serde_json::from_slice(&line)?;
        source.record(&progress);
        if let Some(sink) = sink {
            sink.bench_progress(source.id, &progress);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A valid line that omits the newest fields, and includes an unknown one.
    const LINE: &str = "{\"mono_us\":900000,\"length_us\":100000,\"writes\":30,\"reads\":0,\"failed\":0,\
        \"unknown\":0,\"gap_us\":900,\"gap_end_us\":850000,\"waiting_us\":80,\"more\":1}\n";

    async fn send_lines(path: &Path) {
        let costs = CostTracker::default();
        let (_sender, health) = watch::channel(HealthUpdate::default());
        let _listener = BenchListener::start(path, costs.clone(), health, None).unwrap();
        for invalid in [b"{}\n".to_vec(), vec![b' '; LINE_BYTES_MAX]] {
            let mut bench = UnixStream::connect(path).await.unwrap();
            bench.write_all(&invalid).await.unwrap();
            // This returns only if the supervisor closes the connection.
            if let Err(error) = bench.read_to_end(&mut Vec::new()).await {
                assert_eq!(error.kind(), io::ErrorKind::ConnectionReset);
            }
        }
        assert!(!costs.has_bench(900_000));
        let mut bench = UnixStream::connect(path).await.unwrap();
        bench.write_all(LINE.as_bytes()).await.unwrap();
        while !costs.has_bench(900_000) {
            sleep(Duration::from_millis(1)).await;
        }
    }

    #[test]
    fn bench_with_an_invalid_line_is_disconnected() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("load.sock");
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
        runtime
            .block_on(async { timeout(Duration::from_mins(1), send_lines(&path)).await.unwrap() });
        assert!(!path.exists());
    }
}
