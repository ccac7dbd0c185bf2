//! Lists the figures that a scenario can bound, and whose worst case a campaign seeks.

use trial_run_record::{Cost, Expectation, ExpectationId, Mishandled, Mishandling, Subject};
use trial_service_api::Loss;
use trial_text::format::{counted, span};

use super::{FailoverRecord, Figure, StepCost};
use crate::table::ExpectedFailover;

#[derive(Clone, Copy, PartialEq, Eq)]
enum Kind {
    Lost,
    Rpo,
    ProducersAway,
    ReadAgain,
    Skipped,
    ConsumersAway,
}

/// One figure of one topic or group.
struct Item<'a> {
    /// The step's number, from 1.
    step: usize,
    kind: Kind,
    of: &'a str,
    figure: &'a Figure,
}

impl Kind {
    const ALL: [Kind; 6] =
        [Kind::Lost, Kind::Rpo, Kind::ProducersAway, Kind::ReadAgain, Kind::Skipped, Kind::ConsumersAway];

    fn name(self) -> &'static str {
        match self {
            Kind::Lost => "lost",
            Kind::Rpo => "RPO",
            Kind::ProducersAway => "producers away",
            Kind::ReadAgain => "read again",
            Kind::Skipped => "skipped",
            Kind::ConsumersAway => "consumers away",
        }
    }

    fn id(self, bound: u64) -> ExpectationId {
        let key = match self {
            Kind::Lost => "failovers.lost_max",
            Kind::Rpo => "failovers.rpo_max",
            Kind::ProducersAway => "failovers.producers_away_max",
            Kind::ReadAgain => "failovers.read_again_max",
            Kind::Skipped => "failovers.skipped_max",
            Kind::ConsumersAway => "failovers.consumers_away_max",
        };
        ExpectationId::key(key).bounded(bound)
    }

    fn is_of_topics(self) -> bool {
        matches!(self, Kind::Lost | Kind::Rpo | Kind::ProducersAway)
    }

    fn in_words(self, value: u64) -> String {
        match self {
            Kind::Lost | Kind::ReadAgain | Kind::Skipped => counted(value, "record"),
            Kind::Rpo | Kind::ProducersAway | Kind::ConsumersAway => span(value),
        }
    }

    /// Returns the bound that an entry gives by the figure's own key.
    fn own_bound(self, expected: &ExpectedFailover) -> Option<u64> {
        match self {
            Kind::Lost => expected.lost_max,
            Kind::Rpo => expected.rpo_max.map(|it| it.0),
            Kind::ProducersAway => expected.producers_away_max.map(|it| it.0),
            Kind::ReadAgain => expected.read_again_max,
            Kind::Skipped => expected.skipped_max,
            Kind::ConsumersAway => expected.consumers_away_max.map(|it| it.0),
        }
    }

    fn is_time_away(self) -> bool {
        matches!(self, Kind::ProducersAway | Kind::ConsumersAway)
    }
}

impl Item<'_> {
    fn found(&self) -> String {
        self.figure.in_words(|value| self.kind.in_words(value))
    }

    /// Points `trial why` to the dropped records behind the figure, if there can be any.
    fn subject(&self) -> Subject {
        let part = match self.kind {
            Kind::Lost | Kind::Rpo => topic_part(self.step, self.of),
            Kind::Skipped => group_part(self.step, self.of),
            Kind::ProducersAway | Kind::ReadAgain | Kind::ConsumersAway => return Subject::Other,
        };
        Subject::Service { parts: vec![part], ways: vec![Mishandling::Dropped] }
    }

    fn is_covered_by(&self, expected: &ExpectedFailover) -> bool {
        let is_named = if self.kind.is_of_topics() {
            expected.covers_topic(self.of)
        } else {
            expected.covers_group(self.of)
        };
        is_named && expected.covers_step(self.step)
    }
}

fn topic_part(step: usize, topic: &str) -> String {
    format!("failover {step} of the topic {topic}")
}

fn group_part(step: usize, group: &str) -> String {
    format!("failover {step} of the group {group}")
}

