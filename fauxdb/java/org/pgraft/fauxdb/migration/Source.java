package org.pgraft.fauxdb.migration;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import java.util.Set;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import org.bson.RawBsonDocument;

/** A server or a dump. Nothing here writes to it. */
interface Source extends AutoCloseable {
    /** @param location a connection string, or a directory or an archive that mongodump has written */
    static Source open(String location) throws IOException {
        if (location.contains("://")) {
            return new LiveServer(location);
        }
        Path path = Path.of(location);
        return Files.isDirectory(path) ? new DumpDirectory(path) : new DumpArchive(path);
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
