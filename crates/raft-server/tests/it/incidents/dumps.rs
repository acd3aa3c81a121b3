//! `dump`, `load`, and the undoing of a deletion.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;

use super::*;

#[test]
fn any_bytes_survive_a_dump_of_the_cluster_or_of_its_backup() {
    let cluster = Cluster::started(1);
    let pair = |byte: u8| {
        let bytes = |bytes: &[u8]| json!({"b64": STANDARD.encode(bytes)});
        let value = bytes(&[byte].repeat(byte.into()));
        format!("{}\n", json!({"key": bytes(&[byte, b'\n', byte]), "value": value}))
    };
    std::fs::write(cluster.path("keys.jsonl"), (0..=255).map(pair).collect::<String>()).unwrap();
    let script = r"set -e
        raft-client load keys.jsonl
        raft-client dump > live; raft-client backup backup; raft-client del --all
        raft-client --endpoints 127.0.0.1:1 dump --backup backup | cmp - live
        raft-client dump --backup backup --from b --to e | wc -l
        raft-client dump --backup backup --prefix $'\xff' | wc -l
        { printf '\xef\xbb\xbf'; sed 's/$/\r/' live; } | raft-client load
        iconv -t UTF-16 live | raft-client load -
        raft-client load keys.jsonl";
    let printed = expect(&cluster, 0, script);
    assert_has(&printed, &["deleted 256 keys\n4\n2\nwrote 256 of 256 keys"]);
    assert_eq!(printed.matches("256 already with the same value").count(), 2, "{printed}");
}

#[test]
fn the_printed_command_undoes_a_deletion_and_keeps_later_writes() {
    let cluster = Cluster::started(1);
    fill(&cluster, "-it's a/", 3000, 10);
    let printed = expect(&cluster, 0, "raft-client del --prefix -- \"-it's a/\"");
    let undo = printed.lines().last().unwrap();
    expect(&cluster, 0, "raft-client put -- \"-it's a/00007\" newer");

    let value = || expect(&cluster, 0, "raft-client get -- \"-it's a/00007\"");
    assert_has(&expect(&cluster, 7, &format!("{undo} --dry-run")), &["would write 2 999 of 3 000"]);
    assert_eq!(count(&cluster, ""), 1);
    assert_has(
        &expect(&cluster, 7, undo),
        &["wrote 2 999", "1 with a different value", "a/00007`"],
    );
    assert_eq!((count(&cluster, ""), value()), (3000, "newer".to_owned()));
    assert_has(&expect(&cluster, 0, &format!("{undo} --overwrite")), &["wrote 1 of 3 000"]);
    assert_eq!(value(), "v".repeat(10));
}

#[test]
fn an_invalid_dump_writes_nothing() {
    let cluster = Cluster::started(1);
    fill(&cluster, "a/", 5000, 10);
    expect(&cluster, 0, "raft-client dump > dump; raft-client get --prefix a/ --json > range");
    expect(&cluster, 0, "raft-client backup backup; raft-client del --all");
    for (input, reason) in [
        ("head -n -1 dump", "announces 5000 keys, but 4999 follow"),
        ("head -c -9 dump", "line 5001: it ends too early"),
        ("true", "it is empty"),
        ("cat range", "jq -c '.pairs[]'"),
        (r#"cat dump; echo '{"key":"","value":""}'"#, "line 5002: a key must have 1 to 4096 bytes"),
        (r"cat dump; printf '\xff'", "not valid UTF-8"),
        ("raft-client dump --backup <(head -c -1 backup) || true", "it is empty"),
    ] {
        let printed = expect(&cluster, 2, &format!("{{ {input}; }} | raft-client load"));
        assert_has(&printed, &["nothing was written", reason]);
    }
    assert_eq!(count(&cluster, ""), 0);
}

#[test]
fn a_key_follows_its_lease() {
    let cluster = Cluster::started(1);
    let script = "set -e
        live=$(raft-client lease grant 1h); ended=$(raft-client lease grant 1h)
        raft-client put live 1 --lease $live; raft-client put ended 1 --lease $ended
        raft-client dump > dump; raft-client del live; raft-client lease revoke $ended
        raft-client load dump; raft-client get live; raft-client lease revoke $live";
    let printed = expect(&cluster, 0, script);
    assert_has(&printed, &["wrote 1 of 2 keys", "1 skipped, because the lease has ended"]);
    assert_eq!(count(&cluster, ""), 0);
}

/// The batches must also shrink to the limit for commands.
#[test]
fn a_load_beyond_the_quota_says_what_it_has_written() {
    let mut cluster = Cluster::with(1, "  quota: 2MiB\nraft: {command_max: 64KiB}\n");
    cluster.start_all();
    write_keys(&cluster, "a/", 3000, 1000);
    let ran = run(&cluster, "raft-client --timeout 5s load keys.jsonl");
    let written = count(&cluster, "");
    assert!(!ran.status.success() && (1000..3000).contains(&written), "{written}: {ran:?}");
    let position = format!("stopped before line {}, after writing 1 ", written + 1);
    assert_has(&text(&ran.stderr), &[&position, "no later line was loaded", "quota"]);
}
