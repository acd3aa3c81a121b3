//! The gRPC services on the client and peer ports.
//!
//! A service converts a request, passes it to the event loop through the [`Handle`], and converts
//! the result. The services also decide:
//!
//! * who a client is and what it may do: [`admission`], [`rbac`] and [`owners`];
//! * when a connection closes because this node does not serve: [`dismissal`];
//! * whether to forward a request to the leader or retry it: [`forwarding`];
//! * which configuration results from an etcd membership change: [`members`];
//! * whether this node may bootstrap a cluster: [`lifecycle`].
//!
//! [`route_table`] lists the methods of the client port, and [`routes`] assembles the services for
//! each port. This module holds their shared context, and converts outcomes and errors into
//! responses.

mod admission;
pub(crate) mod backup;
pub(crate) mod calls;
pub(crate) mod clients;
pub(crate) mod cluster;
mod dismissal;
mod etcd;
pub(crate) mod forwarding;
pub(crate) mod health;
pub(crate) mod kv;
pub(crate) mod last_backup;
mod leader_channel;
pub(crate) mod lifecycle;
pub(crate) mod management;
pub(crate) mod members;
pub(crate) mod overload;
mod owners;
pub(crate) mod pages;
pub(crate) mod peer;
#[cfg(test)]
mod proto_tests;
mod rbac;
mod relay;
pub(crate) mod request_stream;
mod route_table;
pub(crate) mod routes;
mod session_pool;
pub(crate) mod set_aside;
mod survey;

use std::any::TypeId;
use std::path::PathBuf;
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use futures_util::StreamExt as _;
use raft_api::pb::{self, Reason};
use raft_config::ClusterSpec;
use raft_console::units::ByteSize;
use raft_core::{
    Incarnation, Index, MEMBERS_MAX, MembershipRefusal, NodeId, RoleName, TransferRefusal,
};
use raft_replica::{
    Consistency, KvStore, Outcome, Owner, Refused, RequestKind, SessionHeader, StateMachine,
};
use raft_rpc::RequestBudget;
use raft_rpc::server::OnClose;
use tokio::sync::mpsc;
use tokio::time::Instant;
use tonic::Status;

use self::backup::BackupSender;
pub(crate) use self::leader_channel::ForwardingLink;
use self::lifecycle::Lifecycle;
use crate::event_loop::{Counters, HealthQuery};
use crate::handle::{Handle, RequestError, RequestResult};
use crate::identity::ClusterIdentity;
use crate::latency::WriteLatency;
use crate::logging::throttle::LogThrottle;
use crate::memory::budget::MemoryBudget;
use crate::security::access::Access;
use crate::storage::writer::Space;
use crate::storage::{snapshots, writer};
use crate::transport::address_book::SharedAddressBook;
use crate::transport::security::{Remote, Security};

/// The data that all services share. It is cheap to clone.
#[derive(Clone, Debug)]
pub(crate) struct ServiceContext {
    pub(crate) handle: Handle,
    pub(crate) node: Arc<NodeInfo>,
}

/// Node properties that are fixed at startup.
#[derive(Debug)]
pub(crate) struct NodeInfo {
    pub(crate) id: NodeId,
    pub(crate) incarnation: Incarnation,
    pub(crate) priority: u32,
    pub(crate) identity: Arc<ClusterIdentity>,
    pub(crate) data_dir: PathBuf,
    pub(crate) config: ClusterSpec,
    pub(crate) started: Instant,
    pub(crate) stats: Arc<writer::Stats>,
    pub(crate) counters: Arc<Counters>,
    pub(crate) stages: Arc<WriteLatency>,
    pub(crate) budget: Arc<MemoryBudget>,
    pub(crate) requests: RequestBudget,
    pub(crate) snapshot_worker: Arc<snapshots::Worker>,
    pub(crate) closed_connections: LogThrottle<String>,
    pub(crate) address_book: Arc<SharedAddressBook>,
    pub(crate) services: Services,
    pub(crate) security: Security,
    pub(crate) backups: BackupSender,
    pub(crate) last_backup: last_backup::LastBackup,
    pub(crate) clients: clients::Clients,
    pub(crate) lifecycle: Arc<Lifecycle>,
    pub(crate) forwarding: ForwardingLink,
    pub(crate) set_aside: set_aside::SetAsideCounter,
    pub(crate) health_queries: mpsc::Sender<HealthQuery>,
}

impl NodeInfo {
    /// Logs why the node has closed a connection, once a minute for each reason.
    fn close_logger(self: &Arc<Self>, remote: &Remote) -> OnClose {
        let node = Arc::clone(self);
        let address = remote.address;
        Box::new(move |reason| {
            if node.closed_connections.allows(reason.to_string()) {
                let from = address.map(tracing::field::display);
                tracing::info!(node = %node.id, from, "closed a connection: {reason}");
            }
        })
    }
}

