package org.pgraft.chaos.database;

import java.sql.SQLException;
import java.util.Random;
import java.util.Set;
import org.pgraft.chaos.Operation.Outcome;
import org.pgraft.chaos.database.Transaction.Kind;
import org.pgraft.chaos.database.Transaction.Source;
import org.pgraft.harness.Session;
import org.postgresql.util.PSQLException;

/** A client that runs random transactions, and connects again when its session ends. */
final class DatabaseClient implements Runnable {
    /** Time between two transactions, so that the clients leave some CPU time to the servers. */
    private static final int PAUSE_MILLIS = 10;

    /**
     * Time after a transaction that failed, and before connecting again. Most of these cannot succeed until another
     * server is elected.
     */
    private static final int RETRY_MILLIS = 200;

    /**
     * In a long outage, applications wait up to this time, because each attempt starts a process on each server. The
     * other clients must not miss a server that answers only for a moment.
     */
    private static final int RETRY_MILLIS_MAX = 2_000;

    /** Errors that faults, cancels and concurrent transactions cause, in addition to those of class 08. */
    private static final Set<String> EXPECTED = Set.of(
            "57P01", "57P02", "57P03", // shutdown, restart after a crash, no primary
            "53100", // full disk
            "57014", // canceled, or statement_timeout
            "25006", "0A000", // not possible on a standby
            "40001", "40P01"); // conflicts

    /** What a client does. */
    enum Type {
        /** It uses the primary, as applications do. */
        APPLICATION,
        /** It always connects to the same server, whatever it is. */
        STICKY,
        /** It only reads from the primary. So it never waits for standbys, and can see commits that wait. */
        READER
    }

    /** Opens a session. */
    interface Connector {
        Session open() throws SQLException;
    }

    private final int number;
    private final Connector connector;
    private final Type type;
    private final Random random;
    private final TransactionHistory history;
    private volatile boolean stopped;

    /** A prepared transaction that is not yet committed, or null. */
    private Transaction prepared;

    /** Whether COMMIT PREPARED may already have succeeded. */
    private boolean maybeCommitted;

    /** With assertions, PostgreSQL 18 itself cannot recover some prepared transactions; see two_phase.c. */
    private boolean mayPrepare;

    DatabaseClient(int number, Connector connector, Type type, Random random, TransactionHistory history) {
        this.number = number;
        this.connector = connector;
        this.type = type;
        this.random = random;
        this.history = history;
    }

    void stop() {
        stopped = true;
    }

    @Override
    public void run() {
        int failures = 0;
        while (!finished()) {
            try (Session session = connector.open()) {
                failures = 0;
                mayPrepare = type != Type.STICKY
                        && session.text("SHOW debug_assertions").equals("off");
                session.run("SET synchronous_commit = "
                        + (random.nextBoolean() ? "on" : random.nextBoolean() ? "off" : "local"));
                session.run("SET statement_timeout = " + (random.nextInt(4) == 0 ? random.nextInt(5, 200) : 0));
                while (!finished()) {
                    step(session);
                    Thread.sleep(PAUSE_MILLIS);
                }
            } catch (SQLException e) {
                check(e);
                failures++;
                pause(type == Type.APPLICATION ? Math.min(failures * RETRY_MILLIS, RETRY_MILLIS_MAX) : RETRY_MILLIS);
            } catch (InterruptedException e) {
                return;
            }
        }
    }

    private boolean finished() {
        return stopped && prepared == null;
    }

    private void pause(int millis) {
        try {
            Thread.sleep(millis);
        } catch (InterruptedException e) {
            stopped = true;
            prepared = null;
        }
    }

    private void check(SQLException e) {
        String state = String.valueOf(e.getSQLState());
        if (!EXPECTED.contains(state) && !state.startsWith("08")) {
            history.addUnexpectedError("client " + number + ": " + state + " " + e.getMessage());
        }
    }

    private void step(Session session) throws SQLException {
        if (prepared != null) {
            commitPrepared(session);
            return;
        }
        // the first four only read
        switch (random.nextInt(type == Type.READER ? 4 : 10)) {
            case 0, 1 -> read(session, Kind.READ_SUM, 0, "SELECT sum(balance), " + Source.SQL + " FROM chaos.accounts");
            case 2, 3 -> {
                int list = random.nextInt(Contents.LISTS) + 1;
                read(
                        session,
                        Kind.READ_LIST,
                        list,
                        "SELECT numbers::text, " + Source.SQL + " FROM chaos.lists WHERE id = " + list);
            }
            case 4, 5 -> write(session, Kind.TRANSFER);
            case 6 -> write(session, Kind.INSERT);
            case 7 -> write(session, mayPrepare && random.nextBoolean() ? Kind.PREPARED : Kind.BLOCK);
            default -> write(session, Kind.APPEND);
        }
    }

