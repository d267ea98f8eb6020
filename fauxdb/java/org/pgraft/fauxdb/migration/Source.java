package org.pgraft.fauxdb.migration;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import org.bson.RawBsonDocument;
import org.pgraft.fauxdb.config.Root;

/** A server or a dump. Nothing here writes to it. */
interface Source extends AutoCloseable {
    /**
     * Opens the files of a dump, and gives up root before it reads them or connects.
     *
     * @param location a connection string, or a directory or an archive that mongodump has written
     */
    static Source open(String location, OpenFiles files) throws IOException {
        if (location.contains("://")) {
            Root.giveUp();
            return new LiveServer(location);
        }
        Path path = Path.of(location);
        boolean directory = Files.isDirectory(path);
        // A pipe cannot be read twice.
        if (!directory && !Files.isRegularFile(path)) {
            throw new IOException("\"" + path + "\" is not a connection string, a directory or a regular file");
        }
        for (Path file : directory ? DumpDirectory.list(path) : List.of(path)) {
            files.add(file);
        }
        Root.giveUp();
        return directory ? new DumpDirectory(files) : new DumpArchive(files, path);
    }

    static byte[] bytes(RawBsonDocument document) {
        ByteBuffer buffer = document.getByteBuffer().asNIO();
        byte[] bytes = new byte[buffer.remaining()];
        buffer.get(bytes);
        return bytes;
    }

    /** The collections and views that are not internal, by name. */
    Map<Name, Description> collections() throws IOException;

    /** Reads the documents of these collections. Those of different collections can alternate. */
    void read(Set<Name> names, BiConsumer<Name, byte[]> reader) throws IOException;

    /** Reads the successful operations that MongoDB's profiler has recorded. Dumps have none. */
    default void readProfile(Consumer<RawBsonDocument> reader) {}

    @Override
    default void close() {}
}
