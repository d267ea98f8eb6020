package org.pgraft;

import static com.tngtech.archunit.core.domain.JavaClass.Predicates.resideInAPackage;
import static com.tngtech.archunit.core.domain.JavaClass.Predicates.resideInAnyPackage;
import static com.tngtech.archunit.core.domain.JavaClass.Predicates.resideOutsideOfPackage;
import static com.tngtech.archunit.core.domain.JavaClass.Predicates.resideOutsideOfPackages;
import static com.tngtech.archunit.lang.syntax.ArchRuleDefinition.noClasses;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.tngtech.archunit.core.domain.JavaClasses;
import com.tngtech.archunit.core.importer.ClassFileImporter;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.pgraft.worker.engine.Engine;

/** The dependencies between packages and their sizes, as docs/developers/architecture.md has them. */
final class ArchitectureTest {
    /** A package uses only packages before it. */
    private static final List<String> PACKAGES = List.of(
            "shared.version",
            "shared.os",
            "shared.postgres",
            "shared.credentials",
            "shared.health",
            "node.proto",
            "node.protocol",
            "node.settings",
            "node.runtime",
            "node.identity",
            "node.tls",
            "store",
            "store.files",
            "consensus.group",
            "consensus.peer",
            "consensus.lease",
            "consensus.bootstrap",
            "consensus.proposal",
            "consensus.membership",
            "consensus.backup",
            "consensus.ratis.storage",
            "consensus.ratis.transport",
            "consensus.ratis",
            "database.query",
            "database.health.requirements",
            "database.health",
            "database.prewarm",
            "database.rules",
            "database.orders",
            "database.sites",
            "database.lostmajority",
            "database.localserver",
            "database.switchover",
            "database.health.status",
            "database.datadir",
            "database.health.connections",
            "database.config",
            "database.cutover.work",
            "database.upgrade",
            "database.restore",
            "database.cutover",
            "database.leader",
            "database.failover",
            "worker.repair",
            "worker.engine",
            "worker.shmem",
            "worker.http",
            "worker",
            "pooler",
            "tool.cli",
            "tool.sql",
            "tool.machine",
            "tool.root",
            "tool.network",
            "tool.cluster",
            "tool.config",
            "tool.pooler",
            "tool.monitoring",
            "tool.doctor",
            "tool.sandbox",
            "tool.setup",
            "tool.cutover",
            "tool");

    /** The same for the folders of C. */
    private static final List<String> FOLDERS = List.of(
            "shmem",
            "store",
            "failover/background",
            "failover/settings",
            "failover/fence",
            "failover/restart",
            "failover/wal",
            "failover",
            "query",
            "probe",
            "worker",
            "sql");

    /** Constants are copied by the compiler, so that only the import shows where they come from. */
    private static final Pattern IMPORT = Pattern.compile("(?m)^import (?:static )?org\\.pgraft\\.([a-z.]+)\\.[A-Z]");

    private static final Pattern INCLUDE = Pattern.compile("(?m)^#include \"([a-z/]+)/\\w+\\.h\"");

    private static final JavaClasses PRODUCT = new ClassFileImporter()
            .importUrl(Engine.class.getProtectionDomain().getCodeSource().getLocation());

    private static final int LINES_MAX = 4500;
    private static final int FILES_MAX = 40;

    @Test
    void when_a_class_uses_another_package_then_that_package_is_below_its_own() {
        for (int i = 0; i < PACKAGES.size() - 1; i++) {
            String[] above = PACKAGES.subList(i + 1, PACKAGES.size()).stream()
                    .map(name -> "org.pgraft." + name)
                    .toArray(String[]::new);
            noClasses()
                    .that()
                    .resideInAPackage("org.pgraft." + PACKAGES.get(i))
                    .should()
                    .dependOnClassesThat()
                    .resideInAnyPackage(above)
                    .check(PRODUCT);
        }
    }

    /** Its jar contains neither the other parts nor their libraries. */
    @Test
    void when_the_tool_uses_another_part_then_that_is_shared_or_the_pooler() {
        String[] tool = {"org.pgraft.shared..", "org.pgraft.pooler..", "org.pgraft.tool.."};
        noClasses()
                .that()
                .resideInAnyPackage(tool)
                .should()
                .dependOnClassesThat(
                        resideInAnyPackage("org.pgraft..", "org.apache.ratis..", "org.lmdbjava..", "org.slf4j..")
                                .and(resideOutsideOfPackages(tool)))
                .check(PRODUCT);
    }

    /** The libraries that Ratis contains under its own name, such as protobuf and Netty, are no part of Ratis. */
    @Test
    void when_a_class_uses_ratis_then_it_belongs_to_that_package() {
        noClasses()
                .that()
                .resideOutsideOfPackage("org.pgraft.consensus.ratis..")
                .should()
                .dependOnClassesThat(resideInAPackage("org.apache.ratis..")
                        .and(resideOutsideOfPackage("org.apache.ratis.thirdparty..")))
                .check(PRODUCT);
        noClasses()
                .that()
                .resideOutsideOfPackage("org.pgraft.consensus.ratis..")
                .and()
                .doNotHaveFullyQualifiedName("org.pgraft.worker.engine.Engine")
                .and()
                .doNotHaveFullyQualifiedName("org.pgraft.worker.engine.Replica")
                .should()
                .dependOnClassesThat()
                .resideInAPackage("org.pgraft.consensus.ratis..")
                .check(PRODUCT);
    }

