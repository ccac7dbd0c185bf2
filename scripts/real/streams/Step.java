import java.time.Duration;
import java.util.*;
import java.util.function.BiFunction;
import org.apache.kafka.common.serialization.Serde;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.kstream.*;
import org.apache.kafka.streams.processor.StateStore;

/** One step of a random plan, built with Kafka's DSL from a line such as "filter salt=7 from=0". */
@SuppressWarnings({"unchecked", "rawtypes", "deprecation"})
final class Step {
    private static final Serde<Object> STRING = (Serde) Serdes.String();
    private static final Serde<Long> LONG = Serdes.Long();

    final String operator;
    private final Map<String, Integer> arguments = new HashMap<>();
    private final int index;
    private final Functions f;
    private final Step from;
    private final Step with;
    private Serde<Object> keys;
    private final KStream<Object, Long> stream;
    private final KTable<Object, Long> table;

    Step(StreamsBuilder builder, List<Step> earlier, String line) {
        String[] words = line.split("[ =]");
        operator = words[0];
        for (int i = 1; i < words.length; i += 2) arguments.put(words[i], Integer.valueOf(words[i + 1]));
        index = earlier.size();
        f = new Functions(number("salt"));
        from = has("from") ? earlier.get(number("from")) : null;
        with = has("with") ? earlier.get(number("with")) : null;
        keys = from == null || Set.of("selectKey", "map", "flatMap", "aggregateTable").contains(operator) ? STRING : from.keys;
        Object result = build(builder);
        table = result instanceof KTable ? (KTable) result : null;
        stream = table == null ? (KStream) result : table.toStream();
        stream.to("out-" + index, Produced.with(keys, LONG));
    }

    private Object build(StreamsBuilder builder) {
        return switch (operator) {
            case "stream" -> builder.stream("in-" + index);
            case "table" -> builder.table("in-" + index, Consumed.with(keys, LONG), store());
            case "filter" -> from.stream.filter(f::test);
            case "mapValues" -> from.stream.mapValues(f::value);
            case "flatMapValues" -> from.stream.flatMapValues((k, v) -> f.several(k, v, g -> g.value(k, v)));
            case "selectKey" -> from.stream.selectKey(f::key);
            case "map" -> from.stream.map(f::pair);
            case "flatMap" -> from.stream.flatMap((k, v) -> f.several(k, v, g -> g.pair(k, v)));
            case "repartition" -> from.stream.repartition(Repartitioned.with(keys, LONG).withName("step-" + index));
            case "toTable" -> from.stream.toTable(store());
            case "toStream" -> from.table.toStream();
            case "filterTable" -> named() ? from.table.filter(f::test, store()) : from.table.filter(f::test);
            case "mapTable" -> named() ? from.table.mapValues(f::value, store()) : from.table.mapValues(f::value);
            case "aggregateTable" -> from.table.groupBy(f::pair).aggregate(f::salt, f::add, f::subtractOrMerge, store());
            case "suppress" -> from.table.suppress((Suppressed) Suppressed.untilWindowCloses(Suppressed.BufferConfig.unbounded()));
            case "aggregate" -> aggregate();
            case "tumblingWindows" -> aggregate(grouped().windowedBy(timeWindows()));
            case "hoppingWindows" -> aggregate(grouped().windowedBy(timeWindows().advanceBy(time("advance"))));
            case "slidingWindows" -> aggregate(grouped().windowedBy(SlidingWindows.ofTimeDifferenceAndGrace(time("size"), time("grace"))));
            case "sessionWindows" -> aggregate(grouped().windowedBy(SessionWindows.ofInactivityGapAndGrace(time("size"), time("grace"))));
            case "joinStreams" -> joinStreams();
            case "joinTable" -> joinTable();
            case "joinTables" -> joinTables(from.table, with.table);
            case "joinForeignKey" -> joinForeignKey(f::key);
            default -> throw new IllegalArgumentException("unknown operator " + operator);
        };
    }

