//! Resolves the types of a file against its references and the built-in files.

use prost_reflect::prost_types::{
    DescriptorProto, EnumDescriptorProto, FieldDescriptorProto, FileDescriptorProto, UninterpretedOption,
};
use prost_reflect::{Cardinality, DescriptorPool, FileDescriptor, Kind, MessageDescriptor};
use trial_sorted::{Entry, Sort, SortedMap};

use super::built_in::{self, DESCRIPTORS, META};
use crate::{Limit, SchemaError};

/// The name of the schema's own file.
const MAIN: &str = "this schema";

pub(super) fn link<'a>(
    source: &FileDescriptorProto,
    references: impl Iterator<Item = (&'a str, &'a FileDescriptorProto)>,
) -> Result<FileDescriptor, SchemaError> {
    let references =
        references.filter(|(name, _)| *name != META).map(|(name, file)| (name.to_owned(), file.clone()));
    let mut files: SortedMap<_, _> = references.collect();
    files.insert(MAIN.to_owned(), source.clone());
    add_built_in(&mut files)?;

    // Every file sees all others, as in Confluent's registry. The library also needs exponential time for some
    // chains of public imports.
    let names: Vec<String> = files.keys().cloned().collect();
    let has_meta = files.contains_key(META);
    let files = files.into_iter().map(|(name, mut file)| {
        each_option_list(&mut file, &mut |options| {
            options.retain(|option| is_known(option, has_meta));
            options.iter_mut().for_each(make_absolute);
        });
        let dependency = names.iter().filter(|other| **other != name).cloned().collect();
        let (public_dependency, weak_dependency) = Default::default();
        FileDescriptorProto { name: Some(name), dependency, public_dependency, weak_dependency, ..file }
    });

    let mut pool = DescriptorPool::new();
    pool.add_file_descriptor_protos(files).map_err(|error| SchemaError::invalid("", error))?;
    pool.all_messages()
        .filter(MessageDescriptor::is_map_entry)
        .try_for_each(|entry| check_map_entry(&entry))?;
    Ok(pool.get_file_by_name(MAIN).expect("the file was just added"))
}

fn add_built_in(files: &mut SortedMap<String, FileDescriptorProto>) -> Result<(), SchemaError> {
    let mut imports: Vec<String> = files.values().flat_map(|file| file.dependency.clone()).collect();
    while let Some(name) = imports.pop() {
        if let Entry::Vacant(missing) = files.entry(name.clone()) {
            let file = built_in::file(&name).ok_or(SchemaError::Unresolved { name })?;
            imports.extend(file.dependency.iter().cloned());
            missing.insert(file);
        }
    }
    Ok(())
}

/// Tells whether an option is Google's or Confluent's. Others stay in the text unchecked, as in Confluent's registry.
fn is_known(option: &UninterpretedOption, has_meta: bool) -> bool {
    const OWNERS: [&str; 8] = ["File", "Message", "Field", "Oneof", "Enum", "EnumValue", "Service", "Method"];

    let Some(first) = option.name.first() else { return false };
    let name = first.name_part.trim_start_matches('.');
    if first.is_extension {
        return has_meta && DESCRIPTORS.get_extension_by_name(name).is_some();
    }

    let owners =
        OWNERS.map(|owner| DESCRIPTORS.get_message_by_name(&format!("google.protobuf.{owner}Options")));
    owners.iter().flatten().any(|owner| owner.get_field_by_name(name).is_some_and(|field| !field.is_list()))
}

/// In a package such as `io.confluent.shop`, the linker would take `confluent.field_meta` for `io.confluent.field_meta`.
fn make_absolute(option: &mut UninterpretedOption) {
    if let Some(first) = option.name.first_mut()
        && first.is_extension
        && !first.name_part.starts_with('.')
    {
        first.name_part.insert(0, '.');
    }
}

