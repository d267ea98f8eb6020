package org.pgraft.fauxdb.storage;

import de.bwaldvogel.mongo.bson.Document;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ThreadLocalRandom;
import java.util.function.Function;
import java.util.stream.Stream;
import org.pgraft.fauxdb.bson.Code;
import org.pgraft.fauxdb.bson.Json;
import org.pgraft.fauxdb.bson.Values;

/**
 * Creates, changes and drops one collection. An advisory lock orders these changes until the transaction ends. Nothing
 * here uses CASCADE or touches a table that is not a collection.
 */
public final class Schema {
    private static final int LOCK_CLASS = 27017;
    private static final int MAX_INDEXES = 64;

    private final Work work;
    private final Namespace namespace;

    Schema(Work work, Namespace namespace) {
        this.work = work;
        this.namespace = namespace;
        work.execute(Sql.of(
                "SELECT pg_advisory_xact_lock(?, ?)",
                LOCK_CLASS,
                namespace.toString().hashCode()));
    }

    /** Runs a change with the lock of the collection. */
    public static <T> T change(Work work, Namespace namespace, Function<Schema, T> change) {
        return work.changeSchema(() -> change.apply(new Schema(work, namespace)));
    }

    /** The current definition; null if the collection does not exist. */
    public Definition find() {
        return Catalog.load(work, namespace);
    }

    public Definition require() {
        Definition definition = find();
        if (definition == null) {
            throw Code.NamespaceNotFound.error("ns not found");
        }
        return definition;
    }

    public Definition ensure() {
        Definition definition = find();
        return definition != null ? definition.requireCollection() : create(new Document());
    }

    private void prepareName() {
        if (work.exists(
                "SELECT FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace WHERE n.nspname = ?::name AND"
                        + " c.relname = ?::name",
                namespace.database(),
                namespace.table())) {
            throw Code.NamespaceExists.error(
                    "PostgreSQL has a relation " + namespace.sql() + " that is not a collection");
        }
        // CREATE SCHEMA IF NOT EXISTS would need the privilege to create one.
        if (!work.exists("SELECT FROM pg_namespace WHERE nspname = ?::name", namespace.database())) {
            work.run("CREATE SCHEMA " + Sql.identifier(namespace.database()));
        }
    }

    private static String suffix() {
        return HexFormat.of().toHexDigits(ThreadLocalRandom.current().nextInt());
    }

    /** For a table that has just got this name. Its schema can belong to another role. */
    private void requireTrust() {
        work.execute(Sql.of("SELECT fauxdb.require_trust(?::regclass)", namespace.sql()));
    }

    /**
     * A member of the role that owns the database creates the table as that role. Otherwise the role, its other members
     * and those with its default privileges could not read the collection.
     */
    private void createTable(String columns) {
        boolean asOwner = work.exists(
                "SELECT set_config('role', pg_get_userbyid(nspowner), true) FROM pg_namespace WHERE nspname = ?::name"
                        + " AND pg_get_userbyid(nspowner) <> current_user AND pg_has_role(nspowner, 'USAGE')"
                        + " AND pg_has_role(nspowner, CASE WHEN current_setting('server_version_num')::int < 160000"
                        + " THEN 'MEMBER' ELSE 'SET' END)",
                namespace.database());
        work.run("CREATE TABLE " + namespace.sql() + " (" + columns + ")" + (asOwner ? "; SET LOCAL ROLE NONE" : ""));
        requireTrust();
    }

    public Definition create(Document options) {
        prepareName();
        if (options.containsKey("viewOn")) {
            createTable("");
            setOptions(options);
            return new Definition(namespace, options, Map.of(), false);
        }
        // The key is a column, so that an update that changes no indexed field can stay in its page without a new index
        // entry.
        createTable("doc jsonb NOT NULL, bson bytea, key text COLLATE \"C\" GENERATED ALWAYS AS (fauxdb.id(doc)) STORED"
                + " CONSTRAINT " + Sql.identifier(Namespace.truncate(namespace.table(), 44) + "$_id_$" + suffix())
                + " PRIMARY KEY");
        work.run("CREATE TRIGGER discard_bson BEFORE UPDATE OF doc ON " + namespace.sql()
                + " FOR EACH ROW WHEN (NEW.bson = OLD.bson AND NEW.doc <> OLD.doc) EXECUTE FUNCTION"
                + " fauxdb.discard_bson()");
        if (Capped.isCapped(options)) {
            Capped.create(work, namespace);
        }
        setOptions(options);
        return new Definition(
                namespace,
                options,
                Map.of(),
                work.exists("SELECT WHERE fauxdb.start_recording(?::regclass)", namespace.sql()));
    }

