package org.pgraft.docs;

import java.nio.file.Path;
import java.util.List;
import java.util.Set;

/** Assigns blocks to the tests that execute them. */
final class Commands {
    /** Languages of blocks with commands. */
    static final Set<String> TYPED = Set.of("sh", "console", "psql", "sql");

    /** Languages of other blocks. {@link DocumentedSqlTest} checks settings. */
    static final Set<String> OTHERS = Set.of("conf", "java", "js", "json", "properties", "python", "text", "yaml");

    private Commands() {}

    /** The test class that executes a block, or null. */
    static Class<?> typist(Document.Block block) {
        if (!TYPED.contains(block.language()) || block.has("run by") || block.has("not run")) {
            return null;
        }
        Path page = Path.of(block.page());
        if (page.startsWith(MachinePagesTest.GUIDES) || block.has("on")) {
            return MachinePagesTest.class;
        }
        return SqlSession.isOne(block) ? SqlPagesTest.class : null;
    }

    /** The blocks of a page that a test class executes. */
    static List<Document.Block> of(Document page, Class<?> typist) {
        return page.blocks().stream()
                .filter(block -> typist.equals(typist(block)))
                .toList();
    }
}
