//! Parses the command line, environment and configuration file as etcd does.

use std::collections::BTreeMap;
use std::ffi::{OsStr, OsString};
use std::path::Path;

use raft_console::exit::Failure;
use raft_console::yaml::{Part, Source};
use serde_yaml::Value;

use super::{Environment, table};

/// The settings from one source, by canonical flag name.
pub(super) type SettingsByName = BTreeMap<String, Setting>;

#[derive(Debug)]
pub(super) struct Setting {
    /// The flag, variable or key, as shown in messages.
    pub(super) label: String,
    pub(super) value: String,
}

/// Splits `-name`, `--name` or `--name=value`.
pub(super) fn split(arg: &str) -> Option<(&str, Option<&str>)> {
    let flag = arg.strip_prefix("--").or_else(|| arg.strip_prefix('-'))?;
    match flag.split_once('=') {
        Some((name, value)) => Some((name, Some(value))),
        None => Some((flag, None)),
    }
}

/// Parses the arguments after the binary name. If a flag is repeated, the last value wins.
pub(super) fn command_line(arguments: &[OsString]) -> Result<SettingsByName, Failure> {
    let args: Result<Vec<_>, _> = arguments.iter().map(|arg| to_utf8(arg)).collect();
    let mut args = args?.into_iter();
    let mut settings = SettingsByName::new();
    while let Some(arg) = args.next() {
        let (name, value) = split(arg).ok_or_else(|| {
            Failure::usage(format!("`{}` is not a flag", arg.escape_debug())).hint(
                "etcd's flags take no subcommands, and a boolean flag is written --name=false",
            )
        })?;
        let label = format!("--{}", name.escape_debug());
        let is_switch = ["help", "h", "version"].contains(&name)
            || table::find(name).ok_or_else(|| unknown_flag(&label))?.is_switch;
        let value = match value {
            Some(value) => value,
            None if is_switch => "true",
            None => args.next().ok_or_else(|| Failure::usage(format!("{label} needs a value")))?,
        };
        settings
            .insert(table::canonical(name).to_owned(), Setting { label, value: value.to_owned() });
    }
    Ok(settings)
}

/// Lists the name, flag and value of each non-empty `ETCD_` variable.
pub(super) fn variables(environment: &Environment) -> impl Iterator<Item = (&str, String, &OsStr)> {
    environment.iter().filter(|(_, value)| !value.is_empty()).filter_map(|(variable, value)| {
        let variable = variable.to_str()?;
        let name = variable.strip_prefix("ETCD_")?.to_ascii_lowercase().replace('_', "-");
        Some((variable, name, &**value))
    })
}

/// Reads the variables of known flags and adds the other `ETCD_` variables to `ignored`.
pub(super) fn environment(
    environment: &Environment,
    ignored: &mut Vec<String>,
) -> Result<SettingsByName, Failure> {
    let mut settings = SettingsByName::new();
    for (variable, name, value) in variables(environment) {
        if table::find(&name).is_some() {
            let setting = Setting { label: variable.to_owned(), value: to_utf8(value)?.to_owned() };
            settings.insert(table::canonical(&name).to_owned(), setting);
        } else {
            ignored.push(variable.to_owned());
        }
    }
    Ok(settings)
}

/// Reads the `--config-file`. Its keys are flag names.
pub(super) fn file(path: &Path) -> Result<SettingsByName, Failure> {
    let source = Source::read(path)?;
    let keys: Option<BTreeMap<String, Value>> = source.parse()?;
    let mut settings = SettingsByName::new();
    let mut add = |name: &str, key: &str, value: &Value| {
        let label = format!("`{}` in {}", key.escape_debug(), path.display());
        let mut value = flag_value(value);
        // Unlike on the command line, a duration is a number of nanoseconds here.
        if table::takes_duration(name)
            && !source.is_quoted(&[Part::Key(key)])
            && let Some(nanos) = table::parse_int(&value)
        {
            value = format!("{nanos}ns");
        }
        let setting = Setting { label, value };
        match settings.insert(table::canonical(name).to_owned(), setting) {
            Some(other) => Err(Failure::usage(format!("{} is set twice", other.label))),
            None => Ok(()),
        }
    };
    for (key, value) in keys.into_iter().flatten() {
        // etcd decodes its file as JSON, and Go matches JSON keys case-insensitively.
        let name = key.to_ascii_lowercase();
        match (name.strip_suffix("-transport-security"), &value) {
            (Some("client" | "peer"), Value::Null) => (),
            (Some(port @ ("client" | "peer")), Value::Mapping(section)) => {
                for (inner, value) in section {
                    let inner = flag_value(inner).to_ascii_lowercase();
                    add(&flag_in_section(port, &inner), &format!("{key}.{inner}"), value)?;
                }
            }
            _ => add(&name, &key, &value)?,
        }
    }
    Ok(settings)
}

/// The flag for a key of `client-transport-security` or `peer-transport-security`.
fn flag_in_section(port: &str, key: &str) -> String {
    match (port, key) {
        (_, "allowed-cn" | "allowed-hostname") => format!("{port}-cert-{key}"),
        ("peer", _) => format!("peer-{key}"),
        _ => key.to_owned(),
    }
}

/// Formats a value as it would appear on the command line.
fn flag_value(value: &Value) -> String {
    let list = |items: Vec<&Value>| {
        let texts = items.into_iter().map(flag_value).filter(|text| !text.is_empty());
        texts.collect::<Vec<_>>().join(",")
    };
    match value {
        Value::Null => String::new(),
        Value::Bool(value) => value.to_string(),
        // Helm writes a large number with an exponent. Rust prints it without one.
        Value::Number(value) => match value.as_f64() {
            Some(number) if value.is_f64() => number.to_string(),
            _ => value.to_string(),
        },
        Value::String(value) => value.clone(),
        Value::Sequence(items) => list(items.iter().collect()),
        Value::Mapping(keys) => list(keys.values().collect()),
        Value::Tagged(tagged) => flag_value(&tagged.value),
    }
}

fn unknown_flag(label: &str) -> Failure {
    Failure::usage(format!("unknown etcd flag {label}")).hint("`etcd --help` lists the flags")
}

fn to_utf8(arg: &OsStr) -> Result<&str, Failure> {
    arg.to_str().ok_or_else(|| Failure::usage(format!("`{}` is not valid UTF-8", arg.display())))
}
