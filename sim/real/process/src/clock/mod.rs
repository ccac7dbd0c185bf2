//! Trial's side of the clock that `preload/` gives to a command.

mod file;
mod followers;
mod go;
mod sections;
mod waits;

use std::io;
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicI64, Ordering};
use std::time::Duration;

use crate::Launch;
pub(crate) use file::SharedFile;
pub(crate) use followers::{ENDED, has_go, why_real_clock};
use go::GoImage;
pub(crate) use waits::{Phase, Waits};

const LIBRARY: &[u8] = include_bytes!(concat!(env!("OUT_DIR"), "/clock.so"));

/// The reason why no command can follow a clock here, if there is one.
pub(crate) const UNSUPPORTED: Option<&str> =
    if LIBRARY.is_empty() { Some("the fast clock needs Linux on x86-64 or ARM64") } else { None };

/// The layout of `Page` in `preload/clock.c`: a version byte, then two cells.
const PAGE_BYTES: usize = 24;
const CELL_OFFSETS: [u64; 2] = [8, 16];

/// Keeps deadlines within what the library's 64 bits of nanoseconds can hold.
const SKIPPED_NANOS_MAX: i64 = 20 * 365 * 86_400 * 1_000_000_000;

/// A clock for processes that shows the real time plus everything skipped so far. It must outlive them.
///
/// A preloaded library adds the skipped time to libc's clocks. It cuts each timed wait into slices of real time, and
/// looks at the clock between them. This covers sleeps, `poll`, `select`, `epoll`, conditions, semaphores, locks,
/// and futexes called through `syscall()`. [`Process::has_left_clock`](crate::Process::has_left_clock) tells of waits that
/// keep to the real clock nevertheless.
///
/// Go does not use libc for any of this. `preload/go/go.h` tells how its runtime gets the same clock and slices.
///
/// # Limits
///
/// - Programs that link libc statically and commands that clear their environment keep the real clock.
///   So does every program with libc if the folder is mounted `noexec`.
/// - Go programs need x86-64 and Go 1.20 or later. A static one also needs `ptrace`, and keeps the real clock if a Go
///   program other than `go run`, or a static one, starts it. Timeouts in direct system calls, such as `unix.Poll`,
///   keep their real length.
/// - The kernel's timers keep their real length: `timerfd`, `alarm`, `setitimer`, `timer_create`, `io_uring` and
///   socket timeouts. Absolute deadlines for `timer_settime`, `mq_timedreceive` and `pthread_timedjoin_np` are late by
///   all that was skipped. File times are real.
/// - Servers outside the tree keep the real clock. A process that waits for one looks idle, so its timeouts pass early.
/// - No wait times out before its deadline on this clock. A condition may wake spuriously, as POSIX allows.
/// - Between two slices, a signal handler may run without interrupting a wait for a semaphore or futex. A condition
///   may miss a signal from another process. Both waits then last until their deadline.
pub struct SharedClock {
    folder: PathBuf,
    library: SharedFile,
    go: Option<GoImage>,
    page: SharedFile,
    version: u8,
    skipped_nanos: Arc<AtomicI64>,
}

impl SharedClock {
    /// Waits keep up with a clock that runs up to this many times faster than the real one. Beyond that, they end late.
    pub const SPEED_MAX: u32 = 200;

    /// Writes the library and the shared page into `folder`; dropping the clock removes them.
    ///
    /// Returns `None` except on Linux for x86-64 and ARM64.
    pub fn create(folder: &Path) -> io::Result<Option<SharedClock>> {
        if LIBRARY.is_empty() {
            return Ok(None);
        }

        let folder = std::path::absolute(folder)?;
        std::fs::create_dir_all(&folder)?;
        let library = SharedFile::create(&folder, "so", LIBRARY)?;
        let page = SharedFile::create(&folder, "page", &[0; PAGE_BYTES])?;
        Ok(Some(SharedClock {
            folder,
            library,
            go: GoImage::create(),
            page,
            version: 0,
            skipped_nanos: Arc::default(),
        }))
    }

    /// Moves the clocks of all its processes forward, also of those that are paused or start later.
    pub fn skip(&mut self, by: Duration) {
        let by = i64::try_from(by.as_nanos()).unwrap_or(i64::MAX);
        let total = self.skipped_nanos.load(Ordering::Relaxed).saturating_add(by).min(SKIPPED_NANOS_MAX);
        self.skipped_nanos.store(total, Ordering::Relaxed);

        // If a write fails, the next skip makes up for it.
        let version = self.version.wrapping_add(1);
        let cell = CELL_OFFSETS[usize::from(version % 2)];
        let page = self.page.file();
        if page
            .write_all_at(&total.to_ne_bytes(), cell)
            .and_then(|()| page.write_all_at(&[version], 0))
            .is_ok()
        {
            self.version = version;
        }
    }

    /// Adds the variables that put a command on this clock.
    pub(crate) fn attach(&self, launch: &mut Launch) -> io::Result<Waits> {
        let waits = Waits::create(&self.folder, Arc::clone(&self.skipped_nanos))?;

        launch.preload(&self.library.loadable_path());
        launch.env.push(("TRIAL_CLOCK".into(), self.page.path().into()));
        launch.env.push(("TRIAL_CLOCK_WAITS".into(), waits.path().into()));
        if let Some(go) = &self.go {
            go.attach(launch);
        }
        Ok(waits)
    }
}
