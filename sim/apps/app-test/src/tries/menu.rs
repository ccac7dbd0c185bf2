//! Chooses the tries from the requests that an application sends without faults.
//!
//! By default, a producer retries for longer than a share group's lock lasts. Under `refuse-writes`, a worker
//! that ignores delivery errors then accepts its records too late to lose them. So the try `error:Produce`
//! fails one write at once, with TOPIC_AUTHORIZATION_FAILED.
//!
//! Only a transactional producer or a share consumer gets `error:Produce`. An application that starts at the earliest
//! offset is spared `kill-in-first-batch`. `resend` needs its flag, since a pipeline may rightly copy both records. If
//! the application reads several topics, each input and each retry topic with a delay gets kills, errors and a pause of
//! its own. Zombies, joins and faults of brokers target only the first input.
//!
//! A kill at a Produce, an EndTxn or an offset commit outside a transaction is tested twice: with 5 s of downtime, and
//! with the long downtime. Any other kill lasts 75 s for a member of a group, and otherwise 5 s. `--min-downtime` and
//! `--max-downtime` limit every downtime, which does not include the application's start. If no other instance can take
//! over within `--max-downtime`, there are no zombies.
//!
//! For Java, `database-down` and `http-down` last 330 s for each partition, up to six, because Spring counts its
//! attempts for each of them.

use trial_node::Span;
use trial_wire::ApiKey;

use super::{Aim, BrokerFault, Moment, OUTAGE_MAX_SLOW, Script, Try, WriteRates};
use crate::baseline::Baseline;
use crate::conduct::{Conduct, LONG_ABSENCE_MIN, Write};
use crate::plan::Drive;
use crate::share_group::ShareGroup;
use crate::{Promise, TestPlan};

/// The most topics whose writes get kills of their own, although they are not on the way to the output.
const TOPICS_MAX: usize = 3;
/// The shortest lull that shows a retry topic with a delay. Its records then have requests of their own.
const DELAY_MIN: Span = Span::from_secs(5);

/// The requests and the writes of one application that can be aimed at.
pub(super) struct Menu<'a> {
    app: usize,
    plan: &'a TestPlan,
    conduct: &'a Conduct,
    share_group: Option<&'a ShareGroup>,
    /// True if the application's clock can skip.
    is_fast: bool,
    /// The writes to the output, or else to any topic.
    output: Option<&'a Write>,
    input: Option<Aim>,
    /// The topics from which it gets work that can be told apart.
    sources: Vec<&'a String>,
    writes: WriteRates,
    /// True if there are outputs outside Kafka, and no write to them was seen.
    is_blind: bool,
}

