//! Damages the files of a stopped log, in ways that recovery can tell. Each function says what it has done.

use bytes::Bytes;
use trial_log::UnifiedLog;
use trial_node::{Disk, Rng};

use crate::log::Verdict;
use crate::log::audit::EPOCH_FILE;
use crate::log::stored::{self, Segment, failed};

/// The position of a batch's checksum.
const CHECKSUM: usize = 17;

/// Damages a file that can be rebuilt from the batches.
pub(super) fn side_file(disk: &mut dyn Disk, folder: &str, rng: &mut Rng) -> Verdict<Option<String>> {
    let names = disk.list(folder).map_err(failed)?;
    let kind = *rng.pick(&[".index", ".index", ".timeindex", ".txnindex", ".snapshot", EPOCH_FILE]);
    let names: Vec<&String> = names.iter().filter(|name| name.ends_with(kind)).collect();
    let Some(last) = names.last() else { return Ok(None) };
    let any = rng.pick(&names);
    let path = format!("{folder}/{}", rng.pick(&[last, any]));

    let mut content = stored::file(disk, &path).unwrap_or_default().to_vec();
    let len = content.len();
    let entry_len = match kind {
        ".index" => 8,
        ".timeindex" => 12,
        _ => 34,
    };
    match (kind, rng.below(6)) {
        // Only the loss of the other indexes gives that of a transaction index away.
        (".txnindex", 0) => {
            disk.remove(&path).map_err(failed)?;
            disk.remove(&path.replace(".txnindex", ".index")).map_err(failed)?;
            return Ok(Some(format!("the loss of {path} and its offset index")));
        }
        (_, 0) => return disk.remove(&path).map(|()| Some(format!("the loss of {path}"))).map_err(failed),
        (".index" | ".timeindex" | ".snapshot" | EPOCH_FILE, 1) => content.clear(),
        (".index" | ".timeindex", 2) => content.extend(vec![0x7f; entry_len]),
        (".index" | ".timeindex" | ".txnindex", 3) if len >= entry_len => {
            content.extend_from_within(len - entry_len..)
        }
        (".index", 4) if len >= entry_len => content[len - 5] ^= 1,
        (".txnindex", 1) => content = vec![0; entry_len],
        (".txnindex" | ".snapshot", 2) if len > 1 => content[1] ^= 2,
        (".snapshot", 3 | 4) if len > 0 => content[rng.below(len as u64) as usize] ^= 1,
        (EPOCH_FILE, 2 | 3) => content = without_last_line(&content),
        (EPOCH_FILE, 4) => content = b"0\n2\n7 0\n3 0\n".to_vec(),
        _ => content.push(b'x'),
    }
    write(disk, &path, content)?;
    Ok(Some(format!("damage to {path}")))
}

/// Adds the files of operations that a crash interrupted.
pub(super) fn leftovers(
    disk: &mut dyn Disk,
    folder: &str,
    segments: &[Segment],
    rng: &mut Rng,
) -> Verdict<String> {
    let base = rng.pick(segments).base;
    let beyond = segments.last().map_or(0, Segment::end) + 1;
    let orphan = *rng.pick(&["index", "timeindex", "txnindex"]);
    let paths = [
        stored::path(folder, base, "log.cleaned"),
        stored::path(folder, base, "txnindex.tmp"),
        stored::path(folder, base, "log.deleted"),
        stored::path(folder, beyond, orphan),
        stored::path(folder, beyond, "snapshot"),
        format!("{folder}/{EPOCH_FILE}.tmp"),
        format!("{folder}/partition.metadata.tmp"),
    ];
    for path in &paths {
        write(disk, path, b"half".to_vec())?;
    }

    let closed = &segments[..segments.len() - 1];
    if closed.is_empty() {
        return Ok("interrupted writes".to_owned());
    }
    let first = rng.below(closed.len() as u64) as usize;
    let merged = &closed[first..closed.len().min(first + rng.between(1, 3) as usize)];
    let content = stored::batches(merged).flat_map(|batch| batch.bytes().iter().copied()).collect();
    write(disk, &stored::path(folder, merged[0].base, "log.swap"), content)?;
    Ok(format!("an interrupted cleaning of {} segments from {}", merged.len(), merged[0].base))
}

/// Damages a batch, or cuts a segment short.
pub(super) fn records(
    disk: &mut dyn Disk,
    log: &UnifiedLog,
    segments: &[Segment],
    rng: &mut Rng,
) -> Verdict<Option<String>> {
    let segment = rng.pick(segments);
    let path = stored::path(log.folder(), segment.base, "log");
    if segment.batches.is_empty() || rng.chance(3, 4) {
        return batch(disk, log, segments, rng);
    }

    let whole = segment.headers().take(rng.below(segment.batches.len() as u64) as usize);
    let len = whole.map(|header| header.size).sum::<usize>() + rng.pick(&[0, 0, 1, 60]);
    cut(disk, &path, len)
}

/// Damages a batch.
fn batch(
    disk: &mut dyn Disk,
    log: &UnifiedLog,
    segments: &[Segment],
    rng: &mut Rng,
) -> Verdict<Option<String>> {
    let segment = rng.pick(segments);
    let index = rng.below(segment.batches.len().max(1) as u64) as usize;
    let header = segment.headers().nth(index).filter(|it| it.base_offset >= log.log_start_offset().0);
    let Some(header) = header else { return Ok(None) };

    let path = stored::path(log.folder(), segment.base, "log");
    let mut content = stored::file(disk, &path).unwrap_or_default().to_vec();
    let position: usize = segment.headers().take(index).map(|header| header.size).sum();
    let Some(bytes) = content.get_mut(position..position + header.size) else { return Ok(None) };

    // The checksum does not cover the offset, and in a compacted log a wrong one may look like a gap.
    let offset = header.base_offset;
    let may_move = !log.config().compact && offset > 0;
    let is_closed = segment.base < segments[segments.len() - 1].base;
    let is_followed = index + 1 < segment.batches.len() || is_closed;
    let what = match rng.below(4) {
        0 if may_move => {
            bytes[..8].copy_from_slice(&(offset - 1).to_be_bytes());
            "a lower offset"
        }
        1 if may_move && is_followed => {
            bytes[..8].copy_from_slice(&(offset + 1).to_be_bytes());
            "a higher offset"
        }
        _ => {
            bytes[*rng.pick(&[CHECKSUM, header.size - 1])] ^= 1;
            "a flipped bit"
        }
    };
    write(disk, &path, content)?;
    Ok(Some(format!("{what} in the batch at {offset}")))
}

fn cut(disk: &mut dyn Disk, path: &str, len: usize) -> Verdict<Option<String>> {
    let mut content = stored::file(disk, path).unwrap_or_default().to_vec();
    content.truncate(len);
    write(disk, path, content)?;
    Ok(Some(format!("a cut of {path} at byte {len}")))
}

fn without_last_line(text: &[u8]) -> Vec<u8> {
    let mut lines: Vec<&[u8]> = text.split_inclusive(|byte| *byte == b'\n').collect();
    lines.pop();
    lines.concat()
}

fn write(disk: &mut dyn Disk, path: &str, content: Vec<u8>) -> Verdict {
    let file = disk.open(path, true).map_err(failed)?;
    disk.truncate(file, 0).map_err(failed)?;
    disk.append(file, &[Bytes::from(content)]).map_err(failed)?;
    disk.sync(file).map_err(failed)?;
    disk.close(file);
    Ok(())
}
