import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import org.apache.flink.api.common.eventtime.WatermarkStrategy;
import org.apache.flink.api.common.serialization.SimpleStringSchema;
import org.apache.flink.configuration.Configuration;
import org.apache.flink.connector.base.DeliveryGuarantee;
import org.apache.flink.connector.kafka.sink.KafkaRecordSerializationSchema;
import org.apache.flink.connector.kafka.sink.KafkaSink;
import org.apache.flink.connector.kafka.source.KafkaSource;
import org.apache.flink.connector.kafka.source.enumerator.initializer.OffsetsInitializer;
import org.apache.flink.streaming.api.environment.StreamExecutionEnvironment;
import org.apache.kafka.clients.consumer.OffsetResetStrategy;

/**
 * Copies `in` to `out` exactly once, on a Flink cluster inside this process. Its sink commits a checkpoint's transaction
 * afterwards, if need be after a restart. So it loses records if it is down for longer than that transaction lives.
 */
public final class CopyJob {
    private CopyJob() {}

    @SuppressWarnings("deprecation") // The connector takes only OffsetResetStrategy.
    public static void main(String[] args) throws Exception {
        var servers = System.getenv("KAFKA_BOOTSTRAP_SERVERS");
        var source = KafkaSource.<String>builder()
            .setBootstrapServers(servers)
            .setTopics("in")
            .setGroupId("copy-job")
            .setStartingOffsets(OffsetsInitializer.committedOffsets(OffsetResetStrategy.EARLIEST))
            .setProperty("isolation.level", "read_committed")
            .setValueOnlyDeserializer(new SimpleStringSchema())
            .build();
        var sink = KafkaSink.<String>builder()
            .setBootstrapServers(servers)
            .setRecordSerializer(
                KafkaRecordSerializationSchema.builder().setTopic("out").setValueSerializationSchema(new SimpleStringSchema()).build())
            .setDeliveryGuarantee(DeliveryGuarantee.EXACTLY_ONCE)
            .setTransactionalIdPrefix("copy-job")
            .setProperty("transaction.timeout.ms", "900000")
            .build();

        var job = StreamExecutionEnvironment.getExecutionEnvironment(configuration(!List.of(args).contains("no-restore")));
        job.fromSource(source, WatermarkStrategy.noWatermarks(), "in").uid("in").sinkTo(sink).uid("out");
        job.execute("copy-job");
    }

    private static Configuration configuration(boolean restores) throws IOException {
        var config = new Configuration();
        config.setString("parallelism.default", "1");
        for (var key : List.of("rest.bind-address", "jobmanager.bind-host", "taskmanager.bind-host", "taskmanager.host")) {
            config.setString(key, "127.0.0.1");
        }

        var checkpoints = Files.createDirectories(Path.of(System.getenv("TRIAL_DIR"), "checkpoints"));
        config.setString("execution.checkpointing.interval", "5s");
        config.setString("execution.checkpointing.dir", checkpoints.toUri().toString());
        config.setString("execution.checkpointing.externalized-checkpoint-retention", "RETAIN_ON_CANCELLATION");
        if (restores) {
            newest(checkpoints).ifPresent(folder -> config.setString("execution.state-recovery.path", folder.toUri().toString()));
        }
        return config;
    }

    /** Does what Flink's high availability does in production. A complete checkpoint is a folder `chk-N` with `_metadata`. */
    private static Optional<Path> newest(Path checkpoints) throws IOException {
        try (var files = Files.walk(checkpoints)) {
            return files.filter(file -> file.endsWith("_metadata"))
                .map(Path::getParent)
                .max(Comparator.comparingLong(folder -> Long.parseLong(folder.getFileName().toString().replace("chk-", ""))));
        }
    }
}
