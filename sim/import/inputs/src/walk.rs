//! Walks folders. No other code of an import lists one.
//!
//! A part that cannot be read may hold anything. So it comes back as [`Skipped`], and the walk goes on.

use std::fmt;
use std::io::ErrorKind;
use std::path::{Path, PathBuf};

pub use walkdir::DirEntry;
use walkdir::{FilterEntry, WalkDir};

use crate::ImportError;
use crate::files::unreadable;

/// A file or folder that could not be read. It gets a note, and makes the pass of a design inconclusive.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Skipped(pub ImportError);

impl fmt::Display for Skipped {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Skipped(ImportError { place, what }) = self;
        write!(f, "left out {place}: it {what}")
    }
}

/// The files and folders from a top down, in the order of their names. Only a link at the top is followed.
pub struct Walk<'a> {
    top: &'a Path,
    entries: FilterEntry<&'a dyn Fn(&DirEntry) -> bool>,
}

impl<'a> Walk<'a> {
    /// Starts a walk that enters only the wanted folders.
    pub fn new(top: &'a Path, is_wanted: &'a dyn Fn(&DirEntry) -> bool) -> Walk<'a> {
        Walk { top, entries: WalkDir::new(top).sort_by_file_name().into_iter().filter_entry(is_wanted) }
    }

    /// Starts the walk of a folder that the user named.
    ///
    /// # Errors
    /// [`ImportError`] if that folder itself cannot be read.
    pub fn of_named(
        top: &'a Path,
        is_wanted: &'a dyn Fn(&DirEntry) -> bool,
    ) -> Result<Walk<'a>, ImportError> {
        top.read_dir().map_err(|error| unreadable(top, error))?;
        Ok(Walk::new(top, is_wanted))
    }

    /// Passes over the contents of the folder that came last.
    pub fn leave_folder(&mut self) {
        self.entries.skip_current_dir();
    }
}

impl Iterator for Walk<'_> {
    type Item = Result<DirEntry, Skipped>;

    fn next(&mut self) -> Option<Self::Item> {
        loop {
            let (path, error) = match self.entries.next()? {
                // A folder can list names and still deny access to them.
                Ok(entry) => match entry.path().metadata() {
                    Ok(_) => return Some(Ok(entry)),
                    // A link that leads to itself hides nothing.
                    Err(error) if entry.path_is_symlink() && error.kind() != ErrorKind::PermissionDenied => {
                        continue;
                    }
                    Err(error) => {
                        // The note on a folder covers all that it holds.
                        if entry.file_type().is_dir() {
                            self.leave_folder();
                        }
                        (entry.into_path(), error)
                    }
                },
                Err(error) => {
                    let path = error.path().unwrap_or(self.top).to_owned();
                    (path, error.into_io_error().unwrap_or_else(|| ErrorKind::Other.into()))
                }
            };

            // A dead link hides nothing.
            if !matches!(error.kind(), ErrorKind::NotFound | ErrorKind::NotADirectory) {
                return Some(Err(Skipped(unreadable(&path, error))));
            }
        }
    }
}

/// Lists the files and folders in a folder, in the order of their names. A folder that does not exist has none.
///
/// # Errors
/// [`Skipped`].
pub fn list(folder: &Path) -> Result<Vec<PathBuf>, Skipped> {
    let top = if folder.is_empty() { Path::new(".") } else { folder };
    // A browser has no folders.
    if !top.is_dir() {
        return Ok(Vec::new());
    }

    let mut paths = Vec::new();
    let mut walk = Walk::new(top, &|_| true);
    while let Some(entry) = walk.next() {
        let entry = entry?;
        if entry.depth() == 0 {
            continue;
        }

        paths.push(folder.join(entry.file_name()));
        if entry.file_type().is_dir() {
            walk.leave_folder();
        }
    }
    Ok(paths)
}

/// Returns false for hidden files, packages, and Trial's own results.
pub fn is_visible(entry: &DirEntry) -> bool {
    let name = entry.file_name().to_string_lossy();
    entry.depth() == 0 || !(name.starts_with('.') || name == "node_modules" || name == "trial-report")
}
