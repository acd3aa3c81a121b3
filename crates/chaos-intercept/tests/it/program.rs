//! A standalone launcher binary.

use std::process::ExitCode;

fn main() -> ExitCode {
    chaos_intercept::run_if_launcher().unwrap_or(ExitCode::FAILURE)
}
