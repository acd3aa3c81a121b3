//! Benchmarks puts, gets or watches on any etcd-compatible cluster, without TLS, and prints the
//! result as JSON.
//!
//! The run fails if a request fails, if a watch event is missed or duplicated, or if the term
//! changes. The tool can also measure a member's CPU time per request on a large store.

mod costs;
mod member;

use std::error::Error;
use std::pin::pin;
use std::process::ExitCode;
use std::time::Duration;

use bytes::{Buf as _, Bytes};
use clap::{Args, Parser, Subcommand};
use futures_util::future::try_join_all;
use futures_util::stream::{FuturesUnordered, StreamExt as _};
use hdrhistogram::Histogram;
use prost::Message;
use raft_api::etcd::watch_request::RequestUnion;
use raft_api::etcd::{
    DeleteRangeRequest, DeleteRangeResponse, PutRequest, PutResponse, StatusRequest,
    StatusResponse, WatchCreateRequest, WatchRequest, WatchResponse,
};
use raft_kv::prefix_end;
use raft_rpc::client::{Channel, Options};
use raft_rpc::{BidiStream, KeepAlive};
use serde_json::{Value, json};
use tokio::net::TcpStream;
use tokio::time::{Instant, sleep_until, timeout, timeout_at};
use tonic::codegen::http::uri::PathAndQuery;

/// The same allocator as `raft-client`. The client shares CPUs with the servers that it measures.
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

type Failure = Box<dyn Error>;

/// How long the watchers wait for missing events after the last put. The overall timeout is the
/// workload's duration plus three times this value.
const TIMEOUT: Duration = Duration::from_secs(30);

/// Maximum number of puts in flight. At this limit, further puts are sent late.
const PUTS_MAX: usize = 1_000;

const MESSAGE_BYTES_MAX: usize = 1 << 30;

/// Benchmarks a cluster through the etcd API.
#[derive(Debug, Parser)]
#[command(subcommand_precedence_over_arg = true)]
struct Arguments {
    /// The client addresses of all members, as HOST:PORT or http://HOST:PORT.
    #[arg(required = true, value_delimiter = ',')]
    endpoints: Vec<String>,
    /// The number of keys.
    #[arg(long, global = true, default_value_t = 1_000, value_parser = clap::value_parser!(u32).range(1..))]
    keys: u32,
    /// The workload's duration, such as 10 or 0.5.
    #[arg(long = "seconds", default_value = "10", value_parser = parse_seconds)]
    duration: Duration,
    /// The value size in bytes. Each value starts with its put's timestamp.
    #[arg(long, default_value_t = 256, value_parser = clap::value_parser!(u32).range(8..))]
    value_size: u32,
    #[command(subcommand)]
    load: Load,
}

#[derive(Clone, Copy, Debug, Subcommand)]
enum Load {
    /// Measures closed-loop put throughput, round-robin across all members like etcd's clients.
    /// `raft-client bench` sends its puts to the leader.
    Puts {
        /// The number of clients. They share one connection to each member.
        #[arg(long, default_value_t = 1, value_parser = clap::value_parser!(u32).range(1..))]
        clients: u32,
    },
    /// Measures put or linearizable get throughput on one member, and counts the errors.
    Member(member::MemberLoad),
    /// Sends puts to the leader at a fixed rate, and measures how long the events take to reach
    /// watchers on the followers.
    Watches(WatchLoad),
    /// Measures a single local member's CPU time per operation.
    Cost {
        /// The member's process ID.
        #[arg(long)]
        pid: i32,
        operation: costs::Operation,
    },
}

#[derive(Clone, Copy, Debug, Args)]
struct WatchLoad {
    /// The number of watchers. Each watches one key.
    #[arg(long, default_value_t = 10_000, value_parser = clap::value_parser!(u32).range(1..))]
    watchers: u32,
    /// The number of streams for the watchers. Each has its own connection.
    #[arg(long, default_value_t = 10, value_parser = clap::value_parser!(u32).range(1..))]
    streams: u32,
    /// Puts per second.
    #[arg(long, default_value_t = 5_000, value_parser = clap::value_parser!(u32).range(1..))]
    rate: u32,
}

