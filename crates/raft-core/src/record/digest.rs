//! Effect and state digests. A digest is a non-cryptographic 64-bit hash of a value's encoding, or
//! of its text if it has none. It detects accidental differences, not tampering.
//!
//! The text is the `Debug` output, which includes type and field names. Renaming one therefore
//! makes older recordings diverge on replay.

use alloc::string::String;
use alloc::vec::Vec;
use core::fmt::Write as _;

use crate::codec::{put_entry, put_hard_state, put_message, put_snapshot_meta};
use crate::effects::{Apply, Compact, Effects, Persist, RoleName, SnapshotCommand};
use crate::message::Message;
use crate::node::Node;
use crate::types::{Entry, SnapshotMeta};

/// Hashes `bytes` one word at a time. Each mixing step is invertible, so two inputs that differ in
/// a single word never collide.
pub(super) fn hash(seed: u64, bytes: &[u8]) -> u64 {
    let len = u64::try_from(bytes.len()).unwrap_or(u64::MAX);
    let (words, rest) = bytes.as_chunks::<8>();
    let mut last = [0; 8];
    for (slot, byte) in last.iter_mut().zip(rest) {
        *slot = *byte;
    }
    let mut state = mix(seed, len);
    for word in words.iter().chain([&last]) {
        state = mix(state, u64::from_le_bytes(*word));
    }
    mix(state, len)
}

fn mix(state: u64, word: u64) -> u64 {
    let mixed = (state ^ word).wrapping_mul(0x9e37_79b9_7f4a_7c15);
    mixed ^ (mixed >> 32)
}

/// Computes digests, reusing its buffers.
#[derive(Default)]
pub(super) struct Digest {
    sum: u64,
    bytes: Vec<u8>,
    text: String,
}

impl Digest {
    /// The digest of the effects, except for the extensions.
    pub(super) fn hash_effects(&mut self, effects: &Effects) -> u64 {
        let Effects {
            send,
            extensions: _,
            persist,
            apply,
            reads,
            done,
            refused,
            snapshots,
            events,
        } = effects;
        self.sum = 0;
        self.messages(send);
        if let Some(persist) = persist {
            self.persist(persist);
        }
        for apply in apply {
            match apply {
                Apply::Entries(committed) => {
                    for entry in &committed.entries {
                        self.add(|out| put_entry(out, entry));
                    }
                    self.debug(&committed.tokens);
                }
                Apply::Install(meta) => self.meta(meta),
            }
        }
        for command in snapshots {
            self.snapshot(command);
        }
        self.debug(&(reads, done, refused, events));
        self.sum
    }

    /// A cheap digest of a few numbers that summarise the state.
    pub(super) fn hash_summary(node: &Node) -> u64 {
        let role = match node.role() {
            RoleName::Follower => 0,
            RoleName::PreCandidate => 1,
            RoleName::Candidate => 2,
            RoleName::Leader => 3,
        };
        let numbers = [
            node.term().0,
            node.vote().map_or(u64::MAX, |id| id.0),
            node.leader().map_or(u64::MAX, |id| id.0),
            node.first_index().0,
            node.last().term.0,
            node.last().index.0,
            node.durable_index().0,
            node.commit_index().0,
            node.next_deadline().0,
        ];
        numbers.into_iter().fold(role, mix)
    }

    /// The digest of the whole state, except for the immutable configuration and the log entries,
    /// which earlier effects covered.
    pub(super) fn hash_state(&mut self, node: &Node) -> u64 {
        let Node {
            config: _,
            now,
            hard_state,
            role,
            log,
            members,
            verified_senders: _,
            snapshot,
            kept_bytes_max: _,
            commit,
            applying,
            applied,
            disk,
            effects,
            entries_to_persist,
            spare: _,
            rng,
            failed_leader,
            priorities,
            heard_term,
            voted_at,
            undecided,
            awaited_successor,
            excused,
            consulted: _,
            disqualified: _,
            promotable_until,
            removed,
            staging,
            is_bootstrap_member,
            start,
            questions,
            failed,
        } = node;
        self.sum = self.hash_effects(effects);
        for entry in entries_to_persist.iter().flatten() {
            self.entry(entry);
        }
        self.debug(&(now, hard_state, role, members, snapshot, commit, applying, applied));
        let election_state = (failed_leader, excused, promotable_until, removed);
        self.debug(&(disk, rng, election_state, staging, is_bootstrap_member, start, questions));
        self.debug(&(failed, heard_term, voted_at, undecided, awaited_successor, priorities));
        self.debug(&(
            log.base(),
            log.last(),
            log.bytes_between(log.base().index, log.last().index),
        ));
        self.sum
    }

    /// The digest of the whole state, including the log entries.
    pub(super) fn hash_state_and_log(&mut self, node: &Node) -> u64 {
        self.sum = self.hash_state(node);
        for entry in node.log.between(node.log.base().index, node.log.last().index) {
            self.entry(entry);
        }
        self.sum
    }

    fn persist(&mut self, persist: &Persist) {
        let Persist { seq, install, compact, truncate_from, hard_state, entries, then_send } =
            persist;
        self.debug(&(seq, truncate_from));
        if let Some(meta) = install {
            self.meta(meta);
        }
        if let Some(Compact { snapshot, first_kept }) = compact {
            self.meta(snapshot);
            self.debug(first_kept);
        }
        if let Some(state) = hard_state {
            self.add(|out| put_hard_state(out, state));
        }
        for entry in entries {
            self.entry(entry);
        }
        self.messages(then_send);
    }

    fn snapshot(&mut self, command: &SnapshotCommand) {
        match command {
            SnapshotCommand::Read { to, meta, offset, len } => {
                self.meta(meta);
                self.debug(&(to, offset, len));
            }
            SnapshotCommand::Stage { meta, offset, data, checksum } => {
                self.meta(meta);
                self.debug(&(offset, checksum));
                self.add(|out| out.extend_from_slice(data));
            }
        }
    }

    fn messages(&mut self, messages: &[Message]) {
        for message in messages {
            self.add(|out| put_message(out, message));
        }
    }

    fn entry(&mut self, entry: &Entry) {
        self.add(|out| put_entry(out, entry));
    }

    fn meta(&mut self, meta: &SnapshotMeta) {
        self.add(|out| put_snapshot_meta(out, meta));
    }

    fn add(&mut self, put: impl FnOnce(&mut Vec<u8>)) {
        self.bytes.clear();
        put(&mut self.bytes);
        self.sum = hash(self.sum, &self.bytes);
    }

    fn debug(&mut self, value: &impl core::fmt::Debug) {
        self.text.clear();
        write!(self.text, "{value:?}").expect("writing to a string cannot fail");
        self.sum = hash(self.sum, self.text.as_bytes());
    }
}
