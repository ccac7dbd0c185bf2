//! The terminal, and the files that flags name. This file writes to stdout and stderr without panicking on a closed
//! pipe (`trial list | head -1`).
//!
//! A result aims to fit one screen. Reports, JSON, JUnit files and exit codes are the same with `--details`. Work that
//! takes more than four seconds shows its progress on standard error. Warnings and unmet expectations are always
//! printed, even if they need more than a screen. `confirm` and `serve` always print their whole result.
//!
//! - `run`, `replay` by default: What happened, its cause, the best fix, and each service's figures. With `--details`:
//!   The steps to the failure, the proof, other fixes, the checkers' names and evidence, all outages and figures.
//! - `why` by default: The first problem with its cause, best fix and steps, and a line for the next problems. With
//!   `--details`: The result of each test, the steps of the other problems, other fixes, and which faults mattered.
//! - `campaign` by default: Each failure with its cause and best fix, and what was tested. With `--details`: The steps,
//!   proofs and fixes of every failure, and the figures of the runs that passed.
//! - `bench`, `compare` by default: The result, its measured reason, and the notes that bear on it. With `--details`:
//!   Every run, note and setting.
//! - `shrink` by default: The small scenario, then its cause and best fix. With `--details`: The steps, the proof and
//!   other fixes.
//! - `test` by default: One test case for each kind of failure; up to three short limits of a pass. With `--details`:
//!   Up to 20 other failed test cases, the mistake's id, commands for the recording; all that was checked and not
//!   checked.
//! - `size` by default: The answer, its warnings, and the sections that flags such as `--growth`, `--managed` or
//!   `--sweep` ask for. With `--details`: The bill, alternatives, limits, assumptions and settings.
//! - `upgrade` by default: The figures, and the bugs and defaults that had an effect. With `--details`: A line for each
//!   other bug and default, and for each difference that is not modelled.
//!
//! If standard output is a closed pipe or a full disk, only `--seeds` without `--junit` stops early, because it writes
//! no file.

pub mod file;
pub mod junit;
pub mod status;
pub(crate) mod transcript;

use std::fmt::Arguments;
use std::io::{ErrorKind, Write};
use std::sync::OnceLock;
use std::sync::atomic::{AtomicBool, Ordering};

use trial_reports::layout::Length;
use trial_scenarios::secret::Mask;
use trial_sorted::SortedSet;

use self::transcript::Line;

/// The exit code a shell reports for a process killed by SIGPIPE.
const BROKEN_PIPE: u8 = 128 + 13;

static OUTLIVES_READERS: AtomicBool = AtomicBool::new(false);
/// The exit code for the first line that could not be printed.
static FAILURE: OnceLock<u8> = OnceLock::new();
static IS_STDOUT_LOST: AtomicBool = AtomicBool::new(false);
static IS_PRINTING: AtomicBool = AtomicBool::new(false);
static WANTS_DETAILS: AtomicBool = AtomicBool::new(false);

/// Sets the length of results from `--details`. The variable serves scripts that read the text of many commands.
#[allow(clippy::disallowed_methods, reason = "it changes only what is printed")]
pub fn choose_length(has_flag: bool) {
    let value = std::env::var("TRIAL_DETAILS").unwrap_or_default().to_lowercase();
    let is_set = !["", "0", "false", "no", "off"].contains(&value.trim());
    WANTS_DETAILS.store(has_flag || is_set, Ordering::Relaxed);
}

/// Returns how much of a result to print.
pub fn length() -> Length {
    if WANTS_DETAILS.load(Ordering::Relaxed) { Length::Full } else { Length::Brief }
}

/// Says what a brief result has left out.
pub fn mention_details(left_out: &str) {
    if length() == Length::Brief {
        line(format_args!("  more          --details prints {left_out}"));
    }
}

/// Lets the command go on when printing fails, because it has results to write. See [`failure`].
pub fn outlive_readers() {
    OUTLIVES_READERS.store(true, Ordering::Relaxed);
}

/// Returns the code to exit with if printing has failed.
pub fn failure() -> Option<u8> {
    FAILURE.get().copied()
}

fn fail(code: u8) {
    let code = *FAILURE.get_or_init(|| code);
    if !OUTLIVES_READERS.load(Ordering::Relaxed) {
        std::process::exit(code.into());
    }
}

/// Writes a line to stdout. A broken pipe gives the exit code of SIGPIPE.
pub fn line(text: Arguments<'_>) {
    if IS_STDOUT_LOST.load(Ordering::Relaxed) {
        return;
    }
    let Err(error) = try_line(text) else { return };

    IS_STDOUT_LOST.store(true, Ordering::Relaxed);
    if error.kind() == ErrorKind::BrokenPipe {
        return fail(BROKEN_PIPE);
    }
    complaint(format_args!("error: standard output: {error}"));
    fail(crate::exit::BAD_INPUT);
}

