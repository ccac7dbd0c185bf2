//! Picks from an application's output the lines that say why it failed.
//!
//! Java, Node and Go print the message before its stack trace, so the last lines alone would only be frames.

use std::fmt;

use trial_reports::app::OutputLine;

/// The number of the application's lines that follow a message.
const LINES_SHOWN: usize = 12;
/// The frames of each stack trace among those.
const FRAMES_SHOWN: usize = 2;
/// The length at which a line is cut, in characters.
const LINE_MAX: usize = 300;
/// The words of a line that reports a failure, in lower case.
const FAILURE_WORDS: [&str; 7] = ["error", "exception", "panic", "fatal", "failed", "failure", "caused by"];

/// Shows the end of an application's output below a message.
pub(crate) struct LastLines<'a>(pub &'a [OutputLine]);

impl fmt::Display for LastLines<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut lines = self.0.to_vec();
        shorten_traces(&mut lines, FRAMES_SHOWN);

        for line in &lines[lines.len().saturating_sub(LINES_SHOWN)..] {
            write!(f, "\n  {} | {}", line.host, cut(&line.text))?;
        }
        Ok(())
    }
}

/// Keeps only the first frames of each stack trace.
pub(crate) fn shorten_traces(lines: &mut Vec<OutputLine>, frames_max: usize) {
    let mut are_frames = frames(lines).into_iter();
    let mut depth = 0;
    lines.retain(|_| {
        depth = if are_frames.next() == Some(true) { depth + 1 } else { 0 };
        depth <= frames_max
    });
}

/// Returns the line that most likely says why a process ended: its last report of a failure, or else its last line.
pub(crate) fn last_words(lines: &[OutputLine]) -> Option<String> {
    let all = lines.iter().map(|line| line.text.as_str()).zip(frames(lines));
    let texts =
        Vec::from_iter(all.filter(|(text, is_frame)| !is_frame && !text.trim().is_empty()).map(|it| it.0));

    // Python indents the source that it quotes, and Node the fields of an error.
    let reports_failure = |text: &&str| {
        let lower = text.to_lowercase();
        !text.starts_with(char::is_whitespace) && FAILURE_WORDS.iter().any(|word| lower.contains(word))
    };
    let recent = &texts[texts.len().saturating_sub(LINES_SHOWN)..];
    let index = recent.iter().rposition(reports_failure).or(recent.len().checked_sub(1))?;

    // Rust has the message on the next line.
    let count = if recent[index].ends_with(':') { 2 } else { 1 };
    let words = Vec::from_iter(recent[index..].iter().take(count).map(|text| text.trim())).join(" ");
    Some(cut(&words).trim_end_matches('.').to_owned())
}

/// Shortens a line between two words. Secrets are masked later, and half of one would not be recognized.
fn cut(text: &str) -> &str {
    let Some((limit, _)) = text.char_indices().nth(LINE_MAX) else { return text };
    &text[..text[..limit].rfind([' ', '\t', '"']).unwrap_or(0)]
}

/// Tells for each line whether it is a frame of Java, .NET, Node or Go. Python prints its message last.
fn frames(lines: &[OutputLine]) -> Vec<bool> {
    let is_place = |line: &OutputLine| {
        let text = line.text.trim_start();
        text.len() < line.text.len() && (text.starts_with("at ") || text.starts_with("... "))
    };
    // A frame of Go has two lines: the function, and then its file.
    let is_go_file = |line: &OutputLine| line.text.starts_with('\t') && line.text.contains(".go:");

    let is_frame = |index: usize| is_place(&lines[index]) || lines[index..].iter().take(2).any(is_go_file);
    (0..lines.len()).map(is_frame).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn lines(text: &str) -> Vec<OutputLine> {
        let line = |text: &str| OutputLine { at_ns: 0, host: "app-0".to_owned(), text: text.to_owned() };
        text.lines().map(line).collect()
    }

    #[test]
    fn the_message_is_found_in_the_trace_of_each_language() {
        let java = format!(
            "Exception in thread \"main\" a.B: cannot start\n{0}Caused by: a.C: no table\n{0}\t... 9 more",
            "\tat a.ErrorHandler.run(ErrorHandler.java:1)\n".repeat(40)
        );
        for (output, expected) in [
            (java.as_str(), "Caused by: a.C: no table"),
            ("Traceback:\n  File \"a.py\"\n    raise KeyError(1)\nKeyError: 1", "KeyError: 1"),
            ("Error: no table\n    at f (a.js:1)\n  error: 7\n}\n\nNode.js v20", "Error: no table"),
            (
                "panic: no table\n\ngoroutine 1 [running]:\nmain.fail()\n\t/a/main.go:7 +0x1",
                "panic: no table",
            ),
            (
                "thread 'main' panicked at a.rs:1:\nno table\nnote: see",
                "thread 'main' panicked at a.rs:1: no table",
            ),
            ("starting\nusage: app FILE.\n", "usage: app FILE"),
        ] {
            assert_eq!(last_words(&lines(output)).as_deref(), Some(expected));
        }
        assert_eq!(last_words(&lines("\n")), None);
        assert!(!last_words(&lines(&format!("{} long-secret", "x".repeat(295)))).unwrap().contains("long"));

        let shown = LastLines(&lines(&java)).to_string();
        assert!(shown.contains("cannot start") && shown.matches("\tat ").count() == 4, "{shown}");
    }
}
