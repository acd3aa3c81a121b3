//! The `range` command, and the multi-key reads that it shares with `get`.

use std::ffi::OsString;

use bytes::{BufMut as _, Bytes, BytesMut};
use raft_console::table::table;
use raft_kv::prefix_end;
use raft_sdk::{Consistency, KeyValue, Keys, Read};
use serde_json::{Value, json};

use super::format::{Format, bytes_json, cell, line, object, pair_json};
use super::{CommandOutput, Context, Failure, emit, into_bytes};

#[derive(Debug, clap::Args)]
pub(crate) struct Range {
    /// First key [default: the first key in the store].
    start: Option<OsString>,
    /// End of the range, exclusive [default: the end of the store].
    end: Option<OsString>,
    /// Print all keys with this prefix.
    #[arg(long, value_name = "KEY", conflicts_with_all = ["start", "end"])]
    prefix: Option<OsString>,
    #[command(flatten)]
    selection: Selection,
}

/// Options shared by all reads.
#[derive(Debug, clap::Args)]
pub(super) struct Selection {
    /// Maximum number of keys.
    #[arg(long, value_name = "N")]
    limit: Option<u32>,
    /// Print the keys without their values.
    #[arg(long)]
    pub(super) keys_only: bool,
    /// Print only the number of keys.
    #[arg(long, alias = "count-only", conflicts_with_all = ["limit", "keys_only"])]
    pub(super) count: bool,
    /// Read at this revision; 0 is the current one. JSON output then includes each key's revisions.
    #[arg(long, alias = "rev", value_name = "N", value_parser = clap::value_parser!(i64).range(0..))]
    #[arg(hide_short_help = true)]
    pub(super) revision: Option<i64>,
    /// Read from any node without contacting the leader. The result may be stale.
    #[arg(long)]
    stale: bool,
}

/// The key, or the keys with this prefix. Unlike a deletion, a read accepts the empty prefix.
pub(super) fn keys_to_read(key: Bytes, is_prefix: bool) -> Keys {
    match (is_prefix, key.is_empty()) {
        (true, true) => Keys::all(),
        (true, false) => Keys::prefix(key),
        (false, _) => Keys::one(key),
    }
}

impl Selection {
    pub(super) fn consistency(&self) -> Consistency {
        if self.stale { Consistency::Stale } else { Consistency::Linearizable }
    }

    pub(super) fn read(&self, keys: Keys) -> Read {
        let read = Read::new(keys).at(self.revision.unwrap_or(0));
        if self.stale { read.stale() } else { read }
    }

    /// Reads the keys at a single revision and prints them.
    pub(super) async fn print(
        &self,
        keys: Keys,
        context: &Context,
    ) -> Result<CommandOutput, Failure> {
        let failed = |error| Failure::from(error).context("could not read the keys");
        if self.count {
            let found = context.client.read(self.read(keys).limit(0)).await.map_err(failed)?;
            let fields = json!({ "count": found.count, "revision": found.revision });
            return Ok(CommandOutput::from_data(match context.format {
                Format::Json => line(&object("raft-count/1", fields, Value::Null)),
                Format::Table => table(["COUNT"], [[found.count.to_string()]]).into(),
                Format::Text | Format::Raw => format!("{}\n", found.count).into(),
            }));
        }
        let read = self.read(keys).limit(self.limit.map_or(u64::MAX, u64::from));
        let mut pages =
            context.client.read_pages(if self.keys_only { read.keys_only() } else { read });
        let mut printer = Printer { has_values: !self.keys_only, ..Printer::new(context.format) };
        let mut rows = 0;
        let mut count = 0;
        loop {
            let page = match pages.next().await {
                Ok(Some(page)) => page,
                Ok(None) => return Ok(CommandOutput::from_data(printer.finish(rows == count))),
                Err(error) => {
                    emit(&printer.finish(false))?;
                    return Err(failed(error));
                }
            };
            rows += page.pairs.len() as u64;
            count = page.count;
            printer.revision = Some(page.revision);
            let row = |pair: &KeyValue| printer.row(&pair.key, &pair.value, || pair_json(pair));
            if !emit(&page.pairs.iter().flat_map(row).collect::<Vec<_>>())? {
                return Ok(CommandOutput::default());
            }
        }
    }
}

