import java.util.concurrent.Callable;
import java.util.concurrent.Future;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import org.slf4j.LoggerFactory;

/** Named waits and assertions. Each appears in the log as "STEP", and in the table if it fails. */
class Steps {
    private static final int PATIENCE_SECONDS = 120;
    private static final int POLL_MS = 150;
    private static volatile String lastStep = "start";

    interface Action {
        void run() throws Exception;
    }

    /** Ends a run without "there" or "gone". It is an Error so that `errorOf` can't mistake it for Kafka's. */
    static final class Stop extends Error {
        final String outcome;

        Stop(String outcome, String reason) {
            super(reason);
            this.outcome = outcome;
        }
    }

    static void note(String step) {
        lastStep = step;
        LoggerFactory.getLogger("STEP").info(step);
    }

    static String lastStep() {
        return lastStep;
    }

    static void require(String precondition, boolean holds) {
        if (!holds) {
            throw new Stop("failed", "not true that " + precondition);
        }
        note(precondition);
    }

    /** Ends the run with "n/a: no FEATURE" if this version lacks it. */
    static void needs(String feature, boolean present) {
        if (!present) {
            throw new Stop("n/a", "no " + feature);
        }
    }

    static void await(String step, Callable<Boolean> condition) throws Exception {
        if (!within(PATIENCE_SECONDS, condition)) {
            throw new Stop("failed", "timed out at step \"" + step + "\"");
        }
        note(step);
    }

    /** Reports whether the condition comes true in time. The last check starts after the deadline, in case this JVM stalled. */
    static boolean within(int seconds, Callable<Boolean> condition) throws Exception {
        long deadline = System.nanoTime() + TimeUnit.SECONDS.toNanos(seconds);
        while (System.nanoTime() < deadline) {
            if (condition.call()) {
                return true;
            }
            Thread.sleep(POLL_MS);
        }
        return condition.call();
    }

    static Future<Void> background(Action action) {
        var task = new FutureTask<Void>(() -> {
            action.run();
            return null;
        });
        new Thread(task).start();
        return task;
    }

    /** Returns the root cause of the action's failure, or null if it succeeds. */
    static Throwable errorOf(Action action) {
        try {
            action.run();
            return null;
        } catch (Exception e) {
            LoggerFactory.getLogger("STEP").info("caught " + rootCause(e));
            return rootCause(e);
        }
    }

    static Throwable rootCause(Throwable error) {
        return error.getCause() == null ? error : rootCause(error.getCause());
    }

    static String name(Throwable error) {
        return error == null ? "no error" : error.getClass().getSimpleName();
    }
}
