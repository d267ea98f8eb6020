package org.pgraft.fauxdb.command;

import de.bwaldvogel.mongo.bson.Document;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Function;
import org.pgraft.fauxdb.bson.Code;

/** The table of all commands. To add one, add a line here and a row in docs/compatibility.md. */
final class Commands {
    /** What a command needs. */
    enum Kind {
        /** No login and no connection. */
        OPEN,
        /** A login, but no connection. */
        LOCAL,
        /** A login. The command uses the connection of a cursor or a transaction, or takes one itself. */
        SESSION,
        /** The primary, or a secondary if the client allows that. */
        READ,
        /** The primary. The command can be retried. */
        WRITE,
        /** The primary. The command changes collections or indexes. */
        SCHEMA
    }

    /** @param options the fields that the command accepts; null if it ignores its fields */
    record Command(Kind kind, Function<Call, Document> run, Set<String> options) {}

    static final List<String> GENERAL_OPTIONS = List.of(
            "$db",
            "$clusterTime",
            "$readPreference",
            "lsid",
            "txnNumber",
            "autocommit",
            "startTransaction",
            "readConcern",
            "writeConcern",
            "maxTimeMS",
            "comment",
            "apiVersion",
            "apiStrict",
            "apiDeprecationErrors");
    private static final Set<String> IN_TRANSACTIONS = Set.of(
            "find",
            "aggregate",
            "distinct",
            "getMore",
            "killCursors",
            "insert",
            "update",
            "delete",
            "findAndModify",
            "findandmodify",
            "create",
            "createIndexes",
            "commitTransaction",
            "abortTransaction");
    private static final Map<String, Command> ALL = new HashMap<>();
    private static final Command CURRENT_OP = new Command(
            Kind.LOCAL, CurrentOp::aggregate, options("aggregate", "pipeline cursor allowDiskUse collation let"));

