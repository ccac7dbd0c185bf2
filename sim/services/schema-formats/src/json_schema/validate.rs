//! Checks a value against a JSON Schema.
//!
//! The `jsonschema` crate gives the verdict where it can. The check here limits the work, says which field is at fault,
//! and tells which branch of a union a value belongs to.

use indexmap::IndexSet;
use trial_java::json::{Json, Object};
use trial_sorted::SortedSet;

use super::library::Compiled;
use super::{
    ArrayRules, Combination, Combinator, Content, JsonSchema, Kind, Node, NodeId, ObjectRules, Others, ROOT,
    sorted_text,
};
use crate::comparison::Effort;
use crate::{Datum, RecordError};

type Checked = Result<(), RecordError>;

impl JsonSchema {
    pub fn validate(&self, value: &Json) -> Checked {
        let checked = Validator { schema: self, effort: &mut Effort::default() }.check(ROOT, value);
        if checked == Err(RecordError::TooComplex) {
            return checked;
        }

        let compiled = self.compiled.get_or_init(|| Compiled::new(self)).as_ref();
        match compiled.and_then(|compiled| compiled.accepts(value)) {
            Some(true) => Ok(()),
            Some(false) => checked.and(Err(RecordError::mismatch(
                "the value does not fit the schema; look at `unevaluatedProperties`, `unevaluatedItems` and `oneOf`",
            ))),
            None => checked,
        }
    }
}

pub(super) struct Validator<'a> {
    pub schema: &'a JsonSchema,
    pub effort: &'a mut Effort,
}

