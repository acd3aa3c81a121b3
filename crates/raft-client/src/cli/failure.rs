//! Command errors, with their messages, hints and exit codes.

use std::fmt;
use std::path::Path;
use std::time::Duration;

use clap::error::{ContextKind, ContextValue};
use raft_config::ConfigError;
use raft_console::exit::{self, ProgramExit};
use raft_sdk::{
    ClientError, Failed, FailedKind, Fault, FaultCause, FaultKind, Reasons, StoreError, Unknown,
};
use serde_json::{Value, json};

/// A command error, with the additional fields for JSON output.
#[derive(Debug)]
pub(crate) struct Failure {
    pub(crate) base: exit::Failure,
    /// The machine-readable error kind.
    kind: &'static str,
    /// Whether a write may have taken effect anyway.
    is_unknown: bool,
    /// Whether to keep this hint if no cluster was specified. Otherwise [`no_cluster_hint`]
    /// replaces it.
    keeps_hint: bool,
    /// The last response or error from each node, if relevant.
    reasons: Reasons,
}

/// The fallback hint.
const SEE_HELP: &str = "see `--help`";

/// The last line of clap's error messages.
const CLAP_FOOTER: &str = "For more information, try '--help'.";

/// The hint about key and value size limits.
const SIZE_LIMITS_HINT: &str = "keys can be 1 to 4096 bytes, and values up to 8 MiB. The server setting `raft.command_max` \
     limits the total write size (4 MiB by default)";

/// The hint about the limit that applies to every state machine.
pub(crate) const COMMAND_LIMIT_HINT: &str =
    "the server setting `raft.command_max` limits the write size (4 MiB by default)";

/// The hint if a key-value command is run against a custom state machine.
const STATE_MACHINE_HINT: &str =
    "`raft-client propose --raw DATA` and `raft-client query DATA` work with any state machine";

/// The hint if no cluster was specified and no node responded.
pub(crate) fn no_cluster_hint() -> String {
    no_cluster_hint_in(Path::new(""))
}

/// Like [`no_cluster_hint`], with `dir` as the current directory.
fn no_cluster_hint_in(dir: &Path) -> String {
    const SCRIPT: &str = "scripts/local-cluster.sh";
    let tried =
        "there is no cluster.yaml and no --endpoints, so the client tried 127.0.0.1:7101 to 7103";
    if dir.join(SCRIPT).is_file() {
        format!("{tried}. `{SCRIPT} start` starts a cluster there")
    } else {
        format!(
            "{tried}. Specify the cluster with --endpoints or --config, or start `raft-server \
             --dev`"
        )
    }
}

impl Failure {
    pub(crate) fn internal(message: String) -> Self {
        Self::new(ProgramExit::Internal, message, None)
    }

    pub(crate) fn new(code: ProgramExit, message: String, hint: Option<&str>) -> Self {
        exit::Failure::new(code, message).maybe_hint(hint).into()
    }

    pub(crate) fn usage(message: String, hint: Option<&str>) -> Self {
        Self::new(ProgramExit::Usage, message, hint.or(Some(SEE_HELP)))
    }

    /// Formats a parser error as human-readable text. Its tips become the hint on the last line.
    pub(crate) fn parse_error_text(error: &clap::Error) -> String {
        let message = error.to_string();
        let Some(message) = message.trim_end().strip_suffix(CLAP_FOOTER) else { return message };
        let (tips, rest): (Vec<&str>, Vec<&str>) =
            message.lines().partition(|line| line.trim_start().starts_with("tip: "));
        let mut text = String::new();
        for line in rest {
            // Where a tip was removed, keep only a single empty line.
            if !(line.is_empty() && text.ends_with("\n\n")) {
                text += line;
                text.push('\n');
            }
        }

        let tips = tips.iter().map(|tip| tip.trim_start().trim_start_matches("tip: "));
        let variable = variable_hint(error);
        let mut advice: Vec<&str> = Vec::new();
        advice.extend(variable.as_deref());
        match etcdctl_hint(error) {
            Some(hint) => advice.push(hint),
            None => advice.extend(tips),
        }
        advice.push(SEE_HELP);
        format!("{}\nhint: {}\n", text.trim_end(), advice.join("; "))
    }

