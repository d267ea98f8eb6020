package org.pgraft.fauxdb.migration;

import java.io.FilterInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.channels.Channels;
import java.nio.channels.FileChannel;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.Map;
import java.util.Set;

/** The files of a dump. They stay open, so that the process can read them after it has given up root. */
final class OpenFiles implements AutoCloseable {
    private final Map<Path, FileChannel> channels = new HashMap<>();

    void add(Path path) throws IOException {
        channels.put(path, FileChannel.open(path));
    }

    Set<Path> paths() {
        return channels.keySet();
    }

    /** Reads a file from its beginning. Each file can have one reader at a time. */
    InputStream read(Path path) throws IOException {
        FileChannel channel = channels.get(path);
        if (channel == null) {
            throw new NoSuchFileException(path.toString());
        }
        return new FilterInputStream(Channels.newInputStream(channel.position(0))) {
            @Override
            public void close() {
                // The next reader needs the channel.
            }
        };
    }

    @Override
    public void close() throws IOException {
        for (FileChannel channel : channels.values()) {
            channel.close();
        }
    }
}
