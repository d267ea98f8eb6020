package org.pgraft.fauxdb.command;

import de.bwaldvogel.mongo.bson.Document;
import java.io.IOException;
import java.lang.management.ManagementFactory;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.Set;
import java.util.regex.Pattern;

/** The command {@code serverStatus}. It omits the sections that FauxDB cannot measure. */
final class ServerStatus {
    private static final Pattern MEMORY = Pattern.compile("Vm(RSS|Size):\\s*(\\d+) kB");

    private ServerStatus() {}

    static Document report(Call call) {
        Services services = call.services();
        Activity activity = services.activity();
        long millis = ManagementFactory.getRuntimeMXBean().getUptime();
        // mongostat cannot read a fraction.
        long seconds = millis / 1000;
        Document cursors = new Document(
                "total",
                (long) services.cursors().count()
                        + services.tails().count()
                        + services.changeStreams().count());
        Document status = new Document("host", call.client().localAddress)
                .append("version", services.settings().mongodbVersion())
                .append("process", "fauxdb")
                .append("pid", ProcessHandle.current().pid())
                .append("uptime", (double) seconds)
                .append("uptimeMillis", millis)
                .append("uptimeEstimate", seconds)
                .append("localTime", Instant.now())
                .append("connections", activity.connections(services.settings().maxConnections()))
                .append("globalLock", activity.load().append("totalTime", millis * 1000))
                .append("network", activity.network())
                .append("opcounters", activity.operations())
                .append("mem", memory())
                .append("repl", replication(call))
                .append("storageEngine", new Document("name", "postgresql"))
                .append("transactions", new Document("currentOpen", (long)
                        services.transactions().count()))
                .append("metrics", new Document("cursor", new Document("open", cursors)));
        status.entrySet()
                .removeIf(field ->
                        field.getValue() instanceof Document && !call.fields().flag(field.getKey(), true));
        return status;
    }

    private static Document replication(Call call) {
        Document member = call.services().hello().describe(false, call.client().localAddress);
        member.keySet().retainAll(Set.of("hosts", "setName", "isWritablePrimary", "secondary", "primary", "me"));
        // mongostat reads the older name.
        return member.append("ismaster", member.get("isWritablePrimary"));
    }

    /** The megabytes of this process, without those of PostgreSQL. Only Linux reports them. */
    private static Document memory() {
        try {
            Document memory = new Document("supported", true);
            MEMORY.matcher(Files.readString(Path.of("/proc/self/status")))
                    .results()
                    .forEach(line -> memory.put(line.group(1).equals("RSS") ? "resident" : "virtual", (int)
                            (Long.parseLong(line.group(2)) / 1024)));
            return memory;
        } catch (IOException e) {
            return new Document("supported", false);
        }
    }
}
