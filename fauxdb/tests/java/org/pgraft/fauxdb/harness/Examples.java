package org.pgraft.fauxdb.harness;

import de.bwaldvogel.mongo.bson.Document;
import java.util.List;
import java.util.Random;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.bson.BsonArray;
import org.bson.BsonBoolean;
import org.bson.BsonDocument;
import org.bson.BsonInt32;
import org.bson.BsonRegularExpression;
import org.bson.BsonString;
import org.bson.BsonValue;
import org.bson.RawBsonDocument;
import org.bson.codecs.BsonDocumentCodec;
import org.pgraft.fauxdb.bson.Bson;

/** Random documents, filters, sorts and updates. They use few names and values, so that they often meet. */
public final class Examples {
    private static final List<BsonValue> COMMON = BsonArray.parse("[null, 0, 1, 2, 3, 'a', 'ab', 'b', true]");
    private static final List<BsonValue> RARE = BsonArray.parse("""
        [-1, -10, -9.5, 1.0, 2.5, 10, 1e300, 5e-324, -0.0, NaN, Infinity, -Infinity,
         NumberLong(2), NumberLong('9007199254740993'), 9007199254740992.0,
         NumberDecimal('2.50'), NumberDecimal('-1E+400'),
         '', 'B', 'a\\u0000', 'a\\u0001', '\\u00e9', '\\uffff', '\\ud83d\\ude00', "o'; --\\\\", '$a', false,
         ISODate('2020-01-01T00:00:00Z'), ISODate('1960-01-01T00:00:00.001Z'),
         {$date: {$numberLong: '-99999999999999'}}, {$date: {$numberLong: '999999999999999'}},
         ObjectId('000000000000000000000001'), ObjectId('ff0000000000000000000000'),
         BinData(0, 'AQ=='), BinData(128, 'AQ=='), BinData(0, 'AAA='),
         UUID('00112233-4455-6677-8899-aabbccddeeff'), Timestamp(1, 2), Timestamp(2, 1)]\
        """);
    private static final List<String> NAMES = List.of("a", "b", "c");
    private static final List<String> PATHS =
            List.of("a", "a", "a", "b", "b", "c", "a.b", "a.b", "b.a", "a.b.c", "a.0", "a.1.b", "_id");
    private static final List<String> OPERATORS = List.of(
            "$eq",
            "$ne",
            "$gt",
            "$gte",
            "$lt",
            "$lte",
            "$in",
            "$nin",
            "$exists",
            "$type",
            "$size",
            "$all",
            "$elemMatch",
            "$regex",
            "$mod",
            "$not",
            "$bitsAllSet",
            "$bitsAnySet",
            "$bitsAllClear",
            "$bitsAnyClear");

    private final Random random;

    public Examples(long seed) {
        random = new Random(seed);
    }

    /** A document of the driver as FauxDB represents it. */
    public static Document convert(BsonDocument document) {
        return Bson.decode(new RawBsonDocument(document, new BsonDocumentCodec())
                .getByteBuffer()
                .asNIO());
    }

    private <T> T one(List<T> choices) {
        return choices.get(random.nextInt(choices.size()));
    }

    private BsonArray some(int least, Supplier<BsonValue> element) {
        return new BsonArray(
                Stream.generate(element).limit(least + random.nextInt(3)).toList());
    }

    private BsonValue scalar() {
        // The long strings differ early: PostgreSQL sorts by their first 256 characters.
        return random.nextInt(60) == 0
                ? new BsonString(random.nextInt(2) + "x".repeat(300))
                : one(random.nextInt(3) == 0 ? RARE : COMMON);
    }

    private BsonValue value(int depth) {
        int kind = depth == 0 ? 9 : random.nextInt(8);
        return kind < 2 ? fields(new BsonDocument(), depth - 1) : kind < 4 ? some(0, () -> value(depth - 1)) : scalar();
    }

    private BsonDocument fields(BsonDocument document, int depth) {
        NAMES.stream().filter(name -> random.nextInt(4) > 0).forEach(name -> document.put(name, value(depth)));
        return document;
    }

    public BsonDocument document(int id) {
        return fields(new BsonDocument("_id", new BsonInt32(id)), 3);
    }

