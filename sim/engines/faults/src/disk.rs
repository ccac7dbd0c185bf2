//! TOML syntax of disk faults, e.g. `disk_error = { on = "broker-1", partition = "orders-0", ops = ["read"]
//! }`.
//!
//! `slow_disk` multiplies the disk times in `[machine]`. The disks of databases and queries take no time, except during
//! that fault. `fsync_stall` blocks the whole broker even if a machine type gives it several threads.
//!
//! A controller with an empty disk has forgotten its epoch, its vote and its log, and the checkers no longer hold it to
//! them. With static voters it still votes, so together with a voter that lags it can elect a leader that lacks
//! committed metadata. The run then fails, with the cause `disks-destroyed`.

use serde::{Deserialize, Serialize};
use trial_disk::{DiskFault, DiskPart, FailingOps};
use trial_text::quantity::{self, format_bytes};

use crate::fault::Fault;
use crate::plan::{FaultPlanError, value};
use crate::syntax::FaultKind;
use crate::target::parse_partition;

/// A disk fault. Without `dir` or `partition`, it affects all of a host's files.
///
/// [`DiskForm::checked`] rejects keys that do not apply.
#[derive(Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub(crate) struct DiskForm<T> {
    /// The hosts whose disks it hits.
    on: T,
    /// Limits the fault to one log directory, such as `"d1"`. The path `/mnt/a/kafka` is written `"mnt-a-kafka"`.
    #[serde(skip_serializing_if = "Option::is_none")]
    dir: Option<String>,
    /// Limits the fault to one partition, such as `"orders-0"`. It does not go with `dir`.
    #[serde(skip_serializing_if = "Option::is_none")]
    partition: Option<String>,
    /// For `disk_error`: the operations that fail with EIO. By default all do.
    #[serde(skip_serializing_if = "Option::is_none")]
    ops: Option<Vec<OpForm>>,
    /// For `disk_full`: the size beyond which writes fail with ENOSPC. By default the disk is full at once.
    #[serde(default, with = "quantity::OptionalBytesText", skip_serializing_if = "Option::is_none")]
    capacity: Option<u64>,
    /// For `bit_rot` and `file_lost`: the file's name or suffix. With `"*"`, `file_lost` removes all files.
    /// Defaults to `"log"`.
    #[serde(skip_serializing_if = "Option::is_none")]
    file: Option<String>,
    /// For `bit_rot`: the number of bits that flip. Defaults to `1`.
    #[serde(skip_serializing_if = "Option::is_none")]
    bits: Option<u32>,
}

/// An operation on a disk.
#[derive(Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
#[serde(rename_all = "snake_case")]
enum OpForm {
    /// A read.
    Read,
    /// A write.
    Write,
    /// An fsync.
    Sync,
}

/// Default file suffix: a log segment.
const SEGMENT: &str = "log";

/// Describes a disk fault for the trace. This text is part of the trace hash.
pub(crate) fn describe(what: &DiskFault, part: &DiskPart, on: &impl std::fmt::Display) -> String {
    match what {
        DiskFault::Error(ops) => {
            let all = [("reads", ops.read), ("writes", ops.write), ("syncs", ops.sync)];
            let failing: Vec<&str> = all.iter().filter(|(_, fails)| *fails).map(|(name, _)| *name).collect();
            format!("fail {} on {part} of {on} with EIO", failing.join(" and "))
        }
        DiskFault::Full(None) => format!("leave no space for {part} of {on}"),
        DiskFault::Full(Some(bytes)) => format!("leave {} for {part} of {on}", format_bytes(*bytes)),
        DiskFault::TornWrite => format!("tear by sectors what {part} of {on} has not synced when power goes"),
        DiskFault::LostFsync => format!("lose every fsync on {part} of {on}, and say that it was done"),
        DiskFault::BitRot { file, bits } => {
            let what = if *bits == 1 { "a bit".to_owned() } else { format!("{bits} bits") };
            format!("flip {what} at rest in a file called {file} in {part} of {on}")
        }
        DiskFault::MisdirectedWrite => format!("misdirect the next write to a log in {part} of {on}"),
        DiskFault::FileLost { file } => format!("lose a file called {file} in {part} of {on}"),
    }
}

