//! Saves runs, finds saved runs, and checks a run against its expectations and its baseline.

mod writable;

use std::fmt::Write as _;
use std::path::{Path, PathBuf};
use std::time::SystemTime;

use chaos_files::load_report::{FALLBACK_HOME, LoadReport};
use raft_bench::{Plan, TimeSeries};
use raft_console::exit::ProgramExit;
use raft_console::files::write_whole;
use raft_console::fold::fold;

use super::super::Failure;
use super::report::compare::{CompareError, Comparison, Ending, check_comparable, read_report};
use super::report::expect::{Expectation, Kept};
use super::report::files::{check_place, write_files};

/// Minimum size of a report.
const REPORT_BYTES: usize = 2 << 10;

/// Minimum disk space for a run's files: four blocks.
const FILES_BYTES: usize = 16 << 10;

/// Minimum size of a history line. There is one line per operation.
const HISTORY_LINE_BYTES: usize = 128;

/// The disk space check covers at most this many history lines, to keep it fast.
const HISTORY_LINES_MAX: u64 = 1 << 16;

/// Where a run's files are stored, and the conditions that it must meet.
pub(super) struct Baselines<'a> {
    /// The cluster's run directory, if the cluster file is known.
    pub(super) home: Option<PathBuf>,
    pub(super) out: Option<&'a Path>,
    pub(super) no_files: bool,
    pub(super) save: Option<&'a str>,
    pub(super) against: Option<&'a str>,
    pub(super) noise: f64,
    pub(super) expectations: &'a [Expectation],
    /// Whether a comparison also lists the values that are 0 in both runs.
    pub(super) has_details: bool,
}

/// The post-run evaluation: extra report lines and the resulting verdict.
pub(super) struct Evaluation {
    pub(super) text: String,
    /// The worst result: an expectation that was not met or could not be checked, or a file that
    /// could not be written.
    pub(super) verdict: ProgramExit,
    /// Whether all files have been written.
    pub(super) saved: bool,
}

impl Evaluation {
    fn escalate(&mut self, verdict: ProgramExit) {
        self.verdict = self.verdict.max(verdict);
    }

    fn push_line(&mut self, line: std::fmt::Arguments<'_>) {
        writeln!(self.text, "{}", fold(&line.to_string(), 80, 4))
            .expect("writing to a string cannot fail");
    }

    /// Prints a path without wrapping, so that it can be copied. Paths under the current directory
    /// are made relative.
    fn print_path(&mut self, label: &str, path: &Path) {
        let cwd = std::env::current_dir().unwrap_or_default();
        let relative =
            path.strip_prefix(cwd).ok().filter(|relative| relative.file_name().is_some());
        writeln!(self.text, "{label} {}", relative.unwrap_or(path).display())
            .expect("writing to a string cannot fail");
    }

    fn record_write_error(&mut self, path: &Path, error: &std::io::Error) {
        self.saved = false;
        self.escalate(ProgramExit::Internal);
        self.push_line(format_args!("NOT SAVED: could not write {}: {error}", path.display()));
    }
}

