//! `cluster.listen`: a node's listen address differs from its advertised address.

use test_support::{Cluster, has_ipv6, server, until};
use tokio::net::TcpStream;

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

/// A node warns if other machines can connect without a certificate, unless the cluster file
/// confirms this.
#[tokio::test]
async fn an_open_port_needs_tls_or_a_confirmation() {
    for (more, is_open) in [("", true), ("tls: off\n", false)] {
        let mut cluster = listening_at("0.0.0.0");
        let yaml = std::fs::read_to_string(cluster.config()).unwrap();
        std::fs::write(cluster.config(), yaml + more).unwrap();
        cluster.start(1);
        until("the node to serve", async || cluster.log(1).contains("ready")).await;
        assert_eq!(cluster.log(1).contains("without a certificate"), is_open, "{}", cluster.log(1));
        assert_eq!(cluster.identity(1).await.is_open, is_open);
    }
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
        assert!(
            matches!(warnings[..], [line] if line.contains("WARN") && line.contains(why)),
            "{log}"
        );
    }
}
