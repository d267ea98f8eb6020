package org.pgraft.tool.network;

import java.io.IOException;
import java.net.DatagramSocket;
import java.net.Inet4Address;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.NetworkInterface;
import java.net.UnknownHostException;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.regex.Pattern;
import org.pgraft.tool.cli.ToolException;
import org.pgraft.tool.machine.Ports;

/** The IP addresses of this machine. */
public final class Addresses {
    /** An address for documentation (RFC 5737), to which the default route leads. */
    private static final String FAR_AWAY = "203.0.113.1";

    /** These interfaces lead only to the containers and virtual machines on this machine. */
    private static final Pattern GUESTS =
            Pattern.compile("(docker|podman|virbr|lxcbr|lxdbr|incusbr|cni).*|br-[0-9a-f]{12}");

    private Addresses() {}

    /** Whether connections to an address stay on this machine. */
    public static boolean isLocal(InetAddress address) throws IOException {
        return address.isLoopbackAddress() || NetworkInterface.getByInetAddress(address) != null;
    }

    /** The same for a host; false if its name is unknown. */
    public static boolean isLocal(String host) throws IOException {
        try {
            return isLocal(InetAddress.getByName(host));
        } catch (UnknownHostException e) {
            return false;
        }
    }

    /**
     * Returns the address for a new member. The first one does not know in which network the others are. Its default
     * route often leads elsewhere: to the internet, or to a NAT that gives each machine the same address.
     *
     * @param member the host of another member, if there is one
     */
    public static String detect(Optional<String> member) throws IOException {
        final Optional<InetAddress> routed = source(member.orElse(FAR_AWAY));
        final List<InetAddress> candidates = new ArrayList<>(routed.stream().toList());
        if (member.isEmpty() || routed.isEmpty()) {
            for (NetworkInterface network : NetworkInterface.networkInterfaces().toList()) {
                if (network.isUp()
                        && !network.isLoopback()
                        && !GUESTS.matcher(network.getName()).matches()
                        && network.inetAddresses().noneMatch(candidates::contains)) {
                    network.inetAddresses()
                            .filter(address -> address instanceof Inet4Address && !address.isLinkLocalAddress())
                            .forEach(candidates::add);
                }
            }
        }
        if (candidates.isEmpty()) {
            throw ToolException.usage("could not detect the address of this machine", "Specify it with --address.");
        }
        final List<String> addresses =
                candidates.stream().map(InetAddress::getHostAddress).toList();
        if (addresses.size() > 1) {
            throw ToolException.usage(
                            "this machine is in several networks",
                            "Add --address with the address at which the other members reach this machine.")
                    .withDetail("Its addresses are " + String.join(", ", addresses) + ".");
        }
        return addresses.get(0);
    }

    /** Asks the kernel for the route; nothing is sent. */
    private static Optional<InetAddress> source(String destination) {
        try (DatagramSocket socket = new DatagramSocket()) {
            socket.connect(new InetSocketAddress(destination, Ports.POSTGRES));
            return Optional.of(socket.getLocalAddress());
        } catch (IOException noRoute) {
            return Optional.empty();
        }
    }
}
