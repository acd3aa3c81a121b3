//! Drives a node's watchers. [`raft_kv::watchers`] determines all responses.
//!
//! A single task advances the watchers over the store. Client streams (`service`) and the
//! [`Subscription`]s of other services submit requests and consume responses.

mod output;
mod service;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::future::poll_fn;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::task::{Context, Poll, Waker, ready};
use std::time::Duration;

use futures_util::future::OptionFuture;
use parking_lot::{Mutex, MutexGuard};
use raft_api::etcd::watch_request::RequestUnion;
use raft_api::etcd::{Event, WatchCreateRequest, WatchRequest};
use raft_kv::Store;
use raft_kv::lease_clock::TICK;
use raft_kv::watchers::{EncodedResponse, StreamId, WORK, WatchLimits, Watchers};
use tokio::sync::{Notify, watch};
use tokio::time::{Instant, MissedTickBehavior, interval_at, sleep};
use tonic::{Code, Status};

pub(crate) use self::service::WatchService;
use crate::errors::etcd_error;
use crate::{Backend, NodeError, Settings};

/// The watchers' time slice on the event loop's thread.
const TIME_SLICE: Duration = Duration::from_millis(1);

/// The delay before retrying a failed store inspection.
const RETRY_DELAY: Duration = Duration::from_millis(5);

/// The cap on unsent responses on a node with plenty of memory. It keeps each response within
/// gRPC's size limit.
const UNSENT_BYTES_MAX: usize = 1 << 30;

/// The watchers of a node. It is cheap to clone.
#[derive(Clone, Debug)]
pub(crate) struct Watches(Arc<WatchesInner>);

#[derive(Debug)]
struct WatchesInner {
    backend: Backend,
    state: Mutex<WatchState>,
    /// Wakes the task when the watchers have work.
    work: Notify,
}

#[derive(Debug)]
struct WatchState {
    watchers: Watchers,
    readers: BTreeMap<StreamId, StreamReader>,
}

/// The receiver of a stream's responses.
#[derive(Debug, Default)]
struct StreamReader {
    waker: Option<Waker>,
    /// The rest of a partially sent response. It is kept here so that the task can drop it along
    /// with a stalled stream.
    partial_response: Option<EncodedResponse>,
    /// Whether backpressure is holding the client's next request until responses have been sent.
    is_throttled: bool,
}

/// An open stream, closed on drop.
#[derive(Debug)]
pub(crate) struct OpenStream {
    watches: Watches,
    id: StreamId,
}

/// A server-internal watcher.
#[derive(Debug)]
pub(crate) struct Subscription(OpenStream);

/// Why a [`Subscription`] has ended.
#[derive(Debug)]
pub(crate) enum SubscriptionEnd {
    /// The next events have been compacted. The caller can read the keys and resubscribe.
    Compacted,
    /// The watchers have exceeded a limit.
    Failed(Status),
}

/// The current watcher limits.
fn limits(settings: &Settings) -> WatchLimits {
    let half = settings.stream_bytes_max.get() / 2;
    WatchLimits {
        watchers_bytes_max: half,
        unsent_bytes_max: UNSENT_BYTES_MAX.min(half),
        fragment_bytes: settings.request_bytes_max,
        progress_interval: settings.progress_interval,
        ..WatchLimits::default()
    }
}

impl Watches {
    /// Creates a node's watchers. They only make progress while [`Watches::run`] is running.
    pub(crate) fn new(backend: &Backend) -> Self {
        let watchers = Watchers::new(limits(backend.settings()));
        let state = Mutex::new(WatchState { watchers, readers: BTreeMap::new() });
        Self(Arc::new(WatchesInner { backend: backend.clone(), state, work: Notify::new() }))
    }

    /// Creates a watcher. The caller must already have checked permissions.
    pub(crate) fn subscribe(&self, request: WatchCreateRequest) -> Result<Subscription, Status> {
        let stream = self.open()?;
        let request = WatchRequest { request_union: Some(RequestUnion::CreateRequest(request)) };
        self.update(|state| state.watchers.request(stream.id, request));
        Ok(Subscription(stream))
    }

    /// Drives the watchers until the node stops. Without watchers, writes do not wake this task.
    pub(crate) async fn run(self) {
        let backend = &self.0.backend;
        let start = Instant::now();
        let mut ticks = interval_at(backend.lease_clock().next_tick(), TICK);
        let mut last_tick = start;
        ticks.set_missed_tick_behavior(MissedTickBehavior::Skip);
        let mut applied: Option<watch::Receiver<u64>> = None;
        loop {
            if last_tick.elapsed() >= TICK / 2 {
                last_tick = Instant::now();
                self.tick(last_tick - start);
            }
            if self.state().needs_store() {
                applied.get_or_insert_with(|| backend.node().applied()).mark_unchanged();
                let watches = self.clone();
                match backend.peek(move |store| watches.advance(store)).await {
                    Ok(has_work) if has_work => continue,
                    Ok(_) => (),
                    Err(NodeError::Stopped) => return,
                    Err(_busy) => {
                        sleep(RETRY_DELAY).await;
                        continue;
                    }
                }
            }

            if applied.is_some() && !self.state().needs_store() {
                applied = None;
            }
            let has_streams = self.state().watchers.streams() > 0;
            let changed = OptionFuture::from(applied.as_mut().map(watch::Receiver::changed));
            tokio::select! {
                biased;
                Some(changed) = changed => if changed.is_err() {
                    return;
                },
                () = self.0.work.notified() => (),
                _ = ticks.tick(), if has_streams => (),
            }
        }
    }

