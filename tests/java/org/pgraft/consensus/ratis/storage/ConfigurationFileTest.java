package org.pgraft.consensus.ratis.storage;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;

import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import org.apache.ratis.proto.RaftProtos.LogEntryProto;
import org.apache.ratis.proto.RaftProtos.RaftConfigurationProto;
import org.apache.ratis.proto.RaftProtos.RaftPeerProto;
import org.apache.ratis.thirdparty.com.google.protobuf.ByteString;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.pgraft.shared.os.CorruptFileException;

final class ConfigurationFileTest {
    @TempDir
    Path directory;

    private static LogEntryProto entry(long index, String address) {
        return LogEntryProto.newBuilder()
                .setTerm(1)
                .setIndex(index)
                .setConfigurationEntry(RaftConfigurationProto.newBuilder()
                        .addPeers(RaftPeerProto.newBuilder()
                                .setId(ByteString.copyFromUtf8("1"))
                                .setAddress(address)))
                .build();
    }

    @Test
    void when_an_address_is_corrupted_then_the_file_is_rejected() throws Exception {
        ConfigurationFile.makeDurable(directory, entry(7, "10.0.0.1:7000"));
        assertEquals(Map.of(1, "10.0.0.1:7000"), ConfigurationFile.members(directory));

        final Path file = ConfigurationFile.in(directory);
        final String content = Files.readString(file, StandardCharsets.ISO_8859_1);
        Files.writeString(file, content.replace("10.0.0.1", "10.0.0.5"), StandardCharsets.ISO_8859_1);
        assertThrows(CorruptFileException.class, () -> ConfigurationFile.require(directory, true));
    }

    /** Ratis writes the file first, and the process can crash before the copy is written. */
    @Test
    void when_the_copy_is_older_then_the_file_counts() throws Exception {
        ConfigurationFile.makeDurable(directory, entry(7, "10.0.0.1:7000"));
        Files.write(ConfigurationFile.in(directory), entry(8, "10.0.0.5:7000").toByteArray());
        assertEquals(Map.of(1, "10.0.0.5:7000"), ConfigurationFile.members(directory));
    }
}
