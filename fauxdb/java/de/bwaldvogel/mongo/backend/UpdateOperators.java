package de.bwaldvogel.mongo.backend;

import de.bwaldvogel.mongo.bson.Document;

/** Gives FauxDB access to the update operators of mongo-java-server, which are package-private. */
public final class UpdateOperators {
    private UpdateOperators() {}

    /** Applies an operator to a path without positional parts. */
    public static void apply(Document document, String operator, String path, Object operand) {
        new FieldUpdates(document, UpdateOperator.fromValue(operator), null, false, null, ArrayFilters.empty())
                .apply(new Document(path, operand), operator);
    }
}
