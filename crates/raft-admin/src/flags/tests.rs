//! Flags, variables and configuration files, and the cluster files generated from them.

use std::assert_matches;
use std::fs;
use std::time::Duration;

use raft_api::NodeId;
use raft_api::pb::{ClusterMember, ClusterMembers, MemberRecord};
use raft_config::{ClusterSpec, Retention};

use super::*;

const THREE: &str = "--initial-cluster c=http://h3:2380,a=http://h1:2380,b=http://h2:2380";

fn args(line: &str) -> Vec<OsString> {
    line.split_whitespace().map(OsString::from).collect()
}

fn variables(line: &str) -> Environment {
    let pairs = line.split_whitespace().filter_map(|pair| pair.split_once('='));
    pairs.map(|(name, value)| (name.into(), value.into())).collect()
}

pub(super) fn flags(line: &str, environment: &str) -> Result<Flags, Failure> {
    match parse(&args(line), &variables(environment))? {
        Invocation::Start(flags) => Ok(flags),
        Invocation::Print(text) => panic!("{text}"),
    }
}

pub(super) fn start_in(
    dir: &Path,
    line: &str,
    mut stored: Option<StoredMember>,
) -> Result<(ClusterSpec, NodeId), Failure> {
    let flags = flags(&format!("--data-dir {} {line}", dir.display()), "")?;
    if let Some(member) = &mut stored {
        flags.update_peers(member, &|_, _| Ok(None))?;
    }
    flags.write_cluster_file(stored)
}

pub(super) fn start(line: &str) -> Result<(ClusterSpec, NodeId), Failure> {
    start_in(tempfile::tempdir().unwrap().path(), line, None)
}

fn stored(config: &ClusterSpec, id: NodeId) -> StoredMember {
    let peers = config.nodes.iter().map(|node| (node.id, node.peer.clone())).collect();
    StoredMember { cluster: config.name.clone(), id, peers }
}

#[test]
fn invalid_url_gets_an_example_with_the_usual_port_of_its_flag() {
    for (flag, port) in
        [("listen-client-urls", 2379), ("listen-peer-urls", 2380), ("listen-metrics-urls", 2381)]
    {
        let error = format!("{:?}", start(&format!("--{flag} nonsense")).unwrap_err());
        assert!(error.contains(&format!("http://10.0.0.1:{port}")), "{error}");
    }
}

#[test]
fn only_the_name_a_flag_or_a_needed_variable_selects_etcd() {
    for (line, environment, is_etcd) in [
        ("/usr/bin/etcd", "RAFT_ID=1", true),
        ("raft-server --name a", "", true),
        ("raft-server --log-level warn -data-dir=d", "", true),
        ("raft-server", "ETCD_NAME=a RAFT_ID=", true),
        ("raft-server", "ETCD_NAME=a RAFT_ID=1", false),
        ("raft-server", "ETCD_PORT=tcp://10.0.0.1:2379 ETCD_NAME=", false),
        ("raft-server --help", "ETCD_NAME=a", false),
        ("raft-server --log-level warn", "RAFT_ID=1", false),
        ("raft-server --id 1 --name a", "", false),
        ("raft-server restore --name a", "ETCD_NAME=a", false),
    ] {
        assert_eq!(is_selected(&args(line), &variables(environment)), is_etcd, "{line}");
    }
}

#[test]
fn member_without_flags_has_etcd_defaults() {
    assert_eq!(flags("", "").unwrap().node_dir(), Path::new("default.etcd/raft"));
    let (config, id) = start("").unwrap();
    let node = config.node(id).unwrap();
    assert_eq!([&node.peer, &node.client, &node.http], ["localhost:2380", "localhost:2379", ""]);
    assert_eq!((config.nodes.len(), config.node_name(id)), (1, "default".to_owned()));
    assert_eq!(config.raft.heartbeat, Duration::from_millis(100));
    assert_eq!(config.raft.election_timeout.to_string(), "1-2s");
    assert_eq!((config.etcd.request_bytes_max, config.etcd.retention), (Some(1_572_864), None));
    assert_eq!(
        (config.storage.history_bytes, config.storage.history_saved_bytes),
        (1 << 30, u64::MAX)
    );
}