    @Test
    void when_a_file_imports_or_includes_another_then_that_is_below_it() throws IOException {
        assertEquals(List.of(), upward(Path.of("java/org/pgraft"), PACKAGES, IMPORT));
        assertEquals(List.of(), upward(Path.of("native"), FOLDERS, INCLUDE));
    }

    @Test
    void when_a_c_file_includes_another_then_no_chain_of_includes_leads_back() throws IOException {
        Pattern include = Pattern.compile("(?m)^#include \"([\\w/]+)\\.h\"");
        Map<String, Set<String>> included = new TreeMap<>();
        for (String folder : FOLDERS) {
            for (Path file : files(Path.of("native", folder))) {
                String name = folder + "/" + file.getFileName().toString().replaceFirst("\\..*", "");
                Set<String> others = included.computeIfAbsent(name, key -> new TreeSet<>());
                include.matcher(Files.readString(file))
                        .results()
                        .map(found -> found.group(1))
                        .filter(found -> !found.equals(name))
                        .forEach(others::add);
            }
        }
        assertEquals(
                List.of(),
                included.keySet().stream()
                        .filter(name -> reachable(included, name).contains(name))
                        .toList());
    }

    private static Set<String> reachable(Map<String, Set<String>> included, String from) {
        Set<String> reached = new TreeSet<>();
        Deque<String> open = new ArrayDeque<>(List.of(from));
        while (!open.isEmpty()) {
            for (String next : included.getOrDefault(open.remove(), Set.of())) {
                if (reached.add(next)) {
                    open.add(next);
                }
            }
        }
        return reached;
    }

    /**
     * The owner of a database can drop the extension, and create views with the same names. Its functions are in
     * pg_catalog.
     */
    @Test
    void when_a_tool_sends_a_query_then_it_uses_functions_of_pgraft_instead_of_views() throws IOException {
        Pattern view = Pattern.compile("(FROM|JOIN|TABLE)\\s+(pgraft|public)\\.\\w+");
        try (Stream<Path> files = Files.walk(Path.of("java/org/pgraft/tool"))) {
            for (Path file : files.filter(Files::isRegularFile).toList()) {
                assertEquals(
                        List.of(),
                        view.matcher(Files.readString(file))
                                .results()
                                .map(MatchResult::group)
                                .toList(),
                        file.toString());
            }
        }
    }

    @Test
    void when_a_package_grows_then_it_is_divided_in_time() throws IOException {
        for (String name : PACKAGES) {
            List<Path> files = files(Path.of("java/org/pgraft", name.split("\\.")));
            int lines = 0;
            for (Path file : files) {
                lines += Files.readAllLines(file).size();
            }
            assertTrue(files.size() <= FILES_MAX, name + " has " + files.size() + " files");
            assertTrue(lines <= LINES_MAX, name + " has " + lines + " lines");
        }
    }

    @Test
    void when_there_is_a_package_then_its_place_is_known() throws IOException {
        List<String> found = new ArrayList<>();
        try (Stream<Path> all = Files.walk(Path.of("java/org/pgraft"))) {
            for (Path directory : all.filter(Files::isDirectory).toList()) {
                if (!files(directory).isEmpty()) {
                    found.add(Path.of("java/org/pgraft")
                            .relativize(directory)
                            .toString()
                            .replace('/', '.'));
                }
            }
        }
        assertEquals(
                PACKAGES.stream().sorted().toList(), found.stream().sorted().toList());
    }

    @Test
    void when_there_is_a_class_then_no_other_has_its_name() throws IOException {
        Set<Path> names = new TreeSet<>();
        for (String name : PACKAGES) {
            for (Path file : files(Path.of("java/org/pgraft", name.split("\\.")))) {
                assertTrue(file.endsWith("package-info.java") || names.add(file.getFileName()), file::toString);
            }
        }
    }

    private static List<String> upward(Path root, List<String> order, Pattern use) throws IOException {
        List<String> upward = new ArrayList<>();
        for (String name : order) {
            for (Path file : files(root.resolve(name.replace('.', '/')))) {
                for (MatchResult used :
                        use.matcher(Files.readString(file)).results().toList()) {
                    if (order.indexOf(used.group(1)) > order.indexOf(name)) {
                        upward.add(file + " uses " + used.group(1));
                    }
                }
            }
        }
        return upward;
    }

    /** The sources of one directory, not of those below it. */
    private static List<Path> files(Path directory) throws IOException {
        try (Stream<Path> files = Files.list(directory)) {
            return files.filter(file -> file.toString().matches(".*\\.(java|c|h)"))
                    .toList();
        }
    }
}
