//! mTLS: a node rejects invalid certificates, reports the reason to both ends, and counts the
//! rejections.

use std::assert_matches;
use std::process::Command;

use hyper_util::rt::TokioIo;
use nix::sys::signal::Signal;
use raft_api::pb;
use raft_api::pb::StatusRequest;
use raft_api::pb::management_rpc_client::ManagementRpcClient;
use raft_config::{ClusterSpec, TlsMode};
use raft_rpc::tls::{Credentials, TlsError, TlsStream};
use rcgen::{CertificateParams, Issuer, KeyPair};
use test_support::{Cluster, text, until, within};
use time::{Duration, OffsetDateTime};
use tokio::io::AsyncWriteExt as _;
use tokio::net::{TcpListener, TcpStream};
use tonic::transport::{Channel, Endpoint};

use crate::hostile::{frame, stream};
use crate::http::get;
use crate::scrape::Scrape;

pub(crate) fn certs(cluster: &Cluster, arguments: &[&str]) {
    let mut command = Command::new(env!("CARGO_BIN_EXE_raft-server"));
    command.args(["certs", "--config"]).arg(cluster.config()).args(arguments);
    let output = command.output().unwrap();
    assert!(output.status.success(), "{output:?}");
}

/// A cluster with certificates in which only node 1 is running.
async fn started() -> Cluster {
    let mut cluster = Cluster::new(3);
    certs(&cluster, &[]);
    cluster.start(1);
    logged(&cluster, "ready").await;
    cluster
}

pub(crate) async fn logged(cluster: &Cluster, text: &str) {
    until(text, async || cluster.log(1).contains(text)).await;
}

/// The certificate of node 2 from one cluster, with the CAs of another.
fn node_2_of(issuer: &Cluster, trusted: &Cluster) -> Credentials {
    let read = |of: &Cluster, name| std::fs::read(of.dir.path().join("certs").join(name)).unwrap();
    let chain = read(issuer, "n2.crt");
    let key = read(issuer, "n2.key");
    Credentials::from_pem(&chain, &key, &read(trusted, "ca.crt")).unwrap()
}

const NODE_1: &str = "n1.test.raft-node.internal";

async fn dial(
    cluster: &Cluster,
    credentials: &Credentials,
) -> Result<TlsStream<TcpStream>, TlsError> {
    let socket = TcpStream::connect(cluster.peer_address(1)).await.unwrap();
    credentials.connect(socket, NODE_1).await
}

pub(crate) async fn channel(socket: TlsStream<TcpStream>) -> Channel {
    let mut socket = Some(TokioIo::new(socket));
    let connector = tower::service_fn(move |_| std::future::ready(socket.take().ok_or("closed")));
    Endpoint::from_static("http://n1").connect_with_connector(connector).await.unwrap()
}

/// A native client waits for the node's first byte, and the node withholds its HTTP/2 settings.
#[tokio::test]
async fn a_partitioned_node_reports_its_status_before_it_has_caught_up() {
    let cluster = started().await;
    // Node 2 appears to be serving clients.
    let _client_port = TcpListener::bind(cluster.client_address(2)).await.unwrap();
    let socket = TcpStream::connect(cluster.client_address(1)).await.unwrap();
    let socket = node_2_of(&cluster, &cluster).connect(socket, NODE_1).await.unwrap();
    let mut client = ManagementRpcClient::new(channel(socket).await);
    within(client.status(StatusRequest::default())).await.unwrap();
}

#[tokio::test]
async fn a_node_cannot_impersonate_another() {
    let cluster = started().await;
    let channel = channel(dial(&cluster, &node_2_of(&cluster, &cluster)).await.unwrap()).await;
    let refusal = async |senders: &[u64]| {
        let frames: Vec<_> =
            senders.iter().map(|&from| pb::PeerFrame { from, ..frame(&cluster) }).collect();
        let mut notices = stream(channel.clone(), tokio_stream::iter(frames)).await;
        notices.message().await.unwrap().unwrap();
        notices.message().await.unwrap().map(|notice| notice.refusal)
    };
    assert_eq!(refusal(&[2]).await, None);
    let why = refusal(&[3]).await.unwrap();
    assert!(why.starts_with("n3 needs its own certificate") && why.contains("n2.test"), "{why}");
    logged(&cluster, &why).await;
    assert!(refusal(&[2, 3]).await.is_some(), "the sender of a stream cannot change");
    assert_eq!(Scrape::of(&cluster, 1).await.count("raft_messages_refused_total", &[]), 2);
}