#[test]
fn members_agree_on_the_cluster_only_with_equal_lists_and_tokens() {
    let (a, a_id) = start(&format!("--name a {THREE} --listen-client-urls http://h1:1")).unwrap();
    let reordered = "--initial-cluster a=http://h1:2380,b=http://h2:2380,c=http://h3:2380";
    let (c, c_id) = start(&format!("--name c {reordered}")).unwrap();
    assert_eq!((a_id, c_id), (NodeId(1), NodeId(3)));
    assert_eq!((&a.name, a.membership()), (&c.name, c.membership()));
    assert_eq!(a.name, "etcd-2072620a1ea676f5", "members of all versions must compute this name");
    assert_eq!(a.client_endpoints(), ["h1:1"]);
    for other in [format!("{THREE} --initial-cluster-token t"), THREE.replace("h3", "h4")] {
        assert_ne!(start(&format!("--name a {other}")).unwrap().0.name, a.name);
    }
}

#[test]
fn limits_and_listen_addresses_reach_the_cluster_file() {
    let (config, id) = start(
        "-name=it's -heartbeat-interval 10 --election-timeout=100 --quota-backend-bytes 8589934592 \
         --max-txn-ops 7 --max-request-bytes 33554432 --auto-compaction-retention 1h30m \
         --experimental-watch-progress-notify-interval 200ms --listen-peer-urls http://0.0.0.0:9 \
         --listen-client-urls http://[::1]:1,http://localhost:2 --listen-metrics-urls http://h:3",
    )
    .unwrap();
    let node = config.node(id).unwrap();
    assert_eq!([&node.peer, &node.client, &node.http], ["localhost:9", "[::1]:1", "h:3"]);
    let listen = config.listen_lists(node);
    assert_eq!([listen.peer, listen.client].concat(), ["[::]:9", "[::1]:1", "localhost:2"]);
    assert_eq!((config.node_name(id), config.storage.quota), ("it's".to_owned(), Some(8 << 30)));
    assert_eq!((config.etcd.operations_max, config.etcd.request_bytes_max), (7, Some(15 << 20)));
    assert_eq!(config.etcd.progress_interval, Duration::from_millis(200));
    assert_eq!(config.etcd.retention, Some(Retention::Age(Duration::from_mins(90))));
    for (line, retention) in [
        ("2", Some(Retention::Age(Duration::from_hours(2)))),
        ("2 --auto-compaction-mode revision", Some(Retention::Revisions(2))),
        ("0s", None),
    ] {
        let (config, _) = start(&format!("--auto-compaction-retention {line}")).unwrap();
        assert_eq!(config.etcd.retention, retention);
    }
}

#[test]
fn flag_replaces_variable_and_file_replaces_both() {
    let given = flags("--name a --pre-vote --enable-v2=false", "ETCD_NAME=b ETCD_PORT=1").unwrap();
    assert_eq!(given.name(), "a");
    assert_eq!(given.ignored(), ["ETCD_PORT", "--pre-vote"]);
    assert_eq!(flags("", "ETCD_DATA_DIR=d").unwrap().node_dir(), Path::new("d/raft"));

    let dir = tempfile::tempdir().unwrap();
    let file = dir.path().join("etcd.yml");
    let line = format!("--data-dir d --config-file {}", file.display());
    let text = "name: c\nwal-dir:\nproxy: 'off'\nmax-txn-ops: 9\nlog-outputs: [stderr]\n\
                client-transport-security: {cert-file: , client-cert-auth: false}\n";
    fs::write(&file, text).unwrap();
    let given = flags(&line, "").unwrap();
    assert_eq!((given.data_dir(), given.value("max-txn-ops")), ("c.etcd".into(), Some("9")));
    let warning = "--cert-file has no effect: --config-file overrides all flags and variables";
    assert_eq!(flags(&line, "ETCD_CERT_FILE=f").unwrap().warnings(), [warning]);
    fs::write(&file, format!("{text}nmae: d\nconfig-file: other.yml")).unwrap();
    assert!(flags(&line, "").unwrap().warnings()[0].starts_with("`nmae` in "));
}

/// The cluster file generated from an etcd configuration file.
fn start_with_file(text: &str) -> ClusterSpec {
    let dir = tempfile::tempdir().unwrap();
    let file = dir.path().join("etcd.yml");
    fs::write(&file, format!("data-dir: {}\n{text}\n", dir.path().display())).unwrap();
    let given = flags(&format!("--config-file {}", file.display()), "").expect(text);
    given.write_cluster_file(None).expect(text).0
}

