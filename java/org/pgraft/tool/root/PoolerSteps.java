package org.pgraft.tool.root;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.ArrayList;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import org.pgraft.shared.os.DurableFile;
import org.pgraft.tool.cli.ToolException;
import org.pgraft.tool.machine.Account;
import org.pgraft.tool.machine.PathTrust;
import org.pgraft.tool.machine.Programs;
import org.pgraft.tool.machine.RootHelper;

/**
 * Writes the configuration of a pooler, and starts its service. All except the password is decided before the tool
 * contacts a server. Only the author and the user of the pooler can read the files.
 */
public record PoolerSteps(Account user, List<String> scope) implements RootHelper.Steps {
    /** The argument of this step is the password. */
    public static final String WRITE = "write the configuration";

    /** Stands for the password in the files. No option can contain a tab. */
    public static final String PASSWORD = "\tpassword\t";

    public static final String RESTART = "restart the pooler";
    public static final String UNIT = "pgraft-pooler.service";
    public static final String DEBIAN_UNIT = "pgbouncer.service";
    public static final String HINT = "Look for the reason with: journalctl -u pgraft-pooler";

    /** Allows these steps for the given files, by their names. */
    public static void allow(Path directory, boolean hasService, boolean replacesPgBouncer, Map<String, String> files) {
        final List<Object> scope = new ArrayList<>(List.of(directory, hasService, replacesPgBouncer));
        files.forEach((name, text) -> scope.addAll(List.of(name, text)));
        RootHelper.allow(PoolerSteps.class, scope.toArray());
    }

    @Override
    public String run(String step, List<String> arguments) throws IOException, InterruptedException {
        if (step.equals(WRITE) && arguments.size() == 1 && arguments.get(0).matches("\\w{1,100}")) {
            write(Path.of(scope.get(0)), scope.listIterator(3), arguments.get(0));
        } else if (step.equals(RESTART) && Boolean.parseBoolean(scope.get(1))) {
            restart(Boolean.parseBoolean(scope.get(2)));
        } else {
            throw RootHelper.refusal("the step " + step);
        }
        return "";
    }

    /** Fails if another user can write to a directory. */
    public static void checkPrivate(Path directory) throws IOException {
        if (Account.ownerOf(directory.toRealPath()).uid() != Account.current().uid()
                || ((Integer) Files.getAttribute(directory, "unix:mode") & 0022) != 0) {
            throw ToolException.failed(
                    "other users can write to " + directory,
                    "Choose a directory that does not exist yet, or that only you can change.");
        }
    }

    private void write(Path directory, Iterator<String> files, String password) throws IOException {
        PathTrust.createDirectories(directory);
        checkPrivate(directory);
        final Path state = directory.resolve("state");
        if (!Files.exists(state)) {
            DurableFile.createDirectory(state);
        }
        Files.setAttribute(state, "unix:uid", user.uid(), LinkOption.NOFOLLOW_LINKS);
        while (files.hasNext()) {
            replace(directory, files.next(), files.next().replace(PASSWORD, password));
        }
    }

    private void replace(Path directory, String name, String text) throws IOException {
        final Path temporary = directory.resolve(name + ".new");
        DurableFile.create(
                temporary,
                text.getBytes(StandardCharsets.UTF_8),
                PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rw-------")));
        if (Account.isRoot()) {
            Files.setAttribute(temporary, "unix:gid", user.gid(), LinkOption.NOFOLLOW_LINKS);
            Files.setPosixFilePermissions(temporary, PosixFilePermissions.fromString("rw-r-----"));
        }
        DurableFile.rename(temporary, directory.resolve(name), DurableFile::sync);
    }

    private static void restart(boolean replacesPgBouncer) throws IOException, InterruptedException {
        if (replacesPgBouncer) {
            Programs.run("systemctl", "disable", "--now", DEBIAN_UNIT)
                    .orFail("could not turn off " + DEBIAN_UNIT, "Run this command as root.");
        }
        for (String step : List.of("enable", "restart")) {
            Programs.run("systemctl", step, UNIT).orFail("could not " + step + " " + UNIT, HINT);
        }
    }
}
