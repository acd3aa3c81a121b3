//! Corruption of durable data: flipped bits, zeroed and unreadable blocks, and truncated and
//! deleted files.
//!
//! Corruption is an overlay on the intact data, so that it can be undone, as by an operator who
//! restores a file. A write heals the sectors that it covers. A disk has one corrupt file at most.

use std::collections::BTreeSet;
use std::io;
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use super::file::{Inode, SECTOR, lock_inode};
use super::{Entry, SimDisk, State, io_faults, split};
use crate::rng::Rng;

/// File systems and disks lose data in blocks of this size.
const BLOCK: usize = 4 << 10;

/// A bit flip that [`SimDisk::mend`] can undo.
pub struct Flip(());

/// The data to corrupt.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Target {
    AnyFile,
    LastWrite,
    NewestSnapshot,
}

/// The kinds of corruption.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Corruption {
    FlippedBit,
    ZeroedBlock,
    UnreadableBlock,
    Truncated,
    Deleted,
}

impl Corruption {
    pub(crate) const ALL: &[Self] = &[
        Self::FlippedBit,
        Self::ZeroedBlock,
        Self::UnreadableBlock,
        Self::Truncated,
        Self::Deleted,
    ];
}

/// The corrupt file of a disk.
pub(super) struct CorruptFile {
    pub(super) path: PathBuf,
    pub(super) inode: Inode,
}

impl CorruptFile {
    fn has_extension(&self, wanted: &str) -> bool {
        self.path.extension().is_some_and(|extension| extension == wanted)
    }
}

/// How a file differs from its intact content.
pub(super) struct Overlay {
    pub(super) kind: Corruption,
    range: Range<usize>,
    /// The bit that is flipped.
    bits: u8,
    /// The sectors that have been written since.
    healed: BTreeSet<usize>,
    /// The length of a truncated file.
    pub(super) len_max: usize,
}

impl Overlay {
    fn new(kind: Corruption, at: usize, rng: &mut Rng) -> Self {
        let block = at - at % BLOCK;
        let range = match kind {
            Corruption::FlippedBit => at..at + 1,
            Corruption::ZeroedBlock | Corruption::UnreadableBlock => block..block + BLOCK,
            Corruption::Truncated => at..usize::MAX,
            Corruption::Deleted => 0..0,
        };
        let len_max = if kind == Corruption::Truncated { at } else { usize::MAX };
        Self { kind, range, bits: 1 << rng.below(8), healed: BTreeSet::new(), len_max }
    }

    /// Corrupts the bytes that were read from `offset`.
    pub(super) fn on_read(&self, offset: usize, bytes: &mut [u8]) -> io::Result<()> {
        let overlap = self.range.start.max(offset)..self.range.end.min(offset + bytes.len());
        for at in overlap.filter(|at| !self.healed.contains(&(at / SECTOR))) {
            match self.kind {
                Corruption::FlippedBit => bytes[at - offset] ^= self.bits,
                Corruption::ZeroedBlock | Corruption::Truncated => bytes[at - offset] = 0,
                Corruption::UnreadableBlock => return Err(io_faults::eio()),
                Corruption::Deleted => (),
            }
        }
        Ok(())
    }

    pub(super) fn on_write(&mut self, range: Range<usize>) {
        self.healed.extend(range.start / SECTOR..range.end.div_ceil(SECTOR));
        self.len_max = self.len_max.max(range.end);
    }

    /// Whether this could pass for a torn write at `offset`.
    fn resembles_torn_write(&self, offset: usize) -> bool {
        matches!(self.kind, Corruption::FlippedBit | Corruption::ZeroedBlock)
            && offset < self.range.end
    }
}

impl State {
    /// All files, sorted by path.
    fn files(&self) -> Vec<CorruptFile> {
        let mut files = Vec::new();
        for (dir, directory) in &self.dirs {
            for (name, entry) in &directory.live {
                if let Entry::File(inode) = entry {
                    files.push(CorruptFile { path: dir.join(name), inode: Arc::clone(inode) });
                }
            }
        }
        files
    }

    fn find(&self, target: Target, rng: &mut Rng) -> Option<CorruptFile> {
        let mut files = self.files();
        match target {
            Target::AnyFile if files.is_empty() => None,
            Target::AnyFile => Some(files.swap_remove(rng.below(files.len()))),
            Target::LastWrite => files.into_iter().rfind(|file| file.has_extension("log")),
            Target::NewestSnapshot => files.into_iter().rfind(|file| file.has_extension("snap")),
        }
    }

