//! Output formats, and which commands support them.

use clap::builder::{PossibleValuesParser, TypedValueParser as _};
use clap::parser::ValueSource;
use clap::{Arg, ArgAction, ArgMatches, Command, ValueEnum};
use raft_output::json_text;
use serde_json::{Map, Value, json};

use super::Failure;

/// The output format of a command.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, ValueEnum)]
pub(crate) enum Format {
    /// Human-readable text.
    #[default]
    Text,
    /// Columns with a header.
    Table,
    /// A JSON object, or one per line with --watch. Times are in whole microseconds.
    Json,
    /// Only the value, the index or the address.
    Raw,
}

/// The formats of each command. Commands that are missing here have their own formats or none.
const FORMATS: &[(&str, &[Format])] = &[
    ("get-leader", &[Format::Text, Format::Table, Format::Json, Format::Raw]),
    ("get-config", &[Format::Text, Format::Table, Format::Json]),
    ("set-config", &[Format::Text, Format::Json]),
    ("transfer-leader", &[Format::Text, Format::Json]),
    ("upgrade", &[Format::Text, Format::Json]),
    ("backup", &[Format::Text, Format::Json]),
    ("propose", &[Format::Text, Format::Table, Format::Json, Format::Raw]),
    ("query", &[Format::Text, Format::Table, Format::Json, Format::Raw]),
    ("put", &[Format::Text, Format::Table, Format::Json, Format::Raw]),
    ("get", &[Format::Text, Format::Table, Format::Json, Format::Raw]),
    ("del", &[Format::Text, Format::Table, Format::Json, Format::Raw]),
    ("cas", &[Format::Text, Format::Table, Format::Json, Format::Raw]),
    ("range", &[Format::Text, Format::Table, Format::Json, Format::Raw]),
    ("load", &[Format::Text, Format::Json]),
    ("usage", &[Format::Text, Format::Json]),
    ("txn", &[Format::Text, Format::Json]),
    ("watch", &[Format::Text, Format::Json]),
    ("lease grant", &[Format::Text, Format::Json]),
    ("lease keep-alive", &[Format::Text, Format::Json]),
    ("lease revoke", &[Format::Text, Format::Json]),
    ("lease ttl", &[Format::Text, Format::Json]),
    ("lease list", &[Format::Text, Format::Json]),
    ("lock", &[Format::Text, Format::Json]),
    ("status", &[Format::Text, Format::Table, Format::Json]),
    ("health", &[Format::Text, Format::Table, Format::Json, Format::Raw]),
    ("hash", &[Format::Text, Format::Table, Format::Json]),
    ("bench", &[Format::Text, Format::Json]),
    ("bench compare", &[Format::Text, Format::Json]),
    ("member list", &[Format::Text, Format::Table, Format::Json]),
    ("member add", &[Format::Text, Format::Json]),
    ("member remove", &[Format::Text, Format::Json]),
    ("member promote", &[Format::Text, Format::Json]),
    ("member demote", &[Format::Text, Format::Json]),
    ("shell", &[Format::Text, Format::Table, Format::Json, Format::Raw]),
];

const ID: &str = "output";
const JSON: &str = "json";

impl Format {
    fn name(self) -> &'static str {
        match self {
            Self::Text => "text",
            Self::Table => "table",
            Self::Json => "json",
            Self::Raw => "raw",
        }
    }
}

/// The format that the user requested.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum RequestedFormat {
    /// Requested on the command line.
    Explicit(Format),
    /// Requested by the environment variable. Applies only if the command supports this format.
    FromEnvironment(Format),
    Unspecified,
}

fn formats(path: &str) -> Option<&'static [Format]> {
    FORMATS.iter().find(|(name, _)| *name == path).map(|(_, formats)| *formats)
}

/// Adds `--json` and `--output` to each command with several formats. They cannot be global
/// arguments, because the formats differ.
pub(crate) fn with_output(command: Command) -> Command {
    with_output_at(command, "")
}

fn with_output_at(command: Command, path: &str) -> Command {
    let json = json_flag().conflicts_with(ID);
    let command = match formats(path) {
        // `bench` uses `-w` for another option.
        Some(formats) if path == "bench" => command.arg(json).arg(output(formats)),
        Some(formats) => command.arg(json).arg(output(formats).short_alias('w')),
        None => command,
    };
    command.mut_subcommands(|sub| {
        let sub_path = format!("{path} {}", sub.get_name()).trim_start().to_owned();
        with_output_at(sub, &sub_path)
    })
}

/// The option `--json`.
pub(crate) fn json_flag() -> Arg {
    Arg::new(JSON)
        .long("json")
        .action(ArgAction::SetTrue)
        .help("Print JSON instead of text")
        .long_help("Print JSON instead of text. Errors are JSON objects on standard error")
        .help_heading(None)
}

/// The option `--output`. Help shows it only if it offers more than `--json` does.
fn output(formats: &'static [Format]) -> Arg {
    let values = formats.iter().map(|format| format.to_possible_value().expect("none is hidden"));
    let parser = PossibleValuesParser::new(values.collect::<Vec<_>>());
    Arg::new(ID)
        .short('o')
        .long("output")
        .alias("write-out")
        .value_name("FORMAT")
        .help("Output format")
        .long_help("Output format [default: text]")
        .help_heading(None)
        .hide(formats == [Format::Text, Format::Json])
        .value_parser(parser.map(|name| {
            let known = Format::from_str(&name, false);
            known.expect("it is one of the possible values")
        }))
}

