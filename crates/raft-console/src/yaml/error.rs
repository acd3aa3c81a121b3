//! An error in a file, with its position, its cause and a hint.

use std::error::Error;
use std::fmt;
use std::io;
use std::path::{Path, PathBuf};

use super::{FILE_MIB_MAX, links};

/// An error in a configuration file.
///
/// The message looks like `cluster.yaml:4:14: the cause`, followed by a source snippet if the
/// position is known. [`ConfigError::hint`] suggests a fix.
pub struct ConfigError {
    /// The path of the file, as given by the user.
    path: PathBuf,
    position: Option<Position>,
    message: String,
    hint: Option<String>,
    source: Option<io::Error>,
}

/// Shows the readable message, because Rust uses `Debug` to print an error returned from `main`.
impl fmt::Debug for ConfigError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{self}")?;
        if let Some(hint) = self.hint() {
            write!(f, "\nhint: {hint}")?;
        }
        Ok(())
    }
}

/// A position in the source.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Position {
    /// The one-based line.
    pub(crate) line: usize,
    /// The one-based column, in characters.
    pub(crate) column: usize,
    /// The text of the whole line.
    pub(crate) text: String,
}

impl Position {
    /// The position of the character that follows `text`.
    pub(crate) fn after(text: &str) -> Self {
        let last_line = text.rsplit('\n').next().unwrap_or_default();
        Self {
            line: text.matches('\n').count() + 1,
            column: last_line.chars().count() + 1,
            text: last_line.to_owned(),
        }
    }
}

/// Maximum length of the source snippet, in characters.
const SNIPPET_CHARS_MAX: usize = 100;

impl ConfigError {
    pub(crate) fn new(path: &Path, position: Option<Position>, message: &str) -> Self {
        // A quoted value may contain a line break, which must not break the line of the message.
        let message = message.replace(char::is_control, "\u{fffd}");
        Self { path: path.to_owned(), position, message, hint: None, source: None }
    }

    /// Adds a hint that says what to do about the error.
    #[must_use]
    pub fn with_hint(mut self, hint: impl Into<String>) -> Self {
        self.hint = Some(hint.into());
        self
    }

    /// Returns the error for a file that could not be read.
    pub fn unreadable(path: &Path, source: io::Error) -> Self {
        let source = crate::owners::name_owner(path, source);
        let message = match source.kind() {
            io::ErrorKind::FileTooLarge => {
                format!("is larger than {FILE_MIB_MAX} MiB, so it is not the right file")
            }
            kind => match links::describe_broken(path) {
                Some(message) => message,
                None if kind == io::ErrorKind::NotFound => "no such file".to_owned(),
                None => format!("could not be read: {source}"),
            },
        };
        Self { source: Some(source), ..Self::new(path, None, &message) }
    }

    /// Returns the error for a cluster file that was not found at any of the tried paths.
    /// `variable` is the environment variable that contained the path, if it did not come from the
    /// command line.
    pub fn not_found(path: &Path, variable: Option<&str>, tried: &[PathBuf]) -> Self {
        let link = tried.iter().find(|path| links::describe_broken(path).is_some());
        let path = link.map_or(path, PathBuf::as_path);
        let error = Self::unreadable(path, io::ErrorKind::NotFound.into());
        let message = format!("{}{}", error.message, origin_suffix(variable));
        let error = Self { message, ..error };
        if link.is_some() {
            return error;
        }
        let tried: Vec<_> = tried.iter().map(|path| path.display().to_string()).collect();
        let tip = "`chaos-ctl init > cluster.yaml` writes a cluster file";
        error.with_hint(format!("tried {}; {tip}", tried.join(" and ")))
    }

    /// Returns the error for a directory at the path of the file. `variable` has the same meaning
    /// as for [`ConfigError::not_found`].
    pub fn directory(path: &Path, variable: Option<&str>) -> Self {
        let file = path.join("cluster.yaml");
        Self::new(path, None, &format!("is a directory, not a file{}", origin_suffix(variable)))
            .with_hint(format!("specify the file itself, such as {}", file.display()))
    }

    /// Returns the cause without the file and the position, for values that do not come from the
    /// file.
    pub fn reason(&self) -> &str {
        &self.message
    }

    /// Returns what to do about the error in one line, if that is known.
    pub fn hint(&self) -> Option<&str> {
        self.hint.as_deref()
    }

    /// Whether the file does not exist.
    pub fn is_not_found(&self) -> bool {
        self.source.as_ref().is_some_and(|source| source.kind() == io::ErrorKind::NotFound)
    }

    /// Returns the one-based line and column.
    pub fn position(&self) -> Option<(usize, usize)> {
        self.position.as_ref().map(|position| (position.line, position.column))
    }
}

/// Says that the path of the file comes from this environment variable.
fn origin_suffix(variable: Option<&str>) -> String {
    variable.map_or_default(|variable| format!(" (the name comes from {variable})"))
}

impl fmt::Display for ConfigError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}:", self.path.display())?;
        match &self.position {
            Some(position) => {
                write!(f, "{}:{}: {}\n{position}", position.line, position.column, self.message)
            }
            None => write!(f, " {}", self.message),
        }
    }
}

impl fmt::Display for Position {
    /// Prints the line, and a caret below the position.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let before = self.column.saturating_sub(1);
        let skipped = before.saturating_sub(SNIPPET_CHARS_MAX / 2);
        let snippet: String = self.text.chars().skip(skipped).take(SNIPPET_CHARS_MAX).collect();
        // Tabs are kept, so that the caret is at the right position.
        let indent = snippet.chars().map(|ch| if ch == '\t' { '\t' } else { ' ' });
        let indent: String = indent.chain(std::iter::repeat(' ')).take(before - skipped).collect();
        let number = self.line.to_string();
        let margin = " ".repeat(number.len());
        write!(f, " {margin} |\n {number} | {}\n {margin} | {indent}^", snippet.trim_end())
    }
}

impl Error for ConfigError {
    fn source(&self) -> Option<&(dyn Error + 'static)> {
        self.source.as_ref().map(|source| source as _)
    }
}
