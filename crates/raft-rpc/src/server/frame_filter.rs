//! Inspects a connection's HTTP/2 frames before h2 reads them.
//!
//! h2 reports two facts too late: whether it accepts the `:authority` of a call (see
//! [`crate::authority`]), and which calls the client has cancelled. All other data passes
//! unchanged. Most reads contain complete frames, which are not copied.

use std::borrow::Cow;
use std::io;
use std::pin::Pin;
use std::sync::{Arc, Mutex, PoisonError};
use std::task::{Context, Poll, ready};

use bytes::{Buf as _, BytesMut};
use tokio::io::{AsyncRead, ReadBuf};

use crate::authority::repair;

/// A socket wrapper that rewrites invalid `:authority` headers and records stream resets.
#[derive(Debug)]
pub(super) struct FrameFilter<T> {
    socket: T,
    /// Number of bytes to pass through before the next frame starts.
    bytes_to_pass: usize,
    /// An incomplete frame, or a call with incomplete headers.
    pending: BytesMut,
    /// Processed data that h2 has not read yet.
    ready: BytesMut,
    cancelled: CancelledStreams,
    frame_count: usize,
}

/// The streams that the client has reset since the last call of `take`.
#[derive(Clone, Debug, Default)]
pub(super) struct CancelledStreams(Arc<Mutex<Vec<u32>>>);

/// The length of the preface that a client sends before its first frame.
const PREFACE_BYTES: usize = 24;

/// The length of a frame's header.
pub(super) const FRAME_HEADER_BYTES: usize = 9;

/// The maximum size of the headers that are checked. Longer headers pass unchanged, and h2 rejects
/// them.
const HEADER_BLOCK_BYTES_MAX: usize = 16 << 10;

/// The length of the priority in a HEADERS frame.
const PRIORITY_BYTES: usize = 5;

/// The high bit of the stream ID field is reserved.
const STREAM_ID_MASK: u32 = u32::MAX >> 1;

pub(super) const HEADERS: u8 = 1;
const RST_STREAM: u8 = 3;
const CONTINUATION: u8 = 9;

const END_STREAM: u8 = 0x1;
const END_HEADERS: u8 = 0x4;
const PADDED: u8 = 0x8;
const PRIORITY: u8 = 0x20;

/// The header of a frame.
#[derive(Clone, Copy)]
struct FrameHeader {
    length: usize,
    kind: u8,
    flags: u8,
    stream: [u8; 4],
}

/// The headers of a call, in one frame or several frames.
enum HeaderBlock<'a> {
    /// Some of the data is missing.
    Incomplete,
    /// The frames are invalid. They pass unchanged, so that h2 reports the error.
    Invalid,
    /// The first `length` bytes contain this header block.
    Complete { length: usize, block: Cow<'a, [u8]> },
}

impl<T> FrameFilter<T> {
    pub(super) fn new(socket: T, cancelled: CancelledStreams) -> Self {
        Self {
            socket,
            bytes_to_pass: PREFACE_BYTES,
            pending: BytesMut::new(),
            ready: BytesMut::new(),
            cancelled,
            frame_count: 0,
        }
    }

    /// Returns the approximate number of frames read and resets the count.
    pub(super) fn take_frame_count(&mut self) -> usize {
        std::mem::take(&mut self.frame_count)
    }

    /// The number of bytes until the next frame starts.
    pub(super) fn rest_of_frame(&self) -> usize {
        self.bytes_to_pass
    }

    /// The socket itself, for writes.
    pub(super) fn socket(&mut self) -> &mut T {
        &mut self.socket
    }

    /// Returns how many of the newly read bytes can pass through unchanged. The rest start with a
    /// frame header.
    fn pass_through(&mut self, bytes: &[u8]) -> usize {
        let mut offset = 0;
        loop {
            let step = self.bytes_to_pass.min(bytes.len() - offset);
            offset += step;
            self.bytes_to_pass -= step;
            let Some(frame) = FrameHeader::read(&bytes[offset..]) else { return offset };
            self.frame_count += 1;
            if frame.kind == HEADERS {
                let HeaderBlock::Complete { length, block } = read_header_block(&bytes[offset..])
                else {
                    return offset;
                };
                if repair(&block).is_some() {
                    return offset;
                }
                self.bytes_to_pass = length;
            } else {
                self.cancelled.record(frame);
                self.bytes_to_pass = FRAME_HEADER_BYTES + frame.length;
            }
        }
    }

