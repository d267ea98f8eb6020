package org.pgraft.fauxdb;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.util.List;
import org.bson.BsonDocument;
import org.junit.jupiter.api.Test;

/** An application searches its documents for words. */
class TextSearchTest extends WithSearches {
    private static final String COFFEE = "{$text: {$search: 'coffee'}}";
    private static final String SCORE = "{score: {$meta: 'textScore'}}";

    private void publishArticles() {
        items.insertMany(documents(
                "{_id: 1, title: 'Cafés', body: 'Write to bob@example.com about the coffee', tags: ['a', 'b']}",
                "{_id: 2, title: 'Coffee shop'}",
                "{_id: 3, title: 'Cakes', body: ['coffee', 'shopping'], other: 'tea'}"));
        index("key: {title: 'text', body: 'text'}, weights: {title: 10}");
    }

    private List<Integer> search(String words, String... options) {
        return ids("{$text: {$search: '" + words + "', " + String.join(", ", options) + "}}");
    }

    @Test
    void when_words_are_searched_then_their_form_case_and_accents_do_not_matter() {
        publishArticles();
        assertEquals(List.of(2, 3), search("SHOPS"));
        assertEquals(List.of(1, 3), search("cafe cake"));
        assertEquals(List.of(1), search("bob"));
        assertEquals(List.of(), search("the tea"));
        assertEquals(List.of(), search(""));
        assertEquals(List.of(2), search("Coffee", "$caseSensitive: true"));
        assertEquals(List.of(), search("cafe", "$diacriticSensitive: true"));
        assertEquals(List.of(1), search("CAFÉ", "$diacriticSensitive: true"));
    }

    @Test
    void when_a_search_has_phrases_exclusions_or_other_conditions_then_they_apply() {
        publishArticles();
        assertEquals(List.of(2), search("\"coffee shop\" cake"));
        assertEquals(List.of(1, 2), search("coffee -cake"));
        assertEquals(List.of(1, 2, 3), search("coffee-cake"));
        assertEquals(List.of(1, 3), search("coffee -\"coffee shop\""));
        assertEquals(List.of(), search("-cake"));
        assertEquals(List.of(1, 3), ids("{$text: {$search: 'coffee'}, title: /s$/}"));
        assertEquals(List.of(1, 2), ids("{$or: [{$text: {$search: 'bob'}}, {title: /shop/}]}"));
        assertEquals(3, items.countDocuments(json(COFFEE)));
    }

    @Test
    void when_results_are_sorted_by_score_then_fields_with_more_weight_come_first() {
        publishArticles();
        assertEquals(List.of(2, 3, 1), ids(items.find(json(COFFEE)).sort(json(SCORE))));
        assertEquals(
                List.of(3),
                ids(items.find(json(COFFEE)).sort(json(SCORE)).skip(1).limit(1)));
        assertEquals(
                json("{_id: 2, title: 'Coffee shop', score: 7.5}"),
                items.find(json(COFFEE))
                        .projection(json(SCORE))
                        .sort(json(SCORE))
                        .first());
    }

    @Test
    void when_a_pipeline_reshapes_results_then_their_score_remains_available_and_hidden() {
        publishArticles();
        String start = "{$match: " + COFFEE + "}, {$project: {_id: 1}}, {$sort: " + SCORE + "}, {$limit: 1}";
        assertEquals(documents("{_id: 2}"), all(items.aggregate(pipeline(start))));
        assertEquals(
                documents("{_id: {_id: 2}, best: 7.5}"),
                all(items.aggregate(
                        pipeline(start + ", {$group: {_id: '$$ROOT', best: {$max: {$meta: 'textScore'}}}}"))));
    }

    @Test
    void when_documents_have_a_language_then_its_stems_apply() {
        index("key: {'parts.text': 'text'}, default_language: 'german'");
        items.insertMany(documents(
                "{_id: 1, parts: [{text: 'Die Häuser'}, {text: 'running', language: 'en'}]}",
                "{_id: 2, language: 'none', parts: {text: 'die running'}}",
                "{_id: 3, language: 'russian', parts: {text: '«Книги»'}}"));
        assertEquals(List.of(1), search("Haus"));
        assertEquals(List.of(1), search("runs", "$language: 'english'"));
        assertEquals(List.of(2), search("die", "$language: 'none'"));
        assertEquals(List.of(3), search("книга", "$language: 'ru'"));
        assertEquals(17262, code(() -> items.insertOne(json("{language: 'xx', parts: {text: 'a'}}"))));
    }

    @Test
    void when_a_listed_index_is_created_again_as_from_a_dump_then_it_is_the_same() {
        items.insertMany(documents("{_id: 1, shop: 1, a: [{b: 'deep'}]}", "{_id: 2, shop: 2, c: 'deep'}"));
        String listed = "v: 2, key: {shop: 1, _fts: 'text', _ftsx: 1}, weights: {'$**': 1},"
                + " default_language: 'english', language_override: 'language', textIndexVersion: 3";
        index("key: {shop: 1, '$**': 'text'}");
        assertEquals(
                json("{name: 'search', " + listed + "}"),
                all(items.listIndexes(BsonDocument.class)).get(1));
        index(listed);
        items.dropIndex("search");
        index(listed);
        assertEquals(List.of(1), ids("{shop: 1, $text: {$search: 'deep'}}"));
    }

    @Test
    void when_a_write_selects_by_text_then_the_index_follows_the_change() {
        publishArticles();
        items.updateOne(json("{$text: {$search: 'bob'}, tags: 'b'}"), json("{$set: {'tags.$': 'c', body: 'tea'}}"));
        assertEquals(2, items.deleteMany(json(COFFEE)).getDeletedCount());
        assertEquals(
                documents("{_id: 1, title: 'Cafés', body: 'tea', tags: ['a', 'c']}"),
                all(items.find(json("{$text: {$search: 'tea'}}"))));
    }

    @Test
    void when_a_collection_is_large_then_a_search_reads_only_its_results() {
        items.insertMany(numbered(500, "body: 'tea'"));
        items.insertOne(json("{_id: 500, body: 'coffee " + "x".repeat(50_000) + "'}"));
        index("key: {body: 'text'}");
        assertEquals(1, rowsFromIndex("filter: " + COFFEE + ", sort: {_id: 1}, limit: 1"));
        assertEquals(List.of(500), ids(items.find(json(COFFEE)).projection(json(SCORE))));
        assertEquals(500, search("tea").size());
    }

    @Test
    void when_a_search_is_invalid_then_it_fails_with_the_code_of_mongodb() {
        database.createCollection("items");
        assertEquals(27, code(() -> ids(COFFEE)));
        assertEquals(67, code(() -> index("key: {a: 'text'}, default_language: 'xx'")));
        publishArticles();
        assertEquals(85, code(() -> items.createIndex(json("{other: 'text'}"))));
        assertEquals(2, code(() -> search("a", "$language: 'xx'")));
        assertEquals(2, code(() -> ids("{$nor: [" + COFFEE + "]}")));
        assertEquals(2, code(() -> ids("{$and: [" + COFFEE + ", " + COFFEE + "]}")));
        assertEquals(40218, code(() -> items.find().sort(json(SCORE)).first()));
        assertEquals(40218, code(() -> items.find().projection(json(SCORE)).first()));
        assertEquals(17313, code(() -> all(items.aggregate(pipeline("{$limit: 1}, {$match: " + COFFEE + "}")))));
    }
}
