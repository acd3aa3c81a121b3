//! The results of two runs side by side, for the terminal.

use chaos_report::Figure;

/// The lines of a table with a column for each run, and the change from the first to the second.
pub(crate) fn comparison_lines([first, second]: [&str; 2], figures: &[Figure]) -> Vec<String> {
    let mut rows = vec![["", first, second, "change"].map(str::to_owned)];
    rows.extend(figures.iter().map(|figure| {
        let [before, after] = figure.values();
        [figure.title.to_owned(), before, after, figure.difference()]
    }));
    let width = |column: usize| rows.iter().map(|row| row[column].chars().count()).max();
    let [titles, before_width, after_width] = [0, 1, 2].map(|column| width(column).unwrap_or(0));
    let line = |[title, before, after, change]: &[String; 4]| {
        let line =
            format!("{title:<titles$}  {before:>before_width$}  {after:>after_width$}  {change}");
        line.trim_end().to_owned()
    };
    rows.iter().map(line).collect()
}
