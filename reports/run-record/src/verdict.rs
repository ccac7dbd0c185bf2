//! Puts the verdict into words. A run that passes despite harm, or with reservations, says so.

use trial_text::format::{counted, listed};

use crate::promise::PromiseRecord;
use crate::{Demand, Expectation, ExpectedHarm, Reservation, RunRecord, Subject, Verdict};

/// The most harms that a verdict names.
const HARMS_MAX: usize = 3;

/// The harm in a run that passed, as phrases such as `50 records lost`.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Caveat {
    /// The harm that the scenario demands.
    pub expected: Vec<String>,
    /// The harm that the scenario or its settings only allow.
    pub tolerated: Vec<String>,
}

impl Caveat {
    /// Continues "pass, ": `with 50 records lost as expected`, or `but with 50 records lost`.
    pub fn in_words(&self) -> String {
        let expected = listed(&self.expected, HARMS_MAX);
        let tolerated = listed(&self.tolerated, HARMS_MAX);
        match (expected.is_empty(), tolerated.is_empty()) {
            (_, true) => format!("with {expected} as expected"),
            (true, false) => format!("but with {tolerated}"),
            (false, false) => format!("with {expected} as expected, but also {tolerated}"),
        }
    }

    fn add(&mut self, is_expected: bool, harm: String) {
        if is_expected { &mut self.expected } else { &mut self.tolerated }.push(harm);
    }
}

impl Verdict {
    /// Returns the word that users read.
    pub fn word(self) -> &'static str {
        match self {
            Verdict::Pass => "pass",
            Verdict::Fail => "FAIL",
            Verdict::Inconclusive => "INCONCLUSIVE",
        }
    }

    /// Returns the verdict on two parts together. A failure outweighs what was not tested.
    #[must_use]
    pub fn and(self, other: Verdict) -> Verdict {
        match (self, other) {
            (Verdict::Fail, _) | (_, Verdict::Fail) => Verdict::Fail,
            (Verdict::Pass, Verdict::Pass) => Verdict::Pass,
            _ => Verdict::Inconclusive,
        }
    }
}

/// For a command that either succeeds or fails.
impl From<bool> for Verdict {
    fn from(has_passed: bool) -> Verdict {
        if has_passed { Verdict::Pass } else { Verdict::Fail }
    }
}

impl RunRecord {
    /// Lists the reservations that keep the run from passing. A failed run has other reasons, and so none.
    pub fn obstacles(&self) -> impl Iterator<Item = &Reservation> {
        let is_inconclusive = self.verdict == Verdict::Inconclusive;
        self.reservations.iter().filter(move |it| is_inconclusive && self.tolerance.refuses(it))
    }

    /// Lists the other reservations.
    pub fn warnings(&self) -> impl Iterator<Item = &Reservation> {
        self.reservations
            .iter()
            .filter(|it| self.verdict != Verdict::Inconclusive || !self.tolerance.refuses(it))
    }

    /// Says in whole sentences what an inconclusive run is missing, and what to do about it.
    pub fn missing(&self) -> Vec<String> {
        Reservation::explain_all(self.obstacles())
    }

    /// Continues "pass, " with the harm and the reservations. Returns `None` for a plain pass, and for any other verdict.
    pub fn qualification(&self) -> Option<String> {
        if self.verdict != Verdict::Pass {
            return None;
        }

        let reservations = Reservation::in_words(&self.reservations);
        let bugs = self.promise.as_ref().and_then(|promise| PromiseRecord::broken_by(&promise.kafka_bugs));
        let harm = bugs.or_else(|| self.caveat().map(|caveat| caveat.in_words()));
        harm.into_iter()
            .chain(reservations)
            .reduce(|harm, reservations| format!("{harm}, and {reservations}"))
    }

