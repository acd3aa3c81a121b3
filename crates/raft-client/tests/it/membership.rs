//! Membership changes with the client library: requests, error handling and results.

use std::time::Duration;

use raft_api::pb::{MemberRole as Wire, Refusal, SetConfigurationRequest};
use raft_sdk::internal::commands;
use raft_sdk::{
    ChangeError, Client, Configuration, Edit, FailedKind, Member, MemberRole, MembershipChange,
    Refused, edited,
};
use test_support::until;

use crate::fake::{Fakes, World};
use crate::library::long_timeouts;

const LONG: Duration = Duration::from_mins(1);

fn client(endpoints: impl IntoIterator<Item = String>) -> Client {
    Client::new(long_timeouts(endpoints))
}

/// Starts three members, and node 4 as a non-member.
pub(crate) fn three_and_one() -> Fakes {
    let mut fakes = Fakes::start(3);
    fakes.start_node(4);
    fakes
}

fn new_member(fakes: &Fakes, id: u64, role: MemberRole) -> Member {
    let client = fakes.addr(id);
    Member::new(id, role, format!("10.0.0.9:{id}"), client, format!("10.0.0.9:9{id}"))
}

/// A change that replaces node 2 with node 4.
async fn replacement(fakes: &Fakes, client: &Client) -> MembershipChange {
    let base = client.configuration().await.unwrap();
    let edits = [Edit::Add(new_member(fakes, 4, MemberRole::Voter)), Edit::Remove(2)];
    let target = edited(&base, &edits).unwrap();
    MembershipChange::new(base, target).unwrap()
}

fn ids(configuration: &Configuration, role: MemberRole) -> Vec<u64> {
    let members = configuration.members.iter().filter(|member| member.role == role);
    members.map(|member| member.id).collect()
}

/// The members and roles that the leader was told to expect.
fn expected(request: &SetConfigurationRequest) -> Vec<(u64, Wire)> {
    request.expected.iter().map(|member| (member.id, member.role())).collect()
}

#[tokio::test]
async fn change_is_sent_as_one_request() {
    let fakes = three_and_one();
    let client = client(fakes.addrs());
    let change = replacement(&fakes, &client).await;
    let done = client.change_membership(&change, LONG).await.unwrap();
    assert_eq!(ids(&done.configuration, MemberRole::Voter), [1, 3, 4]);
    assert_eq!(done.configuration.member(4), Some(&new_member(&fakes, 4, MemberRole::Voter)));
    assert_eq!(done.attempts, 1);
    let changes = fakes.world().changes.clone();
    assert_eq!(expected(&changes[0]), [1, 2, 3].map(|id| (id, Wire::Voter)));
    // The change is idempotent.
    assert_eq!(client.change_membership(&change, LONG).await.unwrap().attempts, 1);
}

/// The first leader fails after it has added the new member as a learner. The second leader fails
/// with the joint configuration in its log. The third leader completes the change.
#[tokio::test]
async fn change_survives_leader_changes() {
    let fakes = three_and_one();
    let client = client(fakes.addrs());
    let change = replacement(&fakes, &client).await;
    fakes.on_next_change(|world: &mut World, request| {
        world.stage(request);
        world.elect(3);
        Some((Refusal::OutcomeUnknown, ""))
    });
    fakes.on_next_change(|world: &mut World, request| {
        world.join(request, 3);
        world.elect(1);
        Some((Refusal::OutcomeUnknown, ""))
    });
    let done = client.change_membership(&change, LONG).await.unwrap();
    assert_eq!(ids(&done.configuration, MemberRole::Voter), [1, 3, 4]);
    assert_eq!((done.configuration.leader, done.configuration.term), (1, 3));
    let changes = fakes.world().changes.clone();
    let targets: Vec<_> = changes.iter().map(|request| &request.members).collect();
    assert_eq!(targets, [&changes[0].members; 3], "the target stays the same");
    let staged = [(1, Wire::Voter), (2, Wire::Voter), (3, Wire::Voter), (4, Wire::Learner)];
    assert_eq!(expected(&changes[1]), staged);
    assert_eq!(expected(&changes[2]), [1, 3, 4].map(|id| (id, Wire::Voter)));
}

