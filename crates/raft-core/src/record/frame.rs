//! Length-prefixed, checksummed frames, which make torn writes in a recording detectable.

use alloc::vec::Vec;

use bytes::{Buf as _, Bytes};

use super::digest::hash;

// All other kinds are steps, which the codec encodes.
pub(super) const START: u8 = 0;
pub(super) const TURN: u8 = 2;
pub(super) const STATE: u8 = 3;
pub(super) const END: u8 = 4;

/// Length, inverted length and checksum.
const HEADER_BYTES: usize = 16;

/// The result of decoding a frame.
pub(super) enum NextFrame {
    /// A frame, and its total length including the header.
    Frame { kind: u8, body: Bytes, len: usize },
    /// An incomplete frame: more bytes are needed.
    Incomplete,
    /// An invalid frame, with its claimed length if that is readable.
    Invalid { len: Option<usize> },
}

/// Encodes a frame. `content` appends its kind and its body. The checksum also covers the frame's
/// sequence number, to detect misplaced frames.
pub(super) fn put(out: &mut Vec<u8>, number: u64, content: impl FnOnce(&mut Vec<u8>)) {
    out.clear();
    out.extend_from_slice(&[0; HEADER_BYTES]);
    content(out);
    let covered = out.get(HEADER_BYTES..).unwrap_or_default();
    let len = u32::try_from(covered.len()).expect("an input is bounded far below 4 GiB");
    let sum = hash(number, covered);
    let mut header = Vec::with_capacity(HEADER_BYTES);
    header.extend_from_slice(&len.to_le_bytes());
    header.extend_from_slice(&(!len).to_le_bytes());
    header.extend_from_slice(&sum.to_le_bytes());
    if let Some(prefix) = out.get_mut(..HEADER_BYTES) {
        prefix.copy_from_slice(&header);
    }
}

/// Decodes the frame at the start of `bytes`.
pub(super) fn take(bytes: &[u8], number: u64) -> NextFrame {
    let mut header = bytes;
    let Ok(len) = header.try_get_u32_le() else { return NextFrame::Incomplete };
    let Ok(inverse) = header.try_get_u32_le() else { return NextFrame::Incomplete };
    let Ok(sum) = header.try_get_u64_le() else { return NextFrame::Incomplete };
    if len != !inverse || len == 0 {
        return NextFrame::Invalid { len: None };
    }
    let Ok(claimed) = usize::try_from(len) else { return NextFrame::Invalid { len: None } };
    let len = HEADER_BYTES.saturating_add(claimed);
    let Some((&kind, body)) = bytes.get(HEADER_BYTES..len).and_then(<[u8]>::split_first) else {
        return NextFrame::Incomplete;
    };
    if hash(number, header.get(..claimed).unwrap_or_default()) != sum {
        return NextFrame::Invalid { len: Some(len) };
    }
    NextFrame::Frame { kind, body: Bytes::copy_from_slice(body), len }
}
