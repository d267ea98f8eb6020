package org.pgraft.fauxdb.migration;

import java.io.IOException;
import java.net.URLDecoder;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.BiConsumer;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.bson.RawBsonDocument;

/** The output of {@code mongodump --out}, or its subdirectory for one database. */
final class DumpDirectory implements Source {
    private static final Pattern FILE = Pattern.compile("(.+)\\.(?:metadata\\.json|bson)(\\.gz|)");

    private final Map<Name, Description> collections = new TreeMap<>();
    private final Map<Name, Path> documents = new HashMap<>();
    private final OpenFiles files;

    DumpDirectory(OpenFiles files) throws IOException {
        this.files = files;
        for (Path path : files.paths()) {
            Matcher found = match(path);
            if (found.matches()) {
                add(path, found.group(1), found.group(2));
            }
        }
    }

    /** The files in a directory that belong to a dump. */
    static List<Path> list(Path directory) throws IOException {
        try (Stream<Path> all = Files.walk(directory.toRealPath(), 2)) {
            return all.filter(path -> Files.isRegularFile(path) && match(path).matches())
                    .toList();
        }
    }

    private static Matcher match(Path path) {
        return FILE.matcher(path.getFileName().toString());
    }

    private DumpFile openFile(Path path) throws IOException {
        return new DumpFile(files, path, path.toString().endsWith(".gz"));
    }

    /** A view has only metadata. mongorestore also accepts documents without metadata. */
    private void add(Path path, String stem, String ending) throws IOException {
        Path described = path.resolveSibling(stem + ".metadata.json" + ending);
        RawBsonDocument metadata = RawBsonDocument.parse("{}");
        if (files.paths().contains(described)) {
            try (DumpFile file = openFile(described)) {
                metadata = RawBsonDocument.parse(file.text());
            }
        } else if (stem.equals("oplog")) {
            return;
        }
        // The name of the file is shortened if it is long, but old dumps have no other name.
        Name name = new Name(
                path.getParent().getFileName().toString(),
                metadata.isString("collectionName")
                        ? metadata.getString("collectionName").getValue()
                        : URLDecoder.decode(stem, StandardCharsets.UTF_8));
        if (!name.isInternal()) {
            collections.put(name, Description.of(metadata));
            documents.put(name, path.resolveSibling(stem + ".bson" + ending));
        }
    }

    @Override
    public Map<Name, Description> collections() {
        return collections;
    }

    @Override
    public void read(Set<Name> names, BiConsumer<Name, byte[]> reader) throws IOException {
        for (Name name : names) {
            try (DumpFile file = openFile(documents.get(name))) {
                while (file.hasMore()) {
                    reader.accept(name, file.document());
                }
            }
        }
    }
}
