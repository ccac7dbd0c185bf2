//! Checks that consumers never skip a record.

use trial_node::{ClientEvent, Offset, RecordId, Time};

use crate::cause::Scope;
use crate::client::{Event, EventKinds, History, ObservedEvent};
use crate::violation::Findings;
use crate::{ClientProperty, Property, PropertyInfo};

pub(crate) const INFO: PropertyInfo = PropertyInfo {
    property: Property::ConsumerSkip,
    about: "A consumer never skips a record, either while polling or when its position is reset, unless \
            its position has expired and auto.offset.reset is latest or by_duration. A group that commits \
            in the background processes every record that it commits.",
    source: "Jepsen's Kafka workload: poll skip",
};

/// A jump in a consumer's position. Checked at the end of the run, once we know which offsets hold records.
#[derive(Clone, Copy)]
struct Gap {
    at: Time,
    consumer: u32,
    slot: u32,
    from: Offset,
    to: Offset,
}

#[derive(Clone, Default)]
pub(crate) struct ConsumerSkip {
    gaps: Vec<Gap>,
}

impl ClientProperty for ConsumerSkip {
    fn concerns(&self) -> EventKinds {
        EventKinds::POLLED_UNEXPECTED.and(EventKinds::OTHER)
    }

    fn event(
        &mut self,
        &ObservedEvent { at, event, slot, .. }: &ObservedEvent<'_>,
        history: &History,
        _: &mut Findings,
    ) {
        let (consumer, from, to) = match event {
            Event::Polled { id: None, .. } if history.audits_only_outside_clients() => return,
            Event::Polled { consumer, offset, .. } => (consumer, history.position(consumer, slot), offset),
            Event::Single(ClientEvent::PositionReset { consumer, from, to, .. })
                if *from != Offset::UNKNOWN =>
            {
                let out_of_range = *from < history.partition(slot).1.removable.below;
                if out_of_range && history.readers.reset_may_skip(*consumer) {
                    return;
                }
                (*consumer, Some(*from), *to)
            }
            _ => return,
        };
        if let Some(from) = from.filter(|from| *from < to) {
            let from = from.max(history.partition(slot).1.removable.below).min(to);
            self.gaps.push(Gap { at, consumer, slot, from, to });
        }
    }

    fn finish(&mut self, _: Time, history: &History, out: &mut Findings) {
        report_unprocessed(history, out);
        for gap in &self.gaps {
            let (name, partition) = history.partition(gap.slot);
            let end = gap.to.0.min(partition.values.len() as i64);

            // Uncommitted records take up offsets but are not delivered. Excuse them even for a
            // `read_uncommitted` consumer, because we can only be sure of what the log kept.
            let shown = |id: Option<RecordId>| id.is_some_and(|id| !history.may_be_hidden(id));
            let compacted = |offset: Offset| partition.removable.superseded.contains(&offset);
            let read = (gap.from.0..end)
                .find(|offset| shown(partition.value(Offset(*offset))) && !compacted(Offset(*offset)));
            let mut unread = partition.acked.range(gap.from..gap.to);
            let acked = unread
                .find(|(offset, id)| shown(Some(*id)) && !compacted(*offset))
                .map(|(offset, _)| offset.0);

            if let Some(offset) = read.or(acked) {
                out.done_by_jump(gap.at, name, gap.to).report_in(
                    Scope::Clients(name),
                    gap.at,
                    vec![
                        format!(
                            "consumer {} skipped from {name} offset {} to {}",
                            gap.consumer, gap.from, gap.to
                        ),
                        format!(
                            "offset {offset} holds a record that was {}",
                            if read.is_some() { "read at another time" } else { "acknowledged" }
                        ),
                    ],
                );
            }
        }
    }
}

fn report_unprocessed(history: &History, out: &mut Findings) {
    for (at, group, slot, gap) in history.readers.unprocessed() {
        let (name, partition) = history.partition(slot);
        // Only the audit knows the offsets of records that were sent with `acks=0`.
        let holds_record = |offset: &Offset| {
            let place = partition.audited.last_partition_point(|(found, _)| found < offset);
            history.visible_records(slot, *offset..*offset + 1) > 0
                || partition.audited.get(place).is_some_and(|(found, _)| found == offset)
        };
        let offsets = (gap.start.0..gap.end.0).map(Offset);
        let mut lost = offsets.filter(|it| !partition.removable.superseded.contains(it)).filter(holds_record);
        let Some(first) = lost.next() else { continue };

        let records = match lost.count() {
            0 => format!("the record at {name} offset {first}"),
            more => format!("{} records from {name} offset {first}", more + 1),
        };
        let evidence = vec![
            format!("group {group} never processed {records}"),
            format!(
                "it resumed at offset {}, which a member had committed while it was still processing \
                 (enable.auto.offset.store=true)",
                gap.end
            ),
        ];
        // The member itself committed too early, so nothing that befell the coordinator excuses it.
        out.done_by_jump(at, name, gap.end).about(name, None).report(at, evidence);
    }
}
