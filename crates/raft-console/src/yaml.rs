//! Reads hand-written YAML files: `cluster.yaml` and chaos scenarios.
//!
//! Every error reports the line, the cause and, if possible, a fix. The parser reports error
//! positions, but does not keep spans for values. To locate a value, this module parses the text
//! again with a visitor that deliberately fails on reaching it.

mod common_mistakes;
mod error;
mod links;
mod messages;
mod nesting;
mod visitors;

use std::cell::{Cell, RefCell};
use std::fs::File;
use std::io::{self, Read as _};
use std::path::{Path, PathBuf};

use serde::de::{DeserializeOwned, DeserializeSeed as _};

use crate::text;
use common_mistakes::Mistake;
pub use error::ConfigError;
use error::Position;
use nesting::NESTING_MAX;
use visitors::{Lint, Linter, PositionFinder};

/// The maximum file size. No hand-written file comes close, but a device such as `/dev/zero` is
/// endless.
const FILE_MIB_MAX: u64 = 16;

/// The text of a YAML file.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Source {
    path: PathBuf,
    text: String,
}

/// A step on the path to a value.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Step {
    /// The value of this key.
    Key(&'static str),
    /// The element at this zero-based index.
    Item(usize),
}

/// Like [`Step`], but the key may come from the file.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Part<'a> {
    Key(&'a str),
    Item(usize),
}

fn parts(steps: &[Step]) -> Vec<Part<'static>> {
    let part = |step: &Step| match *step {
        Step::Key(key) => Part::Key(key),
        Step::Item(position) => Part::Item(position),
    };
    steps.iter().map(part).collect()
}

impl Source {
    /// Reads a file.
    pub fn read(path: &Path) -> Result<Self, ConfigError> {
        let mut bytes = Vec::new();
        let max = FILE_MIB_MAX << 20;
        let len = File::open(path)
            .and_then(|file| file.take(max + 1).read_to_end(&mut bytes))
            .map_err(|error| ConfigError::unreadable(path, error))?;
        if len as u64 > max {
            return Err(ConfigError::unreadable(path, io::ErrorKind::FileTooLarge.into()));
        }
        Self::of_bytes(path, &bytes)
    }

    /// Uses file contents that have already been read. Errors refer to `path`.
    pub fn of_bytes(path: &Path, bytes: &[u8]) -> Result<Self, ConfigError> {
        let with_line_feeds = |text: &str| text.replace("\r\n", "\n").replace('\r', "\n");
        let error_after = |before: &str, message: &str| {
            ConfigError::new(path, Some(Position::after(before)), message)
        };
        let text = text::decode(bytes).map_err(|error| {
            error_after(&with_line_feeds(&error.before), &error.to_string())
                .with_hint("save the file in UTF-8. UTF-16 needs a byte-order mark")
        })?;
        let text = with_line_feeds(&text);
        let is_forbidden = |ch: char| ch.is_control() && !['\t', '\n', '\u{85}'].contains(&ch);
        if let Some((offset, ch)) = text.char_indices().find(|(_, ch)| is_forbidden(*ch)) {
            let message = format!("an invisible control character ({:#04x})", u32::from(ch));
            let hint = "remove it, or save the file in UTF-8. UTF-16 needs a byte-order mark";
            return Err(error_after(&text[..offset], &message).with_hint(hint));
        }
        Ok(Self { path: path.to_owned(), text })
    }

    /// Deserializes the text.
    pub fn parse<T: DeserializeOwned>(&self) -> Result<T, ConfigError> {
        if self.lines().all(|line| line.trim().is_empty() || line.trim().starts_with('#')) {
            return Err(ConfigError::new(&self.path, None, "the file is empty"));
        }
        if let Some((line, column)) = nesting::find_too_deep(&self.text) {
            let message = format!("lists and maps are nested more than {NESTING_MAX} levels deep");
            let text = self.lines().nth(line - 1).unwrap_or_default().to_owned();
            return Err(ConfigError::new(
                &self.path,
                Some(Position { line, column, text }),
                &message,
            ));
        }
        // Lint first, because deserializing into `T` would report a duplicate key at the wrong
        // position.
        let lint = RefCell::new(None);
        let linter = Linter(&lint);
        if let Err(error) = linter.deserialize(serde_yaml::Deserializer::from_str(&self.text)) {
            return Err(match lint.take() {
                Some(Lint { message, hint }) => {
                    ConfigError::new(&self.path, self.position(&error), &message).with_hint(hint)
                }
                None => self.explain_syntax(&error),
            });
        }
        serde_yaml::from_str(&self.text).map_err(|error| self.explain_value(&error))
    }

