//! Removes the differences between files that mean the same: type names become full, members are sorted, and map
//! entries become maps. Messages keep their order, since records name them by index.

use prost_reflect::FileDescriptor;
use prost_reflect::prost_types::field_descriptor_proto::Type;
use prost_reflect::prost_types::{
    DescriptorProto, EnumDescriptorProto, FieldDescriptorProto, FileDescriptorProto, MessageOptions,
};
use trial_sorted::{Sort, SortedMap, SortedSet};

use super::link::each_option_list;
use super::print::option_name;

pub(super) fn file(source: &FileDescriptorProto, linked: &FileDescriptor) -> FileDescriptorProto {
    let mut file = source.clone();
    let linked = linked.file_descriptor_proto();
    file.syntax.take_if(|syntax| syntax == "proto2");
    sort_imports(&mut file);
    each_option_list(&mut file, &mut |options| options.stable_sort_by_cached_key(option_name));

    let scope = file.package.as_ref().map(|package| format!(".{package}")).unwrap_or_default();
    messages(&mut file.message_type, &linked.message_type, &scope);
    file.enum_type.iter_mut().for_each(enumeration);
    fields(&mut file.extension, &linked.extension);

    let methods = file.service.iter_mut().flat_map(|service| &mut service.method);
    for (method, linked) in methods.zip(linked.service.iter().flat_map(|service| &service.method)) {
        method.input_type.clone_from(&linked.input_type);
        method.output_type.clone_from(&linked.output_type);
    }
    file
}

fn sort_imports(file: &mut FileDescriptorProto) {
    let public: SortedSet<i32> = file.public_dependency.drain(..).collect();
    let imports: SortedSet<_> =
        (0..).zip(file.dependency.drain(..)).map(|(i, name)| (public.contains(&i), name)).collect();
    file.weak_dependency.clear();

    for (index, (is_public, name)) in (0..).zip(imports) {
        file.dependency.push(name);
        file.public_dependency.extend(is_public.then_some(index));
    }
}

fn messages(messages: &mut [DescriptorProto], linked: &[DescriptorProto], scope: &str) {
    for (message, linked) in messages.iter_mut().zip(linked) {
        let scope = format!("{scope}.{}", message.name());
        fields(&mut message.field, &linked.field);
        fields(&mut message.extension, &linked.extension);
        self::messages(&mut message.nested_type, &linked.nested_type, &scope);
        fold_maps(message, linked, &scope);

        message.enum_type.iter_mut().for_each(enumeration);
        message.reserved_range.stable_sort_by_key(|range| range.start);
        message.extension_range.stable_sort_by_key(|range| range.start);
        message.reserved_name.stable_sort();
    }
}

fn fields(fields: &mut [FieldDescriptorProto], linked: &[FieldDescriptorProto]) {
    for (field, linked) in fields.iter_mut().zip(linked) {
        field.extendee.clone_from(&linked.extendee);
        if field.r#type != Some(Type::Group.into()) {
            field.type_name.clone_from(&linked.type_name);
        }
    }
    fields.stable_sort_by_cached_key(|field| (field.extendee.clone(), field.number));
}

/// Gives map entries the form in which the parser leaves a `map<K, V>`, which is how they are then printed.
fn fold_maps(message: &mut DescriptorProto, linked: &DescriptorProto, scope: &str) {
    let is_entry = |linked: &DescriptorProto| linked.options.as_ref().is_some_and(MessageOptions::map_entry);
    let nested = message.nested_type.iter_mut().zip(&linked.nested_type);
    let mut entries: SortedMap<_, _> = nested
        .filter(|(_, linked)| is_entry(linked))
        .map(|(entry, _)| (format!("{scope}.{}", entry.name()), entry))
        .collect();

    for field in message.field.iter_mut().filter(|field| super::print::is_repeated(field)) {
        if let Some(entry) = entries.get_mut(field.type_name()) {
            entry.options = Some(MessageOptions { map_entry: Some(true), ..MessageOptions::default() });
            field.type_name.clone_from(&entry.name);
        }
    }
}

fn enumeration(enumeration: &mut EnumDescriptorProto) {
    // The first value is the default, and must be 0 in proto3, so it stays in front of negative ones.
    let has_zero_first = enumeration.value.first().is_some_and(|value| value.number() == 0);
    enumeration.value.stable_sort_by_cached_key(|value| {
        (has_zero_first && value.number() != 0, value.number, value.name.clone())
    });
    enumeration.reserved_range.stable_sort_by_key(|range| range.start);
    enumeration.reserved_name.stable_sort();
}
