//! Describes the first sign of a failed check, for the list of violations and for the timeline.

use chaos_files::check::CheckId;
use chaos_files::results::Results;

use crate::text;

/// When the run first went wrong, and how. `None` if no failed check has a timestamp.
pub(crate) fn description(results: &Results) -> Option<String> {
    let symptom = results.first_symptom.as_ref()?;
    let at = text::timestamp(symptom.mono_us.saturating_sub(results.begun_mono_us));
    Some(match symptom.check {
        CheckId::NoWriteLost => format!("at {at}, the first lost write was acknowledged"),
        check => format!("at {at}, the check \"{}\" first failed", check.title()),
    })
}
