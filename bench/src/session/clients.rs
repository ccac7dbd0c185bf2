//! Starts and stops a session's producers and consumers.

use std::sync::Arc;

use trial_faults::{Fault, Hosts};
use trial_node::view::BrokerView;
use trial_node::{Behavior, KafkaFault, RunMark, Span, Time};
use trial_reports::{BenchRun, RunState};
use trial_runner::{Member, MemberConfig};
use trial_wire::StrBytes;
use trial_workloads::{
    ClientConfig, DrainWorkload, Reuse, Share, StreamWorkload, WorkloadConfig, topic_name,
};
use trial_world::{Engine, HostId, HostSpec, MachineProfile};

use super::ending::{self, Readers};
use super::{BenchSession, BenchStage, Client, Join, LoadPart, ProgressListener, SessionError};
use crate::load::Properties;

/// Time allowed for a stage's clients to stop.
pub const STOP_TIMEOUT: Span = Span::from_secs(20);

impl<E: Engine<Member>> BenchSession<E> {
    /// The records that consumers could read only from the object store. Those of a real cluster do not count.
    pub(super) fn tiered_records(&self) -> u64 {
        let mut records = 0;
        for host in (0..).map(HostId).take(self.engine.host_count()) {
            let Some(Member::Broker(broker)) = self.engine.node(host) else { continue };
            BrokerView::hosted(&**broker, &mut |_, replica| {
                let earliest = replica.tiered.filter(|_| replica.leader).map(|tiered| tiered.earliest_offset);
                records +=
                    earliest.map_or(0, |earliest| (replica.log_start_offset - earliest).unsigned_abs());
            });
        }
        records
    }

    /// Starts a stage's clients. Producers that are still running are killed.
    ///
    /// # Errors
    /// [`SessionError`].
    pub fn begin(&mut self, stage: &BenchStage) -> Result<(), SessionError> {
        let earlier = std::mem::take(&mut self.producers);
        if !earlier.is_empty() {
            self.apply(&Fault::Kill(self.hosts(&earlier)))?;
        }
        self.excess.reset();
        self.consume(stage)?;
        if stage.records != Some(0) {
            self.produce(stage);
        }
        self.engine.spend_credits();
        Ok(())
    }

    /// Starts a client process with a single workload.
    pub(super) fn start(
        &mut self,
        kind: &str,
        profile: MachineProfile,
        workload: Arc<dyn WorkloadConfig>,
    ) -> HostId {
        self.hosts_started += 1;
        let name = format!("trial-bench-{kind}-{}", self.hosts_started);
        let config = ClientConfig {
            // The cluster is under test, so a fault of Kafka's producer must not cost records.
            behavior: Behavior::default().fixing([KafkaFault::FirstBatchOvertaken]),
            client_id: StrBytes::from_string(name.clone()),
            bootstrap: self.bootstrap.clone(),
            workloads: vec![workload],
            stop_at: None,
            mark: RunMark::default(),
        };
        let config = MemberConfig::Client(config);
        let spec = HostSpec { name, ports: Vec::new(), profile, config };
        let host = self.engine.add_host(spec);
        self.engine.start(host, &mut self.meter);
        host
    }

    pub(super) fn produce(&mut self, stage: &BenchStage) {
        let start_at = self.engine.now();
        // A simulated client's CPU time comes from the model, so it gains nothing by departing from Kafka's batches.
        let fullest = if E::abilities().models_costs { Reuse::LikeKafka } else { Reuse::Most };
        let reuse = if stage.reuse { fullest } else { Reuse::Never };

        for index in 0..self.loads.len() {
            let load = self.loads[index].clone();
            let of = load.all_producers();
            let pace = self.part.pace(&stage.paces[index]);
            let first_number = self.next_producer;

            for client in 0..of {
                if self.skip_client(index, client) {
                    continue;
                }

                let topic = &load.topics[(client % load.topics.len() as u32) as usize];
                let mut config = merged(&load.producer, &stage.producer);
                let profile = self.site.as_ref().map(|site| site.producer(index, client, &mut config));
                let miniature = self.site.as_ref().and_then(|site| site.miniatures.get(index));
                let workload = Arc::new(StreamWorkload {
                    topic: topic_name(&topic.name),
                    share: Share { first_number, index: client, count: 1, of },
                    pace: pace.clone(),
                    start_at,
                    stop_at: None,
                    records: stage.records,
                    keys: load.keys,
                    corpus: miniature.map_or_else(|| load.values.clone(), |of| of.values(&stage.producer)),
                    config,
                    transaction: load.transaction,
                    headers: load.headers.clone(),
                    reuse,
                });
                let host = self.start("producer", profile.unwrap_or_default(), workload);
                self.producers.push(Client { host, load: index });
            }

            self.meter.producers(of, index);
            self.next_producer += of;
        }
    }

