//! A piece of a simulated file, in memory or outside it.

use std::ops::Range;
use std::sync::Arc;

use bytes::Bytes;
use trial_node::Swapped;

use crate::buffer_pool::ReadBuffer;

/// A shorter read from outside memory takes this many bytes, because logs are scanned header by header.
const READ_AHEAD: usize = 4_096;

#[derive(Clone, Debug)]
pub(super) enum Piece {
    Resident(Bytes),
    Swapped(Arc<Extent>),
}

/// A range of bytes outside memory.
#[derive(Debug)]
pub(super) struct Extent {
    source: Arc<dyn Swapped>,
    start: usize,
    len: usize,
}

/// The bytes of the last short read from outside memory, and those after them.
#[derive(Clone, Debug, Default)]
pub(super) struct ReadAhead {
    extent: Option<Arc<Extent>>,
    start: usize,
    bytes: Vec<u8>,
}

impl Piece {
    pub(super) fn swapped(source: Arc<dyn Swapped>, range: Range<usize>) -> Piece {
        Piece::Swapped(Arc::new(Extent { source, start: range.start, len: range.len() }))
    }

    #[inline]
    pub(super) fn len(&self) -> usize {
        match self {
            Piece::Resident(bytes) => bytes.len(),
            Piece::Swapped(extent) => extent.len,
        }
    }

    #[inline]
    pub(super) fn resident(&self) -> Option<&Bytes> {
        match self {
            Piece::Resident(bytes) => Some(bytes),
            Piece::Swapped(_) => None,
        }
    }

    pub(super) fn slice(&self, range: Range<usize>) -> Piece {
        match self {
            Piece::Resident(bytes) => Piece::Resident(bytes.slice(range)),
            Piece::Swapped(it) => {
                Piece::swapped(it.source.clone(), it.start + range.start..it.start + range.end)
            }
        }
    }

    /// Appends a range of the bytes to `out`.
    #[inline]
    pub(super) fn copy_to(&self, range: Range<usize>, out: &mut ReadBuffer, ahead: &mut ReadAhead) {
        match self {
            Piece::Resident(bytes) => out.put(&bytes[range]),
            Piece::Swapped(extent) if range.len() < READ_AHEAD => out.put(ahead.read(extent, range)),
            Piece::Swapped(extent) => {
                extent.source.read_into((extent.start + range.start) as u64, out.next(range.len()));
            }
        }
    }
}

impl ReadAhead {
    fn read(&mut self, extent: &Arc<Extent>, range: Range<usize>) -> &[u8] {
        let is_same = self.extent.as_ref().is_some_and(|last| Arc::ptr_eq(last, extent));
        if !is_same || range.start < self.start || range.end > self.start + self.bytes.len() {
            self.extent = Some(extent.clone());
            self.start = range.start;
            self.bytes.resize(READ_AHEAD.min(extent.len - range.start), 0);
            extent.source.read_into((extent.start + range.start) as u64, &mut self.bytes);
        }
        &self.bytes[range.start - self.start..range.end - self.start]
    }
}
