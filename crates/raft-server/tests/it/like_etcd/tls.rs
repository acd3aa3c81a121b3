//! Members with etcd's TLS flags admit only the processes that these flags allow.

use std::fs;
use std::process::{Command, Stdio};

use raft_api::etcd::kv_client::KvClient;
use raft_api::etcd::{PutRequest, RangeRequest};
use raft_api::pb;
use raft_config::ClusterSpec;
use raft_rpc::tls::hosts::{Protocols, host_of};
use raft_rpc::tls::{Credentials, TlsError, TlsStream};
use rcgen::ExtendedKeyUsagePurpose::{self, ClientAuth, ServerAuth};
use rcgen::{BasicConstraints, CertificateParams, DnType, IsCa, Issuer, KeyPair};
use test_support::{Cluster, connect, server, until};
use tokio::net::TcpStream;
use tonic::client::Grpc;
use tonic::codegen::http::uri::PathAndQuery;
use tonic::transport::Channel;
use tonic::{Code, Request, Status};
use tonic_prost::ProstCodec;

use super::raft_server;
use crate::tls::{channel, logged};

const BOTH: &[ExtendedKeyUsagePurpose] = &[ServerAuth, ClientAuth];

/// Creates the CA `NAME.crt` in the cluster's directory.
pub(super) fn create_ca(cluster: &Cluster, name: &str) -> Issuer<'static, KeyPair> {
    let mut params = CertificateParams::default();
    let key = KeyPair::generate().unwrap();
    params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
    params.distinguished_name.push(DnType::CommonName, name);
    let file = cluster.dir.path().join(format!("{name}.crt"));
    fs::write(file, params.self_signed(&key).unwrap().pem()).unwrap();
    Issuer::new(params, key)
}

/// Writes `NAME.pem` with a certificate that has this common name, and with its key.
pub(super) fn issue(
    cluster: &Cluster,
    issuer: &Issuer<'_, KeyPair>,
    name: &str,
    hosts: &[&str],
    usages: &[ExtendedKeyUsagePurpose],
) {
    let hosts: Vec<_> = hosts.iter().map(|&host| host.to_owned()).collect();
    let mut params = CertificateParams::new(hosts).unwrap();
    let key = KeyPair::generate().unwrap();
    params.distinguished_name.push(DnType::CommonName, name);
    params.extended_key_usages = usages.to_vec();
    let pem = params.signed_by(&key, issuer).unwrap().pem() + &key.serialize_pem();
    let file = |end| cluster.dir.path().join(format!("{name}.{end}"));
    fs::write(file("new"), pem).unwrap();
    fs::rename(file("new"), file("pem")).unwrap();
}

/// A cluster with a single CA, as kubeadm sets it up. Only the `foreign` certificate comes from
/// another CA.
pub(super) fn prepared(size: usize) -> (Cluster, Issuer<'static, KeyPair>) {
    let cluster = Cluster::new(size);
    let issuer = create_ca(&cluster, "ca");
    for id in cluster.ids() {
        issue(&cluster, &issuer, &format!("m{id}"), &[host_of(&peer_address(&cluster, id))], BOTH);
    }
    issue(&cluster, &issuer, "server", &["127.0.0.1"], &[ServerAuth]);
    issue(&cluster, &issuer, "admin", &[], &[ClientAuth]);
    issue(&cluster, &issuer, "web", &["127.0.1.9", "*.web.example"], &[ClientAuth]);
    let other_issuer = create_ca(&cluster, "other");
    issue(&cluster, &other_issuer, "foreign", &["127.0.1.2", "a.web.example"], BOTH);
    (cluster, issuer)
}

/// Each member has a host of its own.
fn peer_address(cluster: &Cluster, id: u64) -> String {
    cluster.peer_address(id).replace("127.0.0.1", &format!("127.0.1.{id}"))
}

/// The command for a member with TLS on both ports. Later flags override earlier ones.
pub(super) fn member(cluster: &Cluster, id: u64, more: &str) -> Command {
    let all = cluster.ids().map(|id| format!("m{id}=https://{}", peer_address(cluster, id)));
    let all = all.collect::<Vec<_>>().join(",");
    let peer = peer_address(cluster, id);
    let line = format!(
        "--name m{id} --data-dir data/n{id} --heartbeat-interval 50 --election-timeout 500 \
         --initial-cluster {all} --listen-peer-urls https://{peer} --peer-trusted-ca-file ca.crt \
         --peer-cert-file m{id}.pem --peer-key-file m{id}.pem --listen-client-urls https://{} \
         --cert-file server.pem --key-file server.pem {more}",
        cluster.client_address(id)
    );
    let mut command = Command::new(raft_server());
    command.current_dir(cluster.dir.path()).stdin(Stdio::null()).stdout(Stdio::null());
    command.args(line.split_whitespace());
    command
}

