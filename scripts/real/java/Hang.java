import java.nio.ByteBuffer;
import java.nio.channels.Pipe;

/** An agent that starts a thread with the given name. A "blocker" or a "spinner" hangs in the middle of a run. */
public class Hang {
    public static void premain(String name) {
        Thread thread = new Thread(() -> hang(name), name);
        thread.setDaemon(true);
        thread.start();
    }

    private static void hang(String name) {
        try {
            Thread.sleep(15_000);
            while (name.equals("spinner")) Thread.onSpinWait();
            if (name.equals("blocker")) Pipe.open().source().read(ByteBuffer.allocate(1));
        } catch (Exception error) {
            throw new IllegalStateException(error);
        }
    }
}
