package org.pgraft.fauxdb.command;

import de.bwaldvogel.mongo.bson.Document;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.pgraft.fauxdb.bson.Code;
import org.pgraft.fauxdb.bson.Fields;
import org.pgraft.fauxdb.bson.Values;
import org.pgraft.fauxdb.query.Metadata;
import org.pgraft.fauxdb.query.Projection;
import org.pgraft.fauxdb.query.Sort;
import org.pgraft.fauxdb.storage.Query;
import org.pgraft.fauxdb.watch.Tail;

/** The commands of a tailable cursor: its {@code find} and its {@code getMore}. */
final class Tailing {
    private Tailing() {}

    static Document open(Call call, Query query, Projection projection) {
        Fields fields = call.fields();
        List<Sort.Key> order = query.sort().keys();
        if (!fields.flag("tailable", false)) {
            throw Code.FailedToParse.error("Cannot set 'awaitData' without also setting 'tailable'");
        } else if (call.request().inTransaction()) {
            throw Code.OperationNotSupportedInTransaction.error("a tailable cursor cannot be used in a transaction");
        } else if (fields.flag("singleBatch", false)) {
            throw Code.BadValue.error("cannot use tailable option with the 'singleBatch' option");
        } else if (!order.isEmpty() && !order.equals(List.of(new Sort.Key(Metadata.POSITION.path(), false)))) {
            throw Code.BadValue.error("cannot use tailable option with a sort other than {$natural: 1}");
        }
        query.filter().refuseSearch("a tailable cursor");
        Tail.Request request = new Tail.Request(
                call.client().user,
                call.request().namespace(),
                query,
                projection,
                fields.flag("awaitData", false),
                Values.memory(call.request().body()));
        return call.services().tails().open(call.work(), request, fields.count("batchSize", Call.FIRST_BATCH));
    }

    static boolean continues(Services services, Client client, Request request) {
        return request.name().equals("getMore")
                && !request.inTransaction()
                && request.body().get("getMore") instanceof Number id
                && services.tails().isOpen(client.user, id.longValue());
    }

    /** Completes when a getMore may be executed. */
    static CompletableFuture<Void> ready(Services services, Client client, Request request) {
        long id = ((Number) request.body().get("getMore")).longValue();
        return services.tails().ready(client.user, id, Watches.waitMillis(request));
    }
}