impl Range {
    /// Reads the keys page by page. Unless an option requires revisions, this uses the basic range
    /// query that every server version supports. Each page is then consistent, but writes may
    /// happen between pages.
    pub(crate) async fn run(self, context: &Context) -> Result<CommandOutput, Failure> {
        let Selection { limit, keys_only, count, revision, .. } = self.selection;
        let consistency = self.selection.consistency();
        let (mut start, end) = match self.prefix {
            Some(prefix) => {
                let prefix = into_bytes(prefix);
                // `prefix_end` encodes an unbounded range as a zero byte, as etcd does, but the
                // range query expects an empty end.
                let mut end = prefix_end(&prefix);
                if *end == [0] {
                    end = Bytes::new();
                }
                (prefix, end)
            }
            None => {
                let start = self.start.map(into_bytes).unwrap_or_default();
                let end = self.end.map(into_bytes).unwrap_or_default();
                (start, end)
            }
        };
        if keys_only || count || revision.is_some() {
            let start = if start.is_empty() { next_key(&start) } else { start };
            return self.selection.print(Keys::range(start, end), context).await;
        }

        let mut remaining = limit.unwrap_or(u32::MAX);
        let mut printer = Printer::new(context.format);
        let mut complete = false;
        while remaining > 0 {
            // 0 requests the store's maximum page size.
            let page_limit = if limit.is_some() { remaining } else { 0 };
            let page = context.client.range(start, end.clone(), page_limit, consistency).await;
            let page = match page {
                Ok(found) => found.value,
                Err(error) => {
                    emit(&printer.finish(false))?;
                    return Err(Failure::from(error).context("could not read the keys"));
                }
            };
            remaining =
                remaining.saturating_sub(u32::try_from(page.pairs.len()).unwrap_or(u32::MAX));
            let last = page.pairs.last().map(|(key, _)| next_key(key));
            let is_open = emit(&printer.page(&page.pairs))?;
            match last {
                Some(next) if is_open && page.more => start = next,
                Some(_) | None => {
                    complete = !page.more;
                    break;
                }
            }
        }
        Ok(CommandOutput::from_data(printer.finish(complete)))
    }
}

/// Prints the pairs page by page. A table is printed at the end, because the width of its columns
/// depends on all rows.
struct Printer {
    format: Format,
    rows: Vec<[String; 2]>,
    is_first: bool,
    has_values: bool,
    /// The revision at which all keys were read, if there is a single one.
    revision: Option<i64>,
}

impl Printer {
    fn new(format: Format) -> Self {
        Self { format, rows: Vec::new(), is_first: true, has_values: true, revision: None }
    }

    fn page(&mut self, pairs: &[(Bytes, Bytes)]) -> Vec<u8> {
        let row = |(key, value): &(Bytes, Bytes)| {
            self.row(key, value, || json!({ "key": bytes_json(key), "value": bytes_json(value) }))
        };
        pairs.iter().flat_map(row).collect()
    }

    fn row(&mut self, key: &Bytes, value: &Bytes, json: impl FnOnce() -> Value) -> Vec<u8> {
        let is_first = std::mem::take(&mut self.is_first);
        let tab = if self.has_values { "\t" } else { "" };
        match self.format {
            Format::Table => {
                self.rows.push([cell(key), cell(value)]);
                Vec::new()
            }
            Format::Text => format!("{}{tab}{}\n", cell(key), cell(value)).into(),
            Format::Raw => [key, tab.as_bytes(), value, b"\n"].concat(),
            Format::Json => {
                let mut pair = json();
                if !self.has_values
                    && let Some(fields) = pair.as_object_mut()
                {
                    fields.remove("value");
                }
                format!("{}{pair}", if is_first { JSON_PREFIX } else { "," }).into()
            }
        }
    }

    fn finish(&mut self, complete: bool) -> Vec<u8> {
        let rows = std::mem::take(&mut self.rows);
        match self.format {
            Format::Table if self.has_values => table(["KEY", "VALUE"], rows).into_bytes(),
            Format::Table => table(["KEY"], rows.into_iter().map(|[key, _]| [key])).into_bytes(),
            Format::Json => {
                let head = if self.is_first { JSON_PREFIX } else { "" };
                let revision = self
                    .revision
                    .map(|revision| format!(",\"revision\":{revision}"))
                    .unwrap_or_default();
                format!("{head}],\"complete\":{complete}{revision}}}\n").into_bytes()
            }
            Format::Text | Format::Raw => Vec::new(),
        }
    }
}

/// The beginning of the JSON object. Its last field is known only when all keys have been read.
const JSON_PREFIX: &str = "{\"schema\":\"raft-range/1\",\"pairs\":[";

/// The smallest key that is greater than this key.
fn next_key(key: &[u8]) -> Bytes {
    let mut next = BytesMut::with_capacity(key.len() + 1);
    next.put_slice(key);
    next.put_u8(0);
    next.freeze()
}
