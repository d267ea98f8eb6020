package org.pgraft.tool.cluster;

import java.util.Objects;
import org.pgraft.tool.cli.ToolException;
import org.pgraft.tool.machine.Ports;
import org.pgraft.tool.sql.Session;

/** A running server that was configured by settings, and waits until it is added. */
public record NewMember(int id, String address, int port) {
    static final String ID = "The pgraft.node_id of the new server.";
    static final String ADDRESS = "Its pgraft.address.";
    static final String PORT = "Its pgraft.port. Default: 7001.";

    public NewMember {
        if (id < 1) {
            throw ToolException.usage(
                    "invalid node id: \"" + id + "\"", "Specify the pgraft.node_id of the new server.");
        }
        Ports.checked(port);
    }

    /** Returns when the server has caught up. Can be repeated. */
    public void add(Session session) {
        session.rows("SELECT pgraft_add_node($1::integer, $2, $3)", id, address, port);
    }

    /** Like {@link #add}, and removes the member with this id. */
    public void replace(Session session, long oldId) {
        session.rows("SELECT pgraft_replace_node($1::integer, $2, $3, $4)", oldId, id, address, port);
    }

    String name(Session session) {
        return Objects.toString(session.text("SELECT name FROM pgraft_members() WHERE node_id = $1", id), "n" + id);
    }
}
