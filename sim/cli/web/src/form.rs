//! The run that the page's editor describes.

use serde::{Deserialize, Serialize};
use serde_json::json;
use trial_reports::words::shell_word;
use trial_runner::RunSpec;
use trial_runner::spec::ScenarioSource;
use trial_scenarios::catalog;
use trial_scenarios::secret::Mask;
use trial_share_link::{Choices, Link};
use wasm_bindgen::prelude::wasm_bindgen;

use crate::Refusal;

/// The editor's fields. They always have the scenario's text.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct Form {
    /// As typed; JavaScript's numbers are too small for a seed.
    pub seed: String,
    pub choices: Choices,
}

impl Form {
    pub fn of(spec: &RunSpec) -> Form {
        let choices = Choices { text: spec.source.text().map(str::to_owned), ..Choices::of(spec) };
        Form { seed: spec.seed.to_string(), choices }
    }

    /// Reads a form's JSON. It gets the checks of a link, since it may have come from one.
    pub fn read(json: &str) -> Result<RunSpec, Refusal> {
        let Form { seed, choices } = serde_json::from_str(json)?;
        let Ok(seed) = seed.trim().parse() else {
            return Err(Refusal::new(format!("the seed must be a whole number from 0 to {}", u64::MAX)));
        };

        Ok(match catalog::FILES.iter().find(|(_, text)| choices.text.as_deref() == Some(text)) {
            Some((name, _)) => Choices { text: None, ..choices }.spec(name, seed)?,
            None => choices.spec("scenario", seed)?,
        })
    }
}

/// Checks a form without running it. Returns its notes, its variants and the command for the page at `base`.
///
/// # Errors
/// The form's problems.
#[wasm_bindgen]
pub fn check(form: &str, base: &str) -> Result<String, Refusal> {
    let spec = Form::read(form)?;
    let scenario = spec.unedited_scenario()?;

    let mut notes = scenario.notes_on(&spec.changes.set);
    if !matches!(spec.source, ScenarioSource::Catalog(_)) {
        notes.extend(scenario.notes());
    }
    let variants =
        scenario.all_variants().into_iter().map(|it| json!({ "name": it.to_string(), "value": it }));

    let checked = json!({
        "notes": notes,
        "variants": Vec::from_iter(variants),
        "kafka": spec.source.parse(None).ok().map(|written| written.behavior().kafka().name()),
        "command": command(&spec, base),
    });
    Ok(checked.to_string())
}

/// Returns the command that makes the same run on the user's machine.
pub(crate) fn command(spec: &RunSpec, base: &str) -> String {
    let has_own_text = !matches!(spec.source, ScenarioSource::Catalog(_));
    if has_own_text && let Ok(address) = Link::of(spec).and_then(|link| link.address(base)) {
        return format!("trial run {}", shell_word(&address));
    }

    let words = spec.arguments(&Mask::default(), &|_| "scenario.toml".into());
    format!(
        "trial {}",
        Vec::from_iter(words.iter().map(|word| shell_word(&word.to_string_lossy()))).join(" ")
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    fn form(text: &str) -> String {
        json!({ "seed": " 7 ", "choices": { "text": text, "set": ["about=it's $5"] } }).to_string()
    }

    #[test]
    fn only_an_unedited_scenario_goes_by_its_name() {
        trial_parts::install();
        let (name, text) = catalog::FILES[0];
        let command_of = |text: &str| command(&Form::read(&form(text)).unwrap(), "http://127.0.0.1/");

        assert_eq!(command_of(text), format!(r"trial run {name} --seed 7 --set 'about=it'\''s $5'"));
        let edited = command_of(&text.replace("60s", "50s"));
        assert!(edited.starts_with(&format!("trial run 'http://127.0.0.1/#{name}/seed-7/with-")), "{edited}");
    }

    #[test]
    fn every_problem_has_its_line() {
        trial_parts::install();
        let refusal = Form::read(&form("duration = 5s\n\nname = a\n")).unwrap_err();
        assert_eq!(Vec::from_iter(refusal.problems.iter().map(|problem| problem.line)), [Some(1), Some(3)]);
    }
}