async fn start(cluster: &mut Cluster, id: u64, more: &str) {
    cluster.run(id, member(cluster, id, more));
    until("startup", async || cluster.log(id).contains(" ready ")).await;
}

/// The certificate `NAME.pem`, or none for an empty name.
fn credentials(cluster: &Cluster, name: &str, protocols: &Protocols) -> Credentials {
    let read = |name: &str| fs::read(cluster.dir.path().join(name)).unwrap();
    if name.is_empty() {
        return Credentials::anonymous(&read("ca.crt"), protocols).unwrap();
    }
    let own = read(&format!("{name}.pem"));
    Credentials::with_protocols(&own, &own, Some(&read("ca.crt")), protocols).unwrap()
}

async fn dial(address: &str, credentials: &Credentials) -> Result<TlsStream<TcpStream>, TlsError> {
    credentials.connect(TcpStream::connect(address).await.unwrap(), host_of(address)).await
}

async fn open(cluster: &Cluster, address: &str, name: &str) -> Result<Channel, TlsError> {
    Ok(channel(dial(address, &credentials(cluster, name, &Protocols::all())).await?).await)
}

async fn put(channel: Channel, key: &'static str) -> Result<(), Code> {
    let request = PutRequest { key: key.into(), ..PutRequest::default() };
    KvClient::new(channel).put(request).await.map(drop).map_err(|status| status.code())
}

/// Sends one message and returns the responses.
async fn call<A: prost::Message + Default + 'static>(
    channel: Channel,
    path: &str,
    message: impl prost::Message + 'static,
) -> Result<Vec<A>, Status> {
    let mut client = Grpc::new(channel);
    client.ready().await.unwrap();
    let path = PathAndQuery::try_from(path).unwrap();
    let sent = client.server_streaming(Request::new(message), path, ProstCodec::default()).await;
    let mut stream = sent?.into_inner();
    let mut responses = Vec::new();
    while let Some(response) = stream.message().await? {
        responses.push(response);
    }
    Ok(responses)
}

/// Why member 1 rejects a stream with this certificate from node `from`.
async fn refusal(cluster: &Cluster, name: &str, from: u64, announced: &str) -> String {
    let config = ClusterSpec::load(&cluster.data_dir(1).join("cluster.yaml")).unwrap();
    let contact = Some(pb::Contact { peer: announced.to_owned(), ..pb::Contact::default() });
    let frame = pb::PeerFrame {
        cluster: config.cluster_id().0,
        from,
        to: 1,
        contact,
        level: raft_replica::FORMAT_VERSION_MAX,
        rules: raft_kv::MACHINE_VERSION_MAX,
        ..Default::default()
    };
    let channel = open(cluster, &peer_address(cluster, 1), name).await.unwrap();
    match call::<pb::PeerNotice>(channel, "/raft.v1.PeerRpc/Stream", frame).await {
        Ok(mut notices) => notices.pop().unwrap().refusal,
        Err(status) => status.message().to_owned(),
    }
}

#[tokio::test]
async fn client_port_needs_an_allowed_certificate_except_at_its_http_url() {
    let (mut cluster, _) = prepared(1);
    let secure = cluster.client_address(1);
    let plain = cluster.http_address(1);
    let flags = format!(
        "--trusted-ca-file ca.crt --client-cert-allowed-hostname a.web.example \
         --listen-client-urls https://{secure},http://{plain}"
    );
    start(&mut cluster, 1, &flags).await;
    for name in ["", "foreign", "admin", "m1"] {
        assert!(open(&cluster, &secure, name).await.is_err(), "{name}");
    }
    let old = credentials(&cluster, "", &Protocols::new(true, false, &[]).unwrap());
    dial(&secure, &old).await.unwrap_err();
    assert!(put(connect(&secure).await, "k").await.is_err(), "a client without TLS");
    assert_eq!(put(open(&cluster, &secure, "web").await.unwrap(), "k").await, Ok(()));
    assert_eq!(put(connect(&plain).await, "k").await, Ok(()));
}

