//! One instance of a module, whose variables, locals, resources and child modules are evaluated when asked for.

use std::cell::{Cell, RefCell};
use std::path::{Path, PathBuf};
use std::rc::Rc;

use hcl::{Body, Expression, Structure};
use trial_sorted::SortedMap;

use super::expressions::Scope;
use super::folder::{Definition, Folder, argument};
use super::value::{Fields, Value};
use crate::ImportError;

/// The work for one import, in expressions, and their deepest nesting.
const STEPS_MAX: usize = 1_000_000;
const NESTING_MAX: u32 = 100;
/// The most instances of one block.
const INSTANCES_MAX: u32 = 10_000;

/// The state that all modules of an import share.
#[derive(Default)]
pub(super) struct Evaluation {
    folders: RefCell<SortedMap<PathBuf, Rc<Folder>>>,
    steps: Cell<usize>,
    depth: Cell<u32>,
}

impl Evaluation {
    /// Returns false once the import has had its share of work.
    pub fn spend(&self, steps: usize) -> bool {
        self.steps.set(self.steps.get() + steps);
        self.steps.get() <= STEPS_MAX
    }

    /// Takes a step that may recurse.
    pub fn nested(&self, step: impl FnOnce() -> Value) -> Value {
        if self.depth.get() == NESTING_MAX || !self.spend(1) {
            return Value::unknown("an expression that is too complex");
        }

        self.depth.set(self.depth.get() + 1);
        let value = step();
        self.depth.set(self.depth.get() - 1);
        value
    }

    /// The definitions of a module that `caller` takes from the local disk.
    pub fn local_source(
        &self,
        caller: &Folder,
        call: &Definition,
    ) -> Result<Option<Rc<Folder>>, ImportError> {
        let path =
            call.source().filter(|source| source.starts_with('.')).map(|source| caller.path.join(source));
        let Some((path, key)) = path.and_then(|path| path.canonicalize().ok().map(|key| (path, key))) else {
            return Ok(None);
        };
        if !self.folders.borrow().contains_key(&key) {
            self.folders.borrow_mut().insert(key.clone(), Rc::new(Folder::read(&path, &[])?));
        }
        Ok(self.folders.borrow().get(&key).cloned())
    }
}

pub(super) struct Module<'a> {
    pub session: &'a Evaluation,
    /// The folder in which Terraform would run.
    pub root: &'a Path,
    pub folder: Rc<Folder>,
    inputs: Fields,
    known: RefCell<Fields>,
}

/// One of the copies that `count` or `for_each` makes of a block.
pub(super) struct Instance {
    pub key: Option<String>,
    pub arguments: Fields,
}

