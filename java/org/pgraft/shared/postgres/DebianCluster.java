package org.pgraft.shared.postgres;

import java.nio.file.Path;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * The name of a server in Debian's layout, such as {@code 17/main}. Debian's programs choose the release by this name,
 * which an upgrade does not change. The engine and the program pgraft both use this.
 */
public record DebianCluster(int release, String name) {
    private static final Pattern DIRECTORY = Pattern.compile("/etc/postgresql/([1-9]\\d)/(\\w[\\w.-]*)");

    /** Empty if the directory of {@code postgresql.conf} is not in Debian's layout. */
    public static Optional<DebianCluster> withConfig(Path directory) {
        return Optional.of(DIRECTORY.matcher(directory.toString()))
                .filter(Matcher::matches)
                .map(found -> new DebianCluster(Integer.parseInt(found.group(1)), found.group(2)));
    }

    public Path config() {
        return Path.of("/etc/postgresql/" + this);
    }

    public Path defaultData() {
        return Path.of("/var/lib/postgresql/" + this);
    }

    /** The form in the names of the service and of files. */
    public String instance() {
        return release + "-" + name;
    }

    public String unit() {
        return "postgresql@" + instance() + ".service";
    }

    /** The script that chooses the release by the data directory. The package's prerm looks for it. */
    public Path launcher() {
        return config().resolve("pgraft-postgres");
    }

    /** The file with the options for pg_ctl. */
    public Path startOptions() {
        return config().resolve("pg_ctl.conf");
    }

    /** The text that an upgrade inserts there. */
    public String launcherOption() {
        return "-p " + launcher() + " ";
    }

    @Override
    public String toString() {
        return release + "/" + name;
    }
}
