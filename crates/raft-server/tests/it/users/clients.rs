//! Client library logins, and certificate-based users.

use raft_sdk::internal::commands;
use raft_sdk::{Client, FaultCause, Keys, Login, Options, StoreError};
use test_support::{TIME_LIMIT, within};

use super::*;
use crate::handles::{SHORT_TTL, spawn_waiter};
use crate::permissions::{dial, edit};
use crate::tls::{certs, channel, logged};

fn client(cluster: &Cluster, login: Option<Login>) -> Client {
    let options = Options::new(cluster.ids().map(|id| cluster.client_address(id)));
    Client::new(Options { operation_timeout: TIME_LIMIT, attempt_timeout: TIME_LIMIT, ..options })
        .with_login(login)
}

fn cause<T: std::fmt::Debug>(result: Result<T, StoreError>) -> Option<FaultCause> {
    let Err(StoreError::Failed(failed)) = result else { panic!("{result:?}") };
    failed.reasons.iter().find_map(|(_, fault)| fault.cause)
}

#[tokio::test]
async fn library_logs_in_and_reports_rejection_causes() {
    let (cluster, _root) = started(1, "").await;
    let web = client(&cluster, Some(Login::new("web", PASSWORD))).kv();
    web.put("web/a", "1").await.unwrap();
    web.lock("web/lock", TIME_LIMIT).await.unwrap().unlock().await.unwrap();
    assert_eq!(cause(web.put("secret", "1").await), Some(FaultCause::Denied));
    assert_eq!(cause(web.get("secret").await), Some(FaultCause::Denied));
    assert_eq!(cause(web.watch(Keys::prefix("web")).await), Some(FaultCause::Denied));
    for login in [None, Some(Login::new("web", "guess"))] {
        let other = client(&cluster, login);
        other.get_leader().await.unwrap();
        assert_eq!(cause(other.kv().put("web/a", "2").await), Some(FaultCause::Credentials));
        assert_eq!(cause(other.kv().get("web/a").await), Some(FaultCause::Credentials));
    }
    assert!(!format!("{web:?}").contains(PASSWORD));
}

#[tokio::test]
async fn library_logs_in_again_without_losing_a_write_or_an_event() {
    let (cluster, root) = started(1, "").await;
    let file = cluster.dir.path().join("web.txt");
    fs::write(&file, PASSWORD).unwrap();
    root.call("Auth/AuthDisable", ()).await.unwrap();
    let web = client(&cluster, Some(Login::from_file("web", &file).unwrap()));
    let mut watch = web.kv().watch(Keys::prefix("web/")).await.unwrap();
    let changes = async {
        root.call("Auth/AuthEnable", ()).await.unwrap();
        // Some tokens are invalidated before their first use.
        for _ in 0..40 {
            root.call("Auth/UserChangePassword", role_request("web", PASSWORD)).await.unwrap();
        }
    };
    let appends = async {
        for _ in 0..100 {
            commands::append(&web, "web/list".into(), "x".into()).await.unwrap();
            web.kv().get("web/list").await.unwrap();
        }
    };
    tokio::join!(changes, appends);
    fs::write(&file, "new").unwrap();
    root.call("Auth/UserChangePassword", role_request("web", "new")).await.unwrap();
    assert_eq!(commands::append(&web, "web/list".into(), "x".into()).await.unwrap().value, 101);
    let mut appended = 0;
    while appended < 101 {
        appended +=
            watch.next().await.unwrap().iter().filter(|event| event.key() == "web/list").count();
    }
    assert_eq!(appended, 101);
}

#[tokio::test]
async fn certificate_users_can_be_disabled() {
    let auth = "auth: {root_password_file: root.txt, bcrypt_cost: 4, certificates: false}\n";
    let mut cluster = Cluster::with(1, auth);
    fs::write(cluster.dir.path().join("root.txt"), ROOT_PASSWORD).unwrap();
    certs(&cluster, &["root"]);
    cluster.start(1);
    logged(&cluster, "set the root password from its file").await;
    let named = with_certificate(&cluster, "root").await;
    assert_eq!(named.put("key").await, Err(Code::Unauthenticated));
    named.log_in("root", ROOT_PASSWORD).await.unwrap().put("key").await.unwrap();
}

/// Permissions in the cluster file take precedence over a user's. A token takes precedence over the
/// certificate.
#[tokio::test]
async fn certificate_maps_to_a_user_unless_the_file_lists_it() {
    for access in ["", "access: {admin: all, reader: {read: ['']}}\n"] {
        let mut cluster = Cluster::with(1, AUTH);
        fs::write(cluster.dir.path().join("root.txt"), ROOT_PASSWORD).unwrap();
        certs(&cluster, &["web", "reader"]);
        edit(&cluster, |text| format!("{text}\n{access}"));
        cluster.start(1);
        logged(&cluster, "set the root password from its file").await;
        let named = async |name| with_certificate(&cluster, name).await;
        let admin = named("admin").await;
        let web = named("web").await;
        let reader = named("reader").await;
        let denied = Err(Code::PermissionDenied);
        let is_listed = !access.is_empty();
        assert_eq!(web.put("web/a").await, denied);
        let root = reader.log_in("root", ROOT_PASSWORD).await.unwrap();
        root.add_user("web").await;
        root.add_user("reader").await;
        assert_eq!([web.put("web/a").await, web.put("secret").await], [Ok(()), denied]);
        assert_eq!(admin.put("secret").await, Ok(()));
        assert_eq!(reader.put("reader/a").await.is_ok(), !is_listed);
        assert_eq!(reader.call("KV/Range", "secret".to_owned()).await.is_ok(), is_listed);
        let (mut watch, _created) = web.watch("web/a", "").await;
        root.call("Auth/AuthDisable", ()).await.unwrap();
        assert_eq!(web.put("secret").await, denied);
        watch.message().await.unwrap_err();
    }
}

