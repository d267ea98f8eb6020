package org.pgraft.fauxdb.storage;

import de.bwaldvogel.mongo.bson.Document;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.pgraft.fauxdb.bson.Code;
import org.pgraft.fauxdb.query.Path;

/**
 * What the catalog says about a collection.
 *
 * @param options as {@code listCollections} reports them
 * @param parts the index of MongoDB to which each index in PostgreSQL belongs, by the name of the latter; without the primary key
 */
public record Definition(Namespace namespace, Document options, Map<String, Index> parts) {
  /** Rejects all collations but the default. */
  public static void checkCollation(Object collation) {
    if (collation != null && !(collation instanceof Document document && (document.isEmpty() || "simple".equals(document.get("locale"))))) {
      throw Code.unsupported("collations");
    }
  }

  public List<Index> indexes() {
    List<Index> indexes = new ArrayList<>(List.of(Index.ID));
    parts.values().stream().filter(index -> indexes.stream().noneMatch(other -> other.name().equals(index.name()))).forEach(indexes::add);
    return indexes;
  }

  boolean isIndexed(Path path) {
    return !path.equals(Path.ID) && parts.values().stream().anyMatch(index -> index.keys().stream().anyMatch(key -> key.path().equals(path)));
  }

  boolean hasIndexBelow(Path path) {
    return !path.equals(Path.ID) && parts.values().stream().anyMatch(index -> index.keys().get(0).path().startsWith(path));
  }

  boolean hasPartialIndex() {
    return parts.values().stream().anyMatch(index -> index.specification().containsKey("partialFilterExpression"));
  }

  boolean isInPartialFilter(Path path) {
    return hasPartialIndex() && parts.values().stream().anyMatch(index -> index.partialPaths().contains(path));
  }
}
