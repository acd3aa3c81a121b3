//! Smoke-tests a system's client before and after the nodes start. A broken client must be caught
//! here, or its responses would be blamed on the nodes.

use std::time::Duration;

use chaos_protocol::{ANSWER_TIMEOUT, Answer, Reply, Request};
use tokio::time::{Instant, sleep, timeout};

use super::probes::{NodeClient, Probes, client_failure};
use crate::exit::Failure;
use crate::plan::LoadPlan;
use crate::system::{Operation, SMOKE_TEST_PREFIX, System};

/// How long to retry until the responses are correct. A system's reads may be stale.
const RETRY_TIMEOUT: Duration = Duration::from_secs(10);

/// How long to wait for a response before the nodes start, including the client's startup time. The
/// wait ends just before the client counts as hung, because it may block until its node is up.
const OTHER_SERVER_TIMEOUT: Duration = ANSWER_TIMEOUT.saturating_sub(Duration::from_secs(1));

/// Checks that the client cannot reach anything while no node is running. Otherwise the run would
/// write to another server, which its faults would never affect.
pub(super) async fn check_no_other_server(system: &System, probes: &Probes) -> Result<(), Failure> {
    let probe = || "probe-offline".to_owned();
    let requests = [
        (Operation::List, Request::List),
        (Operation::Get, Request::Get { key: "probe".to_owned() }),
        (Operation::Status, Request::Status),
        (Operation::Append, Request::Append { value: probe() }),
        (Operation::Put, Request::Put { key: "probe".to_owned(), value: probe() }),
    ];
    let mut supported = requests.into_iter().filter(|(operation, _)| system.supports(*operation));
    let (_, request) = supported.next().expect("every client can write");
    let (_, mut client) = probes.connector.clients().pop_first().expect("a cluster has a node");
    match timeout(OTHER_SERVER_TIMEOUT, client.ask(&request)).await {
        Ok(Ok(Answer::Ok(_))) => {
            let message =
                format!("the client responded to {} with `ok`", describe_request(&request));
            Err(Failure::usage(format!("{message}, although no node is running")).hint(
                "the client must use the ports from its variables, and return `fail` or `unknown` \
                 on error",
            ))
        }
        Ok(Err(error)) => Err(client_failure(error)),
        Ok(Ok(_)) | Err(_) => Ok(()),
    }
}

/// Checks that each operation has the effect and response that the protocol specifies. The leader
/// may change meanwhile.
pub(super) async fn try_operations(system: &System, probes: &Probes) -> Result<(), Failure> {
    let mut clients = probes.connector.clients();
    let deadline = Instant::now() + RETRY_TIMEOUT;
    for attempt in system.first_smoke_test.. {
        let id = probes.state().latest_writer().expect("a ready cluster has acknowledged a write");
        let client = clients.get_mut(&id).expect("each node has a client").as_mut();
        match try_once(system, client, &format!("{SMOKE_TEST_PREFIX}{attempt}")).await? {
            None => break,
            Some(WrongResponse { message, hint }) if deadline < Instant::now() => {
                let message = format!("with no fault injected, {id}'s client {message}");
                return Err(Failure::usage(message).hint(hint));
            }
            Some(_) => sleep(Duration::from_millis(200)).await,
        }
    }
    Ok(())
}

/// An incorrect client response, and the likely fix.
struct WrongResponse {
    message: String,
    hint: &'static str,
}

