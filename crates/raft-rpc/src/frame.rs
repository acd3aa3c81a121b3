//! gRPC's length-prefixed framing: a compression flag, a four-byte length, and the message.

use bytes::{Buf as _, BufMut as _, Bytes, BytesMut};
use http::header::{HeaderMap, HeaderName, HeaderValue};
use prost::Message;
use tonic::{Code, Status};

use crate::budget::Permit;

/// The size of the flag and the length before a message.
pub(crate) const PREFIX_BYTES: usize = 5;

/// The values of the flag.
const UNCOMPRESSED: u8 = 0;
const COMPRESSED: u8 = 1;

const GRPC_STATUS: HeaderName = HeaderName::from_static("grpc-status");
const OK: HeaderValue = HeaderValue::from_static("0");

/// Decompresses a message. The second argument limits the size of the result.
pub(crate) type Decompress = fn(&[u8], usize) -> Result<Bytes, Status>;

/// Appends a message with gRPC's prefix to a buffer.
pub fn put(message: &impl Message, out: &mut BytesMut) {
    put_with(message.encoded_len(), out, |out| message.encode(out).expect("capacity was reserved"));
}

/// Like [`put`], for a message of `length` bytes that `encode` appends.
pub fn put_with(length: usize, out: &mut BytesMut, encode: impl FnOnce(&mut BytesMut)) {
    let end = out.len() + PREFIX_BYTES + length;
    out.reserve(PREFIX_BYTES + length);
    put_prefix(length, out);
    encode(out);
    assert_eq!(out.len(), end, "a message has the declared length");
}

/// Appends gRPC's prefix for a message of `length` bytes.
#[inline]
pub fn put_prefix(length: usize, out: &mut BytesMut) {
    out.put_u8(UNCOMPRESSED);
    out.put_u32(u32::try_from(length).expect("a message is smaller than 4 GiB"));
}

/// Assembles a body that must consist of a single message.
#[derive(Debug, Default)]
pub(crate) struct UnaryDecoder {
    first: Bytes,
    /// All chunks in one buffer, if there is more than one chunk.
    rest: BytesMut,
    /// `None` if the message must not be compressed.
    decompress: Option<Decompress>,
}

impl UnaryDecoder {
    pub(crate) fn new(decompress: Option<Decompress>) -> Self {
        Self { decompress, ..Self::default() }
    }

    /// The size of the body so far.
    pub(crate) fn received_bytes(&self) -> usize {
        self.first.len().max(self.rest.len())
    }

    /// Adds the next chunk. Returns an error as soon as the message is known to be invalid or too
    /// large.
    pub(crate) fn add(&mut self, chunk: Bytes, max: usize) -> Result<(), Status> {
        if self.first.is_empty() {
            self.first = chunk;
        } else {
            if self.rest.is_empty() {
                self.rest = message_buffer(&self.first, chunk.len());
            }
            self.rest.extend_from_slice(&chunk);
        }
        let head = if self.rest.is_empty() { &self.first[..] } else { &self.rest[..] };
        match framed_len(head, max, self.decompress.is_some())? {
            Some(length) if length < head.len() => {
                Err(Status::unimplemented("more than one message for a unary call"))
            }
            Some(_) | None => Ok(()),
        }
    }

    /// Returns the message after the last chunk, or `None` if the body was empty.
    pub(crate) fn finish(self, max: usize) -> Result<Option<Bytes>, Status> {
        let mut body = if self.rest.is_empty() { self.first } else { self.rest.freeze() };
        if body.is_empty() {
            return Ok(None);
        }
        if body.len() < PREFIX_BYTES {
            return Err(truncated());
        }
        let is_compressed = body.get_u8() == COMPRESSED;
        let length = body.get_u32() as usize;
        if body.len() != length {
            return Err(truncated());
        }
        match self.decompress {
            Some(decompress) if is_compressed => decompress(&body, max).map(Some),
            _ => Ok(Some(body)),
        }
    }
}

