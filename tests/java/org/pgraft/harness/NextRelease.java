package org.pgraft.harness;

import java.util.List;
import java.util.function.Function;
import java.util.stream.Stream;

/** The release to which a test upgrades: that of {@code NEXT_PG_CONFIG}, or else the running one again. */
public record NextRelease(String number, String programs) {
    private static final String OTHER = System.getProperty("pgraft.test.next", "");

    public static boolean differs() {
        return !OTHER.isEmpty() && BackendKind.current() != BackendKind.CONTAINERS;
    }

    public static NextRelease of(NodeHost host) {
        return of(host.binaries(), host::run);
    }

    /** For servers on this machine. */
    public static NextRelease local() {
        return of(Build.plain().binaries(), command -> Command.run(List.of(command)));
    }

    private static NextRelease of(String running, Function<String[], Output> shell) {
        String programs = differs() ? OTHER : running;
        String version = shell.apply(new String[] {programs + "/postgres", "--version"})
                .orFail("postgres")
                .text();
        return new NextRelease(version.replaceFirst("(?s)\\D*(\\d+).*", "$1"), programs);
    }

    /** The arguments of {@code pgraft}. */
    public String[] upgrade(String... options) {
        return Stream.concat(Stream.of("upgrade", number, "--programs=" + programs), Stream.of(options))
                .toArray(String[]::new);
    }
}
