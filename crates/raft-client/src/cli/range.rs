//! The `range` command, and the multi-key reads that it shares with `get`.

use std::ffi::OsString;

use bytes::Bytes;
use raft_console::table::table;
use raft_output::{Rows, printable};
use raft_sdk::{Consistency, KeyValue, Keys, Listing, Pages, Read, StoreError};
use serde_json::{Value, json};

use super::bytes::verbatim;
use super::format::{Format, line, object};
use super::output::in_background;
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
    /// Read at this revision; 0 is the current one. `get KEY --json` then includes the
    /// key's revisions.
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
            let found = context.client.kv().read(self.read(keys).limit(0)).await.map_err(failed)?;
            let fields = json!({ "count": found.count, "revision": found.revision });
            return Ok(CommandOutput::from_data(match context.format {
                Format::Json => line(&object("raft-count/1", fields, Value::Null)),
                Format::Table => table(["COUNT"], [[found.count.to_string()]]).into(),
                Format::Text | Format::Raw => format!("{}\n", found.count).into(),
            }));
        }
        let read = self.read(keys).limit(self.limit.map_or(u64::MAX, u64::from));
        let read = if self.keys_only { read.keys_only() } else { read };
        let printer = Printer::new(context.format, !self.keys_only);
        let output = print_pages(context.client.kv().read_pages(read), printer, None).await;
        output.map_err(|failure| failure.context("could not read the keys"))
    }
}

/// Prints each page while the next one arrives. `compacted_hint` is for a revision that was
/// compacted before the read.
pub(super) async fn print_pages(
    mut pages: Pages,
    mut printer: Printer,
    compacted_hint: Option<&str>,
) -> Result<CommandOutput, Failure> {
    let mut next = pages.next().await;
    loop {
        match next {
            Ok(Some(page)) => {
                let printing = in_background(move || {
                    let is_open = emit(&printer.page(&page))?;
                    Ok(is_open.then_some(printer))
                });
                let outcome;
                (outcome, next) = tokio::join!(printing, pages.next());
                let Some(open) = outcome? else { return Ok(CommandOutput::default()) };
                printer = open;
            }
            Ok(None) => return Ok(CommandOutput::from_data(printer.finish())),
            Err(error) => {
                let hint = printer.revision.map(|_| OVERTAKEN_HINT).or(compacted_hint);
                let hint = hint.filter(|_| matches!(error, StoreError::Compacted { .. }));
                emit(&printer.finish())?;
                let failure = Failure::from(error);
                return Err(match hint {
                    Some(hint) => failure.with_hint(hint.to_owned()),
                    None => failure,
                });
            }
        }
    }
}

/// The hint if a read could not resume, because its revision had been compacted.
const OVERTAKEN_HINT: &str = "the output is incomplete, because a node failed or the output stalled. \
     Run the command again. If its reader is slow, redirect the output to a file";

impl Range {
    pub(crate) async fn run(self, context: &Context) -> Result<CommandOutput, Failure> {
        let keys = if let Some(prefix) = self.prefix {
            keys_to_read(into_bytes(prefix), true)
        } else {
            // The smallest possible key is a zero byte.
            let start = self.start.filter(|start| !start.is_empty()).unwrap_or("\0".into());
            Keys::range(into_bytes(start), into_bytes(self.end.unwrap_or_default()))
        };
        self.selection.print(keys, context).await
    }
}

/// Formats the pairs page by page. A table is printed at the end, because the width of its columns
/// depends on all rows.
#[derive(Default)]
pub(super) struct Printer {
    format: Format,
    is_dump: bool,
    has_values: bool,
    table_rows: Vec<[String; 2]>,
    /// The number of keys so far, and the number of matching keys once it is known.
    printed: u64,
    count: Option<u64>,
    /// The revision of all keys. `None` before the first page.
    revision: Option<i64>,
}

impl Printer {
    fn new(format: Format, has_values: bool) -> Self {
        Self { format, has_values, ..Self::default() }
    }

    pub(super) fn for_dump() -> Self {
        Self { is_dump: true, ..Self::new(Format::Text, true) }
    }

    fn page(&mut self, page: &Listing) -> Vec<u8> {
        let mut data = Vec::new();
        if self.is_dump && self.revision.is_none() {
            data = super::dump::header(page.revision, page.count);
        }
        self.count = Some(page.count);
        self.revision = Some(page.revision);
        let rows = match self.format {
            Format::Text if self.is_dump => Rows::JsonLines,
            Format::Text => Rows::Text,
            Format::Raw => Rows::Raw,
            Format::Json => Rows::Json,
            Format::Table => {
                let row = |pair: &KeyValue| [printable(&pair.key), printable(&pair.value)];
                self.table_rows.extend(page.pairs.iter().map(row));
                return Vec::new();
            }
        };
        if rows == Rows::Json && !page.pairs.is_empty() {
            data.extend_from_slice(if self.printed == 0 { JSON_PREFIX } else { "," }.as_bytes());
        }
        rows.write(&page.pairs, self.has_values, &mut data);
        self.printed += page.pairs.len() as u64;
        if rows == Rows::Raw { verbatim(&data) } else { data }
    }

    fn finish(self) -> Vec<u8> {
        let rows = self.table_rows;
        match self.format {
            Format::Table if self.has_values => table(["KEY", "VALUE"], rows).into_bytes(),
            Format::Table => table(["KEY"], rows.into_iter().map(|[key, _]| [key])).into_bytes(),
            Format::Json => {
                let head = if self.printed == 0 { JSON_PREFIX } else { "" };
                let complete = self.count == Some(self.printed);
                let revision =
                    self.revision.map_or_default(|revision| format!(",\"revision\":{revision}"));
                format!("{head}],\"complete\":{complete}{revision}}}\n").into_bytes()
            }
            Format::Text | Format::Raw => Vec::new(),
        }
    }
}

/// The beginning of the JSON object. Its last field is known only when all keys have been read.
const JSON_PREFIX: &str = "{\"schema\":\"raft-range/1\",\"pairs\":[";
