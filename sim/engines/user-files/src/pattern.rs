//! Patterns for names below a folder, such as `record.json` and `tries/*.trial`. Only the last part may have a `*`.

use std::path::Path;

use trial_text::wildcard::matches;

/// Lists the names of all that exists in `folder` and matches, links included.
pub(crate) fn expand(folder: &Path, pattern: &str) -> Vec<String> {
    if !pattern.contains('*') {
        return Vec::from_iter(folder.join(pattern).symlink_metadata().ok().map(|_| pattern.to_owned()));
    }

    let inner = &pattern[..pattern.rfind('/').map_or(0, |slash| slash + 1)];
    let entries = folder.join(inner).read_dir().into_iter().flatten().flatten();
    let names = entries.filter_map(|entry| Some(format!("{inner}{}", entry.file_name().to_str()?)));
    names.filter(|name| matches(pattern, name) && !name.contains('\n')).collect()
}