/// Like [`line`], but leaves errors to the caller.
pub fn try_line(text: Arguments<'_>) -> std::io::Result<()> {
    IS_PRINTING.store(true, Ordering::Relaxed);
    let result = write(&mut std::io::stdout(), Line::Out, &visible(format!("{text}\n")));
    IS_PRINTING.store(false, Ordering::Relaxed);
    result
}

fn is_printing() -> bool {
    IS_PRINTING.load(Ordering::Relaxed)
}

/// Writes a line that may quote records to stderr, and goes on if that fails.
pub fn try_complaint(text: &str) {
    write(&mut std::io::stderr(), Line::Error, &visible(format!("{text}\n"))).ok();
}

fn write(to: &mut dyn Write, stream: fn(String) -> Line, line: &str) -> std::io::Result<()> {
    // One write, so that a killed process leaves whole lines.
    if transcript::is_new(stream, line) { to.write_all(line.as_bytes()) } else { Ok(()) }
}

/// Escapes control characters other than newline and tab, so that users' names cannot steer the terminal. The
/// notation is JSON's, so printed JSON keeps its meaning.
fn visible(mut text: String) -> String {
    // A record's JSON passes through here and this crate is not optimized, so the loop uses no iterator.
    let mut hidden = SortedSet::new();
    let mut rest = text.as_bytes();
    while let [byte, after @ ..] = rest {
        match (*byte, after) {
            (b'\n' | b'\t', _) => {}
            // In UTF-8, a control character that is not ASCII is 0xc2 and its own number.
            (control @ (..0x20 | 0x7f), _) | (0xc2, &[control @ 0x80..0xa0, ..]) => {
                hidden.insert(char::from(control));
            }
            _ => {}
        }
        rest = after;
    }

    for character in hidden {
        text = text.replace(character, &format!("\\u{:04x}", u32::from(character)));
    }
    if is_on_github() { without_workflow_commands(&text) } else { text }
}

/// Returns true in a job of GitHub Actions, whose runner obeys commands in both outputs.
#[allow(clippy::disallowed_methods, reason = "it changes only what is printed")]
pub fn is_on_github() -> bool {
    static IS_ON_GITHUB: OnceLock<bool> = OnceLock::new();
    *IS_ON_GITHUB.get_or_init(|| std::env::var("GITHUB_ACTIONS").as_deref() == Ok("true"))
}

/// Escapes the marks of those commands. A user's text may start a line after its own line break, or after one of ours.
fn without_workflow_commands(text: &str) -> String {
    let mut escaped = String::new();
    for line in text.replace("##[", "##\\u005b").split_inclusive('\n') {
        if line.trim_start().starts_with("::") {
            escaped += &line.replacen(':', "\\u003a", 1);
        } else {
            escaped += line;
        }
    }
    escaped
}

/// Prints one of Trial's own workflow commands, on stderr if stdout `has_json`.
pub fn workflow_command(command: &str, has_json: bool) {
    let line = format!("::{}\n", visible(masked(command)));
    if has_json {
        write(&mut std::io::stderr(), Line::Error, &line).ok();
    } else {
        write(&mut std::io::stdout(), Line::Out, &line).ok();
    }
}

/// Hides the secrets in a message, which may quote any input.
pub fn masked(message: &str) -> String {
    Mask::default().text(message)
}

/// Writes a line to stderr, without secrets. A broken pipe gives the exit code of SIGPIPE. Other errors are ignored
/// because there is nowhere to report them.
pub fn complaint(text: Arguments<'_>) {
    let line = visible(masked(&text.to_string())) + "\n";
    if write(&mut std::io::stderr(), Line::Error, &line)
        .is_err_and(|error| error.kind() == ErrorKind::BrokenPipe)
    {
        fail(BROKEN_PIPE);
    }
}

/// Returns true if [`complaint`] would print the message as it is.
pub fn is_harmless(message: &str) -> bool {
    visible(masked(message)) == message
}

/// Like `println!`, but uses [`line`].
#[macro_export]
macro_rules! say {
    ($($text:tt)*) => { $crate::out::line(format_args!($($text)*)) };
}
pub use say;

/// Like `eprintln!`, but uses [`complaint`].
#[macro_export]
macro_rules! complain {
    ($($text:tt)*) => { $crate::out::complaint(format_args!($($text)*)) };
}
pub use complain;

#[cfg(test)]
mod tests {
    #[test]
    fn control_characters_become_visible() {
        assert_eq!(super::visible("é\x1b[2J\r\t\n".to_owned()), "é\\u001b[2J\\u000d\t\n");
        assert_eq!(super::visible("\u{7f}\u{9b}µ\u{a0}".to_owned()), "\\u007f\\u009bµ\u{a0}");
    }

    #[test]
    fn no_line_is_a_workflow_command() {
        let escaped = super::without_workflow_commands("a::b\n  ::error::x\nc ##[error]y");
        assert_eq!(escaped, "a::b\n  \\u003a:error::x\nc ##\\u005berror]y");
    }
}
