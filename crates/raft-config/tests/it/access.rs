//! A typo in the `tls` or `access` section never widens access.

use std::assert_matches;

use raft_config::{AccessRules, ClientRights, ClusterSpec};

use crate::cluster::{load, load_err};

/// The first two lines of a file.
const WITH_TLS: &str = "nodes: [{id: 1}]\ntls: {dir: certs}\n";

/// A file whose line 7 is the second item in one of `web`'s lists.
fn with_item(list: &str, item: &str) -> String {
    format!("{WITH_TLS}access:\n  web:\n    {list}:\n      - web/\n      - {item}\n")
}

fn access(text: &str) -> Option<AccessRules> {
    let (_dir, config) = load(text);
    config.unwrap().access
}

#[test]
fn an_item_without_a_value_is_an_error() {
    for list in ["read", "write"] {
        for item in ["", "# shared/", "#channels/", "~", "null", "|", ">-", "!!str", "&name"] {
            let (line, _, what, _) = load_err(&with_item(list, item));
            let expected = format!("an item in `{list}` of web has no value");
            assert_eq!((line, what), (7, expected), "{item}");
        }
    }
    let (line, _, what, _) = load_err(&format!("{WITH_TLS}access: {{web: {{read: [a, ~]}}}}"));
    assert_eq!((line, what.as_str()), (3, "an item in `read` of web has no value"));
    assert_eq!(load_err(&format!("{WITH_TLS}access:\n  web:\n  admin: all\n")).0, 4);
}

#[test]
fn only_a_quoted_empty_prefix_means_all_keys() {
    let permissions = |read: &[&str], write: &[&str]| {
        let [read, write] =
            [read, write].map(|list| list.iter().map(|&prefix| prefix.to_owned()).collect());
        Some(AccessRules::from([("web".to_owned(), ClientRights::Limited { read, write })]))
    };
    for (item, prefix) in [("\"\"", ""), ("''", ""), ("'#a'", "#a"), ("007", "007"), ("1.0", "1.0")]
    {
        assert_eq!(access(&with_item("read", item)), permissions(&["web/", prefix], &[]), "{item}");
    }
    let shared = format!("{WITH_TLS}access: {{Web: {{read: &keys [é, ''], write: *keys}}}}");
    assert_eq!(access(&shared), permissions(&["é", ""], &["é", ""]));
    assert_eq!(access(&format!("{WITH_TLS}access:\n  web:\n    read:\n")), permissions(&[], &[]));
}

#[test]
fn a_duplicate_is_an_error() {
    let (line, _, what, _) = load_err(&with_item("write", "'web/'"));
    assert_eq!((line, what.as_str()), (7, "duplicate prefix \"web/\" in `write` of web"));
    for (first, second, line) in [("web", "web", 5), ("Web", "web", 5), ("web", "WEB", 4)] {
        let found = load_err(&format!("{WITH_TLS}access:\n  {first}: all\n  {second}: {{}}\n"));
        assert!(found.0 == line && found.2.contains("duplicate "), "{found:?}");
    }
}

#[test]
fn an_empty_section_is_an_error() {
    for value in ["", " ~", " null", "\n#  commented: out"] {
        let (line, _, what, _) = load_err(&format!("nodes: [{{id: 1}}]\ntls:{value}\n"));
        assert_eq!((line, what.as_str()), (2, "`tls` has no value"), "{value}");
        let (line, _, what, _) = load_err(&format!("{WITH_TLS}access:{value}\n"));
        assert_eq!((line, what.as_str()), (3, "`access` has no value"), "{value}");
    }
    for value in ["''", "{}", "[]", "on", "{dir: }"] {
        assert_eq!(load_err(&format!("nodes: [{{id: 1}}]\ntls: {value}\n")).0, 2, "{value}");
    }
    assert_eq!(access(WITH_TLS), None);
    assert_eq!(access(&format!("{WITH_TLS}access: {{}}")), Some(AccessRules::new()));
}

#[test]
fn permissions_need_tls_and_a_known_word() {
    for tls in ["", "tls: off\n"] {
        let (_, _, what, _) =
            load_err(&format!("nodes: [{{id: 1}}]\n{tls}access: {{admin: all}}\n"));
        assert_eq!(what, "permissions require TLS to identify clients");
    }
    let (_, _, what, _) = load_err(&format!("{WITH_TLS}access: {{admin: some}}\n"));
    assert!(what.contains("`all`"), "{what}");
}

