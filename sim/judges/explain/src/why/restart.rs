//! Tells what kept a stopped broker away after its start: its logs, and the kills that made it begin again.

use trial_node::Time;
use trial_sorted::SortedSet;
use trial_text::format::counted;

use super::inquiry::Inquiry;
use crate::describe::when;
use crate::rollout::RestartEvent::{Loading, Recovering};
use crate::{Fact, FaultEffect};

/// The most steps for one absence. A crash loop repeats them without end.
const STEPS_MAX: usize = 4;

impl Inquiry<'_> {
    /// Follows each host that one of the `cited` injections stopped, until it is back.
    pub(super) fn slow_starts(&mut self, cited: &SortedSet<usize>) {
        let facts = self.facts;
        let roster = self.roster;
        let stops =
            cited.iter().map(|index| &roster.faults[*index]).filter(|it| it.effect == FaultEffect::Stops);

        let mut seen = SortedSet::new();
        for (from, host) in stops.flat_map(|it| it.hosts.iter().map(|host| (it.from, *host))) {
            if !seen.insert(host) {
                continue;
            }
            let name = roster.host(host);
            let later = facts.rare(Time::MAX).skip_while(|event| event.at <= from);
            let absence = later.take_while(|event| event.fact != Fact::Unfenced(host));
            let steps = Vec::from_iter(absence.filter_map(|event| match &event.fact {
                Fact::Traced(_, note)
                    if event.host == host && [Loading.kind(), Recovering.kind()].contains(&&*note.kind) =>
                {
                    Some((event, format!("from {}, {name} {}", when(event.at), note.text)))
                }
                Fact::Injected(index) => {
                    let stop = &roster.faults[*index];
                    (!stop.is_fault() && stop.hosts.contains(&host)).then(|| (event, stop.told()))
                }
                _ => None,
            }));

            for (event, step) in steps.iter().take(STEPS_MAX) {
                let is_told = matches!(event.fact, Fact::Injected(index) if self.told.contains(&roster.faults[index].span));
                if !is_told {
                    self.say(event.at, step);
                }
            }
            let rest =
                steps.iter().skip(STEPS_MAX).filter(|(event, _)| matches!(event.fact, Fact::Injected(_)));
            if let Some((last, _)) = rest.clone().next_back() {
                let times = counted(rest.count() as u64, "more time");
                self.say(
                    last.at,
                    format!("{name} was stopped {times} before it was ready, last at {}", when(last.at)),
                );
            }
        }
    }
}
