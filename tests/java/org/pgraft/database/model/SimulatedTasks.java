package org.pgraft.database.model;

import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.pgraft.database.cutover.Task;
import org.pgraft.database.cutover.work.Result;
import org.pgraft.database.model.SimulatedDisk.Attempt;
import org.pgraft.database.model.SimulatedDisk.Data;
import org.pgraft.database.rules.Cutover;
import org.pgraft.database.rules.CutoverFinding;
import org.pgraft.database.rules.FailoverState;
import org.pgraft.database.rules.NewData;
import org.pgraft.database.rules.Origin;
import org.pgraft.database.rules.ReplacedFiles;
import org.pgraft.database.rules.ServerReport.Role;
import org.pgraft.shared.postgres.WalEnd;

/** Does the tasks of cutovers on simulated disks. Unlike the real tasks, these do not check the files. */
final class SimulatedTasks {
    /** The new data of each cutover. */
    final Map<Long, Data> made = new HashMap<>();

    private final FailoverSimulation simulation;
    private final Collection<SimulatedDisk> disks;

    SimulatedTasks(FailoverSimulation simulation, Collection<SimulatedDisk> disks) {
        this.simulation = simulation;
        this.disks = disks;
    }

    /** Ends the current task of a server. */
    Result run(SimulatedDisk disk, boolean fails) {
        final Attempt attempt = disk.attempt;
        if (fails || !succeeds(disk, attempt)) {
            return new Result(
                    List.of(new CutoverFinding(disk.server.node, CutoverFinding.Level.ERROR, "has failed", "")),
                    false,
                    0,
                    NewData.NONE);
        }
        final boolean hasSlots = attempt.cutover().kind() == Cutover.Kind.UPGRADE
                && attempt.own().role() == Role.PRIMARY
                && simulation.random.nextInt(4) == 0;
        return new Result(
                List.of(), hasSlots, 0, attempt.task() == Task.CONVERT ? convert(disk, attempt) : NewData.NONE);
    }

    private boolean succeeds(SimulatedDisk disk, Attempt attempt) {
        final Cutover cutover = attempt.cutover();
        final Origin origin = attempt.state().origin();
        switch (attempt.task()) {
            case CHECK -> {
                if (!attempt.state().awaitsNewData()) {
                    disk.clean(origin.cutover());
                }
            }
            case CLEAN -> disk.clean(origin.cutover());
            case CLEAN_ALL -> disk.clean(0);
            case CONVERT -> {
                // A server can recover only a backup of its own release.
                return cutover.kind() != Cutover.Kind.RESTORE
                        || origin.cutover() == 0
                        || disk.release == origin.data().release();
            }
            case LINK -> {
                return disk.server.node == cutover.roles().kept() || link(disk, cutover.id());
            }
            case SWITCH -> {
                return switchFiles(disk, origin);
            }
            case SWITCH_EMPTY ->
                disk.plan = new SimulatedDisk.Plan(
                        new Data(simulation.random.nextLong(), origin.data().release(), List.of(1L)),
                        ReplacedFiles.end(attempt.state(), attempt.own()));
            default -> {}
        }
        return true;
    }

    private NewData convert(SimulatedDisk disk, Attempt attempt) {
        final Cutover cutover = attempt.cutover();
        final Data data = switch (cutover.kind()) {
            case UPGRADE ->
                new Data(
                        -cutover.id(),
                        Integer.parseInt(cutover.option("release")),
                        SimulatedServer.converted(disk.server.wal));
            case RESTORE -> new Data(attempt.state().systemId(), disk.release, recovered(attempt.state()));
            case ROLLBACK -> disk.data();
        };
        made.putIfAbsent(cutover.id(), data);
        if (simulation.state.orders().cutover().phase() == Cutover.Phase.CONVERTING
                && cutover.kind() == Cutover.Kind.UPGRADE) {
            made.put(cutover.id(), data);
        }
        if (cutover.kind() == Cutover.Kind.RESTORE) {
            disk.folders.put(cutover.id(), made.get(cutover.id()));
        }
        disk.catalogs.add(cutover.id());
        return new NewData(
                data.systemId(),
                SimulatedServer.end(data.wal()).epoch(),
                data.release(),
                cutover.kind() == Cutover.Kind.UPGRADE ? attempt.own().end() : WalEnd.EMPTY,
                0);
    }

    /** A restore ends on a timeline that no primary has used. */
    private List<Long> recovered(FailoverState state) {
        final List<Long> wal = new ArrayList<>(
                simulation.acknowledged.subList(0, 1 + simulation.random.nextInt(simulation.acknowledged.size())));
        wal.add(state.epoch());
        return wal;
    }

    private boolean link(SimulatedDisk disk, long id) {
        final Cutover last = simulation.state.orders().cutover();
        final boolean open = id == last.id() && last.phase().isOpen();
        if (!open && id > simulation.state.origin().cutover()) {
            // The task can end after a cancel, but nothing uses its folder.
            return true;
        }
        if (disks.stream().noneMatch(other -> !other.server.off && other.catalogs.contains(id))) {
            disk.failedLinks++;
            return false;
        }
        simulation.require(
                SimulatedServer.converted(disk.server.wal).equals(made.get(id).wal()),
                "a catalog was linked to other data");
        disk.catalogs.add(id);
        disk.folders.put(id, made.get(id));
        return true;
    }

    private boolean switchFiles(SimulatedDisk disk, Origin origin) {
        final boolean upgrade = origin.kind() == Cutover.Kind.UPGRADE;
        simulation.require(
                !disk.data().equals(made.get(origin.cutover())), "a server switches to the data that it has");
        if (!disk.folders.containsKey(origin.cutover()) && !(upgrade && link(disk, origin.cutover()))) {
            return false;
        }
        disk.plan = new SimulatedDisk.Plan(
                disk.folders.get(origin.cutover()), upgrade ? Optional.empty() : Optional.of(WalEnd.EMPTY));
        return true;
    }
}
