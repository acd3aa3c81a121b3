//! Checks the module layering inside the large crates.

use std::collections::BTreeSet;
use std::fs;

use super::tidy::{root, sources};

/// Each crate's layers, bottom to top, separated by `<`. A module may import only from lower
/// layers.
const LAYERS: [(&str, &str); 4] = [
    (
        "raft-admin",
        "certificates, error, flags, memory, metrics, probe, program, services < logging < process < server, start \
         < recover < cli",
    ),
    (
        "raft-server",
        "allocator, config, error, program < latency < logging < process < memory < identity < security \
         < transport < handle < node_watch, storage < event_loop < service < entries, monitor < start \
         < testing < binary < entry",
    ),
    ("raft-bench", "load < measure < target < check < run"),
    (
        "chaos-ctl",
        "exit < output < process, plan, events < record, system, control < observe, store_load \
         < supervisor < faults, verdict < dashboard < scenario < cli",
    ),
];

/// The first segment of each `crate::` path outside comments.
fn imports(text: &str) -> BTreeSet<&str> {
    let code = text.lines().filter(|line| !line.trim_start().starts_with("//"));
    let paths = code.flat_map(|line| line.split("crate::").skip(1));
    let names =
        paths.filter_map(|path| path.split(|ch: char| !ch.is_alphanumeric() && ch != '_').next());
    // chaos-ctl re-exports this raft-core type.
    names.filter(|name| *name != "NodeId").collect()
}

#[test]
fn modules_import_only_lower_layers() {
    for (name, layers) in LAYERS {
        let layer_of = |module: &str| {
            layers
                .split('<')
                .position(|layer| layer.split(',').any(|listed| listed.trim() == module))
        };
        let src = root().join("crates").join(name).join("src");
        for file in sources(&src) {
            let path = file.strip_prefix(&src).unwrap().to_str().unwrap();
            let module = path.split(['/', '.']).next().unwrap();
            if ["lib", "main"].contains(&module) {
                continue;
            }
            let own = layer_of(module).unwrap_or_else(|| panic!("{module} of {name} has no layer"));
            for import in imports(&fs::read_to_string(&file).unwrap()) {
                let is_lower = layer_of(import).is_some_and(|layer| layer < own);
                assert!(import == module || is_lower, "{name}: {path} imports `crate::{import}`");
            }
        }
    }
}
