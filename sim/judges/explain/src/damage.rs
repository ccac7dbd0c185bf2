//! Lists a run's damage piece by piece, each with the topics, groups and time that it touches.

use trial_run_record::{
    AnomalyKind, ComparedSymptom, ExpectationId, GroupFigures, OtherTroubles, RunRecord, Subject,
    ViolationRecord,
};

/// One outage, one violation, or the records that went wrong in one place.
#[derive(Clone, Default)]
pub(crate) struct Piece<'r> {
    /// Topics and groups, as in [`OtherTroubles::places`].
    pub(crate) places: Vec<String>,
    pub(crate) partition: Option<&'r str>,
    /// Its start and end in ns, if its time tells it from others.
    pub(crate) period: Option<(u64, u64)>,
    /// A length in ns, or a number of records.
    pub(crate) size: u64,
}

impl<'r> Piece<'r> {
    pub(crate) fn of_violation(violation: &ViolationRecord) -> Piece<'r> {
        let group = violation.facts.group.as_deref().map(GroupFigures::name_of);
        Piece {
            places: group.into_iter().chain(violation.facts.topic.clone()).collect(),
            size: 1,
            ..Piece::default()
        }
    }

    fn in_place(place: &str, size: u64) -> Piece<'r> {
        Piece { places: vec![place.to_owned()], size, ..Piece::default() }
    }

    fn in_partition(partition: &'r str, period: Option<(u64, u64)>, size: u64) -> Piece<'r> {
        let topic = partition.rsplit_once('-').map_or(partition, |(topic, _)| topic);
        Piece { partition: Some(partition), period, ..Piece::in_place(topic, size) }
    }

    pub(crate) fn overlaps(&self, (from, to): (u64, u64)) -> bool {
        self.period.is_some_and(|own| own.0 <= to && from <= own.1)
    }

    /// Returns true if it is part of another trouble. One that mostly lies elsewhere and only reaches into that is not.
    pub(crate) fn belongs_to(&self, others: &OtherTroubles) -> bool {
        let is_then = |(from, to): &(u64, u64)| {
            self.period.is_some_and(|own| (*from..=*to).contains(&own.0.midpoint(own.1)))
        };
        self.places.iter().any(|place| others.places.contains(place)) || others.periods.iter().any(is_then)
    }
}

/// Lists the pieces behind the figure that an expectation bounds, in the order of the record. Some figures have none.
pub(crate) fn pieces<'r>(subject: &Subject, run: &'r RunRecord) -> Vec<Piece<'r>> {
    let period = |from: u64, to: Option<u64>| (from, to.unwrap_or(run.simulated_ns).max(from));
    let anomalies = |kind| {
        // The recording is searched by time only for losses.
        let own = run.anomalies.iter().filter(|it| it.kind == kind);
        own.map(|it| {
            Piece::in_partition(
                &it.partition,
                (kind == AnomalyKind::Lost).then_some((it.from_ns, it.to_ns)),
                it.count,
            )
        })
        .collect()
    };

    match subject {
        Subject::Lost => anomalies(AnomalyKind::Lost),
        Subject::Duplicated => anomalies(AnomalyKind::Duplicated),
        Subject::OutOfOrder => anomalies(AnomalyKind::OutOfOrder),
        Subject::Failed => {
            run.failed_by_topic.iter().map(|(topic, count)| Piece::in_place(topic, *count)).collect()
        }
        Subject::ReadAgain => {
            run.groups.iter().map(|it| Piece::in_place(&it.name, it.read_again_records)).collect()
        }
        Subject::LongestOutage => Vec::from_iter(run.outages.iter().map(|it| Piece {
            period: Some(period(it.from_ns, it.to_ns)),
            ..Piece::in_place(&it.name, it.length_ns(run.simulated_ns))
        })),
        Subject::WriteOutage => Vec::from_iter(run.unavailability.iter().map(|it| {
            let (from, to) = period(it.from_ns, it.to_ns);
            Piece::in_partition(&it.partition, Some((from, to)), to - from)
        })),
        _ => Vec::new(),
    }
}

/// Returns the figure that an expectation puts an upper bound on, without the `others`. It is 0 if there is no such figure.
pub(crate) fn figure(subject: &Subject, others: &OtherTroubles, run: &RunRecord) -> u64 {
    let sizes = |of_others| {
        pieces(subject, run)
            .into_iter()
            .filter(move |it| it.belongs_to(others) == of_others)
            .map(|it| it.size)
    };
    let pipeline = |group: &String| run.pipelines.iter().find(|it| it.group == *group);
    let whole = match subject {
        Subject::LongestOutage | Subject::WriteOutage => return sizes(false).max().unwrap_or(0),
        Subject::Failed => run.failed_records,
        Subject::Lost => run.lost_records,
        Subject::Missed => run.missed_records,
        Subject::Duplicated => run.duplicated_records,
        Subject::OutOfOrder => run.out_of_order_records,
        Subject::ReadAgain => run.read_again_records,
        Subject::ProduceLatency => run.latency_ns.produce.p99,
        Subject::Leaderless => run.leaderless.as_ref().map_or(0, |it| it.total_ns),
        Subject::PipelineLost { group } => pipeline(group).map_or(0, |it| it.lost),
        Subject::PipelineDuplicated { group } => pipeline(group).map_or(0, |it| it.duplicated),
        _ => 0,
    };
    whole.saturating_sub(sizes(true).sum())
}

/// Returns the symptom whose bound has this id, if it is one.
pub(crate) fn symptom_behind<'r>(id: &ExpectationId, run: &'r RunRecord) -> Option<&'r ComparedSymptom> {
    let mut symptoms = run.reproduction.as_ref()?.symptoms.iter().enumerate();
    symptoms
        .find(|(index, it)| {
            it.symptom.max_ns.is_some_and(|max| *id == ExpectationId::of_symptom(*index, max))
        })
        .map(|(_, it)| it)
}
