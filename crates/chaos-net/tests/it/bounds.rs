//! A link uses bounded memory and does not leak resources.

use std::net::SocketAddr;
use std::time::Duration;

use chaos_net::{HELD_MAX, Link, Shape};
use test_support::{until, within};
use tokio::io::AsyncWriteExt;
use tokio::net::TcpStream;
use tokio::runtime::Handle;

use crate::support::{Fixture, LINK, assert_delivers, assert_reset, is_refused, read_to_eof};

/// If the receiver never reads, the link's bounded buffer applies backpressure to the sender.
#[tokio::test]
async fn unread_bytes_are_bounded() {
    let fixture = Fixture::new().await;
    let (mut client, mut target) = fixture.connect().await;
    for shape in
        [Shape::clear(), Shape::hang(), Shape::late(Duration::from_mins(1), Duration::ZERO)]
    {
        fixture.shape(shape).await;
        fixture.fill(&mut [&mut client, &mut target]).await;
        assert_eq!(fixture.counters().bytes_held_now, 2 * HELD_MAX as u64);
    }
}

/// Each chunk has a memory overhead, so the link also limits the number of chunks.
#[tokio::test]
async fn small_chunks_are_bounded() {
    let fixture = Fixture::new().await;
    let (mut client, _target) = fixture.connect().await;
    fixture.shape(Shape::hang()).await;
    for round in 1..10_000 {
        client.write_all(b"x").await.unwrap();
        // A timer tick for each chunk would add up to many seconds.
        let taken = async {
            while fixture.counters().bytes_held_now < round.min(4096) {
                tokio::task::yield_now().await;
            }
        };
        within(taken).await;
    }
    assert_eq!(fixture.counters().bytes_held_now, 4096);
}

/// Counts this process's sockets that are bound to the link's port or connected to its target.
/// Counting all descriptors would include those of concurrent tests.
fn sockets(proxy: SocketAddr, target: SocketAddr) -> usize {
    let table = std::fs::read_to_string("/proc/net/tcp").unwrap();
    let port = |field: &str| u16::from_str_radix(field.split(':').nth(1).unwrap(), 16).unwrap();
    let is_ours = |line: &&str| {
        let fields: Vec<&str> = line.split_whitespace().collect();
        let local = port(fields[1]);
        let remote = port(fields[2]);
        let inode = fields[9];
        inode != "0" && (local == proxy.port() || remote == target.port())
    };
    table.lines().skip(1).filter(is_ours).count()
}

/// A thousand connections are opened and closed in every possible way, without leaking tasks or
/// sockets.
#[tokio::test]
async fn ended_connections_leave_no_task_or_socket() {
    let fixture = Fixture::new().await;
    until("settled", async || sockets(fixture.proxy, fixture.target) == 2).await; // The port and the idle connection to the target.
    let tasks = Handle::current().metrics().num_alive_tasks();
    assert_eq!(tasks, 1);
    for round in 0..1000 {
        let (mut client, mut target) = fixture.connect().await;
        match round % 4 {
            0 => assert_delivers(&mut client, &mut target, b"bye").await,
            1 => client.set_zero_linger().unwrap(),
            2 => target.set_zero_linger().unwrap(),
            _ => {
                client.shutdown().await.unwrap();
                read_to_eof(&mut target).await.unwrap();
            }
        }
    }
    until("the tasks have exited", async || Handle::current().metrics().num_alive_tasks() == tasks)
        .await;
    until("gone", async || sockets(fixture.proxy, fixture.target) == 2).await;
    let counters = fixture.counters();
    assert_eq!((counters.connections, counters.connections_now), (1000, 0));
    fixture.net.shutdown().await;
    assert_eq!(Handle::current().metrics().num_alive_tasks(), 0);
    until("all sockets are closed", async || sockets(fixture.proxy, fixture.target) == 0).await;
}

/// Stopping a link resets its open connections, even while it is hanging, and frees the port. This
/// covers `shutdown`, removing the link, and dropping the `Net`.
#[tokio::test]
async fn shutdown_resets_connections_and_frees_the_port() {
    for (way, shape) in [(0, Shape::clear()), (1, Shape::hang()), (2, Shape::hang())] {
        let fixture = Fixture::new().await;
        let (mut client, mut target) = fixture.connect().await;
        fixture.shape(shape).await;
        let mut late = within(TcpStream::connect(fixture.proxy)).await.unwrap();
        until("accepted", async || fixture.counters().connections == 2).await;
        let Fixture { net, proxy, .. } = fixture;
        match way {
            0 => net.shutdown().await,
            1 => {
                net.remove(Link::new(5, 6)).await.unwrap_err();
                assert_eq!(net.remove(LINK).await.unwrap().resets_by_cut, 2);
                assert!(net.names().is_empty() && net.status(LINK).is_none());
            }
            _ => drop(net),
        }
        for stream in [&mut client, &mut target, &mut late] {
            if way == 2 {
                drop(read_to_eof(stream).await); // Closed or reset.
            } else {
                assert_reset(stream).await;
            }
        }
        assert!(is_refused(proxy).await);
        until("the tasks have exited", async || Handle::current().metrics().num_alive_tasks() == 0)
            .await;
        drop(std::net::TcpListener::bind(proxy).unwrap());
    }
}
