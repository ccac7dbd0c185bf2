//! Checks that transactions never read each other's writes in a cycle (G1c).

use trial_node::Time;
use trial_sorted::{SortedMap, SortedSet};

use crate::cause::Scope;
use crate::client::harm;
use crate::client::transactions::State;
use crate::client::{Event, EventKinds, History, ObservedEvent, SentRecord};
use crate::violation::Findings;
use crate::{ClientProperty, Property, PropertyInfo};

pub(crate) const INFO: PropertyInfo = PropertyInfo {
    property: Property::WriteReadCycle,
    about: "Transactions never read each other's writes in a cycle, directly or indirectly. Write order is \
            not checked, because Kafka does not isolate writes.",
    source: "Adya, G1c; Jepsen's Kafka workload",
};

#[derive(Clone, Default)]
pub(crate) struct WriteReadCycle {
    /// For each transaction, the transactions that read its writes.
    readers: SortedMap<u32, SortedSet<u32>>,
}

impl ClientProperty for WriteReadCycle {
    fn concerns(&self) -> EventKinds {
        EventKinds::POLLED_TRANSACTIONAL
    }

    fn event(
        &mut self,
        &ObservedEvent { event, sent, .. }: &ObservedEvent<'_>,
        history: &History,
        _: &mut Findings,
    ) {
        let Event::Polled { consumer, .. } = event else { return };
        let Some(reader) = history.transactions().reading(consumer) else { return };
        if let Some(writer) = sent.and_then(SentRecord::transaction) {
            self.readers.entry(writer).or_default().insert(reader);
        }
    }

    fn finish(&mut self, at: Time, history: &History, out: &mut Findings) {
        let transactions = history.transactions();
        let took_effect = |index: &u32| transactions.get(*index).state != State::Aborted;
        self.readers.retain(|writer, _| took_effect(writer));
        for readers in self.readers.values_mut() {
            readers.retain(took_effect);
        }
        if let Some(cycle) = find_cycle(&self.readers) {
            let mut evidence = vec![format!("a cycle of {} transactions", cycle.len())];
            for (nth, &writer) in cycle.iter().enumerate() {
                let writer = transactions.get(writer).id;
                let reader = transactions.get(cycle[(nth + 1) % cycle.len()]).id;
                evidence.push(format!(
                    "transaction {} of producer {} read what transaction {} of producer {} wrote",
                    reader.number, reader.producer, writer.number, writer.producer
                ));
            }
            let records =
                Vec::from_iter(cycle.iter().flat_map(|index| transactions.get(*index).sent.clone()));
            let (parts, done_by) = harm::of_records(&records, history, &out.causes);
            out.done_by(done_by).report_in(Scope::Work(&parts), at, evidence);
        }
    }
}

/// Finds a cycle in a directed graph and returns its nodes in edge order.
fn find_cycle(edges: &SortedMap<u32, SortedSet<u32>>) -> Option<Vec<u32>> {
    let mut done = SortedSet::new();
    for &root in edges.keys() {
        // The path from the root, with each node's unexplored edges.
        let next = |node: &u32| edges.get(node).into_iter().flatten().copied().collect::<Vec<u32>>();
        let mut path = vec![(root, next(&root))];
        if done.contains(&root) {
            continue;
        }
        while let Some((node, left)) = path.last_mut() {
            let Some(to) = left.pop() else {
                done.insert(*node);
                path.pop();
                continue;
            };
            if let Some(begin) = path.iter().position(|(on_path, _)| *on_path == to) {
                return Some(path[begin..].iter().map(|(node, _)| *node).collect());
            }
            if !done.contains(&to) {
                path.push((to, next(&to)));
            }
        }
    }
    None
}
