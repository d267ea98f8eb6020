package org.pgraft.fauxdb.storage;

import de.bwaldvogel.mongo.exception.MongoServerError;
import java.sql.SQLException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.pgraft.fauxdb.bson.Code;

/**
 * The users who have logged in, with the keys for their sessions in PostgreSQL. These are only in memory. Thread-safe.
 */
public final class Accounts {
    /** Drivers open many connections at once. PostgreSQL is asked only for the first of them. */
    private static final Duration ADMISSION_TIME = Duration.ofSeconds(1);

    /** Without a review for this long, nobody knows whether a user still has access. */
    private static final Duration REVIEW_TIME = Duration.ofSeconds(30);

    private record Admitted(Account account, long nanos) {}

    private final Map<String, Admitted> current = new ConcurrentHashMap<>();
    private final Map<String, Object> locks = new ConcurrentHashMap<>();
    private final Connector connector;
    private final Consumer<Account> closeSessions;
    private volatile long reviewedNanos = System.nanoTime();

    Accounts(Connector connector, Consumer<Account> closeSessions) {
        this.connector = connector;
        this.closeSessions = closeSessions;
    }

    /**
     * Adds a user whose proof was right, if PostgreSQL admits it, too.
     *
     * @throws SqlFailure if it does not
     */
    public void admit(Account account) {
        synchronized (locks.computeIfAbsent(account.name(), name -> new Object())) {
            Admitted last = current.get(account.name());
            boolean same = last != null && last.account.equals(account);
            if (same && System.nanoTime() - last.nanos < ADMISSION_TIME.toNanos()) {
                return;
            }
            try {
                connector.session(account).close();
            } catch (SQLException e) {
                SqlFailure failure = new SqlFailure(e);
                // A server that is full or restarts says nothing about the user.
                if (!same || failure.isRefusedLogin()) {
                    throw failure;
                }
            }
            current.put(account.name(), new Admitted(account, System.nanoTime()));
            if (last != null && !same) {
                closeSessions.accept(last.account);
            }
        }
    }

    /** False after the role has lost its access, or has got another password. */
    public boolean isValid(Account account) {
        Admitted admitted = current.get(account.name());
        long now = System.nanoTime();
        return admitted != null
                && admitted.account.equals(account)
                && Math.min(now - reviewedNanos, now - admitted.nanos) < REVIEW_TIME.toNanos();
    }

    /** The error for a command of a user who has lost its access. */
    public static MongoServerError loggedOut(String name) {
        return Code.Unauthorized.error("user \"" + name + "\" must log in again");
    }

    Account require(String name) {
        Admitted admitted = current.get(name);
        if (admitted == null) {
            throw loggedOut(name);
        }
        return admitted.account;
    }

    /** Removes the users who could not log in again, closes their sessions, and returns their names. */
    public List<String> review(Supplier<Work> connection) {
        List<Admitted> all = List.copyOf(current.values());
        List<String> ended = new ArrayList<>();
        if (all.isEmpty()) {
            return ended;
        }
        try (Work work = connection.get()) {
            Object names = all.stream().map(user -> user.account.name()).toArray(String[]::new);
            List<String> secrets =
                    work.query(Sql.of("SELECT fauxdb.password(unnest(?::text[]))", names), row -> row.getString(1));
            for (int i = 0; i < all.size(); i++) {
                Account account = all.get(i).account;
                if (!account.secret().equals(secrets.get(i)) && current.remove(account.name(), all.get(i))) {
                    closeSessions.accept(account);
                    ended.add(account.name());
                }
            }
            reviewedNanos = System.nanoTime();
            // A running statement does not notice that its connection is closed.
            ended.forEach(name -> work.execute(Sql.of("SELECT fauxdb.end_sessions(?)", name)));
        }
        return ended;
    }
}
