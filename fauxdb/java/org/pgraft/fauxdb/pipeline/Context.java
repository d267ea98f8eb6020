package org.pgraft.fauxdb.pipeline;

import de.bwaldvogel.mongo.bson.Document;
import java.util.stream.Stream;
import org.pgraft.fauxdb.query.Variables;
import org.pgraft.fauxdb.storage.Catalog;
import org.pgraft.fauxdb.storage.Collection;
import org.pgraft.fauxdb.storage.Namespace;
import org.pgraft.fauxdb.storage.Query;
import org.pgraft.fauxdb.storage.Row;
import org.pgraft.fauxdb.storage.Work;

/**
 * What the stages of a pipeline work with.
 *
 * @param stageMemory limit for each stage, in bytes
 */
public record Context(Work work, Catalog catalog, String database, Variables variables, long stageMemory) {
  Context with(Variables inner) {
    return new Context(work, catalog, database, inner, stageMemory);
  }

  Memory memory(String stage) {
    return new Memory(stage, stageMemory);
  }

  /** A collection of the same database; null if it does not exist. */
  Collection collection(String name) {
    return catalog.find(work, new Namespace(database, name));
  }

  Stream<Document> find(String name, Query query) {
    Collection collection = collection(name);
    return collection == null ? Stream.empty() : collection.find(query).map(Row::document);
  }
}
