package counting;

/** Two threads count, and then it prints how many of their steps were lost: first in two locked parts, and then in one. */
public class Counters {
    static int split, whole;

    static synchronized int read() {
        return split;
    }

    static synchronized void write(int value) {
        split = value;
    }

    static synchronized void add() {
        whole = whole + 1;
    }

    static void count() {
        for (int step = 0; step < 200; step++) {
            int seen = read();
            write(seen + 1);
            add();
            java.util.concurrent.locks.LockSupport.parkNanos(1_000_000);
        }
    }

    public static void main(String[] arguments) throws InterruptedException {
        Thread other = new Thread(Counters::count);
        other.start();
        count();
        other.join();
        System.out.println((400 - split) + " " + (400 - whole));
    }
}
