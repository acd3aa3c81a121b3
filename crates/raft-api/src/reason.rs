//! Subcodes that disambiguate a [`Refusal`](crate::pb::Refusal) or a gRPC status code, and the
//! responses that carry them.

use bytes::Bytes;
use tonic::metadata::MetadataMap;
use tonic::{Response, Status};

use crate::pb::{Header, ProposeResponse, Reason};

const METADATA_KEY: &str = "raft-reason";

impl Reason {
    /// Extracts the reason from a failed call.
    pub fn of_status(status: &Status) -> Self {
        Self::from_metadata(status.metadata())
    }

    /// Returns the status with this reason.
    pub fn attach(self, mut status: Status) -> Status {
        self.insert_into(status.metadata_mut());
        status
    }

    fn insert_into(self, metadata: &mut MetadataMap) {
        metadata.insert(METADATA_KEY, i32::from(self).into());
    }

    fn from_metadata(metadata: &MetadataMap) -> Self {
        let text = metadata.get(METADATA_KEY).and_then(|value| value.to_str().ok());
        let number = text.and_then(|text| text.parse::<i32>().ok());
        number.and_then(|number| Self::try_from(number).ok()).unwrap_or_default()
    }
}

impl ProposeResponse {
    /// The response to a successful write.
    pub fn done(header: Header, result: Bytes, duplicate: bool) -> Self {
        Self {
            success: header.success,
            refusal: header.refusal,
            message: header.message,
            leader_id: header.leader_id,
            leader_addr: header.leader_addr,
            term: header.term,
            index: header.index,
            node_id: header.node_id,
            members_as_of: header.members_as_of,
            result,
            duplicate,
            reason: None,
        }
    }

    /// The response to a rejected write.
    pub fn refused(header: Header, reason: Reason) -> Self {
        Self { reason: Some(reason.into()), ..Self::done(header, Bytes::new(), false) }
    }

    /// Splits the response into the common header fields and the state machine's result.
    pub fn into_header_and_result(self) -> (Header, Bytes) {
        let header = Header {
            success: self.success,
            refusal: self.refusal,
            message: self.message,
            leader_id: self.leader_id,
            leader_addr: self.leader_addr,
            term: self.term,
            index: self.index,
            node_id: self.node_id,
            members_as_of: self.members_as_of,
        };
        (header, self.result)
    }

    /// Builds the response to a write with `raft-forward`, which has its reason in the metadata.
    pub fn into_forwarded(mut self) -> Response<Self> {
        let reason = self.reason.is_some().then(|| self.reason());
        self.reason = None;
        let mut response = Response::new(self);
        if let Some(reason) = reason {
            reason.insert_into(response.metadata_mut());
        }
        response
    }

    /// The inverse of [`Self::into_forwarded`].
    pub fn from_forwarded(response: Response<Self>) -> Self {
        let reason = Reason::from_metadata(response.metadata());
        let response = response.into_inner();
        Self { reason: (!response.success).then_some(reason.into()), ..response }
    }
}

#[cfg(test)]
mod tests {
    use prost::Message as _;

    use super::*;

    #[test]
    fn rejection_keeps_its_reason_and_its_encoding() {
        let sent = ProposeResponse::refused(Header::default(), Reason::Denied);
        assert_eq!(sent.encode_to_vec(), [0xa8, 0x06, 2]);
        assert_eq!(ProposeResponse::from_forwarded(sent.clone().into_forwarded()), sent);
    }

    #[test]
    fn only_the_metadata_gives_a_status_its_reason() {
        let mut status = Status::permission_denied("access denied");
        assert_eq!(Reason::of_status(&status), Reason::Other);
        assert_eq!(Reason::of_status(&Reason::Denied.attach(status.clone())), Reason::Denied);
        status.metadata_mut().insert(METADATA_KEY, 99.into());
        assert_eq!(Reason::of_status(&status), Reason::Other);
    }
}
