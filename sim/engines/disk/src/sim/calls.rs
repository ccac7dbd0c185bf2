//! Answers a node's calls to its disk.

use std::sync::Arc;

use bytes::Bytes;
use trial_node::{Disk, DiskError, FileId, Swap};

use super::{Handle, Kind, MirroredFile, NameOp, SimDisk, failed, not_found};

impl Disk for SimDisk {
    fn open(&mut self, path: &str, create: bool) -> Result<FileId, DiskError> {
        self.usage.operations += 1;
        self.usage.opens += 1;
        let node = match self.lookup_file(path) {
            Some(node) if self.is_folder(node) => return Err(failed(path, "is a folder")),
            Some(node) => node,
            None if !create => return Err(not_found(path)),
            None => {
                let (folder, name) = path.rsplit_once('/').unwrap_or(("", path));
                let folder = self.make_folders(folder)?;
                let node = self.allocate(Kind::File(Arc::default()));
                let name = self.name(name);
                self.change(folder, NameOp::Set(name, node));
                node
            }
        };
        let mirrored = self.mirror.apply(|folder| folder.open(path, true).map(MirroredFile))?;
        self.handles.push(Some(Handle { node, mirrored, cursor: 0, path: path.into() }));
        Ok(FileId(self.handles.len() as u32 - 1))
    }

    fn close(&mut self, file: FileId) {
        if let Some(handle) = self.handles[file.0 as usize].take() {
            self.mirror.close(handle.mirrored.0);
        }
        // Checkpoints are opened and closed for as long as a broker runs.
        self.handles.pop_if(|last| self.swap.is_some() && last.is_none());
    }

    fn len(&self, file: FileId) -> u64 {
        self.file(file).content.len()
    }

    fn append(&mut self, file: FileId, chunks: &[Bytes]) -> Result<(), DiskError> {
        let Handle { node, mirrored, .. } = *self.handle(file);
        self.mirror.apply(|folder| folder.append(mirrored.0, chunks))?;
        let content = &mut self.file_mut(file).content;
        let before = content.len();
        content.write(chunks);
        let written = content.len() - before;
        self.dirty_bytes += written;
        self.usage.bytes_written += written;
        self.count_for_swap(written, chunks.len());
        self.usage.operations += 1;
        self.mark_dirty(node);
        Ok(())
    }

    fn read(&mut self, file: FileId, position: u64, len: u64) -> Result<Bytes, DiskError> {
        let (content, cursor) = self.content_for(file, position, len)?;
        Ok(match content.read_within(cursor, position, len) {
            Some(bytes) => bytes,
            None => self.read_across(file, position, len),
        })
    }

    fn read_some(&mut self, file: FileId, position: u64, least: u64, most: u64) -> Result<Bytes, DiskError> {
        assert!(least <= most, "at least {least} and at most {most} bytes");
        let shared = if least < most { self.file(file).content.shared_from(position) } else { 0 };
        let len = if shared >= least { shared.min(most) } else { most };
        self.read(file, position, len)
    }

    fn read_into(&mut self, file: FileId, position: u64, out: &mut [u8]) -> Result<(), DiskError> {
        let len = out.len() as u64;
        let (content, cursor) = self.content_for(file, position, len)?;
        match content.peek_within(cursor, position, len) {
            _ if len == 0 => {}
            Some(bytes) => out.copy_from_slice(bytes),
            None => out.copy_from_slice(&self.read_across(file, position, len)),
        }
        Ok(())
    }

    fn swap(&self) -> Option<&Swap> {
        self.swap.as_ref()
    }

    fn is_cached(&self, file: FileId, position: u64) -> bool {
        position >= self.file(file).cold_to
    }

    fn truncate(&mut self, file: FileId, len: u64) -> Result<(), DiskError> {
        assert!(len <= self.len(file), "truncating to {len}, but the file has {}", self.len(file));
        let Handle { node, mirrored, .. } = *self.handle(file);
        if self.mirror.is_enabled() && len < self.file(file).synced {
            let swap = self.swap.clone();
            let inner = self.file_mut(file);
            inner.content.detach(len..inner.synced, swap.as_ref());
        }
        self.mirror.apply(|folder| folder.truncate(mirrored.0, len))?;
        let inner = self.file_mut(file);
        let before = inner.dirty_bytes();
        inner.truncate(len);
        let after = inner.dirty_bytes();
        self.dirty_bytes -= before - after;
        self.usage.operations += 1;
        self.mark_dirty(node);
        Ok(())
    }

