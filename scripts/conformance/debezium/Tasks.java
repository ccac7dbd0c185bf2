import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.lang.reflect.InvocationHandler;
import java.lang.reflect.Proxy;
import java.sql.DriverManager;
import java.util.*;
import java.util.concurrent.*;
import org.apache.kafka.connect.connector.Connector;
import org.apache.kafka.connect.connector.Task;
import org.apache.kafka.connect.data.*;
import org.apache.kafka.connect.errors.RetriableException;
import org.apache.kafka.connect.sink.*;
import org.apache.kafka.connect.source.*;
import org.apache.kafka.connect.storage.OffsetStorageReader;

/** Stands in for a worker: runs real tasks as `tasks` commands it, with one line of JSON in and one out. */
public class Tasks {
    public record Command(String verb, String name, Map<String, String> config, String sql, int rows) {}

    static final Map<String, Job> JOBS = new HashMap<>();
    static final Schema ROW = SchemaBuilder.struct().name("row").field("id", Schema.INT32_SCHEMA).build();

    public static void main(String[] arguments) throws Exception {
        var json = new ObjectMapper();
        var input = new BufferedReader(new InputStreamReader(System.in));
        for (String line; (line = input.readLine()) != null; ) {
            Map<String, Object> answer;
            try {
                answer = Map.of("result", carryOut(json.readValue(line, Command.class)));
            } catch (Throwable error) {
                answer = Map.of("error", error.toString());
            }
            System.out.println(json.writeValueAsString(answer));
        }
        System.exit(0);
    }

    static Object carryOut(Command command) throws Exception {
        Job job = JOBS.computeIfAbsent(command.name, name -> new Job());
        switch (command.verb) {
            case "sql": return query(command.name, command.sql);
            case "validate":
                var values = connector(command.config).validate(command.config).configValues();
                return values.stream().flatMap(value -> value.errorMessages().stream()).toList();
            case "start": job.start(command.config); break;
            case "stop": job.stop(); break;
            case "commit": job.commit(); break;
            case "offer": job.offered = command.rows; break;
            case "status": break;
            default: throw new IllegalArgumentException(command.verb);
        }
        return Map.of("failure", job.failure, "started", job.hasStarted, "ids", job.ids, "offset", job.latest);
    }

    static Connector connector(Map<String, String> config) throws Exception {
        return (Connector) Class.forName(config.get("connector.class")).getConstructor().newInstance();
    }

    /** Returns the first column. */
    static List<Object> query(String url, String sql) throws Exception {
        var column = new ArrayList<Object>();
        try (var connection = DriverManager.getConnection(url); var statement = connection.createStatement()) {
            if (statement.execute(sql)) {
                for (var rows = statement.getResultSet(); rows.next(); ) column.add(rows.getObject(1));
            }
        }
        return column;
    }

    static <T> T proxy(Class<T> type, InvocationHandler handler) {
        return type.cast(Proxy.newProxyInstance(type.getClassLoader(), new Class<?>[] {type}, handler));
    }

    /** One connector's task, and what Kafka would keep between its starts. */
    static class Job {
        final List<Integer> ids = new CopyOnWriteArrayList<>();
        volatile Map<String, ?> latest = Map.of(), stored;
        volatile int offered, consumed, committed;
        volatile boolean hasStarted, isStopping;
        volatile String failure = "";
        Task task;
        Thread thread;

        void start(Map<String, String> config) throws Exception {
            task = connector(config).taskClass().getConstructor().newInstance();
            hasStarted = isStopping = false;
            consumed = committed;
            thread = new Thread(() -> run(config));
            thread.start();
        }

        void stop() throws InterruptedException {
            isStopping = true;
            thread.join();
        }

        void commit() throws InterruptedException {
            stored = latest;
            committed = consumed;
            if (task instanceof SourceTask source) source.commit();
        }

        void run(Map<String, String> config) {
            try {
                if (task instanceof SourceTask source) source.initialize(context(config));
                task.start(config);
                hasStarted = true;
                while (!isStopping) {
                    try {
                        if (task instanceof SourceTask source) poll(source);
                        if (task instanceof SinkTask sink) put(sink);
                    } catch (RetriableException error) {
                        // A worker calls again.
                    }
                    Thread.sleep(50);
                }
            } catch (Exception error) {
                error.printStackTrace();
                failure = error.toString();
            } finally {
                task.stop();
            }
        }

        SourceTaskContext context(Map<String, String> config) {
            var reader = proxy(OffsetStorageReader.class, (self, method, arguments) -> {
                if (!(arguments[0] instanceof Collection<?> partitions)) return stored;
                return Collections.singletonMap(partitions.iterator().next(), stored);
            });
            var answers = Map.of("configs", config, "offsetStorageReader", reader);
            return proxy(SourceTaskContext.class, (self, method, arguments) -> answers.get(method.getName()));
        }

        void poll(SourceTask source) throws InterruptedException {
            for (SourceRecord record : source.poll()) {
                source.commitRecord(record, null);
                latest = record.sourceOffset();
                if (record.topic().endsWith(".orders")) ids.add(((Struct) record.key()).getInt32("id"));
            }
        }

        void put(SinkTask sink) {
            var records = new ArrayList<SinkRecord>();
            for (int id = consumed + 1; id <= offered; id++) {
                records.add(new SinkRecord("orders", 0, null, null, ROW, new Struct(ROW).put("id", id), id));
            }
            sink.put(records);
            // Debezium's sink throws an error only in the call after the one that met it.
            sink.put(List.of());
            consumed += records.size();
            for (var record : records) ids.add((int) record.kafkaOffset());
        }
    }
}
