//! Writes a spec as the arguments of the command that runs it.

use std::ffi::OsString;
use std::path::Path;

use trial_scenarios::Setting;
use trial_scenarios::secret::Mask;
use trial_text::dashed;
use trial_text::quantity::format_span;
use trial_world::Wire;

use super::{AlertSpec, EngineKind, Locate, RealCluster, RunSpec, ScenarioSource};

impl RunSpec {
    /// Returns the arguments with which `trial` repeats the run. They are not quoted for a shell. `mask` hides
    /// the secrets among the settings.
    pub fn arguments(&self, mask: &Mask, locate: Locate<'_>) -> Vec<OsString> {
        let mut words = Words::default();
        if let Some(session) = &self.session {
            // The file has the scenario, the seed and the variant.
            words.pair("replay", locate(session));
            words.edits(self, mask);
            return words.0;
        }

        match &self.source {
            ScenarioSource::Catalog(name) => words.pair("run", name),
            ScenarioSource::File { path, .. } | ScenarioSource::Stored { path, .. } => {
                words.pair("run", locate(Path::new(path)));
            }
        }
        words.pair("--seed", self.seed.to_string());
        words.each("--kafka", self.changes.kafka.map(|kafka| kafka.name()));
        words.each("--group-protocol", self.variant.group_protocol.map(|protocol| protocol.name()));
        words.each("--transaction-version", self.variant.transaction_version.map(|level| level.to_string()));
        if matches!(self.engine, EngineKind::Turmoil | EngineKind::Tcp) {
            words.pair("--engine", self.engine.name());
        }

        words.each("--mend", self.changes.mend.iter().map(|name| dashed(name)));
        words.each("--allow", self.changes.allow.iter().map(|name| dashed(name)));
        words.each("--bug", self.changes.bug.map(|bug| bug.name()));
        words.switch("--nemesis", self.changes.nemesis);
        words.switch("--legacy", self.legacy);
        words.edits(self, mask);

        words.0.extend(self.alerts.located(locate).arguments());
        if let EngineKind::Real(RealCluster { bootstrap, command_config, registry, existing_topics }) =
            &self.engine
        {
            words.each("--bootstrap", bootstrap);
            words.each("--command-config", command_config.as_deref().map(locate));
            words.each("--registry", registry);
            words.each("--topic", existing_topics);
        }
        words.each("--wire", (self.wire == Wire::Bytes).then_some("bytes"));
        words.each("--corpus", self.corpus.as_deref().map(locate));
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

    /// Returns the `--set` and `--without-fault` flags with their values.
    pub fn edit_arguments(&self, mask: &Mask) -> Vec<OsString> {
        let mut words = Words::default();
        words.edits(self, mask);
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

    fn switch(&mut self, flag: &str, is_on: bool) {
        if is_on {
            self.0.push(flag.into());
        }
    }

    fn edits(&mut self, spec: &RunSpec, mask: &Mask) {
        self.each("--set", spec.shown_settings(mask).iter().map(ToString::to_string));
        self.each("--without-fault", spec.changes.without_faults.iter().map(usize::to_string));
    }
}