    /// Converts the parser's message. The text before the first empty line becomes the message, and
    /// the rest becomes the hint.
    pub(crate) fn from_parse_error(error: &clap::Error) -> Self {
        let message = error.to_string();
        let message = message.trim_end().trim_end_matches(CLAP_FOOTER);
        let mut parts = message.splitn(2, "\n\n");
        let summary = parts.next().unwrap_or_default();
        let summary = summary.strip_prefix("error: ").unwrap_or(summary);
        let summary: Vec<&str> = summary.lines().map(str::trim).collect();
        let advice = parts.next().map(str::trim).filter(|advice| !advice.is_empty());
        let advice = advice.map(|advice| advice.strip_prefix("tip: ").unwrap_or(advice));
        let variable = variable_hint(error);
        Self::usage(summary.join(" "), variable.as_deref().or(etcdctl_hint(error)).or(advice))
    }

    /// Converts the error from a raw state machine request, to which key limits do not apply.
    pub(super) fn from_state_machine_error(error: ClientError) -> Self {
        let ClientError::Failed(Failed { kind, reasons, .. }) = &error else { return error.into() };
        let rejection = reasons.iter().find(|(_, fault)| fault.kind == FaultKind::Invalid);
        match (kind, rejection) {
            (FailedKind::Invalid, Some((_, fault))) => {
                let message = format!("the state machine rejected it: {}", fault.detail);
                Self { base: exit::Failure::new(ProgramExit::Refused, message), ..error.into() }
            }
            (FailedKind::Unserved, _)
                if reasons.iter().any(|(_, fault)| fault.kind == FaultKind::TimedOut) =>
            {
                let hint = "use a longer --timeout. The nodes log slow state machine calls";
                Self::from(error).with_hint(hint.to_owned())
            }
            (FailedKind::TooLarge, _) => Self::from(error).with_hint(COMMAND_LIMIT_HINT.to_owned()),
            _ => error.into(),
        }
    }

    /// Reports why a lease or lock was lost. The exit code and kind are the same for every reason.
    pub(super) fn lease_lost(reason: StoreError) -> Self {
        let mut failure = match reason {
            StoreError::LeaseLost => Self::new(
                ProgramExit::Refused,
                "the lease was not renewed in time".to_owned(),
                Some(
                    "the cluster was unavailable, or this process was paused. `raft-client status` \
                     shows the nodes. A longer TTL survives longer outages",
                ),
            ),
            reason => reason.into(),
        };
        failure.base.code = ProgramExit::Refused;
        Self { kind: "lease_lost", ..failure }
    }

    /// Marks the outcome as unknown: the change may still take effect.
    pub(super) fn with_unknown_outcome(self) -> Self {
        Self { is_unknown: true, ..self }
    }

    /// Marks the error as one that occurred after the command had changed something.
    pub(super) fn after_change(self) -> Self {
        let hint = "the change was made, and only its output was lost: do not retry the command";
        self.with_unknown_outcome().with_hint(hint.to_owned())
    }

    /// Attaches the last response or error from each node.
    pub(crate) fn with_reasons(self, reasons: Reasons) -> Self {
        Self { reasons, ..self }
    }

    /// The error as a JSON object.
    pub(crate) fn json(&self) -> Value {
        let node = |(addr, fault): (&str, &Fault)| json!({ "addr": addr, "kind": fault.kind.name(), "detail": fault.detail });
        json!({
            "schema": "raft-error/1",
            "level": "error",
            "exit": self.base.code.exit_code(),
            "kind": self.kind,
            "message": self.base.error,
            "hint": self.base.hint,
            "may_be_done": self.is_unknown,
            "nodes": self.reasons.iter().map(node).collect::<Vec<_>>(),
        })
    }

