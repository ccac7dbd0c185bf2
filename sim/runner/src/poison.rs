//! Judges and counts the poison records of consume workloads.

use trial_checkers::{Part, Stall};
use trial_node::{Pending, Symptom};
use trial_observer::lag::positions;
use trial_run_record::ReservationKind::{FaultMissed, NotJudged};
use trial_run_record::{Concern, PoisonRecords, Reservation};
use trial_text::format::counted;
use trial_workloads::PoisonHandling;
use trial_world::Role;

use crate::view::ClusterView;

impl ClusterView<'_> {
    /// Lists the partitions that a poison record blocks. A group in a crash loop can look healthy between two crashes.
    pub(crate) fn blocked_by_poison(&self) -> Vec<Stall> {
        let mut stalls = Vec::new();
        for (index, records) in &self.watch.poison.by_workload {
            let workload = self.watch.scenario.workloads[*index].get_ref();
            let group = workload.consumer().and_then(|it| it.group);
            let Some(group) = group.filter(|_| workload.lifetime().stop.is_none() && !workload.is_steered())
            else {
                continue;
            };
            let committed = self.committed_offsets();
            let ends = self.log_ends();
            let members = self.hosts().filter(|(_, row)| row.role == Role::Workload(*index));
            let members = members.filter_map(|(host, _)| self.run.world.node(host)?.client());
            let positions = Vec::from_iter(members.flat_map(positions));

            // Another member, retention, a reset or an operator may have got the group past the record.
            let mut blocking = Vec::from_iter(records.iter().filter(|((tp, offset), fate)| {
                (!fate.is_passed || fate.came_back)
                    && ends
                        .get(tp)
                        .is_some_and(|it| (it.log_start_offset..it.high_watermark).contains(offset))
                    && committed.get(&(group.to_owned(), tp.clone())) <= Some(offset)
                    && !positions
                        .iter()
                        .any(|(own, position)| own == tp && position > offset && !fate.came_back)
            }));
            blocking.dedup_by_key(|((tp, _), _)| tp.clone());

            for ((tp, offset), fate) in blocking {
                let summary = format!("group {group} is stuck at a poison record in {tp}");
                let reason = format!("it first failed at offset {offset} at {}", fate.met_at.in_words());
                let pending = Pending::new(Symptom::ConsumerBehind, summary).because(reason);
                stalls.push(Stall::new(pending, vec![Part::Group(group.to_owned())]));
            }
        }
        stalls
    }

    pub(crate) fn poison_records(&self) -> Vec<PoisonRecords> {
        let scenario = &self.watch.scenario;
        let counts = self.watch.poison.by_workload.iter().filter_map(|(index, records)| {
            let workload = scenario.workloads[*index].get_ref();
            let ((tp, offset), first) = records.iter().min_by_key(|(_, fate)| fate.met_at)?;
            let passed = records.values().filter(|fate| fate.is_passed).count() as u64;
            let skipped = if workload.poison()?.handling == PoisonHandling::Skip { passed } else { 0 };
            Some(PoisonRecords {
                workload: scenario.workload_number(*index).unwrap_or(0),
                group: workload.consumer()?.group?.to_owned(),
                met: records.len() as u64,
                skipped,
                dead_lettered: passed - skipped,
                first_partition: tp.to_string(),
                first_offset: offset.0,
                first_at_ns: first.met_at.0,
            })
        });
        counts.collect()
    }

    /// Names the workloads whose handling of poison records was never tried, and the skips that a promise takes for reads.
    pub(crate) fn reservations_on_poison(&self) -> Vec<Reservation> {
        let scenario = &self.watch.scenario;
        let workloads = scenario.workloads.iter().map(|it| it.get_ref()).enumerate();
        let group = |index: usize| scenario.workloads[index].get_ref().consumer().and_then(|it| it.group);
        let unmet = workloads.filter(|(index, it)| {
            it.is_enabled()
                && it.poison().is_some()
                && self.watch.poison.by_workload.keys().all(|met| group(*met) != group(*index))
        });
        let numbers = unmet.filter_map(|(index, _)| scenario.workload_number(index));
        let unmet = numbers.map(|number| {
            FaultMissed
                .because(format!("workload {number} met no poison record"))
                .about(Concern::Workload(number))
        });

        let skipping = self.poison_records().into_iter().filter(|it| scenario.has_promise && it.skipped > 0);
        let skips = skipping.map(|it| {
            NotJudged
                .because(format!(
                    "the guarantee does not cover the {} that group {} skipped",
                    counted(it.skipped, "poison record"),
                    it.group
                ))
                .about(Concern::Poison(it.group.clone()))
        });
        unmet.chain(skips).collect()
    }
}
