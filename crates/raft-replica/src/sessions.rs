//! Client sessions, which ensure that a repeated write is applied only once (dissertation §6.3).
//! The sessions are part of the replicated state: every replica has the same table at the same
//! index, and snapshots contain it. So the cluster recognises a repeated write after any change of
//! the leader.
//!
//! This module reads no clock. The time comes from the entries and never goes back.
//!
//! From level 2 on, the results that are kept have limits in bytes, see [`kept`]. At level 1 they
//! have none, because a replica of an older program would otherwise give different answers.
//!
//! From level 4 on, a session has an [`Owner`]. Below it, entries name no clients, so all sessions are
//! anonymous.

mod answers;
mod kept;
mod owner;

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::io::{self, Read, Write};
use std::sync::Arc;

use bytes::Bytes;
use raft_core::LogId;

use self::answers::Answers;
use self::kept::AnswerTotals;
pub use self::owner::Owner;
use crate::bytes_io::{get_bytes, get_log_id, get_u64, put_bytes, put_log_id, put_u64};
use crate::random::mix;
use crate::request::{Refused, SessionHeader};
use crate::state::{LEVEL_OF_IDS, LEVEL_OF_NAMES};

/// Maximum number of sessions. If another session is opened, one of them ends, see
/// [`Table::displaced_by`].
const SESSIONS_MAX: usize = 16_384;

/// Maximum number of unconfirmed answers in a session. A client that needs more has an error.
const ANSWERS_MAX: usize = 16_384;

/// Interval at which expired sessions are removed, in the log's time.
const SWEEP_MS: u64 = 1_000;

/// Marks a result that has been dropped, in place of its length.
const DROPPED: u64 = u64::MAX;

/// All sessions, and the totals of their answers.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Sessions {
    table: Table,
    /// Totals of the answers in all sessions. They follow from the table.
    totals: AnswerTotals,
    /// Whether each session has the higher limit for its results, which a node needs to write for
    /// many clients in one session. `true` from level 4 on.
    has_raised_limit: bool,
}

/// The part of the sessions that snapshots contain.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Table {
    /// The latest time in any entry, in milliseconds.
    clock_ms: u64,
    /// When expired sessions were last removed.
    swept_ms: u64,
    /// Whether the results have limits in bytes. `true` from level 2 on.
    is_limited: bool,
    /// The open sessions. A snapshot that is being written shares each session until the session
    /// changes.
    open: BTreeMap<u64, Arc<Session>>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
struct Session {
    owner: Owner,
    ttl_ms: u64,
    used_ms: u64,
    /// Index of the last entry that used the session. 0 if this was at level 1, because snapshots
    /// of level 1 do not contain it.
    used_at: u64,
    /// The client has confirmed the answers to all smaller sequence numbers, so the session no
    /// longer keeps them.
    first_outstanding: u64,
    answers: Answers,
    /// Total length of the long results in `answers`.
    long_bytes: usize,
}

/// The outcome of a write.
#[derive(Clone, Debug, PartialEq, Eq)]
struct Fate {
    /// The entry with which the write was applied.
    at: LogId,
    /// The result. `None` if it has been dropped.
    result: Option<Bytes>,
}

/// How to handle a write.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Verdict {
    /// The write has not been applied. Apply it, and store the result with [`Sessions::remember`].
    New,
    /// The write has been applied already, with this entry and this result.
    Repeat(LogId, Bytes),
    /// The write must not be applied.
    Refused(Refused),
}

impl Sessions {
    /// Advances the log's time to the time in an entry. Ignores an earlier time, which a new leader
    /// may write.
    pub(crate) fn advance(&mut self, clock_ms: u64) {
        let table = &mut self.table;
        table.clock_ms = table.clock_ms.max(clock_ms);
        if table.swept_ms.saturating_add(SWEEP_MS) <= table.clock_ms {
            table.swept_ms = table.clock_ms;
            let now = table.clock_ms;
            let expired = |session: &Session| session.used_ms.saturating_add(session.ttl_ms) < now;
            for (_, session) in table.open.extract_if(.., |_, session| expired(session)) {
                self.totals.end(&session);
            }
        }
    }

    /// The latest time in any entry, in milliseconds. 0 if no entry has contained a time.
    pub(crate) fn clock_ms(&self) -> u64 {
        self.table.clock_ms
    }

