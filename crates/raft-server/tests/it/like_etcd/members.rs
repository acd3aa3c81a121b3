//! Members that are added, promoted, moved and removed through etcd's API.
//!
//! The cluster assigns a new member's `id`, so the tests identify a process by its `slot`: its
//! number in [`Cluster`], which selects its ports and directory. `at` is the slot of the member
//! that receives a request.

use std::process::Command;

use raft_api::etcd::cluster_client::ClusterClient;
use raft_api::etcd::kv_client::KvClient;
use raft_api::etcd::{
    Member, MemberAddRequest, MemberListRequest, MemberPromoteRequest, MemberRemoveRequest,
    MemberUpdateRequest, PutRequest, RangeRequest,
};
use raft_api::pb;
use raft_config::ClusterSpec;
use test_support::{Cluster, Permit, connect, until};
use tokio::sync::watch;
use tokio::task::JoinSet;
use tonic::transport::Channel;
use tonic::{Code, Status};

use super::{member, raft_server, restarted_member, start};

const NOT_IN_SYNC: &str =
    "etcdserver: can only promote a learner member which is in sync with leader";

async fn client(cluster: &Cluster, at: u64) -> ClusterClient<Channel> {
    ClusterClient::new(connect(&cluster.client_address(at)).await)
}

fn peer_url(cluster: &Cluster, slot: u64) -> String {
    format!("http://{}", cluster.peer_address(slot))
}

async fn list(cluster: &Cluster, at: u64) -> Vec<Member> {
    let request = MemberListRequest { linearizable: true };
    let listed = client(cluster, at).await.member_list(request).await;
    listed.map_or_default(|response| response.into_inner().members)
}

/// Waits until the member at `at` lists exactly these started voters, and returns their IDs.
pub(super) async fn await_voters(cluster: &Cluster, at: u64, slots: &[u64]) -> Vec<u64> {
    let voter = |&slot: &u64| Member {
        name: format!("m{slot}"),
        peer_ur_ls: vec![peer_url(cluster, slot)],
        client_ur_ls: vec![format!("http://{}", cluster.client_address(slot))],
        ..Member::default()
    };
    let are_listed = async || {
        let listed = list(cluster, at).await.into_iter().map(|entry| Member { id: 0, ..entry });
        listed.eq(slots.iter().map(voter))
    };
    until("the started voters", are_listed).await;
    list(cluster, at).await.iter().map(|member| member.id).collect()
}

/// Adds a member, and returns its ID and the command that etcdctl and kubeadm derive from the
/// response.
pub(super) async fn add(
    cluster: &Cluster,
    at: u64,
    slot: u64,
    is_learner: bool,
) -> Result<(u64, Command), Status> {
    let peer_ur_ls = vec![peer_url(cluster, slot)];
    let request = MemberAddRequest { peer_ur_ls: peer_ur_ls.clone(), is_learner };
    let added = client(cluster, at).await.member_add(request).await?.into_inner();
    let new = added.member.unwrap();
    assert_eq!(new, Member { id: new.id, peer_ur_ls, is_learner, ..Member::default() });
    let item = |entry: &Member| {
        let name = if entry.id == new.id { format!("m{slot}") } else { entry.name.clone() };
        format!("{name}={}", entry.peer_ur_ls[0])
    };
    let all: Vec<_> = added.members.iter().map(item).collect();
    let mut command = restarted_member(raft_server(), cluster, slot);
    command.args(["--initial-cluster-state=existing", "--initial-cluster", &all.join(",")]);
    Ok((new.id, command))
}

async fn promote(cluster: &Cluster, at: u64, id: u64) -> Result<(), Status> {
    client(cluster, at).await.member_promote(MemberPromoteRequest { id }).await.map(drop)
}

async fn remove(cluster: &Cluster, at: u64, id: u64) -> Result<(), Status> {
    client(cluster, at).await.member_remove(MemberRemoveRequest { id }).await.map(drop)
}

/// Removes a member, with retries: on a busy machine, the leader may briefly not hear from the
/// others.
pub(super) async fn await_removal(cluster: &Cluster, at: u64, id: u64) {
    let is_gone = async || {
        remove(cluster, at, id).await.err().is_none_or(|status| status.code() == Code::NotFound)
    };
    until("the removal", is_gone).await;
}