/// Decodes a body with any number of messages. A message that arrived in one chunk is not copied.
#[derive(Debug, Default)]
pub(crate) struct StreamDecoder {
    /// The buffered data, if it arrived in one chunk.
    single: Bytes,
    /// The buffered data, if it arrived in several chunks.
    merged: BytesMut,
    /// Covers the incomplete message, and then the complete one until it is released or the next
    /// one is requested.
    permit: Permit,
    /// `None` if messages must not be compressed.
    decompress: Option<Decompress>,
}

impl StreamDecoder {
    pub(crate) fn new(permit: Permit, decompress: Option<Decompress>) -> Self {
        Self { permit, decompress, ..Self::default() }
    }

    /// Adds the next chunk.
    pub(crate) fn add(&mut self, chunk: Bytes) {
        if self.is_empty() {
            self.single = chunk;
            return;
        }
        if self.merged.is_empty() {
            self.merged = message_buffer(&std::mem::take(&mut self.single), chunk.len());
        }
        self.merged.extend_from_slice(&chunk);
    }

    /// Returns the next message, or `None` if it is incomplete. Returns an error as soon as the
    /// message is known to be invalid or too large.
    pub(crate) fn next(&mut self, max: usize) -> Result<Option<Bytes>, Status> {
        let head = if self.merged.is_empty() { &self.single[..] } else { &self.merged[..] };
        let length = framed_len(head, max, self.decompress.is_some())?
            .filter(|length| *length <= head.len());
        let Some(length) = length else {
            self.permit.hold(head.len())?;
            return Ok(None);
        };
        if self.merged.is_empty() {
            self.permit.shrink_to(0);
        } else {
            self.single = std::mem::take(&mut self.merged).freeze();
        }
        let mut message = self.single.split_to(length);
        let is_compressed = message[0] == COMPRESSED;
        message.advance(PREFIX_BYTES);
        match self.decompress {
            Some(decompress) if is_compressed => decompress(&message, max).map(Some),
            _ => Ok(Some(message)),
        }
    }

    /// Releases the memory of the messages that were returned.
    pub(crate) fn release(&mut self) {
        self.permit.shrink_to(self.single.len() + self.merged.len());
    }

    /// Whether the buffer is empty, so that the body does not end within a message.
    pub(crate) fn is_empty(&self) -> bool {
        self.single.is_empty() && self.merged.is_empty()
    }
}

/// Copies the first chunk of a message into a buffer. If a quarter of the message has arrived, the
/// buffer is sized for all of it, so later chunks cause no reallocation. A sender cannot reserve
/// much memory for data that it never sends.
fn message_buffer(first: &[u8], next_len: usize) -> BytesMut {
    let length = first.get(1..PREFIX_BYTES).map_or(0, |mut length| length.get_u32() as usize);
    let received = first.len() + next_len;
    let capacity = (PREFIX_BYTES + length).clamp(received, 4 * received);
    let mut buffer = BytesMut::with_capacity(capacity);
    buffer.extend_from_slice(first);
    buffer
}

/// Returns the length of the next message including its prefix, or `None` if the prefix is
/// incomplete.
fn framed_len(head: &[u8], max: usize, may_be_compressed: bool) -> Result<Option<usize>, Status> {
    let Some(prefix) = head.get(..PREFIX_BYTES) else { return Ok(None) };
    match prefix[0] {
        UNCOMPRESSED => (),
        COMPRESSED if may_be_compressed => (),
        COMPRESSED => {
            return Err(Status::internal("received a compressed message without grpc-encoding"));
        }
        flag => return Err(Status::internal(format!("invalid compression flag {flag}"))),
    }
    let length = (&prefix[1..]).get_u32() as usize;
    if max < length {
        return Err(too_large(&format!("found {length} bytes"), max));
    }
    Ok(Some(PREFIX_BYTES + length))
}

/// The metadata key that tells an oversized request from overload, which has the same code.
pub const TOO_LARGE: &str = "raft-too-large";

/// The error for a message that is too large. As in tonic, the code is `OUT_OF_RANGE`, so that a
/// client can tell its own limit from a server's. A server sends [`with_standard_code`].
pub(crate) fn too_large(found: &str, max: usize) -> Status {
    Status::out_of_range(format!(
        "Error, decoded message length too large: {found}, the limit is: {max} bytes"
    ))
}

