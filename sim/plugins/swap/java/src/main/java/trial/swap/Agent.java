package trial.swap;

import java.lang.instrument.Instrumentation;
import java.lang.reflect.InvocationTargetException;

/**
 * Starts the jar that the binary carries. {@code JAVA_TOOL_OPTIONS} brings it into every JVM of a build, so it is idle in most.
 *
 * <p>That jar has its classes in the package {@code trial.agent}, and declares no services. So it never mixes with a release of
 * trial-swap that the project depends on, and a child loader finds no service whose interface the system loader lacks.
 */
public final class Agent {
    private static boolean hasStarted;

    private Agent() {}

    public static void premain(String arguments, Instrumentation instrumentation) throws ReflectiveOperationException {
        if (hasStarted) {
            return;
        }
        hasStarted = true;

        // The swap loads some of the observed classes, so it comes second.
        if (!ClientReports.FOLDER.isEmpty()) {
            instrumentation.addTransformer(new ObserverPatches());
        }
        if (EmbeddedPatches.hasLibrary() || ContainerPatches.hasLibrary()) {
            swap(arguments);
        }
    }

    private static void swap(String arguments) throws ReflectiveOperationException {
        // A class can be patched only once, so the project's own swap takes precedence. A literal name would be relocated.
        String ownSwap = String.join(".", "trial", "swap", "Entries");
        Class<?> entries = Patch.exists(ownSwap) ? Class.forName(ownSwap) : Entries.class;

        try {
            entries.getMethod("premain", String.class).invoke(null, arguments);
        } catch (InvocationTargetException error) {
            // The swap has printed the reason. Throwing would abort the JVM with a core dump.
            // An embedded broker of an unknown release still runs, and the clients can be observed beside it.
            if (ClientReports.FOLDER.isEmpty()) {
                System.exit(1);
            }
        }
    }
}
