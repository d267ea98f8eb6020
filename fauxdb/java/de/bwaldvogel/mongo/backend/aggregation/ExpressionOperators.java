package de.bwaldvogel.mongo.backend.aggregation;

import de.bwaldvogel.mongo.bson.Document;

/**
 * Gives FauxDB access to the expression operators of mongo-java-server. Their public entry point evaluates its result
 * again, so that a stored string such as "$5" would be read as the name of a field.
 */
public final class ExpressionOperators {
    private ExpressionOperators() {}

    public static Object apply(String operator, Object operand, Document document) {
        return Expression.evaluate(new Document(operator, operand), document);
    }
}
