//! Stores small commands side by side in a few large blocks of memory.
//!
//! A log often has more than a hundred thousand commands. If each command had its own memory, each
//! would cost an allocation. If commands were parts of the frames in which they arrived, each
//! command would keep its whole frame in memory; and because frames differ in size, the allocator
//! could not reuse the gaps between them. Side by side in blocks of equal size, commands take only
//! as much memory as they need, and they are freed in the order in which they came.

use bytes::{Bytes, BytesMut};

use crate::types::{Entry, Payload};

/// The number of bytes in a block.
const BLOCK: usize = 16 << 10;

/// The maximum length of a string that is stored in a block. Longer strings have memory of their
/// own. So less than this much of a block stays unused.
pub const SMALL_MAX: usize = BLOCK / 8;

#[doc(hidden)]
#[deprecated(note = "renamed to `BytesArena`")]
pub use self::BytesArena as Packer;

/// Stores byte strings side by side. Strings in the same block share its memory, which is freed
/// with the last of them.
#[derive(Debug, Default)]
pub struct BytesArena {
    /// The free rest of the newest block.
    block: BytesMut,
}

impl BytesArena {
    /// Joins these parts and stores the result.
    pub fn pack(&mut self, parts: &[&[u8]]) -> Bytes {
        let len = parts.iter().map(|part| part.len()).sum();
        if len > SMALL_MAX {
            return parts.concat().into();
        }
        if self.block.capacity() < len {
            self.block = BytesMut::with_capacity(BLOCK);
        }
        for part in parts {
            self.block.extend_from_slice(part);
        }
        self.block.split().freeze()
    }

    /// Copies the commands of entries out of the memory that they share, for example the frame in
    /// which they arrived. Afterwards, each long command has memory of its own. So a state machine
    /// can keep a part of such a command without a further copy.
    pub fn take_out(&mut self, entries: &mut [Entry]) {
        for entry in entries {
            if let Payload::Data(data) = &mut entry.payload {
                *data = self.pack(&[data]);
            }
        }
    }

    #[doc(hidden)]
    #[deprecated(note = "renamed to `take_out`")]
    pub fn repack(&mut self, entries: &mut [Entry], _bytes: usize) {
        self.take_out(entries);
    }
}

#[cfg(test)]
mod tests;
