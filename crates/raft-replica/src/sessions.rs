//! Client sessions, which deduplicate retried writes for exactly-once semantics (dissertation
//! §6.3).
//!
//! Sessions are part of the replicated state: every replica has the same table at the same index,
//! and snapshots include it. Deduplication therefore survives leader changes.
//!
//! This module does not read a clock. Time comes from the entries and is monotonic.
//!
//! Since format version 2, the response cache is bounded in bytes; see [`limits`]. At version 1 it
//! is not, because a replica running an older binary would otherwise respond differently.
//!
//! Since format version 4, a session has an [`Owner`]. Before that, entries do not identify
//! clients, so all sessions are anonymous.

mod limits;
mod owner;
mod response_cache;

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::io::{self, Read, Write};
use std::sync::Arc;

use bytes::Bytes;
use raft_core::LogId;

use self::limits::CacheUsage;
pub use self::owner::Owner;
use self::response_cache::ResponseCache;
use crate::bytes_io::{put_bytes, put_log_id, put_u64, read_bytes, read_log_id, read_u64};
use crate::format_version::{FORMAT_WITH_IDS, FORMAT_WITH_NAMES};
use crate::random::mix;
use crate::request::{Refused, SessionHeader};

/// The maximum number of sessions. Opening another evicts one; see [`Table::eviction_candidate`].
const SESSIONS_MAX: usize = 16_384;

/// The maximum number of unacknowledged responses per session. A client that needs more has a bug.
const RESPONSES_MAX: usize = 16_384;

/// The interval between sweeps for expired sessions, in log time.
const SWEEP_INTERVAL_MS: u64 = 1_000;

/// The sentinel length of an evicted result.
const EVICTED: u64 = u64::MAX;

/// All sessions, and the totals for their cached responses.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Sessions {
    table: Table,
    /// Response cache totals across all sessions, derived from the table.
    usage: CacheUsage,
    /// Whether the higher per-session result limit applies, which a node needs to multiplex many
    /// clients over one session. `true` since format version 4.
    has_raised_limit: bool,
}

/// The session state that is stored in snapshots.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Table {
    /// The latest time in any entry, in milliseconds.
    clock_ms: u64,
    /// When expired sessions were last removed.
    last_sweep_ms: u64,
    /// Whether cached results are bounded in bytes. `true` since format version 2.
    is_limited: bool,
    /// The open sessions, shared copy-on-write with any in-progress snapshot.
    open: BTreeMap<u64, Arc<Session>>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
struct Session {
    owner: Owner,
    ttl_ms: u64,
    last_used_ms: u64,
    /// The index of the last entry that used the session. 0 if that was at format version 1, whose
    /// snapshots do not store it.
    last_used_index: u64,
    /// The client has acknowledged the responses to all lower sequence numbers, so they are no
    /// longer cached.
    first_outstanding: u64,
    responses: ResponseCache,
    /// The total size of the large results in `responses`.
    large_result_bytes: usize,
}

/// The outcome of a write.
#[derive(Clone, Debug, PartialEq, Eq)]
struct CachedResponse {
    /// The entry that applied the write.
    at: LogId,
    /// The result. `None` if it has been evicted.
    result: Option<Bytes>,
}

/// How to handle a write.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum DedupResult {
    /// The write has not been applied. Apply it and store the result with
    /// [`Sessions::cache_response`].
    New,
    /// The write was already applied, by this entry and with this result.
    Duplicate(LogId, Bytes),
    /// The write must not be applied.
    Refused(Refused),
}

impl Sessions {
    /// Advances log time to an entry's timestamp. Ignores an earlier timestamp, which a new leader
    /// may write.
    pub(crate) fn advance(&mut self, clock_ms: u64) {
        let table = &mut self.table;
        table.clock_ms = table.clock_ms.max(clock_ms);
        if table.last_sweep_ms.saturating_add(SWEEP_INTERVAL_MS) <= table.clock_ms {
            table.last_sweep_ms = table.clock_ms;
            let now = table.clock_ms;
            let expired =
                |session: &Session| session.last_used_ms.saturating_add(session.ttl_ms) < now;
            for (_, session) in table.open.extract_if(.., |_, session| expired(session)) {
                self.usage.remove_session(&session);
            }
        }
    }

    /// The latest timestamp in any entry, in milliseconds. 0 if there has been none.
    pub(crate) fn clock_ms(&self) -> u64 {
        self.table.clock_ms
    }

    /// Whether any entry has carried a timestamp. Only client entries do.
    pub(crate) fn has_seen_client_entry(&self) -> bool {
        self.table.clock_ms != 0
    }

