//! The encoding of commands, replies, queries and answers. Internal.

use serde::Serialize;
use serde::de::DeserializeOwned;

/// The result of a command whose reply has no encoding. It is not JSON, so no client takes it for a reply.
pub const UNENCODABLE_REPLY: &[u8] =
    b"the command was applied, but JSON cannot represent its reply";

const REFUSAL_CHARS_MAX: usize = 1000;

/// Encodes a message.
pub fn encode(message: &impl Serialize) -> Result<Vec<u8>, String> {
    serde_json::to_vec(message).map_err(|error| error.to_string())
}

/// Decodes a message, and skips the fields that the type does not have.
pub fn decode<T: DeserializeOwned>(bytes: &[u8]) -> Result<T, String> {
    serde_json::from_slice(bytes).map_err(|error| error.to_string())
}

/// Decodes a request, and refuses a field that the type does not have. Its client relies on that field, and a later
/// program would apply the logged command in another way.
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
    let refusal = match (unknown, request) {
        (None, Ok(request)) => return Ok(request),
        (Some(field), _) => format!("unknown field `{field}`"),
        // A syntax error at the very beginning suggests a bare word.
        (None, Err(error)) if error.is_syntax() && error.column() <= 2 => {
            r#"the request is not JSON, in which a word needs quotes: '"Word"'"#.to_owned()
        }
        (None, Err(error)) => error.to_string(),
    };
    // The text quotes the request, which may be long and may contain control characters.
    Err(refusal
        .chars()
        .take(REFUSAL_CHARS_MAX)
        .map(|it| if it.is_control() { '\u{fffd}' } else { it })
        .collect())
}
