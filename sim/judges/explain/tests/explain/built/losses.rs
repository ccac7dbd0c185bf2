//! Lost records, and the changes of leaders and ISRs behind them.

use super::*;

const UNCLEAN: &str = "unclean.leader.election.enable";
const LED_BY_2: [HostIndex; 3] = [B2, B1, B3];

/// All replicas have the first batch, and a fault on a consumer is no cause of anything.
fn healthy() -> BuiltRun {
    run().replicate(5_000, 1, 0, &BROKERS).pause(AUDITOR, 9_000, 13_000)
}

/// The leader answers two more batches, and dies before its followers have them.
fn uncopied(acks: i16) -> BuiltRun {
    healthy().acks(acks).write(9_990, 2, 2).write(10_000, 3, 4).kill(B1, 10_010, 20_000).fence(12_000, B1)
}

/// The ISR shrinks to the leader, which commits a batch and dies.
fn committed_alone() -> BuiltRun {
    let shrunk =
        healthy().cut_off(B2, B1, 1_000, 1_900).cut_off(B2, B1, 6_000, 11_000).kill(B3, 5_500, 30_000);
    let alone = shrunk.fence(7_500, B3).isr(7_500, &[B1, B2]).isr(9_000, &[B1]);
    alone.replicate(10_000, 2, 2, &[B1]).kill(B1, 11_000, 20_000).fence(13_000, B1)
}

fn unclean(run: BuiltRun, leader: HostIndex) -> BuiltRun {
    let election = Fact::UncleanElection(ORDERS, LeaderEpoch(run.next.epoch + 1));
    run.at(14_000, CONTROLLER, election).elect(14_000, &[leader], 2)
}

/// Broker-2 comes back without a batch that all had, and leads.
fn shortened(run: BuiltRun, flushed: i64, at_restart: bool) -> BuiltRun {
    let cut = Cut { removed: offsets(2, 4), flushed: Offset(flushed), at_restart };
    let run = run.replicate(10_000, 2, 2, &BROKERS).at(13_000, B2, Fact::Cut(ORDERS, cut));
    run.log(13_000, &[B2], 2, 2).elect(14_000, &LED_BY_2, 2)
}

fn erase(run: BuiltRun, host: HostIndex, at: u64) -> BuiltRun {
    run.damage(host, at).last_fault(|fault| fault.erases = true)
}

#[test]
fn uncopied_records() {
    let mut table = Table::default();
    let mut lost = |title, run| table.ask(title, run, WhyQuestion::Lost);

    lost("nothing is lost", healthy().kill(B1, 10_010, 20_000).elect(12_000, &[B2, B3], 2));
    lost("acks=1", uncopied(1).elect(12_000, &[B2, B3], 2).kill(B2, 12_001, 13_000));
    lost("acks=0", uncopied(0).elect(12_000, &[B2, B3], 2));
    lost("acks=all, answered too early", uncopied(-1).elect(12_000, &[B2, B3], 2));
    lost(
        "the follower has one of the batches",
        uncopied(1).log(9_995, &[B2], 4, 2).elect(12_000, &[B2, B3], 4),
    );
    lost(
        "the follower was cut off first",
        uncopied(1).cut_off(B2, B1, 9_000, 10_005).elect(12_000, &[B2, B3], 2),
    );
    lost(
        "one of the batches is written again",
        uncopied(1).append(10_005, 4, 6).elect(12_000, &[B2, B3], 2).write(13_000, 4, 2),
    );
    lost(
        "no batch was acknowledged",
        healthy().append(10_000, 2, 2).elect(12_000, &[B2, B3], 2).write(13_000, 2, 2),
    );
    let unanswered =
        healthy().append(10_000, 2, 2).attempt((9_999, 10_010), 2, RequestOutcome::Disconnected, -1);
    lost("the connection broke before the answer", unanswered.elect(12_000, &[B2, B3], 2));
    lost(
        "two elections",
        uncopied(1).elect(12_000, &[B2, B3], 2).write(13_000, 4, 2).write(13_100, 5, 4).elect(
            15_000,
            &[B3],
            2,
        ),
    );

    let answered = || healthy().acks(1).write(10_000, 2, 2);
    lost("the leadership moves at once", answered().elect(10_100, &LED_BY_2, 2));
    lost("the leadership moves later", answered().elect(10_101, &LED_BY_2, 2));
    let deposed =
        || healthy().elect(9_000, &[B2, B3], 2).with(|run| (run.next.leader, run.next.epoch) = (B1, 0));
    lost("a deposed leader answers", deposed().acks(1).write(10_000, 2, 2));
    lost(
        "a deposed leader was cut off",
        deposed().cut_off(B1, B2, 8_000, 11_000).acks(1).write(10_000, 2, 2),
    );
    lost("a deposed leader commits", deposed().replicate(10_000, 2, 2, &[B1]));
    lost(
        "the topic was created anew",
        answered().at(11_000, HostIndex::NONE, Fact::Deleted(ORDERS)).elect(12_000, &[B2], 2),
    );
    let earlier = Fact::Deleted(ORDERS);
    lost(
        "an earlier topic was deleted",
        answered().at(4_000, HostIndex::NONE, earlier).elect(10_050, &LED_BY_2, 2),
    );

    let unsent =
        || healthy().acks(0).answer([9_999, 10_000, 10_000], 2, 2).answer([10_999, 11_000, 11_000], 3, 2);
    lost("acks=0 to a dead leader", unsent().kill(B1, 10_050, 12_000).kill(B1, 20_000, 21_000));
    lost("acks=0 to a former leader", unsent().elect(10_050, &LED_BY_2, 2));
    lost("acks=0 without a reason", unsent());
    lost("acks=0 from a probe", unsent().with(|run| run.host(PRODUCER).is_probe = true));

    let untraced = |run: &mut BuiltRun| {
        run.record.lost_records = 3;
        run.record.pipelines.push(PipelineRecord { lost: 2, ..PipelineRecord::default() });
    };
    lost("only the audit knows of it", healthy().with(untraced));

    let records = ["0:10", "0:21", "orders-0@5", "orders-0@6", "orders-0@9", "0:-1", "payments-0@1", "31"];
    table.follow("single records", uncopied(1).append(10_005, 4, 6).elect(12_000, &[B2, B3], 2), &records);
    table.follow("a record that never arrived", unsent().kill(B1, 10_050, 12_000), &["0:21"]);
    table.check("uncopied-records");
}

