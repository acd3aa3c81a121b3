//! The lifecycle of a proxied connection, from accept to close.

use std::sync::Arc;

use rand::rngs::ChaCha8Rng;
use rand::{RngExt, SeedableRng};
use tokio::io::{AsyncWriteExt, Interest, Ready};
use tokio::net::TcpStream;
use tokio::net::tcp::{ReadHalf, WriteHalf};
use tokio::sync::watch;
use tokio::time::{sleep, sleep_until};

use crate::counters::Tally;
use crate::flow::{BreakCause, Flow, Next};
use crate::shape::{Cut, Direction};
use crate::shared::{LinkContext, Order};
use crate::target::dial;
use crate::throttle::interval;

type Orders = watch::Receiver<Order>;

/// Proxies a connection until both directions are closed or it breaks. Both sides see the same
/// outcome: a close or a reset.
pub(crate) async fn carry(
    mut client: TcpStream,
    seed: u64,
    mut orders: Orders,
    shared: Arc<LinkContext>,
) {
    Tally::one(&shared.tally.connections);
    let _open = OpenConnection::new(&shared.tally);
    let mut rng = ChaCha8Rng::seed_from_u64(seed);
    let order = *orders.borrow_and_update();
    let mut flow = |direction| {
        let rng = ChaCha8Rng::seed_from_u64(rng.random());
        Flow::new(direction, order, rng, Arc::clone(&shared))
    };
    let mut towards = flow(Direction::Towards);
    let back = flow(Direction::Back);
    let mut target = match reach(&mut client, &mut towards, &mut orders, &shared).await {
        Ok(target) => target,
        Err(broken) => return end(&client, None, broken, &shared).await,
    };
    // So far, only one of the flows has applied configuration changes.
    orders.mark_changed();
    let broken = {
        let (from_client, to_client) = client.split();
        let (from_target, to_target) = target.split();
        let both = async {
            tokio::try_join!(
                pump(towards, from_client, to_target, orders.clone(), None),
                pump(back, from_target, to_client, orders.clone(), Some(&shared)),
            )
        };
        tokio::select! {
            ended = both => ended.err(),
            broken = random_reset(rng, orders.clone()) => Some(broken),
        }
    };
    if let Some(broken) = broken {
        end(&client, Some(&target), broken, &shared).await;
    }
}

/// Counts a connection as open until it is dropped.
struct OpenConnection<'a>(&'a Tally);

impl<'a> OpenConnection<'a> {
    fn new(tally: &'a Tally) -> Self {
        Tally::one(&tally.connections_now);
        Self(tally)
    }
}

impl Drop for OpenConnection<'_> {
    fn drop(&mut self) {
        Tally::subtract(&self.0.connections_now, 1);
    }
}

/// Dials the target. While the link is hanging, only buffers the client's bytes.
async fn reach(
    client: &mut TcpStream,
    towards: &mut Flow,
    orders: &mut Orders,
    shared: &LinkContext,
) -> Result<TcpStream, BreakCause> {
    let (reader, _writer) = client.split();
    let mut hung = false;
    loop {
        let order = *orders.borrow_and_update();
        towards.apply(order);
        match order.shape.cut {
            Cut::Refuse => return Err(BreakCause::Cut),
            Cut::Hang => {
                if !hung {
                    hung = true;
                    Tally::one(&shared.tally.connections_hung);
                }
                hang(&reader, towards, orders).await?;
            }
            Cut::None => {
                let dialled = tokio::select! {
                    biased;
                    changed = orders.changed() => { changed.map_err(closed)?; continue }
                    dialled = dial(shared.target) => dialled,
                };
                match dialled {
                    Ok(target) => return Ok(target),
                    Err(error) if error.kind() == std::io::ErrorKind::ConnectionRefused => {
                        Tally::one(&shared.tally.target_refused);
                    }
                    Err(error) => shared.report("could not dial the target", &error),
                }
                return Err(BreakCause::Target);
            }
        }
    }
}

