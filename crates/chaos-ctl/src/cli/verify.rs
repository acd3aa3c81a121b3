//! `chaos-ctl verify` rechecks a finished run from its files.

use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};

use chaos_files::check::{Check, CheckId, CheckResult};
use chaos_files::results::{self, Results, SCHEMA, StoreResult};
use chaos_report::CALM_DIR;
use clap::Args;

use super::report::reject_bench_run;
use crate::exit::{Failure, ProgramExit, headline};
use crate::output::{Output, TextWidth};
use crate::verdict::check_text::{
    CheckRow, NOT_EXERCISED, NOT_PROMISED, ResultDetail, check_lines,
};
use crate::verdict::file_lengths::missing_lines;
use crate::verdict::history::{RecheckedHistory, recheck_history, recheck_run_history};
use crate::verdict::recheck::recheck;
use crate::verdict::store::{self, StoreVerdict, is_store_history};
use crate::verdict::text::{store_violations, violation_lines};

/// Recheck a finished run from its files
///
/// The command checks the history and its proof file, the client results, and the nodes' states,
/// exits and logs. Checks that need running nodes are copied from the recorded results and marked
/// `was ok` if they passed. Exit code 0 if all checks pass, 5 if a safety guarantee was violated,
/// 10 if the run is inconclusive or its files are corrupt but show no violation, otherwise as for
/// `run`.
#[derive(Debug, Args)]
pub(super) struct VerifyArgs {
    /// A run directory, or a single history.jsonl or store.jsonl
    #[arg(value_name = "RUN_DIR")]
    run: PathBuf,
    /// Print the evidence for all checks
    #[arg(long)]
    details: bool,
    /// Write the proof file here if a single history.jsonl is linearizable
    #[arg(long, value_name = "FILE")]
    certificate: Option<PathBuf>,
}

/// A line of the output.
struct CheckOutcome {
    mark: &'static str,
    /// `None` for a file integrity check, which only this command performs.
    id: Option<CheckId>,
    title: &'static str,
    words: String,
    code: ProgramExit,
    /// Whether this is the recorded result, because the check was not rerun.
    is_recorded: bool,
}

impl CheckOutcome {
    fn new(code: ProgramExit, title: &'static str, text: impl Into<String>) -> Self {
        let mark = match code {
            ProgramExit::Done => "ok",
            ProgramExit::Damaged => "corrupt",
            ProgramExit::Inconclusive => "unknown",
            _ => "FAILED",
        };
        Self { mark, id: None, title, words: text.into(), code, is_recorded: false }
    }

    fn from_check(code: ProgramExit, id: CheckId, text: impl Into<String>) -> Self {
        Self { id: Some(id), ..Self::new(code, id.title(), text) }
    }

    fn rechecked(check: &Check) -> Self {
        let part = Self::from_check(check.exit(), check.id, &check.evidence);
        let mark =
            if check.verdict == CheckResult::NotExercised { NOT_EXERCISED } else { part.mark };
        Self { mark, ..part }
    }

    /// The recorded result of a check that cannot be rerun.
    fn recorded(check: &Check, run: ProgramExit) -> Self {
        let (mark, code) = match check.verdict {
            CheckResult::Pass => ("was ok", ProgramExit::Done),
            // The check failed, even if the verdict of the run says otherwise.
            CheckResult::Fail if run == ProgramExit::Done => ("FAILED", ProgramExit::Unsafe),
            CheckResult::Fail => ("FAILED", run),
            CheckResult::NotExercised => (NOT_EXERCISED, ProgramExit::Done),
            CheckResult::NotPromised => (NOT_PROMISED, ProgramExit::Done),
            CheckResult::Unknown | CheckResult::Other(_) => ("unknown", ProgramExit::Inconclusive),
        };
        Self { mark, is_recorded: true, ..Self::from_check(code, check.id, &check.evidence) }
    }
}

