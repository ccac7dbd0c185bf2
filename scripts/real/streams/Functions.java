import java.util.List;
import java.util.function.Function;
import java.util.stream.LongStream;
import org.apache.kafka.streams.KeyValue;
import org.apache.kafka.streams.kstream.Windowed;

/** The functions of random plans, as in sim/services/sql/streams-operators/examples/differential/functions.rs. */
record Functions(long salt) {
    private static final String[] KEYS = {"a", "b", "ab", "c"};

    boolean test(Object key, Long value) {
        return hash(key, value) % 4 != 0;
    }

    Object key(Object key, Long value) {
        long hash = hash(key, value);
        return hash % 11 == 0 ? null : KEYS[(int) hash % KEYS.length];
    }

    Long value(Object key, Long value) {
        return sometimesNull(hash(key, value));
    }

    KeyValue<Object, Long> pair(Object key, Long value) {
        return KeyValue.pair(key(key, value), value(key, value));
    }

    <T> List<T> several(Object key, Long value, Function<Functions, T> make) {
        return LongStream.rangeClosed(1, hash(key, value) % 4).mapToObj(i -> make.apply(new Functions(salt + i))).toList();
    }

    Long combine(Long left, Long right) {
        return sometimesNull(mix(number(left), number(right)));
    }

    Long add(Object key, Long value, Long total) {
        return combine(total, value);
    }

    Long subtractOrMerge(Object key, Long left, Long right) {
        return combine(left, right);
    }

    private long hash(Object key, Long value) {
        return mix(number(key), number(value));
    }

    private long mix(long left, long right) {
        return Math.floorMod(left * 7919 + right * 104_729 + salt * 613, 10_007L);
    }

    private static long number(Object item) {
        if (item instanceof Windowed<?> key) return number(key.key()) + 3 * key.window().start() + key.window().end();
        if (item instanceof String key) return key.chars().sum();
        return item == null ? -1 : (Long) item;
    }

    private Long sometimesNull(long hash) {
        return salt >= 0 && hash % 19 == 0 ? null : hash;
    }
}
