//! Converts a stream's messages to newline-delimited JSON.

use bytes::Bytes;
use tonic::Status;

use super::convert;
use super::messages::Messages;
use super::response::JsonWriter;
use crate::schema::MessageType;

/// A stream's lines. Each line is a single HTTP chunk, because some clients parse chunk by chunk. A
/// line is only split if it does not fit in memory.
pub(super) struct Lines {
    kind: MessageType,
    messages: Messages,
    /// The partially sent line.
    partial_line: Option<JsonWriter>,
}

impl Lines {
    pub(super) fn new(kind: MessageType, messages: Messages) -> Self {
        Self { kind, messages, partial_line: None }
    }

    pub(super) fn is_mid_line(&self) -> bool {
        self.partial_line.is_some()
    }

    /// Returns the next chunk. It keeps its memory reserved until it is sent.
    pub(super) async fn next_chunk(&mut self) -> Result<Option<Bytes>, Status> {
        let is_started = self.is_mid_line();
        let mut writer = if let Some(writer) = self.partial_line.take() {
            writer
        } else if let Some(length) = self.messages.next_length().await? {
            JsonWriter::new("{\"result\":", self.kind, length)
        } else {
            return Ok(None);
        };
        let (bytes, reservation) = self.messages.read_chunk(writer.remaining(), is_started).await?;
        let (chunk, writer) = convert(bytes.len(), move || {
            let mut text = writer.convert(bytes)?;
            if writer.is_done() {
                text.push_str("}\n");
            }
            Ok((reservation.hold(text.into()), writer))
        })
        .await?;
        if !writer.is_done() {
            self.partial_line = Some(writer);
        }
        Ok(Some(chunk))
    }
}
