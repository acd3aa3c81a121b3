//! Valid files produce the right variables, and each error is reported with its line.

use raft_console::exit::ProgramExit;

use super::*;
use crate::system::{Builtin, NodeLayout};

const FILE: &str = r#"version: 1
name: mine
ports: [CLIENT, PEER]
settings: {RATIO: 1.50, MODE: 0644, SYNC: yes, FAST: True, FLAGS: }
lists:
  ALL: {all: "n$ID=$HOST:${PEER}/$SYNC"}
  REST: {others: "$DATA", join: " "}
start: exec server
client: exec client
"#;

fn parse(text: &str) -> Result<SystemFile, ConfigError> {
    SystemFile::parse(Path::new("mine.yaml"), text)
}

fn layouts(nodes: u16) -> BTreeMap<u64, NodeLayout> {
    let layout = |id| NodeLayout {
        dir: format!("/run/n{id}").into(),
        data: format!("/run/n{id}/data").into(),
        ports: vec![100 + id, 200 + id],
    };
    (1..=nodes).map(|id| (id.into(), layout(id))).collect()
}

fn change(name: &str, value: &str) -> [(String, String); 1] {
    [(name.to_owned(), value.to_owned())]
}

/// Checks the line number, and a substring of the error or its hint.
fn assert_rejected(text: &str, line: usize, part: &str) {
    let error = parse(text).map(drop).expect_err(text);
    let message = format!("{}; {}", error.reason(), error.hint().unwrap_or_default());
    assert!(message.contains(part), "{text}\n{message}");
    assert!(error.to_string().starts_with(&format!("mine.yaml:{line}:")), "{text}\n{error}");
}

#[test]
fn builtin_systems_load_with_implied_operations() {
    use Operation::{Cas, Get, Put, Status};
    for ((name, _), builtin) in BUILTIN.iter().zip([Builtin::Raft, Builtin::Etcd]) {
        let system = SystemFile::load(name, &[]).unwrap();
        assert_eq!((system.name.as_str(), system.path), (*name, None));
        assert_eq!(system.client, ClientKind::Builtin(builtin));
        assert_eq!(system.operations, [Put, Get, Cas, Status].into());
        assert!(system.settings.contains_key("PROGRAM"));
    }
    assert_eq!(SystemFile::default().client, ClientKind::Builtin(Builtin::Raft));
}

#[test]
fn example_files_load() {
    let dir = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../configs/systems");
    let paths = std::fs::read_dir(dir).unwrap().map(|entry| entry.unwrap().path());
    let files: Vec<_> = paths.filter(|path| path.extension() == Some("yaml".as_ref())).collect();
    assert!(files.len() >= BUILTIN.len());
    for file in files {
        let system = SystemFile::load(file.to_str().unwrap(), &[]).unwrap();
        assert_eq!(system.path, Some(file.canonicalize().unwrap()));
    }
}

#[test]
fn missing_keys_have_defaults() {
    let system = parse(FILE).unwrap();
    assert_eq!((system.nodes, system.timeout.as_secs(), system.strict_names), (None, 60, false));
    assert_eq!(system.operations, [Operation::Put, Operation::Get].into());
    assert_eq!(system.promises, [Promise::Durable, Promise::Linearizable].into());
}

#[test]
fn optional_keys_are_read() {
    let more = "nodes: 9\nhost: '::1'\ntimeout: 5s\noperations: [list, status, append]\n\
                promises: []\nstrict_names: true\n";
    let system = parse(&format!("{FILE}{more}")).unwrap();
    assert_eq!((system.nodes, system.timeout.as_secs(), system.strict_names), (Some(9), 5, true));
    assert_eq!((system.host.to_string().as_str(), system.promises.len()), ("::1", 0));
    assert_eq!(system.operations, [Operation::Append, Operation::List, Operation::Status].into());
}

