package org.pgraft.fauxdb.migration;

import com.mongodb.ConnectionString;
import com.mongodb.MongoClientSettings;
import com.mongodb.client.MongoClient;
import com.mongodb.client.MongoClients;
import com.mongodb.client.MongoCollection;
import com.mongodb.client.MongoIterable;
import com.mongodb.client.model.Collation;
import com.mongodb.client.model.Filters;
import de.bwaldvogel.mongo.bson.Document;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import org.bson.BsonValue;
import org.bson.RawBsonDocument;
import org.pgraft.fauxdb.bson.Bson;
import org.pgraft.fauxdb.bson.Fields;

/** MongoDB or FauxDB: the database in the connection string, or else all databases. */
final class LiveServer implements Source {
    private static final String APPLICATION = "fauxdb check";

    private final ConnectionString address;
    private final MongoClient client;

    LiveServer(String uri) {
        address = new ConnectionString(uri);
        client = MongoClients.create(MongoClientSettings.builder()
                .applyConnectionString(address)
                .applicationName(APPLICATION)
                .build());
    }

    private List<String> databases() {
        return address.getDatabase() != null
                ? List.of(address.getDatabase())
                : client.listDatabaseNames().into(new ArrayList<>()).stream()
                        .filter(database -> !Name.isInternal(database))
                        .toList();
    }

    private MongoCollection<RawBsonDocument> collection(Name name) {
        return client.getDatabase(name.database()).getCollection(name.collection(), RawBsonDocument.class);
    }

    private static List<Document> decode(MongoIterable<RawBsonDocument> documents) {
        return documents.map(document -> Bson.decode(Source.bytes(document))).into(new ArrayList<>());
    }

    @Override
    public Map<Name, Description> collections() {
        return collections(databases());
    }

    Map<Name, Description> collections(List<String> databases) {
        Map<Name, Description> collections = new TreeMap<>();
        for (String database : databases) {
            for (Document entry : decode(client.getDatabase(database).listCollections(RawBsonDocument.class))) {
                Fields fields = new Fields("listCollections", entry);
                Name name = new Name(database, fields.string("name"));
                if (!name.isInternal()) {
                    List<Document> indexes = fields.string("type").equals("view")
                            ? List.of()
                            : decode(collection(name).listIndexes(RawBsonDocument.class));
                    collections.put(name, new Description(fields.document("options"), indexes));
                }
            }
        }
        return collections;
    }

    @Override
    public void read(Set<Name> names, BiConsumer<Name, byte[]> reader) {
        names.forEach(name -> collection(name).find().forEach(document -> reader.accept(name, Source.bytes(document))));
    }

    @Override
    public void readProfile(Consumer<RawBsonDocument> reader) {
        for (String database : databases()) {
            // Reading the profile needs a further privilege, even if it does not exist.
            if (client.getDatabase(database)
                    .listCollectionNames()
                    .into(new HashSet<>())
                    .contains("system.profile")) {
                collection(new Name(database, "system.profile"))
                        .find(Filters.and(Filters.ne("appName", APPLICATION), Filters.exists("errCode", false)))
                        .forEach(reader);
            }
        }
    }

    MongoIterable<RawBsonDocument> find(Name name, List<BsonValue> ids) {
        return collection(name)
                .find(Filters.in("_id", ids))
                .collation(Collation.builder().locale("simple").build());
    }

    long count(Name name) {
        return collection(name).countDocuments();
    }

    @Override
    public void close() {
        client.close();
    }
}