    public BsonDocument filter() {
        return filter(2);
    }

    private BsonDocument filter(int depth) {
        if (depth > 0 && random.nextInt(4) == 0) {
            return new BsonDocument(one(List.of("$and", "$or", "$nor")), some(1, () -> filter(depth - 1)));
        }
        BsonDocument filter = new BsonDocument();
        do {
            filter.put(one(PATHS), random.nextInt(6) == 0 ? operand() : condition(depth));
        } while (random.nextInt(4) == 0);
        return filter;
    }

    private BsonValue operand() {
        return random.nextInt(8) == 0 ? value(1) : scalar();
    }

    private BsonDocument condition(int depth) {
        String operator = one(depth == 0 ? OPERATORS.subList(0, 8) : OPERATORS);
        BsonDocument condition = new BsonDocument(
                operator,
                switch (operator) {
                    case "$in", "$nin", "$all" -> some(0, this::operand);
                    case "$exists" -> BsonBoolean.valueOf(random.nextBoolean());
                    case "$type" ->
                        new BsonString(one(List.of("number", "string", "array", "null", "object", "long", "date")));
                    case "$size", "$bitsAllSet", "$bitsAnySet", "$bitsAllClear", "$bitsAnyClear" ->
                        new BsonInt32(random.nextInt(3));
                    case "$elemMatch" ->
                        random.nextBoolean()
                                ? condition(0)
                                : new BsonDocument(one(NAMES), random.nextBoolean() ? scalar() : condition(0));
                    case "$regex" ->
                        new BsonRegularExpression(
                                one(List.of("^a", "^ab?", "b$", "^b|a", "^0x", "1")), one(List.of("", "", "i")));
                    case "$mod" -> BsonArray.parse("[2, 1]");
                    case "$not" -> condition(0);
                    default -> operand();
                });
        return random.nextInt(8) == 0 ? condition.append("$lt", scalar()) : condition;
    }

    /** A sort that leaves no ties. MongoDB refuses to sort by two fields with arrays. */
    public BsonDocument sort() {
        return new BsonDocument(one(List.of("a", "b", "a.b", "b.a")), new BsonInt32(random.nextBoolean() ? 1 : -1))
                .append("_id", new BsonInt32(1));
    }

    public BsonDocument update() {
        String operator = one(List.of(
                "$set",
                "$unset",
                "$inc",
                "$mul",
                "$min",
                "$max",
                "$rename",
                "$push",
                "$addToSet",
                "$pop",
                "$pull",
                "$pullAll"));
        return new BsonDocument(
                operator,
                new BsonDocument(
                        one(List.of("a", "b", "a.b", "a.0", "a.3", "a.1.b", "a.$[]", "a.$[].b", "d.e")),
                        switch (operator) {
                            case "$inc", "$mul" -> one(BsonArray.parse("[2, 0.5, NumberLong(3)]"));
                            case "$rename" -> new BsonString(one(List.of("c", "z", "b.z")));
                            case "$pop" -> new BsonInt32(random.nextBoolean() ? 1 : -1);
                            case "$pull" -> random.nextBoolean() ? operand() : condition(0);
                            case "$pullAll" -> some(0, this::operand);
                            case "$push" ->
                                random.nextBoolean()
                                        ? operand()
                                        : new BsonDocument("$each", some(0, this::scalar))
                                                .append(
                                                        one(List.of("$slice", "$position", "$sort")),
                                                        new BsonInt32(random.nextBoolean() ? 1 : -1));
                            default -> operand();
                        }));
    }

    public BsonDocument projection() {
        BsonInt32 included = new BsonInt32(random.nextInt(2));
        BsonDocument projection = new BsonDocument(one(List.of("a", "a.b", "a.b.c")), included);
        return switch (random.nextInt(4)) {
            case 0 -> projection.append("_id", new BsonInt32(random.nextInt(2)));
            case 1 ->
                projection.append(
                        "b", BsonDocument.parse(one(List.of("{$slice: 1}", "{$slice: -1}", "{$slice: [1, 1]}"))));
            default -> projection.append(one(List.of("b.a", "c")), included);
        };
    }
}
