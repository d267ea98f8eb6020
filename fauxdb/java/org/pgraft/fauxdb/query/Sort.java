package org.pgraft.fauxdb.query;

import de.bwaldvogel.mongo.bson.Document;
import de.bwaldvogel.mongo.exception.MongoServerError;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import org.pgraft.fauxdb.bson.Code;
import org.pgraft.fauxdb.bson.Numbers;
import org.pgraft.fauxdb.bson.Values;

/** A sort order. An array sorts by its smallest element, or by its largest if the order is descending. */
public record Sort(List<Key> keys, Collation collation) implements Comparator<Document> {
    public static final Sort NONE = new Sort(List.of(), Collation.SIMPLE);
    private static final int MAX_KEYS = 32;

    public record Key(Path path, boolean descending) {}

    public static Sort parse(Document specification) {
        return parse(specification, Collation.SIMPLE);
    }

    public static Sort parse(Document specification, Collation collation) {
        List<Key> keys = new ArrayList<>();
        specification.forEach((name, direction) -> {
            if (direction instanceof Document meta && meta.size() == 1 && meta.containsKey("$meta")) {
                keys.add(new Key(Metadata.parse(meta.get("$meta")).path(), true));
                return;
            }
            if (!(direction instanceof Number number) || Math.abs(Numbers.lenient(number)) != 1) {
                throw new MongoServerError(
                        15975, "$sort key ordering must be 1 (for ascending) or -1 (for descending)");
            }
            Path path = name.equals("$natural") ? Metadata.POSITION.path() : Path.strict(name);
            keys.add(new Key(path, number.doubleValue() < 0));
        });
        if (keys.size() > MAX_KEYS) {
            throw Code.BadValue.error("a sort can have at most " + MAX_KEYS + " keys");
        }
        return keys.isEmpty()
                ? NONE
                : new Sort(keys, specification.containsKey("$natural") ? Collation.SIMPLE : collation);
    }

    @Override
    public int compare(Document a, Document b) {
        for (Key key : keys) {
            int order = collation.compare(value(key, a), value(key, b));
            if (order != 0) {
                return key.descending ? -order : order;
            }
        }
        return 0;
    }

    private Object value(Key key, Document document) {
        Metadata metadata = Metadata.at(key.path);
        if (metadata != null) {
            return metadata.of(document);
        }
        List<Object> values = new ArrayList<>(1);
        key.path.anyValue(document, Path.Yield.SORT_VALUES, value -> {
            if (value instanceof List<?> list) {
                values.addAll(list.isEmpty() ? List.of(Values.Rank.EMPTY_ARRAY) : list);
            } else {
                values.add(value);
            }
            return false;
        });
        return values.isEmpty() ? null : Collections.min(values, key.descending ? collation.reversed() : collation);
    }
}
