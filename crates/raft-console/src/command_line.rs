//! Command-line parsing shared by all binaries.

use std::ffi::OsString;
use std::fmt::Write as _;

use clap::error::{ContextKind, ContextValue, ErrorKind};
use clap::{ArgMatches, Command, Parser};

/// The choice between text and JSON, for commands with no other formats.
#[derive(Clone, Debug, clap::Args)]
pub struct JsonFlag {
    /// Print JSON instead of text
    #[arg(long)]
    json: bool,
}

impl JsonFlag {
    /// Whether the user wants JSON.
    pub fn is_set(&self) -> bool {
        self.json
    }
}

/// A heading in the command list. Its group extends to the next heading in declaration order, so a
/// new command always has a group.
#[derive(Clone, Copy, Debug)]
pub struct Heading {
    /// The text of the heading.
    pub title: &'static str,
    /// The name of the first command below the heading.
    pub first: &'static str,
}

/// Parses the arguments of this process. Prints a help page or an error and exits, as
/// [`Parser::parse`] does.
pub fn parse<P: Parser>(headings: &[Heading]) -> P {
    let args: Vec<OsString> = std::env::args_os().collect();
    let parsed = matches(P::command, headings, &args).and_then(|matches| {
        P::from_arg_matches(&matches).map_err(|error| error.format(&mut P::command()))
    });
    parsed.unwrap_or_else(|error| error.exit())
}

/// Parses a command line. The main help page groups the commands under the headings: `-h` shows
/// their names, and `--help` adds descriptions.
pub fn matches(
    program: impl Fn() -> Command,
    headings: &[Heading],
    args: &[OsString],
) -> Result<ArgMatches, clap::Error> {
    program().try_get_matches_from(args).or_else(|error| match error.kind() {
        // `with_groups` hides the commands from clap, so it is only used for help pages. Error
        // messages must still be able to suggest commands.
        ErrorKind::DisplayHelp | ErrorKind::DisplayHelpOnMissingArgumentOrSubcommand => {
            with_groups(program(), headings).try_get_matches_from(args)
        }
        _ => Err(with_suggestion(redact_password(error, args))),
    })
}

/// Redacts an unexpected argument after `--user NAME`, because it is probably the password.
fn redact_password(mut error: clap::Error, args: &[OsString]) -> clap::Error {
    let args: Vec<_> = args.iter().map(|arg| arg.to_string_lossy()).collect();
    let mut parts: Vec<&str> = Vec::new();
    for arg in &args {
        match arg.strip_prefix("--user=") {
            Some(name) => parts.extend(["--user", name]),
            None => parts.push(arg),
        }
    }
    let arg_after_user = parts.windows(3).find_map(|window| match *window {
        ["--user", name, next] if !name.contains(':') => Some(next),
        _ => None,
    });
    let Some(arg) = arg_after_user.filter(|arg| !arg.starts_with("--")) else {
        return error;
    };
    for kind in [ContextKind::InvalidArg, ContextKind::InvalidSubcommand] {
        if error.get(kind).is_some_and(|value| value.to_string() == arg) {
            let tip = "pass a password as --user NAME:PASSWORD, or use --password-file";
            error.insert(kind, ContextValue::String("***".to_owned()));
            error.insert(ContextKind::Suggested, ContextValue::StyledStrs(vec![tip.into()]));
        }
    }
    error
}

/// Commands and options that new users tend to guess, each with a tip showing what to use instead.
const COMMON_GUESSES: [(&str, &str); 6] = [
    ("--cacert", "--cert takes one file: 'cat client.crt client.key ca.crt > client.pem'"),
    ("--chaos", "'chaos-ctl up --kill-interval 15-30s' runs a cluster, and kills random nodes"),
    ("bench", "'raft-client bench -c 10 -n 10000' measures a running cluster"),
    ("dashboard", "'chaos-ctl up --dashboard' runs a cluster, and shows it in a browser"),
    ("demo", "'chaos-ctl run failure-modes --baseline' shows what each kind of failure costs"),
    ("set", "'raft-client put KEY VALUE' writes a key"),
];

