//! The `lease` command.

use std::fmt::Write as _;
use std::time::Duration;

use raft_console::numbers::micros;
use raft_console::units::HumanDuration;
use raft_output::{bytes_json, printable};
use raft_sdk::{Lease, LeaseId};
use serde_json::{Value, json};

use super::format::{Format, line, object};
use super::{CommandOutput, Context, Failure, parse_timeout};

#[derive(Debug, clap::Subcommand)]
pub(crate) enum LeaseCommand {
    /// Create a lease and print its ID for `put --lease`.
    Grant {
        /// The TTL, counted from the grant and from each renewal, such as 30s or 1h.
        #[arg(value_parser = parse_ttl)]
        ttl: Duration,
    },
    /// Renew a lease until this command is interrupted.
    ///
    /// Exits with code 4 if the lease is revoked, or if the cluster does not renew it in time.
    KeepAlive {
        /// The lease ID.
        #[arg(value_parser = lease_id)]
        id: LeaseId,
        /// Renew the lease once, and exit.
        #[arg(long)]
        once: bool,
    },
    /// Revoke a lease and delete its keys.
    Revoke {
        /// The lease ID.
        #[arg(value_parser = lease_id)]
        id: LeaseId,
    },
    /// Print a lease's remaining TTL and its keys.
    #[command(alias = "timetolive")]
    Ttl {
        /// The lease ID.
        #[arg(value_parser = lease_id)]
        id: LeaseId,
    },
    /// Print the IDs of all leases.
    List,
}

/// Parses a lease ID.
pub(crate) fn lease_id(text: &str) -> Result<LeaseId, &'static str> {
    text.parse().or(Err("expected the hexadecimal ID printed by `lease grant`"))
}

/// Parses a TTL. A plain number means seconds, as in `etcdctl`.
pub(crate) fn parse_ttl(text: &str) -> Result<Duration, String> {
    let unit = if text.parse::<u64>().is_ok() { "s" } else { "" };
    parse_timeout(&format!("{text}{unit}")).map(|HumanDuration(ttl)| ttl)
}

impl LeaseCommand {
    pub(crate) fn is_write(&self) -> bool {
        !matches!(self, Self::Ttl { .. } | Self::List)
    }

    pub(crate) async fn run(self, context: &Context) -> Result<CommandOutput, Failure> {
        let error_prefix = match self {
            Self::Grant { .. } => "could not create a lease".to_owned(),
            Self::KeepAlive { id, .. } => format!("could not renew lease {id}"),
            Self::Revoke { id } => format!("could not revoke lease {id}"),
            Self::Ttl { id } => format!("could not read lease {id}"),
            Self::List => "could not list the leases".to_owned(),
        };
        let outcome = self.execute(context).await;
        let (text, json) = outcome.map_err(|failure| failure.context(&error_prefix))?;
        Ok(if context.format == Format::Json {
            CommandOutput::from_data(line(&json))
        } else {
            CommandOutput::from_data(text)
        })
    }

    /// Returns the result as text and as JSON.
    async fn execute(self, context: &Context) -> Result<(String, Value), Failure> {
        let kv = context.client.kv();
        let lease_json =
            |id: LeaseId, fields| object("raft-lease/1", json!({ "id": id.to_string() }), fields);
        let renewed = |lease: Lease| lease_json(lease.id, json!({ "ttl_us": micros(lease.ttl) }));
        match self {
            Self::Grant { ttl } => {
                let lease = kv.grant(ttl).await?;
                Ok((format!("{}\n", lease.id), renewed(lease)))
            }
            Self::KeepAlive { id, once: true } => Ok((String::new(), renewed(kv.renew(id).await?))),
            Self::KeepAlive { id, once: false } => {
                Err(Failure::lease_lost(kv.keep_alive(id).await?.loss().await))
            }
            Self::Revoke { id } => {
                kv.revoke(id).await?;
                Ok((String::new(), lease_json(id, Value::Null)))
            }
            Self::Ttl { id } => {
                let status = kv.lease_status(id).await?;
                let remaining = status.remaining;
                let ttl = status.ttl;
                let mut text = format!("{}s of {}s left\n", remaining.as_secs(), ttl.as_secs());
                for key in &status.keys {
                    writeln!(text, "{}", printable(key)).expect("writing to a string cannot fail");
                }
                let keys: Vec<Value> = status.keys.iter().map(|key| bytes_json(key)).collect();
                let fields = json!({ "ttl_us": micros(ttl), "remaining_us": micros(remaining), "keys": keys });
                Ok((text, lease_json(id, fields)))
            }
            Self::List => {
                let ids: Vec<String> = kv.leases().await?.iter().map(LeaseId::to_string).collect();
                let text = ids.iter().flat_map(|id| [id, "\n"]).collect();
                Ok((text, object("raft-leases/1", json!({ "ids": ids }), Value::Null)))
            }
        }
    }
}
