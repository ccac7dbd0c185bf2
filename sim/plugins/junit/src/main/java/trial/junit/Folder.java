package trial.junit;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Comparator;
import java.util.stream.Stream;
import org.junit.jupiter.api.extension.ExtensionContext;

/** A folder for the reports and recordings of one test or class. */
final class Folder {
    private Folder() {}

    /** Names a folder under the configuration parameter {@code trial.report}. The hash keeps tests of the same name apart. */
    static Path of(ExtensionContext context, String kind) {
        String test = context.getRequiredTestClass().getSimpleName()
                + context.getTestMethod().map(method -> "-" + method.getName()).orElse("");
        String name = "%.80s-%08x-%s".formatted(test.replaceAll("[^\\w-]+", "-"), context.getUniqueId().hashCode(), kind);
        return Path.of(context.getConfigurationParameter("trial.report").orElse("target/trial-report"), name).toAbsolutePath();
    }

    static void createEmpty(Path folder) {
        delete(folder);
        try {
            Files.createDirectories(folder);
        } catch (IOException error) {
            throw new TrialException("cannot create a folder; set trial.report to a writable one", error);
        }
    }

    static void delete(Path folder) {
        if (!Files.exists(folder)) {
            return;
        }
        try (Stream<Path> paths = Files.walk(folder)) {
            for (Path path : paths.sorted(Comparator.reverseOrder()).toList()) {
                Files.delete(path);
            }
        } catch (IOException error) {
            throw new TrialException("cannot delete " + folder, error);
        }
    }

    /** Reads a process's output, which may end in the middle of a character. */
    static String read(Path file) {
        try {
            return new String(Files.readAllBytes(file), StandardCharsets.UTF_8);
        } catch (IOException error) {
            throw new TrialException("cannot read Trial's output", error);
        }
    }
}
