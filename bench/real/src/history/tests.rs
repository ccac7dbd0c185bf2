use proptest::prelude::*;

use super::table::parse;
use super::*;

fn traffic(requests: f64, batch_records: f64, record_bytes: f64) -> BrokerTraffic {
    let records = 2.0 * requests * batch_records;
    let bytes_in = records * record_bytes;
    BrokerTraffic {
        records,
        batches: 2.0 * requests,
        produce_requests: requests,
        bytes_in,
        bytes_out: bytes_in,
    }
}

fn usual(requests: f64) -> BrokerTraffic {
    traffic(requests, 5.0, 500.0)
}

fn fetches(traffic: &BrokerTraffic) -> f64 {
    1.0 / (1.0 / traffic.produce_requests + 1.0 / 3_000.0)
}

/// A broker whose costs have other proportions than the model's, and whose fetches saturate.
fn truth(traffic: &BrokerTraffic) -> f64 {
    0.1 + 2e-4 * traffic.produce_requests
        + 1e-6 * traffic.records
        + 1.2e-8 * traffic.bytes_in
        + 3e-4 * fetches(traffic)
}

/// Goes from 1,000 to 5,000 and back each day.
fn wave(hour: f64) -> f64 {
    3_000.0 + 2_000.0 * (hour / 24.0 * std::f64::consts::TAU).sin()
}

/// Returns a week of hours, with a noise of 3 %.
fn week(load: fn(f64) -> BrokerTraffic, cpu: fn(f64, f64) -> f64) -> Vec<HistoryRow> {
    let row = |hour: f64| {
        let traffic = load(hour);
        let cores = cpu(hour, truth(&traffic)) * (1.0 + 0.03 * (hour * hour).sin());
        let BrokerTraffic { records, batches, produce_requests, bytes_in, bytes_out } = traffic;
        let [time, busiest, fetches] = [3_600.0 * hour, 1.25 * cores, fetches(&traffic)];
        format!(
            "{time},3600,6,0,8,{cores},{busiest},{records},{batches},{produce_requests},{fetches},{fetches},{bytes_in},{bytes_out},900,3\n"
        )
    };
    parse("h.csv", &(0..168).fold(to_csv(&[]), |text, hour| text + &row(hour.into())))
        .expect("the rows are valid")
}

fn daily(cpu: fn(f64, f64) -> f64) -> Vec<HistoryRow> {
    week(|hour| usual(wave(hour)), cpu)
}

fn fit(rows: &[HistoryRow]) -> CpuFit {
    BrokerHistory::of(rows).cpu.expect("there is a fit")
}

#[track_caller]
fn assert_predicts(rows: &[HistoryRow], traffic: BrokerTraffic, shares: std::ops::Range<f64>) {
    let share = fit(rows).cores(&traffic) / truth(&traffic);
    assert!(shares.contains(&share), "{share}");
}

#[test]
fn a_daily_wave_predicts_twice_its_peak_without_flattering() {
    let rows = daily(|_, cores| cores);
    assert_predicts(&rows, usual(10_000.0), 1.0..1.15);
    assert_predicts(&rows, traffic(1_000.0, 30.0, 500.0), 0.9..1.3);
    assert!((fit(&rows).reach(&usual(10_000.0)) - 2.0).abs() < 1e-6);
    assert!(fit(&rows).check.unwrap().is_passed());

    let history = BrokerHistory::of(&rows);
    assert_eq!((history.brokers, history.cores, history.notes), (6, Some(8), Vec::new()));
    assert_eq!(
        [history.connections, history.batches_per_request, history.imbalance],
        [900.0, 2.0, 1.25].map(Some)
    );
}

#[test]
fn a_changing_mix_tells_bytes_from_requests() {
    let rows = week(|hour| traffic(wave(hour), 5.0, wave(3.3 * hour) / 3.0), |_, cores| cores);
    assert_predicts(&rows, traffic(1_000.0, 5.0, 10_000.0), 0.93..1.1);
    assert_predicts(&rows, traffic(5_000.0, 1.0, 100.0), 0.93..1.1);
}

