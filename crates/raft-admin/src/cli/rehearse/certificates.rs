//! Checks the certificates of both ports and of the applications.

use std::fs;
use std::path::{PathBuf, absolute};

use crate::flags::Flags;
use raft_config::{ClusterSpec, PortTls, TlsMode, TlsPorts};
use raft_core::NodeId;
use raft_rpc::tls::verify_client;
use x509_parser::certificate::X509Certificate;
use x509_parser::prelude::FromDer as _;
use x509_parser::public_key::PublicKey;

use super::{Failure, Report};
use crate::certificates::node::CertificatesError;
use crate::certificates::presented::PresentedCertificate;
use crate::server::Server;

const REQUIREMENTS: &str = "docs/reference/security.md#certificates-that-name-hosts";

/// `clients` has the path and the contents of each client certificate.
pub(super) fn check(
    server: &dyn Server,
    config: &ClusterSpec,
    id: NodeId,
    flags: &Flags,
    clients: &[(PathBuf, Vec<u8>)],
    report: &mut Report,
) {
    let (client_port, peer_port) = match &config.tls {
        TlsMode::Ports(ports) => (ports.clients.clone(), ports.peers.clone()),
        _ => (None, None),
    };
    // These files do not exist before the first start.
    let generated = flags.automatic_certificates();
    let has_files = |port: &PortTls| {
        !generated.iter().any(|(path, _)| absolute(path).is_ok_and(|path| path == port.server[0]))
    };
    let mut checked = Vec::new();
    for (name, ports) in [
        (
            "client port",
            TlsPorts { clients: client_port.clone().filter(has_files), ..TlsPorts::default() },
        ),
        ("peer port", TlsPorts { peers: peer_port.filter(has_files), ..TlsPorts::default() }),
    ] {
        if ports.clients.is_some() || ports.peers.is_some() {
            report.problems.extend(check_port(server, config, id, ports).err());
            checked.push(name.to_owned());
        }
    }

    match client_port.as_ref().and_then(|port| Some((port, port.ca.as_ref()?))) {
        Some(_) if clients.is_empty() => report.warnings.push(
            "the applications' certificates were not checked: pass each with --client-cert".into(),
        ),
        // An unreadable CA bundle has been reported with its port.
        Some((port, ca)) => {
            for ((path, chain), roots) in clients.iter().zip(fs::read(ca).iter().cycle()) {
                let path = path.display();
                report.problems.extend(check_client(chain, roots, port).err().map(|reason| {
                    let error = format!("{path}: the member would reject this client: {reason}");
                    Failure::usage(error).hint(reissue("clientAuth"))
                }));
                checked.push(path.to_string());
            }
        }
        None if clients.is_empty() => (),
        None => report.warnings.push(
            "--client-cert was not checked: no valid setting requires client certificates".into(),
        ),
    }
    if !checked.is_empty() {
        report.checked.push(("certificates", checked.join(", ")));
    }
}

/// Loads one port's certificates as the member does at startup.
fn check_port(
    server: &dyn Server,
    config: &ClusterSpec,
    id: NodeId,
    ports: TlsPorts,
) -> Result<(), Failure> {
    let usage = if ports.peers.is_some() { "serverAuth,clientAuth" } else { "serverAuth" };
    let mut config = config.clone();
    config.tls = TlsMode::Ports(Box::new(ports));
    let covers_address = server.check_certificates(&config, id).map_err(|error| {
        let hint = match error {
            CertificatesError::Unreadable { .. } => {
                "copy the file to where the member's user can read it, and update the path".into()
            }
            _ => format!("{}, and with its hosts in subjectAltName", reissue(usage)),
        };
        Failure::usage(error).hint(hint)
    })?;
    // A single member works without peers.
    match config.node(id).filter(|_| config.nodes.len() > 1) {
        Some(node) if !covers_address => {
            let error = format!("the peer certificate is not valid for the host of {}", node.peer);
            Err(Failure::usage(error).hint("reissue it with that host in subjectAltName"))
        }
        _ => Ok(()),
    }
}

fn reissue(usage: &str) -> String {
    format!(
        "issue a certificate that meets {REQUIREMENTS}: X.509 v3, signed by the trusted CA, with \
         extendedKeyUsage={usage}"
    )
}

fn check_client(chain: &[u8], roots: &[u8], port: &PortTls) -> Result<(), String> {
    let (der, names) = verify_client(chain, roots)?;
    // A handshake would find this only when it verifies the client's signature.
    let parsed = X509Certificate::from_der(&der).map_err(|error| error.to_string())?.1;
    match parsed.public_key().parsed() {
        Ok(PublicKey::RSA(key)) if key.key_size() < 2048 => {
            return Err("its RSA key has fewer than 2048 bits".to_owned());
        }
        Ok(PublicKey::EC(key)) if ![256, 384].contains(&key.key_size()) => {
            return Err("its elliptic curve is neither P-256 nor P-384".to_owned());
        }
        _ => (),
    }
    PresentedCertificate::new(&der, names).check_allowed(port)
}
