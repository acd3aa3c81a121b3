//! Requests, responses, and their JSON Lines encoding.

use std::fmt;

use serde::Serialize;
use serde_json::{Map, Value};

/// Maximum response sizes. `list` has a higher limit.
const RESPONSE_BYTES_MAX: usize = 16 << 20;
const LIST_BYTES_MAX: usize = 128 << 20;

/// Maximum number of bytes that a message quotes from a line or from a client's error.
const QUOTE_BYTES_MAX: usize = 300;

/// An operation for a client.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(tag = "op", rename_all = "lowercase")]
pub enum Request {
    /// Sets a key.
    Put {
        /// The key.
        key: String,
        /// Its new value.
        value: String,
    },
    /// Reads a key.
    Get {
        /// The key.
        key: String,
    },
    /// Sets a key if it holds the expected value.
    Cas {
        /// The key.
        key: String,
        /// The value that the key must hold.
        expected: String,
        /// Its new value.
        value: String,
    },
    /// Removes a key, if it exists.
    Delete {
        /// The key.
        key: String,
    },
    /// Appends to the system's single list.
    Append {
        /// The new element.
        value: String,
    },
    /// Reads the values that the client's node has applied, in order.
    List,
    /// Queries the status of the client's node.
    Status,
}

/// The outcome of a request.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Answer {
    /// The operation succeeded.
    Ok(Reply),
    /// The operation never takes effect. Holds the client's `error`, which may be empty.
    Fail(String),
    /// The operation may take effect. Holds the client's `error`, or a message that the client
    /// exited or hung.
    Unknown(String),
}

/// The result of a successful operation. The variant always matches the request.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Reply {
    /// The result of `put`, `delete` and `append`.
    Done,
    /// The result of `get`.
    Value(Option<String>),
    /// The result of `cas`.
    Swapped(bool),
    /// The result of `list`.
    Values(Vec<String>),
    /// The result of `status`.
    Status(Status),
}

/// The state of a node.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Status {
    /// Whether the node considers itself the leader.
    pub leader: bool,
    /// The node's term.
    pub term: Option<u64>,
    /// The index of the last write that the node has applied.
    pub applied: Option<u64>,
    /// A hash of the node's state at that index.
    pub hash: Option<String>,
}

/// A protocol violation by the client. It says nothing about the system under test.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ClientError {
    /// What the client did.
    pub error: String,
    /// How to fix the client.
    pub hint: Option<String>,
}

impl ClientError {
    pub(crate) fn new(error: String, hint: impl Into<String>) -> Self {
        Self { error, hint: Some(hint.into()) }
    }
}

impl fmt::Display for ClientError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.error)
    }
}

impl std::error::Error for ClientError {}

/// A request with its ID.
#[derive(Debug, Serialize)]
pub(crate) struct Call {
    pub(crate) id: u64,
    #[serde(flatten)]
    pub(crate) request: Request,
}

impl Call {
    /// Encodes the call as a newline-terminated line.
    pub(crate) fn line(&self) -> Vec<u8> {
        let mut line = serde_json::to_vec(self).expect("a call has only strings and numbers");
        line.push(b'\n');
        line
    }

    pub(crate) fn response_bytes_max(&self) -> usize {
        if self.request == Request::List { LIST_BYTES_MAX } else { RESPONSE_BYTES_MAX }
    }

    pub(crate) fn too_long_error(&self) -> ClientError {
        let limit = self.response_bytes_max() >> 20;
        let call = quote(&self.line());
        let error = format!("the client's response to {call} is longer than {limit} MiB");
        ClientError::new(error, "end each response with a newline")
    }

    /// Parses the client's response to this call.
    pub(crate) fn parse(&self, line: &[u8]) -> Result<Answer, ClientError> {
        let mut fields = match serde_json::from_slice(line) {
            Ok(Value::Object(all)) if all.contains_key("id") || all.contains_key("result") => all,
            _ => return Err(self.unexpected_output_error(line)),
        };
        let invalid_response = |problem: &str, hint: String| {
            let call = quote(&self.line());
            let line = quote(line);
            ClientError::new(format!("the client responded to {call} with {line}, {problem}"), hint)
        };
        if fields.get("id").and_then(Value::as_u64) != Some(self.id) {
            let hint = "respond to each request once, and echo its `id` as a number";
            return Err(invalid_response(
                &format!("whose `id` is not {}", self.id),
                hint.to_owned(),
            ));
        }
        // The built-in client uses this internal result to report an error in the file that defines
        // the system under test.
        if fields.get("result").is_some_and(|result| result == "abort")
            && let Some(error) = fields.remove("error").and_then(text)
        {
            let hint = fields.remove("hint").and_then(text);
            return Err(ClientError { error: error.replace(char::is_control, " "), hint });
        }
        self.response(&mut fields).map_err(|FieldError { name, expected_type, is_missing }| {
            let problem = if is_missing {
                format!("which has no `{name}`")
            } else {
                format!("whose `{name}` is invalid")
            };
            invalid_response(&problem, format!("`{name}` must be {expected_type}"))
        })
    }

