package org.pgraft.tool.setup;

import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import org.pgraft.shared.credentials.CredentialsDirectory;
import org.pgraft.shared.credentials.RoleScripts;
import org.pgraft.shared.credentials.Roles;
import org.pgraft.tool.cli.Output;
import org.pgraft.tool.cli.ToolException;
import org.pgraft.tool.sql.Row;
import org.pgraft.tool.sql.Session;

/**
 * The clients that have credentials of the cluster, for {@link RotateCommand}.
 *
 * @param poolers their names, also of those that do not run
 * @param monitored whether {@code pgraft monitoring} is on
 */
record Clients(List<String> poolers, boolean monitored) {
    private static final String IS_POOLER = "starts_with(rolname, '" + Roles.POOLER_PREFIX + "')";

    /** The databases in which a revoked role may call a function. */
    private static final String GRANTS = """
    SELECT DISTINCT rolname, datname FROM pg_shdepend JOIN pg_roles r ON r.oid = refobjid
      JOIN pg_database d ON d.oid = dbid
     WHERE deptype = 'a' AND classid = 'pg_proc'::regclass AND starts_with(rolname, $1)
    """;

    static Clients of(Session primary) {
        return new Clients(
                primary.rows("SELECT rolname FROM pg_roles WHERE " + IS_POOLER + " ORDER BY 1").stream()
                        .map(row -> row.text("rolname").substring(Roles.POOLER_PREFIX.length()))
                        .toList(),
                !primary.text("SHOW pgraft.monitoring_port").equals("0"));
    }

    /**
     * A thief can have given such a role defaults, and functions that run with its privileges. So the role loses its
     * name and its privileges, and the next setup creates another one.
     */
    static void revokePoolers(Machine machine) throws IOException, InterruptedException {
        machine.primary().run(primary -> primary.rows(RoleScripts.revoke(IS_POOLER)));
        // This ends the sessions of all revoked roles, also on the standbys.
        MemberRoles.revoke(machine, role -> false);
        final List<String> failures = machine.primary().ask(Clients::revokeFunctions);
        if (!failures.isEmpty()) {
            throw ToolException.failed(
                            "the credentials were replaced, but functions of a revoked role may still read passwords",
                            "Remove the cause, and repeat the command.")
                    .withDetail(String.join(" ", failures));
        }
    }

    /** The owner of one database must not protect the others. */
    private static List<String> revokeFunctions(Session primary) {
        final List<String> failures = new ArrayList<>();
        for (Row grant : primary.rows(GRANTS, RoleScripts.REVOKED_PREFIX)) {
            final String database = grant.text("datname");
            try (Session session = Session.open(primary.endpoint().with("dbname", database))) {
                revokeFunctions(session, database, grant.text("rolname"))
                        .ifPresent(reason -> failures.add("Database " + database + ": " + reason + "."));
            } catch (ToolException e) {
                failures.add("Database " + database + ": " + e.getMessage() + ".");
            }
        }
        return failures;
    }

    /** Returns the error if an open transaction prevents it. */
    private static Optional<String> revokeFunctions(Session session, String database, String role) {
        if (!session.is("SELECT true FROM pg_extension WHERE extname = 'pgraft'")) {
            return Optional.empty();
        }
        final Optional<String> error =
                session.attempt("REVOKE EXECUTE ON FUNCTION " + Roles.POOLER_FUNCTIONS + " FROM %I", role);
        // This only lets the primary drop the role.
        session.attempt("REVOKE CONNECT ON DATABASE %I FROM %I", database, role)
                .ifPresent(reason -> Output.warn("the disabled role " + role + " remains: " + reason));
        return error;
    }

    /** @param revoked whether their credentials were replaced */
    void report(Output out, boolean revoked, CredentialsDirectory credentials) {
        poolers.forEach(name -> out.say(
                "the pooler " + name + (revoked ? " needs a new token, and pgraft pooler setup" : " keeps its login")));
        if (monitored) {
            out.say(
                    revoked
                            ? "Prometheus needs the output of pgraft monitoring prometheus"
                            : "monitoring keeps its password");
        }
        if (revoked) {
            out.say("other clients that verify the servers need " + credentials.root());
            out.say("also change the passwords of your own roles");
        } else if (monitored || !poolers.isEmpty()) {
            out.say("these clients still trust old certificates; after a break-in, run pgraft rotate --break-in");
        }
        out.field("poolers", poolers);
    }
}
