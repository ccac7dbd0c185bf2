//! The contents of the records that have more than an id.

use trial_node::{Content, RecordId};

use crate::chunked::Chunked;

/// Contents by producer and sequence. A producer of plain records takes no room.
#[derive(Clone, Debug, Default)]
pub(crate) struct Contents(Vec<Chunked<Option<Content>>>);

impl Contents {
    pub(super) fn insert(&mut self, id: RecordId, content: Content) {
        let producer = id.producer as usize;
        if self.0.len() <= producer {
            self.0.resize_with(producer + 1, Chunked::default);
        }
        *self.0[producer].get_or_grow(id.sequence as usize, &None) = Some(content);
    }

    pub(crate) fn get(&self, id: &RecordId) -> Option<&Content> {
        self.0.get(id.producer as usize)?.get(usize::try_from(id.sequence).ok()?)?.as_ref()
    }

    /// Iterates over all contents, ordered by producer and sequence.
    pub(crate) fn iter(&self) -> impl Iterator<Item = (RecordId, &Content)> + Clone {
        (0..).zip(&self.0).flat_map(|(producer, contents)| {
            let numbered = (0..).zip(contents.iter());
            numbered.filter_map(move |(sequence, content)| {
                Some((RecordId { producer, sequence }, content.as_ref()?))
            })
        })
    }
}
