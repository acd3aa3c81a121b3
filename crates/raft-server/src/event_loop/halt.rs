//! Ends the process of a replica that has halted.

use std::time::Duration;

use raft_admin::start::quarantine;
use raft_replica::{Halt, StateMachine};
use tokio::time::{Instant, sleep};

use super::EventLoop;
use crate::process::fatal::{self, Cause};
use crate::transport::empty_port::REDIAL_WINDOW;

/// The interval between the notices of a contradicted node.
const NOTICE_INTERVAL: Duration = Duration::from_millis(100);

impl<S: StateMachine> EventLoop<S> {
    /// Exits the process. This blocks the loop, which must not serve anything more.
    pub(super) async fn exit(&mut self, halt: Halt) -> ! {
        let (marked, advice) = match halt {
            Halt::Contradicted { .. } => {
                (quarantine::mark_as_ahead(&self.data_dir), quarantine::advice_if_ahead())
            }
            Halt::Diverged(divergence) if divergence.is_outvoted => {
                let advice = "restart this node: once the others have a quorum, it sets its files \
                              aside and rejoins";
                (quarantine::mark(&self.data_dir, &halt.to_string()), advice.to_owned())
            }
            // No state has a majority, and replaying the log may resolve that.
            Halt::Diverged(_) => {
                let advice = "check that the state machine is deterministic. If a restart does not \
                              help, create a new cluster from the node that you trust, with `recover`";
                (Ok(()), advice.to_owned())
            }
        };
        if let Err(error) = marked {
            tracing::warn!(node = %self.me, %error, "could not quarantine the data directory");
        }
        self.notify_members().await;
        fatal::exit(Cause::Diverged, format_args!("{halt}; {advice}"))
    }

    /// Repeats the notices, because this node may not have redialled a restored node yet.
    async fn notify_members(&mut self) {
        let notices = self.driver.contradiction_notices();
        let deadline = Instant::now() + REDIAL_WINDOW;
        while !notices.is_empty() && Instant::now() < deadline {
            self.outputs.peers.send_extensions(notices.clone());
            sleep(NOTICE_INTERVAL).await;
        }
    }
}
