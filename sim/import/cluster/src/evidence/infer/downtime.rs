//! Tells whether a node had a fault at some time, without a pass over all faults.

use trial_sorted::SortedMap;

use super::Finding;

/// The ends of faults, by node and start. A fault that lies within another is left out, so the ends ascend too.
#[derive(Default)]
pub(super) struct Downtime {
    ends: SortedMap<(i32, i64), i64>,
}

impl Downtime {
    pub fn of<'a>(faults: impl IntoIterator<Item = &'a Finding>) -> Downtime {
        let mut downtime = Downtime::default();
        for fault in faults {
            downtime.add(fault);
        }
        downtime
    }

    pub fn add(&mut self, fault: &Finding) {
        let end = fault.retired.or(fault.until).unwrap_or(i64::MAX);
        if self.last_end(fault.node, fault.at) >= Some(end) {
            return;
        }

        let later = self.ends.range((fault.node, fault.at)..=(fault.node, i64::MAX));
        for within in Vec::from_iter(later.take_while(|(_, own)| **own <= end).map(|(key, _)| *key)) {
            self.ends.remove(&within);
        }
        self.ends.insert((fault.node, fault.at), end);
    }

    pub fn overlaps(&self, node: i32, from: i64, until: i64) -> bool {
        self.last_end(node, until) >= Some(from)
    }

    /// Returns the last end of the node's faults that have begun by `at`.
    fn last_end(&self, node: i32, at: i64) -> Option<i64> {
        self.ends.range((node, i64::MIN)..=(node, at)).next_back().map(|(_, end)| *end)
    }
}