/// Adds and starts a member in the same order as kubeadm.
pub(super) async fn join(cluster: &mut Cluster, at: u64, slot: u64, is_learner: bool) {
    let (id, command) = add(cluster, at, slot, is_learner).await.unwrap();
    if is_learner {
        assert_eq!(promote(cluster, at, id).await.unwrap_err().message(), NOT_IN_SYNC);
    }
    cluster.run(slot, command);
    let has_started = |entry: &Member| entry.id == id && !entry.name.is_empty();
    until("the name", async || list(cluster, at).await.iter().any(has_started)).await;
    if is_learner {
        assert!(list(cluster, at).await.iter().any(|entry| entry.id == id && entry.is_learner));
        until("the promotion", async || promote(cluster, at, id).await.is_ok()).await;
    }
}

/// Writes new keys round-robin to all members, and reports the acknowledged ones.
async fn write(addresses: Vec<String>, written: watch::Sender<Vec<String>>) {
    for (number, address) in addresses.iter().cycle().enumerate() {
        let key = format!("k{number:08}");
        let put = PutRequest { key: key.clone().into(), ..PutRequest::default() };
        let Ok(mut kv) = KvClient::connect(format!("http://{address}")).await else { continue };
        if kv.put(put).await.is_ok() {
            written.send_modify(|keys| keys.push(key));
        }
    }
}

async fn grow_and_replace_the_first_member(with_learners: bool) {
    let mut cluster = Cluster::new(3);
    cluster.run(1, restarted_member(raft_server(), &cluster, 1));
    await_voters(&cluster, 1, &[1]).await;
    let (sender, mut written) = watch::channel(Vec::new());
    let addresses = cluster.ids().map(|id| cluster.client_address(id)).collect();
    let mut writer = JoinSet::new();
    writer.spawn(write(addresses, sender));
    join(&mut cluster, 1, 2, with_learners).await;
    join(&mut cluster, 2, 3, with_learners).await;
    let before = await_voters(&cluster, 3, &[1, 2, 3]).await;

    await_removal(&cluster, 3, 1).await;
    assert!(cluster.ended(1).await.success(), "{}", cluster.log(1));
    std::fs::remove_dir_all(cluster.data_dir(1)).unwrap();
    await_voters(&cluster, 2, &[2, 3]).await;
    join(&mut cluster, 2, 1, with_learners).await;
    let after = await_voters(&cluster, 1, &[2, 3, 1]).await;
    assert!(after[..2] == before[1..] && after[2] > before[2], "{before:?} {after:?}");

    let count = written.borrow().len();
    until("more writes", async || written.borrow().len() > count + 3).await;
    writer.shutdown().await;
    let all = RangeRequest { key: "k".into(), range_end: "l".into(), ..RangeRequest::default() };
    let written = written.borrow_and_update().clone();
    let mut kv = KvClient::new(connect(&cluster.client_address(1)).await);
    let stored = kv.range(all).await.unwrap().into_inner().kvs;
    assert!(
        written.iter().all(|key| stored.iter().any(|pair| pair.key == key && pair.version == 1))
    );
    for slot in cluster.ids() {
        assert_ne!(cluster.status(slot).await.role(), pb::Role::Learner);
        let file = cluster.data_dir(slot).join("cluster.yaml");
        let in_file = || ClusterSpec::load(&file).unwrap().nodes.into_iter().map(|node| node.id.0);
        until("the members in the file", async || in_file().eq(after.iter().copied())).await;
    }
}

#[tokio::test]
async fn cluster_grows_and_replaces_a_member_with_learners() {
    grow_and_replace_the_first_member(true).await;
}

#[tokio::test]
#[ignore = "long: scripts/check runs it"]
async fn cluster_grows_and_replaces_a_member_with_voters() {
    let _permit = Permit::load();
    grow_and_replace_the_first_member(false).await;
}

