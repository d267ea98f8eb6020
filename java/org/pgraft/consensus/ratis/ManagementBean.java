package org.pgraft.consensus.ratis;

import java.io.IOException;
import org.apache.ratis.server.RaftServer;

/**
 * Starts Ratis without JMX.
 *
 * <p>Works around Ratis 3.3.0: each member registers a bean, which pgraft does not use. That loads several hundred
 * classes while the clients of a primary can wait for the start. Remove this class when Ratis has a setting for it.
 *
 * <p>Stateless.
 */
final class ManagementBean {
    private ManagementBean() {}

    /** Starts a server. Meanwhile, the bean of its member seems to be registered already. */
    static void startWithout(RaftServer server, RaftServer.Division member) throws IOException {
        RatisInternals.setBeanRegistered(member, true);
        try {
            server.start();
        } finally {
            RatisInternals.setBeanRegistered(member, false);
        }
    }
}
