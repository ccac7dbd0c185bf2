//! Evaluates expressions. The `hcl` crate's own evaluator stops at the first value that only `apply` would know.

use std::path::Path;

use hcl::expr::{
    BinaryOp, BinaryOperator, Expression, ForExpr, ObjectKey, Operation, Traversal, TraversalOperator,
    UnaryOperator,
};
use hcl::template::{Directive, Element, Strip, Template};
use trial_import_inputs::files;

use super::functions;
use super::module::Module;
use super::value::{Fields, Value};

/// The names that an expression can see.
#[derive(Clone)]
pub(super) struct Scope<'a> {
    pub module: &'a Module<'a>,
    /// `each`, `count`, and the variables of loops and templates.
    pub bound: Fields,
}

impl Scope<'_> {
    pub fn with(&self, name: &str, value: Value) -> Self {
        let mut inner = self.clone();
        inner.bound.insert(name.to_owned(), value);
        inner
    }

    pub fn value(&self, expression: &Expression) -> Value {
        self.module.session.nested(|| self.unguarded(expression))
    }

    fn unguarded(&self, expression: &Expression) -> Value {
        match expression {
            Expression::Null => Value::Null,
            Expression::Bool(is_true) => Value::Bool(*is_true),
            Expression::Number(number) => Value::Number(number.as_f64().unwrap_or_default()),
            Expression::String(text) => Value::text_of(text),
            Expression::Array(items) => Value::list(items.iter().map(|item| self.value(item))),
            Expression::Object(fields) => self.object(fields.iter()),
            Expression::TemplateExpr(text) => self.template(Template::from_expr(text).ok()),
            Expression::Variable(name) => {
                self.bound.get(name.as_str()).cloned().unwrap_or_else(|| Value::unknown(name.as_str()))
            }
            Expression::Traversal(traversal) => self.traversal(traversal),
            Expression::FuncCall(call) => {
                let mut arguments: Vec<Value> =
                    call.args.iter().map(|argument| self.value(argument)).collect();
                if let Some(last) = arguments.pop_if(|_| call.expand_final) {
                    let Some(items) = last.items() else { return last.unusable() };
                    arguments.extend_from_slice(items);
                }
                self.call(call.name.name.as_str(), &arguments).bounded()
            }
            Expression::Parenthesis(inner) => self.value(inner),
            Expression::Conditional(choice) => {
                let condition = self.value(&choice.cond_expr);
                let branch =
                    |is_true| self.value(if is_true { &choice.true_expr } else { &choice.false_expr });
                condition.truth().map_or_else(|| condition.unusable(), branch)
            }
            Expression::Operation(operation) => match &**operation {
                Operation::Binary(operation) => self.binary(operation),
                Operation::Unary(operation) => {
                    let operand = self.value(&operation.expr);
                    let result = match operation.operator {
                        UnaryOperator::Neg => operand.number().map(|number| Value::Number(-number)),
                        UnaryOperator::Not => operand.truth().map(|is_true| Value::Bool(!is_true)),
                    };
                    result.unwrap_or_else(|| operand.unusable())
                }
            },
            Expression::ForExpr(comprehension) => self.comprehension(comprehension).bounded(),
            _ => Value::unknown("an unsupported expression"),
        }
    }

    fn object<'e>(&self, entries: impl Iterator<Item = (&'e ObjectKey, &'e Expression)>) -> Value {
        let mut fields = Fields::new();
        for (key, value) in entries {
            let key = match key {
                // Providers' docs write config names without quotes.
                ObjectKey::Expression(key) if !matches!(key, Expression::Traversal(_)) => self.value(key),
                name => Value::text_of(name.to_string()),
            };
            let Some(name) = key.text() else { return key.unusable() };
            fields.insert(name, self.value(value));
        }
        Value::map(fields)
    }

    fn call(&self, name: &str, arguments: &[Value]) -> Value {
        let ("file" | "templatefile", [path, rest @ ..]) = (name, arguments) else {
            return functions::call(name, arguments);
        };
        let Some(path) = path.text() else { return path.unusable() };
        let path = self.module.root.join(Path::new(&path));
        let Some(text) = path.is_file().then(|| files::read(&path).ok()).flatten() else {
            return Value::unknown(format!(
                "the missing file {}",
                path.file_name().unwrap_or_default().display()
            ));
        };

        match rest {
            [] => Value::text_of(text),
            [Value::Map(variables)] => {
                Scope { module: self.module, bound: (**variables).clone() }.template(text.parse().ok())
            }
            [other, ..] => other.unusable(),
        }
    }

    fn traversal(&self, traversal: &Traversal) -> Value {
        match (&traversal.expr, &traversal.operators[..]) {
            (Expression::Variable(kind), [TraversalOperator::GetAttr(name), rest @ ..])
                if !self.bound.contains_key(kind.as_str()) =>
            {
                match (kind.as_str(), rest) {
                    ("data", [TraversalOperator::GetAttr(label), rest @ ..]) => {
                        self.follow(self.module.data(name, label), rest)
                    }
                    _ => self.follow(self.module.reference(kind.as_str(), name), rest),
                }
            }
            (start, operators) => self.follow(self.value(start), operators),
        }
    }

    fn follow(&self, mut value: Value, operators: &[TraversalOperator]) -> Value {
        for (at, operator) in operators.iter().enumerate() {
            value = match operator {
                TraversalOperator::GetAttr(name) => value.get(name),
                TraversalOperator::LegacyIndex(index) => value.get(&index.to_string()),
                TraversalOperator::Index(key) => {
                    let key = self.value(key);
                    key.text().map_or_else(|| key.unusable(), |key| value.get(&key))
                }
                _ if value.cause().is_some() => return value,
                TraversalOperator::AttrSplat | TraversalOperator::FullSplat => {
                    let rest = &operators[at + 1..];
                    let names =
                        rest.iter().take_while(|next| matches!(next, TraversalOperator::GetAttr(_))).count();
                    let (inner, outer) = rest.split_at(if *operator == TraversalOperator::AttrSplat {
                        names
                    } else {
                        rest.len()
                    });

                    let items = value.items().unwrap_or(if value.is_null() {
                        &[]
                    } else {
                        std::slice::from_ref(&value)
                    });
                    let session = self.module.session;
                    let list = Value::list(
                        items.iter().map(|item| session.nested(|| self.follow(item.clone(), inner))),
                    );
                    return session.nested(|| self.follow(list, outer));
                }
            };
        }
        value
    }

    fn binary(&self, operation: &BinaryOp) -> Value {
        let left = self.value(&operation.lhs_expr);
        let right = self.value(&operation.rhs_expr);
        let numbers = left.number().zip(right.number());
        let result = match operation.operator {
            BinaryOperator::And | BinaryOperator::Or => {
                let deciding = operation.operator == BinaryOperator::Or;
                let truths = [left.truth(), right.truth()];
                let is_decided = truths.contains(&Some(deciding));
                (is_decided || !truths.contains(&None)).then_some(Value::Bool(is_decided == deciding))
            }
            BinaryOperator::Eq => equals(&left, &right).map(Value::Bool),
            BinaryOperator::NotEq => equals(&left, &right).map(|is_equal| Value::Bool(!is_equal)),
            BinaryOperator::Less => numbers.map(|(a, b)| Value::Bool(a < b)),
            BinaryOperator::LessEq => numbers.map(|(a, b)| Value::Bool(a <= b)),
            BinaryOperator::Greater => numbers.map(|(a, b)| Value::Bool(a > b)),
            BinaryOperator::GreaterEq => numbers.map(|(a, b)| Value::Bool(a >= b)),
            BinaryOperator::Plus => numbers.map(|(a, b)| Value::Number(a + b)),
            BinaryOperator::Minus => numbers.map(|(a, b)| Value::Number(a - b)),
            BinaryOperator::Mul => numbers.map(|(a, b)| Value::Number(a * b)),
            BinaryOperator::Div => numbers.map(|(a, b)| Value::Number(a / b)),
            BinaryOperator::Mod => numbers.map(|(a, b)| Value::Number(a % b)),
        };
        result.unwrap_or_else(|| if left.cause().is_some() { left.unusable() } else { right.unusable() })
    }

    /// One scope for each element of a loop's collection.
    fn rounds(&self, collection: &Value, key_name: Option<&str>, value_name: &str) -> Option<Vec<Self>> {
        let round = |(key, value)| {
            let scope = self.with(value_name, value);
            key_name.map_or(scope.clone(), |name| scope.with(name, key))
        };
        let entries = collection.entries().filter(|entries| self.module.session.spend(entries.len()))?;
        Some(entries.into_iter().map(round).collect())
    }

    fn comprehension(&self, each: &ForExpr) -> Value {
        let collection = self.value(&each.collection_expr);
        let Some(rounds) = self.rounds(&collection, each.key_var.as_deref(), &each.value_var) else {
            return collection.unusable();
        };

        let mut items = Vec::new();
        let mut fields = Fields::new();
        for scope in rounds {
            let condition =
                each.cond_expr.as_ref().map_or(Value::Bool(true), |condition| scope.value(condition));
            let Some(is_taken) = condition.truth() else { return condition.unusable() };
            match each.key_expr.as_ref().map(|key| scope.value(key)) {
                _ if !is_taken => {}
                None => items.push(scope.value(&each.value_expr)),
                Some(key) => {
                    let Some(name) = key.text().filter(|_| !each.grouping) else { return key.unusable() };
                    fields.insert(name, scope.value(&each.value_expr));
                }
            }
        }
        if each.key_expr.is_some() { Value::map(fields) } else { Value::list(items) }
    }

    fn template(&self, template: Option<Template>) -> Value {
        match template.as_ref().map(Template::elements) {
            None => Value::unknown("an invalid template"),
            // A lone interpolation keeps its type.
            Some([Element::Interpolation(only)]) => self.value(&only.expr),
            Some(elements) => self.render(elements, Strip::None, Strip::None),
        }
    }

    /// Renders the elements between two tags, whose `~` may strip the adjacent white space.
    fn render(&self, elements: &[Element], opening: Strip, closing: Strip) -> Value {
        let parts = elements.iter().enumerate().map(|(at, element)| match element {
            Element::Interpolation(inner) => self.value(&inner.expr),
            Element::Directive(directive) => self.directive(directive),
            Element::Literal(text) => {
                let before = at.checked_sub(1).map_or(opening, |before| strips(&elements[before]).1);
                let after = elements.get(at + 1).map_or(closing, |next| strips(next).0);
                Value::text_of(stripped(text, before.strip_end(), after.strip_start()))
            }
        });
        Value::joined(parts)
    }

    fn directive(&self, directive: &Directive) -> Value {
        match directive {
            Directive::If(choice) => {
                let condition = self.value(&choice.cond_expr);
                match (condition.truth(), &choice.false_template) {
                    (None, _) => condition.unusable(),
                    (Some(true), None) => {
                        self.render(choice.true_template.elements(), choice.if_strip, choice.endif_strip)
                    }
                    (Some(true), _) => {
                        self.render(choice.true_template.elements(), choice.if_strip, choice.else_strip)
                    }
                    (Some(false), Some(other)) => {
                        self.render(other.elements(), choice.else_strip, choice.endif_strip)
                    }
                    (Some(false), None) => Value::text_of(""),
                }
            }
            Directive::For(each) => {
                let collection = self.value(&each.collection_expr);
                let Some(rounds) = self.rounds(&collection, each.key_var.as_deref(), &each.value_var) else {
                    return collection.unusable();
                };
                Value::joined(
                    rounds.iter().map(|scope| {
                        scope.render(each.template.elements(), each.for_strip, each.endfor_strip)
                    }),
                )
            }
        }
    }
}

