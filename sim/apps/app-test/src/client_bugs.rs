//! Recognises the bugs of client libraries that Trial has reproduced. `scenarios/apps/clients` has an application for each.
//!
//! To add a bug of a client, write its rule here, and an entry in `scenarios/apps/clients`.

use trial_node::Request;
use trial_promises::HarmKind;
use trial_wire::{ApiKey, ErrorCode, RequestKind};

use crate::chain::{Step, Verb};
use crate::diagnosis::Evidence;
use crate::mistake::Advice;
use crate::tries::Script;

type Release = [u32; 3];

/// Before 1.47.0, sarama gives `dev` or the application's version for its own. KafkaJS gives none.
const UNTOLD: Release = [0; 3];
const UNMENDED: Release = [u32::MAX; 3];

/// A client library, as it calls itself on the wire.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) struct Library {
    name: &'static str,
    release: Release,
}

/// A bug, and the tries that can show it.
struct ClientBug {
    library: &'static str,
    /// The earliest release to suspect, and the one that mends it.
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
        library: "librdkafka",
        releases: [[1, 2, 0], [1, 5, 3]],
        harms: &[HarmKind::Invented],
        fits: |it| !it.conduct.reads_uncommitted && has_step(it, |step| step.verb == Verb::AbortedInput),
        what: "delivers aborted records if they are compressed",
    },
    ClientBug {
        library: "librdkafka",
        releases: [[2, 4, 0], [2, 8, 0]],
        harms: &[],
        fits: |it| has_step(it, |step| step.verb == Verb::Error && step.api == Some(ApiKey::Metadata)),
        what: "stops fetching a partition that has dropped out of the metadata and come back",
    },
    ClientBug {
        library: "kafka-python",
        releases: [[3, 0, 0], [3, 0, 6]],
        harms: &[],
        fits: validates_after_new_leader,
        what: "validates its position again at every poll after a change of leaders, and then seldom fetches",
    },
    ClientBug {
        library: "kafka-python",
        releases: [[3, 0, 0], [3, 0, 9]],
        harms: &[],
        fits: |it| {
            matches!(it.script, Script::Join(_) | Script::Error(..))
                || has_step(it, |step| step.verb == Verb::Join || step.api == Some(ApiKey::Heartbeat))
        },
        what: "stops fetching the partitions that it keeps in a rebalance, if it has a listener",
    },
    ClientBug {
        library: "aiokafka",
        releases: [[0, 5, 0], [0, 8, 0]],
        harms: &[],
        fits: |it| has_step(it, |step| step.verb == Verb::Gaps),
        what: "fails at the marker of an aborted transaction that has no records",
    },
    ClientBug {
        library: "franz-go",
        releases: [[1, 21, 0], [1, 21, 4]],
        harms: &[HarmKind::Lost],
        fits: |it| it.conduct.aborts > 0 && it.conduct.apis.contains(&ApiKey::OffsetForLeaderEpoch),
        what: "undoes the rewind after an abort while it validates its position with a new leader",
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
        library: "librdkafka",
        releases: [[1, 2, 0], [1, 7, 0]],
        harms: &[HarmKind::Invented],
        fits: |it| !it.conduct.reads_uncommitted && has_step(it, |step| step.verb == Verb::EmptyTransaction),
        what: "delivers aborted records that follow an empty transaction",
    },
    ClientBug {
        library: "librdkafka",
        releases: [[2, 1, 0], [2, 3, 0]],
        harms: &[],
        fits: validates_after_new_leader,
        what: "stops fetching a partition whose leader changes while it validates its position",
    },
    ClientBug {
        library: "kafka-python",
        releases: [[2, 1, 0], [2, 2, 3]],
        harms: &[],
        fits: |it| has_step(it, |step| step.error == Some(ErrorCode::FetchSessionIdNotFound)),
        what: "stops fetching from a broker that has dropped its fetch session",
    },
    ClientBug {
        library: "aiokafka",
        releases: [[0, 8, 0], [0, 11, 0]],
        harms: &[],
        fits: |it| matches!(it.script, Script::Pause(..)) || has_step(it, |step| step.verb == Verb::Pause),
        what: "stops fetching if a rebalance follows a failed fetch",
    },
    ClientBug {
        library: "franz-go",
        releases: [[1, 20, 0], [1, 21, 0]],
        harms: &[],
        fits: |it| has_step(it, |step| step.verb == Verb::Error && step.api == Some(ApiKey::OffsetFetch)),
        what: "never fetches its partitions if an error outlasts the retries of OffsetFetch",
    },
    ClientBug {
        library: "sarama",
        releases: [UNTOLD, [1, 46, 0]],
        harms: &[],
        fits: |it| has_step(it, |step| step.verb == Verb::Gaps),
        what: "never gets past a batch that compaction has emptied",
    },
    ClientBug {
        library: "sarama",
        releases: [UNTOLD, [1, 62, 0]],
        harms: &[HarmKind::OutOfOrder],
        fits: disturbs_writes,
        what: "can change the order of records when it retries",
    },
    ClientBug {
        library: "kafka-python",
        releases: [[3, 0, 0], UNMENDED],
        harms: &[],
        fits: |it| {
            has_step(it, |step| step.verb == Verb::Error && step.api == Some(ApiKey::Metadata))
                && has_step(it, |step| step.api == Some(ApiKey::JoinGroup))
        },
        what: "abandons a rebalance if JoinGroup fails after a transient error in the metadata. Give the application a \
               liveness check",
    },
    ClientBug {
        library: "KafkaJS",
        releases: [UNTOLD, UNMENDED],
        harms: &[],
        fits: |it| has_step(it, |step| step.verb == Verb::Gaps),
        what: "never gets past a batch that compaction has emptied at the end of a segment. Use another client for compacted \
               topics; if your input is not compacted, add --skip gaps",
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
    causes: |step| step.api == Some(ApiKey::OffsetFetch) && is_refusal(step.error),
    what: "a coordinator that refuses OffsetFetch: librdkafka then stalls until a restart (confluentinc/librdkafka#5586)",
}];