#[tokio::test]
async fn voters_that_never_start_leave_the_quorum_to_a_single_member() {
    let mut cluster = Cluster::new(3);
    cluster.run(1, restarted_member(raft_server(), &cluster, 1));
    await_voters(&cluster, 1, &[1]).await;
    let (id, mut command) = add(&cluster, 1, 2, false).await.unwrap();
    add(&cluster, 1, 3, false).await.unwrap();
    for (result, error) in [
        (add(&cluster, 1, 2, true).await.map(drop), "Peer URLs already exists"),
        (promote(&cluster, 1, id).await, "can only promote a learner member"),
        (promote(&cluster, 1, 7).await, "member not found"),
        (remove(&cluster, 1, 7).await, "member not found"),
        (remove(&cluster, 1, 1).await, "re-configuration failed due to not enough started members"),
    ] {
        assert_eq!(result.unwrap_err().message(), format!("etcdserver: {error}"));
    }
    remove(&cluster, 1, id).await.unwrap();
    let output = command.output().unwrap();
    let error = String::from_utf8_lossy(&output.stderr);
    assert!(error.contains("the existing cluster has no member at 127.0.0.1:"), "{error}");
    assert_eq!(std::fs::read_dir(cluster.data_dir(2)).unwrap().count(), 0);
    assert_eq!(list(&cluster, 1).await.len(), 2);
}

#[tokio::test]
async fn stopped_member_does_not_count_for_a_removal_and_learns_of_its_own() {
    let mut cluster = start(raft_server(), 3, &[]).await;
    let leader = cluster.leader().await;
    let lost = leader % 3 + 1;
    let other = (leader + 1) % 3 + 1;
    until("its name in the log", async || cluster.log(lost).contains("published")).await;
    await_voters(&cluster, other, &[1, 2, 3]).await;
    cluster.kill(lost);
    let is_rejected = async || {
        let error = remove(&cluster, other, other).await.unwrap_err();
        error.message() == "etcdserver: unhealthy cluster"
    };
    until("the rejection", is_rejected).await;

    // The member learns of a removal that it has missed.
    await_removal(&cluster, other, lost).await;
    cluster.run(lost, member(raft_server(), &cluster, lost));
    assert!(cluster.ended(lost).await.success(), "{}", cluster.log(lost));
}

/// The first member has a cluster file, so that it can take snapshots early.
#[tokio::test]
async fn names_and_urls_survive_set_config_snapshots_and_a_move() {
    let mut cluster = Cluster::with_newcomers(1, 3);
    let file =
        std::fs::read_to_string(cluster.config()).unwrap().replace("id: 1,", "id: 1, name: m1,");
    std::fs::write(
        cluster.config(),
        file.replace("raft: {", "raft: {snapshot: {entries: 8, trailing: 0}, "),
    )
    .unwrap();
    cluster.start(1);
    await_voters(&cluster, 1, &[1]).await;
    let (id, command) = add(&cluster, 1, 2, true).await.unwrap();
    cluster.run(2, command);
    until("the name", async || list(&cluster, 1).await.iter().any(|entry| entry.name == "m2"))
        .await;
    cluster.kill(2);

    let peer_ur_ls = vec![peer_url(&cluster, 4), "http://second.example:1".to_owned()];
    let update = MemberUpdateRequest { id, peer_ur_ls: peer_ur_ls.clone() };
    let updated = client(&cluster, 1).await.member_update(update).await.unwrap().into_inner();
    assert_eq!((&*updated.members[1].name, &updated.members[1].peer_ur_ls), ("m2", &peer_ur_ls));
    let mut management = cluster.management(1).await;
    let current = management.get_configuration(pb::GetConfigurationRequest {}).await.unwrap();
    let mut members = current.into_inner().members;
    members[1].http_addr = "monitor.example:1".to_owned();
    let request = pb::SetConfigurationRequest { members, ..Default::default() };
    let changed = management.set_configuration(request).await.unwrap().into_inner();
    assert!(changed.header.unwrap().success);
    let last = cluster.status(1).await.last_index;
    let is_in_snapshot = async || {
        cluster.put("k", b"v").await;
        cluster.status(1).await.snapshot_index > last
    };
    until("a snapshot", is_in_snapshot).await;
    cluster.kill(1);
    cluster.start(1);
    until("the same list", async || list(&cluster, 1).await == updated.members).await;

    let mut command = restarted_member(raft_server(), &cluster, 2);
    command.args(["--name=moved", "--listen-peer-urls", &peer_url(&cluster, 4)]);
    cluster.run(2, command);
    let moved = Member { name: "moved".to_owned(), ..updated.members[1].clone() };
    until("the moved member", async || list(&cluster, 2).await.contains(&moved)).await;
    until("the promotion", async || promote(&cluster, 2, id).await.is_ok()).await;
}
