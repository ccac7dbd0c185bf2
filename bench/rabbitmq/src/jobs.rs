//! Runs the jobs of a comparison of queues through one quorum queue, from which all workers consume.

use std::sync::{Arc, mpsc};
use std::time::Duration;

use futures_util::StreamExt;
use lapin::message::Delivery;
use lapin::options::{
    BasicAckOptions, BasicConsumeOptions, BasicQosOptions, BasicRejectOptions, ConfirmSelectOptions,
};
use lapin::types::{AMQPValue, FieldTable};
use lapin::{Channel, Connection};
use tokio::task::{JoinSet, spawn_blocking};
use tokio::time::sleep;
use trial_bench::load::Load;
use trial_bench::queue::{Attempt, Contender, ContenderKind, Figures, Outcome, QueuePlan, Tally, Work};
use trial_bench::session::ProgressListener;
use trial_node::Span;
use trial_reports::BenchSetting;

use super::address::Address;
use super::clients::{KEY, Producer, Shared};
use super::error::RabbitError;
use super::probe::probe;
use super::schedule::{Clock, Schedule};
use super::session::connections;
use super::topology::Topology;
use super::{REPLY_SUCCESS, block_on, broker, prefix};

const KIND: ContenderKind = ContenderKind::Rabbitmq;
const INTERVAL: Duration = Duration::from_millis(250);
/// The time that the tasks get to start before the first job.
const LEAD: Span = Span::from_millis(500);
/// The header in which a quorum queue counts a message's earlier deliveries.
const DELIVERY_COUNT: &str = "x-delivery-count";

/// Checks that the broker can be reached, has quorum queues and accepts the login.
///
/// # Errors
/// [`RabbitError`].
pub fn check(address: &Address) -> Result<(), RabbitError> {
    block_on(async {
        probe(address).await?;
        let connection = broker::connect(address, "trial-bench").await?;
        drop(connection.close(REPLY_SUCCESS, "".into()).await);
        Ok(())
    })
}

/// Measures RabbitMQ on the plan's jobs, and deletes its queue even after an error. Returns `None` if it was
/// interrupted.
///
/// # Errors
/// [`RabbitError`].
pub fn contend(
    address: &Address,
    plan: &QueuePlan,
    progress: &dyn ProgressListener,
) -> Result<Option<Contender>, RabbitError> {
    let mut load = plan.load(ContenderKind::ShareGroup).clone();
    load.topics[0].partitions = 1;
    let topology = Topology::of(std::slice::from_ref(&load), &prefix())?;

    block_on(async {
        let software = probe(address).await?;
        let connection = broker::connect(address, "trial-bench").await?;
        let figures = async {
            broker::declare(address, &connection, &topology, plan.work.length_max(), progress).await?;
            run(address, &connection, &topology, &load, plan.work, progress).await
        };
        let figures = figures.await;
        let deleted = broker::delete(address, &connection, &topology).await;
        drop(connection.close(REPLY_SUCCESS, "".into()).await);

        let figures = match figures {
            Err(RabbitError::Interrupted) => None,
            figures => Some(figures?),
        };
        deleted?;
        Ok(figures.map(|figures| Contender {
            kind: KIND,
            target: software.target(address),
            partitions: None,
            throttled: None,
            client_cpu_permille: None,
            figures,
        }))
    })
}

/// Lists the settings with which [`contend`] runs.
pub fn job_settings(address: &Address, work: &Work) -> Vec<BenchSetting> {
    let settings = [
        ("x-queue-type", "quorum".to_owned()),
        ("prefetch", prefetch(address, work).to_string()),
        ("unconfirmed", address.unconfirmed.value.to_string()),
    ];
    let setting = |(name, value): (&str, String)| BenchSetting {
        of: KIND.name().to_owned(),
        name: name.to_owned(),
        value,
        given: true,
    };
    settings.map(setting).into()
}

fn prefetch(address: &Address, work: &Work) -> u16 {
    if address.prefetch.given { address.prefetch.value as u16 } else { work.prefetch }
}

