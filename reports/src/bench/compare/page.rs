//! Renders a comparison as HTML.

use super::text::{about, change, judgement, value};
use super::{ComparedFigure, ComparedLoad, Comparison, Difference, Judgement, letter};
use crate::bench::charts::quantile_curves;
use crate::bench::figures::{NONE, OVERLOADED_MARK, OVERLOADED_NOTE};
use crate::bench::page::{head, notes, unbroken};
use crate::chart::{CurveStyle, Ink};
use crate::markup::esc;

/// Colours of the first four sides; further sides appear only in tables.
const INKS: [Ink; 4] = [Ink::First, Ink::Second, Ink::Third, Ink::Base];

/// Renders a comparison as a self-contained HTML page without scripts.
pub fn compare_html(comparison: &Comparison) -> String {
    let names: Vec<&str> = comparison.sides.iter().map(|side| side.name.as_str()).collect();
    let mut out = head(&format!("Comparison of {}", names.join(", ")));
    out += "<header>\n";
    for (i, side) in comparison.sides.iter().enumerate() {
        out += &format!("<p class=\"target\"><b>{}</b> {}</p>\n", letter(i), esc(&about(side)));
    }
    for answer in &comparison.answers {
        out += &format!("<h1 class=\"answer\">{}</h1>\n", esc(&unbroken(answer)));
    }
    out += &notes(&comparison.notes);
    out += "</header>\n<section id=\"figures\">\n<h2>Figures</h2>\n";
    for load in &comparison.loads {
        out += &table(load);
    }
    if comparison.loads.iter().any(|load| load.overloaded.contains(&true)) {
        out += &format!("<p class=\"note\">{OVERLOADED_MARK} {OVERLOADED_NOTE}</p>\n");
    }
    out += &format!("<p class=\"note\">{}</p>\n</section>\n", esc(&comparison.method));
    out += &settings(comparison);
    out + "</main>\n</body>\n</html>\n"
}

fn table(load: &ComparedLoad) -> String {
    let mut out = String::new();
    if !load.name.is_empty() {
        out += &format!("<h3>{}</h3>\n", esc(&load.name));
    }
    out += "<div class=\"scroll\">\n<table class=\"numbers\">\n<thead><tr><th class=\"text\"></th><th>A</th>";
    for side in 1..load.overloaded.len() {
        out += &format!("<th>{}</th><th>against A</th><th></th>", letter(side));
    }
    out += "</tr></thead>\n<tbody>\n";
    for figure in &load.figures {
        out += &format!("<tr><th>{}</th><td>{}</td>", figure.name, value(figure, 0, load.overloaded[0]));
        for (i, difference) in figure.differences.iter().enumerate() {
            let class = difference.map_or("", |difference| class(figure, difference));
            out += &format!(
                "<td>{}</td><td class=\"{class}\">{}</td><td class=\"state {class}\">{}</td>",
                value(figure, i + 1, load.overloaded[i + 1]),
                difference.and_then(|difference| difference.change).map_or(NONE.to_owned(), change),
                difference.map_or("", judgement)
            );
        }
        out += "</tr>\n";
    }
    out += "</tbody>\n</table>\n</div>\n";
    let curves = INKS.iter().zip(&load.produce_ns).enumerate();
    let name = |side: usize| letter(side) + if load.overloaded[side] { " (overloaded)" } else { "" };
    let curves = curves.map(|(i, (ink, points))| (*ink, CurveStyle::Line(2), name(i), points.clone()));
    out + &quantile_curves(&curves.collect::<Vec<_>>())
}

/// Returns the CSS class that marks a difference as better, worse or insignificant.
fn class(figure: &ComparedFigure, difference: Difference) -> &'static str {
    match (difference.judgement, difference.change) {
        (Judgement::Real, Some(share)) if (share > 0.0) == figure.figure.more_is_better() => "better",
        (Judgement::Real, _) => "worse",
        _ => "none",
    }
}

fn settings(comparison: &Comparison) -> String {
    let mut out = String::from("<section id=\"settings\">\n<h2>Settings that differ</h2>\n");
    if comparison.settings.is_empty() {
        return out + "<p class=\"none\">None.</p>\n</section>\n";
    }
    out += "<div class=\"scroll\">\n<table>\n<thead><tr><th class=\"text\">applies to</th><th class=\"text\">setting</th>";
    for side in 0..comparison.sides.len() {
        out += &format!("<th class=\"text\">{}</th>", letter(side));
    }
    out += "</tr></thead>\n<tbody>\n";
    for setting in &comparison.settings {
        out += &format!(
            "<tr><td class=\"text\">{}</td><td class=\"text\"><code>{}</code></td>",
            esc(&setting.of),
            esc(&setting.name)
        );
        for value in &setting.values {
            out += &format!("<td class=\"text\"><code>{}</code></td>", esc(value.as_deref().unwrap_or(NONE)));
        }
        out += "</tr>\n";
    }
    out + "</tbody>\n</table>\n</div>\n</section>\n"
}
