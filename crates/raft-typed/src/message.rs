//! The JSON encoding of commands, queries and their results.

use serde::Serialize;
use serde::de::DeserializeOwned;

/// The result of a command whose reply cannot be encoded. It is not JSON, so a client cannot
/// mistake it for a reply.
pub const UNENCODABLE_REPLY: &[u8] =
    b"the command was applied, but JSON cannot represent its reply";

const ERROR_CHARS_MAX: usize = 1000;

/// Encodes a message.
pub fn encode(message: &impl Serialize) -> Result<Vec<u8>, String> {
    serde_json::to_vec(message).map_err(|error| error.to_string())
}

/// Decodes a message, ignoring unknown fields.
pub fn decode<T: DeserializeOwned>(bytes: &[u8]) -> Result<T, String> {
    serde_json::from_slice(bytes).map_err(|error| error.to_string())
}

/// Decodes a request, rejecting unknown fields. The client relies on such a field, and a later
/// version would apply the logged command differently.
pub fn decode_request<T: DeserializeOwned>(bytes: &[u8]) -> Result<T, String> {
    let mut unknown = None;
    let mut json = serde_json::Deserializer::from_slice(bytes);
    let request = serde_ignored::deserialize(&mut json, |path| {
        unknown.get_or_insert_with(|| match path {
            serde_ignored::Path::Map { key, .. } => key,
            other => other.to_string(),
        });
    });
    let request = request.and_then(|request| json.end().map(|()| request));
    let message = match (unknown, request) {
        (None, Ok(request)) => return Ok(request),
        (Some(field), _) => format!("unknown field `{field}`"),
        // A syntax error at the very beginning suggests a bare word.
        (None, Err(error)) if error.is_syntax() && error.column() <= 2 => {
            r#"the request is not JSON; a bare word must be quoted: '"Word"'"#.to_owned()
        }
        (None, Err(error)) => error.to_string(),
    };
    // The message quotes the request, which may be long or contain control characters.
    Err(message
        .chars()
        .take(ERROR_CHARS_MAX)
        .map(|character| if character.is_control() { '\u{fffd}' } else { character })
        .collect())
}
