//! Reads what the sessions of earlier releases mean by their headers.

use trial_runner::BatchHashing;
use trial_runner::spec::Build;

/// Names the build in a header. Release 0.2.0 still called itself 0.1.0, but it was the first to write a revision.
pub(super) fn build(version: &str, commit: &str, revision: Option<u32>) -> Build {
    let is_second = version == "0.1.0" && (revision.is_some() || commit.starts_with("86d774b"));
    Build::new(if is_second { "0.2.0" } else { version }, commit)
}

/// Returns the way in which a version of the format hashes batches. Releases up to 0.5.0 wrote version 1.
pub(super) fn batch_hashing(version: u32) -> BatchHashing {
    if version == 1 { BatchHashing::Whole } else { super::BATCH_HASHING }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_second_release_gets_its_own_name() {
        assert_eq!(build("0.1.0", "03d19e2", None).to_string(), "0.1.0 (03d19e2)");
        assert_eq!(build("0.1.0", "86d774b", Some(2)).to_string(), "0.2.0 (86d774b)");
    }
}
