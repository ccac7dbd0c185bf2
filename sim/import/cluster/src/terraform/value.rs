//! The values of Terraform's language, including those that only `terraform apply` would know.

use std::rc::Rc;

use trial_sorted::SortedMap;

/// The most elements and bytes in one value. Locals that refer to each other can double it.
pub(super) const SIZE_MAX: usize = 500_000;

pub(super) type Fields = SortedMap<String, Value>;

#[derive(Clone, Debug, Default)]
pub(super) enum Value {
    #[default]
    Null,
    Bool(bool),
    Number(f64),
    Text(Rc<str>),
    List(Rc<[Value]>),
    Map(Rc<Fields>),
    /// The arguments of a resource. Its `arn` and `id` give the resource itself, so that references can be followed.
    Resource(Rc<Fields>),
    /// A value that the files do not show, named by its cause, such as `var.size`.
    Unknown(Rc<str>),
    /// A text in which `${?}` stands for each unknown part.
    Partial {
        text: Rc<str>,
        cause: Rc<str>,
    },
    /// A field that does not exist, from which `try` recovers.
    Missing(Rc<str>),
}

impl Value {
    pub fn unknown(cause: impl AsRef<str>) -> Value {
        Value::Unknown(cause.as_ref().into())
    }

    pub fn text_of(text: impl AsRef<str>) -> Value {
        Value::Text(text.as_ref().into())
    }

    pub fn list(items: impl IntoIterator<Item = Value>) -> Value {
        Value::List(items.into_iter().collect())
    }

    pub fn map(fields: impl IntoIterator<Item = (String, Value)>) -> Value {
        Value::Map(Rc::new(fields.into_iter().collect()))
    }

    /// Joins values into a text, which is partial if one of them is unknown.
    pub fn joined(parts: impl IntoIterator<Item = Value>) -> Value {
        let mut out = String::new();
        let mut first_cause = None;
        for part in parts {
            match (part.text(), &part) {
                _ if out.len() > SIZE_MAX => return Value::unknown("a text that is too long"),
                (Some(text), _) => out += &text,
                (_, Value::Partial { text, .. }) => out += text,
                _ => out += "${?}",
            }
            first_cause = first_cause
                .or(part.text().is_none().then(|| part.cause().unwrap_or("a value that is no text").into()));
        }

        match first_cause {
            Some(cause) => Value::Partial { text: out.into(), cause },
            None => Value::text_of(out),
        }
    }

    /// The reason why the value is not known.
    pub fn cause(&self) -> Option<&str> {
        match self {
            Value::Unknown(cause) | Value::Partial { cause, .. } | Value::Missing(cause) => Some(cause),
            _ => None,
        }
    }

    /// The result of computing with this value where another kind was needed.
    pub fn unusable(&self) -> Value {
        match self {
            Value::Missing(_) => self.clone(),
            _ => Value::unknown(self.cause().unwrap_or("an expression of an unexpected type")),
        }
    }

    pub fn is_null(&self) -> bool {
        matches!(self, Value::Null)
    }

    pub fn text(&self) -> Option<String> {
        match self {
            Value::Text(text) => Some(text.to_string()),
            Value::Number(number) => Some(number.to_string()),
            Value::Bool(is_true) => Some(is_true.to_string()),
            _ => None,
        }
    }

    pub fn number(&self) -> Option<f64> {
        self.text()?.trim().parse().ok()
    }

    pub fn count(&self) -> Option<u32> {
        self.text()?.trim().parse().ok()
    }

    pub fn truth(&self) -> Option<bool> {
        self.text()?.parse().ok()
    }

    pub fn items(&self) -> Option<&[Value]> {
        if let Value::List(items) = self { Some(items) } else { None }
    }

    /// The keys and values of a map, or the indexes and items of a list.
    pub fn entries(&self) -> Option<Vec<(Value, Value)>> {
        match self {
            Value::List(items) => {
                Some((0..).map(|index| Value::Number(f64::from(index))).zip(items.iter().cloned()).collect())
            }
            Value::Map(fields) => {
                Some(fields.iter().map(|(key, value)| (Value::text_of(key), value.clone())).collect())
            }
            _ => None,
        }
    }

    /// Evaluates `value.key` or `value[key]`.
    pub fn get(&self, key: &str) -> Value {
        let missing = || Value::Missing(format!("the missing field {key}").into());
        match self {
            Value::Map(fields) => fields.get(key).cloned().unwrap_or_else(missing),
            Value::List(items) => {
                key.parse().ok().and_then(|index: usize| items.get(index)).cloned().unwrap_or_else(missing)
            }
            Value::Resource(_) if key == "arn" || key == "id" => self.clone(),
            Value::Resource(fields) => {
                fields.get(key).cloned().unwrap_or_else(|| Value::unknown(format!("the attribute {key}")))
            }
            _ if self.cause().is_some() => self.unusable(),
            _ => missing(),
        }
    }

    /// Follows arguments and nested blocks. Gives null if one is not set.
    pub fn at(&self, path: &[&str]) -> Value {
        path.iter().fold(self.clone(), |value, key| {
            match value.items().and_then(<[Value]>::first).unwrap_or(&value) {
                Value::Map(fields) | Value::Resource(fields) => fields.get(*key).cloned().unwrap_or_default(),
                other if other.cause().is_some() => other.unusable(),
                _ => Value::Null,
            }
        })
    }

    /// The value, unless it is too large or too deep to compute with.
    pub fn bounded(self) -> Value {
        let mut room = SIZE_MAX;
        if self.fits(&mut room, 32) { self } else { Value::unknown("a value that is too large") }
    }

    fn fits(&self, room: &mut usize, depth: u32) -> bool {
        let size =
            if let Value::Text(text) | Value::Partial { text, .. } = self { 1 + text.len() } else { 8 };
        *room = room.saturating_sub(size);
        if *room == 0 || depth == 0 {
            return false;
        }

        match self {
            Value::List(items) => items.iter().all(|item| item.fits(room, depth - 1)),
            Value::Map(fields) => fields.values().all(|field| field.fits(room, depth - 1)),
            _ => true,
        }
    }
}
