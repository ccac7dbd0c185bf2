package trial.junit;

import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;

/**
 * Puts applications on trial, for one test of a class with {@code @ExtendWith(TrialExtension.class)}.
 *
 * <pre>{@code trial.main(Pipeline.class).in("in").out("out").test();}</pre>
 */
public final class Trial {
    private final Path folder;
    private final AtomicInteger runs = new AtomicInteger();

    Trial(Path folder) {
        this.folder = folder;
        Folder.createEmpty(folder);
    }

    /** Describes an application by its command, which no shell sees. Leave it empty if a scenario names the application. */
    public Application command(String... words) {
        return new Application(List.of(words), () -> folder.resolve("run-" + runs.incrementAndGet()));
    }

    /** Describes an application by its main class, which runs in a JVM of its own with the test's class path. */
    public Application main(Class<?> mainClass, String... arguments) {
        String java = Path.of(System.getProperty("java.home"), "bin", "java").toString();
        List<String> words = new ArrayList<>(List.of(java, "-cp", System.getProperty("java.class.path"), mainClass.getName()));
        words.addAll(List.of(arguments));
        return command(words.toArray(String[]::new));
    }
}