/// State shared across a run.
struct Run {
    arguments: Arguments,
    /// The keys are new, so the version of a key counts its puts.
    prefix: String,
    origin: Instant,
}

/// A stream whose watchers have been created.
struct Reader {
    stream: BidiStream,
    /// The version of the last event, by watch ID.
    versions: Vec<i64>,
    /// Number of events that have yet to arrive.
    missing: u64,
    /// Put-to-event latency in microseconds.
    latency: Histogram<u64>,
}

fn parse_seconds(text: &str) -> Result<Duration, &'static str> {
    let number = text.parse::<f64>().ok().filter(|number| (0.001..=1e6).contains(number));
    number.map(Duration::from_secs_f64).ok_or("expected a number from 0.001 to 1000000")
}

async fn connect(endpoint: &str) -> Result<Channel, Failure> {
    let address = endpoint.trim_start_matches("http://");
    let socket =
        TcpStream::connect(address).await.map_err(|error| format!("{address}: {error}"))?;
    socket.set_nodelay(true)?;
    let options = Options {
        stream_window: 8 << 20,
        connection_window: 16 << 20,
        frame_bytes_max: 1 << 20,
        keepalive: KeepAlive { interval: TIMEOUT, patience: TIMEOUT },
    };
    Ok(Channel::open(socket, address.parse()?, options).await?)
}

async fn call<A: Message + Default>(
    channel: &Channel,
    path: &'static str,
    request: impl Message,
) -> Result<A, Failure> {
    let path = PathAndQuery::from_static(path);
    Ok(channel.unary(path, &request, MESSAGE_BYTES_MAX).await?)
}

/// The status of each member.
async fn statuses(endpoints: &[String]) -> Result<Vec<StatusResponse>, Failure> {
    let mut all = Vec::new();
    for endpoint in endpoints {
        let channel = connect(endpoint).await?;
        all.push(call(&channel, "/etcdserverpb.Maintenance/Status", StatusRequest {}).await?);
    }
    Ok(all)
}

fn histogram() -> Histogram<u64> {
    Histogram::new(3).expect("three digits are allowed")
}

fn percentiles(latency: &Histogram<u64>) -> Value {
    let at = |quantile| latency.value_at_quantile(quantile);
    json!({ "p50": at(0.5), "p99": at(0.99), "p999": at(0.999), "max": latency.max() })
}

fn per_second(count: u64, duration: Duration) -> u128 {
    u128::from(count) * 1_000_000 / duration.as_micros().max(1)
}

impl Run {
    fn key(&self, number: u64) -> Bytes {
        format!("{}{}", self.prefix, number % u64::from(self.arguments.keys)).into()
    }

    fn puts(&self, load: WatchLoad) -> u64 {
        (self.arguments.duration * load.rate).as_secs()
    }

    fn micros(&self) -> u64 {
        u64::try_from(self.origin.elapsed().as_micros()).expect("a run is short")
    }

    /// Opens a stream with its share of the watchers. The watchers of a key are in different
    /// streams.
    async fn open_reader(
        &self,
        load: WatchLoad,
        endpoint: &str,
        number: u32,
    ) -> Result<Reader, Failure> {
        let WatchLoad { watchers, streams, .. } = load;
        let keys = u64::from(self.arguments.keys);
        let path = "/etcdserverpb.Watch/Watch".parse()?;
        let mut stream = connect(endpoint).await?.open_stream(path, MESSAGE_BYTES_MAX).await?;
        let first = |number: u32| u64::from(watchers) * u64::from(number) / u64::from(streams);
        let mut versions = Vec::new();
        let mut missing = 0;
        for watcher in first(number)..first(number + 1) {
            let create = WatchCreateRequest { key: self.key(watcher), ..Default::default() };
            stream.put(&WatchRequest { request_union: Some(RequestUnion::CreateRequest(create)) });
            stream.flush().await.or(Err("the stream was closed"))?;
            let response = receive(&mut stream).await?;
            if !response.created || usize::try_from(response.watch_id) != Ok(versions.len()) {
                return Err(format!("unexpected response to a create request: {response:?}").into());
            }
            versions.push(0);
            missing += self.puts(load) / keys + u64::from(watcher % keys < self.puts(load) % keys);
        }
        Ok(Reader { stream, versions, missing, latency: histogram() })
    }

