package org.pgraft.database.datadir;

import java.io.IOException;
import java.nio.file.Path;

/** PostgreSQL's programs that change the files of a stopped server. Tests replace them. */
interface ServerPrograms {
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

    /** Creates a server without data. */
    void create(Path data, Path wal) throws IOException, InterruptedException;

    /**
     * Checks that {@link #rewind} can run, and makes the primary ready. Changes no files of this server.
     *
     * @return false if it cannot run now
     */
    boolean prepareRewind(Path data, String primary) throws InterruptedException;

    /** Removes the changes that the primary does not have. */
    Rewound rewind(Path data, String primary) throws IOException, InterruptedException;
}
