package org.pgraft.worker.repair;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.pgraft.database.datadir.ServerRebuild;
import org.pgraft.database.failover.FlushedWalFile;
import org.pgraft.node.identity.IdentityFiles;
import org.pgraft.node.runtime.DataDirectory;
import org.pgraft.node.runtime.EngineException;
import org.pgraft.node.settings.Settings;
import org.pgraft.shared.os.DirectorySync;
import org.pgraft.shared.os.DurableFile;
import org.pgraft.store.files.StoreDirectory;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * With {@code pgraft.members_file}, a removed member becomes a server that the leader can add again. It gives up its
 * identity and its Raft log, but not its database. Its files can be open when it learns of the removal, so the next
 * start of the engine does this.
 *
 * <p>Stateless. Both methods block.
 */
public record RemovedMember(Settings settings, DataDirectory files) {
    private static final Logger LOG = LoggerFactory.getLogger(RemovedMember.class);

    private Path note() {
        return files.root().resolve("removed");
    }

    /** Called when another member has confirmed that this directory was removed. */
    public void remember() {
        try {
            if (settings.membersFile().isPresent()) {
                DurableFile.replace(note(), new byte[0], DirectorySync.FSYNC);
            }
        } catch (IOException e) {
            // The next start learns it again.
            LOG.warn("could not record the removal of this member: {}", e.toString());
        }
    }

    /** Called before the engine reads its identity. After a crash, the next start repeats all steps. */
    public void startOver() throws IOException, EngineException {
        if (!Files.exists(note())) {
            return;
        }
        IdentityFiles.requireKnownVersion(files.root());
        final Path kept = files.root().resolve("raft-before-removal");
        if (!DurableFile.list(files.raft()).isEmpty()) {
            DurableFile.delete(kept);
            DurableFile.rename(files.raft(), kept, DirectorySync.FSYNC);
            DurableFile.createDirectory(files.raft());
        }
        StoreDirectory.abandon(files.store());
        Files.deleteIfExists(FlushedWalFile.in(files.root()));
        ServerRebuild.forgetSource(settings.pgdata());
        IdentityFiles.forget(files.root(), settings.pgdata());
        Files.delete(note());
        DurableFile.sync(files.root());
        LOG.info("this server was removed from the cluster, and waits until pgraft.members_file lists it");
    }
}
