package org.pgraft.tool;

import java.io.IOException;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.jar.JarEntry;
import java.util.jar.JarFile;
import org.pgraft.tool.cli.Output;
import org.pgraft.tool.cli.ToolException;
import org.pgraft.tool.machine.Account;
import org.pgraft.tool.machine.Programs;
import org.pgraft.tool.machine.ToolFiles;

/**
 * Runs once when the program is built or installed; see the launcher. It unpacks the library of JNA, and uses the
 * classes that the class archive shall contain. It contacts no server.
 */
public final class Preparation {
    private Preparation() {}

    public static void main(String[] arguments) throws IOException, InterruptedException, ClassNotFoundException {
        ToolFiles.unpackJna();
        ToolFiles.configureJna();
        try (JarFile jar = new JarFile(ToolFiles.jar().toFile())) {
            for (JarEntry entry : Collections.list(jar.entries())) {
                if (entry.getName().matches("org/pgraft/tool/.*\\.class")) {
                    Class.forName(
                            entry.getName().replace(".class", "").replace('/', '.'),
                            false,
                            Preparation.class.getClassLoader());
                }
            }
        }
        Programs.run("true");
        for (boolean json : List.of(false, true)) {
            final Output out = new Output(json);
            try {
                Pgraft.run(out, "status", "--dsn", "host=/dev/null hostaddr=''");
            } catch (ToolException e) {
                out.table("rows", List.of(Map.of("error", e.getMessage(), "user", Account.current())));
                out.flush();
            }
        }
    }
}
