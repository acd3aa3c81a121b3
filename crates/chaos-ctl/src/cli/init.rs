//! `chaos-ctl init` prints a cluster file or writes the files for a system, and `chaos-ctl schema`
//! prints JSON schemas.

use std::fs::{self, File};
use std::io::{self, Write as _};

use clap::Args;

use super::cluster_args::cluster_name;
use crate::exit::{Failure, ProgramExit};
use crate::output::{Output, invoked_name, quoted};

/// Print a cluster file, or scaffold a test for your system
///
/// The cluster file lists all defaults. Save it with `chaos-ctl init > cluster.yaml`.
#[derive(Debug, Args)]
pub(super) struct InitArgs {
    /// The number of nodes
    #[arg(short, long, value_name = "N", default_value_t = 3,
          value_parser = clap::value_parser!(u16).range(1..=9))]
    nodes: u16,
    /// The base port. Node 1 listens on PORT+1 for peers, PORT+101 for clients and PORT+201 for
    /// health checks
    #[arg(long, value_name = "PORT", default_value_t = raft_config::settings::BASE_PORT,
          value_parser = clap::value_parser!(u16).range(1..=65_000))]
    base_port: u16,
    /// The cluster's name
    #[arg(long, default_value = "demo", value_parser = cluster_name)]
    name: String,
    /// Generate NAME.yaml, a client script and a placeholder server
    #[arg(long, value_name = "NAME", num_args = 0..=1, default_missing_value = "mine",
          value_parser = system_name, conflicts_with_all = ["nodes", "base_port", "name"])]
    system: Option<String>,
    /// With --system: generate the files for a gRPC server that has `GetLeader` and `Propose`
    #[arg(long, requires = "system")]
    grpc: bool,
}

/// Parses a system name. A `.yaml` suffix is accepted, because `--system` takes a file name in
/// other commands.
fn system_name(text: &str) -> Result<String, String> {
    let name = text.strip_suffix(".yaml").unwrap_or(text);
    crate::system::check_name(name).map(|()| name.to_owned())
}

/// Print the JSON Schema for a config file type, for editors
///
/// Save it with `chaos-ctl schema > cluster.schema.json`.
#[derive(Debug, Args)]
pub(super) struct SchemaArgs {
    /// The file type
    #[arg(value_enum, default_value = "cluster")]
    of: FileKind,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, clap::ValueEnum)]
enum FileKind {
    Cluster,
    Scenario,
    System,
}

const CLUSTER_SCHEMA: &str = include_str!("../../../../docs/cluster.schema.json");
const SCENARIO_SCHEMA: &str = include_str!("../../../../docs/scenario.schema.json");
const SYSTEM_SCHEMA: &str = include_str!("../../../../docs/system.schema.json");

const CLUSTER_TEMPLATE: &str = include_str!("../../templates/cluster.yaml");

/// The files for a new system, as name suffix and contents.
const SYSTEM_TEMPLATES: [(&str, &str); 3] = [
    (".yaml", include_str!("../../templates/system.yaml")),
    ("_client.py", include_str!("../../templates/system_client.py")),
    ("_server.py", include_str!("../../templates/system_server.py")),
];

/// The same for a gRPC server.
const GRPC_TEMPLATES: [(&str, &str); 2] = [
    (".yaml", include_str!("../../templates/grpc.yaml")),
    ("_client.py", include_str!("../../templates/grpc_client.py")),
];

impl InitArgs {
    pub(super) fn run(&self) -> Result<ProgramExit, Failure> {
        let text = match &self.system {
            Some(name) if self.grpc => grpc_text(name, &write_system(name, &GRPC_TEMPLATES)?),
            Some(name) => sample_text(name, &write_system(name, &SYSTEM_TEMPLATES)?),
            None => self.cluster_file(),
        };
        Output::stdout().line(text.trim_end());
        Ok(ProgramExit::Done)
    }

    fn cluster_file(&self) -> String {
        let Self { nodes, base_port, name, .. } = self;
        let listed: Vec<String> = (1..=*nodes).map(|id| format!("  - id: {id}")).collect();
        let values = [
            ("{nodes}", nodes.to_string()),
            ("{listed}", listed.join("\n")),
            ("{next}", (nodes + 1).to_string()),
            ("{base_port}", base_port.to_string()),
            ("{peer}", (base_port + 1).to_string()),
            ("{client}", (base_port + 101).to_string()),
            ("{http}", (base_port + 201).to_string()),
            ("{cluster}", name.clone()),
        ];
        let template = CLUSTER_TEMPLATE.to_owned();
        values.iter().fold(template, |text, (mark, value)| text.replace(mark, value))
    }
}

/// Writes the files for a new system to the working directory, all or nothing. Returns their
/// names.
fn write_system(name: &str, templates: &[(&str, &str)]) -> Result<String, Failure> {
    let mut created = Vec::new();
    for (end, template) in templates {
        let path = format!("{name}{end}");
        let written = File::create_new(&path).and_then(|mut file| {
            created.push(path.clone());
            file.write_all(template.replace("{name}", name).as_bytes())
        });
        if let Err(error) = written {
            for path in created {
                // The original error is more useful than a cleanup error.
                drop(fs::remove_file(path));
            }
            return Err(unwritable(&path, &error));
        }
    }
    Ok(created.join(", "))
}

fn grpc_text(name: &str, files: &str) -> String {
    let program = quoted(&invoked_name());
    format!(
        "wrote {files}

The client needs python3, and `pip install grpcio-tools`. Set `start`, PROTO and the method names in {name}.yaml, and run:
  {program} check-system {name}.yaml
  {program} up --system {name}.yaml"
    )
}

fn sample_text(name: &str, files: &str) -> String {
    let program = quoted(&invoked_name());
    format!(
        "wrote {files}

The files work as they are, with python3. Try them, and then put your own server into {name}.yaml:
  {program} check-system {name}.yaml
  {program} run power-loss --system {name}.yaml"
    )
}

fn unwritable(path: &str, error: &io::Error) -> Failure {
    if error.kind() == io::ErrorKind::AlreadyExists {
        return Failure::usage(format!("{path} already exists, so no file was written"))
            .hint("choose another name with `chaos-ctl init --system NAME`");
    }
    Failure::usage(format!("could not write {path}: {error}"))
}

impl SchemaArgs {
    pub(super) fn run(&self) -> ProgramExit {
        let text = match self.of {
            FileKind::Cluster => CLUSTER_SCHEMA,
            FileKind::Scenario => SCENARIO_SCHEMA,
            FileKind::System => SYSTEM_SCHEMA,
        };
        Output::stdout().line(text.trim_end());
        ProgramExit::Done
    }
}
