package org.pgraft.tool.cluster;

import java.time.Duration;
import picocli.CommandLine;
import picocli.CommandLine.Option;

/** The option of commands that wait. */
public final class TimeLimit {
    /** The default for changes of the members, the leader or the primary. */
    public static final Duration CHANGE = Duration.ofMinutes(1);

    /** The default for snapshots and backups. */
    public static final Duration SNAPSHOT = Duration.ofMinutes(10);

    @Option(
            names = "--timeout",
            paramLabel = "SECONDS",
            converter = Seconds.class,
            description = "Time limit of each step, 1 to 3600. Default: 60; for a switchover 100, for snapshots and"
                    + " restarts 600, for reinit a week.")
    private Duration chosen;

    /** The limit that the user has chosen, or else this one. */
    public Duration or(Duration usual) {
        return chosen == null ? usual : chosen;
    }

    static final class Seconds implements CommandLine.ITypeConverter<Duration> {
        @Override
        public Duration convert(String text) {
            if (!text.matches("[1-9][0-9]{0,3}") || Integer.parseInt(text) > 3600) {
                throw new CommandLine.TypeConversionException("specify 1 to 3600 seconds");
            }
            return Duration.ofSeconds(Integer.parseInt(text));
        }
    }
}
