//! Atomic file replacement, so that readers never see a partial write.

use std::fs::File;
use std::io::{self, BufWriter, Write};
use std::path::Path;

/// The name of a file starts and ends like this until it is complete.
const PARTIAL_PREFIX: &str = ".raft-";
const PARTIAL_SUFFIX: &str = ".part";

/// Whether this is the name of a file that [`write_whole`] has not completed.
pub fn is_partial(name: &str) -> bool {
    name.starts_with(PARTIAL_PREFIX) && name.ends_with(PARTIAL_SUFFIX)
}

/// Writes a file atomically, even if the disk is full. With concurrent writers, the last write
/// wins. Replaces a symbolic link rather than following it, and does not fsync.
pub fn write_whole(path: &Path, content: &[u8]) -> io::Result<()> {
    write_whole_with(path, |file| file.write_all(content))
}

/// Like [`write_whole`], for content that is too large to assemble in memory.
pub fn write_whole_with(
    path: &Path,
    write: impl FnOnce(&mut dyn Write) -> io::Result<()>,
) -> io::Result<()> {
    let dir = path.parent().unwrap_or(Path::new("."));
    // `tempfile_in` would create a file that only its owner can read.
    let create = |path: &Path| File::create_new(path);
    let mut file = tempfile::Builder::new()
        .prefix(PARTIAL_PREFIX)
        .suffix(PARTIAL_SUFFIX)
        .make_in(dir, create)?;
    let mut buffered = BufWriter::new(file.as_file_mut());
    write(&mut buffered)?;
    buffered.into_inner()?;
    file.persist(path).map(drop).map_err(|failed| failed.error)
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;

    #[test]
    fn write_whole_has_the_usual_mode_and_leaves_no_temporary_file() {
        let dir = tempfile::tempdir().unwrap();
        let file = dir.path().join("file");
        let taken = dir.path().join("taken");
        fs::write(&file, "old").unwrap();
        let usual = file.metadata().unwrap().permissions();
        write_whole(&file, b"new").unwrap();
        assert_eq!(fs::read(&file).unwrap(), b"new");
        assert_eq!(file.metadata().unwrap().permissions(), usual);
        fs::create_dir(&taken).unwrap();
        write_whole(&taken, b"new").unwrap_err();
        assert_eq!(fs::read_dir(dir.path()).unwrap().count(), 2);
    }
}
