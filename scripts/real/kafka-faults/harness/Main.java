import java.nio.file.Files;
import java.nio.file.Path;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;

/** Runs one reproduction and writes its outcome to DATA/verdict. Usage: Main CLASS DATA LOGS */
final class Main {
    private static final int RUN_LIMIT_MINUTES = 10;

    public static void main(String[] args) throws Exception {
        exitWithParent();
        Path data = Path.of(args[1]);
        var verdict = reproduce(args[0], data, Path.of(args[2]));
        try {
            Steps.note(verdict.toString());
            Files.writeString(data.resolve("verdict"), verdict.outcome() + "\n" + verdict.detail().replace('\n', ' '));
        } finally {
            halt();
        }
    }

    static void exitWithParent() {
        Steps.background(() -> {
            System.in.readAllBytes();
            halt();
        });
    }

    private static Fault.Verdict reproduce(String name, Path data, Path logs) throws InterruptedException {
        var run = new FutureTask<>(() -> {
            var fault = (Fault) Class.forName(name).getDeclaredConstructor().newInstance();
            return fault.reproduce(new Cluster(data, logs));
        });
        new Thread(run).start();
        try {
            return run.get(RUN_LIMIT_MINUTES, TimeUnit.MINUTES);
        } catch (java.util.concurrent.TimeoutException e) {
            return new Fault.Verdict("failed", "timed out after step \"" + Steps.lastStep() + "\"");
        } catch (ExecutionException e) {
            e.getCause().printStackTrace();
            if (e.getCause() instanceof Steps.Stop stop) {
                return new Fault.Verdict(stop.outcome, stop.getMessage());
            }
            return new Fault.Verdict("failed", Steps.name(Steps.rootCause(e)) + " after step \"" + Steps.lastStep() + "\"");
        }
    }

    /** Ends all nodes and clients at once. Their data is thrown away, so nothing needs closing. */
    private static void halt() {
        ProcessHandle.current().descendants().forEach(ProcessHandle::destroyForcibly);
        Runtime.getRuntime().halt(0);
    }
}
