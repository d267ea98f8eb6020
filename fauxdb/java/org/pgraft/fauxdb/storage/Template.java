package org.pgraft.fauxdb.storage;

import java.util.ArrayList;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.function.Function;
import org.pgraft.fauxdb.query.Filter;

/**
 * The statements for the {@link FirstRows} of all queries with one {@link QueryShape}. Immutable.
 *
 * <p>It does not know how a filter is translated. It compares the statements for two examples. They must have the same
 * text, and each parameter must be constant, or follow from one condition in a known way.
 */
final class Template {
    private static final int MAX_TEXT = 10_000;

    /** Computes a parameter from the {@link QueryShape#comparisons}. */
    private interface Parameter extends Function<List<Filter.Leaf>, Object> {}

    private record Statement(String text, List<Parameter> parameters) {}

    private final Map<Attempt, Statement> statements = new EnumMap<>(Attempt.class);

    private Template() {}

    /** Null if the values change the text, as for a partial index, and if the query is not exact. */
    static Template of(Definition collection, QueryShape shape) {
        Query first = shape.example(false);
        Query second = shape.example(true);
        FirstRows rows = new FirstRows(collection, first, shape.selection());
        FirstRows otherRows = new FirstRows(collection, second, shape.selection());
        if (!rows.select().isExact() || !otherRows.select().isExact()) {
            return null;
        }
        List<Filter.Leaf> values = QueryShape.comparisons(first.filter());
        List<Filter.Leaf> otherValues = QueryShape.comparisons(second.filter());
        List<Parameter> known = knownParameters(values);
        Template template = new Template();
        for (Attempt attempt : Attempt.values()) {
            Sql sql = rows.statement(attempt);
            Sql other = otherRows.statement(attempt);
            if (sql == null && other == null) {
                continue;
            } else if (sql == null
                    || other == null
                    || !sql.text().equals(other.text())
                    || sql.text().length() > MAX_TEXT) {
                return null;
            }
            List<Parameter> parameters = new ArrayList<>();
            for (int i = 0; i < sql.parameters().size(); i++) {
                Object value = sql.parameters().get(i);
                Object otherValue = other.parameters().get(i);
                Parameter parameter = Objects.deepEquals(value, otherValue)
                        ? conditions -> value
                        : known.stream()
                                .filter(candidate -> Objects.deepEquals(candidate.apply(values), value)
                                        && Objects.deepEquals(candidate.apply(otherValues), otherValue))
                                .findFirst()
                                .orElse(null);
                if (parameter == null) {
                    return null;
                }
                parameters.add(parameter);
            }
            template.statements.put(attempt, new Statement(sql.text(), parameters));
        }
        return template;
    }

    private static List<Parameter> knownParameters(List<Filter.Leaf> example) {
        List<Parameter> known = new ArrayList<>();
        for (int i = 0; i < example.size(); i++) {
            int place = i;
            if (example.get(place) instanceof Filter.In in) {
                Function<List<Filter.Leaf>, Object[]> values = conditions ->
                        ((Filter.In) conditions.get(place)).values().toArray();
                for (int j = 0; j < in.values().size(); j++) {
                    int position = j;
                    known.add(conditions -> Keys.of(values.apply(conditions)[position]));
                }
                known.add(conditions -> ((Filter.In) conditions.get(place))
                        .values().stream().map(Keys::of).toArray(String[]::new));
            } else {
                Function<List<Filter.Leaf>, KeyRange> keys =
                        conditions -> KeyRange.of((Filter.Range) conditions.get(place));
                known.add(conditions -> keys.apply(conditions).low());
                known.add(conditions -> keys.apply(conditions).high());
                known.add(conditions -> KeyPrefixes.between(
                        keys.apply(conditions).low(), keys.apply(conditions).high()));
            }
            known.add(conditions -> ElementCheck.predicate(conditions.get(place)));
        }
        return known;
    }

    /** The same as {@link FirstRows#statement}, for a query with this filter. */
    Sql statement(Attempt attempt, Filter filter) {
        Statement statement = statements.get(attempt);
        if (statement == null) {
            return null;
        }
        List<Filter.Leaf> conditions = QueryShape.comparisons(filter);
        List<Object> values = new ArrayList<>(statement.parameters.size());
        for (Parameter parameter : statement.parameters) {
            values.add(parameter.apply(conditions));
        }
        return new Sql(statement.text, values);
    }
}