impl VerifyArgs {
    pub(super) fn run(&self) -> Result<ProgramExit, Failure> {
        let mut output = Output::stdout();
        let width = TextWidth::of_stdout();
        let is_store = self.run.is_file() && is_store_history(&self.run);
        self.check_certificate_path(self.run.is_file() && !is_store)?;
        if is_store {
            let store = StoreVerdict::from_file(&self.run);
            let parts: Vec<_> = store.checks.iter().map(CheckOutcome::rechecked).collect();
            output.line(&render(&parts, None, store.result.as_ref(), ResultDetail::Full, width));
            return Ok(most_severe_code(&parts));
        }
        if self.run.is_file() {
            let checked = recheck_history(&self.run, self.certificate.as_deref());
            let mut parts = history(&checked);
            parts.extend(checked.checks.iter().map(CheckOutcome::rechecked));
            output.line(&render(&parts, Some(&checked), None, ResultDetail::Full, width));
            return Ok(most_severe_code(&parts));
        }
        let results = read(&self.run)?;
        output.line(&header(&results, width));
        let RecheckedRun { mut parts, checked, store } = check(&results, &self.run);
        // If the baseline did not pass, keep its recorded result.
        for part in parts
            .iter_mut()
            .filter(|part| part.id == Some(CheckId::Calm) && part.code == ProgramExit::Done)
        {
            *part = check_baseline(&self.run.join(CALM_DIR), results.calm.as_deref());
        }
        let detail = if self.details { ResultDetail::Full } else { ResultDetail::Short };
        output.line(&render(&parts, Some(&checked), store.as_ref(), detail, width));
        let (code, reason) = most_severe_finding(&results, &parts).unwrap_or_default();
        let last = format!("{}  {}  {reason}", headline(code), self.run.display());
        output.line(&format!("\n{}", width.fold(last.trim_end(), 2)));
        Ok(code)
    }

    /// Rejects `--certificate` unless the input is a single history that it would not overwrite.
    fn check_certificate_path(&self, is_history: bool) -> Result<(), Failure> {
        let Some(path) = &self.certificate else { return Ok(()) };
        if !is_history {
            return Err(Failure::usage("--certificate needs a single history.jsonl")
                .hint("the directory of a run that passed already has certificate.json"));
        }
        let identity = |path: &Path| path.metadata().ok().map(|file| (file.dev(), file.ino()));
        if identity(path) == identity(&self.run) {
            return Err(Failure::usage("--certificate would overwrite the history"));
        }
        Ok(())
    }
}

fn most_severe_code(parts: &[CheckOutcome]) -> ProgramExit {
    parts.iter().map(|part| part.code).max().unwrap_or_default()
}

/// Checks the files of the baseline run. `recorded` is the copy of its results that is embedded in
/// the main run's results.
fn check_baseline(dir: &Path, recorded: Option<&Results>) -> CheckOutcome {
    let (code, text) = match read(dir) {
        Ok(baseline) => {
            let foreign = (recorded.map(Results::json) != Some(baseline.json())).then(|| {
                (ProgramExit::Damaged, format!("{} belongs to another run", dir.display()))
            });
            let findings = most_severe_finding(&baseline, &check(&baseline, dir).parts)
                .into_iter()
                .chain(foreign);
            ProgramExit::gravest(findings).unwrap_or((ProgramExit::Done, baseline.why))
        }
        Err(failure) => (ProgramExit::Damaged, failure.error),
    };
    CheckOutcome::from_check(code, CheckId::Calm, text)
}

