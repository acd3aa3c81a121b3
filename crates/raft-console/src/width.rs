//! Word-wraps human-readable output to the terminal width.

use std::io;
use std::os::fd::AsFd;

use textwrap::core::display_width;

use crate::fold::fold;

/// The width to wrap text to.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct TextWidth {
    /// `None` disables wrapping.
    columns: Option<usize>,
}

/// The indent is reduced if it would leave fewer columns than this for the text.
const TEXT_COLUMNS_MIN: usize = 24;

/// The width of the terminal that shows this output, if it reports one.
pub fn terminal_columns(output: impl AsFd) -> Option<usize> {
    let size = rustix::termios::tcgetwinsize(output).ok()?;
    Some(usize::from(size.ws_col)).filter(|columns| *columns > 0)
}

impl TextWidth {
    /// The terminal width. Output to a pipe or file is only wrapped if `COLUMNS` specifies a width.
    pub fn of_stdout() -> Self {
        Self::from_fd(io::stdout())
    }

    /// Like [`Self::of_stdout`], but for standard error.
    pub fn of_stderr() -> Self {
        Self::from_fd(io::stderr())
    }

    fn from_fd(output: impl AsFd) -> Self {
        let variable =
            || std::env::var("COLUMNS").ok()?.parse().ok().filter(|columns| *columns > 0);
        Self { columns: terminal_columns(output).or_else(variable) }
    }

    /// A fixed width.
    pub fn of(columns: usize) -> Self {
        Self { columns: Some(columns) }
    }

    /// Whether a line fits.
    pub fn fits(self, line: &str) -> bool {
        self.columns.is_none_or(|columns| display_width(line) <= columns)
    }

    /// Wraps a line, indenting continuation lines by `indent` columns.
    pub fn fold(self, line: &str, indent: usize) -> String {
        let columns = match self.columns {
            Some(columns) if !self.fits(line) => columns,
            _ => return line.to_owned(),
        };
        let indent = if indent + TEXT_COLUMNS_MIN <= columns { indent } else { 2 };
        fold(line, columns, indent)
    }

    /// Lays out a label (`claim`) and its details (`evidence`) in two columns. The details start at
    /// `column` if they fit, and are otherwise indented on the next line.
    pub fn pair(self, claim: &str, evidence: &str, column: usize, indent: usize) -> String {
        if evidence.is_empty() {
            return self.fold(claim.trim_end(), indent);
        }
        let gap = column.saturating_sub(display_width(claim)).max(2);
        let inline = format!("{claim}{}{evidence}", " ".repeat(gap));
        if self.fits(&inline) {
            return inline;
        }
        let below = format!("{}{evidence}", " ".repeat(indent));
        format!("{}\n{}", self.fold(claim.trim_end(), indent), self.fold(&below, indent))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn text_wraps_between_words_but_not_inside_numbers() {
        let width = TextWidth::of(40);
        let text = "ok  the logs agree: 1 234 567 entries in --all logs, after 48 ms";
        let folded = width.fold(text, 4);
        let expected = "ok  the logs agree: 1 234 567 entries in\n    --all logs, after 48 ms";
        assert_eq!(folded, expected);
        assert_eq!(TextWidth::of(26).fold("the writes stopped for 1 204 ms", 20), {
            "the writes stopped for\n  1 204 ms"
        });
        assert_eq!(TextWidth::default().fold(text, 4), text, "a pipe");
        let path = "/a/path/that/is/longer/than/the/whole/terminal";
        assert_eq!(width.fold(path, 0), path, "a path can be copied");
    }

    #[test]
    fn evidence_is_next_to_or_below_its_claim() {
        let pair = |columns| TextWidth::of(columns).pair("n1 killed", "quorum 2/3", 12, 4);
        assert_eq!(pair(22), "n1 killed   quorum 2/3");
        assert_eq!(pair(21), "n1 killed\n    quorum 2/3");
        assert_eq!(TextWidth::of(30).pair("n1 killed  ", "", 12, 4), "n1 killed");
    }

    /// Colours take no space.
    #[test]
    fn escape_codes_have_no_width() {
        assert!(TextWidth::of(4).fits("\u{1b}[1m\u{1b}[31mFAIL\u{1b}[0m"));
    }
}
