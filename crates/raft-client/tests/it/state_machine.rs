//! Runs the commands against real nodes with a custom state machine: the `counter` example in
//! `raft-server`.

use serde_json::Value;
use test_support::{Cluster, example};

/// Starts three nodes of the `counter` example.
fn counter_cluster() -> Cluster {
    let mut cluster = Cluster::new(3);
    for id in cluster.ids() {
        let mut node = std::process::Command::new(example("counter"));
        node.args(["--id", &id.to_string(), "--config"]).arg(cluster.config());
        cluster.run(id, node);
    }
    cluster
}

/// The exit code, standard output and standard error.
fn run(real: &Cluster, arguments: &[&str]) -> (i32, String, String) {
    let output = real.run_client(arguments);
    let text = |bytes| String::from_utf8(bytes).unwrap();
    (output.status.code().unwrap(), text(output.stdout), text(output.stderr))
}

#[test]
fn the_counter_returns_its_results_and_its_reasons() {
    let real = counter_cluster();
    let printed = |result: &str| (0, result.to_owned(), String::new());
    assert_eq!(run(&real, &["propose", "--raw", "add 5"]), printed("5"));
    assert_eq!(run(&real, &["propose", "--raw", "add -2"]), printed("3"));

    let rejected = |what, why| {
        let error = format!("could not run the {what}: the state machine rejected it: {why}");
        (4, String::new(), format!("error: {error}\n"))
    };
    let why = "a command is `add`, a space and a number";
    assert_eq!(run(&real, &["propose", "--raw", "multiply 5"]), rejected("command", why));
    let why = "a query is `value` or `largest`";
    assert_eq!(run(&real, &["query", "smallest"]), rejected("query", why));
    assert_eq!(run(&real, &["query", "smallest", "--stale"]), rejected("query", why));

    std::fs::write(real.path("large"), vec![b'1'; 5 << 20]).unwrap();
    let (code, _, error) = run(&real, &["propose", "--raw", "@large"]);
    assert_eq!(code, 4, "{error}");
    assert!(error.contains("`raft.command_max`") && !error.contains("key"), "{error}");
    assert_eq!(run(&real, &["query", "value"]), printed("3"));
}

#[test]
fn store_commands_report_a_custom_state_machine() {
    let real = counter_cluster();
    let commands = [
        "put k v",
        "put k v --lease 1",
        "get k",
        "get k --stale",
        "get --prefix k",
        "del k",
        "del --prefix k",
        "cas k old new",
        "range",
        "txn --then=get\tk",
        "watch k",
        "lease grant 10s",
        "lease list",
        "lock name -- true",
        "lock name --holder",
        "propose data",
        "bench -n 1",
    ];
    for command in commands {
        let words: Vec<&str> = ["--json"].into_iter().chain(command.split(' ')).collect();
        let (code, _, error) = run(&real, &words);
        assert_eq!(code, 4, "{command}: {error}");
        let error: Value = serde_json::from_str(&error).expect(&error);
        assert_eq!(error["kind"], "other_state_machine", "{command}: {error}");
        assert_eq!(error["may_be_done"], false, "{command}: {error}");
        assert!(error["message"].as_str().unwrap().contains("`counter`"), "{command}: {error}");
    }
}