/// The open bugs of librdkafka that its requests give away. Faults of brokers cause them by chance.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Hang {
    /// confluentinc/librdkafka#5511.
    SendingOffsets,
    /// confluentinc/librdkafka#5586.
    FetchingOffsets,
    /// The group's leader assigns nothing of a topic whose metadata has an error, and does not notice its return.
    Assigning,
}

/// Returns true for the errors after which librdkafka does not repeat an OffsetFetch.
pub(crate) fn is_refusal(error: Option<ErrorCode>) -> bool {
    matches!(error, Some(ErrorCode::NotCoordinator | ErrorCode::CoordinatorNotAvailable))
}

impl Library {
    pub fn is_known_to_stall_at(self, step: &Step) -> bool {
        OPEN_BUGS.iter().any(|bug| bug.library == self.name && (bug.causes)(step))
    }

    /// Describes the faults that are left out for that reason.
    pub fn spared(self) -> impl Iterator<Item = &'static str> {
        OPEN_BUGS.iter().filter(move |bug| bug.library == self.name).map(|bug| bug.what)
    }

    /// Reads the name and the release from ApiVersions, or from a default client id such as `aiokafka-0.12.0`. KafkaJS shows
    /// only in the name of its assignor.
    pub fn of(request: &Request) -> Option<Library> {
        if let RequestKind::JoinGroup(join) = &*request.body {
            let is_kafkajs = join.protocols.iter().any(|it| it.name.as_str() == "RoundRobinAssigner");
            return is_kafkajs.then_some(Library { name: "KafkaJS", release: UNTOLD });
        }
        let RequestKind::ApiVersions(hello) = &*request.body else { return None };
        let software =
            format!("{}-{}", hello.client_software_name.as_str(), hello.client_software_version.as_str());
        Library::named(&software.replace("kgo", "franz-go")).or_else(|| Library::named(&request.client_id))
    }

    pub fn named(text: &str) -> Option<Library> {
        let release_of = |name: &str| {
            // The bindings of librdkafka give their own name and release first.
            let rest =
                if name == "librdkafka" { text.rsplit_once("rdkafka")?.1 } else { text.strip_prefix(name)? };
            let mut numbers = rest.trim_start_matches(['-', 'v']).split(['.', '-']).map(|it| it.parse().ok());
            let mut release = || Some([numbers.next()??, numbers.next()??, numbers.next()??]);
            match name {
                "sarama" => Some(release().filter(|it| *it >= [1, 47, 0]).unwrap_or(UNTOLD)),
                "KafkaJS" => Some(UNTOLD),
                _ => release(),
            }
        };
        BUGS.iter().find_map(|bug| Some(Library { name: bug.library, release: release_of(bug.library)? }))
    }
}

