//! Keeps a node's files usable by its service account when root starts it manually.

use std::io;
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, absolute};

use nix::unistd::{Gid, Uid, geteuid, setfsgid, setfsuid};
use rustix::process::{
    dumpable_behavior, parent_process_death_signal, set_dumpable_behavior,
    set_parent_process_death_signal,
};
use rustix::thread::{CapabilitySet, capabilities, set_capabilities};

/// If running as root, makes new files belong to the owner of the node's data. Without data, this
/// is the owner of the directory or its nearest existing ancestor. The process keeps all root
/// capabilities.
///
/// This applies to the calling thread, and to the threads that it starts later.
pub(crate) fn adopt_file_owner(data_dir: &Path) {
    if geteuid().is_root()
        && let Err(error) = set_fs_owner(data_dir)
    {
        tracing::warn!(%error, "new files in {} will be owned by root", data_dir.display());
    }
}

fn set_fs_owner(data_dir: &Path) -> io::Result<()> {
    let identity = absolute(data_dir.join("IDENTITY"))?;
    let Some(owner) = identity.ancestors().find_map(|path| path.metadata().ok()) else {
        return Ok(());
    };
    let caps = capabilities(None)?;
    // In a container, root may not have these, and would lose access to its own files.
    let needed = CapabilitySet::SETUID | CapabilitySet::DAC_OVERRIDE | CapabilitySet::FOWNER;
    if owner.uid() == 0 || !caps.effective.contains(needed) {
        return Ok(());
    }
    let death_signal = parent_process_death_signal()?;
    let dumpable = dumpable_behavior()?;
    setfsgid(Gid::from_raw(owner.gid()));
    setfsuid(Uid::from_raw(owner.uid()));
    // The kernel resets these three when the fsuid changes.
    set_capabilities(None, caps)?;
    set_parent_process_death_signal(death_signal)?;
    Ok(set_dumpable_behavior(dumpable)?)
}
