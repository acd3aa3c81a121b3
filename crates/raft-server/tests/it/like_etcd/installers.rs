//! A member starts with the settings that real installers and test tools give to etcd.

use std::fs;
use std::process::{Command, Stdio};

use rcgen::{BasicConstraints, CertificateParams, IsCa, Issuer, KeyPair};
use test_support::{Cluster, until};

use super::{installed, raft_server};

const PLAIN: &str = "--listen-client-urls http://CLIENT --advertise-client-urls http://CLIENT \
                     --listen-peer-urls http://PEER";
const SECURE: &str = "--listen-client-urls https://CLIENT --advertise-client-urls https://CLIENT \
    --listen-peer-urls https://PEER --initial-advertise-peer-urls https://PEER \
    --initial-cluster default=https://PEER --cert-file own.pem --key-file own.pem \
    --trusted-ca-file ca.crt --client-cert-auth=true --peer-cert-file own.pem \
    --peer-key-file own.pem --peer-trusted-ca-file ca.crt --peer-client-cert-auth=true";

const SAMPLE_FILE: &str = "name: 'default'\ndata-dir:\nwal-dir:\nsnapshot-count: 10000\n\
    quota-backend-bytes: 0\nlisten-peer-urls: http://PEER\nlisten-client-urls: http://CLIENT\ncors:\n\
    advertise-client-urls: http://CLIENT\ndiscovery:\ndiscovery-fallback: 'proxy'\ninitial-cluster:\n\
    enable-v2: true\nproxy: 'off'\nforce-new-cluster: false\nlog-outputs: [stderr]\n\
    client-transport-security: {cert-file: , client-cert-auth: false, auto-tls: false}\n\
    cipher-suites: [TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256]\ntls-min-version: 'TLS1.2'";
const RKE2_FILE: &str = "listen-client-urls: https://CLIENT\nlisten-client-http-urls: https://HTTP\n\
    advertise-client-urls: https://CLIENT\nlisten-peer-urls: https://PEER\nlogger: zap\n\
    experimental-initial-corrupt-check: true\nexperimental-watch-progress-notify-interval: 5000000000\n\
    socket-options: {reuse-address: true, reuse-port: true}\n\
    client-transport-security: &tls\n  \
    {cert-file: own.pem, key-file: own.pem, trusted-ca-file: ca.crt, client-cert-auth: true}\n\
    peer-transport-security: *tls";

/// Each row has the tool, the client endpoint, and the settings: either variables and flags, or a
/// configuration file.
const SETTINGS: [(&str, &str, &str); 11] = [
    ("etcd's sample file", "http://CLIENT", SAMPLE_FILE),
    ("k3s and RKE2", "https://CLIENT", RKE2_FILE),
    (
        "kubeadm",
        "https://CLIENT",
        "SECURE --feature-gates InitialCorruptCheck=true --listen-metrics-urls http://HTTP",
    ),
    (
        "Talos",
        "https://HTTP",
        "SECURE --auto-tls=false --tls-min-version TLS1.3 --listen-client-http-urls https://HTTP",
    ),
    (
        "Kubespray",
        "https://CLIENT",
        "ETCD_METRICS=basic ETCD_PROXY=off ETCD_EXPERIMENTAL_INITIAL_CORRUPT_CHECK=True SECURE",
    ),
    (
        "a guide for Kubernetes from binaries",
        "https://CLIENT",
        "SECURE --auto-tls --peer-auto-tls --wal-dir default.etcd/wal --enable-v2",
    ),
    (
        "Bitnami's chart",
        "http://CLIENT",
        "ETCD_AUTH_TOKEN=jwt,priv-key=own.pem,sign-method=ES384,ttl=10m ETCD_LOG_LEVEL=INFO PLAIN",
    ),
    ("APISIX and Patroni", "http://CLIENT", "ETCD_ENABLE_V2=true PLAIN"),
    (
        "older envtest",
        "http://CLIENT",
        "PLAIN --listen-peer-urls http://localhost:0 --unsafe-no-fsync=true",
    ),
    (
        "the tests of Kubernetes",
        "unix://DIR/etcd.sock",
        "--listen-client-urls unix://DIR/etcd.sock --advertise-client-urls http://127.0.0.111:0 \
         --listen-peer-urls http://127.0.0.1:0",
    ),
    (
        "etcd's guide to automatic certificates",
        "https://CLIENT --insecure-skip-tls-verify",
        "--listen-client-urls https://CLIENT --auto-tls --listen-peer-urls https://PEER --peer-auto-tls",
    ),
];

/// A directory with the CA certificate `ca.crt`, and with a certificate and its key in `own.pem`.
fn prepared() -> Cluster {
    let cluster = Cluster::new(1);
    let mut params = CertificateParams::default();
    let key = KeyPair::generate().unwrap();
    params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
    params.distinguished_name.push(rcgen::DnType::CommonName, "authority");
    fs::write(cluster.dir.path().join("ca.crt"), params.self_signed(&key).unwrap().pem()).unwrap();
    let own = KeyPair::generate().unwrap();
    let hosts = ["127.0.0.1".to_owned()];
    let signed = CertificateParams::new(hosts).unwrap().signed_by(&own, &Issuer::new(params, key));
    fs::write(cluster.dir.path().join("own.pem"), signed.unwrap().pem() + &own.serialize_pem())
        .unwrap();
    cluster
}

#[tokio::test]
#[ignore = "long: scripts/check runs it"]
async fn member_takes_a_write_with_each_real_configuration() {
    let Some(etcdctl) = installed("etcdctl") else { return };
    for (user, endpoint, settings) in SETTINGS {
        let mut cluster = prepared();
        let dir = cluster.dir.path().to_owned();
        let filled = |text: &str| {
            let text = text.replace("SECURE", SECURE).replace("PLAIN", PLAIN);
            let text = text.replace("//CLIENT", &format!("//{}", cluster.client_address(1)));
            let text = text.replace("//PEER", &format!("//{}", cluster.peer_address(1)));
            let text = text.replace("//HTTP", &format!("//{}", cluster.http_address(1)));
            text.replace("//DIR", &format!("//{}", dir.display()))
        };
        let endpoint = filled(endpoint);
        let mut settings = filled(settings);
        if settings.contains('\n') {
            fs::write(dir.join("etcd.yml"), settings).unwrap();
            settings = "--config-file etcd.yml".to_owned();
        }
        let (variables, flags): (Vec<_>, Vec<_>) =
            settings.split(' ').partition(|setting| setting.starts_with("ETCD_"));
        let mut member = Command::new(raft_server());
        member.envs(variables.iter().filter_map(|variable| variable.split_once('=')));
        member.args(flags).current_dir(&dir).stdin(Stdio::null());
        cluster.run(1, member);
        let mut put = Command::new(&etcdctl);
        put.current_dir(&dir).args(["put", "k", "v", "--endpoints"]).args(endpoint.split(' '));
        if endpoint.starts_with("https") {
            put.args(["--cacert=ca.crt", "--cert=own.pem", "--key=own.pem"]);
        }
        until(user, async || {
            cluster.log(1).contains("ready to serve") || cluster.log(1).contains("error: ")
        })
        .await;
        let output = put.args(["--dial-timeout=30s", "--command-timeout=30s"]).output().unwrap();
        assert!(output.status.success(), "{user}: {output:?}\n{}", cluster.log(1));
    }
}
