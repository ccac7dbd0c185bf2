//! A run with swap space is the same run.

use trial_runner::{Run, RunOptions};

use crate::small;

/// Followers catch up on long and short batches, and the leader recovers from a power failure.
const FAULTS: &str = r#"
fault = [{ at = "6s", kill = "broker-2", for = "5s" }, { at = "13s", power_off = "broker-1", for = "1s" }]
"#;

#[test]
fn swapping_changes_neither_the_trace_nor_the_verdict() {
    for size in ["100kB", "300kB"] {
        let file = tempfile::tempfile().unwrap();
        let [plain, swapped] = [None, file.try_clone().ok()].map(|swap| {
            let scenario = small::read(FAULTS, &[&format!("workload.produce.value_bytes={size}")]).unwrap();
            let mut run = Run::new(scenario, RunOptions::default()).unwrap();
            swap.into_iter().for_each(|file| run.swap_to(file));
            run.finish(&mut |_| ()).unwrap().record
        });

        assert!(file.metadata().unwrap().len() > 2_000_000);
        assert_eq!((plain.trace_hash, plain.violations), (swapped.trace_hash, swapped.violations));
    }
}
