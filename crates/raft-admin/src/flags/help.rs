//! The `etcd --help` text, with defaults filled in from their definitions.

use raft_config::settings::{
    BCRYPT_COST, KEEPALIVE_INTERVAL, KEEPALIVE_TIMEOUT, OPERATIONS_MAX, PROGRESS_INTERVAL,
    SLOW_REQUEST, TOKEN_TTL,
};

use super::settings::{ELECTION_TIMEOUT_MS, HEARTBEAT_MS, REQUEST_BYTES};

pub(super) fn text() -> String {
    format!(
        include_str!("help.txt"),
        token_ttl = TOKEN_TTL.default.0.as_secs(),
        bcrypt_cost = BCRYPT_COST.default.0,
        heartbeat = HEARTBEAT_MS,
        election_timeout = ELECTION_TIMEOUT_MS,
        request_bytes = REQUEST_BYTES,
        operations = OPERATIONS_MAX.default.0,
        keepalive_interval = KEEPALIVE_INTERVAL.default,
        keepalive_timeout = KEEPALIVE_TIMEOUT.default,
        slow_request = SLOW_REQUEST.default,
        progress_interval = PROGRESS_INTERVAL.default
    )
}
