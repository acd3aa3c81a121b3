//! Access control: no route bypasses the permission check, revocation aborts a client's open calls,
//! and other local users cannot read the data.

use std::assert_matches;
use std::fs::{self, Permissions};
use std::io::Write as _;
use std::os::unix::fs::PermissionsExt as _;
use std::path::{Path, PathBuf};
use std::process::Command as Process;

use bytes::Bytes;
use futures_util::stream::{self, Stream, StreamExt as _};
use prost::Message;
use raft_api::pb::Reason;
use raft_api::pb::management_rpc_client::ManagementRpcClient;
use raft_api::{NodeId, etcd, pb};
use raft_config::{AccessRules, ClientRights, ClusterSpec, TlsFiles};
use raft_kv::request::{Request as StoreRequest, Revoke};
use raft_kv::{Command, Query};
use raft_rpc::tls::{Credentials, TlsStream};
use raft_server::{KvStore, ServerBuilder, ServerError};
use test_support::{Cluster, TIME_LIMIT, server, until};
use tokio::io::AsyncReadExt as _;
use tokio::net::TcpStream;
use tokio::sync::oneshot;
use tokio::task::JoinSet;
use tokio::time::timeout;
use tokio_util::sync::CancellationToken;
use tonic::client::Grpc;
use tonic::codec::CompressionEncoding;
use tonic::transport::Channel;
use tonic::{Code, Request, Status};
use tonic_prost::ProstCodec;

use crate::tls::{certs, channel, logged};

const PERMISSIONS: &str =
    "admin: all, backup: all, web: {read: [web/], write: [web/]}, reader: {read: ['']}";

/// Starts node 1 as the only member. Node 2 has a certificate, too.
pub(crate) async fn started() -> Cluster {
    let mut cluster = Cluster::with_newcomers(1, 1);
    certs(&cluster, &["backup", "web", "reader"]);
    certs(&cluster, &["--node", "2"]);
    edit(&cluster, |text| format!("{text}\naccess: {{{PERMISSIONS}}}\n"));
    cluster.start(1);
    logged(&cluster, "ready").await;
    call(&connect(&cluster, "admin").await, "Kv/Put", put("secret")).await.unwrap();
    cluster
}

pub(crate) fn edit(cluster: &Cluster, change: impl FnOnce(String) -> String) {
    let new = cluster.dir.path().join("new.yaml");
    fs::write(&new, change(fs::read_to_string(cluster.config()).unwrap())).unwrap();
    fs::rename(new, cluster.config()).unwrap();
}

/// Connects to the client port with a client or node certificate.
pub(crate) async fn dial(cluster: &Cluster, who: &str) -> TlsStream<TcpStream> {
    dial_at(cluster, who, &cluster.client_address(1)).await
}

async fn dial_at(cluster: &Cluster, who: &str, address: &str) -> TlsStream<TcpStream> {
    let read = |name: &str| fs::read(cluster.dir.path().join("certs").join(name));
    let chain = read(&format!("{who}.crt"));
    let key = read(&format!("{who}.key"));
    let (chain, key) = match read(&format!("{who}.pem")) {
        Ok(all) => (all.clone(), all),
        Err(_) => (chain.unwrap(), key.unwrap()),
    };
    let credentials = Credentials::from_pem(&chain, &key, &read("ca.crt").unwrap()).unwrap();
    let socket = TcpStream::connect(address).await.unwrap();
    socket.set_nodelay(true).unwrap();
    credentials.connect(socket, "n1.test.raft-node.internal").await.unwrap()
}

async fn connect(cluster: &Cluster, who: &str) -> Grpc<Channel> {
    Grpc::new(channel(dial(cluster, who).await).await)
}

/// Calls a `raft.v1` method or a full path, and returns its responses.
async fn exchange<Q: Message + 'static, A: Message + Default + 'static>(
    mut grpc: Grpc<Channel>,
    method: &str,
    request: Request<impl Stream<Item = Q> + Send + 'static>,
) -> Result<Vec<A>, Status> {
    grpc.ready().await.unwrap();
    let package = if method.starts_with('/') { "" } else { "/raft.v1." };
    let path = format!("{package}{method}").try_into().unwrap();
    let mut responses = grpc.streaming(request, path, ProstCodec::default()).await?.into_inner();
    let mut all = Vec::new();
    while let Some(response) = responses.message().await? {
        all.push(response);
    }
    Ok(all)
}

