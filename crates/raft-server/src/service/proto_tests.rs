//! `proto/` describes the whole protocol: every method, metadata key and handwritten message.

use std::collections::BTreeSet;
use std::fmt::Debug;
use std::fs;
use std::path::Path;
use std::sync::LazyLock;

use prost::{Message, encoding};
use prost_types::field_descriptor_proto::{Label, Type};
use prost_types::{FieldDescriptorProto, FileDescriptorProto, FileDescriptorSet};
use raft_api::contact::MemberRecord;
use raft_api::diagnostics::{Diagnostics, LinkError, LinkState};
use raft_api::reason::{ProposeAnswer, Reason};
use raft_api::{etcd, pb};
use raft_etcd::{
    ChangeKind, ChangedMembers, ClusterMember, ClusterMembers, LeaderAnswer, LeaderQuery,
    MemberChange, MemberError,
};

use super::members::ChangeResponse;
use super::owners::ForwardedRequest;
use crate::security::access::{is_etcd, requirement_for};
use crate::transport::extensions::{PeerDelegation, PeerExtension};
use crate::transport::with_sender::WithSender;

const INTERNAL: &[u8] = include_bytes!("../../../raft-api/generated/internal_descriptor.bin");
const METADATA: &str = include_str!("../../../../proto/raft/metadata.proto");

/// The search for undeclared fields and enum values stops at this number.
const NUMBER_MAX: i32 = 1000;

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
        (path.starts_with("/raft.") || is_etcd(path)) && path.ends_with(char::is_alphanumeric)
    });
    assert!(used.contains(pb::QUERY_STREAM));
    for path in used.difference(&declared_methods()) {
        assert!(raft_etcd::unsupported(path).is_some(), "proto/ does not declare {path}");
    }
}

#[test]
fn exactly_the_methods_of_the_client_port_have_access_rules() {
    for path in declared_methods() {
        let peer_services = ["/raft.v1.PeerRpc/", "/raft.v1.Forward/"];
        let is_for_peers = peer_services.iter().any(|service| path.starts_with(service));
        assert_eq!(requirement_for(&path).is_none(), is_for_peers, "{path}");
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
    // The dashboard reads this HTTP header.
    used.remove("last-event-id");
    // `token_of` iterates over the headers, so the search misses this key.
    used.insert("authorization".to_owned());
    let entries = METADATA.lines().filter_map(|line| line.strip_prefix("// * `")?.split_once('`'));
    let documented: BTreeSet<_> = entries.map(|(key, _)| key.to_owned()).collect();
    assert_eq!(used, documented);
}

/// The fields of a message with a fully qualified name.
fn fields_of(full_name: &str) -> &'static [FieldDescriptorProto] {
    let (package, name) = full_name.trim_start_matches('.').rsplit_once('.').unwrap();
    let files = FILES.iter().filter(|file| file.package() == package);
    let mut messages = files.flat_map(|file| &file.message_type);
    &messages.find(|message| message.name() == name).expect(full_name).field
}

/// Encodes a field as declared. Also returns how the value's `Debug` output must start.
fn sample(field: &FieldDescriptorProto) -> (Vec<u8>, String) {
    let tag = field.number().unsigned_abs();
    let mut bytes = Vec::new();
    macro_rules! encode {
        ($encoding:ident, $value:expr) => {{
            encoding::$encoding::encode(tag, &$value, &mut bytes);
            format!("{:?}", $value)
        }};
    }
    let value = match field.r#type() {
        Type::Bool => encode!(bool, true),
        Type::Uint32 => encode!(uint32, u32::MAX),
        Type::Uint64 => encode!(uint64, u64::MAX),
        Type::Int64 => encode!(int64, i64::MIN),
        Type::Fixed64 => encode!(fixed64, u64::MAX),
        Type::String => encode!(string, "text".to_owned()),
        Type::Bytes => encode!(bytes, bytes::Bytes::from_static(b"\xff")),
        Type::Enum => {
            encoding::int32::encode(tag, &1, &mut bytes);
            String::new()
        }
        Type::Message => {
            encoding::bytes::encode(tag, &sample_message(fields_of(field.type_name())), &mut bytes);
            field.type_name().rsplit('.').next().unwrap().to_owned()
        }
        other => panic!("no sample for {other:?}"),
    };
    if field.label() == Label::Repeated {
        (bytes.repeat(2), format!("[{value}"))
    } else if field.proto3_optional() {
        (bytes, format!("Some({value}"))
    } else {
        (bytes, value)
    }
}

