package org.pgraft.tool.root;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.pgraft.shared.os.DurableFile;
import org.pgraft.tool.machine.Account;
import org.pgraft.tool.machine.PathTrust;
import org.pgraft.tool.machine.Programs;
import org.pgraft.tool.machine.RootHelper;

/**
 * Controls the service of a server, and creates or removes the directories next to its data. The arguments of a step
 * are the data directory, and the service or the other directory. They must belong to the user.
 */
public final class ServerSteps implements RootHelper.Steps {
    public static final String STOP = "stop the service";
    public static final String RESTART = "restart the service";
    public static final String ADD_SETTINGS = "add the settings of the service";
    public static final String REMOVE_SETTINGS = "remove the settings of the service";
    public static final String CREATE_DIRECTORY = "create a directory";
    public static final String REMOVE_DIRECTORY = "remove an empty directory";
    public static final Path UNITS = Path.of("/etc/systemd/system");

    private static final int PATH_MAX = 4096;
    private static final Pattern DEBIAN_UNIT = Pattern.compile("postgresql@(\\d+)-([\\w-][\\w.-]*)\\.service");

    /** The reasons are in docs/how-to/without-the-tool.md. */
    private static final String SETTINGS = """
    [Unit]
    Wants=network-online.target
    After=network-online.target
    StartLimitIntervalSec=0

    [Service]
    Restart=on-failure
    RestartSec=2
    OOMPolicy=continue
    LimitNOFILE=4096
    """;

    private final Account user;

    /** A stopped service no longer shows its user. */
    private final Set<String> accepted = new HashSet<>();

    public ServerSteps(Account user, List<String> scope) {
        this.user = user;
    }

    public static Path settingsFile(String unit) {
        return UNITS.resolve(unit + ".d").resolve("pgraft.conf");
    }

    /** The first line of that file. A URI contains no character that could end or continue the comment. */
    public static String header(Path data) {
        return "# Written by pgraft for the server " + data.toUri() + "\n";
    }

    @Override
    public String run(String step, List<String> arguments) throws IOException, InterruptedException {
        final Path data = Path.of(arguments.get(0));
        if (!data.isAbsolute() || data.toString().length() > PATH_MAX) {
            throw RootHelper.refusal("the path of the data directory");
        }
        if (step.equals(CREATE_DIRECTORY)) {
            return createDirectory(data, Path.of(arguments.get(1)));
        }
        if (step.equals(REMOVE_DIRECTORY)) {
            return removeDirectory(data, Path.of(arguments.get(1)));
        }
        final String unit = arguments.get(1);
        if (!accepted.contains(unit) && !belongsToUser(unit, data)) {
            throw RootHelper.refusal("to change the service " + unit + " for the user " + user.name());
        }
        accepted.add(unit);
        final Path file = settingsFile(unit);
        return switch (step) {
            case STOP -> systemctl("stop", unit);
            case RESTART -> {
                systemctl("daemon-reload");
                yield systemctl("restart", unit);
            }
            case ADD_SETTINGS -> {
                write(file, header(data) + SETTINGS);
                yield systemctl("daemon-reload");
            }
            case REMOVE_SETTINGS -> {
                Files.delete(file);
                yield systemctl("daemon-reload");
            }
            default -> throw RootHelper.refusal("the step " + step);
        };
    }

    private boolean belongsToUser(String unit, Path data) throws IOException, InterruptedException {
        // neither an option, nor a pattern, nor a path
        if (!unit.matches("\\w[\\w.:@\\\\-]*\\.service")) {
            return false;
        }
        final Matcher debian = DEBIAN_UNIT.matcher(unit);
        if (debian.matches()) {
            return ownsDebianServer(Path.of("/etc/postgresql", debian.group(1), debian.group(2)));
        }
        final Path file = settingsFile(unit);
        if (Files.exists(file) && Files.readString(file).startsWith(header(data))) {
            return owns(data);
        }
        final String pid = Programs.run("systemctl", "show", "--value", "--property=MainPID", unit)
                .output();
        return pid.matches("\\d+") && owns(Path.of("/proc", pid));
    }

    /** An operator can have given the configuration to root. */
    boolean ownsDebianServer(Path config) throws IOException {
        return owns(config)
                || (Files.exists(config)
                        && Account.ownerOf(config).uid() == 0
                        && user.name().equals("postgres"));
    }

    private boolean owns(Path directory) throws IOException {
        return Files.isDirectory(directory)
                && Files.getAttribute(directory, "unix:uid").equals(user.uid());
    }

    private boolean isNextTo(Path data, Path directory) throws IOException {
        return List.of(data + ".pgraft", data + ".credentials").contains(directory.toString())
                && PathTrust.of(directory.getParent()).isOnlyForRoot()
                && owns(data);
    }

    private String removeDirectory(Path data, Path directory) throws IOException, InterruptedException {
        final String hint = "It is empty now. Delete it yourself.";
        if (!isNextTo(data, directory) || !owns(directory)) {
            throw RootHelper.refusal("to delete " + directory).withHint(hint);
        }
        return Programs.run("rmdir", directory).orFail("could not delete " + directory, hint);
    }

    private String createDirectory(Path data, Path directory) throws IOException, InterruptedException {
        if (!isNextTo(data, directory) || Files.exists(directory, LinkOption.NOFOLLOW_LINKS)) {
            throw RootHelper.refusal("to create " + directory)
                    .withHint("Create it for the user " + user.name() + " with the mode 0700, and repeat the command.");
        }
        return Programs.run("install", "-d", "-m", "700", "-o", user.uid(), "-g", user.gid(), directory)
                .orFail("could not create " + directory, "Run this command as root.");
    }

    /** Writes a file that all users can read. */
    static void write(Path file, String text) throws IOException {
        PathTrust.createDirectories(file.getParent());
        DurableFile.replace(file, text, "rw-r--r--");
    }

    static String systemctl(String... arguments) throws IOException, InterruptedException {
        return Programs.run(Stream.concat(Stream.of("systemctl"), Stream.of(arguments))
                        .toArray())
                .orFail("systemctl " + arguments[0] + " failed", "Remove the cause, and repeat the command.");
    }
}
