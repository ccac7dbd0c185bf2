//! The account of one test case, for the terminal and the page. It is no part of the JSON form.

use trial_run_record::promise::HarmKind;

/// A test case, in the parts of an answer.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Account {
    /// Sentences on what went wrong with the records or the application.
    pub happened: Option<String>,
    /// The fault that fired, as a clause in the past tense.
    pub fault: Option<String>,
    /// True if that clause has the application as its subject, so that `cause` can say `it`.
    pub fault_names_application: bool,
    /// The kind of that fault, in the plural: `kills`.
    pub fault_kind: Option<&'static str>,
    /// Sentences on the mistake or the bug behind `happened`.
    pub cause: Option<String>,
    /// Sentences on what to change.
    pub fix: Option<String>,
    /// Sentences that were added to the case's `why` later.
    pub remarks: Vec<String>,
    /// A sentence on the timeout that fits the longest stall.
    pub stall_cause: Option<String>,
    /// The number of records that were lost or written twice within the guarantee.
    pub tolerated: u64,
    /// The application's steps around the fault, in order.
    pub steps: Vec<Step>,
    /// Some inputs, with their outputs.
    pub sample: Sample,
}

/// Something that the application did, or that was done to it.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Step {
    /// The simulated time.
    pub at_ns: u64,
    /// A few words, such as `commits offsets`.
    pub what: String,
    /// The request behind them, or nothing.
    pub detail: String,
    /// True for the fault itself.
    pub is_fault: bool,
}

/// Consecutive inputs around the first one that went wrong.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Sample {
    /// All input in words, such as `120 accepted requests`.
    pub input: String,
    /// The destination of the output.
    pub sink: String,
    /// The field that tells the records apart: `id` or `key`.
    pub matched_by: &'static str,
    /// The number of all outputs of the control run, if that had these inputs.
    pub control_outputs: Option<u64>,
    /// The number of all records with each kind of damage, also if the guarantee allows it.
    pub totals: Vec<(HarmKind, u64)>,
    /// The records.
    pub records: Vec<Traced>,
}

/// One id or key, followed from the input to the outputs of two runs.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Traced {
    /// The id or key.
    pub name: String,
    /// False if only an output has it.
    pub is_input: bool,
    /// The number of its outputs in the control run.
    pub control: usize,
    /// The number of its outputs in this test case.
    pub outputs: usize,
    /// The damage that it suffered.
    pub harm: Option<HarmKind>,
}

impl Account {
    /// Lists all texts that may quote the application or its records.
    pub fn texts_mut(&mut self) -> Vec<&mut String> {
        let sentences = [&mut self.happened, &mut self.fault, &mut self.cause, &mut self.fix];
        let mut texts = Vec::from_iter(sentences.into_iter().flatten());
        texts.extend(&mut self.remarks);
        texts.extend(self.steps.iter_mut().flat_map(|step| [&mut step.what, &mut step.detail]));
        texts.extend([&mut self.sample.input, &mut self.sample.sink]);
        texts.extend(self.sample.records.iter_mut().map(|record| &mut record.name));
        texts
    }
}
