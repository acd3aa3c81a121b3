//! Each TLS flag provides the same protection as in etcd.

use std::fs;

use raft_config::{TlsMode, TlsPorts};

use crate::flags::tests::{flags, start, start_in};

const CLIENTS: &str = "--listen-client-urls https://h:1 --cert-file /c --key-file /k";
const PEERS: &str = "--listen-peer-urls https://h:2 --peer-cert-file /pc --peer-key-file /pk \
                     --peer-trusted-ca-file /pa";

fn expanded(line: &str) -> String {
    line.replace("CLIENTS", CLIENTS).replace("PEERS", PEERS)
}

fn ports(line: &str) -> TlsPorts {
    let TlsMode::Ports(ports) = start(&expanded(line)).unwrap().0.tls else { panic!("{line}") };
    *ports
}

#[test]
fn flag_that_protects_nothing_in_etcd_is_a_warning() {
    for (line, warning) in [
        (
            "--cert-file /c",
            "--cert-file provides no protection: --listen-client-urls has no https URL",
        ),
        ("--client-cert-auth", "--client-cert-auth provides no protection"),
        ("--peer-crl-file /r", "--peer-crl-file provides no protection"),
        ("CLIENTS --peer-cert-allowed-cn a", "--peer-cert-allowed-cn provides no protection"),
        ("PEERS --trusted-ca-file /a", "--trusted-ca-file provides no protection"),
        (
            "--listen-client-urls https://h:1 --auto-tls --trusted-ca-file /a",
            "--auto-tls overrides it",
        ),
        ("CLIENTS --listen-client-urls https://h:1,http://h:1", "h:1 accepts only TLS"),
        ("PEERS --listen-peer-urls https://h:2,http://h:3", "h:3 accepts only TLS"),
        (
            "CLIENTS --listen-metrics-urls https://h:3",
            "https://h:3 in --listen-metrics-urls has no",
        ),
    ] {
        let warnings = flags(&expanded(line), "").unwrap().warnings().join("\n");
        assert!(warnings.contains(warning), "{line}: {warnings}");
        start(&expanded(line)).expect(line);
    }
    let both = ports("CLIENTS --listen-client-urls https://h:1,http://h:1");
    assert!(both.clients.unwrap().plain.is_empty());
}

#[test]
fn certificate_is_automatic_only_without_files() {
    let automatic = ports("CLIENTS --auto-tls --peer-auto-tls --listen-peer-urls https://h:2");
    assert_eq!(automatic.clients.unwrap().server[0].to_str(), Some("/c"));
    let peers = automatic.peers.unwrap();
    assert!(peers.server[0].ends_with("fixtures/peers.pem") && peers.ca.is_none(), "{peers:?}");
    assert!(ports("PEERS --peer-auto-tls").peers.unwrap().ca.is_some());
}

#[test]
fn protection_that_cannot_take_effect_prevents_startup() {
    for (line, error) in [
        ("--listen-client-urls https://h:1", "needs --cert-file"),
        ("--listen-client-http-urls https://h:1", "--listen-client-http-urls needs --cert-file"),
        ("--listen-client-urls https://h:1 --cert-file /c", "needs --key-file"),
        ("--initial-cluster default=https://h:2", "--listen-peer-urls has none"),
        ("CLIENTS --client-cert-auth", "--client-cert-auth needs --trusted-ca-file"),
        ("CLIENTS --client-cert-auth=maybe", "is not true or false"),
        ("CLIENTS --client-cert-allowed-hostname a", "needs --trusted-ca-file"),
        ("CLIENTS --tls-min-version TLS1.1", "is not one of"),
        ("CLIENTS --tls-min-version TLS1.3 --tls-max-version TLS1.2", "is greater than"),
        ("CLIENTS --cipher-suites TLS_RSA_WITH_AES_128_GCM_SHA256", "no supported suite"),
        ("CLIENTS --client-crl-file /r", "--client-crl-file needs --trusted-ca-file"),
        ("PEERS --peer-trusted-ca-file=", "needs --peer-trusted-ca-file"),
        ("PEERS --peer-client-key-file /k", "needs --peer-client-cert-file"),
        ("PEERS --peer-cert-allowed-cn ,", "is not a list"),
    ] {
        let dir = tempfile::tempdir().unwrap();
        let found = start_in(dir.path(), &expanded(line), None).unwrap_err().error;
        assert!(found.contains(error), "{line}: {found}");
        assert_eq!(fs::read_dir(dir.path()).unwrap().count(), 0, "{line}");
    }
}

