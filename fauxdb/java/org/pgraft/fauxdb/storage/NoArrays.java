package org.pgraft.fauxdb.storage;

import java.util.Comparator;
import java.util.List;
import java.util.Map;
import org.pgraft.fauxdb.query.Path;
import org.pgraft.fauxdb.query.Sort;

/** Asks a B-tree whether a field has arrays. They all have the same key there, so this is one short search. */
final class NoArrays {
    private NoArrays() {}

    /** With row security, PostgreSQL would read the whole table for each test. */
    static Sql all(Namespace namespace, List<Sql> tests) {
        return Sql.concat(
                "CASE WHEN row_security_active(" + Sql.literal(namespace.sql()) + "::regclass) THEN false ELSE ",
                Sql.join(" AND ", tests),
                " END");
    }

    /**
     * A condition that is false if a document of the query has an array in the field; null if no B-tree can tell.
     *
     * <p>If the field is not the first one of the index, the test assumes that the earlier ones have no arrays. They
     * need their own tests. Each test uses the index with the fewest earlier fields, so the assumptions have no cycle.
     *
     * @param tested all fields that get a test
     */
    static Sql test(Definition collection, Restrictions filter, List<Path> tested, Path field) {
        List<Path> earlier = collection.indexes().stream()
                .filter(index -> index.isComplete() && !index.isSearch())
                .map(index -> index.keys().stream().map(Sort.Key::path).toList())
                .filter(paths -> paths.contains(field))
                .map(paths -> paths.subList(0, paths.indexOf(field)))
                .filter(paths ->
                        tested.containsAll(paths) && filter.values().keySet().containsAll(paths))
                .min(Comparator.comparingInt(List::size))
                .orElse(null);
        if (earlier == null) {
            return null;
        }
        // Below an array, a field has the key of a missing one.
        Sql condition = Sql.of(new FieldSql(field).key() + (field.steps().size() == 1 ? " = 'G'" : " IN ('C', 'G')"));
        for (Path path : earlier) {
            FilterSql translator = new FilterSql(Map.of(path, FieldSql.Shape.PLAIN), collection);
            condition = Sql.concat(
                    condition,
                    " AND ",
                    translator.translate(filter.values().get(path)).sql());
        }
        return Sql.concat("NOT EXISTS (SELECT FROM " + collection.namespace().sql() + " WHERE ", condition, ")");
    }
}
