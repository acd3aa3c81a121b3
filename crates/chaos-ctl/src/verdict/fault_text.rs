//! Summarises a fault in one line: `n2 killed; writes stopped for 48 ms; n1 leads`.

use std::time::Duration;

use chaos_files::fault::FaultResult;

use crate::output::TextWidth;

/// The line printed for a fault while the run is in progress.
pub(crate) fn line(fault: &FaultResult, start_us: u64, width: TextWidth) -> String {
    width.fold(&format!("{}  {}", number_and_time(fault, start_us), fault.sentence()), 16)
}

/// The one-based fault number, and its time since the workload started.
pub(super) fn number_and_time(fault: &FaultResult, start_us: u64) -> String {
    let at = Duration::from_micros(fault.at_mono_us.saturating_sub(start_us));
    format!("{:>4} {:>7.2} s", fault.number + 1, at.as_secs_f64())
}
