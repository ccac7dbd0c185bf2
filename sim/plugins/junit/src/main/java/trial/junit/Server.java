package trial.junit;

import java.io.IOException;
import java.io.InputStream;
import java.net.HttpURLConnection;
import java.net.Proxy;
import java.net.URI;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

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

    Server(Path folder, String scenario, List<String> options) throws InterruptedException {
        this.folder = folder;
        recording = folder.resolve("session.trial");
        log = folder.resolve("serve.log");

        List<String> arguments = new ArrayList<>(List.of("serve", scenario, "--control=127.0.0.1:0", "--exit-with-stdin",
                Binary.flag("--record", recording), Binary.flag("--report", folder)));
        arguments.addAll(options);
        if (options.stream().noneMatch(option -> option.startsWith("--listen="))) {
            arguments.add("--listen=127.0.0.1:0");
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
            HttpURLConnection connection = send(method, path, body);
            boolean isAccepted = connection.getResponseCode() == HttpURLConnection.HTTP_OK;
            try (InputStream stream = isAccepted ? connection.getInputStream() : connection.getErrorStream()) {
                Map<String, Object> answer = Json.parse(new String(stream.readAllBytes(), StandardCharsets.UTF_8));
                if (!isAccepted) {
                    throw new TrialException((String) answer.get("error"));
                }
                for (Object warning : (List<?>) answer.getOrDefault("warnings", List.of())) {
                    System.getLogger("trial").log(System.Logger.Level.WARNING, warning);
                }
                return answer;
            }
        } catch (IOException error) {
            throw new TrialException("the cluster does not answer " + method + " " + path, error);
        }
    }

    /** Ends the session and completes the recording. Returns false if Trial's checkers found a violation. */
    boolean stop() throws InterruptedException {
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
        if (code != 0 && code != 1) {
            throw new TrialException("trial serve ended with exit code " + code + ":\n" + Folder.read(log));
        }
        return code == 0;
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

    private HttpURLConnection send(String method, String path, String body) throws IOException {
        HttpURLConnection connection = (HttpURLConnection) URI.create(control + path).toURL().openConnection(Proxy.NO_PROXY);
        connection.setRequestMethod(method);
        connection.setRequestProperty("Connection", "close");
        connection.setReadTimeout((int) PATIENCE.toMillis());
        if (body != null) {
            connection.setDoOutput(true);
            connection.getOutputStream().write(body.getBytes(StandardCharsets.UTF_8));
        }
        return connection;
    }
}
