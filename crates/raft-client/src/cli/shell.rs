//! The `shell` command: a REPL or a script, whose commands share one client.

mod script;

use std::ffi::OsString;
use std::io::{self, IsTerminal as _};
use std::path::{Path, PathBuf};

use clap::error::ErrorKind;
use clap::{CommandFactory as _, FromArgMatches as _, Parser};
use raft_console::exit::ProgramExit;
use rustyline::completion::Completer;
use rustyline::error::ReadlineError;
use rustyline::highlight::Highlighter;
use rustyline::hint::Hinter;
use rustyline::history::FileHistory;
use rustyline::validate::Validator;
use rustyline::{Config, Editor, Helper};
use tokio::signal::unix::{Signal, SignalKind, signal};

use super::format::{self, Format};
use super::{Command, CommandOutput, Context, Failure, Literals, finish};

/// Number of lines that the history keeps.
const HISTORY_MAX: usize = 1000;

#[derive(Debug, clap::Args)]
#[command(
    after_help = "Lines are split as in `sh`: quotes preserve spaces, and # starts a comment. `exit` or \
         Ctrl-D exits the shell, and Ctrl-C interrupts the current command. A script from a file or \
         pipe stops at the first command whose exit code is not 0, and exits with that code."
)]
pub(crate) struct ShellCommand {
    /// Command history file [default: raft-client/history in `$XDG_STATE_HOME` or ~/.local/state].
    #[arg(long, value_name = "FILE", env = "RAFT_HISTORY", hide_env_values = true)]
    history: Option<PathBuf>,
}

/// A parsed input line.
#[derive(Debug, Parser)]
#[command(name = "", no_binary_name = true, disable_version_flag = true)]
struct ShellLine {
    #[command(subcommand)]
    command: Command,
}

/// The line parser. The shell handles `exit` itself; it is only added so that help lists it.
fn parser() -> clap::Command {
    let exit = clap::Command::new("exit").about("Exit the shell");
    format::with_output(ShellLine::command()).subcommand(exit)
}

type LineEditor = Editor<CommandCompleter, FileHistory>;

/// What a line has done.
enum Step {
    /// It was empty, or a comment.
    Nothing,
    Exit,
    /// A command has this result, which is to be printed in this format.
    Ran(Result<CommandOutput, Failure>, Format),
}

impl ShellCommand {
    pub(crate) async fn run(self, context: &Context) -> Result<CommandOutput, Failure> {
        if !io::stdin().is_terminal() {
            return script::run(context).await;
        }
        let history = self.history.or_else(default_history_path);
        let mut editor = editor(history.as_deref())?;
        loop {
            let (returned_editor, line) = read(editor).await?;
            editor = returned_editor;
            match line {
                Ok(line) => match run_line(&line, &mut listen_for_interrupts()?, context).await {
                    Step::Nothing => (),
                    Step::Exit => break,
                    Step::Ran(outcome, format) => {
                        finish(outcome, format);
                        // A line that the history cannot store is no reason to exit.
                        drop(editor.add_history_entry(line));
                    }
                },
                Err(ReadlineError::Interrupted) => (),
                Err(ReadlineError::Eof) => break,
                Err(ReadlineError::Io(error)) if error.kind() == io::ErrorKind::InvalidData => {
                    finish(Err(invalid_line("the line is not valid UTF-8")), context.format);
                }
                Err(error) => {
                    return Err(Failure::internal(format!("could not read a line: {error}")));
                }
            }
        }
        if let Some(path) = history {
            save_history(&mut editor, &path);
        }
        Ok(CommandOutput::default())
    }
}

/// The error for a line whose content belongs in a file.
fn invalid_line(reason: &str) -> Failure {
    Failure::usage(reason.to_owned(), Some("use `put KEY @FILE` to store binary data"))
}

fn listen_for_interrupts() -> Result<Signal, Failure> {
    signal(SignalKind::interrupt())
        .map_err(|error| Failure::internal(format!("could not listen for signals: {error}")))
}

fn interrupted(note: &str) -> CommandOutput {
    let note = Some(note.to_owned());
    CommandOutput { note, code: ProgramExit::Interrupted, ..CommandOutput::default() }
}

