//! An arena (bump) allocator that packs small commands into fixed-size blocks.
//!
//! A log often holds more than a hundred thousand commands. Storing them separately would cost an
//! allocation each. Keeping them as slices of their network frames would pin each whole frame in
//! memory, and the varying frame sizes would fragment the heap. Packed into fixed-size blocks,
//! commands use only as much memory as they need, and are freed in FIFO order.

use bytes::{Bytes, BytesMut};

use crate::types::{Entry, Payload};

/// The number of bytes in a block.
const BLOCK: usize = 16 << 10;

/// The maximum length of a packed byte string. Longer ones are allocated separately, so each block
/// wastes less than this.
pub const SMALL_MAX: usize = BLOCK / 8;

/// An arena for byte strings. A block is freed when the last string in it is dropped.
#[derive(Debug, Default)]
pub struct BytesArena {
    /// The unused remainder of the current block.
    block: BytesMut,
}

impl BytesArena {
    /// Concatenates `parts` and stores the result.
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

    /// Copies the entries' commands out of their shared buffer, such as a network frame. Each large
    /// command ends up in a separate allocation, so a state machine can retain a slice of it
    /// without another copy.
    pub fn take_out(&mut self, entries: &mut [Entry]) {
        for entry in entries {
            if let Payload::Data(data) = &mut entry.payload {
                *data = self.pack(&[data]);
            }
        }
    }
}

#[cfg(test)]
mod tests;
