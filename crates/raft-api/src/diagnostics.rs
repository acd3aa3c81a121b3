//! What a node knows about its own problems.
//!
//! The report travels in the metadata of a `Status` response. It is sent only on request, because
//! some gRPC clients accept little metadata.

use prost::Message as _;
use tonic::metadata::{MetadataMap, MetadataValue};

use crate::pb::{Diagnostics, LinkError, LinkState};

/// The metadata key. Its value is empty in a request.
const KEY: &str = "raft-diagnostics-bin";

/// The maximum length of an error, which may quote a remote process.
const ERROR_CHARS_MAX: usize = 400;

/// A report that is missing or cannot be decoded. The node may have any problem.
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

    /// Reads the report from a response.
    pub fn from_metadata(metadata: &MetadataMap) -> Result<Self, InvalidReport> {
        let value = metadata.get_bin(KEY).ok_or(InvalidReport)?;
        let bytes = value.to_bytes().or(Err(InvalidReport))?;
        Self::decode(bytes).or(Err(InvalidReport))
    }
}

#[cfg(test)]
mod tests {
    use tonic::codegen::http::HeaderMap;

    use super::*;

    #[test]
    fn a_missing_or_corrupt_report_is_an_error() {
        let mut metadata = MetadataMap::new();
        assert_eq!(Diagnostics::from_metadata(&metadata), Err(InvalidReport));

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
