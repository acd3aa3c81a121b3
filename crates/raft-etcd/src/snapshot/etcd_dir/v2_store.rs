//! etcd's v2 store, which has the keys of the v2 API, and before 3.6 the authoritative membership.
//! Like etcd, it loads the newest `.snap` file, and applies the later entries.
//!
//! It tracks only which keys exist. Where that depends on a value, it assumes that the key exists.
//! An unconditional deletion removes such a key, even if etcd no longer had it.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::time::{Duration, SystemTime};
use std::{fs, io};

use bytes::Bytes;
use prost::Message as _;
use prost_types::Timestamp;

use super::messages::{Command, ConfChange, ConfState, RaftSnapshot, SnapFile, V2Request};
use super::{index_in_name, list_files};
use crate::snapshot::{SnapshotError, excerpt};

/// The directory of the clients' keys. Its siblings have the members and the v2 API's users.
const KEYS_DIR: &str = "/1/";

/// Membership change types.
pub(super) const ADD_VOTER: i32 = 0;
pub(super) const REMOVE: i32 = 1;
const ADD_LEARNER: i32 = 3;

#[derive(Default)]
pub(super) struct V2Store {
    /// The clients' keys, by path below [`KEYS_DIR`]. Directories hold no data, and are left out.
    keys: BTreeMap<String, Expiry>,
    members: BTreeSet<u64>,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Expiry {
    At(SystemTime),
    Never,
}

#[derive(serde::Deserialize)]
#[serde(rename_all = "PascalCase")]
struct StoredTree {
    root: StoredNode,
}

#[derive(serde::Deserialize)]
#[serde(rename_all = "PascalCase")]
struct StoredNode {
    path: String,
    /// In the year 1 for a key without a TTL.
    expire_time: String,
    /// `None` for a key.
    children: Option<BTreeMap<String, StoredNode>>,
}

impl V2Store {
    /// Loads the newest intact snapshot up to index `applied`, and returns its index. Without one,
    /// the store is empty at index 0.
    pub(super) fn load(dir: &Path, applied: u64) -> io::Result<(u64, Self)> {
        for path in list_files(dir, "snap")?.iter().rev() {
            if let Some(index) = index_in_name(path).filter(|&index| index <= applied)
                && let Some(store) = Self::decode(fs::read(path)?.into())
            {
                return Ok((index, store));
            }
        }
        Ok((0, Self::default()))
    }

    fn decode(file: Bytes) -> Option<Self> {
        let SnapFile { checksum, data } = SnapFile::decode(file).ok()?;
        if checksum != crc32c::crc32c(&data) {
            return None;
        }
        let RaftSnapshot { data, metadata } = RaftSnapshot::decode(data).ok()?;
        let StoredTree { root } = serde_json::from_slice(&data).ok()?;
        let ConfState { voters, learners } = metadata.members;

        let mut keys = BTreeMap::new();
        let mut nodes = vec![root];
        while let Some(StoredNode { path, expire_time, children }) = nodes.pop() {
            if let Some(children) = children {
                nodes.extend(children.into_values());
            } else if let Some(key) = path.strip_prefix(KEYS_DIR) {
                let time = expire_time.parse::<Timestamp>().ok();
                let seconds = time.and_then(|time| u64::try_from(time.seconds).ok());
                keys.insert(key.to_owned(), Expiry::since_epoch(seconds.map(Duration::from_secs)));
            }
        }
        Some(Self { keys, members: voters.into_iter().chain(learners).collect() })
    }

    pub(super) fn apply(&mut self, command: &Command) {
        match command {
            Command::Members(ConfChange { kind: ADD_VOTER | ADD_LEARNER, member }) => {
                self.members.insert(*member);
            }
            Command::Members(ConfChange { kind: REMOVE, member }) => {
                self.members.remove(member);
            }
            Command::V2(request) => self.apply_request(request),
            Command::Members(_) | Command::V3(_) | Command::Unreadable => (),
        }
    }

    fn apply_request(&mut self, request: &V2Request) {
        let mut path = String::from_utf8_lossy(&request.path).into_owned();
        if request.method == "POST" {
            // etcd appends a number that the entry does not contain.
            path.push('/');
        }
        let Some(key) = path.strip_prefix(KEYS_DIR) else { return };
        let nanos = u64::try_from(request.expiration).ok().filter(|&nanos| nanos > 0);
        let expiry = Expiry::since_epoch(nanos.map(Duration::from_nanos));
        let compares = request.prev_index > 0 || !request.prev_value.is_empty();
        let needs_key = request.prev_exist.unwrap_or(compares || request.is_refresh);

        match request.method.as_str() {
            "PUT" | "POST" if request.is_dir => (),
            "PUT" if needs_key && !self.keys.contains_key(key) => (),
            "PUT" if !compares && request.prev_exist != Some(false) => {
                self.keys.insert(key.to_owned(), expiry);
            }
            "PUT" | "POST" => {
                let known = self.keys.entry(key.to_owned()).or_insert(expiry);
                *known = expiry.max(*known);
            }
            "DELETE" if !compares => {
                self.keys.remove(key);
                if request.is_recursive {
                    // `0` is the character after `/`.
                    let below = format!("{key}/")..format!("{key}0");
                    self.keys.extract_if(below, |_, _| true).for_each(drop);
                }
            }
            _ => (),
        }
    }

    pub(super) fn has_member(&self, id: u64) -> bool {
        self.members.contains(&id)
    }

    /// Fails if a client's key has not expired by `now`.
    pub(super) fn check_empty(&self, now: SystemTime) -> Result<(), SnapshotError> {
        let mut live = self.keys.iter().filter(|(_, expiry)| Expiry::At(now) < **expiry);
        let Some((first, _)) = live.next() else { return Ok(()) };
        Err(SnapshotError::V2Keys(1 + live.count(), excerpt(format!("/{first}").as_bytes())))
    }
}

impl Expiry {
    fn since_epoch(time: Option<Duration>) -> Self {
        time.and_then(|time| SystemTime::UNIX_EPOCH.checked_add(time)).map_or(Self::Never, Self::At)
    }
}