    /// Whether any entry has contained a time. Only the entries of clients do.
    pub(crate) fn has_seen_client_entry(&self) -> bool {
        self.table.clock_ms != 0
    }

    /// Limits the results from now on.
    pub(crate) fn enable_result_limits(&mut self) {
        self.table.is_limited = true;
        self.drop_oldest_results();
    }

    /// Raises the limit for the results of each session from now on.
    pub(crate) fn raise_result_limit(&mut self) {
        self.has_raised_limit = true;
    }

    /// Opens a session of `owner` for the entry at `index`. Uses this id, or another id if this one is
    /// taken.
    pub(crate) fn open(&mut self, owner: &Owner, mut id: u64, index: u64, ttl_ms: u64) -> u64 {
        let table = &mut self.table;
        if table.open.len() >= SESSIONS_MAX
            && let Some(ended) = table.displaced_by(owner).and_then(|id| table.open.remove(&id))
        {
            self.totals.end(&ended);
        }
        // In messages, 0 means no session.
        while id == 0 || table.open.contains_key(&id) {
            id = mix(id);
        }
        let session = Session {
            owner: owner.detached(),
            ttl_ms,
            used_ms: table.clock_ms,
            used_at: if table.is_limited { index } else { 0 },
            ..Session::default()
        };
        table.open.insert(id, Arc::new(session));
        id
    }

    /// Checks the write of `client` in the entry at `index`, and drops the answers that the client has
    /// confirmed.
    pub(crate) fn look_up(
        &mut self,
        client: &Owner,
        header: &SessionHeader,
        index: u64,
    ) -> Verdict {
        // A session that has ended is an error. Opening a new session instead would be wrong,
        // because the write may have been applied in the old session.
        let session = self.table.open.get_mut(&header.id);
        let Some(session) = session.filter(|session| session.owner.admits(client)) else {
            return Verdict::Refused(Refused::SessionUnknown);
        };
        let session = Arc::make_mut(session);
        if session.owner.is_anonymous() && !client.is_anonymous() {
            session.owner = client.detached();
        }
        session.used_ms = self.table.clock_ms;
        if self.table.is_limited {
            session.used_at = index;
        }
        if session.first_outstanding < header.first_outstanding {
            session.first_outstanding = header.first_outstanding;
            while let Some(fate) = session.answers.pop_before(header.first_outstanding) {
                session.long_bytes -= self.totals.forget(&fate);
            }
        }
        if let Some(verdict) = session.recall(header) {
            return verdict;
        }
        let is_crowded = self.table.is_limited && self.totals.is_crowded(session.answers.len());
        if session.answers.len() >= ANSWERS_MAX || is_crowded {
            return Verdict::Refused(Refused::Overloaded);
        }
        Verdict::New
    }

    /// The answer to a write of `client` that was decided before. No later entry can apply this write.
    pub(crate) fn recall(&self, client: &Owner, header: &SessionHeader) -> Option<Verdict> {
        let session = self.table.open.get(&header.id);
        session.filter(|session| session.owner.admits(client))?.recall(header)
    }

    /// Keeps a result until the client confirms it, or until there is no room for it.
    pub(crate) fn remember(&mut self, header: &SessionHeader, at: LogId, result: Bytes) {
        let Some(session) = self.table.open.get_mut(&header.id) else { return };
        let session = Arc::make_mut(session);
        let fits = !self.table.is_limited
            || kept::fits(session.long_bytes, result.len(), self.has_raised_limit);
        let fate = Fate { at, result: fits.then_some(result) };
        session.long_bytes += self.totals.add(header, &fate);
        session.answers.insert(header.sequence, fate);
        if self.table.is_limited {
            self.drop_oldest_results();
        }
    }

    /// Drops the oldest long results until the others are within the limit for all sessions.
    fn drop_oldest_results(&mut self) {
        while let Some((session, sequence)) = self.totals.excess() {
            let session = self.table.open.get_mut(&session).map(Arc::make_mut);
            let session = session.expect("what is kept belongs to an open session");
            let fate = session.answers.get_mut(sequence).expect("a session has what is kept of it");
            session.long_bytes -= self.totals.drop_result(fate);
        }
    }

    pub(crate) fn len(&self) -> u64 {
        self.table.open.len() as u64
    }

    /// The part of the sessions that snapshots contain.
    pub(crate) fn table(&self) -> &Table {
        &self.table
    }
}

