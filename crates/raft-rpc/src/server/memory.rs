//! Tracks a connection's use of the memory that all connections share.
//!
//! A dead or paused client never releases that memory, and the keepalive interval may be hours. The
//! server therefore pings a client early if it may be starving the others.

use std::sync::{Arc, Weak};
use std::time::Duration;

use bytes::Bytes;

use crate::ResponseBudget;
use crate::budget::RequestBudget;

/// How often the server looks for connections to ping.
pub(super) const CHECK_INTERVAL: Duration = Duration::from_secs(20);

/// A service may charge a larger response to a budget of its own, whose usage the server cannot
/// see.
const BULK_BYTES_MIN: usize = 2 << 20;

/// The shared memory that one connection holds.
#[derive(Clone, Debug)]
pub(super) struct ConnectionMemory {
    pub(super) requests: RequestBudget,
    pub(super) responses: ResponseBudget,
    /// Each unsent bulk response holds a weak reference.
    bulk_responses: Arc<()>,
}

struct BulkResponse {
    bytes: Bytes,
    _count: Weak<()>,
}

impl ConnectionMemory {
    pub(super) fn new(requests: RequestBudget, responses: ResponseBudget) -> Self {
        Self { requests, responses, bulk_responses: Arc::default() }
    }

    /// Tracks a complete response if it is large enough to be a bulk response.
    pub(super) fn track(&self, bytes: Bytes) -> Bytes {
        if bytes.len() < BULK_BYTES_MIN { bytes } else { self.track_bulk(bytes) }
    }

    /// Counts a bulk response, or a chunk of one, until its last byte is sent. Resetting its stream
    /// does not free it if the socket is blocked in the middle of a frame.
    pub(super) fn track_bulk(&self, bytes: Bytes) -> Bytes {
        Bytes::from_owner(BulkResponse { bytes, _count: Arc::downgrade(&self.bulk_responses) })
    }

    pub(super) fn may_starve_others(&self) -> bool {
        self.requests.may_starve_others()
            || self.responses.may_starve_others()
            || Arc::weak_count(&self.bulk_responses) > 0
    }
}

impl AsRef<[u8]> for BulkResponse {
    fn as_ref(&self) -> &[u8] {
        &self.bytes
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::response_budget::GlobalResponseBudget;

    #[test]
    fn only_a_connection_that_holds_scarce_memory_may_starve_others() {
        let requests = RequestBudget::for_uploads(80_000);
        let responses = GlobalResponseBudget::new(100_000.into());
        let connect = || ConnectionMemory::new(requests.connection(), responses.connection());
        let all = [connect(), connect(), connect()];
        let suspects = || all.each_ref().map(ConnectionMemory::may_starve_others);

        let mut request = all[0].requests.permit();
        request.hold(10_000).unwrap();
        let _response = all[1].responses.try_take(10_000).unwrap();
        assert_eq!(suspects(), [false; 3]);

        let mut large_request = all[2].requests.permit();
        large_request.hold(60_000).unwrap();
        assert_eq!(suspects(), [true, false, true]);
        request.hold(0).unwrap();
        assert_eq!(suspects(), [false, false, true]);
        drop(large_request);

        let large_response = all[2].responses.try_take(60_000).unwrap();
        assert_eq!(suspects(), [false, true, true]);
        drop(large_response);

        let last_frame = all[0].track(vec![0; BULK_BYTES_MIN].into()).slice(..10);
        assert_eq!(suspects(), [true, false, false]);
        drop(last_frame);
        assert_eq!(suspects(), [false; 3]);
    }
}
