package org.pgraft.fauxdb.migration;

import java.io.IOException;
import java.nio.file.Path;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.BiConsumer;
import java.util.zip.GZIPInputStream;
import org.bson.RawBsonDocument;
import org.pgraft.fauxdb.bson.Bson;
import org.pgraft.fauxdb.bson.Fields;

/**
 * The output of {@code mongodump --archive}. It has a magic number and blocks, each with a header and documents. The
 * first block describes the collections. Each further block has a part of one collection.
 */
final class DumpArchive implements Source {
    private static final int MAGIC = 0x8199e26d;

    private final OpenFiles files;
    private final Path path;
    private final boolean compressed;

    DumpArchive(OpenFiles files, Path path) throws IOException {
        this.files = files;
        this.path = path;
        try (DumpFile file = new DumpFile(files, path, false)) {
            compressed = (file.integer() & 0xffff) == GZIPInputStream.GZIP_MAGIC;
        }
    }

    private static Name name(Fields header) {
        return new Name(header.string("db"), header.string("collection"));
    }

    private static Map<Name, Description> readPrelude(DumpFile file) throws IOException {
        if (file.integer() != MAGIC) {
            throw file.corrupted();
        }
        file.document();
        Map<Name, Description> collections = new TreeMap<>();
        file.readBlock(bytes -> {
            Fields entry = new Fields("archive", Bson.decode(bytes));
            // The oplog has no database.
            if (!entry.string("db").isEmpty() && !name(entry).isInternal()) {
                collections.put(name(entry), Description.of(RawBsonDocument.parse(entry.string("metadata"))));
            }
        });
        return collections;
    }

    @Override
    public Map<Name, Description> collections() throws IOException {
        try (DumpFile file = new DumpFile(files, path, compressed)) {
            return readPrelude(file);
        }
    }

    @Override
    public void read(Set<Name> names, BiConsumer<Name, byte[]> reader) throws IOException {
        try (DumpFile file = new DumpFile(files, path, compressed)) {
            readPrelude(file);
            Set<Name> unfinished = new HashSet<>(names);
            while (!unfinished.isEmpty() || file.hasMore()) {
                Fields header = new Fields("archive", Bson.decode(file.document()));
                Name name = name(header);
                file.readBlock(names.contains(name) ? bytes -> reader.accept(name, bytes) : bytes -> {});
                if (header.flag("EOF", false)) {
                    unfinished.remove(name);
                }
            }
        }
    }
}
