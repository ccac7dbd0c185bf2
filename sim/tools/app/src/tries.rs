//! Chooses the tries from the requests that an application sends without faults.
//!
//! By default, a producer retries for longer than a share group's lock lasts. Under `refuse-writes`, a worker
//! that ignores delivery errors then accepts its records too late to lose them. So the try `error:Produce`
//! fails one write at once, with TOPIC_AUTHORIZATION_FAILED.

use serde_json::{Value as Json, json};
use trial_node::Span;
use trial_wire::ApiKey;

use crate::baseline::Baseline;
use crate::conduct::{Conduct, Write};
use crate::obstacle::Obstacle;
use crate::share_group::ShareGroup;
use crate::{Selection, Sink, TestPlan};

/// The most topics whose writes get kills of their own.
const TOPICS_MAX: usize = 3;
/// The longest that a try waits on the real clock. It is past the transaction timeout of 60 s.
pub(crate) const OUTAGE_MAX_SLOW: Span = Span::from_secs(70);

/// One run of the application.
#[derive(Clone, Debug)]
pub(crate) struct Try {
    pub name: String,
    pub seed: u64,
    pub script: Script,
}

/// The things that Trial does to the application in a try.
#[derive(Clone, Debug, PartialEq)]
pub(crate) enum Script {
    /// Nothing. A varied run has other batches, offsets and instance numbers, to show what depends on those.
    Calm {
        is_varied: bool,
    },
    Kill(Aim),
    /// Kills it at each of these percentages of its work on a wave.
    KillWhileProcessing(Vec<u64>),
    /// SIGTERM, at a request or while it is idle.
    Restart(Option<Aim>),
    Pause(Aim),
    Zombie(Aim),
    /// Adds a member to the group while the response to this request is held up, or while input flows.
    Join(Option<Aim>),
    CloseAfter(Aim),
    LoseResponses(Aim, Span),
    Error(Aim, &'static str),
    RefuseWrites(Aim, Span),
    KillWhileRefused(Aim, Span),
    AbortedInput,
    Resend,
    Broker(Aim, BrokerFault),
    RollingRestart,
    /// The scenario's own faults.
    AsWritten,
}

/// A failure of the cluster.
#[derive(Clone, Debug, PartialEq)]
pub(crate) enum BrokerFault {
    KillLeader(String),
    /// The leader of this partition loses its followers, but clients still reach it.
    IsolateLeader(String),
    KillGroupCoordinator(String),
    KillTransactionCoordinator(String),
    /// The share coordinator of a group in a partition, as in `workers:jobs-0`.
    KillShareCoordinator(String),
}

/// The request at which a fault strikes.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Aim {
    pub is_after: bool,
    pub api: ApiKey,
    pub topic: Option<String>,
    pub nth: u64,
    /// The request that comes next without faults, if it is aimed after one.
    pub next: Option<ApiKey>,
}

impl Aim {
    fn before(write: &Write) -> Aim {
        Aim { is_after: false, api: write.api, topic: write.topic.clone(), nth: 1, next: None }
    }

    fn after(write: &Write) -> Aim {
        Aim { is_after: true, next: write.followed_by, ..Aim::before(write) }
    }

    pub fn after_input(topic: &str, conduct: &Conduct) -> Aim {
        Aim { is_after: true, api: conduct.fetch_api(), topic: Some(topic.to_owned()), nth: 1, next: None }
    }

    /// Writes it as the `when` of a fault.
    pub fn to_json(&self) -> Json {
        let mut when = json!({ self.side(): format!("{:?}", self.api), "nth": self.nth });
        if let Some(topic) = &self.topic {
            when["topic"] = topic.as_str().into();
        }
        when
    }

    pub fn side(&self) -> &'static str {
        if self.is_after { "after" } else { "before" }
    }
}

