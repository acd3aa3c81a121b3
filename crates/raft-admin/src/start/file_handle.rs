//! File handles, which tell a file from an earlier one with the same inode number.

use std::path::Path;

use nix::{NixPath as _, libc};

const HANDLE_BYTES_MAX: usize = libc::MAX_HANDLE_SZ as usize;

/// A `file_handle` with room for its variable-length part.
#[repr(C)]
struct Buffer {
    header: libc::file_handle,
    bytes: [u8; HANDLE_BYTES_MAX],
}

/// The file's opaque handle, which includes the inode's generation. `None` if the file system has
/// no handles.
#[expect(unsafe_code, reason = "name_to_handle_at has no safe interface")]
pub(super) fn file_handle(path: &Path) -> Option<Vec<u8>> {
    let handle_bytes = libc::MAX_HANDLE_SZ.cast_unsigned();
    let header = libc::file_handle { handle_bytes, handle_type: 0, f_handle: [] };
    let mut buffer = Buffer { header, bytes: [0; HANDLE_BYTES_MAX] };
    let mut mount_id = 0;
    let result = path.with_nix_path(|path| {
        let handle = (&raw mut buffer).cast();
        let flags = libc::AT_SYMLINK_FOLLOW;
        // SAFETY: the path ends with a NUL, and `handle_bytes` bytes follow the header.
        unsafe {
            libc::name_to_handle_at(libc::AT_FDCWD, path.as_ptr(), handle, &raw mut mount_id, flags)
        }
    });
    if result != Ok(0) {
        return None;
    }
    buffer.bytes.get(..buffer.header.handle_bytes as usize).map(<[u8]>::to_vec)
}
