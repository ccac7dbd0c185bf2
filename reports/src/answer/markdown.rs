//! Renders an answer as Markdown, for a ticket or a CI job's summary. Users' text never becomes markup.

use super::Part::{Causes, Context, Figures, Fixes, Gaps, Happened, Next, Notes, OtherProblems, Warnings};
use super::{Answer, AnswerKind};
use crate::layout::{Entry, Summary, one_line, quoted_parts};

/// The first line, by which `trial-user-files` knows the file in a folder without a ledger.
const MARK: &str = "<!-- Written by Trial. -->\n";

impl Answer {
    /// Renders the whole answer.
    pub fn to_markdown(&self) -> String {
        let mut heading = Vec::new();
        if !self.subject.is_empty() {
            heading.push(escaped(&one_line(&self.subject)));
        }
        if let Some(verdict) = &self.verdict {
            heading.push(escaped(&one_line(&verdict.look().1)));
        }

        let mut blocks = vec![format!("## {}", heading.join(": "))];
        let opening = match self.kind {
            AnswerKind::Check => [Context, Happened],
            AnswerKind::Measurement => [Happened, Context],
        };
        add(&mut blocks, &self.lines(&opening));
        add(&mut blocks, &self.lines(&[Gaps, Causes, Fixes, OtherProblems, Warnings]));
        if !self.table.is_empty() {
            blocks.push(fenced(&self.table));
        }
        add(&mut blocks, &self.lines(&[Figures, Notes, Next]));
        format!("{MARK}{}\n", blocks.join("\n\n"))
    }
}

fn add(blocks: &mut Vec<String>, summary: &Summary) {
    for entry in summary.entries() {
        let label = match entry.label().map(str::trim) {
            None | Some("") => String::new(),
            Some(label) => format!("**{}:** ", escaped(&one_line(label))),
        };
        let block = match entry {
            Entry::Command(_, command) => format!("{}\n{}", label.trim_end(), fenced(command)),
            Entry::Unlabelled(text)
            | Entry::Statement(text)
            | Entry::Paragraph(_, text)
            | Entry::Line(_, text) => label + &sentences(text),
        };
        if !block.is_empty() {
            blocks.push(block.trim_start().to_owned());
        }
    }
}

/// Escapes sentences, and keeps their `quoted` parts as code.
fn sentences(text: &str) -> String {
    let mut out = String::new();
    for (words, code) in quoted_parts(&one_line(text)) {
        out += &escaped(words);
        // An empty pair of backticks would open a longer span.
        if let Some(code) = code
            && !code.is_empty()
        {
            out += &format!("`{code}`");
        }
    }

    // At the start of a line, these would begin a list.
    let rest = out.trim_start_matches(|c: char| c.is_ascii_digit() || c == ' ');
    if rest.starts_with(['-', '+']) || rest.starts_with(". ") || rest.starts_with(") ") {
        out.insert(out.len() - rest.len(), '\\');
    }
    out.trim_start().to_owned()
}

fn escaped(text: &str) -> String {
    let mut out = String::new();
    for character in text.chars() {
        if "\\`*_[]<>&|~#$".contains(character) {
            out.push('\\');
        }
        out.push(character);
    }
    out
}

/// Puts lines into a fence that is longer than any run of backticks in them.
fn fenced(lines: &str) -> String {
    let longest = lines.split(|c| c != '`').map(str::len).max().unwrap_or(0);
    let fence = "`".repeat(longest.max(2) + 1);
    let shown = lines.trim_end().replace(|c: char| c.is_control() && !matches!(c, '\n' | '\t'), "\u{fffd}");
    format!("{fence}\n{shown}\n{fence}")
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Badge;

    #[test]
    fn users_text_stays_text() {
        let mut answer = Answer {
            subject: "<b>a_b</b>\n# c".to_owned(),
            verdict: Some(Badge::Fail("fail".to_owned())),
            happened: vec!["1. ![a](b) &amp; *c*\n- d\n~~~".to_owned()],
            causes: vec!["Set `<a_b>`, not ``<i>`` or \\`.\u{1b}".to_owned()],
            ..Answer::default()
        };
        answer.next.commands("repeat", ["trial run '\n```\n<img src=x>'"]);

        expect_test::expect![[r#"
            <!-- Written by Trial. -->
            ## \<b\>a\_b\</b\> \# c: ✗ fail

            1\. !\[a\](b) \&amp; \*c\*

            \- d

            \~\~\~

            **WHY:** Set `<a_b>`, not \<i\> or \\\`.�

            **repeat:**
            ````
            trial run '
            ```
            <img src=x>'
            ````
        "#]]
        .assert_eq(&answer.to_markdown());
    }
}