/// The services that a node offers to clients.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Services {
    /// The services that work with any state machine.
    General,
    /// The general services, plus the built-in store's typed methods and the etcd API.
    WithKv,
}

impl Services {
    /// Selects the services for this state machine.
    pub(crate) fn for_state_machine<S: StateMachine>() -> Self {
        if TypeId::of::<S>() == TypeId::of::<KvStore>() { Self::WithKv } else { Self::General }
    }
}

impl ServiceContext {
    /// Returns a node's client address as host:port, or an empty string if it is unknown.
    pub(crate) fn client_address(&self, id: Option<NodeId>) -> String {
        id.map_or_default(|id| self.node.address_book.client_address(id))
    }

    /// The minimum election timeout, which is assumed to cover at least three round trips between
    /// members.
    pub(crate) fn election_timeout(&self) -> Duration {
        self.node.config.raft.election_timeout.min()
    }

    /// Looks up the permissions of a connection's remote end.
    pub(crate) fn access_of(&self, remote: &Remote) -> Access {
        let has_keys = self.node.services == Services::WithKv;
        self.node.security.access_of(remote, &self.node.address_book, has_keys)
    }

    /// Waits until the remote end's permissions differ from `access`, or its certificate is no
    /// longer trusted.
    pub(crate) async fn access_changed(&self, remote: &Remote, access: &Access) {
        let mut files = pin!(self.node.security.changes());
        let mut members = self.node.address_book.watch();
        while self.access_of(remote) == *access && !self.node.security.is_stale(remote) {
            // `self` holds the senders of both channels, so neither channel closes.
            tokio::select! {
                _ = files.next() => (),
                _ = members.changed() => (),
            }
        }
    }

    /// The session owner for a connection's remote end.
    pub(crate) fn owner_of(&self, remote: &Remote) -> Owner {
        let Some(certificate) = &remote.certificate else { return Owner::ANONYMOUS };
        match self.node.security.cluster() {
            Some(cluster) => {
                owners::from_certificate(&certificate.names, cluster, &self.access_of(remote))
            }
            None => owners::from_client(certificate.common_name.as_deref()),
        }
    }

    /// Builds a success header for the state at `index`.
    pub(crate) fn header(&self, index: Index) -> pb::Header {
        let view = self.handle.view();
        pb::Header {
            success: true,
            refusal: pb::Refusal::None.into(),
            message: String::new(),
            leader_id: wire_id(view.leader),
            leader_addr: self.client_address(view.leader),
            term: view.term.0,
            index: index.0,
            node_id: self.node.id.0,
            members_as_of: view.members_as_of.0,
        }
    }

    /// Builds an error header.
    pub(crate) fn error_header(&self, error: RequestError) -> pb::Header {
        let (header, _reason) = self.error_header_with_reason(error);
        header
    }

    /// Converts the result of a write.
    pub(super) fn propose_response(
        &self,
        result: RequestResult,
    ) -> Result<pb::ProposeResponse, Status> {
        match result {
            Ok(Outcome::Applied { id, result, duplicate }) => {
                Ok(pb::ProposeResponse::done(self.header(id.index), result, duplicate))
            }
            Ok(other) => Err(unexpected_outcome(&other)),
            Err(error) => {
                let (header, reason) = self.error_header_with_reason(error);
                Ok(pb::ProposeResponse::refused(header, reason))
            }
        }
    }

    /// Converts the result of opening a session.
    pub(super) fn open_session_response(
        &self,
        result: RequestResult,
    ) -> Result<pb::OpenSessionResponse, Status> {
        let (header, session_id) = match result {
            Ok(Outcome::SessionOpened { id, session }) => (self.header(id.index), session),
            Ok(other) => return Err(unexpected_outcome(&other)),
            Err(error) => (self.error_header(error), 0),
        };
        Ok(pb::OpenSessionResponse { header: Some(header), session_id })
    }

    /// Converts the result of a read.
    pub(super) fn query_response(
        &self,
        result: RequestResult,
    ) -> Result<pb::QueryResponse, Status> {
        let (header, result) = match result {
            Ok(Outcome::Read { applied, result }) => (self.header(applied), result),
            Ok(other) => return Err(unexpected_outcome(&other)),
            Err(error) => (self.error_header(error), bytes::Bytes::new()),
        };
        Ok(pb::QueryResponse { header: Some(header), result })
    }

