//! Finds the target of a `$ref` among the schema and its references. It never reads a file or a URL.

use std::rc::Rc;

use trial_java::json::{Json, Object};
use trial_sorted::SortedMap;

use crate::{Limit, SchemaError};

/// Stands for the drafts' own schemas, which a `$ref` may name without a reference.
static ANYTHING: Json = Json::Bool(true);

/// The context in which a schema is read.
#[derive(Clone)]
pub(super) struct Scope<'a> {
    /// The URI that relative `$ref`s start from.
    base: Rc<str>,
    /// The schema that `#` means.
    root: &'a Json,
    /// True from draft 2019-09 on.
    pub is_modern: bool,
}

impl<'a> Scope<'a> {
    fn of_document(name: &str, root: &'a Json) -> Scope<'a> {
        let draft = root.as_object().and_then(|object| object.get("$schema")?.as_str()).unwrap_or_default();
        Scope {
            base: name.into(),
            root,
            is_modern: draft.contains("/2019-09/") || draft.contains("/2020-12/"),
        }
    }

    /// Returns the scope inside `json`, which differs if that has an id.
    pub fn inside(&self, json: &'a Json) -> Scope<'a> {
        match json.as_object().and_then(id).filter(|id| !id.starts_with('#')) {
            // The root of a scope has already added its id.
            Some(id) if !std::ptr::eq(json, self.root) => {
                Scope { base: join(&self.base, id).into(), root: json, ..*self }
            }
            _ => self.clone(),
        }
    }
}

/// The schemas that have a URI.
pub(super) struct Resources<'a> {
    by_uri: SortedMap<String, (&'a Json, Scope<'a>)>,
    /// The scope of the schema itself.
    pub main: Scope<'a>,
}

impl<'a> Resources<'a> {
    pub fn new(main: &'a Json, references: &'a [(&str, Json)]) -> Result<Resources<'a>, SchemaError> {
        let scope_of = |uri: &str, root: &'a Json| {
            let id = root.as_object().and_then(id).unwrap_or_default();
            Scope::of_document(&join(uri, id), root)
        };
        let mut resources = Resources { by_uri: SortedMap::new(), main: scope_of("", main) };
        resources.collect(main, &resources.main.clone())?;

        for (name, root) in references {
            let uri = join(&resources.main.base, name);
            let scope = scope_of(&uri, root);
            resources.add(uri, root, &scope)?;
            resources.add(without_fragment(name).to_owned(), root, &scope)?;
            resources.collect(root, &scope)?;
        }
        Ok(resources)
    }

    pub fn find(&self, reference: &str, scope: &Scope<'a>) -> Option<(&'a Json, Scope<'a>)> {
        let (uri, fragment) = reference.split_once('#').unwrap_or((reference, ""));
        if uri.starts_with("http://json-schema.org/draft") || uri.starts_with("https://json-schema.org/draft")
        {
            return Some((&ANYTHING, Scope::of_document(uri, &ANYTHING)));
        }

        let (root, scope) = match uri {
            "" => (scope.root, scope.clone()),
            _ => self.by_uri.get(&join(&scope.base, uri)).or_else(|| self.by_uri.get(uri))?.clone(),
        };
        match fragment.strip_prefix('/') {
            Some(pointer) => pointer.split('/').try_fold((root, scope), |(json, scope), step| {
                let child = child(json, step)?;
                Some((child, scope.inside(child)))
            }),
            None if fragment.is_empty() => Some((root, scope)),
            None => self.by_uri.get(&format!("{}#{fragment}", scope.base)).cloned(),
        }
    }

    fn collect(&mut self, json: &'a Json, scope: &Scope<'a>) -> Result<(), SchemaError> {
        let object = match json {
            Json::Array(items) => return items.iter().try_for_each(|item| self.collect(item, scope)),
            Json::Object(object) => object,
            _ => return Ok(()),
        };

        let scope = scope.inside(json);
        if std::ptr::eq(json, scope.root) {
            self.add(scope.base.to_string(), json, &scope)?;
        }

        let anchors = ["$anchor", "$dynamicAnchor"].into_iter().filter_map(|key| object.get(key)?.as_str());
        for anchor in anchors.chain(id(object).and_then(|id| id.strip_prefix('#'))) {
            self.add(format!("{}#{anchor}", scope.base), json, &scope)?;
        }
        object.values().try_for_each(|value| self.collect(value, &scope))
    }

    fn add(&mut self, uri: String, json: &'a Json, scope: &Scope<'a>) -> Result<(), SchemaError> {
        Limit::Name.check(uri.len())?;
        self.by_uri.entry(uri).or_insert_with(|| (json, scope.clone()));
        Ok(())
    }
}

/// Returns `$id`, or the `id` of a document in draft 4.
fn id(object: &Object) -> Option<&str> {
    let is_draft_4 =
        || object.get("$schema").and_then(Json::as_str).is_some_and(|uri| uri.contains("draft-04"));
    object.get("$id").or_else(|| object.get("id").filter(|_| is_draft_4()))?.as_str()
}

fn child<'a>(json: &'a Json, step: &str) -> Option<&'a Json> {
    let step =
        percent_encoding::percent_decode_str(step).decode_utf8_lossy().replace("~1", "/").replace("~0", "~");
    match json {
        Json::Array(items) => items.get(step.parse::<usize>().ok()?),
        _ => json.as_object()?.get(&step),
    }
}

fn without_fragment(uri: &str) -> &str {
    uri.split_once('#').map_or(uri, |(uri, _)| uri)
}

/// Resolves `relative` against `base`, which may itself be a bare file name.
fn join(base: &str, relative: &str) -> String {
    let relative = without_fragment(relative);
    if relative.is_empty() {
        return base.to_owned();
    }
    if relative.split('/').next().is_some_and(|first| first.contains(':')) {
        return relative.to_owned();
    }

    let mut steps: Vec<&str> = base.split('/').collect();
    let origin = if base.contains("://") { 3 } else { 0 };
    steps.truncate(if relative.starts_with('/') { origin } else { (steps.len() - 1).max(origin) });

    for step in relative.split('/') {
        match step {
            "" | "." => {}
            ".." => steps.truncate(steps.len().saturating_sub(1).max(origin)),
            _ => steps.push(step),
        }
    }
    if relative.ends_with('/') {
        steps.push("");
    }
    steps.join("/")
}
