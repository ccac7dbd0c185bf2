//! Moves the chunks of a rope out of memory.

use std::ops::Range;
use std::sync::Arc;

use bytes::Bytes;
use trial_node::disk::PARTIAL_READ_MIN;
use trial_node::{Swap, Swapped};

use super::{Chunk, LONG, Rope};
use crate::buffer_pool::ReadBuffer;
use crate::piece::{Piece, ReadAhead};

/// A rough figure for the memory that a chunk holds besides its bytes, such as the rest of its request.
pub(crate) const CHUNK_OVERHEAD: u64 = 256;

impl Rope {
    /// Creates a rope of the first `len` bytes of `source`.
    pub(crate) fn outside(source: Arc<dyn Swapped>, len: u64) -> Rope {
        let mut rope = Rope::default();
        rope.push_piece(Piece::swapped(source, 0..len as usize));
        rope
    }

    /// Estimates the memory that [`Rope::swap_out`] would free.
    pub(crate) fn memory_before(&self, end: u64) -> u64 {
        self.chunks[self.resident_before(end)]
            .iter()
            .map(|chunk| chunk.piece.len() as u64 + CHUNK_OVERHEAD)
            .sum()
    }

    /// Moves the chunks before `end` to `swap`, as far as it has room.
    ///
    /// Short chunks are joined. But the end of a long chunk can end a fetch, so none is made or changed.
    pub(crate) fn swap_out(&mut self, end: u64, swap: &Swap) {
        let resident = self.resident_before(end);
        let mut left = &self.chunks[resident.clone()];
        let mut swapped = Vec::new();

        while let Some(&Chunk { start, .. }) = left.first() {
            let count = left.partition_point(|chunk| chunk.end() - start < PARTIAL_READ_MIN).max(1);
            let bytes = self.block(start..left[count - 1].end());
            let Some(block) = swap.clone().store(bytes.clone()) else { break };
            swapped.push(Chunk { start, piece: Piece::swapped(block, 0..bytes.len()) });
            left = &left[count..];
        }

        self.chunks.splice(resident.start..resident.end - left.len(), swapped);
        self.chunks.shrink_to(2 * self.chunks.len());
    }

    /// Reads the bytes before `end` from `source` from now on.
    pub(crate) fn leave_to(&mut self, end: u64, source: Arc<dyn Swapped>) {
        let rest = self.split_off(end);
        *self = Rope::outside(source, self.len);
        self.extend(rest);
    }

    /// Replaces a range by a copy, since its source is about to change.
    pub(crate) fn detach(&mut self, range: Range<u64>, swap: Option<&Swap>) {
        let rest = self.split_off(range.end);
        for bytes in self.split_off(range.start).blocks() {
            match swap.and_then(|swap| swap.clone().store(bytes.clone())) {
                Some(block) => self.push_piece(Piece::swapped(block, 0..bytes.len())),
                None => self.push(bytes),
            }
        }
        self.extend(rest);
    }

    /// Lists all bytes in order, a few at a time.
    pub(crate) fn blocks(&self) -> impl Iterator<Item = Bytes> {
        (0..self.len).step_by(LONG as usize).map(|start| self.block(start..self.len.min(start + LONG)))
    }

    fn block(&self, range: Range<u64>) -> Bytes {
        let len = range.end - range.start;
        self.read_within(&mut 0, range.start, len).unwrap_or_else(|| {
            let mut out = ReadBuffer::new(len as usize);
            self.copy_to(self.find(range.start), range, &mut out, &mut ReadAhead::default());
            out.freeze()
        })
    }

    /// Finds the last run of chunks that are in memory and lie before `end`.
    fn resident_before(&self, end: u64) -> Range<usize> {
        let before = &self.chunks[..self.chunks.partition_point(|chunk| chunk.end() <= end)];
        let last_swapped = before.iter().rposition(|chunk| chunk.piece.resident().is_none());
        last_swapped.map_or(0, |last| last + 1)..before.len()
    }
}
