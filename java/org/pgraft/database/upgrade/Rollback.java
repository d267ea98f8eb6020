package org.pgraft.database.upgrade;

import java.io.IOException;
import org.pgraft.database.cutover.work.Job;
import org.pgraft.database.cutover.work.Procedure;
import org.pgraft.database.rules.NewData;
import org.pgraft.database.rules.Origin;
import org.pgraft.shared.postgres.WalEnd;

/** Returns to the standby that has kept the old release. Its files are the new data, so they need no work. */
public final class Rollback implements Procedure {
    @Override
    public void check(Job job) throws IOException, InterruptedException {
        final Origin origin = job.state().origin();
        if (job.own().node() != origin.kept()) {
            final NewRelease old = NewRelease.ordered(job);
            old.requireInstalled();
            old.requireStart();
            return;
        }
        if (!origin.supersedes(job.own())
                || !job.own().end().equals(origin.data().from())) {
            throw new IOException("no longer has the data from before the upgrade");
        }
    }

    @Override
    public void prepare(Job job) {
        job.warning(
                "all commits since the upgrade will be lost",
                "The other servers keep their files, and copy this one. A later upgrade needs an empty place in"
                        + " the WAL archive.");
    }

    @Override
    public void convert(Job job) {
        job.made(new NewData(
                job.own().systemId(), job.own().end().epoch(), job.running().number(), WalEnd.EMPTY, 0));
    }

    @Override
    public void switchFiles(Job job) {
        throw new IllegalStateException("the source of a rollback keeps its files");
    }

    @Override
    public void finish(Job job) throws IOException, InterruptedException {
        new WalArchive(job).continueWithRelease();
    }
}
