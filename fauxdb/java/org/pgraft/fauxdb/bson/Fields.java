package org.pgraft.fauxdb.bson;

import de.bwaldvogel.mongo.bson.Document;
import de.bwaldvogel.mongo.exception.MongoServerError;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Set;

/**
 * Reads the fields of a command or a stage, with MongoDB's errors for missing fields and wrong types. Null counts as
 * absent.
 *
 * @param context the name of the command or stage, for messages
 */
public record Fields(String context, Document document) {
    /** The fields of a value that must be a document. */
    public static Fields of(String context, Object value) {
        if (value instanceof Document document) {
            return new Fields(context, document);
        }
        throw Code.TypeMismatch.error(context + " must be an object, not " + Values.type(value));
    }

    /** Rejects all other fields, because an ignored option could cause a wrong result. */
    public Fields allow(Set<String> names) {
        for (String name : document.keySet()) {
            if (!names.contains(name)) {
                throw Code.unsupported("the field '" + name + "' of " + context);
            }
        }
        return this;
    }

    public boolean has(String name) {
        return document.get(name) != null;
    }

    public Object get(String name) {
        return document.get(name);
    }

    public Object required(String name) {
        if (!document.containsKey(name)) {
            throw new MongoServerError(
                    40414, "BSON field '" + context + "." + name + "' is missing but a required field");
        }
        return document.get(name);
    }

    public String string(String name) {
        return typed(name, required(name), String.class, "string");
    }

    public String string(String name, String otherwise) {
        return has(name) ? string(name) : otherwise;
    }

    public boolean flag(String name, boolean otherwise) {
        Object value = get(name);
        return value == null
                ? otherwise
                : Values.isTrue(value instanceof Number ? value : typed(name, value, Boolean.class, "bool"));
    }

    /** Like {@link #flag}, for the options for which MongoDB accepts no number. */
    public boolean strictFlag(String name, boolean otherwise) {
        return has(name) ? typed(name, get(name), Boolean.class, "bool") : otherwise;
    }

    /** A number that must not be negative. NaN is refused, because 0 often means "all" or "at once". */
    public long count(String name, long otherwise) {
        if (!has(name)) {
            return otherwise;
        }
        long count = Numbers.lenient(typed(name, get(name), Number.class, "long"));
        if (count < 0 || Values.isNaN(get(name))) {
            throw Code.BadValue.error("BSON field '" + name + "' value must be >= 0, actual value '" + get(name) + "'");
        }
        return count;
    }

    /** A number without a fraction. It can be negative. */
    public long whole(String name, long otherwise) {
        Long whole = has(name) ? Numbers.exact(typed(name, get(name), Number.class, "long")) : Long.valueOf(otherwise);
        if (whole == null) {
            throw Code.FailedToParse.error("BSON field '" + context + "." + name + "' must be a 64-bit integer");
        }
        return whole;
    }

    /** A number for which no default is safe. */
    public long count(String name) {
        typed(name, required(name), Number.class, "long");
        return count(name, 0);
    }

    /** An embedded document; empty if it is absent. */
    public Document document(String name) {
        return has(name) ? typed(name, get(name), Document.class, "object") : new Document();
    }

    public List<Object> list(String name) {
        return new ArrayList<Object>(
                typed(name, required(name), Collection.class, "array") instanceof List<?> list ? list : List.of());
    }

    public List<Document> documents(String name) {
        return list(name).stream()
                .map(element -> typed(name, element, Document.class, "object"))
                .toList();
    }

    private <T> T typed(String name, Object value, Class<T> type, String expected) {
        if (!type.isInstance(value)) {
            throw Code.TypeMismatch.error("BSON field '" + context + "." + name + "' is the wrong type '"
                    + Values.type(value) + "', expected type '" + expected + "'");
        }
        return type.cast(value);
    }
}
