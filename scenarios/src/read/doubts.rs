//! Finds what a readable file may mean in two ways: ambiguous numbers, and names that are given twice.

use toml::de::{DeTable, DeValue};
use trial_text::folded;

use super::tree::{Content, Node};
use crate::secret::is_secret;

/// The tables that hold data or prices.
const FREE_TABLES: [&str; 3] = ["fields", "machine", "users"];
/// The endings of the keys whose digits are a name, or a fraction by nature.
const NO_COUNTS: [&str; 9] = ["about", "group", "id", "name", "rack", "racks", "ratio", "topic", "user"];
/// The units of times that people and reports write with three decimals.
const FRACTIONAL_UNITS: [&str; 4] = ["s", "sec", "second", "seconds"];

/// The doubts about a file, each with its byte offset.
#[derive(Default)]
pub(super) struct Doubts {
    /// The likely reading is not the one that Trial would use.
    pub problems: Vec<(usize, String)>,
    /// Trial's reading is the likely one.
    pub notes: Vec<(usize, String)>,
}

impl Doubts {
    /// Examines a file's text and its standardized tree.
    pub fn of(text: &str, root: &Node) -> Doubts {
        let mut doubts = Doubts::default();
        doubts.numbers("", 0, &DeValue::Table(DeTable::parse_recoverable(text).0.into_inner()));
        for node in root.descendants() {
            doubts.repeated_names(node);
        }
        doubts
    }

    /// Looks at the numbers as they are written, because `10.000` and `10.0` are the same to TOML.
    fn numbers(&mut self, key: &str, at: usize, value: &DeValue<'_>) {
        let is_uncounted = || {
            let name = folded(key);
            is_secret(key) || NO_COUNTS.iter().any(|ending| name.ends_with(ending))
        };
        match value {
            DeValue::Integer(_) | DeValue::Boolean(_) | DeValue::Datetime(_) => {}
            DeValue::String(text) if !text.contains(['.', '%']) => {}
            _ if FREE_TABLES.contains(&folded(key).as_str()) => {}
            DeValue::Table(table) => {
                table.iter().for_each(|(key, it)| self.numbers(key.get_ref(), key.span().start, it.get_ref()))
            }
            DeValue::Array(items) => items.iter().for_each(|it| self.numbers(key, at, it.get_ref())),
            _ if is_uncounted() => {}
            DeValue::Float(number) => self.number(key, at, number.as_str()),
            DeValue::String(text) => self.number(key, at, text.trim()),
        }
    }

    fn number(&mut self, key: &str, at: usize, written: &str) {
        if written.ends_with('%') && ["min", "max"].iter().any(|bound| folded(key).ends_with(bound)) {
            self.problems
                .push((at, format!("{key} = {written}: this is a count, not a share; remove the %")));
        }

        let Some((whole, fraction, unit)) = split_at_point(written) else { return };
        if FRACTIONAL_UNITS.contains(&unit.trim().to_lowercase().as_str()) {
            return;
        }
        let decimal = format!("{whole}.{fraction}").trim_end_matches('0').trim_end_matches('.').to_owned();
        let thousands = format!("{whole}{fraction}{unit}");
        let takes_fractions = folded(key).contains("p99") || folded(key).contains("linger");
        if fraction == "000" && unit.is_empty() && !takes_fractions {
            let what = format!("{key} = {written} can be read in two ways; write {thousands} or {decimal}");
            self.problems.push((at, what));
        } else {
            let what =
                format!("{key} = {written} has a decimal point; if it groups thousands, write {thousands}");
            self.notes.push((at, what));
        }
    }

    fn repeated_names(&mut self, node: &Node) {
        let children: Vec<&Node> = node.children().iter().filter(|child| !child.rejected).collect();
        let is_table = matches!(node.content, Content::Table(_));
        let name = |child: &Node| match is_table {
            true => Some(child.key.clone()),
            false => child.child("group").filter(|_| node.key == "pipelines")?.text(),
        };
        // Of several entries for a pipeline, all upper limits count, but only the first one's lower limits.
        let is_lost = |later: &Node| is_table || later.children().iter().any(|it| it.key.ends_with("_min"));

        let mut seen = trial_sorted::SortedMap::new();
        for child in children {
            let Some(name) = name(child) else { continue };
            let Some(earlier) = seen.insert(name.clone(), child) else { continue };
            if earlier.to_value() != child.to_value() && is_lost(child) {
                let what = format!("{}: {name} is given twice; remove one of them, or merge them", node.key);
                self.problems.push((child.at, what));
            }
        }
    }
}

/// Splits a number whose point could also group thousands into its two parts and its unit.
fn split_at_point(written: &str) -> Option<(&str, &str, &str)> {
    let (whole, rest) = written.split_once('.')?;
    let (fraction, unit) = rest.split_at_checked(3)?;
    let is_number = whole.bytes().chain(fraction.bytes()).all(|byte| byte.is_ascii_digit());
    let is_unit = unit.chars().all(|c| c.is_alphabetic() || " /".contains(c));
    let may_group = (1..=3).contains(&whole.len()) && !whole.starts_with('0');
    (is_number && is_unit && may_group).then_some((whole, fraction, unit))
}
