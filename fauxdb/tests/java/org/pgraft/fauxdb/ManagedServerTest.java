package org.pgraft.fauxdb;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.mongodb.client.MongoClient;
import com.mongodb.client.MongoClients;
import com.mongodb.client.MongoCollection;
import com.mongodb.client.MongoCursor;
import com.mongodb.client.model.IndexOptions;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.bson.BsonDocument;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.pgraft.fauxdb.harness.Programs;
import org.pgraft.fauxdb.harness.TestFauxdb;
import org.pgraft.fauxdb.harness.TestPostgres;

/** An administrator who is no superuser sets up FauxDB. The server requires TLS and passwords. */
class ManagedServerTest {
    private static String asAdministrator(TestPostgres postgres, String command) {
        return Programs.run(List.of(
                "env",
                "PGHOST=127.0.0.1",
                "PGPORT=" + postgres.port(),
                "PGUSER=admin",
                "PGPASSWORD=secret",
                "sh",
                "-c",
                command));
    }

    private static void restrict(TestPostgres postgres) {
        Programs.run(
                List.of("sh", "-ec", """
                cd "$0"
                openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=server -keyout server.key -out server.crt
                chown --reference=. server.key
                echo 'ssl = on' >>postgresql.conf
                echo 'hostssl all all all scram-sha-256' >pg_hba.conf
                "$1/psql" -X -v ON_ERROR_STOP=1 -h "$0/.." -p "$2" -U postgres -c 'DROP DATABASE fauxdb' \\
                  -c "DROP ROLE fauxdb, fauxdb_users; CREATE ROLE admin LOGIN CREATEDB CREATEROLE PASSWORD 'secret'"
                """, postgres.dataDirectory().toString(), TestPostgres.BIN, "" + postgres.port()));
        postgres.stop();
        postgres.start();
    }

    @Test
    void when_setup_has_no_superuser_then_users_ttl_and_change_streams_work(@TempDir Path directory) {
        try (TestPostgres postgres = new TestPostgres("-c fsync=off")) {
            restrict(postgres);
            String file = directory + "/fauxdb.conf";
            String url = postgres.url() + "?channelBinding=require";
            String output = asAdministrator(postgres, "bin/fauxdb setup " + file + " 'postgres_url=" + url + "'");
            assertTrue(output.contains("cannot read passwords") && output.contains("lacks pg_read_all_stats"), output);
            assertEquals(
                    "user \"alice\" can log in",
                    asAdministrator(postgres, "echo first | bin/fauxdb user " + file + " alice"));
            asAdministrator(postgres, "psql -X fauxdb -c 'SELECT fauxdb.enable_change_streams()'");

            try (TestFauxdb fauxdb = new TestFauxdb(postgres, file, "authentication=on", "ttl_interval_seconds=1");
                    MongoClient alice = MongoClients.create(fauxdb.uri().replace("//", "//alice:first@"))) {
                MongoCollection<BsonDocument> items =
                        alice.getDatabase("shop").getCollection("items", BsonDocument.class);
                items.createIndex(BsonDocument.parse("{at: 1}"), new IndexOptions().expireAfter(0L, TimeUnit.SECONDS));
                try (MongoCursor<?> deletes = items.watch(
                                List.of(BsonDocument.parse("{$match: {operationType: 'delete'}}")))
                        .cursor()) {
                    items.insertOne(BsonDocument.parse("{at: {$date: 0}}"));
                    Programs.await("the document has expired", () -> deletes.tryNext() != null);
                }
                asAdministrator(postgres, "echo second | bin/fauxdb user " + file + " alice");
                try (MongoClient renewed = MongoClients.create(fauxdb.uri().replace("//", "//alice:second@"))) {
                    assertEquals(
                            "items",
                            renewed.getDatabase("shop").listCollectionNames().first());
                }
            }
        }
    }
}
