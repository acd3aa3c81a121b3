//! What a node knows about the client of a connection.

use std::net::SocketAddr;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Weak};

use parking_lot::Mutex;
use raft_kv::auth::Identity;
use raft_kv::request::Author;
use tokio::sync::watch;

use crate::watch::OpenStream;

/// A client connection. All its calls share this.
#[derive(Debug, Default)]
pub struct ConnectionInfo {
    /// The remote address, for a TCP connection.
    pub address: Option<SocketAddr>,
    /// The client that the certificate names.
    certificate: Option<Arc<str>>,
    /// The user of the latest call that had one.
    user: Mutex<Option<Arc<str>>>,
    /// The number of calls, and of requests on streams.
    pub requests: AtomicU64,
    /// The number of `LeaseGrant` calls.
    pub leases: AtomicU64,
    watch_streams: Mutex<Vec<Weak<OpenStream>>>,
    /// The client's identity in the cluster file, if it has gained permissions since it connected.
    pub extended_identity: watch::Sender<Option<Identity>>,
}

impl ConnectionInfo {
    /// A connection from `address`, whose certificate names a client or nobody.
    pub fn new(address: Option<SocketAddr>, certificate: Option<Arc<str>>) -> Self {
        Self { address, certificate, ..Self::default() }
    }

    /// Counts requests.
    #[inline]
    pub fn count_requests(&self, count: usize) {
        self.requests.fetch_add(count as u64, Ordering::Relaxed);
    }

    /// Attributes the connection to the user of a call.
    pub fn set_user(&self, name: &Arc<str>) {
        let mut user = self.user.lock();
        if user.as_ref() != Some(name) {
            *user = Some(Arc::clone(name));
        }
    }

    /// The user, or else the client that the certificate names.
    pub fn name(&self) -> Option<Arc<str>> {
        self.user.lock().clone().or_else(|| self.certificate.clone())
    }

    /// The author of a call with this identity.
    pub fn author(&self, identity: &Identity) -> Author {
        Author {
            name: identity.name().or(self.certificate.as_deref()).unwrap_or_default().to_owned(),
            address: self.address.map_or_default(|address| address.ip().to_canonical().to_string()),
        }
    }

    /// The number of open watchers.
    pub fn watches(&self) -> u64 {
        let streams = self.watch_streams.lock().clone();
        streams.iter().filter_map(Weak::upgrade).map(|stream| stream.watchers() as u64).sum()
    }

    pub(crate) fn add_watch_stream(&self, stream: &Arc<OpenStream>) {
        let mut streams = self.watch_streams.lock();
        if streams.len() == streams.capacity() {
            streams.retain(|stream| stream.strong_count() > 0);
        }
        streams.push(Arc::downgrade(stream));
    }
}