/// The strip markers of an element's first and last tag.
fn strips(element: &Element) -> (Strip, Strip) {
    match element {
        Element::Literal(_) => (Strip::None, Strip::None),
        Element::Interpolation(inner) => (inner.strip, inner.strip),
        Element::Directive(directive) => match &**directive {
            Directive::If(choice) => (choice.if_strip, choice.endif_strip),
            Directive::For(each) => (each.for_strip, each.endfor_strip),
        },
    }
}

/// Terraform strips white space only within the line that touches the tag.
fn stripped(mut text: &str, at_start: bool, at_end: bool) -> &str {
    if at_start {
        let line = text.split_inclusive('\n').next().unwrap_or_default();
        text = &text[line.len() - line.trim_start().len()..];
    }
    if at_end {
        let line = text.split_inclusive('\n').next_back().unwrap_or_default();
        text = &text[..text.len() - (line.len() - line.trim_end().len())];
    }
    text
}

/// Returns `None` if the answer is not known.
pub(super) fn equals(left: &Value, right: &Value) -> Option<bool> {
    let size = |value: &Value| value.entries().map(|entries| entries.len());
    match (left, right) {
        _ if left.cause().is_some() || right.cause().is_some() => None,
        _ if std::mem::discriminant(left) != std::mem::discriminant(right) => {
            let is_reference = [left, right].iter().any(|value| matches!(value, Value::Resource(_)));
            (!is_reference
                || left.is_null()
                || right.is_null()
                || [left, right].iter().any(|value| value.text().is_some_and(|text| text.is_empty())))
            .then_some(false)
        }
        (Value::List(_) | Value::Map(_), _) if size(left) != size(right) => Some(false),
        (Value::List(_) | Value::Map(_) | Value::Resource(_), _) => (size(left) == Some(0)).then_some(true),
        _ => Some(left.text() == right.text()),
    }
}
