package org.pgraft.tool.machine;

import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.pgraft.shared.os.HostPort;
import org.pgraft.tool.cli.ToolException;

/** Hosts and TCP ports. */
public final class Ports {
    /** The default port of PostgreSQL. */
    public static final int POSTGRES = 5432;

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

    /** Parses {@code HOST[:PORT]} of a PostgreSQL server. An IPv6 address with a port is in brackets. */
    public static HostPort server(String address) {
        final Matcher parts = Pattern.compile("(\\[.*]|[^:]*):(\\d{1,9})").matcher(address);
        final boolean hasPort = parts.matches();
        final String host = HostPort.withoutBrackets(hasPort ? parts.group(1) : address);
        if (!host.matches("[A-Za-z0-9._:-]+")) {
            throw ToolException.usage(
                    "invalid server: \"" + address + "\"",
                    "Specify servers as HOST or HOST:PORT, with spaces between them.");
        }
        return new HostPort(host, hasPort ? checked(Integer.parseInt(parts.group(2))) : POSTGRES);
    }

    /** The name of this machine, without its domain. */
    public static String hostName() throws IOException {
        return Files.readAllLines(Path.of("/proc/sys/kernel/hostname")).get(0).replaceFirst("\\..*", "");
    }

    /** Returns a port of the command line, if it is valid. */
    public static int checked(int port) {
        if (port < 1 || port > 65535) {
            throw ToolException.usage("invalid port: \"" + port + "\"", "Specify a port from 1 to 65535.");
        }
        return port;
    }
}
