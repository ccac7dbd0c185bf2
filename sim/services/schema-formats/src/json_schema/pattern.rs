//! The regular expressions of a schema: matching them, and making up strings that match.

use fancy_regex::Regex;
use regex_syntax::hir::{Class, Hir, HirKind};

use super::{Kind, Node};
use crate::RecordError;
use crate::dice::Dice;

pub(super) struct Pattern {
    pub text: String,
    regex: Option<Regex>,
    /// Missing if it looks around or refers back.
    tree: Option<Hir>,
}

impl Node {
    /// Returns the `pattern` of a string, or the `patternProperties` of an object.
    pub(super) fn patterns(&self) -> &[Pattern] {
        self.patterns.get_or_init(|| match &self.kind {
            Kind::String { pattern } => pattern.iter().map(|text| Pattern::new(text)).collect(),
            Kind::Object(rules) => rules.patterns.keys().map(|text| Pattern::new(text)).collect(),
            _ => Vec::new(),
        })
    }
}

impl Pattern {
    fn new(text: &str) -> Pattern {
        let ascii = with_ascii_classes(text);
        Pattern {
            text: text.to_owned(),
            regex: Regex::new(&ascii).ok(),
            tree: regex_syntax::parse(&ascii).ok(),
        }
    }

    pub fn matches(&self, text: &str) -> Result<bool, RecordError> {
        let unreadable = || RecordError::mismatch(format!("Trial cannot read the pattern `{}`", self.text));
        self.regex.as_ref().ok_or_else(unreadable)?.is_match(text).map_err(|_| RecordError::TooComplex)
    }

    /// Each repetition runs `extra` times more than it must, if it can.
    pub fn example(&self, dice: &mut Dice<'_>, extra: usize) -> Result<Option<String>, RecordError> {
        let Some(tree) = &self.tree else { return Ok(None) };
        let mut text = String::new();
        append(tree, dice, extra, &mut text)?;
        Ok(Some(text))
    }
}

/// In JSON Schema `\d` and `\w` are ASCII only. They also compile much faster so.
fn with_ascii_classes(pattern: &str) -> String {
    let mut text = String::new();
    let mut chars = pattern.chars();
    while let Some(c) = chars.next() {
        match (c, if c == '\\' { chars.next() } else { None }) {
            (_, Some('d')) => text += "[0-9]",
            (_, Some('D')) => text += "[^0-9]",
            (_, Some('w')) => text += "[0-9A-Za-z_]",
            (_, Some('W')) => text += "[^0-9A-Za-z_]",
            (c, escaped) => text.extend([c].into_iter().chain(escaped)),
        }
    }
    text
}

fn append(tree: &Hir, dice: &mut Dice<'_>, extra: usize, text: &mut String) -> Result<(), RecordError> {
    dice.effort.spend(1)?;
    match tree.kind() {
        HirKind::Literal(literal) => {
            dice.effort.spend(literal.0.len())?;
            text.push_str(&String::from_utf8_lossy(&literal.0));
        }
        HirKind::Class(Class::Unicode(class)) => {
            let all = || class.iter().flat_map(|range| range.start()..=range.end());
            let printable = Vec::from_iter(all().take_while(char::is_ascii).filter(char::is_ascii_graphic));
            let choices = if printable.is_empty() { all().take(32).collect() } else { printable };
            text.extend(choices.get(dice.below(choices.len())));
        }
        HirKind::Repetition(repetition) => {
            let most = repetition.max.map_or(usize::MAX, |most| most as usize);
            let count =
                (repetition.min as usize).saturating_add(extra).saturating_add(dice.below(4)).min(most);
            let count = if most == 1 && dice.flag() { repetition.min as usize } else { count };
            (0..count).try_for_each(|_| append(&repetition.sub, dice, extra, text))?;
        }
        HirKind::Capture(capture) => append(&capture.sub, dice, extra, text)?,
        HirKind::Concat(parts) => parts.iter().try_for_each(|part| append(part, dice, extra, text))?,
        HirKind::Alternation(parts) => append(&parts[dice.below(parts.len())], dice, extra, text)?,
        _ => {}
    }
    Ok(())
}
