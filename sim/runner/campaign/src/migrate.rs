//! Brings the campaigns of earlier releases into today's form as they are read. `trial-scenarios` migrates the
//! scenarios in them.

use serde::{Deserialize, Deserializer};
use toml::Value;
use trial_node::Symptom;
use trial_reports::promise::HarmKind;
use trial_reports::{Demand, ExpectationId};
use trial_runner::spec::Build;
use trial_scenarios::write::section;
use trial_text::quantity::parse_span;

use crate::campaign::{CampaignSetup, Entry};
use crate::failure::AbortKind;
use crate::{Finding, RunFailure};

/// Names the build in a campaign's folder. The first release had no campaigns, so 0.1.0 stands for the second.
pub(crate) fn campaign_build(version: &str, commit: &str) -> Build {
    Build::new(if version == "0.1.0" { "0.2.0" } else { version }, commit)
}

/// Reads a finding. Releases before 0.6.0 stored their fixes only as a numbered list, with each command indented
/// below its fix.
pub(crate) fn finding<'de, D: Deserializer<'de>>(from: D) -> Result<Finding, D::Error> {
    let mut finding = Finding::deserialize(from)?;
    if finding.fix.is_none() {
        let command = finding.fixes.get(1).and_then(|line| line.strip_prefix("   "));
        finding.fix_command = command.map(str::to_owned);
        finding.fix = finding.fixes.first().map(|line| line.trim_start_matches("1. ").to_owned());
    }
    Ok(finding)
}

/// Fills in what a line of a journal lacks.
pub(crate) fn entry(entry: &mut Entry) {
    if let (Some((RunFailure::Expectation(unmet), _)), None) = (&entry.failure, &entry.expectation) {
        entry.expectation = guarantee(&unmet.what);
    }

    // Releases before 0.5.0 counted only the faults before the first violation.
    let facts = &mut entry.facts;
    facts.evidence.struck.get_or_insert(facts.faults as u64);

    if let (Some(why), None) = (&facts.evidence.longest_wait, &facts.evidence.bugs_in_longest_wait) {
        facts.evidence.bugs_in_longest_wait = Some(named_bugs(why, &facts.tolerated));
    }
}

/// Finds the part of a guarantee that a sentence stands for. Releases up to 0.6.0 stored no id beside it.
fn guarantee(what: &str) -> Option<ExpectationId> {
    let (claim, end) = what.split_once(" on the way to ")?;
    let id = match claim {
        "no record is lost" => Demand::NoHarm(HarmKind::Lost).id(),
        "no record is duplicated" => Demand::NoHarm(HarmKind::Twice).id(),
        "no aborted record is delivered" => Demand::NoHarm(HarmKind::Invented).id(),
        "no result changes" => Demand::NoHarm(HarmKind::Changed).id(),
        "records stay in order" => Demand::NoHarm(HarmKind::OutOfOrder).id(),
        "records get through" => Demand::Delivers.id(),
        "writes continue" => Demand::WritesContinue.id(),
        _ => {
            Demand::Recovers.id().bounded(parse_span(claim.strip_prefix("recovery takes at most ")?).ok()?.0)
        }
    };
    Some(id.of(end))
}

/// Picks the known `causes` that the sentences on a wait name. Releases up to 0.6.0 did not list them.
fn named_bugs(why: &str, causes: &[String]) -> Vec<String> {
    causes.iter().filter(|cause| why.contains(&format!("({cause})"))).cloned().collect()
}

/// Returns true if two setups come from the same file. Releases before 0.5.0 kept fewer of its bounds, and did not list
/// the others.
pub(crate) fn only_lacks_bounds(earlier: &CampaignSetup, later: &CampaignSetup) -> bool {
    let apart = |setup: &CampaignSetup| {
        let mut file = setup.masked()?;
        section(&mut file, "nemesis").remove("dropped");
        let expect = section(&mut file, "expect");
        let mut bounds = expect.clone();
        expect.retain(|key, _| key == "allow" || key == "checkers");
        bounds.retain(|key, _| !expect.contains_key(key));
        Some((file, Value::Table(bounds)))
    };
    let is_old = ["0.2.", "0.3.", "0.4."].iter().any(|release| earlier.build.version.starts_with(release));
    is_old
        && apart(earlier)
            .zip(apart(later))
            .is_some_and(|((own, few), (other, more))| own == other && includes(&more, &few))
}

