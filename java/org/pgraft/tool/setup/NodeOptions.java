package org.pgraft.tool.setup;

import java.io.IOException;
import java.net.InetAddress;
import java.net.UnknownHostException;
import java.util.Optional;
import org.pgraft.shared.os.HostPort;
import org.pgraft.tool.cli.ToolException;
import org.pgraft.tool.machine.Ports;
import org.pgraft.tool.network.Addresses;
import picocli.CommandLine.Option;

/** The options of init and join for the new member. Without them, a repetition keeps the earlier values. */
final class NodeOptions {
    private static final int PEER_PORT = 7001;

    @Option(names = "--name", paramLabel = "NAME", description = "Name of this member. Default: the host name.")
    private String name;

    @Option(
            names = "--address",
            paramLabel = "HOST",
            description = "IP address or host name at which the other members reach this machine. Default: detected.")
    private String host;

    @Option(names = "--peer-port", paramLabel = "PORT", description = "Port for the other members. Default: 7001.")
    private Integer port;

    @Option(
            names = "--site",
            paramLabel = "SITE",
            description =
                    "Site of this member (preview). Only the members at the site of the primary vote. Default: main"
                            + " for init, and the only site of the cluster for join.")
    private String site;

    /** The site in the options, if there is one. */
    Optional<String> site() {
        if (site != null && !site.matches("[a-z0-9_-]{1,63}")) {
            throw ToolException.usage(
                    "invalid site: \"" + site + "\"",
                    "Use at most 63 lower-case letters, digits, hyphens and underscores.");
        }
        return Optional.ofNullable(site);
    }

    String name(Optional<String> earlier) throws IOException {
        final String chosen = name != null ? name : earlier.orElse(Ports.hostName());
        // A number would be taken for the id of a node.
        if (!chosen.matches("[A-Za-z0-9][A-Za-z0-9._-]{0,62}") || chosen.matches("\\d+")) {
            throw ToolException.usage(
                    "invalid name: \"" + chosen + "\"",
                    "Use --name with at most 63 letters, digits, periods, hyphens and underscores, and not only"
                            + " digits.");
        }
        return chosen;
    }

    /** @param member the host of another member, if there is one */
    String host(Optional<Node> earlier, Optional<String> member) throws IOException {
        if (host == null) {
            return earlier.isPresent() && isHere(earlier.get()) ? earlier.get().host() : Addresses.detect(member);
        }
        return checked(host);
    }

    /** Returns the value of the option --address, if it is an address of this machine. */
    static String checked(String host) throws IOException {
        final String bare = HostPort.withoutBrackets(host);
        final InetAddress address = resolve(bare);
        // Debian's /etc/hosts has the name of the machine as 127.0.1.1.
        if (address.isAnyLocalAddress() || (address.isLoopbackAddress() && !HostPort.isAddress(bare))) {
            throw ToolException.usage(
                    host + " is " + address.getHostAddress()
                            + " on this machine, to which the other members cannot connect",
                    "Use the IP address of this machine, or correct /etc/hosts.");
        }
        if (!Addresses.isLocal(address)) {
            throw ToolException.usage(
                    host + " is not an address of this machine", "Correct --address, or leave it out.");
        }
        return bare;
    }

    int port(Optional<Node> earlier, String address) {
        final int chosen =
                port != null ? Ports.checked(port) : earlier.map(Node::port).orElse(PEER_PORT);
        if (earlier.filter(node -> node.port() == chosen).isEmpty() && Ports.responds(address, chosen)) {
            throw ToolException.usage(
                    "another program uses port " + chosen + " of this machine",
                    "Stop it, or choose another port with --peer-port.");
        }
        return chosen;
    }

    /** A member keeps its name and its address. */
    void requireSame(Node member) {
        if ((name != null && !name.equals(member.name()))
                || (host != null && !HostPort.withoutBrackets(host).equals(member.host()))
                || (port != null && port != member.port())) {
            throw ToolException.usage(
                    "this server is already the member " + member.name() + " at "
                            + HostPort.format(member.host(), member.port()),
                    "To change its address, run pgraft move. To change its name or its port, run pgraft leave first.");
        }
        if (site().filter(other -> !other.equals(member.site().name())).isPresent()) {
            throw ToolException.usage(
                    member.name() + " has joined site " + member.site().name(), "Run pgraft leave first.");
        }
    }

    /** False on a clone of the machine, and after a change of its address. */
    static boolean isHere(Node node) throws IOException {
        return Addresses.isLocal(resolve(node.host()));
    }

    private static InetAddress resolve(String host) {
        final ToolException unknown = ToolException.usage(
                "there is no address " + host, "Specify an IP address of this machine with --address.");
        try {
            final InetAddress address = InetAddress.getByName(host);
            // For Java, 10.1 is a short form of 10.0.0.1, but not for certificates.
            if (!HostPort.isHost(host) || (host.matches("[0-9.]+") && !host.equals(address.getHostAddress()))) {
                throw unknown;
            }
            return address;
        } catch (UnknownHostException e) {
            throw unknown.withDetail(e.getMessage());
        }
    }
}
