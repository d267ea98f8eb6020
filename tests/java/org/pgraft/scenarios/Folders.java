package org.pgraft.scenarios;

import java.util.List;
import org.pgraft.harness.TestNode;

/** The folders in a data directory that hold copies of a server's files. */
public final class Folders {
    private static final String PARENT = "/pgsql_tmp_pgraft/pgsql_tmp/";

    private Folders() {}

    public static List<String> of(TestNode node) {
        return node.host()
                .run("sh", "-c", "ls \"$1\" 2>/dev/null || true", "sh", node.data() + PARENT)
                .text()
                .lines()
                .toList();
    }

    public static void create(TestNode node, String... names) {
        for (String name : names) {
            node.host().run("mkdir", "-p", node.data() + PARENT + name).orFail("mkdir");
        }
    }
}
