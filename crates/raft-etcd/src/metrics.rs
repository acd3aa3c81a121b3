//! gRPC call counters and latency histograms, for the metrics that etcd's alerts use. Each call
//! costs a few atomic additions.

use std::pin::Pin;
use std::sync::atomic::{AtomicU64, Ordering};
use std::task::{Context, Poll, ready};
use std::time::Duration;

use bytes::Bytes;
use futures_util::future::BoxFuture;
use http_body::Frame;
use tonic::body::Body;
use tonic::codegen::Service;
use tonic::codegen::http::{HeaderMap, Request, Response};
use tonic::server::NamedService;
use tonic::{Code, Status};

use crate::Backend;
use crate::kv::KvMethod;
use crate::schema::SCHEMA;

/// gRPC status names in etcd's metrics, indexed by code.
const CODES: [&str; 17] = [
    "OK",
    "Canceled",
    "Unknown",
    "InvalidArgument",
    "DeadlineExceeded",
    "NotFound",
    "AlreadyExists",
    "PermissionDenied",
    "ResourceExhausted",
    "FailedPrecondition",
    "Aborted",
    "OutOfRange",
    "Unimplemented",
    "Internal",
    "Unavailable",
    "DataLoss",
    "Unauthenticated",
];

/// Histogram bucket upper bounds, in microseconds. The threshold of etcd's slow-request alert is
/// 150 ms.
const BUCKET_BOUNDS_MICROS: [u64; 12] = [
    1000, 5000, 10_000, 25_000, 50_000, 100_000, 150_000, 250_000, 500_000, 1_000_000, 2_500_000,
    10_000_000,
];

/// Call counts since startup.
#[derive(Debug)]
pub struct CallCounters {
    /// In schema order.
    methods: Vec<MethodCounters>,
    /// The indices of the `KV` methods.
    kv: [usize; KvMethod::ALL.len()],
    failed_writes: AtomicU64,
}

#[derive(Debug, Default)]
struct MethodCounters {
    /// Always 0 for `KV` methods, which are only counted on completion.
    started: AtomicU64,
    codes: [AtomicU64; CODES.len()],
    buckets: [AtomicU64; BUCKET_BOUNDS_MICROS.len() + 1],
    sum_micros: AtomicU64,
}

