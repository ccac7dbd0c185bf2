//! Holds texts in the place of files: those that were dropped on a web page, or a message on the command line.
//!
//! Files name each other at any depth of the readers, so their contents stand in for the disk while the import runs.

use std::cell::RefCell;
use std::path::Path;

use trial_sorted::SortedMap;

thread_local! {
    static DROPPED: RefCell<SortedMap<String, String>> = const { RefCell::new(SortedMap::new()) };
}

/// Lets texts stand in for the files of these names while `read` runs.
pub fn with<T>(files: SortedMap<String, String>, read: impl FnOnce() -> T) -> T {
    let outer = DROPPED.replace(files);
    let result = read();
    DROPPED.set(outer);
    result
}

/// Returns the text of a dropped file. A browser does not tell its folder, so only the name counts.
pub fn text(path: &Path) -> Option<String> {
    DROPPED.with_borrow(|files| files.get(path.file_name()?.to_str()?).cloned())
}