fn sample_message(fields: &[FieldDescriptorProto]) -> Vec<u8> {
    fields.iter().flat_map(|field| sample(field).0).collect()
}

/// Checks that `M` has exactly the fields of these messages, with the same names and encodings.
fn assert_message<M: Message + Default + Debug>(names: &[&str]) {
    let fields: Vec<_> =
        names.iter().flat_map(|name| fields_of(&format!("raft.v1.{name}"))).cloned().collect();
    let bytes = sample_message(&fields);
    assert_eq!(M::decode(&*bytes).unwrap().encode_to_vec(), bytes, "{names:?}");

    for field in &fields {
        let (bytes, value) = sample(field);
        let mut decoded = format!("{:?}", M::decode(&*bytes).unwrap());
        if field.r#type() == Type::Message {
            decoded = decoded.replace("Some(", "");
        }
        let expected = format!(" {}: {value}", field.name());
        assert!(decoded.contains(&expected), "expected{expected} in {decoded}");
    }

    // A decoder skips an unknown group, but rejects a group in place of one of its fields.
    for number in 1..=NUMBER_MAX {
        let mut group = Vec::new();
        encoding::group::encode(number.unsigned_abs(), &(), &mut group);
        let is_declared = fields.iter().any(|field| field.number() == number);
        assert_eq!(M::decode(&*group).is_err(), is_declared, "field {number} of {names:?}");
    }
}

#[test]
fn handwritten_messages_match_their_declarations() {
    assert_message::<ForwardedRequest>(&["ForwardedRequest"]);
    assert_message::<ProposeAnswer>(&["ProposeResponse", "ProposeResponseExtension"]);
    assert_message::<WithSender<()>>(&["PeerProcess", "PeerProcessExtension"]);
    assert_message::<PeerExtension>(&["PeerExtension"]);
    assert_message::<PeerDelegation>(&["PeerDelegation"]);
    assert_message::<MemberRecord>(&["MemberRecord"]);
    assert_message::<MemberChange>(&["MemberChange"]);
    assert_message::<ChangeResponse>(&["ChangeResponse"]);
    assert_message::<ChangedMembers>(&["ChangedMembers"]);
    assert_message::<()>(&["ListMembersRequest"]);
    assert_message::<ClusterMembers>(&["ClusterMembers"]);
    assert_message::<ClusterMember>(&["ClusterMember"]);
    assert_message::<LeaderQuery>(&["LeaderQuery"]);
    assert_message::<LeaderAnswer>(&["LeaderAnswer"]);
    assert_message::<Diagnostics>(&["Diagnostics"]);
    assert_message::<LinkError>(&["LinkError"]);
}

fn assert_enum<E: TryFrom<i32> + Debug>(name: &str) {
    let mut enums = FILES.iter().flat_map(|file| &file.enum_type);
    let values = &enums.find(|declared| declared.name() == name).expect(name).value;
    for number in 0..=NUMBER_MAX {
        let declared = values.iter().find(|value| value.number() == number);
        assert_eq!(
            E::try_from(number).ok().map(|variant| format!("{name}{variant:?}").to_uppercase()),
            declared.map(|value| value.name().replace('_', "")),
        );
    }
}

#[test]
fn handwritten_enums_match_their_declarations() {
    assert_enum::<ChangeKind>("ChangeKind");
    assert_enum::<MemberError>("MemberError");
    assert_enum::<Reason>("Reason");
    assert_enum::<LinkState>("LinkState");
}
