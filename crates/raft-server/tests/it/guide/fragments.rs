//! The manual's examples that are not whole programs. They only have to compile.

#![expect(dead_code, reason = "nothing calls the examples")]

use std::error::Error;
use std::path::Path;
use std::time::Duration;

use raft_sdk::{Client, ClientCertificate, Kv, Options};
use raft_server::config::{ClusterSpec, TlsFiles};
use raft_server::{CancellationToken, NodeId, ServerBuilder, Typed};

#[rustfmt::skip]
async fn configure_tls_and_timeouts() -> Result<Kv, Box<dyn Error>> {
    let certificate = ClientCertificate::read(Path::new("certs/app.pem"))?;
    let options = Options { operation_timeout: Duration::from_secs(2), ..Options::new(["db1:7101", "db2:7101"]) };
    let kv = Client::with_certificate(options, Some(certificate)).connect().await?.kv();
    Ok(kv)
}

#[rustfmt::skip]
async fn embed_a_node<Bank: Typed>(dir: &Path) -> Result<(), Box<dyn Error>> {
    let cluster = ClusterSpec::new("demo", &[(NodeId(1), "127.0.0.1:7001")], dir)?;
    let stop = CancellationToken::new();
    ServerBuilder::new(cluster, NodeId(1)).tls(TlsFiles::new("certs", "demo")).run::<Bank>(stop).await?;
    Ok(())
}
