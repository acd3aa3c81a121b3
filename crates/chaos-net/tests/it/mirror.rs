//! A link mirrors its target, so that clients observe the target's true state.

use std::assert_matches;

use chaos_net::{Net, NetError, Shape};
use test_support::{until, within};
use tokio::io::AsyncWriteExt;
use tokio::net::TcpStream;

use crate::support::{
    Fixture, LINK, assert_delivers, assert_receives, assert_reset, assert_silent, is_refused,
    listen, read_to_eof,
};

/// A link refuses connections while its target is down, and accepts them when the target does.
#[tokio::test]
async fn link_refuses_while_its_target_is_down() {
    let mut fixture = Fixture::new().await;
    fixture.down();
    until("refused", async || !fixture.net.status(LINK).unwrap().open).await;
    assert!(is_refused(fixture.proxy).await);
    fixture.up();
    until("open", async || fixture.net.status(LINK).unwrap().open).await;
    let (mut client, mut target) = fixture.connect().await;
    assert_delivers(&mut client, &mut target, b"there you are").await;
    let counters = fixture.counters();
    assert_eq!((counters.closures, counters.closures_mirrored), (1, 1));
    assert_eq!(counters.refusals_seen, 1);
}

/// A link may be added before its target starts. It then refuses connections and keeps its port.
#[tokio::test]
async fn link_can_be_added_before_its_target_starts() {
    let free = listen("127.0.0.1:0".parse().unwrap()).local_addr().unwrap();
    let net = Net::new(1);
    let proxy = net.add(LINK, None, free).await.unwrap();
    assert!(is_refused(proxy).await);
    let taken = net.add(chaos_net::Link::new(2, 1), Some(proxy), free).await;
    assert_matches!(taken, Err(NetError::Listen { .. }));
    let _target = listen(free);
    until("open", async || net.status(LINK).unwrap().open).await;
    within(TcpStream::connect(proxy)).await.unwrap();
}

/// A client that reconnects as soon as the target goes down is refused, because the link closes its
/// port before forwarding the close or reset.
#[tokio::test]
async fn the_port_closes_before_the_connection_does() {
    let mut fixture = Fixture::new().await;
    for reset in [false, true].repeat(25) {
        let (mut client, target) = fixture.connect().await;
        fixture.down();
        if reset {
            target.set_zero_linger().unwrap();
        }
        drop(target);
        assert_eq!(read_to_eof(&mut client).await.is_err(), reset);
        assert!(is_refused(fixture.proxy).await);
        fixture.up();
        until("open", async || fixture.net.status(LINK).unwrap().open).await;
    }
    assert_eq!(fixture.counters().closures_mirrored, 50);
}

/// If the target closes a connection, but still accepts new connections, the link keeps its port
/// open.
#[tokio::test]
async fn a_closed_connection_is_not_a_closed_port() {
    let fixture = Fixture::new().await;
    let (mut client, target) = fixture.connect().await;
    drop(target);
    assert_eq!(read_to_eof(&mut client).await.unwrap(), b"");
    assert!(fixture.net.status(LINK).unwrap().open);
    fixture.connect().await;
    assert_eq!(fixture.counters().closures, 0);
}

/// If either side closes one direction, the other direction stays open.
#[tokio::test]
async fn half_closes_are_forwarded() {
    let fixture = Fixture::new().await;
    for client_first in [true, false] {
        let (client, target) = fixture.connect().await;
        let (mut first, mut second) =
            if client_first { (client, target) } else { (target, client) };
        first.write_all(b"that was all").await.unwrap();
        first.shutdown().await.unwrap();
        assert_eq!(read_to_eof(&mut second).await.unwrap(), b"that was all");
        assert_delivers(&mut second, &mut first, b"not from me").await;
        second.shutdown().await.unwrap();
        assert_eq!(read_to_eof(&mut first).await.unwrap(), b"");
    }
    until("closed", async || fixture.counters().connections_now == 0).await;
    assert_eq!(fixture.counters().closes_mirrored, 4);
    assert_eq!(fixture.counters().resets_mirrored, 0);
}

/// A reset by either side reaches the other side as a reset.
#[tokio::test]
async fn resets_stay_resets() {
    let fixture = Fixture::new().await;
    for client_first in [true, false] {
        let (client, target) = fixture.connect().await;
        let (first, mut second) = if client_first { (client, target) } else { (target, client) };
        first.set_zero_linger().unwrap();
        drop(first);
        assert_reset(&mut second).await;
    }
    assert_eq!(fixture.counters().resets_mirrored, 2);
}

