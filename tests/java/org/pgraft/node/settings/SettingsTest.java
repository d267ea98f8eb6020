package org.pgraft.node.settings;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Test;
import org.pgraft.shared.os.ConfigException;

/** Parsing of valid settings. */
final class SettingsTest {
    private static final String THREE = "initial_cluster=n1=10.0.0.1:7001,n2=10.0.0.2:7002,n3=10.0.0.3:7003";

    @Test
    void when_nothing_is_set_then_the_documented_defaults_apply() throws Exception {
        final Settings settings = settings();

        assertEquals(1, settings.nodeId());
        assertEquals("", settings.name());
        assertEquals("pgraft", settings.clusterId());
        assertEquals("127.0.0.1", settings.listenHost());
        assertEquals("127.0.0.1", settings.advertisedHost());
        assertEquals(7001, settings.port());
        assertEquals(List.of(), settings.initialMembers());
        assertEquals(1000, settings.electionTimeoutMillis());
        assertEquals(300, settings.leaseMillis());
        assertEquals(100, settings.heartbeatIntervalMillis());
        assertEquals(2L << 30, settings.maxStoreBytes());
        assertFalse(settings.metrics().enabled());
        assertEquals(LogLevel.WARNING, settings.logLevel());
        assertEquals(TlsMode.OFF, settings.tls().mode());
        assertEquals(
                new FailoverSettings(
                        false,
                        5432,
                        "/usr/bin",
                        "user=postgres",
                        false,
                        FailoverSettings.NO_LOSS,
                        3000,
                        5000,
                        100,
                        true,
                        "",
                        "main",
                        false),
                settings.failover());
        assertEquals(16 << 20, settings("durability=async").failover().lossMax());
    }

    @Test
    void when_unit_tests_have_a_setting_then_the_server_passes_it() throws Exception {
        final String sources = Files.readString(Path.of("native/guc.c"))
                + Files.readString(Path.of("native/worker/engine_settings.c"));
        final Set<String> passed = Pattern.compile("\"pgraft\\.(\\w+)\"|lines, \"(\\w+)\"")
                .matcher(sources)
                .results()
                .map(name -> name.group(1) == null ? name.group(2) : name.group(1))
                .collect(Collectors.toSet());

        assertEquals(
                List.of(),
                TestSettings.names().stream()
                        .filter(name -> !passed.contains(name))
                        .toList());
    }

    @Test
    void when_monitoring_is_on_then_it_uses_the_credentials_unless_the_member_has_its_own_port() throws Exception {
        final MetricsSettings shared = settings("monitoring_port=9101", "credentials_dir=/c", "allow_insecure=on")
                .metrics();
        assertTrue(shared.enabled() && shared.isEncrypted());
        assertEquals(9101, shared.port());
        assertEquals(Optional.of(Path.of("/c/status-token")), shared.token());

        assertFalse(settings("monitoring_port=9101").metrics().enabled(), "never without TLS and a token");
        assertEquals(
                9100,
                settings("monitoring_port=9101", "credentials_dir=/c", "allow_insecure=on", "metrics_enabled=on")
                        .metrics()
                        .port());
    }

    @Test
    void when_the_name_is_in_initial_cluster_then_id_and_address_come_from_there() throws Exception {
        final Settings settings = settings("name=n2", THREE, "listen_address=0.0.0.0");

        assertEquals(2, settings.nodeId());
        assertEquals("n2", settings.name());
        assertEquals("n3", settings.nameOf(3), "messages name a member before it has joined");
        assertEquals("", settings.nameOf(4));
        assertEquals("0.0.0.0", settings.listenHost());
        assertEquals("10.0.0.2", settings.advertisedHost());
        assertEquals(7002, settings.port());
        assertEquals(
                List.of(
                        new ClusterMember(1, "n1", "10.0.0.1", 7001),
                        new ClusterMember(2, "n2", "10.0.0.2", 7002),
                        new ClusterMember(3, "n3", "10.0.0.3", 7003)),
                settings.initialMembers());
    }

