//! A message together with the process that sent it.

use prost::bytes::{Buf, BufMut};
use prost::encoding::{self, DecodeContext, WireType, string};
use prost::{DecodeError, Message};
use raft_api::pb;

use super::extensions::PeerExtension;

/// A message and its sender in a single Protobuf encoding. `PeerProcess` uses higher field numbers
/// than the messages that it is combined with, so a decoder for either one skips the other.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct WithSender<M> {
    pub(crate) message: M,
    /// All fields are 0 if the sender is an older version or did not announce them.
    pub(crate) process: pb::PeerProcess,
    /// The name of the sender's state machine. Empty if the sender has not announced it.
    pub(crate) machine: String,
    /// Whether the sender has watchers, and therefore wants immediate commit notifications.
    pub(crate) has_watchers: bool,
    /// Whether the sender understands `extensions`.
    pub(crate) reads_extensions: bool,
    /// The extensions that accompany a frame.
    pub(crate) extensions: Vec<PeerExtension>,
}

/// The first field number of `PeerProcess`.
const PROCESS_TAG_MIN: u32 = 101;

/// The numbers of the other fields, which `PeerProcess` reserves.
const MACHINE_TAG: u32 = 106;
const HAS_WATCHERS_TAG: u32 = 107;
const READS_EXTENSIONS_TAG: u32 = 108;
const EXTENSIONS_TAG: u32 = 109;

impl<M> WithSender<M> {
    /// The field numbers of the flags that are set.
    fn flags(&self) -> impl Iterator<Item = u32> {
        [(HAS_WATCHERS_TAG, self.has_watchers), (READS_EXTENSIONS_TAG, self.reads_extensions)]
            .into_iter()
            .filter_map(|(tag, is_set)| is_set.then_some(tag))
    }
}

impl<M: Message> Message for WithSender<M> {
    fn encode_raw(&self, buffer: &mut impl BufMut) {
        self.message.encode_raw(buffer);
        self.process.encode_raw(buffer);
        if !self.machine.is_empty() {
            string::encode(MACHINE_TAG, &self.machine, buffer);
        }
        for tag in self.flags() {
            encoding::bool::encode(tag, &true, buffer);
        }
        encoding::message::encode_repeated(EXTENSIONS_TAG, &self.extensions, buffer);
    }

    fn merge_field(
        &mut self,
        tag: u32,
        wire_type: WireType,
        buffer: &mut impl Buf,
        context: DecodeContext,
    ) -> Result<(), DecodeError> {
        match tag {
            ..PROCESS_TAG_MIN => self.message.merge_field(tag, wire_type, buffer, context),
            MACHINE_TAG => string::merge(wire_type, &mut self.machine, buffer, context),
            HAS_WATCHERS_TAG => {
                encoding::bool::merge(wire_type, &mut self.has_watchers, buffer, context)
            }
            READS_EXTENSIONS_TAG => {
                encoding::bool::merge(wire_type, &mut self.reads_extensions, buffer, context)
            }
            EXTENSIONS_TAG => {
                encoding::message::merge_repeated(wire_type, &mut self.extensions, buffer, context)
            }
            _ => self.process.merge_field(tag, wire_type, buffer, context),
        }
    }

    fn encoded_len(&self) -> usize {
        let machine = if self.machine.is_empty() {
            0
        } else {
            string::encoded_len(MACHINE_TAG, &self.machine)
        };
        let flags: usize = self.flags().map(|tag| encoding::bool::encoded_len(tag, &true)).sum();
        let extensions = encoding::message::encoded_len_repeated(EXTENSIONS_TAG, &self.extensions);
        self.message.encoded_len() + self.process.encoded_len() + machine + flags + extensions
    }

    fn clear(&mut self) {
        self.message.clear();
        self.process.clear();
        self.machine.clear();
        self.has_watchers = false;
        self.reads_extensions = false;
        self.extensions.clear();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Both parts round-trip, and a decoder that only supports the message reads it as before.
    #[test]
    fn older_versions_skip_the_process() {
        let message = pb::PeerNotice { node_id: 3, incarnation: 7, ..pb::PeerNotice::default() };
        let process = pb::PeerProcess { process: 9, in_use_at: "a:1".into(), ..Default::default() };
        let received = WithSender {
            message: message.clone(),
            process,
            machine: "bank".into(),
            has_watchers: true,
            reads_extensions: true,
            extensions: vec![PeerExtension::default()],
        };
        let bytes = received.encode_to_vec();
        assert_eq!(WithSender::decode(bytes.as_slice()).unwrap(), received);
        assert_eq!(pb::PeerNotice::decode(bytes.as_slice()).unwrap(), message);
        let unsigned = WithSender { message: message.clone(), ..WithSender::default() };
        assert_eq!(WithSender::decode(message.encode_to_vec().as_slice()).unwrap(), unsigned);
    }
}
