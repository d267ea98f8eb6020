package org.pgraft.fauxdb;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.mongodb.ConnectionString;
import com.mongodb.MongoClientSettings;
import com.mongodb.MongoSecurityException;
import com.mongodb.MongoTimeoutException;
import com.mongodb.client.MongoClient;
import com.mongodb.client.MongoClients;
import com.mongodb.client.MongoCollection;
import com.mongodb.client.model.IndexOptions;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.KeyStore;
import java.security.cert.CertificateFactory;
import java.util.List;
import javax.net.ssl.SSLContext;
import javax.net.ssl.TrustManagerFactory;
import org.bson.BsonBinary;
import org.bson.BsonDocument;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.pgraft.fauxdb.harness.Programs;
import org.pgraft.fauxdb.harness.TestFauxdb;
import org.pgraft.fauxdb.harness.WithServer;

/** An instance that listens on all addresses, with TLS: users are roles, and their grants apply. */
final class UsersTest extends WithServer {
    private static TestFauxdb server;
    private static SSLContext tls;

    @BeforeAll
    static void start(@TempDir Path directory) throws Exception {
        Programs.run(List.of(
                "openssl",
                "req",
                "-x509",
                "-newkey",
                "rsa:2048",
                "-nodes",
                "-subj",
                "/CN=fauxdb",
                "-addext",
                "subjectAltName=IP:127.0.0.1",
                "-keyout",
                directory + "/key",
                "-out",
                directory + "/certificate"));
        KeyStore trusted = KeyStore.getInstance(KeyStore.getDefaultType());
        trusted.load(null);
        try (InputStream file = Files.newInputStream(directory.resolve("certificate"))) {
            trusted.setCertificateEntry(
                    "fauxdb", CertificateFactory.getInstance("X.509").generateCertificate(file));
        }
        TrustManagerFactory trust = TrustManagerFactory.getInstance("PKIX");
        trust.init(trusted);
        tls = SSLContext.getInstance("TLS");
        tls.init(null, trust.getTrustManagers(), null);
        POSTGRES.sql("""
            CREATE ROLE alice LOGIN PASSWORD 'secret'; CREATE ROLE bob LOGIN PASSWORD 'secret';
            CREATE ROLE not_granted LOGIN PASSWORD 'secret';
            CREATE ROLE expired LOGIN PASSWORD 'secret' VALID UNTIL '2000-01-01';
            CREATE ROLE no_login PASSWORD 'secret';
            GRANT fauxdb_users TO alice, bob, expired, no_login; GRANT CREATE ON DATABASE fauxdb TO alice;
            SELECT fauxdb.trust('alice', 'bob')\
            """);
        server = new TestFauxdb(
                POSTGRES,
                "listen_address=*",
                "max_postgres_connections=2",
                "tls_certificate_file=" + directory + "/certificate",
                "tls_key_file=" + directory + "/key");
    }

    @AfterAll
    static void stop() {
        server.close();
    }

    private static MongoClient connect(String login) {
        return MongoClients.create(MongoClientSettings.builder()
                .applyConnectionString(new ConnectionString(server.uri().replace("//", "//" + login)))
                .applyToSslSettings(ssl -> ssl.enabled(true).context(tls))
                .build());
    }

    private MongoCollection<BsonDocument> items(MongoClient client) {
        return client.getDatabase(database.getName()).getCollection("items", BsonDocument.class);
    }

    @Test
    void when_a_user_may_only_insert_then_the_user_can_write_the_first_array_of_a_unique_index() {
        try (MongoClient alice = connect("alice:secret@");
                MongoClient bob = connect("bob:secret@")) {
            items(alice).createIndex(json("{a: 1}"), new IndexOptions().unique(true));
            POSTGRES.sql(
                    "GRANT USAGE ON SCHEMA " + database.getName() + " TO bob; GRANT INSERT ON " + table + " TO bob");
            items(bob).insertOne(json("{a: [1, 2]}"));
            assertEquals(11000, code(() -> items(bob).insertOne(json("{a: 2}"))));
            assertEquals(
                    List.of("alice"),
                    POSTGRES.sql("SELECT proowner::regrole FROM pg_proc WHERE pronamespace = '" + database.getName()
                            + "'::regnamespace"));
            alice.getDatabase(database.getName()).drop();
        }
    }

