//! The manual's commands must succeed in order. Its links must resolve, and its generated text must
//! be up to date.

use std::path::Path;
use std::process::Command;

use test_support::{
    Cluster, Permit, built, console_commands, has_python, installed, output, root, text,
};

use super::no_file::default_ports;
use super::readme::commands;
use super::support::intercepts_disks;

/// A systemd stub for the guides. `scripts/trials/try-guides` runs them with the real systemd.
const SYSTEMD: &str = r#"
set -eu
stop() {
    [ -e "pid$1" ] || return 0
    kill "$(cat "pid$1")"
    wait "$(cat "pid$1")" || true
    rm "pid$1"
}
trap 'for id in 1 2 3 4; do stop $id; done' EXIT
systemctl() {
    local id=${!#}
    id=${id#*@}
    stop "$id"
    [ "$1" = enable ] || [ "$1" = restart ] || return 0
    : > "log$id"
    raft-server --id "$id" --config cluster.yaml 2>> "log$id" &
    echo $! > "pid$id"
    until grep -q ' ready ' "log$id"; do kill -0 $!; sleep 0.02; done
}
"#;

fn read(name: &str) -> String {
    std::fs::read_to_string(root().join(name)).unwrap()
}

#[test]
#[ignore = "long: scripts/check runs it"]
fn links_resolve_and_generated_text_is_up_to_date() {
    if !has_python() {
        return;
    }
    let cluster = Cluster::supervised();
    let server = built("raft-server");
    built("raft-client");
    let bin = server.parent().unwrap();
    let scripts = root().join("scripts/docs");
    let script = [
        format!("set -e; '{}/check-links'", scripts.display()),
        format!("'{}/write-reference' --check '{}'", scripts.display(), bin.display()),
    ];
    bash(&cluster, bin, &script);
}

/// `chaos-ctl init` prints the defaults, so the reference must list the same values.
#[test]
fn reference_lists_the_cluster_file_defaults() {
    let bin = built("raft-server");
    let file = bash(&Cluster::supervised(), bin.parent().unwrap(), &["chaos-ctl init".to_owned()]);
    let page = read("docs/reference/settings.md");
    let mut compared = 0;
    for line in file.lines().filter(|line| line.starts_with("  ")) {
        let setting = line.split('#').next().unwrap().trim().split_once(": ");
        let Some((key, value)) = setting else { continue };
        if ["name", "base_port", "- id"].contains(&key) {
            continue;
        }
        let key = format!(".{key}` |");
        let default = format!("| `{value}` |");
        assert!(page.lines().any(|row| row.contains(&key) && row.ends_with(&default)), "{line}");
        compared += 1;
    }
    assert!(compared >= 15, "{file}");
}

/// Runs a script in the test directory, which is also the home directory.
fn bash(cluster: &Cluster, bin: &Path, lines: &[String]) -> String {
    let script = &lines.join("\n");
    let path = format!("{}:{}", bin.display(), std::env::var("PATH").unwrap());
    let mut bash = Command::new("bash");
    bash.args(["-c", script]).current_dir(&cluster.dir);
    let output = output(bash.env("PATH", path).env("HOME", cluster.dir.path()));
    let out = text(&output.stdout);
    let err = text(&output.stderr);
    assert!(output.status.success(), "{script}\n{out}\n{err}\n{}", output.status);
    out
}

#[test]
#[ignore = "long: scripts/check runs it"]
fn installation_page_commands_work() {
    let _ports = default_ports();
    let cluster = Cluster::supervised();
    let bin = built("raft-server");
    built("raft-client");
    let mut script = vec![
        "set -e; trap 'kill $(jobs -p) 2> /dev/null || true' EXIT".to_owned(),
        "rm cluster.yaml; export RAFT_TIMEOUT=50s".to_owned(),
    ];
    for command in commands("docs/start/install.md") {
        script.push(match command.as_str() {
            // A person types more slowly than a node starts and stops.
            "raft-server --dev &" => format!(
                "{command}\nuntil [ -s .raft/dev-node/state.json ]; do kill -0 $!; sleep 0.02; done"
            ),
            _ if command.starts_with("kill ") => format!("{command}; wait"),
            _ => command,
        });
    }
    let out = bash(&cluster, bin.parent().unwrap(), &script);
    assert_eq!(out.matches("hello").count(), 2, "{out}");
    assert!(out.contains("cluster local, 3 nodes"), "{out}");
}

/// The YAML blocks on a page, including those nested in lists.
fn files(page: &str) -> Vec<String> {
    let blocks = page.split("```yaml\n").skip(1).map(|rest| rest.split("```").next().unwrap());
    let unindent = |block: &str| format!("\n{block}").replace("\n   ", "\n");
    blocks.map(unindent).collect()
}

/// The first three octets of a subnet that is private to this test process, so that it can use the
/// documented ports.
fn private_subnet() -> String {
    let process = std::process::id();
    format!("127.{}.{}.", 1 + process / 250 % 250, process % 250)
}

/// Returns the commands under a heading as a script. `machines` has the values of `$N` for each
/// command.
fn follow(pages: &str, heading: &str, machines: &[&str]) -> String {
    let (_, rest) = pages.split_once(&format!("# {heading}\n")).expect(heading);
    let commands = console_commands(rest.split("\n#").next().unwrap());
    assert_eq!(commands.len(), machines.len(), "{commands:?}");
    let on = |(command, ids)| format!("echo '$ {command}'\nfor N in {ids}; do {command}; done\n");
    commands.iter().zip(machines).map(on).collect()
}

#[test]
#[ignore = "long: scripts/check runs it"]
fn operator_guide_commands_work() {
    let cluster = Cluster::supervised();
    let bin = built("raft-server");
    built("raft-client");
    let guides = ["deploy", "members", "updating", "backups"];
    let pages = guides.map(|name| read(&format!("docs/guides/{name}.md"))).concat();
    let pages = pages
        .replace("10.0.0.", &private_subnet())
        .replace("/var/lib/", "lib/")
        .replace("/backup", "backup")
        .replace("prod-8bf585d4-20260101T030000Z", "*");
    let [first, _prometheus, _placement, _renamed, recovered] =
        files(&pages).try_into().expect("five files");
    // The nodes are on loopback. `scripts/trials/try-guides` runs these steps with TLS.
    std::fs::write(cluster.config(), first.split_once("tls:").unwrap().0).unwrap();
    std::fs::write(cluster.path("recovered.yaml"), recovered).unwrap();

    let follow = |heading, machines: &[&str]| follow(&pages, heading, machines);
    let script: [&str; _] = [
        SYSTEMD,
        "exec 2>&1; mkdir -p lib backup; export RAFT_TIMEOUT=50s",
        &follow("Bootstrap the cluster", &["1 2 3", "1", "1"]),
        "cp cluster.yaml three.yaml; sed -i '/id: 3/{p; s/id: 3/id: 4/; s/3:7001/4:7001/}' cluster.yaml",
        &follow("Add or remove a node", &["4", "4", "4"]),
        "cp three.yaml cluster.yaml; raft-client set-config --file cluster.yaml --reconcile",
        "stop 2; rm -r lib/raft/n2",
        "N=2; systemctl enable --now raft-server@$N",
        "until raft-client status && [ $(raft-client get-config | grep -c voter) = 3 ]; do sleep 0.2; done",
        &follow("Rolling restart", &["2"]),
        &follow("Rolling upgrade", &["1"]),
        &follow("Back up a cluster", &["1"; 5]),
        "raft-client put greeting mistake; sed -i 's/name: prod/name: prod-2/' cluster.yaml",
        &follow("Restore a backup", &["1 2 3", "1 2 3", "1"]),
        &follow("Start the new cluster", &["1 2 3", "1"]),
        "stop 1; stop 2; rm -r lib/raft/n1 lib/raft/n2",
        "(cat recovered.yaml; grep -A 1 ^storage three.yaml) > cluster.yaml",
        &follow("Recover from quorum loss", &["3", "3", "3", "1 2"]),
        &follow("Start the new cluster", &["1 2 3", "3"]),
        "raft-client get greeting",
    ];
    let out = bash(&cluster, bin.parent().unwrap(), &script.map(str::to_owned));
    for shown in [
        "the members are n1, n2, n3, n4",
        "n2 can stop: the other voters form a healthy quorum",
        "intact: `raft-server restore` can create a new cluster from it",
        "n1 has an empty data directory for cluster `prod-2`.",
    ] {
        assert!(pages.contains(shown) && out.contains(shown), "{shown}\n{out}");
    }
    assert!(out.trim_end().ends_with("hello"), "{out}");
}

/// Under load, n3 never has the entry that the leader has just committed.
#[test]
#[ignore = "long: scripts/check runs it"]
fn rolling_restart_proceeds_with_a_distant_voter() {
    let cluster = Cluster::supervised();
    let bin = built("raft-server");
    built("raft-client");
    let script = [
        "set -e; trap 'kill $load; chaos-ctl down' EXIT; export RAFT_TIMEOUT=50s",
        "chaos-ctl up --lab --detach --wait; raft-client transfer-leader 1",
        "chaos-ctl link 1-3 --delay 100ms",
        "raft-client bench -z 100s --rate 100 > /dev/null 2>&1 & load=$!",
        "until [ $(raft-client get --prefix bench/ --count) -gt 0 ]; do sleep 0.1; done",
        "raft-client health --can-stop 2",
    ];
    let out = bash(&cluster, bin.parent().unwrap(), &script.map(str::to_owned));
    assert!(out.contains("n2 can stop: the other voters form a healthy quorum"), "{out}");
}

#[test]
#[ignore = "long: scripts/check runs it"]
fn monitoring_page_commands_work() {
    if installed("curl").is_none() {
        return;
    }
    let cluster = Cluster::supervised();
    let bin = built("raft-server");
    let page = read("docs/reference/monitoring.md");
    let commands = console_commands(&page.replace("127.0.0.1:7201", &cluster.http_address(1)));
    assert_eq!(commands.len(), 2, "{commands:?}");
    let mut script = vec!["set -e; trap 'chaos-ctl down' EXIT".to_owned()];
    script.push("chaos-ctl up --detach --wait".to_owned());
    script.extend(commands);
    let out = bash(&cluster, bin.parent().unwrap(), &script);
    assert!(out.contains("\nraft_has_leader 1\n") && out.contains("\"role\":"), "{out}");
}

/// A script that starts a local cluster with the deployment guide's certificates and permissions.
fn start_with_tls(cluster: &Cluster) -> Vec<String> {
    built("raft-client");
    let page = read("docs/guides/deploy.md");
    let file = &files(&page)[0];
    std::fs::write(cluster.path("access.yaml"), &file[file.find("tls:").unwrap()..]).unwrap();
    let is_certs = |command: &String| command.starts_with("raft-server certs");
    vec![
        "set -e; trap 'chaos-ctl down' EXIT; export RAFT_TIMEOUT=50s".to_owned(),
        "cat access.yaml >> cluster.yaml".to_owned(),
        console_commands(&page).into_iter().find(is_certs).unwrap(),
        "chaos-ctl up --detach --wait".to_owned(),
    ]
}

#[test]
#[ignore = "long: scripts/check runs it"]
fn tls_guide_commands_work() {
    let cluster = Cluster::supervised();
    let bin = built("raft-server");
    let mut script = start_with_tls(&cluster);
    script.push("raft-client --cert certs/web.pem put web/greeting hello".to_owned());
    let commands = console_commands(&read("docs/guides/tls.md"));
    assert_eq!(commands.len(), 5, "{commands:?}");
    script.extend(commands);
    // The nodes need a moment to load the certificates from the new CA.
    script.push(
        "until raft-client --cert certs/web.pem get web/greeting; do sleep 0.2; done".to_owned(),
    );
    script.push("raft-client --cert certs/web.pem get secret 2>&1 || true".to_owned());
    let out = bash(&cluster, bin.parent().unwrap(), &script);
    assert!(out.contains("hello") && out.contains("web may not read"), "{out}");
}

/// Runs a guide's commands against a cluster, after applying the replacements.
fn run_against_cluster(cluster: &Cluster, page: &str, replacements: &[(&str, &str)]) -> String {
    let bin = built("raft-server");
    built("raft-client");
    let page = replacements.iter().fold(read(page), |page, (old, new)| page.replace(old, new));
    let mut script = vec!["set -e; trap 'chaos-ctl down' EXIT; chaos-ctl up -d --wait".to_owned()];
    script.extend(console_commands(&page));
    bash(cluster, bin.parent().unwrap(), &script)
}

#[test]
#[ignore = "long: scripts/check runs it"]
fn users_guide_commands_work() {
    if installed("etcdctl").is_none() {
        return;
    }
    let cluster = Cluster::supervised();
    let bin = built("raft-server");
    let leader = "$(raft-client get-leader -o raw) ETCDCTL_COMMAND_TIMEOUT=50s";
    let mut script = start_with_tls(&cluster);
    script.extend(console_commands(&read("docs/guides/users.md").replace("10.0.0.1:7101", leader)));
    script.push("raft-client --cert certs/web.pem put web/without-password 1".to_owned());
    let out = bash(&cluster, bin.parent().unwrap(), &script);
    assert!(out.contains("Authentication Enabled\nindex "), "{out}");
}

#[test]
#[ignore = "long: scripts/check runs it"]
fn incident_guide_commands_work() {
    let out = run_against_cluster(&Cluster::supervised(), "docs/guides/incidents.md", &[]);
    assert!(
        out.contains("1 already with the same value\n") && out.contains("\nconfig/motd "),
        "{out}"
    );
}

#[test]
#[ignore = "long: scripts/check runs it"]
fn benchmark_guide_commands_work() {
    let out = run_against_cluster(
        &Cluster::supervised(),
        "docs/guides/measure.md",
        &[("-z 3s", "-z 1s")],
    );
    assert!(out.contains("\nrequests per second "), "{out}");
}

#[test]
#[ignore = "long: scripts/check runs it"]
fn the_guide_to_testing_a_system_finds_lost_writes() {
    if !has_python() || !intercepts_disks() {
        return;
    }
    let _permit = Permit::load();
    let bin = built("raft-client");
    let mut script = vec!["set -e".to_owned()];
    script.extend(commands("docs/guides/test-your-system.md"));
    script.last_mut().unwrap().push_str(" || echo exit code $?");
    let out = bash(&Cluster::supervised(), bin.parent().unwrap(), &script);
    assert!(
        out.contains("\nUNSAFE  power-loss on mine") && out.ends_with("exit code 5\n"),
        "{out}"
    );
}

/// The documented secret must contain every file that the manifest's cluster file needs.
#[test]
#[ignore = "long: scripts/check runs it"]
fn kubernetes_guide_certificates_match_the_manifest() {
    let cluster = Cluster::supervised();
    let bin = built("raft-server");
    let manifest = read("deploy/kubernetes.yaml");
    let lines = manifest.split_once("  cluster.yaml: |\n").unwrap().1.lines();
    let lines: Vec<&str> = lines.map_while(|line| line.strip_prefix("    ")).collect();
    let mut file = lines.join("\n").replace("  listen: 0.0.0.0\n", "");
    file = file.replace("/data/raft", "'n{id}'").replace("/etc/raft-certs", "secret");
    for id in 1..=3 {
        file = file.replace(&format!("raft-{id}.raft:"), &format!("{}1{id}:", private_subnet()));
    }
    std::fs::write(cluster.config(), file).unwrap();
    let create_secret = r#"kubectl() { shift 4; mkdir secret; cp "${@#--from-file=}" secret; }"#;
    let mut script = vec![SYSTEMD.to_owned(), create_secret.to_owned()];
    script.extend_from_slice(&commands("docs/guides/helm.md")[1..6]);
    script.push("sed '/^-/d' secret/n1.crt | base64 -d | tr -c 'a-z.*-' ' '".to_owned());
    script.push("for id in 1 2 3; do systemctl enable --now raft-server@$id; done".to_owned());
    script
        .push("raft-client --timeout 50s put greeting hello; raft-client get greeting".to_owned());
    let out = bash(&cluster, bin.parent().unwrap(), &script);
    for host in ["raft-client.default.svc.cluster.local", "*.raft.default.svc.cluster.local"] {
        assert!(out.contains(host), "{out}");
    }
    assert!(out.trim_end().ends_with("hello"), "{out}");
    assert!(!cluster.path("secret/ca.key").exists());
}
