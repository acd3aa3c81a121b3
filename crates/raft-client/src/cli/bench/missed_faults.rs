//! Warns if `chaos-ctl` is injecting random faults, but the run saw no failover. The results would
//! wrongly suggest that faults have no impact.

use raft_bench::{Plan, Summary};

/// Returns a note if the run saw no failover although `chaos-ctl` is injecting faults.
pub(super) fn note(plan: &Plan, summary: &Summary) -> Option<String> {
    if !summary.true_failovers().is_empty() || plan.faults.is_some() {
        return None;
    }
    let home = plan.events.as_ref()?.parent()?;
    let will_kill_leader = raft_api::discovery::will_kill_leader(home)?;
    let message = if summary.events.is_empty() {
        "no fault occurred during this run, although chaos-ctl is injecting random faults"
    } else {
        "the faults during this run caused no failover"
    };
    let hint = if will_kill_leader {
        "this command runs until chaos-ctl has killed a leader"
    } else {
        "start this command, then run `chaos-ctl kill leader` in another terminal"
    };
    let args = std::env::args_os().map(|arg| arg.to_string_lossy().into_owned());
    Some(format!("{message}\nhint: {hint}:\n  {}\n", until_failover(args)))
}

/// The user's command line, with a failover as the only stop condition, and any password removed.
fn until_failover(args: impl Iterator<Item = String>) -> String {
    let mut args = args.flat_map(split_option).peekable();
    let mut kept: Vec<String> = Vec::new();
    while let Some(arg) = args.next() {
        match arg.as_str() {
            "-n" | "--requests" | "-z" | "--duration" => drop(args.next()),
            "--user" => {
                let user = args.next().unwrap_or_default();
                kept.extend([arg, user.split(':').next().unwrap_or_default().to_owned()]);
            }
            // `bench 10 10000` specifies the concurrency and the request count.
            "bench" if args.peek().is_some_and(|next| next.parse::<u16>().is_ok()) => {
                kept.extend([arg, "-c".to_owned()].into_iter().chain(args.next()));
                args.next();
            }
            _ => kept.push(arg),
        }
    }
    shell_words::join(kept) + " --until-faults 1"
}

/// Splits an argument such as `-z5s` into option and value, for the options that [`until_failover`]
/// rewrites.
fn split_option(arg: String) -> Vec<String> {
    let prefixes = ["--requests=", "--duration=", "--user=", "-n", "-z"];
    let split = |prefix: &&str| {
        Some((prefix.trim_end_matches('=').to_owned(), arg.strip_prefix(*prefix)?.to_owned()))
    };
    match prefixes.iter().find_map(split) {
        Some((option, value)) if !value.is_empty() => vec![option, value],
        _ => vec![arg],
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn command_keeps_workload_and_replaces_stop_condition() {
        let table = [
            ("bench -c 10 -n 10000", "bench -c 10"),
            ("bench -z5s --requests=7 --value-size 1k", "bench --value-size 1k"),
            ("bench 2 100 --rate 200", "bench -c 2 --rate 200"),
            ("--user=me:secret bench --user you:secret", "--user me bench --user you"),
        ];
        for (typed, expected) in table {
            let command = until_failover(typed.split(' ').map(str::to_owned));
            assert_eq!(command, format!("{expected} --until-faults 1"));
        }
    }
}
