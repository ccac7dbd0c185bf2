//! Tests that work grows in step with the size of a job. They count events and simulated time, not CPU time.

use trial_reports::RunRecord;

use crate::small;

#[test]
fn the_leader_of_a_group_looks_up_all_topics_at_once() {
    let joined_ns = |topics: u32| {
        let mut text =
            "duration = '20s'\ncluster = { nodes = 3 }\nnetwork = { latency = '20ms' }\n".to_owned();
        for n in 0..topics {
            text += &format!("[[topic]]\nname = 't{n}'\npartitions = 1\nreplication_factor = 3\n");
            text += &format!("[[workload]]\nkind = 'consume'\ntopic = 't{n}'\ngroup = 'all'\n");
        }
        let RunRecord { groups, .. } = small::run_file(&text);
        groups[0].join_ns.unwrap()
    };

    let round_trips = joined_ns(30).saturating_sub(joined_ns(2)) / 40_000_000;
    assert!(round_trips < 10, "{round_trips}");
}
