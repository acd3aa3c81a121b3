//! A typed client for a state machine with serde types.

use std::fmt;
use std::marker::PhantomData;

use bytes::Bytes;
use raft_typed::{Typed, message};

use crate::kv::{undecodable_response, undecodable_result};
use crate::{Call, Client, ClientError, ReadCall};

/// The client of the state machine `T`. Clones share their connections.
///
/// ```no_run
/// # use raft_sdk::{ClientError, Typed};
/// # async fn example<Counter: Typed<Command = u64, Query = ()>>() -> Result<(), ClientError> {
/// let counter = raft_sdk::connect(["127.0.0.1:7101"]).await?.typed::<Counter>();
/// let reply = counter.propose(5).await?;
/// let cached = counter.query(()).stale().await?;
/// # Ok(())
/// # }
/// ```
pub struct TypedClient<T>(Client, PhantomData<fn() -> T>);

impl Client {
    /// The client of the state machine `T`, which the cluster must run.
    pub fn typed<T: Typed>(&self) -> TypedClient<T> {
        TypedClient(self.clone(), PhantomData)
    }
}

impl<T: Typed> TypedClient<T> {
    /// The underlying client, which also provides cluster management.
    pub fn client(&self) -> &Client {
        &self.0
    }

    /// Proposes a command with exactly-once semantics, and returns the reply from [`Typed::apply`].
    /// [`ClientError::Unknown`] is the only error after which it may have been applied.
    #[expect(clippy::needless_pass_by_value, reason = "callers build a command for each call")]
    pub fn propose(&self, command: T::Command) -> Call<'static, T::Reply, ClientError> {
        let command = into_payload("command", message::encode(&command));
        Call::new(&self.0, |client| async move {
            let result = client.propose(command?).await?.result;
            if result == message::UNENCODABLE_REPLY {
                return Err(undecodable_result(&result.escape_ascii()));
            }
            message::decode(&result).map_err(|detail| undecodable_result(&detail))
        })
    }

    /// Returns the result of [`Typed::query`].
    #[expect(clippy::needless_pass_by_value, reason = "callers build a query for each call")]
    pub fn query(&self, query: T::Query) -> ReadCall<'static, T::Answer, ClientError> {
        let query = into_payload("query", message::encode(&query));
        ReadCall::new(&self.0, |client, consistency| async move {
            let response = client.query(query?, consistency).await?.value;
            message::decode(&response).map_err(|detail| undecodable_response(&detail))
        })
    }
}

fn into_payload(kind: &str, json: Result<Vec<u8>, String>) -> Result<Bytes, ClientError> {
    let failed = |detail| ClientError::out_of_bounds(format!("cannot encode the {kind}: {detail}"));
    json.map(Bytes::from).map_err(failed)
}

impl<T> Clone for TypedClient<T> {
    fn clone(&self) -> Self {
        Self(self.0.clone(), PhantomData)
    }
}

impl<T> fmt::Debug for TypedClient<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("TypedClient").field(&self.0).finish()
    }
}
