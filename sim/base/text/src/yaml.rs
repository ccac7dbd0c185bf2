//! Reads YAML into a tree that keeps line numbers and the scalars' text. Resolves anchors and merge keys.

use std::rc::Rc;

use saphyr_parser::{Event, Parser, ScalarStyle, StrInput};
use trial_sorted::{SortedMap, SortedSet};

/// The deepest nesting that is accepted, aliases included.
const DEPTH_MAX: usize = 100;
/// The most fields that merge keys may copy in one file.
const MERGED_MAX: usize = 1_000_000;

/// A YAML value. Clones share their content, so aliases take no room.
#[derive(Clone, Debug, Default)]
pub struct Yaml {
    /// The line where the value starts, 1-based.
    pub line: usize,
    /// The value itself.
    pub content: YamlValue,
    height: usize,
    is_plain: bool,
    tag: Option<Rc<str>>,
    repeated: Option<(Rc<str>, usize)>,
}

/// The kinds of YAML values.
#[derive(Clone, Debug, Default)]
pub enum YamlValue {
    /// Null, or a value that is absent.
    #[default]
    Nothing,
    /// A string, number or boolean.
    Scalar {
        /// The text as written.
        text: Rc<str>,
        /// True for a literal block, whose lines match the file's.
        is_literal: bool,
    },
    /// A sequence.
    List(Rc<[Yaml]>),
    /// A mapping's fields in order, with any repeated names.
    Mapping(Rc<[(Rc<str>, Yaml)]>),
}

/// Text that cannot be read as YAML.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct YamlError {
    /// The 1-based line.
    pub line: usize,
    /// The problem.
    pub what: String,
}

impl Yaml {
    /// Parses all documents in `text`.
    ///
    /// # Errors
    /// [`YamlError`] for the first problem.
    pub fn documents(text: &str) -> Result<Vec<Yaml>, YamlError> {
        let mut reader = Reader { parser: Parser::new_from_str(text), anchors: SortedMap::new(), merged: 0 };
        reader.values(0)
    }

    /// Follows a path of field names. Gives [`YamlValue::Nothing`] if one is missing.
    pub fn at(&self, path: &[&str]) -> Yaml {
        let found = path.iter().try_fold(self, |value, wanted| {
            value.fields().rfind(|(name, _)| name == wanted).map(|(_, value)| value)
        });
        found.cloned().unwrap_or_default()
    }

    /// Returns true unless the value is null or absent.
    pub fn is_set(&self) -> bool {
        !matches!(self.content, YamlValue::Nothing)
    }

    /// Returns true for a scalar without quotes or a tag, which other programs may read as a number.
    pub fn is_plain(&self) -> bool {
        self.is_plain && self.tag.is_none()
    }

    /// The value's tag without its handle, such as `reset` for `!reset`.
    pub fn tag(&self) -> Option<&str> {
        self.tag.as_deref()
    }

    /// The name and line of a field that its mapping already has, at any depth.
    pub fn repeated_field(&self) -> Option<(&str, usize)> {
        self.repeated.as_ref().map(|(name, line)| (&**name, *line))
    }

    /// A scalar's text.
    pub fn text(&self) -> Option<String> {
        let YamlValue::Scalar { text, .. } = &self.content else { return None };
        Some(text.to_string())
    }

    /// A list's items. Any other value counts as a list of itself.
    pub fn items(&self) -> &[Yaml] {
        match &self.content {
            YamlValue::List(items) => items,
            YamlValue::Nothing => &[],
            _ => std::slice::from_ref(self),
        }
    }

    /// The scalars among [`Yaml::items`].
    pub fn texts(&self) -> Vec<String> {
        self.items().iter().filter_map(Yaml::text).collect()
    }

    /// A mapping's fields. Other values have none.
    pub fn fields(&self) -> impl DoubleEndedIterator<Item = (&str, &Yaml)> {
        let fields = if let YamlValue::Mapping(fields) = &self.content { &fields[..] } else { &[] };
        fields.iter().map(|(name, value)| (&**name, value))
    }
}

struct Reader<'a> {
    parser: Parser<'a, StrInput<'a>>,
    anchors: SortedMap<usize, Yaml>,
    merged: usize,
}