#[test]
fn outliers_restarts_and_earlier_machines_do_not_count() {
    assert_predicts(
        &daily(|hour, cores| cores + if hour % 13.0 == 0.0 { 4.0 } else { 0.0 }),
        usual(2_000.0),
        0.95..1.08,
    );

    let mut rows = daily(|hour, cores| if hour < 90.0 || hour == 101.0 { 7.0 } else { cores });
    rows[89][Column::Cores] = Some(16.0);
    rows[100][Column::Restarts] = Some(1.0);
    rows[167][Column::Brokers] = Some(5.0);
    assert_predicts(&rows, usual(5_000.0), 0.97..1.05);
    let history = BrokerHistory::of(&rows);
    assert!(history.brokers == 6 && history.peak_cores.unwrap() < 2.2, "{history:?}");
}

#[test]
fn a_cost_that_rose_lately_counts_and_fails_the_check() {
    let rows = daily(|hour, cores| if hour > 140.0 { 2.0 * cores } else { cores });
    assert_predicts(&rows, usual(5_000.0), 1.85..2.15);
    assert!(!fit(&rows).check.unwrap().is_passed());
}

#[test]
fn neither_an_even_load_nor_saturated_brokers_make_traffic_look_free() {
    let even = fit(&week(|hour| usual(3_000.0 + hour), |_, _| 1.0));
    assert!(even.check.is_none() && even.cores(&usual(6_200.0)) > 1.9, "{even:?}");
    assert!(fit(&daily(|_, _| 2.0)).cores(&usual(10_000.0)) > 2.95);
}

#[test]
fn the_cpu_time_of_an_exporter_is_not_fitted() {
    let history = BrokerHistory::of(&daily(|_, _| 0.01));
    assert!(history.cpu.is_none() && history.notes[0].contains("may be the exporter's"));
}

#[test]
fn a_missing_metric_is_named_and_not_charged_twice() {
    let mut rows = daily(|_, cores| cores);
    for (column, name) in [
        (Column::Batches, "TotalProduceRequestsPerSec"),
        (Column::ProduceRequests, "for Produce"),
        (Column::FollowerFetches, "FetchFollower"),
        (Column::ConsumerFetches, "FetchConsumer"),
        (Column::BytesIn, "BytesInPerSec"),
    ] {
        for row in &mut rows {
            row[column] = None;
        }
        assert!(BrokerHistory::of(&rows).notes.concat().contains(name));
        assert_predicts(&rows, usual(7_000.0), 0.98..1.15);
    }
}

#[test]
fn a_history_survives_a_spreadsheet() {
    let text = to_csv(&daily(|_, cores| cores));
    let saved =
        text.to_uppercase().replace(',', ";").replace('.', ",").replace('_', " ").replace('\n', "\r\n\r\n");
    assert_eq!(to_csv(&parse("h.csv", &saved).unwrap()), text);

    for (text, wanted) in [
        ("topic,rate\na,5/s", "expected the brokers' history"),
        ("unix_time,seconds,brokers\n1,1,0", "1 to 10,000 brokers"),
        ("unix_time,seconds,brokers\n1,NaN,3", "seconds must be a plain number"),
    ] {
        assert!(parse("h.csv", text).unwrap_err().to_string().contains(wanted), "{text}");
    }
}

proptest! {
    #[test]
    fn any_fit_is_finite_and_rises_with_traffic(
        lines in prop::collection::vec(prop::collection::vec("|0|[1-9]e-?[0-9]|[1-9]e[0-4]|[1-9]", 10), 1..40),
    ) {
        let text = lines.iter().fold(to_csv(&[]), |text, cells| text + "1,1,3,0,4," + &cells.join(",") + "\n");
        if let Some(fit) = BrokerHistory::of(&parse("h.csv", &text).unwrap()).cpu {
            let cores = [0.0, 1.0, 1e3, 1e6, 1e9].map(|requests| fit.cores(&usual(requests)));
            prop_assert!(cores.is_sorted() && cores[0] >= 0.0 && cores[4].is_finite(), "{cores:?}");
            prop_assert!(fit.reach(&usual(1.0)).is_finite());
        }
    }
}
