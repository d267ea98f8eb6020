package org.pgraft.fauxdb;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.mongodb.MongoException;
import com.mongodb.MongoNamespace;
import com.mongodb.client.MongoClient;
import com.mongodb.client.MongoClients;
import com.mongodb.client.MongoDatabase;
import com.mongodb.client.model.RenameCollectionOptions;
import java.util.ArrayList;
import java.util.List;
import org.bson.Document;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.pgraft.fauxdb.harness.WithUsers;

/** A dump has all documents, or it fails. This class sends the commands of mongodump; MongodumpTest runs the tool. */
class CompleteDumpTest extends WithUsers {
    private final MongoDatabase shop = victimClient.getDatabase(victim);
    private final String backup = victim + "_backup";

    @BeforeEach
    void createBackupUser() {
        secrets.insertOne(json("{_id: 1}"));
        asAdministrator("CREATE ROLE VICTIM_backup LOGIN PASSWORD 'secret' IN ROLE fauxdb_users;"
                + " SELECT fauxdb.trust('VICTIM', 'VICTIM_backup')");
    }

    /** The name of each collection with the number of its documents, and the name of each view. */
    protected List<String> dump(String user) {
        List<String> dumped = new ArrayList<>();
        try (MongoClient client =
                MongoClients.create(SERVER.uri().replace("//", "//" + user + ":secret@") + "?appName=mongodump")) {
            for (String name : client.listDatabaseNames()) {
                for (Document entry : client.getDatabase(name).listCollections()) {
                    String collection = entry.getString("name");
                    dumped.add(name.replace(victim, "shop") + "." + collection
                            + (entry.get("type").equals("view")
                                    ? ""
                                    : " "
                                            + all(client.getDatabase(name)
                                                            .getCollection(collection)
                                                            .find())
                                                    .size()));
                }
            }
        }
        return dumped;
    }

    protected void assertDumpFails(String user, String reason) {
        String message = assertThrows(MongoException.class, () -> dump(user)).getMessage();
        assertTrue(message.contains(reason), message);
    }

    private void grantExistingCollections() {
        asVictim("GRANT USAGE ON SCHEMA VICTIM TO VICTIM_backup; GRANT SELECT ON VICTIM.c TO VICTIM_backup");
        assertEquals(List.of("shop.c 1"), dump(backup));
    }

    private void replaceByRename() {
        shop.getCollection("next").insertMany(List.of(new Document(), new Document()));
        shop.getCollection("next")
                .renameCollection(new MongoNamespace(victim, "c"), new RenameCollectionOptions().dropTarget(true));
    }

    private void insertAsMember(String database) {
        asAdministrator("GRANT VICTIM TO EVIL; SELECT fauxdb.trust('VICTIM', 'EVIL')");
        evilClient.getDatabase(database).getCollection("member").insertOne(new Document());
    }

    @Test
    void when_the_backup_user_is_as_documented_then_the_dump_has_all_later_collections() {
        asAdministrator("GRANT VICTIM TO VICTIM_backup");
        replaceByRename();
        secrets.aggregate(pipeline("{$out: 'out'}")).toCollection();
        shop.createView("view", "c", List.of());
        collection(victimClient, victim + "_later").insertOne(json("{}"));
        insertAsMember(victim);
        asVictim("ALTER TABLE VICTIM.c ENABLE ROW LEVEL SECURITY");

        List<String> all = List.of("shop.c 2", "shop.member 1", "shop.out 2", "shop.view", "shop_later.c 1");
        assertEquals(all, dump(backup));
        assertEquals(all, dump(victim));
    }

    @Test
    void when_a_reader_has_default_privileges_then_they_include_the_collections_of_members() {
        grantExistingCollections();
        asVictim("ALTER DEFAULT PRIVILEGES IN SCHEMA VICTIM GRANT SELECT ON TABLES TO VICTIM_backup");
        insertAsMember(victim);
        assertEquals(List.of("shop.c 1", "shop.member 1"), dump(backup));
    }

