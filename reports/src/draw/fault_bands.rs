//! Draws the faults on a timeline: a labelled band each, or a histogram if there are many.

use super::axis::{RIGHT, TimeAxis, WIDTH};
use super::chart::shade;
use super::lanes;
use crate::FaultSpan;
use crate::layout::{esc, shortened, unmarked};
use trial_sorted::SortedMap;
use trial_text::format::counted;

/// More bands than this would hide what lies under them.
const BANDS_MAX: usize = 40;
/// With more faults than this, labels give only their numbers.
const WORDED_MAX: usize = 8;
/// Maximum rows of fault labels. A label that does not fit is omitted; the tables still list its fault.
const FAULT_ROWS_MAX: usize = 4;
/// Height of a row of labels.
pub(crate) const FAULT_ROW: f64 = 15.0;
/// The number of bars in the histogram.
const BARS: u64 = 120;

/// Returns the faults that get a band: all or none.
pub(crate) fn banded(faults: &[FaultSpan]) -> &[FaultSpan] {
    if faults.len() <= BANDS_MAX { faults } else { &[] }
}

/// Draws faults as bands across all lanes, outlining the lanes of the affected hosts.
pub(crate) fn bands(
    faults: &[FaultSpan],
    time: TimeAxis,
    (top, bottom): (f64, f64),
    places: &SortedMap<&str, (f64, f64)>,
) -> String {
    let faults = banded(faults);
    let shade = shade(faults);
    let mut out = format!(r#"<g style="--shade:{shade}">"#);
    for (i, fault) in faults.iter().enumerate() {
        let span = (fault.from_ns, fault.to_ns.clamp(fault.from_ns, time.end_ns().max(fault.from_ns)));
        let title = lanes::title(&format!("F{} {}", i + 1, fault.what), span.0, span.1);
        out += &lanes::rect("fault", time, span, (top, bottom - top), &title);
        let x = time.x(fault.from_ns);
        out += &format!(r#"<line class="fault" x1="{x:.1}" y1="{top:.1}" x2="{x:.1}" y2="{bottom:.1}"/>"#);
        for (y, height) in fault.hosts.iter().filter_map(|h| places.get(h.as_str())) {
            out += &lanes::rect("struck", time, span, (*y, *height), &title);
        }
    }
    out + "</g>"
}

/// Draws fault labels above their bands in as few rows as possible. Also returns the number of rows.
pub(crate) fn labels(faults: &[FaultSpan], time: TimeAxis) -> (String, usize) {
    if faults.len() > BANDS_MAX {
        return (density(faults, time), 2);
    }

    let mut out = String::new();
    // The x coordinate from which each row is free.
    let mut free = Vec::new();
    for (i, fault) in faults.iter().enumerate() {
        let what = if faults.len() <= WORDED_MAX { fault.what.as_str() } else { "" };
        let words = shortened(format!("F{} {}", i + 1, unmarked(what)).trim_end(), 64);
        let width = 7.4 * words.chars().count() as f64 + 8.0;
        let right = f64::from(WIDTH - RIGHT);
        let from = time.x(fault.from_ns);
        // Near the right edge, put the label to the left of its band.
        let (start, end, class) =
            if from + width <= right { (from, from + width, "fl") } else { (from - width, from, "fl end") };

        let row = match free.iter().position(|free| start >= *free) {
            Some(row) => row,
            None if free.len() < FAULT_ROWS_MAX => {
                free.push(0.0);
                free.len() - 1
            }
            None => continue,
        };
        free[row] = end;

        let y = FAULT_ROW * (row as f64 + 1.0) - 2.0;
        let title =
            lanes::title(&fault.what, fault.from_ns, fault.to_ns.min(time.end_ns()).max(fault.from_ns));
        out += &format!(r#"<text class="{class}" x="{from:.1}" y="{y:.1}">{}{title}</text>"#, esc(&words));
    }
    (out, free.len())
}

/// Draws the number of active faults over time, two rows high.
fn density(faults: &[FaultSpan], time: TimeAxis) -> String {
    let width = time.end_ns().div_ceil(BARS);
    let slices = (0..BARS).map(|bar| (bar * width, (bar + 1).saturating_mul(width)));
    let active =
        |(from, to)| faults.iter().enumerate().filter(move |(_, f)| f.from_ns < to && f.to_ns >= from);
    let most = slices.clone().map(|slice| active(slice).count()).max().unwrap_or(1);
    let mut out = lanes::host_name("fl", &counted(faults.len() as u64, "fault"), 24.0, 19);
    for slice in slices {
        let Some((index, last)) = active(slice).next_back() else { continue };
        let count = active(slice).count();
        let what = format!("{}, the latest F{} {}", counted(count as u64, "fault"), index + 1, last.what);
        let height = 2.0 + 22.0 * count as f64 / most as f64;
        out += &lanes::rect(
            "density",
            time,
            slice,
            (2.0 * FAULT_ROW - height, height),
            &lanes::title(&what, slice.0, slice.1),
        );
    }
    out
}
