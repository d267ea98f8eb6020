package org.pgraft.database.model;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Stream;
import org.pgraft.database.cutover.Task;
import org.pgraft.database.cutover.work.Result;
import org.pgraft.database.rules.Cutover;
import org.pgraft.database.rules.FailoverState;
import org.pgraft.database.rules.ServerReport;
import org.pgraft.database.rules.ServerReport.UserData;
import org.pgraft.shared.postgres.WalEnd;

/** The release of a simulated server, its folders, and its plan for the next start. */
final class SimulatedDisk {
    /** The files of a server. */
    record Data(long systemId, int release, List<Long> wal) {
        Data {
            wal = List.copyOf(wal);
        }
    }

    /** Replaced files, and the end of the WAL in the name of their folder. */
    record Old(List<Long> wal, WalEnd end) {}

    /** @param kept see {@link ReplacedFiles#end} */
    record Plan(Data data, Optional<WalEnd> kept) {}

    /** A task, and what the server knew at its start. */
    record Attempt(Task task, FailoverState state, ServerReport own) {
        Cutover cutover() {
            return state.orders().cutover();
        }
    }

    final SimulatedServer server;

    /** The new data, by the id of its cutover. */
    final Map<Long, Data> folders = new HashMap<>();

    /** The cutovers whose catalog the server has. */
    final Set<Long> catalogs = new HashSet<>();

    final List<Old> old = new ArrayList<>();
    int release = 15;
    Plan plan;

    /** A restart ends the task, and loses its result. */
    Attempt attempt;

    Result result;
    int failedLinks;

    SimulatedDisk(SimulatedServer server) {
        this.server = server;
        server.offline = this::start;
    }

    private void start() {
        attempt = null;
        result = null;
        failedLinks = 0;
        if (plan != null) {
            keep(plan.kept());
            use(plan.data());
            folders.values().remove(plan.data());
            server.ownWal = 1;
            server.userData = UserData.NONE;
            plan = null;
        }
    }

    Data data() {
        return new Data(server.systemId, release, server.wal);
    }

    private void use(Data data) {
        server.systemId = data.systemId();
        server.wal.clear();
        server.wal.addAll(data.wal());
        release = data.release();
    }

    private void keep(Optional<WalEnd> end) {
        end.ifPresent(known -> old.add(new Old(List.copyOf(server.wal), known)));
    }

    /** Deletes the folders of cutovers, except one catalog. */
    void clean(long catalog) {
        folders.clear();
        catalogs.retainAll(Set.of(catalog));
        plan = null;
    }

    /** Whether the server or its replaced files have these commits, in the format of any release. */
    boolean has(List<Long> commits) {
        return Stream.concat(Stream.of(server.wal), old.stream().map(Old::wal))
                .anyMatch(wal ->
                        SimulatedServer.startsWith(SimulatedServer.converted(wal), SimulatedServer.converted(commits)));
    }
}
