//! The file in which a folder records what Trial wrote there.
//!
//! Each line has a digest and a name. A line is added before its file is written, so a killed process leaves no file
//! unrecorded. A file that is still growing has no digest, and is known by how it starts.

use std::fs::{self, File};
use std::io::{self, ErrorKind, Read, Seek, SeekFrom, Write};
use std::path::{Path, PathBuf};

use trial_sorted::{SortedMap, SortedSet};
use xxhash_rust::xxh3::{Xxh3, xxh3_64};

use crate::folder::{OutputError, at};
use crate::recognize;

pub(crate) const LEDGER: &str = ".trial-files";

/// Stands for the digest of a file that is still being written.
pub(crate) const GROWING: &str = "growing";

const HEADING: &str = "# Trial wrote these files. It replaces or removes no others in this folder.\n";

/// The recorded digests of each name.
pub(crate) struct Entries {
    folder: PathBuf,
    digests: SortedMap<String, SortedSet<String>>,
    /// Keeps other commands from changing the files while a reader compares them with their digests.
    _lock: Option<Ledger>,
}

/// A ledger that is open for writing, and locked against other commands with the same folder.
pub(crate) struct Ledger {
    folder: PathBuf,
    file: File,
}

impl Entries {
    /// Reads a folder's entries, and writes nothing.
    pub fn of(folder: &Path) -> Result<Entries, OutputError> {
        let path = folder.join(LEDGER);
        match open_locked(&path, File::options().read(true)) {
            Ok(file) => {
                let mut ledger = Ledger { folder: folder.to_owned(), file };
                let entries = ledger.entries()?;
                Ok(Entries { _lock: Some(ledger), ..entries })
            }
            Err(OutputError::Io(_, error))
                if matches!(error.kind(), ErrorKind::NotFound | ErrorKind::NotADirectory) =>
            {
                Ok(Entries::recognized(folder))
            }
            Err(error) => Err(error),
        }
    }

    /// Earlier releases kept no ledger, and a copy of a folder may lack its hidden files.
    fn recognized(folder: &Path) -> Entries {
        let entry = |name: String| Some((name.clone(), SortedSet::from([digest_of(&folder.join(name))?])));
        Entries {
            folder: folder.to_owned(),
            digests: recognize::files_in(folder).filter_map(entry).collect(),
            _lock: None,
        }
    }

    /// Returns true if the file is as Trial left it.
    pub fn owns(&self, name: &str) -> bool {
        let path = self.folder.join(name);
        let (Some(digests), Ok(found)) = (self.digests.get(name), path.symlink_metadata()) else {
            return false;
        };
        let is_growing =
            || digests.contains(GROWING) && (found.len() == 0 || recognize::starts_right(&path, name));
        found.is_file() && (is_growing() || digest_of(&path).is_some_and(|digest| digests.contains(&digest)))
    }

    pub fn forget(&mut self, name: &str) {
        self.digests.remove(name);
    }

    /// Records only the present contents of a file.
    pub fn seal(&mut self, name: String) {
        let digest = digest_of(&self.folder.join(&name));
        self.digests.insert(name, SortedSet::from_iter(digest));
    }
}

impl Ledger {
    /// Opens or starts the ledger of an existing folder.
    pub fn open(folder: &Path) -> Result<Ledger, OutputError> {
        let path = folder.join(LEDGER);
        let file = open_locked(&path, File::options().read(true).write(true).create(true))?;
        let mut ledger = Ledger { folder: folder.to_owned(), file };
        if ledger.file.metadata().map_err(at(&path))?.len() == 0 {
            ledger.rewrite(&Entries::recognized(folder))?;
        }
        Ok(ledger)
    }

    pub fn entries(&mut self) -> Result<Entries, OutputError> {
        let mut bytes = Vec::new();
        self.access(&mut |file| file.rewind().and_then(|()| file.read_to_end(&mut bytes)).map(drop))?;
        if bytes.is_empty() {
            return Ok(Entries::recognized(&self.folder));
        }

        let mut digests: SortedMap<String, SortedSet<String>> = SortedMap::new();
        for (digest, name) in
            String::from_utf8_lossy(&bytes).lines().skip(1).filter_map(|it| it.split_once(' '))
        {
            digests.entry(name.to_owned()).or_default().insert(digest.to_owned());
        }

        let mut entries = Entries { folder: self.folder.clone(), digests, _lock: None };
        if recognize::has_other_report(&self.folder, &|name| entries.owns(name)) {
            for (name, digests) in Entries::recognized(&self.folder).digests {
                entries.digests.entry(name).or_default().extend(digests);
            }
            // The next file that is replaced would hide this finding. A ledger that is only being read cannot keep it.
            self.rewrite(&entries).ok();
        }
        Ok(entries)
    }

    pub fn add(&mut self, name: &str, digest: &str) -> Result<(), OutputError> {
        self.access(&mut |file| {
            let end = file.seek(SeekFrom::End(0))?;
            // Half a line, on a full disk, would spoil the next one.
            file.write_all(format!("{digest} {name}\n").as_bytes()).inspect_err(|_| drop(file.set_len(end)))
        })
    }

    /// Writes the entries whose files exist or may yet come. It writes in place, because the lock belongs to this very file.
    pub fn rewrite(&mut self, entries: &Entries) -> Result<(), OutputError> {
        let mut text = HEADING.to_owned();
        for (name, digests) in entries
            .digests
            .iter()
            .filter(|(name, digests)| digests.contains(GROWING) || self.folder.join(name).exists())
        {
            text.extend(digests.iter().map(|digest| format!("{digest} {name}\n")));
        }

        self.access(&mut |file| {
            file.rewind()?;
            file.write_all(text.as_bytes())?;
            file.set_len(text.len() as u64)
        })
    }

    fn access(&mut self, act: &mut dyn FnMut(&mut File) -> io::Result<()>) -> Result<(), OutputError> {
        act(&mut self.file).map_err(at(&self.folder.join(LEDGER)))
    }
}

impl Drop for Ledger {
    /// Closing the file is not enough: a process that another thread is just starting holds a copy until its `exec`.
    fn drop(&mut self) {
        self.file.unlock().ok();
    }
}

pub(crate) fn digest(bytes: &[u8]) -> String {
    format!("{:016x}", xxh3_64(bytes))
}

pub(crate) fn digest_of(path: &Path) -> Option<String> {
    // Opening a pipe would wait for its writer.
    let mut file = path.is_file().then(|| File::open(path))?.ok()?;
    let mut hasher = Xxh3::new();
    let mut buffer = vec![0; 1 << 16];
    loop {
        match file.read(&mut buffer).ok()? {
            0 => return Some(format!("{:016x}", hasher.digest())),
            length => hasher.update(&buffer[..length]),
        }
    }
}

/// Refuses anything of the ledger's name that is no ledger.
fn open_locked(path: &Path, options: &fs::OpenOptions) -> Result<File, OutputError> {
    if path.symlink_metadata().is_ok_and(|found| !found.is_file()) {
        return Err(OutputError::Foreign(path.to_owned()));
    }
    let file = options.open(path).map_err(at(path))?;
    // Some network file systems have no locks.
    file.lock().ok();

    let mut start = Vec::new();
    (&file).take(HEADING.trim_end().len() as u64).read_to_end(&mut start).map_err(at(path))?;
    match start.is_empty() || start == HEADING.trim_end().as_bytes() {
        true => Ok(file),
        false => Err(OutputError::Foreign(path.to_owned())),
    }
}
