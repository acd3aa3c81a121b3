//! Commands whose cost depends on the store's size span several turns, so heartbeats are sent on
//! time.

use raft_core::Token;
use raft_kv::messages::request_op::Request as Op;
use raft_kv::messages::{DeleteRangeRequest, RangeRequest, RequestOp, TxnRequest};
use raft_kv::request::{Request, Revoke};
use raft_replica::Owner;

use super::{KvNode, command, grant, new_leader, put_request, txn};

const KEYS: usize = 50_000;

fn full_leader() -> KvNode {
    let mut node = new_leader();
    node.run(&grant(7));
    for prefix in 0..KEYS / 10_000 {
        node.run(&txn(prefix, 10_000, 7));
    }
    node
}

fn txn_of(ops: impl IntoIterator<Item = Op>) -> Request {
    let success = ops.into_iter().map(|op| RequestOp { request: Some(op) }).collect();
    Request::Txn(TxnRequest { success, ..TxnRequest::default() })
}

/// Commits these requests together. Returns the response and key counts after each subsequent turn.
fn turns(node: &mut KvNode, requests: &[Request]) -> Vec<(usize, usize)> {
    let tokens = (1 << 32..).map(Token);
    let requests = tokens.zip(requests.iter().map(command));
    let requests =
        requests.map(|(token, kind)| (Owner::ANONYMOUS, raft_replica::Request { token, kind }));
    node.replica.propose(node.now(), 0, requests.collect());
    let persist = node.replica.take().persist.unwrap();
    node.replica.persisted(node.now(), persist.seq);
    let mut turns = Vec::new();
    while turns.is_empty() || node.replica.has_more_results() {
        turns.push((node.replica.take().answers.len(), node.store().len()));
    }
    turns
}

#[test]
#[ignore = "long: scripts/check runs it"]
fn large_deletion_takes_several_turns_and_appears_atomically() {
    let all = DeleteRangeRequest { key: "\0".into(), range_end: "\0".into(), prev_kv: false };
    let deletions = [
        Request::DeleteRange(all.clone()),
        txn_of([Op::RequestDeleteRange(all)]),
        Request::Revoke(Revoke::new(7)),
    ];
    for deletion in deletions {
        let mut node = full_leader();
        let revision = node.store().revision();
        let mut turns = turns(&mut node, &[deletion]);
        assert_eq!(turns.pop(), Some((1, 0)));
        assert!(turns.len() >= 20 && turns.iter().all(|&turn| turn == (0, KEYS)), "{turns:?}");
        assert_eq!(node.store().changes(revision + 1).unwrap().count(), KEYS);
        assert_eq!(node.store().revision(), revision + 1);
    }
}

/// An incremental deletion would need both the old and the new tree in memory.
#[test]
fn deletion_takes_one_turn_if_memory_is_short() {
    let mut node = full_leader();
    node.replica.set_pressure(raft_replica::PressureLevel::RefuseGrowth);
    assert_eq!(turns(&mut node, &[Request::Revoke(Revoke::new(7))]), [(1, 0)]);
}

/// The results of these transactions are short, but each counts all keys.
#[test]
fn turn_has_few_transactions_that_read_many_keys() {
    let key = "\0".into();
    let range_end = "\0".into();
    let count = RangeRequest { key, range_end, count_only: true, ..RangeRequest::default() };
    let request = txn_of([Op::RequestRange(count), Op::RequestPut(put_request("key", 1, 0))]);
    let turns = turns(&mut full_leader(), &vec![request; 20]);
    assert!(turns.iter().all(|&(answers, _)| answers <= 1), "{turns:?}");
    assert_eq!(turns.iter().map(|(answers, _)| answers).sum::<usize>(), 20);
}
