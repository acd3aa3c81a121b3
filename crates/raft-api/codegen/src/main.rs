//! Checks that `generated/` is up to date with `proto/`, or regenerates it if `UPDATE_GOLDENFILES`
//! is 1. The output is checked in, so builds do not need a Protobuf compiler.

use std::fs;
use std::path::Path;

use prost::Message as _;
use prost_build::{Config, Service, ServiceGenerator};

/// Generates service code. Each server trait method has a default stub that rejects the call, so
/// existing implementations still compile when a method is added. `ManagementRpc` and `PeerRpc`
/// were released without stubs and cannot gain methods.
struct Services {
    growing: Box<dyn ServiceGenerator>,
    fixed: Box<dyn ServiceGenerator>,
}

impl ServiceGenerator for Services {
    fn generate(&mut self, service: Service, code: &mut String) {
        let generator = if ["ManagementRpc", "PeerRpc"].contains(&&*service.name) {
            &mut self.fixed
        } else {
            &mut self.growing
        };
        generator.generate(service, code);
    }

    fn finalize(&mut self, code: &mut String) {
        self.growing.finalize(code);
        self.fixed.finalize(code);
    }
}

/// Whether this message or enum shipped in a release up to 31fa00e9. Those releases allowed
/// exhaustive construction and matching, so their types must stay exhaustive.
fn is_exhaustive(name: &str) -> bool {
    let all_releases = include_str!("../../tests/it/generated/released.rs");
    let (earlier, rest) = all_releases.split_once("of release 31fa00e").unwrap();
    let last = rest.split("of release").next().unwrap();
    let import = format!("use raft_api::pb::{name} as _;");
    earlier.contains(&import) || last.contains(&import)
}

/// Compiles the files in `proto` into the directory `out`.
fn generate(proto: &Path, out: &Path) {
    let files = ["management", "cluster", "kv", "peer"].map(|name| format!("raft/v1/{name}.proto"));
    let descriptors = protox::compile(files, [proto]).unwrap();
    fs::write(out.join("raft_descriptor.bin"), descriptors.encode_to_vec()).unwrap();
    let services = Services {
        growing: tonic_prost_build::configure().generate_default_stubs(true).service_generator(),
        fixed: tonic_prost_build::configure().service_generator(),
    };
    let mut config = Config::new();
    config.out_dir(out).bytes(["."]).service_generator(Box::new(services));
    for file in &descriptors.file {
        let messages = file.message_type.iter().flat_map(|message| &message.name);
        let enums = file.enum_type.iter().flat_map(|enumeration| &enumeration.name);
        for name in messages.chain(enums).filter(|name| !is_exhaustive(name)) {
            config.type_attribute(format!(".{}.{name}", file.package()), "#[non_exhaustive]");
        }
    }
    config.compile_fds(descriptors).unwrap();

    let descriptors = protox::compile(["etcd.proto"], [proto]).unwrap();
    tonic_prost_build::configure().out_dir(out).bytes(".").compile_fds(descriptors).unwrap();
}

/// Describes the internal protocol, so that tests can compare it with its handwritten types.
fn describe_internal(proto: &Path, out: &Path) {
    let mut compiler = protox::Compiler::new([proto]).unwrap();
    compiler.open_files(["raft/metadata.proto", "raft/internal.proto"]).unwrap();
    fs::write(out.join("internal_descriptor.bin"), compiler.encode_file_descriptor_set()).unwrap();
}

/// Compiles the store messages into `store`, and the etcd services that use them into `api`.
fn generate_etcd(proto: &Path, store: &Path, api: &Path) {
    const MESSAGES: &str = "::raft_kv::messages";
    let descriptors = protox::compile(["etcd/store.proto", "etcd/auth.proto"], [proto]).unwrap();
    let mut services = tonic_prost_build::configure().out_dir(api).bytes(".");
    for file in &descriptors.file {
        for message in &file.message_type {
            let name = message.name();
            let path = format!(".{}.{name}", file.package());
            services = services.extern_path(path, format!("{MESSAGES}::{name}"));
        }
    }
    Config::new().out_dir(store).bytes(["."]).compile_fds(descriptors).unwrap();

    let files = ["rpc", "lock", "election"].map(|name| format!("etcd/{name}.proto"));
    let descriptors = protox::compile(files, [proto]).unwrap();
    fs::write(api.join("descriptor.bin"), descriptors.encode_to_vec()).unwrap();
    services.compile_fds(descriptors).unwrap();
}

/// Compares the files in the directory `fresh` with those in `checked_in`.
fn compare(fresh: &Path, checked_in: &Path) {
    for entry in fs::read_dir(fresh).unwrap().map(Result::unwrap) {
        let wanted = fs::read(entry.path()).unwrap();
        let path = checked_in.join(entry.file_name());
        if fs::read(&path).is_ok_and(|found| found == wanted) {
            continue;
        }
        assert!(
            std::env::var_os("UPDATE_GOLDENFILES").is_some_and(|value| value == "1"),
            "{} does not match proto/; regenerate it with `UPDATE_GOLDENFILES=1 cargo codegen`",
            path.display()
        );
        fs::write(path, wanted).unwrap();
    }
}

fn main() {
    let package = Path::new(env!("CARGO_MANIFEST_DIR")).join("..");
    let proto = package.join("../../proto");
    let [own, store, etcd] = [(); 3].map(|()| tempfile::tempdir().unwrap());
    generate(&proto, own.path());
    describe_internal(&proto, own.path());
    generate_etcd(&proto, store.path(), etcd.path());
    compare(own.path(), &package.join("generated"));
    compare(store.path(), &package.join("../raft-kv/generated"));
    compare(etcd.path(), &package.join("generated/etcd"));
}
