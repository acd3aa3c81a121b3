//! The commands on the pages about installation, operations, security and monitoring must succeed, in the given
//! order.

use std::path::Path;
use std::process::{Command, Stdio};

use test_support::built;

use super::no_file::usual_ports;
use super::readme::{commands, root};
use super::test_dir::{TestDir, finish, text};

/// Stands for what the pages expect around their commands: an operator who stops a node and removes its
/// data before the node joins again.
const MACHINES: &str = r#"
set -eu
stop() {
    [ -e "pid$1" ] || return 0
    kill "$(cat "pid$1")"
    wait "$(cat "pid$1")" || true
    rm "pid$1"
}
trap 'for id in 1 2 3 4; do stop $id; done' EXIT
raft-server() {
    if [ "$1" != --id ]; then
        command raft-server "$@"
        return
    fi
    stop "$2"
    case "$*" in *--join*) rm -rf "lib/raft/n$2" ;; esac
    command raft-server "$@" 2>> "log$2" &
    echo $! > "pid$2"
}
systemctl() {
    raft-server --id "${2#*@}" --config cluster.yaml
}
"#;

/// Runs a script in the directory of the test, which is also the home directory.
fn bash(test_dir: &TestDir, bin: &Path, lines: &[String]) -> String {
    let script = &lines.join("\n");
    let path = format!("{}:{}", bin.display(), std::env::var("PATH").unwrap());
    let child = Command::new("bash")
        .args(["-c", script])
        .current_dir(test_dir.path("."))
        .env("PATH", path)
        .env("HOME", test_dir.path("."))
        .env_remove("RAFT_CONFIG")
        .stdin(Stdio::null())
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()
        .unwrap();
    let output = finish(child);
    let (out, err) = (text(&output.stdout), text(&output.stderr));
    assert!(output.status.success(), "{script}\n{out}\n{err}\n{}", output.status);
    out
}

#[test]
fn the_commands_of_the_installation_page_work() {
    let _ports = usual_ports();
    let test_dir = TestDir::new();
    let bin = built("raft-server");
    built("raft-client");
    let mut script = vec![
        "set -e; trap 'kill $(jobs -p) 2> /dev/null || true' EXIT".to_owned(),
        "rm cluster.yaml; export RAFT_TIMEOUT=50s".to_owned(),
    ];
    for command in commands("docs/install.md") {
        script.push(match command.as_str() {
            // The programs are in PATH already.
            _ if command.starts_with("cargo ") => continue,
            // The ports of the sample may be in use on 127.0.0.1.
            "cp /usr/share/doc/raft-server/cluster.yaml ." => {
                let sample = root().join("deploy/cluster.yaml");
                format!("sed s/127.0.0.1/{}9/ '{}' > cluster.yaml", own_network(), sample.display())
            }
            // A person types more slowly than a node starts and stops.
            "raft-server --dev &" => format!(
                "{command}\nuntil [ -s .raft/dev-node/state.json ]; do kill -0 $!; sleep 0.02; done"
            ),
            _ if command.starts_with("kill ") => format!("{command}; wait"),
            _ => command,
        });
    }
    let out = bash(&test_dir, bin.parent().unwrap(), &script);
    assert_eq!(out.matches("hello").count(), 2, "{out}");
    assert!(out.contains("cluster sample, 3 nodes"), "{out}");
}

/// The commands of a page that stand in indented blocks, and its YAML blocks.
fn blocks(page: &str) -> (Vec<String>, Vec<String>) {
    let (mut commands, mut files) = (Vec::new(), Vec::new());
    let mut is_file = false;
    for line in page.lines() {
        let plain = line.trim_start();
        if plain.starts_with("```") {
            is_file = plain == "```yaml";
            files.extend(is_file.then(String::new));
        } else if is_file {
            let file = files.last_mut().unwrap();
            file.push_str(line.strip_prefix("   ").unwrap_or(line));
            file.push('\n');
        } else if line.starts_with("    ") {
            commands.push(plain.to_owned());
        }
    }
    (commands, files)
}

/// The first three parts of IP addresses that only this test process uses, so that it can use the ports
/// of the pages.
fn own_network() -> String {
    let process = std::process::id();
    format!("127.{}.{}.", 1 + process / 250 % 250, process % 250)
}

#[test]
fn the_commands_of_the_operations_page_work() {
    let test_dir = TestDir::new();
    let bin = built("raft-server");
    built("raft-client");
    let network = own_network();
    let page = std::fs::read_to_string(root().join("docs/operations.md")).unwrap();
    let page = page
        .replace("10.0.0.", &network)
        .replace("127.0.0.1:", &format!("{network}3:"))
        .replace("/var/lib/", "lib/")
        .replace("/backup", "backup")
        .replace("prod-7f4074b4-20260101T030000Z", "*");
    let (commands, files) = blocks(&page);
    let [cluster, restored] = files.as_slice() else { panic!("the page has two cluster files") };
    std::fs::write(test_dir.path("cluster.yaml"), cluster).unwrap();
    std::fs::write(test_dir.path("new.yaml"), restored).unwrap();
    assert_eq!(commands.len(), 11, "{commands:?}");

    let mut script = vec![MACHINES.to_owned()];
    script.push("mkdir -p lib backup".to_owned());
    for id in 1..=3 {
        script.push(format!("raft-server --id {id} --config cluster.yaml"));
    }
    script.push("raft-client --timeout 50s put greeting hello".to_owned());
    for command in commands {
        script.push(format!("echo '$ {command}'\n{command}"));
    }
    script.push("for id in 1 2; do stop $id; done".to_owned());
    script.push("raft-server --id 3 --config new.yaml".to_owned());
    script.push("raft-client --config new.yaml --timeout 50s get greeting".to_owned());
    let out = bash(&test_dir, bin.parent().unwrap(), &script);
    assert!(out.contains("the members are n1, n2, n3") && out.contains("n2 can stop"), "{out}");
    assert!(out.trim_end().ends_with("hello"), "{out}");
}

