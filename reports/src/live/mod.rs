//! The live page of `trial serve`, which the web page shows too.
//!
//! [`PAGE`], [`STYLE`] and [`SCRIPT`] never change. The script fetches the [`content`] every second and sends
//! the orders that its buttons carry. All text is escaped here; the script builds no markup.

mod cluster;
mod health;
mod network;
mod tables;
mod view;

pub use trial_run_record::live::*;
pub use view::content;

/// The page's frame.
pub const PAGE: &str = include_str!("page.html");
/// The report's style sheet, extended for the page.
pub const STYLE: &str = concat!(include_str!("../layout/style.css"), include_str!("live.css"));
/// The page's script.
pub const SCRIPT: &str = include_str!("live.js");
