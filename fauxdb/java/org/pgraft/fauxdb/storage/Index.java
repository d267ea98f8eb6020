package org.pgraft.fauxdb.storage;

import de.bwaldvogel.mongo.bson.Document;
import java.nio.charset.StandardCharsets;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Collectors;
import org.pgraft.fauxdb.bson.Code;
import org.pgraft.fauxdb.bson.Fields;
import org.pgraft.fauxdb.bson.Json;
import org.pgraft.fauxdb.bson.Values;
import org.pgraft.fauxdb.query.Collation;
import org.pgraft.fauxdb.query.Filter;
import org.pgraft.fauxdb.query.FilterParser;
import org.pgraft.fauxdb.query.Path;
import org.pgraft.fauxdb.query.Sort;
import org.pgraft.fauxdb.query.Variables;

/**
 * An index of MongoDB. In PostgreSQL it is a B-tree on the keys of its fields, and for each field an index of the
 * documents with an array there. Each of them has the specification as its comment. {@link Multikey} keeps the elements
 * of arrays unique.
 *
 * @param specification as {@code listIndexes} reports it
 * @param partial the documents in the index
 */
public record Index(Document specification, List<Sort.Key> keys, Filter partial) {

    public static final Index ID = parse(new Document("key", new Document("_id", 1)).append("name", "_id_"));

    static final String ARRAY_PART = "$values";
    static final String COLLATED_PART = "$icu";
    static final String COLLATION_PREFIX = "fauxdb$";
    static final int MAX_FIELDS = 32;
    private static final int MAX_ENTRY_BYTES = 2680;

    /** Checks the specification of a client. */
    public static Index parse(Document given) {
        if (SearchIndexes.type(given) != null) {
            return SearchIndexes.parse(given);
        }
        Fields fields = new Fields("an index", given);
        Document specification =
                new Document("v", 2).append("key", fields.document("key")).append("name", fields.string("name"));
        List<Sort.Key> keys = new ArrayList<>();
        fields.document("key").forEach((name, kind) -> {
            if (name.contains("$**") || (kind instanceof String && !kind.equals("hashed"))) {
                throw Code.CannotCreateIndex.error(
                        "FauxDB does not support indexes of the type " + (kind instanceof String ? kind : "wildcard"));
            }
            if (!(kind instanceof Number || kind instanceof String || kind instanceof Boolean)
                    || !Values.isTrue(kind)) {
                throw Code.CannotCreateIndex.error(
                        "Values in the index key pattern must be numbers other than 0, or strings: " + name);
            }
            keys.add(new Sort.Key(Path.strict(name), kind instanceof Number number && number.doubleValue() < 0));
        });
        if (keys.isEmpty() || keys.size() > MAX_FIELDS || fields.string("name").isEmpty()) {
            throw Code.CannotCreateIndex.error("an index needs a name and 1 to " + MAX_FIELDS + " fields");
        }
        given.forEach((name, value) -> {
            switch (name) {
                case "key", "name", "v", "ns", "dropDups" -> {}
                case "background" -> specification.put(name, fields.flag(name, false));
                case "unique", "sparse" -> specification.putIfNotNull(name, fields.flag(name, false) ? true : null);
                case "expireAfterSeconds" ->
                    specification.put(name, (int) Math.min(fields.count(name), Integer.MAX_VALUE));
                case "partialFilterExpression" -> specification.put(name, fields.document(name));
                case "collation" ->
                    specification.putIfNotNull(
                            name, Collation.parse(fields.document(name)).specification());
                default ->
                    throw Code.InvalidIndexSpecificationOption.error(
                            "FauxDB does not support the index option '" + name + "'");
            }
        });
        if (specification.containsKey("expireAfterSeconds") && keys.size() > 1) {
            throw Code.CannotCreateIndex.error(
                    "TTL indexes are single-field indexes, compound indexes do not support TTL");
        }
        Variables variables = Variables.at(Instant.EPOCH).with(Collation.parse(fields.document("collation")));
        Index index = new Index(
                specification,
                keys,
                FilterParser.parse((Document) typesAsRanges(fields.document("partialFilterExpression")), variables));
        if (!index.condition().exact()) {
            throw Code.CannotCreateIndex.error("FauxDB supports only $exists, $type with "
                    + String.join(", ", new TreeSet<>(FilterParser.SMALLEST.keySet()))
                    + ", and comparisons with single values that need no collation in partialFilterExpression");
        }
        return index;
    }

    /**
     * Replaces {@code $type} with a range that has all values of the type, because only ranges have a translation to
     * SQL.
     */
    private static Object typesAsRanges(Object filter) {
        if (filter instanceof Document document) {
            Document result = new Document();
            document.forEach((name, value) -> {
                boolean known = name.equals("$type")
                        && value instanceof String
                        && FilterParser.SMALLEST.containsKey(value)
                        && !document.containsKey("$gte");
                result.put(known ? "$gte" : name, known ? FilterParser.SMALLEST.get(value) : typesAsRanges(value));
            });
            return result;
        }
        return filter instanceof List<?> list
                ? list.stream().map(Index::typesAsRanges).toList()
                : filter;
    }

    public Collation collation() {
        return Collation.parse(new Fields("an index", specification).document("collation"));
    }

