//! Renders the report section for a run against an external cluster.

use crate::RunRecord;
use crate::layout::{Block, Section, Text};

/// Renders the cluster's description and lists anything that the run skipped or left behind.
pub(crate) fn section(record: &RunRecord) -> Section {
    let Some(guest) = &record.guest else { return Section::default() };
    let description = Text::from(guest.cluster())
        .and(". The run's topics, groups and transactional ids used the prefix ")
        .and(Text::code(&guest.prefix))
        .and(".");

    let mut blocks = vec![Block::paragraph(description)];
    for (about, list) in [
        ("Could not be removed", &guest.left_behind),
        ("Skipped: needs a cluster run by Trial", &guest.skipped),
        ("Checkers skipped: they need access to broker internals", &guest.not_judged),
    ] {
        if !list.is_empty() {
            blocks.push(Block::Details {
                summary: about.into(),
                is_open: true,
                blocks: vec![Block::list(list)],
            });
        }
    }
    Section::new("guest", "The cluster", blocks)
}
