//! A node running on a thread in the test process.

use std::sync::{Arc, OnceLock};
use std::thread::{self, JoinHandle};

use raft_replica::StateMachine;
use tokio::runtime::{Builder, Runtime};
use tokio_util::sync::CancellationToken;

use crate::error::ServerError;
use crate::handle::Handle;
use crate::start::{self, ServerBuilder};

/// A node with a dedicated runtime, so that killing it immediately drops all its tasks and sockets.
#[derive(Debug)]
pub(super) struct Node {
    handle: Arc<OnceLock<Handle>>,
    serving: CancellationToken,
    stop: CancellationToken,
    kill: CancellationToken,
    exited: CancellationToken,
    thread: JoinHandle<Result<(), ServerError>>,
}

impl Node {
    pub(super) fn start<S: StateMachine + Default>(
        options: ServerBuilder,
    ) -> Result<Self, ServerError> {
        let tokens: [CancellationToken; 4] = Default::default();
        let handle = Arc::clone(&options.handle);
        let name = options.id.to_string();
        let [serving, stop, kill, exited] = tokens.clone();
        let thread = thread::Builder::new().name(name).spawn(move || {
            let _exited = exited.drop_guard();
            let disk_threads = options.threads.clone();
            let runtime = new_runtime()?;
            let node = Box::pin(start::run::<S>(options, stop, serving));
            let result = runtime.block_on(kill.run_until_cancelled(node));
            drop(runtime);
            new_runtime()?.block_on(start::wait_for_threads(&disk_threads));
            result.unwrap_or(Ok(()))
        });
        let [serving, stop, kill, exited] = tokens;
        Ok(Self {
            handle,
            serving,
            stop,
            kill,
            exited,
            thread: thread.map_err(ServerError::Thread)?,
        })
    }

    /// Completes when the node is serving or has exited. Returns whether it is serving.
    pub(super) fn started(&self) -> impl Future<Output = bool> + use<> {
        let serving = self.serving.clone();
        let exited = self.exited.clone();
        async move { exited.run_until_cancelled(serving.cancelled()).await.is_some() }
    }

    /// `None` while the node is starting.
    pub(super) fn handle(&self) -> Option<Handle> {
        self.handle.get().cloned()
    }

    pub(super) fn has_exited(&self) -> bool {
        self.exited.is_cancelled()
    }

    /// Stops the node as SIGTERM would, so a leader transfers its leadership.
    /// Completes when the node has exited.
    pub(super) fn stop(&self) -> impl Future<Output = ()> + use<> {
        self.stop.cancel();
        self.exited.clone().cancelled_owned()
    }

    /// Kills the node without notifying its peers and waits for it to release its directory.
    /// Returns its error if it had already failed.
    pub(super) fn kill(self) -> Result<(), ServerError> {
        self.kill.cancel();
        self.thread.join().unwrap_or_else(|panic| Err(start::panic_error(&*panic)))
    }
}

fn new_runtime() -> Result<Runtime, ServerError> {
    Builder::new_current_thread().enable_all().build().map_err(ServerError::Thread)
}
