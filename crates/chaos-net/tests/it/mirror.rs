//! A link mirrors its target, so that clients observe the target's true state.

use std::time::Duration;

use chaos_net::{Net, NetError, Shape};
use test_support::{until, within};
use tokio::io::AsyncWriteExt;
use tokio::net::TcpStream;
use tokio::time::timeout;

use crate::support::{LINK, Lab, ends, hears, hears_nothing, is_refused, is_reset, listen, says};

/// A link refuses connections while its target is down, and accepts them when the target does.
#[tokio::test]
async fn a_link_to_nobody_refuses() {
    let mut lab = Lab::new().await;
    lab.down();
    until("refused", async || !lab.net.status(LINK).unwrap().open).await;
    assert!(is_refused(lab.proxy).await);
    lab.up();
    until("open", async || lab.net.status(LINK).unwrap().open).await;
    let (mut client, mut target) = lab.connect().await;
    says(&mut client, &mut target, b"there you are").await;
    let counters = lab.counters();
    assert_eq!((counters.closures, counters.closures_mirrored), (1, 1));
    assert_eq!(counters.refusals_seen, 1);
}

/// A link may be added before its target starts. It then refuses connections and keeps its port.
#[tokio::test]
async fn a_link_may_come_before_its_target() {
    let free = listen("127.0.0.1:0".parse().unwrap()).local_addr().unwrap();
    let net = Net::new(1);
    let proxy = net.add(LINK, None, free).await.unwrap();
    assert!(is_refused(proxy).await);
    let taken = net.add(chaos_net::Link::new(2, 1), Some(proxy), free).await;
    assert!(matches!(taken, Err(NetError::Listen { .. })));
    let _target = listen(free);
    until("open", async || net.status(LINK).unwrap().open).await;
    within(TcpStream::connect(proxy)).await.unwrap();
}

/// A client that reconnects as soon as the target goes down is refused, because the link closes its
/// port before forwarding the close or reset.
#[tokio::test]
async fn the_port_closes_before_the_connection_does() {
    let mut lab = Lab::new().await;
    for reset in [false, true].repeat(25) {
        let (mut client, target) = lab.connect().await;
        lab.down();
        if reset {
            target.set_zero_linger().unwrap();
        }
        drop(target);
        assert_eq!(ends(&mut client).await.is_err(), reset);
        assert!(is_refused(lab.proxy).await);
        lab.up();
        until("open", async || lab.net.status(LINK).unwrap().open).await;
    }
    assert_eq!(lab.counters().closures_mirrored, 50);
}

/// If the target closes a connection, but still accepts new connections, the link keeps its port
/// open.
#[tokio::test]
async fn a_closed_connection_is_not_a_closed_port() {
    let lab = Lab::new().await;
    let (mut client, target) = lab.connect().await;
    drop(target);
    assert_eq!(ends(&mut client).await.unwrap(), b"");
    assert!(lab.net.status(LINK).unwrap().open);
    lab.connect().await;
    assert_eq!(lab.counters().closures, 0);
}

/// If either side closes one direction, the other direction stays open.
#[tokio::test]
async fn half_closes_stay_half() {
    let lab = Lab::new().await;
    for client_first in [true, false] {
        let (client, target) = lab.connect().await;
        let (mut first, mut second) =
            if client_first { (client, target) } else { (target, client) };
        first.write_all(b"that was all").await.unwrap();
        first.shutdown().await.unwrap();
        assert_eq!(ends(&mut second).await.unwrap(), b"that was all");
        says(&mut second, &mut first, b"not from me").await;
        second.shutdown().await.unwrap();
        assert_eq!(ends(&mut first).await.unwrap(), b"");
    }
    until("closed", async || lab.counters().connections_now == 0).await;
    assert_eq!(lab.counters().closes_mirrored, 4);
    assert_eq!(lab.counters().resets_mirrored, 0);
}

/// A reset by either side reaches the other side as a reset.
#[tokio::test]
async fn resets_stay_resets() {
    let lab = Lab::new().await;
    for client_first in [true, false] {
        let (client, target) = lab.connect().await;
        let (first, mut second) = if client_first { (client, target) } else { (target, client) };
        first.set_zero_linger().unwrap();
        drop(first);
        is_reset(&mut second).await;
    }
    assert_eq!(lab.counters().resets_mirrored, 2);
}