impl Validator<'_> {
    pub fn check(&mut self, id: NodeId, value: &Json) -> Checked {
        self.effort.descend()?;
        let checked = self.node(&self.schema[self.schema.target(id)], value);
        self.effort.ascend();
        checked
    }

    pub fn passes(&mut self, id: NodeId, value: &Json) -> Result<bool, RecordError> {
        match self.check(id, value) {
            Err(RecordError::Mismatch { .. }) => Ok(false),
            checked => checked.map(|()| true),
        }
    }

    fn node(&mut self, node: &Node, value: &Json) -> Checked {
        match (&node.kind, value) {
            (Kind::Anything | Kind::Ref(_), _)
            | (Kind::Null, Json::Null)
            | (Kind::Boolean, Json::Bool(_)) => Ok(()),
            (Kind::Nothing, _) => Err(RecordError::mismatch("the schema allows no value here")),
            (Kind::Const(text), _) => self.listed(&IndexSet::from([text.clone()]), value),
            (Kind::Enum(texts), _) => self.listed(texts, value),

            (Kind::Not(inner), _) => {
                require(!self.passes(*inner, value)?, || "the value fits the schema under `not`".into())
            }
            (Kind::Conditional([None, ..]), _) => Ok(()),
            (Kind::Conditional([Some(condition), then, otherwise]), _) => {
                let branch = if self.passes(*condition, value)? { then } else { otherwise };
                branch.map_or(Ok(()), |branch| self.check(branch, value))
            }
            (Kind::Combination(combination), _) => self.combination(combination, value),

            (Kind::String { .. }, Json::String(text)) => {
                self.effort.spend(text.len() / 64)?;
                count(node, "Length", text.chars().count(), "characters")?;
                node.patterns().iter().try_for_each(|pattern| {
                    require(pattern.matches(text)?, || {
                        format!("the string does not match `{}`", pattern.text)
                    })
                })
            }
            (&Kind::Number { is_integer, multiple_of }, Json::Number(text)) => {
                number(node, text, is_integer, multiple_of)
            }
            (Kind::Array(rules), Json::Array(items)) => self.array(node, rules, items),
            (Kind::Object(rules), Json::Object(object)) => {
                self.object(node, rules, object)?;
                let mut dependent =
                    rules.dependent_schemas.iter().filter(|(name, _)| object.contains_key(*name));
                dependent.try_for_each(|(_, id)| self.check(*id, value))
            }

            _ if node.is_implied => Ok(()),
            (kind, _) => Err(expected(kind.name(), value)),
        }
    }

    fn listed(&mut self, texts: &IndexSet<String>, value: &Json) -> Checked {
        let text = sorted_text(value);
        self.effort.spend(text.len() / 16)?;
        if texts.contains(&text) {
            return Ok(());
        }

        // Numbers have several spellings.
        if !matches!(value, Json::String(_)) {
            self.effort.spend(texts.iter().map(|text| 1 + text.len() / 16).sum())?;
            let wanted = comparable(value);
            if texts.iter().any(|text| Json::parse(text).is_ok_and(|listed| comparable(&listed) == wanted)) {
                return Ok(());
            }
        }
        let shown = Vec::from_iter(texts.iter().take(8).map(|text| &text[..text.floor_char_boundary(40)]));
        Err(expected(&shown.join("` or `"), value))
    }

    fn combination(&mut self, combination: &Combination, value: &Json) -> Checked {
        if combination.combinator == Combinator::All {
            return combination.parts.iter().try_for_each(|part| self.check(*part, value));
        }

        let mut passed = 0;
        let mut closest = None;
        for &part in &combination.parts {
            match self.check(part, value) {
                Ok(()) if combination.combinator == Combinator::Any => return Ok(()),
                Ok(()) => passed += 1,
                Err(error @ RecordError::Mismatch { .. }) if self.schema.kind(part).may_hold(value) => {
                    closest = closest.or(Some(error))
                }
                Err(RecordError::Mismatch { .. }) => {}
                Err(error) => return Err(error),
            }
        }

        match passed {
            0 => Err(closest.unwrap_or_else(|| {
                let names = Vec::from_iter(
                    combination.parts.iter().take(8).map(|&part| self.schema.kind(part).name()),
                );
                expected(&names.join("` or `"), value)
            })),
            1 => Ok(()),
            _ => Err(RecordError::mismatch(format!("the value fits {passed} schemas of a `oneOf`"))),
        }
    }

    fn array(&mut self, node: &Node, rules: &ArrayRules, items: &[Json]) -> Checked {
        count(node, "Items", items.len(), "items")?;
        for (index, item) in items.iter().enumerate() {
            match node.item_rule(rules, index) {
                Content::Open => Ok(()),
                Content::Closed => Err(RecordError::mismatch("the schema allows no more items")),
                Content::Typed(id) => self.check(id, item),
            }
            .map_err(|error| error.inside(&index.to_string()))?;
        }

        if let Some(id) = rules.contains {
            let found = items
                .iter()
                .try_fold(0, |found, item| self.passes(id, item).map(|passes| found + usize::from(passes)))?;
            require(found > 0 || node.bound("minContains").is_some(), || "no item fits `contains`".into())?;
            count(node, "Contains", found, "items that fit `contains`")?;
        }
        if rules.is_unique {
            let distinct = SortedSet::from_iter(items.iter().map(comparable));
            self.effort.spend(distinct.iter().map(|text| 1 + text.len() / 16).sum())?;
            require(distinct.len() == items.len(), || "the items are not unique".into())?;
        }
        Ok(())
    }

    fn object(&mut self, node: &Node, rules: &ObjectRules, object: &Object) -> Checked {
        count(node, "Properties", object.len(), "properties")?;
        self.effort.spend(
            (rules.required.len() + rules.dependent_names.len() + rules.dependent_schemas.len()) / 8,
        )?;
        let dependent = rules.dependent_names.iter().filter(|(name, _)| object.contains_key(*name));
        let mut required = rules.required.iter().chain(dependent.flat_map(|(_, names)| names));
        if let Some(name) = required.find(|name| !object.contains_key(*name)) {
            return Err(RecordError::mismatch("the field is required").inside(name));
        }

        for (name, value) in object {
            self.effort.spend(1 + rules.patterns.len())?;
            let ids = node.property_rules(rules, name)?.ok_or_else(|| RecordError::unknown_field(name))?;
            let mut checked = ids.into_iter().try_for_each(|id| self.check(id, value));
            if let Some(id) = rules.names {
                checked = checked.and_then(|()| self.check(id, &name.as_str().into()));
            }
            checked.map_err(|error| error.inside(name))?;
        }
        Ok(())
    }
}

