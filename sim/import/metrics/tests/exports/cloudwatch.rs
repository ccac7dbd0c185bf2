//! Workloads from exports of CloudWatch.

use serde_json::json;
use trial_bench_real::history::{BrokerHistory, Column};
use trial_import_metrics::Workload;

use crate::prometheus::import;

const METRICS: [&str; 5] = ["MessagesInPerSec", "BytesInPerSec", "BytesOutPerSec", "CpuUser", "CpuSystem"];
const PERIODS: u32 = 48;

/// One broker's figure in a period of five minutes. It gets 100 to 570 records a second.
fn value(metric: &str, period: u32) -> f64 {
    let records = f64::from(100 + 10 * period);
    match metric {
        "MessagesInPerSec" => records,
        "BytesInPerSec" => records * 500.0,
        "BytesOutPerSec" => records * 1_000.0,
        "CpuUser" => 6.0 + records * 0.03,
        _ => 2.0 + records * 0.01,
    }
}

fn time(period: u32) -> String {
    format!("2026-03-04T{:02}:{:02}:00+00:00", period / 12, period % 12 * 5)
}

fn columns() -> impl Iterator<Item = (u32, &'static str)> {
    (1..=3).flat_map(|broker| METRICS.map(|metric| (broker, metric)))
}

fn metric_data(label: impl Fn(u32, &str) -> String) -> String {
    let results = columns().map(|(broker, metric)| {
        let periods = || (0..PERIODS).rev();
        let values = Vec::from_iter(periods().map(|period| value(metric, period)));
        json!({"Id": "m", "Label": label(broker, metric), "Timestamps": Vec::from_iter(periods().map(time)), "Values": values})
    });
    json!({"MetricDataResults": Vec::from_iter(results), "Messages": []}).to_string()
}

fn statistics() -> String {
    let answer = |(_, metric)| {
        let points =
            (0..PERIODS).map(|period| json!({"Timestamp": time(period), "Average": value(metric, period)}));
        json!({"Label": metric, "Datapoints": Vec::from_iter(points)}).to_string()
    };
    columns().map(answer).collect()
}

fn table(separator: &str) -> String {
    let line = |first: String, cell: &dyn Fn(u32, &str) -> String| {
        columns().fold(first, |line, (broker, metric)| line + separator + &cell(broker, metric)) + "\r\n"
    };
    let mut text = "\u{feff}".to_owned() + &line("Id".to_owned(), &|broker, _| format!("m{broker}"));
    text += &line("Full label".to_owned(), &|broker, metric| {
        format!("AWS/Kafka Broker ID:{broker} Cluster Name:prod {metric}")
    });
    text += &line("Label".to_owned(), &|_, metric| metric.to_owned());
    for period in 0..PERIODS {
        let at = time(period)[..19].replace('-', "/").replace('T', " ");
        let point = if separator == ";" { "," } else { "." };
        text += &line(at, &|_, metric| value(metric, period).to_string().replace('.', point));
    }
    text
}

fn with_cells(table: &str, change: impl Fn(&mut Vec<String>)) -> String {
    let line = |line: &str| {
        let mut cells = Vec::from_iter(line.split(';').map(str::to_owned));
        change(&mut cells);
        cells.join(";") + "\n"
    };
    table.trim_start_matches('\u{feff}').lines().map(line).collect()
}

fn summary(Workload { topics, brokers, .. }: &Workload) -> String {
    let [topic] = &topics[..] else { panic!("{topics:?}") };
    let last = brokers.last().expect("there is a history");
    let is_fitted = BrokerHistory::with_cores(brokers.clone(), 2)
        .cpu
        .and_then(|fit| fit.check)
        .is_some_and(|check| check.is_passed());
    format!(
        "{}: {:.0}/s of {} B, {:?} groups; {:?} brokers at {:.2}, fitted: {is_fitted}",
        topic.name,
        topic.peak,
        topic.record_bytes,
        topic.groups,
        last[Column::Brokers],
        last[Column::CpuShare].expect("CloudWatch gives a share")
    )
}

