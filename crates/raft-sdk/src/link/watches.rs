//! Connections for watches. They are separate from the connections for requests, so that long-lived
//! streams cannot exhaust the flow-control window or the stream limit.

use std::sync::{Arc, PoisonError, Weak};

use super::Link;
use crate::choice::SMALL_REQUESTS_SLOT;

/// The assumed stream limit until the server announces its own. RFC 9113 recommends no lower limit.
const INITIAL_STREAMS_MAX: usize = 100;

/// Whether a watch may share its connection with other watches.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Sharing {
    /// The application may stop reading, which must not block other watches.
    Dedicated,
    /// The watch receives too little data to fill the flow-control window.
    Shared,
}

impl Link {
    /// A link to the same node with capacity for one more watch. Its connection closes when the
    /// last watch drops it.
    pub(crate) fn for_watch(&self, sharing: Sharing) -> Arc<Self> {
        if sharing == Sharing::Dedicated {
            return Arc::new(self.with_dedicated_connection());
        }
        let mut links = self.watch_links.lock().unwrap_or_else(PoisonError::into_inner);
        links.retain(|link| link.strong_count() > 0);
        let has_capacity = |link: &Arc<Self>| Arc::strong_count(link) <= link.streams_max();
        if let Some(link) = links.iter().filter_map(Weak::upgrade).find(has_capacity) {
            return link;
        }
        let link = Arc::new(self.with_dedicated_connection());
        links.push(Arc::downgrade(&link));
        link
    }

    fn streams_max(&self) -> usize {
        match self.current(SMALL_REQUESTS_SLOT) {
            None => INITIAL_STREAMS_MAX,
            Some(connection) if connection.channel.is_closed() => 0,
            Some(connection) => connection.channel.streams_max(),
        }
    }
}
