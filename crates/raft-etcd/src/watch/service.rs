//! etcd's `Watch` service. It uses a custom response body, because tonic's would re-encode each
//! event for every watcher and retain a buffer as large as the largest response.

use std::future::{pending, poll_fn};
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, ready};

use bytes::Bytes;
use futures_util::future::BoxFuture;
use futures_util::stream::Fuse;
use futures_util::{FutureExt as _, StreamExt as _};
use http_body::{Body, Frame};
use prost::Message as _;
use raft_api::etcd::watch_request::RequestUnion;
use raft_api::etcd::{WatchRequest, WatchResponse, watch_server};
use raft_kv::KeyRange;
use raft_kv::auth::Rights;
use raft_kv::request::StoreError;
use raft_rpc::ResponseBudget;
use tokio::time::{Instant, sleep};
use tonic::codec::{BufferSettings, CompressionEncoding};
use tonic::codegen::Service;
use tonic::codegen::http::header::CONTENT_TYPE;
use tonic::codegen::http::{HeaderMap, Request, Response};
use tonic::metadata::GRPC_CONTENT_TYPE;
use tonic::server::NamedService;
use tonic::{Status, Streaming};
use tonic_prost::ProstCodec;

use super::{OpenStream, RETRY_DELAY, Watches};
use crate::auth::StreamPermissions;
use crate::caller::{Caller, DEFAULT_TIMEOUT};
use crate::errors::stream_memory_error;
use crate::{Backend, Freshness, NodeError, count_denial};

/// The initial size of a stream's request buffer.
const BUFFER_BYTES: usize = 256;

/// The size limit for a batch of requests. The stream waits for the store to catch up once per
/// batch, rather than once per request.
const BATCH_BYTES: usize = 8 << 10;

/// Serves client watch streams.
#[derive(Clone, Debug)]
pub(crate) struct WatchService(pub(crate) Watches);

/// The responses of a stream, and its status.
struct WatchBody {
    stream: Arc<OpenStream>,
    permissions: StreamPermissions,
    state: BodyState,
}

enum BodyState {
    /// The future forwards requests, and returns the error that closes the stream.
    Open(BoxFuture<'static, Status>),
    /// The stream closes after the partially sent response.
    Closing(Status),
    Closed,
}

impl NamedService for WatchService {
    const NAME: &'static str = watch_server::SERVICE_NAME;
}

impl Service<Request<tonic::body::Body>> for WatchService {
    type Response = Response<tonic::body::Body>;
    type Error = !;
    type Future = BoxFuture<'static, Result<Self::Response, !>>;

    fn poll_ready(&mut self, _context: &mut Context<'_>) -> Poll<Result<(), !>> {
        Poll::Ready(Ok(()))
    }

    fn call(&mut self, request: Request<tonic::body::Body>) -> Self::Future {
        let response = open_watch(self.0.clone(), request);
        Box::pin(response.map(|response| Ok(response.unwrap_or_else(Status::into_http))))
    }
}

async fn open_watch(
    watches: Watches,
    request: Request<tonic::body::Body>,
) -> Result<Response<tonic::body::Body>, Status> {
    let encoding = match request.headers().get("grpc-encoding").map(AsRef::<[u8]>::as_ref) {
        None | Some(b"identity") => None,
        Some(b"gzip") => Some(CompressionEncoding::Gzip),
        Some(_) => return Err(Status::unimplemented("the only supported compression is gzip")),
    };
    // The watchers enforce their own response limits. A reservation, even an empty one, keeps the
    // connection from closing the stream when the connection's budget is exhausted.
    let reservation =
        request.extensions().get::<ResponseBudget>().and_then(|budget| budget.try_take(0));
    let (head, body) = request.into_parts();
    let request = tonic::Request::from_http(Request::from_parts(head, ()));
    let caller = watches.0.backend.admit(&request).await?;
    if watches.0.backend.node().free_memory() == 0 {
        return Err(stream_memory_error());
    }
    let stream = Arc::new(watches.open()?);
    caller.client.connection.add_watch_stream(&stream);

    let buffer = BufferSettings::new(BUFFER_BYTES, BUFFER_BYTES);
    let decoder = ProstCodec::<WatchResponse, WatchRequest>::raw_decoder(buffer);
    let bytes_max = Some(Backend::SHORT_MESSAGE_BYTES_MAX);
    let requests = Streaming::new_request(decoder, body, encoding, bytes_max);
    let permissions = StreamPermissions::new(&watches.0.backend, &caller.client);
    let serving = Arc::clone(&stream).serve(caller, permissions.clone(), requests);
    let state = BodyState::Open(Box::pin(serving));
    let mut response =
        Response::new(tonic::body::Body::new(WatchBody { stream, permissions, state }));
    response.headers_mut().insert(CONTENT_TYPE, GRPC_CONTENT_TYPE);
    if let Some(reservation) = reservation {
        response.extensions_mut().insert(reservation);
    }
    Ok(response)
}

impl OpenStream {
    /// Forwards requests until the stream must close. It stays open after the last request.
    async fn serve(
        self: Arc<Self>,
        caller: Caller,
        permissions: StreamPermissions,
        requests: Streaming<WatchRequest>,
    ) -> Status {
        let reading = async {
            match self.read(&caller, &permissions, requests.fuse()).await {
                Ok(()) => pending().await,
                Err(status) => status,
            }
        };
        let is_allowed =
            |permissions: &Rights| self.watches.state().is_allowed(self.id, permissions);
        tokio::select! {
            biased;
            error = self.watches.0.backend.interrupted_with(&caller, permissions.clone(), is_allowed) => error.into(),
            status = reading => status,
        }
    }

