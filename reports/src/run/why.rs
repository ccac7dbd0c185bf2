//! A run's explanation and the frames of its slider: the data, its text and its HTML.

use std::fmt;

use serde::{Deserialize, Serialize};
use trial_sorted::Sort;

use crate::RunRecord;
use crate::layout::{Block, Section, Text, esc};
use trial_text::format::seconds;

/// The most faults in a table.
const FAULTS_MAX: usize = 40;
/// The slider's handler. Without it, the page shows one frame.
const SHOW_FRAME: &str = "this.parentNode.querySelectorAll('pre').forEach(function (frame, index) \
                          { frame.hidden = index != this.value }, this)";

/// The chains of causes of a run, and the part that each fault played.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Explanation {
    /// The chains, gravest first.
    pub chains: Vec<Chain>,
    /// The faults that were injected, by number.
    pub faults: Vec<FaultWeight>,
    /// For a green session with external clients: what its verdict covers, its faults, and what to ask next.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub outside: Option<Chain>,
    /// The changes that prevent the first chain's harm, safe ones first; `None` if none was sought.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub cures: Option<Vec<crate::Cure>>,
    /// The repetitions behind the proofs and cures; `None` if everything here is a guess.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub effort: Option<crate::ProofEffort>,
}

/// The way from one harm back to the settings and faults behind it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Chain {
    /// The harm and its proved causes, or else a guess that is called one.
    pub headline: String,
    /// The cluster in which the harm came about, if there are several.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub cluster: Option<String>,
    /// The harm alone, as a clause.
    #[serde(default)]
    pub harm: String,
    /// The harm in a form that can be measured in other runs.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub trouble: Option<crate::Trouble>,
    /// The time by which the harm had begun or become certain, in ns of simulated time. No cause is later.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub began_ns: Option<u64>,
    /// The links of the chain, earliest first.
    pub steps: Vec<ChainStep>,
    /// The properties and expectations whose failure it explains.
    pub explains: Vec<String>,
    /// The settings that it suspects, as `key=value`. A proof takes out those that it rules out, and adds its own.
    pub settings: Vec<String>,
    /// The numbers of the faults that it names.
    pub faults: Vec<usize>,
    /// The hosts of the clients whose conduct it suspects, such as a slow consumer.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub clients: Vec<String>,
    /// The single records that it suspects.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub records: Vec<crate::SuspectRecord>,
    /// The clauses in which it blames its suspects.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub blames: Vec<crate::Blame>,
    /// The settings that decided something, those nearest to the harm first.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub decided: Vec<crate::DecidedSetting>,
    /// The outcome of testing its suspects, if they were tested.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub proof: Option<crate::Proof>,
    /// The names of the known faults of Kafka that it blames. The JSON form leaves them out.
    #[serde(skip)]
    pub kafka_faults: Vec<String>,
    /// False if the chain ends somewhere without reaching a setting or a fault.
    pub complete: bool,
}

/// One link of a [`Chain`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ChainStep {
    /// The time that it is about, in ns of simulated time.
    pub at_ns: u64,
    /// A sentence.
    pub what: String,
}

/// A row in the table of which faults mattered.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct FaultWeight {
    /// The number for `--without-fault`.
    pub number: usize,
    /// Its injections, as indexes into the timeline's faults.
    pub spans: Vec<usize>,
    /// A description of its first injection.
    pub what: String,
    /// True if a chain names it.
    pub in_chain: bool,
    /// True if it is a proved cause, false if the harm stays without it; `None` if neither was shown.
    pub mattered: Option<bool>,
    /// The result of the run without it.
    pub without: Option<String>,
}

/// The cluster at one position of the slider.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Frame {
    /// The time, in ns of simulated time.
    pub at_ns: u64,
    /// The tables that `trial inspect` prints.
    pub text: String,
}

impl Explanation {
    /// The first sentence, which names the root cause.
    pub fn headline(&self) -> Option<&str> {
        self.chains.first().map(|chain| chain.headline.as_str())
    }

