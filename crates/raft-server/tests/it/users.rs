//! Password authentication and RBAC: no route bypasses them, and changes reach all nodes.

mod audit;
mod changes;
mod clients;
mod decisions;
mod restarts;
pub(crate) mod routes;
mod streams;

use std::fs;

use futures_util::stream::{self, Stream, StreamExt as _};
use prost::Message;
use raft_api::etcd::permission::Type;
use raft_api::etcd::watch_request::RequestUnion;
use raft_api::etcd::{self, Permission, WatchResponse};
use test_support::{Cluster, connect, until};
use tokio::sync::mpsc;
use tonic::client::Grpc;
use tonic::transport::Channel;
use tonic::{Code, Request, Status, Streaming};
use tonic_prost::ProstCodec;

const ROOT_PASSWORD: &str = "r00t-s3cr3t";
const PASSWORD: &str = "w3b-s3cr3t";

/// The `auth` section of all these clusters.
const AUTH: &str = "auth: {root_password_file: root.txt, bcrypt_cost: 4}\n";

/// A client of one node, with or without a token.
#[derive(Clone)]
struct Caller {
    channel: Channel,
    token: Option<String>,
}

/// The field that the responses of `Backup` and `Snapshot` have in common.
#[derive(Message)]
struct FileChunk {
    #[prost(bytes = "bytes", tag = "3")]
    blob: bytes::Bytes,
}

/// Starts a cluster with a root password, in which `web` may use the `web/` prefix.
async fn started(size: usize, more: &str) -> (Cluster, Caller) {
    let mut cluster = Cluster::with(size, &format!("{AUTH}{more}"));
    fs::write(cluster.dir.path().join("root.txt"), format!("{ROOT_PASSWORD}\n")).unwrap();
    cluster.start_all();
    let root = set_up(&cluster).await;
    (cluster, root)
}

async fn set_up(cluster: &Cluster) -> Caller {
    let anonymous = Caller::at(cluster, 1).await;
    until("a password", async || anonymous.log_in("root", ROOT_PASSWORD).await.is_ok()).await;
    let root = anonymous.log_in("root", ROOT_PASSWORD).await.unwrap();
    root.add_user("web").await;
    root
}

impl Caller {
    async fn at(cluster: &Cluster, id: u64) -> Self {
        Self { channel: connect(&cluster.client_address(id)).await, token: None }
    }

    /// The same client at another node.
    async fn moved(&self, cluster: &Cluster, id: u64) -> Self {
        Self { token: self.token.clone(), ..Self::at(cluster, id).await }
    }

    async fn log_in(&self, name: &str, password: &str) -> Result<Self, Status> {
        let request = etcd::AuthenticateRequest { name: name.into(), password: password.into() };
        let response: etcd::AuthenticateResponse =
            self.request("Auth/Authenticate", request).await?;
        Ok(Self { token: Some(response.token), ..self.clone() })
    }

    /// Adds a user, and a role of the same name for the prefix `NAME/`.
    async fn add_user(&self, name: &str) {
        let perm = Some(Permission {
            perm_type: Type::Readwrite.into(),
            key: format!("{name}/").into(),
            range_end: format!("{name}0").into(),
        });
        let user = etcd::AuthUserAddRequest {
            name: name.into(),
            password: PASSWORD.into(),
            ..Default::default()
        };
        self.call("Auth/UserAdd", user).await.unwrap();
        self.call("Auth/RoleAdd", name.to_owned()).await.unwrap();
        let permission = etcd::AuthRoleGrantPermissionRequest { name: name.into(), perm };
        self.call("Auth/RoleGrantPermission", permission).await.unwrap();
        self.call("Auth/UserGrantRole", role_request(name, name)).await.unwrap();
    }

    /// Starts a call. `method` is a full path, or a method in etcd's package, such as `KV/Put`.
    /// With `stays_open`, the request stream is not closed.
    async fn start_call<A: Message + Default + 'static>(
        &self,
        method: &str,
        message: impl Message + 'static,
        stays_open: bool,
    ) -> Result<Streaming<A>, Status> {
        let rest = stream::pending().take(usize::from(stays_open));
        self.send(method, stream::iter([message]).chain(rest)).await
    }

    async fn send<A: Message + Default + 'static>(
        &self,
        method: &str,
        messages: impl Stream<Item: Message + 'static> + Send + 'static,
    ) -> Result<Streaming<A>, Status> {
        let mut request = Request::new(messages);
        if let Some(token) = &self.token {
            request.metadata_mut().insert("token", token.parse().unwrap());
        }
        let package = if method.starts_with('/') { "" } else { "/etcdserverpb." };
        let mut grpc = Grpc::new(self.channel.clone());
        let path = format!("{package}{method}");
        grpc.ready().await.map_err(|error| Status::unavailable(error.to_string()))?;
        Ok(grpc
            .streaming(request, path.try_into().unwrap(), ProstCodec::default())
            .await?
            .into_inner())
    }

    /// Like [`Self::start_call`], but also returns a sender for further requests.
    async fn open_stream<Q: Message + 'static, A: Message + Default + 'static>(
        &self,
        method: &str,
        first: Q,
    ) -> (mpsc::Sender<Q>, Streaming<A>) {
        let (sender, mut receiver) = mpsc::channel(1);
        sender.try_send(first).unwrap();
        let requests = stream::poll_fn(move |context| receiver.poll_recv(context));
        (sender, self.send(method, requests).await.unwrap())
    }

    async fn request<A: Message + Default + 'static>(
        &self,
        method: &str,
        message: impl Message + 'static,
    ) -> Result<A, Status> {
        Ok(self.start_call(method, message, false).await?.message().await?.unwrap_or_default())
    }

    async fn call(&self, method: &str, message: impl Message + 'static) -> Result<(), Code> {
        self.request(method, message).await.map_err(|status| status.code())
    }

    async fn put(&self, key: &str) -> Result<(), Code> {
        self.call("KV/Put", put(key)).await
    }

    /// Returns the stream, and the response to the create request.
    async fn watch(&self, key: &str, range_end: &str) -> (Streaming<WatchResponse>, WatchResponse) {
        let create = etcd::WatchCreateRequest {
            key: key.to_owned().into(),
            range_end: range_end.to_owned().into(),
            ..Default::default()
        };
        let request =
            etcd::WatchRequest { request_union: Some(RequestUnion::CreateRequest(create)) };
        let mut stream = self.start_call("Watch/Watch", request, true).await.unwrap();
        let first = stream.message().await.unwrap().unwrap();
        (stream, first)
    }
}

fn put(key: &str) -> etcd::PutRequest {
    etcd::PutRequest { key: key.to_owned().into(), ..Default::default() }
}

/// The request that grants or revokes a role.
fn role_request(user: &str, role: &str) -> etcd::AuthUserGrantRoleRequest {
    etcd::AuthUserGrantRoleRequest { user: user.into(), role: role.into() }
}
