//! The lifecycle of a proxied connection, from accept to close.

use std::sync::Arc;

use rand::rngs::ChaCha8Rng;
use rand::{RngExt, SeedableRng};
use tokio::io::{AsyncWriteExt, Interest, Ready};
use tokio::net::TcpStream;
use tokio::net::tcp::{ReadHalf, WriteHalf};
use tokio::sync::watch;
use tokio::time::{sleep, sleep_until};

use crate::counters::AtomicCounters;
use crate::flow::{BreakCause, Flow, Next};
use crate::shape::{Cut, Direction};
use crate::shared::{LinkConfig, LinkContext};
use crate::target::dial;
use crate::throttle::sample_interval;

type ConfigReceiver = watch::Receiver<LinkConfig>;

/// Proxies a connection until both directions are closed or it breaks. Both sides see the same
/// outcome: a close or a reset.
pub(crate) async fn proxy_connection(
    mut client: TcpStream,
    seed: u64,
    mut configs: ConfigReceiver,
    shared: Arc<LinkContext>,
) {
    AtomicCounters::increment(&shared.counters.connections);
    let _open = OpenConnection::new(&shared.counters);
    let mut rng = ChaCha8Rng::seed_from_u64(seed);
    let config = *configs.borrow_and_update();
    let mut flow = |direction| {
        let rng = ChaCha8Rng::seed_from_u64(rng.random());
        Flow::new(direction, config, rng, Arc::clone(&shared))
    };
    let mut towards = flow(Direction::Towards);
    let back = flow(Direction::Back);
    let mut target = match connect_target(&mut client, &mut towards, &mut configs, &shared).await {
        Ok(target) => target,
        Err(cause) => return reset_both(&client, None, cause, &shared).await,
    };
    // Only the client-to-target flow has applied the configuration changes so far. Mark them as
    // unseen, so that the reverse flow applies them too.
    configs.mark_changed();
    let cause = {
        let (from_client, to_client) = client.split();
        let (from_target, to_target) = target.split();
        let both = async {
            tokio::try_join!(
                pump(towards, from_client, to_target, configs.clone(), None),
                pump(back, from_target, to_client, configs.clone(), Some(&shared)),
            )
        };
        tokio::select! {
            result = both => result.err(),
            cause = random_reset(rng, configs.clone()) => Some(cause),
        }
    };
    if let Some(cause) = cause {
        reset_both(&client, Some(&target), cause, &shared).await;
    }
}

/// Counts a connection as open until it is dropped.
struct OpenConnection<'a>(&'a AtomicCounters);

impl<'a> OpenConnection<'a> {
    fn new(counters: &'a AtomicCounters) -> Self {
        AtomicCounters::increment(&counters.connections_now);
        Self(counters)
    }
}

impl Drop for OpenConnection<'_> {
    fn drop(&mut self) {
        AtomicCounters::subtract(&self.0.connections_now, 1);
    }
}

/// Dials the target. While the link is hanging, only buffers the client's bytes.
async fn connect_target(
    client: &mut TcpStream,
    towards: &mut Flow,
    configs: &mut ConfigReceiver,
    shared: &LinkContext,
) -> Result<TcpStream, BreakCause> {
    let (reader, _writer) = client.split();
    let mut hung = false;
    loop {
        let config = *configs.borrow_and_update();
        towards.apply(config);
        match config.shape.cut {
            Cut::Refuse => return Err(BreakCause::Cut),
            Cut::Hang => {
                if !hung {
                    hung = true;
                    AtomicCounters::increment(&shared.counters.connections_hung);
                }
                hang(&reader, towards, configs).await?;
            }
            Cut::None => {
                let dialled = tokio::select! {
                    biased;
                    changed = configs.changed() => { changed.map_err(closed_cause)?; continue }
                    dialled = dial(shared.target) => dialled,
                };
                match dialled {
                    Ok(target) => return Ok(target),
                    Err(error) if error.kind() == std::io::ErrorKind::ConnectionRefused => {
                        AtomicCounters::increment(&shared.counters.target_refused);
                    }
                    Err(error) => shared.record_error("could not dial the target", &error),
                }
                return Err(BreakCause::Target);
            }
        }
    }
}