    /// Replaces the hint, because no cluster was specified.
    pub(crate) fn with_no_cluster_hint(self) -> Self {
        if self.base.code != ProgramExit::NotReady || self.keeps_hint {
            return self;
        }
        self.with_hint(no_cluster_hint())
    }

    /// Replaces the hint.
    pub(crate) fn with_hint(self, hint: String) -> Self {
        Self { base: self.base.hint(hint), ..self }
    }

    /// Adapts the error for `raft-client shell`: suggests `help COMMAND` instead of `--help`.
    pub(crate) fn in_shell(self, command: &str) -> Self {
        if self.base.hint.as_deref() != Some(SEE_HELP) {
            return self;
        }
        self.with_hint(format!("`help {command}` explains the command"))
    }

    /// Replaces the hint and keeps it even if no cluster was specified.
    pub(crate) fn with_final_hint(self, hint: &str) -> Self {
        Self { keeps_hint: true, ..self.with_hint(hint.to_owned()) }
    }

    /// Prefixes the message with what the command was doing.
    pub(crate) fn context(mut self, prefix: &str) -> Self {
        self.base.error = format!("{prefix}: {}", self.base.error);
        self
    }
}

impl From<exit::Failure> for Failure {
    fn from(base: exit::Failure) -> Self {
        let kind = match base.code {
            ProgramExit::Usage => "usage",
            ProgramExit::NotReady => "no_cluster",
            ProgramExit::Refused => "refused",
            ProgramExit::TimedOut => "deadline",
            _ => "internal",
        };
        Self { base, kind, is_unknown: false, keeps_hint: false, reasons: Reasons::default() }
    }
}

const INVALID_REQUEST_HINT: &str = "check that the client and server versions match. For a custom state machine, use \
     `raft-client propose --raw DATA` and `raft-client query DATA`";

impl From<ClientError> for Failure {
    fn from(error: ClientError) -> Self {
        if let Some(failure) = other_state_machine(&error) {
            return failure;
        }
        let (code, hint) = match &error {
            ClientError::Failed(failed) => exit_code_and_hint(failed),
            ClientError::Unknown(Unknown { session_lost: true, .. }) => (
                ProgramExit::TimedOut,
                "read the current value before retrying, or the write may be applied twice. A \
                 session expires after an hour without a write",
            ),
            _ => (
                ProgramExit::TimedOut,
                "read the current value before retrying, or the write may be applied twice. \
                 `raft-client status` shows the nodes, and whether a disk or the quota is full",
            ),
        };
        let message = error.to_string();
        let reasons = error.reasons().clone();
        let (kind, is_unknown) = match error {
            ClientError::Failed(failed) => (failed.kind.name(), false),
            _ => ("unknown", true),
        };
        Self { kind, is_unknown, reasons, ..Self::new(code, message, Some(hint)) }
    }
}