#[test]
fn each_flag_reaches_the_settings_of_its_port() {
    let off = "--client-cert-auth=false --tls-min-version TLS1.2 --peer-auto-tls=false";
    assert_eq!(start(off).unwrap().0.tls, TlsMode::Unset);
    assert_eq!((ports("CLIENTS").peers, ports("PEERS").clients), (None, None));
    let TlsPorts { clients: Some(clients), peers: Some(peers), .. } = ports(
        "CLIENTS PEERS --listen-client-urls https://h:1,http://[::1]:1 --trusted-ca-file it's.crt \
         --client-cert-allowed-hostname a,b --peer-cert-allowed-cn 007 --peer-client-cert-file /x \
         --peer-client-key-file /y --experimental-peer-skip-client-san-verification \
         --tls-max-version TLS1.2 --cipher-suites TLS_RSA_WITH_RC4_128_SHA,TLS_OTHER",
    ) else {
        panic!("expected TLS on both ports");
    };
    assert_eq!(clients.ca, Some(std::env::current_dir().unwrap().join("it's.crt")));
    assert_eq!([clients.plain, clients.allowed_hosts].concat(), ["[::1]:1", "a", "b"]);
    assert_eq!([peers.allowed_names, peers.cipher_suites].concat(), ["007", "TLS_OTHER"]);
    let paths = [clients.server, peers.server, peers.client].concat();
    assert_eq!(paths, ["/c", "/k", "/pc", "/pk", "/x", "/y"].map(std::path::PathBuf::from));
    assert_eq!([peers.checks_host, peers.has_tls_1_3, clients.has_tls_1_3], [false; 3]);
}

#[test]
fn sections_of_the_config_file_equal_the_flags() {
    let dir = tempfile::tempdir().unwrap();
    let file = dir.path().join("etcd.yml");
    let text = "listen-client-urls: https://h:1\nlisten-peer-urls: https://h:2\n\
                client-transport-security:\n  {cert-file: /c, key-file: /k, trusted-ca-file: /a, \
                client-cert-auth: true, auto-tls: false, allowed-hostname: [a, b]}\n\
                peer-transport-security:\n  {cert-file: /pc, key-file: /pk, trusted-ca-file: /pa, \
                client-cert-auth: true, allowed-cn: [n], client-cert-file: }\n";
    let section = |text: &str| {
        fs::write(&file, text).unwrap();
        flags(&format!("--config-file {}", file.display()), "")?.tls_section()
    };
    let line = "CLIENTS PEERS --trusted-ca-file /a --client-cert-allowed-hostname a,b \
                --peer-cert-allowed-cn n";
    let expected = flags(&expanded(line), "").unwrap().tls_section().unwrap();
    assert_eq!(section(text).unwrap(), expected);
    let without_ca = section(&text.replace("trusted-ca-file: /a, ", ""));
    assert!(without_ca.unwrap_err().error.contains("needs --trusted-ca-file"));
}

#[test]
fn restart_does_not_drop_client_permissions() {
    let dir = tempfile::tempdir().unwrap();
    let line = expanded("CLIENTS PEERS --trusted-ca-file /a");
    let (config, _) = start_in(dir.path(), &line, None).unwrap();
    let with_access = fs::read_to_string(&config.path).unwrap() + "access: {admin: all}\n";
    fs::write(&config.path, &with_access).unwrap();
    assert!(start_in(dir.path(), &line, None).unwrap_err().error.contains("`access`"));
    assert_eq!(fs::read_to_string(&config.path).unwrap(), with_access);
}