    /// Moves data from `pending` to `ready`, stopping at an incomplete frame header or header
    /// block.
    fn process_pending(&mut self) {
        while let Some(frame) = FrameHeader::read(&self.pending) {
            self.frame_count += 1;
            let (length, repaired) = if frame.kind == HEADERS {
                match read_header_block(&self.pending) {
                    HeaderBlock::Incomplete => return,
                    HeaderBlock::Invalid => (FRAME_HEADER_BYTES + frame.length, None),
                    HeaderBlock::Complete { length, block } => (length, repair(&block)),
                }
            } else {
                self.cancelled.record(frame);
                (FRAME_HEADER_BYTES + frame.length, None)
            };
            if let Some(block) = repaired {
                self.pending.advance(length);
                frame.put(&block, &mut self.ready);
                continue;
            }
            let available = length.min(self.pending.len());
            self.ready.extend_from_slice(&self.pending.split_to(available));
            self.bytes_to_pass = length - available;
        }
    }
}

impl FrameHeader {
    fn read(bytes: &[u8]) -> Option<Self> {
        let &[a, b, c, kind, flags, s0, s1, s2, s3] = bytes.first_chunk::<FRAME_HEADER_BYTES>()?;
        let length = usize::from(a) << 16 | usize::from(b) << 8 | usize::from(c);
        Some(Self { length, kind, flags, stream: [s0, s1, s2, s3] })
    }

    /// Appends one frame with the complete headers of a call. `self` was the first frame of these
    /// headers.
    fn put(self, block: &[u8], out: &mut BytesMut) {
        let length = u32::try_from(block.len()).expect("a header block is bounded").to_be_bytes();
        out.extend_from_slice(&length[1..]);
        out.extend_from_slice(&[HEADERS, self.flags & END_STREAM | END_HEADERS]);
        out.extend_from_slice(&self.stream);
        out.extend_from_slice(block);
    }
}

/// Reads the header block at the start of `bytes`.
fn read_header_block(bytes: &[u8]) -> HeaderBlock<'_> {
    let mut length = 0;
    let mut block = Vec::new();
    let mut first = None;
    loop {
        let Some(frame) = FrameHeader::read(&bytes[length..]) else {
            return HeaderBlock::Incomplete;
        };
        let stream = *first.get_or_insert(frame.stream);
        let is_first = length == 0;
        let is_next = is_first || (frame.kind == CONTINUATION && frame.stream == stream);
        if !is_next || length + frame.length > HEADER_BLOCK_BYTES_MAX {
            return HeaderBlock::Invalid;
        }
        let start = length + FRAME_HEADER_BYTES;
        let Some(payload) = bytes.get(start..start + frame.length) else {
            return HeaderBlock::Incomplete;
        };
        let fragment = if is_first { strip_padding(payload, frame.flags) } else { Some(payload) };
        let Some(fragment) = fragment else { return HeaderBlock::Invalid };
        length = start + frame.length;
        if is_first && frame.flags & END_HEADERS != 0 {
            return HeaderBlock::Complete { length, block: Cow::Borrowed(fragment) };
        }
        block.extend_from_slice(fragment);
        if frame.flags & END_HEADERS != 0 {
            return HeaderBlock::Complete { length, block: Cow::Owned(block) };
        }
    }
}

/// Returns the header block of a HEADERS frame without padding and priority.
fn strip_padding(payload: &[u8], flags: u8) -> Option<&[u8]> {
    let (padding, payload) = match payload.split_first() {
        Some((padding, payload)) if flags & PADDED != 0 => (usize::from(*padding), payload),
        None if flags & PADDED != 0 => return None,
        _ => (0, payload),
    };
    let payload = if flags & PRIORITY == 0 { payload } else { payload.get(PRIORITY_BYTES..)? };
    payload.get(..payload.len().checked_sub(padding)?)
}

impl CancelledStreams {
    fn record(&self, frame: FrameHeader) {
        if frame.kind == RST_STREAM {
            let stream = u32::from_be_bytes(frame.stream) & STREAM_ID_MASK;
            self.0.lock().unwrap_or_else(PoisonError::into_inner).push(stream);
        }
    }

    /// Takes the collected streams, in ascending order.
    pub(super) fn take(&self) -> Vec<u32> {
        let taken = std::mem::take(&mut *self.0.lock().unwrap_or_else(PoisonError::into_inner));
        let mut streams = taken;
        streams.sort_unstable();
        streams
    }
}