    @Test
    void when_a_user_logs_in_then_the_privileges_of_the_role_apply() {
        try (MongoClient alice = connect("alice:secret@");
                MongoClient bob = connect("bob:secret@")) {
            items(alice).insertMany(documents("{_id: 1, shared: true}", "{_id: 2}"));
            assertEquals(13, code(() -> items(bob).find().first()));
            assertEquals(13, code(() -> all(bob.getDatabase(database.getName()).listCollectionNames())));

            POSTGRES.sql("GRANT USAGE ON SCHEMA " + database.getName() + " TO bob; GRANT SELECT ON " + table
                    + " TO bob;" + " ALTER TABLE " + table + " ENABLE ROW LEVEL SECURITY; CREATE POLICY shared ON "
                    + table + " USING (doc->'shared' = 'true')");
            assertEquals(documents("{_id: 1, shared: true}"), all(items(bob).find()));
            assertEquals(13, code(() -> items(bob).deleteOne(json("{}"))));
            assertEquals(13, code(() -> items(bob).drop()));
            assertEquals(13, code(() -> bob.getDatabase("bobs").createCollection("items")));
            assertEquals(2, items(alice).countDocuments());
        }
    }

    @Test
    void when_a_function_is_in_the_schema_public_then_it_does_not_replace_one_of_postgresql() {
        POSTGRES.sql(
                "CREATE FUNCTION public.unnest(text[]) RETURNS SETOF text LANGUAGE sql AS $$VALUES ('{\"_id\": 8}'),"
                        + " ('{\"_id\": 9}')$$");
        try {
            items.insertMany(numbered(2, "a: 1"));
            assertEquals(2, items.countDocuments(json("{a: 1}")));
        } finally {
            POSTGRES.sql("DROP FUNCTION public.unnest");
        }
    }

    @Test
    void when_a_client_lacks_a_valid_login_or_tls_then_nothing_works() {
        try (MongoClient anonymous = connect("")) {
            assertEquals(13, code(() -> items(anonymous).find().first()));
        }
        for (String login : List.of(
                "alice:wrong@", "unknown:secret@", "not_granted:secret@", "expired:secret@", "no_login:secret@")) {
            try (MongoClient client = connect(login)) {
                assertThrows(
                        MongoSecurityException.class, () -> items(client).find().first(), login);
            }
        }
        try (MongoClient plain = MongoClients.create(server.uri() + "?serverSelectionTimeoutMS=500")) {
            assertThrows(MongoTimeoutException.class, () -> items(plain).find().first());
        }
        assertTrue(server.log().contains("authentication failed for user \"alice\""), server.log());
    }

    @Test
    void when_the_server_sends_a_nonce_then_it_has_no_equals_sign_for_older_node_drivers_to_cut_at() {
        BsonDocument start = json("{saslStart: 1, mechanism: 'SCRAM-SHA-256'}")
                .append("payload", new BsonBinary("n,,n=alice,r=abc".getBytes(US_ASCII)));
        String answer = new String(
                database.runCommand(start, BsonDocument.class)
                        .getBinary("payload")
                        .getData(),
                US_ASCII);
        assertTrue(answer.matches("r=abc[^=,]+,s=.*"), answer);
    }

    @Test
    void when_settings_are_the_defaults_then_only_this_machine_can_connect_and_fail_points_are_off() {
        assertTrue(FAUXDB.log().contains("listening on 127.0.0.1 port"));
        try (MongoClient alice = connect("alice:secret@")) {
            assertEquals(
                    59,
                    code(() -> alice.getDatabase("admin")
                            .runCommand(json("{configureFailPoint: 'failCommand', mode: 'off'}"))));
        }
    }

    /** The first comment in sql/fauxdb.sql has the reason. */
    @Test
    void when_a_function_declares_a_variable_then_its_type_does_not_depend_on_the_search_path() {
        assertEquals(List.of(), POSTGRES.sql("""
            SELECT proname || ': ' || variable[1]
              FROM pg_proc, regexp_matches(substring(prosrc FROM 'DECLARE(.*?)BEGIN'),
                                           '^ +(\\w+ (?!pg_catalog\\.|boolean|int\\M|bigint)\\w+)', 'gn') variable
             WHERE pronamespace = 'fauxdb'::regnamespace AND coalesce(proconfig::text, '') NOT LIKE '%search_path%'\
            """));
    }
}
