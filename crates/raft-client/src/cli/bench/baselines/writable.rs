//! Preflight checks that a run's files can be written.

use std::fs::{self, File, OpenOptions};
use std::io::{self, BufRead as _, BufReader, Read as _, Write as _};
use std::path::{Path, PathBuf};

use serde_json::Value;

/// Maximum length of a history's first line.
const LINE_BYTES_MAX: u64 = 64 << 20;

/// File systems allow names of up to 255 bytes, and temporary names are slightly longer than final
/// ones.
const NAME_BYTES_MAX: usize = 250;

/// Checks that a file could be written at `path` once missing directories are created. For a new
/// file, also checks that `bytes` fit on the disk. Returns the reason on failure.
pub(super) fn check(path: &Path, bytes: usize) -> Result<(), String> {
    let describe = |error: io::Error| error.to_string();
    if path.components().any(|part| part.as_os_str().len() > NAME_BYTES_MAX) {
        return Err("file name too long".to_owned());
    }
    match fs::metadata(path) {
        Ok(metadata) if metadata.is_dir() => return Err("it is a directory".to_owned()),
        Ok(metadata) if !metadata.is_file() => return Ok(()), // Opening a pipe would block.
        Ok(_) => return OpenOptions::new().append(true).open(path).map(drop).map_err(describe),
        Err(error) if error.kind() != io::ErrorKind::NotFound => return Err(describe(error)),
        Err(_) => (),
    }
    if let Some(reason) = dangling_link_error(path) {
        return Err(reason);
    }
    let parents = path.ancestors().skip(1);
    let parents = parents.map(|dir| if dir == Path::new("") { Path::new(".") } else { dir });
    for dir in parents {
        match fs::metadata(dir) {
            Ok(metadata) if !metadata.is_dir() => {
                return Err(format!("{} is not a directory", dir.display()));
            }
            Ok(_) => {
                let probe = dir.join(format!(".raft-bench-{}", std::process::id()));
                let failed = |error: io::Error| format!("in {}: {error}", dir.display());
                let created = OpenOptions::new().write(true).create_new(true).open(&probe);
                let written = created.map_err(failed)?.write_all(&vec![b'\n'; bytes]);
                fs::remove_file(&probe).map_err(describe)?;
                return written.map_err(failed);
            }
            Err(error) if error.kind() != io::ErrorKind::NotFound => return Err(describe(error)),
            Err(_) => {
                if let Some(reason) = dangling_link_error(dir) {
                    return Err(reason);
                }
            }
        }
    }
    Err("it has no parent directory".to_owned())
}

/// Returns an error message if the path is a dangling symlink.
fn dangling_link_error(path: &Path) -> Option<String> {
    let target = fs::read_link(path).ok()?;
    Some(format!("{} is a link to {}, which does not exist", path.display(), target.display()))
}

/// Creates a new directory and any missing parents. Appends a number if a run that finished in the
/// same second has taken the name.
pub(super) fn create_unique_dir(dir: &Path, name: &str) -> io::Result<PathBuf> {
    fs::create_dir_all(dir)?;
    for number in 1_u64.. {
        let path = match number {
            1 => dir.join(name),
            _ => dir.join(format!("{name}-{number}")),
        };
        match fs::create_dir(&path) {
            Ok(()) => return Ok(path),
            Err(error) if error.kind() == io::ErrorKind::AlreadyExists => (),
            Err(error) => return Err(error),
        }
    }
    unreachable!("there are more numbers than directories")
}

/// Returns an error message if the file contains other data, which a history must not overwrite.
pub(super) fn overwrite_error(path: &Path) -> Option<&'static str> {
    let metadata = fs::metadata(path).ok()?;
    if !metadata.is_file() || metadata.len() == 0 {
        return None; // Nothing is lost, for example if this is a pipe.
    }
    let mut line = Vec::new();
    let read = File::open(path)
        .and_then(|file| BufReader::new(file.take(LINE_BYTES_MAX)).read_until(b'\n', &mut line));
    let entry: Value = serde_json::from_slice(&line).unwrap_or_default();
    let is_entry =
        read.is_ok() && ["process", "called_ns"].iter().all(|field| entry[field].is_u64());
    (!is_entry).then_some("the file exists, but is not a history")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn unwritable_path_is_found_before_the_run() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("a/b/c.json");
        assert_eq!(check(&path, 1), Ok(()));
        assert_eq!(fs::read_dir(dir.path()).unwrap().count(), 0, "nothing is left behind");
        fs::write(dir.path().join("a"), "").unwrap();
        assert!(check(&path, 1).is_err(), "a file is in the way");
        assert_eq!(check(dir.path(), 1), Err("it is a directory".to_owned()));
        assert!(check(&dir.path().join("x".repeat(300)), 1).is_err(), "a name that is too long");
        assert!(check(Path::new("/proc/nothing/there"), 1).is_err());
        let link = dir.path().join("link");
        std::os::unix::fs::symlink("/not/mounted", &link).unwrap();
        for path in [link.clone(), link.join("b/c.json")] {
            let reason = check(&path, 1).unwrap_err();
            assert!(
                reason.ends_with("link is a link to /not/mounted, which does not exist"),
                "{reason}"
            );
        }
    }

    #[test]
    fn every_run_gets_a_directory_of_its_own() {
        let dir = tempfile::tempdir().unwrap();
        let base = dir.path().join("bench");
        let created: Vec<PathBuf> =
            (0..3).map(|_| create_unique_dir(&base, "noon").unwrap()).collect();
        assert_eq!(created, ["noon", "noon-2", "noon-3"].map(|name| base.join(name)));
        assert!(create_unique_dir(&base.join("x".repeat(300)), "noon").is_err());
    }

    #[test]
    fn only_a_history_is_replaced_by_a_history() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("ops.jsonl");
        let judged = |content: &str| {
            fs::write(&path, content).unwrap();
            overwrite_error(&path).is_none()
        };
        assert!(overwrite_error(&dir.path().join("none")).is_none());
        assert!(judged(""));
        assert!(judged("{\"process\":1,\"called_ns\":5}\nhalf"));
        assert!(!judged("a thesis"));
        assert!(!judged("{\"process\":1}\n"));
    }
}
