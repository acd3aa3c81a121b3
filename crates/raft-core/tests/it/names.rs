//! Names of types: within a crate, a name means one thing, and replaced names do not return.

use std::collections::BTreeMap;
use std::path::Path;

use super::tidy::{root, sources};

/// The crates in which every type has its own name.
const UNIQUE: [&str; 21] = [
    "chaos-client",
    "chaos-ctl",
    "chaos-intercept",
    "chaos-net",
    "chaos-report",
    "chaos-run",
    "chaos-system",
    "lin-check",
    "raft-api",
    "raft-bench",
    "raft-channel",
    "raft-client",
    "raft-console",
    "raft-core",
    "raft-etcd",
    "raft-kv",
    "raft-replica",
    "raft-rpc",
    "raft-sdk",
    "raft-server",
    "raft-sim",
];

/// Names that were replaced, with the new name. A deprecated alias may keep an old name.
const REPLACED: [(&str, &[(&str, &str)]); 9] = [
    ("chaos-net", &[("Door", "PortState"), ("Hall", "SharedPort"), ("Usher", "ConnectionRouter")]),
    ("chaos-report", &[("Reign", "LeaderTerm"), ("Stretch", "StateInterval")]),
    ("lin-check", &[("Demand", "Precondition")]),
    ("raft-channel", &[("Pieces", "StreamDecoder")]),
    (
        "raft-core",
        &[
            ("Familiar", "VerifiedSenders"),
            ("Members", "MembershipHistory"),
            ("Packer", "BytesArena"),
            ("Seat", "Member"),
            ("SeatId", "MemberId"),
            ("Stretch", "Batch"),
            ("Succession", "TransferReadiness"),
        ],
    ),
    (
        "raft-replica",
        &[
            ("Extent", "SegmentInfo"),
            ("Outline", "LogMetadata"),
            ("Refounded", "ForcedNewCluster"),
            ("Survey", "Inspection"),
            ("Trouble", "FaultInjector"),
        ],
    ),
    ("raft-rpc", &[("Desk", "Handler"), ("Meter", "ReadLimit")]),
    (
        "raft-server",
        &[
            ("Asker", "ReplyChannel"),
            ("Ends", "DriverChannels"),
            ("Front", "ServiceContext"),
            ("Roster", "AddressBook"),
            ("Seldom", "LogThrottle"),
            ("Told", "ReplyMessage"),
            ("Wish", "Operation"),
        ],
    ),
    ("raft-sim", &[("Found", "VisitedStates"), ("Worthy", "VoteUpToDate")]),
];

/// The file of each definition, by the name of the type.
type Definitions = BTreeMap<String, Vec<String>>;

/// Finds the structs, enums, unions, traits and type aliases that a file defines. Leaves out items
/// in functions, test modules and macros, and deprecated aliases, which keep old names working.
fn types(text: &str) -> Vec<&str> {
    let (mut found, mut attributes) = (Vec::new(), String::new());
    for line in text.lines() {
        // rustfmt indents everything except the items of the file itself.
        if line.starts_with('#') {
            attributes.push_str(line);
            continue;
        }
        let is_test = attributes.contains("#[cfg(test)]");
        if is_test && line.starts_with("mod ") && line.ends_with('{') {
            break;
        }
        let is_counted = !is_test && !attributes.contains("#[deprecated");
        found.extend(defined(line).filter(|_| is_counted));
        if !line.starts_with([' ', ')', '/']) {
            attributes.clear();
        }
    }
    found
}

/// The name of the type that this line defines.
fn defined(line: &str) -> Option<&str> {
    let item = match line.strip_prefix("pub") {
        Some(rest) if rest.starts_with('(') => rest.split_once(") ")?.1,
        Some(rest) => rest.strip_prefix(' ')?,
        None => line,
    };
    let item = item.strip_prefix("unsafe ").unwrap_or(item);
    let (keyword, rest) = item.split_once(' ')?;
    let is_type = ["struct", "enum", "union", "trait", "type"].contains(&keyword);
    let end = rest.find(|it: char| !it.is_alphanumeric() && it != '_').unwrap_or(rest.len());
    is_type.then(|| &rest[..end])
}

/// The types of a crate. Leaves out files with tests.
fn definitions(name: &str) -> Definitions {
    let src = root().join("crates").join(name).join("src");
    let mut all = Definitions::new();
    for path in sources(&src).iter().filter(|path| !path.ends_with("tests.rs")) {
        let text = std::fs::read_to_string(path).expect("readable");
        let file = path.strip_prefix(&src).unwrap_or(Path::new("")).display().to_string();
        for name in types(&text) {
            all.entry(name.to_owned()).or_default().push(file.clone());
        }
    }
    assert!(!all.is_empty(), "{name} has no types");
    all
}

#[test]
fn each_type_of_a_crate_has_its_own_name() {
    for name in UNIQUE {
        for (defined, files) in definitions(name) {
            assert!(files.len() == 1, "{name} defines `{defined}` more than once: {files:?}");
        }
    }
}

#[test]
fn replaced_names_do_not_return() {
    for (name, replaced) in REPLACED {
        let all = definitions(name);
        for &(old, new) in replaced {
            assert!(!all.contains_key(old), "{name} defines `{old}` again: use `{new}`");
            assert!(all.contains_key(new), "{name} has no `{new}`: update REPLACED");
        }
    }
}

#[test]
fn only_types_of_the_product_count() {
    let text = "\
/// A type.
#[derive(
    Debug,
)]
pub(crate) struct One<T>(T);
pub type Two = One<u8>;
unsafe trait Three {
    type Hidden;
}
#[deprecated(note = \"use `One`\")]
/// The old name.
pub type Old = One<u8>;
fn function() {
    enum Hidden {}
}
#[cfg(test)]
struct Hidden;
enum Four {}
#[cfg(test)]
mod tests {
    const CODE: &str = \"
struct Hidden;
\";
}
";
    assert_eq!(types(text), ["One", "Two", "Three", "Four"]);
}
