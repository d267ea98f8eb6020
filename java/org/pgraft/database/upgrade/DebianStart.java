package org.pgraft.database.upgrade;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.pgraft.database.config.ServerValues;
import org.pgraft.database.cutover.work.Refusal;
import org.pgraft.database.health.Obstacle;
import org.pgraft.node.settings.Settings;
import org.pgraft.shared.os.DurableFile;
import org.pgraft.shared.postgres.DebianCluster;

/**
 * Makes Debian's {@code pg_ctlcluster} start the server through a copy of the {@link Launcher}. The copy is next to the
 * configuration, so a start does not depend on the pgraft directory.
 */
public record DebianStart(DebianCluster cluster) {
    /** The last line that sets the options. The group is the value, if it has quotes. */
    private static final Pattern OPTIONS = Pattern.compile("(?ms).*^[ \\t]*pg_ctl_options[ \\t=]*(?:'([^\\n#]*)')?");

    /** Empty if the server is not in Debian's layout. */
    public static Optional<DebianStart> of(Settings settings) {
        return Optional.ofNullable(ServerValues.inUse(settings).get("config_file"))
                .map(file -> Path.of(file).getParent())
                .flatMap(DebianCluster::withConfig)
                .map(DebianStart::new);
    }

    void check() throws IOException {
        withLauncher(read());
        if (!Files.isWritable(cluster.config()) || !Files.isWritable(options().getParent())) {
            throw new Refusal(
                    "cannot replace " + options() + ", so the service could not start the new release",
                    "Let the user of the server write to the directory of this file.");
        }
    }

    void useLauncher() throws IOException {
        write(withLauncher(read()));
    }

    String withLauncher(String text) throws Refusal {
        final Matcher line = OPTIONS.matcher(text);
        if (!line.lookingAt()) {
            return text + "\npg_ctl_options = '" + cluster.launcherOption() + "'\n";
        }
        if (line.group(1) == null
                || line.group(1).replace(cluster.launcherOption(), "").matches("(.*\\s)?-\\w*p.*")) {
            throw new Refusal(
                    "cannot add the option -p to pg_ctl_options in " + cluster.startOptions(),
                    "Put the value in single quotes, and remove your own option -p.");
        }
        return line.group(1).contains(cluster.launcherOption())
                ? text
                : text.substring(0, line.start(1)) + cluster.launcherOption() + text.substring(line.start(1));
    }

    /** After a canceled upgrade or a rollback. pg_upgradecluster would copy the option to another server. */
    public void removeUnusedLauncher(int running) throws IOException {
        if (running == cluster.release() && Files.exists(cluster.launcher())) {
            write(read().replace(cluster.launcherOption(), ""));
            Files.delete(cluster.launcher());
        }
    }

    /** The warning about a server that {@link #isMisnamed}. */
    public Obstacle warning(int running, boolean standbyKept) {
        return new Obstacle(
                "Debian still calls this server " + cluster,
                (standbyKept ? "After pgraft upgrade --finish, run" : "Run") + " pgraft upgrade " + running
                        + " as root on {server}. Until then, keep PostgreSQL " + cluster.release()
                        + " and its directories.");
    }

    /** Whether the name of the server contains another release than the one that runs. */
    public boolean isMisnamed(int running) {
        return running != cluster.release();
    }

    private Path options() throws IOException {
        return Files.exists(cluster.startOptions()) ? cluster.startOptions().toRealPath() : cluster.startOptions();
    }

    private String read() throws IOException {
        return Files.notExists(options()) ? "" : Files.readString(options(), StandardCharsets.ISO_8859_1);
    }

    private void write(String text) throws IOException {
        DurableFile.replace(options(), text.getBytes(StandardCharsets.ISO_8859_1), "rw-r--r--");
    }
}
