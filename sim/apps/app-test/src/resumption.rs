//! Follows where an application's consumers take up their input, after a start or a rebalance.
//!
//! A consumer that starts at the end of its input waits there without a commit. Only its requests tell that from a stall.

use trial_sorted::SortedMap;

use crate::conduct::{Offsets, Partition};

/// The timestamp with which ListOffsets asks for the end of a log.
pub(crate) const LATEST: i64 = -1;

/// The place at which a consumer took up a partition.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Resumption {
    pub offset: i64,
    pub origin: Origin,
}

/// The source of the offset of a [`Resumption`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Origin {
    /// Its group's committed offset.
    Commit,
    /// The end of the log, after the answer that its group has no offset.
    Reset,
    /// The end of the log, which no earlier process had reached.
    End,
    /// A source that Kafka does not see, such as a checkpoint.
    Own,
}

/// The resumptions of one application in one try.
#[derive(Clone, Debug, Default)]
pub(crate) struct Resumptions(SortedMap<Partition, Progress>);

#[derive(Clone, Debug, Default)]
struct Progress {
    /// The answers since it last had to find its position, until it fetches.
    search: Option<Search>,
    /// The number of times that it has asked for the end of the log.
    polls: u64,
    furthest_fetch: i64,
    resumptions: Vec<Resumption>,
}

#[derive(Clone, Copy, Debug, Default)]
struct Search {
    /// The latest answer to OffsetFetch, which is negative if the group has no offset.
    committed: Option<i64>,
    /// The first end of the log. One that polls for input gets later ones before it fetches.
    end: Option<i64>,
}

impl Resumptions {
    pub fn process_started(&mut self) {
        for progress in self.0.values_mut() {
            progress.search = Some(Search::default());
        }
    }

    pub fn asked_for_end(&mut self, partition: Partition) {
        self.0.entry(partition).or_default().polls += 1;
    }

    /// Takes an answer to ListOffsets. It does not tell its question, but a start of 0 is no end that could skip anything.
    pub fn got_offset(&mut self, partition: Partition, offset: i64) {
        if let Some(Progress { search: Some(search), polls: 1.., .. }) = self.0.get_mut(&partition)
            && offset > 0
        {
            search.end.get_or_insert(offset);
        }
    }

    /// Takes an answer to OffsetFetch. Without an offset, a member that takes the partition over also has to find a position.
    pub fn got_committed(&mut self, partition: Partition, offset: i64) {
        let search = &mut self.0.entry(partition).or_default().search;
        if offset < 0 {
            search.get_or_insert_default();
        }
        if let Some(search) = search {
            search.committed = Some(offset);
        }
    }

    pub fn fetched(&mut self, partition: Partition, offset: i64) {
        let progress = self.0.entry(partition).or_default();
        let furthest = progress.furthest_fetch;
        progress.furthest_fetch = furthest.max(offset);
        let Some(Search { committed, end }) = progress.search.take() else { return };

        let origin = match committed {
            Some(committed) if committed == offset => Origin::Commit,
            Some(..0) if end == Some(offset) => Origin::Reset,
            _ if end == Some(offset) && offset > furthest => Origin::End,
            _ => Origin::Own,
        };
        progress.resumptions.push(Resumption { offset, origin });
    }

    /// Counts the times that it has asked for the ends of all partitions of a topic.
    pub fn polls(&self, topic: &str, partitions: usize) -> u64 {
        let polls = |index| self.0.get(&(topic.to_owned(), index as i32)).map_or(0, |it| it.polls);
        (0..partitions).map(polls).min().unwrap_or(0)
    }

    /// Returns the first resumption past this offset.
    pub fn first_past(&self, partition: &Partition, offset: i64) -> Option<Resumption> {
        self.0.get(partition)?.resumptions.iter().find(|it| it.offset > offset).copied()
    }

    /// Returns the last end of the log to which it has jumped in each partition.
    pub fn jumps(&self) -> Offsets {
        let is_jump = |it: &&Resumption| matches!(it.origin, Origin::Reset | Origin::End);
        let last = |progress: &Progress| progress.resumptions.iter().rfind(is_jump).map(|it| it.offset);
        self.0.iter().filter_map(|(partition, progress)| Some((partition.clone(), last(progress)?))).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::timeline::partition;

    #[test]
    fn the_answers_before_the_first_fetch_tell_where_its_offset_came_from() {
        for (events, origin) in [
            ("fetch:4 start committed:4 end:4 fetch:4", Some(Origin::Commit)),
            ("fetch:4 start committed:-1 end:4 fetch:4", Some(Origin::Reset)),
            ("fetch:4 committed:-1 end:4 fetch:4", Some(Origin::Reset)),
            ("fetch:2 start end:0 end:4 end:8 fetch:4", Some(Origin::End)),
            ("fetch:2 start committed:2 end:4 fetch:4", Some(Origin::End)),
            ("fetch:4 start end:4 fetch:4", Some(Origin::Own)),
            ("fetch:2 start committed:-1 end:8 fetch:4", Some(Origin::Own)),
            ("fetch:2 end:4 fetch:4", None),
            ("fetch:2 start committed:-1 end:4 fetch:0 fetch:4", None),
        ] {
            let mut all = Resumptions::default();
            for event in events.split(' ') {
                let (kind, offset) =
                    event.split_once(':').map_or((event, 0), |it| (it.0, it.1.parse().unwrap()));
                match kind {
                    "start" => all.process_started(),
                    "committed" => all.got_committed(partition("in"), offset),
                    "fetch" => all.fetched(partition("in"), offset),
                    _ => {
                        all.asked_for_end(partition("in"));
                        all.got_offset(partition("in"), offset);
                    }
                }
            }

            let is_jump = matches!(origin, Some(Origin::Reset | Origin::End));
            assert_eq!(all.first_past(&partition("in"), 3).map(|it| it.origin), origin, "{events}");
            assert_eq!(all.jumps().get(&partition("in")) == Some(&4), is_jump, "{events}");
        }
    }
}
