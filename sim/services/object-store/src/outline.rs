//! Describes an object without its records, since a store can hold more than fits in memory.

use bytes::Bytes;
use trial_node::{DiskError, LeaderEpoch, Offset};
use trial_wire::{BatchError, Batches};

use crate::ledger::Print;

/// The bytes that are read at once, unless a batch is larger.
const PIECE_BYTES: u64 = 4 << 20;

/// The size and the batches of an object, or of a part of it. For an index, only the size has a meaning.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct Outline {
    pub size: u64,
    pub prints: Vec<Print>,
    /// True if the batches are followed by something else.
    pub is_damaged: bool,
}

impl Outline {
    pub fn of(part: &Bytes) -> Outline {
        let mut outline = Outline { size: part.len() as u64, ..Outline::default() };
        outline.is_damaged = outline.add(part.clone()).is_err();
        outline
    }

    /// Reads an object in pieces. `read` takes a position and a length.
    pub fn read(
        size: u64,
        mut read: impl FnMut(u64, u64) -> Result<Bytes, DiskError>,
    ) -> Result<Outline, DiskError> {
        let mut outline = Outline { size, ..Outline::default() };
        let mut start = 0;
        let mut wanted = PIECE_BYTES;
        loop {
            let len = wanted.min(size - start);
            match outline.add(read(start, len)?) {
                Ok(()) if start + len == size => return Ok(outline),
                Ok(()) => start += len,
                Err(BatchError::Truncated { position, needed, .. })
                    if start + position as u64 + needed as u64 <= size =>
                {
                    start += position as u64;
                    wanted = PIECE_BYTES.max(needed as u64);
                }
                Err(_) => return Ok(Outline { is_damaged: true, ..outline }),
            }
        }
    }

    fn add(&mut self, piece: Bytes) -> Result<(), BatchError> {
        for batch in Batches::new(piece) {
            let header = *batch?.header();
            let epoch = LeaderEpoch(header.partition_leader_epoch);
            self.prints.push(Print { last_offset: Offset(header.last_offset()), epoch, crc: header.crc });
        }
        Ok(())
    }
}
