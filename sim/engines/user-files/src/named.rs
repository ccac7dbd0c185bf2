//! Writes the file that a flag names. It may replace anything but an input.

use std::fs::{self, File};
use std::io::{self, BufWriter, Write};
use std::path::Path;

use crate::input;

/// Writes the contents of a file.
pub type Fill<'a> = &'a mut dyn FnMut(&mut dyn Write) -> io::Result<()>;

/// Checks that the file may and can be written, and changes nothing.
pub fn check(path: &Path) -> io::Result<()> {
    refuse_input(path)?;
    if is_stream(path) {
        Ok(())
    } else if path.exists() {
        File::options().write(true).open(path).map(drop)
    } else {
        tempfile::tempfile_in(parent(path)).map(drop)
    }
}

/// Empties the file if there is one, so that no earlier result stays. That works even on a full disk.
pub fn empty(path: &Path) -> io::Result<()> {
    refuse_input(path)?;
    if path.is_file() && !is_stream(path) { File::create(path).map(drop) } else { Ok(()) }
}

/// Replaces the file in one step, so that it is whole whenever the process is killed. One that cannot be replaced,
/// such as a file mounted into a container, is overwritten.
pub fn replace(path: &Path, fill: Fill<'_>) -> io::Result<()> {
    refuse_input(path)?;
    let mut write = |file: &File| {
        let mut out = BufWriter::with_capacity(1 << 18, file);
        fill(&mut out).and_then(|()| out.flush())
    };
    if is_stream(path) {
        return write(&File::options().append(true).open(path)?);
    }

    // A link stays a link, also if it leads nowhere yet.
    let target = fs::canonicalize(path).unwrap_or_else(|_| path.to_owned());
    if !target.is_symlink()
        && let Ok(part) =
            tempfile::Builder::new().prefix(".trial-").make_in(parent(&target), |it| File::create_new(it))
    {
        if let Ok(earlier) = target.metadata() {
            // Some file systems have no permissions.
            part.as_file().set_permissions(earlier.permissions()).ok();
        }
        write(part.as_file())?;
        if part.persist(&target).is_ok() {
            return Ok(());
        }
    }
    write(&File::create(path)?)
}

/// Returns true for a pipe or a device, which can take only one document.
pub fn is_stream(path: &Path) -> bool {
    ["/dev/stdout", "/dev/stderr", "/dev/fd"].iter().any(|stream| path.starts_with(stream))
        || path.metadata().is_ok_and(|file| !file.is_file() && !file.is_dir())
}

/// Returns true if two paths lead to one file, which need not exist yet.
pub fn is_same(one: &Path, other: &Path) -> bool {
    let resolved = |path: &Path| {
        let in_parent = || Some(parent(path).canonicalize().ok()?.join(path.file_name()?));
        path.canonicalize().ok().or_else(in_parent).or_else(|| std::path::absolute(path).ok())
    };
    resolved(one) == resolved(other)
}

pub(crate) fn parent(path: &Path) -> &Path {
    path.parent().filter(|folder| !folder.as_os_str().is_empty()).unwrap_or(Path::new("."))
}

fn refuse_input(path: &Path) -> io::Result<()> {
    match input::is_protected(path) {
        true => Err(io::Error::other("that would overwrite an input of this command; choose another file")),
        false => Ok(()),
    }
}
