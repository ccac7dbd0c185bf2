//! Tries every kind of fault on every kind of host. It must be refused, act, or be marked as having had no effect.

use crate::small;

#[test]
fn a_fault_on_a_broker_is_marked_only_if_it_meets_nothing() {
    let outage = "{ at = '8s', power_off = 'broker-1', for = '2s' }";
    for (fault, is_idle) in [
        ("at = '7s', for = '2s', torn_write.on = 'broker-1'", false),
        ("at = '7s', for = '2s', torn_write.on = 'broker-2'", true),
        ("at = '7s', for = '2s', lost_fsync.on = 'broker-1'", false),
        ("at = '6s', for = '1s', lost_fsync.on = 'broker-1'", true),
        ("at = '7s', misdirected_write.on = 'broker-1'", false),
        ("at = '7s', disk_full = { on = 'broker-2', capacity = '1GB' }", true),
        ("at = '7s', for = '500ms', partition.between = ['produce-0', 'broker-3']", true),
        ("at = '7s', transfer_leadership.partition = 'orders-0'", true),
        ("at = '7s', transfer_leadership.quorum = 'controller'", false),
        ("at = '9s', for = '100ms', pause = 'broker-1'", true),
        ("at = '9s', for = '100ms', pause = 'broker-1', every = '3s', times = 2", false),
    ] {
        let record = small::run(&format!("fault = [{{ {fault} }}, {outage}]"), &[]);
        let faults = &record.timeline.faults;
        assert_eq!(faults.iter().filter(|span| span.had_no_effect).count(), usize::from(is_idle), "{fault}");

        let blamed = Vec::from_iter(record.outages.iter().flat_map(|outage| outage.faults.clone()));
        assert!(!blamed.is_empty() && blamed.iter().all(|index| !faults[*index].had_no_effect), "{fault}");
    }
}

#[test]
fn a_drawn_link_from_a_host_to_itself_says_that_it_has_no_effect() {
    let record = small::run("nemesis = { kinds = ['link_delay'], every = '1s' }", &["duration=120s"]);
    let is_loop =
        |what: &&String| (1..=3).any(|n| what.contains(&format!("between broker-{n} and broker-{n} ")));
    let loops = Vec::from_iter(record.timeline.faults.iter().map(|it| &it.what).filter(is_loop));

    assert!(!loops.is_empty() && loops.iter().all(|what| what.contains("no effect")), "{loops:?}");
}
