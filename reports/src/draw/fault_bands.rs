//! Draws the faults on a timeline: a labelled band each, or a histogram if there are many.

use maud::{Html, html};
use trial_sorted::{Sort, SortedMap};
use trial_text::format::counted;

use super::axis::TimeAxis;
use super::lanes::{self, BOLD_LETTER};
use super::markup::{joined, line, text, tooltip};
use crate::FaultSpan;
use crate::layout::{shortened, unmarked, wrap};

/// More bands than this would hide what lies under them.
const BANDS_MAX: usize = 40;
/// The most faults whose labels describe them. The others only get their numbers.
const DESCRIBED_MAX: usize = 5;
const DESCRIBED_ON_PHONE_MAX: usize = 3;
const LABEL_CHARS_MAX: usize = 90;
/// A number that does not fit into this many rows is left out. The table of faults still lists it.
const NUMBER_ROWS_MAX: usize = 2;
/// Height of a row of labels.
pub(crate) const FAULT_ROW: f64 = 15.0;
/// The number of bars in the histogram.
const BARS: u64 = 120;

/// Returns the faults that get a band: all or none.
fn banded(faults: &[FaultSpan]) -> &[FaultSpan] {
    if faults.len() <= BANDS_MAX { faults } else { &[] }
}

/// Draws faults as bands across all lanes, outlining the lanes of the affected hosts.
pub(crate) fn bands(
    faults: &[FaultSpan],
    time: TimeAxis,
    (top, bottom): (f64, f64),
    places: &SortedMap<&str, (f64, f64)>,
) -> Html {
    let faults = banded(faults);
    html! {
        g style={ "--shade:" (shade(faults)) } {
            @for (index, fault) in faults.iter().enumerate() {
                @let period = period(fault, time);
                @let words = lanes::during(&format!("F{} {}", index + 1, fault.what), period);
                @let x = time.x(fault.from_ns);
                (lanes::rect("fault", time, period, (top, bottom - top), &words))
                (line("fault", (x, top), (x, bottom)))
                @for (y, height) in fault.hosts.iter().filter_map(|host| places.get(host.as_str())) {
                    (lanes::rect("struck", time, period, (y - 1.0, height + 2.0), &words))
                }
            }
        }
    }
}

/// Returns the part of a fault that lies within the run.
fn period(fault: &FaultSpan, time: TimeAxis) -> (u64, u64) {
    (fault.from_ns, fault.to_ns.min(time.end_ns()).max(fault.from_ns))
}

/// Returns the opacity of fault bands. It drops when many overlap, so that the chart stays visible.
fn shade(faults: &[FaultSpan]) -> f64 {
    let starts = faults.iter().map(|fault| (fault.from_ns, 1));
    let mut changes: Vec<(u64, i32)> = starts.chain(faults.iter().map(|fault| (fault.to_ns, -1))).collect();
    changes.stable_sort();
    let mut now = 0;
    let mut most = 0;
    for (_, change) in changes {
        now += change;
        most = most.max(now);
    }
    (160.0 / f64::from((most - 1).max(1))).max(10.0).round() / 1_000.0
}

/// Writes the faults' numbers in one row, without those that would overlap.
pub(super) fn numbers(faults: &[FaultSpan], time: TimeAxis) -> Html {
    let mut rows = LabelRows { time, taken: Vec::new(), labels: Vec::new() };
    for (index, fault) in banded(faults).iter().enumerate() {
        rows.place(&[format!("F{}", index + 1)], fault, 1);
    }
    joined(&rows.labels)
}

