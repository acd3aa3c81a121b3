//! The `dump` command.

use std::ffi::OsString;
use std::path::{Path, PathBuf};

use bytes::Bytes;
use raft_kv::prefix_end;
use raft_output::{Rows, dump_header};
use raft_replica::{BackupError, BackupKeys, ReadOnlyDisk};
use raft_sdk::{KeyValue, Keys, Read};

use super::range::{Printer, print_pages};
use super::{CommandOutput, Context, Failure, emit, into_bytes, print_stderr};

const DETAILS: &str = "\
The first line has the revision and the number of keys. Each other line is a JSON object with a key, its value, its \
revisions and its lease. Bytes that are not UTF-8 are written as {\"b64\": ...}.

Examples:
  raft-client dump --prefix config/ > config.jsonl
  raft-client dump --prefix config/ --revision 157 | raft-client load
  raft-client dump --prefix config/ --backup monday.backup";

/// The output of a backup is written in pieces of this size.
const WRITE_BYTES: usize = 256 << 10;

const COMPACTED_HINT: &str =
    "this revision is no longer available. Dump the keys from a backup with --backup FILE";

#[derive(Debug, clap::Args)]
#[command(after_long_help = DETAILS)]
pub(crate) struct Dump {
    /// Only the keys with this prefix [default: all keys].
    #[arg(long, value_name = "KEY", conflicts_with_all = ["from", "to"])]
    prefix: Option<OsString>,
    /// The first key of a range.
    #[arg(long, value_name = "KEY")]
    from: Option<OsString>,
    /// The end of a range, exclusive.
    #[arg(long, value_name = "KEY")]
    to: Option<OsString>,
    /// Read the keys as they were at this revision.
    #[arg(long, alias = "rev", value_name = "N", value_parser = clap::value_parser!(i64).range(1..))]
    revision: Option<i64>,
    /// Read a file from `raft-client backup`, without contacting a cluster.
    #[arg(long, value_name = "FILE", conflicts_with = "revision")]
    pub(super) backup: Option<PathBuf>,
}

/// The keys from `start` to `end`, which is exclusive. `None` is the end of the store.
struct Bounds {
    start: Bytes,
    end: Option<Bytes>,
}

impl Dump {
    pub(crate) async fn run(self, context: &Context) -> Result<CommandOutput, Failure> {
        if let Some(path) = &self.backup {
            return self.print_backup(path);
        }
        let Bounds { start, end } = self.bounds()?;
        let read = Read::new(Keys::range(start, end.unwrap_or_default()));
        let pages = context.client.kv().read_pages(read.at(self.revision.unwrap_or(0)));
        let printed = print_pages(pages, Printer::for_dump(), Some(COMPACTED_HINT)).await;
        printed.map_err(|failure| failure.context("could not dump the keys"))
    }

    /// Reads the file twice, because the header has the number of keys.
    pub(super) fn print_backup(&self, path: &Path) -> Result<CommandOutput, Failure> {
        let bounds = self.bounds()?;
        let open = || BackupKeys::open(&ReadOnlyDisk, path).map_err(backup_failure);
        let mut keys = open()?;
        let mut count = 0;
        while bounds.next_in(&mut keys)?.is_some() {
            count += 1;
        }

        let mut keys = open()?;
        let mut data = header(keys.revision(), count);
        while let Some(pair) = bounds.next_in(&mut keys)? {
            Rows::JsonLines.write(&[pair], true, &mut data);
            if WRITE_BYTES <= data.len() && !emit(&std::mem::take(&mut data))? {
                break;
            }
        }
        Ok(CommandOutput::from_data(data))
    }

    fn bounds(&self) -> Result<Bounds, Failure> {
        let bytes =
            |key: &Option<OsString>| key.clone().filter(|key| !key.is_empty()).map(into_bytes);
        let prefix = bytes(&self.prefix);
        // The end of a prefix is a zero byte if no key follows the prefix.
        let after_prefix = prefix.as_deref().map(prefix_end).filter(|end| **end != [0]);
        // The smallest possible key is a zero byte.
        let start = prefix.or(bytes(&self.from)).unwrap_or(Bytes::from_static(&[0]));
        let end = after_prefix.or(bytes(&self.to));
        if end.as_ref().is_some_and(|end| *end <= start) {
            return Err(Failure::usage("--to must sort after --from".to_owned(), None));
        }
        Ok(Bounds { start, end })
    }
}

/// The first line. An empty dump is valid, but usually has the wrong prefix or revision.
pub(super) fn header(revision: i64, keys: u64) -> Vec<u8> {
    if keys == 0 {
        print_stderr(&format!("note: no key matches at revision {revision}"));
    }
    dump_header(revision, keys)
}

impl Bounds {
    fn next_in(&self, keys: &mut BackupKeys) -> Result<Option<KeyValue>, Failure> {
        while let Some(pair) = keys.next_key().map_err(backup_failure)? {
            if self.start <= pair.key {
                let is_inside = self.end.as_ref().is_none_or(|end| pair.key < end);
                return Ok(is_inside.then(|| KeyValue::from_wire(pair)));
            }
        }
        Ok(None)
    }
}

#[expect(clippy::needless_pass_by_value, reason = "it is an argument of `map_err`")]
fn backup_failure(error: BackupError) -> Failure {
    let hint = "--backup reads the files of `raft-client backup`. Restore an etcd snapshot with \
                `raft-server restore` first";
    Failure::usage(
        error.to_string(),
        matches!(error, BackupError::NotABackup { .. }).then_some(hint),
    )
}