    /// Enables the size limits on the response cache.
    pub(crate) fn enable_result_limits(&mut self) {
        self.table.is_limited = true;
        self.evict_oldest_results();
    }

    /// Raises the per-session limit on cached results.
    pub(crate) fn raise_result_limit(&mut self) {
        self.has_raised_limit = true;
    }

    /// Opens a session for `owner` at `index`. Uses `id`, or a different ID if that is taken.
    pub(crate) fn open(&mut self, owner: &Owner, mut id: u64, index: u64, ttl_ms: u64) -> u64 {
        let table = &mut self.table;
        if table.open.len() >= SESSIONS_MAX
            && let Some(evicted) =
                table.eviction_candidate(owner).and_then(|id| table.open.remove(&id))
        {
            self.usage.remove_session(&evicted);
        }
        // In messages, 0 means no session.
        while id == 0 || table.open.contains_key(&id) {
            id = mix(id);
        }
        let session = Session {
            owner: owner.detached(),
            ttl_ms,
            last_used_ms: table.clock_ms,
            last_used_index: if table.is_limited { index } else { 0 },
            ..Session::default()
        };
        table.open.insert(id, Arc::new(session));
        id
    }

    /// Checks `client`'s write at `index` and drops the responses that the client has acknowledged.
    pub(crate) fn check_duplicate(
        &mut self,
        client: &Owner,
        header: &SessionHeader,
        index: u64,
    ) -> DedupResult {
        // An expired or evicted session is an error. Opening a new one instead would be wrong,
        // because the write may have been applied in the old session.
        let session = self.table.open.get_mut(&header.id);
        let Some(session) = session.filter(|session| session.owner.is_usable_by(client)) else {
            return DedupResult::Refused(Refused::SessionUnknown);
        };
        let session = Arc::make_mut(session);
        if session.owner.is_anonymous() && !client.is_anonymous() {
            session.owner = client.detached();
        }
        session.last_used_ms = self.table.clock_ms;
        if self.table.is_limited {
            session.last_used_index = index;
        }
        if session.first_outstanding < header.first_outstanding {
            session.first_outstanding = header.first_outstanding;
            while let Some(cached) = session.responses.pop_before(header.first_outstanding) {
                session.large_result_bytes -= self.usage.remove(&cached);
            }
        }
        if let Some(verdict) = session.cached_response(header) {
            return verdict;
        }
        let is_over_fair_share =
            self.table.is_limited && self.usage.is_over_fair_share(session.responses.len());
        if session.responses.len() >= RESPONSES_MAX || is_over_fair_share {
            return DedupResult::Refused(Refused::Overloaded);
        }
        DedupResult::New
    }

    /// The response to a write by `client` whose outcome is already decided. No later entry can
    /// apply that write.
    pub(crate) fn cached_response(
        &self,
        client: &Owner,
        header: &SessionHeader,
    ) -> Option<DedupResult> {
        let session = self.table.open.get(&header.id);
        session.filter(|session| session.owner.is_usable_by(client))?.cached_response(header)
    }

    /// Whether this session is open, and `client` may use it.
    pub(crate) fn is_usable_by(&self, id: u64, client: &Owner) -> bool {
        self.table.open.get(&id).is_some_and(|session| session.owner.is_usable_by(client))
    }

    /// Caches a result until the client acknowledges it or it is evicted.
    pub(crate) fn cache_response(&mut self, header: &SessionHeader, at: LogId, result: Bytes) {
        let Some(session) = self.table.open.get_mut(&header.id) else { return };
        let session = Arc::make_mut(session);
        let fits = !self.table.is_limited
            || limits::fits(session.large_result_bytes, result.len(), self.has_raised_limit);
        let cached = CachedResponse { at, result: fits.then_some(result) };
        session.large_result_bytes += self.usage.add(header, &cached);
        session.responses.insert(header.sequence, cached);
        if self.table.is_limited {
            self.evict_oldest_results();
        }
    }

    /// Evicts the oldest large results until the rest are within the global limit.
    fn evict_oldest_results(&mut self) {
        while let Some((session, sequence)) = self.usage.next_eviction() {
            let session = self.table.open.get_mut(&session).map(Arc::make_mut);
            let session = session.expect("a cached result belongs to an open session");
            let cached =
                session.responses.get_mut(sequence).expect("a counted result is in its session");
            session.large_result_bytes -= self.usage.evict_result(cached);
        }
    }

    pub(crate) fn len(&self) -> u64 {
        self.table.open.len() as u64
    }

    /// The session state that is stored in snapshots.
    pub(crate) fn table(&self) -> &Table {
        &self.table
    }
}

