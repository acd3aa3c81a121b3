//! The format of a segment. All numbers are little-endian. `docs/dev/storage-formats.md` describes
//! it in tables.

use raft_core::{ClusterId, Incarnation, NodeId};

use crate::error::Unreadable;

/// Frames are aligned to this size. A disk writes whole sectors, so a new frame never shares a
/// sector with a durable one. With a single write in flight, 512 bytes measured as fast as 8
/// or 4096. A small batch takes an eighth of a page.
pub(super) const SECTOR: usize = 512;

/// Offset of the first frame.
pub(super) const FIRST_FRAME: u64 = 512;

/// Length of a frame's header.
pub(super) const FRAME_HEADER: usize = 24;

const MAGIC: [u8; 8] = *b"RAFTWAL\n";
const VERSION: u32 = 3;

/// Length of the segment header's fields. The rest of the sector is zero.
const HEADER: usize = 80;

/// The header of a segment.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct SegmentHeader {
    pub(super) owner: LogOwner,
    /// The segment's number. Numbers have no gaps.
    pub(super) number: u64,
    /// Length of the file.
    pub(super) len: u64,
    /// The number of the segment's first frame.
    pub(super) first_frame: u64,
    /// Offset at which the frames of the previous segment end. 0 if there is no previous segment.
    pub(super) previous_end: u64,
    /// Checksum of the last frame of the previous segment.
    pub(super) previous_checksum: u32,
}

/// The cluster and node that a WAL belongs to.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct LogOwner {
    pub(super) cluster: ClusterId,
    pub(super) node: NodeId,
    pub(super) incarnation: Incarnation,
}

/// The header of a frame.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct FrameHeader {
    /// Length of the payload in bytes, never 0.
    pub(super) len: u32,
    /// Checksum of the segment's seed, all other fields and the payload.
    pub(super) checksum: u32,
    /// The frame's number. Numbers have no gaps, even between segments.
    pub(super) number: u64,
    /// Checksum of the previous frame. The first frame of a segment contains the segment's seed
    /// instead.
    pub(super) previous: u32,
    /// Number of records in the payload.
    pub(super) records: u32,
}

impl std::fmt::Display for LogOwner {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{} of cluster {} (incarnation {})", self.node, self.cluster, self.incarnation)
    }
}

impl SegmentHeader {
    /// The seed for all checksums in this segment. A recycled file has a different segment number,
    /// and a 32-bit CRC distinguishes any two numbers below 2^32, so frames left over from its
    /// previous use are never valid.
    pub(super) fn seed(&self) -> u32 {
        let seed = crc32c::crc32c(&self.owner.incarnation.0.to_le_bytes());
        crc32c::crc32c_append(seed, &self.number.to_le_bytes())
    }

    pub(super) fn encode(&self) -> [u8; SECTOR] {
        let mut bytes = Vec::with_capacity(SECTOR);
        bytes.extend_from_slice(&MAGIC);
        bytes.extend_from_slice(&VERSION.to_le_bytes());
        bytes.extend_from_slice(&self.seed().to_le_bytes());
        bytes.extend_from_slice(&self.owner.cluster.0.to_le_bytes());
        bytes.extend_from_slice(&self.owner.node.0.to_le_bytes());
        bytes.extend_from_slice(&self.owner.incarnation.0.to_le_bytes());
        bytes.extend_from_slice(&self.number.to_le_bytes());
        bytes.extend_from_slice(&self.first_frame.to_le_bytes());
        bytes.extend_from_slice(&self.previous_end.to_le_bytes());
        bytes.extend_from_slice(&self.len.to_le_bytes());
        bytes.extend_from_slice(&self.previous_checksum.to_le_bytes());
        let checksum = crc32c::crc32c(&bytes);
        bytes.extend_from_slice(&checksum.to_le_bytes());
        assert_eq!(bytes.len(), HEADER, "the header has a fixed length");
        let mut sector = [0; SECTOR];
        sector[..HEADER].copy_from_slice(&bytes);
        sector
    }

    /// Decodes and checks a header.
    pub(super) fn decode(sector: &[u8]) -> Result<Self, Unreadable> {
        let Some(bytes) = sector.get(..HEADER) else {
            return Err(Unreadable::Corrupt("the file is shorter than a segment header"));
        };
        if !bytes.starts_with(&MAGIC) {
            return Err(Unreadable::Corrupt("invalid magic number for a WAL segment"));
        }
        Unreadable::verify(&bytes[..HEADER - 4], u32_at(bytes, HEADER - 4), VERSION)?;
        let header = Self {
            owner: LogOwner {
                cluster: ClusterId(u64_at(bytes, 16)),
                node: NodeId(u64_at(bytes, 24)),
                incarnation: Incarnation(u64_at(bytes, 32)),
            },
            number: u64_at(bytes, 40),
            first_frame: u64_at(bytes, 48),
            previous_end: u64_at(bytes, 56),
            len: u64_at(bytes, 64),
            previous_checksum: u32_at(bytes, 72),
        };
        if header.seed() == u32_at(bytes, 12) {
            Ok(header)
        } else {
            Err(Unreadable::Corrupt("invalid checksum seed in the segment header"))
        }
    }
}

