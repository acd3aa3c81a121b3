//! Tests the configurations that result from etcd membership changes.

use raft_api::NodeAddresses;
use raft_api::contact::keep_details;
use raft_api::pb::ChangeKind;

use super::*;

const FIRST: NodeId = NodeId(1);

fn with_urls(urls: &[&str]) -> MemberRecord {
    let peer_urls = urls.iter().map(|&url| url.to_owned()).collect();
    MemberRecord { peer_urls, ..MemberRecord::default() }
}

/// The record that a member named `m` publishes.
fn own(peer: &str) -> MemberRecord {
    MemberRecord {
        peer: peer.to_owned(),
        client: "c:1".to_owned(),
        name: "m".to_owned(),
        client_urls: vec!["https://c:1".to_owned(), "http://c:2".to_owned()],
        ..with_urls(&[&format!("http://{peer}")])
    }
}

fn with_addresses(mut membership: Membership, id: NodeId, peer: &str, client: &str) -> Membership {
    let addresses = NodeAddresses { peer: peer.into(), client: client.into(), http: String::new() };
    membership.records.entry(id).or_default().contact = addresses.encode();
    membership
}

fn single() -> Membership {
    with_addresses(Membership::of_voters([FIRST]), FIRST, "a:1", "")
}

fn apply(
    current: &Membership,
    kind: ChangeKind,
    id: NodeId,
    record: MemberRecord,
) -> Result<Membership, MemberError> {
    let change = MemberChange::new(kind, id.0, record);
    plan::check(&change)?;
    let member = |id: NodeId| Member {
        id: id.0,
        peer_ur_ls: vec![format!("http://{}", MemberRecord::of(current, id).peer)],
        client_ur_ls: MemberRecord::of(current, id).client_urls,
        ..Member::default()
    };
    let listed: Vec<_> = current.members().into_iter().map(member).collect();
    plan::target(&change, current, &listed, Index(7)).map(|(_, target)| target)
}

#[test]
fn requested_voter_gets_its_name_only_after_its_vote() {
    let record = MemberRecord { wants_vote: true, ..with_urls(&["http://b:1", "http://b:2"]) };
    let added = apply(&single(), ChangeKind::Add, FIRST, record).unwrap();
    let id = NodeId(107);
    assert_eq!(added.to_string(), "n1 learners n107");
    let promotion = apply(&added, ChangeKind::Promote, id, MemberRecord::default());
    assert_eq!(promotion, Err(MemberError::NotLearner));
    let removal = apply(&added, ChangeKind::Remove, FIRST, MemberRecord::default());
    assert_eq!(removal, Err(MemberError::LastVoter));

    let mut voting = apply(&added, ChangeKind::Publish, id, own("b:1")).unwrap();
    assert!(!voting.is_voter(id) && MemberRecord::of(&voting, id).name.is_empty());
    // The leader promotes the learner once it has caught up.
    voting.learners.remove(&id);
    voting.voters.insert(id);
    let named = apply(&voting, ChangeKind::Publish, id, own("b:1")).unwrap();
    let expected = MemberRecord { peer_urls: MemberRecord::of(&added, id).peer_urls, ..own("b:1") };
    assert_eq!(MemberRecord::of(&named, id), expected);
}

#[test]
fn invalid_and_existing_peer_urls_are_rejected() {
    let many = vec!["http://b:1"; 1000];
    for (urls, error) in [
        (&[][..], MemberError::InvalidUrls),
        (&["b:1"], MemberError::InvalidUrls),
        (&["http://b"], MemberError::InvalidUrls),
        (&["http://b:1", "http://b:1/path"], MemberError::InvalidUrls),
        (&["unix://b:1"], MemberError::InvalidUrls),
        (&many, MemberError::InvalidUrls),
        (&["http://b:1", "http://A:1"], MemberError::UrlExists),
    ] {
        assert_eq!(apply(&single(), ChangeKind::Add, FIRST, with_urls(urls)), Err(error));
    }
    assert!(apply(&single(), ChangeKind::Update, FIRST, with_urls(&["https://a:1"])).is_ok());
}

#[test]
fn peer_url_that_aliases_a_used_address_is_rejected() {
    let one = apply(&single(), ChangeKind::Publish, FIRST, own("localhost:1")).unwrap();
    let two = apply(&one, ChangeKind::Add, FIRST, with_urls(&["http://b:1"])).unwrap();
    for url in ["http://c:1", "http://C:2", "http://127.0.0.1:1"] {
        for kind in [ChangeKind::Add, ChangeKind::Update] {
            let changed = apply(&two, kind, NodeId(107), with_urls(&[url]));
            assert_eq!(changed, Err(MemberError::UrlExists), "{url}");
        }
    }
    let changed = apply(&two, ChangeKind::Update, FIRST, with_urls(&["http://c:1"]));
    assert_eq!(changed, Err(MemberError::UrlExists));
}

#[test]
fn member_changes_its_peer_address_only_at_its_first_start_alone() {
    let peer_after = |current: &Membership| published(current, FIRST, &own("x:1")).peer;
    assert_eq!(peer_after(&single()), "x:1");
    let started = apply(&single(), ChangeKind::Publish, FIRST, own("a:1")).unwrap();
    let two = apply(&single(), ChangeKind::Add, FIRST, with_urls(&["http://b:1"])).unwrap();
    assert_eq!([peer_after(&started), peer_after(&two)], ["a:1", "a:1"]);
}

#[test]
fn change_of_addresses_keeps_the_name_and_the_urls_that_still_hold() {
    let current = apply(&single(), ChangeKind::Publish, FIRST, own("a:1")).unwrap();
    let after = |peer, client| {
        let mut target = with_addresses(single(), FIRST, peer, client);
        keep_details(&mut target, &current);
        MemberRecord::of(&target, FIRST)
    };
    assert_eq!([after("a:1", "c:1"), after("a:1", "")], [own("a:1"), own("a:1")]);
    assert_eq!(after("x:1", "c:1"), MemberRecord { peer_urls: vec![], ..own("x:1") });
    let moved = MemberRecord { client: "y:1".to_owned(), client_urls: vec![], ..own("a:1") };
    assert_eq!(after("a:1", "y:1"), moved);
}
