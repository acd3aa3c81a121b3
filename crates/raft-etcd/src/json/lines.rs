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
    unfinished: Option<JsonWriter>,
}

impl Lines {
    pub(super) fn new(kind: MessageType, messages: Messages) -> Self {
        Self { kind, messages, unfinished: None }
    }

    pub(super) fn is_inside_line(&self) -> bool {
        self.unfinished.is_some()
    }

    /// Returns the next chunk. It keeps its memory reserved until it is sent.
    pub(super) async fn next_chunk(&mut self) -> Result<Option<Bytes>, Status> {
        let is_started = self.is_inside_line();
        let mut writer = if let Some(writer) = self.unfinished.take() {
            writer
        } else if let Some(length) = self.messages.length().await? {
            JsonWriter::new("{\"result\":", self.kind, length)
        } else {
            return Ok(None);
        };
        let (part, reservation) = self.messages.part(writer.missing(), is_started).await?;
        let (chunk, writer) = convert(part.len(), move || {
            let mut text = writer.convert(part)?;
            if writer.is_done() {
                text.push_str("}\n");
            }
            Ok((reservation.hold(text.into()), writer))
        })
        .await?;
        if !writer.is_done() {
            self.unfinished = Some(writer);
        }
        Ok(Some(chunk))
    }
}