    @Test
    void when_only_the_node_id_is_set_then_the_name_comes_from_initial_cluster() throws Exception {
        final Settings settings = settings("node_id=3", THREE);

        assertEquals(3, settings.nodeId());
        assertEquals("n3", settings.name());
        assertEquals("10.0.0.3", settings.advertisedHost());
        assertEquals(7003, settings.port());
    }

    @Test
    void when_initial_cluster_is_not_set_then_node_id_address_and_port_apply() throws Exception {
        final Settings settings = settings("node_id=2", "address=10.0.0.2", "port=7005", "listen_address=0.0.0.0");

        assertEquals(2, settings.nodeId());
        assertEquals("10.0.0.2", settings.advertisedHost());
        assertEquals("0.0.0.0", settings.listenHost());
        assertEquals(7005, settings.port());
        assertEquals(List.of(), settings.initialMembers());
    }

    @Test
    void when_redundant_settings_agree_then_they_are_accepted() throws Exception {
        final Settings settings = settings("name=n2", THREE, "node_id=2", "address=10.0.0.2", "port=7002");

        assertEquals(2, settings.nodeId());
        assertEquals("10.0.0.2", settings.advertisedHost());
        assertEquals(7002, settings.port());
    }

    @Test
    void when_the_listen_address_has_a_port_then_it_is_the_peer_port() throws Exception {
        final Settings settings = settings("node_id=1", "listen_address=10.0.0.1:7009");

        assertEquals("10.0.0.1", settings.listenHost());
        assertEquals("10.0.0.1", settings.advertisedHost());
        assertEquals(7009, settings.port());
    }

    @Test
    void when_an_ipv6_address_is_in_brackets_then_the_host_has_none() throws Exception {
        final Settings settings = settings(
                "name=a", "initial_cluster=a=[2001:db8::1]:7001, b=[2001:db8::2]:7002", "listen_address=[::]:7001");

        assertEquals("2001:db8::1", settings.advertisedHost());
        assertEquals("::", settings.listenHost());
        assertEquals(7001, settings.port());
        assertEquals(
                new ClusterMember(2, "b", "2001:db8::2", 7002),
                settings.initialMembers().get(1));
    }

    @Test
    void when_an_ipv6_address_has_no_brackets_then_it_has_no_port() throws Exception {
        final Settings settings = settings("listen_address=::1", "port=7011");

        assertEquals("::1", settings.listenHost());
        assertEquals(7011, settings.port());
    }

    @Test
    void when_the_listen_address_is_an_asterisk_then_the_node_listens_on_all_addresses() throws Exception {
        final Settings settings = settings("listen_address=*", "address=10.0.0.1");

        assertEquals("0.0.0.0", settings.listenHost());
        assertEquals("10.0.0.1", settings.advertisedHost());
    }

    @Test
    void when_the_election_timeout_changes_then_the_lease_follows_it_down_to_a_minimum() throws Exception {
        assertEquals(3000, settings("election_timeout=10000").leaseMillis());
        assertEquals(303, settings("election_timeout=1010").leaseMillis());
        assertEquals(300, settings("election_timeout=990").leaseMillis());
        assertEquals(300, settings("election_timeout=100").leaseMillis());
    }

    @Test
    void when_the_heartbeat_interval_is_long_then_it_is_limited_to_a_third_of_the_lease() throws Exception {
        assertEquals(
                100, settings("election_timeout=1000", "heartbeat_interval=101").heartbeatIntervalMillis());
        assertEquals(
                99, settings("election_timeout=1000", "heartbeat_interval=99").heartbeatIntervalMillis());
        assertEquals(
                300,
                settings("election_timeout=3000", "heartbeat_interval=1000").heartbeatIntervalMillis());
    }

    @Test
    void when_the_election_timeout_is_short_then_the_heartbeat_interval_is_limited_to_a_quarter_of_it()
            throws Exception {
        assertEquals(75, settings("election_timeout=300").heartbeatIntervalMillis());
        assertEquals(25, settings("election_timeout=100").heartbeatIntervalMillis());
    }