    fn unexpected_output_error(&self, line: &[u8]) -> ClientError {
        let call = quote(&self.line());
        let line = quote(line);
        let error = format!("the client printed \"{line}\", which is not a response to {call}");
        if line.starts_with('{') {
            let example = format!(r#"{{"id":{},"result":"ok"}}"#, self.id);
            let hint = format!(
                "write each response as one line like {example}, and logs to standard error"
            );
            return ClientError::new(error, hint);
        }
        ClientError::new(error, "write logs to standard error")
    }

    fn response(&self, fields: &mut Map<String, Value>) -> Result<Answer, FieldError> {
        let error = match fields.remove("error") {
            None | Some(Value::Null) => String::new(),
            Some(Value::String(text)) => quote(text.as_bytes()),
            Some(other) => quote(other.to_string().as_bytes()),
        };
        let parse_result =
            |json| text(json).filter(|result| matches!(&**result, "ok" | "fail" | "unknown"));
        match &*required(fields, "result", r#""ok", "fail" or "unknown""#, parse_result)? {
            "ok" => self.reply(fields).map(Answer::Ok),
            "fail" => Ok(Answer::Fail(error)),
            _ => Ok(Answer::Unknown(error)),
        }
    }

    /// Parses the result of a successful operation. Missing fields have no defaults, because the
    /// checker could blame the system under test for an invented value.
    fn reply(&self, fields: &mut Map<String, Value>) -> Result<Reply, FieldError> {
        let flag = |json: Value| json.as_bool();
        let number = |json: Value| json.as_u64();
        Ok(match self.request {
            Request::Put { .. } | Request::Delete { .. } | Request::Append { .. } => Reply::Done,
            Request::Get { .. } => {
                let value =
                    |json: Value| if json.is_null() { Some(None) } else { text(json).map(Some) };
                Reply::Value(required(
                    fields,
                    "value",
                    "a string, or null if there is none",
                    value,
                )?)
            }
            Request::Cas { .. } => {
                Reply::Swapped(required(fields, "swapped", "true or false", flag)?)
            }
            Request::List => {
                let expected_type = "an array of strings, or [] if there are none";
                Reply::Values(required(fields, "values", expected_type, into_strings)?)
            }
            Request::Status => {
                let hash = |json: Value| {
                    if json.is_number() { Some(json.to_string()) } else { text(json) }
                };
                Reply::Status(Status {
                    leader: required(fields, "leader", "true or false", flag)?,
                    term: optional(fields, "term", "a non-negative integer", number)?,
                    applied: optional(fields, "applied", "a non-negative integer", number)?,
                    hash: optional(fields, "hash", "a string or a number", hash)?,
                })
            }
        })
    }
}

struct FieldError {
    name: &'static str,
    expected_type: &'static str,
    is_missing: bool,
}

fn required<T>(
    fields: &mut Map<String, Value>,
    name: &'static str,
    expected_type: &'static str,
    read: impl FnOnce(Value) -> Option<T>,
) -> Result<T, FieldError> {
    let value = fields.remove(name).ok_or(FieldError { name, expected_type, is_missing: true })?;
    read(value).ok_or(FieldError { name, expected_type, is_missing: false })
}

fn optional<T>(
    fields: &mut Map<String, Value>,
    name: &'static str,
    expected_type: &'static str,
    read: impl FnOnce(Value) -> Option<T>,
) -> Result<Option<T>, FieldError> {
    if fields.get(name).is_none_or(Value::is_null) {
        return Ok(None);
    }
    required(fields, name, expected_type, read).map(Some)
}

fn text(value: Value) -> Option<String> {
    if let Value::String(text) = value { Some(text) } else { None }
}

fn into_strings(value: Value) -> Option<Vec<String>> {
    if let Value::Array(all) = value { all.into_iter().map(text).collect() } else { None }
}

/// Truncates `text` and formats it as a single line without control characters.
pub(crate) fn quote(text: &[u8]) -> String {
    let text = text.trim_ascii();
    let prefix = String::from_utf8_lossy(&text[..text.len().min(QUOTE_BYTES_MAX)]);
    let ellipsis = if text.len() > QUOTE_BYTES_MAX { "..." } else { "" };
    prefix.replace(char::is_control, " ") + ellipsis
}

#[cfg(test)]
mod tests {
    use super::*;

