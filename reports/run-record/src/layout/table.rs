//! Tables, as data.

use super::Text;

/// A table with one row of column names.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Table {
    /// The CSS class, or empty.
    pub class: &'static str,
    /// The columns.
    pub columns: Vec<Column>,
    /// The body. A row may end before the last column.
    pub rows: Vec<Row>,
}

impl Table {
    /// Makes an empty table.
    pub fn new(columns: impl IntoIterator<Item = Column>) -> Table {
        Table { class: "", columns: columns.into_iter().collect(), rows: Vec::new() }
    }

    /// Makes an empty table for figures.
    pub fn numbers(columns: impl IntoIterator<Item = Column>) -> Table {
        Table { class: "numbers", ..Table::new(columns) }
    }

    /// Adds a row.
    pub fn push(&mut self, cells: impl IntoIterator<Item = impl Into<Cell>>) {
        self.rows.push(Row { class: "", cells: cells.into_iter().map(Into::into).collect() });
    }
}

/// A column's name, and the look of its cells.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Column {
    /// The name.
    pub name: Text,
    /// The CSS class of the name. A column without one holds figures, which are aligned right.
    pub name_class: &'static str,
    /// The CSS class of the cells that have none of their own.
    pub cell_class: &'static str,
    /// True if its cells name their rows.
    pub names_rows: bool,
}

impl Column {
    /// Makes a column that is aligned right.
    pub fn figures(name: impl Into<Text>) -> Column {
        Column { name: name.into(), name_class: "", cell_class: "", names_rows: false }
    }

    /// Makes a column that is aligned left, and whose cells may wrap.
    pub fn words(name: impl Into<Text>) -> Column {
        Column { name_class: "text", cell_class: "text", ..Column::figures(name) }
    }

    /// Makes a column that names the rows.
    pub fn names(name: impl Into<Text>) -> Column {
        Column { name_class: "text", names_rows: true, ..Column::figures(name) }
    }
}

/// A row of a table's body.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Row {
    /// The CSS class, or empty.
    pub class: &'static str,
    /// The cells, from the left.
    pub cells: Vec<Cell>,
}

/// A cell of a table's body.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Cell {
    /// A CSS class in place of the column's, or empty.
    pub class: &'static str,
    /// The content.
    pub text: Text,
}

impl Cell {
    /// Makes a cell with a CSS class of its own.
    pub fn of_class(class: &'static str, text: impl Into<Text>) -> Cell {
        Cell { class, text: text.into() }
    }
}

impl<T: Into<Text>> From<T> for Cell {
    fn from(text: T) -> Cell {
        Cell::of_class("", text)
    }
}
