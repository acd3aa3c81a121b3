//! Encodes a peer frame, copying each command only once.

use bytes::BufMut;
use prost::Message as _;
use prost::encoding::{WireType, encode_key, encode_varint, encoded_len_varint, key_len};
use raft_core::{Body, Entries, Message, codec};

use super::{Wire, to_frame};
use crate::pb;

/// The numbers of the fields `PeerFrame.messages`, `PeerMessage.append` and `Append.entries`.
const MESSAGES: u32 = 5;
const APPEND: u32 = 6;
const ENTRIES: u32 = 2;

/// Like the frame from [`to_frame`], but still sharing its entries with the Raft log. `to_frame`
/// copies the entries into a field, and encoding copies them again.
#[derive(Debug)]
pub struct OutgoingFrame {
    /// The frame without its messages.
    head: pb::PeerFrame,
    messages: Vec<OutgoingMessage>,
}

#[derive(Debug)]
struct OutgoingMessage {
    /// The message. An AppendEntries body is stored in `append` instead.
    head: pb::PeerMessage,
    append: Option<OutgoingAppend>,
}

#[derive(Debug)]
struct OutgoingAppend {
    /// The AppendEntries request without its entries.
    head: pb::Append,
    entries: Entries,
    /// The length of the encoded entries.
    entries_len: usize,
}

impl OutgoingFrame {
    /// Packs messages from a member to a peer into a frame, like [`to_frame`].
    pub fn new(mut messages: Vec<Message>) -> Self {
        let take_entries = |message: &mut Message| match &mut message.body {
            Body::Append(append) => std::mem::take(&mut append.entries),
            _ => Entries::default(),
        };
        let entries: Vec<Entries> = messages.iter_mut().map(take_entries).collect();
        let mut head = to_frame(messages);
        let messages = std::mem::take(&mut head.messages).into_iter().zip(entries);
        let messages = messages.map(|(message, entries)| OutgoingMessage::new(message, entries));
        Self { head, messages: messages.collect() }
    }

    /// The number of bytes that [`OutgoingFrame::encode`] appends.
    pub fn encoded_len(&self) -> usize {
        let messages = self.messages.iter().map(|message| field_len(MESSAGES, message.len()));
        self.head.encoded_len() + messages.sum::<usize>()
    }

    /// Appends the frame as a `PeerFrame`.
    pub fn encode(&self, out: &mut impl BufMut) {
        self.head.encode_raw(out);
        for message in &self.messages {
            put_field_header(MESSAGES, message.len(), out);
            message.head.encode_raw(out);
            if let Some(append) = &message.append {
                put_field_header(APPEND, append.len(), out);
                append.head.encode_raw(out);
                put_field_header(ENTRIES, append.entries_len, out);
                for_each_chunk(&append.entries, |chunk| out.put_slice(chunk));
            }
        }
    }
}

impl OutgoingMessage {
    fn new(message: pb::PeerMessage, entries: Entries) -> Self {
        let pb::PeerMessage { term, body: Some(Wire::Append(head)) } = message else {
            return Self { head: message, append: None };
        };
        let mut entries_len = 0;
        for_each_chunk(&entries, |chunk| entries_len += chunk.len());
        let append = Some(OutgoingAppend { head, entries, entries_len });
        Self { head: pb::PeerMessage { term, body: None }, append }
    }

    fn len(&self) -> usize {
        let append = self.append.as_ref().map_or(0, |append| field_len(APPEND, append.len()));
        self.head.encoded_len() + append
    }
}

impl OutgoingAppend {
    fn len(&self) -> usize {
        self.head.encoded_len() + field_len(ENTRIES, self.entries_len)
    }
}

/// Passes the encoded entries to `emit`, in chunks.
fn for_each_chunk(entries: &Entries, mut emit: impl FnMut(&[u8])) {
    let mut head = Vec::with_capacity(32);
    for entry in entries {
        head.clear();
        let command = codec::put_entry_head(&mut head, entry);
        emit(&head);
        emit(command);
    }
}

/// The length of a field whose value has `len` bytes.
fn field_len(number: u32, len: usize) -> usize {
    key_len(number) + encoded_len_varint(len as u64) + len
}

/// Appends the tag and length prefix for a value of `len` bytes.
fn put_field_header(number: u32, len: usize, out: &mut impl BufMut) {
    encode_key(number, WireType::LengthDelimited, out);
    encode_varint(len as u64, out);
}
