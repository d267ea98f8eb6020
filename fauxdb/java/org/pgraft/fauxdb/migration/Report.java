package org.pgraft.fauxdb.migration;

import de.bwaldvogel.mongo.exception.MongoServerException;
import java.io.PrintStream;
import java.util.Map;
import java.util.TreeMap;
import org.bson.BsonDocument;
import org.bson.BsonValue;

/** The problems that a check has found. Equal problems are counted, and keep their first example. */
final class Report {
    private static final int MAX_PROBLEMS = 1000;
    private static final int MAX_LENGTH = 300;

    private record Cases(long count, String example) {}

    private final Map<String, Cases> problems = new TreeMap<>();
    private long omitted;

    void add(Object subject, String problem) {
        add(subject, problem, null);
    }

    /** @param id the _id of the document with the problem; may be null */
    void add(Object subject, String problem, BsonValue id) {
        String line = printable(subject.toString()) + ": " + printable(problem);
        Cases known = problems.get(line);
        if (known != null) {
            problems.put(line, new Cases(known.count + 1, known.example));
        } else if (problems.size() < MAX_PROBLEMS) {
            problems.put(line, new Cases(1, id == null ? null : printable(new BsonDocument("_id", id).toJson())));
        } else {
            omitted++;
        }
    }

    /** Runs a check, and records its error as a problem. */
    void check(Object subject, BsonValue id, Runnable check) {
        try {
            check.run();
        } catch (MongoServerException e) {
            add(subject, e.getMessageWithoutErrorCode(), id);
        }
    }

    /** Stored names and values must not control the terminal. */
    private static String printable(String text) {
        return (text.length() > MAX_LENGTH ? text.substring(0, MAX_LENGTH) + "..." : text).replaceAll("\\p{Cc}", "?");
    }

    boolean isEmpty() {
        return problems.isEmpty();
    }

    void print(PrintStream output, String summary) {
        problems.forEach((line, cases) -> output.println(line
                + (cases.example == null ? "" : " (documents: " + cases.count + ", first: " + cases.example + ")")));
        output.println(summary);
        output.println("problems: " + problems.size() + (omitted == 0 ? "" : ", and " + omitted + " further cases"));
    }
}
