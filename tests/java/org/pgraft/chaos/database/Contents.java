package org.pgraft.chaos.database;

import java.sql.SQLException;
import java.util.Arrays;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;
import org.pgraft.harness.Session;

/**
 * The data that the clients change, at the end of a round. Every write adds its number to a table, whatever else it
 * does.
 *
 * @param numbers the numbers of all writes
 * @param appended the numbers of the writes that append to a list
 * @param lists the lists by their ids
 * @param wrongBalances accounts whose balance differs from the sum of their transfers
 */
record Contents(
        Set<Integer> numbers, Set<Integer> appended, Map<Integer, List<Integer>> lists, List<String> wrongBalances) {
    static final int ACCOUNTS = 10;
    static final int LISTS = 3;
    static final int BALANCE = 100;

    /** Deletes all data of the previous round. */
    static void reset(Session session) throws SQLException {
        session.run("DROP SCHEMA IF EXISTS chaos CASCADE");
        session.run("CREATE SCHEMA chaos");
        session.run("CREATE TABLE chaos.writes (number int PRIMARY KEY, kind text, payer int, payee int, amount int)");
        session.run("CREATE TABLE chaos.accounts AS SELECT id, " + BALANCE + " AS balance FROM generate_series(1, "
                + ACCOUNTS + ") id");
        session.run("CREATE TABLE chaos.lists AS SELECT id, '{}'::int[] AS numbers FROM generate_series(1, " + LISTS
                + ") id");
    }

    static Contents read(Session session) throws SQLException {
        Set<Integer> numbers = new HashSet<>();
        Set<Integer> appended = new HashSet<>();
        for (List<String> row : session.rows("SELECT number, kind FROM chaos.writes")) {
            numbers.add(Integer.parseInt(row.get(0)));
            if (row.get(1).equals(Transaction.Kind.APPEND.name())) {
                appended.add(Integer.parseInt(row.get(0)));
            }
        }
        Map<Integer, List<Integer>> lists = new HashMap<>();
        for (List<String> row : session.rows("SELECT id, numbers::text FROM chaos.lists")) {
            lists.put(Integer.parseInt(row.get(0)), parseList(row.get(1)));
        }
        List<String> wrong = session.rows("""
            SELECT id, balance FROM chaos.accounts WHERE balance <> ? + (
              SELECT coalesce(sum(CASE id WHEN payee THEN amount ELSE -amount END), 0)
              FROM chaos.writes WHERE id IN (payer, payee))\
            """, BALANCE).stream()
                .map(row -> "account " + row.get(0) + ": " + row.get(1))
                .toList();
        return new Contents(numbers, appended, lists, wrong);
    }

    /** The numbers as in PostgreSQL's text format, but with a comma at the end. */
    static String text(List<Integer> numbers) {
        return numbers.stream().map(number -> number + ",").collect(Collectors.joining("", "{", ""));
    }

    /** Whether an array in PostgreSQL's text format is the beginning of a {@link #text}. */
    static boolean isBeginning(String array, String text) {
        return length(array) == 0 || text.startsWith(array.replace('}', ','));
    }

    /** Number of elements of an array in PostgreSQL's text format. */
    static int length(String text) {
        return text.length() == 2
                ? 0
                : (int) text.chars().filter(character -> character == ',').count() + 1;
    }

    /** Parses an array in PostgreSQL's text format. */
    static List<Integer> parseList(String text) {
        String inner = text.substring(1, text.length() - 1);
        return inner.isEmpty()
                ? List.of()
                : Arrays.stream(inner.split(",")).map(Integer::valueOf).toList();
    }
}
