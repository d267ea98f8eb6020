package org.pgraft.fauxdb.query;

import de.bwaldvogel.mongo.bson.Document;
import de.bwaldvogel.mongo.exception.MongoServerError;
import java.util.List;
import org.pgraft.fauxdb.bson.Code;

/**
 * A value that PostgreSQL returns in addition to a document. Inside FauxDB it is a hidden field of the document, so
 * that it passes through sorts and temporary files. It is removed from the results of a query.
 */
public enum Metadata {
    /** The relevance for {@code $text}; 0 if the document does not match. */
    TEXT_SCORE("text score"),
    /** The distance for {@code $near} and {@code $geoNear}. */
    DISTANCE("$geoNear distance"),
    /** The place in the natural order of a capped collection. */
    POSITION("$natural order");

    private static final List<Metadata> ALL = List.of(values());

    private final String description;
    private final String field;

    Metadata(String description) {
        this.description = description;
        field = "$fauxdb\u0002" + name();
    }

    /** Reads the operand of {@code $meta}. */
    static Metadata parse(Object name) {
        return switch (String.valueOf(name)) {
            case "textScore" -> TEXT_SCORE;
            case "geoNearDistance" -> DISTANCE;
            default -> throw Code.unsupported("the value '" + name + "' of $meta");
        };
    }

    /** The name of the hidden field. */
    public String field() {
        return field;
    }

    public Path path() {
        return new Path(List.of(field));
    }

    /** The metadata that a path names; null for an ordinary field. */
    public static Metadata at(Path path) {
        for (Metadata kind : ALL) {
            if (path.steps().contains(kind.field)) {
                return kind;
            }
        }
        return null;
    }

    /** The value for a document, which must have one. */
    public Number of(Object root) {
        if (root instanceof Document document && document.get(field) instanceof Number value) {
            return value;
        }
        throw unavailable();
    }

    /** The error for a query that uses the value, but does not compute it. */
    public MongoServerError unavailable() {
        return this == POSITION
                ? Code.unsupported("$natural order outside capped collections, or in a search; sort by _id")
                : new MongoServerError(40218, "query requires " + description + " metadata, but it is not available");
    }

    /** The document without its hidden field. A query computes at most one. */
    public static Document strip(Document document) {
        for (Metadata kind : ALL) {
            if (document.containsKey(kind.field)) {
                Document copy = new Document(document);
                copy.remove(kind.field);
                return copy;
            }
        }
        return document;
    }

    /** The output of a stage with the hidden field of its input. */
    public static Document carry(Document input, Document output) {
        for (Metadata kind : ALL) {
            if (input.containsKey(kind.field)) {
                return new Document(output).append(kind.field, input.get(kind.field));
            }
        }
        return output;
    }
}
