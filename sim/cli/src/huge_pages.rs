//! Switches transparent huge pages off, for the commands that move records over sockets.
//!
//! The kernel zeroes a whole cold huge page on each fault. In a VM, that took most of a broker's time for Produce, and up to
//! half of a load generator's.

/// If the call fails, the process is only slower.
pub fn disable() {
    #[cfg(target_os = "linux")]
    rustix::thread::disable_transparent_huge_pages(true).ok();
}
