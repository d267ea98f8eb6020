package org.pgraft.fauxdb.command;

import de.bwaldvogel.mongo.bson.Document;
import java.util.List;
import java.util.function.Function;
import org.pgraft.fauxdb.bson.Code;
import org.pgraft.fauxdb.bson.Fields;
import org.pgraft.fauxdb.bson.Values;
import org.pgraft.fauxdb.storage.Catalog;
import org.pgraft.fauxdb.storage.Definition;
import org.pgraft.fauxdb.storage.Index;
import org.pgraft.fauxdb.storage.Namespace;
import org.pgraft.fauxdb.storage.Schema;

/** The commands that create, change and drop collections and indexes. */
final class SchemaCommands {
  private SchemaCommands() {}

  /** Runs a change that needs an exclusive lock on the table. */
  private static <T> T exclusively(Call call, Namespace namespace, Function<Schema, T> change) {
    call.services().cursors().releaseLocks(namespace.database() + ".");
    return Schema.change(call.work(), namespace, change);
  }

  private static Document options(Call call) {
    Fields fields = call.fields();
    if (fields.flag("capped", false)) {
      throw Code.unsupported("capped collections");
    }
    call.filter(fields, "validator");
    if (!fields.string("validationLevel", "off").matches("off|strict|moderate") || !fields.string("validationAction", "warn").matches("error|warn")) {
      throw Code.BadValue.error("validationLevel must be off, strict or moderate, and validationAction must be error or warn");
    }
    Document options = new Document();
    List.of("validator", "validationLevel", "validationAction").forEach(name -> options.putIfNotNull(name, fields.get(name)));
    return options;
  }

  static Document create(Call call) {
    Document options = options(call);
    return Schema.change(call.work(), call.request().namespace(), schema -> {
      if (schema.find() != null) {
        throw Code.NamespaceExists.error("Collection already exists. NS: " + call.request().namespace());
      }
      schema.create(options);
      return new Document();
    });
  }

  static Document modify(Call call) {
    Document options = options(call);
    return Schema.change(call.work(), call.request().namespace(), schema -> {
      schema.setOptions(new Document(schema.require().options()).appendAll(options));
      return new Document();
    });
  }

  static Document drop(Call call) {
    Definition dropped = exclusively(call, call.request().namespace(), Schema::drop);
    return new Document("nIndexesWas", dropped.indexes().size()).append("ns", dropped.namespace().toString());
  }

  static Document dropDatabase(Call call) {
    String database = Namespace.checkDatabase(call.request().database());
    for (Catalog.Table table : Catalog.list(call.work(), database)) {
      exclusively(call, table.namespace(), schema -> schema.find() == null ? null : schema.drop());
    }
    Schema.dropIfEmpty(call.work(), database);
    return new Document("dropped", database);
  }

  private static Namespace namespace(String dotted) {
    String[] parts = dotted.split("\\.", 2);
    return new Namespace(parts[0], parts.length < 2 ? "" : parts[1]);
  }

  static Document rename(Call call) {
    Namespace source = namespace(call.fields().string("renameCollection"));
    Namespace target = namespace(call.fields().string("to"));
    if (source.equals(target)) {
      throw Code.IllegalOperation.error("Can't rename a collection to itself");
    }
    exclusively(call, source, Schema::require);
    return exclusively(call, target, schema -> {
      if (schema.find() != null) {
        if (!call.fields().flag("dropTarget", false)) {
          throw Code.NamespaceExists.error("target namespace exists");
        }
        schema.drop();
      }
      schema.takeOver(source);
      return new Document();
    });
  }

  static Document createIndexes(Call call) {
    List<Index> indexes = call.fields().documents("indexes").stream().map(Index::parse).toList();
    return Schema.change(call.work(), call.request().namespace(), schema -> {
      Document reply = new Document("createdCollectionAutomatically", schema.find() == null).append("numIndexesBefore", schema.ensure().indexes().size());
      indexes.forEach(schema::createIndex);
      return reply.append("numIndexesAfter", schema.require().indexes().size());
    });
  }

  static Document dropIndexes(Call call) {
    Object chosen = call.fields().required("index");
    return exclusively(call, call.request().namespace(), schema -> {
      List<Index> all = schema.require().indexes();
      for (Object name : chosen.equals("*") ? all.stream().skip(1).map(Index::name).toList() : chosen instanceof List<?> list ? list : List.of(chosen)) {
        Index index = all.stream().filter(candidate -> candidate.name().equals(name) || Values.equal(candidate.specification().get("key"), name)).findAny()
            .orElseThrow(() -> Code.IndexNotFound.error("index not found with name [" + name + "]"));
        if (index == Index.ID) {
          throw Code.InvalidOptions.error("cannot drop _id index");
        }
        schema.dropIndex(index);
      }
      return new Document("nIndexesWas", all.size());
    });
  }
}