    /// Creates an error that points to the value at path `at`, or to its closest existing ancestor
    /// if the value is missing.
    pub fn error(&self, at: &[Step], message: impl Into<String>) -> ConfigError {
        self.error_at(&parts(at), message)
    }

    /// Like [`Source::error`], for a path with keys from the file.
    pub fn error_at(&self, at: &[Part<'_>], message: impl Into<String>) -> ConfigError {
        let position = (0..=at.len()).rev().find_map(|len| self.find(&at[..len]));
        let mut message = message.into();
        let first_character =
            position.as_ref().and_then(|position| position.text.chars().nth(position.column - 1));
        if let Some(quote) = first_character.filter(|ch| common_mistakes::QUOTES.contains(ch)) {
            message = format!("{message}; `{quote}` is not a quotation mark in YAML, use `\"`");
        }
        ConfigError::new(&self.path, position, &message)
    }

    /// Returns the one-based line of a value.
    pub fn line(&self, at: &[Step]) -> Option<usize> {
        self.find(&parts(at)).map(|position| position.line)
    }

    /// Whether a value starts with a quotation mark.
    pub fn is_quoted(&self, at: &[Part<'_>]) -> bool {
        let first =
            self.find(at).and_then(|position| position.text.chars().nth(position.column - 1));
        matches!(first, Some('"' | '\''))
    }

    fn find(&self, at: &[Part<'_>]) -> Option<Position> {
        let found = Cell::new(false);
        let finder = PositionFinder { path: at, found: &found };
        let error = finder.deserialize(serde_yaml::Deserializer::from_str(&self.text)).err()?;
        if found.get() { self.position(&error) } else { None }
    }

    /// Returns the lines as the parser counts them.
    fn lines(&self) -> impl Iterator<Item = &str> {
        self.text.split(['\n', '\u{85}', '\u{2028}', '\u{2029}'])
    }

    fn position(&self, error: &serde_yaml::Error) -> Option<Position> {
        let location = error.location()?;
        let line = location.line().max(1);
        let column = location.column().max(1);
        if let Some(text) = self.lines().nth(line - 1)
            && column <= text.chars().count() + 1
            && !text.is_empty()
        {
            return Some(Position { line, column, text: text.to_owned() });
        }
        // Something is missing at the end of the file, so the error shows the last non-empty line.
        let lines = self.lines().enumerate().take(line);
        let (last, text) = lines.filter(|(_, text)| !text.is_empty()).last()?;
        Some(Position { line: last + 1, column: text.chars().count() + 1, text: text.to_owned() })
    }

    /// Explains why the text is not valid YAML.
    fn explain_syntax(&self, error: &serde_yaml::Error) -> ConfigError {
        let position = self.position(error);
        let lines: Vec<&str> = self.lines().collect();
        if let Some(mistake) = position
            .as_ref()
            .and_then(|position| common_mistakes::find_before(&lines, position.line))
        {
            return self.mistake_error(&lines, mistake);
        }
        let message = messages::without_position(error);
        let element_start = messages::unterminated_start(&message).and_then(|(line, column)| {
            let text = (*lines.get(line.checked_sub(1)?)?).to_owned();
            Some(Position { line, column, text })
        });
        let position = element_start.or(position);
        match messages::explain_syntax(&message, position.as_ref()) {
            Some((message, hint)) => {
                ConfigError::new(&self.path, position, &message).with_hint(hint)
            }
            None => ConfigError::new(&self.path, position, &message),
        }
    }

    /// Explains why a value does not have the expected type.
    fn explain_value(&self, error: &serde_yaml::Error) -> ConfigError {
        let position = self.position(error);
        let message = messages::without_position(error);
        if let Some((message, hint)) = messages::unknown_key(&message) {
            return ConfigError::new(&self.path, position, &message).with_hint(hint);
        }
        let lines: Vec<&str> = self.lines().collect();
        if let Some(mistake) = position
            .as_ref()
            .and_then(|position| common_mistakes::find_in_line(&lines, position.line))
        {
            return self.mistake_error(&lines, mistake);
        }
        let message = messages::humanise(&message);
        let error = ConfigError::new(&self.path, position, &message);
        match messages::value_hint(&message).as_deref() {
            Some(hint) => error.with_hint(hint),
            None => error,
        }
    }

    fn mistake_error(&self, lines: &[&str], mistake: Mistake) -> ConfigError {
        let Mistake { line, column, message, hint } = mistake;
        let text = lines.get(line - 1).copied().unwrap_or_default().to_owned();
        ConfigError::new(&self.path, Some(Position { line, column, text }), &message)
            .with_hint(hint)
    }
}
