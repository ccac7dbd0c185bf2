//! A folder in which Trial's results may lie among the user's files.
//!
//! One file is never in the way: an empty one with the name of the command's record, which is `record.json`,
//! `test.json`, `bench.json`, `queue.json`, `size.json` or `campaign.json`. So a user can redirect `--json` there, with
//! `>` or `tee`. The file ends up as the report's own, with indented JSON.
//!
//! Trial checks the names before it starts. A few names depend on the run, such as those in `hlog/`, `tries/` and
//! `brokers/`, and are checked when they are written. A campaign does not stop for a fault schedule or a small case
//! that the user has edited. It writes the new one beside it, as `plans/seed-7-v2.toml` or `failures/power-loss-v2/`.

use std::path::{Path, PathBuf};
use std::{fs, io};

use crate::ledger::{Entries, GROWING, LEDGER, Ledger, digest, digest_of};
use crate::{input, named, pattern};

/// The files that hold what a command prints with `--json`. A script may redirect that output to them.
const RECORDS: [&str; 6] =
    ["record.json", "test.json", "bench.json", "queue.json", "size.json", "campaign.json"];

/// The reason why a result cannot be written.
#[derive(Debug, thiserror::Error)]
pub enum OutputError {
    /// A file of the user's has its name.
    #[error(
        "{0} is in the way: Trial did not write it, or it has changed since; move it, or choose another folder for the results"
    )]
    Foreign(PathBuf),
    /// An input of the command has its name.
    #[error("the results would overwrite {0}, an input of this command; choose another folder with --report")]
    Input(PathBuf),
    /// The system refuses.
    #[error("{0}: cannot be written: {1}")]
    Io(PathBuf, io::Error),
}

/// A folder for results. It is created with its first file.
///
/// A name is relative to the folder, and may lie in a subfolder. A pattern is a name whose last part may have one `*`.
#[derive(Clone, Debug)]
pub struct OutputFolder {
    path: PathBuf,
}

impl OutputFolder {
    /// Names the folder, and touches nothing.
    pub fn at(path: &Path) -> OutputFolder {
        OutputFolder { path: path.to_owned() }
    }

    /// The folder's path.
    pub fn path(&self) -> &Path {
        &self.path
    }

    /// Checks that the folder can be written, and changes nothing.
    pub fn check_writable(&self) -> io::Result<()> {
        let existing = self.path.ancestors().find(|folder| folder.exists());
        tempfile::tempfile_in(existing.unwrap_or(Path::new("."))).map(drop)
    }

    /// Checks that no file is in the way of these names, and changes nothing. Call it before long work.
    pub fn check(&self, names: &[&str]) -> Result<(), OutputError> {
        // In this order, a file that another command has just written has its entry.
        let existing = self.existing(names);
        let entries = Entries::of(&self.path)?;
        existing.iter().try_for_each(|name| self.may_write(&entries, name))
    }

    /// Lists the files that match: first Trial's own, then the others.
    pub fn list(&self, patterns: &[&str]) -> Result<(Vec<String>, Vec<String>), OutputError> {
        let entries = Entries::of(&self.path)?;
        Ok(self.existing(patterns).into_iter().partition(|name| self.may_replace(&entries, name).is_ok()))
    }

    /// Creates the folder, for a file in it that a flag names.
    pub fn create(&self) -> Result<(), OutputError> {
        fs::create_dir_all(&self.path).map_err(at(&self.path))
    }

    /// Writes a file in one step, and returns its path.
    pub fn put(&self, name: &str, contents: &[u8]) -> Result<PathBuf, OutputError> {
        let path = self.path.join(name);
        let digest = digest(contents);
        // Whoever owns such a file keeps it.
        if digest_of(&path).as_ref() == Some(&digest) {
            return Ok(path);
        }

        let _lock = self.enter(name, &digest)?;
        named::replace(&path, &mut |out| out.write_all(contents)).map_err(at(&path))?;
        Ok(path)
    }

    /// Writes files in order. One that is in the way does not cost the others, which may hold a long measurement.
    pub fn put_all(&self, files: &[(String, String)]) -> Result<(), OutputError> {
        let mut outcome = Ok(());
        for (name, text) in files {
            match self.put(name, text.as_bytes()) {
                Err(error @ OutputError::Io(..)) => return Err(error),
                written => outcome = outcome.and(written.map(drop)),
            }
        }
        outcome
    }

