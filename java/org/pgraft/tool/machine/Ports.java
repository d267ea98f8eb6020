package org.pgraft.tool.machine;

import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.Socket;
import org.pgraft.tool.cli.ToolException;

/** TCP ports. */
public final class Ports {
    private static final int TIMEOUT_MILLIS = 2000;

    private Ports() {}

    /** Whether a program accepts a connection within 2 seconds. */
    public static boolean responds(String host, int port) {
        try (Socket socket = new Socket()) {
            socket.connect(new InetSocketAddress(host, port), TIMEOUT_MILLIS);
            return true;
        } catch (IOException e) {
            return false;
        }
    }

    /** Returns a port of the command line, if it is valid. */
    public static int checked(int port) {
        if (port < 1 || port > 65535) {
            throw ToolException.usage("invalid port: \"" + port + "\"", "Specify a port from 1 to 65535.");
        }
        return port;
    }
}
