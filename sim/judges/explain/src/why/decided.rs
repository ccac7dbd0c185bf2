//! Gathers the settings that decided something around the time of a harm.

use trial_node::{DecisionEffect, Span, Time};
use trial_run_record::{Chain, DecidedSetting};
use trial_scenarios::broker_configs;
use trial_sorted::Sort;

use super::facts::{Facts, pick};
use crate::{Decided, Event, Fact};

/// The most settings that are proposed for one harm.
const SETTINGS_MAX: usize = 20;
/// The longest time between a harm and the timer of a broker that is proposed for it.
const TIMER_REACH: Span = Span::from_secs(10);

impl Facts<'_> {
    /// Returns the number with which a setting last decided something about a partition on `host`.
    pub(super) fn decided_value(
        &self,
        host: crate::HostIndex,
        partition: crate::PartitionIndex,
        name: &str,
        until: Time,
    ) -> Option<u64> {
        let own = self.during(Time::ZERO, until).filter(|event| event.host == host);
        let mut notes = pick!(own, Fact::Decided(of, it) if *of == Some(partition) => it);
        notes.rfind(|(_, note)| note.setting == name)?.1.value.parse().ok()
    }

    /// Lists each setting once for each way in which it went, the nearest to the chain's harm first.
    pub(super) fn decided(&self, chain: &Chain) -> Vec<DecidedSetting> {
        let began = chain.began_ns.unwrap_or(self.roster.end.0);
        let outage = self.record.outages.iter().filter(|it| it.from_ns == began);
        let ended = outage.map(|it| it.to_ns.unwrap_or(u64::MAX)).max().unwrap_or(began);
        let distance = |event: &Event, note: &Decided| {
            note.since.0.saturating_sub(ended).max(began.saturating_sub(event.at.0))
        };

        // Brokers' timers run out in every election, and far from the harm they only shift what comes later.
        let is_routine = |event: &Event, note: &Decided| {
            matches!(note.effect, DecisionEffect::Waited | DecisionEffect::GaveUp)
                && broker_configs().iter().any(|def| def.name == note.setting)
                && distance(event, note) > TIMER_REACH.0
        };
        let notes = pick!(self.during(Time::ZERO, Time::MAX), Fact::Decided(_, it) => it);
        let mut notes = Vec::from_iter(notes.filter(|(event, note)| !is_routine(event, note)));
        notes.stable_sort_by_key(|(event, note)| distance(event, note));

        let mut settings: Vec<DecidedSetting> = Vec::new();
        for (event, note) in notes {
            let host = self.roster.hosts.get(event.host.0 as usize);
            let client = host.filter(|host| !host.is_server).map(|host| &host.name);
            let is_same = |known: &&mut DecidedSetting| {
                (&known.name, &known.value, known.effect) == (&note.setting, &note.value, note.effect)
                    && known.clients.is_empty() == client.is_none()
            };

            match settings.iter_mut().find(is_same) {
                Some(known) => known.clients.extend(client.filter(|it| !known.clients.contains(it)).cloned()),
                None => settings.push(DecidedSetting {
                    name: note.setting.clone(),
                    value: note.value.clone(),
                    other: note.other.clone(),
                    effect: note.effect,
                    clients: client.cloned().into_iter().collect(),
                }),
            }
        }
        settings.truncate(SETTINGS_MAX);
        settings
    }
}
