//! A JUnit file that is whole, and never wrongly green, whenever the process is killed.

use std::fs::File;
use std::io::{self, Read};
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use trial_reports::{Junit, JunitCase};
use trial_user_files::named::{self, is_stream, replace};

/// A JUnit file with up to this many cases is rewritten after each one.
const FEW_CASES: u64 = 500;
/// A larger one waits this many times as long as the last rewrite took.
const PAUSE_FACTOR: u32 = 50;

/// A JUnit file that follows the results. Until it is finished, it has an errored case that says so, which
/// keeps a killed job from looking green.
pub struct JunitFile {
    path: PathBuf,
    document: Junit,
    unfinished: JunitCase,
    cases: u64,
    written: Instant,
    pause: Duration,
    /// True once the file no longer holds what an earlier command wrote.
    is_own: bool,
}

impl JunitFile {
    /// Replaces earlier results at once, so that CI never publishes them. Any other file stays until the first case.
    ///
    /// # Errors
    /// Any I/O error.
    pub fn create(path: &Path, scenario: &str) -> io::Result<JunitFile> {
        named::check(path)?;
        let mut file = JunitFile::new(path, scenario);
        if is_expendable(path) {
            file.update()?;
        }
        Ok(file)
    }

    /// Ends the file with the error of a command. A file that holds no test results stays as it is. Nothing is returned,
    /// because that first error is the one to show.
    pub fn abort(mut self, error: &JunitCase, repeat: Option<&str>) {
        if self.is_own || is_expendable(&self.path) {
            self.add(error, repeat).and_then(|()| self.finish()).ok();
        }
    }

    /// Leaves the file as it is until the first update.
    pub fn new(path: &Path, scenario: &str) -> JunitFile {
        JunitFile {
            path: path.to_owned(),
            document: Junit::default(),
            unfinished: JunitCase::aborted("input".to_owned(), scenario, "", "the run did not finish"),
            cases: 0,
            written: Instant::now(),
            pause: Duration::ZERO,
            is_own: false,
        }
    }

    /// The file's path.
    pub fn path(&self) -> &Path {
        &self.path
    }

    /// Adds a case for the next update. `repeat` is the command that reproduces it.
    ///
    /// # Errors
    /// Any I/O error.
    pub fn add(&mut self, case: &JunitCase, repeat: Option<&str>) -> io::Result<()> {
        self.cases += 1;
        self.document.add(case, repeat)
    }

    /// Rewrites the file, unless it is large and was written a moment ago.
    ///
    /// # Errors
    /// Any I/O error.
    pub fn update(&mut self) -> io::Result<()> {
        if is_stream(&self.path) || (self.cases > FEW_CASES && self.written.elapsed() < self.pause) {
            return Ok(());
        }
        let began = Instant::now();
        self.disown_earlier();
        replace(&self.path, &mut |out| self.document.write(Some(&self.unfinished), out))?;
        (self.written, self.pause) = (Instant::now(), began.elapsed() * PAUSE_FACTOR);
        Ok(())
    }

    /// Like [`JunitFile::update`], but also for a large file.
    ///
    /// # Errors
    /// Any I/O error.
    pub fn flush(&mut self) -> io::Result<()> {
        self.pause = Duration::ZERO;
        self.update()
    }

    /// Writes the final document.
    ///
    /// # Errors
    /// Any I/O error.
    pub fn finish(&mut self) -> io::Result<()> {
        self.disown_earlier();
        replace(&self.path, &mut |out| self.document.write(None, out))
    }

    /// Adds a case to a finished file. A stream has had its only document.
    pub(crate) fn amend(&mut self, case: &JunitCase) -> io::Result<()> {
        if is_stream(&self.path) {
            return Ok(());
        }
        self.add(case, None)?;
        self.finish()
    }

    /// Empties the file of an earlier command, which works even on a full disk.
    fn disown_earlier(&mut self) {
        if !std::mem::replace(&mut self.is_own, true) {
            // Any error comes up again when the file is written.
            named::empty(&self.path).ok();
        }
    }
}

/// Returns true unless the file has contents other than test results. Until the input has been read, it may be one.
pub fn is_expendable(path: &Path) -> bool {
    if is_stream(path) || !path.is_file() {
        return true;
    }

    let mut head = Vec::new();
    let is_read = File::open(path).and_then(|file| file.take(512).read_to_end(&mut head)).is_ok();
    let head = String::from_utf8_lossy(&head);
    is_read && (head.is_empty() || (head.starts_with('<') && head.contains("<testsuite")))
}
