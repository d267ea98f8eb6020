package org.pgraft.tool.root;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.pgraft.shared.os.DurableFile;
import org.pgraft.shared.postgres.DebianCluster;
import org.pgraft.tool.machine.Account;
import org.pgraft.tool.machine.PathTrust;
import org.pgraft.tool.machine.Programs;
import org.pgraft.tool.machine.RootHelper;

/**
 * The {@link ServerSteps}, and those that give a server in Debian's layout the name of another release. Their arguments
 * are the old directory of the configuration, the new release, whether the data moves, and a path.
 */
public final class RenamingSteps implements RootHelper.Steps {
    public static final String BEGIN = "record the renaming";
    public static final String RENAME_UNIT = "rename the service";
    public static final String RENAME_IN_PGBACKREST = "change the settings of pgBackRest";
    public static final String END = "end the renaming";

    /** Describes the renaming that has begun. A request cannot choose its first line, which names the user. */
    public static final Path JOURNAL = Path.of("/etc/postgresql-common/pgraft-renaming");

    private final Account user;
    private final ServerSteps server;

    public RenamingSteps(Account user, List<String> scope) {
        this.user = user;
        this.server = new ServerSteps(user, scope);
    }

    @Override
    public String run(String step, List<String> arguments) throws IOException, InterruptedException {
        if (!List.of(BEGIN, RENAME_UNIT, RENAME_IN_PGBACKREST, END).contains(step)) {
            return server.run(step, arguments);
        }
        final DebianCluster from = DebianCluster.withConfig(Path.of(arguments.get(0)))
                .orElseThrow(() -> RootHelper.refusal("to rename " + arguments.get(0)));
        final DebianCluster to = new DebianCluster(Integer.parseInt(arguments.get(1)), from.name());
        if (to.equals(from)
                || !Files.exists(Path.of("/usr/lib/postgresql/" + to.release() + "/bin/postgres"))
                || !server.ownsDebianServer(Files.exists(from.config()) ? from.config() : to.config())) {
            throw RootHelper.refusal("to rename " + from + " to " + to + " for the user " + user.name());
        }
        final NewNames names = new NewNames(from, to, Boolean.parseBoolean(arguments.get(2)));
        final Path path = Path.of(arguments.get(3));
        switch (step) {
            case BEGIN ->
                ServerSteps.write(
                        JOURNAL,
                        user.name() + "\n" + from.config() + "\n" + to.config() + "\n" + names.movesData() + "\n"
                                + path);
            case RENAME_UNIT -> renameUnit(names, path);
            case RENAME_IN_PGBACKREST -> renameInPgBackRest(names, path);
            default -> Files.deleteIfExists(JOURNAL);
        }
        return "";
    }

    private static void renameUnit(NewNames names, Path data) throws IOException, InterruptedException {
        final DebianCluster from = names.from();
        final DebianCluster to = names.to();
        final Path additions = ServerSteps.UNITS.resolve(from.unit() + ".d");
        final Path next = ServerSteps.UNITS.resolve(to.unit() + ".d");
        final Map<Path, Path> files = new LinkedHashMap<>();
        files.put(ServerSteps.UNITS.resolve(from.unit()), ServerSteps.UNITS.resolve(to.unit()));
        DurableFile.list(additions).forEach(file -> files.put(file, next.resolve(file.getFileName())));
        for (Map.Entry<Path, Path> file : files.entrySet()) {
            if (Files.isRegularFile(file.getKey(), LinkOption.NOFOLLOW_LINKS)) {
                PathTrust.of(file.getKey()).requireSafe();
                names.rewrite(file.getKey());
            }
            NewNames.move(file.getKey(), file.getValue());
        }
        Files.deleteIfExists(additions);
        // Debian's unit waits only for the file system of the directory with its own name.
        if (!names.movesData() && data.equals(from.defaultData())) {
            ServerSteps.write(
                    next.resolve("pgraft-mounts.conf"), "[Unit]\nRequiresMountsFor=" + from.defaultData() + "\n");
        }
        if (Programs.run("systemctl", "is-enabled", from.unit()).output().equals("enabled")) {
            ServerSteps.systemctl("enable", to.unit());
            ServerSteps.systemctl("disable", from.unit());
        }
        ServerSteps.systemctl("daemon-reload");
    }

    private static void renameInPgBackRest(NewNames names, Path file) throws IOException, InterruptedException {
        if (!NewNames.pgBackRestFiles().contains(file)
                || !PathTrust.of(file.getParent()).isOnlyForRoot()
                || !Files.isRegularFile(file, LinkOption.NOFOLLOW_LINKS)) {
            throw RootHelper.refusal("to change " + file);
        }
        names.rewritePgBackRest(file);
    }
}
