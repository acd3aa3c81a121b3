//! Encodes a peer frame, copying each command only once.

use bytes::BufMut;
use prost::Message as _;
use prost::encoding::message::{encode_repeated, encoded_len_repeated};
use prost::encoding::{WireType, encode_key, encode_varint, encoded_len_varint, key_len};
use raft_core::{Body, ClusterId, Entries, Extension, Incarnation, Message, NodeId, codec};

use super::{Wire, header, message_to_wire};
use crate::pb;

/// The numbers of the fields `PeerFrame.messages`, `PeerFrame.extensions`, `PeerMessage.append`
/// and `Append.entries`.
const MESSAGES: u32 = 5;
const EXTENSIONS: u32 = 109;
const APPEND: u32 = 6;
const ENTRIES: u32 = 2;

/// Like the frame from [`to_frame`](super::to_frame), but still sharing its entries with the Raft
/// log. `to_frame` copies the entries into a field, and encoding copies them again.
#[derive(Debug)]
pub struct OutgoingFrame {
    /// The frame without its messages and extensions.
    head: pb::PeerFrame,
    messages: Vec<OutgoingMessage>,
    extensions: Vec<pb::PeerExtension>,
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
    /// Packs messages and extensions into the frame `head`, which names their sender and recipient.
    pub fn new(head: pb::PeerFrame, messages: Vec<Message>, extensions: &[Extension]) -> Self {
        let convert = |message: Message| {
            assert_eq!(
                header(&message),
                frame_header(&head),
                "one frame has one sender and one recipient"
            );
            OutgoingMessage::new(message)
        };
        let messages = messages.into_iter().map(convert).collect();
        let extensions = extensions.iter().map(pb::PeerExtension::new).collect();
        Self { head, messages, extensions }
    }

    /// The number of bytes that [`OutgoingFrame::encode`] appends.
    pub fn encoded_len(&self) -> usize {
        let messages = self.messages.iter().map(|message| field_len(MESSAGES, message.len()));
        let extensions = encoded_len_repeated(EXTENSIONS, &self.extensions);
        self.head.encoded_len() + messages.sum::<usize>() + extensions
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
        encode_repeated(EXTENSIONS, &self.extensions, out);
    }
}

impl OutgoingMessage {
    fn new(mut message: Message) -> Self {
        let entries = match &mut message.body {
            Body::Append(append) => std::mem::take(&mut append.entries),
            _ => Entries::default(),
        };
        let mut head = message_to_wire(message);
        let Some(Wire::Append(append)) = head.body.take_if(|body| matches!(body, Wire::Append(_)))
        else {
            return Self { head, append: None };
        };
        let mut entries_len = 0;
        for_each_chunk(&entries, |chunk| entries_len += chunk.len());
        Self { head, append: Some(OutgoingAppend { head: append, entries, entries_len }) }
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

fn frame_header(frame: &pb::PeerFrame) -> (ClusterId, NodeId, NodeId, Incarnation) {
    (ClusterId(frame.cluster), NodeId(frame.from), NodeId(frame.to), Incarnation(frame.incarnation))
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