    /// Starts, replaces or stops the consumers, as the stage asks.
    ///
    /// # Errors
    /// [`SessionError`].
    pub fn consume(&mut self, stage: &BenchStage) -> Result<(), SessionError> {
        let wanted = stage.consumes.then(|| stage.consumer.clone());
        if self.consuming == wanted {
            return Ok(());
        }

        let stopping = std::mem::take(&mut self.consumers);
        self.stop(&stopping)?;
        self.consuming = wanted;
        self.join = Join::Over;
        if !stage.consumes {
            return Ok(());
        }

        let (copy, copies) = self.part.copy();
        for index in 0..self.loads.len() {
            let load = self.loads[index].clone();
            for (number, group) in load.groups.iter().enumerate() {
                for (place, topic) in (0..).zip(&load.topics) {
                    let first_number = self.next_consumer;
                    let of = group.consumers * copies;
                    self.meter.consumers(first_number, of, index, number);

                    for client in 0..group.consumers {
                        // End-to-end latency is timed on one clock, so a consumer runs beside a producer of its topic.
                        let beside = (number as u32 * group.consumers + client) % load.producers.max(1);
                        if self.skip_client(index, beside * load.topics.len() as u32 + place) {
                            continue;
                        }

                        let mut config = merged(&group.config, &stage.consumer);
                        let profile = self
                            .site
                            .as_ref()
                            .map(|site| site.consumer(index, first_number + client, &mut config));
                        let workload = Arc::new(DrainWorkload {
                            topic: topic_name(&topic.name),
                            share: Share {
                                first_number,
                                index: copy * group.consumers + client,
                                count: 1,
                                of,
                            },
                            group: group.id.clone().map(StrBytes::from_string),
                            start_at: Time::ZERO,
                            stop_at: None,
                            decode: !stage.reuse,
                            processing_time: stage.processing_time + group.processing_time,
                            config,
                        });
                        let host = self.start("consumer", profile.unwrap_or_default(), workload);
                        self.consumers.push(Client { host, load: index });
                        self.join = Join::Assigning;
                    }

                    self.next_consumer += of;
                }
            }
        }
        Ok(())
    }

    /// Returns true if another part runs this producer of a load, and the consumers beside it. The client's name is
    /// used up all the same, so that quotas see the same client ids however the load is split.
    fn skip_client(&mut self, load: usize, producer: u32) -> bool {
        let is_skipped = !self.part.runs(&self.loads[..load], producer);
        self.hosts_started += u32::from(is_skipped);
        is_skipped
    }

    /// Stops the stage's producers, lets the consumers catch up, and completes the `run` with that.
    pub(super) fn end_stage(
        &mut self,
        stage: &BenchStage,
        run: &mut BenchRun,
        progress: &dyn ProgressListener,
    ) -> Result<(), SessionError> {
        self.meter.begin();
        let is_killed = self.excess.ends_stage() || trial_memory_budget::is_spent();
        if is_killed {
            // A clean stop would send all that is due.
            let stopping = std::mem::take(&mut self.producers);
            self.apply(&Fault::Kill(self.hosts(&stopping)))?;
        } else {
            self.stop_producers()?;
            self.await_reads(stage, run, progress)?;
        }

        let readers = match self.part {
            _ if is_killed || !stage.consumes || progress.is_interrupted() => Readers::NotAwaited,
            LoadPart::Whole => Readers::Own,
            LoadPart::Copied { .. } | LoadPart::Dealt { .. } => Readers::Shared,
        };
        ending::complete(run, &self.ending(stage), readers);
        if progress.is_interrupted() {
            run.state = RunState::Interrupted;
        }
        Ok(())
    }

    pub(super) fn stop_producers(&mut self) -> Result<(), SessionError> {
        let stopping = std::mem::take(&mut self.producers);
        self.stop(&stopping)?;
        self.meter.skip_to_start(&self.consumer_views());
        Ok(())
    }

    fn await_reads(
        &mut self,
        stage: &BenchStage,
        run: &BenchRun,
        progress: &dyn ProgressListener,
    ) -> Result<(), SessionError> {
        let now = self.engine.now();
        let deadline = now + STOP_TIMEOUT;
        let patience = if stage.consumes { ending::blind_patience(run) } else { Span::ZERO };
        let is_reading = |session: &mut Self| {
            session.engine.now() < now + patience
                || session.status(stage).iter().any(|load| load.lags.iter().any(|lag| *lag > 0))
        };

        while is_reading(self)
            && self.engine.now() < deadline
            && !progress.is_interrupted()
            && !trial_memory_budget::is_spent()
        {
            self.wait(Span::from_millis(50))?;
        }
        Ok(())
    }

    /// Shuts the clients down and waits for them to exit.
    pub(super) fn stop(&mut self, clients: &[Client]) -> Result<(), SessionError> {
        if clients.is_empty() {
            return Ok(());
        }
        let hosts = self.hosts(clients);
        // Applying only the first half of a restart acts as SIGTERM.
        self.engine.apply(&Fault::Restart(hosts.clone()), &mut self.meter)?;
        let deadline = self.engine.now() + STOP_TIMEOUT;
        while clients.iter().any(|client| self.engine.node(client.host).is_some())
            && self.engine.now() < deadline
        {
            self.engine.run_until(self.engine.now() + Span::from_millis(20), &mut self.meter)?;
        }
        // A client that is still draining its buffer would distort the next stage.
        self.engine.apply(&Fault::Kill(hosts), &mut self.meter)?;
        Ok(())
    }

    fn hosts(&self, clients: &[Client]) -> Hosts {
        Hosts::new(clients.iter().map(|client| self.engine.name(client.host).to_owned()).collect())
    }

    /// Stops all clients.
    ///
    /// # Errors
    /// [`SessionError`].
    pub fn end(&mut self) -> Result<(), SessionError> {
        let mut stopping = std::mem::take(&mut self.producers);
        stopping.append(&mut self.consumers);
        self.consuming = None;
        self.stop(&stopping)
    }
}

fn merged(base: &Properties, changed: &Properties) -> Properties {
    base.iter().chain(changed).map(|(key, value)| (key.clone(), value.clone())).collect()
}