#[test]
fn variables_keep_the_text_of_settings_and_repeat_lists() {
    let dir = tempfile::tempdir().unwrap();
    let here = dir.path().canonicalize().unwrap();
    let file = here.join("mine.yaml");
    std::fs::write(&file, FILE).unwrap();
    let system = SystemFile::load(file.to_str().unwrap(), &change("SYNC", "$ID")).unwrap();
    let variables = system.variables(2, &layouts(3));
    let lines: Vec<_> = variables.iter().map(|(name, value)| format!("{name}={value}")).collect();
    let expected = format!(
        "ID=2|DIR=/run/n2|DATA=/run/n2/data|HERE={}|HOST=127.0.0.1|CLIENT=102|PEER=202|\
         CLIENT_1=101|PEER_1=201|CLIENT_2=102|PEER_2=202|CLIENT_3=103|PEER_3=203|\
         FAST=True|FLAGS=|MODE=0644|RATIO=1.50|SYNC=$ID|\
         ALL=n1=127.0.0.1:201/$ID,n2=127.0.0.1:202/$ID,n3=127.0.0.1:203/$ID|\
         REST=/run/n1/data /run/n3/data",
        here.display()
    );
    assert_eq!(lines.join("|"), expected);
    assert_eq!(system.variables(1, &layouts(1)).pop(), Some(("REST".to_owned(), String::new())));
}

