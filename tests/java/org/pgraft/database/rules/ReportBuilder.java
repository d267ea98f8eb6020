package org.pgraft.database.rules;

import java.util.OptionalLong;
import org.pgraft.database.health.Activity;
import org.pgraft.database.health.Replay;
import org.pgraft.database.rules.ServerReport.Candidacy;
import org.pgraft.database.rules.ServerReport.Data;
import org.pgraft.database.rules.ServerReport.Flushed;
import org.pgraft.database.rules.ServerReport.Member;
import org.pgraft.database.rules.ServerReport.Role;
import org.pgraft.database.rules.ServerReport.Serving;
import org.pgraft.database.rules.ServerReport.Upstream;
import org.pgraft.database.rules.ServerReport.UserData;
import org.pgraft.shared.postgres.WalEnd;

/** Builds a {@link ServerReport}. The server works normally, except for what the test names. */
public final class ReportBuilder {
    /** The system identifier of the cluster. */
    public static final long SYSTEM_ID = 7;

    private final int node;
    private final Role role;
    private int priority = 100;
    private SiteReport site = SiteReport.DEFAULT;
    private long systemId = SYSTEM_ID;
    private long ownWal;
    private UserData userData = UserData.NONE;
    private long promised;
    private boolean ready = true;
    private boolean promotable = true;
    private Upstream upstream = Upstream.NONE;
    private Serving serving = Serving.NONE;
    private long promoting;
    private Replay replay = Replay.NONE;
    private WalEnd end = WalEnd.EMPTY;
    private OptionalLong flushed = OptionalLong.empty();

    private ReportBuilder(int node, Role role) {
        this.node = node;
        this.role = role;
    }

    public static ReportBuilder primary(int node) {
        return server(node, Role.PRIMARY);
    }

    public static ReportBuilder standby(int node) {
        return server(node, Role.STANDBY);
    }

    public static ReportBuilder server(int node, Role role) {
        return new ReportBuilder(node, role);
    }

    public ReportBuilder priority(int value) {
        priority = value;
        return this;
    }

    public ReportBuilder site(SiteReport value) {
        site = value;
        return this;
    }

    public ReportBuilder systemId(long value) {
        systemId = value;
        return this;
    }

    public ReportBuilder ownWal(long value) {
        ownWal = value;
        return this;
    }

    public ReportBuilder userData(UserData value) {
        userData = value;
        return this;
    }

    public ReportBuilder promised(long value) {
        promised = value;
        return this;
    }

    public ReportBuilder ready(boolean value) {
        ready = value;
        return this;
    }

    public ReportBuilder promotable(boolean value) {
        promotable = value;
        return this;
    }

    public ReportBuilder upstream(Upstream value) {
        upstream = value;
        return this;
    }

    public ReportBuilder serving(Serving value) {
        serving = value;
        return this;
    }

    public ReportBuilder promoting(long value) {
        promoting = value;
        return this;
    }

    public ReportBuilder replay(Replay value) {
        replay = value;
        return this;
    }

    public ReportBuilder end(WalEnd value) {
        end = value;
        return this;
    }

    public ReportBuilder end(long epoch, long position) {
        return end(new WalEnd(epoch, position));
    }

    /** Without this, the server has replayed all WAL that it has flushed. */
    public ReportBuilder flushed(long position) {
        flushed = OptionalLong.of(position);
        return this;
    }

    public ServerReport build() {
        return new ServerReport(
                new Member(node, "10.0.0." + node + ":5432", priority).with(site),
                new Data(systemId, ownWal, userData),
                role,
                new Candidacy(promised, ready, promotable, promoting, replay),
                end,
                upstream,
                serving,
                (role == Role.PRIMARY ? Activity.RUNNING : Activity.STREAMING).condition(),
                new Flushed(flushed.orElse(end.position()), false),
                "");
    }
}
