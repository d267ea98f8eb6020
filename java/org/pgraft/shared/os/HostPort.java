package org.pgraft.shared.os;

import java.net.InetSocketAddress;
import java.util.regex.Pattern;

/**
 * A host and a port, written {@code host:port}; an IPv6 address is in brackets, as in {@code [::1]:7001}. Host names
 * are not resolved. Immutable.
 *
 * @param host host name or address; an IPv6 address without brackets
 * @param port the port, 0 if none is given
 */
public record HostPort(String host, int port) {
    /**
     * Host name by RFC 1123, section 2.1. The last label starts with a letter, which tells a name from an IPv4 address.
     */
    private static final Pattern NAME =
            Pattern.compile("([0-9A-Za-z]([0-9A-Za-z-]*[0-9A-Za-z])?\\.)*[A-Za-z]([0-9A-Za-z-]*[0-9A-Za-z])?\\.?");

    private static final Pattern IPV4 = Pattern.compile("((25[0-5]|2[0-4][0-9]|1?[0-9]?[0-9])(\\.(?!$)|$)){4}");

    private static final Pattern IPV6 = Pattern.compile("(?=[^:]*:[^:]*:)[0-9A-Fa-f:.]+(%[0-9A-Za-z.]+)?");
    private static final int HOST_CHARACTERS_MAX = 255;
    private static final int PORT_MAX = 65535;

    public static String format(String host, int port) {
        return (host.indexOf(':') >= 0 && !host.startsWith("[") ? "[" + host + "]" : host) + ":" + port;
    }

    /** Parses the result of {@link #format}. */
    public static InetSocketAddress parse(String address) {
        final int colon = address.lastIndexOf(':');
        return InetSocketAddress.createUnresolved(
                withoutBrackets(address.substring(0, colon)), Integer.parseInt(address.substring(colon + 1)));
    }

    /**
     * Parses and checks the value of a setting: {@code host}, {@code host:port}, {@code [IPv6]:port}, or an IPv6
     * address without brackets.
     *
     * @param setting name of the setting, for error messages
     */
    public static HostPort parse(String text, String setting) throws ConfigException {
        final String trimmed = text.trim();
        final int colon = trimmed.lastIndexOf(':');
        final boolean bracketed = trimmed.startsWith("[");
        final boolean bareIpv6 = !bracketed && trimmed.indexOf(':') != colon;
        if (bareIpv6 || colon < 0 || (bracketed && trimmed.endsWith("]"))) {
            return new HostPort(host(trimmed, text, setting), 0);
        }
        return new HostPort(
                host(trimmed.substring(0, colon), text, setting), port(trimmed.substring(colon + 1), text, setting));
    }

    private static String host(String host, String text, String setting) throws ConfigException {
        final String bare = withoutBrackets(host);
        final boolean bracketed = !bare.equals(host);
        final boolean valid = bracketed ? IPV6.matcher(bare).matches() : bare.equals("*") || isHost(bare);
        if (!valid || bare.length() > HOST_CHARACTERS_MAX) {
            throw new ConfigException(
                    "invalid host in " + setting + ": \"" + text + "\"",
                    "Use the form host:port, with an IPv6 address in brackets, as in [::1]:7001. A host name consists"
                            + " of letters, digits, hyphens and dots.");
        }
        return bare;
    }

    /** Removes the brackets of an IPv6 address; returns any other text unchanged. */
    public static String withoutBrackets(String host) {
        return host.startsWith("[") && host.endsWith("]") ? host.substring(1, host.length() - 1) : host;
    }

    /** Whether a text is a valid host name, or an address without brackets. */
    public static boolean isHost(String text) {
        return text.indexOf(':') >= 0
                ? IPV6.matcher(text).matches()
                : NAME.matcher(text).matches() || IPV4.matcher(text).matches();
    }

    /** Whether a valid host is an address, not a name. */
    public static boolean isAddress(String host) {
        return host.indexOf(':') >= 0 || IPV4.matcher(host).matches();
    }

    private static int port(String port, String text, String setting) throws ConfigException {
        if (port.matches("[0-9]{1,5}")) {
            final int number = Integer.parseInt(port);
            if (number >= 1 && number <= PORT_MAX) {
                return number;
            }
        }
        throw new ConfigException(
                "invalid port in " + setting + ": \"" + text + "\"",
                "A port is a number between 1 and " + PORT_MAX + ".");
    }
}
