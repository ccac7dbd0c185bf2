package trial.junit;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import trial.internal.Answer;
import trial.internal.Json;

/** A running {@code trial serve} and its control API. It ends with this JVM at the latest. */
final class Server {
    /** Only a hung process takes this long; a busy machine must not fail a test. */
    private static final Duration PATIENCE = Duration.ofMinutes(2);
    private static final Pattern ADDRESSES = Pattern.compile("(?ms)^bootstrap\\.servers=(\\S+)\n.*?^control=(\\S+)\n");

    final Path folder;
    final Path recording;
    final String bootstrapServers;
    final String control;
    private final Path log;
    private final Process process;

    Server(Path folder, List<String> cluster, List<String> options) throws InterruptedException {
        this.folder = folder;
        recording = folder.resolve("session.trial");
        log = folder.resolve("serve.log");

        List<String> arguments = new ArrayList<>(List.of("serve", "--control=127.0.0.1:0", "--exit-with-stdin",
                Binary.flag("--record", recording), Binary.flag("--report", folder)));
        arguments.addAll(cluster);
        arguments.addAll(options);
        if (options.stream().noneMatch(option -> option.startsWith("--listen="))) {
            arguments.add("--listen=127.0.0.1:0");
        }
        // The search for a cause could outlast a test's patience. `trial replay` makes it.
        if (options.stream().noneMatch(option -> option.startsWith("--reruns=") || option.startsWith("--no-reruns"))) {
            arguments.add("--no-reruns");
        }
        process = Binary.start(Binary.command(arguments).redirectErrorStream(true).redirectOutput(log.toFile()));

        try {
            Matcher addresses = awaitAddresses();
            bootstrapServers = addresses.group(1);
            control = addresses.group(2);
        } catch (InterruptedException | RuntimeException error) {
            process.destroyForcibly();
            throw error;
        }
    }

    Map<String, Object> ask(String method, String path, String body) {
        // Another cluster may have the port by now.
        if (!process.isAlive()) {
            throw new TrialException("the cluster has ended:\n" + Folder.read(log));
        }

        try {
            Answer answer = Answer.to(method, control + path, body);
            if (!answer.isAccepted) {
                throw new TrialException((String) answer.json.get("error"));
            }
            for (Object warning : Json.list(answer.json, "warnings")) {
                System.getLogger("trial").log(System.Logger.Level.WARNING, warning);
            }
            return answer.json;
        } catch (IOException error) {
            throw new TrialException("the cluster does not answer " + method + " " + path, error);
        }
    }

    /** Ends the session and completes the recording. Returns the verdict in words, unless it is a pass. */
    Optional<String> stop() throws InterruptedException {
        try {
            process.getOutputStream().close();
            if (!process.waitFor(PATIENCE.toMillis(), TimeUnit.MILLISECONDS)) {
                throw new TrialException("trial serve did not stop within " + PATIENCE.toSeconds() + " s:\n" + Folder.read(log));
            }
        } catch (IOException error) {
            throw new TrialException("cannot stop trial serve", error);
        } finally {
            process.destroyForcibly();
        }

        int code = process.exitValue();
        if (code == 0) {
            return Optional.empty();
        }

        Path file = folder.resolve("record.json");
        Map<String, Object> record = Files.exists(file) ? Json.parse(Folder.read(file)) : Map.of();
        if (code == 1) {
            boolean hasLost = record.get("lost_records") instanceof Number lost && lost.longValue() > 0;
            return Optional.of(hasLost
                    ? "FAIL: the cluster lost " + record.get("lost_records") + " of the records that it had acknowledged"
                    : "FAIL: Trial's checkers found a violation");
        }

        // Exit code 2 also stands for bad input, for a lack of memory, and for a refusal that the test has asked for.
        boolean isStrict = record.get("tolerance") instanceof Map<?, ?> tolerance && Boolean.TRUE.equals(tolerance.get("strict"));
        if (!"inconclusive".equals(record.get("verdict")) || record.get("stopped") != null || isStrict) {
            throw new TrialException("trial serve ended with exit code " + code + ":\n" + Folder.read(log));
        }
        List<String> gaps = Json.objects(record, "reservations").stream().map(gap -> (String) gap.get("what")).toList();
        return Optional.of("INCONCLUSIVE: " + String.join("; ", gaps));
    }

    private Matcher awaitAddresses() throws InterruptedException {
        long began = System.nanoTime();
        while (true) {
            Matcher addresses = ADDRESSES.matcher(Folder.read(log));
            if (addresses.find()) {
                return addresses;
            }
            if (process.waitFor(5, TimeUnit.MILLISECONDS) || System.nanoTime() - began > PATIENCE.toNanos()) {
                throw new TrialException("trial serve did not start:\n" + Folder.read(log));
            }
        }
    }
}
