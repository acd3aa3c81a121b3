//! A reload of the certificates disturbs only the clients that it concerns.

use std::fs;

use futures_util::stream::{self, StreamExt as _};
use nix::sys::signal::Signal;
use raft_api::etcd::kv_client::KvClient;
use raft_api::etcd::watch_client::WatchClient;
use raft_api::etcd::watch_request::RequestUnion;
use raft_api::etcd::{PutRequest, WatchCreateRequest, WatchRequest, WatchResponse};
use raft_rpc::tls::{Credentials, TlsError};
use test_support::{Cluster, text, until, within};
use tokio::net::TcpStream;
use tonic::Streaming;

use crate::http::await_response;
use crate::permissions::{dial, edit, started};
use crate::tls::{certs, channel, logged};

const KEY: &str = "web/config";

async fn watch(cluster: &Cluster, who: &str) -> Streaming<WatchResponse> {
    let create = WatchCreateRequest { key: KEY.into(), ..Default::default() };
    let request = WatchRequest { request_union: Some(RequestUnion::CreateRequest(create)) };
    let mut client = WatchClient::new(channel(dial(cluster, who).await).await);
    let requests = stream::iter([request]).chain(stream::pending());
    let mut responses = client.watch(requests).await.unwrap().into_inner();
    assert!(responses.message().await.unwrap().unwrap().created);
    responses
}

async fn assert_open(cluster: &Cluster, watch: &mut Streaming<WatchResponse>) {
    let mut admin = KvClient::new(channel(dial(cluster, "admin").await).await);
    admin.put(PutRequest { key: KEY.into(), ..Default::default() }).await.unwrap();
    assert_eq!(within(watch.message()).await.unwrap().unwrap().events.len(), 1);
}

async fn reload(cluster: &Cluster, change: impl FnOnce()) {
    let reloads = || cluster.log(1).matches("reloaded certificates").count();
    let before = reloads();
    change();
    until("the reload", async || before < reloads()).await;
}

#[tokio::test]
async fn renewing_the_certificates_ends_no_stream() {
    let cluster = started().await;
    let mut watch = watch(&cluster, "web").await;
    let renew = || {
        for file in ["certs/n1.crt", "certs/n1.key"] {
            fs::remove_file(cluster.path(file)).unwrap();
        }
        certs(&cluster, &[]);
    };
    reload(&cluster, renew).await;
    assert_open(&cluster, &mut watch).await;
    reload(&cluster, || certs(&cluster, &["--new-authority"])).await;
    assert_open(&cluster, &mut watch).await;
}

#[tokio::test]
async fn a_revoked_certificate_is_disconnected_and_refused() {
    let mut cluster = started().await;
    let leaked = fs::read(cluster.path("certs/web.pem")).unwrap();
    let leaked = Credentials::from_pem(&leaked, &leaked, &leaked).unwrap();
    let [mut revoked, mut kept] = [watch(&cluster, "web").await, watch(&cluster, "reader").await];
    certs(&cluster, &["--revoke", "web"]);
    within(revoked.message()).await.unwrap_err();
    assert_open(&cluster, &mut kept).await;

    for has_restarted in [false, true] {
        if has_restarted {
            cluster.kill(1);
            cluster.start(1);
        }
        let address = cluster.client_address(1);
        let socket = until("the port", async || TcpStream::connect(&address).await).await;
        let error = leaked.connect(socket, "n1.test.raft-node.internal").await.unwrap_err();
        assert!(matches!(&error, TlsError::Refused(why) if why.contains("revoked")), "{error}");
        assert_open(&cluster, &mut watch(&cluster, "web").await).await;
    }
}

#[tokio::test]
async fn deleting_the_access_section_applies_its_default() {
    let cluster = started().await;
    let [mut web, mut admin] = [watch(&cluster, "web").await, watch(&cluster, "admin").await];
    edit(&cluster, |file| file.split_once("access:").unwrap().0.to_owned());
    within(web.message()).await.unwrap_err();
    assert_open(&cluster, &mut admin).await;
    let output = cluster.run_client(&["--cert", "certs/web.pem", "get", KEY]);
    assert!(!output.status.success(), "{}", text(&output.stdout));
}

#[tokio::test]
async fn a_node_enforces_a_list_that_revokes_itself_and_outlasts_its_file() {
    let cluster = started().await;
    let mut revoked = watch(&cluster, "web").await;
    let own = ["certs/n1.crt", "certs/n1.key"].map(|name| cluster.path(name));
    let own = own.map(|path| (fs::read(&path).unwrap(), path));
    cluster.signal(1, Signal::SIGSTOP);
    certs(&cluster, &["--revoke", "n1", "--revoke", "web"]);
    for (content, path) in own {
        fs::write(path, content).unwrap();
    }
    cluster.signal(1, Signal::SIGCONT);
    within(revoked.message()).await.unwrap_err();
    await_response(&cluster, 1, "/readyz", 503, "the node's certificate has been revoked").await;

    fs::remove_file(cluster.path("certs/ca.crl")).unwrap();
    logged(&cluster, "restart the node to accept them again").await;
}
