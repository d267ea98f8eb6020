import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import org.jacoco.agent.rt.RT;

/** A Java agent that saves JaCoCo's data all the time. JaCoCo waits for a normal exit, which the worker never has. */
public final class Saver {
    private static final long INTERVAL_NANOS = TimeUnit.MILLISECONDS.toNanos(50);

    private Saver() {}

    /** Starts to save the data of this JVM in the directory. */
    public static void premain(String directory) {
        String name = ProcessHandle.current().pid() + "-" + System.currentTimeMillis();
        Thread thread = new Thread(() -> save(Path.of(directory), name), "coverage");
        thread.setDaemon(true);
        thread.start();
    }

    private static void save(Path directory, String name) {
        Path draft = directory.resolve(name + ".new");
        boolean reported = false;
        while (true) {
            try {
                // The process can be killed at any time, and must not leave an incomplete file.
                Files.write(draft, RT.getAgent().getExecutionData(false));
                Files.move(draft, directory.resolve(name + ".exec"), StandardCopyOption.ATOMIC_MOVE);
            } catch (IOException e) {
                if (!reported) {
                    System.err.println("could not save the coverage: " + e);
                }
                reported = true;
            }
            LockSupport.parkNanos(INTERVAL_NANOS);
        }
    }
}
