//! Replays the metadata log, once for all servers.

use trial_metadata::{MetadataDecodeError, MetadataDelta, MetadataImage, MetadataRecord};
use trial_node::Offset;
use trial_node::view::BatchView;
use trial_sorted::SortedMap;

use super::log::Log;
use crate::error::{BrokersError, Result};

/// The place of a record's version, after those of its frame and its type.
const VERSION_AT: usize = 2;

/// The image after each committed batch, by its last offset and its checksum. So a server that starts from a snapshot finds
/// its image too, and logs that a lost disk has let diverge each have their own.
#[derive(Default)]
pub(crate) struct Images(SortedMap<(Offset, u32), MetadataImage>);

impl Images {
    /// Returns the image after the records below `end`, if the log still has the last of them.
    pub(super) fn at(&mut self, log: &Log, end: Offset) -> Result<Option<MetadataImage>> {
        let Some(last) = log.batch_at(end + -1) else { return Ok(None) };
        let backwards = std::iter::successors(Some(last), |it| log.batch_at(it.base_offset + -1));
        let unknown = Vec::from_iter(backwards.take_while(|it| !self.0.contains_key(&key(it))));

        for batch in unknown.iter().rev() {
            let previous = log
                .batch_at(batch.base_offset + -1)
                .map_or((batch.base_offset + -1, u32::MAX), |it| key(&it));
            let mut image =
                self.0.range(..=previous).next_back().map(|(_, it)| it.clone()).unwrap_or_default();
            replay(log, batch, &mut image)?;
            self.0.insert(key(batch), image);
        }
        Ok(self.0.get(&key(&last)).cloned())
    }
}

fn key(batch: &BatchView) -> (Offset, u32) {
    (batch.last_offset, batch.crc)
}

fn replay(log: &Log, batch: &BatchView, image: &mut MetadataImage) -> Result<()> {
    let mut values = Vec::new();
    log.records(batch.base_offset, batch.last_offset + 1, &mut |record| {
        values.extend(record.value.filter(|_| !record.control).map(<[u8]>::to_vec))
    })?;

    for value in values {
        let record = decode(value).map_err(|error| BrokersError::Unreadable(error.to_string()))?;
        // A record that does not fit makes Kafka log an exception, which the report has.
        image.replay(&record, &mut MetadataDelta::default()).ok();
    }
    Ok(())
}

/// Newer versions have only added tagged fields, and the types that Trial lacks concern neither brokers nor partitions.
fn decode(mut value: Vec<u8>) -> std::result::Result<MetadataRecord, MetadataDecodeError> {
    loop {
        match MetadataRecord::decode(&value) {
            Err(MetadataDecodeError::Unsupported { key: ..128, version: 1..128 }) => value[VERSION_AT] -= 1,
            Err(MetadataDecodeError::Unsupported { .. }) => return Ok(MetadataRecord::NoOp),
            result => return result,
        }
    }
}
