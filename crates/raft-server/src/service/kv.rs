//! `raft.v1.Kv`: typed methods for the built-in key-value store, served by every node.

use std::fmt::Debug;
use std::sync::Arc;

use prost::Message;
use raft_api::pb;
use raft_api::pb::kv_server::Kv;
use raft_core::Index;
use raft_etcd::{WriteDeadline, until_of};
use raft_kv::{Answer, Command, Query, Reply};
use raft_replica::Owner;
use raft_rpc::{Reservation, ResponseBudget};
use tonic::{Request, Response, Status};

use super::forwarding::Forwarder;
use super::rbac::Payload;
use super::{consistency, owners};

/// `raft.v1.Kv`. A failed request returns an error status, never a response that could be mistaken
/// for a result from the store.
#[derive(Debug)]
pub(crate) struct KvService(pub(crate) Arc<Forwarder>);

/// The context of a call.
struct KvCall {
    caller: raft_etcd::Client,
    client: Owner,
    deadline: WriteDeadline,
}

#[tonic::async_trait]
impl Kv for KvService {
    async fn open_session(
        &self,
        request: Request<pb::OpenSessionRequest>,
    ) -> Result<Response<pb::OpenSessionResponse>, Status> {
        let deadline = until_of(&request);
        let opened = self.0.open_session(owners::from_call(&request), deadline).await;
        let (index, session_id) = opened.map_err(|failure| failure.into_status(deadline))?;
        Ok(Response::new(pb::OpenSessionResponse { header: Some(self.header(index)), session_id }))
    }

    async fn put(
        &self,
        request: Request<pb::PutRequest>,
    ) -> Result<Response<pb::PutResponse>, Status> {
        let call = self.call(&request);
        let pb::PutRequest { key, value, session } = request.into_inner();
        let (header, reply) = self.write(&Command::Put { key, value }, session, call).await?;
        let Reply::Put { replaced } = reply else { return Err(reply_mismatch(&reply)) };
        Ok(Response::new(pb::PutResponse { header: Some(header), replaced }))
    }

    async fn get(
        &self,
        request: Request<pb::GetRequest>,
    ) -> Result<Response<pb::GetResponse>, Status> {
        let call = self.call(&request);
        let budget = response_budget_of(&request);
        let pb::GetRequest { key, consistency } = request.into_inner();
        let query = Query::Get { key };
        let (header, answer, reservation) = self.read(&query, consistency, call, budget).await?;
        let Answer::Value(value) = answer else { return Err(reply_mismatch(&answer)) };
        let message = pb::GetResponse { header: Some(header), value };
        Ok(response(fit_message_limit(message, |message| &mut message.header), reservation))
    }

    async fn delete(
        &self,
        request: Request<pb::DeleteRequest>,
    ) -> Result<Response<pb::DeleteResponse>, Status> {
        let call = self.call(&request);
        let pb::DeleteRequest { key, session } = request.into_inner();
        let (header, reply) = self.write(&Command::Delete { key }, session, call).await?;
        let Reply::Deleted { existed } = reply else { return Err(reply_mismatch(&reply)) };
        Ok(Response::new(pb::DeleteResponse { header: Some(header), existed }))
    }

    async fn cas(
        &self,
        request: Request<pb::CasRequest>,
    ) -> Result<Response<pb::CasResponse>, Status> {
        let call = self.call(&request);
        let budget = response_budget_of(&request);
        let deadline = call.deadline.response;
        let pb::CasRequest { key, expected, value, session } = request.into_inner();
        let command = Command::Cas { key, expected, value };
        let (header, reply) = self.write(&command, session, call).await?;
        let Reply::Cas { swapped, actual } = reply else { return Err(reply_mismatch(&reply)) };
        let reservation = match (&actual, budget) {
            // The swap failed, so it is correct to report that the write had no effect.
            (Some(actual), Some(budget)) => {
                let reservation = budget.try_take(actual.len());
                Some(
                    reservation
                        .ok_or_else(|| self.0.slow_consumer_error().into_status(deadline))?,
                )
            }
            _ => None,
        };
        let message = pb::CasResponse { header: Some(header), swapped, actual };
        Ok(response(fit_message_limit(message, |message| &mut message.header), reservation))
    }

