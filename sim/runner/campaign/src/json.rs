//! The JSON files of a campaign or a shrunk case.

use std::path::Path;

use serde::Serialize;
use serde::de::DeserializeOwned;

use crate::CampaignError;
use crate::error::at;

pub(crate) fn to_json(value: &impl Serialize) -> String {
    serde_json::to_string_pretty(value).expect("it is plain data") + "\n"
}

/// Replaces a file that its folder has [reserved](trial_user_files::OutputFolder::reserve).
pub(crate) fn put_json(path: &Path, value: &impl Serialize) -> Result<(), CampaignError> {
    let text = to_json(value);
    trial_user_files::named::replace(path, &mut |out| out.write_all(text.as_bytes())).map_err(at(path))
}

/// Reads a JSON file, if it exists and is intact.
pub(crate) fn get_json<T: DeserializeOwned>(path: &Path) -> Option<T> {
    serde_json::from_str(&std::fs::read_to_string(path).ok()?).ok()
}