    public void setOptions(Document options) {
        Capped.configure(work, namespace, options);
        Document comment = new Document("options", options);
        comment.putIfNotNull("name", namespace.table().equals(namespace.collection()) ? null : namespace.collection());
        work.run("COMMENT ON TABLE " + namespace.sql() + " IS " + Sql.literal(Catalog.MARK + Json.write(comment)));
    }

    /** Drops the collection, and returns what it was. */
    public Definition drop() {
        Definition definition = require();
        recordRemoval(namespace, null, null);
        uniqueIndexes(definition).forEach(Multikey::drop);
        if (Capped.isCapped(definition.options())) {
            Capped.forget(work, namespace);
        }
        work.run("DROP TABLE " + namespace.sql());
        return definition;
    }

    /** Records a drop or a rename for change streams. */
    private void recordRemoval(Namespace removed, String database, String collection) {
        work.execute(Sql.of(
                "SELECT fauxdb.record_removal(?::regclass, ?::text, ?::text)", removed.sql(), database, collection));
    }

    /** Gives another collection this name. */
    public void takeOver(Namespace source) {
        Definition definition = new Schema(work, source).require();
        prepareName();
        recordRemoval(source, namespace.database(), namespace.collection());
        // The trigger of a multikey index has the schema of the key table in its text.
        boolean moves = !source.database().equals(namespace.database());
        if (moves) {
            uniqueIndexes(definition).forEach(Multikey::drop);
        }
        // The name in between is free in both schemas.
        String between = Sql.identifier("$" + suffix());
        work.run("ALTER TABLE " + source.sql() + " RENAME TO " + between);
        work.run("ALTER TABLE " + Sql.identifier(source.database()) + "." + between + " SET SCHEMA "
                + Sql.identifier(namespace.database()));
        work.run("ALTER TABLE " + Sql.identifier(namespace.database()) + "." + between + " RENAME TO "
                + Sql.identifier(namespace.table()));
        requireTrust();
        setOptions(definition.options());
        if (moves) {
            uniqueIndexes(require()).forEach(Multikey::create);
            // Queries name the collations in the schema of the collection.
            definition.indexes().stream()
                    .filter(index -> !index.collation().isSimple())
                    .forEach(index -> {
                        dropIndex(index);
                        createIndex(index);
                    });
        }
    }

    private Stream<Multikey> uniqueIndexes(Definition definition) {
        return definition.indexes().stream()
                .filter(Index::isUnique)
                .map(index -> new Multikey(work, definition.namespace(), index, definition.anyPart(index)));
    }

    /**
     * Makes a unique index a multikey index, if it still exists.
     *
     * @param part the name of one of its indexes in PostgreSQL
     */
    public void allowArrays(String part) {
        Stream.ofNullable(find())
                .flatMap(this::uniqueIndexes)
                .filter(unique -> unique.part().equals(part))
                .forEach(Multikey::enable);
    }

