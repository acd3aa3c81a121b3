//! `chaos-ctl verify` repeats the checks of a finished run from its files.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use chaos_report::{CALM_CHECK, CALM_DIR, found, in_short, title};
use clap::Args;
use serde::Deserialize;

use super::report::refuse_bench;
use crate::exit::{Failure, Verdict, headline};
use crate::output::{Output, TextWidth};
use crate::verdict::check_text::{NOT_EXERCISED, ResultDetail, ShownCheck, check_lines};
use crate::verdict::checks::{Check, CheckResult};
use crate::verdict::file_lengths::missing_lines;
use crate::verdict::history::{RecheckedHistory, Recorded, recheck_history, recheck_run_history};
use crate::verdict::logs::LogSummary;
use crate::verdict::recheck::recheck;
use crate::verdict::text::violation_lines;

/// Check the files of a run again, offline
///
/// The command checks the history and its proof file, the results of the clients, the states and
/// exits of the nodes, and their logs. Checks that need running nodes are repeated from the results
/// and marked `then`. Exit code 0 if all checks pass, 5 if a safety guarantee was violated, 10 if
/// the run is inconclusive or its files are damaged without showing a violation, otherwise as for
/// `run`.
#[derive(Debug, Args)]
pub(super) struct VerifyArgs {
    /// The directory of a run, or a single history.jsonl
    #[arg(value_name = "RUN_DIR")]
    run: PathBuf,
    /// Print the evidence of all checks
    #[arg(long)]
    details: bool,
}

/// The fields of a run's results that this command uses.
#[derive(Deserialize)]
struct Then {
    scenario: String,
    #[serde(default)]
    system: String,
    seed: u64,
    verdict: String,
    why: String,
    #[serde(default)]
    code: u8,
    claims: Vec<ClaimThen>,
    judgement: Option<Recorded>,
    logs: Option<LogSummary>,
    #[serde(default)]
    lines: BTreeMap<String, u64>,
    /// The results of the calm run.
    calm: Option<serde_json::Value>,
}

#[derive(Deserialize)]
struct ClaimThen {
    claim: String,
    verdict: String,
    evidence: String,
}

/// A line of the output.
struct CheckedPart {
    mark: &'static str,
    what: String,
    words: String,
    code: Verdict,
    /// Whether the result is that of the run, because the check was not repeated.
    is_recorded: bool,
}

impl CheckedPart {
    fn new(code: Verdict, what: &str, words: impl Into<String>) -> Self {
        let mark = match code {
            Verdict::Done => "ok",
            Verdict::Damaged => "damaged",
            Verdict::Inconclusive => "unknown",
            _ => "FAILED",
        };
        Self { mark, what: what.to_owned(), words: words.into(), code, is_recorded: false }
    }

    fn again(claim: &Check) -> Self {
        let told = Self::new(claim.exit(), claim.claim, claim.evidence.clone());
        let mark =
            if claim.verdict == CheckResult::NotExercised { NOT_EXERCISED } else { told.mark };
        Self { mark, ..told }
    }

    /// The result of a check that cannot be repeated, as the run recorded it.
    fn then(claim: &ClaimThen, run: Verdict) -> Self {
        let (mark, code) = match claim.verdict.as_str() {
            "pass" => ("then ok", Verdict::Done),
            // The check failed, even if the verdict of the run says otherwise.
            "fail" if run == Verdict::Done => ("FAILED", Verdict::Unsafe),
            "fail" => ("FAILED", run),
            "not_exercised" => (NOT_EXERCISED, Verdict::Done),
            _ => ("unknown", Verdict::Inconclusive),
        };
        Self {
            mark,
            what: claim.claim.clone(),
            words: claim.evidence.clone(),
            code,
            is_recorded: true,
        }
    }
}

