package org.pgraft.fauxdb.query;

import de.bwaldvogel.mongo.bson.Document;
import de.bwaldvogel.mongo.exception.MongoServerError;
import java.time.Instant;
import java.util.Map;
import org.pgraft.fauxdb.bson.Values;

/**
 * The variables that an expression can use, as a list with the innermost first, and the collation of the command.
 * Immutable.
 */
public record Variables(String name, Object value, Variables outer, Collation collation) {
    /** The variables of a command that starts at this time. */
    public static Variables at(Instant now) {
        Variables variables = new Variables("REMOVE", Values.MISSING, null, Collation.SIMPLE)
                .with("NOW", Instant.ofEpochMilli(now.toEpochMilli()));
        return variables.with("KEEP", "$$KEEP").with("PRUNE", "$$PRUNE").with("DESCEND", "$$DESCEND");
    }

    public Variables with(String variable, Object content) {
        return new Variables(variable, content, this, collation);
    }

    public Variables with(Collation rules) {
        return new Variables(name, value, outer, rules);
    }

    /** Adds the variables of a {@code let} option, evaluated for the document. */
    public Variables let(Document definitions, Document document) {
        Variables all = this;
        for (Map.Entry<String, Object> definition : definitions.entrySet()) {
            all = all.with(
                    definition.getKey(),
                    Expression.parse(definition.getValue(), this).evaluate(document));
        }
        return all;
    }

    Object get(String variable) {
        for (Variables next = this; next != null; next = next.outer) {
            if (next.name.equals(variable)) {
                return next.value;
            }
        }
        throw new MongoServerError(17276, "Use of undefined variable: " + variable);
    }
}
