//! Cluster file keys for the history, the etcd API, and members started with etcd flags.

use std::time::Duration;

use raft_api::NodeAddresses;
use raft_config::Retention;
use raft_core::NodeId;

use super::cluster::{load, load_err};

#[test]
fn history_and_etcd_settings_have_defaults() {
    let bare = load("nodes: [{id: 1}]").1.unwrap();
    assert_eq!(
        (bare.storage.history_bytes, bare.storage.history_saved_bytes),
        (64 << 20, u64::MAX)
    );
    let etcd = bare.etcd;
    assert_eq!((etcd.request_bytes_max, etcd.operations_max, etcd.retention), (None, 128, None));
    assert_eq!(etcd.progress_interval, Duration::from_secs(5));
    assert_eq!(etcd.keepalive_interval, Duration::from_hours(2));
    assert_eq!(etcd.keepalive_timeout, Duration::from_secs(20));
    assert_eq!(bare.node_name(NodeId(4)), "n4");

    let text = "nodes: [{id: 1}]\nstorage: {history: 8MiB, history_saved: 2MiB}\n\
                etcd: {request_max: 1k, keep_revisions: 10k}";
    let config = load(text).1.unwrap();
    assert_eq!(
        (config.storage.history_bytes, config.storage.history_saved_bytes),
        (8 << 20, 2 << 20)
    );
    assert_eq!(config.etcd.request_bytes_max, Some(1024));
    assert_eq!(config.etcd.retention, Some(Retention::Revisions(10_000)));
}

#[test]
fn retention_raises_the_default_history_limit() {
    for retention in ["keep_age: 24h", "keep_revisions: 1000"] {
        let config = load(&format!("nodes: [{{id: 1}}]\netcd: {{{retention}}}")).1.unwrap();
        assert_eq!(config.storage.history_bytes, 1 << 30);
    }
}

#[test]
fn invalid_history_and_etcd_settings_are_rejected_at_their_line() {
    for (line, error) in [
        ("storage: {history: 1k}", "is less than the minimum of 1MiB"),
        ("storage: {history_saved: 65MiB}", "exceeds the maximum of 64MiB"),
        ("etcd: {request_max: 5MiB}", "exceeds the maximum of 4MiB"),
        ("etcd: {operations_max: 0}", "is less than"),
        ("etcd: {progress_interval: 1ms}", "is less than"),
        ("etcd: {keepalive_interval: 1ms}", "is less than"),
        ("etcd: {keep_age: 1h, keep_revisions: 1}", "mutually exclusive"),
        ("- {id: 2, name: n1}", "nodes 1 and 2 are both named `n1`"),
        ("- {id: 2, listen: {client: [nowhere]}}", "is not an address"),
    ] {
        let (number, _, what, _) = load_err(&format!("nodes:\n- {{id: 1}}\n{line}\n"));
        assert!(number == 3 && what.contains(error), "{line}: {number}: {what}");
    }
}

#[test]
fn announced_addresses_stay_out_of_the_initial_membership() {
    let text = "cluster: {listen: 0.0.0.0}\nstorage: {dir: raft}\nnodes:\n\
                - {id: 1, http: 'off', listen: {client: ['a:1', 'b:2']}}\n\
                - {id: 2, client: announced, http: 'off'}";
    let config = load(text).1.unwrap();
    assert_eq!(config.client_endpoints(), ["127.0.0.1:7101"]);
    let first = NodeAddresses::decode(&config.membership().contact(NodeId(1)));
    assert_eq!([first.peer, first.client], ["127.0.0.1:7001", ""]);
    let listen = config.listen_lists(&config.nodes[0]);
    assert_eq!([listen.peer, listen.client, listen.http].concat(), ["0.0.0.0:7001", "a:1", "b:2"]);
}

#[test]
fn listed_node_that_joins_at_another_address_keeps_its_name_and_listen_addresses() {
    let (_dir, config) = load("nodes: [{id: 1, name: first, listen: {peer: ['0.0.0.0:9']}}]");
    let node = config.unwrap().newcomer(NodeId(1), Some("other:7001")).unwrap();
    assert_eq!((node.peer.as_str(), node.name.as_str()), ("other:7001", "first"));
    assert_eq!(node.listen.peer, ["0.0.0.0:9"]);
}
