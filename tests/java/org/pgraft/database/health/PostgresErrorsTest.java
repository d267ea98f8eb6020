package org.pgraft.database.health;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.pgraft.shared.health.ServerState;

/** The hints for the errors with which recovery, replication or a copy ends. */
final class PostgresErrorsTest {
    @Test
    void when_both_attempts_to_connect_fail_for_the_same_reason_then_it_is_shown_once() {
        final String error =
                "connection to server at \"n1\" failed: FATAL:  password authentication failed for user \"postgres\"";
        assertEquals(
                "connecting to the primary: " + error,
                PostgresErrors.replication(error + "\n" + error, "n1")
                        .obstacle()
                        .cause());
    }

    @Test
    void when_the_primary_has_shut_down_then_the_end_of_the_stream_is_described_plainly() {
        final String error = "could not send end-of-streaming message to primary: SSL connection has been closed"
                + " unexpectedly\nno COPY in progress";
        assertEquals(
                "connecting to the primary: the last connection was closed",
                PostgresErrors.replication(error, "n1").obstacle().cause());
    }

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            value = {
                "out of shared memory | The next attempt has a larger lock table.",
                "could not write to file \"pg_wal/xlogtemp.5\": No space left on device | Free disk space on n3.",
                "directory \"/disk/a\" does not exist | Create the directory /disk/a on n3, or mount its disk.",
                "required WAL directory \"pg_wal\" does not exist | Mount the disk of pg_wal on n3.",
                "invalid page in block 5 of relation base/5/7 | SELECT pgraft_reinit('n3') on the primary",
                "the startup process was terminated | After signal 9",
                "something else | Remove the cause"
            })
    void when_recovery_has_failed_then_the_hint_fits_the_error(String error, String hint) {
        final Obstacle found =
                PostgresErrors.recovery("recovery has failed", error).of("n3").obstacle();
        assertTrue(found.hint().contains(hint), found::hint);
    }

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            value = {
                "FATAL: no pg_hba.conf entry for replication connection from host \"10.0.0.3\", user \"repl\", no"
                        + " encryption | Add this line to pg_hba.conf on n1, and run SELECT pg_reload_conf() there:"
                        + " host replication,all repl 10.0.0.3/32 scram",
                "FATAL: no pg_hba.conf entry for replication connection from host \"fd00::3\", user \"repl\", no"
                        + " encryption | repl fd00::3/128",
                "FATAL: pg_hba.conf rejects replication connection for host \"10.0.0.3\", user \"repl\" | Correct the"
                        + " line of pg_hba.conf on n1",
                "FATAL: password authentication failed for user \"repl\" | correct the password",
                "FATAL: password authentication failed for user \"pgraft_member_1f\" | run pgraft join there",
                "connection to server at \"10.0.0.1\", port 5432 failed: fe_sendauth: no password supplied | correct"
                        + " the password",
                "FATAL: role \"repl\" does not exist | Correct the user in pgraft.replication_options on n3.",
                "FATAL: must be superuser or replication role to start walsender | ALTER ROLE",
                "FATAL: number of requested standby connections exceeds max_wal_senders (currently 5) | Increase"
                        + " max_wal_senders on n1",
                "ERROR: replication slot \"pgraft_3_n3\" does not exist | max_replication_slots on n1",
                "ERROR: requested WAL segment 000000010000000000000003 has already been removed | SELECT"
                        + " pgraft_reinit('n3') on the primary",
                "could not write to log segment 5: No space left on device | Free disk space on n3.",
                "could not translate host name \"db1\" to address: Name or service not known | Correct the name"
                        + " resolution on n3.",
                "connection to server at \"10.0.0.1\", port 5432 failed: Connection refused | Check that PostgreSQL"
                        + " runs on n1",
                "connection to server at \"10.0.0.1\", port 5432 failed: timeout expired | no firewall blocks its port",
                "FATAL: the database system is starting up | Wait.",
                "server does not support SSL, but SSL was required | Compare the parameters for SSL",
                "highest timeline 3 of the primary is behind recovery timeline 4 | SELECT pgraft_reinit('n3') on the"
                        + " primary",
                "something else | SELECT * FROM pgraft_check_replication() on n3"
            })
    void when_a_standby_does_not_stream_then_the_hint_fits_the_error(String error, String hint) {
        final Obstacle found = PostgresErrors.replication(error, "n1").of("n3").obstacle();
        assertEquals("connecting to the primary: " + error, found.cause());
        assertTrue(found.hint().contains(hint), found::hint);
    }

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            value = {
                "COPYING | copying the primary, 10 % | Wait until the copy is complete.",
                "REWINDING | counting the commits that the primary does not have | Wait until the server has"
                        + " restarted.",
                "FAILED | copying the primary has failed: the copy needs 900 MB of free disk space in \"/data\" | Free"
                        + " disk space on n3.",
                "FAILED | copying the primary has failed: the primary cannot read all files in its data directory: x |"
                        + " On n1, correct the owner",
                "FAILED | copying the primary has failed: the primary runs PostgreSQL 17, this server PostgreSQL 16 |"
                        + " Install PostgreSQL 17 on n3.",
                "FAILED | copying the primary has failed: FATAL: password authentication failed for user \"x\" |"
                        + " correct the password",
                "FAILED | copying the primary has failed: something else | Correct the problem."
            })
    void when_a_copy_fails_then_the_hint_fits_the_error(ServerState state, String text, String hint) {
        final Condition found = PostgresErrors.rebuild(new Condition(state, new Obstacle(text, "")), "n1")
                .of("n3");
        assertEquals(state, found.state());
        assertEquals(text, found.obstacle().cause());
        assertTrue(found.obstacle().hint().contains(hint), found::toString);
    }
}
