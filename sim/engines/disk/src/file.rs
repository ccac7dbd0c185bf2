//! A `Disk` backed by a real file system.

use std::fs::{self, File, OpenOptions};
use std::io::{self, IoSlice, Seek, SeekFrom, Write};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use bytes::{Bytes, BytesMut};
use trial_node::{Disk, DiskError, FileId, Swapped};
use trial_sorted::Sort;

/// A data folder on a real file system. Rejects absolute paths, `..` and empty names, so nothing outside the
/// folder is touched.
#[derive(Debug)]
pub struct FileDisk {
    root: PathBuf,
    open: Vec<Option<OpenFile>>,
}

#[derive(Debug)]
struct OpenFile {
    file: Arc<File>,
    path: String,
    len: u64,
}

/// A file that stays readable after it is closed, renamed or removed.
#[derive(Debug)]
struct SharedFile {
    file: Arc<File>,
    path: PathBuf,
}

impl Swapped for SharedFile {
    fn read_into(&self, position: u64, out: &mut [u8]) {
        if let Err(error) = read_at(&self.file, position, out) {
            panic!("{}: cannot be read, or another process has cut it: {error}", self.path.display());
        }
    }
}

impl FileDisk {
    /// Opens the data folder `root`, creating it if needed.
    ///
    /// # Errors
    /// Fails if the folder cannot be created.
    pub fn new(root: impl Into<PathBuf>) -> io::Result<FileDisk> {
        let root = root.into();
        fs::create_dir_all(&root)?;
        Ok(FileDisk { root, open: Vec::new() })
    }

    /// The data folder.
    pub fn root(&self) -> &Path {
        &self.root
    }

    /// Closes all open files, as if the process had died.
    pub fn close_all(&mut self) {
        self.open.clear();
    }

    /// Returns the paths of all files, sorted.
    ///
    /// # Errors
    /// Fails if a folder cannot be listed.
    pub fn files(&mut self) -> Result<Vec<String>, DiskError> {
        let mut files = Vec::new();
        let mut folders = vec![String::new()];
        while let Some(folder) = folders.pop() {
            for name in self.list(&folder)? {
                let path = if folder.is_empty() { name } else { format!("{folder}/{name}") };
                let is_folder = fs::metadata(self.resolve(&path)?).map_err(error(&path))?.is_dir();
                if is_folder { folders.push(path) } else { files.push(path) }
            }
        }
        files.stable_sort();
        Ok(files)
    }

    /// Returns a way to read an open file later.
    pub(super) fn shared(&self, file: FileId) -> Arc<dyn Swapped> {
        let open = self.open[file.0 as usize].as_ref().expect("the file must be open");
        Arc::new(SharedFile { file: open.file.clone(), path: self.root.join(&open.path) })
    }

    /// Creates a folder and any missing parents.
    pub(super) fn make_folder(&mut self, path: &str) -> Result<(), DiskError> {
        fs::create_dir_all(self.resolve(path)?).map_err(error(path))
    }

    /// Overwrites part of a file in place.
    pub(super) fn overwrite(&mut self, path: &str, position: u64, bytes: &[u8]) -> Result<(), DiskError> {
        let mut file = OpenOptions::new().write(true).open(self.resolve(path)?).map_err(error(path))?;
        file.seek(SeekFrom::Start(position)).and_then(|_| file.write_all(bytes)).map_err(error(path))
    }

    /// Returns whether `path` is a folder, or `None` if it does not exist.
    pub(super) fn is_folder(&self, path: &str) -> Result<Option<bool>, DiskError> {
        match fs::symlink_metadata(self.resolve(path)?) {
            Ok(metadata) => Ok(Some(metadata.is_dir())),
            Err(e) if e.kind() == io::ErrorKind::NotFound => Ok(None),
            Err(e) => Err(error(path)(e)),
        }
    }

    fn resolve(&self, path: &str) -> Result<PathBuf, DiskError> {
        let strange =
            |name: &str| name.is_empty() || name == "." || name == ".." || name.contains(['\\', '\0']);
        if path.split('/').any(strange) {
            return Err(failed(path, "not a path inside the data folder"));
        }
        Ok(self.root.join(path))
    }

    fn resolve_folder(&self, folder: &str) -> Result<PathBuf, DiskError> {
        if folder.is_empty() { Ok(self.root.clone()) } else { self.resolve(folder) }
    }

    fn file(&mut self, file: FileId) -> &mut OpenFile {
        self.open.get_mut(file.0 as usize).and_then(Option::as_mut).expect("the file must be open")
    }
}

fn failed(path: &str, what: impl ToString) -> DiskError {
    DiskError::Failed { path: path.to_owned(), what: what.to_string() }
}

fn error(path: &str) -> impl FnOnce(io::Error) -> DiskError {
    move |error| match error.kind() {
        io::ErrorKind::NotFound => DiskError::NotFound { path: path.to_owned() },
        _ => failed(path, error),
    }
}

#[cfg(unix)]
pub(super) fn read_at(file: &File, position: u64, out: &mut [u8]) -> io::Result<()> {
    std::os::unix::fs::FileExt::read_exact_at(file, out, position)
}

