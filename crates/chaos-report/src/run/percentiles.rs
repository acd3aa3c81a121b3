//! Reads `load/bench/*.hgrm`: one latency distribution per operation type, in HdrHistogram's text
//! format.

use std::fs::File;
use std::io::Read as _;
use std::path::Path;

use super::Loaded;

/// Maximum number of operation types on the page.
const CURVES_MAX: usize = 8;

/// Maximum number of bytes to read from a file. The benchmark writes much smaller files.
const BYTES_MAX: u64 = 1 << 20;

/// The latency distribution of one operation type.
#[derive(Debug, PartialEq)]
pub(crate) struct Percentiles {
    pub(crate) operation: String,
    pub(crate) count: u64,
    /// Pairs of `1 / (1 - percentile)` and milliseconds, both ascending.
    pub(crate) points: Vec<(f64, f64)>,
}

pub(crate) fn read(dir: &Path) -> Loaded<Vec<Percentiles>> {
    let entries =
        std::fs::read_dir(dir).map_err(|error| format!("load/bench cannot be read: {error}"))?;
    let mut names: Vec<_> = entries.flatten().map(|entry| entry.path()).collect();
    names.retain(|path| path.extension().is_some_and(|extension| extension == "hgrm"));
    names.sort();
    names.truncate(CURVES_MAX);
    let mut curves = Vec::new();
    for path in names {
        let operation = path.file_stem().unwrap_or_default().to_string_lossy().into_owned();
        let mut text = String::new();
        let file = File::open(&path).map(|file| file.take(BYTES_MAX));
        if file.is_ok_and(|mut file| file.read_to_string(&mut text).is_ok()) {
            curves.extend(parse(operation, &text));
        }
    }
    if curves.is_empty() {
        return Err("load/bench contains no readable .hgrm file".to_owned());
    }
    Ok(curves)
}

/// Returns `None` if the text has no data rows. The last row has percentile 1, whose x value would
/// be infinite, so the operation count is used instead.
fn parse(operation: String, text: &str) -> Option<Percentiles> {
    let mut points: Vec<(f64, f64)> = Vec::new();
    let mut count: u64 = 0;
    for line in text.lines() {
        let mut fields = line.split_ascii_whitespace();
        let Some(Ok(value)) = fields.next().map(str::parse::<f64>) else { continue };
        let Some(Ok(percentile)) = fields.next().map(str::parse::<f64>) else { continue };
        let Some(Ok(cumulative)) = fields.next().map(str::parse::<u64>) else { continue };
        count = count.max(cumulative);
        let inverse = if percentile < 1.0 {
            1.0 / (1.0 - percentile)
        } else {
            crate::text::as_float(cumulative)
        };
        let (x, y) = points.last().copied().unwrap_or((1.0, 0.0));
        if value.is_finite() && points.len() < 4_000 {
            points.push((inverse.max(x), value.max(y)));
        }
    }
    (!points.is_empty()).then_some(Percentiles { operation, count, points })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn hgrm_lines_without_numbers_are_skipped() {
        let text = "       Value     Percentile TotalCount 1/(1-Percentile)\n\n\
            1.5 0.0 1 1.00\n2.5 0.5 10 2.00\nnonsense 0.6\n9.0 0.95 19 20.00\n9.0 1.0 20 inf\n\
            #[Mean    =        6.130, StdDeviation   =       52.581]\n";
        let read = parse("put".to_owned(), text).unwrap();
        assert_eq!(read.count, 20);
        assert_eq!(read.points.len(), 4);
        assert_eq!(read.points[1], (2.0, 2.5));
        assert_eq!(read.points[3], (20.0, 9.0));
        assert_eq!(parse("put".to_owned(), "# nothing\n"), None);
    }
}
