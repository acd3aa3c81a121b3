//! A request stream for a tonic service. The connection keeps buffering it while the service, which
//! may run in another task, applies backpressure. See [`Incoming::poll_buffer`].

use std::pin::Pin;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, Weak};
use std::task::{Context, Poll, Waker};

use bytes::Bytes;
use http_body::{Body, Frame};

use crate::body::Incoming;

/// The service's end.
pub(super) struct SharedBody(Arc<Mutex<Shared>>);

/// The connection's end. This future buffers the body, and never completes.
pub(super) struct Buffering(Weak<Mutex<Shared>>);

struct Shared {
    body: Incoming,
    /// h2 wakes only one task, so the service must not poll the stream while this is true.
    is_buffering: bool,
    reader: Option<Waker>,
}

pub(super) fn share(body: Incoming) -> (SharedBody, Buffering) {
    let shared = Arc::new(Mutex::new(Shared { body, is_buffering: true, reader: None }));
    let buffering = Buffering(Arc::downgrade(&shared));
    (SharedBody(shared), buffering)
}

impl Body for SharedBody {
    type Data = Bytes;
    type Error = h2::Error;

    fn poll_frame(
        self: Pin<&mut Self>,
        context: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, h2::Error>>> {
        let mut shared = lock(&self.0);
        if shared.must_wait() {
            shared.reader = Some(context.waker().clone());
            return Poll::Pending;
        }
        Pin::new(&mut shared.body).poll_frame(context)
    }
}

impl Buffering {
    fn update(&self, is_buffering: impl FnOnce(&mut Incoming) -> bool) {
        let Some(shared) = self.0.upgrade() else { return };
        let mut shared = lock(&shared);
        shared.is_buffering = shared.is_buffering && is_buffering(&mut shared.body);
        if !shared.must_wait()
            && let Some(reader) = shared.reader.take()
        {
            reader.wake();
        }
    }
}

impl Future for Buffering {
    type Output = ();

    fn poll(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<()> {
        self.update(|body| body.poll_buffer(context).is_pending());
        Poll::Pending
    }
}

impl Drop for Buffering {
    fn drop(&mut self) {
        self.update(|_| false);
    }
}

impl Shared {
    fn must_wait(&self) -> bool {
        self.is_buffering && !self.body.has_buffered_data()
    }
}

fn lock(shared: &Mutex<Shared>) -> MutexGuard<'_, Shared> {
    shared.lock().unwrap_or_else(PoisonError::into_inner)
}