/// The client abandons an unresponsive leader as soon as another is elected.
#[tokio::test]
async fn a_silent_leader_does_not_hold_up_a_change() {
    let fakes = three_and_one();
    let client = client(fakes.addrs());
    let change = replacement(&fakes, &client).await;
    fakes.on_next_change(|world: &mut World, request| {
        world.become_target(request);
        world.elect(3);
        None
    });
    let done = client.change_membership(&change, LONG).await.unwrap();
    assert_eq!((done.configuration.leader, done.attempts), (3, 2));
}

/// The client retries a change after a transient rejection.
#[tokio::test]
async fn change_is_retried_after_transient_rejections() {
    let fakes = three_and_one();
    let client = client(fakes.addrs());
    let change = replacement(&fakes, &client).await;
    let transient = [
        Refusal::MembershipTooEarly,
        Refusal::MembershipInProgress,
        Refusal::Transferring,
        Refusal::Overloaded,
        Refusal::NotLeader,
        Refusal::Stopping,
        Refusal::MembershipChanged,
    ];
    for refusal in transient {
        fakes.on_next_change(move |_, _| Some((refusal, "")));
    }
    let done = client.change_membership(&change, LONG).await.unwrap();
    assert_eq!(usize::try_from(done.attempts), Ok(transient.len() + 1));
}

#[tokio::test]
async fn rejected_change_includes_the_leaders_message() {
    let fakes = three_and_one();
    let client = client(fakes.addrs());
    let change = replacement(&fakes, &client).await;
    let table = [
        (Refusal::MembershipSenseless, Refused::Senseless),
        (Refusal::MembershipUnreachable, Refused::Unreachable),
        (Refusal::MembershipBehind, Refused::Behind),
        (Refusal::MembershipDiskTooSmall, Refused::DiskTooSmall),
    ];
    for (refusal, why) in table {
        fakes.on_next_change(move |_, _| Some((refusal, "in its words")));
        let error = client.change_membership(&change, LONG).await.unwrap_err();
        assert_eq!(error, ChangeError::Refused { why, message: "in its words".to_owned() });
    }
    fakes.on_next_change(|_, _| Some((Refusal::Invalid, "")));
    let error = client.change_membership(&change, LONG).await.unwrap_err();
    let ChangeError::Client(raft_sdk::ClientError::Failed(failed)) = error else {
        panic!("{error}")
    };
    assert_eq!(failed.kind, FailedKind::Invalid);
}

/// A client does not undo another client's change.
#[tokio::test]
async fn change_yields_to_a_concurrent_change() {
    let fakes = three_and_one();
    let client = client(fakes.addrs());
    let change = replacement(&fakes, &client).await;
    fakes.world().members.remove(&3);
    let error = client.change_membership(&change, LONG).await.unwrap_err();
    let ChangeError::Interfered { found } = error else { panic!("{error}") };
    assert_eq!(ids(&found, MemberRole::Voter), [1, 2]);
    assert_eq!(fakes.world().changes, [], "no change was requested");
    // The other change happens after the client reads the configuration, but before its request.
    let change = replacement(&fakes, &client).await;
    fakes.on_next_change(|world: &mut World, _| {
        let member = world.member(4, Wire::Learner);
        world.members.insert(5, raft_api::pb::Member { id: 5, ..member });
        Some((Refusal::MembershipChanged, ""))
    });
    let error = client.change_membership(&change, LONG).await.unwrap_err();
    let ChangeError::Interfered { found } = error else { panic!("{error}") };
    assert_eq!(ids(&found, MemberRole::Learner), [5]);
}