impl StepCost {
    /// Lists the lost records of each topic, given the step's number.
    pub(crate) fn lost_records(&self, step: usize) -> impl Iterator<Item = Mishandled> {
        self.topics.iter().filter_map(move |cost| {
            let lost = cost.lost.value().filter(|lost| *lost > 0)?;
            let holder =
                self.to.as_ref().map_or("a replica that outlived the loss".to_owned(), String::clone);
            let period = span(cost.rpo_ns.value()?);
            let example =
                format!("{} had acknowledged records for {period} that never reached {holder}", self.from);
            let entry =
                Mishandled::new(Mishandling::Dropped, topic_part(step, &cost.topic), lost, self.at_ns);
            Some(Mishandled { example: Some(example), ..entry })
        })
    }

    /// Lists the skipped records of each group, given the step's number.
    pub(crate) fn skipped_records(&self, step: usize) -> impl Iterator<Item = Mishandled> {
        self.groups.iter().filter_map(move |cost| {
            let skipped = cost.skipped.value().filter(|skipped| *skipped > 0)?;
            let at_ns = self.at_ns + self.notice_ns;
            Some(Mishandled::new(Mishandling::Dropped, group_part(step, &cost.group), skipped, at_ns))
        })
    }
}

impl FailoverRecord {
    /// Lists the figures of a run for a campaign.
    pub(crate) fn costs(&self) -> Vec<Cost> {
        let cost =
            |item: Item<'_>| Cost { name: self.name(&item), size: item.figure.value(), found: item.found() };
        self.items().into_iter().map(cost).collect()
    }

    /// Lists the counts of lost records for which none of the `expected` has a `lost_max` or an `rpo_max`.
    pub(crate) fn unbounded_losses(&self, expected: &[ExpectedFailover]) -> Vec<Loss> {
        let mut losses = Vec::new();
        for item in self.items().iter().filter(|item| item.kind == Kind::Lost) {
            let is_bound = |it: &ExpectedFailover| it.lost_max.is_some() || it.rpo_max.is_some();
            if let Some(count) = item.figure.value()
                && !expected.iter().any(|it| is_bound(it) && item.is_covered_by(it))
            {
                losses.push(Loss {
                    part: Some(topic_part(item.step, item.of)),
                    count,
                    subject: item.subject(),
                });
            }
        }
        losses
    }

    pub(crate) fn judge(&self, expected: &ExpectedFailover) -> Vec<Expectation> {
        let mut items = self.items();
        items.retain(|item| item.is_covered_by(expected));
        let rto = expected.rto_max.map(|it| it.0);

        let mut list = Vec::new();
        for item in &items {
            let Some(bound) = item.kind.own_bound(expected).or(rto.filter(|_| item.kind.is_time_away()))
            else {
                continue;
            };
            let what = format!("{}: at most {}", self.name(item), item.kind.in_words(bound));
            let met = item.figure.value().is_some_and(|it| it <= bound);
            let id = item.kind.id(bound).of(item.step).of(item.of);
            list.push(Expectation { id, what, met, found: item.found(), subject: item.subject() });
        }

        // A bound on nothing would pass whatever happens.
        for kind in Kind::ALL.into_iter().filter(|kind| items.iter().all(|item| item.kind != *kind)) {
            list.extend(kind.own_bound(expected).map(|bound| {
                let what = format!("{}: at most {}", kind.name(), kind.in_words(bound));
                let found = "not measured (the failover has no such figure)".to_owned();
                Expectation { id: kind.id(bound), what, met: false, found, subject: Subject::Other }
            }));
        }
        list
    }

    fn name(&self, item: &Item<'_>) -> String {
        let step = if self.0.len() == 1 { String::new() } else { format!("failover {}, ", item.step) };
        let noun = if item.kind.is_of_topics() { "topic" } else { "group" };
        format!("{step}{noun} {}, {}", item.of, item.kind.name())
    }

    fn items(&self) -> Vec<Item<'_>> {
        let mut items = Vec::new();
        for (cost, step) in self.0.iter().zip(1..) {
            for it in &cost.topics {
                let away = it.producers_away_ns.as_ref().map(|figure| (Kind::ProducersAway, figure));
                let figures = [(Kind::Lost, &it.lost), (Kind::Rpo, &it.rpo_ns)].into_iter().chain(away);
                items.extend(figures.map(|(kind, figure)| Item { step, kind, of: &it.topic, figure }));
            }
            for it in &cost.groups {
                let figures = [
                    (Kind::ReadAgain, &it.read_again),
                    (Kind::Skipped, &it.skipped),
                    (Kind::ConsumersAway, &it.consumers_away_ns),
                ];
                items.extend(figures.map(|(kind, figure)| Item { step, kind, of: &it.group, figure }));
            }
        }
        items
    }
}
