//! Gives a replication slot one reader at a time, as PostgreSQL does.

use trial_node::{ConnId, Io, Span, Time};
use trial_sorted::SortedMap;
use trial_wire::http::HttpResponse;

use crate::protocol::{Attach, KEEPALIVE, Query};

/// PostgreSQL's default for `wal_sender_timeout`.
const SENDER_TIMEOUT: Span = Span::from_secs(60);

#[derive(Clone, Default)]
pub(super) struct SlotReaders {
    by_slot: SortedMap<String, SlotReader>,
}

#[derive(Clone)]
struct SlotReader {
    conn: ConnId,
    heard_at: Time,
}

impl SlotReaders {
    /// Notes a query. Returns false if it needs a slot that another connection still reads.
    pub fn admit(&mut self, now: Time, conn: ConnId, query: &Query, io: &mut Io<'_>) -> bool {
        for reader in self.by_slot.values_mut().filter(|reader| reader.conn == conn) {
            reader.heard_at = now;
        }
        let (Query::Attach(Attach { slot: Some(slot), .. }) | Query::DropSlot(slot)) = query else {
            return true;
        };

        if let Some(other) = self.by_slot.get(slot).filter(|reader| reader.conn != conn) {
            if now.since(other.heard_at) < SENDER_TIMEOUT {
                // A host that is back after a power failure answers this with a reset, which frees the slot.
                io.http_respond(other.conn, HttpResponse::new(KEEPALIVE, ""));
                return false;
            }
            io.close(other.conn);
        }
        self.by_slot.insert(slot.clone(), SlotReader { conn, heard_at: now });
        true
    }

    pub fn closed(&mut self, conn: ConnId) {
        self.by_slot.retain(|_, reader| reader.conn != conn);
    }
}
