//! Code that several tests share.

use std::path::Path;
use std::process::Command;
use std::sync::LazyLock;

use lin_check::{History, Operation};

pub(crate) fn history(operations: &[Operation]) -> History {
    let mut history = History::new();
    for operation in operations {
        history.push(operation.clone()).unwrap();
    }
    history
}

/// `scripts/verify_certificate.py`, to be run in this directory. Without python3, there is no
/// command.
pub(crate) fn script(dir: &Path) -> Option<Command> {
    // `python3` can be the script of a version manager, which takes longer than Python itself.
    static PYTHON: LazyLock<Option<String>> = LazyLock::new(|| {
        let mut python = Command::new("python3");
        let output = python.args(["-c", "import sys; print(sys.executable, end='')"]).output();
        String::from_utf8(output.ok().filter(|it| it.status.success())?.stdout).ok()
    });
    let Some(python) = &*PYTHON else {
        test_support::skip("python3 is not installed");
        return None;
    };
    let script = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../scripts/verify_certificate.py");
    let mut command = Command::new(python);
    command.arg(script).current_dir(dir);
    Some(command)
}
