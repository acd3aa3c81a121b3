//! A hanging link holds back bytes and delivers them later, a refusing link resets connections, and
//! the counters show both.

use chaos_net::{Cut, Shape, Side};
use test_support::{until, within};
use tokio::io::AsyncWriteExt;
use tokio::net::TcpStream;

use crate::support::{Lab, hears, hears_nothing, is_refused, is_reset, says};

/// A fault-free link forwards and counts traffic in both directions.
#[tokio::test]
async fn a_clear_link_carries() {
    let lab = Lab::new().await;
    let (mut client, mut target) = lab.connect().await;
    says(&mut client, &mut target, b"ping").await;
    says(&mut target, &mut client, b"pong!").await;
    let counters = lab.counters();
    assert_eq!((counters.bytes_towards, counters.bytes_back), (9, 5));
    assert_eq!((counters.bytes_read, counters.bytes_held_now), (14, 0));
    assert_eq!((counters.connections, counters.connections_now), (1, 1));
}

/// A hanging link silently holds back bytes in both directions, and delivers them once healed.
#[tokio::test]
async fn a_hanging_link_holds_and_delivers() {
    let lab = Lab::new().await;
    let (mut client, mut target) = lab.connect().await;
    lab.shape(Shape::hang()).await;
    client.write_all(b"towards").await.unwrap();
    target.write_all(b"back").await.unwrap();
    until("held", async || lab.counters().bytes_held_now == 11).await;
    hears_nothing(&mut client).await;
    hears_nothing(&mut target).await;
    lab.shape(Shape::clear()).await;
    hears(&mut target, b"towards").await;
    hears(&mut client, b"back").await;
    let counters = lab.counters();
    assert_eq!((counters.bytes_held_total, counters.bytes_held_now), (11, 0));
}

/// If only one direction hangs, the other direction works.
#[tokio::test]
async fn half_a_link_hangs() {
    for side in [Side::Towards, Side::Back] {
        let lab = Lab::new().await;
        let (mut client, mut target) = lab.connect().await;
        lab.shape(Shape::hang().only(side)).await;
        let (cut_off, other) = match side {
            Side::Towards => (&mut client, &mut target),
            _ => (&mut target, &mut client),
        };
        cut_off.write_all(b"lost?").await.unwrap();
        hears_nothing(other).await;
        says(other, cut_off, b"but I am heard").await;
        lab.shape(Shape::clear()).await;
        hears(other, b"lost?").await;
    }
}

/// A hanging link accepts a new connection silently. After healing, the link connects it to the
/// target, unless the client has given up.
#[tokio::test]
async fn new_connections_hang() {
    let lab = Lab::new().await;
    lab.shape(Shape::hang()).await;
    let mut waiting_client = within(TcpStream::connect(lab.proxy)).await.unwrap();
    waiting_client.write_all(b"hello, are you there?").await.unwrap();
    let mut hasty = within(TcpStream::connect(lab.proxy)).await.unwrap();
    hasty.write_all(b"hello and goodbye").await.unwrap();
    until("both held", async || lab.counters().bytes_held_now == 21 + 17).await;
    assert_eq!(lab.counters().connections_hung, 2);
    hears_nothing(&mut waiting_client).await;
    drop(hasty);
    until("one is gone", async || lab.counters().bytes_discarded == 17).await;
    lab.shape(Shape::clear()).await;
    let mut target = lab.accept().await;
    hears(&mut target, b", are you there?").await;
    says(&mut target, &mut waiting_client, b"yes").await;
    assert_eq!(lab.counters().connections_now, 1);
}

/// Closes and resets are held back like bytes, and reach the other side after healing.
#[tokio::test]
async fn hanging_link_holds_closes_and_resets() {
    let lab = Lab::new().await;
    let (client, mut target) = lab.connect().await;
    let (mut other_client, other_target) = lab.connect().await;
    lab.shape(Shape::hang()).await;
    drop(client);
    other_target.set_zero_linger().unwrap();
    drop(other_target);
    hears_nothing(&mut target).await;
    hears_nothing(&mut other_client).await;
    lab.shape(Shape::clear()).await;
    assert_eq!(crate::support::ends(&mut target).await.unwrap(), b"");
    is_reset(&mut other_client).await;
    assert_eq!(lab.counters().resets_mirrored, 1);
}

/// Resetting a connection discards its buffered bytes, and the link counts them.
#[tokio::test]
async fn bytes_lost_in_a_reset_are_counted() {
    let lab = Lab::new().await;
    let (mut client, target) = lab.connect().await;
    lab.shape(Shape::hang()).await;
    client.write_all(b"lost").await.unwrap();
    until("held", async || lab.counters().bytes_held_now == 4).await;
    drop(target);
    lab.shape(Shape::refuse()).await;
    is_reset(&mut client).await;
    let counters = lab.counters();
    assert_eq!((counters.bytes_discarded, counters.bytes_held_now), (4, 0));
    assert_eq!((counters.resets_by_cut, counters.connections_now), (1, 0));
}

/// A refusing link immediately resets open connections and refuses new ones. Once healed, it
/// accepts connections again.
#[tokio::test]
async fn a_refusing_link_refuses() {
    let lab = Lab::new().await;
    let (mut client, mut target) = lab.connect().await;
    for round in 1..=20 {
        lab.shape(Shape::refuse()).await;
        assert!(is_refused(lab.proxy).await);
        is_reset(&mut client).await;
        is_reset(&mut target).await;
        let counters = lab.counters();
        assert_eq!(counters.connections_now, 0);
        assert_eq!((counters.resets_by_cut, counters.closures), (round, round));
        assert_eq!((counters.refusals_seen, counters.closures_mirrored), (round, 0));
        lab.shape(Shape::clear()).await;
        (client, target) = lab.connect().await;
        says(&mut client, &mut target, b"again").await;
    }
}

/// A link can change from one cut to the other without being healed in between.
#[tokio::test]
async fn cut_replaces_another_cut() {
    let lab = Lab::new().await;
    lab.shape(Shape::refuse()).await;
    lab.shape(Shape::hang()).await;
    let mut client = within(TcpStream::connect(lab.proxy)).await.unwrap();
    client.write_all(b"hello").await.unwrap();
    until("accepted", async || lab.counters().connections == 1).await;
    lab.shape(Shape { cut: Cut::Refuse, ..Shape::default() }).await;
    is_reset(&mut client).await;
    assert!(is_refused(lab.proxy).await);
}