impl Node {
    pub(super) fn item_rule(&self, rules: &ArrayRules, index: usize) -> Content {
        let others = if self.notes().skips_additional_items {
            Others { additional: Content::Open, ..rules.others }
        } else {
            rules.others
        };
        rules.prefix.get(index).copied().or(rules.items).map_or(self.rule_for(others), Content::Typed)
    }

    /// Lists the schemas that a property must fit. `None` if it is not allowed.
    pub(super) fn property_rules(
        &self,
        rules: &ObjectRules,
        name: &str,
    ) -> Result<Option<Vec<NodeId>>, RecordError> {
        let mut ids = Vec::from_iter(rules.properties.get(name).copied());
        for (pattern, id) in self.patterns().iter().zip(rules.patterns.values()) {
            ids.extend(pattern.matches(name)?.then_some(*id));
        }

        Ok(match self.rule_for(rules.others) {
            Content::Closed if ids.is_empty() => None,
            Content::Typed(id) if ids.is_empty() => Some(vec![id]),
            _ => Some(ids),
        })
    }
}

impl Kind {
    /// Tells whether a failure of this kind says more than that the type is wrong.
    fn may_hold(&self, value: &Json) -> bool {
        match self {
            Kind::Null | Kind::Boolean | Kind::Nothing => false,
            Kind::String { .. } => matches!(value, Json::String(_)),
            Kind::Number { .. } => matches!(value, Json::Number(_)),
            Kind::Array(_) => matches!(value, Json::Array(_)),
            Kind::Object(_) => matches!(value, Json::Object(_)),
            _ => true,
        }
    }
}

fn number(node: &Node, text: &str, is_integer: bool, multiple_of: Option<f64>) -> Checked {
    let value: f64 = text.parse().unwrap_or_default();
    let shown = &text[..text.len().min(40)];
    require(!is_integer || value.fract() == 0.0, || format!("expected `integer`, found {shown}"))?;

    for (limit, is_upper, is_excluded) in node.limits() {
        let (holds, relation) = match (is_upper, is_excluded) {
            (true, true) => (value < limit, "below"),
            (true, false) => (value <= limit, "at most"),
            (false, true) => (value > limit, "above"),
            (false, false) => (value >= limit, "at least"),
        };
        require(holds, || format!("expected a number {relation} {limit}, found {shown}"))?;
    }

    let Some(factor) = multiple_of.filter(|factor| *factor > 0.0) else { return Ok(()) };
    let quotient = value / factor;
    let is_multiple = match text.parse::<i128>() {
        Ok(whole) if factor.fract() == 0.0 => whole % factor as i128 == 0,
        // 0.07 is a multiple of 0.01, although their binary forms are not.
        _ => (quotient - quotient.round()).abs() <= quotient.abs() * 4.0 * f64::EPSILON,
    };
    require(is_multiple, || format!("expected a multiple of {factor}, found {shown}"))
}

/// Checks the bounds whose keywords end in `suffix`.
fn count(node: &Node, suffix: &str, found: usize, unit: &str) -> Checked {
    node.bounds.iter().filter(|(bound, _)| bound.keyword.ends_with(suffix)).try_for_each(|&(bound, limit)| {
        let (holds, relation) =
            if bound.is_upper { (found as f64 <= limit, "most") } else { (found as f64 >= limit, "least") };
        require(holds, || format!("expected at {relation} {limit} {unit}, found {found}"))
    })
}

/// Returns a text that equal values share.
fn comparable(value: &Json) -> String {
    let mut value = value.clone();
    value.change_each(&|part| {
        if let Json::Number(text) = part
            && text.contains(['.', 'e', 'E'])
        {
            *text = text.parse::<f64>().unwrap_or_default().to_string();
        }
    });
    value.sort();
    value.to_string()
}

fn expected(type_name: &str, value: &Json) -> RecordError {
    let outline = match value {
        Json::Array(_) => Datum::List(Vec::new()),
        Json::Object(_) => Datum::Record(Vec::new()),
        Json::String(text) => Datum::Text(text.chars().take(40).collect()),
        scalar => Datum::untyped(scalar),
    };
    RecordError::expected(type_name, &outline)
}

fn require(holds: bool, reason: impl FnOnce() -> String) -> Checked {
    if holds { Ok(()) } else { Err(RecordError::mismatch(reason())) }
}
