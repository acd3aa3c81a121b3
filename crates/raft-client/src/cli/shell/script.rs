//! Runs the commands from a file or a pipe, and stops at the first failure, like `sh -e`.
//!
//! Every exit code except 0 is a failure. In particular, the commands after a `cas` or a `txn` run
//! only if its condition held.

use tokio::io::{AsyncBufReadExt as _, AsyncReadExt as _, BufReader, Stdin, stdin};

use super::{Step, interrupted, invalid_line, listen_for_interrupts, run_line};
use crate::cli::{CommandOutput, Context, Failure, finish};

/// The longest line, which fits a `cas` with two of the largest values.
const LINE_BYTES_MAX: usize = 32 << 20;

const BYTE_ORDER_MARK: char = '\u{feff}';

pub(super) async fn run(context: &Context) -> Result<CommandOutput, Failure> {
    let mut input = BufReader::new(stdin());
    // With one listener for the whole script, an interrupt between two commands is not lost.
    let mut interrupts = listen_for_interrupts()?;
    for number in 1_u64.. {
        let line = tokio::select! {
            biased;
            _ = interrupts.recv() => return Ok(interrupted(&format!("interrupted before line {number}"))),
            line = read_line(&mut input) => line,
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

/// Reads a line without its ending, or `None` at the end of the script.
async fn read_line(input: &mut BufReader<Stdin>) -> Result<Option<String>, Failure> {
    let mut line = Vec::new();
    let read = input.take(LINE_BYTES_MAX as u64 + 1).read_until(b'\n', &mut line).await;
    match read {
        Ok(0) => return Ok(None),
        Ok(1..=LINE_BYTES_MAX) => (),
        Ok(_) => return Err(invalid_line(&format!("the line exceeds {LINE_BYTES_MAX} bytes"))),
        Err(error) => {
            return Err(Failure::usage(format!("could not read the script: {error}"), None));
        }
    }
    let line =
        str::from_utf8(&line).map_err(|_error| invalid_line("the line is not valid UTF-8"))?;
    // After `cat`, a byte-order mark can start any line.
    let line = line.trim_start_matches(BYTE_ORDER_MARK).trim_end_matches(['\r', '\n']);
    // If this is a line ending, a comment would hide the commands after it.
    if line.contains('\r') {
        return Err(invalid_line("the line contains a carriage return"));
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
