//! Lines up cells in columns, for the terminal.

/// The spaces between two columns.
const GAP: usize = 2;

/// A way to line up rows of cells.
#[derive(Clone, Copy)]
pub struct Grid<'a> {
    /// The spaces before the first column.
    pub indent: usize,
    /// A longer cell does not widen its column.
    pub width_max: usize,
    /// Tells by its index whether a column is aligned right.
    pub is_right: &'a dyn Fn(usize) -> bool,
}

impl Grid<'static> {
    /// A name at the margin, followed by figures.
    pub const FIGURES: Self = Grid { indent: 0, width_max: usize::MAX, is_right: &|column| column > 0 };
    /// Indented columns of words.
    pub const WORDS: Self = Grid { indent: 2, width_max: 200, is_right: &|_| false };
}

impl Grid<'_> {
    /// Renders a line for each row. No line ends in padding.
    pub fn lines(&self, rows: &[Vec<impl AsRef<str>>]) -> String {
        let widths = column_widths(rows, self.width_max);
        // A slider has tens of thousands of cells, and `format!` pads one space at a time.
        let spaces = " ".repeat(self.indent + widths.iter().map(|width| width + GAP).sum::<usize>());

        let mut out = String::with_capacity(rows.len() * (spaces.len() + 1));
        for row in rows {
            let mut padding = self.indent;
            for (column, cell) in row.iter().map(AsRef::as_ref).enumerate() {
                let mut room = widths[column].saturating_sub(length(cell));
                if (self.is_right)(column) {
                    padding += std::mem::take(&mut room);
                }
                if !cell.is_empty() {
                    out.push_str(&spaces[..std::mem::take(&mut padding)]);
                    out.push_str(cell);
                }
                padding += room + GAP;
            }
            out.push('\n');
        }
        out
    }
}

/// Renders rows as [`Grid::WORDS`], without a newline after the last.
pub fn aligned(rows: &[Vec<impl AsRef<str>>]) -> String {
    let mut lines = Grid::WORDS.lines(rows);
    lines.pop();
    lines
}

/// Returns the characters in the longest cell of each column, but no more than `max`.
pub fn column_widths<'a, T: AsRef<str> + 'a>(
    rows: impl IntoIterator<Item = &'a Vec<T>>,
    max: usize,
) -> Vec<usize> {
    let mut widths = Vec::new();
    for row in rows {
        widths.resize(widths.len().max(row.len()), 0);
        for (cell, width) in row.iter().zip(&mut widths) {
            *width = length(cell.as_ref()).clamp(*width, max);
        }
    }
    widths
}

fn length(text: &str) -> usize {
    if text.is_ascii() { text.len() } else { text.chars().count() }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn columns_line_up_with_letters_of_any_alphabet() {
        let rows = [vec!["", "p50"], vec!["öräers", "4 µs"], vec!["a", "–"]];
        assert_eq!(Grid::FIGURES.lines(&rows), "         p50\nöräers  4 µs\na          –\n");
    }

    #[test]
    fn a_long_cell_pushes_only_its_own_row() {
        let rows = [vec!["a", "b", ""], vec!["long", "b", "c"], vec!["", "b"]];
        let grid = Grid { width_max: 2, ..Grid::WORDS };
        assert_eq!(grid.lines(&rows), "  a   b\n  long  b  c\n      b\n");
    }
}