#[tokio::test]
async fn versions_and_cipher_suites_restrict_both_ports() {
    const AES: &str = "TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256";
    const CHACHA: &str = "TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305";
    let old = |suite: &str| Protocols::new(true, false, &[suite.to_owned()]).unwrap();
    for (flags, expected) in [
        (String::new(), [true, true, true]),
        ("--tls-min-version TLS1.3".to_owned(), [false, false, true]),
        (format!("--tls-max-version TLS1.2 --cipher-suites {CHACHA}"), [false, true, false]),
    ] {
        let (mut cluster, _) = prepared(1);
        start(&mut cluster, 1, &flags).await;
        for (protocols, is_allowed) in
            [old(AES), old(CHACHA), Protocols::newest()].iter().zip(expected)
        {
            for address in [cluster.client_address(1), peer_address(&cluster, 1)] {
                let dialled = dial(&address, &credentials(&cluster, "m1", protocols)).await;
                assert_eq!(dialled.is_ok(), is_allowed, "{flags}: {address}: {:?}", dialled.err());
            }
        }
    }
}

#[tokio::test]
async fn peer_port_admits_only_the_certificate_for_the_host_of_a_member() {
    let (mut cluster, _) = prepared(3);
    start(&mut cluster, 1, "").await;
    let port = peer_address(&cluster, 1);
    let own = peer_address(&cluster, 2);
    for name in ["", "foreign"] {
        assert!(open(&cluster, &port, name).await.is_err(), "{name}");
    }
    let unused = own.replace("127.0.1.2", "127.0.1.9");
    for (name, from, announced, why) in [
        ("admin", 2, &own, "the certificate is for no host"),
        ("m2", 3, &own, "n3 needs its own certificate"),
        ("web", 2, &unused, "n2 needs its own certificate"),
        ("web", 9, &own, "n9 needs its own certificate"),
        ("web", 9, &unused, "n9 is unknown here, and does not respond"),
        ("m2", 9, &own, "n9 is unknown here, and does not respond"),
    ] {
        let found = refusal(&cluster, name, from, announced).await;
        assert!(found.contains(why), "{name} as {from}: {found}");
    }
    let forward = async |name, method| {
        let channel = open(&cluster, &port, name).await.unwrap();
        let responses = call::<()>(channel, &format!("/raft.v1.Forward/{method}"), ()).await;
        responses.map(drop).map_err(|status| status.code())
    };
    for method in ["Propose", "ProposeStream", "OpenSession", "ChangeMembers", "GetIdentity"] {
        for name in ["admin", "web"] {
            assert_eq!(
                forward(name, method).await,
                Err(Code::PermissionDenied),
                "{name}: {method}"
            );
        }
    }
    assert_eq!(forward("m2", "GetIdentity").await, Ok(()));
}

#[tokio::test]
async fn allowed_names_restrict_peers_in_both_directions() {
    let (mut cluster, _) = prepared(3);
    start(&mut cluster, 2, "").await;
    start(&mut cluster, 1, "--peer-cert-allowed-cn m1,m3,admin").await;
    let why = "the remote certificate was rejected: its common name `m2`";
    for line in ["connection rejected", "refused a connection"] {
        let has_line =
            || cluster.log(1).lines().any(|entry| entry.contains(line) && entry.contains(why));
        until(line, async || has_line()).await;
    }
    let port = peer_address(&cluster, 1);
    let third = peer_address(&cluster, 3);
    assert!(open(&cluster, &port, "m2").await.is_err());
    assert!(refusal(&cluster, "m3", 2, &third).await.contains("needs its own certificate"));
    assert!(
        !refusal(&cluster, "admin", 3, &third).await.contains("certificate"),
        "it has no hosts"
    );
}

#[tokio::test]
async fn member_with_the_certificate_of_another_host_is_not_dialled() {
    let (mut cluster, _) = prepared(3);
    start(&mut cluster, 2, "--peer-cert-file m3.pem --peer-key-file m3.pem").await;
    cluster.wait_for_log(2, "peers will reject this node");
    start(&mut cluster, 1, "").await;
    logged(&cluster, "its subjectAltName does not include the IP address 127.0.1.2").await;
    assert!(!cluster.log(1).contains("connected to peer"), "{}", cluster.log(1));
}

/// Member 3 starts without any address of the others, like a member that has missed their addition.
#[tokio::test]
async fn members_forward_writes_and_accept_an_unknown_leader() {
    let (mut cluster, _) = prepared(3);
    for id in [1, 2] {
        start(&mut cluster, id, "").await;
    }
    // A running member would have to take part in the first election.
    let channel = open(&cluster, &cluster.client_address(1), "").await.unwrap();
    until("the first write", async || put(channel.clone(), "k").await.is_ok()).await;
    let name = ClusterSpec::load(&cluster.data_dir(1).join("cluster.yaml")).unwrap().name;
    let peer = peer_address(&cluster, 3);
    let client = cluster.client_address(3);
    let text = format!(
        "cluster: {{name: {name}}}\nnodes: [{{id: 3, peer: {peer}, client: {client}, http: 'off'}}]\n\
         tls: {{peers: {{cert: m3.pem, key: m3.pem, ca: ca.crt}}}}\n"
    );
    fs::write(cluster.config(), text).unwrap();
    cluster.start_joining(3);
    until("a connection to an unknown peer", async || cluster.log(3).contains("connected to peer"))
        .await;
    for id in [1, 2] {
        let channel = open(&cluster, &cluster.client_address(id), "").await.unwrap();
        until("a write", async || put(channel.clone(), "k").await.is_ok()).await;
    }
}

