//! Watch stream requests and progress notifications.

use bytes::Bytes;

use super::pass::Batch;
use super::response::RESPONSE_BYTES;
use super::{
    CREATE_WORK, StreamId, WATCHERS_MAX, WATCHERS_PER_WORK, WatchOptions, Watcher, WatcherState,
    Watchers,
};
use crate::messages::watch_create_request::FilterType;
use crate::messages::watch_request::RequestUnion;
use crate::messages::{ResponseHeader, WatchCreateRequest, WatchRequest, WatchResponse};
use crate::{KEY_BYTES_MAX, KeyRange, Store};

/// In a create request, asks the node to assign the next free ID.
const ANY_ID: i64 = 0;

/// The watch ID of a response that is not about a particular watcher.
const NO_WATCHER: i64 = -1;

// Reasons for rejecting a watcher. The first three are etcd's.
const COMPACTED: &str = "etcdserver: mvcc: required revision has been compacted";
const RANGE_EMPTY: &str = "mvcc: watcher range is empty";
const ID_IN_USE: &str = "mvcc: duplicate watch ID provided on the WatchStream";
const TOO_MANY: &str = "etcdserver: too many requests";
const KEY_TOO_LONG: &str = "etcdserver: request is too large";

/// Queued work for a stream.
#[derive(Debug)]
pub(super) enum Job {
    /// Creates a watcher with this ID, which may be [`ANY_ID`].
    Create(i64, Box<Watcher>),
    Reject(&'static str),
    Cancel(i64),
    Progress,
    /// Sends the periodic progress notifications.
    Notify,
}

impl Job {
    pub(super) fn watcher(&self) -> Option<&Watcher> {
        if let Self::Create(_, watcher) = self { Some(watcher) } else { None }
    }

    fn cost(&self) -> usize {
        match self {
            Self::Create(_, watcher) => watcher.bytes(),
            Self::Reject(_) | Self::Cancel(_) | Self::Progress | Self::Notify => RESPONSE_BYTES,
        }
    }

    fn create(request: &WatchCreateRequest) -> Self {
        // The empty key means the smallest valid key.
        let key: &[u8] = if request.key.is_empty() { &[0] } else { &request.key };
        if request.start_revision < 0 {
            return Self::Reject(COMPACTED);
        }
        if KeyRange::new(key, &request.range_end).is_empty() {
            return Self::Reject(RANGE_EMPTY);
        }
        // A range that starts just after the longest key needs one more byte.
        if key.len().max(request.range_end.len()) > KEY_BYTES_MAX + 1 {
            return Self::Reject(KEY_TOO_LONG);
        }
        let accepts = |filter: FilterType| !request.filters.contains(&filter.into());
        let options = WatchOptions {
            start_revision: request.start_revision,
            puts: accepts(FilterType::Noput),
            deletes: accepts(FilterType::Nodelete),
            prev_kv_from: if request.prev_kv { 0 } else { i64::MAX },
            fragment: request.fragment,
            progress_notify: request.progress_notify,
        };
        let watcher = Watcher {
            // Copy the keys, because slices would keep the whole request in memory.
            key: Bytes::copy_from_slice(key),
            range_end: Bytes::copy_from_slice(&request.range_end),
            options,
            next: request.start_revision,
            state: WatcherState::UpToDate,
            is_new: true,
            is_idle: true,
            batch: Batch::default(),
        };
        Self::Create(request.watch_id, Box::new(watcher))
    }
}

impl Watchers {
    /// Whether the driver may submit another request for this stream. If not, it checks again when
    /// the stream is ready, or after sending something. A stream that is full of events still
    /// accepts requests.
    pub fn accepts_requests(&self, id: StreamId) -> bool {
        self.streams
            .get(&id)
            .is_some_and(|stream| stream.unsent <= 2 * self.memory.stream_bytes_max())
    }

    /// Queues a request. Responses are sent in request order.
    pub fn request(&mut self, id: StreamId, request: WatchRequest) {
        let job = match request.request_union {
            Some(RequestUnion::CreateRequest(create)) => Job::create(&create),
            Some(RequestUnion::CancelRequest(cancel)) => Job::Cancel(cancel.watch_id),
            Some(RequestUnion::ProgressRequest(_)) => Job::Progress,
            None => return,
        };
        self.queue(id, job);
    }

    /// Queues the rejection of a create request.
    pub fn refuse(&mut self, id: StreamId, reason: &'static str) {
        self.queue(id, Job::Reject(reason));
    }

    pub(super) fn queue(&mut self, id: StreamId, job: Job) {
        let Some(stream) = self.streams.get_mut(&id) else { return };
        stream.unsent += job.cost();
        self.memory.unsent += job.cost();
        self.jobs.push_back((id, job));
    }