fn read(run: &Path) -> Result<Results, Failure> {
    let path = run.join(results::FILE_NAME);
    let text = std::fs::read(&path).map_err(|error| {
        if let Some(failure) = reject_bench_run(run) {
            return failure;
        }
        if run.join("states.jsonl").exists() {
            let reason = format!(
                "{} has no results: the run is still in progress, or it exited before writing them",
                run.display()
            );
            return Failure::new(ProgramExit::Inconclusive, reason);
        }
        Failure::usage(format!("could not read {}: {error}", path.display()))
            .hint("RUN_DIR is a directory that `chaos-ctl run` created")
    })?;
    let parsed = Results::parse(&text)
        .inspect_err(|error| tracing::debug!(%error, "could not parse the results"));
    // Results without checks must not pass, and neither must results with a different schema.
    let corrupt =
        |message: &str| Failure::new(ProgramExit::Damaged, format!("{} {message}", path.display()));
    let results = parsed.ok().filter(|results| !results.checks.is_empty());
    let results = results.ok_or_else(|| corrupt("is corrupt"))?;
    if results.schema != SCHEMA {
        let found = &results.schema;
        return Err(corrupt(&format!("has schema {found:?}, but this version reads {SCHEMA:?}")));
    }
    Ok(results)
}

/// The results of rechecking a run.
struct RecheckedRun {
    parts: Vec<CheckOutcome>,
    checked: RecheckedHistory,
    store: Option<StoreResult>,
}

/// Rechecks the run in this directory.
fn check(results: &Results, run: &Path) -> RecheckedRun {
    let mut parts = Vec::new();
    if let Some(missing) = missing_lines(run, &results.lines) {
        parts.push(CheckOutcome::new(ProgramExit::Damaged, "the files are complete", missing));
    }
    let checked = match &results.judgement {
        Some(recorded) => recheck_run_history(run, recorded),
        None => recheck_history(&run.join("history.jsonl"), None),
    };
    // Keep the recorded result if the history cannot show the violation: the final reads that
    // missed a write are not in the history.
    let is_outside_history =
        |check: &Check| check.has_failed() && checked.history != ProgramExit::Unsafe;
    let mut linearizable = results.checks.iter().filter(|check| check.id == CheckId::Linearizable);
    let retained =
        linearizable.find(|check| is_excused(check, results) || is_outside_history(check));
    parts.extend(history(&checked).into_iter().map(|part| match retained {
        Some(then) if part.id == Some(then.id) => CheckOutcome::recorded(then, results.exit),
        _ => part,
    }));
    if results.judgement.is_none() {
        let reason = "the run did not check its history";
        parts.push(CheckOutcome::new(ProgramExit::Inconclusive, "the history is intact", reason));
    }
    let (mut repeated_checks, store) = match recheck_store(results, run) {
        Some(verdict) => (verdict.checks, verdict.result),
        None => (Vec::new(), None),
    };
    repeated_checks.extend(recheck(run, results, &checked.checks));
    parts.extend(other_checks(results, &repeated_checks));
    RecheckedRun { parts, checked, store }
}

/// Whether a linearizability violation is excused in this run, because the system does not promise
/// linearizability, or one of the user's scripts was faulty.
fn is_excused(check: &Check, results: &Results) -> bool {
    let is_open = check.verdict == CheckResult::Unknown && results.exit == ProgramExit::Usage;
    check.verdict == CheckResult::NotPromised || is_open
}

/// Checks `store.jsonl` again, if the run has checked it.
fn recheck_store(results: &Results, run: &Path) -> Option<StoreVerdict> {
    results.store.as_ref()?;
    let mut lengths = results.lines.clone();
    lengths.retain(|name, _| name == store::FILE_NAME);
    // Do not check a truncated history: if a write is missing, a read of its value would look like
    // a violation.
    Some(match missing_lines(run, &lengths) {
        Some(missing) => StoreVerdict::unknown(&missing),
        None => StoreVerdict::from_file(&run.join(store::FILE_NAME)),
    })
}

