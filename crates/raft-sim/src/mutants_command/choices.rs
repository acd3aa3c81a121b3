//! Mutant schemata: compiles in all mutants, and selects one at run time.
//!
//! A mutated function has one body per mutant, so a mutant is a plain text replacement, whatever
//! code it changes.

use std::collections::BTreeMap;
use std::ops::Range;

use super::bugs::SourceChange;

/// Rewrites a file so that each of these mutants can be enabled. `switch` is an expression that
/// yields the enabled mutant's number.
pub(super) fn with_choices(
    text: &str,
    mutants: &[(usize, &SourceChange)],
    switch: &str,
) -> Result<String, String> {
    let bodies = bodies(text);
    // The edits to each body, by mutant.
    let mut changed: BTreeMap<usize, BTreeMap<usize, Vec<Edit<'_>>>> = BTreeMap::new();
    for &(number, edit) in mutants {
        let range = locate(text, &edit.find)?;
        let encloses = |body: &Range<usize>| body.start < range.start && range.end < body.end;
        let body = bodies.iter().position(encloses);
        let body = body.ok_or_else(|| format!("this text is not in a function:\n{}", edit.find))?;
        changed.entry(body).or_default().entry(number).or_default().push((range, &edit.replace));
    }
    let mut result = text.to_owned();
    for (body, mutants) in changed.into_iter().rev() {
        let body = bodies.get(body).cloned().expect("the body was found above");
        let original = &text[body.clone()];
        let mut arms = Vec::new();
        for (number, changes) in mutants {
            let mutated = change(original, body.start, changes)?;
            arms.push(format!("{number} => {mutated}\n"));
        }
        let choice = format!("{{ match {switch} {{\n{}_ => {original}\n}} }}", arms.concat());
        result.replace_range(body, &choice);
    }
    Ok(result)
}

/// Applies a single edit to a whole file.
pub(super) fn replace(text: &str, edit: &SourceChange) -> Result<String, String> {
    change(text, 0, vec![(locate(text, &edit.find)?, &edit.replace)])
}

/// A range in a file, and its replacement.
type Edit<'a> = (Range<usize>, &'a str);

/// Edits text that starts at offset `start` in its file.
fn change(text: &str, start: usize, mut changes: Vec<Edit<'_>>) -> Result<String, String> {
    changes.sort_by_key(|(range, _)| range.start);
    if changes.windows(2).any(|pair| matches!(pair, [(a, _), (b, _)] if b.start < a.end)) {
        return Err("two edits in the same mutant overlap".to_owned());
    }
    let mut result = text.to_owned();
    for (range, new) in changes.into_iter().rev() {
        result.replace_range(range.start - start..range.end - start, new.trim_end());
    }
    Ok(result)
}

/// Finds the only occurrence of `needle`. Whitespace is ignored, so formatting does not matter.
fn locate(text: &str, needle: &str) -> Result<Range<usize>, String> {
    // The text without whitespace, and the original offset of each byte.
    let mut dense = String::new();
    let mut positions = Vec::new();
    for (at, character) in text.char_indices().filter(|(_, character)| !character.is_whitespace()) {
        dense.push(character);
        positions.extend(at..at + character.len_utf8());
    }
    let needle_dense: String = needle.split_whitespace().collect();
    let mut found = dense.match_indices(&needle_dense).map(|(at, _)| at);
    match (found.next(), found.next()) {
        (Some(at), None) => {
            let found = positions.get(at..at + needle_dense.len()).and_then(<[usize]>::split_first);
            let (first, rest) = found.ok_or("the text to find is empty")?;
            Ok(*first..rest.last().unwrap_or(first) + 1)
        }
        (None, _) => Err(format!("the file does not contain this text:\n{needle}")),
        _ => Err(format!("the file contains this text more than once:\n{needle}")),
    }
}

/// The bodies of all multi-line functions, except nested ones. Assumes rustfmt formatting: the
/// closing brace is indented like the `fn` line.
fn bodies(text: &str) -> Vec<Range<usize>> {
    enum ParserState {
        Nothing,
        Signature { indent: usize },
        Body { indent: usize, start: usize },
    }
    let mut bodies = Vec::new();
    let mut state = ParserState::Nothing;
    let mut end = 0;
    for line in text.split_inclusive('\n') {
        end += line.len();
        let code = line.trim();
        let indented = line.len() - line.trim_start().len();
        if let ParserState::Nothing = state
            && is_function(code)
        {
            state = ParserState::Signature { indent: indented };
        }
        match state {
            ParserState::Signature { indent } if indented == indent && code.ends_with('{') => {
                let start = end - line.len() + line.trim_end().len() - 1;
                state = ParserState::Body { indent, start };
            }
            ParserState::Signature { indent }
                if indented == indent && code.ends_with(['}', ';']) =>
            {
                state = ParserState::Nothing;
            }
            ParserState::Body { indent, start } if indented == indent && code == "}" => {
                bodies.push(start..end - line.len() + line.trim_end().len());
                state = ParserState::Nothing;
            }
            _ => (),
        }
    }
    bodies
}

/// Whether a function starts on this line.
fn is_function(code: &str) -> bool {
    !code.starts_with("//") && code.split_whitespace().any(|word| word == "fn")
}

#[cfg(test)]
mod tests {
    use super::*;

    const CODE: &str = "
struct G(fn() -> u8);

fn g() {}

impl G {
    pub(crate) fn f<T>(
        é: u8,
    ) -> u8
    where
        T: Ord,
    {
        if é == 0 {
            return 7;
        }
        é + 1
    }
}
";

    fn edit(find: &str, replace: &str) -> SourceChange {
        SourceChange { file: String::new(), find: find.to_owned(), replace: replace.to_owned() }
    }

    #[test]
    fn a_function_has_one_body_per_mutant() {
        let two = edit("é+1", "é + 2");
        let none = edit("+ 1", "");
        let text = with_choices(CODE, &[(0, &two), (7, &none)], "on()").unwrap();
        let dense: String = text.split_whitespace().collect();
        let body = |end: &str| format!("{{ifé==0{{return7;}}{end}}}");
        let two = body("é+2");
        let none = body("é");
        let one = body("é+1");
        let choice = format!("whereT:Ord,{{matchon(){{0=>{two}7=>{none}_=>{one}}}}}}}");
        assert!(dense.ends_with(&choice), "{dense}");
    }

    #[test]
    fn pattern_must_match_once_inside_a_function() {
        for (find, error) in [
            ("é + 3", "the file does not contain this text"),
            ("fn", "the file contains this text more than once"),
            ("fn g()", "this text is not in a function"),
            ("", "the file contains this text more than once"),
        ] {
            let message = with_choices(CODE, &[(0, &edit(find, ""))], "on()").unwrap_err();
            assert!(message.starts_with(error), "{find}: {message}");
        }
    }
}
