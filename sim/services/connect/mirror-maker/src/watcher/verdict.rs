//! Turns a flow's ledgers into violations, each with the way in which it came about.

use trial_node::{Offset, Property, Time};
use trial_run_record::{Account, ChainStep, ClientPeriod, SuspectSetting};
use trial_service_api::{CauseScope, ServiceViolation};
use trial_sorted::Sort;
use trial_text::format::counted;

use super::flow::{FlowWatch, Pair, SeenCheckpoint};
use super::ledger::{Incident, Ledger};
use super::properties::{ABORTED, DUPLICATE, GAP, OFFSET, ORDER};
use crate::service::suspects::{OF_REPLICAS, OF_TOPIC};

/// A violation of one property by one flow.
pub(super) struct Verdict {
    property: Property,
    at: Time,
    summary: String,
    steps: Vec<(Time, String)>,
    causes: CauseScope,
    /// The start of the time in which faults of the workers may be to blame.
    hindered_from: Option<Time>,
    /// True if the source deleted the record first. Then its retention is to blame, and no setting of the mirror.
    is_deleted: bool,
    /// True if the target lost copies. Only then can their number of replicas be to blame.
    is_lost_on_target: bool,
}

impl Verdict {
    fn new(property: Property, at: Time, summary: String, pair: &Pair) -> Verdict {
        let causes = CauseScope::Partition(pair.copy.clone());
        Verdict {
            property,
            at,
            summary,
            steps: Vec::new(),
            causes,
            hindered_from: None,
            is_deleted: false,
            is_lost_on_target: pair.ledger.target_truncated_at.is_some(),
        }
    }

    pub fn violation(&self) -> ServiceViolation {
        let steps = self.steps.iter().map(|(at, what)| format!("at {}, {what}", at.in_words()));
        let evidence = [self.summary.clone()].into_iter().chain(steps).collect();
        ServiceViolation { property: self.property, at: self.at, evidence, causes: self.causes.clone() }
    }

    pub fn account(&self, watch: &FlowWatch) -> Account {
        let suspects = watch.flow.suspects.iter().filter(|it| it.properties.contains(&self.property));
        let suspects = suspects.filter(|it| it.setting.starts_with(OF_TOPIC) == self.is_deleted);
        let suspects = suspects.filter(|it| self.is_lost_on_target || !it.setting.starts_with(OF_REPLICAS));
        let period = |from: Time| {
            watch.flow.hosts.iter().map(move |host| ClientPeriod {
                host: host.clone(),
                from_ns: from.0,
                to_ns: self.at.0,
            })
        };
        Account {
            property: self.property.name().to_owned(),
            expectation: None,
            at_ns: self.at.0,
            steps: self
                .steps
                .iter()
                .map(|(at, what)| ChainStep { at_ns: at.0, what: what.clone() })
                .collect(),
            settings: suspects
                .map(|it| SuspectSetting { setting: it.setting.clone(), effect: it.effect.clone() })
                .collect(),
            hindered: self.hindered_from.into_iter().flat_map(period).collect(),
        }
    }
}

impl FlowWatch {
    /// Judges the flow. It `is_done` if it has nothing left to copy.
    pub fn verdicts(&self, now: Time, is_done: bool) -> Vec<Verdict> {
        let skipping = if is_done { self.skipping_checkpoint() } else { None };
        [self.gap(now, is_done), skipping, self.aborted(), self.duplicate(), self.order()]
            .into_iter()
            .flatten()
            .collect()
    }

    fn gap(&self, now: Time, is_done: bool) -> Option<Verdict> {
        let firsts = self.pairs.iter().filter_map(|pair| Some((pair, pair.ledger.missing(is_done).next()?)));
        let (pair, index) = firsts.min_by_key(|(pair, index)| pair.ledger.originals[*index].at)?;
        let (ledger, flow) = (&pair.ledger, &self.flow);
        let original = ledger.originals[index];
        let total = self.pairs.iter().map(|pair| pair.ledger.missing(is_done).count() as u64).sum();

        let mut steps = vec![(original.at, format!("{} was committed", self.place(pair, original.offset)))];
        let jump = ledger.jumps.iter().find(|jump| jump.index > index);
        let deletion =
            ledger.deletions.iter().find(|it| it.index > index && jump.is_none_or(|jump| it.at <= jump.at));
        if let Some(deletion) = deletion {
            steps.push((deletion.at, format!("{} deleted it, and the mirror had not copied it", flow.from)));
        }
        if let Some(jump) = jump {
            let offset = ledger.originals[jump.index].offset;
            steps.push((jump.at, format!("the mirror went on at offset {offset}, without an error")));
        }
        let truncated_at = ledger.target_truncated_at.filter(|at| *at > original.at && deletion.is_none());
        steps.extend(
            truncated_at.map(|at| (at, format!("{} on {} lost committed records", pair.copy, flow.to))),
        );
        steps.stable_sort();

        let at = deletion.map(|it| it.at).or(truncated_at).or(jump.map(|jump| jump.at)).unwrap_or(now);
        let summary = format!(
            "{} of {} never reached {}; the first is {}",
            counted(total, "committed record"),
            flow.from,
            flow.to,
            self.place(pair, original.offset)
        );
        let verdict =
            Verdict { steps, hindered_from: Some(original.at), ..Verdict::new(GAP, at, summary, pair) };
        Some(if deletion.is_some() {
            Verdict { causes: CauseScope::Nowhere, is_deleted: true, ..verdict }
        } else {
            verdict
        })
    }

