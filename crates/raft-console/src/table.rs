//! Formats borderless tables. Each column is as wide as its longest cell. Numeric columns are
//! right-aligned, except the first column.

use textwrap::core::display_width;

use crate::width::TextWidth;

/// Renders the header and the rows, each ending with a newline.
pub fn table<const N: usize>(
    header: [&str; N],
    rows: impl IntoIterator<Item = [String; N]>,
) -> String {
    table_within(header, rows, TextWidth::default(), &[]).join("\n") + "\n"
}

/// Renders the lines of a table, dropping `optional` columns in order until it fits the width.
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
    let mut omitted = 0;
    loop {
        let line = |row: &[String; N]| {
            let visible = (0..N).filter(|&column| !optional[..omitted].contains(&header[column]));
            visible.map(|column| &*row[column]).collect::<Vec<_>>().join("  ").trim_end().to_owned()
        };
        let lines: Vec<String> = rows.iter().map(line).collect();
        if omitted == optional.len() || lines.iter().all(|line| width.fits(line)) {
            return lines;
        }
        omitted += 1;
    }
}

/// Whether a cell has a number, milliseconds, a size, or no value.
fn is_number(cell: &str) -> bool {
    let number = cell.trim_end_matches(" ms").trim_end_matches(['K', 'M', 'G', 'T', 'i', 'B']);
    number.chars().all(|ch| ch.is_ascii_digit() || matches!(ch, '.' | ' ' | '-'))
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
