//! The choice of a build of Apache Kafka.

use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};
use trial_node::KafkaVersion;
use trial_scenarios::Scenario;
use trial_text::version::numbers;

/// The last release of each version that runs, although the simulator lacks it.
const OLDER: [&str; 3] = ["3.6.2", "3.7.2", "3.8.1"];

/// A build as flags name it. By default, it is the release that the simulator follows for the scenario.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct KafkaChoice {
    /// A version or a release, as it was typed.
    pub release: Option<String>,
    /// An installation or a built checkout.
    pub home: Option<PathBuf>,
    /// The jars that go first on the class path.
    pub patches: Vec<PathBuf>,
}

/// Returns the version that the simulator and the clients follow beside a release, if Trial can run that.
pub fn simulated_version(release: &str) -> Option<KafkaVersion> {
    match numbers(plain(release))[..] {
        [major @ 3, minor @ 6..=9, ..] | [major @ 4..=5, minor, ..] => {
            Some(KafkaVersion::nearest((major, minor)))
        }
        _ => None,
    }
}

impl KafkaChoice {
    /// Returns its flags.
    pub fn words(&self) -> Vec<String> {
        let with_path = |flag: &str, path: &Path| [flag.to_owned(), path.display().to_string()];
        let release = self.release.iter().flat_map(|it| ["--kafka".to_owned(), it.clone()]);
        let home = self.home.iter().flat_map(|it| with_path("--kafka-home", it));
        release.chain(home).chain(self.patches.iter().flat_map(|it| with_path("--patch", it))).collect()
    }

    /// Returns the release to download, with all three of its numbers.
    pub fn exact_release(&self, scenario: Option<&Scenario>) -> String {
        let version = scenario.map(|it| it.behavior().kafka());
        let typed =
            self.release.clone().or_else(|| scenario?.values_in(&["cluster"]).remove("cluster.kafka"));
        let Some(typed) = typed.filter(|it| version.is_none() || simulated_version(it) == version) else {
            return version.unwrap_or_default().release().to_owned();
        };

        let typed = plain(&typed);
        let [major, minor] = numbers(typed)[..] else { return typed.to_owned() };
        let mut known = OLDER.into_iter().chain(KafkaVersion::ALL.map(KafkaVersion::release));
        known
            .find(|it| numbers(it).starts_with(&[major, minor]))
            .map_or_else(|| format!("{major}.{minor}.0"), str::to_owned)
    }
}

fn plain(typed: &str) -> &str {
    typed.trim().trim_start_matches(['v', 'V'])
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_version_stands_for_a_release() {
        for (typed, release, version) in [
            ("3.7", "3.7.2", "3.9"),
            (" v3.6.0", "3.6.0", "3.9"),
            ("4.1.x", "4.1.1", "4.1"),
            ("4.5", "4.5.0", "4.4"),
        ] {
            let choice = KafkaChoice { release: Some(typed.to_owned()), ..KafkaChoice::default() };
            assert_eq!(
                (&*choice.exact_release(None), simulated_version(typed).unwrap().name()),
                (release, version)
            );
        }
        assert_eq!(["3.5.2", "7.9", "4", "trunk"].map(simulated_version), [None; 4]);
    }
}
