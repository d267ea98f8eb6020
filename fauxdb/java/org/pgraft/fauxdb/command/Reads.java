package org.pgraft.fauxdb.command;

import de.bwaldvogel.mongo.bson.Document;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Stream;
import org.pgraft.fauxdb.bson.Bson;
import org.pgraft.fauxdb.bson.Code;
import org.pgraft.fauxdb.bson.Fields;
import org.pgraft.fauxdb.bson.Values;
import org.pgraft.fauxdb.pipeline.Context;
import org.pgraft.fauxdb.pipeline.Memory;
import org.pgraft.fauxdb.pipeline.Output;
import org.pgraft.fauxdb.pipeline.Pipeline;
import org.pgraft.fauxdb.query.Path;
import org.pgraft.fauxdb.query.Projection;
import org.pgraft.fauxdb.query.Reshaping;
import org.pgraft.fauxdb.query.Sort;
import org.pgraft.fauxdb.storage.Collection;
import org.pgraft.fauxdb.storage.Query;
import org.pgraft.fauxdb.storage.Row;

/** The commands that read documents. */
final class Reads {
  private Reads() {}

  private static Query query(Call call, String filter) {
    Fields fields = call.fields();
    long limit = fields.get("limit") instanceof Number number && call.request().name().equals("count") ? Math.abs(number.longValue()) : fields.count("limit", 0);
    return new Query(call.filter(fields, filter), Sort.parse(fields.document("sort")), fields.count("skip", 0), limit <= 0 ? Query.NO_LIMIT : limit);
  }

  private static Stream<Row> rows(Call call, Query query) {
    Collection collection = call.collection();
    return collection == null ? Stream.empty() : collection.find(query);
  }

  static Document find(Call call) {
    Fields fields = call.fields();
    for (String option : List.of("tailable", "awaitData", "returnKey", "showRecordId")) {
      if (fields.flag(option, false)) {
        throw Code.unsupported("the option '" + option + "' of find");
      }
    }
    Query query = query(call, "filter");
    Projection projection = fields.document("projection").isEmpty() ? null : Projection.parse(fields.document("projection"), query.filter(), call.variables());
    Stream<byte[]> documents = rows(call, query).map(row -> projection == null ? row.bson() : Bson.encode(projection.apply(row.document())));
    return call.services().cursors().open(call.owner(), call.request().namespace().toString(), documents, fields.count("batchSize", Call.FIRST_BATCH),
        fields.flag("singleBatch", false));
  }

  static Document count(Call call) {
    Query query = query(call, "query");
    Collection collection = call.collection();
    long count = collection == null ? 0 : collection.count(query);
    return new Document("n", count == (int) count ? (Object) (int) count : (Object) count);
  }

  static Document distinct(Call call) {
    Path path = Path.of(call.fields().string("key"));
    Memory memory = new Memory("distinct", call.services().settings().stageMemory());
    Set<Object> values = new TreeSet<>(Values::compare);
    try (Stream<Row> rows = rows(call, query(call, "query"))) {
      rows.forEachOrdered(row -> path.values(row.document()).stream().filter(values::add).forEach(memory::keep));
    }
    byte[] encoded = Bson.encode(new Document("values", values));
    if (encoded.length > Bson.MAX_SIZE) {
      throw new de.bwaldvogel.mongo.exception.MongoServerError(17217, "distinct too big, 16mb cap");
    }
    return new Document("values", new ArrayList<>(values));
  }

  /** Whether the request is a pipeline that writes. */
  static boolean hasOutput(Request request) {
    return request.body().get("pipeline") instanceof List<?> stages && !stages.isEmpty() && Output.isOutput(stages.get(stages.size() - 1));
  }

  private static Context context(Call call) {
    return new Context(call.work(), call.services().catalog(), call.request().database(), call.variables(), call.services().settings().stageMemory());
  }

  private static Pipeline pipeline(Call call) {
    List<Object> stages = call.fields().list("pipeline");
    Pipeline pipeline = new Pipeline(stages.subList(0, stages.size() - (hasOutput(call.request()) ? 1 : 0)), context(call));
    // This checks the hint and the collation.
    call.filter(call.fields(), "filter");
    return pipeline;
  }

  static Document aggregate(Call call) {
    if (call.fields().flag("explain", false)) {
      return plan(call, false);
    }
    call.fields().required("cursor");
    Pipeline pipeline = pipeline(call);
    Stream<Document> documents = pipeline.run(call.request().namespace().collection());
    if (!hasOutput(call.request())) {
      return call.cursor(call.request().namespace().toString(), documents);
    }
    try (documents) {
      List<Object> stages = call.fields().list("pipeline");
      Output.write(Reshaping.stage(stages.get(stages.size() - 1)), documents, !call.fields().flag("bypassDocumentValidation", false), context(call));
    }
    return call.cursor(call.request().namespace().toString(), Stream.empty());
  }

  static Document explain(Call call) {
    Document command = new Document(call.fields().document("explain")).append("$db", call.request().database());
    return plan(new Call(call.services(), call.client(), new Request(command, Map.of()), call.work(), false),
        !call.fields().string("verbosity", "allPlansExecution").equals("queryPlanner"));
  }

  /** For a write, this is the plan that finds its documents. */
  private static Document plan(Call call, boolean analyze) {
    String name = call.request().name();
    Pipeline pipeline = name.equals("aggregate") ? pipeline(call) : null;
    Query query = switch (name) {
      case "aggregate" -> pipeline.query();
      case "find" -> query(call, "filter");
      case "count", "distinct", "findAndModify" -> query(call, "query");
      case "update", "delete" -> Query.of(call.filter(new Fields(name, Bson.decode(call.request().batch(name + "s").get(0))), "q"));
      default -> throw Code.unsupported("explain for the command '" + name + "'");
    };
    Collection collection = call.collection();
    Document plan = collection == null ? new Document("stage", "EOF") : collection.explain(query, analyze);
    plan.putIfNotNull("stagesInMemory", pipeline == null ? null : pipeline.stagesInMemory());
    Document reply = new Document("explainVersion", "1").append("queryPlanner", new Document("namespace", call.request().namespace().toString()).append("winningPlan", plan));
    if (analyze) {
      long start = System.nanoTime();
      long count = collection == null ? 0 : collection.count(query);
      reply.put("executionStats", new Document("executionSuccess", true).append("nReturned", count).append("executionTimeMillis", (System.nanoTime() - start) / 1_000_000));
    }
    return reply;
  }
}
