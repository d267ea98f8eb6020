package org.pgraft.tool.root;

import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import org.pgraft.tool.machine.Account;
import org.pgraft.tool.machine.PathTrust;
import org.pgraft.tool.machine.Programs;
import org.pgraft.tool.machine.RootHelper;

/** Removes the empty directory of a sandbox, which is the scope. */
public record SandboxSteps(Account user, List<String> scope) implements RootHelper.Steps {
    public static final String REMOVE = "remove the directory";

    @Override
    public String run(String step, List<String> arguments) throws IOException, InterruptedException {
        final Path directory = Path.of(scope.get(0)).toRealPath();
        final String hint = "It is empty now. Delete it yourself.";
        if (!step.equals(REMOVE)
                || PathTrust.of(Path.of(scope.get(0)).getParent()).endangersRoot()
                || PathTrust.of(directory.getParent()).endangersRoot()
                || Account.ownerOf(directory).uid() != user.uid()) {
            throw RootHelper.refusal("to delete " + directory).withHint(hint);
        }
        // Unlike Files.delete(), this cannot remove a file.
        return Programs.run("rmdir", directory).orFail("could not delete " + directory, hint);
    }
}