/// Returns the most severe verdict and its reason, or `None` if there is no problem. A failure
/// recorded by the original run stands even if the remaining files do not show it.
fn most_severe_finding(results: &Results, parts: &[CheckOutcome]) -> Option<(ProgramExit, String)> {
    let before = (results.exit, results.why.clone());
    let (recorded, current): (Vec<&CheckOutcome>, Vec<&CheckOutcome>) =
        parts.iter().partition(|part| part.is_recorded);
    let text = |part: &CheckOutcome| {
        let has_failed = ![ProgramExit::Inconclusive, ProgramExit::Damaged].contains(&part.code);
        let reason = match part.id {
            Some(id) => id.finding(has_failed, &part.words),
            None => format!("the check \"{}\" did not pass: {}", part.title, part.words),
        };
        (part.code, reason)
    };
    // Among equally severe results, prefer those of the recheck, and then the original verdict,
    // which already summarises the recorded checks.
    let current = current.into_iter().map(text);
    let recorded = recorded.into_iter().map(text);
    ProgramExit::gravest(current.chain([before]).chain(recorded))
}

/// The scenario, and the verdict of the run.
fn header(results: &Results, width: TextWidth) -> String {
    let verdict = match results.exit {
        ProgramExit::Inconclusive => results.verdict.to_string(),
        verdict => headline(verdict),
    };
    let Results { scenario, why: reason, .. } = results;
    let seed = results.seed.unwrap_or_default();
    let text = format!("{scenario}, seed {seed}; the run ended with {verdict}: {reason}");
    format!("{}\n", width.fold(&text, 2))
}

/// The results of all checks except linearizability.
fn other_checks(results: &Results, repeated_checks: &[Check]) -> Vec<CheckOutcome> {
    let others = results.checks.iter().filter(|check| check.id != CheckId::Linearizable);
    let parts = others.map(|recorded| {
        let current = repeated_checks.iter().find(|current| current.id == recorded.id);
        match current {
            // If the check did not pass during the run, keep that result, even if the files no
            // longer show the problem.
            Some(current) if recorded.verdict == CheckResult::Pass => {
                CheckOutcome::rechecked(current)
            }
            _ => CheckOutcome::recorded(recorded, results.exit),
        }
    });
    let missing = repeated_checks
        .iter()
        .filter(|current| results.checks.iter().all(|recorded| recorded.id != current.id));
    let missing = missing.map(|check| {
        CheckOutcome::from_check(ProgramExit::Inconclusive, check.id, "the run did not check this")
    });
    parts.chain(missing).collect()
}

/// The results of checking the history again.
fn history(checked: &RecheckedHistory) -> Vec<CheckOutcome> {
    let text = &checked.words;
    let mut parts = vec![CheckOutcome::from_check(checked.history, CheckId::Linearizable, text)];
    if let Some(corruption) = &checked.corruption {
        parts.push(CheckOutcome::new(
            ProgramExit::Damaged,
            "the history is intact",
            corruption.clone(),
        ));
    }
    if let Some((verdict, text)) = &checked.proof {
        parts.push(CheckOutcome::new(*verdict, "proof file", text.clone()));
    }
    parts
}