#[test]
fn permissions_that_do_not_work_as_they_look_get_a_warning() {
    let warnings = |text: &str| {
        let (_dir, config) = load(text);
        config.unwrap().warnings()
    };
    assert_eq!(warnings(&with_item("read", "a*b")), [""; 0]);
    let starred = warnings(&with_item("read", "shared/*"));
    assert_matches!(&starred[..], [one] if one.contains("\"shared/*\" of web"), "{starred:?}");
    let optional = warnings("nodes: [{id: 1}]\ntls: {dir: certs, optional: true}\naccess: {}");
    assert_matches!(&optional[..], [one] if one.contains("optional"), "{optional:?}");
}

#[test]
fn permissions_that_an_application_has_set_follow_no_file() {
    let (dir, config) = load(&with_item("read", "shared/"));
    let mut config = config.unwrap();
    assert_eq!(config.file_with_rights(), Some(&*config.path));
    config.access = Some(AccessRules::new());
    assert_eq!(config.file_with_rights(), None);
    let built = ClusterSpec::new("test", &[(raft_api::NodeId(1), "a:1")], dir.path()).unwrap();
    assert_eq!(built.file_with_rights(), None);
}

const FILES: &str = "cert: a.crt, key: a.key";

#[test]
fn setting_of_a_port_takes_effect_or_is_an_error() {
    for (tls, error) in [
        ("{clients: }", "`clients` has no value"),
        ("{clients: {FILES}, peers: ~}", "`peers` has no value"),
        ("{clients: off, peers: off}", "neither `clients` nor `peers` uses TLS"),
        ("{peers: off}", "neither `clients` nor `peers` uses TLS"),
        ("{clients: {FILES}, peers: on}", "`off`, or a mapping"),
        ("{dir: certs, peers: off}", "`dir` cannot be combined"),
        ("{dir: certs, peers: }", "`dir` cannot be combined"),
        ("{optional: true, clients: {FILES}}", "`optional` cannot be combined"),
        ("{peers: {FILES}}", "`ca` is missing"),
        ("{clients: {FILES, ca: }}", "`ca` has no value"),
        ("{clients: {FILES, ca: ''}}", "`ca` is an empty path"),
        ("{clients: {FILES, ca: c, allowed_names: []}}", "`allowed_names` has no value"),
        ("{clients: {FILES, ca: c, allowed_names: ['']}}", "`allowed_names` has no value"),
        ("{clients: {FILES, crl: r}}", "`crl` needs `ca`"),
        ("{clients: {FILES, allowed_hosts: [a]}}", "`allowed_hosts` needs `ca`"),
        ("{clients: {FILES, check_host: true}}", "`check_host` is only for peers"),
        ("{peers: {FILES, ca: c, plain: ['a:1']}}", "`plain` is only for clients"),
        ("{peers: {FILES, ca: c, client_cert: b}}", "must be set together"),
        ("{clients: {FILES, min_version: TLS1.1}}", "TLS1.1"),
        ("{clients: {FILES, min_version: TLS1.3, max_version: TLS1.2}}", "is above"),
    ] {
        let (line, _, what, _) =
            load_err(&format!("nodes: [{{id: 1}}]\ntls: {}\n", tls.replace("FILES", FILES)));
        assert!(line == 2 && what.contains(error), "{tls}: {line}: {what}");
    }
}

#[test]
fn permissions_need_certificates_at_every_address_of_both_ports() {
    let file = |tls: &str| {
        let tls = tls.replace("FILES", FILES);
        format!("nodes: [{{id: 1}}]\ntls: {tls}\naccess: {{'system:Web': all}}\n")
    };
    for tls in [
        "{clients: {FILES, ca: c}}",
        "{clients: {FILES}, peers: {FILES, ca: c}}",
        "{clients: {FILES, ca: c, plain: ['a:1']}, peers: {FILES, ca: c}}",
    ] {
        assert!(load_err(&file(tls)).2.starts_with("permissions require TLS"), "{tls}");
    }
    let rules = access(&file("{clients: {FILES, ca: c}, peers: {FILES, ca: c}}"));
    assert_eq!(rules, Some([("system:Web".to_owned(), ClientRights::All)].into()));
}
