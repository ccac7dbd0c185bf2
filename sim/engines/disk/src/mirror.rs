//! Mirrors a simulated disk to a real folder.

use std::sync::Arc;

use trial_node::{Disk, DiskError, FileId, Swapped};
use trial_sorted::SortedMap;

use super::file::FileDisk;
use super::rope::Rope;

/// Temporary file used to replace another file atomically. Nodes never use this name.
const REWRITTEN: &str = ".rewritten";

/// An optional real folder that receives every write. A cloned disk is only a snapshot, so the folder stays
/// with the original.
#[derive(Debug, Default)]
pub(super) struct Mirror {
    folder: Option<FileDisk>,
    /// The first error. After it the folder is out of sync with the disk, so every operation fails without
    /// touching it. Data written after a gap would be garbage to the next process.
    error: Option<DiskError>,
}

impl Clone for Mirror {
    fn clone(&self) -> Self {
        Mirror::default()
    }
}

impl Mirror {
    pub(super) fn new(folder: FileDisk) -> Mirror {
        Mirror { folder: Some(folder), error: None }
    }

    /// Removes the temporary file left by a process that died during a rewrite.
    pub(super) fn remove_temp_file(folder: &mut FileDisk) -> Result<(), DiskError> {
        match folder.remove(REWRITTEN) {
            Err(DiskError::NotFound { .. }) => Ok(()),
            removed => removed,
        }
    }

    /// Applies a disk operation to the folder, if there is one.
    #[inline]
    pub(super) fn apply<T: Default>(
        &mut self,
        act: impl FnOnce(&mut FileDisk) -> Result<T, DiskError>,
    ) -> Result<T, DiskError> {
        match &mut self.folder {
            None => Ok(T::default()),
            Some(folder) => match &self.error {
                None => act(folder).inspect_err(|error| self.error = Some(error.clone())),
                Some(error) => Err(error.clone()),
            },
        }
    }

    pub(super) fn close(&mut self, file: FileId) {
        if let Some(folder) = &mut self.folder {
            folder.close(file);
        }
    }

    pub(super) fn close_all(&mut self) {
        if let Some(folder) = &mut self.folder {
            folder.close_all();
        }
    }

    /// Returns a way to read an open file later, if there is a folder that is in sync.
    pub(super) fn shared(&self, file: FileId) -> Option<Arc<dyn Swapped>> {
        self.folder.as_ref().filter(|_| self.error.is_none()).map(|folder| folder.shared(file))
    }

    pub(super) fn is_enabled(&self) -> bool {
        self.folder.is_some()
    }

    /// Makes the folder match `contents` exactly. Entries without content are folders and must precede their
    /// children. If the rewrite fails, the next operation returns the error.
    ///
    /// An interrupted rewrite leaves each file in either its old or its new state, so no synced data is lost.
    pub(super) fn rewrite(&mut self, contents: &[(String, Option<Rope>)]) {
        let written = self.apply(|folder| {
            for (path, content) in contents {
                if folder.is_folder(path)?.is_some_and(|is_folder| is_folder != content.is_none()) {
                    folder.remove(path)?;
                }
                match content {
                    None => folder.make_folder(path)?,
                    Some(content) => rewrite_file(folder, path, content)?,
                }
            }
            sync_folders(folder, contents)?;
            remove_others(folder, contents)?;
            sync_folders(folder, contents)
        });
        // The next operation reports any error.
        drop(written);
    }
}

/// Atomically replaces a file's content, unless it already matches.
fn rewrite_file(folder: &mut FileDisk, path: &str, content: &Rope) -> Result<(), DiskError> {
    if folder.is_folder(path)?.is_some() {
        let file = folder.open(path, false)?;
        let is_same = holds(folder, file, content)?;
        if is_same {
            folder.sync(file)?;
        }
        folder.close(file);
        if is_same {
            return Ok(());
        }
    }
    let file = folder.open(REWRITTEN, true)?;
    content.blocks().try_for_each(|block| folder.append(file, &[block]))?;
    folder.sync(file)?;
    folder.close(file);
    folder.rename(REWRITTEN, path)
}

/// Compares a file with `content`, a block at a time.
fn holds(folder: &mut FileDisk, file: FileId, content: &Rope) -> Result<bool, DiskError> {
    if folder.len(file) != content.len() {
        return Ok(false);
    }

    let mut position = 0;
    for expected in content.blocks() {
        if folder.read(file, position, expected.len() as u64)? != expected {
            return Ok(false);
        }
        position += expected.len() as u64;
    }
    Ok(true)
}

/// Removes every file and folder not listed in `contents`.
fn remove_others(folder: &mut FileDisk, contents: &[(String, Option<Rope>)]) -> Result<(), DiskError> {
    let wanted: SortedMap<&str, bool> =
        contents.iter().map(|(path, content)| (path.as_str(), content.is_none())).collect();
    let mut folders = vec![String::new()];
    while let Some(inside) = folders.pop() {
        for name in folder.list(&inside)? {
            let path = if inside.is_empty() { name } else { format!("{inside}/{name}") };
            match wanted.get(path.as_str()) {
                None => folder.remove(&path)?,
                Some(true) => folders.push(path),
                Some(false) => {}
            }
        }
    }
    Ok(())
}

fn sync_folders(folder: &mut FileDisk, contents: &[(String, Option<Rope>)]) -> Result<(), DiskError> {
    let folders = contents.iter().filter(|(_, content)| content.is_none()).map(|(path, _)| path.as_str());
    folders.chain([""]).try_for_each(|path| folder.sync_folder(path))
}
