//! Reads the control file, which specifies the faults to inject.

use std::io;
use std::path::{Path, PathBuf};

use chaos_files::disk::{CONTROL_FILE, Control};

/// Reads the control file.
pub(super) struct Source {
    path: PathBuf,
    /// The content of the file at the last read.
    last_content: Vec<u8>,
    /// Whether the last content was invalid and has not been reported yet, because the file may
    /// have been read while it was being written.
    has_unreported_error: bool,
}

impl Source {
    pub(super) fn new(dir: &Path) -> Self {
        Self { path: dir.join(CONTROL_FILE), last_content: Vec::new(), has_unreported_error: false }
    }

    /// Reads the initial settings. A missing file means no faults.
    pub(super) fn first(&mut self) -> Result<Control, String> {
        self.last_content = self.read()?;
        if self.last_content.is_empty() { Ok(Control::default()) } else { self.parse() }
    }

    /// Returns the control if the file has changed. An invalid file is reported only if the next
    /// read finds the same content, and only once.
    pub(super) fn poll(&mut self) -> Result<Option<Control>, String> {
        let content = self.read()?;
        let is_unchanged = content == self.last_content;
        self.last_content = content;
        let is_already_handled = is_unchanged && !self.has_unreported_error;
        if self.last_content.is_empty() || is_already_handled {
            return Ok(None);
        }
        let parsed = self.parse();
        self.has_unreported_error = parsed.is_err() && !is_unchanged;
        match parsed {
            Ok(control) => Ok(Some(control)),
            Err(_) if self.has_unreported_error => Ok(None),
            Err(error) => Err(error),
        }
    }

    fn read(&self) -> Result<Vec<u8>, String> {
        match std::fs::read(&self.path) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(Vec::new()),
            read => read.map_err(|error| format!("cannot read {}: {error}", self.path.display())),
        }
    }

    fn parse(&self) -> Result<Control, String> {
        let read = serde_json::from_slice(&self.last_content).map_err(|error| error.to_string());
        read.and_then(check).map_err(|reason| format!("{}: {reason}", self.path.display()))
    }
}

fn check(control: Control) -> Result<Control, String> {
    if let Some(key) = control.unknown.keys().next() {
        return Err(format!("unknown key `{key}`"));
    }
    match control {
        Control { generation: None, .. } => Err("`generation` is missing".to_owned()),
        Control { slow_sync_ms: Some([min, max]), .. } if max < min => {
            Err(format!("`slow_sync_ms` cannot be [{min},{max}]"))
        }
        Control { writeback, .. } if !(0.0..=1.0).contains(&writeback) => {
            Err(format!("`writeback` cannot be {writeback}"))
        }
        _ => Ok(control),
    }
}
