//! The configurations in the log. The latest configuration is active, whether or not it is
//! committed (dissertation §4.1), and becomes inactive when its entry is truncated.

use alloc::vec::Vec;

use crate::membership::Membership;
use crate::types::{Index, LogId};

/// The configurations in the log, in increasing index order. Never empty.
#[derive(Clone, Debug)]
pub(crate) struct MembershipHistory {
    history: Vec<(LogId, Membership)>,
    active: Membership,
    since: LogId,
}

impl MembershipHistory {
    /// Starts with the configuration as of `since`, from either a snapshot or the bootstrap.
    pub(crate) fn new(since: LogId, membership: Membership) -> Self {
        Self { history: alloc::vec![(since, membership.clone())], active: membership, since }
    }

    /// The active configuration.
    pub(crate) fn active(&self) -> &Membership {
        &self.active
    }

    /// The entry that introduced the active configuration, or the last entry of a later snapshot.
    pub(crate) fn since(&self) -> LogId {
        self.since
    }

    /// The active configuration, and all configurations that may still become active again.
    pub(crate) fn all(&self) -> impl Iterator<Item = &Membership> {
        self.history.iter().map(|(_, membership)| membership)
    }

    /// The configuration as of `commit`, and all later ones. Any of them may end up in effect.
    pub(crate) fn possibly_active(&self, commit: Index) -> impl Iterator<Item = &Membership> {
        let committed = self.history.iter().rposition(|(since, _)| since.index <= commit);
        self.history.iter().skip(committed.unwrap_or(0)).map(|(_, membership)| membership)
    }

    /// The configuration as of `index`.
    pub(crate) fn at(&self, index: Index) -> &Membership {
        let latest = self.history.iter().rev().find(|(since, _)| since.index <= index);
        latest.map_or(&self.active, |(_, membership)| membership)
    }

    /// Adds a configuration that was appended to the log.
    pub(crate) fn push(&mut self, since: LogId, membership: Membership) {
        self.history.push((since, membership.clone()));
        self.active = membership;
        self.since = since;
    }

    /// Removes the configurations from `index` on, because their entries were truncated. Returns
    /// whether the active configuration has changed.
    pub(crate) fn truncate_from(&mut self, index: Index) -> bool {
        let before = self.history.len();
        // The first configuration comes from a snapshot or the bootstrap. It is committed, so it is
        // never removed.
        while self.history.len() > 1
            && self.history.last().is_some_and(|(since, _)| index <= since.index)
        {
            self.history.pop();
        }
        if let Some((since, membership)) = self.history.last() {
            self.active = membership.clone();
            self.since = *since;
        }
        self.history.len() != before
    }

    /// Discards the configurations that are superseded as of `index`.
    pub(crate) fn compact(&mut self, index: Index) {
        let older = self.history.iter().filter(|(since, _)| since.index <= index).count();
        self.history.drain(..older.saturating_sub(1));
    }
}
