//! Shared test utilities.

use std::path::Path;
use std::process::Command;
use std::sync::LazyLock;

use lin_check::{History, Operation};
use test_support::{has_python, output, text};

pub(crate) fn history(operations: &[Operation]) -> History {
    let mut history = History::new();
    for operation in operations {
        history.push(operation.clone()).unwrap();
    }
    history
}

/// A command that runs `scripts/verify_certificate.py` in this directory, or `None` without
/// python3.
pub(crate) fn script(dir: &Path) -> Option<Command> {
    // `python3` may be a version manager's shim, which takes longer than Python itself.
    static PYTHON: LazyLock<String> = LazyLock::new(|| {
        let mut python = Command::new("python3");
        text(&output(python.args(["-c", "import sys; print(sys.executable, end='')"])).stdout)
    });
    if !has_python() {
        return None;
    }
    let script = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../scripts/verify_certificate.py");
    let mut command = Command::new(&*PYTHON);
    command.arg(script).current_dir(dir);
    Some(command)
}
