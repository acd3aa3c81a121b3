//! Finds synchronous files that the node has also written through a short-lived ordinary
//! descriptor, which a scan of the open descriptors would miss.
//!
//! The launcher sees each synchronous `open`. inotify reports each close of a writable descriptor.
//! More closes than opens therefore prove that there was another writer.

use std::collections::BTreeMap;
use std::io;
use std::mem::MaybeUninit;
use std::os::fd::OwnedFd;
use std::path::Path;

use rustix::fs::inotify::{self, CreateFlags, ReadFlags, WatchFlags};
use rustix::io::Errno;

use super::files::FileId;

/// The watched files. The inotify instance is created on demand, because each user has only a few.
#[derive(Debug, Default)]
pub(super) struct WriterWatch {
    inotify: Option<OwnedFd>,
    /// Each file, and its synchronous descriptors that have not been closed, by watch descriptor.
    files: BTreeMap<i32, (FileId, u64)>,
}

impl WriterWatch {
    /// Records that the file at `path` has been opened for synchronous writes.
    pub(super) fn record_open(&mut self, id: FileId, path: &Path) -> io::Result<()> {
        let inotify = match &mut self.inotify {
            Some(inotify) => inotify,
            none => none.insert(inotify::init(CreateFlags::CLOEXEC | CreateFlags::NONBLOCK)?),
        };
        // The kernel merges equal events in a row, so the opens keep the closes apart.
        let watch = inotify::add_watch(inotify, path, WatchFlags::OPEN | WatchFlags::CLOSE_WRITE)?;
        let (_, open) = self.files.entry(watch).or_insert((id, 0));
        *open += 1;
        Ok(())
    }

    /// The files for which another writer has been closed since the last call.
    pub(super) fn take_mixed(&mut self) -> io::Result<Vec<FileId>> {
        let Some(inotify) = &self.inotify else { return Ok(Vec::new()) };
        let mut buffer = [MaybeUninit::uninit(); 4096];
        let mut events = inotify::Reader::new(inotify, &mut buffer);
        let mut mixed = Vec::new();
        loop {
            let event = match events.next() {
                Ok(event) => event,
                Err(Errno::AGAIN) => return Ok(mixed),
                Err(error) => return Err(error.into()),
            };
            if event.events().contains(ReadFlags::IGNORED) {
                self.files.remove(&event.wd());
            } else if event.events().contains(ReadFlags::CLOSE_WRITE)
                && let Some((id, open)) = self.files.get_mut(&event.wd())
            {
                match open.checked_sub(1) {
                    Some(rest) => *open = rest,
                    None => mixed.push(*id),
                }
            }
        }
    }
}