    /// Returns the path of a file that the caller will append to, or rewrite often.
    pub fn reserve(&self, name: &str) -> Result<PathBuf, OutputError> {
        self.enter(name, GROWING).map(|_| self.path.join(name))
    }

    /// Records that reserved files are complete, so that any later change makes them the user's.
    pub fn seal(&self, patterns: &[&str]) -> Result<(), OutputError> {
        self.for_each_own(patterns, &mut |entries, name| {
            entries.seal(name);
            Ok(())
        })
    }

    /// Removes Trial's own files that match, and the subfolders that this empties.
    pub fn clear(&self, patterns: &[&str]) -> Result<(), OutputError> {
        self.for_each_own(patterns, &mut |entries, name| {
            let path = self.path.join(&name);
            fs::remove_file(&path).map_err(at(&path))?;
            entries.forget(&name);
            if name.contains('/') {
                fs::remove_dir(named::parent(&path)).ok();
            }
            Ok(())
        })
    }

    /// Like [`OutputFolder::clear`], for a folder whose name Trial chose. It goes too, if that leaves it empty.
    pub fn discard(&self, patterns: &[&str]) -> Result<(), OutputError> {
        if self.path.is_symlink() {
            return Ok(());
        }

        self.clear(patterns)?;
        if self.existing(&["*"]) == [LEDGER] && Entries::of(&self.path).is_ok() {
            fs::remove_file(self.path.join(LEDGER)).and_then(|()| fs::remove_dir(&self.path)).ok();
        }
        Ok(())
    }

    /// Lists the folders below this one that match.
    pub fn subfolders(&self, patterns: &[&str]) -> Vec<OutputFolder> {
        let paths = self.existing(patterns).into_iter().map(|name| self.path.join(name));
        paths.filter(|path| path.is_dir()).map(|path| OutputFolder { path }).collect()
    }

    /// Records a file that is about to be written.
    fn enter(&self, name: &str, digest: &str) -> Result<Ledger, OutputError> {
        let path = self.path.join(name);
        let inner = named::parent(&path);
        fs::create_dir_all(inner).map_err(at(inner))?;

        // A campaign adds thousands of files, so a new one must not cost a reading of the ledger.
        let mut ledger = Ledger::open(&self.path)?;
        if path.symlink_metadata().is_ok() {
            self.may_write(&ledger.entries()?, name)?;
        }
        ledger.add(name, digest).map(|()| ledger)
    }

    fn for_each_own(
        &self,
        patterns: &[&str],
        act: &mut dyn FnMut(&mut Entries, String) -> Result<(), OutputError>,
    ) -> Result<(), OutputError> {
        // A folder that has nothing of Trial's gets no ledger.
        if !self.path.join(LEDGER).exists() && self.list(patterns)?.0.is_empty() {
            return Ok(());
        }

        let mut ledger = Ledger::open(&self.path)?;
        let mut entries = ledger.entries()?;
        for name in self.existing(patterns) {
            if self.may_replace(&entries, &name).is_ok() {
                act(&mut entries, name)?;
            }
        }
        ledger.rewrite(&entries)
    }

    /// Also accepts an empty record, which a shell or `tee` has just made for the command's output. Trial puts a new file
    /// in its place before it prints, so the two writers never share one. It does not remove such a file, since the
    /// command may write no record of that name.
    fn may_write(&self, entries: &Entries, name: &str) -> Result<(), OutputError> {
        let is_empty =
            |path: &Path| path.symlink_metadata().is_ok_and(|file| file.is_file() && file.len() == 0);
        match self.may_replace(entries, name) {
            Err(OutputError::Foreign(path)) if RECORDS.contains(&name) && is_empty(&path) => Ok(()),
            outcome => outcome,
        }
    }

    fn may_replace(&self, entries: &Entries, name: &str) -> Result<(), OutputError> {
        let path = self.path.join(name);
        if input::is_protected(&path) {
            return Err(OutputError::Input(path));
        }
        let is_gone = path.symlink_metadata().is_err();
        if is_gone || entries.owns(name) { Ok(()) } else { Err(OutputError::Foreign(path)) }
    }

    fn existing(&self, patterns: &[&str]) -> Vec<String> {
        patterns.iter().flat_map(|it| pattern::expand(&self.path, it)).collect()
    }
}

pub(crate) fn at(path: &Path) -> impl Fn(io::Error) -> OutputError {
    move |error| OutputError::Io(path.to_owned(), error)
}
