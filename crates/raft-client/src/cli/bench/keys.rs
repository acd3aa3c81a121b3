//! Keyboard input for the TUI.

use std::fs::File;
use std::io::Read as _;
use std::os::unix::fs::OpenOptionsExt as _;

use rustix::fs::OFlags;
use rustix::termios::{
    LocalModes, OptionalActions, SpecialCodeIndex, Termios, tcgetattr, tcgetpgrp, tcsetattr,
};
use tokio::io::unix::AsyncFd;

/// The keyboard, without echo. Dropping it restores the terminal's settings.
pub(super) struct Keys {
    tty: AsyncFd<File>,
    restore: SavedTermios,
}

/// The terminal's settings from before the run.
pub(super) struct SavedTermios {
    tty: File,
    original: Termios,
}

impl SavedTermios {
    /// Restores the settings and discards unread input, so that keystrokes meant for the TUI do not
    /// reach the shell.
    pub(super) fn restore(&self) {
        tcsetattr(&self.tty, OptionalActions::Flush, &self.original).ok();
    }
}

impl Keys {
    /// Returns `None` if there is no terminal, or the process is in the background.
    pub(super) fn open() -> Option<Self> {
        // Reopen the terminal: `O_NONBLOCK` applies to the open file description, and standard
        // input is shared with other processes.
        let flags = i32::try_from(OFlags::NONBLOCK.bits()).ok()?;
        let tty = File::options().read(true).custom_flags(flags).open("/dev/tty").ok()?;
        if tcgetpgrp(&tty).ok()? != rustix::process::getpgrp() {
            return None;
        }
        let original = tcgetattr(&tty).ok()?;
        let restore = SavedTermios { tty: tty.try_clone().ok()?, original: original.clone() };
        #[expect(deprecated, reason = "an owned descriptor stays valid until it is dropped")]
        let keys = Self { tty: AsyncFd::new(tty).ok()?, restore };
        let mut no_echo = original;
        no_echo.local_modes -= LocalModes::ECHO | LocalModes::ICANON;
        // Disable the suspend and quit keys, which would leave the alternate screen active. 0 means
        // no key.
        for code in [SpecialCodeIndex::VSUSP, SpecialCodeIndex::VQUIT] {
            no_echo.special_codes[code] = 0;
        }
        tcsetattr(&keys.restore.tty, OptionalActions::Now, &no_echo).ok()?;
        Some(keys)
    }

    /// A copy of the settings that a panic handler can restore.
    pub(super) fn restore(&self) -> Option<SavedTermios> {
        let SavedTermios { tty, original } = &self.restore;
        Some(SavedTermios { tty: tty.try_clone().ok()?, original: original.clone() })
    }

    /// Returns when `q` is pressed.
    pub(super) async fn quit(&self) {
        loop {
            let Ok(mut ready) = self.tty.readable().await else { break };
            let mut pressed = [0; 64];
            match ready.try_io(|tty| tty.get_ref().read(&mut pressed)) {
                Ok(Ok(0) | Err(_)) => break, // The terminal is gone. SIGHUP reports this.
                Ok(Ok(count)) if pressed[..count].contains(&b'q') => return,
                Ok(Ok(_)) | Err(_) => (),
            }
        }
        std::future::pending::<()>().await;
    }
}

impl Drop for Keys {
    fn drop(&mut self) {
        self.restore.restore();
    }
}
