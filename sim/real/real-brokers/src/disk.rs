//! The faults of a real server's disk, and the reading of its segment files.
//!
//! A power loss cuts each segment back to what was synced or written back. Other files stay whole: Kafka syncs its
//! checkpoints, and rebuilds the indexes of unflushed segments.

use std::fs::{self, File};
use std::hash::{DefaultHasher, Hasher};
use std::io::{self, ErrorKind};
use std::os::unix::fs::{FileExt, MetadataExt};
use std::path::{Path, PathBuf};

use trial_disk::{DiskFault, DiskPart, EVERY_FILE};
use trial_faults::Fault;
use trial_node::{Rng, Span, Time, TopicPartition};
use trial_process::{DiskEffect, FileChange, FileEvent, HostControls};
use trial_sorted::SortedMap;
use trial_wire::{Batches, Header};
use walkdir::WalkDir;

use crate::error::{BrokersError, Result};
use crate::server::Site;

/// Linux's `dirty_expire_centisecs`. Each write-back saves the data that was already dirty at the previous one.
const WRITE_BACK_EVERY: Span = Span::from_secs(30);
const SECTOR: usize = 512;
const SEGMENT: &str = "log";

pub(crate) struct Disk {
    root: PathBuf,
    pub controls: HostControls,
    /// The lasting faults, by the number of their rule.
    rules: SortedMap<usize, Rule>,
    /// The state of each file, by inode.
    files: SortedMap<u64, Durability>,
    /// The events that its shadow has yet to see, if it has one.
    unseen: Option<Vec<FileEvent>>,
    write_back_at: Time,
    rng: Rng,
}

struct Rule {
    fault: Fault<()>,
    has_met_power_loss: bool,
}

#[derive(Clone, Copy, Default)]
struct Durability {
    /// The number of bytes that survive a power loss.
    saved: u64,
    /// The file's size at the last write-back.
    aged: u64,
}

impl Disk {
    pub fn new(site: &Site, seed: u64) -> io::Result<Disk> {
        Ok(Disk {
            root: site.disk(),
            controls: HostControls::create(&site.home, &site.disk())?,
            rules: SortedMap::new(),
            files: SortedMap::new(),
            unseen: site.is_seeded.then(Vec::new),
            write_back_at: Time::ZERO,
            rng: Rng::named(seed, &site.plan.host),
        })
    }

    /// Returns false if there is no file to strike.
    pub fn inject(&mut self, fault: &Fault<()>) -> Result<bool> {
        let Fault::Disk { part, what, .. } = fault else {
            return self.add_rule(fault, &DiskPart::Everything, &[DiskEffect::StallSync]);
        };
        match what {
            DiskFault::FileLost { file } => Ok(self.lose(part, file)?),
            DiskFault::BitRot { file, bits } => Ok(self.rot(part, file, *bits)?),
            DiskFault::Error(ops) => {
                let all = [
                    (ops.read, DiskEffect::FailRead),
                    (ops.write, DiskEffect::FailWrite),
                    (ops.sync, DiskEffect::FailSync),
                ];
                let effects = all.into_iter().filter_map(|(fails, effect)| fails.then_some(effect));
                self.add_rule(fault, part, &Vec::from_iter(effects))
            }
            DiskFault::Full(None) => self.add_rule(fault, part, &[DiskEffect::NoSpace]),
            DiskFault::LostFsync => self.add_rule(fault, part, &[DiskEffect::LoseSync]),
            DiskFault::Full(Some(_)) | DiskFault::TornWrite => self.add_rule(fault, part, &[]),
            DiskFault::MisdirectedWrite => Ok(false),
        }
    }

    pub fn has_acted(&self, fault: &Fault<()>) -> bool {
        self.rule_of(fault).is_some_and(|number| match fault {
            Fault::Disk { what: DiskFault::TornWrite | DiskFault::LostFsync, .. } => {
                self.rules[&number].has_met_power_loss
            }
            _ => self.controls.has_hit(number),
        })
    }

    /// Returns true if an active fault has refused a write for lack of space.
    pub fn is_full(&self) -> bool {
        self.rules.iter().any(|(number, rule)| {
            matches!(rule.fault, Fault::Disk { what: DiskFault::Full(_), .. })
                && self.controls.has_hit(*number)
        })
    }