    /// Lays out the table of faults, with its heading as the first row.
    pub fn fault_table(&self) -> Vec<Vec<String>> {
        let mut faults: Vec<&FaultWeight> = self.faults.iter().collect();
        faults.stable_sort_by_key(|fault| (fault.mattered != Some(true), !fault.in_chain));

        let proof = self.chains.first().and_then(|chain| chain.proof.as_ref());
        let without = match proof.is_some_and(|proof| !proof.left_out.is_empty()) {
            true => "the run without it, and without all that came too late",
            false => "the run without it",
        };
        let heading = ["fault", "what", "mattered", without];
        let mut rows = vec![heading.map(str::to_owned).to_vec()];
        for fault in faults.iter().take(FAULTS_MAX) {
            let label = match fault.spans[..] {
                [span] if span + 1 != fault.number => format!("{} (F{})", fault.number, span + 1),
                [span, _, ..] => {
                    format!("{} (F{} and {} more)", fault.number, span + 1, fault.spans.len() - 1)
                }
                _ => fault.number.to_string(),
            };
            // A test overrules what the chain of a single run suspects.
            let mattered = match fault.mattered {
                Some(true) => "yes",
                Some(false) => "no",
                None if fault.without.is_some() => "not proved",
                None if fault.in_chain => "suspected, not tested",
                None => "not tested",
            };
            let without = fault.without.as_deref().unwrap_or_default();
            let cells = [&label, &fault.what, mattered, without];
            rows.push(cells.map(str::to_owned).to_vec());
        }

        if faults.len() > FAULTS_MAX {
            rows.push(vec![String::new(), format!("and {} more", faults.len() - FAULTS_MAX)]);
        }
        rows
    }
}

impl Explanation {
    /// Returns its text, with the findings of `record` that have no chain, so that it never calls such a run flawless.
    pub fn beside(&self, record: &RunRecord) -> String {
        let unmet = record.expectations.iter().filter(|it| !it.met && self.chains.is_empty());
        let mut lines = Vec::from_iter(unmet.map(|it| format!("Not met: {}; found: {}", it.what, it.found)));
        lines.extend(record.reservations.iter().map(|it| format!("Reservation: {}", it.what)));

        match lines.join("\n") {
            findings if findings.is_empty() => self.to_string(),
            findings if self.chains.is_empty() && self.outside.is_none() => findings,
            findings => format!("{self}\n\n{findings}"),
        }
    }
}

impl fmt::Display for Explanation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.chains.is_empty() && self.outside.is_none() {
            return f.write_str("Nothing went wrong: the run has no violation, loss, duplicate or outage.");
        }

        // Harms with the same causes share their evidence.
        let mut texts = Vec::from_iter(self.outside.iter().map(Chain::to_string));
        for (index, chain) in self.chains.iter().enumerate() {
            let proof = chain.proof_lines();
            let is_new = !proof.is_empty() && self.chains[..index].iter().all(|it| it.proof_lines() != proof);
            let tested = if is_new {
                format!("\n  Tested by running again:\n  - {}", proof.join("\n  - "))
            } else {
                String::new()
            };
            texts.push(format!("{chain}{tested}"));
        }
        f.write_str(&texts.join("\n\n"))
    }
}

impl fmt::Display for Chain {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.headline)?;
        self.steps.iter().try_for_each(|step| write!(f, "\n  - {}", step.what))?;
        if !self.explains.is_empty() {
            write!(f, "\n  This concerns: {}.", self.explains.join("; "))?;
        }
        Ok(())
    }
}

/// Renders the first chain and the cures, for the top of the page.
pub(crate) fn lead(record: &RunRecord) -> String {
    let Some((why, first)) = record.why.as_ref().and_then(|why| Some((why, why.chains.first()?))) else {
        return String::new();
    };

    let mut cures = String::from_iter(why.no_safe_cure().map(|line| format!("<p>{line}</p>\n")));
    let tried = why.cures.as_deref().unwrap_or_default();
    if !tried.is_empty() {
        let items = String::from_iter(tried.iter().map(|cure| {
            let command = cure.command.iter().map(|command| format!("<br/><code>{}</code>", esc(command)));
            let unranked = if cure.trades_safety { " style=\"list-style-type:'! '\"" } else { "" };
            format!("<li{unranked}>{}{}</li>\n", esc(&cure.what), String::from_iter(command))
        }));
        cures += &format!("<p>What would have prevented it:</p>\n<ol>\n{items}</ol>\n");
    }

    let mut proof = first.proof_lines();
    proof.extend(why.effort.as_ref().map(crate::ProofEffort::in_words));
    card(first, &cures, &proof)
}