/// Returns the exit code and hint for an operation that did not take effect.
fn exit_code_and_hint(failed: &Failed) -> (ProgramExit, &'static str) {
    let Failed { kind, after, reasons, .. } = failed;
    if reasons.conflict().is_some() {
        return (ProgramExit::NotReady, SPLIT_BRAIN_HINT);
    }
    match kind {
        FailedKind::OutOfBounds => (ProgramExit::Usage, SIZE_LIMITS_HINT),
        FailedKind::TooLarge => (ProgramExit::Refused, SIZE_LIMITS_HINT),
        // The client has already validated the request. The node must be running a different
        // version, or a custom state machine whose name it does not report.
        FailedKind::Invalid => (ProgramExit::Refused, INVALID_REQUEST_HINT),
        _ if reached_other_service(reasons) => (
            ProgramExit::NotReady,
            "use the node's client port. In a local cluster, node 1 has peer port 7001 \
             and client port 7101",
        ),
        FailedKind::NoCluster | FailedKind::NoLeader if is_timeout_too_short(*after, reasons) => (
            ProgramExit::NotReady,
            "the timeout was too short for a response: use a longer --timeout",
        ),
        FailedKind::NoCluster | FailedKind::NoLeader if is_name_mismatch(reasons) => (
            ProgramExit::NotReady,
            "the nodes belong to a cluster with a different name. If it is the right \
             cluster, use its cluster file, or correct `cluster.name` in yours. Otherwise \
             correct the addresses. After a restore, run the command again",
        ),
        FailedKind::NoLeader if reasons.are_other_cluster() => (
            ProgramExit::NotReady,
            "a running client never switches clusters. After a restore, run the command again",
        ),
        FailedKind::NoCluster => (
            ProgramExit::NotReady,
            "start the cluster, for example with `scripts/local-cluster.sh start` or \
             `chaos-ctl up`, or specify its addresses with --endpoints or --config. If \
             all these nodes have been replaced, pass a new one with --endpoints",
        ),
        FailedKind::NoLeader if reasons.have_cause(FaultCause::FailedLeader) => (
            ProgramExit::NotReady,
            "the nodes report a leader that is not responding to this client. Either it \
             has just failed, or it is unreachable from this machine: other nodes forward \
             only reads and writes. `raft-client status` shows the nodes",
        ),
        FailedKind::NoLeader => (
            ProgramExit::NotReady,
            "a quorum of nodes must be running, have their data, and be able to reach \
             each other. `raft-client status` shows what is missing",
        ),
        FailedKind::Unserved => (
            ProgramExit::TimedOut,
            "the request had no effect. `raft-client status` shows the nodes, and whether \
             a disk or the quota is full",
        ),
        _ => (ProgramExit::Refused, rejection_hint(reasons)),
    }
}

impl From<StoreError> for Failure {
    fn from(error: StoreError) -> Self {
        let (code, kind, hint) = match error {
            StoreError::Failed(failed) => return ClientError::Failed(failed).into(),
            StoreError::Unknown(unknown) => return ClientError::Unknown(unknown).into(),
            StoreError::NotUpgraded => (ProgramExit::Refused, "not_upgraded", None),
            StoreError::Compacted { .. } => (
                ProgramExit::Refused,
                "compacted",
                Some(
                    "read the current keys instead, as `watch --initial` does. A compaction \
                     or a restore removes old revisions, and `storage.history` limits their size",
                ),
            ),
            StoreError::FutureRevision => (ProgramExit::Refused, "future_revision", None),
            StoreError::LeaseNotFound => (
                ProgramExit::NotFound,
                "lease_not_found",
                Some("it may have expired. `lease grant` creates a new lease"),
            ),
            // Only a waiter that was removed from a lock's queue gets this error from a call.
            StoreError::LeaseLost => return StoreError::LockRevoked.into(),
            StoreError::LockRevoked => (ProgramExit::Refused, "lease_lost", None),
            _ => (ProgramExit::Usage, "invalid", Some(SEE_HELP)),
        };
        Self { kind, ..Self::new(code, error.to_string(), hint) }
    }
}

/// Returns the failure for a request that was not sent because the cluster does not run the
/// key-value store.
fn other_state_machine(error: &ClientError) -> Option<Failure> {
    let ClientError::Failed(Failed { reasons, .. }) = error else { return None };
    let (_, fault) =
        reasons.iter().find(|(_, fault)| fault.cause == Some(FaultCause::OtherStateMachine))?;
    let failure =
        Failure::new(ProgramExit::Refused, fault.detail.clone(), Some(STATE_MACHINE_HINT));
    Some(Failure { kind: "other_state_machine", ..failure.with_reasons(reasons.clone()) })
}

/// Whether the client gave up before a node could have responded.
fn is_timeout_too_short(after: Duration, reasons: &Reasons) -> bool {
    after < RESPONSE_TIME_MIN && reasons.iter().all(|(_, fault)| fault.kind == FaultKind::TimedOut)
}