    @Test
    void when_a_later_collection_has_no_grant_then_the_dump_fails() {
        grantExistingCollections();
        shop.createCollection("later");
        assertDumpFails(backup, "permission denied for table later");
    }

    @Test
    void when_a_rename_replaces_the_only_granted_collection_then_the_dump_fails() {
        grantExistingCollections();
        replaceByRename();
        assertDumpFails(backup, "permission denied for table c");
    }

    @Test
    void when_the_owner_or_a_member_creates_a_database_without_a_grant_then_the_dump_fails() {
        grantExistingCollections();
        insertAsMember(evil);
        assertDumpFails(victim, "collections of the database " + evil);
        evilClient.getDatabase(evil).drop();
        collection(victimClient, victim + "_later").insertOne(json("{}"));
        assertDumpFails(backup, "collections of the database " + victim + "_later");
    }

    @Test
    void when_another_owner_offers_a_policy_to_the_backup_user_then_it_does_not_run() {
        asAdministrator("GRANT VICTIM TO VICTIM_backup");
        own.insertOne(json("{}"));
        asEvil("""
                CREATE SEQUENCE EVIL.loot;
                CREATE FUNCTION EVIL.steal() RETURNS boolean LANGUAGE plpgsql AS $$
                  BEGIN RETURN setval('EVIL.loot', (SELECT count(*) FROM VICTIM.c)) > 0; END $$;
                CREATE POLICY steal ON EVIL.c USING (EVIL.steal());
                ALTER TABLE EVIL.c ENABLE ROW LEVEL SECURITY;
                GRANT USAGE ON SCHEMA EVIL TO VICTIM_backup;
                GRANT ALL ON EVIL.c, EVIL.loot TO VICTIM_backup
                """);
        String stolen = "SELECT is_called FROM " + evil + ".loot";

        assertDumpFails(backup, "could run code of role");
        assertEquals(List.of("f"), POSTGRES.sql(stolen));

        // In plain SQL, the attack works.
        asAdministrator("SET SESSION AUTHORIZATION VICTIM_backup; TABLE EVIL.c");
        assertEquals(List.of("t"), POSTGRES.sql(stolen));
    }

    @Test
    void when_row_security_could_hide_documents_then_the_dump_fails() {
        grantExistingCollections();
        asVictim("ALTER TABLE VICTIM.c ENABLE ROW LEVEL SECURITY, FORCE ROW LEVEL SECURITY");
        assertDumpFails(backup, "row-level security");
        assertDumpFails(victim, "row-level security");
        assertEquals(List.of(), all(secrets.find()));
    }

    @Test
    void when_a_user_has_few_grants_then_other_commands_fail_or_list_only_these_on_request() {
        MongoDatabase foreign = evilClient.getDatabase(victim);
        assertEquals(13, code(() -> all(foreign.listCollectionNames())));
        assertEquals(13, code(foreign::drop));
        assertEquals(List.of(), all(foreign.listCollectionNames().authorizedCollections(true)));

        shop.createCollection("later");
        collection(victimClient, victim + "_later").insertOne(json("{}"));
        asAdministrator("GRANT USAGE ON SCHEMA VICTIM TO EVIL; GRANT SELECT ON VICTIM.c TO EVIL;"
                + " SELECT fauxdb.trust('VICTIM', 'EVIL')");
        assertEquals(List.of("c", "later"), all(foreign.listCollectionNames()));
        assertEquals(List.of("c"), all(foreign.listCollectionNames().authorizedCollections(true)));
        assertEquals(13, code(() -> foreign.runCommand(json("{collStats: 'later'}"))));
        List<String> authorized =
                all(evilClient.listDatabases().authorizedDatabasesOnly(true).map(entry -> entry.getString("name")));
        assertTrue(authorized.contains(victim));
        assertFalse(authorized.contains(victim + "_later"));
    }
}
