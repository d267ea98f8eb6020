package org.pgraft.fauxdb.query;

import java.util.AbstractList;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashMap;
import java.util.IdentityHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import org.pgraft.fauxdb.bson.Values;

/**
 * The operands of an {@code $or}. If there are many, the values of a document select those that it can match.
 * Immutable.
 */
public final class Alternatives extends AbstractList<Filter> {
    private static final int FEW = 8;

    /**
     * @param byValue each alternative under the values of one of its equalities
     * @param others those that must be tested for each document
     */
    private record Lookup(Map<Equality.Field, Map<Object, List<Filter>>> byValue, List<Filter> others) {}

    private final List<Filter> parts;

    /** Null until the first test, because most filters run only in PostgreSQL. */
    private volatile Lookup lookup;

    Alternatives(List<Filter> parts) {
        this.parts = parts;
    }

    @Override
    public Filter get(int position) {
        return parts.get(position);
    }

    @Override
    public int size() {
        return parts.size();
    }

    boolean anyMatches(Object root) {
        if (parts.size() <= FEW) {
            return anyMatches(parts, root);
        } else if (lookup == null) {
            lookup = build();
        }
        Set<Filter> candidates = Collections.newSetFromMap(new IdentityHashMap<>(4));
        lookup.byValue.forEach((field, byKey) -> field.path().anyValue(root, Path.Yield.VALUES_AND_ELEMENTS, value -> {
            candidates.addAll(byKey.getOrDefault(field.key(value), List.of()));
            return false;
        }));
        return anyMatches(candidates, root) || anyMatches(lookup.others, root);
    }

    private static boolean anyMatches(Iterable<Filter> filters, Object root) {
        for (Filter filter : filters) {
            if (filter.matches(root)) {
                return true;
            }
        }
        return false;
    }

    private Lookup build() {
        Map<Equality.Field, Set<Object>> distinct = new HashMap<>();
        parts.stream()
                .flatMap(part -> Equality.requiredBy(part).stream())
                .forEach(equality -> distinct.computeIfAbsent(equality.field(), field -> new TreeSet<>(Values::compare))
                        .addAll(equality.values()));
        Lookup built = new Lookup(new HashMap<>(), new ArrayList<>());
        for (Filter part : parts) {
            // The field with the most values leaves the fewest candidates.
            Equality best = Equality.requiredBy(part).stream()
                    .max(Comparator.comparingInt(
                            equality -> distinct.get(equality.field()).size()))
                    .orElse(null);
            // An expression keeps its place, because an earlier alternative may protect it from an error.
            if (best == null || part.contains(Filter.Expr.class)) {
                built.others.add(part);
                continue;
            }
            Map<Object, List<Filter>> byKey =
                    built.byValue.computeIfAbsent(best.field(), field -> new TreeMap<>(Values::compare));
            best.values()
                    .forEach(value -> byKey.computeIfAbsent(best.field().key(value), key -> new ArrayList<>(1))
                            .add(part));
        }
        return built;
    }
}
