//! Copies a system file and its scripts into a run directory, so that the run can be replayed on
//! another machine.
//!
//! Run directories become CI artifacts, so only files that the system names are copied, and none
//! that looks private.

use std::collections::BTreeSet;
use std::fs;
use std::io;
use std::os::unix::fs::PermissionsExt as _;
use std::path::{Component, Path, PathBuf};

use super::SystemFile;
use crate::process::ownership::SYSTEM_FILES_DIR;

/// The name of the system file's copy.
const FILE_NAME: &str = "system.yaml";

/// A larger file is a binary or a data set.
const FILE_BYTES_MAX: u64 = 1 << 20;
const FILES_MAX: usize = 100;

/// The system file that a run has saved.
pub(crate) fn saved_file(run_dir: &Path) -> Option<PathBuf> {
    // Up to version 0.1.5, a run saved no scripts.
    let files = [run_dir.join(SYSTEM_FILES_DIR).join(FILE_NAME), run_dir.join(FILE_NAME)];
    files.into_iter().find(|file| file.is_file())
}

impl SystemFile {
    /// Saves the file and its scripts. Does nothing for a built-in system.
    pub(crate) fn save(&self, run_dir: &Path) -> io::Result<()> {
        let Some((path, source)) = self.path.as_ref().zip(self.source.as_ref()) else {
            return Ok(());
        };
        let text = raft_console::text::decode(&fs::read(source)?).map_err(io::Error::other)?;
        let here = path.parent().unwrap_or(path);
        let dir = run_dir.join(SYSTEM_FILES_DIR);
        fs::create_dir_all(&dir)?;
        for name in &scripts(here, &text) {
            let copy = dir.join(name);
            fs::create_dir_all(copy.parent().unwrap_or(&dir))?;
            fs::copy(here.join(name), copy)?;
        }
        fs::write(dir.join(FILE_NAME), &text)?;
        fs::write(run_dir.join(FILE_NAME), &text)
    }
}

/// The files that a system file names below `$HERE`, and the modules that those import. The
/// paths are relative to `here`.
fn scripts(here: &Path, system_text: &str) -> BTreeSet<PathBuf> {
    let mut pending = references(system_text);
    let mut scripts = BTreeSet::new();
    while let Some(name) = pending.pop().filter(|_| scripts.len() < FILES_MAX) {
        if scripts.contains(&name) || name == Path::new(FILE_NAME) {
            continue;
        }
        let Some(text) = read_public(here, &name) else { continue };
        pending.extend(references(&text));
        pending.extend(mentioned_neighbours(here, &name, &text));
        scripts.insert(name);
    }
    scripts
}

/// The paths that may follow `$HERE/` in a text. Each may end with its word or with its quotes.
fn references(text: &str) -> Vec<PathBuf> {
    let ends_word = |letter: char| !letter.is_alphanumeric() && !"_.+/-".contains(letter);
    let rests = ["$HERE", "${HERE}"].into_iter().flat_map(|name| text.split(name).skip(1));
    let rests = rests.filter_map(|rest| rest.trim_start_matches('"').strip_prefix('/'));
    let paths = rests.flat_map(|rest| [rest.split(ends_word).next(), rest.split('"').next()]);
    paths.flatten().map(PathBuf::from).collect()
}

/// Reads a small text file, unless it is hidden, outside `here`, or unreadable for other users.
fn read_public(here: &Path, name: &Path) -> Option<String> {
    let is_visible = |part| matches!(part, Component::Normal(part) if !part.as_encoded_bytes().starts_with(b"."));
    let path = here.join(name);
    let metadata = fs::metadata(&path).ok()?;
    let is_public = name.components().all(is_visible) && metadata.permissions().mode() & 0o044 != 0;
    if !is_public || !metadata.is_file() || FILE_BYTES_MAX < metadata.len() {
        return None;
    }
    fs::read_to_string(path).ok().filter(|text| !text.contains("PRIVATE KEY-----"))
}

/// The files next to a script that have its extension, and whose name is a word of one of its
/// import statements.
fn mentioned_neighbours(here: &Path, script: &Path, text: &str) -> Vec<PathBuf> {
    let Some(extension) = script.extension() else { return Vec::new() };
    let is_import =
        |line: &&str| ["import", "require", "source "].iter().any(|word| line.contains(word));
    let is_separator = |letter: char| !letter.is_alphanumeric() && !"_-".contains(letter);
    let words = text.lines().filter(is_import).flat_map(|line| line.split(is_separator));
    let names = words.filter(|word| !word.is_empty());
    let names = names.map(|word| script.with_file_name(word).with_extension(extension));
    names.filter(|name| here.join(name).is_file()).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_named_and_imported_public_scripts_are_saved() {
        let dir = tempfile::tempdir().unwrap();
        let here = dir.path().join("here");
        fs::create_dir_all(here.join("bin")).unwrap();
        for (name, content, mode) in [
            ("client.py", &b"from lines import serve\n# unrelated"[..], 0o644),
            ("lines.py", b"import client", 0o644),
            ("unrelated.py", b"", 0o644),
            ("bin/start.sh", b"exec server $HERE/server.conf", 0o755),
            ("server.conf", b"", 0o644),
            ("zwölf knoten.sh", b"", 0o644),
            ("server", b"\x7fELF\xff", 0o755),
            (".env", b"PASSWORD=1", 0o644),
            ("token", b"1", 0o600),
            ("tls.key", b"-----BEGIN PRIVATE KEY-----", 0o644),
            ("../outside", b"", 0o644),
        ] {
            fs::write(here.join(name), content).unwrap();
            fs::set_permissions(here.join(name), fs::Permissions::from_mode(mode)).unwrap();
        }
        let text = r#"python3 "$HERE/client.py"; "$HERE"/bin/start.sh ${HERE}/server $HERE/.env
            $HERE/token $HERE/tls.key $HERE/../outside $HERE/missing $HERE/bin
            "$HERE/zwölf knoten.sh" "#;
        let names: Vec<PathBuf> = scripts(&here, text).into_iter().collect();
        assert_eq!(
            names,
            ["bin/start.sh", "client.py", "lines.py", "server.conf", "zwölf knoten.sh"]
                .map(PathBuf::from)
        );
    }
}