impl<T> DiskForm<T> {
    /// Validates the table and converts it to a fault of the given kind.
    pub(crate) fn checked(self, kind: FaultKind) -> Result<Fault<T>, FaultPlanError> {
        let name = kind.name();
        let stray = |key: &str| Err(value(name, format!("{key} does not apply to this fault; remove it")));
        if self.ops.is_some() && kind != FaultKind::DiskError {
            return stray("ops");
        }
        if self.capacity.is_some() && kind != FaultKind::DiskFull {
            return stray("capacity");
        }
        if self.bits.is_some() && kind != FaultKind::BitRot {
            return stray("bits");
        }
        if self.file.is_some() && !matches!(kind, FaultKind::BitRot | FaultKind::FileLost) {
            return stray("file");
        }

        let part = match (self.dir, self.partition) {
            (None, None) => DiskPart::Everything,
            (Some(dir), None) if !dir.is_empty() && !dir.contains('/') => DiskPart::LogDir(dir),
            (Some(dir), None) => {
                let plain = dir.trim_matches('/');
                let what = match plain.is_empty() || plain.contains('/') {
                    true => "dir must name a single log directory, as in dir = \"d1\"".to_owned(),
                    false => format!("dir = {dir:?}: write it without the slash, {plain:?}"),
                };
                return Err(value(name, what));
            }
            (None, Some(text)) => {
                DiskPart::Partition(parse_partition(&text).map_err(|what| value(name, what))?)
            }
            (Some(_), Some(_)) => return Err(value(name, "give dir or partition, not both")),
        };

        let file = self.file.unwrap_or_else(|| SEGMENT.to_owned());
        if file.is_empty() || file.contains('/') {
            return Err(value(name, "file must be a file name or suffix, as in file = \"index\""));
        }

        let what = match kind {
            FaultKind::DiskError => DiskFault::Error(match self.ops {
                None => FailingOps::ALL,
                Some(ops) if ops.is_empty() => {
                    return Err(value(
                        name,
                        "ops must list at least one of \"read\", \"write\" and \"sync\"",
                    ));
                }
                Some(ops) => FailingOps {
                    read: ops.contains(&OpForm::Read),
                    write: ops.contains(&OpForm::Write),
                    sync: ops.contains(&OpForm::Sync),
                },
            }),
            FaultKind::DiskFull => DiskFault::Full(self.capacity),
            FaultKind::TornWrite => DiskFault::TornWrite,
            FaultKind::LostFsync => DiskFault::LostFsync,
            FaultKind::BitRot => match self.bits.unwrap_or(1) {
                0 => return Err(value(name, "bits must be at least 1")),
                bits => DiskFault::BitRot { file, bits },
            },
            FaultKind::MisdirectedWrite => DiskFault::MisdirectedWrite,
            FaultKind::FileLost => DiskFault::FileLost { file },
            _ => unreachable!("only called for disk faults"),
        };

        Ok(Fault::Disk { on: self.on, part, what })
    }

    /// Converts a fault to its table, for serialization.
    pub(crate) fn of(on: T, part: DiskPart, what: DiskFault) -> DiskForm<T> {
        let (dir, partition) = match part {
            DiskPart::Everything => (None, None),
            DiskPart::LogDir(dir) => (Some(dir), None),
            DiskPart::Partition(tp) => (None, Some(tp.to_string())),
        };
        let mut form = DiskForm { on, dir, partition, ops: None, capacity: None, file: None, bits: None };
        match what {
            DiskFault::Error(FailingOps::ALL) | DiskFault::TornWrite | DiskFault::LostFsync => {}
            DiskFault::MisdirectedWrite => {}
            DiskFault::Error(ops) => {
                let all = [(OpForm::Read, ops.read), (OpForm::Write, ops.write), (OpForm::Sync, ops.sync)];
                form.ops = Some(all.into_iter().filter(|(_, fails)| *fails).map(|(op, _)| op).collect());
            }
            DiskFault::Full(capacity) => form.capacity = capacity,
            DiskFault::BitRot { file, bits } => {
                form.file = Some(file).filter(|file| file != SEGMENT);
                form.bits = Some(bits).filter(|bits| *bits != 1);
            }
            DiskFault::FileLost { file } => form.file = Some(file).filter(|file| file != SEGMENT),
        }
        form
    }
}
