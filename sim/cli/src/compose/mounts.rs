//! Lays out a project's files in the container, so that the paths between them still hold.
//!
//! The project's folder is mounted read-only, and its Kafka settings are read at each start. So `--data-dir` cannot
//! point into it. No named volume is mounted, not even one that holds keys. The override names the project's variables,
//! but holds no password.

use std::io;
use std::os::unix::fs::MetadataExt;
use std::path::{Component, Path, PathBuf};

use trial_import::Replacement;
use trial_sorted::SortedMap;

/// The files that the cluster's container gets.
pub(super) struct Mounts {
    /// The project's folder in the container.
    pub folder: PathBuf,
    /// The Compose files, relative to that folder.
    pub compose_files: Vec<PathBuf>,
    /// The sources, by their paths in the container.
    pub by_target: SortedMap<PathBuf, PathBuf>,
    /// A file or folder that the image's user may be unable to read.
    pub private: Option<PathBuf>,
}

impl Mounts {
    /// Mounts the project's folder, and one by one the files that lie outside it.
    pub fn of(plan: &Replacement) -> io::Result<Mounts> {
        let first = &plan.compose_files[0];
        let project = absolute(first)?.with_file_name("");
        let real_project = project.canonicalize()?;
        let from_project = |path: &PathBuf| relative(path, &project);
        let sources = plan.files.iter().map(from_project).collect::<io::Result<Vec<_>>>()?;

        // A path such as `../app/a` leaves the folder and comes back by its name.
        let ups = |path: &Path| path.components().filter(|part| *part == Component::ParentDir).count();
        let depth = plan.files.iter().map(|path| ups(path).saturating_sub(ups(first)));
        let outside =
            plan.files.iter().zip(&sources).filter(|(path, _)| path.is_relative() || first.is_absolute());
        let depth = depth.chain(outside.map(|(_, source)| ups(source))).max().unwrap_or(0);
        let names = Vec::from_iter(project.iter().skip(1));
        let mut folder = PathBuf::from("/project");
        folder.extend(&names[names.len().saturating_sub(depth)..]);

        let mut by_target = SortedMap::from([(folder.clone(), PathBuf::from("."))]);
        let mut private = None;
        for (path, source) in plan.files.iter().zip(sources) {
            let real = path.canonicalize()?;
            if path.is_absolute() && first.is_relative() && !plan.compose_files.contains(path) {
                by_target.insert(path.clone(), path.clone());
            } else if !real.starts_with(&real_project) || ups(&source) > 0 {
                by_target.insert(absolute(&folder.join(&source))?, source);
            }

            let mut mounted = real.ancestors().take_while(|it| *it == real || it.starts_with(&real_project));
            let is_private = |it: &&Path| it.metadata().is_ok_and(|it| it.mode() & 0o004 == 0);
            private = private.or_else(|| mounted.find(is_private).map(Path::to_owned));
        }

        let compose_files = plan.compose_files.iter().map(from_project).collect::<io::Result<_>>()?;
        Ok(Mounts { folder, compose_files, by_target, private })
    }
}

/// Returns the way from a folder to a path. It starts with a dot.
pub(super) fn relative(path: &Path, folder: &Path) -> io::Result<PathBuf> {
    let path = absolute(path)?;
    let folder = absolute(folder)?;
    let shared = path.iter().zip(&folder).take_while(|(a, b)| a == b).count();

    let mut way = PathBuf::from_iter(folder.iter().skip(shared).map(|_| ".."));
    way.extend(way.as_os_str().is_empty().then_some("."));
    way.extend(path.iter().skip(shared));
    Ok(way)
}

/// Resolves `..` without following links, as Compose does.
fn absolute(path: &Path) -> io::Result<PathBuf> {
    let mut plain = PathBuf::new();
    for part in std::path::absolute(path)?.components() {
        if part == Component::ParentDir {
            plain.pop();
        } else {
            plain.push(part);
        }
    }
    Ok(plain)
}