    private void read(Session session, Kind kind, int list, String sql) throws SQLException {
        long invoked = System.nanoTime();
        try {
            var row = session.rows(sql).get(0);
            add(kind, 0, list, invoked, Outcome.OK, Source.parse(row.get(1)), row.get(0));
        } catch (SQLException e) {
            add(kind, 0, list, invoked, Outcome.FAILED, Source.UNKNOWN, e.toString());
            continueOrThrow(e);
        }
    }

    private void write(Session session, Kind kind) throws SQLException {
        int added = history.nextNumber();
        int list = kind == Kind.APPEND ? random.nextInt(Contents.LISTS) + 1 : 0;
        Source source = Source.UNKNOWN;
        long committing = 0;
        try {
            if (kind == Kind.BLOCK) {
                committing = System.nanoTime();
                session.run(
                        "DO $$ BEGIN INSERT INTO chaos.writes VALUES (" + added + ", '" + kind + "'); COMMIT; END $$");
            } else {
                session.run("BEGIN ISOLATION LEVEL "
                        + (type == Type.APPLICATION && random.nextBoolean() ? "SERIALIZABLE" : "READ COMMITTED"));
                source = change(session, kind, added, list);
                committing = System.nanoTime();
                session.run(kind == Kind.PREPARED ? "PREPARE TRANSACTION 'chaos " + added + "'" : "COMMIT");
            }
            Transaction done =
                    new Transaction(number, kind, added, list, committing, System.nanoTime(), Outcome.OK, source, "");
            if (kind == Kind.PREPARED) {
                prepared = done;
                maybeCommitted = false;
            } else {
                history.add(done);
            }
        } catch (SQLException e) {
            // in a block, the error can follow the commit
            boolean failed = committing == 0 || isRejected(e) && kind != Kind.BLOCK;
            add(
                    kind,
                    added,
                    list,
                    committing == 0 ? System.nanoTime() : committing,
                    failed ? Outcome.FAILED : Outcome.UNKNOWN,
                    source,
                    e.toString());
            continueOrThrow(e);
            // also after COMMIT, because the timeout can cancel it before it runs
            session.run("ROLLBACK");
        }
    }

    private Source change(Session session, Kind kind, int added, int list) throws SQLException {
        int payer = kind == Kind.TRANSFER ? random.nextInt(Contents.ACCOUNTS) + 1 : 0;
        int payee = kind == Kind.TRANSFER ? payer % Contents.ACCOUNTS + 1 : 0;
        int amount = random.nextInt(10);
        String source = session.text(
                "INSERT INTO chaos.writes VALUES (?, ?, ?, ?, ?) RETURNING " + Source.SQL,
                added,
                kind.name(),
                payer,
                payee,
                amount);
        if (kind == Kind.TRANSFER) {
            session.run("UPDATE chaos.accounts SET balance = balance - ? WHERE id = ?", amount, payer);
            session.run("UPDATE chaos.accounts SET balance = balance + ? WHERE id = ?", amount, payee);
        } else if (kind == Kind.APPEND) {
            session.run("UPDATE chaos.lists SET numbers = numbers || ?::int WHERE id = ?", added, list);
        }
        return Source.parse(source);
    }

    /** A prepared transaction survives the failure of the primary, so it can be committed in another session. */
    private void commitPrepared(Session session) throws SQLException {
        long invoked = System.nanoTime();
        try {
            session.run("COMMIT PREPARED 'chaos " + prepared.number() + "'");
            finishPrepared(invoked, Outcome.OK, "");
        } catch (SQLException e) {
            if ("42704".equals(e.getSQLState())) {
                // Without an earlier attempt, the prepared transaction is lost. The row is missing, so the check
                // reports it.
                finishPrepared(invoked, maybeCommitted ? Outcome.UNKNOWN : Outcome.OK, e.toString());
                return;
            }
            if ("55000".equals(e.getSQLState())) {
                // The server has not ended this client's previous session yet, which may still commit.
                pause(RETRY_MILLIS);
                return;
            }
            maybeCommitted |= !isRejected(e);
            continueOrThrow(e);
        }
    }

    private void finishPrepared(long invoked, Outcome outcome, String result) {
        add(Kind.PREPARED, prepared.number(), 0, invoked, outcome, Source.UNKNOWN, result);
        prepared = null;
    }

    private void add(Kind kind, int added, int list, long invoked, Outcome outcome, Source source, String result) {
        history.add(new Transaction(number, kind, added, list, invoked, System.nanoTime(), outcome, source, result));
    }

    /** An error of severity ERROR means that the transaction was rolled back. After others, its outcome is unknown. */
    private static boolean isRejected(SQLException e) {
        return e instanceof PSQLException error
                && error.getServerErrorMessage() != null
                && "ERROR".equals(error.getServerErrorMessage().getSeverity());
    }

    private void continueOrThrow(SQLException e) throws SQLException {
        // on a fenced server, the session would wait again
        if (!isRejected(e) || "57P03".equals(e.getSQLState())) {
            throw e;
        }
        check(e);
        pause(RETRY_MILLIS);
    }
}