#[test]
fn values_of_the_file_mean_what_they_mean_in_etcd() {
    for quota in ["8589934592", "8.589934592e+09", "0x200000000", "8_589_934_592", "0100000000000"]
    {
        let config = start_with_file(&format!("quota-backend-bytes: {quota}"));
        assert_eq!(config.storage.quota, Some(8 << 30), "{quota}");
    }
    for interval in ["1500000000", "1.5e+9", "1.5s", "1s500ms", "1500000us"] {
        let config = start_with_file(&format!("watch-progress-notify-interval: {interval}"));
        assert_eq!(config.etcd.progress_interval, Duration::from_millis(1500), "{interval}");
    }
    let secure = "listen-client-urls: https://h:1\nClient-Transport-Security:\n  Cert-File: /c\n  \
                  key-file: /k\n  client-cert-auth:";
    for off in ["no", "No", "off", "n", "false", "0"] {
        assert_eq!(start_with_file(&format!("{secure} {off}")).tls.client_scheme(), "https");
    }
    assert_eq!(flags("--log-level INFO", "").unwrap().log_level(), Some("info"));
}

#[test]
fn a_duration_needs_a_unit_except_as_a_number_in_the_file() {
    for flag in [
        "grpc-keepalive-timeout",
        "grpc-keepalive-min-time",
        "experimental-watch-progress-notify-interval",
        "warning-apply-duration",
    ] {
        let variable = format!("ETCD_{}", flag.to_uppercase().replace('-', "_"));
        for value in ["20", "00", "-5", "1_000", "0x10", "1.5"] {
            assert!(flags(&format!("--{flag}={value}"), "").is_err(), "{flag} {value}");
            assert!(flags("", &format!("{variable}={value}")).is_err(), "{variable} {value}");
        }
        for value in ["0", "-0", "+1s", "-1s", ".5s", "1h0m0s"] {
            assert!(flags(&format!("--{flag}={value}"), "").is_ok(), "{flag} {value}");
        }
    }
    for retention in ["1_000", "0x10", "1.5", "-1", "-1h"] {
        let line = format!("--auto-compaction-retention={retention}");
        assert!(flags(&line, "").is_err(), "{retention}");
    }

    let config = start_with_file("grpc-keepalive-timeout: 3_000_000_000");
    assert_eq!(config.etcd.keepalive_timeout, Duration::from_secs(3));
    let dir = tempfile::tempdir().unwrap();
    let file = dir.path().join("etcd.yml");
    for text in ["grpc-keepalive-timeout: '20'", "auto-compaction-retention: 1_000"] {
        fs::write(&file, text).unwrap();
        assert!(flags(&format!("--config-file {}", file.display()), "").is_err(), "{text}");
    }
}

#[test]
fn keepalive_flags_take_effect_in_every_form() {
    let seconds = |config: ClusterSpec| {
        [config.etcd.keepalive_interval, config.etcd.keepalive_timeout].map(|time| time.as_secs())
    };
    for (line, expected) in [
        ("--grpc-keepalive-interval 1h0m0s --grpc-keepalive-timeout 5s", [3600, 5]),
        ("--grpc-keepalive-interval 0 --grpc-keepalive-timeout=-1s", [7200, 20]),
        ("--grpc-keepalive-interval 1ms", [1, 20]),
    ] {
        assert_eq!(seconds(start(line).unwrap().0), expected, "{line}");
    }
    assert_eq!(seconds(start_with_file("grpc-keepalive-interval: 30000000000")), [30, 20]);
    assert!(flags("--grpc-keepalive-timeout soon", "").is_err());

    let dir = tempfile::tempdir().unwrap();
    let line = format!("--data-dir {}", dir.path().display());
    let given = flags(&line, "ETCD_GRPC_KEEPALIVE_TIMEOUT=3s").unwrap();
    let (config, _) = given.write_cluster_file(None).unwrap();
    assert_eq!(seconds(ClusterSpec::load(&config.path).unwrap()), [7200, 3]);
}

#[test]
fn leader_priority_reaches_the_cluster_file() {
    let (config, id) = start("--leader-priority 7").unwrap();
    assert_eq!(config.node(id).unwrap().priority, 7);
    let error = flags("--leader-priority=-1", "").unwrap_err().error;
    assert!(error.starts_with("--leader-priority: `-1` is not a number"), "{error}");
}