#[test]
fn each_form_of_export_gives_the_same_load_and_history() {
    let forms = [
        metric_data(|broker, metric| format!("prod {broker} {metric}")),
        metric_data(|_, metric| metric.to_lowercase()),
        statistics(),
        table(","),
        table(";"),
        table(",").replace("\r\n", "\r"),
        with_cells(&table(";"), |cells| cells.reverse()),
        with_cells(&table(";"), |cells| cells.iter_mut().for_each(|it| *it = format!("\"{it}\"")))
            .replace(';', ","),
    ];
    for export in forms {
        assert_eq!(
            summary(&import(&[export], "", None).unwrap()),
            "all-topics: 1710/s of 500 B, Some(2.0) groups; Some(3.0) brokers at 0.31, fitted: true"
        );
    }
}

#[test]
fn topics_keep_their_names_and_bad_exports_say_what_to_do() {
    let of_topic = |broker, metric: &str| {
        format!("{broker} {} {metric}", if metric.starts_with("Cpu") { "" } else { "orders" })
    };
    assert_eq!(import(&[metric_data(of_topic)], "", None).unwrap().topics[0].name, "orders");

    let refusal = |export: String| import(&[export], "", None).unwrap_err();
    assert!(refusal(metric_data(|_, _| "CpuUser".to_owned())).contains("lacks MessagesInPerSec"));
    assert!(
        refusal(metric_data(|broker, metric| format!("cluster-{broker} 1 {metric}")))
            .contains("several clusters")
    );
    assert!(refusal(statistics()[..200].to_owned()).contains("expected the whole output"));
}

/// An export in which each broker has these series, each with a label after the broker's id and a factor on its values.
fn of_series(series: &[(&str, &[&str], f64)]) -> String {
    let mut results = Vec::new();
    for (words, metrics, factor) in series {
        for (broker, metric) in columns().filter(|(_, metric)| metrics.contains(metric)) {
            let values = Vec::from_iter((0..PERIODS).map(|period| value(metric, period) * factor));
            let times = Vec::from_iter((0..PERIODS).map(time));
            results.push(
                json!({"Label": format!("{broker} {words} {metric}"), "Timestamps": times, "Values": values}),
            );
        }
    }
    json!({"MetricDataResults": results}).to_string()
}

fn loads(series: &[(&str, &[&str], f64)]) -> Result<String, String> {
    let topics = import(&[of_series(series)], "", None)?.topics;
    let mut loads =
        Vec::from_iter(topics.iter().map(|it| format!("{} {:.0}/s {} B", it.name, it.peak, it.record_bytes)));
    trial_sorted::Sort::stable_sort_by(&mut loads[..], Ord::cmp);
    Ok(loads.join(", "))
}

#[test]
fn the_totals_are_neither_lost_nor_counted_twice() {
    let (traffic, records, bytes) = (&METRICS[..3], &METRICS[..1], &METRICS[1..3]);
    let with_totals = |topics: &[(&str, &[&str], f64)]| loads(&[&[("", &METRICS[..], 1.0)], topics].concat());

    assert_eq!(with_totals(&[("a", traffic, 0.1)]).unwrap(), "a 171/s 500 B, other-topics 1539/s 500 B");
    assert_eq!(with_totals(&[("a", records, 0.1)]).unwrap(), "a 171/s 500 B, other-topics 1539/s 500 B");
    assert_eq!(
        with_totals(&[("a", traffic, 0.5), ("b", records, 0.5)]).unwrap(),
        "a 855/s 500 B, b 855/s 500 B"
    );
    assert_eq!(with_totals(&[("a", bytes, 0.5)]).unwrap(), "all-topics 1710/s 500 B");
    assert!(with_totals(&[("a", traffic, 2.0)]).unwrap_err().contains("than its total"));
}

