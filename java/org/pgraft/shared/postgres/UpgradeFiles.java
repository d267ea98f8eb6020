package org.pgraft.shared.postgres;

/** The files in the data directory in which major upgrades leave information. They belong to the data. */
public final class UpgradeFiles {
    /** The defaults of settings that upgrades have changed. */
    public static final String DEFAULTS = "pgraft.defaults";

    /** The indexes that have needed a rebuild after upgrades. */
    public static final String STALE_INDEXES = "pgraft.reindex";

    private UpgradeFiles() {}
}
