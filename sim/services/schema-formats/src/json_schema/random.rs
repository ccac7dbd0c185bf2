//! Makes up values for a JSON Schema. It builds a value from the simple rules, and tries again if another refuses it.

use indexmap::IndexSet;
use trial_java::json::{Json, Object};
use trial_sorted::SortedSet;

use super::validate::Validator;
use super::{Combinator, Content, JsonSchema, Kind, Node, NodeId, ROOT, random_scalars};
use crate::dice::{Dice, Generator};
use crate::{Datum, RecordError};

const ATTEMPTS: usize = 16;

impl JsonSchema {
    pub fn random(&self, dice: Dice<'_>) -> Result<Datum, RecordError> {
        let mut random = Random { schema: self, dice };
        let mut attempts = 1..ATTEMPTS;
        loop {
            // A typed value does not tell a missing property from a null one, but a schema can.
            let datum = self.to_datum(&random.value(&[ROOT])?)?;
            match self.validate(&self.to_json(&datum)?) {
                Err(RecordError::Mismatch { .. }) if attempts.next().is_some() => {}
                checked => return checked.map(|()| datum),
            }
        }
    }
}

struct Random<'s, 'a> {
    schema: &'s JsonSchema,
    dice: Dice<'a>,
}

impl<'a> Generator<'a> for Random<'_, 'a> {
    fn dice(&mut self) -> &mut Dice<'a> {
        &mut self.dice
    }
}

impl Random<'_, '_> {
    /// Returns a value that fits all of `ids`.
    fn value(&mut self, ids: &[NodeId]) -> Result<Json, RecordError> {
        let first_turn = self.dice.below(1 << 16);
        let mut failure = RecordError::TooComplex;

        for attempt in 0..ATTEMPTS {
            self.dice.count()?;
            let (rules, has_choice) = self.choose(ids, first_turn + attempt)?;
            let candidate = match self.candidate(&rules, first_turn + attempt) {
                Err(error @ RecordError::Mismatch { .. }) if has_choice => {
                    failure = error;
                    continue;
                }
                candidate => candidate?,
            };

            let mut validator = Validator { schema: self.schema, effort: &mut self.dice.effort };
            match ids.iter().try_for_each(|id| validator.check(*id, &candidate)) {
                Err(RecordError::Mismatch { path, reason }) => {
                    failure = RecordError::Mismatch {
                        path,
                        reason: format!("Trial found no value that fits; with its last try, {reason}"),
                    };
                }
                checked => return checked.map(|()| candidate),
            }
        }
        Err(failure)
    }

    /// Takes the combinations apart, and tells whether that took a choice. The first one goes by `turn`.
    fn choose(&mut self, ids: &[NodeId], turn: usize) -> Result<(Vec<NodeId>, bool), RecordError> {
        let schema = self.schema;
        let mut rules = IndexSet::new();
        let mut waiting = ids.to_vec();
        let mut turn = Some(turn);

        while let Some(id) = waiting.pop() {
            self.dice.effort.spend(1)?;
            if !rules.insert(schema.target(id)) {
                continue;
            }
            let mut pick =
                |count: usize| turn.take().map_or_else(|| self.dice.below(count), |turn| turn % count.max(1));
            match schema.kind(id) {
                Kind::Combination(all) if all.combinator == Combinator::All => waiting.extend(&all.parts),
                Kind::Combination(any) => waiting.extend(any.parts.get(pick(any.parts.len()))),
                Kind::Conditional([condition, then, _]) if pick(2) == 0 => {
                    waiting.extend(condition.iter().chain(then))
                }
                Kind::Conditional([.., otherwise]) => waiting.extend(otherwise),
                _ => {}
            }
        }
        Ok((rules.into_iter().collect(), turn.is_none()))
    }

    fn candidate(&mut self, ids: &[NodeId], turn: usize) -> Result<Json, RecordError> {
        let schema = self.schema;
        let nodes = Vec::from_iter(ids.iter().map(|&id| &schema[id]));
        let constant =
            nodes.iter().find_map(|node| if let Kind::Const(text) = &node.kind { Some(text) } else { None });
        let listed = || {
            nodes.iter().find_map(|node| match &node.kind {
                Kind::Enum(texts) => texts.get_index(turn % texts.len().max(1)),
                _ => None,
            })
        };
        if let Some(text) = constant.or_else(listed) {
            self.dice.effort.spend(text.len() / 16)?;
            return Json::parse(text).map_err(RecordError::mismatch);
        }

        let Some(&typed) =
            ids.iter().filter(|&&id| schema[id].has_type()).min_by_key(|&&id| schema[id].is_implied)
        else {
            return Ok(if self.dice.flag() {
                Json::String(self.dice.word())
            } else {
                self.dice.integer(1000).plain()
            });
        };
        let alike = Vec::from_iter(nodes.into_iter().filter(|node| node.kind.is_like(&schema[typed].kind)));
        match schema[typed].kind {
            Kind::Boolean => Ok(Json::Bool(self.dice.flag())),
            Kind::Number { .. } => Ok(random_scalars::number(&alike, &mut self.dice)),
            Kind::String { .. } => random_scalars::string(&alike, &mut self.dice).map(Json::String),
            Kind::Array(_) => self.nested(typed, |random| random.array(&alike)).map(Json::Array),
            Kind::Object(_) => self.nested(typed, |random| random.object(&alike)).map(Json::Object),
            _ => Ok(Json::Null),
        }
    }

