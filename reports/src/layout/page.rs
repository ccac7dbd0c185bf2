//! The frame of a page, and the parts of its header.

use super::{esc, prose};

/// Closes what [`page_start`] opens.
pub const PAGE_END: &str = "</main>\n</body>\n</html>\n";

/// A key figure.
pub struct Tile {
    /// The figure's name.
    pub name: String,
    /// The figure, with its unit.
    pub value: String,
    /// A line below it.
    pub note: String,
}

impl Tile {
    /// Creates a tile.
    pub fn new(name: &str, value: String, note: impl Into<String>) -> Tile {
        Tile { name: name.to_owned(), value, note: note.into() }
    }
}

/// Renders the start of a self-contained page, up to `<main>`. `more_style` follows the common style sheet.
pub fn page_start(title: &str, more_style: &str) -> String {
    format!(
        "<!doctype html>\n<html lang=\"en\">\n<head>\n<meta charset=\"utf-8\">\n\
         <meta name=\"viewport\" content=\"width=device-width, initial-scale=1\">\n\
         <meta name=\"color-scheme\" content=\"light dark\">\n<link rel=\"icon\" href=\"data:,\">\n\
         <title>{}</title>\n<style>\n{}{more_style}</style>\n</head>\n<body>\n<main>\n",
        esc(title),
        include_str!("style.css"),
    )
}

/// Renders key figures side by side.
pub fn tiles(tiles: &[Tile]) -> String {
    let mut out = String::from("<div class=\"tiles\">\n");
    for Tile { name, value, note } in tiles {
        out += &format!(
            "<div><span class=\"name\">{}</span><b>{}</b><span class=\"note\">{}</span></div>\n",
            esc(name),
            esc(value),
            prose(note)
        );
    }
    out + "</div>\n"
}

/// Renders names and their values in one strip.
pub fn strip<'a>(facts: impl IntoIterator<Item = (&'a str, &'a str)>) -> String {
    let mut out = String::from("<dl class=\"strip\">\n");
    for (name, value) in facts {
        out += &format!("<div><dt>{}</dt><dd>{}</dd></div>\n", esc(name), esc(value));
    }
    out + "</dl>\n"
}
