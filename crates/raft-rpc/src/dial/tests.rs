//! Tests the race between IP addresses, and the sharing of lookups.

use std::assert_matches;
use std::future::pending;
use std::sync::mpsc;

use tokio::net::TcpListener;
use tokio::time::Instant;

use super::*;

const TIMEOUT: Duration = Duration::from_secs(5);

/// How a simulated address responds to a connection attempt.
#[derive(Clone, Copy, Debug)]
enum Port {
    Open,
    Closed,
    Filtered,
    Unroutable,
}

async fn simulate(ports: &[(&str, Port)]) -> Result<String, DialError> {
    let addresses: Vec<_> = ports.iter().map(|(address, _)| address.parse().unwrap()).collect();
    let connect = |address: SocketAddr| async move {
        let address = address.to_string();
        let (_, port) = ports.iter().find(|(known, _)| *known == address).unwrap();
        match port {
            Port::Open => Ok(address),
            Port::Closed => Err(ErrorKind::ConnectionRefused.into()),
            Port::Filtered => pending().await,
            Port::Unroutable => Err(ErrorKind::NetworkUnreachable.into()),
        }
    };
    race(&addresses, TIMEOUT, connect).await
}

#[tokio::test(start_paused = true)]
async fn a_filtered_family_costs_one_attempt_delay() {
    for (ipv6, delay) in [(Port::Filtered, ATTEMPT_DELAY), (Port::Closed, Duration::ZERO)] {
        let started_at = Instant::now();
        let ports = [("[fd00::1]:1", ipv6), ("[fd00::2]:1", ipv6), ("192.0.2.1:1", Port::Open)];
        assert_eq!(simulate(&ports).await.unwrap(), "192.0.2.1:1");
        assert_eq!(started_at.elapsed(), delay);
    }
}

/// A refusal counts as proof that a node is not running, so it must hold for every address.
#[tokio::test(start_paused = true)]
async fn a_refusal_at_one_address_proves_nothing_about_another() {
    let closed = ("192.0.2.1:1", Port::Closed);
    for (other, is_refused) in [
        (("[fd00::1]:1", Port::Closed), true),
        (("[fd00::1]:1", Port::Filtered), false),
        (("[fd00::1]:1", Port::Unroutable), false),
        (("[::1]:1", Port::Filtered), false),
        (("[::1]:1", Port::Unroutable), true),
    ] {
        for ports in [[closed, other], [other, closed]] {
            let error = simulate(&ports).await.unwrap_err();
            assert_eq!(error.is_refused(), is_refused, "{ports:?}");
            assert!(ports.iter().all(|(address, _)| error.to_string().contains(address)));
        }
    }
    assert!(!simulate(&[("[::1]:1", Port::Unroutable)]).await.unwrap_err().is_refused());
}

#[tokio::test]
async fn retries_share_a_lookup_and_its_result_is_not_cached() {
    let name = "shared.invalid:1";
    let addresses = vec!["192.0.2.1:1".parse().unwrap()];
    let (respond, response) = mpsc::sync_channel(1);
    drop(join_lookup(name, move |_| Ok(response.recv().unwrap())).unwrap());
    let mut retry = join_lookup(name, |_| Err(ErrorKind::Other.into())).unwrap();
    respond.send(addresses.clone()).unwrap();
    assert_eq!(*retry.wait_for(Option::is_some).await.unwrap(), Some(Ok(addresses)));

    let mut later = join_lookup(name, |_| Err(ErrorKind::Other.into())).unwrap();
    assert_matches!(*later.wait_for(Option::is_some).await.unwrap(), Some(Err(_)));
}

#[tokio::test]
async fn dial_connects_by_name() {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = listener.local_addr().unwrap();
    let stream = dial(&format!("localhost:{}", address.port()), TIMEOUT).await.unwrap();
    assert_eq!(stream.peer_addr().unwrap(), address);
}

#[tokio::test]
async fn an_address_needs_a_port() {
    assert!(!dial("127.0.0.1", TIMEOUT).await.unwrap_err().is_refused());
}