/// Converts an error from reading a request, so that an oversized message has the code that gRPC
/// specifies.
pub(crate) fn with_standard_code(status: Status) -> Status {
    if status.code() != Code::OutOfRange {
        return status;
    }
    let mut status = Status::resource_exhausted(status.message());
    status.metadata_mut().insert(TOO_LARGE, 1.into());
    status
}

/// The error for a truncated body.
pub(crate) fn truncated() -> Status {
    Status::internal("the body ended in the middle of a message")
}

/// Returns the trailers with the status of a call.
pub(crate) fn trailers(outcome: Result<(), Status>) -> HeaderMap {
    let mut trailers = HeaderMap::with_capacity(1);
    match outcome {
        Ok(()) => drop(trailers.insert(GRPC_STATUS, OK)),
        // If the status message is not a valid header value, send only the code.
        Err(status) => {
            if status.add_header(&mut trailers).is_err() {
                let code_only = Status::new(status.code(), "");
                code_only.add_header(&mut trailers).expect("a status code is a valid header value");
            }
        }
    }
    trailers
}

#[cfg(test)]
mod tests {
    use super::*;

    fn assembled(chunks: &[&[u8]], max: usize) -> Result<Option<Bytes>, Code> {
        let mut decoder = UnaryDecoder::default();
        for chunk in chunks {
            decoder.add(Bytes::copy_from_slice(chunk), max).map_err(|status| status.code())?;
        }
        decoder.finish(max).map_err(|status| status.code())
    }

    /// A message stays the same however it is divided into chunks, and any other body is rejected.
    #[test]
    fn a_body_is_one_message() {
        let body = [0, 0, 0, 0, 3, b'a', b'b', b'c'];
        let message = Ok(Some(Bytes::from_static(b"abc")));
        assert_eq!(assembled(&[&body], 3), message);
        for cut in 1..body.len() {
            assert_eq!(assembled(&[&body[..cut], &body[cut..]], 3), message, "cut at {cut}");
            assert_eq!(assembled(&[&body[..cut]], 3), Err(Code::Internal), "ends at {cut}");
        }
        assert_eq!(assembled(&[], 3), Ok(None));
        assert_eq!(assembled(&[&[0; PREFIX_BYTES]], 3), Ok(Some(Bytes::new())));
        assert_eq!(assembled(&[&body], 2), Err(Code::OutOfRange));
        assert_eq!(assembled(&[&body, b"d"], 9), Err(Code::Unimplemented));
        assert_eq!(assembled(&[&[1, 0, 0, 0, 0]], 9), Err(Code::Internal));
    }

    fn streamed(chunks: &[&[u8]], max: usize) -> Result<(Vec<Bytes>, bool), Code> {
        let mut stream = StreamDecoder::default();
        let mut messages = Vec::new();
        for chunk in chunks {
            stream.add(Bytes::copy_from_slice(chunk));
            while let Some(message) = stream.next(max).map_err(|status| status.code())? {
                messages.push(message);
            }
        }
        Ok((messages, stream.is_empty()))
    }

    /// Messages stay the same however they are divided into chunks, and anything else is rejected.
    #[test]
    fn a_stream_is_its_messages() {
        let body = [0, 0, 0, 0, 3, b'a', b'b', b'c', 0, 0, 0, 0, 0, 0, 0, 0, 0, 1, b'd'];
        let messages: Vec<Bytes> = vec!["abc".into(), "".into(), "d".into()];
        for cut in 0..body.len() {
            for other in cut..body.len() {
                let chunks = [&body[..cut], &body[cut..other], &body[other..]];
                assert_eq!(streamed(&chunks, 3), Ok((messages.clone(), true)), "{cut}, {other}");
            }
        }
        let bytes: Vec<&[u8]> = body.chunks(1).collect();
        assert_eq!(streamed(&bytes, 3), Ok((messages.clone(), true)));
        assert_eq!(streamed(&[&body[..18]], 3), Ok((messages[..2].to_vec(), false)));
        assert_eq!(streamed(&[&body], 2), Err(Code::OutOfRange));
        assert_eq!(streamed(&[&[1, 0, 0, 0, 0]], 9), Err(Code::Internal));
    }
}
