//! A place outside memory for bytes that are rarely read.
//!
//! Like the swap space of an operating system, it is not a part of a node's files: it takes no simulated time, no
//! fault strikes it, and a run is the same with and without it.
//!
//! With it, a session's logs, indexes and checkers' history (`PagedList`) grow on disk instead of in memory.

use std::fmt::Debug;
use std::sync::Arc;

use bytes::Bytes;

/// A shared [`SwapSpace`].
pub type Swap = Arc<dyn SwapSpace>;

/// Keeps bytes outside memory.
pub trait SwapSpace: Debug + Send + Sync {
    /// Keeps a copy of `bytes` until the result is dropped. Returns `None` if there is no room.
    fn store(self: Arc<Self>, bytes: Bytes) -> Option<Arc<dyn Swapped>>;
}

/// Bytes outside memory.
pub trait Swapped: Debug + Send + Sync {
    /// Fills `out` with the bytes at `position`, which must be in range.
    ///
    /// # Panics
    /// If the real device fails. A run cannot go on without a part of its state.
    fn read_into(&self, position: u64, out: &mut [u8]);
}