    private Object aggregate() {
        return switch (number("fold")) {
            case 0 -> named() ? grouped().count(store()) : grouped().count();
            default -> grouped().aggregate(f::salt, f::add, store());
        };
    }

    // An unnamed count with settings shifts Kafka's generated names, so it is spelled as an aggregate.
    private Object aggregate(TimeWindowedKStream<Object, Long> grouped) {
        Object result = switch (number("fold")) {
            case 0 -> named() ? grouped.count(store()) : grouped.aggregate(() -> 0L, (k, v, n) -> n + 1, store());
            default -> grouped.aggregate(f::salt, f::add, store());
        };
        keys = (Serde) WindowedSerdes.timeWindowedSerdeFrom(String.class, number("size"));
        return result;
    }

    private Object aggregate(SessionWindowedKStream<Object, Long> grouped) {
        Object result = switch (number("fold")) {
            case 0 -> named() ? grouped.count(store()) : grouped.aggregate(() -> 0L, (k, v, n) -> n + 1, (k, m, n) -> m + n, store());
            default -> grouped.aggregate(f::salt, f::add, f::subtractOrMerge, store());
        };
        keys = (Serde) WindowedSerdes.sessionWindowedSerdeFrom(String.class);
        return result;
    }

    private Object joinStreams() {
        var base = has("grace") ? JoinWindows.ofTimeDifferenceAndGrace(time("before"), time("grace")) : JoinWindows.of(time("before"));
        var windows = base.after(time("after"));
        var serdes = StreamJoined.with(keys, LONG, LONG);
        return switch (number("kind")) {
            case 0 -> from.stream.join(with.stream, f::combine, windows, serdes);
            case 1 -> from.stream.leftJoin(with.stream, f::combine, windows, serdes);
            default -> from.stream.outerJoin(with.stream, f::combine, windows, serdes);
        };
    }

    private Object joinTable() {
        var serdes = Joined.with(keys, LONG, LONG);
        return inner() ? from.stream.join(with.table, f::combine, serdes) : from.stream.leftJoin(with.table, f::combine, serdes);
    }

    private Object joinTables(KTable<Object, Long> left, KTable<Object, Long> right) {
        return switch (number("kind")) {
            case 0 -> named() ? left.join(right, f::combine, store()) : left.join(right, f::combine);
            case 1 -> named() ? left.leftJoin(right, f::combine, store()) : left.leftJoin(right, f::combine);
            default -> named() ? left.outerJoin(right, f::combine, store()) : left.outerJoin(right, f::combine);
        };
    }

    private Object joinForeignKey(BiFunction<Object, Long, Object> key) {
        return inner() ? from.table.join(with.table, key, f::combine, store()) : from.table.leftJoin(with.table, key, f::combine, store());
    }

    private KGroupedStream<Object, Long> grouped() {
        var serdes = Grouped.with(keys, LONG);
        return number("rekey") == 1 ? from.stream.groupBy(f::key, serdes) : from.stream.groupByKey(serdes);
    }

    private <S extends StateStore> Materialized<Object, Long, S> store() {
        Materialized<Object, Long, S> store = named() ? Materialized.as("store-" + index) : Materialized.with(keys, LONG);
        if (has("retention")) store.withRetention(time("retention"));
        return store.withKeySerde(keys).withValueSerde(LONG);
    }

    private TimeWindows timeWindows() {
        return TimeWindows.ofSizeAndGrace(time("size"), time("grace"));
    }

    private boolean named() {
        return number("named") == 1;
    }

    private boolean inner() {
        return number("kind") == 0;
    }

    private boolean has(String name) {
        return arguments.containsKey(name);
    }

    private int number(String name) {
        return arguments.getOrDefault(name, 0);
    }

    private Duration time(String name) {
        return Duration.ofMillis(number(name));
    }
}
