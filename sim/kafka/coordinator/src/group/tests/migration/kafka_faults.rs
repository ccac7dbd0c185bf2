//! Tests Kafka's faults in group migration, and their mends.

use trial_node::{Behavior, KafkaFault, Span};
use trial_wire::ErrorCode;

use super::{Driver, GroupConfig, REBALANCE, assigned, beat, classic_group, join, rejoin};

fn driver(fixed: Option<KafkaFault>) -> Driver {
    Driver::with_config(GroupConfig { behavior: Behavior::default().fixing(fixed), ..GroupConfig::default() })
}

#[test]
fn failover_forgets_the_rebalance_after_a_downgrade() {
    for (fixed, error) in [(None, 0), (Some(KafkaFault::DowngradeForgetsPartitions), REBALANCE)] {
        let mut driver = driver(fixed);
        let members = classic_group(&mut driver);
        beat(&mut driver, ("new", None), 0, None);
        for id in &members {
            rejoin(&mut driver, id, &[]);
            assigned(&mut driver, 2, id).unwrap();
        }
        beat(&mut driver, ("new", None), -1, None);
        driver.fail_over();
        driver.pass(Span::ZERO);
        assert_eq!(members.map(|id| driver.beat(2, &id, None)), [error; 2]);
    }
}

#[test]
fn upgrade_fails_only_during_the_first_rebalance() {
    let fatal = ErrorCode::UnknownServerError.code();
    for (fixed, error) in [(None, fatal), (Some(KafkaFault::EarlyUpgradeKillsConsumer), 0)] {
        let mut driver = driver(fixed);
        let classic = driver.new_member_id();
        let waits = driver.join(9, join(&classic, None));
        assert_eq!(beat(&mut driver, ("new", None), 0, None).error_code, error);
        assert_eq!(driver.joined(waits).unwrap().error_code, REBALANCE);

        let waits = driver.join(9, join(&classic, None));
        driver.pass(Span::from_secs(4));
        assert_eq!(driver.joined(waits).unwrap().error_code, 0);
        assert_eq!(beat(&mut driver, ("restarted", None), 0, None).error_code, 0);
    }
}
