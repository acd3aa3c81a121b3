//! Runs the commands from a file or a pipe, and stops at the first failure, like `sh -e`.
//!
//! Every exit code except 0 is a failure. In particular, the commands after a `cas` or a `txn` run
//! only if its condition held.

use std::io::{self, BufRead as _, BufReader, Read as _, Stdin};

use raft_console::text;

use super::{Step, interrupted, invalid_line, listen_for_interrupts, run_line};
use crate::cli::{CommandOutput, Context, Failure, finish};

/// The longest line, which fits a `cas` with two of the largest values.
const LINE_BYTES_MAX: usize = 32 << 20;

type Script = BufReader<text::Reader<BufReader<Stdin>>>;

pub(super) async fn run(context: &Context) -> Result<CommandOutput, Failure> {
    let mut script = BufReader::new(text::Reader::new(BufReader::new(io::stdin())));
    // With one listener for the whole script, an interrupt between two commands is not lost.
    let mut interrupts = listen_for_interrupts()?;
    for number in 1_u64.. {
        let line;
        (script, line) = tokio::select! {
            biased;
            _ = interrupts.recv() => return Ok(interrupted(&format!("interrupted before line {number}"))),
            read = read(script) => read?,
        };
        let step = match line {
            Ok(Some(line)) => run_line(&line, &mut interrupts, context).await,
            Ok(None) => Step::Exit,
            Err(failure) => Step::Ran(Err(failure), context.format),
        };
        match step {
            Step::Nothing => (),
            Step::Exit => break,
            Step::Ran(outcome, format) => {
                let outcome = outcome.and_then(CommandOutput::emit_data);
                let code = finish(locate_failure(outcome, number), format);
                if code != 0 {
                    return Ok(CommandOutput { exit_code: Some(code), ..CommandOutput::default() });
                }
            }
        }
    }
    Ok(CommandOutput::default())
}

/// Reads a line on a blocking thread, so that the runtime can keep the connections alive.
async fn read(mut script: Script) -> Result<(Script, Result<Option<String>, Failure>), Failure> {
    let reading = tokio::task::spawn_blocking(move || {
        let line = read_line(&mut script);
        (script, line)
    });
    reading.await.map_err(|error| Failure::internal(format!("could not read the script: {error}")))
}

/// Reads a line without its ending, or `None` at the end of the script.
fn read_line(script: &mut Script) -> Result<Option<String>, Failure> {
    let mut line = Vec::new();
    match script.take(LINE_BYTES_MAX as u64 + 1).read_until(b'\n', &mut line) {
        Ok(0) => return Ok(None),
        Ok(1..=LINE_BYTES_MAX) => (),
        Ok(_) => return Err(invalid_line(&format!("the line exceeds {LINE_BYTES_MAX} bytes"))),
        Err(error) if error.kind() == io::ErrorKind::InvalidData => {
            return Err(invalid_line(&error.to_string()));
        }
        Err(error) => {
            return Err(Failure::usage(format!("could not read the script: {error}"), None));
        }
    }
    let line = str::from_utf8(&line).expect("the reader yields UTF-8, and the line is complete");
    // `cat` leaves the byte-order mark of each further script at the start of a line.
    let line = line.trim_start_matches('\u{feff}').trim_end_matches(['\r', '\n']);
    // If this is a line ending, a comment would hide the commands after it.
    if line.contains('\r') {
        return Err(invalid_line("the line contains a carriage return"));
    }
    // No command line can contain it, and an error message would not show it.
    if line.contains('\0') {
        return Err(invalid_line(
            "the line contains a null byte, as in UTF-16 without a byte-order mark",
        ));
    }
    Ok(Some(line.to_owned()))
}

/// Adds the line number to the message of a command that has failed.
fn locate_failure(
    outcome: Result<CommandOutput, Failure>,
    number: u64,
) -> Result<CommandOutput, Failure> {
    let mut done = outcome.map_err(|failure| failure.context(&format!("line {number}")))?;
    let code = done.process_exit_code();
    if code != 0 {
        let reason = done.note.unwrap_or_else(|| format!("the command exited with code {code}"));
        done.note = Some(format!("line {number}: {reason}"));
    }
    Ok(done)
}
