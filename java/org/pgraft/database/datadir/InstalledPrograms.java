package org.pgraft.database.datadir;

import java.io.IOException;
import java.nio.file.Path;
import org.pgraft.shared.os.Program;

/**
 * PostgreSQL's programs that change the files of a stopped server. One thread runs them, and another one can call
 * {@link #stop}. Tests replace them.
 */
class InstalledPrograms {
    /** The result of pg_rewind. */
    enum Rewound {
        /** The files are a copy of the primary now. */
        DONE,
        /** It has failed, and the files have not changed. */
        UNCHANGED,
        /** The server is being stopped, and the files have not changed. */
        CANCELED,
        /** The files cannot be used. */
        INCOMPLETE
    }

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

    /** Creates a server without data. */
    void create(Path data, Path wal) throws IOException, InterruptedException {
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

    /**
     * Checks that {@link #rewind} can run, and makes the primary ready. Changes no files of this server.
     *
     * @return false if it cannot run now
     */
    boolean prepareRewind(Path data, String primary) throws InterruptedException {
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

    /** Removes the changes that the primary does not have. */
    Rewound rewind(Path data, String primary) throws IOException {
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
