package org.pgraft.worker.shmem;

import org.pgraft.database.health.DoctorQuery;
import org.pgraft.database.localserver.PostgresServer.Action;
import org.pgraft.database.query.RoleRepair;
import org.pgraft.database.query.UserDataCheck;
import org.pgraft.database.rules.ServerReport.Role;
import org.pgraft.database.rules.ServerReport.UserData;
import org.pgraft.node.settings.FailoverSettings;
import org.pgraft.node.settings.Settings;
import org.pgraft.worker.shmem.Headers.PgraftFailover;
import org.pgraft.worker.shmem.Headers.PgraftFailoverAction;
import org.pgraft.worker.shmem.Headers.PgraftQueryPurpose;
import org.pgraft.worker.shmem.Headers.PgraftServerRole;
import org.pgraft.worker.shmem.Headers.PgraftUserData;

/**
 * Runs the queries of {@link org.pgraft.database.query} on the servers that need them.
 *
 * <p>The worker's main thread calls {@link #tick}; any thread may call {@link #doctor}.
 */
public final class OwnQueries {
    private final SharedMemory memory;
    private final int page;
    private final UserDataCheck userData;
    private final RoleRepair roles;
    private final DoctorQuery doctor;

    /** @param page the offset of {@code PgraftFailover} */
    OwnQueries(SharedMemory memory, int page) {
        this.memory = memory;
        this.page = page;
        final QueryPage inspections = new QueryPage(memory, page, PgraftQueryPurpose.USER_DATA);
        inspections.awaited(true);
        userData = new UserDataCheck(inspections);
        roles = new RoleRepair(new QueryPage(memory, page, PgraftQueryPurpose.ROLES));
        doctor = new DoctorQuery(new QueryPage(memory, page, PgraftQueryPurpose.DOCTOR));
    }

    /** The findings for the status page and the metrics. */
    public DoctorQuery doctor() {
        return doctor;
    }

    /** Starts the queries that are due, and takes their results. Does not block. */
    public void tick(Settings settings, long nowNanos, long nowMillis) {
        if ((read(PgraftFailover.ACTION) & 0xFF) == PgraftFailoverAction.code(Action.INSPECT)
                && PgraftUserData.of(read(PgraftFailover.USER_DATA)) == UserData.UNKNOWN) {
            userData.tick(nowNanos)
                    .ifPresent(found -> memory.writeAndFence(
                            page + PgraftFailover.USER_DATA,
                            PgraftUserData.code(found ? UserData.PRESENT : UserData.NONE)));
        }
        if (read(PgraftFailover.GUARDED) != 0
                && PgraftServerRole.of(read(PgraftFailover.ROLE)) == Role.PRIMARY
                && settings.credentialsDir().isPresent()) {
            roles.tick(read(PgraftFailover.ROLES_CHANGED_NS), nowNanos);
        }
        if (settings.failover().priority() != FailoverSettings.WITNESS) {
            doctor.tick(nowNanos, nowMillis);
        }
    }

    private long read(int offset) {
        return memory.read(page + offset);
    }
}