async fn call(
    grpc: &Grpc<Channel>,
    method: &str,
    message: impl Message + 'static,
) -> Result<(), Code> {
    let response =
        exchange::<_, ()>(grpc.clone(), method, Request::new(stream::iter([message]))).await;
    response.map(drop).map_err(|status| status.code())
}

fn put(key: &'static str) -> pb::PutRequest {
    pb::PutRequest { key: key.into(), value: "1".into(), session: None }
}

fn propose(key: &'static str) -> pb::ProposeRequest {
    let data = Command::Put { key: key.into(), value: "1".into() }.encode();
    pb::ProposeRequest { data, session: None }
}

fn query(key: &'static str) -> pb::QueryRequest {
    pb::QueryRequest { data: Query::Get { key: key.into() }.encode(), consistency: 0 }
}

/// A call whose headers have reached the node, and whose message has not been sent.
struct PendingCall {
    release: oneshot::Sender<()>,
    response: JoinSet<Result<Vec<()>, Status>>,
}

impl PendingCall {
    async fn new(
        grpc: &Grpc<Channel>,
        method: &'static str,
        message: impl Message + 'static,
    ) -> Self {
        let (sent_sender, sent) = oneshot::channel();
        let (release, released) = oneshot::channel();
        let body = stream::once(async move {
            sent_sender.send(()).unwrap();
            released.await.unwrap_or_default();
            message
        });
        let mut response = JoinSet::new();
        response.spawn(exchange(grpc.clone(), method, Request::new(body)));
        sent.await.unwrap();
        // The node accepts a connection's calls in order.
        call(grpc, "ManagementRpc/GetLeader", ()).await.unwrap();
        Self { release, response }
    }

    async fn expect_aborted(mut self) {
        let response =
            timeout(TIME_LIMIT, self.response.join_next()).await.expect("the call is still open");
        response.unwrap().unwrap().unwrap_err();
    }

    async fn expect_response(mut self) {
        self.release.send(()).unwrap();
        assert_eq!(self.response.join_next().await.unwrap().unwrap().unwrap().len(), 1);
    }
}

#[tokio::test]
async fn every_route_checks_the_keys() {
    let cluster = started().await;
    let plain = connect(&cluster, "web").await;
    let denied = Err(Code::PermissionDenied);
    for web in [plain.clone(), plain.clone().send_compressed(CompressionEncoding::Gzip)] {
        for (name, expected) in [("web/a", Ok(())), ("secret", denied)] {
            let key = || Bytes::from(name);
            let range = pb::RangeRequest { start: key(), end: "web0".into(), ..Default::default() };
            let responses = [
                call(&web, "Kv/Put", put(name)).await,
                call(&web, "Kv/Get", pb::GetRequest { key: key(), consistency: 0 }).await,
                call(&web, "Kv/Cas", pb::CasRequest { key: key(), ..Default::default() }).await,
                call(&web, "Kv/Delete", pb::DeleteRequest { key: key(), session: None }).await,
                call(&web, "Kv/Range", range).await,
                call(&web, "ManagementRpc/Propose", propose(name)).await,
                call(&web, "ManagementRpc/Query", query(name)).await,
            ];
            assert_eq!(responses, [expected; 7], "{name}");
            let mut relayed = Request::new(stream::iter([propose(name)]));
            relayed.metadata_mut().insert(pb::FORWARD, "1".parse().unwrap());
            let response = exchange::<_, ()>(web.clone(), "ManagementRpc/Propose", relayed).await;
            assert_eq!(response.map(drop).map_err(|status| status.code()), expected, "{name}");
        }
        let unreadable = pb::ProposeRequest { data: "?".into(), session: None };
        assert_eq!(call(&web, "ManagementRpc/Propose", unreadable.clone()).await, denied);
        assert_eq!(call(&web, "Kv/Put", 7_u64).await, denied, "the key has another type");
        assert_eq!(call(&web, "ClusterRpc/Backup", ()).await, denied);

        let writes = [propose("web/a"), propose("secret"), unreadable, propose("web/b")];
        let writes = Request::new(stream::iter(writes));
        let responses = exchange(web.clone(), "ManagementRpc/ProposeStream", writes).await.unwrap();
        let outcomes =
            responses.iter().map(|reply: &pb::ProposeResponse| (reply.success, reply.reason()));
        let done = (true, Reason::Other);
        let rejected = (false, Reason::Denied);
        assert_eq!(outcomes.collect::<Vec<_>>(), [done, rejected, rejected, done]);

        let reads = Request::new(stream::iter(["web/a", "secret", "web/b"].map(query)));
        let responses = exchange(web, pb::QUERY_STREAM, reads).await.unwrap();
        let outcomes =
            responses.iter().map(|reply: &pb::ProposeResponse| (reply.success, reply.reason()));
        assert_eq!(outcomes.collect::<Vec<_>>(), [done, rejected, done]);
    }
    let mut request = Request::new(stream::iter([query("secret")]));
    request.metadata_mut().insert("grpc-encoding", "deflate".parse().unwrap());
    let refusal =
        exchange::<_, ()>(plain.clone(), "ManagementRpc/Query", request).await.unwrap_err();
    assert_eq!(refusal.code(), Code::Unimplemented);

    let reader = connect(&cluster, "reader").await;
    assert_eq!(call(&reader, "ManagementRpc/Query", query("secret")).await, Ok(()));
    for method in ["Kv/OpenSession", "ManagementRpc/OpenSession"] {
        assert_eq!(
            [call(&plain, method, ()).await, call(&reader, method, ()).await],
            [Ok(()), denied]
        );
    }
}