/// `admin` keeps its permissions throughout, and `stranger` never has any.
#[tokio::test]
async fn enabling_passwords_with_a_rolling_restart_locks_nobody_out() {
    let mut cluster = Cluster::new(3);
    fs::write(cluster.dir.path().join("root.txt"), ROOT_PASSWORD).unwrap();
    certs(&cluster, &["web", "stranger"]);
    cluster.start_all();
    logged(&cluster, "ready").await;
    let admin = with_certificate(&cluster, "admin").await;
    until("a leader", async || admin.put("first").await.is_ok()).await;
    admin.add_user("web").await;
    let denied = Err(Code::PermissionDenied);
    assert_eq!(puts_at_node_1(&cluster).await, [Ok(()), denied, denied]);

    edit(&cluster, |text| format!("{text}\n{AUTH}"));
    cluster.kill(3);
    cluster.start(3);
    let web = with_certificate(&cluster, "web").await;
    until("authentication", async || web.put("web/a").await.is_ok()).await;
    assert_eq!(puts_at_node_1(&cluster).await, [Ok(()), Ok(()), denied], "n1 has not restarted");
}

async fn with_certificate(cluster: &Cluster, name: &str) -> Caller {
    Caller { channel: channel(dial(cluster, name).await).await, token: None }
}

/// The results of a write by `admin`, `web` and `stranger`.
async fn puts_at_node_1(cluster: &Cluster) -> [Result<(), Code>; 3] {
    let put = async |name| with_certificate(cluster, name).await.put("web/a").await;
    [put("admin").await, put("web").await, put("stranger").await]
}

#[tokio::test]
async fn handles_report_a_revoked_permission() {
    let (cluster, root) = started(1, "").await;
    let kv = client(&cluster, Some(Login::new("web", PASSWORD))).kv();
    let mut watch = kv.watch(Keys::one("web/k")).await.unwrap();
    let mut mirror = kv.mirror(Keys::one("web/k")).await.unwrap();
    let holder = kv.lock("web/lock", TIME_LIMIT).await.unwrap();
    let waiter = spawn_waiter(&cluster, &kv, "web/lock", TIME_LIMIT).await;
    let lease = kv.lease(SHORT_TTL).await.unwrap();
    kv.put_with_lease("web/service", "", lease.id()).await.unwrap();

    root.call("Auth/UserRevokeRole", role_request("web", "web")).await.unwrap();
    for result in [
        within(watch.next()).await.map(drop),
        within(mirror.changed()).await,
        Err(within(holder.keep_alive().loss()).await),
        within(waiter).await.map(drop),
        Err(within(lease.loss()).await),
        Err(within(lease.ended()).await),
    ] {
        assert_eq!(cause(result), Some(FaultCause::Denied));
    }
}

#[tokio::test]
async fn handles_continue_after_authentication_is_disabled() {
    let (cluster, root) = started(1, "").await;
    let kv = client(&cluster, Some(Login::new("web", PASSWORD))).kv();
    let mut mirror = kv.mirror(Keys::one("web/k")).await.unwrap();
    let holder = kv.lock("web/lock", SHORT_TTL).await.unwrap();
    let waiter = spawn_waiter(&cluster, &kv, "web/lock", TIME_LIMIT).await;

    root.call("Auth/AuthDisable", ()).await.unwrap();
    Caller::at(&cluster, 1).await.call("Auth/UserDelete", "web".to_owned()).await.unwrap();
    let expiry = holder.keep_alive().expires_at();
    until("a renewal", async || expiry < holder.keep_alive().expires_at()).await;
    kv.put("web/k", "").await.unwrap();
    within(mirror.changed()).await.unwrap();
    holder.unlock().await.unwrap();
    within(waiter).await.unwrap().unlock().await.unwrap();
}

#[tokio::test]
async fn lock_survives_a_password_rotation() {
    let (cluster, root) = started(1, "").await;
    let file = cluster.path("web.txt");
    fs::write(&file, PASSWORD).unwrap();
    let kv = client(&cluster, Some(Login::from_file("web", &file).unwrap())).kv();
    let holder = kv.lock("web/lock", TIME_LIMIT).await.unwrap();
    let waiter = spawn_waiter(&cluster, &kv, "web/lock", TIME_LIMIT).await;
    let mut watch = kv.watch(Keys::one("web/k")).await.unwrap();

    root.call("Auth/UserChangePassword", role_request("web", "new")).await.unwrap();
    for _ in 0..2 {
        assert_eq!(cause(within(watch.next()).await), Some(FaultCause::Credentials));
    }
    fs::write(&file, "new").unwrap();
    kv.put("web/k", "").await.unwrap();
    assert_eq!(within(watch.next()).await.unwrap().len(), 1);
    assert!(!holder.keep_alive().is_lost());
    holder.unlock().await.unwrap();
    within(waiter).await.unwrap().unlock().await.unwrap();
}
