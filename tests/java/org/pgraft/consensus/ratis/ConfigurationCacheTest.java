package org.pgraft.consensus.ratis;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertSame;

import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.apache.ratis.proto.RaftProtos.RaftPeerRole;
import org.apache.ratis.protocol.RaftPeer;
import org.apache.ratis.protocol.RaftPeerId;
import org.apache.ratis.server.RaftConfiguration;
import org.junit.jupiter.api.Test;
import org.pgraft.consensus.peer.MovedMembers;
import org.pgraft.shared.os.HostPort;

final class ConfigurationCacheTest {
    private static final RaftPeer FIRST = RatisPeers.peer(1, "10.0.0.1:7401");
    private static final RaftPeer SECOND = RatisPeers.peer(2, "10.0.0.2:7401");

    private final ConfigurationCache cache = new ConfigurationCache(new MovedMembers());

    private record Configuration(List<RaftPeer> current, List<RaftPeer> previous) implements RaftConfiguration {
        @Override
        public RaftPeer getPeer(RaftPeerId id, RaftPeerRole... roles) {
            return Stream.concat(current.stream(), previous.stream())
                    .filter(peer -> peer.getId().equals(id))
                    .findFirst()
                    .orElse(null);
        }

        @Override
        public Collection<RaftPeer> getAllPeers(RaftPeerRole role) {
            return Stream.concat(current.stream(), previous.stream()).distinct().toList();
        }

        @Override
        public List<RaftPeer> getCurrentPeers(RaftPeerRole role) {
            return current;
        }

        @Override
        public List<RaftPeer> getPreviousPeers(RaftPeerRole role) {
            return previous;
        }

        @Override
        public long getLogEntryIndex() {
            return 0;
        }
    }

    @Test
    void when_the_members_are_changing_then_the_previous_ones_are_included() {
        assertEquals(
                Map.of(1, HostPort.parse("10.0.0.1:7401"), 2, HostPort.parse("10.0.0.2:7401")),
                cache.addresses(new Configuration(List.of(SECOND), List.of(FIRST))));
    }

    @Test
    void when_the_configuration_changes_then_the_addresses_change() {
        RaftConfiguration first = new Configuration(List.of(FIRST), List.of());
        assertSame(cache.addresses(first), cache.addresses(first));
        assertEquals(
                Map.of(2, HostPort.parse("10.0.0.2:7401")),
                cache.addresses(new Configuration(List.of(SECOND), List.of())));
        assertEquals(Map.of(1, HostPort.parse("10.0.0.1:7401")), cache.addresses(first));
    }
}