/// Buffers the client's bytes until the shape changes or the client gives up. In the latter case,
/// the connection is discarded: with real packet loss, it would never have been established.
async fn hang(
    reader: &ReadHalf<'_>,
    towards: &mut Flow,
    orders: &mut Orders,
) -> Result<(), BreakCause> {
    loop {
        tokio::select! {
            biased;
            changed = orders.changed() => return changed.map_err(closed),
            ready = reader.ready(interest(towards)) => {
                if ready.map_or(true, Ready::is_error) {
                    return Err(BreakCause::Client);
                }
                if towards.has_room() {
                    towards.receive(reader, None)?;
                }
                if towards.has_ended() {
                    return Err(BreakCause::Client);
                }
            }
        }
    }
}

/// The readiness events to wait for on the sender: a reset, and new bytes unless the buffer is
/// full.
fn interest(flow: &Flow) -> Interest {
    if flow.has_room() { Interest::READABLE } else { Interest::ERROR }
}

/// Forwards one direction until the sender's stream ends. `settle` is set if the sender is the
/// target, because a close may mean that it has exited.
async fn pump(
    mut flow: Flow,
    reader: ReadHalf<'_>,
    mut writer: WriteHalf<'_>,
    mut orders: Orders,
    settle: Option<&LinkContext>,
) -> Result<(), BreakCause> {
    loop {
        if orders.has_changed().map_err(closed)? {
            let order = *orders.borrow_and_update();
            if order.shape.cut == Cut::Refuse {
                return Err(BreakCause::Cut);
            }
            flow.apply(order);
        }
        let next = flow.deliver(&writer)?;
        if next == Next::Close {
            break;
        }
        tokio::select! {
            biased;
            changed = orders.changed() => {
                changed.map_err(closed)?;
                orders.mark_changed();
            }
            ready = reader.ready(interest(&flow)), if !flow.has_ended() => {
                if flow.has_room() {
                    flow.receive(&reader, Some(&writer))?;
                } else if ready.map_or(true, Ready::is_error) {
                    flow.note_end(true);
                }
            }
            _ = writer.writable(), if next == Next::Room => (),
            () = until(next) => (),
        }
    }
    if let Some(shared) = settle {
        shared.settle().await;
    }
    if writer.shutdown().await.is_err() {
        return Err(flow.by_receiver());
    }
    flow.count_close();
    Ok(())
}

async fn until(next: Next) {
    match next {
        Next::Time(at) => sleep_until(at).await,
        _ => std::future::pending().await,
    }
}

/// Waits for the next random reset.
async fn random_reset(mut rng: ChaCha8Rng, mut orders: Orders) -> BreakCause {
    loop {
        let per_second = orders.borrow_and_update().shape.resets_per_second;
        let next_reset = async {
            match per_second {
                0.0 => std::future::pending().await,
                _ => sleep(interval(&mut rng, per_second)).await,
            }
        };
        tokio::select! {
            biased;
            changed = orders.changed() => if changed.is_err() { return BreakCause::Cut },
            () = next_reset => return BreakCause::Chance,
        }
    }
}

fn closed(_: watch::error::RecvError) -> BreakCause {
    BreakCause::Cut
}

/// Resets both sides, so that neither sees a graceful close.
async fn end(
    client: &TcpStream,
    target: Option<&TcpStream>,
    broken: BreakCause,
    shared: &LinkContext,
) {
    if broken == BreakCause::Target {
        shared.settle().await;
    }
    Tally::one(match broken {
        BreakCause::Client | BreakCause::Target => &shared.tally.resets_mirrored,
        BreakCause::Cut => &shared.tally.resets_by_cut,
        BreakCause::Chance => &shared.tally.resets_by_chance,
        BreakCause::Loss => &shared.tally.resets_by_loss,
    });
    for stream in [Some(client), target].into_iter().flatten() {
        // This fails if the connection is already gone, in which case there is nothing to reset.
        drop(stream.set_zero_linger());
    }
}
