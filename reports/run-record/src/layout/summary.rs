//! Labelled lines, as a command prints them at its end. A page and Markdown show the same lines.

use std::fmt::{self, Display};

use super::{one_line, wrap};

/// The width of the column of labels.
const LABEL_WIDTH: usize = 14;
/// The columns that sentences may fill, with their indentation.
const SCREEN_WIDTH: usize = 100;

/// Lines of a label and a text. It displays without a newline after the last, like an argument of `println!`.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Summary {
    entries: Vec<Entry>,
}

/// One line of a [`Summary`], before it is wrapped. An empty label continues the entry before it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Entry {
    /// A line that starts at the margin, or an empty one.
    Unlabelled(String),
    /// Sentences without a label.
    Statement(String),
    /// A label and sentences.
    Paragraph(String, String),
    /// A label and a text that stays on one line, because people filter it.
    Line(String, String),
    /// A label and a command, which stays as it is, because people paste it.
    Command(String, String),
}

impl Entry {
    /// Returns the label, unless the entry stands outside the column of labels.
    pub fn label(&self) -> Option<&str> {
        match self {
            Entry::Unlabelled(_) | Entry::Statement(_) => None,
            Entry::Paragraph(label, _) | Entry::Line(label, _) | Entry::Command(label, _) => Some(label),
        }
    }
}

impl Summary {
    /// Adds a line with a label.
    pub fn line(&mut self, label: &str, text: impl Display) {
        self.entries.push(Entry::Line(label.to_owned(), text.to_string()));
    }

    /// Adds a line that continues the one before it.
    pub fn more(&mut self, text: impl Display) {
        self.line("", text);
    }

    /// Adds a line for each of `texts`, all with one label.
    pub fn each(&mut self, label: &str, texts: impl IntoIterator<Item = impl Display>) {
        for text in texts {
            self.line(label, text);
        }
    }

    /// Adds a line for each of `texts`. Only the first has the label.
    pub fn list(&mut self, label: &str, texts: &[String]) {
        for (index, text) in texts.iter().enumerate() {
            self.line(if index == 0 { label } else { "" }, text);
        }
    }

    /// Adds sentences under one label, wrapped to the screen.
    pub fn paragraph(&mut self, label: &str, text: &str) {
        self.entries.push(Entry::Paragraph(label.to_owned(), text.to_owned()));
    }

    /// Adds a paragraph for each of `texts`. A label that follows itself is shown once.
    pub fn paragraphs(&mut self, label: &str, texts: impl IntoIterator<Item = impl AsRef<str>>) {
        for text in texts {
            self.paragraph(self.unless_repeated(label), &one_line(text.as_ref()));
        }
    }

    /// Adds each of `commands`. A label that follows itself is shown once.
    pub fn commands(&mut self, label: &str, commands: impl IntoIterator<Item = impl Display>) {
        for command in commands {
            self.entries.push(Entry::Command(self.unless_repeated(label).to_owned(), command.to_string()));
        }
    }

    fn unless_repeated<'a>(&self, label: &'a str) -> &'a str {
        let latest = self.entries.iter().rev().map_while(Entry::label).find(|earlier| !earlier.is_empty());
        if latest == Some(label) { "" } else { label }
    }

    /// Adds sentences without a label, wrapped to the screen.
    pub fn statement(&mut self, text: &str) {
        self.entries.push(Entry::Statement(text.to_owned()));
    }

    /// Adds an empty line, unless the summary is empty or ends with one.
    pub fn gap(&mut self) {
        if self.entries.last().is_some_and(|last| *last != Entry::Unlabelled(String::new())) {
            self.blank();
        }
    }

    /// Adds a line that starts at the margin.
    pub fn unlabelled(&mut self, text: impl Display) {
        self.entries.push(Entry::Unlabelled(text.to_string()));
    }

    /// Adds an empty line.
    pub fn blank(&mut self) {
        self.unlabelled("");
    }

    /// Adds the lines of `other`.
    pub fn append(&mut self, other: &Summary) {
        self.entries.extend_from_slice(&other.entries);
    }

    /// Returns what was added.
    pub fn entries(&self) -> &[Entry] {
        &self.entries
    }

    /// Returns the lines for a terminal, without their newlines.
    pub fn lines(&self) -> Vec<String> {
        let labelled = |label: &str, text: &str| format!("  {label:<LABEL_WIDTH$}{text}");
        let mut lines = Vec::new();
        for entry in &self.entries {
            match entry {
                Entry::Unlabelled(text) => lines.push(text.clone()),
                Entry::Statement(text) => {
                    lines.extend(wrap(text, SCREEN_WIDTH - 2).iter().map(|line| format!("  {line}")));
                }
                Entry::Paragraph(label, text) => {
                    for (index, line) in wrap(text, SCREEN_WIDTH - LABEL_WIDTH - 2).iter().enumerate() {
                        lines.push(labelled(if index == 0 { label } else { "" }, line));
                    }
                }
                Entry::Line(label, text) | Entry::Command(label, text) => lines.push(labelled(label, text)),
            }
        }
        lines
    }

    /// Renders each line with its newline, but no empty line at the end.
    pub fn to_text(&self) -> String {
        match self.to_string().trim_end_matches('\n') {
            "" => String::new(),
            text => format!("{text}\n"),
        }
    }
}

impl Display for Summary {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.lines().join("\n"))
    }
}