#[tokio::test]
async fn renewed_certificate_is_used_and_a_corrupt_file_is_not() {
    let (mut cluster, issuer) = prepared(1);
    start(&mut cluster, 1, "").await;
    let address = cluster.client_address(1);
    let client = credentials(&cluster, "", &Protocols::all());
    let names = async || dial(&address, &client).await.map(|stream| stream.remote_names()).ok();
    fs::write(cluster.dir.path().join("server.pem"), "damaged").unwrap();
    logged(&cluster, "keeping the old certificates").await;
    assert_eq!(names().await, Some(Vec::new()));
    issue(&cluster, &issuer, "server", &["127.0.0.1", "new.example"], &[ServerAuth]);
    until("the new certificate", async || {
        names().await.is_some_and(|found| found == ["new.example"])
    })
    .await;
}

#[tokio::test]
async fn permissions_belong_to_the_common_name() {
    let (mut cluster, issuer) = prepared(1);
    for name in ["Admin", ".nodes"] {
        issue(&cluster, &issuer, name, &[], &[ClientAuth]);
    }
    let more = "tls:\n  clients: {cert: server.pem, key: server.pem, ca: ca.crt}\n  \
                peers: {cert: m1.pem, key: m1.pem, ca: ca.crt}\n\
                access: {admin: all, .nodes: all, web: {write: [web/]}}\n";
    fs::write(cluster.config(), cluster.yaml("test", more)).unwrap();
    cluster.run(1, server(&cluster.config(), 1));
    logged(&cluster, "ready").await;
    let connect_as = async |name| open(&cluster, &cluster.client_address(1), name).await.unwrap();
    for (name, key) in [("admin", "k"), ("web", "web/k")] {
        assert_eq!(put(connect_as(name).await, key).await, Ok(()), "{name}");
    }
    for name in ["web", "Admin", ".nodes", "m1"] {
        assert_eq!(put(connect_as(name).await, "k").await, Err(Code::PermissionDenied), "{name}");
    }
    let read = RangeRequest { key: "web/k".into(), ..RangeRequest::default() };
    let denied = KvClient::new(connect_as("web").await).range(read).await.unwrap_err();
    assert_eq!(denied.code(), Code::PermissionDenied);
}

/// With etcd's flags, every trusted certificate has full access instead, as in etcd.
#[tokio::test]
async fn with_a_cluster_file_only_admin_has_implicit_permissions() {
    let (mut cluster, _) = prepared(1);
    let more = "tls:\n  clients: {cert: server.pem, key: server.pem, ca: ca.crt}\n  \
                peers: {cert: m1.pem, key: m1.pem, ca: ca.crt}\n";
    fs::write(cluster.config(), cluster.yaml("test", more)).unwrap();
    cluster.run(1, server(&cluster.config(), 1));
    logged(&cluster, "ready").await;
    for (name, expected) in [("admin", Ok(())), ("web", Err(Code::PermissionDenied))] {
        let channel = open(&cluster, &cluster.client_address(1), name).await.unwrap();
        assert_eq!(put(channel, "k").await, expected, "{name}");
    }
}

#[test]
fn certificate_that_peers_would_reject_prevents_startup() {
    let (cluster, _) = prepared(1);
    for (flags, error) in [
        ("--peer-cert-file server.pem --peer-key-file server.pem", "is missing clientAuth"),
        ("--peer-cert-file web.pem --peer-key-file web.pem", "is missing serverAuth"),
        ("--peer-client-cert-file admin.pem --peer-client-key-file admin.pem", "no host name"),
        ("--peer-trusted-ca-file other.crt", "unknown CA"),
        ("--peer-cert-allowed-cn m2", "its common name `m1` is not allowed"),
        ("--trusted-ca-file missing.crt", "cannot read"),
        ("--key-file m1.pem", "does not match the certificate"),
        ("--cipher-suites TLS_TYPO", "`TLS_TYPO` is not a supported cipher suite"),
    ] {
        let output = member(&cluster, 1, flags).output().unwrap();
        let found = String::from_utf8_lossy(&output.stderr);
        assert!(output.status.code() == Some(2) && found.contains(error), "{flags}: {found}");
    }
}
