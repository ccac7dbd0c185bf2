//! Draws charts and timelines as inline SVG, with maud.

pub mod axis;
mod broker_lanes;
pub mod chart;
mod client_lanes;
pub(crate) mod fault_bands;
mod glyph;
pub(crate) mod lag;
pub(crate) mod lanes;
pub mod markup;
pub mod plot;
mod record_rows;
mod roles;
mod sheet;
pub(crate) mod timeline;
pub(crate) mod topology;

use maud::{Html, html};

pub use axis::{Canvas, TimeAxis};
pub(crate) use lag::lag_chart;

use crate::layout::already_escaped;
use crate::layout::by_screen;

/// Longer series are downsampled so that no interval is narrower than a pixel.
pub(crate) const POINTS_MAX: usize = 1_000;

/// Draws something over time twice, for a desktop and for a phone. Both show the whole run.
pub(crate) fn for_each_screen(time: TimeAxis, draw: &dyn Fn(TimeAxis) -> Html) -> Html {
    let both = by_screen(&draw(time).into_string(), &draw(time.on(Canvas::NARROW)).into_string());
    html! { div.over-time { (already_escaped(both)) } "\n" }
}
