//! Gives a session a temporary file for its older data.

use std::path::{Path, PathBuf};

use trial_server::ServedRun;

use crate::out::complain;

/// Creates the file, without a name, in the data folder or else in a folder for temporary files.
pub fn enable(served: &mut ServedRun, data_dir: Option<&Path>) {
    let file = match data_dir.map(PathBuf::from).or(std::env::var_os("TMPDIR").map(PathBuf::from)) {
        Some(folder) => tempfile::tempfile_in(folder),
        // Many systems keep /tmp in memory.
        None => tempfile::tempfile_in("/var/tmp").or_else(|_| tempfile::tempfile()),
    };
    match file {
        Ok(file) => served.run.swap_to(file),
        Err(error) => complain!(
            "note: no temporary file ({error}), so all data stays in memory; set TMPDIR to a writable folder"
        ),
    }
}
