//! Writes a parsed file in the layout of Confluent's registry: no comments, and members grouped by their kind.

use indexmap::IndexMap;
use prost_reflect::prost_types::field_descriptor_proto::{Label, Type};
use prost_reflect::prost_types::{
    DescriptorProto, EnumDescriptorProto, FieldDescriptorProto, FileDescriptorProto, MethodDescriptorProto,
    ServiceDescriptorProto, UninterpretedOption,
};
use trial_sorted::{Sort, SortedMap, SortedSet};

use super::simple_name;

const MAX_FIELD_NUMBER: i32 = (1 << 29) - 1;

/// Returns the options of any kind of descriptor, each as `name = value`.
macro_rules! options {
    ($descriptor:expr) => {
        $descriptor.options.iter().flat_map(|options| &options.uninterpreted_option).map(option)
    };
}

pub(super) fn file(file: &FileDescriptorProto) -> String {
    let syntax = file.syntax.iter().filter(|syntax| !syntax.is_empty());
    let mut head: String =
        syntax.map(|syntax| format!("syntax = {};\n", quoted(syntax.as_bytes()))).collect();
    if !file.package().is_empty() {
        head += &format!("package {};\n", file.package());
    }

    let mut scope = Scope::new(file.syntax() == "proto3", &file.message_type, file.extension.iter());
    let sections = [
        imports(file),
        statements(options!(file)),
        scope.types(&file.message_type, &file.enum_type),
        scope.extensions(&file.extension),
        file.service.iter().map(service).collect(),
    ];
    sections.iter().filter(|section| !section.is_empty()).fold(head, |text, section| text + "\n" + section)
}

fn imports(file: &FileDescriptorProto) -> String {
    let mut modifiers = SortedMap::new();
    modifiers.extend(file.weak_dependency.iter().map(|&index| (index, "weak ")));
    modifiers.extend(file.public_dependency.iter().map(|&index| (index, "public ")));

    let mut imports: Vec<_> =
        (0..).zip(&file.dependency).map(|(i, name)| (modifiers.get(&i).unwrap_or(&""), name)).collect();
    imports.stable_sort_by_key(|&(modifier, _)| modifier);
    imports
        .iter()
        .map(|(modifier, name)| format!("import {modifier}{};\n", quoted(name.as_bytes())))
        .collect()
}

/// The members of a file or a message.
struct Scope<'a> {
    is_proto3: bool,
    /// The messages that are written as part of a field: map entries and groups.
    inlined: SortedMap<&'a str, &'a DescriptorProto>,
    /// A malformed descriptor could use one group in many fields, on each level of its nesting.
    printed_groups: SortedSet<&'a str>,
}

impl<'a> Scope<'a> {
    fn new(
        is_proto3: bool,
        messages: &'a [DescriptorProto],
        fields: impl Iterator<Item = &'a FieldDescriptorProto>,
    ) -> Scope<'a> {
        let mut by_name: SortedMap<_, _> = messages.iter().map(|message| (message.name(), message)).collect();
        let groups = fields.filter(|field| is_group(field));
        let mut inlined: SortedMap<_, _> =
            groups.filter_map(|field| by_name.remove_entry(simple_name(field.type_name()))).collect();

