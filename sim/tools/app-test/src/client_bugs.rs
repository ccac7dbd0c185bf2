//! Recognises the bugs of client libraries that Trial has reproduced. `scenarios/apps/clients` has an application for each.

use trial_node::Request;
use trial_promises::HarmKind;
use trial_wire::{ApiKey, ErrorCode, RequestKind};

use crate::chain::{Step, Verb};
use crate::diagnosis::Evidence;
use crate::tries::Script;

type Release = [u32; 3];

/// A client library, as it calls itself on the wire.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) struct Library {
    name: &'static str,
    release: Release,
}

/// A bug, and the tries that can show it.
struct ClientBug {
    library: &'static str,
    /// The first release that is known to have it, and the one that mends it.
    releases: [Release; 2],
    /// A stall if empty.
    harms: &'static [HarmKind],
    fits: fn(&Evidence<'_>) -> bool,
    what: &'static str,
}

const BUGS: &[ClientBug] = &[
    ClientBug {
        library: "librdkafka",
        releases: [[2, 1, 0], [2, 1, 1]],
        harms: &[HarmKind::Twice],
        fits: |it| it.conduct.apis.contains(&ApiKey::OffsetForLeaderEpoch),
        what: "delivers records twice while it validates its position after a change of leaders",
    },
    ClientBug {
        library: "librdkafka",
        releases: [[1, 0, 0], [1, 9, 0]],
        harms: &[HarmKind::Lost],
        fits: |it| has_step(it, |step| step.verb == Verb::Error && step.api == Some(ApiKey::Metadata)),
        what: "reuses sequence numbers after a topic seemed to be gone, so that the broker drops new records as retries",
    },
    ClientBug {
        library: "kafka-python",
        releases: [[2, 2, 0], [2, 2, 9]],
        harms: &[HarmKind::Lost, HarmKind::Twice],
        fits: |it| has_step(it, |step| step.api == Some(ApiKey::OffsetFetch)),
        what: "resets its position if the committed offsets are slow to come",
    },
    ClientBug {
        library: "aiokafka",
        releases: [[0, 5, 0], [0, 13, 0]],
        harms: &[],
        fits: |it| {
            it.conduct.transactional_id.is_some() && has_step(it, |step| step.verb == Verb::BrokerGone)
        },
        what: "keeps calling a transaction's coordinator that is gone",
    },
    ClientBug {
        library: "sarama",
        releases: [[1, 31, 0], [1, 62, 0]],
        harms: &[HarmKind::OutOfOrder],
        fits: |_| true,
        what: "can change the order of records when it retries",
    },
];

/// A stall that no release mends, and that a restart ends. Trial's own chains leave out the steps that cause it, since they would
/// fail every application of that library, and hide whatever else the chain might show.
struct OpenBug {
    library: &'static str,
    causes: fn(&Step) -> bool,
    what: &'static str,
}

const OPEN_BUGS: &[OpenBug] = &[OpenBug {
    library: "librdkafka",
    causes: |step| {
        step.api == Some(ApiKey::OffsetFetch)
            && matches!(step.error, Some(ErrorCode::NotCoordinator | ErrorCode::CoordinatorNotAvailable))
    },
    what: "a coordinator that refuses OffsetFetch: librdkafka then stalls until a restart (confluentinc/librdkafka#5586)",
}];

impl Library {
    pub fn is_known_to_stall_at(self, step: &Step) -> bool {
        OPEN_BUGS.iter().any(|bug| bug.library == self.name && (bug.causes)(step))
    }

    /// Describes the faults that are left out for that reason.
    pub fn spared(self) -> impl Iterator<Item = &'static str> {
        OPEN_BUGS.iter().filter(move |bug| bug.library == self.name).map(|bug| bug.what)
    }

    /// Reads the name and the release from ApiVersions, or from a default client id such as `aiokafka-0.12.0`.
    pub fn of(request: &Request) -> Option<Library> {
        let RequestKind::ApiVersions(hello) = &*request.body else { return None };
        let software =
            format!("{}-{}", hello.client_software_name.as_str(), hello.client_software_version.as_str());
        Library::named(&software).or_else(|| Library::named(&request.client_id))
    }

    fn named(text: &str) -> Option<Library> {
        let release_of = |name: &str| {
            // The bindings of librdkafka give their own name and release first.
            let rest =
                if name == "librdkafka" { text.rsplit_once("rdkafka")?.1 } else { text.strip_prefix(name)? };
            let mut numbers = rest.trim_start_matches(['-', 'v']).split(['.', '-']).map(|it| it.parse().ok());
            Some([numbers.next()??, numbers.next()??, numbers.next()??])
        };
        BUGS.iter().find_map(|bug| Some(Library { name: bug.library, release: release_of(bug.library)? }))
    }
}

/// Returns the advice for a failed try, if its library has a bug with this symptom after such a fault.
pub(crate) fn advice(evidence: &Evidence<'_>) -> Option<String> {
    let Library { name, release } = evidence.conduct.library?;
    let harm = evidence.findings.caught.harms.first();
    let bug = BUGS.iter().find(|bug| {
        bug.library == name
            && (bug.releases[0]..bug.releases[1]).contains(&release)
            && harm.map_or(bug.harms.is_empty(), |harm| bug.harms.contains(&harm.kind))
            && (bug.fits)(evidence)
    })?;

    let [used, mended] =
        [release, bug.releases[1]].map(|[major, minor, patch]| format!("{major}.{minor}.{patch}"));
    Some(format!(
        "This fits a bug of {name} {used}, which {}. Upgrade to {name} {mended} or later.",
        bug.what
    ))
}

fn has_step(evidence: &Evidence<'_>, is_it: fn(&Step) -> bool) -> bool {
    matches!(evidence.script, Script::Chain(chain) if chain.steps().any(is_it))
}
