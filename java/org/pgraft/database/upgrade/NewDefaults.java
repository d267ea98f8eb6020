package org.pgraft.database.upgrade;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import org.pgraft.database.cutover.work.Job;
import org.pgraft.shared.postgres.ConfFile;
import org.pgraft.shared.postgres.Release;
import org.pgraft.shared.postgres.UpgradeFiles;

/**
 * Settings that only the new release has, and whose defaults would forbid what the cluster does now. An operator cannot
 * set them beforehand, so the new data contains other defaults; see {@code upgrade_defaults.c}.
 */
final class NewDefaults {
    private static final String ORIGINS = "max_active_replication_origins";
    private static final int USUAL_ORIGINS = 10;
    private static final String PLUGINS = "output_plugin_libraries";

    /** In the output of {@code postgres --describe-config}. */
    private static final int DEFAULT_COLUMN = 4;

    private final Job job;
    private final Release next;

    /** The settings of the new release. The defaults are valid only for strings. */
    private final Map<String, String> known = new HashMap<>();

    private final Map<String, String> changed = new TreeMap<>();

    NewDefaults(Job job, Release next) throws IOException, InterruptedException {
        this.job = job;
        this.next = next;
        next.run("postgres", "--describe-config").stream()
                .map(line -> line.split("\t", -1))
                .filter(columns -> columns.length > DEFAULT_COLUMN)
                .forEach(columns -> known.put(columns[0], columns[DEFAULT_COLUMN]));
        if (isNew(ORIGINS)) {
            keepOrigins();
        }
        if (isNew(PLUGINS)) {
            keepPlugins();
        }
    }

    private boolean isNew(String name) {
        return known.containsKey(name) && !job.values().containsKey(name);
    }

    /** The old release has as many origins as slots. pg_upgrade wants one for each subscription. */
    private void keepOrigins() throws IOException, InterruptedException {
        job
                .server()
                .rows("SELECT greatest(count(*), current_setting('max_replication_slots')::int) FROM pg_subscription"
                        + " HAVING count(*) > 0")
                .stream()
                .filter(count -> Long.parseLong(count) > USUAL_ORIGINS)
                .forEach(count -> changed.put(ORIGINS, count));
    }

    private void keepPlugins() throws IOException, InterruptedException {
        final Set<String> allowed =
                new LinkedHashSet<>(List.of(known.get(PLUGINS).split(", *", -1)));
        if (allowed.addAll(
                job.server().rows("SELECT quote_ident(plugin)" + UpgradeChecks.LOGICAL_SLOTS + " ORDER BY 1"))) {
            changed.put(PLUGINS, String.join(", ", allowed));
        }
    }

    /** Configures a temporary server of the new release. Its minor release can be older, and lack a setting. */
    void configure(Path data) throws IOException, InterruptedException {
        final Map<String, String> values = new HashMap<>(job.values());
        values.keySet().removeIf(name -> !name.contains(".") && !known.containsKey(name));
        values.putAll(changed);
        TemporaryServer.configure(values, data, next.control(data).segmentBytes());
    }

    void report() {
        changed.forEach((name, value) -> job.info(
                "PostgreSQL " + next.number() + " will use " + name + " = " + value,
                "Logical replication needs this. After the upgrade, you can change it with pgraft config set."));
    }

    /** Adds the defaults to the new data. Those of earlier upgrades stay. */
    void record(Path converted) throws IOException {
        final Path earlier = job.settings().pgdata().resolve(UpgradeFiles.DEFAULTS);
        final String text = (Files.notExists(earlier) ? "" : Files.readString(earlier)) + ConfFile.lines(changed);
        if (!text.isEmpty()) {
            Files.writeString(converted.resolve(UpgradeFiles.DEFAULTS), text);
        }
    }
}
