package org.pgraft.harness;

import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;

/** Resource usage of a process, usually the worker of a node. */
public final class ProcessUsage {
    /** Clock ticks per second in /proc/PID/stat, the same on all supported platforms. */
    private static final double TICKS = 100;

    private static final String MEMORY = """
        awk -v only="$2" -v skip='/dev/zero|/SYSV|/dev/shm|/data\\\\.mdb|/lock\\\\.mdb|/etcd/member' '
          /^[0-9a-f]+-[0-9a-f]+ / { counted = $0 !~ skip && (only == "" || index($0, only)); file = $6 ~ /^\\// }
          !counted { next }
          /^Anonymous:/ { anonymous += $2 }
          /^Private_(Clean|Dirty):/ { private += $2 }
          /^Rss:/ && file { files += $2 }
          /^Anonymous:/ && file { files -= $2 }
          END { print anonymous + 0, private + 0, files + 0 }' /proc/"$1"/smaps
        """;

    private final NodeHost host;
    private final long pid;

    public ProcessUsage(NodeHost host, long pid) {
        this.host = host;
        this.pid = pid;
    }

    public static ProcessUsage ofPostmaster(TestNode node) {
        return new ProcessUsage(node.host(), node.processes().get(0));
    }

    public static ProcessUsage ofWorker(TestNode node) throws InterruptedException {
        return new ProcessUsage(node.host(), node.worker());
    }

    /**
     * Memory in kB, without PostgreSQL's shared memory and the memory-mapped store.
     *
     * @param anonymous pages that are not backed by a file, and modified pages of files
     * @param privately pages used by this process only: anonymous pages and unshared pages of files
     * @param files unmodified pages of files, including shared ones
     */
    public record Memory(long anonymous, long privately, long files) {}

    public Memory memory() {
        return memoryOf("");
    }

    /** Memory of the mapped files whose path contains the given text. */
    public Memory memoryOf(String path) {
        String[] values = run(MEMORY, path).split(" ");
        return new Memory(Long.parseLong(values[0]), Long.parseLong(values[1]), Long.parseLong(values[2]));
    }

    /** The part of {@link Memory#anonymous} that holds a JVM's compiled code. Only that is writable and executable. */
    public long compiledCodeKilobytes() {
        long kilobytes = memoryOf(" rwxp ").anonymous();
        if (kilobytes == 0) {
            throw new IllegalStateException("process " + pid + " has no compiled code");
        }
        return kilobytes;
    }

    /** Size in kB of the mappings whose path contains the given text, also of their pages that are not in memory. */
    public long mappedKilobytes(String path) {
        return Long.parseLong(
                run("grep -F -A 1 \"$2\" /proc/\"$1\"/smaps | awk '/^Size:/ { size += $2 } END { print size }'", path));
    }

    /** Resident set size in kB, including shared memory. */
    public long residentKilobytes() {
        return Long.parseLong(run("sed -n 's/^VmRSS:[^0-9]*\\([0-9]*\\) kB/\\1/p' /proc/\"$1\"/status", ""));
    }

    /** Number of open files and connections. */
    public long descriptors() {
        return Long.parseLong(run("ls /proc/\"$1\"/fd | wc -l", ""));
    }

    /** How often each thread has gone to sleep so far, by its file in /proc. */
    public Map<String, Long> wakeUps() {
        // a thread can end meanwhile
        return run("grep -sH ^voluntary_ctxt_switches /proc/\"$1\"/task/*/status || test -d /proc/\"$1\"", "")
                .lines()
                .map(line -> line.split(":\\s*"))
                .collect(Collectors.toMap(fields -> fields[0], fields -> Long.parseLong(fields[2])));
    }

    /** CPU time used so far, in seconds. */
    public double cpuSeconds() {
        return userAndSystemSeconds(11);
    }

    /** CPU time that some sleeping processes have used so far, in seconds. It is not rounded to clock ticks. */
    public static double exactCpuSeconds(NodeHost host, List<Long> pids) {
        String files = pids.stream().map(pid -> "/proc/" + pid + "/schedstat").collect(Collectors.joining(" "));
        return host.run("sh", "-c", "cat " + files)
                .orFail("reading " + files)
                .text()
                .lines()
                .mapToDouble(line -> Long.parseLong(line.split(" ")[0]) / 1e9)
                .sum();
    }

    /** CPU time of all child processes that have ended so far, in seconds. */
    public double endedChildrenCpuSeconds() {
        return userAndSystemSeconds(13);
    }

    /** CPU time of the process and of its children so far, also of those that have ended, in seconds. */
    public double familyCpuSeconds() {
        String script = """
                cat /proc/[0-9]*/stat 2>/dev/null |
                    awk -v pid="$1" '{ sub(/\\(.*\\)/, "") } $1 == pid || $3 == pid { sum += $13 + $14 + $15 + $16 }
                                     END { print sum + 0 }'
                """;
        return Long.parseLong(run(script, "")) / TICKS;
    }

    /** Adds two successive fields of /proc/PID/stat. The first field after the name of the process has the number 0. */
    private double userAndSystemSeconds(int field) {
        String stat = run("cat /proc/\"$1\"/stat", "");
        String[] fields = stat.substring(stat.lastIndexOf(')') + 2).split(" ");
        return (Long.parseLong(fields[field]) + Long.parseLong(fields[field + 1])) / TICKS;
    }

    private String run(String script, String argument) {
        return host.run("sh", "-c", script, "sh", Long.toString(pid), argument)
                .orFail("reading /proc/" + pid)
                .text()
                .strip();
    }
}
