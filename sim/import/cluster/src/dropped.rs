//! Imports files that were dropped on a web page, where there is no file system.
//!
//! Files name each other at any depth of the readers, so their contents stand in for the disk while the import runs.

use std::cell::RefCell;
use std::path::{Path, PathBuf};

use trial_sorted::{Sort, SortedMap};

use crate::{ImportError, ImportOptions, Imported};

thread_local! {
    static DROPPED: RefCell<SortedMap<String, String>> = const { RefCell::new(SortedMap::new()) };
}

/// Imports the texts of files, by their names. A compose file finds its `.env` and mounted files among them.
///
/// # Errors
/// [`ImportError`].
pub fn from_contents(
    files: SortedMap<String, String>,
    options: &ImportOptions,
) -> Result<Imported, ImportError> {
    let is_companion = |name: &&String| files.len() > 1 && (name.ends_with(".env") || name.ends_with(".sh"));
    let mut names = Vec::from_iter(files.keys().filter(|name| !is_companion(name)));
    // A drop has no order, and later files win.
    names.stable_sort_by_key(|name| (name.contains(".override."), name.len()));
    let paths = Vec::from_iter(names.into_iter().map(PathBuf::from));

    DROPPED.set(files);
    let imported = crate::from_files(&paths, options);
    DROPPED.take();
    imported
}

/// Lets texts stand in for the files of these names while `read` runs.
pub(crate) fn with(files: SortedMap<String, String>, read: &mut dyn FnMut()) {
    let outer = DROPPED.replace(files);
    read();
    DROPPED.set(outer);
}

/// Returns the text of a dropped file. A browser does not tell its folder, so only the name counts.
pub(crate) fn text(path: &Path) -> Option<String> {
    DROPPED.with_borrow(|files| files.get(path.file_name()?.to_str()?).cloned())
}
