package org.pgraft.node.settings;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.List;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.pgraft.shared.os.ConfigException;

/** Invalid and contradictory settings: the message names the settings, and the hint says how to correct them. */
final class RefusedSettingsTest {
    private static final String THREE = "initial_cluster=n1=10.0.0.1:7001,n2=10.0.0.2:7002,n3=10.0.0.3:7003";

    @Test
    void when_node_id_and_name_disagree_then_the_message_names_both() {
        assertContains(
                message("name=n2", "node_id=3", THREE),
                "pgraft.node_id is 3",
                "\"n2\"",
                "member 2 of pgraft.initial_cluster");
    }

    @Test
    void when_address_and_initial_cluster_disagree_then_the_message_names_both() {
        assertContains(
                message("name=n2", "address=10.0.0.9", THREE),
                "pgraft.address is \"10.0.0.9\"",
                "pgraft.initial_cluster has \"10.0.0.2\"");
    }

    @Test
    void when_the_peer_port_is_reachable_without_tls_then_the_hint_names_both_settings_that_help() {
        final ConfigException refused = refused("name=n2", "listen_address=10.0.0.2", THREE);

        assertContains(refused.getMessage(), "10.0.0.2", "without TLS");
        assertContains(refused.hint(), "pgraft.tls_enabled", "pgraft.allow_insecure");
        assertContains(message("listen_address=*", "address=10.0.0.2"), "0.0.0.0", "without TLS");
    }

    @Test
    void when_peers_can_control_the_server_then_loopback_needs_tls_too() throws ConfigException {
        assertContains(message("failover=on"), "127.0.0.1", "without TLS");
        assertContains(message("credentials_dir=credentials"), "without TLS");
        assertContains(
                message("failover=on", "tls_enabled=prefer", "tls_cert_file=c", "tls_key_file=k", "tls_ca_file=a"),
                "without TLS");

        TestSettings.parse(List.of("failover=on", "allow_insecure=on"));
        TestSettings.parse(List.of("failover=off"));
    }

    @Test
    void when_a_tls_file_is_not_set_then_the_message_names_it() {
        assertContains(message("tls_enabled=on", "tls_cert_file=c", "tls_key_file=k"), "pgraft.tls_ca_file is not set");
        assertContains(
                message("tls_enabled=accept", "tls_key_file=k", "tls_ca_file=a"), "pgraft.tls_cert_file is not set");
    }

    @Test
    void when_the_metrics_certificate_has_no_key_then_only_the_metrics_are_refused() throws Exception {
        final MetricsSettings metrics =
                TestSettings.parse(List.of("metrics_tls_cert_file=c")).metrics();

        final ConfigException refused = assertThrows(ConfigException.class, metrics::isEncrypted);
        assertContains(refused.getMessage(), "pgraft.metrics_tls_cert_file", "pgraft.metrics_tls_key_file");
    }

    @Test
    void when_the_tls_mode_is_unknown_then_the_hint_lists_the_modes() {
        final ConfigException refused = refused("tls_enabled=maybe");

        assertContains(refused.getMessage(), "pgraft.tls_enabled", "maybe");
        assertContains(refused.hint(), "off, accept, prefer, on");
    }

    @Test
    void when_ports_disagree_then_the_message_names_both_settings() {
        assertPorts("pgraft.port is 7009", "pgraft.initial_cluster is 7002", "name=n2", "port=7009", THREE);
        assertPorts(
                "pgraft.port is 7009", "pgraft.listen_address is 7008", "port=7009", "listen_address=10.0.0.1:7008");
        assertPorts(
                "pgraft.listen_address is 7008",
                "pgraft.initial_cluster is 7001",
                "name=n1",
                "listen_address=10.0.0.1:7008",
                THREE);
        assertPorts("pgraft.port is 7009", "pgraft.address is 7008", "node_id=1", "address=10.0.0.1:7008", "port=7009");
    }

    private static void assertPorts(String one, String other, String... settings) {
        assertContains(message(settings), "the port in " + one + ",", "the port in " + other);
    }

    @Test
    void when_the_name_is_not_in_initial_cluster_then_the_message_names_both() {
        assertContains(message("name=n4", THREE), "pgraft.name is \"n4\"", "pgraft.initial_cluster");
    }

    @Test
    void when_the_node_id_is_higher_than_the_number_of_members_then_the_message_names_both() {
        assertContains(message("node_id=4", THREE), "pgraft.node_id is 4", "pgraft.initial_cluster has only 3 members");
    }

    @Test
    void when_neither_name_nor_node_id_is_set_then_the_message_names_all_three_settings() {
        assertContains(message(THREE), "pgraft.initial_cluster", "pgraft.name", "pgraft.node_id");
    }

    @ParameterizedTest
    @ValueSource(strings = {"0.0.0.0", "::", "[::]:7001", "0.0.0.0:7001", "*"})
    void when_the_node_listens_on_all_addresses_without_pgraft_address_then_the_hint_names_that_setting(String listen) {
        final ConfigException refused = refused("listen_address=" + listen);

        assertContains(refused.getMessage(), "cannot reach");
        assertContains(refused.hint(), "pgraft.address");
    }