#[tokio::test]
async fn requests_with_revisions_check_the_keys_on_every_route() {
    let cluster = started().await;
    let web = connect(&cluster, "web").await;
    let denied = Err(Code::PermissionDenied);
    let proposal =
        |request: StoreRequest| pb::ProposeRequest { data: request.encode(), session: None };
    for (name, expected) in [("web/a", Ok(())), ("secret", denied)] {
        let put = etcd::PutRequest { key: name.into(), ..Default::default() };
        let range = etcd::RangeRequest { key: name.into(), ..Default::default() };
        let delete = etcd::DeleteRangeRequest { key: name.into(), ..Default::default() };
        let compare = vec![etcd::Compare { key: name.into(), ..Default::default() }];
        let txn = etcd::TxnRequest { compare, ..Default::default() };
        let serial = (name == "secret").then_some(1);
        let revoke = Revoke { serial, ..Revoke::new(1) };
        let responses = [
            call(&web, "/etcdserverpb.KV/Put", put.clone()).await,
            call(&web, "/etcdserverpb.KV/Range", range).await,
            call(&web, "/etcdserverpb.KV/DeleteRange", delete).await,
            call(&web, "/etcdserverpb.KV/Txn", txn.clone()).await,
            call(&web, "ManagementRpc/Propose", proposal(StoreRequest::Put(put))).await,
            call(&web, "ManagementRpc/Propose", proposal(StoreRequest::Txn(txn))).await,
            call(&web, "ManagementRpc/Propose", proposal(StoreRequest::Revoke(revoke))).await,
        ];
        assert_eq!(responses, [expected; 7], "{name}");
    }
    let compact = etcd::CompactionRequest { revision: 2, physical: false };
    let writes = Request::new(stream::iter([proposal(StoreRequest::Compact(compact))]));
    let responses: Vec<pb::ProposeResponse> =
        exchange(web.clone(), "ManagementRpc/ProposeStream", writes).await.unwrap();
    assert_eq!(responses[0].reason(), Reason::Denied);
    assert_eq!(call(&web, "/etcdserverpb.KV/Compact", compact).await, denied);
    assert_eq!(call(&web, "/etcdserverpb.Maintenance/HashKV", ()).await, denied);
    assert_eq!(call(&web, "/etcdserverpb.Maintenance/Status", ()).await, Ok(()));
    let admin = connect(&cluster, "admin").await;
    assert_eq!(call(&admin, "/etcdserverpb.KV/Compact", compact).await, Ok(()));
}

