package org.pgraft.fauxdb.command;

import org.pgraft.fauxdb.config.Settings;
import org.pgraft.fauxdb.replica.Hello;
import org.pgraft.fauxdb.replica.Monitor;
import org.pgraft.fauxdb.replica.Replication;
import org.pgraft.fauxdb.session.Cursors;
import org.pgraft.fauxdb.session.Transactions;
import org.pgraft.fauxdb.storage.Catalog;
import org.pgraft.fauxdb.storage.Postgres;
import org.pgraft.fauxdb.watch.ChangeStreams;
import org.pgraft.fauxdb.watch.Tails;

/** The parts of an instance that all commands share. All are thread-safe. */
public record Services(
        Settings settings,
        Postgres postgres,
        Monitor monitor,
        Replication replication,
        Hello hello,
        Catalog catalog,
        Cursors cursors,
        Transactions transactions,
        ChangeStreams changeStreams,
        Activity activity,
        Tails tails,
        FailPoints failPoints) {
    public static Services create(Settings settings) {
        Postgres postgres = new Postgres(settings);
        Monitor monitor = new Monitor(postgres);
        Cursors cursors = new Cursors(settings.maxPostgresConnections(), settings.maxUserConnections());
        Catalog catalog = new Catalog(postgres);
        return new Services(
                settings,
                postgres,
                monitor,
                new Replication(monitor),
                new Hello(settings, monitor),
                catalog,
                cursors,
                new Transactions(postgres, cursors, settings.maxPostgresConnections(), settings.maxUserConnections()),
                new ChangeStreams(postgres, catalog),
                new Activity(),
                new Tails(postgres, catalog),
                new FailPoints());
    }
}