/// A reset reaches a peer that is not reading, even with a full buffer ahead of it.
#[tokio::test]
async fn reset_overtakes_unread_bytes() {
    let fixture = Fixture::new().await;
    let (mut client, mut target) = fixture.connect().await;
    fixture.fill(&mut [&mut client]).await;
    assert_eq!(fixture.counters().bytes_held_now, chaos_net::HELD_MAX as u64);
    client.set_zero_linger().unwrap();
    drop(client);
    until("closed", async || fixture.counters().connections_now == 0).await;
    assert_eq!(fixture.counters().bytes_discarded, chaos_net::HELD_MAX as u64);
    read_to_eof(&mut target).await.unwrap_err();
}

/// A suspended target accepts connections, but sends nothing. Clients of the link see the same.
#[tokio::test]
async fn suspended_target_looks_suspended() {
    let fixture = Fixture::new().await;
    let mut client = within(TcpStream::connect(fixture.proxy)).await.unwrap();
    client.write_all(b"hello").await.unwrap();
    assert_silent(&mut client).await;
    let mut target = fixture.accept().await; // The target resumes.
    assert_delivers(&mut target, &mut client, b"I was away").await;
}

/// A hanging link keeps accepting connections, because clients must not be able to observe the
/// target's state.
#[tokio::test]
async fn a_cut_hides_the_target() {
    let mut fixture = Fixture::new().await;
    let (mut client, target) = fixture.connect().await;
    fixture.shape(Shape::hang()).await;
    fixture.down();
    drop(target);
    until("seen", async || !fixture.net.status(LINK).unwrap().target_accepts).await;
    assert_silent(&mut client).await;
    let mut late = within(TcpStream::connect(fixture.proxy)).await.unwrap();
    late.write_all(b"hello").await.unwrap();
    assert_silent(&mut late).await;
    fixture.shape(Shape::clear()).await;
    assert!(is_refused(fixture.proxy).await);
    assert_eq!(read_to_eof(&mut client).await.unwrap(), b"");
    assert_reset(&mut late).await;
}

/// A link can also watch a target that sends greetings and closes silent connections.
#[tokio::test]
async fn target_may_close_idle_connections() {
    let fixture = Fixture::new().await;
    let listener = fixture.listener.as_ref().unwrap();
    for _ in 0..20 {
        let (mut idle, _) = within(listener.accept()).await.unwrap();
        idle.write_all(b"welcome").await.unwrap();
    }
    assert!(fixture.net.status(LINK).unwrap().open);
    let (mut client, mut target) = fixture.connect().await;
    assert_delivers(&mut client, &mut target, b"me again").await;
    assert_receives(&mut target, b"").await;
    assert_eq!(fixture.counters().closures, 0);
}

#[tokio::test]
async fn invalid_requests_return_errors() {
    let fixture = Fixture::new().await;
    let other = chaos_net::Link::new(2, 1);
    let unknown = fixture.net.shape(other, Shape::clear()).await;
    assert_matches!(unknown, Err(NetError::Unknown(link)) if link == other);
    let known = fixture.net.add(LINK, None, fixture.target).await;
    assert_matches!(known, Err(NetError::Known(link)) if link == LINK);
    let busy = fixture.net.add(other, Some(fixture.target), fixture.target).await;
    assert_matches!(busy, Err(NetError::Listen { address, .. }) if address == fixture.target);
    let shape = Shape { loss: 1.5, ..Shape::default() };
    let odd = fixture.net.shape(LINK, shape).await;
    assert_matches!(odd, Err(NetError::Shape(_)));
    assert_eq!(fixture.net.names(), [LINK]);
}

/// If another process takes the port while it is closed, the link cannot open it again. The link
/// reports this, and opens the port as soon as it can.
#[tokio::test]
async fn taken_port_is_reported_and_reopened() {
    let mut fixture = Fixture::new().await;
    fixture.down();
    let status = || fixture.net.status(LINK).unwrap();
    until("refused", async || status().counters.refusals_seen == 1).await;
    let thief = listen(fixture.proxy);
    fixture.listener = Some(listen(fixture.target));
    let status = || fixture.net.status(LINK).unwrap();
    until("reported", async || status().counters.errors > 0).await;
    assert!(!status().open);
    assert!(status().last_error.unwrap().starts_with("could not reopen 127.0.0.1:"));
    let hung = fixture.net.shape(LINK, Shape::hang()).await;
    assert_matches!(hung, Err(NetError::Shut { link: LINK, .. }));
    drop(thief);
    until("open", async || status().open).await;
    fixture.shape(Shape::clear()).await;
    let (mut client, mut target) = fixture.connect().await;
    assert_delivers(&mut client, &mut target, b"mine").await;
}