    static {
        add("hello isMaster ismaster", Kind.OPEN, Information::hello, null);
        add("ping", Kind.OPEN, call -> new Document(), null);
        add("buildInfo buildinfo", Kind.OPEN, Information::buildInfo, null);
        add("connectionStatus", Kind.OPEN, Information::connectionStatus, null);
        add("whatsmyuri", Kind.OPEN, call -> new Document("you", call.client().remoteAddress), null);
        add("saslStart", Kind.OPEN, Login::start, null);
        add("saslContinue", Kind.OPEN, Login::proceed, null);
        add("logout", Kind.OPEN, Login::logout, null);
        add("serverStatus", Kind.LOCAL, ServerStatus::report, null);
        add("getParameter", Kind.LOCAL, Information::getParameter, null);
        add("getCmdLineOpts", Kind.LOCAL, Information::commandLine, null);
        add("listCommands", Kind.LOCAL, Information::listCommands, null);
        add("replSetGetStatus", Kind.LOCAL, Information::replicaSetStatus, null);
        add("getLastError getlasterror", Kind.LOCAL, LastWrite::report, "w wtimeout");
        add("hostInfo", Kind.LOCAL, Information::hostInfo, null);
        add("configureFailPoint", Kind.LOCAL, FailPoints::configure, "mode data");
        add("currentOp", Kind.LOCAL, CurrentOp::command, null);
        add("killOp", Kind.LOCAL, CurrentOp::kill, "op");

        add("endSessions killSessions", Kind.SESSION, SessionCommands::endSessions, "");
        add("killAllSessions", Kind.SESSION, SessionCommands::killAll, "");
        add("refreshSessions", Kind.LOCAL, call -> new Document(), "");
        add("commitTransaction", Kind.SESSION, SessionCommands::commit, "recoveryToken");
        add("abortTransaction", Kind.SESSION, SessionCommands::abort, "recoveryToken");
        add("getMore", Kind.SESSION, SessionCommands::getMore, "collection batchSize");
        add("killCursors", Kind.SESSION, SessionCommands::killCursors, "cursors");

        add(
                "find",
                Kind.READ,
                Reads::find,
                "filter sort projection skip limit batchSize singleBatch hint collation let noCursorTimeout"
                        + " allowDiskUse allowPartialResults oplogReplay tailable awaitData returnKey showRecordId");
        add(
                "aggregate",
                Kind.READ,
                Reads::aggregate,
                "pipeline cursor explain allowDiskUse bypassDocumentValidation hint collation let");
        add("count", Kind.READ, Reads::count, "query skip limit hint collation fields");
        add("distinct", Kind.READ, Reads::distinct, "key query hint collation");
        add("explain", Kind.READ, Reads::explain, "verbosity");

        add(
                "insert",
                Kind.WRITE,
                Writes::insert,
                "documents ordered bypassDocumentValidation bypassEmptyTsReplacement");
        add(
                "update",
                Kind.WRITE,
                Statements::run,
                "updates ordered bypassDocumentValidation bypassEmptyTsReplacement let");
        add("delete", Kind.WRITE, Statements::run, "deletes ordered bypassDocumentValidation let");
        add(
                "findAndModify findandmodify",
                Kind.WRITE,
                Writes::findAndModify,
                "query sort remove update new fields upsert arrayFilters bypassDocumentValidation hint collation let");

        add("listDatabases", Kind.READ, Listings::databases, "filter nameOnly authorizedDatabases");
        add("listCollections", Kind.READ, Listings::collections, "filter nameOnly authorizedCollections cursor");
        add("listIndexes", Kind.READ, Listings::indexes, "cursor");
        add("dbStats dbstats", Kind.READ, Statistics::database, "scale freeStorage");
        add("collStats collstats", Kind.READ, Statistics::collection, "scale");

        add(
                "create",
                Kind.SCHEMA,
                SchemaCommands::create,
                "validator validationLevel validationAction collation viewOn pipeline capped size max timeseries"
                        + " expireAfterSeconds idIndex");
        add(
                "collMod",
                Kind.SCHEMA,
                SchemaCommands::modify,
                "validator validationLevel validationAction viewOn pipeline index cappedSize cappedMax");
        add("drop", Kind.SCHEMA, SchemaCommands::drop, "");
        add("dropDatabase", Kind.SCHEMA, SchemaCommands::dropDatabase, "");
        add("renameCollection", Kind.SCHEMA, SchemaCommands::rename, "to dropTarget");
        add(
                "createIndexes",
                Kind.SCHEMA,
                SchemaCommands::createIndexes,
                "indexes commitQuorum ignoreUnknownIndexOptions");
        add("dropIndexes deleteIndexes", Kind.SCHEMA, SchemaCommands::dropIndexes, "index");
    }

    private Commands() {}

    private static void add(String names, Kind kind, Function<Call, Document> run, String options) {
        for (String name : names.split(" ")) {
            ALL.put(name, new Command(kind, run, options == null ? null : options(name, options)));
        }
    }

    private static Set<String> options(String command, String own) {
        Set<String> all = new HashSet<>(GENERAL_OPTIONS);
        all.addAll(List.of((command + " " + own).split(" ")));
        return all;
    }

    static Set<String> names() {
        return ALL.keySet();
    }

    /** The command of a request; null if it is unknown. */
    static Command find(Request request) {
        return request.startsWithStage("$currentOp") ? CURRENT_OP : ALL.get(request.name());
    }

    /** The command of a request, whose fields are checked. */
    static Command of(Request request) {
        String name = request.name();
        Command command = find(request);
        if (command == null) {
            throw Code.CommandNotFound.error("no such command: '" + name + "'. FauxDB does not support it"
                    + (name.matches(".*(User|Role|users|roles).*")
                            ? "; users are roles of PostgreSQL, so use CREATE ROLE and GRANT."
                            : "."));
        }
        if (command.options != null) {
            request.fields().allow(command.options);
        }
        if (request.inTransaction() && !IN_TRANSACTIONS.contains(name)) {
            throw Code.OperationNotSupportedInTransaction.error(
                    "Cannot run '" + name + "' in a multi-document transaction.");
        }
        if (request.inTransaction()
                && (Reads.hasOutput(request) || Watches.opens(request) || request.startsWithStage("$currentOp"))) {
            throw Code.OperationNotSupportedInTransaction.error(
                    "$out, $merge, $changeStream and $currentOp cannot be used in a transaction");
        }
        return command;
    }
}
