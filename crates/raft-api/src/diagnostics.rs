//! What a node knows about its own problems. Internal.
//!
//! The report travels in the metadata of a `Status` response, because a new field or method would
//! break code that uses the generated types. It is sent only on request, because some gRPC clients
//! accept little metadata.

use prost::Message as _;
use tonic::metadata::{MetadataMap, MetadataValue};

/// The metadata key. Its value is empty in a request.
const KEY: &str = "raft-diagnostics-bin";

/// The maximum length of an error, which may quote a remote process.
const ERROR_CHARS_MAX: usize = 400;

/// A node's report.
#[derive(Clone, PartialEq, Eq, prost::Message)]
pub struct Diagnostics {
    /// The failed links to other members.
    #[prost(message, repeated, tag = "1")]
    pub links: Vec<LinkError>,
    /// Whether a WAL or snapshot write has stalled.
    #[prost(bool, tag = "2")]
    pub is_disk_stalled: bool,
    /// Whether the node was added to the cluster, and its log does not reach that change yet.
    #[prost(bool, tag = "3")]
    pub is_joining: bool,
    /// The number of corrupt files that the node has found since it started.
    #[prost(uint64, tag = "4")]
    pub storage_repairs: u64,
    /// Whether the node has yet to replace a corrupt file.
    #[prost(bool, tag = "5")]
    pub is_repairing: bool,
}

/// The last error on an outbound link.
#[derive(Clone, PartialEq, Eq, prost::Message)]
pub struct LinkError {
    /// The dialled node.
    #[prost(uint64, tag = "1")]
    pub peer: u64,
    /// What has failed.
    #[prost(enumeration = "LinkState", tag = "2")]
    pub state: i32,
    /// The dialled address.
    #[prost(string, tag = "3")]
    pub address: String,
    /// A human-readable cause.
    #[prost(string, tag = "4")]
    pub error: String,
}

/// What has failed on a link.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, prost::Enumeration)]
#[repr(i32)]
pub enum LinkState {
    /// The Raft stream cannot be opened.
    Down = 0,
    /// The Raft stream can be opened, but keeps breaking.
    Interrupted = 1,
    /// The connection for forwarding writes to the leader cannot be opened, or keeps breaking.
    NotForwarding = 2,
}

/// A report that cannot be decoded. The node may have any problem.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("invalid diagnostics report")]
pub struct InvalidReport;

impl LinkError {
    /// Truncates `error`, and strips its control characters.
    pub fn new(peer: u64, state: LinkState, address: &str, error: &str) -> Self {
        let printable = error.chars().filter(|character| !character.is_control());
        let error = printable.take(ERROR_CHARS_MAX).collect();
        Self { peer, state: state.into(), address: address.to_owned(), error }
    }
}

impl Diagnostics {
    /// Asks for the report in a request's metadata.
    pub fn request(metadata: &mut MetadataMap) {
        Self::default().attach(metadata);
    }

    /// Whether a request asks for the report.
    pub fn is_requested(metadata: &MetadataMap) -> bool {
        metadata.get_bin(KEY).is_some()
    }

    /// Adds the report to a response's metadata.
    pub fn attach(&self, metadata: &mut MetadataMap) {
        metadata.insert_bin(KEY, MetadataValue::from_bytes(&self.encode_to_vec()));
    }

    /// Reads the report from a response. It is empty for older versions, which send none.
    pub fn from_metadata(metadata: &MetadataMap) -> Result<Self, InvalidReport> {
        let Some(value) = metadata.get_bin(KEY) else { return Ok(Self::default()) };
        let bytes = value.to_bytes().or(Err(InvalidReport))?;
        Self::decode(bytes).or(Err(InvalidReport))
    }
}

#[cfg(test)]
mod tests {
    use tonic::codegen::http::HeaderMap;

    use super::*;

    #[test]
    fn only_a_missing_report_is_empty() {
        let mut metadata = MetadataMap::new();
        assert_eq!(Diagnostics::from_metadata(&metadata), Ok(Diagnostics::default()));

        let report = Diagnostics { is_disk_stalled: true, ..Diagnostics::default() };
        report.attach(&mut metadata);
        assert_eq!(Diagnostics::from_metadata(&metadata).as_ref(), Ok(&report));

        metadata.insert_bin(KEY, MetadataValue::from_bytes(&report.encode_to_vec()[..1]));
        assert_eq!(Diagnostics::from_metadata(&metadata), Err(InvalidReport));

        let mut headers = HeaderMap::new();
        headers.insert(KEY, "not base64".parse().unwrap());
        let metadata = MetadataMap::from_headers(headers);
        assert_eq!(Diagnostics::from_metadata(&metadata), Err(InvalidReport));
    }
}