    pub(super) fn run(&mut self, id: StreamId, job: Job, store: &Store) {
        let Some(stream) = self.streams.get_mut(&id) else { return };
        stream.unsent -= job.cost();
        self.memory.unsent -= job.cost();
        // Even without a response, the stream may accept requests again.
        self.ready.insert(id);
        let head = WatchResponse::at(store.revision());
        match job {
            Job::Create(watch_id, watcher) => self.create(id, watch_id, *watcher, store),
            Job::Reject(reason) => self.respond(id, head.into_rejection(reason)),
            Job::Cancel(watch_id) => self.cancel((id, watch_id), head),
            Job::Progress => {
                stream.progress_pending = true;
                self.send_progress(id);
            }
            Job::Notify => self.notify(id),
        }
        if let Some(stream) = self.streams.get_mut(&id) {
            stream.queue_if_due(id, &self.memory, &mut self.catching_up);
        }
    }

    fn create(&mut self, id: StreamId, mut watch_id: i64, mut watcher: Watcher, store: &Store) {
        self.spend(CREATE_WORK);
        let Some(stream) = self.streams.get_mut(&id) else { return };
        let head = WatchResponse::at(store.revision());
        if let Err(error) = store.check_upgraded() {
            self.respond(id, head.into_rejection(&error.to_string()));
            return;
        }
        if watch_id != ANY_ID && stream.watchers.contains_key(&watch_id) {
            self.respond(id, head.into_rejection(ID_IN_USE));
            return;
        }
        if self.index.len() >= WATCHERS_MAX || !self.memory.reserve_for_watchers(watcher.bytes()) {
            self.respond(id, head.into_rejection(TOO_MANY));
            return;
        }

        if watch_id == ANY_ID {
            while stream.watchers.contains_key(&stream.next_id) {
                stream.next_id += 1;
            }
            watch_id = stream.next_id;
            stream.next_id += 1;
        }
        let starts_now = watcher.next == 0;
        if starts_now {
            watcher.next = store.revision() + 1;
        }
        // As in etcd, the versions before the compacted revision are gone.
        watcher.options.prev_kv_from = watcher.options.prev_kv_from.max(store.compacted() + 1);
        let is_compacted = watcher.next < store.oldest_revision();
        if watcher.next < self.position && !is_compacted {
            watcher.state = WatcherState::Behind;
            stream.is_behind = true;
            self.oldest_behind = self.oldest_behind.min(watcher.next);
        }

        stream.progress_notify |= watcher.options.progress_notify;
        self.index.insert((id, watch_id), &watcher);
        stream.watchers.insert(watch_id, watcher);
        self.respond(id, WatchResponse { watch_id, created: true, ..head });
        if is_compacted {
            self.cancel((id, watch_id), WatchResponse::compacted(store.oldest_revision()));
        }
    }

    /// Responds to a pending progress request, unless one of the stream's watchers is behind.
    pub(super) fn send_progress(&mut self, id: StreamId) {
        let Some(stream) = self.streams.get_mut(&id) else { return };
        if stream.is_behind || !std::mem::take(&mut stream.progress_pending) {
            return;
        }
        let revision = self.position - 1;
        let count = stream.watchers.len();
        if count > 0 && stream.watchers.values().all(|watcher| watcher.has_reached(revision)) {
            self.respond(id, WatchResponse { watch_id: NO_WATCHER, ..WatchResponse::at(revision) });
        }
        self.spend(count / WATCHERS_PER_WORK);
    }

    fn notify(&mut self, id: StreamId) {
        let Some(stream) = self.streams.get_mut(&id) else { return };
        let revision = self.position - 1;
        let mut due = Vec::new();
        for (&watch_id, watcher) in &mut stream.watchers {
            let was_idle = std::mem::replace(&mut watcher.is_idle, true);
            if was_idle && watcher.options.progress_notify && watcher.has_reached(revision) {
                due.push(watch_id);
            }
        }
        let work = stream.watchers.len() / WATCHERS_PER_WORK + due.len();
        for watch_id in due.into_iter().take(self.memory.free() / 2 / RESPONSE_BYTES) {
            self.respond(id, WatchResponse { watch_id, ..WatchResponse::at(revision) });
        }
        self.spend(work);
    }
}

impl Watcher {
    /// Whether a progress response may report `revision`, the last one before the shared position.
    /// The client resumes after the reported revision, so the watcher must have received all events
    /// up to it, and must not be ahead of it.
    fn has_reached(&self, revision: i64) -> bool {
        self.state == WatcherState::UpToDate
            && self.options.start_revision <= revision
            && self.next <= revision + 1
    }
}

impl WatchResponse {
    pub(super) fn at(revision: i64) -> Self {
        Self { header: ResponseHeader::at(revision), ..Self::default() }
    }

    /// The final response for a watcher whose history is gone. The client can watch again from
    /// `compact_revision`.
    pub(super) fn compacted(compact_revision: i64) -> Self {
        Self { compact_revision, ..Self::at(0) }
    }

    fn into_rejection(self, reason: &str) -> Self {
        let cancel_reason = reason.to_owned();
        Self { watch_id: NO_WATCHER, created: true, canceled: true, cancel_reason, ..self }
    }
}
