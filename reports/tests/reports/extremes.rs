//! Tests that reports survive the impossible numbers that a corrupt or edited file may contain.

use serde_json::Value;
use trial_reports::*;
use trial_sorted::SortedSet;

use crate::{bench_records as records, markup};

/// Collects the names of all numeric fields.
fn numbers(value: &Value, names: &mut SortedSet<String>) {
    match value {
        Value::Object(fields) => {
            for (name, field) in fields {
                if field.is_number() {
                    names.insert(name.clone());
                }
                numbers(field, names);
            }
        }
        Value::Array(values) => values.iter().for_each(|value| numbers(value, names)),
        _ => {}
    }
}

/// Sets every numeric field called `name`, or all of them if `name` is `None`.
fn set(value: &mut Value, name: Option<&str>, number: u64) {
    match value {
        Value::Object(fields) => {
            for (field_name, field) in fields {
                // `brokers` is a `u32` and cannot hold these values.
                let fits = field_name != "brokers" && name.is_none_or(|name| name == field_name);
                if field.is_number() && fits {
                    *field = number.into();
                }
                set(field, name, number);
            }
        }
        Value::Array(values) => values.iter_mut().for_each(|value| set(value, name, number)),
        _ => {}
    }
}

#[test]
fn no_number_makes_a_report_panic() {
    let shape = records::Shape { records_per_s: 2_000, warmup: 1, measured: 1, ..records::Shape::default() };
    let mut record = records::simulated();
    record.target.kind = TargetKind::Real;
    record.runs = vec![records::run("", &[("orders", shape, &["billing"]), ("clicks", shape, &[])])];
    record.runs[0].machines = vec![MachineUse::default()];
    let part = |nth| {
        let mut part = record.clone();
        let share =
            BenchSetting { of: "load".into(), name: SHARE.into(), value: format!("{nth}/2"), given: true };
        part.settings.push(share);
        part
    };
    let other = part(2);
    let json = serde_json::to_value(part(1)).unwrap();
    let mut names = SortedSet::new();
    numbers(&json, &mut names);
    let each = names.iter().map(|name| (Some(name.as_str()), u64::MAX));
    for (name, number) in each.chain([(None, 0), (None, 1), (None, u64::MAX)]) {
        let mut changed = json.clone();
        set(&mut changed, name, number);
        let changed: BenchRecord = serde_json::from_value(changed).unwrap();
        let report = BenchReport::stored(&changed);
        for subject in [BenchSubject::Run, BenchSubject::TradeOff, BenchSubject::Reading] {
            markup::assert_page(&bench_html(&BenchReport::new(&changed, subject, &changed.answer, &[])));
        }
        let texts = [
            bench_text(&report),
            brief_bench_text(&report),
            runs_csv(&changed),
            groups_csv(&changed),
            bench_series_csv(&changed),
            bench_latency_csv(&changed),
        ];
        assert!(texts.iter().all(|text| !text.is_empty() && !text.contains("NaN")), "{name:?} = {number}");
        assert!(!interval_logs(&changed).is_empty());
        let side = |record: &BenchRecord| Side { name: "a".into(), records: vec![record.clone()] };
        if let Ok(compared) = compare(&[side(&other), side(&changed)]) {
            markup::assert_page(&compare_html(&compared));
            assert!(!compare_text(&compared).contains("NaN"), "{name:?} = {number}");
        }
        if let Ok(merged) = merge(&[changed, other.clone()]) {
            assert!(!bench_text(&BenchReport::stored(&merged)).contains("NaN"), "{name:?} = {number}");
        }
    }
}
