//! The mutated copy of the source tree. It lives in the target directory, and caches its builds
//! between runs.

use std::collections::{BTreeMap, BTreeSet};
use std::ffi::OsStr;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::{fs, io};

use super::bugs::{Finder, Mutant, additions};
use super::choices::{replace, with_choices};

/// The crates that receive the `deliberate_bug` module, which selects the mutant. All other mutated
/// crates use the one in raft-core.
const SWITCHES: [&str; 3] =
    ["crates/raft-core/src/", "crates/raft-kv/src/", "crates/raft-sdk/src/"];

/// A copy of the source tree.
pub(crate) struct Copy {
    /// The root of the copy.
    pub(super) root: PathBuf,
    target: PathBuf,
}

impl Copy {
    /// Writes the copy, or brings it up to date.
    pub(super) fn write(mutants: &[Mutant]) -> io::Result<Self> {
        let source = source()?;
        let target = std::env::var_os("CARGO_TARGET_DIR");
        let target = std::path::absolute(target.map_or(source.join("target"), PathBuf::from))?;
        let root = target.join("mutants-source");
        // With a shared target directory, cargo would mistake the copy's crates for the originals.
        let copy = Self { target: root.join("target"), root };
        let changed = changed_files(mutants)?;
        let mut names = BTreeSet::new();
        collect(&source, Path::new(""), &mut names)?;
        for name in &names {
            if !changed.contains_key(name) {
                copy.put(name, &fs::read(source.join(name))?)?;
            }
        }
        for (name, text) in &changed {
            copy.put(name, text.as_bytes())?;
        }
        names.extend(changed.into_keys());
        let mut existing = BTreeSet::new();
        collect(&copy.root, Path::new(""), &mut existing)?;
        for name in existing.difference(&names) {
            fs::remove_file(copy.root.join(name))?;
        }
        Ok(copy)
    }

    /// Writes a file only if it has changed, to avoid needless rebuilds.
    fn put(&self, name: &Path, content: &[u8]) -> io::Result<()> {
        let path = self.root.join(name);
        if fs::read(&path).is_ok_and(|old| old == content) {
            return Ok(());
        }
        fs::create_dir_all(path.parent().unwrap_or(&self.root))?;
        fs::write(path, content)
    }

    /// Builds the simulator, and all tests that must find mutants.
    pub(super) fn build(&self, finders: &BTreeSet<Finder>) -> io::Result<()> {
        self.cargo("build", &["--package", "raft-sim"])?;
        let targets: BTreeSet<_> =
            finders.iter().filter_map(test_of).map(|(target, _)| target).collect();
        for target in targets {
            self.cargo("test", &[&target[..], &["--no-run"]].concat())?;
        }
        Ok(())
    }

    /// Runs cargo in the copy, and expects success.
    fn cargo(&self, verb: &str, arguments: &[&str]) -> io::Result<()> {
        let output = self.cargo_command(verb).args(arguments).output()?;
        if output.status.success() {
            return Ok(());
        }
        let printed = String::from_utf8_lossy(&output.stderr);
        let at = printed.find("\nerror").unwrap_or(0);
        let root = self.root.display();
        Err(io::Error::other(format!("the copy in {root} does not compile:\n{}", &printed[at..])))
    }

    fn cargo_command(&self, verb: &str) -> Command {
        let mut command = Command::new(std::env::var_os("CARGO").unwrap_or("cargo".into()));
        command.current_dir(&self.root).arg(verb).args(["--quiet", "--locked"]);
        command.args(["--profile", "mutants", "--target-dir"]).arg(&self.target);
        command
    }

    /// The copy's simulator, with this mutant enabled.
    pub(super) fn simulator(&self, mutant: Option<&str>) -> Command {
        let mut command = Command::new(self.target.join("mutants/raft-sim"));
        command.env("RAFT_MUTANT", mutant.unwrap_or_default());
        command
    }