    /** Limits a filter to the documents that have an entry in the index. */
    public Filter restrict(Filter filter) {
        List<Filter> parts = new ArrayList<>(List.of(filter));
        if (specification.containsKey("partialFilterExpression")) {
            // An upsert takes no values from a disjunction.
            parts.add(new Filter.Or(List.of(partial, new Filter.Not(Filter.all()))));
        }
        if (specification.containsKey("sparse")) {
            parts.add(new Filter.Or(keys.stream()
                    .<Filter>map(key -> new Filter.Exists(key.path()))
                    .toList()));
        }
        return new Filter.And(parts);
    }

    public String name() {
        return (String) specification.get("name");
    }

    /** Whether the other index differs at most in its name. */
    boolean isEquivalent(Index other) {
        return List.of("key", "unique", "sparse", "expireAfterSeconds", "partialFilterExpression", "collation").stream()
                .allMatch(option -> Values.equal(specification.get(option), other.specification.get(option)));
    }

    private FilterSql.Condition condition() {
        return new FilterSql(Map.of(), null).translate(partial);
    }

    Set<Path> partialPaths() {
        Set<Path> paths = new HashSet<>();
        collectPaths(partial, paths);
        return paths;
    }

    static void collectPaths(Filter filter, Set<Path> paths) {
        if (filter instanceof Filter.Leaf leaf) {
            paths.add(leaf.path());
        } else if (filter instanceof Filter.Beyond beyond) {
            paths.add(beyond.path());
        } else if (filter instanceof Filter.And and) {
            and.parts().forEach(part -> collectPaths(part, paths));
        } else if (filter instanceof Filter.Or or) {
            or.parts().forEach(part -> collectPaths(part, paths));
        }
    }

    /** Whether this is the index on _id that each collection has. */
    @SuppressWarnings("ReferenceEquality") // a client can request an equal one
    public boolean isId() {
        return this == ID;
    }

    /** Whether this is a text index or a geospatial index. It has no order, and its keys are a placeholder. */
    public boolean isSearch() {
        return SearchIndexes.type(specification) != null;
    }

    /** Whether its B-tree has all documents. That of a sparse index has. */
    boolean isComplete() {
        return !specification.containsKey("partialFilterExpression");
    }

    boolean hasId() {
        return keys.stream().anyMatch(key -> key.path().equals(Path.ID));
    }

    boolean isSparse() {
        return specification.containsKey("sparse");
    }

    boolean isUnique() {
        return specification.containsKey("unique");
    }

    /** Fails if an entry for the document is too large for a B-tree, unless PostgreSQL can compress it enough. */
    void checkEntry(Document document) {
        if (isSearch() || !partial.matches(document)) {
            return;
        }
        boolean wholeStrings = isUnique() && !collation().isSimple();
        long bytes = isUnique() ? 0 : entryBytes(Keys.of(document.get("_id")));
        for (Sort.Key key : keys) {
            bytes += key.path().values(document).stream()
                    .mapToInt(value -> entryBytes(wholeStrings && value instanceof String text ? text : Keys.of(value)))
                    .max()
                    .orElse(0);
        }
        if (bytes > MAX_ENTRY_BYTES) {
            throw Code.KeyTooLong.error("the values for the index " + name() + " have more than " + MAX_ENTRY_BYTES
                    + " bytes, which can be too long for PostgreSQL");
        }
    }

    /** With the header and the padding of a column. */
    private static int entryBytes(String value) {
        return value.getBytes(StandardCharsets.UTF_8).length + 8;
    }

    /** The condition for the documents of a partial index. */
    String where() {
        return condition().sql().text();
    }

    /** The condition for the documents with an array in a field of the index; null instead of false is possible. */
    String hasArray(String document) {
        return keys.stream()
                .map(key -> new FieldSql(key.path()).isArray(document))
                .collect(Collectors.joining(" OR ", "(", ")"));
    }

    String collationName(Namespace namespace) {
        return Sql.identifier(namespace.database()) + "."
                + Sql.identifier(
                        COLLATION_PREFIX + Keys.hash(collation().languageTag()).substring(0, 16));
    }

    String createCollation(Namespace namespace) {
        return "CREATE COLLATION IF NOT EXISTS " + collationName(namespace)
                + " (provider = icu, deterministic = false, locale = "
                + Sql.literal(collation().languageTag()) + ")";
    }

    /** The number of its indexes in PostgreSQL. */
    long partCount(Namespace namespace) {
        return create(namespace, "").stream()
                .filter(statement -> statement.startsWith("COMMENT"))
                .count();
    }

    /** The statements that create the indexes in PostgreSQL. */
    List<String> create(Namespace namespace, String suffix) {
        if (isSearch()) {
            return SearchIndexes.create(this, namespace, suffix);
        }
        List<String> statements = new ArrayList<>();
        if (!collation().isSimple()) {
            statements.add(createCollation(namespace));
        }
        for (IndexPart part : IndexPart.of(this, namespace)) {
            // No collection has "$" in its name.
            String name = Sql.identifier(
                    Namespace.truncate(namespace.table() + "$" + name(), 44) + part.label() + "$" + suffix);
            statements.add("CREATE " + (part.unique() ? "UNIQUE " : "") + "INDEX " + name + " ON " + namespace.sql()
                    + " " + part.columns() + " WHERE " + part.condition());
            statements.add("COMMENT ON INDEX " + Sql.identifier(namespace.database()) + "." + name + " IS "
                    + Sql.literal(Catalog.MARK + Json.write(specification)));
        }
        return statements;
    }
}
