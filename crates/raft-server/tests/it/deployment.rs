//! The files in `deploy/` and the container image. The tests use the tools that are installed.

use std::path::Path;
use std::process::Command;

use raft_config::ClusterSpec;
use test_support::{installed, root, text};

/// systemd only warns about unknown settings.
#[test]
fn systemd_accepts_the_units() {
    for name in ["raft-server@.service", "raft-etcd.service", "raft-backup.service"] {
        assert_systemd_accepts(name);
    }
}

fn assert_systemd_accepts(name: &str) {
    let dir = tempfile::tempdir().unwrap();
    let unit = std::fs::read_to_string(root().join("deploy").join(name)).unwrap();
    // The binary need not be installed.
    let binary = format!("ExecStart={} ", env!("CARGO_BIN_EXE_raft-server"));
    let adapted =
        unit.replace("ExecStart=raft-server ", &binary).replace("ExecStart=raft-client ", &binary);
    assert_ne!(unit, adapted);
    let file = dir.path().join(name);
    std::fs::write(&file, adapted).unwrap();
    let Some(analyze) = installed("systemd-analyze") else { return };
    let output = Command::new(analyze).args(["verify", "--man=no"]).arg(&file).output().unwrap();
    let stderr = text(&output.stderr);
    let about_unit: Vec<_> =
        stderr.lines().filter(|line| line.contains(name.trim_end_matches(".service"))).collect();
    assert!(output.status.success() && about_unit.is_empty(), "{stderr}");
}

/// The chart and the manifests specify this crate's version.
#[test]
fn the_image_has_the_current_version() {
    let chart = std::fs::read_to_string(root().join("deploy/Chart.yaml")).unwrap();
    assert!(chart.contains(concat!("\nversion: ", env!("CARGO_PKG_VERSION"), "\n")), "{chart}");
    for file in ["deploy/values.yaml", "deploy/kubernetes.yaml", "deploy/chaos-mesh/verify.yaml"] {
        let manifest = std::fs::read_to_string(root().join(file)).unwrap();
        let images: Vec<_> = manifest.lines().filter(|line| line.contains("image:")).collect();
        let expected = concat!("image: raft:", env!("CARGO_PKG_VERSION"));
        assert!(!images.is_empty(), "{file}");
        assert!(images.iter().all(|image| image.trim() == expected), "{file}: {images:?}");
    }
}

/// The cluster file in the manifest is valid, and uses the pods' ports.
#[test]
fn the_cluster_file_for_kubernetes_is_valid() {
    let manifest = std::fs::read_to_string(root().join("deploy/kubernetes.yaml")).unwrap();
    let (_, rest) = manifest.split_once("  cluster.yaml: |\n").unwrap();
    let file: String = rest
        .lines()
        .map_while(|line| line.strip_prefix("    "))
        .flat_map(|line| [line, "\n"])
        .collect();
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("cluster.yaml");
    std::fs::write(&path, file).unwrap();
    let config = ClusterSpec::load(&path).unwrap();
    assert_eq!(config.listen_host.as_deref(), Some("0.0.0.0"));
    assert_eq!(config.nodes.len(), 3);
    for node in &config.nodes {
        for (name, address) in
            [("peer", &node.peer), ("client", &node.client), ("http", &node.http)]
        {
            let (host, port) = address.rsplit_once(':').unwrap();
            assert_eq!(host, format!("raft-{}.raft", node.id.0));
            assert!(
                manifest.contains(&format!("{{name: {name}, containerPort: {port}}}")),
                "{address}"
            );
        }
        assert!(node.data_dir.starts_with("/data"));
    }
}

/// The image contains the binaries, and each reference points to an existing file with the correct
/// checksum. `scripts/trials/try-packages` also runs the binaries.
#[test]
fn the_image_is_complete() {
    let dir = tempfile::tempdir().unwrap();
    let archive = dir.path().join("image.tar");
    let image = |binary: &str| {
        let mut command = Command::new(root().join("scripts/release/image"));
        command.arg(&archive).args(["raft:test", binary]).output().unwrap()
    };
    let rejected = image(env!("CARGO_BIN_EXE_raft-server"));
    assert_eq!(rejected.status.code(), Some(2));
    assert!(text(&rejected.stderr).contains("is not linked statically"), "{rejected:?}");
    assert!(!archive.exists());

    // A statically linked binary that every distribution has.
    let output = image("/sbin/ldconfig");
    assert!(output.status.success(), "{output:?}");
    let tar = |arguments: &[&str], file: &Path| {
        let output =
            Command::new("tar").current_dir(&dir).args(arguments).arg(file).output().unwrap();
        assert!(output.status.success(), "{output:?}");
        text(&output.stdout)
    };
    tar(&["-xf"], &archive);
    let read = |name: &str| -> serde_json::Value {
        serde_json::from_slice(&std::fs::read(dir.path().join(name)).unwrap()).unwrap()
    };
    let blob = |reference: &serde_json::Value| {
        let digest = reference["digest"].as_str().unwrap().strip_prefix("sha256:").unwrap();
        let name = format!("blobs/sha256/{digest}");
        let sum = Command::new("sha256sum").arg(dir.path().join(&name)).output().unwrap();
        assert!(text(&sum.stdout).starts_with(digest), "{sum:?}");
        let size = std::fs::metadata(dir.path().join(&name)).unwrap().len();
        assert_eq!(reference["size"], size);
        name
    };
    assert_eq!(read("oci-layout")["imageLayoutVersion"], "1.0.0");
    let manifest = read(&blob(&read("index.json")["manifests"][0]));
    let config = read(&blob(&manifest["config"]));
    assert_eq!(config["config"]["Entrypoint"][0], "/usr/bin/ldconfig");
    let layer = blob(&manifest["layers"][0]);
    let files = tar(&["--numeric-owner", "-tvzf"], Path::new(&layer));
    for name in ["./usr/bin/ldconfig", "./data/", "./etc/passwd"] {
        assert!(files.lines().any(|line| line.ends_with(name)), "{name}\n{files}");
    }
    // The image's user can only modify its data.
    for line in files.lines() {
        let owner = if line.ends_with(" ./data/") { " 65532/65532 " } else { " 0/0 " };
        assert!(line.contains(owner), "{line}");
    }
    let docker = serde_json::json!([
        {"Config": blob(&manifest["config"]), "RepoTags": ["raft:test"], "Layers": [layer]}
    ]);
    assert_eq!(read("manifest.json"), docker);
    if let Some(skopeo) = installed("skopeo") {
        let image = format!("oci-archive:{}", archive.display());
        let output = Command::new(skopeo).args(["inspect", &image]).output().unwrap();
        assert!(output.status.success(), "{output:?}");
    }
}
