package org.pgraft.harness;

import java.sql.Connection;
import java.sql.PreparedStatement;
import java.sql.ResultSet;
import java.sql.ResultSetMetaData;
import java.sql.SQLException;
import java.util.ArrayList;
import java.util.List;

/** A database session. Values are returned in PostgreSQL's text format. Not thread-safe. */
public final class Session implements AutoCloseable {
    private final Connection connection;

    public Session(Connection connection) {
        this.connection = connection;
    }

    public Connection connection() {
        return connection;
    }

    /** Runs a statement and returns its rows; commands return no rows. */
    public List<List<String>> rows(String sql, Object... arguments) throws SQLException {
        try (PreparedStatement statement = connection.prepareStatement(sql)) {
            for (int i = 0; i < arguments.length; i++) {
                statement.setObject(i + 1, arguments[i]);
            }
            List<List<String>> rows = new ArrayList<>();
            if (!statement.execute()) {
                return rows;
            }
            try (ResultSet result = statement.getResultSet()) {
                ResultSetMetaData meta = result.getMetaData();
                while (result.next()) {
                    List<String> row = new ArrayList<>();
                    for (int i = 1; i <= meta.getColumnCount(); i++) {
                        row.add(result.getString(i));
                    }
                    rows.add(row);
                }
            }
            return rows;
        }
    }

    /**
     * Runs a statement that returns exactly one value.
     *
     * @throws IllegalStateException if it does not, so that {@link Await} tries again: the state of a cluster is
     *     unknown for moments
     */
    public String text(String sql, Object... arguments) throws SQLException {
        List<List<String>> rows = rows(sql, arguments);
        if (rows.size() != 1 || rows.get(0).size() != 1) {
            throw new IllegalStateException("expected one value, got " + rows + " from: " + sql);
        }
        return rows.get(0).get(0);
    }

    /** Runs a statement that returns exactly one boolean, not null. */
    public boolean truth(String sql, Object... arguments) throws SQLException {
        return switch (String.valueOf(text(sql, arguments))) {
            case "t" -> true;
            case "f" -> false;
            default -> throw new IllegalStateException("neither true nor false: " + sql);
        };
    }

    /** Runs a statement that returns exactly one integer, not null. */
    public long number(String sql, Object... arguments) throws SQLException {
        return Long.parseLong(text(sql, arguments));
    }

    /** Runs a statement and ignores its result. */
    public void run(String sql, Object... arguments) throws SQLException {
        rows(sql, arguments);
    }

    /**
     * Runs a statement that must fail.
     *
     * @return the error
     * @throws AssertionError if the statement succeeds
     */
    public SQLException failure(String sql, Object... arguments) {
        try {
            throw new AssertionError("expected an error, got " + rows(sql, arguments) + " from: " + sql);
        } catch (SQLException e) {
            return e;
        }
    }

    @Override
    public void close() throws SQLException {
        connection.close();
    }
}
