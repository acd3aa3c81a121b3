//! Reads all keys and values from every member at the end of a run, and compares them.

use std::collections::BTreeMap;
use std::hash::{DefaultHasher, Hash as _, Hasher as _};
use std::time::Duration;

use raft_api::pb::kv_client::KvClient;
use raft_api::pb::{Consistency, RangeRequest};
use raft_config::ClusterSpec;
use raft_sdk::ClientCertificate;
use tokio::time::timeout;
use tonic::Code;
use tonic::transport::Channel;

use crate::NodeId;
use crate::exit::Failure;
use crate::system::{channel, node_config};

/// A digest of a node's data: the key count, and a hash of all keys and values in order.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Content {
    pub(crate) keys: u64,
    pub(crate) hash: u64,
}

/// The content of each member, or the reason why it could not be read.
pub(crate) type Contents = BTreeMap<NodeId, Result<Content, String>>;

/// The maximum number of keys per response.
const PAGE_SIZE: u32 = 1000;
/// How long a node may take to respond.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(10);

/// The maximum number of attempts to read identical contents. The last committed entries may not
/// have reached all members yet.
const ATTEMPTS_MAX: usize = 4;
/// The delay between attempts.
const RETRY_DELAY: Duration = Duration::from_millis(300);

const TEMPLATES_HINT: &str = "\
add `--system FILE`, with a file that defines your command and query (see docs/reference/systems.md):
  version: 1
  name: mine
  client:
    append: 'a command that records $VALUE'
    list: 'a query that returns these values as a JSON array'";

/// Reads every member's content, retrying until all are equal or the attempts are exhausted. An
/// unreadable member is treated as a mismatch.
pub(crate) async fn read(config: &ClusterSpec, members: &[NodeId]) -> Contents {
    let mut contents = read_once(config, members).await;
    for _ in 1..ATTEMPTS_MAX {
        if are_equal(&contents) {
            break;
        }
        tokio::time::sleep(RETRY_DELAY).await;
        contents = read_once(config, members).await;
    }
    contents
}

/// Fails if the server has a custom state machine, which would reject the entire workload.
pub(crate) async fn check_is_store(config: &ClusterSpec, node: NodeId) -> Result<(), Failure> {
    let certificate = channel::certificate(config)?;
    let client = connect(&node_config(config, node)?.client, certificate.as_ref());
    let request = RangeRequest { limit: 1, ..RangeRequest::default() };
    match timeout(RESPONSE_TIMEOUT, client.map_err(Failure::usage)?.range(request)).await {
        Ok(Err(status)) if status.code() == Code::Unimplemented => {
            let message = "the server has a custom state machine, but the workload requires the \
                 key-value store";
            Err(Failure::usage(message).hint(TEMPLATES_HINT))
        }
        _ => Ok(()),
    }
}

/// Whether every member could be read, and all are equal.
fn are_equal(contents: &Contents) -> bool {
    let mut held = contents.values().map(|read| read.as_ref().ok());
    let first = held.next().flatten();
    first.is_some() && held.all(|other| other == first)
}

/// Reads every member's content from its local state.
async fn read_once(config: &ClusterSpec, members: &[NodeId]) -> Contents {
    let mut contents = Contents::new();
    let certificate = channel::certificate(config).map_err(|failure| failure.error);
    for &id in members {
        let read = match (node_config(config, id), &certificate) {
            (Ok(node), Ok(certificate)) => read_one(&node.client, certificate.as_ref()).await,
            (Err(error), _) => Err(error.to_string()),
            (_, Err(reason)) => Err(reason.clone()),
        };
        contents.insert(id, read);
    }
    contents
}

fn connect(
    address: &str,
    certificate: Option<&ClientCertificate>,
) -> Result<KvClient<Channel>, String> {
    let endpoint = channel::endpoint(address)?;
    Ok(KvClient::new(channel::lazy(&endpoint, certificate)).max_decoding_message_size(64 << 20))
}

async fn read_one(
    address: &str,
    certificate: Option<&ClientCertificate>,
) -> Result<Content, String> {
    let mut client = connect(address, certificate)?;
    let mut keys = 0;
    let mut hasher = DefaultHasher::new();
    let mut start = Vec::new();
    loop {
        let request = RangeRequest {
            start: start.into(),
            limit: PAGE_SIZE,
            consistency: Consistency::Stale.into(),
            ..RangeRequest::default()
        };
        let result = timeout(RESPONSE_TIMEOUT, client.range(request)).await;
        let response =
            result.map_err(|_elapsed| format!("no response within {RESPONSE_TIMEOUT:?}"))?;
        let page = response.map_err(|status| status.message().to_owned())?.into_inner();
        for pair in &page.pairs {
            (&pair.key[..], &pair.value[..]).hash(&mut hasher);
            keys += 1;
        }
        match page.pairs.last() {
            Some(last) if page.more => start = [&last.key[..], &[0]].concat(),
            Some(_) | None => return Ok(Content { keys, hash: hasher.finish() }),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_unreadable_member_is_retried() {
        let content = |hash| Ok(Content { keys: 2, hash });
        let all = |reads: [Result<Content, String>; 3]| -> Contents {
            (1..).map(NodeId).zip(reads).collect()
        };
        assert!(are_equal(&all([content(1), content(1), content(1)])));
        assert!(!are_equal(&all([content(1), content(2), content(1)])));
        for index in 0..3 {
            let mut reads = [content(1), content(1), content(1)];
            reads[index] = Err("no response within 10s".to_owned());
            assert!(!are_equal(&all(reads)), "node {}", index + 1);
        }
        assert!(!are_equal(&all([(); 3].map(|()| Err(String::new())))));
    }
}
