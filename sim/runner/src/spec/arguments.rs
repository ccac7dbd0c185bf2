//! Writes a spec as the arguments of the command that runs it.

use std::ffi::OsString;
use std::path::Path;

use trial_scenarios::Setting;
use trial_scenarios::secret::Mask;
use trial_text::quantity::format_span;

use super::options::{self, RunOption, Takes};
use super::{AlertSpec, EngineKind, Locate, RealCluster, RunSpec, ScenarioSource};

impl RunSpec {
    /// Returns the arguments with which `trial` repeats the run. They are not quoted for a shell. `mask` hides
    /// the secrets among the settings.
    pub fn arguments(&self, mask: &Mask, locate: Locate<'_>) -> Vec<OsString> {
        let mut words = Words::default();
        if let Some(session) = &self.session {
            // The file has the scenario, the seed and the variant.
            words.pair("replay", locate(session));
            words.0.extend(self.flags(options::OF_REPLAY, mask));
            return words.0;
        }

        match &self.source {
            ScenarioSource::Catalog(name) => words.pair("run", name),
            ScenarioSource::File { path, .. } | ScenarioSource::Stored { path, .. } => {
                words.pair("run", locate(Path::new(path)));
            }
        }
        words.pair("--seed", self.seed.to_string());
        words.0.extend(self.flags(options::ALL, mask));

        words.0.extend(self.alerts.located(locate).arguments());
        if let EngineKind::Real(RealCluster { bootstrap, command_config, registry, existing_topics }) =
            &self.engine
        {
            words.each("--bootstrap", bootstrap);
            words.each("--command-config", command_config.as_deref().map(locate));
            words.each("--registry", registry);
            words.each("--topic", existing_topics);
        }
        words.each("--payload", self.corpus.as_deref().map(locate));
        words.0
    }

    /// Returns its `--set` with only the values that the run needs.
    pub fn shown_settings(&self, mask: &Mask) -> Vec<Setting> {
        let mut settings = self.changes.set.clone();
        if !settings.iter().all(Setting::is_trivial)
            && let Ok(scenario) = self.unedited_scenario()
        {
            settings = scenario.needed_of(&settings);
        }
        settings.iter().map(|setting| setting.masked(mask)).collect()
    }

    /// Returns the flags and values that it has for these options, without secrets.
    pub fn flags(&self, options: &[RunOption], mask: &Mask) -> Vec<OsString> {
        let mut shown = self.clone();
        shown.changes.set = self.shown_settings(mask);

        let mut words = Words::default();
        for option in options {
            for value in (option.values)(&shown) {
                match option.takes {
                    Takes::Nothing => words.0.push(option.flag.into()),
                    _ => words.pair(option.flag, value),
                }
            }
        }
        words.0
    }
}

impl AlertSpec {
    /// Returns the flags with their values.
    pub fn arguments(&self) -> Vec<OsString> {
        let mut words = Words::default();
        words.each("--alerts", &self.rules);
        words.each("--exporter", &self.exporter);
        words.each("--scrape-interval", self.scrape_interval.map(format_span));
        words.each("--metrics-label", self.labels.iter().map(|(name, value)| format!("{name}={value}")));
        // The value of this flag is optional, so it must be attached.
        words.0.extend(self.kubernetes.as_ref().map(|place| format!("--kubernetes={place}").into()));
        words.0
    }
}

#[derive(Default)]
struct Words(Vec<OsString>);

impl Words {
    fn pair(&mut self, flag: &str, value: impl Into<OsString>) {
        self.0.extend([flag.into(), value.into()]);
    }

    fn each(&mut self, flag: &str, values: impl IntoIterator<Item: Into<OsString>>) {
        for value in values {
            self.pair(flag, value);
        }
    }
}
