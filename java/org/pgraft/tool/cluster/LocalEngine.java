package org.pgraft.tool.cluster;

import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Properties;
import java.util.stream.IntStream;
import org.pgraft.shared.os.RecoveryRequest;
import org.pgraft.shared.os.RecoveryRequest.Order;
import org.pgraft.tool.cli.ExitStatus;
import org.pgraft.tool.cli.Output;
import org.pgraft.tool.cli.ToolException;
import org.pgraft.tool.cli.Wait;
import org.pgraft.tool.machine.LocalServer;
import org.pgraft.tool.machine.Target;
import org.pgraft.tool.sql.Row;

/** Reaches the engine of this machine without SQL, by a {@link RecoveryRequest}. */
record LocalEngine(LocalServer server, Path folder) {
    /** The engine can be starting. */
    private static final Duration START_LIMIT = Duration.ofMinutes(1);

    /** Those of {@code pgraft_survivors()}. A response lacks the ones that are null. */
    private static final List<String> COLUMNS =
            List.of("name", "site", "state", "timeline", "lsn", "revision", "warning");

    /** Empty if only a session leads to the engine. The commands of a witness use the other members. */
    static Optional<LocalEngine> of(Target target) throws IOException, InterruptedException {
        try {
            final Optional<LocalServer> server = target.ownServer();
            if (server.isEmpty() || server.get().setting("pgraft.witness").matches("(?i)on|t.*|y.*|1")) {
                return Optional.empty();
            }
            final Path folder = RecoveryRequest.folderIn(server.get().pgraftDirectory());
            return Files.isWritable(folder) ? Optional.of(new LocalEngine(server.get(), folder)) : Optional.empty();
        } catch (ToolException e) {
            // The configuration files are elsewhere, or have an error.
            Output.warn("this command needs a session, because it could not find the engine: " + e.getMessage());
            return Optional.empty();
        }
    }

    /** Adds the way without a session to the error of a login. After a restart, a standby can refuse all logins. */
    static ToolException explained(ToolException error, Target target) {
        if (error.isTemporary() && target.isWitness()) {
            return error.withHint("Run this command on a survivor that is not a witness.");
        }
        return error.isTemporary() && error.sqlState() == null && target.isRemote()
                ? error.withHint("Run this command on the machine of a survivor, as root or as the user of the server,"
                        + " without --dsn. It then needs no session.")
                : error;
    }

    /** As {@code pgraft_failover()}. The row has the name of the server, and a warning, which can be empty. */
    Row failover(String name, boolean acceptDataLoss, boolean force) throws IOException, InterruptedException {
        return call(new Order(name, true, acceptDataLoss, force)).get(0);
    }

    /**
     * Returns the rows of {@code pgraft_survivors()}, with texts as values.
     *
     * @param founder as for {@code pgraft_recover()}; empty to change nothing
     */
    List<Row> recover(String founder) throws IOException, InterruptedException {
        return call(new Order(founder, false, false, false));
    }

    private List<Row> call(Order order) throws IOException, InterruptedException {
        final RecoveryRequest request = RecoveryRequest.create(folder);
        final FileChannel lock = request.send(order);
        try (lock) {
            if (!Wait.until(START_LIMIT, () -> !request.isSent()) && request.withdraw()) {
                throw ToolException.notAccepted(
                        "the pgraft worker of this server does not respond",
                        "Find the reason with pgraft doctor or in the server log, and repeat the command.");
            }
            Wait.until(
                    RecoveryRequest.LIMIT.plus(START_LIMIT),
                    () -> !request.isTaken() || server.postmaster().isEmpty());
        }
        final Properties response = request.response()
                .orElseThrow(() -> ToolException.unknown(
                        "the pgraft worker of this server has not answered",
                        "Run pgraft status. If the cluster does not work, repeat the command."));
        if (response.containsKey("sqlstate")) {
            throw error(response);
        }
        return IntStream.range(0, Integer.parseInt(response.getProperty("rows")))
                .mapToObj(number -> row(response, number))
                .toList();
    }

    private static Row row(Properties response, int number) {
        final Map<String, Object> values = new HashMap<>();
        COLUMNS.forEach(column -> values.put(column, response.getProperty(number + "." + column)));
        return new Row(values);
    }

    private static ToolException error(Properties response) {
        final String code = response.getProperty("sqlstate");
        final ExitStatus status = switch (code) {
            case "PGR01" -> ExitStatus.NOT_ACCEPTED;
            case "08007" -> ExitStatus.UNKNOWN;
            default -> ExitStatus.FAILED;
        };
        response.values().removeIf(""::equals);
        return new ToolException(
                status,
                response.getProperty("message"),
                response.getProperty("detail"),
                response.getProperty("hint"),
                code);
    }
}
