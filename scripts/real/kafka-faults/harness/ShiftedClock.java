import java.time.Duration;
import java.util.function.Supplier;
import org.apache.kafka.common.utils.Time;

/** A node's wall clock, which can be set wrong. Its monotonic clock stays right, as on a real machine. */
final class ShiftedClock implements Time {
    private volatile long shiftMs;

    void shift(Duration fromTrueTime) {
        shiftMs = fromTrueTime.toMillis();
    }

    @Override
    public long milliseconds() {
        return System.currentTimeMillis() + shiftMs;
    }

    @Override
    public long nanoseconds() {
        return System.nanoTime();
    }

    @Override
    public void sleep(long ms) {
        Time.SYSTEM.sleep(ms);
    }

    @Override
    public void waitObject(Object monitor, Supplier<Boolean> condition, long deadlineMs) throws InterruptedException {
        Time.SYSTEM.waitObject(monitor, condition, deadlineMs - shiftMs);
    }
}