/// The hint for `etcdctl` commands and flags, where the parser's suggestion would be misleading.
fn etcdctl_hint(error: &clap::Error) -> Option<&'static str> {
    let arg = error.get(ContextKind::InvalidSubcommand).or(error.get(ContextKind::InvalidArg))?;
    match arg.to_string().as_str() {
        "elect" => Some("`lock NAME --value VALUE -- COMMAND` runs a command as the leader"),
        "--consistency" => Some("reads are linearizable unless you pass `--stale`"),
        "move-leader" => Some("`transfer-leader` moves the leadership"),
        "compact" | "compaction" => Some("the nodes compact their history automatically"),
        _ => None,
    }
}

/// The name of the environment variable that contains the invalid value, unless the value is on the
/// command line.
fn variable_hint(error: &clap::Error) -> Option<String> {
    let Some(ContextValue::String(value)) = error.get(ContextKind::InvalidValue) else {
        return None;
    };
    let has_value = |name: &&str| std::env::var(name).is_ok_and(|actual| actual == *value);
    let variable = ["RAFT_TIMEOUT", "RAFT_OUTPUT", "RAFT_TRACE"].into_iter().find(has_value)?;
    let is_on_command_line =
        std::env::args_os().any(|arg| arg.to_string_lossy().ends_with(value.as_str()));
    (!is_on_command_line)
        .then(|| format!("the value comes from the environment variable {variable}"))
}

/// Whether all responding nodes report an unexpected cluster name.
fn is_name_mismatch(reasons: &Reasons) -> bool {
    let mut responses = reasons.iter().filter(|(_, fault)| fault.kind.is_answer()).peekable();
    responses.peek().is_some()
        && responses.all(|(_, fault)| fault.cause == Some(FaultCause::OtherName))
}

/// The hint if the nodes belong to different clusters.
const SPLIT_BRAIN_HINT: &str = "a node whose cluster file lists only itself bootstraps a separate cluster. \
     `raft-client status` shows the nodes in each cluster, and what to do. To choose a cluster, \
     list only its nodes in --endpoints";

/// A cross-region or busy cluster may take longer than this to respond.
const RESPONSE_TIME_MIN: Duration = Duration::from_millis(100);

/// The hint if the server rejected the request.
fn rejection_hint(reasons: &Reasons) -> &'static str {
    if reasons.have_cause(FaultCause::OverQuota) {
        super::memory::QUOTA_HINT
    } else if reasons.have_cause(FaultCause::Denied) {
        "the cluster file's `access` section lists each client's permissions, and defaults to \
         `{admin: all}`. With authentication enabled, an unlisted certificate maps to the user of \
         the same name, whose roles `etcdctl user get` shows"
    } else if reasons.have_cause(FaultCause::Credentials) {
        "specify the correct user with --user, and the password with --password-file or \
         RAFT_PASSWORD"
    } else if reasons.have_cause(FaultCause::PeerPort) {
        "use the client address: `client` in the cluster file, by default on port 7100 + ID"
    } else if reasons.have_cause(FaultCause::UntrustedNode) {
        "the node needs a valid certificate for this cluster, such as n1.crt for n1, and the \
         --cert file must contain the client certificate, its key and the node's CA certificate"
    } else if reasons.have_cause(FaultCause::Certificate) {
        "`raft-server certs NAME` creates a client certificate. If the client already has one, \
         copy the latest version. The node's logs show the exact reason"
    } else {
        "check that the client and server versions match"
    }
}

pub(super) fn reached_other_service(reasons: &Reasons) -> bool {
    reasons.iter().any(|(_, fault)| fault.kind == FaultKind::OtherService)
}

impl From<ConfigError> for Failure {
    fn from(error: ConfigError) -> Self {
        Self::usage(error.to_string(), error.hint())
    }
}

impl fmt::Display for Failure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "error: {}", self.base.error)?;
        match &self.base.hint {
            Some(hint) => write!(f, "\nhint: {hint}"),
            None => Ok(()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_script_that_exists_is_recommended() {
        let project = Path::new(env!("CARGO_MANIFEST_DIR")).join("../..");
        assert!(no_cluster_hint_in(&project).contains("`scripts/local-cluster.sh start`"));
        assert!(!no_cluster_hint_in(&project.join("docs")).contains("local-cluster.sh"));
    }
}