    /// Returns true if the run is red only because none of the harm came that its scenario expects.
    pub fn lacks_only_expected_harm(&self) -> bool {
        let demands_harm = |it: &Expectation| match &it.subject {
            Subject::Lag { group } => self.lags.iter().any(|lag| lag.group == *group && lag.expected),
            other => *other == Subject::Harm,
        };
        // Some of the failed, lost or duplicated records may be left, though too few.
        let is_left = |harm: &ExpectedHarm| {
            (*harm == ExpectedHarm::Failed && self.failed_records > 0)
                || self.record_counts().iter().any(|it| it.count > 0 && it.expected_as.as_ref() == Some(harm))
        };
        self.violations.is_empty()
            && self.expectations.iter().any(|it| !it.met)
            && self.expectations.iter().all(|it| it.met != demands_harm(it))
            && !self.expected_harms.iter().any(is_left)
    }

    /// Says how to accept the loss that fails the run, if no promise forbids it.
    pub fn way_to_accept_loss(&self) -> Option<&'static str> {
        let has_loss = self.expectations.iter().any(|it| !it.met && *it.id.demand() == Demand::NoLoss);
        has_loss.then_some(Demand::TO_ACCEPT_LOSS)
    }

    /// Tells the user of such a run how to get a pass.
    pub fn advice_on_expected_harm(&self) -> String {
        let settings = [
            (self.expected_harms.contains(&ExpectedHarm::Violations), " --set 'expect.violations=[]'"),
            (self.expected_harms.contains(&ExpectedHarm::KafkaFault), " --set 'expect.shows=[]'"),
            (self.lags.iter().any(|lag| lag.expected), " --set 'expect.falls_behind=[]'"),
        ];
        let flags = String::from_iter(settings.iter().filter(|(is_set, _)| *is_set).map(|(_, flag)| *flag));
        format!(
            "To test a fix, take that failure out of [expect]{}{flags}",
            if flags.is_empty() { "." } else { ":" }
        )
    }

    /// Returns the harm despite which the run passed, if it passed and had any.
    pub fn caveat(&self) -> Option<Caveat> {
        if !self.has_held() {
            return None;
        }

        let expects = |harm: &ExpectedHarm| self.expected_harms.contains(harm);
        let violations = self.violation_total();
        // A scenario that demands a violation demands the losses that come with it.
        let is_demanded =
            violations > 0 && (expects(&ExpectedHarm::Violations) || expects(&ExpectedHarm::KafkaFault));

        let mut caveat = Caveat::default();
        for figure in self.record_counts().iter().filter(|figure| figure.is_harm && figure.count > 0) {
            let is_expected = is_demanded || figure.expected_as.as_ref().is_some_and(expects);
            caveat.add(is_expected, format!("{} {}", counted(figure.count, "record"), figure.title()));
        }
        let unread = self.unread_records();
        if unread > 0 {
            caveat.add(is_demanded, format!("{} unread", counted(unread, "record")));
        }
        if violations > 0 {
            caveat.add(
                is_demanded,
                counted(violations, if is_demanded { "violation" } else { "allowed violation" }),
            );
        }
        if self.failed_records > 0 && expects(&ExpectedHarm::Failed) {
            caveat.add(true, counted(self.failed_records, "failed record"));
        }
        for lag in self.lags.iter().filter(|lag| lag.expected && lag.breach().is_some()) {
            caveat.add(
                true,
                format!("{} behind by {}", lag.name, lag.bound.amount(lag.bound.figure(&lag.peak()))),
            );
        }

        for cluster in self.clusters.iter().filter(|cluster| cluster.lost_at_ns.is_some()) {
            caveat.add(false, format!("cluster {} lost", cluster.name));
        }

        if caveat.expected.is_empty() && expects(&ExpectedHarm::KafkaFault) {
            let shown = self.causes.iter().filter(|cause| cause.kafka_fault.is_some() && cause.allowed);
            caveat.expected.extend(shown.map(|cause| format!("Kafka's bug {}", cause.name)));
        }
        (caveat != Caveat::default()).then_some(caveat)
    }
}
