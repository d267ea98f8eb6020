package org.pgraft.database.localserver;

import java.util.List;
import java.util.Optional;
import java.util.function.BooleanSupplier;
import org.pgraft.database.health.Obstacle;
import org.pgraft.database.health.Replay.Stall;
import org.pgraft.database.rules.CommitQuorum;
import org.pgraft.database.rules.LeaderView;
import org.pgraft.database.rules.PrimaryQuorum;
import org.pgraft.database.rules.ServerReport;
import org.pgraft.database.rules.ServerReport.Fault;
import org.pgraft.shared.postgres.WalEnd;

/** A server that pgraft does not control. */
public class UnmanagedServer implements PostgresServer {
    @Override
    public void compareRequirements(LeaderView seen, int primary) {}

    @Override
    public ServerMaintenance maintenance() {
        throw new UnsupportedOperationException("pgraft does not control this server");
    }

    @Override
    public Optional<ServerReport> report(ServerReport.Member member) {
        return Optional.empty();
    }

    @Override
    public Problem problem() {
        return Problem.NONE;
    }

    @Override
    public void guard(boolean needed) {}

    @Override
    public void catchUp(boolean awaited) {}

    @Override
    public long writeRecord() {
        throw new UnsupportedOperationException("pgraft does not control this server");
    }

    @Override
    public Stall replayStall() {
        return Stall.NONE;
    }

    @Override
    public boolean isGuarded() {
        return false;
    }

    @Override
    public void leave() {}

    @Override
    public boolean hasReplayed() {
        return true;
    }

    @Override
    public boolean isDelayed() {
        return false;
    }

    @Override
    public void fork(WalEnd fork) {}

    @Override
    public Probe probe() {
        return new Probe(0, Fault.NONE);
    }

    @Override
    public Optional<FailedRecovery> failedRecovery() {
        return Optional.empty();
    }

    @Override
    public String delayedBy() {
        return "";
    }

    @Override
    public String replicationError() {
        return "";
    }

    @Override
    public void explain(List<Obstacle> obstacles) {}

    @Override
    public void onChange(Runnable awaited, BooleanSupplier other) {}

    @Override
    public String missingFile() {
        return "";
    }

    @Override
    public long received() {
        return 0;
    }

    @Override
    public boolean isReplaying() {
        return false;
    }

    @Override
    public boolean isReadable() {
        return false;
    }

    @Override
    public boolean hasArchivingFailed() {
        return false;
    }

    @Override
    public boolean isStopping() {
        return false;
    }

    @Override
    public void neededUntil(long nanos) {}

    @Override
    public boolean isStopCertain() {
        return false;
    }

    @Override
    public boolean isStopDelayed() {
        return false;
    }

    @Override
    public HandOverSteps handOver() {
        return new HandOverSteps() {
            @Override
            public Optional<Progress> progress() {
                return Optional.empty();
            }

            @Override
            public void order(Order order) {}
        };
    }

    @Override
    public void apply(long promised, Action action, String upstream) {}

    @Override
    public void peers(String ownSlot, List<Peer> peers) {}

    @Override
    public void archived(long unarchived, long timeline) {}

    @Override
    public void renewLease(long epoch, long untilNanos) {}

    @Override
    public void giveUpLease(long nowNanos) {}

    @Override
    public boolean serves(long epoch, long waitNanos, long nowNanos) {
        return false;
    }

    @Override
    public void countBy(CommitQuorum quorum, String standbyNames) {}

    @Override
    public PrimaryQuorum.Counting counting() {
        return PrimaryQuorum.Counting.NONE;
    }

    @Override
    public void admit(long epoch) {}
}
