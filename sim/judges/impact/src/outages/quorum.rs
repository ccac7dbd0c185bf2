//! Finds the periods without a working metadata quorum.

use trial_node::{Span, Time};
use trial_run_record::{ReasonKind, Timeline};
use trial_sorted::{Sort, SortedMap};
use trial_text::format::moment;
use trial_world::HostId;

use super::analysis::Analysis;
use super::blame::Harm;
use super::explanation::Explanation;
use super::period::{Period, Periods};
use crate::load::GAP_MIN;

/// The time that voters take to notice a fault: 1.5 times the default `controller.quorum.fetch.timeout.ms`.
const DETECTION: Span = Span::from_secs(3);

impl Analysis<'_> {
    /// Lists the periods after the first election in which no controller was active or no majority was up.
    pub(super) fn quorum_outages(&self, timeline: &Timeline) -> Vec<Explanation> {
        let voters = &self.notes.voters;
        let mut terms: Vec<(Period, HostId)> = Vec::new();
        for (host, lane) in (0..).map(HostId).zip(&timeline.lanes) {
            for (from, to) in &lane.controller {
                let awake = self.host(host).stopped.gaps(Period::new(Time(*from), Time(*to)));
                terms.extend(awake.into_iter().map(|term| (term, host)));
            }
        }
        let active: Periods = terms.iter().map(|(term, _)| *term).collect();
        let Some(first) = active.iter().next() else { return Vec::new() };
        let run = Period::new(first.from, self.run.to);
        let no_majority = self.without_majority(voters);
        let out: Periods = active.gaps(run).into_iter().chain(no_majority.within(run)).collect();
        let explain = |period| {
            let mut outage = Explanation::new(period);
            for part in no_majority.within(period) {
                self.explain_no_majority(&mut outage, part, voters, &active);
            }
            let last = terms.iter().find(|(term, _)| term.to == period.from).map(|(_, host)| *host);
            self.explain_election(&mut outage, last, voters);
            outage.order_causes(&self.faults);
            outage
        };
        out.iter().filter(|period| period.length() > GAP_MIN).map(explain).collect()
    }

    /// Counts the voters that are stopped after each stop or start within `window`.
    fn gone_counts(&self, voters: &[HostId], window: Period) -> impl Iterator<Item = (Time, usize)> {
        let stops = voters.iter().flat_map(|voter| self.host(*voter).stopped.within(window));
        let mut changes: Vec<(Time, bool)> =
            stops.flat_map(|stop| [(stop.from, true), (stop.to, false)]).collect();
        changes.stable_sort();

        changes.into_iter().scan(0, |gone, (at, stops)| {
            *gone = if stops { *gone + 1 } else { *gone - 1 };
            Some((at, *gone))
        })
    }

    fn without_majority(&self, voters: &[HostId]) -> Periods {
        let mut periods = Periods::default();
        for (at, gone) in self.gone_counts(voters, self.run) {
            periods.set(at, 2 * gone >= voters.len());
        }
        periods
    }

    /// Says how many voters were stopped at the same time: one number, or a range if it changed during `part`.
    fn gone_in_words(&self, voters: &[HostId], part: Period) -> String {
        // If several voters change in one instant, the map keeps the count after all of them.
        let counts = SortedMap::from_iter(self.gone_counts(voters, part).filter(|(at, _)| *at < part.to));
        let (fewest, most) = (counts.values().min().unwrap_or(&0), counts.values().max().unwrap_or(&0));
        if fewest == most { most.to_string() } else { format!("{fewest} to {most}") }
    }

    fn explain_no_majority(
        &self,
        outage: &mut Explanation,
        part: Period,
        voters: &[HostId],
        active: &Periods,
    ) {
        let gone = || voters.iter().filter(|voter| self.host(**voter).stopped.within(part).next().is_some());
        let mut what = format!(
            "no quorum: {} of {} voters were gone, so it had no majority",
            self.gone_in_words(voters, part),
            voters.len()
        );
        if let Some(term) = active.within(part).last().filter(|term| term.to < part.to) {
            what += &format!(" (and no controller from {})", moment(term.to.0));
        }
        let faults = gone().flat_map(|voter| self.faults.that_stopped(*voter, part)).collect();
        outage.add(ReasonKind::NoQuorum, part, what, faults);
    }

    /// Explains the time in which enough voters were up. `last` is the controller whose term ended.
    fn explain_election(&self, outage: &mut Explanation, last: Option<HostId>, voters: &[HostId]) {
        for part in outage.unexplained() {
            let window = part.with_lead(DETECTION);
            let last = last.filter(|_| part.from == outage.period.from);
            let mut faults = match last {
                Some(last) if self.host(last).stopped.within(part).next().is_some() => {
                    self.faults.that_stopped(last, part)
                }
                Some(last) => self
                    .faults
                    .matching(window, &|fault| fault.names(last) || self.faults.isolates(fault, last)),
                None => outage.faults(),
            };

            // An election that drags on needs a majority that cannot talk.
            if faults.is_empty() || part.length() > DETECTION.times(2) {
                faults.extend(self.faults.matching(window, &|fault| {
                    match fault.harm {
                        Harm::Cuts | Harm::SlowsLinks => voters
                            .iter()
                            .any(|a| fault.names(*a) && voters.iter().any(|b| fault.separates(*a, *b))),
                        _ => voters.iter().any(|voter| fault.names(*voter)),
                    }
                }));
            }

            let what = "no quorum leader: the voters had to elect a controller".to_owned();
            outage.add(ReasonKind::NoQuorum, part, what, faults);
            if part.length() > DETECTION {
                self.explain_addresses_of_voters(outage, part);
            }
        }
    }
}