impl<'a> Menu<'a> {
    pub fn new(plan: &'a TestPlan, baseline: &'a Baseline, app: usize) -> Menu<'a> {
        let conduct = &baseline.conducts[app];
        let is_output =
            |write: &&Write| write.topic.as_ref().is_some_and(|topic| plan.sink.topics.contains(topic));
        let output = conduct.writes.iter().find(is_output).or(conduct.write(ApiKey::Produce));
        let is_apart = |topic: &&String| {
            let is_retried = baseline.lull >= DELAY_MIN && !topic.ends_with("-repartition");
            plan.apps[app].reads.contains(topic) || is_retried || conduct.written().all(|own| own != *topic)
        };
        let sources = Vec::from_iter(conduct.sources.iter().filter(is_apart));
        Menu {
            app,
            plan,
            conduct,
            share_group: baseline
                .share_groups
                .iter()
                .find(|group| Some(&group.name) == conduct.group.as_ref()),
            is_fast: !baseline.is_slow,
            output,
            input: conduct.sources.first().map(|topic| Aim::after_input(topic, conduct)),
            sources,
            writes: baseline.writes[app],
            is_blind: baseline.misses_writes(plan, app),
        }
    }

    /// Each source may have code of its own, so each gets the kills and the errors. The rest is tried on the first.
    pub fn tries(&self) -> Vec<Try> {
        let mut downtimes = vec![self.plan.timing.min_downtime, self.long_downtime()];
        downtimes.dedup();
        let first = self.sources.first().copied();
        let scripts = [
            self.kills_at_requests(&downtimes),
            self.other_kills(),
            self.kills_while_processing(),
            Vec::from_iter(self.kill_in_first_batch()),
            self.absences(),
            self.requests(),
            first.map_or_else(Vec::new, |topic| self.inputs(topic)),
            self.brokers(),
        ];
        let mut tries = Vec::from_iter(scripts.into_iter().flatten().map(|script| self.aimed(script, None)));

        for topic in self.sources.iter().skip(1) {
            let fetched = Moment::Request(Aim::after_input(topic, self.conduct));
            let mut scripts = [
                self.kills_at_requests(&[self.downtime()]),
                self.other_kills(),
                self.requests(),
                self.inputs(topic),
            ]
            .concat();
            // The tries above reach any other topic through whichever source leads there.
            let main = self.output.and_then(|write| write.topic.as_ref());
            scripts.retain(|script| script.written_topic().is_none_or(|topic| Some(topic) == main));
            scripts.push(Script::Pause(fetched, self.long_downtime()));
            tries.extend(scripts.into_iter().map(|script| self.aimed(script, Some(topic))));
        }
        tries
    }

    fn aimed(&self, script: Script, focus: Option<&String>) -> Try {
        Try { focus: focus.cloned(), ..script.aimed_at(self.plan, self.app) }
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
        if self.plan.drive() != Drive::Itself {
            aim
        } else {
            Aim { nth: (write.count / 3).clamp(1, 10), ..aim }
        }
    }

    fn outage(&self, seconds: u64) -> Span {
        let wanted = Span::from_secs(seconds);
        if self.is_fast { wanted } else { wanted.min(OUTAGE_MAX_SLOW) }
    }

    /// The downtime of the kills that are not tried with both a short and a long one. A member that is back early only waits
    /// for the end of its old session, which costs more than skipping that time.
    fn downtime(&self) -> Span {
        self.plan.timing.bounded(if self.conduct.join.is_some() { LONG_ABSENCE_MIN } else { Span::ZERO })
    }

    fn long_downtime(&self) -> Span {
        self.plan.timing.bounded(self.conduct.long_absence())
    }

    /// Kills around each kind of request that writes, once for each downtime.
    fn kills_at_requests(&self, downtimes: &[Span]) -> Vec<Script> {
        let mut topics = 0;
        let mut scripts = Vec::new();
        for write in &self.conduct.writes {
            topics += usize::from(write.topic.is_some());
            if write.topic.is_some() && topics > TOPICS_MAX && !self.is_transport_error(write) {
                continue;
            }

            // These leave a transaction open, as its Produce does, which gets all downtimes.
            let is_preparation = matches!(
                write.api,
                ApiKey::AddPartitionsToTxn | ApiKey::AddOffsetsToTxn | ApiKey::TxnOffsetCommit
            );
            let downtimes = if is_preparation { &[self.downtime()] } else { downtimes };
            for aim in [Aim::before(write), Aim::after(write)] {
                let moment = Moment::Request(self.midway(aim, write));
                scripts.extend(downtimes.iter().map(|downtime| Script::Kill(moment.clone(), *downtime)));
            }
        }
        scripts
    }

    fn other_kills(&self) -> Vec<Script> {
        let downtime = self.downtime();
        let at_writes = self.writes.for_kills().into_iter();
        let mut scripts = Vec::from_iter(at_writes.map(|aim| Script::Kill(Moment::Write(aim), downtime)));

        // Long enough for a commit on a timer: after 5 s in a consumer, and after 30 s in Kafka Streams.
        let refused = Span::from_secs(if self.is_fast { 40 } else { 12 });
        scripts.extend(
            self.before_each_output().into_iter().map(|aim| Script::KillWhileRefused(aim, refused, downtime)),
        );
        scripts
    }

    /// If Trial cannot see the writes to a database, the kills are spread over the whole of a batch.
    fn kills_while_processing(&self) -> Vec<Script> {
        const TRIES: u64 = 4;
        const KILLS: u64 = 6;
        let percent = |step: u64| 100 * (step + 1) / (TRIES * KILLS);
        let percents = match self.input {
            None => Vec::new(),
            Some(_) if self.is_blind => (0..TRIES)
                .map(|first| (0..KILLS).map(|kill| percent(first + kill * TRIES)).collect())
                .collect(),
            Some(_) => vec![vec![35, 70]],
        };
        percents.into_iter().map(|percents| Script::KillWhileProcessing(percents, self.downtime())).collect()
    }

    /// Without a position, one that starts at the earliest offset only repeats its input, as after any other kill.
    fn kill_in_first_batch(&self) -> Option<Script> {
        let may_skip_input = self.conduct.starts_at_earliest != Some(true) && self.share_group.is_none();
        if !may_skip_input || self.plan.promise == Promise::AtMostOnce {
            return None;
        }
        Some(Script::KillInFirstBatch(self.input.clone()?, self.downtime()))
    }

    /// Aims before the writes to each topic on the way to the output.
    fn before_each_output(&self) -> Vec<Aim> {
        let outputs = self.conduct.writes.iter().filter(|write| self.is_transport_error(write));
        outputs.map(|write| self.midway(Aim::before(write), write)).collect()
    }

    /// Returns true for the writes to an output, a link or a topic that it reads itself, as for retries.
    fn is_transport_error(&self, write: &Write) -> bool {
        let lists = [&self.plan.sink.topics, &self.plan.links, &self.conduct.sources];
        Some(write) == self.output
            || write.topic.as_ref().is_some_and(|topic| lists.iter().any(|it| it.contains(topic)))
    }

    fn absences(&self) -> Vec<Script> {
        let short = self.plan.timing.min_downtime;
        let pause = |moment| Script::Pause(moment, self.long_downtime());
        let at_work = self.input.clone().or(self.before(ApiKey::Produce));
        let mut scripts =
            Vec::from_iter((self.plan.drive() != Drive::Itself).then_some(Script::Restart(None, short)));
        scripts.extend(at_work.map(|aim| Script::Restart(Some(aim), self.downtime())));
        scripts.extend(self.writes.for_pauses().into_iter().map(Moment::Write).map(pause));
        let Some(input) = &self.input else { return scripts };

        // The last moment before the offsets move is the one at which a zombie has done the most.
        let commits = [
            ApiKey::AddOffsetsToTxn,
            ApiKey::TxnOffsetCommit,
            ApiKey::OffsetCommit,
            ApiKey::ShareAcknowledge,
        ];
        let before_commit = commits.into_iter().find_map(|api| self.before(api));
        let moments = [Some(input.clone()), before_commit, self.before(ApiKey::EndTxn)];
        let moments = moments.into_iter().flatten().map(Moment::Request);
        scripts.extend(moments.clone().map(pause));

        // The other tries need one more instance.
        if self.plan.has_fixed_address() && self.plan.apps[self.app].listens {
            return scripts;
        }
        if self.long_downtime() >= self.conduct.long_absence()
            || (self.conduct.join.is_some() && self.long_downtime() > self.conduct.session())
        {
            let at_writes = self.writes.for_zombies().into_iter().map(Moment::Write);
            scripts.extend(moments.chain(at_writes).map(Script::Zombie));
        }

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
            error(ApiKey::Produce, "TRANSACTION_ABORTABLE")
                .filter(|_| is_transactional && self.conduct.knows_abortable),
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

    fn inputs(&self, topic: &str) -> Vec<Script> {
        let may_abort = self.share_group.is_none_or(|group| group.has_isolation_level);
        let scripts = [may_abort.then_some(Script::AbortedInput), self.plan.resend.then_some(Script::Resend)];
        scripts.into_iter().flatten().filter(|_| self.plan.is_stream(topic)).collect()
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
        ];
        scripts.into_iter().flatten().collect()
    }
}