    /// Explains that a new member is not catching up because another process is at its address, if
    /// that is the case.
    fn mismatch_message(&self, cause: MembershipRefusal) -> Option<String> {
        let MembershipRefusal::Behind { id } = cause else { return None };
        let mismatch = self.node.identity.peer_mismatch(id)?;
        Some(format!(
            "{id} stays a learner, because the leader rejects the process at its address: {mismatch}"
        ))
    }

    /// The error message of a removed node, which lists the last known members.
    fn removed_message(&self) -> String {
        let others = self.node.address_book.other_members();
        let list: Vec<String> = others.iter().map(|(id, addr)| format!("{id} {addr}")).collect();
        let me = self.node.id;
        format!("{me} was removed from the cluster; last known members: {}", list.join(", "))
    }

    /// Explains why there was no space for a write. An exhausted quota reuses the disk-full code,
    /// because all client versions understand it.
    fn no_space_message(&self, reason: Reason) -> String {
        if reason != Reason::OverQuota {
            let node = &self.node;
            let has_space =
                node.stats.space() == Space::Enough && !node.snapshot_worker.needs_space();
            if has_space {
                return "too few followers have disk space: nothing was written".to_owned();
            }
            return format!("the disk of {} is full: nothing was written", node.id);
        }
        let quota = ByteSize(self.node.budget.quota());
        let origin = match self.node.budget.quota_disk_node() {
            0 => "`storage.quota`".to_owned(),
            id => format!("a sixth of the available disk space on n{id}"),
        };
        format!(
            "the write would exceed the quota of {quota} for all keys, values and their overhead ({origin}): nothing was written"
        )
    }

    /// Builds an error header and returns it with the [`Reason`].
    pub(crate) fn error_header_with_reason(&self, error: RequestError) -> (pb::Header, Reason) {
        let reason = match error {
            RequestError::Denied(reason, _) => reason,
            RequestError::Replica(Refused::DiskFull) if !self.node.budget.is_out_of_space() => {
                self.node.budget.raise_quota_alarm();
                Reason::OverQuota
            }
            _ => Reason::Other,
        };
        let (refusal, message, leader) = self.explain(error, reason);
        let header = pb::Header {
            success: false,
            refusal: refusal.into(),
            message,
            leader_id: wire_id(leader),
            leader_addr: self.client_address(leader),
            ..self.header(Index(0))
        };
        (header, reason)
    }

    /// Returns an error's wire code and message, and the node to redirect the client to.
    fn explain(
        &self,
        error: RequestError,
        reason: Reason,
    ) -> (pb::Refusal, String, Option<NodeId>) {
        let me = self.node.id;
        let view = self.handle.view();
        // Without this check, a non-leader could redirect the client to itself in a loop.
        let redirect = view.leader.filter(|&leader| leader != me || view.role == RoleName::Leader);
        match error {
            RequestError::Replica(Refused::NotLeader { leader }) => {
                let (refusal, message) = match leader {
                    Some(leader) => {
                        (pb::Refusal::NotLeader, format!("{me} is not the leader, {leader} is"))
                    }
                    None if view.is_removed() => (pb::Refusal::Removed, self.removed_message()),
                    None => (
                        pb::Refusal::NotLeader,
                        format!("{me} is not the leader, and no leader is known"),
                    ),
                };
                (refusal, message, leader)
            }
            RequestError::Replica(Refused::Overloaded) => {
                (pb::Refusal::Overloaded, "too many pending requests".to_owned(), redirect)
            }
            RequestError::Replica(Refused::DiskFull) => {
                (pb::Refusal::DiskFull, self.no_space_message(reason), redirect)
            }
            RequestError::Replica(Refused::OutcomeUnknown) => {
                let message = "the leader stepped down or stopped before the outcome was known";
                (pb::Refusal::OutcomeUnknown, message.to_owned(), redirect)
            }
            RequestError::Replica(Refused::SessionUnknown) => {
                let message =
                    "the session does not exist, has expired, or belongs to another client";
                (pb::Refusal::SessionUnknown, message.to_owned(), redirect)
            }
            RequestError::Replica(Refused::SessionStale) => {
                let message = "the result for this sequence number is no longer stored";
                (pb::Refusal::SessionStale, message.to_owned(), redirect)
            }
            RequestError::Replica(Refused::Transferring { to }) => {
                let message = format!("leadership is being transferred to {to}");
                (pb::Refusal::Transferring, message, Some(to))
            }
            RequestError::Replica(Refused::Membership(cause)) => {
                let (refusal, message) = membership_error(cause);
                (refusal, self.mismatch_message(cause).unwrap_or(message), redirect)
            }
            RequestError::Replica(Refused::Transfer(cause)) => {
                (pb::Refusal::Transfer, transfer_error_message(cause, None), redirect)
            }
            RequestError::Replica(Refused::Invalid(cause)) | RequestError::Denied(_, cause) => {
                (pb::Refusal::Invalid, cause, redirect)
            }
            RequestError::TooLarge { bytes, max } => {
                let message = format!("{bytes} bytes exceed the limit of {max}");
                (pb::Refusal::TooLarge, message, redirect)
            }
            RequestError::NoState => {
                let message =
                    format!("{me} has applied nothing since startup, and no leader is known");
                (pb::Refusal::NotLeader, message, None)
            }
            RequestError::Stopping => {
                let other = view.leader.filter(|&leader| leader != me);
                (pb::Refusal::Stopping, format!("{me} is shutting down"), other)
            }
        }
    }
}