#[test]
fn the_average_is_preferred_and_a_sum_is_refused() {
    let all = &METRICS[..];
    let average = Ok("all-topics 1710/s 500 B".to_owned());
    assert_eq!(loads(&[("Maximum", all, 1.3), ("Sum", all, 5.0), ("Average", all, 1.0)]), average);
    assert_eq!(loads(&[("(max)", all, 1.0)]), average);

    assert!(loads(&[("Sum", all, 5.0)]).unwrap_err().contains("export the statistic Average"));
    assert!(loads(&[("", all, 1.0), ("Maximum", all, 1.3)]).unwrap_err().contains("mix statistics"));
    assert!(loads(&[("", all, 1.0), ("", all, 1.3)]).unwrap_err().contains("different series"));
}

#[test]
fn a_topic_with_a_number_for_a_name_must_be_marked() {
    let traffic = &METRICS[..3];
    assert!(loads(&[("2024", traffic, 0.5), ("2025", traffic, 0.5)]).unwrap_err().contains("which number"));
    assert_eq!(
        loads(&[("Topic:2024", traffic, 0.5), ("Topic:2025", traffic, 0.5)]).unwrap(),
        "2024 855/s 500 B, 2025 855/s 500 B"
    );
}

#[test]
fn an_incomplete_export_is_refused_until_its_last_page_comes() {
    let whole = metric_data(|broker, metric| format!("{broker} {metric}"));
    let with_status = |status: &str| whole.replace("\"Id\"", &format!("\"StatusCode\":\"{status}\",\"Id\""));
    let with_token = |page: String| page.replace("\"Messages\"", "\"NextToken\":\"a\",\"Messages\"");
    let silent = with_cells(&table(";"), |cells| {
        if cells[0].starts_with("2026") {
            cells[11].clear();
        }
    });
    let cut_short = with_cells(&table(";"), |cells| {
        if cells[0].starts_with("2026") && !cells[0].contains("00:00:00") {
            cells[12].clear();
        }
    });
    let only = |is_cpu: bool| {
        metric_data(|broker, metric| {
            if metric.starts_with("Cpu") == is_cpu {
                format!("{broker} {metric}")
            } else {
                "other".to_owned()
            }
        })
    };
    let partial_table =
        table(",").replacen("\r\n", &format!("\r\nStatusCode{}\r\n", ",PartialData".repeat(15)), 1);

    for (export, cause) in [
        (with_status("PartialData"), "has the status PartialData"),
        (with_status("InternalError") + &with_status("Complete"), "has the status InternalError"),
        (with_token(whole.clone()), "ends with a NextToken"),
        (whole.replacen("\"Values\":[", "\"Values\":[1,", 1), "48 timestamps and 49 values"),
        (silent, "broker 3 has no samples of MessagesInPerSec"),
        (with_token(only(false)) + &only(true), "ends with a NextToken"),
        (cut_short, "BytesInPerSec of broker 3 lacks"),
        (partial_table, "has the status PartialData"),
    ] {
        let error = import(&[export], "", None).unwrap_err();
        assert!(error.contains("incomplete") && error.contains(cause), "{error}");
    }
    assert!(import(&[with_token(with_status("PartialData")), with_status("Complete")], "", None).is_ok());
}

#[test]
fn a_period_at_the_end_of_a_label_is_not_a_broker() {
    let read = |end: &str| {
        let export = metric_data(|broker, metric| format!("{metric} Broker ID:{broker} Average{end}"));
        import(&[export], "", None).map(|workload| summary(&workload))
    };
    assert_eq!(read(" 300").unwrap(), read("").unwrap());
    assert!(read(" 2024").is_err() && read(" 300 prod").is_err());
}

#[test]
fn a_number_or_a_date_with_two_readings_is_refused() {
    let refusal =
        |line: &str| import(&[format!("Label,1 MessagesInPerSec\n{line}\n")], "", None).unwrap_err();
    assert!(refusal("2026/03/04 06:55:00,\"2,400\"").contains("2,400 can be read in two ways"));
    assert!(refusal("03/04/2026 06:55,2400").contains("with the year first"));
}