/// Returns true if `whole` has all that `part` has.
fn includes(whole: &Value, part: &Value) -> bool {
    match (whole, part) {
        (Value::Table(whole), Value::Table(part)) => {
            part.iter().all(|(key, part)| whole.get(key).is_some_and(|it| includes(it, part)))
        }
        (Value::Array(whole), Value::Array(part)) if part.iter().all(Value::is_table) => {
            part.iter().all(|part| whole.iter().any(|it| includes(it, part)))
        }
        _ => whole == part,
    }
}

/// Release 0.2.0 made a label from the first six words of a message that have no digit, so some have a name in them.
/// Each row has the start of a label, a phrase in it, and their meaning. The first match counts.
const SYMPTOMS: &[(&str, &str, Symptom)] = &[
    ("client ", "is not running", Symptom::ClientDown),
    ("", "is not running", Symptom::BrokerDown),
    ("is not in quorum epoch", "", Symptom::OldQuorumEpoch),
    ("has metadata up to", "", Symptom::MetadataBehind),
    ("the transaction of ", "", Symptom::TransactionOpenAtCoordinator),
    ("group ", "", Symptom::GroupRebalancing),
    ("producer has unacknowledged", "", Symptom::ProducerWaiting),
    ("", " failed on", Symptom::ServiceFailed),
    ("", " is still looking up", Symptom::ServiceStarting),
    ("", " is still rebalancing", Symptom::ServiceRebalancing),
    ("", " has uncommitted work", Symptom::ServiceUncommitted),
    ("", " is behind in", Symptom::ServiceBehind),
    ("", " has no active task", Symptom::ServiceUnassigned),
];

/// Reads a symptom's label that is none of today's.
pub(crate) fn symptom(label: &str) -> Symptom {
    let found = SYMPTOMS.iter().find(|(start, phrase, _)| label.starts_with(start) && label.contains(phrase));
    found.map_or(Symptom::Other, |(.., symptom)| *symptom)
}

/// Reads a crash's label of release 0.2.0. Returns `None` for one that is still written the same way.
pub(crate) fn abort(label: &str) -> Option<AbortKind> {
    let is_unchanged =
        |rest: &str| [" sent a", " steps without", " reading a log"].iter().any(|it| rest.contains(it));

    if label.starts_with("fault at") {
        Some(AbortKind::UnfitFault)
    } else if label.starts_with("the worker's record") {
        Some(AbortKind::UnreadableRecord)
    } else {
        (label.starts_with("seed ") && !is_unchanged(label)).then_some(AbortKind::Sockets)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_finding_of_an_earlier_release_has_a_cause_and_a_fix() {
        let stored = r#"{"why": ["Lost because of acks=1.", "A step."], "cures": ["1. With acks=all.", "   trial run a"]}"#;
        let finding = finding(&mut serde_json::Deserializer::from_str(stored)).unwrap();
        assert_eq!(finding.cause(), Some("Lost because of acks=1."));
        assert_eq!(finding.fix(), Some(("With acks=all.", Some("trial run a"))));
    }

    #[test]
    fn a_stored_part_of_a_guarantee_gets_its_id() {
        let lost = Demand::NoHarm(HarmKind::Lost).id().of("group a");
        assert_eq!(guarantee("no record is lost on the way to group a"), Some(lost));
        assert_eq!(guarantee("loses at most 3 records"), None);

        for seconds in [30, 90, 900, 3_600] {
            let max = trial_node::Span::from_secs(seconds);
            let what = format!("recovery takes at most {} on the way to topic b", max.in_words());
            assert_eq!(guarantee(&what), Some(Demand::Recovers.id().bounded(max.0).of("topic b")), "{what}");
        }
    }
}
