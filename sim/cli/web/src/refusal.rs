//! Hands an error to the page.

use serde::Serialize;
use trial_runner::RunError;
use trial_runner::spec::SpecError;
use trial_scenarios::secret::Mask;
use trial_share_link::LinkError;
use wasm_bindgen::JsValue;

/// The reasons why the module did not do as asked.
#[derive(Debug, Serialize)]
pub struct Refusal {
    pub(crate) problems: Vec<Problem>,
    /// True if the run may work outside a browser.
    pub(crate) is_too_large: bool,
}

#[derive(Debug, Serialize)]
pub(crate) struct Problem {
    /// The line of the scenario, from 1.
    pub line: Option<usize>,
    pub what: String,
}

impl Refusal {
    pub(crate) fn new(what: String) -> Refusal {
        let what = Mask::default().text(&what);
        Refusal { problems: vec![Problem { line: None, what }], is_too_large: false }
    }

    pub(crate) fn too_large(what: String) -> Refusal {
        Refusal { is_too_large: true, ..Refusal::new(what) }
    }
}

impl<E: std::error::Error + Send + Sync + 'static> From<E> for Refusal {
    fn from(error: E) -> Refusal {
        let error = anyhow::Error::new(error);
        if let Some(LinkError::Spec(SpecError::Scenario(error))) = error.downcast_ref() {
            let all = [(error.line, error.what.clone())].into_iter().chain(error.more.clone());
            let problems = all.map(|(line, what)| Problem { line: Some(line), what }).collect();
            return Refusal { problems, is_too_large: false };
        }

        let is_too_large =
            matches!(error.downcast_ref(), Some(RunError::TooLarge(_) | RunError::OutOfMemory(_)));
        Refusal { is_too_large, ..Refusal::new(format!("{error:#}")) }
    }
}

impl From<Refusal> for JsValue {
    fn from(refusal: Refusal) -> JsValue {
        serde_json::json!(refusal).to_string().into()
    }
}
