//! Stores a simulated file's content as a list of reference-counted chunks.

mod swapping;

use std::ops::Range;

use bytes::{Bytes, BytesMut};

use super::buffer_pool::{BufferPool, ReadBuffer};
use super::piece::{Piece, ReadAhead};
pub(super) use swapping::CHUNK_OVERHEAD;

/// A read merges chunks permanently only up to this total size, in bytes. Larger reads come from readers that
/// are catching up and are rarely repeated, so a merged copy of shared chunks would waste memory.
const JOINED_MAX: u64 = 16 * 1024;

/// Reads of at least this many bytes use a pooled buffer.
const LONG: u64 = 256 * 1024;

/// A byte sequence whose chunks share memory with the appended buffers.
#[derive(Clone, Debug, Default)]
pub(super) struct Rope {
    chunks: Vec<Chunk>,
    len: u64,
}

#[derive(Clone, Debug)]
struct Chunk {
    start: u64,
    piece: Piece,
}

impl Chunk {
    fn end(&self) -> u64 {
        self.start + self.piece.len() as u64
    }
}

impl Rope {
    pub(super) fn len(&self) -> u64 {
        self.len
    }

    pub(super) fn push(&mut self, bytes: Bytes) {
        self.push_piece(Piece::Resident(bytes));
    }

    #[inline]
    fn push_piece(&mut self, piece: Piece) {
        if piece.len() > 0 {
            // Most files of a large cluster are written once.
            if self.chunks.capacity() == 0 {
                self.chunks.reserve_exact(1);
            }
            self.chunks.push(Chunk { start: self.len, piece });
            self.len = self.chunks.last().expect("just pushed").end();
        }
    }

    /// Appends the pieces of one write. If they are too large for a reader to merge, they are merged now.
    /// Otherwise every reader would copy them, and the buffers they arrived in would never be freed.
    pub(super) fn write(&mut self, pieces: &[Bytes]) {
        let len: usize = pieces.iter().map(Bytes::len).sum();
        if pieces.len() == 1 || len as u64 <= JOINED_MAX {
            for piece in pieces {
                self.push(piece.clone());
            }
            return;
        }
        let mut joined = BytesMut::with_capacity(len);
        for piece in pieces {
            joined.extend_from_slice(piece);
        }
        self.push(joined.freeze());
    }

    /// Returns the index of the chunk that holds `position`.
    fn find(&self, position: u64) -> usize {
        self.chunks.partition_point(|chunk| chunk.start <= position).saturating_sub(1)
    }

    /// Like [`Rope::find`], but tries the reader's last chunk, `cursor`, first. Most reads are sequential.
    #[inline]
    fn find_from(&self, cursor: &mut usize, position: u64) -> usize {
        let holds = |place: usize| {
            self.chunks.get(place).is_some_and(|chunk| chunk.start <= position && position < chunk.end())
        };
        if !holds(*cursor) {
            *cursor = if holds(*cursor + 1) { *cursor + 1 } else { self.find(position) };
        }
        *cursor
    }

    /// Returns the number of bytes from `position` to the end of its chunk, or 0 past the end of the rope.
    pub(super) fn shared_from(&self, position: u64) -> u64 {
        self.chunks.get(self.find(position)).map_or(0, |chunk| chunk.end().saturating_sub(position))
    }

    /// Reads `len` bytes at `position`, which must be in range. A read that spans small chunks merges them
    /// permanently, so later readers (other replicas, then consumers) share one allocation.
    pub(super) fn read(&mut self, position: u64, len: u64) -> Bytes {
        let mut cursor = self.chunks.len();
        let read = self.read_within(&mut cursor, position, len);
        read.unwrap_or_else(|| self.read_across(position, len, &mut BufferPool::default()))
    }

    /// Like [`Rope::read`], but returns `None` if the bytes span chunks or are not in memory. `cursor` caches the reader's chunk
    /// between calls and may start at any value.
    pub(super) fn read_within(&self, cursor: &mut usize, position: u64, len: u64) -> Option<Bytes> {
        if len == 0 {
            return Some(Bytes::new());
        }
        let (chunk, range) = self.within(cursor, position, len)?;
        Some(chunk.slice(range))
    }

    /// Like [`Rope::read_within`], but borrows the bytes instead of bumping a reference count.
    #[inline]
    pub(super) fn peek_within(&self, cursor: &mut usize, position: u64, len: u64) -> Option<&[u8]> {
        let (chunk, range) = self.within(cursor, position, len)?;
        Some(&chunk[range])
    }

    #[inline]
    fn within(&self, cursor: &mut usize, position: u64, len: u64) -> Option<(&Bytes, Range<usize>)> {
        assert!(position + len <= self.len, "the caller must bounds-check reads");
        let chunk = self.chunks.get(self.find_from(cursor, position))?;
        let from = position.checked_sub(chunk.start)? as usize;
        (position + len <= chunk.end()).then_some((chunk.piece.resident()?, from..from + len as usize))
    }

