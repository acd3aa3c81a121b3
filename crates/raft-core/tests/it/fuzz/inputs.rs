//! Generates inputs from bytes. Values are at or near those that the node expects, so that the
//! inputs get past its initial validation.

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;
use raft_core::{
    Append, AppendReply, Body, Clearance, ClusterId, Doubt, Entry, Heartbeat, HeartbeatReply,
    Incarnation, Index, Input, LogId, Member, MemberId, Membership, MembershipChange, Message,
    NodeId, Payload, Proposal, ReadId, SnapshotChunk, SnapshotCommand, SnapshotMeta, SnapshotReply,
    Term, Token, VoteReply, VoteRequest, codec,
};

use super::{CLUSTER, TestedNode, incarnation};

/// The fuzzer's bytes. Reads past the end return zero.
pub(super) struct Source<'a>(pub(super) &'a [u8]);

impl Source<'_> {
    pub(super) fn byte(&mut self) -> u8 {
        let Some((first, rest)) = self.0.split_first() else { return 0 };
        self.0 = rest;
        *first
    }

    pub(super) fn number(&mut self) -> u64 {
        u64::from_le_bytes(std::array::from_fn(|_| self.byte()))
    }

    pub(super) fn flag(&mut self) -> bool {
        self.byte() & 1 == 1
    }

    /// True with a low probability.
    fn rarely(&mut self) -> bool {
        self.byte() < 12
    }

    fn id(&mut self) -> NodeId {
        match self.byte() {
            0 => NodeId(self.number()),
            byte => NodeId(u64::from(byte % 6)),
        }
    }

    fn round(&mut self) -> u64 {
        match self.byte() {
            0 => self.number(),
            byte => u64::from(byte % 24),
        }
    }

    fn bytes(&mut self, len: usize) -> Bytes {
        let (taken, rest) = self.0.split_at(len.min(self.0.len()));
        self.0 = rest;
        Bytes::copy_from_slice(taken)
    }
}

impl TestedNode {
    /// Reads the next input.
    pub(super) fn input(&mut self, source: &mut Source<'_>) -> Input {
        let token = Token(self.tokens);
        match source.byte() % 32 {
            0 => {
                let len = usize::from(source.byte());
                let mut raw = source.bytes(len);
                with_plain_tokens(codec::take_timed_input(&mut raw).unwrap_or(Input::Tick))
            }
            1 => {
                let len = usize::from(source.byte());
                let mut raw = source.bytes(len);
                let body = codec::take_message(&mut raw).map(|message| message.body);
                self.message(source, body.unwrap_or(Body::TimeoutNow))
            }
            2 => Input::Tick,
            3 => {
                self.tokens += 1;
                let data = source.bytes(9);
                Input::Propose(vec![Proposal { token, data }])
            }
            4 => {
                self.tokens += 1;
                Input::Read(token)
            }
            5 => {
                self.tokens += 1;
                let target = self.membership(source);
                let force = source.flag();
                Input::ChangeMembership(MembershipChange {
                    token,
                    target,
                    from: None,
                    force,
                    replaced: source.rarely().then(|| source.id()),
                })
            }
            6 => {
                self.tokens += 1;
                let to = source.flag().then(|| source.id());
                Input::Transfer { token, to }
            }
            7 => Input::Applied { index: self.index(source) },
            8 => Input::PeerDown { peer: source.id() },
            9 => Input::Persisted { seq: self.seq.unwrap_or(0) },
            10 => self.snapshot_input(source),
            11 if source.rarely() && source.rarely() => Input::PersistFailed,
            _ => {
                let body = self.body(source);
                self.message(source, body)
            }
        }
    }

