package org.pgraft.harness;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.sql.SQLException;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Orders major upgrades of a {@link FailoverCluster} with SQL. The new release is the running one: pg_upgrade runs as
 * usual, and the data gets a new system identifier.
 */
public record Upgrades(FailoverCluster cluster) {
    private static final Set<String> ENDS = Set.of("done", "canceled", "failed");

    /** Asks the first member that answers. This also works while there is no primary. */
    private String ask(String sql) throws SQLException {
        SQLException failure = new SQLException("no member answers: " + sql);
        for (TestNode node : cluster.nodes()) {
            try (Session session = node.connect("postgres", 2, 20)) {
                session.run("SET pgraft.fence_reads = off");
                return session.text(sql);
            } catch (SQLException e) {
                failure.addSuppressed(e);
            }
        }
        throw failure;
    }

    private String awaitAnswer(String sql) throws InterruptedException {
        return Await.value("a member answers", () -> ask(sql), answer -> true);
    }

    /** Repeats an order until it is accepted. The leader learns a moment later than a test that a standby streams. */
    public void order(String action, String... options) throws InterruptedException {
        String order = Stream.concat(Stream.of(action), Stream.of(options))
                .collect(Collectors.joining("', '", "SELECT pgraft_cutover_order('", "')"));
        Await.accepted("the order \"" + action + "\" is accepted", () -> ask(order));
    }

    /** Starts the checks and the rehearsal. */
    public void rehearse(String... options) throws InterruptedException {
        String release = awaitAnswer("SELECT current_setting('server_version_num')::int / 10000");
        order(
                "upgrade",
                Stream.concat(Stream.of("release=" + release), Stream.of(options))
                        .toArray(String[]::new));
    }

    /** As {@link #rehearse}, and waits for the success. */
    public void prepare(String... options) throws InterruptedException {
        rehearse(options);
        await("prepared");
    }

    /** Confirms what is prepared. */
    public void begin() throws InterruptedException {
        order("begin", "id=" + awaitAnswer("SELECT id FROM pgraft_cutover()"));
    }

    /** Upgrades the primary and its quorum. */
    public void run(String... options) throws InterruptedException {
        prepare(options);
        begin();
        await("done");
    }

    public String phase() throws SQLException {
        return ask("SELECT phase FROM pgraft_cutover()");
    }

    /** Waits for a phase that lasts, and returns the findings. Fails at once if the upgrade ends in another phase. */
    public String await(String phase) throws InterruptedException {
        String reached = Await.value(
                "the phase is " + phase,
                Await.SLOW_DEADLINE,
                this::phase,
                seen -> seen.equals(phase) || ENDS.contains(seen));
        String findings = awaitAnswer("SELECT coalesce(string_agg(concat_ws(': ', member, level, message, hint),"
                + " chr(10)), '') FROM pgraft_cutover_findings()");
        assertEquals(phase, reached, findings);
        return findings;
    }

    /** Waits until all other members have checked the new data. */
    public void awaitAllExcept(TestNode... late) throws InterruptedException {
        String names = Stream.of(late).map(TestNode::name).collect(Collectors.joining(", "));
        Await.value(
                "the upgrade waits for \"" + names + "\"",
                Await.SLOW_DEADLINE,
                () -> ask("SELECT coalesce(waiting_for, '') FROM pgraft_cutover()"),
                names::equals);
    }

    /** As above, but does not wait for the server that is the primary by then. */
    public void awaitAllExceptPrimary() throws InterruptedException {
        Await.value(
                "the upgrade waits for no standby",
                Await.SLOW_DEADLINE,
                () -> ask("SELECT coalesce(nullif(waiting_for, '"
                        + cluster.primary().name() + "'), '') FROM pgraft_cutover()"),
                String::isEmpty);
    }

    /** The server that runs pg_upgrade. */
    public TestNode source() throws InterruptedException {
        String name = awaitAnswer("SELECT source FROM pgraft_cutover()");
        return cluster.nodes().stream()
                .filter(node -> node.name().equals(name))
                .findFirst()
                .orElseThrow();
    }

    /** All machines have this path: containers have the same directories, and processes share the file system. */
    private String programs() {
        return cluster.nodes().get(0).host().directory() + "/programs";
    }

    /** Lets a shell command run before pg_upgrade, in upgrades that have the returned option. */
    public String beforePgUpgrade(String command) {
        wrap("pg_restore", "");
        wrap("pg_upgrade", command);
        return "programs=" + programs();
    }

    /** Returns the option for a new release that lacks an extension and its library. */
    public String withoutExtension(String name) {
        for (TestNode node : cluster.nodes()) {
            node.host()
                    .run("sh", "-ec", """
                            rm -rf "$1--sharedir" "$1--pkglibdir"
                            mkdir -p "$1--sharedir/extension" "$1--pkglibdir"
                            ln -s "$("$2/pg_config" --sharedir)"/extension/*.control "$1--sharedir/extension"
                            ln -s "$("$2/pg_config" --pkglibdir)"/* "$1--pkglibdir"
                            rm "$1--sharedir/extension/$3.control" "$1--pkglibdir/$3.so"
                            """, "sh", programs(), node.host().binaries(), name)
                    .orFail("removing " + name);
        }
        wrap("pg_config", "exec echo " + programs() + "$1");
        return "programs=" + programs();
    }

    private void wrap(String program, String command) {
        for (TestNode node : cluster.nodes()) {
            node.host()
                    .run("sh", "-ec", """
                    [ -d "$1" ] || { mkdir "$1" && ln -s "$2"/* "$1"; }
                    rm -f "$1/$3" "$1/hangs"
                    printf '#!/bin/sh\\n%s\\nexec %s "$@"\\n' "$4" "$2/$3" >"$1/$3"
                    chmod +x "$1/$3"
                    """, "sh", programs(), node.host().binaries(), program, command)
                    .orFail("replacing " + program);
        }
    }

    /** Prepares and begins an upgrade, and waits until pg_upgrade hangs in the pause. Its temporary server runs. */
    public void runUntilPgUpgrade(String... options) throws InterruptedException {
        // The test decides how long the pause lasts. A later option replaces an earlier one.
        prepare(Stream.concat(Stream.of(beforePgUpgrade(""), "max_pause=600"), Stream.of(options))
                .toArray(String[]::new));
        TestNode source = source();
        String mark = programs() + "/hangs";
        wrap("pg_restore", """
 case "$*" in *dump_1.custom) touch %s; while [ -e %<s ]; do sleep 0.1; done; esac
 """.formatted(mark));
        begin();
        await("converting");
        Await.until(
                "pg_upgrade hangs", () -> source.host().run("test", "-e", mark).status() == 0);
    }

    public void continuePgUpgrade() {
        cluster.nodes()
                .forEach(node ->
                        node.host().run("rm", "-f", programs() + "/hangs").orFail("rm"));
    }

    /** The system identifier of the primary. */
    public String systemId() throws InterruptedException {
        return Await.value(
                "the primary shows its system identifier",
                () -> cluster.primary().text("SELECT system_identifier FROM pg_control_system()"),
                id -> true);
    }
}
