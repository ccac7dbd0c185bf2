//! Lets observers keep their views of a log in paged lists.

use bytes::{Buf, BufMut, BytesMut};
use trial_node::view::{AbortedTransactionView, BatchView};
use trial_node::{LeaderEpoch, Offset, ProducerEpoch, ProducerId};

use super::FixedSize;

impl FixedSize for BatchView {
    const SIZE: usize = 56;

    fn encode(&self, out: &mut BytesMut) {
        out.put_i64(self.base_offset.0);
        out.put_i64(self.last_offset.0);
        out.put_i64(self.max_timestamp);
        out.put_i32(self.leader_epoch.0);
        out.put_u32(self.crc);
        out.put_i64(self.producer_id.0);
        out.put_i16(self.producer_epoch.0);
        out.put_i32(self.base_sequence);
        out.put_i32(self.last_sequence);
        out.put_u8(self.control.into());
        out.put_u8(self.transactional.into());
        out.put_u32(self.size);
    }

    fn decode(mut bytes: &[u8]) -> Option<Self> {
        Some(BatchView {
            base_offset: Offset(bytes.get_i64()),
            last_offset: Offset(bytes.get_i64()),
            max_timestamp: bytes.get_i64(),
            leader_epoch: LeaderEpoch(bytes.get_i32()),
            crc: bytes.get_u32(),
            producer_id: ProducerId(bytes.get_i64()),
            producer_epoch: ProducerEpoch(bytes.get_i16()),
            base_sequence: bytes.get_i32(),
            last_sequence: bytes.get_i32(),
            control: bytes.get_u8() != 0,
            transactional: bytes.get_u8() != 0,
            size: bytes.get_u32(),
        })
    }
}

impl FixedSize for AbortedTransactionView {
    const SIZE: usize = 24;

    fn encode(&self, out: &mut BytesMut) {
        out.put_i64(self.producer_id.0);
        out.put_i64(self.first_offset.0);
        out.put_i64(self.last_offset.0);
    }

    fn decode(mut bytes: &[u8]) -> Option<Self> {
        Some(AbortedTransactionView {
            producer_id: ProducerId(bytes.get_i64()),
            first_offset: Offset(bytes.get_i64()),
            last_offset: Offset(bytes.get_i64()),
        })
    }
}