fn membership_error(cause: MembershipRefusal) -> (pb::Refusal, String) {
    let (refusal, message) = match cause {
        MembershipRefusal::Senseless => (
            pb::Refusal::MembershipSenseless,
            "a configuration needs at least one voter, and each member exactly one role",
        ),
        MembershipRefusal::TooMany => {
            let message =
                format!("a cluster can have at most {MEMBERS_MAX} members, including learners");
            return (pb::Refusal::MembershipTooMany, message);
        }
        MembershipRefusal::TooEarly => (
            pb::Refusal::MembershipTooEarly,
            "the new leader has not yet committed an entry in its term",
        ),
        MembershipRefusal::InProgress => {
            (pb::Refusal::MembershipInProgress, "another membership change is in progress")
        }
        MembershipRefusal::Changed => {
            (pb::Refusal::MembershipChanged, "the membership has changed in the meantime")
        }
        MembershipRefusal::Unreachable => (
            pb::Refusal::MembershipUnreachable,
            "the leader cannot reach a quorum of the new voters, so the cluster would be unable \
             to accept writes; `force` skips this check",
        ),
        MembershipRefusal::Behind { id } => {
            let message =
                format!("{id} is not responding or not catching up, so it stays a learner");
            return (pb::Refusal::MembershipBehind, message);
        }
        MembershipRefusal::Disqualified { id } => {
            let message = format!(
                "the disk of {id} would lower the quota below the data, so it stays a learner"
            );
            return (pb::Refusal::MembershipDiskTooSmall, message);
        }
    };
    (refusal, message.to_owned())
}

/// Explains why a leadership transfer failed. `to` is the requested target.
pub(crate) fn transfer_error_message(cause: TransferRefusal, to: Option<NodeId>) -> String {
    let to = to.map_or_else(|| "the transfer target".to_owned(), |to| to.to_string());
    match cause {
        TransferRefusal::InProgress => "a leadership transfer is already in progress".to_owned(),
        TransferRefusal::NotAVoter => format!("{to} is not a voter"),
        TransferRefusal::Silent => format!("{to} has not responded recently"),
        TransferRefusal::Behind => format!("{to} is too far behind"),
        TransferRefusal::Slow => format!("the disk of {to} is stalled or full"),
        TransferRefusal::Nobody => "no other voter is up to date and responding".to_owned(),
        TransferRefusal::TimedOut => format!("{to} did not become leader in time"),
    }
}

/// Converts a node ID for a gRPC message, where 0 means none.
pub(crate) fn wire_id(id: Option<NodeId>) -> u64 {
    id.map_or(0, |id| id.0)
}

/// Converts the requested consistency. An unknown value from a newer version is treated as
/// linearizable.
pub(crate) fn consistency(wire: i32) -> Consistency {
    match pb::Consistency::try_from(wire) {
        Ok(pb::Consistency::Stale) => Consistency::Stale,
        Ok(pb::Consistency::Linearizable) | Err(_) => Consistency::Linearizable,
    }
}

/// The error for an outcome that does not match the request type.
pub(crate) fn unexpected_outcome(outcome: &Outcome) -> Status {
    tracing::error!(?outcome, "the result does not match the request");
    Status::internal("the result does not match the request")
}

/// Builds a command for the log after validating the session's sequence numbers.
pub(crate) fn command(
    command: bytes::Bytes,
    session: Option<pb::Session>,
) -> Result<RequestKind, RequestError> {
    let invalid = |cause: &str| Err(RequestError::Replica(Refused::Invalid(cause.to_owned())));
    let session = match session {
        None => None,
        Some(pb::Session { sequence: 0, .. }) => {
            return invalid("session sequence numbers start at 1");
        }
        Some(pb::Session { sequence, first_outstanding, .. }) if sequence < first_outstanding => {
            return invalid("the sequence number is smaller than first_outstanding");
        }
        Some(pb::Session { id, sequence, first_outstanding }) => {
            Some(SessionHeader { id, sequence, first_outstanding })
        }
    };
    Ok(RequestKind::Command { session, command })
}