    fn sync(&mut self, file: FileId) -> Result<(), DiskError> {
        let mirrored = self.handle(file).mirrored;
        self.mirror.apply(|folder| folder.sync(mirrored.0))?;
        let lost = self.faults.as_ref().is_some_and(|faults| faults.loses_sync(self.path(file)));
        let inner = self.file_mut(file);
        let flushed = inner.dirty_bytes();
        if lost {
            inner.unsynced_by_device = Some(inner.content.len());
        } else {
            inner.sync();
            self.dirty_bytes -= flushed;
        }
        self.usage.operations += 1;
        self.usage.syncs += 1;
        self.usage.bytes_synced += flushed;
        Ok(())
    }

    fn rename(&mut self, from: &str, to: &str) -> Result<(), DiskError> {
        self.usage.operations += 1;
        let (source, from_name) = self.parent(from).ok_or_else(|| not_found(from))?;
        let node = *self.folder(source).names.get(from_name).ok_or_else(|| not_found(from))?;
        let (target, to_name) = self.parent(to).ok_or_else(|| not_found(to))?;

        match self.folder(target).names.get(to_name) {
            Some(old) if *old == node => return Ok(()),
            Some(old) if self.is_folder(*old) => return Err(failed(to, "a folder has this name")),
            Some(_) | None => {}
        }

        self.mirror.apply(|folder| folder.rename(from, to))?;
        let (from_name, to_name) = (self.name(from_name), self.name(to_name));
        if source == target {
            self.change(source, NameOp::Rename(from_name, to_name));
        } else {
            // Each folder has its own journal, so a move between folders could lose the file in both. No
            // journalling file system does that, and nodes never move files, so the move is durable at once.
            self.change(target, NameOp::Set(to_name, node));
            self.commit_folder(target);
            self.change(source, NameOp::Clear(from_name));
            let Kind::Folder(folder) =
                &mut self.nodes[source as usize].as_mut().expect("named nodes exist").kind
            else {
                unreachable!("a parent is always a folder")
            };
            let folder = Arc::make_mut(folder);
            let n = folder.pending.len();
            let mut unnamed = folder.commit(n);
            unnamed.retain(|other| *other != node);
            self.release(unnamed);
        }

        Ok(())
    }

    fn remove(&mut self, path: &str) -> Result<(), DiskError> {
        self.usage.operations += 1;
        let (folder, name) = self.parent(path).ok_or_else(|| not_found(path))?;
        let node = *self.folder(folder).names.get(name).ok_or_else(|| not_found(path))?;
        self.mirror.apply(|folder| folder.remove(path))?;
        if self.is_folder(node) {
            self.clear_folder(node);
        }
        self.change(folder, NameOp::Clear(name.into()));
        Ok(())
    }

    fn list(&mut self, folder: &str) -> Result<Vec<String>, DiskError> {
        self.usage.operations += 1;
        match self.lookup_folder(folder) {
            None => Ok(Vec::new()),
            Some(id) if self.is_folder(id) => {
                Ok(self.folder(id).names.keys().map(|name| String::from(&**name)).collect())
            }
            Some(_) => Err(failed(folder, "is a file")),
        }
    }

    fn sync_folder(&mut self, folder: &str) -> Result<(), DiskError> {
        self.usage.operations += 1;
        self.usage.syncs += 1;
        match self.lookup_folder(folder) {
            Some(id) if self.is_folder(id) => {
                self.mirror.apply(|mirror| mirror.sync_folder(folder))?;
                match self.faults.as_ref().is_some_and(|faults| faults.loses_sync(folder)) {
                    true => self.lose_folder_sync(id),
                    false => self.commit_folder(id),
                }
                Ok(())
            }
            Some(_) => Err(failed(folder, "is a file")),
            None => Err(not_found(folder)),
        }
    }
}
