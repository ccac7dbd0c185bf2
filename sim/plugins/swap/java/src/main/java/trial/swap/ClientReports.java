package trial.swap;

import java.io.FileOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.stream.Collectors;
import trial.internal.Json;

/**
 * Appends a line of JSON for each producer and consumer to {@code $TRIAL_OBSERVE/built-PID.ndjson}.
 *
 * <p>The line's {@code tag} also follows the client id in each request, after {@code ~trial~}. So the broker can match the two.
 *
 * <p>Invariant: only the settings that {@code $TRIAL_OBSERVE/settings} lists are written, since the others may hold secrets.
 */
final class ClientReports {
    static final String FOLDER = System.getenv().getOrDefault("TRIAL_OBSERVE", "");

    private static final String TAG_SEPARATOR = "~trial~";
    /** This entry survives the copies between Boot's map and the client. Its value is an index into {@link #BOOT_SETTINGS}. */
    private static final String BOOT_MARKER = "trial.boot.settings";
    private static final CopyOnWriteArrayList<Map<String, String>> BOOT_SETTINGS = new CopyOnWriteArrayList<>();
    /** Early 2.x clients keep a generated id out of their config. */
    private static final ThreadLocal<String> LAST_CLIENT_ID = new ThreadLocal<>();

    private static Set<String> listedNames;

    private ClientReports() {}

    /** Reports the client whose constructor uses this {@code AbstractConfig}. */
    static void report(Object config) throws ReflectiveOperationException, IOException {
        CallStack stack = CallStack.current();
        String kind = kind(config, stack);
        if (kind == null) {
            return;
        }

        Map<?, ?> values = (Map<?, ?>) config.getClass().getMethod("values").invoke(config);
        Map<?, ?> originals = (Map<?, ?>) config.getClass().getMethod("originals").invoke(config);
        Object clientId = values.get("client.id");

        Map<String, Object> line = new LinkedHashMap<>();
        line.put("tag", tag("".equals(clientId) && LAST_CLIENT_ID.get() != null ? LAST_CLIENT_ID.get() : clientId));
        line.put("kind", kind);
        line.put("library", "java");
        line.put("folder", System.getProperty("user.dir"));
        line.put("settings", listed(values));
        line.put("given", listedNames().stream().filter(originals::containsKey).collect(Collectors.toList()));

        // Reading the marker also keeps it out of the client's log of unused settings.
        Object marker = originals.get(BOOT_MARKER);
        if (marker != null) {
            line.put("boot", BOOT_SETTINGS.get(Integer.parseInt(marker.toString())));
        }

        Map<String, Object> stacks = new LinkedHashMap<>();
        stacks.put("client", stack.outside("org.apache.kafka.clients.", "org.apache.kafka.common.").frames());
        stacks.putAll(SpringOrigins.ofClient(stack));
        line.put("stacks", stacks);
        append(Json.write(line) + "\n");
    }

    /** Changes the id that a {@code NetworkClient} sends. Metrics and logs have their own copies of the id. */
    static void tagRequests(Object networkClient) throws ReflectiveOperationException {
        Members members = new Members("org.apache.kafka.clients.NetworkClient", networkClient);
        String clientId = members.get("clientId");
        if (clientId != null && !clientId.contains(TAG_SEPARATOR)) {
            LAST_CLIENT_ID.set(clientId);
            members.set("clientId", clientId + TAG_SEPARATOR + tag(clientId));
        }
    }

    @SuppressWarnings("unchecked")
    static void markAsFromBoot(Object properties) throws IOException {
        Map<String, Object> map = (Map<String, Object>) properties;
        Map<String, String> settings = listed(map);
        BOOT_SETTINGS.addIfAbsent(settings);
        map.put(BOOT_MARKER, String.valueOf(BOOT_SETTINGS.indexOf(settings)));
    }

    /** Returns null for other users of a config, such as admin clients and share consumers. */
    private static String kind(Object config, CallStack stack) {
        String type = config.getClass().getName();
        if (type.equals("org.apache.kafka.clients.producer.ProducerConfig") && stack.has("org.apache.kafka.clients.producer.KafkaProducer", "<init>")) {
            return "producer";
        }
        if (type.equals("org.apache.kafka.clients.consumer.ConsumerConfig") && stack.has("org.apache.kafka.clients.consumer.KafkaConsumer", "<init>")) {
            return "consumer";
        }
        return null;
    }

    private static String tag(Object clientId) {
        return ProcessHandle.current().pid() + "-" + clientId;
    }

    /** It avoids {@code get}, which Kafka's maps count as a use of the setting. */
    private static Map<String, String> listed(Map<?, ?> settings) throws IOException {
        Map<String, String> listed = new TreeMap<>();
        for (Map.Entry<?, ?> setting : settings.entrySet()) {
            String name = String.valueOf(setting.getKey());
            if (setting.getValue() != null && listedNames().contains(name)) {
                listed.put(name, spell(setting.getValue()));
            }
        }
        return listed;
    }

    /** Spells a value as a properties file would. */
    private static String spell(Object value) {
        if (value instanceof Collection) {
            return ((Collection<?>) value).stream().map(ClientReports::spell).collect(Collectors.joining(","));
        }
        return value instanceof Class ? ((Class<?>) value).getName() : String.valueOf(value);
    }

    private static synchronized Set<String> listedNames() throws IOException {
        if (listedNames == null) {
            listedNames = new TreeSet<>(Files.readAllLines(Path.of(FOLDER, "settings")));
        }
        return listedNames;
    }

    private static synchronized void append(String line) throws IOException {
        try (OutputStream file = new FileOutputStream(FOLDER + "/built-" + ProcessHandle.current().pid() + ".ndjson", true)) {
            file.write(line.getBytes(StandardCharsets.UTF_8));
        }
    }
}
