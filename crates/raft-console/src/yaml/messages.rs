//! Translates parser errors into user-friendly messages.

use super::error::Position;

/// Returns the parser's message without the position, which the error already contains.
pub(super) fn without_position(error: &serde_yaml::Error) -> String {
    let message = error.to_string();
    match error.location() {
        Some(at) => message.replace(&format!(" at line {} column {}", at.line(), at.column()), ""),
        None => message,
    }
}

/// Returns where an unterminated element starts. The parser reports the error at a later position.
pub(super) fn unterminated_start(message: &str) -> Option<(usize, usize)> {
    let (_, context) = message.split_once("while scanning a ")?;
    let (kind, position) = context.split_once(" at line ")?;
    let (line, column) = position.split_once(" column ")?;
    if !["simple key", "quoted scalar"].contains(&kind) {
        return None;
    }
    Some((line.parse().ok()?, column.parse().ok()?))
}

/// Prefixes of the parser's syntax errors, with our replacement messages and hints.
const SYNTAX_ERRORS: [(&str, &str, &str); 9] = [
    (
        "unknown anchor",
        "`*` refers to an anchor that does not exist",
        "if it is text, put it in quotes",
    ),
    (
        "mapping values are not allowed",
        "unexpected `:` where no key is allowed",
        "put each key on its own line, and quote values that contain `: `",
    ),
    (
        "could not find expected ':'",
        "a key without a value",
        "write `key: value`, with a space after the `:`",
    ),
    (
        "found unexpected end of stream, while scanning a quoted scalar",
        "the file ends before the closing quotation mark",
        "put the same mark at both ends of the value",
    ),
    (
        "did not find expected '-' indicator",
        "this is not the next item of the list above",
        "start all items of a list in the same column",
    ),
    (
        "did not find expected key",
        "this is not the next key of the mapping above",
        "start all keys of a mapping in the same column, and only quote whole values",
    ),
    (
        "did not find expected ',' or",
        "a `,` or the closing bracket is missing",
        "close the bracket",
    ),
    ("did not find expected node content", "a value is missing", "close the bracket before it"),
    (
        "deserializing from YAML containing more than one document",
        "there is more than one document in the file",
        "keep one, and remove the line `---` or `...` between them",
    ),
];

/// Returns a message and a hint for invalid YAML, if the parser's message or the character at this
/// position explains the error.
pub(super) fn explain_syntax(
    message: &str,
    position: Option<&Position>,
) -> Option<(String, &'static str)> {
    if position.is_some_and(|position| position.text.trim_start().starts_with("```")) {
        let message = "a Markdown fence, which does not belong in the file".to_owned();
        return Some((message, "remove the lines that start with ```"));
    }
    if message.starts_with("found character that cannot start any token") {
        let ch = position.and_then(|position| position.text.chars().nth(position.column - 1))?;
        return Some((format!("a value cannot start with `{ch}`"), "put the value in quotes"));
    }
    let (_, replacement, hint) =
        SYNTAX_ERRORS.iter().find(|(prefix, ..)| message.starts_with(prefix))?;
    Some(((*replacement).to_owned(), *hint))
}

/// Returns a hint for a value of the wrong type, if the mistake is obvious.
pub(super) fn value_hint(message: &str) -> Option<String> {
    let (_, rest) = message.split_once("this is the text \"")?;
    let (text, rest) = rest.split_once('"')?;
    let is_number = !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_digit());
    if is_number && rest.contains(" number") {
        return Some("write it without quotes".to_owned());
    }
    let (key, _) = text.split_once([':', '\u{ff1a}'])?;
    let is_key =
        !key.is_empty() && key.bytes().all(|byte| byte.is_ascii_lowercase() || byte == b'_');
    is_key.then(|| format!("if `{key}` is a key, write `{key}: ` with a space after the `:`"))
}

/// Returns the message about an unknown key, and a hint with the key that was probably meant.
pub(super) fn unknown_key(message: &str) -> Option<(String, String)> {
    // serde's message looks like this: raft: unknown field `hartbeat`, expected one of `heartbeat`,
    // `snapshot`
    let (section, rest) = message.split_once("unknown field `")?;
    let (unknown, rest) = rest.split_once('`')?;
    // The names between backticks are at the odd positions.
    let known: Vec<&str> = rest.split('`').skip(1).step_by(2).collect();
    let hint = match nearest(unknown, &known) {
        Some(suggestion) => format!("did you mean `{suggestion}`?"),
        None => format!("valid keys: {}", known.join(", ")),
    };
    Some((format!("{section}unknown key `{unknown}`"), hint))
}