impl Session {
    /// The answer to a write that was decided before.
    fn recall(&self, header: &SessionHeader) -> Option<Verdict> {
        if header.sequence < self.first_outstanding {
            return Some(Verdict::Refused(Refused::SessionStale));
        }
        Some(match self.answers.get(header.sequence)? {
            Fate { at, result: Some(result) } => Verdict::Repeat(*at, result.clone()),
            // The write was applied or refused, but the result has been dropped.
            Fate { result: None, .. } => Verdict::Refused(Refused::SessionStale),
        })
    }
}

impl Table {
    /// The session that ends if `client` opens a session in the full table: the one that was idle
    /// longest among those of the owners with the most sessions. The new session counts, too. So a
    /// client can only end its own sessions, or those of a client that has at least as many.
    fn displaced_by(&self, client: &Owner) -> Option<u64> {
        // For each owner, the number of its sessions and the one that was idle longest. Several sessions
        // may have the same time. The index distinguishes them.
        let mut owners = BTreeMap::new();
        for (&id, session) in &self.open {
            let last_use = (session.used_at, session.used_ms, id);
            let new = usize::from(session.owner == *client);
            let (count, oldest_use) = owners.entry(&session.owner).or_insert((new, last_use));
            *count += 1;
            *oldest_use = last_use.min(*oldest_use);
        }
        let largest =
            owners.into_values().min_by_key(|&(count, oldest_use)| (Reverse(count), oldest_use));
        largest.map(|(_, (_, _, id))| id)
    }

    /// Writes the format of this level.
    pub(crate) fn write_to(&self, sink: &mut dyn Write, level: u32) -> io::Result<()> {
        put_u64(sink, self.clock_ms)?;
        put_u64(sink, self.swept_ms)?;
        put_u64(sink, self.open.len() as u64)?;
        for (&id, session) in &self.open {
            put_u64(sink, id)?;
            if level >= LEVEL_OF_NAMES {
                put_bytes(sink, session.owner.name())?;
            }
            put_u64(sink, session.ttl_ms)?;
            put_u64(sink, session.used_ms)?;
            if self.is_limited {
                put_u64(sink, session.used_at)?;
            }
            put_u64(sink, session.first_outstanding)?;
            put_u64(sink, session.answers.len() as u64)?;
            for (sequence, Fate { at, result }) in session.answers.iter() {
                put_u64(sink, sequence)?;
                put_log_id(sink, *at)?;
                match result {
                    Some(result) => put_bytes(sink, result)?,
                    None => put_u64(sink, DROPPED)?,
                }
            }
        }
        Ok(())
    }
}

impl Sessions {
    /// Reads the sessions that [`Table::write_to`] has written, in the format of this level.
    pub(crate) fn read_from(source: &mut dyn Read, level: u32) -> io::Result<Self> {
        let is_limited = level >= LEVEL_OF_IDS;
        let has_owners = level >= LEVEL_OF_NAMES;
        let clock_ms = get_u64(source)?;
        let swept_ms = get_u64(source)?;
        let mut sessions = Self::default();
        let mut open = BTreeMap::new();
        for _ in 0..get_u64(source)? {
            let id = get_u64(source)?;
            let mut session = Session {
                owner: if has_owners { Owner(get_bytes(source)?) } else { Owner::ANONYMOUS },
                ttl_ms: get_u64(source)?,
                used_ms: get_u64(source)?,
                used_at: if is_limited { get_u64(source)? } else { 0 },
                first_outstanding: get_u64(source)?,
                ..Session::default()
            };
            for _ in 0..get_u64(source)? {
                let sequence = get_u64(source)?;
                let at = get_log_id(source)?;
                let fate = Fate { at, result: get_result(source, is_limited)? };
                let header = SessionHeader { id, sequence, first_outstanding: 0 };
                session.long_bytes += sessions.totals.add(&header, &fate);
                session.answers.insert(sequence, fate);
            }
            open.insert(id, Arc::new(session));
        }
        sessions.table = Table { clock_ms, swept_ms, is_limited, open };
        Ok(sessions)
    }
}

/// Reads a result. `None` if the result had been dropped.
fn get_result(source: &mut dyn Read, is_limited: bool) -> io::Result<Option<Bytes>> {
    let length = get_u64(source)?;
    if is_limited && length == DROPPED {
        return Ok(None);
    }
    get_bytes(&mut (&length.to_le_bytes()[..]).chain(source)).map(Some)
}

#[cfg(test)]
mod tests;
