package org.pgraft.database.cutover;

/** The work of one server in a cutover. Each task can be interrupted and repeated. */
public enum Task {
    NONE,
    CHECK,
    PREPARE,
    FLUSH,
    /** A standby writes its dirty buffers again and again, so that few remain for the pause. Has no result. */
    WRITE_BUFFERS,
    CONVERT,
    /** Combine the new catalog with the tables of this server, in a separate folder. */
    LINK,
    /** After the commit: make the next start use the new data. */
    SWITCH,
    /** After the commit: make the next start use the new release without data. The server then copies the primary. */
    SWITCH_EMPTY,
    ANALYZE,
    FINISH,
    /** Read some pages of the new data. */
    VERIFY,
    /** Delete the folders of cutovers, except the catalog that other members still need. */
    CLEAN,
    CLEAN_ALL;

    /** Whether the server repeats it until it succeeds, and shows the error in its status meanwhile. */
    public boolean isRepeated() {
        return switches() || this == VERIFY;
    }

    public boolean switches() {
        return this == SWITCH || this == SWITCH_EMPTY;
    }
}
