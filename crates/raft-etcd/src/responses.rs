//! Response streams fed by a background task through a bounded channel.
//!
//! The server only polls a stream while its client is reading. If the stream drove the requests
//! itself, a client that stopped reading could hold their sessions and memory indefinitely.

use std::pin::Pin;
use std::task::{Context, Poll};
use std::time::Duration;

use futures_util::Stream;
use raft_kv::auth::Rights;
use raft_rpc::server::with_batched_wakeups;
use tokio::sync::{OwnedSemaphorePermit, mpsc};
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep};
use tonic::Status;

use crate::caller::Caller;
use crate::{Backend, Node, NodeError};

/// The memory overhead of an open stream: its task, its queue and tonic's buffers.
pub(crate) const STREAM_BYTES: usize = 32 << 10;

/// A client is considered slow once the node has waited this long for it in total.
const SLOW_CLIENT_THRESHOLD: Duration = Duration::from_millis(250);

/// How often free memory is checked while waiting for a client.
const MEMORY_CHECK_INTERVAL: Duration = Duration::from_millis(10);

/// A call's response stream. Dropping it aborts the task.
#[derive(Debug)]
pub(crate) struct Responses<T> {
    receiver: mpsc::Receiver<Result<T, Status>>,
    _task: JoinSet<()>,
    _memory: Option<OwnedSemaphorePermit>,
}

/// The sending half of [`Responses`].
pub(crate) type ResponseSender<T> = mpsc::Sender<Result<T, Status>>;

/// The sender of a task that reads a copy-on-write snapshot, which pins overwritten values in
/// memory. The node evicts the task if it needs that memory and the client is slow.
#[derive(Debug)]
pub(crate) struct PinningSender<T> {
    backend: Backend,
    sender: ResponseSender<T>,
    waited: Duration,
}

impl<T: Send + 'static> Responses<T> {
    /// Spawns a task that can queue `capacity` responses. The stream closes with the task's result,
    /// or when the caller is [interrupted](Backend::interrupted). Fails if there is not enough
    /// memory for the stream.
    pub(crate) fn spawn<F: Future<Output = Result<(), Status>> + Send + 'static>(
        backend: &Backend,
        caller: &Caller,
        is_allowed: impl Fn(&Rights) -> bool + Send + Sync + 'static,
        capacity: usize,
        produce: impl FnOnce(ResponseSender<T>) -> F,
    ) -> Result<Self, Status> {
        let memory = backend.try_reserve_stream_memory(STREAM_BYTES)?;
        let interrupted = backend.interrupted(caller, is_allowed);
        let responses = Self::from_task(capacity, |sender| {
            let producing = Box::pin(produce(sender));
            async move {
                tokio::select! {
                    biased;
                    error = interrupted => Err(error.into()),
                    result = producing => result,
                }
            }
        });
        Ok(Self { _memory: Some(memory), ..responses })
    }

    /// Like [`Responses::spawn`], for a finite response whose task reserves its own memory.
    pub(crate) fn from_task<F: Future<Output = Result<(), Status>> + Send + 'static>(
        capacity: usize,
        produce: impl FnOnce(ResponseSender<T>) -> F,
    ) -> Self {
        let (sender, receiver) = mpsc::channel(capacity);
        let mut task = JoinSet::new();
        let producing = Box::pin(produce(sender.clone()));
        task.spawn(with_batched_wakeups(async move {
            let result = producing.await;
            if let Err(status) = result {
                drop(sender.send(Err(status)).await);
            }
        }));
        Self { receiver, _task: task, _memory: None }
    }
}

impl<T> PinningSender<T> {
    pub(crate) fn new(backend: &Backend, sender: ResponseSender<T>) -> Self {
        Self { backend: backend.clone(), sender, waited: Duration::ZERO }
    }

    /// Waits until the response is queued. Fails with [`NodeError::Evicted`] if the task must drop
    /// its snapshot.
    pub(crate) async fn send(&mut self, response: T) -> Result<(), NodeError> {
        let started_at = Instant::now();
        let slow_at = started_at + SLOW_CLIENT_THRESHOLD.saturating_sub(self.waited);
        tokio::select! {
            biased;
            () = eviction(&self.backend, slow_at) => return Err(NodeError::Evicted),
            // Ignore errors: the stream has been dropped, which aborts this task.
            Ok(()) = self.sender.send(Ok(response)) => (),
        }
        self.waited += started_at.elapsed();
        Ok(())
    }
}

/// Whether the node cannot afford a snapshot for a slow client.
pub(crate) fn needs_memory(node: &dyn Node) -> bool {
    node.replaces_store() || node.free_memory() == 0
}

/// Waits until the node replaces its store, or is low on memory after `slow_at`.
async fn eviction(backend: &Backend, slow_at: Instant) {
    let node = backend.node();
    while Instant::now() < slow_at {
        if node.replaces_store() {
            return;
        }
        sleep(MEMORY_CHECK_INTERVAL).await;
    }
    // Each measurement is a system call, so only the response that has been blocked longest polls.
    let _monitor = backend.memory_monitor().lock().await;
    while !needs_memory(node) {
        sleep(MEMORY_CHECK_INTERVAL).await;
    }
}

impl<T> Stream for Responses<T> {
    type Item = Result<T, Status>;

    fn poll_next(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Option<Self::Item>> {
        self.receiver.poll_recv(context)
    }
}
