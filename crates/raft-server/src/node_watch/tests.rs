//! A watch on a scripted event loop. Each of its futures is dropped after one poll.

use std::sync::Arc;

use futures_util::FutureExt as _;
use raft_core::{Index, RoleName, Term};

use super::*;
use crate::handle::{LoopChannels, NodeView};

const ID: NodeId = NodeId(1);

fn leader() -> (Handle, LoopChannels) {
    let view = NodeView::of_member(RoleName::Leader, Some(ID));
    Handle::new(view, 1 << 20, Arc::default())
}

#[test]
fn cancelled_waits_miss_neither_a_change_nor_the_stop() {
    let (handle, event_loop) = leader();
    let states = watch::Sender::default();
    let mut node = NodeWatch::new(&states);
    let mut idle = node.clone();
    let mut publishing = Box::pin(publish(ID, handle, &states));
    let mut next = || {
        assert_eq!(node.changed().now_or_never(), None);
        assert_eq!(node.wait_for(|_| false).now_or_never(), None);
        publishing.as_mut().now_or_never();
        node.changed().now_or_never().flatten()
    };

    assert!(next().unwrap().is_leader);
    event_loop.signals.publish_applied(4);
    event_loop.signals.publish_applied(5);
    assert_eq!(next().unwrap().applied_index, 5);
    event_loop.view.send_modify(|view| view.members_as_of = Index(6));
    assert_eq!(next(), None, "nothing visible has changed");
    event_loop.view.send_modify(|view| view.term = Term(3));
    assert_eq!(next().unwrap().term, 3);
    drop(event_loop);
    assert!(!next().unwrap().is_leader);

    drop(publishing);
    drop(states);
    assert_eq!(idle.current(), None);
    assert_eq!(idle.changed().now_or_never(), Some(None));
    assert_eq!(idle.wait_for(|_| true).now_or_never(), Some(None));
}

#[test]
fn the_event_loop_has_a_subscriber_only_while_there_is_a_watch() {
    let (handle, event_loop) = leader();
    let states = watch::Sender::default();
    assert_eq!(publish(ID, handle.clone(), &states).now_or_never(), Some(()));

    let node = NodeWatch::new(&states);
    let mut publishing = Box::pin(publish(ID, handle, &states));
    assert_eq!(publishing.as_mut().now_or_never(), None);
    assert!(event_loop.signals.publish_applied(1));
    drop(node);
    assert_eq!(publishing.as_mut().now_or_never(), Some(()));
    assert!(!event_loop.signals.publish_applied(2));
}
