//! Value arguments, which can refer to a file or to standard input unless they follow `--`.

use std::ffi::{OsStr, OsString};
use std::fs::File;
use std::io::{self, Read};
use std::os::unix::ffi::OsStrExt as _;
use std::path::PathBuf;

use bytes::Bytes;

use super::failure::COMMAND_LIMIT_HINT;
use super::{Context, Failure, into_bytes};

/// The number of arguments after `--`. They are the last positional arguments of a command.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Literals(usize);

impl Literals {
    pub(crate) fn of(words: &[impl AsRef<OsStr>]) -> Self {
        Self(words.iter().skip_while(|word| word.as_ref() != "--").skip(1).count())
    }

    /// Whether the last positional argument is literal.
    pub(crate) fn has_last(self) -> bool {
        self.0 > 0
    }

    /// The literals of the command without its last argument.
    pub(crate) fn before_last(self) -> Self {
        Self(self.0.saturating_sub(1))
    }
}

/// Where a value comes from.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum ValueSource {
    Argument(Bytes),
    Stdin,
    File(PathBuf),
}

impl ValueSource {
    /// Interprets the last positional argument. Unless it is literal, `-` is standard input,
    /// `@FILE` is a file, and `@@` escapes a leading `@`.
    pub(crate) fn of_last(argument: OsString, literals: Literals) -> Self {
        let argument = into_bytes(argument);
        match &*argument {
            _ if literals.has_last() => Self::Argument(argument),
            b"-" => Self::Stdin,
            [b'@', b'@', ..] => Self::Argument(argument.slice(1..)),
            [b'@', path @ ..] => Self::File(OsStr::from_bytes(path).into()),
            _ => Self::Argument(argument),
        }
    }

    pub(crate) fn read(self, context: &Context) -> Result<Bytes, Failure> {
        match self {
            Self::Argument(value) => Ok(value),
            Self::Stdin if context.is_shell => {
                let hint = "pass the value directly, or read it from a file with @FILE";
                let message = "the shell reads its commands from standard input".to_owned();
                Err(Failure::usage(message, Some(hint)))
            }
            Self::Stdin if super::closed_input::is_closed() => {
                let hint = "use '' for an empty value";
                Err(Failure::usage("standard input is closed".to_owned(), Some(hint)))
            }
            Self::Stdin => read_bounded(io::stdin().lock(), "standard input"),
            Self::File(path) => {
                let file = File::open(&path).map_err(|error| {
                    let message = format!("could not open `{}`: {error}", path.display());
                    Failure::usage(message, Some("put `--` before a value that starts with @"))
                })?;
                read_bounded(file, &format!("`{}`", path.display()))
            }
        }
    }
}

/// Reads the value that the command's last positional argument refers to.
pub(crate) fn read_value(argument: OsString, context: &Context) -> Result<Bytes, Failure> {
    ValueSource::of_last(argument, context.literals).read(context)
}

fn read_bounded(source: impl Read, name: &str) -> Result<Bytes, Failure> {
    let mut data = Vec::new();
    let limit = raft_kv::VALUE_BYTES_MAX;
    // Read one byte more than the limit, to detect that the value is too long.
    match source.take(limit as u64 + 1).read_to_end(&mut data) {
        Ok(read) if limit < read => Err(Failure::usage(
            format!("{name} exceeds the maximum value size of {limit} bytes"),
            Some(COMMAND_LIMIT_HINT),
        )),
        Ok(_) => Ok(data.into()),
        Err(error) => Err(Failure::usage(format!("could not read {name}: {error}"), None)),
    }
}