impl<T: AsyncRead + Unpin> AsyncRead for FrameFilter<T> {
    fn poll_read(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        let this = &mut *self;
        loop {
            if !this.ready.is_empty() {
                let length = this.ready.len().min(buffer.remaining());
                buffer.put_slice(&this.ready.split_to(length));
                return Poll::Ready(Ok(()));
            }
            if this.pending.is_empty() {
                let before = buffer.filled().len();
                ready!(Pin::new(&mut this.socket).poll_read(context, buffer))?;
                let passed = before + this.pass_through(&buffer.filled()[before..]);
                this.pending.extend_from_slice(&buffer.filled()[passed..]);
                buffer.set_filled(passed);
                this.process_pending();
                if before < passed || (this.pending.is_empty() && this.ready.is_empty()) {
                    return Poll::Ready(Ok(()));
                }
            } else {
                let mut chunk = [0; 4 << 10];
                let mut chunk = ReadBuf::new(&mut chunk);
                ready!(Pin::new(&mut this.socket).poll_read(context, &mut chunk))?;
                this.pending.extend_from_slice(chunk.filled());
                if chunk.filled().is_empty() {
                    // The client disconnected mid-frame. Pass the partial frame to h2, which
                    // detects that.
                    std::mem::swap(&mut this.ready, &mut this.pending);
                } else {
                    this.process_pending();
                }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};

    use super::*;

    fn frame(kind: u8, flags: u8, payload: &[u8]) -> Vec<u8> {
        let length = u32::try_from(payload.len()).unwrap().to_be_bytes();
        [&length[1..], &[kind, flags, 0, 0, 0, 5], payload].concat()
    }

    /// Returns the data that h2 reads, and the cancelled streams, if the client sends these bytes
    /// in chunks of this size.
    async fn read(sent: &[u8], chunk: usize, buffer: usize) -> (Vec<u8>, Vec<u32>) {
        let (mut client, server) = tokio::io::duplex(chunk);
        let cancelled = CancelledStreams::default();
        let mut filter = FrameFilter::new(server, cancelled.clone());
        let writing = async move {
            client.write_all(sent).await.unwrap();
            drop(client);
        };
        let reading = async {
            let mut all = Vec::new();
            let mut fragment = vec![0; buffer];
            loop {
                match filter.read(&mut fragment).await.unwrap() {
                    0 => return all,
                    read => all.extend_from_slice(&fragment[..read]),
                }
            }
        };
        (tokio::join!(writing, reading).1, cancelled.take())
    }

    /// However the data is divided, only an `:authority` that h2 would reject is changed, and every
    /// reset is recorded.
    #[tokio::test]
    async fn frames_go_through() {
        check_frames(&[1, 7, 79, 4096, 1 << 20]).await;
    }

    #[tokio::test]
    #[ignore = "long: scripts/check runs it"]
    async fn frames_go_through_in_small_chunks_of_every_size() {
        check_frames(&(1..80).collect::<Vec<_>>()).await;
    }

    async fn check_frames(chunk_sizes: &[usize]) {
        let preface = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n";
        let good = b"\x83\x41\x03a:1\x86";
        let bad = b"\x83\x41\x02/x\x86";
        let repaired = frame(HEADERS, END_HEADERS, b"\x83\x41\x02-x\x86");
        let padded = [&[3, 0, 0, 0, 0, 9][..], bad, &[0; 3]].concat();
        let sent = [
            preface.to_vec(),
            frame(4, 0, &[0; 12]),
            frame(HEADERS, END_HEADERS, good),
            frame(0, END_STREAM, &[7; 300]),
            frame(HEADERS, END_HEADERS, bad),
            frame(HEADERS, END_STREAM, &bad[..3]),
            frame(CONTINUATION, 0, &bad[3..4]),
            frame(CONTINUATION, END_HEADERS, &bad[4..]),
            frame(RST_STREAM, 0, &[0; 4]),
            frame(HEADERS, END_HEADERS | PADDED | PRIORITY, &padded),
            frame(HEADERS, END_HEADERS, &vec![0x81; HEADER_BLOCK_BYTES_MAX + 1]),
            frame(0, 0, b"cut short")[..12].to_vec(),
        ];
        let mut expected = sent.clone();
        expected[4].clone_from(&repaired);
        expected[5] = frame(HEADERS, END_HEADERS | END_STREAM, b"\x83\x41\x02-x\x86");
        expected[6] = Vec::new();
        expected[7] = Vec::new();
        expected[9] = repaired;
        let sent = sent.concat();
        let expected = expected.concat();
        for &chunk in chunk_sizes {
            for buffer in [1, 7, 8192, 1 << 20] {
                let (found, cancelled) = read(&sent, chunk, buffer).await;
                assert!(found == expected, "chunk size {chunk}, buffer size {buffer}");
                assert_eq!(cancelled, [5]);
            }
        }
    }
}