/// Draws the faults' labels in as few rows as possible, and also returns the number of rows. If there is no room to
/// describe all faults, only the `blamed` ones are described.
pub(crate) fn labels(faults: &[FaultSpan], blamed: &[usize], time: TimeAxis) -> (Html, usize) {
    if faults.len() > BANDS_MAX {
        return (density(faults, time), 3);
    }

    let described_max = if lanes::is_narrow(time) { DESCRIBED_ON_PHONE_MAX } else { DESCRIBED_MAX };
    let all = 0..faults.len();
    let (mut described, mut numbered): (Vec<usize>, Vec<usize>) =
        all.partition(|index| faults.len() <= described_max || blamed.contains(index));
    numbered.extend(described.split_off(described.len().min(described_max)));

    let mut rows = LabelRows { time, taken: Vec::new(), labels: Vec::new() };
    let line_max = (f64::from(time.canvas().width) / BOLD_LETTER) as usize;
    for index in described {
        // These count in time. "Fault 2" is the second in the scenario, which may be another.
        let words = format!("F{}: {}", index + 1, unmarked(&faults[index].what));
        let lines = wrap(&shortened(&words, LABEL_CHARS_MAX), line_max);
        let lines = Vec::from_iter(lines.iter().map(|line| shortened(line, line_max)));
        rows.place(&lines, &faults[index], usize::MAX);
    }

    let rows_max = rows.count().max(NUMBER_ROWS_MAX);
    for index in numbered {
        rows.place(&[format!("F{}", index + 1)], &faults[index], rows_max);
    }
    (joined(&rows.labels), rows.count())
}

struct LabelRows {
    time: TimeAxis,
    /// The row, left edge and right edge of each line so far.
    taken: Vec<(usize, f64, f64)>,
    labels: Vec<Html>,
}

impl LabelRows {
    fn count(&self) -> usize {
        self.taken.iter().map(|(row, ..)| row + 1).max().unwrap_or(0)
    }

    /// Writes a label into the first free rows, as near to the start of its fault as the right edge allows.
    fn place(&mut self, lines: &[String], fault: &FaultSpan, rows_max: usize) {
        let width = lines.iter().map(|line| lanes::text_width(line, BOLD_LETTER)).fold(0.0, f64::max);
        let left = self.time.x(fault.from_ns).min(f64::from(self.time.canvas().width) - width).max(0.0);
        let right = left + width + 8.0;
        let is_free = |first: &usize| {
            let rows = *first..first + lines.len();
            self.taken.iter().all(|(row, from, to)| !rows.contains(row) || *to <= left || right <= *from)
        };
        let Some(first) = (0..rows_max).find(is_free) else { return };

        self.taken.extend((first..first + lines.len()).map(|row| (row, left, right)));
        self.labels.push(html! {
            g {
                (tooltip(&lanes::during(&fault.what, period(fault, self.time))))
                @for (row, words) in (first..).zip(lines) {
                    (text("fl", left, FAULT_ROW * (row as f64 + 1.0) - 2.0, words))
                }
            }
        });
    }
}

/// Draws the number of active faults over time, three rows high.
fn density(faults: &[FaultSpan], time: TimeAxis) -> Html {
    let width = time.end_ns().div_ceil(BARS);
    let slices = (0..BARS).map(|bar| (bar * width, (bar + 1).saturating_mul(width)));
    let active = |(from, to)| {
        faults.iter().enumerate().filter(move |(_, fault)| fault.from_ns < to && fault.to_ns >= from)
    };
    let most = slices.clone().map(|slice| active(slice).count()).max().unwrap_or(1);
    let mut shapes = vec![lanes::host_name("fl", &counted(faults.len() as u64, "fault"), 13.0, 19)];
    for slice in slices {
        let Some((index, last)) = active(slice).next_back() else { continue };
        let count = active(slice).count();
        let what = format!("{}, the latest F{} {}", counted(count as u64, "fault"), index + 1, last.what);
        let height = 2.0 + 22.0 * count as f64 / most as f64;
        let place = (3.0 * FAULT_ROW - height, height);
        shapes.push(lanes::rect("density", time, slice, place, &lanes::during(&what, slice)));
    }
    joined(&shapes)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn bands_grow_lighter_where_they_pile_up() {
        let fault = |from_ns, to_ns| FaultSpan {
            had_no_effect: false,
            from_ns,
            to_ns,
            hosts: vec![],
            what: String::new(),
        };
        assert_eq!(shade(&[]), 0.16);
        assert_eq!(shade(&[fault(0, 5), fault(5, 9), fault(7, 8)]), 0.16);
        assert_eq!(shade(&vec![fault(0, 5); 5]), 0.04);
        assert_eq!(shade(&vec![fault(0, 5); 500]), 0.01);
    }
}
