//! A hanging link holds back bytes and delivers them later, a refusing link resets connections, and
//! the counters show both.

use chaos_net::{Cut, Shape, Side};
use test_support::{until, within};
use tokio::io::AsyncWriteExt;
use tokio::net::TcpStream;

use crate::support::{
    Fixture, assert_delivers, assert_receives, assert_reset, assert_silent, is_refused,
};

/// A fault-free link forwards and counts traffic in both directions.
#[tokio::test]
async fn clear_link_forwards_both_directions() {
    let fixture = Fixture::new().await;
    let (mut client, mut target) = fixture.connect().await;
    assert_delivers(&mut client, &mut target, b"ping").await;
    assert_delivers(&mut target, &mut client, b"pong!").await;
    let counters = fixture.counters();
    assert_eq!((counters.bytes_towards, counters.bytes_back), (9, 5));
    assert_eq!((counters.bytes_read, counters.bytes_held_now), (14, 0));
    assert_eq!((counters.connections, counters.connections_now), (1, 1));
}

/// A hanging link silently holds back bytes in both directions, and delivers them once healed.
#[tokio::test]
async fn a_hanging_link_holds_and_delivers() {
    let fixture = Fixture::new().await;
    let (mut client, mut target) = fixture.connect().await;
    fixture.shape(Shape::hang()).await;
    client.write_all(b"towards").await.unwrap();
    target.write_all(b"back").await.unwrap();
    until("held", async || fixture.counters().bytes_held_now == 11).await;
    assert_silent(&mut client).await;
    assert_silent(&mut target).await;
    fixture.shape(Shape::clear()).await;
    assert_receives(&mut target, b"towards").await;
    assert_receives(&mut client, b"back").await;
    let counters = fixture.counters();
    assert_eq!((counters.bytes_held_total, counters.bytes_held_now), (11, 0));
}

/// If only one direction hangs, the other direction works.
#[tokio::test]
async fn half_a_link_hangs() {
    for side in [Side::Towards, Side::Back] {
        let fixture = Fixture::new().await;
        let (mut client, mut target) = fixture.connect().await;
        fixture.shape(Shape::hang().only(side)).await;
        let (cut_off, other) = match side {
            Side::Towards => (&mut client, &mut target),
            _ => (&mut target, &mut client),
        };
        cut_off.write_all(b"lost?").await.unwrap();
        assert_silent(other).await;
        assert_delivers(other, cut_off, b"but I am heard").await;
        fixture.shape(Shape::clear()).await;
        assert_receives(other, b"lost?").await;
    }
}

/// A hanging link accepts a new connection silently. After healing, the link connects it to the
/// target, unless the client has given up.
#[tokio::test]
async fn new_connections_hang() {
    let fixture = Fixture::new().await;
    fixture.shape(Shape::hang()).await;
    let mut waiting_client = within(TcpStream::connect(fixture.proxy)).await.unwrap();
    waiting_client.write_all(b"hello, are you there?").await.unwrap();
    let mut hasty = within(TcpStream::connect(fixture.proxy)).await.unwrap();
    hasty.write_all(b"hello and goodbye").await.unwrap();
    until("both held", async || fixture.counters().bytes_held_now == 21 + 17).await;
    assert_eq!(fixture.counters().connections_hung, 2);
    assert_silent(&mut waiting_client).await;
    drop(hasty);
    until("one is gone", async || fixture.counters().bytes_discarded == 17).await;
    fixture.shape(Shape::clear()).await;
    let mut target = fixture.accept().await;
    assert_receives(&mut target, b", are you there?").await;
    assert_delivers(&mut target, &mut waiting_client, b"yes").await;
    assert_eq!(fixture.counters().connections_now, 1);
}

/// Closes and resets are held back like bytes, and reach the other side after healing.
#[tokio::test]
async fn hanging_link_holds_closes_and_resets() {
    let fixture = Fixture::new().await;
    let (client, mut target) = fixture.connect().await;
    let (mut other_client, other_target) = fixture.connect().await;
    fixture.shape(Shape::hang()).await;
    drop(client);
    other_target.set_zero_linger().unwrap();
    drop(other_target);
    assert_silent(&mut target).await;
    assert_silent(&mut other_client).await;
    fixture.shape(Shape::clear()).await;
    assert_eq!(crate::support::read_to_eof(&mut target).await.unwrap(), b"");
    assert_reset(&mut other_client).await;
    assert_eq!(fixture.counters().resets_mirrored, 1);
}

/// Resetting a connection discards its buffered bytes, and the link counts them.
#[tokio::test]
async fn bytes_lost_in_a_reset_are_counted() {
    let fixture = Fixture::new().await;
    let (mut client, target) = fixture.connect().await;
    fixture.shape(Shape::hang()).await;
    client.write_all(b"lost").await.unwrap();
    until("held", async || fixture.counters().bytes_held_now == 4).await;
    drop(target);
    fixture.shape(Shape::refuse()).await;
    assert_reset(&mut client).await;
    let counters = fixture.counters();
    assert_eq!((counters.bytes_discarded, counters.bytes_held_now), (4, 0));
    assert_eq!((counters.resets_by_cut, counters.connections_now), (1, 0));
}

/// A refusing link immediately resets open connections and refuses new ones. Once healed, it
/// accepts connections again.
#[tokio::test]
async fn a_refusing_link_refuses() {
    let fixture = Fixture::new().await;
    let (mut client, mut target) = fixture.connect().await;
    for round in 1..=20 {
        fixture.shape(Shape::refuse()).await;
        assert!(is_refused(fixture.proxy).await);
        assert_reset(&mut client).await;
        assert_reset(&mut target).await;
        let counters = fixture.counters();
        assert_eq!(counters.connections_now, 0);
        assert_eq!((counters.resets_by_cut, counters.closures), (round, round));
        assert_eq!((counters.refusals_seen, counters.closures_mirrored), (round, 0));
        fixture.shape(Shape::clear()).await;
        (client, target) = fixture.connect().await;
        assert_delivers(&mut client, &mut target, b"again").await;
    }
}

/// A link can change from one cut to the other without being healed in between.
#[tokio::test]
async fn cut_replaces_another_cut() {
    let fixture = Fixture::new().await;
    fixture.shape(Shape::refuse()).await;
    fixture.shape(Shape::hang()).await;
    let mut client = within(TcpStream::connect(fixture.proxy)).await.unwrap();
    client.write_all(b"hello").await.unwrap();
    until("accepted", async || fixture.counters().connections == 1).await;
    fixture.shape(Shape { cut: Cut::Refuse, ..Shape::default() }).await;
    assert_reset(&mut client).await;
    assert!(is_refused(fixture.proxy).await);
}