impl Reader<'_> {
    /// Reads values up to the end of the enclosing list, mapping or stream.
    fn values(&mut self, depth: usize) -> Result<Vec<Yaml>, YamlError> {
        let mut values = Vec::new();
        while let Some(next) = self.parser.next_event() {
            let (event, span) = next.map_err(|error| invalid(error.marker().line(), error.info()))?;
            let line = span.start.line();
            let (value, anchor, tag) = match event {
                Event::SequenceEnd | Event::MappingEnd | Event::StreamEnd => break,
                Event::Alias(anchor) => (self.anchors.get(&anchor).cloned().unwrap_or_default(), 0, None),
                Event::Scalar(text, style, anchor, tag) => (scalar(&text, style), anchor, tag),
                Event::SequenceStart(anchor, tag) => (self.collection(line, depth, false)?, anchor, tag),
                Event::MappingStart(anchor, tag) => (self.collection(line, depth, true)?, anchor, tag),
                _ => continue,
            };

            let value = Yaml { tag: tag.map(|tag| tag.suffix.as_str().into()).or(value.tag), ..value };
            self.anchors.insert(anchor, value.clone());
            values.push(Yaml { line, ..value });
        }
        Ok(values)
    }

    fn collection(&mut self, line: usize, depth: usize, is_mapping: bool) -> Result<Yaml, YamlError> {
        let values = if depth < DEPTH_MAX { self.values(depth + 1)? } else { Vec::new() };
        let height = 1 + values.iter().map(|value| value.height).max().unwrap_or(0);
        if depth + height > DEPTH_MAX {
            return Err(invalid(line, &format!("nested more than {DEPTH_MAX} levels deep")));
        }

        let own = if is_mapping { repeated_name(&values) } else { None };
        let repeated = own.or_else(|| values.iter().find_map(|value| value.repeated.clone()));
        let content = if is_mapping { self.mapping(&values)? } else { YamlValue::List(values.into()) };
        Ok(Yaml { line, content, height, repeated, ..Yaml::default() })
    }

    /// Pairs up names and values. A mapping's own fields win over merged ones, and earlier merges over later.
    fn mapping(&mut self, values: &[Yaml]) -> Result<YamlValue, YamlError> {
        let (mut fields, mut bases) = (Vec::new(), Vec::new());
        for [name, value] in values.as_chunks().0 {
            match &name.content {
                YamlValue::Scalar { text, .. } if &**text == "<<" => bases.extend(value.items()),
                YamlValue::Scalar { text, .. } => fields.push((text.clone(), value.clone())),
                _ => return Err(invalid(name.line, "field names must be plain text")),
            }
        }
        let mut names: SortedSet<Rc<str>> = fields.iter().map(|(name, _)| name.clone()).collect();
        for base in bases {
            let YamlValue::Mapping(inherited) = &base.content else {
                return Err(invalid(base.line, "`<<` can only merge mappings"));
            };
            self.merged += inherited.len();
            if self.merged > MERGED_MAX {
                return Err(invalid(base.line, &format!("`<<` merges more than {MERGED_MAX} fields")));
            }
            fields.extend(inherited.iter().filter(|(name, _)| names.insert(name.clone())).cloned());
        }
        Ok(YamlValue::Mapping(fields.into()))
    }
}

/// Finds the first repeated name among a mapping's names and values. Merge keys may repeat.
fn repeated_name(values: &[Yaml]) -> Option<(Rc<str>, usize)> {
    let mut seen = SortedSet::new();
    values.iter().step_by(2).find_map(|name| match &name.content {
        YamlValue::Scalar { text, .. } if &**text != "<<" && !seen.insert(text) => {
            Some((text.clone(), name.line))
        }
        _ => None,
    })
}

fn scalar(text: &str, style: ScalarStyle) -> Yaml {
    if style == ScalarStyle::Plain && matches!(text, "" | "~" | "null" | "Null" | "NULL") {
        return Yaml::default();
    }
    let content = YamlValue::Scalar { text: text.into(), is_literal: style == ScalarStyle::Literal };
    Yaml { content, is_plain: style == ScalarStyle::Plain, ..Yaml::default() }
}

fn invalid(line: usize, why: &str) -> YamlError {
    YamlError { line, what: format!("invalid YAML ({why})") }
}