    @Test
    void when_other_settings_are_set_then_they_are_parsed() throws Exception {
        final Settings settings = settings(
                "cluster_id=paris",
                "pgdata=/data/pg",
                "data_dir=/data/raft",
                "fsync_timeout=2000",
                "snapshot_interval=11",
                "max_log_entries=12",
                "compaction_threshold=13",
                "compaction_age=14000",
                "max_store_size=5368709120",
                "max_processes=14",
                "metrics_enabled=on",
                "metrics_address=10.0.0.9",
                "metrics_port=9200",
                "metrics_tls_cert_file=m.crt",
                "metrics_tls_key_file=/etc/m.key",
                "metrics_token_file=token",
                "log_level=debug");

        assertEquals("paris", settings.clusterId());
        assertEquals(Path.of("/data/pg"), settings.pgdata());
        assertEquals(Path.of("/data/raft"), settings.dataDir());
        assertEquals(2000, settings.fsyncTimeoutMillis());
        assertEquals(11, settings.snapshotInterval());
        assertEquals(12, settings.maxLogEntries());
        assertEquals(13, settings.compactionThreshold());
        assertEquals(14_000, settings.compactionAgeMillis());
        assertEquals(5L << 30, settings.maxStoreBytes(), "does not fit into 32 bits");
        assertEquals(14, settings.maxProcesses());
        assertEquals(
                new MetricsSettings(
                        true,
                        "10.0.0.9",
                        9200,
                        Optional.of(Path.of("/data/pg/m.crt")),
                        Optional.of(Path.of("/etc/m.key")),
                        Optional.of(Path.of("/data/pg/token"))),
                settings.metrics());
        assertEquals(LogLevel.DEBUG, settings.logLevel());
    }

    @Test
    void when_the_advertised_address_is_not_listened_on_then_the_node_is_unreachable() throws Exception {
        assertTrue(settings("name=n1", THREE).isUnreachable());
        assertTrue(settings("address=10.0.0.1", "listen_address=localhost").isUnreachable());
        assertFalse(settings("name=n1", THREE, "listen_address=10.0.0.1").isUnreachable());
        assertFalse(settings("address=127.0.0.1").isUnreachable(), "a cluster on one machine");
    }

    @Test
    void when_a_tls_file_is_relative_then_it_is_in_the_data_directory() throws Exception {
        final TlsSettings tls = settings(
                        "pgdata=/data/pg",
                        "tls_enabled=on",
                        "tls_cert_file=server.crt",
                        "tls_key_file=/etc/keys/server.key",
                        "tls_ca_file=ca.crt",
                        "tls_allowed_names= a.example , b.example,")
                .tls();

        assertEquals(TlsMode.ON, tls.mode());
        assertEquals(Path.of("/data/pg/server.crt"), tls.certificate());
        assertEquals(Path.of("/etc/keys/server.key"), tls.key());
        assertEquals(Path.of("/data/pg/ca.crt"), tls.ca());
        assertEquals(List.of("a.example", "b.example"), tls.allowedNames());
    }

    @Test
    void when_only_tls_is_accepted_then_listening_on_other_addresses_is_secure() throws Exception {
        final String[] files = {"tls_cert_file=c", "tls_key_file=k", "tls_ca_file=a"};
        assertTrue(settings("listen_address=10.0.0.1").isInsecure());
        assertTrue(settings("listen_address=10.0.0.1", "tls_enabled=prefer", files[0], files[1], files[2])
                .isInsecure());
        assertFalse(settings("listen_address=10.0.0.1", "tls_enabled=on", files[0], files[1], files[2])
                .isInsecure());
        assertFalse(settings("listen_address=127.0.0.1").isInsecure());
    }

    @Test
    void when_initial_members_are_returned_then_they_are_immutable() throws Exception {
        final List<ClusterMember> members = settings("name=n1", THREE).initialMembers();

        assertThrows(UnsupportedOperationException.class, () -> members.remove(0));
    }

    private static Settings settings(String... settings) throws ConfigException {
        final List<String> all = new ArrayList<>(List.of(settings));
        all.add("allow_insecure=on");
        return TestSettings.parse(all);
    }
}
