package org.pgraft.database.upgrade;

import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import org.pgraft.database.cutover.work.Job;
import org.pgraft.database.cutover.work.OwnServer;

/**
 * Rehearses logins to the databases that have event triggers for them. A trigger can also fail because the tables of a
 * {@link Skeleton} have no content. So only a login that has worked before pg_upgrade must work after it.
 */
final class LoginTriggers {
    private static final String TRIGGERS =
            "SELECT 1 FROM pg_event_trigger WHERE evtevent = 'login' AND evtenabled IN ('O', 'A')";

    /**
     * No roles that can reach files or programs, also through SET ROLE. With the defaults of the database, its owner
     * could make them run other functions.
     */
    private static final String ROLES = """
        SELECT encode(namesend(rolname), 'hex') FROM pg_roles r
        WHERE rolcanlogin AND rolconnlimit <> 0 AND rolname !~ '^pgraft_'
          AND NOT EXISTS (SELECT FROM pg_roles granted WHERE pg_has_role(r.oid, granted.oid, 'MEMBER')
                          AND (rolsuper OR rolreplication OR rolname ~ '^pg_(read|write|execute)_server_'))
          AND has_database_privilege(oid, current_database(), 'CONNECT')
        ORDER BY EXISTS (SELECT FROM pg_stat_activity WHERE usename = rolname AND datname = current_database()) DESC,
                 oid
        LIMIT 5
        """;

    private record Login(String role, OwnServer database) {
        Optional<String> failure(TemporaryServer server) throws InterruptedException {
            try {
                server.as(role, database.database()).rows("SELECT");
                return Optional.empty();
            } catch (IOException e) {
                return Optional.of(e.getMessage().replaceFirst("(?s).*?FATAL: +", ""));
            }
        }
    }

    private final Job job;
    private final List<Login> working = new ArrayList<>();

    LoginTriggers(Job job) {
        this.job = job;
    }

    void tryBefore(Skeleton skeleton) throws IOException, InterruptedException {
        final List<Login> logins = new ArrayList<>();
        for (OwnServer database : job.server().databases()) {
            if (!database.rows(TRIGGERS).isEmpty()) {
                final List<String> roles = database.rows(ROLES);
                roles.forEach(role -> logins.add(new Login(role, database)));
                if (roles.isEmpty()) {
                    unknown(database, "only privileged roles can log in");
                }
            }
        }
        if (logins.isEmpty()) {
            return;
        }
        TemporaryServer.run(job, job.running(), skeleton.data(), server -> {
            for (Login login : logins) {
                login.failure(server)
                        .ifPresentOrElse(
                                reason -> unknown(login.database(), "they fail on a copy without rows: " + reason),
                                () -> working.add(login));
            }
        });
    }

    private void unknown(OwnServer database, String reason) {
        job.warning(
                "could not rehearse the login triggers of " + database.name() + ", because " + reason,
                "Test them with the new release, or disable them until after the upgrade.");
    }

    void tryAfter(TemporaryServer server) throws InterruptedException {
        for (Login login : working) {
            login.failure(server)
                    .ifPresent(reason -> job.error(
                            "role \"" + OwnServer.text(login.role()) + "\" could not log in to "
                                    + login.database().name() + " after the upgrade: " + reason,
                            "Correct the login trigger, or run ALTER EVENT TRIGGER ... DISABLE."));
        }
    }
}
