package org.pgraft.tool.config;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Stream;
import org.pgraft.disk.DurableFile;
import org.pgraft.tool.cli.Action;
import org.pgraft.tool.cli.Confirmation;
import org.pgraft.tool.cli.Output;
import org.pgraft.tool.cli.ToolException;
import org.pgraft.tool.cluster.TimeLimit;
import org.pgraft.tool.machine.Account;
import org.pgraft.tool.machine.Programs;
import org.pgraft.tool.machine.Target;
import org.pgraft.tool.sql.Session;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Parameters;

/**
 * The editor and its file belong to the user who has started the tool. The user of the server must not get the terminal
 * of root.
 */
@Command(
        name = "edit",
        header = "Change the settings and access rules in an editor.",
        description = "The editor is VISUAL, EDITOR, or else editor or vi. The command shows the difference, and"
                + " asks. It fails if the configuration has changed meanwhile. After an error, it names"
                + " the file with your text.")
final class EditCommand implements Action {
    @Mixin
    private Target target;

    @Mixin
    private TimeLimit limit;

    @Mixin
    private Confirmation confirmation;

    @Parameters(arity = "0..1", paramLabel = "FILE", description = "Begin with the text of an earlier attempt.")
    private Path earlier;

    @Override
    public void run(Output out) throws IOException, InterruptedException {
        final String draft = earlier == null ? null : Files.readString(earlier);
        final ClusterConfig current;
        try (Session session = target.connect()) {
            if (!session.isSuperuser()) {
                throw ToolException.failed("this command needs a superuser", "Connect as one.");
            }
            current = ClusterConfig.read(session);
        }
        // A private directory also protects the backup files of the editor.
        final Path file = Account.asRoot(() -> Files.writeString(
                Files.createTempDirectory("pgraft-").resolve("cluster.conf"),
                draft == null ? ConfigText.write(current.values()) : draft));
        final String kept = "Your text is kept. To continue, run pgraft config edit " + file;
        try {
            if (!store(current, ConfigText.parse(Account.asRoot(() -> edit(file))), out)) {
                out.say(kept);
                out.field("file", file.toString());
                return;
            }
        } catch (ToolException e) {
            throw e.withHint(e.hint() == null ? kept : e.hint() + " " + kept);
        } catch (IOException e) {
            throw ToolException.failed("could not use the edited text", kept).withDetail(e.toString());
        }
        Account.asRoot(() -> {
            DurableFile.delete(file.getParent());
            return null;
        });
    }

    private static String edit(Path file) throws IOException, InterruptedException {
        final String editor = Stream.of("VISUAL", "EDITOR")
                .map(System::getenv)
                .filter(name -> name != null && !name.isBlank())
                .findFirst()
                .orElseGet(() -> Programs.find("editor").isPresent() ? "editor" : "vi");
        final int status = new ProcessBuilder("/bin/sh", "-c", editor + " \"$1\"", "sh", file.toString())
                .inheritIO()
                .start()
                .waitFor();
        if (status != 0) {
            throw ToolException.failed(
                    "the editor has exited with status " + status + "; nothing was changed",
                    "VISUAL or EDITOR selects the editor.");
        }
        return Files.readString(file);
    }

    /** Returns false in a dry run. */
    private boolean store(ClusterConfig current, Map<String, String> wanted, Output out)
            throws IOException, InterruptedException {
        final Map<String, String> changes = new TreeMap<>(wanted);
        current.values().keySet().forEach(name -> changes.putIfAbsent(name, null));
        current.values().forEach(changes::remove);
        if (!confirmation.approve(out, current.difference(changes), "Make these changes on all members?")) {
            return false;
        }
        try (Session session = target.connect()) {
            current.store(session, limit.or(TimeLimit.CHANGE), out, changes, List.of());
        }
        out.field("difference", current.difference(changes));
        return true;
    }
}