/// The requested format. An option after the command overrides the same option before it.
pub(crate) fn requested_format(matches: &ArgMatches) -> RequestedFormat {
    // Some commands do not have these arguments. In the shell, they can only follow the command.
    let own = match (matches.try_get_one(JSON), matches.try_get_one::<Format>(ID)) {
        (Ok(Some(&true)), _) => RequestedFormat::Explicit(Format::Json),
        (_, Ok(Some(format))) if matches.value_source(ID) == Some(ValueSource::EnvVariable) => {
            RequestedFormat::FromEnvironment(*format)
        }
        (_, Ok(Some(format))) => RequestedFormat::Explicit(*format),
        _ => RequestedFormat::Unspecified,
    };
    let nested = matches.subcommand().map(|(_, nested)| requested_format(nested));
    nested.filter(|nested| *nested != RequestedFormat::Unspecified).unwrap_or(own)
}

/// The output format to use.
pub(crate) fn resolve(matches: &ArgMatches, default: Format) -> Result<Format, Failure> {
    let mut path = String::new();
    let mut level = matches;
    while let Some((name, nested)) = level.subcommand() {
        if !path.is_empty() {
            path.push(' ');
        }
        path.push_str(name);
        level = nested;
    }
    let is_supported =
        |format: Format| format == Format::Text || formats(&path).unwrap_or(&[]).contains(&format);
    match requested_format(matches) {
        RequestedFormat::Explicit(format) | RequestedFormat::FromEnvironment(format)
            if is_supported(format) =>
        {
            Ok(format)
        }
        RequestedFormat::Explicit(format) => {
            let hint = match formats(&path) {
                Some(formats) => {
                    let names: Vec<_> = formats.iter().map(|format| format.name()).collect();
                    format!("supported formats: {}", names.join(", "))
                }
                None => format!("`raft-client {path} --help` shows its options"),
            };
            let message = format!("`{path}` does not support the format {}", format.name());
            Err(Failure::usage(message, Some(&hint)))
        }
        RequestedFormat::Unspecified if is_supported(default) => Ok(default),
        RequestedFormat::FromEnvironment(_) | RequestedFormat::Unspecified => Ok(Format::Text),
    }
}

/// Whether arguments that failed to parse request JSON. The parser cannot tell: it stops at the
/// first error, and `--output` may come later.
pub(crate) fn args_request_json(args: &[std::ffi::OsString]) -> bool {
    let mut previous = None;
    let mut wants_json = None;
    for arg in args.iter().map(|arg| arg.to_string_lossy()).take_while(|arg| arg != "--") {
        let attached = ["--output=", "--write-out=", "-o=", "-w=", "-o", "-w"]
            .iter()
            .find_map(|option| arg.strip_prefix(option));
        match (previous.as_deref(), attached) {
            _ if arg == "--json" => wants_json = Some(true),
            (Some("-o" | "-w" | "--output" | "--write-out"), _) => wants_json = Some(arg == "json"),
            (_, Some(value)) if !value.is_empty() => wants_json = Some(value == "json"),
            _ => (),
        }
        previous = Some(arg);
    }
    wants_json
        .unwrap_or_else(|| std::env::var_os("RAFT_OUTPUT").is_some_and(|value| value == "json"))
}

/// A JSON object on a line of its own.
pub(crate) fn line(value: &Value) -> Vec<u8> {
    format!("{}\n", json_text(value)).into_bytes()
}

/// Builds a JSON object with a `schema` field, merging in `fields` and `extra`.
pub(crate) fn object(schema: &str, fields: Value, extra: Value) -> Value {
    let mut object = Map::new();
    object.insert("schema".to_owned(), Value::from(schema));
    for part in [fields, extra] {
        if let Value::Object(part) = part {
            object.extend(part);
        }
    }
    Value::Object(object)
}

/// The node, term and index of an operation.
pub(crate) fn receipt_json(receipt: &raft_sdk::Receipt) -> Value {
    let raft_sdk::Receipt { term, index, node, leader, duplicate, attempts, .. } = receipt;
    json!({
        "index": index,
        "term": term,
        "node": node,
        "leader": leader,
        "attempts": attempts,
        "duplicate": duplicate,
    })
}

/// The result of a write in the requested format. `text` is the human-readable version.
pub(crate) fn render_write(
    format: Format,
    command: &str,
    receipt: &raft_sdk::Receipt,
    text: String,
    fields: Value,
) -> Vec<u8> {
    match format {
        Format::Text => text.into(),
        Format::Raw => format!("{}\n", receipt.index).into(),
        Format::Json => line(&object(&format!("raft-{command}/1"), fields, receipt_json(receipt))),
        Format::Table => {
            let row = [
                receipt.index.to_string(),
                receipt.term.to_string(),
                format!("n{}", receipt.leader),
                receipt.attempts.to_string(),
            ];
            raft_console::table::table(["INDEX", "TERM", "LEADER", "ATTEMPTS"], [row]).into()
        }
    }
}