/// Renewing a lease or attaching a key requires permission to revoke the lease. Otherwise a client
/// could keep a dead client's lock alive, or prevent a revocation.
#[tokio::test]
async fn renewing_and_attaching_need_all_keys_of_the_lease_on_every_route() {
    let cluster = started().await;
    let admin = connect(&cluster, "admin").await;
    let web = connect(&cluster, "web").await;
    let proposal =
        |request: StoreRequest| pb::ProposeRequest { data: request.encode(), session: None };
    let put = |key: &'static str, lease| etcd::PutRequest {
        key: key.into(),
        lease,
        ..Default::default()
    };
    for (id, key, allowed) in [(1, "web/own", true), (2, "secret", false), (3, "x", false)] {
        let grant = etcd::LeaseGrantRequest { ttl: 600, id };
        call(&admin, "/etcdserverpb.Lease/LeaseGrant", grant).await.unwrap();
        for key in [key, "web/first"] {
            call(&admin, "/etcdserverpb.KV/Put", put(key, id)).await.unwrap();
        }
        let failure = Some(etcd::request_op::Request::RequestPut(put("web/a", id)));
        let failure = vec![etcd::RequestOp { request: failure }];
        let txn = etcd::TxnRequest { failure, ..Default::default() };
        let expected = if allowed { Ok(()) } else { Err(Code::PermissionDenied) };
        assert_eq!(call(&web, "/etcdserverpb.KV/Put", put("web/a", id)).await, expected);
        assert_eq!(call(&web, "/etcdserverpb.KV/Txn", txn.clone()).await, expected);
        let renew = StoreRequest::Renew(etcd::LeaseKeepAliveRequest { id });
        let other = StoreRequest::Put(put("web/b", 0));
        let requests = [StoreRequest::Put(put("web/a", id)), StoreRequest::Txn(txn), renew];
        for request in requests.clone() {
            assert_eq!(call(&web, "ManagementRpc/Propose", proposal(request)).await, expected);
        }
        let writes: Vec<_> = requests.into_iter().chain([other]).map(proposal).collect();
        let writes = Request::new(stream::iter(writes));
        let responses: Vec<pb::ProposeResponse> =
            exchange(web.clone(), "ManagementRpc/ProposeStream", writes).await.unwrap();
        let done: Vec<_> = responses.iter().map(|reply| reply.success).collect();
        assert_eq!(done, [allowed, allowed, allowed, true]);
        let revoke = proposal(StoreRequest::Revoke(Revoke::new(id)));
        assert_eq!(call(&web, "ManagementRpc/Propose", revoke).await, expected);
    }
}

#[tokio::test]
async fn builder_sets_tls_permissions_and_limits_without_a_file() {
    let cluster = Cluster::new(1);
    certs(&cluster, &["web"]);
    fs::remove_file(cluster.config()).unwrap();
    let dir = cluster.dir.path();
    let id = NodeId(1);
    let mut spec = ClusterSpec::new("test", &[(id, &cluster.peer_address(1))], dir).unwrap();
    spec.nodes[0].client = cluster.client_address(1);
    spec.nodes[0].http = cluster.http_address(1);
    let permissions = ClientRights::Limited { read: Vec::new(), write: vec!["web/".to_owned()] };
    let rules = AccessRules::from([("web".to_owned(), permissions)]);
    let builder = || ServerBuilder::new(spec.clone(), id).access(rules.clone());
    let with_tls = |certs| builder().tls(TlsFiles::new(dir.join(certs), "test"));
    let stop = CancellationToken::new();
    let run = |builder: ServerBuilder| builder.run::<KvStore>(stop.clone());

    assert_matches!(run(builder()).await, Err(ServerError::Settings { .. }));
    assert_matches!(run(with_tls("certs").memory(1)).await, Err(ServerError::Settings { .. }));
    assert_matches!(run(with_tls("missing")).await, Err(ServerError::Tls { .. }));

    let client = async {
        let address = cluster.client_address(1);
        until("the port", async || TcpStream::connect(&address).await.is_ok()).await;
        let web = connect(&cluster, "web").await;
        call(&web, "Kv/Put", put("web/a")).await.unwrap();
        let large = pb::PutRequest { value: vec![0; 8 << 10].into(), ..put("web/a") };
        for (request, reason) in [(put("secret"), Reason::Denied), (large, Reason::OverQuota)] {
            let request = Request::new(stream::iter([request]));
            let status = exchange::<_, ()>(web.clone(), "Kv/Put", request).await.unwrap_err();
            assert_eq!(status.metadata().get("raft-reason").unwrap(), &(reason as i32).to_string());
        }
        let request = Request::new(stream::iter([()]));
        let memory: Vec<pb::GetMemoryResponse> =
            exchange(web, "ClusterRpc/GetMemory", request).await.unwrap();
        assert_eq!((memory[0].budget_bytes, memory[0].quota_bytes), (100 << 20, 4 << 10));
        stop.cancel();
    };
    let (ended, ()) = tokio::join!(run(with_tls("certs").memory(100 << 20).quota(4 << 10)), client);
    ended.unwrap();
}