#[tokio::test]
async fn a_certificate_of_another_ca_is_rejected() {
    let cluster = started().await;
    let other = Cluster::new(3);
    certs(&other, &[]);
    // A connection that closes without sending data does not count as a failed handshake.
    let config = ClusterSpec::load(&cluster.config()).unwrap();
    drop(TcpStream::connect(&config.nodes[0].peer).await.unwrap());
    let refusal = dial(&cluster, &node_2_of(&other, &cluster)).await.unwrap_err().to_string();
    assert!(refusal.contains("its CA"), "{refusal}");
    logged(&cluster, "unknown CA").await;
    let labels = [("port", "peer"), ("why", "tls")];
    assert_eq!(Scrape::of(&cluster, 1).await.count("raft_connections_refused_total", &labels), 1);
}

/// A handshake that started before a renewal uses the old CAs, so the node must not accept its
/// connection. SIGHUP, which tools send after a renewal, does not terminate the node.
#[tokio::test]
async fn a_handshake_that_outlasts_the_certificates_opens_no_connection() {
    let cluster = started().await;
    let credentials = node_2_of(&cluster, &cluster);
    let slow = TcpStream::connect(cluster.peer_address(1)).await.unwrap();
    // The node starts handshakes in connection order.
    dial(&cluster, &credentials).await.unwrap();
    certs(&cluster, &["--new-authority"]);
    cluster.signal(1, Signal::SIGHUP);
    logged(&cluster, "reloaded certificates").await;
    credentials.connect(slow, NODE_1).await.unwrap_err();
    dial(&cluster, &credentials).await.unwrap();
}

/// A CA rotation has three steps. Node 1 sees only the files from the last step, while node 2 still
/// has its original files.
#[tokio::test]
async fn removed_ca_is_trusted_only_during_the_overlap() {
    let try_overlap = async |overlap: &str, changes: usize| {
        let mut cluster = Cluster::new(3);
        certs(&cluster, &[]);
        let file = std::fs::read_to_string(cluster.config()).unwrap();
        let file = file.replace("{dir: certs}", &format!("{{dir: certs, overlap: {overlap}}}"));
        std::fs::write(cluster.config(), file).unwrap();
        cluster.start(1);
        logged(&cluster, "ready").await;
        let old = node_2_of(&cluster, &cluster);
        cluster.signal(1, Signal::SIGSTOP);
        for step in [&["--new-authority"][..], &[], &["--remove-old-authority"]] {
            certs(&cluster, step);
        }
        cluster.signal(1, Signal::SIGCONT);
        let changed = async || changes <= cluster.log(1).matches("reloaded certificates").count();
        until("new certificates", changed).await;
        dial(&cluster, &node_2_of(&cluster, &cluster)).await.unwrap();
        dial(&cluster, &old).await.is_ok()
    };
    let accepted = tokio::join!(try_overlap("1h", 1), try_overlap("1s", 2), try_overlap("0s", 1));
    assert_eq!(accepted, (true, false, false));
}

/// An empty mount point looks like the data directory of a running node.
#[test]
fn certs_never_allows_plaintext() {
    let cluster = Cluster::new(1);
    std::fs::create_dir_all(cluster.data_dir(1)).unwrap();
    certs(&cluster, &[]);
    let tls = ClusterSpec::load(&cluster.config()).unwrap().tls;
    assert_matches!(&tls, TlsMode::On(files) if !files.optional);
}

/// A copy of the files may be incomplete, or come from the wrong directory.
#[tokio::test]
async fn new_files_never_lock_everybody_out() {
    let cluster = started().await;
    let other = Cluster::new(3);
    certs(&other, &[]);
    for name in ["certs/n1.crt", "certs/n1.key"] {
        std::fs::copy(other.dir.path().join(name), cluster.dir.path().join(name)).unwrap();
    }
    logged(&cluster, "peers or clients would reject this certificate").await;
    dial(&cluster, &node_2_of(&cluster, &cluster)).await.unwrap();
    assert_eq!(cluster.log(1).matches("reloaded certificates").count(), 0);
}

