package org.pgraft.fauxdb.harness;

import com.mongodb.client.MongoDatabase;
import java.util.stream.IntStream;
import org.bson.BsonDocument;

/** A collection with many kinds of indexes, for tests and benchmarks of queries. */
public final class Orders {
    public static final String COLLATION = "collation: {locale: 'en', strength: 2}";

    private Orders() {}

    /** Creates the collection "orders". */
    public static void create(MongoDatabase database, int count) {
        for (int first = 0; first < count; first += 1000) {
            database.getCollection("orders", BsonDocument.class)
                    .insertMany(IntStream.range(first, first + 1000)
                            .mapToObj(Orders::order)
                            .toList());
        }
        database.runCommand(BsonDocument.parse("""
        {createIndexes: 'orders', indexes: [
          {name: 'mail', key: {mail: 1}, %s}, {name: 'items', key: {'items.q': 1}}, {name: 'n', key: {n: 1}},
          {name: 'tags', key: {tags: 1, at: -1}}, {name: 'rare', key: {rare: 1}, sparse: true},
          {name: 'status', key: {status: 1}}]}
        """.formatted(COLLATION)));
    }

    private static BsonDocument order(int id) {
        return BsonDocument.parse(
                """
        {_id: %1$d, n: %1$d, mail: 'User%1$d@example.com', items: [{q: 0}, {q: %1$d}], at: new Date(%1$d),
         status: 's%2$d', tags: ['%3$s', 't%1$d'], %4$s: 'a note'}
        """.formatted(id, id % 4, id % 4 == 0 ? "red" : "blue", id % 2000 == 7 ? "rare" : "usual"));
    }
}
