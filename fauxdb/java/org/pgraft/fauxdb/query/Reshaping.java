package org.pgraft.fauxdb.query;

import de.bwaldvogel.mongo.bson.Document;
import de.bwaldvogel.mongo.exception.MongoServerError;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.UnaryOperator;
import org.pgraft.fauxdb.bson.Code;
import org.pgraft.fauxdb.bson.Fields;
import org.pgraft.fauxdb.bson.Values;

/** The stages that turn one document into another. Both pipelines and updates use them. */
public final class Reshaping {
    private Reshaping() {}

    /** The name and the operand of an element of a pipeline. */
    public static Map.Entry<String, Object> stage(Object element) {
        Document stage = Fields.of("each element of a pipeline", element).document();
        if (stage.size() != 1) {
            throw new MongoServerError(40323, "A pipeline stage specification object must contain exactly one field.");
        }
        return stage.entrySet().iterator().next();
    }

    /** The function of a stage; null if the stage is of another kind. */
    public static UnaryOperator<Document> parse(Map.Entry<String, Object> stage, Variables variables) {
        String name = stage.getKey();
        Object operand = stage.getValue();
        return switch (name) {
            case "$set", "$addFields" ->
                Projection.adding(Fields.of(name, operand).document(), variables);
            case "$project" -> project(Fields.of(name, operand).document(), variables);
            case "$unset" -> {
                Document removed = new Document();
                for (Object field : operand instanceof List<?> list ? list : Collections.singletonList(operand)) {
                    if (!(field instanceof String path)) {
                        throw Code.FailedToParse.error("$unset specification must be a string or an array of strings");
                    }
                    removed.put(path, 0);
                }
                yield project(removed, variables);
            }
            case "$replaceWith" -> new Replacement(Expression.parse(operand, variables));
            case "$replaceRoot" ->
                new Replacement(Expression.parse(
                        Fields.of(name, operand).allow(Set.of("newRoot")).required("newRoot"), variables));
            default -> null;
        };
    }

    private static Projection project(Document specification, Variables variables) {
        if (specification.isEmpty()) {
            throw new MongoServerError(51272, "projection specification must have at least one field");
        }
        return Projection.parse(specification, null, variables);
    }

    /** @param stage a result of {@link #parse} */
    public static Origins origins(UnaryOperator<Document> stage) {
        if (stage instanceof Projection projection) {
            return new Origins(projection::origin, null);
        }
        return new Origins(path -> ((Replacement) stage).expression.origin(path.steps()), null);
    }

    private record Replacement(Expression expression) implements UnaryOperator<Document> {
        @Override
        public Document apply(Document document) {
            Object root = expression.evaluate(document);
            if (root instanceof Document result) {
                return result;
            }
            throw new MongoServerError(
                    40228,
                    "'newRoot' expression must evaluate to an object, but resulting value was of type "
                            + Values.type(root));
        }
    }
}
