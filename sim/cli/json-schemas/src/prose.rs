//! Removes what a derived schema has from Rust: the layout and links of doc comments, and the widths of numbers.

use schemars::Schema;
use schemars::transform::transform_subschemas;
use serde_json::Value;

pub(crate) fn tidy(schema: &mut Schema) {
    // Validators know no format `uint32`, and strict ones refuse it.
    schema.remove("format");

    if let Some(Value::String(comment)) = schema.remove("description") {
        // Further paragraphs are for those who work on the code.
        let paragraph = comment.split("\n\n").next().unwrap_or_default();
        if !paragraph.is_empty() {
            schema.insert("description".to_owned(), without_links(&paragraph.replace('\n', " ")).into());
        }
    }
    transform_subschemas(&mut tidy, schema);
}

/// Keeps the text of each link whose text is code.
fn without_links(text: &str) -> String {
    let Some((before, link)) = text.split_once("[`") else { return text.to_owned() };
    let Some((name, rest)) = link.split_once("`]") else { return text.to_owned() };

    let after_target = rest.strip_prefix('(').and_then(|target| target.split_once(')'));
    format!("{before}`{name}`{}", without_links(after_target.map_or(rest, |(_, after)| after)))
}
