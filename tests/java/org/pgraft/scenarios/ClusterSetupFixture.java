package org.pgraft.scenarios;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.io.TempDir;
import org.pgraft.harness.Command;
import org.pgraft.harness.Output;

/** The files of two servers, n1 and n2, on which {@code pgraft_cluster setup} runs. Needs no server. */
abstract class ClusterSetupFixture {
    private static final String MEMBERS = "n1=10.0.0.1 n2=10.0.0.2:7002 n3=[fd00::3]:7003";

    /** Replaces the functions that need a server, root or a network. The server stores its password in a file. */
    private static final String SERVER = """
        . "$1/lib.sh"
        for part in output nodes local servers certificates machine credentials setup; do . "$1/cluster_$part.sh"; done
        directory=$2 MEMBER_FILES=$2/pgraft UNITS=$2/units
        shift 2
        begin_output
        check_addresses() { :; }
        check_port() { :; }
        find_missing_members() { :; }
        check_secret() { :; }
        running_primary() { :; }
        responds() { [ "$2" = "$(cat "$directory/used_port" 2>/dev/null)" ]; }
        find_local_server() {
        	DATA=$directory CONFIG=$directory BINDIR=/nowhere RUN_USER=$(id -un)
        	UNIT=orders.service RESTART='systemctl restart orders'
        }
        setting() {
        	{ sed -nE "s/^$1 = '(.*)'.*/\\1/p" \\
        		"$CONFIG"/{postgresql,pgraft,conf.d/*,postgresql.auto,later}.conf 2>/dev/null || true; } |
        		tail -n 1 | grep . || [[ $1 != pgraft.* ]]
        }
        quick() {
        	local name=${2#*name = ?}
        	if [[ $2 == *sourcefile* ]]; then
        		grep -ls "^${name%%[^a-z_]*} = " "$CONFIG"/{postgresql,pgraft,conf.d/*,later}.conf | tail -n 1
        	elif [[ $2 == *datallowconn* ]]; then
        		[ ! -e "$directory/unlogged" ] || echo '%61|a'
        	elif [[ $2 == *rolpassword* ]]; then
        		if [ -e "$directory/password" ]; then echo 'f|f'; else echo 'f|t'; fi
        	fi
        }
        sql() { cat "$directory/unlogged"; }
        run() { echo "$*" >>"$directory/commands"; }
        password_file() { echo "$directory/pgpass"; }
        set_password() { echo "$PASSWORD" >"$directory/password"; }
        systemctl() { :; }
        command_setup "$@"
        """;

    @TempDir
    Path parent;

    @BeforeEach
    void createServers() throws Exception {
        for (String name : List.of("n1", "n2")) {
            Path server = Files.createDirectory(parent.resolve(name));
            Files.writeString(server.resolve("postgresql.conf"), """
                port = '5432'
                unix_socket_directories = '/run/postgresql'
                hba_file = '%s/pg_hba.conf'
                listen_addresses = 'localhost'
                shared_preload_libraries = 'pg_stat_statements'\
                """.formatted(server));
            Files.writeString(server.resolve("pg_hba.conf"), "local all all peer\n");
            Files.writeString(
                    server.resolve("postgresql.auto.conf"),
                    "# Do not edit\nlisten_addresses = 'localhost'\nwork_mem = '8MB'\n");
        }
    }

    List<String> command(String name, String... options) {
        List<String> command = new ArrayList<>(List.of(
                "bash",
                "-euo",
                "pipefail",
                "-c",
                SERVER,
                "pgraft_cluster",
                Path.of("tools").toAbsolutePath().toString(),
                parent.resolve(name).toString(),
                name));
        command.addAll(List.of(MEMBERS.split(" ")));
        command.addAll(List.of(options));
        return command;
    }

    Output setup(String name, String... options) {
        return Command.run(command(name, options));
    }

    /** The secret in the output of the first machine. */
    static String secret(String shown) {
        return shown.lines()
                .filter(line -> line.matches("  [0-9a-f]{32}"))
                .findFirst()
                .orElseThrow()
                .strip();
    }

    /** Runs the command in a terminal, and answers its questions, one per line. */
    Output answer(String answers, String name) {
        List<String> command = new ArrayList<>(List.of("bash", "-c", """
            printf '%s\n' "$1" | SHELL=$BASH script -qec "$(printf '%q ' "${@:2}")" /dev/null
            """, "bash", answers));
        command.addAll(command(name));
        return Command.run(command);
    }

    /** As {@link #answer}, but presses Ctrl+C at the last question. */
    Output interrupt(String name) {
        List<String> command = new ArrayList<>(List.of(
                "timeout",
                "60",
                "bash",
                "-c",
                """
                { until grep -qs 'y/N' "$1"; do sleep 0.05; done; printf '\\003'; } |
                    SHELL=$BASH script -qfec "$(printf '%q ' "${@:2}")" "$1"
                """,
                "bash",
                parent.resolve("typescript").toString()));
        command.addAll(command(name));
        return Command.run(command);
    }

    String read(String file) throws Exception {
        return Files.readString(parent.resolve(file));
    }

    /** The contents of all files of a server. */
    Map<String, String> files(String name) throws Exception {
        Map<String, String> files = new TreeMap<>();
        try (Stream<Path> all = Files.walk(parent.resolve(name))) {
            for (Path file : all.filter(Files::isRegularFile).toList()) {
                files.put(file.toString(), Files.readString(file));
            }
        }
        return files;
    }
}
