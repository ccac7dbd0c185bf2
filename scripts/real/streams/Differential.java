import java.io.*;
import java.util.*;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.TopologyTestDriver;

/** Reads plans, inputs and Trial's outputs, and checks after each input that Kafka Streams wrote the same. */
final class Differential {
    private static final int DETAILS_MAX = 5;
    private static final Map<String, Integer> operators = new TreeMap<>();
    private static long inputs;
    private static long outputs;

    public static void main(String[] arguments) throws IOException {
        var reader = new BufferedReader(new InputStreamReader(System.in));
        var lines = new ArrayList<String>();
        int plans = 0;
        int different = 0;
        for (String line; (line = reader.readLine()) != null; ) {
            lines.add(line);
            if (!line.equals("end")) continue;
            plans++;
            try {
                check(new ArrayDeque<>(lines));
            } catch (AssertionError | RuntimeException failure) {
                report(lines, failure, ++different <= DETAILS_MAX);
            }
            lines.clear();
        }
        System.out.println("operators: " + operators);
        System.out.printf("%d of %d plans agree (%d records in, %d out)%n", plans - different, plans, inputs, outputs);
        System.exit(plans > 0 && different == 0 ? 0 : 1);
    }

    private static void check(Deque<String> lines) {
        String[] header = lines.pop().split(" ");
        var builder = new StreamsBuilder();
        var steps = new ArrayList<Step>();
        for (String line : take(lines, "step ")) steps.add(new Step(builder, steps, line));
        for (Step step : steps) operators.merge(step.operator, 1, Integer::sum);
        var topology = builder.build();
        compare("sub-topologies", List.of(header[3]), List.of("" + topology.describe().subtopologies().size()));
        try (var driver = Drivers.start(topology, Long.parseLong(header[2]))) {
            for (String line; !(line = lines.pop()).equals("end"); inputs++) {
                String[] words = line.split(" ");
                String key = words[2].equals("-") ? null : words[2];
                Long value = words[3].equals("-") ? null : Long.valueOf(words[3]);
                Drivers.input(driver, words[1]).pipeInput(key, value, Long.parseLong(words[4]));
                compare("after " + line, take(lines, "out "), written(driver));
            }
        }
    }

    private static List<String> take(Deque<String> lines, String prefix) {
        var taken = new ArrayList<String>();
        while (lines.peek().startsWith(prefix)) taken.add(lines.pop().substring(prefix.length()));
        return taken;
    }

    /** Takes the new records of all topics, in the form of `comparable` on the Rust side. */
    private static List<String> written(TopologyTestDriver driver) {
        var lines = new ArrayList<String>();
        for (String topic : new TreeSet<>(driver.producedTopicNames())) {
            if (topic.contains("SUPPRESS")) continue;
            for (var record : Drivers.take(driver, topic)) {
                if (topic.endsWith("-changelog")) {
                    lines.add(topic + (record.value() == null ? " delete" : " put"));
                } else {
                    String value = topic.startsWith("out-") ? " " + hex(record.value()) : "";
                    lines.add(topic + " " + hex(record.key()) + " " + record.timestamp() + value);
                }
            }
        }
        outputs += lines.size();
        return lines;
    }

    private static void compare(String place, List<String> trial, List<String> kafka) {
        int first = Arrays.mismatch(trial.toArray(), kafka.toArray());
        if (first < 0) return;
        throw new AssertionError(place + "\n  Trial: " + trial.stream().skip(first).limit(4).toList()
            + "\n  Kafka: " + kafka.stream().skip(first).limit(4).toList());
    }

    private static void report(List<String> lines, Throwable failure, boolean withSteps) {
        while (failure.getCause() != null) failure = failure.getCause();
        String reason = failure instanceof AssertionError ? failure.getMessage() : failure + " at " + Arrays.stream(failure.getStackTrace()).limit(2).toList();
        System.out.println("seed " + lines.get(0).split(" ")[1] + ": " + reason);
        if (withSteps) lines.stream().takeWhile(line -> !line.startsWith("in ")).forEach(line -> System.out.println("    " + line));
    }

    private static String hex(byte[] bytes) {
        return bytes == null ? "-" : HexFormat.of().formatHex(bytes);
    }
}
