//! The places from which the editor gets a scenario: the catalog, a link and dropped files.

use serde_json::json;
use trial_import::{FailingPart, ImportOptions};
use trial_node::{KafkaFault, KafkaVersion};
use trial_runner::spec::ScenarioSource;
use trial_share_link::Link;
use trial_sorted::SortedMap;
use trial_text::decode_text;
use wasm_bindgen::prelude::wasm_bindgen;

use crate::Refusal;
use crate::form::Form;

/// Lists the built-in scenarios and the versions of Kafka.
#[wasm_bindgen]
pub fn catalog() -> String {
    let scenarios = trial_scenarios::catalog::FILES.iter().map(|(name, text)| {
        let fault = KafkaFault::ALL.iter().find(|fault| name.strip_prefix("kafka-") == Some(fault.name()));
        json!({ "name": name, "text": text, "fault": fault.map(|fault| fault.title()) })
    });

    let catalog = json!({
        "version": env!("CARGO_PKG_VERSION"),
        "kafka": KafkaVersion::ALL.map(KafkaVersion::name),
        "scenarios": Vec::from_iter(scenarios),
        "demo": trial_scenarios::DEMO,
    });
    catalog.to_string()
}

/// Returns the form that a link holds. Its scenario is not checked yet, so that the editor can show a mistake.
///
/// # Errors
/// If the link cannot be read.
#[wasm_bindgen]
pub fn open_link(address: &str) -> Result<String, Refusal> {
    let link: Link = address.parse()?;
    let notes = Vec::from_iter(link.version_note());

    let Link { name, seed, mut choices, .. } = link;
    choices.text = choices.text.or_else(|| ScenarioSource::Catalog(name.clone()).text().map(str::to_owned));
    if choices.text.is_none() {
        let unknown =
            format!("the link names the scenario {name:?}, which is not in the catalog; pick another");
        return Err(Refusal::new([notes, vec![unknown]].concat().join("; ")));
    }
    Ok(json!({ "form": Form { seed: seed.to_string(), choices }, "notes": notes }).to_string())
}

/// The files of one drop.
#[wasm_bindgen]
#[derive(Default)]
pub struct Dropped {
    texts: SortedMap<String, String>,
}

#[wasm_bindgen]
impl Dropped {
    /// Starts without files.
    #[wasm_bindgen(constructor)]
    pub fn new() -> Dropped {
        Dropped::default()
    }

    /// Adds a file in any of the usual encodings.
    pub fn add(&mut self, name: String, bytes: &[u8]) {
        self.texts.insert(name, decode_text(bytes));
    }

    /// Returns the scenario: a TOML file as it is, or else an import in which a leader loses power.
    ///
    /// # Errors
    /// If the files describe no cluster.
    pub fn scenario(self) -> Result<String, Refusal> {
        if let Some((name, text)) = self.texts.iter().find(|(name, _)| name.to_lowercase().ends_with(".toml"))
        {
            let others = if self.texts.len() > 1 { ", and left out the other files" } else { "" };
            return Ok(json!({ "text": text, "notes": [format!("opened {name}{others}")] }).to_string());
        }

        // Not every source has a leader to aim at, and an incident has its own faults.
        let failing = ImportOptions { failure: Some(FailingPart::Broker), ..ImportOptions::default() };
        let imported = match trial_import::from_contents(self.texts.clone(), &failing) {
            Ok(imported) if imported.timeline.is_empty() => imported,
            _ => trial_import::from_contents(self.texts, &ImportOptions::default())?,
        };

        let notes =
            [vec![format!("imported {}", imported.summary)], imported.notes, imported.timeline].concat();
        Ok(json!({ "text": imported.toml, "notes": notes }).to_string())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_compose_file_finds_the_env_file_dropped_with_it() {
        trial_parts::install();
        let compose = "services:\r\n  kafka:\r\n    image: apache/kafka:4.1.1\r\n    environment:\r\n      KAFKA_MESSAGE_MAX_BYTES: ${MAX}\r\n";
        let mut dropped = Dropped::new();
        dropped.add("compose.yaml".to_owned(), compose.as_bytes());
        dropped.add(".env".to_owned(), "\u{feff}MAX=777777\n".as_bytes());

        let scenario = dropped.scenario().unwrap();
        assert!(scenario.contains("777777") && scenario.contains("power_off"), "{scenario}");
    }
}
