//! Adds file ownership details to permission errors.

use std::io;
use std::path::Path;
#[cfg(unix)]
use std::{fs, os::unix::fs::MetadataExt as _, path::absolute};

/// Adds the owner and mode of `path` to a permission error. If the file is missing or inaccessible,
/// reports its nearest visible ancestor instead.
#[cfg(unix)]
pub fn name_owner(path: &Path, error: io::Error) -> io::Error {
    // An error that does not come from the operating system has its own explanation.
    if error.kind() != io::ErrorKind::PermissionDenied || error.raw_os_error().is_none() {
        return error;
    }
    let Ok(path) = absolute(path) else { return error };
    let visible =
        path.ancestors().find_map(|ancestor| Some((ancestor, fs::metadata(ancestor).ok()?)));
    let Some((file, metadata)) = visible else { return error };
    let owner = user_name(metadata.uid()).unwrap_or_else(|| format!("user {}", metadata.uid()));
    let mode = metadata.mode() & 0o777;
    let text = format!("{error}: {} belongs to {owner}, with mode {mode:03o}", file.display());
    io::Error::new(error.kind(), text)
}

/// Returns the error unchanged, because only Unix files have a uid and a mode.
#[cfg(not(unix))]
pub fn name_owner(_path: &Path, error: io::Error) -> io::Error {
    error
}

/// Looks the user up in `/etc/passwd` directly, because a statically linked binary cannot load NSS
/// modules.
#[cfg(unix)]
fn user_name(uid: u32) -> Option<String> {
    let users = fs::read_to_string("/etc/passwd").ok()?;
    users.lines().find_map(|line| {
        // Each line starts with `name:password:uid`.
        let mut fields = line.split(':');
        let name = fields.next()?;
        (fields.nth(1)?.parse() == Ok(uid)).then(|| name.to_owned())
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    const EACCES: i32 = 13;

    #[test]
    fn a_missing_file_is_explained_by_its_directory() {
        let denied = io::Error::from_raw_os_error(EACCES);
        let error = name_owner(Path::new("/proc/no/such/file"), denied);
        assert_eq!(error.kind(), io::ErrorKind::PermissionDenied);
        let text = error.to_string();
        assert!(text.contains(": /proc belongs to ") && text.ends_with("with mode 555"), "{text}");
    }
}
