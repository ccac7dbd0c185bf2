//! The `[[region]]` and `[[link]]` tables, and the region of each host.

use serde::Deserialize;
use trial_faults::Target;
use trial_node::Span;
use trial_sorted::SortedMap;
use trial_text::{nearest, quantity};

use crate::check::Problems;
use crate::text::meant;
use crate::{Scenario, plan};

/// The most regions in a scenario.
const REGIONS_MAX: usize = 32;
/// The longest name of a cluster or a region.
const NAME_BYTES_MAX: usize = 40;

/// A site or data center. A region that a cluster names needs no entry.
#[derive(Clone, Debug, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct Region {
    /// Its name: letters, digits, `-` and `_`.
    pub name: String,
}

/// The network between two regions. Without one, they are as close as any two hosts of `[network]`.
#[derive(Clone, Debug, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct Link {
    /// The two regions.
    pub between: Vec<String>,
    /// One-way latency, in place of that of `[network]`.
    #[serde(with = "quantity::SpanText")]
    pub latency: Span,
    /// Maximum extra latency, uniformly distributed.
    #[serde(default, with = "quantity::SpanText")]
    pub jitter: Span,
    /// Bytes per second in each direction, which all traffic shares. Unlimited by default.
    #[serde(default, with = "quantity::OptionalBandwidthText")]
    pub bandwidth: Option<u64>,
}

impl Scenario {
    /// Lists the regions: those with an entry, then those that only a cluster names.
    pub fn region_names(&self) -> Vec<String> {
        let declared = self.regions.iter().map(|region| &region.get_ref().name);
        let mut names: Vec<String> = Vec::new();
        for name in declared.chain(self.each_cluster().flat_map(|it| &it.cluster.regions)) {
            if !names.iter().any(|known| known.eq_ignore_ascii_case(name)) {
                names.push(name.clone());
            }
        }
        names
    }

    /// Returns the place of a region, in any letter case, in [`Scenario::region_names`].
    pub fn region_index(&self, name: &str) -> Option<usize> {
        self.region_names().iter().position(|known| known.eq_ignore_ascii_case(name))
    }

    /// Returns the region of each of the cluster's servers, clients and services, by host name. Brokers, controllers
    /// and the hosts of each workload and service take the cluster's regions in turn.
    pub fn host_regions(&self) -> SortedMap<String, &str> {
        let in_turn = || self.cluster.regions.iter().map(String::as_str).cycle();
        let mut regions = SortedMap::new();
        for servers in [0..self.cluster.nodes, self.cluster.nodes..self.cluster.servers()] {
            regions.extend(servers.map(|server| self.cluster.host_name(server)).zip(in_turn()));
        }
        for inventory in self.inventories() {
            regions.extend(inventory.hosts.iter().map(|host| host.name.clone()).zip(in_turn()));
        }

        let mut names = plan::workload_host_names(self).into_iter();
        for (index, workload) in self.workloads.iter().enumerate() {
            let hosts = Vec::from_iter(names.by_ref().take(workload.get_ref().clients() as usize));
            match self.place.workload_regions.get(&index) {
                Some(region) => regions.extend(hosts.into_iter().map(|host| (host, region.as_str()))),
                None => regions.extend(hosts.into_iter().zip(in_turn())),
            }
        }
        regions
    }

    /// Lists each pair of regions that have servers or clients, as the ends of a network fault.
    pub(crate) fn region_pairs(&self) -> Vec<[Target; 2]> {
        let mut names = self.region_names();
        let used = Vec::from_iter(self.each_cluster().flat_map(|it| it.host_regions().into_values()));
        names.retain(|name| used.iter().any(|used| used.eq_ignore_ascii_case(name)));

        let mut pairs = Vec::new();
        for (index, one) in names.iter().enumerate() {
            pairs.extend(
                names[index + 1..].iter().map(|other| [one, other].map(|it| Target::Region(it.clone()))),
            );
        }
        pairs
    }

    /// The longest time that a message takes between the cluster's servers.
    pub(crate) fn latency_within_cluster(&self) -> Span {
        let is_own = |end: &String| self.cluster.regions.iter().any(|own| own.eq_ignore_ascii_case(end));
        let links =
            self.links.iter().map(|link| link.get_ref()).filter(|link| link.between.iter().all(is_own));
        links
            .map(|link| link.latency + link.jitter)
            .fold(self.network.latency + self.network.jitter, Span::max)
    }

    pub(crate) fn check_regions(&self, problems: &mut Problems) {
        let names = self.region_names();
        if names.len() > REGIONS_MAX {
            return problems.add("region", format!("{} regions: the most is {REGIONS_MAX}", names.len()));
        }

        problems.of_each(&self.regions, |index, Region { name }, problems| {
            let is_twice =
                self.regions[..index].iter().any(|it| it.get_ref().name.eq_ignore_ascii_case(name));
            let twice = is_twice.then(|| format!("there is another region {name:?}"));
            problems.extend_about("region: ", wrong_name(name).or(twice).map(|what| ("name", what)));
        });
        problems.of_each(&self.links, |index, link, problems| {
            problems.extend_about("link: ", self.wrong_ends(index, link).map(|what| ("between", what)));
        });
        problems.of_each(&self.workloads, |index, _, problems| {
            let unknown =
                self.place.workload_regions.get(&index).and_then(|it| unknown_place("region", it, &names));
            let nowhere = self.place.workload_regions.contains_key(&index) && self.cluster.regions.is_empty();
            let nowhere = nowhere.then(|| "the brokers are in no region; set region in [cluster]".to_owned());
            problems.extend_about("workload: ", unknown.or(nowhere).map(|what| ("region", what)));
        });
    }

    fn wrong_ends(&self, index: usize, link: &Link) -> Option<String> {
        let [one, other] = &link.between[..] else {
            return Some("between takes two regions, as in between = [\"east\", \"west\"]".to_owned());
        };
        let names = self.region_names();
        if let Some(unknown) = [one, other].into_iter().find_map(|end| unknown_place("region", end, &names)) {
            return Some(unknown);
        }
        if one.eq_ignore_ascii_case(other) {
            return Some("both ends are the same region; [network] sets the latency within one".to_owned());
        }

        let has = |link: &Link, end: &str| link.between.iter().any(|it| it.eq_ignore_ascii_case(end));
        let is_twice =
            self.links[..index].iter().any(|it| has(it.get_ref(), one) && has(it.get_ref(), other));
        is_twice.then(|| {
            format!("there is another link between {one} and {other}; one entry covers both directions")
        })
    }
}

/// Returns an error message if a cluster or a region cannot have this name.
pub(crate) fn wrong_name(name: &str) -> Option<String> {
    let is_plain = name.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-_".contains(&byte));
    (!is_plain || !(1..=NAME_BYTES_MAX).contains(&name.len()))
        .then(|| format!("name {name:?}: use 1 to {NAME_BYTES_MAX} letters, digits, - and _"))
}

/// Returns an error message unless `name` is one of the `known` clusters or regions, in any letter case.
pub(crate) fn unknown_place(kind: &str, name: &str, known: &[String]) -> Option<String> {
    if known.iter().any(|known| known.eq_ignore_ascii_case(name)) {
        return None;
    }
    let fix = match nearest(name, known.iter().map(String::as_str)) {
        _ if known.is_empty() => format!("; add a [[{kind}]] with this name"),
        Some(near) if name.len() > 2 => meant(Some(near)),
        _ => format!("; the file has {}", known.join(", ")),
    };
    Some(format!("there is no {kind} {name:?}{fix}"))
}