    fn get() -> Request {
        Request::Get { key: "k".to_owned() }
    }

    fn cas() -> Request {
        Request::Cas { key: "k".to_owned(), expected: "a".to_owned(), value: "b".to_owned() }
    }

    fn parse(request: Request, fields: &str) -> Result<Answer, ClientError> {
        Call { id: 7, request }.parse(format!("{{\"id\":7,{fields}}}\r\n").as_bytes())
    }

    #[test]
    fn request_is_one_line_with_id_and_op() {
        let line = |request| String::from_utf8(Call { id: 7, request }.line()).unwrap();
        let swap = r#"{"id":7,"op":"cas","key":"k","expected":"a","value":"b"}"#;
        assert_eq!(line(cas()), format!("{swap}\n"));
        assert_eq!(line(Request::List), "{\"id\":7,\"op\":\"list\"}\n");
    }

    #[test]
    fn reply_fits_its_request() {
        let hash = Some("12".to_owned());
        let status = Status { leader: true, term: Some(3), applied: None, hash };
        let state = r#""leader":true,"term":3,"applied":null,"hash":12"#;
        for (request, fields, reply) in [
            (get(), r#""value":null"#, Reply::Value(None)),
            (get(), r#""value":"a","other":1"#, Reply::Value(Some("a".to_owned()))),
            (cas(), r#""swapped":false"#, Reply::Swapped(false)),
            (Request::List, r#""values":["a"]"#, Reply::Values(vec!["a".to_owned()])),
            (Request::Status, state, Reply::Status(status)),
        ] {
            let response = parse(request, &format!(r#""result":"ok",{fields}"#));
            assert_eq!(response, Ok(Answer::Ok(reply)));
        }
        let failed = parse(get(), r#""result":"fail","error":"no\nleader""#);
        assert_eq!(failed, Ok(Answer::Fail("no leader".to_owned())));
        assert_eq!(parse(get(), r#""result":"unknown""#), Ok(Answer::Unknown(String::new())));
    }

    #[test]
    fn missing_or_invalid_field_is_named() {
        for (request, fields, problem) in [
            (get(), r#""value":"a""#, "which has no `result`"),
            (get(), r#""result":"error""#, "whose `result` is invalid"),
            (get(), r#""result":"ok""#, "which has no `value`"),
            (get(), r#""result":"ok","value":1"#, "whose `value` is invalid"),
            (cas(), r#""result":"ok","swapped":1"#, "whose `swapped` is invalid"),
            (Request::List, r#""result":"ok","values":null"#, "whose `values` is invalid"),
            (Request::List, r#""result":"ok","values":[1]"#, "whose `values` is invalid"),
            (Request::Status, r#""result":"ok""#, "which has no `leader`"),
            (Request::Status, r#""result":"ok","leader":true,"term":-1"#, "`term` is invalid"),
        ] {
            let error = parse(request, fields).unwrap_err().error;
            assert!(error.ends_with(problem) && error.contains(fields), "{error}");
        }
    }

    #[test]
    fn unexpected_output_is_quoted() {
        let call = Call { id: 1, request: Request::List };
        let error =
            r#"the client printed "connecting", which is not a response to {"id":1,"op":"list"}"#;
        let expected = ClientError::new(error.to_owned(), "write logs to standard error");
        assert_eq!(call.parse(b"connecting\n"), Err(expected));
        assert!(call.parse(&vec![0xff; 1 << 20]).unwrap_err().error.len() < 1100);
        let other = call.parse(br#"{"id":2,"result":"fail"}"#).unwrap_err().error;
        assert!(other.ends_with("whose `id` is not 1"), "{other}");
    }
}
