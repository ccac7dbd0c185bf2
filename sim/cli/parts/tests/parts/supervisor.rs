//! The supervisor on simulated sockets.

use trial_reports::Verdict;
use trial_runner::spec::EngineKind;

use crate::small::{finish, read};

#[test]
fn a_broker_that_has_exited_comes_back_on_turmoil_too() {
    let bad_disk = r#"fault = [{ at = "7s", disk_error = { on = "broker-2" }, for = "5s" }]"#;
    let scenario = read(bad_disk, &["cluster.supervisor.restart_after=1s"]).unwrap();

    let record = finish(EngineKind::Turmoil, scenario).record;
    assert_eq!((record.verdict, &record.violations[..]), (Verdict::Pass, &[][..]));
    assert_eq!((&record.restarts[0].host[..], record.restarts[0].count), ("broker-2", 5));
    assert!(
        record.remarks[0].starts_with("the supervisor restarted broker-2 5 times"),
        "{:?}",
        record.remarks
    );
}
