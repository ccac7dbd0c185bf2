//! A segment's aborted transaction index (`*.txnindex`). `read_committed` consumers rely on it to skip
//! aborted records (KIP-98).

use bytes::{BufMut, BytesMut};
use trial_node::view::AbortedTransactionView;
use trial_node::{Offset, ProducerId};

use crate::index::{Index, IndexEntry};
use crate::paged::FixedSize;

const VERSION: i16 = 0;

/// An aborted transaction, indexed in the segment that holds its marker.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct AbortedTxn {
    pub(crate) producer_id: ProducerId,
    /// The offset of the first record.
    pub(crate) first_offset: Offset,
    /// The offset of the abort marker.
    pub(crate) last_offset: Offset,
    /// The last stable offset after the marker. Transactions that end later have no records below it.
    pub(crate) last_stable_offset: Offset,
}

impl FixedSize for AbortedTxn {
    const SIZE: usize = 34;

    fn encode(&self, out: &mut BytesMut) {
        out.put_i16(VERSION);
        out.put_i64(self.producer_id.0);
        out.put_i64(self.first_offset.0);
        out.put_i64(self.last_offset.0);
        out.put_i64(self.last_stable_offset.0);
    }

    fn decode(bytes: &[u8]) -> Option<Self> {
        let field = |at: usize| i64::from_be_bytes(bytes[at..at + 8].try_into().expect("eight bytes"));
        let version = i16::from_be_bytes(bytes[..2].try_into().expect("two bytes"));
        (version == VERSION).then(|| AbortedTxn {
            producer_id: ProducerId(field(2)),
            first_offset: Offset(field(10)),
            last_offset: Offset(field(18)),
            last_stable_offset: Offset(field(26)),
        })
    }
}

impl IndexEntry for AbortedTxn {
    fn follows(&self, previous: &Self) -> bool {
        self.last_offset > previous.last_offset
    }
}

impl Index<AbortedTxn> {
    /// Calls `each` for every transaction that overlaps `from..to`, counting its marker. Returns true if
    /// later segments cannot contain any more.
    pub(crate) fn collect(
        &self,
        from: Offset,
        to: Offset,
        each: &mut dyn FnMut(AbortedTransactionView),
    ) -> bool {
        for txn in self.entries().after(|txn| txn.last_offset < from) {
            if txn.first_offset < to {
                each(AbortedTransactionView {
                    producer_id: txn.producer_id,
                    first_offset: txn.first_offset,
                    last_offset: txn.last_offset,
                });
            }
            if txn.last_stable_offset >= to {
                return true;
            }
        }
        false
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::whole_file;
    use trial_disk::SimDisk;

    fn txn(producer: i64, first: i64, last: i64, stable: i64) -> AbortedTxn {
        AbortedTxn {
            producer_id: ProducerId(producer),
            first_offset: Offset(first),
            last_offset: Offset(last),
            last_stable_offset: Offset(stable),
        }
    }

    #[test]
    fn the_file_has_kafkas_format() {
        let mut disk = SimDisk::new();
        let mut index = Index::new(None);
        index.maybe_append(txn(5, 10, 20, 12));
        index.persist(&mut disk, "i").unwrap();
        let bytes = whole_file::read(&mut disk, "i").unwrap().unwrap();
        let expected = [
            &0i16.to_be_bytes()[..],
            &5i64.to_be_bytes(),
            &10i64.to_be_bytes(),
            &20i64.to_be_bytes(),
            &12i64.to_be_bytes(),
        ];
        assert_eq!(bytes[..], expected.concat());
        let loaded = Index::<AbortedTxn>::load(&mut disk, "i").unwrap().unwrap();
        assert!(loaded.entries().iter().eq(index.entries().iter()));
        let mut newer = bytes.to_vec();
        newer[1] = 1;
        whole_file::write(&mut disk, "i", newer.into()).unwrap();
        let refused = Index::<AbortedTxn>::load(&mut disk, "i").unwrap().unwrap_err();
        assert_eq!(refused, "it has an entry of another version");
    }

    #[test]
    fn collect_returns_transactions_that_overlap_the_range() {
        let mut index = Index::new(None);
        // Producer 1 aborts 0..=5, overlapping producer 2's 3..=9.
        for aborted in [txn(1, 0, 5, 3), txn(2, 3, 9, 10), txn(3, 12, 15, 16)] {
            index.maybe_append(aborted);
        }
        let told = |from, to| {
            let mut producers = Vec::new();
            let done = index.collect(Offset(from), Offset(to), &mut |txn| producers.push(txn.producer_id.0));
            (producers, done)
        };
        assert_eq!(told(0, 3), (vec![1], true));
        assert_eq!(told(0, 4), (vec![1, 2], true));
        assert_eq!(told(6, 10), (vec![2], true));
        assert_eq!(told(6, 13), (vec![2, 3], true));
        assert_eq!(told(10, 12), (vec![], true), "the third begins behind the range");
        assert_eq!(told(10, 17), (vec![3], false));
    }
}
