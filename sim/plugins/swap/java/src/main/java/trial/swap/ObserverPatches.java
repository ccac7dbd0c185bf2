package trial.swap;

import static trial.swap.Hooks.PROCEED;

import java.lang.instrument.ClassFileTransformer;
import java.security.ProtectionDomain;
import trial.swap.ClassEditor.Route;
import trial.swap.Hooks.Hook;

/**
 * Patches Kafka's clients, Spring for Kafka and Spring Boot in every class loader, to learn how each client is built.
 *
 * <p>Invariant: no error reaches the application. With an unknown release, the reports just say less.
 */
final class ObserverPatches implements ClassFileTransformer {
    /** The JVM ignores an exception from here, and loads the original class. */
    @Override
    public byte[] transform(ClassLoader loader, String name, Class<?> redefined, ProtectionDomain domain, byte[] bytes) {
        switch (name == null ? "" : name) {
            case "org/apache/kafka/common/config/AbstractConfig":
                return config(edit(bytes)).toBytes();
            case "org/apache/kafka/clients/NetworkClient":
                return networkClient(edit(bytes)).toBytes();
            case "org/springframework/boot/autoconfigure/kafka/KafkaProperties":
            case "org/springframework/boot/autoconfigure/kafka/KafkaProperties$Producer":
            case "org/springframework/boot/autoconfigure/kafka/KafkaProperties$Consumer":
            case "org/springframework/boot/kafka/autoconfigure/KafkaProperties":
            case "org/springframework/boot/kafka/autoconfigure/KafkaProperties$Producer":
            case "org/springframework/boot/kafka/autoconfigure/KafkaProperties$Consumer":
                return bootProperties(edit(bytes), "buildProducerProperties", "buildConsumerProperties", "buildProperties").toBytes();
            // Boot 4.2 configures its factories with these, and no longer calls the methods above.
            case "org/springframework/boot/kafka/autoconfigure/KafkaConfigBuilder$ProducerConfigBuilder":
            case "org/springframework/boot/kafka/autoconfigure/KafkaConfigBuilder$ConsumerConfigBuilder":
                return bootProperties(edit(bytes), "build").toBytes();
            // In early releases, this interface makes the copies.
            case "org/springframework/kafka/core/ProducerFactory":
            case "org/springframework/kafka/core/DefaultKafkaProducerFactory":
            case "org/springframework/kafka/core/DefaultKafkaConsumerFactory":
                return factory(edit(bytes)).toBytes();
            case "org/springframework/kafka/listener/ConcurrentMessageListenerContainer":
            case "org/springframework/kafka/listener/KafkaMessageListenerContainer":
                return container(edit(bytes)).toBytes();
            case "org/springframework/kafka/config/AbstractKafkaListenerEndpoint":
                return endpoint(edit(bytes)).toBytes();
            default:
                return null;
        }
    }

    private static ClassEditor config(ClassEditor editor) {
        // Each client calls this at the end of its constructor.
        editor.intercept("logUnused", quietly((config, arguments) -> ClientReports.report(config)));
        return editor;
    }

    private static ClassEditor networkClient(ClassEditor editor) {
        editor.removeFinal("clientId");
        editor.afterConstructors(quietly((client, arguments) -> ClientReports.tagRequests(client)));
        return editor;
    }

    private static ClassEditor bootProperties(ClassEditor editor, String... methods) {
        Hook mark = quietly((properties, arguments) -> ClientReports.markAsFromBoot(properties));
        for (String method : methods) {
            editor.filterResult(method, (properties, arguments) -> {
                mark.call(properties, arguments);
                return properties;
            });
        }
        return editor;
    }

    private static ClassEditor factory(ClassEditor editor) {
        editor.afterConstructors(quietly((factory, arguments) -> SpringOrigins.factoryConstructed(factory)));
        editor.intercept(SpringOrigins.COPY, quietly((factory, arguments) -> SpringOrigins.factoryCopies(factory)));
        for (String method : SpringOrigins.CREATE) {
            editor.intercept(method, quietly((factory, arguments) -> SpringOrigins.factoryCreates(factory)));
        }
        return editor;
    }

    private static ClassEditor container(ClassEditor editor) {
        editor.afterConstructors(quietly((container, arguments) -> SpringOrigins.containerConstructed(container)));
        editor.intercept("doStart", quietly((container, arguments) -> SpringOrigins.containerStarts(container)));
        return editor;
    }

    private static ClassEditor endpoint(ClassEditor editor) {
        editor.intercept("setupListenerContainer", quietly((endpoint, arguments) -> SpringOrigins.endpointSetsUp(endpoint, arguments[0])));
        return editor;
    }

    private static ClassEditor edit(byte[] bytes) {
        return new ClassEditor(bytes, Route.SYSTEM_LOADER);
    }

    private static Hook quietly(Observer observer) {
        return (subject, arguments) -> {
            try {
                observer.observe(subject, arguments);
            } catch (Exception | LinkageError ignored) {
                // See the invariant.
            }
            return PROCEED;
        };
    }

    private interface Observer {
        void observe(Object subject, Object[] arguments) throws Exception;
    }
}
