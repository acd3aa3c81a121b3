//! The flags of etcd 3.4 to 3.6, each with its treatment.

/// The effect of a flag on the start.
#[derive(Clone, Copy, Debug)]
pub(super) enum Treatment {
    Used,
    /// The flag tunes a part that this program does not have, or asks for what it always does.
    Ignored,
    /// The program does not start, and gives this hint, unless the flag is switched off.
    Refused(&'static str),
}

#[derive(Clone, Copy, Debug)]
pub(super) struct Flag {
    pub(super) treatment: Treatment,
    /// Whether the flag is true or false, so that the next word is not its value.
    pub(super) is_switch: bool,
}

/// The flags for TLS that have a value, and the switches.
const TLS: [&str; 2] = [
    "cert-file key-file trusted-ca-file client-cert-allowed-cn client-cert-allowed-hostname \
     peer-cert-file peer-key-file peer-trusted-ca-file peer-client-cert-file peer-client-key-file \
     peer-cert-allowed-cn peer-cert-allowed-hostname cipher-suites tls-min-version tls-max-version",
    "client-cert-auth peer-client-cert-auth peer-skip-client-san-verification",
];

/// Each row has the flags with a value, and then the switches.
const FLAGS: &[(Treatment, &str, &str)] = &[
    (
        Treatment::Used,
        "name data-dir config-file log-level log-format listen-client-urls listen-peer-urls \
         listen-metrics-urls advertise-client-urls initial-advertise-peer-urls initial-cluster \
         initial-cluster-state initial-cluster-token heartbeat-interval election-timeout \
         quota-backend-bytes max-request-bytes max-txn-ops auto-compaction-mode \
         auto-compaction-retention watch-progress-notify-interval",
        "",
    ),
    (
        Treatment::Ignored,
        "snapshot-count snapshot-catchup-entries max-snapshots max-wals max-learners feature-gates \
         backend-bbolt-freelist-type backend-batch-interval backend-batch-limit \
         bootstrap-defrag-threshold-megabytes compaction-batch-limit compaction-sleep-interval \
         max-concurrent-streams grpc-keepalive-min-time grpc-keepalive-interval \
         grpc-keepalive-timeout raft-read-timeout raft-write-timeout corrupt-check-time \
         compact-hash-check-time downgrade-check-time warning-apply-duration \
         warning-unary-request-duration logger log-outputs log-output log-package-levels \
         log-rotation-config-json metrics distributed-tracing-address distributed-tracing-service-name \
         distributed-tracing-instance-id distributed-tracing-sampling-rate v2-deprecation \
         discovery-fallback proxy-failure-wait proxy-refresh-interval proxy-dial-timeout \
         proxy-write-timeout proxy-read-timeout bcrypt-cost auth-token-ttl self-signed-cert-validity",
        "initial-election-tick-advance pre-vote strict-reconfig-check socket-reuse-port \
         socket-reuse-address enable-grpc-gateway enable-pprof enable-log-rotation debug \
         enable-distributed-tracing initial-corrupt-check compact-hash-check-enabled \
         enable-lease-checkpoint enable-lease-checkpoint-persist memory-mlock \
         txn-mode-write-with-shared-buffer stop-grpc-service-on-defrag unsafe-no-fsync",
    ),
    (Treatment::Used, TLS[0], TLS[1]),
    // With this certificate, etcd's gateway for JSON connects to its own member.
    (Treatment::Ignored, "client-cert-file client-key-file", ""),
    (
        Treatment::Refused(
            "such certificates identify nobody: name files with --cert-file or --peer-cert-file",
        ),
        "",
        "auto-tls peer-auto-tls",
    ),
    (
        Treatment::Refused(
            "this server reads no revocation lists: list the allowed names, or replace the authority",
        ),
        "client-crl-file peer-crl-file",
        "",
    ),
    (
        Treatment::Refused("write --trusted-ca-file or --peer-trusted-ca-file"),
        "ca-file peer-ca-file",
        "",
    ),
    (
        Treatment::Refused(
            "this server has no users and no passwords. The section `access` of a cluster file gives \
             rights to certificates",
        ),
        "auth-token",
        "",
    ),
    (
        Treatment::Refused("the URLs of --listen-client-urls serve both gRPC and HTTP"),
        "listen-client-http-urls",
        "",
    ),
    (
        Treatment::Refused(
            "remove this setting: the server refuses every JSON request with the header `Origin`, \
             which web pages send",
        ),
        "cors host-whitelist",
        "",
    ),
    (
        Treatment::Refused("list all members in --initial-cluster"),
        "discovery discovery-srv discovery-srv-name discovery-proxy discovery-token discovery-endpoints",
        "",
    ),
    (Treatment::Refused("this server has only the v3 API"), "proxy enable-v2v3", "enable-v2"),
    (Treatment::Refused("the log is always in the data directory"), "wal-dir", ""),
    (
        Treatment::Refused("`raft-server recover` makes a new cluster from the data of one member"),
        "",
        "force-new-cluster",
    ),
];

/// Removes the prefix that a flag has only in some versions of etcd.
pub(super) fn canonical(name: &str) -> &str {
    name.strip_prefix("experimental-").unwrap_or(name)
}

pub(super) fn find(name: &str) -> Option<Flag> {
    let has = |names: &str| names.split_whitespace().any(|known| known == canonical(name));
    let row = FLAGS.iter().find(|(_, with_value, switches)| has(with_value) || has(switches));
    row.map(|&(treatment, _, switches)| Flag { treatment, is_switch: has(switches) })
}

pub(super) fn is_for_tls(name: &str) -> bool {
    TLS.iter().flat_map(|names| names.split_whitespace()).any(|known| known == name)
}

/// Whether the flag is for TLS, or is refused like the protections that this program lacks.
pub(super) fn may_protect(name: &str) -> bool {
    is_for_tls(name) || find(name).is_some_and(|it| matches!(it.treatment, Treatment::Refused(_)))
}

/// Whether this value of a switch or of a refused flag asks for nothing.
pub(super) fn is_off(name: &str, value: &str) -> bool {
    match name {
        "proxy" => value == "off",
        "auth-token" => value == "simple",
        "cors" | "host-whitelist" => value == "*",
        _ => {
            find(name).is_some_and(|flag| flag.is_switch)
                && ["false", "False", "FALSE", "f", "F", "0"].contains(&value)
        }
    }
}
