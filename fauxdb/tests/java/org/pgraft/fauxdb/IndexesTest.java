package org.pgraft.fauxdb;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.mongodb.ExplainVerbosity;
import com.mongodb.client.model.IndexOptions;
import java.util.List;
import java.util.Random;
import java.util.concurrent.TimeUnit;
import java.util.regex.Pattern;
import java.util.stream.IntStream;
import org.bson.BsonDocument;
import org.junit.jupiter.api.Test;
import org.pgraft.fauxdb.harness.Programs;
import org.pgraft.fauxdb.harness.WithServer;

/** Indexes: what they make fast, what they forbid, and what they delete. */
final class IndexesTest extends WithServer {
  /** The most rows that a step of PostgreSQL's plan has returned or discarded. */
  private int rowsRead(String filter, String sort, int limit) {
    BsonDocument plan = items.find(json(filter)).sort(json(sort)).limit(limit).explain(BsonDocument.class, ExplainVerbosity.EXECUTION_STATS);
    return Pattern.compile("(?:actual \\S+ rows=|Removed by [\\w ]+: )(\\d+)").matcher(plan.toJson()).results()
        .mapToInt(found -> Integer.parseInt(found.group(1))).max().orElseThrow();
  }

  @Test
  void queries_read_only_the_rows_that_they_return() {
    items.insertMany(IntStream.range(0, 3000).mapToObj(i -> json("""
        {_id: %1$d, n: %1$d, shop: %2$d, at: new Date(%1$d), owner: {name: 'u%1$d'}, tags: ['all', 't%1$d'], lines: [{sku: %1$d}], code: %1$d, open: true}"""
        .formatted(i, i % 3))).toList());
    assertTrue(rowsRead("{n: 7}", "{}", 0) >= 2999);
    documents("{n: 1}", "{shop: 1, at: -1}", "{'owner.name': 1}", "{tags: 1}", "{'lines.sku': 1}").forEach(items::createIndex);
    items.createIndex(json("{code: 1}"), new IndexOptions().partialFilterExpression(json("{open: true}")));

    for (String filter : List.of("{_id: 7}", "{_id: {$gt: 2990}}", "{n: 7}", "{n: {$in: [1, 2]}}", "{n: {$gte: 10, $lt: 20}}", "{'owner.name': 'u7'}",
        "{'owner.name': /^u299/}", "{tags: 't7'}", "{'lines.sku': 7}", "{lines: {$elemMatch: {sku: 7}}}", "{$or: [{n: 7}, {tags: 't8'}]}",
            "{code: 7, open: true}",
        "{n: {$exists: false}}")) {
      assertTrue(rowsRead(filter, "{}", 0) <= 20, filter + " " + items.find(json(filter)).explain().toJson());
    }
    assertEquals(20, rowsRead("{}", "{n: -1}", 20));
    assertEquals(20, rowsRead("{shop: 1}", "{at: -1}", 20));
    assertEquals(20, rowsRead("{shop: 1, at: {$lt: new Date(2000)}}", "{at: -1}", 20));
  }

  @Test
  void explain_shows_the_index_and_the_stages_that_run_in_memory() {
    items.createIndex(json("{n: 1}"));
    BsonDocument plan = items.aggregate(pipeline("{$match: {n: 1}}, {$sort: {n: 1}}, {$limit: 5}, {$group: {_id: '$n'}}")).explain(BsonDocument.class)
        .getDocument("queryPlanner").getDocument("winningPlan");
    assertEquals("n_1", plan.getString("indexName").getValue());
    assertEquals(json("{s: ['$group']}").get("s"), plan.get("stagesInMemory"));
    assertFalse(plan.getBoolean("filteredInMemory").getValue());
  }

  @Test
  void a_unique_index_counts_a_missing_field_as_null_unless_it_is_sparse_or_partial() {
    items.createIndex(json("{a: 1}"), new IndexOptions().unique(true));
    items.createIndex(json("{b: 1}"), new IndexOptions().unique(true).sparse(true));
    items.createIndex(json("{c: 1}"), new IndexOptions().unique(true).partialFilterExpression(json("{c: {$gt: 5}}")));
    items.insertMany(documents("{c: 1}", "{a: 1, c: 1}", "{a: 2, b: null, c: 6}"));
    for (String duplicate : List.of("{a: null}", "{a: NumberLong(1)}", "{a: 3, b: null}", "{a: 3, c: 6.0}")) {
      assertEquals(11000, code(() -> items.insertOne(json(duplicate))), duplicate);
    }
    assertEquals(11000, code(() -> items.updateOne(json("{a: 1}"), json("{$set: {a: 2}}"))));
    assertEquals(115, code(() -> items.insertOne(json("{a: [4]}"))));
    items.dropIndex("a_1");
    items.insertMany(documents("{a: 1}", "{a: [4]}"));
    assertEquals(11000, code(() -> items.createIndex(json("{d: 1}"), new IndexOptions().unique(true))));
    assertEquals(List.of("_id_", "b_1", "c_1"), all(items.listIndexes().map(index -> index.getString("name"))));
  }

  @Test
  void a_string_that_is_too_long_for_a_btree_is_still_unique_and_found() {
    items.createIndex(json("{text: 1}"), new IndexOptions().unique(true));
    String start = new Random(1).ints(20_000, 'a', 'z').collect(StringBuilder::new, StringBuilder::appendCodePoint, StringBuilder::append).toString();
    items.insertMany(documents("{_id: 1, text: '" + start + "1'}", "{_id: 2, text: '" + start + "2'}"));
    assertEquals(11000, code(() -> items.insertOne(json("{text: '" + start + "2'}"))));
    assertEquals(documents("{_id: 2}"), all(items.find(json("{text: {$gt: '" + start + "1'}}")).projection(json("{_id: 1}"))));
  }

  @Test
  void a_ttl_index_deletes_only_documents_with_an_expired_date() {
    // This table must not stop the expiry in others.
    POSTGRES.sql("CREATE TABLE broken (a int PRIMARY KEY); COMMENT ON TABLE broken IS 'fauxdb {'; COMMENT ON INDEX broken_pkey IS '\"expireAfterSeconds\"'");
    items.createIndex(json("{at: 1}"), new IndexOptions().expireAfter(3600L, TimeUnit.SECONDS).partialFilterExpression(json("{kind: 'visit'}")));
    items.insertMany(documents("{_id: 1, kind: 'visit', at: new Date(0)}", "{_id: 2, kind: 'visit', at: 0}", "{_id: 3, kind: 'order', at: new Date(0)}",
        "{_id: 4, kind: 'visit', at: new Date(" + (System.currentTimeMillis() - 60_000) + ")}"));
    Programs.await("a document has expired", () -> items.countDocuments() < 4);
    assertEquals(documents("{_id: 2}", "{_id: 3}", "{_id: 4}"), all(items.find().projection(json("{_id: 1}"))));
    POSTGRES.sql("DROP TABLE broken");
  }
}
