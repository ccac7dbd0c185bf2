//! Checks the jars that are to go first on the class path.
//!
//! Java passes over a jar that it cannot read, and a class in the wrong folder. The run would then test nothing.

use std::path::{Path, PathBuf};

use trial_sorted::SortedSet;

use crate::JarsError;
use crate::installation::jars_in;

/// Lists a jar, or those in a folder, if they replace a class of `others`.
pub fn find(path: &Path, others: &[PathBuf]) -> Result<Vec<PathBuf>, JarsError> {
    let refusal = |path: &Path, why| JarsError::Patch { path: path.to_owned(), why };
    let found = path.canonicalize().map_err(|_| refusal(path, "does not exist"))?;
    let jars = if found.is_dir() { jars_in(&found) } else { vec![found] };

    let mut own = SortedSet::new();
    for jar in &jars {
        if jar.to_string_lossy().contains(':') {
            return Err(refusal(jar, "has a colon in its path, which a class path cannot have"));
        }
        own.extend(classes(jar).ok_or_else(|| refusal(jar, "is no intact jar"))?);
    }
    if !others.iter().filter_map(|jar| classes(jar)).flatten().any(|class| own.contains(&class)) {
        return Err(refusal(
            path,
            "replaces none of Kafka's classes; pack the folder that has kafka/ or org/ with `jar cf patch.jar -C FOLDER .`",
        ));
    }
    Ok(jars)
}

/// Reads the names in a ZIP file's central directory. Nothing is unpacked.
fn classes(jar: &Path) -> Option<Vec<Vec<u8>>> {
    const NAME_AT: usize = 46;
    let bytes = std::fs::read(jar).ok()?;
    let end = bytes.windows(4).rposition(|it| it == b"PK\x05\x06")?;
    let start = u32::from_le_bytes(*bytes.get(end + 16..)?.first_chunk()?);

    let mut rest = bytes.get(start as usize..end)?;
    let mut names = Vec::new();
    while rest.starts_with(b"PK\x01\x02") {
        let header: &[u8; NAME_AT] = rest.first_chunk()?;
        let [name, extra, comment] =
            [28, 30, 32].map(|at| usize::from(u16::from_le_bytes([header[at], header[at + 1]])));
        names.push(rest.get(NAME_AT..NAME_AT + name)?.to_vec());
        rest = rest.get(NAME_AT + name + extra + comment..)?;
    }
    names.retain(|name| name.ends_with(b".class") && !name.ends_with(b"module-info.class"));
    Some(names)
}
