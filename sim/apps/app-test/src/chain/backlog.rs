//! Writes what an old topic has and a new one lacks: gaps from compaction, and markers without records.
//!
//! The application must get the same records as in any other try. So only copies are removed: each is written before its
//! original, which has the same key.

use trial_node::Span;
use trial_sorted::SortedSet;

use crate::TestPlan;
use crate::feed::{self, CLUSTER_PATIENCE, Feed};
use crate::input::Prepared;
use crate::obstacle::Halt;
use crate::rig::Rig;

/// The cleaner spares the newest segment, so every batch begins one.
const COMPACTED: [(&str, &str); 3] =
    [("cleanup.policy", "compact"), ("min.cleanable.dirty.ratio", "0"), ("segment.ms", "1")];

/// Ten years, which refuses no other record.
const AGE_LIMIT: (&str, Option<&str>) = ("message.timestamp.before.max.ms", Some("315360000000"));

/// The default of `log.cleaner.backoff.ms`, and a little more.
const CLEANING: Span = Span::from_secs(17);

/// Returns false if the user's settings may keep the cleaner from its work, or would be overwritten.
pub(super) fn may_configure(plan: &TestPlan) -> bool {
    plan.scenario.as_ref().is_none_or(|scenario| {
        let mut topics = scenario.topics.iter().map(|topic| topic.get_ref());
        topics.all(|topic| !plan.is_stream(&topic.name) || topic.config.is_empty())
            && scenario.cluster.config.keys().all(|name| !name.starts_with("log."))
    })
}

/// Leaves gaps before, within and at the end of a batch, empty batches, and a marker without its records. Returns
/// false if it is too late for that, or the input has no keys.
pub(super) fn write_with_gaps(rig: &mut Rig<'_>, feed: &mut Feed, may_abort: bool) -> Result<bool, Halt> {
    let mut keys = SortedSet::new();
    let count =
        feed.peek().iter().take_while(|it| it.record.key.clone().is_some_and(|key| keys.insert(key))).count();
    let Some(topic) = rig.plan.streams().next() else { return Ok(false) };
    let is_untouched = rig.seen.starts == 0 && feed.last.is_empty();
    if count == 0
        || !is_untouched
        || !rig.configure(topic, &COMPACTED.map(|(name, value)| (name, Some(value))))?
    {
        return Ok(false);
    }

    let wave = feed.cut_wave(count).take();
    let (mut mixed, mut late) = (Vec::new(), Vec::new());
    for partition in SortedSet::from_iter(wave.iter().map(|it| it.partition)) {
        let own = Vec::from_iter(wave.iter().filter(|it| it.partition == partition).cloned());
        let (first, second) = own.split_at(own.len() / 2);
        mixed.extend(first.iter().flat_map(|it| [it, it]).chain(second).cloned());
        late.extend_from_slice(second);
    }

    // The cleaner keeps a producer's last batch even if it is empty, and the marker closes the last segment.
    for batch in [mixed, late.clone()] {
        rig.clients.feeder.send(batch);
        rig.wait(CLUSTER_PATIENCE, |rig| rig.is_fed())?;
    }
    for commits in [false, true, false].into_iter().filter(|commits| *commits || may_abort) {
        feed::transact(rig, late.clone(), commits)?;
    }
    rig.clients.feeder.written = wave.len();

    // The second pass is for the followers, which may lead later.
    rig.pass(CLEANING.times(2))?;
    let is_restored = rig.configure(topic, &COMPACTED.map(|(name, _)| (name, None)))?;
    if !is_restored || rig.count_records(topic)? != wave.len() {
        return Err(Halt::because(format!(
            "the brokers did not compact `{topic}`; leave that out with --skip gaps"
        )));
    }
    Ok(true)
}

/// Leaves the markers of a transaction whose only writes were refused. Returns false if the topic cannot be made to refuse them.
pub(super) fn abort_empty(rig: &mut Rig<'_>, feed: &Feed) -> Result<bool, Halt> {
    let Some(topic) = rig.plan.inputs[feed.peek()[0].input].topic() else { return Ok(false) };
    if !rig.configure(topic, &[AGE_LIMIT])? {
        return Ok(false);
    }

    let old = feed.peek().iter().map(|it| Prepared { timestamp: 0, ..it.clone() });
    feed::transact(rig, old.collect(), false)?;
    Ok(true)
}
