//! Determines which client owns a session.
//!
//! The name comes from the call's token, or else from the connection's certificate. Forwarded
//! requests carry the name, which the leader only accepts from a sender that may use all sessions.

use std::time::Duration;

use bytes::Bytes;
use raft_api::certificate_names::{client_and_cluster, of_any_node};
use raft_api::pb::{self, ForwardedRequest};
use raft_kv::auth::Identity;
use raft_replica::Owner;

use crate::handle::DELAY_MAX_DEFAULT;
use crate::security::access::Access;

/// The owner of the sessions that nodes open for themselves. Client names never start with a dot.
pub(super) const INTERNAL_OWNER: Owner = Owner::named(Bytes::from_static(b".nodes"));

/// The owner name prefix for token-authenticated users.
const USER_PREFIX: &[u8] = b".user.";

/// Builds a forwarded write, or a request to open a session if it has neither data nor a session.
pub(super) fn forwarded(
    client: &Owner,
    data: Bytes,
    session: Option<pb::Session>,
    delay_max: Duration,
) -> ForwardedRequest {
    let delay_max_ms = Some(delay_max.as_millis().try_into().unwrap_or(u32::MAX));
    ForwardedRequest { data, session, client: Some(client.name().clone()), delay_max_ms }
}

/// How long the leader may delay the write.
pub(super) fn delay_max(request: &ForwardedRequest) -> Duration {
    request.delay_max_ms.map_or(DELAY_MAX_DEFAULT, |ms| Duration::from_millis(ms.into()))
}

/// The owner of a request from `sender`.
pub(super) fn from_request(request: &ForwardedRequest, sender: &Owner) -> Owner {
    match &request.client {
        Some(name) if *sender == INTERNAL_OWNER => Owner::named(name.clone()),
        // Without TLS, other nodes are anonymous.
        Some(name) if *sender == Owner::ANONYMOUS && name.starts_with(USER_PREFIX) => {
            Owner::named(name.clone())
        }
        Some(_) | None => sender.clone(),
    }
}

/// The owner for a connection with these certificate names and permissions.
pub(crate) fn from_certificate(names: &[String], cluster: &str, access: &Access) -> Owner {
    if matches!(access, Access::Full) && names.contains(&of_any_node(cluster)) {
        return INTERNAL_OWNER;
    }
    let mut clients = names.iter().filter_map(|name| client_and_cluster(name));
    let client = clients.find(|(name, client_cluster)| {
        !name.is_empty() && client_cluster.eq_ignore_ascii_case(cluster)
    });
    from_client(client.map(|(name, _)| name))
}

/// The owner for a client whose certificate has this name, or none.
pub(crate) fn from_client(name: Option<&str>) -> Owner {
    let name = name.filter(|name| !name.starts_with('.'));
    name.map_or(UNKNOWN_OWNER, |name| Owner::named(name.to_owned().into()))
}

/// The client that the certificate of a connection with this owner names.
pub(super) fn name(owner: &Owner) -> Option<std::sync::Arc<str>> {
    let name = str::from_utf8(owner.name()).ok()?;
    (!name.is_empty() && !name.starts_with('.')).then(|| name.into())
}

/// The owner for a client with a token.
pub(super) fn from_token(identity: &Identity) -> Option<Owner> {
    match identity {
        // Only a user with a token has a `serial`. A user with a certificate has none.
        Identity::User { name, serial: Some(_) } => {
            Some(Owner::named([USER_PREFIX, name.as_bytes()].concat().into()))
        }
        Identity::Invalid => Some(UNKNOWN_OWNER),
        _ => None,
    }
}

/// The owner of a call that tonic serves.
pub(super) fn from_call<T>(request: &tonic::Request<T>) -> Owner {
    request.extensions().get().cloned().unwrap_or(UNKNOWN_OWNER)
}

/// An unidentified client. Unlike an anonymous client, it cannot use other clients' sessions.
const UNKNOWN_OWNER: Owner = Owner::named(Bytes::from_static(b".unknown"));

#[cfg(test)]
mod tests {
    use prost::Message as _;
    use raft_api::pb::Reason;

    use super::*;

    #[test]
    fn only_a_node_can_name_another_client() {
        let [admin, web] = ["admin", "web"].map(|name| Owner::named(name.into()));
        let received = |client: &Owner| {
            let bytes = forwarded(client, Bytes::new(), None, Duration::ZERO).encode_to_vec();
            ForwardedRequest::decode(&*bytes).unwrap()
        };
        assert_eq!(from_request(&received(&admin), &INTERNAL_OWNER), admin);
        assert_eq!(from_request(&received(&Owner::ANONYMOUS), &INTERNAL_OWNER), Owner::ANONYMOUS);
        for claimed in [&admin, &INTERNAL_OWNER, &Owner::ANONYMOUS] {
            assert_eq!(from_request(&received(claimed), &web), web);
        }
        assert_eq!(from_request(&ForwardedRequest::default(), &INTERNAL_OWNER), INTERNAL_OWNER);
    }

    #[test]
    fn only_a_sender_that_sets_delay_max_waits_longer_than_an_attempt() {
        let received = |bytes: Vec<u8>| delay_max(&ForwardedRequest::decode(&*bytes).unwrap());
        let minute = Duration::from_mins(1);
        assert_eq!(
            received(forwarded(&INTERNAL_OWNER, Bytes::new(), None, minute).encode_to_vec()),
            minute
        );
        let attempt = raft_sdk::Options::new(["n1:7101"]).attempt_timeout;
        assert!(received(pb::ProposeRequest::default().encode_to_vec()) < attempt);
    }

    #[test]
    fn a_certificate_never_makes_a_client_anonymous() {
        let owner_of = |name: &str, access| from_certificate(&[name.to_owned()], "prod", &access);
        assert_eq!(owner_of("web.prod.raft-client.internal", Access::Full).name(), "web");
        assert_eq!(owner_of("any.prod.raft-node.internal", Access::Full), INTERNAL_OWNER);
        assert_eq!(
            owner_of(
                "any.prod.raft-node.internal",
                Access::None(Reason::Certificate, "removed".into())
            ),
            UNKNOWN_OWNER
        );
        for name in ["web.test.raft-client.internal", ".prod.raft-client.internal", "localhost"] {
            assert_eq!(owner_of(name, Access::Full), UNKNOWN_OWNER, "{name}");
        }
    }
}
