package org.pgraft.fauxdb.comparison;

import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.ToDoubleFunction;
import org.bson.BsonArray;
import org.bson.BsonDocument;
import org.bson.BsonValue;

/**
 * The CPU times of queries, as tables in Markdown. A kind is not given in advance: it is one or two of the operators
 * and options that queries have in common.
 */
final class CostTables {
    private static final int WORST = 8;
    private static final int MIN_QUERIES_PER_KIND = 5;
    private static final int LONG_LIST = 20;
    private static final Set<String> OPTIONS = Set.of("count", "distinct", "sort", "skip", "limit");

    private record Cost(String query, Set<String> features, double ours, double theirs) {
        double ratio() {
            return ours / theirs;
        }
    }

    private final List<Cost> costs = new ArrayList<>();

    /** The times are in milliseconds. */
    void add(BsonDocument query, double ours, double theirs) {
        Set<String> features = new TreeSet<>();
        collectFeatures(query, features);
        costs.add(new Cost(abbreviate(query), features, ours, theirs));
    }

    private static void collectFeatures(BsonValue value, Set<String> features) {
        if (value instanceof BsonDocument document) {
            document.forEach((name, field) -> {
                if (name.startsWith("$") || OPTIONS.contains(name)) {
                    boolean isLong = field instanceof BsonArray list && list.size() > LONG_LIST;
                    features.add((isLong ? "long `" : "`") + name + "`");
                } else if (name.equals("tags") || name.startsWith("lines")) {
                    features.add("array");
                }
                collectFeatures(field, features);
            });
        } else if (value instanceof BsonArray list) {
            list.forEach(element -> collectFeatures(element, features));
        } else if (value.isRegularExpression()) {
            features.add("pattern");
        }
    }

    static String abbreviate(BsonDocument query) {
        return withShortLists(query).asDocument().toJson(Player.SHELL).replace("\"", "");
    }

    private static BsonValue withShortLists(BsonValue value) {
        if (value instanceof BsonDocument document) {
            BsonDocument copy = new BsonDocument();
            document.forEach((name, field) -> copy.put(
                    field instanceof BsonArray list && list.size() > 8 ? name + " of " + list.size() : name,
                    withShortLists(field)));
            return copy;
        }
        return value instanceof BsonArray list
                ? new BsonArray(list.stream()
                        .limit(list.size() > 8 ? 2 : 8)
                        .map(CostTables::withShortLists)
                        .toList())
                : value;
    }

    private static double percentile(List<Cost> costs, int percent, ToDoubleFunction<Cost> measure) {
        return costs.stream().mapToDouble(measure).sorted().toArray()[(costs.size() - 1) * percent / 100];
    }

    /** So many percent of the queries have at most this ratio. */
    double ratio(int percent) {
        return percentile(costs, percent, Cost::ratio);
    }

    private static String row(String name, List<Cost> costs, int percent) {
        return String.format(
                Locale.ROOT,
                "| %s | %.1f ms | %.1f ms | %.1f |%n",
                name,
                percentile(costs, percent, Cost::ours),
                percentile(costs, percent, Cost::theirs),
                percentile(costs, percent, Cost::ratio));
    }

    /** The kind with the highest median of the ratios; null if no kind has enough queries. */
    private static Map.Entry<String, List<Cost>> worstKind(List<Cost> costs) {
        Map<String, List<Cost>> kinds = new TreeMap<>();
        for (Cost cost : costs) {
            for (String first : cost.features) {
                cost.features.stream()
                        .filter(second -> first.compareTo(second) <= 0)
                        .map(second -> first.equals(second) ? first : first + " with " + second)
                        .forEach(kind -> kinds.computeIfAbsent(kind, key -> new ArrayList<>())
                                .add(cost));
            }
        }
        return kinds.entrySet().stream()
                .filter(kind -> kind.getValue().size() >= MIN_QUERIES_PER_KIND)
                .max(Comparator.comparingDouble(kind -> percentile(kind.getValue(), 50, Cost::ratio)))
                .orElse(null);
    }

    @Override
    public String toString() {
        StringBuilder text = new StringBuilder("| Percentile | FauxDB and PostgreSQL | MongoDB | Ratio |\n");
        text.append("|---|---|---|---|\n");
        List.of(10, 25, 50, 75, 90, 99, 100).forEach(percent -> text.append(row("" + percent, costs, percent)));
        text.append("\n| Kind | Queries | FauxDB and PostgreSQL | MongoDB | Ratio |\n|---|---|---|---|---|\n");
        List<Cost> rest = new ArrayList<>(costs);
        Map.Entry<String, List<Cost>> kind = worstKind(rest);
        for (int i = 0; i < WORST && kind != null; i++) {
            text.append(row(kind.getKey() + " | " + kind.getValue().size(), kind.getValue(), 50));
            rest.removeAll(kind.getValue());
            kind = worstKind(rest);
        }
        text.append("\nThe worst queries:\n");
        costs.stream()
                .sorted(Comparator.comparingDouble(Cost::ratio).reversed())
                .limit(Integer.getInteger("worst", WORST))
                .forEach(cost -> text.append(row(cost.query, List.of(cost), 50)));
        return text.toString();
    }
}
