//! The `lock` command.

mod job;
mod processes;
pub(super) mod watchdog;

use std::ffi::OsString;
use std::io::IsTerminal as _;
use std::pin::pin;
use std::process::Stdio;
use std::time::Duration;

use bytes::Bytes;
use raft_console::exit::ProgramExit;
use raft_console::units::HumanDuration;
use raft_output::pair_json;
use raft_sdk::{Lock, StoreError};
use serde_json::json;
use tokio::time::{Instant, sleep, timeout};

use self::job::Job;
use self::processes::JobSignals;
use super::format::{Format, line, object};
use super::lease::parse_ttl;
use super::{
    CommandOutput, Context, Failure, bare_value, into_bytes, parse_timeout, print_message, quoted,
};

/// Delay before a waiting notice is shown on a terminal.
const NOTICE_DELAY: Duration = Duration::from_secs(1);

#[derive(Debug, clap::Args)]
#[command(
    override_usage = "raft-client lock [OPTIONS] <NAME> -- <COMMAND>...\n       raft-client lock <NAME> --holder"
)]
#[command(after_long_help = "\
The command receives the fencing token in RAFT_LOCK_REVISION, and the lock's key in RAFT_LOCK_KEY. If the lock \
is lost or the command exits, all its processes receive SIGTERM, shortly followed by SIGKILL. If raft-client \
itself receives SIGKILL, or stays suspended until the lease is about to expire, they are killed too.

Examples:
  raft-client lock backup -- tar czf /backup/home.tgz /home
  raft-client lock scheduler --value \"$HOSTNAME\" -- ./scheduler
  raft-client lock scheduler --holder")]
pub(crate) struct LockCommand {
    /// The lock name. No other keys may use the prefix NAME/.
    name: OsString,
    /// Time until the lock is released if its holder dies.
    #[arg(long, default_value = "10s", value_name = "TIME", value_parser = parse_ttl)]
    ttl: Duration,
    /// Timeout for acquiring the lock (exit code 124).
    #[arg(long, value_name = "TIME", value_parser = parse_timeout)]
    wait: Option<HumanDuration>,
    /// Publish this value while holding the lock.
    #[arg(long)]
    value: Option<OsString>,
    /// Print the holder's value (exit code 7 if none).
    #[arg(long, conflicts_with_all = ["ttl", "wait", "value", "command"])]
    holder: bool,
    /// The command and its arguments.
    #[arg(last = true, required_unless_present = "holder")]
    command: Vec<OsString>,
}

impl LockCommand {
    pub(crate) async fn run(self, context: &Context) -> Result<CommandOutput, Failure> {
        let name = into_bytes(self.name.clone());
        if self.holder {
            return holder(name, context).await;
        }
        let value = into_bytes(self.value.clone().unwrap_or_default());
        let mut signals = JobSignals::listen()?;
        let acquired = tokio::select! {
            lock = self.acquire(&name, value, context) => lock.map(Some),
            _ = signals.next() => Ok(None),
        };
        // After a timeout or a signal, leave the lock's wait queue before exiting.
        context.client.finish_releases().await;
        let Some(lock) = acquired? else {
            let note = Some("interrupted before the command started".to_owned());
            return Ok(CommandOutput {
                note,
                code: ProgramExit::Interrupted,
                ..CommandOutput::default()
            });
        };

        let result = self.supervise(&name, &lock, &mut signals, context).await;
        if let Err(error) = lock.unlock().await
            && result.is_ok()
        {
            let line = format!("warning: the lock remains held until its lease expires: {error}");
            print_message(context.format, "warning", &line);
        }
        Ok(CommandOutput { exit_code: Some(result?), ..CommandOutput::default() })
    }

    async fn acquire(
        &self,
        name: &Bytes,
        value: Bytes,
        context: &Context,
    ) -> Result<Lock, Failure> {
        let acquiring = async {
            let mut lock = pin!(context.client.kv().campaign(name, value, self.ttl));
            if let Ok(lock) = timeout(NOTICE_DELAY, &mut lock).await {
                return lock;
            }
            if std::io::stderr().is_terminal() {
                print_message(
                    context.format,
                    "note",
                    &format!("waiting for the lock {}", quoted(name)),
                );
            }
            lock.await
        };
        let error_prefix = format!("could not acquire the lock {}", quoted(name));
        tokio::select! {
            lock = acquiring => lock.map_err(|error| Failure::from(error).context(&error_prefix)),
            () = sleep(self.wait.map_or(Duration::MAX, |wait| wait.0)) => {
                let hint = "the command has not run. `lock NAME --holder --json` shows the holder";
                Err(Failure::new(ProgramExit::TimedOut, format!("{error_prefix} in time"), Some(hint)))
            }
        }
    }

    /// Runs the command and returns its exit code once all its processes have exited.
    async fn supervise(
        &self,
        name: &[u8],
        lock: &Lock,
        signals: &mut JobSignals,
        context: &Context,
    ) -> Result<u8, Failure> {
        // The command must not consume the rest of a script.
        let is_in_script = context.is_shell && !std::io::stdin().is_terminal();
        let input = if is_in_script { Stdio::null() } else { Stdio::inherit() };
        // The lease counts as lost a fifth of its TTL before it expires. The watchdog acts only
        // after this process has had its chance, and by then knows of every renewal.
        let margin = self.ttl / 20;
        let deadline = || Instant::from_std(lock.keep_alive().expires_at()) - margin;

        let mut job = Job::start(&self.command, input, lock, deadline()).await?;
        let exit_code = loop {
            job.extend(deadline());
            tokio::select! {
                biased;
                reason = lock.keep_alive().loss() => break Err(reason),
                code = job.exit_code() => break code.ok_or(StoreError::LeaseLost),
                signal = signals.next() => job.forward(signal),
                () = sleep(margin) => (),
            }
        };
        // The processes must exit before the lease expires, and within a fifth of its TTL. Half of
        // this time is reserved for SIGKILL and clock drift.
        let now = Instant::now();
        let remaining =
            Instant::from_std(lock.keep_alive().expires_at()).saturating_duration_since(now);
        job.terminate(remaining.min(self.ttl / 5) / 2).await;
        exit_code.map_err(|reason| {
            let error_prefix =
                format!("lost the lock {}, and terminated the command", quoted(name));
            Failure::lease_lost(reason).context(&error_prefix).with_unknown_outcome()
        })
    }
}

async fn holder(name: Bytes, context: &Context) -> Result<CommandOutput, Failure> {
    let error_prefix = format!("could not read the lock {}", quoted(&name));
    let found = context.client.kv().elected(&name).await;
    let found = found.map_err(|error| Failure::from(error).context(&error_prefix))?;
    let code = if found.is_some() { ProgramExit::Done } else { ProgramExit::NotFound };
    let done = match (found, context.format) {
        (found, Format::Json) => {
            let fields = json!({ "found": found.is_some() });
            CommandOutput::from_data(line(&object(
                "raft-lock/1",
                fields,
                found.as_ref().map(pair_json).into(),
            )))
        }
        (Some(found), _) => CommandOutput::from_data(bare_value(&found.value, context)),
        (None, _) => CommandOutput {
            note: Some(format!("{} is free", quoted(&name))),
            ..CommandOutput::default()
        },
    };
    Ok(CommandOutput { code, ..done })
}