#[tokio::test]
async fn cluster_file_from_a_pipe_sets_the_permissions() {
    let mut cluster = Cluster::new(1);
    certs(&cluster, &["web"]);
    let text = fs::read_to_string(cluster.config()).unwrap();
    let (reader, mut writer) = std::io::pipe().unwrap();
    write!(writer, "{text}\naccess: {{{PERMISSIONS}}}\n").unwrap();
    drop(writer);
    let mut command = server(Path::new("/dev/stdin"), 1);
    command.stdin(reader).current_dir(cluster.dir.path());
    cluster.run(1, command);
    logged(&cluster, "ready").await;
    let web = connect(&cluster, "web").await;
    assert_eq!(call(&web, "Kv/Put", put("web/a")).await, Ok(()));
    assert_eq!(call(&web, "Kv/Put", put("secret")).await, Err(Code::PermissionDenied));
}

#[tokio::test]
async fn revocation_aborts_only_that_clients_calls() {
    let cluster = started().await;
    // This client delays its HTTP/2 preface.
    let mut silent = dial(&cluster, "web").await;
    let web = connect(&cluster, "web").await;
    let backup = connect(&cluster, "backup").await;
    let revoked = [
        PendingCall::new(&web, "ManagementRpc/Query", query("web/a")).await,
        PendingCall::new(&web, "ManagementRpc/Propose", propose("web/a")).await,
        PendingCall::new(&web, "Kv/Put", put("web/a")).await,
        PendingCall::new(&web, "/etcdserverpb.KV/Put", put("web/a")).await,
        PendingCall::new(&backup, "ClusterRpc/Backup", ()).await,
    ];
    let kept = PendingCall::new(&connect(&cluster, "admin").await, "Kv/Put", put("other")).await;
    edit(&cluster, |text| text.replace(PERMISSIONS, "admin: all, web: {read: [other/]}"));
    for call in revoked {
        call.expect_aborted().await;
    }
    let closed = timeout(TIME_LIMIT, silent.read_to_end(&mut Vec::new())).await;
    assert!(closed.is_ok(), "the connection is still open");
    kept.expect_response().await;
}

#[tokio::test]
async fn a_ca_rotation_aborts_only_the_calls_of_the_removed_ca() {
    let cluster = started().await;
    let pending =
        async || PendingCall::new(&connect(&cluster, "admin").await, "Kv/Put", put("a")).await;
    let reloads = || cluster.log(1).matches("reloaded certificates").count();
    let step = async |arguments: &[&str]| {
        let before = reloads();
        certs(&cluster, arguments);
        until("the reload", async || before < reloads()).await;
    };
    let old = pending().await;
    step(&["--new-authority"]).await;
    step(&["--node", "2"]).await;
    let new = pending().await;
    step(&["--remove-old-authority"]).await;
    old.expect_aborted().await;
    new.expect_response().await;
}

#[tokio::test]
async fn node_certificate_has_permissions_only_while_a_member() {
    let cluster = started().await;
    let admin = ManagementRpcClient::new(channel(dial(&cluster, "admin").await).await);
    let set_members = async |ids: &[u64]| {
        let member = |&id: &u64| {
            cluster
                .member(id, if id == 1 { pb::MemberRole::Voter } else { pb::MemberRole::Learner })
        };
        let members = ids.iter().map(member).collect();
        let request = pb::SetConfigurationRequest { members, ..Default::default() };
        let header = admin.clone().set_configuration(request).await.unwrap().into_inner().header;
        assert!(header.as_ref().unwrap().success, "{header:?}");
    };
    let read =
        async || call(&connect(&cluster, "n2").await, "ManagementRpc/Query", query("secret")).await;
    assert_eq!(read().await, Err(Code::PermissionDenied));
    set_members(&[1, 2]).await;
    assert_eq!(read().await, Ok(()));
    let pending = PendingCall::new(&connect(&cluster, "n2").await, "Kv/Put", put("secret")).await;
    let mut peer =
        Grpc::new(channel(dial_at(&cluster, "n2", &cluster.peer_address(1)).await).await);
    peer.ready().await.unwrap();
    let writes = Request::new(stream::iter([propose("secret")]).chain(stream::pending()));
    let path = "/raft.v1.Forward/ProposeStream".try_into().unwrap();
    let codec = ProstCodec::<_, pb::ProposeResponse>::default();
    let mut forwarded = peer.streaming(writes, path, codec).await.unwrap().into_inner();
    assert!(forwarded.message().await.unwrap().unwrap().success);
    set_members(&[1]).await;
    assert_eq!(read().await, Err(Code::PermissionDenied));
    pending.expect_aborted().await;
    let end = timeout(TIME_LIMIT, forwarded.message()).await.expect("the stream is still open");
    assert_eq!(end.ok().flatten(), None);
}