    /** Creates an index, unless it exists. Writes to the collection wait meanwhile. */
    public void createIndex(Index index) {
        List<Index> existing = ensure().indexes();
        for (Index other : existing) {
            TextIndex.checkConflict(other, index);
            boolean sameKey = Values.equal(
                    other.specification().get("key"), index.specification().get("key"));
            boolean sameName = other.name().equals(index.name());
            if (sameKey && (other.isId() || (sameName && other.isEquivalent(index)))) {
                if (other.isId()
                        && Stream.of("unique", "sparse", "expireAfterSeconds", "partialFilterExpression")
                                .anyMatch(index.specification()::containsKey)) {
                    throw Code.InvalidIndexSpecificationOption.error("an index on _id cannot have options");
                }
                if (!other.isId()
                        && require().parts().values().stream()
                                        .filter(owner -> owner.name().equals(other.name()))
                                        .count()
                                < index.partCount(namespace)) {
                    // SQL has dropped a part, or a restore has failed to build it.
                    dropIndex(other);
                    createIndex(other);
                }
                return;
            }
            if (sameName) {
                boolean onlyTtl = sameKey
                        && !Values.equal(
                                other.specification().get("expireAfterSeconds"),
                                index.specification().get("expireAfterSeconds"));
                throw (onlyTtl ? Code.IndexOptionsConflict : Code.IndexKeySpecsConflict)
                        .error("An existing index has the same name as the requested index." + " Requested index: "
                                + index.specification() + ", existing index: " + other.specification());
            }
            if (other.isEquivalent(index)) {
                throw Code.IndexOptionsConflict.error("Index already exists with a different name: " + other.name());
            }
        }
        if (existing.size() >= MAX_INDEXES) {
            throw Code.CannotCreateIndex.error("a collection can have at most " + MAX_INDEXES + " indexes");
        }
        index.create(namespace, suffix()).forEach(work::run);
        if (index.isUnique()) {
            new Multikey(work, namespace, index, require().anyPart(index)).create();
        }
        // The planner has no statistics for the expressions of a new index. Those of an empty table would mislead it.
        if (work.exists("SELECT WHERE pg_relation_size(?::regclass) > 100000", namespace.sql())) {
            work.run("ANALYZE " + namespace.sql());
        }
    }

    /** Changes the time after which a TTL index lets documents expire. */
    public void setExpiry(Index index, long seconds) {
        Index changed = Index.parse(new Document(index.specification()).append("expireAfterSeconds", seconds));
        require().parts().forEach((name, owner) -> {
            if (owner.name().equals(index.name())) {
                work.run("COMMENT ON INDEX " + Sql.identifier(namespace.database()) + "." + Sql.identifier(name)
                        + " IS " + Sql.literal(Catalog.MARK + Json.write(changed.specification())));
            }
        });
    }

    public void dropIndex(Index index) {
        uniqueIndexes(require())
                .filter(unique -> unique.index().name().equals(index.name()))
                .forEach(Multikey::drop);
        require().parts().forEach((name, owner) -> {
            if (owner.name().equals(index.name())) {
                work.run("DROP INDEX " + Sql.identifier(namespace.database()) + "." + Sql.identifier(name));
            }
        });
    }

    /** Completes the drop of a database. Its schema is dropped if it is empty and belongs to the role. */
    public static void dropIfEmpty(Work work, String database) {
        work.execute(Sql.of("SELECT fauxdb.record_database_drop(?)", database));
        work.query(
                        Sql.of(
                                "SELECT collname FROM pg_collation c JOIN pg_namespace n ON n.oid = collnamespace"
                                        + " WHERE nspname = ?::name AND starts_with(collname, ?) AND"
                                        + " pg_has_role(collowner, 'USAGE') AND NOT EXISTS (SELECT FROM pg_depend WHERE"
                                        + " refclassid = 'pg_collation'::regclass AND refobjid = c.oid)",
                                database,
                                Index.COLLATION_PREFIX),
                        row -> row.getString(1))
                .forEach(unused -> work.execute(
                        Sql.of("DROP COLLATION " + Sql.identifier(database) + "." + Sql.identifier(unused))));
        if (!database.equals("public")
                && work.exists(
                        "SELECT FROM pg_namespace n WHERE nspname = ?::name AND pg_has_role(nspowner, 'USAGE') AND"
                                + " nspacl IS NULL AND NOT EXISTS (SELECT FROM pg_depend WHERE refclassid ="
                                + " 'pg_namespace'::regclass AND refobjid = n.oid)",
                        database)) {
            work.execute(Sql.of("DROP SCHEMA " + Sql.identifier(database)));
        }
    }
}
