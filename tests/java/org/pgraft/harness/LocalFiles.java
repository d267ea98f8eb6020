package org.pgraft.harness;

import java.io.IOException;
import java.util.List;

/** A locale and a library that only some servers have, also if all of them run on one machine. */
public final class LocalFiles {
    public static final String LOCALE = "xx_XX.UTF-8";

    /** Relative to the data directory. */
    public static final String LIBRARY = "../only_here";

    /** Creates the function {@code only_here()}, which needs the library. */
    public static final String CREATE_FUNCTION =
            "CREATE FUNCTION only_here() RETURNS int LANGUAGE c AS '" + LIBRARY + "', 'latin2_to_win1250'";

    private LocalFiles() {}

    /** The server finds it after its next start by the test. */
    public static void installLocale(TestNode node) {
        String directory = node.host().directory() + "/locales";
        node.host()
                .run("sh", "-ec", "mkdir $0; cp -rL /usr/lib/locale/C.[uU]*8 $0/$1", directory, LOCALE)
                .orFail("cp");
        node.setEnvironment(List.of("LOCPATH=" + directory + ":/usr/lib/locale"));
    }

    public static void installLibrary(TestNode node) throws Exception {
        copyLibrary(node, "latin2_and_win1250");
    }

    /** Installs a library with the same name that lacks the function. */
    public static void installOldLibrary(TestNode node) throws Exception {
        copyLibrary(node, "utf8_and_win");
    }

    public static void removeLibrary(TestNode node) {
        node.host().run("rm", "-f", path(node)).orFail("rm");
    }

    /** Returns a path that is valid on all servers. A switchover would refuse one that lacks the library. */
    public static String compileEverywhere(FailoverCluster cluster, String source, String name) throws IOException {
        for (TestNode node : cluster.nodes()) {
            node.compileLibrary(source, name);
        }
        return "../" + name;
    }

    private static void copyLibrary(TestNode node, String source) throws Exception {
        String libraries = node.text("SELECT setting FROM pg_config WHERE name = 'PKGLIBDIR'");
        node.host()
                .run("sh", "-ec", "cp $0 $1.new; mv $1.new $1", libraries + "/" + source + ".so", path(node))
                .orFail("cp");
    }

    private static String path(TestNode node) {
        return node.data() + "/" + LIBRARY + ".so";
    }
}
