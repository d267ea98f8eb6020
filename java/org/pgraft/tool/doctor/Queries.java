package org.pgraft.tool.doctor;

import java.time.Duration;
import java.util.List;
import org.pgraft.tool.sql.Endpoint;
import org.pgraft.tool.sql.Row;
import org.pgraft.tool.sql.Session;

/** Asks servers. Any thread may call it. */
interface Queries {
    /** For a query that only reads the catalog or the state of a server. */
    Duration SHORT = Duration.ofSeconds(10);

    /** For functions that limit each of their steps themselves. */
    Duration LONG = Duration.ofMinutes(2);

    /** @throws ToolException if the connection or the query fails */
    List<Row> rows(Endpoint server, Duration limit, String query, Object... parameters);

    /** Each query has its own session, so that one that hangs does not prevent the next. */
    static List<Row> inNewSession(Endpoint server, Duration limit, String query, Object... parameters) {
        try (Session session = Session.open(server)) {
            return session.unfenced().quiet().limit(limit).rows(query, parameters);
        }
    }
}