/// The call counts for one method.
#[derive(Debug)]
pub struct MethodCounts {
    /// The values of the labels `grpc_type`, `grpc_service` and `grpc_method`.
    pub labels: [&'static str; 3],
    /// The number of calls started. A `KV` call is counted on completion.
    pub started: u64,
    /// The number of calls for `OK`, and for each other code that has occurred.
    pub codes: Vec<(&'static str, u64)>,
    /// The latency histogram: each bucket's upper bound and count, and the total time. `KV` only,
    /// because other methods may block by design.
    pub times: Option<(Vec<(Duration, u64)>, Duration)>,
}

impl CallCounters {
    pub(crate) fn new() -> Self {
        let methods = SCHEMA.methods.iter().map(|_| MethodCounters::default()).collect();
        let kv = KvMethod::ALL.map(|method| {
            let index = SCHEMA
                .methods
                .iter()
                .position(|entry| KvMethod::from_path(&entry.path) == Some(method));
            index.expect("the schema includes the KV service")
        });
        Self { methods, kv, failed_writes: AtomicU64::new(0) }
    }

    pub(crate) fn count_kv(&self, method: KvMethod, code: Code, time: Duration) {
        let counters = &self.methods[self.kv[method as usize]];
        let micros = u64::try_from(time.as_micros()).unwrap_or(u64::MAX);
        add(&counters.codes[code as usize], 1);
        add(&counters.buckets[BUCKET_BOUNDS_MICROS.partition_point(|bound| *bound < micros)], 1);
        add(&counters.sum_micros, micros);
    }

    /// Counts a call that was rejected before it reached its service.
    pub(crate) fn count_rejected(&self, path: &str, code: Code) {
        if let Some(method) = KvMethod::from_path(path) {
            self.count_kv(method, code, Duration::ZERO);
        } else if let Some(index) = SCHEMA.position(path) {
            add(&self.methods[index].started, 1);
            add(&self.methods[index].codes[code as usize], 1);
        }
    }

    pub(crate) fn count_failed_write(&self) {
        add(&self.failed_writes, 1);
    }

    /// The number of valid writes that were rejected by the cluster or timed out.
    pub fn failed_writes(&self) -> u64 {
        read(&self.failed_writes)
    }

    /// Reads the counters of all methods.
    pub fn methods(&self) -> impl Iterator<Item = MethodCounts> {
        SCHEMA.methods.iter().zip(&self.methods).map(|(method, counters)| {
            let kind = match (method.streams_requests, method.streams_responses) {
                (false, false) => "unary",
                (false, true) => "server_stream",
                (true, false) => "client_stream",
                (true, true) => "bidi_stream",
            };
            let (service, name) = method.path[1..].split_once('/').unwrap_or_default();
            let codes = CODES.into_iter().zip(counters.codes.iter().map(read));
            let codes: Vec<_> = codes.filter(|&(code, count)| count > 0 || code == "OK").collect();
            let completed = codes.iter().map(|(_, count)| count).sum();
            let started = read(&counters.started).max(completed);
            let times = KvMethod::from_path(&method.path).map(|_| {
                let bounds = BUCKET_BOUNDS_MICROS.into_iter().map(Duration::from_micros);
                let buckets = bounds.chain([Duration::MAX]).zip(counters.buckets.iter().map(read));
                (buckets.collect(), Duration::from_micros(read(&counters.sum_micros)))
            });
            MethodCounts { labels: [kind, service, name], started, codes, times }
        })
    }
}

fn add(counter: &AtomicU64, count: u64) {
    counter.fetch_add(count, Ordering::Relaxed);
}

fn read(counter: &AtomicU64) -> u64 {
    counter.load(Ordering::Relaxed)
}

/// Middleware that counts a tonic service's calls.
#[derive(Clone, Debug)]
pub(crate) struct CountedService<S> {
    pub(crate) service: S,
    pub(crate) backend: Backend,
}

/// An in-flight call, counted on drop.
struct CountedCall {
    backend: Backend,
    method: Option<usize>,
    code: Code,
    body: Body,
}

impl<S: NamedService> NamedService for CountedService<S> {
    const NAME: &'static str = S::NAME;
}

impl<S> Service<Request<Body>> for CountedService<S>
where
    S: Service<Request<Body>, Response = Response<Body>, Error = !>,
    S::Future: Send + 'static,
{
    type Response = Response<Body>;
    type Error = !;
    type Future = BoxFuture<'static, Result<Response<Body>, !>>;

    fn poll_ready(&mut self, context: &mut Context<'_>) -> Poll<Result<(), !>> {
        self.service.poll_ready(context)
    }

    fn call(&mut self, request: Request<Body>) -> Self::Future {
        let backend = self.backend.clone();
        let method = SCHEMA.position(request.uri().path());
        if let Some(method) = method {
            add(&backend.counters().methods[method].started, 1);
        }
        let mut call = CountedCall { backend, method, code: Code::Cancelled, body: Body::empty() };
        let response = self.service.call(request);
        Box::pin(async move {
            let response = response.await?;
            call.record_status(response.headers());
            Ok(response.map(|body| {
                call.body = body;
                Body::new(call)
            }))
        })
    }
}

impl CountedCall {
    fn record_status(&mut self, headers: &HeaderMap) {
        if let Some(code) = raft_rpc::header(headers, "grpc-status") {
            self.code = Code::from_bytes(code.as_bytes());
        }
    }
}

impl http_body::Body for CountedCall {
    type Data = Bytes;
    type Error = Status;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, Status>>> {
        let frame = ready!(Pin::new(&mut self.body).poll_frame(context)?);
        if let Some(trailers) = frame.as_ref().and_then(Frame::trailers_ref) {
            self.record_status(trailers);
        }
        Poll::Ready(frame.map(Ok))
    }

    fn is_end_stream(&self) -> bool {
        self.body.is_end_stream()
    }
}

impl Drop for CountedCall {
    fn drop(&mut self) {
        if let Some(method) = self.method {
            add(&self.backend.counters().methods[method].codes[self.code as usize], 1);
        }
    }
}
