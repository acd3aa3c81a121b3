//! Connections to the nodes, with TLS if the cluster uses it.

use hyper_util::rt::TokioIo;
use raft_config::{ClusterSpec, TlsMode};
use raft_console::exit::Failure;
use raft_sdk::ClientCertificate;
use tokio::net::TcpStream;
use tonic::codegen::http::Uri;
use tonic::transport::{Channel, Endpoint};

/// Reads the `admin` client certificate if the cluster uses TLS.
pub(crate) fn certificate(config: &ClusterSpec) -> Result<Option<ClientCertificate>, Failure> {
    let TlsMode::On(files) = &config.tls else { return Ok(None) };
    let read = ClientCertificate::read(&files.dir.join("admin.pem"));
    let certificate = read.map_err(|error| {
        Failure::usage(error).hint("`raft-server certs` creates missing certificates")
    })?;
    Ok(Some(if files.optional { certificate.or_without_tls() } else { certificate }))
}

/// The endpoint of a node at `host:port`.
pub(crate) fn endpoint(address: &str) -> Result<Endpoint, String> {
    let endpoint = Endpoint::from_shared(format!("http://{address}"));
    // Each request that times out resets its stream. By default, the HTTP/2 library closes a
    // connection after too many resets.
    Ok(endpoint
        .map_err(|error| format!("{address}: {error}"))?
        .http2_max_local_error_reset_streams(None))
}

/// Returns a channel that connects lazily.
pub(crate) fn lazy(endpoint: &Endpoint, certificate: Option<&ClientCertificate>) -> Channel {
    let Some(certificate) = certificate.cloned() else { return endpoint.connect_lazy() };
    endpoint.connect_with_connector_lazy(tower::service_fn(move |uri: Uri| {
        let certificate = certificate.clone();
        async move {
            let address = uri.authority().map_or("", |authority| authority.as_str());
            let stream = TcpStream::connect(address).await?;
            stream.set_nodelay(true)?;
            certificate.connect(stream).await.map(TokioIo::new)
        }
    }))
}