impl Script {
    fn name(&self) -> String {
        let aimed = |verb: &str, aim: &Aim| format!("{verb}-{}:{:?}", aim.side(), aim.api);
        match self {
            Script::Calm { .. } => "no-faults".to_owned(),
            Script::Kill(aim) => aimed("kill", aim),
            Script::KillWhileProcessing(_) => "kill-while-processing".to_owned(),
            Script::Restart(None) => "restart-when-idle".to_owned(),
            Script::Restart(Some(aim)) => aimed("restart", aim),
            Script::Pause(aim) => aimed("pause", aim),
            Script::Zombie(aim) => aimed("zombie", aim),
            Script::Join(None) => "join-under-load".to_owned(),
            Script::Join(Some(aim)) => format!("join-during:{:?}", aim.api),
            Script::CloseAfter(aim) => aimed("close", aim),
            Script::LoseResponses(aim, _) => format!("lose-response:{:?}", aim.api),
            Script::Error(aim, _) => format!("error:{:?}", aim.api),
            Script::RefuseWrites(..) => "refuse-writes".to_owned(),
            Script::KillWhileRefused(..) => "kill-while-refused".to_owned(),
            Script::AbortedInput => "aborted-input".to_owned(),
            Script::Resend => "resend".to_owned(),
            Script::Broker(_, BrokerFault::KillLeader(_)) => "broker-kill:leader".to_owned(),
            Script::Broker(_, BrokerFault::IsolateLeader(_)) => "broker-isolate:leader".to_owned(),
            Script::Broker(_, BrokerFault::KillGroupCoordinator(_)) => {
                "broker-kill:group-coordinator".to_owned()
            }
            Script::Broker(_, BrokerFault::KillShareCoordinator(_)) => {
                "broker-kill:share-coordinator".to_owned()
            }
            Script::Broker(_, BrokerFault::KillTransactionCoordinator(_)) => {
                "broker-kill:transaction-coordinator".to_owned()
            }
            Script::RollingRestart => "broker-rolling-restart".to_owned(),
            Script::AsWritten => "scenario".to_owned(),
        }
    }

    pub fn with_seed(self, seed: u64) -> Try {
        Try { name: self.name(), seed, script: self }
    }
}

/// Lists every try that suits the application.
pub(crate) fn all(plan: &TestPlan, baseline: &Baseline) -> Vec<Try> {
    let menu = Menu::new(plan, baseline);
    let scripts = [menu.kills(), menu.absences(), menu.requests(), menu.inputs(), menu.brokers()].concat();
    let Selection { seed, seeds, .. } = plan.selection;

    let has_own = plan.scenario.as_ref().is_some_and(|scenario| {
        !scenario.faults.is_empty() || scenario.nemesis.is_some() || !scenario.admin.is_empty()
    });
    let own =
        (0..seeds).filter(|_| has_own).map(|index| Script::AsWritten.with_seed(seed.wrapping_add(index)));
    own.chain(scripts.into_iter().map(|script| script.with_seed(seed))).collect()
}

/// Keeps the tries that the user selected.
pub(crate) fn select(mut tries: Vec<Try>, selection: &Selection) -> Result<Vec<Try>, Obstacle> {
    let is_known = |word: &str| selects(word, "no-faults") || tries.iter().any(|it| selects(word, &it.name));
    if let Some(unknown) = selection.only.iter().find(|word| !is_known(word)) {
        let mut names = Vec::from_iter(tries.iter().map(|it| it.name.as_str()));
        names.dedup();
        return Err(Obstacle::new(format!(
            "--only {unknown}: this application gets no such try; it gets {}",
            names.join(", ")
        )));
    }

    let is_among = |words: &[String], name: &str| words.iter().any(|word| selects(word, name));
    tries.retain(|it| selection.only.is_empty() || is_among(&selection.only, &it.name));
    tries.retain(|it| !is_among(&selection.skip, &it.name));
    Ok(tries)
}

fn selects(word: &str, name: &str) -> bool {
    let name = name.to_ascii_lowercase();
    let rest = name.strip_prefix(&word.trim().to_ascii_lowercase().replace('_', "-"));
    rest.is_some_and(|rest| rest.is_empty() || rest.starts_with([':', '-']))
}

/// The requests that can be aimed at.
struct Menu<'a> {
    plan: &'a TestPlan,
    conduct: &'a Conduct,
    share_group: Option<&'a ShareGroup>,
    /// True if the application's clock can skip.
    is_fast: bool,
    /// The writes to the output, or else to any topic.
    output: Option<&'a Write>,
    input: Option<Aim>,
}

