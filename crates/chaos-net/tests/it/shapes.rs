//! Tests each shape together with its counters. Timing assertions check only lower bounds.

use std::num::NonZeroU64;
use std::time::Duration;

use chaos_net::{Hold, Shape, Side, Stall};
use test_support::until;
use tokio::io::AsyncWriteExt;
use tokio::time::Instant;

use crate::support::{
    Fixture, assert_delivers, assert_receives, assert_reset, assert_silent, read_to_eof,
};

/// A delay applies to each chosen direction in full, and leaves the other direction alone.
#[tokio::test]
async fn delay_applies_to_the_chosen_direction() {
    let fixture = Fixture::new().await;
    let (mut client, mut target) = fixture.connect().await;
    let shape = Shape::late(Duration::from_millis(50), Duration::from_millis(5));
    for (side, late) in [(Side::Both, 100), (Side::Towards, 50), (Side::Back, 50)] {
        fixture.shape(shape.only(side)).await;
        let start = Instant::now();
        let before = fixture.counters().chunks_delayed;
        assert_delivers(&mut client, &mut target, b"ping").await;
        assert_delivers(&mut target, &mut client, b"pong").await;
        assert!(Duration::from_millis(late) <= start.elapsed(), "{:?}", start.elapsed());
        assert_eq!(fixture.counters().chunks_delayed - before, late / 50);
    }
}

#[tokio::test]
async fn jitter_keeps_the_order() {
    let fixture = Fixture::new().await;
    let (mut client, mut target) = fixture.connect().await;
    fixture.shape(Shape::late(Duration::ZERO, Duration::from_millis(20))).await;
    let mut sent = Vec::new();
    for number in 0..200_u32 {
        client.write_all(&number.to_le_bytes()).await.unwrap();
        sent.extend(number.to_le_bytes());
        tokio::task::yield_now().await;
    }
    assert_receives(&mut target, &sent).await;
    assert!(fixture.counters().chunks_delayed > 0);
}

/// Removing the delay delivers the buffered bytes immediately.
#[tokio::test]
async fn reduced_delay_applies_immediately() {
    let fixture = Fixture::new().await;
    let (mut client, mut target) = fixture.connect().await;
    fixture.shape(Shape::late(Duration::from_hours(1), Duration::ZERO)).await;
    client.write_all(b"in an hour").await.unwrap();
    client.shutdown().await.unwrap();
    until("held", async || fixture.counters().bytes_held_now == 10).await;
    assert_silent(&mut target).await;
    fixture.shape(Shape::clear()).await;
    assert_eq!(read_to_eof(&mut target).await.unwrap(), b"in an hour");
}

#[tokio::test]
async fn some_connections_are_held_back_while_the_others_flow() {
    let fixture = Fixture::new().await;
    let mut connections = Vec::new();
    for _ in 0..40 {
        connections.push(fixture.connect().await);
    }
    let before = fixture.counters();
    let hour = Duration::from_hours(1);
    fixture.net.hold(|_| Some(Hold { min: hour, max: hour }));
    for (client, _) in &mut connections {
        client.write_all(b"v").await.unwrap();
    }

    let since = || fixture.counters().since(&before);
    until("each byte is held or forwarded", async || {
        since().chunks_stalled + since().bytes_towards == 40
    })
    .await;
    assert!((1..40).contains(&since().chunks_stalled), "{:?}", since());
    assert_eq!(since().bytes_held_now, since().chunks_stalled);

    fixture.net.heal().await.unwrap();
    for (_, target) in &mut connections {
        assert_receives(target, b"v").await;
    }
}

/// A lost chunk is delayed by the retransmission timeout.
#[tokio::test]
async fn losses_cost_time() {
    let fixture = Fixture::new().await;
    let (mut client, mut target) = fixture.connect().await;
    fixture.shape(Shape { loss: 0.2, ..Shape::default() }).await;
    let start = Instant::now();
    let mut exchanged = 0;
    while fixture.counters().chunks_lost == 0 {
        assert_delivers(&mut client, &mut target, b"ping").await;
        exchanged += 1;
        assert!(exchanged < 100, "no chunk was lost");
    }
    assert!(Duration::from_millis(200) <= start.elapsed());
}