impl VerifyArgs {
    pub(super) fn run(&self) -> Result<Verdict, Failure> {
        let (mut output, width) = (Output::stdout(), TextWidth::of_stdout());
        if self.run.is_file() {
            let judged = recheck_history(&self.run);
            output.line(&shown(&history(&judged), &judged, ResultDetail::Full, width));
            return Ok(judged.history);
        }
        let then = Then::read(&self.run)?;
        output.line(&then.opening(width));
        let (mut told, judged) = then.check(&self.run);
        // If the calm run did not pass, its recorded result stays.
        for part in told.iter_mut().filter(|it| it.what == CALM_CHECK && it.code == Verdict::Done) {
            *part = check_calm(&self.run.join(CALM_DIR), then.calm.as_ref());
        }
        let detail = if self.details { ResultDetail::Full } else { ResultDetail::Short };
        output.line(&shown(&told, &judged, detail, width));
        let (code, why) = then.gravest(&told).unwrap_or_default();
        let last = format!("{}  {}  {why}", headline(code), self.run.display());
        output.line(&format!("\n{}", width.fold(last.trim_end(), 2)));
        Ok(code)
    }
}

/// Checks the files of the calm run that a run was compared with.
/// `recorded` is the copy of its results in the results of that run.
fn check_calm(dir: &Path, recorded: Option<&serde_json::Value>) -> CheckedPart {
    let found = std::fs::read(dir.join("results.json")).unwrap_or_default();
    let found: Option<serde_json::Value> = serde_json::from_slice(&found).ok();
    let foreign = (found.as_ref() != recorded)
        .then(|| (Verdict::Damaged, format!("{} belongs to another run", dir.display())));
    let (code, words) = match Then::read(dir) {
        Ok(then) => {
            let findings = then.gravest(&then.check(dir).0).into_iter().chain(foreign);
            Verdict::gravest(findings).unwrap_or((Verdict::Done, then.why))
        }
        Err(failure) => (Verdict::Damaged, format!("{:#}", failure.error)),
    };
    CheckedPart::new(code, CALM_CHECK, words)
}

impl Then {
    fn read(run: &Path) -> Result<Self, Failure> {
        let path = run.join("results.json");
        let text = std::fs::read_to_string(&path).map_err(|error| {
            if let Some(failure) = refuse_bench(run) {
                return failure;
            }
            if run.join("states.jsonl").exists() {
                let why = format!(
                    "{} has no results: the run is not over yet, or it ended before it wrote them",
                    run.display()
                );
                return Failure::new(Verdict::Inconclusive, why);
            }
            Failure::usage(format!("could not read {}: {error}", path.display()))
                .hint("RUN_DIR is a directory that `chaos-ctl run` created")
        })?;
        serde_json::from_str(&text).map_err(|error| {
            tracing::debug!(%error, "could not parse the results");
            Failure::new(Verdict::Damaged, format!("{} is damaged", path.display()))
        })
    }

    /// Repeats the checks of the run in this directory.
    fn check(&self, run: &Path) -> (Vec<CheckedPart>, RecheckedHistory) {
        let mut told = Vec::new();
        if let Some(missing) = missing_lines(run, &self.lines) {
            told.push(CheckedPart::new(Verdict::Damaged, "the files are complete", missing));
        }
        let judged = match &self.judgement {
            Some(recorded) => recheck_run_history(run, recorded),
            None => recheck_history(&run.join("history.jsonl")),
        };
        told.extend(history(&judged));
        if self.judgement.is_none() {
            let why = "the run did not check its history";
            told.push(CheckedPart::new(Verdict::Inconclusive, "the history is intact", why));
        }
        told.extend(self.claims(run));
        (told, judged)
    }

    /// The most serious finding. If the run found an error, it counts even if the remaining files do
    /// not show it. `None` if there is no problem.
    fn gravest(&self, told: &[CheckedPart]) -> Option<(Verdict, String)> {
        let before = (self.exit(), in_short(&self.why).to_owned());
        let (then, now): (Vec<&CheckedPart>, Vec<&CheckedPart>) =
            told.iter().partition(|it| it.is_recorded);
        let words = |it: &CheckedPart| {
            let subject = if it.what == CALM_CHECK { "calm run" } else { title(&it.what) };
            (it.code, format!("{subject}: {}", in_short(&it.words)))
        };
        // Among equal findings, a new one comes first. The run has summed up those that it recorded.
        let (now, then) = (now.into_iter().map(words), then.into_iter().map(words));
        Verdict::gravest(now.chain([before]).chain(then))
    }

    /// The scenario, and the verdict of the run.
    fn opening(&self, width: TextWidth) -> String {
        let verdict = match self.exit() {
            Verdict::Inconclusive => self.verdict.clone(),
            verdict => headline(verdict),
        };
        let (scenario, seed, why) = (&self.scenario, self.seed, in_short(&self.why));
        let text = format!("{scenario}, seed {seed}; the run ended with {verdict}: {why}");
        format!("{}\n", width.fold(&text, 2))
    }

