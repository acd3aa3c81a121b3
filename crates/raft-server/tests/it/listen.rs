//! `cluster.listen`: a node's listen address differs from its advertised address. Beyond loopback,
//! it needs TLS.

use std::assert_matches;
use std::process::Command;

use test_support::{Cluster, has_ipv6, output, server, text, until};
use tokio::net::TcpStream;

use crate::permissions::edit;
use crate::tls::{certs, logged};

/// Creates a single-node cluster that listens on this host.
fn listening_at(host: &str) -> Cluster {
    let cluster = Cluster::new(1);
    let yaml = cluster.yaml("test", "");
    let with_listen = yaml.replace("{name: test}", &format!("{{name: test, listen: '{host}'}}"));
    assert_ne!(yaml, with_listen);
    std::fs::write(cluster.config(), with_listen).unwrap();
    cluster
}

/// The node keeps announcing the address in the cluster file.
#[tokio::test]
async fn all_ports_of_a_node_move() {
    for (host, there) in [("127.0.0.3", "127.0.0.3"), ("::1", "[::1]")] {
        if host == "::1" && !has_ipv6() {
            continue;
        }
        let mut cluster = listening_at(host);
        cluster.start(1);
        let peer = cluster.peer_address(1);
        let client = cluster.client_address(1);
        let http = cluster.http_address(1);
        let moved = |address: &str| address.replace("127.0.0.1", there);
        for address in [&client, &http, &peer] {
            until("an open port", async || TcpStream::connect(moved(address)).await.is_ok()).await;
            assert!(TcpStream::connect(address).await.is_err(), "{address}");
        }
        until("the node to serve", async || cluster.log(1).contains("ready")).await;
        let log = cluster.log(1);
        for (name, address) in [("peers", &peer), ("clients", &client)] {
            let shown = format!("{name}={address} ({})", moved(address));
            assert!(log.contains(&shown), "{shown}\n{log}");
        }
        assert!(!log.contains("WARN"), "{log}");
    }
}

/// Creates a single-node cluster that listens on all interfaces, with these additional settings.
fn exposed(more: &str) -> Cluster {
    let cluster = listening_at("0.0.0.0");
    certs(&cluster, &[]);
    let port = "{cert: certs/n1.crt, key: certs/n1.key, ca: certs/ca.crt}";
    edit(&cluster, |text| text.replace("tls: {dir: certs}", &more.replace("PORT", port)));
    cluster
}

#[test]
fn a_plaintext_port_beyond_loopback_prevents_startup() {
    for (more, ways_forward) in [
        ("", ["raft-server certs", "`tls: off`"]),
        ("auth: {root_password_file: root.txt}", ["raft-server certs", "`tls: off`"]),
        ("tls: {clients: PORT}", ["`tls.peers`", "`peers: off`"]),
        ("tls: {peers: PORT}", ["`tls.clients`", "`clients: off`"]),
    ] {
        let cluster = exposed(more);
        std::fs::write(cluster.path("root.txt"), "a long password").unwrap();
        let ended = output(&mut server(&cluster.config(), 1));
        let printed = text(&ended.stderr);
        assert_eq!(ended.status.code(), Some(2), "{more}: {printed}");
        assert!(ways_forward.iter().all(|way| printed.contains(way)), "{more}: {printed}");
        assert!(!cluster.data_dir(1).exists(), "{more}");
    }
}

/// A node warns if a port with TLS also admits connections without a certificate.
#[tokio::test]
async fn tls_or_an_explicit_choice_allows_any_address() {
    for (more, warns) in [
        ("tls: off", false),
        ("tls: {dir: certs}", false),
        ("tls: {dir: certs, optional: true}", true),
        ("tls: {clients: PORT, peers: PORT}", false),
        ("tls: {clients: PORT, peers: off}", false),
        ("tls: {clients: off, peers: PORT}", false),
        ("tls: {clients: {cert: certs/n1.crt, key: certs/n1.key}, peers: PORT}", true),
    ] {
        let mut cluster = exposed(more);
        cluster.start(1);
        logged(&cluster, " ready ").await;
        assert_eq!(cluster.log(1).contains("without a certificate"), warns, "{}", cluster.log(1));
    }
}

#[tokio::test]
async fn an_http_url_in_etcds_flags_is_an_explicit_choice() {
    let mut cluster = Cluster::new(1);
    let url = |address: String| format!("http://{}", address.replace("127.0.0.1", "0.0.0.0"));
    let mut command = Command::new(env!("CARGO_BIN_EXE_raft-server"));
    command.arg("--data-dir").arg(cluster.data_dir(1));
    command.args(["--listen-peer-urls", &format!("http://{}", cluster.peer_address(1))]);
    command.args(["--listen-client-urls", &url(cluster.client_address(1))]);
    command.args(["--advertise-client-urls", &format!("http://{}", cluster.client_address(1))]);
    cluster.run(1, command);
    logged(&cluster, " ready ").await;
    assert!(cluster.identity(1).await.is_open);
}

/// A node warns once if only its own machine can reach it, although another node is on another
/// machine.
#[tokio::test]
async fn unreachable_node_warns() {
    for (listen, addr, why) in [
        ("", "127.0.0.1", "this node's address is a loopback address"),
        (", listen: 127.0.0.1", "192.0.2.1", "`cluster.listen` is a loopback address"),
    ] {
        let mut cluster = Cluster::new(1);
        let yaml = cluster.yaml("test", "").replace("127.0.0.1", addr);
        let yaml = yaml.replace("{name: test}", &format!("{{name: test{listen}}}"));
        let other = "  - {id: 2, addr: '192.0.2.2:7001'}\nstorage:";
        std::fs::write(cluster.config(), yaml.replace("storage:", other)).unwrap();
        // The node connects to the port of this listener instead of another machine.
        let other = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
        let mut command = server(&cluster.config(), 1);
        command.arg("--dial").arg(format!("2={}", other.local_addr().unwrap()));
        cluster.run(1, command);
        until("the node to serve", async || cluster.log(1).contains("ready")).await;
        let log = cluster.log(1);
        let warnings: Vec<_> =
            log.lines().filter(|line| line.contains("on loopback only")).collect();
        assert_matches!(warnings[..], [line] if line.contains("WARN") && line.contains(why),
            "{log}");
    }
}