    /// Sends all puts. Returns their latencies in microseconds, and the total duration.
    async fn write(
        &self,
        load: WatchLoad,
        leader: &Channel,
    ) -> Result<(Histogram<u64>, Duration), Failure> {
        let mut in_flight = FuturesUnordered::new();
        let mut latency = histogram();
        let start = Instant::now();
        let mut next = 0;
        while next < self.puts(load) || !in_flight.is_empty() {
            let due = start + Duration::from_secs(next) / load.rate;
            let may_send = next < self.puts(load) && in_flight.len() < PUTS_MAX;
            if may_send && due <= Instant::now() {
                in_flight.push(self.put(leader, next));
                next += 1;
                continue;
            }
            tokio::select! {
                Some(micros) = in_flight.next() => latency.record(micros?)?,
                () = sleep_until(due), if may_send => (),
            }
        }
        Ok((latency, start.elapsed()))
    }

    async fn put(&self, leader: &Channel, number: u64) -> Result<u64, Failure> {
        let sent = self.micros();
        let mut value = vec![b'x'; self.arguments.value_size as usize];
        value[..8].copy_from_slice(&sent.to_be_bytes());
        let put = PutRequest { key: self.key(number), value: value.into(), ..Default::default() };
        call::<PutResponse>(leader, "/etcdserverpb.KV/Put", put).await?;
        Ok(self.micros() - sent)
    }

    /// Receives events until none is missing.
    async fn read(&self, reader: &mut Reader) -> Result<(), Failure> {
        while reader.missing > 0 {
            let response = receive(&mut reader.stream).await?;
            let at = usize::try_from(response.watch_id)?;
            let version = reader.versions.get_mut(at).ok_or("a response for an unknown watcher")?;
            for mut kv in response.events.into_iter().filter_map(|event| event.kv) {
                if kv.version != *version + 1 {
                    return Err(format!("version {} follows version {version}", kv.version).into());
                }
                *version = kv.version;
                reader.missing = reader.missing.saturating_sub(1);
                reader.latency.record(self.micros().saturating_sub(kv.value.try_get_u64()?))?;
            }
        }
        Ok(())
    }

    async fn measure(&self) -> Result<Value, Failure> {
        let endpoints = &self.arguments.endpoints;
        let before = statuses(endpoints).await?;
        let is_leader = |status: &StatusResponse| {
            status.header.is_some_and(|head| head.member_id == status.leader)
        };
        let at = before.iter().position(is_leader).ok_or("no endpoint is the leader")?;
        let mut result = match self.arguments.load {
            Load::Cost { pid, operation } => costs::measure(&endpoints[at], pid, operation).await?,
            Load::Puts { clients } => self.measure_puts(clients, endpoints).await?,
            Load::Member(load) => self.measure_member(load, &endpoints[at]).await?,
            Load::Watches(load) => self.measure_watches(load, &endpoints[at]).await?,
        };
        let term = |all: &[StatusResponse]| all.iter().map(|status| status.raft_term).max();
        if term(&before) != term(&statuses(endpoints).await?) {
            result["passed"] = false.into();
            result["term_changed"] = true.into();
        }
        let cleanup = DeleteRangeRequest {
            key: self.prefix.clone().into(),
            range_end: prefix_end(self.prefix.as_bytes()),
            prev_kv: false,
        };
        let leader = connect(&endpoints[at]).await?;
        call::<DeleteRangeResponse>(&leader, "/etcdserverpb.KV/DeleteRange", cleanup).await?;
        Ok(result)
    }

