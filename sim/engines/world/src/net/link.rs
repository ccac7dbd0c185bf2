//! Models the latency, bandwidth and faults of the links between hosts.

use trial_node::{Rng, Span, Time};

use crate::config::LinkProfile;
use crate::machine::transfer_time;

/// The links between all hosts.
///
/// A sender's row ends at the last host that it has had to do with. Clients talk to brokers, which are the first
/// hosts, so their rows stay short and the table does not grow with the square of their number.
#[derive(Clone, Debug)]
pub(crate) struct LinkTable {
    /// Indexed by sender, then receiver.
    rows: Vec<Vec<Link>>,
    /// Stands for each link beyond the end of a row.
    unused: Link,
}

impl LinkTable {
    pub(crate) fn new(profile: LinkProfile) -> LinkTable {
        LinkTable { rows: Vec::new(), unused: Link::new(profile) }
    }

    pub(crate) fn add_host(&mut self) {
        self.rows.push(Vec::new());
    }

    #[inline]
    pub(crate) fn get(&self, from: u32, to: u32) -> &Link {
        self.rows[from as usize].get(to as usize).unwrap_or(&self.unused)
    }

    #[inline]
    pub(crate) fn get_mut(&mut self, from: u32, to: u32) -> &mut Link {
        let row = &mut self.rows[from as usize];
        if row.len() <= to as usize {
            row.resize(to as usize + 1, self.unused.clone());
        }
        &mut row[to as usize]
    }

    #[cfg(test)]
    pub(crate) fn iter(&self) -> impl Iterator<Item = &Link> {
        self.rows.iter().flatten()
    }
}

/// One direction of a link: its profile and active faults.
#[derive(Clone, Debug)]
pub(crate) struct Link {
    profile: LinkProfile,
    /// Number of active partitions.
    pub(crate) cuts: u32,
    /// The number of times that a packet has tried to enter or leave it.
    pub(crate) uses: u64,
    /// Total fixed delay added by faults.
    add: Span,
    /// Maximum random delay added by faults.
    jitter: Span,
    /// Bandwidth limits set by faults.
    limits: Vec<u64>,
    /// Effective bandwidth; 0 means unlimited.
    bytes_per_s: u64,
    /// Time at which the link finishes its queued transfers.
    free_at: Time,
}

impl Link {
    pub(crate) fn new(profile: LinkProfile) -> Link {
        Link {
            profile,
            cuts: 0,
            uses: 0,
            add: Span::ZERO,
            jitter: Span::ZERO,
            limits: Vec::new(),
            bytes_per_s: profile.bytes_per_s,
            free_at: Time::ZERO,
        }
    }

    /// Replaces the profile, keeping active faults.
    pub(crate) fn set_profile(&mut self, profile: LinkProfile) {
        self.profile = profile;
        self.narrow();
    }

    pub(crate) fn is_cut(&self) -> bool {
        self.cuts > 0
    }

    pub(crate) fn add_delay(&mut self, add: Span, jitter: Span) {
        self.add += add;
        self.jitter += jitter;
    }

    pub(crate) fn remove_delay(&mut self, add: Span, jitter: Span) {
        self.add = self.add - add;
        self.jitter = self.jitter - jitter;
    }

    pub(crate) fn add_limit(&mut self, limit: u64) {
        self.limits.push(limit);
        self.narrow();
    }

    pub(crate) fn remove_limit(&mut self, limit: u64) {
        if let Some(i) = self.limits.iter().position(|l| *l == limit) {
            self.limits.swap_remove(i);
        }
        self.narrow();
    }

    fn narrow(&mut self) {
        let limits = self.limits.iter().copied();
        let own = Some(self.profile.bytes_per_s).filter(|own| *own > 0);
        self.bytes_per_s = limits.chain(own).min().unwrap_or(0);
    }

    /// Samples the latency for one message.
    pub(crate) fn latency(&self, rng: &mut Rng) -> Span {
        let latency = self.profile.latency.draw(rng) + self.add;
        if self.jitter > Span::ZERO { latency + Span(rng.between(0, self.jitter.0)) } else { latency }
    }

    /// Upper bound on normal latency, including faults.
    pub(crate) fn typical_max(&self) -> Span {
        self.profile.latency.typical_max() + self.add + self.jitter
    }

    /// Queues a transfer whose bytes enter the link between `first` and `now`. Returns when the last byte
    /// leaves.
    pub(crate) fn carry(&mut self, first: Time, now: Time, bytes: u32) -> Time {
        if self.bytes_per_s == 0 {
            return now;
        }
        let begin = self.free_at.max(first);
        self.free_at = now.max(begin + transfer_time(u64::from(bytes), self.bytes_per_s));
        self.free_at
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::config::Latency;

    #[test]
    fn narrowest_limit_holds_until_it_is_removed() {
        let latency = Latency::Constant(Span::ZERO);
        let mut link = Link::new(LinkProfile { latency, bytes_per_s: 1_000 });
        let took = |link: &mut Link| {
            link.free_at = Time::ZERO;
            link.carry(Time::ZERO, Time::ZERO, 1_000).0 / 1_000_000
        };
        assert_eq!(took(&mut link), 1_000);
        link.add_limit(500);
        link.add_limit(250);
        assert_eq!(took(&mut link), 4_000);
        link.remove_limit(250);
        assert_eq!(took(&mut link), 2_000);
        link.remove_limit(500);
        assert_eq!(took(&mut link), 1_000);
    }

    #[test]
    fn clients_of_a_few_brokers_have_no_links_to_each_other() {
        let mut links = LinkTable::new(LinkProfile { latency: Latency::Constant(Span(7)), bytes_per_s: 0 });
        (0..100).for_each(|_| links.add_host());
        for client in 1..100 {
            links.get_mut(client, 0).cuts += 1;
            links.get_mut(0, client).uses += 1;
        }

        assert_eq!(links.iter().count(), 99 + 100);
        assert!(links.get(50, 0).is_cut() && !links.get(0, 50).is_cut() && !links.get(50, 51).is_cut());
        assert_eq!(links.get(50, 51).typical_max(), Span(7));
    }

    #[test]
    fn messages_on_a_narrow_link_follow_each_other() {
        let latency = Latency::Constant(Span::ZERO);
        let mut link = Link::new(LinkProfile { latency, bytes_per_s: 1_000_000 });
        assert_eq!(link.carry(Time(0), Time(0), 1_000), Time(1_000_000));
        assert_eq!(link.carry(Time(0), Time(0), 1_000), Time(2_000_000));
        assert_eq!(link.carry(Time(5_000_000), Time(5_000_000), 1_000), Time(6_000_000));
    }
}