/// On a timeout, the error contains the configuration reached so far.
#[tokio::test]
async fn unfinished_change_reports_its_progress() {
    let fakes = three_and_one();
    let client = client(fakes.addrs());
    let change = replacement(&fakes, &client).await;
    fakes.on_next_change(|world: &mut World, request| {
        world.stage(request);
        None
    });
    // The client reserves a quarter of the timeout for a final configuration read.
    let within = Duration::from_secs(4);
    let error = client.change_membership(&change, within).await.unwrap_err();
    let ChangeError::Unfinished { found, .. } = error else { panic!("{error}") };
    assert_eq!(ids(&found, MemberRole::Voter), [1, 2, 3]);
    assert_eq!(ids(&found, MemberRole::Learner), [4]);
}

/// The client learns about each change, so it still finds the cluster after all initial members are
/// gone.
#[tokio::test]
async fn a_client_survives_the_replacement_of_every_member() {
    let mut fakes = Fakes::start(3);
    let client = client(fakes.addrs());
    client.kv().put("k", "1").await.unwrap();
    for (old, new) in [(1, 4), (2, 5), (3, 6)] {
        fakes.start_node(new);
        let base = client.configuration().await.unwrap();
        let edits = [Edit::Add(new_member(&fakes, new, MemberRole::Voter)), Edit::Remove(old)];
        let target = edited(&base, &edits).unwrap();
        let change = MembershipChange::new(base, target).unwrap();
        client.change_membership(&change, LONG).await.unwrap();
        fakes.elect(new);
        fakes.kill(old);
    }
    client.kv().put("k", "2").await.unwrap();
    let known: Vec<String> = client.status_all().await.into_iter().map(|node| node.addr).collect();
    assert_eq!(known, [4, 5, 6].map(|id| fakes.addr(id)));
}

/// Another client changes the membership. A write-only client discovers the new members as it
/// writes.
#[tokio::test]
async fn writer_learns_new_members() {
    let mut fakes = Fakes::start(3);
    let client = client(fakes.addrs());
    client.kv().put("k", "1").await.unwrap();
    for new in [4, 5, 6] {
        fakes.start_node(new);
        let mut world = fakes.world();
        let member = world.member(new, Wire::Voter);
        world.members.insert(new, member);
        world.members.remove(&(new - 3));
    }
    // The old members have a new leader. One of the next writes makes the client fetch the members
    // from it.
    fakes.elect(3);
    let heard = async {
        let members = || async {
            let nodes = client.status_all().await;
            nodes.into_iter().map(|node| node.addr).collect::<Vec<_>>()
        };
        while members().await != [4, 5, 6].map(|id| fakes.addr(id)) {
            client.kv().put("k", "2").await.unwrap();
        }
    };
    tokio::time::timeout(LONG, heard).await.unwrap();
    for old in [1, 2, 3] {
        fakes.kill(old);
    }
    fakes.elect(5);
    assert_eq!(commands::put(&client, "k".into(), "3".into()).await.unwrap().receipt.node, 5);
}

/// Removed nodes still know the current members. The client queries them before they are gone.
#[tokio::test]
async fn former_members_lead_to_the_current_ones() {
    let mut fakes = Fakes::start(3);
    fakes.start_node(4);
    let client = client([fakes.addr(1)]);
    client.kv().put("k", "1").await.unwrap();
    {
        let mut world = fakes.world();
        let member = world.member(4, Wire::Voter);
        world.members = [(4, member)].into();
        world.leader = 0;
    }
    let found = async {
        let (written, ()) = tokio::join!(commands::put(&client, "k".into(), "2".into()), async {
            tokio::time::sleep(Duration::from_millis(50)).await;
            fakes.elect(4);
        });
        written.unwrap().receipt
    };
    assert_eq!(found.await.node, 4);
    // The client refreshes the members concurrently with an operation. If that takes too long, it
    // retries on the next operation.
    let is_listed = async || {
        client.kv().put("k", "3").await.unwrap();
        client.status_all().await.iter().any(|node| node.addr == fakes.addr(4))
    };
    until("n4 to be listed", is_listed).await;
}