/// Returns the advice for a failed try, if its library has a bug with this symptom after such a fault.
pub(crate) fn advice(evidence: &Evidence<'_>) -> Option<Advice> {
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
    let (used, remedy) = match (release, bug.releases[1]) {
        (UNTOLD, UNMENDED) => (String::new(), "No release is known to fix it.".to_owned()),
        (_, UNMENDED) => (format!(" {used}"), "No release is known to fix it.".to_owned()),
        (UNTOLD, _) => (" in an old release".to_owned(), format!("Upgrade to {name} {mended} or later.")),
        _ => (format!(" {used}"), format!("Upgrade to {name} {mended} or later.")),
    };
    Some(Advice { cause: format!("This fits a bug of {name}{used}, which {}", bug.what), fix: remedy })
}

/// A long chain has nearly every step, so only a short one is evidence.
fn has_step(evidence: &Evidence<'_>, is_it: fn(&Step) -> bool) -> bool {
    let mut played = evidence.seen.played.iter().flatten();
    played.clone().count() <= 6 && played.any(is_it)
}

fn validates_after_new_leader(evidence: &Evidence<'_>) -> bool {
    evidence.conduct.apis.contains(&ApiKey::OffsetForLeaderEpoch)
        && (matches!(evidence.script, Script::Broker(..) | Script::RollingRestart)
            || has_step(evidence, |step| step.verb == Verb::BrokerMove || step.role.is_some()))
}

fn disturbs_writes(evidence: &Evidence<'_>) -> bool {
    matches!(
        evidence.script,
        Script::Broker(..)
            | Script::RollingRestart
            | Script::RefuseWrites(..)
            | Script::KillWhileRefused(..)
            | Script::CloseAfter(_)
    ) || has_step(evidence, |step| {
        step.api == Some(ApiKey::Produce) || step.role.is_some() || step.verb == Verb::BrokerMove
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::chain::Chain;
    use crate::timeline::{Fact, State};

    #[test]
    fn advice_needs_the_release_the_symptom_and_the_fault() {
        let mended_in = |client, harm, steps: &str| {
            let mut state = State::new(&[Fact::Uses(client), Fact::Harmed(harm, "1")]);
            let chain: Chain = steps.parse().unwrap();
            state.seen.played.clone_from(&chain.rounds);
            Some(advice(&state.evidence(&Script::Chain(chain)))?.fix)
        };
        let unknown = "error:Metadata:UNKNOWN_TOPIC_OR_PARTITION";

        for (client, harm, steps, expected) in [
            ("confluent-kafka-python-2.0.0-rdkafka-1.8.2", HarmKind::Lost, unknown, Some("librdkafka 1.9.0")),
            ("librdkafka-1.9.0", HarmKind::Lost, unknown, None),
            ("librdkafka-1.8.2", HarmKind::Twice, unknown, None),
            ("librdkafka-1.8.2", HarmKind::Lost, "kill:5s", None),
            ("sarama-dev", HarmKind::OutOfOrder, "broker-move", Some("sarama 1.62.0")),
            ("sarama-dev", HarmKind::OutOfOrder, "join", None),
            ("sarama-v1.62.0", HarmKind::OutOfOrder, "broker-move", None),
        ] {
            let expected = expected.map(|release| format!("Upgrade to {release} or later."));
            assert_eq!(mended_in(client, harm, steps), expected, "{client} {harm:?} {steps}");
        }
    }

    #[test]
    fn advice_for_a_stall_names_only_an_upgrade_that_helps() {
        let advice_for = |client, steps: &str| {
            let mut state = State::new(&[Fact::Uses(client)]);
            state.findings.conducts[0].apis.push(ApiKey::OffsetForLeaderEpoch);
            let chain: Chain = steps.parse().unwrap();
            state.seen.played.clone_from(&chain.rounds);
            advice(&state.evidence(&Script::Chain(chain)))
        };
        let unknown = "error:Metadata:UNKNOWN_TOPIC_OR_PARTITION";
        let failed_join = "error:Metadata:LEADER_NOT_AVAILABLE+error:JoinGroup:NOT_COORDINATOR";

        assert!(advice_for("librdkafka-2.1.1", "broker-gone:leader").unwrap().fix.contains("2.3.0 or later"));
        assert!(advice_for("librdkafka-2.6.1", unknown).unwrap().fix.contains("2.8.0 or later"));
        assert_eq!(advice_for("librdkafka-2.3.0", unknown), None);
        assert!(advice_for("kafka-python-3.0.13", failed_join).unwrap().fix.contains("No release"));
        assert_eq!(advice_for("kafka-python-3.0.13", unknown), None);
        assert!(advice_for("kafka-python-3.0.5", "broker-move").unwrap().fix.contains("3.0.6 or later"));
        assert!(
            advice_for("KafkaJS", "cold+gaps").unwrap().cause.contains("of KafkaJS, which never gets past")
        );
        assert_eq!(advice_for("KafkaJS", "broker-move"), None);
    }
}
