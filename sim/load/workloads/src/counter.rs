//! A counter that never repeats a value, even across crashes.

use bytes::Bytes;
use trial_node::{DiskError, HaltReason, Io};

/// An increasing counter that reserves its values on disk in blocks. A restart skips the rest of the current
/// block.
#[derive(Clone, Debug)]
pub(super) struct DurableCounter {
    /// The reservation file, which holds one byte per reserved block.
    path: String,
    next: u64,
    /// The end of the block.
    reserved: u64,
}

const BLOCK: u64 = 1_024;

impl DurableCounter {
    /// Resumes after the last block reserved in `path`.
    pub fn open(path: String, io: &mut Io<'_>) -> Result<DurableCounter, DiskError> {
        let file = io.disk.open(&path, true)?;
        let next = io.disk.len(file) * BLOCK;
        io.disk.close(file);
        Ok(DurableCounter { path, next, reserved: next })
    }

    /// Returns the next value. Halts the process if the reservation fails.
    pub fn next(&mut self, io: &mut Io<'_>) -> u64 {
        if self.next == self.reserved {
            if let Err(error) = self.reserve(io) {
                io.halt(HaltReason::Fatal(error.to_string()));
            }
            self.reserved += BLOCK;
        }
        self.next += 1;
        self.next - 1
    }

    fn reserve(&self, io: &mut Io<'_>) -> Result<(), DiskError> {
        let file = io.disk.open(&self.path, true)?;
        io.disk.append(file, &[Bytes::from_static(b".")])?;
        io.disk.sync(file)?;
        io.disk.close(file);
        io.disk.sync_folder("")
    }
}
