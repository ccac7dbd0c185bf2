//! Finds the records on whose loss a promise has the last word, whether it forbids or accepts that.

use trial_promises::PlacedStage;
use trial_run_record::promise::Stage;
use trial_scenarios::Scenario;

/// The parts of a design that its promises speak for.
#[derive(Debug, Default)]
pub(crate) struct Promised {
    /// True if the file has a promise, which speaks for all of them.
    pub(crate) is_whole: bool,
    /// The stages that have their own promise, or whose output goes only to such stages.
    stages: Vec<Stage>,
    /// All others.
    others: Vec<Stage>,
}

impl Promised {
    pub(super) fn of(scenario: &Scenario, stages: &[PlacedStage]) -> Promised {
        if scenario.promise.is_some_and(|terms| terms.delivery.is_some()) {
            return Promised { is_whole: true, ..Promised::default() };
        }

        let others = stages.iter().map(|placed| placed.stage.clone()).collect();
        let mut promised = Promised { others, ..Promised::default() };
        while let Some(index) = promised.others.iter().position(|stage| promised.speaks_for(stage)) {
            promised.stages.push(promised.others.swap_remove(index));
        }
        promised
    }

    /// Returns true if promises speak for all readers of the topic, or for all its writers.
    pub(crate) fn covers_log(&self, topic: &str) -> bool {
        self.is_read_only_by_promised(topic)
            || self.has_all(&|stage| stage.writes.iter().any(|it| it == topic))
    }

    /// Returns true if a promise speaks for this reader of the topic.
    pub(crate) fn covers_reader(&self, group: Option<&str>, topic: &str) -> bool {
        self.has_all(&|stage| stage.group.as_deref() == group && stage.reads.iter().any(|it| it == topic))
    }

    fn speaks_for(&self, stage: &Stage) -> bool {
        let feeds_only_promised =
            !stage.writes.is_empty() && stage.writes.iter().all(|topic| self.is_read_only_by_promised(topic));
        stage.promise.is_some() || feeds_only_promised
    }

    fn is_read_only_by_promised(&self, topic: &str) -> bool {
        self.has_all(&|stage| stage.reads.iter().any(|it| it == topic))
    }

    /// Returns true if there are such stages, and a promise speaks for each.
    fn has_all(&self, is_such: &dyn Fn(&Stage) -> bool) -> bool {
        self.stages.iter().any(is_such) && !self.others.iter().any(is_such)
    }
}