/// Replaces clap's suggestions if the unknown argument is a common guess.
fn with_suggestion(mut error: clap::Error) -> clap::Error {
    let arg = error.get(ContextKind::InvalidArg).or(error.get(ContextKind::InvalidSubcommand));
    let arg = arg.map_or_default(ToString::to_string);
    if let Some((_, tip)) = COMMON_GUESSES.iter().find(|(guess, _)| *guess == arg) {
        error.remove(ContextKind::SuggestedArg);
        error.remove(ContextKind::SuggestedSubcommand);
        error.insert(ContextKind::Suggested, ContextValue::StyledStrs(vec![(*tip).into()]));
    }
    error
}

/// Replaces the command list with a grouped one, because clap supports only one heading.
fn with_groups(program: Command, headings: &[Heading]) -> Command {
    let style = *program.get_styles().get_header();
    let mut summary = Vec::new();
    let mut details = String::new();
    for (title, commands) in groups(&program, headings) {
        let names: Vec<&str> = commands.iter().map(Command::get_name).collect();
        summary.push(Command::new(title).about(names.join(", ")));
        write!(details, "{style}{title}:{style:#}\n{}\n", render_list(&program, commands))
            .expect("writing to a string cannot fail");
    }
    let summary = format!("{style}Commands:{style:#}\n{}", render_list(&program, summary));
    program
        .help_template(
            "{about-with-newline}\n{usage-heading} {usage}\n\n{before-help}{all-args}{after-help}",
        )
        .before_help(summary.trim_end().to_owned())
        .before_long_help(details.trim_end().to_owned())
        .mut_subcommands(|command| command.hide(true))
        // This keeps `<COMMAND>` in the usage, although all commands are hidden.
        .allow_external_subcommands(true)
}

/// The visible commands below each heading.
fn groups(program: &Command, headings: &[Heading]) -> Vec<(&'static str, Vec<Command>)> {
    let mut groups: Vec<(&str, Vec<Command>)> = Vec::new();
    for command in program.get_subcommands().filter(|command| !command.is_hide_set()) {
        if let Some(heading) = headings.iter().find(|heading| heading.first == command.get_name()) {
            groups.push((heading.title, Vec::new()));
        }
        let (_, commands) = groups.last_mut().expect("the first command has a heading");
        commands.push(command.clone());
    }
    assert_eq!(groups.len(), headings.len(), "each heading refers to a visible command");
    groups
}

/// Uses clap to lay out the command names and descriptions for the terminal.
fn render_list(program: &Command, commands: Vec<Command>) -> String {
    let mut list = Command::new("list")
        .styles(program.get_styles().clone())
        .subcommands(commands)
        .disable_help_subcommand(true)
        .max_term_width(COLUMNS_MAX)
        .help_template("{subcommands}");
    list.render_help().ansi().to_string()
}

/// The width of help pages on a wide terminal.
pub const COLUMNS_MAX: usize = 100;

#[cfg(test)]
mod tests {
    use super::*;

    const HEADINGS: [Heading; 2] =
        [Heading { title: "Keys", first: "put" }, Heading { title: "Other", first: "man" }];

    fn program() -> Command {
        let command = |name: &'static str| Command::new(name).about(format!("About {name}"));
        let commands = [command("put"), command("get"), command("old").hide(true), command("man")];
        Command::new("tool").about("A tool").subcommands(commands).subcommand_required(true)
    }

    fn output_for(arg: &str) -> String {
        matches(program, &HEADINGS, &["tool".into(), arg.into()]).unwrap_err().to_string()
    }

    #[test]
    fn each_visible_command_is_in_a_group() {
        let short =
            "Usage: tool <COMMAND>\n\nCommands:\n  Keys   put, get\n  Other  man\n\nOptions:";
        assert!(output_for("-h").contains(short), "{}", output_for("-h"));
        let long = "Usage: tool <COMMAND>\n\nKeys:\n  put  About put\n  get  About get\n\n\
                    Other:\n  man  About man\n\nOptions:";
        assert!(output_for("--help").contains(long), "{}", output_for("--help"));
        assert_eq!(output_for("help"), output_for("--help"));
    }

    #[test]
    fn a_common_guess_gets_the_next_step() {
        for (arg, tip) in COMMON_GUESSES {
            assert!(output_for(arg).contains(&format!("tip: {tip}")), "{}", output_for(arg));
        }
    }

    #[test]
    fn an_unknown_command_stays_an_error() {
        assert!(output_for("gett").contains("'get'"), "{}", output_for("gett"));
    }
}
