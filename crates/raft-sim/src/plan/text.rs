//! The plan file format: a version line, then one line per scenario setting and one per action. A
//! `#` starts a comment.

use std::fmt;
use std::str::FromStr;

use super::{Plan, Planned, Recovery};
use crate::scenario::Scenario;
use crate::word::{Salt, Span, Word};

/// The first line. Other versions have different semantics.
const VERSION: &str = "raft-sim plan 1";

impl fmt::Display for Plan {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(f, "{VERSION}")?;
        for (name, value) in self.scenario.settings() {
            writeln!(f, "{name} {value}")?;
        }
        match self.recovery {
            Recovery::All => writeln!(f, "recover all")?,
            Recovery::Majority { salt, down } => {
                writeln!(f, "recover majority {} {}", salt.show(), down.show())?;
            }
        }
        for Planned { at, act } in &self.acts {
            writeln!(f, "at {} {act}", at.show())?;
        }
        Ok(())
    }
}

impl FromStr for Plan {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let lines = text.lines().map(|line| line.split('#').next().unwrap_or_default().trim());
        let mut lines = (1..).zip(lines).filter(|(_, line)| !line.is_empty());
        match lines.next() {
            Some((_, VERSION)) => (),
            _ => return Err(format!("the first line of a plan must be `{VERSION}`")),
        }
        let mut settings = Vec::new();
        let mut acts = Vec::new();
        let mut recovery = None;
        for (number, line) in lines {
            let on_line = |reason| format!("line {number}: {reason}");
            let (name, rest) = line.split_once(' ').unwrap_or((line, ""));
            match name {
                "at" => acts.push(parse_planned(rest).map_err(on_line)?),
                "recover" if recovery.is_some() => {
                    return Err(on_line("duplicate `recover`".to_owned()));
                }
                "recover" => recovery = Some(read_recovery(rest).map_err(on_line)?),
                name => settings.push((number, name, rest)),
            }
        }
        let scenario = Scenario::with_settings(settings)?;
        if !acts.is_sorted_by_key(|planned| planned.at) {
            return Err("the actions are not sorted by time".to_owned());
        }
        let recovery = recovery.ok_or("`recover` is missing")?;
        Ok(Self { scenario, acts, recovery })
    }
}

fn parse_planned(text: &str) -> Result<Planned, String> {
    let (at, act) = text.split_once(' ').ok_or("expected a time and an action")?;
    Ok(Planned { at: Span::read(at)?, act: act.parse()? })
}

fn read_recovery(text: &str) -> Result<Recovery, String> {
    match text.split_whitespace().collect::<Vec<_>>()[..] {
        ["all"] => Ok(Recovery::All),
        ["majority", salt, down] => {
            Ok(Recovery::Majority { salt: Salt::read(salt)?, down: bool::read(down)? })
        }
        _ => Err("expected `recover all` or `recover majority SALT DOWN`".to_owned()),
    }
}