    /// Runs for one time slice. Returns whether work remains.
    fn advance(&self, store: &Store) -> bool {
        let mut state = self.state();
        let start = std::time::Instant::now();
        let mut has_work = true;
        while has_work && start.elapsed() < TIME_SLICE {
            has_work = state.watchers.advance(store, WORK);
        }
        self.publish(&mut state);
        has_work
    }

    fn tick(&self, now: Duration) {
        let mut state = self.state();
        state.watchers.set_limits(limits(self.0.backend.settings()));
        state.watchers.tick(now);
        if self.0.backend.node().free_memory() == 0 {
            state.watchers.end_stalled(now);
        }
        self.publish(&mut state);
    }

    /// Publishes the watchers' progress to their readers and to the node.
    fn publish(&self, state: &mut WatchState) {
        state.wake_readers();
        self.0.backend.watchers().store(state.watchers.watchers() as u64, Ordering::Relaxed);
        self.0.backend.node().keep_history_from(state.watchers.unread_from());
    }

    fn open(&self) -> Result<OpenStream, NodeError> {
        let mut state = self.state();
        let id = state.watchers.open().ok_or(NodeError::Overloaded)?;
        state.readers.insert(id, StreamReader::default());
        Ok(OpenStream { watches: self.clone(), id })
    }

    fn state(&self) -> MutexGuard<'_, WatchState> {
        self.0.state.lock()
    }

    /// Modifies the state, and wakes the task if there is work to do.
    fn update<R>(&self, update: impl FnOnce(&mut WatchState) -> R) -> R {
        let mut state = self.state();
        let result = update(&mut state);
        if state.watchers.has_work() {
            self.0.work.notify_one();
        }
        result
    }
}

impl OpenStream {
    pub(crate) fn watchers(&self) -> usize {
        self.watches.state().watchers.watchers_of(self.id)
    }
}

impl WatchState {
    fn needs_store(&self) -> bool {
        self.watchers.watchers() > 0 || self.watchers.has_work()
    }

    fn wake_readers(&mut self) {
        for id in self.watchers.take_ready() {
            if let Some(waker) = self.readers.get_mut(&id).and_then(|reader| reader.waker.take()) {
                waker.wake();
            }
            if !self.watchers.is_open(id) {
                self.close(id);
            }
        }
    }

    /// Wakes this task when the stream has a response or is closed.
    fn register(&mut self, id: StreamId, context: &Context<'_>) -> Result<(), Status> {
        let reader = self.readers.get_mut(&id).ok_or_else(stalled_error)?;
        reader.waker = Some(context.waker().clone());
        Ok(())
    }

    fn close(&mut self, id: StreamId) {
        self.watchers.close(id);
        if let Some(response) = self.readers.remove(&id).and_then(|reader| reader.partial_response)
        {
            self.watchers.sent(id, response.cost());
        }
    }

    fn poll_response(
        &mut self,
        id: StreamId,
        context: &Context<'_>,
    ) -> Poll<Result<EncodedResponse, Status>> {
        let Some(response) = self.watchers.pop(id) else {
            self.register(id, context)?;
            return Poll::Pending;
        };
        self.watchers.sent(id, response.cost());
        Poll::Ready(Ok(response))
    }
}

impl Drop for OpenStream {
    fn drop(&mut self) {
        self.watches.update(|state| state.close(self.id));
    }
}

impl Subscription {
    /// Waits for the next non-empty batch of events. Cancel safe: dropping the future loses no
    /// events.
    pub(crate) async fn next(&mut self) -> Result<Vec<Event>, SubscriptionEnd> {
        let OpenStream { watches, id } = &self.0;
        poll_fn(|context| {
            loop {
                let response = ready!(watches.update(|state| state.poll_response(*id, context)));
                let response = response.map_err(SubscriptionEnd::Failed)?.decode();
                if response.compact_revision > 0 {
                    return Poll::Ready(Err(SubscriptionEnd::Compacted));
                }
                if response.canceled {
                    let status = Status::resource_exhausted(response.cancel_reason);
                    return Poll::Ready(Err(SubscriptionEnd::Failed(status)));
                }
                if !response.events.is_empty() {
                    return Poll::Ready(Ok(response.events));
                }
            }
        })
        .await
    }
}

/// The status of a stream closed by [`Watchers::tick`]. Clients resume their watches on this code.
fn stalled_error() -> Status {
    etcd_error(Code::Unavailable, "the client is not reading watch responses, and memory is low")
}
