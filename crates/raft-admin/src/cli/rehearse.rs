//! `raft-server rehearse`: reports what would fail after a migration from etcd.

mod certificates;
mod data;
mod service;

use std::ffi::OsString;
use std::fmt::Write as _;
use std::fs;
use std::path::PathBuf;
use std::process::ExitCode;

use crate::flags::Rehearsal;
use raft_console::numbers::counted;

use self::data::EtcdData;
use super::{Failure, emit};
use crate::server::Server;
use crate::start::preflight::check_auth;

const AFTER_HELP: &str = "\
Examples:
  Check the settings of raft-etcd.service, as root:
    raft-server rehearse /var/lib/etcd/default --client-cert app.crt

  Check these flags and the ETCD_ variables, as the member's future user:
    raft-server rehearse a.etcd -- --name a --data-dir a.data";

/// Report what would fail after a migration from etcd
///
/// Checks a member's settings, certificates and new data directory, and whether etcd's data can be
/// imported and fits in memory. Run it on every member. It changes nothing, and etcd can keep
/// serving.
///
/// Exit codes: 0 the member is ready, 1 there are problems, 2 the input is missing or unreadable.
#[derive(Debug, clap::Args)]
#[command(after_long_help = AFTER_HELP)]
pub(super) struct Rehearse {
    /// etcd's data directory, or a file from `etcdctl snapshot save`
    #[arg(value_name = "ETCD_DATA")]
    source: PathBuf,

    /// An application's client certificate in PEM format, with any intermediates. Its key is not
    /// needed. Can be repeated
    #[arg(long, value_name = "FILE", num_args = 1..)]
    client_cert: Vec<PathBuf>,

    /// The member's etcd flags [default: the settings of raft-etcd.service, in /etc/raft/etcd]
    #[arg(last = true)]
    flags: Vec<OsString>,
}

/// The results of all checks.
#[derive(Default)]
struct Report {
    problems: Vec<Failure>,
    warnings: Vec<String>,
    /// What was checked, by subject.
    checked: Vec<(&'static str, String)>,
}

impl Rehearse {
    pub(super) fn run(self, server: &dyn Server) -> Result<ExitCode, Failure> {
        let is_service = self.flags.is_empty();
        let (arguments, environment) = if is_service {
            service::settings()?
        } else {
            (self.flags, std::env::vars_os().collect())
        };
        let read = |path: PathBuf| match fs::read(&path) {
            Ok(content) => Ok((path, content)),
            Err(error) => Err(Failure::usage(format!("cannot read {}: {error}", path.display()))),
        };
        let clients = self.client_cert.into_iter().map(read).collect::<Result<Vec<_>, _>>()?;
        let data = EtcdData::read(&self.source)?;

        let mut report = Report::default();
        if is_service {
            // The service's user can read less than root.
            service::assume_identity()?;
            let source = format!("{}, as user {}", service::SETTINGS_FILE, service::USER);
            report.checked.push(("settings", source));
        }
        let mut member = "The member".to_owned();
        let mut config = None;
        match Rehearsal::new(&arguments, &environment, &data.members) {
            Ok(rehearsal) => {
                let flags = &rehearsal.flags;
                member = format!("Member `{}`", flags.name().escape_debug());
                report.problems.extend(rehearsal.problems);
                report.warnings.extend_from_slice(flags.warnings());
                if let Some((config, id)) = &rehearsal.config {
                    report
                        .problems
                        .extend(check_auth(config, server.has_kv_store()).err().map(Into::into));
                    certificates::check(server, config, *id, flags, &clients, &mut report);
                }
                config = rehearsal.config;
            }
            Err(problem) => report.problems.push(problem),
        }
        // systemd creates the service's directory.
        data.check(config.as_ref(), !is_service, &mut report);
        // Both ports may use the same file.
        report.problems.dedup_by(|one, other| one.error == other.error);
        emit(&report.render(&member))?;
        Ok(if report.problems.is_empty() { ExitCode::SUCCESS } else { ExitCode::FAILURE })
    }
}

impl Report {
    fn render(&self, member: &str) -> String {
        let mut out = match self.problems.len() {
            0 => format!("{member} is ready to migrate.\n"),
            count => format!("{member} is not ready to migrate: {}.\n", counted(count, "problem")),
        };
        let mut write = |text: String| write!(out, "\n{text}").expect("a String does not fail");
        for Failure { error, hint, .. } in &self.problems {
            let fix = hint.as_deref().unwrap_or("correct the setting: see docs/reference/etcd.md");
            write(format!("problem: {error}\n    fix: {fix}\n"));
        }
        for warning in &self.warnings {
            write(format!("warning: {warning}\n"));
        }
        if !self.checked.is_empty() {
            let lines = self.checked.iter().map(|(subject, text)| format!("{subject:<14}{text}"));
            write(lines.collect::<Vec<_>>().join("\n") + "\n");
        }
        out
    }
}
