//! Key figures and pictures, side by side or for each screen.

use maud::html;

use super::{Block, already_escaped, marked};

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

/// Renders a picture in two sizes, of which the style sheet shows the one that fits the screen.
pub fn by_screen(wide: &str, narrow: &str) -> String {
    html! { div.wide { "\n" (already_escaped(wide)) } "\n" div.narrow { "\n" (already_escaped(narrow)) } "\n" }.into()
}

/// Shows key figures side by side.
pub fn tiles(tiles: &[Tile]) -> Block {
    let markup = html! {
        div.tiles {
            @for Tile { name, value, note } in tiles {
                div { span.name { (name) } b { (value) } span.note { (marked(note)) } } "\n"
            }
        }
    };
    Block::html(markup.into())
}

/// Shows names and their values in one strip. It leaves out those without a value.
pub fn strip(facts: &[(&str, &str)]) -> Block {
    let markup = html! {
        dl.strip {
            @for (name, value) in facts {
                @if !value.is_empty() { div { dt { (name) } dd { (value) } } "\n" }
            }
        }
    };
    Block::html(markup.into())
}
