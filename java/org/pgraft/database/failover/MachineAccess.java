package org.pgraft.database.failover;

import java.util.function.Predicate;
import org.pgraft.database.config.ServerConfig;
import org.pgraft.database.cutover.CutoverService;
import org.pgraft.database.datadir.ArchivedTimelines;
import org.pgraft.database.datadir.Rebuild;
import org.pgraft.database.health.connections.ConnectionWatch;
import org.pgraft.database.localserver.PostgresServer;
import org.pgraft.database.prewarm.Prewarmer;
import org.pgraft.database.rules.ServerReport.Fault;

/**
 * The PostgreSQL server of this node, and everything else that failover uses on its machine.
 *
 * @param rebuild replaces or rewinds the data of the server
 * @param connections tests the connections to the other members
 * @param archive finds the timelines in the WAL archive
 * @param restores finds out whether the files of the server went back in time
 * @param boot tells whether the machine has restarted
 * @param isDiskBusy whether a fault can be due to a disk that is only busy
 */
public record MachineAccess(
        PostgresServer postgres,
        Rebuild rebuild,
        ServerConfig config,
        CutoverService cutovers,
        ConnectionWatch connections,
        ArchivedTimelines archive,
        RestoreWatch restores,
        Prewarmer prewarmer,
        LastBoot boot,
        Predicate<Fault> isDiskBusy) {}
