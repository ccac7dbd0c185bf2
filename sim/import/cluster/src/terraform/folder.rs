//! Parses the files of a folder into the definitions of one module.

use std::path::{Path, PathBuf};

use hcl::{Body, Expression, Structure};
use trial_import_inputs::files;
use trial_import_inputs::walk::{self, Skipped};
use trial_sorted::SortedMap;

use super::Source;
use crate::ImportError;

/// A block, or a local, which is kept as a block with the argument `value`.
pub(super) struct Definition {
    pub file: PathBuf,
    pub body: Body,
}

impl Definition {
    pub fn argument(&self, name: &str) -> Option<&Expression> {
        argument(&self.body, name)
    }

    /// A module's `source`, which must be a literal.
    pub fn source(&self) -> Option<&str> {
        if let Expression::String(source) = self.argument("source")? { Some(source) } else { None }
    }
}

pub(super) fn argument<'a>(body: &'a Body, name: &str) -> Option<&'a Expression> {
    body.attributes().find(|attribute| attribute.key() == name).map(|attribute| attribute.expr())
}

/// The definitions of a module.
#[derive(Default)]
pub(super) struct Folder {
    pub path: PathBuf,
    /// By address: `var.size`, `local.name`, `output.arn`, `module.kafka`, `data.type.name` or `type.name`.
    pub definitions: SortedMap<String, Definition>,
    /// The files that were not asked for and could not be parsed.
    pub invalid: Vec<String>,
    /// Those that could not be read, or else the folder.
    pub skipped: Vec<Skipped>,
}

impl Folder {
    /// Reads the `named` files, and fills the gaps from the other `.tf` files in `path`.
    pub fn read(path: &Path, named: &[&Source]) -> Result<Folder, ImportError> {
        let mut folder = Folder { path: path.to_owned(), ..Folder::default() };
        let mut overrides = Vec::new();
        for source in named {
            let body = parse(&source.path, &source.text)?;
            if is_override(&source.path) {
                overrides.push((source.path.clone(), body))
            } else {
                folder.add(&source.path, body, true)?
            }
        }

        let is_piped = named.iter().any(|source| source.path == Path::new("-"));
        let mut others = match files_in(path) {
            _ if is_piped => Vec::new(),
            Ok(others) => others,
            Err(Skipped(error)) if named.is_empty() => return Err(error),
            Err(skipped) => {
                folder.skipped.push(skipped);
                Vec::new()
            }
        };
        others.retain(|file| {
            files::extension(file) == "tf"
                && named.iter().all(|source| source.path.file_name() != file.file_name())
        });

        for file in others {
            match files::read(&file).map(|text| parse(&file, &text)) {
                Ok(Ok(body)) if is_override(&file) => overrides.push((file, body)),
                Ok(Ok(body)) => folder.add(&file, body, named.is_empty())?,
                Ok(Err(error)) | Err(error) if named.is_empty() => return Err(error),
                Ok(Err(_)) => folder.invalid.push(files::shown(&file)),
                Err(error) => folder.skipped.push(Skipped(error)),
            }
        }

        for (file, body) in overrides {
            folder.apply_override(&file, body);
        }
        Ok(folder)
    }

    fn add(&mut self, file: &Path, body: Body, refuses_repeats: bool) -> Result<(), ImportError> {
        for (address, body) in definitions(body) {
            match self.definitions.get(&address) {
                None => drop(self.definitions.insert(address, Definition { file: file.to_owned(), body })),
                Some(first) if refuses_repeats => {
                    let what =
                        format!("{address} is also defined in {}; remove one", files::shown(&first.file));
                    return Err(ImportError::new(files::shown(file), what));
                }
                Some(_) => {}
            }
        }
        Ok(())
    }

    /// The arguments and nested blocks of an override file replace those of the same name.
    fn apply_override(&mut self, file: &Path, body: Body) {
        let name = |part: &Structure| match part {
            Structure::Attribute(attribute) => attribute.key().to_owned(),
            Structure::Block(block) => block.identifier().to_owned(),
        };
        for (address, new) in definitions(body) {
            let old = self
                .definitions
                .entry(address)
                .or_insert(Definition { file: file.to_owned(), body: Body::default() });
            old.body.0.retain(|part| new.iter().all(|other| name(other) != name(part)));
            old.body.0.extend(new);
        }
    }
}

fn definitions(body: Body) -> Vec<(String, Body)> {
    let mut all = Vec::new();
    for block in body.into_blocks() {
        let labels = Vec::from_iter(block.labels().iter().map(|label| label.as_str())).join(".");
        match block.identifier() {
            "locals" => all.extend(block.body.into_attributes().map(|local| {
                (
                    format!("local.{}", local.key()),
                    Body::builder().add_attribute(("value", local.expr)).build(),
                )
            })),
            "resource" => all.push((labels, block.body)),
            "variable" => all.push((format!("var.{labels}"), block.body)),
            kind @ ("data" | "module" | "output") => all.push((format!("{kind}.{labels}"), block.body)),
            _ => {}
        }
    }
    all
}

fn is_override(path: &Path) -> bool {
    path.file_stem().is_some_and(|stem| stem == "override" || stem.to_string_lossy().ends_with("_override"))
}

/// The files of a folder, in the order of their names.
pub(super) fn files_in(folder: &Path) -> Result<Vec<PathBuf>, Skipped> {
    let mut paths = walk::list(folder)?;
    paths.retain(|path| path.is_file());
    Ok(paths)
}

pub(super) fn parse(path: &Path, text: &str) -> Result<Body, ImportError> {
    // The parser's own message quotes the line, which may hold a password.
    hcl::edit::parser::parse_body(&text.replace("\r\n", "\n")).map(Body::from).map_err(|error| {
        let place =
            format!("{}:{}:{}", files::shown(path), error.location().line(), error.location().column());
        ImportError::new(place, format!("invalid HCL ({})", error.message()))
    })
}
