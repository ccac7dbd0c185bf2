//! The sentences about headroom and CPU use, each with its range.

use trial_text::format::count;

use crate::{CpuBasis, GoalVerdict, Ranges, SizeRecord};

/// Says how much more load the cluster can take, and what limits it.
pub(super) fn headroom(record: &SizeRecord) -> Option<String> {
    if record.runs.is_empty() {
        let headroom = record.estimate.as_ref()?.headroom;
        let clients = clients(record, headroom).unwrap_or_default();
        let is_full = record.space_headroom.is_some_and(|space| space <= headroom);
        let limit = if is_full { " Disk space allows no more." } else { "" };
        let room = in_words(headroom);
        return Some(format!("{room}{clients} (calculated, without regard to latency).{limit}"));
    }

    let headroom = record.headroom?;
    let limit = match record.space_headroom {
        Some(space) if space <= headroom => Some("disk space"),
        _ => record.limits.first().map(|limit| limit.what.as_str()),
    };
    let now = in_words(headroom);
    let mut text = match (clients(record, headroom), limit) {
        (Some(clients), Some(limit)) => {
            format!("{now}{clients}. With the assumed ones, the limit is {limit}.")
        }
        (None, Some(limit)) => format!("{now}; the limit is {limit}."),
        (clients, None) => format!("{now}{}.", clients.unwrap_or_default()),
    };

    if let Some(beyond) = record.grown_headroom.or(record.throughput_headroom)
        && beyond > headroom
        && in_words(beyond) != now
    {
        let disks = if record.grown_headroom.is_some() { "larger volumes" } else { "more space" };
        let clients = if lowest(record, headroom).is_some() { None } else { clients(record, beyond) };
        text += &format!(" With {disks}: {}{}.", in_words(beyond), clients.unwrap_or_default());
    }
    Some(text)
}

/// The lower headroom of other plausible clients, if it reads differently.
fn lowest(record: &SizeRecord, headroom: f64) -> Option<f64> {
    let lowest = record.ranges.as_ref()?.lowest_headroom?;
    (1.0 + lowest < 0.95 * (1.0 + headroom) && in_words(lowest) != in_words(headroom)).then_some(lowest)
}

/// Continues a headroom with that of the least favorable clients.
fn clients(record: &SizeRecord, headroom: f64) -> Option<String> {
    let lowest = lowest(record, headroom)?;
    let only = if lowest < 0.005 { "" } else { "only " };
    let others = producers(record.ranges.as_ref()?).map_or(String::new(), |range| format!(" ({range})"));
    Some(format!(
        " with the assumed clients, but {only}{} with less favorable ones{others}",
        in_words(lowest)
    ))
}

fn producers(ranges: &Ranges) -> Option<String> {
    let [fewest, most] = ranges.producers?.map(|producers| count(producers.into()));
    Some(format!("{fewest} to {most} producers"))
}

fn in_words(headroom: f64) -> String {
    match headroom {
        ..0.005 => "none".to_owned(),
        ..2.0 => format!("{:.0} % more load", headroom * 100.0),
        _ => format!("{:.0} times the load", (headroom + 1.0).floor()),
    }
}

/// Gives the range of the busiest broker's CPU use, and what it rests on.
pub(super) fn cpu(record: &SizeRecord) -> Option<String> {
    let ranges = record.ranges.as_ref()?;
    let percent = |share: f64| {
        let percent = share.min(1.0) * 100.0;
        if percent < 3.0 { format!("{percent:.1}") } else { format!("{percent:.0}") }
    };
    let range = match ranges.cpu_low {
        1.0.. => "more than it has".to_owned(),
        low => format!("{} to {} %", percent(low), percent(ranges.cpu_high)),
    };

    let clients = producers(ranges).map(|producers| format!(", with {producers}")).unwrap_or_default();
    let basis = match ranges.basis {
        CpuBasis::Model => "Narrow that with --observed-cpu.",
        CpuBasis::Observation => "That is fitted to your observation.",
        CpuBasis::History => "That is fitted to your history.",
    };

    // WHY gives the figure of a run that was too busy, and arithmetic has another.
    let calculated = percent(ranges.cpu);
    let too_busy = record.runs.iter().find(|run| run.verdict == GoalVerdict::TooBusy);
    let own = match too_busy.map(|run| run.cpu_percent().to_string()) {
        Some(simulated) if simulated != calculated => {
            format!("Arithmetic gives {calculated} % and the simulation {simulated} %")
        }
        _ => format!("Expect {calculated} %"),
    };
    Some(format!("{own} on the busiest broker at the peak. It could need {range}{clients}. {basis}"))
}
