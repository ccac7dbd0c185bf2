import static org.assertj.core.api.Assertions.assertThat;

import com.jayway.jsonpath.DocumentContext;
import com.jayway.jsonpath.JsonPath;
import java.io.DataInputStream;
import java.io.File;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.net.URL;
import java.net.URLClassLoader;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.springframework.context.annotation.AnnotationConfigApplicationContext;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.kafka.annotation.KafkaListener;
import org.springframework.kafka.core.ConsumerFactory;
import org.springframework.kafka.core.ProducerFactory;
import org.springframework.kafka.listener.ConcurrentMessageListenerContainer;
import org.springframework.kafka.listener.ContainerProperties;
import org.springframework.kafka.listener.MessageListener;

/** Builds clients under the agent, and checks what it reports. They connect to a socket that never answers. */
public final class Observed {
    private static final Path FOLDER = Path.of(System.getenv("TRIAL_OBSERVE"));
    private static final long PID = ProcessHandle.current().pid();

    private Observed() {}

    /** Spring extends this class with a generated one. */
    @Configuration
    static class Application {
        @KafkaListener(topics = "orders", groupId = "billing", clientIdPrefix = "annotated")
        void listen(String order) {}

        @Bean
        ConcurrentMessageListenerContainer<?, ?> container(ConsumerFactory<?, ?> consumers) {
            ContainerProperties properties = new ContainerProperties("orders");
            properties.setGroupId("audit");
            properties.setClientId("container");
            properties.setMessageListener((MessageListener<?, ?>) record -> {});
            return new ConcurrentMessageListenerContainer<>(consumers, properties);
        }
    }

    public static void main(String[] arguments) throws Exception {
        Files.write(FOLDER.resolve("settings"), List.of("acks", "group.id", "linger.ms", "max.poll.records", "value.serializer"));

        // Closing the clients would wait for the broker, so both ways out halt.
        try (ServerSocket broker = listen()) {
            tagsRequestsInAnyLoader();
            followsSpring(address(broker));
        } catch (Exception | Error failure) {
            failure.printStackTrace();
            Runtime.getRuntime().halt(1);
        }
        Runtime.getRuntime().halt(0);
    }

    /** Runs in a loader of its own. */
    public static String produce(String servers) {
        var producer = new KafkaProducer<>(Kafka.producerConfig(servers, Map.of("client.id", "plain", "acks", "all", "ssl.key.password", "secret")));
        return producer.metrics().keySet().iterator().next().tags().get("client-id");
    }

    private static void tagsRequestsInAnyLoader() throws Exception {
        List<URL> classPath = new ArrayList<>();
        for (String entry : System.getProperty("java.class.path").split(File.pathSeparator)) {
            classPath.add(Path.of(entry).toUri().toURL());
        }
        ClassLoader isolated = new URLClassLoader(classPath.toArray(URL[]::new), ClassLoader.getPlatformClassLoader());

        try (ServerSocket broker = listen()) {
            Thread.currentThread().setContextClassLoader(isolated);
            assertThat(isolated.loadClass("Observed").getMethod("produce", String.class).invoke(null, address(broker))).isEqualTo("plain");
            Thread.currentThread().setContextClassLoader(Observed.class.getClassLoader());
            assertThat(firstClientId(broker)).isEqualTo("plain~trial~" + PID + "-plain");
        }

        DocumentContext plain = report("plain");
        assertThat(plain.jsonString()).doesNotContain("secret", "password", "\"boot\"", "\"factory\"");
        assertThat(plain.<String>read("kind")).isEqualTo("producer");
        assertThat(plain.<List<String>>read("given")).containsExactly("acks", "value.serializer");
        assertThat(plain.<Map<String, String>>read("settings")).containsKey("linger.ms")
                .containsEntry("value.serializer", "org.apache.kafka.common.serialization.StringSerializer");
        assertThat(files(plain, "client")).containsOnly("Observed.java");
        assertThat(plain.<String>read("stacks.client[0].root")).isEqualTo(Path.of("target/test-classes").toRealPath().toString());
        assertThat(plain.<Integer>read("stacks.client[0].line")).isPositive();
    }

    private static void followsSpring(String servers) throws Exception {
        System.setProperty("spring.kafka.bootstrap-servers", servers);
        System.setProperty("spring.kafka.producer.acks", "1");
        System.setProperty("spring.kafka.consumer.max-poll-records", "7");
        var context = new AnnotationConfigApplicationContext(Application.class, autoConfiguration());

        ProducerFactory<?, ?> producers = context.getBean(ProducerFactory.class);
        producers.copyWithConfigurationOverride(Map.of("client.id", "copy", "acks", "0")).createProducer();
        new KafkaConsumer<>(Kafka.consumerConfig(servers, "own"));

        DocumentContext copy = report("copy");
        assertThat(copy.<String>read("settings.acks")).isEqualTo("0");
        assertThat(copy.<String>read("boot.acks")).isEqualTo("1");
        assertThat(files(copy, "factory")).doesNotContain("Observed.java");
        assertThat(files(copy, "factory").get(0)).endsWith("/KafkaAutoConfiguration.java");

        DocumentContext annotated = report("annotated");
        assertThat(annotated.<String>read("boot['max.poll.records']")).isEqualTo("7");
        assertThat(files(annotated, "listener")).containsExactly("Observed.java");
        assertThat(annotated.<Integer>read("stacks.listener[0].line")).isZero();

        assertThat(files(report("container"), "listener"))
                .startsWith("Observed.java").endsWith("org/springframework/beans/factory/support/SimpleInstantiationStrategy.java");

        // The same thread has made Spring's consumers.
        assertThat(report("consumer-own").<Map<String, ?>>read("stacks")).containsOnlyKeys("client");
    }

    /** Returns only Kafka's, since the others take seconds. Boot 4 has moved it. */
    private static Class<?> autoConfiguration() throws ClassNotFoundException {
        try {
            return Class.forName("org.springframework.boot.kafka.autoconfigure.KafkaAutoConfiguration");
        } catch (ClassNotFoundException beforeBoot4) {
            return Class.forName("org.springframework.boot.autoconfigure.kafka.KafkaAutoConfiguration");
        }
    }

    private static DocumentContext report(String clientIdPrefix) throws IOException {
        List<String> lines = new ArrayList<>(Files.readAllLines(FOLDER.resolve("built-" + PID + ".ndjson")));
        lines.removeIf(line -> !line.startsWith("{\"tag\":\"" + PID + "-" + clientIdPrefix));
        assertThat(lines).hasSize(1);
        return JsonPath.parse(lines.get(0));
    }

    private static List<String> files(DocumentContext report, String stack) {
        return report.read("stacks." + stack + "[*].file");
    }

    private static String firstClientId(ServerSocket broker) throws IOException {
        broker.setSoTimeout(60_000);
        try (Socket client = broker.accept()) {
            DataInputStream request = new DataInputStream(client.getInputStream());
            // The size, the API, its version and the correlation id come first.
            request.skipNBytes(12);
            return request.readUTF();
        }
    }

    private static ServerSocket listen() throws IOException {
        return new ServerSocket(0, 50, InetAddress.getByName("127.0.0.1"));
    }

    private static String address(ServerSocket broker) {
        return "127.0.0.1:" + broker.getLocalPort();
    }
}
