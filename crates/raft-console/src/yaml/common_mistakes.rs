//! Finds common mistakes in YAML files: text that looks right, but that YAML reads differently.
//!
//! The parser often reports such a mistake on a later line, in terms of its grammar. When parsing
//! fails, this module therefore searches the lines leading up to the reported position.

use std::cmp::Ordering;
use std::net::Ipv6Addr;

/// Text that YAML reads differently than its author intended.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Mistake {
    /// The one-based line.
    pub(super) line: usize,
    /// The one-based column, in characters.
    pub(super) column: usize,
    pub(super) message: String,
    pub(super) hint: String,
}

/// The number of lines that are searched, backwards from the parser's error. Empty lines and
/// comments do not count.
const LINES_MAX: usize = 3;

/// The typographic quotation marks that word processors insert.
pub(super) const QUOTES: [char; 7] = ['“', '”', '„', '‘', '’', '«', '»'];

/// The typographic characters that word processors insert for the hyphen before a list item.
const DASHES: [char; 5] = ['–', '—', '−', '•', '·'];

/// Finds the cause of a parse error on this line: the nearest mistake on or before it.
pub(super) fn find_before(lines: &[&str], line: usize) -> Option<Mistake> {
    let lines = lines.iter().enumerate().take(line).rev();
    let lines = lines.map(|(index, text)| (index + 1, mask_strings(text)));
    let mut lines = lines.filter(|(_, text)| !text.trim().is_empty()).take(LINES_MAX);
    lines.find_map(|(line, text)| {
        check_tab(line, &text)
            .or_else(|| check_comment(line, &text))
            .or_else(|| check_misread(line, &text))
    })
}

fn check_comment(line: usize, text: &str) -> Option<Mistake> {
    let start = text.len() - text.trim_start().len();
    let hint = "start a comment with `#`".to_owned();
    let is_foreign = text[start..].starts_with("//") || text[start..].starts_with("/*");
    is_foreign.then(|| mistake(line, text, start, "this does not start a comment in YAML", hint))
}

/// Finds the mistake that gives a value on this line an unexpected type.
pub(super) fn find_in_line(lines: &[&str], line: usize) -> Option<Mistake> {
    let text = mask_strings(lines.get(line.checked_sub(1)?)?);
    check_misread(line, &text).or_else(|| check_first_character(line, &text))
}

/// Finds a wrong character at the beginning of a line.
fn check_first_character(line: usize, text: &str) -> Option<Mistake> {
    let start = text.len() - text.trim_start().len();
    let mut chars = text[start..].chars();
    let first = chars.next()?;
    let second = chars.next()?;
    let report =
        |message: String, hint: &str| Some(mistake(line, text, start, &message, hint.to_owned()));
    if DASHES.contains(&first) {
        return report(
            format!("`{first}` does not start a list item"),
            "start it with a hyphen and a space",
        );
    }
    if first == '-' && second.is_alphabetic() {
        return report("a `-` without a space after it".to_owned(), "put a space between them");
    }
    None
}

/// Returns the line without its comment, and with an `x` for each character in quotes, so that only
/// YAML's own syntax remains.
fn mask_strings(line: &str) -> String {
    let mut masked = String::with_capacity(line.len());
    let mut quote = None;
    let mut chars = line.chars().peekable();
    while let Some(ch) = chars.next() {
        let is_word_start = masked
            .chars()
            .next_back()
            .is_none_or(|last| last.is_whitespace() || "[{,".contains(last));
        match quote {
            Some('"') if ch == '\\' => {
                masked.push('x');
                masked.extend(chars.next().map(|_| 'x'));
            }
            // In a single-quoted string, a quote is escaped by doubling it.
            Some('\'') if ch == '\'' && chars.peek() == Some(&'\'') => {
                chars.next();
                masked.push_str("xx");
            }
            Some(open) if ch == open => {
                quote = None;
                masked.push(ch);
            }
            Some(_) => masked.push('x'),
            None if ch == '#' && is_word_start => break,
            None => {
                if is_word_start && ['"', '\''].contains(&ch) {
                    quote = Some(ch);
                }
                masked.push(ch);
            }
        }
    }
    masked
}

