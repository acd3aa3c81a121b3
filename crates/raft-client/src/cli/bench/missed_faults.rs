//! Warns if `chaos-ctl` is injecting random faults, but the run saw no failover. The results would
//! wrongly suggest that faults have no impact.

use std::path::Path;

use chaos_files::load_report::LoadReport;
use raft_bench::Plan;

/// Returns a note if the run saw no failover although `chaos-ctl` is injecting faults.
pub(super) fn note(plan: &Plan, summary: &LoadReport) -> Option<String> {
    if !summary.failovers.is_empty() || plan.faults.is_some() {
        return None;
    }
    let home = plan.events.as_ref()?.parent()?;
    // The value is missing unless random faults are enabled. Even if one of them will kill the
    // leader, that may take minutes.
    raft_config::discovery::will_kill_leader(home)?;
    let message = if summary.events.is_empty() {
        "no fault occurred during this run: it ended before the next random fault"
    } else {
        "the faults during this run caused no failover"
    };
    let args = std::env::args_os().map(|arg| arg.to_string_lossy().into_owned());
    let bench = with_duration(args);
    let kill = kill_leader(&bench);
    let [kill, bench] = [kill, bench].map(shell_words::join);
    Some(format!(
        "{message}\nhint: to see a failover, paste these commands together:\n  \
         (sleep 5; {kill}) &\n  {bench}\n"
    ))
}

/// The command that briefly kills the leader of the cluster that `bench` uses.
fn kill_leader(bench: &[String]) -> Vec<String> {
    let client = Path::new(bench.first().map_or("", String::as_str));
    let chaos_ctl = client.with_file_name("chaos-ctl").display().to_string();
    let config = bench.windows(2).find(|pair| ["-f", "--config"].contains(&&*pair[0]));
    let kill = ["kill", "leader", "--restart-after", "2s"].map(str::to_owned);
    [&[chaos_ctl][..], &kill, config.unwrap_or_default()].concat()
}

/// The user's command line, with a duration as the only stop condition, and any password removed.
fn with_duration(args: impl Iterator<Item = String>) -> Vec<String> {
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
    kept.extend(["-z", "12s"].map(str::to_owned));
    kept
}

/// Splits an argument such as `-z5s` into option and value, for the options that the hint
/// rewrites or copies.
fn split_option(arg: String) -> Vec<String> {
    let prefixes = ["--requests=", "--duration=", "--user=", "--config=", "-n", "-z"];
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
            let command = with_duration(typed.split(' ').map(str::to_owned));
            assert_eq!(command.join(" "), format!("{expected} -z 12s"));
        }
    }

    #[test]
    fn kill_uses_the_same_directory_and_cluster_file() {
        let table = [
            ("raft-client bench", "chaos-ctl kill leader --restart-after 2s"),
            (
                "bin/raft-client --config=a bench",
                "bin/chaos-ctl kill leader --restart-after 2s --config a",
            ),
        ];
        for (typed, expected) in table {
            let bench = with_duration(typed.split(' ').map(str::to_owned));
            assert_eq!(kill_leader(&bench).join(" "), expected);
        }
    }
}
