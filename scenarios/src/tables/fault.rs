//! Checks `[[fault]]` and `[nemesis]`.

use trial_faults::{Fault, Repeats};

use super::Problems;
use crate::model::Scenario;

/// Error message for a `slow_disk` fault in a scenario without disk costs.
pub const NO_SLOW_DISK: &str = "slow_disk needs disk costs; set fsync, disk or page_cache in [machine], \
                                       for example fsync = \"1ms\"";

impl Scenario {
    pub(super) fn check_faults(&self, problems: &mut Problems) {
        let names = self.names();
        problems.of_each(&self.faults, |_, entry, problems| {
            let is_free = matches!(entry.fault, Fault::SlowDisk { .. }) && !self.machine.has_disk();
            let errors = [
                entry.repeats.and_then(too_often).map(|what| ("times".to_owned(), what)),
                self.too_late(entry.at),
                is_free.then(|| ("slow_disk".to_owned(), NO_SLOW_DISK.to_owned())),
                names.unknown_name(&entry.fault).or_else(|| names.without_disk(&entry.fault)),
            ];
            problems.extend_about("fault: ", errors.into_iter().flatten());
        });
    }

    pub(super) fn check_nemesis(&self, problems: &mut Problems) {
        if let Some((key, rule)) = self.nemesis.as_ref().and_then(|nemesis| nemesis.misfit()) {
            problems.from = self.source.find("[nemesis]").unwrap_or(0);
            problems.add(key, format!("nemesis.{key}: {rule}"));
        }
    }
}

/// Returns an error message if a fault repeats too often. Each repetition takes one schedule entry.
pub fn too_often(repeats: Repeats) -> Option<String> {
    let Repeats { times, .. } = repeats;
    (times > 1_000_000).then(|| format!("times = {times}: must be from 1 to 1000000"))
}