        inlined.extend(by_name.into_iter().filter(|(_, message)| is_implicit_entry(message)));
        Scope { is_proto3, inlined, printed_groups: SortedSet::new() }
    }

    fn types(&self, messages: &[DescriptorProto], enums: &[EnumDescriptorProto]) -> String {
        let messages = messages.iter().filter(|message| !self.inlined.contains_key(message.name()));
        let messages = messages.map(|message| self.message(&format!("message {}", message.name()), message));
        messages.chain(enums.iter().map(enumeration)).collect()
    }

    fn message(&self, head: &str, message: &DescriptorProto) -> String {
        let mut scope =
            Scope::new(self.is_proto3, &message.nested_type, message.field.iter().chain(&message.extension));
        let mut plain = String::new();
        let mut oneofs = IndexMap::<_, String>::new();

        for field in &message.field {
            let index =
                field.oneof_index.filter(|_| !field.proto3_optional()).and_then(|i| usize::try_from(i).ok());
            match index.filter(|&index| index < message.oneof_decl.len()) {
                Some(index) => *oneofs.entry(index).or_default() += &scope.field(field, ""),
                None => plain += &scope.field(field, self.label(field)),
            }
        }

        let oneofs = oneofs.into_iter().map(|(index, fields)| {
            let oneof = &message.oneof_decl[index];
            block(&format!("oneof {}", oneof.name()), &[statements(options!(oneof)), fields])
        });
        let numbers = message
            .reserved_range
            .iter()
            .map(|r| range(r.start(), r.end().saturating_sub(1), MAX_FIELD_NUMBER));
        let extension_ranges = message.extension_range.iter().map(|r| {
            let numbers = range(r.start(), r.end().saturating_sub(1), MAX_FIELD_NUMBER);
            format!("extensions {numbers}{};\n", bracketed(options!(r)))
        });

        let sections = [
            reserved(numbers, &message.reserved_name),
            statements(options!(message)),
            plain,
            oneofs.collect(),
            extension_ranges.collect(),
            scope.extensions(&message.extension),
            scope.types(&message.nested_type, &message.enum_type),
        ];
        block(head, &sections)
    }

    fn label(&self, field: &FieldDescriptorProto) -> &'static str {
        match field.label() {
            Label::Repeated => "repeated ",
            Label::Required => "required ",
            Label::Optional if self.is_proto3 && !field.proto3_optional() => "",
            Label::Optional => "optional ",
        }
    }

    fn field(&mut self, field: &FieldDescriptorProto, label: &str) -> String {
        let default = field.default_value.as_ref().map(|value| match field.r#type() {
            Type::String => format!("default = {}", quoted(value.as_bytes())),
            Type::Bytes => format!("default = \"{value}\""),
            _ => format!("default = {value}"),
        });
        let json_name = field.json_name.as_ref().filter(|_| field.extendee.is_none());
        let json_name = json_name.map(|name| format!("json_name = {}", quoted(name.as_bytes())));
        let tail =
            format!("= {}{}", field.number(), bracketed(options!(field).chain(default).chain(json_name)));

        if is_group(field)
            && let Some(&group) = self.inlined.get(simple_name(field.type_name()))
            && self.printed_groups.insert(group.name())
        {
            return self.message(&format!("{label}group {} {tail}", group.name()), group);
        }
        match self
            .inlined
            .get(field.type_name())
            .filter(|entry| is_implicit_entry(entry) && is_repeated(field))
        {
            Some(DescriptorProto { field: entry, .. }) => {
                let types: Vec<_> = entry.iter().map(type_name).collect();
                format!("map<{}> {} {tail};\n", types.join(", "), field.name())
            }
            None => format!("{label}{} {} {tail};\n", type_name(field), field.name()),
        }
    }

    fn extensions(&mut self, fields: &[FieldDescriptorProto]) -> String {
        let blocks = fields.chunk_by(|one, next| one.extendee == next.extendee).map(|fields| {
            let members = fields.iter().map(|field| self.field(field, self.label(field))).collect();
            block(&format!("extend {}", fields[0].extendee()), &[members])
        });
        blocks.collect()
    }
}

pub(super) fn is_repeated(field: &FieldDescriptorProto) -> bool {
    field.label() == Label::Repeated
}

fn is_group(field: &FieldDescriptorProto) -> bool {
    field.r#type() == Type::Group
}

/// Tells whether the parser made this message for a `map<K, V>`. One that is written out has an uninterpreted option.
pub(super) fn is_implicit_entry(message: &DescriptorProto) -> bool {
    message.options.as_ref().is_some_and(|options| options.map_entry())
}

