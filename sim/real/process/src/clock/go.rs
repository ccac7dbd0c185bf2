//! Trial's side of `preload/go/`, which puts Go's runtime on the shared clock.

use std::fs::File;
use std::io::Write;
use std::os::fd::AsRawFd;
use std::os::unix::ffi::OsStrExt;
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};
use std::{env, process};

use rustix::fs::{Access, access};

use super::Waits;
use super::sections::Sections;
use crate::Launch;

const IMAGE: &[u8] = include_bytes!(concat!(env!("OUT_DIR"), "/go.so"));
/// The name of the image in the memory maps of a process.
pub(super) const NAME: &str = "trial-go-clock";

/// The code that starts a Go program and then lives in it.
pub(super) struct GoImage {
    file: File,
}

impl GoImage {
    /// Returns `None` if this system cannot run it.
    pub(super) fn create() -> Option<GoImage> {
        let mut image = GoImage { file: memory_file().filter(|_| !IMAGE.is_empty())? };
        image.file.write_all(IMAGE).ok()?;
        is_executable(&image.path()).then_some(image)
    }

    /// Starts a static Go program, or `go` itself, through the image. The preloaded library does so for children.
    pub(super) fn attach(&self, launch: &mut Launch) {
        launch.env.push(("TRIAL_CLOCK_GO".into(), self.path().into()));

        if let Some(program) = go_program(launch) {
            launch.args.insert(0, program.into());
            launch.program = self.path().into();
        }
    }

    fn path(&self) -> PathBuf {
        format!("/proc/{}/fd/{}", process::id(), self.file.as_raw_fd()).into()
    }
}

/// The reason why a Go program with these memory maps keeps the real clock, if it does.
pub(super) fn obstacle(maps: &str, waits: &Waits) -> Option<&'static str> {
    // The last step of `trial_adopt_go` splits the image into these two parts.
    let has_part = |rights: &str| maps.lines().any(|line| line.contains(NAME) && line.contains(rights));
    if has_part(" r--p ") && has_part(" rwxp ") {
        None
    } else if IMAGE.is_empty() {
        Some("a Go program gets the fast clock only on x86-64")
    } else if maps.contains(NAME) {
        Some("Trial could not adapt its Go runtime, which must be Go 1.20 or later")
    } else if waits.is_ptrace_denied() {
        Some("this system forbids ptrace, which a static Go program needs for the fast clock")
    } else {
        Some(
            "Trial could not reach this Go program at its start; start it directly, from a shell or with `go run`, and keep its environment",
        )
    }
}

/// A file on disk could not be run while a child of another thread still has it open for writing.
fn memory_file() -> Option<File> {
    #[cfg(target_os = "linux")]
    return rustix::fs::memfd_create(NAME, rustix::fs::MemfdFlags::CLOEXEC).ok().map(File::from);
    #[cfg(not(target_os = "linux"))]
    None
}

/// Finds the command's file as `execvp` would. One that cannot run is left alone, so that it gets its usual error.
fn go_program(launch: &Launch) -> Option<PathBuf> {
    let folder = launch.folder.clone().unwrap_or_default();
    let candidates = if launch.program.as_bytes().contains(&b'/') {
        vec![PathBuf::from(&launch.program)]
    } else {
        env::split_paths(&launch.variable("PATH")?).map(|entry| entry.join(&launch.program)).collect()
    };

    let program = candidates.into_iter().find(|path| is_executable(&folder.join(path)))?;
    let file = folder.join(&program);
    let sections = Sections::of(&file);
    let needs_image = sections.is_go() && (sections.is_static() || program.ends_with("go"));
    (needs_image && is_x86_64(&file)).then_some(program)
}

fn is_executable(path: &Path) -> bool {
    path.is_file() && access(path, Access::EXEC_OK).is_ok()
}

fn is_x86_64(program: &Path) -> bool {
    let mut machine = [0; 2];
    File::open(program).and_then(|file| file.read_exact_at(&mut machine, 0x12)).is_ok() && machine == [62, 0]
}
