package org.pgraft.docs;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.sql.Connection;
import java.sql.DriverManager;
import java.sql.PreparedStatement;
import java.sql.SQLException;
import java.sql.Statement;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.pgraft.harness.Session;
import org.pgraft.harness.TestCluster;
import org.pgraft.harness.Timeouts;

/**
 * Checks the SQL in the documentation with a server. Statements are prepared but not executed; {@link SqlPagesTest} and
 * {@link MachinePagesTest} execute blocks. Setting values must be valid. Functions, views and settings must exist.
 */
@Tag("cluster")
@Timeout(value = 4, unit = TimeUnit.MINUTES, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
@Tag("ci")
final class DocumentedSqlTest {
    private static final Pattern IN_A_LINE =
            Pattern.compile("`((?:SELECT|GRANT|CREATE EXTENSION|ALTER EXTENSION|SET) [^`]*)`");
    private static final Pattern SETTING =
            Pattern.compile("(?m)(?:^ *(?:> )?|`)(pgraft\\.\\w+) *= *('[^']*'|[^\\s`]+)");
    private static final Pattern NAME = Pattern.compile("(?<![\\w./])pgraft\\.(?!cluster\\.conf|md\\b)([a-z]\\w*)");
    private static final Pattern FUNCTION = Pattern.compile("\\b(pgraft_[a-z_]+)(?=\\()");

    private static final Pattern DEFAULT = Pattern.compile("^\\| `(pgraft\\.\\w+)` \\|([^|]*)\\|");

    /** Extensions of files whose names look like settings. */
    private static final Set<String> FILES =
            Set.of("so", "jsa", "jar", "crt", "key", "conf", "control", "identity", "classlist", "defaults", "reindex");

    private static final Transcript.Prompt NO_PROMPT = new Transcript.Prompt("nobody", "nowhere", "/");

    private static TestCluster cluster;
    private static Session session;
    private static Connection describing;

    @BeforeAll
    static void startServer() throws Exception {
        cluster = TestCluster.prepared(1, Map.of());
        // The tests compare the defaults with the pages.
        Timeouts.GENEROUS.keySet().forEach(cluster.node(1)::unset);
        cluster.bootstrap();
        session = cluster.node(1).connect();
        // Session uses the simple query protocol, which cannot describe statements.
        describing = DriverManager.getConnection(
                "jdbc:postgresql://" + cluster.node(1).host().clientAddress() + "/postgres", "postgres", "");
        // Objects that the examples use.
        session.run("CREATE ROLE app");
        session.run("CREATE TABLE report (body text, written_by bigint NOT NULL DEFAULT 0)");
        session.run("CREATE TABLE keys (key bytea, value bytea)");
    }

    @AfterAll
    static void stopServer() throws SQLException {
        if (describing != null) {
            describing.close();
        }
        if (session != null) {
            session.close();
        }
        if (cluster != null) {
            cluster.close();
        }
    }

    @Test
    void when_a_page_shows_a_statement_then_it_is_valid() {
        List<String> wrong = new ArrayList<>();
        int checked = 0;
        for (Document page : Document.all()) {
            for (Document.Block block : page.blocks()) {
                for (String statement : statements(block)) {
                    checked += check(block.where(), statement, wrong);
                }
            }
            for (MatchResult shown :
                    IN_A_LINE.matcher(String.join("\n", page.prose())).results().toList()) {
                // Ignores statements with placeholders.
                if (!shown.group(1).matches("(?s).*(…|_ID|\\$).*")) {
                    checked += check(page.path().toString(), shown.group(1), wrong);
                }
            }
        }
        assertEquals(List.of(), wrong, "invalid statements");
        assertTrue(checked > 40, "statements found: " + checked);
    }

    /** The statements of a block. Replaces psql variables by a number. */
    private static List<String> statements(Document.Block block) {
        if (!SqlSession.isOne(block)) {
            return List.of();
        }
        return SqlSession.of(block, NO_PROMPT).stream()
                .map(Transcript::command)
                .filter(command -> !command.startsWith("\\"))
                .map(command -> command.replaceFirst(" \\\\g(set|x)$", ";").replaceAll("(?<!:):[a-z]+", "0"))
                .toList();
    }

    private static int check(String where, String statement, List<String> wrong) {
        if (statement.replaceAll("--.*", "").isBlank()) {
            return 0;
        }
        try (PreparedStatement prepared = describing.prepareStatement(statement)) {
            prepared.getMetaData();
        } catch (SQLException e) {
            wrong.add(where + ": " + statement.strip() + ": " + e.getMessage());
        }
        return 1;
    }

    @Test
    void when_a_page_shows_a_setting_then_its_value_is_valid() {
        List<String> wrong = new ArrayList<>();
        int checked = 0;
        for (Document page : Document.all()) {
            for (MatchResult line :
                    SETTING.matcher(String.join("\n", page.lines())).results().toList()) {
                checked++;
                try (Statement statement = session.connection().createStatement()) {
                    // Unlike SQL, a configuration file needs no quotes around a number with a unit.
                    String value = line.group(2).replaceFirst("^\\d+[a-zA-Z]+$", "'$0'");
                    statement.execute("ALTER SYSTEM SET " + line.group(1) + " = " + value);
                    statement.execute("ALTER SYSTEM RESET " + line.group(1));
                } catch (SQLException e) {
                    wrong.add(page.path() + ": " + line.group() + ": " + e.getMessage());
                }
            }
        }
        assertEquals(List.of(), wrong, "invalid settings");
        assertTrue(checked > 40, "settings found: " + checked);
    }

    @Test
    void when_a_page_names_a_function_view_or_setting_then_it_exists() throws Exception {
        Set<String> functions = column("SELECT proname FROM pg_proc WHERE proname LIKE 'pgraft%'");
        Set<String> others = column("SELECT substr(name, 8) FROM pg_settings WHERE name LIKE 'pgraft.%' "
                + "UNION SELECT relname FROM pg_class WHERE relnamespace = 'pgraft'::regnamespace");
        String declarations = headers();
        Set<String> missing = new HashSet<>();
        for (Document page : Document.all()) {
            String text = String.join("\n", page.lines());
            FUNCTION.matcher(text)
                    .results()
                    .map(MatchResult::group)
                    .filter(name -> !functions.contains(name))
                    .filter(name -> !page.path().endsWith("contributing.md") || !declarations.contains(name + "("))
                    .forEach(name -> missing.add(page.path() + ": " + name));
            NAME.matcher(text)
                    .results()
                    .map(name -> name.group(1))
                    .filter(name -> !others.contains(name) && !FILES.contains(name))
                    .filter(name -> !name.endsWith("_") || others.stream().noneMatch(other -> other.startsWith(name)))
                    .forEach(name -> missing.add(page.path() + ": pgraft." + name));
        }
        assertEquals(Set.of(), missing, "missing");
    }

    @Test
    void when_a_function_view_or_setting_exists_then_the_reference_lists_it() throws SQLException {
        String rows = Document.all().stream()
                .filter(page -> page.path().startsWith("docs/reference"))
                .flatMap(page -> page.lines().stream())
                .filter(line -> line.startsWith("|"))
                .collect(Collectors.joining("\n"));
        Set<String> names = column("SELECT proname FROM pg_proc WHERE proname LIKE 'pgraft%'"
                + " UNION SELECT name FROM pg_settings WHERE name LIKE 'pgraft.%' UNION SELECT 'pgraft.' || relname"
                + " FROM pg_class WHERE relnamespace = 'pgraft'::regnamespace AND relkind = 'v'");
        assertEquals(
                List.of(),
                names.stream()
                        .filter(name -> !rows.matches("(?s).*[`(]" + Pattern.quote(name) + "[`(].*"))
                        .sorted()
                        .toList());
    }

    @Test
    void when_the_catalog_is_compared_with_the_stable_list_then_they_agree() throws Exception {
        StableList.compare(
                Set.of("function", "internal", "setting", "view"),
                column(Files.readString(Path.of("tests/stable/catalog.sql"))));
    }

    @Test
    void when_a_function_is_internal_then_its_comment_and_the_reference_say_so() throws Exception {
        String page = Files.readString(Path.of("docs/reference/sql.md"));
        assertEquals(
                column("SELECT proname FROM pg_proc WHERE starts_with(obj_description(oid, 'pg_proc'), 'internal: ')"),
                Pattern.compile("`(pgraft_\\w+)`")
                        .matcher(page.substring(page.indexOf("## Internal functions")))
                        .results()
                        .map(name -> name.group(1))
                        .collect(Collectors.toSet()));
    }

    /** Some defaults are described instead, because they depend on the server. */
    @Test
    void when_a_setting_has_its_default_then_the_reference_shows_the_same_value() throws Exception {
        Map<String, String> documented = new HashMap<>();
        for (String line : Files.readAllLines(Path.of("docs/reference/settings.md"))) {
            DEFAULT.matcher(line)
                    .results()
                    .forEach(row -> documented.put(row.group(1), row.group(2).replaceAll("[` ]", "")));
        }
        List<String> wrong = new ArrayList<>();
        List<List<String>> defaults = session.rows(
                "SELECT name, replace(current_setting(name), ' ', '') FROM pg_settings WHERE name LIKE 'pgraft.%' AND"
                        + " setting = boot_val AND context <> 'internal' AND name NOT IN ('pgraft.data_dir',"
                        + " 'pgraft.libjvm')");
        for (List<String> setting : defaults) {
            if (!setting.get(1).equals(documented.get(setting.get(0)))) {
                wrong.add(setting + " is documented as " + documented.get(setting.get(0)));
            }
        }
        assertEquals(List.of(), wrong);
        assertTrue(defaults.size() > 30, "defaults found: " + defaults.size());
    }

    /** The C headers of the extension. */
    private static String headers() throws IOException {
        try (Stream<Path> files = Files.walk(Path.of("native"))) {
            StringBuilder text = new StringBuilder();
            for (Path header :
                    files.filter(file -> file.toString().endsWith(".h")).toList()) {
                text.append(Files.readString(header));
            }
            return text.toString();
        }
    }

    private static Set<String> column(String sql) throws SQLException {
        Set<String> names = new HashSet<>();
        session.rows(sql).forEach(row -> names.add(row.get(0)));
        assertTrue(names.size() > 10, sql);
        return names;
    }
}
