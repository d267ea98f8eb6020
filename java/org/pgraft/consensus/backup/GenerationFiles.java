package org.pgraft.consensus.backup;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.pgraft.consensus.group.GroupStorage;
import org.pgraft.consensus.group.Member;
import org.pgraft.consensus.peer.MovedMembers;
import org.pgraft.node.identity.IdentityFiles;
import org.pgraft.node.runtime.DataDirectory;
import org.pgraft.shared.os.DirectorySync;
import org.pgraft.shared.os.DurableFile;
import org.pgraft.shared.os.HostPort;
import org.pgraft.store.DetachedStore;
import org.pgraft.store.MemberRecord;
import org.pgraft.store.Store;
import org.pgraft.store.files.SnapshotWriter;
import org.pgraft.store.files.StoreDirectory;

/**
 * Replaces the Raft group of a node that has entered another generation of its cluster. The old log and its snapshot
 * are kept. The founder becomes the only voter, with the store that it has prepared, and all other members are its
 * learners. These begin with an empty log.
 *
 * <p>The thread that starts the engine calls it. After a crash, the next start repeats all steps.
 */
public record GenerationFiles(DataDirectory files, IdentityFiles identity, GroupStorage storage, MovedMembers moved) {
    /** Creates the storage of the new group, unless it exists. The caller then records that the change is complete. */
    public void replaceGroup() throws IOException {
        final long generation = identity.identity().generation().current();
        final Path recovered = files.recovered(generation);
        if (!storage.exists()) {
            retire(new DataDirectory(files.retired(generation)));
            if (Files.exists(recovered)) {
                found(recovered);
            } else {
                storage.create(List.of());
            }
        }
        DurableFile.sync(files.raft());
        DurableFile.delete(recovered);
    }

    private void retire(DataDirectory old) throws IOException {
        for (Path directory : List.of(old.root(), old.raft(), old.store())) {
            if (!Files.exists(directory)) {
                DurableFile.createDirectory(directory);
            }
        }
        StoreDirectory.abandon(files.store());
        for (Path group : DurableFile.list(files.raft())) {
            DurableFile.rename(group, old.raft().resolve(group.getFileName()), DirectorySync.FSYNC);
        }
    }

    private void found(Path recovered) throws IOException {
        final Map<Integer, Member> members = new HashMap<>();
        try (Store store = DetachedStore.open(recovered)) {
            for (MemberRecord member : store.members()) {
                if (!member.removed()) {
                    members.put(
                            member.node(),
                            new Member(
                                    member.node(),
                                    moved.of(member.node(), HostPort.format(member.host(), member.port()))));
                }
            }
        }
        final Member self = members.remove(identity.identity().nodeId());
        identity.rememberFounder(self.address());
        // The storage takes the file, but a repetition needs it again.
        final Path snapshot = Files.createLink(DetachedStore.file(files.staging()), DetachedStore.file(recovered));
        storage.restore(snapshot, SnapshotWriter.position(snapshot), self, List.copyOf(members.values()));
    }
}
