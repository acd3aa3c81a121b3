//! A minimal terminal emulator for tests. It supports the control sequences used outside the TUI.

/// A terminal screen of unlimited height.
#[derive(Debug)]
pub(crate) struct Emulator {
    columns: usize,
    lines: Vec<Vec<char>>,
    row: usize,
    column: usize,
}

impl Emulator {
    pub(crate) fn new(columns: usize) -> Self {
        Self { columns, lines: vec![Vec::new()], row: 0, column: 0 }
    }

    pub(crate) fn feed(&mut self, output: &str) {
        let mut symbols = output.chars();
        while let Some(symbol) = symbols.next() {
            match symbol {
                '\n' => self.line_feed(),
                '\r' => self.column = 0,
                '\x1b' => {
                    assert_eq!(symbols.next(), Some('['));
                    let mut number = String::new();
                    let end = symbols.by_ref().find(|symbol| {
                        number.extend(Some(*symbol).filter(char::is_ascii_digit));
                        symbol.is_ascii_alphabetic()
                    });
                    self.control(end.unwrap(), number.parse().unwrap_or(0));
                }
                symbol => self.print(symbol),
            }
        }
    }

    /// The lines of the screen without trailing spaces.
    pub(crate) fn text(&self) -> String {
        let lines = self.lines.iter().map(|line| line.iter().collect::<String>());
        let lines: Vec<String> = lines.map(|line| line.trim_end().to_owned()).collect();
        lines.join("\n").trim_end().to_owned() + "\n"
    }

    fn line_feed(&mut self) {
        self.row += 1;
        self.column = 0;
        if self.row == self.lines.len() {
            self.lines.push(Vec::new());
        }
    }

    fn print(&mut self, symbol: char) {
        if self.column == self.columns {
            self.line_feed();
        }
        let line = &mut self.lines[self.row];
        line.resize(line.len().max(self.column + 1), ' ');
        line[self.column] = symbol;
        self.column += 1;
    }

    fn control(&mut self, code: char, number: usize) {
        match code {
            'A' => self.row -= number.max(1).min(self.row),
            'K' => self.lines[self.row].truncate(self.column),
            'J' => {
                self.lines[self.row].truncate(self.column);
                self.lines[self.row + 1..].fill(Vec::new());
            }
            'm' => (), // A colour.
            other => panic!("unsupported control sequence {other}"),
        }
    }
}