impl Baselines<'_> {
    /// Checks up front that the run's files can be written, and loads the baseline. Failing after
    /// the run would lose its results.
    pub(super) fn prepare(
        &self,
        plan: &Plan,
        connections: usize,
    ) -> Result<Option<LoadReport>, Failure> {
        let unwritable = |prefix: &str, path: &Path, reason: String| {
            Failure::usage(format!("{prefix} {}: {reason}", path.display()), None)
        };
        if let Some(name) = self.save {
            let path = self.baseline_path(name);
            writable::check(&path, REPORT_BYTES)
                .map_err(|reason| unwritable("--save: could not write", &path, reason))?;
        }
        if let Some(path) = &plan.history {
            let lines = plan.requests.unwrap_or(1).min(HISTORY_LINES_MAX);
            let lines = usize::try_from(lines).expect("a small number");
            writable::check(path, lines * HISTORY_LINE_BYTES)
                .map_err(|reason| unwritable("--history: could not write", path, reason))?;
            if let Some(reason) = writable::overwrite_error(path) {
                let hint = "choose a new file, or delete this file first";
                let message = format!("--history {}: {reason}", path.display());
                return Err(Failure::usage(message, Some(hint)));
            }
        }
        if let Some(out) = self.out {
            check_place(out).map_err(|reason| {
                let hint = "choose a new or empty directory, or the directory of an older run";
                Failure::usage(format!("--out {}: {reason}", out.display()), Some(hint))
            })?;
            writable::check(&out.join("bench.json"), FILES_BYTES)
                .map_err(|reason| unwritable("--out", out, reason))?;
        }
        if let Some((dir, name)) = self.new_dir()
            && self.local_home().is_some()
        {
            writable::check(&dir.join(name).join("bench.json"), FILES_BYTES).map_err(|reason| {
                let hint = "choose another directory with --out, or pass --no-files";
                let message = format!("could not write files in {}: {reason}", dir.display());
                Failure::usage(message, Some(hint))
            })?;
        }

        let Some(run_name) = self.against else { return Ok(None) };
        let baseline = self.find(run_name)?;
        let incompatible =
            |error: CompareError| compare_failure(error).context(&format!("--against {run_name}"));
        check_comparable(&baseline, plan, connections).map_err(incompatible)?;
        Ok(Some(baseline))
    }

    /// Finds a run by its directory, its file, or the name of its baseline.
    pub(super) fn find(&self, run_name: &str) -> Result<LoadReport, Failure> {
        let path = Path::new(run_name);
        if path.exists() {
            return read_report(path).map_err(compare_failure);
        }
        for home in self.homes() {
            let candidates = [baseline_in(home, run_name), home.join("bench").join(run_name)];
            if let Some(path) = candidates.iter().find(|path| path.exists()) {
                return read_report(path).map_err(compare_failure);
            }
        }
        let names = self.names();
        let hint = if names.is_empty() {
            let dir = self.local_home().unwrap_or(Path::new(FALLBACK_HOME)).join("baselines");
            format!("there are no saved runs yet: use --save NAME to save one in {}", dir.display())
        } else {
            format!("the saved runs are: {}", names.join(", "))
        };
        Err(Failure::usage(format!("run `{run_name}` not found"), Some(&hint)))
    }

    /// The directories of the last two runs on this cluster, the earlier one first.
    pub(super) fn last_two(&self) -> Result<[String; 2], Failure> {
        let homes: Vec<PathBuf> = if self.home.is_some() {
            self.homes().map(Path::to_owned).collect()
        } else {
            // The client cannot discover a stopped cluster that has no cluster file, so search the
            // run directories of all clusters.
            std::fs::read_dir(".raft")
                .into_iter()
                .flatten()
                .flatten()
                .map(|entry| entry.path())
                .collect()
        };
        let dirs = homes.iter().filter_map(|home| std::fs::read_dir(home.join("bench")).ok());
        let with_mtime =
            |dir: PathBuf| Some((dir.join("bench.json").metadata().ok()?.modified().ok()?, dir));
        let mut runs: Vec<_> =
            dirs.flatten().filter_map(|dir| with_mtime(dir.ok()?.path())).collect();
        runs.sort_unstable();
        let Some(last) = runs.last_chunk::<2>() else {
            let hint = "run the benchmark twice, or specify two runs: `bench compare BEFORE AFTER`";
            return Err(Failure::usage(
                "this cluster has fewer than two runs to compare".to_owned(),
                Some(hint),
            ));
        };
        Ok(last.each_ref().map(|(_, dir)| dir.display().to_string()))
    }

    /// The names of the saved baselines.
    fn names(&self) -> Vec<String> {
        let files =
            self.homes().flat_map(|home| std::fs::read_dir(home.join("baselines"))).flatten();
        let name = |file: std::fs::DirEntry| {
            Some(file.file_name().to_str()?.strip_suffix(".json")?.to_owned())
        };
        let mut names: Vec<String> = files.filter_map(|file| name(file.ok()?)).collect();
        names.sort_unstable();
        names
    }

    /// The path at which the named baseline is saved.
    fn baseline_path(&self, name: &str) -> PathBuf {
        baseline_in(self.home.as_deref().unwrap_or(FALLBACK_HOME.as_ref()), name)
    }

    /// The directories that may contain this cluster's runs. With `--endpoints`, the cluster's run
    /// directory is unknown.
    fn homes(&self) -> impl Iterator<Item = &Path> {
        self.home.as_deref().into_iter().chain([Path::new(FALLBACK_HOME)])
    }

    /// The cluster's run directory, if it exists on this machine.
    fn local_home(&self) -> Option<&Path> {
        self.home.as_deref().filter(|home| home.is_dir())
    }

    fn runs_dir(&self) -> PathBuf {
        self.local_home().unwrap_or(FALLBACK_HOME.as_ref()).join("bench")
    }

    /// Writes the files, and compares the run with its expectations and its baseline.
    pub(super) fn evaluate(
        &self,
        summary: &mut LoadReport,
        series: &TimeSeries,
        baseline: Option<&LoadReport>,
    ) -> Evaluation {
        let mut evaluation =
            Evaluation { text: String::new(), verdict: ProgramExit::Done, saved: true };
        for expectation in self.expectations {
            let verdict = expectation.judge(summary, series);
            summary.expectations.push(expectation.judged(&verdict));
            let (mark, shown) = match verdict {
                Kept::Yes(shown) => ("met", shown),
                Kept::Untold(reason) if expectation.needs_verification() => {
                    evaluation.escalate(ProgramExit::Inconclusive);
                    ("NOT MET", reason)
                }
                Kept::No(reason) | Kept::Untold(reason) => {
                    evaluation.escalate(ProgramExit::TooSlow);
                    ("NOT MET", reason)
                }
            };
            evaluation.push_line(format_args!("expect  {expectation}  {mark}: {shown}"));
        }

        if let Some(baseline) = baseline {
            // The run's own report already shows its warnings.
            let run = LoadReport { warnings: Vec::new(), ..summary.clone() };
            // The run has finished. Show its results even if they cannot be compared.
            match Comparison::of(baseline, &run, self.noise) {
                Ok(comparison) => {
                    match comparison.ending() {
                        Ending::NoWorse => (),
                        Ending::Worse => evaluation.escalate(ProgramExit::TooSlow),
                        // This run's lost writes already appear in its report.
                        Ending::Inconclusive | Ending::Unsafe => {
                            evaluation.escalate(ProgramExit::Inconclusive);
                        }
                    }
                    let shown =
                        if self.has_details { comparison } else { comparison.without_zeros() };
                    evaluation.text.push_str(&shown.text());
                }
                Err(reason) => {
                    evaluation.escalate(ProgramExit::TooSlow);
                    evaluation.push_line(format_args!(
                        "against {}  NOT COMPARED: {reason}",
                        self.against.unwrap_or("")
                    ));
                }
            }
        }

        // Write the files last, so that the results are shown even if this fails.
        self.write_files(summary, series, &mut evaluation);
        self.save_baseline(summary, &mut evaluation);
        evaluation
    }

    /// Writes the run's files to the `--out` directory, or to a new one by default.
    fn write_files(&self, summary: &LoadReport, series: &TimeSeries, evaluation: &mut Evaluation) {
        let (path, created) = match (self.out, self.new_dir()) {
            (Some(out), _) => (out.to_owned(), Ok(out.to_owned())),
            (None, Some((dir, name))) => {
                (dir.join(&name), writable::create_unique_dir(&dir, &name))
            }
            (None, None) => return,
        };
        let written = created.and_then(|dir| write_files(summary, series, &dir).map(|()| dir));
        match written {
            Ok(dir) => evaluation.print_path("saved the details in", &dir),
            // A client must also work in a read-only working directory, as in a container.
            Err(error) if self.out.is_none() && self.local_home().is_none() => {
                evaluation.saved = false;
                evaluation.push_line(format_args!(
                    "NOT SAVED: could not write {FALLBACK_HOME}: {error}; choose a directory with --out"
                ));
            }
            Err(error) => evaluation.record_write_error(&path, &error),
        }
    }

    /// Saves the run as a baseline if requested, unless it was interrupted or measured nothing.
    fn save_baseline(&self, summary: &LoadReport, evaluation: &mut Evaluation) {
        let Some(name) = self.save else { return };
        if summary.interrupted || summary.gave_up {
            evaluation.saved = false;
            evaluation.push_line(format_args!("NOT SAVED as {name}: the run ended early"));
        } else if summary.ok == 0 {
            evaluation.saved = false;
            evaluation.push_line(format_args!("NOT SAVED as {name}: no request succeeded"));
        } else {
            let path = self.baseline_path(name);
            let replacement_note = if path.exists() { ", replacing an older run" } else { "" };
            match save(&path, summary) {
                Ok(()) => {
                    evaluation.print_path(&format!("saved as {name}{replacement_note}:"), &path);
                    let unsuccessful = summary.unsuccessful();
                    if unsuccessful > 0 {
                        evaluation.push_line(format_args!(
                            "  warning: {unsuccessful} operations in this run did not succeed. \
                             Every comparison with it will say so"
                        ));
                    }
                }
                Err(error) => evaluation.record_write_error(&path, &error),
            }
        }
    }

    /// The parent and name of a new output directory. The name is a UTC timestamp, such as
    /// `20261123-091502`. `None` with `--out` or `--no-files`.
    fn new_dir(&self) -> Option<(PathBuf, String)> {
        if self.out.is_some() || self.no_files {
            return None;
        }
        let now = humantime::format_rfc3339_seconds(SystemTime::now()).to_string();
        let stamp: String = now.chars().filter(|ch| ch.is_ascii_digit() || *ch == 'T').collect();
        Some((self.runs_dir(), stamp.replace('T', "-")))
    }
}

fn baseline_in(home: &Path, name: &str) -> PathBuf {
    home.join("baselines").join(format!("{name}.json"))
}

fn save(path: &Path, summary: &LoadReport) -> std::io::Result<()> {
    if let Some(parent) = path.parent() {
        std::fs::create_dir_all(parent)?;
    }
    write_whole(path, &serde_json::to_vec_pretty(summary)?)
}

#[expect(clippy::needless_pass_by_value, reason = "map_err passes the error by value")]
pub(super) fn compare_failure(error: CompareError) -> Failure {
    Failure::usage(error.to_string(), None)
}