#[test]
fn invalid_value_is_rejected_with_its_line() {
    let table = [
        ("version: 1", "version: 2", 1, "unknown version 2"),
        ("mine", "../mine", 2, "invalid name"),
        ("mine", "-x", 2, "invalid name"),
        ("mine", "''", 2, "invalid name"),
        ("mine", &"x".repeat(41), 2, "invalid name"),
        ("ports:", "port:", 3, "unknown key `port`; did you mean `ports`?"),
        ("[CLIENT, PEER]", "[]", 3, "1 to 6 ports"),
        (
            "[CLIENT, PEER]",
            "{CLIENT: PEER + 1, PEER: any}",
            3,
            "`PEER` is not a number, ID or earlier port",
        ),
        (
            "[CLIENT, PEER]",
            "{CLIENT: any, PEER: 20000 * ID}",
            3,
            "is outside the port range 1 to 65535 for node 4",
        ),
        (
            "[CLIENT, PEER]",
            "{CLIENT: any, PEER: 9000}",
            3,
            "node 2 is the same port as PEER of node 1",
        ),
        ("CLIENT,", "A, B, C, D, E, F,", 3, "1 to 6 ports"),
        ("CLIENT", "6379", 3, "invalid variable name `6379`"),
        ("CLIENT", "PEER", 3, "`PEER` is already a port"),
        ("CLIENT", "PEER_1", 3, "`PEER_1` is already a port"),
        ("CLIENT", "DATA", 3, "`DATA` is already a variable that chaos-ctl sets"),
        ("RATIO", "A-B", 4, "invalid variable name `A-B`"),
        ("RATIO", "PEER_9", 4, "is already the PEER port of node 9"),
        ("RATIO", "PATH", 4, "export PATH="),
        ("RATIO", "CLUSTER_FILE", 4, "chaos-ctl sets"),
        ("1.50", "[1]", 4, "this is a list, expected text"),
        ("1.50", r#""a\0""#, 4, "null character"),
        ("ALL:", "SYNC:", 6, "`SYNC` is already a setting"),
        ("ALL:", "HOME:", 6, "a shell variable"),
        ("${PEER}", "${PERE}", 6, "unknown variable `${PERE}` in a list"),
        ("\"$DATA\"", "$ALL", 7, "can use ID, DIR, DATA, HERE, HOST, CLIENT, PEER, FAST,"),
        ("join:", "all:", 7, "either `all` or `others`"),
        ("others: \"$DATA\",", "", 7, "either `all` or `others`"),
        ("others:", "other:", 7, "did you mean `others`?"),
        ("exec server", "", 8, "the script is empty"),
        ("exec client", "' '", 9, "the script is empty"),
        ("exec client", "[a, b]", 9, "expected a script, or a mapping"),
        ("exec client", "{builtin: redis}", 9, "unknown value `redis`"),
        ("exec client", "{built-in: etcd}", 9, "did you mean `builtin`?"),
        ("client: exec client", "", 1, "missing key `client`"),
        ("start: exec server", "", 1, "missing key `start`"),
        ("ports: [CLIENT, PEER]", "", 1, "missing key `ports`"),
    ];
    for (old, new, line, part) in table {
        assert!(FILE.contains(old), "{old}");
        assert_rejected(&FILE.replacen(old, new, 1), line, part);
    }
}

#[test]
fn invalid_optional_key_is_rejected_with_its_line() {
    let table = [
        ("nodes: 0", "1 to 9 nodes"),
        ("nodes: 10", "1 to 9 nodes"),
        ("host: 0.0.0.0", "not a loopback address"),
        ("host: localhost", "IP address"),
        ("timeout: 0s", "above 0s"),
        ("timeout: 2h", "at most 1h"),
        ("promises: [fast]", "unknown value `fast`"),
        ("operations: []", "unsupported set of operations"),
        ("operations: [get, status]", "unsupported set of operations"),
        ("operations: [append, list, cas]", "unsupported set of operations"),
        ("operations: [put, get, append, list]", "unsupported set of operations"),
    ];
    for (more, part) in table {
        assert_rejected(&format!("{FILE}{more}\n"), 10, part);
    }
}

#[test]
fn ports_follow_their_formulas() {
    let ports = "{CLIENT: any, PEER: CLIENT + 1, ADMIN: 9000 + 10 * ID - 1}";
    let system = parse(&FILE.replace("[CLIENT, PEER]", ports)).unwrap();
    assert_eq!(system.ports.numbers(2, &[100, 200, 300]), Ok(vec![100, 101, 9019]));
}

#[test]
fn builtin_client_needs_its_ports_and_flags() {
    let [etcd, raft] =
        ["etcd", "raft"].map(|name| FILE.replace("exec client", &format!("{{builtin: {name}}}")));
    assert_rejected(&etcd.replace("CLIENT", "API"), 3, "a port named CLIENT");
    assert_rejected(&format!("{etcd}operations: [put, get]"), 10, "fixed operations");
    assert_rejected(&raft, 3, "[CLIENT, PEER, HTTP]");
    let raft = raft.replace("PEER]", "PEER, HTTP]");
    assert_rejected(&raft, 8, "must `exec` the server with \"$@\"");
    assert_rejected(&raft.replace("exec server", "server \"$@\""), 8, "must `exec`");
}

const BANK: &str = r#"version: 1
name: bank
client:
  append: '{"Note": "$VALUE", "in": "$$"}'
  list: '"Notes"'
"#;

#[test]
fn templates_imply_the_server_defaults() {
    let system = parse(&format!("{BANK}host: '::1'")).unwrap();
    let ClientKind::Templates(templates) = &system.client else { panic!("{system:?}") };
    assert_eq!(templates.command("3-1").unwrap(), r#"{"Note": "3-1", "in": "$"}"#);
    assert_eq!(system.operations, [Operation::Append, Operation::List, Operation::Status].into());
    assert_eq!(system.settings["PROGRAM"], "bank");
    let layout = NodeLayout { dir: "/n1".into(), data: "/n1/data".into(), ports: vec![1, 2, 3] };
    let (_, nodes) = system.variables(1, &[(1, layout)].into()).pop().unwrap();
    assert_eq!(nodes, "{id: 1, peer: '[::1]:2', client: '[::1]:1', http: '[::1]:3'}");
    let own = parse(&format!("{BANK}start: exec mine\nports: [CLIENT]")).unwrap();
    assert_eq!(
        (own.start.as_str(), own.ports.names.len(), own.settings.len()),
        ("exec mine", 1, 0)
    );
}

#[test]
fn invalid_template_is_rejected_with_its_line() {
    let table = [
        ("$VALUE", "a", 4, "does not contain $VALUE"),
        ("$VALUE", "$VALEU", 4, "unknown variable `$VALEU` in `append`"),
        ("Notes", "$VALUE", 5, "unknown variable `$VALUE` in `list`"),
        (r#"'"Notes"'"#, "{Notes: lab}", 5, "expected text"),
        ("list:", "lst:", 5, "did you mean `list`?"),
        ("  list:", "#", 4, "either `builtin`, or `append` and `list`"),
        ("client:", "ports: [CLIENT]\nclient:", 3, "without `start`, the ports must be"),
        ("client:", "ports: [API]\nstart: a\nclient:", 3, "a port named CLIENT"),
        ("client:", "operations: [put, get]\nclient:", 3, "fixed operations"),
    ];
    for (old, new, line, part) in table {
        assert_rejected(&BANK.replacen(old, new, 1), line, part);
    }
}

#[test]
fn unknown_setting_is_rejected_with_the_known_ones() {
    let Failure { code, error, hint } = SystemFile::load("etcd", &change("flags", "")).unwrap_err();
    assert_eq!(
        (code, error.as_str()),
        (ProgramExit::Usage, "the system etcd has no setting `flags`")
    );
    assert_eq!(hint.unwrap(), "its settings are FLAGS, PROGRAM");
}

#[test]
fn unknown_name_is_rejected_with_the_alternatives() {
    let dir = tempfile::tempdir().unwrap();
    let name = dir.path().join("mine").display().to_string();
    let Failure { code, error, hint } = SystemFile::load(&name, &[]).unwrap_err();
    assert_eq!(code, ProgramExit::Usage);
    assert!(error.ends_with("mine` is neither a built-in system nor a file"), "{error}");
    assert!(hint.unwrap().starts_with("the built-in systems are raft and etcd"));
    std::fs::write(format!("{name}.yaml"), FILE).unwrap();
    let hint = SystemFile::load(&name, &[]).unwrap_err().hint;
    assert_eq!(hint.unwrap(), format!("did you mean `{name}.yaml`?"));
}

#[test]
fn panic_pattern_must_be_valid_and_selective() {
    for (pattern, reason) in [
        ("'('", "invalid regular expression: unclosed group"),
        ("'a|'", "an empty line"),
        ("|\n  a\n  b", "several lines"),
        ("false", "a regular expression"),
    ] {
        let error = parse(&format!("{FILE}panic: {pattern}\n")).unwrap_err();
        assert!(error.reason().contains(reason), "{error}");
    }
}

#[test]
fn panic_pattern_may_be_null_or_a_block() {
    let pattern = |value| parse(&format!("{FILE}panic: {value}\n")).unwrap().panic;
    assert!(pattern("null").is_none());
    assert!(pattern("|\n  (?i)\\bpanic\\w* ✗").unwrap().is_match("PANICKED ✗".as_bytes()));
}

#[test]
fn invalid_fault_is_rejected_with_its_line() {
    const WIPES: &str = "run: a\n    stopped: true\n    destroys_data: true";
    for (name, body, line, reason) in [
        ("'a <b>'", "run: a", 1, "invalid fault name \"a <b>\": use up to 40 letters"),
        ("kill", "run: a", 1, "a built-in fault or scenario has this name"),
        ("bit-flip", "run: a", 1, "a built-in fault or scenario has this name"),
        ("it", "undo: a", 2, "missing key `run`"),
        ("it", "run: a\n    undo: ' '", 3, "the script is empty"),
        ("it", "run: a\n    stop: true", 3, "unknown key `stop`"),
        ("it", "run: a\n    target: boss", 3, "`boss` is not a target"),
        ("it", "run: a\n    may_exit: true", 3, "needs an `undo` script"),
        ("it", "run: a\n    destroys_data: true", 3, "add `stopped: true`"),
        ("it", &format!("{WIPES}\n    target: all"), 5, "must spare a majority"),
        ("it", &format!("{WIPES}\nnodes: 2"), 2, "needs three nodes"),
        ("it", &format!("{WIPES}\n    target: 1,2\nnodes: 4"), 5, "must spare a majority"),
        ("it", "run: a\n    target: 1,4\nnodes: 3", 3, "3 nodes has no target"),
        ("it", "run: a\n    target: follower\nnodes: 1", 3, "1 node has no target"),
    ] {
        let head = "version: 1\nname: it\nports: [A]\nstart: a\nclient: b\nfaults:\n";
        let error = parse(&format!("{head}  {name}:\n    {body}\n")).unwrap_err();
        assert!(error.reason().contains(reason), "{error}");
        assert!(error.to_string().contains(&format!(":{}:", 6 + line)), "{error}");
    }
}