#[test]
fn the_commands_of_the_monitoring_page_work() {
    let test_dir = TestDir::new();
    let bin = built("raft-server");
    let page = std::fs::read_to_string(root().join("docs/monitoring.md")).unwrap();
    let cluster = std::fs::read_to_string(test_dir.path("cluster.yaml")).unwrap();
    let address = cluster.split("http: ").nth(1).unwrap().split('}').next().unwrap();
    let (commands, _) = blocks(&page.replace("127.0.0.1:7201", address));
    assert_eq!(commands.len(), 2, "{commands:?}");
    let mut script = vec!["set -e; trap 'chaos-ctl down' EXIT".to_owned()];
    script.push("chaos-ctl up --detach --wait".to_owned());
    script.extend(commands);
    let out = bash(&test_dir, bin.parent().unwrap(), &script);
    assert!(out.contains("\nraft_has_leader 1\n") && out.contains("\"role\":"), "{out}");
}

#[test]
fn the_commands_of_the_security_page_work() {
    let test_dir = TestDir::new();
    let bin = built("raft-server");
    let page = std::fs::read_to_string(root().join("docs/security.md")).unwrap();
    // The section on hosts describes another cluster, with the certificates of another program.
    let (start, rest) = page.split_once("## Certificates that name hosts").unwrap();
    let rest = rest.split_once("## Rights of clients").unwrap().1;
    let (commands, files) = blocks(&[start, rest.split("## Firewall").next().unwrap()].concat());
    assert_eq!((commands.len(), files.len()), (6, 1), "{commands:?}");
    std::fs::write(test_dir.path("access.yaml"), &files[0]).unwrap();
    let mut script = vec!["set -e; trap 'chaos-ctl down' EXIT".to_owned(), commands[0].clone()];
    script.push("cat access.yaml >> cluster.yaml; chaos-ctl up --detach --wait".to_owned());
    script.extend_from_slice(&commands[1..]);
    // The nodes need a moment to read the certificates of the new authority.
    script.push(
        "until raft-client --cert certs/web.pem get web/greeting; do sleep 0.2; done".to_owned(),
    );
    script.push("raft-client --cert certs/web.pem get secret 2>&1 || true".to_owned());
    let out = bash(&test_dir, bin.parent().unwrap(), &script);
    assert!(out.contains("hello") && out.contains("web may not read"), "{out}");
}

/// The secret of the page must contain all files that the cluster file in the manifest needs.
#[test]
fn the_certificates_of_the_kubernetes_page_fit_the_manifest() {
    let test_dir = TestDir::new();
    let bin = built("raft-server");
    let read = |name: &str| std::fs::read_to_string(root().join(name)).unwrap();
    let manifest = read("deploy/kubernetes.yaml");
    let lines = manifest.split_once("  cluster.yaml: |\n").unwrap().1.lines();
    let lines: Vec<&str> = lines.map_while(|line| line.strip_prefix("    ")).collect();
    let mut file = lines.join("\n").replace("  listen: 0.0.0.0\n", "");
    file = file.replace("/data/raft", "'n{id}'").replace("/etc/raft-certs", "secret");
    for id in 1..=3 {
        file = file.replace(&format!("raft-{id}.raft:"), &format!("{}1{id}:", own_network()));
    }
    std::fs::write(test_dir.path("cluster.yaml"), file).unwrap();
    let create_secret = r#"kubectl() { shift 4; mkdir secret; cp "${@#--from-file=}" secret; }"#;
    let mut script = vec![MACHINES.to_owned(), create_secret.to_owned()];
    script.extend_from_slice(&blocks(&read("docs/kubernetes.md")).0[1..6]);
    script.push("sed '/^-/d' secret/n1.crt | base64 -d | tr -c 'a-z.*-' ' '".to_owned());
    script.push("for id in 1 2 3; do raft-server --id $id; done".to_owned());
    script
        .push("raft-client --timeout 50s put greeting hello; raft-client get greeting".to_owned());
    let out = bash(&test_dir, bin.parent().unwrap(), &script);
    for host in ["raft-client.default.svc.cluster.local", "*.raft.default.svc.cluster.local"] {
        assert!(out.contains(host), "{out}");
    }
    assert!(out.trim_end().ends_with("hello"), "{out}");
    assert!(!test_dir.path("secret/ca.key").exists());
}
