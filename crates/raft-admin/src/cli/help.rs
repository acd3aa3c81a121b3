//! Adapts the `raft-server` help to a custom binary and its state machine.

use clap::builder::{Resettable, StyledStr};
use clap::{Arg, Command};

use super::{inspect, restore};
use crate::program;
use crate::server::Server;

pub(super) fn adapt(command: Command, server: &dyn Server) -> Command {
    let command = command.mut_subcommands(|command| match command.get_name() {
        _ if server.has_kv_store() => command,
        "inspect" => inspect::without_etcd(command),
        "restore" => restore::without_etcd(command),
        "recover" => restore::without_etcd_flags(command),
        "rehearse" | "export" => command.hide(true),
        _ => command,
    });
    rename(command).name(program::name()).version(program::version())
}

fn rename(command: Command) -> Command {
    let about = renamed(command.get_about());
    let long_about = renamed(command.get_long_about());
    let after = renamed(command.get_after_long_help());
    let command = command.about(about).long_about(long_about).after_long_help(after);
    command.mut_args(rename_argument).mut_subcommands(rename)
}

fn rename_argument(argument: Arg) -> Arg {
    let help = renamed(argument.get_help());
    let long_help = renamed(argument.get_long_help());
    argument.help(help).long_help(long_help)
}

fn renamed(text: Option<&StyledStr>) -> Resettable<StyledStr> {
    text.map(|text| text.to_string().replace(program::OWN_NAME, program::name()).into()).into()
}
