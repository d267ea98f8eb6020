package org.pgraft.database.restore;

import java.io.IOException;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.UnaryOperator;
import org.apache.ratis.thirdparty.com.google.gson.JsonArray;
import org.apache.ratis.thirdparty.com.google.gson.JsonElement;
import org.apache.ratis.thirdparty.com.google.gson.JsonObject;
import org.apache.ratis.thirdparty.com.google.gson.JsonParser;
import org.pgraft.database.cutover.work.PgBackRestCommand;
import org.pgraft.database.cutover.work.Refusal;
import org.pgraft.database.datadir.ArchiveReader;
import org.pgraft.database.datadir.History;
import org.pgraft.shared.os.FreeSpace;
import org.pgraft.shared.os.Program;
import org.pgraft.shared.postgres.WalEnd;

/**
 * A backup of pgBackRest.
 *
 * @param program the shell command that runs it with the stanza and the repositories of {@code restore_command}
 * @param archive the directory of the WAL in the repository
 */
record PgBackRest(Facts facts, String program, int repository, String archive, long bytes) implements BaseBackup {
    /** The configuration of pgBackRest can have options that omit databases, or write to the running server. */
    private static final List<String> RESTORE = List.of(
            "restore",
            "--target-timeline=current",
            "--reset-delta",
            "--reset-link-all",
            "--reset-link-map",
            "--reset-db-include",
            "--reset-db-exclude",
            "--reset-recovery-option");

    /** @param label that of the only backup to return; empty for all */
    static List<BaseBackup> list(String restoreCommand, String label) throws IOException, InterruptedException {
        final String program = PgBackRestCommand.ofRestoreCommand(restoreCommand)
                .map(command -> command + " --log-level-file=off --log-level-console=off --log-level-stderr=error")
                .orElseThrow(() -> new Refusal(
                        "restore_command does not run pgBackRest",
                        "Set it to pgbackrest --stanza=NAME archive-get %f \"%p\"."));
        final JsonObject stanza = info(program);
        final List<BaseBackup> backups = new ArrayList<>();
        for (JsonObject backup : objects(stanza.get("backup"))) {
            for (JsonObject database : objects(stanza.get("db"))) {
                // The backup of a stopped server has no WAL.
                if (database.entrySet()
                                .containsAll(backup.getAsJsonObject("database").entrySet())
                        && backup.has("lsn")
                        && (label.isEmpty() || label.equals(backup.get("label").getAsString()))) {
                    backups.add(read(program, stanza.get("name").getAsString(), database, backup));
                }
            }
        }
        if (backups.isEmpty() && label.isEmpty()) {
            throw new Refusal(
                    "pgBackRest has no backup; its status is: "
                            + stanza.getAsJsonObject("status").get("message").getAsString(),
                    "Take one, or see pgbackrest info. Version 2.38 or later is needed.");
        }
        return backups;
    }

    private static BaseBackup read(String program, String stanza, JsonObject database, JsonObject backup) {
        final String release = database.get("version").getAsString();
        final UnaryOperator<String> stop =
                name -> backup.getAsJsonObject(name).get("stop").getAsString();
        return new PgBackRest(
                new Facts(
                        backup.get("label").getAsString(),
                        release,
                        Long.parseUnsignedLong(database.get("system-id").getAsString()),
                        new WalEnd(Long.parseLong(stop.apply("archive"), 0, 8, 16), WalEnd.parseLsn(stop.apply("lsn"))),
                        Instant.ofEpochSecond(Long.parseLong(stop.apply("timestamp")))),
                program,
                database.get("repo-key").getAsInt(),
                "archive/" + stanza + "/" + release + "-" + database.get("id"),
                backup.getAsJsonObject("info").get("size").getAsLong());
    }

    private static JsonObject info(String program, String... options) throws IOException, InterruptedException {
        return objects(JsonParser.parseString(run(program + " info --output=json", List.of(options))))
                .get(0);
    }

    private static List<JsonObject> objects(JsonElement list) {
        return list instanceof JsonArray array
                ? array.asList().stream().map(JsonElement::getAsJsonObject).toList()
                : List.of();
    }

    private static String run(String program, List<String> arguments) throws IOException, InterruptedException {
        final Program command =
                Program.shell("exec " + program + " \"$@\"", "sh").arguments(arguments);
        final StringBuilder output = new StringBuilder();
        if (command.run(line -> output.append(line).append('\n')) != 0) {
            throw new IOException("pgBackRest has failed: " + output.toString().strip());
        }
        return output.toString();
    }

    /** {@code archive-get} would need a data directory with the system identifier of the backup. */
    @Override
    public Optional<String> history(long timeline) throws InterruptedException {
        try {
            return Optional.of(run(
                    program,
                    List.of("--repo=" + repository, "repo-get", archive + "/" + ArchiveReader.historyName(timeline))));
        } catch (IOException e) {
            return Optional.empty();
        }
    }

    @Override
    public void checkWal(History history, long segmentBytes) throws IOException, InterruptedException {
        final String file = history.file(facts.end().position() - 1, segmentBytes);
        final String directory = archive + "/" + file.substring(0, 16);
        if (!run(program, List.of("--repo=" + repository, "--filter=^" + file + "-", "repo-ls", directory))
                .contains(file)) {
            throw new Refusal(
                    "pgBackRest lacks WAL file " + file + " of backup \"" + facts.name() + "\"", "Take a new backup.");
        }
    }

    @Override
    public String restoreCommand(Path folder) {
        return program + " --pg1-path=\"$PWD\" --no-archive-async archive-get %f %p";
    }

    @Override
    public void copyTo(RestoreServer recovery, Locations locations) throws IOException, InterruptedException {
        final List<String> arguments = new ArrayList<>(List.of("--repo=" + repository, "--set=" + facts.name()));
        final List<JsonObject> tablespaces =
                objects(info(program, arguments.toArray(String[]::new)).get("backup")).stream()
                        .flatMap(backup -> objects(backup.get("tablespace")).stream())
                        .toList();
        for (JsonObject tablespace : tablespaces) {
            final String id = tablespace.get("oid").getAsString();
            arguments.add("--tablespace-map=" + id + "="
                    + recovery.createTablespace(locations.of(
                            id, Path.of(tablespace.get("destination").getAsString()))));
        }
        // Only the total size is known.
        if (tablespaces.isEmpty()) {
            final FreeSpace space = new FreeSpace();
            space.add(recovery.folder(), bytes);
            RestoreServer.require(space);
            // If there is one after all, it must not get its original directory.
            arguments.addAll(List.of("--reset-tablespace-map", "--tablespace-map-all=/dev/null"));
        }
        arguments.add("--pg1-path=" + recovery.folder());
        arguments.addAll(RESTORE);
        run(program, arguments);
    }
}
