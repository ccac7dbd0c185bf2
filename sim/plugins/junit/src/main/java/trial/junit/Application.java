package trial.junit;

import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.function.Supplier;
import org.junit.jupiter.api.Assertions;
import trial.internal.Json;

/** A command and the flags of {@code trial test} for it. Nothing runs before {@link #test} or {@link #judge}. */
public final class Application {
    private static final String SCHEMA = "trial.test/1";

    private final List<String> command;
    private final Supplier<Path> nextFolder;
    private final List<String> options = new ArrayList<>();
    private Path directory;

    Application(List<String> command, Supplier<Path> nextFolder) {
        this.command = command;
        this.nextFolder = nextFolder;
    }

    public Application in(String topic) {
        return option("--in", topic);
    }

    public Application out(String topic) {
        return option("--out", topic);
    }

    public Application scenario(Path file) {
        return option(file.toAbsolutePath().toString());
    }

    /** Sets the folder in which Trial and the application run. */
    public Application directory(Path directory) {
        this.directory = directory;
        return this;
    }

    /** Adds a flag without a value, such as {@code --ordered}. */
    public Application option(String flag) {
        options.add(flag);
        return this;
    }

    /** Adds a flag with its value, such as {@code --promise} and {@code at-least-once}. */
    public Application option(String flag, Object value) {
        return option(Binary.flag(flag, value));
    }

    /** Like {@link #judge}, but fails the test unless the verdict is {@code pass}. */
    public Verdict test() {
        Verdict verdict = judge();
        return verdict.passed() ? verdict : Assertions.fail(verdict.toString());
    }

    /** Runs {@code trial test} and returns the verdict. Throws {@link TrialException} if there is none. */
    public Verdict judge() {
        Path folder = nextFolder.get();
        Path stdout = folder.resolve("verdict.json");
        Path stderr = folder.resolve("test.log");
        Folder.createEmpty(folder);

        ProcessBuilder builder = Binary.command(arguments(folder.resolve("report")));
        builder.directory(directory == null ? null : directory.toFile());
        builder.redirectOutput(stdout.toFile()).redirectError(stderr.toFile());
        int code = await(Binary.start(builder));

        return read(code, Folder.read(stdout), Folder.read(stderr).strip());
    }

    private List<String> arguments(Path report) {
        List<String> arguments = new ArrayList<>(List.of("test", "--json", Binary.flag("--report", report)));
        arguments.addAll(options);
        if (!command.isEmpty()) {
            arguments.add("--");
            arguments.addAll(command);
        }
        return arguments;
    }

    private static int await(Process process) {
        try {
            return process.waitFor();
        } catch (InterruptedException _) {
            process.destroy();
            Thread.currentThread().interrupt();
            throw new TrialException("trial test was interrupted");
        }
    }

    private static Verdict read(int code, String stdout, String stderr) {
        Map<String, Object> json;
        try {
            json = Json.parse(stdout);
        } catch (IllegalArgumentException _) {
            throw new TrialException("trial test gave no verdict (exit code " + code + "):\n" + stderr);
        }
        if (!SCHEMA.equals(json.get("schema"))) {
            throw new TrialException("Trial does not answer in the format " + SCHEMA + "; use the extension of the same release");
        }

        Verdict verdict = Verdict.of(json);
        // For example, the report could not be written.
        if (verdict.passed() && code != 0) {
            throw new TrialException("trial test ended with exit code " + code + ":\n" + stderr);
        }
        return verdict;
    }
}