async fn run(
    address: &Address,
    connection: &Connection,
    topology: &Topology,
    load: &Load,
    work: Work,
    progress: &dyn ProgressListener,
) -> Result<Figures, RabbitError> {
    let of = |error| RabbitError::of(address, error);
    let clock = Clock::start();
    let (reports, attempts) = mpsc::channel();
    let mut tasks = JoinSet::new();

    let consuming = connections(address, "worker", work.workers as usize).await?;
    for line in consuming.iter().cycle().take(work.workers as usize) {
        let channel = line.create_channel().await.map_err(of)?;
        channel.basic_qos(prefetch(address, &work), BasicQosOptions::default()).await.map_err(of)?;
        let queue = topology.queues[0].name.as_str().into();
        let deliveries =
            channel.basic_consume(queue, "".into(), BasicConsumeOptions::default(), FieldTable::default());
        let deliveries = deliveries.await.map_err(of)?;
        tasks.spawn(Worker { channel, work, clock, reports: reports.clone() }.run(deliveries));
    }

    let channel = connection.create_channel().await.map_err(of)?;
    channel.confirm_select(ConfirmSelectOptions::default()).await.map_err(of)?;
    let sender = Producer {
        channel,
        exchange: topology.exchanges[0].name.as_str().into(),
        partitions: Arc::new(["0".into()]),
        index: 0,
        unconfirmed_max: address.unconfirmed.value as usize,
    };

    let start = clock.now() + LEAD;
    let schedule = Arc::new(Schedule::starting(clock, start, &work.pace(), 1));
    tasks
        .spawn(sender.run(Arc::new(Shared::new(clock, load.keys, load.values.clone(), 0)), schedule.clone()));
    // The timer's thread ends when this function drops the sending half.
    let (_running, stopped) = mpsc::channel();
    drop(spawn_blocking(move || schedule.run(&stopped)));

    let mut tally = Tally::new(work, start);
    while !tally.is_over(clock.now()) {
        sleep(INTERVAL).await;
        match tasks.try_join_next() {
            None if progress.is_interrupted() => return Err(RabbitError::Interrupted),
            None if connection.status().blocked() => return Err(RabbitError::Blocked),
            None => {}
            Some(Ok(Ok(()))) => return Err(RabbitError::QueueGone),
            Some(Ok(Err(error))) => return Err(of(error)),
            Some(Err(panic)) => std::panic::resume_unwind(panic.into_panic()),
        }
        attempts.try_iter().for_each(|attempt| tally.record(attempt));
        progress.status(&tally.status(KIND));
    }
    Ok(tally.figures())
}

/// Works on one job at a time, and hands a failed one back to the queue.
struct Worker {
    channel: Channel,
    work: Work,
    clock: Clock,
    reports: mpsc::Sender<Attempt>,
}

impl Worker {
    /// Works until the queue is deleted.
    async fn run(self, mut deliveries: lapin::Consumer) -> lapin::Result<()> {
        while let Some(delivery) = deliveries.next().await {
            let delivery = delivery?;
            let outcome = match job_of(&delivery) {
                Some((job, attempt)) => self.attempt(job, attempt).await,
                None => Outcome::GivenUp,
            };

            let tag = delivery.delivery_tag;
            if outcome == Outcome::Finished {
                self.channel.basic_ack(tag, BasicAckOptions::default()).await?;
            } else {
                let requeue = outcome == Outcome::Failed;
                self.channel.basic_reject(tag, BasicRejectOptions { requeue }).await?;
            }
        }
        Ok(())
    }

    #[allow(clippy::disallowed_methods, reason = "an async timer would add up to a millisecond to each job")]
    async fn attempt(&self, job: u64, attempt: u32) -> Outcome {
        let (time, outcome) = self.work.attempt(job, attempt);
        let from = self.clock.now();
        spawn_blocking(move || std::thread::sleep(Duration::from_nanos(time.0))).await.ok();

        // Nobody listens once the time is up.
        self.reports.send(Attempt { job, is_delivery: true, from, until: self.clock.now(), outcome }).ok();
        outcome
    }
}

/// Returns the number of a message's job and that of this attempt; `None` if the message is no job.
fn job_of(delivery: &Delivery) -> Option<(u64, u32)> {
    let headers = delivery.properties.headers().as_ref()?.inner();
    let Some(AMQPValue::LongString(key)) = headers.get(KEY) else { return None };
    let job = u64::from_be_bytes(key.as_bytes().try_into().ok()?);

    let earlier = match headers.get(DELIVERY_COUNT) {
        Some(AMQPValue::LongLongInt(count)) => *count,
        Some(AMQPValue::LongInt(count)) => i64::from(*count),
        _ => i64::from(delivery.redelivered),
    };
    Some((job, u32::from(u16::try_from(earlier).ok()?) + 1))
}
