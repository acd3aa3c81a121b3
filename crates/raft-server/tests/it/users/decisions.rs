//! A golden test of a real node's authorisation decisions, for each type of client and method.
//! `UPDATE_GOLDENFILES=1` updates `decisions.txt`.

use std::fmt::Write as _;
use std::io::Write as _;

use futures_util::future::join_all;
use goldenfile::Mint;
use raft_api::pb;

use super::*;
use crate::permissions::{dial, edit};
use crate::tls::{certs, channel, logged};

const ACCESS: &str =
    "access: {admin: all, reader: {read: ['']}, writer: {read: [web/], write: [web/]}}\n";

/// One column for each kind of method.
const COLUMNS: [&str; 8] =
    ["AuthStatus", "MemberList", "Txn", "Watch", "LeaseGrant", "Get", "Put", "LeaseLeases"];

/// A cluster file, and the certificates of its clients. Without certificates, the node has no TLS.
struct Setup {
    title: &'static str,
    access: &'static str,
    trusts_certificates: bool,
    /// `web` is also a user, `guest` is not, and `n9` is a node that is not a member.
    certificates: &'static [&'static str],
}

const SETUPS: [Setup; 4] = [
    Setup { title: "without TLS", access: "", trusts_certificates: true, certificates: &[] },
    Setup {
        title: "without `access`",
        access: "",
        trusts_certificates: true,
        certificates: &["admin", "web", "guest", "n1", "n9"],
    },
    Setup {
        title: "with `access`",
        access: ACCESS,
        trusts_certificates: true,
        certificates: &["admin", "reader", "writer", "web", "guest"],
    },
    Setup {
        title: "with `access`, and certificates name no users",
        access: ACCESS,
        trusts_certificates: false,
        certificates: &["writer", "web"],
    },
];

impl Setup {
    /// Starts a node. Returns a client for each certificate.
    async fn start(&self) -> (Cluster, Vec<(&'static str, Caller)>) {
        let trusts = self.trusts_certificates;
        let auth = AUTH.replace('}', &format!(", certificates: {trusts}}}"));
        let mut cluster = Cluster::with(1, &auth);
        fs::write(cluster.dir.path().join("root.txt"), ROOT_PASSWORD).unwrap();
        if !self.certificates.is_empty() {
            certs(&cluster, &["--node=9", "web", "guest", "reader", "writer"]);
            edit(&cluster, |text| format!("{text}\n{}", self.access));
        }
        cluster.start(1);
        logged(&cluster, "set the root password from its file").await;
        let mut clients = Vec::new();
        for &name in self.certificates {
            let channel = channel(dial(&cluster, name).await).await;
            clients.push((name, Caller { channel, token: None }));
        }
        if clients.is_empty() {
            clients.push(("none", Caller::at(&cluster, 1).await));
        }
        (cluster, clients)
    }

    async fn table(&self) -> String {
        let (_cluster, clients) = self.start().await;
        let root = clients[0].1.log_in("root", ROOT_PASSWORD).await.unwrap();
        let tokens = tokens(&root).await;
        let mut table = format!("# {}\n", self.title);
        add_row(&mut table, ["users", "certificate", "token"].into_iter().chain(COLUMNS));
        for users in ["enabled", "disabled"] {
            if users == "disabled" {
                root.call("Auth/AuthDisable", ()).await.unwrap();
            }
            for (certificate, client) in &clients {
                for (name, token) in &tokens {
                    let caller = Caller { token: token.clone(), ..client.clone() };
                    check_unknown_methods(&caller, certificate).await;
                    let responses = responses(&caller).await;
                    add_row(&mut table, [users, certificate, name].into_iter().chain(responses));
                }
            }
        }
        table
    }
}

/// An unknown method is unimplemented for every client, unless its certificate is rejected.
async fn check_unknown_methods(caller: &Caller, certificate: &str) {
    let expected = if certificate == "n9" { Code::PermissionDenied } else { Code::Unimplemented };
    for method in ["KV/NewMethod", "/raft.v1.PeerRpc/Stream", "/new.Service/Method"] {
        assert_eq!(caller.call(method, ()).await, Err(expected), "{certificate} {method}");
    }
}

fn add_row<'a>(table: &mut String, cells: impl Iterator<Item = &'a str>) {
    let row = cells.map(|cell| format!("{cell:11}")).collect::<Vec<_>>().join(" ");
    writeln!(table, "{}", row.trim_end()).unwrap();
}

/// Adds the users and returns each kind of token.
async fn tokens(root: &Caller) -> [(&'static str, Option<String>); 6] {
    root.add_user("web").await;
    root.add_user("gone").await;
    let deleted = root.log_in("gone", PASSWORD).await.unwrap().token;
    root.call("Auth/UserDelete", "gone".to_owned()).await.unwrap();
    let web = root.log_in("web", PASSWORD).await.unwrap().token.unwrap();
    let (signed, _signature) = web.rsplit_once('.').unwrap();
    [
        ("none", None),
        ("root", root.token.clone()),
        ("web", Some(web.clone())),
        ("deleted", deleted),
        ("unsigned", Some(format!("{signed}.AAAA"))),
        ("unreadable", Some("token".to_owned())),
    ]
}

/// The responses in the order of [`COLUMNS`].
async fn responses(caller: &Caller) -> [&'static str; 8] {
    let grant = etcd::LeaseGrantRequest { ttl: 60, id: 0 };
    let put = pb::PutRequest { key: "web/a".into(), ..Default::default() };
    [
        caller.call("Auth/AuthStatus", ()).await,
        caller.call("Cluster/MemberList", ()).await,
        caller.call("KV/Txn", ()).await,
        watch(caller).await,
        caller.call("Lease/LeaseGrant", grant).await,
        caller.call("/raft.v1.Kv/Get", "web/a".to_owned()).await,
        caller.call("/raft.v1.Kv/Put", put).await,
        caller.call("Lease/LeaseLeases", ()).await,
    ]
    .map(|response| match response {
        Ok(()) => "ok",
        Err(Code::PermissionDenied) => "denied",
        Err(Code::InvalidArgument) => "no-user",
        Err(Code::Unauthenticated) => "bad-login",
        Err(Code::Cancelled) => "no-watcher",
        Err(code) => panic!("{code:?}"),
    })
}

/// Fails with [`Code::Cancelled`] if the node opens the stream, but rejects the watcher.
async fn watch(caller: &Caller) -> Result<(), Code> {
    let create = etcd::WatchCreateRequest { key: "web/a".into(), ..Default::default() };
    let request = etcd::WatchRequest { request_union: Some(RequestUnion::CreateRequest(create)) };
    let response = caller.request::<WatchResponse>("Watch/Watch", request).await;
    if response.map_err(|status| status.code())?.canceled { Err(Code::Cancelled) } else { Ok(()) }
}

#[tokio::test]
async fn each_client_gets_the_recorded_responses() {
    let tables = join_all(SETUPS.iter().map(Setup::table)).await;
    let mut mint = Mint::new("tests/it/users");
    let mut file = mint.new_goldenfile("decisions.txt").unwrap();
    file.write_all(tables.join("\n").as_bytes()).unwrap();
}