/// Checks a message that has `option map_entry = true`, whose shape the library relies on.
fn check_map_entry(entry: &MessageDescriptor) -> Result<(), SchemaError> {
    let single =
        |number| entry.get_field(number).filter(|field| field.cardinality() != Cardinality::Repeated);
    let is_key =
        |kind| !matches!(kind, Kind::Message(_) | Kind::Enum(_) | Kind::Bytes | Kind::Float | Kind::Double);
    let is_value = |kind: Kind| !kind.as_message().is_some_and(MessageDescriptor::is_map_entry);

    let has_key = single(1).is_some_and(|key| is_key(key.kind()));
    if entry.fields().len() == 2 && has_key && single(2).is_some_and(|value| is_value(value.kind())) {
        return Ok(());
    }
    Err(SchemaError::invalid(
        entry.full_name(),
        "a map entry needs a key with number 1 and a value with number 2",
    ))
}

/// Refuses a file for which linking would take quadratic time or memory.
pub(super) fn check_size(file: &FileDescriptorProto) -> Result<(), SchemaError> {
    let scope = file.package().len();
    Limit::Name.check(scope)?;
    file.service.iter().try_for_each(|service| Limit::Name.check(scope + service.name().len()))?;
    Limit::Fields.check(file.extension.len() + check_types(&file.message_type, &file.enum_type, scope)?)
}

/// Returns the number of fields and values. `scope` is the length of the enclosing name.
fn check_types(
    messages: &[DescriptorProto],
    enums: &[EnumDescriptorProto],
    scope: usize,
) -> Result<usize, SchemaError> {
    let mut count = 0;
    for message in messages {
        let scope = scope + 1 + message.name().len();
        Limit::Name.check(scope)?;
        message.field.iter().try_for_each(|field| Limit::Name.check(field.type_name().len()))?;

        let reserved =
            message.reserved_range.iter().map(|range| (range.start(), range.end().saturating_sub(1)));
        let extensions =
            message.extension_range.iter().map(|range| (range.start(), range.end().saturating_sub(1)));
        check_ranges(message.name(), reserved.chain(extensions).collect())?;

        count += message.field.len() + message.extension.len();
        count += check_types(&message.nested_type, &message.enum_type, scope)?;
    }

    for enumeration in enums {
        Limit::Name.check(scope + 1 + enumeration.name().len())?;
        let reserved = enumeration.reserved_range.iter().map(|range| (range.start(), range.end()));
        check_ranges(enumeration.name(), reserved.collect())?;
        count += enumeration.value.len();
    }
    Ok(count)
}

fn check_ranges(owner: &str, mut ranges: Vec<(i32, i32)>) -> Result<(), SchemaError> {
    Limit::Ranges.check(ranges.len())?;
    ranges.stable_sort();

    match ranges.array_windows().find(|[(_, last), (next, _)]| next <= last) {
        Some([_, (number, _)]) => Err(SchemaError::invalid(owner, format!("{number} is in two ranges"))),
        None => Ok(()),
    }
}

type OptionVisitor<'a> = dyn FnMut(&mut Vec<UninterpretedOption>) + 'a;

/// Calls `visit` for the options of each item that has some.
macro_rules! visit_each {
    ($visit:ident, $items:expr) => {
        for options in $items.into_iter().filter_map(|item| item.options.as_mut()) {
            $visit(&mut options.uninterpreted_option);
        }
    };
}

pub(super) fn each_option_list(file: &mut FileDescriptorProto, visit: &mut OptionVisitor) {
    visit_each!(visit, [&mut *file]);
    visit_each!(visit, &mut file.service);
    visit_each!(visit, file.service.iter_mut().flat_map(|service| &mut service.method));
    visit_scope(&mut file.message_type, &mut file.enum_type, &mut file.extension, visit);
}

fn visit_scope(
    messages: &mut [DescriptorProto],
    enums: &mut [EnumDescriptorProto],
    extensions: &mut [FieldDescriptorProto],
    visit: &mut OptionVisitor,
) {
    visit_each!(visit, extensions);
    visit_each!(visit, &mut *enums);
    visit_each!(visit, enums.iter_mut().flat_map(|enumeration| &mut enumeration.value));
    visit_each!(visit, &mut *messages);

    for message in messages {
        visit_each!(visit, &mut message.field);
        visit_each!(visit, &mut message.oneof_decl);
        visit_each!(visit, &mut message.extension_range);
        visit_scope(&mut message.nested_type, &mut message.enum_type, &mut message.extension, visit);
    }
}