    /// The test that a finder specifies, with this mutant enabled.
    pub(super) fn test(&self, finder: &Finder, mutant: Option<&str>) -> Option<Command> {
        let (target, name) = test_of(finder)?;
        let mut command = self.cargo_command("test");
        command.args(target).args(["--", "--exact", &name]);
        command.env("RAFT_MUTANT", mutant.unwrap_or_default());
        Some(command)
    }
}

/// The cargo arguments that select a test's binary, and the test name.
fn test_of(finder: &Finder) -> Option<(Vec<&str>, String)> {
    match finder {
        Finder::Simulation | Finder::Explore(_) => None,
        Finder::Script(name) => {
            let name = format!("scripts::{}", name.replace('/', "::"));
            Some((vec!["--package", "raft-core", "--test", "it"], name))
        }
        Finder::Test(package, name) if name.contains("tests::") => {
            Some((vec!["--package", package, "--lib"], name.clone()))
        }
        Finder::Test(package, name) => {
            Some((vec!["--package", package, "--test", "it"], name.clone()))
        }
    }
}

fn source() -> io::Result<PathBuf> {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../..").canonicalize()
}

/// Reads a file in the source tree. Errors include the file name.
pub(super) fn source_text(name: &Path) -> io::Result<String> {
    let with_path = |error| io::Error::other(format!("{}: {error}", name.display()));
    fs::read_to_string(source()?.join(name)).map_err(with_path)
}

/// The files that differ in the copy, with their content.
pub(super) fn changed_files(mutants: &[Mutant]) -> io::Result<BTreeMap<PathBuf, String>> {
    let with_path =
        |file: &str, description: String| io::Error::other(format!("{file}: {description}"));
    let mut files = BTreeMap::new();
    for edit in additions()? {
        let path = PathBuf::from(&edit.file);
        let text = files.remove(&path).map_or_else(|| source_text(&path), Ok)?;
        files.insert(
            path,
            replace(&text, &edit).map_err(|description| with_path(&edit.file, description))?,
        );
    }

    let mut edits: BTreeMap<&str, Vec<_>> = BTreeMap::new();
    for (number, mutant) in mutants.iter().enumerate() {
        for edit in &mutant.places {
            edits.entry(&edit.file).or_default().push((number, edit));
        }
    }
    for (file, edits) in edits {
        let path = PathBuf::from(file);
        let text = files.remove(&path).map_or_else(|| source_text(&path), Ok)?;
        let has_switch = SWITCHES.iter().any(|dir| file.starts_with(dir));
        let at = if has_switch { "crate" } else { "raft_core" };
        let text = with_choices(&text, &edits, &format!("{at}::deliberate_bug::number()"));
        files.insert(path, text.map_err(|description| with_path(file, description))?);
    }

    let list: Vec<&str> = mutants.iter().map(|mutant| mutant.name.as_str()).collect();
    let switch = source_text(Path::new("crates/raft-sim/mutants/deliberate_bug.rs"))?
        .replace("= &[];", &format!("= &{list:?};"));
    files.extend(SWITCHES.map(|dir| (Path::new(dir).join("deliberate_bug.rs"), switch.clone())));
    Ok(files)
}

/// Collects the paths of all files in `dir`, except hidden files and build output.
fn collect(root: &Path, dir: &Path, names: &mut BTreeSet<PathBuf>) -> io::Result<()> {
    for entry in fs::read_dir(root.join(dir))? {
        let entry = entry?;
        let name = entry.file_name();
        // A module may also be called `target`.
        let is_build = name == OsStr::new("target") && !dir.ends_with("src");
        if name.as_encoded_bytes().starts_with(b".") || is_build {
            continue;
        }
        let path = dir.join(&name);
        if entry.file_type()?.is_dir() {
            collect(root, &path, names)?;
        } else {
            names.insert(path);
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::mutants_command::bugs::FILES;

    #[test]
    fn every_definition_file_is_read() {
        for entry in fs::read_dir(source().unwrap().join("crates/raft-sim/mutants")).unwrap() {
            let name = entry.unwrap().file_name().into_string().unwrap();
            if let Some(stem) = name.strip_suffix(".yaml") {
                assert!(stem == "additions" || FILES.contains(&stem), "{name} is not in FILES");
            }
        }
    }
}
