//! `proto/` describes the whole protocol: every method and metadata key.

use std::collections::BTreeSet;
use std::fs;
use std::path::Path;
use std::sync::LazyLock;

use prost::Message as _;
use prost_types::{FileDescriptorProto, FileDescriptorSet};
use raft_api::{etcd, pb};

const INTERNAL: &[u8] = include_bytes!("../../../raft-api/generated/internal_descriptor.bin");
const METADATA: &str = include_str!("../../../../proto/raft/metadata.proto");

static FILES: LazyLock<Vec<FileDescriptorProto>> = LazyLock::new(|| {
    let sets = [
        INTERNAL,
        pb::FILE_DESCRIPTOR_SET,
        etcd::FILE_DESCRIPTOR_SET,
        tonic_health::pb::FILE_DESCRIPTOR_SET,
        tonic_reflection::pb::v1::FILE_DESCRIPTOR_SET,
        tonic_reflection::pb::v1alpha::FILE_DESCRIPTOR_SET,
    ];
    sets.into_iter().flat_map(|set| FileDescriptorSet::decode(set).unwrap().file).collect()
});

fn declared_methods() -> BTreeSet<String> {
    let mut paths = BTreeSet::new();
    for file in &*FILES {
        for service in &file.service {
            let path = |method: &str| format!("/{}.{}/{method}", file.package(), service.name());
            paths.extend(service.method.iter().map(|method| path(method.name())));
        }
    }
    paths
}

/// The Rust code under `path`, without its tests.
fn source(path: &Path) -> String {
    if path.file_stem().unwrap().to_string_lossy().ends_with("tests") {
        String::new()
    } else if path.is_dir() {
        fs::read_dir(path).unwrap().map(|entry| source(&entry.unwrap().path())).collect()
    } else if path.extension().is_some_and(|extension| extension == "rs") {
        fs::read_to_string(path).unwrap().split("mod tests {").next().unwrap().to_owned()
    } else {
        String::new()
    }
}

/// Finds string literals in all crates. `select` receives the preceding code and the literal.
fn literals(select: impl Fn(&str, &str) -> bool) -> BTreeSet<String> {
    let crates = fs::read_dir(concat!(env!("CARGO_MANIFEST_DIR"), "/..")).unwrap();
    let code: String = crates.map(|entry| source(&entry.unwrap().path().join("src"))).collect();
    let pairs = code.split('"').zip(code.split('"').skip(1));
    let selected = pairs.filter(|(before, literal)| select(before, literal));
    selected.map(|(_, literal)| literal.to_owned()).collect()
}

#[test]
fn every_method_in_the_code_is_declared() {
    let used = literals(|_, path| {
        ["/raft.", "/etcdserverpb.", "/v3lockpb.", "/v3electionpb."]
            .iter()
            .any(|package| path.starts_with(package))
            && path.ends_with(char::is_alphanumeric)
    });
    assert!(used.contains(pb::QUERY_STREAM));
    for path in used.difference(&declared_methods()) {
        assert!(raft_etcd::unsupported(path).is_some(), "proto/ does not declare {path}");
    }
}

/// Whether a literal is a `raft-*` constant, or the key in an access to metadata or headers.
fn is_metadata_key(before: &str, literal: &str) -> bool {
    const CALLS: [&str; 8] = [
        ".get(",
        ".insert(",
        ".append(",
        ".contains_key(",
        "_bin(",
        "headers,",
        "HeaderName::from_static(",
        "MetadataKey::from_static(",
    ];
    let statement = before.rsplit([';', '{']).next().unwrap().trim_end();
    let is_constant = statement.ends_with("&str =") && literal.starts_with("raft-");
    let is_access = CALLS.iter().any(|call| statement.ends_with(call))
        && ["metadata", "header"].iter().any(|map| statement.to_lowercase().contains(map));
    (is_constant || is_access) && !literal.contains([' ', '.', '/'])
}

#[test]
fn every_metadata_key_in_the_code_is_documented() {
    let mut used = literals(is_metadata_key);
    used.retain(|key| !key.starts_with("grpc-"));
    // This constant is the name of the binary.
    used.remove("raft-server");
    // The dashboard reads this HTTP header.
    used.remove("last-event-id");
    // `token_of` iterates over the headers, so the search misses this key.
    used.insert("authorization".to_owned());
    let entries = METADATA.lines().filter_map(|line| line.strip_prefix("// * `")?.split_once('`'));
    let documented: BTreeSet<_> = entries.map(|(key, _)| key.to_owned()).collect();
    assert_eq!(used, documented);
}