#[test]
fn one_error_has_all_failures() {
    let line = "--proxy on --discovery-srv example.com --max-txn-ops many --quota-backend-bytes much \
                --listen-peer-urls h:1 --listen-client-urls https://h:2";
    let error = flags(line, "").unwrap_err().error;
    assert!(error.starts_with("6 settings prevent startup:\n"), "{error}");
    assert!(
        line.split(' ').filter(|arg| arg.starts_with("--")).all(|flag| error.contains(flag)),
        "{error}"
    );
}

#[test]
fn missing_feature_that_protects_nothing_is_a_warning() {
    for line in [
        "--enable-v2",
        "--bcrypt-cost 99",
        "--auth-token-ttl 5m",
        "--cors http://h",
        "--wal-dir wal",
    ] {
        let given = flags(line, "").unwrap();
        let flag = line.split(' ').next().unwrap();
        assert!(given.warnings()[0].starts_with(&format!("{flag} has no effect: ")), "{line}");
    }
}

#[test]
fn flags_for_passwords_and_tokens_take_effect() {
    let auth = |line: &str| start(line).map(|(config, _)| config.auth);
    let simple = auth("--auth-token simple --auth-token-ttl 7 --bcrypt-cost 5").unwrap();
    assert_eq!((simple.token_ttl.as_secs(), simple.bcrypt_cost, simple.jwt), (7, 5, None));
    let signed = auth("--auth-token jwt,priv-key=/k,sign-method=RS256,ttl=10m").unwrap();
    let jwt = signed.jwt.unwrap();
    assert_eq!((signed.token_ttl.as_secs(), &*jwt.method), (600, "RS256"));
    assert_eq!((jwt.private_key, jwt.public_key), (Some("/k".into()), None));
    for wrong in
        ["jwt", "s3cret", "jwt,sign-method=RS256,ttl=soon", "jwt,sign-method=RS256,key=s3cret"]
    {
        let error = auth(&format!("--auth-token {wrong}")).unwrap_err().error;
        assert!(error.contains("--auth-token") && !error.contains("s3cret"), "{error}");
    }
}

#[test]
fn member_listens_at_unix_sockets_and_free_ports() {
    let (config, id) = start(
        "--listen-client-urls unix:///run/a=b.sock --listen-client-http-urls http://0.0.0.0:0 \
         --advertise-client-urls http://127.0.0.111:0 --listen-peer-urls http://localhost:0",
    )
    .unwrap();
    let node = config.node(id).unwrap();
    assert_eq!([&node.peer, &node.client], ["localhost:2380", "127.0.0.111:2379"]);
    let listen = config.listen_lists(node);
    assert_eq!(
        [listen.peer, listen.client].concat(),
        ["localhost:0", "unix:///run/a=b.sock", "[::]:0"]
    );
}

#[test]
fn flag_that_contradicts_a_protecting_variable_is_rejected() {
    for (flag, value, variable, protection) in [
        ("--trusted-ca-file", "", "ETCD_TRUSTED_CA_FILE", "ca.crt"),
        ("--peer-trusted-ca-file", "other.crt", "ETCD_PEER_TRUSTED_CA_FILE", "ca.crt"),
        ("--client-cert-auth", "false", "ETCD_CLIENT_CERT_AUTH", "true"),
        ("--client-crl-file", "", "ETCD_CLIENT_CRL_FILE", "revoked.crl"),
    ] {
        let rejection = flags(&format!("{flag}={value}"), &format!("{variable}={protection}"));
        assert_eq!(rejection.unwrap_err().error, format!("{flag} conflicts with {variable}"));
    }
    let equal = flags("--trusted-ca-file ca.crt", "ETCD_TRUSTED_CA_FILE=ca.crt").unwrap();
    assert_eq!(equal.value("trusted-ca-file"), Some("ca.crt"));
}