    fn corrupt(&mut self, file: CorruptFile, overlay: Overlay) {
        if overlay.kind == Corruption::Deleted {
            self.set_link(&file.path, None);
        }
        lock_inode(&file.inode).overlay = Some(overlay);
        self.corrupt_file = Some(file);
    }

    fn restore(&mut self) {
        let Some(CorruptFile { path, inode }) = self.corrupt_file.take() else { return };
        let was_deleted = lock_inode(&inode).is_deleted();
        // A deleted spare segment stays deleted. The node needs none, and may want to use its name
        // after a restart.
        let is_spare =
            path.file_name().is_some_and(|name| name.to_string_lossy().starts_with("spare-"));
        if was_deleted && is_spare {
            return;
        }
        lock_inode(&inode).overlay = None;
        if was_deleted {
            self.relink(&path, inode);
        }
    }

    /// Restores a deleted file, unless the node has created another with its name.
    pub(super) fn relink(&mut self, path: &Path, inode: Inode) {
        if self.files().iter().all(|file| file.path != path) {
            self.set_link(path, Some(inode));
        }
    }

    /// Durably adds or removes a name, as another process would.
    fn set_link(&mut self, path: &Path, inode: Option<Inode>) {
        let Ok((dir, name)) = split(path) else { return };
        let Ok(directory) = self.directory(dir) else { return };
        match inode {
            Some(inode) => directory.live.insert(name, Entry::File(inode)),
            None => directory.live.remove(&name),
        };
        directory.sync();
    }
}

impl SimDisk {
    /// Corrupts a file, after restoring the one that was corrupt before. Returns a description.
    pub(crate) fn corrupt(
        &self,
        target: Target,
        kind: Corruption,
        rng: &mut Rng,
    ) -> Option<String> {
        let mut state = self.state();
        state.restore();
        let file = state.find(target, rng)?;
        let content = lock_inode(&file.inode);
        let at = match content.last_append() {
            Some(start) if target == Target::LastWrite => start + rng.below(32),
            _ => content.draw_offset(rng),
        };
        drop(content);
        let description = format!("{kind:?} at byte {at} of {}", file.path.display());
        state.corrupt(file, Overlay::new(kind, at, rng));
        Some(description)
    }

    /// Whether a file was corrupted and not restored. The node may have repaired it since.
    pub(crate) fn was_corrupted(&self) -> bool {
        self.state().corrupt_file.is_some()
    }

    /// Whether the corruption has deleted the newest WAL segment.
    pub(crate) fn is_active_segment_deleted(&self) -> bool {
        let state = self.state();
        let Some(deleted) = &state.corrupt_file else { return false };
        let is_newer = |file: &CorruptFile| file.has_extension("log") && deleted.path < file.path;
        lock_inode(&deleted.inode).is_deleted()
            && deleted.has_extension("log")
            && !state.files().iter().any(is_newer)
    }

    /// Makes the deletion of the newest segment final, because a node has started without it. It
    /// held no acknowledged write, and restoring it would fork the log.
    pub(crate) fn forget_deleted_active_segment(&self) {
        if self.is_active_segment_deleted() {
            self.state().corrupt_file = None;
        }
    }

    /// Undoes the corruption.
    pub(crate) fn restore(&self) {
        self.state().restore();
    }

    /// Undoes the corruption if it could pass for a torn last write.
    pub(crate) fn restore_last_write(&self) {
        let mut state = self.state();
        let Some(CorruptFile { inode, .. }) = &state.corrupt_file else { return };
        let file = lock_inode(inode);
        let last_write = file.overlay.as_ref().zip(file.last_append());
        let is_ambiguous = last_write.is_some_and(|(overlay, at)| overlay.resembles_torn_write(at));
        drop(file);
        if is_ambiguous {
            state.restore();
        }
    }

    /// Flips a bit of data that has been durable for a while.
    pub fn rot(&self, rng: &mut Rng) -> Option<Flip> {
        let mut state = self.state();
        state.restore();
        let file = state.find(Target::AnyFile, rng)?;
        let at = lock_inode(&file.inode).draw_old_offset(rng)?;
        state.corrupt(file, Overlay::new(Corruption::FlippedBit, at, rng));
        Some(Flip(()))
    }

    /// Undoes a flip.
    pub fn mend(&self, _: &Flip) {
        self.restore();
    }
}
