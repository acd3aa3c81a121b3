//! Computes the configuration that results from an etcd membership change.

use prost::Message as _;
use raft_api::NodeAddresses;
use raft_api::etcd::Member;
use raft_api::pb::{ChangeKind, MemberChange, MemberError, MemberRecord};
use raft_core::{Index, Membership, NodeId};
use raft_etcd::split_url;

/// A new member's ID is this base plus the commit index. IDs are thus never reused, and small ones
/// remain free for initial members and cluster files.
const ID_BASE: u64 = 100;

/// The maximum size of the name and the URLs in a change. Every configuration repeats them.
const RECORD_BYTES_MAX: usize = 8 << 10;

/// Checks the URLs and the addresses in a change. A URL may have either scheme, because an operator
/// changes it before the member restarts with TLS.
pub(super) fn check(change: &MemberChange) -> Result<(), MemberError> {
    let MemberRecord { peer, client, http, peer_urls, client_urls, .. } = change.record();
    let addresses =
        NodeAddresses { peer: peer.clone(), client: client.clone(), http: http.clone() };
    let tcp_urls = client_urls.iter().filter(|url| !url.starts_with("unix"));
    let sets_urls = matches!(change.kind(), ChangeKind::Add | ChangeKind::Update);
    let lacks_peer_urls = sets_urls && peer_urls.is_empty();
    if change.record().encoded_len() > RECORD_BYTES_MAX
        || addresses.check().is_err()
        || lacks_peer_urls
        || peer_urls.iter().chain(tcp_urls).any(|url| split_url(url).is_none())
    {
        return Err(MemberError::InvalidUrls);
    }
    Ok(())
}

/// Returns the member affected by a validated change, and the resulting configuration. `listed`
/// describes the members of `current`, which is committed at `commit`.
pub(super) fn target(
    change: &MemberChange,
    current: &Membership,
    listed: &[Member],
    commit: Index,
) -> Result<(NodeId, Membership), MemberError> {
    let kind = change.kind();
    let requested = change.record();
    let mut target = current.clone();
    let mut id = NodeId(change.id);
    if kind == ChangeKind::Add {
        id = NodeId(ID_BASE + commit.0);
        while current.contains(id) {
            id.0 += 1;
        }
        // Even a requested voter starts as a learner, so that the cluster keeps its quorum.
        target.learners.insert(id);
    } else if !current.contains(id) {
        return Err(MemberError::NotFound);
    }

    let old = MemberRecord::of(current, id);
    let is_learner = !current.is_voter(id);
    let record = match kind {
        ChangeKind::Add => with_peer_urls(
            MemberRecord { wants_vote: requested.wants_vote, ..old },
            requested,
            id,
            listed,
        )?,
        ChangeKind::Update => with_peer_urls(old, requested, id, listed)?,
        ChangeKind::Promote if !is_learner || old.wants_vote => {
            return Err(MemberError::NotLearner);
        }
        // A member added as a voter starts as a learner. Its name is recorded only after the leader
        // has promoted it, because clients take the name as a sign that the member is voting.
        ChangeKind::Publish if is_learner && old.wants_vote => old,
        ChangeKind::Publish => published(current, id, requested),
        ChangeKind::Promote => {
            target.learners.remove(&id);
            target.voters.insert(id);
            old
        }
        ChangeKind::Remove => {
            target.learners.remove(&id);
            target.voters.remove(&id);
            target.records.remove(&id);
            if target.voters.is_empty() {
                return Err(MemberError::LastVoter);
            }
            return Ok((id, target));
        }
        ChangeKind::Unknown => return Err(MemberError::InvalidUrls),
    };
    target.records.entry(id).or_default().contact = record.encode_to_vec().into();
    Ok((id, target))
}

/// Returns a member's record after it has published `own`. Only an operator can change the peer
/// address, except on the first start after a restore, which may not have known it.
pub(crate) fn published(current: &Membership, id: NodeId, own: &MemberRecord) -> MemberRecord {
    let MemberRecord { mut peer, name, mut peer_urls, .. } = MemberRecord::of(current, id);
    if peer_urls.is_empty() {
        let is_first_start_alone = current.len() == 1 && name.is_empty();
        if peer.is_empty() || is_first_start_alone {
            peer.clone_from(&own.peer);
        }
        if addresses_of(&own.peer_urls).next() == Some(peer.as_str()) {
            peer_urls.clone_from(&own.peer_urls);
        }
    }
    MemberRecord { peer, peer_urls, wants_vote: false, ..own.clone() }
}

/// Sets the peer URLs of member `id` to those in `requested`. Peers dial the first one.
fn with_peer_urls(
    record: MemberRecord,
    requested: &MemberRecord,
    id: NodeId,
    listed: &[Member],
) -> Result<MemberRecord, MemberError> {
    let others = listed.iter().filter(|member| member.id != id.0);
    let peer_urls = others.map(|member| &member.peer_ur_ls);
    let client_urls = listed.iter().map(|member| &member.client_ur_ls);
    // Addresses in a cluster file must be unique after this normalisation.
    let normalise =
        |address: &str| address.to_ascii_lowercase().replace("localhost:", "127.0.0.1:");
    let mut taken = peer_urls.chain(client_urls).flat_map(|urls| addresses_of(urls)).map(normalise);
    if taken.any(|address| addresses_of(&requested.peer_urls).any(|new| normalise(new) == address))
    {
        return Err(MemberError::UrlExists);
    }
    let peer =
        addresses_of(&requested.peer_urls).next().ok_or(MemberError::InvalidUrls)?.to_owned();
    Ok(MemberRecord { peer, peer_urls: requested.peer_urls.clone(), ..record })
}

fn addresses_of(urls: &[String]) -> impl Iterator<Item = &str> {
    urls.iter().filter_map(|url| split_url(url)).map(|(_, address)| address)
}
