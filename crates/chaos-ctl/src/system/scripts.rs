//! Turns a system file's scripts into commands. Each node's scripts are written to its directory,
//! so that a user can run them by hand.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};

use anyhow::Context as _;
use chaos_intercept::Launcher;
use raft_config::{ClusterSpec, NodeConfig};

use super::adapter::NodeCommand;
use super::layouts::node_ports;
use super::scripted::template_client;
use super::{PROGRAM, System};
use crate::NodeId;
use crate::exit::Failure;
use crate::output::quoted;
use crate::process::node_process::Process;
use crate::process::shell::SHELL;
use crate::system::{ClientKind, NodeLayout, Templates};

const START: &str = "start.sh";
const CLIENT: &str = "client.sh";

/// The scripts in a node's directory.
pub(crate) const SCRIPTS: [&str; 2] = [START, CLIENT];

impl System {
    /// Creates the node directories and writes their scripts.
    pub(crate) fn write_scripts(&self) -> Result<(), Failure> {
        for (&id, layout) in &self.layouts {
            let failed = |error: std::io::Error| {
                Failure::usage(format!("could not write to {}: {error}", layout.dir.display()))
            };
            self.create_data_dir(NodeId(id))?;
            let variables = self.launcher_variables(id);
            let write = |name, body: &str| {
                fs::write(layout.dir.join(name), script(&variables, &layout.dir, body))
            };
            write(START, &self.file.start).map_err(failed)?;
            match &self.file.client {
                ClientKind::Script(body) => write(CLIENT, body).map_err(failed)?,
                ClientKind::Templates(Templates { append, list }) => {
                    let program = exe_path()?.display().to_string();
                    let node = self.main_addresses()[&id].to_string();
                    let argv = [&program, template_client::ARGUMENT, &node, append, list];
                    let body = format!("exec {}", argv.map(quoted).join(" "));
                    write(CLIENT, &body).map_err(failed)?;
                }
                ClientKind::Builtin(_) => (),
            }
        }
        Ok(())
    }

    /// Ensures that `$DATA` exists for a node that runs under a launcher.
    pub(crate) fn create_data_dir(&self, id: NodeId) -> Result<(), Failure> {
        let Some(NodeLayout { data, .. }) = self.layouts.get(&id.0) else { return Ok(()) };
        fs::create_dir_all(data).map_err(|error| {
            Failure::usage(format!("could not create {}: {error}", data.display()))
        })
    }

    /// The variables of a node that runs under a launcher.
    fn launcher_variables(&self, id: u64) -> Vec<(String, String)> {
        // This variable comes first, so that a setting with the same name overrides it.
        let mut variables =
            vec![("SNAPSHOT_ENTRIES".to_owned(), self.snapshot_entries.to_string())];
        variables.extend(self.file.variables(id, &self.layouts));
        variables
    }

    /// Adds the variables and the working directory of a node's `start` script to another script.
    pub(crate) fn node_script(
        &self,
        program: &Path,
        config: &ClusterSpec,
        node: &NodeConfig,
        body: &str,
    ) -> Result<String, Failure> {
        let id = node.id.0;
        if let Some(layout) = self.layouts.get(&id) {
            return Ok(script(&self.launcher_variables(id), &layout.dir, body));
        }
        let dir = config.path.parent().unwrap_or(Path::new("."));
        let mut layouts = BTreeMap::new();
        for node in config.nodes.iter().chain([node]) {
            let ports = node_ports(&self.file, config, node.id)?;
            layouts.insert(
                node.id.0,
                NodeLayout { dir: dir.into(), data: node.data_dir.clone(), ports },
            );
        }
        let mut variables = self.file.variables(id, &layouts);
        let paths = [(PROGRAM, program), ("CLUSTER_FILE", &config.path)];
        variables.extend(paths.map(|(name, path)| (name.to_owned(), path.display().to_string())));
        Ok(script(&variables, dir, body))
    }

    /// The command that starts a node under a launcher, which kills all of the node's processes
    /// when this process exits.
    pub(super) fn launcher_command(
        &self,
        id: u64,
        launcher: &Launcher,
    ) -> Result<NodeCommand, Failure> {
        let script = self.layouts[&id].dir.join(START);
        let args = launcher.args(&[SHELL.into(), script.into()]);
        Ok(NodeCommand { program: exe_path()?, args, process: Process::for_launcher })
    }

