package org.pgraft.fauxdb.command;

import de.bwaldvogel.mongo.bson.Document;
import java.time.Instant;
import java.util.Set;
import java.util.stream.Stream;
import org.pgraft.fauxdb.bson.Bson;
import org.pgraft.fauxdb.bson.Code;
import org.pgraft.fauxdb.bson.Fields;
import org.pgraft.fauxdb.bson.Values;
import org.pgraft.fauxdb.query.Filter;
import org.pgraft.fauxdb.query.FilterParser;
import org.pgraft.fauxdb.query.Variables;
import org.pgraft.fauxdb.session.Cursors;
import org.pgraft.fauxdb.storage.Collection;
import org.pgraft.fauxdb.storage.Definition;
import org.pgraft.fauxdb.storage.Work;

/**
 * One attempt to execute a command.
 *
 * @param work null for a command that needs no connection
 * @param optimistic whether the write is deferred; an error then ends the attempt, and the next one finds out the details
 */
record Call(Services services, Client client, Request request, Work work, boolean optimistic) {
  static final int FIRST_BATCH = 101;

  Fields fields() {
    return request.fields();
  }

  Variables variables() {
    return Variables.at(Instant.now()).let(fields().document("let"), new Document());
  }

  /** The collection of the command; null if it does not exist. */
  Collection collection() {
    return services.catalog().find(work, request.namespace());
  }

  /** The collection of a write; null if it does not exist and is not to be created. */
  Collection target(boolean create) {
    Collection collection = create ? services.catalog().findOrCreate(work, request.namespace()) : collection();
    return collection == null ? null : collection.validating(!fields().flag("bypassDocumentValidation", false));
  }

  /** The filter of a command or a statement. A hint must name an index, but PostgreSQL chooses the plan. */
  Filter filter(Fields statement, String name) {
    Definition.checkCollation(statement.get("collation"));
    Object hint = statement.get("hint");
    if (hint instanceof Document natural && natural.get("$natural") instanceof Number direction && direction.doubleValue() < 0) {
      throw Code.unsupported("reading in reverse natural order; sort by _id");
    }
    boolean named = hint != null && !(hint instanceof Document key && (key.isEmpty() || key.containsKey("$natural")));
    Collection collection = named ? collection() : null;
    if (collection != null && collection.definition().indexes().stream()
        .noneMatch(index -> index.name().equals(hint) || Values.equal(index.specification().get("key"), hint))) {
      throw Code.BadValue.error("hint provided does not correspond to an existing index");
    }
    return FilterParser.parse(statement.document(name), variables());
  }

  Cursors.Owner owner() {
    return new Cursors.Owner(client.user, work, request.inTransaction());
  }

  /** The reply of a command that has the option {@code cursor}. */
  Document cursor(String namespace, Stream<Document> documents) {
    long batchSize = new Fields("cursor", fields().document("cursor")).allow(Set.of("batchSize")).count("batchSize", FIRST_BATCH);
    return services.cursors().open(owner(), namespace, documents.map(Bson::encode), batchSize, false);
  }
}
