package org.pgraft.ratis;

import java.io.IOException;
import java.lang.reflect.Field;
import javax.management.ObjectName;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.util.JmxRegister;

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
        try {
            final Object bean = MemberThreads.field(member, "jmxAdapter").get(member);
            final Field name = JmxRegister.class.getDeclaredField("registeredName");
            name.setAccessible(true);
            name.set(bean, ObjectName.WILDCARD);
            try {
                server.start();
            } finally {
                name.set(bean, null);
            }
        } catch (ReflectiveOperationException e) {
            throw new IllegalStateException("Ratis has another version", e);
        }
    }
}
