//! The user's files that pods need.
//!
//! The file of `--command-config`, the stores that it names, payloads, lists and alert rules go into one Secret of at
//! most 1 MB. An OpenMessaging `payloadFile` must be relative to the workload's folder or its parent.

use std::io::{self, Read};
use std::path::{Component, Path, PathBuf};

use trial_sorted::SortedMap;
use walkdir::WalkDir;

use crate::KubernetesError;

/// A Secret holds 1 MiB.
const BYTES_MAX: usize = 1_000_000;
/// Each file is an entry in every pod.
const FILES_MAX: usize = 100;

/// The contents of a Secret. Its volume mirrors the files' absolute paths, so that one file can find another.
#[derive(Default)]
pub struct Files {
    contents: SortedMap<PathBuf, Vec<u8>>,
    /// Each added path, with its place in the volume.
    pub places: SortedMap<String, PathBuf>,
}

impl Files {
    /// Reads a file, or the visible files in a folder.
    pub fn add(&mut self, path: &Path) -> Result<(), KubernetesError> {
        self.places.insert(path.to_string_lossy().into_owned(), place(path));
        if !path.is_dir() {
            return self.read(path);
        }

        let is_visible = |entry: &walkdir::DirEntry| {
            entry.depth() == 0 || !entry.file_name().as_encoded_bytes().starts_with(b".")
        };
        for entry in WalkDir::new(path).follow_links(true).into_iter().filter_entry(is_visible) {
            let entry = entry.map_err(|error| KubernetesError::File(path.to_owned(), error.into()))?;
            if entry.file_type().is_file() {
                self.read(entry.path())?;
            }
        }
        Ok(())
    }

    /// Returns the contents of an added file, which may have been a pipe.
    pub fn get(&self, path: &Path) -> Option<&[u8]> {
        self.contents.get(&place(path)).map(Vec::as_slice)
    }

    /// Lists each file's key in the Secret, its absolute path without the first slash, and its contents.
    pub fn entries(&self) -> impl Iterator<Item = (String, &Path, &[u8])> {
        (1..)
            .zip(&self.contents)
            .map(|(number, (place, bytes))| (format!("file-{number}"), &**place, &**bytes))
    }

    /// Returns true if no Secret is needed.
    pub fn is_empty(&self) -> bool {
        self.contents.is_empty()
    }

    fn read(&mut self, path: &Path) -> Result<(), KubernetesError> {
        let mut bytes = Vec::new();
        let read: io::Result<usize> = std::fs::File::open(path)
            .and_then(|file| file.take(BYTES_MAX as u64 + 1).read_to_end(&mut bytes));
        read.map_err(|error| KubernetesError::File(path.to_owned(), error))?;
        self.contents.insert(place(path), bytes);

        if self.contents.len() > FILES_MAX || self.contents.values().map(Vec::len).sum::<usize>() > BYTES_MAX
        {
            return Err(KubernetesError::TooLarge(path.to_owned()));
        }
        Ok(())
    }
}

/// A path in a volume must be relative, and free of `..`.
fn place(path: &Path) -> PathBuf {
    let mut place = PathBuf::new();
    for component in std::path::absolute(path).unwrap_or_default().components() {
        match component {
            Component::Normal(name) => place.push(name),
            Component::ParentDir => drop(place.pop()),
            _ => {}
        }
    }
    place
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_folder_keeps_its_layout_up_to_the_size_of_a_secret() {
        let folder = tempfile::tempdir().unwrap();
        let at = |name| folder.path().join(name);
        std::fs::create_dir(at("rules")).unwrap();
        for name in ["rules/a.yml", "rules/.env", "more"] {
            std::fs::write(at(name), vec![0; 600_000]).unwrap();
        }

        let mut files = Files::default();
        files.add(&at("rules/../rules")).unwrap();
        assert_eq!(
            Vec::from_iter(files.entries().map(|(_, place, _)| Path::new("/").join(place))),
            [at("rules/a.yml")]
        );
        assert!(matches!(files.add(&at("more")), Err(KubernetesError::TooLarge(_))));
    }
}