impl<'a> Menu<'a> {
    fn new(plan: &'a TestPlan, baseline: &'a Baseline) -> Menu<'a> {
        let conduct = &baseline.conduct;
        let is_output =
            |write: &&Write| write.topic.as_ref().is_some_and(|topic| plan.sink.topics().contains(topic));
        let output = conduct.writes.iter().find(is_output).or(conduct.write(ApiKey::Produce));
        Menu {
            plan,
            conduct,
            share_group: baseline.share_group.as_ref(),
            is_fast: !baseline.is_slow,
            output,
            input: plan.input_topic.as_deref().map(|topic| Aim::after_input(topic, conduct)),
        }
    }

    fn before(&self, api: ApiKey) -> Option<Aim> {
        self.write(api).map(|write| self.midway(Aim::before(write), write))
    }

    fn after(&self, api: ApiKey) -> Option<Aim> {
        self.write(api).map(|write| self.midway(Aim::after(write), write))
    }

    fn write(&self, api: ApiKey) -> Option<&Write> {
        if api == ApiKey::Produce { self.output } else { self.conduct.write(api) }
    }

    /// An application without input sets its own pace, so its faults are armed before it starts.
    fn midway(&self, aim: Aim, write: &Write) -> Aim {
        if self.input.is_some() { aim } else { Aim { nth: (write.count / 3).clamp(1, 10), ..aim } }
    }

    fn outage(&self, seconds: u64) -> Span {
        let wanted = Span::from_secs(seconds);
        if self.is_fast { wanted } else { wanted.min(OUTAGE_MAX_SLOW) }
    }

    fn kills(&self) -> Vec<Script> {
        let mut topics = 0;
        let mut scripts = Vec::new();
        for write in &self.conduct.writes {
            topics += usize::from(write.topic.is_some());
            if write.topic.is_none() || topics <= TOPICS_MAX || Some(write) == self.output {
                scripts.extend(
                    [Aim::before(write), Aim::after(write)].map(|aim| Script::Kill(self.midway(aim, write))),
                );
            }
        }

        // Long enough for a commit on a timer: after 5 s in a consumer, and after 30 s in Kafka Streams.
        let refused = Span::from_secs(if self.is_fast { 40 } else { 12 });
        scripts
            .extend(self.before_each_output().into_iter().map(|aim| Script::KillWhileRefused(aim, refused)));
        if self.input.is_some() {
            scripts.extend(self.processing_percents().into_iter().map(Script::KillWhileProcessing));
        }
        scripts
    }

    /// No request marks the writes to a database, so the kills are spread over the whole of a batch.
    fn processing_percents(&self) -> Vec<Vec<u64>> {
        const TRIES: u64 = 4;
        const KILLS: u64 = 6;
        if matches!(self.plan.sink, Sink::Topics(_)) {
            return vec![vec![35, 70]];
        }

        let percent = |step: u64| 100 * (step + 1) / (TRIES * KILLS);
        (0..TRIES).map(|first| (0..KILLS).map(|kill| percent(first + kill * TRIES)).collect()).collect()
    }

    /// Aims before the writes to each output topic.
    fn before_each_output(&self) -> Vec<Aim> {
        let is_output = |write: &&Write| {
            write.topic.as_ref().is_some_and(|topic| self.plan.sink.topics().contains(topic))
        };
        let outputs =
            self.conduct.writes.iter().filter(|write| is_output(write) || Some(*write) == self.output);
        outputs.map(|write| self.midway(Aim::before(write), write)).collect()
    }

    fn absences(&self) -> Vec<Script> {
        let Some(input) = &self.input else {
            return Vec::from_iter(self.before(ApiKey::Produce).map(|aim| Script::Restart(Some(aim))));
        };
        let mut scripts = vec![Script::Restart(None), Script::Restart(Some(input.clone()))];

        // The last moment before the offsets move is the one at which a zombie has done the most.
        let commits = [
            ApiKey::AddOffsetsToTxn,
            ApiKey::TxnOffsetCommit,
            ApiKey::OffsetCommit,
            ApiKey::ShareAcknowledge,
        ];
        let before_commit = commits.into_iter().find_map(|api| self.before(api));
        let moments = [Some(input.clone()), before_commit, self.before(ApiKey::EndTxn)];
        scripts.extend(moments.iter().flatten().cloned().map(Script::Pause));
        scripts.extend(moments.into_iter().flatten().map(Script::Zombie));

        if self.conduct.join.is_some() {
            let held =
                [ApiKey::Produce, ApiKey::AddOffsetsToTxn].into_iter().filter_map(|api| self.after(api));
            scripts.extend(held.map(Some).chain([None]).map(Script::Join));
        }
        scripts
    }

    fn requests(&self) -> Vec<Script> {
        // `delivery.timeout.ms` is 120 s in Java and 300 s in librdkafka. Kafka Streams gives up after 300 s.
        let past_delivery_timeout = self.outage(if self.conduct.is_java { 150 } else { 330 });
        let is_transactional = self.conduct.sends(ApiKey::EndTxn);
        // Only errors that a broker could give to this client.
        let is_classic = self.conduct.join == Some(ApiKey::JoinGroup);
        let error = |api, name| self.before(api).map(|aim| Script::Error(aim, name));

        let scripts = [
            self.after(ApiKey::Produce).map(Script::CloseAfter),
            // Past Java's `max.block.ms` of 60 s, and past one more attempt.
            self.after(ApiKey::EndTxn).map(|aim| Script::LoseResponses(aim, self.outage(130))),
            error(ApiKey::TxnOffsetCommit, "ILLEGAL_GENERATION")
                .filter(|_| !self.conduct.has_unfenced_offsets),
            error(ApiKey::Produce, "INVALID_RECORD").filter(|_| is_transactional),
            // A lock ends before a producer gives up on a retriable error, and a wrong acceptance is then refused. This
            // error fails the write at once, and says nothing about the record that would justify a rejection.
            error(ApiKey::Produce, "TOPIC_AUTHORIZATION_FAILED")
                .filter(|_| self.share_group.is_some() && !is_transactional),
            error(
                ApiKey::OffsetCommit,
                if is_classic { "REBALANCE_IN_PROGRESS" } else { "COORDINATOR_NOT_AVAILABLE" },
            ),
        ];
        let refusals =
            self.before_each_output().into_iter().map(|aim| Script::RefuseWrites(aim, past_delivery_timeout));
        scripts.into_iter().flatten().chain(refusals).collect()
    }

    fn inputs(&self) -> Vec<Script> {
        let may_abort = self.share_group.is_none_or(|group| group.has_isolation_level);
        let scripts = [may_abort.then_some(Script::AbortedInput), self.plan.resend.then_some(Script::Resend)];
        scripts.into_iter().flatten().filter(|_| self.input.is_some()).collect()
    }

    fn brokers(&self) -> Vec<Script> {
        let first_partition = |aim: &Aim| format!("{}-0", aim.topic.as_deref().unwrap_or_default());
        let on_leader = |aim: Option<Aim>, fault: fn(String) -> BrokerFault| {
            aim.map(|aim| Script::Broker(aim.clone(), fault(first_partition(&aim))))
        };
        let on_coordinator = |api: Option<ApiKey>, of: &Option<String>, fault: fn(String) -> BrokerFault| {
            Some(Script::Broker(self.after(api?)?, fault(of.clone()?)))
        };
        // Acknowledgements may travel with fetches, so the input is all that surely can be aimed at.
        let on_share_group = |fault: &dyn Fn(&Aim, &str) -> BrokerFault| {
            let (aim, group) = self.input.as_ref().zip(self.share_group)?;
            Some(Script::Broker(aim.clone(), fault(aim, &group.name)))
        };

        let has_followers = self.plan.scenario.as_ref().is_none_or(|scenario| scenario.cluster.nodes > 1);
        let scripts = [
            on_leader(self.after(ApiKey::Produce).or(self.input.clone()), BrokerFault::KillLeader),
            on_leader(self.before(ApiKey::Produce).filter(|_| has_followers), BrokerFault::IsolateLeader),
            on_coordinator(self.conduct.commit(), &self.conduct.group, BrokerFault::KillGroupCoordinator)
                .or_else(|| on_share_group(&|_, group| BrokerFault::KillGroupCoordinator(group.to_owned()))),
            on_coordinator(
                Some(ApiKey::EndTxn),
                &self.conduct.transactional_id,
                BrokerFault::KillTransactionCoordinator,
            ),
            on_share_group(&|aim, group| {
                BrokerFault::KillShareCoordinator(format!("{group}:{}", first_partition(aim)))
            }),
            Some(Script::RollingRestart),
        ];
        scripts.into_iter().flatten().collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_name_selects_the_tries_that_continue_it() {
        for word in ["kill", "kill-after", "KILL_AFTER:endtxn"] {
            assert!(selects(word, "kill-after:EndTxn"), "{word}");
        }
        for word in ["kil", "after", "kill-after:End", "kill-before"] {
            assert!(!selects(word, "kill-after:EndTxn"), "{word}");
        }
    }
}
