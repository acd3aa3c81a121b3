//! Formats tables without borders. Each column is as wide as its longest cell. Columns of numbers are
//! aligned on the right, except the first one.

use textwrap::core::display_width;

use crate::width::TextWidth;

/// The header and the rows, each with a line break.
pub fn table<const N: usize>(
    header: [&str; N],
    rows: impl IntoIterator<Item = [String; N]>,
) -> String {
    table_within(header, rows, TextWidth::default(), &[]).join("\n") + "\n"
}

/// The lines of a table. If it does not fit the width, the optional columns are left out, in this
/// order, until it fits.
pub fn table_within<const N: usize>(
    header: [&str; N],
    rows: impl IntoIterator<Item = [String; N]>,
    width: TextWidth,
    optional: &[&str],
) -> Vec<String> {
    let mut rows: Vec<_> = [header.map(str::to_owned)].into_iter().chain(rows).collect();
    for column in 0..N {
        let widest = rows.iter().map(|row| display_width(&row[column])).max().unwrap_or(0);
        let is_numeric = column > 0 && rows[1..].iter().all(|row| is_number(&row[column]));
        for cell in rows.iter_mut().map(|row| &mut row[column]) {
            let padding = " ".repeat(widest - display_width(cell));
            cell.insert_str(if is_numeric { 0 } else { cell.len() }, &padding);
        }
    }
    let mut left_out = 0;
    loop {
        let line = |row: &[String; N]| {
            let shown = (0..N).filter(|&column| !optional[..left_out].contains(&header[column]));
            shown.map(|column| &*row[column]).collect::<Vec<_>>().join("  ").trim_end().to_owned()
        };
        let lines: Vec<String> = rows.iter().map(line).collect();
        if left_out == optional.len() || lines.iter().all(|line| width.fits(line)) {
            return lines;
        }
        left_out += 1;
    }
}

/// Whether a cell has a number, milliseconds, a size, or no value.
fn is_number(cell: &str) -> bool {
    let number = cell.trim_end_matches(" ms").trim_end_matches(['K', 'M', 'G', 'T', 'i', 'B']);
    number.chars().all(|it| it.is_ascii_digit() || matches!(it, '.' | ' ' | '-'))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn table_aligns_numbers_and_leaves_out_optional_columns() {
        let header = ["node", "pid", "data"];
        let rows = [["n1", "12345", "-"], ["n2", "-", "d"]].map(|row| row.map(str::to_owned));
        assert_eq!(
            table(header, rows.clone()),
            "node    pid  data\nn1    12345  -\nn2        -  d\n"
        );
        let lines = table_within(header, rows, TextWidth::of(12), &["pid", "data"]);
        assert_eq!(lines, ["node  data", "n1    -", "n2    d"]);
    }
}