    async fn range(
        &self,
        request: Request<pb::RangeRequest>,
    ) -> Result<Response<pb::RangeResponse>, Status> {
        let call = self.call(&request);
        let budget = response_budget_of(&request);
        let pb::RangeRequest { start, end, limit, consistency } = request.into_inner();
        let query = Query::Range { start, end, limit };
        let (header, answer, reservation) = self.read(&query, consistency, call, budget).await?;
        let Answer::Pairs { pairs, more } = answer else { return Err(reply_mismatch(&answer)) };
        let pairs = pairs.into_iter().map(|(key, value)| pb::KeyValue { key, value }).collect();
        Ok(response(pb::RangeResponse { header: Some(header), pairs, more }, reservation))
    }
}

impl KvService {
    fn call<T>(&self, request: &Request<T>) -> KvCall {
        KvCall {
            caller: raft_etcd::Client::of(request),
            client: owners::from_call(request),
            deadline: WriteDeadline::from_request(request, self.0.context.election_timeout()),
        }
    }

    async fn write(
        &self,
        change: &Command,
        session: Option<pb::Session>,
        KvCall { caller, client, deadline }: KvCall,
    ) -> Result<(pb::Header, Reply), Status> {
        let write = |command| self.0.write(command, session, client, deadline);
        let written =
            self.0.context.run_as(&caller, Payload::Command(change.encode()), write).await?;
        let written = written.map_err(|failure| failure.into_status(deadline.send))?;
        match Reply::decode(&written.result).map_err(|error| decode_error(&error))? {
            Reply::Invalid(reason) => {
                Err(self.0.invalid_request_error(&reason).into_status(deadline.response))
            }
            reply => Ok((self.header(written.index), reply)),
        }
    }

    async fn read(
        &self,
        query: &Query,
        wire: i32,
        KvCall { caller, deadline, .. }: KvCall,
        budget: Option<ResponseBudget>,
    ) -> Result<(pb::Header, Answer, Option<Reservation>), Status> {
        let deadline = deadline.response;
        let read = |query| self.0.read(query, consistency(wire), deadline, budget);
        let read = self.0.context.run_as(&caller, Payload::Query(query.encode()), read).await?;
        let (read, reservation) = read.map_err(|failure| failure.into_status(deadline))?;
        let answer = Answer::decode(&read.result).map_err(|error| decode_error(&error))?;
        Ok((self.header(read.index), answer, reservation))
    }

    fn header(&self, index: Index) -> pb::Header {
        self.0.context.header(index)
    }
}

/// The response budget of the call's connection.
fn response_budget_of<T>(request: &Request<T>) -> Option<ResponseBudget> {
    request.extensions().get().cloned()
}

/// Trims the header if that makes the response fit gRPC's default message size limit. Clients with
/// that limit can then read any value that the default `command_max` allows.
fn fit_message_limit<M>(message: M, header: impl Fn(&mut M) -> &mut Option<pb::Header>) -> M
where
    M: Message + Clone,
{
    const BYTES_MAX: usize = 4 << 20;
    if message.encoded_len() <= BYTES_MAX {
        return message;
    }
    let mut trimmed = message.clone();
    *header(&mut trimmed) = Some(pb::Header { success: true, ..pb::Header::default() });
    if trimmed.encoded_len() <= BYTES_MAX { trimmed } else { message }
}

/// Creates a response that keeps its memory reserved until it is sent.
fn response<T>(message: T, reservation: Option<Reservation>) -> Response<T> {
    let mut response = Response::new(message);
    if let Some(reservation) = reservation {
        response.extensions_mut().insert(reservation);
    }
    response
}

fn decode_error(error: &impl ToString) -> Status {
    Status::internal(error.to_string())
}

/// The error for a sequence number that is reused with a different command type. The session
/// returns the cached reply to the first command.
fn reply_mismatch(reply: &impl Debug) -> Status {
    Status::failed_precondition(format!(
        "the sequence number belongs to another command, whose reply was {reply:?}"
    ))
}
