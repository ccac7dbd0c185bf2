//! The metrics of kafka_exporter, kafka-lag-exporter's lag in seconds, and the lag of share groups.

use trial_metadata::TopicImage;
use trial_node::{NodeId, Time};

use super::lag::{Group, OffsetHistory, Survey};
use super::store::ABSENT;
use super::store::Label::{Number, Text};
use super::{Metric, Samples};

pub(super) fn scrape(now: Time, survey: &Survey<'_>, history: &OffsetHistory, out: &mut Samples) {
    let brokers = survey.image.brokers().values().filter(|broker| !broker.fenced);
    out.put(&[], &[(Metric::Brokers, brokers.clone().count() as f64)]);
    for broker in brokers {
        let address = broker.end_points.first().map(|end| format!("{}:{}", end.host.as_str(), end.port));
        let labels =
            [("id", Number(broker.broker_id.0)), ("address", Text(address.as_deref().unwrap_or_default()))];
        out.put(&labels, &[(Metric::BrokerInfo, 1.0)]);
    }
    for image in survey.image.topics().values() {
        topic(survey, image, out);
    }
    for (name, state) in survey.groups().iter() {
        group(now, survey, history, name, state, out);
    }
    share_groups(survey, out);
}

fn share_groups(survey: &Survey<'_>, out: &mut Samples) {
    for ((group, topic), lags) in &survey.share_lags() {
        let [group, topic] = [("sharegroup", Text(group)), ("topic", Text(topic))];
        for (&partition, &lag) in lags {
            out.put(&[group, topic, ("partition", Number(partition))], &[(Metric::ShareLag, lag as f64)]);
        }
        out.put(&[group, topic], &[(Metric::ShareLagSum, lags.values().map(|lag| *lag as f64).sum())]);
    }
}

fn topic(survey: &Survey<'_>, topic: &TopicImage, out: &mut Samples) {
    let name = ("topic", Text(topic.name.as_str()));
    out.put(&[name], &[(Metric::TopicPartitions, topic.partitions.len() as f64)]);
    for (&partition, state) in topic.partitions.iter() {
        let leader = survey.leader(topic, partition);
        out.put(
            &[name, ("partition", Number(partition))],
            &[
                (Metric::PartitionReplicas, state.replicas.len() as f64),
                (Metric::PartitionIsr, state.isr.len() as f64),
                (
                    Metric::PartitionLeader,
                    if state.leader == NodeId::NONE { ABSENT } else { state.leader.0.into() },
                ),
                (Metric::PartitionPreferred, (state.replicas.first() == Some(&state.leader)).into()),
                (Metric::PartitionUnderReplicated, (state.isr.len() < state.replicas.len()).into()),
                (Metric::PartitionEnd, leader.map_or(ABSENT, |leader| leader.high_watermark.0 as f64)),
                (Metric::PartitionStart, leader.map_or(ABSENT, |leader| leader.earliest_offset().0 as f64)),
            ],
        );
    }
}

fn group(
    now: Time,
    survey: &Survey<'_>,
    history: &OffsetHistory,
    name: &str,
    group: &Group,
    out: &mut Samples,
) {
    // The two exporters name this label differently.
    let consumergroup = ("consumergroup", Text(name));
    let group_label = ("group", Text(name));
    out.put(&[consumergroup], &[(Metric::Members, group.members as f64)]);

    let mut records_max = ABSENT;
    let mut seconds_max = ABSENT;
    for (topic, offsets) in &group.topics {
        let Some(image) = survey.topic(topic) else { continue };
        let topic = ("topic", Text(topic));

        let mut committed_sum = 0.0;
        let mut lag_sum = 0.0;
        for &(partition, committed) in offsets {
            let lag = history.lag(now, survey, image, (partition, committed));
            let (records, seconds) =
                lag.map_or((ABSENT, ABSENT), |(records, age)| (records as f64, age.as_millis() as f64 / 1e3));

            let partition = ("partition", Number(partition));
            out.put(
                &[consumergroup, topic, partition],
                &[(Metric::Committed, committed.0 as f64), (Metric::Lag, records)],
            );
            out.put(
                &[group_label, topic, partition],
                &[(Metric::GroupLag, records), (Metric::GroupLagSeconds, seconds)],
            );

            committed_sum += committed.0 as f64;
            lag_sum += lag.map_or(0.0, |_| records);
            records_max = records_max.max(records);
            seconds_max = seconds_max.max(seconds);
        }
        out.put(&[consumergroup, topic], &[(Metric::CommittedSum, committed_sum), (Metric::LagSum, lag_sum)]);
    }

    out.put(&[group_label], &[(Metric::GroupLagMax, records_max), (Metric::GroupLagSecondsMax, seconds_max)]);
}
