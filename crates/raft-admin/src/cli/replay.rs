//! `raft-server replay`: deterministic replay of a node's recording.

use std::fs::File;
use std::io::{self, BufWriter, Read as _, Write};
use std::path::{Path, PathBuf};
use std::process::ExitCode;

use raft_core::record::{Moment, Player, ReplayError, Summary};
use raft_core::{Effects, Instant, Node};

use super::Failure;
use crate::program;

/// Replay a `raft-server --record` file and compare the results
///
/// A recording contains the node's initial state and all its inputs. The replay must produce the
/// same results and state. It does not send messages or modify files.
///
/// Exit codes: 0 the results match, 1 they differ or the recording is corrupt, 2 the file cannot be
/// read.
#[derive(Debug, clap::Args)]
pub(super) struct Replay {
    /// The recording to replay
    file: PathBuf,

    /// Print each input, its results and the node's state
    #[arg(long)]
    trace: bool,
}

/// Number of bytes to read at a time.
const CHUNK_BYTES: usize = 1 << 20;

impl Replay {
    pub(super) fn run(self) -> Result<ExitCode, Failure> {
        let read_error = |error: io::Error| {
            Failure::usage(format!("cannot read {}: {error}", self.file.display()))
        };
        let mut file = File::open(&self.file).map_err(read_error)?;
        let mut trace = Trace::new(self.trace);
        let mut player = Player::new();
        let mut chunk = vec![0; CHUNK_BYTES];
        let replayed = loop {
            let len = file.read(&mut chunk).map_err(read_error)?;
            let Some(read) = chunk.get(..len).filter(|read| !read.is_empty()) else {
                break player.finish();
            };
            if let Err(error) = player.feed(read, &mut |moment| trace.on_moment(&moment)) {
                break Err(error);
            }
        };
        trace.flush();
        match replayed {
            Ok(summary) => {
                super::check_stdout_write(trace.write_result)?;
                let mut out = io::stdout();
                super::check_stdout_write(
                    print_summary(&mut out, &summary).and_then(|()| out.flush()),
                )?;
                Ok(ExitCode::SUCCESS)
            }
            Err(error) => {
                print_error(&self.file, &error);
                Ok(ExitCode::FAILURE)
            }
        }
    }
}

fn print_summary(out: &mut impl Write, summary: &Summary) -> io::Result<()> {
    let Summary { steps, turns, ended, torn_bytes, version, node } = summary;
    writeln!(out, "{steps} steps and {turns} turns replayed: state and effects are identical")?;
    if *ended {
        writeln!(out, "the recording is complete: the node stopped cleanly")?;
    } else {
        writeln!(
            out,
            "the recording is incomplete: the node crashed or is still running (ignored \
             {torn_bytes} bytes of a partial frame)"
        )?;
    }
    if version != env!("CARGO_PKG_VERSION") {
        writeln!(out, "it was recorded by version {version}")?;
    }
    writeln!(out, "{}", outline(node))
}

fn print_error(file: &Path, error: &ReplayError) {
    super::report("error", format_args!("{}: {error}", file.display()));
    let hint = if let ReplayError::Different { .. } = error {
        "the recording was modified, was written by a different version, or the code is \
         non-deterministic"
    } else {
        "use an unmodified file written by `raft-server --record`"
    };
    super::report("hint", program::with_binary_name(hint));
}

/// Prints the steps of a replay.
struct Trace {
    /// `None` if tracing is disabled, or after an error.
    out: Option<BufWriter<io::Stdout>>,
    /// The error that ended the trace.
    write_result: io::Result<()>,
    /// The last printed state of the node.
    outline: String,
    start: Instant,
}

impl Trace {
    fn new(is_enabled: bool) -> Self {
        let out = is_enabled.then(|| BufWriter::new(io::stdout()));
        Self { out, write_result: Ok(()), outline: String::new(), start: Instant::default() }
    }

    /// Prints one replay event. A step could panic, so the output is flushed before each step.
    fn on_moment(&mut self, moment: &Moment<'_>) {
        let Some(out) = &mut self.out else { return };
        self.write_result = print(out, &mut self.outline, &mut self.start, moment);
        if self.write_result.is_err() {
            self.out = None;
        }
    }

    fn flush(&mut self) {
        if let Some(out) = &mut self.out {
            self.write_result = out.flush();
        }
    }
}

fn print(
    out: &mut impl Write,
    last_outline: &mut String,
    start: &mut Instant,
    moment: &Moment<'_>,
) -> io::Result<()> {
    match moment {
        Moment::Start { node, version, now } => {
            *start = *now;
            *last_outline = outline(node);
            writeln!(out, "recorded by version {version}: {last_outline}")
        }
        Moment::Step { number, now, input, .. } => {
            let seconds = now.since(*start).as_secs_f64();
            writeln!(out, "{number:>7} {seconds:>12.6}s  {input}")?;
            out.flush()
        }
        Moment::Turn { node, effects } => {
            print_effects(out, effects)?;
            let outline = outline(node);
            if *last_outline != outline {
                writeln!(out, "        = {outline}")?;
                *last_outline = outline;
            }
            Ok(())
        }
    }
}

fn print_effects(out: &mut impl Write, effects: &Effects) -> io::Result<()> {
    let Effects { send, extensions, persist, apply, reads, done, refused, snapshots, events } =
        effects;
    for event in events {
        writeln!(out, "        ! {event}")?;
    }
    for message in send {
        writeln!(out, "        > {message}")?;
    }
    for extension in extensions {
        writeln!(out, "        > {extension}")?;
    }
    if let Some(persist) = persist {
        writeln!(out, "        > persist {persist}")?;
        for message in &persist.then_send {
            writeln!(out, "        >   then {message}")?;
        }
    }
    for apply in apply {
        writeln!(out, "        > {apply}")?;
    }
    for read in reads {
        writeln!(out, "        > serve read #{} at {}", read.token.0, read.index)?;
    }
    for token in done {
        writeln!(out, "        > #{} is done", token.0)?;
    }
    for (token, reason) in refused {
        writeln!(out, "        > reject #{}: {reason}", token.0)?;
    }
    for command in snapshots {
        writeln!(out, "        > {command}")?;
    }
    Ok(())
}

/// Describes the state of a node in one line.
fn outline(node: &Node) -> String {
    let leader = node.leader().map_or_else(|| "nobody".to_owned(), |id| id.to_string());
    format!(
        "{} is {:?} in term {}, led by {leader}, log {}..{}, durable {}, committed {}, members {}",
        node.id(),
        node.role(),
        node.term(),
        node.first_index(),
        node.last(),
        node.durable_index(),
        node.commit_index(),
        node.membership()
    )
}
