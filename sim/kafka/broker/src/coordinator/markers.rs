//! Tracks WriteTxnMarkers requests until each of their markers has been committed or has failed.

use trial_sorted::SortedMap;
use trial_wire::messages::WriteTxnMarkersResponse;
use trial_wire::{ErrorCode, ResponseKind};

use crate::Token;
use crate::replica::Waiter;

/// The indexes of a marker's result within the response.
#[derive(Clone, Copy, Debug)]
pub(crate) struct MarkerIndex {
    pub marker: usize,
    pub topic: usize,
    pub partition: usize,
}

#[derive(Clone, Debug)]
struct Delayed {
    token: Token,
    response: WriteTxnMarkersResponse,
    /// The number of markers still pending.
    left: usize,
}

/// WriteTxnMarkers requests in progress.
#[derive(Clone, Debug, Default)]
pub(crate) struct Markers {
    requests: SortedMap<u64, Delayed>,
    waits: SortedMap<Waiter, (u64, MarkerIndex)>,
}

impl Markers {
    /// Holds a response until all of `waits` complete. Returns it immediately if `waits` is empty.
    pub fn delay(
        &mut self,
        id: u64,
        token: Token,
        response: WriteTxnMarkersResponse,
        waits: Vec<(Waiter, MarkerIndex)>,
    ) -> Option<(Token, ResponseKind)> {
        if waits.is_empty() {
            return Some((token, response.into()));
        }
        self.requests.insert(id, Delayed { token, response, left: waits.len() });
        self.waits.extend(waits.into_iter().map(|(waiter, place)| (waiter, (id, place))));
        None
    }

    /// Records one marker's result. Returns the response if it is now complete.
    pub fn committed(
        &mut self,
        waiter: Waiter,
        result: Result<(), ErrorCode>,
    ) -> Option<(Token, ResponseKind)> {
        let (id, place) = self.waits.remove(&waiter)?;
        let delayed = self.requests.get_mut(&id).expect("the request is still pending");
        if let Err(error) = result {
            let marker = &mut delayed.response.markers[place.marker];
            marker.topics[place.topic].partitions[place.partition].error_code = error.code();
        }
        delayed.left -= 1;
        if delayed.left > 0 {
            return None;
        }
        self.requests.remove(&id).map(|delayed| (delayed.token, delayed.response.into()))
    }
}
