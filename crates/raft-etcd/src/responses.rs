//! Response streams fed by a background task through a bounded channel.
//!
//! The server only polls a stream while its client is reading. If the stream drove the requests
//! itself, a client that stopped reading could hold their sessions and memory indefinitely.

use std::pin::Pin;
use std::task::{Context, Poll};

use futures_util::Stream;
use raft_kv::auth::Rights;
use raft_rpc::server::with_batched_wakeups;
use tokio::sync::{OwnedSemaphorePermit, mpsc};
use tokio::task::JoinSet;
use tonic::Status;

use crate::Backend;
use crate::caller::Caller;

/// The memory overhead of an open stream: its task, its queue and tonic's buffers.
pub(crate) const STREAM_BYTES: usize = 32 << 10;

/// A call's response stream. Dropping it aborts the task.
#[derive(Debug)]
pub(crate) struct Responses<T> {
    receiver: mpsc::Receiver<Result<T, Status>>,
    _task: JoinSet<()>,
    _memory: OwnedSemaphorePermit,
}

/// The sending half of [`Responses`].
pub(crate) type ResponseSender<T> = mpsc::Sender<Result<T, Status>>;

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
        let (sender, receiver) = mpsc::channel(capacity);
        let mut task = JoinSet::new();
        let producing = Box::pin(produce(sender.clone()));
        let interrupted = backend.interrupted(caller, is_allowed);
        task.spawn(with_batched_wakeups(async move {
            let result = tokio::select! {
                biased;
                error = interrupted => Err(error.into()),
                result = producing => result,
            };
            if let Err(status) = result {
                drop(sender.send(Err(status)).await);
            }
        }));
        Ok(Self { receiver, _task: task, _memory: memory })
    }
}

impl<T> Stream for Responses<T> {
    type Item = Result<T, Status>;

    fn poll_next(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Option<Self::Item>> {
        self.receiver.poll_recv(context)
    }
}