fn editor(history: Option<&Path>) -> Result<LineEditor, Failure> {
    let failed = |error: ReadlineError| {
        Failure::internal(format!("could not start the line editor: {error}"))
    };
    let config = Config::builder().max_history_size(HISTORY_MAX).map_err(failed)?;
    let mut editor = Editor::with_config(config.auto_add_history(false).build()).map_err(failed)?;
    editor.set_helper(Some(CommandCompleter(names())));
    if let Some(path) = history {
        // Start a new history if the old one is unreadable.
        drop(editor.load_history(path));
    }
    Ok(editor)
}

fn save_history(editor: &mut LineEditor, path: &Path) {
    let dir = path.parent().filter(|dir| !dir.as_os_str().is_empty());
    let dir_created = match dir {
        Some(dir) => std::fs::create_dir_all(dir),
        None => Ok(()),
    };
    let saved = dir_created.map_err(ReadlineError::from).and_then(|()| editor.save_history(path));
    if let Err(error) = saved {
        super::print_stderr(&format!(
            "note: could not write the history to {}: {error}",
            path.display()
        ));
    }
}

/// Reads a line on a blocking thread, so that the runtime can keep the connections alive.
async fn read(
    mut editor: LineEditor,
) -> Result<(LineEditor, Result<String, ReadlineError>), Failure> {
    let reading = tokio::task::spawn_blocking(move || {
        let line = editor.readline("raft> ");
        (editor, line)
    });
    reading.await.map_err(|error| Failure::internal(format!("the line editor failed: {error}")))
}

async fn run_line(line: &str, interrupts: &mut Signal, context: &Context) -> Step {
    let failed = |failure| Step::Ran(Err(failure), context.format);
    let words = match split_line(line) {
        Ok(words) if words.is_empty() => return Step::Nothing,
        Ok(words) if words == ["exit"] || words == ["quit"] => return Step::Exit,
        Ok(words) => words,
        Err(SplitError { reason, hint }) => {
            return failed(Failure::usage(reason.to_owned(), Some(hint)));
        }
    };

    let mut line = parser();
    let parsed = line.try_get_matches_from_mut(&words).and_then(|matches| {
        let line = ShellLine::from_arg_matches(&matches)?;
        Ok((line.command, format::resolve(&matches, context.format)))
    });
    match parsed {
        Ok((Command::Shell(_), _)) => {
            let reason = "the shell cannot start another shell".to_owned();
            failed(Failure::usage(reason, Some("use `exit` to leave this shell")))
        }
        Ok((command, Ok(format))) => {
            let context = Context {
                program: std::sync::Arc::clone(&context.program),
                target: context.target.clone(),
                client: context.client.clone(),
                timeout: context.timeout,
                format,
                is_shell: true,
                literals: Literals::of(&words),
            };
            Step::Ran(execute(command, interrupts, &context).await, format)
        }
        Ok((_, Err(failure))) => failed(failure),
        Err(error) if error.use_stderr() => {
            let failure = Failure::from_parse_error(&error);
            failed(match unknown_command_hint(&line, &words[0], error.kind()) {
                Some(hint) => failure.with_hint(hint),
                None => failure.in_shell(&words[0]),
            })
        }
        Err(help) => Step::Ran(Ok(CommandOutput::from_data(help.to_string())), context.format),
    }
}

/// Runs a command until it completes or is interrupted.
async fn execute(
    command: Command,
    interrupts: &mut Signal,
    context: &Context,
) -> Result<CommandOutput, Failure> {
    // After a signal, a benchmark still prints its report, and `lock` still terminates its command.
    let handles_signals = matches!(command, Command::Bench(_) | Command::Lock(_));
    let note = if command.is_write() {
        "interrupted: the change may have taken effect"
    } else {
        "interrupted"
    };
    tokio::select! {
        outcome = Box::pin(command.run(context)) => outcome,
        _ = interrupts.recv(), if !handles_signals => Ok(interrupted(note)),
    }
}

/// The hint for an unknown command or subcommand.
fn unknown_command_hint(parser: &clap::Command, first: &str, error: ErrorKind) -> Option<String> {
    if parser.find_subcommand(first).is_none() {
        Some("`help` lists the commands".to_owned())
    } else if error == ErrorKind::InvalidSubcommand {
        Some(format!("`help {first}` lists its commands"))
    } else {
        None
    }
}