    /// Responds to the node's snapshot commands, occasionally with garbage.
    fn snapshot_input(&mut self, source: &mut Source<'_>) -> Input {
        if source.rarely() {
            return match source.byte() % 4 {
                0 => Input::SnapshotBuilt(self.meta(source)),
                1 => Input::SnapshotFailed { last: self.log_id(source) },
                2 => Input::SnapshotPlanned(self.meta(source)),
                _ => {
                    let meta = self.meta(source);
                    let next_offset = source.number();
                    Input::SnapshotStaged { meta, next_offset, complete: source.flag() }
                }
            };
        }
        match self.commands.pop() {
            Some(SnapshotCommand::Read { to, meta, offset, .. }) => {
                let len = usize::from(source.byte() % 32);
                Input::SnapshotRead { to, meta, offset, data: source.bytes(len), checksum: 0 }
            }
            Some(SnapshotCommand::Stage { meta, offset, data, .. }) => {
                let next_offset = offset.saturating_add(data.len() as u64);
                let complete = next_offset == meta.size;
                Input::SnapshotStaged { meta, next_offset, complete }
            }
            None => {
                let last = self.node.id_at(self.node.commit_index()).unwrap_or_default();
                let membership = self.node.membership_at(last.index).clone();
                Input::SnapshotBuilt(SnapshotMeta {
                    last,
                    membership: membership.into(),
                    size: 9,
                    checksum: 2,
                })
            }
        }
    }

    /// Wraps a body in a message whose other fields are mostly correct.
    fn message(&mut self, source: &mut Source<'_>, body: Body) -> Input {
        let own = self.node.id();
        let term = self.node.term();
        let from = source.id();
        let term = match source.byte() {
            0 => Term(source.number()),
            1..60 => Term(term.0 + 1),
            60..80 => Term(term.0.saturating_sub(1)),
            80..90 => Term(term.0 + 2),
            _ => term,
        };
        let strange = source.rarely();
        Input::Message(Message {
            cluster: if strange && source.rarely() { ClusterId(source.number()) } else { CLUSTER },
            from,
            incarnation: if strange { Incarnation(source.number()) } else { incarnation(from.0) },
            to: if strange && source.rarely() { source.id() } else { own },
            term,
            doubt: source.rarely().then(|| Doubt(source.byte().into())),
            body,
        })
    }

    fn body(&mut self, source: &mut Source<'_>) -> Body {
        let asked = |term: Term, byte: u8| Term((term.0 + u64::from(byte % 3)).saturating_sub(1));
        let term = self.node.term();
        match source.byte() % 18 {
            0 => Body::PreVote(self.request(source)),
            1 => Body::Vote(self.request(source)),
            2 => {
                let granted = source.flag();
                let asked = asked(Term(term.0 + 1), source.byte());
                Body::PreVoteReply(VoteReply { granted, asked })
            }
            3 => {
                let granted = source.flag();
                let asked = asked(term, source.byte());
                Body::VoteReply(VoteReply { granted, asked })
            }
            4..8 => Body::Append(self.append(source)),
            8 | 9 => Body::AppendReply(AppendReply::Matched { index: self.index(source) }),
            10 => {
                let rejected = self.log_id(source);
                let hint = self.log_id(source);
                Body::AppendReply(AppendReply::Conflict { rejected, hint })
            }
            11 => Body::Heartbeat(Heartbeat {
                round: source.round(),
                commit: self.index(source),
                met: self.met(source),
                commit_term: source.flag().then(|| self.log_id(source).term),
                clearance: self.clearance(source),
            }),
            12 => Body::HeartbeatReply(HeartbeatReply {
                round: source.round(),
                received: self.index(source),
                matched: self.index(source),
                slow: source.rarely(),
                founder: source.flag(),
                empty: source.rarely(),
            }),
            13 | 14 => self.chunk(source),
            15 => Body::SnapshotReply(SnapshotReply {
                last: self.log_id(source),
                next_offset: source.round(),
                installed: source.flag(),
            }),
            16 => {
                let id = ReadId { start: source.number(), number: source.round() };
                if source.flag() {
                    Body::ReadIndex(id)
                } else {
                    Body::ReadIndexReply { id, index: self.index(source) }
                }
            }
            _ => match source.byte() % 3 {
                0 => Body::TimeoutNow,
                1 => Body::Removed { as_of: self.log_id(source) },
                _ => Body::Stranger { known: Incarnation(source.number()) },
            },
        }
    }

    fn request(&mut self, source: &mut Source<'_>) -> VoteRequest {
        let since = self.log_id(source);
        let yours = self.log_id(source);
        VoteRequest { last: self.log_id(source), since, yours, handed_over: source.flag() }
    }

