package org.pgraft.fauxdb.expression;

import de.bwaldvogel.mongo.bson.Document;
import de.bwaldvogel.mongo.exception.MongoServerError;
import org.pgraft.fauxdb.bson.Fields;
import org.pgraft.fauxdb.bson.Values;

/** The operators for a field whose name is not a path. The name may have dots, or start with a dollar sign. */
final class DocumentFields {
    private DocumentFields() {}

    static Object get(Fields arguments) {
        String name = arguments.string("field");
        Object input = arguments.get("input");
        return input instanceof Document document ? document.getOrMissing(name) : input == null ? null : Values.MISSING;
    }

    /** Without a value, this removes the field. */
    static Object set(Fields arguments) {
        String name = arguments.string("field");
        if (!arguments.has("input")) {
            return null;
        }
        if (!(arguments.get("input") instanceof Document input)) {
            throw new MongoServerError(4161105, "the input of " + arguments.context() + " must be an object");
        }
        Document result = new Document(input).append(name, arguments.document().getOrMissing("value"));
        result.values().removeIf(Values::isMissing);
        return result;
    }
}