/// Each request of the smoke test with its expected reply, and the number of those with short
/// values.
fn steps(system: &System, name: &str) -> (Vec<(Request, Reply)>, usize) {
    // The values are not in alphabetical order, to catch a client that sorts its list.
    let [first, second] = ["z", "a"].map(|suffix| format!("{name}-{suffix}"));
    let get = || Request::Get { key: name.to_owned() };
    let put = |value: &String| Request::Put { key: name.to_owned(), value: value.clone() };
    let holds = |value: &String| (get(), Reply::Value(Some(value.clone())));
    let cas = |expected: &String| Request::Cas {
        key: name.to_owned(),
        expected: expected.clone(),
        value: first.clone(),
    };

    let mut steps = Vec::new();
    if system.supports(Operation::Append) {
        let values = vec![first.clone(), second.clone()];
        steps.extend(
            values.iter().map(|item| (Request::Append { value: item.clone() }, Reply::Done)),
        );
        steps.push((Request::List, Reply::Values(values)));
    } else {
        steps.extend([(get(), Reply::Value(None)), (put(&first), Reply::Done)]);
        steps.extend([(put(&second), Reply::Done), holds(&second)]);
    }
    if system.supports(Operation::Cas) {
        steps.extend([(cas(&first), Reply::Swapped(false)), holds(&second)]);
        steps.extend([(cas(&second), Reply::Swapped(true)), holds(&first)]);
    }
    if system.supports(Operation::Delete) {
        let delete = Request::Delete { key: name.to_owned() };
        steps.extend([(delete, Reply::Done), (get(), Reply::Value(None))]);
    }
    let is_supported =
        |(request, _): &(Request, Reply)| !system.file.is_write_only() || !is_read(request);
    steps.retain(is_supported);
    let short_steps = steps.len();
    if system.supports(Operation::Put) {
        let bytes = system.file.value_bytes(LoadPlan::default().value.0);
        let width = usize::try_from(bytes).expect("the value size fits in usize");
        let full_size = format!("{first:x<width$.width$}");
        steps.extend(
            [(put(&full_size), Reply::Done), holds(&full_size)].into_iter().filter(is_supported),
        );
    }
    (steps, short_steps)
}

/// Describes the first incorrect response to a series of requests. `name` must be unused as a key
/// and as a value.
async fn try_once(
    system: &System,
    client: &mut dyn NodeClient,
    name: &str,
) -> Result<Option<WrongResponse>, Failure> {
    let (steps, short_steps) = steps(system, name);
    for (index, (request, expected)) in steps.iter().enumerate() {
        let mut response = send(client, request, name).await?;
        // A read may lag behind the write before it.
        for _ in 0..10 {
            if response != Answer::Ok(expected.clone()) && is_read(request) {
                sleep(Duration::from_millis(200)).await;
                response = send(client, request, name).await?;
            }
        }
        let given = match response {
            Answer::Ok(reply) if reply == *expected => continue,
            Answer::Ok(reply) => {
                format!("{} instead of {}", describe_reply(&reply), describe_reply(expected))
            }
            Answer::Fail(error) => format!("`fail`: {error}"),
            Answer::Unknown(error) => format!("`unknown`: {error}"),
        };
        let previous = steps[..index]
            .last()
            .map(|(request, _)| format!(", after {}", describe_request(request)));
        let message = format!(
            "responded to {} with {given}{}",
            describe_request(request),
            previous.unwrap_or_default()
        );
        let hint = if index < short_steps {
            "see docs/reference/systems.md for the expected responses"
        } else {
            "shorter values worked; a system file can limit their size, as in `load: {value: 64}`"
        };
        return Ok(Some(WrongResponse { message, hint }));
    }
    Ok(None)
}

fn is_read(request: &Request) -> bool {
    matches!(request, Request::Get { .. } | Request::List)
}

/// Sends a request. A returned list is filtered to the values that start with `name`.
async fn send(
    client: &mut dyn NodeClient,
    request: &Request,
    name: &str,
) -> Result<Answer, Failure> {
    let mut response = client.ask(request).await.map_err(client_failure)?;
    if let Answer::Ok(Reply::Values(values)) = &mut response {
        values.retain(|value| value.starts_with(&format!("{name}-")));
    }
    Ok(response)
}

fn describe_request(request: &Request) -> String {
    match request {
        Request::Put { value, .. } => format!("a `put` of {} bytes", value.len()),
        Request::Get { .. } => "a `get`".to_owned(),
        Request::Delete { .. } => "a `delete`".to_owned(),
        Request::Cas { expected, .. } => format!("a `cas` that expects {expected:?}"),
        Request::Append { .. } => "an `append`".to_owned(),
        Request::List => "a `list`".to_owned(),
        Request::Status => "a `status`".to_owned(),
    }
}

fn describe_reply(reply: &Reply) -> String {
    match reply {
        Reply::Value(None) => "null".to_owned(),
        Reply::Value(Some(value)) => format!("{value:?}"),
        Reply::Swapped(swapped) => format!("`swapped: {swapped}`"),
        Reply::Values(values) => format!("the new values {values:?}"),
        Reply::Done | Reply::Status(_) => "`ok`".to_owned(),
    }
}
