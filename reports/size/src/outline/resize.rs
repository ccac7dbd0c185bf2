//! The right size for a running cluster, and the moves that lead there.

use trial_reports::layout::Block;
use trial_reports::words::bytes_rate;
use trial_text::format::{bytes, counted};

use super::{difference, paragraph, table, time};
use crate::{ClusterMove, Resize, ResizeAdvice, SizeRecord, duration};

const METHOD: &str = "The times are computed for a move at the peak, with half of the bandwidth that is left. Give the throttle to \
kafka-reassign-partitions.sh. A change of type copies all logs; brokers that keep their volumes need only a rolling restart.";

pub(super) fn blocks(record: &SizeRecord) -> Vec<Block> {
    let Some(resize) = &record.resize else { return Vec::new() };
    let mut text = both_sizes(resize).unwrap_or_default();
    text += &match resize.extrapolated_years_left.map(|years| years * 12.0) {
        _ if !record.suffices() => "No headroom is left.".to_owned(),
        None => "No growth is known; --growth tells when the headroom is used up.".to_owned(),
        Some(..1.5) => "The present growth uses up the headroom within weeks.".to_owned(),
        Some(months @ ..36.0) => {
            format!("The present growth uses up the headroom {months:.0} months from today.")
        }
        Some(months) => {
            format!("The present growth uses up the headroom {:.0} years from today.", months / 12.0)
        }
    };
    if resize.moves.is_empty() {
        return vec![paragraph(text)];
    }

    text += match resize.advice {
        None => "",
        Some(ResizeAdvice::Keep) => {
            " Nothing needs to change now. These moves would last for a year, with your clients as they are:"
        }
        Some(ResizeAdvice::Unproven) => {
            " These moves hold only if the model of CPU is right for your brokers:"
        }
        Some(_) => " These moves leave headroom after a year of known growth, with your clients as they are:",
    };
    let figures = ["a month", "CPU", record.p99_name(), "to copy", "throttle", "takes"];
    let rows = resize.moves.iter().map(|it| row(record, resize, it));
    vec![paragraph(text), table(&["move", "cluster"], &figures, rows), Block::note(METHOD)]
}

/// Someone who names a machine may have asked how many of them to buy, so the answer says which number is which.
fn both_sizes(resize: &Resize) -> Option<String> {
    let today = counted(resize.brokers.into(), "broker");
    let needed = resize.needed_brokers?;
    Some(format!("The cluster has {today} today, and its load needs {needed} of these machines. "))
}

fn row(record: &SizeRecord, resize: &Resize, step: &ClusterMove) -> Vec<String> {
    vec![
        step.change.clone(),
        step.cluster.name.clone(),
        difference(resize.usd_per_month, step.cluster.usd_per_month),
        format!("{:.0} %", step.estimated_cpu * 100.0),
        time(step.run.as_ref().and_then(|run| record.charted_p99(run))),
        bytes(step.bytes),
        bytes_rate(step.throttle_bytes_per_s),
        step.extrapolated_s.map_or("no room".to_owned(), duration),
    ]
}