    /// The command that starts a node that reads the cluster file.
    pub(super) fn server_command(
        &self,
        program: &Path,
        config: &ClusterSpec,
        node: &NodeConfig,
    ) -> Result<NodeCommand, Failure> {
        let id = node.id.0;
        // The built-in start script only executes this command, so skip the shell.
        if self.file.path.is_none() {
            let args = ["--id".into(), id.to_string().into(), "--config".into()];
            let args = [&args[..], &[config.path.clone().into()]].concat();
            return Ok(NodeCommand { program: program.to_owned(), args, process: Process::new });
        }
        let script = self.node_script(program, config, node, &self.file.start)?;
        let args = vec!["-c".into(), script.into(), START.into()];
        Ok(NodeCommand { program: SHELL.into(), args, process: Process::new })
    }

    /// A hint for a node whose `start` script exited prematurely.
    pub(crate) fn start_hint(&self, id: u64, is_success: bool) -> Option<String> {
        // A built-in system has no script for the user to fix.
        self.file.path.as_ref()?;
        let layout = self.layouts.get(&id)?;
        if is_success {
            return Some(
                "`start` must run as long as the node: run it in the foreground".to_owned(),
            );
        }
        let variables = self.file.variables(id, &self.layouts);
        let is_per_node = |name: &str| {
            let port = name.rsplit_once('_').filter(|(_, id)| id.parse::<u64>().is_ok());
            port.is_some_and(|(port, _)| self.file.ports.names.iter().any(|name| name == port))
        };
        let names = variables.iter().map(|(name, _)| name.as_str());
        let names: Vec<&str> = names.filter(|name| !is_per_node(name)).collect();
        let script = layout.dir.join(START);
        Some(format!("the variables are {}; see {}", names.join(", "), script.display()))
    }

    /// The shell command that starts a client, for each node.
    pub(super) fn client_commands(&self) -> Result<BTreeMap<u64, String>, Failure> {
        let commands = self.layouts.iter().map(|(id, layout)| {
            let launcher =
                Launcher::default().args(&[SHELL.into(), layout.dir.join(CLIENT).into()]);
            let argv = [exe_path()?.into_os_string()].into_iter().chain(launcher);
            let argv: Vec<String> = argv.map(|word| quoted(&word.to_string_lossy())).collect();
            // `exit` keeps the shell as the launcher's parent. When the shell is killed, the
            // launcher kills all of the client's processes.
            Ok((*id, format!("{}; exit", argv.join(" "))))
        });
        commands.collect()
    }
}

/// The path to this binary, which is also the launcher.
pub(crate) fn exe_path() -> Result<PathBuf, Failure> {
    let path = std::env::current_exe().context("could not determine the path to this binary")?;
    // Linux appends this suffix if a build or an upgrade has replaced the file.
    let replaced =
        path.to_str().and_then(|path| path.strip_suffix(" (deleted)")).map(PathBuf::from);
    Ok(replaced.unwrap_or(path))
}

/// A script that sets its variables and its working directory.
fn script(variables: &[(String, String)], dir: &Path, body: &str) -> String {
    let exports =
        variables.iter().map(|(name, value)| format!("export {name}={}\n", quoted(value)));
    let exports = exports.collect::<Vec<_>>().concat();
    let dir = quoted(&dir.to_string_lossy());
    format!("set -eu\n{exports}cd {dir}\n\n{}\n", body.trim_end())
}

#[cfg(test)]
mod tests {
    use std::process::Command;

    use crate::system::SystemFile;

    use super::*;

    #[test]
    fn script_gets_its_variables_unchanged() {
        let value = "a node's \"$vote\"\n`x` \\";
        let variables = [("TEXT", value), ("EMPTY", "")].map(|(a, b)| (a.to_owned(), b.to_owned()));
        let text =
            script(&variables, Path::new("/"), r#"printf '%s|%s|%s' "$TEXT" "$EMPTY" "$PWD""#);
        let output = Command::new(SHELL).args(["-c", &text]).output().unwrap();
        assert_eq!(String::from_utf8_lossy(&output.stdout), format!("{value}||/"));
    }

    #[test]
    fn built_in_server_starts_as_its_script_says() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("cluster.yaml");
        fs::write(&path, "version: 1\nnodes: [{id: 1}, {id: 2}]\n").unwrap();
        let config = ClusterSpec::load(&path).unwrap();
        let printed = [None, Some(path)].map(|path| {
            let file = SystemFile { path, ..SystemFile::default() };
            let system = System::new(file, &config, None).unwrap();
            let command = system.server_command(Path::new("/bin/echo"), &config, &config.nodes[1]);
            let NodeCommand { program, args, .. } = command.unwrap();
            Command::new(program).args(args).arg("--join").output().unwrap().stdout
        });
        assert!(printed[0].starts_with(b"--id 2 --config /"));
        assert_eq!(printed[0], printed[1]);
    }
}