#[test]
fn committed_records() {
    let mut table = Table::default();
    let mut lost = |title, run| table.ask(title, run, WhyQuestion::Lost);

    let allowed = || committed_alone().config(0, Some("orders"), UNCLEAN, "true");
    let asked = |run: BuiltRun, api| run.request((13_500, 13_600), APP, api, CONTROLLER);
    let empty = |run: BuiltRun, elr| run.assign(13_000, None, &[], elr);
    lost("an unclean election", unclean(allowed(), B2));
    lost("it is allowed, and nobody is eligible", unclean(empty(allowed(), &[]), B2));
    lost(
        "it is allowed for another topic",
        unclean(committed_alone().config(0, Some("invoices"), UNCLEAN, "true"), B2),
    );
    lost("a client asked for it", unclean(asked(empty(committed_alone(), &[]), ApiKey::ElectLeaders), B2));
    lost("nobody is eligible", unclean(asked(empty(committed_alone(), &[]), ApiKey::Metadata), B2));
    lost("the old leader is eligible", unclean(empty(committed_alone(), &[B1]), B2));
    lost(
        "min.insync.replicas=2",
        unclean(allowed().config(1_000, Some("orders"), "min.insync.replicas", "2"), B2),
    );
    lost("a clean election", committed_alone().elect(14_000, &[B2], 2));

    let power_loss =
        || healthy().power_off(B2, 6_000, 7_000).power_off(B2, 11_000, 13_000).power_off(B3, 11_000, 12_000);
    lost("a power loss", shortened(power_loss(), 1, true));
    lost(
        "a power loss with flush.messages=100",
        shortened(power_loss().config(1, Some("orders"), "flush.messages", "100"), 2, true),
    );
    lost(
        "a power loss on a damaged disk",
        shortened(power_loss().damage(B2, 8_000).damage(B3, 8_000).damage(B2, 13_500), 2, true),
    );
    lost(
        "flushed records are gone",
        shortened(power_loss().damage(B2, 8_000).damage(B1, 8_000).damage(B2, 13_500), 4, true),
    );
    lost("a running broker truncates", shortened(power_loss(), 2, false));
    lost(
        "the power loss came before the write",
        shortened(healthy().power_off(B2, 6_000, 7_000).kill(B2, 11_000, 13_000), 2, true),
    );

    lost(
        "one replica is erased",
        shortened(erase(erase(healthy(), B1, 9_000), B2, 12_000).damage(B3, 12_000), 2, true),
    );
    lost(
        "all replicas are erased",
        shortened(BROKERS.into_iter().fold(healthy(), |run, host| erase(run, host, 12_000)), 2, true),
    );
    lost("another replica is erased", shortened(erase(power_loss(), B1, 12_000), 2, true));

    for partition in [ORDERS, OFFSETS] {
        let single = || run().on(partition).replicas(&[B1]).isr(1, &[B1]).replicate(10_000, 2, 0, &[B1]);
        let cut = Fact::Cut(partition, Cut { removed: offsets(0, 2), flushed: Offset(0), at_restart: true });
        let back =
            |run: BuiltRun| run.at(13_000, B1, cut.clone()).log(13_000, &[B1], 0, 0).elect(14_000, &[B1], 0);
        lost("the only replica loses power", back(single().power_off(B1, 11_000, 13_000)));
        lost("the only replica is erased", back(erase(single(), B1, 12_000)));
    }
    table.check("committed-records");
}

#[test]
fn violations_that_show_a_loss() {
    let mut table = Table::default();
    let lost = || uncopied(1).elect(12_000, &[B2, B3], 2);
    let found = |property, partition, offset| lost().violate(30_000, property, partition, offset);

    let both = found(Property::LostWrite, Some(ORDERS), Some(2)).violate(
        31_000,
        Property::AckedOffset,
        Some(ORDERS),
        Some(2),
    );
    table.explain("three checks have one chain", both.missing(Subject::Lost));
    table.explain("a record that is not lost", found(Property::LostWrite, Some(ORDERS), Some(0)));
    table.explain("only the partition is known", found(Property::LostWrite, Some(ORDERS), None));
    table.explain("another partition", found(Property::LostWrite, Some(INVOICES), None));
    table.explain(
        "the checkers blame a loss",
        found(Property::LostWrite, Some(INVOICES), Some(0)).caused_by(CauseKind::PowerLoss),
    );
    table.explain(
        "found before the election",
        lost().violate(11_000, Property::LostWrite, Some(ORDERS), None),
    );
    table.explain("a check that shows no loss", found(Property::ServedChecksum, Some(ORDERS), Some(2)));
    table.check("violations-of-losses");
}
