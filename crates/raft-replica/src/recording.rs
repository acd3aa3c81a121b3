//! The sink for record and replay.

use std::fmt;
use std::sync::Arc;

use raft_core::record::Sink;

/// Receives the recording of a replica's node; see [`raft_core::record`].
///
/// It is called on the replica's thread at every step, so it should only buffer the bytes and leave
/// the writing to another thread.
#[derive(Clone)]
pub struct RecordSink(Arc<dyn Sink + Send + Sync>);

impl RecordSink {
    /// Sends the recording to `sink`.
    pub fn new(sink: impl Sink + Send + Sync + 'static) -> Self {
        Self(Arc::new(sink))
    }
}

impl Sink for RecordSink {
    fn write(&self, bytes: &[u8]) {
        self.0.write(bytes);
    }
}

impl fmt::Debug for RecordSink {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("RecordSink")
    }
}