fn type_name(field: &FieldDescriptorProto) -> String {
    match field.type_name() {
        "" => field.r#type().as_str_name().trim_start_matches("TYPE_").to_ascii_lowercase(),
        name => name.to_owned(),
    }
}

fn enumeration(enumeration: &EnumDescriptorProto) -> String {
    let numbers = enumeration.reserved_range.iter().map(|r| range(r.start(), r.end(), i32::MAX));
    let mut members = reserved(numbers, &enumeration.reserved_name) + &statements(options!(enumeration));
    for value in &enumeration.value {
        members += &format!("{} = {}{};\n", value.name(), value.number(), bracketed(options!(value)));
    }
    block(&format!("enum {}", enumeration.name()), &[members])
}

fn service(service: &ServiceDescriptorProto) -> String {
    let methods = service.method.iter().map(method).collect();
    block(&format!("service {}", service.name()), &[statements(options!(service)), methods])
}

fn method(method: &MethodDescriptorProto) -> String {
    let stream = |is_stream| if is_stream { "stream " } else { "" };
    let input = format!("{}{}", stream(method.client_streaming()), method.input_type());
    let output = format!("{}{}", stream(method.server_streaming()), method.output_type());

    let head = format!("rpc {} ({input}) returns ({output})", method.name());
    match statements(options!(method)) {
        options if options.is_empty() => head + ";\n",
        options => format!("{head} {{\n{}}};\n", indented(&options)),
    }
}

fn reserved(numbers: impl Iterator<Item = String>, names: &[String]) -> String {
    let names = names.iter().map(|name| quoted(name.as_bytes()));
    numbers.chain(names).map(|item| format!("reserved {item};\n")).collect()
}

fn range(first: i32, last: i32, max: i32) -> String {
    match last {
        _ if last == first => first.to_string(),
        _ if last >= max => format!("{first} to max"),
        _ => format!("{first} to {last}"),
    }
}

pub(super) fn option_name(option: &UninterpretedOption) -> String {
    let parts = option.name.iter().map(|part| match part.is_extension {
        true => format!("({})", part.name_part),
        false => part.name_part.clone(),
    });
    parts.collect::<Vec<_>>().join(".")
}

fn option(option: &UninterpretedOption) -> String {
    let value = (option.identifier_value.clone())
        .or(option.positive_int_value.map(|number| number.to_string()))
        .or(option.negative_int_value.map(|number| number.to_string()))
        .or(option.double_value.map(|number| format!("{number:?}")))
        .or(option.string_value.as_deref().map(quoted))
        .unwrap_or_else(|| format!("{{ {} }}", option.aggregate_value()));
    format!("{} = {value}", option_name(option))
}

fn statements(options: impl Iterator<Item = String>) -> String {
    options.map(|option| format!("option {option};\n")).collect()
}

fn bracketed(options: impl Iterator<Item = String>) -> String {
    match options.collect::<Vec<_>>().as_slice() {
        [] => String::new(),
        [option] => format!(" [{option}]"),
        options => format!(" [\n{}]", indented(&options.join(",\n"))),
    }
}

fn block(head: &str, sections: &[String]) -> String {
    let sections = sections.iter().filter(|section| !section.is_empty());
    let body: String = sections.map(|section| format!("\n{}", indented(section))).collect();
    format!("{head} {{{body}}}\n")
}

fn indented(text: &str) -> String {
    text.lines().flat_map(|line| [if line.is_empty() { "" } else { "  " }, line, "\n"]).collect()
}

pub(crate) fn quoted(bytes: &[u8]) -> String {
    let mut text = String::from('"');
    for chunk in bytes.utf8_chunks() {
        for c in chunk.valid().chars() {
            match c {
                '"' | '\\' | '\n' | '\r' | '\t' => text.extend(c.escape_default()),
                '\0'..' ' => text += &format!("\\{:03o}", u32::from(c)),
                _ => text.push(c),
            }
        }
        text.extend(chunk.invalid().iter().map(|byte| format!("\\{byte:03o}")));
    }
    text + "\""
}
