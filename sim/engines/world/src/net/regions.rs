//! Models the links between regions, whose bandwidth all hosts on one side share.

use trial_faults::{Hosts, Links};
use trial_node::Time;

use super::Link;
use crate::config::{Latency, LinkProfile, RegionMap};

/// One direction of the link between two regions.
#[derive(Clone, Debug)]
struct Trunk {
    /// Only its bandwidth counts. The links between hosts have the latency and the cuts.
    queue: Link,
    /// `None` if the map has no link here.
    latency: Option<Latency>,
}

/// The region of each host, and the traffic between regions.
#[derive(Clone, Debug, Default)]
pub(crate) struct Regions {
    names: Vec<String>,
    /// Indexed by host. It ends with the last host that has a region.
    of_host: Vec<Option<usize>>,
    /// Indexed by the sender's region, then the receiver's.
    trunks: Vec<Vec<Trunk>>,
    /// Indexed by the sending host, then the receiver's region.
    sent_bytes: Vec<Vec<u64>>,
}

impl Regions {
    pub(crate) fn new(map: &RegionMap) -> Regions {
        let trunk = |from: usize, to: usize| {
            let link = map.links.iter().find(|(ends, _)| *ends == [from, to] || *ends == [to, from]);
            let profile = link.map(|(_, profile)| *profile);
            Trunk {
                queue: Link::new(profile.unwrap_or_default()),
                latency: profile.map(|profile| profile.latency),
            }
        };

        let count = map.names.len();
        let trunks = (0..count).map(|from| (0..count).map(|to| trunk(from, to)).collect());
        Regions { names: map.names.clone(), trunks: trunks.collect(), ..Regions::default() }
    }

    pub(crate) fn place(&mut self, host: u32, region: usize) {
        self.of_host.resize(self.of_host.len().max(host as usize + 1), None);
        self.of_host[host as usize] = Some(region);
        self.sent_bytes.resize(self.of_host.len(), vec![0; self.names.len()]);
    }

    /// Returns the profile of the link between two hosts, if their regions change the `usual` one.
    pub(crate) fn profile(&self, from: u32, to: u32, usual: LinkProfile) -> Option<LinkProfile> {
        let (from, to) = self.crossing(from, to)?;
        Some(LinkProfile { latency: self.trunks[from][to].latency?, ..usual })
    }

    /// Like [`Link::carry`], for the link between the regions of two hosts.
    #[inline]
    pub(crate) fn carry(
        &mut self,
        (sender, receiver): (u32, u32),
        first: Time,
        now: Time,
        bytes: u32,
    ) -> Time {
        let Some((from, to)) = self.crossing(sender, receiver) else { return now };
        self.sent_bytes[sender as usize][to] += u64::from(bytes);
        self.trunks[from][to].queue.carry(first, now, bytes)
    }

    pub(crate) fn sent_bytes(&self, host: u32, to: usize) -> u64 {
        self.sent_bytes.get(host as usize).map_or(0, |sent| sent[to])
    }

    /// Adds a bandwidth limit to the `links` between regions, or removes it.
    pub(crate) fn set_limit(&mut self, links: &Links<Hosts>, limit: u64, active: bool) {
        let find = |name: &str| Some(self.names.iter().position(|it| it.eq_ignore_ascii_case(name))? as u32);
        for (from, to) in links.directed(self.names.len() as u32, find) {
            let queue = &mut self.trunks[from as usize][to as usize].queue;
            if active { queue.add_limit(limit) } else { queue.remove_limit(limit) }
        }
    }

    /// Returns the regions of two hosts if they differ.
    #[inline]
    fn crossing(&self, from: u32, to: u32) -> Option<(usize, usize)> {
        let from = (*self.of_host.get(from as usize)?)?;
        let to = (*self.of_host.get(to as usize)?)?;
        (from != to).then_some((from, to))
    }
}