/// Renders the chains after the first.
pub(crate) fn other_chains(record: &RunRecord) -> Section {
    let others = record.why.iter().flat_map(|why| why.chains.iter().skip(1));
    Section::new("why", "What else went wrong", others.map(chain).map(Block::html).collect())
}

/// Renders the table of faults.
pub(crate) fn faults(record: &RunRecord) -> Section {
    let Some(why) = record.why.as_ref().filter(|why| !why.faults.is_empty()) else {
        return Section::default();
    };
    // The columns after the third are the results of runs without a fault.
    let is_tested = why.faults.iter().any(|fault| fault.without.is_some());
    let columns = if is_tested { usize::MAX } else { 3 };

    // Unlike that of a `Block::Table`, its heading is a row of the body, which makes it bold.
    let mut table = String::from("<table>\n");
    for (index, row) in why.fault_table().iter().enumerate() {
        let tag = if index == 0 { "th" } else { "td" };
        let cells =
            row.iter().take(columns).map(|cell| format!("<{tag} class=\"text\">{}</{tag}>", esc(cell)));
        table += &format!("<tr>{}</tr>\n", String::from_iter(cells));
    }
    table += "</table>\n";

    let how = Text::code("trial why FOLDER").and(" tests the faults by repeating the run without them.");
    Section::new("mattered", "Which faults mattered", vec![Block::scrolling(&table), Block::note(how)])
}

fn chain(chain: &Chain) -> String {
    card(chain, "", &chain.proof_lines())
}

/// Renders a chain with the markup of its `cures`. All else is folded, so that the timeline fits on the screen.
fn card(chain: &Chain, cures: &str, proof: &[String]) -> String {
    let folded = |title: &str, tag: &str, lines: Vec<&String>| {
        let items = String::from_iter(lines.iter().map(|line| format!("<li>{}</li>\n", esc(line))));
        match lines.is_empty() {
            true => String::new(),
            false => format!("<details><summary>{title}</summary>\n<{tag}>\n{items}</{tag}>\n</details>\n"),
        }
    };

    let steps = folded("What happened", "ol", chain.steps.iter().map(|step| &step.what).collect());
    let proof = folded("Tested by running again", "ul", proof.iter().collect());
    format!(
        "<div class=\"violation\">\n<p><b>{}</b></p>\n{cures}{steps}{proof}</div>\n",
        esc(&chain.headline)
    )
}

/// Renders the slider. It starts at the first link of the first chain, or else at the first fault.
pub(crate) fn slider(record: &RunRecord) -> Section {
    let Some(last) = record.frames.len().checked_sub(1) else { return Section::default() };
    let link = record.why.as_ref().and_then(|why| Some(why.chains.first()?.steps.first()?.at_ns));
    let start_ns = link.or(record.timeline.faults.first().map(|fault| fault.from_ns + 1)).unwrap_or(u64::MAX);
    let shown = record.frames.partition_point(|frame| frame.at_ns < start_ns).min(last);

    let usage = Text::from("Drag the slider or use the arrow keys. ")
        .and(Text::code("trial inspect FOLDER --at TIME"))
        .and(format!(
            " shows any time up to {} s, with the requests in flight.",
            seconds(record.simulated_ns)
        ));
    let mut slider = format!(
        "<input type=\"range\" aria-label=\"time\" autocomplete=\"off\" style=\"width:100%;margin:0\" min=\"0\" max=\"{last}\" \
         value=\"{shown}\" oninput=\"{SHOW_FRAME}\"/>\n",
    );
    for (index, frame) in record.frames.iter().enumerate() {
        slider +=
            &format!("<pre{}>{}</pre>\n", if index == shown { "" } else { " hidden" }, esc(&frame.text));
    }
    Section::new("inspect", "The cluster at one instant", vec![Block::paragraph(usage), Block::html(slider)])
}
