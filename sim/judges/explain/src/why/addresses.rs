//! Links a harm to the names and addresses that kept one host from another.

use std::cmp::Reverse;

use trial_node::Time;
use trial_run_record::AddressProblem;

use super::inquiry::Inquiry;
use crate::HostIndex;
use crate::describe::when;

impl<'a> Inquiry<'a> {
    /// Says how an address kept two hosts apart in a period, if one did.
    pub(super) fn address_between(
        &mut self,
        a: HostIndex,
        b: HostIndex,
        period: (Time, Time),
    ) -> Option<String> {
        let pair = [a, b].map(|host| self.roster.host(host));
        let is_theirs = |it: &AddressProblem| {
            pair.contains(&&*it.host) && it.peer.as_deref().is_some_and(|peer| pair.contains(&peer))
        };
        let problem = self.longest_problem(period, &is_theirs)?;
        self.tell_faults_behind(problem);
        Some(format!("{} {}", problem.host, problem.what))
    }

    /// Tells the longest problem that `host`, or anyone, had with an address in a period. Returns false if there
    /// was none.
    pub(super) fn tell_address(&mut self, host: Option<HostIndex>, period: (Time, Time)) -> bool {
        let name = host.map(|host| self.roster.host(host));
        let Some(problem) = self.longest_problem(period, &|it| name.is_none_or(|name| it.host == name))
        else {
            return false;
        };

        let [from, to] = [problem.from_ns, problem.to_ns].map(Time);
        self.tell_faults_behind(problem);
        self.say(from, format!("from {} to {}, {} {}", when(from), when(to), problem.host, problem.what));
        true
    }

    fn tell_faults_behind(&mut self, problem: &AddressProblem) {
        self.cite(&|it| problem.faults.contains(&it.span));
        if let Some(fault) = self.roster.faults.iter().find(|it| problem.faults.contains(&it.span)) {
            self.tell_injection(fault);
        }
    }

    fn longest_problem(
        &self,
        (from, to): (Time, Time),
        is_wanted: &dyn Fn(&AddressProblem) -> bool,
    ) -> Option<&'a AddressProblem> {
        let all = self.facts.record.address_problems.iter();
        let found = all.filter(|it| it.from_ns <= to.0 && it.to_ns >= from.0 && is_wanted(it));
        found.min_by_key(|it| Reverse(it.to_ns.min(to.0).saturating_sub(it.from_ns.max(from.0))))
    }
}