/// Returns a mistake at byte `offset` in this line.
fn mistake(line: usize, text: &str, offset: usize, message: &str, hint: String) -> Mistake {
    let column = text[..offset].chars().count() + 1;
    Mistake { line, column, message: message.to_owned(), hint }
}

fn check_tab(line: usize, text: &str) -> Option<Mistake> {
    let indent = text.find(|ch| ch != ' ').filter(|at| text[*at..].starts_with('\t'))?;
    let hint = "replace leading tabs with spaces".to_owned();
    Some(mistake(line, text, indent, "a tab: YAML must be indented with spaces", hint))
}

fn check_misread(line: usize, text: &str) -> Option<Mistake> {
    if let Some((offset, name)) = space_lookalike(text) {
        let message = format!("{name}: it looks like a space, but YAML does not treat it as one");
        return Some(mistake(line, text, offset, &message, "replace it with a space".to_owned()));
    }
    let mut offset = 0;
    for word in text.split_inclusive(char::is_whitespace) {
        let (skipped, value) = strip_brackets(word.trim_end());
        if let Some(message) = misread_value(&text[..offset + skipped], value) {
            // In double quotes, a backslash starts an escape sequence.
            let quote = if value.contains('\\') { '\'' } else { '"' };
            let hint = format!("put it in quotes: {quote}{value}{quote}");
            return Some(mistake(line, text, offset + skipped, message, hint));
        }
        offset += word.len();
    }
    None
}

/// Describes the mistake in a word that follows `before` on its line. YAML's special characters
/// have no meaning within a plain scalar outside brackets.
fn misread_value(before: &str, value: &str) -> Option<&'static str> {
    let count = |chars: [char; 2]| before.matches(chars).count();
    let is_in_brackets = count(CLOSE) < count(OPEN);
    let before = before.trim_end();
    let is_value_start = before.is_empty() || before.ends_with([':', '-', ',', '[', '{']);
    if is_value_start && is_ipv6(value) {
        return Some("an IPv6 address without quotes: YAML reads `[` as a list");
    }
    let opens_mapping = is_value_start && value.starts_with('{');
    let is_brace_special = is_in_brackets || opens_mapping;
    let has_placeholder = value.contains("{id}") || value.contains("{name}");
    (is_brace_special && has_placeholder)
        .then_some("a placeholder without quotes: YAML reads `{` as a mapping")
}

const OPEN: [char; 2] = ['[', '{'];
const CLOSE: [char; 2] = [']', '}'];

/// Removes the commas and brackets of the surrounding list or mapping from a word. Also returns how
/// many bytes were removed at its beginning.
fn strip_brackets(word: &str) -> (usize, &str) {
    let mut value = word.trim_end_matches(',');
    loop {
        let [opened, closed] = [OPEN, CLOSE].map(|chars| value.matches(chars).count());
        let inner = match opened.cmp(&closed) {
            Ordering::Less => value.strip_suffix(CLOSE),
            Ordering::Greater => value.strip_prefix(OPEN),
            Ordering::Equal => None,
        };
        let Some(inner) = inner else {
            return (word.find(value).unwrap_or_default(), value);
        };
        value = inner.trim_end_matches(',');
    }
}

/// Whether this is an IPv6 address in brackets, such as `[::1]:7001` or `[::1]`.
fn is_ipv6(value: &str) -> bool {
    let parts = value.strip_prefix('[').and_then(|rest| rest.split_once(']'));
    parts.is_some_and(|(host, _port)| host.parse::<Ipv6Addr>().is_ok())
}