#[tokio::test]
async fn a_client_without_tls_1_3_is_logged_and_counted() {
    let cluster = started().await;
    // A TLS 1.2 ClientHello with one cipher suite and one signature algorithm.
    let end = [0, 0, 2, 0xc0, 0x2b, 1, 0, 0, 8, 0, 13, 0, 4, 0, 2, 4, 3];
    let hello = [&[0x16, 3, 1, 0, 55, 1, 0, 0, 51, 3, 3][..], &[7; 32], &end].concat();
    let mut socket = TcpStream::connect(cluster.peer_address(1)).await.unwrap();
    socket.write_all(&hello).await.unwrap();
    logged(&cluster, "the other end does not offer TLS 1.3").await;
    let labels = [("port", "peer"), ("why", "tls")];
    assert_eq!(Scrape::of(&cluster, 1).await.count("raft_connections_refused_total", &labels), 1);
}

/// Issues a certificate for node 1's key from the cluster's CA.
fn issued(cluster: &Cluster, names: &[&str], valid: Duration) -> String {
    let read = |name| std::fs::read_to_string(cluster.dir.path().join("certs").join(name)).unwrap();
    let signer = KeyPair::from_pem(&read("ca.key")).unwrap();
    let key = KeyPair::from_pem(&read("n1.key")).unwrap();
    let names: Vec<String> = names.iter().map(|&name| name.to_owned()).collect();
    let mut params = CertificateParams::new(names).unwrap();
    params.not_after = OffsetDateTime::now_utc() + valid;
    let issuer = Issuer::from_ca_cert_pem(&read("ca.crt"), signer).unwrap();
    params.signed_by(&key, &issuer).unwrap().pem()
}

#[tokio::test]
async fn a_node_warns_before_a_client_certificate_expires() {
    let cluster = crate::permissions::started().await;
    let read = |name| std::fs::read(cluster.dir.path().join("certs").join(name)).unwrap();
    let chain = issued(&cluster, &["web.test.raft-client.internal"], Duration::hours(60));
    let web = Credentials::from_pem(chain.as_bytes(), &read("n1.key"), &read("ca.crt")).unwrap();
    for _ in 0..2 {
        let socket = TcpStream::connect(cluster.client_address(1)).await.unwrap();
        web.connect(socket, NODE_1).await.unwrap();
    }
    logged(&cluster, "days=2").await;
    assert_eq!(cluster.log(1).matches("a client certificate expires soon").count(), 1);

    let expiry = Scrape::of(&cluster, 1).await.count("raft_client_certificate_expiry_seconds", &[]);
    assert_eq!(i64::try_from(expiry).ok(), web.expires_at());
    let usage = text(&cluster.run_client(&["usage"]).stdout);
    let (_, expiring) = usage.split_once("CERTIFICATE EXPIRES").expect(&usage);
    assert!(expiring.contains("\nweb ") && expiring.contains("2 days"), "{usage}");
}

#[tokio::test]
async fn a_node_with_an_expired_certificate_is_not_ready() {
    let cluster = started().await;
    let file = cluster.dir.path().join("certs/n1.crt");
    let long_lived = std::fs::read(&file).unwrap();
    let is_used = || cluster.log(1).contains("expires soon");
    // On a busy machine, a certificate can expire before the node reads it.
    for seconds in [3, 10, 40] {
        let valid = Duration::seconds(seconds);
        let names = [NODE_1, "any.test.raft-node.internal"];
        let end = OffsetDateTime::now_utc() + valid;
        std::fs::write(&file, issued(&cluster, &names, valid)).unwrap();
        until("the certificate to expire", async || end < OffsetDateTime::now_utc()).await;
        if is_used() {
            break;
        }
    }
    let why = || get(&cluster, 1, "/readyz").unwrap_or_default();
    let expired = (503, "the certificate in n1.crt has expired".to_owned());
    until("the node to notice the expiry", async || why() == expired).await;
    logged(&cluster, "a certificate in use has expired").await;
    std::fs::write(&file, long_lived).unwrap();
    until("the renewal", async || why().1 == "no leader is known").await;
}
