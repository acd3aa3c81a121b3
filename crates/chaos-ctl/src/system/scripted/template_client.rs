//! The client process for a system file with templates. It is this binary with a hidden first
//! argument, and speaks the same protocol as a client script.
//!
//! Like a script, it sends each command once. It aborts the run if the templates do not match the
//! state machine, because the checks would otherwise blame the nodes for the missing values.

use std::collections::BTreeMap;
use std::io::{self, Write as _};
use std::process::ExitCode;
use std::time::Duration;

use lin_check::list::PROBE_PREFIX;
use raft_api::pb::management_rpc_client::ManagementRpcClient;
use raft_api::pb::{self, Consistency, Refusal, Role};
use serde_json::{Value, json};
use tokio::time::timeout;
use tonic::transport::Channel;

use crate::system::{SMOKE_TEST_PREFIX, Templates, channel};

/// The first argument, followed by the node's address and the two templates.
pub(crate) const ARGUMENT: &str = "__client";

/// The timeouts for a command or status request, and for a query.
const CALL_TIMEOUT: Duration = Duration::from_secs(1);
const QUERY_TIMEOUT: Duration = Duration::from_secs(10);

const RESPONSE_BYTES_MAX: usize = 128 << 20;

/// The maximum number of characters quoted in a message.
const QUOTE_CHARS_MAX: usize = 120;

const APPEND_HINT: &str = "`append` must be a command that always succeeds, and records $VALUE";
const LIST_HINT: &str =
    "`list` must be a query that returns a JSON array of all recorded values, oldest first";

/// Why a request has no result.
#[derive(Debug, PartialEq, Eq)]
enum NoResult {
    /// The request never takes effect.
    Fail(String),
    /// The request may take effect.
    Unknown(String),
    /// The templates do not match the state machine. The second string is the hint.
    Mismatch(String, String),
}

/// Runs the client if this process was invoked as one.
pub(crate) fn run_if_client() -> Option<ExitCode> {
    let args = std::env::args_os().skip(1).map(|arg| arg.to_string_lossy().into_owned());
    let [first, node, append, list] = args.collect::<Vec<_>>().try_into().ok()?;
    if first != ARGUMENT {
        return None;
    }
    let templates = Templates { append, list };
    let served = TemplateClient { node, templates, channels: BTreeMap::new() }.serve();
    if let Err(error) = served {
        crate::output::print_stderr(&format!("error: {error}\n"));
        return Some(ExitCode::FAILURE);
    }
    Some(ExitCode::SUCCESS)
}

struct TemplateClient {
    /// The address of the node that this client is assigned to.
    node: String,
    templates: Templates,
    channels: BTreeMap<String, Channel>,
}

impl TemplateClient {
    /// Responds to each line of standard input with a line on standard output.
    fn serve(mut self) -> io::Result<()> {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
        for line in io::stdin().lines() {
            let request: Value = serde_json::from_str(&line?)?;
            let mut response = match runtime.block_on(self.execute(&request)) {
                Ok(response) => response,
                Err(NoResult::Fail(error)) => json!({"result": "fail", "error": error}),
                Err(NoResult::Unknown(error)) => json!({"result": "unknown", "error": error}),
                Err(NoResult::Mismatch(error, hint)) => {
                    json!({"result": "abort", "error": error, "hint": hint})
                }
            };
            response["id"] = request["id"].clone();
            writeln!(io::stdout(), "{response}")?;
        }
        Ok(())
    }

    async fn execute(&mut self, request: &Value) -> Result<Value, NoResult> {
        match (request["op"].as_str(), request["value"].as_str()) {
            (Some("append"), Some(value)) if value.starts_with(SMOKE_TEST_PREFIX) => {
                let before = self.list(Consistency::Linearizable).await?;
                let reply = self.append(value).await?;
                let after = self.list(Consistency::Linearizable).await?;
                check_recorded(value, &reply, &before, &after).map(|()| json!({"result": "ok"}))
            }
            (Some("append"), Some(value)) => {
                self.append(value).await.map(|_| json!({"result": "ok"}))
            }
            (Some("list"), _) => {
                Ok(json!({"result": "ok", "values": self.list(Consistency::Stale).await?}))
            }
            (Some("status"), _) => {
                let mut node = self.connect(None)?;
                let status = call(CALL_TIMEOUT, node.status(pb::StatusRequest::default())).await?;
                Ok(json!({
                    "result": "ok",
                    "leader": status.role() == Role::Leader,
                    "term": status.term,
                    "applied": status.applied_index,
                    "hash": status.state_hash,
                }))
            }
            _ => Err(NoResult::Fail("the operations are append, list and status".to_owned())),
        }
    }

    /// Returns the state machine's reply. The command goes to the assigned node first, so that a
    /// partitioned leader still receives commands, and a success proves that the assigned node is
    /// running.
    async fn append(&mut self, value: &str) -> Result<String, NoResult> {
        let command = self.templates.command(value).expect("the file was validated");
        let request = pb::ProposeRequest { data: command.clone().into(), session: None };
        let mut response = call(CALL_TIMEOUT, self.connect(None)?.propose(request.clone())).await?;
        if response.refusal() == Refusal::NotLeader && !response.leader_addr.is_empty() {
            let mut leader = self.connect(Some(&response.leader_addr))?;
            response = call(CALL_TIMEOUT, leader.propose(request)).await?;
        }
        let mismatch = |message: String| {
            NoResult::Mismatch(
                message,
                format!("{APPEND_HINT}; the command was {}", quote(&command)),
            )
        };
        let reply = String::from_utf8_lossy(&response.result).into_owned();
        match response.refusal() {
            _ if response.success && content(&reply) == Payload::Error => {
                Err(mismatch(format!("the `append` command returned {}", quote(&reply))))
            }
            _ if response.success => Ok(reply),
            Refusal::Invalid | Refusal::TooLarge => Err(mismatch(format!(
                "the server rejected the `append` command: {}",
                response.message
            ))),
            Refusal::NotLeader => Err(NoResult::Fail(response.message)),
            _ => Err(NoResult::Unknown(response.message)),
        }
    }

