//! Resolves host names and opens TCP connections, using Happy Eyeballs.
//!
//! A name can resolve to several addresses, and the node may listen on only one: `localhost` often
//! means both `::1` and `127.0.0.1`.

use std::error::Error;
use std::io;
use std::time::Duration;

use hyper_util::client::legacy::connect::HttpConnector;
use hyper_util::rt::TokioIo;
use tokio::net::TcpStream;
use tonic::codegen::Service;
use tonic::codegen::http::Uri;
use tonic::codegen::http::uri::{Authority, PathAndQuery, Scheme};

use crate::{Fault, FaultKind};

/// The delay before also trying the other address family (IPv4 or IPv6).
const HAPPY_EYEBALLS_DELAY: Duration = Duration::from_millis(50);

/// Connects to any address of the host. The addresses of each family share the timeout.
pub(crate) async fn dial(authority: &Authority, timeout: Duration) -> Result<TcpStream, Fault> {
    connect(HttpConnector::new(), authority, timeout).await
}

async fn connect<R>(
    mut connector: HttpConnector<R>,
    authority: &Authority,
    timeout: Duration,
) -> Result<TcpStream, Fault>
where
    HttpConnector<R>: Service<Uri, Response = TokioIo<TcpStream>, Error: Error + 'static>,
{
    if authority.port_u16().is_none() {
        return Err(Fault::new(FaultKind::Unreachable, "the address has no port"));
    }
    connector.set_connect_timeout(Some(timeout));
    connector.set_happy_eyeballs_timeout(Some(HAPPY_EYEBALLS_DELAY.min(timeout / 2)));
    connector.set_nodelay(true);
    let uri = Uri::builder()
        .scheme(Scheme::HTTP)
        .authority(authority.clone())
        .path_and_query(PathAndQuery::from_static("/"))
        .build()
        .expect("all three parts are set");
    match connector.call(uri).await {
        Ok(stream) => Ok(stream.into_inner()),
        Err(error) => Err(fault(&error, timeout)),
    }
}

/// Converts the error, whose root cause is the OS error.
fn fault(error: &(dyn Error + 'static), timeout: Duration) -> Fault {
    let mut cause = error;
    while let Some(source) = cause.source() {
        cause = source;
    }
    match cause.downcast_ref().map(io::Error::kind) {
        Some(io::ErrorKind::ConnectionRefused) => Fault::new(FaultKind::ConnectRefused, ""),
        Some(io::ErrorKind::TimedOut) => {
            let detail = format!("connection timed out after {} ms", timeout.as_millis());
            Fault::new(FaultKind::Unreachable, detail)
        }
        _ => Fault::new(FaultKind::Unreachable, cause.to_string()),
    }
}

#[cfg(test)]
mod tests {
    use std::net::{IpAddr, SocketAddr};

    use hyper_util::client::legacy::connect::dns::Name;
    use tokio::net::TcpListener;

    use super::*;

    /// Connects to a host that has these addresses.
    async fn connect_to(addrs: &[&str], port: u16) -> Result<TcpStream, Fault> {
        let addrs: Vec<SocketAddr> =
            addrs.iter().map(|addr| (addr.parse::<IpAddr>().unwrap(), 0).into()).collect();
        let resolver = tower::service_fn(move |_name: Name| {
            let addrs = addrs.clone();
            async move { Ok::<_, io::Error>(addrs.into_iter()) }
        });
        let authority = format!("several.example:{port}").parse().unwrap();
        connect(HttpConnector::new_with_resolver(resolver), &authority, Duration::from_secs(5))
            .await
    }

    #[tokio::test]
    async fn dial_accepts_any_address_of_a_name() {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let addr = listener.local_addr().unwrap();
        for addrs in [
            &["127.0.0.1"][..],
            &["::1", "127.0.0.1"],
            &["127.0.0.1", "::1"],
            &["127.0.0.2", "127.0.0.3", "127.0.0.1"],
        ] {
            let stream = connect_to(addrs, addr.port()).await.unwrap();
            assert_eq!(stream.peer_addr().unwrap(), addr, "{addrs:?}");
        }
        let refused = connect_to(&["127.0.0.2", "127.0.0.3"], addr.port()).await.unwrap_err();
        assert_eq!(refused.kind, FaultKind::ConnectRefused);
    }

    #[tokio::test]
    async fn an_address_needs_a_port() {
        let authority = Authority::from_static("127.0.0.1");
        let fault = dial(&authority, Duration::from_secs(5)).await.unwrap_err();
        assert_eq!(fault.kind, FaultKind::Unreachable);
    }
}
