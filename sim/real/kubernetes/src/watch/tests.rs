use serde_json::json;

use super::*;
use crate::obstacle::Pod;

impl JobListener for Vec<String> {
    fn data(&mut self, _: String) -> Result<(), String> {
        Ok(())
    }

    fn progress(&mut self, _: &str, _: &str) {}

    fn tell(&mut self, line: &str) {
        self.push(line.to_owned());
    }

    fn is_interrupted(&self) -> bool {
        false
    }
}

/// Part 1 reports until it ends after `first_runs` seconds, while part 2 meets `obstacle`. With 0, both meet it.
/// Returns the second at which the Job fails, and the number of notes before.
fn fails_at(coupling: Coupling, first_runs: u64, obstacle: &Obstacle) -> (u64, usize) {
    let mut watch = Watch::new(2, coupling, Duration::from_secs(300));
    let mut told = Vec::new();
    for second in 1..2_000 {
        let now = Duration::from_secs(second);
        if second <= first_runs {
            let event = if second == first_runs { Event::Ended } else { Event::Progress(String::new()) };
            watch.take(Line { job: String::new(), part: 1, number: second, event }, now, &mut told).unwrap();
        }

        let of = |index| {
            (
                index,
                if index == 0 && first_runs > 0 {
                    Obstacle::Silent("one".to_owned())
                } else {
                    obstacle.clone()
                },
            )
        };
        if let Err(error) =
            watch.judge(&Vec::from_iter(watch.unfinished().into_iter().map(of)), now, &mut told)
        {
            assert!(error.to_string().ends_with(&obstacle.to_string()), "{error}");
            return (second, told.len());
        }
    }
    panic!("the Job never failed");
}

#[test]
fn a_quota_stops_a_campaign_only_if_no_part_can_run() {
    let quota = Obstacle::Refused("exceeded quota".to_owned());
    assert_eq!(fails_at(Coupling::Independent, 0, &quota), (16, 0));
    assert_eq!(fails_at(Coupling::Independent, 1_000, &quota), (1_300, 1));
    assert_eq!(fails_at(Coupling::Led, 1_000, &quota), (16, 0));
}

#[test]
fn a_silent_part_costs_a_campaign_only_that_part() {
    let silent = Obstacle::Silent("two".to_owned());
    assert_eq!(fails_at(Coupling::Independent, 1_000, &silent), (1_300, 1));
    assert_eq!(fails_at(Coupling::Led, 1_000, &silent), (300, 0));
}

#[test]
fn a_waiting_pod_is_explained_by_its_own_container_or_else_its_events() {
    let warnings = json!({ "items": [
        { "involvedObject": { "name": "p" }, "message": "secret not found." },
        { "involvedObject": { "name": "other" }, "message": "unrelated" },
    ]});
    let of = |reason| {
        let statuses = json!([
            { "name": "sidecar", "state": { "running": {} } },
            { "name": "trial", "state": { "waiting": { "reason": reason, "message": "why" } } },
        ]);
        Obstacle::of_waiting(
            Pod(&json!({ "metadata": { "name": "p" }, "status": { "containerStatuses": statuses } })),
            &warnings,
        )
    };

    assert_eq!(of("ImagePullBackOff"), Obstacle::Image("why".to_owned()));
    assert_eq!(of("CreateContainerConfigError"), Obstacle::Container("why".to_owned()));
    assert_eq!(of("ContainerCreating"), Obstacle::Pending("secret not found".to_owned()));
}
