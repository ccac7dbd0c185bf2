//! Tests with a folder of release 0.2.0: shard 1 of 2, killed after seed 1 failed and seed 3 passed.

use std::fs;
use std::num::NonZeroUsize;
use std::process::Command;

use tempfile::TempDir;

use super::journal::JOURNAL;
use super::*;

const OLD_SETUP: &str = include_str!("release-0.2.0/setup.json");
const OLD_JOURNAL: &str = include_str!("release-0.2.0/runs.ndjson");

fn old_folder() -> TempDir {
    let folder = tempfile::tempdir().unwrap();
    fs::write(folder.path().join(SETUP), OLD_SETUP).unwrap();
    fs::write(folder.path().join(JOURNAL), OLD_JOURNAL).unwrap();
    folder
}

fn build(version: &str) -> Build {
    Build::new(version, "abc")
}

/// The same campaign, as another version lays it out.
fn setup_of(version: &str) -> CampaignSetup {
    let old: CampaignSetup = serde_json::from_str(OLD_SETUP).unwrap();
    CampaignSetup { build: build(version), scenario: format!("\n{}", old.scenario), alerts_digest: 1, ..old }
}

/// Continues with workers that give up on every run.
fn run(folder: &Path, setup: CampaignSetup, last_seed: u64) -> Result<Campaign, CampaignError> {
    let mut worker = Command::new("sh");
    worker.args(["-c", r#"read -r job; echo '{"Broke":{"Aborted":{"kind":"Livelock","message":"no"}}}'"#]);
    let mut pool = Pool::new(worker, NonZeroUsize::MIN, Duration::from_secs(600));

    let mut campaign = Campaign::open(folder, setup, last_seed, None, false)?;
    campaign.run(&mut pool, last_seed, Duration::MAX, &mut |_| ())?;
    Ok(campaign)
}

fn versions(campaign: &Campaign) -> Vec<String> {
    let line = |it: &BuildRuns| {
        format!("{}: {}/{} in {}-{}", it.version, it.failed, it.runs, it.first_seed, it.last_seed)
    };
    campaign.summary().versions.iter().map(line).collect()
}

#[test]
fn a_cause_counts_as_tolerated_only_in_a_run_that_passed() {
    let mut summary = CampaignSummary::new("s".to_owned(), Default::default());
    for line in OLD_JOURNAL.lines().take(2) {
        let mut entry: Entry = serde_json::from_str(line).unwrap();
        entry.facts.tolerated = vec!["silent-coordinator".to_owned()];
        summary.add(&entry, "", &build("0.6.0"), &build("0.6.0"));
    }

    assert_eq!((summary.runs, summary.failed, summary.tolerated["silent-coordinator"]), (2, 1, 1));
}

#[test]
fn an_earlier_campaign_is_continued_and_each_run_keeps_its_version() {
    let folder = old_folder();
    drop(run(folder.path(), setup_of("0.3.0"), 5).unwrap());
    let campaign = run(folder.path(), setup_of("0.4.0"), 9).unwrap();

    assert_eq!(versions(&campaign), ["0.2.0: 1/2 in 1-3", "0.3.0: 1/1 in 5-5", "0.4.0: 2/2 in 7-9"]);
    assert_eq!(campaign.summary().groups[0].found_by.as_deref(), Some("0.2.0 (86d774b60d51)"));
    assert!(fs::read_to_string(folder.path().join(JOURNAL)).unwrap().starts_with(OLD_JOURNAL));
}

#[test]
fn the_grid_has_the_runs_of_an_earlier_release_and_those_that_crashed() {
    let folder = old_folder();
    run(folder.path(), setup_of("0.3.0"), 5).unwrap().conclude(false).unwrap();

    let page = fs::read_to_string(folder.path().join(PAGE)).unwrap();
    let (_, row) = page.split_once("faults not recorded").unwrap();
    for words in ["seed 1: failure 1", "seed 3: passed", "seed 5: failure 2", "2 of 3 failed"] {
        assert!(row.contains(words), "{words} in {row}");
    }
}

#[test]
fn only_an_earlier_release_may_have_kept_fewer_bounds() {
    let with_bound = |version, max: u32| {
        let mut file: toml::Table = setup_of(version).scenario.parse().unwrap();
        trial_scenarios::write::section(&mut file, "expect").insert("read_again_max".to_owned(), max.into());
        CampaignSetup { scenario: file.to_string(), ..setup_of(version) }
    };

    assert_eq!(setup_of("0.4.0").unlike(&with_bound("0.5.0", 0)), None);
    assert!(setup_of("0.5.0").unlike(&with_bound("0.5.0", 0)).is_some());
    assert!(with_bound("0.4.0", 1).unlike(&with_bound("0.5.0", 0)).is_some());
}

#[test]
fn a_campaign_that_only_other_builds_have_run_gives_no_verdict() {
    let folder = old_folder();
    let opened = Campaign::open(folder.path(), setup_of("0.3.0"), 3, None, false);
    assert!(matches!(opened, Err(CampaignError::AnsweredByOtherBuild(..))));

    let campaign = run(folder.path(), setup_of("0.3.0"), 5).unwrap();
    assert_eq!(campaign.summary().groups[1].evidence, "no");
    drop(campaign);
    assert!(Campaign::open(folder.path(), setup_of("0.3.0"), 5, None, false).is_ok());
}

#[test]
fn the_coverage_of_an_earlier_campaign_keeps_its_meaning() {
    let folder = old_folder();
    let campaign = Campaign::open(folder.path(), setup_of("0.3.0"), 9, None, false).unwrap();

    // A journal numbers the points of coverage, so new ones must come last.
    let reached = campaign.summary().coverage.iter().flat_map(|area| area.reached.keys());
    let as_reported_then = "down, leader, leader -> down, active, active -> down, down, down -> starting, starting, starting -> \
        active, starting -> down, in-sync, offline, broker-started, broker-unfenced, client-error, \
        controller-activated, controller-fenced-broker, controller-unfenced-broker, leader-elected, \
        partition-follower, partition-leader, quorum-election-started, quorum-leader-elected, recovered, \
        topic-created, unclean-leader-elected";
    assert_eq!(reached.cloned().collect::<Vec<_>>().join(", "), as_reported_then);
}

#[test]
fn shards_of_different_versions_are_merged() {
    let old = old_folder();
    let [again, other, merged] = [(); 3].map(|()| tempfile::tempdir().unwrap());
    drop(run(again.path(), setup_of("0.3.0"), 1).unwrap());
    drop(run(other.path(), CampaignSetup { shard: "2/2".parse().ok(), ..setup_of("0.3.0") }, 4).unwrap());

    let sources = [&old, &again, &other, &old].map(|folder| folder.path().to_owned());
    let campaign = Campaign::merge(&sources, &build("0.3.0"), merged.path(), None).unwrap();
    assert_eq!(versions(&campaign), ["0.2.0: 1/2 in 1-3", "0.3.0: 3/3 in 1-4"]);
    assert!(!campaign.summary().finished, "the old shard was killed");
}

#[test]
fn the_runs_of_a_later_version_are_left_alone() {
    let continued = old_folder();
    let [begun, merged] = [(); 2].map(|()| tempfile::tempdir().unwrap());
    for folder in [continued.path(), begun.path()] {
        drop(run(folder, setup_of("0.4.0"), 5).unwrap());
        let journal = fs::read(folder.join(JOURNAL)).unwrap();

        let opened = Campaign::open(folder, setup_of("0.3.0"), 9, None, false);
        assert!(matches!(opened, Err(CampaignError::NewerBuild(..))));
        let merged = Campaign::merge(&[folder.to_owned()], &build("0.3.0"), merged.path(), None);
        assert!(matches!(merged, Err(CampaignError::NewerBuild(..))));
        assert_eq!(fs::read(folder.join(JOURNAL)).unwrap(), journal);
    }
}

#[test]
fn a_campaign_of_one_version_names_none() {
    let folder = tempfile::tempdir().unwrap();
    drop(run(folder.path(), setup_of("0.3.0"), 1).unwrap());

    for (file, key) in [(SUMMARY, "\"versions\""), (SUMMARY, "\"found_by\""), (JOURNAL, "\"build\"")] {
        assert!(!fs::read_to_string(folder.path().join(file)).unwrap().contains(key), "{key}");
    }
}

#[test]
fn stored_alert_flags_keep_their_bytes() {
    let flags = r#"["--alerts","/r.yml","--exporter","strimzi,0.20","--scrape-interval","5s","--metrics-label","a=b=c","--kubernetes=k/c"]"#;
    let setup: CampaignSetup =
        serde_json::from_str(&OLD_SETUP.replace("\"alerts\": []", &format!("\"alerts\": {flags}"))).unwrap();

    assert_eq!(setup.alerts.labels, [("a".to_owned(), "b=c".to_owned())]);
    assert_eq!(serde_json::to_value(&setup).unwrap()["alerts"].to_string(), flags);
}

#[test]
fn a_job_is_not_collected_over_a_whole_result() {
    let (shard, merged) = (old_folder(), tempfile::tempdir().unwrap());
    assert!(Inbox::resume(merged.path(), None, "job").is_ok());

    drop(Campaign::merge(&[shard.path().to_owned()], &build("0.5.0"), merged.path(), None).unwrap());
    assert!(matches!(Inbox::resume(merged.path(), None, "job"), Err(CampaignError::Collected(_))));
}

#[test]
fn the_junit_file_may_not_replace_another_result() {
    let parent = tempfile::tempdir().unwrap();
    let new = parent.path().join("new");
    let check = |name| folder::check(&new, Some(&new.join(name)));

    for name in
        [JOURNAL, SETUP, SUMMARY, PAGE, "plans/seed-1.toml", "failures/a/shrunk.json", "before/runs.ndjson"]
    {
        assert!(matches!(check(name), Err(CampaignError::JunitOverResult(_))), "{name}");
    }
    for name in [JUNIT, "mine", "failures/mine.xml"] {
        check(name).unwrap();
    }
}
