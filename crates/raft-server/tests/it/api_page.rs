//! Executes the examples of docs/guides/other-languages.md and compares their output with the page.

use std::process::Command;

use test_support::{Cluster, code_blocks, console_commands, installed, root, works};

/// Returns the page's code blocks of one language, with the addresses of this cluster.
fn blocks(language: &str, cluster: &Cluster) -> Vec<String> {
    let mut page = std::fs::read_to_string(root().join("docs/guides/other-languages.md")).unwrap();
    for id in cluster.ids() {
        page = page.replace(&format!("127.0.0.1:710{id}"), &cluster.client_address(id));
    }
    code_blocks(&page, language).into_iter().map(str::to_owned).collect()
}

/// Returns the console commands of the page that contain this word.
fn commands(word: &str, cluster: &Cluster) -> Vec<String> {
    let commands = console_commands(&blocks("console", cluster).concat());
    commands.into_iter().filter(|command| command.contains(word)).collect()
}

/// Runs a command and returns its output.
pub(crate) fn run(command: &mut Command) -> String {
    let output = command.output().unwrap();
    let stderr = String::from_utf8_lossy(&output.stderr);
    assert!(output.status.success(), "{command:?}: {stderr}");
    String::from_utf8(output.stdout).unwrap()
}

#[tokio::test]
#[ignore = "long: scripts/check runs it"]
async fn the_examples_in_python() {
    if !works(Command::new("python3").args(["-c", "import grpc, grpc_tools"])) {
        return;
    }
    let mut cluster = Cluster::new(3);
    cluster.start_all();
    cluster.leader().await;
    let dir = tempfile::tempdir().unwrap();
    let generate = commands("grpc_tools.protoc", &cluster);
    let proto = format!("-I {}", root().join("proto").display());
    let generate = generate[0].replace("-I proto", &proto);
    run(Command::new("sh").args(["-c", &generate]).current_dir(dir.path()));

    let python =
        |program: &str| run(Command::new("python3").args(["-c", program]).current_dir(dir.path()));
    let programs = blocks("python", &cluster);
    assert_eq!(programs.len(), 2);
    assert_eq!(python(&programs[0]), "hello\nTrue 1\nTrue 2\nTrue 3\n");
    assert_eq!(cluster.get("count").await.as_deref(), Some(&b"3"[..]));

    let write = "
from raft.v1 import kv_pb2, kv_pb2_grpc
put = kv_pb2.PutRequest(key=b'balanced', value=b'yes')
print(kv_pb2_grpc.KvStub(channel).Put(put, timeout=60, wait_for_ready=True).header.node_id)
";
    let responder = python(&format!("{}{write}", programs[1]));
    assert_eq!(responder.trim(), cluster.leader().await.to_string());
}

#[tokio::test]
async fn the_examples_with_grpcurl() {
    if installed("grpcurl").is_none() {
        return;
    }
    let mut cluster = Cluster::new(3);
    cluster.start_all();
    cluster.leader().await;
    let commands = commands("grpcurl", &cluster);
    let mut session = String::new();
    let mut printed = Vec::new();
    for command in &commands {
        let command = command.replace("SESSION", &session);
        let response = run(Command::new("sh").args(["-c", &command]));
        let response: serde_json::Value = serde_json::from_str(&response).unwrap();
        if let Some(id) = response["sessionId"].as_str() {
            id.clone_into(&mut session);
        }
        printed.push(response);
    }
    assert_eq!(printed.len(), 5);
    assert_eq!(printed[1]["value"], "aGVsbG8=", "hello");
    assert_eq!((&printed[3]["swapped"], &printed[4]["swapped"]), (&true.into(), &true.into()));
    assert_eq!(cluster.get("lease").await.as_deref(), Some(&b"mine"[..]));
}
