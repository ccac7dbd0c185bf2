//! A temporary folder that is removed even if Trial is killed.

use std::io;
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};

/// Waits until its input closes. Brokers that are just being killed may still add a file, so it tries twice.
const JANITOR: &str =
    r#"trap '' HUP INT TERM; read -r _ || sleep 1; rm -rf -- "$0" || { sleep 2; rm -rf -- "$0"; }"#;

pub(crate) struct Scratch {
    path: PathBuf,
    janitor: Child,
}

impl Scratch {
    pub fn create() -> io::Result<Scratch> {
        let mut folder = tempfile::Builder::new().prefix("trial-real-").tempdir()?;
        let path = folder.path().canonicalize()?;

        let mut janitor = Command::new("/bin/sh");
        janitor.args(["-c", JANITOR]).arg(&path).env("PATH", "/usr/bin:/bin").process_group(0);
        let janitor = janitor.stdin(Stdio::piped()).stdout(Stdio::null()).stderr(Stdio::null()).spawn()?;
        folder.disable_cleanup(true);
        Ok(Scratch { path, janitor })
    }

    pub fn path(&self) -> &Path {
        &self.path
    }
}

impl Drop for Scratch {
    fn drop(&mut self) {
        // If this fails, the janitor tries again.
        if std::fs::remove_dir_all(&self.path).is_ok() {
            self.janitor.kill().ok();
        }
        self.janitor.wait().ok();
    }
}
