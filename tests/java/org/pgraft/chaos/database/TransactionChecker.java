package org.pgraft.chaos.database;

import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Set;
import java.util.TreeMap;
import org.pgraft.chaos.Operation.Outcome;
import org.pgraft.chaos.Violation;
import org.pgraft.chaos.database.Transaction.Kind;

/** Compares what the clients saw with the data at the end of a round. */
final class TransactionChecker {
    private static final int SHOWN_MAX = 20;

    private TransactionChecker() {}

    static List<Violation> check(List<Transaction> history, Contents end) {
        List<Violation> violations = new ArrayList<>();
        checkOutcomes(history, end, violations);
        checkSums(history, end, violations);
        checkLists(history, end, violations);
        checkPrimaries(history, violations);
        return violations;
    }

    /** Acknowledged writes must be kept, and rejected ones must have no effect. */
    private static void checkOutcomes(List<Transaction> history, Contents end, List<Violation> violations) {
        List<Transaction> writes =
                history.stream().filter(each -> each.number() > 0).toList();
        report(
                violations,
                "acknowledged commits",
                "lost",
                writes.stream()
                        .filter(each -> each.ok() && !end.numbers().contains(each.number()))
                        .toList());
        report(
                violations,
                "rejected commits",
                "took effect",
                writes.stream()
                        .filter(each -> each.outcome() == Outcome.FAILED
                                && end.numbers().contains(each.number()))
                        .toList());
    }

    /** Transfers are atomic on all servers, so every read must return the same sum. */
    private static void checkSums(List<Transaction> history, Contents end, List<Violation> violations) {
        String expected = Integer.toString(Contents.ACCOUNTS * Contents.BALANCE);
        report(
                violations,
                "sums",
                "returned a sum other than " + expected,
                history.stream()
                        .filter(each -> each.kind() == Kind.READ_SUM
                                && each.ok()
                                && !each.result().equals(expected))
                        .toList());
        end.wrongBalances()
                .forEach(wrong -> violations.add(new Violation("sums", "does not match its transfers: " + wrong)));
    }

    /**
     * Lists only grow. So every list that the primary returned must be the beginning of the final list, and contain
     * everything that was acknowledged before the read began. A standby may return commits that are lost later, and may
     * lag behind.
     */
    private static void checkLists(List<Transaction> history, Contents end, List<Violation> violations) {
        Set<Integer> seen = new HashSet<>();
        end.lists()
                .forEach((id, numbers) -> numbers.forEach(number -> {
                    if (!seen.add(number)) {
                        violations.add(new Violation("lists", "list " + id + " has " + number + " twice"));
                    }
                }));
        Set<Integer> missing = new HashSet<>(end.appended());
        missing.removeAll(seen);
        seen.removeAll(end.appended());
        if (!missing.isEmpty() || !seen.isEmpty()) {
            violations.add(new Violation(
                    "lists",
                    "a transaction took effect only in part: only in the table " + missing + ", only in a list "
                            + seen));
        }
        Map<Integer, String> texts = new HashMap<>();
        Map<Integer, Integer> positions = new HashMap<>();
        end.lists().forEach((id, numbers) -> {
            texts.put(id, Contents.text(numbers));
            for (int i = 0; i < numbers.size(); i++) {
                positions.put(numbers.get(i), i);
            }
        });
        List<Transaction> wrong = new ArrayList<>();
        List<Transaction> stale = new ArrayList<>();
        for (Map.Entry<Integer, String> list : texts.entrySet()) {
            NavigableMap<Long, Integer> lengths = acknowledgedLengths(history, list.getKey(), positions);
            for (Transaction read : history) {
                if (read.kind() != Kind.READ_LIST
                        || !read.ok()
                        || !read.source().primary()
                        || read.list() != list.getKey()) {
                    continue;
                }
                if (!Contents.isBeginning(read.result(), list.getValue())) {
                    wrong.add(read);
                }
                Map.Entry<Long, Integer> earlier = lengths.lowerEntry(read.invoked());
                if (earlier != null && Contents.length(read.result()) < earlier.getValue()) {
                    stale.add(read);
                }
            }
        }
        report(violations, "lists", "returned numbers that were lost or reordered later", wrong);
        report(violations, "stale reads", "missed an acknowledged commit", stale);
    }

    /** Returns how long a list was at least when its appends were acknowledged, by time. */
    private static NavigableMap<Long, Integer> acknowledgedLengths(
            List<Transaction> history, int list, Map<Integer, Integer> positions) {
        NavigableMap<Long, Integer> lengths = new TreeMap<>();
        int longest = 0;
        for (Transaction append : history.stream()
                .filter(each -> each.kind() == Kind.APPEND && each.ok() && each.list() == list)
                .sorted(Comparator.comparingLong(Transaction::returned))
                .toList()) {
            longest = Math.max(longest, positions.getOrDefault(append.number(), -1) + 1);
            lengths.put(append.returned(), longest);
        }
        return lengths;
    }

    /**
     * A timeline has one primary. When the primary of a later timeline has answered a client, an earlier one must not
     * answer requests that begin afterwards.
     */
    private static void checkPrimaries(List<Transaction> history, List<Violation> violations) {
        List<Transaction> answers = history.stream()
                .filter(each -> each.ok() && each.source().primary())
                .toList();
        Map<Long, Transaction> first = new HashMap<>();
        for (Transaction answer : answers) {
            Transaction known = first.merge(
                    answer.source().timeline(),
                    answer,
                    (one, other) -> one.returned() <= other.returned() ? one : other);
            if (!known.source().equals(answer.source())) {
                violations.add(new Violation("primaries", "two primaries on one timeline:\n" + known + "\n" + answer));
            }
        }
        report(
                violations,
                "primaries",
                "were answered by a primary after a later one had answered",
                answers.stream()
                        .filter(answer -> first.values().stream()
                                .anyMatch(later -> later.source().timeline()
                                                > answer.source().timeline()
                                        && later.returned() < answer.invoked()))
                        .toList());
    }

    private static void report(List<Violation> violations, String check, String what, List<Transaction> wrong) {
        if (!wrong.isEmpty()) {
            StringBuilder text = new StringBuilder(wrong.size() + " transactions " + what + ":");
            wrong.stream().limit(SHOWN_MAX).forEach(each -> text.append('\n').append(each));
            violations.add(new Violation(check, text.toString()));
        }
    }
}
