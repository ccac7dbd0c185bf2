//! Writes new files that belong to the user from then on. It replaces nothing, not even a link that leads nowhere.

use std::fs::{self, File};
use std::io::{self, Write};
use std::path::{Path, PathBuf};

/// A file to create.
#[derive(Debug)]
pub struct NewFile {
    /// Its path. Missing folders are created.
    pub path: PathBuf,
    /// Its contents.
    pub text: String,
}

/// Returns true if a file, a folder or any link has this name.
pub fn is_taken(path: &Path) -> bool {
    path.symlink_metadata().is_ok()
}

/// Creates all of the files, or none. The error names the one that failed.
pub fn create_all(files: &[NewFile]) -> io::Result<()> {
    let mut made = Vec::new();
    for file in files {
        let Err(cause) = create(file, &mut made) else { continue };
        for path in made.iter().rev() {
            // The first error is the one to report.
            fs::remove_file(path).or_else(|_| fs::remove_dir(path)).ok();
        }
        return Err(io::Error::new(cause.kind(), format!("{}: {cause}", file.path.display())));
    }
    Ok(())
}

fn create<'a>(file: &'a NewFile, made: &mut Vec<&'a Path>) -> io::Result<()> {
    let folders = Vec::from_iter(file.path.ancestors().skip(1).filter(|it| !it.as_os_str().is_empty()));
    for folder in folders.into_iter().rev() {
        if !is_taken(folder) {
            fs::create_dir(folder)?;
            made.push(folder);
        }
    }

    let mut out = File::create_new(&file.path)?;
    made.push(&file.path);
    out.write_all(file.text.as_bytes())
}
