//! The forms in which a campaign's folder keeps its build and its alerts.

/// A build as `VERSION COMMIT`.
pub(super) mod build {
    use serde::{Deserialize, Deserializer, Serialize, Serializer};
    use trial_runner::spec::Build;

    pub fn serialize<S: Serializer>(build: &Build, serializer: S) -> Result<S::Ok, S::Error> {
        format!("{} {}", build.version, build.commit).serialize(serializer)
    }

    pub fn deserialize<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Build, D::Error> {
        let text = String::deserialize(deserializer)?;
        let (version, commit) = text.split_once(' ').unwrap_or((&text, ""));
        Ok(crate::migrate::campaign_build(version, commit))
    }
}

/// Like [`build`], for one that may be absent.
pub(super) mod optional_build {
    use serde::{Deserialize, Deserializer, Serialize, Serializer};
    use trial_runner::spec::Build;

    #[derive(Serialize, Deserialize)]
    struct Stored(#[serde(with = "super::build")] Build);

    pub fn serialize<S: Serializer>(build: &Option<Build>, serializer: S) -> Result<S::Ok, S::Error> {
        build.clone().map(Stored).serialize(serializer)
    }

    pub fn deserialize<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Option<Build>, D::Error> {
        Ok(Option::deserialize(deserializer)?.map(|Stored(build)| build))
    }
}

/// Alerts as the flags of `trial run`.
pub(super) mod alert_flags {
    use serde::de::Error;
    use serde::{Deserialize, Deserializer, Serializer};
    use trial_runner::spec::AlertSpec;
    use trial_text::quantity::parse_span;

    pub fn serialize<S: Serializer>(alerts: &AlertSpec, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_seq(alerts.arguments().iter().map(|word| word.to_string_lossy()))
    }

    pub fn deserialize<'de, D: Deserializer<'de>>(deserializer: D) -> Result<AlertSpec, D::Error> {
        parse(Vec::deserialize(deserializer)?).ok_or_else(|| D::Error::custom("unknown flags for alerts"))
    }

    fn parse(words: Vec<String>) -> Option<AlertSpec> {
        let mut alerts = AlertSpec::default();
        let mut words = words.into_iter();
        while let Some(flag) = words.next() {
            match flag.as_str() {
                "--alerts" => alerts.rules.push(words.next()?.into()),
                "--exporter" => alerts.exporter = Some(words.next()?),
                "--scrape-interval" => alerts.scrape_interval = Some(parse_span(&words.next()?).ok()?),
                "--metrics-label" => {
                    let label = words.next()?;
                    let (name, value) = label.split_once('=')?;
                    alerts.labels.push((name.to_owned(), value.to_owned()));
                }
                attached => alerts.kubernetes = Some(attached.strip_prefix("--kubernetes=")?.parse().ok()?),
            }
        }
        Some(alerts)
    }
}
