//! Keeps a stranger's scenario away from this machine's files.
//!
//! A scenario is read again after each change, and names files in many spellings. So the check sits where a file
//! would be touched, and holds for whatever the thread does meanwhile.

use std::cell::RefCell;
use std::path::Path;

thread_local! {
    /// The files that were asked for, while [`without_files`] runs.
    static REFUSED: RefCell<Option<Vec<NeedsFile>>> = const { RefCell::new(None) };
}

/// A scenario that has to stand alone names this file.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("a link or a web page cannot read the file {0:?}; put its contents into the scenario")]
pub struct NeedsFile(pub String);

/// Calls `read`, in which no scenario can open or look for a file. Also returns the first one that was asked for.
pub fn without_files<T>(read: impl FnOnce() -> T) -> (T, Option<NeedsFile>) {
    let outer = REFUSED.replace(Some(Vec::new()));
    let result = read();
    (result, REFUSED.replace(outer).into_iter().flatten().next())
}

/// Must come before any access to a path that a scenario names.
pub(crate) fn admit(path: &Path) -> Result<(), NeedsFile> {
    REFUSED.with_borrow_mut(|refused| {
        let Some(refused) = refused else { return Ok(()) };
        let refusal = NeedsFile(path.display().to_string());
        refused.push(refusal.clone());
        Err(refusal)
    })
}
