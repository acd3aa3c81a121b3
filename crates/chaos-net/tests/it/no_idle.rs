//! In a network without idle connections, the target sees only client connections.

use std::time::Duration;

use chaos_net::{Net, Shape, Side};
use test_support::{until, within};
use tokio::io::AsyncWriteExt;
use tokio::net::TcpStream;
use tokio::time::timeout;

use crate::support::{
    Fixture, assert_delivers, assert_receives, assert_reset, is_refused, read_to_eof,
};

async fn fixture() -> Fixture {
    Fixture::of(Net::without_idle_connections(7)).await
}

async fn next_connection(fixture: &Fixture) -> TcpStream {
    within(fixture.listener.as_ref().unwrap().accept()).await.unwrap().0
}

async fn gets_no_connection(fixture: &Fixture) {
    let accept = fixture.listener.as_ref().unwrap().accept();
    let accepted = timeout(Duration::from_millis(100), accept).await;
    assert!(accepted.is_err(), "{accepted:?}");
}

/// The link does not dial at startup, or after the target closes a connection.
#[tokio::test]
async fn link_dials_only_for_a_client() {
    let fixture = fixture().await;
    gets_no_connection(&fixture).await;
    let mut client = TcpStream::connect(fixture.proxy).await.unwrap();
    let mut target = next_connection(&fixture).await;
    assert_delivers(&mut target, &mut client, b"a greeting").await;
    assert_delivers(&mut client, &mut target, b"an answer").await;
    drop(target);
    assert_eq!(read_to_eof(&mut client).await.unwrap(), b"");
    gets_no_connection(&fixture).await;
    assert_eq!(fixture.counters().connections, 1);
}

#[tokio::test]
async fn client_is_reset_if_the_target_refuses() {
    let mut fixture = fixture().await;
    fixture.down();
    // On a busy machine, the reset can arrive before the client has seen the handshake.
    match TcpStream::connect(fixture.proxy).await {
        Ok(mut client) => assert_reset(&mut client).await,
        Err(error) => assert_eq!(error.kind(), std::io::ErrorKind::ConnectionReset),
    }
    assert_eq!((fixture.counters().target_refused, fixture.counters().closures), (1, 0));
    fixture.up();
    let (mut client, mut target) = fixture.connect().await;
    assert_delivers(&mut target, &mut client, b"back again").await;
}

#[tokio::test]
async fn refusing_link_closes_its_port() {
    let fixture = fixture().await;
    let (mut client, _target) = fixture.connect().await;
    fixture.shape(Shape::refuse()).await;
    assert!(is_refused(fixture.proxy).await);
    assert_reset(&mut client).await;
    fixture.shape(Shape::clear()).await;
    gets_no_connection(&fixture).await;
    fixture.connect().await;
}

#[tokio::test]
async fn new_connection_reaches_the_target_only_after_the_hang() {
    for side in [Side::Both, Side::Towards, Side::Back] {
        let fixture = fixture().await;
        fixture.shape(Shape::hang().only(side)).await;
        let mut client = TcpStream::connect(fixture.proxy).await.unwrap();
        client.write_all(b"early").await.unwrap();
        until("it hangs", async || fixture.counters().connections_hung == 1).await;
        gets_no_connection(&fixture).await;
        fixture.shape(Shape::clear()).await;
        assert_receives(&mut next_connection(&fixture).await, b"early").await;
    }
}
