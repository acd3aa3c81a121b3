//! Binary encoding primitives. An encoding consists of a tag byte followed by unpadded fields.
//!
//! ```text
//! bytes     len u32 · that many bytes
//! option    0, or 1 · bytes
//! flag      0 or 1
//! ```
//!
//! Integers are little-endian. The encoding is canonical: every value has exactly one, and readers
//! reject anything else, including trailing bytes.

use bytes::Bytes;

/// Why bytes could not be decoded.
// These messages must not change: they end up in replicated replies (`Reply::Invalid`), which are
// hashed and cached in sessions. Nodes with different wording would diverge.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum DecodeError {
    /// The input is truncated.
    #[error("cut short")]
    Truncated,
    /// The input has trailing bytes.
    #[error("{0} bytes too many")]
    Trailing(usize),
    /// The first byte is an unknown tag.
    #[error("unknown kind {0}")]
    UnknownTag(u8),
    /// A byte that must be 0 or 1 has another value.
    #[error("{0} where 0 or 1 belongs")]
    NotAFlag(u8),
    /// A string is not valid UTF-8.
    #[error("text that is not UTF-8")]
    NotUtf8,
}

/// Reads fields from the front of a slice. The fields borrow from the slice.
pub(crate) struct Reader<'a> {
    rest: &'a [u8],
}

impl<'a> Reader<'a> {
    pub(crate) fn new(bytes: &'a [u8]) -> Self {
        Self { rest: bytes }
    }

    pub(crate) fn u8(&mut self) -> Result<u8, DecodeError> {
        let (first, rest) = self.rest.split_first().ok_or(DecodeError::Truncated)?;
        self.rest = rest;
        Ok(*first)
    }

    pub(crate) fn u32(&mut self) -> Result<u32, DecodeError> {
        let (first, rest) = self.rest.split_first_chunk().ok_or(DecodeError::Truncated)?;
        self.rest = rest;
        Ok(u32::from_le_bytes(*first))
    }

    pub(crate) fn u64(&mut self) -> Result<u64, DecodeError> {
        let (first, rest) = self.rest.split_first_chunk().ok_or(DecodeError::Truncated)?;
        self.rest = rest;
        Ok(u64::from_le_bytes(*first))
    }

    pub(crate) fn flag(&mut self) -> Result<bool, DecodeError> {
        match self.u8()? {
            0 => Ok(false),
            1 => Ok(true),
            other => Err(DecodeError::NotAFlag(other)),
        }
    }

    pub(crate) fn bytes(&mut self) -> Result<&'a [u8], DecodeError> {
        // If the length does not fit into a `usize`, the input cannot contain that many bytes
        // either.
        let len = usize::try_from(self.u32()?).unwrap_or(usize::MAX);
        let (first, rest) = self.rest.split_at_checked(len).ok_or(DecodeError::Truncated)?;
        self.rest = rest;
        Ok(first)
    }

    pub(crate) fn option(&mut self) -> Result<Option<&'a [u8]>, DecodeError> {
        if self.flag()? { self.bytes().map(Some) } else { Ok(None) }
    }

    /// Number of unread bytes. Callers use it to bound counts read from the input.
    pub(crate) fn remaining(&self) -> usize {
        self.rest.len()
    }

    /// Checks that no bytes are left after the last field.
    pub(crate) fn end(self) -> Result<(), DecodeError> {
        match self.rest.len() {
            0 => Ok(()),
            surplus => Err(DecodeError::Trailing(surplus)),
        }
    }
}

/// Writes fields in sequence.
pub(crate) struct Writer {
    out: Vec<u8>,
}

impl Writer {
    /// Starts with the tag. `size` is the expected length of the fields.
    pub(crate) fn new(tag: u8, size: usize) -> Self {
        /// Enough for the tag, three lengths and two flags.
        const HEAD: usize = 16;
        let mut out = Vec::with_capacity(size.saturating_add(HEAD));
        out.push(tag);
        Self { out }
    }

    pub(crate) fn u32(mut self, number: u32) -> Self {
        self.out.extend_from_slice(&number.to_le_bytes());
        self
    }

    pub(crate) fn u64(mut self, number: u64) -> Self {
        self.out.extend_from_slice(&number.to_le_bytes());
        self
    }

    pub(crate) fn flag(mut self, flag: bool) -> Self {
        self.out.push(u8::from(flag));
        self
    }

    /// # Panics
    ///
    /// Panics on 4 GiB or more. Key and value limits are far lower, but a caller that ignores them
    /// must not write a truncated length.
    pub(crate) fn bytes(self, bytes: &[u8]) -> Self {
        let len = u32::try_from(bytes.len()).expect("keys and values are far below 4 GiB");
        let mut this = self.u32(len);
        this.out.extend_from_slice(bytes);
        this
    }

    pub(crate) fn option(self, bytes: Option<&[u8]>) -> Self {
        let this = self.flag(bytes.is_some());
        match bytes {
            Some(bytes) => this.bytes(bytes),
            None => this,
        }
    }

    /// Appends bytes without a length prefix.
    #[cfg(feature = "store")]
    pub(crate) fn rest(mut self, bytes: &[u8]) -> Self {
        self.out.extend_from_slice(bytes);
        self
    }

    pub(crate) fn finish(self) -> Bytes {
        self.out.into()
    }
}
