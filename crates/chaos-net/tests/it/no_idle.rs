//! In a network without idle connections, the target sees only client connections.

use std::time::Duration;

use chaos_net::{Net, Shape, Side};
use test_support::{until, within};
use tokio::io::AsyncWriteExt;
use tokio::net::TcpStream;
use tokio::time::timeout;

use crate::support::{Lab, ends, hears, is_refused, is_reset, says};

async fn lab() -> Lab {
    Lab::of(Net::without_idle_connections(7)).await
}

async fn next_connection(lab: &Lab) -> TcpStream {
    within(lab.listener.as_ref().unwrap().accept()).await.unwrap().0
}

async fn gets_no_connection(lab: &Lab) {
    let accept = lab.listener.as_ref().unwrap().accept();
    let accepted = timeout(Duration::from_millis(100), accept).await;
    assert!(accepted.is_err(), "{accepted:?}");
}

/// The link does not dial at startup, or after the target closes a connection.
#[tokio::test]
async fn link_dials_only_for_a_client() {
    let lab = lab().await;
    gets_no_connection(&lab).await;
    let mut client = TcpStream::connect(lab.proxy).await.unwrap();
    let mut target = next_connection(&lab).await;
    says(&mut target, &mut client, b"a greeting").await;
    says(&mut client, &mut target, b"an answer").await;
    drop(target);
    assert_eq!(ends(&mut client).await.unwrap(), b"");
    gets_no_connection(&lab).await;
    assert_eq!(lab.counters().connections, 1);
}

#[tokio::test]
async fn client_is_reset_if_the_target_refuses() {
    let mut lab = lab().await;
    lab.down();
    // On a busy machine, the reset can arrive before the client has seen the handshake.
    match TcpStream::connect(lab.proxy).await {
        Ok(mut client) => is_reset(&mut client).await,
        Err(error) => assert_eq!(error.kind(), std::io::ErrorKind::ConnectionReset),
    }
    assert_eq!((lab.counters().target_refused, lab.counters().closures), (1, 0));
    lab.up();
    let (mut client, mut target) = lab.connect().await;
    says(&mut target, &mut client, b"back again").await;
}

#[tokio::test]
async fn refusing_link_closes_its_port() {
    let lab = lab().await;
    let (mut client, _target) = lab.connect().await;
    lab.shape(Shape::refuse()).await;
    assert!(is_refused(lab.proxy).await);
    is_reset(&mut client).await;
    lab.shape(Shape::clear()).await;
    gets_no_connection(&lab).await;
    lab.connect().await;
}

#[tokio::test]
async fn new_connection_reaches_the_target_only_after_the_hang() {
    for side in [Side::Both, Side::Towards, Side::Back] {
        let lab = lab().await;
        lab.shape(Shape::hang().only(side)).await;
        let mut client = TcpStream::connect(lab.proxy).await.unwrap();
        client.write_all(b"early").await.unwrap();
        until("it hangs", async || lab.counters().connections_hung == 1).await;
        gets_no_connection(&lab).await;
        lab.shape(Shape::clear()).await;
        hears(&mut next_connection(&lab).await, b"early").await;
    }
}
