//! A pool of buffers for reads that span several chunks. Buffers are reused because faulting in fresh memory
//! takes many times longer than filling it.

use std::collections::VecDeque;

use bytes::{Bytes, BytesMut};

use crate::piece::ReadAhead;

/// The maximum number of buffers kept. The oldest is dropped first.
const READS: usize = 8;
/// The maximum total capacity in bytes, sized for a few consecutive reads rather than a whole disk.
const BYTES: usize = 16 << 20;

/// Buffers handed out to readers, each with its capacity.
#[derive(Clone, Debug, Default)]
pub(super) struct BufferPool {
    reads: VecDeque<(usize, Bytes)>,
    bytes: usize,
    pub(super) ahead: ReadAhead,
}

/// The bytes of a read, as they are collected.
///
/// A read from a file needs initialized memory. So a reused buffer keeps its old bytes behind the new ones, and is not
/// cleared first.
pub(super) struct ReadBuffer {
    memory: BytesMut,
    filled: usize,
}

impl ReadBuffer {
    pub(super) fn new(capacity: usize) -> ReadBuffer {
        ReadBuffer { memory: BytesMut::with_capacity(capacity), filled: 0 }
    }

    #[inline]
    pub(super) fn put(&mut self, bytes: &[u8]) {
        if self.filled < self.memory.len() {
            return self.next(bytes.len()).copy_from_slice(bytes);
        }
        self.memory.extend_from_slice(bytes);
        self.filled += bytes.len();
    }

    /// Returns room for the next `len` bytes. The caller must overwrite all of it.
    pub(super) fn next(&mut self, len: usize) -> &mut [u8] {
        let start = self.filled;
        self.filled += len;
        self.memory.resize(self.memory.len().max(self.filled), 0);
        &mut self.memory[start..self.filled]
    }

    #[inline]
    pub(super) fn freeze(mut self) -> Bytes {
        self.memory.truncate(self.filled);
        self.memory.freeze()
    }
}

impl BufferPool {
    /// Returns a buffer for `len` bytes, reusing a released one if it is at most twice that size. The
    /// newest is taken, because it is likeliest to be in the processor's cache.
    pub(super) fn take(&mut self, len: usize) -> ReadBuffer {
        let fits = |(room, read): &(usize, Bytes)| (len..=2 * len).contains(room) && read.is_unique();
        if let Some(place) = self.reads.iter().rposition(fits)
            && let Some((room, read)) = self.reads.remove(place)
        {
            self.bytes -= room;
            if let Ok(memory) = read.try_into_mut() {
                return ReadBuffer { memory, filled: 0 };
            }
        }
        ReadBuffer::new(len)
    }

    /// Freezes a buffer from [`BufferPool::take`] and tracks it for reuse.
    pub(super) fn lend(&mut self, buffer: ReadBuffer) -> Bytes {
        let room = buffer.memory.capacity();
        let mut read = buffer.memory.freeze();
        if room <= BYTES {
            self.reads.push_back((room, read.clone()));
            self.bytes += room;
        }
        while self.reads.len() > READS || self.bytes > BYTES {
            let (room, _) = self.reads.pop_front().expect("a pool over its limit is not empty");
            self.bytes -= room;
        }
        read.truncate(buffer.filled);
        read
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(buffer_pool: &mut BufferPool, len: usize) -> Bytes {
        let mut buffer = buffer_pool.take(len);
        assert!(buffer.memory.capacity() >= len);
        buffer.next(len).fill(7);
        buffer_pool.lend(buffer)
    }

    #[test]
    fn a_reused_buffer_shows_none_of_its_old_bytes() {
        let mut buffer_pool = BufferPool::default();
        drop(read(&mut buffer_pool, 8));

        for (head, tail) in [("ab", "cde"), ("fghij", "kl"), ("m", "nop")] {
            let mut buffer = buffer_pool.take(head.len() + tail.len());
            buffer.put(head.as_bytes());
            buffer.next(tail.len()).copy_from_slice(tail.as_bytes());
            assert_eq!(buffer_pool.lend(buffer), [head, tail].concat());
        }
        assert_eq!(buffer_pool.reads.len(), 1);
    }

    #[test]
    fn released_buffers_are_reused() {
        let mut buffer_pool = BufferPool::default();
        let first = read(&mut buffer_pool, 100_000);
        let place = first.as_ptr();
        let part = first.slice(10..20);
        drop(first);
        let second = read(&mut buffer_pool, 100_000);
        assert_ne!(second.as_ptr(), place);
        assert_eq!(part[..], [7; 10]);
        drop(part);
        let again = read(&mut buffer_pool, 90_000);
        assert_eq!((again.as_ptr(), again.len()), (place, 90_000));
    }

    #[test]
    fn oversized_buffers_are_not_used_for_short_reads() {
        let mut buffer_pool = BufferPool::default();
        let place = read(&mut buffer_pool, 1 << 20).as_ptr();
        assert_ne!(read(&mut buffer_pool, 100_000).as_ptr(), place);
        assert_eq!(read(&mut buffer_pool, 1 << 20).as_ptr(), place);
    }

    #[test]
    fn the_pool_limits_buffer_count_and_size() {
        let mut buffer_pool = BufferPool::default();
        let kept: Vec<Bytes> = (0..20).map(|_| read(&mut buffer_pool, 100_000)).collect();
        assert_eq!((buffer_pool.reads.len(), buffer_pool.bytes), (READS, READS * 100_000));
        drop(kept);
        drop([
            read(&mut buffer_pool, 10 << 20),
            read(&mut buffer_pool, 10 << 20),
            read(&mut buffer_pool, BYTES + 1),
        ]);
        assert_eq!((buffer_pool.reads.len(), buffer_pool.bytes), (1, 10 << 20));
    }
}
