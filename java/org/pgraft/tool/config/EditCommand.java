package org.pgraft.tool.config;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.pgraft.tool.cli.Confirmation;
import org.pgraft.tool.cli.Output;
import org.pgraft.tool.cli.ToolException;
import org.pgraft.tool.cluster.ClusterCommand;
import org.pgraft.tool.cluster.TimeLimit;
import org.pgraft.tool.machine.PathTrust;
import org.pgraft.tool.machine.RootHelper;
import org.pgraft.tool.root.EditorSteps;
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
final class EditCommand extends ClusterCommand.Timed {
    @Mixin
    private Confirmation confirmation;

    @Parameters(arity = "0..1", paramLabel = "FILE", description = "Begin with the text of an earlier attempt.")
    private Path earlier;

    @Override
    public void run(Output out) throws IOException, InterruptedException {
        final String draft = earlier == null ? null : new String(PathTrust.read(earlier), StandardCharsets.UTF_8);
        RootHelper.allow(EditorSteps.class);
        final ClusterConfig current;
        try (Session session = target.connect()) {
            if (!session.isSuperuser()) {
                throw ToolException.failed("this command needs a superuser", "Connect as one.");
            }
            current = ClusterConfig.read(session);
        }
        final String file =
                RootHelper.call(EditorSteps.CREATE, draft == null ? ConfigText.write(current.values()) : draft);
        final String kept = "Your text is kept. To continue, run pgraft config edit " + file;
        try {
            if (!store(current, ConfigText.parse(RootHelper.call(EditorSteps.EDIT)), out)) {
                out.say(kept);
                out.field("file", file);
                return;
            }
        } catch (ToolException e) {
            throw e.withHint(e.hint() == null ? kept : e.hint() + " " + kept);
        } catch (IOException e) {
            throw ToolException.failed("could not use the edited text", kept).withDetail(e.toString());
        }
        RootHelper.call(EditorSteps.DELETE);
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