impl FrameHeader {
    /// Completes a frame. `frame` contains space for the header ([`FRAME_HEADER`] bytes) and then
    /// the payload. Returns the frame's checksum.
    pub(super) fn seal(
        frame: &mut [u8],
        seed: u32,
        number: u64,
        previous: u32,
        records: u32,
    ) -> u32 {
        let len = frame.len().saturating_sub(FRAME_HEADER);
        let len = u32::try_from(len).expect("a batch is bounded far below 4 GiB");
        let mut header = Self { len, checksum: 0, number, previous, records };
        let (head, payload) = frame.split_at_mut(FRAME_HEADER);
        header.checksum = header.compute_checksum(seed, payload);
        head.copy_from_slice(&header.encode());
        header.checksum
    }

    fn encode(&self) -> [u8; FRAME_HEADER] {
        let mut bytes = [0; FRAME_HEADER];
        bytes[0..4].copy_from_slice(&self.len.to_le_bytes());
        bytes[4..8].copy_from_slice(&self.checksum.to_le_bytes());
        bytes[8..16].copy_from_slice(&self.number.to_le_bytes());
        bytes[16..20].copy_from_slice(&self.previous.to_le_bytes());
        bytes[20..24].copy_from_slice(&self.records.to_le_bytes());
        bytes
    }

    /// Decodes the fields. [`FrameHeader::has_valid_checksum`] checks them.
    pub(super) fn decode(bytes: &[u8]) -> Option<Self> {
        Self::fields(bytes).filter(|header| header.len != 0)
    }

    /// Decodes the fields even if these bytes are not a frame.
    pub(super) fn fields(bytes: &[u8]) -> Option<Self> {
        let bytes = bytes.get(..FRAME_HEADER)?;
        Some(Self {
            len: u32_at(bytes, 0),
            checksum: u32_at(bytes, 4),
            number: u64_at(bytes, 8),
            previous: u32_at(bytes, 16),
            records: u32_at(bytes, 20),
        })
    }

    /// Whether the checksum matches this payload and the segment's seed.
    pub(super) fn has_valid_checksum(&self, seed: u32, payload: &[u8]) -> bool {
        self.checksum == self.compute_checksum(seed, payload)
    }

    /// Length of the frame in the file, including the padding.
    pub(super) fn padded_len(&self) -> u64 {
        padded(u64::from(self.len).saturating_add(FRAME_HEADER as u64))
    }

    fn compute_checksum(&self, seed: u32, payload: &[u8]) -> u32 {
        crc32c::crc32c_append(self.checksum_of_fields(seed), payload)
    }

    /// The checksum of the frame's fields, without the payload.
    pub(super) fn checksum_of_fields(&self, seed: u32) -> u32 {
        let checksum = crc32c::crc32c(&seed.to_le_bytes());
        let checksum = crc32c::crc32c_append(checksum, &self.len.to_le_bytes());
        crc32c::crc32c_append(checksum, &self.encode()[8..])
    }
}

/// Rounds up to a multiple of the sector length.
pub(super) fn padded(len: u64) -> u64 {
    len.next_multiple_of(SECTOR as u64)
}

fn u32_at(bytes: &[u8], offset: usize) -> u32 {
    u32::from_le_bytes(bytes[offset..offset + 4].try_into().expect("the slice has four bytes"))
}

fn u64_at(bytes: &[u8], offset: usize) -> u64 {
    u64::from_le_bytes(bytes[offset..offset + 8].try_into().expect("the slice has eight bytes"))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn header() -> SegmentHeader {
        let owner =
            LogOwner { cluster: ClusterId(1), node: NodeId(2), incarnation: Incarnation(u64::MAX) };
        SegmentHeader {
            owner,
            number: 4,
            len: 8,
            first_frame: 5,
            previous_end: 6,
            previous_checksum: 7,
        }
    }

    #[test]
    fn headers_survive_a_round_trip_and_no_flipped_bit() {
        let bytes = header().encode();
        assert_eq!(SegmentHeader::decode(&bytes), Ok(header()));
        for bit in 0..HEADER * 8 {
            let mut flipped = bytes;
            flipped[bit / 8] ^= 1 << (bit % 8);
            assert!(SegmentHeader::decode(&flipped).is_err(), "bit {bit} flipped unnoticed");
        }
    }

    #[test]
    fn a_frame_of_one_segment_does_not_pass_in_another() {
        let mut frame = vec![0; FRAME_HEADER];
        frame.extend_from_slice(b"payload");
        let checksum = FrameHeader::seal(&mut frame, header().seed(), 9, 3, 1);
        let read = FrameHeader::decode(&frame).unwrap();
        assert_eq!(read, FrameHeader { len: 7, checksum, number: 9, previous: 3, records: 1 });
        assert!(read.has_valid_checksum(header().seed(), b"payload"));
        let other = SegmentHeader { number: 5, ..header() };
        assert!(!read.has_valid_checksum(other.seed(), b"payload"));
    }
}
