//! The arguments, environment and user with which `deploy/raft-etcd.service` starts a member.

use std::ffi::{CString, OsString};
use std::fs;
use std::str::Chars;

use crate::flags::Environment;
use nix::unistd::{User, geteuid, initgroups, setgid, setuid};

use super::Failure;

pub(super) const SETTINGS_FILE: &str = "/etc/raft/etcd";
pub(super) const USER: &str = "raft";

const UNSET_VARIABLES: &str = "ETCD_DATA_DIR ETCD_WAL_DIR ETCD_INITIAL_CLUSTER_STATE";
const FIXED_FLAGS: &str = "--data-dir /var/lib/raft/etcd --initial-cluster-state existing";

/// Returns the service's arguments and environment.
pub(super) fn settings() -> Result<(Vec<OsString>, Environment), Failure> {
    let text = fs::read_to_string(SETTINGS_FILE).map_err(|error| {
        Failure::usage(format!("cannot read {SETTINGS_FILE}: {error}")).hint(
            "copy etcd's settings there, and run this command as root. Without systemd, pass the \
             member's flags after `--`",
        )
    })?;
    let host = rustix::system::uname().nodename().to_string_lossy().into_owned();
    apply_unit(&text, &host)
}

/// Switches to the service's user and working directory, irreversibly.
pub(super) fn assume_identity() -> Result<(), Failure> {
    let Ok(Some(User { uid, gid, .. })) = User::from_name(USER) else {
        return Err(Failure::usage(format!("the service's user `{USER}` does not exist"))
            .hint("install the raft-server package"));
    };
    let switch = || -> std::io::Result<()> {
        if geteuid() != uid {
            initgroups(&CString::new(USER)?, gid)?;
            setgid(gid)?;
            setuid(uid)?;
        }
        std::env::set_current_dir("/")
    };
    switch().map_err(|error| {
        Failure::usage(format!("cannot switch to the user `{USER}`: {error}"))
            .hint("run this command as root")
    })
}

fn apply_unit(settings: &str, host: &str) -> Result<(Vec<OsString>, Environment), Failure> {
    let mut environment = Environment::from([("ETCD_NAME".into(), host.into())]);
    environment.extend(variables(settings).map(|(name, value)| (name.into(), value.into())));
    environment.retain(|name, _| !UNSET_VARIABLES.split(' ').any(|unset| name == unset));
    let extra = environment.get(&OsString::from("DAEMON_ARGS")).cloned().unwrap_or_default();
    let extra = shell_words::split(&extra.to_string_lossy())
        .map_err(|error| Failure::usage(format!("DAEMON_ARGS in {SETTINGS_FILE}: {error}")))?;
    let arguments = extra.iter().map(String::as_str).chain(FIXED_FLAGS.split(' '));
    Ok((arguments.map(OsString::from).collect(), environment))
}

/// Parses systemd's `EnvironmentFile` format. Unlike shells and dotenv libraries, systemd allows
/// unquoted spaces, and has no expansion, trailing comments or `export`.
fn variables(text: &str) -> impl Iterator<Item = (&str, String)> {
    let mut rest = text;
    std::iter::from_fn(move || {
        loop {
            rest = rest.trim_start();
            let line = rest.lines().next()?;
            match line.split_once('=').filter(|_| !line.starts_with(['#', ';'])) {
                Some((name, _)) => {
                    let mut input = rest[name.len() + 1..].chars();
                    let value = read_value(&mut input);
                    rest = input.as_str();
                    return Some((name.trim_end(), value));
                }
                None => rest = &rest[line.len()..],
            }
        }
    })
}

/// Reads a value and the end of its line. A quote is special only before any unquoted text.
fn read_value(input: &mut Chars<'_>) -> String {
    let mut quoted = String::new();
    let mut unquoted = String::new();
    let mut quote = None;
    while let Some(next) = input.next() {
        match (quote, next) {
            (None, '\n') => break,
            (None, '\\') => unquoted.extend(input.next().filter(|&escaped| escaped != '\n')),
            (None, '"' | '\'') if unquoted.is_empty() => quote = Some(next),
            (None, _) if unquoted.is_empty() && next.is_whitespace() => (),
            (None, _) => unquoted.push(next),
            (Some(open), _) if open == next => quote = None,
            (Some('"'), '\\') => match input.next() {
                Some('\n') | None => (),
                Some(escaped @ ('"' | '\\' | '`' | '$')) => quoted.push(escaped),
                Some(other) => quoted.extend(['\\', other]),
            },
            (Some(_), _) => quoted.push(next),
        }
    }
    quoted + unquoted.trim_end()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn constants_match_the_unit() {
        let unit = include_str!("../../../../../deploy/raft-etcd.service");
        for line in [
            "Environment=ETCD_NAME=%H".to_owned(),
            format!("EnvironmentFile={SETTINGS_FILE}"),
            format!("UnsetEnvironment={UNSET_VARIABLES}"),
            format!("ExecStart=raft-server $DAEMON_ARGS {FIXED_FLAGS}"),
            format!("User={USER}"),
        ] {
            assert!(unit.lines().any(|other| other == line), "{line}");
        }
    }

    #[test]
    fn settings_are_read_as_by_systemd() {
        let text = "# A=comment\n; B=comment\nno assignment\n\n C = two words # and more \r\n\
                    D=\"a \\\"b\\\" \\\n$c\nd\"\nE='a\\b'\nF=a\\\nb\"c\"\nG=";
        let expected = [
            ("C", "two words # and more"),
            ("D", "a \"b\" $c\nd"),
            ("E", "a\\b"),
            ("F", "ab\"c\""),
            ("G", ""),
        ];
        assert_eq!(
            variables(text).collect::<Vec<_>>(),
            expected.map(|(name, value)| (name, value.into()))
        );

        let text = "ETCD_DATA_DIR=/var/lib/etcd\nDAEMON_ARGS=\"--name 'a b'\"\n";
        let (arguments, environment) = apply_unit(text, "host").unwrap();
        assert_eq!(arguments[..3], ["--name", "a b", "--data-dir"]);
        assert_eq!(environment.keys().collect::<Vec<_>>(), ["DAEMON_ARGS", "ETCD_NAME"]);
    }
}
