//! Reads Maven's XML files into trees, without attributes and namespaces.
//!
//! Maven accepts HTML's entities and undeclared prefixes, so this needs a parser that does not insist on valid XML.

use quick_xml::Reader;
use quick_xml::escape::unescape;
use quick_xml::events::Event;

const DEPTH_MAX: usize = 100;

#[derive(Default)]
pub struct Element {
    pub name: String,
    pub text: String,
    children: Vec<Element>,
}

impl Element {
    /// Returns the root. An error names only the line, since the text may hold a password.
    pub fn parse(bytes: &[u8]) -> Result<Element, String> {
        let text = trial_text::decode_text(bytes);
        let mut reader = Reader::from_str(&text);
        reader.config_mut().expand_empty_elements = true;

        read_root(&mut reader).ok_or_else(|| {
            let read = text.bytes().take(reader.buffer_position() as usize);
            format!("invalid XML in line {}", read.filter(|byte| *byte == b'\n').count() + 1)
        })
    }

    /// Lists the elements at a path such as `mirrors/mirror`.
    pub fn all(&self, path: &str) -> Vec<&Element> {
        path.split('/').fold(vec![self], |parents, name| {
            parents.iter().flat_map(|parent| &parent.children).filter(|child| child.name == name).collect()
        })
    }

    /// Returns the text at a path.
    pub fn get(&self, path: &str) -> Option<&str> {
        self.all(path).last().map(|element| element.text.trim())
    }
}

fn read_root(reader: &mut Reader<&[u8]>) -> Option<Element> {
    let mut open: Vec<Element> = Vec::new();
    while open.len() < DEPTH_MAX {
        match (reader.read_event().ok()?, open.last_mut()) {
            (Event::Start(tag), _) => {
                let name = tag.local_name().as_ref().to_owned();
                open.push(Element { name, ..Element::default() });
            }
            (Event::End(_), _) => {
                let element = open.pop()?;
                let Some(parent) = open.last_mut() else { return Some(element) };
                parent.children.push(element);
            }
            (Event::Text(text), Some(element)) => element.text += &text,
            (Event::CData(text), Some(element)) => element.text += &text,
            (Event::GeneralRef(name), Some(element)) => {
                // Some POMs have HTML's entities in their authors' names.
                let entity = format!("&{};", &*name);
                element.text += unescape(&entity).as_deref().unwrap_or(&entity);
            }
            (Event::Eof, _) => break,
            _ => {}
        }
    }
    None
}

/// Replaces each `${name}` once. Unknown names stay, as in Maven.
pub fn expand(mut text: &str, value_of: &mut dyn FnMut(&str) -> Option<String>) -> String {
    let mut expanded = String::new();
    while let Some((before, rest)) = text.split_once("${")
        && let Some((name, after)) = rest.split_once('}')
    {
        expanded += before;
        expanded += &value_of(name).unwrap_or_else(|| format!("${{{name}}}"));
        text = after;
    }
    expanded + text
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn old_and_careless_files_are_read() {
        let files: [&[u8]; _] = [
            b"<!DOCTYPE project><project><id>a</id></project>",
            b"<?xml version='1.0' encoding='ISO-8859-1'?><project><name>J\xfcrgen</name><id>a</id></project>",
            b"<project><name>Laugst&oslash;l</name><id>a</id></project>",
            b"<settings xsi:schemaLocation='urn:maven settings.xsd'><id>a</id></settings>",
            b"<project><id>a</id><configuration><ac:for/></configuration></project>",
            b"\n<?xml version='1.0'?><settings><id>a</id></settings>",
            b"<settings><!-- mvn --offline --><id>a</id></settings>",
        ];
        for file in files {
            assert_eq!(Element::parse(file).unwrap().get("id"), Some("a"), "{}", file.escape_ascii());
        }
    }
}
