//! Resolves regex subscriptions to topics (KIP-848, "Regular Expression Support").
//!
//! A regex is resolved when it is new to the group, and again after topics or ACLs change. Resolution uses
//! the permissions of the member whose heartbeat triggers it, and all members with that regex share the
//! result. The result is logged, so it survives a coordinator failover.

use std::borrow::Cow;

use trial_node::Offset;
use trial_sorted::{SortedMap, SortedSet};
use trial_wire::{StrBytes, TopicName};

use super::ConsumerGroup;
use super::member::MemberMetadata;
use super::target::Members;
use crate::group::context::owned;
use crate::group::record::RegularExpression;
use crate::{CoordinatorContext, CoordinatorRecord, pattern};

/// Resolved subscriptions, keyed by regex.
pub(super) type Regexes = SortedMap<StrBytes, ResolvedRegex>;

/// The topics that match a regex.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct ResolvedRegex {
    pub(super) topics: SortedSet<TopicName>,
    /// The metadata offset at resolution.
    pub(super) version: Offset,
    /// Time of resolution, in Unix milliseconds.
    timestamp_ms: i64,
}

/// Controls whether a request resolves new or stale regexes.
#[derive(Clone, Copy)]
pub(super) enum RegexResolution<'a> {
    /// Resolve them, filtering topics with the `describes` check of the [`CoordinatorCall`](crate::CoordinatorCall).
    For(Option<&'a dyn Fn(&TopicName) -> bool>),
    /// Leave them unchanged.
    Nothing,
}

/// The error message for an invalid regex.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct InvalidRegex(pub(super) String);

impl ResolvedRegex {
    /// Converts to the log format.
    pub(super) fn record(&self) -> RegularExpression<'_> {
        RegularExpression {
            topics: self.topics.iter().map(|name| name.as_str()).collect(),
            version: self.version.0,
            timestamp_ms: self.timestamp_ms,
        }
    }

    /// Converts from the log format.
    pub(super) fn replayed(record: &RegularExpression<'_>) -> ResolvedRegex {
        ResolvedRegex {
            topics: record.topics.iter().map(|name| TopicName(owned(name))).collect(),
            version: Offset(record.version),
            timestamp_ms: record.timestamp_ms,
        }
    }
}

impl ConsumerGroup {
    /// Resolves the regexes of `members` and appends a record for each change.
    ///
    /// # Errors
    /// Fails if `sender` introduces an invalid regex.
    pub(super) fn resolve(
        &self,
        members: &Members<'_>,
        sender: &MemberMetadata,
        env: &CoordinatorContext<'_>,
        resolving: RegexResolution<'_>,
        records: &mut Vec<CoordinatorRecord>,
    ) -> Result<Cow<'_, Regexes>, InvalidRegex> {
        let wanted = members.regexes();
        if wanted.is_empty() && self.regexes.is_empty() {
            return Ok(Cow::Borrowed(&self.regexes));
        }

        let mut regexes = self.regexes.clone();
        self.forget_regexes(members, &mut regexes, records);
        let RegexResolution::For(describes) = resolving else { return Ok(Cow::Owned(regexes)) };

        for regex in wanted {
            let known = regexes.get(regex);
            // Resolve once per change, or members with different permissions would keep overwriting each
            // other's result.
            let is_right =
                |known: &ResolvedRegex| !self.topics_outdated || known.version >= self.topics_version;
            if known.is_some_and(is_right) {
                continue;
            }

            let topics = match matching(regex, env, describes) {
                Ok(topics) => topics,
                Err(why) if known.is_none() && sender.subscribed_topic_regex.as_ref() == Some(regex) => {
                    return Err(why);
                }
                // The regex was accepted by a coordinator with slightly different syntax rules.
                Err(_) => SortedSet::new(),
            };

            if known.is_none_or(|known| known.topics != topics) {
                let version = env.metadata.version();
                let timestamp_ms = env.now.wall_ms;
                let resolved = ResolvedRegex { topics, version, timestamp_ms };
                records.push(self.regex_record(regex, &resolved));
                regexes.insert(regex.clone(), resolved);
            }
        }

        Ok(Cow::Owned(regexes))
    }

    /// Removes regexes that no member uses and appends their tombstones.
    pub(super) fn forget_regexes(
        &self,
        members: &Members<'_>,
        regexes: &mut Regexes,
        records: &mut Vec<CoordinatorRecord>,
    ) {
        let wanted = members.regexes();
        regexes.retain(|regex, _| {
            let keep = wanted.contains(regex);
            if !keep {
                records.push(self.regex_tombstone(regex));
            }
            keep
        });
    }
}

/// Returns the topics, including internal ones, that fully match and that the caller may describe.
fn matching(
    regex: &StrBytes,
    env: &CoordinatorContext<'_>,
    describes: Option<&dyn Fn(&TopicName) -> bool>,
) -> Result<SortedSet<TopicName>, InvalidRegex> {
    let pattern = pattern::whole(regex).map_err(|error| {
        let why = pattern::reason(&error);
        InvalidRegex(format!(
            "SubscribedTopicRegex `{}` is not a valid regular expression: {why}.",
            regex.as_str()
        ))
    })?;
    let mut topics = SortedSet::new();
    env.metadata.topic_names(&mut |name| {
        if pattern.is_match(name) && describes.is_none_or(|describes| describes(name)) {
            topics.insert(name.clone());
        }
    });
    Ok(topics)
}
