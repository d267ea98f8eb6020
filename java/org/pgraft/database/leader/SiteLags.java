package org.pgraft.database.leader;

import java.util.List;
import java.util.OptionalLong;
import java.util.concurrent.TimeUnit;
import org.pgraft.database.health.Obstacle;
import org.pgraft.database.health.status.ServerStatus;
import org.pgraft.database.rules.FailoverState;
import org.pgraft.database.rules.FlushedWal;
import org.pgraft.database.rules.LeaderView;
import org.pgraft.database.rules.Sites;
import org.pgraft.database.sites.SiteLag;
import org.pgraft.database.sites.WalLag;
import org.pgraft.shared.postgres.WalEnd;

/**
 * Shows the sites of the servers, and how far they are behind the primary. This includes servers that do not respond.
 *
 * <p>Thread-safe.
 */
public final class SiteLags {
    private static final int MEGABYTE_BITS = 20;

    private final WalLag lag = new WalLag();
    private volatile FlushedWal flushed = FlushedWal.NONE;
    private volatile long keptBytes = -1;

    /** Sets how much WAL the primary keeps for a standby; negative for no limit. */
    public void setKeptBytes(long bytes) {
        keptBytes = bytes;
    }

    public long keptBytes() {
        return keptBytes;
    }

    /** Learns from the leader's answer how much WAL the servers have. */
    public void see(FailoverState state, LeaderView view, long now) {
        if (view.served()) {
            flushed = view.flushed();
            lag.written(view.flushed().of(state.primary()), now);
        }
    }

    private OptionalLong seconds(int node, FailoverState state, long now) {
        final boolean known = state.primary() != 0 && !state.orders().recovery().isPending(node);
        return (known ? lag.nanos(flushed.of(node), now) : OptionalLong.empty())
                .stream().map(TimeUnit.NANOSECONDS::toSeconds).findAny();
    }

    /** How many bytes a server lacks; empty if that is unknown. */
    private OptionalLong bytes(int node, FailoverState state) {
        final WalEnd own = flushed.of(node);
        return own.equals(WalEnd.EMPTY) || state.orders().recovery().isPending(node)
                ? OptionalLong.empty()
                : OptionalLong.of(Math.max(0, flushed.of(state.primary()).position() - own.position()));
    }

    /** The lags of all sites but the active one. */
    public List<SiteLag> bySite(FailoverState state, long now) {
        final Sites sites = state.orders().sites();
        final long kept = keptBytes;
        return sites.all().stream()
                .filter(site -> !site.equals(state.activeSite()))
                .map(site -> new SiteLag(
                        site,
                        sites.members(site).stream()
                                .flatMapToLong(node -> seconds(node, state, now).stream())
                                .min(),
                        sites.members(site).stream()
                                .filter(node -> kept > 0)
                                .flatMapToLong(node -> bytes(node, state).stream())
                                .mapToDouble(behind -> (double) behind / kept)
                                .max()))
                .toList();
    }

    /** Returns the status with the columns for sites. */
    public ServerStatus describe(ServerStatus server, FailoverState state, long now) {
        final Sites sites = state.orders().sites();
        final String site = sites.of(server.node());
        final OptionalLong seconds = seconds(server.node(), state, now);
        final ServerStatus described = server.withColumn("site", site)
                .withColumn("site_state", word(site, state))
                .withColumn(
                        "before_recovery",
                        Boolean.toString(state.orders().recovery().isPending(server.node())))
                .withColumn("lag_seconds", seconds.isPresent() ? Long.toString(seconds.getAsLong()) : "");
        final long behind = bytes(server.node(), state).orElse(0);
        final long kept = keptBytes;
        if (!state.isPassive(server.node()) || kept < 0 || behind <= kept / 2) {
            return described;
        }
        return described.withWarning(new Obstacle(
                "is " + (behind >> MEGABYTE_BITS) + " MB behind, and the primary keeps " + (kept >> MEGABYTE_BITS)
                        + " MB of WAL for it",
                "Beyond that limit, " + server.name()
                        + " must copy the primary again. To allow more, run pgraft config set"
                        + " max_slot_wal_keep_size=SIZE."));
    }

    private static String word(String site, FailoverState state) {
        final Sites sites = state.orders().sites();
        if (site.isEmpty()) {
            return "";
        }
        if (site.equals(sites.target())) {
            return "switching";
        }
        return site.equals(state.activeSite()) ? "active" : sites.isReadOnly(site) ? "read-only" : "passive";
    }
}