impl Session {
    /// The response to a write whose outcome is already decided.
    fn cached_response(&self, header: &SessionHeader) -> Option<DedupResult> {
        if header.sequence < self.first_outstanding {
            return Some(DedupResult::Refused(Refused::SessionStale));
        }
        Some(match self.responses.get(header.sequence)? {
            CachedResponse { at, result: Some(result) } => {
                DedupResult::Duplicate(*at, result.clone())
            }
            // The write was applied or rejected, but its result has been evicted.
            CachedResponse { result: None, .. } => DedupResult::Refused(Refused::SessionStale),
        })
    }
}

impl Table {
    /// The session to evict if `client` opens one while the table is full: the least recently used
    /// among the owners with the most sessions, counting the new one. A client can therefore only
    /// evict its own sessions, or those of a client with at least as many.
    fn eviction_candidate(&self, client: &Owner) -> Option<u64> {
        // Each owner's session count and least recently used session. Sessions may share a
        // timestamp, so the index distinguishes them.
        let mut owners = BTreeMap::new();
        for (&id, session) in &self.open {
            let last_use = (session.last_used_index, session.last_used_ms, id);
            let new = usize::from(session.owner == *client);
            let (count, oldest_use) = owners.entry(&session.owner).or_insert((new, last_use));
            *count += 1;
            *oldest_use = last_use.min(*oldest_use);
        }
        let largest =
            owners.into_values().min_by_key(|&(count, oldest_use)| (Reverse(count), oldest_use));
        largest.map(|(_, (_, _, id))| id)
    }

    /// Writes the table in format version `format_version`.
    pub(crate) fn write_to(&self, sink: &mut dyn Write, format_version: u32) -> io::Result<()> {
        put_u64(sink, self.clock_ms)?;
        put_u64(sink, self.last_sweep_ms)?;
        put_u64(sink, self.open.len() as u64)?;
        for (&id, session) in &self.open {
            put_u64(sink, id)?;
            if format_version >= FORMAT_WITH_NAMES {
                put_bytes(sink, session.owner.name())?;
            }
            put_u64(sink, session.ttl_ms)?;
            put_u64(sink, session.last_used_ms)?;
            if self.is_limited {
                put_u64(sink, session.last_used_index)?;
            }
            put_u64(sink, session.first_outstanding)?;
            put_u64(sink, session.responses.len() as u64)?;
            for (sequence, CachedResponse { at, result }) in session.responses.iter() {
                put_u64(sink, sequence)?;
                put_log_id(sink, *at)?;
                match result {
                    Some(result) => put_bytes(sink, result)?,
                    None => put_u64(sink, EVICTED)?,
                }
            }
        }
        Ok(())
    }
}

impl Sessions {
    /// Reads sessions written by [`Table::write_to`] in format version `format_version`.
    pub(crate) fn read_from(source: &mut dyn Read, format_version: u32) -> io::Result<Self> {
        let is_limited = format_version >= FORMAT_WITH_IDS;
        let has_owners = format_version >= FORMAT_WITH_NAMES;
        let clock_ms = read_u64(source)?;
        let last_sweep_ms = read_u64(source)?;
        let mut sessions = Self::default();
        let mut open = BTreeMap::new();
        for _ in 0..read_u64(source)? {
            let id = read_u64(source)?;
            let mut session = Session {
                owner: if has_owners { Owner(read_bytes(source)?) } else { Owner::ANONYMOUS },
                ttl_ms: read_u64(source)?,
                last_used_ms: read_u64(source)?,
                last_used_index: if is_limited { read_u64(source)? } else { 0 },
                first_outstanding: read_u64(source)?,
                ..Session::default()
            };
            for _ in 0..read_u64(source)? {
                let sequence = read_u64(source)?;
                let at = read_log_id(source)?;
                let cached = CachedResponse { at, result: read_result(source, is_limited)? };
                let header = SessionHeader { id, sequence, first_outstanding: 0 };
                session.large_result_bytes += sessions.usage.add(&header, &cached);
                session.responses.insert(sequence, cached);
            }
            open.insert(id, Arc::new(session));
        }
        sessions.table = Table { clock_ms, last_sweep_ms, is_limited, open };
        Ok(sessions)
    }
}

/// Reads a result. `None` if it had been evicted.
fn read_result(source: &mut dyn Read, is_limited: bool) -> io::Result<Option<Bytes>> {
    let length = read_u64(source)?;
    if is_limited && length == EVICTED {
        return Ok(None);
    }
    read_bytes(&mut (&length.to_le_bytes()[..]).chain(source)).map(Some)
}

#[cfg(test)]
mod tests;