/// Buffers the client's bytes until the link's shape (its set of faults) changes or the client
/// gives up. In the latter case, the connection is discarded: with real packet loss, it would never
/// have been established.
async fn hang(
    reader: &ReadHalf<'_>,
    towards: &mut Flow,
    configs: &mut ConfigReceiver,
) -> Result<(), BreakCause> {
    loop {
        tokio::select! {
            biased;
            changed = configs.changed() => return changed.map_err(closed_cause),
            ready = reader.ready(interest(towards)) => {
                if ready.map_or(true, Ready::is_error) {
                    return Err(BreakCause::Client);
                }
                if towards.has_capacity() {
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
    if flow.has_capacity() { Interest::READABLE } else { Interest::ERROR }
}

/// Forwards one direction until the sender's stream ends. `target_context` is set if the sender is
/// the target, because a close may mean that it has exited.
async fn pump(
    mut flow: Flow,
    reader: ReadHalf<'_>,
    mut writer: WriteHalf<'_>,
    mut configs: ConfigReceiver,
    target_context: Option<&LinkContext>,
) -> Result<(), BreakCause> {
    loop {
        if configs.has_changed().map_err(closed_cause)? {
            let config = *configs.borrow_and_update();
            if config.shape.cut == Cut::Refuse {
                return Err(BreakCause::Cut);
            }
            flow.apply(config);
        }
        let next = flow.deliver(&writer)?;
        if next == Next::Close {
            break;
        }
        tokio::select! {
            biased;
            changed = configs.changed() => {
                changed.map_err(closed_cause)?;
                configs.mark_changed();
            }
            ready = reader.ready(interest(&flow)), if !flow.has_ended() => {
                if flow.has_capacity() {
                    flow.receive(&reader, Some(&writer))?;
                } else if ready.map_or(true, Ready::is_error) {
                    flow.record_end(true);
                }
            }
            _ = writer.writable(), if next == Next::Writable => (),
            () = wait_until_due(next) => (),
        }
    }
    if let Some(shared) = target_context {
        shared.sync_with_target().await;
    }
    if writer.shutdown().await.is_err() {
        return Err(flow.receiver_cause());
    }
    flow.count_close();
    Ok(())
}

async fn wait_until_due(next: Next) {
    match next {
        Next::Time(at) => sleep_until(at).await,
        _ => std::future::pending().await,
    }
}

/// Waits for the next random reset.
async fn random_reset(mut rng: ChaCha8Rng, mut configs: ConfigReceiver) -> BreakCause {
    loop {
        let per_second = configs.borrow_and_update().shape.resets_per_second;
        let next_reset = async {
            match per_second {
                0.0 => std::future::pending().await,
                _ => sleep(sample_interval(&mut rng, per_second)).await,
            }
        };
        tokio::select! {
            biased;
            changed = configs.changed() => if changed.is_err() { return BreakCause::Cut },
            () = next_reset => return BreakCause::Random,
        }
    }
}

fn closed_cause(_: watch::error::RecvError) -> BreakCause {
    BreakCause::Cut
}

/// Resets both sides, so that neither sees a graceful close.
async fn reset_both(
    client: &TcpStream,
    target: Option<&TcpStream>,
    cause: BreakCause,
    shared: &LinkContext,
) {
    if cause == BreakCause::Target {
        shared.sync_with_target().await;
    }
    AtomicCounters::increment(match cause {
        BreakCause::Client | BreakCause::Target => &shared.counters.resets_mirrored,
        BreakCause::Cut => &shared.counters.resets_by_cut,
        BreakCause::Random => &shared.counters.resets_by_chance,
        BreakCause::Loss => &shared.counters.resets_by_loss,
    });
    for stream in [Some(client), target].into_iter().flatten() {
        // This fails if the connection is already gone, in which case there is nothing to reset.
        drop(stream.set_zero_linger());
    }
}
