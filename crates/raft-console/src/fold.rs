//! Word wrapping for terminals.

use textwrap::{Options, WordSeparator, WordSplitter};

const NO_BREAK_SPACE: char = '\u{a0}';

/// Word-wraps a line to `columns`, indenting continuation lines by `indent` spaces.
///
/// Never breaks inside a number such as `1 204`, between a number and its unit, or inside an
/// overlong word such as a path.
pub fn fold(line: &str, columns: usize, indent: usize) -> String {
    let indent = " ".repeat(indent);
    let options = Options::new(columns)
        .subsequent_indent(&indent)
        .break_words(false)
        .word_separator(WordSeparator::AsciiSpace)
        .word_splitter(WordSplitter::NoHyphenation);
    textwrap::fill(&protect_numbers(line), options).replace(NO_BREAK_SPACE, " ")
}

/// Replaces the spaces inside and directly after numbers with no-break spaces.
fn protect_numbers(line: &str) -> String {
    let is_number = |word: &str| {
        word.ends_with(|last: char| last.is_ascii_digit())
            && word.chars().all(|ch| ch.is_ascii_digit() || ch == '.' || ch == NO_BREAK_SPACE)
    };
    let mut protected = String::with_capacity(line.len());
    for character in line.chars() {
        let word = protected.rsplit(' ').next().unwrap_or_default();
        protected.push(if character == ' ' && is_number(word) {
            NO_BREAK_SPACE
        } else {
            character
        });
    }
    protected
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lines_wrap_between_words() {
        let fold = |line: &str| fold(line, 10, 2);
        assert_eq!(fold("abcdefghij"), "abcdefghij");
        assert_eq!(fold("abcd fghij lmno"), "abcd fghij\n  lmno");
        assert_eq!(fold("abcd fghijk mno"), "abcd\n  fghijk\n  mno");
        assert_eq!(fold("an-address:7101 is long"), "an-address:7101\n  is long");
        assert_eq!(fold("é é é é é é"), "é é é é é\n  é");
        assert_eq!(fold("in the 1 204 ms"), "in the\n  1 204 ms");
    }
}