    pub fn heal(&mut self, fault: &Fault<()>) -> io::Result<()> {
        let Some(number) = self.rule_of(fault) else { return Ok(()) };
        self.rules.remove(&number);
        self.controls.set_effects(number, &[])
    }

    /// Follows the clock back to zero. Returns false if a fault is still active.
    pub fn restart(&mut self) -> bool {
        self.write_back_at = Time::ZERO;
        self.rules.is_empty()
    }

    /// Enforces capacities, and writes back if that is due.
    pub fn tend(&mut self, now: Time) -> io::Result<()> {
        for (number, rule) in &self.rules {
            if let Fault::Disk { part, what: DiskFault::Full(Some(capacity)), .. } = &rule.fault {
                // Indexes are sparse files of their greatest size, so only segments count.
                let used: u64 = self.list(part, SEGMENT).iter().map(|(_, status)| status.len()).sum();
                self.controls
                    .set_effects(*number, if used >= *capacity { &[DiskEffect::NoSpace] } else { &[] })?;
            }
        }
        if now < self.write_back_at {
            return Ok(());
        }

        self.write_back_at = now + WRITE_BACK_EVERY;
        self.read_journal()?;
        for (path, status) in self.list(&DiskPart::Everything, SEGMENT) {
            if self.rule_on(&path, &DiskFault::LostFsync).is_none() {
                let file = self.files.entry(status.ino()).or_default();
                *file = Durability { saved: file.saved.max(file.aged), aged: status.len() };
            }
        }
        Ok(())
    }

    /// Drops or tears the data that was not saved, and returns its size.
    pub fn lose_power(&mut self) -> io::Result<u64> {
        self.read_journal()?;
        let mut unsaved = 0;
        for (path, status) in self.list(&DiskPart::Everything, SEGMENT) {
            let saved = self.files.get(&status.ino()).map_or(0, |file| file.saved);
            if saved >= status.len() {
                continue;
            }
            unsaved += status.len() - saved;

            let mut meets =
                |fault| self.rule_on(&path, &fault).map(|rule| rule.has_met_power_loss = true).is_some();
            let file = File::options().write(true).open(&path)?;
            if !meets(DiskFault::LostFsync) && meets(DiskFault::TornWrite) {
                for at in (saved..status.len()).step_by(SECTOR).filter(|_| self.rng.chance(1, 2)) {
                    file.write_all_at(&[0; SECTOR][..SECTOR.min((status.len() - at) as usize)], at)?;
                }
            } else {
                file.set_len(saved)?;
                let cut = FileEvent { inode: status.ino(), size: saved, change: FileChange::Shortened };
                self.unseen.iter_mut().for_each(|unseen| unseen.push(cut));
            }
            self.files.insert(status.ino(), Durability { saved: file.metadata()?.len(), aged: 0 });
        }
        Ok(unsaved)
    }

    /// Reads the headers of a replica's batches, in each segment up to the first damage. The process must not run.
    pub fn batches(&self, tp: &TopicPartition) -> io::Result<Vec<Header>> {
        let mut headers = Vec::new();
        for (path, _) in self.list(&DiskPart::Partition(tp.clone()), SEGMENT) {
            headers
                .extend(Batches::new(fs::read(path)?.into()).map_while(|batch| Some(*batch.ok()?.header())));
        }
        Ok(headers)
    }

    /// Returns what has happened to the files since the last call.
    pub fn take_events(&mut self) -> io::Result<Vec<FileEvent>> {
        self.read_journal()?;
        Ok(self.unseen.as_mut().map(std::mem::take).unwrap_or_default())
    }

    pub fn paths(&self) -> Vec<String> {
        self.list(&DiskPart::Everything, EVERY_FILE)
            .iter()
            .map(|(path, _)| path.display().to_string())
            .collect()
    }

    /// Hashes the bytes of all segments. The process must not run.
    pub fn hash_segments(&self) -> io::Result<u64> {
        let mut hasher = DefaultHasher::new();
        for (path, _) in self.list(&DiskPart::Everything, SEGMENT) {
            hasher.write(&fs::read(path)?);
        }
        Ok(hasher.finish())
    }

