//! The `[[fault]]` table. Its entries are those of a fault plan.

use trial_faults::{Fault, FaultEntry, FaultPlan, Repeats, Target};

use crate::Scenario;
use crate::check::Problems;

/// Error message for a `slow_disk` fault in a scenario without disk costs.
pub const NO_SLOW_DISK: &str = "slow_disk needs disk costs; set fsync, disk or page_cache in [machine], \
                                       for example fsync = \"1ms\"";

/// The most faults in a file, with each repetition counted. A run needs over 2 KB for each.
const FAULTS_MAX: u64 = 10_000_000;

impl Scenario {
    /// Builds the fault plan.
    pub fn plan(&self) -> FaultPlan {
        FaultPlan { entries: self.faults.iter().map(|entry| self.supervised(entry.get_ref())).collect() }
    }

    /// Returns the fault as it acts under the supervisor of the cluster that it hits.
    fn supervised(&self, entry: &FaultEntry) -> FaultEntry {
        let mut has_roles = false;
        entry.fault.for_each_target(&mut |target| has_roles |= !matches!(target, Target::Host(_)));
        let clusters = self.each_cluster().filter(|it| !has_roles || it.is_cluster_of(entry));
        clusters.fold(entry.clone(), |entry, it| it.cluster.supervise(&entry))
    }

    pub(crate) fn check_faults(&self, problems: &mut Problems) {
        let names = self.names();
        let mut total = 0;
        problems.of_each(&self.faults, |_, entry, problems| {
            // An entry that repeats too often has an error of its own.
            let times = entry.repeats.filter(|it| too_often(*it).is_none()).map_or(1, |it| u64::from(it.times));
            total += times;
            if (FAULTS_MAX + 1..=FAULTS_MAX + times).contains(&total) {
                let what = format!("fault: a file can have {} faults, with their repetitions; lower `times`, or split the file", trial_text::format::count(FAULTS_MAX));
                problems.add("times", what);
            }

            if !self.is_cluster_of(entry) && self.cluster_index(entry.cluster.as_deref()).is_some() {
                return;
            }
            let is_free = matches!(entry.fault, Fault::SlowDisk { .. }) && !self.machine.has_disk();
            let errors = [
                entry.repeats.and_then(too_often).map(|what| ("times".to_owned(), what)),
                self.too_late(entry.at),
                entry.error_missing_in(self.behavior().kafka()).map(|what| ("answer_error".to_owned(), what)),
                is_free.then(|| ("slow_disk".to_owned(), NO_SLOW_DISK.to_owned())),
            ];
            problems.extend_about("fault: ", errors.into_iter().flatten());
            problems.extend_about("fault: ", names.wrong_name(entry));
        });
    }
}

/// Returns an error message if a fault repeats too often. Each repetition takes one schedule entry.
pub fn too_often(repeats: Repeats) -> Option<String> {
    let Repeats { times, .. } = repeats;
    (times > 1_000_000).then(|| format!("times = {times}: must be from 1 to 1000000"))
}