/// Repeated loss of a chunk resets the connection, unless the link is healed first.
#[tokio::test]
#[ignore = "long: scripts/check runs it"]
async fn repeated_loss_ends_the_connection() {
    let fixture = Fixture::new().await;
    let (mut client, mut target) = fixture.connect().await;
    let (mut other, mut other_target) = fixture.connect().await;
    fixture.shape(Shape { loss: 1.0, side: Side::Back, ..Shape::default() }).await;
    client.write_all(b"ping").await.unwrap();
    assert_receives(&mut target, b"ping").await;
    target.write_all(b"pong").await.unwrap();
    assert_reset(&mut client).await;
    assert_reset(&mut target).await;
    let counters = fixture.counters();
    assert_eq!((counters.resets_by_loss, counters.chunks_lost), (1, 6));
    other_target.write_all(b"pong").await.unwrap();
    until("lost", async || fixture.counters().chunks_lost == 12).await;
    fixture.shape(Shape::clear()).await;
    assert_receives(&mut other, b"pong").await;
}

/// All of a link's connections share its rate limit.
#[tokio::test]
async fn rate_limits_all_connections_together() {
    let fixture = Fixture::new().await;
    let (mut client, mut target) = fixture.connect().await;
    let (mut other, mut other_target) = fixture.connect().await;
    fixture.shape(Shape { rate: NonZeroU64::new(200_000), ..Shape::default() }).await;
    let start = Instant::now();
    let load = vec![1; 50_000];
    client.write_all(&load).await.unwrap();
    other.write_all(&load).await.unwrap();
    assert_receives(&mut target, &load).await;
    assert_receives(&mut other_target, &load).await;
    // 100 kB at 200 kB/s, minus a burst of 20 ms.
    assert!(Duration::from_millis(470) <= start.elapsed(), "{:?}", start.elapsed());
    assert!(fixture.counters().chunks_limited > 0);
}

/// Bytes that arrive during a stall are delayed until it ends.
#[tokio::test]
async fn bytes_wait_for_the_end_of_a_stall() {
    let fixture = Fixture::new().await;
    let (mut client, mut target) = fixture.connect().await;
    let stall = Stall { length: Duration::from_millis(30), per_second: 50.0 };
    fixture.shape(Shape { stall: Some(stall), ..Shape::default() }).await;
    let mut exchanged = 0;
    while fixture.counters().chunks_stalled < 3 {
        assert_delivers(&mut client, &mut target, b"ping").await;
        exchanged += 1;
        assert!(exchanged < 100_000, "the link never stalled");
    }
}

/// The link resets connections at random, and clients can open new connections.
#[tokio::test]
async fn connections_are_reset_at_random() {
    let fixture = Fixture::new().await;
    fixture.shape(Shape { resets_per_second: 50.0, ..Shape::default() }).await;
    for _ in 0..10 {
        let mut client = tokio::net::TcpStream::connect(fixture.proxy).await.unwrap();
        assert_reset(&mut client).await;
    }
    until("counted", async || fixture.counters().resets_by_chance == 10).await;
}

#[tokio::test]
async fn a_lagging_node_receives_its_replies_once_the_links_heal() {
    let fixture = Fixture::new().await;
    let (mut client, mut target) = fixture.connect().await;
    let hour = Duration::from_hours(1);
    fixture.net.lag(|_| Some(Hold { min: hour, max: hour }));
    until("the client is cut off", async || {
        client.write_all(b"?").await.unwrap();
        fixture.counters().chunks_stalled == 1
    })
    .await;

    let before = fixture.counters();
    target.write_all(b"!").await.unwrap();
    until("the reply is held back", async || fixture.counters().chunks_stalled == 2).await;
    assert_eq!(fixture.counters().since(&before).bytes_back, 0);

    fixture.net.heal().await.unwrap();
    assert_receives(&mut client, b"!").await;
}
