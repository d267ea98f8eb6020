package org.pgraft.harness;

import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.stream.Stream;

/** What a test can leave in a cluster, and the next test could notice: one text for each object, file or setting. */
record ClusterState(Set<String> facts) {
    /** Only the end of a pause of failover shows that there was one. */
    private static final String OBJECTS = """
        SELECT 'role ' || r::text FROM pg_roles r
        UNION ALL SELECT concat_ws(' ', 'database', datname, datdba, datacl, datconnlimit) FROM pg_database
        UNION ALL SELECT 'default ' || s::text FROM pg_db_role_setting s
        UNION ALL SELECT 'tablespace ' || spcname FROM pg_tablespace
        UNION ALL SELECT concat_ws(' ', 'schema', nspname, nspacl) FROM pg_namespace WHERE nspname !~ '^pg_'
        UNION ALL SELECT pg_describe_object(classid, objid, 0) FROM pg_depend WHERE objid >= 16384 AND deptype = 'n'
        UNION ALL SELECT 'privilege ' || d::text FROM pg_shdepend d
        UNION ALL SELECT 'publication ' || pubname FROM pg_publication
        UNION ALL SELECT 'subscription ' || subname FROM pg_subscription
        UNION ALL SELECT 'slot ' || slot_name FROM pg_replication_slots WHERE slot_name !~ '^pgraft_'
        UNION ALL SELECT 'transaction ' || gid FROM pg_prepared_xacts
        UNION ALL SELECT 'key ' || key FROM pgraft_kv_list_keys() key
        UNION ALL SELECT concat_ws(' ', 'member', node_id, name, is_voter) FROM pgraft_members()
        UNION ALL SELECT 'configuration ' || current_setting('pgraft.config_version')
        UNION ALL SELECT 'failover was paused' WHERE pgraft_failover_resume()
        """;

    /** pgraft itself writes settings of replication into postgresql.auto.conf. */
    private static final String FILES = """
        cd "$0"
        ls -d *
        grep -F " $0/" /proc/mounts
        md5sum data/postgresql.conf data/test.conf data/pg_hba.conf data/pg_ident.conf
        grep -vE '^(#|primary_|synchronous_standby_names)' data/postgresql.auto.conf
        """;

    static ClusterState of(FailoverCluster cluster) throws Exception {
        Set<String> facts = new HashSet<>();
        cluster.primary().rows(OBJECTS).forEach(row -> facts.add(row.get(0)));
        for (TestNode node : cluster.nodes()) {
            Output files = node.host().run("sh", "-c", FILES, node.host().directory());
            Stream.concat(files.text().lines(), Stream.of(node.describeNextStart()))
                    .forEach(line -> facts.add(node + ": " + line));
        }
        return new ClusterState(facts);
    }

    /** The facts that only one of the two states has. */
    List<String> differencesFrom(ClusterState other) {
        return Stream.concat(facts.stream(), other.facts.stream())
                .filter(fact -> facts.contains(fact) != other.facts.contains(fact))
                .sorted()
                .toList();
    }
}
