//! `raft-server replay`: replays the recording of a node.

use std::fs::File;
use std::io::{self, BufWriter, Read as _, Write};
use std::path::{Path, PathBuf};
use std::process::ExitCode;

use raft_core::record::{Moment, Player, ReplayError, Summary};
use raft_core::{Effects, Instant, Node};

use super::Failure;
use crate::program;

/// Replay a recording of `raft-server --record`, and compare the results
///
/// The recording contains the state of the node at its start and all its inputs. The replay must compute
/// the same results and the same state. It sends nothing, and changes no files.
///
/// Exit code: 0 the results are equal, 1 they differ or the recording is damaged, 2 the file cannot be read.
#[derive(Debug, clap::Args)]
pub(super) struct Replay {
    /// The file with the recording
    file: PathBuf,

    /// Print each input with its results and the state of the node
    #[arg(long)]
    trace: bool,
}

/// Number of bytes to read at a time.
const PIECE: usize = 1 << 20;

impl Replay {
    pub(super) fn run(self) -> Result<ExitCode, Failure> {
        let unreadable = |error: io::Error| {
            Failure::usage(format!("cannot read {}: {error}", self.file.display()))
        };
        let mut file = File::open(&self.file).map_err(unreadable)?;
        let mut trace = Trace::new(self.trace);
        let mut player = Player::new();
        let mut piece = vec![0; PIECE];
        let replayed = loop {
            let len = file.read(&mut piece).map_err(unreadable)?;
            let Some(read) = piece.get(..len).filter(|read| !read.is_empty()) else {
                break player.finish();
            };
            if let Err(error) = player.feed(read, &mut |moment| trace.on_moment(&moment)) {
                break Err(error);
            }
        };
        trace.flush();
        match replayed {
            Ok(summary) => {
                super::written(trace.written)?;
                let mut out = io::stdout();
                super::written(print_summary(&mut out, &summary).and_then(|()| out.flush()))?;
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
            "the recording has no end: the node crashed, or still runs ({torn_bytes} bytes of an incomplete \
             frame were ignored)"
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
        "the recording was changed, or another version of the program wrote it, or the result of the program \
         does not depend on its inputs alone"
    } else {
        "use an unchanged file that `raft-server --record` has written"
    };
    super::report("hint", program::named(hint));
}

/// Prints the steps of a replay.
struct Trace {
    /// `None` if no trace is wanted, or after an error.
    out: Option<BufWriter<io::Stdout>>,
    /// The error that ended the trace.
    written: io::Result<()>,
    /// The last printed state of the node.
    outline: String,
    start: Instant,
}

impl Trace {
    fn new(wanted: bool) -> Self {
        let out = wanted.then(|| BufWriter::new(io::stdout()));
        Self { out, written: Ok(()), outline: String::new(), start: Instant::default() }
    }

    /// Prints a moment of the recording. A step could panic, so the trace writes all buffered text
    /// before each step.
    fn on_moment(&mut self, moment: &Moment<'_>) {
        let Some(out) = &mut self.out else { return };
        self.written = print(out, &mut self.outline, &mut self.start, moment);
        if self.written.is_err() {
            self.out = None;
        }
    }

    fn flush(&mut self) {
        if let Some(out) = &mut self.out {
            self.written = out.flush();
        }
    }
}

fn print(
    out: &mut impl Write,
    known: &mut String,
    start: &mut Instant,
    moment: &Moment<'_>,
) -> io::Result<()> {
    match moment {
        Moment::Start { node, version, now } => {
            *start = *now;
            *known = outline(node);
            writeln!(out, "recorded by version {version}: {known}")
        }
        Moment::Step { number, now, input, .. } => {
            let seconds = now.since(*start).as_secs_f64();
            writeln!(out, "{number:>7} {seconds:>12.6}s  {input}")?;
            out.flush()
        }
        Moment::Turn { node, effects } => {
            print_effects(out, effects)?;
            let outline = outline(node);
            if *known != outline {
                writeln!(out, "        = {outline}")?;
                *known = outline;
            }
            Ok(())
        }
    }
}

fn print_effects(out: &mut impl Write, effects: &Effects) -> io::Result<()> {
    let Effects { send, persist, apply, reads, done, refused, snapshots, events } = effects;
    for event in events {
        writeln!(out, "        ! {event}")?;
    }
    for message in send {
        writeln!(out, "        > {message}")?;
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
    for (token, refusal) in refused {
        writeln!(out, "        > refuse #{}: {refusal}", token.0)?;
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
