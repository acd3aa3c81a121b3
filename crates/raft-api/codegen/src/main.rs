//! Checks that `generated/` is up to date with `proto/`, or regenerates it if `UPDATE_GOLDENFILES`
//! is 1. The output is checked in, so builds do not need a Protobuf compiler.

use std::fs;
use std::path::Path;

use prost::Message as _;
use prost_build::{Config, Service, ServiceGenerator};

const INTERNAL: &str = "raft/internal.proto";

/// Generates clients and servers with tonic, except for the services that raft-rpc serves alone.
struct Services(Box<dyn ServiceGenerator>);

impl ServiceGenerator for Services {
    fn generate(&mut self, service: Service, code: &mut String) {
        if !["PeerRpc", "Forward", "Reads"].contains(&&*service.name) {
            self.0.generate(service, code);
        }
    }

    fn finalize(&mut self, code: &mut String) {
        self.0.finalize(code);
    }
}

/// Compiles the files in `proto/raft` into the directory `out`.
fn generate(proto: &Path, out: &Path) {
    let public =
        ["management", "cluster", "kv", "peer"].map(|name| format!("raft/v1/{name}.proto"));
    let for_reflection = protox::compile(&public, [proto]).unwrap();
    fs::write(out.join("raft_descriptor.bin"), for_reflection.encode_to_vec()).unwrap();

    // Tests read the internal methods from this descriptor.
    let mut compiler = protox::Compiler::new([proto]).unwrap();
    compiler.open_file(INTERNAL).unwrap();
    fs::write(out.join("internal_descriptor.bin"), compiler.encode_file_descriptor_set()).unwrap();

    let files = public.iter().map(String::as_str).chain([INTERNAL]);
    let mut descriptors = protox::compile(files, [proto]).unwrap();
    descriptors.file.retain(|file| file.package() == "raft.v1");
    // With default methods, a fake server implements only the methods that its test calls.
    let tonic = tonic_prost_build::configure().generate_default_stubs(true);
    Config::new()
        .out_dir(out)
        .bytes(["."])
        .extern_path(".etcdserverpb", "crate::etcd")
        .service_generator(Box::new(Services(tonic.service_generator())))
        .compile_fds(descriptors)
        .unwrap();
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
    generate_etcd(&proto, store.path(), etcd.path());
    compare(own.path(), &package.join("generated"));
    compare(store.path(), &package.join("../raft-kv/generated"));
    compare(etcd.path(), &package.join("generated/etcd"));
}
