//! Makes the paths in the file absolute and rejects suspicious ones.

use std::collections::BTreeMap;
use std::net::IpAddr;
use std::path::{Component, Path, PathBuf};

use raft_console::yaml::Step::{self, Key};
use raft_console::yaml::{ConfigError, Source};

use super::base::former_base_directory;
use super::validate::Origin;
use super::{ClusterSpec, NodeConfig};

/// Derives each node's data directory from the cluster name and the template.
pub(super) fn set_data_dirs(
    source: &Source,
    nodes: &mut [NodeConfig],
    base: &Path,
    name: &str,
    template: &str,
) -> Result<(), ConfigError> {
    let location = [Key("storage"), Key("dir")];
    if !template.contains("{id}") {
        let mut hosts = BTreeMap::new();
        // Skip nodes with `client: announced`. They run from their own cluster file, so this
        // template does not apply to them.
        for node in nodes.iter().filter(|node| !node.client.is_empty()) {
            let Some(other) = hosts.insert(normalized_host(&node.peer), node.id) else { continue };
            let message = format!(
                "nodes {} and {} are on the same host and would share a directory",
                other.0, node.id.0
            );
            return Err(source
                .error(&location, message)
                .with_hint("include {id} in the path, as in .raft/{name}/n{id}"));
        }
    }
    for node in nodes {
        let template = template.replace("{id}", &node.id.0.to_string());
        node.data_dir = resolve_dir(source, &location, base, &template, name)?;
    }
    Ok(())
}

/// Returns the host of an address, with local addresses normalized to `localhost`.
fn normalized_host(address: &str) -> String {
    let host = address.rsplit_once(':').map_or(address, |(host, _)| host).to_ascii_lowercase();
    let ip = host.trim_matches(['[', ']']).parse::<IpAddr>();
    let is_local = ip.map_or(host == "localhost", |ip| ip.is_loopback() || ip.is_unspecified());
    if is_local { "localhost".to_owned() } else { host }
}

/// Expands a template to an absolute path. Relative paths are resolved against the file's
/// directory.
pub(super) fn resolve_dir(
    source: &Source,
    location: &[Step],
    base: &Path,
    template: &str,
    name: &str,
) -> Result<PathBuf, ConfigError> {
    let path = template.replace("{name}", name);
    check_path(source, location, &path)?;
    if path.contains("${") {
        reject_shell_expansion(source, location, template)?;
    }
    if path.contains(['{', '}']) {
        let error = source.error(location, format!("unknown placeholder in `{template}`"));
        return Err(error.with_hint("the placeholders are {name} and, for data directories, {id}"));
    }
    Ok(normalize(&base.join(path)))
}

pub(super) fn check_path(
    source: &Source,
    location: &[Step],
    path: &str,
) -> Result<(), ConfigError> {
    if path.trim().is_empty() {
        return Err(source.error(location, "the path is empty"));
    }
    if path.contains(char::is_control) {
        let error =
            source.error(location, "the path contains a line break or another control character");
        let hint =
            "in double quotes, `\\` starts an escape sequence: put the path in single quotes";
        return Err(error.with_hint(hint));
    }
    Ok(())
}

/// Fails if `storage.dir` relies on shell expansion, unless such directories already exist.
pub(super) fn check_data_dirs(config: &ClusterSpec) -> Result<(), ConfigError> {
    if config.nodes.iter().any(|node| node.data_dir.exists()) {
        return Ok(());
    }
    let location = [Key("storage"), Key("dir")];
    reject_shell_expansion(config.source(), &location, &config.origin.data_dir)
}

/// Fails if the node would start empty even though an older version stored its data in the working
/// directory.
pub(super) fn check_former_data_dir(
    config: &ClusterSpec,
    node: &NodeConfig,
) -> Result<(), ConfigError> {
    let Origin { source, base, cluster, data_dir, .. } = &*config.origin;
    let Some(former_base) = former_base_directory(base) else { return Ok(()) };
    let location = [Key("storage"), Key("dir")];
    let template = data_dir.replace("{id}", &node.id.0.to_string());
    let former = resolve_dir(source, &location, &former_base, &template, &cluster.name)?;
    let has_data = |dir: &Path| dir.join("IDENTITY").exists();
    if has_data(&node.data_dir) || !has_data(&former) {
        return Ok(());
    }
    let id = node.id.0;
    let former = former.display();
    let current = node.data_dir.display();
    let message = format!(
        "node {id} has no data in {current}, but an older version may have stored it in {former}"
    );
    Err(source.error(&location, message).with_hint(format!(
        "move {former} to {current}. If that data belongs to another node, start from a different \
         working directory"
    )))
}

/// Fails if `runner.logs.dir` relies on shell expansion, unless the directory already exists.
pub(super) fn check_logs_dir(config: &ClusterSpec) -> Result<(), ConfigError> {
    if config.runner.logs_dir.exists() {
        return Ok(());
    }
    let location = [Key("runner"), Key("logs"), Key("dir")];
    reject_shell_expansion(config.source(), &location, &config.origin.logs_dir)
}

/// Fails if the path relies on shell expansion. That is unsupported, because the file must resolve
/// to the same directories for every user.
fn reject_shell_expansion(
    source: &Source,
    location: &[Step],
    path: &str,
) -> Result<(), ConfigError> {
    let Some(expansion) = find_shell_expansion(path) else { return Ok(()) };
    let error = source.error(location, format!("`{expansion}` is not expanded in this file"));
    let home = std::env::var("HOME").ok().filter(|home| home.starts_with('/'));
    let hint = match home {
        Some(home) if ["~", "$HOME", "${HOME}"].contains(&expansion) => {
            format!("use the full path, such as {}", path.replacen(expansion, &home, 1))
        }
        _ => "use the full path".to_owned(),
    };
    Err(error.with_hint(hint))
}

/// Returns the first part of a path that a shell would expand: `~`, `~user`, `$NAME` or `${NAME}`.
pub(super) fn find_shell_expansion(path: &str) -> Option<&str> {
    if path.starts_with('~') {
        return path.split('/').next();
    }
    let is_name = |symbol: char| symbol.is_ascii_alphanumeric() || symbol == '_';
    path.match_indices('$').find_map(|(start, _)| {
        let expansion = &path[start..];
        let name = expansion[1..].strip_prefix('{').unwrap_or(&expansion[1..]);
        let name_len = name.find(|symbol| !is_name(symbol)).unwrap_or(name.len());
        if name_len == 0 {
            return None;
        }
        let punctuation = if expansion.starts_with("${") { "${}" } else { "$" };
        Some(expansion.get(..punctuation.len() + name_len).unwrap_or(expansion))
    })
}

/// Returns the absolute path of the file. Symlinks in its directory are resolved, so that a later
/// `..` is unambiguous.
pub(super) fn absolute(path: &Path) -> std::io::Result<PathBuf> {
    let path = std::path::absolute(path)?;
    match (path.parent(), path.file_name()) {
        // A configuration that is not read from its file may precede its directory.
        (Some(dir), Some(name)) if !dir.exists() => Ok(absolute(dir)?.join(name)),
        (Some(dir), Some(name)) => Ok(dir.canonicalize()?.join(name)),
        _ => Ok(path),
    }
}

/// Removes `.` and `..` from an absolute path.
pub(super) fn normalize(path: &Path) -> PathBuf {
    let mut out = PathBuf::new();
    for component in path.components() {
        match component {
            Component::CurDir => (),
            Component::ParentDir => {
                out.pop();
            }
            Component::Prefix(_) | Component::RootDir | Component::Normal(_) => out.push(component),
        }
    }
    out
}
