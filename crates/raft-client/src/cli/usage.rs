//! The `usage` command.

mod clients;
mod expiring;
mod old_ca;

use std::ffi::OsString;

use raft_api::pb::{GetKeyUsageRequest, GetKeyUsageResponse, PrefixUsage, Role};
use raft_console::exit::ProgramExit;
use raft_console::numbers::{binary_size, grouped};
use raft_console::table::table;
use raft_output::{bytes_json, printable};
use raft_sdk::internal::NodeStatus;
use raft_sdk::{Fault, FaultKind};
use serde_json::{Value, json};

use self::clients::Clients;
use super::format::{Format, line, object};
use super::{CommandOutput, Context, Failure, into_bytes};

const DETAILS: &str = "\
The sizes are those of the keys and values on one node, even if it has no quorum. The quota also counts 160 bytes for each \
key. The command counts only keys that you may read, and never prints a value.

Listing the clients needs full access. A client is a name and an IP address, across all nodes. The address has a port if \
one open connection has sent most of the requests. REQ/S and BYTES/S cover half a second, in both directions. REQUESTS, \
BYTES IN (to the nodes), BYTES OUT and LEASES (requests to grant one) are totals since each node started. WATCHES is the \
number of open watchers.

The command also lists the clients whose certificate expires within 30 days, if they are connected or have connected \
within a day.

While the nodes trust several CAs, the first in `ca.crt` is the current one. The command then lists all nodes and clients \
whose certificate is from another. A client without a connection stays listed until its address connects with a new \
certificate. A node forgets its clients when it restarts.";

#[derive(Debug, clap::Args)]
#[command(after_long_help = DETAILS)]
pub(crate) struct Usage {
    /// Show the level below this prefix, without the clients [default: the top level].
    prefix: Option<OsString>,
    /// The number of prefixes, and of clients.
    #[arg(long, value_name = "N", default_value_t = 10)]
    #[arg(value_parser = clap::value_parser!(u32).range(1..=1000))]
    limit: u32,
    /// The character that ends a level.
    #[arg(long, value_name = "CHAR", default_value = "/", value_parser = ascii_character)]
    separator: u8,
}

fn ascii_character(text: &str) -> Result<u8, &'static str> {
    if let [byte] = text.as_bytes() { Ok(*byte) } else { Err("it must be one ASCII character") }
}

impl Usage {
    pub(crate) async fn run(self, context: &Context) -> Result<CommandOutput, Failure> {
        context.client.get_configuration().await?;
        let mut nodes = context.client.status_all().await;
        // A follower measures the keys, if one responds.
        nodes.sort_by_key(|node| {
            node.status.as_ref().map_or(2, |status| u8::from(status.role() == Role::Leader))
        });
        let clients = async {
            match self.prefix {
                Some(_) => Clients::default(),
                None => Clients::sample(&context.client, &nodes, self.limit as usize).await,
            }
        };
        let (keys, clients) = tokio::join!(self.key_usage(context, &nodes), clients);
        let keys = keys?;
        let data = if context.format == Format::Json {
            line(&object("raft-usage/1", keys_json(&keys), clients.json()))
        } else {
            (keys_text(&keys) + &clients.text()).into()
        };
        Ok(CommandOutput { note: clients.note(), ..CommandOutput::from_data(data) })
    }

    /// Asks the nodes in turn.
    async fn key_usage(
        &self,
        context: &Context,
        nodes: &[NodeStatus],
    ) -> Result<GetKeyUsageResponse, Failure> {
        let request = GetKeyUsageRequest {
            prefix: self.prefix.clone().map_or_default(into_bytes),
            separator: vec![self.separator].into(),
            limit: self.limit,
        };
        let mut first_failure = None;
        for NodeStatus { addr: node, .. } in nodes {
            match context.client.key_usage(node, request.clone()).await {
                Ok(usage) => return Ok(usage),
                Err(fault) => first_failure.get_or_insert_with(|| failure(node, &fault)),
            };
        }
        Err(first_failure
            .unwrap_or_else(|| Failure::internal("the cluster has no nodes".to_owned())))
    }
}

fn failure(node: &str, fault: &Fault) -> Failure {
    let message = format!("could not measure the keys: {node}: {fault}");
    if fault.kind == FaultKind::Rejected {
        return Failure::new(ProgramExit::Refused, message, None);
    }
    Failure::new(ProgramExit::NotReady, message, Some("`raft-client status` shows the nodes"))
}

fn keys_text(usage: &GetKeyUsageResponse) -> String {
    let total = usage.total.clone().unwrap_or_default();
    let row = |name: String, keys, bytes| {
        let share = format!("{:>3} %", 100 * bytes / total.bytes.max(1));
        [name, grouped(keys), binary_size(bytes), share]
    };
    let mut rows: Vec<_> =
        usage.largest.iter().map(|it| row(printable(&it.prefix), it.keys, it.bytes)).collect();
    let others = usage.prefixes.saturating_sub(rows.len() as u64);
    if others > 0 {
        let rest =
            |of: fn(&PrefixUsage) -> u64| of(&total) - usage.largest.iter().map(of).sum::<u64>();
        rows.push(row(
            format!("({} more)", grouped(others)),
            rest(|it| it.keys),
            rest(|it| it.bytes),
        ));
    }
    rows.push(row("(total)".to_owned(), total.keys, total.bytes));
    table(["PREFIX", "KEYS", "SIZE", "SHARE"], rows)
}

fn keys_json(usage: &GetKeyUsageResponse) -> Value {
    let row = |usage: &PrefixUsage| json!({ "prefix": bytes_json(&usage.prefix), "keys": usage.keys, "bytes": usage.bytes });
    json!({
        "revision": usage.revision,
        "total": usage.total.as_ref().map(row),
        "prefixes": usage.largest.iter().map(row).collect::<Value>(),
        "prefix_count": usage.prefixes,
    })
}
