//! Receives the progress of every `raft-client bench` that loads the cluster. Each bench connects to
//! a socket in the run directory, and sends a line of JSON for each tenth of a second.

use std::fs;
use std::io;
use std::path::PathBuf;
use std::time::Duration;

use serde::Deserialize;
use tokio::io::{AsyncBufReadExt as _, AsyncReadExt as _, BufReader};
use tokio::net::{UnixListener, UnixStream};
use tokio::task::JoinSet;
use tokio::time::sleep;

use super::feed::Feed;
use crate::control::listen_privately;

/// The maximum number of connections. More load generators have to wait, and are not shown.
const BENCHES_MAX: usize = 16;
/// The maximum length of a line. A bench that sends more is disconnected.
const LINE_BYTES_MAX: u64 = 2048;

/// The results of a bench in a short interval. Times are on the monotonic clock.
#[derive(Clone, Debug, Default, Deserialize)]
pub(super) struct BenchProgress {
    /// The end of the interval.
    pub(super) mono_us: u64,
    pub(super) length_us: u64,
    pub(super) writes: u64,
    pub(super) reads: u64,
    pub(super) failed: u64,
    pub(super) unknown: u64,
    pub(super) p50_us: Option<u64>,
    pub(super) p99_us: Option<u64>,
    pub(super) max_us: Option<u64>,
    /// The longest time without an acknowledged write that ended in this interval.
    pub(super) gap_us: u64,
    pub(super) gap_end_us: u64,
    /// How long writes have been pending since the last acknowledged write.
    pub(super) waiting_us: u64,
}

/// The socket. Dropping it removes its file.
#[derive(Debug)]
struct LoadSocket {
    listener: UnixListener,
    path: PathBuf,
}

impl Drop for LoadSocket {
    fn drop(&mut self) {
        if let Err(error) = fs::remove_file(&self.path) {
            tracing::debug!(%error, "could not remove the socket");
        }
    }
}

/// Waits until the cluster is known, and then receives the progress until this future is dropped.
pub(super) async fn listen(feed: Feed) {
    let path = feed.runner().await.run_dir.load_socket();
    match listen_privately(&path) {
        Ok(listener) => serve(LoadSocket { listener, path }, &feed).await,
        Err(error) => tracing::warn!(%error, "the page cannot show the load"),
    }
}

async fn serve(socket: LoadSocket, feed: &Feed) {
    let mut benches = JoinSet::new();
    let mut number = 0;
    loop {
        let has_room = benches.len() < BENCHES_MAX;
        tokio::select! {
            accepted = socket.listener.accept(), if has_room => match accepted {
                Ok((stream, _)) => {
                    number += 1;
                    benches.spawn(follow_bench(stream, number, feed.clone()));
                }
                Err(error) => {
                    tracing::warn!(%error, "could not take a connection");
                    sleep(Duration::from_millis(100)).await;
                }
            },
            Some(_ended) = benches.join_next(), if !benches.is_empty() => (),
        }
    }
}

async fn follow_bench(stream: UnixStream, number: u64, feed: Feed) {
    if let Err(error) = receive(stream, number, &feed).await {
        tracing::debug!(%error, "a bench was disconnected");
    }
    feed.bench_ended(number);
}

/// Reads lines until the bench closes the connection or sends an invalid line.
async fn receive(stream: UnixStream, number: u64, feed: &Feed) -> io::Result<()> {
    let mut stream = BufReader::new(stream);
    let mut line = Vec::new();
    loop {
        line.clear();
        (&mut stream).take(LINE_BYTES_MAX).read_until(b'\n', &mut line).await?;
        if line.is_empty() {
            return Ok(());
        }
        let progress: BenchProgress = serde_json::from_slice(&line)?;
        feed.bench_progress(number, &progress);
    }
}

#[cfg(test)]
mod tests {
    use tokio::io::AsyncWriteExt as _;
    use tokio::time::timeout;

    use super::super::feed::RunKind;
    use super::*;

    const LINE: &str = "{\"mono_us\":900000,\"length_us\":100000,\"writes\":30,\"reads\":0,\"failed\":0,\
        \"unknown\":0,\"gap_us\":900,\"gap_end_us\":850000,\"waiting_us\":80,\"more\":1}\n";

    async fn stream(path: &std::path::Path, feed: &Feed) {
        for invalid in [b"{}\n".to_vec(), vec![b' '; 4096]] {
            let mut bench = UnixStream::connect(path).await.unwrap();
            bench.write_all(&invalid).await.unwrap();
            let answer = bench.read(&mut [0]).await;
            assert!(matches!(answer, Ok(0) | Err(_)), "the bench is disconnected");
        }
        assert!(!feed.has_benches());
        let mut bench = UnixStream::connect(path).await.unwrap();
        bench.write_all(LINE.as_bytes()).await.unwrap();
        while !feed.has_benches() {
            sleep(Duration::from_millis(1)).await;
        }
    }

    #[test]
    fn a_bench_that_sends_something_else_is_disconnected() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("load.sock");
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
        runtime.block_on(async {
            let listener = listen_privately(&path).unwrap();
            let socket = LoadSocket { listener, path: path.clone() };
            let feed = Feed::new(RunKind::Cluster);
            tokio::select! {
                () = serve(socket, &feed) => unreachable!("it serves until it is dropped"),
                talked = timeout(Duration::from_mins(1), stream(&path, &feed)) => talked.unwrap(),
            }
        });
        assert!(!path.exists());
    }
}
