//! Tells when a benchmark's figures show the limit of its clients, and not that of the cluster.

use trial_bench::question::{BenchAnswer, BenchQuestion};
use trial_reports::{BenchRun, PartUse, Reservation, ReservationKind, RunState};

use crate::split::named_parts;

/// Warns if a quota or a load machine limited the results.
pub fn client_notes(question: &BenchQuestion, answer: &BenchAnswer) -> Vec<Reservation> {
    if let Some(throttled) = answer.runs.iter().find_map(|run| run.throttled) {
        let what = format!(
            "These figures do not show what the cluster could do, because the clients met {throttled}."
        );
        return vec![ReservationKind::Quota.because(what)];
    }

    let mut telling =
        answer.best.map_or_else(|| answer.runs.iter().collect(), |best| vec![&answer.runs[best]]);
    // A search meets its limit above the rate that it reports. A bound on latency may stop it long before.
    if *question == (BenchQuestion::HighestRate { p99: None }) {
        telling.extend(
            answer.runs.iter().rfind(|run| run.state == RunState::Overloaded).or(answer.runs.first()),
        );
    }
    let saturated = telling.iter().copied().find_map(saturated);
    let paused = telling.iter().find_map(|run| run.pauses);
    let paused = paused.map(|pauses| ReservationKind::PausedClient.because(pauses.to_string()));
    paused.into_iter().chain(saturated.or_else(|| telling.into_iter().find_map(uneven))).collect()
}

fn saturated(run: &BenchRun) -> Option<Reservation> {
    let is_saturated = |busy_ns: u64| run.measured_ns > 0 && busy_ns * 10 >= run.measured_ns * 9;
    if run.parts.is_empty() {
        let what = "The client was the bottleneck: its CPU was saturated.";
        return is_saturated(run.client_cpu_ns?)
            .then(|| ReservationKind::BusyClient.because(what.to_owned()));
    }

    let busy = parts_with(run, &|part| is_saturated(part.busy_ns));
    (!busy.is_empty()).then(|| {
        ReservationKind::BusyPart.because(format!(
            "A load machine was the bottleneck: {} of {} had no CPU to spare.",
            named_parts(&busy),
            run.parts.len()
        ))
    })
}

/// A slow cluster delays all parts that write to it, and a slow network only those behind it.
fn uneven(run: &BenchRun) -> Option<Reservation> {
    let is_paced = run.loads.iter().all(|load| load.offered_per_1000_s.is_some());
    let behind = parts_with(run, &|part| part.backlog * 20 > part.acked_records);
    let on_time = parts_with(run, &|part| part.backlog * 200 <= part.acked_records);

    (run.state == RunState::Overloaded && is_paced && !behind.is_empty() && !on_time.is_empty()).then(|| {
        ReservationKind::SlowPart.because(format!(
            "A load machine or its network may have been the bottleneck: {} fell behind, but {} kept up.",
            named_parts(&behind),
            named_parts(&on_time)
        ))
    })
}

fn parts_with(run: &BenchRun, is_wanted: &dyn Fn(&PartUse) -> bool) -> Vec<usize> {
    (0..run.parts.len()).filter(|part| is_wanted(&run.parts[*part])).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A run of 100 ns in which each part had 1,000 records acknowledged. A part is its busy time and its backlog.
    fn run(state: &str, parts: [(u64, u64); 2]) -> BenchRun {
        let parts = parts.map(|(busy_ns, backlog)| PartUse { acked_records: 1_000, backlog, busy_ns });
        let run = serde_json::json!({
            "name": "", "state": state, "warmup_ns": 0, "measured_ns": 100, "loads": [], "client_cpu_ns": 120, "parts": parts,
        });
        serde_json::from_value(run).unwrap()
    }

    fn notes(question: &BenchQuestion, runs: &[BenchRun]) -> String {
        let answer = BenchAnswer {
            question: String::new(),
            answer: String::new(),
            runs: runs.to_vec(),
            best: Some(0),
        };
        client_notes(question, &answer).into_iter().map(|note| note.what).collect()
    }

    #[test]
    fn a_search_blames_the_part_that_had_no_cpu_at_the_rate_that_failed() {
        let runs = [run("sustained", [(60, 0), (60, 0)]), run("overloaded", [(60, 0), (95, 0)])];
        assert_eq!(notes(&BenchQuestion::Latency, &runs), "", "the parts' CPU times are not added");
        assert!(notes(&BenchQuestion::HighestRate { p99: None }, &runs).contains("part 2 of 2 had no CPU"));
    }

    #[test]
    fn a_part_is_suspected_only_if_another_kept_up() {
        let of = |backlog| notes(&BenchQuestion::Latency, &[run("overloaded", [(10, 400), (10, backlog)])]);
        assert!(of(1).ends_with("part 1 fell behind, but part 2 kept up."));
        assert_eq!(of(300), "");
    }
}