/// Returns the known key that was probably meant.
fn nearest<'a>(unknown: &str, known: &[&'a str]) -> Option<&'a str> {
    let unknown = unknown.to_ascii_lowercase().replace('-', "_");
    let distance = |key: &&str| strsim::damerau_levenshtein(&unknown, key);
    let nearest = known.iter().copied().min_by_key(distance)?;
    let typos_max = 1.max(unknown.chars().count() / 3);
    (distance(&nearest) <= typos_max).then_some(nearest)
}

/// serde's names for types, and the names that this module uses.
const TYPE_NAMES: [(&str, &str); 9] = [
    ("f32", "a number"),
    ("f64", "a number"),
    ("a string", "text"),
    ("a borrowed string", "text"),
    ("a boolean", "true or false"),
    ("a sequence", "a list"),
    ("a map", "a mapping"),
    ("unit", "nothing"),
    // An enum. A variant with data would need a tag, but users write only the variants' names.
    ("a YAML tag starting with '!'", "a single value"),
];

/// serde's names for integer types, and their bounds.
const INTEGER_TYPES: [(&str, &str, &str); 10] = [
    ("u8", "0", "255"),
    ("u16", "0", "65535"),
    ("u32", "0", "4294967295"),
    ("u64", "0", "18446744073709551615"),
    ("usize", "0", "18446744073709551615"),
    ("i8", "-128", "127"),
    ("i16", "-32768", "32767"),
    ("i32", "-2147483648", "2147483647"),
    ("i64", "-9223372036854775808", "9223372036854775807"),
    ("isize", "-9223372036854775808", "9223372036854775807"),
];

/// Rewrites a type mismatch error without Rust type names.
pub(super) fn humanise(message: &str) -> String {
    let (found, expected) = match message.rsplit_once(", expected ") {
        Some((found, expected)) => (found, Some(expected)),
        None => (message, None),
    };
    let integer_type = INTEGER_TYPES.iter().find(|(name, ..)| Some(*name) == expected);
    if let Some((_, min, max)) = integer_type {
        // If the value is an integer, it is outside the bounds of the type.
        let bounds =
            if found.contains("integer") { format!(" from {min} to {max}") } else { String::new() };
        return format!("{}, expected a whole number{bounds}", humanise_found(found));
    }
    let found = humanise_found(found);
    let Some(expected) = expected else { return found };
    let kind = TYPE_NAMES.iter().find(|(name, _)| *name == expected).map(|(_, kind)| *kind);
    // All other types are mappings with certain keys.
    let kind = kind.or_else(|| {
        let is_named = ["struct ", "enum ", "tuple ", "variant "]
            .iter()
            .any(|prefix| expected.starts_with(prefix));
        is_named.then_some("a mapping")
    });
    format!("{found}, expected {}", kind.unwrap_or(expected))
}

fn humanise_found(found: &str) -> String {
    found
        .replace(" as u128", "")
        .replace(" as i128", "")
        .replace("invalid type: unit value", "the value is empty")
        .replace("invalid type: map", "this is a mapping")
        .replace("invalid type: sequence", "this is a list")
        .replace("invalid type: ", "this is the ")
        .replace("invalid value: ", "this is the ")
        .replace("the string ", "the text ")
        .replace("the integer ", "the number ")
        .replace("the floating point ", "the number ")
        .replace("missing field ", "missing key ")
        .replace("unknown variant ", "unknown value ")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn yaml_values_have_plain_names() {
        for (serde, replacement) in [
            (
                "rounds: invalid type: string \"1k\", expected u32",
                "rounds: this is the text \"1k\", expected a whole number",
            ),
            (
                "invalid value: integer `-5`, expected u16",
                "this is the number `-5`, expected a whole number from 0 to 65535",
            ),
            (
                "invalid type: integer `99999999999999999999` as u128, expected u64",
                "this is the number `99999999999999999999`, expected a whole number from 0 to \
                 18446744073709551615",
            ),
            ("invalid type: sequence, expected a string", "this is a list, expected text"),
            (
                "invalid type: unit value, expected struct Step",
                "the value is empty, expected a mapping",
            ),
            ("missing field `id`", "missing key `id`"),
            (
                "unknown variant `hang-up`, expected `hang` or `refuse`",
                "unknown value `hang-up`, expected `hang` or `refuse`",
            ),
            ("`50` is not a duration: it needs a unit", "`50` is not a duration: it needs a unit"),
        ] {
            assert_eq!(humanise(serde), replacement);
        }
        let quoted = humanise("invalid type: string \"1\", expected u64");
        assert_eq!(value_hint(&quoted).as_deref(), Some("write it without quotes"));
        let joined = humanise("invalid type: string \"name:demo\", expected struct Cluster");
        let hint = value_hint(&joined).unwrap();
        assert_eq!(hint, "if `name` is a key, write `name: ` with a space after the `:`");
        assert_eq!(value_hint(&humanise("invalid type: string \"1k\", expected u64")), None);
    }
}
