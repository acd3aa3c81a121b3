//! The header and the name of a snapshot file.

use std::io;
use std::ops::Range;

use bytes::Bytes;
use raft_core::{ClusterId, Index, LogId, SnapshotMeta, Term, codec};

use crate::disk::DiskFile;
use crate::error::Unreadable;

const MAGIC: [u8; 8] = *b"RAFTSNP\n";
const VERSION: u32 = 2;

/// Size of the magic, the version, the length and the hash of the cluster's name.
const FIXED_BYTES: usize = 24;

const CHECKSUM_BYTES: usize = 4;

/// The byte ranges of the header length and the cluster name hash.
const LEN_FIELD: Range<usize> = 12..16;
const CLUSTER_FIELD: Range<usize> = 16..FIXED_BYTES;

/// Encodes the header of a snapshot. Its length depends only on the membership.
pub(super) fn encode(cluster: ClusterId, meta: &SnapshotMeta) -> Vec<u8> {
    let mut bytes = Vec::new();
    bytes.extend_from_slice(&MAGIC);
    bytes.extend_from_slice(&VERSION.to_le_bytes());
    bytes.extend_from_slice(&[0; 4]);
    bytes.extend_from_slice(&cluster.0.to_le_bytes());
    codec::put_snapshot_meta(&mut bytes, meta);
    seal(bytes)
}

/// Adds the time of a backup to a header, in seconds since the Unix epoch. Binaries without state
/// machine version 5 cannot read such a file.
pub(crate) fn with_time(header: &[u8], seconds: u64) -> Vec<u8> {
    seal([&header[..header.len() - CHECKSUM_BYTES], &seconds.to_le_bytes()].concat())
}

/// Sets the length of a header, and appends its checksum.
fn seal(mut bytes: Vec<u8>) -> Vec<u8> {
    let len = u32::try_from(bytes.len() + CHECKSUM_BYTES).expect("a cluster has few members");
    bytes[LEN_FIELD].copy_from_slice(&len.to_le_bytes());
    let checksum = crc32c::crc32c(&bytes);
    bytes.extend_from_slice(&checksum.to_le_bytes());
    bytes
}

/// The length of a file's valid header, and the time of the backup, if it has one. `plain` is the
/// header as [`encode`] writes it.
pub(super) fn read_time(file: &dyn DiskFile, plain: &[u8]) -> io::Result<(u64, Option<u64>)> {
    let mut bytes = vec![0; plain.len() + size_of::<u64>()];
    file.read_at(0, &mut bytes)?;
    let seconds = bytes[plain.len() - CHECKSUM_BYTES..].first_chunk().expect("eight bytes follow");
    let seconds = u64::from_le_bytes(*seconds);
    let time = (bytes == with_time(plain, seconds)).then_some(seconds);
    Ok((time.map_or(plain.len(), |_| bytes.len()) as u64, time))
}

/// Whether a file starts with the snapshot magic number.
pub(super) fn has_magic(file: &dyn DiskFile) -> io::Result<bool> {
    let mut magic = [0; MAGIC.len()];
    Ok(file.read_at(0, &mut magic)? == magic.len() && magic == MAGIC)
}

/// Reads the header of a file, or explains why it is invalid.
pub(super) fn read(
    file: &dyn DiskFile,
) -> io::Result<Result<(ClusterId, SnapshotMeta), Unreadable>> {
    const LEN_MAX: usize = 1 << 20;
    let mut bytes = vec![0; FIXED_BYTES];
    let count = file.read_at(0, &mut bytes)?;
    if count < FIXED_BYTES || !bytes.starts_with(&MAGIC) {
        return Ok(Err(Unreadable::Corrupt("invalid magic number for a snapshot")));
    }

    let len = u32::from_le_bytes(bytes[LEN_FIELD].try_into().expect("the field has four bytes"));
    let len = usize::try_from(len).map_or(LEN_MAX, |len| len.clamp(FIXED_BYTES, LEN_MAX));
    bytes.resize(len, 0);
    let count = file.read_at(0, &mut bytes)?;
    bytes.truncate(count);
    Ok(decode(bytes))
}

fn decode(mut bytes: Vec<u8>) -> Result<(ClusterId, SnapshotMeta), Unreadable> {
    let Some(checksum) = bytes.split_last_chunk::<4>().map(|(_, checksum)| *checksum) else {
        return Err(Unreadable::Corrupt("unexpected end of file"));
    };
    bytes.truncate(bytes.len().saturating_sub(checksum.len()));
    Unreadable::verify(&bytes, u32::from_le_bytes(checksum), VERSION)?;
    if bytes.len() < FIXED_BYTES {
        return Err(Unreadable::Corrupt("unexpected end of file"));
    }
    let cluster: [u8; 8] = bytes[CLUSTER_FIELD].try_into().expect("the field has eight bytes");
    let mut rest = Bytes::from(bytes).slice(FIXED_BYTES..);
    let meta =
        codec::take_snapshot_meta(&mut rest).ok_or(Unreadable::Corrupt("malformed header"))?;
    Ok((ClusterId(u64::from_le_bytes(cluster)), meta))
}

pub(super) fn name(last: LogId) -> String {
    format!("{:08}-{:016}.snap", last.term.0, last.index.0)
}

/// Parses the name of a snapshot file.
pub(super) fn parse_name(name: &str) -> Option<LogId> {
    let (term, index) = name.strip_suffix(".snap")?.split_once('-')?;
    Some(LogId::new(Term(term.parse().ok()?), Index(index.parse().ok()?)))
        .filter(|&last| self::name(last) == name)
}
