//! Tells what became of one record.

use trial_node::{Offset, RecordId, Time};
use trial_sorted::Sort;

use super::facts::{Facts, Found, pick};
use super::finding::Finding;
use super::group::GroupInput;
use super::inquiry::Inquiry;
use super::outside::RecordPlace;
use super::slow::Write;
use crate::describe::when;
use crate::{Append, BatchKind, Fact, LookupError, PartitionIndex};

/// The most reads of a record that are listed.
const READS_MAX: usize = 4;

impl<'a> Facts<'a> {
    /// Follows the record named `PRODUCER:NUMBER` or `NUMBER`, or all that were at `PARTITION@OFFSET`.
    pub(super) fn follow(&'a self, name: &str) -> Result<Vec<Finding>, LookupError> {
        let (owner, number) = name.rsplit_once([':', '@']).unwrap_or(("0", name));
        let chains = match (owner.trim().parse(), number.trim().replace(',', "").parse::<i64>()) {
            (_, Err(_) | Ok(..0)) => Vec::new(),
            (Ok(producer), Ok(sequence)) => {
                Vec::from_iter(self.follow_id(RecordId { producer, sequence: sequence as u64 }))
            }
            (Err(_), Ok(offset)) => {
                let partition = self.roster.find_partition(owner)?;
                let offset = Offset(offset);
                let there = self.appends(partition).filter(|(_, it)| it.offsets.contains(offset));
                there.map(|appended| self.fate(partition, appended, offset)).collect()
            }
        };

        if chains.is_empty() {
            let hint =
                "; name one that was sent as PRODUCER:NUMBER (0:812) or PARTITION@OFFSET (orders-0@812)";
            return Err(LookupError::Unknown {
                kind: "record",
                name: name.to_owned(),
                hint: hint.to_owned(),
            });
        }
        Ok(chains)
    }

    fn follow_id(&'a self, id: RecordId) -> Option<Finding> {
        self.during(Time::ZERO, Time::MAX).find_map(|event| match &event.fact {
            Fact::Failed(_, failure) => {
                failure.0.position(id).and_then(|_| self.chain(|it| Some(it.failure(event, failure))))
            }
            Fact::Acked(partition, records, first) => {
                let position = records.position(id)?;
                let write =
                    Write { partition: *partition, offset: *first, from: records.intended, acked: event };
                let attempt = self.attempt_of(&write)?;
                let Some(appended) = self.append_of(&write, attempt) else {
                    let mut inquiry = Inquiry::new(self);
                    inquiry.dropped(*partition, event.host, attempt);
                    return Some(inquiry.conclude(&format!("{records} never reached the log")));
                };
                Some(self.fate(*partition, appended, appended.1.offsets.first.max(*first) + position))
            }
            _ => None,
        })
    }

    fn fate(&'a self, partition: PartitionIndex, appended: Found<'a, Append>, offset: Offset) -> Finding {
        let record = self.record_name(partition, appended.1, offset);
        let mut inquiry = Inquiry::new(self);
        let place = RecordPlace { partition, appended, offset };
        let is_session = self.roster.follows_outside_clients();

        if let Some(loss) = self.loss_of(partition, appended, offset) {
            let harm = inquiry.loss(&loss);
            return inquiry.conclude(&match self.was_promised(&loss) {
                true => format!("{record} is gone: {harm}"),
                false => format!("{record} was dropped before it was acknowledged"),
            });
        }

        if is_session && appended.1.kind == BatchKind::Marker {
            let headline = inquiry.marker(&place);
            return inquiry.report(&headline);
        }

        if let Some(harm) =
            inquiry.mishap(partition, offset).or_else(|| inquiry.repeated_output(&record, &place))
        {
            inquiry.tell_share_steps(&self.share_steps(&place));
            let mut finding = inquiry.conclude(&harm);
            for step in self.outside_story(&record, &place).into_iter().flat_map(|story| story.chain.steps) {
                if !finding.steps.contains(&step) {
                    finding.steps.push(step);
                }
            }
            finding.steps.stable_sort_by_key(|step| step.at_ns);
            return finding;
        }

        if let Some(story) = self.outside_story(&record, &place) {
            return story;
        }

        inquiry.failed_attempts(partition, appended.1.batch);
        inquiry.journey(partition, appended, offset);
        let shared = self.share_steps(&place);
        inquiry.tell_share_steps(&shared);

        let written = format!("{record} was written once, and no election lost it");
        inquiry.report(&[vec![written], self.share_summary(&shared)].concat().join(". "))
    }
}