#[test]
fn protections_and_invalid_values_are_rejected_before_a_file_is_written() {
    for (line, error) in [
        ("--host-whitelist h", "--host-whitelist is not supported"),
        ("--proxy on", "--proxy is not supported"),
        ("--discovery https://h/token", "--discovery is not supported"),
        ("--listen-peer-urls unix://h:1", "a Unix socket is not supported here"),
        ("--initial-cluster-state old", "is not one of"),
        ("--initial-cluster a=http://h:1", "no member named `default`"),
        (
            "--initial-cluster default=http://h:1 --initial-advertise-peer-urls http://h:2",
            "does not",
        ),
        ("--election-timeout 200", "less than three times"),
        ("--max-txn-ops -1", "is not a positive integer"),
        ("--log-level loud", "is not one of"),
        ("--pre-vote false", "`false` is not a flag"),
        ("--nmae a", "unknown etcd flag --nmae"),
        ("--name", "--name needs a value"),
    ] {
        let dir = tempfile::tempdir().unwrap();
        let found = start_in(dir.path(), line, None).unwrap_err().error;
        assert!(found.contains(error), "{line}: {found}");
        assert_eq!(fs::read_dir(dir.path()).unwrap().count(), 0, "{line}");
    }
}

#[test]
fn restart_keeps_the_cluster_and_ignores_the_initial_flags() {
    let dir = tempfile::tempdir().unwrap();
    let (first, id) = start_in(dir.path(), &format!("--name b {THREE}"), None).unwrap();
    let invalid = "--name b --election-timeout 999999999";
    assert!(start_in(dir.path(), invalid, Some(stored(&first, id))).is_err());
    let line = "--name b --initial-cluster-state existing --initial-cluster-token other";
    let (second, second_id) = start_in(dir.path(), line, Some(stored(&first, id))).unwrap();
    assert_eq!((&second.name, &second.nodes, second_id), (&first.name, &first.nodes, id));
    assert_eq!(second.node_name(NodeId(3)), "c");
}

/// A cluster whose members have these IDs, peer addresses and published names.
pub(super) fn cluster_of(name: &str, members: &[(u64, &str, &str)]) -> ClusterMembers {
    let member = |&(id, peer, name): &(u64, &str, &str)| {
        let record = MemberRecord { peer: peer.into(), name: name.into(), ..Default::default() };
        ClusterMember { id, is_initial: id < 100, record: Some(record) }
    };
    let members = members.iter().map(member).collect();
    ClusterMembers { cluster: name.to_owned(), members, ..ClusterMembers::default() }
}

#[test]
fn first_start_follows_the_cluster_response() {
    let ours = start(&format!("--name b {THREE}")).unwrap().0.name;
    let ours = ours.as_str();
    for (state, response, expected) in [
        ("new", None, "Found"),
        ("existing", None, "no other member"),
        ("new", Some((ours, (2, "h2:2380", ""))), "Found"),
        ("existing", Some((ours, (2, "h2:2380", ""))), "Found"),
        ("existing", Some(("other", (2, "h2:2380", ""))), "Late 2"),
        ("new", Some((ours, (2, "h2:2380", "b"))), "Join 2"),
        ("new", Some((ours, (2, "h2:2380", "x"))), "belongs to member 2 (x)"),
        ("new", Some(("other", (255, "h2:2380", "b"))), "Join 255"),
        ("new", Some(("other", (2, "h2:2380", "x"))), "is already running"),
        ("new", Some(("other", (3, "h3:2380", "c"))), "is already running"),
        ("existing", Some(("other", (255, "h2:2380", "b"))), "Join 255"),
        ("existing", Some(("other", (255, "h2:2380", "x"))), "belongs to member ff (x)"),
        ("existing", Some(("other", (255, "h2:2380", ""))), "Join 255"),
        ("new", Some(("other", (255, "h2:2380", ""))), "Join 255"),
        ("new", Some((ours, (3, "h3:2380", "c"))), "has no member at h2:2380"),
    ] {
        let given = flags(&format!("--name b {THREE} --initial-cluster-state {state}"), "");
        let response =
            response.map(|(name, member)| cluster_of(name, &[(1, "h1:2380", "a"), member]));
        let found = match given.unwrap().first_start(response.ok_or_else(String::new)) {
            Ok(FirstStart::Found) => "Found".to_owned(),
            Ok(FirstStart::Late(member)) => format!("Late {}", member.id.0),
            Ok(FirstStart::Join(member)) => format!("Join {}", member.id.0),
            Err(failure) => failure.error,
        };
        assert!(found.contains(expected), "{state}, {expected}: {found}");
    }
}

