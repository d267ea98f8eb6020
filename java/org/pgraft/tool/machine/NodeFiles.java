package org.pgraft.tool.machine;

import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.LocalDateTime;
import java.time.ZoneOffset;
import java.time.format.DateTimeFormatter;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import java.util.TreeMap;
import java.util.regex.Pattern;
import org.pgraft.shared.os.DurableFile;
import org.pgraft.shared.os.HostPort;
import org.pgraft.shared.version.Version;
import org.pgraft.tool.cli.Plan;

/** The files that the worker keeps about its membership; see {@code org.pgraft.node.identity.IdentityFiles}. */
public record NodeFiles(Path data, Path directory) {
    private static final String RETIRED = "retired-";

    private Path marker() {
        return data.resolve("pgraft.identity");
    }

    private Path identity() {
        return directory.resolve("identity");
    }

    public boolean exist() {
        return Files.exists(marker()) || Files.exists(identity());
    }

    /** Whether the data directory belongs to a member. The pgraft directory remains if a server is created again. */
    public boolean hasMemberData() throws IOException {
        return "true".equals(read(marker()).getProperty("member"));
    }

    public boolean isMember() throws IOException {
        return "true".equals(read(identity()).getProperty("member"));
    }

    /** Empty without a pgraft directory. */
    public String clusterId() throws IOException {
        return read(identity()).getProperty("cluster_id", "");
    }

    public int nodeId() throws IOException {
        return Integer.parseInt(read(identity()).getProperty("node_id", "0"));
    }

    /** Whether this node has met another member, with or without a vote. */
    public boolean knowsOthers() throws IOException {
        return !read(identity()).getProperty("introduced", "").isEmpty();
    }

    /** The peer ports of the last known voters, by their ids. */
    public Map<Integer, InetSocketAddress> voters() throws IOException {
        final Map<Integer, InetSocketAddress> voters = new TreeMap<>();
        Pattern.compile("(\\d+)=([^, ]+)")
                .matcher(read(identity()).getProperty("members", ""))
                .results()
                .forEach(voter -> voters.put(Integer.valueOf(voter.group(1)), HostPort.parse(voter.group(2))));
        return voters;
    }

    /** The same without this node. */
    public List<InetSocketAddress> otherVoters() throws IOException {
        final Map<Integer, InetSocketAddress> others = voters();
        others.remove(nodeId());
        return List.copyOf(others.values());
    }

    /**
     * Makes the stopped server forget its membership. The files contain the keys of users, so they are not deleted.
     * They stay in the directory, which can be a separate file system.
     */
    public void planRetirement(Plan plan) {
        if (!exist()) {
            return;
        }
        final Path retired = directory.resolve(
                RETIRED + LocalDateTime.now(ZoneOffset.UTC).format(DateTimeFormatter.ofPattern("yyyyMMdd-HHmmss")));
        plan.add("move the old log and keys of pgraft to " + retired, () -> {
            // While the identity exists, a repetition continues.
            for (Path file : DurableFile.list(directory).stream()
                    .sorted(Comparator.comparing(identity()::equals))
                    .toList()) {
                final String name = file.getFileName().toString();
                if (!name.startsWith(RETIRED) && !name.equals("lost+found")) {
                    Files.move(file, Files.createDirectories(retired).resolve(name));
                    DurableFile.sync(directory);
                }
            }
            Files.deleteIfExists(marker());
            DurableFile.sync(data);
        });
    }

    private static Properties read(Path file) throws IOException {
        final Properties values = DurableFile.properties(file);
        if (Files.exists(file)) {
            Version.require(values.getProperty("version", ""), "file \"" + file + "\"");
        }
        return values;
    }
}