impl<'a> Module<'a> {
    pub fn new(session: &'a Evaluation, root: &'a Path, folder: Rc<Folder>, inputs: Fields) -> Module<'a> {
        Module { session, root, folder, inputs, known: RefCell::default() }
    }

    pub fn scope(&'a self) -> Scope<'a> {
        Scope { module: self, bound: Fields::new() }
    }

    /// Evaluates `kind.name`.
    pub fn reference(&'a self, kind: &str, name: &str) -> Value {
        let address = format!("{kind}.{name}");
        if let Some(value) = self.known.borrow().get(&address) {
            return value.clone();
        }

        // A definition that refers to itself finds this.
        let unknown = Value::unknown(&address);
        self.known.borrow_mut().insert(address.clone(), unknown.clone());
        let value = match (kind, self.folder.definitions.get(&address)) {
            ("path", _) if name == "module" => Some(Value::text_of(
                std::path::absolute(Path::new(".").join(&self.folder.path))
                    .unwrap_or_default()
                    .to_string_lossy(),
            )),
            ("path", _) => Some(Value::text_of(".")),
            ("var", definition) => self.variable(name, definition),
            (_, None) => None,
            ("local" | "output", Some(definition)) => {
                definition.argument("value").map(|value| self.scope().value(value))
            }
            ("module", Some(call)) => Some(self.copies(call, |inputs| self.outputs(&address, call, inputs))),
            (_, Some(resource)) => {
                Some(self.copies(resource, |arguments| Value::Resource(Rc::new(arguments))))
            }
        };

        let value = value.unwrap_or(unknown).bounded();
        self.known.borrow_mut().insert(address, value.clone());
        value
    }

    /// Evaluates `data.kind.name`, of which only the number of copies can be known.
    pub fn data(&'a self, kind: &str, name: &str) -> Value {
        let address = format!("data.{kind}.{name}");
        let unknown = Value::unknown(&address);
        self.folder
            .definitions
            .get(&address)
            .map_or(unknown.clone(), |source| self.copies(source, |_| unknown.clone()))
    }

    fn variable(&'a self, name: &str, definition: Option<&Definition>) -> Option<Value> {
        let argument = |name| definition?.argument(name);
        let takes_null = argument("nullable") != Some(&Expression::Bool(false));
        let given = self.inputs.get(name).filter(|value| takes_null || !value.is_null()).cloned();
        let value = given.or_else(|| Some(self.scope().value(argument("default")?)))?;
        Some(argument("type").map_or(value.clone(), |kind| self.converted(value, kind)))
    }

    /// Converts a value to a variable's type, which also fills in the defaults of optional fields.
    fn converted(&'a self, value: Value, kind: &Expression) -> Value {
        let (name, parameters) = match kind {
            Expression::Variable(name) => (name.as_str(), &[][..]),
            Expression::FuncCall(call) => (call.name.name.as_str(), &call.args[..]),
            _ => return value,
        };

        match (name, parameters, &value) {
            ("string", ..) => value.text().map_or(value, Value::text_of),
            ("number", ..) => value.number().map_or(value, Value::Number),
            ("bool", ..) => value.truth().map_or(value, Value::Bool),
            ("optional", [kind, default], Value::Null) => self.converted(self.scope().value(default), kind),
            ("optional", [kind, ..], _) => self.converted(value, kind),
            ("list" | "set", [kind], Value::List(items)) => {
                Value::list(items.iter().map(|item| self.converted(item.clone(), kind)))
            }
            ("map", [kind], Value::Map(fields)) => Value::map(
                fields.iter().map(|(name, field)| (name.clone(), self.converted(field.clone(), kind))),
            ),
            ("object", [Expression::Object(kinds)], Value::Map(fields)) => {
                Value::map(kinds.iter().map(|(name, kind)| {
                    let name = name.to_string().trim_matches('"').to_owned();
                    let field = self.converted(fields.get(&name).cloned().unwrap_or_default(), kind);
                    (name, field)
                }))
            }
            _ => value,
        }
    }

    fn outputs(&'a self, address: &str, call: &Definition, inputs: Fields) -> Value {
        if let Ok(Some(folder)) = self.session.local_source(&self.folder, call) {
            let child = Module::new(self.session, self.root, folder, inputs);
            let names = child.folder.definitions.keys().filter_map(|address| address.strip_prefix("output."));
            return Value::map(names.map(|name| (name.to_owned(), child.reference("output", name))));
        }

        // The usual module for a VPC gives as many subnets as it was asked for.
        let is_vpc = call.source().is_some_and(|source| source.contains("terraform-aws-modules/vpc"));
        let subnets = inputs.into_iter().filter(|(name, _)| name.ends_with("_subnets"));
        if is_vpc { Value::Resource(Rc::new(subnets.collect())) } else { Value::unknown(address) }
    }

    /// The value of a block as others see it: a list with `count`, a map with `for_each`.
    fn copies(&'a self, block: &Definition, value: impl Fn(Fields) -> Value) -> Value {
        let instances = match self.instances(block) {
            Ok(instances) => instances
                .into_iter()
                .map(|instance| (instance.key.unwrap_or_default(), value(instance.arguments))),
            Err(unknown) => return unknown,
        };
        match () {
            () if block.argument("for_each").is_some() => Value::map(instances),
            () if block.argument("count").is_some() => Value::list(instances.map(|(_, value)| value)),
            () => instances.map(|(_, value)| value).next().unwrap_or_default(),
        }
    }

    /// Evaluates a resource or a module call. The error is the unknown value of its `count` or `for_each`.
    pub fn instances(&'a self, block: &Definition) -> Result<Vec<Instance>, Value> {
        let scope = self.scope();
        if let Some(count) = block.argument("count").map(|count| scope.value(count)) {
            let count = count
                .count()
                .filter(|count| *count <= INSTANCES_MAX && self.session.spend(*count as usize))
                .ok_or_else(|| count.unusable())?;
            return Ok((0..count).map(|index| self.counted_instance(block, index)).collect());
        }

        let Some(each) = block.argument("for_each").map(|each| scope.value(each)) else {
            return Ok(vec![Instance { key: None, arguments: arguments(&block.body, &scope) }]);
        };
        let instance = |(key, value): (Value, Value)| {
            let key = if each.items().is_some() { value.clone() } else { key };
            Instance {
                key: key.text(),
                arguments: arguments(&block.body, &scope.with("each", pair(key, value))),
            }
        };
        Ok(each.entries().ok_or_else(|| each.unusable())?.into_iter().map(instance).collect())
    }

    pub fn counted_instance(&'a self, block: &Definition, index: u32) -> Instance {
        let count = Value::map([("index".to_owned(), Value::Number(f64::from(index)))]);
        Instance {
            key: (index > 0).then(|| index.to_string()),
            arguments: arguments(&block.body, &self.scope().with("count", count)),
        }
    }
}

fn pair(key: Value, value: Value) -> Value {
    Value::map([("key".to_owned(), key), ("value".to_owned(), value)])
}

/// Evaluates a block's arguments. Nested blocks become lists of maps.
fn arguments(body: &Body, scope: &Scope) -> Fields {
    let mut fields = Fields::new();
    for part in body {
        let (name, blocks) = match part {
            Structure::Attribute(attribute) => {
                if !["depends_on", "tags", "count", "for_each"].contains(&attribute.key()) {
                    fields.insert(attribute.key().to_owned(), scope.value(attribute.expr()));
                }
                continue;
            }
            Structure::Block(block) => match (block.identifier(), block.labels()) {
                ("lifecycle" | "provisioner", _) => continue,
                ("dynamic", [name]) => (name.as_str(), dynamic_blocks(name.as_str(), block.body(), scope)),
                (name, _) => (name, Value::list([Value::map(arguments(block.body(), scope))])),
            },
        };

        // Every block that is read may appear only once.
        if blocks.items().is_none_or(|blocks| !blocks.is_empty()) {
            fields.insert(name.to_owned(), blocks);
        }
    }
    fields
}

fn dynamic_blocks(name: &str, body: &Body, scope: &Scope) -> Value {
    let each = argument(body, "for_each").map_or(Value::Null, |each| scope.value(each));
    let (Some(entries), Some(content)) = (each.entries(), body.blocks().next()) else {
        return each.unusable();
    };
    let iterator = if let Some(Expression::Variable(iterator)) = argument(body, "iterator") {
        iterator.as_str()
    } else {
        name
    };
    Value::list(
        entries.into_iter().map(|(key, value)| {
            Value::map(arguments(content.body(), &scope.with(iterator, pair(key, value))))
        }),
    )
}