#[tokio::test]
async fn the_file_of_another_cluster_gives_no_permissions() {
    let cluster = started().await;
    edit(&cluster, |text| {
        text.replace("name: test", "name: other").replace(PERMISSIONS, "web: all")
    });
    logged(&cluster, "has permissions for a cluster other than").await;
    let read = call(&connect(&cluster, "web").await, "ManagementRpc/Query", query("secret")).await;
    assert_eq!(read, Err(Code::PermissionDenied));
}

/// A file or a directory with all its content.
fn tree(path: &Path) -> Vec<PathBuf> {
    let entries = fs::read_dir(path).into_iter().flatten();
    entries.flat_map(|entry| tree(&entry.unwrap().path())).chain([path.to_owned()]).collect()
}

#[tokio::test]
async fn only_the_owner_can_read_the_data() {
    let mut cluster = Cluster::with(1, "raft: {snapshot: {entries: 2, trailing: 1}}\n");
    let data = cluster.data_dir(1);
    let recordings = cluster.recordings();
    let open_paths = || {
        let is_open = |path: &PathBuf| {
            path.metadata().is_ok_and(|metadata| metadata.permissions().mode() & 0o77 != 0)
        };
        tree(&data)
            .into_iter()
            .chain(tree(&recordings))
            .filter(|path| *path != recordings)
            .filter(is_open)
            .collect::<Vec<_>>()
    };
    let command = server(&cluster.config(), 1);
    let mut shell = Process::new("sh");
    shell.args(["-c", "umask 0; exec \"$@\"", "sh"]).arg(command.get_program());
    shell.args(command.get_args()).arg("--record").arg(&recordings);
    cluster.run(1, shell);
    for key in ["a", "b", "c"] {
        cluster.put(key, b"1").await;
    }
    until("a snapshot", async || cluster.status(1).await.snapshot_index > 0).await;
    cluster.kill(1);
    assert_eq!(open_paths(), [] as [PathBuf; 0]);

    // Older versions left such modes behind.
    for path in tree(&data) {
        fs::set_permissions(path, Permissions::from_mode(0o755)).unwrap();
    }
    let link = data.join("link");
    let outside = cluster.config();
    std::os::unix::fs::symlink(&outside, &link).unwrap();
    fs::set_permissions(&outside, Permissions::from_mode(0o644)).unwrap();
    cluster.start(1);
    assert_eq!(cluster.get("a").await.unwrap(), b"1");
    assert_eq!(open_paths(), [link], "the target of a link is not the node's");
}

/// Neither an unrelated entry nor a new permission ends a stream, which can use that permission.
#[tokio::test]
async fn a_watch_ends_only_if_its_client_loses_a_permission() {
    use etcd::watch_request::RequestUnion;

    let cluster = started().await;
    let create = |key: &'static str| {
        let create = etcd::WatchCreateRequest { key: key.into(), ..Default::default() };
        etcd::WatchRequest { request_union: Some(RequestUnion::CreateRequest(create)) }
    };
    let (requests, received) = tokio::sync::mpsc::channel(1);
    let mut client =
        etcd::watch_client::WatchClient::new(channel(dial(&cluster, "web").await).await);
    let stream = tokio_stream::wrappers::ReceiverStream::new(received);
    requests.send(create("web/a")).await.unwrap();
    let mut responses = client.watch(stream).await.unwrap().into_inner();
    assert!(responses.message().await.unwrap().unwrap().created);

    let extended = "new: all, web: {read: [web/, more/]";
    edit(&cluster, |text| text.replace("web: {read: [web/]", extended));
    let is_permitted = async || {
        requests.send(create("more/a")).await.unwrap();
        (!responses.message().await.unwrap().unwrap().canceled).then_some(())
    };
    until("the new permission", is_permitted).await;
    call(&connect(&cluster, "admin").await, "Kv/Put", put("web/a")).await.unwrap();
    assert_eq!(responses.message().await.unwrap().unwrap().events.len(), 1);

    edit(&cluster, |text| text.replace(", more/]", "]"));
    assert!(!matches!(timeout(TIME_LIMIT, responses.message()).await.unwrap(), Ok(Some(_))));
}