    /// The verdict of the run.
    fn exit(&self) -> Verdict {
        let recovered = |claim: &ClaimThen| {
            ["recovered", CALM_CHECK].contains(&claim.claim.as_str()) && claim.verdict == "fail"
        };
        match (self.verdict.as_str(), self.code) {
            ("PASS", _) => Verdict::Done,
            // Two verdicts share this exit code.
            ("FAIL", 6) if self.claims.iter().any(recovered) => Verdict::NotRecovered,
            ("FAIL", 6) => Verdict::TooSlow,
            ("FAIL", 9) => Verdict::Crashed,
            ("FAIL", _) => Verdict::Unsafe,
            _ => Verdict::Inconclusive,
        }
    }

    /// The results of all checks except linearizability. The checks are repeated where the files
    /// allow it.
    fn claims(&self, run: &Path) -> Vec<CheckedPart> {
        let again =
            if self.system == "etcd" { Vec::new() } else { recheck(run, self.logs.as_ref()) };
        let others = self.claims.iter().filter(|claim| claim.claim != "linearizable");
        let told = others.map(|then| {
            let now = again.iter().find(|now| now.claim == then.claim);
            match now {
                // If the run itself did not pass this check, the recorded result stays, even if the
                // files show less now.
                Some(now) if then.verdict == "pass" => CheckedPart::again(now),
                _ => CheckedPart::then(then, self.exit()),
            }
        });
        let missing =
            again.iter().filter(|now| self.claims.iter().all(|then| then.claim != now.claim));
        let missing = missing.map(|it| {
            CheckedPart::new(Verdict::Inconclusive, it.claim, "the run did not check this")
        });
        told.chain(missing).collect()
    }
}

/// The results of checking the history again.
fn history(judged: &RecheckedHistory) -> Vec<CheckedPart> {
    let words = found("linearizable", &judged.words);
    let mut told = vec![CheckedPart::new(judged.history, "linearizable", words)];
    if let Some(damage) = &judged.damage {
        told.push(CheckedPart::new(Verdict::Damaged, "the history is intact", damage.clone()));
    }
    if let Some((verdict, words)) = &judged.proof {
        told.push(CheckedPart::new(*verdict, "proof file", words.clone()));
    }
    told
}

/// The failed checks, then the others. If there is a violation, its operations follow at the end.
fn shown(
    told: &[CheckedPart],
    judged: &RecheckedHistory,
    detail: ResultDetail,
    width: TextWidth,
) -> String {
    let checks = told.iter().map(|it| ShownCheck {
        mark: it.mark,
        claim: &it.what,
        evidence: &it.words,
        is_problem: it.code != Verdict::Done,
    });
    let mut lines = vec![check_lines(&checks.collect::<Vec<_>>(), detail, width)];
    if judged.history == Verdict::Unsafe {
        lines.push(format!("\nviolations\n{}", violation_lines(&judged.words, width)));
    }
    lines.join("\n")
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::output::expect_view;

    #[test]
    fn the_checks_fit_the_terminal() {
        let then = Then {
            calm: None,
            scenario: "kill-leader".to_owned(),
            system: "raft".to_owned(),
            seed: 7,
            verdict: "FAIL".to_owned(),
            why: "all other checks passed; time without writes as expected: the median is 246 ms \
                  instead of at most 100 ms"
                .to_owned(),
            code: 6,
            claims: Vec::new(),
            judgement: None,
            logs: None,
            lines: BTreeMap::new(),
        };
        let judged = RecheckedHistory {
            history: Verdict::Done,
            words: "5296 operations on 64 keys, proven by certificate".to_owned(),
            damage: None,
            proof: Some((
                Verdict::Damaged,
                "certificate.json: unexpected end of the file".to_owned(),
            )),
        };
        let mut told = history(&judged);
        told.push(CheckedPart::new(
            Verdict::TooSlow,
            "gaps as short as expected",
            "the median is 246 ms instead of at most 100 ms (median 246 ms, longest 1.05 s)",
        ));
        expect_view("verify.txt", |width| {
            format!(
                "{}\n{}",
                then.opening(width),
                shown(&told, &judged, ResultDetail::Short, width)
            )
        });
    }
}
