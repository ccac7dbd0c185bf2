//! The rules for a log directory's checkpoint files: they are never ahead of a log, and catch up in time.

use trial_node::{Disk, Time, path_in};

use super::{Head, Verdict, stored};

const FILES: [&str; 4] = [
    "recovery-point-offset-checkpoint",
    "replication-offset-checkpoint",
    "log-start-offset-checkpoint",
    "cleaner-offset-checkpoint",
];

/// The checkpoint files of one directory, in the order of [`FILES`].
pub(super) struct Checkpoints([Vec<(String, trial_node::Offset)>; 4]);

/// One log's entries; 0 where it has none.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct Checkpointed {
    pub recovery_point: i64,
    pub high_watermark: i64,
    pub start: i64,
    pub cleaned_to: i64,
}

/// An offset that a checkpoint must have reached by some time on the broker's clock.
#[derive(Clone, Copy, Debug)]
pub(super) struct Owed {
    pub offset: i64,
    pub by: Time,
}

/// Splits a log's folder into its directory and its name.
pub(super) fn split(folder: &str) -> (&str, &str) {
    folder.rsplit_once('/').unwrap_or(("", folder))
}

impl Checkpoints {
    pub fn read(disk: &mut dyn Disk, directory: &str) -> Checkpoints {
        Checkpoints(FILES.map(|name| stored::checkpoint(disk, &path_in(directory, name))))
    }

    pub fn of(&self, folder: &str) -> Checkpointed {
        let key = split(folder).1.rsplit_once('-');
        let [recovery_point, high_watermark, start, cleaned_to] = self.0.each_ref().map(|entries| {
            entries.iter().find(|(name, _)| name.split_once(' ') == key).map_or(0, |(_, offset)| offset.0)
        });
        Checkpointed { recovery_point, high_watermark, start, cleaned_to }
    }
}

impl Checkpointed {
    /// After a crash, the broker would trust unflushed data, or take dirty records for clean ones.
    pub fn check_not_ahead(&self, head: &Head) -> Verdict {
        require!(
            self.recovery_point <= head.recovery_point && self.cleaned_to <= head.cleaned_to,
            "its checkpoints are ahead of it: {self:?}, {head:?}"
        );
        Ok(())
    }
}

/// Judges and clears a debt whose time has come.
pub(super) fn collect(owed: &mut Option<Owed>, (what, found): (&str, i64), now: Time) -> Verdict {
    let Some(Owed { offset, by }) = owed.take_if(|owed| owed.by < now) else { return Ok(()) };
    require!(found >= offset, "its checkpointed {what} is {found}, but {offset} was due by {by}");
    Ok(())
}
