//! Keeps tasks' stores on the instance's disk. A checkpoint is one file with the entries and changelog offsets.

use bytes::Bytes;
use trial_node::{Disk, DiskError, Io, Offset, Span, Time, TraceEvent};
use trial_sorted::SortedMap;

use crate::TaskId;
use crate::encoding::{decode, encode};
use crate::task::LocalTask;

/// `state.dir`.
pub(crate) const ROOT: &str = "kafka-streams";
/// The changelog records between checkpoints, as in Kafka Streams.
const CHECKPOINT_DISTANCE: i64 = 10_000;

/// The changelog offset and the entries of each store.
type Snapshot<'a> = Vec<(Offset, Vec<(&'a [u8], Option<&'a [u8]>, i64)>)>;

#[derive(Clone, Debug)]
pub(crate) struct StateDirectory {
    folder: String,
    /// The offset sum of each checkpoint, and the time of its last use.
    checkpoints: SortedMap<TaskId, (i64, Time)>,
}

impl StateDirectory {
    pub fn new(application: &str) -> StateDirectory {
        StateDirectory { folder: format!("{ROOT}/{application}"), checkpoints: SortedMap::new() }
    }

    /// Finds the checkpoints that an earlier process left.
    pub fn scan(&mut self, now: Time, disk: &mut dyn Disk, tasks: &[TaskId]) {
        for task in tasks {
            if let Some(snapshot) = self.read(disk, *task).as_deref().and_then(decode::<Snapshot<'_>>) {
                self.checkpoints.insert(*task, (snapshot.iter().map(|(offset, _)| offset.0).sum(), now));
            }
        }
    }

    pub fn offset_sums(&self) -> impl Iterator<Item = (TaskId, i64)> {
        self.checkpoints.iter().map(|(task, (sum, _))| (*task, *sum))
    }

    /// Fills a new task's stores from its checkpoint, if that is intact.
    pub fn load(&self, disk: &mut dyn Disk, local: &mut LocalTask) {
        let Some(bytes) = self.read(disk, local.id) else { return };
        let snapshot: Snapshot<'_> = decode(&bytes).unwrap_or_default();
        for (changelog, (offset, entries)) in local.changelogs.iter_mut().zip(snapshot) {
            changelog.position = offset;
            for (key, value, timestamp) in entries {
                local.task.restore(changelog.store, key, value, timestamp);
            }
        }
    }

    /// Saves a task that has moved far enough. Large stores wait longer, which keeps the cost per record flat.
    pub fn save_if_due(&mut self, now: Time, io: &mut Io<'_>, local: &LocalTask) {
        let saved = self.checkpoints.get(&local.id).map_or(0, |(sum, _)| *sum);
        let entries: usize = local.changelogs.iter().map(|it| local.task.store(it.store).len()).sum();
        if local.offset_sum() - saved > CHECKPOINT_DISTANCE.max(entries as i64 / 2) {
            self.save(now, io, local);
        }
    }

    /// Saves a task whose writes are all in its changelogs. A failure only makes the next restoration longer.
    pub fn save(&mut self, now: Time, io: &mut Io<'_>, local: &LocalTask) {
        if local.offset_sum() == 0 {
            return;
        }
        let stores = local
            .changelogs
            .iter()
            .map(|it| (it.position, Vec::from_iter(local.task.store(it.store).entries())));
        let written = self.write(io.disk, local.id, encode(&Vec::from_iter(stores)));
        report(io, written);
        self.checkpoints.insert(local.id, (local.offset_sum(), now));
    }

    pub fn wipe(&mut self, io: &mut Io<'_>, task: TaskId) {
        if self.checkpoints.remove(&task).is_some() {
            let removed = io.disk.remove(&self.path(task)).and_then(|()| io.disk.sync_folder(&self.folder));
            report(io, removed);
        }
    }

    /// Removes the checkpoints of tasks that have been elsewhere for `delay`.
    pub fn clean(&mut self, now: Time, io: &mut Io<'_>, delay: Span, in_use: &SortedMap<TaskId, LocalTask>) {
        for (task, (_, used)) in self.checkpoints.clone() {
            if used + delay <= now && !in_use.contains_key(&task) {
                self.wipe(io, task);
            }
        }
    }

    fn path(&self, task: TaskId) -> String {
        format!("{}/{task}.checkpoint", self.folder)
    }

    fn read(&self, disk: &mut dyn Disk, task: TaskId) -> Option<Bytes> {
        let file = disk.open(&self.path(task), false).ok()?;
        let bytes = disk.read(file, 0, disk.len(file));
        disk.close(file);
        let bytes = bytes.ok()?;
        let (crc, content) = bytes.split_first_chunk()?;
        (*crc == crc32c::crc32c(content).to_be_bytes()).then(|| bytes.slice_ref(content))
    }

    fn write(&self, disk: &mut dyn Disk, task: TaskId, content: Bytes) -> Result<(), DiskError> {
        let temporary = format!("{}/checkpoint.tmp", self.folder);
        let chunks = [Bytes::copy_from_slice(&crc32c::crc32c(&content).to_be_bytes()), content];
        let file = disk.open(&temporary, true)?;
        let written =
            disk.truncate(file, 0).and_then(|()| disk.append(file, &chunks)).and_then(|()| disk.sync(file));
        disk.close(file);
        written?;
        disk.rename(&temporary, &self.path(task))?;
        [&self.folder, ROOT, ""].into_iter().try_for_each(|folder| disk.sync_folder(folder))
    }
}

fn report(io: &mut Io<'_>, result: Result<(), DiskError>) {
    if let Err(error) = result {
        io.trace(TraceEvent::ClientError { what: format!("cannot update a checkpoint: {error}") });
    }
}
