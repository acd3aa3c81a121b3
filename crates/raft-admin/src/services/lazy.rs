//! A gRPC service that is built on its first request.

use std::sync::{Arc, LazyLock};
use std::task::{Context, Poll};

use tonic::server::NamedService;
use tower::util::Oneshot;
use tower::{Service, ServiceExt as _};

type Builder<S> = Box<dyn FnOnce() -> S + Send>;

/// Defers the cost of a rarely used service. All clones share one instance.
#[derive(Clone)]
pub(super) struct LazyService<S>(Arc<LazyLock<S, Builder<S>>>);

impl<S> LazyService<S> {
    pub(super) fn new(build: impl FnOnce() -> S + Send + 'static) -> Self {
        Self(Arc::new(LazyLock::new(Box::new(build))))
    }
}

impl<S: NamedService> NamedService for LazyService<S> {
    const NAME: &'static str = S::NAME;
}

impl<S: Service<R> + Clone, R> Service<R> for LazyService<S> {
    type Response = S::Response;
    type Error = S::Error;
    type Future = Oneshot<S, R>;

    fn poll_ready(&mut self, _: &mut Context<'_>) -> Poll<Result<(), Self::Error>> {
        Poll::Ready(Ok(()))
    }

    fn call(&mut self, request: R) -> Self::Future {
        S::clone(&self.0).oneshot(request)
    }
}
