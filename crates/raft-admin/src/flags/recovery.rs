//! etcd's two disaster recovery methods: `--force-new-cluster`, and a data directory written by
//! `etcdutl snapshot restore`.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io;

use raft_api::NodeId;
use raft_api::pb::MemberRecord;
use raft_config::ClusterSpec;
use raft_console::exit::Failure;

use super::data_dir::ETCD_DIR;
use super::urls::{PEER_PORT, url_to_address};
use super::{Flags, StoredMember};
use raft_etcd::snapshot::{EtcdDir, EtcdMember, SnapshotError};

/// A marker file: the previous start used `--force-new-cluster`.
const FORCED_START_FILE: &str = "force-new-cluster.done";

/// The restored data from which a member bootstraps a cluster.
#[derive(Debug)]
pub(crate) struct Takeover {
    /// etcd's data directory.
    pub(crate) dir: EtcdDir,
    /// The other members. They have restored the same snapshot and will join.
    pub(crate) others: Vec<MemberRecord>,
}

impl Flags {
    /// Whether this start requests a recovery. The flag only takes effect if the previous start did
    /// not use it, so a forgotten flag cannot cause split brain on a later restart.
    pub(crate) fn forces_new_cluster(&self) -> bool {
        let is_set = self.value("force-new-cluster").is_some();
        let marker = self.data_dir().join(FORCED_START_FILE);
        let is_repeated = is_set && !matches!(fs::exists(&marker), Ok(false));
        if is_repeated {
            tracing::warn!(
                "--force-new-cluster has no effect, because the previous start also used it: \
                 remove the flag. To recover from another quorum loss, first delete {}",
                marker.display()
            );
        }
        is_set && !is_repeated
    }

    /// Durably records whether this start uses `--force-new-cluster`. The data directory must
    /// exist.
    pub(crate) fn note_forced_start(&self) -> Result<(), Failure> {
        let dir = self.data_dir();
        let is_set = self.value("force-new-cluster").is_some();
        let marker = dir.join(FORCED_START_FILE);
        if marker.exists() == is_set {
            return Ok(());
        }
        let result = if is_set { File::create(marker).map(drop) } else { fs::remove_file(marker) };
        result.and_then(|()| File::open(dir)?.sync_all()).map_err(|error| self.write_error(error))
    }

    /// The settings for a new cluster with `id` as its only member. The cluster name is random, so
    /// that former members cannot connect.
    pub(crate) fn recovered_cluster(&self, id: NodeId) -> Result<ClusterSpec, Failure> {
        let cluster = format!("etcd-{:016x}", rand::random::<u64>());
        let member = StoredMember { cluster, id, peers: BTreeMap::new() };
        let (config, _) = self.render_file(&member, &BTreeMap::new())?;
        Ok(config)
    }

    /// Adopts the membership from a directory written by `etcdutl snapshot restore`. The member
    /// whose name sorts first imports the database, and the others join it.
    pub(crate) fn take_over(&mut self) -> Result<Option<Takeover>, Failure> {
        let Some((dir, mut members)) = self.restored_members()? else { return Ok(None) };
        members.sort_by(|one, other| one.name.cmp(&other.name));
        let local_index = members.iter().position(|member| member.name == self.name());
        if members.len() > 1 && local_index.is_none() {
            let dir = self.data_dir();
            let name = self.name();
            let error =
                format!("the cluster restored in {} has no member named `{name}`", dir.display());
            return Err(
                Failure::usage(error).hint("use the same --name as for `etcdutl snapshot restore`")
            );
        }

        self.is_restored = true;
        if members.len() > 1 {
            let list = members.iter().flat_map(|member| {
                member.peer_urls.iter().map(|url| format!("{}={url}", member.name))
            });
            self.values.insert("initial-cluster".to_owned(), list.collect::<Vec<_>>().join(","));
            self.values.insert("initial-cluster-state".to_owned(), "existing".to_owned());
        }
        if local_index.is_some_and(|position| position > 0) {
            return Ok(None);
        }

        let record = |EtcdMember { peer_urls, .. }| {
            let first = peer_urls.first().map_or("", String::as_str);
            let peer = url_to_address("initial-cluster", first, PEER_PORT)?;
            Ok::<_, Failure>(MemberRecord {
                peer,
                peer_urls,
                wants_vote: true,
                ..MemberRecord::default()
            })
        };
        let others = members.into_iter().skip(1).map(record).collect::<Result<_, _>>()?;
        Ok(Some(Takeover { dir, others }))
    }

    /// Whether the member is starting from a directory written by `etcdutl snapshot restore`.
    pub fn is_restored(&self) -> bool {
        self.is_restored
    }

    /// Moves etcd's restored directory aside after the takeover. The member's own directory must
    /// already exist.
    pub fn set_restored_aside(&self) -> io::Result<()> {
        let dir = self.data_dir();
        let number = rand::random::<u32>();
        if !self.is_restored || !dir.join(ETCD_DIR).is_dir() {
            return Ok(());
        }
        fs::rename(dir.join(ETCD_DIR), dir.join(format!("{ETCD_DIR}.restored-{number:08x}")))?;
        File::open(dir)?.sync_all()
    }

    /// The directory and its members, if no server has run in the data directory since the restore.
    /// Once etcd has run, the database may be missing writes that are only in etcd's WAL.
    fn restored_members(&self) -> Result<Option<(EtcdDir, Vec<EtcdMember>)>, Failure> {
        let Some(dir) = EtcdDir::find(&self.data_dir()) else { return Ok(None) };
        let dir = dir.with_wal_dir(self.value("wal-dir"));
        let database = dir.database();
        if self.node_dir().join("IDENTITY").exists() {
            return Ok(None);
        }
        let (index, members) = match dir.index_and_members() {
            Ok(found) => found,
            Err(error @ SnapshotError::UnknownVersion(_)) => {
                let failure = Failure::usage(format!("{} {error}", database.display()));
                return Err(failure.maybe_hint(error.hint()));
            }
            Err(_) => return Ok(None),
        };
        // The restored log has one term-1 entry per member, and a snapshot of these entries. A
        // later index means that etcd has run, because a new leader appends an entry immediately.
        // etcd 3.4 does not list the restored members in the database.
        let is_complete = index == 1 || index == members.len() as u64;
        let snapshot = database.with_file_name(format!("{:016x}-{index:016x}.snap", 1));
        Ok((is_complete && snapshot.exists()).then_some((dir, members)))
    }
}
