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
const REQUEST_TIMEOUT: Duration = Duration::from_secs(5);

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
struct ClientStats {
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
        let clients = numbers.map(|number| self.run_client(&channel, load.request, number));
        let results = join_all(clients).await;
        let errors: u32 = results.iter().map(|stats| stats.errors).sum();
        Ok(json!({
            "passed": errors == 0,
            "per_second": results.iter().map(|stats| stats.per_second).sum::<f64>(),
            "errors": errors,
            "first_error": results.iter().find_map(|stats| stats.first_error.as_ref()),
        }))
    }

    /// Runs one closed-loop client.
    async fn run_client(&self, channel: &Channel, request: Request, number: u64) -> ClientStats {
        let start = Instant::now();
        let mut stats = ClientStats::default();
        let mut successes = 0_u32;
        while start.elapsed() < self.arguments.duration {
            let outcome = timeout(REQUEST_TIMEOUT, self.send(channel, request, number)).await;
            match outcome.unwrap_or_else(|elapsed| Err(elapsed.into())) {
                Ok(()) => successes += 1,
                Err(error) => {
                    stats.errors += 1;
                    stats.first_error.get_or_insert_with(|| error.to_string());
                }
            }
        }
        stats.per_second = f64::from(successes) / start.elapsed().as_secs_f64();
        stats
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
