//! Reads a password from a file.

use std::fs::File;
use std::io::Read as _;
use std::path::Path;

use crate::owners::name_owner;
use crate::text;

/// Longer than any password. Bounds the read if the wrong file is given.
const FILE_BYTES_MAX: u64 = 1 << 10;

/// Returns the file's only line, without the line ending. Errors include the path, but never the
/// contents.
pub fn read(path: &Path) -> Result<String, String> {
    let error =
        |reason: &dyn std::fmt::Display| format!("the password file {} {reason}", path.display());
    // The user may have passed the password itself instead of a file name, so do not echo it.
    if path.components().count() == 1 && !path.exists() {
        return Err("password file not found in the working directory".to_owned());
    }
    let mut bytes = Vec::new();
    File::open(path)
        .and_then(|file| file.take(FILE_BYTES_MAX).read_to_end(&mut bytes))
        .map_err(|reason| error(&format_args!("cannot be read: {}", name_owner(path, reason))))?;
    let text =
        text::decode(&bytes).map_err(|reason| error(&format_args!("cannot be read: {reason}")))?;
    match text.trim_end_matches(['\r', '\n']) {
        "" => Err(error(&"is empty")),
        line if line.contains(['\n', '\0']) || bytes.len() as u64 == FILE_BYTES_MAX => {
            Err(error(&"is not a single short line of UTF-8"))
        }
        line => Ok(line.to_owned()),
    }
}

/// Warns if the password has a leading or trailing space. On Windows, `echo secret > file` adds
/// one.
pub fn warning(path: &Path, password: &str) -> Option<String> {
    (password.trim() != password).then(|| {
        format!(
            "the password in {} begins or ends with a space, which is part of the password",
            path.display()
        )
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_password_is_the_same_in_every_encoding_and_is_never_altered() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("password");
        let read_back = |bytes: &[u8]| {
            std::fs::write(&path, bytes).unwrap();
            read(&path).ok()
        };
        for bytes in
            [&b"p\xc3\xa9\n"[..], b"\xef\xbb\xbfp\xc3\xa9\r\n", b"\xff\xfep\0\xe9\0\r\0\n\0"]
        {
            assert_eq!(read_back(bytes).as_deref(), Some("pé"));
        }
        for bytes in [&b"p\xe9\n"[..], b"p\0w\0", b"\xff\xfep\0w"] {
            assert_eq!(read_back(bytes), None);
        }
    }
}