/// The failed checks, then the others. If there is a violation, its operations follow at the end.
fn render(
    parts: &[CheckOutcome],
    checked: Option<&RecheckedHistory>,
    store: Option<&StoreResult>,
    detail: ResultDetail,
    width: TextWidth,
) -> String {
    let checks = parts.iter().map(|part| CheckRow {
        mark: part.mark,
        title: part.title,
        evidence: &part.words,
        is_problem: part.code != ProgramExit::Done,
    });
    let mut lines = vec![check_lines(&checks.collect::<Vec<_>>(), detail, width)];
    if let Some(violation) = checked.and_then(|history| history.violation.as_ref()) {
        lines.push(format!("\nviolations\n{}", violation_lines(violation, width)));
    }
    if let Some(Failure { error, hint, .. }) = checked.and_then(|history| history.doubt.as_ref()) {
        lines.push(format!("\n{}", width.fold(error, 2)));
        lines.extend(hint.iter().map(|hint| width.fold(&format!("  hint: {hint}"), 4)));
    }
    let violations = store_violations(store, width);
    if !violations.is_empty() {
        lines.push(format!("\n{violations}"));
    }
    lines.join("\n")
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::output::expect_view;

    const PUT: &str = r#"{"process":1,"key":"k","input":{"put":{"value":"a"}},"called_ns":1,"returned_ns":2,"outcome":{"ok":"done"}}"#;
    const EMPTY_GET: &str = r#"{"process":1,"key":"k","input":"get","called_ns":3,"returned_ns":4,"outcome":{"ok":{"value":null}}}"#;

    #[test]
    fn proof_of_a_file_is_written_only_where_the_user_asks() {
        let dir = tempfile::tempdir().unwrap();
        let history = dir.path().join("history.jsonl");
        let proof = dir.path().join("proof.json");
        std::fs::write(&history, PUT).unwrap();
        let verify = |run: &Path, certificate: Option<&Path>| {
            let run = run.to_owned();
            let certificate = certificate.map(Path::to_owned);
            VerifyArgs { run, details: false, certificate }
                .run()
                .unwrap_or_else(|failure| failure.code)
        };
        assert_eq!(verify(&history, None), ProgramExit::Done);
        assert_eq!(verify(&history, Some(&history)), ProgramExit::Usage);
        assert_eq!(verify(dir.path(), Some(&proof)), ProgramExit::Usage);
        assert_eq!(dir.path().read_dir().unwrap().count(), 1);
        assert_eq!(verify(&history, Some(&proof)), ProgramExit::Done);
        assert_eq!(std::fs::read_to_string(&proof).unwrap(), "{\"order\":[0]}\n");
    }

    #[test]
    fn violation_counts_unless_the_run_excused_it() {
        let dir = tempfile::tempdir().unwrap();
        std::fs::write(dir.path().join("history.jsonl"), [PUT, EMPTY_GET].join("\n")).unwrap();
        let verified = |linearizable, exit| {
            let others =
                [CheckId::NoWriteLost, CheckId::NoWriteTwice, CheckId::OneLeader, CheckId::NoCrash];
            let checks = others.map(|id| (id, CheckResult::NotExercised)).into_iter();
            let checks = checks.chain([(CheckId::Linearizable, linearizable)]);
            let results = Results {
                checks: checks
                    .map(|(id, result)| Check::new(id, result, "", String::new()))
                    .collect(),
                judgement: Some(results::HistoryResult { operations: 2, ..Default::default() }),
                exit,
                ..Results::default()
            };
            most_severe_finding(&results, &check(&results, dir.path()).parts).unwrap_or_default().0
        };
        assert_eq!(verified(CheckResult::NotPromised, ProgramExit::Done), ProgramExit::Done);
        assert_eq!(verified(CheckResult::Unknown, ProgramExit::Usage), ProgramExit::Usage);
        assert_eq!(verified(CheckResult::Pass, ProgramExit::Done), ProgramExit::Unsafe);
        assert_eq!(verified(CheckResult::Unknown, ProgramExit::Inconclusive), ProgramExit::Unsafe);
    }

    #[test]
    fn the_checks_fit_the_terminal() {
        let results = Results {
            scenario: "kill-leader".to_owned(),
            seed: Some(7),
            why: "all other checks passed; write outages within limits: the median is 246 ms, \
                 above the limit of 100 ms"
                .to_owned(),
            exit: ProgramExit::TooSlow,
            ..Results::default()
        };
        let checked = RecheckedHistory {
            history: ProgramExit::Done,
            words: "5296 operations on 64 keys, proven by certificate".to_owned(),
            proof: Some((
                ProgramExit::Damaged,
                "certificate.json: unexpected end of the file".to_owned(),
            )),
            ..RecheckedHistory::default()
        };
        let mut parts = history(&checked);
        parts.push(CheckOutcome::from_check(
            ProgramExit::TooSlow,
            CheckId::ShortOutages,
            "the median is 246 ms, above the limit of 100 ms (median 246 ms, longest 1.05 s)",
        ));
        expect_view("verify.txt", |width| {
            format!(
                "{}\n{}",
                header(&results, width),
                render(&parts, Some(&checked), None, ResultDetail::Short, width)
            )
        });
    }
}