#[cfg(unix)]
pub(super) fn write_at(file: &File, position: u64, bytes: &[u8]) -> io::Result<()> {
    std::os::unix::fs::FileExt::write_all_at(file, bytes, position)
}

#[cfg(not(unix))]
pub(super) fn read_at(_: &File, _: u64, _: &mut [u8]) -> io::Result<()> {
    Err(io::ErrorKind::Unsupported.into())
}

#[cfg(not(unix))]
pub(super) fn write_at(_: &File, _: u64, _: &[u8]) -> io::Result<()> {
    Err(io::ErrorKind::Unsupported.into())
}

/// Writes the chunks in order. Uses vectored writes because a batch arrives as separate header and body
/// chunks.
fn write_all(mut file: &File, chunks: &[Bytes]) -> io::Result<()> {
    const AT_ONCE: usize = 16;
    for chunks in chunks.chunks(AT_ONCE) {
        let mut slices = [IoSlice::new(&[]); AT_ONCE];
        for (slice, chunk) in slices.iter_mut().zip(chunks) {
            *slice = IoSlice::new(chunk);
        }
        let mut left = &mut slices[..chunks.len()];
        IoSlice::advance_slices(&mut left, 0);
        while !left.is_empty() {
            match file.write_vectored(left) {
                Ok(0) => return Err(io::ErrorKind::WriteZero.into()),
                Ok(written) => IoSlice::advance_slices(&mut left, written),
                Err(e) if e.kind() == io::ErrorKind::Interrupted => {}
                Err(e) => return Err(e),
            }
        }
    }
    Ok(())
}

impl Disk for FileDisk {
    fn open(&mut self, path: &str, create: bool) -> Result<FileId, DiskError> {
        let full = self.resolve(path)?;
        if create && let Some(folder) = full.parent() {
            fs::create_dir_all(folder).map_err(error(path))?;
        }
        let file =
            OpenOptions::new().read(true).append(true).create(create).open(&full).map_err(error(path))?;
        let len = file.metadata().map_err(error(path))?.len();
        self.open.push(Some(OpenFile { file: Arc::new(file), path: path.to_owned(), len }));
        Ok(FileId(u32::try_from(self.open.len() - 1).expect("fewer than 2^32 opens in one process")))
    }

    fn close(&mut self, file: FileId) {
        self.open[file.0 as usize] = None;
        // Checkpoints are opened and closed for as long as a broker runs.
        self.open.pop_if(|last| last.is_none());
    }

    fn len(&self, file: FileId) -> u64 {
        self.open[file.0 as usize].as_ref().expect("the file must be open").len
    }

    fn append(&mut self, file: FileId, chunks: &[Bytes]) -> Result<(), DiskError> {
        let open = self.file(file);
        if let Err(e) = write_all(&open.file, chunks) {
            open.len = open.file.metadata().map_err(error(&open.path))?.len();
            return Err(error(&open.path)(e));
        }
        open.len += chunks.iter().map(|chunk| chunk.len() as u64).sum::<u64>();
        Ok(())
    }

    fn read(&mut self, file: FileId, position: u64, len: u64) -> Result<Bytes, DiskError> {
        let open = self.file(file);
        if position.checked_add(len).is_none_or(|end| end > open.len) {
            return Err(DiskError::PastEnd { path: open.path.clone(), position, len, file_len: open.len });
        }
        let mut out = BytesMut::zeroed(len as usize);
        read_at(&open.file, position, &mut out).map_err(error(&open.path))?;
        Ok(out.freeze())
    }

    fn truncate(&mut self, file: FileId, len: u64) -> Result<(), DiskError> {
        let open = self.file(file);
        assert!(len <= open.len, "truncating to {len}, but the file has {}", open.len);
        open.file.set_len(len).map_err(error(&open.path))?;
        open.len = len;
        Ok(())
    }

    fn sync(&mut self, file: FileId) -> Result<(), DiskError> {
        let open = self.file(file);
        open.file.sync_data().map_err(error(&open.path))
    }

    fn rename(&mut self, from: &str, to: &str) -> Result<(), DiskError> {
        fs::rename(self.resolve(from)?, self.resolve(to)?).map_err(error(from))
    }

    fn remove(&mut self, path: &str) -> Result<(), DiskError> {
        let full = self.resolve(path)?;
        let is_folder = fs::symlink_metadata(&full).map_err(error(path))?.is_dir();
        if is_folder { fs::remove_dir_all(full) } else { fs::remove_file(full) }.map_err(error(path))
    }

    fn list(&mut self, folder: &str) -> Result<Vec<String>, DiskError> {
        let entries = match fs::read_dir(self.resolve_folder(folder)?) {
            Ok(entries) => entries,
            Err(e) if e.kind() == io::ErrorKind::NotFound => return Ok(Vec::new()),
            Err(e) => return Err(failed(folder, e)),
        };
        let mut names = Vec::new();
        for entry in entries {
            let name = entry.map_err(error(folder))?.file_name();
            names.push(name.into_string().map_err(|name| failed(folder, format!("{name:?} is not UTF-8")))?);
        }
        names.stable_sort();
        Ok(names)
    }

    fn sync_folder(&mut self, folder: &str) -> Result<(), DiskError> {
        File::open(self.resolve_folder(folder)?).and_then(|file| file.sync_all()).map_err(error(folder))
    }
}
