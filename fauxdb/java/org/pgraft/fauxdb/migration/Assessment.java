package org.pgraft.fauxdb.migration;

import de.bwaldvogel.mongo.bson.Document;
import java.io.IOException;
import java.util.HashMap;
import java.util.Map;
import java.util.TreeMap;
import org.bson.RawBsonDocument;
import org.pgraft.fauxdb.bson.Bson;
import org.pgraft.fauxdb.bson.Fields;
import org.pgraft.fauxdb.command.DryRun;
import org.pgraft.fauxdb.storage.Collection;
import org.pgraft.fauxdb.storage.Definition;
import org.pgraft.fauxdb.storage.Index;

/** Finds what a source uses and FauxDB lacks. It has no list of features; the parsers of the server decide. */
final class Assessment {
    private final Report report;
    /** The collections whose documents can be checked, with their supported indexes. */
    private final Map<Name, Definition> definitions = new TreeMap<>();

    private long documents;
    private long operations;
    private long truncated;

    Assessment(Report report) {
        this.report = report;
    }

    /** Returns a summary of what it has checked. */
    String run(Source source, Map<Name, Description> collections) throws IOException {
        collections.forEach((name, description) -> report.check(name, null, () -> checkDefinition(name, description)));
        source.read(definitions.keySet(), (name, bson) -> {
            documents++;
            report.check(
                    name,
                    new RawBsonDocument(bson).get("_id"),
                    () -> Collection.checkStorable(definitions.get(name), bson));
        });
        source.readProfile(entry -> report.check(
                entry.getString("ns").getValue() + ", operation",
                null,
                () -> checkOperation(new Fields("profile", Bson.decode(Source.bytes(entry))))));
        return "documents: " + documents + ", profiled operations: " + operations
                + (truncated == 0 ? "" : " (and " + truncated + " that the profiler has truncated)");
    }

    private void checkDefinition(Name name, Description description) {
        if (name.hasJavaScript()) {
            report.add(name, "FauxDB does not support JavaScript on the server");
        }
        if (name.database().equals("public")) {
            report.add(
                    name,
                    "the schema public exists, and belongs to the owner of the PostgreSQL database;"
                            + " restore with --nsFrom and --nsTo under another name");
        }
        report.check(name, null, () -> DryRun.collection(name.namespace(), description.options()));
        Map<String, Index> indexes = new HashMap<>();
        for (Document index : description.indexes()) {
            String subject = name + ", index " + index.get("name");
            report.check(subject, null, () -> indexes.put(subject, DryRun.index(index)));
        }
        if (description.hasDocuments()) {
            definitions.put(name, new Definition(name.namespace(), description.options(), indexes, false));
        }
    }

    private void checkOperation(Fields entry) {
        Document command = entry.document("command");
        if (command.containsKey("$truncated")) {
            truncated++;
        } else if (command.containsKey("q")) {
            operations++;
            DryRun.statement(command);
        } else if (command.containsKey("$db") && !command.containsKey("profile")) {
            operations++;
            DryRun.command(command);
        }
    }
}