impl<'a> Inquiry<'a> {
    /// Explains why the record at an offset was written or read twice, was read although aborted, or has no output,
    /// if any of that is so.
    pub(super) fn mishap(&mut self, partition: PartitionIndex, offset: Offset) -> Option<String> {
        let facts = self.facts;
        let mut inputs = facts.groups().into_iter().map(|group| GroupInput { group, partition });
        let mut outputs = facts.outputs(partition, offset).into_iter();
        self.duplicate(partition, Some(offset))
            .or_else(|| {
                outputs.clone().find_map(|(to, offset)| facts.loss_at(to, offset)).map(|it| self.loss(&it))
            })
            .or_else(|| outputs.find_map(|(to, offset)| self.duplicate(to, Some(offset))))
            .or_else(|| {
                inputs.find_map(|it| {
                    self.dirty_read(it, offset)
                        .or_else(|| self.read_again(it, offset))
                        .or_else(|| self.no_output(it, offset))
                })
            })
    }

    /// Explains why a pipeline wrote a record more than once, if it did. Outputs in transactions may be aborted ones.
    fn repeated_output(&mut self, record: &str, place: &RecordPlace<'a>) -> Option<String> {
        let facts = self.facts;
        let RecordPlace { partition, appended: (appended, append), offset } = *place;
        let later = facts.during(appended.at, Time::MAX).filter(|_| append.kind == BatchKind::Plain);
        let mut copies = pick!(later, Fact::Copied(from, inputs, to, first) if *to == partition => (*from, *inputs, inputs.first + (offset - *first)));
        let (copy, (from, _, input)) = copies.find(|(_, (_, inputs, input))| inputs.contains(*input))?;

        let (twin, twin_offset) =
            facts.outputs(from, input).into_iter().find(|it| *it != (partition, offset))?;
        let group = self.roster.group_of(copy.host)?;
        let harm = self.read_again(GroupInput { group, partition: from }, input)?;
        Some(format!(
            "{record} is a duplicate of {} offset {twin_offset}: {harm}",
            self.roster.partition(twin)
        ))
    }

    /// Lists the append, commit, acknowledgement, reads and removal of a record.
    pub(super) fn journey(
        &mut self,
        partition: PartitionIndex,
        (appended, append): Found<'a, Append>,
        offset: Offset,
    ) {
        let facts = self.facts;
        let later = || facts.of(partition, Time::MAX).filter(|event| event.at >= appended.at);

        let commit = pick!(later(), Fact::Log(_, log) if log.high_watermark > offset => ()).take(1);
        let answer = pick!(later(), Fact::Produced(_, it) if it.batch == append.batch && it.offset >= Offset::ZERO => ());
        // An external client's request has a fact of its own.
        let answer = answer.filter(|(event, ())| !facts.roster.is_outside(event.host));
        let reads = pick!(later(), Fact::Read(_, it) | Fact::Copied(_, it, ..) if it.contains(offset) => ())
            .take(READS_MAX);
        for (event, ()) in [(appended, ())].into_iter().chain(commit).chain(answer).chain(reads) {
            self.tell(event);
        }

        if let Some((event, start)) =
            pick!(later(), Fact::Log(_, log) if log.start > offset => log.start).next()
        {
            let [ms, bytes] = ["retention.ms", "retention.bytes"]
                .map(|it| facts.config(partition, it, event.at).unwrap_or_default());
            let moved =
                format!("at {}, it was removed when the log start offset moved to {start}", when(event.at));
            self.say(event.at, format!("{moved} (retention.ms={ms}, retention.bytes={bytes})"));
        }
    }
}
