//! Copies a system file and its scripts into a run directory, so that the run can be replayed on
//! another machine.
//!
//! Run directories become CI artifacts, so only files that the system names are copied, and none
//! that looks private.

use std::collections::BTreeMap;
use std::fs;
use std::io;
use std::os::unix::fs::MetadataExt as _;
use std::path::{Component, Path, PathBuf};

use super::SystemFile;
use crate::process::ownership::SYSTEM_FILES_DIR;

/// The name of the system file's copy.
const FILE_NAME: &str = "system.yaml";

/// Lists the files that the system names, whether or not they were copied.
const LIST_NAME: &str = ".needed";

/// A larger file is a binary or a data set.
const FILE_BYTES_MAX: u64 = 1 << 20;
const FILES_MAX: usize = 100;

/// The system file that a run has saved.
pub(crate) fn saved_file(run_dir: &Path) -> Option<PathBuf> {
    // Up to version 0.1.5, a run saved no scripts.
    let files = [run_dir.join(SYSTEM_FILES_DIR).join(FILE_NAME), run_dir.join(FILE_NAME)];
    files.into_iter().find(|file| file.is_file())
}

/// The files that a run's system needs, but that are not among its copies.
pub(crate) fn missing_files(run_dir: &Path) -> Vec<String> {
    let dir = run_dir.join(SYSTEM_FILES_DIR);
    let list = fs::read_to_string(dir.join(LIST_NAME)).unwrap_or_default();
    list.lines().filter(|name| !dir.join(name).is_file()).map(str::to_owned).collect()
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
        let mut list = String::new();
        for (name, is_public) in &named_files(here, &text) {
            list += &name.to_string_lossy();
            list.push('\n');
            if *is_public {
                let copy = dir.join(name);
                fs::create_dir_all(copy.parent().unwrap_or(&dir))?;
                fs::copy(here.join(name), copy)?;
            }
        }
        fs::write(dir.join(LIST_NAME), list)?;
        fs::write(dir.join(FILE_NAME), &text)?;
        fs::write(run_dir.join(FILE_NAME), &text)
    }
}

/// The files that a system file names below `$HERE`, and the modules that those import, each with
/// whether it may be copied. The paths are relative to `here`.
fn named_files(here: &Path, system_text: &str) -> BTreeMap<PathBuf, bool> {
    let mut pending = references(system_text);
    let mut files = BTreeMap::new();
    while let Some(name) = pending.pop().filter(|_| files.len() < FILES_MAX) {
        let is_new = !files.contains_key(&name) && name != Path::new(FILE_NAME);
        if !is_new || name.is_absolute() || !here.join(&name).is_file() {
            continue;
        }
        let text = read_public(here, &name);
        if let Some(text) = &text {
            pending.extend(references(text));
            pending.extend(mentioned_neighbours(here, &name, text));
        }
        files.insert(name, text.is_some());
    }
    files
}

/// The words outside comments that may be paths below `$HERE`.
fn references(text: &str) -> Vec<PathBuf> {
    let ends_word = |letter: char| !letter.is_alphanumeric() && !"_.+/-".contains(letter);
    let mut paths = Vec::new();
    for line in text.lines().filter(|line| !line.trim_start().starts_with('#')) {
        for rest in ["$HERE", "${HERE}"].into_iter().flat_map(|name| line.split(name).skip(1)) {
            match rest.trim_start_matches('"').strip_prefix('/') {
                // The path ends with its word or with its quotes.
                Some(path) => {
                    paths.extend(path.split(ends_word).take(1).chain(path.split('"').take(1)));
                }
                // After `cd $HERE`, any word may be a path.
                None => {
                    paths.extend(rest.split(ends_word).map(|word| word.trim_start_matches("./")));
                }
            }
        }
    }
    paths.into_iter().map(PathBuf::from).collect()
}

/// Reads a small text file, unless it is outside `here` or looks private.
fn read_public(here: &Path, name: &Path) -> Option<String> {
    let path = here.join(name).canonicalize().ok()?;
    // A symbolic link must not reveal a hidden file.
    let here = here.canonicalize().ok()?;
    let target = here.ancestors().find_map(|dir| path.strip_prefix(dir).ok())?;
    let metadata = fs::metadata(&path).ok()?;
    let is_public = is_visible(name) && is_visible(target) && metadata.mode() & 0o044 != 0;
    if !is_public || FILE_BYTES_MAX < metadata.len() {
        return None;
    }
    fs::read_to_string(path).ok().filter(|text| !text.contains("PRIVATE KEY-----"))
}

/// Whether a relative path leads downwards, and to neither a hidden file nor an environment file.
fn is_visible(path: &Path) -> bool {
    let is_plain = |part| matches!(part, Component::Normal(part) if !part.as_encoded_bytes().starts_with(b"."));
    path.components().all(is_plain) && path.extension().is_none_or(|extension| extension != "env")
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
    use std::os::unix::fs::{PermissionsExt as _, symlink};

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
            ("prod.env", b"PASSWORD=1", 0o644),
            ("node.py", b"", 0o644),
            ("token", b"1", 0o600),
            ("tls.key", b"-----BEGIN PRIVATE KEY-----", 0o644),
            ("../outside", b"", 0o644),
        ] {
            fs::write(here.join(name), content).unwrap();
            fs::set_permissions(here.join(name), fs::Permissions::from_mode(mode)).unwrap();
        }
        symlink(".env", here.join("link")).unwrap();
        let text = r#"python3 "$HERE/client.py"; "$HERE"/bin/start.sh ${HERE}/server $HERE/.env
            $HERE/token $HERE/tls.key $HERE/../outside $HERE/missing $HERE/bin
            "$HERE/zwölf knoten.sh" $HERE/prod.env $HERE/link
            # $HERE/unrelated.py
            cd "$HERE" && exec python3 ./node.py"#;
        let files = named_files(&here, text);
        let names = |wanted: bool| {
            let chosen = files.iter().filter(|(_, is_public)| **is_public == wanted);
            chosen.map(|(name, _)| name.to_str().unwrap()).collect::<Vec<_>>().join(", ")
        };
        let public = "bin/start.sh, client.py, lines.py, node.py, server.conf, zwölf knoten.sh";
        assert_eq!(names(true), public);
        assert_eq!(names(false), "../outside, .env, link, prod.env, server, tls.key, token");
    }
}
