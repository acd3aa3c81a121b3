//! `chaos-ctl init` generates files that work unmodified, and never overwrites a file.

use std::fs;
use std::path::Path;

use raft_config::ClusterSpec;
use test_support::{admit, built, has_python};

use super::tools::{rejected, succeed};

fn names(dir: &Path) -> Vec<String> {
    let entries = fs::read_dir(dir).unwrap().map(|entry| entry.unwrap().file_name());
    let mut names: Vec<_> = entries.map(|name| name.into_string().unwrap()).collect();
    names.sort();
    names
}

#[test]
fn cluster_file_has_the_defaults() {
    let dir = tempfile::tempdir().unwrap();
    let load = |yaml: &str| {
        let file = dir.path().join("cluster.yaml");
        fs::write(&file, yaml).unwrap();
        let ClusterSpec { name, nodes, raft, storage, runner, etcd, .. } =
            ClusterSpec::load(&file).unwrap();
        format!("{:?}", (name, nodes, raft, storage, runner, etcd))
    };
    for (nodes, base_port) in [(1, "7000"), (3, "7000"), (5, "9000")] {
        let args = ["init", "-n", &nodes.to_string(), "--base-port", base_port, "--name", "mine"];
        let whole = load(&succeed(dir.path(), &args));
        let listed: Vec<String> = (1..=nodes).map(|id| format!("{{id: {id}}}")).collect();
        let listed = listed.join(", ");
        let brief = load(&format!(
            "cluster: {{name: mine, base_port: {base_port}}}\nnodes: [{listed}]\nrunner: {{bin: \
             raft-server}}\n"
        ));
        assert_eq!(whole, brief);
    }
}

#[test]
fn new_system_passes_check_system() {
    let dir = tempfile::tempdir().unwrap();
    let next = succeed(dir.path(), &["init", "--system", "my-db.yaml"]);
    assert!(next.contains("chaos-ctl check-system my-db.yaml\n"), "{next}");
    assert_eq!(names(dir.path()), ["my-db.yaml", "my-db_client.py", "my-db_server.py"]);
    let system = fs::read_to_string(dir.path().join("my-db.yaml")).unwrap();
    assert!(system.contains("\nname: my-db\n") && system.contains("/my-db_server.py"), "{system}");
    if !has_python() {
        return;
    }
    built("raft-client");
    admit();
    let checked = succeed(dir.path(), &["check-system", "my-db.yaml"]);
    assert!(checked.contains("put and get work"), "{checked}");
}

#[test]
fn existing_file_or_wrong_name_leaves_the_directory_unchanged() {
    let dir = tempfile::tempdir().unwrap();
    let own = dir.path().join("mine_server.py");
    fs::write(&own, "my work").unwrap();
    let error = rejected(dir.path(), &["init", "--system"], 2);
    assert!(error.starts_with("error: mine_server.py already exists"), "{error}");
    assert!(rejected(dir.path(), &["init", "--system", "a b"], 2).contains("letters, digits"));
    assert!(rejected(dir.path(), &["init", "--system", "a", "-n", "5"], 2).contains("--nodes"));
    assert_eq!(names(dir.path()), ["mine_server.py"]);
    assert_eq!(fs::read_to_string(own).unwrap(), "my work");
}
