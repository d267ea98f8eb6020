package org.pgraft.fauxdb.harness;

import com.mongodb.client.MongoClient;
import com.mongodb.client.MongoClients;
import com.mongodb.client.MongoCollection;
import org.bson.BsonDocument;
import org.junit.jupiter.api.AfterEach;

/** Gives each test two users who can also log in with SQL. Each has a database with the same name. */
public abstract class WithUsers extends WithServer {
    protected static final int METRICS = Programs.freePort();

    /** It has 8 connections, and 4 for each user. */
    protected static final TestFauxdb SERVER =
            new TestFauxdb(POSTGRES, "authentication=on", "max_postgres_connections=8", "metrics_port=" + METRICS);

    static {
        Runtime.getRuntime().addShutdownHook(new Thread(SERVER::close));
    }

    protected final String evil = "evil_" + database.getName();
    protected final String victim = "victim_" + database.getName();
    protected final MongoClient evilClient = addUser(evil);
    protected final MongoClient victimClient = addUser(victim);
    protected final MongoCollection<BsonDocument> own = collection(evilClient, evil);
    protected final MongoCollection<BsonDocument> secrets = collection(victimClient, victim);

    protected WithUsers() {}

    @AfterEach
    void disconnect() {
        evilClient.close();
        victimClient.close();
    }

    protected static MongoClient addUser(String name) {
        POSTGRES.sql("CREATE ROLE " + name
                + " LOGIN PASSWORD 'secret' IN ROLE fauxdb_users; GRANT CREATE ON DATABASE fauxdb TO " + name);
        return connect(name + ":secret");
    }

    protected static MongoClient connect(String login) {
        return MongoClients.create(SERVER.uri().replace("//", "//" + login + "@"));
    }

    protected static MongoCollection<BsonDocument> collection(MongoClient client, String database) {
        return client.getDatabase(database).getCollection("c", BsonDocument.class);
    }

    /** Runs SQL as the superuser. EVIL and VICTIM stand for the names of the users. */
    protected void asAdministrator(String sql) {
        POSTGRES.sql(sql.replace("EVIL", evil).replace("VICTIM", victim));
    }

    protected void asEvil(String sql) {
        asAdministrator("SET SESSION AUTHORIZATION EVIL; " + sql);
    }

    protected void asVictim(String sql) {
        asAdministrator("SET SESSION AUTHORIZATION VICTIM; " + sql);
    }
}
