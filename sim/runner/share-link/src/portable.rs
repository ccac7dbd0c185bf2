//! Turns a run into one that needs no file and gives away no secret.

use trial_runner::spec::ScenarioSource;
use trial_runner::spec::options::InLink;
use trial_runner::{Capture, Preloaded, PreparedRun, RunSpec};
use trial_scenarios::secret::Mask;
use trial_scenarios::{Scenario, Setting, Variant};
use trial_sorted::SortedMap;

use crate::address::{NAME_CHARS_MAX, is_plain};
use crate::{Choices, Link, LinkError, VERSION};

impl Link {
    /// Describes a run as a link that is known to open.
    ///
    /// # Errors
    /// [`LinkError`] if the run needs something that a link cannot hold.
    pub fn of(spec: &RunSpec) -> Result<Link, LinkError> {
        // Faults are left out by their numbers, which the others keep, so the text must still have them all.
        let mut with_all_faults = spec.clone();
        with_all_faults.changes.without_faults.clear();
        let scenario = with_all_faults.scenario()?;
        refuse_unportable(spec, &scenario)?;

        let mut link = by_name(spec).unwrap_or_else(|| written_out(spec, &scenario));
        let is_usual = scenario.all_variants().first() == Some(&scenario.variant());
        link.choices.variant = if is_usual { Variant::default() } else { scenario.variant() };

        PreparedRun::new(&link.spec()?, Preloaded::default(), Capture::default())?;
        link.address("")?;
        Ok(link)
    }

    fn new(name: String, seed: u64, choices: Choices) -> Link {
        Link { name, seed, choices, trace: None, version: VERSION.to_owned(), has_stand_ins: false }
    }
}

fn refuse_unportable(spec: &RunSpec, scenario: &Scenario) -> Result<(), LinkError> {
    let obstacles = [
        (spec.engine.is_real(), "a real cluster"),
        (spec.corpus.is_some(), "--payload"),
        (!spec.alerts.rules.is_empty(), "--alerts"),
        (spec.session.is_some(), "a recorded session"),
        (scenario.cluster.bug.is_some(), "a bug that is put back"),
        (scenario.machine.machines.is_some(), "a file of machines"),
    ];
    let options = spec.given_options().into_iter().map(|it| (matches!(it.in_link, InLink::Refused), it.flag));

    obstacles
        .into_iter()
        .chain(options)
        .find(|(applies, _)| *applies)
        .map_or(Ok(()), |(_, what)| Err(LinkError::Unportable(what)))
}

/// Returns the short link of a built-in scenario, unless a change has a secret or names a file.
fn by_name(spec: &RunSpec) -> Option<Link> {
    let ScenarioSource::Catalog(name) = &spec.source else { return None };
    // A mask leaves the passwords of users alone.
    let names_user = |setting: &Setting| setting.to_string().to_lowercase().contains("user");
    let set = &spec.changes.set;
    let is_public = !set.iter().any(names_user) && spec.shown_settings(&Mask::default()) == *set;

    let link = Link::new(name.clone(), spec.seed, Choices::of(spec));
    (spec.changes.drawn.is_none() && is_public && link.spec().is_ok()).then_some(link)
}

fn written_out(spec: &RunSpec, scenario: &Scenario) -> Link {
    let passwords = scenario.each_cluster().flat_map(|it| it.cluster.users.values().cloned());
    // Clusters may have users of the same name.
    let numbered = SortedMap::from_iter(passwords.enumerate().map(|(index, it)| (index.to_string(), it)));
    let text = scenario.masked_text(&Mask::standing_in(&numbered));
    let has_stand_ins = text != scenario.masked_text(&scenario.mask());

    let label = scenario.name.replace(|c| !is_plain(c), "-");
    let label = label[..label.len().min(NAME_CHARS_MAX)].trim_matches('-');
    let name = if label.is_empty() { "scenario" } else { label };

    let mut written = RunSpec::new(ScenarioSource::generated(text), spec.seed);
    written.changes.without_faults.clone_from(&spec.changes.without_faults);
    Link { has_stand_ins, ..Link::new(name.to_owned(), spec.seed, Choices::of(&written)) }
}