    fn array(&mut self, nodes: &[&Node]) -> Result<Vec<Json>, RecordError> {
        let all = Vec::from_iter(nodes.iter().filter_map(|&node| {
            if let Kind::Array(rules) = &node.kind { Some((node, rules)) } else { None }
        }));
        let contained = Vec::from_iter(all.iter().filter_map(|(_, rules)| rules.contains));
        let least_contained =
            if contained.is_empty() { 0 } else { random_scalars::counts(nodes, "Contains").0.max(1) };
        let (least, most) = random_scalars::counts(nodes, "Items");
        let least = least.max(least_contained);
        let tuple = all
            .iter()
            .map(|(_, rules)| rules.prefix.len())
            .max()
            .filter(|length| *length > 0 && !self.dice.is_frugal());
        let wanted = tuple.unwrap_or_else(|| least.saturating_add(self.dice.length())).max(least).min(most);

        let is_unique = all.iter().any(|(_, rules)| rules.is_unique);
        let mut seen = SortedSet::new();
        let mut items = Vec::new();
        for _ in 0..wanted.saturating_mul(ATTEMPTS) {
            let index = items.len();
            let rules = Vec::from_iter(all.iter().map(|(node, rules)| node.item_rule(rules, index)));
            if index == wanted || rules.contains(&Content::Closed) {
                break;
            }

            let mut ids = Vec::from_iter(
                rules
                    .into_iter()
                    .filter_map(|rule| if let Content::Typed(id) = rule { Some(id) } else { None }),
            );
            ids.extend(contained.iter().filter(|_| index + least_contained >= wanted));
            match self.value(&ids) {
                Ok(item) if is_unique && !seen.insert(item.to_string()) => {}
                Err(RecordError::Mismatch { .. }) if index >= least => break,
                item => items.push(item?),
            }
        }
        Ok(items)
    }

    fn object(&mut self, nodes: &[&Node]) -> Result<Object, RecordError> {
        let all = Vec::from_iter(nodes.iter().filter_map(|&node| {
            if let Kind::Object(rules) = &node.kind { Some((node, rules)) } else { None }
        }));
        let (least, most) = random_scalars::counts(nodes, "Properties");
        let required = SortedSet::from_iter(all.iter().flat_map(|(_, rules)| &rules.required));
        let declared = IndexSet::<_>::from_iter(
            all.iter().flat_map(|(_, rules)| rules.properties.keys()).chain(required.iter().copied()),
        );
        self.dice.effort.spend(declared.len())?;

        let mut names = IndexSet::<String>::from_iter(required.iter().map(|&name| name.clone()));
        for &name in &declared {
            if names.len() < most && (names.len() < least || self.dice.includes()) {
                names.insert(name.clone());
            }
        }
        let extra = if declared.is_empty() { self.dice.length() } else { 0 };
        for index in names.len()..least.max(extra).min(most) {
            names.insert(self.other_name(nodes, index)?);
        }

        let mut object = Object::new();
        let mut index = 0;
        while let Some(name) = names.get_index(index).cloned() {
            index += 1;
            let rules: Option<Vec<_>> = all
                .iter()
                .map(|(node, rules)| node.property_rules(rules, &name))
                .collect::<Result<_, _>>()?;
            let value = rules.map_or_else(
                || Err(RecordError::mismatch("the field is required, but not allowed")),
                |ids| self.value(&ids.concat()),
            );
            match value {
                Err(RecordError::Mismatch { .. }) if !required.contains(&name) => continue,
                value => object.insert(name.clone(), value.map_err(|error| error.inside(&name))?),
            };
            names.extend(
                all.iter().filter_map(|(_, rules)| rules.dependent_names.get(&name)).flatten().cloned(),
            );
        }
        Ok(object)
    }

    /// Makes up the name of a property that the schema does not declare.
    fn other_name(&mut self, nodes: &[&Node], index: usize) -> Result<String, RecordError> {
        self.dice.count()?;
        for node in nodes {
            let Kind::Object(rules) = &node.kind else { continue };
            if let Some(pattern) = node.patterns().get(self.dice.below(rules.patterns.len()))
                && let Some(name) = pattern.example(&mut self.dice, 0)?
            {
                return Ok(name);
            }
            if let Some(id) = rules.names
                && let Json::String(name) = self.value(&[id])?
            {
                return Ok(name);
            }
        }
        Ok(self.dice.key(index))
    }
}