    fn add_rule(&mut self, fault: &Fault<()>, part: &DiskPart, effects: &[DiskEffect]) -> Result<bool> {
        let free = (0..HostControls::RULES).find(|number| !self.rules.contains_key(number));
        let number = free.ok_or(BrokersError::TooManyDiskFaults)?;
        self.controls.aim_rule(number, part.folder().as_deref())?;
        self.controls.set_effects(number, effects)?;
        self.rules.insert(number, Rule { fault: fault.clone(), has_met_power_loss: false });
        Ok(true)
    }

    fn rule_of(&self, fault: &Fault<()>) -> Option<usize> {
        self.rules.iter().find(|(_, rule)| rule.fault == *fault).map(|(number, _)| *number)
    }

    fn rule_on(&mut self, path: &Path, wanted: &DiskFault) -> Option<&mut Rule> {
        self.rules.values_mut().find(|rule| {
            matches!(&rule.fault, Fault::Disk { part, what, .. } if what == wanted && is_in(&self.root, part, path))
        })
    }

    fn read_journal(&mut self) -> io::Result<()> {
        for event in self.controls.take_events()? {
            self.unseen.iter_mut().for_each(|unseen| unseen.push(event));
            let file = self.files.entry(event.inode).or_default();
            file.saved = match event.change {
                FileChange::Synced => event.size,
                FileChange::Shortened => file.saved.min(event.size),
                _ => continue,
            };
            file.aged = file.aged.min(event.size);
        }
        Ok(())
    }

    fn lose(&mut self, part: &DiskPart, name: &str) -> io::Result<bool> {
        let files = self.list(part, name);
        if files.is_empty() {
            return Ok(false);
        }
        if name != EVERY_FILE {
            return unless_gone(fs::remove_file(&self.rng.pick(&files).0));
        }

        // A new device has no folders either. A running process may add files meanwhile, and then keeps theirs.
        for entry in WalkDir::new(&self.root).min_depth(1).contents_first(true).into_iter().flatten() {
            match entry.file_type().is_dir() {
                _ if !is_in(&self.root, part, entry.path()) => {}
                true => drop(fs::remove_dir(entry.path())),
                false => drop(unless_gone(fs::remove_file(entry.path()))?),
            }
        }
        Ok(true)
    }

    fn rot(&mut self, part: &DiskPart, name: &str, bits: u32) -> io::Result<bool> {
        let mut files = self.list(part, name);
        files.retain(|(_, status)| status.len() > 0);
        if files.is_empty() {
            return Ok(false);
        }

        let (path, status) = self.rng.pick(&files);
        unless_gone(File::options().read(true).write(true).open(path).and_then(|file| {
            (0..bits).try_for_each(|_| {
                let at = self.rng.below(status.len());
                let mut byte = [0];
                file.read_exact_at(&mut byte, at)?;
                file.write_all_at(&[byte[0] ^ (1 << self.rng.below(8))], at)
            })
        }))
    }

    /// Lists the files with this name or extension, in order.
    fn list(&self, part: &DiskPart, name: &str) -> Vec<(PathBuf, fs::Metadata)> {
        let is_named = |path: &Path| {
            name == EVERY_FILE || path.ends_with(name) || path.extension() == Some(name.as_ref())
        };
        let entries = WalkDir::new(&self.root).sort_by_file_name().into_iter().flatten();
        let files = entries.filter(|it| {
            it.file_type().is_file() && is_named(it.path()) && is_in(&self.root, part, it.path())
        });
        files.filter_map(|file| Some((file.path().to_owned(), file.path().metadata().ok()?))).collect()
    }
}

fn is_in(root: &Path, part: &DiskPart, path: &Path) -> bool {
    part.folder().is_none_or(|folder| path.iter().skip(root.iter().count()).any(|name| *name == *folder))
}

/// Returns false if a running broker has just removed the file.
fn unless_gone(result: io::Result<()>) -> io::Result<bool> {
    result
        .map(|()| true)
        .or_else(|error| if error.kind() == ErrorKind::NotFound { Ok(false) } else { Err(error) })
}
