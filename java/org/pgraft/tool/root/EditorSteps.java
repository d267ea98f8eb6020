package org.pgraft.tool.root;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Stream;
import org.pgraft.shared.os.DurableFile;
import org.pgraft.tool.cli.ToolException;
import org.pgraft.tool.machine.Account;
import org.pgraft.tool.machine.Programs;
import org.pgraft.tool.machine.RootHelper;

/** Lets the operator edit one text. A request chooses neither the editor nor the file. */
public final class EditorSteps implements RootHelper.Steps {
    /** Takes the text, and returns the name of its file. */
    public static final String CREATE = "create the file";
    /** Returns the new text. */
    public static final String EDIT = "edit the file";

    public static final String DELETE = "delete the file";

    /** The standard input and output of the helper lead to the tool, which must not type into the editor. */
    private static final String USE_TERMINAL = """
        if [ -t 2 ]; then exec <&2 >&2
        elif (: </dev/tty) 2>/dev/null; then exec </dev/tty >/dev/tty
        else exec </dev/null >&2
        fi
        """;

    private Path file;

    public EditorSteps(Account user, List<String> scope) {}

    @Override
    public String run(String step, List<String> arguments) throws IOException, InterruptedException {
        if (step.equals(CREATE) && file == null) {
            // A private directory also protects the backup files of the editor.
            file = Files.createTempDirectory("pgraft-").resolve("cluster.conf");
            return Files.writeString(file, arguments.get(0)).toString();
        }
        if (step.equals(EDIT) && file != null) {
            return edit();
        }
        if (step.equals(DELETE) && file != null) {
            final Path directory = file.getParent();
            // From now on, another user can create a directory with this name.
            file = null;
            DurableFile.delete(directory);
            return "";
        }
        throw RootHelper.refusal("the step " + step);
    }

    private String edit() throws IOException, InterruptedException {
        final String editor = Stream.of("VISUAL", "EDITOR")
                .map(System::getenv)
                .filter(name -> name != null && !name.isBlank())
                .findFirst()
                .orElseGet(() -> Programs.find("editor").isPresent() ? "editor" : "vi");
        final String script = (Account.isRoot() ? USE_TERMINAL : "") + editor + " \"$1\"";
        final int status = new ProcessBuilder("/bin/sh", "-c", script, "sh", file.toString())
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
}
