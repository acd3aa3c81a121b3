//! Subcodes that disambiguate a [`pb::Refusal`] or a gRPC status code. Internal to this workspace.
//!
//! Released messages cannot gain fields, so a node sends the subcode separately: as field 101 of a
//! `ProposeResponse` if it encodes the message itself, and as metadata otherwise.

use bytes::{Buf, BufMut, Bytes};
use prost::encoding::{DecodeContext, WireType, int32};
use prost::{DecodeError, Message};
use tonic::metadata::MetadataMap;
use tonic::{Code, Response, Status};

use crate::pb;
use crate::status_warnings::{DENIED, OVER_QUOTA, PEER_PORT};

const METADATA_KEY: &str = "raft-reason";
const FIELD: u32 = 101;

/// A subcode that refines a [`pb::Refusal`] or a gRPC status code. The numbers are part of the API.
///
/// `Refusal` is the primary error code in a response. `Reason` only distinguishes causes that share
/// a code, such as an exceeded quota and a full disk. The SDK's `membership::Refused` is the
/// client-side subset of `Refusal`: the membership errors that the SDK does not retry.
#[derive(Clone, Copy, Debug, PartialEq, Eq, prost::Enumeration)]
#[non_exhaustive]
pub enum Reason {
    /// The primary code is sufficient, or this version does not recognise the subcode.
    Other = 0,
    /// The write would exceed `storage.quota`.
    OverQuota = 1,
    /// Permission denied by the `access` section or by the user's roles.
    Denied = 2,
    /// A client called the peer port.
    PeerPort = 3,
    /// The certificate belongs neither to a client nor to a member of the cluster.
    Certificate = 4,
    /// The client has no token, an invalid token, or a wrong password.
    Credentials = 5,
}

impl Reason {
    /// Extracts the reason from a failed call.
    pub fn of_status(status: &Status) -> Self {
        let message = status.message();
        Self::from_metadata(status.metadata()).unwrap_or_else(|| match status.code() {
            Code::PermissionDenied if message.contains(DENIED) => Self::Denied,
            Code::PermissionDenied if message.contains(PEER_PORT) => Self::PeerPort,
            Code::PermissionDenied if message.contains("certificate") => Self::Certificate,
            Code::ResourceExhausted if message.contains(OVER_QUOTA) => Self::OverQuota,
            _ => Self::Other,
        })
    }

    /// Returns the status with this reason.
    pub fn attach(self, mut status: Status) -> Status {
        self.insert_into(status.metadata_mut());
        status
    }

    fn insert_into(self, metadata: &mut MetadataMap) {
        metadata.insert(METADATA_KEY, i32::from(self).into());
    }

    fn from_metadata(metadata: &MetadataMap) -> Option<Self> {
        let number = metadata.get(METADATA_KEY)?.to_str().ok().and_then(|text| text.parse().ok());
        Some(number.map_or(Self::Other, Self::from_number))
    }

    fn from_number(number: i32) -> Self {
        Self::try_from(number).unwrap_or(Self::Other)
    }
}

/// The response to a write, with the reason if it was rejected.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct ProposeAnswer {
    /// The fields that all versions understand.
    pub response: pb::ProposeResponse,
    /// `None` if the write succeeded, or if the node is too old to send a reason.
    reason: Option<Reason>,
}

impl ProposeAnswer {
    /// The response to a successful write.
    pub fn done(header: pb::Header, result: Bytes, duplicate: bool) -> Self {
        let response = pb::ProposeResponse {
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
        };
        Self { response, reason: None }
    }

    /// The response to a rejected write.
    pub fn refused(header: pb::Header, reason: Reason) -> Self {
        Self { reason: Some(reason), ..Self::done(header, Bytes::new(), false) }
    }

    /// The rejection reason. Falls back to matching the message if the node is too old to send one.
    pub fn reason(&self) -> Reason {
        let message = &self.response.message;
        self.reason.unwrap_or_else(|| match self.response.refusal() {
            pb::Refusal::Invalid if message.starts_with(DENIED) => Reason::Denied,
            pb::Refusal::DiskFull if message.contains(OVER_QUOTA) => Reason::OverQuota,
            _ => Reason::Other,
        })
    }

    /// Splits the response into the common header fields and the state machine's result.
    pub fn into_header_and_result(self) -> (pb::Header, Bytes) {
        let response = self.response;
        let header = pb::Header {
            success: response.success,
            refusal: response.refusal,
            message: response.message,
            leader_id: response.leader_id,
            leader_addr: response.leader_addr,
            term: response.term,
            index: response.index,
            node_id: response.node_id,
            members_as_of: response.members_as_of,
        };
        (header, response.result)
    }
}

impl From<Response<pb::ProposeResponse>> for ProposeAnswer {
    fn from(response: Response<pb::ProposeResponse>) -> Self {
        Self { reason: Reason::from_metadata(response.metadata()), response: response.into_inner() }
    }
}

impl From<ProposeAnswer> for Response<pb::ProposeResponse> {
    fn from(reply: ProposeAnswer) -> Self {
        let mut response = Self::new(reply.response);
        if let Some(reason) = reply.reason {
            reason.insert_into(response.metadata_mut());
        }
        response
    }
}

impl Message for ProposeAnswer {
    fn encode_raw(&self, buffer: &mut impl BufMut) {
        self.response.encode_raw(buffer);
        if let Some(reason) = self.reason {
            int32::encode(FIELD, &reason.into(), buffer);
        }
    }

    fn merge_field(
        &mut self,
        tag: u32,
        wire_type: WireType,
        buffer: &mut impl Buf,
        context: DecodeContext,
    ) -> Result<(), DecodeError> {
        if tag != FIELD {
            return self.response.merge_field(tag, wire_type, buffer, context);
        }
        let mut number = 0;
        int32::merge(wire_type, &mut number, buffer, context)?;
        self.reason = Some(Reason::from_number(number));
        Ok(())
    }

    fn encoded_len(&self) -> usize {
        let reason = self.reason.map_or(0, |reason| int32::encoded_len(FIELD, &reason.into()));
        self.response.encoded_len() + reason
    }

    fn clear(&mut self) {
        *self = Self::default();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn response_wording_counts_only_without_a_reason() {
        let refusal = pb::Refusal::Invalid.into();
        let message = format!("{DENIED} to the vault");
        let header = pb::Header { refusal, message, ..pb::Header::default() };
        let sent = ProposeAnswer::refused(header, Reason::Other);
        let bytes = sent.encode_to_vec();
        assert_eq!(ProposeAnswer::decode(&*bytes).unwrap().reason(), Reason::Other);
        assert_eq!(ProposeAnswer::from(Response::from(sent.clone())), sent);

        let old = pb::ProposeResponse::decode(&*bytes).unwrap();
        assert_eq!(old, sent.response);
        assert_eq!(ProposeAnswer::decode(&*old.encode_to_vec()).unwrap().reason(), Reason::Denied);
    }

    #[test]
    fn status_wording_counts_only_without_a_reason() {
        let mut status = Status::permission_denied(PEER_PORT);
        assert_eq!(Reason::of_status(&status), Reason::PeerPort);
        assert_eq!(Reason::of_status(&Reason::Denied.attach(status.clone())), Reason::Denied);
        status.metadata_mut().insert(METADATA_KEY, 99.into());
        assert_eq!(Reason::of_status(&status), Reason::Other);
    }
}
