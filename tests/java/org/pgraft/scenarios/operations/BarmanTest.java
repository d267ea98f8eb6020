package org.pgraft.scenarios.operations;

import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assumptions.assumeFalse;
import static org.pgraft.scenarios.MachinesFixture.assertContains;

import java.util.function.Function;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.pgraft.docs.Examples;
import org.pgraft.harness.Await;
import org.pgraft.harness.NodeHost;
import org.pgraft.harness.TestNode;

/** Barman with the settings and commands of the guide. A script stands in for SSH. */
@Tag("long")
@Tag("timing") // a restore starts Barman for each WAL file, which needs the whole machine
final class BarmanTest extends BackupFixture {
    private static final String GUIDE = "back-up-the-database.md";

    private static final String SSH = """
            #!/bin/sh
            while :; do
              case $1 in
                -o) shift 2 ;;
                -* | *@* | '') shift ;;
                *) break ;;
              esac
            done
            sh -c "$*" || exit
            [ ! -e "${0%/*}/answers-are-lost" ] || exit 255
            """;

    @Test
    void when_barman_has_the_backups_then_they_are_restored_with_the_wal_from_before_and_after_a_failover()
            throws Exception {
        start();
        createTablespace("fast");
        sql("ALTER TABLE orders SET TABLESPACE fast");
        setUpBarman();
        run("barman backup --wait orders");

        // Barman has the first file, but the primary does not know it. It lacks the second, and the incomplete third.
        final TestNode old = cluster.primary();
        shell("touch " + backups + "/answers-are-lost");
        order("map");
        final String repeated = old.text("SELECT pg_walfile_name(pg_switch_wal())");
        order("rope");
        sql("SELECT pg_switch_wal()");
        order("stove");
        Await.until("Barman has " + repeated, () -> run("ls orders/incoming").contains(repeated));
        cluster.kill(old);
        shell("rm " + backups + "/answers-are-lost");
        final TestNode next = cluster.successorOf(old);
        final String time = order("lamp");
        cluster.start(old);
        Await.until("Barman refuses the file", () -> next.logged("already existing file '" + repeated) > 0);
        run("barman archive-wal orders");
        archiveOrder("mistake");
        run("barman archive-wal orders; barman check orders");
        cluster.awaitRecordedQuorum();

        final String first = fetch("first", Examples.block(GUIDE, "barman recover"));
        final String output = restore(time, first);
        assertFalse(output.contains("no manifest"), output);
        assertOrders("boat lamp map rope stove tent");
        shell("rm " + backups + "/first/global/pg_filenode.map");
        assertRefused("pg_verifybackup", time, first);

        // This method writes no manifest. Without --get-wal, Barman also puts the WAL into the directory.
        run("sed -i 's/^backup_method.*/backup_method = rsync\\nssh_command = ssh postgres@primary/' barman.conf");
        run("barman backup --wait orders");
        order("knife");
        final String second =
                fetch("second", Examples.block(GUIDE, "barman recover").replace("--get-wal", ""));
        assertContains(restore("--latest", second), "has no manifest");
        assertOrders("boat knife lamp map rope stove tent");
    }

    private void setUpBarman() throws Exception {
        final String program = shell("command -v barman || true");
        assumeFalse(program.isEmpty(), "Barman is not installed");
        final TestNode primary = cluster.primary();
        final String servers = "host=" + each(NodeHost::address) + " port=" + each(NodeHost::serverPort);
        final String general =
                """
                [barman]
                barman_user = %s
                barman_home = %2$s
                log_file = %2$s/barman.log
                path_prefix = %3$s
                immediate_checkpoint = true
                """.formatted(shell("id -un"), backups, primary.host().binaries());
        primary.write(
                backups + "/barman.conf",
                general + Examples.block(GUIDE, "backup_method").replaceFirst("host=\\S+", servers));
        primary.write(backups + "/barman", "#!/bin/sh\nexec " + program + " -c " + backups + "/barman.conf \"$@\"\n");
        primary.write(backups + "/ssh", SSH);
        run("chmod +x barman ssh");
        sql("CREATE ROLE barman LOGIN SUPERUSER");
        configure(setting("archive_command='barman"), setting("restore_command='barman"));
        archiveOrder("boat");
        run("barman archive-wal orders");
    }

    private String each(Function<NodeHost, Object> part) {
        return cluster.nodes().stream()
                .map(node -> part.apply(node.host()).toString())
                .collect(Collectors.joining(","));
    }

    private String setting(String start) {
        return Examples.code(GUIDE, start).replace("'", "").replaceFirst("=", "=PATH=" + backups + ":\\$PATH ");
    }

    /** Returns the option for the restore. */
    private String fetch(String name, String command) {
        final String directory = backups + "/" + name;
        run(command.replace("/var/lib/postgresql/fetched", directory + " --tablespace=fast:" + directory + "-fast"));
        return "--backup=" + directory;
    }

    private String run(String script) {
        return shell("cd " + backups + "; PATH=$PWD:$PATH; " + script);
    }
}