/// A reset reaches a peer that is not reading, even with a full buffer ahead of it.
#[tokio::test]
async fn a_reset_overtakes_what_nobody_reads() {
    let lab = Lab::new().await;
    let (mut client, mut target) = lab.connect().await;
    let chunk = vec![7; 64 * 1024];
    while timeout(Duration::from_millis(200), client.write_all(&chunk)).await.is_ok() {}
    assert_eq!(lab.counters().bytes_held_now, chaos_net::HELD_MAX as u64);
    client.set_zero_linger().unwrap();
    drop(client);
    until("closed", async || lab.counters().connections_now == 0).await;
    assert_eq!(lab.counters().bytes_discarded, chaos_net::HELD_MAX as u64);
    ends(&mut target).await.unwrap_err();
}

/// A suspended target accepts connections, but sends nothing. Clients of the link see the same.
#[tokio::test]
async fn suspended_target_looks_suspended() {
    let lab = Lab::new().await;
    let mut client = within(TcpStream::connect(lab.proxy)).await.unwrap();
    client.write_all(b"hello").await.unwrap();
    hears_nothing(&mut client).await;
    let mut target = lab.accept().await; // The target resumes.
    says(&mut target, &mut client, b"I was away").await;
}

/// A hanging link keeps accepting connections, because clients must not be able to observe the
/// target's state.
#[tokio::test]
async fn a_cut_hides_the_target() {
    let mut lab = Lab::new().await;
    let (mut client, target) = lab.connect().await;
    lab.shape(Shape::hang()).await;
    lab.down();
    drop(target);
    until("seen", async || !lab.net.status(LINK).unwrap().target_accepts).await;
    hears_nothing(&mut client).await;
    let mut late = within(TcpStream::connect(lab.proxy)).await.unwrap();
    late.write_all(b"hello").await.unwrap();
    hears_nothing(&mut late).await;
    lab.shape(Shape::clear()).await;
    assert!(is_refused(lab.proxy).await);
    assert_eq!(ends(&mut client).await.unwrap(), b"");
    is_reset(&mut late).await;
}

/// A link can also watch a target that sends greetings and closes silent connections.
#[tokio::test]
async fn a_target_may_dislike_idle_connections() {
    let lab = Lab::new().await;
    let listener = lab.listener.as_ref().unwrap();
    for _ in 0..20 {
        let (mut idle, _) = within(listener.accept()).await.unwrap();
        idle.write_all(b"welcome").await.unwrap();
    }
    assert!(lab.net.status(LINK).unwrap().open);
    let (mut client, mut target) = lab.connect().await;
    says(&mut client, &mut target, b"me again").await;
    hears(&mut target, b"").await;
    assert_eq!(lab.counters().closures, 0);
}

#[tokio::test]
async fn invalid_requests_return_errors() {
    let lab = Lab::new().await;
    let other = chaos_net::Link::new(2, 1);
    let unknown = lab.net.shape(other, Shape::clear()).await;
    assert!(matches!(unknown, Err(NetError::Unknown(link)) if link == other));
    let known = lab.net.add(LINK, None, lab.target).await;
    assert!(matches!(known, Err(NetError::Known(link)) if link == LINK));
    let busy = lab.net.add(other, Some(lab.target), lab.target).await;
    assert!(matches!(busy, Err(NetError::Listen { address, .. }) if address == lab.target));
    let shape = Shape { loss: 1.5, ..Shape::default() };
    let odd = lab.net.shape(LINK, shape).await;
    assert!(matches!(odd, Err(NetError::Shape(_))));
    assert_eq!(lab.net.names(), [LINK]);
}

/// If another process takes the port while it is closed, the link cannot open it again. The link
/// reports this, and opens the port as soon as it can.
#[tokio::test]
async fn taken_port_is_reported_and_reopened() {
    let mut lab = Lab::new().await;
    lab.down();
    let status = || lab.net.status(LINK).unwrap();
    until("refused", async || status().counters.refusals_seen == 1).await;
    let thief = listen(lab.proxy);
    lab.listener = Some(listen(lab.target));
    let status = || lab.net.status(LINK).unwrap();
    until("reported", async || status().counters.errors > 0).await;
    assert!(!status().open);
    assert!(status().trouble.unwrap().starts_with("could not reopen 127.0.0.1:"));
    let hung = lab.net.shape(LINK, Shape::hang()).await;
    assert!(matches!(hung, Err(NetError::Shut { link: LINK, .. })), "{hung:?}");
    drop(thief);
    until("open", async || status().open).await;
    lab.shape(Shape::clear()).await;
    let (mut client, mut target) = lab.connect().await;
    says(&mut client, &mut target, b"mine").await;
}