    fn append(&mut self, source: &mut Source<'_>) -> Append {
        let prev = self.log_id(source);
        let mut last = prev;
        let mut entries = Vec::new();
        for _ in 0..source.byte() % 6 {
            last = LogId {
                term: if source.rarely() { self.node.term() } else { last.term },
                index: if source.rarely() { self.index(source) } else { last.index.next() },
            };
            let payload = match source.byte() {
                0..16 => Payload::Config(self.membership(source).into()),
                16..40 => Payload::Noop,
                _ => Payload::Data(source.bytes(3)),
            };
            entries.push(Entry { id: last, payload });
        }
        let commit = self.index(source);
        Append {
            prev,
            entries: entries.into(),
            commit,
            met: self.met(source),
            clearance: self.clearance(source),
        }
    }

    fn clearance(&mut self, source: &mut Source<'_>) -> Option<Clearance> {
        let doubt = Doubt(source.byte().into());
        source.rarely().then(|| Clearance { doubt, index: self.index(source) })
    }

    fn chunk(&mut self, source: &mut Source<'_>) -> Body {
        let mut meta = self.meta(source);
        let len = usize::from(source.byte() % 24);
        let offset = source.round();
        let data = source.bytes(len);
        if source.flag() {
            meta.size = offset.saturating_add(data.len() as u64);
        }
        let met = self.met(source);
        Body::SnapshotChunk(Box::new(SnapshotChunk { meta, offset, data, checksum: 0, met }))
    }

    fn meta(&mut self, source: &mut Source<'_>) -> SnapshotMeta {
        let last = self.log_id(source);
        SnapshotMeta { last, membership: self.membership(source).into(), size: 40, checksum: 1 }
    }

    fn membership(&mut self, source: &mut Source<'_>) -> Membership {
        if source.flag() {
            return self.node.membership().clone();
        }
        let ids = |bits: u8| (1..=6).filter(|id| bits >> id & 1 == 1).map(NodeId).collect();
        let voters = ids(source.byte());
        let learners = ids(source.byte());
        let outgoing = if source.rarely() { ids(source.byte()) } else { BTreeSet::new() };
        let mut records = BTreeMap::new();
        for _ in 0..source.byte() % 3 {
            let id = source.id();
            let since = self.log_id(source);
            records.insert(id, Member { since, contact: source.bytes(2) });
        }
        Membership { voters, outgoing, learners, records }
    }

    fn met(&mut self, source: &mut Source<'_>) -> BTreeMap<MemberId, Incarnation> {
        let mut met = BTreeMap::new();
        if source.rarely() {
            for _ in 0..source.byte() % 4 {
                let node = source.id();
                let since = if source.flag() { LogId::ZERO } else { self.log_id(source) };
                let known = if source.rarely() { Incarnation(0) } else { incarnation(node.0) };
                met.insert(MemberId { node, since }, known);
            }
        }
        met
    }

    fn log_id(&mut self, source: &mut Source<'_>) -> LogId {
        let index = self.index(source);
        let term = match source.byte() {
            0 => Term(source.number()),
            1..40 => self.node.term(),
            40..50 => Term(self.node.term().0 + 1),
            _ => self.node.id_at(index).map_or(self.node.last().term, |id| id.term),
        };
        LogId { term, index }
    }

    /// An index at or near a boundary of the log.
    fn index(&mut self, source: &mut Source<'_>) -> Index {
        let node = &self.node;
        let snapshot = node.snapshot().map_or(Index(0), |meta| meta.last.index);
        let boundaries = [
            Index(0),
            node.first_index(),
            snapshot,
            node.commit_index(),
            node.durable_index(),
            node.last().index,
            Index(u64::MAX),
        ];
        let byte = source.byte();
        if byte == 0 {
            return Index(source.number());
        }
        let boundary = boundaries[usize::from(byte / 8) % boundaries.len()].0;
        let distance = [0, 0, 0, 1, 1, 2, 4, 9][usize::from(byte % 8)];
        let down = byte >= 128;
        Index(if down {
            boundary.saturating_sub(distance)
        } else {
            boundary.saturating_add(distance)
        })
    }
}

/// Replaces the tokens of decoded requests with an untracked token, because a real driver uses each
/// token only once.
fn with_plain_tokens(mut input: Input) -> Input {
    let plain = Token(1);
    match &mut input {
        Input::Propose(proposals) => {
            for proposal in proposals {
                proposal.token = plain;
            }
        }
        Input::Read(token) | Input::Transfer { token, .. } => *token = plain,
        Input::ChangeMembership(change) => change.token = plain,
        _ => (),
    }
    input
}