    async fn read(
        &self,
        caller: &Caller,
        permissions: &StreamPermissions,
        mut requests: Fuse<Streaming<WatchRequest>>,
    ) -> Result<(), Status> {
        while let Some(batch) = next_batch(&mut requests).await? {
            self.watches.0.backend.tokens().prolong(caller.client.token.as_ref());
            // Boxing keeps an idle stream's footprint small.
            Box::pin(self.await_fresh_store()).await?;
            // Catch up before denying a request: the permission may have been granted so recently
            // that this node has not applied it yet.
            if batch.iter().any(|request| check_permission(permissions, request).is_err()) {
                let deadline = Instant::now() + DEFAULT_TIMEOUT;
                Box::pin(self.watches.0.backend.catch_up(deadline)).await.unwrap_or_default();
            }
            for request in batch {
                poll_fn(|context| self.poll_capacity(context)).await?;
                self.submit(permissions, request);
            }
        }
        Ok(())
    }

    fn submit(&self, permissions: &StreamPermissions, request: WatchRequest) {
        // Clients match on these exact strings.
        let reason = match check_permission(permissions, &request) {
            Ok(()) => {
                self.watches.update(|state| state.watchers.request(self.id, request));
                return;
            }
            Err(StoreError::NoCredentials) => {
                "rpc error: code = InvalidArgument desc = etcdserver: user name is empty"
            }
            Err(StoreError::InvalidToken) => {
                "rpc error: code = Unauthenticated desc = etcdserver: invalid auth token"
            }
            Err(_) => "rpc error: code = PermissionDenied desc = etcdserver: permission denied",
        };
        count_denial();
        self.watches.update(|state| state.watchers.refuse(self.id, reason));
    }

    /// Waits until the store has all writes that this node has acknowledged. Otherwise, a new
    /// watcher could receive the event for an earlier write, and a progress response could predate
    /// that write.
    ///
    /// Retries through any outage, because most errors make clients abandon all watchers on the
    /// stream.
    async fn await_fresh_store(&self) -> Result<(), NodeError> {
        loop {
            let deadline = Instant::now() + DEFAULT_TIMEOUT;
            match self.watches.0.backend.inspect(Freshness::Serializable, deadline, |_| ()).await {
                Err(error) if error.is_temporary() => sleep(RETRY_DELAY).await,
                result => return result,
            }
        }
    }

    /// Ready when the stream can accept a request.
    fn poll_capacity(&self, context: &Context<'_>) -> Poll<Result<(), Status>> {
        let mut state = self.watches.state();
        let is_throttled = !state.watchers.accepts_requests(self.id);
        if let Some(reader) = state.readers.get_mut(&self.id) {
            reader.is_throttled = is_throttled;
        }
        if is_throttled {
            state.register(self.id, context)?;
            return Poll::Pending;
        }
        Poll::Ready(Ok(()))
    }
}

/// Checks that the client may read a new watcher's range. Losing this permission later closes the
/// stream.
fn check_permission(
    permissions: &StreamPermissions,
    request: &WatchRequest,
) -> Result<(), StoreError> {
    let Some(RequestUnion::CreateRequest(create)) = &request.request_union else { return Ok(()) };
    permissions.check_read(KeyRange::new(&create.key, &create.range_end))
}

/// Waits for a request, and batches it with any others that have already arrived.
async fn next_batch(
    requests: &mut Fuse<Streaming<WatchRequest>>,
) -> Result<Option<Vec<WatchRequest>>, Status> {
    let mut batch = Vec::new();
    let mut bytes = 0;
    poll_fn(|context| {
        while bytes < BATCH_BYTES {
            match requests.poll_next_unpin(context)? {
                Poll::Ready(Some(request)) => {
                    bytes += size_of::<WatchRequest>() + request.encoded_len();
                    batch.push(request);
                }
                Poll::Pending if batch.is_empty() => return Poll::Pending,
                Poll::Ready(None) | Poll::Pending => break,
            }
        }
        Poll::Ready(Ok::<_, Status>(()))
    })
    .await?;
    Ok(if batch.is_empty() { None } else { Some(batch) })
}

impl Body for WatchBody {
    type Data = Bytes;
    type Error = Status;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, Status>>> {
        if let BodyState::Open(serving) = &mut self.state
            && let Poll::Ready(status) = serving.poll_unpin(context)
        {
            self.state = BodyState::Closing(status);
        }
        let status = match &self.state {
            BodyState::Closed => return Poll::Ready(None),
            BodyState::Closing(status) if !self.stream.is_mid_response() => status.clone(),
            BodyState::Open(_) | BodyState::Closing(_) => {
                match ready!(self.stream.poll_chunk(&self.permissions, context)) {
                    Ok(chunk) => return Poll::Ready(Some(Ok(Frame::data(chunk)))),
                    Err(status) => status,
                }
            }
        };
        self.state = BodyState::Closed;
        let mut trailers = HeaderMap::new();
        Poll::Ready(Some(status.add_header(&mut trailers).map(|()| Frame::trailers(trailers))))
    }
}