/// The default path of the history.
fn default_history_path() -> Option<PathBuf> {
    let env_var = |name| std::env::var_os(name).filter(|value: &OsString| !value.is_empty());
    let state = env_var("XDG_STATE_HOME").map(PathBuf::from);
    let state = state.or_else(|| Some(PathBuf::from(env_var("HOME")?).join(".local/state")))?;
    Some(state.join("raft-client/history"))
}

/// Why a line cannot be split into words, and how to correct it.
#[derive(Debug)]
struct SplitError {
    reason: &'static str,
    hint: &'static str,
}

const UNCLOSED_QUOTE: SplitError = SplitError {
    reason: "a closing quote is missing",
    hint: "close the quote. To use a quote in a value, escape it with a backslash, or wrap the \
         value in the other kind of quotes",
};

const TRAILING_BACKSLASH: SplitError = SplitError {
    reason: "the line ends with a backslash",
    hint: "put the whole command on one line. To use a backslash in a value, double it",
};

/// Splits a line into words as `sh` does, but without expanding variables and patterns.
fn split_line(line: &str) -> Result<Vec<String>, SplitError> {
    let words = shell_words::split(line).map_err(|_error| UNCLOSED_QUOTE)?;
    // In `sh`, a backslash at the end continues the line.
    let continued = shell_words::split(&format!("{line}\n"));
    if continued.is_ok_and(|continued| continued == words) {
        Ok(words)
    } else {
        Err(TRAILING_BACKSLASH)
    }
}

/// The names of all commands.
fn names() -> Vec<String> {
    let parser = parser();
    let names = parser.get_subcommands().map(clap::Command::get_name);
    names.chain(["help"]).map(str::to_owned).collect()
}

/// Completes the first word of a line.
struct CommandCompleter(Vec<String>);

impl Completer for CommandCompleter {
    type Candidate = String;

    fn complete(
        &self,
        line: &str,
        position: usize,
        _: &rustyline::Context<'_>,
    ) -> rustyline::Result<(usize, Vec<String>)> {
        let prefix = &line[..position];
        let candidates = self.0.iter().filter(|name| name.starts_with(prefix));
        Ok((0, candidates.map(|name| format!("{name} ")).collect()))
    }
}

impl Hinter for CommandCompleter {
    type Hint = String;
}

impl Highlighter for CommandCompleter {}
impl Validator for CommandCompleter {}
impl Helper for CommandCompleter {}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lines_are_split_as_by_a_shell() {
        let table: [(&str, &[&str]); 12] = [
            ("", &[]),
            ("  # a comment", &[]),
            ("put k v # and more", &["put", "k", "v"]),
            ("put 'a b' \"c 'd'\"", &["put", "a b", "c 'd'"]),
            ("put k ''", &["put", "k", ""]),
            (r#"put a\ b "\"" '\'"#, &["put", "a b", "\"", "\\"]),
            ("put a#b 'x'y", &["put", "a#b", "xy"]),
            // Between double quotes, a backslash is kept unless it escapes the next character.
            (r#"put re "\d+\.\d+""#, &["put", "re", r"\d+\.\d+"]),
            (r#"put path "C:\raft\new""#, &["put", "path", r"C:\raft\new"]),
            (r#"put k "\\ \" \$ \`""#, &["put", "k", r#"\ " $ `"#]),
            (r"put k 'a\'", &["put", "k", r"a\"]),
            (r"put k v # a\", &["put", "k", "v"]),
        ];
        for (line, expected) in table {
            assert_eq!(split_line(line).unwrap(), expected, "{line}");
        }
        for line in ["put 'k", "put \"k", "put k\\"] {
            assert!(split_line(line).is_err(), "{line}");
        }
    }

    #[test]
    fn the_first_word_is_completed() {
        let history = FileHistory::new();
        let context = rustyline::Context::new(&history);
        let complete =
            |line: &str| CommandCompleter(names()).complete(line, line.len(), &context).unwrap().1;
        assert_eq!(complete("get-l"), ["get-leader "]);
        assert!(complete("put k").is_empty());
    }
}
