package org.pgraft.fauxdb;

import static org.junit.jupiter.api.Assertions.assertTrue;

import com.mongodb.client.MongoIterable;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.bson.BsonDocument;
import org.pgraft.fauxdb.harness.WithServer;

/** Shorthands for tests that create an index, and check which documents a query finds. */
abstract class WithSearches extends WithServer {
    BsonDocument command(String fields) {
        return database.runCommand(json("{" + fields + "}"), BsonDocument.class);
    }

    void index(String fields) {
        command("createIndexes: 'items', indexes: [{name: 'search', " + fields + "}]");
    }

    static List<Integer> ids(MongoIterable<BsonDocument> result) {
        return all(result.map(document -> document.getInt32("_id").getValue()));
    }

    List<Integer> ids(String filter) {
        return ids(items.find(json(filter)));
    }

    /** The number of rows that PostgreSQL takes from the index for a find. It must not scan anything else. */
    long rowsFromIndex(String options) {
        List<String> plan = command("explain: {find: 'items', " + options + "}")
                .getDocument("queryPlanner")
                .getDocument("winningPlan")
                .getArray("plan")
                .stream()
                .map(line -> line.asString().getValue())
                .toList();
        List<String> scans = plan.stream()
                .filter(line -> line.matches(".*(Seq|Index) Scan.*"))
                .toList();
        Matcher scan = Pattern.compile("\\$search.*rows=([\\d.]+) loops=(\\d+)").matcher(scans.get(0));
        assertTrue(scans.size() == 1 && scan.find(), String.join("\n", plan));
        return Math.round(Double.parseDouble(scan.group(1)) * Long.parseLong(scan.group(2)));
    }
}
