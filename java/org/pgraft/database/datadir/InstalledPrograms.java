package org.pgraft.database.datadir;

import java.io.IOException;
import java.nio.file.Path;
import org.pgraft.shared.os.Program;

/** The programs in a directory. One thread runs them, and another one can call {@link #stop}. */
final class InstalledPrograms implements ServerPrograms {
    private final Path directory;

    /**
     * The thread that runs a program now; null if there is none. The monitor guards it, so only programs are
     * interrupted.
     */
    private Thread runner;

    private boolean stopped;

    private volatile boolean changing;

    InstalledPrograms(Path directory) {
        this.directory = directory;
    }

    private synchronized void begin() throws InterruptedException {
        if (stopped) {
            throw new InterruptedException("the server is being stopped");
        }
        runner = Thread.currentThread();
    }

    private synchronized void end() {
        runner = null;
        // The program may have ended just before it was stopped.
        Thread.interrupted();
    }

    @Override
    public void create(Path data, Path wal) throws IOException, InterruptedException {
        begin();
        try {
            Program.of(
                            directory.resolve("initdb"),
                            "--pgdata=" + data,
                            "--waldir=" + wal,
                            "--username=postgres",
                            "--auth=reject",
                            "--encoding=UTF8",
                            "--no-locale",
                            "--no-instructions")
                    .runOrFail(Offline::log);
        } finally {
            end();
        }
    }

    @Override
    public boolean prepareRewind(Path data, String primary) throws InterruptedException {
        begin();
        try {
            // This was also checked when the rewind was planned. But the primary may have changed since then.
            final SourceServer source = new SourceServer(directory, primary);
            RewindCheck.run(source, data);
            Rewind15.checkpoint(source, data);
            return true;
        } catch (IOException e) {
            Offline.log(e.getMessage());
            return false;
        } finally {
            end();
        }
    }

    @Override
    public Rewound rewind(Path data, String primary) throws IOException {
        int status = -1;
        boolean canceled = false;
        try {
            begin();
            status = Program.of(
                            directory.resolve("pg_rewind"),
                            "--target-pgdata=" + data,
                            "--source-server=" + primary,
                            "--no-ensure-shutdown",
                            "--progress")
                    .run(line -> {
                        Offline.log(line);
                        // pg_rewind writes this right before its first change.
                        changing |= line.contains("need to copy");
                    });
        } catch (InterruptedException e) {
            Offline.log("pg_rewind was canceled, because the server is being stopped");
            canceled = true;
        } finally {
            end();
        }
        if (!changing) {
            return canceled ? Rewound.CANCELED : Rewound.UNCHANGED;
        }
        return status == 0 ? Rewound.DONE : Rewound.INCOMPLETE;
    }

    /** Whether pg_rewind has begun to change files. */
    boolean isChanging() {
        return changing;
    }

    /**
     * Ends the present program, and starts no others. But pg_rewind may finish if it changes files, which are lost
     * otherwise.
     */
    synchronized void stop() {
        stopped = true;
        if (runner != null && !changing) {
            runner.interrupt();
        }
    }
}
