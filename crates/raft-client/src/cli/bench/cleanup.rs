//! Deletes a run's keys, or tells the user how to.

use raft_bench::WrittenKeys;
use raft_console::exit::ProgramExit;
use serde_json::json;

use super::{BenchArguments, Signals};
use crate::cli::target::ClusterTarget;
use crate::cli::{Format, parser, print_message, print_stderr};

impl BenchArguments {
    /// Deletes the keys, unless a signal arrives first. Returns the exit code that this step
    /// requires.
    pub(super) async fn clean_up(
        &self,
        written: &WrittenKeys,
        target: &ClusterTarget,
        signals: &mut Signals,
        format: Format,
    ) -> ProgramExit {
        let Some(prefix) = written.prefix() else { return ProgramExit::Done };
        let (reason, code) = tokio::select! {
            deleted = written.delete() => match deleted {
                Ok(()) => return ProgramExit::Done,
                // A client program does not have to support `delete`.
                Err(reason) if self.uses_external_clients() => (reason, ProgramExit::Done),
                Err(reason) => (reason, ProgramExit::NotAllDone),
            },
            () = signals.next() => ("interrupted".to_owned(), ProgramExit::Interrupted),
        };

        let message =
            format!("could not delete this run's keys, which start with {prefix}: {reason}");
        let hint = self.cleanup_hint(target, &prefix);
        if format == Format::Json {
            let warning = json!({ "level": "warning", "message": message, "hint": hint });
            print_stderr(&warning.to_string());
        } else {
            print_message(format, "warning", &format!("*** {message} ***"));
            print_stderr(&format!("hint: {hint}")); // A folded command could not be pasted.
        }
        code
    }

    fn cleanup_hint(&self, target: &ClusterTarget, prefix: &str) -> String {
        if self.uses_external_clients() {
            return "delete them with your system's own tools. If the client does not support \
                    `delete`, --keep-keys skips this step"
                .to_owned();
        }
        let mut remark = "";
        let mut command = Vec::new();
        if self.targets_etcd() {
            let endpoints = self.endpoints(target).join(",");
            command.extend(["etcdctl".to_owned(), "--endpoints".to_owned(), endpoints]);
            command.extend(given_options(&["user"]));
            // etcdctl cannot read the combined file of `--cert`.
            if target.certificate.is_some() {
                remark = ", adding your TLS options";
            }
        } else {
            let program = std::env::args_os().next().unwrap_or_default();
            command.push(program.to_string_lossy().into_owned());
            command.extend(given_options(&[
                "config",
                "endpoints",
                "cert",
                "user",
                "password-file",
            ]));
        }
        command.extend(["del", "--prefix", prefix].map(str::to_owned));
        format!("to delete them, run this command{remark}:\n  {}", shell_words::join(command))
    }
}

/// These global options as they appear on the command line, without any password.
fn given_options(names: &[&str]) -> Vec<String> {
    let Ok(matches) = parser().try_get_matches() else { return Vec::new() };
    let mut options = Vec::new();
    for name in names {
        for value in matches.get_raw(&name.replace('-', "_")).into_iter().flatten() {
            let mut value = value.to_string_lossy().into_owned();
            if *name == "user"
                && let Some(colon) = value.find(':')
            {
                value.truncate(colon);
            }
            options.extend([format!("--{name}"), value]);
        }
    }
    options
}
