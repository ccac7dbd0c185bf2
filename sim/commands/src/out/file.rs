//! An output file that a flag names.

use std::path::{Path, PathBuf};
use std::sync::Mutex;

use anyhow::{Context, Result, bail};
use trial_user_files::named::{self, Fill};

/// A file that is no input, and that can be written.
#[derive(Clone, Copy)]
pub struct FlagFile<'a> {
    flag: &'static str,
    /// The file.
    pub path: &'a Path,
}

impl<'a> FlagFile<'a> {
    /// Checks the file, and changes nothing. Call it once the input is read, and before long work.
    pub fn check(flag: &'static str, path: &'a Path) -> Result<FlagFile<'a>> {
        claim(flag, path)?;
        named::check(path).map(|()| FlagFile { flag, path }).with_context(|| unwritten(flag, path))
    }

    /// Takes an earlier result out of the file.
    pub fn empty(self) -> Result<()> {
        named::empty(self.path).with_context(|| unwritten(self.flag, self.path))
    }

    /// Replaces the file by this text.
    pub fn write(self, text: &str) -> Result<()> {
        self.fill(&mut |out| out.write_all(text.as_bytes()))
    }

    /// Replaces the file by what `fill` writes.
    pub fn fill(self, fill: Fill<'_>) -> Result<()> {
        named::replace(self.path, fill).with_context(|| unwritten(self.flag, self.path))
    }
}

/// The start of the error for such a file.
pub fn unwritten(flag: &str, path: &Path) -> String {
    format!("{flag} {}: cannot be written", path.display())
}

/// Refuses a file that another flag of this command writes too, since one result would replace the other.
pub fn claim(flag: &'static str, path: &Path) -> Result<()> {
    static CLAIMED: Mutex<Vec<(&str, PathBuf)>> = Mutex::new(Vec::new());

    let mut claimed = CLAIMED.lock().expect("no holder panics");
    let rival = claimed.iter().find(|(other, file)| *other != flag && named::is_same(file, path));
    if let Some((other, _)) = rival.filter(|_| !named::is_stream(path)) {
        bail!("{other} and {flag} would both write {}; choose another file", path.display());
    }
    claimed.push((flag, path.to_owned()));
    Ok(())
}
