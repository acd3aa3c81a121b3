//! The files in `generated/` must be what the files in `proto/` compile to. They are checked in, so
//! that a build of the programs needs no Protobuf compiler.

use std::fs;
use std::path::Path;

use prost::Message as _;
use prost_build::{Config, Service, ServiceGenerator};

/// Generates the code of services. The methods of the traits for `Kv` and `ClusterRpc` servers have a
/// default, which refuses the call, so that servers written for an earlier version compile when these
/// services get a method.
struct Services {
    growing: Box<dyn ServiceGenerator>,
    others: Box<dyn ServiceGenerator>,
}

impl ServiceGenerator for Services {
    fn generate(&mut self, service: Service, code: &mut String) {
        let generator = if ["Kv", "ClusterRpc"].contains(&&*service.name) {
            &mut self.growing
        } else {
            &mut self.others
        };
        generator.generate(service, code);
    }

    fn finalize(&mut self, code: &mut String) {
        self.growing.finalize(code);
        self.others.finalize(code);
    }
}

/// Compiles the files in `proto` into the directory `out`.
fn generate(proto: &Path, out: &Path) {
    let files = ["management", "cluster", "kv", "peer"].map(|name| format!("raft/v1/{name}.proto"));
    let descriptors = protox::compile(files, [proto]).unwrap();
    fs::write(out.join("raft_descriptor.bin"), descriptors.encode_to_vec()).unwrap();
    let services = Services {
        growing: tonic_prost_build::configure().generate_default_stubs(true).service_generator(),
        others: tonic_prost_build::configure().service_generator(),
    };
    let mut config = Config::new();
    config.out_dir(out).bytes(["."]).service_generator(Box::new(services));
    config.compile_fds(descriptors).unwrap();

    let descriptors = protox::compile(["etcd.proto"], [proto]).unwrap();
    tonic_prost_build::configure().out_dir(out).bytes(".").compile_fds(descriptors).unwrap();
}

#[test]
fn the_generated_code_is_current() {
    let package = Path::new(env!("CARGO_MANIFEST_DIR"));
    let fresh = tempfile::tempdir().unwrap();
    generate(&package.join("../../proto"), fresh.path());
    for name in ["raft.v1.rs", "etcdserverpb.rs", "raft_descriptor.bin"] {
        let wanted = fs::read(fresh.path().join(name)).unwrap();
        let path = package.join("generated").join(name);
        if fs::read(&path).is_ok_and(|found| found == wanted) {
            continue;
        }
        assert!(
            std::env::var_os("UPDATE_GOLDENFILES").is_some_and(|value| value == "1"),
            "generated/{name} does not match proto/; \
             `UPDATE_GOLDENFILES=1 cargo test --workspace generated` writes it again"
        );
        fs::write(path, wanted).unwrap();
    }
}
