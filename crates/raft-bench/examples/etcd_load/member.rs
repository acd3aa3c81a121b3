//! Put or linearizable get throughput on one member. Requests are not retried.

use std::time::Duration;

use clap::{Args, ValueEnum};
use futures_util::future::{join_all, try_join_all};
use raft_api::etcd::{RangeRequest, RangeResponse};
use raft_rpc::client::Channel;
use serde_json::{Value, json};
use tokio::time::{Instant, timeout};

use crate::{Failure, Run, call, connect};

/// The request timeout, which matches `etcdctl`'s.
const DEADLINE: Duration = Duration::from_secs(5);

#[derive(Clone, Copy, Debug, Args)]
pub(crate) struct MemberLoad {
    /// The member that receives all requests.
    role: Role,
    request: Request,
    /// The number of clients. They share a connection, and each has its own key.
    #[arg(long, default_value_t = 1, value_parser = clap::value_parser!(u32).range(1..))]
    clients: u32,
}

#[derive(Clone, Copy, Debug, ValueEnum)]
enum Role {
    Leader,
    Follower,
}

#[derive(Clone, Copy, Debug, ValueEnum)]
enum Request {
    Put,
    Get,
}

/// One client's results.
#[derive(Debug, Default)]
struct Tally {
    /// Successful requests, divided by the time until the last request completed. This is exact
    /// even if the run lasts only a few round trips.
    per_second: f64,
    errors: u32,
    first_error: Option<String>,
}

impl Run {
    /// `leader` is one of the endpoints.
    pub(crate) async fn measure_member(
        &self,
        load: MemberLoad,
        leader: &str,
    ) -> Result<Value, Failure> {
        let follower = self.arguments.endpoints.iter().find(|endpoint| *endpoint != leader);
        let endpoint = match load.role {
            Role::Leader => leader,
            Role::Follower => follower.ok_or("no endpoint is a follower")?,
        };
        let channel = connect(endpoint).await?;
        let numbers = 0..u64::from(load.clients);
        try_join_all(numbers.clone().map(|number| self.put(&channel, number))).await?;
        let clients = numbers.map(|number| self.repeat(&channel, load.request, number));
        let tallies = join_all(clients).await;
        let errors: u32 = tallies.iter().map(|tally| tally.errors).sum();
        Ok(json!({
            "passed": errors == 0,
            "per_second": tallies.iter().map(|tally| tally.per_second).sum::<f64>(),
            "errors": errors,
            "first_error": tallies.iter().find_map(|tally| tally.first_error.as_ref()),
        }))
    }

    /// Runs one closed-loop client.
    async fn repeat(&self, channel: &Channel, request: Request, number: u64) -> Tally {
        let start = Instant::now();
        let mut tally = Tally::default();
        let mut successes = 0_u32;
        while start.elapsed() < self.arguments.duration {
            let outcome = timeout(DEADLINE, self.send(channel, request, number)).await;
            match outcome.unwrap_or_else(|elapsed| Err(elapsed.into())) {
                Ok(()) => successes += 1,
                Err(error) => {
                    tally.errors += 1;
                    tally.first_error.get_or_insert_with(|| error.to_string());
                }
            }
        }
        tally.per_second = f64::from(successes) / start.elapsed().as_secs_f64();
        tally
    }

    async fn send(&self, channel: &Channel, request: Request, number: u64) -> Result<(), Failure> {
        match request {
            Request::Put => self.put(channel, number).await.map(drop),
            Request::Get => self.get(channel, number).await,
        }
    }

    async fn get(&self, channel: &Channel, number: u64) -> Result<(), Failure> {
        let get = RangeRequest { key: self.key(number), ..RangeRequest::default() };
        let response: RangeResponse = call(channel, "/etcdserverpb.KV/Range", get).await?;
        if response.kvs.is_empty() {
            return Err("a get did not find its key".into());
        }
        Ok(())
    }
}