/// Returns the first space lookalike where YAML needs a real space: next to a special character, or
/// at either end of the line. Within a scalar, it is an ordinary character.
fn space_lookalike(line: &str) -> Option<(usize, &'static str)> {
    line.char_indices().find_map(|(offset, ch)| {
        let name = lookalike_name(ch)?;
        let after = line[offset..].trim_start_matches(is_space);
        let before = line[..offset].trim_end_matches(is_space);
        let is_edge = before.is_empty() || before.ends_with([':', '-', ',', '[', '{', '?']);
        (is_edge || after.is_empty() || after.starts_with([',', ']', '}']))
            .then_some((offset, name))
    })
}

/// Whether the character is a space of any kind.
pub(super) fn is_space(ch: char) -> bool {
    ch.is_whitespace() || lookalike_name(ch).is_some()
}

/// Returns the name of a character that looks like a space or is invisible, but is not a space for
/// YAML.
pub(super) fn lookalike_name(ch: char) -> Option<&'static str> {
    match ch {
        '\u{a0}' => Some("a no-break space"),
        '\u{202f}' => Some("a narrow no-break space"),
        '\u{3000}' => Some("an ideographic space"),
        '\u{200b}'..='\u{200d}' | '\u{2060}' => Some("an invisible character"),
        '\u{feff}' => Some("a byte-order mark"),
        _ if !ch.is_ascii() && ch.is_whitespace() => Some("an unusual space"),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn quotes_and_comments_are_left_out() {
        for (line, left) in [
            ("a: b # c", "a: b "),
            ("# all", ""),
            ("a: b#c", "a: b#c"),
            ("a: 'b # c' # d", "a: 'xxxxx' "),
            ("a: \"\\\"[é\", b", "a: \"xxxx\", b"),
            ("a: 'it''s', b: don't #", "a: 'xxxxx', b: don't "),
        ] {
            assert_eq!(mask_strings(line), left, "{line}");
        }
    }

    #[test]
    fn mistakes_are_found_at_their_position() {
        for (lines, offset, message) in [
            (&["a:", "\tb: 1"][..], (2, 1), "a tab"),
            (&["a: 1", "  \tb: 1"], (2, 3), "a tab"),
            (&["a:\u{a0}1", "", "# x", "b: 2"], (1, 3), "a no-break space"),
            (&["a: 1", "\u{3000}b: 2"], (2, 1), "an ideographic space"),
            (&["peer: [::1]:70"], (1, 7), "an IPv6 address"),
            (&["- {id: 1, peer: [fe80::1:2]:70}"], (1, 17), "an IPv6 address"),
            (&["dir: {name}/n{id}"], (1, 6), "a placeholder"),
            (&["storage: {dir: data/n{id}}"], (1, 16), "a placeholder"),
            (&["// all", "a: 1"], (1, 1), "this does not start a comment"),
        ] {
            let mistake = find_before(lines, lines.len()).unwrap_or_else(|| panic!("{lines:?}"));
            assert_eq!((mistake.line, mistake.column), offset, "{lines:?}");
            assert!(mistake.message.starts_with(message), "{}", mistake.message);
        }
        let hint = find_in_line(&["storage: {dir: data/n{id}}"], 1).unwrap().hint;
        assert_eq!(hint, "put it in quotes: \"data/n{id}\"");
        let hint = find_in_line(&["storage: {dir: D:\\n{id}}"], 1).unwrap().hint;
        assert_eq!(hint, "put it in quotes: 'D:\\n{id}'");
        for line in ["  – id: 1", "  -id: 1"] {
            assert_eq!(find_in_line(&[line], 1).unwrap().column, 3);
        }
    }

    #[test]
    fn valid_yaml_has_no_mistake() {
        for line in [
            "a: [1, 2]",
            "- {id: 1, addr: 'a:1'}",
            "dir: '{name}/n{id}'",
            "dir: ../.raft/{name}/n{id}",
            "shows: the node {id} at [::1]:70",
            "shows: Qui mène\u{a0}?",
            "shows: 'a\u{a0}'",
            "a: 1 #\u{a0}b",
            "a:\t1",
            "peer: \"[::1]:7001\"",
        ] {
            assert_eq!(find_before(&[line], 1), None, "{line}");
        }
    }
}
