//! Share sessions: the partitions that each member fetches from this broker (`ShareSessionCache` in Kafka).

use trial_metadata::MetadataImage;
use trial_node::{ConnId, TopicIdPartition};
use trial_sorted::{Sort, SortedMap};
use trial_wire::{ErrorCode, StrBytes, TopicName};

/// The epoch of the request that opens a session.
pub(super) const INITIAL_EPOCH: i32 = 0;
/// The epoch of the request that closes a session.
pub(super) const FINAL_EPOCH: i32 = -1;

/// Identifies a session.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct SessionKey {
    pub group: StrBytes,
    pub member: StrBytes,
}

#[derive(Clone, Debug)]
struct CachedPartition {
    /// The topic's name, if it was known when the partition was added.
    topic: Option<TopicName>,
    /// Orders the partitions. One that has returned records goes last.
    rank: u64,
    /// True if the next response must mention it, even without records.
    is_owed: bool,
}

#[derive(Clone, Debug)]
pub(super) struct Session {
    /// The connection that opened it.
    pub conn: ConnId,
    /// The epoch of the next request.
    pub epoch: i32,
    partitions: SortedMap<TopicIdPartition, CachedPartition>,
    last_rank: u64,
}

impl Session {
    /// Adds and removes partitions.
    pub fn update(
        &mut self,
        image: &MetadataImage,
        added: &[TopicIdPartition],
        forgotten: &[TopicIdPartition],
    ) {
        let is_owed = self.epoch != next_epoch(INITIAL_EPOCH);
        for tp in added {
            self.last_rank += 1;
            self.partitions.entry(*tp).or_insert_with(|| {
                let topic = image.topic(tp.topic_id).map(|topic| topic.name.clone());
                CachedPartition { topic, rank: self.last_rank, is_owed }
            });
        }
        for tp in forgotten {
            self.partitions.remove(tp);
        }
    }

    /// Lists the partitions in the order in which they are served, with their topics' names.
    pub fn partitions(&self) -> Vec<(TopicIdPartition, Option<&TopicName>)> {
        let mut all = Vec::from_iter(&self.partitions);
        all.stable_sort_by_key(|(_, cached)| cached.rank);
        all.into_iter().map(|(tp, cached)| (*tp, cached.topic.as_ref())).collect()
    }

    /// Notes a partition's result. Returns true if an incremental response must mention it.
    pub fn mentions(&mut self, tp: TopicIdPartition, has_records: bool, has_failed: bool) -> bool {
        let Some(cached) = self.partitions.get_mut(&tp) else { return has_records || has_failed };
        if has_records {
            self.last_rank += 1;
            cached.rank = self.last_rank;
        }
        std::mem::replace(&mut cached.is_owed, has_failed) || has_records || has_failed
    }
}

/// The session that a connection opened last.
#[derive(Clone, Debug)]
pub(super) struct Opened {
    pub key: SessionKey,
    /// True if that session has been closed or replaced.
    pub is_stale: bool,
}

#[derive(Clone, Debug, Default)]
pub(super) struct Sessions {
    by_key: SortedMap<SessionKey, Session>,
    by_conn: SortedMap<ConnId, Opened>,
}

impl Sessions {
    pub fn len(&self) -> usize {
        self.by_key.len()
    }

    pub fn partition_count(&self) -> usize {
        self.by_key.values().map(|session| session.partitions.len()).sum()
    }

    pub fn has_group(&self, group: &StrBytes) -> bool {
        let first = SessionKey { group: group.clone(), member: StrBytes::new() };
        self.by_key.range(first..).next().is_some_and(|(key, _)| key.group == *group)
    }

    pub fn get_mut(&mut self, key: &SessionKey) -> Option<&mut Session> {
        self.by_key.get_mut(key)
    }

    /// Opens an empty session in place of the member's earlier one, whose locks stay.
    ///
    /// # Errors
    /// SHARE_SESSION_LIMIT_REACHED if there are `sessions_max` others.
    pub fn open(
        &mut self,
        key: &SessionKey,
        conn: ConnId,
        sessions_max: usize,
    ) -> Result<&mut Session, ErrorCode> {
        self.remove(key);
        if self.by_key.len() >= sessions_max {
            return Err(ErrorCode::ShareSessionLimitReached);
        }

        self.by_conn.insert(conn, Opened { key: key.clone(), is_stale: false });
        let session =
            Session { conn, epoch: next_epoch(INITIAL_EPOCH), partitions: SortedMap::new(), last_rank: 0 };
        Ok(self.by_key.entry(key.clone()).or_insert(session))
    }

    /// Admits a request that continues or closes a session.
    ///
    /// # Errors
    /// SHARE_SESSION_NOT_FOUND, INVALID_SHARE_SESSION_EPOCH.
    pub fn admit(&mut self, key: &SessionKey, epoch: i32) -> Result<&mut Session, ErrorCode> {
        if epoch == INITIAL_EPOCH {
            return Err(ErrorCode::InvalidShareSessionEpoch);
        }
        let session = self.by_key.get_mut(key).ok_or(ErrorCode::ShareSessionNotFound)?;
        match epoch {
            FINAL_EPOCH => {}
            _ if epoch == session.epoch => session.epoch = next_epoch(epoch),
            _ => return Err(ErrorCode::InvalidShareSessionEpoch),
        }
        Ok(session)
    }

    pub fn remove(&mut self, key: &SessionKey) -> Option<Session> {
        let session = self.by_key.remove(key)?;
        if let Some(opened) = self.by_conn.get_mut(&session.conn) {
            opened.is_stale = true;
        }
        Some(session)
    }

    /// Forgets a connection that has ended.
    pub fn disconnected(&mut self, conn: ConnId) -> Option<Opened> {
        self.by_conn.remove(&conn)
    }
}

pub(super) fn next_epoch(epoch: i32) -> i32 {
    epoch.checked_add(1).unwrap_or(1)
}
