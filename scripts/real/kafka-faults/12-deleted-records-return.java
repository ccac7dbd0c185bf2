import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.admin.RecordsToDelete;

/** Records are deleted, and the broker is killed before its next checkpoint of log start offsets. */
class DeletedRecordsReturn extends Fault {
    @Override
    Verdict reproduce(Cluster cluster) throws Exception {
        // Keeps the periodic checkpoint from falling between the deletion and the crash by chance.
        Node broker = cluster.combined("log.initial.task.delay.ms=600000").startProcess();
        cluster.createTopic("orders", List.of(1));
        cluster.write(ORDERS, "order", 5);
        cluster.admin().deleteRecords(Map.of(ORDERS, RecordsToDelete.beforeOffset(5))).all().get();
        require("the records are deleted", cluster.read(ORDERS).isEmpty());

        broker.kill();
        broker.start();
        await("the log is recovered", () -> broker.highWatermark(ORDERS) == 5);

        var values = cluster.read(ORDERS);
        return verdict(!values.isEmpty(), values.size() + " of 5 deleted records are readable");
    }
}