    async fn list(&mut self, consistency: Consistency) -> Result<Vec<String>, NoResult> {
        let query = self.templates.query().expect("the file was validated");
        let mismatch = |message: String| {
            NoResult::Mismatch(message, format!("{LIST_HINT}; the query was {}", quote(&query)))
        };
        let request =
            pb::QueryRequest { data: query.clone().into(), consistency: consistency.into() };
        let response = call(QUERY_TIMEOUT, self.connect(None)?.query(request)).await?;
        let header = response.header.unwrap_or_default();
        let text = String::from_utf8_lossy(&response.result);
        match (header.refusal(), content(&text)) {
            (_, Payload::Values(values)) if header.success => Ok(values),
            _ if header.success => Err(mismatch(format!(
                "the `list` query returned {}, which is not an array of strings",
                quote(&text)
            ))),
            (Refusal::Invalid | Refusal::TooLarge, _) => {
                Err(mismatch(format!("the server rejected the `list` query: {}", header.message)))
            }
            _ => Err(NoResult::Fail(header.message)),
        }
    }

    /// A client for `address`, which defaults to the assigned node.
    fn connect(&mut self, address: Option<&str>) -> Result<ManagementRpcClient<Channel>, NoResult> {
        let address = address.unwrap_or(&self.node);
        let endpoint =
            channel::endpoint(address).map_err(NoResult::Fail)?.connect_timeout(CALL_TIMEOUT);
        let channel =
            self.channels.entry(address.to_owned()).or_insert_with(|| endpoint.connect_lazy());
        Ok(ManagementRpcClient::new(channel.clone()).max_decoding_message_size(RESPONSE_BYTES_MAX))
    }
}

async fn call<T>(
    duration: Duration,
    call: impl Future<Output = Result<tonic::Response<T>, tonic::Status>>,
) -> Result<T, NoResult> {
    match timeout(duration, call).await {
        Ok(Ok(response)) => Ok(response.into_inner()),
        Ok(Err(status)) => Err(NoResult::Unknown(status.message().to_owned())),
        Err(_elapsed) => Err(NoResult::Unknown(format!("no response within {duration:?}"))),
    }
}

/// The content of a state machine response.
#[derive(Debug, PartialEq, Eq)]
enum Payload {
    Values(Vec<String>),
    /// The `Err` of a `Result`.
    Error,
    Other,
}

/// Unwraps externally tagged enum variants, which serde writes as single-key objects.
fn content(text: &str) -> Payload {
    let mut json = serde_json::from_str(text).unwrap_or(Value::Null);
    while let Some(object) = json.as_object_mut().filter(|object| object.len() == 1) {
        if object.contains_key("Err") {
            return Payload::Error;
        }
        json = object.values_mut().next().expect("it has one key").take();
    }
    serde_json::from_value(json).map_or(Payload::Other, Payload::Values)
}

/// Checks that a command appended its value exactly once, and nothing else. Only the supervisor's
/// probes append values concurrently.
fn check_recorded(
    value: &str,
    reply: &str,
    before: &[String],
    after: &[String],
) -> Result<(), NoResult> {
    let is_right = after.strip_prefix(before).is_some_and(|added| {
        added.iter().filter(|item| item.contains(value)).eq([value])
            && added.iter().all(|item| item.starts_with(PROBE_PREFIX))
    });
    if is_right {
        return Ok(());
    }
    let end = json!(after[after.len().saturating_sub(3)..]).to_string();
    let message = format!(
        "`append` did not add just \"{value}\" to the end of the list: the reply was {}, and the \
         list ends with {}",
        quote(reply),
        quote(&end)
    );
    Err(NoResult::Mismatch(message, format!("{APPEND_HINT}; {LIST_HINT}")))
}

fn quote(text: &str) -> String {
    match text.char_indices().nth(QUOTE_CHARS_MAX) {
        Some((end, _)) => format!("`{}...`", &text[..end]),
        None => format!("`{text}`"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn values_and_errors_are_found_inside_variants() {
        let values = || Payload::Values(vec!["a".to_owned()]);
        for (text, expected) in [
            (r#"["a"]"#, values()),
            (r#"{"Ok":{"Notes":["a"]}}"#, values()),
            (r#"{"Err":["a"]}"#, Payload::Error),
            (r#"{"Deposit":{"Err":"Overdrawn"}}"#, Payload::Error),
            (r#"{"new":["a"],"old":[]}"#, Payload::Other),
            (r#"["a",1]"#, Payload::Other),
            ("null", Payload::Other),
            ("a\n", Payload::Other),
        ] {
            assert_eq!(content(text), expected, "{text}");
        }
    }

    #[test]
    fn command_must_add_only_its_value_to_the_end() {
        let list = |text: &str| text.split_whitespace().map(str::to_owned).collect::<Vec<_>>();
        let before = list("opening probe-1");
        let check = |after| check_recorded("probe-v", "false", &before, &list(after));
        assert_eq!(check("opening probe-1 probe-2 probe-v probe-3"), Ok(()));
        for after in [
            "opening probe-1",
            "opening probe-1 probe-v probe-v",
            "opening probe-1 probe-v!",
            "opening probe-1 probe-v #3",
            "probe-v opening probe-1",
            "probe-1 probe-v",
        ] {
            let Err(NoResult::Mismatch(message, _)) = check(after) else { panic!("{after}") };
            assert!(message.contains("the reply was `false`"), "{message}");
        }
    }
}
