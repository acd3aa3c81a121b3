//! Lessons: guided demonstrations of Raft in the slow-motion dashboard. Each injects a fault,
//! writes a key, waits for the effect, and heals the fault.

use std::time::Duration;

use tokio::time::{sleep, timeout};

use super::feed::Feed;
use super::single_write::PageWrites;
use super::slow_motion::{EntryStatus, SlowMotion};
use crate::control::{ControlCommand, Direction, Scope};
use crate::exit::Failure;

/// How long a lesson waits for an effect. Split votes may need several election timeouts.
const EFFECT_TIMEOUT: Duration = Duration::from_mins(3);
const POLL_INTERVAL: Duration = Duration::from_millis(100);

/// How long a lesson pauses so that the user can study an effect.
const READING_DELAY: Duration = Duration::from_secs(5);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Lesson {
    /// An isolated leader's uncommitted entry is overwritten.
    CutOffLeader,
    /// A candidate whose log is out of date receives no votes.
    RefusedVote,
}

/// Shows the lesson's current stage, until the lesson ends or is aborted.
struct Caption<'a>(&'a Feed);

impl Caption<'_> {
    /// Shows the first stage, and replaces the headline in the same update. The page holds this
    /// update until the user has read it.
    fn start(&self, headline: &str, text: &'static str) {
        self.0.with_slow_motion(|slow| {
            headline.clone_into(&mut slow.news);
            slow.lesson = Some(text);
        });
    }

    fn show(&self, text: &'static str) {
        self.0.with_slow_motion(|slow| slow.lesson = Some(text));
    }
}

impl Drop for Caption<'_> {
    fn drop(&mut self) {
        self.0.with_slow_motion(|slow| slow.lesson = None);
    }
}

impl Lesson {
    pub(super) async fn play(self, feed: Feed, writes: PageWrites) {
        let caption = Caption(&feed);
        let played = match self {
            Self::CutOffLeader => cut_off_leader(&feed, &writes, &caption).await,
            Self::RefusedVote => refuse_vote(&feed, &writes, &caption).await,
        };
        if let Err(failure) = played {
            let news = format!("The lesson has stopped: {}.", failure.error);
            feed.with_slow_motion(|slow| slow.news = news);
        }
    }
}

async fn cut_off_leader(
    feed: &Feed,
    writes: &PageWrites,
    caption: &Caption<'_>,
) -> Result<(), Failure> {
    caption.start(
        "Lesson: a leader is cut off.",
        "1 of 3: The leader is cut off, and receives a write. Watch its messages and the \
         followers' election timers.",
    );
    feed.send_command(&partition("leader", None)).await?;
    let (_, write) = writes.start(feed).await?;
    let is_superseded = |slow: &SlowMotion| slow.write_status(write) == EntryStatus::Superseded;
    wait_for_effect(feed, "the other nodes did not elect a leader", is_superseded).await?;

    caption
        .show("2 of 3: The majority has elected a new leader. Compare the last entry in each log.");
    sleep(READING_DELAY).await;

    caption.show("3 of 3: The partition is healed. Watch the old leader's log.");
    feed.send_command(&ControlCommand::Heal { what: Scope::Links }).await?;
    let is_settled = |slow: &SlowMotion| slow.write_status(write) != EntryStatus::Superseded;
    wait_until(feed, "the old leader did not catch up", is_settled).await?;

    caption.show(
        "The lesson: an uncommitted entry can be overwritten, so a leader acknowledges only \
         committed writes.",
    );
    sleep(READING_DELAY).await;
    Ok(())
}

async fn refuse_vote(
    feed: &Feed,
    writes: &PageWrites,
    caption: &Caption<'_>,
) -> Result<(), Failure> {
    caption.start(
        "Lesson: a vote is rejected.",
        "1 of 3: A follower can send but not receive, so it misses a write. Watch its election \
         timer.",
    );
    feed.with_slow_motion(|slow| slow.has_refusal = false);
    feed.send_command(&partition("follower", Some(Direction::In))).await?;
    writes.start(feed).await?;
    wait_for_effect(feed, "no node requested a vote", |slow| slow.has_refusal).await?;

    caption.show(
        "2 of 3: The follower requests votes, but its log is out of date. Compare the last entry \
         in each log.",
    );
    sleep(READING_DELAY).await;

    caption.show("3 of 3: The partition is healed. Watch the follower's log.");
    feed.send_command(&ControlCommand::Heal { what: Scope::Links }).await?;
    wait_until(feed, "the follower did not catch up", SlowMotion::have_equal_logs).await?;

    caption.show("The lesson: only a node with all committed entries can win an election.");
    sleep(READING_DELAY).await;
    Ok(())
}

fn partition(cut: &str, one_way: Option<Direction>) -> ControlCommand {
    ControlCommand::Partition { cut: cut.to_owned(), one_way, refuse: false, duration: None }
}

/// Waits for the lesson's fault to take effect. A command may heal the fault first.
async fn wait_for_effect(
    feed: &Feed,
    timeout_message: &str,
    condition: impl Fn(&SlowMotion) -> bool,
) -> Result<(), Failure> {
    wait_until(feed, timeout_message, |slow| condition(slow) || slow.cuts.is_empty()).await?;
    let is_healed = feed.with_slow_motion(|slow| slow.cuts.is_empty()) == Some(true);
    if is_healed { Err(Failure::usage("a command healed its fault")) } else { Ok(()) }
}

/// Waits until the condition holds. `timeout_message` is the error after a timeout.
async fn wait_until(
    feed: &Feed,
    timeout_message: &str,
    condition: impl Fn(&SlowMotion) -> bool,
) -> Result<(), Failure> {
    let waiting = async {
        while feed.with_slow_motion(|slow| condition(slow)) != Some(true) {
            sleep(POLL_INTERVAL).await;
        }
    };
    timeout(EFFECT_TIMEOUT, waiting).await.map_err(|_elapsed| Failure::usage(timeout_message))
}
