//! Scenarios with several clusters.
//!
//! Each cluster is a [`Scenario`] of its own, with its topics, workloads, admin steps and services. The rest of the
//! file, faults included, is the same in all of them. Reading a file gives the first, which leads to the others.

use std::sync::Arc;

use toml::{Table, Value};
use trial_faults::FaultEntry;
use trial_service_api::Manifest;
use trial_sorted::SortedMap;

use crate::Scenario;
use crate::plan::ClientNumbers;

/// The lists whose entries each belong to one cluster, besides those of services.
const OWN_LISTS: [&str; 7] = ["topic", "acl", "workload", "admin", "observed", "symptom", "share_group"];

/// The place of a cluster in its file.
#[derive(Clone, Debug, Default)]
pub(crate) struct Place {
    /// Its position among the clusters.
    pub index: usize,
    /// The offset of its `[[cluster]]`, or 0 if it is the only one.
    pub at: usize,
    /// Copies of all clusters, this one included, which have no copies themselves. Empty if it is the only one.
    pub all: Arc<[Scenario]>,
    /// The numbers of its first producer and consumer, which follow those of the clusters before it.
    pub first_numbers: ClientNumbers,
    /// The regions of the workloads that name one, by index.
    pub workload_regions: SortedMap<usize, String>,
}

/// Names the lists whose entries each belong to one cluster.
pub fn own_lists(services: impl Iterator<Item = Manifest>) -> Vec<&'static str> {
    let tables = services.filter(|service| !service.in_every_cluster).map(|service| service.table);
    OWN_LISTS.into_iter().chain(tables).collect()
}

impl Scenario {
    /// Returns true if the file has more than one cluster.
    pub fn has_several_clusters(&self) -> bool {
        !self.place.all.is_empty()
    }

    /// Lists the clusters of the file in order, this one among them.
    pub fn each_cluster(&self) -> impl Iterator<Item = &Scenario> + Clone {
        let Place { index, all, .. } = &self.place;
        all.iter().take(*index).chain([self]).chain(all.iter().skip(index + 1))
    }

    /// Returns a scenario for each cluster, with the choices that flags have made in this one.
    pub fn split(&self) -> Vec<Scenario> {
        let mut clusters = Vec::from_iter(self.each_cluster().cloned());
        for other in &mut clusters {
            other.variant = self.variant;
            other.strict = self.strict;
            other.removed_faults.clone_from(&self.removed_faults);
            other.cluster.fix_bugs.clone_from(&self.cluster.fix_bugs);
            other.cluster.bug = self.cluster.bug;
            other.expect.allow.clone_from(&self.expect.allow);
        }
        Scenario::acquaint(&mut clusters);
        clusters
    }

    /// Puts together what [`Scenario::split`] has returned, with any changes.
    pub fn reunited(mut clusters: Vec<Scenario>) -> Scenario {
        Scenario::acquaint(&mut clusters);
        clusters.swap_remove(0)
    }

    /// Returns the position of the cluster with this name. `None` stands for the first.
    pub fn cluster_index(&self, name: Option<&str>) -> Option<usize> {
        name.map_or(Some(0), |name| self.each_cluster().position(|it| it.cluster.is_called(name)))
    }

    /// Finds the entries of one of the file's lists in their clusters: each cluster, and the index within it.
    /// `--set` numbers the entries in this order, from 1.
    pub fn locate(&self, list: &str) -> Vec<(&Scenario, usize)> {
        let mut counts = vec![0; self.each_cluster().count()];
        let mut places = Vec::new();
        for entry in entries(&self.file(), list) {
            if let Some((cluster, count)) =
                self.each_cluster().zip(&mut counts).find(|(it, _)| it.owns(entry))
            {
                places.push((cluster, *count));
                *count += 1;
            }
        }
        places
    }

    /// Returns the number by which `--set` finds this cluster's workload at `index`, unless a service added it.
    pub fn workload_number(&self, index: usize) -> Option<usize> {
        if self.has_several_clusters() {
            self.workload_numbers().get(index).copied()
        } else {
            Some(index + 1)
        }
    }

    /// Lists the [`Scenario::workload_number`] of each workload. Those that have none come last, and are left out.
    pub(crate) fn workload_numbers(&self) -> Vec<usize> {
        if !self.has_several_clusters() {
            return Vec::from_iter(1..=self.workloads.len());
        }
        let places = (1..).zip(self.locate("workload"));
        places
            .filter(|(_, (cluster, _))| cluster.place.index == self.place.index)
            .map(|(number, _)| number)
            .collect()
    }

    /// Returns true if a fault's roles are looked up in this cluster.
    pub(crate) fn is_cluster_of(&self, fault: &FaultEntry) -> bool {
        fault.cluster.as_ref().map_or(self.place.index == 0, |name| self.cluster.is_called(name))
    }

    /// Gives each cluster a copy of all, as they are now, and numbers their clients in one row.
    pub(crate) fn acquaint(clusters: &mut [Scenario]) {
        if clusters.len() < 2 {
            return;
        }
        let mut numbers = ClientNumbers::default();
        for cluster in clusters.iter_mut() {
            cluster.place.all = Arc::default();
            cluster.place.first_numbers = numbers;
            numbers = ClientNumbers::of(cluster).1;
        }

        let all = Arc::from(&*clusters);
        for cluster in clusters {
            cluster.place.all = Arc::clone(&all);
        }
    }

    /// Lets `edit` see and change `file` as if it had only this cluster. The entries of others keep their places.
    pub(crate) fn edit_own_part<T>(&self, file: &mut Table, edit: impl FnOnce(&mut Table) -> T) -> T {
        let Some(Value::Array(mut clusters)) =
            file.get("cluster").filter(|it| it.get(self.place.index).is_some()).cloned()
        else {
            return edit(file);
        };
        let lists = own_lists(self.known_services.manifests());
        let whole = file.clone();
        file.insert("cluster".to_owned(), clusters[self.place.index].clone());
        for list in &lists {
            if let Some(Value::Array(entries)) = file.get_mut(*list) {
                entries.retain(|entry| self.owns(entry));
            }
        }

        let result = edit(file);

        clusters[self.place.index] = file["cluster"].clone();
        file.insert("cluster".to_owned(), clusters.into());
        for list in lists {
            let joined = self.joined(entries(&whole, list), entries(file, list));
            if joined.is_empty() {
                file.remove(list);
            } else {
                file.insert(list.to_owned(), joined.into());
            }
        }
        result
    }

    /// Returns true if an entry of one of [`own_lists`] belongs to this cluster.
    pub(crate) fn owns(&self, entry: &Value) -> bool {
        let name = entry.get("cluster").and_then(Value::as_str);
        name.map_or(self.place.index == 0, |name| self.cluster.is_called(name))
    }

    /// Replaces this cluster's entries in the `whole` list with the `edited` ones.
    fn joined(&self, whole: &[Value], edited: &[Value]) -> Vec<Value> {
        let mut edited = edited.iter().cloned().map(|mut entry| {
            if let (Some(table), Some(name), 1..) =
                (entry.as_table_mut(), &self.cluster.name, self.place.index)
            {
                table.entry("cluster").or_insert(name.as_str().into());
            }
            entry
        });
        let kept = whole
            .iter()
            .filter_map(|entry| if self.owns(entry) { edited.next() } else { Some(entry.clone()) });
        let mut joined = Vec::from_iter(kept);
        joined.extend(edited);
        joined
    }
}

pub(crate) fn entries<'a>(file: &'a Table, list: &str) -> &'a [Value] {
    file.get(list).and_then(Value::as_array).map_or(&[], Vec::as_slice)
}
