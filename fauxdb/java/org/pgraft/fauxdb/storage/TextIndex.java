package org.pgraft.fauxdb.storage;

import de.bwaldvogel.mongo.bson.Document;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.IntStream;
import org.pgraft.fauxdb.bson.Code;
import org.pgraft.fauxdb.bson.Fields;
import org.pgraft.fauxdb.bson.Json;
import org.pgraft.fauxdb.query.Path;
import org.pgraft.fauxdb.query.TextSearch;

/** A text index: a GIN index on the stems of the words in a document. */
record TextIndex(Index index) {
    private static final String WILDCARD = "$**";
    private static final int MAX_WEIGHT = 99_999;

    static boolean isText(Index index) {
        return "text".equals(SearchIndexes.type(index.specification()));
    }

    static TextIndex of(Definition collection) {
        return collection.indexes().stream()
                .filter(TextIndex::isText)
                .map(TextIndex::new)
                .findAny()
                .orElseThrow(() -> Code.IndexNotFound.error("text index required for $text query"));
    }

    /** The key and the options as MongoDB lists them. Dumps have this form, so it is also valid as input. */
    static Document normalize(Fields given) {
        Document key = new Document();
        Map<String, Object> weights = new TreeMap<>();
        given.document("key").forEach((name, kind) -> {
            if ("text".equals(kind)) {
                key.append("_fts", "text").append("_ftsx", 1);
                weights.put(name, 1);
            } else {
                key.put(name, kind);
            }
        });
        weights.remove("_fts");
        weights.putAll(given.document("weights"));
        weights.replaceAll(TextIndex::weight);
        if (weights.isEmpty()) {
            throw Code.CannotCreateIndex.error("a text index needs at least one field");
        }
        String language = given.string("default_language", "english");
        return new Document("key", key)
                .append("weights", new Document(weights))
                .append("default_language", TextSearch.checkLanguage(language, Code.CannotCreateIndex))
                .append("language_override", given.string("language_override", "language"))
                .append("textIndexVersion", (int) given.count("textIndexVersion", 3));
    }

    private static int weight(String field, Object value) {
        if (!field.equals(WILDCARD)) {
            Path.strict(field);
        }
        if (value instanceof Number number && number.doubleValue() >= 1 && number.doubleValue() <= MAX_WEIGHT) {
            return number.intValue();
        }
        throw Code.CannotCreateIndex.error("the weight of " + field + " must be a number from 1 to " + MAX_WEIGHT);
    }

    /** Fails if both are text indexes, and they differ. A collection can have only one. */
    static void checkConflict(Index existing, Index requested) {
        if (isText(existing)
                && isText(requested)
                && !(existing.isEquivalent(requested)
                        && new TextIndex(existing).options().equals(new TextIndex(requested).options()))) {
            throw Code.IndexOptionsConflict.error(
                    "a text index already exists with different options: " + existing.specification());
        }
    }

    /** The argument for {@code fauxdb.text_fields()}. */
    private String options() {
        Document weights = new Document((Document) index.specification().get("weights"));
        Document options = new Document("language", index.specification().get("default_language"))
                .append("override", index.specification().get("language_override"));
        options.putIfNotNull("wildcard", weights.remove(WILDCARD));
        List<String> parents = weights.keySet().stream()
                .map(Path::of)
                .flatMap(path -> IntStream.range(1, path.steps().size()).mapToObj(path::prefix))
                .map(Path::toString)
                .distinct()
                .toList();
        return Sql.literal(Json.write(options.append("weights", weights).append("parents", parents)));
    }

    private String keys() {
        return "fauxdb.text_keys(doc, " + options() + ") COLLATE \"C\"";
    }

    String method() {
        return "gin ((" + keys() + ")) WITH (fastupdate = off)";
    }

    /** The exact condition for a search. */
    Sql condition(TextSearch search) {
        return Sql.concat(
                "(" + index.where() + " AND " + keys() + " && ",
                terms(search, search.words(), "false, false"),
                search.hasOnlyWords() ? "" : Sql.concat(" AND ", score(search), " > 0"),
                ")");
    }

    Sql score(TextSearch search) {
        String sensitivity = search.caseSensitive() + ", " + search.diacriticSensitive();
        return Sql.concat(
                "fauxdb.text_score(doc, " + options() + ", ",
                terms(search, search.words(), sensitivity),
                ", ",
                terms(search, search.excludedWords(), sensitivity),
                Sql.of(
                        ", ?::text[], ?::text[], " + sensitivity + ")",
                        search.phrases().toArray(String[]::new),
                        search.excludedPhrases().toArray(String[]::new)));
    }

    /** As a subquery, this is evaluated once and not for each row. */
    private Sql terms(TextSearch search, String words, String sensitivity) {
        return Sql.of(
                "ARRAY(SELECT DISTINCT unnest(fauxdb.text_terms(?::text, ?::text, " + sensitivity + ")))",
                words,
                search.language() == null ? index.specification().get("default_language") : search.language());
    }
}