#[test]
fn new_member_may_list_its_urls_in_another_order() {
    let list = "a=http://h1:2380,b=http://second:2380,b=http://h2:2380";
    let given = flags(&format!("--name b --initial-cluster {list}"), "").unwrap();
    let response = cluster_of("other", &[(1, "h1:2380", "a"), (255, "h2:2380", "")]);
    assert_matches!(given.first_start(Ok(response)), Ok(FirstStart::Join(member)) if member.id.0 == 255);
}

#[test]
fn restart_keeps_the_members_that_the_running_member_has_written() {
    let dir = tempfile::tempdir().unwrap();
    let given =
        flags(&format!("--data-dir {} --name b {THREE}", dir.path().display()), "").unwrap();
    let (first, id) = given.write_cluster_file(None).unwrap();
    let members = [(2, "moved:1", "b"), (3, "h3:2380", ""), (120, "h4:1", "b"), (130, "h5:1", "e")];
    given.update_cluster_file(&cluster_of(&first.name, &members), id).unwrap();
    let line = format!("--name b {THREE}");
    let (second, _) = start_in(dir.path(), &line, Some(stored(&first, id))).unwrap();
    let nodes =
        second.nodes.iter().map(|node| format!("{} {}", second.node_name(node.id), node.peer));
    assert_eq!(nodes.collect::<Vec<_>>(), ["b moved:1", "c h3:2380", "n120 h4:1", "e h5:1"]);
}

/// Creates these files, and starts a member in `dir`, next to or below them.
fn start_among(files: &[&str], dir: &str) -> Result<(), String> {
    let temporary = tempfile::tempdir().unwrap();
    let root = temporary.path().canonicalize().unwrap();
    for file in files.iter().map(|file| root.join(file)) {
        fs::create_dir_all(file.parent().unwrap()).unwrap();
        fs::write(file, "nodes: [{id: 1}]").unwrap();
    }
    let started = start_in(&root.join(dir), "", None);
    assert!(files.iter().all(|file| fs::read(root.join(file)).unwrap() == b"nodes: [{id: 1}]"));
    started.map(drop).map_err(|Failure { error, hint, .. }| {
        format!("{error}; {}", hint.unwrap()).replace(&format!("{}/", root.display()), "")
    })
}

#[test]
fn etcd_data_and_foreign_cluster_file_are_rejected() {
    for (files, expected) in [
        (&["d/member/wal/0.wal"][..], "d contains etcd data"),
        (&["d/member/wal/0.wal", "d/raft/IDENTITY"], "in d/raft, and etcd's in d/member"),
        (&["d/cluster.yaml"], "was not generated from"),
    ] {
        let error = start_among(files, "d").unwrap_err();
        assert!(error.contains(expected), "{error}");
    }
}

#[test]
fn no_store_is_created_inside_a_node_directory() {
    for (file, dir, expected) in [
        ("d/raft/IDENTITY", "d/raft", "use --data-dir d"),
        ("d/raft/IDENTITY", "d/raft/wal", "use --data-dir d"),
        ("d/raft/recovery-unfinished/IDENTITY.tmp", "d/raft", "use --data-dir d"),
        ("d/raft.before-recovery-1/IDENTITY", "d/raft.before-recovery-1", "move it to"),
        ("data/n1/IDENTITY", "data/n1", "move it to"),
    ] {
        let error = start_among(&[file], dir).unwrap_err();
        assert!(error.contains(expected), "{dir}: {error}");
    }
    // An older version created the inner store, which may now hold data.
    start_among(&["d/raft/IDENTITY", "d/raft/raft/IDENTITY"], "d/raft").unwrap();
}

/// A file cannot replace a directory, so the write fails as it would on a full disk.
#[test]
fn restart_needs_no_new_cluster_file() {
    let dir = tempfile::tempdir().unwrap();
    let (first, id) = start_in(dir.path(), "", None).unwrap();
    let inode = || std::os::unix::fs::MetadataExt::ino(&first.path.metadata().unwrap());
    let before = inode();
    start_in(dir.path(), "", Some(stored(&first, id))).unwrap();
    assert_eq!(inode(), before, "an unchanged file must not be rewritten");

    fs::remove_file(&first.path).unwrap();
    fs::create_dir(&first.path).unwrap();
    let (second, _) = start_in(dir.path(), "--max-txn-ops 7", Some(stored(&first, id))).unwrap();
    assert_eq!((second.etcd.operations_max, &second.nodes), (7, &first.nodes));
    assert!(start_in(dir.path(), "", None).is_err());
}

