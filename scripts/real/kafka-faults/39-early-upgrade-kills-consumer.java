import java.time.Duration;
import java.util.List;
import org.apache.kafka.common.errors.UnknownServerException;
import org.apache.kafka.common.message.DescribeGroupsRequestData;
import org.apache.kafka.common.message.DescribeGroupsResponseData;

/** A KIP-848 consumer joins while a classic one waits for the group's first rebalance. */
class EarlyUpgradeKillsConsumer extends Fault {
    private static final int DELAY_SECONDS = 30;

    @Override
    Verdict reproduce(Cluster cluster) throws Exception {
        // The default is 3 s, which a slow machine could miss.
        Node broker = cluster.combined("group.initial.rebalance.delay.ms=" + DELAY_SECONDS * 1000).start();
        needs("KIP-848 by default", cluster.featureLevel("group.version") > 0);
        cluster.createTopic("orders", 2, List.of(1));
        var classic = cluster.consumer("group.id=billing");
        var upgraded = cluster.consumer("group.id=billing", "group.protocol=consumer");
        classic.subscribe(List.of("orders"));
        await("the first rebalance has begun", () -> {
            classic.poll(Duration.ofMillis(50));
            DescribeGroupsResponseData groups = broker.call(new DescribeGroupsRequestData().setGroups(List.of("billing")), 5);
            return groups.groups().get(0).groupState().equals("PreparingRebalance");
        });

        upgraded.subscribe(List.of("orders"));
        var error = errorOf(() -> require("the upgraded member is served within the delay", within(DELAY_SECONDS / 2, () -> {
            classic.poll(Duration.ofMillis(50));
            upgraded.poll(Duration.ofMillis(50));
            return !upgraded.assignment().isEmpty();
        })));
        if (error != null) {
            require("the broker failed in the upgrade", cluster.log().contains("ConsumerGroup.fromClassicGroup"));
        }
        return verdictByError(error, UnknownServerException.class);
    }
}
