//! The `watch` command.

use std::ffi::OsString;

use raft_output::{bytes_json, pair_json, printable};
use raft_sdk::internal::report_outages;
use raft_sdk::{Event, KeyValue, StoreError};
use serde_json::json;

use super::format::{Format, line, object};
use super::output::{emit, in_background};
use super::range::keys_to_read;
use super::{CommandOutput, Context, Failure, into_bytes, print_message, quoted};

#[derive(Debug, clap::Args)]
pub(crate) struct WatchCommand {
    /// The key. Use `--` before a key that starts with a dash.
    key: OsString,
    /// Watch all keys that start with KEY.
    #[arg(long)]
    prefix: bool,
    /// First print the current keys as puts, then watch from there without a gap.
    #[arg(long)]
    initial: bool,
    /// Start at this revision [default: the next revision].
    #[arg(long, alias = "rev", value_name = "REVISION", conflicts_with = "initial",
        value_parser = clap::value_parser!(i64).range(1..))]
    from: Option<i64>,
    /// Exit after this many lines.
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u64).range(1..))]
    limit: Option<u64>,
}

impl WatchCommand {
    pub(crate) async fn run(self, context: &Context) -> Result<CommandOutput, Failure> {
        let key = into_bytes(self.key);
        let error_prefix = format!("could not watch {}", quoted(&key));
        let failed = |error: StoreError| Failure::from(error).context(&error_prefix);
        let kv = context.client.kv();
        let keys = keys_to_read(key, self.prefix);
        let mut remaining = self.limit.unwrap_or(u64::MAX);
        // Returns whether to keep watching.
        let mut print = async |events: Vec<Event>| {
            let mut data = Vec::new();
            for event in events.iter().take(usize::try_from(remaining).unwrap_or(usize::MAX)) {
                data.extend(event_line(event, context.format));
                remaining -= 1;
            }
            in_background(move || emit(&data)).await.map(|is_open| is_open && remaining > 0)
        };

        let mut from = self.from;
        if self.initial {
            let mut pages = kv.read_pages(keys.clone());
            while let Some(page) = pages.next().await.map_err(failed)? {
                from = Some(page.revision + 1);
                if !print(page.pairs.into_iter().map(Event::Put).collect()).await? {
                    return Ok(CommandOutput::default());
                }
            }
        }

        let watch = match from {
            Some(revision) => kv.watch_from(keys, revision).await,
            None => kv.watch(keys).await,
        };
        let mut watch = watch.map_err(failed)?;
        report_outages(&mut watch);
        let mut warned_at = None;
        loop {
            match watch.next().await {
                Ok(events) => {
                    if !print(events).await? {
                        return Ok(CommandOutput::default());
                    }
                }
                Err(error) if !error.is_transient() => return Err(failed(error)),
                Err(error) if warned_at != Some(watch.revision()) => {
                    warned_at = Some(watch.revision());
                    let line = format!("warning: the watch is waiting for the cluster: {error}");
                    print_message(context.format, "warning", &line);
                }
                Err(_) => (),
            }
        }
    }
}

fn event_line(event: &Event, format: Format) -> Vec<u8> {
    let revision = event.revision();
    let key = event.key();
    let json = |op, fields| {
        line(&object("raft-watch/1", json!({ "revision": revision, "op": op }), fields))
    };
    match (event, format) {
        (Event::Put(pair), Format::Json) => json("put", pair_json(pair)),
        (_, Format::Json) => json("del", json!({ "key": bytes_json(key) })),
        (Event::Put(KeyValue { value, .. }), _) => {
            format!("{revision}\tput\t{}\t{}\n", printable(key), printable(value)).into()
        }
        _ => format!("{revision}\tdel\t{}\n", printable(key)).into(),
    }
}
