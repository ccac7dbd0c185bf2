//! The text that a task commits with its offsets.

use std::fmt;

use trial_node::Offset;
use trial_streams_operators::Progress;

use crate::journal::TenureId;

#[derive(Clone, Debug)]
pub(crate) struct CommitMetadata {
    pub tenure: TenureId,
    /// The number of the commit within the tenure, from 1.
    pub number: u64,
    /// The end of each changelog.
    pub changelogs: Vec<Offset>,
    pub progress: Progress,
}

impl CommitMetadata {
    /// Returns `None` for the metadata of other programs, such as a tool that reset the offsets.
    pub fn parse(text: &str) -> Option<CommitMetadata> {
        let (numbers, progress) = text.split_once('|')?;
        let mut numbers = numbers.split(' ');
        Some(CommitMetadata {
            tenure: TenureId(numbers.next()?.parse().ok()?),
            number: numbers.next()?.parse().ok()?,
            changelogs: numbers.map(|offset| offset.parse().ok().map(Offset)).collect::<Option<_>>()?,
            progress: progress.parse().ok()?,
        })
    }
}

impl fmt::Display for CommitMetadata {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {}", self.tenure.0, self.number)?;
        self.changelogs.iter().try_for_each(|offset| write!(f, " {offset}"))?;
        write!(f, "|{}", self.progress)
    }
}