#[test]
fn restart_does_not_disable_tls() {
    let dir = tempfile::tempdir().unwrap();
    let (config, id) = start_in(dir.path(), "", None).unwrap();
    let with_tls = fs::read_to_string(&config.path).unwrap() + "tls: {dir: certs}\n";
    fs::write(&config.path, &with_tls).unwrap();
    let error = start_in(dir.path(), "", Some(stored(&config, id))).unwrap_err().error;
    assert!(error.contains("has `tls.dir`"), "{error}");
    assert_eq!(fs::read_to_string(&config.path).unwrap(), with_tls);
}

#[test]
fn help_lists_only_known_flags() {
    let help = help::text();
    let named = help.lines().filter_map(|line| line.strip_prefix("  --")?.split(' ').next());
    for name in named {
        assert_matches!(table::find(name).unwrap().handling, Handling::Used, "{name}");
    }
    let Ok(Invocation::Print(text)) = parse(&args("-version"), &Environment::new()) else {
        panic!("expected the version to be printed");
    };
    assert!(text.starts_with("etcd Version: 3.7."), "{text}");
}

/// These are the last arguments of raft-etcd.service.
#[test]
fn a_configuration_file_cannot_disable_the_guards_of_the_service() {
    let dir = tempfile::tempdir().unwrap();
    let [file, etcd_dir, own_dir] = ["etcd.yml", "etcd", "own"].map(|name| dir.path().join(name));
    let text = format!("data-dir: {}\ninitial-cluster-state: new\n", etcd_dir.display());
    fs::write(&file, text).unwrap();
    let guards = format!("--data-dir {} --initial-cluster-state existing", own_dir.display());
    let with_flag = || flags(&format!("--config-file {} {guards}", file.display()), "").unwrap();
    let with_variable = flags(&guards, &format!("ETCD_CONFIG_FILE={}", file.display())).unwrap();
    for flags in [with_flag(), with_variable] {
        assert_eq!((flags.data_dir(), flags.expects_cluster().unwrap()), (own_dir.clone(), true));
    }

    // A member that an older version has started in the file's directory stays there.
    fs::create_dir_all(etcd_dir.join("raft")).unwrap();
    fs::write(etcd_dir.join("raft/IDENTITY"), "").unwrap();
    assert_eq!((with_flag().data_dir(), with_flag().expects_cluster().unwrap()), (etcd_dir, true));
}

#[test]
fn the_lower_warning_duration_is_the_threshold_for_slow_requests() {
    for (line, ms) in [
        ("", 300),
        ("--experimental-warning-apply-duration 2s", 2000),
        ("--warning-apply-duration 2s --warning-unary-request-duration 50ms", 50),
    ] {
        assert_eq!(start(line).unwrap().0.etcd.slow_request, Duration::from_millis(ms), "{line}");
    }
}

#[test]
fn restored_directory_with_an_unknown_storage_version_is_rejected() {
    // A restored database with one key and the storage version 3.8.0.
    const DATABASE: &[u8] = include_bytes!("restored.db");
    let with_version = |version: &str| {
        let at = DATABASE.windows(5).position(|bytes| bytes == b"3.8.0").unwrap();
        [&DATABASE[..at], version.as_bytes(), &DATABASE[at + 5..]].concat()
    };
    let dir = tempfile::tempdir().unwrap();
    let snap = dir.path().join("member/snap");
    fs::create_dir_all(&snap).unwrap();
    let take_over = |version| {
        fs::write(snap.join("db"), with_version(version)).unwrap();
        let parsed = parse(&["--data-dir".into(), dir.path().into()], &Environment::new());
        let Ok(Invocation::Start(mut flags)) = parsed else { panic!("invalid flags") };
        flags.take_over()
    };
    // etcdutl 3.8 writes no `.snap` file.
    take_over("3.8.0").unwrap_err();
    fs::write(snap.join("0000000000000001-0000000000000001.snap"), "").unwrap();
    take_over("3.8.0").unwrap_err();
    assert!(take_over("3.7.0").unwrap().is_some());
}
