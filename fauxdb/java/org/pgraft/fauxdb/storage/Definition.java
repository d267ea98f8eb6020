package org.pgraft.fauxdb.storage;

import de.bwaldvogel.mongo.bson.Document;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.pgraft.fauxdb.bson.Code;
import org.pgraft.fauxdb.bson.Values;
import org.pgraft.fauxdb.query.Collation;
import org.pgraft.fauxdb.query.Path;
import org.pgraft.fauxdb.query.Sort;

/**
 * What the catalog says about a collection.
 *
 * @param options as {@code listCollections} reports them
 * @param parts the index of MongoDB to which each index in PostgreSQL belongs, by the name of the latter; without the
 *     primary key
 * @param recorded whether its changes are recorded for change streams
 */
public record Definition(Namespace namespace, Document options, Map<String, Index> parts, boolean recorded) {
    /** A view is a table without columns, whose options have its pipeline. */
    public boolean isView() {
        return options.containsKey("viewOn");
    }

    Definition requireCollection() {
        if (isView()) {
            throw Code.CommandNotSupportedOnView.error("Namespace " + namespace + " is a view, not a collection");
        }
        return this;
    }

    /** The default for commands and new indexes; empty for the simple collation. */
    public Document collation() {
        return options.get("collation") instanceof Document collation ? collation : new Document();
    }

    /** The index with this name or key; null if there is none. */
    public Index index(Object nameOrKey) {
        return indexes().stream()
                .filter(index -> index.name().equals(nameOrKey)
                        || Values.equal(index.specification().get("key"), nameOrKey))
                .findFirst()
                .orElse(null);
    }

    /** The index to which an index in PostgreSQL belongs; null if it was created with SQL. */
    Index owner(String part) {
        return part.contains("$_id_$") ? Index.ID : parts.get(part);
    }

    /**
     * The name of one of the indexes in PostgreSQL that belong to an index. It is the same after a dump and a restore.
     */
    String anyPart(Index index) {
        return parts.keySet().stream()
                .filter(part -> parts.get(part).name().equals(index.name()))
                .min(String::compareTo)
                .orElseThrow();
    }

    public List<Index> indexes() {
        List<Index> indexes = new ArrayList<>(List.of(Index.ID));
        parts.values().stream()
                .filter(index ->
                        indexes.stream().noneMatch(other -> other.name().equals(index.name())))
                .forEach(indexes::add);
        return indexes;
    }

    /** The fields of all indexes, with repetitions. */
    Stream<Path> indexedPaths() {
        return parts.values().stream().flatMap(index -> index.keys().stream()).map(Sort.Key::path);
    }

    boolean isIndexed(Path path) {
        return !path.equals(Path.ID) && indexedPaths().anyMatch(path::equals);
    }

    /** Whether the field is the first one of such an index. */
    boolean startsIndex(Path path, Predicate<Index> kind) {
        return !path.equals(Path.ID)
                && parts.values().stream()
                        .anyMatch(index -> index.keys().get(0).path().equals(path) && kind.test(index));
    }

    /** The name in SQL of the collation, if the field has an index with it; otherwise null. */
    String indexedCollation(Path path, Collation collation) {
        return parts.entrySet().stream()
                .filter(part -> part.getKey().contains(Index.COLLATED_PART))
                .map(Map.Entry::getValue)
                .filter(index ->
                        index.keys().stream().anyMatch(key -> key.path().equals(path))
                                && Values.equal(index.specification().get("collation"), collation.specification()))
                .map(index -> index.collationName(namespace))
                .findAny()
                .orElse(null);
    }

    /** False for the indexes of earlier versions, which have no {@link FieldSql#lexemes}, or other ones. */
    boolean findsRangesInArrays(Path path) {
        return parts.entrySet().stream()
                .anyMatch(part -> part.getKey().contains(Index.ARRAY_PART)
                        && part.getValue().keys().stream()
                                .anyMatch(key -> key.path().equals(path)));
    }

    boolean hasIndexBelow(Path path) {
        return !path.equals(Path.ID)
                && parts.values().stream()
                        .anyMatch(index -> index.keys().get(0).path().startsWith(path));
    }

    boolean isInPartialFilter(Path path) {
        return parts.values().stream().anyMatch(index -> index.partialPaths().contains(path));
    }
}
