//! The time of the last complete backup. A file in the data directory keeps it across restarts.

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::{fs, thread};

use crate::process::clock::wall_ms;

const FILE: &str = "LAST_BACKUP";

#[derive(Debug, Default)]
pub(crate) struct LastBackup(Arc<Shared>);

#[derive(Debug, Default)]
struct Shared {
    path: PathBuf,
    seconds: AtomicU64,
    is_saving: AtomicBool,
}

impl LastBackup {
    /// A missing or unreadable file means that there was no backup, so that the alert fires.
    pub(crate) fn load(data_dir: &Path) -> Self {
        let path = data_dir.join(FILE);
        let seconds = fs::read_to_string(&path).ok().and_then(|text| text.trim().parse().ok());
        Self(Arc::new(Shared { path, seconds: seconds.unwrap_or(0).into(), ..Shared::default() }))
    }

    /// The time in seconds since the Unix epoch, or 0 if the node knows of no backup.
    pub(crate) fn seconds(&self) -> u64 {
        self.0.seconds.load(Ordering::Relaxed)
    }

    /// Records a backup. One thread at a time writes the file, because the disk may hang.
    pub(crate) fn record(&self) {
        let seconds = wall_ms() / 1000;
        self.0.seconds.store(seconds, Ordering::Relaxed);
        if self.0.is_saving.swap(true, Ordering::Acquire) {
            return;
        }
        let shared = Arc::clone(&self.0);
        let save = move || {
            if let Err(error) = fs::write(&shared.path, format!("{seconds}\n")) {
                tracing::warn!("could not write {}: {error}", shared.path.display());
            }
            shared.is_saving.store(false, Ordering::Release);
        };
        if thread::Builder::new().name("last backup".to_owned()).spawn(save).is_err() {
            self.0.is_saving.store(false, Ordering::Release);
        }
    }
}