    fn skipping_checkpoint(&self) -> Option<Verdict> {
        let of_pair = |(index, pair): (usize, &Pair)| {
            first_skipping(&pair.ledger, self.checkpoints.iter().filter(|seen| seen.pair == index))
        };
        let (seen, (copy, original)) =
            self.pairs.iter().enumerate().filter_map(of_pair).min_by_key(|(seen, _)| seen.at)?;

        let (pair, checkpoint) = (&self.pairs[seen.pair], &seen.checkpoint);
        let summary = format!(
            "the group {} would skip {}, whose last copy is offset {copy} of {} on {}",
            checkpoint.group,
            self.place(pair, original),
            pair.copy,
            self.flow.to
        );
        let step = format!(
            "a checkpoint translated its offset {} to {}",
            checkpoint.upstream, checkpoint.downstream
        );
        let hindered_from = Some(pair.ledger.originals[pair.ledger.index_of(original)].at);
        Some(Verdict {
            steps: vec![(seen.at, step)],
            hindered_from,
            ..Verdict::new(OFFSET, seen.at, summary, pair)
        })
    }

    fn aborted(&self) -> Option<Verdict> {
        let revealed = || self.pairs.iter().flat_map(|pair| pair.ledger.revealed().map(move |it| (pair, it)));
        let (pair, first) = revealed().min_by_key(|(_, original)| original.at)?;
        let (copy, _) = first.copies?;

        let summary = format!(
            "{} of {} can be read on {}, also with read_committed",
            counted(revealed().count() as u64, "aborted record"),
            self.flow.from,
            self.flow.to
        );
        let step = format!(
            "{} was written in a transaction that aborted; its copy is offset {copy} of {}",
            self.place(pair, first.offset),
            pair.copy
        );
        let causes = if self.flow.reads_committed { CauseScope::Service } else { CauseScope::Nowhere };
        Some(Verdict {
            steps: vec![(first.at, step)],
            causes,
            ..Verdict::new(ABORTED, first.at, summary, pair)
        })
    }

    fn duplicate(&self) -> Option<Verdict> {
        let (pair, at, place) =
            self.first(|pair| pair.ledger.first_duplicate).filter(|_| self.flow.is_exactly_once)?;
        let total = counted(self.pairs.iter().map(|pair| pair.ledger.duplicates).sum(), "record");
        let summary = format!("{total} came to {} again; the first is {place}", self.flow.to);
        Some(Verdict::new(DUPLICATE, at, summary, pair))
    }

    fn order(&self) -> Option<Verdict> {
        // A copy that the target has lost may come again, after later ones.
        let (pair, at, place) =
            self.first(|pair| pair.ledger.first_overtaken.filter(|_| !pair.ledger.has_reused_offsets))?;
        Some(Verdict::new(ORDER, at, format!("{place} came to {} after a later record", self.flow.to), pair))
    }

    /// Finds the earliest incident of a kind, with the place of its record.
    pub fn first(&self, incident: impl Fn(&Pair) -> Option<Incident>) -> Option<(&Pair, Time, String)> {
        let incidents = self.pairs.iter().filter_map(|pair| Some((pair, incident(pair)?)));
        let (pair, Incident { at, index }) = incidents.min_by_key(|(_, incident)| incident.at)?;
        Some((pair, at, self.place(pair, pair.ledger.originals[index].offset)))
    }

    fn place(&self, pair: &Pair, offset: Offset) -> String {
        format!("offset {offset} of {} on {}", pair.source, self.flow.from)
    }
}

/// Finds the first of a partition's checkpoints that would skip a record, with that record's last copy and original.
pub(super) fn first_skipping<'a>(
    ledger: &Ledger,
    checkpoints: impl Iterator<Item = &'a SeenCheckpoint>,
) -> Option<(&'a SeenCheckpoint, (Offset, Offset))> {
    let mut checkpoints = checkpoints.peekable();
    checkpoints.peek().filter(|_| !ledger.has_reused_offsets)?;

    let earliest = ledger.earliest_copies();
    checkpoints.find_map(|seen| {
        let skipped = earliest[ledger.index_of(seen.checkpoint.upstream)];
        skipped.filter(|(copy, _)| *copy < seen.checkpoint.downstream).map(|skipped| (seen, skipped))
    })
}