    /// Like [`Rope::read`], for all other bytes. Long reads take their buffer from `buffer_pool`.
    pub(super) fn read_across(&mut self, position: u64, len: u64, buffer_pool: &mut BufferPool) -> Bytes {
        let first = self.find(position);
        let last = self.find(position + len - 1);
        let start = self.chunks[first].start;
        let touched = self.chunks[last].end() - start;

        // Don't merge two large chunks just to read a few bytes at their boundary.
        let is_swapped = |chunk: &Chunk| chunk.piece.resident().is_none();
        if touched > 4 * len || touched > JOINED_MAX || self.chunks[first..=last].iter().any(is_swapped) {
            let long = len >= LONG;
            let mut out = match long {
                true => buffer_pool.take(len as usize),
                false => ReadBuffer::new(len as usize),
            };
            self.copy_to(first, position..position + len, &mut out, &mut buffer_pool.ahead);
            return if long { buffer_pool.lend(out) } else { out.freeze() };
        }

        // The joined chunk replaces its parts, so that reading these bytes again copies nothing.
        let mut joined = ReadBuffer::new(touched as usize);
        self.copy_to(first, start..start + touched, &mut joined, &mut buffer_pool.ahead);
        let bytes = joined.freeze();

        let from = (position - start) as usize;
        let out = bytes.slice(from..from + len as usize);
        self.chunks[first] = Chunk { start, piece: Piece::Resident(bytes) };
        self.chunks.drain(first + 1..=last);
        out
    }

    /// Appends a range that begins in the chunk `first` to `out`.
    fn copy_to(&self, first: usize, range: Range<u64>, out: &mut ReadBuffer, ahead: &mut ReadAhead) {
        for chunk in self.chunks[first..].iter().take_while(|chunk| chunk.start < range.end) {
            let from = range.start.saturating_sub(chunk.start) as usize;
            let to = (range.end.min(chunk.end()) - chunk.start) as usize;
            chunk.piece.copy_to(from..to, out, ahead);
        }
    }

    /// Truncates the rope to `len` bytes and returns the rest.
    pub(super) fn split_off(&mut self, len: u64) -> Rope {
        let mut tail = Rope::default();
        if len >= self.len {
            return tail;
        }
        let first = self.find(len);
        for chunk in self.chunks.split_off(first) {
            let keep = len.saturating_sub(chunk.start) as usize;
            tail.push_piece(chunk.piece.slice(keep..chunk.piece.len()));
            if keep > 0 {
                self.chunks.push(Chunk { start: chunk.start, piece: chunk.piece.slice(0..keep) });
            }
        }
        self.len = len;
        tail
    }

    pub(super) fn extend(&mut self, other: Rope) {
        for chunk in other.chunks {
            self.push_piece(chunk.piece);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn rope(chunks: &[&'static str]) -> Rope {
        let mut rope = Rope::default();
        for chunk in chunks {
            rope.push(Bytes::from_static(chunk.as_bytes()));
        }
        rope
    }

    #[test]
    fn read_within_a_chunk_shares_memory() {
        let chunk = Bytes::from(b"hello world".to_vec());
        let mut rope = Rope::default();
        rope.push(chunk.clone());
        assert_eq!(rope.read(6, 5).as_ptr(), chunk[6..].as_ptr());
    }

    #[test]
    fn read_across_chunks_joins_them_once() {
        let mut rope = rope(&["ab", "cd", "ef", "gh", "ij", "kl"]);
        assert_eq!(rope.read(1, 6), "bcdefg");
        assert_eq!(rope.chunks.len(), 3);
        assert_eq!(rope.read(0, 8).as_ptr(), rope.read(0, 1).as_ptr());
        assert_eq!(rope.read(7, 5), "hijkl");
    }

    #[test]
    fn a_long_write_is_joined_and_a_short_one_by_its_reader() {
        let mut rope = Rope::default();
        let pieces = [Bytes::from_static(b"head"), Bytes::from(vec![7; 20_000])];
        rope.write(&pieces);
        rope.write(&[Bytes::from_static(b"head"), Bytes::from_static(b"tail")]);
        assert_eq!(rope.chunks.len(), 3);
        assert_eq!(rope.read(0, 20_004), pieces.concat());
        assert_eq!(rope.read(0, 20_004).as_ptr(), rope.read(0, 1).as_ptr());
        assert_eq!(rope.read(20_004, 8), "headtail");
    }

    #[test]
    fn a_short_read_across_large_chunks_leaves_them_alone() {
        let mut rope = rope(&["abcdefgh", "ijklmnop"]);
        assert_eq!(rope.read(7, 2), "hi");
        assert_eq!(rope.chunks.len(), 2);
    }

    #[test]
    fn a_long_read_leaves_its_chunks_alone() {
        let mut rope = Rope::default();
        let chunks: Vec<Bytes> = (0..5).map(|i| Bytes::from(vec![i; 5_000])).collect();
        chunks.iter().for_each(|chunk| rope.push(chunk.clone()));
        assert_eq!(rope.read(0, 25_000), chunks.concat());
        assert_eq!(rope.chunks.len(), 5);
        assert_eq!(rope.read(0, 15_000), chunks[..3].concat());
        assert_eq!(rope.chunks.len(), 3);
    }

    #[test]
    fn shared_from_returns_the_rest_of_the_chunk() {
        let rope = rope(&["abc", "de"]);
        let lens: Vec<u64> = (0..=6).map(|position| rope.shared_from(position)).collect();
        assert_eq!(lens, [3, 2, 1, 2, 1, 0, 0]);
        assert_eq!(Rope::default().shared_from(0), 0);
    }

    #[test]
    fn split_off_keeps_both_sides() {
        for at in 0..=6 {
            let mut rope = rope(&["ab", "cd", "ef"]);
            let mut tail = rope.split_off(at);
            assert_eq!((rope.len(), tail.len()), (at, 6 - at));
            assert_eq!(rope.read(0, at), &"abcdef"[..at as usize]);
            assert_eq!(tail.read(0, 6 - at), &"abcdef"[at as usize..]);
            rope.extend(tail);
            assert_eq!(rope.read(0, 6), "abcdef");
        }
    }
}
