package trial.swap;

import java.io.IOException;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.WeakHashMap;

/**
 * Remembers which code made Spring's factories and listener containers. A client's own stack shows only who first needed it.
 *
 * <p>A hooked method leaves its object's origin in a thread-local, which nothing clears. It counts while that method is on the stack.
 */
final class SpringOrigins {
    static final String COPY = "copyWithConfigurationOverride";
    static final List<String> CREATE = List.of("createKafkaProducer", "createTransactionalProducer", "createRawProducer", "createKafkaConsumer");

    private static final String CORE = "org.springframework.kafka.core.";
    private static final String CONTAINER = "org.springframework.kafka.listener.KafkaMessageListenerContainer";
    private static final String PARENT_CONTAINER = "org.springframework.kafka.listener.ConcurrentMessageListenerContainer";
    /** The frames beyond this package belong to whoever started the context, which is a test even for the application's beans. */
    private static final String BEAN_FACTORY = "org.springframework.beans.factory.";

    private static final Map<Object, List<Object>> ORIGINS = Collections.synchronizedMap(new WeakHashMap<>());
    private static final ThreadLocal<List<Object>> COPIED_FACTORY = new ThreadLocal<>();
    private static final ThreadLocal<List<Object>> CREATING_FACTORY = new ThreadLocal<>();
    private static final ThreadLocal<List<Object>> STARTING_CONTAINER = new ThreadLocal<>();

    private SpringOrigins() {}

    /** Returns the stacks {@code factory} and {@code listener}, where they apply, of the client that is being constructed. */
    static Map<String, List<Object>> ofClient(CallStack stack) {
        Map<String, List<Object>> stacks = new LinkedHashMap<>();
        if (CREATING_FACTORY.get() != null && CREATE.stream().anyMatch(method -> stack.has(CORE, method + ClassEditor.MOVED))) {
            stacks.put("factory", CREATING_FACTORY.get());
        }
        if (STARTING_CONTAINER.get() != null && stack.has(CONTAINER + "$ListenerConsumer", "<init>")) {
            stacks.put("listener", STARTING_CONTAINER.get());
        }
        return stacks;
    }

    static void factoryConstructed(Object factory) {
        CallStack stack = CallStack.current();
        if (stack.has(CORE, COPY + ClassEditor.MOVED)) {
            ORIGINS.put(factory, COPIED_FACTORY.get());
        } else {
            ORIGINS.put(factory, stack.outside(CORE + "DefaultKafkaProducerFactory", CORE + "DefaultKafkaConsumerFactory").upTo(BEAN_FACTORY).frames());
        }
    }

    static void factoryCopies(Object factory) {
        COPIED_FACTORY.set(ORIGINS.get(factory));
    }

    static void factoryCreates(Object factory) {
        CREATING_FACTORY.set(ORIGINS.get(factory));
    }

    static void containerConstructed(Object container) {
        CallStack stack = CallStack.current();
        if (stack.has(PARENT_CONTAINER, "constructContainer")) {
            ORIGINS.put(container, STARTING_CONTAINER.get());
        } else {
            ORIGINS.put(container, stack.outside(CONTAINER, PARENT_CONTAINER).upTo(BEAN_FACTORY).frames());
        }
    }

    static void containerStarts(Object container) {
        STARTING_CONTAINER.set(ORIGINS.get(container));
    }

    /** Throws for an endpoint without a bean, whose container then keeps its stack. */
    static void endpointSetsUp(Object endpoint, Object container) throws ReflectiveOperationException, IOException {
        Object bean = endpoint.getClass().getMethod("getBean").invoke(endpoint);
        Class<?> proxies = Class.forName("org.springframework.aop.framework.AopProxyUtils", true, endpoint.getClass().getClassLoader());
        Class<?> type = (Class<?>) proxies.getMethod("ultimateTargetClass", Object.class).invoke(null, bean);
        ORIGINS.put(container, CallStack.frameOf(type));
    }
}