    async fn measure_puts(&self, clients: u32, endpoints: &[String]) -> Result<Value, Failure> {
        let channels = try_join_all(endpoints.iter().map(|endpoint| connect(endpoint))).await?;
        let mut puts =
            channels.iter().cycle().zip(0..).map(|(channel, number)| self.put(channel, number));
        let mut in_flight: FuturesUnordered<_> = puts.by_ref().take(clients as usize).collect();
        let mut latency = histogram();
        let start = Instant::now();
        while let Some(micros) = in_flight.next().await {
            latency.record(micros?)?;
            if start.elapsed() < self.arguments.duration {
                in_flight.extend(puts.next());
            }
        }
        Ok(json!({
            "passed": true, "puts": latency.len(),
            "puts_per_second": per_second(latency.len(), start.elapsed()),
            "put_latency_us": percentiles(&latency),
        }))
    }

    async fn measure_watches(&self, load: WatchLoad, leader: &str) -> Result<Value, Failure> {
        let endpoints = &self.arguments.endpoints;
        let followers =
            endpoints.iter().filter(|&endpoint| endpoint != leader || endpoints.len() == 1);
        let streams = followers.cycle().zip(0..load.streams);
        let mut readers =
            try_join_all(streams.map(|(follower, at)| self.open_reader(load, follower, at)))
                .await?;
        let leader = connect(leader).await?;
        let (put_latency, duration, stream_errors) =
            self.write_and_read(load, &leader, &mut readers).await?;
        let mut latency = histogram();
        let mut missing = 0;
        for reader in readers {
            latency.add(reader.latency)?;
            missing += reader.missing;
        }
        let errors: Vec<_> = stream_errors.iter().map(Failure::to_string).collect();
        Ok(json!({
            "passed": missing == 0 && errors.is_empty(), "puts": self.puts(load),
            "puts_per_second": per_second(self.puts(load), duration),
            "events": latency.len(), "missing_events": missing, "errors": errors,
            "put_latency_us": percentiles(&put_latency), "event_latency_us": percentiles(&latency),
        }))
    }

    /// Writes and reads concurrently. Returns the result of [`Run::write`], and any stream errors.
    async fn write_and_read(
        &self,
        load: WatchLoad,
        leader: &Channel,
        readers: &mut [Reader],
    ) -> Result<(Histogram<u64>, Duration, Vec<Failure>), Failure> {
        let mut errors = Vec::new();
        let mut streams: FuturesUnordered<_> =
            readers.iter_mut().map(|reader| self.read(reader)).collect();
        let mut writing = pin!(self.write(load, leader));
        let (latency, duration) = loop {
            tokio::select! {
                written = &mut writing => break written?,
                Some(end) = streams.next() => errors.extend(end.err()),
            }
        };
        let deadline = Instant::now() + TIMEOUT;
        while let Ok(Some(end)) = timeout_at(deadline, streams.next()).await {
            errors.extend(end.err());
        }
        Ok((latency, duration, errors))
    }
}

async fn receive(stream: &mut BidiStream) -> Result<WatchResponse, Failure> {
    let response = WatchResponse::decode(stream.message().await.ok_or("the stream was closed")??)?;
    if response.canceled {
        return Err(format!("a watcher was cancelled: {response:?}").into());
    }
    Ok(response)
}

#[tokio::main(flavor = "current_thread")]
#[expect(clippy::print_stdout, clippy::print_stderr, reason = "a command-line tool")]
async fn main() -> ExitCode {
    let prefix = format!("etcd-load/{:016x}/", rand::random::<u64>());
    let run = Run { arguments: Arguments::parse(), prefix, origin: Instant::now() };
    let limit = run.arguments.duration + 3 * TIMEOUT;
    match timeout(limit, run.measure()).await.unwrap_or_else(|elapsed| Err(elapsed.into())) {
        Ok(result) => {
            println!("{result}");
            ExitCode::from(u8::from(result["passed"] != true))
        }
        Err(error) => {
            eprintln!("error: {error}");
            ExitCode::FAILURE
        }
    }
}
