//! Writes files that are whole whenever the process is killed.

use std::fs::{self, File};
use std::io::{self, BufWriter, Write};
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use serde::Serialize;
use serde::de::DeserializeOwned;
use trial_reports::{Junit, JunitCase};

use crate::error::{CampaignError, at};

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
    /// Replaces the file at once, so that CI never publishes stale results.
    ///
    /// # Errors
    /// Any I/O error.
    pub fn create(path: &Path, scenario: &str) -> io::Result<JunitFile> {
        let mut file = JunitFile::new(path, scenario);
        file.update().map(|()| file)
    }

    /// Leaves the file as it is until the first update.
    pub(crate) fn new(path: &Path, scenario: &str) -> JunitFile {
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
        if !std::mem::replace(&mut self.is_own, true) && !is_stream(&self.path) {
            // There may be none. Any other error comes up again when the file is written.
            File::options().write(true).truncate(true).open(&self.path).ok();
        }
    }
}

/// Returns true for a pipe or a device, which can take only one document.
fn is_stream(path: &Path) -> bool {
    ["/dev/stdout", "/dev/stderr", "/dev/fd"].iter().any(|stream| path.starts_with(stream))
        || fs::metadata(path).is_ok_and(|file| !file.is_file() && !file.is_dir())
}

/// Replaces a file in one step. One that cannot be replaced, such as a file mounted into a container, is
/// overwritten.
fn replace(path: &Path, fill: &mut dyn FnMut(&mut dyn Write) -> io::Result<()>) -> io::Result<()> {
    let mut write = |file: File| {
        let mut out = BufWriter::new(file);
        fill(&mut out).and_then(|()| out.flush())
    };
    if is_stream(path) {
        return write(File::options().append(true).open(path)?);
    }
    let target = fs::canonicalize(path).unwrap_or_else(|_| path.to_owned());
    let part = target.with_added_extension("part");
    if let Ok(file) = File::create(&part) {
        write(file).inspect_err(|_| drop(fs::remove_file(&part)))?;
        if fs::rename(&part, &target).is_ok() {
            return Ok(());
        }
        fs::remove_file(&part)?;
    }
    write(File::create(path)?)
}

/// Writes a text file, and creates its folder if needed.
pub(crate) fn put(path: &Path, text: &str) -> Result<(), CampaignError> {
    path.parent().map_or(Ok(()), fs::create_dir_all).map_err(at(path))?;
    replace(path, &mut |out| out.write_all(text.as_bytes())).map_err(at(path))
}

pub(crate) fn put_json(path: &Path, value: &impl Serialize) -> Result<(), CampaignError> {
    put(path, &(serde_json::to_string_pretty(value).map_err(|error| at(path)(error.into()))? + "\n"))
}

/// Reads a JSON file, if it exists and is intact.
pub(crate) fn get_json<T: DeserializeOwned>(path: &Path) -> Option<T> {
    serde_json::from_str(&fs::read_to_string(path).ok()?).ok()
}

/// Removes a file or folder, if it exists.
pub(crate) fn remove(path: &Path) -> Result<(), CampaignError> {
    match if path.is_dir() { fs::remove_dir_all(path) } else { fs::remove_file(path) } {
        Err(error) if error.kind() != io::ErrorKind::NotFound => Err(at(path)(error)),
        _ => Ok(()),
    }
}
