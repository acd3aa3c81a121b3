//! Terminal capabilities: width and colour support.

use std::io::IsTerminal;
use std::os::fd::AsFd;

use raft_console::fold::fold;
use raft_console::width::terminal_columns;

/// Width of a terminal that does not report its size.
const DEFAULT_COLUMNS: usize = 80;

/// An output terminal.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Terminal {
    pub(crate) columns: usize,
    pub(crate) has_colours: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Colour {
    Red,
    Green,
}

impl Terminal {
    /// The terminal that shows this stream. `None` if the stream is a file or a pipe.
    pub(crate) fn detect(stream: &(impl IsTerminal + AsFd)) -> Option<Self> {
        if !stream.is_terminal() {
            return None;
        }
        let columns = terminal_columns(stream).unwrap_or(DEFAULT_COLUMNS);
        let is_plain = std::env::var_os("NO_COLOR").is_some_and(|value| !value.is_empty())
            || std::env::var_os("TERM").is_some_and(|name| name == "dumb");
        Some(Self { columns, has_colours: !is_plain })
    }

    /// Colours a single line of text.
    pub(crate) fn paint(self, colour: Colour, text: &str) -> String {
        let code = match colour {
            Colour::Red => 31,
            Colour::Green => 32,
        };
        if self.has_colours { format!("\x1b[{code}m{text}\x1b[0m") } else { text.to_owned() }
    }

    /// Word-wraps an uncoloured line. Continuation lines are indented by `indent` spaces.
    pub(crate) fn fold(self, line: &str, indent: usize) -> String {
        fold(line, self.columns, indent)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn terminal(columns: usize) -> Terminal {
        Terminal { columns, has_colours: false }
    }

    #[test]
    fn only_a_terminal_with_colours_gets_colours() {
        assert_eq!(terminal(80).paint(Colour::Red, "DOWN"), "DOWN");
        let terminal = Terminal { columns: 80, has_colours: true };
        assert_eq!(terminal.paint(Colour::Green, "LEADER"), "\x1b[32mLEADER\x1b[0m");
    }
}