    @Test
    void when_initial_cluster_has_a_wildcard_address_then_it_is_refused() {
        assertContains(message("name=a", "initial_cluster=a=0.0.0.0:7001"), "0.0.0.0", "cannot reach");
    }

    @Test
    void when_two_members_have_the_same_name_then_the_message_contains_it() {
        assertContains(
                message("name=n1", "initial_cluster=n1=10.0.0.1:7001,n1=10.0.0.2:7001"),
                "duplicate name in pgraft.initial_cluster: \"n1\"");
    }

    @Test
    void when_two_members_have_the_same_address_then_the_message_contains_it() {
        assertContains(
                message("name=n1", "initial_cluster=n1=10.0.0.1:7001,n2=10.0.0.1:7001"),
                "duplicate address in pgraft.initial_cluster: \"10.0.0.1:7001\"");
    }

    @Test
    void when_two_members_on_one_host_have_different_ports_then_they_are_accepted() throws Exception {
        final Settings settings =
                TestSettings.parse(List.of("name=n2", "initial_cluster=n1=10.0.0.1:7001,n2=10.0.0.1:7002"));

        assertEquals(7002, settings.port());
    }

    @ParameterizedTest
    @ValueSource(strings = {"0", "65536", "99999", "123456", "", "-1", "x", "70 1", "+700", "٧٠٠١"})
    void when_a_port_is_invalid_then_the_message_contains_setting_and_value(String port) {
        assertContains(
                message("name=a", "initial_cluster=a=host:" + port),
                "invalid port in pgraft.initial_cluster",
                "host:" + port);
        assertContains(message("listen_address=host:" + port), "invalid port in pgraft.listen_address");
    }

    @ParameterizedTest
    @ValueSource(strings = {"db_1", "-db", "db-", "db..1", ".db", "a b", "[db]", "10.0.0.300", "10.0.0", "db.1"})
    void when_a_host_name_is_invalid_then_the_hint_lists_the_allowed_characters(String host) {
        final ConfigException refused = refused("name=a", "initial_cluster=a=" + host + ":7001");

        assertContains(refused.getMessage(), "invalid host in pgraft.initial_cluster", host + ":7001");
        assertContains(refused.hint(), "letters, digits, hyphens and dots");
        assertContains(message("address=" + host), "invalid host in pgraft.address", host);
    }

    @ParameterizedTest
    @ValueSource(strings = {":7001", "[]:7001", "[::1:7001", "ho st:7001", "h/x:7001", "[host]:7001", "ünix:7001"})
    void when_an_address_has_no_valid_host_then_the_message_names_the_setting(String address) {
        assertContains(
                message("name=a", "initial_cluster=a=" + address), "invalid host in pgraft.initial_cluster", address);
        assertContains(message("listen_address=" + address), "invalid host in pgraft.listen_address");
    }

    @ParameterizedTest
    @ValueSource(strings = {"a=host", "a=[::1]", "a=::1"})
    void when_a_member_has_no_port_then_the_message_contains_the_member(String member) {
        assertContains(
                message("name=a", "initial_cluster=" + member), "missing port in pgraft.initial_cluster", member);
    }

    @ParameterizedTest
    @ValueSource(strings = {"=host:7001", "host:7001", "a=h:1,", ",a=h:1", "a=h:1,,b=h:2", " =h:1"})
    void when_a_member_has_no_name_then_initial_cluster_is_refused(String list) {
        assertContains(message("name=a", "initial_cluster=" + list), "missing name in pgraft.initial_cluster");
    }

    @Test
    void when_a_host_name_is_longer_than_the_status_in_shared_memory_allows_then_it_is_refused() {
        assertContains(message("address=" + "h".repeat(256)), "invalid host in pgraft.address");
    }

    @Test
    void when_there_are_more_members_than_the_status_in_shared_memory_allows_then_they_are_refused() {
        final String members = IntStream.rangeClosed(1, 32)
                .mapToObj(i -> "n" + i + "=h" + i + ":7001")
                .collect(Collectors.joining(","));

        assertContains(message("name=n1", "initial_cluster=" + members), "pgraft.initial_cluster has 32 members", "31");
    }

    @Test
    void when_the_cluster_id_is_empty_or_too_long_then_the_message_names_the_setting() {
        assertContains(message("cluster_id="), "pgraft.cluster_id", "127");
        assertContains(message("cluster_id=" + "é".repeat(64)), "pgraft.cluster_id", "127");
    }

    private static ConfigException refused(String... settings) {
        final ConfigException refused = assertThrows(
                ConfigException.class, () -> TestSettings.parse(List.of(settings)), String.join(" ", settings));
        assertFalse(refused.hint().isBlank(), "no hint for: " + refused.getMessage());
        return refused;
    }

    private static String message(String... settings) {
        return refused(settings).getMessage();
    }

    private static void assertContains(String text, String... parts) {
        for (String part : parts) {
            assertTrue(text.contains(part), "\"" + part + "\" is not in: " + text);
        }
    }
}
