//! The flags of etcd 3.4 to 3.7, and how each is handled.

use std::time::Duration;

use raft_console::units;

/// How a flag affects startup.
#[derive(Clone, Copy, Debug)]
pub(super) enum Handling {
    Used,
    /// The flag tunes a component that this server does not have, or enables behaviour that is
    /// always on here.
    Ignored,
    /// The feature is not implemented. The server logs this warning unless the flag is disabled.
    Unimplemented(&'static str),
    /// Ignoring the flag would lose data or weaken security. Startup fails with this hint unless
    /// the flag is disabled.
    Rejected(&'static str),
}

#[derive(Clone, Copy, Debug)]
pub(super) struct Flag {
    pub(super) handling: Handling,
    /// Whether the flag is boolean, and so does not consume the next argument.
    pub(super) is_switch: bool,
}

/// The TLS flags that take a value.
const TLS_WITH_VALUE: &str = "cert-file key-file trusted-ca-file client-cert-allowed-cn \
     client-cert-allowed-hostname \
     peer-cert-file peer-key-file peer-trusted-ca-file peer-client-cert-file peer-client-key-file \
     peer-cert-allowed-cn peer-cert-allowed-hostname cipher-suites tls-min-version tls-max-version \
     client-crl-file peer-crl-file";

const TLS_SWITCHES: &str = "client-cert-auth peer-client-cert-auth \
     peer-skip-client-san-verification auto-tls peer-auto-tls";

/// etcd's member discovery flags. The last one is a section of its configuration file.
pub(super) const DISCOVERY: &str = "discovery discovery-srv discovery-endpoints discovery-config";

/// The flags that take a duration.
const DURATIONS: &str = "watch-progress-notify-interval grpc-keepalive-interval \
     grpc-keepalive-timeout grpc-keepalive-min-time warning-apply-duration \
     warning-unary-request-duration backend-batch-interval compaction-sleep-interval \
     raft-read-timeout raft-write-timeout corrupt-check-time compact-hash-check-time \
     downgrade-check-time discovery-dial-timeout discovery-request-timeout \
     discovery-keepalive-time discovery-keepalive-timeout";

/// Each row holds the handling, the flags that take a value, and the boolean flags.
const FLAGS: &[(Handling, &str, &str)] = &[
    (
        Handling::Used,
        "name data-dir config-file log-level log-format listen-client-urls listen-peer-urls \
         listen-metrics-urls advertise-client-urls initial-advertise-peer-urls initial-cluster \
         initial-cluster-state initial-cluster-token heartbeat-interval election-timeout \
         quota-backend-bytes max-request-bytes max-txn-ops auto-compaction-mode \
         auto-compaction-retention watch-progress-notify-interval listen-client-http-urls",
        "force-new-cluster",
    ),
    (Handling::Used, "auth-token auth-token-ttl bcrypt-cost", ""),
    (Handling::Used, "grpc-keepalive-interval grpc-keepalive-timeout", ""),
    (Handling::Used, "warning-apply-duration warning-unary-request-duration", ""),
    (
        Handling::Used,
        "corrupt-check-time compact-hash-check-time feature-gates",
        "initial-corrupt-check compact-hash-check-enabled",
    ),
    (Handling::Used, DISCOVERY, ""),
    // etcd does not have this flag.
    (Handling::Used, "leader-priority", ""),
    (
        Handling::Ignored,
        "snapshot-count snapshot-catchup-entries max-snapshots max-wals max-learners \
         backend-bbolt-freelist-type backend-batch-interval backend-batch-limit \
         bootstrap-defrag-threshold-megabytes compaction-batch-limit compaction-sleep-interval \
         max-concurrent-streams grpc-keepalive-min-time raft-read-timeout raft-write-timeout \
         downgrade-check-time logger log-outputs log-output log-package-levels \
         log-rotation-config-json metrics distributed-tracing-address distributed-tracing-service-name \
         distributed-tracing-instance-id distributed-tracing-sampling-rate v2-deprecation \
         discovery-fallback proxy-failure-wait proxy-refresh-interval proxy-dial-timeout \
         proxy-write-timeout proxy-read-timeout self-signed-cert-validity \
         socket-options distributed-tracing-sampling-rate-per-million discovery-srv-name \
         discovery-proxy discovery-token discovery-dial-timeout discovery-request-timeout \
         discovery-keepalive-time discovery-keepalive-timeout discovery-cert discovery-key \
         discovery-cacert discovery-user discovery-password",
        "initial-election-tick-advance pre-vote strict-reconfig-check socket-reuse-port \
         socket-reuse-address enable-grpc-gateway enable-pprof enable-log-rotation debug \
         enable-distributed-tracing enable-lease-checkpoint enable-lease-checkpoint-persist memory-mlock \
         txn-mode-write-with-shared-buffer stop-grpc-service-on-defrag unsafe-no-fsync \
         discovery-insecure-transport discovery-insecure-skip-tls-verify",
    ),
    (Handling::Used, TLS_WITH_VALUE, TLS_SWITCHES),
    // etcd's JSON gateway uses this certificate to connect to its own member.
    (Handling::Ignored, "client-cert-file client-key-file", ""),
    (Handling::Unimplemented("this server rejects all requests from web pages"), "cors", ""),
    (Handling::Unimplemented("this server only supports the v3 API"), "enable-v2v3", "enable-v2"),
    (Handling::Unimplemented("the WAL is always in the data directory"), "wal-dir", ""),
    (
        Handling::Rejected(
            "remove the list: web pages can read only /metrics and the health checks",
        ),
        "host-whitelist",
        "",
    ),
    (
        Handling::Rejected(
            "this server has no proxy mode: connect clients directly to the members",
        ),
        "proxy",
        "",
    ),
];

/// Removes the prefix that a flag has only in some versions of etcd.
pub(super) fn canonical(name: &str) -> &str {
    name.strip_prefix("experimental-").unwrap_or(name)
}

pub(super) fn find(name: &str) -> Option<Flag> {
    let has = |names: &str| names.split_whitespace().any(|candidate| candidate == canonical(name));
    let row = FLAGS.iter().find(|(_, with_value, switches)| has(with_value) || has(switches));
    row.map(|&(handling, _, switches)| Flag { handling, is_switch: has(switches) })
}

pub(super) fn is_tls_flag(name: &str) -> bool {
    [TLS_WITH_VALUE, TLS_SWITCHES]
        .into_iter()
        .flat_map(str::split_whitespace)
        .any(|candidate| candidate == name)
}

pub(super) fn takes_duration(name: &str) -> bool {
    DURATIONS.split_whitespace().any(|candidate| candidate == canonical(name))
}

/// Whether the flag may be security-relevant: a TLS flag, or [`Handling::Rejected`].
pub(super) fn is_security_relevant(name: &str) -> bool {
    is_tls_flag(name)
        || find(name).is_some_and(|flag| matches!(flag.handling, Handling::Rejected(_)))
}

/// Whether this value disables the flag.
pub(super) fn is_disabled(name: &str, value: &str) -> bool {
    match name {
        "proxy" => value == "off",
        "cors" | "host-whitelist" => value == "*",
        _ => find(name).is_some_and(|flag| flag.is_switch) && parse_bool(value) == Some(false),
    }
}

/// Parses a boolean in Go or YAML 1.1 syntax.
pub(super) fn parse_bool(value: &str) -> Option<bool> {
    match value.to_ascii_lowercase().as_str() {
        "1" | "t" | "true" | "y" | "yes" | "on" => Some(true),
        "0" | "f" | "false" | "n" | "no" | "off" => Some(false),
        _ => None,
    }
}

/// Parses an integer in Go syntax, such as `0x400`, `02000` or `1_024`.
pub(super) fn parse_int(value: &str) -> Option<i64> {
    let value = value.replace('_', "").to_ascii_lowercase();
    let bases = [("0x", 16), ("0b", 2), ("0o", 8)];
    let prefixed =
        bases.iter().find_map(|(prefix, base)| Some((value.strip_prefix(prefix)?, *base)));
    let (digits, base) = prefixed.unwrap_or((&value, if value.starts_with('0') { 8 } else { 10 }));
    i64::from_str_radix(digits, base).ok()
}

/// Parses a duration. As in Go, only 0 needs no unit. A negative duration counts as 0, because etcd
/// treats both alike.
pub(super) fn parse_duration(value: &str) -> Option<Duration> {
    let duration = match value.strip_prefix(['+', '-']).unwrap_or(value) {
        "0" => Duration::ZERO,
        fraction if fraction.starts_with('.') => {
            units::parse_duration(&format!("0{fraction}")).ok()?
        }
        other => units::parse_duration(other).ok()?,
    };
    Some(if value.starts_with('-') { Duration::ZERO } else { duration })
}
